#include "pki/password.h"

#include "base/text.h"
#include "pki/pki.h"

#include <openssl/evp.h>

#define DES_KEY_BYTES 8

static uint8_t reversed(uint8_t b)
{
    uint8_t out = 0;
    for (int i = 0; i < 8; i++) {
        out = (uint8_t)(out << 1 | (b >> i & 1));
    }
    return out;
}

/* OpenSSL 3 has plain DES only in its legacy provider, which hosts may lack. Triple DES with one key three times
 * gives the same result, because it encrypts, decrypts and encrypts. */
void password_vnc(struct blob password, const uint8_t challenge[PASSWORD_VNC_BYTES],
                  uint8_t out[PASSWORD_VNC_BYTES])
{
    uint8_t key[3 * DES_KEY_BYTES] = {0};
    int len = 0;
    for (size_t i = 0; i < sizeof key; i++) {
        size_t at = i % DES_KEY_BYTES;
        key[i] = at < password.len ? reversed(password.data[at]) : 0;
    }
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    CHECK(ctx != NULL && EVP_EncryptInit_ex2(ctx, EVP_des_ede3_ecb(), key, NULL, NULL) == 1 &&
          EVP_CIPHER_CTX_set_padding(ctx, 0) == 1 &&
          EVP_EncryptUpdate(ctx, out, &len, challenge, PASSWORD_VNC_BYTES) == 1 &&
          len == PASSWORD_VNC_BYTES);
    EVP_CIPHER_CTX_free(ctx);
    pki_wipe(key, sizeof key);
}

/* Hashes a || b, and returns the length of the digest. */
static size_t hash_pair(const EVP_MD *md, struct blob a, struct blob b, uint8_t *out)
{
    unsigned len = 0;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    CHECK(ctx != NULL && EVP_DigestInit_ex2(ctx, md, NULL) == 1 &&
          EVP_DigestUpdate(ctx, a.data, a.len) == 1 && EVP_DigestUpdate(ctx, b.data, b.len) == 1 &&
          EVP_DigestFinal_ex(ctx, out, &len) == 1);
    EVP_MD_CTX_free(ctx);
    return len;
}

/* md5(a || b), in hex. */
static void md5_text(struct blob a, struct blob b, char out[33])
{
    uint8_t digest[16];
    hex_encode(digest, hash_pair(EVP_md5(), a, b, digest), out);
}

void password_md5(struct blob user, struct blob password, struct blob salt,
                  char out[PASSWORD_MD5_TEXT])
{
    char inner[33];
    memcpy(out, "md5", 3);
    md5_text(password, user, inner);
    md5_text(blob_of(inner, 32), salt, out + 3);
    pki_wipe(inner, sizeof inner);
}

size_t password_mysql(struct blob password, const uint8_t nonce[PASSWORD_MYSQL_NONCE_BYTES],
                      bool sha2, uint8_t out[PASSWORD_MYSQL_PROOF_MAX])
{
    const EVP_MD *md = sha2 ? EVP_sha256() : EVP_sha1();
    uint8_t twice[PASSWORD_MYSQL_PROOF_MAX], mask[PASSWORD_MYSQL_PROOF_MAX];
    const size_t len = hash_pair(md, password, blob_str(""), out);
    const struct blob stored = blob_of(twice,
                                       hash_pair(md, blob_of(out, len), blob_str(""), twice));
    const struct blob salt = blob_of(nonce, PASSWORD_MYSQL_NONCE_BYTES);
    hash_pair(md, sha2 ? stored : salt, sha2 ? salt : stored, mask);
    for (size_t i = 0; i < len; i++) {
        out[i] ^= mask[i];
    }
    pki_wipe(twice, sizeof twice);
    pki_wipe(mask, sizeof mask);
    return len;
}

void password_stretch(struct blob password, struct blob salt, int rounds, uint8_t out[32])
{
    CHECK(PKCS5_PBKDF2_HMAC((const char *)password.data, (int)password.len, salt.data,
                            (int)salt.len, rounds, EVP_sha256(), 32, out) == 1);
}
