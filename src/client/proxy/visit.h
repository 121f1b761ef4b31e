/* One program's connection to the proxy, request by request:
 *
 *   head ── request() ── visit_say: a page of the proxy's own, then it is closed
 *    ^                └─ visit_pass ── request to the site, its answer to the end ─┐
 *    │                            └──── CONNECT: the connection is the tunnel's     │
 *    └─────────────────────────────────────────────────────────────────────────────┘
 *
 * The stream to a site is kept for the next request to the same site, and used by this program alone: a sign-in that holds for
 * a connection (NTLM, Negotiate) goes on there. A request for another site has another stream. */
#ifndef RAP_ADMIN_USE_VISIT_H
#define RAP_ADMIN_USE_VISIT_H

#include "client/tunnel/tunnel.h"
#include "client/proxy/web.h"

struct visit;
struct visit_config {
    uv_loop_t *loop;
    void *data;
    /* What is asked for next is in visit_request. visit_say or visit_pass follows, now or later. */
    void (*request)(void *data, struct visit *v);
    /* By the site that it was passed to: visit_say follows, with a page that says why. */
    void (*refused)(void *data, struct visit *v, int rc, const char *detail);
    /* Once; v is gone then. */
    void (*ended)(void *data);
    /* The head as the site gets it; NULL: web_put_head. */
    void (*put_head)(void *data, const struct web_request *rq, struct buf *out);
    /* Writes a header field of the response as the client gets it; NULL: fields are unchanged. */
    http1_put_field put_field;
    /* fd: a new stream to the site, taken. Returns what is spoken there in the clear, or -1. NULL: that very one. */
    int (*unseal)(void *data, int fd);
    /* The site ended without an answer to what may be asked twice (web_may_repeat): visit_pass follows, to another one, or
     * visit_say. The request is not in visit_request any more. NULL: the client is told. */
    void (*lost)(void *data, struct visit *v);
    /* Whether the request may be sent twice although web_may_repeat does not know that. NULL: no. */
    bool (*may_repeat)(void *data);
};

/* client: a uv_tcp_t on the heap, which is taken; any stream socket. */
struct visit *visit_open(const struct visit_config *cfg, uv_stream_t *client);
/* A connection that was passed on by CONNECT is the tunnel's, which ends it. */
void visit_close(struct visit *v);

/* For how long it has waited for a whole request; 0: it has one. */
uint64_t visit_idle_ms(const struct visit *v);
const struct web_request *visit_request(const struct visit *v); /* until it is answered */
/* A whole answer is written there, then visit_say. */
struct buf *visit_out(struct visit *v);
void visit_say(struct visit *v);
/* Whether the request can go where the one before went: no tunnel is needed then. */
bool visit_is_at(const struct visit *v, const char *site_id);
/* Closes the stream of the previous request, so that the next visit_pass opens a new one. */
void visit_leave_site(struct visit *v);
void visit_pass(struct visit *v, struct tunnel *t, const char *site_id);
/* visit_pass_by is visit_pass by another way than a tunnel: add(to, s) does as tunnel_add. */
typedef void (*visit_add)(void *to, const struct tunnel_stream *s);
void visit_pass_by(struct visit *v, visit_add add, void *to, const char *site_id);

#endif
