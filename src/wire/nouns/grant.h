/* Grants: who may use which resource. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(grant, COL("WHO", "subject_name", TEXT) COL("KIND", "subject_kind", TEXT)
       COL("RESOURCE", "resource_name", TEXT) COL("UNTIL", "expires_at", TIME) COL("HOURS", "hours", TEXT)
       COL("APPROVAL", "approval", FLAG) WIDE("LOGINS", "ssh_logins", TEXT, "null: as who they are") COL("ID", "id", ID)
       KEYS(TEXT, "cluster_id subject_id resource_id protocol organization_id created_by_user_id")
       KEYS(LIST, "warnings", "of a new grant of a network: what keeps its hosts from the other one")
       KEYS(TEXT, "record", "try or must: terminals and desktops in browsers are recorded; null: they are not")
       KEYS(NUMBER, "max_session_ms") KEYS(TIME, "created_at")
       KEYS(TEXT, "clipboard", "of desktops in browsers: in, out or none; null: both ways"))

QUERY(grant, list, grants, ORGANIZATION_ADMIN, "/v1/grants", "who may use what", .many = true,
    .fields = {PAGE, SEARCH}, .empty = "no grants: `rap grant create --user NAME --resource R` gives one")

CHANGE(grant, create, GRANT_CREATE, ORGANIZATION_ADMIN, "POST", "/v1/grants", 201,
    "let somebody use a resource", .fields = {OPTION("user", "U", "who: this user, or"),
    OPTION("team", "T", "the people of this team, or"), OPTION("node", "N", "this host, or"), OPTION("group", "G", "the hosts of this group, or"),
    OPTION("network", "V", "the hosts of this network, by the nodes that lead there"),
    NEED("resource", "R", "what; 'web-*': all that are called so, also later"),
    OPTION("login", "L", "as whom the host lets them in by SSH: dev,root; none (default: as who they are)"),
    TIME("for", "T", "the grant ends after this (default never)", .key = "for_ms"),
    TIME("max_session", "T", "a session lasts at most so long (default: no limit)", .key = "max_session_ms"),
    OPTION("clipboard", "WAY", "of desktops in browsers: in, out, none (default both)"),
    OPTION("hours", "H", "such as \"mon-fri 08:00-18:00 +01:00\" (default always)"),
    FLAG("approval", "a second person approves each time: `rap lease approve`"),
    OPTION("record", "off|try|must", "record terminals and desktops in browsers; must: nothing else opens it (default off)")},
    .details = "For a user or a team; or for whoever is root on a node, or on any node of a group. --login counts "
    "on hosts where `rap ssh-server on` was said.",
    .done = "granted; it counts from now on")

QUERY(grant, show, grants, ORGANIZATION_ADMIN, "/v1/grants/{id}", "one grant", .fields = {ID("ID|USER/R")})

CHANGE(grant, delete, GRANT_DELETE, ORGANIZATION_ADMIN, "DELETE", "/v1/grants/{id}", 200,
    "take a grant back; sessions by it end", .fields = {ID("ID|USER/R")},
    .done = "deleted; sessions by it end within seconds")

ANSWER(who, COL("WHO", "login", TEXT) COL("TEAM", "team_name", TEXT) COL("RESOURCE", "resource_name", TEXT)
       COL("LOGINS", "ssh_logins", TEXT) COL("UNTIL", "expires_at", TIME) COL("HOURS", "hours", TEXT)
       COL("APPROVAL", "approval", FLAG) COL("GRANT", "grant_id", ID)
       KEYS(TEXT, "user_id resource_id subject_kind status") KEYS(NUMBER, "max_session_ms"))

QUERY(grant, who, who, ORGANIZATION_ADMIN, "/v1/resources/{id}/who", "who may use a resource, and by which grant",
    .many = true, .answer = "who", .fields = {ID("R"), PAGE},
    .empty = "nobody: `rap grant create --user NAME --resource R` lets somebody use it")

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
    X(T, 12, STR, clipboard, 8, MSG_SINCE(LEVEL_29)) /* in, out, none; "": both ways */
MSG_DECLARE(grant_create, GRANT_CREATE_FIELDS)

#define GRANT_DELETE_FIELDS(X, T) X(T, 1, ID, grant_id, 0, MSG_REQUIRED)
MSG_DECLARE(grant_delete, GRANT_DELETE_FIELDS)

#endif
