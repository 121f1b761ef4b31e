/* The interfaces of a WireGuard gateway, and the gateway's requests to rap-net. This file has no includes.
 *
 *   gateway DEVICES SERVICES PORT LISTENER    ok rapgwtun, and the descriptor of that TUN device
 *   peers\nPRIVATE-KEY\nKEY ADDRESS\n...      ok
 *   handshakes                                handshakes\n, and the peers' lines of `wg show rapgw dump`
 *   stop                                      no answer; rap-net removes the interfaces at once
 *
 * DEVICES and SERVICES are the two address ranges, and PORT is the UDP port of WireGuard. The gateway accepts TCP
 * connections on the port LISTENER of the first address of SERVICES. Any other answer is an error message. */
#ifndef RAP_WIRE_GATEWAY_HOST_H
#define RAP_WIRE_GATEWAY_HOST_H

#define GATEWAY_WIREGUARD "rapgw"
#define GATEWAY_TUN "rapgwtun"
#define GATEWAY_GUARD_TABLE "rap_gateway_guard" /* of nftables */
#define GATEWAY_ROUTING_TABLE 7402
/* A device's IPv6 address is this /96 and its IPv4 address. The address exists so that the gateway can refuse IPv6. */
#define GATEWAY_IPV6_PREFIX "fd72:6170:7767::"
#define GATEWAY_PEERS_MAX 500 /* the devices, and as many that were just revoked */
#define GATEWAY_MESSAGE_MAX_BYTES (96u << 10)
#define GATEWAY_FIRST_PORT 1024 /* wireguard-go runs without CAP_NET_BIND_SERVICE */

#endif
