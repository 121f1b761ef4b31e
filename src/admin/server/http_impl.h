/* What http.c (requests) and http_loop.c (doors, and the loop that drives the library) share. */
#ifndef RAP_ADMIN_HTTP_IMPL_H
#define RAP_ADMIN_HTTP_IMPL_H

#include "admin/server/api.h"
#include "admin/server/carry.h"
#include "base/net/crowd.h"
#include "wire/messages/peer_msg.h"
#include "admin/server/server.h"
#include "base/net/addr.h"
#include "base/wake.h"

#include <microhttpd.h>
#include <pthread.h>
#include <uv.h>

/* Where clients come in: the API's socket; the one of metrics, where anybody on this host may come and
 * nothing else is served; HTTPS, where who signs is a person; and the same by way of a web ingress. libmicrohttpd's own limit of connections lies above the crowd's and is never reached:
 * there it would stop to listen. */
struct door {
    struct http *http;
    struct MHD_Daemon *daemon; /* NULL: not open */
    uv_poll_t poll;
    bool metrics, remote;
    bool ingress; /* remote, by another node, which says in headers of its own who asks */
    bool tunnel;  /* remote, inside a WebSocket of another listener */
    struct crowd crowd;
    bool left; /* somebody left since MHD_run began */
};
#define DOOR_TUNNEL 4
#define DOORS 5
#define PEER_POLLS_MAX (4 * PEERINGS_MAX) /* per listener; node/peering.c allows 3 per peer */

struct http {
    struct http_config config;
    char *socket_path;
    uv_loop_t loop;
    struct wake wake;
    struct door doors[DOORS];
    struct https *https;  /* NULL: off */
    struct https *sealed; /* ends the TLS of those who came in elsewhere; NULL: nobody did */
    struct guest_at_door *arriving; /* http_ingress.c: passed on, but not yet a connection */
    size_t arriving_count;
    struct gate *gate;        /* the web application proxy; NULL until its first request */
    struct carry *carry;      /* NULL: no packets come this way */
    struct scim_server *scim; /* NULL: no SCIM request has arrived */
    uv_timer_t timer;         /* libmicrohttpd's own */
    uv_timer_t stop_timer;    /* after http_stop: how long answers may still drain */
    uv_timer_t again;         /* while something is closed that should be open: */
    pthread_mutex_t lock;
    struct admin_door state[ADMIN_DOORS_COUNT]; /* under lock */
    struct download *downloads;                 /* http_download.c */
    struct share_table download_shares;
    struct errmsg download_refusal; /* the last one */
    bool stopping, stopped;
    bool soon; /* http_pump_soon was called since http_pump began */
    struct request *requests;

    struct http_tunnel *tunnels;
    struct crowd tunnel_crowd;
    struct https *tunnel_tls; /* NULL until the first tunnel */
};

/* A connection, and its deadline: for a whole request to arrive and a whole answer to be taken; and
 * in between, while a call is under way, for the call. */
struct conn {
    struct door *door;
    struct guest guest;
    uv_timer_t deadline;
    unsigned uid;
    bool known;        /* uid is known */
    struct addr from;  /* of a remote one */
    char *console_url; /* of the web ingress that passed it on; NULL: it came directly */
    struct request *request;
};

enum request_state { REQUEST_NEW, REQUEST_BODY, REQUEST_WAITING, REQUEST_ANSWERED };

struct request {
    struct http *http;
    struct conn *conn;
    struct MHD_Connection *mhd;
    char *target;                               /* NULL: over API_TARGET_MAX */
    bool page;                                  /* a browser asks for it, who has not signed */
    bool health_check;                          /* needs no signature */
    const char *checked_role;                   /* of a health check; NULL: the whole node */
    bool carries;                               /* a WebSocket for packets */
    bool tunnels;                               /* a WebSocket for the API */
    struct MHD_UpgradeResponseHandle *upgraded; /* that it has become */
    uint64_t terminal;                          /* the ticket of a WebSocket for a shell; 0: none */
    struct download *download;                  /* of a package; it may outlive the request */
    struct scim_exchange *scim;                 /* NULL: not a SCIM request */
    bool authenticated;                         /* ADMIN_AUTHENTICATE has succeeded */
    enum request_state state;
    struct buf body;
    struct buf person; /* who signed it, and what: an encoded person_call */
    struct api_request api;
    struct call *call; /* while WAITING */
    int status;
    struct buf out;
    char allow[40];
    int64_t index, last_contact_ms; /* -1: not said */
    struct request *prev, *next;
};

/* --- http.c: requests. What the library calls --- */
void *request_new(void *door, const char *uri, struct MHD_Connection *mhd);
enum MHD_Result request_go_on(void *http, struct MHD_Connection *mhd, const char *url,
                              const char *method, const char *version, const char *upload,
                              size_t *upload_len, void **ctx);
void request_over(void *door, struct MHD_Connection *mhd, void **ctx,
                  enum MHD_RequestTerminationCode why);
void connection_changed(void *door, struct MHD_Connection *mhd, void **socket_ctx,
                        enum MHD_ConnectionNotificationCode what);
/* Takes the call, dispatches it, and suspends the connection until it ends. */
void request_wait_for(struct request *r, struct call *c);
/* Gives the client the whole deadline again. */
void request_made_progress(struct request *r);
/* Tells every client that waits for an answer that the node stops. */
void requests_cancel(struct http *h);

/* --- http_carry.c --- */
bool http_carry_is_asked(const struct request *r, const char *method);
/* 0, or why not. */
int http_carry_refuse(const struct request *r, const char **ret_why);
bool http_carry_send(struct request *r);

/* --- http_tunnel.c --- */
bool http_tunnel_is_asked(const struct request *r, const char *method);
/* Checks the request, and opens the tunnel's listener. */
int http_tunnel_prepare(const struct request *r, struct errmsg *em);
bool http_tunnel_send(struct request *r);
void http_tunnels_close(struct http *h);

/* --- http_download.c: the methods of kind METHOD_FILE --- */
bool download_is_asked(const struct request *r, const char *method);
/* Puts the script into r->out, or opens a package as r->download. On an error, ret_why says why not. */
int download_begin(struct request *r, const char **ret_why);
/* Queues the response for r->download. */
bool download_send(struct request *r);
/* The request is over. */
void download_end(struct request *r);
/* Aborts all downloads, because the library cannot stop while a connection is suspended. */
void downloads_cancel(struct http *h);

/* --- http_ingress.c: those who came in at another node --- */
void ingress_close(struct http *h);
/* The proxies that may say who asked. An ingress always may, because it reports who came to it. */
const struct proxies *ingress_or_proxies(const struct request *r);
/* For a new connection from this address: conn.console_url, which the caller frees. */
char *ingress_claim_console_url(struct http *h, const struct addr *from);
/* The next connection from this address inherits the request's conn.console_url. */
void ingress_pass_console_url(const struct request *r, const struct addr *from);
/* admin_call.pages */
void ingress_pages(const struct request *r, char *ret, size_t size);

/* --- http_loop.c --- */
/* Its daemon runs from then on, for connections that are added. */
int http_open_remote(struct http *h, struct door *d, struct errmsg *em);
void http_add(struct http *h, struct door *d, int fd, const struct addr *from);
/* On a later turn. */
void http_pump_soon(struct http *h);

#endif
