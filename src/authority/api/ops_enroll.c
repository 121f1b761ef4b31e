/* What the mutations about tokens and join requests become (ops.c). */
#include "authority/nouns/membership/api_address.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/gate_settings.h"
#include "authority/nouns/membership/request.h"
#include "authority/api/ops_impl.h"

#include "authority/mirror/mirror.h"
#include "authority/api/calls.h"
#include "base/match.h"
#include "base/rng.h"
#include "base/text.h"
#include "wire/token.h"

#define DEFAULT_TTL_MS (3600LL * 1000)

/* A list of texts, as a message list. */
static struct mp_list arg_list(const struct prepare *p, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(p->args, key));
    struct mp_list l = {.count = 0};
    if (mp_peek(&r) == MP_ARRAY) {
        l.count = mp_get_array(&r, 1024);
        l.raw = blob_of(r.p, (size_t)(r.end - r.p));
    }
    return l;
}

/* --- tokens --- */

static struct set_pin pin_of(const struct witness_set *set)
{
    struct set_pin pin = {.epoch = set->epoch, .seq = set->seq};
    memcpy(pin.hash, set->hash, sizeof pin.hash);
    return pin;
}

static int check_limits(struct prepare *p, bool pattern, struct blob name,
                        const struct mp_list *sources)
{
    struct mp_reader r;
    if (pattern && !match_name_valid(name)) {
        return errmsg_set(
            p->em, -ERR_BAD_NAME,
            "a node name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end; in "
            "a pattern, * matches any text and ? matches one character");
    }
    if (sources->count > TOKEN_SOURCES_MAX) {
        return errmsg_set(p->em, -ERR_TOO_LARGE, "a token can have at most %d address ranges",
                          TOKEN_SOURCES_MAX);
    }
    mp_reader_init(&r, sources->raw);
    for (uint32_t i = 0; i < sources->count; i++) {
        struct blob range = mp_get_str(&r, 1024);
        if (!match_range_valid(range)) {
            return errmsg_set(
                p->em, -ERR_INVALID,
                "\"%.*s\" is not an IP address or a CIDR range such as 10.0.0.0/8 or 2001:db8::/32",
                (int)(range.len < 64 ? range.len : 64), (const char *)range.data);
        }
    }
    return 0;
}

/* What a caller needs to write the token down; the secret only when we made it, and then it is in this one answer and
 * nowhere else. */
static void put_token_facts(struct prepare *p, const uint8_t *secret, const char *https_addresses)
{
    struct mp_writer w;
    struct mp_doc d;
    mp_writer_init(&w, &p->out->extra);
    mp_doc_begin(&w, &d);
    mp_doc_uuid(&w, &d, "cluster_id", &p->a->cfg.cluster_id);
    mp_doc_hex(&w, &d, "root_fingerprint", blob_of(p->a->root_fingerprint, PKI_HASH_BYTES));
    mp_doc_str(&w, &d, "addresses", buf_cstr(&p->a->voter_addresses));
    if (https_addresses[0] != '\0') {
        mp_doc_str(&w, &d, "https_addresses", https_addresses);
    }
    const struct set_pin pin = pin_of(fsm_authority_set(p->a->fsm));
    if (pin.seq != 0) {
        char text[SET_PIN_TEXT_MAX];
        set_pin_format(&pin, text);
        mp_doc_str(&w, &d, "authority_set_pin", text);
    }
    const struct gate_key key = gate_current_key(fsm_db(p->a->fsm));
    if (key.is_set) {
        mp_doc_hex(&w, &d, "gate_key", gate_key_blob(&key));
    }
    if (secret != NULL) {
        struct join_token t = {.cluster_id = p->a->cfg.cluster_id, .pin = pin, .gate_key = key};
        struct buf text;
        buf_init(&text, TOKEN_TEXT_MAX);
        memcpy(t.root_fingerprint, p->a->root_fingerprint, sizeof t.root_fingerprint);
        memcpy(t.secret, secret, sizeof t.secret);
        (void)snprintf(t.addresses, sizeof t.addresses, "%s", buf_cstr(&p->a->voter_addresses));
        text_copy(t.https_addresses, sizeof t.https_addresses, blob_str(https_addresses));
        token_format(&t, &text);
        mp_doc_str(&w, &d, "token", buf_cstr(&text));
        buf_wipe(&text);
        pki_wipe(&t, sizeof t);
    }
    mp_doc_end(&w, &d);
}

/* Reading the addresses from the authorities' facts costs half as much as applying the command. */
static const char *token_https_addresses(struct authority *a)
{
    if (a->calling->token_https_generation != fsm_generation(a->fsm)) {
        a->calling->token_https_generation = fsm_generation(a->fsm);
        api_addresses_for_token(fsm_db(a->fsm), buf_cstr(&a->voter_addresses),
                                a->calling->token_https);
    }
    return a->calling->token_https;
}

static int check_addresses(struct prepare *p)
{
    return p->a->voter_addresses.len > 0
               ? 0
               : errmsg_set(p->em, -ERR_CONFLICT,
                            "no authority has an address that a new host can connect to; start an "
                            "authority once with `rap agent run --advertise HOST:PORT`");
}

/* Reads the provider and the claims of a public token. The handler validates the rule. */
static int read_rule_args(struct prepare *p, struct token_create *body)
{
    char provider[128];
    mp_find_str(p->args, "provider", provider, sizeof provider);
    const bool has_provider = mp_find(p->args, "provider").len > 0;
    body->claims = arg_list(p, "claims");
    body->unbound = mp_find_int(p->args, "unbound") != 0;
    if (!has_provider && body->claims.count == 0 && !body->unbound) {
        return 0;
    }
    if (body->claims.count > RULE_CLAIMS_MAX) {
        return errmsg_set(p->em, -ERR_TOO_LARGE, "a token can have at most %d claims",
                          RULE_CLAIMS_MAX);
    }
    body->no_expiry = has_provider && mp_find(p->args, "ttl_ms").len == 0;
    body->no_use_limit = has_provider && mp_find(p->args, "uses").len == 0;
    return has_provider ? query_resolve(p->a->fsm, &rows_idps, provider, &body->idp_id, p->em) : 0;
}

int op_token_create(struct prepare *p)
{
    int64_t ttl_ms = mp_find_int(p->args, "ttl_ms");
    int64_t uses = mp_find_int(p->args, "uses");
    ttl_ms = ttl_ms == 0 ? DEFAULT_TTL_MS : ttl_ms;
    uses = uses == 0 ? 1 : uses;
    if (ttl_ms < 1000 || ttl_ms > TOKEN_TTL_MAX_MS) {
        return errmsg_set(p->em, -ERR_INVALID, "the token lifetime must be between 1s and 30d");
    }
    if (uses < 1 || uses > TOKEN_USES_MAX) {
        return errmsg_set(p->em, -ERR_INVALID, "the number of token uses must be between 1 and %d",
                          TOKEN_USES_MAX);
    }
    struct mp_list roles = arg_list(p, "roles");
    struct mp_reader r;
    mp_reader_init(&r, roles.raw);
    if (roles.count > ROLES_MAX) {
        return errmsg_set(p->em, -ERR_TOO_LARGE, "a token can have at most %d roles", ROLES_MAX);
    }
    for (uint32_t i = 0; i < roles.count; i++) {
        int rc = role_check(mp_get_str(&r, ROLE_MAX_BYTES), p->em);
        if (rc != 0) {
            return rc;
        }
    }
    struct blob name = prepare_text(p, "name");
    struct mp_list sources = arg_list(p, "sources");
    bool automatic = mp_find_int(p->args, "auto_approve") != 0;
    bool pattern = name.len > 0 && !text_is_name((const char *)name.data, name.len);
    int rc = pattern || sources.count > 0 || automatic ? check_limits(p, pattern, name, &sources)
                                                       : 0;
    const bool publish_ssh = mp_find_int(p->args, "publish_ssh") != 0;
    const struct mp_list labels = arg_list(p, "labels");
    struct token_create body = {
        .token_id = prepare_id(p),
        .expires_at_ms = p->now_ms + ttl_ms,
        .max_uses = (uint64_t)uses,
        .scope_roles = roles,
        .scope_name = name,
        .scope_sources = sources,
        .auto_approve = automatic,
        .publish_ssh = publish_ssh,
        .labels = labels,
    };
    rc = rc != 0 ? rc : read_rule_args(p, &body);
    if (rc == 0 && automatic) { /* it is an approval, given beforehand */
        rc = mirror_check_available(p->a->mirror, false, p->em);
    }
    if (rc != 0) {
        return rc;
    }

    uint8_t secret[32];
    uint8_t hash[PKI_HASH_BYTES];
    char hash_hex[2 * PKI_HASH_BYTES + 1];
    mp_find_str(p->args, "secret_hash", hash_hex, sizeof hash_hex);
    bool ours = hash_hex[0] == '\0';
    if (ours && !uuid_is_nil(&body.idp_id)) {
        token_public_secret(&body.token_id, secret);
        memcpy(hash, secret, sizeof hash);
    } else if (ours) {
        rng_bytes(secret, sizeof secret);
        pki_sha256(blob_of(secret, sizeof secret), hash);
        if (PLANTED("token_in_log")) {
            memcpy(hash, secret, sizeof hash);
        }
    } else if (hex_decode(hash_hex, hash, sizeof hash) != 0) {
        return errmsg_set(p->em, -ERR_INVALID, "secret_hash must be a hex-encoded SHA-256 hash");
    }
    rc = check_addresses(p);
    if (rc != 0) {
        return rc;
    }
    body.token_hash = blob_of(hash, sizeof hash);
    op_put_body(p, CMD_TOKEN_CREATE, &body);

    put_token_facts(p, ours ? secret : NULL, token_https_addresses(p->a));
    pki_wipe(secret, sizeof secret);
    return 0;
}

int op_computer_admit(struct prepare *p)
{
    uint8_t hash[PKI_HASH_BYTES];
    char node[UUID_TEXT_MAX];
    struct uuid node_id = {{0}};
    int rc = op_arg_hex(p, "secret_hash", hash, sizeof hash);
    mp_find_str(p->args, "node_id", node, sizeof node);
    if (rc == 0 && node[0] != '\0' && uuid_parse(node, &node_id) != 0) {
        rc = errmsg_set(p->em, -ERR_INVALID, "node_id is not a valid ID");
    }
    uint8_t proof[PKI_SIG_BYTES];
    const bool proves = mp_find(p->args, "node_proof").len > 0 &&
                        fsm_level(p->a->fsm) >= LEVEL_TRANSFER_PROOFS;
    if (rc == 0 && proves) {
        rc = op_arg_hex(p, "node_proof", proof, sizeof proof);
    }
    rc = rc != 0 ? rc : check_addresses(p);
    uint8_t key[PKI_KEY_BYTES];
    AUTO_BUF(cert, CMD_CERT_MAX);
    if (rc == 0 && computer_needs_certificate(p->a->fsm, &node_id, p->now_ms, key)) {
        rc = issue_leaf(p->a, &node_id, key, &cert, p->em);
    }
    if (rc == 0) {
        const struct computer_admit body = {
            .token_id = prepare_id(p),
            .token_hash = blob_of(hash, sizeof hash),
            .expires_at_ms = p->now_ms + COMPUTER_JOINS_MS,
            .node_id = node_id,
            .cert = buf_blob(&cert),
            .node_proof = blob_of(proof, proves ? sizeof proof : 0)};
        op_put_body(p, CMD_COMPUTER_ADMIT, &body);
        put_token_facts(p, NULL, ""); /* A client uses the addresses of its login. */
    }
    return rc;
}

/* --- joining --- */

int op_join_submit(struct prepare *p)
{
    /* args is the encoded join_submit of the authority that took the request (enroll.c); only the
     * id and the time limit are decided here. */
    struct join_submit body;
    int rc = msg_decode(&join_submit_desc, MSG_STRICT, p->args, &body);
    if (rc != 0) {
        return rc;
    }
    body.join_id = prepare_id(p);
    body.expires_at_ms = p->now_ms + JOIN_PENDING_MAX_MS;
    rc = fsm_check_join(p->a->fsm, &body, p->now_ms, p->em);
    if (rc == 0) {
        op_put_body(p, CMD_JOIN_SUBMIT, &body);
    }
    return rc;
}

int op_request_approve(struct prepare *p)
{
    char fingerprint[2 * PKI_HASH_BYTES + 1];
    struct join_approve body = {.node_id = prepare_id(p)};
    uint8_t key[PKI_KEY_BYTES];
    mp_find_str(p->args, "fingerprint", fingerprint, sizeof fingerprint);
    int rc = op_arg_id(p, &rows_requests, &body.join_id);
    if (rc == 0) {
        rc = request_key(p, &body.join_id, fingerprint, key);
    }
    if (rc != 0) {
        return rc;
    }
    struct buf cert;
    buf_init(&cert, CMD_CERT_MAX);
    rc = issue_leaf(p->a, &body.node_id, key, &cert, p->em);
    if (rc == 0) {
        body.cert = buf_blob(&cert);
        op_put_body(p, CMD_JOIN_APPROVE, &body);
    }
    buf_fini(&cert);
    return rc;
}

int op_join_expire(struct prepare *p)
{
    op_put_body(p, CMD_JOIN_EXPIRE, &(struct join_expire){.before_ms = p->now_ms});
    return 0;
}
