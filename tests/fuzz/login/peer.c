/* Another cluster. It polls this one as a host, and answers this one's polls as a home cluster. */
#include "fuzz/login/login.h"

#include "base/clock.h"
#include "base/text.h"
#include "lib/pki_fixture.h"
#include "pki/peering.h"
#include "pki/sealed.h"
#include "pki/witness.h"

#define DAY_MS (24LL * 3600 * 1000)
#define URL "https://peer.example"

static struct {
    struct uuid id;
    struct test_ca ca;
    struct pki_key *key, *offer_key;
    struct buf leaf;
} peer;

struct uuid peer_id(void)
{
    return peer.id;
}

/* --- as a host --- */

static void write_signed_claim(struct buf *out)
{
    struct peer_claim claim;
    AUTO_BUF(bytes, TEXT_MAX_BYTES);
    expand_template(PEER_CLAIM, &bytes);
    if (msg_decode(&peer_claim_desc, MSG_LENIENT, buf_blob(&bytes), &claim) == 0) {
        if (blob_equal(claim.root, blob_str(PEER_OWN_ROOT))) {
            claim.root = buf_blob(&peer.ca.root_der);
        }
        peering_claim_sign(peer.offer_key, &claim, out);
    }
}

static void write_poll(struct buf *out)
{
    uint8_t signature[PKI_SIG_BYTES];
    AUTO_BUF(poll, TEXT_MAX_BYTES);
    AUTO_BUF(claim, TEXT_MAX_BYTES);
    AUTO_BUF(encoded, TEXT_MAX_BYTES);
    expand_template(PEER_POLL, &poll);
    pki_sign(peer.key, PEER_POLL_DOMAIN, buf_blob(&poll), signature);
    write_signed_claim(&claim);
    const struct peer_request request = {.poll = buf_blob(&poll),
                                         .signature = blob_of(signature, sizeof signature),
                                         .leaf = buf_blob(&peer.leaf),
                                         .issuer = buf_blob(&peer.ca.issuer_der),
                                         .claim = buf_blob(&claim)};
    msg_encode(&peer_request_desc, &request, &encoded);
    b64url_encode(buf_blob(&encoded), out);
}

static void offer_team(void)
{
    uint8_t public_key[PKI_KEY_BYTES];
    char text[2 * PKI_KEY_BYTES + 1];
    peer.offer_key = cluster_fixed_key("offer");
    pki_key_public(peer.offer_key, public_key);
    hex_encode(public_key, sizeof public_key, text);
    const struct blob offer = cluster_admin(
        "POST /v1/peer-offers {'name':'partner','teams':['ops'],'offer_key':'%s'}", text);
    mp_find_str(offer, "id", text, sizeof text);
    CHECK(uuid_parse(text, &peer.id) == 0);
}

/* --- as a home cluster --- */

void peer_write_authority_set(uint64_t epoch, struct buf *out)
{
    struct witness_member member = {.node_id = peer.ca.authority_id};
    pki_key_public(peer.key, member.public_key);
    witness_set_build(&(struct witness_set){.known = false}, &peer.ca.cluster_id, epoch, &member, 1,
                      out);
}

static void write_anchor(struct buf *out)
{
    AUTO_BUF(set, AUTHORITY_SET_MAX);
    peer_write_authority_set(1, &set);
    const struct peer_anchor anchor = {.peer_id = HOME_PEERING_ID,
                                       .url = blob_str(URL),
                                       .root = buf_blob(&peer.ca.root_der),
                                       .authority_set = buf_blob(&set)};
    msg_encode(&peer_anchor_desc, &anchor, out);
}

static void define_terms(void)
{
    uint8_t signature[PKI_SIG_BYTES];
    AUTO_BUF(anchor, PEER_DOCUMENT_MAX);
    AUTO_BUF(encoded, PEER_DOCUMENT_MAX);
    write_anchor(&anchor);
    const struct peer_terms terms = {.host_cluster_id = server.cluster->member->cluster_id,
                                     .name = blob_str("home"),
                                     .anchor = buf_blob(&anchor),
                                     .signed_at_ms = clock_wall_ms(),
                                     .expires_at_ms = clock_wall_ms() + 20 * DAY_MS,
                                     .stale_after_ms = DAY_MS};
    msg_encode(&peer_terms_desc, &terms, &encoded);
    pki_sign(server.cluster->root_key, PEER_TERMS_DOMAIN, buf_blob(&encoded), signature);
    define_hex("terms", buf_blob(&encoded));
    define_hex("terms-signature", blob_of(signature, sizeof signature));
}

/* What the list of a response must agree with. */
struct signed_state {
    uint8_t shard_hashes[PEER_SHARDS][PKI_HASH_BYTES];
    struct witness_set set;
};

static void sign_roots(struct trust_record record, struct buf *out)
{
    const struct trust_root root = {.der = buf_blob(&peer.ca.root_der),
                                    .status = TRUST_ROOT_ACTIVE};
    const struct pki_key *key = peer.ca.root_key;
    AUTO_BUF(roots, TRUST_RECORD_MAX);
    record.cluster_id = peer.ca.cluster_id;
    record.roots.count = 0;
    msg_list_add(&trust_root_desc, &root, &roots, &record.roots.count);
    record.roots.raw = buf_blob(&roots);
    CHECK(pki_trust_record_sign(&record, &key, 1, out, NULL) == 0);
}

/* The list is the only item of the signed tree. */
static void write_statement(const struct witness_set *set, struct blob list, struct buf *out)
{
    uint8_t key[PKI_HASH_BYTES], value[PKI_HASH_BYTES], root[PKI_HASH_BYTES];
    const struct uuid id = HOME_PEERING_ID;
    const struct blob hash = {.data = root, .len = sizeof root};
    peering_item_key(&server.cluster->member->cluster_id, &id, key);
    pki_sha256(list, value);
    CHECK(merkle_path_root(key, value, blob_of(NULL, 0), root) == 0);
    const struct witness_statement statement = {.version = WITNESS_VERSION,
                                                .cluster_id = peer.ca.cluster_id,
                                                .epoch = set->epoch,
                                                .index = 1,
                                                .root = hash,
                                                .audit_seq = 1,
                                                .audit_head = hash,
                                                .history = hash,
                                                .set_seq = set->seq};
    msg_encode(&witness_statement_desc, &statement, out);
}

static void sign_list(const struct signed_state *state, struct peer_list list, struct buf *out)
{
    uint8_t bytes[PKI_SIG_BYTES];
    AUTO_BUF(encoded, PEER_LIST_MAX);
    AUTO_BUF(statement, WITNESS_STATEMENT_MAX);
    AUTO_BUF(signatures, TEXT_MAX_BYTES);
    list.shard_hashes = blob_of(state->shard_hashes, sizeof state->shard_hashes);
    msg_encode(&peer_list_desc, &list, &encoded);
    write_statement(&state->set, buf_blob(&encoded), &statement);
    struct peer_proof proof = {.statement = buf_blob(&statement), .list = buf_blob(&encoded)};
    witness_sign(peer.key, clock_wall_ms(), proof.statement, bytes);
    const struct witness_signature signature = {.node_id = peer.ca.authority_id,
                                                .signed_at_ms = clock_wall_ms(),
                                                .signature = blob_of(bytes, sizeof bytes)};
    msg_list_add(&witness_signature_desc, &signature, &signatures, &proof.signatures.count);
    proof.signatures.raw = buf_blob(&signatures);
    msg_encode(&peer_proof_desc, &proof, out);
}

/* Replaces the data of a step with its signed form, unless the data does not decode. */
static void add_signed_step(const struct signed_state *state, struct peer_sync step,
                            struct buf *out, uint32_t *count)
{
    struct trust_record record;
    struct peer_list list;
    AUTO_BUF(data, TEXT_MAX_BYTES);
    if (step.step == PEER_STEP_ROOTS &&
        msg_decode(&trust_record_desc, MSG_LENIENT, step.data, &record) == 0) {
        sign_roots(record, &data);
    } else if (step.step == PEER_STEP_SET && step.data.len <= AUTHORITY_SET_MAX) {
        witness_set_sign_root(peer.ca.root_key, step.data, &data);
    } else if (step.step == PEER_STEP_LIST &&
               msg_decode(&peer_list_desc, MSG_LENIENT, step.data, &list) == 0) {
        sign_list(state, list, &data);
    }
    step.data = data.len > 0 ? buf_blob(&data) : step.data;
    msg_list_add(&peer_sync_desc, &step, out, count);
}

static bool read_step(struct mp_reader *r, struct peer_sync *ret)
{
    return msg_decode(&peer_sync_desc, MSG_LENIENT, mp_get_bin(r, TEXT_MAX_BYTES), ret) == 0;
}

/* A peer_response with the steps of PEER_STEPS. */
static void write_signed_response(struct buf *out)
{
    struct signed_state state = {.set = {.epoch = 1, .seq = 1}};
    struct peer_response response = {0};
    struct peer_sync step;
    struct mp_reader r;
    AUTO_BUF(input, TEXT_MAX_BYTES);
    AUTO_BUF(steps, SIZE_MAX);
    expand_template(PEER_STEPS, &input);
    for (mp_reader_init(&r, buf_blob(&input)); read_step(&r, &step);) {
        if (step.step == PEER_STEP_SHARD) {
            pki_sha256(step.data, state.shard_hashes[step.shard % PEER_SHARDS]);
        } else if (step.step == PEER_STEP_SET) {
            (void)witness_set_read(step.data, &state.set, NULL);
        }
    }
    mp_reader_init(&r, buf_blob(&input));
    while (response.steps.count < PEER_STEPS_MAX && read_step(&r, &step)) {
        add_signed_step(&state, step, &steps, &response.steps.count);
    }
    response.steps.raw = buf_blob(&steps);
    msg_encode(&peer_response_desc, &response, out);
}

void peer_write_poll_output(struct buf *out)
{
    uint8_t recipient[PKI_KEY_BYTES];
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(response, TEXT_MAX_BYTES);
    AUTO_BUF(sealed, SIZE_MAX);
    AUTO_BUF(text, SIZE_MAX);
    expand_template(PEER_RESPONSE, &response);
    pki_key_public(server.cluster->key, recipient);
    CHECK(sealed_make(recipient, buf_blob(&response), &sealed) == 0);
    b64url_encode(buf_blob(&sealed), &text);
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "sealed", buf_cstr(&text));
    mp_doc_end(&w, &d);
}

void peer_create(void)
{
    test_ca_init(&peer.ca, 1, 2);
    peer.key = cluster_fixed_key("peer");
    struct pki_cert leaf = test_leaf_spec(&peer.ca, 2, peer.key);
    leaf.authority = true;
    test_issue(&peer.ca, &leaf, &peer.leaf);
    offer_team();
    define_function("poll", write_poll);
    define_function("signed-response", write_signed_response);
    define_terms();
}
