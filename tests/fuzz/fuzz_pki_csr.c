#include "fuzz/fuzz.h"

#include "pki/pki.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t public_key[PKI_KEY_BYTES];
    struct errmsg em = ERRMSG_INIT;
    int rc = pki_csr_parse(blob_of(data, size), public_key, &em);
    CHECK(rc == 0 || rc == -ERR_BAD_CSR);
    CHECK((rc == 0) == (em.text[0] == '\0'));
    fuzz_observe("%s", rc == 0 ? "parsed" : em.text);
    return 0;
}

void fuzz_generate_seeds(void)
{
    AUTO_BUF(der, CERT_DER_MAX);
    struct pki_key *key = pki_key_generate();
    CHECK(pki_csr_build(key, &der) == 0);
    fuzz_seed("good", buf_blob(&der), "parsed");
    der.data[der.len - 1] ^= 1;
    fuzz_seed("bad_signature", buf_blob(&der), "invalid signature");
    pki_key_free(key);
}
