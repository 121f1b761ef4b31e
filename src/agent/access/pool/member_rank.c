#include "agent/access/pool/member_rank.h"

#include "base/siphash.h"

enum member_tier { TIER_AFFINITY, TIER_SILENT_AFFINITY, TIER_LOCAL, TIER_REMOTE, TIER_DEMOTED };

/* A database client cancels a statement through a second connection, and each member may have its own server. A failure ends the
 * affinity, because a connection can outlive the secret with which it was opened. */
static enum member_tier tier_of(const struct member_rank *m)
{
    if (m->has_affinity && m->failed_ms == 0) {
        return m->silent_ms == 0 ? TIER_AFFINITY : TIER_SILENT_AFFINITY;
    }
    if (m->failed_ms != 0 || m->silent_ms != 0) {
        return TIER_DEMOTED;
    }
    return m->is_local ? TIER_LOCAL : TIER_REMOTE;
}

/* Demoted members take turns: the one whose last failure is oldest comes first. */
static uint64_t cost_of(const struct member_rank *m)
{
    if (tier_of(m) != TIER_DEMOTED) {
        return m->rtt_us;
    }
    return m->failed_ms > m->silent_ms ? m->failed_ms : m->silent_ms;
}

size_t member_rank_best(const struct member_rank *members, size_t count)
{
    size_t best = 0;
    for (size_t i = 1; i < count; i++) {
        const enum member_tier tier = tier_of(&members[i]), best_tier = tier_of(&members[best]);
        if (tier < best_tier ||
            (tier == best_tier && cost_of(&members[i]) < cost_of(&members[best]))) {
            best = i;
        }
    }
    const enum member_tier tier = tier_of(&members[best]);
    const uint64_t limit = cost_of(&members[best]) + (tier == TIER_DEMOTED ? 0 : MEMBER_TIE_US);
    for (size_t i = 0; i < count; i++) {
        if (tier_of(&members[i]) == tier && cost_of(&members[i]) <= limit &&
            members[i].weight > members[best].weight) {
            best = i;
        }
    }
    return best;
}

bool member_rank_is_by_distance(const struct member_rank *member)
{
    return tier_of(member) == TIER_REMOTE;
}

uint32_t member_rank_weight(struct blob device_key, const struct uuid *node_id)
{
    struct siphash_key key;
    memcpy(key.k, node_id->b, sizeof key.k);
    return siphash(&key, device_key.data, device_key.len);
}
