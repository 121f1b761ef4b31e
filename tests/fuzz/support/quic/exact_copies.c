/* The fabric parses datagrams inside large buffers. These functions give each parser a copy of the exact length, so
 * that AddressSanitizer notices a read past the end. */
#include "fuzz/support/quic/parts.h"

WRAPPED(relay_receive);
WRAPPED(channel_receive);
WRAPPED(hop_receive_fragment);

static void parse_copy(void (*parse)(struct session *ss, struct blob in), struct session *ss,
                       struct blob in)
{
    uint8_t *copy = memcpy(xmalloc(in.len), in.data, in.len);
    parse(ss, blob_of(copy, in.len));
    free(copy);
}

void __wrap_relay_receive(struct session *from, struct blob packet)
{
    parse_copy(__real_relay_receive, from, packet);
}

void __wrap_channel_receive(struct session *ss, struct blob in)
{
    parse_copy(__real_channel_receive, ss, in);
}

void __wrap_hop_receive_fragment(struct session *ss, struct blob fragment)
{
    parse_copy(__real_hop_receive_fragment, ss, fragment);
}

static bool send_unchanged(void *data, const struct addr *to, struct blob packet)
{
    (void)data, (void)to, (void)packet;
    return true;
}

static bool receive_copy(void *data, const struct addr *from, const struct source *src,
                         struct blob packet)
{
    uint8_t *copy = memcpy(xmalloc(packet.len), packet.data, packet.len);
    endpoint_receive(data, from, src, blob_of(copy, packet.len));
    free(copy);
    return false;
}

void exact_copies_enable(struct host *h)
{
    h->seam = (struct seam){.data = h->fabric, .sends = send_unchanged, .receives = receive_copy};
    h->fabric->seam = &h->seam;
}
