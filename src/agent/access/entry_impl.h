/* A client of the entry node, as the files entry*.c see it. */
#ifndef RAP_AGENT_ACCESS_ENTRY_IMPL_H
#define RAP_AGENT_ACCESS_ENTRY_IMPL_H

#include "agent/access/access_impl.h"

enum client_state { CL_NEW, CL_ASKING, CL_WAITING, CL_OPENING, CL_RELAYING, CL_ENDED };

struct client {
    struct access *a;
    struct frame_pipe pipe;
    uid_t uid;                      /* who it is on this host; -1: nobody knows */
    char login[NAME_MAX_BYTES + 9]; /* and to the cluster, once there is a lease */
    enum client_state state;
    uint64_t until_ms;   /* monotonic: of states that have an end */
    uint64_t opening_ms; /* monotonic: when CL_OPENING began */
    struct buf request;  /* as it goes to the egress node */
    struct buf held;     /* a frame that the stream had no room for */
    struct buf back;     /* a frame that the client had no room for */
    struct uuid lease_id;
    char leased_network[VPN_NETWORK_MAX_BYTES + 1]; /* "": the lease names none */
    char *leased_dns;                               /* wire/split_dns.h; NULL: none */
    bool dns_changed;                               /* since the stream was opened */
    char resource[RESOURCE_TEXT_MAX + 1]; /* the lease's NAME or ORG/NAME; "": no lease yet */
    struct access_link link;              /* of the two ways to an egress node: */
    struct fabric_stream *stream;         /* another one: */
    struct uuid egress;                   /* or */
    struct way *way;                      /* this one */
    uint32_t tries;                       /* egress nodes that did not answer */
    bool self_service; /* a serving node that cannot enforce the address ranges refuses the lease */
    bool network; /* any of its nodes may be needed at once, and the client has pauses of its own */
    bool has_next; /* of a network: another node tells who leads there, should this one refuse */
    bool asked;    /* for a lease: once is enough */
    bool asking;   /* an authority has our question: the client waits for it even when it is gone */
    bool gone;
    bool connection; /* to a service; otherwise a control stream, such as the hold of a session */
    LIST_ENTRY(client) entry_;
};

/* Returns -ERR_BUSY unless the Unix user of c may have another connection on this host, or, if c is
 * not a connection, another socket. */
int entry_check_host_quota(const struct client *c, struct errmsg *em);
/* Returns -ERR_BUSY unless the RAP user of c may have another stream to that node. Connections and
 * control streams have separate quotas, so that a session does not take the place of a connection. */
int entry_check_node_quota(const struct client *c, const struct uuid *egress, struct errmsg *em);
/* Opens c->stream to c->egress. Without a session, it also looks up that node's host name again, because the previous
 * lookup may have failed, or the address may have changed. */
int entry_open_stream(struct client *c, const struct fabric_stream_vtab *vtab);
/* Appends the serving node's answer for the client. The answer to a `look` gets the document {path}, which is direct,
 * relayed or local. The document names no relay. */
void entry_encode_answer(const struct client *c, const struct access_answer *answer,
                         struct buf *out);
/* Whether a new connection has waited too long for a session with the serving node. A node that answers has more time,
 * for a handshake on a lossy link or for a slow service. So has a connection that resumes. */
bool entry_serving_node_is_silent(const struct client *c, uint64_t now_ms);

/* entry_network.c. Remembers what the client's answer has to say about the lease's subnet. */
void entry_network_use_lease(struct client *c, const struct config_lease *lease);
const char *entry_network_dns(const struct client *c);
/* Call it after each new configuration. */
void entry_network_recheck(struct client *c);
/* Whether a subnet's stream should be interrupted: its DNS settings have changed, or the gateway is unreachable, for which the
 * fabric would wait for minutes. The client then resumes the stream, and gets a new answer. */
bool entry_network_must_reopen(const struct client *c);

#endif
