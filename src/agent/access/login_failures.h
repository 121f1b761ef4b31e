/* The resources whose last login with this node's credential failed, for `rap doctor`. The list is kept in memory. */
#ifndef RAP_AGENT_ACCESS_LOGIN_FAILURES_H
#define RAP_AGENT_ACCESS_LOGIN_FAILURES_H

#include "wire/member_fault.h"
#include "wire/mp.h"

struct access;
struct session;

/* What a user's connection has shown about this node's ability to serve a resource. */
struct serving_outcome {
    enum member_fault fault; /* MEMBER_FAULT_NONE: the connection works */
    const char *cause;       /* with a fault: for the node's operator, as it may quote the target */
    bool with_secret;        /* the node logs in with the resource's secret */
    const char *role;        /* of a database login; may be NULL */
    struct blob secret; /* with MEMBER_FAULT_CREDENTIAL: the secret, or the role's line in it */
};
/* Replaces the entry of the session's resource, and passes the outcome to access_config.note_outcome. */
void login_failures_note(const struct session *s, const struct serving_outcome *outcome);
/* Whether the last login to the session's resource has just failed with this cause. */
bool login_failures_repeat(const struct session *s, const char *cause);
/* Adds the member `login_failures` to the node's status, unless the list is empty. */
void login_failures_put(const struct access *a, struct mp_writer *w, struct mp_doc *doc);
void login_failures_free(struct access *a);

#endif
