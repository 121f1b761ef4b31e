#include "pki/pki_internal.h"
#include "pki/derived/trust_pins.h"

#include "base/table.h"
#include "wire/refusals_29.h"

struct ban {
    uint8_t fingerprint[PKI_HASH_BYTES];
    bool retired_ca; /* not banned: the CA only makes no authority any more */
    bool suspended;  /* not banned: the node may be told its status, and nothing else */
    UT_hash_handle hh;
};

/* Issuing CAs whose signature was verified before. There are few of them and they are in every chain, and verifying
 * one again costs a seventh of a handshake. */
#define VERIFIED_MAX 16
struct verified {
    uint8_t hash[VERIFIED_MAX][PKI_HASH_BYTES]; /* of the root's key and the CA's certificate */
    size_t next;
};

struct pki_trust {
    struct uuid cluster_id;
    struct trust_roots roots; /* none: the pin counts until a root itself is known */
    bool has_pin;
    uint8_t pin[PKI_HASH_BYTES];
    struct ban *bans;
    struct verified *verified;
    int64_t reached_ms;
};

struct pki_trust *pki_trust_new(const struct uuid *cluster_id)
{
    struct pki_trust *t = xcalloc(1, sizeof *t);
    t->cluster_id = *cluster_id;
    t->verified = xcalloc(1, sizeof *t->verified);
    return t;
}

void pki_trust_free(struct pki_trust *t)
{
    if (t != NULL) {
        pki_trust_clear_bans(t);
        trust_roots_clear(&t->roots);
        free(t->verified);
        free(t);
    }
}

int pki_root_read(const struct uuid *cluster_id, struct blob der, struct pki_cert *ret,
                  struct errmsg *em)
{
    struct pki_cert_wire root;
    int rc = pki_cert_read(der, &root, em);
    if (rc != 0) {
        return errmsg_wrap_old(em, rc, OLD_TEXT(pki_root_read_1), "root");
    }
    if (root.cert.kind != PKI_ROOT) {
        return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(pki_root_read_2),
                              "not a root certificate");
    }
    if (!uuid_equal(&root.cert.cluster_id, cluster_id)) {
        return errmsg_set_old(em, -ERR_WRONG_CLUSTER, OLD_TEXT(pki_root_read_3),
                              "the root certificate belongs to another cluster");
    }
    if (!pki_verify_raw(root.cert.public_key, root.tbs, root.signature)) {
        return errmsg_set_old(em, -ERR_BAD_SIGNATURE, OLD_TEXT(pki_root_read_4),
                              "the root certificate is not self-signed");
    }
    *ret = root.cert;
    return 0;
}

int pki_trust_set_root(struct pki_trust *t, struct blob root_der, struct errmsg *em)
{
    struct pki_cert root;
    int rc = pki_root_read(&t->cluster_id, root_der, &root, em);
    if (rc == 0) {
        trust_roots_clear(&t->roots);
        trust_roots_add(&t->roots, &root, root_der, TRUST_ROOT_ACTIVE);
    }
    return rc;
}

bool pki_trust_root_key(const struct pki_trust *t, uint8_t ret[PKI_KEY_BYTES])
{
    for (size_t i = 0; i < t->roots.count; i++) {
        if (t->roots.list[i].status == TRUST_ROOT_ACTIVE) {
            memcpy(ret, t->roots.list[i].cert.public_key, PKI_KEY_BYTES);
            return true;
        }
    }
    return false;
}

int pki_trust_adopt(struct pki_trust *t, struct blob signed_trust, struct errmsg *em)
{
    struct trust_roots next;
    int rc = trust_record_read(&t->cluster_id, &t->roots, signed_trust, &next, em);
    if (rc == 0) {
        trust_roots_clear(&t->roots);
        t->roots = next;
    }
    return rc;
}

int pki_trust_check(const struct pki_trust *t, struct blob signed_trust, struct pki_trust_view *ret,
                    struct errmsg *em)
{
    struct trust_roots listed;
    int rc = trust_record_read(&t->cluster_id, &t->roots, signed_trust, &listed, em);
    if (rc == 0) {
        trust_record_view(&listed, signed_trust, ret);
        trust_roots_clear(&listed);
    }
    return rc;
}

uint64_t pki_trust_seq(const struct pki_trust *t)
{
    return t->roots.seq;
}

uint64_t pki_trust_epoch(const struct pki_trust *t)
{
    return t->roots.epoch;
}

struct blob pki_trust_root_above(const struct pki_trust *t, struct blob issuer_der)
{
    struct pki_cert_wire issuer;
    const struct trust_root_held *r = NULL;
    if (pki_cert_read(issuer_der, &issuer, NULL) == 0) {
        r = trust_roots_above(&t->roots, issuer.issuer_key_id);
    }
    return r == NULL ? blob_of(NULL, 0) : buf_blob(&r->der);
}

bool pki_trust_has_root(const struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    return trust_roots_find(&t->roots, fingerprint) != NULL;
}

bool pki_trust_root_is_active(const struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    const struct trust_root_held *r = trust_roots_find(&t->roots, fingerprint);
    return r != NULL && r->status == TRUST_ROOT_ACTIVE;
}

void trust_pins_of(const struct pki_trust *t, struct trust_pins *ret)
{
    *ret = (struct trust_pins){.cluster_id = t->cluster_id};
    for (size_t i = 0; i < t->roots.count; i++) {
        memcpy(ret->of[ret->count++], t->roots.list[i].cert.fingerprint, PKI_HASH_BYTES);
    }
    if (ret->count == 0 && t->has_pin) {
        memcpy(ret->of[ret->count++], t->pin, PKI_HASH_BYTES);
    }
}

bool trust_pins_accept(const struct trust_pins *pins, const struct blob chain[3])
{
    bool accepted = false;
    for (size_t i = 0; i < pins->count && !accepted; i++) {
        struct pki_identity who;
        struct pki_trust *t = pki_trust_new(&pins->cluster_id);
        pki_trust_set_pin(t, pins->of[i]);
        const int rc = pki_chain_verify(t, chain, 3, pki_chain_begins(chain, 3), &who, NULL);
        accepted = rc == 0 || rc == -ERR_CERT_EXPIRED;
        pki_trust_free(t);
    }
    return accepted;
}

void pki_trust_set_pin(struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    memcpy(t->pin, fingerprint, PKI_HASH_BYTES);
    t->has_pin = true;
}

static struct ban *find_ban(const struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    struct ban *b;
    HASH_FIND(hh, t->bans, fingerprint, PKI_HASH_BYTES, b);
    return b;
}

static struct ban *add_ban(struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    struct ban *b = find_ban(t, fingerprint);
    if (b == NULL) {
        b = xcalloc(1, sizeof *b);
        memcpy(b->fingerprint, fingerprint, PKI_HASH_BYTES);
        HASH_ADD(hh, t->bans, fingerprint, PKI_HASH_BYTES, b);
        b->retired_ca = true;
    }
    return b;
}

void pki_trust_ban(struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    struct ban *b = add_ban(t, fingerprint);
    b->retired_ca = false;
    b->suspended = false;
}

void pki_trust_suspend(struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    if (find_ban(t, fingerprint) == NULL) {
        struct ban *b = add_ban(t, fingerprint);
        b->retired_ca = false;
        b->suspended = true;
    }
}

bool pki_trust_is_suspended(const struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    const struct ban *b = find_ban(t, fingerprint);
    return b != NULL && b->suspended;
}

void pki_trust_retire(struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    (void)add_ban(t, fingerprint);
}

bool pki_trust_is_retired(const struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    const struct ban *b = find_ban(t, fingerprint);
    return b != NULL && b->retired_ca;
}

void pki_trust_clear_bans(struct pki_trust *t)
{
    struct ban *b = t->bans;
    HASH_CLEAR(hh, t->bans); /* the items stay chained */
    while (b != NULL) {
        struct ban *next = b->hh.next;
        free(b);
        b = next;
    }
}

bool pki_trust_is_banned(const struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES])
{
    const struct ban *b = find_ban(t, fingerprint);
    return b != NULL && !b->retired_ca && !b->suspended;
}

/* Finds among the roots we hold the one above this issuing CA. A chain that shows its root must show one of those. */
static int find_held_root(const struct pki_trust *t, const struct pki_cert *shown,
                          const struct pki_cert_wire *issuer, struct pki_cert *ret,
                          struct errmsg *em)
{
    const struct trust_root_held *r;
    if (shown != NULL) {
        r = trust_roots_find(&t->roots, shown->fingerprint);
        if (r == NULL) {
            return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(trust_find_held_root_1),
                                  "the certificate chain ends in an untrusted root");
        }
    } else {
        r = trust_roots_above(&t->roots, issuer->issuer_key_id);
        /* That root did not sign the CA, so the chain is refused. */
        r = r != NULL ? r : &t->roots.list[0];
    }
    *ret = r->cert;
    return 0;
}

/* Finds the root in which this chain must end: one we hold, or the one shown if its key is the pinned one. */
static int find_root(const struct pki_trust *t, const struct blob *chain, size_t count,
                     const struct pki_cert_wire *issuer, struct pki_cert *ret, struct errmsg *em)
{
    struct pki_cert shown = {.kind = PKI_ROOT};
    for (size_t i = 0; count == 3 && i < t->roots.count; i++) {
        /* Nearly every chain shows a root that we hold, byte for byte. Its signature on itself was checked when it
         * came. */
        if (blob_equal(buf_blob(&t->roots.list[i].der), chain[2])) {
            *ret = t->roots.list[i].cert;
            return 0;
        }
    }
    if (count == 3) {
        int rc = pki_root_read(&t->cluster_id, chain[2], &shown, em);
        if (rc != 0) {
            return rc;
        }
    }
    if (t->roots.count > 0) {
        return find_held_root(t, count == 3 ? &shown : NULL, issuer, ret, em);
    }
    if (!t->has_pin) {
        return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(trust_find_root_1),
                              "no root is trusted yet");
    }
    if (count != 3) {
        return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(trust_find_root_2),
                              "the certificate chain does not include its root");
    }
    if (memcmp(shown.fingerprint, t->pin, PKI_HASH_BYTES) != 0) {
        return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(trust_find_root_3),
                              "the root certificate does not match the pinned root: if the owner "
                              "rotated the root, ask for a new token");
    }
    *ret = shown;
    return 0;
}

/* What an error calls a certificate of the chain. */
struct cert_label {
    const char *text, *old;
};
static const struct cert_label label_leaf = {"leaf", OLD_label_leaf};
static const struct cert_label label_issuer = {"issuer", OLD_label_issuer};
static const struct cert_label label_certificate = {"certificate", OLD_label_certificate};
static const struct cert_label label_issuing_ca = {"issuing CA", OLD_label_issuing_ca};
static const struct cert_label label_root = {"root", OLD_label_root};

static int check_signed_by(const struct pki_cert_wire *c, const struct pki_cert *above,
                           const struct cert_label *what, struct errmsg *em)
{
    uint8_t id[PKI_KEY_ID_BYTES];
    pki_key_id(above->public_key, id);
    if (memcmp(id, c->issuer_key_id, sizeof id) != 0 ||
        !pki_verify_raw(above->public_key, c->tbs, c->signature)) {
        return errmsg_set_old(em, -ERR_BAD_SIGNATURE, OLD_TEXT(trust_check_signed_by_1, what->old),
                              "%s is not signed by the next certificate in the chain", what->text);
    }
    return 0;
}

static int check_issuer(struct verified *v, const struct pki_cert_wire *issuer, struct blob der,
                        const struct pki_cert *root, struct errmsg *em)
{
    uint8_t hash[PKI_HASH_BYTES];
    const struct blob parts[] = {blob_of(root->public_key, PKI_KEY_BYTES), der};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), hash);
    for (size_t i = 0; i < VERIFIED_MAX; i++) {
        if (memcmp(v->hash[i], hash, sizeof hash) == 0) {
            return 0;
        }
    }
    int rc = check_signed_by(issuer, root, &label_issuer, em);
    if (rc == 0) {
        memcpy(v->hash[v->next], hash, sizeof hash);
        v->next = (v->next + 1) % VERIFIED_MAX;
    }
    return rc;
}

static int check_usable(const struct pki_trust *t, const struct pki_cert *c, int64_t now_ms,
                        const struct cert_label *what, struct errmsg *em)
{
    if (pki_trust_is_banned(t, c->fingerprint)) {
        return errmsg_set_old(em, -ERR_REVOKED, OLD_TEXT(trust_check_usable_1, what->old),
                              "%s is revoked", what->text);
    }
    if (now_ms < c->not_before_ms) {
        return errmsg_set_old(em, -ERR_CERT_EXPIRED, OLD_TEXT(trust_check_usable_2, what->old),
                              "%s is not valid yet: check the clocks", what->text);
    }
    if (now_ms > c->not_after_ms) {
        return errmsg_set_old(em, -ERR_CERT_EXPIRED, OLD_TEXT(trust_check_usable_3, what->old),
                              "%s has expired", what->text);
    }
    return 0;
}

int pki_chain_verify(const struct pki_trust *t, const struct blob *chain, size_t count,
                     int64_t now_ms, struct pki_identity *ret, struct errmsg *em)
{
    struct pki_cert_wire leaf;
    struct pki_cert_wire issuer;
    struct pki_cert root = {.kind = PKI_ROOT};
    if (count < 2 || count > 3) {
        return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(pki_chain_verify_1, count),
                              "a certificate chain must have 2 or 3 certificates, not %zu", count);
    }
    int rc = pki_cert_read(chain[0], &leaf, em);
    if (rc != 0) {
        return errmsg_wrap_old(em, rc, OLD_TEXT(pki_chain_verify_2), "leaf");
    }
    rc = pki_cert_read(chain[1], &issuer, em);
    if (rc != 0) {
        return errmsg_wrap_old(em, rc, OLD_TEXT(pki_chain_verify_3), "issuer");
    }
    if (leaf.cert.kind != PKI_LEAF || issuer.cert.kind != PKI_ISSUER) {
        return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(pki_chain_verify_4),
                              "a certificate chain must be in the order leaf, issuer, root");
    }
    if (!uuid_equal(&leaf.cert.cluster_id, &t->cluster_id) ||
        !uuid_equal(&issuer.cert.cluster_id, &t->cluster_id)) {
        return errmsg_set_old(em, -ERR_WRONG_CLUSTER, OLD_TEXT(pki_chain_verify_5),
                              "the certificate belongs to another cluster");
    }
    rc = find_root(t, chain, count, &issuer, &root, em);
    if (rc != 0) {
        return rc;
    }
    /* This check completes the authority rule: pki_cert_read accepts an authority's name only together with the same
     * id in the issuer's name, and the root has signed the issuer's name. */
    if (!uuid_equal(&leaf.issuer_id, &issuer.cert.node_id)) {
        return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(pki_chain_verify_6),
                              "the leaf certificate specifies another issuer");
    }
    rc = check_issuer(t->verified, &issuer, chain[1], &root, em);
    if (rc == 0) {
        rc = check_signed_by(&leaf, &issuer.cert, &label_leaf, em);
    }
    if (rc != 0) {
        return rc;
    }
    /* From here on the identity is authentic, whether the chain is good for anything or not. */
    *ret = (struct pki_identity){.cluster_id = leaf.cert.cluster_id,
                                 .node_id = leaf.cert.node_id,
                                 .issuer_id = issuer.cert.node_id,
                                 .authority = leaf.cert.authority,
                                 .not_after_ms = leaf.cert.not_after_ms};
    memcpy(ret->serial, leaf.cert.serial, PKI_SERIAL_BYTES);
    memcpy(ret->public_key, leaf.cert.public_key, PKI_KEY_BYTES);
    memcpy(ret->fingerprint, leaf.cert.fingerprint, PKI_HASH_BYTES);
    memcpy(ret->issuer_fingerprint, issuer.cert.fingerprint, PKI_HASH_BYTES);
    memcpy(ret->root_fingerprint, root.fingerprint, PKI_HASH_BYTES);
    rc = check_usable(t, &leaf.cert, now_ms, &label_certificate, em);
    if (rc == 0) {
        rc = check_usable(t, &issuer.cert, now_ms, &label_issuing_ca, em);
    }
    if (rc == 0) {
        rc = check_usable(t, &root, now_ms, &label_root, em);
    }
    if (rc == 0 && leaf.cert.authority && pki_trust_is_retired(t, issuer.cert.fingerprint)) {
        rc = errmsg_set_old(em, -ERR_REVOKED, OLD_TEXT(pki_chain_verify_7),
                            "this node was removed as an authority");
    }
    return rc;
}

int64_t pki_chain_begins(const struct blob *chain, size_t count)
{
    int64_t latest_ms = 0;
    for (size_t i = 0; i < count; i++) {
        struct pki_cert c;
        if (pki_cert_parse(chain[i], &c, NULL) == 0 && c.not_before_ms > latest_ms) {
            latest_ms = c.not_before_ms;
        }
    }
    return latest_ms;
}

void pki_trust_reached(struct pki_trust *t, int64_t time_ms)
{
    t->reached_ms = time_ms > t->reached_ms ? time_ms : t->reached_ms;
}

int64_t pki_chain_time(const struct pki_trust *t, const struct blob *chain, size_t count,
                       int64_t clock_ms)
{
    if (clock_ms >= t->reached_ms) {
        return clock_ms;
    }
    int64_t begins_ms = pki_chain_begins(chain, count);
    return begins_ms > clock_ms && begins_ms <= t->reached_ms ? begins_ms : clock_ms;
}

int pki_issuer_verify(const struct pki_trust *t, struct blob issuer_der, int64_t now_ms,
                      struct pki_cert *ret, uint8_t ret_root[PKI_HASH_BYTES], struct errmsg *em)
{
    struct pki_cert_wire issuer;
    struct pki_cert root = {.kind = PKI_ROOT};
    int rc = pki_cert_read(issuer_der, &issuer, em);
    if (rc != 0) {
        return errmsg_wrap_old(em, rc, OLD_TEXT(pki_issuer_verify_1), "issuer");
    }
    if (issuer.cert.kind != PKI_ISSUER) {
        return errmsg_set_old(em, -ERR_BAD_CERT, OLD_TEXT(pki_issuer_verify_2),
                              "not the certificate of an issuing CA");
    }
    if (!uuid_equal(&issuer.cert.cluster_id, &t->cluster_id)) {
        return errmsg_set_old(em, -ERR_WRONG_CLUSTER, OLD_TEXT(pki_issuer_verify_3),
                              "the certificate belongs to another cluster");
    }
    rc = find_root(t, &issuer_der, 1, &issuer, &root, em);
    if (rc == 0) {
        rc = check_issuer(t->verified, &issuer, issuer_der, &root, em);
    }
    if (rc == 0) {
        rc = check_usable(t, &issuer.cert, now_ms, &label_issuing_ca, em);
    }
    if (rc == 0) {
        rc = check_usable(t, &root, now_ms, &label_root, em);
    }
    if (rc == 0) {
        *ret = issuer.cert;
        memcpy(ret_root, root.fingerprint, PKI_HASH_BYTES);
    }
    return rc;
}
