/* Follows the TLS messages of a QUIC peer, and refuses those that QUIC does not allow (RFC 9001, sections 4.1.3, 4.4 and 6).
 * GnuTLS does not know these rules. After a KeyUpdate, for example, it would install new keys, and ngtcp2 would abort. */
#ifndef RAP_FABRIC_TLS_ORDER_H
#define RAP_FABRIC_TLS_ORDER_H

#include "base/base.h"

#include <ngtcp2/ngtcp2.h>

/* Starts zeroed. */
struct tls_order {
    ngtcp2_encryption_level level; /* of the current or the last message */
    uint8_t type;                  /* likewise */
    uint8_t header_left; /* bytes of the current message's header that are still to come */
    uint32_t body_left;
    bool finished; /* the peer's Finished has begun */
};

/* Takes the next bytes that the peer has sent at this level. Returns false if they violate the rules. The only message that
 * passes after the peer's Finished is a server's session ticket, at the 1-RTT level. */
bool tls_order_accepts(struct tls_order *o, bool from_server, ngtcp2_encryption_level level,
                       struct blob data);

#endif
