/* What the files of this room share. */
#ifndef RAP_AGENT_ACCESS_ACCESS_IMPL_H
#define RAP_AGENT_ACCESS_ACCESS_IMPL_H

#include "agent/access/access.h"
#include "agent/access/pool/member_history.h"
#include "agent/access/lease.h"
#include "agent/access/login_history.h"
#include "agent/access/target.h"
#include "agent/access/verified_servers.h"
#include "base/budget.h"
#include "stream/duct.h"
#include "base/net/frame_pipe.h"
#include "wire/nouns/session.h"
#include "wire/protocol.h"

#include <sys/queue.h>

#define ACCESS_SERVICE "access"
#define ACCESS_FRAME_MAX (DUCT_FRAME_MAX + 2048)
#define TICK_MS 1000
#define STREAMS_MAX 4096          /* that this node dials */
#define SESSION_STREAMS_MAX 512   /* of one session */
#define HOST_CONNECTIONS_MAX 4096 /* that begin on this host */
#define CLIENTS_MAX (2 * HOST_CONNECTIONS_MAX) /* on the local socket: connections and control streams */
#define TO_ONE_NODE_MAX 2000      /* connections, and as many control streams: both fit in fabric_limits.streams_per_session */
/* A serving node ends a session with this text if it no longer has the lease. Entry nodes of other releases compare it. */
#define LEASE_GONE_TEXT "the lease was revoked"
#define LEASE_WAIT_MS 5000        /* for the configuration that has a lease */
#define DIAL_MS 10000

/* --- report.c: what authorities are told of sessions, in node.db until they have heard it --- */
STAILQ_HEAD(unwritten_list, unwritten);
#define REPORTS_PAUSED_MAX 16
struct reports {
    struct access *a;
    uint64_t count;
    LIST_HEAD(, telling) telling; /* under way, or heard and not struck off: the disk is full */
    unsigned under_way;
    bool first_goes;                 /* of `unwritten`: alone */
    struct unwritten_list unwritten; /* newer than all that node.db has: its disk is full */
    unsigned unwritten_count;
    uint64_t again_ms, write_ms;
    uint64_t unknown_until_ms; /* after this time, an unknown error drops a report; 0: not set */
    /* The devices whose reports an authority has rate-limited. They wait until paused_until_ms. */
    uint8_t paused[REPORTS_PAUSED_MAX][PKI_KEY_BYTES];
    size_t paused_count;
    uint64_t paused_until_ms;
    int64_t skipped_seq;   /* all reports up to here are paused */
    bool written, syncing; /* since the journal was last synced; now */
};
void reports_open(struct access *a);
void reports_close(struct access *a);
void report_session(struct access *a, const struct session_report *r);
/* Notes for each open session what its end is to say if this process dies. */
void report_marks(struct access *a, uint64_t now_ms);
void reports_tick(struct access *a, uint64_t now_ms);

/* --- egress.c --- */
/* A carrier of frames to one client. */
struct access_link {
    void *data;
    int (*send)(void *data, struct blob frame); /* 0, -ERR_BUSY, or an error: it is gone */
    void (*close)(void *data);                  /* sends what is queued first; no more calls */
    /* Returns false if the link cannot carry datagrams. NULL for a local link, which always can. */
    bool (*enable_datagrams)(void *data, struct blob user);
    /* As duct_config.offer. Data that cannot wait is queued as by `send`. NULL: the client is on this host. */
    int (*offer)(void *data, struct blob head, struct blob body, bool can_wait);
};

struct way; /* a carrier at the egress node */
/* An access_request of the verb ACCESS_OPEN that came from this entry node; the answer goes over the link,
 * then frames of a duct. */
struct way *way_open(struct access *a, const struct uuid *entry, struct blob request,
                     const struct access_link *link);
/* To be called once the caller knows the way, which may be gone afterwards. */
void way_begin(struct way *w);
void way_frame(struct way *w, struct blob frame);
void way_drained(struct way *w);
/* The carrier has ended; rc 0: the client closed it. */
void way_gone(struct way *w, int rc);

void egress_serve(struct access *a);
/* The fabric outlives `a`. This ends the streams that have sent no request yet, and refuses new ones. */
void egress_withdraw(struct access *a);
void egress_recheck(struct access *a);
void egress_tick(struct access *a, uint64_t now_ms);
void egress_close(struct access *a);

/* --- ssh.c: this host's own sshd asks whom it may let in --- */
/* Whether sshd asks this node: `rap ssh-server on` was said. */
bool ssh_server_asks(const struct access *a);
/* Appends the access_answer for the local user `uid`. Its document lists the connections on which the key may log in to the account:
 * [{from, port, login, record, session, request}]. */
void ssh_server_answer(struct access *a, const struct access_request *rq, uid_t uid,
                       struct buf *out);

/* --- ssh_channel.c: the recorder of one SSH channel (session_recording.h) --- */
struct ssh_channel;
/* Answers a request ACCESS_RECORD. *owner is the channel for as long as one exists. A refusal closes the pipe. */
void ssh_channel_open(struct access *a, const struct access_request *rq, struct frame_pipe *pipe,
                      struct ssh_channel **owner);
void ssh_channel_frame(struct ssh_channel *ch, struct blob frame);
void ssh_channel_closed(struct ssh_channel *ch);

/* --- serving.c: the entry side calls the functions above only through this table --- */
struct access_serving {
    void (*open)(struct access *a);
    void (*recheck)(struct access *a);
    void (*tick)(struct access *a, uint64_t now_ms);
    void (*close)(struct access *a);
    void (*release)(struct access *a); /* after the last handle has closed */

    struct way *(*way_open)(struct access *a, const struct uuid *entry, struct blob request,
                            const struct access_link *link);
    void (*way_begin)(struct way *w);
    void (*way_frame)(struct way *w, struct blob frame);
    void (*way_drained)(struct way *w);
    void (*way_gone)(struct way *w, int rc);

    void (*ssh_server_answer)(struct access *a, const struct access_request *rq, uid_t uid,
                              struct buf *out);
    void (*ssh_channel_open)(struct access *a, const struct access_request *rq,
                             struct frame_pipe *pipe, struct ssh_channel **owner);
    void (*ssh_channel_frame)(struct ssh_channel *ch, struct blob frame);
    void (*ssh_channel_closed)(struct ssh_channel *ch);
};

/* --- entry.c --- */
void entry_accept(uv_stream_t *listener, int status);
void entry_recheck(struct access *a);
void entry_tick(struct access *a, uint64_t now_ms);
void entry_close(struct access *a);

/* --- lease.c: what the configuration in force says --- */
/* Leases in the order of their ids: each second open connections are checked by them. */
struct leases {
    struct lease_line {
        struct uuid id, entry_node_id;
        int64_t expires_at_ms, max_session_ms; /* the latter as lease_max_session_ms */
        struct mp_list grants;                 /* in text */
        uint64_t ssh_record, clipboard_shut, unix_uid;
        enum protocol_family family; /* as lease_family */
        bool serves, lists_grants;
        const char *ssh_logins, *ssh_logins_after, *ssh_login_ends; /* in text */
        int64_t ssh_logins_ms;
    } *line;
    size_t count;
    char *text;
    uint64_t epoch, version; /* of the configuration that they are from; 0: none */
};
void leases_free(struct leases *all);
void leases_refresh(struct leases *all, const struct config *c);
/* 0; -ERR_NOT_FOUND; -ERR_EXPIRED: ret is set as well. */
int lease_look(const struct leases *all, const struct uuid *id, int64_t now_ms,
               const struct lease_line **ret);

LIST_HEAD(way_list, way);
LIST_HEAD(session_list, session);
LIST_HEAD(client_list, client);
LIST_HEAD(person_list, person);

struct access {
    struct access_config cfg;
    struct uuid node_id;
    uv_timer_t timer; /* on close, the last handle out frees all */
    uv_pipe_t listener;
    bool listening;
    LIST_HEAD(, carrier) new_carriers; /* streams that have sent no request yet */
    struct way_list waiting;           /* for a lease */
    struct session_list sessions;
    struct person_list people; /* of these sessions */
    struct client_list clients;
    LIST_HEAD(, entry_user) entry_users; /* of these clients */
    struct member_history member_history;
    struct duct_budget serving_budget, entry_budget;
    struct budget users; /* of this host: what each may ask the authorities for */
    struct reports reports;
    struct access_counts counts;
    uint64_t looks;   /* at those that wait */
    uint32_t dialled; /* the next source address; random at first, as nodes can share a host */
    struct leases leases;
    int64_t rechecked_at_ms; /* wall clock: when sessions were last compared with their leases */
    LIST_HEAD(, signing)
    asks, queued_asks;             /* those that wait for a secret, or for their turn to ask */
    struct signing *costly_logins; /* the first is hashing its password, and the others wait */
    struct login_failure *login_failures; /* the newest first */
    struct login_history login_history;   /* of probes */
    struct verified_servers verified_servers;
    LIST_HEAD(, target_lookup) lookups; /* in progress */
    LIST_HEAD(, ssh_account_lookup) account_lookups;
    struct account_link accounts;
    struct frame_pipe *helper;               /* to rap-accounts; may be NULL */
    bool awaits_status;                      /* The helper has not answered the last proof. */
    uint64_t proof_version, proof_ms;        /* of that proof */
    LIST_HEAD(, cancellation) cancellations; /* of database statements */
    struct adapters *desks;                  /* that browsers show */
    unsigned open; /* things that end later: the last one out frees it all */
    bool closing;
    void (*close_cb)(void *data);
    void *close_data;
};

static inline void access_hold(struct access *a)
{
    a->open++;
}
void access_release(struct access *a);

/* Returns an error if the grant requires a recording and the session cannot open yet, or at all. The messages "must" and "try" are for
 * the requesting terminal. `uid` is the local caller. Only this node's own programs can name a recording in `rq`.
 * If the user has no room for that browser recording, `must` refuses the session, and otherwise the recording is removed from `rq`. */
int lease_check_recording(const struct access *a, const struct config_lease *l,
                          struct access_request *rq, uid_t uid, struct errmsg *em);
/* The client installs routes according to the serving node's answer, so the lease overrides that answer: whether the resource is
 * a network, which one, and its DNS settings. */
void lease_correct_answer(struct access_answer *m, bool is_network, struct blob network,
                          struct blob network6, const struct split_dns_parts *dns);

#endif
