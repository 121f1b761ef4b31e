/* Keys and certificates of the Web PKI, which a node orders from an ACME server. */
#ifndef RAP_PKI_WEB_CERTIFICATE_H
#define RAP_PKI_WEB_CERTIFICATE_H

#include "pki/pki.h"

/* Generates a P-256 key. Appends it in PEM format, and appends a certificate request for the DNS name in DER. */
void web_certificate_request(const char *name, struct buf *out_key, struct buf *out_csr);

struct web_certificate {
    int64_t valid_from_ms, expires_at_ms;
    char renewal_id
        [256]; /* RFC 9773, section 4.1; "": the certificate has no authority key identifier */
};
/* Checks that the first certificate in `pem` is for the name and for the key of the request. Appends the certificates to `out_chain`,
 * without any other text or key. -ERR_BAD_CERT. */
int web_certificate_read(struct blob pem, const char *name, struct blob csr, struct buf *out_chain,
                         struct web_certificate *ret, struct errmsg *em);

#endif
