/* On the leader: manifests of workloads on their way (nouns/deployment/rollout_work.c). How a workload is on a node says whether the node keeps the
 * new one, and rollout_next, which is the releases' too, who is next. */
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/deployment/workload_restart.h"
#include "authority/node_api/serve.h"
#include "authority/maintenance/rollouts.h"

#include "base/text.h"

#define REPORTS_MS 3000 /* an authority does not say which configuration it has: its word counts after this */
#define SILENT_MS 30000 /* after the window */

struct manifest_rollout {
    struct rollout o;
    struct uuid workload;
    char workload_text[UUID_TEXT_MAX];
    int64_t changed_ms; /* people stopped or started it */
};

/* The next one after `after`. Nobody judges what people stopped. */
static bool read_next(struct authority *a, const char *after, struct manifest_rollout *ret)
{
    struct db_stmt *st = rollout_work_after(state_db(a), after);
    bool any = db_step(st) == 1;
    if (any) {
        struct rollout *o = &ret->o;
        (void)snprintf(o->text, sizeof o->text, "%s", db_col_text(st, "id"));
        (void)snprintf(ret->workload_text, sizeof ret->workload_text, "%s",
                       db_col_text(st, "workload_id"));
        o->running = strcmp(db_col_text(st, "status"), "running") == 0;
        o->rule = (struct rollout_rule){.back = db_col_int(st, "back") != 0,
                                        .new_leader = rollouts_new_leader(a),
                                        .at_most = (unsigned)db_col_int(st, "at_most"),
                                        .failures = (unsigned)db_col_int(st, "failures")};
        o->window_ms = db_col_int(st, "window_ms");
        o->watch_ms = db_col_int(st, "watch_ms");
        ret->changed_ms = db_col_int(st, "updated_at");
        any = uuid_parse(o->text, &o->id) == 0 &&
              uuid_parse(ret->workload_text, &ret->workload) == 0;
    }
    db_done(st);
    return any;
}

enum well {
    IS_ON_ITS_WAY,
    IS_NOT_READY,    /* it has the manifest */
    IS_JUST_STARTED, /* it is ready, but may still exit at once */
    IS_WELL,
    IS_ILL
};

struct seen {
    enum well well;
    bool heard;
    char detail[WORKLOAD_DETAIL_MAX + 1];
    struct blob not_ready; /* the node's reason; a view into its report */
};

/* How it is with the manifest that the node has to have since told_ms. */
static void look_at(struct authority *a, const struct manifest_rollout *m, const struct uuid *id,
                    uint64_t config_index, int64_t told_ms, struct seen *ret)
{
    struct workload_sample s = {.state = 0};
    *ret = (struct seen){.well = IS_ON_ITS_WAY};
    bool known = work_live_find(a, id, &m->workload, &s, &ret->heard);
    bool says = health_config_version(a, id) != 0;
    if (!known || !work_live_has(a, id, config_index) || (!says && told_ms < REPORTS_MS)) {
        return;
    }
    const char *word = workload_state_word(s.state), *end = workload_exit_word(s.exit_reason);
    const bool reboots = blob_equal(s.detail, blob_str(WORKLOAD_HOST_STOPPED));
    if (s.state == WORKLOAD_RUNNING && s.just_started) {
        ret->well = IS_JUST_STARTED;
    } else if (s.state == WORKLOAD_RUNNING || s.state == WORKLOAD_FINISHED) {
        ret->well = IS_WELL;
    } else if ((s.state == WORKLOAD_WAITING && !reboots) || s.state == WORKLOAD_FAILED ||
               s.state == WORKLOAD_DEGRADED) {
        ret->well = IS_ILL;
        char *text = xasprintf("%s%s%s%s%.*s", word, end == NULL ? "" : ": ",
                               end == NULL ? "" : end, s.detail.len == 0 ? "" : ", ",
                               (int)s.detail.len,
                               s.detail.len == 0 ? "" : (const char *)s.detail.data);
        text_copy(ret->detail, sizeof ret->detail, blob_str(text));
        free(text);
    } else {
        ret->well = IS_NOT_READY;
        ret->not_ready = s.detail;
    }
}

/* NULL: nothing to be noted. */
static const char *take(struct authority *a, const struct manifest_rollout *m, struct db_stmt *st,
                        struct rolling *all, struct seen *seen)
{
    struct uuid id;
    const char *status = db_col_text(st, "status");
    const int64_t now_ms = authority_now_ms(a), since_ms = db_col_int(st, "told_at");
    const int64_t told_ms = now_ms - (since_ms > m->changed_ms ? since_ms : m->changed_ms);
    if (uuid_parse(db_col_text(st, "id"), &id) != 0) {
        return NULL;
    }
    struct rollout_node *n = rolling_add(all, &id);
    look_at(a, m, &id, (uint64_t)db_col_int(st, "config_index"), told_ms, seen);
    n->heard = seen->heard;
    bool told = strcmp(status, "told") == 0, done = strcmp(status, "done") == 0;
    if (m->o.rule.back) {
        bool leaves = strcmp(status, "back") == 0 && seen->well < IS_WELL && seen->heard &&
                      told_ms < m->o.window_ms;
        n->turn = told || done ? TURN_NOT_YET : leaves ? TURN_TRYING : TURN_DONE;
        return NULL;
    }
    n->turn = told                            ? TURN_TRYING
              : done                          ? TURN_DONE
              : strcmp(status, "failed") == 0 ? TURN_FAILED
                                              : TURN_NOT_YET;
    const int64_t well_ms = db_col_int(st, "ended_at");
    n->watched = done && rollout_is_watched(a, &m->o, &id,
                                            well_ms > m->changed_ms ? well_ms : m->changed_ms);
    const bool awaits_report = !seen->heard || seen->well == IS_JUST_STARTED;
    bool late = told_ms > m->o.window_ms + (awaits_report ? SILENT_MS : 0) &&
                (seen->heard || !m->o.rule.new_leader);
    if (told && late && seen->well != IS_WELL) {
        seen->well = IS_ILL;
        if (blob_equal(seen->not_ready, blob_str(WORKLOAD_PREVIOUS_STOPPING))) {
            (void)snprintf(seen->detail, sizeof seen->detail, "%s",
                           "the previous instance did not stop in time, so the new one was not "
                           "started; use a --window that is longer than the stop timeout");
        } else if (seen->detail[0] == '\0' && seen->not_ready.len > 0) {
            char *text = xasprintf("the workload did not become ready in time: %.*s",
                                   (int)seen->not_ready.len, (const char *)seen->not_ready.data);
            text_copy(seen->detail, sizeof seen->detail, blob_str(text));
            free(text);
        } else if (seen->detail[0] == '\0') {
            (void)snprintf(seen->detail, sizeof seen->detail, "%s",
                           seen->heard ? "the workload did not become ready in time"
                                       : "no heartbeat since the update began");
        }
    }
    /* Who was well, and is not any more, has to become so anew. */
    bool lost = seen->heard ? seen->well == IS_NOT_READY || seen->well == IS_JUST_STARTED
                            : !m->o.rule.new_leader;
    return (told || n->watched) && seen->well == IS_ILL ? "failed"
           : told && seen->well == IS_WELL              ? "done"
           : n->watched && lost                         ? "told"
                                                        : NULL;
}

static void go_on(struct authority *a, const struct manifest_rollout *m, struct rolling *all)
{
    struct rollout_next next;
    const struct rollout *o = &m->o;
    rolling_set_rings(a, o, all);
    rollout_next(all->nodes, all->count, &o->rule, &next);
    switch (next.what) {
        case NEXT_WAIT:
        case NEXT_GO: /* nobody asks */
            break;
        case NEXT_TELL:
            rollout_step_ask(a, o, &all->ids[next.node], NULL, o->rule.back ? "back" : "told", "");
            break;
        case NEXT_DONE:
            rollout_step_ask(a, o, NULL, NULL, o->rule.back ? "ended" : "done",
                             o->rule.back ? "called back" : "");
            break;
        case NEXT_HALT:
            rollout_step_ask(
                a, o, NULL, NULL, "halted",
                workload_restart_is(state_db(a), fsm_level(a->fsm), o->text) == 1
                    ? "an instance did not become ready after its restart"
                    : "the workload failed, and the node rolled back to the previous manifest");
            break;
    }
}

static void look(struct authority *a, const struct manifest_rollout *m)
{
    struct rolling all = {.count = 0};
    struct seen seen, news = {.heard = false};
    const char *step = NULL;
    size_t at = 0;
    struct db_stmt *st = rollout_work_nodes(state_db(a), m->o.text, m->workload_text);
    while (db_step(st) == 1) {
        const char *one = take(a, m, st, &all, &seen);
        if (one != NULL && step == NULL) {
            step = one;
            news = seen;
            at = all.count - 1;
        }
    }
    db_done(st);
    if (step != NULL) {
        rollout_step_ask(a, &m->o, &all.ids[at], NULL, step, news.detail);
    } else if (m->o.running) {
        go_on(a, m, &all);
    }
    rolling_fini(&all);
}

void rollouts_work_look(struct authority *a)
{
    struct manifest_rollout m;
    char after[UUID_TEXT_MAX] = "";
    while (!a->upkeep->rollout_busy && read_next(a, after, &m)) {
        (void)snprintf(after, sizeof after, "%s", m.o.text);
        look(a, &m);
    }
}
