/* MySQL's connection attributes, which show a DBA the user and the session behind a shared account. */
#ifndef RAP_AGENT_CREDENTIAL_INJECTION_MYSQL_ATTRIBUTES_H
#define RAP_AGENT_CREDENTIAL_INJECTION_MYSQL_ATTRIBUTES_H

#include "base/buf.h"
#include "base/id.h"

#define MYSQL_ATTRIBUTES_MAX 65535 /* a server refuses a login with more */
#define MYSQL_ATTRIBUTES_FIELD_MAX (3 + MYSQL_ATTRIBUTES_MAX)

/* Appends the last field of a login. It has rap_user and rap_session unless `user` is NULL, and then those of the client's names and values that are well
 * formed, fit, and do not begin with "rap_". */
void mysql_attributes_put(const char *user, const struct uuid *session_id, struct blob from_client,
                          struct buf *out);

#endif
