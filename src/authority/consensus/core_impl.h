/* Shared by the core_*.c files. */
#ifndef RAP_AUTHORITY_CORE_IMPL_H
#define RAP_AUTHORITY_CORE_IMPL_H

#include "authority/consensus/core.h"
#include "authority/consensus/raft_peek.h"

#define CORE_INFLIGHT_MAX 2
#define CORE_PENDING_MAX ((size_t)4 * CMD_BATCH_MAX)
#define CORE_PENDING_BYTES_MAX (4 * (size_t)ENTRY_MAX_BYTES)
#define CORE_COMMAND_MAX CMD_BYTES_MAX

/* Singly linked, in order of arrival. */
struct proposal_list {
    struct core_proposal *first;
    struct core_proposal *last;
    size_t count;
    size_t bytes; /* of the commands */
};
struct read_list {
    struct core_read *first;
    struct core_read *last;
};

/* One entry on its way through the log. */
struct core_batch {
    struct raft_apply req;
    struct core *core;
    bool used;
    uint64_t term;
    struct proposal_list proposals;
    /* What apply said, in order of the proposals; copied, for it is delivered later. */
    struct fsm_result *results;
    size_t results_count;
    uint8_t *docs;
};

struct core_peer {
    raft_id id;
    uint64_t agreed_index; /* highest index at which its digest was ours */
    bool contradicts;
    uint64_t said_index; /* its state, to be compared when ours gets there; 0: it is */
    uint8_t said[32];
};

/* What a member last said of itself. */
struct core_said {
    raft_id id;
    uint64_t told_ms;
    int64_t
        began_ms; /* when this host's monotonic clock began, by that member's wall clock; 0: it does not say */
    uint64_t applied; /* how far its state was then */
    unsigned level;   /* schema level that it knows; 0 not heard */
    bool late;        /* core_level.c */
};

/* On a follower: since when this member would have raised the schema level, if it were the leader. */
struct core_late {
    raft_id leader;
    uint64_t since_ms, left_ms; /* left_ms: that leader, or one before; 0 none */
    unsigned times;
    bool late;
};

/* What the leader last said of who hears it. */
struct core_told {
    raft_id leader; /* 0: nobody said anything */
    unsigned silent_count;
    raft_id silent[RAFT_MSG_SERVERS_MAX];
};

/* What the log has grown by since the last snapshot, which a restart would have to apply again. */
struct core_growth {
    uint64_t entries;
    uint64_t log_bytes;
    uint64_t image_bytes; /* of the last snapshot, unpacked */
    uint32_t threshold;   /* entries */
    unsigned image_level; /* of the last snapshot; FSM_LEVEL_FIRST without one */
    unsigned level;       /* of the state */
};

/* What a member last said of its state (core_image.c). */
struct core_word {
    raft_id id;
    uint64_t told_ms, applied;
    struct fsm_sum sum; /* index: where it added up last */
    bool added;
};

struct core_images {
    /* When another member asks what this member's rows add up to. */
    uint64_t asked, asked_ms, added_ms; /* after which entry; 0 never */
    struct fsm_sum sum;                 /* index: where the state was frozen for it */
    bool added;
    struct core_adding *adding; /* on its way */
    size_t answer_count;
    raft_id answer[RAFT_MSG_SERVERS_MAX]; /* to whom */
    /* When this member asks: the members that have answered. */
    struct core_word words[RAFT_MSG_SERVERS_MAX];
    size_t words_count;
    /* When this member is given an image. */
    bool judging, too_old;
    raft_id from;
    uint64_t end;         /* of the log that it stands for */
    struct fsm_sum given; /* of it */
    uint64_t since_ms, said_ms;
    raft_id voters[2 * RAFT_MSG_SERVERS_MAX];
    size_t voters_count;
    /* When this member leads: nothing is proposed until an image is made and the others have frozen the same state. */
    bool holding;
    uint64_t holding_ms, hold_index;
    uint64_t made_index; /* of the last image */
    uint64_t wanted_ms;  /* when somebody last wanted a newer one */
};

struct core {
    struct core_config config;
    const struct core_env *env;
    struct fsm *fsm;
    struct raft raft;
    struct raft_fsm raft_fsm;
    struct buf prepared_of;        /* the packed image that `prepared` was made of */
    struct fsm_prepared *prepared; /* NULL: none */
    int restore_rc;                /* why a snapshot did not load: libraft keeps no reason */
    struct errmsg restore_error;
    void (*close_cb)(void *data);
    void *close_data;

    /* As last seen by update_role. */
    raft_id leader;
    uint64_t leader_term; /* 0: not the leader */
    struct core_proposal term_start;
    struct core_proposal level_raise;

    struct proposal_list pending;
    struct core_batch batches[CORE_INFLIGHT_MAX];

    struct read_list reads_patient; /* start no barrier before PATIENT_MS */
    struct read_list reads_waiting; /* for the next barrier */
    struct read_list reads_running; /* for the barrier that runs */
    struct read_list reads_ready;   /* cb at the next flush */
    struct read_list waiters;       /* core_wait_applied */
    struct raft_barrier barrier;
    uint64_t patient_ms; /* since the last one began */

    struct core_change *change;
    struct raft_transfer transfer;
    void (*transfer_cb)(void *data, int rc);
    void *transfer_data;

    struct core_said said[RAFT_MSG_SERVERS_MAX];
    size_t said_count;
    struct core_late late;
    uint64_t clock_said_ms;
    struct core_told told;
    uint64_t leads_since_ms;
    uint64_t led_ms; /* when there was last a leader */

    struct core_peer peers[RAFT_MSG_SERVERS_MAX];
    size_t peers_count;
    uint64_t agreed_index;
    uint8_t agreed[32];

    struct core_images images;

    struct core_stats stats;
    struct core_growth growth;
    uint64_t no_snapshot_before; /* index; the last attempt failed */

    unsigned role; /* as `leader` */
    bool started;
    bool closing;
    bool closed;
    bool failed;
    bool fenced;
    bool flush_wanted;
    bool flushing;
    bool level_rose;   /* since the last flush */
    bool term_started; /* this term's TERM_START is applied */
    bool term_start_active;
    bool level_raise_active;
    bool level_refused;
    bool barrier_active;
    bool transfer_active;
};

void core_want_flush(struct core *c);
/* The replica must stop. */
void core_fail(struct core *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Leader, not handing over, not closing: 0, -ERR_NOT_LEADER, -ERR_CLOSED; and -ERR_NO_QUORUM. */
int core_check_leader(const struct core *c);
/* As leader: it did not answer within the time. */
bool core_is_silent(const struct core *c, raft_id id, uint64_t window_ms);

/* core_propose.c */
void core_propose_term_start(struct core *c);
/* As leader: raises the state's level to what every member knows, if that is more. */
void core_propose_level(struct core *c);
void core_submit(struct core *c);
void core_fail_pending(struct core *c, int rc);
/* Before apply: lets the followers apply a large batch at the same time as the leader. */
void core_announce_commit(struct core *c, uint64_t index);
/* From apply: keeps the results for the batch at this index, if it is ours. */
void core_keep_results(struct core *c, uint64_t index, size_t n, const struct fsm_result *results);
void core_propose_fini(struct core *c);

/* core_read.c */
void core_reads_start(struct core *c);
void core_reads_tick(struct core *c);
void core_reads_finish(struct core *c);
void core_reads_fail(struct core *c, int rc);
void core_waiters_fail(struct core *c, int rc);

/* core_snapshot.c */
void core_snapshot_init(struct core *c);
/* An entry was applied. */
void core_snapshot_grow(struct core *c, uint64_t index, size_t entry_bytes);
/* From core_flush: starts the snapshot that follows a level raise. */
void core_snapshot_flush(struct core *c);
bool core_snapshot_due(const struct core_growth *g);
/* For libraft (struct raft_fsm). */
int core_take_snapshot(struct raft_fsm *rf, struct raft_buffer *bufs[], unsigned *n_bufs);
int core_finish_snapshot(struct raft_fsm *rf, struct raft_buffer *bufs[], unsigned *n_bufs);
int core_restore(struct raft_fsm *rf, struct raft_buffer *buf);

/* core_image.c */
enum raft_io_image core_image_judge(void *data, raft_id from,
                                    const struct raft_install_snapshot *s);
void core_image_tell(const struct core *c, struct raft_digest *ret);
void core_image_note(struct core *c, raft_id from, const struct raft_digest *d);
void core_image_applied(struct core *c); /* an entry was */
void core_image_tick(struct core *c);
bool core_image_holds(const struct core *c); /* proposals */
void core_image_fini(struct core *c);
/* core_snapshot.c: the state of that image, made when it was not beforehand. -ERR_CORRUPT, ... */
int core_prepare_image(struct core *c, struct blob packed, struct errmsg *em);

/* core_clock.c */
void core_clock_tick(struct core *c);
void core_clock_note(struct core *c, raft_id from, const struct raft_digest *d);
/* What the member last said of itself. Zeros when the member has said nothing, or had been silent for long at at_ms
 * (monotonic). */
const struct core_said *core_told_by(const struct core *c, raft_id id, uint64_t at_ms);
bool core_vouches(void *data, uint64_t index, struct blob padded);
/* A majority of the voters say that they have applied the entry. */
bool core_is_decided(const struct core *c, uint64_t index);

/* core_member.c */
bool core_allows(void *data, uint64_t index, struct blob change);

/* core_digest.c */
extern const struct raft_io_digest_ops core_digest_ops;
void core_digest_reset(struct core *c);

/* core_level.c */
/* The level to which the leader is to raise the schema: every member knows it, and nothing speaks against it. 0: the
 * level stays. */
unsigned core_level_due(const struct core *c);
void core_level_tick(struct core *c);
/* Whether followers can check their leader's timestamps and voters against this state. An empty state has nothing to
 * check them against, and the logs of the first releases do not obey these rules. */
bool core_state_binds_leader(const struct fsm *state);

#endif
