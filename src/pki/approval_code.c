#include "pki/approval_code.h"

#include "base/rng.h"
#include "base/text.h"
#include "pki/login_code.h"
#include "pki/password.h"

#define STRETCH_ROUNDS 100000
#define MESSAGE_MAX 512
#define HASH_TEXT_MAX (2 * PKI_HASH_BYTES + 1)

void approval_code_generate(const struct uuid *cluster_id, struct approval_code *ret)
{
    uint8_t random[LOGIN_CODE_BYTES];
    char longer[LOGIN_CODE_TEXT_MAX], cluster[UUID_TEXT_MAX];
    rng_bytes(random, sizeof random);
    login_code_format(random, longer);
    text_copy(ret->text, sizeof ret->text, blob_of(longer, sizeof ret->text - 1));
    uuid_format(cluster_id, cluster);
    AUTO_BUF(salt, MESSAGE_MAX);
    buf_addf(&salt, "rap-approval-code\n%s\n", cluster);
    password_stretch(blob_str(ret->text), buf_blob(&salt), STRETCH_ROUNDS, ret->key);
    pki_wipe(random, sizeof random);
    pki_wipe(longer, sizeof longer);
}

static void authenticate(const struct approval_code *code, struct blob message,
                         uint8_t ret[PKI_HASH_BYTES])
{
    pki_hmac_sha256(blob_of(code->key, sizeof code->key), message, ret);
}

void approval_code_id(const struct approval_code *code, uint8_t ret[PKI_HASH_BYTES])
{
    authenticate(code, blob_str("id\n"), ret);
}

void approval_code_tag(const struct approval_code *code, const struct approval_subject *subject,
                       uint8_t ret[PKI_HASH_BYTES])
{
    char key[HASH_TEXT_MAX], root[HASH_TEXT_MAX];
    hex_encode(subject->public_key, sizeof subject->public_key, key);
    hex_encode(subject->root, sizeof subject->root, root);
    AUTO_BUF(message, MESSAGE_MAX);
    buf_addf(&message, "request\n%s\n%s\n%s\n%s\n%lld\n", key, root, subject->name, subject->system,
             (long long)subject->life_ms);
    CHECK(message.err == 0);
    authenticate(code, buf_blob(&message), ret);
}

void approval_code_proof(const struct approval_code *code, const uint8_t tag[PKI_HASH_BYTES],
                         const char *login, uint8_t ret[PKI_HASH_BYTES])
{
    char text[HASH_TEXT_MAX];
    hex_encode(tag, PKI_HASH_BYTES, text);
    AUTO_BUF(message, MESSAGE_MAX);
    buf_addf(&message, "approved\n%s\n%s\n", text, login);
    CHECK(message.err == 0);
    authenticate(code, buf_blob(&message), ret);
}

void approval_code_confirmation(const struct approval_code *code, const char *device,
                                const char *node, const char *grants, uint8_t ret[PKI_HASH_BYTES])
{
    char *message = xasprintf("confirm\n%s\n%s\n%s\n", device, node, grants);
    authenticate(code, blob_str(message), ret);
    free(message);
}
