/* What a node was shown that no majority signed. */
#include "authority/state/command.h"
#include "authority/nouns/trust/forgery.h"
#include "authority/nouns/membership/membership.h"

COMMAND_OF_NOBODY(forgery_reported, .alone = ALONE_NODE);

int fsm_forgery_reported(struct fsm_ctx *x, const struct forgery_reported *b)
{
    struct fsm_node n;
    char offender[UUID_TEXT_MAX];
    char fingerprint[HEX32];
    char evidence[HEX32];
    int rc = fsm_node_get_active(x, &b->node_id, &n);
    if (rc == 0) {
        rc = fsm_node_is_actor(x, &n);
    }
    if (rc != 0) {
        return rc;
    }
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "kind", b->kind);
    fsm_json_str(&j, "error", b->error);
    fsm_json_str(&j, "detail", b->detail);
    fsm_json_text(&j, "reported_by", n.id);
    fsm_json_text(&j, "reported_by_name", n.name);
    fsm_json_text(&j, "offender_fingerprint", fsm_hex(b->offender_fingerprint, fingerprint));
    fsm_json_text(&j, "evidence_sha256", fsm_hex(b->evidence, evidence));
    fsm_json_int(&j, "seen_at", b->seen_at_ms);
    const struct fsm_audit a = {
        .event = "forgery_reported",
        .subject_type = "node",
        .subject_id = uuid_is_nil(&b->offender_id) ? NULL : fsm_id(&b->offender_id, offender),
    };
    rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "audit_seq", (int64_t)x->v->audit_seq);
    mp_doc_end(&x->doc, &d);
    return rc;
}

int64_t forgeries_since(struct fsm *f, int64_t since_ms)
{
    if (fsm_level(f) < LEVEL_WITNESS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(f->db,
                                    "SELECT count(*) FROM cluster_audit_events"
                                    " WHERE event_type = 'forgery_reported' AND created_at > ?");
    db_bind_int(st, since_ms);
    return fsm_number(st);
}
