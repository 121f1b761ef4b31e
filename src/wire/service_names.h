/* The local sockets behind service names (NAME.rap), and their messages. This header needs only the C library,
 * because rap-net and the NSS module include it too. */
#ifndef RAP_WIRE_SERVICE_NAMES_H
#define RAP_WIRE_SERVICE_NAMES_H

#define NAMES_DOMAIN "rap"
#define NAMES_NETWORK 0x7f800000u /* 127.128.0.0/9 holds the addresses of all services */
#define NAMES_NETWORK_BITS 9

/* The exit code of bind-low if the kernel refuses its socket filter. Its other exit codes are errno values too. */
#define NAMES_BIND_LOW_NO_FILTER ENOPROTOOPT

/* A stream socket of the root handler that switches the caller's unit rap-names@UID.service. The caller sends one of
 * these bytes, and the handler closes the connection when systemd has finished. */
#define NAMES_ENABLE_SOCKET "/run/rap-names-enable.sock"
#define NAMES_ENABLE 'e'
#define NAMES_DISABLE 'd'

/* The directory of that unit, for a uid. Its stream socket NAMES_SOCKET answers a line with a name by a line with an
 * address or "-". A user without the unit has that socket in ~/.config/rap. */
#define NAMES_UNIT_DIRECTORY "/run/rap-names-%lu"
#define NAMES_SOCKET "names.sock"

/* A sequenced-packet socket of `rap-net --names`. Its first message carries the caller's sockets, in the order of
 * enum names_socket. The last is missing on a host without IPv6. A new connection replaces the same user's previous
 * one, and is closed if that one has unread messages. Each request starts with one of these bytes:
 *
 *   NAMES_SET   followed by all services of the user: each is an address and a port, in network byte order. Port 0
 *               only reserves the address. The reply is the byte NAMES_OK.
 *   NAMES_HOSTS followed by host names of the user's clusters, separated by spaces. The rules do not block
 *               rap.SEARCH-DOMAIN if such a host is below it. There is no reply.
 *   NAMES_END   the user has no names any more. There is no reply.
 *
 * rap-net closes the connection after any other request. */
#define NAMES_RULES_SOCKET "/run/rap-names/rules.sock"
#define NAMES_SET 's'
#define NAMES_HOSTS 'h'
#define NAMES_END 'x'
#define NAMES_OK 'k'
#define NAMES_SERVICE_BYTES 6
#define NAMES_SERVICES_MAX 4096
#define NAMES_HOSTS_MAX_BYTES 2048
#define NAMES_REQUEST_MAX (1 + NAMES_SERVICE_BYTES * NAMES_SERVICES_MAX)

enum names_socket { NAMES_TCP, NAMES_UDP4, NAMES_UDP6, NAMES_SOCKETS };

#endif
