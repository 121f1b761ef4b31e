/* On the leader: records what nodes report about the data of their workloads. */
#include "authority/maintenance/upkeep.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/deployment/workload_data.h"

#define NODES_PER_TICK 16
#define PAUSE_MS 200 /* after a note, and again for each directory in it, so that no node can flood the log */

/* False: the state has everything that the node has reported. */
static bool note_first_change(struct authority *a, struct live_node *n, uint64_t now_ms)
{
    struct mp_reader r;
    mp_reader_init(&r, buf_blob(&n->work.raw));
    for (uint32_t i = 0; i < n->work.count; i++) {
        struct workload_sample s;
        const struct blob one = mp_get_bin(&r, n->work.raw.len);
        if (msg_decode(&workload_sample_desc, MSG_LENIENT, one, &s) != 0 || !s.reports_data) {
            continue;
        }
        const struct workload_data_note note = {
            .workload_id = s.workload_id, .node_id = n->node_id, .data = s.data};
        if (!workload_data_is_noted(state_db(a), &note)) {
            n->work.next_note_ms = now_ms + (uint64_t)PAUSE_MS * (1 + s.data.count);
            call_system(a, "workload.data_note", &workload_data_note_desc, &note, call_ignore,
                        NULL);
            return true;
        }
    }
    return false;
}

void workload_data_tick(struct authority *a)
{
    const uint64_t now_ms = authority_mono_ms();
    unsigned examined = 0;
    if (!a->serve->work_changed) {
        return;
    }
    a->serve->work_changed = false;
    for (struct live_node *n = a->serve->live; n != NULL; n = n->hh.next) {
        if (n->work.changed && now_ms >= n->work.next_note_ms && examined++ < NODES_PER_TICK) {
            n->work.next_note_ms = now_ms + PAUSE_MS;
            n->work.changed = n->heard && note_first_change(a, n, now_ms);
        }
        a->serve->work_changed = a->serve->work_changed || n->work.changed;
    }
}
