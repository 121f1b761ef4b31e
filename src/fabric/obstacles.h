/* What this node has observed about the causes of failed connections, for its status and `rap doctor`. */
#ifndef RAP_FABRIC_OBSTACLES_H
#define RAP_FABRIC_OBSTACLES_H

#include "fabric/fabric.h"

struct session;

struct obstacles {
    struct addr denied; /* the last address on the local network that gave EHOSTUNREACH */
    uint64_t denial_logged_ns;
    struct uuid silent_peer; /* did not answer a relayed handshake; nil: none */
    uint64_t silent_ns;
};

/* Returns true and an address if the system keeps this process from the local network now (base/os/local_network.h). */
bool fabric_local_network_is_denied(struct fabric *f, struct addr *ret);
/* Whether a relayed handshake recently got no answer, and nothing has shown since that relayed sessions work. */
bool fabric_relayed_dials_fail(const struct fabric *f);
/* Whether this build tells the address of a relayed session from a real one. That depends on the system's address layout. */
bool fabric_relay_self_test(const struct fabric *f);

/* --- within the fabric --- */

void obstacles_note_send_error(struct fabric *f, const struct addr *to, int error);
void obstacles_note_silent_peer(struct fabric *f, const struct uuid *id);
void obstacles_note_session(const struct session *ss);

#endif
