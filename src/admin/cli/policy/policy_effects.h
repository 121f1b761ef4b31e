/* Finds the changes of a plan that interact, for policy_order.c.
 *
 * Access combines several parts: a membership, a grant, its reviewers, a resource with its settings, and a node of the resource's
 * pool. A state gives access that neither policy gives only if it combines a part that only the old policy has with a part that only
 * the new one has. Changes that could do so "interact". */
#ifndef RAP_ADMIN_CLI_POLICY_EFFECTS_H
#define RAP_ADMIN_CLI_POLICY_EFFECTS_H

#include "admin/cli/policy/policy_diff.h"

/* What the plan does to an object. */
struct policy_effect {
    const struct policy_object *object;
    const struct policy_object *old, *wanted; /* a change that only records ownership has neither */
    uint32_t group; /* for requests that must share a step; it increases with the object's kind */
    bool created, deleted;
    bool interacts; /* a grant or a pool */
    bool early,
        late; /* the old version must end before the edits; the new one must begin after them */
    bool gains, loses;           /* members, nodes or settings */
    bool old_access, new_access; /* it combines with a part that only one of the policies has */

    /* Of a user: */
    bool role_holds_grants; /* removing a role would also delete a grant */

    /* Of a resource or subnet: */
    bool edited;                     /* in a setting that affects connections */
    bool gains_labels, loses_labels; /* that interact, unless it is edited */
    char *kept_labels;               /* with both: the old labels without those that it loses */
    uint32_t changed_grants;         /* that name it */

    /* Of a grant: */
    bool old_meets_edit, new_meets_edit; /* that version involves an edited resource or subnet */
    uint32_t target_group; /* in which it can change together with that resource, or 0 */
    bool reviewers_replaced;
};

struct policy_effects {
    struct policy_effect *items; /* by the index of the change */
    size_t count;
    bool grants_full, members_full, resources_full; /* additions must wait for removals */
};

void policy_effects_init(struct policy_effects *all, const struct policy_diff *diff,
                         const struct policy_objects *current);
void policy_effects_fini(struct policy_effects *all);

/* Whether the object is a resource or a subnet. */
bool policy_is_target(const struct policy_object *o);
/* Whether the grant selects its resources by labels or by a pattern. */
bool policy_covers_many(const struct policy_object *grant);

#endif
