/* S9: ordinary nodes, in one world of twenty. Each is a member that the clients approved; it subscribes to
 * an authority, takes the configurations that come and refuses whoever they revoke. The authority's side is the
 * product's push.c over a modelled stream, the host's its uplink, its check of a configuration and its trust.
 *
 * A host's way to an authority fails and comes back like everything else; what is silent for DEAD_MS is
 * gone. Whoever was subscribed for WITHIN_US to an authority that kept up refuses each key that was revoked
 * before; when the faults are over, everybody does. The owner does not recover in these worlds.
 *
 * The exchange of signatures is not modelled. The authority set has one member, and each authority signs its own state with that key. */
#include "sim.h"

#include "agent/config.h"
#include "agent/uplink.h"
#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"

#define HOSTS 3
#define WORLDS 50 /* per mille that have some */
#define TURN_US (200 * MS)
#define DEAD_MS 4000
#define DEADLINE_MS 5000 /* of a heartbeat */
#define WITHIN_US (5 * SEC)
#define REVOKED_MAX 1024

struct fabric_stream {
    int to; /* authority, and which start of it */
    uint32_t generation;
    struct fabric_peer peer;
    const struct fabric_stream_vtab *vtab; /* the authority's end; NULL: refused */
    void *data;
    struct buf frame; /* on its way to the host; the newest replaces others */
    int rc;           /* the authority ended it */
    bool ended;
};

struct host {
    struct member who;
    struct pki_trust *trust;
    struct config *held;
    struct uplink uplink;
    uint32_t authorities; /* that it was told of, as a mask */
    struct fabric_stream *stream;
    bool beats; /* a heartbeat is out, since: */
    uint64_t beat_ms, heard_ms;
    uint64_t follows_us; /* its authority has kept up since; 0: it does not */
    bool cut[SIM_NODES_MAX];
};

struct revoked {
    uint8_t fingerprint[PKI_HASH_BYTES];
    uint64_t at_us;
};

struct hosts {
    struct world *w;
    struct prng rng; /* of its own, as that of secrets.c */
    struct host host[HOSTS];
    struct authority authority[SIM_NODES_MAX];
    struct serving serving[SIM_NODES_MAX];
    struct fabric_service service[SIM_NODES_MAX];
    uint64_t acked; /* highest index that was acknowledged by the last turn */
    struct revoked revoked[REVOKED_MAX];
    size_t revoked_count;
};

/* Serves push.c, which names no world. */
static struct hosts *current;

/* --- keys, which must be real here: each configuration is signed and verified --- */

static struct pki_key *key_at(int i)
{
    static struct pki_key *keys[2 * SIM_NODES_MAX];
    char text[44] = "";
    memset(text, 'Q', sizeof text - 1);
    text[0] = (char)('A' + i);
    keys[i] = keys[i] == NULL ? recovery_key_of(text) : keys[i];
    return keys[i];
}

static struct pki_key *issuing_key_at(int i)
{
    return key_at(SIM_NODES_MAX + i);
}

bool hosts_keys(const struct world *w, int i, uint8_t ret_key[32], uint8_t ret_issuer[32])
{
    if (w->hosts == NULL) {
        return false;
    }
    uint8_t issuer[PKI_KEY_BYTES];
    pki_key_public(key_at(i), ret_key);
    pki_key_public(issuing_key_at(i), issuer);
    pki_fingerprint(issuer, ret_issuer);
    return true;
}

bool hosts_authority_set(const struct world *w, struct buf *out)
{
    if (w->hosts == NULL) {
        return false;
    }
    struct witness_member member = {.node_id = w->nodes[0].id};
    AUTO_BUF(statement, AUTHORITY_SET_MAX);
    pki_key_public(key_at(0), member.public_key);
    witness_set_build(&(struct witness_set){.known = false}, recovery_cluster(w), 1, &member, 1,
                      &statement);
    witness_set_sign_root(recovery_root(), buf_blob(&statement), out);
    return true;
}

static void sign_state(const struct world *w, struct authority *a)
{
    struct witnessed *d = &a->serve->witness.done;
    struct fsm_witness last;
    uint8_t signature[PKI_SIG_BYTES];
    if (!fsm_witness_last(a->fsm, &last) ||
        (d->have && d->what.index == last.index &&
         llabs(authority_now_ms(a) - d->signed_at_ms) < CONFIG_LIFE_MS / 4)) {
        return;
    }
    merkle_unref(d->tree);
    d->tree = merkle_ref(fsm_tree(a->fsm));
    d->what = last;
    d->signed_at_ms = authority_now_ms(a);
    d->have = true;
    d->count = 0;
    buf_clear(&d->statement);
    buf_clear(&d->signatures);
    fsm_witness_statement(a->fsm, &last, &d->statement);
    witness_sign(key_at(0), d->signed_at_ms, buf_blob(&d->statement), signature);
    msg_list_add(&witness_signature_desc,
                 &(struct witness_signature){.node_id = w->nodes[0].id,
                                             .signed_at_ms = d->signed_at_ms,
                                             .signature = blob_of(signature, sizeof signature)},
                 &d->signatures, &d->count);
}

static void certify(struct world *w, int i, struct authority *a)
{
    struct errmsg em = ERRMSG_INIT;
    struct pki_cert issuer = {.kind = PKI_ISSUER,
                              .cluster_id = *recovery_cluster(w),
                              .node_id = w->nodes[i].id,
                              .not_before_ms = node_wall_ms(&w->nodes[i]) - PKI_ISSUER_LIFE_MS,
                              .not_after_ms = node_wall_ms(&w->nodes[i]) + PKI_ISSUER_LIFE_MS};
    struct pki_cert leaf = issuer;
    leaf.kind = PKI_LEAF;
    leaf.authority = true;
    pki_serial_new(issuer.serial);
    pki_serial_new(leaf.serial);
    pki_key_public(issuing_key_at(i), issuer.public_key);
    pki_key_public(key_at(i), leaf.public_key);
    buf_init(&a->leaf_der, CERT_DER_MAX);
    buf_init(&a->leaf_issuer_der, CERT_DER_MAX);
    CHECK(pki_cert_issue(&issuer, recovery_root(), recovery_root_der(w), &a->leaf_issuer_der,
                         &em) == 0);
    CHECK(pki_cert_issue(&leaf, issuing_key_at(i), buf_blob(&a->leaf_issuer_der), &a->leaf_der,
                         &em) == 0);
}

/* --- the fabric, as push.c sees it --- */

void sim_serve(struct fabric *f, const struct fabric_service *s) __asm__("__wrap_fabric_serve");
void sim_accept(struct fabric_stream *s, const struct fabric_stream_vtab *vtab,
                void *data) __asm__("__wrap_fabric_stream_accept");
int sim_send(struct fabric_stream *s, struct blob frame) __asm__("__wrap_fabric_stream_send");
void sim_reset(struct fabric_stream *s, int rc) __asm__("__wrap_fabric_stream_reset");
void sim_close(struct fabric_stream *s) __asm__("__wrap_fabric_stream_close");
const struct fabric_peer *sim_peer(const struct fabric_stream *s) __asm__(
    "__wrap_fabric_stream_peer");

void sim_refused(struct authority *a, enum refusal_what what, const struct fabric_peer *peer,
                 const char *service, int rc) __asm__("__wrap_refused_peer");

/* A member that this authority has not heard of yet, or no longer knows: the audit of refusals is no part of
 * this world. */
void sim_refused(struct authority *a, enum refusal_what what, const struct fabric_peer *peer,
                 const char *service, int rc)
{
    (void)a;
    (void)what;
    (void)peer;
    (void)service;
    (void)rc;
}

void sim_serve(struct fabric *f, const struct fabric_service *s)
{
    (void)f;
    current->service[(struct authority *)s->data - current->authority] = *s;
}

void sim_accept(struct fabric_stream *s, const struct fabric_stream_vtab *vtab, void *data)
{
    s->vtab = vtab;
    s->data = data;
}

int sim_send(struct fabric_stream *s, struct blob frame)
{
    secrets_seek(current->w, "a snapshot", frame);
    buf_clear(&s->frame);
    buf_add(&s->frame, frame.data, frame.len);
    return 0;
}

void sim_reset(struct fabric_stream *s, int rc)
{
    s->vtab = NULL;
    s->ended = true;
    s->rc = rc;
}

void sim_close(struct fabric_stream *s)
{
    sim_reset(s, -ERR_CLOSED);
}

const struct fabric_peer *sim_peer(const struct fabric_stream *s)
{
    return &s->peer;
}

/* --- a host --- */

static uint64_t now_ms(const struct world *w)
{
    return 1000 + w->now_us / MS;
}

static bool reaches(const struct world *w, const struct host *h, int i)
{
    const struct node *n = &w->nodes[i];
    return n->up && n->paused_until_us <= w->now_us && !h->cut[i];
}

/* Both ends forget it. */
static void drop(struct host *h)
{
    struct fabric_stream *s = h->stream;
    if (s == NULL) {
        return;
    }
    if (s->vtab != NULL) {
        s->vtab->closed(s, s->data, -ERR_CLOSED);
    }
    buf_fini(&s->frame);
    free(s);
    h->stream = NULL;
    h->beats = false;
    h->follows_us = 0;
}

static struct fabric_peer peer_of(const struct host *h)
{
    struct fabric_peer peer = {.authenticated = true,
                               .identity = {.node_id = h->who.id},
                               .version = FABRIC_VERSION_SUPPORTED};
    pki_fingerprint(h->who.key, peer.identity.fingerprint);
    return peer;
}

static void open_stream(struct world *w, struct host *h, const struct uuid *to)
{
    struct fabric_stream *s = xcalloc(1, sizeof *s);
    buf_init(&s->frame, CONFIG_SIGNED_MAX);
    s->peer = peer_of(h);
    while (!uuid_equal(&w->nodes[s->to].id, to)) {
        s->to++;
    }
    s->generation = w->nodes[s->to].generation;
    h->stream = s;
    h->heard_ms = now_ms(w);
    if (!reaches(w, h, s->to)) {
        return;
    }
    const struct config_subscribe msg = {
        .epoch = h->held == NULL ? 0 : h->held->body.epoch,
        .config_version = h->held == NULL ? 0 : h->held->body.config_version};
    struct buf frame;
    buf_init(&frame, 256);
    msg_encode(&config_subscribe_desc, &msg, &frame);
    secrets_clock(&w->nodes[s->to]);
    current->service[s->to].stream(&current->authority[s->to], s);
    if (s->vtab != NULL) {
        s->vtab->frame(s, s->data, buf_blob(&frame));
    }
    buf_fini(&frame);
}

static void run(struct world *w, struct host *h, const struct uplink_todo *todo)
{
    if (todo->close) {
        drop(h);
    }
    if (todo->open) {
        open_stream(w, h, &todo->to);
    }
    if (todo->heartbeat) {
        h->beats = true;
        h->beat_ms = now_ms(w);
    }
}

static void happened(struct world *w, struct host *h, enum uplink_event_kind kind, int rc)
{
    const struct uplink_event e = {.kind = kind,
                                   .now_ms = now_ms(w),
                                   .random = prng_u64(&w->hosts->rng),
                                   .rc = rc,
                                   .interval_ms = 15000};
    struct uplink_todo todo;
    uplink_step(&h->uplink, &e, &todo);
    run(w, h, &todo);
}

static void take(struct world *w, struct host *h, struct blob signed_config)
{
    struct config *c;
    struct errmsg em = ERRMSG_INIT;
    struct config_expect expect = {
        .trust = h->trust,
        .cluster_id = *recovery_cluster(w),
        .node_id = h->who.id,
        .epoch = h->held == NULL ? 0 : h->held->body.epoch,
        .version = h->held == NULL ? 0 : h->held->body.config_version,
        .held = h->held,
        .set = h->held == NULL ? NULL : &h->held->set,
        .now_ms = node_wall_ms(&w->nodes[0]),
    };
    pki_fingerprint(h->who.key, expect.fingerprint);
    int rc = config_verify(signed_config, &expect, &c, &em);
    if (rc == -ERR_ROLLBACK) {
        return;
    }
    if (rc != 0) {
        violate(w, "S17: a host refuses what an authority signed: %s", em.text);
        return;
    }
    config_free(h->held);
    h->held = c;
    pki_trust_clear_bans(h->trust);
    config_ban(c, &h->who.id, expect.fingerprint, h->trust);
}

static void forget(struct host *h)
{
    drop(h);
    config_free(h->held);
    pki_trust_free(h->trust);
    h->held = NULL;
    h->trust = NULL;
}

/* The state of this world lists every host of the owner's from the first, in use or not: a node is told of
 * those that are. */
static void tell_authorities(struct world *w, struct host *h)
{
    struct uuid ids[SIM_NODES_MAX];
    struct uplink_todo todo;
    size_t n = 0;
    uint32_t mask = 0;
    for (int i = 0; i < w->n; i++) {
        if (w->nodes[i].in_play && !members_gone(w, i)) {
            mask |= 1u << i;
            ids[n++] = w->nodes[i].id;
        }
    }
    if (mask != h->authorities) {
        h->authorities = mask;
        uplink_set_authorities(&h->uplink, ids, n, now_ms(w), prng_u64(&w->hosts->rng), &todo);
        run(w, h, &todo);
    }
}

/* It joins: another member takes the place of one that was expelled. */
static void join(struct world *w, struct host *h)
{
    struct errmsg em = ERRMSG_INIT;
    const struct uuid none = UUID_NIL;
    if (h->trust != NULL && !things_expelled(w->things, &h->who.id)) {
        return;
    }
    forget(h);
    if (!things_member(w->things, &w->hosts->rng, &h->who)) {
        return;
    }
    h->trust = pki_trust_new(recovery_cluster(w));
    CHECK(pki_trust_set_root(h->trust, recovery_root_der(w), &em) == 0);
    uplink_init(&h->uplink, 15000, &none, now_ms(w));
    h->authorities = 0;
}

static void hear(struct world *w, struct host *h)
{
    struct fabric_stream *s = h->stream;
    uint64_t now = now_ms(w);
    if (s == NULL) {
        return;
    }
    bool there = reaches(w, h, s->to);
    bool same = w->nodes[s->to].generation == s->generation;
    if (there && !same) {
        /* It started anew and knows no such session. */
        drop(h);
        happened(w, h, UPLINK_EV_CLOSED, -ERR_CLOSED);
        return;
    }
    h->heard_ms = there ? now : h->heard_ms;
    if (now - h->heard_ms >= DEAD_MS) {
        drop(h);
        happened(w, h, UPLINK_EV_CLOSED, -ERR_TIMEOUT);
        return;
    }
    if (there && s->frame.len > 0) {
        take(w, h, buf_blob(&s->frame));
        buf_clear(&s->frame);
    }
    if (there && (s->ended || s->vtab == NULL)) {
        int rc = s->rc;
        drop(h);
        happened(w, h, UPLINK_EV_CLOSED, rc);
        return;
    }
    if (h->beats && (there || now - h->beat_ms >= DEADLINE_MS)) {
        h->beats = false;
        happened(w, h, there ? UPLINK_EV_ACKED : UPLINK_EV_FAILED, there ? 0 : -ERR_TIMEOUT);
    }
}

/* --- S9 --- */

void hosts_revoked(struct world *w, const uint8_t key[32])
{
    struct hosts *all = w->hosts;
    if (all != NULL && all->revoked_count < REVOKED_MAX) {
        struct revoked *r = &all->revoked[all->revoked_count++];
        r->at_us = w->now_us;
        pki_fingerprint(key, r->fingerprint);
    }
}

static void check_revoked(struct world *w, const struct host *h, uint64_t before_us)
{
    const struct hosts *all = w->hosts;
    for (size_t i = 0; i < all->revoked_count; i++) {
        const struct revoked *r = &all->revoked[i];
        if (r->at_us <= before_us && !pki_trust_is_banned(h->trust, r->fingerprint)) {
            violate(w, "S9: a host lets in a key that was revoked %llu ms ago",
                    (unsigned long long)((w->now_us - r->at_us) / MS));
            return;
        }
    }
}

/* Whether its authority hears from the leader and had everything that was acknowledged by the last turn. */
static bool follows(const struct world *w, const struct host *h)
{
    struct core_status s;
    struct fsm_position at;
    if (h->stream == NULL || h->stream->vtab == NULL || !reaches(w, h, h->stream->to)) {
        return false;
    }
    const struct node *n = &w->nodes[h->stream->to];
    core_status(n->core, &s);
    fsm_position(n->fsm, &at);
    return s.quorum && at.index >= w->hosts->acked;
}

static void check(struct world *w, struct host *h)
{
    if (!follows(w, h)) {
        h->follows_us = 0;
        return;
    }
    h->follows_us = h->follows_us == 0 ? w->now_us : h->follows_us;
    if (w->now_us - h->follows_us >= WITHIN_US) {
        check_revoked(w, h, w->now_us - WITHIN_US);
    }
}

void hosts_check_end(struct world *w)
{
    for (int i = 0; w->hosts != NULL && i < HOSTS && !w->violated; i++) {
        struct host *h = &w->hosts->host[i];
        const struct node *leader = members_leader(w);
        const struct fabric_peer peer = peer_of(h);
        /* Who expelled it may never have heard that it worked. */
        if (h->trust == NULL || authority_tells(&w->hosts->authority[leader->i], &peer) != 0) {
            continue;
        }
        if (h->stream == NULL || h->follows_us == 0) {
            violate(w, "L3: host %d has no authority at the end", i);
            return;
        }
        check_revoked(w, h, w->now_us - WITHIN_US);
    }
}

/* --- turns --- */

static void at_the_next_turn(void *authority)
{
    (void)authority;
}

static void serve(struct world *w, int i)
{
    struct node *n = &w->nodes[i];
    struct authority *a = &w->hosts->authority[i];
    struct core_status s;
    if (!n->up || n->paused_until_us > w->now_us) {
        return;
    }
    if (a->core == NULL) { /* it has started */
        a->core = n->core;
        a->fsm = n->fsm;
        a->io = n->io; /* knows the epoch */
        core_status_brief(a->core, &s);
        a->loaded_index = s.last_index;
        a->state_known = false;
        a->core_env.want_flush = at_the_next_turn;
        a->serve = &w->hosts->serving[i];
        a->serve->node_config_seen = 0;
        a->serve->witness.done.have = false;
        a->serve->quorum_seen_ms = now_ms(w);
        LIST_INIT(&a->serve->subscribers);
        list_init(&a->serve->urgent);
        push_serve(a);
    }
    secrets_clock(n);
    state_look(a);
    sign_state(w, a);
    push_tick(a);
}

void hosts_gone(struct node *n)
{
    if (n->w->hosts != NULL) {
        struct authority *a = &n->w->hosts->authority[n->i];
        push_close(a);
        a->core = NULL;
    }
}

void hosts_event(struct world *w)
{
    struct hosts *all = w->hosts;
    bool calm = w->now_us >= w->calm_us;
    for (int i = 0; i < w->n; i++) {
        serve(w, i);
    }
    for (int i = 0; i < HOSTS && !w->violated; i++) {
        struct host *h = &all->host[i];
        int k = (int)prng_below(&all->rng, (uint64_t)w->n);
        h->cut[k] = h->cut[k] ? prng_below(&all->rng, 10) != 0 : prng_below(&all->rng, 100) == 0;
        if (calm) {
            memset(h->cut, 0, sizeof h->cut);
        }
        join(w, h);
        if (h->trust != NULL) {
            tell_authorities(w, h);
            hear(w, h);
            happened(w, h, UPLINK_EV_TICK, 0);
            check(w, h);
        }
    }
    all->acked = w->newest->max_acked_index;
    (void)world_schedule(w, TURN_US, EV_HOSTS, -1);
}

void hosts_new(struct world *w)
{
    struct prng rng;
    prng_seed(&rng, ~w->seed);
    bool wanted = prng_below(&rng, 1000) < WORLDS || (w->has & WORLD_HOSTS) != 0;
    if (!wanted || recovery_begins(w)) {
        return;
    }
    w->hosts = xcalloc(1, sizeof *w->hosts);
    w->hosts->w = w;
    w->hosts->rng = rng;
    current = w->hosts;
    for (int i = 0; i < w->n; i++) {
        struct authority *a = &w->hosts->authority[i];
        a->cfg.cluster_id = *recovery_cluster(w);
        a->cfg.node_id = w->nodes[i].id;
        a->cfg.node_key = key_at(i);
        certify(w, i, a);
        buf_init(&w->hosts->serving[i].witness.done.statement, WITNESS_STATEMENT_MAX);
        buf_init(&w->hosts->serving[i].witness.done.signatures, CONFIG_WITNESS_MAX);
    }
    (void)world_schedule(w, TURN_US, EV_HOSTS, -1);
}

void hosts_free(struct world *w)
{
    for (int i = 0; w->hosts != NULL && i < w->n; i++) {
        buf_fini(&w->hosts->authority[i].leaf_der);
        buf_fini(&w->hosts->authority[i].leaf_issuer_der);
        buf_fini(&w->hosts->serving[i].witness.done.statement);
        buf_fini(&w->hosts->serving[i].witness.done.signatures);
        merkle_unref(w->hosts->serving[i].witness.done.tree);
    }
    for (int i = 0; w->hosts != NULL && i < HOSTS; i++) {
        forget(&w->hosts->host[i]);
    }
    free(w->hosts);
    current = NULL;
}
