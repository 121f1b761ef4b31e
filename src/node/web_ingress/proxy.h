/* The part of the web ingress that runs in the HTTPS process. It ends TLS, reads each request, chooses an authority, and asks
 * the daemon for a stream to it. */
#ifndef RAP_NODE_INGRESS_PROXY_H
#define RAP_NODE_INGRESS_PROXY_H

#include "fabric/https/https.h"
#include "node/front/protocol.h"

struct ingress_proxy_config {
    uv_loop_t *loop;
    struct https_identity *identity;
    const struct proxies *proxies;
    https_challenge *challenge;
    void (*send)(struct front_msg request); /* to the daemon */
};

/* The proxy lives as long as the process. */
struct ingress_proxy *ingress_proxy_new(const struct ingress_proxy_config *config);
/* For the daemon's orders about the ingress and its listeners. Takes fd, which may be -1. */
void ingress_proxy_obey(struct ingress_proxy *p, const struct front_msg *order, int fd);
void ingress_proxy_read_shares(const struct ingress_proxy *p, struct share_status *ret);

#endif
