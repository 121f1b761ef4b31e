/* The status of a resource, and the sort keys and filters of the list of resources. */
#ifndef RAP_AUTHORITY_NOUN_RESOURCE_LIST_H
#define RAP_AUTHORITY_NOUN_RESOURCE_LIST_H

#include "authority/state/query_list.h"

extern const struct query_list resource_list;

/* Adds the field "status". `check` is the resource's entry in observation_put_checks, or empty. Needs level 29. */
int resource_put_status(struct fsm *f, const char *id, struct blob check, struct mp_writer *w,
                        struct mp_doc *d);
/* Appends to the problem of an SSH resource that one of its serving nodes refuses keyless logins. */
void resource_add_keyless_problem(struct db *db, const char *id, struct buf *problem);

#endif
