/* The last list of a user's resources, which lets names resolve while no authority is reachable. */
#ifndef RAP_CLIENT_NAMES_CACHE_H
#define RAP_CLIENT_NAMES_CACHE_H

#include "client/login/whoami.h"

/* Appends the list that was saved for this device key. Returns false if there is none. */
bool names_cache_read(const struct whoami *who, struct buf *out);
/* `list` is the array of resources in the whoami document. A failure only costs the offline lookups. */
void names_cache_write(const struct whoami *who, struct blob list);
/* Removes the list of a login at this host's node. A client's list is removed with its node. */
void names_cache_remove(void);

#endif
