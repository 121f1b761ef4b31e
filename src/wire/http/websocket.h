/* Frames of a WebSocket (RFC 6455, section 5): read as they come, and written. Pure. */
#ifndef RAP_WIRE_WEBSOCKET_H
#define RAP_WIRE_WEBSOCKET_H

#include "base/buf.h"
#include "base/err.h"

#define WEBSOCKET_MESSAGE_MAX 65536
#define WEBSOCKET_CONTROL_MAX 125
#define WEBSOCKET_HEAD_MAX 14 /* with its mask */
#define WEBSOCKET_KEY_LEN 24  /* of Sec-WebSocket-Key: 16 random bytes in base64 */
/* What an answer proves that it has understood: base64(SHA-1(key and this)). */
#define WEBSOCKET_GUID "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

enum websocket_kind {
    WEBSOCKET_MORE = 0, /* of a message that has begun */
    WEBSOCKET_TEXT = 1,
    WEBSOCKET_BINARY = 2,
    WEBSOCKET_CLOSE = 8,
    WEBSOCKET_PING = 9,
    WEBSOCKET_PONG = 10
};

struct websocket_reader {
    bool masked; /* expects masked frames: a client's are, a server's are not */
    uint8_t head[WEBSOCKET_HEAD_MAX];
    size_t head_len;
    bool in_frame, in_message;
    enum websocket_kind message_kind;
    size_t left, at; /* of this frame's payload */
    size_t message_len;
    uint8_t message[WEBSOCKET_MESSAGE_MAX];
    uint8_t control[WEBSOCKET_CONTROL_MAX];
};

void websocket_reader_init(struct websocket_reader *r, bool masked);
/* Takes *ret_used bytes of what came. 1: a message is whole, and a view into r until the next call; the rest of `in`
 * may have more. 0: all was taken. -ERR_MALFORMED, -ERR_TOO_LARGE: the connection has to end. */
int websocket_read(struct websocket_reader *r, struct blob in, size_t *ret_used,
                   enum websocket_kind *ret_kind, struct blob *ret);

struct websocket_piece {
    struct blob data; /* a view into the reader until the next call; may be empty */
    bool first;       /* no data of its message has come before */
    bool last;
};
/* In place of websocket_read, for messages of any length. Takes bytes from the front of `in`, and skips control frames. 1: *ret is the
 * next part of a message. 0: all was taken. -ERR_MALFORMED. */
int websocket_read_piece(struct websocket_reader *r, struct blob *in, struct websocket_piece *ret);

/* Writes the head of a whole message of `len` bytes so that it ends right before payload, and masks payload if there
 * is a mask (4 bytes). Returns where the head begins. */
uint8_t *websocket_frame(enum websocket_kind kind, const uint8_t *mask, uint8_t *payload,
                         size_t len);

/* The control frame that answers a Ping or a Close. It waits here while another frame is being sent. */
struct websocket_reply {
    size_t len;
    enum websocket_kind kind;
    bool due;
    uint8_t payload[WEBSOCKET_CONTROL_MAX];
};
/* Notes the reply to a WEBSOCKET_PING or WEBSOCKET_CLOSE. Only the latest Ping is answered, and nothing replaces a Close. */
void websocket_reply_to(struct websocket_reply *r, enum websocket_kind kind, struct blob payload);

#endif
