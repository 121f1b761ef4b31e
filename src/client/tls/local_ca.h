/* The certificate that database clients see on this computer. Its issuer is a CA of the user's own, which is valid only for loopback
 * and for service names. The CA has nothing to do with any cluster. */
#ifndef RAP_CLIENT_TLS_LOCAL_CA_H
#define RAP_CLIENT_TLS_LOCAL_CA_H

#include "client/login/device.h"

/* The CA's certificate in device_dir, for clients that verify the server. */
#define LOCAL_CA_FILE "database-ca.pem"

/* Creates the CA if there is none, and returns the path of its certificate, which the caller frees. ret_path may be NULL. */
int local_ca_prepare(char **ret_path, struct errmsg *em);

struct tls_identity;
/* Makes a key, and a certificate for localhost, 127.0.0.1 and the names, which end with NULL. If the CA's files are unusable, a
 * temporary CA signs it, which is enough for clients that do not verify. Returns NULL if GnuTLS fails. */
struct tls_identity *tls_identity_new(const char *const *names);
/* NULL-safe. */
void tls_identity_free(struct tls_identity *id);

/* For tls_server.c: a gnutls_certificate_credentials_t. */
void *tls_identity_credentials(const struct tls_identity *id);

#endif
