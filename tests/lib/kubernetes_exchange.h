/* One Kubernetes connection of a serving node without I/O. It moves the bytes as agent/access/signing.c does. */
#ifndef RAP_TESTS_KUBERNETES_EXCHANGE_H
#define RAP_TESTS_KUBERNETES_EXCHANGE_H

#include "agent/credential_injection/sign_in.h"
#include "lib/transcript_log.h"

/* talk.to_client collects all that the client receives. */
struct kubernetes_exchange {
    struct sign_in talk;
    struct transcript_log log;
    struct buf server_sent, server_got;
    bool handed_over;
};

static inline void kubernetes_exchange_step(struct kubernetes_exchange *x)
{
    struct errmsg em = ERRMSG_INIT;
    struct sign_in *s = &x->talk;
    CHECK(sign_in_step(s, &em) == 0);
    while (s->need != SIGN_IN_NEEDS_NOTHING) {
        CHECK(s->to_service.len == 0 && x->server_got.len == 0);
        s->by_tls = s->by_tls || s->need == SIGN_IN_NEEDS_TLS;
        s->transcript = s->need == SIGN_IN_NEEDS_RIGHTS ? &x->log.base : NULL;
        s->need = SIGN_IN_NEEDS_NOTHING;
        CHECK(sign_in_step(s, &em) == 0);
    }
    buf_add(&x->server_got, s->to_service.data, s->to_service.len);
    buf_clear(&s->to_service);
    if (s->state != SIGN_IN_OVER) {
        return;
    }
    struct blob up = buf_blob(&s->from_client);
    if (s->observer != NULL) {
        s->observer->from_server(s->observer, buf_blob(&s->from_service));
        up.len = s->observer->from_client(s->observer, up);
    } else if (x->handed_over && !s->switched) {
        up.len = http_admit_body(&s->asks, up);
    }
    x->handed_over = true;
    s->to_client.max = SIZE_MAX;
    buf_add(&x->server_got, up.data, up.len);
    buf_add(&s->to_client, s->from_service.data, s->from_service.len);
    buf_clear(&s->from_client);
    buf_clear(&s->from_service);
}

static inline void kubernetes_exchange_begin(struct kubernetes_exchange *x,
                                             enum access_record record)
{
    CHECK(sign_in_begin(&x->talk, blob_str("kubernetes"), blob_str("node:token")));
    x->talk.hosts[0] = "k1";
    x->talk.user = "ana@corp";
    x->talk.groups = "dev,ops";
    x->handed_over = false;
    buf_init(&x->server_sent, SIZE_MAX);
    buf_init(&x->server_got, SIZE_MAX);
    transcript_log_init(&x->log, record);
    kubernetes_exchange_step(x);
}

static inline void kubernetes_client_sends(struct kubernetes_exchange *x, struct blob bytes)
{
    buf_add(&x->talk.from_client, bytes.data, bytes.len);
    kubernetes_exchange_step(x);
}

static inline void kubernetes_server_sends(struct kubernetes_exchange *x, struct blob bytes)
{
    buf_add(&x->server_sent, bytes.data, bytes.len);
    buf_add(&x->talk.from_service, bytes.data, bytes.len);
    kubernetes_exchange_step(x);
}

static inline bool kubernetes_server_has_switched(const struct kubernetes_exchange *x)
{
    struct http1_head h;
    struct blob rest = buf_blob(&x->server_sent);
    while (http1_read_answer(rest, blob_str("GET"), &h) == 1 && h.status < 200) {
        if (h.status == 101) {
            return true;
        }
        rest = blob_of(rest.data + h.len, rest.len - h.len);
    }
    return false;
}

/* The server has received at most one request, with exactly the node's identity fields, and nothing more unless it has switched. */
static inline bool kubernetes_exchange_is_safe(const struct kubernetes_exchange *x)
{
    struct blob rest = buf_blob(&x->server_got);
    struct http1_head h;
    struct http1_body body;
    struct buf identity;
    if (rest.len == 0) {
        return true;
    }
    if (!x->talk.by_tls || http1_read_request(rest, &h) != 1) {
        /* The node's own fields may take a head beyond the limit of this parser. */
        return x->talk.by_tls && http1_head_is_too_large(rest);
    }
    buf_init(&identity, SIZE_MAX);
    struct blob fields = h.fields;
    for (struct http1_field f; http1_next_field(&fields, &f);) {
        if (http1_name_starts_with(f.name, "Impersonate-") || http1_is(f.name, "Authorization") ||
            http1_name_starts_with(f.name, "X-Remote-") || http1_is_for_hop(&h, &f)) {
            buf_addf(&identity, "%.*s;", (int)f.value.len, (const char *)f.value.data);
        }
    }
    char *expected = xasprintf("%srap:ana@corp;rap:dev;rap:ops;Bearer node:token;",
                               h.websocket ? "Upgrade;websocket;"
                               : h.spdy    ? "Upgrade;SPDY/3.1;"
                                           : "close;");
    bool safe = strcmp(buf_cstr(&identity), expected) == 0;
    free(expected);
    buf_fini(&identity);
    http1_body_begin(&h, &body);
    for (size_t taken = h.len; safe && taken > 0;) {
        struct blob content;
        rest = blob_of(rest.data + taken, rest.len - taken);
        safe = http1_body_take(&body, rest, &content, &taken) == 0 && !body.has_trailer;
    }
    return safe &&
           (rest.len == 0 || ((h.websocket || h.spdy) && kubernetes_server_has_switched(x)));
}

static inline void kubernetes_exchange_end(struct kubernetes_exchange *x)
{
    sign_in_end(&x->talk);
    transcript_log_fini(&x->log);
    buf_fini(&x->server_sent);
    buf_fini(&x->server_got);
}

#endif
