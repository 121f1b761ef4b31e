/* `rap authority recover`: a quorum is lost for good, and the cluster goes on with this host's log. */
#include "node/node.h"

#include "agent/member.h"
#include "authority/recovery/recover.h"
#include "authority/recovery/skip.h"
#include "base/clock.h"
#include "package/join_state.h"

static int recover(const struct cli_recover *o, const struct member *m, struct errmsg *em)
{
    struct recovery_plan *plan = NULL;
    struct buf doc;
    struct cli_consent consent;
    struct mp_writer w;
    buf_init(&doc, 1u << 20);
    buf_init(&consent.statement, SIGNED_RECOVERY_MAX);
    buf_init(&consent.issuer, CERT_DER_MAX);
    mp_writer_init(&w, &doc);
    /* A promotion that was cut off is finished first, because it may be all that the owner wants. */
    int rc = recovery_finish_pending(m->dir, &m->node_id, em);
    if (rc == 0) {
        rc = recovery_plan_open(m->dir, &m->node_id, &plan, em);
    }
    if (rc == 0) {
        const struct recovery_terms terms = {
            .kind = RECOVERY_RECOVER,
            .now_ms = clock_wall_ms(),
            .reason = o->reason == NULL ? blob_of(NULL, 0) : blob_str(o->reason),
        };
        rc = recovery_plan_doc(plan, &terms, &w);
    }
    if (rc == 0) {
        rc = o->consent(o->data, buf_blob(&doc), &consent);
    }
    if (rc == 0) {
        rc = recovery_plan_apply(
            plan, m->dir, &(struct epoch_start){.statement = buf_blob(&consent.statement)}, em);
    }
    recovery_plan_free(plan);
    buf_fini(&doc);
    buf_fini(&consent.statement);
    buf_fini(&consent.issuer);
    return rc;
}

/* `--skip-entry`: this host's log goes on without one entry. */
static int skip(const struct cli_recover *o, const struct member *m, struct errmsg *em)
{
    struct skip_plan plan;
    struct buf doc;
    struct cli_consent consent;
    struct mp_writer w;
    buf_init(&doc, 1u << 20);
    buf_init(&consent.statement, PKI_SIG_BYTES);
    buf_init(&consent.issuer, 0);
    mp_writer_init(&w, &doc);
    int rc = skip_plan_open(m->dir, &m->cluster_id, o->skip_entry, &plan, &w, em);
    rc = rc != 0 ? rc : o->consent(o->data, buf_blob(&doc), &consent);
    rc = rc != 0 ? rc : skip_plan_apply(&plan, m->dir, buf_blob(&consent.statement), em);
    skip_plan_fini(&plan);
    buf_fini(&doc);
    buf_fini(&consent.statement);
    buf_fini(&consent.issuer);
    return rc;
}

int node_recover(const struct cli_recover *o, struct errmsg *em)
{
    struct member *m = NULL;
    if (o->reason != NULL && strlen(o->reason) > REASON_MAX_BYTES) {
        return errmsg_set(em, -ERR_TOO_LARGE, "the reason must be at most %d bytes",
                          REASON_MAX_BYTES);
    }
    int rc = member_open(o->data_dir, &m, em);
    if (rc == 0 && member_is_pending(m)) {
        rc = errmsg_set(em, -ERR_CONFLICT, "%s", join_state_report(m->data_dir)->text);
    }
    if (rc == 0) {
        rc = (o->skip_entry != 0 ? skip : recover)(o, m, em);
    }
    member_free(m);
    return rc;
}
