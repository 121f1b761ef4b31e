#include "authority/state/config_sizes.h"

#include "wire/limits.h"

#include <stdlib.h>

void config_sizes_note(struct config_sizes *s, const struct config_size *node)
{
    for (size_t i = 0; i < s->count; i++) {
        if (uuid_equal(&s->large[i].node_id, &node->node_id)) {
            s->large[i] = s->large[--s->count];
            break;
        }
    }
    /* The limits of the shared section always leave this much room. */
    if (node->rules_omitted || node->bytes > LEASES_BYTES_MAX) {
        s->large = xrealloc(s->large, (s->count + 1) * sizeof *s->large);
        s->large[s->count++] = *node;
    }
}

void config_sizes_clear(struct config_sizes *s)
{
    free(s->large);
    *s = (struct config_sizes){.count = 0};
}

bool config_size_is_unsendable(const struct config_sizes *s, const struct config_size *node)
{
    return s->shared_bytes + node->bytes + CONFIG_WITNESS_MAX > CONFIG_MAX_BYTES;
}
