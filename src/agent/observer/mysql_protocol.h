/* The parts of the MySQL and MariaDB client/server protocol that the login and the observer share. Names follow the vendors' manuals.
 *
 * A packet is a length of three bytes, a sequence number and a payload. A message continues in the next packet after a payload of
 * MYSQL_PAYLOAD_MAX bytes. Integers are little-endian. */
#ifndef RAP_AGENT_OBSERVER_MYSQL_PROTOCOL_H
#define RAP_AGENT_OBSERVER_MYSQL_PROTOCOL_H

#include "base/buf.h"
#include "base/cursor.h"

#define MYSQL_HEADER_BYTES 4
#define MYSQL_PAYLOAD_MAX 0xffffffu

/* The first byte of a server's message. */
#define MYSQL_OK 0x00
#define MYSQL_FILE_REQUEST 0xfb
#define MYSQL_EOF 0xfe
#define MYSQL_ERR 0xff
#define MYSQL_ACCESS_DENIED "\xff\x15\x04#28000" /* error 1045, before its text */

/* The first byte of a client's command. */
#define COM_QUIT 0x01
#define COM_INIT_DB 0x02
#define COM_QUERY 0x03
#define COM_PING 0x0e
#define COM_CHANGE_USER 0x11
#define COM_STMT_EXECUTE 0x17
#define COM_RESET_CONNECTION 0x1f
#define COM_STMT_BULK_EXECUTE 0xfa

#define CLIENT_MYSQL (UINT64_C(1) << 0) /* without it, a peer also sends bits 32 to 63 */
#define CLIENT_CONNECT_WITH_DB (UINT64_C(1) << 3)
#define CLIENT_COMPRESS (UINT64_C(1) << 5)
#define CLIENT_LOCAL_FILES (UINT64_C(1) << 7)
#define CLIENT_PROTOCOL_41 (UINT64_C(1) << 9)
#define CLIENT_SSL (UINT64_C(1) << 11)
#define CLIENT_SECURE_CONNECTION (UINT64_C(1) << 15)
#define CLIENT_PLUGIN_AUTH (UINT64_C(1) << 19)
#define CLIENT_CONNECT_ATTRS (UINT64_C(1) << 20)
#define CLIENT_PLUGIN_AUTH_LENENC_DATA (UINT64_C(1) << 21)
#define CLIENT_SESSION_TRACK (UINT64_C(1) << 23)
#define CLIENT_DEPRECATE_EOF (UINT64_C(1) << 24)
#define CLIENT_OPTIONAL_RESULTSET_METADATA (UINT64_C(1) << 25)
#define CLIENT_ZSTD_COMPRESSION (UINT64_C(1) << 26)
#define CLIENT_QUERY_ATTRIBUTES (UINT64_C(1) << 27)
#define MARIADB_CLIENT_PROGRESS (UINT64_C(1) << 32)
#define MARIADB_CLIENT_STMT_BULK_OPERATIONS (UINT64_C(1) << 34)
#define MARIADB_CLIENT_EXTENDED_METADATA (UINT64_C(1) << 35)
#define MARIADB_CLIENT_CACHE_METADATA (UINT64_C(1) << 36)
#define MARIADB_CLIENT_BULK_UNIT_RESULTS (UINT64_C(1) << 37)

/* The capabilities that the observer can follow. A capability that a later server adds may change the framing, so it is not offered. */
#define MYSQL_READABLE_CAPABILITIES                                                     \
    ((((CLIENT_QUERY_ATTRIBUTES << 1) - 1) &                                            \
      ~(CLIENT_COMPRESS | CLIENT_SSL | CLIENT_ZSTD_COMPRESSION)) |                      \
     MARIADB_CLIENT_PROGRESS | MARIADB_CLIENT_STMT_BULK_OPERATIONS |                    \
     MARIADB_CLIENT_EXTENDED_METADATA | MARIADB_CLIENT_CACHE_METADATA |                 \
     MARIADB_CLIENT_BULK_UNIT_RESULTS)

#define SERVER_MORE_RESULTS_EXISTS 0x0008
#define SERVER_STATUS_CURSOR_EXISTS 0x0040
#define SERVER_PS_OUT_PARAMS 0x1000
#define SERVER_SESSION_STATE_CHANGED 0x4000

/* A length-encoded integer, and a string that begins with one. */
uint64_t mysql_take_length(struct cursor *c);
struct blob mysql_take_string(struct cursor *c);
/* How many bytes follow the first byte of a length-encoded integer. -1: no integer begins with this byte. */
int mysql_length_bytes(uint8_t first);

/* Each appends a message that fits into one packet. */
void mysql_put_message(struct buf *out, uint8_t sequence, struct blob head, struct blob rest);
void mysql_put_command(struct buf *out, uint8_t code, const char *argument);

#endif
