/* Verifies a daemon's proof against the SSH trust anchor, and records the anchor. */
#include "agent/update/ssh_anchor.h"

#include "agent/update/anchor.h"
#include "base/clock.h"
#include "base/file.h"

#include <unistd.h>

MSG_DEFINE(ssh_anchor, SSH_ANCHOR_FIELDS)
MSG_DEFINE(ssh_proof, SSH_PROOF_FIELDS)

/* An anchor in use. `stored` points into the anchor's file and into the proof. */
struct open_anchor {
    struct ssh_anchor stored;
    struct pki_trust *trust; /* The caller frees it, also after an error. */
    struct witness_set set;
};

static int open_ssh_anchor(struct blob bytes, struct open_anchor *a, struct errmsg *em)
{
    const struct ssh_anchor *s = &a->stored;
    *a = (struct open_anchor){.trust = NULL};
    if (msg_decode(&ssh_anchor_desc, MSG_LENIENT, bytes, &a->stored) == 0) {
        a->trust = pki_trust_new(&s->cluster_id);
    }
    if (a->trust == NULL || pki_trust_set_root(a->trust, s->root, NULL) != 0 ||
        (s->trust.len > 0 && pki_trust_adopt(a->trust, s->trust, NULL) != 0) ||
        (s->set.len > 0 && witness_set_read(s->set, &a->set, NULL) != 0)) {
        return errmsg_set(em, -ERR_CORRUPT, "the SSH trust anchor is damaged or unreadable");
    }
    return 0;
}

static bool follow_roots(struct open_anchor *a, struct blob entry)
{
    struct pki_trust_view view;
    if (pki_trust_check(a->trust, entry, &view, NULL) != 0 ||
        pki_trust_adopt(a->trust, entry, NULL) != 0) {
        return false;
    }
    a->stored.root = view.roots[0].der;
    a->stored.trust = entry;
    return true;
}

static bool follow_set(struct open_anchor *a, struct blob entry)
{
    uint8_t root_key[PKI_KEY_BYTES];
    const struct witness_set before = a->set;
    if (!pki_trust_root_key(a->trust, root_key) ||
        witness_set_advance(&a->set, &a->stored.cluster_id, root_key, entry, NULL) != 0 ||
        memcmp(before.hash, a->set.hash, sizeof before.hash) == 0) {
        return false;
    }
    a->stored.set = witness_link_statement(entry);
    return true;
}

/* Skips each entry that is old or invalid. Returns whether the anchor has moved. */
static bool follow_log(struct open_anchor *a, struct blob log)
{
    struct mp_reader r;
    bool moved = false;
    for (mp_reader_init(&r, log); mp_peek(&r) == MP_BIN;) {
        const struct blob entry = mp_get_bin(&r, log.len);
        moved = follow_roots(a, entry) || follow_set(a, entry) || moved;
    }
    return moved;
}

static int follow_proof(struct open_anchor *a, const struct ssh_proof *p, int64_t now_ms,
                        struct config **ret, struct errmsg *em)
{
    if (follow_log(a, p->log)) {
        (void)follow_log(a, p->log); /* The order of an earlier release's entries is unknown. */
    }
    (void)follow_roots(a, config_trust(p->config)); /* A node that has just joined has no log. */
    struct config_expect expect = {
        .trust = a->trust,
        .cluster_id = a->stored.cluster_id,
        .node_id = a->stored.node_id,
        .epoch = a->stored.epoch,
        .version = a->stored.config_version,
        .again = true,
        .allow_expired = true,
        .now_ms = now_ms,
        .set = &a->set,
    };
    memcpy(expect.fingerprint, p->fingerprint.data, sizeof expect.fingerprint);
    const int rc = config_verify(p->config, &expect, ret, em);
    if (rc != 0) {
        return rc;
    }
    const struct config *c = *ret;
    a->stored.set = c->set_statement.len > 0 ? c->set_statement : a->stored.set;
    a->stored.epoch = c->body.epoch;
    a->stored.config_version = c->body.config_version;
    return 0;
}

int ssh_anchor_verify(struct blob anchor, struct blob proof, int64_t now_ms, struct config **ret,
                      struct buf *next, struct errmsg *em)
{
    struct ssh_proof p;
    struct open_anchor a;
    if (msg_decode(&ssh_proof_desc, MSG_LENIENT, proof, &p) != 0 || p.config.len == 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the node has sent no signed configuration");
    }
    int rc = open_ssh_anchor(anchor, &a, em);
    if (rc == 0) {
        rc = follow_proof(&a, &p, now_ms, ret, em);
    }
    if (rc == 0 && next != NULL) {
        msg_encode(&ssh_anchor_desc, &a.stored, next);
    }
    pki_trust_free(a.trust);
    return rc;
}

bool ssh_anchor_trusts_same(struct blob a, struct blob b)
{
    struct ssh_anchor x, y;
    return msg_decode(&ssh_anchor_desc, MSG_LENIENT, a, &x) == 0 &&
           msg_decode(&ssh_anchor_desc, MSG_LENIENT, b, &y) == 0 &&
           uuid_equal(&x.cluster_id, &y.cluster_id) && uuid_equal(&x.node_id, &y.node_id) &&
           blob_equal(x.trust, y.trust) && (x.trust.len > 0 || blob_equal(x.root, y.root)) &&
           blob_equal(x.set, y.set);
}

static int advance_ssh_anchor(struct blob anchor, struct blob proof, struct buf *next,
                              struct errmsg *em)
{
    struct config *c = NULL;
    const int rc = ssh_anchor_verify(anchor, proof, clock_wall_ms(), &c, next, em);
    config_free(c);
    return rc;
}

int ssh_anchor_check(struct blob anchor, struct blob proof, bool *ret_current, struct errmsg *em)
{
    AUTO_BUF(next, SSH_ANCHOR_MAX);
    const int rc = advance_ssh_anchor(anchor, proof, &next, em);
    *ret_current = ssh_anchor_trusts_same(anchor, buf_blob(&next));
    return rc;
}

/* --- the file --- */

/* The pinned root must be the active one, because it has also signed the record in which its predecessor was. */
static int check_pinned_root(const char *pin_dir, const struct ssh_proof *p, struct blob anchor,
                             struct errmsg *em)
{
    struct anchor pinned;
    struct open_anchor a;
    struct mp_reader r;
    int rc = pin_dir == NULL ? -ERR_NOT_FOUND : anchor_read(pin_dir, &pinned, em);
    if (rc == -ERR_NOT_FOUND) {
        return 0;
    }
    if (rc != 0) {
        return rc;
    }
    for (mp_reader_init(&r, p->log); mp_peek(&r) == MP_BIN;) {
        (void)anchor_follow(&pinned, mp_get_bin(&r, p->log.len), NULL); /* as in follow_log */
    }
    rc = open_ssh_anchor(anchor, &a, em);
    if (rc == 0 && (!pki_trust_root_is_active(a.trust, pinned.root) ||
                    (p->config.len > 0 && pki_trust_seq(a.trust) < pinned.trust_seq))) {
        rc = errmsg_set(em, -ERR_BAD_CERT,
                        "the node's root CA is not the one that this host has pinned: run `sudo "
                        "rap join TOKEN --if-needed` with a new token");
    }
    pki_trust_free(a.trust);
    return rc;
}

/* An authority that has not run yet has no configuration, but its log has the set that the root has signed. */
static int anchor_without_config(const struct ssh_proof *p, struct buf *next, struct errmsg *em)
{
    struct open_anchor a;
    const int rc = open_ssh_anchor(p->claim, &a, em);
    if (rc == 0) {
        (void)follow_log(&a, p->log);
        msg_encode(&ssh_anchor_desc, &a.stored, next);
    }
    pki_trust_free(a.trust);
    return rc;
}

/* `stored` is NULL if there is no anchor to continue. */
static int next_ssh_anchor(const struct buf *stored, const char *pin_dir, struct blob proof,
                           bool replace, struct buf *next, struct errmsg *em)
{
    struct ssh_proof p;
    struct ssh_anchor claim;
    if (msg_decode(&ssh_proof_desc, MSG_LENIENT, proof, &p) != 0 ||
        msg_decode(&ssh_anchor_desc, MSG_LENIENT, p.claim, &claim) != 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the node's answer is malformed");
    }
    const struct blob from = stored == NULL ? p.claim : buf_blob(stored);
    const bool has_not_run = p.config.len == 0 && claim.set.len == 0 && (stored != NULL || replace);
    const int rc = has_not_run ? anchor_without_config(&p, next, em)
                               : advance_ssh_anchor(from, proof, next, em);
    if (rc != 0) {
        return rc;
    }
    if (stored == NULL) {
        return check_pinned_root(pin_dir, &p, buf_blob(next), em);
    }
    return !has_not_run || blob_equal(from, buf_blob(next))
               ? 0
               : errmsg_set(em, -ERR_WRONG_NODE, "it belongs to an earlier membership");
}

int ssh_anchor_record(const char *path, const char *pin_dir, struct blob proof, bool replace,
                      struct errmsg *em)
{
    AUTO_BUF(stored, SSH_ANCHOR_MAX);
    AUTO_BUF(next, SSH_ANCHOR_MAX);
    int lock = -1;
    int rc = pin_dir == NULL ? 0 : anchor_lock(pin_dir, &lock, em);
    if (rc != 0) {
        return rc;
    }
    rc = replace ? -ERR_NOT_FOUND : ssh_anchor_read(path, &stored, em);
    if (rc == 0) {
        rc = next_ssh_anchor(&stored, pin_dir, proof, replace, &next, em);
    } else if (rc == -ERR_NOT_FOUND) {
        rc = next_ssh_anchor(NULL, pin_dir, proof, replace, &next, em);
    }
    if (rc == 0) {
        rc = file_write_atomic(path, buf_blob(&next), 0644, em);
    }
    if (lock >= 0) {
        (void)close(lock);
    }
    return rc;
}
