/* Devices, addresses, routes: netlink, and nothing but the C library. Functions return 0, or a negative errno. */
#ifndef RAP_NET_LINKS_H
#define RAP_NET_LINKS_H

#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

struct cidr {
    uint32_t base; /* in the host's order */
    unsigned len;
};

int links_open(void);
/* Goes on while the host sleeps. */
long long links_now_ms(void);
/* A TUN device with a name that is free; its descriptor. It ends when nobody has that open any more. */
int links_tun(char ret_name[IF_NAMESIZE]);
/* The same, with a name or a pattern such as "rap%d". */
int links_named_tun(const char *name, char ret_name[IF_NAMESIZE]);
/* Returns the index of a device, or 0 if it does not exist. The name from links_tun refers only to the device that
 * this process created, even if a newer device has that name. */
unsigned links_index(const char *device);
int links_name(unsigned index, char ret[IF_NAMESIZE]);
int links_up(const char *device);
int links_mtu(const char *device, uint32_t bytes);
/* The device is gone, turned off, or without a carrier. */
bool links_is_down(const char *device);
/* Has the kernel ask once, by ARP on that device, who has this address. */
int links_ask_who(const char *device, uint32_t address);
/* A device of that kind, which stays until it is deleted. */
int links_add(const char *device, const char *kind);
int links_delete(const char *device);
/* seconds: so long it stays, unless it is set again; 0: as long as the device. */
int links_address(const char *device, uint32_t address, unsigned len, unsigned seconds);
#define LINKS_ADDRESS_MAX_S 10 /* that rap-net gives */
/* It is an address of this host, and none that rap-net gave it. */
bool links_owns(uint32_t address);
/* The device has such an address. What a host takes when no DHCP answers does not count. */
bool links_has_address(const char *device);
/* Gives a tunnel its address, a /32, if somebody took that away. */
void links_address_mend(const char *device, uint32_t address);
int links_address_end(const char *device, uint32_t address, unsigned len);
/* What another route knows better, or as well, wins. */
int links_route(const char *device, struct cidr to);
#define LINKS_METRIC 7400
/* How the devices of WireGuard's peers are called. Their routes come before that of a tunnel to the same network, which a node may have. */
#define LINKS_PEER "rapwg"
#define LINKS_MAIN 254 /* the table that all use */
int links_route_in(uint32_t table, const char *device, struct cidr to);
int links_route_end(uint32_t table, const char *device, struct cidr to);
/* Other programs of a host turn devices off and on, and remove routes that are not theirs. True: it was gone, and is there again.
 * number: of the device, whose name another one may have by now. */
bool links_mend(const char *device, unsigned number, struct cidr to);
/* The routes of all public addresses to an exit node (net_helper/parts.h). net_helper/exit/routing.h has the rules. */
#define LINKS_TABLE 7400
/* Copies of the main table's tunnel routes to public subnets and to the exit node's DNS address. They precede LINKS_TABLE. */
#define LINKS_SUBNET_TABLE 7401
/* What table main has of it: the server of names, and a sign for programs that must go around. */
int links_internet(const char *device);
/* The device that packets to this address leave by. */
int links_way(uint32_t to, char ret_device[IF_NAMESIZE]);
/* They go by another route than the one to everywhere. */
bool links_is_near(uint32_t to);
/* The router by which it is reached; 0: there is none on the way. */
uint32_t links_router(uint32_t to);
/* IPv4 that comes by this device may be for others. */
int links_forward(const char *device, bool on);
bool links_forwards(const char *device);
/* Lets NAT send packets from this device to a loopback address. */
int links_route_localnet(const char *device);
/* Accepts packets from this device whose source is routed through another one. */
int links_loosen_rp_filter(const char *device);
/* Accepts any source from this device, even an address of this host. Changes only the settings that differ. */
int links_accept_any_source(const char *device);

#endif
