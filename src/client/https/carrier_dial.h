/* Opens the WebSocket of a carrier, on the carrier's thread. */
#ifndef RAP_CLIENT_HTTPS_CARRIER_DIAL_H
#define RAP_CLIENT_HTTPS_CARRIER_DIAL_H

#include "client/https/carrier.h"
#include "client/https/carrier_upgrade.h"

struct carrier_user {
    const char *target; /* of the upgrade request */
    void *data;
    /* Uses the WebSocket until it ends. May be NULL. */
    void (*carry)(void *data, const struct carrier_link *link);
};

/* Races the addresses of c->plan and updates c->report. Returns when the connection has ended, when all addresses have failed,
 * or when the pipe is closed. */
void carrier_dial(struct carrier *c, const struct carrier_user *user);

#endif
