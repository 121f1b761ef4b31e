/* Terms: who led, and when. */
#include "authority/state/command.h"

#define FSM_SQL_TERM                                                                           \
    "SELECT t.cluster_id, t.epoch, t.term, t.leader_node_id, n.name AS leader_name,"           \
    " t.started_at, t.ended_at"                                                                \
    " FROM cluster_authority_terms t LEFT JOIN nodes n ON n.id = t.leader_node_id"

COMMAND_OF_NOBODY(term_start, .alone = ALONE_SYSTEM);

int fsm_term_start(struct fsm_ctx *x, const struct term_start *b)
{
    int64_t last = 0;
    struct db_stmt *st = db_prepare(
        x->db, "SELECT coalesce(max(term), 0) FROM cluster_authority_terms WHERE epoch = ?");
    db_bind_int(st, (int64_t)x->v->epoch);
    int rc = fsm_one_int(st, &last);
    if (rc < 0) {
        return rc;
    }
    if (b->term != x->term || b->term <= (uint64_t)last) {
        return fsm_refuse(x, -ERR_CONFLICT,
                          WHY(term_out_of_order, (unsigned long long)b->term, (long long)last),
                          "the leader election is not recorded, because it is out of order: Raft "
                          "term %llu cannot start after term %lld",
                          (unsigned long long)b->term, (long long)last);
    }
    char leader[UUID_TEXT_MAX];
    (void)fsm_id(&b->leader_id, leader);
    st = db_prepare(x->db, "UPDATE cluster_authority_terms SET ended_at = ?"
                           " WHERE epoch = ? AND term = ? AND ended_at IS NULL");
    db_bind_int(st, x->now_ms);
    db_bind_int(st, (int64_t)x->v->epoch);
    db_bind_int(st, last);
    rc = db_run(st);
    if (rc == 0) {
        st = db_prepare(x->db, "INSERT INTO cluster_authority_terms (cluster_id, epoch, term,"
                               " leader_node_id, started_at) VALUES (?, ?, ?, ?, ?)");
        db_bind_text(st, x->cluster_id);
        db_bind_int(st, (int64_t)x->v->epoch);
        db_bind_int(st, (int64_t)b->term);
        db_bind_text(st, leader);
        db_bind_int(st, x->now_ms);
        rc = db_run(st);
    }
    if (rc == 0) {
        struct fsm_json j;
        fsm_json_begin(&j);
        fsm_json_int(&j, "epoch", (int64_t)x->v->epoch);
        fsm_json_int(&j, "term", (int64_t)b->term);
        const struct fsm_audit a = {
            .event = "term_started", .subject_type = "node", .subject_id = leader};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
        fsm_json_fini(&j);
    }
    if (rc != 0) {
        return rc;
    }
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "epoch", (int64_t)x->v->epoch);
    mp_doc_int(&x->doc, &d, "term", (int64_t)b->term);
    mp_doc_str(&x->doc, &d, "leader_node_id", leader);
    mp_doc_end(&x->doc, &d);
    return 0;
}

/* --- what is told of them --- */

static int query_terms(struct db *db, const struct query_args *args, struct mp_writer *w,
                       struct errmsg *em)
{
    struct query_page p = {.cursor_column = "epoch", .second_column = "term"};
    int64_t epoch = 0;
    int64_t term = 0;
    int rc = query_page_limit(args, &p.limit, em);
    if (rc == 0 && args->cursor != NULL) {
        char first[32];
        const char *dot = strchr(args->cursor, '.');
        (void)snprintf(first, sizeof first, "%.*s",
                       dot == NULL || dot - args->cursor > 20 ? 0 : (int)(dot - args->cursor),
                       args->cursor);
        if (dot == NULL || query_number(first, &epoch) != 0 || query_number(dot + 1, &term) != 0) {
            rc = query_bad_cursor(em);
        }
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(db, FSM_SQL_TERM " WHERE (t.epoch, t.term) > (?1, ?2)"
                                                     " ORDER BY t.epoch, t.term LIMIT ?3");
    db_bind_int(st, epoch);
    db_bind_int(st, term);
    db_bind_int(st, (int64_t)p.limit + 1);
    return query_put_page(&p, st, w, em);
}

ROWS(terms, .query = {{.run = query_terms}});
