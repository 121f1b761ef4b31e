/* The API addresses that a context has learned from its cluster, in ~/.config/rap/CONTEXT.addresses. An address is only
 * a hint: the server behind it must still prove that it is an authority of the cluster. */
#ifndef RAP_CLIENT_LOGIN_API_ADDRESSES_H
#define RAP_CLIENT_LOGIN_API_ADDRESSES_H

#include "client/login/context.h"

#define API_ADDRESSES_MAX (2 * AUTHORITIES_MAX)

struct api_addresses {
    char of[API_ADDRESSES_MAX][HOSTPORT_MAX + 1];
    size_t count;
    int64_t learned_ms;               /* 0: never */
    char preferred[HOSTPORT_MAX + 1]; /* answered when another address failed; "": none */
    int64_t preferred_until_ms;
    char stalled[HOSTPORT_MAX + 1]; /* answered only through the API tunnel; "": none, or expired */
    int64_t stalled_until_ms;
};

/* A missing or damaged file, or that of another cluster, has no addresses. */
void api_addresses_read(const struct context *context, struct api_addresses *ret);
/* A failure only costs the failover. */
void api_addresses_write(const struct context *context, const struct api_addresses *addresses);
void api_addresses_remove(const char *context);

/* Replaces the addresses with those in the answer to GET /v1/person. Loopback addresses count only if the user logged
 * in at one. */
void api_addresses_learn(struct api_addresses *addresses, const struct context *context,
                         struct blob person);

#endif
