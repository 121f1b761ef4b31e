#include "fuzz/support/authority/device.h"
#include "fuzz/support/authority/cluster.h"

#include "base/text.h"
#include "wire/messages/access_msg.h"

void test_device_init(struct test_device *d, const char *name, const struct uuid *cluster_id)
{
    const struct access_bind bind = {.cluster_id = *cluster_id,
                                     .code_hash = blob_of(d->code_hash, PKI_HASH_BYTES),
                                     .public_key = blob_of(d->public_key, PKI_KEY_BYTES)};
    AUTO_BUF(bytes, CMD_BODY_MAX);
    d->key = cluster_fixed_key(name);
    pki_key_public(d->key, d->public_key);
    pki_sha256(bind.public_key, d->code_hash);
    msg_encode(&access_bind_desc, &bind, &bytes);
    pki_sign(d->key, ACCESS_BIND_DOMAIN, buf_blob(&bytes), d->bind_signature);
}

void test_device_invite(const struct test_device *d, const char *login)
{
    char hex[2 * PKI_HASH_BYTES + 1];
    hex_encode(d->code_hash, PKI_HASH_BYTES, hex);
    (void)cluster_admin("POST /v1/users {'name':'%s','code_hash':'%s'}", login, hex);
}
