/* Applies the filters of audit_facts.h to the state: to the rows of a query, and to the list of archive segments. */
#ifndef RAP_AUTHORITY_AUDIT_SELECT_H
#define RAP_AUTHORITY_AUDIT_SELECT_H

#include "authority/state/audit_facts.h"
#include "authority/state/query.h"

/* A condition on the event `e`. Bind its parameter with audit_selection_bind. */
#define AUDIT_SELECTED(parameter)                                                               \
    "audit_selected(" parameter ", e.organization_id, e.actor_kind, e.actor_id, e.event_type,"  \
    " e.subject_type, e.subject_id, e.details, e.created_at)"

struct audit_selection {
    struct audit_filter filter;
    struct buf open_sessions;
    int64_t scan_from_ms; /* no earlier event can match */
};

/* Reads `since` and `until`. The output of an absent one is unchanged. */
int query_period(const struct query_args *args, int64_t *ret_since_ms, int64_t *ret_until_ms,
                 struct errmsg *em);

/* Registers the SQL function behind AUDIT_SELECTED. */
void audit_select_register(struct db *db);

/* Reads the filters of a query. Call audit_selection_fini afterwards, even if this fails. */
int audit_selection_init(struct audit_selection *s, struct db *db, const struct query_args *args,
                         struct errmsg *em);
void audit_selection_fini(struct audit_selection *s);
/* `s` must stay valid until db_done. */
void audit_selection_bind(struct audit_selection *s, struct db_stmt *st);
/* Whether the times of an archive segment allow a match. The log's time can move backwards, so segments are not sorted by time. */
bool audit_selection_needs_segment(const struct audit_selection *s, struct fsm *f, uint64_t number);

/* Writes the event that the statement is at, with its facts. */
void audit_put_event(struct db_stmt *st, struct mp_writer *w);

#endif
