/* Signed configurations: what each node may know, cut from applied state, signed by this authority, and
 * pushed to those who subscribed.
 *
 * The content is a function of the state alone, so a configuration is sent only when the cluster's or the
 * node's own config_index has moved past what the node holds, or at half of its life: a role given to
 * one node costs one configuration, not one for each. */
#include "authority/nouns/membership/node.h"
#include "authority/nouns/trust/epoch.h"
#include "authority/nouns/trust/trust.h"
#include "authority/authority_impl.h"

#include "authority/state/fsm_cut.h"
#include "authority/node_api/push_signing.h"
#include "authority/node_api/serve.h"
#include "base/log.h"

/* A node that subscribes may hold a configuration whose life is half over, and that life may have been a quarter
 * shorter from the start, for it counts from the majority's signatures. */
#define REFRESH_MS (CONFIG_LIFE_MS / 3)
#define POOL_FROM_SUBSCRIBERS 64 /* fewer are served in 10 ms */
/* Well past an election, which takes 500 ms to twice that. */
#define CUT_OFF_MS 2500
#define SEND_AWAY_AGAIN_MS 15000
#define LOOK_MS 5000
#define SECTION_CACHED_MAX_BYTES 4096

/* Encodes a signed_config whose signature is still zero, for push_sign. */
static int encode(struct authority *a, const struct cut *c, struct blob trust, struct blob witness,
                  struct buf *out)
{
    static const uint8_t blank[PKI_SIG_BYTES];
    const struct config_body *body = &c->body;
    struct buf bytes;
    struct buf list;
    uint32_t count = 0;
    buf_init(&bytes, CONFIG_MAX_BYTES);
    buf_init(&list, 8192);
    msg_encode(&config_body_desc, body, &bytes);
    bool decided = bytes.err != 0 || witness.len == 0 ||
                   push_is_decided(a, body, c->fingerprint, buf_blob(&bytes));
    if (bytes.err == 0 && decided) {
        struct config_signature one = {.signature = blob_of(blank, sizeof blank),
                                       .leaf = buf_blob(&a->leaf_der),
                                       .issuer = buf_blob(&a->leaf_issuer_der)};
        msg_list_add(&config_signature_desc, &one, &list, &count);
        struct signed_config all = {
            .body = buf_blob(&bytes),
            .trust = trust,
            .signatures = {.raw = buf_blob(&list), .count = count},
            .witness = witness,
        };
        msg_encode(&signed_config_desc, &all, out);
    }
    int rc = bytes.err != 0  ? bytes.err
             : !decided      ? -ERR_DIVERGED
             : list.err != 0 ? list.err
                             : out->err;
    buf_fini(&bytes);
    buf_fini(&list);
    return rc;
}

/* The position in the log and the lifetime follow from what the quorum has signed. */
static void set_position(struct authority *a, struct config_body *b)
{
    const struct witnessed *d = &a->serve->witness.done;
    b->issued_at_ms = authority_now_ms(a);
    b->expires_at_ms = b->issued_at_ms + CONFIG_LIFE_MS;
    b->epoch = d->what.epoch;
    b->config_version = d->what.index;
    b->audit_seq = d->what.audit_seq;
    b->audit_head = blob_of(d->what.audit_head, sizeof d->what.audit_head);
    if (b->expires_at_ms > d->signed_at_ms + CONFIG_LIFE_MS) {
        b->expires_at_ms = d->signed_at_ms + CONFIG_LIFE_MS;
    }
}

/* A node's own section takes most of the queries of a configuration, and a change for all nodes leaves it as it is. */
struct node_section {
    struct cut cut;
    unsigned level;
};

static void section_drop(struct node_section **section)
{
    if (*section != NULL) {
        cut_fini(&(*section)->cut);
        free(*section);
        *section = NULL;
    }
}

/* Only small sections are cached. `encode` compares each use with the tree that a quorum signed. */
static bool section_may_stay(const struct node_section *section)
{
    size_t bytes = 0;
    for (size_t i = 0; i < CUT_BUF_COUNT; i++) {
        bytes += section->cut.buf[i].len;
    }
    return bytes <= SECTION_CACHED_MAX_BYTES;
}

/* Builds *section unless it is current, and makes `c` refer to it. */
static int section_use(struct authority *a, const struct uuid *node_id, uint64_t node_config,
                       struct node_section **section, struct cut *c)
{
    struct node_section *s = *section;
    int rc = 0;
    if (s == NULL || s->level != fsm_level(a->fsm) || s->cut.config_index != node_config) {
        section_drop(section);
        s = *section = xmalloc(sizeof *s);
        s->level = fsm_level(a->fsm);
        cut_init(&s->cut);
        rc = cut_node(state_db(a), s->level, node_id, &s->cut);
    }
    c->body = s->cut.body;
    memcpy(c->fingerprint, s->cut.fingerprint, sizeof c->fingerprint);
    return rc;
}

/* The section that all nodes share, as of one position in the log. */
struct cluster_section {
    struct cut cut;
    struct buf trust; /* the signed trust record */
    uint64_t epoch, index;
};

static void cluster_section_drop(struct serving *sv)
{
    if (sv->cluster_section != NULL) {
        cut_fini(&sv->cluster_section->cut);
        buf_fini(&sv->cluster_section->trust);
        free(sv->cluster_section);
        sv->cluster_section = NULL;
    }
}

#define IS_SET_U64(v) ((v) != 0)
#define IS_SET_I64(v) ((v) != 0)
#define IS_SET_FLAG(v) (v)
#define IS_SET_ID(v) (!uuid_is_nil(&(v)))
#define IS_SET_STR(v) ((v).len > 0)
#define IS_SET_BIN(v) ((v).len > 0)
#define IS_SET_FIX(v) ((v).len > 0)
#define IS_SET_LIST(v) ((v).count > 0)

/* Each field belongs to one of the two sections, and is empty in the other. */
static void merge_sections(struct config_body *to, const struct config_body *from)
{
#define MERGE_(T, key, type, name, max, flags) to->name = IS_SET_##type(from->name) ? from->name : to->name;
    CONFIG_BODY_FIELDS(MERGE_, config_body)
#undef MERGE_
}

/* Adds the shared section to `body`, which holds a node's section. */
static int cluster_section_use(struct authority *a, struct config_body *body)
{
    struct cluster_section *s = a->serve->cluster_section;
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    if (s == NULL || s->epoch != pos.epoch || s->index != pos.index) {
        cluster_section_drop(a->serve);
        s = a->serve->cluster_section = xmalloc(sizeof *s);
        s->epoch = pos.epoch;
        s->index = pos.index;
        cut_init(&s->cut);
        buf_init(&s->trust, TRUST_SIGNED_MAX);
        trust_record_now(a->fsm, &s->trust);
        int rc = cut_cluster(state_db(a), fsm_level(a->fsm), &s->cut);
        if (rc != 0) {
            cluster_section_drop(a->serve);
            return rc;
        }
    }
    merge_sections(body, &s->cut.body);
    return 0;
}

/* Builds a configuration without its signature. node_config: the index of the last change of the node's section.
 * section: the caller's cache for this node, at first NULL. The caller frees it with section_drop. */
static int build_config(struct authority *a, const struct uuid *node_id, uint64_t node_config,
                        struct node_section **section, const struct config_held *held,
                        struct buf *out, struct errmsg *em)
{
    char id[UUID_TEXT_MAX];
    struct cut c;
    struct buf witness;
    struct buf recovery;
    uuid_format(node_id, id);
    buf_init(&recovery, SIGNED_RECOVERY_MAX);
    cut_init(&c);
    buf_init(&witness, CONFIG_WITNESS_MAX);
    int rc = state_is_known(a) ? section_use(a, node_id, node_config, section, &c) : -ERR_BUSY;
    if (rc == 0) {
        rc = cluster_section_use(a, &c.body);
    }
    if (rc == -ERR_BUSY) {
        (void)errmsg_set(em, rc, "this authority does not know the cluster state yet");
    } else if (rc != 0) {
        (void)errmsg_set(em, rc,
                         "node %s is not in the state that this authority has applied so far, so "
                         "the authority has no configuration for the node",
                         id);
    } else if (!push_is_ready(a, node_config)) {
        rc = errmsg_set(em, -ERR_BUSY,
                        "a quorum of the authorities has not signed this configuration yet");
    } else {
        rc = push_put_witness(a, node_id, held, &witness, em);
    }
    if (rc == 0) {
        set_position(a, &c.body);
        epoch_statement(a->fsm, c.body.epoch, &recovery);
        c.body.recovery = buf_blob(&recovery);
        rc = encode(a, &c, buf_blob(&a->serve->cluster_section->trust), buf_blob(&witness), out);
        if (rc != 0) {
            (void)errmsg_set(em, rc, "cannot sign the configuration of node %s: %s", id,
                             err_text(rc));
        }
    }
    buf_fini(&witness);
    cut_fini(&c);
    buf_fini(&recovery);
    if (rc != 0 || !section_may_stay(*section)) {
        section_drop(section);
    }
    if (a->closing) {
        cluster_section_drop(a->serve);
    }
    return rc;
}

int authority_sign_config(struct authority *a, const struct uuid *node_id,
                          const struct config_held *held, struct buf *out, struct errmsg *em)
{
    struct node_section *section = NULL;
    const size_t start = out->len;
    int rc = build_config(a, node_id, node_config_index(a->fsm, node_id), &section, held, out, em);
    section_drop(&section);
    if (rc == 0) {
        push_sign(a->cfg.node_key, out->data + start, out->len - start);
    }
    return rc;
}

/* --- subscriptions --- */

static void unlist(struct subscriber *s)
{
    if (s->a->serve->push_next == s) {
        s->a->serve->push_next = LIST_NEXT(s, link);
    }
    LIST_REMOVE(s, link);
}

static void forget(struct subscriber *s)
{
    struct serving *sv = s->a->serve;
    unlist(s);
    push_job_cancel(s);
    list_del(&s->urgent);
    if (s->indexed) {
        HASH_DELETE(hh, sv->subscriber_by_id, s);
    }
    if (s->indexed && !list_empty(&s->same_node)) {
        struct subscriber *next = container_of(s->same_node.next, struct subscriber, same_node);
        HASH_ADD(hh, sv->subscriber_by_id, node_id, sizeof next->node_id, next);
        next->indexed = true;
    }
    list_del(&s->same_node);
    section_drop(&s->section);
    free(s);
}

uint64_t push_version(const struct authority *a)
{
    struct fsm_position pos;
    const struct witness_set *set = fsm_authority_set(a->fsm);
    const struct witnessed *d = &a->serve->witness.done;
    fsm_position(a->fsm, &pos);
    if (!state_is_known(a)) {
        return 0;
    }
    return d->have && d->what.set_seq == set->seq && pos.config_index <= d->what.index
               ? d->what.index
               : 0;
}

/* Of us, or no majority has signed that far. */
static bool is_ahead(const struct subscriber *s, uint64_t version)
{
    return version < s->held_version || version < s->node_config;
}

struct told_at push_now(const struct authority *a)
{
    return (struct told_at){.mono_ms = authority_mono_ms(),
                            .signed_ms = a->serve->witness.done.signed_at_ms};
}

static bool is_old(struct told_at told, struct told_at now)
{
    return now.mono_ms - told.mono_ms >= REFRESH_MS || now.signed_ms - told.signed_ms >= REFRESH_MS;
}

static bool is_due(const struct subscriber *s, uint64_t config_index, uint64_t version,
                   struct told_at now)
{
    if (!s->is_supported || is_ahead(s, version)) {
        return false;
    }
    bool changed = config_index > s->held_version || s->node_config > s->held_version;
    return (changed && version > s->held_version) || is_old(s->told, now);
}

static void note_failure(struct authority *a, int rc, const char *why)
{
    static struct log_limit limit;
    a->serve->push_again = true;
    if (rc != -ERR_BUSY && log_allow(&limit, 10)) {
        log_warn(LOG_AUTHORITY, "cannot send a node its signed configuration", "why=\"%s\"", why);
    }
}

static void send_config(const struct push_job *job)
{
    struct subscriber *s = job->to;
    const int rc = fabric_stream_send(s->stream, buf_blob(&job->config));
    if (rc != 0) {
        note_failure(s->a, rc, err_text(rc));
        return;
    }
    s->held_version = job->version;
    s->held = job->held;
    s->told = job->told;
}

/* batch: NULL sends the configuration at once. */
static void push(struct authority *a, struct subscriber *s, uint64_t version,
                 struct push_batch *batch)
{
    const struct fsm_witness *witnessed = &a->serve->witness.done.what;
    struct push_job job = {.to = s,
                           .version = version,
                           .held = {.audit_seq = witnessed->audit_seq,
                                    .set_epoch = witnessed->epoch,
                                    .set_seq = witnessed->set_seq},
                           .told = push_now(a)};
    struct errmsg em = ERRMSG_INIT;
    push_job_cancel(s);
    buf_init(&job.config, CONFIG_MAX_BYTES);
    int rc = build_config(a, &s->node_id, s->node_config, &s->section, &s->held, &job.config, &em);
    if (rc == 0 && batch != NULL) {
        push_batch_add(batch, &job);
        return;
    }
    if (rc == 0) {
        push_sign(a->cfg.node_key, job.config.data, job.config.len);
        send_config(&job);
    } else {
        note_failure(a, rc, em.text);
    }
    buf_fini(&job.config);
}

void push_note(struct authority *a)
{
    struct db_stmt *st = nodes_changed_since(state_db(a), a->serve->node_config_seen);
    while (db_step(st) == 1) {
        struct uuid id;
        struct subscriber *s;
        a->serve->node_config_seen = (uint64_t)db_col_int(st, "config_index");
        if (uuid_parse(db_col_text(st, "id"), &id) != 0) {
            continue;
        }
        a->push_wanted = true;
        a->self_changed = a->self_changed || uuid_equal(&id, &a->cfg.node_id);
        HASH_FIND(hh, a->serve->subscriber_by_id, &id, sizeof id, s);
        for (const struct subscriber *first = s; s != NULL;) {
            s->node_config = a->serve->node_config_seen;
            if (list_empty(&s->urgent)) {
                list_add(&a->serve->urgent, &s->urgent);
            }
            s = container_of(s->same_node.next, struct subscriber, same_node);
            s = s == first ? NULL : s;
        }
    }
    db_done(st);
}

/* What one turn of the loop may send. */
struct push_turn {
    uint64_t config_index, version;
    struct told_at now;
    unsigned left;
    struct push_batch *batch; /* NULL: the loop signs */
};

static void offer(struct authority *a, struct subscriber *s, struct push_turn *t)
{
    a->serve->push_again = a->serve->push_again || is_ahead(s, t->version);
    s->fresh = false;
    if (is_due(s, t->config_index, t->version, t->now)) {
        t->left--;
        push(a, s, t->version, t->batch);
    }
}

/* Serves the nodes whose own section has changed, such as both ends of a revoked lease, in the order of the changes.
 * Returns whether some are left that the next turn can serve. */
static bool offer_urgent(struct authority *a, struct push_turn *t)
{
    struct link *urgent = &a->serve->urgent;
    for (struct link *l = urgent->next, *next; l != urgent; l = next) {
        struct subscriber *s = container_of(l, struct subscriber, urgent);
        next = l->next;
        if (s->node_config > t->version) {
            return false; /* a quorum has not signed the change yet */
        }
        if (t->left == 0) {
            return true;
        }
        list_del(l);
        const bool fresh = s->fresh; /* or it would hide the fresh subscribers behind it */
        offer(a, s, t);
        s->fresh = fresh;
    }
    return false;
}

/* Nodes whose own section has changed come first, and then those that have just asked. Then a round through all subscribers goes on, and ends before the next one
 * begins, so that changes which follow each other closely leave nobody out. */
void push_changed(struct authority *a)
{
    struct serving *sv = a->serve;
    struct fsm_position pos;
    push_note(a);
    if (a->push_wanted && sv->push_next == NULL) {
        a->push_wanted = sv->push_again = false;
        sv->pushed_ms = authority_mono_ms();
        sv->push_next = LIST_FIRST(&sv->subscribers);
    }
    struct subscriber *s = LIST_FIRST(&sv->subscribers);
    if (sv->push_next == NULL && !sv->push_fresh && list_empty(&sv->urgent)) {
        return;
    }
    sv->push_fresh = false;
    fsm_position(a->fsm, &pos);
    struct push_turn t = {pos.config_index, push_version(a), push_now(a), PUSHES_PER_TURN, NULL};
    if (t.version == 0) {
        sv->push_again = true; /* if not sooner: the signatures that are missing will want it */
        return;
    }
    a->push_wanted = offer_urgent(a, &t) || a->push_wanted;
    for (; s != NULL && s->fresh && t.left > 0; s = LIST_NEXT(s, link)) {
        offer(a, s, &t);
    }
    a->push_wanted = a->push_wanted || (s != NULL && s->fresh);
    if (HASH_COUNT(sv->subscriber_by_id) >= POOL_FROM_SUBSCRIBERS) {
        t.batch = push_batch_new(a, send_config);
    }
    while ((s = sv->push_next) != NULL && t.left > 0) {
        sv->push_next = LIST_NEXT(s, link);
        offer(a, s, &t);
    }
    push_batch_start(t.batch);
    if (sv->push_next != NULL || a->push_wanted) {
        a->applied_dirty = true;
        a->core_env.want_flush(a);
    }
}

/* An authority that is cut off, or was removed without hearing of it, has no news to give: its nodes
 * try another. Again from time to time, for those who found nothing better and came back. */
static void send_away(struct authority *a)
{
    struct core_status s;
    uint64_t now = authority_mono_ms();
    core_status(a->core, &s);
    if (s.quorum && !a->fence.fenced) {
        a->serve->quorum_seen_ms = now;
        a->serve->sent_away_ms = 0;
        return;
    }
    bool first = a->serve->sent_away_ms == 0 && now - a->serve->quorum_seen_ms >= CUT_OFF_MS;
    bool again = a->serve->sent_away_ms != 0 && now - a->serve->sent_away_ms >= SEND_AWAY_AGAIN_MS;
    if (!first && !again) {
        return;
    }
    a->serve->sent_away_ms = now;
    while (!LIST_EMPTY(&a->serve->subscribers)) {
        struct subscriber *sub = LIST_FIRST(&a->serve->subscribers);
        fabric_stream_reset(sub->stream, -ERR_NO_QUORUM);
        forget(sub);
    }
}

/* Whoever was ahead of us when we last looked or could not be sent to; and refreshes, for which all are looked
 * through from time to time. */
void push_tick(struct authority *a)
{
    send_away(a);
    if (is_old(a->serve->own_agent, push_now(a))) {
        a->self_changed = true;
        a->applied_dirty = true;
        a->core_env.want_flush(a);
    }
    a->push_wanted = a->push_wanted || a->serve->push_again ||
                     authority_mono_ms() - a->serve->pushed_ms >= LOOK_MS;
    push_changed(a);
}

/* To one of an earlier epoch, or from nowhere, everything is news; to one of a later epoch nothing of
 * ours is. */
static uint64_t held_of(struct authority *a, const struct config_subscribe *msg)
{
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    return msg->epoch == pos.epoch ? msg->config_version : msg->epoch > pos.epoch ? UINT64_MAX : 0;
}

static void serve_next(struct subscriber *s)
{
    s->fresh = s->a->serve->push_fresh = true;
    unlist(s);
    LIST_INSERT_HEAD(&s->a->serve->subscribers, s, link);
    s->a->applied_dirty = true;
    s->a->core_env.want_flush(s->a);
}

void push_version_supported(struct authority *a, const struct uuid *node_id)
{
    struct subscriber *s;
    HASH_FIND(hh, a->serve->subscriber_by_id, node_id, sizeof *node_id, s);
    for (const struct subscriber *first = s; s != NULL;) {
        if (!s->is_supported) {
            s->is_supported = true;
            serve_next(s);
        }
        s = container_of(s->same_node.next, struct subscriber, same_node);
        s = s == first ? NULL : s;
    }
}

static void sub_frame(struct fabric_stream *stream, void *data, struct blob frame)
{
    struct subscriber *s = data;
    struct config_subscribe msg;
    if (msg_decode(&config_subscribe_desc, MSG_LENIENT, frame, &msg) != 0) {
        fabric_stream_reset(stream, -ERR_MALFORMED);
        forget(s);
        return;
    }
    if (msg.epoch > authority_epoch(s->a) && msg.recovery.len > 0) {
        fence_told(s->a, msg.recovery);
    }
    push_job_cancel(s);
    s->held_version = held_of(s->a, &msg);
    s->held = (struct config_held){
        .audit_seq = msg.audit_seq, .set_epoch = msg.set_epoch, .set_seq = msg.set_seq};
    s->told = push_now(s->a);
    s->node_config = node_config_index(s->a->fsm, &s->node_id);
    serve_next(s);
}

static void sub_closed(struct fabric_stream *stream, void *data, int rc)
{
    (void)stream;
    (void)rc;
    forget(data);
}

static const struct fabric_stream_vtab sub_vtab = {.frame = sub_frame, .closed = sub_closed};

static void index_subscriber(struct subscriber *s)
{
    struct serving *sv = s->a->serve;
    struct subscriber *first;
    list_init(&s->same_node);
    HASH_FIND(hh, sv->subscriber_by_id, &s->node_id, sizeof s->node_id, first);
    if (first != NULL) {
        list_add(&first->same_node, &s->same_node);
    } else {
        HASH_ADD(hh, sv->subscriber_by_id, node_id, sizeof s->node_id, s);
        s->indexed = true;
    }
}

static void on_config_stream(void *data, struct fabric_stream *stream)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_stream_peer(stream);
    if (a->closing || a->fence.fenced || peer == NULL) {
        fabric_stream_reset(stream, a->fence.fenced ? -ERR_FENCED : -ERR_CLOSED);
        return;
    }
    int rc = authority_tells(a, peer);
    if (rc != 0) {
        if (rc == -ERR_DENIED) {
            refused_peer(a, REFUSAL_SERVICE, peer, "config", rc);
        }
        fabric_stream_reset(stream, rc);
        return;
    }
    struct subscriber *s = xcalloc(1, sizeof *s);
    s->a = a;
    s->stream = stream;
    s->node_id = peer->identity.node_id;
    s->is_supported = peer->version == FABRIC_VERSION_SUPPORTED;
    s->held_version = UINT64_MAX; /* until it says what it holds */
    s->fresh = true;              /* or it would hide those behind it */
    list_init(&s->urgent);
    index_subscriber(s);
    LIST_INSERT_HEAD(&a->serve->subscribers, s, link);
    fabric_stream_accept(stream, &sub_vtab, s);
}

void push_serve(struct authority *a)
{
    fabric_serve(a->cfg.fabric,
                 &(struct fabric_service){.name = "config",
                                          .flags = FABRIC_SVC_SUSPENDED | FABRIC_SVC_ROUTINE,
                                          .frame_max_bytes = 4096,
                                          .answer_max_bytes = RPC_FRAME_MAX,
                                          .data = a,
                                          .stream = on_config_stream});
}

void push_close(struct authority *a)
{
    while (!LIST_EMPTY(&a->serve->subscribers)) {
        struct subscriber *s = LIST_FIRST(&a->serve->subscribers);
        fabric_stream_close(s->stream);
        forget(s);
    }
    cluster_section_drop(a->serve);
}
