#include "wire/http/websocket.h"

#define FINAL 0x80
#define RESERVED 0x70
#define MASKED 0x80

void websocket_reader_init(struct websocket_reader *r, bool masked)
{
    r->masked = masked;
    r->head_len = r->left = r->at = r->message_len = 0;
    r->in_frame = r->in_message = false;
}

/* at: of the first byte, in the frame's payload. */
static void apply_mask(uint8_t *p, size_t len, const uint8_t mask[4], size_t at)
{
    uint8_t turned[8];
    uint64_t word, key;
    size_t i = 0;
    for (size_t k = 0; k < sizeof turned; k++) {
        turned[k] = mask[(at + k) % 4];
    }
    memcpy(&key, turned, sizeof key);
    for (; i + sizeof word <= len; i += sizeof word) {
        memcpy(&word, p + i, sizeof word);
        word ^= key;
        memcpy(p + i, &word, sizeof word);
    }
    for (; i < len; i++) {
        p[i] ^= turned[i % 4];
    }
}

static size_t head_size(const struct websocket_reader *r)
{
    if (r->head_len < 2) {
        return 2;
    }
    size_t length = r->head[1] & 0x7f;
    return (length == 127 ? 10u : length == 126 ? 4u : 2u) + (r->masked ? 4u : 0u);
}

static uint64_t payload_length(const struct websocket_reader *r)
{
    uint64_t length = r->head[1] & 0x7f;
    size_t more = length == 127 ? 8 : length == 126 ? 2 : 0;
    for (size_t i = 0; i < more; i++) {
        length = (i == 0 ? 0 : length << 8) | r->head[2 + i];
    }
    return length;
}

static bool is_control(const struct websocket_reader *r)
{
    return (r->head[0] & 0x08) != 0;
}

/* The head is whole. */
static int begin_frame(struct websocket_reader *r, size_t message_max)
{
    unsigned kind = r->head[0] & 0x0f;
    bool final = (r->head[0] & FINAL) != 0;
    uint64_t length = payload_length(r);
    bool known = kind <= WEBSOCKET_BINARY || (kind >= WEBSOCKET_CLOSE && kind <= WEBSOCKET_PONG);
    if (!known || (r->head[0] & RESERVED) != 0) {
        return -ERR_MALFORMED;
    }
    if (is_control(r)) {
        if (!final || length > WEBSOCKET_CONTROL_MAX) {
            return -ERR_MALFORMED;
        }
    } else {
        if ((kind == WEBSOCKET_MORE) != r->in_message) {
            return -ERR_MALFORMED;
        }
        if (kind != WEBSOCKET_MORE) {
            r->message_kind = (enum websocket_kind)kind;
            r->message_len = 0;
            r->in_message = true;
        }
        if (length > message_max - r->message_len) {
            return -ERR_TOO_LARGE;
        }
    }
    r->left = (size_t)length;
    r->at = 0;
    r->in_frame = true;
    return 0;
}

static int take_head_byte(struct websocket_reader *r, uint8_t byte, size_t message_max)
{
    r->head[r->head_len++] = byte;
    if (r->head_len == 2 && ((r->head[1] & MASKED) != 0) != r->masked) {
        return -ERR_MALFORMED;
    }
    return r->head_len >= 2 && r->head_len == head_size(r) ? begin_frame(r, message_max) : 0;
}

/* offset: where the bytes of a data frame go in r->message. */
static void take_payload(struct websocket_reader *r, struct blob in, size_t offset)
{
    uint8_t *to = is_control(r) ? r->control + r->at : r->message + offset;
    if (in.len > 0) {
        memcpy(to, in.data, in.len);
    }
    if (r->masked) {
        apply_mask(to, in.len, r->head + r->head_len - 4, r->at);
    }
    r->message_len += is_control(r) ? 0 : in.len;
    r->at += in.len;
    r->left -= in.len;
}

/* Its payload is whole. True: so is a message. */
static bool end_frame(struct websocket_reader *r, enum websocket_kind *ret_kind, struct blob *ret)
{
    r->in_frame = false;
    r->head_len = 0;
    if (is_control(r)) {
        *ret_kind = (enum websocket_kind)(r->head[0] & 0x0f);
        *ret = blob_of(r->control, r->at);
        return true;
    }
    if ((r->head[0] & FINAL) == 0) {
        return false;
    }
    r->in_message = false;
    *ret_kind = r->message_kind;
    *ret = blob_of(r->message, r->message_len);
    return true;
}

int websocket_read(struct websocket_reader *r, struct blob in, size_t *ret_used,
                   enum websocket_kind *ret_kind, struct blob *ret)
{
    size_t at = 0;
    int rc = 0;
    while (rc == 0 && (at < in.len || (r->in_frame && r->left == 0))) {
        if (!r->in_frame) {
            rc = take_head_byte(r, in.data[at++], sizeof r->message);
            continue;
        }
        size_t n = r->left < in.len - at ? r->left : in.len - at;
        take_payload(r, blob_of(in.data + at, n), r->message_len);
        at += n;
        if (r->left == 0 && end_frame(r, ret_kind, ret)) {
            rc = 1;
        }
    }
    *ret_used = at;
    return rc;
}

int websocket_read_piece(struct websocket_reader *r, struct blob *in, struct websocket_piece *ret)
{
    while (in->len > 0 || (r->in_frame && r->left == 0)) {
        if (!r->in_frame) {
            if (take_head_byte(r, in->data[0], SIZE_MAX) != 0) {
                return -ERR_MALFORMED;
            }
            *in = blob_of(in->data + 1, in->len - 1);
            continue;
        }
        enum websocket_kind kind;
        struct blob whole;
        size_t n = r->left < in->len ? r->left : in->len;
        n = n < sizeof r->message ? n : sizeof r->message;
        const bool first = r->message_len == 0;
        take_payload(r, blob_of(in->data, n), 0);
        *in = blob_of(in->data + n, in->len - n);
        const bool last = r->left == 0 && end_frame(r, &kind, &whole);
        if (!is_control(r)) {
            *ret = (struct websocket_piece){blob_of(r->message, n), first, last};
            return 1;
        }
    }
    return 0;
}

uint8_t *websocket_frame(enum websocket_kind kind, const uint8_t *mask, uint8_t *payload,
                         size_t len)
{
    CHECK(len <= WEBSOCKET_MESSAGE_MAX);
    size_t more = len < 126 ? 0 : len < 65536 ? 2 : 8;
    uint8_t *head = payload - 2 - more - (mask != NULL ? 4 : 0);
    head[0] = (uint8_t)(FINAL | kind);
    head[1] = (uint8_t)((mask != NULL ? MASKED : 0) | (more == 0 ? len : more == 2 ? 126 : 127));
    for (size_t i = 0; i < more; i++) {
        head[2 + i] = (uint8_t)((uint64_t)len >> 8 * (more - 1 - i));
    }
    if (mask != NULL) {
        memcpy(payload - 4, mask, 4);
        apply_mask(payload, len, mask, 0);
    }
    return head;
}

void websocket_reply_to(struct websocket_reply *r, enum websocket_kind kind, struct blob payload)
{
    enum { STATUS_BYTES = 2 };
    CHECK(payload.len <= sizeof r->payload);
    if (r->kind == WEBSOCKET_CLOSE) {
        return;
    }
    r->due = true;
    r->kind = kind == WEBSOCKET_PING ? WEBSOCKET_PONG : WEBSOCKET_CLOSE;
    r->len = kind == WEBSOCKET_PING ? payload.len : payload.len >= STATUS_BYTES ? STATUS_BYTES : 0;
    if (r->len > 0) {
        memcpy(r->payload, payload.data, r->len);
    }
}
