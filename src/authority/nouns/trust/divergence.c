/* What a fenced authority hands over, and the owner's consent that it comes back without
 * (decision 0007):
 *
 *     (none) --first part--> receiving --last part--> reported --partition_merge--> merged */
#include "authority/state/command.h"
#include "authority/nouns/trust/divergence.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/trust/trust.h"
#include "pki/statement.h"

#define FSM_SQL_DIVERGENCE                                                                     \
    "SELECT r.node_id, n.name AS node_name, r.epoch, r.from_epoch, r.common_index,"            \
    " r.last_index, r.last_term, r.commit_index, r.rows_total, r.rows_stored, r.status,"       \
    " r.reported_at, r.merged_at FROM divergence_reports r"                                    \
    " LEFT JOIN nodes n ON n.id = r.node_id"
#define FSM_SQL_DIVERGENCE_ENTRY                                                               \
    "SELECT e.node_id, e.epoch, e.seq, e.log_index, e.log_term, e.committed, e.kind,"          \
    " e.request_id, e.actor_kind, e.actor_id, e.subject_id, e.created_at"                      \
    " FROM divergence_entries e"

struct stored_report {
    bool exists;
    uint64_t total, stored;
    char status[16];
};

static int get_report(struct fsm_ctx *x, const char *node_id, uint64_t epoch,
                      struct stored_report *ret)
{
    *ret = (struct stored_report){.exists = false};
    struct db_stmt *st = db_prepare(x->db, "SELECT rows_total, rows_stored, status"
                                           " FROM divergence_reports"
                                           " WHERE node_id = ? AND epoch = ?");
    db_bind_text(st, node_id);
    db_bind_int(st, (int64_t)epoch);
    int rc = db_step(st);
    if (rc == 1) {
        ret->exists = true;
        ret->total = (uint64_t)db_col_int(st, "rows_total");
        ret->stored = (uint64_t)db_col_int(st, "rows_stored");
        (void)snprintf(ret->status, sizeof ret->status, "%s", db_col_text(st, "status"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int check_report(struct fsm_ctx *x, const struct divergence_report *r,
                        const struct fsm_node *n, const struct stored_report *have)
{
    int rc = fsm_node_is_actor(x, n);
    if (rc != 0) {
        return rc;
    }
    if (n->authority[0] == '\0' || strcmp(n->authority, "removed") == 0) {
        return fsm_refuse(x, -ERR_NOT_AUTHORITY, WHY(node_not_authority, n->name),
                          "node %s is not an authority", n->name);
    }
    if (r->epoch != x->v->epoch || r->from_epoch >= r->epoch) {
        return fsm_refuse(x, -ERR_FENCED,
                          WHY(divergence_report_epoch_mismatch, (unsigned long long)x->v->epoch,
                              (unsigned long long)r->epoch),
                          "an authority's report of the writes that a recovery discards is "
                          "refused: the cluster is in epoch %llu, but the report is for epoch %llu",
                          (unsigned long long)x->v->epoch, (unsigned long long)r->epoch);
    }
    if (r->last_index > EPOCH_MAX || r->commit_index > r->last_index ||
        r->common_index > r->last_index || r->rows_total > EPOCH_MAX || r->last_term > EPOCH_MAX) {
        return fsm_refuse(x, -ERR_INVALID, WHY(divergence_report_inconsistent),
                          "an authority's list of the writes that a recovery discards is refused: "
                          "the divergence report is inconsistent");
    }
    if (have->exists && have->total != r->rows_total) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(divergence_report_already_started, n->name),
                          "another divergence report from %s is in progress (its list of the "
                          "writes that a recovery discards)",
                          n->name);
    }
    uint64_t most = r->rows_total < DIVERGENCE_ROWS_MAX ? r->rows_total : DIVERGENCE_ROWS_MAX;
    if (r->first_row != have->stored || have->stored + r->rows.count > most ||
        (r->rows.count == 0 && most > 0)) {
        return fsm_refuse(x, -ERR_CONFLICT,
                          WHY(divergence_report_out_of_order, (unsigned long long)have->stored),
                          "an authority's list of the writes that a recovery discards is refused: "
                          "the divergence report is out of order: expected row %llu",
                          (unsigned long long)have->stored);
    }
    return 0;
}

static int insert_row(struct fsm_ctx *x, const char *node_id, const struct divergence_report *r,
                      uint64_t seq, const struct divergence_row *row)
{
    char request[UUID_TEXT_MAX];
    char subject[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO divergence_entries (node_id, epoch, seq, log_index, log_term,"
               " committed, kind, request_id, actor_kind, actor_id, subject_id, created_at)"
               " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
    db_bind_text(st, node_id);
    db_bind_int(st, (int64_t)r->epoch);
    db_bind_int(st, (int64_t)seq);
    db_bind_int(st, (int64_t)row->log_index);
    db_bind_int(st, (int64_t)row->log_term);
    db_bind_int(st, row->committed);
    db_bind_textn(st, (const char *)row->kind.data, row->kind.len);
    db_bind_text(st, fsm_id(&row->request_id, request));
    db_bind_textn(st, (const char *)row->actor_kind.data, row->actor_kind.len);
    db_bind_opt(st, row->actor_id);
    db_bind_text(st, uuid_is_nil(&row->subject_id) ? NULL : fsm_id(&row->subject_id, subject));
    db_bind_int(st, row->time_ms);
    return db_run(st);
}

static int insert_rows(struct fsm_ctx *x, const char *node_id, const struct divergence_report *r)
{
    struct mp_reader reader;
    int rc = 0;
    mp_reader_init(&reader, r->rows.raw);
    for (uint32_t i = 0; rc == 0 && i < r->rows.count; i++) {
        struct divergence_row row;
        if (msg_decode(&divergence_row_desc, MSG_STRICT, mp_get_bin(&reader, CMD_BODY_MAX), &row) !=
                0 ||
            row.log_index > EPOCH_MAX || row.log_term > EPOCH_MAX) {
            return fsm_refuse(x, -ERR_MALFORMED, WHY(divergence_report_row_malformed, i),
                              "cannot decode row %u of the divergence report (an authority's list "
                              "of the writes that a recovery discards)",
                              i);
        }
        rc = insert_row(x, node_id, r, r->first_row + i, &row);
    }
    return rc;
}

static int put_report(struct fsm_ctx *x, const char *node_id, const struct divergence_report *r,
                      const struct stored_report *have, bool complete)
{
    uint64_t stored = have->stored + r->rows.count;
    const char *status = complete ? "reported" : "receiving";
    struct db_stmt *st;
    if (have->exists) {
        st = db_prepare(x->db, "UPDATE divergence_reports SET rows_stored = ?, status = ?"
                               " WHERE node_id = ? AND epoch = ?");
        db_bind_int(st, (int64_t)stored);
        db_bind_text(st, status);
        db_bind_text(st, node_id);
        db_bind_int(st, (int64_t)r->epoch);
        return db_run(st);
    }
    st = db_prepare(x->db,
                    "INSERT INTO divergence_reports (cluster_id, node_id, epoch, from_epoch,"
                    " common_index, last_index, last_term, commit_index, rows_total, rows_stored,"
                    " status, reported_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, node_id);
    db_bind_int(st, (int64_t)r->epoch);
    db_bind_int(st, (int64_t)r->from_epoch);
    db_bind_int(st, (int64_t)r->common_index);
    db_bind_int(st, (int64_t)r->last_index);
    db_bind_int(st, (int64_t)r->last_term);
    db_bind_int(st, (int64_t)r->commit_index);
    db_bind_int(st, (int64_t)r->rows_total);
    db_bind_int(st, (int64_t)stored);
    db_bind_text(st, status);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

static int audit_report(struct fsm_ctx *x, const char *node_id, const struct divergence_report *r)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_int(&j, "from_epoch", (int64_t)r->from_epoch);
    fsm_json_int(&j, "common_index", (int64_t)r->common_index);
    fsm_json_int(&j, "last_index", (int64_t)r->last_index);
    fsm_json_int(&j, "rows", (int64_t)r->rows_total);
    const struct fsm_audit a = {
        .event = "divergence_reported", .subject_type = "node", .subject_id = node_id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

COMMAND_OF_NOBODY(divergence_reported);

int fsm_divergence_reported(struct fsm_ctx *x, const struct divergence_reported *b)
{
    struct divergence_report r;
    struct fsm_node n;
    struct stored_report have;
    int rc = msg_decode(&divergence_report_desc, MSG_STRICT, b->report, &r);
    if (rc != 0) {
        return fsm_refuse(x, rc, WHY(divergence_report_malformed),
                          "cannot decode the divergence report (an authority's list of the writes "
                          "that a recovery discards)");
    }
    rc = fsm_node_get_active(x, &r.node_id, &n);
    if (rc == 0) {
        rc = get_report(x, n.id, r.epoch, &have);
    }
    if (rc == 0) {
        rc = check_report(x, &r, &n, &have);
    }
    if (rc == 0) {
        rc = insert_rows(x, n.id, &r);
    }
    if (rc != 0) {
        return rc;
    }
    uint64_t stored = have.stored + r.rows.count;
    bool complete = stored >= r.rows_total || stored >= DIVERGENCE_ROWS_MAX;
    rc = put_report(x, n.id, &r, &have, complete);
    if (rc == 0 && complete) {
        rc = audit_report(x, n.id, &r);
    }
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "rows_stored", (int64_t)stored);
    mp_doc_end(&x->doc, &d);
    return rc;
}

/* --- merge --- */

static int check_consent(struct fsm_ctx *x, const struct partition_merge *b,
                         const struct fsm_node *n, const struct stored_report *have)
{
    if (!have->exists || strcmp(have->status, "receiving") == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(divergence_report_not_found, n->name),
                          "authority %s has not submitted its divergence report (its list of the "
                          "writes that the recovery discards): see `rap partition list`",
                          n->name);
    }
    if (strcmp(have->status, "merged") == 0) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(partition_already_merged, n->name),
                          "authority %s is already merged back into the cluster after the recovery",
                          n->name);
    }
    uint8_t key[PKI_KEY_BYTES];
    struct merge_consent c = {.node_id = b->node_id, .epoch = b->epoch, .rows = b->rows};
    CHECK(uuid_parse(x->cluster_id, &c.cluster_id) == 0);
    int rc = fsm_root_key(x, key);
    if (rc != 0) {
        return rc;
    }
    if (b->rows != have->total) {
        return fsm_refuse(x, -ERR_CONFLICT,
                          WHY(divergence_report_changed, n->name, (unsigned long long)have->total),
                          "the divergence report of %s now has %llu rows; review it again before "
                          "you discard these writes",
                          n->name, (unsigned long long)have->total);
    }
    if (consent_verify(&c, b->signature, key) != 0) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY(merge_signature_invalid),
                          "cannot readmit the authority after the recovery: the merge approval is "
                          "not signed with this cluster's root key");
    }
    return 0;
}

COMMAND(partition_merge, IN_CLUSTER, IRREVERSIBLE, .alone = ALONE_ANYBODY,
        .asked = {ASKED(partition_merge, partition, merge, NAMED(node_id, "node", authorities),
                        NUMBER(epoch, "epoch"), NUMBER(rows, "rows"),
                        HEX(signature, "signature"))});

int fsm_partition_merge(struct fsm_ctx *x, const struct partition_merge *b)
{
    struct fsm_node n;
    struct stored_report have;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc == 0) {
        rc = get_report(x, n.id, b->epoch, &have);
    }
    if (rc == 0) {
        rc = check_consent(x, b, &n, &have);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE divergence_reports SET status = 'merged', merged_at = ?"
                                    " WHERE node_id = ? AND epoch = ?");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, n.id);
    db_bind_int(st, (int64_t)b->epoch);
    rc = db_run(st);
    if (rc == 0) {
        struct fsm_json j;
        fsm_json_begin(&j);
        fsm_json_int(&j, "epoch", (int64_t)b->epoch);
        fsm_json_int(&j, "rows_given_up", (int64_t)b->rows);
        const struct fsm_audit a = {
            .event = "partition_merged", .subject_type = "node", .subject_id = n.id};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
        fsm_json_fini(&j);
    }
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "node_id", n.id);
    mp_doc_str(&x->doc, &d, "name", n.name);
    mp_doc_int(&x->doc, &d, "epoch", (int64_t)b->epoch);
    mp_doc_int(&x->doc, &d, "rows", (int64_t)b->rows);
    mp_doc_end(&x->doc, &d);
    return rc;
}

/* --- what is told of them --- */

static int query_divergence(struct db *db, const struct query_args *args, struct mp_writer *w,
                            struct errmsg *em)
{
    char node_id[QUERY_FOUND_MAX];
    struct query_page p = {.cursor_column = "seq"};
    int64_t after = -1;
    int rc = query_page_limit(args, &p.limit, em);
    if (rc == 0 && args->cursor != NULL && query_number(args->cursor, &after) != 0) {
        rc = query_bad_cursor(em);
    }
    if (rc == 0) {
        rc = query_find(db, &rows_authorities.find, args->id == NULL ? "" : args->id, node_id, em);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(db, FSM_SQL_DIVERGENCE_ENTRY
                                    " WHERE e.seq > ?1 AND e.node_id = ?3 AND e.epoch ="
                                    " (SELECT max(epoch) FROM divergence_entries"
                                    "   WHERE node_id = ?3) ORDER BY e.seq LIMIT ?2");
    db_bind_int(st, after);
    db_bind_int(st, (int64_t)p.limit + 1);
    db_bind_text(st, node_id);
    return query_put_page(&p, st, w, em);
}

ROWS(reports, .query = {/* One a node: the last one. */
                        {.page = FSM_SQL_DIVERGENCE
                         " WHERE r.node_id > ?1 AND r.epoch = (SELECT max(epoch) FROM"
                         " divergence_reports WHERE node_id = r.node_id)"
                         " ORDER BY r.node_id LIMIT ?2",
                         .cursor = "node_id"}});

ROWS(divergence, .query = {{.run = query_divergence}});

struct db_stmt *divergence_report_row(struct db *db, const char *node_id, uint64_t epoch)
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT status, rows_total, rows_stored FROM divergence_reports"
                                    " WHERE node_id = ? AND epoch = ?",
                                    node_id);
    db_bind_int(st, (int64_t)epoch);
    return st;
}

struct db_stmt *divergence_kinds(struct db *db, const char *node_id, uint64_t epoch)
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT DISTINCT kind FROM divergence_entries"
                                    " WHERE node_id = ? AND epoch = ?",
                                    node_id);
    db_bind_int(st, (int64_t)epoch);
    return st;
}
