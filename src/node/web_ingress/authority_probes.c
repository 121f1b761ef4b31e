#include "node/web_ingress/authority_probes.h"

#define PROBE_DEADLINE_MS 3000
/* After an election, the authorities report their quorum in different rounds. That must not move users, whose application
 * sessions exist on one authority only. */
#define ROUNDS_BEHIND_MAX 2
#define ROUNDS_WITHOUT_QUORUM_MAX 2

/* --- at an authority --- */

static int own_condition(const struct node *n)
{
    struct authority_state state = {.quorum = false};
    node_authority_state(n, &state);
    if (!state.quorum || !state.known || n->stopping) {
        return -ERR_NO_QUORUM;
    }
    return front_is_responsive(n) ? 0 : -ERR_BUSY;
}

static void on_probe_request(void *data, struct fabric_request *rq, struct blob body)
{
    (void)body;
    fabric_answer(rq, own_condition(data), blob_of(NULL, 0));
}

void authority_probes_serve(struct node *n)
{
    fabric_serve(n->fabric, &(struct fabric_service){.name = AUTHORITY_PROBE_SERVICE,
                                                     .flags = FABRIC_SVC_ROUTINE,
                                                     .frame_max_bytes = 256,
                                                     .data = n,
                                                     .request = on_probe_request});
}

/* --- at an ingress node --- */

/* An intent may deny the service. Then the connection has to be enough. */
static enum probe_result result_of_probe(int rc, bool answered)
{
    if (rc == 0 || rc == -ERR_DENIED) {
        return PROBE_SERVES;
    }
    return answered ? PROBE_REFUSES : PROBE_SILENT;
}

static void on_probe_answer(struct fabric_call *call, int rc, struct blob body)
{
    struct authority_probe *p = call->data;
    (void)body;
    if (p != NULL) {
        p->result = result_of_probe(rc, call->answered);
        p->call = NULL;
        p->is_late = false;
    }
    free(call);
}

bool authority_probes_connected(const struct authority_probes *all, const struct uuid *id)
{
    return uuid_equal(id, &all->n->member->node_id) || fabric_peer_connected(all->n->fabric, id);
}

static void start_probe(const struct authority_probes *all, struct authority_probe *p)
{
    const struct node *n = all->n;
    if (uuid_equal(&p->id, &n->member->node_id)) {
        p->result = result_of_probe(own_condition(n), true);
        return;
    }
    if (!authority_probes_connected(all, &p->id)) { /* The fabric redials by itself. */
        p->result = PROBE_NONE;
        return;
    }
    if (p->call != NULL) {
        p->is_late = true;
        return;
    }
    struct fabric_call *call = xmalloc(sizeof *call);
    *call = (struct fabric_call){.data = p, .routine = true};
    const int rc = fabric_call_start(n->fabric, call, &p->id, AUTHORITY_PROBE_SERVICE,
                                     blob_of(NULL, 0), PROBE_DEADLINE_MS, on_probe_answer);
    if (rc != 0) {
        p->result = result_of_probe(rc, false);
        free(call);
        return;
    }
    p->call = call;
}

static void clear_probe(struct authority_probe *p)
{
    if (p->call != NULL) {
        p->call->data = NULL;
        fabric_call_cancel(p->call);
    }
    *p = (struct authority_probe){.result = PROBE_NONE};
}

static bool any_result_is(const struct authority_probes *all, enum probe_result result)
{
    for (size_t i = 0; i < ARRAY_SIZE(all->of); i++) {
        if (all->of[i].result == result && !all->of[i].is_late) {
            return true;
        }
    }
    return false;
}

void authority_probes_round(struct authority_probes *all, const struct front_ingress *listed)
{
    for (size_t i = 0; i < ARRAY_SIZE(all->of); i++) {
        struct authority_probe *p = &all->of[i];
        if (i >= listed->authorities_count) {
            clear_probe(p);
            continue;
        }
        if (!uuid_equal(&p->id, &listed->authorities[i].id)) {
            clear_probe(p);
            p->id = listed->authorities[i].id;
        }
        start_probe(all, p);
    }
    const bool has_quorum = any_result_is(all, PROBE_SERVES);
    all->has_served = all->has_served || has_quorum;
    all->rounds_without_quorum = has_quorum ? 0 : all->rounds_without_quorum + 1;
    for (size_t i = 0; i < ARRAY_SIZE(all->of); i++) {
        struct authority_probe *p = &all->of[i];
        p->rounds_behind = p->result == PROBE_SERVES ? 0 : p->rounds_behind + has_quorum;
    }
}

static enum front_standing standing_of_probe(const struct authority_probe *p)
{
    switch (p->result) {
        case PROBE_NONE:
        case PROBE_SERVES:
            break;
        case PROBE_REFUSES:
            return p->rounds_behind >= ROUNDS_BEHIND_MAX ? STANDING_IMPAIRED : STANDING_GOOD;
        case PROBE_SILENT:
            return STANDING_UNREACHABLE;
    }
    return STANDING_GOOD;
}

enum front_standing authority_probes_standing(const struct authority_probes *all,
                                              const struct uuid *id)
{
    if (!authority_probes_connected(all, id)) {
        return STANDING_UNREACHABLE;
    }
    for (size_t i = 0; i < ARRAY_SIZE(all->of); i++) {
        if (uuid_equal(&all->of[i].id, id)) {
            return standing_of_probe(&all->of[i]);
        }
    }
    return STANDING_GOOD;
}

bool authority_probes_have_quorum(const struct authority_probes *all)
{
    return any_result_is(all, PROBE_SERVES) ||
           (all->has_served && any_result_is(all, PROBE_REFUSES) &&
            all->rounds_without_quorum < ROUNDS_WITHOUT_QUORUM_MAX);
}

void authority_probes_reset(struct authority_probes *all)
{
    for (size_t i = 0; i < ARRAY_SIZE(all->of); i++) {
        clear_probe(&all->of[i]);
    }
    all->has_served = false;
}
