/* Settings of the cryptographic library for the whole process. */
#ifndef RAP_PKI_LIBRARY_H
#define RAP_PKI_LIBRARY_H

/* Keeps OpenSSL from reading the host's openssl.cnf. That file is written for the host's OpenSSL, and may require
 * providers that a bundled OpenSSL does not have. Call this before any other use of OpenSSL. */
void pki_library_ignore_host_config(void);
/* Skips the error texts and the legacy names of algorithms, for a short process that only verifies signatures. */
void pki_library_start_quickly(void);

#endif
