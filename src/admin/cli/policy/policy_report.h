/* Shows a plan and its preview, as text or as JSON. */
#ifndef RAP_ADMIN_CLI_POLICY_REPORT_H
#define RAP_ADMIN_CLI_POLICY_REPORT_H

#include "admin/cli/cli_priv.h"
#include "admin/cli/policy/policy_steps.h"

struct policy_report {
    const struct policy_source *source;
    const struct policy_diff *diff;
    struct blob preview;                   /* the answer of policy.preview; empty: there is none */
    uint64_t revision;                     /* of the state that the plan was made for */
    size_t steps, applied_steps;           /* a plan that is one command has one step */
    struct policy_outstanding outstanding; /* of a plan that is partly applied */
    bool applied;
};

#define POLICY_DOC_MAX_BYTES ((size_t)2 * POLICY_OBJECTS_MAX_BYTES) /* the objects, or their changes */
#define POLICY_PLAN_ID_LEN 12 /* hex digits of the hash that the text shows */

void policy_report_text(struct cli *c, const struct policy_report *r);
void policy_report_json(struct cli *c, const struct policy_report *r);

#endif
