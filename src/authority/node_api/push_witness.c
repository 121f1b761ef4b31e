/* What goes with a configuration so that a node can check that a majority decided it (decision 0008):
 * statement and signatures, the two paths, the authority sets the node has not seen, the proof that
 * the audit only grew. */
#include "authority/nouns/membership/authority_set.h"
#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "authority/audit_archive/archiving.h"

bool push_is_ready(struct authority *a, uint64_t node_config)
{
    const struct witness_set *set = fsm_authority_set(a->fsm);
    const struct witnessed *d = &a->serve->witness.done;
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    return state_is_known(a) && d->have && d->what.set_seq == set->seq &&
           pos.config_index <= d->what.index && node_config <= d->what.index;
}

static bool is_item(const struct merkle *t, const uint8_t key[PKI_HASH_BYTES],
                    const uint8_t value[PKI_HASH_BYTES])
{
    const uint8_t *signed_value = merkle_get(t, key);
    return signed_value != NULL && memcmp(signed_value, value, PKI_HASH_BYTES) == 0;
}

bool push_is_decided(const struct authority *a, const struct config_body *b,
                     const uint8_t fingerprint[PKI_HASH_BYTES], struct blob body)
{
    uint8_t key[PKI_HASH_BYTES];
    uint8_t value[PKI_HASH_BYTES];
    uint8_t config[PKI_HASH_BYTES];
    const struct merkle *t = a->serve->witness.done.tree;
    if (witness_part_hash(body, WITNESS_CLUSTER_PART, value) != 0 ||
        witness_part_hash(body, WITNESS_NODE_PART, config) != 0) {
        return false;
    }
    witness_cluster_key(key);
    bool cluster = is_item(t, key, value);
    witness_node_key(&b->node_id, key);
    witness_node_value(&(struct node_leaf){.node_id = b->node_id,
                                           .fingerprint = blob_of(fingerprint, PKI_HASH_BYTES),
                                           .membership_status = b->membership_status,
                                           .config = blob_of(config, sizeof config)},
                       value);
    return cluster && is_item(t, key, value);
}

int push_put_witness(struct authority *a, const struct uuid *node_id,
                     const struct config_held *held, struct buf *out, struct errmsg *em)
{
    const struct witnessed *d = &a->serve->witness.done;
    uint8_t key[PKI_HASH_BYTES];
    struct buf cluster_path;
    struct buf node_path;
    struct buf links;
    struct buf proof;
    buf_init(&cluster_path, MERKLE_PATH_WIRE_MAX);
    buf_init(&node_path, MERKLE_PATH_WIRE_MAX);
    buf_init(&links, CONFIG_WITNESS_MAX);
    buf_init(&proof, HISTORY_PROOF_WIRE_MAX);
    struct config_witness msg = {
        .statement = buf_blob(&d->statement),
        .signatures = {.raw = buf_blob(&d->signatures), .count = d->count},
    };
    witness_cluster_key(key);
    int rc = merkle_path(d->tree, key, &cluster_path);
    if (rc == 0) {
        witness_node_key(node_id, key);
        rc = merkle_path(d->tree, key, &node_path);
    }
    if (rc != 0) {
        (void)errmsg_set(em, rc, "the state that the authorities signed does not include the node");
    } else {
        const struct witness_set *set = fsm_authority_set(a->fsm);
        bool same = held->set_epoch == set->epoch && held->set_seq <= set->seq;
        if (!same || held->set_seq < set->seq) {
            msg.links = authority_set_links(
                a->fsm, authority_set_first_link(a->fsm, same ? held->set_seq : 0), &links);
        }
        rc = links.err != 0 || msg.links.count > AUTHORITY_SET_LINKS_MAX
                 ? errmsg_set(em, -ERR_TOO_LARGE,
                              "the node is %u authority sets behind (changes to the list of "
                              "trusted authorities), which is more than a signed configuration can "
                              "carry; run `rap authority anchor` with the root key",
                              msg.links.count)
                 : 0;
    }
    const struct history *part = NULL;
    bool proves = held->audit_seq > 0 && held->audit_seq <= d->what.audit_seq;
    uint64_t at;
    /* The state has moved on while no quorum signed it, and no longer holds the hashes for this statement. */
    if (rc == 0 && proves &&
        (d->what.audit_seq < fsm_history(a->fsm)->sealed ||
         d->what.audit_seq > fsm_history(a->fsm)->size)) {
        rc = errmsg_set(em, -ERR_BUSY, "the authorities have not yet signed the current state");
    }
    if (rc == 0 && proves && history_needs_part(fsm_history(a->fsm), held->audit_seq, &at)) {
        rc = archiving_part(a, at, &part, em);
        if (rc != 0 && held->set_epoch < d->what.epoch) {
            proves = false; /* who comes from an earlier epoch asks for no proof */
            rc = 0;
        }
    }
    if (rc == 0 && proves) {
        history_prove(fsm_history(a->fsm), part, held->audit_seq, d->what.audit_seq, &proof);
        msg.history_from = held->audit_seq;
    }
    if (rc == 0) {
        msg.cluster_path = buf_blob(&cluster_path);
        msg.node_path = buf_blob(&node_path);
        msg.history_proof = buf_blob(&proof);
        msg_encode(&config_witness_desc, &msg, out);
        rc = out->err;
    }
    buf_fini(&cluster_path);
    buf_fini(&node_path);
    buf_fini(&links);
    buf_fini(&proof);
    return rc;
}
