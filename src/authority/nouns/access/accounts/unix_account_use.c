/* Decides which personal accounts each node keeps unlocked, and writes them into its configuration. */
#include "authority/nouns/access/accounts/unix_account.h"

#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/node_config/told.h"

#include <sys/param.h>

#define IDLE_MS (30LL * 86400 * 1000)
#define LIST_MAX_BYTES (56U << 10) /* The shares in wire/limits.h leave 63 KiB of a configuration. */
#define LIST_WITH_USES_MAX_BYTES (62U << 10)
#define GROUP_ENDS_MAX_BYTES 1024

/* When the grant stops covering the account, or 0. The approval of a lease is stored in that lease. */
static int find_end(struct db *db, const struct access_pair *pair, const struct grant_part *p,
                    int64_t *ret_ms)
{
    const bool counts = grant_applies(p) || p->state == GRANT_NO_ROOM ||
                        p->state == GRANT_SUPPLEMENT;
    *ret_ms = counts ? p->expires_at_ms : 0;
    if (p->state != GRANT_REQUESTABLE) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        db,
        "SELECT max(coalesce(grant_ends_at, expires_at)) FROM service_channel_leases WHERE"
        " user_id = ? AND +grant_id = ? AND +resource_id = ? AND approved_by_user_id IS NOT NULL",
        pair->subject_id);
    db_bind_text(st, p->grant->id);
    db_bind_text(st, pair->resource_id);
    return fsm_one_int(st, ret_ms);
}

/* Raises *ret_ends_ms to the end of the last grant with +me. A group that several grants have appears several times. */
static int find_term_ends(struct fsm_ctx *x, const struct access_pair *pair, int64_t *ret_ends_ms,
                          struct fsm_json *ret_groups)
{
    const struct access_question q = {
        .now_ms = x->now_ms, .ignore_hours = true, .assume_presence = true};
    struct access_result r;
    const struct access_decision *d = &r.decision;
    int rc = access_evaluate(x->db, pair, &q, &r);
    for (size_t i = 0; rc >= 0 && d->reason == ACCESS_BY_GRANT && i < d->count; i++) {
        int64_t ends_ms;
        struct blob rest = blob_str(d->parts[i].accounts), term;
        rc = find_end(x->db, pair, &d->parts[i], &ends_ms);
        while (ends_ms > x->now_ms && account_list_next(&rest, &term)) {
            char name[SSH_LOGINS_MAX_BYTES + 1];
            text_copy(name, sizeof name, term);
            if (personal_term_of(term) == PERSONAL_TERM_ME && ends_ms > *ret_ends_ms) {
                *ret_ends_ms = ends_ms;
            } else if (personal_term_of(term) == PERSONAL_TERM_GROUP &&
                       ret_groups->out.len < GROUP_ENDS_MAX_BYTES) {
                fsm_json_int(ret_groups, name + 1, ends_ms);
            }
        }
    }
    access_result_fini(&r);
    if (rc < 0) {
        return rc;
    }
    return 0;
}

struct account_use {
    char user[UUID_TEXT_MAX], resource[UUID_TEXT_MAX], server[UUID_TEXT_MAX];
    int64_t idle_at_ms;
};

/* Returns 1, 0 if the use has been deleted, or an error. */
static int load_use(struct db *db, const char *id, struct account_use *ret)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT u.user_id, u.resource_id, u.idle_at, coalesce(r.node_id, r.egress_pool_id) AS"
        " server_id FROM unix_account_uses u JOIN organization_resources r ON r.id = u.resource_id"
        " WHERE u.id = ?",
        id);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->user, sizeof ret->user, blob_str(db_col_text(st, "user_id")));
        text_copy(ret->resource, sizeof ret->resource, blob_str(db_col_text(st, "resource_id")));
        text_copy(ret->server, sizeof ret->server, blob_str(db_col_text(st, "server_id")));
        ret->idle_at_ms = db_col_int(st, "idle_at");
    }
    db_done(st);
    return rc;
}

#define DECIDED "(idle_at, server_id, ends_at, group_ends)"
#define DECISION "(?2, ?3, nullif(?4, 0), nullif(?5, '{}'))"
#define STORE_DECISION "UPDATE unix_account_uses SET " DECIDED " = " DECISION " WHERE id = ?1 AND " DECIDED " IS NOT " DECISION

int fsm_unix_use_review(struct fsm_ctx *x, const char *id)
{
    struct account_use use;
    int rc = load_use(x->db, id, &use);
    if (rc != 1) {
        return rc;
    }
    /* The stored time can be later than any lease allows if the clock was set back. */
    const int64_t idle_at_ms = MIN(use.idle_at_ms, x->now_ms + LEASE_LIFE_MAX_MS + IDLE_MS);
    int64_t ends_ms = 0;
    struct fsm_json groups;
    fsm_json_begin(&groups);
    rc = find_term_ends(x, &(struct access_pair){SUBJECT_USER, use.user, use.resource}, &ends_ms,
                        &groups);
    const bool is_granted = ends_ms != 0;
    if (rc == 0) {
        struct db_stmt *st = fsm_select(x->db, STORE_DECISION, id);
        db_bind_int(st, idle_at_ms);
        db_bind_opt(st, blob_str(is_granted ? use.server : ""));
        db_bind_int(st, MIN(ends_ms, idle_at_ms));
        db_bind_opt(st, is_granted ? fsm_json_end(&groups) : blob_str(""));
        rc = db_run(st);
    }
    fsm_json_fini(&groups);
    if (rc != 0 || !is_granted) {
        return rc;
    }
    return fsm_unix_account_assign(x, use.user);
}

/* A new use gets the id of its lease. */
#define RECORD_USE                                                                                     \
    "INSERT INTO unix_account_uses (id, cluster_id, user_id, resource_id, idle_at) SELECT id,"          \
    " cluster_id, user_id, resource_id, expires_at + ?2 FROM service_channel_leases WHERE id = ?1"      \
    " ON CONFLICT DO UPDATE SET idle_at = max(idle_at, excluded.idle_at) RETURNING id"

int fsm_unix_use_record(struct fsm_ctx *x, const char *lease_id)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(x->db, RECORD_USE, lease_id);
    db_bind_int(st, IDLE_MS);
    const int rc = fsm_one_text(st, id, sizeof id);
    if (rc != 1) {
        return rc;
    }
    return fsm_unix_use_review(x, id);
}

int fsm_unix_uses_expire(struct fsm_ctx *x, int64_t before_ms)
{
    if (x->v->level < LEVEL_PERSONAL_ACCOUNTS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM unix_account_uses WHERE idle_at <= ? ORDER BY idle_at, id LIMIT ?");
    db_bind_int(st, before_ms);
    db_bind_int(st, FSM_EXPIRE_STEP);
    return fsm_each(x, st, "DELETE FROM unix_account_uses WHERE id = ?");
}

/* --- the list of a node --- */

/* clang-format off */
/* One row for each user of node ?1. `uses` has an element [ends_at, group_ends] for each resource. */
#define USES_BY_USER \
    "SELECT a.user_id, a.name, a.uid, max(u.ends_at) AS ends, max(u.idle_at) AS idle, count(u.group_ends) AS has_groups," \
    " json_group_array(json_array(u.ends_at, u.group_ends)) AS uses FROM " SQL_UNIX_ACCOUNTS_OF_NODE " GROUP BY u.user_id"
/* The groups of such a row. A group lasts until its last grant ends, but no longer than the use that has this grant. */
#define GROUPS_OF_USER \
    "SELECT g.key AS unix_group, max(min(g.value, v.value ->> 0)) AS until" \
    " FROM json_each(uses) v, json_each(v.value ->> 1) g GROUP BY 1 ORDER BY 1"
#define GROUP_LIST(element, condition) \
    "iif(has_groups, (SELECT group_concat(" element ") FROM (" GROUPS_OF_USER ") WHERE " condition "), '')"
#define GROUP_LISTS \
    GROUP_LIST("unix_group", "until = ends") " AS lasting, " GROUP_LIST("unix_group || '=' || until", "until < ends") " AS ending"
/* The most recently used accounts come first. */
#define LISTED_ACCOUNTS "SELECT *, " GROUP_LISTS " FROM (" USES_BY_USER ") ORDER BY idle DESC, uid"
/* The same for the user ?2, with one row for each target. */
#define USES_BY_TARGET \
    "SELECT coalesce((SELECT target_ref FROM organization_resources WHERE id = u.resource_id), '') AS target," \
    " max(u.ends_at) AS ends, count(u.group_ends) AS has_groups, json_group_array(json_array(u.ends_at, u.group_ends)) AS uses" \
    " FROM " SQL_UNIX_ACCOUNTS_OF_NODE " AND u.user_id = ?2 GROUP BY 1"
#define LISTED_USES "SELECT *, " GROUP_LISTS " FROM (" USES_BY_TARGET ") ORDER BY target"
/* clang-format on */

/* Accounts and groups that do not fit are left out, which only narrows access. */
static int put_account(struct db *db, struct db_stmt *row, struct buf *raw, uint32_t *count)
{
    (void)db;
    char lasting[SSH_LOGINS_MAX_BYTES + 1] = "", ending[SSH_LOGINS_MAX_BYTES + 1] = "";
    accounts_add(lasting, SSH_LOGINS_MAX_BYTES, db_col_text(row, "lasting"));
    accounts_add(ending, SSH_LOGINS_MAX_BYTES, db_col_text(row, "ending"));
    struct config_account account = {.name = blob_str(db_col_text(row, "name")),
                                     .uid = (uint64_t)db_col_int(row, "uid"),
                                     .ends_at_ms = db_col_int(row, "ends"),
                                     .groups = blob_str(lasting),
                                     .group_ends = blob_str(ending)};
    const int rc = uuid_parse(db_col_text(row, "user_id"), &account.user_id);
    if (rc == 0 && *count < CONFIG_ACCOUNTS_MAX && raw->len < LIST_MAX_BYTES) {
        msg_list_add(&config_account_desc, &account, raw, count);
    }
    return rc;
}

static int list_account_uses(struct db *db, const char *node_id, const struct uuid *user_id,
                             struct buf *raw, struct mp_list *ret)
{
    char user[UUID_TEXT_MAX];
    uint32_t count = 0;
    int rc;
    struct db_stmt *row = fsm_select(db, LISTED_USES, node_id);
    db_bind_text(row, fsm_id(user_id, user));
    while ((rc = db_step(row)) == 1) {
        char lasting[SSH_LOGINS_MAX_BYTES + 1] = "", ending[SSH_LOGINS_MAX_BYTES + 1] = "";
        accounts_add(lasting, SSH_LOGINS_MAX_BYTES, db_col_text(row, "lasting"));
        accounts_add(ending, SSH_LOGINS_MAX_BYTES, db_col_text(row, "ending"));
        const struct config_account_use use = {.target = blob_str(db_col_text(row, "target")),
                                               .ends_at_ms = db_col_int(row, "ends"),
                                               .groups = blob_str(lasting),
                                               .group_ends = blob_str(ending)};
        msg_list_add(&config_account_use_desc, &use, raw, &count);
    }
    db_done(row);
    const bool is_complete = raw->err == 0 && count <= ACCOUNT_USES_MAX;
    *ret = is_complete ? (struct mp_list){.raw = buf_blob(raw), .count = count}
                       : (struct mp_list){.count = 0};
    return rc;
}

/* Copies the list to `raw`, and adds the uses of each account for which there is room. No account is dropped to make room, because
 * the host would lock it. */
static int add_account_uses(struct db *db, const char *node_id, struct mp_list accounts,
                            struct buf *raw)
{
    enum { HEADERS_BYTES = 8 }; /* of the field, and the growth of the account's own header */
    size_t size = accounts.raw.len;
    uint32_t count = 0;
    struct mp_reader r;
    mp_reader_init(&r, accounts.raw);
    for (uint32_t i = 0; i < accounts.count; i++) {
        AUTO_BUF(uses, LIST_WITH_USES_MAX_BYTES);
        struct config_account a;
        int rc;
        if ((rc = msg_decode(&config_account_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &a)) !=
                0 ||
            (rc = list_account_uses(db, node_id, &a.user_id, &uses, &a.uses)) != 0) {
            return rc;
        }
        if (size + a.uses.raw.len + HEADERS_BYTES <= LIST_WITH_USES_MAX_BYTES) {
            size += a.uses.raw.len + HEADERS_BYTES;
        } else {
            a.uses = (struct mp_list){.count = 0};
        }
        msg_list_add(&config_account_desc, &a, raw, &count);
    }
    return 0;
}

/* Only the host knows which targets are its own sshd, so it gets the rights of each target separately. */
static int cut_accounts(struct db *db, unsigned level, const char *node_id, struct config_body *ret,
                        struct buf *raw)
{
    if (level < LEVEL_ACCOUNT_TARGETS) {
        return told_rows(db, LISTED_ACCOUNTS, node_id, put_account, raw, &ret->accounts);
    }
    AUTO_BUF(merged, CONFIG_MAX_BYTES);
    struct mp_list accounts;
    int rc;
    if ((rc = told_rows(db, LISTED_ACCOUNTS, node_id, put_account, &merged, &accounts)) != 0 ||
        (rc = add_account_uses(db, node_id, accounts, raw)) != 0) {
        return rc;
    }
    ret->accounts = (struct mp_list){.raw = buf_blob(raw), .count = accounts.count};
    return 0;
}

/* ?1 is a node, a pool or a user. A lease with only +sudo has its user's UID too, but no use. */
#define NODES_TO_TELL                                                                                         \
    "WITH servers (id) AS (SELECT ?1 UNION SELECT server_id FROM unix_account_uses WHERE user_id = ?1 UNION"   \
    " SELECT coalesce(r.node_id, r.egress_pool_id) FROM service_channel_leases l JOIN organization_resources"  \
    " r ON r.id = l.resource_id WHERE l.user_id = ?1) SELECT id AS node_id FROM nodes WHERE id IN servers"     \
    " UNION ALL SELECT node_id FROM egress_pool_members WHERE pool_id IN servers"

static int tell_servers(struct fsm_ctx *x, const struct told_row *row)
{
    char id[TOLD_TEXT_MAX + 1];
    const char *column = told_is_of(row, "unix_accounts") ? "user_id" : "server_id";
    return fsm_nodes_config(x, fsm_select(x->db, NODES_TO_TELL, told_text(row, column, id)));
}

#define NODES_WITH_USES(condition)                                                                     \
    "WITH servers (id) AS (SELECT server_id FROM unix_account_uses" condition ") SELECT id AS node_id" \
    " FROM nodes WHERE id IN servers UNION SELECT node_id FROM egress_pool_members WHERE pool_id IN servers"

static int tell_servers_of_target(struct fsm_ctx *x, const struct told_row *row)
{
    char id[TOLD_TEXT_MAX + 1];
    if (x->v->level < LEVEL_ACCOUNT_TARGETS) {
        return 0;
    }
    return fsm_nodes_config(
        x, fsm_select(x->db, NODES_WITH_USES(" WHERE resource_id = ?1"), told_text(row, "id", id)));
}

int fsm_unix_uses_upgrade(struct fsm_ctx *x)
{
    x->telling = true;
    const int rc = fsm_nodes_config(x, db_prepare(x->db, NODES_WITH_USES("")));
    x->telling = false;
    return rc;
}

static const struct told_way unix_account_ways[] = {
    {"organization_resources", " target_ref ", tell_servers_of_target},
    {"unix_account_uses", " user_id idle_at server_id ends_at group_ends ", tell_servers},
    {"unix_accounts", " uid name user_id replaced_at ", tell_servers},
    {0},
};

const struct telling unix_account_telling = {
    .since = LEVEL_PERSONAL_ACCOUNTS, .cut = cut_accounts, .ways = unix_account_ways};
