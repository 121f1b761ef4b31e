#include "agent/observer/mysql_protocol.h"

int mysql_length_bytes(uint8_t first)
{
    static const int after_250[] = {-1, 2, 3, 8, -1};
    return first <= 250 ? 0 : after_250[first - 251];
}

uint64_t mysql_take_length(struct cursor *c)
{
    const uint8_t first = (uint8_t)cursor_take_le(c, 1);
    const int more = mysql_length_bytes(first);
    return more == 0 ? first : cursor_take_le(c, more < 0 ? SIZE_MAX : (size_t)more);
}

struct blob mysql_take_string(struct cursor *c)
{
    return cursor_take(c, mysql_take_length(c));
}

void mysql_put_message(struct buf *out, uint8_t sequence, struct blob head, struct blob rest)
{
    const size_t len = head.len + rest.len;
    const uint8_t header[] = {(uint8_t)len, (uint8_t)(len >> 8), (uint8_t)(len >> 16), sequence};
    CHECK(len < MYSQL_PAYLOAD_MAX);
    buf_add(out, header, sizeof header);
    buf_add(out, head.data, head.len);
    buf_add(out, rest.data, rest.len);
}

void mysql_put_command(struct buf *out, uint8_t code, const char *argument)
{
    mysql_put_message(out, 0, blob_of(&code, 1), blob_str(argument));
}
