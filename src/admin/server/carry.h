/* Packets of the fabric that come by HTTPS, each connection's to this host's own node and back (wire/http/carrier.h): for computers in
 * networks where nothing else goes out. Whoever sends them is a stranger here, as one whose packets come by UDP: the node
 * decides. Everything runs on the HTTP loop.
 *
 *     WebSocket (fd) ── carry ── the daemon's relay ── a UDP socket for this connection alone ── the node
 *
 * Bounds: connections, in all, from one network and from one address; of each what one message holds. What cannot go on soon is lost, as on any
 * link. Whoever the node says nothing to is sent away. */
#ifndef RAP_ADMIN_CARRY_H
#define RAP_ADMIN_CARRY_H

#include "base/net/addr.h"
#include "base/buf.h"
#include "base/id.h"
#include "base/share_table.h"

#include <uv.h>

#define CARRY_MAX 1024
#define CARRY_FROM_ONE_MAX 256 /* a company's proxy, say */

#define CARRY_UDP_BYTES 212992 /* Linux's default for a socket; asking for it yields twice as much */
/* Each message to or from a relay is a burst. This one-byte message asks the relay for larger buffers. */
#define CARRY_FAST "f"

struct carry;
/* open_relay returns a SOCK_SEQPACKET socket for the packets of one client, or an error. */
struct carry *carry_new(uv_loop_t *loop, int (*open_relay)(const struct addr *client),
                        const struct uuid *node_id);
/* When it has closed, and the loop has turned. NULL-safe. */
void carry_free(struct carry *c);

bool carry_has_room(struct carry *c, const struct addr *from);
void carry_read_shares(const struct carry *c, struct share_status *ret);
/* fd: a local stream that is a WebSocket from now on; first: what came already. The caller closes it after ended(), which runs
 * once, later, perhaps inside carry_close. */
void carry_begin(struct carry *c, int fd, struct blob first, const struct addr *from, void *data,
                 void (*ended)(void *data));
/* Ends them all. */
void carry_close(struct carry *c);

#endif
