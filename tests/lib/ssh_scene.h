/* A keyless SSH login with real signatures: three authorities, a serving node, a lease and a device's request. As initialized,
 * it admits alice's key to the account "deploy" at FAKE_NOW_MS. A test changes a field, and then encodes what it needs.
 *
 * All scenes have the same ids but different keys, so a second scene is a forgery of the first. */
#ifndef RAP_TESTS_SSH_SCENE_H
#define RAP_TESTS_SSH_SCENE_H

#include "agent/update/ssh_anchor.h"
#include "lib/fake_witness.h"
#include "wire/messages/sshd_question.h"

#define SSH_SCENE_ACCOUNT "deploy"
#define SSH_SCENE_KEY "the 32 bytes of alice's SSH key."
#define SSH_SCENE_OTHER_KEY "the 32 bytes of another SSH key."
#define SSH_SCENE_RECORDED_FROM "127.63.0.9"
#define SSH_SCENE_PORT 40000
#define SSH_SCENE_LEASE_ENDS_MS (FAKE_NOW_MS + 3600000)
#define SSH_SCENE_QUORUM 3U /* as fake_witness.who */

struct ssh_scene {
    struct fake_cluster cluster; /* with the active root */
    struct fake_cluster other;   /* with the prepared or the former root, if there is one */
    struct fake_node authorities[FAKE_MEMBERS], node;
    unsigned authorities_made;
    struct fake_witness witness;
    struct fake_config config;
    struct buf trust, recovery; /* the latest of each */
    uint64_t trust_seq;
    struct buf log; /* every link and trust record so far, as in agent/trust_log.h */

    struct pki_key *device;
    uint8_t device_key[PKI_KEY_BYTES];
    struct config_lease lease;
    struct buf grants;
    struct access_ask ask;

    /* What the daemon says about the connection. NULL omits a field. */
    const char *from, *login, *record, *session;
    struct uuid lease_id;
};

struct ssh_scene *ssh_scene_new(void);
void ssh_scene_free(struct ssh_scene *s);
void ssh_scene_add_grant(struct ssh_scene *s, const struct lease_grant *grant);

/* --- Changes of the cluster. Each one is logged, and raises the configuration's version. --- */

/* Bit i of `signers`: the former authority i signs the link. */
void ssh_scene_replace_authority(struct ssh_scene *s, size_t index, unsigned signers);
/* Replaces all authorities, by a link that only `root` signs. */
void ssh_scene_appoint_authorities(struct ssh_scene *s, const struct pki_key *root);
/* Replaces all authorities, and begins the next epoch. */
void ssh_scene_recover(struct ssh_scene *s);
void ssh_scene_prepare_root(struct ssh_scene *s);
void ssh_scene_activate_root(struct ssh_scene *s);
void ssh_scene_retire_root(struct ssh_scene *s);
/* The three steps above. */
void ssh_scene_rotate_root(struct ssh_scene *s);

/* --- Encoders. Each one appends to `out`. --- */

/* The node's present roots and authority set. The result points into the scene. */
struct ssh_anchor ssh_scene_anchor(const struct ssh_scene *s);
/* A signed configuration with this lease. It has no witness if witness.who is 0. */
void ssh_scene_put_config(struct ssh_scene *s, struct blob lease, struct buf *out);
void ssh_scene_put_proof(const struct ssh_scene *s, struct blob config, struct blob log,
                         struct buf *out);
/* The proof with the scene's own lease and log. */
void ssh_scene_prove(struct ssh_scene *s, struct buf *out);
/* One item of the answer's `doc`. The device signs `ask`. If that is empty, the item has no request. */
void ssh_scene_put_connection(const struct ssh_scene *s, struct blob ask, struct mp_writer *w);
/* A `doc` with that one item. */
void ssh_scene_put_doc(const struct ssh_scene *s, struct blob ask, struct buf *out);

/* For an sshd_question: every connection arrives at 127.0.0.1, which has this name. */
#define SSH_SCENE_SSHD_PORT 22
#define SSH_SCENE_HOST_NAME "web1.example"
int ssh_scene_find_listener(const void *data, const struct sshd_login *login,
                            struct sshd_listener *ret, struct errmsg *em);
bool ssh_scene_resolves_to(const char *host, uint32_t address);

#endif
