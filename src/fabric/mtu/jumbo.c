/* The library writes a packet of some size only after a probe of that size has arrived. It tries each size three times,
 * and gives up all larger ones if that fails. But a probe waits for as long as it does not fit into the buffer that the
 * library is given. So the third try waits until the connection is fast, and is then sent in segments:
 *
 *     whole probes --two are lost--> the third waits --the connection is fast--> segmented probes, up to 8,952 bytes
 *
 * The library's congestion control counts in packets of the probed size, as it does with real jumbo frames. That is too
 * coarse for a slow or lossy path, so jumbo_gate.h decides when the third try is sent, and when jumbo packets are.
 *
 * The size of the segments then holds for the life of the session. The library can return to an earlier path together
 * with its probed size, which must not be taken for that path's MTU. */
#include "fabric/fabric_impl.h"

#define WHOLE_PROBES 2
#define PATH_MIN_BYTES 1280
#define ETHERNET_BYTES 1452 /* of UDP over IPv6 */
#define ROUND_TRIP_MAX_NS (5 * NS_PER_MS)
#define BLACK_HOLE_PAUSE_NS (60000 * NS_PER_MS)
#define INTERVAL_NS (40 * NS_PER_MS)
#define EARLY_LOST_PACKETS 16
#define EARLY_STREAMS_MAX 16 /* counting the losses visits every stream */
#define COARSE_WINDOW_BYTES (12ULL * SEGMENTED_PACKET_MAX)

_Static_assert(SEGMENT_ID_BYTES == OWN_CID_BYTES && SEGMENTED_PACKET_MAX >= TX_PACKET_MAX,
               "segments carry any packet");

static size_t probed_bytes(const struct session *ss)
{
    return ngtcp2_conn_get_path_max_tx_udp_payload_size(ss->conn);
}

static bool is_short(const struct session *ss)
{
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    return info.min_rtt < ROUND_TRIP_MAX_NS;
}

/* A firewall may begin to drop only segments. The probes that end a black hole are whole, and would not notice that. */
static bool had_black_hole(const struct session *ss)
{
    return ss->size.fell_ns != 0 && ss->f->now_ns - ss->size.fell_ns < BLACK_HOLE_PAUSE_NS;
}

size_t jumbo_path_bytes(const struct session *ss)
{
    const size_t probed = probed_bytes(ss);
    return ss->jumbo.segmenting && ss->jumbo.path_bytes < probed ? ss->jumbo.path_bytes : probed;
}

/* An interval covers a round trip, because acknowledgements may arrive together. Many lost jumbo packets end it early. */
static void judge_interval(struct session *ss)
{
    struct jumbo *j = &ss->jumbo;
    const uint64_t length_ns = ss->f->now_ns - j->counted_ns;
    const bool is_over = length_ns >= INTERVAL_NS && length_ns >= ss->path.least_ns;
    if (!is_over && (!j->gate.open || ss->stream_count > EARLY_STREAMS_MAX)) {
        return;
    }
    const uint64_t lost = session_lost(ss);
    if (!is_over && lost < j->counted_lost + EARLY_LOST_PACKETS) {
        return;
    }
    jumbo_gate_judge(&j->gate,
                     &(struct jumbo_interval){
                         .length_ns = length_ns,
                         .acked_bytes = j->acked_bytes,
                         .lost_packets = lost > j->counted_lost ? lost - j->counted_lost : 0,
                     });
    j->gate.open = j->gate.open && !had_black_hole(ss) && ss->pace.burst_shift == 0;
    j->counted_ns = ss->f->now_ns;
    j->counted_lost = lost;
    j->acked_bytes = 0;
}

void jumbo_update(struct session *ss)
{
    struct jumbo *j = &ss->jumbo;
    if (j->probes == 0) {
        return;
    }
    if (!j->segmenting && (ss->path.relayed || probed_bytes(ss) != j->path_bytes)) {
        j->probes = 0; /* the path has changed, or a whole probe has arrived */
        return;
    }
    judge_interval(ss);
    j->segmenting = j->segmenting || (j->gate.open && j->probes == WHOLE_PROBES);
}

bool jumbo_is_too_coarse(const struct session *ss)
{
    const struct jumbo *j = &ss->jumbo;
    if (!j->segmenting || !jumbo_gate_stays_lossy(&j->gate)) {
        return false;
    }
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    return probed_bytes(ss) > j->path_bytes && info.cwnd < COARSE_WINDOW_BYTES;
}

size_t jumbo_packet_max(struct session *ss, bool first)
{
    const struct jumbo *j = &ss->jumbo;
    if (j->probes < WHOLE_PROBES) {
        return TX_PACKET_MAX;
    }
    /* Datagrams rarely fill a jumbo packet, and its short last segment would end the kernel's batch. */
    if (!j->segmenting || !j->gate.open || ss->path.relayed || list_empty(&ss->sendq) ||
        session_has_datagrams(ss)) {
        return j->path_bytes;
    }
    const size_t probed = probed_bytes(ss);
    if (first && probed < packet_sizes[PACKET_SIZES - 1]) {
        return TX_PACKET_MAX; /* room for the next probe */
    }
    const size_t part = j->path_bytes - SEGMENT_HEADER_BYTES;
    return probed < 2 * part ? j->path_bytes : probed / part * part;
}

/* Below the size of Ethernet, a distant path keeps its third try, because it may have lost two by chance. */
static void count_probe(struct session *ss)
{
    struct jumbo *j = &ss->jumbo;
    const size_t probed = probed_bytes(ss);
    if (ss->kind == KIND_BULK && j->probes < WHOLE_PROBES &&
        probed >= (is_short(ss) ? PATH_MIN_BYTES : ETHERNET_BYTES)) {
        j->path_bytes = (uint16_t)probed;
        j->probes++;
    }
}

static void send_segments(struct session *ss, const struct addr *to, struct blob packet)
{
    struct jumbo *j = &ss->jumbo;
    const size_t count = segment_count(packet.len, j->path_bytes);
    j->number++;
    for (size_t i = 0; i < count; i++) {
        uint8_t *out = endpoint_reserve(ss->f, j->path_bytes);
        if (out == NULL) {
            return; /* the socket is full, and the packet counts as lost */
        }
        const size_t len = segment_put(packet, j->number, i, j->path_bytes, out);
        endpoint_commit(ss->f, to, &ss->src, len, false);
    }
}

uint8_t *jumbo_reserve(struct session *ss, uint8_t *scratch)
{
    uint8_t *out = endpoint_reserve(ss->f,
                                    TX_PACKET_MAX + SEGMENT_COUNT_MAX * SEGMENT_HEADER_BYTES);
    return out != NULL && ss->jumbo.segmenting ? scratch : out;
}

void jumbo_commit(struct session *ss, const struct addr *to, struct blob packet)
{
    if (ss->jumbo.segmenting && packet.len > ss->jumbo.path_bytes) {
        send_segments(ss, to, packet);
        return;
    }
    if (ss->jumbo.segmenting) {
        endpoint_send_copy(ss->f, to, &ss->src, packet.data, packet.len);
        return;
    }
    const bool is_probe = packet.len > probed_bytes(ss);
    if (is_probe) {
        count_probe(ss);
    }
    endpoint_commit(ss->f, to, &ss->src, packet.len, is_probe);
}

void jumbo_receive(struct session *ss, const struct addr *from, const struct source *src,
                   struct blob segment)
{
    struct jumbo *j = &ss->jumbo;
    if (ss->state != SESSION_UP || ss->kind != KIND_BULK || path_is_virtual(&from->ss)) {
        return;
    }
    if (j->reassembly == NULL) {
        j->reassembly = xcalloc(1, sizeof *j->reassembly);
    }
    j->received = true;
    const struct blob packet = segment_reassemble(j->reassembly, segment);
    if (packet.len > 0) {
        session_read(ss, from, src, packet);
    }
}

void jumbo_sweep(struct session *ss)
{
    struct jumbo *j = &ss->jumbo;
    if (!j->received) {
        free(j->reassembly);
        j->reassembly = NULL;
    }
    j->received = false;
}
