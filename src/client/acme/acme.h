/* An ACME client (RFC 8555) for one DNS name and the HTTP challenge, with renewal information (RFC 9773). It blocks, and it keeps
 * nothing between two jobs. */
#ifndef RAP_CLIENT_ACME_H
#define RAP_CLIENT_ACME_H

#include "wire/acme_msg.h"

#define ACME_DEADLINE_MS 100000 /* No request of a job starts after this time. */

struct acme_response {
    long status;
    char nonce[512], location[ACME_URL_MAX + 1]; /* "": absent or too long */
    uint32_t retry_after_ms;
    struct buf body;
};

struct acme_transport {
    /* Sends a POST request, or a GET request if `body` is NULL. Succeeds with any status. `ret` is empty at the call. */
    int (*exchange)(void *data, const char *url, const char *body, struct acme_response *ret,
                    struct errmsg *em);
    /* Whether http://NAME/ gives this answer to the challenge. */
    bool (*is_answered)(void *data, const char *name, const char *token, const char *answer);
    void (*pause)(uint32_t ms);
    uint64_t (*now_ms)(void);
    void *data;
};

/* An external account binding (RFC 8555, section 7.3.4). */
struct acme_binding {
    char id[512];
    uint8_t key[256];
    size_t key_len; /* 0: there is none */
};
/* Reads a key ID and an HMAC key in Base64, separated by white space. -ERR_INVALID. */
int acme_binding_parse(struct blob text, struct acme_binding *ret, struct errmsg *em);

/* Appends an encoded acme_result. */
void acme_run(const struct acme_job *job, const struct acme_binding *binding,
              const struct acme_transport *transport, struct buf *out);

/* --- acme_http.c --- */

/* acme_run over libcurl. */
void acme_run_online(const struct acme_job *job, const struct acme_binding *binding,
                     struct buf *out);
/* Requests a challenge from port 80 as a CA does, at the numeric address `ip` unless that is NULL. Returns 0 for the expected answer,
 * -ERR_UNREACHABLE without a connection, and -ERR_MALFORMED for any other result. */
int acme_probe(const char *name, const char *ip, const char *token, const char *answer,
               struct errmsg *em);

#endif
