#include "pki/web_certificate.h"

#include "base/text.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#define WEB_CHAIN_MAX 8

static void append_bio(BIO *bio, struct buf *out)
{
    char *text = NULL;
    const long len = BIO_get_mem_data(bio, &text);
    buf_add(out, text, (size_t)len);
    BIO_free(bio);
}

void web_certificate_request(const char *name, struct buf *out_key, struct buf *out_csr)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509_REQ *request = X509_REQ_new();
    STACK_OF(X509_EXTENSION) *extensions = sk_X509_EXTENSION_new_null();
    BIO *key_text = BIO_new(BIO_s_secmem()), *der = BIO_new(BIO_s_mem());
    char *names = xasprintf("DNS:%s", name);
    CHECK(key != NULL && request != NULL && extensions != NULL && key_text != NULL && der != NULL);
    /* Some private CAs require a common name, but it cannot hold every DNS name. */
    CHECK(strlen(name) > ub_common_name ||
          X509_NAME_add_entry_by_NID(X509_REQ_get_subject_name(request), NID_commonName,
                                     MBSTRING_ASC, (const uint8_t *)name, -1, -1, 0) == 1);
    X509_EXTENSION *alternative = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names);
    CHECK(alternative != NULL && sk_X509_EXTENSION_push(extensions, alternative) == 1 &&
          X509_REQ_add_extensions(request, extensions) == 1 &&
          X509_REQ_set_pubkey(request, key) == 1 && X509_REQ_sign(request, key, EVP_sha256()) > 0 &&
          i2d_X509_REQ_bio(der, request) == 1 &&
          PEM_write_bio_PrivateKey(key_text, key, NULL, NULL, 0, NULL, NULL) == 1);
    append_bio(key_text, out_key);
    append_bio(der, out_csr);
    free(names);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    X509_REQ_free(request);
    EVP_PKEY_free(key);
}

static int64_t asn1_time_ms(const ASN1_TIME *time)
{
    struct tm tm;
    return ASN1_TIME_to_tm(time, &tm) == 1 ? (int64_t)timegm(&tm) * 1000 : 0;
}

/* The serial number is the content of its DER encoding, which may start with a zero. */
static void write_renewal_id(X509 *leaf, struct web_certificate *ret)
{
    const ASN1_OCTET_STRING *issuer = X509_get0_authority_key_id(leaf);
    uint8_t *serial = NULL;
    const int len = i2d_ASN1_INTEGER(X509_get0_serialNumber(leaf), &serial);
    AUTO_BUF(id, sizeof ret->renewal_id - 1);
    if (issuer != NULL && len > 2 && len < 128) {
        b64url_encode(blob_of(ASN1_STRING_get0_data(issuer), (size_t)ASN1_STRING_length(issuer)),
                      &id);
        buf_add_str(&id, ".");
        b64url_encode(blob_of(serial + 2, (size_t)len - 2), &id);
    }
    text_copy(ret->renewal_id, sizeof ret->renewal_id, id.err == 0 ? buf_blob(&id) : blob_str(""));
    OPENSSL_free(serial);
}

static bool read_web_leaf(X509 *leaf, const char *name, struct blob csr,
                          struct web_certificate *ret)
{
    X509_REQ *request = d2i_X509_REQ(NULL, &csr.data, (long)csr.len);
    const bool matches = request != NULL && X509_get0_pubkey(leaf) != NULL &&
                         EVP_PKEY_eq(X509_get0_pubkey(leaf), X509_REQ_get0_pubkey(request)) == 1 &&
                         X509_check_host(leaf, name, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
                                         NULL) == 1;
    X509_REQ_free(request);
    ret->valid_from_ms = asn1_time_ms(X509_get0_notBefore(leaf));
    ret->expires_at_ms = asn1_time_ms(X509_get0_notAfter(leaf));
    write_renewal_id(leaf, ret);
    return matches && ret->valid_from_ms > 0 && ret->valid_from_ms < ret->expires_at_ms;
}

int web_certificate_read(struct blob pem, const char *name, struct blob csr, struct buf *out_chain,
                         struct web_certificate *ret, struct errmsg *em)
{
    BIO *in = BIO_new_mem_buf(pem.len > 0 ? pem.data : (const uint8_t *)"", (int)pem.len);
    BIO *chain = BIO_new(BIO_s_mem());
    char no_password[] = "";
    bool matches = false;
    X509 *certificate;
    CHECK(in != NULL && chain != NULL);
    for (int i = 0; i < WEB_CHAIN_MAX &&
                    (certificate = PEM_read_bio_X509(in, NULL, NULL, no_password)) != NULL;
         i++) {
        matches = (i == 0 ? read_web_leaf(certificate, name, csr, ret) : matches) &&
                  PEM_write_bio_X509(chain, certificate) == 1;
        X509_free(certificate);
    }
    ERR_clear_error();
    BIO_free(in);
    append_bio(chain, out_chain);
    return matches && out_chain->err == 0
               ? 0
               : errmsg_set(em, -ERR_BAD_CERT,
                            "the CA's response is not a certificate for %s and the requested key",
                            name);
}
