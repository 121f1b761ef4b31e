/* The help topics, which explain concepts and conventions instead of one command. */
#include "admin/cli/help/help.h"

/* clang-format off */
static const struct help_term access_objects[] = {
    {"resource", "A published service: a name, a protocol, a serving node and a target"},
    {"grant", "A rule that allows a user, team, node, node group or subnet to use a resource"},
    {"team", "A set of users who share grants"},
    {"lease", "A time-limited authorization for one device to use one resource"},
    {"session", "The open connections under a lease"},
    {0},
};

static const struct help_term mfa_policies[] = {
    {"optional", "No user needs a factor. This is the default."},
    {"privileged", "Users with the role owner or platform_admin need a factor."},
    {"required", "Reviewers, and users with any role except organization_user, need a factor."},
    {0},
};

static const struct help_term route_actions[] = {
    {"reach", "Allow the traffic. This is the default for addresses that match no policy."},
    {"refuse", "Reject the traffic."},
    {"around", "Bypass the tunnel (split tunnelling)."},
    {0},
};

static const struct help_term user_roles[] = {
    {"owner", "Everything that the API offers"},
    {"platform_admin", "Everything except the operations reserved for owner"},
    {"cluster_admin", "Nodes, node roles, networking, users, resources and grants"},
    {"recovery_admin", "Authorities, backups and partitions"},
    {"auditor", "Read-only access"},
    {"recording_viewer", "Read-only access, and playback of session recordings"},
    {"organization_admin", "The users, grants, sessions and self-service resources of one organization"},
    {"organization_user", "Membership of one organization"},
    {0},
};

static const struct help_term placeholders[] = {
    {"N", "A node, or a number in options such as --limit"},
    {"R", "A resource, unless the option names a role or a region"},
    {"U", "A user"},
    {"T", "A team in `rap team` and --team, and otherwise a duration such as 30s, 15m, 1h or 7d"},
    {"G", "A group"},
    {"V", "A subnet or exit node"},
    {"W", "A workload"},
    {"O", "An organization"},
    {"P", "A pool, an identity provider or a protocol, depending on the command"},
    {"I", "A routing intent"},
    {"F", "A file. Where `F|-` is shown, `-` means standard input or output."},
    {"ID", "The id of an object. A unique prefix or suffix of at least 4 characters is enough."},
    {0},
};

static const struct help_term aliases[] = {
    {"ls", "The verb list"},
    {"add", "The verb create"},
    {"rm, remove, delete", "The verb delete or remove, or revoke in `rap token`"},
    {"update", "The verb set"},
    {"status", "The verb show"},
    {"revoke", "The verb delete in `rap grant`"},
    {0},
};

static const struct help_term exit_codes[] = {
    {"0", "Success"},
    {"1", "The command failed"},
    {"2", "Usage error"},
    {"3", "Not found"},
    {"4", "Permission denied"},
    {"5", "Conflict"},
    {"6", "No quorum, or unreachable"},
    {"7", "The wait timed out"},
    {"8", "Degraded"},
    {0},
};

static const struct help_term variables[] = {
    {"RAP_DATA_DIR", "The default of --data-dir"},
    {"RAP_CONTEXT", "The default of --context"},
    {"RAP_OUTPUT", "The default of --output"},
    {"RAP_TIMEOUT", "The default of --timeout"},
    {"RAP_TOKEN", "The join token for the first start of `rap agent run`"},
    {"RAP_TOKEN_FILE, RAP_NAME", "The defaults of --token-file and --name for `rap agent run`"},
    {"RAP_LISTEN, RAP_ADVERTISE", "The defaults of --listen and --advertise for `rap agent run`"},
    {"RAP_OWNER_PASSPHRASE", "The passphrase of the root key"},
    {"RAP_ID_TOKEN", "The OIDC token with which a CI job logs in or a host joins"},
    {"RAP_ID_TOKEN_COMMAND", "A command that prints that token; the audience is appended as its last argument"},
    {"RAP_KEY", "The service account key, or the address of a rule, for `rap robot run`"},
    {"RAP_HTTPS_FALLBACK", "When a client tunnels over HTTPS: auto, always or off"},
    {"HTTPS_PROXY, ALL_PROXY", "The proxy for logins, API requests and the HTTPS fallback of clients and nodes"},
    {"NO_PROXY", "The hosts to reach without that proxy"},
    {"NO_COLOR", "Disables coloured output"},
    {0},
};

const struct help_topic help_topics[] = {
    {.name = "grants",
     .title = "Grants and access requests",
     .summary = "Grants, teams, access requests and session recording",
     .text =
         "A grant allows a user, a team or a host to use a resource. Without a grant, all access is denied. A grant "
         "can expire, follow a schedule, require approval, or require session recording. `rap grant set` changes a "
         "grant. With --label, a grant covers the resources that have those labels. Its account options, such as "
         "--login, limit it to the resources that enforce them, unless it has --protocol.\n\n"
         "Grants add up: a user may do whatever one of their grants allows. For example, an unrestricted team grant "
         "overrides the approval that the user's own grant requires. Run `rap grant who` after you add a "
         "restriction, and `rap access explain` to see why access is allowed or denied.\n\n"
         "A grant for a subnet or an exit node allows all addresses and ports, unless --to restricts it.\n\n"
         "With --reviewers TEAM or --reviewers admins, the user requests access with a reason and a duration, and waits. A member "
         "of the reviewers' team or an administrator approves or denies the access request. An approval creates a "
         "temporary grant.\n\n"
         "Deleting a grant closes the sessions that no other grant allows. Like every revocation, this takes seconds on a node "
         "that can reach an authority. If neither end of a session can, the session continues until its lease expires.",
     .terms_label = "Terms",
     .terms = access_objects,
     .examples =
         "# Grant a team SSH access to all web servers.\n"
         "rap grant create --team dev --resource 'web-*' --login deploy\n"
         "# Require approval, then list and approve the access requests.\n"
         "rap grant create --user ana --resource db1 --reviewers sre\n"
         "rap access list --status pending\n"
         "rap access approve ID\n"
         "# Record a user's root logins. Native SSH clients need keyless SSH on the host.\n"
         "rap grant create --user ana --resource web1 --login root --record must\n",
     .manual_page = "docs/access/grants.md"},

    {.name = "sso",
     .title = "Single sign-on (SSO)",
     .summary = "Single sign-on with an OIDC identity provider",
     .text =
         "RAP authenticates users through an OpenID Connect (OIDC) identity provider. It "
         "creates each user at the first login, and maps the provider's groups to teams. Only members of a mapped "
         "team can become users.\n\n"
         "First register RAP at the provider as a client that uses the authorization code flow with PKCE. The "
         "redirect URI is the address of the web console. Then run the commands below.\n\n"
         "An SSO login is valid for 12 hours, and the CLI renews it with a refresh token. A user who is deactivated "
         "at the provider loses access within 12 hours. To revoke access sooner, turn on SCIM or run "
         "`rap user disable NAME`.",
     .examples =
         "# Add the provider and test a login.\n"
         "rap sso create corp --type keycloak --issuer https://login.corp.example --client-id rap\n"
         "rap sso test corp\n"
         "# Map a group to a team, and grant access to the team.\n"
         "rap team create dev --from corp --group developers\n"
         "rap grant create --team dev --resource 'web-*' --login deploy\n"
         "# Log in again as a user. `rap sso create` prints the command for the first login.\n"
         "rap login --provider corp\n",
     .manual_page = "docs/identity/sso.md"},

    {.name = "mfa",
     .title = "Multi-factor authentication (MFA)",
     .summary = "Passkeys, passwords, TOTP and step-up authentication",
     .text =
         "The CLI calls an MFA method a factor. A factor is a passkey, a password with an optional authenticator app "
         "(TOTP), or a recovery code. Enrol passkeys in the web console, and the others in the console or the CLI.\n\n"
         "A user who has a factor must confirm every operation that widens access, and some removals. This is "
         "step-up authentication. The CLI prompts for the password, and scripts pass --password-file. "
         "`rap device accredit` exempts a trusted device.\n\n"
         "A user who holds a grant with --confirm must have a factor. When that user confirms access or changes "
         "factors, no device is exempt, and a password needs a TOTP code (--totp).\n\n"
         "A factor also lets a user log in on a new device without an invite code. The cluster's MFA policy "
         "determines which administrators and reviewers must have a factor.",
     .terms_label = "MFA policies",
     .terms = mfa_policies,
     .examples =
         "# Enrol a password with an authenticator app, and create recovery codes.\n"
         "rap mfa add password\n"
         "rap mfa codes\n"
         "# Require MFA of all administrators and reviewers.\n"
         "rap cluster update --factors required\n"
         "# Reset a user who has lost all factors.\n"
         "rap user reset ana\n",
     .manual_page = "docs/identity/mfa.md"},

    {.name = "subnets",
     .title = "Subnet routers and VPN",
     .summary = "Subnet routers, exit nodes and site-to-site VPN",
     .text =
         "A subnet router is a node that gives users VPN access to an IPv4 or IPv6 subnet. An exit node does the "
         "same for the internet. `rap subnet` manages both. Each subnet is also a resource, so users need a grant for it.\n\n"
         "If a subnet has several routers, one is active and the others are standbys. With --address, open "
         "connections survive a failover. `rap subnet join` links two subnets as a site-to-site VPN, and "
         "`rap subnet route` adds a route policy for part of a subnet.\n\n"
         "On Linux, a user must be root or a member of the group rap-net to connect. If the tunnel to an exit node "
         "fails, traffic returns to the client's default route, unless the user connected with --kill-switch. On "
         "Windows and macOS, users connect with the WireGuard app: see `rap help device wireguard add`.",
     .terms_label = "Route policy actions",
     .terms = route_actions,
     .examples =
         "# Publish a subnet and grant access to it.\n"
         "rap node role add n1 vpn-connector\n"
         "rap subnet create office --network 10.20.0.0/16 --node n1\n"
         "rap grant create --user ana --resource office\n"
         "# Create an exit node.\n"
         "rap node role add n1 vpn-exit\n"
         "rap subnet create out --network internet --node n1\n"
         "# Connect as a user on Linux.\n"
         "rap connect office\n",
     .manual_page = "docs/network/subnets.md"},

    {.name = "roles",
     .title = "User roles (RBAC) and node roles",
     .summary = "Roles of users (RBAC) and roles of nodes",
     .text =
         "RAP has two unrelated kinds of role. A user role determines what a user may administer, and `rap user role` "
         "manages it. Access to resources comes from grants, not from roles.\n\n"
         "A node role enables a function on a node, and `rap node role` manages it. A node needs no role to serve a "
         "resource.",
     .terms_label = "User roles",
     .terms = user_roles,
     .listing = HELP_LIST_NODE_ROLES,
     .examples =
         "rap user role add ben cluster_admin\n"
         "rap node role add n1 relay-node\n",
     .manual_page = "docs/identity/users-and-roles.md and docs/reference/node-roles.md"},

    {.name = "options",
     .title = "Options and placeholders",
     .summary = "Global options, common options and placeholders",
     .text =
         "Every command accepts the global options, which may also precede the command. The help of a command names "
         "the common options that it accepts. In usage lines, brackets mark optional operands, and | separates "
         "alternatives.",
     .terms_label = "Placeholders",
     .terms = placeholders,
     .listing = HELP_LIST_OPTIONS},

    {.name = "aliases",
     .title = "Command aliases",
     .summary = "Other names of commands, such as ls, rm and plural nouns",
     .text =
         "A noun that has subcommands also works in the plural. On its own, the plural runs the subcommand list, so "
         "`rap nodes` is `rap node list`.\n\n"
         "An alias applies only where no command has that name. Teams and pools have both remove, which removes a "
         "member, and delete, which deletes the whole team or pool. They therefore do not accept rm.\n\n"
         "The options --json and --format json mean -o json, and -v means --wide. If you are logged in, `rap hosts`, `rap db "
         "ls`, `rap apps ls` and `rap kube ls` run `rap ls` with a filter.",
     .terms_label = "Aliases",
     .terms = aliases,
     .examples =
         "rap users ls\n"
         "rap user add ana --grant web1\n"
         "rap subnet rm office\n"},

    {.name = "internals",
     .title = "Internal commands",
     .summary = "Commands for other programs and for debugging RAP",
     .text = "RAP and other programs run these commands, or they show raw data that another command summarizes. `rap help "
             "all` and shell completions omit them.",
     .listing = HELP_LIST_INTERNAL_COMMANDS},

    {.name = "exit-codes",
     .title = "Exit status",
     .summary = "Exit codes",
     .text = "Scripts can rely on these codes. Commands that run another program, such as `rap ssh` and "
             "`rap robot run`, can also exit with that program's status.",
     .terms_label = "Exit codes",
     .terms = exit_codes},

    {.name = "environment",
     .title = "Environment",
     .summary = "Environment variables",
     .text = "Command-line options override these variables.",
     .terms_label = "Variables",
     .terms = variables},

    {0},
};
/* clang-format on */
