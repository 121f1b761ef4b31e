/* A connection to a service that wants TLS, for somebody who speaks in the clear:
 *
 *     somebody ── socketpair ── tls_out ══ TLS ══ service
 *
 * The service's certificate is not judged: whoever uses this has another way to know the service, or none, as without
 * TLS. */
#ifndef RAP_FABRIC_TLS_OUT_H
#define RAP_FABRIC_TLS_OUT_H

#include "base/err.h"

#include <uv.h>

/* Takes service, a connected socket, also on an error. *ret: a non-blocking stream, the caller's. It ends when the service does or
 * there is no handshake within ten seconds; when the caller closes it, all ends. -ERR_IO: no files are left. */
int tls_out_open(uv_loop_t *loop, int service, int *ret, struct errmsg *em);

#endif
