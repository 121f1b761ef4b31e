/* The keys of a WireGuard gateway. All are derived from stored secrets, so nothing is stored for a device. */
#ifndef RAP_PKI_GATEWAY_KEY_H
#define RAP_PKI_GATEWAY_KEY_H

#include "pki/pki.h"

/* The caller wipes the private key. */
void gateway_key_wireguard(const struct pki_key *secret, uint8_t ret_private[PKI_KEY_BYTES],
                           uint8_t ret_public[PKI_KEY_BYTES]);
/* The same for the peer through which `rap doctor` sends its test packets. */
void gateway_key_probe(const struct pki_key *secret, uint8_t ret_private[PKI_KEY_BYTES],
                       uint8_t ret_public[PKI_KEY_BYTES]);
/* The key with which a node asks for one device's leases. The caller frees it. The node's id keeps the keys of two nodes apart even
 * if the secret was copied. NULL gives the key of a release without gateway groups. */
struct pki_key *gateway_key_delegated(const struct pki_key *secret, const struct uuid *node_id,
                                      const struct uuid *device_id);

#endif
