/* The HTTP server. In the daemon, admin.c runs it on a thread for the local listeners. The HTTPS process runs it for the
 * remote ones. */
#ifndef RAP_ADMIN_SERVER_H
#define RAP_ADMIN_SERVER_H

#include "admin/server/admin.h"
#include "admin/server/offers.h"
#include "base/buf.h"
#include "base/share_table.h"
#include "wire/http/proxied.h"

#define SERVER_DOC_MAX (16u << 20) /* one answer: a page of 500 rows fits many times over */
#define SERVER_CONNECTIONS_MAX 384 /* without a call under way */
#define SERVER_CALLS_MAX 128
#define METRICS_CONNECTIONS_MAX 64
#define METRICS_CALLS_MAX 8
#define REMOTE_CONNECTIONS_MAX 256
#define REMOTE_CALLS_MAX 64
#define API_TUNNELS_MAX 256
#define DOWNLOADS_MAX 32
#define DOWNLOADS_PER_ADDRESS_MAX 4
#define SERVER_DEADLINE_MS 15000u

struct http;
struct request;

/* One call on its way. The http thread makes it; from then on whoever has it in hand owns it,
 * except that `request` belongs to the http thread always. */
struct call {
    struct admin_call pub;
    struct admin *admin;
    struct request *request; /* NULL: nobody waits for the answer any more */
    struct buf args, person;
    int rc;
    struct buf doc;
    struct call *next;
};

struct call_queue {
    struct call *head, *tail;
};
void call_queue_push(struct call_queue *q, struct call *c);
struct call *call_queue_pop(struct call_queue *q);
void call_free(struct call *c);

/* What the remote listeners need from the daemon. The first two return a descriptor or an error. */
struct http_daemon {
    int (*open_relay)(const struct addr *client); /* carry.h */
    int (*connect_node)(void);                    /* tunnel_config.connect */
    /* Takes the WebSocket for the ticket that person.terminal has answered. -1 gives the ticket up. */
    void (*start_terminal)(uint64_t ticket, int fd, const struct addr *client);
};

/* --- http.c, called on the core thread before the thread starts and after it ended --- */
struct http_config {
    const char *socket_path; /* NULL: none */
    const char *group;       /* may also use the socket; NULL if none */
    const char *metrics;     /* as in admin_config */
    const struct offers_reader *offers;
    void *offers_data;

    /* Only for http_listen and http_take: */
    const struct http_daemon *daemon;
    const char *page;                /* the URL of the web console; NULL: by its certificate */
    struct https_identity *identity; /* outlives the server */
    const struct proxies *proxies;   /* that may report a client's address; NULL: none */
    struct uuid node_id, cluster_id;

    uint32_t deadline_ms, again_ms;
    void *data;
    void (*dispatch)(void *data, struct call *c); /* http thread: hands c to the core loop */
    void (*wake)(void *data);                     /* http thread: somebody called http_wake */
    void (*ending)(void *data);                   /* http thread: no http_wake after this */
};
int http_open(const struct http_config *config, struct http **ret, struct errmsg *em);
/* The thread's body: until http_stop has run its course. */
void http_run(struct http *h);
void http_free(struct http *h);
uv_loop_t *http_loop(struct http *h);

/* --- http thread --- */
/* Serves the API on a socket of https_bind, which it takes. At most once. */
int http_listen(struct http *h, int fd, struct errmsg *em);
void http_take(struct http *h, const struct admin_guest *g); /* takes g->fd */
/* Outside config.wake, http_pump must follow these two. */
void http_answer(struct http *h, struct call *c); /* takes c */
void http_stop(struct http *h);
void http_pump(struct http *h);
void http_read_shares(const struct http *h, struct share_status *ret_proxy,
                      struct share_status *ret_downloads, struct share_status *ret_fallback);
/* Any thread, until http_free. */
void http_doors(struct http *h, struct admin_door ret[ADMIN_DOORS_COUNT]);
/* Any thread, until config.ending. */
void http_wake(struct http *h);

#endif
