#include "agent/config_witness.h"

#include "pki/statement.h"

/* The one field that says how to read the others. */
#define CONFIG_SCHEMA_FIELDS(X, T) X(T, 1, U64, schema, 0, MSG_REQUIRED)
MSG_DECLARE(config_schema, CONFIG_SCHEMA_FIELDS)
MSG_DEFINE(config_schema, CONFIG_SCHEMA_FIELDS)

/* --- lists --- */

void config_iter_init(struct config_iter *it, struct mp_list list)
{
    *it = (struct config_iter){.left = list.count};
    mp_reader_init(&it->r, list.raw);
}

void config_iter_peers(struct config_iter *it, const struct config_body *b)
{
    config_iter_init(it, b->peers);
    it->then[0] = b->lease_peers;
    it->then[1] = b->keepers;
}

void config_iter_relays(struct config_iter *it, const struct config_body *b)
{
    config_iter_init(it, b->relays);
    it->then[0] = b->organization_relays;
}

static int next_bin(struct config_iter *it, struct blob *ret)
{
    for (size_t i = 0; it->left == 0 && i < ARRAY_SIZE(it->then); i++) {
        mp_reader_init(&it->r, it->then[i].raw);
        it->left = it->then[i].count;
        it->then[i] = (struct mp_list){.count = 0};
    }
    if (it->left == 0) {
        return 0;
    }
    it->left--;
    *ret = mp_get_bin(&it->r, CONFIG_MAX_BYTES);
    return it->r.err != 0 ? it->r.err : 1;
}

int config_next(struct config_iter *it, const struct msg_desc *kind, void *ret)
{
    struct blob item;
    int rc = next_bin(it, &item);
    if (rc == 1) {
        int err = msg_decode(kind, MSG_LENIENT, item, ret);
        rc = err != 0 ? err : 1;
    }
    return rc;
}

int config_next_fingerprint(struct config_iter *it, const uint8_t **ret)
{
    struct blob item;
    int rc = next_bin(it, &item);
    if (rc == 1 && item.len != PKI_HASH_BYTES) {
        return -ERR_MALFORMED;
    }
    if (rc == 1) {
        *ret = item.data;
    }
    return rc;
}

/* Of ids, which msg_decode has counted only. */
static int check_ids(struct mp_list list)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
    for (uint32_t i = 0; i < list.count; i++) {
        (void)mp_get_uuid(&r);
    }
    return mp_reader_finish(&r);
}

static int check_fingerprints(struct mp_list list)
{
    struct config_iter it;
    const uint8_t *fingerprint;
    int rc;
    config_iter_init(&it, list);
    do {
        rc = config_next_fingerprint(&it, &fingerprint);
    } while (rc == 1);
    return rc;
}

static int check_rows(struct mp_list list, const struct config_section *s)
{
    struct config_iter it;
    char *row = xcalloc(1, s->kind->size);
    int rc = 0;
    config_iter_init(&it, list);
    while (rc == 0 && (rc = config_next(&it, s->kind, row)) == 1) {
        rc = s->ids == 0 ? 0 : check_ids(*(const struct mp_list *)(const void *)(row + s->ids));
    }
    free(row);
    return rc;
}

static int check_section(const struct config_body *b, const struct config_section *s)
{
    const void *at = (const char *)b + s->at;
    if (!s->single) {
        const struct mp_list *list = at;
        return s->kind == NULL ? check_fingerprints(*list) : check_rows(*list, s);
    }
    const struct blob *message = at;
    void *row = xcalloc(1, s->kind->size);
    int rc = message->len == 0 ? 0 : msg_decode(s->kind, MSG_LENIENT, *message, row);
    free(row);
    return rc;
}

static bool find_authority(const struct config_body *b, const struct uuid *id,
                           struct config_authority *ret)
{
    struct config_iter it;
    config_iter_init(&it, b->authorities);
    while (config_next(&it, &config_authority_desc, ret) == 1) {
        if (uuid_equal(&ret->node_id, id)) {
            return true;
        }
    }
    return false;
}

static bool has_role(const struct config_body *b, struct blob name)
{
    struct config_iter it;
    struct config_role role;
    config_iter_init(&it, b->roles);
    while (config_next(&it, &config_role_desc, &role) == 1) {
        if (blob_equal(role.role, name)) {
            return true;
        }
    }
    return false;
}

static bool lists_fingerprint(struct mp_list list, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    struct config_iter it;
    const uint8_t *listed;
    config_iter_init(&it, list);
    while (config_next_fingerprint(&it, &listed) == 1) {
        if (memcmp(listed, fingerprint, PKI_HASH_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

/* --- checks, in the order in which they run --- */

static int decode_body(struct blob bytes, struct config_body *ret, struct errmsg *em)
{
    struct config_schema schema;
    int rc = msg_decode(&config_schema_desc, MSG_LENIENT, bytes, &schema);
    if (rc == 0 && schema.schema != CONFIG_SCHEMA_VERSION) {
        return errmsg_set(
            em, -ERR_SCHEMA,
            "configuration has schema version %llu, but this binary supports version %d",
            (unsigned long long)schema.schema, CONFIG_SCHEMA_VERSION);
    }
    if (rc == 0) {
        rc = msg_decode(&config_body_desc, MSG_LENIENT, bytes, ret);
    }
    for (const struct config_section *s = config_sections; rc == 0 && s->at != 0; s++) {
        rc = check_section(ret, s);
    }
    /* The store keeps both numbers as signed 64-bit integers. */
    if (rc == 0 && (ret->epoch > INT64_MAX || ret->config_version > INT64_MAX ||
                    ret->issued_at_ms < 0 || ret->expires_at_ms <= ret->issued_at_ms)) {
        rc = -ERR_MALFORMED;
    }
    return rc == 0 ? 0
                   : errmsg_set(em, -ERR_MALFORMED,
                                "cannot decode the configuration body that this node received");
}

static int check_signer(const struct config_body *body, const struct pki_identity *signer,
                        struct errmsg *em)
{
    struct config_authority listed;
    if (!signer->authority) {
        return errmsg_set(em, -ERR_NOT_AUTHORITY,
                          "configuration is signed by a node that is not an authority");
    }
    if (!find_authority(body, &signer->node_id, &listed) ||
        memcmp(listed.issuer_fingerprint.data, signer->issuer_fingerprint, PKI_HASH_BYTES) != 0) {
        return errmsg_set(em, -ERR_NOT_AUTHORITY,
                          "configuration is signed by an authority that it does not list among the "
                          "cluster's authorities, so this node rejects it");
    }
    if (lists_fingerprint(body->revocations, signer->fingerprint) ||
        lists_fingerprint(body->revocations, signer->issuer_fingerprint) ||
        lists_fingerprint(body->retired_issuers, signer->issuer_fingerprint)) {
        return errmsg_set(em, -ERR_REVOKED,
                          "configuration revokes its own signer: it is signed with a key that it "
                          "lists as revoked, so this node rejects it");
    }
    return 0;
}

static int check_signature(struct blob encoded, struct blob body_bytes,
                           const struct config_body *body, const struct config_expect *e,
                           struct pki_identity *ret_signer, struct errmsg *em)
{
    struct config_signature s;
    if (msg_decode(&config_signature_desc, MSG_LENIENT, encoded, &s) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "cannot decode the configuration signature");
    }
    struct pki_identity signer;
    const struct blob chain[] = {s.leaf, s.issuer};
    int64_t at_ms = e->now_ms;
    if (e->allow_expired && body->issued_at_ms < at_ms) {
        at_ms = body->issued_at_ms;
    }
    int64_t begins_ms = pki_chain_begins(chain, ARRAY_SIZE(chain));
    if (at_ms < begins_ms && begins_ms <= body->issued_at_ms) {
        at_ms = begins_ms; /* this clock is behind: what is taken away counts all the same */
    }
    int rc = pki_chain_verify(e->trust, chain, ARRAY_SIZE(chain), at_ms, &signer, em);
    if (rc == -ERR_BAD_SIGNATURE) {
        rc = -ERR_BAD_CERT; /* of the chain, not of the configuration */
    }
    if (rc != 0) {
        return errmsg_wrap(em, rc, "configuration signer");
    }
    rc = pki_verify(signer.public_key, CONFIG_SIGN_DOMAIN, body_bytes, s.signature);
    if (rc != 0) {
        return errmsg_set(em, rc, "configuration signature is invalid");
    }
    rc = check_signer(body, &signer, em);
    if (rc == 0) {
        *ret_signer = signer;
    }
    return rc;
}

static int check_signatures(const struct signed_config *msg, const struct config_body *body,
                            const struct config_expect *e, struct pki_identity *ret_signer,
                            struct errmsg *em)
{
    struct config_iter it;
    struct blob item;
    struct errmsg first_why = ERRMSG_INIT;
    int first = 0;
    int more;
    config_iter_init(&it, msg->signatures);
    while ((more = next_bin(&it, &item)) == 1) {
        struct errmsg why = ERRMSG_INIT;
        int rc = check_signature(item, msg->body, body, e, ret_signer, &why);
        if (rc == 0) {
            return 0;
        }
        if (first == 0) {
            first = rc;
            first_why = why;
        }
    }
    if (first != 0) {
        return errmsg_set(em, first, "%s", first_why.text);
    }
    return more < 0 ? errmsg_set(em, -ERR_MALFORMED, "cannot decode the configuration signatures")
                    : errmsg_set(em, -ERR_BAD_SIGNATURE,
                                 "configuration is not signed, so this node rejects it");
}

/* A configuration is refreshed before its life is over. Nothing but the times may differ. */
static bool is_refresh(const struct config_body *body, const struct config *held)
{
    if (held == NULL || body->issued_at_ms <= held->body.issued_at_ms) {
        return false;
    }
    struct config_body same = *body;
    same.issued_at_ms = held->body.issued_at_ms;
    same.expires_at_ms = held->body.expires_at_ms;
    return msg_equal(&config_body_desc, &same, &held->body);
}

static int check_version(const struct config_body *body, const struct config_expect *e,
                         struct errmsg *em)
{
    bool equal = body->epoch == e->epoch && body->config_version == e->version;
    bool newer = body->epoch > e->epoch ||
                 (body->epoch == e->epoch && body->config_version > e->version);
    if (newer || (equal && (e->again || is_refresh(body, e->held)))) {
        return 0;
    }
    return errmsg_set(em, -ERR_ROLLBACK,
                      "configuration (epoch %llu, version %llu) is not newer than the current one "
                      "(epoch %llu, version %llu)",
                      (unsigned long long)body->epoch, (unsigned long long)body->config_version,
                      (unsigned long long)e->epoch, (unsigned long long)e->version);
}

/* A number alone is worth nothing: an authority in a thief's hands could write a high one, and every
 * node would refuse the real authority from then on. */
static int check_epoch(const struct config_body *body, const struct config_expect *e,
                       struct errmsg *em)
{
    uint8_t root[PKI_KEY_BYTES];
    struct recovery_statement s;
    if (body->epoch <= EPOCH_FIRST || body->epoch <= pki_trust_epoch(e->trust)) {
        return 0;
    }
    if (body->recovery.len == 0 || !pki_trust_root_key(e->trust, root)) {
        return errmsg_set(em, -ERR_BAD_SIGNATURE,
                          "configuration of epoch %llu lacks a recovery statement signed with the "
                          "root key, so this node does not trust that disaster recovery",
                          (unsigned long long)body->epoch);
    }
    int rc = statement_verify(body->recovery, root, &e->cluster_id, &s, em);
    if (rc == 0 && s.epoch != body->epoch) {
        rc = errmsg_set(em, -ERR_BAD_SIGNATURE,
                        "configuration and its recovery statement have different epochs (recovery "
                        "generations), so this node rejects the configuration");
    }
    return rc;
}

static int check_scopes(const struct config_body *body, struct errmsg *em)
{
    struct mp_reader r;
    bool node = false;
    mp_reader_init(&r, body->scopes.raw);
    for (uint32_t i = 0; i < body->scopes.count; i++) {
        struct config_authority self;
        struct blob scope = mp_get_str(&r, ROLE_MAX_BYTES);
        bool is_node = blob_equal(scope, blob_str("node"));
        bool is_authority = blob_equal(scope, blob_str("authority")) &&
                            find_authority(body, &body->node_id, &self);
        if (r.err != 0 || (!is_node && !is_authority && !has_role(body, scope))) {
            return errmsg_set(
                em, -ERR_SCOPE,
                "configuration has a scope that this node is not entitled to: it contains data for "
                "a role that the node lacks, so the node rejects it");
        }
        node = node || is_node;
    }
    return node ? 0
                : errmsg_set(em, -ERR_SCOPE,
                             "configuration lacks the scope \"node\", the section that every node "
                             "needs, so this node rejects it");
}

static int check_body(const struct config_body *body, const struct config_expect *e,
                      struct errmsg *em)
{
    if (!uuid_equal(&body->cluster_id, &e->cluster_id)) {
        return errmsg_set(em, -ERR_WRONG_CLUSTER,
                          "configuration belongs to another cluster, so this node rejects it");
    }
    if (!uuid_equal(&body->node_id, &e->node_id)) {
        return errmsg_set(em, -ERR_WRONG_NODE,
                          "configuration belongs to another node, so this node rejects it");
    }
    int rc = check_version(body, e, em);
    if (rc == 0) {
        rc = check_epoch(body, e, em);
    }
    if (rc == 0 && !e->allow_expired && e->now_ms >= body->expires_at_ms) {
        rc = errmsg_set(em, -ERR_EXPIRED, "configuration has expired");
    }
    return rc != 0 ? rc : check_scopes(body, em);
}

int config_verify(struct blob signed_config, const struct config_expect *expect,
                  struct config **ret, struct errmsg *em)
{
    if (signed_config.len > CONFIG_SIGNED_MAX) {
        return errmsg_set(em, -ERR_TOO_LARGE, "configuration is larger than %d bytes",
                          (int)CONFIG_SIGNED_MAX);
    }
    struct config *c = xcalloc(1, sizeof *c);
    buf_init(&c->bytes, CONFIG_SIGNED_MAX);
    buf_add(&c->bytes, signed_config.data, signed_config.len);

    struct signed_config msg;
    int rc = msg_decode(&signed_config_desc, MSG_LENIENT, buf_blob(&c->bytes), &msg);
    if (rc != 0) {
        rc = errmsg_set(em, -ERR_MALFORMED, "cannot decode the signed configuration");
        goto out;
    }
    rc = decode_body(msg.body, &c->body, em);
    if (rc == 0) {
        rc = check_signatures(&msg, &c->body, expect, &c->signer, em);
    }
    if (rc == 0) {
        rc = config_witness_check(&msg, expect, c, em);
    }
    if (rc == 0) {
        rc = check_body(&c->body, expect, em);
    }
    if (rc == 0) {
        *ret = c;
        c = NULL;
    }
out:
    config_free(c);
    return rc;
}

struct blob config_trust(struct blob signed_config)
{
    struct signed_config msg;
    if (signed_config.len > CONFIG_SIGNED_MAX ||
        msg_decode(&signed_config_desc, MSG_LENIENT, signed_config, &msg) != 0) {
        return blob_of(NULL, 0);
    }
    return msg.trust;
}

void config_free(struct config *c)
{
    if (c != NULL) {
        buf_fini(&c->bytes);
        free(c);
    }
}

bool config_has_role(const struct config *c, const char *role)
{
    return has_role(&c->body, blob_str(role));
}

bool config_revokes(const struct config *c, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    return lists_fingerprint(c->body.revocations, fingerprint);
}

bool config_retires(const struct config *c, const uint8_t issuer_fingerprint[PKI_HASH_BYTES])
{
    return lists_fingerprint(c->body.retired_issuers, issuer_fingerprint);
}

bool config_is_disabled(const struct config *c)
{
    return blob_equal(c->body.membership_status, blob_str("disabled"));
}

bool config_lists_authority(const struct config *c, const struct uuid *node_id)
{
    struct config_authority listed;
    return find_authority(&c->body, node_id, &listed);
}

void config_ban(const struct config *c, const struct uuid *own_id,
                const uint8_t own_fingerprint[PKI_HASH_BYTES], struct pki_trust *trust)
{
    struct config_iter it;
    const uint8_t *fingerprint;
    config_iter_init(&it, c->body.revocations);
    while (config_next_fingerprint(&it, &fingerprint) == 1 && !PLANTED("revocation_not_heeded")) {
        pki_trust_ban(trust, fingerprint);
    }
    config_iter_init(&it, c->body.retired_issuers);
    while (config_next_fingerprint(&it, &fingerprint) == 1) {
        pki_trust_retire(trust, fingerprint);
    }
    /* An authority goes on telling a disabled member what it is; nobody else speaks with it. */
    bool tells = config_lists_authority(c, own_id);
    config_iter_init(&it, c->body.disabled_keys);
    while (config_next_fingerprint(&it, &fingerprint) == 1) {
        if (tells) {
            pki_trust_suspend(trust, fingerprint);
        } else if (memcmp(fingerprint, own_fingerprint, PKI_HASH_BYTES) != 0) {
            pki_trust_ban(trust, fingerprint);
        }
    }
}
