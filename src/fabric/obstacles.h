/* What this node has observed about the causes of failed connections, for its status and `rap doctor`. */
#ifndef RAP_FABRIC_OBSTACLES_H
#define RAP_FABRIC_OBSTACLES_H

#include "fabric/fabric.h"

struct obstacles {
    struct addr denied; /* the last address on the local network that gave EHOSTUNREACH */
    uint64_t denial_logged_ns;
};

/* Returns true and an address if the system keeps this process from the local network now (base/os/local_network.h). */
bool fabric_local_network_is_denied(struct fabric *f, struct addr *ret);

/* --- within the fabric --- */

void obstacles_note_send_error(struct fabric *f, const struct addr *to, int error);

#endif
