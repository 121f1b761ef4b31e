/* Keep-alives and acknowledgements are small, so they also pass a path that drops QUIC's 1,200-byte packets. Such a
 * session never times out. Only the dialler can migrate it, and during a download the dialler notices nothing.
 *
 * Therefore either end closes a session when stream data or a series of full-sized probes stays unacknowledged. A
 * handshake has full-sized packets in both directions, so the next session finds a relay or the HTTPS fallback. */
#include "fabric/fabric_impl.h"

#include "base/log.h"

#define PROVE_IN_USE_NS (2000 * NS_PER_MS)
#define PROVE_IDLE_NS (20000 * NS_PER_MS)
/* With 30 % loss, fewer than one in a hundred thousand series of this length is lost. */
#define STALL_PROBES 10
#define STALL_PROBES_PER_SWEEP 3
#define STALL_PTOS 16 /* in addition to dead_ms, for slow and lossy links */
#define TRANSFER_BYTES (16u << 10) /* a transfer of this size uses full-sized packets */
#define BACKLOG_BYTES (1u << 20)
#define BACKLOG_PROBES (1 + 2 * STALL_PROBES_PER_SWEEP) /* the first has waited for two seconds */

void stall_note_proof(struct session *ss)
{
    ss->stall.proved_ns = ss->f->now_ns;
    ss->stall.doubt_ns = 0;
    ss->stall.probes = 0;
}

/* A relayed session needs no proof, because the connections of its hops are probed. */
static bool needs_proof(const struct session *ss)
{
    const struct path_state *p = &ss->path;
    const uint64_t proved_ns = ss->stall.proved_ns > ss->up_ns ? ss->stall.proved_ns : ss->up_ns;
    const uint64_t age_ns = ss->f->now_ns - proved_ns;
    if (p->active_ns > proved_ns || p->carried_ns > proved_ns) {
        return age_ns >= PROVE_IN_USE_NS;
    }
    return ss->dialled && !ss->dormancy.on && age_ns >= PROVE_IDLE_NS;
}

/* A connection that carries relayed packets is probed at their size. Otherwise, the hops of a path that has become narrow
 * would notice one after the other, each when relayed packets reach it again. */
static size_t probe_bytes(const struct session *ss)
{
    size_t max;
    session_max_datagram(ss, &max);
    const size_t wanted = ss->path.carried_ns > ss->stall.proved_ns
                              ? OVERLAY_PACKET_MAX
                              : NGTCP2_MAX_UDP_PAYLOAD_SIZE - DATAGRAM_OVERHEAD;
    return wanted < max ? wanted : max;
}

static void send_full_probes(struct session *ss, unsigned count)
{
    static const uint8_t padding[OVERLAY_PACKET_MAX] = {OVERLAY_PADDING};
    const struct blob probe = blob_of(padding, probe_bytes(ss));
    struct stall *s = &ss->stall;
    for (unsigned i = 0; i < count && session_datagram(ss, probe) == 0; i++) {
        s->doubt_ns = s->probes++ == 0 ? ss->f->now_ns : s->doubt_ns;
    }
}

static bool has_waited_too_long(const struct session *ss, uint64_t from_ns)
{
    const struct fabric *f = ss->f;
    from_ns = from_ns > ss->stall.silent_ns ? from_ns : ss->stall.silent_ns;
    from_ns = from_ns > ss->up_ns ? from_ns : ss->up_ns;
    return f->now_ns > from_ns + fabric_slept_since(f, from_ns) + f->cfg.dead_ms * NS_PER_MS +
                           STALL_PTOS * ngtcp2_conn_get_pto(ss->conn);
}

static uint64_t unacked_stream_bytes(const struct session *ss)
{
    uint64_t bytes = 0;
    for (const struct link *l = ss->streams.next; l != &ss->streams; l = l->next) {
        const struct fabric_stream *s = container_of(l, struct fabric_stream, link);
        bytes += s->tx_shut ? 0 : s->tx_offset - s->tx_unsent - s->tx_acked;
    }
    return bytes;
}

/* The probes stay in their queue, although the streams have made progress since the first. */
bool stall_has_backlog(const struct session *ss)
{
    const struct stall *s = &ss->stall;
    return ss->kind == KIND_BULK && s->probes >= BACKLOG_PROBES &&
           ss->datagram_count >= BACKLOG_PROBES && session_oldest_unacked_ns(ss) > s->doubt_ns &&
           unacked_stream_bytes(ss) >= BACKLOG_BYTES;
}

/* The library sets no timer for some packets, such as responses to path challenges. If lost ones fill the congestion window, it
 * never sends anything again but acknowledgements, not even the probes. */
static bool window_stays_full(const struct session *ss)
{
    const struct path_state *p = &ss->path;
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    return info.bytes_in_flight >= info.cwnd && has_waited_too_long(ss, p->progress_ns) &&
           has_waited_too_long(ss, p->sampled_ns);
}

/* A transfer can delay the probes or crowd them out at a policer, so its own progress counts instead. */
static bool is_stuck(const struct session *ss)
{
    const struct stall *s = &ss->stall;
    return has_waited_too_long(ss, session_oldest_unacked_ns(ss)) || window_stays_full(ss) ||
           (s->probes >= STALL_PROBES && has_waited_too_long(ss, s->doubt_ns) &&
            has_waited_too_long(ss, s->transfer_ns));
}

bool stall_sweep(struct session *ss)
{
    struct stall *s = &ss->stall;
    const bool answers = session_answers(ss);
    if (!answers) {
        s->silent_ns = ss->f->now_ns; /* An outage has its own timeout. */
    }
    if (!answers || ss->path.relayed) {
        s->doubt_ns = 0;
        s->probes = 0;
    }
    if (s->probes > 0 && unacked_stream_bytes(ss) >= TRANSFER_BYTES) {
        s->transfer_ns = session_oldest_unacked_ns(ss);
    }
    if (is_stuck(ss)) {
        char id[UUID_TEXT_MAX];
        uuid_format(&ss->who.identity.node_id, id);
        log_warn(LOG_FABRIC, "the path drops full-sized packets, closing the session",
                 "peer=%s relayed=%d bytes=%d", id, (int)ss->path.relayed,
                 NGTCP2_MAX_UDP_PAYLOAD_SIZE);
        return true;
    }
    if (answers && !ss->path.relayed && (s->probes > 0 || needs_proof(ss))) {
        send_full_probes(ss, s->probes == 0 ? 1 : STALL_PROBES_PER_SWEEP);
    }
    return false;
}
