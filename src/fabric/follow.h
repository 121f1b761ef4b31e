/* When the host gets another address, so does the socket (follow.c). */
#ifndef RAP_FABRIC_FOLLOW_H
#define RAP_FABRIC_FOLLOW_H

#include "base/net/addr.h"

struct fabric;

struct follow {
    bool on;
    struct addr home, here; /* where the owner wants this node to be found, and where it is */
};

void follow_init(struct fabric *f);
/* Once a second. */
void follow_sweep(struct fabric *f);
/* Whether we would dial ourselves. */
bool follow_is_self(const struct fabric *f, const struct addr *a);

#endif
