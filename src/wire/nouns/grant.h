/* Grants: who may use which resource. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(grant, COL("NAME", "name", TEXT) COL("SUBJECT", "subject_name", TEXT) COL("KIND", "subject_kind", TEXT)
       COL("RESOURCE", "resource_name", TEXT, "The name of the resource, or the wildcard and labels that select resources")
       COL("PROTOCOLS", "protocols", TEXT,
           "The protocols that the grant covers, or any, or unrestricted; null if its account options decide")
       COL("LOGINS", "ssh_logins", TEXT,
           "The Unix accounts for keyless SSH; null selects the default. Without db_roles and kube_groups, also the roles and groups")
       COL("DB ROLES", "db_roles", TEXT, "The database roles, or none; null if the option is not set")
       COL("KUBE GROUPS", "kube_groups", TEXT, "The Kubernetes groups, or none; null if the option is not set")
       COL("RECORD", "record", TEXT, "try or must if sessions are recorded, otherwise null")
       COL("APPROVAL", "approval", FLAG) COL("EXPIRES", "expires_at", TIME) COL("SCHEDULE", "hours", TEXT)
       COL("MAX SESSION", "max_session", TEXT, "max_session_ms as a duration, such as 2h; null without a limit")
       COL("CONFIRM", "confirm", TEXT, "confirm_ms as a duration, such as 15m; null if the grant requires no confirmation")
       COL("DEVICES", "devices", TEXT, "approved if only approved devices can use the grant, otherwise null")
       KEYS(NUMBER, "confirm_ms", "How long after a confirmation new connections can start; null without --confirm")
       COL("TO", "access_rules", TEXT, "The access rules for a subnet, separated by spaces; null allows all of it")
       COL("ID", "id", ID) KEYS(TEXT, "cluster_id subject_id resource_id protocol organization_id created_by_user_id")
       KEYS(LIST, "warnings",
            "After a change, notices such as the SSO account of the user, or a grant that defeats --confirm or --devices")
       WIDE("REVIEWERS", "reviewers", TEXT, "The team that reviews access requests under this grant")
       KEYS(TEXT, "pattern", "The wildcard that the name of a resource must match; null for one resource")
       KEYS(LIST, "labels", "The labels that a resource must have, as KEY=VALUE")
       KEYS(TEXT, "parent_grant_id", "For a temporary grant, the grant under which it was requested")
       KEYS(NUMBER, "max_session_ms") KEYS(TIME, "created_at")
       KEYS(TEXT, "clipboard",
            "The clipboard restriction of browser desktops: in, out or none; null allows both directions")
       WIDE("WIREGUARD", "wireguard", TEXT, "deny if WireGuard devices cannot use the grant, otherwise null")
       WIDE("SSH ONLY", "ssh_only", TEXT,
            "The options that date from release 0.2.0 or earlier, and do not apply to databases and Kubernetes until they "
            "are set again: login, record or login,record; otherwise null")
       WIDE("SUPERUSER ROLE", "superuser_role", FLAG,
            "Whether root or postgres in the ssh_logins of a wildcard or label grant is also a role and a group, as in release 0.3.0")
       WIDE("UNREVIEWED", "unreviewed", FLAG,
            "Whether the upgrade from release 0.4.0 or earlier has set protocols, and no administrator has set them since")
       WIDE("POLICY", "policy_name", TEXT, "The policy that owns the grant (see `rap help apply`); null if there is none"))

QUERY(grant, list, grants, ORGANIZATION_ADMIN, "/v1/grants", "List grants",
    .fields = {PAGE, SEARCH, SORT("name, subject, resource, expires or created"),
        FILTER("user", "U", "Show only this user's own grants"),
        FILTER("team", "T", "Show only this team's grants"),
        FILTER("resource", "R", "Show only the grants that name this resource; `rap grant who` includes wildcards")},
    .many = true, .empty = "No grants found. Run `rap grant create --user NAME --resource R` to create a grant.")

CHANGE(grant, create, GRANT_CREATE, ORGANIZATION_ADMIN, "POST", "/v1/grants", 201, "Grant access to a resource",
    .fields = {
        OPTION("user", "U", "Grant access to this user or service account"),
        OPTION("team", "T", "Grant access to the members of this team"),
        OPTION("node", "N", "Grant access to root on this node"),
        OPTION("group", "G", "Grant access to root on every node of this group"),
        OPTION("network", "V", "Grant access to the hosts of this subnet, through its subnet routers"),
        OPTION("resource", "R", "Resource name, or a wildcard such as 'web-*' that also matches resources created later"),
        OPTION("labels", "K=V", "Grant access to the resources that have all of these labels", .type = METHOD_STRS,
               .option = "label"),
        OPTION("protocol", "P", "Cover the resources with these protocols, such as ssh,http, or any (default: see below)",
               .type = METHOD_STRS),
        OPTION("name", "NAME", "Name of the grant, which also allows several grants for one subject, resource and account"),
        OPTION("login", "L", "Unix accounts for keyless SSH, such as dev,root, or none"),
        OPTION("db_role", "ROLES", "Database roles, such as readonly,app, or none to allow no database login"),
        OPTION("kube_group", "GROUPS", "Kubernetes groups, such as viewers,team:dev, or none"),
        OPTION("to", "RULE",
               "Allow only these addresses and ports of a subnet, such as 10.20.3.0/24:22,443 (default: all)",
               .type = METHOD_STRS),
        TIME("for", "T", "Lifetime of the grant, counted from its creation (default: no expiry)", .key = "for_ms"),
        OPTION("until", "TIME", "Expiry with a time zone, such as 2027-03-31T18:00:00Z, instead of --for"),
        TIME("max_session", "T", "Maximum length of a session (default: no limit)", .key = "max_session_ms"),
        OPTION("clipboard", "WAY",
               "Restrict the clipboard of browser desktops to in, out or none (default: both directions)"),
        OPTION("hours", "H", "Schedule, such as \"mon-fri 08:00-18:00 Europe/Berlin\" (default: always)"),
        FLAG("approval", "Require an access request, which an administrator approves with `rap access approve`"),
        OPTION("reviewers", "TEAM",
               "Require an access request, which this team's members can approve; with admins, only administrators can"),
        TIME("confirm", "T", "Allow new connections only for this time after the user confirms with a factor (1m to 24h)",
             .key = "confirm_ms"),
        OPTION("devices", "approved", "Allow only computers that an administrator has approved (default: any device)"),
        OPTION("wireguard", "allow|deny", "Whether WireGuard devices can use the grant (default: allow)"),
        OPTION("record", "off|try|must",
               "Session recording; with must, a session that cannot be recorded is refused (default: off)")},
    .details = "Specify exactly one of --user, --team, --node, --group and --network. Specify --resource, --label or both: "
        "`--resource 'ORG/*'` selects by label in an organization.\n\n"
        "A wildcard or label grant without --login, --db-role and --kube-group covers every resource that it selects. With these "
        "options, it covers only the resources that enforce them. The option --protocol chooses the resources by protocol instead, "
        "but --db-role and --kube-group still exclude a database or Kubernetes cluster that has no credential. With "
        "`--protocol unrestricted`, the grant opens all that it selects, even where its account options have no effect.\n\n"
        "The option --login applies to hosts on which `rap ssh-server on` has enabled keyless SSH. The options --db-role and "
        "--kube-group apply to resources that have a credential. By default, a user gets the Unix account with the user's "
        "own name, the first database role of the secret, and no Kubernetes group.\n\n"
        "In --login, +me is the user's personal account, which a host creates at the first login. The name +sudo gives that "
        "account sudo, and +GROUP adds it to a Unix group. A grant with only such names adds to another grant, and opens nothing by "
        "itself.\n\n"
        "If a grant covers a database or Kubernetes cluster, and has neither --db-role nor --kube-group, --login names its roles and "
        "groups. With a wildcard or labels, root and postgres name only Unix accounts.\n\n"
        "A schedule ends with a time zone, which follows daylight saving time, or with a fixed offset such as +01:00. "
        "Without either, its times are UTC.\n\n"
        "An access rule has the form [tcp:|udp:|icmp:]ADDRESS[:PORTS]. ADDRESS is an IP address or a CIDR. PORTS is "
        "a list of ports and ranges, such as 22,8000-8099. Ports without a protocol apply to TCP and UDP. With ports, "
        "IPv6 needs brackets, as in [fd00:1::/64]:22. A rule allows only its own address family.\n\n"
        "A subject can have several grants for one resource if they are for different accounts, such as deploy "
        "without approval and root with --reviewers. "
        "Grants add up, so a grant cannot restrict the user's other grants. See `rap help grants`.",
    .done = "Granted [user {user}|team {team}|node {node}|group {group}|subnet {network}] access to "
        "[{resource}|the resources labelled {answer.resource_name}][ for {for}]"
        "[ (grant {answer.name})| (grant {answer.subject_name}/{answer.resource_name})].")

CHANGE(grant, set, GRANT_SET, ORGANIZATION_ADMIN, "PATCH", "/v1/grants/{id}", 200,
    "Change a grant and keep the sessions that it still allows",
    .fields = {
        ID("GRANT"),
        OPTION("name", "NAME", "New name of the grant"),
        OPTION("resource", "R", "Resource name or wildcard that the grant covers from now on"),
        OPTION("labels", "K=V", "Cover the resources that have all of these labels; replaces the grant's labels",
               .type = METHOD_STRS, .option = "label"),
        OPTION("protocol", "P", "Cover the resources with these protocols, such as ssh,http, or any", .type = METHOD_STRS),
        OPTION("login", "L", "Unix accounts for keyless SSH, such as dev,root, or none"),
        OPTION("db_role", "ROLES", "Database roles, such as readonly,app, or none to allow no database login"),
        OPTION("kube_group", "GROUPS", "Kubernetes groups, such as viewers,team:dev, or none"),
        OPTION("to", "RULE", "Allow only these addresses and ports of a subnet; replaces the grant's rules",
               .type = METHOD_STRS),
        TIME("for", "T", "Remaining lifetime of the grant, counted from now", .key = "for_ms"),
        OPTION("until", "TIME", "Expiry with a time zone, such as 2027-03-31T18:00:00Z, instead of --for"),
        TIME("max_session", "T", "Maximum length of a session", .key = "max_session_ms"),
        OPTION("clipboard", "WAY", "Restrict the clipboard of browser desktops to in, out or none"),
        OPTION("hours", "H", "Schedule, such as \"mon-fri 08:00-18:00 Europe/Berlin\""),
        SWITCH("approval", "Require an approved access request; off also removes the reviewers"),
        OPTION("reviewers", "TEAM",
               "Require an access request, which this team's members can approve; with admins, only administrators can"),
        OPTION("record", "off|try|must", "Session recording"),
        TIME("confirm", "T", "Allow new connections only for this time after the user confirms with a factor (1m to 24h)",
             .key = "confirm_ms"),
        OPTION("devices", "approved", "Allow only computers that an administrator has approved"),
        OPTION("wireguard", "allow|deny", "Whether WireGuard devices can use the grant"),
        OPTION("unset", "OPTION", "Restore the default of an option, such as hours or for; approval removes the need for a request",
               .type = METHOD_STRS)},
    .details = "GRANT is the grant's name, its ID, SUBJECT/RESOURCE, or SUBJECT/ACCOUNT@RESOURCE if the subject has "
        "several grants for the resource. Omitted options keep their values. The subject of "
        "a grant cannot change. Setting --hours again refreshes the stored rule of its time zone.\n\n"
        "A session stays open if the new terms or another grant allow it, and otherwise closes within seconds on "
        "nodes that can reach an authority. A session that was not approved or not recorded closes when the grant "
        "starts to require that.",
    .some = true, .done = "Updated grant [{answer.name}|{answer.subject_name}/{answer.resource_name}|{id}].")

QUERY(grant, show, grants, ORGANIZATION_ADMIN, "/v1/grants/{id}", "Show a grant", .fields = {ID("GRANT")})

CHANGE(grant, delete, GRANT_DELETE, ORGANIZATION_ADMIN, "DELETE", "/v1/grants/{id}", 200,
    "Delete a grant and close the sessions that depend on it", .fields = {ID("GRANT")},
    .details = "GRANT is the grant's name, its ID, SUBJECT/RESOURCE or SUBJECT/ACCOUNT@RESOURCE. If it matches several "
        "grants, the command lists them, deletes none and exits with 5.",
    .done = "Deleted grant [{answer.name}|{answer.subject_name}/{answer.resource_name}|{id}][ (logins: {answer.ssh_logins})]"
        "[ (database roles: {answer.db_roles})][ (Kubernetes groups: {answer.kube_groups})]. "
        "Sessions that depend on the grant close " REVOCATION_TIME ".")

ANSWER(who, COL("USER", "login", TEXT) COL("TEAM", "team_name", TEXT) COL("RESOURCE", "resource_name", TEXT)
       COL("APPLIES", "applies", FLAG, "Whether the grant gives access now, without a request")
       WIDE("STATE", "state", TEXT, "Why the grant applies or not, such as chosen, outside_hours or user_disabled")
       COL("LOGINS", "ssh_logins", TEXT) COL("EXPIRES", "expires_at", TIME) COL("SCHEDULE", "hours", TEXT)
       COL("RECORD", "record", TEXT) COL("APPROVAL", "approval", FLAG) COL("TO", "access_rules", TEXT)
       COL("CONFIRM", "confirm", TEXT) COL("DEVICES", "devices", TEXT) KEYS(NUMBER, "confirm_ms")
       COL("WIREGUARD", "wireguard", TEXT, "deny if WireGuard devices cannot use the grant, otherwise null") COL("GRANT", "grant_id", ID)
       KEYS(TEXT, "db_roles kube_groups", "The names in ssh_logins, if the resource is of this kind")
       KEYS(TEXT, "user_id resource_id subject_kind status") KEYS(NUMBER, "max_session_ms"))

QUERY(grant, who, who, ORGANIZATION_ADMIN, "/v1/resources/{id}/who",
    "List who can use a resource, and through which grant", .fields = {ID("R"), PAGE},
    .many = true, .answer = "who",
    .empty = "No user has access to this resource. Run `rap grant create --user NAME --resource R` to grant access.")

ANSWER(user_access, COL("RESOURCE", "resource_name", TEXT) COL("ORGANIZATION", "organization_id", TEXT)
       COL("PROTOCOL", "protocol", TEXT)
       COL("APPLIES", "applies", FLAG, "Whether the grant gives access now, without a request")
       WIDE("STATE", "state", TEXT, "Why the grant applies or not, such as chosen, outside_hours or user_disabled")
       COL("SOURCE", "source", TEXT, "user, team, or request for an approved access request")
       COL("TEAM", "team_name", TEXT)
       WIDE("SELECTED BY", "selected_by", TEXT, "The grant's wildcard and labels; null if it names the resource")
       COL("LOGINS", "ssh_logins", TEXT, "The Unix accounts, Kubernetes groups or database roles, or none; null if the resource has no such names")
       COL("RECORD", "record", TEXT) COL("APPROVAL", "approval", FLAG) COL("EXPIRES", "expires_at", TIME)
       COL("SCHEDULE", "hours", TEXT) COL("MAX SESSION", "max_session", TEXT) COL("TO", "access_rules", TEXT)
       COL("CONFIRM", "confirm", TEXT) COL("DEVICES", "devices", TEXT) KEYS(NUMBER, "confirm_ms")
       COL("WIREGUARD", "wireguard", TEXT, "deny if WireGuard devices cannot use the grant, otherwise null")
       COL("GRANT", "grant_name|grant_id", ID) KEYS(TEXT, "user_id resource_id grant_id")
       KEYS(TEXT, "db_roles kube_groups", "The names in ssh_logins, if the resource is of this kind")
       KEYS(TEXT, "position", "The cursor that continues after this row") KEYS(NUMBER, "max_session_ms"))

QUERY(user, access, user_access, ORGANIZATION_ADMIN, "/v1/users/{id}/access",
    "List the resources that a user can use, and through which grants", .fields = {ID("U"), PAGE},
    .many = true, .answer = "user_access", .bare = true)

EVENTS("grant_changed", "grant_created", "grant_deleted")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_GRANT_H)
#define RAP_WIRE_NOUN_GRANT_H

#include "wire/limits.h"
#include "wire/msg.h"

/* As the reviewers of a grant, this word stands for the administrators. */
#define REVIEWERS_ADMINS "admins"

/* The two values of --protocol that name no protocol. */
#define GRANT_PROTOCOLS_ANY "any"
#define GRANT_PROTOCOLS_UNRESTRICTED "unrestricted"
#define GRANT_PROTOCOLS_MAX 32

#define GRANT_CONFIRM_MIN_MS 60000
#define GRANT_CONFIRM_MAX_MS 86400000
#define GRANT_CONFIRM_RANGE "--confirm must be between 1m and 24h"
#define GRANT_DEVICES_APPROVED "approved"
#define GRANT_DEVICES_VALUES "--devices accepts only the value " GRANT_DEVICES_APPROVED

/* The subject may use the resource: a user, a team, or whoever administers a node or any node of a group. */
#define GRANT_CREATE_FIELDS(X, T)                  \
    X(T, 1, ID, grant_id, 0, MSG_REQUIRED)         \
    X(T, 2, STR, subject_kind, 16, MSG_REQUIRED) /* user, node, group; from LEVEL_29 on team, network */ \
    X(T, 3, ID, subject_id, 0, MSG_REQUIRED)       \
    X(T, 4, ID, resource_id, 0, MSG_REQUIRED)      \
    X(T, 5, I64, expires_at_ms, 0, 0)     /* 0: never */ \
    X(T, 6, I64, max_session_ms, 0, 0)    /* 0: as long as it stands */ \
    X(T, 7, STR, hours, GRANT_HOURS_MAX_BYTES, 0) /* wire/grant_hours.h */ \
    X(T, 8, FLAG, approval, 0, 0)         /* a second person decides each time */ \
    X(T, 9, STR, ssh_logins, SSH_LOGINS_MAX_BYTES, MSG_SINCE(LEVEL_29)) /* "dev,root"; "none"; "": as who they are */ \
    X(T, 10, STR, pattern, RESOURCE_TEXT_MAX, MSG_SINCE(LEVEL_29)) /* "web-*", "prod/web-*"; resource_id is the cluster's then */ \
    X(T, 11, STR, record, 8, MSG_SINCE(LEVEL_29)) /* try, must; "": nothing is recorded */ \
    X(T, 12, STR, clipboard, 8, MSG_SINCE(LEVEL_29)) /* in, out, none; "": both ways */ \
    X(T, 16, LIST, access_rules, GRANT_RULES_MAX, MSG_SINCE(LEVEL_30)) /* of str: wire/access_rules.h; none: the whole subnet */ \
    X(T, 17, STR, name, NAME_MAX_BYTES, MSG_SINCE(LEVEL_30)) \
    X(T, 18, LIST, labels, LABEL_ITEMS_MAX, MSG_SINCE(LEVEL_30)) /* of str: KEY=VALUE; only with a pattern */ \
    X(T, 24, ID, reviewers_team_id, 0, MSG_SINCE(LEVEL_30)) /* implies approval; from LEVEL_31 the cluster's ID means no team */ \
    X(T, 25, STR, zone_rule, ZONE_RULE_MAX_BYTES, MSG_SINCE(LEVEL_31)) /* of the zone in `hours`: base/time_zone.h */ \
    X(T, 26, STR, db_roles, SSH_LOGINS_MAX_BYTES, MSG_SINCE(LEVEL_ROLE_OPTIONS))    \
    X(T, 27, STR, kube_groups, SSH_LOGINS_MAX_BYTES, MSG_SINCE(LEVEL_ROLE_OPTIONS)) \
    X(T, 28, I64, confirm_ms, 0, MSG_SINCE(LEVEL_PRESENCE)) \
    X(T, 29, STR, devices, 16, MSG_SINCE(LEVEL_PRESENCE))   \
    X(T, 30, LIST, protocols, GRANT_PROTOCOLS_MAX, MSG_SINCE(LEVEL_GRANT_PROTOCOLS)) /* of str: "ssh" or "ssh,http" */ \
    X(T, 90, STR, wireguard, 8, MSG_SINCE(LEVEL_30)) /* deny; "": WireGuard devices can use the grant */
MSG_DECLARE(grant_create, GRANT_CREATE_FIELDS)

/* A field that is empty keeps its term. The fields mean what they mean in grant_create. */
#define GRANT_SET_FIELDS(X, T)                          \
    X(T, 1, ID, grant_id, 0, MSG_REQUIRED)              \
    X(T, 2, STR, name, NAME_MAX_BYTES, 0)               \
    X(T, 3, ID, resource_id, 0, 0)                      \
    X(T, 4, STR, pattern, RESOURCE_TEXT_MAX, 0)         \
    X(T, 5, LIST, labels, LABEL_ITEMS_MAX, 0)           \
    X(T, 6, I64, expires_at_ms, 0, 0)                   \
    X(T, 7, I64, max_session_ms, 0, 0)                  \
    X(T, 8, STR, hours, GRANT_HOURS_MAX_BYTES, 0)       \
    X(T, 9, U64, approval, 0, 0) /* enum cmd_switch */  \
    X(T, 10, STR, ssh_logins, SSH_LOGINS_MAX_BYTES, 0)  \
    X(T, 11, STR, record, 8, 0) /* also off */          \
    X(T, 12, STR, clipboard, 8, 0)                      \
    X(T, 13, LIST, access_rules, GRANT_RULES_MAX, 0)    \
    X(T, 14, LIST, unset, 16, 0) /* of str: the options that return to their defaults */ \
    X(T, 24, ID, reviewers_team_id, 0, 0)               \
    X(T, 25, STR, zone_rule, ZONE_RULE_MAX_BYTES, MSG_SINCE(LEVEL_31)) \
    X(T, 26, STR, db_roles, SSH_LOGINS_MAX_BYTES, MSG_SINCE(LEVEL_ROLE_OPTIONS))    \
    X(T, 27, STR, kube_groups, SSH_LOGINS_MAX_BYTES, MSG_SINCE(LEVEL_ROLE_OPTIONS)) \
    X(T, 28, I64, confirm_ms, 0, MSG_SINCE(LEVEL_PRESENCE)) \
    X(T, 29, STR, devices, 16, MSG_SINCE(LEVEL_PRESENCE))   \
    X(T, 30, LIST, protocols, GRANT_PROTOCOLS_MAX, MSG_SINCE(LEVEL_GRANT_PROTOCOLS)) \
    X(T, 90, STR, wireguard, 8, 0) /* also allow */
MSG_DECLARE(grant_set, GRANT_SET_FIELDS)

#define GRANT_DELETE_FIELDS(X, T) X(T, 1, ID, grant_id, 0, MSG_REQUIRED)
MSG_DECLARE(grant_delete, GRANT_DELETE_FIELDS)

#endif
