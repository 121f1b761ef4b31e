/* Reads the endpoint's sockets. While datagrams arrive in bursts that a small socket buffer may not hold, the socket
 * becomes a group (base/os/udp_group.h). A group costs more system calls, so it ends when the bursts do. */
#ifndef RAP_FABRIC_RECEIVER_H
#define RAP_FABRIC_RECEIVER_H

#include "base/base.h"

struct fabric;

/* One for the node's port and one for its spare port. Starts zeroed. */
struct socket_receiver {
    struct receiver_group *group; /* NULL: the socket receives alone */
    uint64_t retry_ns;            /* no group is opened before this time */
    bool coalesced;               /* the last full batch had large messages */
};

void receiver_read(struct fabric *f, bool spare);
void receiver_read_handshakes(struct fabric *f);
/* Call it before the socket is closed. */
void receiver_end_group(struct socket_receiver *r);

#endif
