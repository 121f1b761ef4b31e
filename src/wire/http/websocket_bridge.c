#include "wire/http/websocket_bridge.h"

#include "base/os/socket.h"
#include "base/rng.h"

#include <errno.h>

#define BRIDGE_STEPS_MAX 64

static ssize_t socket_result(ssize_t n)
{
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return 0;
    }
    return n > 0 ? n : -ERR_CLOSED;
}

static ssize_t socket_receive(void *fd, uint8_t *out, size_t max)
{
    return socket_result(os_recv(*(int *)fd, out, max));
}

static ssize_t socket_send(void *fd, struct blob bytes)
{
    return socket_result(os_send(*(int *)fd, bytes.data, bytes.len));
}

struct bridge_side bridge_socket(int *fd)
{
    return (struct bridge_side){.data = fd, .receive = socket_receive, .send = socket_send};
}

void bridge_init(struct websocket_bridge *b, bool is_client, struct bridge_side framed,
                 struct bridge_side plain, struct blob first)
{
    memset(b, 0, sizeof *b);
    b->is_client = is_client;
    b->framed = framed;
    b->plain = plain;
    b->unparsed = first;
    websocket_reader_init(&b->reader, !is_client);
}

void bridge_ping(struct websocket_bridge *b)
{
    if (!b->control.due) {
        b->control = (struct websocket_reply){.kind = WEBSOCKET_PING, .due = true};
    }
}

static enum bridge_state state_after(ssize_t moved)
{
    if (moved < 0) {
        return BRIDGE_ENDED;
    }
    return moved > 0 ? BRIDGE_BUSY : BRIDGE_BLOCKED;
}

static enum bridge_state send_pending(const struct bridge_side *to, struct blob *pending)
{
    const ssize_t n = to->send(to->data, *pending);
    if (n > 0) {
        *pending = blob_of(pending->data + n, pending->len - (size_t)n);
    }
    return state_after(n);
}

static enum bridge_state parse_message(struct websocket_bridge *b)
{
    enum websocket_kind kind;
    struct blob message;
    size_t used = 0;
    const int whole = websocket_read(&b->reader, b->unparsed, &used, &kind, &message);
    b->unparsed = blob_of(b->unparsed.data + used, b->unparsed.len - used);
    if (whole <= 0) {
        return whole < 0 ? BRIDGE_ENDED : BRIDGE_BUSY;
    }
    switch (kind) {
        case WEBSOCKET_BINARY:
            b->to_plain = message;
            break;
        case WEBSOCKET_PING:
        case WEBSOCKET_CLOSE:
            websocket_reply_to(&b->control, kind, message);
            break;
        case WEBSOCKET_PONG:
            break;
        case WEBSOCKET_MORE:
        case WEBSOCKET_TEXT:
            return BRIDGE_ENDED;
    }
    return BRIDGE_BUSY;
}

static enum bridge_state step_to_plain(struct websocket_bridge *b)
{
    if (b->to_plain.len > 0) {
        const enum bridge_state state = send_pending(&b->plain, &b->to_plain);
        if (state != BRIDGE_ENDED) {
            return state;
        }
        b->to_plain.len = 0; /* A server that stops reading may still have a response on its way. */
        return BRIDGE_BUSY;
    }
    if (b->unparsed.len > 0) {
        return parse_message(b);
    }
    const ssize_t n = b->framed.receive(b->framed.data, b->in, sizeof b->in);
    b->unparsed = blob_of(b->in, n > 0 ? (size_t)n : 0);
    return state_after(n);
}

static void frame_payload(struct websocket_bridge *b, enum websocket_kind kind, size_t len)
{
    uint8_t mask[4];
    uint8_t *payload = b->out + WEBSOCKET_HEAD_MAX;
    if (b->is_client) {
        rng_bytes(mask, sizeof mask);
    }
    const uint8_t *head = websocket_frame(kind, b->is_client ? mask : NULL, payload, len);
    b->to_framed = blob_of(head, (size_t)(payload + len - head));
    b->closing = kind == WEBSOCKET_CLOSE;
}

static enum bridge_state step_to_framed(struct websocket_bridge *b)
{
    uint8_t *payload = b->out + WEBSOCKET_HEAD_MAX;
    if (b->to_framed.len > 0) {
        return send_pending(&b->framed, &b->to_framed);
    }
    if (b->closing) {
        return BRIDGE_ENDED;
    }
    if (b->control.due) {
        b->control.due = false;
        memcpy(payload, b->control.payload, b->control.len);
        frame_payload(b, b->control.kind, b->control.len);
        return BRIDGE_BUSY;
    }
    const ssize_t n = b->plain.receive(b->plain.data, payload, BRIDGE_CHUNK_BYTES);
    if (n == 0) {
        return BRIDGE_BLOCKED;
    }
    frame_payload(b, n > 0 ? WEBSOCKET_BINARY : WEBSOCKET_CLOSE, n > 0 ? (size_t)n : 0);
    return BRIDGE_BUSY;
}

enum bridge_state bridge_move(struct websocket_bridge *b)
{
    for (int i = 0; i < BRIDGE_STEPS_MAX; i++) {
        const enum bridge_state in = step_to_plain(b);
        const enum bridge_state out = step_to_framed(b);
        if (in == BRIDGE_ENDED || out == BRIDGE_ENDED) {
            return BRIDGE_ENDED;
        }
        if (in == BRIDGE_BLOCKED && out == BRIDGE_BLOCKED) {
            return BRIDGE_BLOCKED;
        }
    }
    return BRIDGE_BUSY;
}
