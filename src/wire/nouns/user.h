/* Users: people who reach services, or administer. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(user, COL("NAME", "login", TEXT)
       COL("DISPLAY NAME", "display_name", TEXT, "As the identity provider reported it at the last login or renewal")
       COL("STATUS", "state|status", STATE,
           "As status, but invited if the user has an invite code and no device, MFA factor or SSO account")
       KEYS(TEXT, "status", "active or disabled") COL("ROLES", "roles", LIST)
       COL("REVIEWER", "reviewer", FLAG, "Whether a team of the user reviews the access requests of a grant")
       COL("FACTOR", "factor", TEXT,
           "passkey, password, both separated by a comma, provider or service-account; null if the user has none")
       COL("DEVICES", "devices", LIST) COL("TEAMS", "team_names", LIST) 
       COL("RESOURCES", "resources", LIST, "The targets of the user's own grants; at most 1,024")
       COL("THROUGH TEAMS", "team_resources", LIST, "The targets of the grants of the user's teams; at most 100")
       COL("LAST LOGIN", "last_login_at", TIME, "The latest login among the user's listed devices; null if none is listed")
       WIDE("CREATED", "created_at", TIME) KEYS(TEXT, "id cluster_id created_by_user_id") KEYS(TIME, "updated_at")
       KEYS(TEXT, "email", "As the identity provider reported it at the last login or renewal")
       KEYS(LIST, "linked_accounts",
            "The identity provider accounts that also log in as this user, as PROVIDER:SUBJECT")
       KEYS(LIST, "former_accounts",
            "The unlinked accounts, which cannot log in as this user, but whose SCIM deactivation disables the user")
       WIDE("DISABLED BY", "disabled_by", TEXT, "scim, administrator, or both separated by a comma; null if active")
       WIDE("SCIM", "scim_state", TEXT, "deactivated, or reactivated until the user's next SSO login; otherwise null")
       WIDE("UNIX ACCOUNT", "unix_account", TEXT, "The personal account that +me opens; null before the first login with +me")
       WIDE("UID", "unix_uid", NUMBER, "The UID of that account")
       WIDE("POLICY", "policy_name", TEXT, "The policy that owns the user (see `rap help apply`); null if there is none")
       KEYS(LIST, "warnings", "After a change, notices about the user's policy and SSO account"))

QUERY(user, list, users, ORGANIZATION_ADMIN, "/v1/users", "List users",
    .fields = {PAGE, SEARCH, SORT("name, status or created"),
        FILTER("status", "active|invited|disabled", "Show only users with this status; active includes invited"),
        FILTER("team", "T", "Show only the members of this team"),
        FILTER("role", "USER_ROLE", "Show only users with this role, such as owner or auditor")},
    .many = true, .empty = "No users found. Run `rap user create NAME --grant RESOURCE` to create a user.")

CHANGE(user, create, USER_CREATE, ORGANIZATION_ADMIN, "POST", "/v1/users", 201, "Create a user and an invite code",
    .fields = {
        NEED("name", NULL, "", .key = "login"),
        NEED("code_hash", NULL,
             "The SHA-256 hash of \"rap-login-code\" and the 16 characters of the invite code, in hex. If the local "
             "admin socket is read-only, the hash of the code's key (see docs/reference/api.md)"),
        TIME("ttl", NULL, "The lifetime of the code, such as 30m, 8h or 30d", .key = "ttl_ms"),
        OPTION("role", NULL, "An administrator role for the user"),
        OPTION("organization_id", NULL, "The organization in which the role applies"),
        FLAG("robot", "Make the code a service account key, which can log in repeatedly for up to 12 hours each time")})

QUERY(user, show, users, ORGANIZATION_ADMIN, "/v1/users/{id}", "Show a user", .fields = {ID("U")})

CHANGE(user, code, USER_CODE, ORGANIZATION_ADMIN, "POST", "/v1/users/{id}/code", 200,
    "Create an invite code for another device of a user",
    .fields = {
        ID("ID"),
        NEED("code_hash", NULL, "The hash of the invite code, as in user.create"),
        TIME("ttl", NULL, "The lifetime of the code, such as 30m, 8h or 30d", .key = "ttl_ms"),
        FLAG("robot", "Make the code a service account key, as in user.create")})

CHANGE(user, reset, USER_RESET, ORGANIZATION_ADMIN, "POST", "/v1/users/{id}/reset", 200,
    "Revoke all credentials of a user and create a new invite code",
    .fields = {
        ID("ID"),
        NEED("code_hash", NULL, "The hash of the invite code, as in user.create"),
        TIME("ttl", NULL, "The lifetime of the code, such as 30m, 8h or 30d", .key = "ttl_ms")},
    .bare = true)

CHANGE(user, role_add, USER_ROLE, ORGANIZATION_ADMIN, "POST", "/v1/users/{id}/roles", 200, "Add a role to a user",
    .fields = {
        ID("U"),
        NEED("role", NULL,
             "owner, platform_admin, cluster_admin, recovery_admin, auditor or recording_viewer; with an organization, "
             "organization_admin or organization_user"),
        OPTION("organization_id", NULL, "The organization in which the role applies")},
    .bare = true)

CHANGE(user, role_remove, USER_ROLE, ORGANIZATION_ADMIN, "POST", "/v1/users/{id}/roles/remove", 200,
    "Remove a role from a user",
    .fields = {
        ID("U"),
        NEED("role", NULL, "The role to remove"),
        OPTION("organization_id", NULL, "The organization in which the role applies")},
    .bare = true)

CHANGE(user, disable, USER_SET, ORGANIZATION_ADMIN, "POST", "/v1/users/{id}/disable", 200,
    "Suspend a user and close their sessions", .fields = {ID("U"), REASON},
    .done = "Disabled user {id}. The user's sessions close " REVOCATION_TIME ".")

CHANGE(user, enable, USER_SET, ORGANIZATION_ADMIN, "POST", "/v1/users/{id}/enable", 200, "Enable a disabled user",
    .fields = {ID("U"), REASON},
    .details = "This overrides a deactivation through SCIM, until the identity provider sends another one.",
    .done = "Enabled user {id}.")

CHANGE(user, remove, USER_REMOVE, ORGANIZATION_ADMIN, "POST", "/v1/users/{id}/remove", 200,
    "Delete a user with their devices and grants", .fields = {ID("U"), REASON},
    .done = "Removed user {id} with their devices and grants. The user's sessions close " REVOCATION_TIME ".")

CHANGE(user, unlink, USER_UNLINK, CLUSTER_ADMIN, "POST", "/v1/users/{id}/unlink", 200,
    "Remove the SSO accounts that are linked to a user",
    .fields = {ID("U"), OPTION("provider", "P", "Remove only the accounts at this identity provider")},
    .done = "Unlinked the SSO accounts of user {id}[ at identity provider {provider}]. The logins and team "
        "memberships from these accounts end " REVOCATION_TIME ".")

CHANGE(user, readmit, USER_READMIT, CLUSTER_ADMIN, "POST", "/v1/users/readmit", 200,
    "Allow a removed user to log in through SSO again, as a new user",
    .fields = {WORD("login", "NAME", "The name of the removed user")},
    .done = "Readmitted {login}. The next SSO login creates the user again, with the grants of their teams.")

CHANGE(user, renumber, USER_RENUMBER, CLUSTER_ADMIN, "POST", "/v1/users/{id}/renumber", 200,
    "Give a user's personal Unix account a new name and UID", .fields = {ID("U")},
    .details = "Every host locks the old account, ends its processes and keeps its home directory.",
    .done = "User {id} now has the personal account {answer.unix_account}, with a new UID.")

EVENTS("service_account_key_created", "unix_account_assigned",
       "user_code_created", "user_code_revoked", "user_created", "user_disabled", "user_enabled", "user_readmitted", "user_removed", "user_reset",
       "user_role_added", "user_role_removed")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_USER_H)
#define RAP_WIRE_NOUN_USER_H

#include "wire/limits.h"
#include "wire/msg.h"

/* A one-time code binds a device key to the user; only its hash is ever in the log. */
#define USER_CREATE_FIELDS(X, T)                      \
    X(T, 1, ID, user_id, 0, MSG_REQUIRED)             \
    X(T, 2, STR, login, NAME_MAX_BYTES, MSG_REQUIRED) \
    X(T, 3, ID, code_id, 0, MSG_REQUIRED)             \
    X(T, 4, FIX, code_hash, 32, MSG_REQUIRED)         \
    X(T, 5, I64, code_expires_at_ms, 0, MSG_REQUIRED) \
    X(T, 6, ID, binding_id, 0, 0)                     /* these three from LEVEL_RIGHTS on: */ \
    X(T, 7, STR, role, ROLE_MAX_BYTES, 0)             /* wire/right.h; "": none */ \
    X(T, 8, STR, organization_id, ORGANIZATION_MAX_BYTES, 0) \
    X(T, 9, FLAG, robot, 0, MSG_SINCE(LEVEL_29)) /* the code logs in as often as it is shown, each time for some hours */
MSG_DECLARE(user_create, USER_CREATE_FIELDS)

/* Another code, for another device. */
#define USER_CODE_FIELDS(X, T)                \
    X(T, 1, ID, user_id, 0, MSG_REQUIRED)     \
    X(T, 2, ID, code_id, 0, MSG_REQUIRED)     \
    X(T, 3, FIX, code_hash, 32, MSG_REQUIRED) \
    X(T, 4, I64, code_expires_at_ms, 0, MSG_REQUIRED) \
    X(T, 5, FLAG, robot, 0, MSG_SINCE(LEVEL_29)) /* as in user_create */
MSG_DECLARE(user_code, USER_CODE_FIELDS)

#define USER_SET_FIELDS(X, T)             \
    X(T, 1, ID, user_id, 0, MSG_REQUIRED) \
    X(T, 2, FLAG, disabled, 0, 0)         \
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(user_set, USER_SET_FIELDS)

#define USER_REMOVE_FIELDS(X, T)          \
    X(T, 1, ID, user_id, 0, MSG_REQUIRED) \
    X(T, 2, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(user_remove, USER_REMOVE_FIELDS)

#define USER_UNLINK_FIELDS(X, T)          \
    X(T, 1, ID, user_id, 0, MSG_REQUIRED) \
    X(T, 2, ID, idp_id, 0, 0) /* absent: every provider */
MSG_DECLARE(user_unlink, USER_UNLINK_FIELDS)

#define USER_RENUMBER_FIELDS(X, T) X(T, 1, ID, user_id, 0, MSG_REQUIRED)
MSG_DECLARE(user_renumber, USER_RENUMBER_FIELDS)

#define USER_READMIT_FIELDS(X, T) X(T, 1, STR, login, NAME_MAX_BYTES, MSG_REQUIRED)
MSG_DECLARE(user_readmit, USER_READMIT_FIELDS)

/* What a person may do besides using services, in the cluster or in one organization. */
#define USER_ROLE_FIELDS(X, T)                           \
    X(T, 1, ID, user_id, 0, MSG_REQUIRED)                \
    X(T, 2, ID, binding_id, 0, 0) /* nil: it is taken away */ \
    X(T, 3, STR, role, ROLE_MAX_BYTES, MSG_REQUIRED)     \
    X(T, 4, STR, organization_id, ORGANIZATION_MAX_BYTES, 0)
MSG_DECLARE(user_role, USER_ROLE_FIELDS)

/* Somebody lost what they signed in with: every factor, device and code goes, and there is one new code. */
#define USER_RESET_FIELDS(X, T)               \
    X(T, 1, ID, user_id, 0, MSG_REQUIRED)     \
    X(T, 2, ID, code_id, 0, MSG_REQUIRED)     \
    X(T, 3, FIX, code_hash, 32, MSG_REQUIRED) \
    X(T, 4, I64, code_expires_at_ms, 0, MSG_REQUIRED)
MSG_DECLARE(user_reset, USER_RESET_FIELDS)

#endif
