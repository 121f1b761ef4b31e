/* Grants: who may use which resource. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(grant, COL("SUBJECT", "subject_name", TEXT) COL("KIND", "subject_kind", TEXT)
       COL("RESOURCE", "resource_name", TEXT)
       COL("EXPIRES", "expires_at", TIME) COL("SCHEDULE", "hours", TEXT) COL("APPROVAL", "approval", FLAG)
       WIDE("LOGINS", "ssh_logins", TEXT, "The Unix accounts for keyless SSH; null means the user's own name")
       COL("TO", "access_rules", TEXT, "The access rules for a subnet, separated by spaces; null allows all of it")
       COL("ID", "id", ID) KEYS(TEXT, "cluster_id subject_id resource_id protocol organization_id created_by_user_id")
       KEYS(LIST, "warnings",
            "For a new site-to-site grant, the problems that keep the subnet's hosts from the other subnet")
       KEYS(TEXT, "record", "try or must if browser terminals and desktops are recorded, otherwise null")
       KEYS(NUMBER, "max_session_ms") KEYS(TIME, "created_at")
       KEYS(TEXT, "clipboard",
            "The clipboard restriction of browser desktops: in, out or none; null allows both directions"))

QUERY(grant, list, grants, ORGANIZATION_ADMIN, "/v1/grants", "List grants", .fields = {PAGE, SEARCH},
    .many = true, .empty = "No grants found. Run `rap grant create --user NAME --resource R` to create a grant.")

CHANGE(grant, create, GRANT_CREATE, ORGANIZATION_ADMIN, "POST", "/v1/grants", 201, "Grant access to a resource",
    .fields = {
        OPTION("user", "U", "Grant access to this user or service account"),
        OPTION("team", "T", "Grant access to the members of this team"),
        OPTION("node", "N", "Grant access to root on this node"),
        OPTION("group", "G", "Grant access to root on every node of this group"),
        OPTION("network", "V", "Grant access to the hosts of this subnet, through its subnet routers"),
        NEED("resource", "R", "Resource name, or a wildcard such as 'web-*' that also matches resources created later"),
        OPTION("login", "L", "Unix accounts for keyless SSH, such as dev,root, or none (default: the user's own name)"),
        OPTION("to", "RULE",
               "Allow only these addresses and ports of a subnet, such as 10.20.3.0/24:22,443 (default: all)",
               .type = METHOD_STRS),
        TIME("for", "T", "Lifetime of the grant, counted from its creation (default: no expiry)", .key = "for_ms"),
        TIME("max_session", "T", "Maximum length of a session (default: no limit)", .key = "max_session_ms"),
        OPTION("clipboard", "WAY",
               "Restrict the clipboard of browser desktops to in, out or none (default: both directions)"),
        OPTION("hours", "H", "Schedule, such as \"mon-fri 08:00-18:00 +01:00\" (default: always)"),
        FLAG("approval",
             "Require an access request for each lease, which another user approves with `rap lease approve`"),
        OPTION("record", "off|try|must",
               "Session recording of browser terminals and desktops; must also blocks native clients (default: off)")},
    .details = "Specify exactly one of --user, --team, --node, --group and --network. The option --login applies to "
        "hosts on which `rap ssh-server on` has enabled keyless SSH.\n\n"
        "An access rule has the form [tcp:|udp:|icmp:]ADDRESS[:PORTS]. ADDRESS is an IPv4 address or a CIDR. PORTS is "
        "a list of ports and ranges, such as 22,8000-8099. Ports without a protocol apply to TCP and UDP. The rules "
        "of a user's grants add up.\n\n"
        "If several grants match the same user and resource, the most permissive one applies. See `rap help grants`.",
    .done = "Granted [user {user}|team {team}|node {node}|group {group}|subnet {network}] access to {resource}"
        "[ for {for}][ (grant {answer.subject_name}/{answer.resource_name})].")

QUERY(grant, show, grants, ORGANIZATION_ADMIN, "/v1/grants/{id}", "Show a grant", .fields = {ID("ID|USER/R")})

CHANGE(grant, delete, GRANT_DELETE, ORGANIZATION_ADMIN, "DELETE", "/v1/grants/{id}", 200,
    "Delete a grant and close the sessions that depend on it", .fields = {ID("ID|USER/R")},
    .done = "Deleted grant [{answer.subject_name}/{answer.resource_name}|{id}]. Sessions that depend on the grant "
        "close within seconds.")

ANSWER(who, COL("USER", "login", TEXT) COL("TEAM", "team_name", TEXT) COL("RESOURCE", "resource_name", TEXT)
       COL("LOGINS", "ssh_logins", TEXT) COL("EXPIRES", "expires_at", TIME) COL("SCHEDULE", "hours", TEXT)
       COL("APPROVAL", "approval", FLAG) COL("TO", "access_rules", TEXT) COL("GRANT", "grant_id", ID)
       KEYS(TEXT, "user_id resource_id subject_kind status") KEYS(NUMBER, "max_session_ms"))

QUERY(grant, who, who, ORGANIZATION_ADMIN, "/v1/resources/{id}/who",
    "List who can use a resource, and through which grant", .fields = {ID("R"), PAGE},
    .many = true, .answer = "who",
    .empty = "No user has access to this resource. Run `rap grant create --user NAME --resource R` to grant access.")

EVENTS("grant_created", "grant_deleted")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_GRANT_H)
#define RAP_WIRE_NOUN_GRANT_H

#include "wire/limits.h"
#include "wire/msg.h"

/* The subject may use the resource: a user, a team, or whoever administers a node or any node of a group. */
#define GRANT_CREATE_FIELDS(X, T)                  \
    X(T, 1, ID, grant_id, 0, MSG_REQUIRED)         \
    X(T, 2, STR, subject_kind, 16, MSG_REQUIRED) /* user, node, group; from LEVEL_29 on team, network */ \
    X(T, 3, ID, subject_id, 0, MSG_REQUIRED)       \
    X(T, 4, ID, resource_id, 0, MSG_REQUIRED)      \
    X(T, 5, I64, expires_at_ms, 0, 0)     /* 0: never */ \
    X(T, 6, I64, max_session_ms, 0, 0)    /* 0: as long as it stands */ \
    X(T, 7, STR, hours, GRANT_HOURS_MAX_BYTES, 0) /* "mon-fri 08:00-18:00 +01:00" */ \
    X(T, 8, FLAG, approval, 0, 0)         /* a second person decides each time */ \
    X(T, 9, STR, ssh_logins, SSH_LOGINS_MAX_BYTES, MSG_SINCE(LEVEL_29)) /* "dev,root"; "none"; "": as who they are */ \
    X(T, 10, STR, pattern, RESOURCE_TEXT_MAX, MSG_SINCE(LEVEL_29)) /* "web-*", "prod/web-*"; resource_id is the cluster's then */ \
    X(T, 11, STR, record, 8, MSG_SINCE(LEVEL_29)) /* try, must; "": nothing is recorded */ \
    X(T, 12, STR, clipboard, 8, MSG_SINCE(LEVEL_29)) /* in, out, none; "": both ways */ \
    X(T, 16, LIST, access_rules, GRANT_RULES_MAX, MSG_SINCE(LEVEL_30)) /* of str: wire/access_rules.h; none: the whole subnet */
MSG_DECLARE(grant_create, GRANT_CREATE_FIELDS)

#define GRANT_DELETE_FIELDS(X, T) X(T, 1, ID, grant_id, 0, MSG_REQUIRED)
MSG_DECLARE(grant_delete, GRANT_DELETE_FIELDS)

#endif
