/* The views of `rap cluster list` that have one column per cluster. */
#ifndef RAP_ADMIN_CLI_CLUSTER_MATRIX_H
#define RAP_ADMIN_CLI_CLUSTER_MATRIX_H

#include "admin/cli/monitoring/cluster_survey.h"

struct cluster_view;
/* Returns each view by number, with the name of its option; NULL after the last one. */
const struct cluster_view *cluster_view_at(size_t i, const char **ret_option);
void cluster_view_print(struct cli *c, const struct cluster_view *view,
                        const struct survey *survey);

#endif
