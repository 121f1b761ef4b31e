#include "pki/person.h"

#include "base/text.h"

#define DOMAIN "rap-api-call"
#define SAID_MAX 8192

/* The parts are written as lines, so that any program can do it. None of them can contain a line end. */
static void write_said(const struct person_said *s, struct buf *out)
{
    char cluster[UUID_TEXT_MAX];
    char request[UUID_TEXT_MAX];
    char hash[2 * PKI_HASH_BYTES + 1];
    uuid_format(&s->cluster_id, cluster);
    uuid_format(&s->request_id, request);
    hex_encode(s->body_hash, PKI_HASH_BYTES, hash);
    buf_init(out, SAID_MAX);
    buf_addf(out, "%s\n%s\n%lld\n", cluster, request, (long long)s->time_ms);
    buf_add(out, s->http.data, s->http.len);
    buf_add_str(out, "\n");
    buf_add(out, s->target.data, s->target.len);
    buf_addf(out, "\n%s\n", hash);
}

void person_sign(const struct pki_key *key, const struct person_said *s, uint8_t out[PKI_SIG_BYTES])
{
    struct buf said;
    write_said(s, &said);
    CHECK(said.err == 0);
    pki_sign(key, DOMAIN, buf_blob(&said), out);
    buf_fini(&said);
}

int person_verify(const uint8_t device_key[PKI_KEY_BYTES], const struct person_said *s,
                  struct blob signature)
{
    struct buf said;
    write_said(s, &said);
    int rc = said.err != 0 ? -ERR_BAD_SIGNATURE
                           : pki_verify(device_key, DOMAIN, buf_blob(&said), signature);
    buf_fini(&said);
    return rc;
}

void person_touch_hash(const uint8_t device_key[PKI_KEY_BYTES], const struct person_said *s,
                       uint8_t out[PKI_HASH_BYTES])
{
    static const char domain[] = "rap-touch";
    struct buf said;
    write_said(s, &said);
    CHECK(said.err == 0); /* wire/messages/person_msg.h bounds its parts */
    const struct blob parts[] = {blob_of(domain, sizeof domain), blob_of(device_key, PKI_KEY_BYTES),
                                 buf_blob(&said)};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), out);
    buf_fini(&said);
}

void person_code_id(const uint8_t code_hash[PKI_HASH_BYTES], uint8_t out[PKI_HASH_BYTES])
{
    pki_hmac_sha256(blob_of(code_hash, PKI_HASH_BYTES), blob_str("rap-code-id"), out);
}

void person_code_root(const uint8_t code_hash[PKI_HASH_BYTES],
                      const uint8_t device_key[PKI_KEY_BYTES], struct blob root_der,
                      uint8_t out[PKI_HASH_BYTES])
{
    struct buf said;
    buf_init(&said, CERT_DER_MAX + 256);
    buf_add_str(&said, "rap-code-root");
    buf_add(&said, device_key, PKI_KEY_BYTES);
    buf_add(&said, root_der.data, root_der.len);
    CHECK(said.err == 0);
    pki_hmac_sha256(blob_of(code_hash, PKI_HASH_BYTES), buf_blob(&said), out);
    buf_fini(&said);
}
