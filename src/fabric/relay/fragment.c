#include "fabric/relay/fragment.h"

enum { FRAGMENT_AT_INDEX = 1, FRAGMENT_AT_NUMBER = 2 };
_Static_assert(OVERLAY_PACKET_MAX % 2 == 0, "neither half may exceed FRAGMENT_MAX");

size_t fragment_put(struct blob packet, uint16_t number, unsigned index, uint8_t out[FRAGMENT_MAX])
{
    CHECK(packet.len >= 2 && packet.len <= OVERLAY_PACKET_MAX && index <= 1);
    const size_t first_len = (packet.len + 1) / 2;
    const size_t len = index == 0 ? first_len : packet.len - first_len;
    out[0] = OVERLAY_FRAGMENT;
    out[FRAGMENT_AT_INDEX] = (uint8_t)index;
    out[FRAGMENT_AT_NUMBER] = (uint8_t)(number >> 8);
    out[FRAGMENT_AT_NUMBER + 1] = (uint8_t)number;
    memcpy(out + FRAGMENT_HEADER_BYTES, packet.data + index * first_len, len);
    return FRAGMENT_HEADER_BYTES + len;
}

static size_t copy_body(struct blob fragment, uint8_t *out)
{
    memcpy(out, fragment.data + FRAGMENT_HEADER_BYTES, fragment.len - FRAGMENT_HEADER_BYTES);
    return fragment.len - FRAGMENT_HEADER_BYTES;
}

int reassembly_add(struct reassembly *r, struct blob fragment, uint8_t out[OVERLAY_PACKET_MAX])
{
    if (fragment.len <= FRAGMENT_HEADER_BYTES || fragment.len > FRAGMENT_MAX ||
        fragment.data[0] != OVERLAY_FRAGMENT || fragment.data[FRAGMENT_AT_INDEX] > 1) {
        return -ERR_MALFORMED;
    }
    const uint8_t *number = fragment.data + FRAGMENT_AT_NUMBER;
    const uint8_t index = fragment.data[FRAGMENT_AT_INDEX];
    struct waiting_fragment *slot = &r->slot[number[1] % FRAGMENT_SLOTS];
    if (slot->len == 0 || memcmp(slot->data + FRAGMENT_AT_NUMBER, number, 2) != 0 ||
        slot->data[FRAGMENT_AT_INDEX] == index) {
        memcpy(slot->data, fragment.data, fragment.len);
        slot->len = (uint16_t)fragment.len;
        return 0;
    }
    const struct blob other = blob_of(slot->data, slot->len);
    slot->len = 0;
    const size_t first_len = copy_body(index == 0 ? fragment : other, out);
    return (int)(first_len + copy_body(index == 0 ? other : fragment, out + first_len));
}
