#include "pki/https_handshake.h"

#include "pki/pki_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define LITERAL(text) blob_of(text, sizeof(text) - 1)
#define HELLOS "\1\0\0\1c" "\2\0\0\1s"
#define EXTENSIONS "\10\0\0\10" "\0\6" "\0\34\0\2\100\1" /* record_size_limit */
#define CERTIFICATE "\13\0\0\1x"

static void test_https_handshake_is_signed_as_a_server_would(void **state)
{
    (void)state;
    static const char context[] = "TLS 1.3, server CertificateVerify";
    const struct https_transcript t = {LITERAL(HELLOS EXTENSIONS CERTIFICATE), PKI_HASH_BYTES};
    struct pki_key *k = pki_key_generate();
    uint8_t public_key[PKI_KEY_BYTES], sig[PKI_SIG_BYTES],
        text[64 + sizeof context + PKI_HASH_BYTES];
    pki_key_public(k, public_key);
    memset(text, ' ', 64);
    memcpy(text + 64, context, sizeof context);
    pki_sha256(t.messages, text + 64 + sizeof context);
    assert_int_equal(pki_sign_https_handshake(k, t, sig), 0);
    assert_true(pki_verify_raw(public_key, blob_of(text, sizeof text), blob_of(sig, sizeof sig)));
    pki_key_free(k);
}

static void test_quic_handshake_and_other_texts_are_not_signed(void **state)
{
    (void)state;
    const struct https_transcript refused[] = {{LITERAL(HELLOS EXTENSIONS CERTIFICATE), 64},
                                               {LITERAL(HELLOS "\10\0\0\6\0\4"
                                                               "\0\71\0\0" CERTIFICATE),
                                                32},
                                               {LITERAL(HELLOS "\10\0\0\12\0\10"
                                                               "\0\0\0\0"
                                                               "\377\245\0\0" CERTIFICATE),
                                                48},
                                               {LITERAL(HELLOS "\10\0\0\6\0\4"
                                                               "\0\71\0\0" EXTENSIONS CERTIFICATE),
                                                32},
                                               {LITERAL(HELLOS "\10\0\0\6\0\0"
                                                               "\0\71\0\0" CERTIFICATE),
                                                32},
                                               {LITERAL(HELLOS "\10\0\0\6\0\4"
                                                               "\0\0\0\1" CERTIFICATE),
                                                32},
                                               {LITERAL(HELLOS EXTENSIONS), 32},
                                               {LITERAL(HELLOS EXTENSIONS CERTIFICATE "\13"), 32},
                                               {LITERAL("rap-sig-v1\0rap-a\0message"), 32},
                                               {LITERAL(""), 32}};
    struct pki_key *k = pki_key_generate();
    uint8_t sig[PKI_SIG_BYTES];
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        assert_int_equal(pki_sign_https_handshake(k, refused[i], sig), -ERR_DENIED);
    }
    pki_key_free(k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_https_handshake_is_signed_as_a_server_would),
        cmocka_unit_test(test_quic_handshake_and_other_texts_are_not_signed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
