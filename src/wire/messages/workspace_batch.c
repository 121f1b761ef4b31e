#include "wire/messages/workspace_batch.h"

const struct batch_channel_is *batch_channel_of(uint8_t number)
{
#define X(number, name, way, full) [number] = {#name, way, full},
    static const struct batch_channel_is channels[] = {BATCH_CHANNELS(X)};
#undef X
    return number > 0 && number < ARRAY_SIZE(channels) ? &channels[number] : NULL;
}

static void put(uint8_t *to, uint32_t v, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        to[i] = (uint8_t)(v >> 8 * i);
    }
}

static uint32_t get(const uint8_t *from, size_t bytes)
{
    uint32_t v = 0;
    for (size_t i = 0; i < bytes; i++) {
        v |= (uint32_t)from[i] << 8 * i;
    }
    return v;
}

void batch_put(const struct batch *b, uint8_t out[BATCH_HEAD])
{
    out[0] = b->channel;
    out[1] = b->flags;
    put(out + 2, b->frames, 2);
    put(out + 4, b->sequence, 4);
    put(out + 8, b->time_ms, 4);
    put(out + 12, b->length, 4);
}

void batch_get(const uint8_t in[BATCH_HEAD], struct batch *ret)
{
    *ret = (struct batch){.channel = in[0],
                          .flags = in[1],
                          .frames = (uint16_t)get(in + 2, 2),
                          .sequence = get(in + 4, 4),
                          .time_ms = get(in + 8, 4),
                          .length = get(in + 12, 4)};
}

const char *batch_refusal(const struct batch *b, enum batch_way way)
{
    const struct batch_channel_is *channel = batch_channel_of(b->channel);
    return channel == NULL                                ? "unknown_channel"
           : (channel->way & way) == 0                    ? "bad_direction"
           : b->length > BATCH_MAX                        ? "too_large"
           : (b->flags & ~(BATCH_KEY | BATCH_PROBE)) != 0 ? "unsupported_payload_encoding"
                                                          : NULL;
}
