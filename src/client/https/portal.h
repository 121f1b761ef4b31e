/* Recognizes the responses of a captive portal. */
#ifndef RAP_CLIENT_HTTPS_PORTAL_H
#define RAP_CLIENT_HTTPS_PORTAL_H

#include "base/err.h"

#include <curl/curl.h>

#define PORTAL_ADVICE \
    "this network may have a captive portal: sign in to it with a browser, and try again. If the " \
    "network inspects TLS, add its CA to this host's trust store. Otherwise, check the address"

/* Returns whether a response from `address` is a redirect or a demand for a network login, and then describes it. `location` may be
 * NULL. Only its host is shown, because the rest often identifies the device. */
bool portal_describe(const char *address, long status, const char *location, struct errmsg *ret);
/* The same for the response to a finished transfer. */
bool portal_describe_transfer(const char *address, CURL *curl, struct errmsg *ret);

#endif
