/* The HTTP requests that load balancers and monitors send without credentials. */
#ifndef RAP_WIRE_HTTP_HEALTH_CHECK_H
#define RAP_WIRE_HTTP_HEALTH_CHECK_H

#include "base/buf.h"

#define HEALTH_LIVE_PATH "/livez"
#define HEALTH_READY_PATH "/readyz"
#define HEALTH_METHODS "GET, HEAD, OPTIONS"

/* The roles that have a readiness check of their own, at HEALTH_READY_PATH/ROLE. */
#define HEALTH_ROLES(X) X("wireguard-gateway") X("web-ingress")

/* Returns the path of the health check as a constant, or NULL if the request is not one.
 * `OPTIONS /`, which is the default of HAProxy, and `OPTIONS *` are liveness checks. */
const char *health_check_path(struct blob method, struct blob target);
/* For a result of health_check_path: the role that it checks, or NULL if it checks the node as a whole. */
const char *health_check_role(const char *path);

struct health_request {
    const char *path; /* as from health_check_path */
    bool omits_body;  /* the method is HEAD */
};
/* Looks only at the request line. Returns false until `in` has the empty line that ends the head of a request. */
bool health_request_read(struct blob in, struct health_request *ret);

#endif
