/* What the files of the gateway process share. */
#ifndef RAP_NODE_GATEWAY_GATEWAY_IMPL_H
#define RAP_NODE_GATEWAY_GATEWAY_IMPL_H

#include "base/budget.h"
#include "client/tunnel/tunnel.h"
#include "node/gateway/gateway.h"
#include "node/gateway/packet.h"
#include "node/gateway/probe.h"
#include "vpn/dns/forwarder.h"
#include "vpn/tun_reader.h"
#include "wire/messages/vpn_msg.h"

#include <sys/queue.h>

/* A resource of the configuration. */
struct gateway_service {
    struct config_wireguard_service row; /* a view of gateway.config */
    uint32_t address;                    /* 0 for a subnet, and if the service network is full */
    uint16_t port;
    bool is_network;           /* a subnet or an exit node */
    struct vpn_network subnet; /* the mask is 0 for an exit node */
    struct split_dns *dns;     /* NULL: it has no domains */
};

struct gateway_device {
    struct gateway *gateway;
    struct uuid id;
    struct device identity; /* with the delegated key */
    uint8_t public_key[WIREGUARD_KEY_BYTES];
    uint32_t address;
    char label[2 * NAME_MAX_BYTES + 2]; /* USER/DEVICE */
    uint8_t user_bytes;                 /* of USER */
    int64_t expires_at_ms;
    uint8_t services[WIREGUARD_SERVICES_MAX / 8];
    struct uuid exit_id;  /* nil: the device has no exit node */
    bool listed;          /* in the configuration */
    bool registered;      /* the configuration has the delegated key */
    bool has_peer;        /* false once a revoked device's resets have had time to leave */
    uint64_t unlisted_ms; /* of the loop */
    unsigned connections; /* to services */
    unsigned last_tunnel; /* the number of its latest subnet tunnel */
    uint16_t next_ip_id;  /* for the packets that the gateway creates or makes fragmentable */
    int64_t handshake_ms, reported_handshake_ms;
    char endpoint[WIREGUARD_SOURCE_MAX_BYTES + 1];
    char source[IP_TEXT_MAX_BYTES + 1]; /* the endpoint's IP address, for the audit log */
    bool moved;                         /* to another IP address since the last report */
    LIST_HEAD(, service_session) sessions;
    LIST_HEAD(, subnet_tunnel) tunnels;
    LIST_ENTRY(gateway_device) link;
};

/* The IPv4 addresses of the host name in the gateway's endpoint. */
struct gateway_endpoint {
    uv_getaddrinfo_t lookup;
    bool looking_up, resolved;
    uint64_t lookup_due_ms; /* of the loop */
    uint8_t addresses[WIREGUARD_ADDRESSES_MAX_BYTES];
    size_t bytes;
};

struct gateway {
    uv_loop_t loop;
    const char *data_dir;
    struct buf first_input, config; /* `settings` and `listed` are views of these */
    struct gateway_input settings;
    struct config_wireguard listed;
    struct vpn_network device_network, service_network;
    struct gateway_endpoint endpoint;
    struct pki_key *secret, *member_secret; /* see keys.c */
    struct errmsg key_problem;              /* why the key file is unusable now */
    uint64_t reread_key_ms;                 /* of the loop */
    uint8_t public_key[WIREGUARD_KEY_BYTES];
    int tun, listener;
    struct tun_reader tun_reader;
    uv_poll_t listener_poll;
    struct gateway_service *services;
    size_t service_count;
    LIST_HEAD(, gateway_device) devices;
    struct gateway_device *by_host[GATEWAY_PROBE_HOST + 1];
    struct gateway_device
        probe; /* the peer of `rap doctor`; it is not in the list, and never active */
    struct gateway_plan plan;                 /* as last saved */
    struct budget device_budget, user_budget; /* of new sessions */
    struct dns_forwarder *forwarder;
    struct dns_servers resolvers;
    uint64_t reread_resolvers_ms, handshakes_reported_ms, reported_ms; /* of the loop */
    struct gateway_status status;
};

static inline uint32_t gateway_dns_address(const struct gateway *g)
{
    return g->device_network.base + WIREGUARD_GATEWAY_HOST;
}

/* The only address that the gateway's host has in either network. */
static inline uint32_t gateway_listener_address(const struct gateway *g)
{
    return g->service_network.base;
}

/* --- process.c --- */
/* Whether the devices' endpoints were read after that time of the loop, or rap-net is too slow to wait for. If not, it
 * has them read, and then calls connections_resume and devices_tick. A session waits for this, so that its records have
 * the address of a device that has just connected or roamed. */
bool gateway_has_endpoints(struct gateway *g, uint64_t since_ms);

/* --- keys.c --- */
/* Reads the secrets, and creates those that do not exist. */
int keys_load(struct gateway *g, struct errmsg *em);
/* Whether the key file now holds another valid key. Also updates g->key_problem. */
bool keys_were_replaced(struct gateway *g);
/* The key with which this node asks for the device's leases. The caller frees it. */
struct pki_key *keys_delegated(const struct gateway *g, const struct config_wireguard_device *row);

/* --- catalog.c --- */
/* Replaces the services with those of g->listed. A service has the address that the authorities have assigned, and a
 * provisional one until then. */
void catalog_update(struct gateway *g);
/* Lists the provisional addresses, for wireguard_report.proposals. */
void catalog_put_proposals(const struct gateway *g, struct buf *out, struct mp_list *ret);
/* The following functions consider only the services that the device may use now, and return NULL if none matches. */
const struct gateway_service *catalog_find_id(const struct gateway_device *d,
                                              const struct uuid *id);
/* The service with that address, the narrowest subnet that contains it, or the device's exit node for a public address. */
const struct gateway_service *catalog_find_address(const struct gateway_device *d,
                                                   uint32_t address);
/* NAME or NAME.ORGANIZATION. */
const struct gateway_service *catalog_find_name(const struct gateway_device *d, const char *name);
/* The subnet with the longest domain that contains the name. */
const struct gateway_service *catalog_find_domain(const struct gateway_device *d, const char *name);

/* --- devices.c --- */
/* Applies g->listed. */
void devices_update(struct gateway *g);
/* Ends what has expired or is idle, and counts the devices. */
void devices_tick(struct gateway *g);
/* Returns NULL if no peer has the address. */
struct gateway_device *devices_find(const struct gateway *g, uint32_t address);
bool device_is_active(const struct gateway_device *d);
/* Limits the sessions that a device and its user open, because all devices share the node's rate of lease requests. */
bool device_may_open_session(struct gateway_device *d);
/* The members of a tunnel's configuration that identify the device and this node. */
struct tunnel_config device_tunnel_config(struct gateway_device *d, const char *resource);
/* Appends a line "KEY ADDRESS" for each peer. */
void devices_put_peers(const struct gateway *g, struct buf *out);
/* Takes the lines of `wg show dump`, and changes the text. */
void devices_note_handshakes(struct gateway *g, char *dump);
/* Appends a wireguard_report if one is due. */
void devices_put_report(struct gateway *g, struct buf *out);

/* --- endpoint.c --- */
/* Starts a lookup if one is due. */
void endpoint_tick(struct gateway *g);
/* For wireguard_report.endpoint_addresses. */
struct blob endpoint_addresses(const struct gateway *g);

/* --- connections.c --- */
int connections_listen(struct gateway *g, uint16_t *ret_port, struct errmsg *em);
/* Whether the device may open another connection. */
bool connections_have_room(const struct gateway_device *d);
/* Continues what has waited for gateway_has_endpoints. */
void connections_resume(struct gateway *g);
void connections_renew_leases(struct gateway_device *d);
/* Resets the connections that the device may no longer have, and closes idle sessions. */
void connections_sweep(struct gateway_device *d);

/* --- subnets.c --- */
/* `frame` has PACKETS_HEAD bytes of room before a packet of `size` bytes, which the device sent to the subnet. */
void subnets_send(struct gateway_device *d, const struct gateway_service *subnet, uint8_t *frame,
                  size_t size, const struct flow *flow);
/* Routes a query of the forwarder to the DNS servers of the subnet or exit node, through the device's tunnel. */
void subnets_route_query(struct gateway_device *d, const struct gateway_service *subnet,
                         struct dns_route *ret);
/* As subnets_send, for a packet that the forwarder sent on such a route. */
void subnets_send_query(struct gateway_device *d, uint8_t *frame, size_t size,
                        const struct flow *flow);
/* Whether the device has tried its exit node lately, and found no active router. */
bool subnets_exit_is_unreachable(const struct gateway_device *d);
void subnets_flush(struct gateway_device *d);
void subnets_renew_leases(struct gateway_device *d);
/* Closes the tunnels that the device may no longer have or does not use, and reconnects to routers. */
void subnets_sweep(struct gateway_device *d);

/* --- resolver.c --- */
void resolver_open(struct gateway *g);

/* --- probe.c --- */
void probe_open(struct gateway *g);
/* Saves the addresses of g->services for `rap doctor`, if they have changed. */
void probe_update_plan(struct gateway *g);
/* Routes a query of the forwarder to the probe's address on the TUN device. */
void probe_route_query(const struct gateway *g, struct dns_route *ret);
/* For a packet from the probe, or from the forwarder to the probe. Returns false if it must be treated like a device's packet. */
bool probe_take_packet(struct gateway *g, struct blob packet, const struct flow *flow);

/* --- dispatch.c --- */
/* Reads the packets that wait in the TUN device. */
void dispatch_packets(struct gateway *g);
void dispatch_write(const struct gateway *g, struct blob packet);
/* The same for one packet in two parts. */
void dispatch_write_parts(const struct gateway *g, struct blob head, struct blob rest);
/* Answers a device's packet with a TCP reset or an ICMP error. */
void dispatch_refusal(struct gateway *g, struct blob packet);

#endif
