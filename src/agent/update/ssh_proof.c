/* The daemon's side of the SSH trust anchor: it builds proofs, and observes whether the anchor accepts them. */
#include "agent/update/ssh_anchor.h"

#include "agent/trust_log.h"
#include "base/file.h"
#include "base/text.h"

#include <pwd.h>

#define SSHD_DROP_IN_MAX (1U << 20)
#define KEYS_USER_SETTING "AuthorizedKeysCommandUser"

static int put_claim(struct member *m, struct pki_cert *ret_leaf, struct buf *out,
                     struct errmsg *em)
{
    struct buf chain[3];
    AUTO_BUF(trust, TRUST_SIGNED_MAX);
    AUTO_BUF(set, AUTHORITY_SET_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(chain); i++) {
        buf_init(&chain[i], CERT_DER_MAX);
    }
    int rc = member_load_chain(m, chain, em);
    if (rc == 0) {
        rc = pki_cert_parse(buf_blob(&chain[0]), ret_leaf, em);
    }
    (void)member_get(m, MEMBER_TRUST_RECORD, &trust); /* Both are optional. */
    (void)member_get(m, MEMBER_AUTHORITY_SET, &set);
    msg_encode(&ssh_anchor_desc,
               &(struct ssh_anchor){.cluster_id = m->cluster_id,
                                    .node_id = m->node_id,
                                    .root = buf_blob(&chain[2]),
                                    .trust = buf_blob(&trust),
                                    .set = buf_blob(&set)},
               out);
    for (size_t i = 0; i < ARRAY_SIZE(chain); i++) {
        buf_fini(&chain[i]);
    }
    return rc;
}

int ssh_proof_build(struct member *m, struct blob signed_config, struct buf *out, struct errmsg *em)
{
    struct pki_cert leaf;
    AUTO_BUF(claim, SSH_ANCHOR_MAX);
    const int rc = put_claim(m, &leaf, &claim, em);
    if (rc == 0) {
        msg_encode(&ssh_proof_desc,
                   &(struct ssh_proof){.config = signed_config,
                                       .log = trust_log_read(m),
                                       .fingerprint = blob_of(leaf.fingerprint, PKI_HASH_BYTES),
                                       .claim = buf_blob(&claim)},
                   out);
    }
    return rc;
}

int ssh_proof_load(const char *data_dir, struct buf *out, struct errmsg *em)
{
    struct member *m = NULL;
    uint64_t epoch, version;
    AUTO_BUF(config, CONFIG_SIGNED_MAX);
    int rc = member_inspect(data_dir, &m, em);
    if (rc == 0 && member_is_pending(m)) {
        rc = errmsg_set(em, -ERR_NOT_FOUND, "this host's join has not been approved yet");
    } else if (rc == 0) {
        /* There is no configuration after `rap init`. */
        (void)member_load_config(m, &config, &epoch, &version);
        rc = ssh_proof_build(m, buf_blob(&config), out, em);
    }
    member_free(m);
    return rc;
}

/* --- what rap.conf says --- */

/* Hardening guides make sshd's files readable only by root. The settings of a packaged node then apply. */
static bool read_sshd_drop_in(const char *data_dir, struct buf *out)
{
    char *mark = path_join(data_dir, SSH_SERVER_MARK);
    const int rc = file_read(mark, out, NULL);
    free(mark);
    if (rc != 0 && ssh_server_mark_is_set(data_dir)) {
        buf_clear(out);
        buf_addf(out, KEYS_USER_SETTING " " SSH_KEYS_USER "\n");
        return true;
    }
    return rc == 0;
}

bool ssh_anchor_in_use(const char *data_dir, char ret[PATH_MAX])
{
    AUTO_BUF(text, SSHD_DROP_IN_MAX);
    return ssh_server_mark_is_set(data_dir) && read_sshd_drop_in(data_dir, &text) &&
           !ssh_conf_is_of_other_node(data_dir, buf_cstr(&text)) &&
           ssh_anchor_find(data_dir, buf_cstr(&text), ret);
}

bool ssh_anchor_is_present(const char *data_dir)
{
    char path[PATH_MAX];
    AUTO_BUF(anchor, SSH_ANCHOR_MAX);
    return ssh_anchor_in_use(data_dir, path) && ssh_anchor_read(path, &anchor, NULL) == 0 &&
           anchor.len > 0;
}

/* The name ends at the first white space or quote. */
static bool user_has_id(const char *text, uid_t uid)
{
    char name[LOGIN_NAME_MAX], strings[4096];
    struct passwd user, *found = NULL;
    text_copy(name, sizeof name, blob_of(text, strcspn(text, " \t\r\n\"'")));
    return getpwnam_r(name, &user, strings, sizeof strings, &found) == 0 && found != NULL &&
           user.pw_uid == uid;
}

static bool user_has_name(uid_t uid, struct blob name)
{
    char strings[4096];
    struct passwd user, *found = NULL;
    return getpwuid_r(uid, &user, strings, sizeof strings, &found) == 0 && found != NULL &&
           blob_equal(name, blob_str(user.pw_name));
}

bool ssh_proof_is_for(const char *data_dir, uid_t uid, struct blob account)
{
    AUTO_BUF(text, SSHD_DROP_IN_MAX);
    if (uid == 0) {
        return true;
    }
    if (!read_sshd_drop_in(data_dir, &text)) {
        return false;
    }
    for (const char *at = buf_cstr(&text); (at = strcasestr(at, KEYS_USER_SETTING)) != NULL;) {
        at += strlen(KEYS_USER_SETTING);
        at += strspn(at, " \t=\"'");
        if (strncmp(at, "%u", 2) == 0 ? user_has_name(uid, account) : user_has_id(at, uid)) {
            return true;
        }
    }
    return false;
}

/* --- what is observed --- */

enum ssh_trust ssh_trust_of(const char *path, struct member *m, const struct config *c)
{
    struct pki_cert leaf;
    bool current;
    AUTO_BUF(anchor, SSH_ANCHOR_MAX);
    AUTO_BUF(claim, SSH_ANCHOR_MAX);
    AUTO_BUF(proof, SSH_PROOF_MAX);
    const int rc = ssh_anchor_read(path, &anchor, NULL);
    if (rc == -ERR_NOT_FOUND) {
        return SSH_TRUST_MISSING;
    }
    if (rc != 0 || put_claim(m, &leaf, &claim, NULL) != 0) {
        return SSH_TRUST_BROKEN;
    }
    if (ssh_anchor_trusts_same(buf_blob(&anchor), buf_blob(&claim))) {
        return SSH_TRUST_VERIFIED;
    }
    const bool works = ssh_proof_build(m, buf_blob(&c->bytes), &proof, NULL) == 0 &&
                       ssh_anchor_check(buf_blob(&anchor), buf_blob(&proof), &current, NULL) == 0;
    return works ? SSH_TRUST_OUTDATED : SSH_TRUST_BROKEN;
}

enum ssh_trust ssh_trust_observe(struct member *m, const struct config *c)
{
    char path[PATH_MAX];
    AUTO_BUF(text, SSHD_DROP_IN_MAX);
    if (c == NULL || !read_sshd_drop_in(m->data_dir, &text) ||
        ssh_conf_is_of_other_node(m->data_dir, buf_cstr(&text))) {
        return SSH_TRUST_OFF;
    }
    if (!ssh_anchor_find(m->data_dir, buf_cstr(&text), path)) {
        return SSH_TRUST_MISSING;
    }
    return ssh_trust_of(path, m, c);
}
