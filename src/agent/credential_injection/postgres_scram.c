/* The client's side of SCRAM-SHA-256 (RFC 5802 and 7677), as PostgreSQL uses it. */
#include "agent/credential_injection/postgres_impl.h"

#include "base/text.h"
#include "pki/normal.h"
#include "pki/password.h"
#include "pki/pki.h"

#include <limits.h>

/* RFC 4648 section 4 */
static int read_base64(struct blob text, struct buf *out)
{
    char url[128];
    size_t len = text.len;
    while (len > 0 && text.len - len < 2 && text.data[len - 1] == '=') {
        len--;
    }
    if (text.len % 4 != 0 || len > sizeof url) {
        return -ERR_MALFORMED;
    }
    for (size_t i = 0; i < len; i++) {
        char c = (char)text.data[i];
        url[i] = c == '+' ? '-' : c == '/' ? '_' : c == '-' || c == '_' ? '!' : c;
    }
    return b64url_decode(url, len, out);
}

/* Between "x=" and the comma behind it; *at is moved there. */
static bool take_part(struct blob b, size_t *at, uint8_t name, struct blob *ret)
{
    size_t from = *at + 2;
    if (b.len < from || b.data[*at] != name || b.data[*at + 1] != '=') {
        return false;
    }
    const uint8_t *comma = memchr(b.data + from, ',', b.len - from);
    size_t end = comma == NULL ? b.len : (size_t)(comma - b.data);
    *ret = blob_of(b.data + from, end - from);
    *at = end + (comma != NULL);
    return true;
}

void postgres_scram_begin(struct sign_in *s)
{
    struct buf first;
    buf_init(&first, 128);
    buf_add_str(&first, "n,,n=,r=");
    b64_encode(blob_of(s->nonce, sizeof s->nonce), &first);
    postgres_put_auth_message(s, "SCRAM-SHA-256", buf_blob(&first));
    buf_fini(&first);
}

static void stretch(struct sign_in *s)
{
    struct sign_in_stretch *w = &s->stretch;
    struct blob password = sign_in_password(s);
    struct buf text; /* as the server had it when it was set */
    buf_init(&text, SIGN_IN_SECRET_MAX * 12);
    (void)normal_saslprep(password, &text);
    password_stretch(buf_blob(&text), blob_of(w->salt, w->salt_len), w->rounds, w->key);
    buf_wipe(&text);
    w->done = true;
}

/* Notes how the password is to be stretched. */
static bool scram_stretch(struct sign_in *s, struct blob salt_text, struct blob count)
{
    struct sign_in_stretch *w = &s->stretch;
    struct buf salt;
    char digits[11]; /* the server's limit is INT_MAX */
    char *end = digits;
    buf_init(&salt, sizeof w->salt);
    bool good = count.len < sizeof digits && read_base64(salt_text, &salt) == 0 && salt.len > 0;
    if (good) {
        (void)snprintf(digits, sizeof digits, "%.*s", (int)count.len, (const char *)count.data);
        const long long rounds = strtoll(digits, &end, 10);
        w->rounds = rounds < 0 || rounds > INT_MAX ? 0 : (int)rounds;
        good = *end == '\0' && w->rounds > 0 && w->rounds <= POSTGRES_SCRAM_ITERATIONS_MAX;
    }
    if (good) {
        memcpy(w->salt, salt.data, salt.len);
        w->salt_len = salt.len;
        s->work = stretch;
    }
    buf_fini(&salt);
    return good;
}

/* The proof, and what the service will prove with; at first only the work for it, and the same is said again. Returns false
 * when this is no answer to our nonce. */
bool postgres_scram_answer(struct sign_in *s, struct blob said)
{
    uint8_t key[32], stored[32], signature[32];
    struct blob nonce, salt, count;
    struct buf all, last;
    size_t at = 0;
    buf_init(&all, POSTGRES_AUTH_MESSAGE_MAX * 2);
    buf_init(&last, POSTGRES_AUTH_MESSAGE_MAX);
    buf_add_str(&all, "n=,r=");
    b64_encode(blob_of(s->nonce, sizeof s->nonce), &all);
    size_t own = all.len - 5;
    bool good = !s->proving && take_part(said, &at, 'r', &nonce) &&
                take_part(said, &at, 's', &salt) && take_part(said, &at, 'i', &count) &&
                nonce.len > own && memcmp(nonce.data, all.data + 5, own) == 0;
    if (good && !s->stretch.done) {
        good = scram_stretch(s, salt, count);
    } else if (good) {
        struct blob salted = blob_of(s->stretch.key, sizeof s->stretch.key);
        buf_add_str(&last, "c=biws,r=");
        buf_add(&last, nonce.data, nonce.len);
        buf_add_str(&all, ",");
        buf_add(&all, said.data, said.len);
        buf_add_str(&all, ",");
        buf_add(&all, last.data, last.len);
        pki_hmac_sha256(salted, blob_str("Client Key"), key);
        pki_sha256(blob_of(key, 32), stored);
        pki_hmac_sha256(blob_of(stored, 32), buf_blob(&all), signature);
        for (int i = 0; i < 32; i++) {
            key[i] ^= signature[i];
        }
        buf_add_str(&last, ",p=");
        b64_encode(blob_of(key, 32), &last);
        postgres_put_auth_message(s, NULL, buf_blob(&last));
        pki_hmac_sha256(salted, blob_str("Server Key"), key);
        pki_hmac_sha256(blob_of(key, 32), buf_blob(&all), s->proof);
        s->proving = true;
        pki_wipe(&s->stretch, sizeof s->stretch);
        pki_wipe(key, sizeof key);
    }
    buf_fini(&all);
    buf_fini(&last);
    return good;
}

/* The server must prove that it knows the password. */
bool postgres_scram_end(struct sign_in *s, struct blob said)
{
    struct blob text;
    struct buf proof;
    size_t at = 0;
    buf_init(&proof, 48);
    bool good = s->proving && take_part(said, &at, 'v', &text) && read_base64(text, &proof) == 0 &&
                pki_equal(buf_blob(&proof), blob_of(s->proof, sizeof s->proof));
    s->proving = !good;
    buf_fini(&proof);
    return good;
}
