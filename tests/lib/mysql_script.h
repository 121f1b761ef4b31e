/* Conversations in the MySQL protocol, for the tests of the login and the observer. */
#ifndef RAP_TESTS_MYSQL_SCRIPT_H
#define RAP_TESTS_MYSQL_SCRIPT_H

#include "agent/observer/mysql_protocol.h"
#include "base/buf.h"

#define BYTES(literal) blob_of(literal, sizeof literal - 1)

/* Appends a message in as many packets as it needs. */
static inline void mysql_script_put(struct buf *out, unsigned sequence, struct blob message)
{
    struct cursor c = {.rest = message};
    for (size_t len = MYSQL_PAYLOAD_MAX; len == MYSQL_PAYLOAD_MAX; sequence++) {
        len = c.rest.len < MYSQL_PAYLOAD_MAX ? c.rest.len : MYSQL_PAYLOAD_MAX;
        const uint8_t header[] = {(uint8_t)len, (uint8_t)(len >> 8), (uint8_t)(len >> 16),
                                  (uint8_t)sequence};
        buf_add(out, header, sizeof header);
        buf_add(out, cursor_take(&c, len).data, len);
    }
}

#endif
