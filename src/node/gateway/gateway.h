/* The WireGuard gateway (decision 0165). The node runs it as a child process, and the two exchange frames on the child's
 * standard input. Both run the same program, so these messages have no versions. */
#ifndef RAP_NODE_GATEWAY_GATEWAY_H
#define RAP_NODE_GATEWAY_GATEWAY_H

#include "wire/messages/wireguard_msg.h"

#define GATEWAY_COMMAND "__gateway"
#define GATEWAY_FRAME_MAX_BYTES (WIREGUARD_CONFIG_MAX_BYTES + 4096)
#define GATEWAY_ERROR_MAX_BYTES 400
#define GATEWAY_STALLED_MS 3000 /* a process that is silent for this long fails the readiness check */

/* From the node, at the start and after each change of `config`. */
#define GATEWAY_INPUT_FIELDS(X, T)                                         \
    X(T, 1, ID, cluster_id, 0, MSG_REQUIRED)                               \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)                                  \
    X(T, 3, STR, endpoint, WIREGUARD_ENDPOINT_MAX_BYTES, MSG_REQUIRED)     \
    X(T, 4, STR, device_network, VPN_NETWORK_MAX_BYTES, MSG_REQUIRED)      \
    X(T, 5, STR, service_network, VPN_NETWORK_MAX_BYTES, MSG_REQUIRED)     \
    X(T, 6, STR, resolvers, 512, 0) /* empty: those of /etc/resolv.conf */ \
    X(T, 7, BIN, config, WIREGUARD_CONFIG_MAX_BYTES, 0) /* config_wireguard; empty: remove the gateway */
MSG_DECLARE(gateway_input, GATEWAY_INPUT_FIELDS)

/* To the node, each second. */
#define GATEWAY_STATUS_FIELDS(X, T)                                                  \
    X(T, 1, FLAG, serving, 0, 0) /* WireGuard has accepted the list of peers */      \
    X(T, 2, STR, error, GATEWAY_ERROR_MAX_BYTES, 0) /* why the process exits */      \
    X(T, 3, BIN, report, WIREGUARD_CONFIG_MAX_BYTES, 0) /* a wireguard_report for the authorities */ \
    X(T, 4, FLAG, registered, 0, 0) /* the configuration has this gateway's settings */ \
    X(T, 5, FLAG, services_omitted, 0, 0)                                            \
    X(T, 6, U64, active_devices, 0, 0)                                               \
    X(T, 7, U64, expired_devices, 0, 0)                                              \
    X(T, 8, U64, connected_devices, 0, 0) /* with a handshake in the last 3 minutes */ \
    X(T, 9, U64, connections, 0, 0)                                                  \
    X(T, 10, U64, subnet_tunnels, 0, 0)                                              \
    X(T, 11, U64, refused_packets, 0, 0)                                             \
    X(T, 12, U64, limited_connections, 0, 0)                                         \
    X(T, 13, U64, dns_queries, 0, 0)                                                 \
    X(T, 14, U64, exit_devices, 0, 0)                                                \
    X(T, 15, U64, devices_without_exit, 0, 0) /* their exit node is granted, but does not answer */ \
    X(T, 16, FLAG, endpoint_unresolved, 0, 0)                                        \
    X(T, 17, FLAG, stalled, 0, 0) /* rap-net or WireGuard has left a request unanswered */ \
    X(T, 18, FLAG, delegated, 0, 0) /* see note_delegations in devices.c */ \
    X(T, 19, STR, problem, GATEWAY_ERROR_MAX_BYTES, 0) /* with which the process continues */ \
    X(T, 20, FLAG, excluded, 0, 0) /* the authorities give this node no devices; `problem` is set */
MSG_DECLARE(gateway_status, GATEWAY_STATUS_FIELDS)

/* `rap __gateway DATA-DIR`. Returns the exit code. */
int gateway_main(const char *data_dir);

#endif
