/* The client's side of the kill switch, which rap-net enforces (net_helper/exit/kill_switch.h). A host has one kill switch. */
#ifndef RAP_CLIENT_VPN_KILL_SWITCH_H
#define RAP_CLIENT_VPN_KILL_SWITCH_H

#include "base/err.h"
#include "wire/limits.h"
#include "wire/mp.h"

#include <sys/types.h>

struct kill_switch {
    uid_t owner;
    char resource[RESOURCE_TEXT_MAX + 1];
};

/* Returns false if the kill switch is not engaged. Any user may call this. */
bool kill_switch_read(struct kill_switch *ret);
/* Also allows DNS queries for the host names by which this client reaches the cluster. It learns them from the login and
 * from the node in data_dir, if that node runs. Calling it again updates the names. */
int kill_switch_engage(const char *resource, const struct uuid *cluster_id, const char *data_dir,
                       struct errmsg *em);
int kill_switch_release(const char *resource, struct errmsg *em);
/* Has rap-net verify the firewall rules, and restore them if they are missing. -ERR_DENIED: this user cannot ask. */
int kill_switch_verify(struct errmsg *em);

#endif
