/* `rap peer offer` and `rap peer accept`. The offer's secret exists only in these two commands and in the token. */
#include "admin/cli/identity/cli_peer.h"

#include "admin/cli/trust/cli_owner.h"
#include "base/clock.h"
#include "base/rng.h"
#include "pki/peering.h"

#define FIRST_SYNC_MS 20000
#define LOOK_MS 100
#define SHORT_FINGERPRINT_BYTES 8

static int check_url(struct cli *c, struct blob *ret)
{
    char addresses[PEER_ADDRESSES_MAX + 1];
    *ret = blob_str(cli_get(c, "url"));
    return peer_url_addresses(*ret, addresses)
               ? CLI_OK
               : cli_usage(c, "give this cluster's address, as for `rap login`",
                           "invalid URL %.128s: expected https://HOST:PORT", cli_get(c, "url"));
}

static void short_fingerprint(struct blob root_der, char ret[2 * SHORT_FINGERPRINT_BYTES + 1])
{
    struct pki_cert root = {0};
    (void)pki_cert_parse(root_der, &root, NULL); /* the cluster refuses an invalid root */
    hex_encode(root.fingerprint, SHORT_FINGERPRINT_BYTES, ret);
}

/* --- offer --- */

static struct blob find_hex(struct blob doc, const char *key, uint8_t out[CERT_DER_MAX])
{
    char text[2 * CERT_DER_MAX + 1];
    mp_find_str(doc, key, text, sizeof text);
    const size_t len = strlen(text) / 2;
    return blob_of(out, hex_decode(text, out, len) == 0 ? len : 0);
}

static void print_token(struct cli *c, struct blob answer, struct blob root_der, const char *token)
{
    char fingerprint[2 * SHORT_FINGERPRINT_BYTES + 1];
    struct util_body doc;
    short_fingerprint(root_der, fingerprint);
    if (c->json) {
        util_body_begin(&doc);
        mp_doc_copy(&doc.w, &doc.d, answer);
        mp_doc_str(&doc.w, &doc.d, "token", token);
        out_doc(c, util_body_end(&doc));
        util_body_fini(&doc);
        return;
    }
    fprintf(c->out,
            "Created an offer for peer %s. The token is valid for one use within 24 hours.\n"
            "This cluster's root CA is %s. On the other cluster, run:\n\n"
            "  rap peer accept NAME --url URL %s\n",
            c->operands[0], fingerprint, token);
}

static int make_token(struct cli *c, struct blob answer, struct blob url, const uint8_t *secret)
{
    char id[UUID_TEXT_MAX];
    uint8_t root[CERT_DER_MAX], set[CERT_DER_MAX];
    struct buf token;
    struct peer_anchor anchor = {.url = url,
                                 .root = find_hex(answer, "root", root),
                                 .trust_seq = (uint64_t)mp_find_int(answer, "trust_seq"),
                                 .authority_set = find_hex(answer, "authority_set", set)};
    mp_find_str(answer, "id", id, sizeof id);
    if (uuid_parse(id, &anchor.peer_id) != 0 || anchor.authority_set.len == 0) {
        return cli_fail(c, -ERR_CONFLICT, "run `rap authority anchor`, then repeat the offer",
                        "the cluster has no signed list of its authorities");
    }
    AUTO_BUF(bytes, PEER_TOKEN_TEXT_MAX);
    buf_init(&token, (size_t)2 * PEER_TOKEN_TEXT_MAX);
    msg_encode(&peer_anchor_desc, &anchor, &bytes);
    peer_token_format(
        &(struct peer_token){.secret = blob_of(secret, PKI_KEY_BYTES), .anchor = buf_blob(&bytes)},
        &token);
    print_token(c, answer, anchor.root, buf_cstr(&token));
    buf_wipe(&token);
    return CLI_OK;
}

int cli_run_peer_offer(struct cli *c)
{
    uint8_t secret[PKI_KEY_BYTES], public_key[PKI_KEY_BYTES];
    struct util_body body;
    struct buf path;
    struct blob url;
    int rc = check_url(c, &url);
    if (rc != CLI_OK) {
        return rc;
    }
    rng_bytes(secret, sizeof secret);
    struct pki_key *key = peering_offer_key(secret);
    pki_key_public(key, public_key);
    pki_key_free(key);
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "name", c->operands[0]);
    util_put_list(c, &body, "team", "teams");
    mp_doc_hex(&body.w, &body.d, "offer_key", blob_of(public_key, sizeof public_key));
    util_path(&path, "/v1/peer-offers", NULL, "");
    AUTO_BUF(answer, CLIENT_DOC_MAX);
    rc = client_send(c, "POST", &path, util_body_end(&body), &answer);
    if (rc == CLI_OK && c->dry_run) {
        out_doc(c, buf_blob(&answer));
    } else if (rc == CLI_OK) {
        rc = make_token(c, buf_blob(&answer), url, secret);
        util_warnings(c, buf_blob(&answer));
    }
    pki_wipe(secret, sizeof secret);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

/* --- accept --- */

struct acceptance {
    struct buf raw; /* the decoded token */
    struct peer_token token;
    struct peer_anchor anchor;
    struct peer_terms terms;
    struct blob own_url;
};

static int read_token(struct cli *c, struct acceptance *a)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf text;
    int rc = CLI_OK;
    buf_init(&text, PEER_TOKEN_TEXT_MAX);
    if (strcmp(c->operands[1], "-") == 0) {
        rc = cli_read_value(c, "-", PEER_TOKEN_TEXT_MAX, &text);
    } else {
        buf_add_str(&text, c->operands[1]);
    }
    if (rc == CLI_OK &&
        peer_token_parse(buf_blob(&text), &a->raw, &a->token, &a->anchor, &em) != 0) {
        rc = cli_usage(c, "copy the token that `rap peer offer` printed", "%s", em.text);
    }
    buf_wipe(&text);
    return rc;
}

static int read_options(struct cli *c, struct acceptance *a)
{
    const char *role = cli_get(c, "role");
    int64_t life_ms = PEER_LIFE_DEFAULT_MS;
    a->terms = (struct peer_terms){.name = blob_str(c->operands[0]),
                                   .anchor = a->token.anchor,
                                   .stale_after_ms = PEER_STALE_DEFAULT_MS,
                                   .auditor = role != NULL,
                                   .local_allowed = cli_get(c, "allow-local") != NULL};
    if (role != NULL && strcmp(role, "auditor") != 0) {
        return cli_usage(c, "create a local user for each administrator",
                         "guests can have only the role auditor");
    }
    if (!peer_name_is_valid(a->terms.name)) {
        return cli_usage(c, "choose another name",
                         "invalid peer name \"%.64s\": use 1 to %d of a-z, 0-9 and -, other than a "
                         "reserved word such as node or user",
                         c->operands[0], PEER_NAME_MAX);
    }
    int rc = check_url(c, &a->own_url);
    rc = rc != CLI_OK ? rc : cli_get_duration(c, "for", &life_ms);
    rc = rc != CLI_OK ? rc : cli_get_duration(c, "stale-after", &a->terms.stale_after_ms);
    a->terms.expires_at_ms = clock_wall_ms() +
                             (life_ms > PEER_LIFE_MAX_MS ? 2 * PEER_LIFE_MAX_MS : life_ms);
    return rc;
}

static void put_signed(struct acceptance *a, const struct owner_root *owner, uint64_t trust_seq,
                       struct util_body *body)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct pki_key *offer_key = peering_offer_key(a->token.secret.data);
    AUTO_BUF(terms, PEER_TOKEN_TEXT_MAX);
    AUTO_BUF(claim, PEER_TOKEN_TEXT_MAX);
    a->terms.signed_at_ms = clock_wall_ms();
    msg_encode(&peer_terms_desc, &a->terms, &terms);
    pki_sign(owner->key, PEER_TERMS_DOMAIN, buf_blob(&terms), signature);
    peering_claim_sign(offer_key,
                       &(struct peer_claim){.peer_id = a->anchor.peer_id,
                                            .url = a->own_url,
                                            .root = buf_blob(&owner->der),
                                            .trust_seq = trust_seq},
                       &claim);
    mp_doc_hex(&body->w, &body->d, "terms", buf_blob(&terms));
    mp_doc_hex(&body->w, &body->d, "signature", blob_of(signature, sizeof signature));
    mp_doc_hex(&body->w, &body->d, "claim", buf_blob(&claim));
    pki_key_free(offer_key);
}

static int send_terms(struct cli *c, struct acceptance *a, struct buf *answer)
{
    char active[2 * PKI_HASH_BYTES + 1];
    struct owner_root owner = {.key = NULL};
    struct util_body body;
    struct buf trust, path;
    util_body_begin(&body);
    util_path(&path, "/v1/peers", NULL, "");
    int rc = util_fetch(c, "/v1/trust", NULL, &trust);
    rc = rc != CLI_OK ? rc
                      : owner_read_trust(c, buf_blob(&trust), &a->terms.host_cluster_id, active);
    rc = rc != CLI_OK ? rc : owner_open(c, &a->terms.host_cluster_id, active, &owner);
    if (rc == CLI_OK) {
        put_signed(a, &owner, (uint64_t)mp_find_int(buf_blob(&trust), "seq"), &body);
        rc = cli_check_signed(c, owner.key);
    }
    if (rc == CLI_OK) {
        rc = client_send(c, "POST", &path, util_body_end(&body), answer);
    }
    owner_close(&owner);
    util_body_fini(&body);
    buf_fini(&trust);
    buf_fini(&path);
    return rc;
}

/* Replaces `peer` with its row until the first poll has a result. */
static int await_first_poll(struct cli *c, struct buf *peer, char state[16])
{
    char id[UUID_TEXT_MAX];
    const uint64_t end_ms = clock_mono_ms() + (c->timeout_given ? c->timeout_ms : FIRST_SYNC_MS);
    int rc = CLI_OK;
    mp_find_str(buf_blob(peer), "id", id, sizeof id);
    mp_find_str(buf_blob(peer), "state", state, 16);
    while (rc == CLI_OK && strcmp(state, "pending") == 0 && clock_mono_ms() < end_ms) {
        clock_pause_ms(LOOK_MS);
        buf_fini(peer);
        rc = util_fetch(c, "/v1/peers/", id, peer);
        mp_find_str(buf_blob(peer), "state", state, 16);
    }
    return rc;
}

static int report_result(struct cli *c, const struct acceptance *a, struct buf *peer)
{
    char state[16], detail[PEER_DETAIL_MAX + 1], next[200];
    char fingerprint[2 * SHORT_FINGERPRINT_BYTES + 1];
    const char *name = c->operands[0];
    const int rc = await_first_poll(c, peer, state);
    if (rc != CLI_OK) {
        return rc;
    }
    const struct blob doc = buf_blob(peer);
    mp_find_str(doc, "detail", detail, sizeof detail);
    if (strcmp(state, "active") == 0) {
        const long long count = mp_find_int(doc, "users_count");
        short_fingerprint(a->anchor.root, fingerprint);
        util_done(c, doc,
                  "Accepted peer %s (root CA %s) with %lld guest%s. Run `rap grant create --team "
                  "%s:TEAM --resource R` to give them access.",
                  name, fingerprint, count, count == 1 ? "" : "s", name);
        return CLI_OK;
    }
    if (strcmp(state, "broken") == 0 || strcmp(state, "ended") == 0) {
        (void)snprintf(next, sizeof next,
                       "correct the cause and accept a valid offer, or run `rap peer remove %s`",
                       name);
        return cli_fail(c, -ERR_DENIED, next, "cannot peer with %s: %s", name,
                        detail[0] == '\0' ? "the other cluster has ended this peering" : detail);
    }
    return cli_fail(
        c, -ERR_UNREACHABLE,
        "check that the leader can reach the offer's URL; the cluster keeps trying, and "
        "`rap peer list` shows the result",
        "accepted peer %s, but it has not responded%s%s", name, detail[0] == '\0' ? "" : ": ",
        detail);
}

int cli_run_peer_accept(struct cli *c)
{
    struct acceptance a = {0};
    buf_init(&a.raw, PEER_TOKEN_TEXT_MAX);
    AUTO_BUF(peer, CLIENT_DOC_MAX);
    int rc = read_token(c, &a);
    rc = rc != CLI_OK ? rc : read_options(c, &a);
    rc = rc != CLI_OK ? rc : send_terms(c, &a, &peer);
    if (rc == CLI_OK && c->dry_run) {
        out_doc(c, buf_blob(&peer));
    } else if (rc == CLI_OK) {
        rc = report_result(c, &a, &peer);
    }
    buf_wipe(&a.raw);
    return rc;
}
