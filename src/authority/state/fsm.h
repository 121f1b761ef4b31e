/* The replicated state: committed commands in, rows out. An in-memory SQLite database that every
 * authority computes alike.
 *
 * Pure: no clock, no randomness, no file. Equal logs give equal digests. A command can be refused
 * (its result is the error, kept under its request id), whatever it consists of; an *entry* cannot fail to apply: when it
 * does, this replica is broken and the caller must stop. */
#ifndef RAP_AUTHORITY_FSM_H
#define RAP_AUTHORITY_FSM_H

#include "base/db_pages.h"
#include "pki/history.h"
#include "pki/witness.h"
#include "wire/cmd.h"

struct fsm;

int fsm_new(struct fsm **ret, struct errmsg *em);
/* A state without tables. The caller must restore a snapshot before it reads the state or applies an entry. */
int fsm_new_for_snapshot(struct fsm **ret, struct errmsg *em);
void fsm_free(struct fsm *f);

/* One command's outcome, in order of the entry. doc: a msgpack document (mp.h) - the thing made or
 * changed, or {"detail": text, "reason": name} of a refusal; valid during the callback. replayed: the request id
 * was seen before and this is its first result. */
struct fsm_result {
    struct uuid request_id;
    uint64_t kind;
    int rc;
    struct blob doc;
    bool replayed;
    bool unread; /* no replica can read it, so nothing was decided: rc and doc say why */
};
typedef void (*fsm_result_cb)(void *data, size_t n, const struct fsm_result *result);

/* The schema level of the state, and the highest this binary knows. A state starts at level 1 and
 * moves when the log says so (CMD_LEVEL_RAISE), for two versions with different tables would compute
 * different digests. SQL on a table of a later migration needs fsm_level to be there: a statement
 * that does not prepare fails its command or its query with -ERR_INTERNAL. */
unsigned fsm_level(const struct fsm *f);
unsigned fsm_level_known(const struct fsm *f);
unsigned fsm_levels(void); /* that this program knows */
/* Returns -ERR_SCHEMA for 26, 27 and 28, which only unreleased builds used as levels, and 0 for any other number. */
int fsm_level_check(uint64_t level, struct errmsg *em);
/* The highest that this authority ever told others it knows, by any version of the program: a raise up to there is in
 * earnest, and whoever cannot follow stops. */
void fsm_set_level_told(struct fsm *f, unsigned level);
#define FSM_LEVEL_TEXT                                                                      \
    "the cluster is at schema level %u, but %s requires level %u; upgrade every authority, and the level rises automatically"

/* Whether only people who sign decide (fsm_local.c). */
bool fsm_local_read_only(const struct fsm *f);

/* Applies one entry as one transaction. index must be above the last applied one, term is the
 * log's and must equal the entry's own. cb may be NULL; it runs after the transaction committed and
 * may read, but not apply. An entry that cannot be read has no command: 0, n == 0, and em says why. Error: the entry could
 * not be applied here and nothing changed; the replica must stop (-ERR_IO, -ERR_CORRUPT, ...). */
int fsm_apply(struct fsm *f, uint64_t index, uint64_t term, struct blob entry, fsm_result_cb cb,
              void *data, struct errmsg *em);

/* Whether a replica can read the command (encoded, as in an entry). What it cannot read is not proposed. */
int fsm_can_read(const struct fsm *f, struct blob command, struct errmsg *em);

/* What would come of one command (encoded, as in an entry) if it were applied now: its result, and its document in
 * doc. Changes nothing. Error: as fsm_apply. */
int fsm_would(struct fsm *f, struct blob command, int *ret_rc, struct buf *doc, struct errmsg *em);

struct fsm_position {
    uint64_t epoch, term, index;
    int64_t time_ms;    /* highest stamp applied; a proposer uses max(this, its clock) */
    uint8_t digest[32]; /* chain over all row changes: equal at equal index on every authority */
    /* The last index that changed what every node's configuration says (who decides, who is banned);
     * nodes.config_index is the same for one node's own. */
    uint64_t config_index;
    uint64_t audit_seq;
    uint8_t audit_head[32];
};
void fsm_position(const struct fsm *f, struct fsm_position *ret);
/* Whether the hash of audit event `seq` differs from `head`. Returns false if that event is archived or does not exist. */
bool fsm_audit_differs(struct fsm *f, uint64_t seq, struct blob head);
/* The digest at an earlier index, if it is among the last 4096 applied since start or restore. */
bool fsm_digest_at(const struct fsm *f, uint64_t index, uint8_t ret[32]);

/* The whole state as bytes (a serialized database), and back. Restore replaces everything, fsm_db
 * included; on error the old state stays: -ERR_CORRUPT, -ERR_SCHEMA (of a newer version),
 * -ERR_TOO_LARGE. The image is untrusted: structure, schema and position are checked. */
int fsm_image(struct fsm *f, struct buf *out);
/* The image as it is now, to be read while commands go on being applied; also when the state is replaced
 * or freed. -ERR_TOO_LARGE, -ERR_BUSY (an earlier one is not freed yet), -ERR_IO. */
int fsm_freeze(struct fsm *f, struct db_image **ret);
int fsm_restore(struct fsm *f, struct blob image, struct errmsg *em);

/* fsm_restore in two steps. fsm_prepare does the work, touches no state, and runs on any thread; what it made is
 * adopted on the state's. */
struct fsm_prepared;
struct db_migration;
const struct db_migration *fsm_schema(const struct fsm *f);
int fsm_prepare(const struct db_migration *schema, struct blob image, struct fsm_prepared **ret,
                struct errmsg *em);
/* A state's last entry, and what its rows add up to (fsm_sum); any thread. */
struct fsm_sum {
    uint64_t index;
    uint8_t hash[32];
};
int fsm_prepared_sum(struct fsm_prepared *p, struct fsm_sum *ret);
struct fsm *fsm_prepared_state(struct fsm_prepared *p); /* to be read */
/* The sum of all rows, which is the same wherever the same entries were applied. Any thread. */
int fsm_sum(struct db *db, uint8_t ret[32]);
/* Takes p over. */
void fsm_adopt(struct fsm *f, struct fsm_prepared *p);
void fsm_prepared_free(struct fsm_prepared *p);

/* How much memory the state's rows take. */
uint64_t fsm_bytes(struct fsm *f);

/* For queries (SELECT only). Valid until the next fsm_restore. */
struct db *fsm_db(struct fsm *f);

/* The first result of a request id: true when there is one. doc is appended to out. With another
 * hash than the first time the answer is -ERR_REUSED_ID. Kept for 24 h of stamp time; refusals that
 * a retry may overcome (err_retryable) are not kept. */
bool fsm_find_result(struct fsm *f, const struct uuid *request_id, struct blob request_hash,
                     int *ret_rc, struct buf *out);

/* Recomputes the audit chain from the first event that the state holds. 0, or -ERR_CORRUPT with the first bad row in em.
 * doc gets {"rows", "head", "ok"}. */
int fsm_audit_verify(struct fsm *f, struct mp_writer *doc, struct errmsg *em);
/* fsm_audit_verify in turns. fsm_audit_check looks at `most` rows from `at` on, and moves it; fsm_audit_ends then
 * says whether that was the end. */
struct fsm_audit_at {
    uint64_t seq;
    uint8_t head[32];
};
int fsm_audit_check(struct fsm *f, struct fsm_audit_at *at, uint64_t most, struct errmsg *em);
int fsm_audit_ends(const struct fsm *f, const struct fsm_audit_at *at, struct errmsg *em);

/* --- segments: events that left the state, HISTORY_PART in each, numbered from 1 --- */
struct fsm_segment {
    uint64_t number;
    uint8_t prev[32], hash[32]; /* of the chain, before its first event and after its last */
    uint8_t tree[32];           /* its place in the history */
};
uint64_t fsm_sealed(const struct fsm *f); /* how many */
/* -ERR_NOT_FOUND, -ERR_CORRUPT. */
int fsm_segment_at(struct db *db, uint64_t number, struct fsm_segment *ret);
/* Whether these rows (audit_row.h) are its events; their hashes are appended, unless NULL. -ERR_CORRUPT. */
int fsm_segment_follow(const struct fsm_segment *s, struct blob rows, struct buf *hashes);
/* The segment that can be sealed next, and its rows as below. -ERR_CORRUPT: there are not that many events yet. */
int fsm_segment_next(struct fsm *f, struct fsm_segment *ret, struct buf *rows);
/* An entry sealed a segment: its events' hashes one after the other, and their rows (pki/audit_row.h), valid during
 * the call. The state has them no more: an authority that does not keep them has to get them from others. May be
 * NULL. */
typedef void (*fsm_segment_cb)(void *data, const struct fsm_segment *s, struct blob hashes,
                               struct blob rows);
void fsm_on_segment(struct fsm *f, fsm_segment_cb cb, void *data);

/* --- what a majority signs (decision 0008); nothing while the cluster has no authority set --- */
/* What the statement of one index says. Indexes are those that changed configuration. */
struct fsm_witness {
    uint64_t epoch, index;
    uint8_t root[32];
    uint64_t audit_seq;
    uint8_t audit_head[32];
    uint8_t history[32];
    uint64_t set_seq;
    int64_t
        outdated_at_ms; /* when a later entry changed a peer's list; 0: none has. It is not signed. */
};
/* The newest, and one of the last 256 since start or restore. */
bool fsm_witness_last(const struct fsm *f, struct fsm_witness *ret);
bool fsm_witness_at(const struct fsm *f, uint64_t index, struct fsm_witness *ret);
/* The bytes that are signed: the same on every replica that applied the same. */
void fsm_witness_statement(const struct fsm *f, const struct fsm_witness *w, struct buf *out);
/* The newest set; not known when there is none. */
const struct witness_set *fsm_authority_set(const struct fsm *f);
/* The voters with their keys, as the set that follows would have them; how many. */
size_t fsm_voters(struct db *db, struct witness_member ret[AUTHORITIES_MAX]);
/* The tree of fsm_witness_last, borrowed until the next entry: merkle_ref to keep it. */
struct merkle *fsm_tree(const struct fsm *f);
const struct history *fsm_history(const struct fsm *f);
/* The root as made from the rows alone, for checks: that of fsm_tree. */
void fsm_witness_rebuilt(struct fsm *f, uint8_t ret_root[32]);

/* The row changes of each applied entry, for the mirror: after its transaction committed, so cb may
 * read, but not apply. Both are valid during the call and may be kept as copies; `before` has the old row of each 'U', in
 * their order, msgpack arrays one after the other. May be NULL. */
typedef void (*fsm_entry_cb)(void *data, const struct fsm_position *at, struct blob changes,
                             struct blob before);
void fsm_on_entry(struct fsm *f, fsm_entry_cb cb, void *data);
/* op 'I', 'U' (the new row) or 'D' (the old one). row: a msgpack array in the order of the table's
 * columns. */
struct fsm_change {
    char op;
    struct blob table, row;
};
/* Takes the next change off `changes`; false at the end. No command changes a primary key. */
bool fsm_change_next(struct blob *changes, struct fsm_change *ret);
/* Another number when changes of before no longer lead to the state of now, or have other columns: a
 * restore, another level. */
uint64_t fsm_generation(const struct fsm *f);
/* A frozen state as a database of its own, for a reader who takes more than one turn: first its bytes, on
 * any thread, for a large one takes longer than an election; then the database, which has them from then
 * on. NULL: no memory. */
uint8_t *fsm_copy_bytes(struct db_image *frozen);
int fsm_copy_open(uint8_t *bytes, size_t len, struct db **ret, struct errmsg *em);

/* Gives the changes of rows one by one, for the watch feed: in order, before fsm_apply's transaction commits, rows as
 * maps with the columns' names. May be NULL. */
typedef void (*fsm_change_cb)(void *data, char op, const char *table, struct blob row_msgpack);
void fsm_on_change(struct fsm *f, fsm_change_cb cb, void *data);
/* As fsm_change_cb, for a caller that only wants to know the table: no row is put together. */
typedef void (*fsm_touch_cb)(void *data, char op, const char *table);
void fsm_on_touch(struct fsm *f, fsm_touch_cb cb, void *data);

#endif
