/* An overlay packet from a neighbour: what decodes encodes to the same bytes. The input is a run of
 * packets, each behind two bytes of length; the guard of a relay sees those that decode, and must never
 * let the same one pass twice. Fragments go to one reassembly buffer, and segments to another. Each
 * packet is also read as a QUIC header with a packet number. */
#include "fuzz/fuzz.h"

#include "fabric/mtu/segment.h"
#include "fabric/relay/fragment.h"
#include "fabric/relay/relay_guard.h"
#include "fabric/throttle/loss.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct relay_guard guard = {0};
    static const struct uuid neighbour = {.b = {1}};
    uint64_t now_ns = 1;
    struct reassembly reassembly = {0};
    struct packet_number highest = {0};
    uint8_t whole[OVERLAY_PACKET_MAX];
    struct segment_reassembly *segments = xcalloc(1, sizeof *segments);
    while (size >= 2) {
        size_t len = (size_t)data[0] << 8 | data[1];
        data += 2;
        size -= 2;
        len = len < size ? len : size;
        CHECK(reassembly_add(&reassembly, blob_of(data, len), whole) <= (int)sizeof whole);
        CHECK(segment_reassemble(segments, blob_of(data, len)).len <= SEGMENTED_PACKET_MAX);
        const struct packet_number number = packet_number_of(blob_of(data, len));
        CHECK(number.len == 0 || packet_number_gap(&highest, number) >= -1);
        struct overlay_packet p;
        if (overlay_decode(blob_of(data, len), &p) == 0) {
            uint8_t header[OVERLAY_HEADER_BYTES];
            overlay_put_header(&p, header);
            CHECK(memcmp(header, data, sizeof header) == 0);
            CHECK(p.payload.len > 0 && p.payload.len <= OVERLAY_PAYLOAD_MAX);
            struct relay_flow *flow = relay_guard_pass(&guard, &neighbour, &p, ++now_ns);
            if (flow != NULL) {
                (void)relay_guard_is_control(&guard, flow, p.payload.len, now_ns);
            }
            CHECK(relay_guard_pass(&guard, &neighbour, &p, now_ns) == NULL);
        }
        data += len;
        size -= len;
    }
    relay_guard_fini(&guard);
    free(segments);
    return 0;
}
