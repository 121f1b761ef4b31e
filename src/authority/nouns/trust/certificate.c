/* Certificates of nodes: what is in one, who signed it, and keys that are banned. */
#include "authority/state/command.h"
#include "authority/nouns/trust/certificate.h"
#include "authority/nouns/membership/membership.h"

/* What a node needs of its renewal. */
#define FSM_SQL_RENEWED                                                                        \
    "SELECT n.id, n.name, n.fingerprint, i.certificate_serial, i.certificate_not_before,"      \
    " i.certificate_not_after, i.certificate, i.issuer_certificate FROM nodes n"               \
    " JOIN node_identities i ON i.node_id = n.id AND i.identity_status = 'active'"

static int rotate_identities(struct fsm_ctx *x, const char *node_id)
{
    struct db_stmt *st = db_prepare(x->db, "DELETE FROM node_identities WHERE node_id = ?"
                                           " AND certificate_not_after <= ?");
    db_bind_text(st, node_id);
    db_bind_int(st, x->now_ms);
    int rc = db_run(st);
    if (rc == 0) {
        st = db_prepare(x->db, "UPDATE node_identities SET identity_status = 'rotating',"
                               " rotated_at = ? WHERE node_id = ? AND identity_status = 'active'");
        db_bind_int(st, x->now_ms);
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    return rc;
}

int fsm_cert_rotate(struct fsm_ctx *x, const struct fsm_node *n, const struct cmd_cert *cert)
{
    char fingerprint[HEX32];
    if (strcmp(fsm_hex(cert->fingerprint, fingerprint), n->fingerprint) != 0) {
        return fsm_refuse(x, -ERR_FINGERPRINT, WHY(certificate_key_mismatch, n->name),
                          "the certificate does not match the key of node %s", n->name);
    }
    int rc = fsm_is_banned(x, n->fingerprint);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_KEY_REVOKED, WHY(node_key_revoked, n->name),
                          "the key of node %s was revoked", n->name);
    }
    if (rc == 0) {
        rc = rotate_identities(x, n->id);
    }
    if (rc == 0) {
        rc = fsm_identity_insert(x, n->id, cert);
    }
    return rc != 0 ? rc : fsm_audit_cert(x, "certificate_rotated", n->id, cert);
}

int fsm_cert_replace(struct fsm_ctx *x, const struct fsm_node *n, struct blob record)
{
    struct cmd_cert cert;
    int rc;
    if ((rc = fsm_cert_decode(x, record, &cert)) != 0 ||
        (rc = fsm_cert_issuer_known(x, &cert)) != 0) {
        return rc;
    }
    return fsm_cert_rotate(x, n, &cert);
}

COMMAND_OF_NOBODY(cert_renew, .alone = ALONE_NODE);

int fsm_cert_renew(struct fsm_ctx *x, const struct cert_renew *b)
{
    struct fsm_node n;
    int rc = fsm_node_get_active(x, &b->node_id, &n);
    if (rc == 0) {
        rc = fsm_node_is_actor(x, &n);
    }
    if (rc == 0) {
        rc = fsm_cert_replace(x, &n, b->cert);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_RENEWED " WHERE n.id = ?", n.id);
}

int fsm_is_banned(struct fsm_ctx *x, const char *fingerprint)
{
    uint8_t key[PKI_HASH_BYTES];
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM banned_keys WHERE fingerprint = ?");
    db_bind_text(st, fingerprint);
    int rc = fsm_exists(st);
    if (rc != 0 || x->v->level < LEVEL_29 || hex_decode(fingerprint, key, sizeof key) != 0) {
        return rc;
    }
    st = db_prepare(x->db, "SELECT 1 FROM spent_keys WHERE fingerprint = ?");
    db_bind_blob(st, blob_of(key, sizeof key));
    return fsm_exists(st);
}

int fsm_ban(struct fsm_ctx *x, const char *fingerprint, struct blob reason, int64_t not_after_ms)
{
    struct db_stmt *st = db_prepare(x->db, "INSERT INTO banned_keys (fingerprint, reason,"
                                           " banned_at, not_after) VALUES (?, ?, ?, ?)"
                                           " ON CONFLICT (fingerprint) DO NOTHING");
    db_bind_text(st, fingerprint);
    db_bind_textn(st, (const char *)reason.data, reason.len);
    db_bind_int(st, x->now_ms);
    if (not_after_ms == 0) {
        db_bind_null(st);
    } else {
        db_bind_int(st, not_after_ms);
    }
    return db_run(st);
}

static int serial_is_free(struct fsm_ctx *x, const struct cmd_cert *c)
{
    char serial[HEX16];
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM node_identities WHERE certificate_serial = ?");
    db_bind_text(st, fsm_hex(c->serial, serial));
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_EXISTS, WHY(certificate_serial_in_use, serial),
                          "certificate serial %s is already in use; issue another certificate",
                          serial);
    }
    return rc;
}

int fsm_cert_decode(struct fsm_ctx *x, struct blob in, struct cmd_cert *ret)
{
    int rc = msg_decode(&cmd_cert_desc, MSG_STRICT, in, ret);
    if (rc != 0) {
        return fsm_refuse(
            x, -ERR_BAD_CERT, WHY(certificate_record_malformed),
            "cannot decode the certificate record of a node, so the certificate is not registered");
    }
    if (ret->not_before_ms >= ret->not_after_ms || ret->not_after_ms <= x->now_ms) {
        return fsm_refuse(x, -ERR_BAD_CERT, WHY(certificate_validity_invalid),
                          "the certificate has expired or has an invalid validity period");
    }
    uint8_t fingerprint[PKI_HASH_BYTES];
    pki_fingerprint(ret->public_key.data, fingerprint);
    if (!blob_equal(ret->fingerprint, blob_of(fingerprint, sizeof fingerprint))) {
        return fsm_refuse(x, -ERR_FINGERPRINT, WHY(certificate_fingerprint_mismatch),
                          "cannot register the node's certificate: the certificate's fingerprint "
                          "does not match its key");
    }
    return serial_is_free(x, ret);
}

int fsm_cert_issuer_known(struct fsm_ctx *x, const struct cmd_cert *c)
{
    struct db_stmt *st = db_prepare(
        x->db, x->v->level >= LEVEL_MODEL
                   ? "SELECT 1 FROM cluster_authorities WHERE status <> 'removed'"
                     " AND (issuer_certificate = ?1 OR previous_issuer = ?1)"
                   : "SELECT 1 FROM cluster_authorities"
                     " WHERE issuer_certificate = ? AND status <> 'removed'");
    db_bind_blob(st, c->issuer_der);
    int rc = fsm_exists(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_AUTHORITY, WHY(certificate_issuer_unknown),
                          "the certificate was not issued by the CA of a current authority");
    }
    return rc < 0 ? rc : 0;
}

/* The root above the CA that issued it; a CA that is not there yet is being added, under the active
 * root. */
static int issuer_root(struct fsm_ctx *x, const struct cmd_cert *c, char ret[HEX32])
{
    struct db_stmt *st = db_prepare(
        x->db, x->v->level >= LEVEL_MODEL
                   ? "SELECT coalesce("
                     "(SELECT root_id FROM cluster_authorities WHERE issuer_certificate = ?1),"
                     " (SELECT previous_root_id FROM cluster_authorities"
                     "   WHERE previous_issuer = ?1),"
                     " (SELECT root_id FROM cluster_trust_roots WHERE status = 'active'))"
                     " AS root_id"
                   : "SELECT root_id FROM cluster_trust_roots WHERE status = 'active'");
    if (x->v->level >= LEVEL_MODEL) {
        db_bind_blob(st, c->issuer_der);
    }
    int rc = db_step(st);
    (void)snprintf(ret, HEX32, "%s", rc == 1 ? db_col_text(st, "root_id") : "");
    db_done(st);
    return rc < 0 ? rc : 0;
}

int fsm_identity_insert(struct fsm_ctx *x, const char *node_id, const struct cmd_cert *c)
{
    char serial[HEX16];
    char fingerprint[HEX32];
    char root_id[HEX32];
    int rc = issuer_root(x, c, root_id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO node_identities (cluster_id, node_id, public_key, fingerprint,"
               " certificate_serial, certificate_not_before, certificate_not_after,"
               " identity_status, issued_at, root_id, certificate, issuer_certificate)"
               " VALUES (?, ?, ?, ?, ?, ?, ?, 'active', ?, ?, ?, ?)");
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, node_id);
    db_bind_blob(st, c->public_key);
    db_bind_text(st, fsm_hex(c->fingerprint, fingerprint));
    db_bind_text(st, fsm_hex(c->serial, serial));
    db_bind_int(st, c->not_before_ms);
    db_bind_int(st, c->not_after_ms);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, root_id);
    db_bind_blob(st, c->der);
    db_bind_blob(st, c->issuer_der);
    return db_run(st);
}

void node_certificate(struct db *db, const char *node_id, struct buf *leaf, struct buf *issuer)
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT certificate, issuer_certificate FROM node_identities"
                                    " WHERE node_id = ? AND identity_status = 'active'"
                                    " ORDER BY certificate_not_before DESC LIMIT 1",
                                    node_id);
    if (db_step(st) == 1) {
        struct blob l = db_col_blob(st, "certificate"), i = db_col_blob(st, "issuer_certificate");
        buf_add(leaf, l.data, l.len);
        buf_add(issuer, i.data, i.len);
    }
    db_done(st);
}

bool node_public_key(struct db *db, const struct uuid *node_id, uint8_t ret[PKI_KEY_BYTES])
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(db,
                                    "SELECT public_key FROM node_identities"
                                    " WHERE node_id = ? AND identity_status = 'active'",
                                    fsm_id(node_id, id));
    bool known = db_step(st) == 1 && db_col_blob(st, "public_key").len == PKI_KEY_BYTES;
    if (known) {
        memcpy(ret, db_col_blob(st, "public_key").data, PKI_KEY_BYTES);
    }
    db_done(st);
    return known;
}
