/* The parts of the agent, for its own files only.
 *
 *   agent.c      open, close, the one timer, the subscription, the uplink's todo
 *   apply.c      configurations: verified, stored, in force
 *   heartbeat.c  the heartbeat's content and answer
 *   trust.c      the owner's record of which roots count
 *   renew.c      renewal of our certificate
 *   directory.c  addresses from the configuration into the fabric, look-ups of names
 *   seek.c       authorities at addresses that somebody gave this node
 *   first_contact.c  the other authorities, if the first one that a starting node dials is silent
 *   service.c    the rpcs "issuer" and "here"
 *   report.c     forgeries, told to the authorities
 *   neighbour.c  a newer configuration, while no authority answers
 *   peers.c      who may hold a session with us */
#ifndef RAP_AGENT_AGENT_IMPL_H
#define RAP_AGENT_AGENT_IMPL_H

#include "agent/agent.h"
#include "agent/uplink.h"
#include "base/log.h"
#include "base/table.h"

/* One rpc of ours. The fabric owns it until its callback, which frees it. */
struct agent_rpc {
    struct fabric_call call;
    struct agent *agent;
    struct agent_rpc **slot; /* where it is current; NULL: nobody waits for it any more */
    void (*done)(struct agent *a, int rc, struct blob body);
};

/* Something shown to this node that no majority signed. */
struct agent_forgery {
    bool waiting; /* not told yet */
    int rc;
    struct uuid request_id, offender_id;
    int64_t seen_at_ms; /* 0: a free place */
    char kind[FORGERY_KIND_MAX_BYTES + 1];
    char detail[REASON_MAX_BYTES + 1];
    uint8_t offender_fingerprint[PKI_HASH_BYTES];
    uint8_t evidence[PKI_HASH_BYTES];
};
#define AGENT_FORGERIES_MAX 8

/* An authority that was met elsewhere than the configuration says. */
struct agent_sought {
    struct uuid id;
    struct addr addr;
    char stated[ADDRESS_MAX_BYTES + 1]; /* by the configuration then */
};

struct agent_seek {
    char addresses[AUTHORITIES_MAX * (ADDRESS_MAX_BYTES + 1)]; /* given; comma-separated */
    size_t next;    /* where the one begins that is asked next */
    unsigned round; /* of a name with several addresses another one is asked in each */
    bool busy;
    uv_getaddrinfo_t look_up; /* and then: */
    struct addr at;
    struct fabric_stream *stream;
    struct agent_sought found[AUTHORITIES_MAX];
    size_t found_count;
};

struct agent_first_contact {
    bool done;
    uint64_t dial_at_ms; /* monotonic; 0 before the first try */
    struct fabric_stream *streams[AUTHORITIES_MAX];
};

struct agent {
    struct agent_config cfg;
    struct fabric *fabric;
    struct member *member;

    struct pki_key *key;
    struct buf chain[3]; /* leaf, issuing CA, root: what the fabric shows */
    struct pki_cert leaf;
    struct pki_cert issuer, root; /* above it */

    struct config *in_force;
    uint64_t held_epoch, held_version; /* nothing older is accepted, even without a configuration */
    struct witness_set set;            /* who the authority is, once that was shown */
    uint64_t audit_seq;                /* the audit when we last looked; 0 never */
    uint8_t history[PKI_HASH_BYTES];
    /* What the disk has of them: reported, for that much is left after a restart. */
    uint64_t stored_epoch, stored_version;
    struct buf unstored;    /* the one in force, while the disk does not take it; else empty */
    uint64_t disk_rests_ms; /* monotonic: a slow disk is given no configuration until then */
    bool store_put_off;     /* for that reason */
    bool behind; /* the one in force was stored before others that took something away (behind.h) */
    struct buf unstored_set;   /* likewise the statement of the authority set */
    struct buf unstored_roots; /* likewise the record of roots */
    bool revoked;
    bool disabled;   /* our membership, as the configuration in force says */
    bool seen_apart; /* audit_seq is older than in_force, and in node.db by itself */
    bool was_degraded;
    bool ack_lacks_level; /* the last answer to a heartbeat was from an authority up to 0.4.0 */
    int contact_rc;       /* why the uplink's last try ended; 0 while it is up */

    struct uplink uplink;
    struct fabric_stream *stream;
    struct uuid stream_to;
    int refused_rc; /* why the last configuration of refused_by was not taken; 0: it was, or none came */
    struct uuid refused_by;
    uint32_t refresh_requests; /* sent since the configuration became old */
    uint64_t refresh_retry_ms; /* monotonic; the next request is not sent earlier */
    bool
        told_lost; /* the authorities have lost what was decided before our configuration was made */
    struct uuid process;      /* what this start is called in heartbeats */
    char twin[ADDR_TEXT_MAX]; /* where another host with our identity calls from; "" none */
    struct agent_rpc *heartbeat;
    int64_t heartbeat_sent_ms; /* wall clock */
    bool clock_compared;
    int64_t clock_ahead_ms, clock_within_ms;
    int64_t last_contact_ms;

    struct agent_rpc *copy_rpc; /* neighbour.c */
    uint64_t copy_at_ms;        /* monotonic: the next one is asked; 0: none */

    struct agent_rpc *renewal;
    int64_t renew_at_ms; /* wall clock */
    uint32_t renew_failures;
    uint32_t copy_turn;

    struct agent_proved *proved; /* nodes whose key was proved */
    struct buf links_raw;
    struct mp_list links; /* authority sets seen last; a view into links_raw */

    struct agent_forgery forgeries[AGENT_FORGERIES_MAX];
    struct agent_forgery *reporting; /* the one that report_rpc tells */
    struct agent_rpc *report_rpc;

    struct buf facts, capabilities;
    uint32_t capabilities_count;
    uint64_t probed_ms; /* when the host was looked at */

    struct agent_seek seek;
    struct agent_first_contact first_contact;
    struct agent_lookup *lookups;
    size_t lookups_count;
    size_t rpcs_count; /* with the fabric */

    uv_timer_t timer;
    bool timer_open;
    bool authority_news; /* authority_installed is due */
    char gate_key_id[GATE_KEY_ID_MAX + 1];
    bool closing;
    void (*close_cb)(void *data);
    void *close_data;
};

uint64_t agent_mono_ms(void);
/* Runs the uplink with this event and does what it says. */
void agent_uplink_event(struct agent *a, enum uplink_event_kind kind, int rc, uint64_t interval_ms);
void agent_run_todo(struct agent *a, const struct uplink_todo *todo);
/* Looks at the clocks on the next turn. */
void agent_wake(struct agent *a);
/* Our identity is refused: why is for the log. */
void agent_bar(struct agent *a, const char *why);
void agent_contact(struct agent *a);
/* Requests a new configuration if the one in force is past half of its life by the authority's clock. */
void agent_refresh_if_old(struct agent *a, int64_t authority_now_ms);
/* Reads node.crt again and shows it to the fabric. */
int agent_load_identity(struct agent *a, struct errmsg *em);
/* Ends the agent when it is closing and nothing is out any more. */
void agent_maybe_closed(struct agent *a);

/* To the authority `to`; *slot must be NULL. On an error done is not called. */
int agent_rpc_start(struct agent *a, struct agent_rpc **slot, const struct uuid *to,
                    const char *service, struct blob body, uint32_t deadline_ms,
                    void (*done)(struct agent *a, int rc, struct blob body));
/* Nobody waits for it any more. */
void agent_rpc_drop(struct agent_rpc **slot);

/* Verifies, puts in force, stores. On an error what was in force stays. That it cannot be stored is none. */
int apply_config(struct agent *a, struct blob signed_config, struct errmsg *em);
/* As apply_config, for a copy that a neighbour kept. The copy may have expired, and has no proof that the audit goes on
 * from what this node has seen; the next configuration from an authority has to bring that proof. */
int apply_copy(struct agent *a, struct blob signed_config, struct errmsg *em);
/* Asks neighbours when it is time to. When to call it again, by the monotonic clock; 0: not for that. */
uint64_t neighbour_tick(struct agent *a);
/* Stores the configuration that the disk refused before, or that was held back while the disk rested. */
void apply_unstored(struct agent *a);
/* The stored one, at start: used even when it has expired, for a degraded node keeps what it had. One
 * that does not verify is logged and left alone. */
int apply_stored(struct agent *a, struct errmsg *em);

/* Notes a refusal if it is that of a forgery, and tells the authorities. offender may be NULL. */
void report_forgery(struct agent *a, const char *kind, int rc, const char *why,
                    const struct pki_identity *offender, struct blob evidence);
/* What was not told before this node stopped. */
void report_load(struct agent *a);
/* An authority answers: what is left to tell. */
void report_flush(struct agent *a);

/* --- peers.c --- */
void peers_load(struct agent *a);
void peers_fini(struct agent *a);
/* A configuration goes in force, its bans do already: keeps the authority sets it showed. */
void peers_follow(struct agent *a, const struct config *cfg);

int heartbeat_send(struct agent *a, const struct uuid *to);
void renew_schedule(struct agent *a);
/* The CA above our leaf belongs to a removed authority, or its root is on the way out: renew under
 * another one, soon. */
void renew_if_outdated(struct agent *a);
void renew_tick(struct agent *a, int64_t now_ms);

/* Makes the fabric's directory that of the configuration; old is what it was made from, or NULL. */
void directory_apply(struct agent *a, const struct config *old);
/* Asks again where a peer is: its address may have changed. */
void directory_refresh(struct agent *a, const struct uuid *id);
void directory_cancel(struct agent *a);
/* What the configuration says of it; false: nothing. */
bool directory_stated(const struct agent *a, const struct uuid *id, struct blob *ret);
/* As directory_stated, as an address; false also when the configuration gives a name. */
bool directory_address(const struct agent *a, const struct uuid *id, struct addr *ret);

void seek_load(struct agent *a);
/* No authority is heard: asks at the next of the given addresses, unless one is asked already. */
void seek_start(struct agent *a);
void seek_cancel(struct agent *a);
/* Where it was met, while the configuration says the same as then; NULL: nowhere else. */
const struct addr *seek_found(struct agent *a, const struct uuid *id);
/* A newer configuration says where this authority is. */
void seek_forget(struct agent *a, const struct uuid *id, struct blob address);

/* Returns the monotonic time at which it must run again, or 0. */
uint64_t first_contact_tick(struct agent *a);
void first_contact_cancel(struct agent *a);

void service_open(struct agent *a);
/* What the cluster's policy says of an authority's own certificate; 0: the default. */
int64_t agent_leaf_life_ms(const struct agent *a);

/* Believes and keeps the record of roots that came with a configuration, if it is newer. */
int trust_adopt(struct agent *a, struct blob signed_config, struct errmsg *em);
/* Stores the record that the disk did not take before, if there is one. */
int trust_store(struct agent *a, struct errmsg *em);
/* The roots under which the stored configuration was accepted, if a login has since replaced this node's root; otherwise
 * NULL. They verify only that configuration, and never a peer. The caller frees the result. */
struct pki_trust *trust_of_former_root(const struct member *m, struct blob stored_config);
void trust_forget_former_root(const struct member *m);

/* gate_keys.c: call it before the node dials. */
void gate_keys_follow(struct agent *a, bool is_new_config);

#endif
