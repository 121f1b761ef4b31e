/* A relayed session sends packets of at least 1,200 bytes, and a hop adds 76 bytes to each. Many paths are narrower than
 * that, so such a hop fragments the packets. A wider hop drops a packet that does not fit. The relayed session then keeps
 * to a smaller size, which halves both the number of packets and their loss. */
#include "fabric/fabric_impl.h"

#define RELAYED_MIN (OVERLAY_HEADER_BYTES + NGTCP2_MAX_UDP_PAYLOAD_SIZE)
/* The library tries a size three times, and waits one, one and three probe time-outs. */
#define SIZE_KNOWN_PTOS 6
#define SIZE_KNOWN_MAX_NS (1500 * NS_PER_MS) /* later the packets that wait would expire */

static size_t largest_datagram(const struct session *ss)
{
    size_t max;
    session_max_datagram(ss, &max);
    return max;
}

/* A new connection needs some round trips to find out how large its packets may be. A packet that was dropped meanwhile
 * would teach the relayed session too small a size. Time in which this process did not run is not counted, because the
 * answers may lie in the socket. A size that is too small for relayed packets never counts as final. */
static bool knows_its_size(const struct session *ss)
{
    const struct fabric *f = ss->f;
    const size_t max = largest_datagram(ss);
    if (max >= OVERLAY_PACKET_MAX) {
        return true;
    }
    uint64_t since_ns = ss->up_ns > f->woke_ns ? ss->up_ns : f->woke_ns;
    uint64_t wait_ns = SIZE_KNOWN_PTOS * ngtcp2_conn_get_pto(ss->conn);
    wait_ns = wait_ns < SIZE_KNOWN_MAX_NS ? wait_ns : SIZE_KNOWN_MAX_NS;
    return max >= RELAYED_MIN && f->now_ns - since_ns > wait_ns;
}

bool hop_refuses(const struct session *ss, size_t len)
{
    return len > largest_datagram(ss) && knows_its_size(ss);
}

static void release_head(struct hop *h)
{
    free(h->head);
    h->head = NULL;
    h->second_half = false;
}

struct blob hop_next(struct session *ss, uint8_t scratch[FRAGMENT_MAX])
{
    struct hop *h = &ss->hop;
    h->head = h->head != NULL ? h->head : relay_take(ss);
    if (h->head == NULL) {
        return blob_of(NULL, 0);
    }
    const struct blob packet = blob_of(h->head->data, h->head->len);
    if (!h->second_half && packet.len <= largest_datagram(ss)) {
        return packet;
    }
    if (h->second_half || !knows_its_size(ss)) {
        return blob_of(scratch, fragment_put(packet, h->number, h->second_half, scratch));
    }
    relay_drop(ss->f, FABRIC_DROP_TOO_LARGE);
    release_head(h);
    return blob_of(NULL, 0);
}

void hop_advance(struct session *ss, struct blob datagram)
{
    struct hop *h = &ss->hop;
    if (datagram.data[0] == OVERLAY_FRAGMENT && !h->second_half) {
        h->second_half = true;
        ss->f->relay.counters.fragmented++;
    } else {
        h->number += h->second_half;
        release_head(h);
    }
}

void hop_receive_fragment(struct session *ss, struct blob fragment)
{
    struct hop *h = &ss->hop;
    uint8_t packet[OVERLAY_PACKET_MAX];
    if (!ss->who.authenticated) {
        relay_drop(ss->f, FABRIC_DROP_SPOOFED);
        return;
    }
    if (h->reassembly == NULL) {
        h->reassembly = xcalloc(1, sizeof *h->reassembly);
    }
    const int len = reassembly_add(h->reassembly, fragment, packet);
    if (len < 0) {
        relay_drop(ss->f, FABRIC_DROP_MALFORMED);
    } else if (len > 0) {
        relay_receive(ss, blob_of(packet, (size_t)len));
    }
}

void hop_fini(struct hop *h)
{
    release_head(h);
    free(h->reassembly);
    h->reassembly = NULL;
}
