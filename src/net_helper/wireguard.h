/* A peer of WireGuard that others run: by the kernel, or by wireguard-go where that has no module for it. */
#ifndef RAP_NET_WIREGUARD_H
#define RAP_NET_WIREGUARD_H

#include "net_helper/links.h"

#include <stddef.h>

/* A device that leads to the network; conf is what `wg setconf` reads. False, with a text. */
bool wireguard_begin(const char *conf, uint32_t address, struct cidr network,
                     char ret_device[IF_NAMESIZE], char *ret_why, size_t size);
/* Puts back what other programs took away of it. True: that was its route. */
bool wireguard_mend(const char *device, struct cidr network);
void wireguard_end(const char *device);
/* Creates the device of a WireGuard gateway, without keys. False, with a text. */
bool wireguard_begin_gateway(char *ret_why, size_t size);
/* Applies `conf` to the gateway's device, and may overwrite parts of `conf`. Unchanged peers keep their sessions. If `conf` is
 * empty, `ret` receives the peers' lines of `wg show dump` instead. Returns false with an error message in `ret`. */
bool wireguard_gateway_command(char *conf, char *ret, size_t size);
/* Those that a killed rap-net left. */
void wireguard_tidy(void);

/* The sandbox of rap-net allows no IP sockets. If RAP_WIREGUARD_SOCKET is set, wireguard_begin therefore connects to
 * that socket, and systemd runs this function in a service of its own. It receives "NUMBER\nCONFIGURATION", starts and
 * configures wireguard-go, and answers "ok" or an error message. It returns an exit code when the connection closes. */
int wireguard_serve(int fd);

#endif
