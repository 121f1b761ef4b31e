/* Offers TLS to a PostgreSQL or MySQL client whose login the serving node answers. The node sees a client without TLS.
 *
 *   PostgreSQL: [GSSENCRequest, 'N'] ──> SSLRequest, 'S' ──> handshake, or a handshake at once (sslnegotiation=direct)
 *   MySQL:      greeting, with CLIENT_SSL added ──> SSLRequest ──> handshake
 *
 * After any other beginning, the filter is transparent. All bytes after a request go to the handshake, so none of them can pass for
 * encrypted ones (CVE-2021-23214). It does no I/O. */
#ifndef RAP_CLIENT_TLS_DATABASE_TLS_H
#define RAP_CLIENT_TLS_DATABASE_TLS_H

#include "client/tls/tls_server.h"
#include "stream/duct_filter.h"
#include "wire/protocol.h"

#define DATABASE_TLS_REQUEST_MAX 36

struct database_tls {
    struct duct_filter filter;
    enum protocol_family family;
    /* Called when the handshake begins. Returns NULL if there is no certificate. */
    const struct tls_identity *(*begin)(struct database_tls *d);
    struct tls_server *server;                 /* NULL until then */
    uint8_t request[DATABASE_TLS_REQUEST_MAX]; /* the beginning of the client's first message */
    size_t request_len;
    bool declined_gss;
    bool has_answered;   /* the node, inside TLS */
    size_t greeting_len; /* the bytes of MySQL's greeting that have passed */
    size_t flag_offset;  /* of the greeting's byte with CLIENT_SSL; 0: not known yet */
};

/* The family is FAMILY_POSTGRES or FAMILY_MYSQL. */
void database_tls_init(struct database_tls *d, enum protocol_family family,
                       const struct tls_identity *(*begin)(struct database_tls *d));
void database_tls_fini(struct database_tls *d);

#endif
