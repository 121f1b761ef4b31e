#include "authority/nouns/access/accounts/host_account.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/membership/membership.h"
#include "authority/state/command.h"
#include "wire/messages/ssh_login.h"

/* The accounts that node ?1 may report: those of its list, and those that it has reported while they were on that list. */
/* clang-format off */
#define REPORTABLE_ACCOUNTS \
    "SELECT a.uid, a.name, (SELECT login FROM admin_users WHERE id = a.user_id) AS login, h.is_open, h.refusal," \
    " h.unix_groups, h.has_sudo FROM unix_accounts a LEFT JOIN host_accounts h ON h.node_id = ?1 AND h.uid = a.uid WHERE" \
    " a.uid IN (SELECT uid FROM host_accounts WHERE node_id = ?1 UNION SELECT a.uid FROM " SQL_UNIX_ACCOUNTS_OF_NODE ")"
/* clang-format on */

/* Returns the most significant difference between the stored and the reported rights, or NULL. */
static const char *find_account_change(struct db_stmt *row, const struct host_account_report *r)
{
    char groups[SSH_LOGINS_MAX_BYTES + 1];
    const char *stored = db_col_text(row, "unix_groups");
    text_copy(groups, sizeof groups, r->groups);
    if (r->open != (db_col_int(row, "is_open") != 0)) {
        return r->open ? "unlocked" : "locked";
    }
    if (r->sudo != (db_col_int(row, "has_sudo") != 0)) {
        return "sudo";
    }
    return accounts_include(stored, groups) && accounts_include(groups, stored) ? NULL : "groups";
}

static bool refusal_differs(struct db_stmt *row, const struct host_account_report *r)
{
    return !blob_equal(r->refusal, blob_str(db_col_text(row, "refusal")));
}

/* --- on the leader --- */

static void compare_account(struct db_stmt *row, const struct host_account_report *r,
                            bool helper_has_error, struct host_account_findings *f)
{
    if (r->refusal.len > 0) {
        (void)snprintf(f->problem, sizeof f->problem, "Personal account %s %s (%.*s)",
                       db_col_text(row, "name"), r->open ? "lacks a granted right" : "is refused",
                       (int)r->refusal.len, (const char *)r->refusal.data);
    }
    /* The error may be that this account could not be locked, or not be read. */
    const bool is_unknown = helper_has_error && !r->open &&
                            (db_col_int(row, "is_open") != 0 || r->refusal.len == 0);
    if (!is_unknown && f->count < ARRAY_SIZE(f->changes) &&
        (find_account_change(row, r) != NULL || refusal_differs(row, r))) {
        f->changes[f->count++] = *r;
    }
}

static void compare_accounts(struct db *db, const struct heartbeat *hb,
                             const struct account_status *status, struct host_account_findings *ret)
{
    char node_id[UUID_TEXT_MAX];
    struct mp_reader list;
    const size_t count = status->accounts.count;
    /* The extra element stands for an account that the status omits, which is locked. */
    struct host_account *seen = xcalloc(count + 1, sizeof *seen);
    bool is_valid = true;
    mp_reader_init(&list, status->accounts.raw);
    for (size_t i = 0; is_valid && i < count; i++) {
        is_valid = msg_decode(&host_account_desc, MSG_LENIENT, mp_get_bin(&list, SIZE_MAX),
                              &seen[i]) == 0;
    }
    struct db_stmt *row = fsm_select(db, REPORTABLE_ACCOUNTS, fsm_id(&hb->node_id, node_id));
    while (is_valid && db_step(row) == 1) {
        const uint64_t uid = (uint64_t)db_col_int(row, "uid");
        const struct host_account *a = seen;
        while (a < seen + count && a->uid != uid) {
            a++;
        }
        const struct host_account_report r = {.node_id = hb->node_id,
                                              .uid = uid,
                                              .open = a->open,
                                              .refusal = blob_str(account_refusal_name(a->refusal)),
                                              .groups = a->groups,
                                              .sudo = a->sudo_until_ms != 0};
        compare_account(row, &r, status->error.len > 0, ret);
    }
    db_done(row);
    free(seen);
}

void host_accounts_compare(struct fsm *f, const struct heartbeat *hb,
                           struct host_account_findings *ret)
{
    struct account_status status = {.epoch = 0};
    *ret = (struct host_account_findings){.count = 0};
    if (msg_decode(&account_status_desc, MSG_LENIENT, hb->account_status, &status) == 0) {
        compare_accounts(fsm_db(f), hb, &status, ret);
    }
    if (blob_equal(hb->personal_accounts, blob_str("helper_down"))) {
        (void)snprintf(ret->problem, sizeof ret->problem, "rap-accounts is not running");
    } else if (!blob_equal(hb->personal_accounts, blob_str("on"))) {
        ret->problem[0] = '\0';
    } else if (status.error.len > 0) {
        (void)snprintf(ret->problem, sizeof ret->problem, "rap-accounts reports an error");
    }
}

/* --- the command --- */

static int audit_host_account(struct fsm_ctx *x, const struct fsm_node *n, struct db_stmt *row,
                              const struct host_account_report *b, const char *change)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "login", db_col_text(row, "login"));
    fsm_json_text(&j, "account", db_col_text(row, "name"));
    fsm_json_int(&j, "uid", db_col_int(row, "uid"));
    fsm_json_text(&j, "node_name", n->name);
    fsm_json_str(&j, change != NULL ? "change" : "cause",
                 change != NULL ? blob_str(change) : b->refusal);
    fsm_json_str(&j, "groups", b->groups);
    fsm_json_text(&j, "sudo", b->sudo ? "on" : "off");
    const char *event = change != NULL ? "host_account_changed" : "host_account_refused";
    const struct fsm_audit a = {.event = event, .subject_type = "node", .subject_id = n->id};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int store_host_account(struct fsm_ctx *x, const struct fsm_node *n, struct db_stmt *row,
                              const struct host_account_report *b)
{
    const char *change = find_account_change(row, b);
    const bool is_refused = b->refusal.len > 0 && refusal_differs(row, b);
    int rc;
    if ((change != NULL && (rc = audit_host_account(x, n, row, b, change)) != 0) ||
        (is_refused && (rc = audit_host_account(x, n, row, b, NULL)) != 0)) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO host_accounts (node_id, uid, cluster_id, is_open, refusal, unix_groups, "
        "has_sudo) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)"
        " ON CONFLICT DO UPDATE SET is_open = ?4, refusal = ?5, unix_groups = ?6, has_sudo = ?7",
        n->id);
    db_bind_int(st, (int64_t)b->uid);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, b->open);
    db_bind_opt(st, b->refusal);
    db_bind_opt(st, b->groups);
    db_bind_int(st, b->sudo);
    return db_run(st);
}

COMMAND_OF_NOBODY(host_account_report);

/* A report that has become unnecessary since it was proposed changes nothing. */
int fsm_host_account_report(struct fsm_ctx *x, const struct host_account_report *b)
{
    struct fsm_node n;
    int rc = fsm_node_get_active(x, &b->node_id, &n);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *row = fsm_select(x->db, REPORTABLE_ACCOUNTS " AND a.uid = ?2", n.id);
    db_bind_int(row, (int64_t)b->uid);
    if ((rc = db_step(row)) == 1) {
        rc = store_host_account(x, &n, row, b);
    }
    db_done(row);
    mp_put_map(&x->doc, 0);
    return rc;
}
