/* Where authorities serve the HTTPS API. Each node reports that in its facts, as api_address and api_url_address. */
#ifndef RAP_AUTHORITY_NOUN_API_ADDRESS_H
#define RAP_AUTHORITY_NOUN_API_ADDRESS_H

#include "authority/state/fsm_impl.h"
#include "wire/messages/peer_msg.h"
#include "base/net/addr.h"
#include "wire/token.h"

/* Writes the fields api_addresses and api_single_authority of GET /v1/person. */
void api_addresses_put(struct fsm *f, struct mp_writer *w, struct mp_doc *d);
/* "HOST:PORT,...", or "". Voters come first. Replicas store the result, so it changes only with a new level. */
int api_addresses_for_peers(struct db *db, char ret[PEER_ADDRESSES_MAX + 1]);
/* The HTTPS addresses for a join token, as many as fit; "" if a host can derive them from the UDP addresses `authorities`. */
void api_addresses_for_token(struct db *db, const char *authorities, char ret[TOKEN_HTTPS_MAX + 1]);

struct api_addresses_of_node {
    char direct[HOSTPORT_MAX + 1], by_url[HOSTPORT_MAX + 1]; /* "": none */
};
void api_addresses_of_node(struct db *db, const char *node_id, struct api_addresses_of_node *ret);
/* Whether the node's last report came over the HTTPS fallback. */
bool node_uses_https_fallback(struct db *db, const struct uuid *node_id);

#endif
