/* The commands that do more than a row of wire/method.h says, and all of them together: help, completions and the man
 * page come from here too. */
#include "admin/cli/cli_priv.h"
#include "admin/cli/ssh/ssh_server.h"

#include "wire/method.h"

#define LISTEN {"listen", "IP:PORT", "UDP address to listen on", true, false}
#define ADVERTISE \
    {"advertise", "HOST:PORT", "where others reach it (default: --listen)", false, false}
#define OWNER_DIR \
    {"owner-dir", "DIR", "where root.key and root.crt are (default: DATA-DIR/owner/CLUSTER-ID)", \
     false, false}
#define PASSPHRASE {"passphrase-file", "F|-", \
                    "passphrase of the root key (or RAP_OWNER_PASSPHRASE)", false, false}
#define CA_LIFETIME {"ca-lifetime", "T", "how long the CA certificate is valid (default 365d)", \
                     false, false}
#define SEED_FORCE {"force", NULL, "even the seed of an open split", false, false}
#define REASON {"reason", "TEXT", "why; kept in the audit", true, false}
#define NO_SERVICE {"no-service", NULL, "do not start the installed service", false, false}
#define NAME {"name", "N", "name of this node (default: host name)", false, false}
#define FROM_POSTGRES {"from-postgres", "DSN", "connection string of a role that may read the mirror", \
                       false, false}
#define WHICH_CLUSTER {"cluster-id", "ID", "which one, when several are mirrored there", false, false}

/* Here come the nouns that have no row in this table. */
#define METHOD_NOUNS ""

/* Without a summary: its method's. */
/* clang-format off */
static const struct cli_cmd own[] = {
    {"init", NULL, "", "make a new cluster with this host as its first authority",
     "Creates the root key in the owner directory and this node's own keys. Move the owner "
     "directory offline afterwards: it is needed only to add authorities and to recover. Where RAP is "
     "installed as a service, and without --data-dir, the service runs afterwards and after each boot.",
     CLI_OFFLINE, cli_run_init,
     {{"cluster", "NAME", "name of the cluster", true, false}, LISTEN, ADVERTISE,
      {"api", "IP:PORT", "let people log in and administer over HTTPS there", false, false},
      {"factors", "optional|privileged|required", "which administrators need an MFA factor (default optional)", false, false},
      NAME, OWNER_DIR, PASSPHRASE, NO_SERVICE}},
    {"agent", "run", "", "run the node in the foreground; logs on stderr",
     "Ready when `rap status --check` exits 0. SIGTERM ends it cleanly, SIGHUP makes it read its configuration "
     "file again. That file is YAML: `listen: 192.0.2.11:7400`, an option a line; flags are true or false. What "
     "is on the command line wins.",
     CLI_OFFLINE, cli_run_agent,
     {{"heartbeat", "T", "Raft heartbeat (default 50ms)", false, false},
      {"election", "T", "Raft election timeout (default 500ms)", false, false},
      {"agent-heartbeat", "T", "report to the authority this often (default 15s)", false, false},
      {"listen", "IP:PORT", "UDP address to listen on from now on", false, false},
      {"advertise", "HOST:PORT", "where others reach it from now on", false, false},
      {"authority", "HOST:PORT", "an authority that has moved: ask there too from now on", false, true},
      {"overlay", NULL, "take part in the overlay, whatever the configuration says", false, false},
      {"metrics", "IP:PORT", "serve GET /metrics on this loopback address (off by default)", false,
       false},
      {"api", "IP:PORT", "on an authority: let people administer over HTTPS there (off by default)", false, false},
      {"api-cert", "F", "certificate for browsers, PEM; read again when it changes", false, false},
      {"api-key", "F", "its key", false, false},
      {"api-url", "https://NAME/", "the address of the page: links to it and passkeys are for that one", false, false},
      {"api-proxies", "IP,...", "load balancers that may say for whom they speak: addresses, or networks like 10.0.0.0/24",
       false, false},
      {"web", "IP:PORT", "with the role web-ingress: serve browsers there (default port 443, and 80 leads to it)", false, false},
      {"mirror-check", "T", "as leader, read the whole mirror this often (default 1h)", false, false},
      {"audit-kept", "N", "as leader, keep so many events of the audit in memory, older ones in files (default 8192)", false,
       false},
      {"enroll-rate", "N", "attempts to join a second from one address (default 64)", false, false},
      {"synthetic", NULL, "answer test traffic, whatever the configuration says", false, false},
      {"log-format", "logfmt|json", "default logfmt", false, false},
      {"log-level", "L", "error, warn, info or debug (default info)", false, false},
      {"socket-group", "G", "members of this group of the host administer too", false, false},
      {"secrets-dir", "DIR", "files with secrets of services: a resource's file:NAME", false, false},
      {"secrets-program", "F", "asked for secrets of services: a resource's exec:NAME", false, false},
      {"alert-mail", "ADDRESS,...", "on an authority: who gets a mail when something wants attention", false, false},
      {"alert-smtp", "URL", "mail server for it (default smtp://127.0.0.1:25)", false, false},
      {"alert-smtp-login", "F", "file with USER:PASSWORD for that server", false, false},
      {"alert-from", "ADDRESS", "who such a mail is from (default rap@HOST)", false, false},
      {"alert-webhook", "URL", "on an authority: gets a POST when something wants attention", false, false},
      {"alert-webhook-key", "F", "file with the key that signs it", false, false},
      {"alert-program", "F", "on an authority: run then, with the alert on its standard input", false, false},
      {"config", "F", "configuration file (default for /var/lib/rap: /etc/rap/rap.yaml, if there is one)", false,
       false},
      {"check", NULL, "only say whether options and configuration file are right", false, false}}},
    {"status", NULL, "", "this node: identity, roles, authority, quorum",
     "With --check: exits 0 when ready, 8 when degraded, 6 when no daemon answers.", CLI_READS,
     cli_run_status, {{"check", NULL, "exit code says whether the node is ready", false, false}}},

    {"doctor", NULL, "", "what is wrong with this host, and what to do about it",
     "Says what is not right; with --wide also what is. Looks at disk, files, certificates and configuration, and sends real packets to each authority: "
     "by size, a QUIC handshake, its clock. Works with the daemon and without. Exits 8 when a check "
     "fails. Codes: udp_blocked, unreachable_authority, mtu_black_hole, wrong_pin, clock_skew, "
     "certificate_expired, no_quorum, config_expired, disk_full, file_permissions and others.",
     CLI_OFFLINE | CLI_TABLE, cli_run_doctor,
     {{"token-file", "F|-", "on a host without membership: look at the token's authorities", false,
       false}}},

    {"token", "create", "", NULL,
     "The secret is made here and never leaves: the cluster stores its SHA-256. With --auto-approve hosts that "
     "fit the limits are admitted without anybody's look, for images that enrol themselves: keep such a token as "
     "you keep a key, and give it limits. `rap token revoke ID --and-nodes` undoes a leak.",
     CLI_MUTATES | CLI_ROLES,
     cli_run_token_create,
     {{"ttl", "T", "how long it is valid (default 1h)", false, false},
      {"uses", "N", "how many hosts may use it (default 1)", false, false},
      {"role", "R", "a role the host may ask for (repeat; default any)", false, true},
      {"name", "N", "only hosts of this name may use it; 'web-*' is a pattern", false, false},
      {"from", "CIDR", "only hosts that come from these addresses (repeat)", false, true},
      {"auto-approve", NULL, "admit them without asking anybody", false, false},
      {"print-join", NULL, "with -o json: also the command for the new host", false, false}}},
    {"token", "revoke", "ID", NULL, NULL, CLI_MUTATES, cli_run_token_revoke,
     {{"and-nodes", NULL, "revoke every node that came by it, too: it leaked", false, false}}},
    {"join", NULL, "[TOKEN]", "make this host a node of a cluster, with a token",
     "Prints this host's key fingerprint for the person who approves it, then waits for the "
     "decision (with --timeout: that long). Run again to resume. Then the service runs, as after `rap init`.",
     CLI_OFFLINE | CLI_NO_WAIT | CLI_ROLES, cli_run_join,
     {{"token-file", "F|-", "file with the token (default: standard input)", false, false},
      {"listen", "IP:PORT", "UDP address to listen on (default 0.0.0.0:7400)", false, false}, ADVERTISE, NAME, {"role", "R", "a role to ask for (repeat)", false, true},
      {"again", NULL, "leave the membership that this host has: it ended, or is a copy", false, false}, NO_SERVICE}},

    {"request", "approve", "ID", NULL,
     "Compare with what `rap join` printed on that host: the whole fingerprint or its first 16 "
     "digits.",
     CLI_MUTATES, cli_run_request_approve,
     {{"fingerprint", "FP", "64 hex digits, or the first 16", true, false}}},

    {"alert", "send", "", "tell people of one alert, to see whether messages arrive",
     "Nodes do so by themselves, with what their options alert-mail and alert-webhook say. Standard input is the alert, as "
     "`rap alert show ID -o json` prints it; without one it is a trial.",
     CLI_OFFLINE, cli_run_alert_send,
     {{"mail", "ADDRESS,...", "who gets a mail", false, false},
      {"smtp", "URL", "mail server (default smtp://127.0.0.1:25)", false, false},
      {"smtp-login", "F", "file with USER:PASSWORD for it", false, false},
      {"from", "ADDRESS", "who it is from (default rap@HOST)", false, false},
      {"webhook", "URL", "gets a POST", false, false},
      {"webhook-key", "F", "file with the key that signs it", false, false}}},

    {"cluster", "memberships", "[DIR]", "the clusters this host is a member of",
     "Each membership is a data directory of its own. Looks at DIR/*, first at /var/lib/rap/*, and "
     "at --data-dir.",
     CLI_OFFLINE | CLI_TABLE, cli_run_cluster_memberships, {{0}}},

    {"authority", "add", "N", NULL,
     "Asks the node for a key of its own, certifies it with the root key here, and waits until the "
     "node votes.",
     CLI_MUTATES | CLI_NO_WAIT, cli_run_authority_add, {OWNER_DIR, PASSPHRASE, CA_LIFETIME}},
    {"authority", "renew", "N", NULL,
     "A CA lives a year. Renew it before: its key stays, so what it signed stays valid.",
     CLI_MUTATES, cli_run_authority_renew, {OWNER_DIR, PASSPHRASE, CA_LIFETIME}},
    {"authority", "anchor", "", NULL,
     "Once, in a cluster that was made before nodes asked for a majority's signatures: from then on they "
     "do. Later it shortens what a node that was away for long has to be told.",
     CLI_MUTATES, cli_run_authority_anchor, {OWNER_DIR, PASSPHRASE}},
    {"authority", "remove", "N", NULL,
     "Refused when the group could then survive less than now: add another one first. --force does it "
     "nevertheless, but never a step that loses the majority.",
     CLI_MUTATES, cli_run_authority_remove,
     {{"reason", "TEXT", "why; kept in the audit", false, false},
      {"force", NULL, "also when fewer losses are survived afterwards", false, false}}},
    {"authority", "demote", "N", NULL,
     "It follows and serves nodes, counts for no majority, and can be promoted again: for a host far away, or "
     "before work on it. Refused as a removal is when the group could then survive less than now.",
     CLI_MUTATES | CLI_NO_WAIT | CLI_FIELDS, cli_run_authority_demote,
     {{"force", NULL, "also when fewer losses are survived afterwards", false, false}}},
    {"authority", "promote", "N", NULL, NULL,
     CLI_MUTATES | CLI_NO_WAIT | CLI_FIELDS, cli_run_authority_promote, {{0}}},
    {"authority", "transfer", "[N]", NULL, NULL,
     CLI_MUTATES, cli_run_authority_transfer, {{0}}},

    {"authority", "recover", "", "go on with this authority alone when a quorum is lost for good",
     "Offline: stop the daemon first. Shows what it will do, needs the owner's root key, and begins "
     "a new epoch in which this host is the only voter; the others are fenced, and re-join if they "
     "come back. With --skip-entry it does something else: every authority stops at one entry of the log, and "
     "the owner takes it out, on each of them; nobody is fenced.",
     CLI_OFFLINE | CLI_MUTATES, cli_run_authority_recover,
     {OWNER_DIR, PASSPHRASE, {"reason", "TEXT", "why; kept in the audit", false, false},
      {"skip-entry", "N", "take out entry N, at which every authority stops, and change nothing else", false,
       false}}},

    {"authority", "backup", "FILE|-", "the state of the cluster as a signed file, mode 0600",
     "Consistent: everything acknowledged before is in it. It holds no private key.",
     CLI_CONFIRMS, cli_run_authority_backup, {OWNER_DIR}},
    {"authority", "verify", "FILE|-", "check a backup: signature, hash, and what is in it", NULL,
     CLI_OFFLINE, cli_run_authority_verify, {OWNER_DIR}},
    {"authority", "restore", "[FILE|-]", "go on from a backup or from PostgreSQL, on a host without a "
     "membership",
     "Offline. Begins a new epoch in which this host is the only voter. With --as it takes the place "
     "of a lost authority, whose nodes then find it without being told; otherwise it is a new node. "
     "With --from-postgres the cluster is rebuilt from its mirror, if its rows are what an authority "
     "signed.",
     CLI_OFFLINE | CLI_MUTATES, cli_run_authority_restore,
     {LISTEN, ADVERTISE, OWNER_DIR, PASSPHRASE, FROM_POSTGRES, WHICH_CLUSTER,
      {"name", "N", "name of this host, when it takes nobody's place", false, false},
      {"as", "N", "the lost authority whose place it takes", false, false},
      {"epoch", "E", "the epoch to begin; above any the cluster ever had (default: the backup's, and one more "
                     "for each second since)", false, false},
      {"reason", "TEXT", "why; kept in the audit", false, false}}},

    {"partition", "promote", "", NULL,
     "Refused while any authority in reach sees a majority. Begins a new epoch with this authority "
     "as its only voter; the others are fenced as soon as they hear of it.",
     CLI_MUTATES, cli_run_partition_promote, {OWNER_DIR, PASSPHRASE}},
    {"partition", "divergence", "[N]", "what fenced authority N decided apart, entry by entry",
     "Without N: what this very authority decided apart.", CLI_READS | CLI_LISTS,
     cli_run_partition_divergence, {{0}}},
    {"partition", "merge", "N", NULL,
     "Needs the owner's root key, for what N decided apart is discarded.",
     CLI_MUTATES, cli_run_partition_merge, {OWNER_DIR, PASSPHRASE}},
    {"split", "begin", "", NULL,
     "Make the new cluster first (`rap init` on the seed's host, in a data directory of its own). The nodes "
     "stay members here until `rap split finish`; until then the seed cannot be removed. "
     "docs/operate/split.md has every step.",
     CLI_MUTATES, cli_run_split_begin,
     {{"name", "NAME", "name of the new cluster", true, false},
      {"new-root", "F", "root.crt of the new cluster's owner directory", false, false},
      {"cluster-id", "ID", "instead of --new-root: the new cluster's id", false, false},
      {"root-pin", "HEX", "with --cluster-id: the fingerprint of its root", false, false},
      {"seed", "NODE", "the node on whose host the new cluster was made", true, false},
      {"node", "N[,N...]", "who leaves besides; may be repeated", false, true}, OWNER_DIR,
      PASSPHRASE}},
    {"split", "show", "NAME", NULL, NULL, CLI_READS, cli_run_split_show, {{0}}},
    {"split", "report", "", NULL,
     "For `rap split finish` in the old one. Ask another authority than the seed's: that it answers shows "
     "that the cluster can be administered without the seed. Nodes go by the names they have in both.",
     0, cli_run_split_report,
     {{"out", "F|-", "where to write it; - for stdout", true, false},
      {"node", "N[,N...]", "only these nodes (default: all)", false, true}, OWNER_DIR, PASSPHRASE}},
    {"split", "finish", "NAME", NULL,
     "Refused, with every gap listed, until the new cluster has healthy nodes that hold their signed "
     "snapshots, the roles that leave, an authority besides the seed, and an admin API there. With "
     "--dry-run the gaps are listed and nothing changes.",
     CLI_MUTATES, cli_run_split_finish,
     {{"report", "F|-", "the report of the new cluster; - for stdin", true, false}, OWNER_DIR,
      PASSPHRASE}},
    {"split", "cancel", "NAME", NULL, NULL,
     CLI_MUTATES | CLI_FIELDS, cli_run_split_cancel, {OWNER_DIR, PASSPHRASE}},
    {"trust", "show", "", NULL, NULL,
     CLI_READS | CLI_TABLE, cli_run_trust_show, {{0}}},
    {"trust", "rotate", "PHASE", NULL,
     "prepare makes a new root key in the owner directory and has every node trust both; activate "
     "moves all certificates under the new root; retire ends the trust in the old one. rollback "
     "goes one step back, until retire.",
     CLI_MUTATES, cli_run_trust_rotate,
     {OWNER_DIR, PASSPHRASE, CA_LIFETIME,
      {"force", NULL, "leave behind nodes that are not ready: they must join again", false,
       false}}},

    {"mirror", "migrate", "", "make or upgrade the schema in PostgreSQL, as its administrator",
     "Works on the database alone, from any host. The authorities' role is made when it is missing "
     "and gets its rights; it cannot change the schema.",
     CLI_OFFLINE | CLI_MUTATES, cli_run_mirror_migrate,
     {{"dsn", "S", "connection string of an administrator, as psql takes it", true, false},
      {"role", "R", "role of the authorities (default rap_mirror)", false, false},
      {"cluster-id", "ID", "bind the role to this cluster's rows", false, false}}},
    {"mirror", "enable", "", NULL,
     "Every authority must reach PostgreSQL with this connection string, which holds no secret: use "
     "passfile=, sslcert= or peer authentication. Each tries it first; nothing changes when one "
     "cannot use it. With --mode required, high-risk requests are "
     "refused (mirror_unavailable) while PostgreSQL is farther behind than --max-lag.",
     CLI_MUTATES | CLI_NO_WAIT, cli_run_mirror_enable,
     {{"dsn", "S", "connection string of the authorities' role", true, false},
      {"mode", "M", "async (default) or required", false, false},
      {"max-lag", "T", "how far behind it may be when required (default 10s)", false, false},
      {"allow-insecure", NULL, "another host without sslmode=verify-full", false, false},
      {"force", NULL, "do not try it first: PostgreSQL comes later", false, false}}},
    {"mirror", "disable", "", NULL, NULL, CLI_MUTATES,
     cli_run_mirror_disable, {{0}}},
    {"mirror", "status", "", NULL,
     "Exits 8 when the mirror is enabled and does not follow.", CLI_READS, cli_run_mirror_status,
     {{0}}},
    {"mirror", "verify", "", NULL,
     "Exits 8 and raises an alarm when rows differ, which are named.", 0, cli_run_mirror_verify,
     {{0}}},
    {"mirror", "rebuild", "", NULL,
     "Shows first what differs; --dry-run stops there.", CLI_MUTATES | CLI_NO_WAIT | CLI_FIELDS,
     cli_run_mirror_rebuild, {{0}}},

    {"audit", "list", "", NULL,
     "Shows the last 100 events, the newest at the end. -o json begins with the first event there is; with "
     "--newest it begins with the last.",
     CLI_READS | CLI_LISTS,
     cli_run_audit_list,
     {{"newest", NULL, "the newest first, and --cursor leads to older ones", false, false},
      {"event-type", "T", "only this kind of event, such as node_revoked", false, false},
      {"subject", "ID", "only about this thing", false, false},
      {"node", "N", "the timeline of one node", false, false},
      {"actor", "WHO", "only what this person did", false, false},
      {"search", "TEXT", "words in it; -word: without", false, false},
      {"category", "C", "membership, roles, certificates, authority, health, access, faults or security", false,
       false}}},
    {"audit", "verify", "", NULL,
     "With --file the events of an export are checked, with --from-postgres the mirror: all of its "
     "rows, against what an authority signed. Both without a daemon; what was changed, left out or "
     "moved is named. Compare the head with that of `rap audit verify` on an authority.",
     CLI_READS, cli_run_audit_verify,
     {{"file", "F|-", "an export (`rap audit export`); - for stdin", false, false}, FROM_POSTGRES,
      WHICH_CLUSTER, OWNER_DIR}},
    {"audit", "export", "", "every event as JSON lines on stdout", NULL, CLI_READS,
     cli_run_audit_export, {{"event-type", "T", "only this kind of event", false, false}}},

    {.noun = METHOD_NOUNS},

    {"login", NULL, "[URL]", "say who you are on this host, once, with a one-time code",
     "Makes a key of yours in ~/.config/rap, which never leaves, and binds it to the user the code was made for. "
     "Works on every host that is a node, without root. With https://HOST:PORT of an authority (`rap agent run --api`) "
     "it works on any host, and commands go to that cluster from then on: the code tells its root, so there is no "
     "certificate to trust. --context names it. "
     "With --user NAME there is no code: a password and the authenticator app that goes with it (`rap factor add "
     "password`), or a recovery code, sign you in on a machine for some hours. With --provider NAME your company's own sign-in "
     "does, in a browser on any machine. Without a URL that is the cluster in use.",
     CLI_OFFLINE, cli_run_login,
     {{"code", "CODE", "from `rap user create` or `rap user code`; asked for when absent, - for stdin", false,
       false},
      {"user", "NAME", "who: by your password and authenticator app, without a code", false, false},
      {"provider", "NAME", "by your company's sign-in (`rap idp list`), without a code", false, false},
      {"join", NULL, "with --provider, for who is logged in: it signs you in, too, as who you are", false, false},
      {"recovery", NULL, "with --user: by a recovery code", false, false},
      {"root", "FINGERPRINT", "of the cluster, where this machine does not know it: `rap factor list` tells", false,
       false},
      {"for", "T", "this machine is yours for so long, at most 30d (with --user default 12h, with a code without end)",
       false, false},
      {"password-file", "F|-", "with --user: it is in there", false, false},
      {"totp", "CODE", "of the authenticator app; asked for when absent", false, false}}},
    {"logout", NULL, "", "revoke this device, close its sessions and delete its key",
     "Your persistent VPN connections are removed. If no authority confirms the logout, the key\n"
     "is still deleted and the command prints a warning.",
     CLI_OFFLINE, cli_run_logout, {{0}}},
    {"factor", "list", "", "your passkeys, password and recovery codes",
     "A factor confirms every command that widens access, so that a stolen device key alone grants nothing. It also logs "
     "you in on a new device. A user without a factor is not asked for one, unless the cluster requires MFA: see "
     "`rap help cluster update`.",
     CLI_READS | CLI_TABLE, cli_run_factor_list, {{0}}},
    {"factor", "add", "password", "set your password, and an authenticator app that goes with it",
     "It takes the place of the one before. Browsers make passkeys, at the address of `rap agent run --api`.", 0,
     cli_run_factor_add,
     {{"password-file", "F|-", "the new one; asked for twice when absent", false, false},
      {"no-authenticator", NULL, "do not offer an app: the password confirms, and signs you in nowhere new", false, false},
      {"old-password-file", "F|-", "the one of now, which confirms it; asked for when absent", false, false}}},
    {"factor", "codes", "", "ten recovery codes, for when a password or passkey is not at hand",
     "Each is good once. New ones end all of before.", CLI_CONFIRMS, cli_run_factor_codes, {{0}}},
    {"factor", "remove", "ID", "a password, passkey or code of yours that counts no more", NULL, CLI_MUTATES,
     cli_run_factor_remove, {{0}}},
    {"whoami", NULL, "", "who you are to the cluster, and what you may use", NULL, CLI_OFFLINE,
     cli_run_whoami, {{"can", NULL, "what you may do as an administrator, method by method", false, false}}},
    {"ui", NULL, "", "your clusters in the browser, and where you are needed",
     "Every cluster that this computer has a key for (`rap context list`), each with its console. Nobody else on this computer finds the "
     "page. With -o json it is said here, once.",
     CLI_OFFLINE, cli_run_ui, {{0}}},
    {"context", "list", "", "clusters that you administer from here", NULL, CLI_OFFLINE | CLI_TABLE,
     cli_run_context_list, {{0}}},
    {"context", "use", "NAME", "send commands there from now on; local: to the node of this host", NULL,
     CLI_OFFLINE, cli_run_context_use, {{0}}},
    {"context", "remove", "NAME", "log out of a cluster and remove its context", NULL, CLI_OFFLINE,
     cli_run_context_remove, {{0}}},
    {"ssh", NULL, "[USER@]R [...]", "a shell, or a command, on a resource",
     "OpenSSH's own client, with everything it takes, options before the name and after it. `rap ssh-config` "
     "makes plain ssh, scp, rsync, git and Ansible know the names too.",
     CLI_OFFLINE | CLI_REST, cli_run_ssh, {{0}}},
    {"ssh-config", NULL, "", "configuration for OpenSSH: the names you may reach", NULL, CLI_OFFLINE,
     cli_run_ssh_config,
     {{"gateway", "HOST", "for computers without `rap`: through this host, where you are logged in, or one of HOST,HOST", false,
       false}}},
    {"team", "add", "T U...", NULL, NULL, CLI_MUTATES | CLI_MORE, cli_run_team_member, {{0}}},
    {"team", "remove", "T U...", NULL, NULL, CLI_MUTATES | CLI_MORE, cli_run_team_member, {{0}}},
    {"resource", "create", "NAME", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_resource_create, {{0}}},
    {"grant", "create", "", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_grant_create, {{0}}},
    {"grant", "show", "ID|WHO/R", NULL, NULL, CLI_READS | CLI_FIELDS, cli_run_grant_named, {{0}}},
    {"grant", "delete", "ID|WHO/R", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_grant_named, {{0}}},
    {"team", "create", "NAME", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_team_create, {{0}}},
    {"team", "show", "T", NULL, NULL, CLI_READS, cli_run_team_show, {{0}}},
    {"resource", "apply", "[FILE|-]", "name many services at once, as a file says, or change them",
     "FILE is YAML or JSON: a line such as `db1: {protocol: postgres, node: gw1, target: 10.0.0.5:5432}` for each, with the options of "
     "`rap resource create`. Those that are there are changed to that; nothing is deleted.",
     CLI_MUTATES, cli_run_resource_apply, {{"file", "F|-", "-f; the same", false, false}}},
    {"idp", "create", "NAME", NULL,
     "Register a client for it there first: public, for codes with PKCE, with the address of the page as redirect address, which is "
     "https://192.0.2.11:7443/ after `rap init --api 192.0.2.11:7443`. Then "
     "`rap idp test NAME` shows what it says of you, and `rap team create dev --from NAME --group developers` lets people in. "
     "They run `rap login --provider NAME`, or use the page. Codes, passwords and passkeys go on working.",
     CLI_MUTATES | CLI_FIELDS, cli_run_idp_create, {{0}}},
    {"idp", "set", "P", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_idp_set, {{0}}},
    {"idp", "test", "P", "sign in there, and see each thing it says of you; nobody is logged in by it", NULL, 0,
     cli_run_idp_test, {{"secret-file", "F|-", "the client's secret, if the provider gave one", false, false},
      {"ca", "FILE", "of its certificate, where this host does not trust it", false, false}}},
    {"idp", "keys", "[confirm] P", NULL,
     "`rap idp keys confirm P` is for a provider that most authorities cannot reach: run where it is reached, it tells them what "
     "the provider signs with.", CLI_MUTATES, cli_run_idp_keys,
     {{"ca", "FILE", "of its certificate, where this host does not trust it", false, false}}},
    {"idp", "ask", "", "what this host hears from a provider, as authorities ask it",
     "They ask every hour, and for each sign-in, by the proxy of their environment (https_proxy).", CLI_OFFLINE, cli_run_idp_ask,
     {{"issuer", "URL", "which one", false, false},
      {"ca", "FILE", "of its certificate, where this host does not trust it", false, false}}},
    {"ssh-server", "on", "", "this host's sshd lets people in by their grants, without keys",
     "Who has a grant for a resource of this host gets in as the users of it that the grant names, on that connection "
     "alone. Writes a file to sshd_config.d, tries it, and has sshd read it. Keys, passwords and commands that the host "
     "has go on working.",
     CLI_OFFLINE, cli_run_ssh_server_on, {{"config", "F", "sshd's configuration (default " SSHD_CONFIG ")", false, false}}},
    {"ssh-server", "off", "", "takes that back", NULL, CLI_OFFLINE, cli_run_ssh_server_off,
     {{"config", "F", "sshd's configuration (default " SSHD_CONFIG ")", false, false}}},
    {"ssh-server", "keys", "USER TYPE KEY", "what sshd runs: whether this key is somebody's whom this node brings",
     "Behind -- stands the command that the host had before.", CLI_OFFLINE | CLI_CLIENT, cli_run_ssh_server_keys, {{0}}},
    {"connect", NULL, "R", "a port, a socket or a pipe here that leads to a service",
     "Without an option: a port of loopback, the same one each time, for programs of yours and nobody else's. A session "
     "goes on where it was after sleep, another network or a restart of the node, for up to five minutes without a way. "
     "`rap connect R -- PROGRAM ...` runs a program with it: PGHOST, PGPORT, MYSQL_HOST, MYSQL_TCP_PORT, RAP_HOST and "
     "RAP_PORT lead there, and {host} and {port} in its arguments. A whole network is reached by every program of "
     "this host until Ctrl-C. With --keep the command returns once it is reached, and systemd connects again whenever the "
     "connection ends, and after each boot, until `rap disconnect R` or `rap logout`.",
     CLI_OFFLINE | CLI_CLIENT, cli_run_connect,
     {{"port", "N", "this port of loopback", false, false},
      {"socket", "PATH", "a UNIX socket", false, false},
      {"stdio", NULL, "one connection: standard input and output", false, false},
      {"via", "ID", "of nodes that serve it, this one", false, false},
      {"as", "USER", "with --stdio, for ssh: as whom it signs in there", false, false},
      {"share", "CIDR", "a whole network: hosts of this one go there by this host, too", false, false},
      {"keep", NULL, "a whole network: stay connected, without a terminal and after each boot", false, false}}},
    {"kept", NULL, "", "whole networks that stay connected here, and why one is not",
     "Yours and root's, by `rap connect R --keep`. The state is connected, connecting, waiting (with the cause) or stopped. What "
     "cannot be reached is tried again after pauses of up to 15 seconds, and what is refused of up to five minutes; "
     "`rap connect R --keep` tries at once.",
     CLI_OFFLINE | CLI_TABLE, cli_run_kept, {{0}}},
    {"disconnect", NULL, "[R]", "end for good a whole network that `rap connect --keep` keeps", NULL,
     CLI_OFFLINE, cli_run_disconnect, {{"all", NULL, "all that you keep", false, false}}},
    {"names", NULL, "", "names of services for every program of yours: `psql -h db1.rap`",
     "Each service that you may use answers at its own port under NAME.rap, for programs of yours and nobody else's. The names "
     "need no command: whoever asks for one finds it there. This lists them, with addresses for programs that hear no names.",
     CLI_OFFLINE | CLI_TABLE, cli_run_names, {{0}}},
    {"desktop", NULL, "R", "a desktop on a resource, by RDP or VNC",
     "Starts the client that is installed here: xfreerdp3, xfreerdp, vncviewer or remmina. The session ends with it. What "
     "follows -- is the client's: `rap desktop win1 -- /u:ana /d:CORP /f`.",
     CLI_OFFLINE | CLI_CLIENT, cli_run_desktop, {{0}}},
    {"proxy", NULL, "", "web pages behind hosts, for your browser and curl, by their own names",
     "A proxy on a port of loopback, for programs of yours and nobody else's. Let the browser configure itself from "
     "http://127.0.0.1:7480/proxy.pac: what you may use goes through RAP, all else directly. `curl -x 127.0.0.1:7480 "
     "http://NAME/` works too.",
     CLI_OFFLINE, cli_run_proxy, {{"port", "N", "another port than 7480", false, false}}},

    {"user", "create", "NAME", NULL,
     "The person runs `rap login --code CODE` on a host that is a node. One grant is enough to begin.",
     CLI_MUTATES, cli_run_user_create,
     {{"grant", "R", "a resource they may use (repeat)", false, true},
      {"team", "T", "a team that they are in (repeat)", false, true},
      {"role", "ROLE", "lets them administer: `rap help user role`", false, false},
      {"organization", "O", "the role is in this organization", false, false},
      {"robot", NULL, "a key for jobs of a CI in place of the code: `rap help robot run`", false, false},
      {"ttl", "T", "how long the code is good (default 1d, a robot's key 90d)", false, false}}},
    {"user", "role", "add|remove U ROLE", "what a user may do besides using services",
     "In the cluster: owner (everything), platform_admin (all but the owner's), cluster_admin (hosts, roles, network, "
     "people), recovery_admin (authorities, backups), auditor (reads), recording_viewer (reads, and watches recorded terminals). With --organization: organization_admin (its "
     "people, grants, sessions), organization_user. Nobody gives more than they have.",
     CLI_MUTATES, cli_run_user_role,
     {{"organization", "O", "in this organization", false, false}}},
    {"device", "revoke", "ID|USER/HOST", NULL, "USER/HOST means every login of that person there.",
     CLI_MUTATES | CLI_FIELDS, cli_run_device_revoke, {{0}}},
    {"user", "code", "U", NULL, NULL, CLI_MUTATES, cli_run_user_code,
     {{"robot", NULL, "a key for jobs of a CI in place of the code: `rap help robot run`", false, false},
      {"ttl", "T", "how long the code is good (default 1d, a robot's key 90d)", false, false}}},
    {"robot", "run", "COMMAND [...]", "a command, in a job, as a robot of the cluster",
     "`rap user create ci --robot --grant web1` prints the key, which the job has in RAP_KEY, or in the file of --key-file. "
     "`rap robot run rap ssh deploy@web1 ./deploy` logs in, runs the command, whose exit code it has, and leaves nothing "
     "behind. Up to 64 jobs at once, and no home that can be written.",
     CLI_OFFLINE | CLI_REST, cli_run_robot_run,
     {{"key-file", "F", "the key is in there", false, false},
      {"for", "T", "the login ends after this, also while the job runs (default 1h, at most 12h)", false, false}}},
    {"user", "reset", "U", NULL,
     "Only this helps who has lost every device, password and passkey. Sessions of theirs end within seconds.",
     CLI_MUTATES, cli_run_user_reset, {{"ttl", "T", "how long the code is good (default 1d)", false, false}}},
    {"session", "list", "", NULL, NULL, CLI_READS | CLI_LISTS, cli_run_session_list,
     {{"all", NULL, "those that ended, too", false, false}}},
    {"session", "watch", "ID", "watch what somebody saw in a terminal that was recorded",
     "Grants say whether terminals in browsers are recorded (--record). The audit has who watches. Into a file it is an asciicast, "
     "which `asciinema play` knows.",
     CLI_MUTATES, cli_run_session_watch, {{"speed", "N", "so many times as fast", false, false}}},

    {"vpn", "show", "V", "one network, how it is, and its route policies", NULL, CLI_READS, cli_run_vpn_show, {{0}}},
    {"vpn", "join", "A B", "let the hosts of two networks reach each other: site to site",
     "Each side goes by the node that leads to its own network, as `rap grant create --network A --resource B` says. Its router needs "
     "one route, which this prints. `rap grant delete` ends a direction.", CLI_MUTATES, cli_run_vpn_join, {{0}}},
    {"vpn", "fence", "NETWORK [NODE]", "take a node out of a network, until `rap pool add NETWORK NODE`",
     "Without NODE it is the one that leads there now, which may be the one that took over a moment ago. Another one of its nodes leads there at once. Where no authority reaches the one that is out, see that it is off.", CLI_MUTATES, cli_run_vpn_fence, {{0}}},
    {"vpn", "create", "NAME", "let people reach a whole network behind nodes",
     "NETWORK is one that the nodes reach, such as 10.20.0.0/16. The first node leads there; when it is gone, another one does "
     "within two seconds. With --address, a free address of that network that goes along, open connections go on. Each node "
     "needs the role vpn-connector, and for the internet vpn-exit. `rap connect NAME` is what people type. Others call such a node a subnet router, or an exit node.", CLI_MUTATES, cli_run_vpn_create,
     {{"network", "CIDR", "what is reached; internet: all public addresses", false, false},
      {"wireguard", "FILE", "it is behind a peer that others run: the file they sent, as wg-quick reads it", false, false},
      {"credential", "REF", "where nodes have its private key (default file:NAME)", false, false},
      {"node", "N", "who may lead there; once for each", true, true},
      {"address", "IP", "of that network, free", false, false}, {"nat", "on|off", "off: its hosts see each person's own address; needs --address", false, false},
      {"as", "CIDR", "people reach it by these addresses instead: for a network that exists twice", false, false}}},

    {"workload", "apply", "[FILE...]", "run programs on nodes, as a file says, or change them",
     "FILE is YAML or JSON. `name: hello`, `run: [/usr/bin/python3, -m, http.server, \"8600\"]` and `nodes: [n1]`, a line "
     "each, are a whole one: each named node runs it within seconds, keeps it running, and ends it when it is taken out. "
     "`nodes: all`, `role: R` and `group: G` name many. Also: image (a container), env, user, dir, restart (always, on-failure, never), stop, "
     "ready, alive, limits (see docs/workloads.md). Several stand in one file with `---` between them; - is standard input. Exits 8 when "
     "one does not run.",
     CLI_MUTATES | CLI_NO_WAIT | CLI_MORE | CLI_FIELDS, cli_run_workload_apply,
     {{"file", "F|-", "-f; the same", false, true}}},
    {"workload", "show", "W", NULL, NULL, CLI_READS | CLI_TABLE, cli_run_workload_show, {{0}}},
    {"workload", "start", "W", NULL, "Where it has ended on any node, it begins anew on each.", CLI_MUTATES | CLI_FIELDS, cli_run_workload_start, {{0}}},
    {"workload", "logs", "W", "what a workload has written", "Of each node, named before its lines where there are several.", CLI_READS, cli_run_workload_logs,
     {{"follow", NULL, "-f; go on as it writes", false, false},
      {"node", "N", "of this node only", false, false},
      {"lines", "N", "-n; the last so many to begin with (default 100)", false, false}}},

    {"workspace", "open", "NODE KIND", "let browsers show the desktops behind a node",
     "KIND is vnc or rdp. The node tries its worker, of the package rap-workspace, and each gate is noted with what passed it: "
     "`rap workspace gates`.",
     CLI_MUTATES, cli_run_workspace_open, {{"reason", "TEXT", "why; kept for good", false, false}}},
    {"workspace", "close", "NODE KIND", "let them show none any more", NULL, CLI_MUTATES, cli_run_workspace_close,
     {{"reason", "TEXT", "why; kept for good", false, false}}},
    {"release", "keys", "", "who may sign releases; the owner names them",
     "A release counts when --need of the named keys have signed it. Until the owner has named some, no node replaces "
     "itself. --new makes a key, which stays where releases are signed; its public half is what --name takes.",
     CLI_MUTATES, cli_run_release_keys,
     {{"new", "F", "make a key in this file, and print its public half", false, false},
      {"name", "KEY", "these may sign from now on, and no others", false, true},
      {"need", "N", "so many of them have to (default 1)", false, false},
      {"none", NULL, "nobody may any more", false, false}, OWNER_DIR, PASSPHRASE}},
    {"release", "sign", "FILE [PROGRAM...]", "describe a release in a file and sign it, or sign it too",
     "PROGRAM is a package (rap_*.deb) or its /usr/bin/rap, one for each system that nodes have. Needs no cluster: each "
     "signer has the file in turn, and names what they built themselves to see that it is the same.",
     CLI_OFFLINE | CLI_MORE, cli_run_release_sign,
     {{"key", "F", "the release key", true, false}, PASSPHRASE,
      {"version", "V", "what people call it (default: as the program says)", false, false},
      {"floor", "N", "whoever has run this goes back to none before that number", false, false}}},
    {"release", "add", "FILE [PROGRAM...]", "give the cluster a signed release, and its programs",
     "The node that is asked keeps the programs, and authorities fetch them from it; sending goes on where it was cut off.",
     CLI_MUTATES | CLI_MORE, cli_run_release_add, {{0}}},
    {"rollout", "show", "[ID]", "how far the last rollout is, node by node; of a manifest, by its workload's name", NULL, CLI_READS | CLI_TABLE,
     cli_run_rollout_show, {{0}}},

    {"mesh", "map", "", "a picture of the mesh: nodes by kind and region, their links and routes",
     "What the nodes reported with their last heartbeats, for whoever owns an authority's socket. --svg "
     "draws it into a file of its own, which needs nothing else to be looked at.",
     CLI_READS, cli_run_mesh_map,
     {{"svg", "F|-", "draw it into this file", false, false}}},

    {"cluster", "show", "", NULL, NULL, CLI_READS, cli_run_cluster_show, {{0}}},
    {"cluster", "update", "", "name, region, metadata, sampling of heartbeats, MFA, faults, who administers",
     "--faults allow needs the owner's root key, and lets whoever administers inject faults: `rap help fault inject`. "
     "--local-admin read-only: root on an authority's host reads, and only people who signed a decision decide, from where "
     "they `rap login https://AUTHORITY`. One-time codes that nobody has used are void then. The root key sets it, and takes "
     "it back: --local-admin full.",
     CLI_MUTATES | CLI_FIELDS, cli_run_cluster_update,
     {{"faults", "allow|forbid", "whether faults may be injected (first forbid)", false, false},
      {"local-admin", "full|read-only", "what root on an authority's host may do (first full)", false, false},
      OWNER_DIR, PASSPHRASE}},
    {"fault", "inject", "KIND", "break something on purpose, for a while, to see the cluster bear it",
     "Kinds: partition; delay, loss, duplicate, reorder (of what the nodes are sent, with --amount); pause; kill (gone for "
     "--for, then back); clock (--amount 2m or -2m); disk-full, disk-error, disk-slow (--amount). The nodes make a fault "
     "themselves and end it themselves, cut off or not, after --for (1s to 1h). Only where the owner allows it: `rap "
     "cluster update --faults allow`.",
     CLI_MUTATES, cli_run_fault_inject,
     {{"nodes", "N,N", "whom it befalls", true, true},
      {"from", "N,N", "only what passes between them and these (default all others)", false, true},
      {"one-way", NULL, "partition: they still hear the others", false, false},
      {"amount", "50ms|10%", "how much", false, false},
      {"for", "T", "then it ends", true, false},
      {"why", "TEXT", "kept in the audit", false, false},
      {"force", NULL, "even if no authority is left that could clear it", false, false}}},
    {"fault", "list", "", "faults that are on", NULL, CLI_READS | CLI_LISTS, cli_run_fault_list,
     {{"all", NULL, "those that ended, too", false, false}}},
    {"fault", "clear", "[ID]", "end a fault now, or all",
     "Ends it on every node in reach; on the others it ends when its time is over.", CLI_MUTATES,
     cli_run_fault_clear, {{"why", "TEXT", "kept in the audit", false, false}}},
    {"fault", "run", "FILE", "play a scenario: faults, clients, and what must hold",
     "Scenarios to begin with are in docs/scenarios, or /usr/share/doc/rap/scenarios. Exits 1 when something did not hold. "
     "Run it on an authority's host.",
     CLI_OFFLINE, cli_run_fault_run,
     {{"out", "F", "what the clients asked and were told, for `rap fault check`", false, false}}},
    {"fault", "check", "FILE", "whether what clients were told, while things failed, fits together",
     "FILE is a history: one JSON object a line, as docs/operate/fault-injection.md says; - for standard input. Exits 1 when something "
     "acknowledged is lost, read too late or done twice, 8 when parts of it are too much to be judged.",
     CLI_OFFLINE, cli_run_fault_check, {{0}}},

    {"version", NULL, "", "version of this binary", NULL, CLI_OFFLINE, cli_run_version, {{0}}},
    {"completion", NULL, "SHELL", "completions for bash, zsh or fish",
     "For bash: rap completion bash > /etc/bash_completion.d/rap. Names of nodes, groups, resources and so on come "
     "from the cluster, as long as its daemon answers.", CLI_OFFLINE, cli_run_completion,
     {{0}}},
    {"help", NULL, "[COMMAND] [VERB]", "the usual commands; all of them: rap help all", NULL, CLI_OFFLINE,
     cli_run_help, {{0}}},
};
/* clang-format on */

static bool is_own(const struct method *m)
{
    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (cli_is_of_method(&own[i], m)) {
            return true;
        }
    }
    return false;
}

struct table {
    struct cli_cmd *cmds;
    size_t count;
};

static bool has_noun(const struct table *t, const char *noun)
{
    for (size_t i = 0; i < t->count; i++) {
        if (strcmp(t->cmds[i].noun, noun) == 0) {
            return true;
        }
    }
    return false;
}

/* With what the row of its method says already. */
static struct cli_cmd completed(const struct cli_cmd *cmd)
{
    struct cli_cmd whole = *cmd;
    if (cmd->summary == NULL) {
        whole.summary = cli_method_of(cmd)->summary;
    }
    if ((cmd->flags & CLI_FIELDS) != 0) {
        size_t n = cli_method_opts(cli_method_of(cmd), whole.opts);
        CHECK(n == 0 || cmd->opts[CLI_OPTS_MAX - n].name == NULL); /* No option is dropped. */
        memcpy(whole.opts + n, cmd->opts, (CLI_OPTS_MAX - n) * sizeof *cmd->opts);
    }
    return whole;
}

/* The commands of a noun stand together: first those that methods give, then those of this file. */
static void add_noun(struct table *t, const struct cli_cmd *given, size_t given_count,
                     const char *noun)
{
    if (has_noun(t, noun)) {
        return;
    }
    for (size_t i = 0; i < given_count; i++) {
        if (strcmp(given[i].noun, noun) == 0) {
            t->cmds[t->count++] = given[i];
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (strcmp(own[i].noun, noun) == 0) {
            t->cmds[t->count++] = completed(&own[i]);
        }
    }
}

const struct cli_cmd *cli_commands(void)
{
    static struct table t;
    size_t n = 0;
    if (t.cmds != NULL) {
        return t.cmds;
    }
    for (const struct method *m = methods; m->name != NULL; m++) {
        n++;
    }
    struct cli_cmd *given = xcalloc(n, sizeof *given);
    t.cmds = xcalloc(n + ARRAY_SIZE(own) + 1, sizeof *t.cmds);
    n = 0;
    for (const struct method *m = methods; m->name != NULL; m++) {
        if (!m->bare && !is_own(m)) {
            cli_from_method(m, &given[n++]);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (strcmp(own[i].noun, METHOD_NOUNS) != 0) {
            add_noun(&t, given, n, own[i].noun);
        }
        for (size_t k = 0; k < n && strcmp(own[i].noun, METHOD_NOUNS) == 0; k++) {
            bool later = false; /* its place is with a row that follows */
            for (size_t l = i; l < ARRAY_SIZE(own); l++) {
                later = later || strcmp(own[l].noun, given[k].noun) == 0;
            }
            if (!later) {
                add_noun(&t, given, n, given[k].noun);
            }
        }
    }
    free(given);
    return t.cmds;
}
