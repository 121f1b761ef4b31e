#include "agent/observer/mysql_protocol.h"

uint64_t mysql_int(struct blob bytes)
{
    uint64_t value = 0;
    for (size_t i = bytes.len; i > 0; i--) {
        value = value << 8 | bytes.data[i - 1];
    }
    return value;
}

int mysql_length_bytes(uint8_t first)
{
    static const int after_250[] = {-1, 2, 3, 8, -1};
    return first <= 250 ? 0 : after_250[first - 251];
}

struct blob mysql_take(struct mysql_cursor *c, uint64_t len)
{
    if (len > c->rest.len) {
        *c = (struct mysql_cursor){.rest = blob_str(""), .failed = true};
        return c->rest;
    }
    const struct blob field = blob_of(c->rest.data, (size_t)len);
    c->rest = blob_of(field.data + field.len, c->rest.len - field.len);
    return field;
}

uint64_t mysql_take_int(struct mysql_cursor *c, size_t len)
{
    return mysql_int(mysql_take(c, len));
}

uint64_t mysql_take_length(struct mysql_cursor *c)
{
    const uint8_t first = (uint8_t)mysql_take_int(c, 1);
    const int more = mysql_length_bytes(first);
    return more == 0 ? first : mysql_take_int(c, more < 0 ? SIZE_MAX : (size_t)more);
}

struct blob mysql_take_string(struct mysql_cursor *c)
{
    return mysql_take(c, mysql_take_length(c));
}

struct blob mysql_take_text(struct mysql_cursor *c)
{
    const struct blob text = mysql_take(c, strnlen((const char *)c->rest.data, c->rest.len));
    mysql_take(c, c->rest.len > 0);
    return text;
}
