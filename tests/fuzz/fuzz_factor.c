#include "fuzz/fuzz.h"
#include "lib/soft_passkey.h"

#include "pki/factor.h"

/* A line with the name of a site, then the text of header Rap-Touch. Nothing signed anything here: none is accepted. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t said[PKI_HASH_BYTES] = {1};
    static const uint8_t p256[] = {
        0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06,
        0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04, 0x6b,
        0x17, 0xd1, 0xf2, 0xe1, 0x2c, 0x42, 0x47, 0xf8, 0xbc, 0xe6, 0xe5, 0x63, 0xa4, 0x40,
        0xf2, 0x77, 0x03, 0x7d, 0x81, 0x2d, 0xeb, 0x33, 0xa0, 0xf4, 0xa1, 0x39, 0x45, 0xd8,
        0x98, 0xc2, 0x96, 0x4f, 0xe3, 0x42, 0xe2, 0xfe, 0x1a, 0x7f, 0x9b, 0x8e, 0xe7, 0xeb,
        0x4a, 0x7c, 0x0f, 0x9e, 0x16, 0x2b, 0xce, 0x33, 0x57, 0x6b, 0x31, 0x5e, 0xce, 0xcb,
        0xb6, 0x40, 0x68, 0x37, 0xbf, 0x51, 0xf5}; /* the curve's generator */
    const uint8_t *end = size == 0 ? NULL : memchr(data, '\n', size);
    struct blob site = blob_of(data, end == NULL ? 0 : (size_t)(end - data));
    size_t at = end == NULL ? 0 : site.len + 1;
    struct factor_touch touch;
    struct errmsg em = ERRMSG_INIT;
    int rc = factor_touch_parse(blob_of(data + at, size - at), &touch, &em);
    CHECK(rc == 0 || rc == -ERR_MALFORMED);
    CHECK((rc == 0) == (em.text[0] == '\0'));
    struct factor_key key = {.kind = FACTOR_PASSKEY,
                             .public_key = blob_of(data, size),
                             .site = blob_str("rap.example.com")};
    fuzz_observe("%s key", factor_key_is_sound(&key) ? "valid" : "no");
    if (rc == 0) {
        fuzz_observe("parsed");
        key.kind = touch.kind;
        key.site = site;
        key.public_key = touch.kind == FACTOR_PASSKEY ? blob_of(p256, sizeof p256)
                                                      : blob_of(p256 + 27, PKI_KEY_BYTES);
        CHECK(factor_touch_verify(&touch, &key, said, &em) == -ERR_BAD_SIGNATURE);
    }
    return 0;
}

void fuzz_generate_seeds(void)
{
    static const char *const names[] = {"passkey_p256", "passkey_ed25519", "passkey_rsa"};
    static const uint8_t said[PKI_HASH_BYTES] = {1};
    struct buf out;
    buf_init(&out, FACTOR_TOUCH_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        struct soft_passkey p;
        soft_passkey_init(&p, (enum soft_passkey_kind)i);
        buf_clear(&out);
        buf_add_str(&out, "rap.example.com\n");
        soft_passkey_touch(&p, &(struct soft_ask){.site = "rap.example.com", .said = said}, &out);
        fuzz_seed(names[i], buf_blob(&out), "parsed");
        if (p.spki.len > 200) { /* the target takes its input for a key as well */
            fuzz_seed("rsa_key", buf_blob(&p.spki), "valid key");
        }
        soft_passkey_fini(&p);
    }
    struct pki_key *k = factor_from_code("7F3K-9M2Q-XT4B-C6W1");
    for (int kind = FACTOR_PASSWORD; kind <= FACTOR_RECOVERY; kind++) {
        buf_clear(&out);
        buf_add_str(&out, "\n");
        factor_touch_sign(k, (enum factor_kind)kind, said, &out);
        fuzz_seed(factor_kind_name((enum factor_kind)kind), buf_blob(&out), "parsed");
    }
    pki_key_free(k);
    buf_fini(&out);
}
