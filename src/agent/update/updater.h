/* rap-update, the privileged updater (decision 0172). It installs the release of the node for the host's other programs
 * (package/handover.h). It trusts nothing that the daemon sends, and verifies everything against its anchor.
 *
 * A connection carries one packet in each direction: an updater_request with the release file attached, and an
 * updater_reply. Daemons and updaters of different releases talk to each other, so fields may only be added. */
#ifndef RAP_AGENT_UPDATE_UPDATER_H
#define RAP_AGENT_UPDATE_UPDATER_H

#include "package/build.h"
#include "pki/pki.h"
#include "wire/messages/release_msg.h"

#define UPDATER_SOCKET "/run/rap-update"
#define UPDATER_NO_ANCHOR "this host has no trust anchor for releases: run `sudo rap join TOKEN --if-needed` on it"

#define UPDATER_REQUEST_FIELDS(X, T)                                                              \
    X(T, 1, BIN, trust, TRUST_SIGNED_MAX, 0) /* signed_trust; absent: the root was never rotated */ \
    X(T, 2, FIX, root_key, 32, 0)            /* the public key that the anchor has the fingerprint of */ \
    X(T, 3, BIN, keys, RELEASE_SIGNED_KEYS_BYTES, 0) /* signed_release_keys */                    \
    X(T, 4, BIN, release, RELEASE_SIGNED_BYTES, 0)   /* signed_release; absent: use the package */ \
    X(T, 5, FLAG, settled, 0, 0)                     /* the release's floor applies from now on */ \
    X(T, 6, FLAG, signatures_lost, 0, 0)             /* note the root and the keys, and change no program */ \
    X(T, 7, FLAG, ssh_proof, 0, 0) /* the file is a proof for the SSH trust anchor; with signatures_lost, for older updaters */
MSG_DECLARE(updater_request, UPDATER_REQUEST_FIELDS)
#define UPDATER_REQUEST_MAX (TRUST_SIGNED_MAX + RELEASE_SIGNED_KEYS_BYTES + RELEASE_SIGNED_BYTES + 1024)

#define UPDATER_REPLY_FIELDS(X, T) \
    X(T, 1, FLAG, done, 0, 0)      \
    X(T, 2, STR, error, REASON_MAX_BYTES, 0)
MSG_DECLARE(updater_reply, UPDATER_REPLY_FIELDS)
#define UPDATER_REPLY_MAX 1024

struct anchor;

/* What a verified request asks for. `file` is a view into the request. */
struct updater_plan {
    uint64_t number; /* 0: the package's programs */
    uint64_t floor;  /* of the anchor, once the release is installed */
    struct release_file file;
};

/* Decodes and verifies a request. A newer root or list of keys is noted in *anchor even if the release is then refused,
 * because the older one is revoked either way. Pure. -ERR_MALFORMED, -ERR_BAD_SIGNATURE, -ERR_WRONG_CLUSTER,
 * -ERR_ROLLBACK, -ERR_NOT_FOUND (no node program for this system), -ERR_BAD_CERT. */
int updater_verify(struct blob request, const struct build *package, struct anchor *anchor,
                   struct updater_plan *ret, struct errmsg *em);

struct updater_host {
    const char *dir;    /* HANDOVER_DIR */
    const char *prefix; /* of the package, such as "/usr" */
    struct build package;
};

/* Verifies a request and carries it out. file_fd is -1 if the request came without a file. After an error, the host's
 * programs are unchanged. *ret_switched: other programs run from now on. */
int updater_apply(const struct updater_host *host, struct blob request, int file_fd,
                  bool *ret_switched, struct errmsg *em);
/* Serves the connection on standard input, and returns the exit code. */
int updater_main(void);

#endif
