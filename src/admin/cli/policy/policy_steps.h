/* Divides a plan that exceeds one command into steps (decision 0197). policy_order.c orders the requests, and policy_steps.c encodes
 * consecutive ranges of them. */
#ifndef RAP_ADMIN_CLI_POLICY_STEPS_H
#define RAP_ADMIN_CLI_POLICY_STEPS_H

#include "admin/cli/policy/policy_diff.h"

#define POLICY_STEP_REQUESTS 250

struct policy_step_item {
    struct policy_request request; /* without a method, the change only records ownership */
    uint32_t stage, group;         /* a step has all items of a group or none; 0 is no group */
    uint32_t position;             /* in the plan as one command */
    bool completes_change;
};

struct policy_steps {
    const struct policy_diff *diff;
    struct policy_step_item *items;
    size_t count;
    struct policy_requests added; /* those that only steps need */
    size_t core_start, core_end;  /* the changes that interact, if they are one group */
    bool core_has_edits;          /* that group also has grant edits that do not interact */
};

/* The result points into the diff. divide_core: the changes that interact are ordered even if they seem to fit into one step. */
void policy_steps_init(struct policy_steps *s, const struct policy_diff *diff,
                       const struct policy_objects *current, bool divide_core);
/* Orders the plan again after an authority has refused the core as too large. The core loses the grant edits that do not
 * interact. A core without such edits is divided. */
void policy_steps_shrink_core(struct policy_steps *s, const struct policy_objects *current);
void policy_steps_fini(struct policy_steps *s);

/* The end of the step that begins at the item `start`. Only a single group makes a step exceed requests_max. */
size_t policy_steps_find_end(const struct policy_steps *s, size_t start, size_t requests_max);
/* Appends the plan for the items from start to end. An empty range gives the last step, which has the tests. */
void policy_steps_encode(const struct policy_steps *s, size_t start, size_t end, uint64_t revision,
                         struct buf *out);
/* The changes that can take access away, and that the items before `start` do not complete. */
struct policy_outstanding {
    size_t removals; /* of objects, members and roles */
    size_t edits;    /* of grants, resources, subnets and pools */
};
struct policy_outstanding policy_steps_outstanding(const struct policy_steps *s, size_t start);
/* An upper bound for the item's share of an encoded plan. */
size_t policy_step_item_bytes(const struct policy_step_item *item);

#endif
