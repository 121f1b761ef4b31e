/* What the parts of an explanation share. */
#ifndef RAP_AUTHORITY_NOUN_EXPLAIN_IMPL_H
#define RAP_AUTHORITY_NOUN_EXPLAIN_IMPL_H

#include "authority/nouns/access/explain/explain.h"
#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/identity/device.h"
#include "authority/state/tenant_view.h"
#include "wire/messages/probe_msg.h"
#include "wire/personal_account.h"

/* A refused connection after which no connection succeeded. */
struct open_refusal {
    char user_id[UUID_TEXT_MAX], resource_id[UUID_TEXT_MAX];
    char reason[ERR_REASON_MAX + 1];
    char account[SSH_LOGIN_MAX_BYTES +
                 1]; /* that was denied; "": the connection itself was refused */
    int64_t at_ms;
    bool resource_changed; /* since then */
};

struct explanation {
    struct fsm *fsm;
    struct db *db;
    const struct explain_query *query;
    struct device_owner caller;
    /* The caller has a cluster-wide role. Other callers get no names of nodes, teams and grants. */
    bool sees_cluster;
    bool administers_cluster;
    bool about_caller;

    enum subject_kind kind;
    char subject_id[QUERY_FOUND_MAX], subject[NAME_MAX_BYTES + 1];
    char resource_id[QUERY_FOUND_MAX];    /* "": it does not exist, or is concealed */
    char resource[RESOURCE_TEXT_MAX + 1]; /* as a command takes it */
    char account[SSH_LOGIN_MAX_BYTES + 1];
    char unix_account[PERSONAL_NAME_MAX_BYTES + 1]; /* that the user has or would get */
    uint32_t unix_uid;                              /* 0: not assigned yet */

    char approved_grant_id[UUID_TEXT_MAX];
    struct access_question question;
    struct access_result result;
};

/* explain.c. As access_evaluate, also at level 30. */
int explain_evaluate(const struct explanation *e, const struct access_pair *pair,
                     const struct access_question *q, struct access_result *ret);
/* Whether the account of the question, or else a grant, has a name such as +me. */
bool explain_concerns_personal_account(const struct explanation *e);

/* explain_scope.c. Fills in the caller, the subject and the resource, or refuses the caller. */
int explain_find(struct explanation *e, const char *user, const char *resource, struct errmsg *em);
/* The same for the last open refusal of the user or of the resource, one of which is "". Also fills in the account. */
int explain_find_refused(struct explanation *e, const char *user, const char *resource,
                         struct errmsg *em);
/* Activates the caller's tenant view, unless the caller sees the cluster. Call tenant_view_end afterwards, even if this fails. */
int explain_view_begin(const struct explanation *e, struct tenant_view *view);

/* explain_obstacles.c. Writes the members obstacles, checks and connection: what can refuse a connection that the grants allow. */
int explain_put_obstacles(const struct explanation *e, struct mp_writer *w, struct mp_doc *d);

/* explain_checks.c */
struct connection_checks {
    char node_id[UUID_TEXT_MAX],
        node[NAME_MAX_BYTES + 1]; /* to ask; "": an obstacle is in the way */
    bool has_other_nodes, personal_account_works;
    struct probe_finding findings[PROBE_FINDINGS_MAX];
    size_t count;
    const char *omission; /* a sentence on what was not checked; NULL: nothing */
    char secret_path[PROBE_PATH_MAX + 1];
};
/* Prepares the probe, or reads its answer into `c`, whose first four members the caller has set. */
int explain_run_checks(const struct explanation *e, struct connection_checks *c);
enum probe_result explain_sum_checks(const struct explanation *e,
                                     const struct connection_checks *c);
void explain_describe_check(const struct explanation *e, const struct connection_checks *c,
                            const struct probe_finding *f, struct buf *out);
void explain_put_checks(const struct explanation *e, const struct connection_checks *c,
                        struct mp_writer *w);

struct obstacle_list {
    const struct explanation *e;
    struct db_stmt *resource;
    const char *node; /* that the next obstacles concern; NULL: none */
    struct mp_writer *w;
    uint32_t count;
    enum probe_result worst; /* what the obstacles mean for a connection */
    struct connection_checks checks;
};

/* explain_obstacles.c. Leaves l->worst unchanged. */
void explain_add_obstacle(struct obstacle_list *l, const char *reason, const char *detail);
/* explain_accounts.c. Adds the obstacles of personal accounts at the node in l->checks. Negative: an error. */
int explain_check_accounts(struct obstacle_list *l);

/* explain_intents.c. Finds the routing intent that most restricts the subject's connections to the resource. */
enum intent_effect {
    INTENT_NO_EFFECT,
    INTENT_LIMITS_PATHS,
    INTENT_BLOCKS_SOME_DEVICES,
    INTENT_BLOCKS
};
struct intent_finding {
    enum intent_effect effect;
    char name[NAME_MAX_BYTES + 1]; /* "": the caller may not see it */
};
int explain_find_intent(const struct explanation *e, struct intent_finding *ret);
/* The nodes at which the subject's connections enter the overlay, with the columns node_id, name and membership_status. The id is
 * "" if a device's node is unknown, or if the user has no device. */
struct db_stmt *explain_select_entry_nodes(const struct explanation *e);

/* explain_refusal.c. Finds the last open refusal of the subject and the resource, as far as they are filled in. Returns 1 or 0. */
int explain_last_refusal(const struct explanation *e, struct open_refusal *ret);
/* Writes it as a document, or null. */
int explain_put_refusal(const struct explanation *e, struct mp_writer *w);
/* The newest audit events after this sequence number are searched, so that the cost does not grow with the log. */
int64_t explain_first_event(const struct explanation *e);

/* explain_near_misses.c. Writes the list of the grants that would cover the resource after a change. */
int explain_put_near_misses(const struct explanation *e, struct mp_writer *w);
/* The columns id, name and external, if an identity provider or a peer decides the members: the teams that have a grant for the
 * resource. */
struct db_stmt *explain_select_teams(const struct explanation *e);
/* Returns 1 if a member of the team would be allowed. */
int explain_team_allows(const struct explanation *e, const char *team_id);

/* explain_commands.c. Writes the list of the commands that would change the verdict. */
int explain_put_commands(const struct explanation *e, struct mp_writer *w);
/* Appends a space and the word, quoted for a shell if it needs that. */
void explain_add_word(struct buf *command, const char *word);
#define EXPLAIN_COMMAND_MAX 2048

#endif
