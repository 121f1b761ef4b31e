/* The POSIX build includes this header before each file of the client. It gives socket addresses the layout of macOS: a length
 * byte, and then a family of one byte. All other fields have the same offsets on both systems.
 *
 * The kernel and the libraries keep Linux's layout, so each function that takes or returns an address is replaced by one of this
 * folder. A function that is missing here sees an invalid family, and fails. */
#ifndef RAP_TESTS_MACOS_MODEL_LAYOUT_H
#define RAP_TESTS_MACOS_MODEL_LAYOUT_H

/* These definitions take the place of glibc's bits/sockaddr.h. */
#define _BITS_SOCKADDR_H 1
typedef unsigned char sa_family_t;
#define __SOCKADDR_COMMON(prefix) \
    unsigned char prefix##len;    \
    sa_family_t prefix##family
#define __SOCKADDR_COMMON_SIZE 2
#define _SS_SIZE 128

#define MACOS_PRAGMA(text) _Pragma(#text)
#define MACOS_REPLACES(name) MACOS_PRAGMA(redefine_extname name macos_##name)

/* kernel.c, which also defines connect */
MACOS_REPLACES(bind)
MACOS_REPLACES(listen)
MACOS_REPLACES(sendto)
MACOS_REPLACES(uv_listen)
MACOS_REPLACES(uv_tcp_bind)

/* addresses.c */
MACOS_REPLACES(curl_easy_setopt)
MACOS_REPLACES(getaddrinfo)
MACOS_REPLACES(getifaddrs)
MACOS_REPLACES(getnameinfo)
MACOS_REPLACES(getpeername)
MACOS_REPLACES(getsockname)
MACOS_REPLACES(recvfrom)
MACOS_REPLACES(uv_getaddrinfo)
MACOS_REPLACES(uv_interface_addresses)
MACOS_REPLACES(uv_tcp_getpeername)
MACOS_REPLACES(uv_tcp_getsockname)

/* quic.c */
MACOS_REPLACES(ngtcp2_conn_client_new_versioned)
MACOS_REPLACES(ngtcp2_conn_get_path)
MACOS_REPLACES(ngtcp2_conn_initiate_immediate_migration)
MACOS_REPLACES(ngtcp2_conn_initiate_migration)
MACOS_REPLACES(ngtcp2_conn_read_pkt_versioned)
MACOS_REPLACES(ngtcp2_conn_server_new_versioned)
MACOS_REPLACES(ngtcp2_conn_write_connection_close_versioned)
MACOS_REPLACES(ngtcp2_conn_writev_datagram_versioned)
MACOS_REPLACES(ngtcp2_conn_writev_stream_versioned)
MACOS_REPLACES(ngtcp2_crypto_generate_retry_token2)
MACOS_REPLACES(ngtcp2_crypto_verify_retry_token2)

#endif
