/* Assigns the names and UIDs of personal accounts. */
#include "authority/nouns/access/accounts/unix_account.h"

#include "authority/nouns/identity/user.h"
#include "authority/state/command.h"

#define UIDS_SKIPPED 1000

/* A login is in lower case, and can also contain @ and +. */
static void make_name(const char *login, unsigned number, char ret[PERSONAL_NAME_MAX_BYTES + 1])
{
    char end[PERSONAL_NAME_MAX_BYTES / 2] = PERSONAL_SUFFIX;
    if (number > 1) {
        (void)snprintf(end, sizeof end, "%u" PERSONAL_SUFFIX, number);
    }
    size_t len = 0;
    if (login[0] < 'a' || login[0] > 'z') {
        ret[len++] = 'u';
    }
    for (; *login != '\0' && len + strlen(end) < PERSONAL_NAME_MAX_BYTES; login++) {
        const bool is_allowed = strchr("abcdefghijklmnopqrstuvwxyz0123456789._", *login) != NULL;
        ret[len++] = (char)(is_allowed ? *login : '-');
    }
    memcpy(ret + len, end, strlen(end) + 1);
}

int unix_account_name(struct db *db, const char *user_id, char ret[PERSONAL_NAME_MAX_BYTES + 1])
{
    char login[NAME_MAX_BYTES + 1];
    int rc = fsm_one_text(fsm_select(db, "SELECT " SQL_UNIX_ACCOUNT("name", "?"), user_id), ret,
                          PERSONAL_NAME_MAX_BYTES + 1);
    if (rc < 0 || ret[0] != '\0') {
        return rc;
    }
    rc = fsm_one_text(fsm_select(db, "SELECT login FROM admin_users WHERE id = ?", user_id), login,
                      sizeof login);
    for (unsigned number = 1; rc == 1; number++) {
        make_name(login, number, ret);
        /* A name that a tenant's view hides is taken too. */
        rc = fsm_exists(fsm_select(db, "SELECT 1 FROM main.unix_accounts WHERE name = ?", ret));
    }
    return rc;
}

static int load_uid_range(struct db *db, struct uid_range *ret)
{
    char text[PERSONAL_UIDS_MAX_BYTES + 1];
    const int rc = fsm_one_text(
        fsm_select(db, "SELECT coalesce(unix_uids, ?) FROM main.clusters", PERSONAL_UIDS_DEFAULT),
        text, sizeof text);
    if (rc < 0) {
        return rc;
    }
    return uid_range_parse(blob_str(text), ret) ? 0 : -ERR_CORRUPT;
}

int unix_uids_find_free(struct db *db, struct uid_range *ret)
{
    int rc = load_uid_range(db, ret);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *used = db_prepare(
        db, "SELECT uid, last_uid FROM main.unix_accounts WHERE last_uid >= ? ORDER BY uid");
    db_bind_int(used, ret->first);
    while ((rc = db_step(used)) == 1 && db_col_int(used, "uid") <= ret->first) {
        ret->first = (uint32_t)db_col_int(used, "last_uid") + 1;
    }
    if (rc == 1 && db_col_int(used, "uid") <= ret->last) {
        ret->last = (uint32_t)db_col_int(used, "uid") - 1;
    }
    db_done(used);
    if (rc < 0) {
        return rc;
    }
    return ret->first <= ret->last;
}

#define INSERT_ROW "INSERT INTO unix_accounts (cluster_id, uid, last_uid, name, user_id, created_at) VALUES (?, ?, ?, ?, ?, ?)"

/* Takes the next `count` free UIDs, as far as there are any. Skipped UIDs have NULL for the name and the user. */
static int take_uids(struct fsm_ctx *x, uint32_t count, const char *name, const char *user_id)
{
    struct uid_range run;
    int rc = 0;
    while (rc == 0 && count > 0 && (rc = unix_uids_find_free(x->db, &run)) == 1) {
        const uint32_t taken = run.last - run.first < count ? run.last - run.first + 1 : count;
        struct db_stmt *st = fsm_select(x->db, INSERT_ROW, x->cluster_id);
        db_bind_int(st, run.first);
        db_bind_int(st, run.first + taken - 1);
        db_bind_text(st, name);
        db_bind_text(st, user_id);
        db_bind_int(st, x->now_ms);
        rc = db_run(st);
        count -= taken;
    }
    return rc;
}

int fsm_unix_uids_skip(struct fsm_ctx *x)
{
    return x->v->level < LEVEL_PERSONAL_ACCOUNTS ? 0 : take_uids(x, UIDS_SKIPPED, NULL, NULL);
}

#define ACCOUNT_WITH_USER " FROM admin_users u JOIN unix_accounts a ON a.user_id = u.id AND a.replaced_at IS NULL WHERE u.id = ?"
#define AUDIT_DETAILS "SELECT json_object('login', u.login, 'account', a.name, 'uid', a.uid)" ACCOUNT_WITH_USER

int fsm_unix_account_assign(struct fsm_ctx *x, const char *user_id)
{
    char name[PERSONAL_NAME_MAX_BYTES + 1], json[256];
    int rc = unix_account_name(x->db, user_id, name);
    if (rc == 1) {
        return 0; /* The user has an account. */
    }
    /* If no UID is free, the query finds no account and returns 0. */
    if (rc != 0 || (rc = take_uids(x, 1, name, user_id)) != 0 ||
        (rc = fsm_one_text(fsm_select(x->db, AUDIT_DETAILS, user_id), json, sizeof json)) != 1) {
        return rc;
    }
    const struct fsm_audit event = {
        .event = "unix_account_assigned", .subject_type = "user", .subject_id = user_id};
    return fsm_audit_add(x, &event, blob_str(json));
}

int fsm_unix_uids_set(struct fsm_ctx *x, struct blob range)
{
    struct uid_range parsed;
    if (range.len == 0) {
        return 0;
    }
    if (!uid_range_parse(range, &parsed)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(unix_uids_invalid),
                          "--unix-uids must be a range such as " PERSONAL_UIDS_DEFAULT
                          ", between %d and %d and without 65534 and 65535",
                          PERSONAL_UID_MIN, PERSONAL_UID_MAX);
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE clusters SET unix_uids = ?");
    db_bind_opt(st, range);
    return db_run(st);
}

COMMAND(user_renumber, IN_CLUSTER, IRREVERSIBLE, .about_people = true,
        .asked = {ASKED(user_renumber, user, renumber, AT(user_id, users))});

#define REPLACE_ACCOUNT "UPDATE unix_accounts SET replaced_at = ?2 WHERE user_id = ?1 AND replaced_at IS NULL"
#define RENUMBERED "SELECT u.id, u.login, a.name AS unix_account, a.uid AS unix_uid" ACCOUNT_WITH_USER

int fsm_user_renumber(struct fsm_ctx *x, const struct user_renumber *b)
{
    struct user_row user;
    int rc = fsm_user_get(x, &b->user_id, &user);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db, REPLACE_ACCOUNT, user.id);
    db_bind_int(st, x->now_ms);
    if ((rc = db_run(st)) == 0 && db_changes(x->db) == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(unix_account_not_found),
                          "user %s has no personal account; the first login with +me assigns one",
                          user.login);
    }
    if (rc != 0 || (rc = fsm_unix_account_assign(x, user.id)) != 0 ||
        (rc = fsm_exists(fsm_select(x->db, RENUMBERED, user.id))) < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(unix_uids_exhausted),
                          "no UID is free; add some with `rap cluster update --unix-uids A-B`");
    }
    return fsm_doc_put(x, RENUMBERED, user.id);
}
