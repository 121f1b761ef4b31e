/* The file that partners send for a tunnel of WireGuard, as wg-quick reads it. */
#ifndef RAP_ADMIN_CLI_VPN_FILE_H
#define RAP_ADMIN_CLI_VPN_FILE_H

#include "base/err.h"
#include "wire/limits.h"

struct vpn_file {
    char peer[VPN_PEER_MAX + 1]; /* without secret keys, and without what is wg-quick's own */
    char network[VPN_NETWORK_MAX_BYTES + 1];
    char host[256], address[64]; /* of the other end */
    bool is_name;                /* host was looked up */
};
/* network: one of those that the peer leads to; NULL: the only one. */
int vpn_file_read(const char *path, const char *network, struct vpn_file *ret, struct errmsg *em);

#endif
