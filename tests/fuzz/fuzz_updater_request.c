#include "fuzz/fuzz.h"
#include "lib/pki_fixture.h"
#include "lib/releases.h"

#include "agent/update/anchor.h"
#include "agent/update/updater.h"
#include "wire/node_msg.h"

#define FLOOR 60

static int verify(struct blob in, struct anchor *anchor, struct updater_plan *ret)
{
    const struct build package = {.number = 50, .system = "debian12-amd64"};
    struct errmsg em = ERRMSG_INIT;
    const int rc = updater_verify(in, &package, anchor, ret, &em);
    CHECK(rc == 0 || em.text[0] != '\0');
    fuzz_observe("%s", rc == 0 ? "accepted" : em.text);
    return rc;
}

/* A request of a compromised daemon to the privileged updater. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct blob in = blob_of(data, size);
    struct anchor anchor = {.root = {1}, .keys_seq = 1, .floor = FLOOR};
    struct updater_request request;
    struct updater_plan plan;
    memset(&anchor.cluster_id, 1, sizeof anchor.cluster_id); /* as in the seed */
    /* No input has the key of this root, so nothing is accepted and the anchor stays. */
    CHECK(verify(in, &anchor, &plan) != 0);
    CHECK(anchor.root[0] == 1 && anchor.trust_seq == 0 && anchor.keys_seq == 1);
    fuzz_round_trip(&updater_request_desc, MSG_LENIENT, in);
    /* With the request's own root, the seed passes its signatures and reaches the remaining checks. */
    if (msg_decode(&updater_request_desc, MSG_LENIENT, in, &request) == 0 &&
        request.root_key.len > 0) {
        pki_fingerprint(request.root_key.data, anchor.root);
        CHECK(verify(in, &anchor, &plan) != 0 || (plan.number >= FLOOR && plan.floor >= FLOOR));
        CHECK(anchor.keys_seq >= 1);
    }
    return 0;
}

void fuzz_generate_seeds(void)
{
    struct signers s;
    struct test_ca ca;
    struct buf keys, release, roots, trust, out;
    uint8_t root_key[PKI_KEY_BYTES];
    signers_init(&s);
    test_ca_init(&ca, 1, 2);
    pki_key_public(ca.root_key, root_key);
    signers_name(&s, ca.root_key, &ca.cluster_id, 1, 3, 2, &keys);
    signers_release(&s, 0, 2, "1.0", 100, 70, &release);
    buf_init(&roots, TRUST_RECORD_MAX);
    buf_init(&trust, TRUST_SIGNED_MAX);
    buf_init(&out, UPDATER_REQUEST_MAX);
    struct trust_record record = {.seq = 1, .cluster_id = ca.cluster_id, .issued_at_ms = 1};
    msg_list_add(&trust_root_desc, &(struct trust_root){buf_blob(&ca.root_der), TRUST_ROOT_ACTIVE},
                 &roots, &record.roots.count);
    record.roots.raw = buf_blob(&roots);
    const struct pki_key *root = ca.root_key;
    CHECK(pki_trust_record_sign(&record, &root, 1, &trust, NULL) == 0);
    msg_encode(&updater_request_desc,
               &(struct updater_request){buf_blob(&trust), blob_of(root_key, sizeof root_key),
                                         buf_blob(&keys), buf_blob(&release), true, false, false},
               &out);
    fuzz_seed("offer", buf_blob(&out), "accepted");
    struct buf *const bufs[] = {&keys, &release, &roots, &trust, &out};
    for (size_t i = 0; i < ARRAY_SIZE(bufs); i++) {
        buf_fini(bufs[i]);
    }
    test_ca_fini(&ca);
    signers_fini(&s);
}
