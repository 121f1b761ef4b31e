/* A connection to a service that wants TLS, for somebody who speaks in the clear:
 *
 *     somebody ── socketpair ── tls_out ══ TLS ══ service
 *
 * The service's certificate is verified only if the options say so. */
#ifndef RAP_FABRIC_TLS_OUT_H
#define RAP_FABRIC_TLS_OUT_H

#include "base/buf.h"
#include "base/err.h"

#include <uv.h>

enum tls_verify {
    TLS_VERIFY_NOTHING,
    TLS_VERIFY_CHAIN, /* against the CAs of this host: the file in SSL_CERT_FILE, or the system's */
    TLS_VERIFY_FINGERPRINT,
};

/* Lets the caller wait for the end of the handshake and the verification. */
struct tls_out_waiter {
    /* Called once, and never within tls_out_open. After an error, the stream ends. */
    void (*done)(struct tls_out_waiter *w, int rc, const struct errmsg *em);
    struct tls_out *pending; /* private */
};
/* `done` is not called after this. */
void tls_out_stop_waiting(struct tls_out_waiter *w);

/* The strings are copied. */
struct tls_out_options {
    const char *host; /* the name or IP address of the service */
    /* The server name (SNI) if `host` is an IP address. The certificate may be for either. NULL: none. */
    const char *fallback_name;
    /* Writes what the caller reads in place of a response if the handshake or the verification fails. NULL: nothing. */
    void (*put_failure)(const char *why, struct buf *out);
    struct tls_out_waiter *waiter; /* may be NULL */
    enum tls_verify verify;
    /* After a failed verification, the waiter gets the error but the stream stays open. The caller must send nothing secret. */
    bool continues_unverified;
    struct blob
        cas; /* with TLS_VERIFY_CHAIN: PEM certificates that replace the CAs of this host; may be empty */
    uint8_t fingerprint[32]; /* SHA-256 of the certificate */
};

/* Takes service, a connected socket, also on an error. *ret: a non-blocking stream, the caller's. Its input ends when the service does or
 * there is no handshake within ten seconds; when the caller closes it, all ends. -ERR_IO: no files are left. */
int tls_out_open(uv_loop_t *loop, int service, const struct tls_out_options *options, int *ret,
                 struct errmsg *em);

#endif
