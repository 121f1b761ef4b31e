/* The plan that `rap workload apply --dry-run` and `rap workload revert --dry-run` print. */
#ifndef RAP_ADMIN_CLI_WORKLOAD_PLAN_H
#define RAP_ADMIN_CLI_WORKLOAD_PLAN_H

#include "admin/cli/cli_priv.h"

/* before: the workload as `workload.show` returns it, or empty. after: the workload in the answer to a dry run. */
void workload_plan_print(struct cli *c, struct blob before, struct blob after);

/* Whether two lists of texts have the same members. */
bool workload_lists_equal(struct blob a, struct blob b);

#endif
