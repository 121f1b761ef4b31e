#include "pki/peering.h"

#include "pki/pki_internal.h"

struct pki_key *peering_offer_key(const uint8_t secret[PKI_KEY_BYTES])
{
    uint8_t seed[PKI_HASH_BYTES];
    const struct blob parts[] = {blob_str("rap-peer-offer"), blob_of(secret, PKI_KEY_BYTES)};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), seed);
    struct pki_key *key = pki_key_from_seed(seed);
    pki_wipe(seed, sizeof seed);
    return key;
}

void peering_claim_sign(const struct pki_key *offer_key, const struct peer_claim *claim,
                        struct buf *out)
{
    uint8_t signature[PKI_SIG_BYTES];
    AUTO_BUF(bytes, (size_t)2 * CERT_DER_MAX);
    msg_encode(&peer_claim_desc, claim, &bytes);
    pki_sign(offer_key, PEER_CLAIM_DOMAIN, buf_blob(&bytes), signature);
    msg_encode(&signed_peer_claim_desc,
               &(struct signed_peer_claim){.claim = buf_blob(&bytes),
                                           .signature = blob_of(signature, sizeof signature)},
               out);
}

void peering_item_key(const struct uuid *host_cluster_id, const struct uuid *peer_id,
                      uint8_t ret[PKI_HASH_BYTES])
{
    const struct blob parts[] = {blob_str("peer"),
                                 blob_of(host_cluster_id->b, sizeof host_cluster_id->b),
                                 blob_of(peer_id->b, sizeof peer_id->b)};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), ret);
}

unsigned peering_shard_of(struct blob login)
{
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(login, hash);
    return hash[0] % PEER_SHARDS;
}

int peering_trust_new(struct blob root_der, struct blob record, struct pki_trust **ret,
                      struct errmsg *em)
{
    struct pki_cert root;
    int rc = pki_cert_parse(root_der, &root, em);
    if (rc != 0) {
        return rc;
    }
    struct pki_trust *trust = pki_trust_new(&root.cluster_id);
    rc = pki_trust_set_root(trust, root_der, em);
    if (rc == 0 && record.len > 0) {
        rc = pki_trust_adopt(trust, record, em);
    }
    if (rc != 0) {
        pki_trust_free(trust);
        return rc;
    }
    *ret = trust;
    return 0;
}

struct blob peering_active_root(const struct pki_trust_view *view)
{
    return view->roots[view->roots[0].status == TRUST_ROOT_ACTIVE ? 0 : 1].der;
}
