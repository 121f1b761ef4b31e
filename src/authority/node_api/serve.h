/* What answers nodes, and what it keeps. */
#ifndef RAP_AUTHORITY_SERVE_H
#define RAP_AUTHORITY_SERVE_H

#include "authority/authority_impl.h"
#include "authority/node_api/vpn_serve.h"
#include "authority/node_api/load_live.h"
#include "authority/node_api/mesh_live.h"
#include "authority/node_api/refusals.h"
#include "authority/node_api/release_live.h"
#include "authority/node_api/service_live.h"
#include "authority/node_api/twins.h"
#include "authority/node_api/work_live.h"
#include "authority/nouns/access/accounts/host_account.h"
#include "base/list.h"

/* --- config subscriptions (push.c) --- */
/* When a node got its configuration, by two clocks: the wall clock may be set back, and the other one stands still
 * while hosts sleep. */
struct told_at {
    uint64_t mono_ms;
    int64_t signed_ms; /* from when the life of that configuration counts */
};

struct subscriber {
    struct authority *a;
    struct fabric_stream *stream;
    struct uuid node_id;
    uint64_t held_version; /* what it has, as far as we know */
    uint64_t node_config;  /* last change of its own part */
    struct config_held held;
    struct node_section *section; /* its own part, cached by push.c; may be NULL */
    struct push_job *job;         /* its configuration is being signed; may be NULL */
    struct told_at told;
    bool is_supported; /* a heartbeat has reported a supported version; nothing is sent before */
    bool fresh;        /* it asked since the last look; these come first */
    bool indexed;      /* in subscriber_by_id, which holds one subscription per node */
    LIST_ENTRY(subscriber) link;
    struct link same_node; /* a ring of the node's subscriptions */
    struct link urgent;    /* in serving->urgent */
    UT_hash_handle hh;
};
LIST_HEAD(subscriber_list, subscriber);

struct held_ask; /* access_serve.c */
LIST_HEAD(held_ask_list, held_ask);

struct copying; /* copies.c */
LIST_HEAD(copying_list, copying);

/* --- what a majority signs (witness.c) --- */
struct collection {
    bool active;
    bool of_set;     /* an authority set, not a statement */
    uint64_t serial; /* answers to earlier ones are not counted */
    uint64_t began_ms;
    struct buf bytes;
    struct fsm_witness what; /* of a statement: what it says, and the tree of that index */
    struct merkle *tree;
    size_t needed, count;
    struct {
        struct uuid node_id;
        int64_t at_ms;
        uint8_t signature[PKI_SIG_BYTES];
    } got[AUTHORITIES_MAX];
};
/* The newest statement that a majority signed. */
struct witnessed {
    bool have;
    struct fsm_witness what;
    struct merkle *tree;
    struct buf statement, signatures;
    uint32_t count;
    int64_t signed_at_ms; /* the oldest of the signatures */
};
TAILQ_HEAD(waiting_list, waiting);
struct witnessing {
    struct collection statement, set;
    struct witnessed done;
    uint64_t collected_ms;       /* monotonic; when the collection of `done` began */
    bool resign;                 /* a peer waits for new signatures */
    struct waiting_list waiting; /* others' questions about what is not applied here yet */
    size_t waiting_count;
    bool set_busy; /* the command that changes the set is under way */
};

/* --- enrolling hosts that wait for a decision (enroll.c) --- */
struct enrolling {
    struct authority *a;
    struct fabric_stream *stream;
    struct uuid join_id; /* nil until submitted */
    char node_name[NAME_MAX_BYTES + 1];
    bool has_token;
    uint8_t token_hash[PKI_HASH_BYTES];
    struct buf request;    /* while the leader looks up the token, or a signing key is fetched */
    uint64_t began_ms;     /* monotonic */
    uint64_t key_check_ms; /* when to look for the signing key again; 0: it is not awaited */
    bool submitting;
    bool gone; /* the stream ended while a call was under way */
    LIST_ENTRY(enrolling) link;
};
LIST_HEAD(enrolling_list, enrolling);

/* --- live health on the leader (health.c) --- */
struct admission { /* a key was that of an active member as of these changes of configurations */
    uint8_t fingerprint[PKI_HASH_BYTES];
    uint64_t config_index, node_config_seen;
};

struct live_node {
    struct uuid node_id;
    int64_t seen_ms;                /* wall clock; 0: not since this authority leads */
    uint64_t seen_mono_ms;          /* by the clock that nobody sets; tells if it is stale */
    uint64_t config_version;        /* of the configuration it said it holds */
    struct admission admission;     /* of its last heartbeat */
    char committed[16];             /* health the state has */
    uint8_t report[PKI_HASH_BYTES]; /* of what it says of itself, as committed */
    bool report_known;
    bool heard; /* a heartbeat of its own came in this leadership: */
    char version[33], keyless_ssh[16], account_problem[HOST_ACCOUNT_PROBLEM_MAX];
    uint64_t disk, disk_left_mib; /* enum disk_room */
    char ingress_url[INGRESS_URL_MAX + 1];
    char ingress[INGRESS_MAX_BYTES + 1]; /* "": it has not that role */
    char door[INGRESS_MAX_BYTES + 1];    /* one that is closed, and why; "": none */
    int64_t page_ends_ms;                /* of the certificate for browsers; 0: it names none */
    int64_t observed_ms, heard_ms;       /* when that was, by its clock and by ours */
    int64_t sampled_ms;                  /* when it was last observed for the log */
    bool proposing;                      /* a change is under way: */
    char next_health[16];
    uint8_t next_report[PKI_HASH_BYTES];
    bool next_report_known;
    struct mesh_report *mesh; /* of its last heartbeat; NULL: it has no overlay */
    int64_t mesh_ms;
    bool mesh_changed; /* since it was compared with the state */
    struct work_report work;
    struct service_report services;
    uint64_t services_digest, services_recorded; /* of its last report, and of the one in the log */
    uint64_t services_budget_full_ms; /* monotonic: when it may record a whole burst again */
    struct load_seen load;
    struct release_seen release;
    struct uuid process;
    struct twins *twins;     /* NULL: no other process was heard */
    const struct twin *twin; /* the other one that runs; NULL: none */
    uint64_t twin_told_ms;
    uint64_t call_at_ms; /* monotonic: not called before, while it is silent (call_nodes.c) */
    unsigned calls;      /* since it was heard */
    UT_hash_handle hh;
};

struct serving {
    /* Configurations (push.c) */
    struct subscriber_list subscribers;
    struct cluster_section *cluster_section; /* cached; may be NULL */
    struct subscriber *subscriber_by_id;
    struct link urgent;           /* subscribers whose own section has changed */
    struct subscriber *push_next; /* in the round through all of them; NULL: none is under way */
    struct copying_list copying;
    unsigned push_batches;    /* in the thread pool */
    bool push_again;          /* at the next tick */
    bool push_fresh;          /* some subscriber has just asked */
    uint64_t pushed_ms;       /* when all were looked through */
    uint64_t stale_looked_ms; /* ... for silent nodes */
    uint64_t sample_at_ms;    /* when to look for nodes to sample next */
    uint64_t node_config_seen;
    uint64_t quorum_seen_ms; /* monotonic: when a majority was last behind us */
    uint64_t sent_away_ms;   /* when subscribers were last sent to other authorities */
    uint64_t moved_ms;       /* monotonic: when a voter got another address; 0: not known to */
    uint64_t refused_ms;     /* monotonic: when another authority last refused our key; 0 never */
    struct enrolling_list enrolling;
    struct held_ask_list held_asks;
    struct witnessing witness;
    /* Who is heard (health.c, call_nodes.c) */
    struct live_node *live;
    struct vpn_live *vpns;
    struct observation *observation; /* cached in large clusters; NULL: none */
    bool work_changed;               /* for some live_node */
    bool members_known;              /* `live` has all of them */
    bool sampling;                   /* a heartbeat_log is under way */
    unsigned node_calls;             /* under way */
    uint64_t nodes_called_ms;
    /* Our own heartbeat to the leader */
    struct fabric_call self_call;
    bool self_busy; /* self_call is under way */
    struct told_at own_agent;
    int64_t self_asked_ms; /* our wall clock when the one under way was sent */
    uint64_t self_report_at_ms;
    raft_id self_told;  /* the leader that heard our last report */
    unsigned self_turn; /* whose turn it is to be asked without a majority */
    /* What others report, and whom we refuse (forgery.c, refused.c) */
    int64_t forgery_window_ms;
    uint32_t forgery_budget;            /* reports still taken in this window */
    struct refusals refusals;           /* on their way to the audit */
    struct refusals refused_leases;     /* apart, so that users cannot crowd out the others */
    uint64_t refusals_written_ms;       /* monotonic; the last of their rows */
    uint64_t refused[REFUSAL_UNLISTED]; /* since start, by enum refusal_what less 1 */
};

/* raft_net.c */
void raft_net_fabric_init(struct raft_net_fabric *n, struct authority *a);
void raft_net_fabric_fini(struct raft_net_fabric *n);
/* The member ids and addresses the applied state knows: directory, sessions, id map. */
void raft_net_refresh(struct authority *a);
void raft_net_members(struct authority *a);
const struct uuid *raft_net_node(const struct authority *a, raft_id id);
void raft_net_serve(struct authority *a);
/* A message arrived. The sender is who the session says, whatever the message says. */
void raft_net_received(struct authority *a, const struct fabric_peer *peer, struct blob frame,
                       bool unpacked, int *ret_rc);
/* raft_net_image.c: takes a message with an image, whose state is made off the loop first. False: it is to
 * be received as any other. */
bool raft_net_image(struct authority *a, const struct fabric_peer *peer, struct blob frame);
void raft_net_image_fini(struct raft_net_fabric *n);
/* For core_env: who is asked about an image besides the members that the log names, and work off the loop. */
size_t raft_net_voters(void *data, raft_id ret[RAFT_MSG_SERVERS_MAX]);
void raft_net_work(void *data, void (*run)(void *arg), void (*done)(void *arg), void *arg);
/* raft_net.c: sessions with the authorities that this node was shown. */
void raft_net_shown(struct authority *a, const struct mp_list *authorities);

/* push.c */
void push_serve(struct authority *a);
/* Looks at the state for nodes whose own part changed: this one, subscribers. */
void push_note(struct authority *a);
void push_changed(struct authority *a);
void push_tick(struct authority *a);
/* The node's subscriptions may receive configurations from now on. */
void push_version_supported(struct authority *a, const struct uuid *node_id);
void push_close(struct authority *a);
/* The version a configuration made now would have; 0 when none can be made. */
uint64_t push_version(const struct authority *a);
struct told_at push_now(const struct authority *a);
/* Whether a configuration can be made that says what is applied: once the state is known, and with an authority set
 * when a majority has signed that far. node_config: the node's node_config_index. */
bool push_is_ready(struct authority *a, uint64_t node_config);

/* copies.c: configurations that neighbours keep */
void copying_serve(struct authority *a);
void copying_tick(struct authority *a);
void copying_close(struct authority *a);

/* witness.c */
void witness_init(struct authority *a);
void witness_fini(struct authority *a);
void witness_serve(struct authority *a);
void witness_applied(struct authority *a);
void witness_tick(struct authority *a);
void witness_close(struct authority *a);

/* push_witness.c: whether these bytes of a body are what the majority signed. They always are, unless
 * rows that a configuration is cut from can change without the config index that goes with them: then
 * nobody gets it, rather than that every node reports a forgery. */
bool push_is_decided(const struct authority *a, const struct config_body *b,
                     const uint8_t fingerprint[PKI_HASH_BYTES], struct blob body);
/* An encoded config_witness for a node; push_is_ready must hold. */
int push_put_witness(struct authority *a, const struct uuid *node_id,
                     const struct config_held *held, struct buf *out, struct errmsg *em);

/* forgery.c: what nodes report */
void forgery_serve(struct authority *a);
uint64_t forgery_count(const struct authority *a);

/* access_serve.c: logins, leases and reports of sessions */
void access_serve(struct authority *a);
/* Continues the requests that have waited for the version of this node. */
void access_version_known(struct authority *a, const struct uuid *node_id,
                          enum fabric_version version);
void access_serve_tick(struct authority *a);
void access_serve_close(struct authority *a);

/* clock_serve.c */
void clock_serve(struct authority *a);

/* enroll.c */
/* What the leader is told of a host that asks to join; body has views into the rest and into the request. */
struct enroll_draft {
    uint8_t key[PKI_KEY_BYTES]; /* of its certificate request; this and source are the caller's */
    char source[ADDR_TEXT_MAX];
    uint8_t token_hash[PKI_HASH_BYTES], fingerprint[PKI_HASH_BYTES];
    struct join_submit body;
};
void enroll_draft_of(const struct enroll_request *rq, struct enroll_draft *s);
void enroll_serve(struct authority *a);
void enroll_applied(struct authority *a);
void enroll_tick(struct authority *a);
void enroll_close(struct authority *a);
void refused_note(struct authority *a, const struct refusal *r);
/* An attempt to enrol. The token named by its hash counts only when there is one. */
void refused_join(struct authority *a, struct refusal *r);
/* An authority passed on what it may not. */
void refused_forward(struct authority *a, const struct fabric_peer *via, const char *method);
/* As refused_note, for a peer that is known by its certificate. */
void refused_peer(struct authority *a, enum refusal_what what, const struct fabric_peer *peer,
                  const char *service, int rc);
/* On the leader: a call that was refused before it became a command. Notes what the audit should
 * have: high-risk ones and attempts to join. */
void refused_call(struct authority *a, const struct op_input *call, uint64_t kind, int rc,
                  const char *detail);
/* The body of a lease_issue that would be refused for this reason. */
void refused_lease(struct authority *a, struct blob body, int rc, const char *reason);
void refused_tick(struct authority *a);

/* authority_admits.c: as authority_admits, without its query while no configuration has changed. A node's key and
 * status are part of its configuration. */
int authority_admits_heartbeat(struct authority *a, const struct fabric_peer *peer);

/* health.c */
void health_serve(struct authority *a);
/* How often nodes report. */
uint32_t health_interval_ms(const struct authority *a);
void health_tick(struct authority *a);
void health_became_leader(struct authority *a);
void health_fini(struct authority *a);
/* call_nodes.c: the leader calls those it does not hear. */
void call_nodes_tick(struct authority *a);
/* Call when somebody asks about a node that has not reported since we lead: asks the node to report. */
void call_nodes_unheard(struct authority *a, const struct uuid *node_id);
/* What the leader knows now; 0 when it has not heard of the node. */
int64_t health_last_seen(const struct authority *a, const struct uuid *node_id);
uint64_t health_config_version(const struct authority *a, const struct uuid *node_id);
void health_seen(struct authority *a, const struct heartbeat *hb);
/* heartbeat_ack.c: call after health_seen. */
void heartbeat_answer(struct authority *a, struct fabric_request *rq, const struct core_status *s,
                      const struct heartbeat *hb);
/* gate_reports.c: for the heartbeats of hosts and of client devices. */
void gate_report_take(struct authority *a, const struct heartbeat *hb);
/* acme_reports.c */
void acme_report_take(struct authority *a, const struct heartbeat *hb);

#endif
