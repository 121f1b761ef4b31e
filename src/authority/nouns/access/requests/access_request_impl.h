/* What the files of access requests share. */
#ifndef RAP_AUTHORITY_NOUN_ACCESS_REQUEST_IMPL_H
#define RAP_AUTHORITY_NOUN_ACCESS_REQUEST_IMPL_H

#include "authority/nouns/access/grants/evaluate.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/requests/access_request.h"

enum access_relation {
    RELATION_REQUESTER,
    RELATION_REVIEWER,
    RELATION_ADMINISTRATOR,
    RELATION_ORGANIZATION_ADMIN,
    RELATION_AUDITOR,
};

/* The grant and the terms under which a request is created. */
struct request_terms {
    int64_t duration_ms;
    char grant_id[UUID_TEXT_MAX];
    char resource_id[UUID_TEXT_MAX];
    char account[SSH_LOGINS_MAX_BYTES + 1];
};

/* Why no grant fits, from the least to the most specific cause. */
enum mismatch {
    MISMATCH_RESOURCE,
    MISMATCH_ACCOUNT,
    MISMATCH_DEVICE,
    MISMATCH_RECORDING,
    MISMATCH_SCHEDULE,
    MISMATCH_DURATION
};

struct grant_search {
    struct request_terms terms;
    int64_t longest_ms;
    enum mismatch mismatch;
    char longest[32];
};

static inline int note_mismatch(struct grant_search *s, enum mismatch m)
{
    s->mismatch = m > s->mismatch ? m : s->mismatch;
    return 0;
}

int access_request_refuse_mismatch(struct fsm_ctx *x, const struct access_request_create *b,
                                   const struct grant_search *s, const char *name);
int access_request_refuse_ambiguous(struct fsm_ctx *x, const char *name);

/* A request, as its approver sees it. */
struct request_row {
    int64_t duration_ms;
    enum access_relation relation;
    bool has_lease;
    char id[UUID_TEXT_MAX];
    char user_id[UUID_TEXT_MAX];
    char resource_id[UUID_TEXT_MAX];
    char grant_id[UUID_TEXT_MAX];
    char account[SSH_LOGINS_MAX_BYTES + 1];
    char status[16];
    char duration[32];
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
int access_requests_end_each(struct fsm_ctx *x, const struct node_ids *ids, const char *cause);

/* Refuses a reason that could change how the text around it is displayed. */
int access_request_check_reason(struct fsm_ctx *x, struct blob reason);

#endif
