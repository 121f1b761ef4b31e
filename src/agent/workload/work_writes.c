/* Finds the workloads whose `writes` is not fully enforced. The list of layers shows this for a supervisor of any release. */
#include "agent/workload/confine.h"
#include "agent/workload/work_impl.h"
#include "base/text.h"
#include "wire/workload_spec.h"

static bool has_layer(const struct workload_sample *s, const char *layer)
{
    return text_contains(s->layers, layer);
}

static bool is_unconfined(struct item *it)
{
    struct parent_told t;
    struct workload_sample s;
    struct workload_spec spec;
    if (it->fd < 0 || !work_last_told(it, &t) ||
        msg_decode(&workload_sample_desc, MSG_LENIENT, t.sample, &s) != 0 || s.layers.len == 0 ||
        workload_spec_parse(t.manifest, &spec, NULL, NULL) != 0) {
        return false;
    }
    const bool restricted = spec.writes != NULL;
    workload_spec_fini(&spec);
    return restricted && !(has_layer(&s, LAYER_LANDLOCK) && has_layer(&s, LAYER_MOUNTS));
}

uint32_t work_count_unconfined(struct work *w)
{
    struct item *it;
    uint32_t count = 0;
    LIST_FOREACH(it, &w->items, link)
    {
        count += is_unconfined(it);
    }
    return count;
}
