/* The SSH trust anchor is what sshd's key command knows without asking the daemon: this node's identity, the root CA and the
 * authority set. Only root can write the file. The daemon supplies a proof, which leads from the anchor to its configuration. */
#ifndef RAP_AGENT_UPDATE_SSH_ANCHOR_H
#define RAP_AGENT_UPDATE_SSH_ANCHOR_H

#include "agent/config.h"
#include "agent/member.h"
#include "package/ssh_anchor_file.h"

#define SSH_ANCHOR_FIELDS(X, T)                                                                 \
    X(T, 1, ID, cluster_id, 0, MSG_REQUIRED)                                                    \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)                                                       \
    X(T, 3, BIN, root, CERT_DER_MAX, MSG_REQUIRED) /* with `trust`, any root that it lists */   \
    X(T, 4, BIN, trust, TRUST_SIGNED_MAX, 0)       /* absent: the root was never rotated */     \
    X(T, 5, BIN, set, AUTHORITY_SET_MAX, 0)        /* absent: the root must sign the first set */ \
    X(T, 6, U64, epoch, 0, 0)                      /* An older configuration is refused. */     \
    X(T, 7, U64, config_version, 0, 0)
MSG_DECLARE(ssh_anchor, SSH_ANCHOR_FIELDS)
_Static_assert(CERT_DER_MAX + TRUST_SIGNED_MAX + AUTHORITY_SET_MAX + 1024 <= SSH_ANCHOR_MAX,
               "an anchor fits");

#define SSH_PROOF_FIELDS(X, T)                                                               \
    X(T, 1, BIN, config, CONFIG_SIGNED_MAX, 0) /* absent: the node has none */               \
    X(T, 2, BIN, log, SSH_PROOF_MAX, 0)        /* agent/trust_log.h */                       \
    X(T, 3, FIX, fingerprint, 32, MSG_REQUIRED) /* of the node's key, which the quorum signs too */ \
    X(T, 4, BIN, claim, SSH_ANCHOR_MAX, 0)     /* the ssh_anchor for a host that has none */
MSG_DECLARE(ssh_proof, SSH_PROOF_FIELDS)

/* --- ssh_anchor.c: the verifier --- */

/* Returns the proof's configuration if a quorum has signed it for the anchor's node. It may have expired, because leases end by
 * their own times. Appends the anchor as of that configuration to `next`, which may be NULL. Pure. -ERR_CORRUPT: the anchor is
 * damaged. Other errors are those of config_verify. */
int ssh_anchor_verify(struct blob anchor, struct blob proof, int64_t now_ms, struct config **ret,
                      struct buf *next, struct errmsg *em);
/* Whether two anchors have the same node, roots and authority set. */
bool ssh_anchor_trusts_same(struct blob a, struct blob b);
/* Verifies the proof now. *ret_current: the anchor has the roots and the authority set of the proof. */
int ssh_anchor_check(struct blob anchor, struct blob proof, bool *ret_current, struct errmsg *em);
/* Moves the anchor along the proof. If there is none, or with `replace`, it starts from the proof's claim. pin_dir is the updater's
 * directory, or NULL. If it pins a root CA, the claim must have that root, so that a daemon cannot invent a cluster. */
int ssh_anchor_record(const char *path, const char *pin_dir, struct blob proof, bool replace,
                      struct errmsg *em);

/* --- ssh_proof.c: the daemon --- */

int ssh_proof_build(struct member *m, struct blob signed_config, struct buf *out,
                    struct errmsg *em);
/* Builds the proof of a stopped node from its files. -ERR_BUSY: the node runs. */
int ssh_proof_load(const char *data_dir, struct buf *out, struct errmsg *em);
/* Finds the anchor of this node's key command. False: keyless SSH is off, or the command has no anchor. */
bool ssh_anchor_in_use(const char *data_dir, char ret[PATH_MAX]);
/* Whether that anchor exists and can be read. Otherwise the key command refuses every login. */
bool ssh_anchor_is_present(const char *data_dir);
/* Whether this user is root, or runs the key command for a login to `account`. Other local users may not read the configuration. */
bool ssh_proof_is_for(const char *data_dir, uid_t uid, struct blob account);

enum ssh_trust {
    SSH_TRUST_OFF,      /* Keyless SSH is off, or the node has no configuration. */
    SSH_TRUST_VERIFIED, /* The anchor is current. */
    SSH_TRUST_MISSING,  /* The key command refuses every login, because it has no anchor. */
    SSH_TRUST_BROKEN,   /* Likewise, because the anchor is unreadable or rejects the node. */
    SSH_TRUST_OUTDATED, /* Logins work, but the anchor still trusts former authorities or roots. */
};
/* The state of the anchor that sshd uses. `c` is the configuration in force, or NULL. While the anchor is current, this checks no
 * signature. `sudo rap ssh-server on` corrects each of the last three states, or names what does. */
enum ssh_trust ssh_trust_observe(struct member *m, const struct config *c);
/* The state of one anchor, whether or not sshd uses it. */
enum ssh_trust ssh_trust_of(const char *path, struct member *m, const struct config *c);

#endif
