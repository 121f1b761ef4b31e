/* What others ask of resources. */
#ifndef RAP_AUTHORITY_NOUN_RESOURCE_H
#define RAP_AUTHORITY_NOUN_RESOURCE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/prepare.h"
#include "authority/state/rows.h"

/* Creates a resource as resource_create does, without a result. */
int fsm_resource_add(struct fsm_ctx *x, const struct resource_create *b);
/* Audits and deletes a resource that nothing blocks. Needs level 30. */
int fsm_resource_remove(struct fsm_ctx *x, const char *id, const char *reason);
/* Makes the resource the command's result. Needs level 30. */
int fsm_resource_put(struct fsm_ctx *x, const char *id);
/* The same for the resources in the column id. Takes over the statement. */
int fsm_resources_detach(struct fsm_ctx *x, struct db_stmt *st);
int resources_count(struct db *db, int64_t *ret);
/* Finds a web resource by the host name of its target. Among several, it prefers one that the device can use. */
bool resource_by_alias(struct prepare *p, const char *host, const struct uuid *entry,
                       struct blob device_key, struct uuid *ret);
/* Finds the resource that this device may use, by a name without an organization. 1, 0 none, -ERR_AMBIGUOUS. */
int resource_by_name(struct prepare *p, const char *name, const struct uuid *entry,
                     struct blob device_key, struct uuid *ret);

/* SQL: whether the target of resource r is, or may be, its serving node itself. Other nodes refuse an address of their own. */
#define SQL_TARGET_IS_LOCAL "(r.target_ref IS NULL OR r.local_allowed)"

#endif
