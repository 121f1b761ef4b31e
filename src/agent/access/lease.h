/* Finds a lease in a configuration. */
#ifndef RAP_AGENT_ACCESS_LEASE_H
#define RAP_AGENT_ACCESS_LEASE_H

#include "agent/config.h"

/* The lease with this id; or, id NULL, the one by which this key may use what it calls `resource` from this node.
 * A key that is given with the id must match too, because a lease can pass to a new login.
 * 0; -ERR_NOT_FOUND; -ERR_EXPIRED. ret holds views into the configuration. */
struct lease_wanted {
    const struct uuid *id;
    struct blob device_key, resource;
};
int lease_find(const struct config *c, const struct lease_wanted *w, int64_t now_ms,
               struct config_lease *ret);
/* Whether `text` - NAME, ORG/NAME or an id - is what this lease is for. */
bool lease_is_for(const struct config_lease *l, struct blob text);
/* Finds the account with a lease's unix_uid. Returns zeros if there is none. */
struct config_account lease_personal_account(const struct config *c, uint64_t unix_uid);
/* Returns the name that the lease must list for a login to `account`: "+me" for its personal account, and a name that no list has
 * for a + name. On a host with account limits, the latter also holds for other names with PERSONAL_SUFFIX. */
struct blob lease_name_for(const struct config *c, uint64_t unix_uid, struct blob account,
                           bool has_limits);

#endif
