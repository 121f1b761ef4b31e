/* Repeatable ids, secrets and keys, so that an input can contain them. */
#include "fuzz/support/authority/cluster.h"
#include "fuzz/support/authority/parts.h"

#include "base/rng.h"
#include "pki/pki_internal.h"

WRAPPED(rng_bytes);
WRAPPED(pki_key_generate);

static struct prng generator;

void fixed_random_restart(uint64_t seed)
{
    prng_seed(&generator, seed);
}

void __wrap_rng_bytes(void *out, size_t len)
{
    prng_bytes(&generator, out, len);
}

struct pki_key *__wrap_pki_key_generate(void)
{
    uint8_t seed[PKI_KEY_BYTES];
    prng_bytes(&generator, seed, sizeof seed);
    return pki_key_from_seed(seed);
}

struct pki_key *cluster_fixed_key(const char *name)
{
    uint8_t seed[PKI_KEY_BYTES];
    pki_sha256(blob_str(name), seed);
    return pki_key_from_seed(seed);
}
