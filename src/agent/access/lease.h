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

#endif
