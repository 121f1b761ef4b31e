/* The keys, hashes and trust roots of a peering (wire/messages/peer_msg.h). */
#ifndef RAP_PKI_PEERING_H
#define RAP_PKI_PEERING_H

#include "pki/pki.h"
#include "wire/messages/peer_msg.h"

/* The key that an offer's secret stands for. The home cluster stores only its public half. */
struct pki_key *peering_offer_key(const uint8_t secret[PKI_KEY_BYTES]);
/* Appends a signed_peer_claim. */
void peering_claim_sign(const struct pki_key *offer_key, const struct peer_claim *claim,
                        struct buf *out);
/* The key of a peering's list in the home cluster's signed tree. */
void peering_item_key(const struct uuid *host_cluster_id, const struct uuid *peer_id,
                      uint8_t ret[PKI_HASH_BYTES]);
unsigned peering_shard_of(struct blob login);
/* The roots of another cluster: its active root and, unless `record` is empty, the roots that this signed_trust lists.
 * The caller frees *ret. */
int peering_trust_new(struct blob root_der, struct blob record, struct pki_trust **ret,
                      struct errmsg *em);
/* The certificate of the active root in a verified record. */
struct blob peering_active_root(const struct pki_trust_view *view);

#endif
