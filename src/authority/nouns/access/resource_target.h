/* Warns of a target that the serving node will refuse (agent/access/target.h). Only the node can resolve a name, so the absence of a
 * warning does not prove that the target works. */
#ifndef RAP_AUTHORITY_NOUNS_RESOURCE_TARGET_H
#define RAP_AUTHORITY_NOUNS_RESOURCE_TARGET_H

#include <stdbool.h>

struct db;
struct fsm_ctx;

/* Whether the host, a name or an IP address, means the local host everywhere. */
bool host_is_loopback(const char *host);
/* Whether the host is the node's advertised address or its hostname. */
bool node_has_host(struct db *db, const char *node_id, const char *host);

/* Adds at most one warning to the command's response, and stores nothing. */
int fsm_resource_target_warn(struct fsm_ctx *x, const char *resource_id);

#endif
