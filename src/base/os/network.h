/* What libuv and socket.h lack for listeners and connections. A function that takes a libuv handle returns 0 or a libuv error. */
#ifndef RAP_BASE_OS_NETWORK_H
#define RAP_BASE_OS_NETWORK_H

#include "base/os/socket.h"

#include <uv.h>

/* Like os_socket, for an IPv4 listener whose address no other program can bind. */
int os_tcp_exclusive_socket(void);
/* Like uv_tcp_bind, but no other program can bind the same address. UV_EADDRINUSE also stands for a port that the system
 * reserves. */
int os_tcp_bind_exclusive(uv_tcp_t *tcp, const struct sockaddr_in *address);
/* Whether a loopback listener on this port takes connections that are meant for a server on all addresses. macOS and Windows let
 * both bind, in either order, and prefer the specific address. Linux refuses the second bind, so the result is false there. */
bool os_tcp_shadows_server(uint16_t port);
/* Binds a UNIX socket that only this user can connect to. It replaces the socket of a program that was killed. Windows returns
 * UV_ENOTSUP. */
int os_unix_bind_private(uv_pipe_t *pipe, const char *path);

/* Makes the socket unwritable while this many bytes are not sent yet. Does nothing on Windows, which sizes the send buffer by its
 * own estimate of the path. */
void os_tcp_limit_unsent(int fd, int bytes);
/* How many segments the connection has resent or received out of order. Only Linux reports them: elsewhere, it is 0. */
uint32_t os_tcp_repairs(int fd);
/* TCP stalls on a path that drops large packets without ICMP. Segments of this size pass an MTU of 1,084 bytes. */
#define TCP_SAFE_SEGMENT_BYTES 1024
/* Limits the segments of both directions, if it is called before the socket connects. Windows and macOS refuse the limit, and
 * rely on their own black hole detection. */
void os_tcp_limit_segments(int fd, int bytes);
/* Returns the number of written bytes that the peer would lose by a reset, or -1 if the system does not know it. */
int os_tcp_undelivered_bytes(int fd);

/* Finds the user who has the client's end of a connection within this host. Windows and macOS identify only this process's user.
 * -ERR_CLOSED: the client has closed its end, which has no user any more. -ERR_NOT_FOUND: the user is unknown. */
int os_tcp_client_user(const struct sockaddr_in *client, const struct sockaddr_in *server,
                       uid_t *ret_uid);
/* Linux only: the same, from the text of /proc/net/tcp. */
int os_tcp_client_user_in_table(const char *table, const struct sockaddr_in *client,
                                const struct sockaddr_in *server, uid_t *ret_uid);

/* Makes a UDP socket send each datagram whole or not at all. */
void os_forbid_fragments(int fd, int family);

#endif
