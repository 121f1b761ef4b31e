/* A TCP port where TLS ends: each client that finished its handshake becomes a plain local connection, which somebody
 * else serves. Runs on the loop it is given.
 *
 *     client ══ TLS ══ https ── socketpair ── accepted()
 *
 * Bounded are the handshakes that are under way (the address with most of them loses its oldest, so that it keeps
 * nobody else out), the time that one takes, and the time in which a client takes what is left for it after the
 * server has closed. In between the server of the plain connection has its own bounds and deadlines: what it closes
 * ends here. */
#ifndef RAP_FABRIC_HTTPS_H
#define RAP_FABRIC_HTTPS_H

#include "wire/http/proxied.h"
#include "pki/https_handshake.h"

#include <uv.h>

#define HTTPS_HANDSHAKES_MAX 128
/* Clients that ask for this name know the cluster's root: they are shown this node's own chain, whatever else there
 * is. */
#define HTTPS_OWN_NAME "node.rap"

/* What the port shows. */
struct https_identity;
struct https_identity *https_identity_new(void);
void https_identity_free(struct https_identity *id); /* NULL-safe; when no port uses it */
/* Signs a handshake with the node key, which the identity never has. */
typedef int https_sign(void *data, struct https_transcript t, uint8_t out[PKI_SIG_BYTES]);
/* This node's own certificates in PEM format, first to last; again after each renewal. They need TLS 1.3. */
int https_identity_set(struct https_identity *id, struct blob chain, https_sign *sign, void *data,
                       struct errmsg *em);
/* What everybody else (browsers) is shown: PEM files, the certificates in any order. https_identity_state reads them again
 * when they change, also after an error; as long as they cannot be read, what was read before stays. -ERR_NOT_FOUND,
 * -ERR_DENIED, -ERR_INVALID: not a certificate and its key. */
int https_identity_files(struct https_identity *id, const char *cert, const char *key,
                         struct errmsg *em);
struct https_shown {
    bool named;        /* there are such files */
    int64_t ends_ms;   /* of the certificate that was read last; 0: none was */
    struct errmsg why; /* "": it is what the files have now */
};
void https_identity_state(struct https_identity *id, struct https_shown *ret);
/* The name that the certificate of those files is for; false: it is for none, or for many. */
bool https_identity_name(struct https_identity *id, char *ret, size_t size);
/* X of the first "*.X" that it is also for. */
bool https_identity_wildcard(struct https_identity *id, char *ret, size_t size);
/* What browsers see until there is something from files: a key that they know, and a certificate that this node made and nobody
 * vouches for, so that they ask their person. path: kept there for the next start. ret_print: SHA-256, in hex. */
#define HTTPS_PRINT_MAX 65
int https_identity_made(struct https_identity *id, const char *path, const char *listen,
                        char ret_print[HTTPS_PRINT_MAX], struct errmsg *em);

/* The certificate for browsers and its key, in PEM format, for https_identity_import in another process. It is empty if there is
 * none. *ret_version changes with it. */
struct blob https_identity_export(struct https_identity *id, uint64_t *ret_version);
int https_identity_import(struct https_identity *id, struct blob pem, struct errmsg *em);
/* The same for the clients that ask for one lower-case name. An empty `pem` removes the certificate. After an error, the previous one
 * stays. */
int https_identity_import_named(struct https_identity *id, const char *name, struct blob pem,
                                struct errmsg *em);

#define HTTPS_CHALLENGE_PATH "/.well-known/acme-challenge/"
#define HTTPS_CHALLENGE_MAX 1024
/* Appends the answer to an ACME challenge (RFC 8555, section 8.3). The Host header and the token are unchecked. */
typedef int https_challenge(void *data, struct blob host, struct blob token, struct buf *out);
/* Appends the HTTP response with such an answer. */
void https_put_challenge(struct blob answer, struct buf *out);

struct https_config {
    uv_loop_t *loop;
    struct https_identity *identity;
    const struct proxies *proxies; /* whose PROXY headers are believed; NULL: nobody's */
    uint32_t deadline_ms;          /* of a handshake, and of what is left at the end; 0 = 10000 */
    void *data;
    /* Takes fd, a non-blocking stream in the clear. from: whom a proxy speaks for, if it says so. */
    void (*accepted)(void *data, int fd, const struct addr *from);
    /* Who asks for HTTPS_OWN_NAME is passed on as they came, for somebody else to end their TLS: takes fd. NULL: it ends here. */
    void (*sealed)(void *data, int fd, const struct addr *from);
    https_challenge *challenge; /* NULL: there are no challenges */
};

struct https;
struct https *https_open(const struct https_config *config);
/* Returns a listening socket for IP:PORT. -ERR_INVALID, -ERR_BUSY: the port is taken, -ERR_IO. */
int https_bind(const char *text, struct errmsg *em);
/* The same for an address that this host may get later. */
int https_bind_floating(const char *text, struct errmsg *em);
#define HTTPS_LISTEN_QUEUE 256
/* Takes that socket, and accepts its connections. At most once. */
void https_listen(struct https *h, int fd);
/* fd: a connection by TLS that somebody else accepted, from there; taken. */
void https_take(struct https *h, int fd, const struct addr *from);
/* Accepts nobody any more. */
void https_quiesce(struct https *h);
/* Ends every connection; h is gone when the loop has turned. NULL-safe. */
void https_close(struct https *h);
size_t https_count(const struct https *h);

#endif
