#include "lib/fsm_signed.h"

#include "wire/node_msg.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

int fsm_signed_setup(void **state)
{
    struct fsm_signed *x = xcalloc(1, sizeof *x);
    struct pki_cert root;
    struct buf cert;
    uint8_t serial[16] = {1};
    uint8_t issuer[32];
    char issuer_der[32];
    fsm_world_init_empty(&x->w);
    test_ca_init(&x->ca, 1, 2);
    assert_int_equal(pki_cert_parse(buf_blob(&x->ca.root_der), &root, NULL), 0);
    memcpy(x->root_key, root.public_key, sizeof x->root_key);
    x->key = test_key_borrow();
    x->self.node_id = x->ca.authority_id;
    pki_key_public(x->key, x->self.public_key);
    pki_fingerprint(x->self.public_key, x->self.fingerprint);
    fsm_fake_issuer_fingerprint(1, issuer);
    buf_init(&cert, CMD_CERT_MAX);
    msg_encode(&cmd_cert_desc,
               &(struct cmd_cert){.der = blob_str("leaf"),
                                  .serial = blob_of(serial, sizeof serial),
                                  .not_before_ms = FSM_T0,
                                  .not_after_ms = FSM_T0 + PKI_LEAF_LIFE_MS,
                                  .public_key = blob_of(x->self.public_key, 32),
                                  .fingerprint = blob_of(x->self.fingerprint, 32),
                                  .issuer_der = fsm_fake_issuer(1, issuer_der)},
               &cert);
    struct cmd c = fsm_envelope(&x->w, CMD_CLUSTER_INIT);
    c.actor_kind = blob_str(ACTOR_OWNER);
    assert_int_equal(fsm_do_cmd(&x->w, c,
                                &(struct cluster_init){
                                    .cluster_id = x->ca.cluster_id,
                                    .name = blob_str("lab"),
                                    .root_der = buf_blob(&x->ca.root_der),
                                    .root_fingerprint = blob_of(root.fingerprint, 32),
                                    .node_id = x->self.node_id,
                                    .node_name = blob_str("seed"),
                                    .address = blob_str("127.0.0.1:7401"),
                                    .cert = buf_blob(&cert),
                                    .issuer_fingerprint = blob_of(issuer, sizeof issuer),
                                }),
                     0);
    buf_fini(&cert);
    *state = x;
    return 0;
}

int fsm_signed_teardown(void **state)
{
    struct fsm_signed *x = *state;
    test_key_return(x->key);
    test_ca_fini(&x->ca);
    fsm_world_fini(&x->w);
    free(x);
    return 0;
}

int fsm_signed_propose(struct fsm_signed *x, const struct witness_set *held, uint64_t epoch,
                       const struct witness_member *m, size_t n, const struct pki_key *signer,
                       const struct uuid *signer_id)
{
    struct buf statement;
    struct buf list;
    struct buf bytes;
    uint32_t count = 0;
    uint8_t sig[PKI_SIG_BYTES];
    buf_init(&statement, AUTHORITY_SET_MAX);
    buf_init(&list, SIGNED_SET_MAX);
    buf_init(&bytes, SIGNED_SET_MAX);
    witness_set_build(held, &x->ca.cluster_id, epoch, m, n, &statement);
    pki_sign(signer, AUTHORITY_SET_SIGN_DOMAIN, buf_blob(&statement), sig);
    msg_list_add(
        &set_signature_desc,
        &(struct set_signature){.node_id = *signer_id, .signature = blob_of(sig, sizeof sig)},
        &list, &count);
    msg_encode(&signed_set_desc,
               &(struct signed_set){.statement = buf_blob(&statement),
                                    .signatures = {.raw = buf_blob(&list), .count = count}},
               &bytes);
    int rc = fsm_do(&x->w, CMD_AUTHORITY_SET_NEXT,
                    &(struct authority_set_next){.signed_set = buf_blob(&bytes)});
    buf_fini(&statement);
    buf_fini(&list);
    buf_fini(&bytes);
    return rc;
}

void fsm_signed_begin(struct fsm_signed *x)
{
    fsm_world_raise(&x->w);
    assert_int_equal(fsm_signed_propose(x, &(struct witness_set){.known = false}, 1, &x->self, 1,
                                        x->ca.root_key, &UUID_NIL),
                     0);
}
