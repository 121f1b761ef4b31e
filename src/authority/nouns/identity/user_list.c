#include "authority/nouns/identity/user_list.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/identity/mfa.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/oidc/former_link.h"
#include "authority/nouns/identity/scim/status.h"
#include "authority/nouns/identity/user.h"
#include "authority/state/privileges.h"
#include "authority/state/step_up.h"
#include "wire/right.h"

/* SQL: whether the user in the row `x` has an invite code and no other means of logging in. */
#define IS_INVITED                                 \
    "x.devices = '[]' AND x.factor IS NULL AND EXISTS" \
    " (SELECT 1 FROM admin_login_codes c WHERE c.user_id = x.id)"
/* SQL: adds the columns state and last_login_at. Each login creates a device, but a WireGuard device is not a login. */
#define WITH_LOGIN_STATE(users)                                                                   \
    "SELECT x.*, iif(x.status = 'active' AND " IS_INVITED ", 'invited', x.status) AS state,"       \
    " (SELECT max(d.created_at) FROM admin_devices d WHERE d.user_id = x.id AND"                  \
    " d.wireguard_host IS NULL) AS last_login_at FROM (" users ") x"

static int refuse_role_filter(struct errmsg *em)
{
    char roles[256] = "";
    size_t len = 0;
    for (enum method_right role = 0; role < RIGHT_SELF; role++) {
        len += (size_t)snprintf(roles + len, sizeof roles - len, "%s%s", len == 0 ? "" : ", ",
                                method_right_name(role));
    }
    return errmsg_set(em, -ERR_INVALID, "role must be one of %s", roles);
}

static int filter_users(struct query_filter *f, const struct query_args *args, struct errmsg *em)
{
    enum method_right role;
    const bool invited = args->status != NULL && strcmp(args->status, "invited") == 0;
    if (args->status != NULL && !invited && strcmp(args->status, "active") != 0 &&
        strcmp(args->status, "disabled") != 0) {
        return errmsg_set(em, -ERR_INVALID, "status must be active, invited or disabled");
    }
    if (args->role != NULL && !right_parse(blob_str(args->role), &role)) {
        return refuse_role_filter(em);
    }
    query_filter_add(f, invited ? "status = $ AND " IS_INVITED : "status = $",
                     invited ? "active" : args->status);
    query_filter_add(f, "id IN (SELECT user_id FROM admin_role_bindings WHERE role = $)",
                     args->role == NULL ? NULL : method_right_name(role));
    return query_filter_object(f, "id IN (SELECT user_id FROM team_members WHERE team_id = $)",
                               &rows_teams, args->team, em);
}

static const struct query_list user_list = {
    .sorts = {{"name", "login"}, {"status", "status = 'active'"}, {"created", "created_at"}},
    .filter = filter_users};

#define TARGETS_30                                                                            \
    "SELECT " FSM_GRANT_QUALIFIED_TARGET " AS name FROM access_grants g LEFT JOIN"             \
    " organization_resources r ON r.id = g.resource_id WHERE g.subject_kind = 'user' AND"      \
    " g.subject_id = q.id ORDER BY 1" LIMIT_TARGETS
/* Some targets of the grants of a user's teams. A listing repeats them for each member, so it neither reads nor sorts them all. */
#define TEAM_RESOURCES(user)                                                                  \
    "(SELECT json_group_array(name) FROM (SELECT name FROM (SELECT DISTINCT "                  \
    FSM_GRANT_QUALIFIED_TARGET " AS"                                                           \
    " name FROM team_members m CROSS JOIN access_grants g ON g.subject_kind = 'team' AND"      \
    " g.subject_id = m.team_id LEFT JOIN organization_resources r ON r.id = g.resource_id"     \
    " WHERE m.user_id = " user " LIMIT 100) ORDER BY 1))"
#define USER_WITH_TARGETS                                                                          \
    "SELECT q.id, q.cluster_id, q.login, q.status, q.devices, (SELECT json_group_array(name) FROM" \
    " (" TARGETS_30 ")) AS resources, (SELECT json_group_array(name) FROM (SELECT"                 \
    " t.name FROM team_members m JOIN teams t ON t.id = m.team_id WHERE m.user_id = q.id ORDER BY" \
    " t.name)) AS team_names, q.roles, " MFA_FACTOR_OF("q.id") " AS factor,"                       \
    " q.created_by_user_id, q.created_at, q.updated_at FROM"                                       \
    " (" FSM_SQL_USER_NOW ") q"

#define USER_LABELS ACCOUNT_LABEL("display_name", "w.id") ", " ACCOUNT_LABEL("email", "w.id")
#define USER_WITH_ACCOUNTS \
    "SELECT w.*, " USER_LABELS ", " LINKED_ACCOUNTS("w.id") " AS linked_accounts, " \
    IS_REVIEWER("w.id") " AS reviewer, " \
    TEAM_RESOURCES("w.id") " AS team_resources FROM ("                                   \
    USER_WITH_TARGETS ") w"
#define USER_WITH_FORMER_ACCOUNTS \
    "SELECT a.*, " SQL_UNIX_ACCOUNT("name", "a.id") " AS unix_account, " SQL_UNIX_ACCOUNT("uid", "a.id") " AS unix_uid, " \
    FORMER_ACCOUNTS("a.id") " AS former_accounts, " SCIM_USER_STATUS("a") " FROM (" USER_WITH_ACCOUNTS ") a"

ROWS(users, .large_documents = true,
     .find = {.noun = "user",
              .reason = "user_not_found",
              .list = "rap user list",
              QUERY_IDS("admin_users", "id"),
              .by_name = "SELECT id FROM admin_users WHERE login = ?",
              .names = "SELECT login AS name FROM admin_users"},
     .said = {.by_name = "SELECT id FROM admin_users WHERE login = ?1",
              .by_part = PART_OF("admin_users", "id")},
     .list = &user_list, .query = {{.all = WITH_LOGIN_STATE(USER_WITH_FORMER_ACCOUNTS)}});

static int filter_devices(struct query_filter *f, const struct query_args *args, struct errmsg *em)
{
    static const struct {
        const char *status, *condition;
    } statuses[] = {
        {"active", "trust_state <> 'revoked' AND coalesce(expires_at > CAST($ AS INTEGER), 1)"},
        {"expired", "trust_state <> 'revoked' AND expires_at <= CAST($ AS INTEGER)"},
        {"revoked", "trust_state = 'revoked'"}};
    size_t i = 0;
    while (args->status != NULL && strcmp(args->status, statuses[i].status) != 0) {
        if (++i == ARRAY_SIZE(statuses)) {
            return errmsg_set(em, -ERR_INVALID, "status must be active, expired or revoked");
        }
    }
    char now[24]; /* in whole seconds, so that the pages of a walk share one order */
    (void)snprintf(now, sizeof now, "%lld", (long long)(args->now_ms - args->now_ms % 1000));
    query_filter_add(f, statuses[i].condition, args->status == NULL ? NULL : now);
    return query_filter_object(f, "user_id = $", &rows_users, args->user, em);
}

const struct query_list device_list = {.sorts = {{"user", "login, name"},
                                                 {"name", "name"},
                                                 {"status", "trust_state"},
                                                 {"expires", "expires_at"},
                                                 {"created", "created_at"}},
                                       .filter = filter_devices};
