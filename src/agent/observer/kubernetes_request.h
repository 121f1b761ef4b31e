/* What a request to a Kubernetes API server does, as far as the audit log and the recording depend on it. Pure. */
#ifndef RAP_AGENT_OBSERVER_KUBERNETES_REQUEST_H
#define RAP_AGENT_OBSERVER_KUBERNETES_REQUEST_H

#include "wire/http/http1.h"
#include "wire/nouns/session.h"

struct kubernetes_request {
    /* Why the request could start a program whose output is not recorded, as a message for the user. NULL: it cannot. */
    const char *unrecordable;
    enum ssh_command_type audit_type; /* 0: the audit log does not list the request */
    bool has_resource;                /* false for /version, discovery and the like */
    bool proxied;                     /* a pod, service or node writes the response */
    bool terminal;                    /* exec or attach over a WebSocket */
    bool spdy_exec;                   /* exec or attach over SPDY */
    bool tty;
};

/* Appends the decoded path to `path`. Returns false if the path has an invalid escape, or a segment that is empty, "." or "..",
 * because the server could then route it differently. *ret is set in either case. */
bool kubernetes_request_classify(const struct http1_head *h, struct buf *path,
                                 struct kubernetes_request *ret);
/* Whether the observer reads this WebSocket subprotocol. */
bool kubernetes_protocol_is_readable(struct blob name);

/* The part of a target behind its "?". */
struct blob kubernetes_query_of(struct blob target);
/* Takes parameters from the front of `query` up to the next one with this name, and decodes its value into `value`, which is cleared
 * first. Skips the malformed parameters that the server ignores. Returns false if there is no such parameter. */
bool kubernetes_query_next(struct blob *query, const char *name, struct buf *value);

#endif
