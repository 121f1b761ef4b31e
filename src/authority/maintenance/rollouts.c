/* On the leader, twice a second while there is a rollout: what nodes say of theirs becomes a command, and then the next one is told. */
#include "authority/authority_impl.h"
#include "authority/nouns/membership/place.h"
#include "authority/nouns/deployment/release.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/node_api/serve.h"
#include "authority/maintenance/rollouts.h"

#include "base/text.h"

#define LOOK_MS 500
#define SILENT_MS 30000 /* after its window */
#define LISTEN_BEATS 3  /* heartbeats that a new leader waits for whom it does not hear */
#define SILENT_BEATS 8  /* more than that, and than it takes until a node counts as silent */

static void stepped(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    (void)rc; /* looked at again anyhow */
    (void)doc;
    a->upkeep->rollout_busy = false;
}

void rollout_step_ask(struct authority *a, const struct rollout *o, const struct uuid *node,
                      const struct uuid *go, const char *status, const char *detail)
{
    const struct rollout_step body = {.rollout_id = o->id,
                                      .node_id = node == NULL ? UUID_NIL : *node,
                                      .go = go == NULL ? UUID_NIL : *go,
                                      .status = blob_str(status),
                                      .detail = blob_str(detail)};
    a->upkeep->rollout_busy = true;
    call_system(a, "rollout.step", &rollout_step_desc, &body, stepped, a);
}

bool rollouts_new_leader(const struct authority *a)
{
    return authority_mono_ms() - a->leader_since_ms <
           (uint64_t)health_interval_ms(a) * LISTEN_BEATS;
}

bool rollout_is_unheard(const struct authority *a, const struct rollout *o, const struct uuid *id,
                        int64_t since_ms)
{
    return o->watch_ms > 0 && work_live_said_ms(a, id) - since_ms < o->watch_ms;
}

bool rollout_is_watched(const struct authority *a, const struct rollout *o, const struct uuid *id,
                        int64_t since_ms)
{
    /* Whoever says nothing more is found to be silent within the grace. */
    const int64_t grace_ms = (int64_t)health_interval_ms(a) * SILENT_BEATS;
    return rollout_is_unheard(a, o, id, since_ms) &&
           authority_now_ms(a) - since_ms < o->watch_ms + grace_ms;
}

/* Reads the next row of rollouts_live. */
static bool read_rollout(struct authority *a, struct db_stmt *st, struct rollout *ret)
{
    bool any = db_step(st) == 1;
    if (any) {
        const char *status = db_col_text(st, "status");
        (void)snprintf(ret->text, sizeof ret->text, "%s", db_col_text(st, "id"));
        ret->running = strcmp(status, "running") == 0 || strcmp(status, "done") == 0;
        ret->rule = (struct rollout_rule){.told_all = strcmp(status, "done") == 0,
                                          .back = db_col_int(st, "back") != 0,
                                          .at_most = (unsigned)db_col_int(st, "at_most"),
                                          .failures = (unsigned)db_col_int(st, "failures")};
        ret->rule.new_leader = rollouts_new_leader(a);
        ret->window_ms = db_col_int(st, "window_ms");
        ret->watch_ms = ret->rule.back ? 0 : db_col_int(st, "watch_ms");
        ret->scoped = db_col_text(st, "scope")[0] != '\0';
        ret->running_since_ms = db_col_int(st, "running_since");
        any = uuid_parse(ret->text, &ret->id) == 0;
    }
    return any;
}

/* --- the nodes --- */

struct rollout_node *rolling_add(struct rolling *all, const struct uuid *id)
{
    if (all->count == all->size) {
        all->size = all->size == 0 ? 64 : 2 * all->size;
        all->nodes = xrealloc(all->nodes, all->size * sizeof *all->nodes);
        all->ids = xrealloc(all->ids, all->size * sizeof *all->ids);
    }
    all->ids[all->count] = *id;
    all->nodes[all->count] = (struct rollout_node){.ring = RING_REST};
    return &all->nodes[all->count++];
}

void rolling_fini(struct rolling *all)
{
    free(all->nodes);
    free(all->ids);
}

static bool is_leader(const struct authority *a, const struct uuid *id)
{
    return uuid_equal(id, &a->cfg.node_id);
}

static void take(struct authority *a, const struct rollout *o, struct rolling *all,
                 struct db_stmt *st, struct release_seen *ret_seen, bool *ret_news)
{
    static const struct {
        const char *word;
        enum rollout_turn turn;
    } turns[] = {
        {"told", TURN_TOLD}, {"trying", TURN_TRYING}, {"done", TURN_DONE}, {"failed", TURN_FAILED}};
    struct uuid parsed;
    if (uuid_parse(db_col_text(st, "id"), &parsed) != 0) {
        return;
    }
    const struct uuid *id = &parsed;
    struct rollout_node *n = rolling_add(all, id);
    *n = (struct rollout_node){.authority = db_col_int(st, "authority") != 0,
                               .left_out = db_col_int(st, "excluded") != 0,
                               .busy = db_col_int(st, "busy") != 0};
    const int64_t step_ms = db_col_int(st, db_col_is_null(st, "ended_at") ? "told_at" : "ended_at");
    all->last_step_ms = step_ms > all->last_step_ms ? step_ms : all->last_step_ms;
    n->ring = n->authority                   ? (is_leader(a, id) ? RING_LEADER : RING_AUTHORITIES)
              : db_col_int(st, "relay") != 0 ? RING_RELAYS
                                             : RING_REST;
    (void)snprintf(n->region, sizeof n->region, "%s", db_col_text(st, "region"));
    for (size_t i = 0; i < ARRAY_SIZE(turns); i++) {
        n->turn = strcmp(db_col_text(st, "status"), turns[i].word) == 0 ? turns[i].turn : n->turn;
    }
    n->heard = release_live_find(a, id, ret_seen);
    bool its = n->heard && uuid_equal(&ret_seen->rollout_id, &o->id);
    const int64_t told_ms = authority_now_ms(a) - db_col_int(st, "told_at");
    /* A program that knows no releases never says anything of this one. */
    n->stuck = told_ms > o->window_ms && (!its || ret_seen->state == RELEASE_WAITING);
    n->watched = n->turn == TURN_DONE && rollout_is_watched(a, o, id, db_col_int(st, "ended_at"));
    n->unheard = n->turn == TURN_DONE && rollout_is_unheard(a, o, id, db_col_int(st, "ended_at"));
    const bool under_way = n->turn == TURN_TOLD || n->turn == TURN_TRYING;
    char ask[UUID_TEXT_MAX];
    uuid_format(&ret_seen->ask, ask);
    /* Who had it, and asks again, has lost its files and fetched them anew. */
    n->asks = (under_way || n->turn == TURN_DONE) && its && ret_seen->state == RELEASE_READY &&
              strcmp(ask, db_col_text(st, "go")) != 0;
    /* Whoever was lost while it tried has failed, or was switched off: people look. */
    bool lost = !n->heard && !o->rule.new_leader && n->turn == TURN_TRYING &&
                told_ms > o->window_ms + SILENT_MS;
    /* Who has failed may be well after all: it was only out of reach, or its release was signed anew. */
    const bool well = ret_seen->state == RELEASE_RUNNING && (under_way || n->turn == TURN_FAILED);
    const bool ill = (ret_seen->state == RELEASE_ROLLED_BACK ||
                      ret_seen->state == RELEASE_REFUSED) &&
                     (under_way || n->turn == TURN_DONE);
    *ret_news = lost || (its && (well || ill));
    if (lost) {
        ret_seen->state = RELEASE_ROLLED_BACK;
        (void)snprintf(ret_seen->detail, sizeof ret_seen->detail,
                       "no heartbeat since the update began");
    }
}

void rolling_set_rings(struct authority *a, const struct rollout *o, struct rolling *all)
{
    struct place_row {
        unsigned ring;
        struct place at;
    } rows[2 * ROLLOUT_RINGS_MAX];
    size_t count = 0;
    struct db_stmt *st = rollout_places(state_db(a), o->text);
    while (count < ARRAY_SIZE(rows) && db_step(st) == 1) {
        rows[count].ring = (unsigned)db_col_int(st, "ring");
        (void)snprintf(rows[count].at.kind, sizeof rows[0].at.kind, "%s", db_col_text(st, "kind"));
        (void)snprintf(rows[count++].at.ref, sizeof rows[0].at.ref, "%s", db_col_text(st, "ref"));
    }
    db_done(st);
    for (size_t i = 0; i < count; i++) {
        struct db_stmt *in = place_nodes(state_db(a), rows[i].at.kind, rows[i].at.ref);
        while (db_step(in) == 1) {
            struct uuid id;
            (void)uuid_parse(db_col_text(in, "node_id"), &id);
            for (size_t k = 0; k < all->count; k++) {
                if (uuid_equal(&all->ids[k], &id) &&
                    (rows[i].ring == 0 || all->nodes[k].ring <= RING_REST)) {
                    all->nodes[k].ring = rows[i].ring;
                }
            }
        }
        db_done(in);
    }
}

static const char *find_dead_end(struct authority *a, const struct rollout *o,
                                 const struct rolling *all)
{
    const bool began_later = o->running_since_ms > all->last_step_ms;
    const int64_t idle_ms = authority_now_ms(a) -
                            (began_later ? o->running_since_ms : all->last_step_ms);
    /* The time without a leader is not the rollout's fault. */
    const int64_t leading_ms = (int64_t)(authority_mono_ms() - a->leader_since_ms);
    const struct rollout_progress progress = {.idle_ms = o->running_since_ms == 0 ? 0
                                                         : idle_ms < leading_ms   ? idle_ms
                                                                                  : leading_ms,
                                              .window_ms = o->window_ms,
                                              .watch_ms = o->watch_ms,
                                              .scoped = o->scoped};
    return rollout_dead_end(all->nodes, all->count, &o->rule, &progress);
}

static void look(struct authority *a, const struct rollout *o)
{
    struct rolling all = {.count = 0};
    struct release_seen seen, news_seen = {.number = 0};
    struct rollout_next next;
    size_t news_at = SIZE_MAX;
    struct db_stmt *st = rollout_nodes(a->fsm, o->text);
    while (db_step(st) == 1) {
        bool news = false;
        take(a, o, &all, st, &seen, &news);
        if (news && news_at == SIZE_MAX) {
            news_at = all.count - 1;
            news_seen = seen;
        }
    }
    db_done(st);
    if (news_at != SIZE_MAX) {
        rollout_step_ask(a, o, &all.ids[news_at], NULL,
                         news_seen.state == RELEASE_RUNNING ? "done" : "failed", news_seen.detail);
    } else if (o->running) {
        rolling_set_rings(a, o, &all);
        rollout_next(all.nodes, all.count, &o->rule, &next);
        const char *dead_end = find_dead_end(a, o, &all);
        if (dead_end != NULL && next.what == NEXT_DONE && o->rule.back) {
            next.what = NEXT_WAIT;
        }
        switch (next.what) {
            case NEXT_WAIT:
                if (dead_end != NULL) {
                    rollout_step_ask(a, o, NULL, NULL, "halted", dead_end);
                }
                break;
            case NEXT_TELL:
                rollout_step_ask(a, o, &all.ids[next.node], NULL, "told", "");
                break;
            case NEXT_GO:
                if (release_live_find(a, &all.ids[next.node], &seen)) {
                    rollout_step_ask(a, o, &all.ids[next.node], &seen.ask, "trying", "");
                }
                break;
            case NEXT_DONE:
                rollout_step_ask(a, o, NULL, NULL, "done", "");
                break;
            case NEXT_HALT:
                rollout_step_ask(a, o, NULL, NULL, "halted",
                                 "nodes rolled back to their previous version; run `rap rollout "
                                 "show` for the cause");
                break;
        }
    }
    rolling_fini(&all);
}

void rollouts_tick(struct authority *a)
{
    struct rollout live[RELEASE_PINS_MAX + 4]; /* The cluster and each channel have one, too. */
    const uint64_t now = authority_mono_ms();
    if (a->upkeep->rollout_busy || now - a->upkeep->rollouts_looked_ms < LOOK_MS) {
        return;
    }
    a->upkeep->rollouts_looked_ms = now;
    /* The list is read first, because a step may change the state. */
    size_t count = 0;
    struct db_stmt *st = rollouts_live(a->fsm);
    while (count < ARRAY_SIZE(live) && read_rollout(a, st, &live[count])) {
        count++;
    }
    db_done(st);
    for (size_t i = 0; i < count && !a->upkeep->rollout_busy; i++) {
        look(a, &live[i]);
    }
    if (!a->upkeep->rollout_busy) {
        rollouts_work_look(a);
    }
}
