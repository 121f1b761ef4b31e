/* The steps in which replicas apply the access rule. A released log must replay to the same state, so the rules of the levels up to 30
 * remain in replay/level_30/. access_rule_set is the only place that chooses between them and the evaluator (grants/evaluate.h). */
#ifndef RAP_AUTHORITY_NOUN_RULE_SET_H
#define RAP_AUTHORITY_NOUN_RULE_SET_H

#include "authority/nouns/node_config/told.h"
#include "wire/messages/access_msg.h"

/* The parties of a lease. For a node's own lease, user and device are "". */
struct lease_holder {
    char user[UUID_TEXT_MAX], device[UUID_TEXT_MAX];
    char entry[UUID_TEXT_MAX], resource[UUID_TEXT_MAX];
};

struct lease_row {
    char id[UUID_TEXT_MAX]; /* "": there is no lease yet */
    char grant_id[UUID_TEXT_MAX];
    struct lease_holder holder;
    int64_t expires_at_ms;
    bool pending;
};

enum lease_refusal {
    LEASE_GRANTED,
    LEASE_NO_GRANT,
    LEASE_OUTSIDE_HOURS,
    LEASE_OTHER_ORGANIZATION,
    LEASE_NEEDS_RECORDING, /* which only a browser session has */
    LEASE_CANNOT_RECORD,
    LEASE_NEEDS_BROWSER, /* to restrict the clipboard */
    LEASE_ROLES_ON_LIMITED_DEVICE,
    LEASE_UNCONFIRMED,
    LEASE_CANNOT_CONFIRM,
    LEASE_DEVICE_UNAPPROVED,
};

#define LEASE_TERMS_MAX_BYTES (LEASE_RULES_MAX_BYTES + 512)

/* What a lease that is issued now would be. */
struct lease_offer {
    enum lease_refusal refusal;
    char grant_id[UUID_TEXT_MAX];
    int64_t until_ms;
    bool needs_approval;
    bool replaces; /* the open sessions may be unrecorded, so the present lease must end */
    /* From level 31: */
    bool approved;         /* the lease keeps its approval */
    bool has_window;       /* a grant of the lease has --confirm */
    bool has_own_account;  /* a grant of the lease has +me */
    int64_t grant_ends_ms; /* of the grant or its approval; 0: never */
    /* With LEASE_DEVICE_UNAPPROVED: the node to approve, or "" if the device cannot be approved. */
    char unapproved_node[NAME_MAX_BYTES + 1];
    size_t terms_len;
    uint8_t terms[LEASE_TERMS_MAX_BYTES];
};

/* How much of its leases' lists of grants a node's configuration has room for. */
enum lease_rules_scope {
    LEASE_RULES_ALL,
    LEASE_RULES_OWN_GRANT, /* only the access rules or roles of the grant under which each lease was issued */
    LEASE_RULES_NONE,
};

/* One lease in a node's configuration. */
struct lease_cut {
    struct db *state;
    unsigned level;
    const char *id;
    struct blob terms; /* the column of that name */
    enum lease_rules_scope scope;
    bool begins, serves; /* the node is its entry node, or a serving node */
    struct buf *memory;  /* for the strings and lists of the result */
};

/* The changes for which level 30 has a query that revokes. */
enum revocation_kind {
    REVOKE_LEFT_TEAM,     /* id: the user; other_id: the team */
    REVOKE_LEFT_GROUP,    /* id: the node; other_id: its new group, or "" */
    REVOKE_LEFT_POOL,     /* id: the node; other_id: the pool */
    REVOKE_RELABELLED,    /* id: the resource */
    REVOKE_GRANT_EDITED,  /* id: the grant */
    REVOKE_GRANT_DELETED, /* id: the grant, whose row still exists; other_id: the reason */
    REVOKE_APPROVED,      /* id: the new temporary grant */
};
struct revocation {
    enum revocation_kind kind;
    const char *id, *other_id;
    bool had_approval, had_must_record; /* of an edited grant */
};

struct request_row;
struct request_terms;

struct access_rule_set {
    int (*offer)(struct fsm_ctx *x, const struct lease_row *lease, struct lease_offer *ret);
    /* The same for a pending lease that is approved until until_ms at the latest. */
    int (*offer_approved)(struct fsm_ctx *x, const struct lease_row *lease, int64_t until_ms,
                          struct lease_offer *ret);
    /* The lease's grant is gone. Returns 1 if the lease continues, and 0 if the caller must end it. */
    int (*keep_lease)(struct fsm_ctx *x, const struct lease_row *lease);
    /* The requests of the leases in the statement's column id have ended. Takes over the statement. */
    int (*end_approvals)(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
    /* Fills in max_session_ms, record, ssh_record, clipboard_shut, the accounts and the grants. Returns 1 if the lease has access rules. */
    int (*cut_lease)(const struct lease_cut *c, struct config_lease *ret);
    /* NULL from level 31, where `review` also decides the leases again. */
    int (*revoke)(struct fsm_ctx *x, const struct revocation *r);
    int (*review)(struct fsm_ctx *x, struct told_mark since);

    /* Access requests. */
    /* Finds the grant and the terms of a user's new request, or refuses. */
    int (*request_terms)(struct fsm_ctx *x, const struct access_request_create *b,
                         struct request_terms *ret);
    int (*insert_lease_request)(struct fsm_ctx *x, const char *lease_id);
    /* Returns 1 if the caller can approve the request under a grant that is valid now. That grant becomes the request's. */
    int (*choose_parent)(struct fsm_ctx *x, const struct request_row *r, int64_t *ret_ends_ms);
    /* The grant of the requests in the statement's column id is gone. Takes over the statement. */
    int (*requests_lose_grant)(struct fsm_ctx *x, struct db_stmt *ids, const char *cause);
    /* Whether the caller, an organization administrator, could grant what the pending lease opens, or all that the user has. */
    int (*could_grant_lease)(struct fsm_ctx *x, const char *lease_id, bool *ret);
    int (*could_grant_user)(struct fsm_ctx *x, const char *user_id, bool *ret);
};

const struct access_rule_set *access_rule_set(unsigned level);

int access_revoke(struct fsm_ctx *x, const struct revocation *r);
/* After each command that succeeds: ends the requests and leases that its changes no longer allow. */
int access_review(struct fsm_ctx *x, struct told_mark since);
/* From level 31, the same at the end of a plan, whose limit includes the resulting audit events. */
int access_review_plan(struct fsm_ctx *x, struct told_mark since);

#endif
