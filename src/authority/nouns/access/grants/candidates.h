/* Loads the input of access_decide from the state, from level 30. SQL only finds the grants that select a resource. It never reads
 * their terms to decide anything. */
#ifndef RAP_AUTHORITY_NOUN_CANDIDATES_H
#define RAP_AUTHORITY_NOUN_CANDIDATES_H

#include "authority/nouns/access/grants/evaluate.h"
#include "base/db.h"

enum subject_kind {
    SUBJECT_USER, /* has the user's own grants and those of the user's teams */
    SUBJECT_TEAM, /* represents a member who has no other grant */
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
/* The same, except that an entry_node_id of "" means the device's usual entry node. */
int access_device_load_own(struct db *db, const char *device_id, const char *entry_node_id,
                           struct access_device *ret);
/* The name of the node whose approval would admit the device. It is "" for a device that cannot be approved. */
int access_device_name_node(struct db *db, const struct access_device *device,
                            char ret[NAME_MAX_BYTES + 1]);

/* The column id: the resources, from first_id on and sorted, for which a user has a grant that requires approval. `named` is NULL for
 * all, or NAME, ORGANIZATION/NAME or an id. */
struct db_stmt *access_select_requestable(struct db *db, const char *user_id, const char *named,
                                          const char *first_id);
/* Only the sshd of a serving node itself asks that node about a login. */
bool is_on_serving_node(struct blob target);

#endif
