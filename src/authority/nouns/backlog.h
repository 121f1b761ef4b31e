/* Work that is too much for one log entry (decision 0198). From LEVEL_31 on, a command ends the rows that depend on an object, and
 * reviews leases and access requests, only up to a bound. It stores the rest in the table `backlog`. The leader then proposes
 * lease_expire until the table is empty, and each step acts in the name of the original command. */
#ifndef RAP_AUTHORITY_NOUN_BACKLOG_H
#define RAP_AUTHORITY_NOUN_BACKLOG_H

#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/references.h"

/* The state stores these numbers. Lower ones go first. */
enum backlog_task {
    BACKLOG_LEASES = 1,   /* fsm_lease_lost */
    BACKLOG_REQUESTS = 2, /* request_review */
    BACKLOG_OBJECT = 3,   /* fsm_references_resume */
    BACKLOG_ACCOUNTS = 4, /* fsm_unix_use_review */
};

/* Whether the command may end another row of a stepwise reference rule. */
bool fsm_backlog_has_room(struct fsm_ctx *x);
/* Leaves the remaining rows of the object's stepwise rules to later entries. The object's row must still exist. */
int fsm_backlog_add_object(struct fsm_ctx *x, enum object_kind kind, const struct reference_end *e);
/* Reviews these requests, leases or uses of personal accounts, and leaves those beyond the bound to later entries. It may reorder `ids`. */
int fsm_backlog_review(struct fsm_ctx *x, enum backlog_task task, struct node_ids *ids,
                       const char *reason);
/* Does the next part of the backlog. */
int fsm_backlog_step(struct fsm_ctx *x);

/* The functions below accept every level. */
/* Call before a lease is decided, because an approval that waits in the backlog may have lost its grant. Reviews the lease's own
 * request and the holder's approvals for the resource, if they wait. Returns 1 if the lease may have changed, 0 or an error. */
int fsm_backlog_review_approvals(struct fsm_ctx *x, const struct lease_row *lease);
bool backlog_is_pending(struct fsm *f);
bool backlog_has_task(struct fsm *f, enum backlog_task task);
int64_t backlog_count_jobs(struct fsm *f);
bool backlog_has_request(struct fsm *f, const struct uuid *request_id);
/* Finds an object that has ended, and to which rows may still refer. Returns 1, 0 or an error. */
struct backlog_object {
    char name[NAME_MAX_BYTES + 1], organization[ORGANIZATION_MAX_BYTES + 1];
};
int fsm_backlog_find_object(struct fsm_ctx *x, const char *id, struct backlog_object *ret);

#endif
