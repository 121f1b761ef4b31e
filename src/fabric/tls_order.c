#include "fabric/tls_order.h"

#include <gnutls/gnutls.h>

#define MESSAGE_LENGTH_BYTES 3

static bool may_begin(const struct tls_order *o, bool from_server, ngtcp2_encryption_level level,
                      uint8_t type)
{
    if (o->finished) {
        return level == NGTCP2_ENCRYPTION_LEVEL_1RTT && from_server &&
               type == GNUTLS_HANDSHAKE_NEW_SESSION_TICKET;
    }
    if (level == NGTCP2_ENCRYPTION_LEVEL_INITIAL) {
        return o->level == level && type == (from_server ? GNUTLS_HANDSHAKE_SERVER_HELLO
                                                         : GNUTLS_HANDSHAKE_CLIENT_HELLO);
    }
    return level == NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE; /* GnuTLS checks the order of these */
}

bool tls_order_accepts(struct tls_order *o, bool from_server, ngtcp2_encryption_level level,
                       struct blob data)
{
    size_t at = 0;
    while (at < data.len) {
        if (o->header_left == 0 && o->body_left == 0) {
            if (!may_begin(o, from_server, level, data.data[at])) {
                return false;
            }
            o->level = level;
            o->type = data.data[at++];
            o->header_left = MESSAGE_LENGTH_BYTES;
            o->finished = o->finished || o->type == GNUTLS_HANDSHAKE_FINISHED;
        } else if (level != o->level) {
            return false;
        } else if (o->header_left > 0) {
            o->body_left = o->body_left << 8 | data.data[at++];
            o->header_left--;
        } else {
            const size_t len = data.len - at < o->body_left ? data.len - at : o->body_left;
            o->body_left -= (uint32_t)len;
            at += len;
        }
    }
    return true;
}
