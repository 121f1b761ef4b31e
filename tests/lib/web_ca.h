/* Certificates as an ACME server issues them. Keys are numbers, and the same arguments give the same bytes in every process. */
#ifndef RAP_TESTS_WEB_CA_H
#define RAP_TESTS_WEB_CA_H

#include "base/buf.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#define WEB_CA_FROM_MS 1800000000000LL
#define WEB_CA_UNTIL_MS (WEB_CA_FROM_MS + 90 * 86400000LL)
/* The example of RFC 9773, section 4.1. */
#define WEB_CA_RENEWAL_ID "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE"

static inline EVP_PKEY *web_ca_key(uint8_t number)
{
    const uint8_t seed[32] = {number};
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof seed);
    CHECK(key != NULL);
    return key;
}

static inline void web_ca_drain(BIO *bio, struct buf *out)
{
    char *bytes = NULL;
    const long len = BIO_get_mem_data(bio, &bytes);
    buf_add(out, bytes, (size_t)len);
    BIO_free(bio);
}

/* Appends a request in DER. */
static inline void web_ca_request(uint8_t key_number, struct buf *out)
{
    EVP_PKEY *key = web_ca_key(key_number);
    X509_REQ *request = X509_REQ_new();
    BIO *der = BIO_new(BIO_s_mem());
    CHECK(X509_REQ_set_pubkey(request, key) == 1 && X509_REQ_sign(request, key, NULL) > 0 &&
          i2d_X509_REQ_bio(der, request) == 1);
    web_ca_drain(der, out);
    X509_REQ_free(request);
    EVP_PKEY_free(key);
}

struct web_ca_order {
    const char *name;
    uint8_t key;
    bool lacks_issuer_id, ends_before_start;
};

/* Appends one certificate in PEM format. Its serial number and its issuer's key identifier are those of WEB_CA_RENEWAL_ID. */
static inline void web_ca_issue(struct web_ca_order order, struct buf *out)
{
    static const uint8_t issuer_id[] = {0x69, 0x88, 0x5b, 0x6b, 0x87, 0x46, 0x40, 0x41, 0xe1, 0xb3,
                                        0x7b, 0x84, 0x7b, 0xa0, 0xae, 0x2c, 0xde, 0x01, 0xc8, 0xd4};
    EVP_PKEY *key = web_ca_key(order.key);
    X509 *x = X509_new();
    AUTHORITY_KEYID *issuer = AUTHORITY_KEYID_new();
    BIO *pem = BIO_new(BIO_s_mem());
    char *names = xasprintf("DNS:%s", order.name);
    X509_EXTENSION *alternative = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names);
    const time_t until = (order.ends_before_start ? WEB_CA_FROM_MS - 1000 : WEB_CA_UNTIL_MS) / 1000;
    issuer->keyid = ASN1_OCTET_STRING_new();
    CHECK(ASN1_OCTET_STRING_set(issuer->keyid, issuer_id, sizeof issuer_id) == 1 &&
          X509_set_version(x, X509_VERSION_3) == 1 &&
          ASN1_INTEGER_set_uint64(X509_get_serialNumber(x), 0x87654321) == 1 &&
          ASN1_TIME_set(X509_getm_notBefore(x), WEB_CA_FROM_MS / 1000) != NULL &&
          ASN1_TIME_set(X509_getm_notAfter(x), until) != NULL && X509_set_pubkey(x, key) == 1 &&
          X509_add_ext(x, alternative, -1) == 1 &&
          (order.lacks_issuer_id ||
           X509_add1_ext_i2d(x, NID_authority_key_identifier, issuer, 0, 0) == 1) &&
          X509_sign(x, key, NULL) > 0 && PEM_write_bio_X509(pem, x) == 1);
    web_ca_drain(pem, out);
    X509_EXTENSION_free(alternative);
    free(names);
    AUTHORITY_KEYID_free(issuer);
    X509_free(x);
    EVP_PKEY_free(key);
}

#endif
