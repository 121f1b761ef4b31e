/* Which proxy a program uses for HTTPS, as curl has it. */
#ifndef RAP_ADMIN_HTTPS_PROXY_H
#define RAP_ADMIN_HTTPS_PROXY_H

/* The proxy by which this host goes there (HTTPS_PROXY, ALL_PROXY, but for NO_PROXY and loopback); "": none. */
const char *https_proxy_to(const char *hostport);

#endif
