/* The commands for logins, users, resources and subnets. */
#include "admin/cli/commands/commands.h"
#include "admin/cli/identity/cli_peer.h"
#include "admin/cli/access/cli_access_confirm.h"
#include "admin/cli/access/cli_kubeconfig.h"
#include "admin/cli/access/cli_ping.h"
#include "admin/cli/policy/cli_policy.h"
#include "admin/cli/ssh/cli_scp.h"
#include "package/sshd_listeners.h"

#define SSHD_CONFIG_OPTION \
    {"config", "F", "Configuration file of sshd (default: " SSHD_CONFIG ")", false, false}

/* clang-format off */
#define CONNECT_DETAILS \
    "By default, the command listens on a loopback port, which is the same each time and accepts only your own " \
    "programs. A session resumes after sleep, a network change or a restart of the node, if the interruption is " \
    "shorter than five minutes.\n\n" \
    "`rap connect R -- PROGRAM ...` runs a program with the forwarded address in PGHOST, PGPORT, MYSQL_HOST, " \
    "MYSQL_TCP_PORT, RAP_HOST and RAP_PORT. It also replaces {host} and {port} in the program's arguments. " \
    "For a Kubernetes resource with a credential, it sets KUBECONFIG, so that kubectl and helm need no setup.\n\n"

#define CREDENTIAL_OPTIONS \
    {"robot", NULL, "Create a service account key or rule instead of an invite code; see `rap help robot run`", false, false}, \
    {"provider", "P", "With --robot, create a rule that admits CI jobs by the OIDC tokens of this provider", false, false}, \
    {"claim", "NAME=VALUE", "A claim that the token must have; * matches any text, and values of one name are alternatives", false, true}, \
    {"unbound", NULL, "Also accept a token with a fixed audience, as GitLab CI requires", false, false}, \
    {"max-login", "T", "Longest login that a job of the rule can request (default and maximum: 12h)", false, false}, \
    {"ttl", "T", "Lifetime of the code (default: 1d; 90d for a service account key; no expiry for a rule)", false, false}

const struct cli_cmd cli_access_commands[] = {
    {"login", NULL, "[URL]", "Log in with a browser, an invite code, a password or single sign-on",
     "Creates a device key and binds it to your user. The key never leaves this device. The command needs no "
     "privileges.\n\n"
     "URL is the address of an authority or ingress node, as HOST, HOST:PORT or https://HOST:PORT. Later commands go to "
     "that cluster. With only a URL, the command shows a code and waits. Enter the code in a web console where you are "
     "signed in, also on a phone. This code, like an invite code, identifies the cluster's root certificate, so you do "
     "not need to install a CA certificate. The option --context sets the name of the new context. Without a URL, the "
     "command uses the current context, or on a host that is a node, logs you in through that node with an invite code.\n\n"
     "With --user, you log in without an invite code, for a limited time. You need your password and a TOTP code, or a "
     "recovery code: see `rap help mfa`. With --provider, you log in through single sign-on, in a browser on any "
     "computer: see `rap help sso`.",
     CLI_OFFLINE, cli_run_login,
     OPTIONS(
      {"code", "CODE",
       "Invite code from `rap user create` or `rap user code`, or `-` for standard input",
       false, false},
      {"user", "NAME", "Log in as this user with a password and a TOTP code", false, false},
      {"provider", "NAME", "Log in through this identity provider; see `rap sso list`", false, false},
      {"join", NULL, "With --provider, link the SSO account to the user that you are logged in as", false, false},
      {"recovery", NULL, "With --user, log in with a recovery code", false, false},
      {"root", "FINGERPRINT",
       "Fingerprint of the cluster's root, if this device does not know it; `rap mfa list` prints it", false, false},
      {"for", "T", "Lifetime of the login, at most 30d (default: 12h with --user, no expiry with an invite code, or as long as the approving browser's)",
       false, false},
      {"password-file", "F|-", "With --user, read the password from this file", false, false},
      {"totp", "CODE", "TOTP code from your authenticator app (default: prompt)", false, false})},

    {"logout", NULL, "", "Log out, revoke this device and close its sessions",
     "The command deletes the device key and removes your persistent VPN connections. If no authority confirms the "
     "logout, the key is still deleted and the command prints a warning.",
     CLI_OFFLINE, cli_run_logout, NO_OPTIONS},

    {"mfa", "list", "", "List your MFA factors: passkeys, password and recovery codes",
     "A factor confirms every command that widens access, so that a stolen device key alone cannot grant access. It "
     "also logs you in on a new device. A user without a factor is not asked for one, unless the cluster requires MFA. "
     "See `rap help mfa`.",
     CLI_READS | CLI_TABLE, cli_run_factor_list, NO_OPTIONS},
    {"mfa", "show", "ID", "Show one of your MFA factors", NULL, CLI_READS, cli_run_show_entry, NO_OPTIONS},
    {"mfa", "add", "password", "Set your password and enrol an authenticator app (TOTP)",
     "The new password replaces the previous one. To enrol a passkey, use the web console.",
     0, cli_run_factor_add,
     OPTIONS(
      {"password-file", "F|-", "Read the new password from this file (default: prompt twice)", false, false},
      {"no-authenticator", NULL,
       "Enrol no app; the password then confirms operations, but cannot log in on a new device", false, false},
      {"old-password-file", "F|-",
       "Read the current password, which confirms the change, from this file (default: prompt)", false, false},
      {"totp", "CODE", "TOTP code of the current password, if the change needs one (default: prompt)", false, false})},
    {"mfa", "codes", "", "Create ten recovery codes",
     "Each code works once in place of a password or passkey. The new codes replace all previous ones.",
     CLI_CONFIRMS, cli_run_factor_codes, NO_OPTIONS},
    {"mfa", "remove", "ID", "Remove one of your passkeys, passwords or recovery codes", NULL, CLI_MUTATES,
     cli_run_factor_remove, NO_OPTIONS},

    {"ls", NULL, "[FILTER...]", "List the resources that you can use, with their accounts, labels and status",
     "A filter is a label such as env=prod, a protocol such as postgres, or a word in a resource's name, labels, accounts "
     "or description. The words ssh, databases, apps, kubernetes, desktops and subnets select a kind of resource. A "
     "resource must match all filters. The first line shows your user and roles.\n\n"
     "The status is online or offline, as the serving node is. It is healthy if a health check passes, and failing "
     "if a serving node cannot serve the resource. For an "
     "account or resource that is on request, see `rap help access request`.",
     CLI_OFFLINE | CLI_TABLE | CLI_MORE, cli_run_whoami,
     OPTIONS(
      {"search", "TEXT", "List only the resources that contain these words", false, false},
      {"can", NULL, "List the API methods that you may call as an administrator", false, false})},

    {"ui", NULL, "", "Open an overview of your clusters in the browser",
     "The page shows the table of `rap cluster list`, and links to the web console of each cluster. Other users of this "
     "computer cannot open the page. With -o json, the command prints the state of each cluster once and exits.",
     CLI_OFFLINE, cli_run_ui, NO_OPTIONS},

    {"context", "list", "", "List your contexts (logins to clusters)", NULL, CLI_OFFLINE | CLI_TABLE,
     cli_run_context_list, NO_OPTIONS},
    {"context", "show", "NAME", "Show a context", NULL, CLI_OFFLINE | CLI_TABLE, cli_run_show_entry, NO_OPTIONS},
    {"context", "use", "NAME", "Select the context for later commands",
     "The name local selects the node of this host. Bare resource names belong to the selected context. To reach a "
     "resource of another context, write NAME.CONTEXT.",
     CLI_OFFLINE, cli_run_context_use, NO_OPTIONS},

    {"ssh", NULL, "[USER@]R [...]", "Open a shell or run a command on an SSH resource",
     "Runs the OpenSSH client, and accepts all of its options before or after the resource name. To use resource names "
     "with plain ssh, scp, rsync, git and Ansible, see `rap ssh-config`.\n\n"
     "If the resource or the account requires approval, the command asks for a reason and waits for the decision. The "
     "options --reason and --for must come before the resource name.",
     CLI_OFFLINE | CLI_REST, cli_run_ssh, OPTIONS(ACCESS_REQUEST_OPTIONS)},

    {"scp", NULL, "SOURCE... TARGET", "Copy files to or from an SSH resource",
     "Runs OpenSSH's scp over the same connection as `rap ssh`, and exits with the status of scp. Write a remote path "
     "as [USER@]RESOURCE:PATH. The command accepts the options of scp, such as -r, -p and -C, except -S.\n\n"
     "If a local name contains a colon, start the name with ./ or /. The source of an upload does not need this "
     "prefix.",
     CLI_OFFLINE, cli_run_scp, NO_OPTIONS},

    {"ping", NULL, "NAME", "Measure the round-trip time to a resource's serving node, or to a node",
     "NAME is a resource that you can use. The command reports the time of each reply, and whether the path is direct, "
     "relayed or local (this host is the serving node). It opens no session, and does not test the service itself. If "
     "the grant has --reviewers admins, the command creates an access request, as a connection does.\n\n"
     "For an administrator on a node, NAME can also be another node, which replies only while test traffic is on. See "
     "`rap help node ping`.\n\n"
     "The command sends one probe per second, and waits five seconds for each reply unless you set --timeout. It fails "
     "if access is refused or no reply arrives.",
     CLI_OFFLINE, cli_run_ping,
     OPTIONS(
      {"count", "N", "Number of probes, at most 1000 (default: 3)", false, false},
      {"json", NULL, "Print the result as JSON, as -o json does", false, false})},

    {"ssh-config", NULL, "", "Print an OpenSSH configuration for your resources", NULL, CLI_OFFLINE, cli_run_ssh_config,
     OPTIONS(
      {"gateway", "HOST",
       "For a computer without RAP, connect through this jump host, on which you are logged in; HOST,HOST lists "
       "alternatives", false, false})},

    {"kubeconfig", NULL, "[R]", "Print a kubeconfig for your Kubernetes resources, or merge it into yours",
     "The configuration contains no secret. It covers R, or all of your Kubernetes resources that have a credential.\n\n"
     "If kubectl can resolve .rap names on this computer, the configuration uses them. Otherwise, as on Windows and "
     "macOS, `rap proxy` must be running while you use it. `rap connect R -- kubectl ...` needs neither a "
     "configuration nor the proxy.\n\n"
     "With --merge, the command edits the files in KUBECONFIG, or ~/.kube/config. It keeps all other entries and the "
     "current context.",
     CLI_OFFLINE, cli_run_kubeconfig,
     OPTIONS(
      {"merge", NULL, "Add the entries to your kubeconfig instead of printing them", false, false},
      {"overwrite", NULL, "With --merge, replace entries of the same name that lead to another server", false, false},
      {"proxy-port", "N", "Use `rap proxy` on this port, even if .rap names work (default: 7480)", false, false})},

    {"team", "add", "T U...", NULL, NULL, CLI_MUTATES | CLI_MORE, cli_run_team_member, NO_OPTIONS},
    {"team", "remove", "T U...", NULL, NULL, CLI_MUTATES | CLI_MORE, cli_run_team_member, NO_OPTIONS},

    {"resource", "create", "NAME", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_resource_create, NO_OPTIONS},
    {"resource", "jwks", "R", NULL, NULL, CLI_READS, cli_run_resource_jwks,
     OPTIONS({"pem", NULL, "Print the keys as PEM, for servers that do not read a JSON Web Key Set", false, false})},

    {"resource", "label", "R [LABEL...]", NULL, NULL, CLI_MUTATES | CLI_FIELDS | CLI_MORE, cli_run_resource_label, NO_OPTIONS},
    {"grant", "create", "", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_grant_create, NO_OPTIONS},
    {"grant", "show", "GRANT", NULL, NULL, CLI_READS | CLI_FIELDS, cli_run_grant_named, NO_OPTIONS},
    {"grant", "set", "GRANT", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_grant_named, NO_OPTIONS},
    {"grant", "delete", "GRANT", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_grant_named, NO_OPTIONS},

    {"access", "request", "R", NULL, NULL, CLI_MUTATES | CLI_FIELDS | CLI_NO_WAIT, cli_run_access_request,
     OPTIONS(
      {"db-role", "ROLE", "Database role to request, instead of --login", false, false},
      {"kube-group", "GROUP", "Kubernetes group to request, instead of --login", false, false})},
    {"access", "list", "", NULL, NULL, CLI_READS | CLI_LISTS | CLI_FIELDS, cli_run_access, NO_OPTIONS},
    {"access", "show", "ID", NULL, NULL, CLI_READS, cli_run_access, NO_OPTIONS},
    {"access", "eligible", "", NULL, NULL, CLI_READS | CLI_LISTS | CLI_FIELDS, cli_run_access, NO_OPTIONS},
    {"access", "explain", "[U] [ACCOUNT@]R", NULL, NULL, CLI_READS | CLI_FIELDS, cli_run_access_explain, NO_OPTIONS},
    {"access", "confirm", "[ACCOUNT@]R...", "Confirm with a factor, so that grants with --confirm open new connections",
     "R may contain the wildcards * and ?. The confirmation covers this device, and all resources of the matching grants. "
     "It also renews a window that is open.",
     CLI_CONFIRMS | CLI_MORE, cli_run_access_confirm,
     OPTIONS({"browser", NULL, "Confirm in a browser on any device, for example with a passkey", false, false})},
    {"access", "approve", "ID", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_access_approve, NO_OPTIONS},
    {"access", "deny", "ID", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_access, NO_OPTIONS},
    {"access", "revoke", "ID", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_access, NO_OPTIONS},
    {"access", "cancel", "ID", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_access, NO_OPTIONS},

    {"organization", "panel", "O", NULL, NULL, CLI_READS, cli_run_organization_panel, NO_OPTIONS},

    {"team", "create", "NAME", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_team_create, NO_OPTIONS},
    {"team", "show", "T", NULL, NULL, CLI_READS, cli_run_team_show, NO_OPTIONS},

    {"export", NULL, "", "Print the cluster's access policy as a file for `rap apply`",
     "The file has the users, teams, node roles, pools, subnets, resources and grants, and no secrets. It omits the "
     "objects of other policies, the resources that hosts or organization administrators published, temporary grants, "
     "and team members from an identity provider. A grant without a name gets one from its subject and target.",
     CLI_READS, cli_run_export,
     OPTIONS({"policy", "NAME", "Name of the policy (default: the cluster's only policy, or default)", false, false})},
    {"apply", NULL, "DIR|FILE|-", "Make the cluster match a policy, or a list of resources",
     "The command prints a plan with the changed objects and with the users who gain or lose access. After one "
     "confirmation, the plan is applied completely or not at all. A plan with more than 1,000 changes is applied "
     "in steps, and the same command completes it after an interruption. A failed policy test blocks the plan.\n\n"
     "A policy is YAML with `version: 1`, `policy: NAME` and the sections users, teams, nodes, pools, networks, "
     "resources, grants and tests. The keys of an entry are the long options of its create command, as in `grants: "
     "{dev-web: {team: dev, resource: web1, login: [deploy]}}`. An omitted key means the default. Start with the output "
     "of `rap export`.\n\n"
     "The exit code is 2 for an invalid file, and 5 for a conflict or a failed test. With --check, it is 8 if the "
     "cluster differs from the files.\n\n"
     "FILE can instead be a plain list of resources, with entries such as `db1: {protocol: postgres, node: gw1, target: "
     "10.0.0.5:5432}`. The command then creates or updates those resources without a plan, and deletes nothing. Omitted "
     "keys keep their values, and the options below do not apply.",
     CLI_MUTATES, cli_run_apply,
     OPTIONS(
      {"prune", NULL, "Delete the objects that the policy owns and the files no longer define", false, false},
      {"disown", NULL, "Keep those objects, and release them from the policy", false, false},
      {"adopt", NULL, "Take over existing objects that belong to no policy, and accept SSO users by name", false, false},
      {"overwrite", NULL, "Undo manual changes to the policy's objects", false, false},
      {"replace", NULL, "Delete and create an object whose change is not possible in place", false, false},
      {"check", NULL, "Change nothing, and exit with 8 if the cluster differs from the files", false, false},
      {"strict", NULL, "With --check, also count the objects that belong to no policy", false, false},
      {"plan", "HASH", "Apply only if the plan is the one that a dry run printed", false, false},
      {"reason", "TEXT", "Reason to record in the audit log, such as a commit ID", false, false})},

    {"sso", "create", "NAME", NULL,
     "First register RAP at the provider as a client that uses the authorization code flow with PKCE. The "
     "redirect URI is the address of the web console. For example, it is https://192.0.2.11:7443/ after `rap init "
     "--api 192.0.2.11:7443`.\n\n"
     "Without --type, an issuer of Google, Entra ID, Okta or gitlab.com selects its own type.\n\n"
     "Afterwards, `rap sso test NAME` shows the provider's claims, and `rap team create dev --from NAME --group "
     "developers` admits a group of users. They log in with `rap login --provider NAME` or in the web console. Invite "
     "codes, passwords and passkeys keep working.",
     CLI_MUTATES | CLI_FIELDS, cli_run_idp_create,
     OPTIONS(
      {"secret-file", "F|-", "File with the client secret, which only the authority that answers stores", false, false},
      {"jwks", "FILE|-", "JWK Set with the signing keys of a platform that the authorities cannot reach", false, false})},
    {"sso", "set", "P", NULL, NULL, CLI_MUTATES | CLI_FIELDS, cli_run_idp_set,
     OPTIONS(
      {"secret-file", "F|-|none", "File with the client secret, which only the authority that answers stores", false,
       false},
      {"scim", "on|off", "With on, print the SCIM URL and a new token, which replaces the previous one", false, false})},
    {"sso", "test", "P", "Test a login at an identity provider and show its claims",
     "The test does not log you in to the cluster, and creates no user. If groups, renewal or step-up "
     "authentication would not work, it names the setting to change.\n\n"
     "For a platform administrator, the authority exchanges the code with its own client secret. For other users, and "
     "with --secret-file or --ca, this host exchanges it.",
     0, cli_run_idp_test,
     OPTIONS(
      {"secret-file", "F|-", "File with the client secret, if the provider issued one", false, false},
      {"redirect-uri", "URL", "URL of the web console that is registered at the provider", false, false},
      {"ca", "FILE", "CA certificate of the provider, if this host does not trust it", false, false})},
    {"sso", "keys", "[confirm] P", NULL,
     "If a quorum of authorities cannot reach the provider, run `rap sso keys confirm P` on a host that can. The "
     "command sends the provider's signing keys to the authorities, which trust only these keys until a quorum of "
     "them can fetch the keys. For a provider of the type kubernetes, they stop fetching keys.",
     CLI_MUTATES, cli_run_idp_keys,
     OPTIONS(
      {"ca", "FILE", "CA certificate of the provider, if this host does not trust it", false, false},
      {"jwks", "FILE|-", "JWK Set with the signing keys of a platform that the authorities cannot reach", false, false})},
    {"sso", "ask", "", "Fetch a provider's OIDC discovery document and keys from this host",
     "The command makes the same requests as an authority. Authorities make them every hour and at each login, through "
     "the proxy in their https_proxy variable.",
     CLI_OFFLINE, cli_run_idp_ask,
     OPTIONS(
      {"issuer", "URL", "OIDC issuer URL of the provider", false, false},
      {"type", "TYPE", "Type of a provider for CI jobs or hosts, which has no login URL", false, false},
      {"ca", "FILE", "CA certificate of the provider, if this host does not trust it", false, false})},

    {"peer", "offer", "NAME", NULL,
     "Run this command on the home cluster, where the users log in. It prints a token for `rap peer accept` on the host "
     "cluster. The users then reach the host's resources as RESOURCE.NAME.\n\n"
     "With the name of an existing peer, the command replaces the exported teams at once and prints a token that renews "
     "the peering.",
     CLI_MUTATES, cli_run_peer_offer,
     OPTIONS(
      {"team", "T", "Team whose members are exported", true, true},
      {"url", "URL", "HTTPS address of this cluster that the host cluster's authorities can reach", true, false})},
    {"peer", "accept", "NAME TOKEN", NULL,
     "Run this command on the host cluster. It needs the root key. The exported users become the guests NAME:USER in "
     "the teams NAME:TEAM, and have no access until you grant it. With - as the TOKEN, the token is read from standard "
     "input.\n\n"
     "With the name of an existing peer, the command renews the peering and keeps the grants.",
     CLI_MUTATES, cli_run_peer_accept,
     OPTIONS(
      {"url", "URL", "HTTPS address of this cluster that the guests can reach", true, false},
      {"for", "T", "Lifetime of the peering (default: 365d)", false, false},
      {"stale-after", "T", "How long guests keep access without the home cluster, 5m to 7d (default: 24h)", false, false},
      {"role", "auditor", "Give every guest read access to this cluster", false, false},
      {"allow-local", NULL, "Allow a home cluster that runs on an authority's own host", false, false},
      OWNER_DIR, PASSPHRASE)},
    {"peer", "poll", "", "Poll a home cluster once; the leader runs this command",
     "The request goes through the proxy in the authority's https_proxy variable.",
     CLI_OFFLINE | CLI_HOST, NULL, NO_OPTIONS},

    {"ssh-server", "on", "", "Enable keyless SSH on this host",
     "A user with a grant for a resource on this host can then log in to the Unix accounts that the grant lists, "
     "without an SSH key. The authorization is valid only for the connection that RAP carries.\n\n"
     "The command writes a file to sshd_config.d, tests the configuration and reloads sshd. Existing keys, passwords "
     "and an existing AuthorizedKeysCommand keep working. Sessions that must be recorded accept such a key only "
     "if it has the option command= and --restricted-keys lists its account. The key then works regardless of --login, "
     "so list only accounts whose keys a service such as a Git forge manages.\n\n"
     "The command also records or updates the SSH trust anchor, against which each login is verified.\n\n"
     "Personal accounts, sudo and groups are off at first, and an omitted option keeps its value. A group such as sudo, "
     "wheel or docker gives its members root, and the group rap gives them control of the daemon.\n\n"
     "Run the command again after you change the ports, a ForceCommand or a Match block of sshd.",
     CLI_OFFLINE | CLI_HOST, NULL,
     OPTIONS(
      SSHD_CONFIG_OPTION,
      {"restricted-keys", "LIST", "Accounts whose keys with command= work with --record must, such as git, or none (default: unchanged)",
       false, false},
      ACCOUNT_OPTIONS,
      {"new-anchor", NULL, "Replace the SSH trust anchor with the root CA and the authorities that the node reports now", false, false})},
    {"ssh-server", "off", "", "Disable keyless SSH on this host, and lock its personal accounts", NULL, CLI_OFFLINE | CLI_HOST, NULL,
     OPTIONS(SSHD_CONFIG_OPTION)},
    {"ssh-server", "keys", "USER TYPE KEY", "Authorize a key for keyless SSH (called by sshd)",
     "This is the AuthorizedKeysCommand of sshd. It verifies that a quorum has signed a lease for the account, and that "
     "the lease's device has signed the key. The host's previous AuthorizedKeysCommand follows `--`.",
     CLI_OFFLINE | CLI_CLIENT | CLI_HOST, NULL,
     OPTIONS({"anchor", "FILE", "The SSH trust anchor of a node that is not the packaged service", false, false})},

    {"connect", NULL, "R",
     OS_HAS_TUN ? "Forward a local port to a resource, or connect to a subnet" : "Forward a local port to a resource",
     !OS_HAS_TUN ? CONNECT_DETAILS "For a subnet or an exit node, use the WireGuard app: see `rap help device wireguard add`." :
     CONNECT_DETAILS
     "If R is a subnet or an exit node, every program on this host can use it until you press Ctrl-C. With --keep, the "
     "command returns once it is connected. systemd then reconnects after each interruption and at boot, until you run "
     "`rap disconnect R` or `rap logout`.\n\n"
     "With --kill-switch, this host sends no internet traffic outside the tunnel, even during an outage or after the "
     "command has ended. Only `rap disconnect R` or a reboot releases the kill switch.",
     CLI_OFFLINE | CLI_CLIENT, cli_run_connect,
     OPTIONS(
      {"port", "N", "Listen on this loopback port", false, false},
      {"socket", "PATH", "Listen on this Unix socket", false, false},
      {"stdio", NULL, "Carry one connection over standard input and output", false, false},
      {"via", "ID", "Use this serving node, if the resource has several", false, false},
      ACCESS_REQUEST_OPTIONS,
      {"as", "USER", "With --stdio, the Unix account that ssh logs in to", false, false},
      {"share", "CIDR", "For a subnet, also forward the traffic of the hosts in this local range", false, false},
      {"keep", NULL, "For a subnet, create a persistent connection that needs no terminal and starts at boot",
       false, false},
      {"kill-switch", NULL, "For an exit node, block internet traffic outside the tunnel until `rap disconnect`",
       false, false})},

    {"kept", NULL, "", "List persistent VPN connections and their status",
     "Lists the connections that you or root created with `rap connect R --keep`. The state is connected, connecting, "
     "waiting (with the cause) or stopped. The command also shows an engaged kill switch.\n\n"
     "An unreachable subnet is retried at intervals of up to 15 seconds, and a refused connection at intervals of up "
     "to five minutes. `rap connect R --keep` retries immediately.",
     CLI_OFFLINE | CLI_TABLE | CLI_SUBNETS, WITH_TUN(cli_run_kept), NO_OPTIONS},

    {"disconnect", NULL, "[R]", "Remove a persistent VPN connection, or release a kill switch",
     "Only the user who engaged a kill switch and root can release it.",
     CLI_OFFLINE | CLI_SUBNETS, WITH_TUN(cli_run_disconnect),
     OPTIONS({"all", NULL, "Remove all of your persistent connections, and release your kill switch", false, false})},

    {"names", NULL, "[R]", "List the local DNS names and addresses of your resources",
     "Each service that you can use answers on its own port at NAME.rap, as in `psql -h db1.rap`. The names work only "
     "for your own programs, and you do not need to run a command first. The output also shows the mode. The nftables "
     "mode serves every program and uses no local ports. The listeners mode is for hosts without systemd or nftables, "
     "and opens a service's port at its first lookup. For a program that cannot resolve the names in that mode, "
     "`rap names db1` opens the port and prints the address.",
     CLI_OFFLINE | CLI_TABLE | CLI_NAMES, WITH_TUN(cli_run_names), NO_OPTIONS},

    {"desktop", NULL, "R", "Open a remote desktop over RDP or VNC",
     "Starts an installed viewer: xfreerdp3, xfreerdp, vncviewer or remmina. Windows also has mstsc, and macOS has "
     "Windows App and Screen Sharing. The session closes when the viewer exits. "
     "Arguments after `--` are passed to the viewer, as in `rap desktop win1 -- /u:ana /d:CORP /f`.",
     CLI_OFFLINE | CLI_CLIENT, cli_run_desktop, OPTIONS(ACCESS_REQUEST_OPTIONS)},

    {"proxy", NULL, "", "Run a local HTTP proxy for your web applications",
     "The proxy serves web applications under their own host names. It listens on a loopback port and accepts only "
     "your own programs.\n\n"
     "Set the browser's automatic proxy configuration URL to http://127.0.0.1:7480/proxy.pac. The browser then sends "
     "the granted applications through RAP, and all other traffic directly. Other programs can use the proxy too, as "
     "in `curl -x 127.0.0.1:7480 http://NAME/`.",
     CLI_OFFLINE, cli_run_proxy,
     OPTIONS({"port", "N", "Port to listen on (default: 7480)", false, false})},

    {"user", "create", "NAME", NULL,
     "The user opens the invite link, runs `rap login HOST`, and approves that login in the browser. Without a browser, "
     "the user runs `rap login URL --code CODE`, or `rap login --code CODE` on a host that is a node. The "
     "user needs at least one grant to connect to a resource.",
     CLI_MUTATES, cli_run_user_create,
     OPTIONS(
      {"grant", "R", "Resource to grant access to; the grant never expires", false, true},
      {"login", "L", "With --grant, the Unix accounts for keyless SSH, such as dev,root", false, false},
      {"db-role", "ROLES", "With --grant, the database roles", false, false},
      {"kube-group", "GROUPS", "With --grant, the Kubernetes groups", false, false},
      {"team", "T", "Team to add the user to", false, true},
      {"role", "ROLE", "Administrator role; see `rap help user role`", false, false},
      {"organization", "O", "Organization in which the role applies", false, false},
      CREDENTIAL_OPTIONS)},
    {"user", "show", "U", NULL,
     "The command also lists the user's effective access: each resource, with the grant that allows it and whether "
     "that grant is the user's own, a team's, or that of an approved access request. For a service account, it lists "
     "the rules that admit CI jobs.",
     CLI_READS | CLI_TABLE | CLI_FIELDS, cli_run_user_show, NO_OPTIONS},
    {"user", "role", "add|remove U ROLE", "Add or remove an administrator role of a user (RBAC)",
     "The cluster-wide roles are owner (everything), platform_admin (everything except the operations of owner), "
     "cluster_admin (nodes, node roles, networking, users, resources and grants), recovery_admin (authorities and "
     "backups), auditor (read-only access) and recording_viewer (read-only access and playback of session "
     "recordings).\n\n"
     "With --organization, the roles are organization_admin (the organization's users, grants, sessions and "
     "self-service resources) and organization_user (membership only). You cannot assign a role that exceeds your own permissions. Removing a "
     "user's last role in an organization also deletes the user's own grants for its resources.",
     CLI_MUTATES, cli_run_user_role,
     OPTIONS({"organization", "O", "Organization in which the role applies", false, false})},

    {"device", "wireguard show", "NAME", "Show one of your WireGuard devices", NULL, CLI_READS, cli_run_show_entry, NO_OPTIONS},
    {"device", "wireguard add", "[NAME]", NULL,
     "The command creates the device's private key on this host and sends it nowhere. You need an MFA factor or an SSO account.\n\n"
     "Without NAME, it adds this computer, and writes a new file for the WireGuard app to the current directory. With NAME, it prints "
     "the configuration. A terminal on Linux shows a QR code if the program qrencode is installed. In a terminal on Windows or macOS, "
     "the command writes NAME.conf instead.",
     CLI_CONFIRMS, cli_run_device_add,
     OPTIONS(
      {"gateway", "NODE", "The gateway that the device uses (default: the only one)", false, false},
      {"exit", "NAME", "Route the device's internet traffic and DNS queries through this exit node", false, false},
      {"for", "T", "Time until the device expires, at most 30d (default: 12h)", false, false},
      {"file", "F", "Write the configuration to this new file", false, false})},
    {"device", "wireguard config", "NAME", NULL,
     "The output omits the private key. Copy the AllowedIPs and DNS lines into the app after you are granted another subnet.",
     CLI_READS, cli_run_device_config, NO_OPTIONS},
    {"device", "approve", "NODE", NULL,
     "NODE is a client node from `rap device list`, USER/HOST, or a jump host. Run `rap status` on the computer itself to read its "
     "fingerprint. The approval survives a new login, and ends with a logout.\n\n"
     "An approval opens grants that have `--devices approved`. It does not skip step-up authentication, which is the purpose of "
     "`rap device accredit`.",
     CLI_MUTATES, cli_run_device_approve,
     OPTIONS(
      {"fingerprint", "FP", "Fingerprint of the computer: all 64 hex digits, or the first 16 (required)", false, false},
      {"reason", "TEXT", "Reason to record in the audit log", false, false})},
    {"device", "revoke", "ID|USER/HOST", NULL,
     "USER/HOST selects every login of that user on that host.\n\n"
     "An attacker may have used a stolen device to add an MFA factor or link an SSO account, and this command removes "
     "neither. After a theft, run `rap user disable`, `rap user reset` and `rap user enable` instead. See "
     "docs/identity/users-and-roles.md#lost-or-stolen-laptop.",
     CLI_MUTATES | CLI_FIELDS, cli_run_device_revoke, NO_OPTIONS},

    {"user", "code", "U", NULL, NULL, CLI_MUTATES, cli_run_user_code,
     OPTIONS(CREDENTIAL_OPTIONS)},

    {"robot", "run", "COMMAND [...]", "Run a command as a service account, for example in a CI job",
     "`rap user create ci --robot` creates a service account and prints its key. The key contains the address of the "
     "cluster. Give the key to the job in the variable RAP_KEY, or with --key-file. `rap grant create --user ci "
     "--resource web1 --login deploy` lets the account log in to web1 as deploy.\n\n"
     "With `--provider P --claim NAME=VALUE`, `rap user create` prints the address of a rule instead of a key. The "
     "address is not secret, because the job logs in with the OIDC token of GitHub Actions, or with the token in "
     "RAP_ID_TOKEN. Each token logs in once. See docs/identity/service-accounts.md.\n\n"
     "`rap robot run rap ssh deploy@web1 ./deploy` logs in, runs the command and exits with the command's status. It "
     "leaves nothing behind and needs no writable home directory. Up to 64 jobs can use one key at the same time.",
     CLI_OFFLINE | CLI_REST, cli_run_robot_run,
     OPTIONS(
      {"key-file", "F", "Read the service account key or the address of a rule from this file", false, false},
      {"for", "T", "Lifetime of the login, even if the job is still running; at most 12h (default: 1h)",
       false, false})},

    {"user", "reset", "U", NULL,
     "Revokes all of the user's devices, invite codes, MFA factors and linked SSO accounts. The user's sessions close "
     "within seconds on nodes that can reach an authority. Use this command for a user who has lost every device, "
     "password and passkey.",
     CLI_MUTATES, cli_run_user_reset,
     OPTIONS({"ttl", "T", "Lifetime of the new invite code (default: 1d)", false, false})},

    {"session", "list", "", NULL, NULL, CLI_READS | CLI_LISTS, cli_run_session_list,
     OPTIONS({"all", NULL, "Include closed sessions", false, false})},
    {"session", "show", "ID", "Show a session, with its approvers and its commands or requests",
     "For a recorded SSH session, the command lists the commands and file transfers. For a Kubernetes session, it lists "
     "the first 500 requests if you may play recordings, and otherwise the requests in the audit log. For a recorded "
     "database session, it shows the roles, the databases and the number of statements.",
     CLI_READS, cli_run_session_show, NO_OPTIONS},
    {"session", "watch", "[ID]", "Play back a recording, or search recorded statements",
     "The option --record of a grant or resource determines which sessions are recorded. The audit log records who "
     "reads a recording. If a recording is incomplete, the command prints the reason on standard error.\n\n"
     "For an SSH or Kubernetes session, the command plays the terminal. If you redirect the output to a file, it writes an "
     "asciicast, which `asciinema play` can read. For a database session, it prints the statements, and follows the "
     "session while it is open. With -o json, each statement or Kubernetes request is one line of JSON.\n\n"
     "Without ID, the command prints the statements and requests of all sessions that the options select. A statement "
     "matches --search if it has all of the words, in any order and letter case. Punctuation only separates words, word* "
     "matches a prefix, and -word excludes a word. A TIME is as in `rap audit list`. The exit status is 8 if statements "
     "may be missing, because a recording is incomplete or unreadable, or has expired.",
     CLI_MUTATES, cli_run_session_watch,
     OPTIONS(
      {"search", "TEXT", "Only statements that contain these words", false, false},
      {"resource", "R", "Only sessions of this resource; * and ? are wildcards", false, false},
      {"user", "USER", "Only sessions of this user", false, false},
      {"since", "TIME", "Only statements at or after this time", false, false},
      {"until", "TIME", "Only statements before this time; a time of day is the next one after --since", false, false},
      {"speed", "N", "Play a terminal N times as fast", false, false})},
    {"session", "delete-recording", "ID", NULL,
     "Use this command if a recording contains a secret, and change that secret too. Every authority and the serving node erase "
     "their files, and a node that is offline does so when it returns. The session stays listed. The audit log keeps the "
     "recording's SHA-256 and the session's events, including SSH command lines. Backups of the files and exports are not deleted.",
     CLI_MUTATES | CLI_FIELDS | CLI_NO_WAIT, cli_run_session_delete_recording, NO_OPTIONS},

    {"subnet", "show", "V", "Show a subnet, its state and its route policies", NULL, CLI_READS, cli_run_vpn_show, NO_OPTIONS},
    {"subnet", "join", "A B", "Join two subnets with a site-to-site VPN",
     "Creates one grant for each direction, as `rap grant create --network A --resource B` does. The hosts of each "
     "site send traffic through their own subnet router. Each site's IP router needs one static route, which the "
     "command prints. `rap grant delete` removes a direction. Two subnets that share a router cannot be joined.",
     CLI_MUTATES, cli_run_vpn_join, NO_OPTIONS},
    {"subnet", "fence", "NETWORK [NODE]", "Exclude a router from a subnet",
     "Without NODE, the command excludes the router that is active now, which may have just taken over. A standby "
     "replaces it immediately. To include the router again, run `rap pool add NETWORK NODE`.\n\n"
     "If all standbys were added in the last ten seconds, the command waits to activate one of them. This step needs "
     "the right to run `rap subnet move`.\n\n"
     "A router that cannot reach an authority may continue to forward traffic. Make sure that it is powered off.",
     CLI_MUTATES, cli_run_vpn_fence, NO_OPTIONS},
    {"subnet", "create", "NAME", "Publish a subnet through subnet routers, or create an exit node",
     "The option --network takes an address range that the nodes can reach, such as 10.20.0.0/16 or fd00:1::/64, or "
     "internet for an exit node. For a dual-stack subnet, give it once for each address family. Each node needs the "
     "role vpn-connector, or vpn-exit for an exit node. Users connect with `rap connect NAME`.\n\n"
     "The first node becomes the active router. If it fails, a standby usually replaces it within two seconds. With "
     "--address, open connections survive the failover. See `rap help subnets`.",
     CLI_MUTATES, cli_run_vpn_create,
     OPTIONS(
      {"network", "CIDR", "IPv4 or IPv6 prefix of the subnet, or internet for all public addresses", false, true},
      {"network6", "CIDR", "IPv6 prefix of the subnet; the same as --network with an IPv6 prefix", false, false},
      {"wireguard", "FILE", "Reach the subnet through a third party's WireGuard peer, described by this wg-quick file",
       false, false},
      {"credential", "REF", "Secret on the nodes that holds the WireGuard private key (default: file:NAME)",
       false, false},
      {"node", "N", "Node that can route the subnet", true, true},
      {"address", "IP", "Unused address in the subnet that moves with the active router", false, false},
      {"nat", "on|off", "With off, the subnet's hosts see each user's own address; this needs --address (default: on)",
       false, false},
      {"dns", "ADDRESS", "DNS server in the subnet (at most 3)", false, true},
      {"domain", "DOMAIN", "Domain that clients resolve with those servers (at most 8)", false, true},
      {"search", "DOMAIN", "Search domain that completes short names (at most 4)", false, true},
      {"org", "O", "Organization that owns the subnet (default: none)", false, false},
      {"as", "CIDR", "Publish the subnet under this range instead, if its real range overlaps another", false, false})},

    {0},
};
/* clang-format on */
