/* The node that is asked: what it is, the configuration it holds, its sessions. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(status, KEYS(TEXT, "node_id node_name cluster_id cluster_name authority_state leader raft_role state_digest")
       KEYS(TEXT, "membership_status health connected_to contact_error next_expiry_of listen version")
       KEYS(TEXT, "transport", "How this node reaches the authorities: udp or https; null while neither works")
       KEYS(DOC, "https_fallback",
            "null while UDP works; else state (active, failing, inactive or off), and if they apply, authority, address, "
            "reason (blocked, throttled or forced), proxy, error and detail")
       KEYS(TEXT, "local_network_denied", "An address on the local network to which macOS refuses to send; otherwise absent")
       KEYS(TEXT, "relay_error",
            "On a client device, why relayed sessions fail: relay_unreachable, relay_unanswered or relay_self_test; "
            "otherwise absent")
       KEYS(NUMBER, "udp_loss_percent", "The share of UDP packets that is lost; absent unless the loss is heavy or UDP is throttled")
       KEYS(TEXT, "release_name", "The version name of the release that the daemon runs; absent for the package's program")
       KEYS(TEXT, "keyless_ssh", "The state of keyless SSH, as in the document of a node; off on a client")
       KEYS(TEXT, "programs_version", "The version of the host's other programs, such as the rap command and rap-net")
       KEYS(TEXT, "programs_release", "The release number of those programs")
       KEYS(TEXT, "programs_error", "Why the updater has not brought them to the daemon's release; absent if it has")
       KEYS(DOC, "sandbox", "On a host, whether the daemon's child processes get seccomp and landlock")
       KEYS(DOC, "https_process",
            "The pid (0 while it does not run), restarts and last_exit of the HTTPS process; absent if it was never needed")
       KEYS(DOCS, "recording_shares",
            "The users and organizations that have nearly used their share of a recording limit; absent if there are none")
       KEYS(TEXT, "gate", "on if this node drops first UDP packets that lack a tag under the gate key, or off")
       KEYS(TEXT, "gate_key_id", "Identifies the gate key that this node has received and stored; null if there is none")
       KEYS(LIST, "roles") KEYS(FLAG, "quorum ready degraded connected cut_off")
       KEYS(NUMBER, "epoch term index commit_index voters needed config_version certificate_alarms pid")
       KEYS(NUMBER, "epoch_base_index epoch_base_term divergence_rows")
       KEYS(TIME, "last_contact_at config_expires_at certificate_expires_at next_expiry_at epoch_began_at")
       KEYS(NUMBER, "seen",
            "The number of voters in contact with the leader, including the leader; null if not yet known here")
       KEYS(NUMBER, "level_known", "The highest schema level that this binary supports")
       KEYS(FLAG, "state_known",
            "false on an authority that is upgrading, or has had no quorum since it started. Such an authority "
            "answers no reads, and omits forgery_reports, level and state_digest")
       KEYS(TEXT, "upgrade_waits",
            "What an authority waits for while its authority_state is upgrading; absent in other states")
       KEYS(NUMBER, "forgery_reports", "The number of forgeries that nodes reported in the last 24 hours")
       KEYS(NUMBER, "level", "The schema level of the replicated state")
       KEYS(TEXT, "form_waits",
            "The reason that this host's data still has the storage format of the previous version; absent if it does "
            "not")
       KEYS(TIME, "identity_used_at", "The address from which another host uses the identity of this node")
       KEYS(NUMBER, "clock_ahead_ms", "How far this host's clock is ahead of the authority's")
       KEYS(TEXT, "advertise", "The address at which other nodes reach this node")
       KEYS(NUMBER, "configs_kept",
            "The number of other nodes' configurations that this node caches for control plane outages")
       KEYS(NUMBER, "configs_kept_version", "The version up to which the cached configurations include all changes")
       KEYS(TEXT, "epoch_began_by", "recover, promote or restore; absent in epoch 1")
       KEYS(FLAG, "epoch_rival", "Whether another recovery started the same epoch with a different statement")
       KEYS(FLAG, "faults_allowed") KEYS(DOCS, "faults", "The injected faults that are active on this node")
       KEYS(NUMBER, "faults_in_cluster", "On an authority, the number of active faults in the cluster")
       KEYS(NUMBER, "fenced_by_epoch", "On a fenced authority, the epoch that fenced it"))
ANSWER(live, KEYS(FLAG, "live"))
ANSWER(ready, KEYS(FLAG, "ready"))

HERE(status, show, READ, AUDITOR, "GET", "/v1/status", 200, "Show this node's identity, roles, authority and quorum")

HERE(status, metrics, TEXT, AUDITOR, "GET", "/v1/metrics", 200, "Get this node's metrics in the Prometheus text format",
    .bare = true)

ANSWER(config, KEYS(TEXT, "cluster_id node_id signed_by audit_head")
       KEYS(NUMBER, "epoch config_version audit_seq revocations") KEYS(TIME, "issued_at expires_at")
       KEYS(LIST, "roles relays peers intents pools resources") KEYS(DOCS, "authorities") KEYS(DOC, "mesh"))
ANSWER(verified_config, KEYS(FLAG, "ok witnessed")
       KEYS(NUMBER, "epoch config_version authority_set authority_set_members") KEYS(TEXT, "signed_by")
       KEYS(TIME, "expires_at"))

HERE(config, show, READ, AUDITOR, "GET", "/v1/config", 200, "Show the signed configuration of this node")

HERE(config, verify, READ, AUDITOR, "GET", "/v1/config/verify", 200,
    "Verify the signature, chain, scope and age of this node's configuration", .answer = "verified_config")

ANSWER(fabric, COL("NODE", "node_id", ID) COL("PATH", "path", TEXT, "direct, or via followed by the id of the next hop")
       COL("ADDRESS", "address", TEXT) COL("AUTHORITY", "authority", FLAG) COL("RTT_US", "rtt_us", NUMBER)
       COL("LOST", "packets_lost", NUMBER) COL("UP", "up_since_at", TIME) WIDE("OUTBOUND", "dialled", FLAG)
       WIDE("BYTES IN", "bytes_in", NUMBER) WIDE("BYTES OUT", "bytes_out", NUMBER) KEYS(FLAG, "authenticated bulk"))

HERE(fabric, sessions, READ, AUDITOR, "GET", "/v1/fabric/sessions", 200,
    "List this node's QUIC sessions and their paths", .many = true)
/* clang-format on */

#endif
