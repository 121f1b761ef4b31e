/* The alerts about changes of access that do not reach the nodes. */
#include "authority/maintenance/alerts.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/state/config_sizes.h"

#define DELETION_STUCK_MS 60000 /* several times the duration of the largest deletion */

static void find_stuck_deletion(struct fsm *fsm, struct findings *f)
{
    if (!backlog_is_pending(fsm) && !scim_has_pending_removals(fsm_db(fsm))) {
        return;
    }
    struct finding *one = findings_add(f, "deletion_stuck", "", "", "bad");
    one->hold_ms = DELETION_STUCK_MS;
    (void)snprintf(one->title, sizeof one->title, "A large deletion does not finish");
    (void)snprintf(one->detail, sizeof one->detail,
                   "Sessions that lost their grant may still be open. Look for a failed step in "
                   "the leader's log. Close urgent sessions with `rap lease revoke ID`.");
    (void)snprintf(one->next, sizeof one->next, "rap lease list");
}

static bool is_oversized(const struct config_sizes *s, const struct config_size *node)
{
    return node->rules_omitted || config_size_is_unsendable(s, node);
}

/* With `others` above 0, the finding stands for all of these nodes. */
static void add_oversized(struct fsm *fsm, const struct config_size *node, size_t others,
                          struct findings *f)
{
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1] = "";
    const bool is_unsendable = config_size_is_unsendable(fsm_config_sizes(fsm), node);
    uuid_format(&node->node_id, id);
    (void)fsm_node_name(fsm_db(fsm), id, name);
    struct finding *one = findings_add(f, "node_size_limit", others > 0 ? "" : id,
                                       others > 0 ? "" : name, is_unsendable ? "bad" : "warn");
    if (others > 0) {
        (void)snprintf(one->title, sizeof one->title, "%zu nodes are over their size limit",
                       others + 1);
    } else {
        (void)snprintf(one->title, sizeof one->title, "Node %s is over its size limit", name);
    }
    (void)snprintf(one->detail, sizeof one->detail,
                   "%s %s. Revoke unused leases, or move resources to another node.", name,
                   is_unsendable ? "may receive no further configuration, and so no revocation"
                                 : "receives only some of the grants of its leases, so it refuses "
                                   "access that the other grants allow");
    (void)snprintf(one->next, sizeof one->next, "rap lease list");
}

static void find_oversized_nodes(struct fsm *fsm, struct findings *f)
{
    const struct config_sizes *s = fsm_config_sizes(fsm);
    const struct config_size *largest = NULL;
    size_t count = 0;
    for (size_t i = 0; i < s->count; i++) {
        const struct config_size *node = &s->large[i];
        if (is_oversized(s, node)) {
            largest = largest == NULL || node->bytes > largest->bytes ? node : largest;
            count++;
        }
    }
    if (count > FINDINGS_NAMED_MAX) {
        add_oversized(fsm, largest, count - 1, f);
        return;
    }
    for (size_t i = 0; i < s->count; i++) {
        if (is_oversized(s, &s->large[i])) {
            add_oversized(fsm, &s->large[i], 0, f);
        }
    }
}

void alert_find_enforcement(struct fsm *fsm, struct findings *f)
{
    find_stuck_deletion(fsm, f);
    find_oversized_nodes(fsm, f);
}
