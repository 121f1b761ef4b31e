/* How large a session's packets may be.
 *
 * The library finds out by growing probes what the path carries (DPLPMTUD, RFC 8899), and believes the result for as
 * long as the path lives. When large packets begin to vanish it would resend them in their old size for ever: a black
 * hole. This file adds what section 4.3 of that RFC asks for:
 *
 *     as found --nothing arrives--> 1200 bytes --a probe arrives--> the next size --...--> as found
 *
 * The library has no call for that, but it never writes more than the buffer that it is given holds, and it cuts
 * again what it resends. So each end does this alone, on its own path, and the session does not notice.
 *
 * A dead path looks the same from here, and smaller packets do it no harm. The probe, a datagram that nobody reads,
 * tells the two apart: it is sent when something arrives again, so the old size is soon back after an outage. */
#include "fabric/fabric_impl.h"

#include "base/log.h"

/* Longer than congestion explains, for packets that were lost each time they were sent. */
#define PATIENCE_MIN_NS (1000 * NS_PER_MS)
#define PATIENCE_PTOS 4
/* Where large packets vanished lately that is the likeliest reason again, and a wrong fall is soon undone. */
#define PATIENCE_AGAIN_MIN_NS (300 * NS_PER_MS)
#define PATIENCE_AGAIN_PTOS 2
/* So many one after another. Datagrams are not resent, and a relayed handshake sends few before it gives up. */
#define DATAGRAMS_LOST 3
/* The pause before the next probe doubles after each failure, up to RFC 8899's PMTU_RAISE_TIMER. */
#define PAUSE_FIRST_NS (1000 * NS_PER_MS)
#define PAUSE_MAX_NS (600 * 1000 * NS_PER_MS)

/* Ids of datagrams, for when the library tells their fate. A larger id is that of a probe, and is the probe's size. */
enum { DATAGRAM_SMALL, DATAGRAM_FULL, DATAGRAM_LARGE };

/* The smallest size at which a hop need not fragment; the largest packet of a relayed session; Ethernet; jumbo frames. */
const uint16_t packet_sizes[PACKET_SIZES] = {1280, OVERLAY_PAYLOAD_MAX, 1452,
                                             1472, CONTROL_PAYLOAD_MAX, 8952};

static size_t found(const struct session *ss)
{
    return jumbo_path_bytes(ss);
}

size_t packet_size_for(struct session *ss, bool first)
{
    if (ss->size.limit != 0 && ss->size.limit >= found(ss)) {
        /* The path has changed, and the library starts again with small packets. */
        ss->size.limit = 0;
        ss->size.probe_due = false;
    }
    return ss->size.limit != 0 ? ss->size.limit : jumbo_packet_max(ss, first);
}

void session_max_datagram(const struct session *ss, size_t *ret)
{
    size_t path = found(ss);
    path = ss->size.limit != 0 && ss->size.limit < path ? ss->size.limit : path;
    *ret = path > DATAGRAM_OVERHEAD ? path - DATAGRAM_OVERHEAD : 0;
}

uint64_t packet_size_datagram_id(size_t len)
{
    const size_t full = NGTCP2_MAX_UDP_PAYLOAD_SIZE - DATAGRAM_OVERHEAD;
    return len > full ? DATAGRAM_LARGE : len == full ? DATAGRAM_FULL : DATAGRAM_SMALL;
}

static void log_lost(const struct session *ss, size_t size)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&ss->who.identity.node_id, id);
    log_info(LOG_FABRIC, "packets of this size are dropped on the path",
             "peer=%s relayed=%d bytes=%zu next_probe_ms=%llu", id, (int)ss->path.relayed, size,
             (unsigned long long)(ss->size.pause_ns / NS_PER_MS));
}

static void probe_later(struct session *ss)
{
    struct packet_size *z = &ss->size;
    z->pause_ns = z->pause_ns == 0 ? PAUSE_FIRST_NS : 2 * z->pause_ns;
    z->pause_ns = z->pause_ns < PAUSE_MAX_NS ? z->pause_ns : PAUSE_MAX_NS;
    z->probe_ns = ss->f->now_ns + z->pause_ns;
}

void packet_size_fate(struct session *ss, uint64_t id, bool arrived)
{
    struct packet_size *z = &ss->size;
    if (arrived && id != DATAGRAM_SMALL) {
        stall_note_proof(ss);
    }
    if (id == DATAGRAM_LARGE) {
        z->lost = arrived ? 0 : z->lost + 1;
        z->lost_ns = z->lost == 1 ? ss->f->now_ns : z->lost_ns;
    }
    if (id != z->probe || z->probe == 0) {
        return;
    }
    z->probe = 0;
    if (z->limit != 0 && arrived) {
        z->limit = id < found(ss) ? id : 0;
        z->probe_ns = ss->f->now_ns;
        z->probe_due = z->limit != 0;
    } else if (z->limit != 0) {
        probe_later(ss);
        log_lost(ss, id);
    }
}

static bool too_long(const struct session *ss, uint64_t from_ns)
{
    bool again = ss->size.fell_ns != 0 && ss->f->now_ns - ss->size.fell_ns < PAUSE_MAX_NS;
    uint64_t min_ns = again ? PATIENCE_AGAIN_MIN_NS : PATIENCE_MIN_NS;
    uint64_t patience_ns = (again ? PATIENCE_AGAIN_PTOS : PATIENCE_PTOS) *
                           ngtcp2_conn_get_pto(ss->conn);
    patience_ns = patience_ns > min_ns ? patience_ns : min_ns;
    from_ns = from_ns > ss->size.fell_ns ? from_ns : ss->size.fell_ns;
    return ss->f->now_ns > from_ns + fabric_slept_since(ss->f, from_ns) + patience_ns;
}

static void fall(struct session *ss)
{
    struct packet_size *z = &ss->size;
    z->lost = 0; /* also at the smallest size, where an old count would prevent all probes */
    if (z->limit == NGTCP2_MAX_UDP_PAYLOAD_SIZE || found(ss) <= NGTCP2_MAX_UDP_PAYLOAD_SIZE) {
        return;
    }
    if (z->limit == 0 && ss->f->now_ns - z->probe_ns > PAUSE_MAX_NS) {
        z->pause_ns = 0; /* the last probe was long ago */
    }
    z->limit = NGTCP2_MAX_UDP_PAYLOAD_SIZE;
    z->fell_ns = ss->f->now_ns;
    probe_later(ss);
    path_log(ss, "no packets arrive, reducing the packet size");
    session_dirty(ss);
}

void packet_size_doubt(struct session *ss)
{
    fall(ss);
}

void packet_size_tick(struct session *ss)
{
    if (ss->state == SESSION_UP && ss->path.waiting && too_long(ss, ss->path.progress_ns)) {
        fall(ss);
    }
}

/* Whether large packets vanish, though small ones may arrive all the time. */
static bool large_ones_vanish(const struct session *ss)
{
    return (ss->size.lost >= DATAGRAMS_LOST && too_long(ss, ss->size.lost_ns)) ||
           too_long(ss, session_oldest_unacked_ns(ss));
}

void packet_size_sweep(struct session *ss)
{
    struct packet_size *z = &ss->size;
    if (z->probe != 0 && too_long(ss, z->probe_ns)) {
        /* When the library takes a packet apart to resend the rest, it forgets the datagrams in it, so no fate is
         * told. */
        packet_size_fate(ss, z->probe, false);
    }
    if (large_ones_vanish(ss)) {
        fall(ss);
    } else if (z->limit != 0 && z->probe == 0 && ss->f->now_ns >= z->probe_ns &&
               !too_long(ss, ss->path.progress_ns)) {
        z->probe_due = true;
        session_dirty(ss);
    }
}

static size_t next_size(const struct session *ss)
{
    size_t i = 0;
    while (i < PACKET_SIZES && packet_sizes[i] <= ss->size.limit) {
        i++;
    }
    return i < PACKET_SIZES && packet_sizes[i] < found(ss) ? packet_sizes[i] : found(ss);
}

ngtcp2_ssize packet_size_probe(struct session *ss, ngtcp2_path *path, uint8_t *out)
{
    static uint8_t padding[TX_PACKET_MAX] = {OVERLAY_PADDING};
    struct packet_size *z = &ss->size;
    /* A full window admits only the library's recovery packets. They would take the probe's size and could be lost with
     * it, and then no acknowledgement would ever open the window. */
    if (ngtcp2_conn_get_cwnd_left(ss->conn) == 0) {
        return 0;
    }
    size_t size = next_size(ss);
    ngtcp2_vec vec = {.base = padding, .len = size - DATAGRAM_OVERHEAD};
    int accepted = 0;
    ngtcp2_ssize n = ngtcp2_conn_writev_datagram(ss->conn, path, NULL, out, size, &accepted, 0,
                                                 size, &vec, 1, ss->f->now_ns);
    z->probe = accepted != 0 ? size : 0;
    z->probe_ns = ss->f->now_ns;
    z->probe_due = accepted == 0; /* other frames took the room */
    if (n == NGTCP2_ERR_INVALID_ARGUMENT || n == NGTCP2_ERR_INVALID_STATE) {
        z->probe_due = false;
        probe_later(ss); /* the other end takes no datagrams */
        return 0;
    }
    return n;
}
