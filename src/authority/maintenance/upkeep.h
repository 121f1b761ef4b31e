/* What time asks for, and what it keeps. */
#ifndef RAP_AUTHORITY_UPKEEP_H
#define RAP_AUTHORITY_UPKEEP_H

#include "authority/authority_impl.h"

/* before_level.c: what it did last. */
struct before_level {
    bool busy;
    unsigned level; /* of the state in the file; 0: this process has written none */
    uint64_t made_ms, not_before_ms;
    char why[200]; /* it cannot be written; "" */
};

struct upkeeping {
    uint64_t last_expiry_look_ms; /* monotonic, like all below */
    uint64_t mesh_log_ms;         /* when the last mesh_log went */
    uint64_t leases_looked_ms;
    uint64_t backlog_retry_ms; /* no step of the backlog is proposed before this time */
    unsigned auto_approving;   /* approvals by tokens under way */
    unsigned auto_skipped;     /* pending requests before the current batch */
    bool auto_failed;          /* one did not work: again with the next tick */
    bool backlog_busy;         /* a step of the backlog is under way */
    bool faults_busy;          /* a command of faults.c is under way */
    bool mesh_logging;         /* ... of mesh_log.c */
    bool partition_busy;       /* ... of partitions.c */
    bool change_busy;          /* a change of members is under way */
    struct core_change change;
    uint64_t clock_wrong_since_ms;     /* the log is ahead of a majority's clocks; 0: it is not */
    uint8_t seen_hash[PKI_HASH_BYTES]; /* who was out of contact at the last look */
    uint64_t seen_since_ms;            /* since when they are */
    uint64_t rollouts_looked_ms;
    uint64_t notifications_resumed_ms;
    bool rollout_busy; /* a command of rollouts.c is under way */
    struct before_level before_level;
    struct alerting *alerting;             /* alerts.c; NULL: it has not looked yet */
    struct team_destination *destinations; /* alert_destinations.c; a hash table */
    struct grant_watch *grant_watch;       /* alert_grants.c; NULL: it has not looked yet */
    struct uuid alone_id;                  /* alone.c: people were told by it; else all zeros */
    uint64_t alone_ms;                     /* since when no majority is in contact */
};

/* auto_approve.c: on the leader, approves what a token says is approved. */
void auto_approve(struct authority *a);

/* expiry.c: on the leader, tells the state what runs out. */
void expiry_tick(struct authority *a);
/* before_level.c: on the leader, whether there is a backup of the state as it is. If not, one is begun. */
bool before_level_is_kept(struct authority *a);
/* leases.c: on the leader, what has ended goes. */
void leases_tick(struct authority *a);
/* maintenance/clock.c */
void clock_tick(struct authority *a);
/* maintenance/faults.c */
void faults_tick(struct authority *a);
/* maintenance/alerts.c */
void alerts_tick(struct authority *a);
void alerts_free(struct authority *a);
/* maintenance/rollouts.c */
void rollouts_tick(struct authority *a);
/* maintenance/workload_data_notes.c */
void workload_data_tick(struct authority *a);
/* alone.c: since when no majority is in contact, and tells people */
void alone_tick(struct authority *a);

/* partitions.c */
void partitions_tick(struct authority *a);

/* members.c: makes the Raft configuration follow the committed list of authorities. */
void members_reconcile(struct authority *a);
/* core_env.vote_allowed: decides by the rows that people, the owner or a majority wrote. */
bool members_vote_allowed(void *data, raft_id id, bool votes);
/* core_env.is_authority */
bool members_is_authority(void *data, raft_id id);
bool members_votes_fit(void *data, struct fsm *state, const struct raft_configuration *conf);

#endif
