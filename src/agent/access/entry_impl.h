/* A client of the entry node, as the files entry*.c see it. */
#ifndef RAP_AGENT_ACCESS_ENTRY_IMPL_H
#define RAP_AGENT_ACCESS_ENTRY_IMPL_H

#include "agent/access/access_impl.h"
#include "agent/access/pool/member_rank.h"

#include <unistd.h>

enum client_state { CL_NEW, CL_ASKING, CL_WAITING, CL_OPENING, CL_RELAYING, CL_ENDED };

struct client {
    struct access *a;
    struct frame_pipe pipe;
    uid_t uid;                      /* who it is on this host; -1: nobody knows */
    char login[NAME_MAX_BYTES + 9]; /* and to the cluster, once there is a lease */
    enum client_state state;
    uint64_t until_ms;        /* monotonic: of states that have an end */
    struct buf request;       /* as it goes to the egress node */
    struct buf held;          /* a frame that the stream had no room for */
    struct duct_charge queue; /* the frames that wait in the pipe */
    bool has_gap;             /* stream data for the client was discarded */
    unsigned control_frames;  /* that were added to a full queue */
    struct uuid lease_id;
    char leased_network[VPN_NETWORK_MAX_BYTES + 1]; /* "": the lease names none */
    char leased_network6[IP6_PREFIX_TEXT_MAX];      /* "": the lease names none */
    char *leased_dns;                               /* wire/split_dns.h; NULL: none */
    bool ignores_settings;                          /* as in the request */
    bool settings_changed;                          /* since the stream was opened */
    char resource[RESOURCE_TEXT_MAX + 1]; /* the lease's NAME or ORG/NAME; "": no lease yet */
    struct attempts *attempts;            /* until a serving node has accepted the request */
    struct uuid egress; /* the node that has accepted it, or whose refusal the client gets */
    struct fabric_stream *stream; /* to that node, if it is another one */
    struct way *way;              /* to this node, already during the attempt */
    struct ssh_channel *channel;  /* the client is an SSH recorder */
    bool needs_features;  /* a serving node without the lease's features refuses the lease */
    bool needs_recording; /* the serving node must confirm that it records the session */
    char protocol[PROTOCOL_MAX_BYTES + 1]; /* of the lease */
    bool network; /* any of its nodes may be needed at once, and the client has pauses of its own */
    bool is_pooled;          /* the lease lists several serving nodes, and is not for a subnet */
    bool may_move;           /* the hold of a session may leave its serving node */
    uint64_t dismissed_ms;   /* when the serving node ended the hold for lack of the lease; or 0 */
    bool asked;              /* for a lease: once is enough */
    bool rechecks;           /* it has a lease, and asks only whether a window has just opened */
    uint64_t config_version; /* from the authority's answer, for access_request */
    bool asking; /* an authority has our question: the client waits for it even when it is gone */
    bool gone;
    bool confined;     /* by ACCESS_CONFINE */
    bool path_lost;    /* as the client was last notified */
    bool awaits_loan;  /* the stream is paused until the client has answered LOAN_READY */
    struct loan *loan; /* NULL: the client reads and writes its own socket */
    bool connection;   /* to a service; otherwise a control stream, such as the hold of a session */
    LIST_ENTRY(client) entry_;
};

static inline void entry_decode_request(const struct client *c, struct access_request *ret)
{
    CHECK(msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&c->request), ret) == 0);
}

/* Whether the client runs as the node's own user, or as root. */
static inline bool entry_is_own_user(const struct client *c)
{
    return c->uid == 0 || c->uid == geteuid();
}

/* Whether the client may act in the name of the host. A sandboxed child of the daemon has the same user, and may not. */
static inline bool entry_speaks_for_host(const struct client *c)
{
    return entry_is_own_user(c) && !c->confined;
}

/* Returns -ERR_BUSY unless the Unix user of c may have another connection on this host, or, if c is
 * not a connection, another socket. */
int entry_check_host_quota(const struct client *c, struct errmsg *em);
/* Returns -ERR_BUSY unless the RAP user of c may have another stream to that node. Connections and
 * control streams have separate quotas, so that a session does not take the place of a connection. */
int entry_check_node_quota(const struct client *c, const struct uuid *egress, struct errmsg *em);
/* Opens a stream to a serving node. Without a session, it also looks up that node's host name again, because the previous
 * lookup may have failed, or the address may have changed. */
int entry_open_stream(const struct client *c, const struct uuid *node_id,
                      const struct fabric_stream_vtab *vtab, void *data,
                      struct fabric_stream **ret);
/* Whether the hold of a session should be interrupted, so that the client resumes it at another member of the pool. */
bool entry_hold_must_move(const struct client *c);
/* A node that has left the pool loses the lease, as it would after a revocation, and ends the session. Only this node's configuration
 * tells the two cases apart, and it may arrive later. Returns true if the frame is such an end, which the client must not get yet. */
bool entry_hold_take_dismissal(struct client *c, struct blob frame);
/* Appends the serving node's answer for the client. The answer to a `look` gets the document {path, reason}. The path is
 * direct, relayed or local. The document names no relay. */
void entry_encode_answer(const struct client *c, const struct access_answer *answer,
                         struct buf *out);
/* Initialises doc with the answer to a HELLO with `look`: {paths: [{resource, path, reason}]} for the open connections of the
 * asker's Unix user, or of all users for root. The document names no node. */
void entry_paths_document(const struct client *asker, struct buf *doc);
/* Notifies the client when its stream has waited for a session with the serving node, and when it resumes. */
void entry_notify_path(struct client *c);
/* Explains why no authority answered a request. */
const char *entry_authority_error(const struct access *a, int rc);

/* pool/entry_members.c. */
struct member_list {
    struct uuid id[LEASE_EGRESS_MAX];
    size_t count;
};
/* The nodes that may serve the request. The list omits those that an intent denies. */
struct member_list entry_members(const struct client *c, const struct config_lease *l);
struct member_rank entry_member_rank(const struct client *c, const struct uuid *node_id);
/* Dials the members whose round trip is unknown. Returns false while one of them may still prove to be the nearest. */
bool entry_members_measure(const struct client *c, const struct member_list *members);
void entry_member_note(const struct client *c, const struct uuid *node_id, enum member_event event);
void entry_member_answered(const struct client *c, const struct uuid *node_id);
/* Returns the error for the user if no member has answered. forbidden: an intent closed the stream to one of them. */
int entry_members_explain(const struct client *c, const struct config_lease *l, bool forbidden,
                          struct errmsg *em);

/* pool/entry_attempt.c. Sends the request to the lease's serving nodes until one accepts it, and replaces any earlier attempts. It ends
 * with entry_opened or entry_not_opened, which may run inside this call. The attempts rest while c is not in CL_OPENING. */
void entry_attempts_start(struct client *c, const struct config_lease *l);
/* Cancels and frees the attempts, if there are any. The caller ends c->way. */
void entry_attempts_stop(struct client *c);
/* These take the events of a stream other than c->stream, or of c->way if `s` is NULL. */
void entry_attempt_answered(struct client *c, const struct fabric_stream *s, struct blob frame);
void entry_attempt_closed(struct client *c, const struct fabric_stream *s, int rc);
/* Gives up on the members to which no session could be opened. */
void entry_attempts_tick(struct client *c, uint64_t now_ms);
/* Whether c has an attempt with a stream to that node. */
bool entry_attempts_use(const struct client *c, const struct uuid *node_id);

/* entry.c, for entry_attempt.c. The callbacks' data is the client. */
extern const struct fabric_stream_vtab entry_stream_vtab;
struct access_link entry_local_link(struct client *c);
/* c->egress has accepted the request with this frame. */
void entry_opened(struct client *c, const struct access_answer *answer, struct blob frame);
struct open_failure {
    struct blob refusal; /* the most useful answer; empty: no node has answered */
    int rc;              /* of that answer */
    bool is_unconfirmed; /* that answer reports a closed confirmation window */
    bool forbidden;      /* an intent closed a stream */
    bool is_closed;      /* a node closed the stream without an error */
};
void entry_not_opened(struct client *c, const struct open_failure *failure);

/* entry_identity.c. Checks that the request is meant for this node, and removes what this client may not claim. A request in
 * the name of the host is signed here, and then refers to `key` and `signature`. */
int entry_check_ask(const struct client *c, struct access_request *rq, uint8_t key[PKI_KEY_BYTES],
                    uint8_t signature[PKI_SIG_BYTES], struct errmsg *em);

/* entry_answer.c. Appends the first frame for the client, with the name of the resource as this node knows it. The serving node may belong to
 * another organization, so it has no say in that name. */
void entry_put_first_answer(const struct client *c, struct blob frame, struct buf *out);

/* entry_queue.c. Charges the client's queue to the user c->login, until entry_queue_close. */
void entry_queue_open(struct client *c);
void entry_queue_close(struct client *c);
/* Reports the current length of the queue to the user's account. */
void entry_queue_charge(struct client *c);
/* Queues a frame of the serving node, or discards it. An error means that the pipe is closed. */
int entry_queue_add(struct client *c, struct blob frame);
/* Whether the client has read up to a gap, and must now resume its stream. */
bool entry_queue_must_reopen(const struct client *c);

/* entry_loan.c. Whether the node accepts descriptors from this client, and whether it would borrow this socket. */
bool entry_loan_trusts(const struct client *c);
bool entry_loan_is_offered(const struct client *c);
/* These return true if they consumed the frame. Otherwise any loan has ended, and the caller relays the frame. */
bool entry_loan_client_frame(struct client *c, struct blob frame);
bool entry_loan_peer_frame(struct client *c, struct blob frame);
/* Ends the loan, if there is one. It must precede any other frame to the client, and the closing of the pipe. */
void entry_loan_return(struct client *c);
/* Ends an idle loan, which frees its memory, and the pause for a client that does not answer LOAN_READY. */
void entry_loan_tick(struct client *c);

/* entry_network.c. Remembers what the client's answer has to say about the lease's subnet. */
void entry_network_use_lease(struct client *c, const struct config_lease *lease);
/* Prepares an open subnet stream for bulk traffic, and enables datagrams if the serving node has agreed to them. */
void entry_network_answered(struct client *c, const struct access_answer *answer);
void entry_network_dns(const struct client *c, struct split_dns_parts *ret);
/* Call it after each new configuration. */
void entry_network_recheck(struct client *c);
/* Whether a subnet's stream should be interrupted: its DNS settings or its IPv6 prefix have changed, or the gateway is unreachable,
 * for which the fabric would wait for minutes. The client then resumes the stream, and gets a new answer. */
bool entry_network_must_reopen(const struct client *c);

#endif
