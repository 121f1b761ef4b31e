#include "agent/access/verified_servers.h"

#include "pki/pki.h"

uint64_t verified_servers_digest(const char *target, const struct addr *address, struct blob ca)
{
    char text[ADDR_TEXT_MAX];
    uint8_t hash[PKI_HASH_BYTES];
    uint64_t digest;
    addr_format(address, text);
    const struct blob parts[] = {blob_of(target, strlen(target) + 1),
                                 blob_of(text, strlen(text) + 1), ca};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), hash);
    memcpy(&digest, hash, sizeof digest);
    return digest | 1;
}

bool verified_servers_has(const struct verified_servers *all, uint64_t digest)
{
    for (size_t i = 0; i < VERIFIED_SERVERS_MAX; i++) {
        if (all->digests[i] == digest) {
            return true;
        }
    }
    return false;
}

void verified_servers_add(struct verified_servers *all, uint64_t digest)
{
    if (!verified_servers_has(all, digest)) {
        all->digests[all->next] = digest;
        all->next = (all->next + 1) % VERIFIED_SERVERS_MAX;
    }
}

void verified_servers_remove(struct verified_servers *all, uint64_t digest)
{
    for (size_t i = 0; i < VERIFIED_SERVERS_MAX; i++) {
        if (all->digests[i] == digest) {
            all->digests[i] = 0;
        }
    }
}
