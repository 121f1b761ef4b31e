/* MySQL and MariaDB block a host after max_connect_errors unfinished handshakes, but do not count a rejected login. A node therefore
 * ends an unused connection with a login that fails. */
#ifndef RAP_AGENT_ACCESS_MYSQL_ABANDON_H
#define RAP_AGENT_ACCESS_MYSQL_ABANDON_H

#include <uv.h>

/* Nothing must have been sent on `tcp`. The caller must not read from it again, and still closes it. A duplicate of the socket keeps
 * the loop running until the server has answered, for at most two seconds. */
void mysql_abandon(const uv_tcp_t *tcp);
/* The same after the TLS request of a probe, or of a login with `tests_tls`. `tcp` is the plain end of the TLS connection. */
void mysql_abandon_in_tls(const uv_tcp_t *tcp);

#endif
