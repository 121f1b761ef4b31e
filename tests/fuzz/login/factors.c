/* The MFA factors of a user. A placeholder such as <password> confirms the current request, and <password-key> is what
 * the user enrols. */
#include "fuzz/login/login.h"

#include "base/clock.h"
#include "base/text.h"
#include "lib/soft_passkey.h"
#include "pki/login_code.h"
#include "pki/step_up_key.h"
#include "pki/totp.h"

#define CODE_COUNT 10

static const uint8_t totp_secret[TOTP_SECRET_BYTES] = {1}, totp_wrap[FACTOR_WRAP_BYTES] = {2};
static struct soft_passkey passkeys[SOFT_RSA + 1];
static struct pki_key *password, *codes[CODE_COUNT], *step_up_key;

static void write_challenge(struct buf *out)
{
    b64url_encode(blob_of(server.challenge, sizeof server.challenge), out);
}

/* --- passkeys --- */

static void write_part(struct blob part, struct buf *out)
{
    buf_add_str(out, ".");
    b64url_encode(part, out);
}

static void write_assertion(const struct soft_passkey *key, struct buf *out)
{
    uint8_t hash[PKI_HASH_BYTES];
    AUTO_BUF(client_data, TEXT_MAX_BYTES);
    AUTO_BUF(message, TEXT_MAX_BYTES);
    AUTO_BUF(signature, TEXT_MAX_BYTES);
    expand_template(CLIENT_DATA, &client_data);
    expand_template(AUTHENTICATOR_DATA, &message);
    buf_add_str(out, "passkey");
    write_part(blob_of(key->credential_id, sizeof key->credential_id), out);
    write_part(buf_blob(&message), out);
    write_part(buf_blob(&client_data), out);
    pki_sha256(buf_blob(&client_data), hash);
    buf_add(&message, hash, sizeof hash);
    soft_passkey_sign(key, buf_blob(&message), &signature);
    write_part(buf_blob(&signature), out);
}

static void write_p256(struct buf *out)
{
    write_assertion(&passkeys[SOFT_P256], out);
}

static void write_ed25519(struct buf *out)
{
    write_assertion(&passkeys[SOFT_ED25519], out);
}

static void write_rsa(struct buf *out)
{
    write_assertion(&passkeys[SOFT_RSA], out);
}

static void create_passkey(enum soft_passkey_kind kind, const char *name, placeholder_fn *write)
{
    struct soft_passkey *key = &passkeys[kind];
    char tag[32];
    soft_passkey_init(key, kind);
    define_function(name, write);
    (void)snprintf(tag, sizeof tag, "%s-key", name);
    define_hex(tag, buf_blob(&key->spki));
    (void)snprintf(tag, sizeof tag, "%s-id", name);
    define_hex(tag, blob_of(key->credential_id, sizeof key->credential_id));
}

static void create_passkeys(void)
{
    uint8_t site_hash[PKI_HASH_BYTES];
    create_passkey(SOFT_P256, "p256", write_p256);
    create_passkey(SOFT_ED25519, "ed25519", write_ed25519);
    create_passkey(SOFT_RSA, "rsa", write_rsa);
    pki_sha256(blob_str(SITE), site_hash);
    define_bytes("site-hash", blob_of(site_hash, sizeof site_hash));
    template_set_default(AUTHENTICATOR_DATA, blob_str("<site-hash>\5\1\1\1\1"));
    template_set_default_json(CLIENT_DATA, "{'type':'webauthn.get','challenge':'<challenge>',"
                                           "'origin':'https://" SITE "'}");
}

/* --- the password and the recovery codes --- */

static void write_password(struct buf *out)
{
    factor_touch_sign(password, FACTOR_PASSWORD, server.challenge, out);
}

static void write_totp(struct buf *out)
{
    buf_addf(out, "%06u", totp_code(totp_secret, (uint64_t)clock_wall_ms() / TOTP_STEP_MS));
}

static void create_password(void)
{
    uint8_t public_key[PKI_KEY_BYTES], sealed[TOTP_SEALED_BYTES];
    AUTO_BUF(wrap, TEXT_MAX_BYTES);
    password = cluster_fixed_key("password");
    pki_key_public(password, public_key);
    totp_seal(totp_secret, totp_wrap, sealed);
    b64url_encode(blob_of(totp_wrap, sizeof totp_wrap), &wrap);
    define_function("password", write_password);
    define_hex("password-key", blob_of(public_key, sizeof public_key));
    define_function("totp", write_totp);
    define_hex("totp-sealed", blob_of(sealed, sizeof sealed));
    define_bytes("totp-wrap", buf_blob(&wrap));
}

static void write_recovery(struct buf *out)
{
    factor_touch_sign(codes[0], FACTOR_RECOVERY, server.challenge, out);
}

static void create_recovery_codes(void)
{
    AUTO_BUF(list, TEXT_MAX_BYTES);
    for (uint8_t i = 0; i < CODE_COUNT; i++) {
        char code[LOGIN_CODE_TEXT_MAX], hex[2 * PKI_KEY_BYTES + 1];
        uint8_t public_key[PKI_KEY_BYTES];
        login_code_format((const uint8_t[LOGIN_CODE_BYTES]){i}, code);
        codes[i] = factor_from_code(code);
        pki_key_public(codes[i], public_key);
        hex_encode(public_key, sizeof public_key, hex);
        buf_addf(&list, "%s\"%s\"", i == 0 ? "" : ",", hex);
    }
    define_function("recovery", write_recovery);
    define_bytes("recovery-keys", buf_blob(&list));
}

/* --- the temporary key of an SSO user; an ID token follows its proof --- */

static void write_step_up_proof(struct buf *out)
{
    step_up_key_sign(step_up_key, server.challenge, "", out);
}

static void write_step_up_nonce(struct buf *out)
{
    uint8_t nonce[PKI_HASH_BYTES];
    step_up_key_nonce(step_up_key, nonce);
    b64url_encode(blob_of(nonce, sizeof nonce), out);
}

void factors_create(void)
{
    define_function("challenge", write_challenge);
    create_passkeys();
    create_password();
    create_recovery_codes();
    step_up_key = cluster_fixed_key("step-up");
    define_function("step-up-proof", write_step_up_proof);
    define_function("step-up-nonce", write_step_up_nonce);
}
