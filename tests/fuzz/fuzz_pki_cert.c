/* A certificate, and a chain: certificates one after another, each with two bytes of length. */
#include "fuzz/fuzz.h"
#include "lib/pki_fixture.h"

#include "pki/pki.h"

#define NOW_MS 1800000000000LL

static void one(struct blob der)
{
    struct pki_cert c;
    struct errmsg em;
    if (pki_cert_parse(der, &c, &em) == 0) {
        fuzz_observe("parsed");
        CHECK(der.len <= CERT_DER_MAX);
        CHECK((c.serial[0] & 0x80) == 0);
        CHECK(c.not_before_ms >= 0 && c.not_before_ms < c.not_after_ms);
        CHECK(!uuid_is_nil(&c.cluster_id));
        CHECK(uuid_is_nil(&c.node_id) == (c.kind == PKI_ROOT));
    }
}

static void chain(struct blob in)
{
    struct blob certs[CHAIN_MAX];
    size_t count = 0;
    while (count < CHAIN_MAX && in.len >= 2) {
        size_t n = (size_t)in.data[0] << 8 | in.data[1];
        n = n < in.len - 2 ? n : in.len - 2;
        certs[count++] = blob_of(in.data + 2, n);
        in = blob_of(in.data + 2 + n, in.len - 2 - n);
    }
    if (count == 0) {
        return;
    }
    /* Trust whatever root is shown, so that the rest of the checks is reached. */
    struct pki_cert root;
    struct pki_identity id;
    struct errmsg em;
    if (pki_cert_parse(certs[count - 1], &root, &em) != 0) {
        return;
    }
    struct pki_trust *t = pki_trust_new(&root.cluster_id);
    pki_trust_set_pin(t, root.fingerprint);
    if (pki_chain_verify(t, certs, count, NOW_MS, &id, &em) == 0) {
        fuzz_observe("verified");
        CHECK(uuid_equal(&id.cluster_id, &root.cluster_id));
        CHECK(!id.authority || uuid_equal(&id.node_id, &id.issuer_id));
    }
    pki_trust_free(t);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    one(blob_of(data, size));
    chain(blob_of(data, size));
    return 0;
}

static void add_sized(struct buf *out, struct blob der)
{
    const uint8_t head[] = {(uint8_t)(der.len >> 8), (uint8_t)der.len};
    buf_add(out, head, sizeof head);
    buf_add(out, der.data, der.len);
}

void fuzz_generate_seeds(void)
{
    struct test_ca ca;
    struct buf leaf;
    struct buf out;
    test_ca_init(&ca, 1, 2);
    struct pki_key *k = pki_key_generate();
    struct pki_cert spec = test_leaf_spec(&ca, 2, k);
    spec.authority = true;
    test_issue(&ca, &spec, &leaf);
    buf_init(&out, 65536);

    fuzz_seed("root", buf_blob(&ca.root_der), "parsed");
    fuzz_seed("issuer", buf_blob(&ca.issuer_der), "parsed");
    fuzz_seed("leaf", buf_blob(&leaf), "parsed");
    add_sized(&out, buf_blob(&leaf));
    add_sized(&out, buf_blob(&ca.issuer_der));
    add_sized(&out, buf_blob(&ca.root_der));
    fuzz_seed("chain", buf_blob(&out), "verified");

    buf_fini(&out);
    buf_fini(&leaf);
    pki_key_free(k);
    test_ca_fini(&ca);
}
