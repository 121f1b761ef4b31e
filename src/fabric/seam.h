/* What may stand between the socket and the fabric: nothing, as a rule. Packet faults do (fault.c), and tests. */
#ifndef RAP_FABRIC_SEAM_H
#define RAP_FABRIC_SEAM_H

#include "base/net/addr.h"
#include "base/buf.h"

struct source;

struct seam {
    void *data;
    /* Whether this datagram goes on. The seam may hold one back, or repeat it, and hand it to endpoint_receive later. */
    bool (*sends)(void *data, const struct addr *to, struct blob packet);
    bool (*receives)(void *data, const struct addr *from, const struct source *src,
                     struct blob packet);
};

#endif
