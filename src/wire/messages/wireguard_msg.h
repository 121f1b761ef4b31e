/* Messages between a WireGuard gateway and the authorities (decision 0164). */
#ifndef RAP_WIRE_WIREGUARD_MSG_H
#define RAP_WIRE_WIREGUARD_MSG_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/split_dns.h"

#define WIREGUARD_ROLE "wireguard-gateway"
#define WIREGUARD_DELEGATION_DOMAIN "rap-wireguard-delegation"

#define WIREGUARD_KEY_BYTES 32
#define WIREGUARD_KEY_TEXT_BYTES 44 /* in base64 */
#define WIREGUARD_ENDPOINT_MAX_BYTES 259
#define WIREGUARD_SOURCE_MAX_BYTES 64
#define WIREGUARD_MTU 1280
#define WIREGUARD_ADDRESSES_MAX 8 /* IPv4 addresses of the host name in an endpoint */
#define WIREGUARD_ADDRESSES_MAX_BYTES (4 * WIREGUARD_ADDRESSES_MAX)

#define WIREGUARD_DEVICES_MAX 250 /* of one gateway; expired devices count */
#define WIREGUARD_USER_DEVICES_MAX 10
#define WIREGUARD_SERVICES_MAX 2048
#define WIREGUARD_SERVICES_MAX_BYTES (96u << 10)
#define WIREGUARD_CONFIG_MAX_BYTES (224u << 10)
#define WIREGUARD_DELEGATIONS_MAX 64 /* in one report */
#define WIREGUARD_HANDSHAKES_MAX 128 /* likewise */
#define WIREGUARD_PROPOSALS_MAX 128  /* likewise */
#define WIREGUARD_MEMBERS_MAX 8      /* nodes of one gateway */
#define WIREGUARD_PROBLEM_MAX_BYTES 200

/* Host numbers in the gateway's device network. */
#define WIREGUARD_GATEWAY_HOST 1
#define WIREGUARD_FIRST_HOST 2
#define WIREGUARD_LAST_HOST 510

/* --- from the gateway: an access_request with ACCESS_WIREGUARD, which becomes the command of the same name --- */

#define WIREGUARD_REPORT_FIELDS(X, T)                                                           \
    X(T, 1, ID, node_id, 0, 0) /* set by the authority, from the session */                     \
    X(T, 2, STR, endpoint, WIREGUARD_ENDPOINT_MAX_BYTES, MSG_REQUIRED) /* HOST:PORT */          \
    X(T, 3, FIX, public_key, WIREGUARD_KEY_BYTES, MSG_REQUIRED)                                 \
    X(T, 4, STR, device_network, VPN_NETWORK_MAX_BYTES, MSG_REQUIRED)                           \
    X(T, 5, STR, service_network, VPN_NETWORK_MAX_BYTES, MSG_REQUIRED)                          \
    X(T, 6, LIST, delegations, WIREGUARD_DELEGATIONS_MAX, 0) /* of bin: wireguard_delegation */ \
    X(T, 7, LIST, handshakes, WIREGUARD_HANDSHAKES_MAX, 0)   /* of bin: wireguard_handshake */ \
    X(T, 8, FLAG, supports_exits, 0, MSG_SINCE(LEVEL_WIREGUARD_EXITS))                          \
    X(T, 9, BIN, endpoint_addresses, WIREGUARD_ADDRESSES_MAX_BYTES, MSG_SINCE(LEVEL_31)) /* of the host name, 4 bytes each */ \
    X(T, 10, FLAG, supports_groups, 0, MSG_SINCE(LEVEL_GATEWAY_GROUPS))                         \
    X(T, 11, LIST, proposals, WIREGUARD_PROPOSALS_MAX, MSG_SINCE(LEVEL_GATEWAY_GROUPS)) /* of bin: wireguard_proposal */
MSG_DECLARE(wireguard_report, WIREGUARD_REPORT_FIELDS)

/* The Ed25519 key with which the gateway asks for one device's leases. */
#define WIREGUARD_DELEGATION_FIELDS(X, T)   \
    X(T, 1, ID, device_id, 0, MSG_REQUIRED) \
    X(T, 2, FIX, key, 32, MSG_REQUIRED)     \
    X(T, 3, FIX, signature, 64, MSG_REQUIRED) /* by that key, of wireguard_delegation_bytes */
MSG_DECLARE(wireguard_delegation, WIREGUARD_DELEGATION_FIELDS)

#define WIREGUARD_HANDSHAKE_FIELDS(X, T)    \
    X(T, 1, ID, device_id, 0, MSG_REQUIRED) \
    X(T, 2, I64, at_ms, 0, MSG_REQUIRED)    \
    X(T, 3, STR, endpoint, WIREGUARD_SOURCE_MAX_BYTES, MSG_REQUIRED) /* IP:PORT of the device */
MSG_DECLARE(wireguard_handshake, WIREGUARD_HANDSHAKE_FIELDS)

/* The host number that a member uses for a listed service without one. The authority assigns it unless it is taken. */
#define WIREGUARD_PROPOSAL_FIELDS(X, T)       \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED) \
    X(T, 2, U64, host, 0, MSG_REQUIRED)
MSG_DECLARE(wireguard_proposal, WIREGUARD_PROPOSAL_FIELDS)

/* --- in the gateway's signed configuration --- */

/* The fields that wireguard_report also has repeat this node's last committed report, and are empty before the first one.
 * Release 0.2.0 would resolve the names of a device with an exit node on the gateway's host. Such devices therefore have their own
 * list, which that release skips. */
#define CONFIG_WIREGUARD_FIELDS(X, T)                                                           \
    X(T, 1, STR, endpoint, WIREGUARD_ENDPOINT_MAX_BYTES, 0)                                     \
    X(T, 2, FIX, public_key, WIREGUARD_KEY_BYTES, 0)                                            \
    X(T, 3, STR, device_network, VPN_NETWORK_MAX_BYTES, 0)                                      \
    X(T, 4, STR, service_network, VPN_NETWORK_MAX_BYTES, 0)                                     \
    X(T, 5, LIST, devices, WIREGUARD_DEVICES_MAX, 0)   /* of bin: config_wireguard_device */    \
    X(T, 6, LIST, services, WIREGUARD_SERVICES_MAX, 0) /* of bin: config_wireguard_service */   \
    X(T, 7, FLAG, services_omitted, 0, 0) /* the devices have more services than the list holds */ \
    X(T, 8, FLAG, enabled, 0, 0)          /* always set, so that the message is never empty */ \
    X(T, 9, LIST, exit_devices, WIREGUARD_DEVICES_MAX, 0) /* of bin: config_wireguard_device */ \
    X(T, 10, FLAG, level_31, 0, 0)        /* a report may have the fields of that level */      \
    X(T, 11, FLAG, supports_exits, 0, 0)                                                        \
    X(T, 12, BIN, endpoint_addresses, WIREGUARD_ADDRESSES_MAX_BYTES, 0)                         \
    X(T, 13, FLAG, level_32, 0, 0)        /* a report may have the fields of that level */      \
    X(T, 14, FLAG, supports_groups, 0, 0)                                                       \
    X(T, 15, STR, problem, WIREGUARD_PROBLEM_MAX_BYTES, 0) /* why this node must not serve; it then gets no devices */
MSG_DECLARE(config_wireguard, CONFIG_WIREGUARD_FIELDS)

/* A revoked device and a device of a disabled user are not listed. The gateway evaluates the expiry. */
#define CONFIG_WIREGUARD_DEVICE_FIELDS(X, T)                       \
    X(T, 1, ID, device_id, 0, MSG_REQUIRED)                        \
    X(T, 2, FIX, public_key, WIREGUARD_KEY_BYTES, MSG_REQUIRED)    \
    X(T, 3, U64, address, 0, MSG_REQUIRED) /* in host byte order */ \
    X(T, 4, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)               \
    X(T, 5, STR, login, NAME_MAX_BYTES, MSG_REQUIRED)              \
    X(T, 6, I64, expires_at_ms, 0, MSG_REQUIRED)                   \
    X(T, 7, FIX, delegated_key, 32, 0)                             \
    X(T, 8, BIN, services, WIREGUARD_SERVICES_MAX / 8, 0) /* see wireguard_device_may_use */ \
    X(T, 9, ID, exit_id, 0, 0) /* in exit_devices; the resource may be deleted or not granted */
MSG_DECLARE(config_wireguard_device, CONFIG_WIREGUARD_DEVICE_FIELDS)

#define CONFIG_WIREGUARD_SERVICE_FIELDS(X, T)                      \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                      \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)               \
    X(T, 3, STR, organization_id, ORGANIZATION_MAX_BYTES, 0)       \
    X(T, 4, STR, protocol, PROTOCOL_MAX_BYTES, MSG_REQUIRED)       \
    X(T, 5, U64, port, 0, 0)                                       \
    X(T, 6, FLAG, self_service, 0, 0)                              \
    X(T, 7, STR, network, VPN_NETWORK_MAX_BYTES, 0) /* of a subnet, or VPN_INTERNET */ \
    X(T, 8, STR, dns, SPLIT_DNS_LEASE_MAX_BYTES, 0) /* of a subnet: wire/split_dns.h */ \
    X(T, 12, STR, dns_more, SPLIT_DNS_LEASE_MAX_BYTES, 0) /* the rest of `dns` (split_dns_parts) */ \
    X(T, 13, U64, host, 0, 0) /* in the service network, the same on all members; 0: not assigned yet */
MSG_DECLARE(config_wireguard_service, CONFIG_WIREGUARD_SERVICE_FIELDS)

/* Whether the device's user has a grant for the service at this index of config_wireguard.services. */
bool wireguard_device_may_use(const struct config_wireguard_device *device, size_t index);

/* The bytes that a delegated key signs: the ids of the gateway's node and of the device. */
#define WIREGUARD_DELEGATION_BYTES 32
void wireguard_delegation_bytes(const struct uuid *gateway_id, const struct uuid *device_id,
                                uint8_t ret[WIREGUARD_DELEGATION_BYTES]);

/* Checks the endpoint and the two networks. These values end up in users' configuration files. */
int wireguard_settings_check(const struct wireguard_report *settings, struct errmsg *em);
/* HOST:PORT or [IPV6]:PORT. */
bool wireguard_endpoint_is_valid(struct blob endpoint);

/* Keys in the base64 form of WireGuard. The parser accepts only the canonical form. */
void wireguard_key_format(const uint8_t key[WIREGUARD_KEY_BYTES],
                          char ret[WIREGUARD_KEY_TEXT_BYTES + 1]);
bool wireguard_key_parse(struct blob text, uint8_t ret[WIREGUARD_KEY_BYTES]);

#endif
