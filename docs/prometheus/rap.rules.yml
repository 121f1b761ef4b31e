# Alerting rules for the metrics of `rap agent run --metrics`. They expect a scrape job named "rap":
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
          summary: "{{ $labels.instance }}: the node's metrics cannot be scraped"
          action: "Run rap status --check on the node. The last line of its log gives the reason for an exit."
      - alert: RapNotWatched
        expr: |
          absent(up{job="rap"})
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "the scrape job {{ $labels.job }} has no targets"
          action: "Check the Prometheus scrape configuration. The top of the rules file has an example."
      - alert: RapNoQuorum
        expr: |
          rap_raft_quorum == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the authority has no quorum and cannot commit changes"
          action: "List the authorities with rap config show. See docs/operate/backup-and-recovery.md."
      - alert: RapTwoLeaders
        expr: |
          count by (cluster) (rap_raft_role{role="leader"} * on (instance) group_left (cluster) rap_node_info == 1) > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.cluster }}: more than one authority claims to be the leader"
          action: "Run rap partition list. One of the leaders is isolated or fenced."
      - alert: RapFenced
        expr: |
          rap_authority_state{state="fenced"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the cluster was recovered without this authority"
          action: "Run rap partition reports on another authority, and then rap partition merge."
      - alert: RapElections
        expr: |
          changes(rap_raft_term[10m]) > 3
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: leader elections are frequent"
          action: "Check rap_raft_peer_in_contact, the network between authorities, and disk latency (rap_command_commit_seconds)."
      - alert: RapAuthorityBehind
        expr: |
          rap_raft_peer_lag_entries > 4096
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: an authority lags far behind the leader"
          action: "Run rap authority list. Check whether the authority is down or has a slow disk."
      - alert: RapAuthorityOutOfContact
        expr: |
          rap_raft_peer_in_contact == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: an authority is unreachable"
          action: "Run rap partition list, and rap doctor on the unreachable host."
      - alert: RapCommitSlow
        expr: |
          histogram_quantile(0.99, sum by (le, instance) (rate(rap_command_commit_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the p99 commit latency exceeds 0.5 seconds"
          action: "Check the disks of the authorities and the network between them."
      - alert: RapCertificateExpiring
        expr: |
          rap_certificate_expires_timestamp_seconds{certificate="leaf"} - time() < 5 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the node's certificate expires within five days and has not been renewed"
          action: "Run rap doctor on the node."
      - alert: RapCertificateAlarm
        expr: |
          max by (instance) (rap_certificate_alarms) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: certificates of the cluster expire soon"
          action: "Run rap trust show. See docs/operate/certificates.md#certificate-expiry."
      - alert: RapConfigStale
        expr: |
          rap_agent_config_expires_timestamp_seconds - time() < 6 * 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the node's signed configuration expires within six hours"
          action: "Run rap doctor on the node."
      - alert: RapNodeCutOff
        expr: |
          rap_agent_connected == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the node cannot reach any authority"
          action: "Run rap doctor on the node."
      - alert: RapClockSkew
        expr: |
          abs(rap_agent_clock_ahead_seconds) > 60 or abs(rap_raft_clock_ahead_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the node's clock is off by more than a minute"
          action: "Fix time synchronization on the host. Certificate validation depends on it."
      - alert: RapMirrorBehind
        expr: |
          rap_mirror_lag_seconds > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the PostgreSQL mirror lags by more than a minute"
          action: "Run rap mirror status."
      - alert: RapMirrorAlarm
        expr: |
          rap_mirror_alarm == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the PostgreSQL mirror has an alarm and cannot be trusted"
          action: "Run rap mirror status. See docs/operate/postgresql.md#mirror-alarms."
      - alert: RapForgery
        expr: |
          rap_forgeries_reported > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: a node received data that no quorum has signed"
          action: "Run rap audit list --category security."
      - alert: RapRefusals
        expr: |
          sum by (instance) (rate(rap_refusals_total[10m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: peers or joining hosts are being refused continuously"
          action: "Run rap audit list --category security."
      - alert: RapHandshakesFail
        expr: |
          rate(rap_fabric_handshakes_failed_total[10m]) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: handshakes are failing continuously"
          action: "Run rap doctor. The cause is a wrong clock, a wrong root pin or an attack."
      - alert: RapRelayDrops
        expr: |
          sum by (instance, reason) (rate(rap_relay_dropped_total{reason=~"spoofed|no_role|loop|malformed"}[10m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the relay is dropping invalid packets"
          action: "Run rap route list -o json on the relay to find the sender."
      - alert: RapRoleGap
        expr: |
          rap_role_gap == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "No node performs the role {{ $labels.role }}"
          action: "Run rap node role list --coverage, then rap node services for a node with the role."
      - alert: RapWorkloadShort
        expr: |
          rap_workload_instances{state="degraded"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Workload {{ $labels.workload_id }} is short of instances"
          action: "Run rap workload show with this id."
      - alert: RapResourceCheckFailing
        expr: |
          rap_resource_check_failing > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Resource {{ $labels.resource_id }} is failing on {{ $value }} of its serving nodes"
          action: "Run rap resource show with this id."
      - alert: RapResourceDown
        expr: |
          rap_resource_working_nodes == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No node can serve resource {{ $labels.resource_id }}"
          action: "Run rap resource show with this id."
      - alert: RapScimRequestsRefused
        expr: |
          rap_scim_providers_refused > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: a SCIM request was refused, so a deactivated user may still have access"
          action: "Run rap alert list for the cause, and have the provider repeat its failed requests."
      - alert: RapScimLastOwner
        expr: |
          rap_scim_last_owner_spared == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the last owner keeps access after a SCIM deactivation"
          action: "Make another user an owner, or reactivate the user at the provider."
      - alert: RapConfigCopiesMissing
        expr: |
          rap_config_copies_missing > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: some nodes have fewer configuration copies than requested"
          action: "Run rap config placement."
      - alert: RapBacklogStuck
        expr: |
          rap_backlog_jobs > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: a large deletion does not finish, so revoked sessions may still be open"
          action: "Read the leader's log. Run rap lease revoke for urgent cases."
      - alert: RapAlertDeliveryFailing
        expr: |
          rap_alert_channel_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: alert notifications by {{ $labels.channel }} are failing"
          action: "Read the authority's log, and test the destination with rap alert send."
      - alert: RapApprovalWaiting
        expr: |
          rap_approvals_pending > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "An approval is pending: {{ $labels.kind }}"
          action: "Run rap access list --status pending, or rap workload list."
      - alert: RapMemory
        expr: |
          process_resident_memory_bytes{job="rap"} > 2e9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the node uses more than 2 GB of memory"
          action: "Check rap_state_bytes. If the state is small, report a bug."
      - alert: RapFilesRunOut
        expr: |
          process_open_fds{job="rap"} / process_max_fds{job="rap"} > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the node uses more than 80% of its file descriptors"
          action: "Raise LimitNOFILE in the systemd unit."
      - alert: RapLoopBlocked
        expr: |
          rap_loop_turn_longest_seconds > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the node's event loop was blocked for more than 0.25 seconds"
          action: "Check the host's CPU and disk. A stall beyond the election timeout causes an election."
