/* Carries a byte stream in the binary messages of a WebSocket, at either end of it. The bridge holds one message in each direction,
 * so a slow reader stops the writer. The caller does the I/O and the waiting.
 *
 *     plain side ── bridge ── framed side */
#ifndef RAP_WIRE_HTTP_WEBSOCKET_BRIDGE_H
#define RAP_WIRE_HTTP_WEBSOCKET_BRIDGE_H

#include "wire/http/websocket.h"

#define BRIDGE_CHUNK_BYTES 16384

/* Neither function blocks. Each returns the number of bytes, 0 if it would block, or -ERR_CLOSED. */
struct bridge_side {
    void *data;
    ssize_t (*receive)(void *data, uint8_t *out, size_t max);
    ssize_t (*send)(void *data, struct blob bytes);
};

struct websocket_bridge {
    struct bridge_side framed, plain;
    bool is_client;
    bool closing;                    /* the Close frame is in to_framed, or was sent */
    struct blob unparsed;            /* of the framed side */
    struct blob to_framed, to_plain; /* while one is not empty, the other side is not read */
    struct websocket_reply control;
    struct websocket_reader reader;
    uint8_t in[BRIDGE_CHUNK_BYTES];
    uint8_t out[WEBSOCKET_HEAD_MAX + BRIDGE_CHUNK_BYTES];
};

/* A side for the non-blocking socket *fd. */
struct bridge_side bridge_socket(int *fd);

/* `first` arrived behind the HTTP header, and must outlive the bridge. */
void bridge_init(struct websocket_bridge *b, bool is_client, struct bridge_side framed,
                 struct bridge_side plain, struct blob first);

enum bridge_state {
    BRIDGE_BLOCKED,
    BRIDGE_BUSY,  /* call again without waiting */
    BRIDGE_ENDED, /* a side has closed and its data is delivered, or the WebSocket has failed */
};
/* Moves a bounded amount of data. */
enum bridge_state bridge_move(struct websocket_bridge *b);
/* The next bridge_move sends a Ping. */
void bridge_ping(struct websocket_bridge *b);

#endif
