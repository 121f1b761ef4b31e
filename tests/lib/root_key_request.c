#include "lib/root_key_request.h"

#include "lib/peer_fixture.h"
#include "pki/statement.h"
#include "pki/witness.h"
#include "wire/node_msg.h"

#include <setjmp.h>

#include <cmocka.h>

/* Numbers for fsm_fake. */
enum { SEED = 1, SECOND_AUTHORITY = 70, LEAVING = 71, CANDIDATE = 72 };
#define SPLIT_ID_KIND 91

struct signing {
    struct fsm_world *w;
    const struct root_keys *keys;
    const struct test_ca *signer;
};

void root_keys_init(struct root_keys *keys)
{
    test_ca_init(&keys->owner, 1, 2);
    test_ca_init(&keys->forger, 1, 2);
    test_ca_init(&keys->split, 3, 4);
}

void root_keys_fini(struct root_keys *keys)
{
    test_ca_fini(&keys->owner);
    test_ca_fini(&keys->forger);
    test_ca_fini(&keys->split);
}

static void key_fingerprint(const struct pki_key *key, uint8_t ret[PKI_HASH_BYTES])
{
    uint8_t public_key[PKI_KEY_BYTES];
    pki_key_public(key, public_key);
    pki_fingerprint(public_key, ret);
}

static int apply_as_owner(const struct signing *s, uint64_t kind, const void *body)
{
    struct cmd c = fsm_envelope(s->w, kind);
    c.actor_kind = blob_str(ACTOR_OWNER);
    return fsm_do_cmd(s->w, c, body);
}

/* --- authorities and roots --- */

static struct pki_cert cert_spec(const struct signing *s, const struct uuid *node_id)
{
    struct pki_cert spec = {.cluster_id = s->keys->owner.cluster_id,
                            .node_id = *node_id,
                            .not_before_ms = TEST_NOW_MS - PKI_BACKDATE_MS,
                            .not_after_ms = TEST_NOW_MS + PKI_LEAF_LIFE_MS};
    test_serial(spec.serial);
    return spec;
}

/* Initialises `out`. */
static void certify_ca(const struct signing *s, const struct uuid *node_id,
                       const struct pki_key *ca_key, struct buf *out)
{
    struct pki_cert spec = cert_spec(s, node_id);
    spec.kind = PKI_ISSUER;
    pki_key_public(ca_key, spec.public_key);
    buf_init(out, CERT_DER_MAX);
    assert_int_equal(
        pki_cert_issue(&spec, s->signer->root_key, buf_blob(&s->signer->root_der), out, NULL), 0);
}

static int add_authority(const struct signing *s, uint32_t number, const struct pki_key *ca_key)
{
    uint8_t ca_fingerprint[PKI_HASH_BYTES];
    struct fsm_fake node;
    struct buf ca, leaf, cert;
    fsm_fake(number, &node);
    key_fingerprint(ca_key, ca_fingerprint);
    certify_ca(s, &node.id, ca_key, &ca);
    struct pki_cert spec = cert_spec(s, &node.id);
    spec.kind = PKI_LEAF;
    spec.authority = true;
    memcpy(spec.public_key, node.public_key, PKI_KEY_BYTES);
    buf_init(&leaf, CERT_DER_MAX);
    assert_int_equal(pki_cert_issue(&spec, ca_key, buf_blob(&ca), &leaf, NULL), 0);
    buf_init(&cert, CMD_CERT_MAX);
    msg_encode(&cmd_cert_desc,
               &(struct cmd_cert){.der = buf_blob(&leaf),
                                  .serial = blob_of(spec.serial, sizeof spec.serial),
                                  .not_before_ms = spec.not_before_ms,
                                  .not_after_ms = spec.not_after_ms,
                                  .public_key = blob_of(node.public_key, PKI_KEY_BYTES),
                                  .fingerprint = blob_of(node.fingerprint, PKI_HASH_BYTES),
                                  .issuer_der = buf_blob(&ca)},
               &cert);
    const struct authority_add body = {
        .node_id = node.id,
        .address = blob_str("192.0.2.7:7400"),
        .issuer_der = buf_blob(&ca),
        .issuer_fingerprint = blob_of(ca_fingerprint, sizeof ca_fingerprint),
        .cert = buf_blob(&cert)};
    const int rc = apply_as_owner(s, CMD_AUTHORITY_ADD, &body);
    buf_fini(&ca);
    buf_fini(&leaf);
    buf_fini(&cert);
    return rc;
}

static int add_candidate(const struct signing *s)
{
    return add_authority(s, CANDIDATE, s->keys->forger.issuer_key);
}

static int renew_second_authority(const struct signing *s)
{
    uint8_t ca_fingerprint[PKI_HASH_BYTES], root_id[PKI_HASH_BYTES];
    struct fsm_fake node;
    struct buf ca;
    fsm_fake(SECOND_AUTHORITY, &node);
    key_fingerprint(s->keys->owner.issuer_key, ca_fingerprint);
    key_fingerprint(s->keys->owner.root_key, root_id);
    certify_ca(s, &node.id, s->keys->owner.issuer_key, &ca);
    const struct authority_renew body = {
        .node_id = node.id,
        .issuer_der = buf_blob(&ca),
        .issuer_fingerprint = blob_of(ca_fingerprint, sizeof ca_fingerprint),
        .root_id = blob_of(root_id, sizeof root_id)};
    const int rc = apply_as_owner(s, CMD_AUTHORITY_RENEW, &body);
    buf_fini(&ca);
    return rc;
}

static int anchor_seed(const struct signing *s)
{
    struct fsm_fake seed;
    struct buf statement, link;
    fsm_fake(SEED, &seed);
    struct witness_member member = {.node_id = seed.id};
    memcpy(member.public_key, seed.public_key, PKI_KEY_BYTES);
    buf_init(&statement, AUTHORITY_SET_MAX);
    buf_init(&link, SIGNED_SET_MAX);
    witness_set_build(&(struct witness_set){.known = false}, &s->keys->owner.cluster_id, 1, &member,
                      1, &statement);
    witness_set_sign_root(s->signer->root_key, buf_blob(&statement), &link);
    const int rc = apply_as_owner(s, CMD_AUTHORITY_SET_NEXT,
                                  &(struct authority_set_next){.signed_set = buf_blob(&link)});
    buf_fini(&statement);
    buf_fini(&link);
    return rc;
}

static int prepare_forged_root(const struct signing *s)
{
    const struct test_ca *active = &s->keys->owner, *next = &s->keys->forger;
    const struct pki_key *const signers[] = {next->root_key, s->signer->root_key};
    uint8_t active_id[PKI_HASH_BYTES], next_id[PKI_HASH_BYTES];
    struct buf roots, signed_record;
    struct trust_record record = {
        .seq = 1, .cluster_id = active->cluster_id, .epoch = 1, .issued_at_ms = s->w->now_ms};
    key_fingerprint(active->root_key, active_id);
    key_fingerprint(next->root_key, next_id);
    buf_init(&roots, TRUST_RECORD_MAX);
    buf_init(&signed_record, TRUST_SIGNED_MAX);
    msg_list_add(
        &trust_root_desc,
        &(struct trust_root){.der = buf_blob(&active->root_der), .status = TRUST_ROOT_ACTIVE},
        &roots, &record.roots.count);
    msg_list_add(
        &trust_root_desc,
        &(struct trust_root){.der = buf_blob(&next->root_der), .status = TRUST_ROOT_PREPARED},
        &roots, &record.roots.count);
    record.roots.raw = buf_blob(&roots);
    assert_int_equal(
        pki_trust_record_sign(&record, signers, s->signer == next ? 1 : 2, &signed_record, NULL),
        0);
    const struct trust_rotate body = {.seq = record.seq,
                                      .record = buf_blob(&signed_record),
                                      .active_id = blob_of(active_id, sizeof active_id),
                                      .other_id = blob_of(next_id, sizeof next_id),
                                      .other_status = TRUST_ROOT_PREPARED,
                                      .new_root_der = buf_blob(&next->root_der)};
    const int rc = apply_as_owner(s, CMD_TRUST_ROTATE, &body);
    buf_fini(&roots);
    buf_fini(&signed_record);
    return rc;
}

/* --- splits --- */

static int begin_split(const struct signing *s, uint32_t number, const char *name,
                       struct uuid new_cluster_id)
{
    uint8_t pin[PKI_HASH_BYTES], signature[PKI_SIG_BYTES];
    struct fsm_fake node;
    struct buf nodes, terms;
    struct mp_writer writer;
    fsm_fake(number, &node);
    key_fingerprint(s->keys->split.root_key, pin);
    buf_init(&nodes, SPLIT_TERMS_MAX);
    buf_init(&terms, SPLIT_TERMS_MAX);
    mp_writer_init(&writer, &nodes);
    mp_put_uuid(&writer, &node.id);
    msg_encode(&split_terms_desc,
               &(struct split_terms){.cluster_id = s->keys->owner.cluster_id,
                                     .split_id = fsm_fake_id(SPLIT_ID_KIND, number),
                                     .name = blob_str(name),
                                     .new_cluster_id = new_cluster_id,
                                     .root_pin = blob_of(pin, sizeof pin),
                                     .seed_id = node.id,
                                     .nodes = {.raw = buf_blob(&nodes), .count = 1}},
               &terms);
    split_terms_sign(s->signer->root_key, buf_blob(&terms), signature);
    const struct split_begin body = {.terms = buf_blob(&terms),
                                     .signature = blob_of(signature, sizeof signature)};
    const int rc = apply_as_owner(s, CMD_SPLIT_BEGIN, &body);
    buf_fini(&nodes);
    buf_fini(&terms);
    return rc;
}

static int split_candidate_off(const struct signing *s)
{
    return begin_split(s, CANDIDATE, "site-c", test_uuid(5));
}

/* Initialises `out` with a report that has no gaps. */
static void sign_report(const struct signing *s, struct buf *out)
{
    static const char *const names[] = {"leaving", "newcomer"};
    struct buf nodes;
    struct split_report report = {.version = SPLIT_REPORT_VERSION,
                                  .cluster_id = s->keys->split.cluster_id,
                                  .cluster_name = blob_str("site-b"),
                                  .time_ms = s->w->now_ms,
                                  .voters = 2,
                                  .voters_in_contact = 2,
                                  .admin_name = blob_str("newcomer")};
    buf_init(&nodes, SPLIT_REPORT_BODY_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        const struct split_report_node node = {
            .name = blob_str(names[i]), .healthy = true, .votes = true, .current = true};
        msg_list_add(&split_report_node_desc, &node, &nodes, &report.nodes.count);
    }
    report.nodes.raw = buf_blob(&nodes);
    buf_init(out, SIGNED_SPLIT_REPORT_MAX);
    assert_int_equal(split_report_sign(s->keys->split.root_key, &report, out), 0);
    buf_fini(&nodes);
}

static int finish_split(const struct signing *s)
{
    uint8_t hash[PKI_HASH_BYTES], signature[PKI_SIG_BYTES];
    struct buf report;
    sign_report(s, &report);
    pki_sha256(buf_blob(&report), hash);
    const struct split_end end = {.cluster_id = s->keys->owner.cluster_id,
                                  .split_id = fsm_fake_id(SPLIT_ID_KIND, LEAVING),
                                  .outcome = SPLIT_FINISHED,
                                  .report_hash = blob_of(hash, sizeof hash)};
    split_end_sign(s->signer->root_key, &end, signature);
    const struct split_finish body = {.split_id = end.split_id,
                                      .report = buf_blob(&report),
                                      .signature = blob_of(signature, sizeof signature)};
    const int rc = apply_as_owner(s, CMD_SPLIT_FINISH, &body);
    buf_fini(&report);
    return rc;
}

static int cancel_split(const struct signing *s)
{
    uint8_t signature[PKI_SIG_BYTES];
    const struct split_end end = {.cluster_id = s->keys->owner.cluster_id,
                                  .split_id = fsm_fake_id(SPLIT_ID_KIND, LEAVING),
                                  .outcome = SPLIT_CANCELLED};
    split_end_sign(s->signer->root_key, &end, signature);
    const struct split_cancel body = {.split_id = end.split_id,
                                      .signature = blob_of(signature, sizeof signature)};
    return apply_as_owner(s, CMD_SPLIT_CANCEL, &body);
}

static int accept_peer(const struct signing *s)
{
    return peer_fixture_accept_any(s->w, s->signer->root_key, &s->keys->split);
}

/* --- the methods --- */

static const struct generator {
    const struct method *method;
    int (*apply)(const struct signing *s);
} generators[] = {
    {METHOD(authority, add), add_candidate},     {METHOD(authority, renew), renew_second_authority},
    {METHOD(authority, anchor), anchor_seed},    {METHOD(trust, rotate), prepare_forged_root},
    {METHOD(split, begin), split_candidate_off}, {METHOD(split, finish), finish_split},
    {METHOD(split, cancel), cancel_split},       {METHOD(peer, accept), accept_peer},
};

static const struct generator *find_generator(const struct method *m)
{
    for (size_t i = 0; i < ARRAY_SIZE(generators); i++) {
        if (generators[i].method == m) {
            return &generators[i];
        }
    }
    return NULL;
}

bool root_key_request_supports(const struct method *m)
{
    return find_generator(m) != NULL;
}

int root_key_request(struct fsm_world *w, const struct root_keys *keys,
                     const struct test_ca *signer, const struct method *m)
{
    const struct generator *generator = find_generator(m);
    CHECK(generator != NULL);
    return generator->apply(&(struct signing){w, keys, signer});
}

void root_key_world_init(struct fsm_world *w, const struct root_keys *keys, unsigned level)
{
    const struct signing owner = {w, keys, &keys->owner};
    fsm_world_init_owned(w, &keys->owner);
    fsm_world_raise_to(w, level);
    w->now_ms = TEST_NOW_MS;
    (void)fsm_make_node(w, SECOND_AUTHORITY, "second");
    (void)fsm_make_node(w, LEAVING, "leaving");
    (void)fsm_make_node(w, CANDIDATE, "candidate");
    fsm_must(w, add_authority(&owner, SECOND_AUTHORITY, keys->owner.issuer_key));
    fsm_must(w, begin_split(&owner, LEAVING, "site-b", keys->split.cluster_id));
    w->now_ms += 1000;
}
