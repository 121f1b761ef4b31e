/* Where UDP is not answered, packets go by a record pipe that the fabric's user opens (fabric_set_carry, wire/http/carrier.h).
 *
 *     UDP ──no authority answers with full-sized packets─────────> opening ──it says whose node it reaches──> carried
 *      ^                                                            │ └──ended, too slow, or UDP is answered──────> UDP
 *      └──────────────a question over UDP is answered, or the pipe closes, or falls silent─────────────────────────┘
 *
 * Nothing changes for the QUIC library: a packet has the same address whichever way it takes. The other end sees its
 * peer come from another address, as behind a router that forgot its mapping, and follows (RFC 9000 section 9.3). The
 * question over UDP is a packet of a version that nobody speaks. Every node answers such a packet with its own
 * version (section 6), and pads the answer to 1,200 bytes, so that an answer proves both directions.
 *
 * A session that looks up proves nothing, because its keep-alives are small, and those of a dormant one are rare. So when a
 * dial is silent or a session with an authority is lost, the remaining authorities get that question.
 *
 * UDP that answers may still be throttled. throttle/judge.h decides that, and keeps the pipe open for as long as it needs it. */
#include "fabric/fabric_impl.h"
#include "fabric/around_known.h"

#include "base/log.h"
#include "base/os/udp.h"
#include "base/net/forwarded.h"
#include "base/net/record_pipe.h"
#include "base/wake.h"
#include "pki/derived/trust_pins.h"
#include "wire/http/carrier.h"

#include <gnutls/gnutls.h>

#define LOOKS_PER_PATIENCE 4
#define SOON_NS (400 * NS_PER_MS)
#define DOUBT_NS (1500 * NS_PER_MS) /* for the answer of an authority whose session looks up */
#define DOUBT_PROBE_NS (200 * NS_PER_MS)
#define PROOF_LIFE_NS (10000 * NS_PER_MS)
#define SILENT_NS (5000 * NS_PER_MS)
#define OPENING_NS (60000 * NS_PER_MS) /* the user that dials gives up sooner, if it can */
#define AGAIN_MIN_NS (500 * NS_PER_MS)
#define AGAIN_MAX_SHIFT 4
#define PROBE_MIN_NS (2000 * NS_PER_MS)
#define PROBE_MAX_NS (60000 * NS_PER_MS)
#define RECORDS_AT_ONCE 32
#define DUMMY_IPV4 0xc0000008u /* 192.0.0.8, which no host has (RFC 7600) */
#define QUESTIONS_AT_ONCE 12

struct carried_line {
    struct fabric *f;
    struct record_pipe *pipe;
    struct wake wake;
};

/* --- the pipe --- */

static void on_line_closed(struct wake *w)
{
    struct carried_line *l = container_of(w, struct carried_line, wake);
    struct fabric *f = l->f;
    free(l);
    fabric_let_go(f);
}

/* A host that joins reports by itself how it gets on, so nothing is logged for it. */
static bool tells(const struct fabric *f)
{
    return f->has_identity && !f->closing;
}

static void report_change(struct fabric *f)
{
    if (f->carried.changed != NULL && !f->closing) {
        f->carried.changed(f->carried.data);
    }
}

static void end_line(struct fabric *f, const char *why)
{
    struct carried *c = &f->carried;
    if (c->line == NULL) {
        return;
    }
    if (c->up && tells(f) && c->forced) {
        log_info(LOG_FABRIC, "reconnecting the HTTPS fallback", "why=\"%s\"", why);
    } else if (c->up && tells(f)) {
        log_info(LOG_FABRIC, "switched from HTTPS fallback to UDP", "why=\"%s\"", why);
    }
    record_pipe_close(c->line->pipe, RECORD_END_LOOP);
    wake_close(&c->line->wake, on_line_closed);
    c->line = NULL;
    c->ready = c->for_trial = false;
    throttle_line_ended(f);
    if (c->up) {
        c->up = c->probing = false;
        report_change(f);
    }
}

/* Sessions that used the line still look up for a moment, although nothing shows that UDP works. */
static void lose_line(struct fabric *f, const char *why)
{
    struct carried *c = &f->carried;
    if (c->up && c->sessions > 0) {
        c->doubt_ns = f->now_ns;
        c->soon = true;
    }
    c->proved_ns = c->probe_ns = 0;
    c->looked_ns = f->now_ns;
    end_line(f, why);
}

void fabric_carried_address(const struct uuid *authority, struct addr *ret)
{
    const uint8_t *random = authority->b + sizeof authority->b - 2;
    const uint16_t port = (uint16_t)(random[0] << 8 | random[1]);
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(port == 0 ? 1 : port)};
    in.sin_addr.s_addr = htonl(DUMMY_IPV4);
    *ret = (struct addr){.len = sizeof in};
    memcpy(&ret->ss, &in, sizeof in);
}

static bool is_dummy_address(const struct addr *a)
{
    uint32_t ip = 0;
    return addr_ipv4(a, &ip) && ip == DUMMY_IPV4;
}

/* A proxy resolves names for a host that cannot. */
static void give_dummy_address(struct fabric *f, const struct uuid *authority)
{
    const struct peer *p = f->has_identity ? peer_find(f, authority) : NULL;
    struct addr dummy;
    if (f->has_identity && (p == NULL || p->addr_count == 0)) {
        fabric_carried_address(authority, &dummy);
        fabric_peer_set(f, authority, &dummy, 1);
    }
}

/* Gives up the dials that nobody has answered over UDP, so that they begin again the new way. */
static void dial_again(struct fabric *f)
{
    const uint64_t now_ns = f->now_ns; /* what begins from now on goes the new way */
    for (struct link *l = f->sessions.next, *next; l != &f->sessions; l = next) {
        next = l->next;
        struct session *ss = container_of(l, struct session, link);
        if (ss->state == SESSION_HANDSHAKE && ss->dialled && !ss->path.relayed &&
            !ss->had_full_packet && ss->path.since_ns < now_ns) {
            session_drop(ss, -ERR_UNREACHABLE);
        }
    }
}

static void log_use_of_line(const struct fabric *f)
{
    static const char *const phrases[] = {
        [CARRY_BLOCKED] = "no response over UDP, using HTTPS fallback",
        [CARRY_THROTTLED] = "UDP is throttled, using HTTPS fallback",
        [CARRY_FORCED] = "using HTTPS fallback, as configured"};
    char text[UUID_TEXT_MAX];
    uuid_format(&f->carried.node, text);
    if (tells(f)) {
        log_info(LOG_FABRIC, phrases[fabric_carry_reason(f)], "authority=%s", text);
    }
}

static void use_line(struct fabric *f)
{
    struct carried *c = &f->carried;
    c->heard_ns = f->now_ns;
    c->up = true;
    sweep_include_all(f); /* no session stays dormant in the tunnel */
    c->failures = 0;
    c->doubt_ns = 0;
    c->soon = false;
    bool soon = c->left_ns != 0 && f->now_ns - c->left_ns < PROBE_MAX_NS;
    c->probe_pause_ns = soon && 2 * c->probe_pause_ns < PROBE_MAX_NS ? 2 * c->probe_pause_ns
                        : soon                                       ? PROBE_MAX_NS
                                                                     : PROBE_MIN_NS;
    c->probe_ns = f->now_ns + (soon ? c->probe_pause_ns : 0);
    log_use_of_line(f);
    dial_again(f);
    give_dummy_address(f, &c->node);
    report_change(f);
}

static void on_greeting(struct fabric *f, struct blob id)
{
    struct carried *c = &f->carried;
    if (id.len != sizeof c->node.b || c->ready) {
        return;
    }
    memcpy(c->node.b, id.data, id.len);
    c->ready = true;
    if (!c->for_trial) {
        use_line(f);
    }
}

static void on_burst(struct fabric *f, struct blob burst)
{
    size_t each = carrier_size(burst);
    for (size_t at = CARRIER_HEAD; each > 0 && at < burst.len && !f->closing; at += each) {
        size_t left = burst.len - at;
        const struct blob packet = blob_of(burst.data + at, left < each ? left : each);
        if (!throttle_take_echo(f, packet)) {
            endpoint_receive_carried(f, packet);
        }
    }
}

static void on_records(struct wake *w)
{
    struct carried_line *l = container_of(w, struct carried_line, wake);
    struct fabric *f = l->f;
    static const uint8_t none[CARRIER_HEAD] = {0};
    fabric_tick(f);
    for (int i = 0; !f->closing && f->carried.line == l; i++) {
        if (i == RECORDS_AT_ONCE) {
            wake_send(w); /* The next turn takes the rest. */
            break;
        }
        ssize_t n = record_pipe_receive(l->pipe, RECORD_END_LOOP, f->ep.rx, CARRIER_BURST_MAX);
        if (n == 0) {
            break;
        }
        if (n < 0) {
            lose_line(f, "the HTTPS connection closed");
            break;
        }
        f->carried.heard_ns = f->now_ns;
        if (n > CARRIER_HEAD && memcmp(f->ep.rx, none, sizeof none) == 0) {
            on_greeting(f, blob_of(f->ep.rx + CARRIER_HEAD, (size_t)n - CARRIER_HEAD));
        } else {
            on_burst(f, blob_of(f->ep.rx, (size_t)n));
        }
    }
    if (!f->closing) {
        relay_deliver(f);
    }
}

static void open_line(struct fabric *f)
{
    struct carried *c = &f->carried;
    unsigned shift = c->failures < AGAIN_MAX_SHIFT ? c->failures : AGAIN_MAX_SHIFT;
    c->failures++;
    const uint64_t pause_ns = AGAIN_MIN_NS << shift;
    c->next_ns = f->now_ns + pause_ns -
                 rng_u64() % (pause_ns / 4); /* nodes must not retry as one */
    c->soon = false;
    struct record_pipe *pipe = c->carry(c->data);
    if (pipe == NULL) {
        return;
    }
    struct carried_line *l = xcalloc(1, sizeof *l);
    l->f = f;
    l->pipe = pipe;
    wake_init(&l->wake, f->loop, on_records);
    record_pipe_set_wake(pipe, &l->wake);
    f->open_handles++;
    c->line = l;
    c->open_ns = c->heard_ns = f->now_ns;
}

void carried_open_for_trial(struct fabric *f)
{
    struct carried *c = &f->carried;
    c->probe_ns = 0;
    if (c->line == NULL) {
        const unsigned failures = c->failures;
        open_line(f);
        c->failures = failures; /* Trials have their own back-off. */
        c->for_trial = c->line != NULL;
    }
}

void carried_follow_verdict(struct fabric *f)
{
    f->carried.probe_ns = 0; /* If UDP is not throttled, its next answer ends the line. */
    if (f->throttle.judge.throttled && !f->carried.up) {
        use_line(f);
    }
}

/* --- sending --- */

static bool is_on_line(struct fabric *f, const struct addr *to)
{
    struct addr plain = *to, dummy;
    if (!f->carried.up || path_is_virtual(&to->ss)) {
        return false;
    }
    if (!f->has_identity) {
        return true; /* a host that joins takes any authority */
    }
    struct peer *p = peer_find(f, &f->carried.node);
    endpoint_unmap(&plain);
    for (size_t i = 0; p != NULL && i < peer_addresses(p); i++) {
        if (addr_equal(peer_address(p, i), &plain)) {
            return true;
        }
    }
    fabric_carried_address(&f->carried.node, &dummy);
    return addr_equal(&dummy, &plain);
}

bool carried_has(struct fabric *f, const struct addr *to)
{
    if (f->carried.forced) {
        return !path_is_virtual(&to->ss);
    }
    return f->carried.timer.run != NULL && (is_dummy_address(to) || is_on_line(f, to));
}

void carried_send(struct fabric *f, const struct addr *to, struct blob datagrams, size_t each)
{
    uint8_t head[CARRIER_HEAD];
    if ((f->carried.forced || is_dummy_address(to)) && !is_on_line(f, to)) {
        return;
    }
    carrier_put_size(head, each);
    f->carried.last = *to;
    record_pipe_send(f->carried.line->pipe, RECORD_END_LOOP, blob_of(head, sizeof head), datagrams);
}

/* --- whether UDP works --- */

void carried_ask_by_line(struct fabric *f, const uint8_t id[CARRIED_PROBE_ID], size_t count)
{
    uint8_t head[CARRIER_HEAD], burst[QUESTIONS_AT_ONCE * CARRIED_QUESTION_BYTES];
    carrier_put_size(head, CARRIED_QUESTION_BYTES);
    while (count > 0) {
        size_t len = 0;
        for (; count > 0 && len < sizeof burst; count--, len += CARRIED_QUESTION_BYTES) {
            carried_write_question(&f->cfg.gate.key, id, burst + len);
        }
        record_pipe_send(f->carried.line->pipe, RECORD_END_LOOP, blob_of(head, sizeof head),
                         blob_of(burst, len));
    }
}

void carried_ask_by_udp(struct fabric *f, const uint8_t id[CARRIED_PROBE_ID],
                        const struct addr *address, bool spare)
{
    struct addr to;
    if (is_dummy_address(address) || endpoint_map(f, address, &to) != 0) {
        return;
    }
    uint8_t packet[CARRIED_QUESTION_BYTES];
    carried_write_question(&f->cfg.gate.key, id, packet);
    to = *clat_outgoing(f->ep.clat, &to);
    /* An answer that came through a tunnel of this host would prove nothing about UDP. */
    const struct udp_local local = {.ifindex = OS_HAS_TUN ? around_way(&f->ep, &to) : 0};
    const struct udp_outgoing m = {.to = &to.ss,
                                   .to_len = to.len,
                                   .local = local,
                                   .data = packet,
                                   .len = sizeof packet,
                                   .segment = sizeof packet};
    /* The next probe repeats a lost one. */
    (void)os_udp_send(spare ? f->ep.spare_fd : f->ep.fd, &m, 1);
}

/* The id stays the same until an answer arrives, because the round trip may be longer than the pause. */
static void begin_probe(struct fabric *f, uint64_t pause_ns)
{
    struct carried *c = &f->carried;
    if (!c->probing) {
        rng_bytes(c->probe_id, sizeof c->probe_id);
    }
    c->probing = true;
    c->probe_ns = f->now_ns + pause_ns;
}

static void probe_beside_line(struct fabric *f)
{
    const struct carried *c = &f->carried;
    const struct peer *p = f->has_identity ? peer_find(f, &c->node) : NULL;
    begin_probe(f, c->probe_pause_ns);
    for (size_t i = 0; p != NULL && i < peer_addresses(p); i++) {
        carried_ask_by_udp(f, c->probe_id, peer_address(p, i), false);
    }
    if (!f->has_identity && c->last.len > 0) {
        carried_ask_by_udp(f, c->probe_id, &c->last, false);
    }
}

static bool is_direct_to_authority(const struct session *ss)
{
    return ss->state == SESSION_UP && !ss->path.relayed &&
           (ss->kind == KIND_ENROLL ? ss->dialled : ss->who.identity.authority);
}

static void probe_sessions(struct fabric *f)
{
    const bool is_first = !f->carried.probing;
    begin_probe(f, f->now_ns - f->carried.doubt_ns < DOUBT_NS ? DOUBT_PROBE_NS : PROBE_MIN_NS);
    for (struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        const struct session *ss = container_of(l, struct session, link);
        struct addr to;
        if (is_direct_to_authority(ss)) {
            path_address(ss, &to);
            carried_ask_by_udp(f, f->carried.probe_id, &to, ss->src.spare);
            if (is_first) {
                return; /* One answer is enough. */
            }
        }
    }
}

bool carried_is_answer(struct fabric *f, struct blob packet)
{
    struct carried *c = &f->carried;
    if (throttle_take_echo(f, packet)) {
        return true;
    }
    if (!c->probing || !carried_answers(packet, c->probe_id)) {
        return false;
    }
    c->probing = false;
    c->proved_ns = f->now_ns;
    c->doubt_ns = 0;
    if (c->up && (c->probe_pause_ns > PROBE_MIN_NS || f->throttle.judge.udp_silent)) {
        throttle_suspect(f); /* One answer has been misleading before. */
    }
    if (!c->up || throttle_needs_line(f)) {
        return true;
    }
    c->left_ns = f->now_ns;
    /* UDP may take smaller packets than HTTPS, which takes all. */
    for (struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        struct session *ss = container_of(l, struct session, link);
        if (ss->state == SESSION_UP && !ss->path.relayed) {
            packet_size_doubt(ss);
        }
    }
    end_line(f, "UDP works again");
    return true;
}

/* A peer answers a dial with a full-sized packet. Smaller ones, such as a Retry, also pass a path that QUIC cannot use. */
void carried_note_packet(struct session *ss, size_t len)
{
    struct carried *c = &ss->f->carried;
    if (ss->state != SESSION_HANDSHAKE || len < CARRIED_PROBE_BYTES) {
        return;
    }
    ss->had_full_packet = true;
    if (ss->dialled && !ss->path.relayed && c->line == NULL && c->sessions == 0) {
        c->doubt_ns = 0;
    }
}

struct seen {
    size_t sessions;    /* with authorities, that look up */
    uint64_t up_ns;     /* when the newest of them completed its handshake */
    uint64_t pto_ns;    /* the longest probe timeout among them */
    uint64_t silent_ns; /* since when a dial or session is silent; 0: none is */
};

/* Looks only at sessions that go by UDP, or would if packets were not carried. */
static struct seen look_around(const struct fabric *f)
{
    struct seen s = {.sessions = 0};
    for (const struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        const struct session *ss = container_of(l, struct session, link);
        if (ss->path.relayed) {
            continue;
        }
        if (ss->state == SESSION_HANDSHAKE && ss->dialled && !ss->had_full_packet) {
            s.silent_ns = s.silent_ns == 0 ? ss->path.since_ns : s.silent_ns;
        } else if (ss->state == SESSION_UP && ss->dialled && path_is_suspect(ss)) {
            s.silent_ns = f->now_ns - SOON_NS;
        } else if (is_direct_to_authority(ss)) {
            const uint64_t pto_ns = ngtcp2_conn_get_pto(ss->conn);
            s.sessions++;
            s.up_ns = ss->up_ns > s.up_ns ? ss->up_ns : s.up_ns;
            s.pto_ns = pto_ns > s.pto_ns ? pto_ns : s.pto_ns;
        }
    }
    return s;
}

/* Updates the proof that UDP works, and the doubt about it. */
static void judge_udp(struct fabric *f, const struct seen *s)
{
    struct carried *c = &f->carried;
    const bool lost_one = s->sessions < c->sessions;
    c->proved_ns = lost_one ? 0 : c->proved_ns;
    if (s->up_ns > c->looked_ns) {
        c->proved_ns = s->up_ns;
    }
    if (s->sessions > 0 && c->proved_ns != 0 && f->now_ns - c->proved_ns < PROOF_LIFE_NS) {
        c->doubt_ns = 0;
        c->soon = c->probing = false;
    } else if (c->doubt_ns == 0 && s->sessions == 0) {
        c->doubt_ns = c->soon ? f->now_ns : s->silent_ns;
    } else if (c->doubt_ns == 0 && (lost_one || c->soon ||
                                    (s->silent_ns != 0 && f->now_ns - s->silent_ns >= SOON_NS))) {
        c->doubt_ns = f->now_ns;
        c->probe_ns = 0;
    }
}

static void demand_line(struct fabric *f)
{
    struct carried *c = &f->carried;
    c->for_trial = false;
    if (c->ready) {
        use_line(f);
    } else if (c->line != NULL && f->now_ns - c->open_ns > OPENING_NS) {
        end_line(f, "");
    } else if (c->line == NULL && f->now_ns >= c->next_ns) {
        open_line(f);
    }
}

static void look_without_line(struct fabric *f, const struct seen *s)
{
    struct carried *c = &f->carried;
    judge_udp(f, s);
    if (c->doubt_ns == 0) {
        if (!throttle_needs_line(f)) {
            end_line(f, "");
        }
        return;
    }
    uint64_t wait_ns = c->patience_ns;
    if (s->sessions > 0) {
        wait_ns = DOUBT_NS + s->pto_ns;
        if (f->now_ns >= c->probe_ns) {
            probe_sessions(f);
        }
    }
    const uint64_t waited_ns = f->now_ns - c->doubt_ns - fabric_slept_since(f, c->doubt_ns);
    if (c->soon || waited_ns >= wait_ns) {
        demand_line(f);
    }
}

static void look(struct timer *t)
{
    struct fabric *f = container_of(t, struct fabric, carried.timer);
    struct carried *c = &f->carried;
    const struct seen s = look_around(f);
    throttle_look(f);
    if (!c->up && c->forced) {
        demand_line(f);
    } else if (!c->up) {
        look_without_line(f, &s);
    } else if (f->now_ns - c->heard_ns - fabric_slept_since(f, c->heard_ns) > SILENT_NS) {
        lose_line(f, "the HTTPS connection timed out");
    } else if (f->now_ns >= c->probe_ns && !c->forced) {
        probe_beside_line(f);
    }
    c->sessions = s.sessions;
    c->looked_ns = f->now_ns;
    timer_set(f, t, f->now_ns + c->patience_ns / LOOKS_PER_PATIENCE);
}

bool fabric_serves_carried(const struct fabric *f)
{
    if (!forwarded_has_any()) {
        return false;
    }
    for (const struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        const struct session *ss = container_of(l, struct session, link);
        struct addr seen, client;
        if (ss->state != SESSION_UP || ss->kind == KIND_ENROLL || ss->path.relayed) {
            continue;
        }
        path_address(ss, &seen);
        client = seen;
        if (addr_is_loopback(&seen) || addr_same_host(&seen, &f->ep.bound)) {
            forwarded_resolve(&client);
        }
        if (!addr_equal(&client, &seen)) {
            return true;
        }
    }
    return false;
}

bool fabric_carrier_is_pinned(void *gnutls_session, const struct trust_pins *pins)
{
    struct blob chain[3];
    unsigned count = 0;
    const gnutls_datum_t *shown = gnutls_certificate_get_peers(gnutls_session, &count);
    if (shown == NULL || count != ARRAY_SIZE(chain)) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(chain); i++) {
        chain[i] = blob_of(shown[i].data, shown[i].size);
    }
    return trust_pins_accept(pins, chain);
}

bool fabric_doubts_udp(const struct fabric *f)
{
    return f->carried.doubt_ns != 0 || (f->carried.forced && !f->carried.up);
}

enum carry_reason fabric_carry_reason(const struct fabric *f)
{
    if (f->carried.forced) {
        return CARRY_FORCED;
    }
    return f->throttle.judge.throttled ? CARRY_THROTTLED : CARRY_BLOCKED;
}

bool fabric_carried_to(const struct fabric *f, struct uuid *ret)
{
    if (f->carried.up) {
        *ret = f->carried.node;
    }
    return f->carried.up;
}

void fabric_set_carry(struct fabric *f, struct record_pipe *(*carry)(void *data), void *data)
{
    struct carried *c = &f->carried;
    c->carry = carry;
    c->data = data;
    c->timer.run = look;
    c->forced = false;
    c->patience_ns = SOON_NS;
    c->doubt_ns = 0;
    fabric_tick(f);
    if (carry != NULL) {
        timer_set(f, &c->timer, f->now_ns + SOON_NS / LOOKS_PER_PATIENCE);
    } else {
        c->changed = NULL;
        end_line(f, "the HTTPS fallback is off");
        timer_stop(f, &c->timer);
    }
}

void fabric_carry_watch(struct fabric *f, uint32_t patience_ms, void (*changed)(void *data))
{
    f->carried.patience_ns = patience_ms == 0 ? SOON_NS : patience_ms * NS_PER_MS;
    f->carried.changed = changed;
}

void fabric_carry_measure(struct fabric *f, uint32_t (*tcp_repairs)(void *data))
{
    f->carried.tcp_repairs = tcp_repairs;
}

void fabric_carry_always(struct fabric *f)
{
    f->carried.forced = true;
    fabric_carry_soon(f);
}

void fabric_carry_soon(struct fabric *f)
{
    struct carried *c = &f->carried;
    if (c->carry != NULL && c->line == NULL && c->sessions == 0 && !f->closing) {
        c->soon = true;
        timer_set(f, &c->timer, f->now_ns);
    }
}

void fabric_carry_again(struct fabric *f)
{
    fabric_tick(f);
    lose_line(f, "trying another authority");
}

void carried_close(struct fabric *f)
{
    end_line(f, "the node is shutting down");
}
