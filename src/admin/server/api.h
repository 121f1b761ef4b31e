/* What a request line and a body mean by the rows of the methods. Pure: no socket, no clock. */
#ifndef RAP_ADMIN_API_H
#define RAP_ADMIN_API_H

#include "base/buf.h"
#include "base/err.h"
#include "base/id.h"
#include "wire/method.h"

#define API_TARGET_MAX 4096      /* request target, in bytes */
#define API_VALUE_MAX 4096       /* one path, query or body value */
#define API_BODY_MAX (1u << 20)
#define API_ARGS_MAX (64u << 10) /* the document made of them */
#define API_TIMEOUT_DEFAULT_MS 30000u
#define API_TIMEOUT_MAX_MS 120000u

/* What is wrong with a request, before anybody acted on it. */
#define API_BATCH_POINTER "/requests/" /* and the index of the request */

struct api_fault {
    int status;
    const char *code; /* slug */
    char allow[40];   /* with 405: the methods there are */
    char pointer[96]; /* where: "/name" in the body, "?limit" in the query, "" elsewhere */
    struct errmsg em;
};

struct api_request {
    const struct method *method;
    struct buf args; /* document */
    struct uuid request_id;
    bool stale, dry_run;
    uint32_t timeout_ms;
};

struct api_input {
    const char *method;
    const char *target;          /* as it came: path, '?', query, both percent-encoded */
    const char *content_type;    /* NULL = none */
    const char *idempotency_key; /* NULL = none: the caller fills request_id in */
    struct blob body;
};

/* 0 and *ret (end it with api_request_fini), or -ERR_X and *fault. */
int api_parse(const struct api_input *in, struct api_request *ret, struct api_fault *fault);
void api_request_fini(struct api_request *r);
/* Whether api_parse would read the body for a method that needs a login. Does not read the body itself. */
bool api_body_needs_login(const char *method, const char *target, struct blob body);

/* Decodes percent-encoding (RFC 3986 section 2.1). False: the result is not clean text, or does not fit. */
bool api_unescape(struct blob in, bool plus_is_space, char *out, size_t out_size);

/* Whether the same request may succeed a moment later (Retry-After). */
bool api_retry_later(int status);

/* RFC 9457: appends the problem as JSON. doc, if any, is admin_answer's. */
struct api_problem {
    int status;
    const char *code;
    const char *detail;  /* NULL: doc's "detail", else a text by status */
    const char *pointer; /* NULL or "": none */
    const char *path;    /* of the request */
    struct uuid request_id;
    struct blob doc;
};
void api_problem(const struct api_problem *p, struct buf *out);

#endif
