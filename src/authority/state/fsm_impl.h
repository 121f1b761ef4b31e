/* The engine of the replicated state, as its own files and the nouns (authority/nouns/) see it. It names no noun: it goes through
 * the tables that CMD_KINDS and the rows of methods make of what nouns give it (command.h, rows.h).
 *
 *   fsm.c         entry -> commands -> one transaction; results by request id
 * fsm_result.c  refusals and warnings: what the state stores, and what the caller receives
 *   fsm_entry.c   what an entry says, and what nobody can read
 *   fsm_track.c   row changes -> digest, mirror callback (preupdate hook)
 *   fsm_audit.c   the audit chain; fsm_segment.c what of it left the state; query_audit.c what people ask of it
 *   fsm_image.c   image and restore; fsm_schema.c what its schema must be; fsm_sum.c what all rows add up to
 *   fsm_doc.c     rows -> documents; query.c lists them, query_find.c knows what people call them
 *   fsm_util.c    what the functions of commands need: ids, lists
 *   fsm_witness.c what a majority signs: tree and history
 *   prepare.c     the leader makes a command of a request
 *   fsm_person.c  who signed a request, and what they may; fsm_local.c what root on an authority's host may
 *   fsm_said.c    what a person signed is what is done; said_names.c what they called it; touch.c what confirmed it
 *   fsm_clock.c   the log's time, when it ran ahead */
#ifndef RAP_AUTHORITY_FSM_IMPL_H
#define RAP_AUTHORITY_FSM_IMPL_H

#include "authority/state/config_sizes.h"
#include "authority/state/fsm.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/refusals_29.h"

#define HEX32 65 /* text of 32 bytes */
#define HEX16 33
#define JSON_LIST_MAX 4096
#define FSM_RING 4096
#define FSM_WITNESS_RING 256
#define FSM_WITNESS_TOLD 16
#define FSM_RESULT_LIFE_MS (24LL * 3600 * 1000)
#define FSM_EXPIRE_STEP 256
#define FSM_LEVEL_FIRST 1 /* of an empty state; the log raises it */
#define FSM_CHANGES_MAX ((size_t)1 << 30)

/* What a command moves besides rows. Copied before each command and put back when it is refused. */
struct fsm_vars {
    uint64_t epoch, term, index;
    int64_t time_ms;
    uint64_t config_index;
    uint64_t audit_seq;
    uint8_t audit_head[32];
    uint64_t segments;     /* of the audit, sealed */
    uint64_t sealed_index; /* when the last one was, since start: one an entry */
    uint64_t pending_requests;
    unsigned level;                 /* of the schema: migrations that ran */
    bool local_read_only;           /* root on an authority's host decides nothing (fsm_local.c) */
    char cluster_id[UUID_TEXT_MAX]; /* "" before cluster_init */
};

struct fsm_table {
    char *name;
    size_t name_len;
    char **columns;
    int columns_count;
};

struct fsm {
    const struct db_migration *schema; /* all levels this binary knows */
    struct db *db;
    struct fsm_vars vars;
    unsigned level_told; /* the highest that a program of this data directory said it knows */
    uint8_t digest[32];
    struct {
        uint64_t index;
        uint8_t digest[32];
    } ring[FSM_RING];
    size_t ring_count;
    size_t ring_next;

    /* fsm_witness.c; empty while no authority set is known. */
    struct witness_set set; /* the newest */
    struct merkle *tree;
    struct config_sizes sizes;
    struct history history;
    struct buf audit_new; /* hashes of audit rows of the entry being applied */
    struct fsm_witness witnesses[FSM_WITNESS_RING];
    size_t witness_count;
    size_t witness_next;

    bool recording; /* inside fsm_apply's transaction */
    struct buf changes;
    struct buf before;                /* old rows of updates */
    size_t told_changes, told_before; /* of both, nouns/node_config/told.c has been so far */
    struct fsm_table *tables;
    size_t tables_count;
    fsm_change_cb change_cb;
    void *change_data;
    fsm_touch_cb touch_cb;
    void *touch_data;
    fsm_entry_cb entry_cb;
    void *entry_data;
    struct buf segment_hashes, segment_rows; /* of the segment that the entry sealed */
    fsm_segment_cb segment_cb;
    void *segment_data;
    uint64_t generation;
    struct query_orders *orders; /* query_list.c: the sorted lists that were read last */
};

/* The person whose command it is (fsm_person.c). */
struct fsm_person {
    char id[UUID_TEXT_MAX]; /* "": it is nobody's */
    char login[NAME_MAX_BYTES + 1];
    char device[NAME_MAX_BYTES + 1];
    char address[ADDRESS_MAX_BYTES + 1];
    char device_id[UUID_TEXT_MAX];
    char reach[ORGANIZATION_MAX_BYTES +
               1]; /* the device is good for this organization alone; "": for all */
    struct blob
        said; /* the body of the request, a view into the command; empty: it is too long to be kept */
    /* These two are set from level 30. */
    bool delegated;         /* the user does not administer the whole cluster */
    bool tenant_view;       /* names and the result are read through the user's tenant view */
    bool accredited;        /* the device asks for no touch */
    const char *touch;      /* the kind of factor that confirmed it; NULL: none */
    uint8_t touch_hash[32]; /* what a factor signs to confirm the request */
    char touch_reach[ORGANIZATION_MAX_BYTES +
                     1]; /* with needs_presence, the factor's organization or "" */
};

/* Set by fsm_refuse. */
struct fsm_refusal {
    const char *reason;    /* NULL: the command is not refused */
    char old[ERR_OLD_MAX]; /* what the state stores below level 30 */
    char text[384];        /* for the caller; never stored */
};

/* One command on its way. */
struct fsm_ctx {
    struct fsm *f;
    struct db *db;
    struct fsm_vars *v;
    const struct cmd *cmd;
    int64_t now_ms; /* the effective stamp: never below an earlier one */
    uint64_t index, term;
    const char *cluster_id;
    struct blob actor_kind, actor_id;
    struct fsm_person person;
    bool dry;                        /* what it would come to: nothing stays */
    struct fsm_rehearsal *rehearsal; /* only on the leader, while it prepares a batch */
    struct mp_writer doc;            /* the result document */
    bool savepoints;
    bool
        ends_entry; /* the work that ends an entry is part of this command, and its error refuses it */
    struct fsm_refusal refusal;
    struct fsm_count *last_count; /* while a plan runs; otherwise NULL */
    struct blob target;           /* of the signed request, once its signature is verified */
    struct blob plan_sha256;      /* of the policy plan that is being applied, for audit events */
    struct buf warnings;          /* a msgpack array for the caller, never stored; empty: none */
    bool config_changed;          /* for every node; see fsm_node_config */
    bool telling;                 /* inside fsm_tell */
    /* nouns/backlog.c */
    struct {
        size_t changes_end; /* the length of f->changes that stops stepwise rules; 0: not set */
        unsigned reviews;   /* so far */
        const char *reason; /* of the last object that got a backlog; NULL: none did */
        bool is_atomic;     /* stepwise rules run to their end */
    } backlog;
};
static inline bool fsm_rows_tell(const struct fsm_ctx *x)
{
    return x->v->level >= LEVEL_29 && !x->telling;
}

/* --- fsm_result.c --- */
/* Refuses the command: its result is rc, and its changes are undone. Returns rc. Any other negative rc of a handler
 * also refuses the command, with a general text, unless this replica's database has failed.
 *
 *     return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(widget_not_found), "Widget %s does not exist", id);
 *
 * The state stores rc and the reason, so neither may change after a release. The text goes only to the caller and may
 * be reworded at any time (decision 0100). */
#define fsm_refuse(x, rc, why, ...) \
    errmsg_rc_((rc), fsm_refuse_text(fsm_refuse_why((x), why), __VA_ARGS__))
/* The reason of a refusal that occurs only from level 30 on. */
#define WHY_NEW(reason) #reason, "%s", #reason
/* The reason of an older refusal, and the arguments of its frozen text, which the state stores below level 30. The
 * arguments are frozen too. */
#define WHY(reason, ...) #reason, OLD_##reason, ##__VA_ARGS__
/* As WHY, where releases had several texts for one reason: variant is 2, 3, ... */
#define WHY_VARIANT(reason, variant, ...) #reason, OLD_##reason##_##variant, ##__VA_ARGS__
struct fsm_ctx *fsm_refuse_why(struct fsm_ctx *x, const char *reason, const char *old_fmt, ...)
    PRINTF_LIKE(3, 4);
struct fsm_ctx *fsm_refuse_text(struct fsm_ctx *x, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Formats a warning for the caller. */
void fsm_warning_text(char *out, size_t size, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Appends a warning for the caller, cut to the length that the CLI of every release prints. */
#define WARNING_MAX_BYTES 511
void fsm_warn(struct fsm_ctx *x, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* The `detail` of the refusal's audit event. */
const char *fsm_refusal_audit_detail(const struct fsm_ctx *x);
/* Appends to x->doc the document that the state stores for the refusal. */
void fsm_refusal_put_stored(struct fsm_ctx *x);
/* Replaces the stored result, which begins at offset doc_at of x->doc, with the document for the caller. */
void fsm_result_put_answer(struct fsm_ctx *x, int rc, size_t doc_at);
/* Appends the document for a caller that repeats a request, made from the stored result. */
void fsm_result_put_repeated(int rc, struct blob stored, struct buf *out);

/* --- fsm_track.c --- */
void fsm_track_attach(struct fsm *f); /* after f->db is set */
/* The tables are others now, or those of before again. */
void fsm_track_tables(struct fsm *f);
void fsm_track_free(struct fsm *f);
void fsm_track_digest(struct fsm *f, uint64_t index, uint8_t ret[32]);
void fsm_track_emit(struct fsm *f);
/* There must be one. */
const struct fsm_table *fsm_track_table(struct fsm *f, struct blob name);
void fsm_ring_push(struct fsm *f, uint64_t index, const uint8_t digest[32]);

/* --- fsm_witness.c --- */
void fsm_witness_reset(struct fsm *f);
/* Everything anew from the rows of f->db, for f->vars. -ERR_CORRUPT: no command made these. */
int fsm_witness_load(struct fsm *f);
/* from gets what `to` had, to be freed. */
void fsm_witness_move(struct fsm *from, struct fsm *to);
/* An audit row was added by the entry being applied. */
void fsm_witness_audit(struct fsm *f, uint64_t seq, const uint8_t hash[PKI_HASH_BYTES]);
/* After the commit, while the entry's row changes are still there. */
void fsm_witness_follow(struct fsm *f, uint64_t index);

/* --- fsm_image.c --- */
int fsm_state_load(struct db *db, unsigned level, struct fsm_vars *ret_vars, uint8_t ret_digest[32],
                   struct errmsg *em);
int fsm_db_open(struct db **ret, struct errmsg *em);
/* Whether the log can go on with that state behind this index, of this term. */
bool fsm_prepared_fits(const struct fsm_prepared *p, uint64_t index, uint64_t term);
/* Everything of one database into another, which is empty. */
int fsm_copy_pages(struct db *from, struct db *to, struct errmsg *em);
/* A writable copy of a frozen state, on which handlers may run and no entry is applied. Any thread; fsm_free ends it. */
int fsm_scratch_open(struct db_image *frozen, const struct fsm_vars *vars, struct fsm **ret,
                     struct errmsg *em);
int fsm_scratch_clone(struct fsm *scratch, struct fsm **ret, struct errmsg *em);
extern const struct db_migration migrations_state[];
/* fsm_new with levels of the caller's, static: for tests of two versions side by side. */
int fsm_new_of(const struct db_migration *schema, struct fsm **ret, struct errmsg *em);

/* --- fsm_schema.c --- any thread */
/* A database of FSM_LEVEL_FIRST, without rows. */
int fsm_schema_new(const struct db_migration *schema, struct db **ret, struct errmsg *em);
/* The migrations from the state's level to this one, inside an entry. */
int fsm_schema_raise(struct fsm_ctx *x, unsigned to, struct errmsg *em);
/* Whether db has, word for word, the tables and indexes of the level it says it is of: -ERR_CORRUPT if
 * not, -ERR_SCHEMA when this binary does not know the level. */
int fsm_schema_check(struct db *db, const struct db_migration *schema, unsigned *ret_level,
                     struct errmsg *em);
/* The SHA-256 of the definitions of all tables and indexes, in hexadecimal. */
int fsm_schema_sum(struct db *db, char ret[HEX32], struct errmsg *em);

/* --- fsm_schema_sums.c --- */
/* What fsm_schema_sum returns at this level of migrations_state. NULL: the level is not listed. */
const char *fsm_schema_known_sum(unsigned level);

/* --- fsm_migrate.c --- */
/* As db_migration_run on the state's database and with the same result, but faster. */
int fsm_migrate(struct fsm *f, unsigned i, struct errmsg *em);

/* --- fsm_audit.c --- */
struct fsm_audit {
    const char *event;
    const char *subject_type;
    const char *subject_id;
    const char *organization_id; /* NULL: none */
};
/* details: a finished JSON object. */
int fsm_audit_add(struct fsm_ctx *x, const struct fsm_audit *a, struct blob details);
/* JSON objects of strings and numbers for details; fixed size, one at a time. */
struct fsm_json {
    struct buf out;
    bool any;
};
void fsm_json_begin(struct fsm_json *j);
void fsm_json_str(struct fsm_json *j, const char *key, struct blob v);
void fsm_json_text(struct fsm_json *j, const char *key, const char *v);
void fsm_json_int(struct fsm_json *j, const char *key, int64_t v);
/* v is JSON already. */
void fsm_json_raw(struct fsm_json *j, const char *key, const char *v);
/* Returns an empty blob if the object is too long. fsm_audit_add then refuses the command. */
struct blob fsm_json_end(struct fsm_json *j);
void fsm_json_fini(struct fsm_json *j);
/* Adds clean text as a JSON string. */
void fsm_json_string(struct buf *out, struct blob v);
/* begin, the event with one detail (key NULL: none), end, fini. */
int fsm_audit_simple(struct fsm_ctx *x, const char *event, const char *subject_type,
                     const char *subject_id, const char *key, struct blob value);
/* event about a node's certificate: serial, fingerprint, end. */
int fsm_audit_cert(struct fsm_ctx *x, const char *event, const char *node_id,
                   const struct cmd_cert *c);

/* --- fsm_segment.c --- */
/* After the commit: tells of a segment when there are others than before. */
void fsm_segment_emit(struct fsm *f, uint64_t before);

/* --- fsm_clock.c --- */
/* When the log's time was set back last; 0 never. */
int64_t fsm_clock_set_at(struct db *db, unsigned level);
/* The row a statement stands on, as a document: *_at and certificate_not_* columns as RFC 3339,
 * lists as arrays, yes/no columns as booleans. */
void fsm_doc_row(struct db_stmt *st, struct mp_writer *w);
/* A time as documents hold it. */
void fsm_doc_time(struct mp_writer *w, int64_t ms);
/* The document of one thing as a command's result. -ERR_INTERNAL: there is no such row. */
int fsm_doc_put(struct fsm_ctx *x, const char *sql, const char *id);

/* --- fsm_util.c --- */
const char *fsm_id(const struct uuid *u, char out[UUID_TEXT_MAX]);
const char *fsm_hex(struct blob b, char *out);          /* out: 2 * len + 1; "" for an empty blob */
void db_bind_opt(struct db_stmt *st, struct blob text); /* empty binds NULL */
/* One row with one integer: 1 and *ret, 0 none, <0 error. Takes over the statement. */
int fsm_one_int(struct db_stmt *st, int64_t *ret);
/* 1 there is a row, 0 none, <0. Takes over the statement. */
int fsm_exists(struct db_stmt *st);
/* The first column of the first row as text, "" when there is no row. Returns as fsm_exists, and takes over the
 * statement. */
int fsm_one_text(struct db_stmt *st, char *out, size_t size);
/* For readers that do not tell an error from nothing: the integer, or 0. Takes over the statement. */
int64_t fsm_number(struct db_stmt *st);
/* The statement with its first parameter bound to key, which must outlive it. */
struct db_stmt *fsm_select(struct db *db, const char *sql, const char *key);

struct node_ids {
    char (*id)[UUID_TEXT_MAX]; /* rising */
    size_t count, cap;
};
void node_ids_add(struct node_ids *ids, const char *id);
/* The rows of one text column. Takes over the statement. */
int node_ids_read(struct db_stmt *st, const char *column, struct node_ids *ret);
void node_ids_fini(struct node_ids *ids);

/* An SQL function that an entity type defines, and that every database of the state has. */
struct fsm_sql_function {
    const char *name;
    int argument_count;
    void (*call)(sqlite3_context *context, int count, sqlite3_value **arguments);
};
extern const struct fsm_sql_function fsm_grant_scope; /* nouns/access/grants/candidates.c */

/* Runs sql, which takes one id, for each id of the statement, in its order. Takes over the statement. */
int fsm_each(struct fsm_ctx *x, struct db_stmt *ids, const char *sql);
/* Refused unless it is one of enum cmd_switch. */
int fsm_switch(struct fsm_ctx *x, uint64_t v);

enum fsm_words { FSM_ROLES, FSM_CAPABILITIES };
/* A list of words as a JSON array without repetitions. Refused: -ERR_INVALID, -ERR_ROLE_UNKNOWN. */
int fsm_words(struct fsm_ctx *x, const struct mp_list *list, enum fsm_words kind,
              char out[JSON_LIST_MAX]);
/* Whether JSON array `list` (as fsm_words wrote it) holds the word. */
bool fsm_words_have(const char *list, struct blob word);

/* --- fsm_person.c: people who signed what they ask for; 0 for everybody else --- */
/* Fills in x->person. Refused unless one of their devices signed this very command, and they may have it. */
int fsm_person_take(struct fsm_ctx *x, const void *body);
/* Nobody gives what they have not, or acts on somebody who may more. */
int fsm_person_may_give(struct fsm_ctx *x, struct blob role, struct blob organization_id);
int fsm_person_may_touch(struct fsm_ctx *x, const char *user_id);

/* --- fsm_local.c --- */
/* Refused when only people decide this, and none has signed it: once fsm_person_take has looked. */
int fsm_local_check(struct fsm_ctx *x);
/* Under which hash the state knows the code that is shown. Refused when that has to sign, and did not. */
int fsm_local_code(struct fsm_ctx *x, const struct device_bind *b, uint8_t ret[PKI_HASH_BYTES]);

/* --- fsm_policy.c --- */
struct fsm_count {
    const char *sql;
    int64_t rows, total_changes;
};
/* Runs a count(*), which reads a whole index. Within a plan, the result may be any number below `limit` if the count is below it. */
int fsm_count_for_limit(struct fsm_ctx *x, const char *sql, int64_t limit, int64_t *ret);
int fsm_policy_revision_advance(struct fsm_ctx *x);
/* After each accepted command: advances the policy revision, and warns about a manual change of an owned object. */
int fsm_policy_note_command(struct fsm_ctx *x, const void *body);

/* --- the commands --- */
#define FSM_HANDLER_(NAME, num, name, ...) int fsm_##name(struct fsm_ctx *x, const struct name *b);
CMD_KINDS(FSM_HANDLER_)
#undef FSM_HANDLER_

#endif
