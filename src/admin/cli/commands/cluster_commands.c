/* The commands that create, operate and recover a cluster. */
#include "admin/cli/commands/commands.h"

#define LISTEN {"listen", "IP:PORT", "UDP address to listen on", true, false}
#define ADVERTISE \
    {"advertise", "HOST:PORT", "Address at which other nodes reach this node (default: --listen)", false, false}
#define NAME {"name", "N", "Name of this node (default: the host name)", false, false}
#define NO_SERVICE {"no-service", NULL, "Do not start the installed service", false, false}
#define ROOT_KEY {"root-key", "URI", "Use this key in a PKCS#11 token as the new root key (default: create a file)", false, false}
#define CA_LIFETIME {"ca-lifetime", "T", "Lifetime of the issuing CA certificate (default: 365d)", false, false}
#define FROM_POSTGRES \
    {"from-postgres", "DSN", "Connection string of a PostgreSQL role that can read the mirror", false, false}
#define WHICH_CLUSTER {"cluster-id", "ID", "Cluster to use, if the database mirrors several", false, false}

/* clang-format off */
#define AUDIT_FILTERS                                                                                                  \
    {"user", "USER", "Only events by or about this user", false, false},                                               \
    {"resource", "R", "Only events about this resource; * and ? are wildcards", false, false},                         \
    {"account", "ACCOUNT", "Only events about this Unix account, such as root", false, false},                         \
    {"since", "TIME", "Only events at or after this time", false, false},                                              \
    {"until", "TIME", "Only events before this time; a time of day is the next one after --since", false, false},      \
    {"follow", NULL, "Keep running, and print new events as they occur", false, false},                                \
    {"event-type", "T", "Only events of this type, such as node_revoked", false, false},                               \
    {"subject", "ID", "Only events about the object or session with this id", false, false},                           \
    {"node", "N", "Only the events of this node", false, false},                                                       \
    {"actor", "WHO", "Only this user's own actions and sessions", false, false},                                       \
    {"search", "TEXT", "Only events that contain these words; -word excludes a word", false, false},                   \
    {"category", "C",                                                                                                  \
     "Only this category: membership, roles, certificates, authority, health, access, faults or security", false, false}

const struct cli_cmd cli_cluster_commands[] = {
    {"init", NULL, "", "Create a cluster with this host as its first authority",
     "Creates the cluster's root key in the owner directory, and the keys of this node. Move the owner directory "
     "offline afterwards. Only rare operations need it, such as adding an authority or recovering the cluster.\n\n"
     "With --admin, the command also creates a user with the role owner and prints an invite link for the web console. "
     "The link works once and expires after one day.\n\n"
     "If RAP is installed as a service and you do not pass --data-dir, the command starts the service and enables it "
     "at boot.",
     CLI_OFFLINE | CLI_HOST, NULL,
     OPTIONS(
      {"cluster", "NAME", "Name of the cluster", true, false},
      LISTEN, ADVERTISE,
      {"api", "IP:PORT", "HTTPS address for logins, the API and the web console", false, false},
      {"acme", "NAME", "Get HTTPS certificates for this DNS name, serve it on port 443, and accept the CA's terms", false, false},
      {"acme-directory", "URL", "With --acme, the directory of the ACME server (default: letsencrypt)", false, false},
      {"acme-ca", "FILE", "With --acme, the root certificate of a private ACME server", false, false},
      {"acme-email", "ADDRESS", "With --acme, the contact of new accounts at the CA", false, false},
      {"packages", "DIR", "Copy the RAP packages in this directory, so that new hosts can install them", false, false},
      {"admin", "NAME", "Create the first administrator with this name (default: no user)", false, false},
      {"factors", "optional|privileged|required", "MFA policy: which privileged users need a factor (default: optional)",
       false, false},
      NAME, OWNER_DIR, ROOT_KEY, PASSPHRASE, NO_SERVICE)},

    {"agent", "run", "", "Run the node in the foreground, logging to standard error",
     "The node is ready when `rap status --check` exits with 0. SIGTERM stops the node cleanly, and SIGHUP reloads its "
     "configuration file.\n\n"
     "The configuration file is YAML with one option per line, such as `listen: 192.0.2.11:7400`. Options without a "
     "value take true or false. Command-line options override the environment, which overrides the file.\n\n"
     "With a join token in RAP_TOKEN or --token-file, a host without a membership joins first. It waits for the "
     "approval, and retries while no authority answers, unless --timeout limits the wait. Later starts ignore the token.",
     CLI_OFFLINE | CLI_HOST, NULL,
     OPTIONS(
      {"heartbeat", "T", "Raft heartbeat interval (default: 50ms)", false, false},
      {"election", "T", "Raft election timeout (default: 500ms)", false, false},
      {"agent-heartbeat", "T", "Interval between reports to the control plane (default: 15s)", false, false},
      {"listen", "IP:PORT", "UDP address to listen on; the node stores it for later starts", false, false},
      {"advertise", "HOST:PORT", "Address at which other nodes reach this node; the node stores it for later starts",
       false, false},
      {"authority", "HOST:PORT",
       "Additional address of an authority that has moved; the node stores it for later starts", false, true},
      {"https-fallback", "URL,...",
       "HTTPS addresses for when UDP fails, or auto, always or off (default: the value of `rap join`, else auto)", false, false},
      {"overlay", NULL, "Join the overlay, regardless of the cluster's setting", false, false},
      {"metrics", "IP:PORT", "Loopback address that serves GET /metrics (default: off)", false, false},
      {"health", "IP:PORT", "Address that serves only health checks, in plain HTTP (default: off)", false, false},
      {"api", "IP:PORT", "On an authority, the HTTPS address for logins, the API and the web console (default: off)",
       false, false},
      {"api-cert", "F", "PEM certificate for browsers, reloaded when it changes", false, false},
      {"api-key", "F", "PEM private key of the certificate for browsers", false, false},
      {"acme-eab", "F", "File with the key ID and the HMAC key of an external account binding for ACME", false, false},
      {"api-url", "https://NAME/", "URL of the web console, used for links and passkeys", false, false},
      {"api-proxies", "IP,...",
       "Trusted load balancers that may report client addresses, as addresses or ranges such as 10.0.0.0/24",
       false, false},
      {"packages-url", "URL", "On an authority, the HTTP or HTTPS mirror from which new hosts download packages (default: this authority)",
       false, false},
      {"web", "IP:PORT",
       "With the role web-ingress, the address for browsers (default: port 443, with a redirect from port 80)",
       false, false},
      {"apps-domain", "DOMAIN",
       "With the role web-ingress, the domain of web applications (default: the ACME name, or the first wildcard)",
       false, false},
      {"mirror-check", "T", "Interval at which the leader verifies the whole PostgreSQL mirror (default: 1h)",
       false, false},
      {"audit-kept", "N",
       "Audit events that the leader holds in memory before older ones move to files (default: 8192)", false, false},
      {"enroll-rate", "N", "Join attempts allowed per second from one address (default: 64)", false, false},
      {"synthetic", NULL, "Answer test traffic, regardless of the cluster's setting", false, false},
      {"log-format", "logfmt|json", "Log format (default: logfmt)", false, false},
      {"log-level", "L", "Lowest severity to log: error, warn, info or debug (default: info)", false, false},
      {"socket-group", "G", "Unix group whose members are also local administrators", false, false},
      {"secrets-dir", "DIR", "Directory of the secret files that resources refer to as file:NAME", false, false},
      {"secrets-program", "F", "Program that returns the secrets that resources refer to as exec:NAME", false, false},
      {"pod-service-account", NULL, "In a Kubernetes pod, let resources use its service account as pod:serviceaccount", false, false},
      {"wireguard", "HOST:PORT", "On a WireGuard gateway, the UDP address that devices connect to", false, false},
      {"wireguard-dns", "IP,...", "DNS servers for the other lookups of WireGuard devices (default: those of the host)", false, false},
      {"wireguard-devices", "CIDR", "Addresses for WireGuard devices (default: 100.96.0.0/16)", false, false},
      {"wireguard-services", "CIDR", "Addresses at which WireGuard devices reach services (default: 100.97.0.0/16)", false, false},
      {"alert-mail", "ADDRESS,...", "On an authority, the email recipients of alerts", false, false},
      {"alert-smtp", "URL", "Mail server for alerts (default: smtp://127.0.0.1:25)", false, false},
      {"alert-smtp-login", "F", "File with USER:PASSWORD for the mail server", false, false},
      {"alert-from", "ADDRESS", "Sender of alert emails (default: rap@HOST)", false, false},
      {"alert-webhook", "URL", "On an authority, the URL that receives each alert as a POST request", false, false},
      {"alert-webhook-format", "FORMAT", "Format of webhook requests: slack, teams, mattermost, discord or json (default: from the URL)", false, false},
      {"alert-webhook-key", "F", "File with the key that signs webhook requests", false, false},
      {"alert-program", "F", "On an authority, a program that receives each alert on standard input", false, false},
      {"token-file", "F", "File with the join token for the first start", false, false},
      {"name", "N", "Name with which this node joins (default: the host name)", false, false},
      {"config", "F", "Configuration file (default for /var/lib/rap: /etc/rap/rap.yaml, if it exists)", false, false},
      {"check", NULL, "Validate the options and the configuration file, then exit", false, false})},

    {"status", NULL, "", "Show this node's identity, roles, authority and quorum",
     "With --check, the exit status is 0 if the node is ready, 8 if it is degraded, and 6 if the daemon does not "
     "answer.",
     CLI_READS, cli_run_status,
     OPTIONS(
      {"check", NULL, "Report the node's readiness in the exit status", false, false},
      {"role", "ROLE", "With --check, test only whether the node serves this role: wireguard-gateway or web-ingress", false, false})},

    {"doctor", NULL, "", "Diagnose problems on this host and suggest fixes",
     "Checks the disk, files, certificates and configuration. It also sends real packets to each authority to test "
     "packet sizes, the QUIC handshake and the clock. The command works whether or not the daemon is running.\n\n"
     "The output lists the problems, and --wide adds the checks that passed. The exit status is 8 if a check fails. "
     "Problem codes include udp_blocked, unreachable_authority, mtu_black_hole, wrong_pin, clock_skew, "
     "certificate_expired, no_quorum, config_expired, disk_full and file_permissions.",
     CLI_OFFLINE | CLI_TABLE, cli_run_doctor,
     OPTIONS({"token-file", "F|-", "On a host that has not joined, test the authorities of this join token", false, false})},

    {"token", "create", "", NULL,
     "The command generates the secret locally, and the cluster stores only its SHA-256 hash.\n\n"
     "With --auto-approve, hosts that meet the token's restrictions join without an administrator, which suits machine "
     "images that enrol themselves. Protect such a token like a private key, and restrict it. If it leaks, run `rap "
     "token revoke ID --and-nodes`.\n\n"
     "With --publish-ssh, each admitted host is reachable at once by the users whose grants match its name or the "
     "token's labels. The resource is deleted when its node is revoked. If the authority has packages, the command prints "
     "one line that installs RAP on the new host, joins the cluster and turns on keyless SSH. With -o json, that line is "
     "the field install_command. The options --accounts, --sudo, --groups and --uids go into that line, not into the token.\n\n"
     "With --provider, the token is public: a host or pod must also present an OIDC token of its platform that matches "
     "every --claim. Such a token has no expiry and no limit of uses, unless --ttl or --uses sets one.",
     CLI_MUTATES | CLI_ROLES, cli_run_token_create,
     OPTIONS(
      {"ttl", "T", "Lifetime of the token (default: 1h)", false, false},
      {"uses", "N", "Number of hosts that may use the token (default: 1)", false, false},
      {"role", "R", "Node role that a host may request (default: any)", false, true},
      {"name", "N", "Accept only hosts with this name, or with a pattern such as 'web-*'", false, false},
      {"from", "CIDR", "Accept only hosts from this address range", false, true},
      {"auto-approve", NULL, "Admit hosts without an administrator's approval", false, false},
      {"publish-ssh", NULL, "Create an SSH resource with the name of each admitted host", false, false},
      {"label", "K=V", "Label of those resources, by which grants select them", false, true},
      ACCOUNT_OPTIONS,
      {"provider", "P", "Create a public token for hosts that have an OIDC token of this provider", false, false},
      {"claim", "NAME=VALUE", "Claim that the OIDC token must have; repeat a name for alternatives", false, true},
      {"unbound", NULL, "Also accept an OIDC token whose audience names only the cluster", false, false},
      {"print-join", NULL, "With -o json, also print the join command for the new host", false, false})},
    {"token", "show", "ID", NULL, "For a public token, the output includes the token, with the cluster's current addresses.",
     CLI_READS, cli_run_token_show, NO_OPTIONS},
    {"token", "revoke", "ID", NULL, NULL, CLI_MUTATES, cli_run_token_revoke,
     OPTIONS({"and-nodes", NULL, "Also revoke every node that joined with the token, as after a leak", false, false})},

    {"join", NULL, "[TOKEN]", "Join this host to a cluster with a join token",
     "Prints the fingerprint of this host's key for the administrator who approves the request, and waits for the "
     "approval. The option --timeout limits the wait, and running the command again resumes it. After the approval, "
     "the command starts the service as `rap init` does.\n\n"
     "On a host that is already a member, the command exits with 5. With --if-needed, a member of the token's cluster "
     "starts its service instead, and the command exits with 0 once the node runs. The token is not used up, and the other "
     "options except --ssh and those for personal accounts are ignored. With both --if-needed and --again, the host joins as a new node only if it belongs to another "
     "cluster or its membership is revoked.\n\n"
     "If UDP is blocked, the host connects over HTTPS, through the proxy in HTTPS_PROXY if that variable is set. The "
     "node keeps using that proxy. Because sudo removes the variable, run `sudo --preserve-env=HTTPS_PROXY,NO_PROXY rap "
     "join`.\n\n"
     "To join a further cluster, add --instance NAME. The instance gets its own Unix user, data directory, UDP port "
     "and service.",
     CLI_OFFLINE | CLI_NO_WAIT | CLI_ROLES | CLI_HOST, NULL,
     OPTIONS(
      {"token-file", "F|-", "File with the token (default: standard input)", false, false},
      {"listen", "IP:PORT", "UDP address to listen on (default: [::]:7400)", false, false},
      ADVERTISE, NAME,
      {"ssh", NULL, "Turn on keyless SSH after joining, as `rap ssh-server on` does", false, false},
      ACCOUNT_OPTIONS,
      {"role", "R", "Node role to request", false, true},
      {"https-fallback", "URL,...",
       "HTTPS addresses for when UDP fails, or auto, always or off; the node stores the value (default: auto)", false, false},
      {"again", NULL, "Discard this host's existing membership, because it has ended or was cloned; turns personal accounts off", false, false},
      {"if-needed", NULL, "Succeed if this host is already a running member of the token's cluster", false, false},
      NO_SERVICE)},

    /* Each command line of this row is a form (forms.c). */
    {"node", "pending", "", "List the join requests of hosts that wait for approval", NULL, CLI_READS | CLI_LISTS, cli_run_method,
     OPTIONS(
      {"status", "pending|approved|rejected|expired", "Show the join requests with this status (default: pending)", false,
       false})},
    {"node", "approve", "ID", NULL,
     "Take the fingerprint from the output of `rap join` on the new host, so that you approve that host and no other.",
     CLI_MUTATES, cli_run_request_approve,
     OPTIONS({"fingerprint", "FP", "Fingerprint of the host's key: all 64 hex digits, or the first 16", true, false})},
    {"node", "reject", "ID", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_method, NO_OPTIONS},

    {"alert", "send", "", "Send an alert notification to test its delivery",
     "Without --mail and --webhook, the command uses every channel in this host's rap.yaml, with the rights of the "
     "service. Run it with sudo on each authority. With --mail, the mail server and the sender still come from that "
     "file, unless options replace them.\n\n"
     "It reads the alert from standard input, in the format of `rap alert show ID -o json`. Without input, it sends a "
     "test notification.",
     CLI_OFFLINE | CLI_HOST, NULL,
     OPTIONS(
      {"mail", "ADDRESS,...", "Email recipients", false, false},
      {"smtp", "URL", "Mail server (default: alert-smtp, or smtp://127.0.0.1:25)", false, false},
      {"smtp-login", "F", "File with USER:PASSWORD for the mail server", false, false},
      {"from", "ADDRESS", "Email sender (default: rap@HOST)", false, false},
      {"webhook", "URL", "URL that receives the alert; to keep a secret URL private, set RAP_ALERT_WEBHOOK", false, false},
      {"webhook-format", "FORMAT", "Format of the request: slack, teams, mattermost, discord or json (default: from the URL)", false, false},
      {"webhook-key", "F", "File with the key that signs the webhook request", false, false},
      {"config", "F", "Configuration file (default: " CLI_SERVICE_CONFIG ")", false, false},
      {"notifier", NULL, "Read no configuration, and report to the node that runs the command", false, false})},

    {"cluster", "memberships", "[DIR]", "List the clusters that this host is a member of",
     "Each membership has its own data directory. The command examines --data-dir and the subdirectories of DIR. "
     "Without DIR, it examines those of /var/lib/rap, and all instances.",
     CLI_OFFLINE | CLI_TABLE | CLI_HOST, NULL, NO_OPTIONS},

    {"authority", "show", "N", "Show an authority", NULL, CLI_READS, cli_run_show_entry, NO_OPTIONS},
    {"authority", "add", "N", NULL,
     "The node generates the key of its issuing CA, and this command certifies that key with the root key. The command "
     "then waits until the node is a voter.",
     CLI_MUTATES | CLI_NO_WAIT, cli_run_authority_add, OPTIONS(OWNER_DIR, PASSPHRASE, CA_LIFETIME)},
    {"authority", "renew", "N", NULL,
     "An issuing CA is valid for one year by default. Renew it before it expires. Its key does not change, so the "
     "certificates that it has signed stay valid.",
     CLI_MUTATES, cli_run_authority_renew, OPTIONS(OWNER_DIR, PASSPHRASE, CA_LIFETIME)},
    {"authority", "anchor", "", NULL,
     "Run this command once in a cluster that was created before nodes required the signatures of a quorum. Nodes "
     "require them from then on. Later runs shorten the chain of authority sets that a node must receive after a long "
     "time offline.",
     CLI_MUTATES, cli_run_authority_anchor, OPTIONS(OWNER_DIR, PASSPHRASE)},
    {"authority", "remove", "N", NULL,
     "The removed authority can no longer vote or read the cluster state. The command also revokes its node.\n\n"
     "Remove a failed authority before you add its replacement. To remove a healthy authority, add the replacement "
     "first, because the command fails if the removal would reduce fault tolerance. The option --force overrides this "
     "check, but never allows a removal that loses the quorum.\n\n"
     "The session recordings of a removed authority stay on its disk. To play them again, copy the files in its "
     "directory `recordings` to another authority. The command and its dry run warn of such recordings.",
     CLI_MUTATES, cli_run_authority_remove,
     OPTIONS(
      {"reason", "TEXT", "Reason to record in the audit log", false, false},
      {"force", NULL, "Proceed even if this reduces fault tolerance", false, false})},
    {"authority", "demote", "N", NULL,
     "A standby replicates the log and serves nodes, but does not count towards the quorum. Demote an authority that "
     "is distant or due for maintenance, and restore its vote with `rap authority promote`. Like a removal, a demotion "
     "fails if it would reduce fault tolerance.",
     CLI_MUTATES | CLI_NO_WAIT | CLI_FIELDS, cli_run_authority_demote,
     OPTIONS({"force", NULL, "Proceed even if this reduces fault tolerance", false, false})},
    {"authority", "promote", "N", NULL, NULL, CLI_MUTATES | CLI_NO_WAIT | CLI_FIELDS, cli_run_authority_promote, NO_OPTIONS},
    {"authority", "transfer", "[N]", NULL, NULL, CLI_MUTATES, cli_run_authority_transfer, NO_OPTIONS},
    {"authority", "recover", "", "Recover from a permanently lost quorum on this authority",
     "Stop the daemon first. The command shows its plan and needs the root key. It starts a new epoch in which this "
     "host is the only voter. The other authorities are fenced, and rejoin if they return.\n\n"
     "The option --skip-entry handles a different failure, in which every authority stops at the same log entry. Run "
     "the command on each authority to remove that entry. No authority is fenced.",
     CLI_OFFLINE | CLI_MUTATES | CLI_HOST, NULL,
     OPTIONS(
      OWNER_DIR, PASSPHRASE,
      {"reason", "TEXT", "Reason to record in the audit log", false, false},
      {"skip-entry", "N", "Remove log entry N, at which every authority stops, and change nothing else",
       false, false})},
    {"authority", "backup", "FILE|-", "Back up the cluster state to a signed file",
     "The backup is consistent, and includes every change that was acknowledged before it. It contains no private "
     "keys. The file has mode 0600.",
     CLI_CONFIRMS, cli_run_authority_backup, OPTIONS(OWNER_DIR)},
    {"authority", "verify", "FILE|-", "Verify the signature, hash and contents of a backup", NULL, CLI_OFFLINE | CLI_HOST,
     NULL, OPTIONS(OWNER_DIR)},
    {"authority", "restore", "[FILE|-]", "Restore the cluster from a backup or from PostgreSQL",
     "Run this command on a host that is not a member of the cluster, without a daemon. It starts a new epoch in which "
     "this host is the only voter.\n\n"
     "With --as, the host replaces a lost authority, and the nodes find it automatically. Otherwise, the host is a new "
     "node. With --from-postgres, the state comes from the PostgreSQL mirror, provided that its rows match an "
     "authority's signature.",
     CLI_OFFLINE | CLI_MUTATES | CLI_HOST, NULL,
     OPTIONS(
      LISTEN, ADVERTISE, OWNER_DIR, PASSPHRASE, FROM_POSTGRES, WHICH_CLUSTER,
      {"name", "N", "Name of this host, if it replaces no authority", false, false},
      {"as", "N", "Lost authority that this host replaces", false, false},
      {"epoch", "E",
       "Epoch to start, which must exceed every earlier one (default: the backup's epoch plus its age in seconds)",
       false, false},
      {"reason", "TEXT", "Reason to record in the audit log", false, false})},

    {"partition", "promote", "", NULL,
     "Starts a new epoch in which this authority is the only voter. The other authorities are fenced as soon as they "
     "learn of it. The command fails while any reachable authority has a quorum.",
     CLI_MUTATES, cli_run_partition_promote, OPTIONS(OWNER_DIR, PASSPHRASE)},
    {"partition", "divergence", "[N]", "List the writes that a fenced authority committed separately",
     "N is the fenced authority. Without N, the command lists the divergent writes of this authority.",
     CLI_READS | CLI_LISTS, cli_run_partition_divergence, NO_OPTIONS},
    {"partition", "merge", "N", NULL,
     "The command needs the root key, because it discards the writes that authority N committed during the partition.",
     CLI_MUTATES, cli_run_partition_merge, OPTIONS(OWNER_DIR, PASSPHRASE)},

    {"split", "begin", "", NULL,
     "Create the new cluster first: run `rap init` on the seed's host, with a separate data directory. The nodes "
     "remain members of this cluster until `rap split finish`, and the seed cannot be removed before then. The manual "
     "describes every step in docs/operate/multiple-clusters.md.",
     CLI_MUTATES, cli_run_split_begin,
     OPTIONS(
      {"name", "NAME", "Name of the new cluster", true, false},
      {"new-root", "F", "The file root.crt from the new cluster's owner directory", false, false},
      {"cluster-id", "ID", "Id of the new cluster, instead of --new-root", false, false},
      {"root-pin", "HEX", "With --cluster-id, the fingerprint of the new cluster's root", false, false},
      {"seed", "NODE", "Node on whose host the new cluster was created", true, false},
      {"node", "N[,N...]", "Other nodes that leave", false, true},
      OWNER_DIR, PASSPHRASE)},
    {"split", "show", "NAME", NULL, NULL, CLI_READS, cli_run_split_show, NO_OPTIONS},
    {"split", "report", "", NULL,
     "Run this command in the new cluster, and pass the report to `rap split finish` in the old one. Use an authority "
     "other than the seed, which proves that the cluster can be administered without the seed. Each node must have the "
     "same name in both clusters.",
     0, cli_run_split_report,
     OPTIONS(
      {"out", "F|-", "File to write the report to, or `-` for standard output", true, false},
      {"node", "N[,N...]", "Report only on these nodes (default: all)", false, true},
      OWNER_DIR, PASSPHRASE)},
    {"split", "finish", "NAME", NULL,
     "The command fails and lists the gaps until the new cluster is ready. The leaving nodes must be healthy there and "
     "hold their signed configurations, and their roles must be covered. The new cluster also needs an authority other "
     "than the seed, with a working admin API. No resource of this cluster may lose its last node. With --dry-run, the "
     "command lists the gaps and changes nothing.",
     CLI_MUTATES, cli_run_split_finish,
     OPTIONS(
      {"report", "F|-", "Readiness report of the new cluster, or `-` for standard input", true, false},
      {"drop-resources", NULL, "Proceed even if resources of this cluster lose their last node", false, false},
      OWNER_DIR, PASSPHRASE)},
    {"split", "cancel", "NAME", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_split_cancel, OPTIONS(OWNER_DIR, PASSPHRASE)},

    {"trust", "show", "", NULL, NULL, CLI_READS | CLI_TABLE, cli_run_trust_show, NO_OPTIONS},
    {"trust", "rotate", "PHASE", NULL,
     "PHASE is prepare, activate, retire or rollback. The phase prepare creates a new root key in the owner directory, "
     "and makes every node trust both roots. The phase activate moves all certificates under the new root. The phase "
     "retire ends the trust in the old root. Until then, rollback undoes the last phase.",
     CLI_MUTATES, cli_run_trust_rotate,
     OPTIONS(
      OWNER_DIR, ROOT_KEY, PASSPHRASE, CA_LIFETIME,
      {"force", NULL, "Proceed without the nodes that are not ready, which must then join again", false, false})},

    {"mirror", "migrate", "", "Create or upgrade the mirror's schema in PostgreSQL",
     "The command connects only to the database, as its administrator, so it works on any host. It creates the "
     "PostgreSQL role of the authorities if that role is missing, and grants its privileges. That role cannot change "
     "the schema.",
     CLI_OFFLINE | CLI_MUTATES | CLI_HOST, NULL,
     OPTIONS(
      {"dsn", "S", "Connection string of a PostgreSQL administrator, as psql accepts it", true, false},
      {"role", "R", "PostgreSQL role of the authorities (default: rap_mirror)", false, false},
      {"cluster-id", "ID", "Restrict the role to the rows of this cluster", false, false})},
    {"mirror", "enable", "", NULL,
     "Every authority must be able to reach PostgreSQL with the connection string. The string must not contain a "
     "secret, so use passfile=, sslcert= or peer authentication. Each authority tests the connection first, and "
     "nothing changes if a test fails.\n\n"
     "With --mode required, the cluster refuses security-sensitive requests with the error mirror_unavailable while "
     "PostgreSQL lags by more than --max-lag.",
     CLI_MUTATES | CLI_NO_WAIT, cli_run_mirror_enable,
     OPTIONS(
      {"dsn", "S", "Connection string for the PostgreSQL role of the authorities", true, false},
      {"mode", "M", "Replication mode: async (default) or required", false, false},
      {"max-lag", "T", "Lag that the mode required tolerates (default: 10s)", false, false},
      {"allow-insecure", NULL, "Allow a remote server without sslmode=verify-full", false, false},
      {"force", NULL, "Skip the connection test, for a server that is not available yet", false, false})},
    {"mirror", "disable", "", NULL, NULL, CLI_MUTATES, cli_run_mirror_disable, NO_OPTIONS},
    {"mirror", "status", "", NULL,
     "The exit status is 8 if the mirror is enabled but is not replicating.",
     CLI_READS, cli_run_mirror_status, NO_OPTIONS},
    {"mirror", "verify", "", NULL,
     "If rows differ, the command lists them, raises a mirror alarm and exits with status 8.",
     0, cli_run_mirror_verify, NO_OPTIONS},
    {"mirror", "rebuild", "", NULL,
     "The command shows the differences first. With --dry-run, it stops after that.",
     CLI_MUTATES | CLI_NO_WAIT | CLI_FIELDS, cli_run_mirror_rebuild, NO_OPTIONS},

    {"audit", "list", "", NULL,
     "The table shows the last 100 events, with the newest at the end. With -o json, the output starts at the oldest "
     "event, unless you pass --newest. A filter by user, resource, account or time shows each event's account, client "
     "address, approver and session.\n\n"
     "A TIME is a duration before now (2h), a day (yesterday, 2026-01-31), a time of day (02:00), or a day and a time. It "
     "is in the local time zone unless it ends with UTC, Z or an offset. With --user, --resource or --account, a time "
     "range also selects the sessions that overlap it.",
     CLI_READS | CLI_LISTS, cli_run_audit_list,
     OPTIONS(
      AUDIT_FILTERS,
      {"newest", NULL, "Show the newest events first; --cursor then continues with older ones", false, false})},
    {"audit", "verify", "", NULL,
     "With --file, the command verifies the events of an export. With --from-postgres, it verifies all rows of the "
     "mirror against an authority's signature. Neither form needs a daemon, and both report what was changed, omitted "
     "or reordered. Compare the head hash with the output of `rap audit verify` on an authority.",
     CLI_READS, cli_run_audit_verify,
     OPTIONS(
      {"file", "F|-", "Output of `rap audit export` to verify, or `-` for standard input", false, false},
      FROM_POSTGRES, WHICH_CLUSTER, OWNER_DIR)},
    {"audit", "export", "", "Export the audit log to standard output as JSON lines",
     "The filters are those of `rap audit list`. `rap audit verify --file` accepts only an export without gaps.", CLI_READS,
     cli_run_audit_export,
     OPTIONS(AUDIT_FILTERS, {"after", "SEQ", "Start after the event with this sequence number", false, false})},
    {"feed", "create", "NAME", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_feed_create, NO_OPTIONS},

    {0},
};
/* clang-format on */
