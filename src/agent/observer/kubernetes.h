/* Describes one request to a Kubernetes API server in a transcript. Bodies are never stored, because they may hold Secrets.
 *
 *   kubernetes_observer_new ── kubernetes_observer_respond ── after a 101 for exec or attach: the observer's functions
 *                                                                                            (kubernetes_terminal.c) */
#ifndef RAP_AGENT_OBSERVER_KUBERNETES_H
#define RAP_AGENT_OBSERVER_KUBERNETES_H

#include "agent/observer/kubernetes_request.h"
#include "agent/observer/observer.h"

struct kubernetes_terminal;
struct kubernetes_observer {
    struct observer base;
    struct transcript *transcript;
    struct kubernetes_request request;
    struct buf summary;                   /* the method, the decoded path and the query */
    struct buf caption;                   /* of a terminal: the pod and the command */
    struct kubernetes_terminal *terminal; /* NULL: nothing is left to observe after the response */
    bool valid_path, answered;
    bool forwarded; /* set by the caller: the server may act on the request */
};

/* Adds the request. `h` is NULL if the client's bytes are not a request. base.free releases the result, and audits a request that has
 * no response. */
struct kubernetes_observer *kubernetes_observer_new(struct transcript *t, const char *groups,
                                                    const struct http1_head *h);
/* Adds the final response. The node's own responses have only a status. */
void kubernetes_observer_respond(struct kubernetes_observer *k, const struct http1_head *response);

/* --- kubernetes_terminal.c --- */
/* Adds the caption as a marker and as a line of output. The caller frees the result with free(). */
struct kubernetes_terminal *kubernetes_terminal_new(struct transcript *t, struct blob caption,
                                                    bool tty);
void kubernetes_terminal_from_client(struct kubernetes_terminal *k, struct blob bytes);
void kubernetes_terminal_from_server(struct kubernetes_terminal *k, struct blob bytes);

#endif
