/* Where something is to be: a node by its name, "role:R", "group:G" with the groups inside it, or "all". */
#ifndef RAP_AUTHORITY_NOUN_PLACE_H
#define RAP_AUTHORITY_NOUN_PLACE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/prepare.h"

struct place {
    char kind[8]; /* all, node, role, group */
    char ref[UUID_TEXT_MAX > ROLE_MAX_BYTES ? UUID_TEXT_MAX : ROLE_MAX_BYTES + 1];
};

/* Runs `sql` with `name` as ?1, and gives the id of the first row. Returns 0 for no row, 1 for one, 2 for several. */
int place_find_row(struct fsm_ctx *x, const char *sql, struct blob name, char ret[UUID_TEXT_MAX]);
/* Reads a place from its text. Refused when the text names nothing that exists. */
int place_read(struct fsm_ctx *x, struct blob text, struct place *ret);
/* As place_read for each text. `take` is called with each place and its number, from 0. */
int place_read_all(struct fsm_ctx *x, const struct mp_list *texts, void *data,
                   int (*take)(struct fsm_ctx *x, void *data, uint32_t number,
                               const struct place *p));
/* On the leader: refuses a mistyped name, and names the likeliest one. */
int place_judge(struct prepare *p, const struct mp_list *texts);
/* The nodes in a place, in the column node_id. kind and ref must outlive the statement. */
struct db_stmt *place_nodes(struct db *db, const char *kind, const char *ref);

#endif
