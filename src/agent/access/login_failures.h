/* The resources whose last login with this node's credential failed, for `rap doctor`. The list is kept in memory. */
#ifndef RAP_AGENT_ACCESS_LOGIN_FAILURES_H
#define RAP_AGENT_ACCESS_LOGIN_FAILURES_H

#include "wire/mp.h"

struct access;
struct session;

/* Replaces the entry of the session's resource. `cause` is NULL after a successful login. */
void login_failures_note(const struct session *s, const char *cause);
/* Whether the last login to the session's resource has just failed with this cause. */
bool login_failures_repeat(const struct session *s, const char *cause);
/* Adds the member `login_failures` to the node's status, unless the list is empty. */
void login_failures_put(const struct access *a, struct mp_writer *w, struct mp_doc *doc);
void login_failures_free(struct access *a);

#endif
