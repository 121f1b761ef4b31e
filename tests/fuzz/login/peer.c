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

static void write_anchor(struct buf *out)
{
    struct witness_member member = {.node_id = peer.ca.authority_id};
    AUTO_BUF(set, AUTHORITY_SET_MAX);
    pki_key_public(peer.key, member.public_key);
    witness_set_build(&(struct witness_set){.known = false}, &peer.ca.cluster_id, 1, &member, 1,
                      &set);
    const struct peer_anchor anchor = {.peer_id = test_uuid(3),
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
    define_terms();
}
