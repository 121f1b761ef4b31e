/* Health checks of resources. The functions need level 30. */
#ifndef RAP_AUTHORITY_NOUN_RESOURCE_CHECK_H
#define RAP_AUTHORITY_NOUN_RESOURCE_CHECK_H

#include "base/db.h"

/* The resources that have a check: id, and name (ORGANIZATION/NAME for an organization's resource). */
struct db_stmt *resources_checked(struct db *db);
/* The active serving nodes of a resource: id, name. */
struct db_stmt *resource_serving_nodes(struct db *db, const char *resource_id);

#endif
