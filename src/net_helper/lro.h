/* The kernel drops packets that large receive offload (LRO) has merged, instead of forwarding them. The forwarding
 * sysctl therefore disables LRO, but enabling forwarding through netlink does not. */
#ifndef RAP_NET_LRO_H
#define RAP_NET_LRO_H

/* Disables LRO on a device and on the devices below it, such as the members of a bond. fd is any socket.
 * A failure is logged, because small packets are still forwarded. */
void lro_disable(int fd, const char *device);

#endif
