/* The local API of a node: HTTP on <data-dir>/rap.sock, and the metrics. It runs on a thread and loop of its own and
 * hands each request to the core loop as a call with a msgpack document; answers come back the same
 * way. Remote requests become the same calls, by way of the HTTPS process (node/front/front.h).
 *
 * A call is a row of wire/method.h: its name, and a document with the keys of its fields.
 */
#ifndef RAP_ADMIN_ADMIN_H
#define RAP_ADMIN_ADMIN_H

#include "base/err.h"
#include "base/id.h"
#include "base/net/addr.h"
#include "wire/limits.h"
#include "wire/mp.h"

#include <uv.h>

struct admin;

#define ADMIN_TOTP_MAX 64
/* The method of a call that only asks whether a registered device has signed `person`. It precedes the call of a remote
 * request with a body, because the body is parsed only after a positive answer. */
#define ADMIN_AUTHENTICATE "authenticate"
#define ADMIN_TERMINAL_TICKET "ticket" /* in the answer to person.terminal */

/* A request on its way through the node. Lives until admin_answer. */
struct admin_call {
    char method[48];
    struct blob args; /* document; valid until the answer */
    /* An encoded person_call (wire/messages/person_msg.h): whoever signed it asks. Empty: the actor below does. */
    struct blob person;
    /* The header Rap-Totp. The function that reads it also wipes it. */
    char totp[ADMIN_TOTP_MAX];
    uint64_t totp_step; /* of that code, once the authority has verified it */
    char pages
        [256]; /* "apps.example.com[:PORT]", below which the way they came serves internal pages; "": it does not */
    char console_url[512];  /* of the web ingress that passed the request on; "": none did */
    struct uuid request_id; /* nil on reads */
    char actor_kind[16];    /* "admin"; "metrics" on that listener */
    char actor_id[128];     /* "uid:0" */
    bool stale;             /* a read may be answered from local state */
    bool dry_run;           /* a mutation is checked and described, not made */
    bool ready;             /* who asks is only told whether this node is ready */
    uint32_t timeout_ms;    /* after this (and 2 s) the client is told "timeout"; answer anyway */
    void *data;             /* the handler's own */
    void (*answer)(struct admin_call *c, int rc,
                   struct blob doc); /* the sender's, for admin_answer */
};

struct admin_config {
    uv_loop_t *core_loop;
    const char *socket_path; /* replaced when stale; mode 0600 */
    const char *group;       /* whose members may use it too: mode 0660; NULL: nobody */
    /* "127.0.0.1:9464": GET /metrics there, for anybody on this host; NULL: not. */
    const char *metrics;
    uint32_t request_deadline_ms; /* to send a whole request, or take a whole answer; 0 = 15000 */
    uint32_t again_ms;            /* how often a door that is closed is tried; 0 = 5000 */
    void *data;
    /* On the core loop. Must lead to exactly one admin_answer, now or later. */
    void (*call)(void *data, struct admin_call *c);
};

/* 0, whatever becomes of group and metrics: what does not open is tried again until it does. */
int admin_open(const struct admin_config *config, struct admin **ret, struct errmsg *em);

#define ADMIN_DOORS(D) D(group) D(metrics)
#define ADMIN_DOOR_(name) ADMIN_DOOR_##name,
enum { ADMIN_DOORS(ADMIN_DOOR_) ADMIN_DOORS_COUNT };
#undef ADMIN_DOOR_
struct admin_door {
    const char *name, *at; /* at NULL: nobody wants it */
    bool open;
    struct errmsg why; /* it is not */
};
void admin_doors(struct admin *a, struct admin_door ret[ADMIN_DOORS_COUNT]);

/* Somebody who came in at another node (wire/messages/access_msg.h says how, and what `kind` is). fd: a non-blocking stream, taken. */
struct admin_guest {
    int fd;
    uint64_t kind;    /* enum web_kind */
    struct addr from; /* as that node says */
    char console[512];
};

/* The downloads (admin/server/offers.h). They are gone when admin_close has completed. */
struct offers *admin_offers(struct admin *a);

/* Stops listening, answers every client with -ERR_CANCELED, joins the thread, then cb on the core
 * loop, when a is gone. Calls that the handler still holds stay valid and must be answered: cb
 * waits for the last one. No call reaches the handler any more. */
void admin_close(struct admin *a, void (*cb)(void *data), void *data);

/* On the core loop. rc 0: doc is the body. Otherwise a problem: its code is err_slug(rc), and doc,
 * if any, is a document whose "detail" is the text and whose other keys become members of the
 * problem (epoch, term, seen, needed for no_quorum). read_index / last_contact_ms may be keys
 * "_index", "_last_contact_ms" of doc: they become headers, not members. */
void admin_answer(struct admin_call *c, int rc, struct blob doc);

#endif
