/* The route policies of a network, on the host of somebody who is connected: what goes `around` leaves the tunnel's routes. What is
 * refused stays in them, and the node that leads there refuses it. */
#ifndef RAP_ADMIN_USE_POLICIES_H
#define RAP_ADMIN_USE_POLICIES_H

#include "wire/vpn_routes.h"

/* Has rap-net cut the routes anew, unless neither of the two has anything that goes around; returns when they are in force. */
int policies_follow(int helper, const struct vpn_routes *before, const struct vpn_routes *now,
                    struct errmsg *em);
/* "refuse 10.20.7.0/24, reach 10.20.0.0/17", for people; nothing when all is reached. */
void policies_describe(const struct vpn_routes *r, struct buf *out);

#endif
