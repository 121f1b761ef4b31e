/* Loads the input of access_decide from the state, from level 30. SQL only finds the grants that cover a resource. It never reads
 * their terms to decide anything. */
#ifndef RAP_AUTHORITY_NOUN_CANDIDATES_H
#define RAP_AUTHORITY_NOUN_CANDIDATES_H

#include "authority/nouns/access/grants/evaluate.h"
#include "base/db.h"

enum subject_kind {
    SUBJECT_USER, /* has the user's own grants and those of the user's teams */
    SUBJECT_TEAM, /* stands for a member who has no other grant */
    SUBJECT_NODE, /* has the node's own grants, and those of its group and of the subnets that it routes */
};
/* The own account of SUBJECT_TEAM. */
#define ACCOUNT_OF_MEMBER "$USER"

/* One case with its decision, and the memory of both. */
struct access_result {
    struct access_case facts;
    struct access_decision decision;
    struct access_grant *grants;
    size_t capacity;
};

struct access_pair {
    enum subject_kind kind;
    const char *subject_id, *resource_id;
};

/* A subject or resource that does not exist has no grants. Call access_result_fini afterwards, also after a failure. */
int access_evaluate(struct db *db, const struct access_pair *pair, const struct access_question *q,
                    struct access_result *ret);
void access_result_fini(struct access_result *r);

/* The limits of this device when it enters at this node. device_id is "" for the node's own key. */
int access_device_load(struct db *db, const char *device_id, const char *entry_node_id,
                       struct access_device *ret);

/* The column id: the resources, from first_id on and sorted, for which a user has a grant that requires approval. `named` is NULL for
 * all, or NAME, ORGANIZATION/NAME or an id. */
struct db_stmt *access_select_requestable(struct db *db, const char *user_id, const char *named,
                                          const char *first_id);

/* --- listings --- */

/* No string is NULL, and "" stands for a value that is not set. */
struct listed_grant {
    const struct grant_part *part;
    const char *name, *subject_kind, *team_name;
    const char *selected_by; /* the pattern and the labels */
    const char *max_session; /* as users type it */
};

/* One subject and one resource with at least one grant, which may have expired. It is valid during the visit. */
struct access_entry {
    char name[sizeof "network:" + NAME_MAX_BYTES]; /* of the resource, or of the subject */
    char protocol[PROTOCOL_MAX_BYTES + 1];         /* only in a list of resources */
    char user_id[UUID_TEXT_MAX];                   /* "" unless the subject is a user */
    struct access_case facts;
    struct access_decision decision;
    struct listed_grant *grants; /* facts.count of them, sorted by ID */
};

struct access_listing {
    struct access_question question;
    const char *after_name, *after_id; /* "" to start; an empty ID includes the name */
    uint32_t
        page_rows; /* about how many entries the caller reads, so that no statement sorts many more */
    /* Returns 0 to continue, 1 to stop, or an error. */
    int (*visit)(void *data, const struct access_entry *entry);
    void *data;
};

/* Both return 0 at the end of the list, 1 if the visitor stopped it, or an error. */
/* Visits the resources that a user's grants cover, sorted by name and ID. */
int access_each_resource(struct db *db, const char *user_id, const struct access_listing *listing);
/* Visits the subjects of a resource's grants, sorted by name, from after_name on. A team is replaced by its members. The other subjects
 * are called "node:NAME", "group:NAME" and "network:NAME", and each is decided by its own grants alone. */
int access_each_subject(struct db *db, const char *resource_id,
                        const struct access_listing *listing);

#endif
