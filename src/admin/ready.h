#ifndef RAP_ADMIN_READY_H
#define RAP_ADMIN_READY_H

#include "base/buf.h"

/* "ready" of a status document; without that key, whether there is a quorum. */
bool status_is_ready(struct blob doc);
/* The object with `ready` and `reason` for one role in a status document. It is empty if the node lacks the role. */
struct blob status_role_readiness(struct blob doc, const char *role);

#endif
