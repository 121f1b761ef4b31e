/* The observer of a PostgreSQL connection, from AuthenticationOk on ("Message Formats" in PostgreSQL's manual). It records requests
 * and their results, but neither rows nor the data of COPY.
 *
 * During COPY FROM STDIN the server ignores Sync, and the traffic does not show how many it has ignored before an error. The observer
 * therefore records only a Sync that follows a message of the extended protocol, and only a ReadyForQuery that follows an answer. */
#ifndef RAP_AGENT_OBSERVER_POSTGRES_H
#define RAP_AGENT_OBSERVER_POSTGRES_H

#include "agent/observer/observer.h"

/* The server ignores the rest of a longer name of a role, database, prepared statement or portal. */
#define POSTGRES_NAME_MAX 63

struct postgres_login {
    struct blob user, database;
    struct blob settings; /* of the startup message, as text; may be empty */
};

/* Adds EVENT_OPEN. The settings follow as a query, which the end of the login answers. */
struct observer *postgres_observer_new(struct transcript *transcript,
                                       const struct postgres_login *login);

#endif
