/* Each input becomes an event for the peer's state machine, and run_step() carries out the actions.
 *
 *     nat_session_check   a relayed session is in use: BEGIN; the round's session is direct: DIRECT
 *     on_round_request    REQUEST; the reply to START waits until the observers have answered
 *     on_call_done        REPLY, OBSERVED, OBSERVERS_DONE; a call that outlived its round is ignored
 *     nat_receive         PROBE
 *     nat_session_end     ABORT
 *     on_withdrawal       WITHDRAWN
 *
 * The permission is checked before every step of a running round, so a new deny intent stops the probes at once. */
#include "fabric/nat/driver.h"

#include "base/log.h"
#include "base/net/place.h"
#include "fabric/fabric_impl.h"
#include "fabric/nat/observer.h"
#include "fabric/nat/round.h"

#define ROUND_SERVICE "nat.round"
#define WITHDRAW_SERVICE "nat.withdraw"
#define RUNNING_MAX 64
#define WITHDRAW_MS 60000
#define IN_USE_NS (3000 * NS_PER_MS)

/* The fabric's resources for the round in one role. */
struct nat_run {
    struct link link; /* in nat_driver.running */
    struct nat_entry *entry;
    enum nat_role role;
    struct session *ss;        /* NULL: no round is running */
    struct fabric_request *rq; /* responder: the request that awaits its reply */
    struct timer timer;
    uint64_t serial;
    size_t observers; /* that have not answered yet */
};

struct nat_entry {
    UT_hash_handle hh;
    struct fabric *f;
    struct uuid id;
    struct nat_peer state;
    struct nat_run run[NAT_ROLES];
};

struct nat_call {
    struct fabric_call call;
    struct fabric *f;
    struct uuid peer_id;
    enum nat_role role;
    uint64_t serial;
    bool to_observer;
    bool from_spare_port;
};

static void run_step(struct nat_run *run, struct nat_event event);

/* --- entries --- */

static struct nat_entry *find_entry(const struct fabric *f, const struct uuid *id)
{
    struct nat_entry *entry = NULL;
    HASH_FIND(hh, f->nat.entries, id->b, sizeof id->b, entry);
    return entry;
}

static void on_deadline(struct timer *t)
{
    run_step(container_of(t, struct nat_run, timer), (struct nat_event){.type = NAT_EV_TIMER});
}

static struct nat_entry *get_entry(struct fabric *f, const struct uuid *id)
{
    struct nat_entry *entry = find_entry(f, id);
    if (entry != NULL) {
        return entry;
    }
    entry = xcalloc(1, sizeof *entry);
    entry->f = f;
    entry->id = *id;
    for (int role = 0; role < NAT_ROLES; role++) {
        entry->run[role] = (struct nat_run){
            .entry = entry, .role = (enum nat_role)role, .timer.run = on_deadline};
        list_init(&entry->run[role].link);
    }
    HASH_ADD(hh, f->nat.entries, id.b, sizeof entry->id.b, entry);
    return entry;
}

static struct nat_run *run_of(struct nat_entry *entry, const struct session *ss)
{
    return &entry->run[ss->dialled ? NAT_INITIATOR : NAT_RESPONDER];
}

static void detach_session(struct nat_run *run)
{
    struct fabric *f = run->entry->f;
    if (run->rq != NULL) {
        fabric_answer(run->rq, -ERR_CANCELED, blob_of(NULL, 0));
        run->rq = NULL;
    }
    if (run->ss != NULL) {
        timer_stop(f, &run->timer);
        list_del(&run->link);
        f->nat.running_count--;
        run->ss = NULL;
    }
}

static void attach_session(struct nat_run *run, struct session *ss)
{
    struct nat_driver *nat = &ss->f->nat;
    detach_session(run);
    run->ss = ss;
    run->serial = ++nat->last_serial;
    list_add(&nat->running, &run->link);
    nat->running_count++;
}

/* Whether the peer may learn this node's public address. Each end decides by its own signed configuration. */
static int check_permission(const struct peer *p)
{
    const struct fabric_overlay *o = &p->f->relay.vtab;
    if (!p->f->relay.on || !uuid_is_nil(&p->pin) || !peer_may_talk(p) || !peer_may_direct(p)) {
        return -ERR_DENIED;
    }
    const bool known = p->addr_count > 0 ||
                       (o->shares_lease != NULL && o->shares_lease(o->data, &p->id));
    return known ? 0 : -ERR_NO_GRANT;
}

static struct nat_event abort_event(int permission_rc)
{
    return (struct nat_event){.type = NAT_EV_ABORT,
                              .outcome = permission_rc == -ERR_DENIED ? NAT_DENIED : NAT_NO_LEASE};
}

/* --- calls --- */

/* A peer must not aim probes at the other services of this host. */
static int decode_peer_message(struct blob body, struct nat_message *ret)
{
    struct addr own[OWN_ADDRESSES_MAX];
    const int rc = nat_message_decode(body, ret);
    if (rc != 0 || ret->candidates.count == 0) {
        return rc;
    }
    const size_t own_count = place_own_addresses(own);
    const struct nat_candidates offered = ret->candidates;
    ret->candidates.count = 0;
    for (size_t i = 0; i < offered.count; i++) {
        if (place_of(&offered.at[i], own, own_count) == PLACE_ELSEWHERE) {
            nat_candidates_add(&ret->candidates, &offered.at[i]);
        }
    }
    return 0;
}

static void on_observer_reply(struct nat_run *run, bool from_spare_port, int rc, struct blob body)
{
    struct nat_message m;
    if (rc == 0 && nat_message_decode(body, &m) == 0) {
        if (from_spare_port && m.candidates.count > 0) { /* Most routers preserve the main port. */
            addr_set_port(&m.candidates.at[0], addr_port(&run->entry->f->ep.bound));
            m.inferred = true;
        }
        run_step(run, (struct nat_event){.type = NAT_EV_OBSERVED, .message = &m});
    }
    if (--run->observers == 0) {
        run_step(run, (struct nat_event){.type = NAT_EV_OBSERVERS_DONE});
    }
}

static void on_call_done(struct fabric_call *call, int rc, struct blob body)
{
    struct nat_call *c = call->data;
    struct nat_entry *entry = find_entry(c->f, &c->peer_id);
    struct nat_run *run = entry != NULL ? &entry->run[c->role] : NULL;
    struct nat_message m;
    const bool current = run != NULL && run->ss != NULL && run->serial == c->serial;
    if (current && c->to_observer) {
        on_observer_reply(run, c->from_spare_port, rc, body);
    } else if (current) {
        rc = rc != 0 ? rc : decode_peer_message(body, &m);
        run_step(run, (struct nat_event){.type = NAT_EV_REPLY, .rc = rc, .message = &m});
    }
    free(c);
}

/* observer: NULL for a call to the peer. */
static struct fabric_call *new_call(const struct nat_run *run, const struct session *observer)
{
    struct nat_call *c = xmalloc(sizeof *c);
    *c = (struct nat_call){.call = {.data = c, .routine = true},
                           .f = run->entry->f,
                           .peer_id = run->entry->id,
                           .role = run->role,
                           .serial = run->serial,
                           .to_observer = observer != NULL,
                           .from_spare_port = observer != NULL && observer->src.spare};
    return &c->call;
}

/* --- actions --- */

static void ask_observers(struct nat_run *run)
{
    struct session *observers[NAT_OBSERVERS_MAX];
    struct fabric *f = run->entry->f;
    run->observers = nat_find_observers(f, observers);
    for (size_t i = 0; i < run->observers; i++) {
        rpc_call_on(observers[i], new_call(run, observers[i]), NAT_OBSERVE_SERVICE,
                    blob_of(NULL, 0), NAT_MESSAGE_MAX, NAT_OBSERVE_MS, on_call_done);
    }
    if (run->observers == 0) {
        timer_set(f, &run->timer, f->now_ns);
    }
}

static void send_message(struct nat_run *run, const struct nat_message *m)
{
    AUTO_BUF(out, NAT_MESSAGE_MAX);
    nat_message_encode(m, &out);
    if (run->role == NAT_INITIATOR) {
        rpc_call_on(run->ss, new_call(run, NULL), ROUND_SERVICE, buf_blob(&out), NAT_MESSAGE_MAX,
                    NAT_CALL_MS, on_call_done);
    } else {
        fabric_answer(run->rq, 0, buf_blob(&out));
        run->rq = NULL;
    }
}

static void send_probes(struct fabric *f, const struct nat_actions *a, const struct source *src)
{
    struct source from = src != NULL ? *src : (struct source){.family = 0};
    from.ttl = a->probe_ttl;
    for (size_t i = 0; i < a->probe_to.count; i++) {
        struct addr to;
        if (endpoint_map(f, &a->probe_to.at[i], &to) == 0) {
            endpoint_send_copy(f, &to, &from, a->probe, sizeof a->probe);
        }
    }
}

static void record_outcome(const struct nat_entry *entry)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&entry->id, id);
    entry->f->relay.counters.nat_rounds[entry->state.outcome]++;
    log_debug(LOG_FABRIC, "NAT traversal ended", "peer=%s outcome=%s", id,
              nat_outcome_slugs[entry->state.outcome]);
}

/* src: the local address at which a probe arrived, so that the reply leaves from it; NULL for other events. */
static void run_step_from(struct nat_run *run, struct nat_event event, const struct source *src)
{
    struct nat_entry *entry = run->entry;
    struct fabric *f = entry->f;
    struct nat_actions actions;
    const bool ends = event.type == NAT_EV_ABORT || event.type == NAT_EV_DIRECT;
    const int rc = run->ss != NULL && !ends ? check_permission(run->ss->peer) : 0;
    event = rc == 0 ? event : abort_event(rc);
    event.role = run->role;
    event.now_ms = fabric_now_ms(f);
    nat_peer_step(&entry->state, &event, &actions);
    if (actions.ended) {
        record_outcome(entry);
    }
    if (actions.refuse_rc != 0) {
        fabric_answer(run->rq, actions.refuse_rc, blob_of(NULL, 0));
        run->rq = NULL;
    }
    const struct nat_round *round = &entry->state.round[run->role];
    if (round->state == NAT_IDLE) {
        detach_session(run);
        return;
    }
    timer_set(f, &run->timer, round->deadline_ms * NS_PER_MS);
    send_probes(f, &actions, src);
    if (actions.send) {
        send_message(run, &actions.message);
    }
    if (actions.observe) {
        ask_observers(run);
    }
    if (actions.migrate) {
        path_want_direct(run->ss);
    }
}

static void run_step(struct nat_run *run, struct nat_event event)
{
    run_step_from(run, event, NULL);
}

/* For the events without a role, which cause no actions. */
static void notify(struct nat_entry *entry, struct nat_event event)
{
    struct nat_actions none;
    event.now_ms = fabric_now_ms(entry->f);
    nat_peer_step(&entry->state, &event, &none);
}

static void interrupt_round(struct nat_run *run)
{
    if (run->ss != NULL) {
        run_step(run, (struct nat_event){.type = NAT_EV_ABORT, .outcome = NAT_INTERRUPTED});
    }
}

/* --- the host's network --- */

static bool is_same_source(const struct addr *a, const struct addr *b)
{
    return a->len == b->len && (a->len == 0 || addr_equal(a, b));
}

/* Behind another NAT, earlier failures and running rounds mean nothing. */
static void check_network(struct fabric *f)
{
    const struct addr ipv4 = nat_source_address(f, AF_INET);
    const struct addr ipv6 = nat_source_address(f, AF_INET6);
    if (is_same_source(&ipv4, &f->nat.ipv4) && is_same_source(&ipv6, &f->nat.ipv6)) {
        return;
    }
    f->nat.ipv4 = ipv4;
    f->nat.ipv6 = ipv6;
    for (struct nat_entry *entry = f->nat.entries; entry != NULL; entry = entry->hh.next) {
        interrupt_round(&entry->run[NAT_INITIATOR]);
        interrupt_round(&entry->run[NAT_RESPONDER]);
        notify(entry, (struct nat_event){.type = NAT_EV_NETWORK_CHANGED});
    }
}

static struct nat_local describe_local(struct fabric *f)
{
    check_network(f);
    struct nat_local local = {
        .port = addr_port(&f->ep.bound), .ipv4 = f->nat.ipv4, .ipv6 = f->nat.ipv6};
    rng_bytes(local.token, sizeof local.token);
    return local;
}

/* --- the responder --- */

static int handle_request(struct session *ss, struct fabric_request *rq, struct blob body)
{
    struct fabric *f = ss->f;
    struct nat_message m;
    struct nat_local local;
    int rc = check_permission(ss->peer);
    if (rc == 0) {
        rc = decode_peer_message(body, &m);
    }
    if (rc != 0) {
        return rc;
    }
    struct nat_run *run = run_of(get_entry(f, &ss->peer->id), ss);
    if (m.type == NAT_MSG_START) {
        interrupt_round(run);
        if (f->nat.running_count >= RUNNING_MAX) {
            return -ERR_BUSY;
        }
        local = describe_local(f);
        attach_session(run, ss);
    } else if (run->ss != ss || run->rq != NULL) {
        return -ERR_CONFLICT;
    }
    run->rq = rq;
    run_step(run, (struct nat_event){.type = NAT_EV_REQUEST, .message = &m, .local = &local});
    return 0;
}

static void on_round_request(void *data, struct fabric_request *rq, struct blob body)
{
    struct session *ss = rq->s->ss;
    const bool valid = ss != NULL && ss->peer != NULL && !ss->dialled;
    const int rc = valid ? handle_request(ss, rq, body) : -ERR_CONFLICT;
    (void)data;
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
    }
}

/* --- the initiator --- */

static bool is_in_use(const struct session *ss)
{
    if (ss->path.active_ns != 0 && ss->f->now_ns - ss->path.active_ns < IN_USE_NS) {
        return true;
    }
    const struct link *l = ss->streams.next;
    while (ss->kind == KIND_BULK && l != &ss->streams &&
           container_of(l, struct fabric_stream, link)->routine) {
        l = l->next;
    }
    return ss->kind == KIND_BULK && l != &ss->streams;
}

static void begin_if_due(struct session *ss)
{
    struct fabric *f = ss->f;
    struct session *observers[NAT_OBSERVERS_MAX];
    struct nat_run *run = run_of(get_entry(f, &ss->peer->id), ss);
    const int rc = check_permission(ss->peer);
    if (rc != 0) {
        run_step(run, abort_event(rc));
        return;
    }
    if (!nat_peer_is_due(&run->entry->state, fabric_now_ms(f)) ||
        f->nat.running_count >= RUNNING_MAX) {
        return;
    }
    if (f->carried.up && nat_find_observers(f, observers) == 0) {
        run_step(run, (struct nat_event){.type = NAT_EV_ABORT, .outcome = NAT_HTTPS});
        return;
    }
    const struct nat_local local = describe_local(f);
    attach_session(run, ss);
    run_step(run, (struct nat_event){.type = NAT_EV_BEGIN, .local = &local});
}

/* --- an intent that the accepting end receives after a round --- */

static void on_withdrawal_done(struct fabric_call *call, int rc, struct blob body)
{
    (void)rc; /* The session has ended. */
    (void)body;
    free(call);
}

/* Only the dialler can migrate a session. This end may have restarted since the round, so it asks without knowing of one. */
static void withdraw_if_denied(struct session *ss)
{
    const bool denied = !ss->dialled && !ss->path.relayed && !peer_may_direct(ss->peer);
    if (denied && !ss->path.withdrawn) {
        struct fabric_call *call = xmalloc(sizeof *call);
        *call = (struct fabric_call){.routine = true};
        rpc_call_on(ss, call, WITHDRAW_SERVICE, blob_of(NULL, 0), NAT_MESSAGE_MAX, WITHDRAW_MS,
                    on_withdrawal_done);
    }
    ss->path.withdrawn = denied;
}

static void on_withdrawal(void *data, struct fabric_request *rq, struct blob body)
{
    const struct session *ss = rq->s->ss;
    struct peer *p = ss != NULL ? ss->peer : NULL;
    struct nat_entry *entry = p != NULL ? find_entry(data, &p->id) : NULL;
    (void)body;
    /* Other sessions depend on a link to a relay or an authority. */
    if (entry != NULL && p->keep == 0) {
        notify(entry, (struct nat_event){.type = NAT_EV_WITHDRAWN});
    }
    fabric_answer(rq, 0, blob_of(NULL, 0));
}

/* --- the fabric's hooks --- */

void nat_session_check(struct session *ss)
{
    struct addr at;
    if (ss->state != SESSION_UP || ss->peer == NULL || ss->unproven || ss->f->closing) {
        return;
    }
    withdraw_if_denied(ss);
    if (ss->path.relayed) {
        /* A round opens a path for the main socket. A link keeps the spare port, because its frequent path challenges would
         * keep a broken mapping of the main port alive. */
        if (ss->src.spare && ss->peer->keep == 0) {
            ss->src.spare = false;
            ss->f->ep.spare_users--;
        }
        if (ss->dialled && !ss->src.spare && is_in_use(ss)) {
            begin_if_due(ss);
        }
        return;
    }
    struct nat_entry *entry = find_entry(ss->f, &ss->peer->id);
    if (entry == NULL) {
        return;
    }
    path_address(ss, &at);
    if (run_of(entry, ss)->ss == ss) {
        run_step(run_of(entry, ss), (struct nat_event){.type = NAT_EV_DIRECT, .address = &at});
    }
    notify(entry, (struct nat_event){.type = NAT_EV_HEARD,
                                     .address = &at,
                                     .heard_ms = ss->last_rx_ns / NS_PER_MS});
    /* The peer's advertised address needs no round, so the session would return to it at once. */
    if (nat_peer_has_withdrawn(&entry->state, &at) && !peer_is_listed_at(ss->peer, &at)) {
        (void)path_leave_direct(ss); /* the next check tries again */
    }
}

void nat_session_end(struct session *ss)
{
    struct nat_entry *entry = find_entry(ss->f, &ss->peer->id);
    if (entry != NULL && run_of(entry, ss)->ss == ss) {
        interrupt_round(run_of(entry, ss));
    }
}

static void free_entry(struct nat_entry *entry)
{
    CHECK(entry->run[NAT_INITIATOR].ss == NULL && entry->run[NAT_RESPONDER].ss == NULL);
    HASH_DELETE(hh, entry->f->nat.entries, entry);
    free(entry);
}

/* Whether the peer has a session on that type of path that still receives packets. */
static bool has_session(const struct peer *p, bool relayed)
{
    for (int i = 0; p != NULL && i < 4; i++) {
        const struct session *ss = p->up[i / 2][i % 2];
        if (ss != NULL && ss->path.relayed == relayed && session_answers(ss)) {
            return true;
        }
    }
    return false;
}

void nat_sweep(struct fabric *f)
{
    const uint64_t now_ms = fabric_now_ms(f);
    bool backing_off = false;
    struct nat_entry *entry = NULL;
    struct nat_entry *next = NULL;
    HASH_ITER(hh, f->nat.entries, entry, next)
    {
        struct peer *p = peer_find(f, &entry->id);
        const bool was_found = nat_peer_address(&entry->state) != NULL;
        notify(entry, (struct nat_event){.type = NAT_EV_SWEEP});
        if (p != NULL && was_found && nat_peer_address(&entry->state) == NULL) {
            dial_address_lost(p);
            p = peer_find(f, &entry->id);
        }
        backing_off = backing_off || now_ms < entry->state.next_round_ms;
        if (!has_session(p, true) && !has_session(p, false) &&
            nat_peer_is_disposable(&entry->state, now_ms)) {
            free_entry(entry);
        }
    }
    if (backing_off) {
        check_network(f);
    }
}

bool nat_receive(struct fabric *f, const struct addr *from, const struct source *src,
                 struct blob packet)
{
    if (packet.len != NAT_PROBE_BYTES || packet.data[0] != 0) {
        return false;
    }
    if (src->spare || path_is_virtual(&from->ss)) {
        return true;
    }
    struct addr source = *from;
    endpoint_unmap(&source);
    const struct nat_event event = {.type = NAT_EV_PROBE, .address = &source, .packet = packet};
    for (struct link *l = f->nat.running.next, *next = NULL; l != &f->nat.running; l = next) {
        struct nat_run *run = container_of(l, struct nat_run, link);
        next = l->next;
        if (nat_round_expects(&run->entry->state.round[run->role], packet)) {
            run_step_from(run, event, src);
        }
    }
    return true;
}

const struct addr *nat_found_address(const struct peer *p)
{
    const struct nat_entry *entry = find_entry(p->f, &p->id);
    return entry != NULL ? nat_peer_address(&entry->state) : NULL;
}

/* A link to a relay or an authority never waits, because other sessions depend on it. Without a relayed session there is no
 * round to wait for. */
bool nat_suspends(const struct peer *p, const struct addr *to)
{
    const struct nat_entry *entry = find_entry(p->f, &p->id);
    return entry != NULL && p->keep == 0 && has_session(p, true) &&
           nat_peer_suspends(&entry->state, to, fabric_now_ms(p->f));
}

enum nat_outcome fabric_nat_outcome(const struct fabric *f, const struct uuid *id)
{
    const struct nat_entry *entry = find_entry(f, id);
    const struct peer *p = peer_find((struct fabric *)(uintptr_t)f, id);
    if (has_session(p, false) && !has_session(p, true)) {
        return NAT_DIRECT;
    }
    const enum nat_outcome last = entry != NULL ? nat_peer_outcome(&entry->state) : NAT_NOT_TRIED;
    return last == NAT_DIRECT && !has_session(p, false) ? NAT_NOT_TRIED : last;
}

void nat_init(struct fabric *f)
{
    list_init(&f->nat.running);
    nat_observer_init(f);
    fabric_serve(f, &(struct fabric_service){.name = ROUND_SERVICE,
                                             .flags = FABRIC_SVC_ROUTINE,
                                             .frame_max_bytes = NAT_MESSAGE_MAX,
                                             .request = on_round_request});
    fabric_serve(f, &(struct fabric_service){.name = WITHDRAW_SERVICE,
                                             .flags = FABRIC_SVC_ROUTINE,
                                             .frame_max_bytes = NAT_MESSAGE_MAX,
                                             .data = f,
                                             .request = on_withdrawal});
}

void nat_fini(struct fabric *f)
{
    while (f->nat.entries != NULL) {
        free_entry(f->nat.entries);
    }
}
