/* What a duct asks the kernel about its local side. */
#ifndef RAP_BASE_DUCT_SOCKET_H
#define RAP_BASE_DUCT_SOCKET_H

#include "stream/duct.h"

/* libuv reports an end if a reset came right behind the last bytes. The kernel knows better. */
bool duct_was_reset(const uv_stream_t *s);
/* Whether all has reached the local side: closing with a reset drops what the kernel has not delivered. */
bool duct_is_delivered(const struct duct *d);

#endif
