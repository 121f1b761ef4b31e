/* Every user of this host can connect to loopback: the kernel says who did. */
#ifndef RAP_ADMIN_USE_PORT_OWNER_H
#define RAP_ADMIN_USE_PORT_OWNER_H

#include <stdbool.h>
#include <uv.h>

#define PORT_OWNER_GONE (-2) /* its program has closed it: whose it was is not known */

/* Whether this user, or root, is at the other end. Not when it is closed already: it could have been anybody. ret_uid: who
 * it is; negative: nobody knows. */
bool port_client_is_ours(const uv_tcp_t *client, int64_t *ret_uid);

/* Whose socket is at the other end of a connection that loopback's table names by both its ports: a line of
 * /proc/net/tcp. -1: not found; or PORT_OWNER_GONE. Pure. */
int64_t port_owner(const char *table, uint16_t client_port, uint16_t server_port);

#endif
