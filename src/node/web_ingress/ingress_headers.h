/* The headers that an ingress node reads from a browser and writes for an authority. Pure. */
#ifndef RAP_NODE_INGRESS_HEADERS_H
#define RAP_NODE_INGRESS_HEADERS_H

#include "client/proxy/web.h"
#include "wire/http/proxied.h"

/* Reads from the cookies which authority has the browser's session at a web application. nil: there is no such cookie. */
void ingress_session_authority(const struct web_request *rq, struct uuid *ret);
/* A browser that returns to its terminal names the authority among the WebSocket's protocols. Otherwise *ret is unchanged. */
void ingress_terminal_authority(const struct web_request *rq, struct uuid *ret);
/* Writes the head of the request for an authority, and replaces the headers that authorities trust. `apps` is the DOMAIN[:PORT] of
 * web applications, or "". */
void ingress_put_request(const struct web_request *rq, const struct addr *peer,
                         const struct proxies *proxies, const char *apps, struct buf *out);

/* For a SCIM request, the status that makes its provider retry. 0: it is another request. */
int ingress_scim_status(const struct web_request *rq);
/* Adds a SCIM request's id to the head that `out` ends with. */
void ingress_add_scim_id(const struct uuid *id, struct buf *out);
/* Writes a whole response for a SCIM request that reached no authority. */
void ingress_put_scim_error(int status, const char *detail, struct buf *out);
/* The address of the peer, or of its client if the peer is one of `proxies`. */
struct addr ingress_client_address(const struct web_request *rq, const struct addr *peer,
                                   const struct proxies *proxies);

#endif
