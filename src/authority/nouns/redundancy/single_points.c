#include "authority/nouns/redundancy/single_points.h"

#include "authority/nouns/redundancy/scan.h"

static void load_authorities(struct redundancy_scan *s)
{
    struct db_stmt *st = db_prepare(s->db,
                                    "SELECT a.node_id FROM cluster_authorities a CROSS JOIN nodes n"
                                    " ON n.id = a.node_id WHERE a.status <> 'removed'"
                                    " ORDER BY n.name");
    while (s->authorities_count < AUTHORITIES_MAX && scan_step(s, st)) {
        s->authorities[s->authorities_count++] = scan_node(s, db_col_text(st, "node_id"));
    }
    db_done(st);
}

int single_points_put(struct fsm *f, const struct single_point_observer *observer,
                      struct mp_writer *w)
{
    struct redundancy_scan s = {.fsm = f, .db = fsm_db(f), .observer = observer};
    struct mp_doc d;
    load_authorities(&s);
    const bool evaluated = s.authorities_count >= SINGLE_POINTS_AUTHORITIES_MIN;
    if (evaluated) {
        scan_authorities(&s);
        scan_https(&s);
        scan_network(&s);
        scan_resources(&s);
    }
    mp_doc_begin(w, &d);
    mp_doc_bool(w, &d, "evaluated", evaluated);
    scan_put(&s, w, &d);
    mp_doc_end(w, &d);
    scan_fini(&s);
    return s.rc;
}
