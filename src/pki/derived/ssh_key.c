#include "pki/derived/ssh_key.h"

#include "base/text.h"
#include "pki/pki_internal.h"

#define KIND "ssh-ed25519"
#define PRIVATE_MAX 1024

struct pki_key *ssh_key_of(const struct pki_key *device)
{
    uint8_t own[PKI_KEY_BYTES], seed[PKI_HASH_BYTES];
    pki_key_seed(device, own);
    pki_hmac_sha256(blob_of(own, sizeof own), blob_str("rap-ssh-key"), seed);
    struct pki_key *k = pki_key_from_seed(seed);
    pki_wipe(own, sizeof own);
    pki_wipe(seed, sizeof seed);
    return k;
}

/* --- strings as RFC 4251 section 5 has them --- */

static void put_number(struct buf *out, uint32_t n)
{
    const uint8_t bytes[] = {(uint8_t)(n >> 24), (uint8_t)(n >> 16), (uint8_t)(n >> 8), (uint8_t)n};
    buf_add(out, bytes, sizeof bytes);
}

static void put_string(struct buf *out, struct blob s)
{
    put_number(out, (uint32_t)s.len);
    if (s.len > 0) {
        buf_add(out, s.data, s.len);
    }
}

static void put_key(struct buf *out, const uint8_t public_key[PKI_KEY_BYTES])
{
    put_string(out, blob_str(KIND));
    put_string(out, blob_of(public_key, PKI_KEY_BYTES));
}

int ssh_key_read_public(const char *text, uint8_t ret[PKI_KEY_BYTES])
{
    static const uint8_t none[PKI_KEY_BYTES];
    struct buf line, raw;
    char plain[128];
    size_t len = strcspn(text, "=");
    int rc = -ERR_MALFORMED;
    buf_init(&raw, 128);
    buf_init(&line, 256);
    if (len < sizeof plain && strspn(text + len, "=") == strlen(text + len)) {
        for (size_t i = 0; i < len; i++) { /* the other alphabet of RFC 4648 */
            plain[i] = text[i] == '+' ? '-' : text[i] == '/' ? '_' : text[i];
        }
        rc = b64url_decode(plain, len, &raw);
    }
    put_key(&line, none);
    if (rc == 0 && raw.len == line.len &&
        memcmp(raw.data, line.data, line.len - PKI_KEY_BYTES) == 0) {
        memcpy(ret, raw.data + raw.len - PKI_KEY_BYTES, PKI_KEY_BYTES);
    } else {
        rc = -ERR_MALFORMED;
    }
    buf_fini(&raw);
    buf_fini(&line);
    return rc;
}

/* OpenSSH's PROTOCOL.key: without a cipher, blocks have 8 bytes. */
void ssh_key_put_private(const struct pki_key *k, struct buf *out)
{
    static const char magic[] = "openssh-key-v1";
    uint8_t public_key[PKI_KEY_BYTES], both[2 * PKI_KEY_BYTES];
    struct buf own, all, text;
    buf_init(&own, PRIVATE_MAX);
    buf_init(&all, PRIVATE_MAX);
    buf_init(&text, (size_t)2 * PRIVATE_MAX);
    pki_key_public(k, public_key);
    pki_key_seed(k, both);
    memcpy(both + PKI_KEY_BYTES, public_key, PKI_KEY_BYTES);
    put_number(&own, 0); /* two equal numbers show whether a passphrase was right; there is none */
    put_number(&own, 0);
    put_key(&own, public_key);
    put_string(&own, blob_of(both, sizeof both));
    put_string(&own, blob_str("rap"));
    for (uint8_t i = 1; own.len % 8 != 0; i++) {
        buf_add(&own, &i, 1);
    }
    buf_add(&all, magic, sizeof magic);
    put_string(&all, blob_str("none"));
    put_string(&all, blob_str("none"));
    put_string(&all, blob_str(""));
    put_number(&all, 1);
    buf_clear(&text);
    put_key(&text, public_key);
    put_string(&all, buf_blob(&text));
    put_string(&all, buf_blob(&own));
    buf_clear(&text);
    b64_encode(buf_blob(&all), &text);
    buf_add_str(out, "-----BEGIN OPENSSH PRIVATE KEY-----\n");
    for (size_t at = 0; at < text.len; at += 70) {
        buf_add(out, text.data + at, text.len - at < 70 ? text.len - at : 70);
        buf_add_str(out, "\n");
    }
    buf_add_str(out, "-----END OPENSSH PRIVATE KEY-----\n");
    pki_wipe(both, sizeof both);
    buf_wipe(&own);
    buf_wipe(&all);
    buf_wipe(&text);
}
