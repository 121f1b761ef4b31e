/* Packets of the fabric in a WebSocket, for networks that let nothing but HTTPS out.
 *
 *     node ── record pipe ── carrier ══ WebSocket ══ an authority's HTTPS listener ── UDP ── its own node
 *
 * A binary message, and a record, is a burst as the kernel has it: the size of its datagrams in 2 bytes, then one or
 * more datagrams of that size, of which the last may be shorter. The door begins with a text message, the id of the
 * node whose packets it takes. As a record that is a size of 0, then the id's 16 bytes. */
#ifndef RAP_WIRE_CARRIER_H
#define RAP_WIRE_CARRIER_H

#include "base/buf.h"

#define CARRIER_TARGET "/v1/carrier"
#define CARRIER_API_TARGET "/v1/carrier/api" /* carries a TLS session with the API instead (websocket_bridge.h) */
#define CARRIER_HEAD 2
#define CARRIER_BURST_MAX 65000 /* with its head: what one call of the kernel takes */
#define CARRIER_UNSENT_MAX 65536 /* bytes in TCP that are not on their way yet: more would be a queue */
#define CARRIER_PING_MS 25000    /* many proxies end what is silent for a minute */

static inline void carrier_put_size(uint8_t head[CARRIER_HEAD], size_t each)
{
    head[0] = (uint8_t)(each >> 8);
    head[1] = (uint8_t)each;
}

/* The size of a burst's datagrams; 0: it is no burst. */
static inline size_t carrier_size(struct blob burst)
{
    return burst.len <= CARRIER_HEAD || burst.len > CARRIER_BURST_MAX
               ? 0
               : (size_t)(burst.data[0] << 8 | burst.data[1]);
}

#endif
