/* Signed configurations, and the proofs of membership that nodes derive from them. The first byte of an input is an
 * enum input_kind. All keys are fixed. */
#include "fuzz/fuzz.h"
#include "fuzz/support/authority/parts.h"

#include "agent/config.h"
#include "agent/leaf_proof.h"
#include "lib/fake_witness.h"

#define EVENTS_SEEN 40

enum input_kind {
    WHOLE_MESSAGE,
    BODY,       /* an authority signs it; 32 bytes of 0xaa stand for the fingerprint of its CA */
    WITNESS,    /* a config_witness for a valid body; the target renews its signatures */
    LEAF_PROOF, /* likewise */
    KIND_COUNT
};

static struct fake_cluster cluster;
static struct fake_node authorities[FAKE_MEMBERS];
static struct fake_witness quorum;
static struct buf valid_bytes = {.max = CONFIG_SIGNED_MAX};

/* Ids of the stored corpus. */
static const struct uuid cluster_id = {.b = {0x01, 0x8f, 1}};
static const struct uuid node_id = {.b = {0x01, 0x8f, 2}};

static void write_config(struct fake_witness signers, struct buf *out)
{
    struct fake_config config;
    fake_config_init(&config, &cluster, &authorities[0], &node_id, 10, FAKE_NOW_MS);
    fake_witness_sign(&signers, &config, out);
}

static struct signed_config decode_config(const struct buf *bytes)
{
    struct signed_config config;
    CHECK(msg_decode(&signed_config_desc, MSG_STRICT, buf_blob(bytes), &config) == 0);
    return config;
}

static void setup(void)
{
    const struct fake_node *members[FAKE_MEMBERS];
    if (valid_bytes.len > 0) {
        return;
    }
    fixed_random_restart(0);
    fake_cluster_init_as(&cluster, &cluster_id, FAKE_NOW_MS);
    for (size_t i = 0; i < FAKE_MEMBERS; i++) {
        const struct uuid id = {.b = {0x01, 0x8f, (uint8_t)(3 + i)}};
        fake_node_init_as(&authorities[i], &cluster, &id, true, FAKE_NOW_MS);
        members[i] = &authorities[i];
    }
    fake_witness_init(&quorum, &cluster, members, (uint8_t[PKI_HASH_BYTES]){0}, FAKE_NOW_MS);
    quorum.history_from = EVENTS_SEEN;
    write_config(quorum, &valid_bytes);
}

/* A node derives the proof of its membership from each configuration that it accepts. */
static int write_leaf_proof(struct blob config, struct buf *out)
{
    struct mp_list links = {0};
    AUTO_BUF(raw_links, CONFIG_SIGNED_MAX);
    (void)leaf_proof_links(config, &links, &raw_links);
    return leaf_proof_make(config, quorum.fingerprint, links, out);
}

static void check_after(struct blob bytes, uint64_t events_seen)
{
    struct config *c = NULL;
    struct config_expect e = {.trust = cluster.trust,
                              .cluster_id = cluster_id,
                              .node_id = node_id,
                              .now_ms = FAKE_NOW_MS,
                              .epoch = 1,
                              .audit_seq = events_seen};
    struct errmsg em = ERRMSG_INIT;
    history_root(&quorum.history, EVENTS_SEEN, e.history);
    int rc = config_verify(bytes, &e, &c, &em);
    fuzz_observe("%s", rc == 0 ? "accepted" : em.text);
    CHECK((rc == 0) == (c != NULL));
    CHECK((rc == 0) == (em.text[0] == '\0'));
    if (rc == 0) {
        CHECK(c->body.epoch <= INT64_MAX && c->body.config_version <= INT64_MAX);
        CHECK(c->body.expires_at_ms > FAKE_NOW_MS);
        AUTO_BUF(proof, SIZE_MAX);
        CHECK(write_leaf_proof(bytes, &proof) == 0);
        (void)config_has_role(c, "relay-node");
        (void)config_revokes(c, authorities[0].fingerprint);
    }
    config_free(c);
}

static void check(struct blob bytes)
{
    check_after(bytes, EVENTS_SEEN);
}

static void check_body(struct blob in)
{
    uint8_t placeholder[PKI_HASH_BYTES];
    uint8_t *body = memcpy(xmalloc(in.len + 1), in.data, in.len);
    uint32_t count = 0;
    AUTO_BUF(signatures, CONFIG_MAX_BYTES);
    AUTO_BUF(bytes, SIZE_MAX);
    memset(placeholder, 0xaa, sizeof placeholder);
    uint8_t *at = memmem(body, in.len, placeholder, sizeof placeholder);
    if (at != NULL) {
        memcpy(at, authorities[0].issuer_fingerprint, PKI_HASH_BYTES);
    }
    in.data = body;
    struct config_body decoded;
    AUTO_BUF(audited, 2 * CONFIG_MAX_BYTES);
    /* A quorum cannot sign a body without a position in the audit log, and the stored corpus has none. */
    if (msg_decode(&config_body_desc, MSG_LENIENT, in, &decoded) == 0 && decoded.audit_seq == 0) {
        static const uint8_t head[PKI_HASH_BYTES];
        decoded.audit_seq = 1;
        decoded.audit_head = blob_of(head, sizeof head);
        msg_encode(&config_body_desc, &decoded, &audited);
        in = buf_blob(&audited);
    }
    fake_signature(&authorities[0], CONFIG_SIGN_DOMAIN, in, &signatures, &count);
    fake_signed(in, buf_blob(&signatures), count, &bytes);
    fake_add_quorum(&cluster, quorum.fingerprint, &bytes);
    check_after(buf_blob(&bytes), 0);
    free(body);
}

/* The authorities sign in their order, each with the time that the input states. Both views point into `message`. */
static void renew_signatures(struct buf *message, struct blob statement, struct mp_list signatures)
{
    struct witness_signature s;
    struct mp_reader r;
    mp_reader_init(&r, signatures.raw);
    for (size_t i = 0; i < FAKE_MEMBERS; i++) {
        const struct blob item = mp_get_bin(&r, WITNESS_STATEMENT_MAX);
        if (msg_decode(&witness_signature_desc, MSG_LENIENT, item, &s) == 0) {
            witness_sign(authorities[i].key, s.signed_at_ms, statement,
                         message->data + (s.signature.data - message->data));
        }
    }
}

static void check_witness(struct blob in)
{
    struct signed_config config = decode_config(&valid_bytes);
    struct config_witness witness;
    AUTO_BUF(copy, SIZE_MAX);
    AUTO_BUF(bytes, SIZE_MAX);
    buf_add(&copy, in.data, in.len);
    config.witness = buf_blob(&copy);
    if (msg_decode(&config_witness_desc, MSG_LENIENT, config.witness, &witness) == 0) {
        renew_signatures(&copy, witness.statement, witness.signatures);
    }
    msg_encode(&signed_config_desc, &config, &bytes);
    check(buf_blob(&bytes));
}

static void check_leaf_proof(struct blob in)
{
    const struct leaf_expect e = {
        .cluster_id = cluster_id, .node_id = node_id, .set = &quorum.set, .now_ms = FAKE_NOW_MS};
    struct errmsg em = ERRMSG_INIT;
    struct leaf_proof proof;
    AUTO_BUF(copy, SIZE_MAX);
    buf_add(&copy, in.data, in.len);
    if (msg_decode(&leaf_proof_desc, MSG_LENIENT, buf_blob(&copy), &proof) == 0) {
        renew_signatures(&copy, proof.statement, proof.signatures);
    }
    const int rc = leaf_proof_check(buf_blob(&copy), &e, &em);
    fuzz_observe("%s", rc == 0 ? "accepted" : err_slug(rc));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const checks[KIND_COUNT])(struct blob in) = {[WHOLE_MESSAGE] = check,
                                                               [BODY] = check_body,
                                                               [WITNESS] = check_witness,
                                                               [LEAF_PROOF] = check_leaf_proof};
    setup();
    if (size > 0 && size <= CONFIG_MAX_BYTES) {
        checks[data[0] % KIND_COUNT](blob_of(data + 1, size - 1));
    }
    return 0;
}

/* --- seeds --- */

static void seed_witness(const char *name, struct fake_witness signers, const char *expected)
{
    AUTO_BUF(bytes, CONFIG_SIGNED_MAX);
    AUTO_BUF(input, CONFIG_SIGNED_MAX);
    write_config(signers, &bytes);
    const struct blob witness = decode_config(&bytes).witness;
    buf_add(&input, &(uint8_t){WITNESS}, 1);
    buf_add(&input, witness.data, witness.len);
    fuzz_seed(name, buf_blob(&input), expected);
}

static void seed_leaf_proof(const char *name, struct fake_witness signers, const char *expected)
{
    AUTO_BUF(bytes, CONFIG_SIGNED_MAX);
    AUTO_BUF(input, CONFIG_SIGNED_MAX);
    write_config(signers, &bytes);
    buf_add(&input, &(uint8_t){LEAF_PROOF}, 1);
    CHECK(write_leaf_proof(buf_blob(&bytes), &input) == 0);
    fuzz_seed(name, buf_blob(&input), expected);
}

static void seed_body(void)
{
    struct fake_config config;
    AUTO_BUF(input, CONFIG_MAX_BYTES);
    fake_config_init(&config, &cluster, &authorities[0], &node_id, 10, FAKE_NOW_MS);
    buf_add(&input, &(uint8_t){BODY}, 1);
    fake_body(&config, &input);
    fuzz_seed("body", buf_blob(&input), "accepted");
}

void fuzz_generate_seeds(void)
{
    setup();
    seed_body();
    struct fake_witness extreme_time = quorum, other_index = quorum, other_set = quorum,
                        other_root = quorum, no_node_path = quorum, other_history = quorum;
    extreme_time.signed_at_ms = INT64_MIN; /* once overflowed a subtraction */
    other_index.index = 9;
    other_set.set_seq = 2;
    other_root.other_root = true;
    no_node_path.no_node_path = true;
    other_history.history_from = 1;

    seed_witness("witness", quorum, "accepted");
    seed_witness("witness-extreme-time", extreme_time, "expires later");
    seed_witness("witness-other-index", other_index, "log index");
    seed_witness("witness-other-root", other_root, "cluster section");
    seed_witness("witness-no-node-path", no_node_path, "node section");
    seed_witness("witness-other-history", other_history, "proof starts at 1 ");
    seed_leaf_proof("proof", quorum, "accepted");
    seed_leaf_proof("proof-extreme-time", extreme_time, "expired");
    seed_leaf_proof("proof-other-set", other_set, "not_witnessed");
    seed_leaf_proof("proof-other-root", other_root, "bad_proof");
}
