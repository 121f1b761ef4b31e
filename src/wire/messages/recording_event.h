/* The events of a database or Kubernetes session. Each is the data of one line of kind 'e' in the session's recording:
 *
 *     CONNECTION VERB NAME TEXT
 *
 * Single spaces separate the fields, and empty fields at the end are omitted. Only TEXT may contain spaces. A backslash, a NUL, a byte
 * that is not UTF-8, and a space in NAME are written as \xNN.
 *
 * The serving node writes the events as the messages pass, and keeps no table of statements. A client may send many requests before
 * the first answer, so a reader matches requests and answers by their order within a connection. A request that the server has not
 * confirmed changes no prepared statement or portal. */
#ifndef RAP_WIRE_RECORDING_EVENT_H
#define RAP_WIRE_RECORDING_EVENT_H

#include "base/buf.h"

#define EVENT_NAME_MAX 256  /* bytes before escaping, as the next */
#define EVENT_TEXT_MAX 4096 /* a longer text begins in EVENT_PART lines */
#define EVENT_PARAMETER_MAX 256

enum event_verb {
    EVENT_OPEN,  /* NAME: the role. TEXT: the database, or the Kubernetes groups */
    EVENT_CLOSE, /* requests without an answer have an unknown result */
    EVENT_PART,  /* TEXT: the beginning of the TEXT of the connection's next request */

    /* Requests of the client. */
    EVENT_QUERY, /* TEXT runs. Any number of results or an error answer it, and then EVENT_READY */
    EVENT_PREPARE,   /* TEXT is to be the statement NAME. EVENT_PREPARED or an error answers it */
    EVENT_PARAMETER, /* a value for the next EVENT_BIND, EVENT_RUN or EVENT_QUERY. NAME: "text", "hex" or "null", with "+" if TEXT is cut */
    EVENT_DIGEST, /* follows a parameter that is cut. NAME: the length of the whole value. TEXT: its SHA-256 */
    EVENT_TYPES, /* TEXT: PostgreSQL's type OIDs for the parameters of the next EVENT_PREPARE. NAME: "+" if the list continues */
    EVENT_DESCRIBE, /* asks for the types of the statement NAME. EVENT_DESCRIBED or an error answers it */
    EVENT_BIND, /* the portal NAME is to run the statement TEXT. EVENT_BOUND or an error answers it */
    EVENT_EXECUTE, /* the portal NAME runs. One result or an error answers it */
    EVENT_SYNC, /* EVENT_READY answers it. After an error, PostgreSQL skips all requests up to here */
    EVENT_RUN, /* the MySQL statement NAME runs, or without NAME the one that was prepared last. It is answered like EVENT_QUERY */
    EVENT_REQUEST, /* NAME: the HTTP method. TEXT: the path with its query. EVENT_RESPONSE answers it */

    /* Answers of the server. */
    EVENT_PREPARED,  /* NAME: the id that MySQL gives the statement */
    EVENT_DESCRIBED, /* NAME and TEXT are as in EVENT_TYPES */
    EVENT_BOUND,
    EVENT_RESULT, /* NAME: the number of rows, if it is known. TEXT: the command tag */
    EVENT_ERROR,  /* NAME: the SQLSTATE. The message is omitted, because it may quote data */
    EVENT_READY,
    EVENT_DATABASE, /* TEXT is the current database from here on */
    EVENT_RESPONSE, /* NAME: the HTTP status. TEXT: the Audit-Id */
    EVENT_VERBS_COUNT,
};

struct recording_event {
    uint64_t connection;
    enum event_verb verb;
    struct blob name, text; /* without escapes */
};

#define EVENT_LINE_MAX (4 * (EVENT_NAME_MAX + EVENT_TEXT_MAX) + 64)
void recording_event_put(const struct recording_event *e, struct buf *out);
/* The fields of `ret` point into `memory`, which is cleared first. -ERR_UNSUPPORTED: the verb is unknown. -ERR_MALFORMED. */
int recording_event_parse(struct blob line, struct buf *memory, struct recording_event *ret);

#endif
