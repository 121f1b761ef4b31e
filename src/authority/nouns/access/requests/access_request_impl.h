/* What the files of access requests share. */
#ifndef RAP_AUTHORITY_NOUN_ACCESS_REQUEST_IMPL_H
#define RAP_AUTHORITY_NOUN_ACCESS_REQUEST_IMPL_H

#include "authority/nouns/access/grants/evaluate.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/requests/access_request.h"

/* SQL: whether resource r is the one that the text names. */
#define SQL_RESOURCE_IS_NAMED(text) \
    "lower(" text ") IN (r.id, r.name, r.organization_id || '/' || r.name)"

enum access_relation {
    RELATION_REQUESTER,
    RELATION_REVIEWER,
    RELATION_ADMINISTRATOR,
    RELATION_ORGANIZATION_ADMIN,
    RELATION_AUDITOR,
};

/* Finds the request that the text names among those that the viewer may see. -ERR_NOT_FOUND, -ERR_AMBIGUOUS. */
int access_request_find(struct db *db, const struct access_viewer *viewer, const char *text,
                        char ret_id[UUID_TEXT_MAX], enum access_relation *ret_relation,
                        struct errmsg *em);
/* Makes the request, as the caller sees it, the result of the command. */
int access_request_put_result(struct fsm_ctx *x, const char *id);

int access_request_audit(struct fsm_ctx *x, const char *event, const char *id, struct blob comment);
/* Records the caller's approval. */
int access_request_mark_approved(struct fsm_ctx *x, const char *id, int64_t until_ms,
                                 struct blob reason);
/* The caller ends an open request with this status, and the request's lease or temporary grant ends too. */
int access_request_close(struct fsm_ctx *x, const char *id, const char *status, struct blob reason);

/* Refuses a reason that could change how the text around it is displayed. */
int access_request_check_reason(struct fsm_ctx *x, struct blob reason);

#endif
