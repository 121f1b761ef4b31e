/* A TCP port where TLS ends: each client that finished its handshake becomes a plain local connection, which somebody
 * else serves. Runs on the loop it is given; its identity may be changed from any thread.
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
#include "pki/pki.h"

#include <uv.h>

#define HTTPS_HANDSHAKES_MAX 128
/* Clients that ask for this name know the cluster's root: they are shown this node's own chain, whatever else there
 * is. */
#define HTTPS_OWN_NAME "node.rap"

/* What the port shows. */
struct https_identity;
struct https_identity *https_identity_new(void);
void https_identity_free(struct https_identity *id); /* NULL-safe; when no port uses it */
/* This node's own certificate, first to last, and its key; again after each renewal. */
int https_identity_set(struct https_identity *id, const struct blob *chain, size_t count,
                       const struct pki_key *key, struct errmsg *em);
/* What everybody else (browsers) is shown: PEM files, the certificates in any order. They are read again when they
 * change, also after an error; as long as they cannot be read, what was read before stays. -ERR_NOT_FOUND,
 * -ERR_DENIED, -ERR_INVALID: not a certificate and its key. */
int https_identity_files(struct https_identity *id, const char *cert, const char *key,
                         struct errmsg *em);
struct https_shown {
    bool named;        /* there are such files */
    int64_t ends_ms;   /* of the certificate that was read last; 0: none was */
    struct errmsg why; /* "": it is what the files have now */
};
/* Any thread. */
void https_identity_state(struct https_identity *id, struct https_shown *ret);
/* The name that the certificate of those files is for; false: it is for none, or for many. Any thread. */
bool https_identity_name(struct https_identity *id, char *ret, size_t size);
/* X of the first "*.X" that it is also for. Any thread. */
bool https_identity_wildcard(struct https_identity *id, char *ret, size_t size);
/* What browsers see until there is something from files: a key that they know, and a certificate that this node made and nobody
 * vouches for, so that they ask their person. path: kept there for the next start. ret_print: SHA-256, in hex. */
#define HTTPS_PRINT_MAX 65
int https_identity_made(struct https_identity *id, const char *path, const char *listen,
                        char ret_print[HTTPS_PRINT_MAX], struct errmsg *em);

struct https_config {
    uv_loop_t *loop;
    const char *listen; /* IP:PORT; NULL: whoever comes is given by https_take */
    struct https_identity *identity;
    const struct proxies *proxies; /* whose PROXY headers are believed; NULL: nobody's */
    uint32_t deadline_ms;          /* of a handshake, and of what is left at the end; 0 = 10000 */
    void *data;
    /* Takes fd, a non-blocking stream in the clear. from: whom a proxy speaks for, if it says so. */
    void (*accepted)(void *data, int fd, const struct addr *from);
    /* Who asks for HTTPS_OWN_NAME is passed on as they came, for somebody else to end their TLS: takes fd. NULL: it ends here. */
    void (*sealed)(void *data, int fd, const struct addr *from);
    /* Below this folder lie answers of /.well-known/acme-challenge/ (RFC 8555, 8.3), told without TLS. NULL: there are none. */
    const char *challenges;
};

struct https;
/* -ERR_INVALID, -ERR_BUSY: the port is taken, -ERR_IO. */
int https_open(const struct https_config *config, struct https **ret, struct errmsg *em);
/* fd: a connection by TLS that somebody else accepted, from there; taken. */
void https_take(struct https *h, int fd, const struct addr *from);
/* Accepts nobody any more. */
void https_quiesce(struct https *h);
/* Ends every connection; h is gone when the loop has turned. NULL-safe. */
void https_close(struct https *h);
size_t https_count(const struct https *h);

#endif
