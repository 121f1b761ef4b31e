/* The replicated state as a tenant sees it. A tenant is a user who has no cluster-wide role.
 *
 * While a view is active, every statement reads only the tables, rows and columns that tenant_view.c lists. All other tables are
 * empty, and all other columns are NULL. Lists, searches, cursors, name lookups and their errors therefore cannot tell an object
 * of another organization from one that does not exist. Only SELECT statements may run in a view. */
#ifndef RAP_AUTHORITY_TENANT_VIEW_H
#define RAP_AUTHORITY_TENANT_VIEW_H

#include "authority/state/fsm.h"
#include "base/db.h"
#include "wire/limits.h"
#include "wire/method.h"

struct tenant {
    const char *user_id; /* NULL: the caller is not a tenant, and sees the whole state */
    const char *device_organization; /* the device is limited to this organization; "": it is not */
    enum method_right right; /* an organization is visible if the user has this right in it */
};

struct tenant_view {
    struct db_view base;
    struct fsm *fsm;
    char organizations[ROLES_MAX][ORGANIZATION_MAX_BYTES + 1];
    size_t organizations_count;
};

/* Activates the view. Call tenant_view_end afterwards, even if this fails. */
int tenant_view_begin(struct tenant_view *v, struct fsm *f, const struct tenant *t);
void tenant_view_end(struct tenant_view *v);

/* Whether a tenant's command that needs this right finds its objects in the view. Commands that every user may run concern the
 * caller's own rows, and commands that need a cluster-wide role are refused for tenants. */
bool tenant_view_applies(enum method_right right);

#endif
