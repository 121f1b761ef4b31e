/* GET /v1/cluster/summary (decision 0128). The authority that is asked answers from its own state:
 *   - The leader adds what it knows from heartbeats.
 *   - A follower with a quorum asks the leader for that part, and answers without it if the leader is late.
 *   - Without a quorum, the authority answers at once.
 * The view is audited after the answer. */
#include "authority/api/call_impl.h"
#include "authority/api/calls.h"
#include "authority/node_api/observation.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/identity/logout.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/operations/cluster_summary.h"
#include "base/log.h"

#define LEADER_WAIT_MS 1000
#define AUDIT_RETRY_MS 15000

/* --- the audit of views --- */

/* Returns this viewer's slot. A new viewer replaces the one that was seen least recently. */
static struct recent_view *find_recent(struct authority *a, const struct cluster_viewed *view)
{
    char actor[sizeof a->calling->views[0].actor];
    struct recent_view *slot = &a->calling->views[0];
    text_copy(actor, sizeof actor, view->actor_id);
    for (size_t i = 0; i < ARRAY_SIZE(a->calling->views); i++) {
        struct recent_view *v = &a->calling->views[i];
        if (uuid_equal(&v->subject_id, &view->subject_id) && strcmp(v->actor, actor) == 0) {
            v->seen_ms = authority_mono_ms();
            return v;
        }
        slot = v->seen_ms < slot->seen_ms ? v : slot;
    }
    *slot = (struct recent_view){.subject_id = view->subject_id, .seen_ms = authority_mono_ms()};
    memcpy(slot->actor, actor, sizeof actor);
    return slot;
}

static void log_view(struct recent_view *v, const char *why)
{
    char subject[UUID_TEXT_MAX];
    if (authority_mono_ms() >= v->log_after_ms) {
        v->log_after_ms = authority_mono_ms() + CLUSTER_VIEW_INTERVAL_MS;
        uuid_format(&v->subject_id, subject);
        log_info(LOG_AUTHORITY, "cluster summary viewed", "actor=%s subject=%s not_audited=%s",
                 v->actor, subject, why);
    }
}

static void view_committed(void *data, int rc, struct blob doc)
{
    (void)doc;
    if (rc != 0) {
        log_view(data, err_slug(rc));
    }
    free(data);
}

static void audit_view(struct authority *a, const struct cluster_viewed *view, bool quorum)
{
    struct recent_view *recent = find_recent(a, view);
    if (!quorum) {
        log_view(recent, err_slug(-ERR_NO_QUORUM));
    } else if (authority_mono_ms() >= recent->propose_after_ms &&
               !cluster_view_is_audited(state_db(a), view, authority_now_ms(a))) {
        struct recent_view *copy = xmalloc(sizeof *copy);
        recent->propose_after_ms = authority_mono_ms() + AUDIT_RETRY_MS;
        *copy = *recent;
        call_system(a, "cluster.viewed", &cluster_viewed_desc, view, view_committed, copy);
    }
}

/* The result points into pc. */
static struct cluster_viewed viewer_of(const struct pending_call *pc)
{
    struct cluster_viewed view = {.subject_id = pc->a->cfg.node_id,
                                  .actor_id = blob_str(pc->actor_id)};
    struct person_call person;
    char device_id[UUID_TEXT_MAX];
    if (pc->person.len > 0) {
        CHECK(msg_decode(&person_call_desc, MSG_LENIENT, buf_blob(&pc->person), &person) == 0);
        logout_device_id(pc->a->fsm, person.device_key, device_id);
        if (uuid_parse(device_id, &view.subject_id) == 0) {
            view.device_name = blob_str(pc->who.device);
        }
    }
    return view;
}

/* --- the leader's part --- */

static void put_instances(struct authority *a, struct mp_writer *w)
{
    struct mp_doc all, d;
    struct observation *o = observation_acquire(a);
    mp_doc_begin(w, &all);
    for (size_t i = 0; i < o->workloads.count; i++) {
        const struct tally *t = &o->workloads.all[i];
        mp_doc_key(w, &all, t->id);
        mp_doc_begin(w, &d);
        mp_doc_int(w, &d, "running", t->running);
        mp_doc_int(w, &d, "assigned", t->nodes);
        mp_doc_int(w, &d, "degraded", t->degraded);
        mp_doc_end(w, &d);
    }
    mp_doc_end(w, &all);
    observation_release(a, o);
}

static void put_voters(struct authority *a, const struct core_status *s, struct mp_writer *w)
{
    uint32_t count = 0;
    const size_t at = mp_list_begin(w);
    for (const struct core_member *m = s->members; m < s->members + s->members_count; m++) {
        char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
        struct mp_doc d;
        if (m->raft_role != RAFT_VOTER) {
            continue;
        }
        uuid_format(&m->node_id, id);
        (void)fsm_node_name(state_db(a), id, name); /* the id stands in for a missing name */
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "name", name[0] == '\0' ? id : name);
        mp_doc_bool(w, &d, "leader", s->quorum && s->leader == m->id);
        if (m->contact == CORE_CONTACT_UNKNOWN) {
            mp_doc_str(w, &d, "in_contact", NULL);
        } else {
            mp_doc_bool(w, &d, "in_contact", m->in_contact);
        }
        mp_doc_end(w, &d);
        count++;
    }
    mp_list_end(w, at, count);
}

void summary_put_live(struct authority *a, struct mp_writer *w)
{
    struct core_status s;
    struct mp_doc d;
    core_status(a->core, &s);
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "voters");
    put_voters(a, &s, w);
    mp_doc_key(w, &d, "instances");
    put_instances(a, w);
    mp_doc_key(w, &d, "load");
    load_put_cluster(a, w);
    mp_doc_end(w, &d);
}

/* --- the answer --- */

static int put_summary(struct pending_call *pc, const struct core_status *s, struct blob live,
                       struct buf *out, struct errmsg *em)
{
    struct mp_writer w;
    struct mp_doc d;
    const struct blob voters = mp_find(live, "voters");
    const struct blob load = mp_find(live, "load");
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    mp_doc_key(&w, &d, "cluster");
    int rc = call_read_cluster(pc, out, em);
    if (rc != 0) {
        return rc;
    }
    mp_doc_bool(&w, &d, "live", live.len > 0);
    mp_doc_key(&w, &d, "voters");
    if (voters.len > 0) {
        mp_put_raw(&w, voters);
    } else {
        put_voters(pc->a, s, &w);
    }
    mp_doc_key(&w, &d, "load");
    if (load.len > 0) {
        mp_put_raw(&w, load);
    } else {
        mp_put_nil(&w);
    }
    rc = cluster_summary_put(pc->a->fsm, mp_find(live, "instances"), authority_now_ms(pc->a), &w,
                             &d, em);
    mp_doc_end(&w, &d);
    return rc != 0 ? rc : out->err;
}

/* live: the document of summary_put_live, or empty. */
static void answer_summary(struct pending_call *pc, struct blob live)
{
    struct errmsg em = ERRMSG_INIT;
    struct core_status s;
    core_status(pc->a->core, &s);
    AUTO_BUF(doc, CALL_DOC_MAX);
    const int rc = put_summary(pc, &s, live, &doc, &em);
    if (rc == 0) { /* This only queues a call, which starts on a later turn of the loop. */
        const struct cluster_viewed view = viewer_of(pc);
        audit_view(pc->a, &view, s.quorum);
    }
    pc->stale = s.role != CORE_LEADER;
    call_answer_state(pc, rc, buf_blob(&doc), &em);
}

static void leader_answered(struct fabric_call *call, int rc, struct blob body)
{
    struct pending_call *pc = call->data;
    if (call_returned(pc)) {
        return;
    }
    const struct blob live = rc == 0 ? mp_find(body, "summary") : blob_of(NULL, 0);
    if (live.len > 0) {
        call_store_seen(pc, body);
    }
    answer_summary(pc, live);
}

/* Returns false if there is no leader to ask. */
static bool ask_leader(struct pending_call *pc)
{
    const uint64_t deadline_ms = pc->deadline_ms;
    const uint64_t soon_ms = authority_mono_ms() + LEADER_WAIT_MS;
    pc->deadline_ms = soon_ms < deadline_ms ? soon_ms : deadline_ms; /* for this request only */
    const int rc = call_forward(pc, "read.index", call_seen_args(pc), leader_answered);
    pc->deadline_ms = deadline_ms;
    return rc == 0;
}

void call_cluster_summary(struct pending_call *pc)
{
    struct authority *a = pc->a;
    struct errmsg em = ERRMSG_INIT;
    struct core_status s;
    char quorum[16];
    mp_find_str(buf_blob(&pc->args), "quorum", quorum, sizeof quorum);
    core_status_brief(a->core, &s);
    if (quorum[0] != '\0' && strcmp(quorum, "required") != 0) {
        call_answer_text(pc, errmsg_set(&em, -ERR_INVALID, "quorum must be required, or absent"),
                         &em);
    } else if (a->fence.fenced) {
        call_answer_fenced(pc);
    } else if (!state_is_known(a)) {
        call_answer_text(pc, errmsg_set(&em, -ERR_NO_QUORUM, "%s", STATE_UNKNOWN_TEXT), &em);
    } else if (!s.quorum && quorum[0] != '\0') {
        call_answer_no_quorum(pc);
    } else if (s.quorum && s.role == CORE_LEADER) {
        struct mp_writer w;
        AUTO_BUF(live, RPC_FRAME_MAX);
        mp_writer_init(&w, &live);
        summary_put_live(a, &w);
        answer_summary(pc, buf_blob(&live));
    } else if (pc->stale || !ask_leader(pc)) {
        answer_summary(pc, blob_of(NULL, 0));
    }
}
