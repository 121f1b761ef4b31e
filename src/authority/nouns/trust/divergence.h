/* What others ask of the reports that fenced authorities handed over. */
#ifndef RAP_AUTHORITY_NOUN_DIVERGENCE_H
#define RAP_AUTHORITY_NOUN_DIVERGENCE_H

#include "authority/state/fsm_impl.h"

/* What a node reported in this epoch: status, rows_total, rows_stored. */
struct db_stmt *divergence_report_row(struct db *db, const char *node_id, uint64_t epoch);
/* The kinds of commands in a node's report of this epoch, each once, in the column kind. */
struct db_stmt *divergence_kinds(struct db *db, const char *node_id, uint64_t epoch);

#endif
