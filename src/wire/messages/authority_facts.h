/* The facts in which an authority reports its own settings and files, which are not replicated. */
#ifndef RAP_WIRE_AUTHORITY_FACTS_H
#define RAP_WIRE_AUTHORITY_FACTS_H

#include "base/base.h"

/* "HOST:PORT" of the web console, if it comes from the certificate in api-cert and not from api-url. */
#define CERTIFICATE_ADDRESS_FACT "api_cert_address"

/* The duties for which the authority has the settings and files. Each is a prefix and a name, and ends with a semicolon, as in
 * "alert:mail;sso:corp;mirror;". */
#define AUTHORITY_DUTIES_FACT "duties"
#define AUTHORITY_DUTIES_MAX_BYTES 1280
#define DUTY_ALERT "alert:"
#define DUTY_SSO "sso:"
#define DUTY_FEED "feed:"
#define DUTY_MIRROR "mirror"

static inline bool authority_duties_contain(const char *duties, const char *prefix,
                                            const char *name)
{
    const size_t prefix_len = strlen(prefix), name_len = strlen(name);
    for (const char *end; (end = strchr(duties, ';')) != NULL; duties = end + 1) {
        if ((size_t)(end - duties) == prefix_len + name_len &&
            memcmp(duties, prefix, prefix_len) == 0 &&
            memcmp(duties + prefix_len, name, name_len) == 0) {
            return true;
        }
    }
    return false;
}

#endif
