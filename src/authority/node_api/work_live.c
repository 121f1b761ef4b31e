#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"

#define REPORT_MAX (256u << 10)

void work_report_take(struct work_report *r, const struct heartbeat *hb)
{
    r->changed = r->changed || !blob_equal(buf_blob(&r->raw), hb->workloads.raw);
    buf_fini(&r->raw);
    buf_init(&r->raw, REPORT_MAX);
    buf_add(&r->raw, hb->workloads.raw.data, hb->workloads.raw.len);
    r->count = r->raw.err == 0 ? hb->workloads.count : 0;
}

bool work_live_has(const struct authority *a, const struct uuid *node_id, uint64_t index)
{
    uint64_t held = health_config_version(a, node_id);
    return held == 0 || held >= index;
}

int64_t work_live_said_ms(const struct authority *a, const struct uuid *node_id)
{
    struct live_node *n;
    HASH_FIND(hh, a->serve->live, node_id, sizeof *node_id, n);
    return n != NULL && n->heard ? n->seen_ms : 0;
}

bool work_live_find(const struct authority *a, const struct uuid *node_id,
                    const struct uuid *workload_id, struct workload_sample *ret, bool *ret_heard)
{
    struct live_node *n;
    struct mp_reader r;
    HASH_FIND(hh, a->serve->live, node_id, sizeof *node_id, n);
    *ret_heard = n != NULL && n->heard && strcmp(n->committed, "stale") != 0;
    mp_reader_init(&r, n == NULL ? blob_of(NULL, 0) : buf_blob(&n->work.raw));
    for (uint32_t i = 0; *ret_heard && i < n->work.count; i++) {
        struct blob one = mp_get_bin(&r, REPORT_MAX);
        if (r.err == 0 && msg_decode(&workload_sample_desc, MSG_LENIENT, one, ret) == 0 &&
            uuid_equal(&ret->workload_id, workload_id)) {
            return true;
        }
    }
    return false;
}
