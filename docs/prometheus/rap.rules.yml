# Alerts on what `rap agent run --metrics` serves. The job is called "rap" in the scrape configuration:
#   scrape_configs:
#     - job_name: rap
#       static_configs: [{targets: ["127.0.0.1:9464"]}]
groups:
  - name: rap
    rules:
      - alert: RapDown
        expr: |
          up{job="rap"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: a node's metrics cannot be read"
          action: "rap status --check there; the daemon's last log line says why it ended"
      - alert: RapNotWatched
        expr: |
          absent(up{job="rap"})
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "no node is watched: the scrape job {{ $labels.job }} has no targets"
          action: "the scrape configuration of Prometheus: the head of this file has an example"
      - alert: RapNoQuorum
        expr: |
          rap_raft_quorum == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: this authority reaches no majority: nothing is decided through it"
          action: "rap config show; docs/operate/backup-and-recovery.md"
      - alert: RapTwoLeaders
        expr: |
          count by (cluster) (rap_raft_role{role="leader"} * on (instance) group_left (cluster) rap_node_info == 1) > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.cluster }}: more than one authority says that it leads"
          action: "rap partition list; one of them is cut off or fenced"
      - alert: RapFenced
        expr: |
          rap_authority_state{state="fenced"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the owner let the cluster go on without this authority"
          action: "rap partition reports on the others, then rap partition merge"
      - alert: RapElections
        expr: |
          changes(rap_raft_term[10m]) > 3
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: leaders change again and again"
          action: "look at rap_raft_peer_in_contact, the network between authorities, and slow disks (rap_command_commit_seconds)"
      - alert: RapAuthorityBehind
        expr: |
          rap_raft_peer_lag_entries > 4096
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a member of the group is far behind the leader"
          action: "rap authority list; is it down, or its disk slow?"
      - alert: RapAuthorityOutOfContact
        expr: |
          rap_raft_peer_in_contact == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a member of the group is out of contact"
          action: "rap partition list; rap doctor on that host"
      - alert: RapCommitSlow
        expr: |
          histogram_quantile(0.99, sum by (le, instance) (rate(rap_command_commit_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: one command of a hundred takes more than half a second"
          action: "the disks of a majority, or the network between authorities"
      - alert: RapCertificateExpiring
        expr: |
          rap_certificate_expires_timestamp_seconds{certificate="leaf"} - time() < 5 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a node's certificate ends within five days: it does not renew itself"
          action: "rap doctor on that node"
      - alert: RapCertificateAlarm
        expr: |
          max by (instance) (rap_certificate_alarms) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: certificates of the cluster run out"
          action: "rap trust show; docs/operate/certificates.md#certificate-expiry"
      - alert: RapConfigStale
        expr: |
          rap_agent_config_expires_timestamp_seconds - time() < 6 * 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a node has had no new configuration for most of a day"
          action: "rap doctor on that node"
      - alert: RapNodeCutOff
        expr: |
          rap_agent_connected == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a node hears no authority"
          action: "rap doctor on that node"
      - alert: RapClockSkew
        expr: |
          abs(rap_agent_clock_ahead_seconds) > 60 or abs(rap_raft_clock_ahead_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a node's clock is more than a minute off"
          action: "time synchronisation on that host; certificates depend on it"
      - alert: RapMirrorBehind
        expr: |
          rap_mirror_lag_seconds > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: PostgreSQL is behind the log"
          action: "rap mirror status"
      - alert: RapMirrorAlarm
        expr: |
          rap_mirror_alarm == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: PostgreSQL is not to be believed"
          action: "rap mirror status; docs/operate/postgresql.md#mirror-alarms"
      - alert: RapForgery
        expr: |
          rap_forgeries_reported > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: a node was shown something that no majority signed"
          action: "rap audit list --category security"
      - alert: RapRefusals
        expr: |
          sum by (instance) (rate(rap_refusals_total[10m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: peers or hosts are turned away all the time"
          action: "rap audit list --category security"
      - alert: RapHandshakesFail
        expr: |
          rate(rap_fabric_handshakes_failed_total[10m]) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: handshakes fail all the time"
          action: "a wrong clock, a wrong pin, or somebody who tries; rap doctor"
      - alert: RapRelayDrops
        expr: |
          sum by (instance, reason) (rate(rap_relay_dropped_total{reason=~"spoofed|no_role|loop|malformed"}[10m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a relay drops packets that should not exist"
          action: "rap route list -o json there: who sends them?"
      - alert: RapMemory
        expr: |
          process_resident_memory_bytes{job="rap"} > 2e9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a node uses more than 2 GB"
          action: "a large state (rap_state_bytes), or a fault of rap"
      - alert: RapFilesRunOut
        expr: |
          process_open_fds{job="rap"} / process_max_fds{job="rap"} > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a node is about to run out of file descriptors"
          action: "LimitNOFILE of its unit"
      - alert: RapLoopBlocked
        expr: |
          rap_loop_turn_longest_seconds > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a node's loop stands still for long"
          action: "its CPU and disk; elections start at the election timeout"
