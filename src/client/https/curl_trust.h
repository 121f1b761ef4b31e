/* Sets the CAs that a libcurl handle trusts. */
#ifndef RAP_CLIENT_HTTPS_CURL_TRUST_H
#define RAP_CLIENT_HTTPS_CURL_TRUST_H

#include "base/buf.h"
#include "base/err.h"
#include "base/os/files.h"

#include <curl/curl.h>

/* Trusts the host's CAs, for the server and for an HTTPS proxy. Call it for each new handle and after curl_easy_reset. */
void curl_trust_host(CURL *curl);
/* Trusts only the CAs in `pem` for the server. The caller removes the file after the transfer. Fails with -ERR_IO. */
int curl_trust_only(CURL *curl, struct blob pem, struct temp_file *ret_file, struct errmsg *em);
/* Trusts only the CAs in a text of provider_ca_read, or the host's CAs if `ca` is NULL or empty. Otherwise as curl_trust_only. */
int curl_trust_line(CURL *curl, const char *ca, struct temp_file *ret_file, struct errmsg *em);
/* Returns the cause of a failed transfer: a missing trust store, else `detail` unless it is empty, else libcurl's text for the code. The
 * result may point into `scratch`. */
const char *curl_trust_explain(CURLcode code, const char *detail, struct errmsg *scratch);
/* Returns a clause to append to the error of a transfer that trusted the host's CAs, or "". GnuTLS reads the store of Windows, but
 * does not make Windows download a missing root. */
const char *curl_trust_advice(CURLcode code);

#endif
