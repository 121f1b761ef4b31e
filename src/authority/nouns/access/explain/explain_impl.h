/* What the parts of an explanation share. */
#ifndef RAP_AUTHORITY_NOUN_EXPLAIN_IMPL_H
#define RAP_AUTHORITY_NOUN_EXPLAIN_IMPL_H

#include "authority/nouns/access/explain/explain.h"
#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/identity/device.h"
#include "authority/state/tenant_view.h"

struct explanation {
    struct fsm *fsm;
    struct db *db;
    const struct explain_query *query;
    struct device_owner caller;
    /* The caller has a cluster-wide role. Other callers get no names of nodes, teams and grants. */
    bool sees_cluster;
    bool about_caller;

    enum subject_kind kind;
    char subject_id[QUERY_FOUND_MAX], subject[NAME_MAX_BYTES + 1];
    char resource_id[QUERY_FOUND_MAX];    /* "": it does not exist, or is concealed */
    char resource[RESOURCE_TEXT_MAX + 1]; /* as a command takes it */
    char account[SSH_LOGIN_MAX_BYTES + 1];

    char approved_grant_id[UUID_TEXT_MAX];
    struct access_question question;
    struct access_result result;
};

/* explain_scope.c. Fills in the caller, the subject and the resource, or refuses the caller. */
int explain_find(struct explanation *e, const char *user, const char *resource, struct errmsg *em);
/* Activates the caller's tenant view, unless the caller sees the cluster. Call tenant_view_end afterwards, even if this fails. */
int explain_view_begin(const struct explanation *e, struct tenant_view *view);

/* explain_obstacles.c. Writes the list of what can refuse a connection that the grants allow. */
int explain_put_obstacles(const struct explanation *e, struct mp_writer *w);

/* explain_commands.c. Writes the list of the commands that would change the verdict. */
int explain_put_commands(const struct explanation *e, struct mp_writer *w);
/* Appends a space and the word, quoted for a shell if it needs that. */
void explain_add_word(struct buf *command, const char *word);
#define EXPLAIN_COMMAND_MAX 2048

#endif
