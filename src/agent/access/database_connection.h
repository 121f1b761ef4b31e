/* A connection to PostgreSQL, MySQL or MariaDB on which this node has logged in for a user.
 *
 * A server finishes and commits a statement even if its client has gone. The connection therefore outlives its stream: it keeps a
 * duplicate of the socket until database_cancel.c has stopped the statement. */
#ifndef RAP_AGENT_ACCESS_DATABASE_CONNECTION_H
#define RAP_AGENT_ACCESS_DATABASE_CONNECTION_H

#include "agent/access/egress_impl.h"
#include "agent/observer/mysql_guard.h"
#include "agent/observer/postgres_activity.h"

#define DATABASE_SAVED_MAX_BYTES (2u << 20)

/* What the node needs to log in to the same server again, with the same account. */
struct database_login {
    enum protocol_family family;
    struct addr address;
    char protocol[PROTOCOL_MAX_BYTES + 1];
    char credential[RESOURCE_REF_MAX_BYTES + 1], target[RESOURCE_REF_MAX_BYTES + 1];
    char role[SSH_LOGIN_MAX_BYTES + 1]; /* of the grant; "": the default role */
    char account[MYSQL_NAME_MAX + 1];
    char database[MYSQL_NAME_MAX + 1]; /* PostgreSQL only */
    bool requires_tls;
    /* USER:PASSWORD from a secrets program, which may issue another account each time. Empty: the secret is read again. */
    struct buf secret;
};

struct database_connection {
    struct session *session;
    struct database_login login;
    int socket; /* a duplicate of the stream's, or -1 */
    uint16_t local_port;
    uint32_t mysql_id;
    struct mysql_guard *mysql; /* NULL for PostgreSQL */
    struct postgres_activity postgres;
    struct buf from_client; /* the bytes from `passed` on are waiting */
    size_t passed;
    uint64_t busy_since_ms, client_left_ms; /* monotonic */
    bool is_inspecting;                     /* the duct is in the middle of a read */
};

/* Takes over from a login that has succeeded, before duct_attach. May end the duct. */
void database_connection_open(struct signing *g);
/* Passes on what the client has sent. This function and the next two ignore streams of other protocols. */
void database_connection_resume(struct stream *st);
void database_connection_tick(struct stream *st, uint64_t now_ms);
/* The stream's duct has ended with `rc`. */
void database_connection_end(struct stream *st, int rc);
/* For the next process. Saving returns -ERR_BUSY if that process could not continue. Restore before duct_attach. */
int database_connection_save(const struct stream *st, struct buf *out);
int database_connection_restore(struct stream *st, struct blob saved);

/* Returns false if the client must not receive the bytes. */
bool database_connection_from_server(struct database_connection *c, struct blob bytes);
bool database_connection_is_busy(const struct database_connection *c);
/* The server's process id or connection id. */
uint32_t database_connection_id(const struct database_connection *c);
void database_connection_free(struct database_connection *c);

/* database_cancel.c: takes the connection, and closes it when its statement has stopped. The session stays open until then. */
void database_cancel(struct database_connection *c);

#endif
