/* One call on its way: call.c leads it, call_answer.c ends it, authority_ops.c first asks a node. */
#ifndef RAP_AUTHORITY_CALL_IMPL_H
#define RAP_AUTHORITY_CALL_IMPL_H

#include "authority/authority_impl.h"
#include "authority/api/person.h"
#include "base/labels.h"
#include "authority/state/rehearsal.h"
#include "wire/method.h"

/*            call_begin
 *                │ read ────────────> CALL_READ_INDEX ──> CALL_WAIT_APPLIED ──> answer
 *                │ mutation, leader ─> CALL_ASK_NODE ──> CALL_PROPOSED ──────> answer
 *                │                     (authority.* only)  └ refused by prepare: CALL_CONFIRM
 *                │                                           (is the refusal current?) ──> answer
 *                └ other, leader known ─> CALL_FORWARDED ──────────────────────> answer
 *
 *   CALL_PROPOSED, CALL_FORWARDED, begin ── leader lost or unknown ──> CALL_WAIT_LEADER
 *   CALL_WAIT_LEADER ── a leader within LEADER_WAIT election timeouts ──> begin, else no_quorum
 *   any ── the call's own time is over ──> timeout; no_quorum where there is none
 *
 * Trying again is safe: the request id goes along, and its first result is the answer.
 * At most one operation is outstanding; the call is freed when it is answered and none is. */
enum call_state {
    CALL_NEW,
    CALL_READ_INDEX,
    CALL_WAIT_APPLIED,
    CALL_ASK_NODE,
    CALL_PROPOSED,
    CALL_CONFIRM,
    CALL_FORWARDED,
    CALL_WAIT_LEADER,
    CALL_WAIT_BACKLOG,
    CALL_DONE,
};

/* How a row CALL is answered, by its function call_<noun>_<verb>. The function runs after the read barrier (barrier.c),
 * unless its way says otherwise. */
enum call_way {
    WAY_NONE,   /* no such row */
    WAY_LOCAL,  /* by this authority, without a barrier; docs/reference/api.md lists these reads */
    WAY_INDEX,  /* by this authority, as a query; with `stale` without a barrier */
    WAY_STALE,  /* by the leader; with `stale` by this authority, without a barrier */
    WAY_LEADER, /* by the leader, also with `stale` */
    /* By the leader, without a barrier. The function may answer from the state only through a command in the log,
     * call_refuse or call_is_confirmed. */
    WAY_UNCONFIRMED,
};

struct pending_call {
    struct authority *a;
    enum call_state state;
    char method[48];
    enum call_way way; /* these three are the method's */
    bool reads;
    uint64_t kind; /* of the command it becomes; 0: none */
    char actor_kind[16];
    char actor_id[128];
    struct buf args;
    struct buf person;     /* an encoded person_call; empty: no person's */
    struct person_who who; /* theirs */
    struct uuid request_id;
    uint8_t request_hash[PKI_HASH_BYTES];
    struct fabric_peer via; /* the authority that passed it on; not authenticated: it came to us */
    bool stale, dry_run, not_repeated;
    bool passed_on;  /* authority_call */
    bool confirmed;  /* this leader has passed the read barrier for the call */
    bool maybe_done; /* a leader we lost may have decided it */
    bool settling;   /* it is decided, and waits to be applied here (settle.c) */
    bool answered;
    bool outstanding;               /* exactly one of the three below is under way */
    uint64_t began_ms, deadline_ms; /* monotonic */
    uint64_t leader_by_ms;          /* CALL_WAIT_LEADER: give up then */
    raft_id sent_to;                /* CALL_FORWARDED */
    int64_t faults_until_ms;        /* fault.clear: as in op_request; 0: not determined yet */
    uint64_t totp_step;             /* as in person_proof */
    uint64_t asked_ms;              /* when it was first sent to that one */
    uint64_t misuses;               /* a read: db_faults when it began */
    authority_call_cb cb;
    void *data;
    struct core_proposal proposal;
    struct core_read read;
    struct fabric_call rpc;
    struct op_prepared prep;
    struct buf attachment; /* for the command's envelope; empty: none */
    /* What is left to do once the command is decided, before the call is answered; NULL: nothing. */
    void (*decided)(struct pending_call *pc, struct blob doc);
    struct uuid node_id; /* authority.*: the node asked */
    struct buf seen;     /* a read of nodes: what call_put_seen wrote, on the leader */
    struct buf observed; /* the leader's observation for this read (call_observe); empty: none */
    LIST_ENTRY(pending_call) link;
};

#define CALL_DOC_MAX (4u << 20)

/* --- methods.c: the rows of wire/method.h --- */
enum call_way call_way(const char *method);
void call_run(struct pending_call *pc);
#define CALL(noun, verb, ...) void call_##noun##_##verb(struct pending_call *pc);
#include "wire/method_rows.h"
/* user/scim.c. These methods have no route in the API. */
#define SCIM_METHOD_CHECK "scim.check"
void call_scim_read(struct pending_call *pc);
void call_scim_check(struct pending_call *pc);
void call_scim_write(struct pending_call *pc);
/* What query_run calls the rows that a method reads; NULL: it is none of these. */
const char *call_query(const char *method);
bool call_is_read(const char *method);

/* Answers from the state as it is applied here, now. */
void call_answer_read(struct pending_call *pc);
/* Answers with what the state said, and how new that is. */
void call_answer_state(struct pending_call *pc, int rc, struct blob body, const struct errmsg *em);
/* The arguments of a query; ret has views into t. */
struct call_texts {
    char id[128], node[128], status[64], event_type[64], subject_id[64], cursor[256];
    char category[32], group[128], order[16], names[8], health[16], role[64], q[256], actor[128];
    char user[160], resource[160], account[160], since[64], until[64];
    char sort[32], protocol[32], team[128], label[LABELS_TEXT_MAX_BYTES + 1];
};
int call_read_args(struct authority *a, struct blob args, struct call_texts *t,
                   struct query_args *ret, struct errmsg *em);
/* Answers with rows of the state, each with what only the leader hears of it: put writes one; alone: it was asked for
 * by its id. */
struct rows;
typedef void (*call_put_live)(struct authority *a, struct blob row, bool alone,
                              struct mp_writer *w);
void call_answer_live(struct pending_call *pc, const struct rows *rows, call_put_live put);
/* audit.c. True: the list reaches back into files, and is answered later. */
bool call_audit_list(struct pending_call *pc);

/* The leader alone hears when a node was last seen. A follower that reads nodes sends it the arguments when it
 * asks for the index to read at; the leader adds the time of each node that they name, by id, as "seen". For the cluster that is where people come in. */
struct blob call_seen_args(const struct pending_call *pc);
void call_put_seen(
    struct authority *a, struct blob args, struct mp_writer *w,
    struct mp_doc
        *d); /* On the follower: keeps what call_put_seen wrote into the leader's answer. */
void call_store_seen(struct pending_call *pc, struct blob answer);

/* observed.c. A follower receives the leader's observation together with the index to read at. */
enum observed_topic { OBSERVED_NOTHING, OBSERVED_CLUSTER, OBSERVED_CHECKS };
/* Writes the document of observation_put_cluster or observation_put_checks. */
void observed_put(struct authority *a, enum observed_topic topic, struct mp_writer *w);
/* Returns that document: this leader's own, or the one that the leader sent. It is empty in a stale read on a follower. */
struct blob call_observe(struct pending_call *pc, enum observed_topic topic);
/* Add the observed fields to a row of the lists role_kinds and resources. */
void observed_put_role(struct pending_call *pc, struct blob row, struct mp_writer *w,
                       struct mp_doc *d);
void observed_put_resource(struct pending_call *pc, struct blob row, struct mp_writer *w,
                           struct mp_doc *d);

/* Appends the document of cluster.show. */
int call_read_cluster(struct pending_call *pc, struct buf *out, struct errmsg *em);
/* summary.c. Writes the part of the summary that only the leader knows. */
void summary_put_live(struct authority *a, struct mp_writer *w);

/* fault_clear.c. The authority that receives a clear notifies the reachable nodes, even without a quorum. */
void fault_clear_in_reach(struct pending_call *pc);
/* fault.c. "faults_allowed", "faults_seq", "faults_on" of the cluster. */
void fault_put_cluster(struct authority *a, struct mp_writer *w, struct mp_doc *d);

/* split_tries.c */
void split_try_note(struct pending_call *pc, int rc, struct blob doc);
/* "staying", "last_attempt" and "last_attempt_at" of a split, for an answer about it. */
void split_put_progress(struct authority *a, struct blob row, struct mp_writer *w,
                        struct mp_doc *d);

void call_answer(struct pending_call *pc, int rc, struct blob doc);
/* Answers with an error and a text for people. */
void call_answer_text(struct pending_call *pc, int rc, const struct errmsg *em);
/* Answers that the call was checked, and would be done. */
void call_answer_dry_run(struct pending_call *pc, const char *method);
/* The same, with the members of the document `result` if the command has a plan. */
void call_answer_dry_run_with(struct pending_call *pc, const char *method, struct blob result);
/* Answers with what `make` writes, or with its refusal. */
void call_answer_made(struct pending_call *pc,
                      int (*make)(struct pending_call *pc, struct buf *out, struct errmsg *em));
/* Answers that no majority can be reached, or that this authority is fenced. */
void call_answer_no_quorum(struct pending_call *pc);
/* Answers that the call's own time is over, though a majority is there. */
void call_answer_timeout(struct pending_call *pc);
void call_answer_fenced(struct pending_call *pc);
/* A leader of an older version would leave out what it does not know of the call, and do the rest. True: so it is refused here. */
bool call_refuse_for_leader(struct pending_call *pc, raft_id leader);
/* Counts and logs a refusal (refusals.h). */
void call_note_refused(struct pending_call *pc, int rc, const char *detail);
/* Both clear *p: what was prepared for one attempt says nothing about the next. */
void call_begin_prepared(struct op_prepared *p);
/* Prepares the call as it was asked (op_prepare), into pc->prep. */
int call_prepare(struct pending_call *pc, struct errmsg *em);
/* The call as it was asked, with views into pc. */
struct op_input call_input(const struct pending_call *pc);
void call_forget_prepared(struct op_prepared *p);
/* Prepares the method with these arguments (NULL: the call's own) and proposes. */
void call_execute(struct pending_call *pc, const char *method, const struct blob *args);
/* As call_execute, with the call's arguments and one more that was found out on the way; text "": nothing was. */
void call_execute_with(struct pending_call *pc, const char *key, const char *text);
/* Proposes a command that was prepared and checked elsewhere. */
void call_propose(struct pending_call *pc, uint64_t kind, const void *body);
/* Proposes the command in pc->prep. */
void call_propose_prepared(struct pending_call *pc, const char *method);
/* user/batch.c: tenant_filter_answer for each result of a batch. */
int call_batch_filter_answer(const struct pending_call *pc, struct blob doc, struct buf *out);
/* For what the command that is prepared would be refused now; 0: it would not be. */
int call_would(struct pending_call *pc, struct errmsg *em);
/* The same, and appends the result of the command to `doc`. r is NULL unless the command is a batch in preparation. */
int call_would_result(struct pending_call *pc, struct fsm_rehearsal *r, struct buf *doc,
                      struct errmsg *em);
/* door.c. A node speaks for whoever works there. So a command that would be refused costs no entry of the log, and
 * all others have a budget. False: the call is answered, or will be. */
bool call_enters(struct pending_call *pc);
/* The first answer to this request id, if there is one. */
bool call_answer_again(struct pending_call *pc);
/* Sends an rpc whose answer goes to cb; pc is rpc->data. */
int call_rpc(struct pending_call *pc, const struct uuid *to, const char *service, struct blob body,
             fabric_call_cb cb);
/* As call_rpc, for a method, to the leader. -ERR_NO_QUORUM: none is known. */
int call_forward(struct pending_call *pc, const char *method, struct blob args, fabric_call_cb cb);
/* What goes to another authority. */
void call_put_op(const struct pending_call *pc, const char *method, struct blob args, bool pass_on,
                 struct buf *out);
/* unanswered.c. The leader gave no answer, or none that decides anything. */
void call_unanswered(struct pending_call *pc);
/* For the service "op", when another authority got none: what answers it, with the data that the second returns. */
void call_passed_answered(void *data, int rc, struct blob doc);
void *call_passed(struct authority *a, struct fabric_request *rq);
/* settle.c: gives the leader's answer once this authority has applied what the next request is judged by here. */
void call_answer_settled(struct pending_call *pc, int rc, struct blob doc);
/* On the leader: gives the result of a committed command, once its backlog is done. */
void call_answer_committed(struct pending_call *pc, int rc, struct blob doc);
/* Gives that answer unless the command's backlog remains and can progress. */
void call_wait_backlog(struct pending_call *pc, bool has_quorum);
/* The call's time is over: gives that answer now. */
void call_settled(struct pending_call *pc);
/* True, and pc may be gone, when the call was answered meanwhile (deadline, close). Every callback
 * of an operation begins with it. */
bool call_returned(struct pending_call *pc);
/* Begins anew with the next tick that finds a leader with a majority, this one or another. */
void call_wait_leader(struct pending_call *pc);
/* Starts the call, or starts it again. */
void call_begin(struct pending_call *pc);

/* --- barrier.c --- */
#define READ_BARRIER_METHOD "read.barrier" /* of authority_barrier; it has no route in the API */
void call_read_barrier(struct pending_call *pc);
/* Runs call_answer_read after the barrier. */
void call_read_confirmed(struct pending_call *pc, bool leader);
/* On the leader: whether the call has passed the barrier. If not, pc may be gone, or the call begins again later. */
bool call_is_confirmed(struct pending_call *pc);
/* Answers with a refusal. It is an answer about the state, so it comes from a leader that still is one:
 * that is confirmed first, and the call begins anew. */
void call_refuse(struct pending_call *pc, int rc, const struct errmsg *em);

#endif
