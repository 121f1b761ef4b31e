/* The digest of a policy object's settings. The cluster stores it at each apply, so a difference shows a manual change. */
#ifndef RAP_PKI_POLICY_DIGEST_H
#define RAP_PKI_POLICY_DIGEST_H

#include "pki/pki.h"
#include "wire/policy/desktop_role.h"

#define POLICY_SETTINGS_MAX_BYTES ((size_t)16 << 20)

static inline void policy_object_digest(const struct policy_object *o, uint8_t ret[PKI_HASH_BYTES])
{
    struct buf text;
    buf_init(&text, POLICY_SETTINGS_MAX_BYTES);
    policy_object_format(o, &text);
    pki_sha256(buf_blob(&text), ret);
    buf_fini(&text);
}

/* Whether the object's digest begins with these bytes, in either spelling of the desktop role. */
static inline bool policy_object_has_digest(const struct policy_object *o, struct blob expected)
{
    uint8_t digest[PKI_HASH_BYTES];
    policy_object_digest(o, digest);
    if (memcmp(digest, expected.data, expected.len) != 0 && policy_uses_adapter_roles(o)) {
        struct policy_object folded = {.kind = o->kind, .values = {xstrdup(o->values[0])}};
        policy_fold_adapter_roles(&folded);
        policy_object_digest(&folded, digest);
        free(folded.values[0]);
    }
    return memcmp(digest, expected.data, expected.len) == 0;
}

static inline bool policy_object_is_as_applied(const struct policy_object *owned)
{
    const struct blob applied = blob_of(owned->applied, sizeof owned->applied);
    struct policy_object before_upgrade = *owned; /* borrows the values */
    if (policy_object_has_digest(owned, applied)) {
        return true;
    }
    if (!owned->unreviewed) {
        return false;
    }
    before_upgrade.values[policy_key_find(POLICY_GRANT, "protocol")] = NULL;
    return policy_object_has_digest(&before_upgrade, applied);
}

#endif
