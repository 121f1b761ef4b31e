#include "authority/nouns/identity/mfa.h"

#include "authority/state/fsm_person.h"
#include "authority/state/privileges.h"
#include "authority/state/step_up.h"

#define NAMES_SHOWN_MAX 5
/* The users of whom a policy can require a factor. */
#define PRIVILEGED_USERS \
    "SELECT u.id, u.login FROM admin_users u WHERE u.status = 'active' AND " IS_PRIVILEGED("u.id")

/* The lock-out guard: the user who requires MFA must still be able to administer afterwards. The local socket needs no factor. */
static int check_caller(struct fsm_ctx *x, enum mfa_policy policy)
{
    struct mfa_status caller;
    if (x->person.id[0] == '\0') {
        return 0;
    }
    int rc = fsm_person_needs(x, RIGHT_OWNER, blob_of(NULL, 0));
    if (rc != 0) {
        return rc;
    }
    rc = mfa_status_get(x->db, x->v->level, x->person.id, &caller);
    if (rc != 0 || caller.has_factor || policy == MFA_OPTIONAL) {
        return rc;
    }
    return fsm_refuse(x, -ERR_FACTOR_NEEDED, WHY_NEW(mfa_policy_requires_own_factor),
                      "user %s has no factor and would be locked out; add a factor first with `rap "
                      "mfa add password`",
                      x->person.login);
}

/* Counts the active users whose factor is missing, and lists the first of them. */
static int find_missing(struct fsm_ctx *x, struct buf *names, size_t *ret_count)
{
    struct db_stmt *st = db_prepare(x->db, PRIVILEGED_USERS " ORDER BY u.login");
    size_t count = 0;
    int rc;
    while ((rc = db_step(st)) == 1) {
        struct mfa_status status;
        rc = mfa_status_get(x->db, x->v->level, db_col_text(st, "id"), &status);
        if (rc != 0) {
            break;
        }
        if (status.missing && count < NAMES_SHOWN_MAX) {
            buf_addf(names, "%s%s", count == 0 ? "" : ", ", db_col_text(st, "login"));
        }
        count += status.missing ? 1 : 0;
    }
    db_done(st);
    *ret_count = count;
    return rc;
}

static int warn_of_missing_factors(struct fsm_ctx *x)
{
    char text[512];
    size_t count = 0;
    AUTO_BUF(names, (size_t)NAMES_SHOWN_MAX * (NAME_MAX_BYTES + 3));
    int rc = find_missing(x, &names, &count);
    if (rc == 0 && count > 0) {
        struct mp_writer w;
        fsm_warning_text(text, sizeof text,
                         "%zu %s no factor and cannot widen access: %s%s. Create a one-time code "
                         "for each with `rap user code NAME`",
                         count,
                         count == 1 ? "administrator or reviewer has"
                                    : "administrators or reviewers have",
                         buf_cstr(&names), count > NAMES_SHOWN_MAX ? " and others" : "");
        mp_writer_init(&w, &x->warnings);
        mp_put_array(&w, 1);
        mp_put_str(&w, text);
    }
    return rc;
}

/* clang-format off */
#define UNENROLLED_USERS(condition)                                                                                      \
    "SELECT count(*) OVER () AS count, u.login FROM admin_users u WHERE u.status = 'active' AND u.peer_id IS NULL AND"   \
    " NOT EXISTS (SELECT 1 FROM admin_factors WHERE user_id = u.id AND (kind = 'passkey' OR sealed IS NOT NULL)) AND "   \
    condition " ORDER BY +u.login LIMIT ?2"
#define CANNOT_CONFIRM_OTHERWISE "coalesce(" MFA_FACTOR_OF("u.id") ", 'password') = 'password'"
#define CONFIRM_SUBJECTS(kind) "(SELECT subject_id FROM access_grants WHERE subject_kind = '" kind "' AND confirm_ms IS NOT NULL)"

/* The alert runs this query every two seconds. It reads the memberships only of users who have no factor. */
static const char all_unenrolled[] =
    UNENROLLED_USERS("EXISTS (SELECT 1 FROM access_grants WHERE confirm_ms IS NOT NULL) AND"
                     " iif(" CANNOT_CONFIRM_OTHERWISE ", +u.id IN " CONFIRM_SUBJECTS("user") " OR EXISTS (SELECT 1"
                     " FROM team_members m WHERE m.user_id = u.id AND +m.team_id IN " CONFIRM_SUBJECTS("team") "), 0)");
static const char selected_unenrolled[] =
    UNENROLLED_USERS(CANNOT_CONFIRM_OTHERWISE " AND u.id IN (SELECT ?1 WHERE " HOLDS_CONFIRM_GRANT("?1")
                     " UNION ALL SELECT coalesce(m.user_id, g.subject_id) FROM access_grants g LEFT JOIN team_members m"
                     " ON m.team_id = g.subject_id WHERE g.id = ?1)");
/* clang-format on */

int mfa_describe_unenrolled(struct db *db, const char *id, char ret[MFA_UNENROLLED_TEXT_MAX])
{
    struct db_stmt *st = fsm_select(db, id[0] == '\0' ? all_unenrolled : selected_unenrolled, id);
    AUTO_BUF(names, (size_t)NAMES_SHOWN_MAX * (NAME_MAX_BYTES + 3));
    long long count = 0;
    int rc;
    db_bind_int(st, NAMES_SHOWN_MAX);
    while ((rc = db_step(st)) == 1) {
        buf_addf(&names, "%s%s", count == 0 ? "" : ", ", db_col_text(st, "login"));
        count = db_col_int(st, "count");
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    (void)snprintf(ret, MFA_UNENROLLED_TEXT_MAX,
                   "%lld %s a passkey or an authenticator app to use a grant with --confirm: %s%s",
                   count, count == 1 ? "user needs" : "users need", buf_cstr(&names),
                   count > NAMES_SHOWN_MAX ? " and others" : "");
    return count > 0;
}

int fsm_mfa_warn_of_unenrolled(struct fsm_ctx *x, const char *id)
{
    char text[MFA_UNENROLLED_TEXT_MAX];
    /* A policy plan discards the warnings of its changes. */
    if (x->v->level < LEVEL_PRESENCE || x->last_count != NULL) {
        return 0;
    }
    const int rc = mfa_describe_unenrolled(x->db, id, text);
    if (rc != 1) {
        return rc;
    }
    fsm_warn(x, "%s. Enrolment needs an invite code from `rap user code NAME`", text);
    return 0;
}

int fsm_mfa_policy_set(struct fsm_ctx *x, struct blob name)
{
    enum mfa_policy policy;
    if (!mfa_policy_parse(name, &policy)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(mfa_policy_invalid),
                          "--factors must be optional, privileged or required");
    }
    int rc = check_caller(x, policy);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE clusters SET mfa_policy = ?");
    db_bind_opt(st, name);
    rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    rc = fsm_audit_simple(x, "mfa_policy_changed", "cluster", x->cluster_id, "factors", name);
    return rc != 0 ? rc : warn_of_missing_factors(x);
}

int fsm_mfa_holders_read(struct fsm_ctx *x, struct node_ids *ret)
{
    static const char sql[] = PRIVILEGED_USERS
        " AND " MFA_FACTOR_OF("u.id") " IS NOT NULL ORDER BY u.login";
    return node_ids_read(db_prepare(x->db, sql), "id", ret);
}

static int refuse_lock_out(struct fsm_ctx *x, const char *user_id, const struct mfa_status *mfa)
{
    char login[NAME_MAX_BYTES + 1];
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT login FROM admin_users WHERE id = ?", user_id), login,
        sizeof login);
    if (rc < 0) {
        return rc;
    }
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(user_would_lose_last_factor),
                      "%s requires MFA, and user %s would lose their last factor: have the "
                      "user add another factor, or run `rap user disable %s` first",
                      mfa_required_by(mfa), login, login);
}

int fsm_mfa_holders_check(struct fsm_ctx *x, const struct node_ids *holders)
{
    for (size_t i = 0; i < holders->count; i++) {
        struct mfa_status status;
        const int rc = mfa_status_get(x->db, x->v->level, holders->id[i], &status);
        if (rc != 0) {
            return rc;
        }
        if (status.missing) {
            return refuse_lock_out(x, holders->id[i], &status);
        }
    }
    return 0;
}

int fsm_mfa_guarded_delete(struct fsm_ctx *x, enum object_kind kind, const char *id,
                           const char *reason)
{
    struct node_ids holders = {0};
    int rc = fsm_mfa_holders_read(x, &holders);
    if (rc == 0) {
        rc = fsm_object_delete(x, kind, id, reason);
    }
    if (rc == 0) {
        rc = fsm_mfa_holders_check(x, &holders);
    }
    node_ids_fini(&holders);
    return rc;
}
