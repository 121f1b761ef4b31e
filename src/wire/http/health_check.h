/* The HTTP requests that load balancers and monitors send without credentials. */
#ifndef RAP_WIRE_HTTP_HEALTH_CHECK_H
#define RAP_WIRE_HTTP_HEALTH_CHECK_H

#include "base/buf.h"

#define HEALTH_LIVE_PATH "/livez"
#define HEALTH_READY_PATH "/readyz"
#define HEALTH_METHODS "GET, HEAD, OPTIONS"

/* Returns HEALTH_LIVE_PATH or HEALTH_READY_PATH if the request is a health check, and NULL otherwise.
 * `OPTIONS /`, which is the default of HAProxy, and `OPTIONS *` are liveness checks. */
const char *health_check_path(struct blob method, struct blob target);

#endif
