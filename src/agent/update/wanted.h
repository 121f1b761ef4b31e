/* Decides whether a node runs the release that its configuration wants. The node believes neither the authorities alone
 * nor the signers alone. Pure. */
#ifndef RAP_AGENT_UPDATE_WANTED_H
#define RAP_AGENT_UPDATE_WANTED_H

#include "agent/update/slots.h"
#include "pki/release.h"

struct wanted_by {
    const uint8_t *root; /* the owner's key; NULL: not known */
    struct uuid cluster_id;
    const struct build *own;
    unsigned forms[BUILD_STORES]; /* of what this node keeps; 0: it has none, or does not know */
};

/* Finds the release's file for this system. The signers whom the owner named must have signed the release; the release
 * must be no older than this node allows, and must read the node's data. The newest list of keys so far is noted in
 * *slots. Errors: -ERR_BAD_SIGNATURE, -ERR_ROLLBACK, -ERR_SCHEMA, -ERR_NOT_FOUND (no file for this system),
 * -ERR_BAD_CERT, -ERR_MALFORMED, -ERR_WRONG_CLUSTER. */
int wanted_release(const struct config_release *c, const struct wanted_by *by, struct slots *slots,
                   struct slot *ret, uint64_t *ret_size, struct errmsg *em);
/* As wanted_release, for the package's program. That program needs no signature, because the host's administrator
 * installed it. */
int wanted_package(const struct build *package, const struct wanted_by *by,
                   const struct slots *slots, struct errmsg *em);

#endif
