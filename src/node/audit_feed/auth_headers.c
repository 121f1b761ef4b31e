#include "node/audit_feed/auth_headers.h"

#include "agent/secret/secret.h"
#include "base/clock.h"
#include "base/text.h"
#include "base/text_file.h"
#include "pki/pki.h"
#include "wire/credential.h"
#include "wire/limits.h"
#include "wire/nouns/feed.h"

#include <strings.h>

/* ret is initialised here. */
static int read_feed_secret(const char *secrets_dir, const char *name, struct buf *ret,
                            struct errmsg *em)
{
    if (secrets_dir[0] == '\0') {
        buf_init(ret, 0);
        return errmsg_set(em, -ERR_NOT_FOUND, "cannot read file:%s: the leader has no secrets-dir",
                          name);
    }
    const int rc = secret_from_file(secrets_dir, name, ret, em);
    return rc == 0 ? 0 : errmsg_wrap(em, rc, "cannot read file:%s on the leader", name);
}

/* A token may go to any host unless NAME.for lists the hosts. */
static int check_token_host(const char *secrets_dir, const char *name, const char *host,
                            struct errmsg *em)
{
    struct buf hosts;
    char *list_name = xasprintf("%s.for", name);
    const bool pinned = secret_from_file(secrets_dir, list_name, &hosts, NULL) != -ERR_NOT_FOUND;
    const struct secret_question q = {.target = blob_str(host), .resource_id = blob_str(host)};
    buf_fini(&hosts);
    free(list_name);
    return pinned ? secret_file_is_for(secrets_dir, name, &q, em) : 0;
}

int feed_signature_header(const char *secrets_dir, const char *credential, const char *host,
                          struct blob body, struct buf *out, struct errmsg *em)
{
    char name[RESOURCE_REF_MAX_BYTES + 1], hex[2 * PKI_HASH_BYTES + 1];
    uint8_t mac[PKI_HASH_BYTES];
    struct blob file;
    struct buf key;
    if (credential[0] == '\0') {
        return 0;
    }
    if (credential_kind(blob_str(credential), &file) != CREDENTIAL_FILE) {
        return errmsg_set(em, -ERR_INVALID, "the credential is not a file");
    }
    text_copy(name, sizeof name, file);
    int rc = read_feed_secret(secrets_dir, name, &key, em);
    /* A signature made with a token lets its receiver guess the token offline. */
    if (rc == 0 && feed_secret_has_prefix(blob_str(credential), FEED_TOKEN_PREFIX, &file)) {
        rc = check_token_host(secrets_dir, name, host, em);
    }
    if (rc != 0) {
        buf_wipe(&key);
        return rc;
    }
    const long long now_s = clock_wall_ms() / 1000;
    AUTO_BUF(message, body.len + 32);
    buf_addf(&message, "%lld.", now_s);
    buf_add(&message, body.data, body.len);
    pki_hmac_sha256(buf_blob(&key), buf_blob(&message), mac);
    hex_encode(mac, sizeof mac, hex);
    buf_addf(out, "Rap-Signature: t=%lld,sha256=%s", now_s, hex);
    buf_wipe(&key);
    return 0;
}

/* A line end would start another header. */
static int check_token_text(const char *name, struct blob text, struct errmsg *em)
{
    if (text.len == 0) {
        return errmsg_set(em, -ERR_INVALID, "file:%s on the leader is empty", name);
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ' || text.data[i] > '~') {
            return errmsg_set(em, -ERR_INVALID, "file:%s on the leader has %s", name,
                              text.data[i] == '\n' ? "more than one line"
                                                   : "a character that is not printable ASCII");
        }
    }
    return 0;
}

static bool starts_with_word(struct blob text, struct blob word)
{
    return text.len > word.len && text.data[word.len] == ' ' &&
           strncasecmp((const char *)text.data, (const char *)word.data, word.len) == 0;
}

static void put_token_header(const struct feed_token *token, struct blob text, struct buf *out)
{
    const struct blob scheme = token->scheme;
    buf_add(out, token->header.data, token->header.len);
    buf_add_str(out, ": ");
    if (scheme.len > 0 && starts_with_word(text, scheme)) { /* Vendors often display both. */
        text = blob_of(text.data + scheme.len + 1, text.len - scheme.len - 1);
    }
    if (scheme.len > 0) {
        buf_add(out, scheme.data, scheme.len);
        buf_add_str(out, " ");
    }
    /* Base64 has no colon, so such a file holds USER:PASSWORD. */
    if (blob_equal(scheme, blob_str("Basic")) && memchr(text.data, ':', text.len) != NULL) {
        b64_encode(text, out);
    } else {
        buf_add(out, text.data, text.len);
    }
}

int feed_token_header(const char *secrets_dir, const struct feed_token *token, const char *host,
                      struct buf *out, struct errmsg *em)
{
    char name[RESOURCE_REF_MAX_BYTES + 1];
    struct buf content;
    if (token->file.len == 0) {
        return 0;
    }
    text_copy(name, sizeof name, token->file);
    int rc = read_feed_secret(secrets_dir, name, &content, em);
    if (rc != 0) {
        return rc;
    }
    const struct blob text = text_value(buf_blob(&content));
    rc = check_token_host(secrets_dir, name, host, em);
    if (rc == 0) {
        rc = check_token_text(name, text, em);
    }
    if (rc == 0) {
        put_token_header(token, text, out);
    }
    buf_wipe(&content);
    return rc;
}
