/* A short connection of the node's own to the server of a user's connection. It uses that connection's IP address, because the
 * target's name may also stand for other servers.
 *
 *   secret ──> connect ──> [TLS] ──> login, with the node as its own client ──> commands ──> the server closes */
#ifndef RAP_AGENT_ACCESS_DATABASE_REQUEST_H
#define RAP_AGENT_ACCESS_DATABASE_REQUEST_H

#include "agent/access/database_connection.h"

struct database_request_options {
    const struct database_connection *connection; /* must stay valid until `done` */
    /* Appends the commands that follow the login, with database_request_put_sql. NULL: send a CancelRequest, without a login. */
    void (*put_commands)(void *data, uint16_t local_port, struct buf *out);
    /* Called once. With rc 0, the server has received the request and has closed the connection. Its answers are not read. */
    void (*done)(void *data, int rc, const struct errmsg *em);
    void *data;
};
void database_request_start(const struct database_request_options *options);
void database_request_put_sql(enum protocol_family family, const char *sql, struct buf *out);

#endif
