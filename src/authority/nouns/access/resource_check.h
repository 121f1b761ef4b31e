/* Health checks of resources. The functions need level 30. */
#ifndef RAP_AUTHORITY_NOUN_RESOURCE_CHECK_H
#define RAP_AUTHORITY_NOUN_RESOURCE_CHECK_H

#include "base/db.h"

/* The resources that have a check, and those in a JSON list of ids: id, organization_id, and name (ORGANIZATION/NAME for an
 * organization's resource). */
struct db_stmt *resources_checked(struct db *db, const char *other_ids);
/* Returns false if the resource does not exist, or if `node_id` is not NULL and that node does not serve it. The definition is that
 * of resource_definition (wire/messages/health_msg.h). */
bool resource_read_definition(struct db *db, const char *resource_id, const char *node_id,
                              uint64_t *ret_definition, bool *ret_is_checked);
/* The active members of a pool that are offline: name. */
struct db_stmt *pool_offline_members(struct db *db, const char *pool_id);
/* The active serving nodes of a resource: id, name. */
struct db_stmt *resource_serving_nodes(struct db *db, const char *resource_id);

#endif
