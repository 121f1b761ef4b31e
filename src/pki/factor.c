#include "pki/factor.h"

#include "base/text.h"
#include "pki/code_key.h"
#include "pki/login_code.h"
#include "pki/normal.h"
#include "pki/passkey.h"
#include "pki/pki_internal.h"

#include <openssl/evp.h>

#define DOMAIN "rap-touch"
#define PARTS_MAX 4

static const struct {
    const char *name;
    size_t parts; /* behind the name */
} kinds[] = {
    [FACTOR_PASSKEY] = {"passkey", 4},
    [FACTOR_PASSWORD] = {"password", 1},
    [FACTOR_RECOVERY] = {"recovery", 2},
};

const char *factor_kind_name(enum factor_kind kind)
{
    return kinds[kind].name;
}

bool factor_kind_read(struct blob name, enum factor_kind *ret)
{
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (blob_equal(name, blob_str(kinds[i].name))) {
            *ret = (enum factor_kind)i;
            return true;
        }
    }
    return false;
}

bool factor_key_is_sound(const struct factor_key *key)
{
    if (key->kind == FACTOR_PASSKEY) {
        return key->public_key.len <= FACTOR_KEY_MAX && passkey_site_is_sound(key->site) &&
               passkey_key_is_sound(key->public_key);
    }
    return key->site.len == 0 && key->public_key.len == PKI_KEY_BYTES &&
           pki_public_key_is_sound(key->public_key.data);
}

/* --- touches --- */

/* Takes the text up to the next dot off *text. */
static struct blob take_part(struct blob *text, bool *ret_more)
{
    const uint8_t *dot = text->len == 0 ? NULL : memchr(text->data, '.', text->len);
    struct blob part = blob_of(text->data, dot == NULL ? text->len : (size_t)(dot - text->data));
    size_t taken = part.len + (dot != NULL);
    *text = blob_of(text->data + taken, text->len - taken);
    *ret_more = dot != NULL;
    return part;
}

/* Whether the parts are what a touch of this kind has. */
static bool has_shape(const struct factor_touch *t)
{
    if (t->kind == FACTOR_PASSKEY) {
        return t->names.len > 0 && t->names.len <= FACTOR_NAMES_MAX &&
               t->auth_data.len >= PASSKEY_AUTH_DATA_MIN && t->client_data.len > 0 &&
               t->signature.len > 0;
    }
    return t->signature.len == PKI_SIG_BYTES &&
           t->names.len == (t->kind == FACTOR_RECOVERY ? PKI_KEY_BYTES : 0);
}

int factor_touch_parse(struct blob text, struct factor_touch *ret, struct errmsg *em)
{
    enum factor_kind kind = FACTOR_PASSKEY;
    struct blob parts[PARTS_MAX] = {{0}};
    struct buf bytes;
    bool more = false;
    if (text.len > FACTOR_TOUCH_MAX) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "a step-up confirmation must have at most %d characters",
                          FACTOR_TOUCH_MAX);
    }
    bool good = factor_kind_read(take_part(&text, &more), &kind);
    size_t ends[PARTS_MAX] = {0};
    buf_init(&bytes, FACTOR_TOUCH_MAX);
    for (size_t i = 0; i < kinds[kind].parts && good; i++) {
        good = more;
        struct blob part = take_part(&text, &more);
        good = good && b64url_decode((const char *)part.data, part.len, &bytes) == 0;
        ends[i] = bytes.len;
    }
    if (good && !more) {
        struct factor_touch *t = ret;
        if (bytes.len > 0) {
            memcpy(t->bytes, bytes.data, bytes.len);
        }
        for (size_t i = 0, at = 0; i < kinds[kind].parts; at = ends[i++]) {
            parts[i] = blob_of(t->bytes + at, ends[i] - at);
        }
        t->kind = kind;
        t->escapes = false;
        t->names = kind == FACTOR_PASSWORD ? blob_of(NULL, 0) : parts[0];
        t->auth_data = kind == FACTOR_PASSKEY ? parts[1] : blob_of(NULL, 0);
        t->client_data = kind == FACTOR_PASSKEY ? parts[2] : blob_of(NULL, 0);
        t->signature = parts[kinds[kind].parts - 1];
        good = has_shape(t);
    } else {
        good = false;
    }
    buf_fini(&bytes);
    return good ? 0
                : errmsg_set(em, -ERR_MALFORMED,
                             "the step-up confirmation is not a valid passkey, password or "
                             "recovery code proof");
}

int factor_touch_verify(const struct factor_touch *t, const struct factor_key *key,
                        const uint8_t said[PKI_HASH_BYTES], struct errmsg *em)
{
    if (t->kind != key->kind) {
        return errmsg_set(em, -ERR_BAD_SIGNATURE,
                          "step-up authentication failed: the confirmation is of kind %s, but the "
                          "MFA factor is of kind %s",
                          factor_kind_name(t->kind), factor_kind_name(key->kind));
    }
    if (t->kind == FACTOR_PASSKEY) {
        const struct passkey_answer a = {t->auth_data, t->client_data, t->signature, t->escapes};
        return passkey_verify(&a, key->public_key, key->site, said, em);
    }
    if (key->public_key.len != PKI_KEY_BYTES ||
        (t->kind == FACTOR_RECOVERY && !blob_equal(t->names, key->public_key)) ||
        pki_verify(key->public_key.data, DOMAIN, blob_of(said, PKI_HASH_BYTES), t->signature) !=
            0) {
        return errmsg_set(em, -ERR_BAD_SIGNATURE, "%s",
                          t->kind == FACTOR_PASSWORD ? "wrong password" : "wrong recovery code");
    }
    return 0;
}

void factor_touch_sign(const struct pki_key *key, enum factor_kind kind,
                       const uint8_t said[PKI_HASH_BYTES], struct buf *out_text)
{
    uint8_t public_key[PKI_KEY_BYTES];
    uint8_t signature[PKI_SIG_BYTES];
    CHECK(kind != FACTOR_PASSKEY);
    buf_addf(out_text, "%s.", factor_kind_name(kind));
    if (kind == FACTOR_RECOVERY) {
        pki_key_public(key, public_key);
        b64url_encode(blob_of(public_key, sizeof public_key), out_text);
        buf_add_str(out_text, ".");
    }
    pki_sign(key, DOMAIN, blob_of(said, PKI_HASH_BYTES), signature);
    b64url_encode(blob_of(signature, sizeof signature), out_text);
}

/* --- what people type --- */

bool factor_is_code(struct blob typed)
{
    char text[LOGIN_CODE_TEXT_MAX] = "", plain[LOGIN_CODE_PLAIN_MAX];
    if (typed.len != sizeof text - 1) {
        return false;
    }
    memcpy(text, typed.data, typed.len);
    bool code = text[4] == '-' && text[9] == '-' && text[14] == '-' &&
                login_code_plain(text, plain) == 0;
    pki_wipe(text, sizeof text);
    pki_wipe(plain, sizeof plain);
    return code;
}

static size_t characters_of(struct blob password)
{
    size_t characters = 0;
    struct buf text;
    buf_init(&text, NORMAL_MAX(password.len));
    (void)normal_c(password, &text);
    for (size_t i = 0; i < text.len; characters++) {
        (void)text_next((const char *)text.data, text.len, &i);
    }
    buf_wipe(&text);
    return characters;
}

int factor_password_check(struct blob password, bool is_new, struct errmsg *em)
{
    if (password.len == 0) {
        return errmsg_set(em, -ERR_INVALID, "the password is empty");
    }
    if (password.len > FACTOR_PASSWORD_MAX ||
        !text_is_clean((const char *)password.data, password.len)) {
        return errmsg_set(
            em, -ERR_INVALID,
            "a password must have at most %d bytes of UTF-8, and no control characters",
            FACTOR_PASSWORD_MAX);
    }
    if (is_new && characters_of(password) < FACTOR_PASSWORD_MIN) {
        return errmsg_set(em, -ERR_INVALID, "a password must have at least %d characters",
                          FACTOR_PASSWORD_MIN);
    }
    return is_new && factor_is_code(password)
               ? errmsg_set(em, -ERR_INVALID,
                            "a password must not have the format of a recovery code")
               : 0;
}

struct pki_key *factor_from_password(struct blob password, const struct uuid *cluster_id,
                                     const char *login, uint8_t ret_wrap[FACTOR_WRAP_BYTES])
{
    static const char domain[] = "rap-password";
    uint8_t salt[PKI_HASH_BYTES];
    uint8_t out[PKI_KEY_BYTES + FACTOR_WRAP_BYTES];
    const struct blob parts[] = {blob_of(domain, sizeof domain),
                                 blob_of(cluster_id->b, sizeof cluster_id->b), blob_str(login)};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), salt);
    /* RFC 7914. Whoever gets hold of the state can try passwords; each try shall cost them this much. */
    struct buf text; /* as browsers make it */
    buf_init(&text, NORMAL_MAX(password.len));
    CHECK(normal_c(password, &text));
    CHECK(EVP_PBE_scrypt(buf_cstr(&text), text.len, salt, sizeof salt, 1 << 15, 8, 3, 64u << 20,
                         out, sizeof out) == 1);
    buf_wipe(&text);
    struct pki_key *key = pki_key_from_seed(out);
    memcpy(ret_wrap, out + PKI_KEY_BYTES, FACTOR_WRAP_BYTES);
    pki_wipe(out, sizeof out);
    return key;
}

struct pki_key *factor_from_code(const char *code)
{
    return code_key_in("rap-recovery", code);
}
