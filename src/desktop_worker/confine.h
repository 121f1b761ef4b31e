/* What a worker is before it reads the first byte of a server: no user of this host, without a file, a network or another process. */
#ifndef RAP_WORKER_CONFINE_H
#define RAP_WORKER_CONFINE_H

#include "base/base.h"

enum confine_layer {
    CONFINE_USER = 1,
    CONFINE_NETWORK = 2,
    CONFINE_FILES = 4,
    CONFINE_CALLS = 8,
    CONFINE_ALL = 15
};
/* The layers that hold. Those that the kernel has not are missing. */
unsigned confine(void);

#endif
