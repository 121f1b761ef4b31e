/* PostgreSQL's application_name, which shows a DBA the user and the session behind a shared role: "rap:ana 5d1c0e9b72af psql". */
#ifndef RAP_AGENT_CREDENTIAL_INJECTION_APPLICATION_NAME_H
#define RAP_AGENT_CREDENTIAL_INJECTION_APPLICATION_NAME_H

#include "base/buf.h"
#include "base/id.h"

#define APPLICATION_NAME_MAX 63 /* the server cuts a longer one */
#define APPLICATION_NAME_PREFIX "rap:"
#define APPLICATION_NAME_MESSAGE_MAX 1024

/* The result is printable ASCII. It has the end of the session's id, and as much of `client_name` as fits. */
void application_name_make(const char *user, const struct uuid *session_id, struct blob client_name,
                           char ret[APPLICATION_NAME_MAX + 1]);

/* Drivers such as pgjdbc set their name with a statement after the login. If `bytes` begins with a whole Query or Parse message that
 * has only such a statement, this appends a replacement to `out`, and returns the length of the original. Otherwise it returns 0.
 * Neither message is longer than APPLICATION_NAME_MESSAGE_MAX. */
size_t application_name_rewrite(const char *user, const struct uuid *session_id, struct blob bytes,
                                struct buf *out);

#endif
