/* The table of clusters that `rap cluster list` prints and `rap ui` draws. */
#ifndef RAP_ADMIN_CLI_CLUSTER_TABLE_H
#define RAP_ADMIN_CLI_CLUSTER_TABLE_H

#include "admin/cli/monitoring/cluster_survey.h"
#include "admin/cli/out.h"

#define CLUSTER_CELL_MAX 2048

/* Returns the number of columns. The first is the context, and the second is the state. */
size_t cluster_table_columns(struct out_col ret[OUT_COLS_MAX]);
/* Writes one row as a document with the keys of the columns. */
void cluster_table_row(const struct surveyed_cluster *k, struct mp_writer *w);

/* Appends why the cluster needs attention, or nothing. The text may contain control characters from the cluster. */
void cluster_attention(const struct surveyed_cluster *k, struct buf *out);
/* Appends the command that shows more about that, or nothing. */
void cluster_next_step(const struct surveyed_cluster *k, struct buf *out);

/* Appends "RUNNING/ASSIGNED" of a role or a workload, with "?" for an unknown number. */
void cluster_add_ratio(struct blob doc, const char *running_key, struct buf *out);

#endif
