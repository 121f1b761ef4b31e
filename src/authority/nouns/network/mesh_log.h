/* What others ask of observations of the overlay. */
#ifndef RAP_AUTHORITY_NOUN_MESH_LOG_H
#define RAP_AUTHORITY_NOUN_MESH_LOG_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* One page of links, or of routes, after the pair (from, to), with the columns of the API. about: only rows that have
 * this node at either end; "": all rows. */
struct db_stmt *mesh_stored_page(struct db *db, bool routes, const char *from, const char *to,
                                 const char *about, int64_t max);
/* What the state has of a pair: "" and 0 when nothing. */
struct mesh_stored {
    char status[17], path[UUID_TEXT_MAX], intent[UUID_TEXT_MAX];
    int64_t reported_at_ms;
};
/* Reads what the state has of the link, or of the route, between two nodes. */
void mesh_stored(struct db *db, bool route, const char *from, const char *to,
                 struct mesh_stored *ret);
/* The nodes to which this node has a link that is not down: to_node_id. */
struct db_stmt *mesh_links_up(struct db *db, const char *from);

#endif
