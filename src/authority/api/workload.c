/* Workloads as people see them: what is decided, and how it is on each node (node_api/work_live.h). */
#include "authority/api/call_impl.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/deployment/workload_data.h"
#include "authority/nouns/membership/heartbeat.h"
#include "authority/node_api/serve.h"

#define WAITS_MAX 400
#define COPIES_SHOWN_MAX 1000

/* How it is on all its nodes together. */
struct sum {
    bool wanted;           /* people want it to run */
    char waits[WAITS_MAX]; /* for an approval: who for whom, and what comes next; "" none */
    int64_t nodes, running, restarts;
    const char *state;
    int worst;
};

/* The worst first: what somebody has to look at. "unknown": its node is silent. */
static int rank(const char *state)
{
    static const char *const order[] = {"running", "finished", "stopped",    "stopping", "starting",
                                        "unknown", "waiting",  "unapproved", "degraded", "failed"};
    int at = 0;
    while (at < (int)ARRAY_SIZE(order) - 1 && strcmp(order[at], state) != 0) {
        at++;
    }
    return at;
}

static void put_exit(const struct workload_sample *s, struct mp_writer *w, struct mp_doc *d)
{
    struct mp_doc e;
    mp_doc_key(w, d, "last_exit");
    if (s->exited_ms == 0) {
        mp_put_nil(w);
        return;
    }
    const char *reason = workload_exit_word(s->exit_reason);
    mp_doc_begin(w, &e);
    mp_doc_str(w, &e, "reason", reason == NULL ? "unknown" : reason);
    mp_doc_int(w, &e, s->exit_reason == WORKLOAD_EXIT_EXITED ? "code" : "signal",
               (int64_t)s->exit_code);
    mp_doc_time(w, &e, "at", s->exited_ms);
    mp_doc_end(w, &e);
}

static void put_text(struct mp_writer *w, struct mp_doc *d, const char *key, struct blob text)
{
    mp_doc_key(w, d, key);
    if (text.len == 0) {
        mp_put_nil(w);
    } else {
        mp_put_strn(w, (const char *)text.data, text.len);
    }
}

static void read_wanted(struct blob row, struct sum *ret)
{
    char name[NAME_MAX_BYTES + 1], digest[80], by[80], approved[80], desired[16];
    mp_find_str(row, "name", name, sizeof name);
    mp_find_str(row, "digest", digest, sizeof digest);
    mp_find_str(row, "applied_by", by, sizeof by);
    mp_find_str(row, "approved_by", approved, sizeof approved);
    mp_find_str(row, "desired", desired, sizeof desired);
    ret->wanted = strcmp(desired, "running") == 0;
    if (digest[0] != '\0' && approved[0] == '\0' && ret->wanted) {
        const char *who = strncmp(by, ACTOR_USER, sizeof ACTOR_USER - 1) == 0
                              ? by + sizeof ACTOR_USER - 1
                              : "root";
        (void)snprintf(ret->waits, sizeof ret->waits,
                       "%s requested privileges, which another administrator must approve: run "
                       "`rap workload approve %s --digest %.*s`",
                       who, name, WORKLOAD_DIGEST_SEEN, digest);
    }
}

/* One node, which the statement stands on. w NULL: only counted. */
static void take_node(struct authority *a, const struct uuid *workload, struct db_stmt *st,
                      struct sum *sum, struct mp_writer *w)
{
    struct workload_sample s = {.state = 0};
    struct uuid node;
    struct mp_doc d;
    bool heard = false;
    bool known = uuid_parse(db_col_text(st, "id"), &node) == 0 &&
                 work_live_find(a, &node, workload, &s, &heard);
    const char *word = known ? workload_state_word(s.state) : heard ? "starting" : "unknown";
    bool current = heard && work_live_has(a, &node, (uint64_t)db_col_int(st, "config_index"));
    word = word == NULL ? "unknown" : word;
    if (sum->waits[0] != '\0' && (!known || s.state == WORKLOAD_STOPPED)) {
        word = "unapproved";
        known = true;
        s.detail = blob_str(sum->waits);
    } else if (sum->wanted && !current && s.state == WORKLOAD_STOPPED) {
        word = "starting"; /* as the node will say in a moment */
    }
    if (!heard) {
        call_nodes_unheard(a, &node);
    }
    sum->nodes++;
    sum->running += s.state == WORKLOAD_RUNNING;
    sum->restarts += (int64_t)s.restarts;
    if (sum->state == NULL || rank(word) > sum->worst) {
        sum->state = word;
        sum->worst = rank(word);
    }
    if (w == NULL) {
        return;
    }
    char lost[96];
    if (s.log_lost_bytes > 0 && s.detail.len == 0) {
        (void)snprintf(lost, sizeof lost,
                       "the disk was full, and %llu bytes of log output were lost",
                       (unsigned long long)s.log_lost_bytes);
        s.detail = blob_str(lost);
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "node_id", db_col_text(st, "id"));
    mp_doc_str(w, &d, "node_name", db_col_text(st, "name"));
    mp_doc_str(w, &d, "state", word);
    mp_doc_bool(w, &d, "current", current);
    mp_doc_bool(w, &d, "just_started", known && s.state == WORKLOAD_RUNNING && s.just_started);
    mp_doc_time(w, &d, "since", s.since_ms);
    mp_doc_int(w, &d, "restarts", (int64_t)s.restarts);
    mp_doc_time(w, &d, "next_try_at", s.next_ms);
    put_exit(&s, w, &d);
    put_text(w, &d, "detail",
             known   ? s.detail
             : heard ? blob_str("the node has not reported on this workload yet")
                     : blob_str("no report from the node (normal just after a leader election); "
                                "check `rap node list`"));
    struct last_report last = {.at_ms = 0};
    if (!heard) {
        char key[UUID_TEXT_MAX];
        last_report_read(a->fsm, db_col_text(st, "id"), fsm_id(workload, key), &last);
    }
    last_report_put(&last, last.instance_state, w, &d);
    put_text(w, &d, "layers", s.layers);
    const char *update = workload_update_word(s.update_state);
    put_text(w, &d, "release", s.release);
    put_text(w, &d, "update_state", blob_str(update == NULL ? "" : update));
    mp_doc_int(w, &d, "pid", (int64_t)s.pid);
    mp_doc_int(w, &d, "log_lost_bytes", (int64_t)s.log_lost_bytes);
    mp_doc_end(w, &d);
}

static void put_copies(struct authority *a, const char *id, struct mp_writer *w, struct mp_doc *doc)
{
    uint32_t count = 0;
    mp_doc_key(w, doc, "data_copies");
    const size_t at = mp_list_begin(w);
    struct db_stmt *st = workload_data_copies(state_db(a), id);
    for (; count < COPIES_SHOWN_MAX && db_step(st) == 1; count++) {
        struct mp_doc d;
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "name", db_col_text(st, "name"));
        mp_doc_str(w, &d, "node_id", db_col_text(st, "node_id"));
        mp_doc_str(w, &d, "node_name", db_col_text(st, "node_name"));
        put_text(w, &d, "release", blob_str(db_col_text(st, "release")));
        mp_doc_time(w, &d, "created_at", db_col_int(st, "created_at"));
        mp_doc_bool(w, &d, "restore_pending", db_col_int(st, "restore_pending") != 0);
        mp_doc_end(w, &d);
    }
    db_done(st);
    mp_list_end(w, at, count);
}

static void put_workload(struct authority *a, struct blob row, bool alone, struct mp_writer *w)
{
    char id[UUID_TEXT_MAX];
    struct uuid workload = UUID_NIL;
    struct sum sum = {.nodes = 0};
    struct mp_doc d;
    uint32_t count = 0;
    size_t at = 0;
    read_wanted(row, &sum);
    mp_find_str(row, "id", id, sizeof id);
    (void)uuid_parse(id, &workload);
    mp_doc_begin(w, &d);
    mp_doc_copy(w, &d, row);
    if (alone) {
        mp_doc_key(w, &d, "instances");
        at = mp_list_begin(w);
    }
    struct db_stmt *st = workload_nodes(state_db(a), id);
    for (; db_step(st) == 1; count++) {
        take_node(a, &workload, st, &sum, alone ? w : NULL);
    }
    db_done(st);
    if (alone) {
        mp_list_end(w, at, count);
        put_copies(a, id, w, &d);
    }
    mp_doc_str(w, &d, "state", sum.state == NULL ? "nowhere" : sum.state);
    mp_doc_int(w, &d, "nodes_count", sum.nodes);
    mp_doc_int(w, &d, "running_count", sum.running);
    mp_doc_int(w, &d, "restarts", sum.restarts);
    mp_doc_end(w, &d);
}

void call_workload_list(struct pending_call *pc)
{
    call_answer_live(pc, &rows_workloads, put_workload);
}

void call_workload_show(struct pending_call *pc)
{
    call_answer_live(pc, &rows_workloads, put_workload);
}
