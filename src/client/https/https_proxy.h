/* Which proxy a program uses for HTTPS, as curl has it. */
#ifndef RAP_ADMIN_HTTPS_PROXY_H
#define RAP_ADMIN_HTTPS_PROXY_H

#include "base/err.h"

/* The proxy by which this host goes there (HTTPS_PROXY, ALL_PROXY, but for NO_PROXY and loopback); "": none. The caller frees it. */
char *https_proxy_to(const char *hostport);

enum https_proxy_source {
    HTTPS_PROXY_VARIABLE,
    HTTPS_PROXY_SETTINGS,
    HTTPS_PROXY_PAC,
    HTTPS_PROXY_SAVED
};

struct https_proxy {
    char *url; /* for CURLOPT_PROXY; "": none. The caller frees it. */
    enum https_proxy_source source;
    bool pac_ignored; /* the system's settings specify a PAC file that was not evaluated */
};

/* As https_proxy_to. If no variable specifies a proxy, Windows and macOS use the system's settings, which may block for seconds. */
void https_proxy_find(const char *hostport, struct https_proxy *ret);

/* The variables that `rap join` saves for the service, which does not inherit them. The URL may contain a password. */
struct https_proxy_saved {
    char url[1024]; /* "": none */
    char no_proxy[4096];
};
/* Returns false if a variable is too long. */
bool https_proxy_save(struct https_proxy_saved *ret);
/* A saved proxy applies only while no variable specifies a proxy. */
bool https_proxy_saved_applies(const char *hostport, const struct https_proxy_saved *saved);
/* Replaces the result of https_proxy_find if the saved proxy applies. */
void https_proxy_use_saved(const char *hostport, const struct https_proxy_saved *saved,
                           struct https_proxy *proxy);

/* The part of a proxy's URL behind the user and password. */
const char *https_proxy_name(const char *url);
/* Describes the proxy's part in a failed connection, without its password. Returns false if there is nothing to report.
 * connect_status is the proxy's response, or 0. */
bool https_proxy_explain(const struct https_proxy *proxy, long connect_status, struct errmsg *ret);
/* Appends that description to a message. */
void https_proxy_add_note(const struct https_proxy *proxy, long connect_status, struct errmsg *em);

#endif
