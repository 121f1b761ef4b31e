/* Touches: what a passkey, a password and a recovery code confirm, and everything near it that they do not. */
#include "pki/factor.h"

#include "base/file.h"
#include "base/text.h"
#include "lib/soft_passkey.h"
#include "pki/code_key.h"
#include "pki/login_code.h"
#include "pki/person.h"
#include "pki/pki_internal.h"
#include "pki/totp.h"
#include "wire/messages/access_msg.h"

#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <setjmp.h>

#include <cmocka.h>

#define SITE "rap.example.com"

static const uint8_t device[PKI_KEY_BYTES] = {1};

/* What approving a request says, and its hash. */
static void said_of(const char *request_id, const uint8_t device_key[PKI_KEY_BYTES],
                    uint8_t out[PKI_HASH_BYTES])
{
    struct person_said s = {.time_ms = 1798000000000,
                            .http = blob_str("POST"),
                            .target = blob_str("/v1/requests/7/approve")};
    assert_int_equal(uuid_parse("01890a5d-ac96-774b-bcce-b302099a8057", &s.cluster_id), 0);
    assert_int_equal(uuid_parse(request_id, &s.request_id), 0);
    pki_sha256(blob_str("{}"), s.body_hash);
    person_touch_hash(device_key, &s, out);
}

static void usual(uint8_t out[PKI_HASH_BYTES])
{
    said_of("01890a5d-ac96-774b-bcce-b302099a8001", device, out);
}

/* Whether the touch confirms `said`: `why` is part of why not, NULL: it does. */
static void assert_verifies(struct blob text, const struct factor_key *key,
                            const uint8_t said[PKI_HASH_BYTES], const char *why)
{
    struct factor_touch *t = xmalloc(sizeof *t);
    struct errmsg em = ERRMSG_INIT;
    if (factor_touch_parse(text, t, &em) != 0) {
        fail_msg("%s", em.text);
    }
    int rc = factor_touch_verify(t, key, said, &em);
    if (rc != (why == NULL ? 0 : -ERR_BAD_SIGNATURE) ||
        (why == NULL ? em.text[0] != '\0' : strstr(em.text, why) == NULL)) {
        fail_msg("%d \"%s\", not \"%s\"", rc, em.text, why == NULL ? "" : why);
    }
    free(t);
}

/* --- passkeys --- */

static struct soft_passkey passkeys[3];

static int make_passkeys(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(passkeys); i++) {
        soft_passkey_init(&passkeys[i], (enum soft_passkey_kind)i);
    }
    return 0;
}

static int drop_passkeys(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(passkeys); i++) {
        soft_passkey_fini(&passkeys[i]);
    }
    return 0;
}

static struct factor_key key_of(const struct soft_passkey *p)
{
    return (struct factor_key){
        .kind = FACTOR_PASSKEY, .public_key = buf_blob(&p->spki), .site = blob_str(SITE)};
}

/* Each kind of passkey, asked so and held against `said`. */
static void assert_each(const struct soft_ask *ask, const uint8_t said[PKI_HASH_BYTES],
                        const char *why)
{
    for (size_t i = 0; i < ARRAY_SIZE(passkeys); i++) {
        struct factor_key key = key_of(&passkeys[i]);
        struct buf text;
        buf_init(&text, FACTOR_TOUCH_MAX);
        soft_passkey_touch(&passkeys[i], ask, &text);
        assert_int_equal(text.err, 0);
        assert_true(factor_key_is_sound(&key));
        assert_verifies(buf_blob(&text), &key, said, why);
        buf_fini(&text);
    }
}

static void test_passkey_confirms_the_request_it_was_asked_for(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    assert_each(&(struct soft_ask){.site = SITE, .said = said}, said, NULL);
    assert_each(&(struct soft_ask){.site = SITE, .said = said, .origin = "https://" SITE ":8443"},
                said, NULL);
}

static void test_passkey_of_another_request_is_refused(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    uint8_t other[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    said_of("01890a5d-ac96-774b-bcce-b302099a8002", device, other);
    assert_each(&(struct soft_ask){.site = SITE, .said = said}, other, "another request");
}

static void test_passkey_for_another_device_is_refused(void **state)
{
    static const uint8_t thief[PKI_KEY_BYTES] = {2};
    uint8_t said[PKI_HASH_BYTES];
    uint8_t other[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    said_of("01890a5d-ac96-774b-bcce-b302099a8001", thief, other);
    assert_each(&(struct soft_ask){.site = SITE, .said = said}, other, "another request");
}

static void test_edited_client_data_is_refused(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    uint8_t other[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    said_of("01890a5d-ac96-774b-bcce-b302099a8002", device, other);
    assert_each(&(struct soft_ask){.site = SITE, .said = said, .edited_to = other}, other,
                "signature");
}

static void test_passkey_asked_for_by_another_page_is_refused(void **state)
{
    static const char *const origins[] = {
        "https://evil.example.com",  "https://" SITE ".evil.org",
        "https://" SITE "@evil.org", "http://" SITE,
        "https://" SITE ":",         "https://" SITE ":1234567",
        "https://x." SITE,           "https://" SITE ":80/",
        "https:\\/\\/" SITE,         "",
    };
    uint8_t said[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    for (size_t i = 0; i < ARRAY_SIZE(origins); i++) {
        assert_each(&(struct soft_ask){.site = SITE, .said = said, .origin = origins[i]}, said,
                    "another origin");
    }
    assert_each(&(struct soft_ask){.site = SITE, .said = said, .cross_origin = true}, said,
                "another origin");
}

/* Google Play services write the origin so. Below LEVEL_29 it is refused, above. */
static void test_what_a_browser_says_is_read_as_json(void **state)
{
    static const struct {
        const char *origin;
        int rc;
    } rows[] = {{"https:\\/\\/" SITE, 0},
                {"https:\\u002f/" SITE, 0},
                {"https:\\/\\/" SITE ".evil.org", -ERR_BAD_SIGNATURE},
                {"https:\\/\\/" SITE "\\u0000", -ERR_BAD_SIGNATURE}};
    uint8_t said[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct factor_touch t;
        struct buf text;
        struct factor_key key = key_of(&passkeys[0]);
        buf_init(&text, FACTOR_TOUCH_MAX);
        soft_passkey_touch(&passkeys[0],
                           &(struct soft_ask){.site = SITE, .said = said, .origin = rows[i].origin},
                           &text);
        assert_int_equal(factor_touch_parse(buf_blob(&text), &t, NULL), 0);
        assert_int_equal(factor_touch_verify(&t, &key, said, NULL), -ERR_BAD_SIGNATURE);
        t.escapes = true;
        assert_int_equal(factor_touch_verify(&t, &key, said, NULL), rows[i].rc);
        buf_fini(&text);
    }
}

static void test_passkey_of_another_site_is_refused(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    assert_each(&(struct soft_ask){.site = "example.com", .said = said, .origin = "https://" SITE},
                said, "another site");
}

static void test_passkey_without_user_verification_is_refused(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    assert_each(&(struct soft_ask){.site = SITE, .said = said, .unverified = true}, said,
                "did not verify the user");
}

static void test_passkey_that_is_being_made_confirms_nothing(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    assert_each(&(struct soft_ask){.site = SITE, .said = said, .type = "webauthn.create"}, said,
                "not a WebAuthn assertion");
}

static void test_one_passkey_under_the_name_of_another_is_refused(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    for (size_t i = 0; i < ARRAY_SIZE(passkeys); i++) {
        struct factor_key other = key_of(&passkeys[(i + 1) % ARRAY_SIZE(passkeys)]);
        struct buf text;
        buf_init(&text, FACTOR_TOUCH_MAX);
        soft_passkey_touch(&passkeys[i], &(struct soft_ask){.site = SITE, .said = said}, &text);
        assert_verifies(buf_blob(&text), &other, said, "signature");
        buf_fini(&text);
    }
}

static void test_only_its_own_machine_is_asked_without_tls(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    struct buf text;
    (void)state;
    usual(said);
    struct factor_key key = key_of(&passkeys[0]);
    key.site = blob_str("localhost");
    buf_init(&text, FACTOR_TOUCH_MAX);
    soft_passkey_touch(
        &passkeys[0],
        &(struct soft_ask){.site = "localhost", .said = said, .origin = "http://localhost:8080"},
        &text);
    assert_verifies(buf_blob(&text), &key, said, NULL);
    buf_fini(&text);
}

/* --- keys --- */

static bool key_is_sound(EVP_PKEY *key, size_t more)
{
    uint8_t der[FACTOR_KEY_MAX + 300] = {0};
    unsigned char *p = der;
    int len = i2d_PUBKEY(key, NULL);
    assert_true(len > 0 && (size_t)len < sizeof der);
    assert_int_equal(i2d_PUBKEY(key, &p), len);
    EVP_PKEY_free(key);
    return factor_key_is_sound(&(struct factor_key){.kind = FACTOR_PASSKEY,
                                                    .public_key = blob_of(der, (size_t)len + more),
                                                    .site = blob_str(SITE)});
}

static EVP_PKEY *ed25519(void)
{
    return EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
}

static void test_keys_that_are_not_sound_are_not_kept(void **state)
{
    (void)state;
    assert_true(key_is_sound(EVP_EC_gen("P-256"), 0));
    assert_true(key_is_sound(ed25519(), 0));
    assert_true(key_is_sound(EVP_RSA_gen(3072), 0));
    assert_false(key_is_sound(EVP_EC_gen("P-256"), 1));
    assert_false(key_is_sound(ed25519(), 1));
    assert_false(key_is_sound(EVP_RSA_gen(2048), 1));
    assert_false(key_is_sound(EVP_RSA_gen(1024), 0));
    assert_false(key_is_sound(EVP_EC_gen("P-384"), 0));
    assert_false(key_is_sound(EVP_PKEY_Q_keygen(NULL, NULL, "X25519"), 0));

    struct factor_key off_curve = key_of(&passkeys[SOFT_P256]);
    uint8_t der[FACTOR_KEY_MAX];
    memcpy(der, off_curve.public_key.data, off_curve.public_key.len);
    der[off_curve.public_key.len - 1] ^= 1;
    off_curve.public_key.data = der;
    assert_false(factor_key_is_sound(&off_curve));

    static const uint8_t zero[PKI_KEY_BYTES];
    assert_false(factor_key_is_sound(
        &(struct factor_key){.kind = FACTOR_PASSWORD, .public_key = blob_of(zero, sizeof zero)}));
}

static void test_a_site_is_a_name_as_browsers_have_it(void **state)
{
    static const struct {
        const char *site;
        bool good;
    } rows[] = {
        {"rap.example.com", true},
        {"localhost", true},
        {"x1", true},
        {"Rap.example.com", false},
        {"10.0.0.7", false},
        {"rap.example.com.", false},
        {"", false},
        {"rap.example.com:443", false},
        {"https://x", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct factor_key key = key_of(&passkeys[0]);
        key.site = blob_str(rows[i].site);
        if (factor_key_is_sound(&key) != rows[i].good) {
            fail_msg("site \"%s\"", rows[i].site);
        }
    }
}

/* --- passwords and recovery codes --- */

static struct pki_key *from_password(const char *password, const char *login)
{
    const struct uuid cluster = {.b = {1}};
    uint8_t wrap[FACTOR_WRAP_BYTES];
    return factor_from_password(blob_str(password), &cluster, login, wrap);
}

/* What `typed` signs, held against `said` and the factor `kept`. Frees typed. */
static void assert_confirms(struct pki_key *typed, const struct pki_key *kept,
                            enum factor_kind kind, const uint8_t signed_said[PKI_HASH_BYTES],
                            const uint8_t said[PKI_HASH_BYTES], const char *why)
{
    uint8_t public_key[PKI_KEY_BYTES];
    struct buf text;
    pki_key_public(kept, public_key);
    const struct factor_key key = {.kind = kind,
                                   .public_key = blob_of(public_key, sizeof public_key)};
    assert_true(factor_key_is_sound(&key));
    buf_init(&text, FACTOR_TOUCH_MAX);
    factor_touch_sign(typed, kind, signed_said, &text);
    assert_verifies(buf_blob(&text), &key, said, why);
    buf_fini(&text);
    pki_key_free(typed);
}

static void test_password_confirms_its_own_request_only(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    uint8_t other[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    said_of("01890a5d-ac96-774b-bcce-b302099a8002", device, other);
    struct pki_key *ana = from_password("correct horse", "ana");
    assert_confirms(from_password("correct horse", "ana"), ana, FACTOR_PASSWORD, said, said, NULL);
    assert_confirms(from_password("correct horse", "ana"), ana, FACTOR_PASSWORD, said, other,
                    "wrong password");
    assert_confirms(from_password("correct h0rse", "ana"), ana, FACTOR_PASSWORD, said, said,
                    "wrong password");
    assert_confirms(from_password("correct horse", "bea"), ana, FACTOR_PASSWORD, said, said,
                    "wrong password");
    pki_key_free(ana);
}

static void test_recovery_code_confirms_its_own_request_only(void **state)
{
    static const char code[] = "7F3K-9M2Q-XT4B-C6W1";
    uint8_t said[PKI_HASH_BYTES];
    uint8_t other[PKI_HASH_BYTES];
    (void)state;
    usual(said);
    said_of("01890a5d-ac96-774b-bcce-b302099a8002", device, other);
    struct pki_key *kept = factor_from_code(code);
    assert_confirms(factor_from_code("7f3k9m2q xt4bc6wl"), kept, FACTOR_RECOVERY, said, said, NULL);
    assert_confirms(factor_from_code(code), kept, FACTOR_RECOVERY, said, other,
                    "wrong recovery code");
    assert_confirms(factor_from_code("7F3K-9M2Q-XT4B-C6W2"), kept, FACTOR_RECOVERY, said, said,
                    "wrong recovery code");
    assert_null(factor_from_code("7F3K-9M2Q-XT4B-C6W"));
    assert_null(factor_from_code("7F3K-9M2Q-XT4B-C6WU"));
    pki_key_free(kept);
}

static void test_one_kind_is_not_taken_for_another(void **state)
{
    uint8_t said[PKI_HASH_BYTES];
    uint8_t public_key[PKI_KEY_BYTES];
    struct buf text;
    (void)state;
    usual(said);
    struct pki_key *k = factor_from_code("7F3K-9M2Q-XT4B-C6W1");
    pki_key_public(k, public_key);
    buf_init(&text, FACTOR_TOUCH_MAX);
    factor_touch_sign(k, FACTOR_RECOVERY, said, &text);
    struct factor_key key = {.kind = FACTOR_PASSWORD,
                             .public_key = blob_of(public_key, sizeof public_key)};
    assert_verifies(buf_blob(&text), &key, said,
                    "is of kind recovery, but the MFA factor is of kind password");
    pki_key_free(k);
    buf_fini(&text);
}

static void test_passwords_that_nobody_can_use_are_refused(void **state)
{
    static const struct {
        const char *password;
        bool is_new;
        int rc;
    } rows[] = {
        {"correct horse", true, 0},
        {"M\xc3\xa4rz in Z\xc3\xbcrich", true, 0},
        {"short", false, 0},
        {"short", true, -ERR_INVALID},
        {"\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4", true,
         -ERR_INVALID}, /* six characters */
        {"", false, -ERR_INVALID},
        {"Ma\xcc\x88rz in Zu\xcc\x88rich", false, 0},
        {"a\xcc\x88"
         "a\xcc\x88"
         "a\xcc\x88"
         "a\xcc\x88"
         "a\xcc\x88"
         "a\xcc\x88",
         true, -ERR_INVALID},
        {"caf\xe9 au lait", false, -ERR_INVALID},
        {"correct\thorse", false, -ERR_INVALID},
        {"7f3k-9m2q-xt4b-c6wp", true,
         -ERR_INVALID}, /* who types it at a prompt means a recovery code */
        {"7f3k-9m2q-xt4b-c6wp", false, 0},
        {"seven-nine-ten-kilo", true, 0},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct errmsg em = ERRMSG_INIT;
        int rc = factor_password_check(blob_str(rows[i].password), rows[i].is_new, &em);
        if (rc != rows[i].rc || (rc == 0) != (em.text[0] == '\0')) {
            fail_msg("\"%s\": %s", rows[i].password, em.text);
        }
    }
}

/* --- the header --- */

static void test_text_that_is_no_touch_is_malformed(void **state)
{
    static const char *const texts[] = {
        "",
        ".",
        "password",
        "password.",
        "password.AAAA",
        "otp.AAAA",
        "recovery.AAAA.AAAA",
        "passkey.AAAA.AAAA.AAAA.AAAA",
        "passkey....",
    };
    static const uint8_t zero[PKI_SIG_BYTES];
    struct factor_touch *t = xmalloc(sizeof *t);
    struct buf text;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        assert_int_equal(factor_touch_parse(blob_str(texts[i]), t, NULL), -ERR_MALFORMED);
    }
    buf_init(&text, FACTOR_TOUCH_MAX + 1);
    buf_add_str(&text, "password.");
    b64url_encode(blob_of(zero, sizeof zero), &text);
    assert_int_equal(factor_touch_parse(buf_blob(&text), t, NULL), 0);
    buf_add_str(&text, ".");
    assert_int_equal(factor_touch_parse(buf_blob(&text), t, NULL), -ERR_MALFORMED);
    while (text.len <= FACTOR_TOUCH_MAX) {
        buf_add_str(&text, "A");
    }
    assert_int_equal(factor_touch_parse(buf_blob(&text), t, NULL), -ERR_MALFORMED);
    buf_fini(&text);
    free(t);
}

/* --- authenticator apps --- */

static const uint8_t rfc_secret[] = "12345678901234567890";

static void test_codes_are_those_of_rfc_6238(void **state)
{
    static const struct {
        int64_t seconds;
        uint32_t code; /* appendix B has eight digits; apps show the last six */
    } rows[] = {
        {59, 94287082 % 1000000},         {1111111109, 7081804 % 1000000},
        {1111111111, 14050471 % 1000000}, {1234567890, 89005924 % 1000000},
        {2000000000, 69279037 % 1000000}, {20000000000, 65353130 % 1000000},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        uint64_t step = (uint64_t)rows[i].seconds / 30;
        assert_int_equal(totp_code(rfc_secret, step), rows[i].code);
        assert_int_equal(totp_match(rfc_secret, rows[i].code, rows[i].seconds * 1000, 0), step);
    }
}

static void test_a_code_is_good_once_and_for_a_step_either_way(void **state)
{
    const int64_t now_ms = 1111111109000;
    const uint64_t step = 37037036;
    (void)state;
    assert_int_equal(totp_match(rfc_secret, 81804, now_ms, step - 1), step);
    assert_int_equal(totp_match(rfc_secret, 81804, now_ms, step), 0);
    assert_int_equal(totp_match(rfc_secret, 81804, now_ms + TOTP_STEP_MS, 0), step);
    assert_int_equal(totp_match(rfc_secret, 81804, now_ms - TOTP_STEP_MS, 0), step);
    assert_int_equal(totp_match(rfc_secret, 81804, now_ms + 2 * TOTP_STEP_MS, 0), 0);
    assert_int_equal(totp_match(rfc_secret, 81804, now_ms - 2 * TOTP_STEP_MS, 0), 0);
    assert_int_equal(totp_match(rfc_secret, totp_code(rfc_secret, 0), 0, 0), 0);
}

static void test_the_apps_secret_opens_with_the_password_only(void **state)
{
    uint8_t wrap[FACTOR_WRAP_BYTES] = {7};
    uint8_t sealed[TOTP_SEALED_BYTES];
    uint8_t again[TOTP_SEALED_BYTES];
    uint8_t secret[TOTP_SECRET_BYTES] = {0};
    (void)state;
    totp_seal(rfc_secret, wrap, sealed);
    totp_seal(rfc_secret, wrap, again);
    assert_memory_not_equal(sealed, again, sizeof sealed);
    assert_int_equal(totp_open(blob_of(sealed, sizeof sealed), wrap, secret), 0);
    assert_memory_equal(secret, rfc_secret, sizeof secret);
    assert_int_equal(totp_open(blob_of(sealed, sizeof sealed - 1), wrap, secret), -ERR_DENIED);
    wrap[0] ^= 1;
    assert_int_equal(totp_open(blob_of(sealed, sizeof sealed), wrap, secret), -ERR_DENIED);
    wrap[0] ^= 1;
    sealed[20] ^= 1;
    assert_int_equal(totp_open(blob_of(sealed, sizeof sealed), wrap, secret), -ERR_DENIED);
}

/* --- what other clients are checked against --- */

static void add_hex(struct buf *out, const char *name, const void *data, size_t len)
{
    char *hex = xmalloc(2 * len + 1);
    hex_encode(data, len, hex);
    buf_addf(out, "  \"%s\": \"%s\",\n", name, hex);
    free(hex);
}

static void add_touch(struct buf *out, const char *name, struct pki_key *key, enum factor_kind kind,
                      const uint8_t said[PKI_HASH_BYTES])
{
    uint8_t public_key[PKI_KEY_BYTES];
    char key_name[64];
    pki_key_public(key, public_key);
    (void)snprintf(key_name, sizeof key_name, "%s_public_key", name);
    add_hex(out, key_name, public_key, sizeof public_key);
    buf_addf(out, "  \"%s_touch\": \"", name);
    factor_touch_sign(key, kind, said, out);
    buf_add_str(out, "\",\n");
    pki_key_free(key);
}

/* Sealed once, since each time has a nonce of its own. */
static void add_secret(struct buf *out, const uint8_t wrap[FACTOR_WRAP_BYTES])
{
    static const char sealed_hex[] = "e09c4c0113026af1debbe751aef21c400b294ab3fb7d17a4c944182af46e4"
                                     "ae65ff389f3c6908fbec39aaabf4f842a76";
    uint8_t sealed[TOTP_SEALED_BYTES];
    uint8_t secret[TOTP_SECRET_BYTES];
    char text[TOTP_SECRET_TEXT_MAX];
    assert_int_equal(hex_decode(sealed_hex, sealed, sizeof sealed), 0);
    assert_int_equal(totp_open(blob_of(sealed, sizeof sealed), wrap, secret), 0);
    totp_secret_text(secret, text);
    add_hex(out, "totp_sealed", sealed, sizeof sealed);
    buf_addf(out, "  \"totp_secret\": \"%s\",\n  \"totp_time_ms\": 1798000000000,\n", text);
    buf_addf(out, "  \"totp_code\": \"%06u\"\n}\n",
             totp_code(secret, 1798000000000 / TOTP_STEP_MS));
}

/* A one-time code where only people decide: it signs for the device, too. */
static void add_login(struct buf *out, const struct uuid *cluster_id, const char *code,
                      const struct pki_key *device_key)
{
    uint8_t hash[PKI_HASH_BYTES], signature[PKI_SIG_BYTES];
    uint8_t public_key[PKI_KEY_BYTES], device_public[PKI_KEY_BYTES];
    struct pki_key *key = code_key(code);
    struct buf bind;
    assert_int_equal(login_code_hash(code, hash), 0);
    add_hex(out, "login_code_hash", hash, sizeof hash);
    pki_key_public(key, public_key);
    add_hex(out, "login_public_key", public_key, sizeof public_key);
    code_key_hash(public_key, hash);
    add_hex(out, "login_key_hash", hash, sizeof hash);
    pki_key_public(device_key, device_public);
    buf_init(&bind, 256);
    msg_encode(&access_bind_desc,
               &(struct access_bind){.cluster_id = *cluster_id,
                                     .code_hash = blob_of(hash, sizeof hash),
                                     .public_key = blob_of(device_public, sizeof device_public)},
               &bind);
    pki_sign(device_key, ACCESS_BIND_DOMAIN, buf_blob(&bind), signature);
    add_hex(out, "login_device_signature", signature, sizeof signature);
    pki_sign(key, ACCESS_CODE_DOMAIN, buf_blob(&bind), signature);
    add_hex(out, "login_code_signature", signature, sizeof signature);
    buf_fini(&bind);
    pki_key_free(key);
}

/* tests/golden/factor.json: a page makes the same of the same (RAP_GOLDEN_WRITE=1 writes it). */
static void test_vectors_are_golden(void **state)
{
    static const char path[] = RAP_SOURCE_DIR "/tests/golden/factor.json";
    static const char cluster[] = "01890a5d-ac96-774b-bcce-b302099a8057";
    static const char request[] = "01890a5d-ac96-774b-bcce-b302099a8001";
    static const char login[] = "ana", password[] = "M\xc3\xa4rz in Z\xc3\xbcrich";
    static const char code[] = "7F3K-9M2Q-XT4B-C6W1", body[] = "{\"fingerprint\":\"ab\"}";
    static const uint8_t seed[PKI_KEY_BYTES] = {42};
    struct person_said s = {.time_ms = 1798000000000,
                            .http = blob_str("POST"),
                            .target = blob_str("/v1/requests/7/approve?timeout=10")};
    uint8_t public_key[PKI_KEY_BYTES];
    uint8_t signature[PKI_SIG_BYTES];
    uint8_t said[PKI_HASH_BYTES];
    uint8_t wrap[FACTOR_WRAP_BYTES];
    struct buf text;
    struct buf kept;
    (void)state;
    assert_int_equal(uuid_parse(cluster, &s.cluster_id), 0);
    assert_int_equal(uuid_parse(request, &s.request_id), 0);
    pki_sha256(blob_str(body), s.body_hash);
    struct pki_key *k = pki_key_from_seed(seed);
    pki_key_public(k, public_key);
    person_sign(k, &s, signature);
    person_touch_hash(public_key, &s, said);

    buf_init(&text, 8192);
    buf_init(&kept, 8192);
    buf_addf(&text, "{\n  \"cluster_id\": \"%s\",\n  \"request_id\": \"%s\",\n", cluster, request);
    buf_addf(&text, "  \"time_ms\": %lld,\n  \"http\": \"POST\",\n  \"target\": \"%.*s\",\n",
             (long long)s.time_ms, (int)s.target.len, (const char *)s.target.data);
    buf_add_str(&text, "  \"body\": \"{\\\"fingerprint\\\":\\\"ab\\\"}\",\n");
    add_hex(&text, "device_seed", seed, sizeof seed);
    add_hex(&text, "device_public_key", public_key, sizeof public_key);
    add_hex(&text, "device_signature", signature, sizeof signature);
    add_hex(&text, "touch_hash", said, sizeof said);
    add_login(&text, &s.cluster_id, code, k);
    pki_key_free(k);
    buf_addf(&text, "  \"login\": \"%s\",\n  \"password\": \"%s\",\n", login, password);
    k = factor_from_password(blob_str(password), &s.cluster_id, login, wrap);
    add_hex(&text, "password_wrap", wrap, sizeof wrap);
    add_touch(&text, "password", k, FACTOR_PASSWORD, said);
    buf_addf(&text, "  \"recovery_code\": \"%s\",\n", code);
    add_touch(&text, "recovery", factor_from_code(code), FACTOR_RECOVERY, said);

    add_secret(&text, wrap);
    if (getenv("RAP_GOLDEN_WRITE") != NULL) {
        assert_int_equal(file_write_atomic(path, buf_blob(&text), 0644, NULL), 0);
    }
    assert_int_equal(file_read(path, &kept, NULL), 0);
    assert_string_equal(buf_cstr(&text), buf_cstr(&kept));
    buf_fini(&text);
    buf_fini(&kept);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_passkey_confirms_the_request_it_was_asked_for),
        cmocka_unit_test(test_passkey_of_another_request_is_refused),
        cmocka_unit_test(test_passkey_for_another_device_is_refused),
        cmocka_unit_test(test_edited_client_data_is_refused),
        cmocka_unit_test(test_passkey_asked_for_by_another_page_is_refused),
        cmocka_unit_test(test_what_a_browser_says_is_read_as_json),
        cmocka_unit_test(test_passkey_of_another_site_is_refused),
        cmocka_unit_test(test_passkey_without_user_verification_is_refused),
        cmocka_unit_test(test_passkey_that_is_being_made_confirms_nothing),
        cmocka_unit_test(test_one_passkey_under_the_name_of_another_is_refused),
        cmocka_unit_test(test_only_its_own_machine_is_asked_without_tls),
        cmocka_unit_test(test_keys_that_are_not_sound_are_not_kept),
        cmocka_unit_test(test_a_site_is_a_name_as_browsers_have_it),
        cmocka_unit_test(test_password_confirms_its_own_request_only),
        cmocka_unit_test(test_recovery_code_confirms_its_own_request_only),
        cmocka_unit_test(test_one_kind_is_not_taken_for_another),
        cmocka_unit_test(test_passwords_that_nobody_can_use_are_refused),
        cmocka_unit_test(test_text_that_is_no_touch_is_malformed),
        cmocka_unit_test(test_codes_are_those_of_rfc_6238),
        cmocka_unit_test(test_a_code_is_good_once_and_for_a_step_either_way),
        cmocka_unit_test(test_the_apps_secret_opens_with_the_password_only),
        cmocka_unit_test(test_vectors_are_golden),
    };
    return cmocka_run_group_tests(tests, make_passkeys, drop_passkeys);
}
