/* Opening, closing, and the turn.
 *
 * fabric_close tells the peers and closes the handles. The last handle's callback ends what is pending with
 * -ERR_CANCELED, frees everything and calls the user's cb. */
#include "fabric/fabric_impl.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/os/timer.h"

#include <errno.h>

#define LATE_NS (300 * NS_PER_MS)
#define SUSPECT_MARGIN_NS (200 * NS_PER_MS)
#define SOURCES_MAX 16384
#define STRANGERS_NS (20 * 1000ULL) /* of a turn */

/* What a turn does for strangers: one of these kinds. */
enum { STRANGERS_ANSWERS, STRANGERS_EVENTS, STRANGERS_HANDSHAKES, STRANGERS_KINDS };

void fabric_tick(struct fabric *f)
{
    f->now_ns = clock_mono_ns();
}

void fabric_note_pause(struct fabric *f, uint64_t slept_ns)
{
    log_debug(LOG_FABRIC, "event loop was delayed", "ms=%llu",
              (unsigned long long)(slept_ns / NS_PER_MS));
    f->woke_ns = f->now_ns;
    f->grace_until_ns = f->now_ns + fabric_idle_keepalive_ms(f) * 2 * NS_PER_MS;
    f->pauses[f->pause_count++ % OWN_PAUSES] = (struct own_pause){.woke_ns = f->now_ns,
                                                                  .slept_ns = slept_ns};
}

uint64_t fabric_slept_since(const struct fabric *f, uint64_t from_ns)
{
    uint64_t slept_ns = 0;
    for (size_t i = 0; i < OWN_PAUSES; i++) {
        const struct own_pause *p = &f->pauses[i];
        if (p->woke_ns > from_ns) {
            uint64_t since_ns = p->woke_ns - from_ns;
            slept_ns += p->slept_ns < since_ns ? p->slept_ns : since_ns;
        }
    }
    return slept_ns;
}

/* --- events --- */

void event_init(struct event *e, void (*run)(struct event *e))
{
    list_init(&e->link);
    e->run = run;
    e->of_guest = false;
}

void event_post(struct fabric *f, struct event *e)
{
    if (list_empty(&e->link)) {
        list_add(e->of_guest ? &f->guest_events : &f->events, &e->link);
    }
}

void event_cancel(struct event *e)
{
    list_del(&e->link);
}

static void run_first(struct link *events)
{
    struct event *e = container_of(events->next, struct event, link);
    list_del(&e->link);
    e->run(e);
}

/* Runs the events posted so far. Those that they post wait for the next turn. */
static void run_events(struct link *posted)
{
    struct link now;
    list_init(&now);
    list_splice(&now, posted);
    while (!list_empty(&now)) {
        run_first(&now);
    }
}

static void run_guest_events(struct fabric *f, uint64_t end_ns)
{
    while (!f->closing && !list_empty(&f->guest_events) && f->now_ns < end_ns) {
        run_first(&f->guest_events);
        fabric_tick(f);
    }
}

/* --- the turn --- */

enum pass { PASS_RELAYED, PASS_CONTROL, PASS_BULK, PASS_STRANGER };

static enum pass pass_of(const struct session *ss)
{
    if (!ss->dialled && (ss->half_open || ss->kind == KIND_ENROLL)) {
        return PASS_STRANGER;
    }
    return ss->path.relayed ? PASS_RELAYED : ss->kind == KIND_BULK ? PASS_BULK : PASS_CONTROL;
}

static void write_pass(struct link *dirty, enum pass pass)
{
    struct link later;
    list_init(&later);
    while (!list_empty(dirty)) {
        struct session *ss = container_of(dirty->next, struct session, dirty_link);
        list_del(&ss->dirty_link);
        if (pass_of(ss) != pass) {
            list_add(&later, &ss->dirty_link);
        } else if (!session_write(ss)) {
            session_dirty(ss);
            break;
        }
    }
    list_splice(dirty, &later);
}

static void write_strangers(struct fabric *f, uint64_t end_ns)
{
    while (!list_empty(&f->dirty_strangers) && f->now_ns < end_ns) {
        struct session *ss = container_of(f->dirty_strangers.next, struct session, dirty_link);
        list_del(&ss->dirty_link);
        if (!session_write(ss)) {
            session_dirty(ss);
            break;
        }
        fabric_tick(f);
    }
    endpoint_flush(f);
}

/* Strangers' sessions are sorted together with the others, because some strangers have become members since the last
 * time. */
static void write_dirty(struct fabric *f)
{
    struct link dirty;
    list_init(&dirty);
    list_splice(&dirty, &f->dirty_strangers);
    list_splice(&dirty, &f->dirty);
    /* Relayed sessions are first, because their packets go into the queues of others. */
    write_pass(&dirty, PASS_RELAYED);
    list_splice(&dirty, &f->dirty);
    write_pass(&dirty, PASS_CONTROL);
    endpoint_flush(f);
    if (!list_empty(&dirty)) {
        write_pass(&dirty, PASS_BULK);
        endpoint_flush(f);
    }
    list_splice(&f->dirty_strangers, &dirty);
}

/* Hosts that showed no certificate, or none yet, are served last, and each turn does only one kind of work for them:
 * it sends their answers, runs their events, or takes their handshakes. Their next turn is soon, and members wait for
 * no more than this one. At least one thing is done in a turn, or a busy node would let nobody join. */
static void serve_strangers(struct fabric *f)
{
    fabric_tick(f);
    uint64_t end_ns = f->now_ns + STRANGERS_NS;
    for (int i = 0; i < STRANGERS_KINDS; i++) {
        f->strangers_turn = (f->strangers_turn + 1) % STRANGERS_KINDS;
        if (f->strangers_turn == STRANGERS_ANSWERS && !list_empty(&f->dirty_strangers) &&
            !f->ep.blocked) {
            write_strangers(f, end_ns);
            return;
        }
        if (f->strangers_turn == STRANGERS_EVENTS && !list_empty(&f->guest_events)) {
            run_guest_events(f, end_ns);
            return;
        }
        if (f->strangers_turn == STRANGERS_HANDSHAKES && endpoint_can_serve(f)) {
            endpoint_serve_waiting(f, end_ns);
            return;
        }
    }
}

static void reap(struct fabric *f)
{
    while (!list_empty(&f->dead)) {
        session_free(container_of(f->dead.next, struct session, link));
    }
}

static void nothing_idle(uv_idle_t *h)
{
    (void)h;
}

static void nothing_timer(uv_timer_t *h)
{
    (void)h;
}

static void on_poll(uv_poll_t *h, int status, int events);

static void arm(struct fabric *f)
{
    bool to_write = !list_empty(&f->dirty) || !list_empty(&f->dirty_strangers);
    bool work = !list_empty(&f->events) || !list_empty(&f->guest_events) || endpoint_can_serve(f) ||
                (to_write && !f->ep.blocked);
    if (work) {
        (void)uv_idle_start(&f->idle, nothing_idle);
    } else {
        (void)uv_idle_stop(&f->idle);
    }
    int events = UV_READABLE | (f->ep.blocked ? UV_WRITABLE : 0);
    if (events != f->ep.polled) { /* else each turn would cost a system call */
        f->ep.polled = events;
        (void)uv_poll_start(f->ep.poll, events, on_poll);
    }
    const struct timer *first = timers_first(f);
    uint64_t at = first != NULL ? first->at_ns : UINT64_MAX;
    at = at > f->now_ns
             ? at
             : f->now_ns; /* a time that has passed already does not show that we did not run */
    /* The same moment may have to be met more exactly than before: data that waits for the pacing of a packet already
     * sent must not wait for the millisecond that was good enough for an empty queue. */
    bool precise = first != NULL && first->precise;
    if (at == f->armed_ns && precise == f->armed_precise &&
        uv_is_active((uv_handle_t *)&f->timer)) {
        return;
    }
    f->armed_ns = at;
    f->armed_precise = precise;
    if (at == UINT64_MAX) {
        (void)uv_timer_stop(&f->timer);
        return;
    }
    uint64_t wait_ns = at > f->now_ns ? at - f->now_ns : 0;
    if (precise) {
        fine_timer_set(f->fine, wait_ns);
    }
    uv_update_time(f->loop);
    (void)uv_timer_start(&f->timer, nothing_timer, (wait_ns + NS_PER_MS - 1) / NS_PER_MS, 0);
}

static void turn(struct fabric *f)
{
    fabric_tick(f);
    if (f->armed_ns != UINT64_MAX && f->now_ns > f->armed_ns + LATE_NS) {
        fabric_note_pause(f, f->now_ns - f->armed_ns);
    }
    timers_run(f);
    run_events(&f->events);
    if (f->closing) {
        return;
    }
    fabric_tick(f);
    write_dirty(f);
    serve_strangers(f);
    timers_run(f); /* a short pacing interval has ended during the write, and needs no wake-up */
    if (f->closing) {
        return;
    }
    reap(f);
    arm(f);
}

static void on_prepare(uv_prepare_t *h)
{
    struct fabric *f = h->data;
    if (!f->closing) {
        turn(f);
    }
}

static void on_poll(uv_poll_t *h, int status, int events)
{
    struct fabric *f = h->data;
    if (f->closing) {
        return;
    }
    if (status < 0) {
        peer_exit_poll_failed(f, f->ep.fd);
    }
    if (status < 0 || (events & UV_WRITABLE) != 0) {
        fabric_tick(f);
        endpoint_flush(f);
    }
    if (status < 0 || (events & UV_READABLE) != 0) {
        receiver_read(f, false);
    }
}

static void on_handshake_poll(uv_poll_t *h, int status, int events)
{
    struct fabric *f = h->data;
    (void)events;
    if (!f->closing) {
        if (status < 0) {
            peer_exit_poll_failed(f, f->ep.handshake_fd);
        }
        receiver_read_handshakes(f);
    }
}

static void on_spare_poll(uv_poll_t *h, int status, int events)
{
    struct fabric *f = h->data;
    (void)events;
    if (!f->closing) {
        if (status < 0) {
            peer_exit_poll_failed(f, f->ep.spare_fd);
        }
        receiver_read(f, true);
    }
}

static void watch_socket(struct fabric *f, int fd, uv_poll_t **poll, uv_poll_cb cb)
{
    if (fd < 0 || f->closing) {
        return;
    }
    if (*poll == NULL) {
        *poll = xcalloc(1, sizeof **poll);
        CHECK(uv_poll_init_socket(f->loop, *poll, (uv_os_sock_t)fd) == 0);
        (*poll)->data = f;
        f->open_handles++;
    }
    (void)uv_poll_start(*poll, UV_READABLE, cb);
}

void fabric_watch_sockets(struct fabric *f)
{
    f->ep.polled = UV_READABLE;
    watch_socket(f, f->ep.spare_fd, &f->ep.spare_poll, on_spare_poll);
    watch_socket(f, f->ep.fd, &f->ep.poll, on_poll);
    watch_socket(f, f->ep.handshake_fd, &f->ep.handshake_poll, on_handshake_poll);
}

static void on_poll_closed(uv_handle_t *h)
{
    struct fabric *f = h->data;
    free(h);
    fabric_let_go(f);
}

void fabric_unwatch_socket(uv_poll_t **poll)
{
    if (*poll != NULL) {
        uv_close((uv_handle_t *)*poll, on_poll_closed);
        *poll = NULL;
    }
}

static void on_datagrams(struct event *e)
{
    struct fabric *f = container_of(e, struct fabric, datagram_event);
    while (!list_empty(&f->datagrams)) {
        struct datagram *d = container_of(f->datagrams.next, struct datagram, link);
        list_del(&d->link);
        f->datagram_count--;
        if (!f->closing && f->datagram_cb != NULL) {
            f->datagram_cb(f->datagram_data, &d->from, blob_of(d->data, d->len));
        }
        free(d);
    }
}

void fabric_note_refusal(struct fabric *f, const struct fabric_peer *peer, int rc,
                         struct blob service)
{
    if (f->cfg.refused == NULL || f->refusal_count == ARRAY_SIZE(f->refusals)) {
        return;
    }
    struct fabric_refusal *r = &f->refusals[f->refusal_count++];
    *r = (struct fabric_refusal){.peer = *peer, .rc = rc};
    CHECK(service.len < sizeof r->service);
    memcpy(r->service, service.data, service.len);
    event_post(f, &f->refusal_event);
}

static void on_refusals(struct event *e)
{
    struct fabric *f = container_of(e, struct fabric, refusal_event);
    for (size_t i = 0; i < f->refusal_count && !f->closing; i++) {
        f->cfg.refused(f->cfg.data, &f->refusals[i]);
    }
    f->refusal_count = 0;
}

/* --- open, close --- */

static uint32_t or_default(uint32_t v, uint32_t fallback)
{
    return v != 0 ? v : fallback;
}

static void fill_defaults(struct fabric_config *c)
{
    struct fabric_limits *l = &c->limits;
    c->keepalive_ms = or_default(c->keepalive_ms, 1000);
    c->dead_ms = or_default(c->dead_ms, 4000);
    c->alive_ms = or_default(c->alive_ms, 300000);
    l->sessions_max = or_default(l->sessions_max, 40000);
    l->crowded_sessions = or_default(l->crowded_sessions, 64);
    l->half_open_max = or_default(l->half_open_max, 1024);
    l->retry_above = or_default(l->retry_above, 16);
    l->streams_per_session = or_default(l->streams_per_session, 4096);
    l->handshakes_per_turn = or_default(l->handshakes_per_turn, 1);
    l->enroll_sessions_max = or_default(l->enroll_sessions_max, 2048);
    l->enroll_per_second = or_default(l->enroll_per_second, 64);
    if (l->queue_bytes_max == 0) {
        l->queue_bytes_max = 8u << 20;
    }
    l->window_budget = or_default(l->window_budget, 512u << 20);
    if (l->udp_payload_max == 0 || l->udp_payload_max > TX_PACKET_MAX) {
        l->udp_payload_max = 8952;
    } else if (l->udp_payload_max < NGTCP2_MAX_UDP_PAYLOAD_SIZE) {
        l->udp_payload_max = NGTCP2_MAX_UDP_PAYLOAD_SIZE;
    }
}

static void open_sources(struct fabric *f)
{
    struct source_limit_config c = {
        .per_second = f->cfg.limits.enroll_per_second,
        .sessions_max = (f->cfg.limits.enroll_sessions_max + 1) / 2,
        .half_open_max = (f->cfg.limits.half_open_max + 7) / 8,
        .sources_max = SOURCES_MAX,
    };
    rng_bytes(&c.key, sizeof c.key);
    f->sources = source_limit_new(&c);
}

static void free_fabric(struct fabric *f)
{
    nat_fini(f);
    relay_fini(f);
    handshake_thread_free(f->handshakes);
    tls_fini(f);
    endpoint_forget_waiting(f);
    endpoint_fini(f);
    source_limit_free(f->sources);
    free(f->timers.item);
    pki_wipe(f->cfg.reset_secret, sizeof f->cfg.reset_secret);
    free(f);
}

int fabric_open(const struct fabric_config *config, struct fabric **ret, struct errmsg *em)
{
    CHECK(config->loop != NULL && config->trust != NULL);
    struct fabric *f = xcalloc(1, sizeof *f);
    f->cfg = *config;
    fill_defaults(&f->cfg);
    f->loop = config->loop;
    f->armed_ns = UINT64_MAX;
    f->suspect_margin_ns = SUSPECT_MARGIN_NS;
    list_init(&f->events);
    list_init(&f->guest_events);
    list_init(&f->sessions);
    list_init(&f->dirty);
    list_init(&f->dirty_strangers);
    list_init(&f->dead);
    list_init(&f->streams);
    list_init(&f->datagrams);
    list_init(&f->kept);
    backlog_init(&f->ep.backlog);
    event_init(&f->datagram_event, on_datagrams);
    event_init(&f->refusal_event, on_refusals);
    open_sources(f);
    fabric_tick(f);
    relay_init(f);
    dormancy_init(f);
    proof_init(f);
    resume_init(f);
    holding_init(f);
    where_init(f);
    nat_init(f);
    int rc = endpoint_open(f, em);
    if (rc == 0) {
        rc = tls_init(f, em);
    }
    if (rc == 0) {
        f->fine = fine_timer_new(f->loop);
        if (f->fine == NULL) {
            rc = errmsg_set(em, -ERR_IO, "timerfd: %s", strerror(errno));
        }
    }
    if (rc != 0) {
        free_fabric(f);
        return rc;
    }
    (void)uv_prepare_init(f->loop, &f->prepare);
    (void)uv_idle_init(f->loop, &f->idle);
    (void)uv_timer_init(f->loop, &f->timer);
    f->handshakes = handshake_thread_new(f);
    f->open_handles = 5;
    f->prepare.data = f->idle.data = f->timer.data = f;
    (void)uv_prepare_start(&f->prepare, on_prepare);
    fabric_watch_sockets(f);
    follow_init(f);
    sweep_start(f);
    *ret = f;
    return 0;
}

static void finish_close(struct fabric *f)
{
    /* Users may call the fabric from these callbacks. With `closing` set such calls do nothing, but they may post
     * events. */
    for (struct link *l = f->streams.next; l != &f->streams; l = l->next) {
        struct fabric_stream *s = container_of(l, struct fabric_stream, all_link);
        s->ss = NULL;
        s->qs_gone = true;
        s->paused = false;
        stream_end(s, -ERR_CANCELED);
        event_post(f, &s->event);
    }
    while (!list_empty(&f->events) || !list_empty(&f->guest_events)) {
        run_events(&f->events);
        run_events(&f->guest_events);
    }
    CHECK(list_empty(&f->streams));
    list_splice(&f->dead, &f->sessions);
    reap(f);
    peer_clear_all(f);
    void (*cb)(void *data) = f->close_cb;
    void *data = f->close_data;
    if (cb != NULL) {
        cb(data);
    }
    free_fabric(f);
}

void fabric_let_go(struct fabric *f)
{
    if (--f->open_handles == 0) {
        finish_close(f);
    }
}

static void on_handle_closed(uv_handle_t *h)
{
    fabric_let_go(h->data);
}

static void on_fine_timer_closed(void *f)
{
    fabric_let_go(f);
}

void fabric_close(struct fabric *f, void (*cb)(void *data), void *data)
{
    CHECK(!f->closing);
    f->closing = true;
    f->close_cb = cb;
    f->close_data = data;
    for (struct link *l = f->sessions.next, *next; l != &f->sessions; l = next) {
        next = l->next;
        session_close(container_of(l, struct session, link), FABRIC_CLOSE_SHUTDOWN, -ERR_CANCELED);
    }
    endpoint_flush(f);
    carried_close(f);
    handshake_thread_stop(f->handshakes, fabric_let_go);
    receiver_end_group(&f->ep.receivers[false]);
    receiver_end_group(&f->ep.receivers[true]);
    fabric_unwatch_socket(&f->ep.poll);
    fabric_unwatch_socket(&f->ep.handshake_poll);
    fabric_unwatch_socket(&f->ep.spare_poll);
    fine_timer_close(f->fine, on_fine_timer_closed, f);
    uv_close((uv_handle_t *)&f->prepare, on_handle_closed);
    uv_close((uv_handle_t *)&f->idle, on_handle_closed);
    uv_close((uv_handle_t *)&f->timer, on_handle_closed);
}

void fabric_kill(struct fabric *f)
{
    f->mute = true;
}

/* --- the rest of the interface --- */

int fabric_set_identity(struct fabric *f, const struct blob *chain, size_t count,
                        const struct pki_key *key, struct errmsg *em)
{
    int rc = tls_set_identity(f, chain, count, key, em);
    if (rc == 0) {
        peer_kick_all(f);
    }
    return rc;
}

/* Judges a session that is up by what is trusted now. 0: it stays; else the error with which it ends. */
static int standing_of(const struct session *ss)
{
    const struct fabric_config *cfg = &ss->f->cfg;
    const struct pki_identity *who = &ss->who.identity;
    struct errmsg em = ERRMSG_INIT;
    if (!ss->who.authenticated) {
        return 0;
    }
    if (pki_trust_is_banned(cfg->trust, who->fingerprint) ||
        pki_trust_is_banned(cfg->trust, who->issuer_fingerprint)) {
        return -ERR_REVOKED;
    }
    /* The session ends, and a new handshake decides afresh, when the peer's authority was retired or the peer was
     * disabled or enabled. A peer whose root was retired has a certificate under the new root by now, or has none. */
    if ((who->authority && pki_trust_is_retired(cfg->trust, who->issuer_fingerprint)) ||
        ss->suspended != pki_trust_is_suspended(cfg->trust, who->fingerprint) ||
        !pki_trust_has_root(cfg->trust, who->root_fingerprint)) {
        return -ERR_CLOSED;
    }
    bool admitted = ss->kind == KIND_ENROLL || cfg->admit == NULL ||
                    cfg->admit(cfg->data, who, &em) >= 0;
    return admitted ? 0 : -ERR_NOT_WITNESSED;
}

int session_recheck(struct session *ss)
{
    const int rc = standing_of(ss);
    if (rc != 0) {
        session_close(ss, rc == -ERR_REVOKED ? FABRIC_CLOSE_REVOKED : FABRIC_CLOSE_AGAIN, rc);
    }
    return rc;
}

size_t fabric_recheck(struct fabric *f)
{
    size_t revoked = 0;
    for (struct link *l = f->sessions.next, *next; l != &f->sessions; l = next) {
        next = l->next;
        struct session *ss = container_of(l, struct session, link);
        if (ss->state != SESSION_UP) {
            ss->recheck_due = ss->who.authenticated;
        } else if (session_recheck(ss) == -ERR_REVOKED) {
            revoked++;
        }
    }
    resume_recheck(f);
    return revoked;
}

uint32_t fabric_enroll_wait_ms(const struct fabric *f, const struct addr *from)
{
    return source_limit_wait_ms(f->sources, from, fabric_now_ms(f));
}

void fabric_enroll_failed(struct fabric *f, const struct addr *from)
{
    source_limit_charge(f->sources, from, SOURCE_FAILURE_COST, fabric_now_ms(f));
}

void fabric_local_addr(const struct fabric *f, struct addr *ret)
{
    *ret = f->ep.bound;
}

void fabric_serve(struct fabric *f, const struct fabric_service *svc)
{
    CHECK(f->service_count < ARRAY_SIZE(f->services));
    CHECK(strlen(svc->name) <= 32 && (svc->request == NULL) != (svc->stream == NULL));
    f->services[f->service_count++] = *svc;
    f->enroll_served = f->enroll_served || (svc->flags & FABRIC_SVC_ENROLL) != 0;
}

void fabric_withdraw(struct fabric *f, const void *data)
{
    for (size_t i = 0; i < f->service_count; i++) {
        if (f->services[i].data == data) {
            f->services[i].flags |= FABRIC_SVC_WITHDRAWN;
        }
    }
}

const struct fabric_service *fabric_service_find(const struct fabric *f, struct blob name)
{
    for (size_t i = 0; i < f->service_count; i++) {
        if (blob_equal(blob_str(f->services[i].name), name)) {
            return &f->services[i];
        }
    }
    return NULL;
}

void fabric_on_datagram(struct fabric *f, fabric_datagram_cb cb, void *data)
{
    f->datagram_cb = cb;
    f->datagram_data = data;
}

void fabric_counters(const struct fabric *f, struct fabric_counters *ret)
{
    *ret = f->counters;
    ret->half_open = f->half_open;
}
