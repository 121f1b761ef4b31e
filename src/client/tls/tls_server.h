/* The server's side of TLS 1.2 or 1.3 for a local program. It does no I/O. */
#ifndef RAP_CLIENT_TLS_TLS_SERVER_H
#define RAP_CLIENT_TLS_TLS_SERVER_H

#include "base/buf.h"
#include "base/err.h"
#include "client/tls/local_ca.h"
#include "stream/duct_filter.h"

#define TLS_HANDSHAKE_MAX_BYTES (32u << 10) /* that a client may send */

enum tls_server_state { TLS_HANDSHAKE, TLS_OPEN, TLS_CLIENT_CLOSED };

struct tls_server_config {
    const struct tls_identity *identity; /* must outlive the server */
    struct buf *to_client;               /* likewise; each call appends its records */
    const char *alpn;                    /* may be NULL */
    bool requires_alpn;
};

struct tls_server;
struct tls_server *tls_server_new(const struct tls_server_config *cfg);
/* NULL-safe. */
void tls_server_free(struct tls_server *t);
enum tls_server_state tls_server_state(const struct tls_server *t);
/* Takes all of the client's bytes, and appends their application data to `plain`. The text of an error is for the user. */
int tls_server_receive(struct tls_server *t, struct blob bytes, struct buf *plain,
                       struct errmsg *em);
/* Fails during the handshake. */
int tls_server_send(struct tls_server *t, struct blob plain, struct errmsg *em);
/* Sends close_notify. */
void tls_server_close(struct tls_server *t);

/* Whether another party could continue with the keys now. */
bool tls_server_can_export(const struct tls_server *t);
void tls_server_export(const struct tls_server *t, struct tls_traffic_keys *ret_keys,
                       struct tls_sequences *ret_sequences);
/* Continues after that party's records. */
void tls_server_resume(struct tls_server *t, struct tls_sequences sequences);

#endif
