/* A rollout as people see it: what is decided, and what each node says it runs (node_api/release_live.h). */
#include "authority/api/call_impl.h"
#include "authority/nouns/deployment/release.h"
#include "authority/nouns/deployment/release_for_hosts.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/deployment/workload_data.h"
#include "authority/node_api/serve.h"

/* Whether others wait for this node, which is not heard: nobody has tried it yet, or those who did say nothing any more. */
static bool holds(struct authority *a, struct blob row, struct db_stmt *st, const struct uuid *id,
                  const char *status)
{
    char rollout[UUID_TEXT_MAX], running[16];
    const int64_t done = mp_find_int(row, "done_count"), failed = mp_find_int(row, "failed_count");
    const int64_t said_ms = work_live_said_ms(a, id) - db_col_int(st, "ended_at");
    mp_find_str(row, "id", rollout, sizeof rollout);
    mp_find_str(row, "status", running, sizeof running);
    const bool canary = rollout_is_canary(state_db(a), rollout, db_col_text(st, "id"));
    return strcmp(running, "running") == 0 && db_col_int(st, "excluded") == 0 &&
           (status[0] == '\0' ? canary && done + failed == 0
                              : strcmp(status, "done") == 0 && (canary || done == 1) &&
                                    said_ms < mp_find_int(row, "watch_ms"));
}

/* Why a rollout that runs does not get past this node; NULL: it does. */
static const char *why_others_wait(struct authority *a, struct blob row, struct db_stmt *st,
                                   const struct uuid *id, const char *status, bool heard)
{
    char running[16];
    const bool stuck = strcmp(status, release_state_word(RELEASE_WAITING)) == 0;
    mp_find_str(row, "status", running, sizeof running);
    if (!heard && holds(a, row, st, id, status)) {
        return "other nodes are waiting for this canary node; bring it online, or run `rap release "
               "pin installed NODE` to skip it";
    }
    if (stuck && holds(a, row, st, id, "")) {
        return "other nodes are waiting for this canary node";
    }
    return !heard && db_col_int(st, "authority") != 0 && strcmp(running, "running") == 0 &&
                   strcmp(status, "trying") != 0
               ? "other authorities are waiting, to preserve the quorum; bring this authority "
                 "online, or run `rap authority remove`"
               : NULL;
}

static void put_node(struct authority *a, struct blob row, struct db_stmt *st, struct mp_writer *w)
{
    struct release_seen seen = {.number = 0};
    struct uuid id;
    struct mp_doc d;
    char version[NAME_MAX_BYTES + 1], own[UUID_TEXT_MAX], rollout[UUID_TEXT_MAX];
    mp_find_str(row, "id", rollout, sizeof rollout);
    bool heard = uuid_parse(db_col_text(st, "id"), &id) == 0 && release_live_find(a, &id, &seen);
    const char *status = db_col_text(st, "status"), *detail = db_col_text(st, "detail");
    uuid_format(&seen.rollout_id, own);
    const bool under_way = strcmp(status, "told") == 0 || strcmp(status, "trying") == 0;
    if (strcmp(status, "told") == 0 && !heard) {
        status = ""; /* it asks when it is back */
    } else if (under_way && heard && strcmp(own, rollout) == 0) {
        status = release_state_word(seen.state) == NULL ? status : release_state_word(seen.state);
        detail = seen.detail;
    }
    const bool excluded = db_col_int(st, "excluded") != 0;
    const bool pinned = strncmp(db_col_text(st, "scope"), ROLLOUT_NODE_PREFIX,
                                strlen(ROLLOUT_NODE_PREFIX)) == 0;
    if (!heard) {
        call_nodes_unheard(a, &id);
    }
    if (!release_version(state_db(a), seen.number, version, sizeof version)) {
        (void)snprintf(version, sizeof version, "%llu", (unsigned long long)seen.number);
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "node_id", db_col_text(st, "id"));
    mp_doc_str(w, &d, "node_name", db_col_text(st, "name"));
    mp_doc_str(w, &d, "version", seen.number == 0 ? NULL : version);
    mp_doc_bool(w, &d, "packaged", seen.packaged);
    mp_doc_str(w, &d, "state",
               excluded            ? (pinned ? "pinned" : "follows a channel")
               : status[0] != '\0' ? status
               : heard             ? "waits for its turn"
                                   : "away");
    const char *wait = why_others_wait(a, row, st, &id, status, heard);
    const char *behind = seen.programs[0] == '\0'            ? ""
                         : detail[0] != '\0' || wait != NULL ? "; only the daemon is updated: "
                                                             : "only the daemon is updated: ";
    char *why = xasprintf("%s%s%s%s%s", detail, detail[0] != '\0' && wait != NULL ? "; " : "",
                          wait == NULL ? "" : wait, behind, seen.programs);
    mp_doc_str(w, &d, "detail", why[0] == '\0' ? NULL : why);
    free(why);
    mp_doc_end(w, &d);
}

/* Of a manifest: who has the new one, and how the workload is there. */
static void put_manifest_node(struct authority *a, const struct uuid *workload, struct db_stmt *st,
                              struct mp_writer *w)
{
    struct workload_sample s = {.state = 0};
    struct uuid id;
    struct mp_doc d;
    bool heard = false;
    const char *status = db_col_text(st, "status"), *detail = db_col_text(st, "detail");
    bool known = uuid_parse(db_col_text(st, "id"), &id) == 0 &&
                 work_live_find(a, &id, workload, &s, &heard);
    const char *word = known ? workload_state_word(s.state) : NULL;
    bool has = strcmp(status, "told") == 0 || strcmp(status, "done") == 0;
    if (!heard) {
        call_nodes_unheard(a, &id);
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "node_id", db_col_text(st, "id"));
    mp_doc_str(w, &d, "node_name", db_col_text(st, "name"));
    mp_doc_str(w, &d, "version", has ? "new" : "before");
    mp_doc_bool(w, &d, "packaged", false);
    mp_doc_str(w, &d, "state",
               strcmp(status, "failed") == 0 ? "failed"
               : !heard                      ? "away"
               : has && word != NULL         ? word
               : has                         ? "starting"
               : status[0] != '\0'           ? status
                                             : "waits for its turn");
    char copy[WORKLOAD_COPY_NAME_MAX + 1] = "";
    if (status[0] != '\0') {
        workload_data_newest_copy(state_db(a), workload, db_col_text(st, "id"), copy);
    }
    char *text = xasprintf("%s%s%s%s", detail, detail[0] != '\0' && copy[0] != '\0' ? "; " : "",
                           copy[0] == '\0' ? "" : "the node has set data aside in copy ", copy);
    mp_doc_str(w, &d, "detail", text[0] == '\0' ? NULL : text);
    free(text);
    mp_doc_end(w, &d);
}

/* False: it is of a release. */
static bool put_manifest_nodes(struct authority *a, const char *rollout, struct mp_writer *w,
                               uint32_t *ret_count)
{
    char workload[UUID_TEXT_MAX];
    struct uuid id;
    rollout_workload(state_db(a), rollout, workload);
    if (uuid_parse(workload, &id) != 0) {
        return false;
    }
    struct db_stmt *st = rollout_work_nodes(state_db(a), rollout, workload);
    for (; db_step(st) == 1; (*ret_count)++) {
        put_manifest_node(a, &id, st, w);
    }
    db_done(st);
    return true;
}

/* The state stores these texts, so they are frozen. Returns the wording for users, to be freed, or NULL if the stored
 * text needs no change. */
static char *reword_detail(struct blob stored)
{
    static const struct {
        const char *stored_prefix, *shown;
    } texts[] = {{"called back", "rolled back"},
                 {/* verbatim */ "a second person approves its privileges: ",
                  "another administrator must approve the workload's privileges: run "}};
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        const size_t len = strlen(texts[i].stored_prefix);
        if (stored.len >= len && memcmp(stored.data, texts[i].stored_prefix, len) == 0) {
            return xasprintf("%s%.*s", texts[i].shown, (int)(stored.len - len),
                             (const char *)stored.data + len);
        }
    }
    return NULL;
}

static void copy_rollout_row(struct blob row, struct mp_writer *w, struct mp_doc *d)
{
    char detail[REASON_MAX_BYTES + 1];
    struct mp_reader r;
    mp_find_str(row, "detail", detail, sizeof detail);
    char *shown = reword_detail(blob_str(detail));
    mp_reader_init(&r, row);
    for (uint32_t n = mp_get_map(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        const struct blob key = mp_get_str(&r, SIZE_MAX);
        const struct blob value = mp_skip(&r);
        if (shown != NULL && blob_equal(key, blob_str("detail"))) {
            mp_doc_str(w, d, "detail", shown);
        } else if (r.err == 0) {
            d->count++;
            mp_put_strn(w, (const char *)key.data, key.len);
            mp_put_raw(w, value);
        }
    }
    free(shown);
}

static void put_rollout(struct authority *a, struct blob row, bool alone, struct mp_writer *w)
{
    char id[UUID_TEXT_MAX];
    struct mp_doc d;
    uint32_t count = 0;
    mp_find_str(row, "id", id, sizeof id);
    mp_doc_begin(w, &d);
    copy_rollout_row(row, w, &d);
    if (alone) {
        mp_doc_key(w, &d, "nodes");
        size_t at = mp_list_begin(w);
        if (!put_manifest_nodes(a, id, w, &count)) {
            char scope[NAME_MAX_BYTES + 16];
            mp_find_str(row, "scope", scope, sizeof scope);
            /* A cluster rollout lists every node, and says why it skips some. */
            const bool all = strcmp(scope, "cluster") == 0;
            struct db_stmt *st = rollout_nodes(a->fsm, id);
            while (db_step(st) == 1) {
                if (all || db_col_int(st, "excluded") == 0) {
                    put_node(a, row, st, w);
                    count++;
                }
            }
            db_done(st);
        }
        mp_list_end(w, at, count);
    }
    mp_doc_end(w, &d);
}

void call_rollout_list(struct pending_call *pc)
{
    call_answer_live(pc, &rows_rollouts, put_rollout);
}

void call_rollout_show(struct pending_call *pc)
{
    call_answer_live(pc, &rows_rollouts, put_rollout);
}

/* --- the releases for new hosts --- */

int authority_release_for_hosts(struct authority *a, uint64_t running, uint64_t below,
                                struct buf *out)
{
    return state_is_known(a) ? release_for_hosts(a->fsm, running, below, out) : -ERR_NO_QUORUM;
}

int authority_client_releases(struct authority *a, uint64_t running, size_t max,
                              void (*visit)(void *data, const struct release_manifest *m),
                              void *data)
{
    return state_is_known(a) ? release_for_users(a->fsm, running, max, visit, data)
                             : -ERR_NO_QUORUM;
}

bool authority_release_blocks(struct authority *a, const char *version, struct blob sha256)
{
    return !state_is_known(a) || release_blocks(a->fsm, version, sha256);
}
