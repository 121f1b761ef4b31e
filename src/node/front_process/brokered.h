/* Requests of the HTTPS process to the daemon's broker. Each function waits for the answer. */
#ifndef RAP_NODE_FRONT_PROCESS_BROKERED_H
#define RAP_NODE_FRONT_PROCESS_BROKERED_H

#include "admin/server/offers.h"
#include "fabric/https/https.h"
#include "fabric/https/tls_verify.h"
#include "node/front/protocol.h"

int brokered_settings(struct front_settings *ret);
https_sign brokered_sign;
/* Reads the file that an external ACME client has written for the token. */
int brokered_challenge(struct blob token, struct buf *out);
tls_verify_cas brokered_cas;
extern const struct offers_reader brokered_offers;
/* These two are members of struct http_daemon. */
int brokered_relay(const struct addr *client);
int brokered_node(void);

#endif
