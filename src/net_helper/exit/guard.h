/* The table `inet rap_exit`, which exists while this host's traffic goes through an exit node. It has a leak filter, and
 * sends the replies of local UDP servers back along the path of the request. The kernel deletes it when this process exits.
 * Functions that return int return the result of nft_commit. */
#ifndef RAP_NET_EXIT_GUARD_H
#define RAP_NET_EXIT_GUARD_H

/* Also resets the connections that are outside the tunnel. own_priority: the SO_PRIORITY of RAP's sockets. */
int exit_guard_begin(const char *tunnel, unsigned own_priority);
/* Applies changed route policies (net_helper/parts.h). Does nothing without the table. */
int exit_guard_update(void);
void exit_guard_end(void);

#endif
