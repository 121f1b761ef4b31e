#include "base/cursor.h"

uint64_t little_endian_value(struct blob bytes)
{
    uint64_t value = 0;
    for (size_t i = bytes.len; i > 0; i--) {
        value = value << 8 | bytes.data[i - 1];
    }
    return value;
}

struct blob cursor_take(struct cursor *c, uint64_t len)
{
    if (len > c->rest.len) {
        *c = (struct cursor){.rest = blob_str(""), .failed = true};
        return c->rest;
    }
    const struct blob field = blob_of(c->rest.data, (size_t)len);
    if (len > 0) { /* An empty message may have a NULL pointer. */
        c->rest = blob_of(field.data + field.len, c->rest.len - field.len);
    }
    return field;
}

uint64_t cursor_take_le(struct cursor *c, size_t len)
{
    return little_endian_value(cursor_take(c, len));
}

uint64_t cursor_take_be(struct cursor *c, size_t len)
{
    const struct blob bytes = cursor_take(c, len);
    uint64_t value = 0;
    for (size_t i = 0; i < bytes.len; i++) {
        value = value << 8 | bytes.data[i];
    }
    return value;
}

struct blob cursor_take_text(struct cursor *c)
{
    const size_t len = c->rest.len == 0 ? 0 : strnlen((const char *)c->rest.data, c->rest.len);
    const struct blob text = cursor_take(c, len);
    cursor_take(c, c->rest.len > 0);
    return text;
}
