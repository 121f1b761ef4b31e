/* Keeps a MySQL or MariaDB connection in the account of its login, whether or not it is recorded. It performs no I/O.
 *
 * The server never receives COM_CHANGE_USER. For the same user, the guard sends commands that reset the connection, and any other
 * user closes it. The guard relies on an observer to distinguish commands from uploaded files. */
#ifndef RAP_AGENT_OBSERVER_MYSQL_GUARD_H
#define RAP_AGENT_OBSERVER_MYSQL_GUARD_H

#include "agent/observer/observer.h"

#define MYSQL_NAME_MAX 512 /* of a user or a database: 128 characters */

struct mysql_guard;

struct mysql_guard_login {
    uint64_t capabilities;
    struct blob account;       /* at the server */
    struct blob client_user;   /* the name that the client gave */
    struct observer *observer; /* of a recorded connection, or NULL; the guard takes it */
};
struct mysql_guard *mysql_guard_new(const struct mysql_guard_login *login);
void mysql_guard_free(struct mysql_guard *g);

/* At most one of the first three members is set. The blobs are valid until the next call. */
struct mysql_guard_step {
    size_t passed;         /* bytes at the front that go to the server */
    size_t dropped;        /* bytes at the front that the guard has consumed */
    struct blob to_server; /* a command of the guard's own */
    struct blob to_client; /* with a refusal: the same text as an error packet; may be empty */
};
/* Decides about the client's bytes that have neither passed nor been dropped, of which there may be none. Call it whenever either
 * side has sent something, and repeat it until the step is empty. */
struct mysql_guard_step mysql_guard_next(struct mysql_guard *g, struct blob waiting);
/* Returns false if the bytes answer a command of the guard, and the client must not receive them. */
bool mysql_guard_from_server(struct mysql_guard *g, struct blob bytes);
/* NULL, or a message for the user. The connection must then close before the current bytes pass. */
const char *mysql_guard_refusal(const struct mysql_guard *g);

/* Whether the server may be running a statement. */
bool mysql_guard_is_busy(const struct mysql_guard *g);
/* The transcript has closed. Only the server's bytes may follow. */
void mysql_guard_stop_recording(struct mysql_guard *g);

/* For the next process of this node. Saving returns -ERR_BUSY in the middle of a command, a file or a reset. Restoring returns NULL
 * if the bytes are malformed. */
int mysql_guard_save(const struct mysql_guard *g, struct buf *out);
struct mysql_guard *mysql_guard_restore(struct blob saved);

#endif
