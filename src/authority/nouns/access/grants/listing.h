/* Decides all resources of a user, or all subjects of a resource, from level 30. */
#ifndef RAP_AUTHORITY_NOUN_LISTING_H
#define RAP_AUTHORITY_NOUN_LISTING_H

#include "authority/nouns/access/grants/candidates.h"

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
    char user_id[UUID_TEXT_MAX];                   /* "" unless the subject is a user */
    struct access_case facts;
    struct access_decision decision;
    struct listed_grant *grants; /* facts.count of them, sorted by ID */
};

struct access_listing {
    struct access_question question;
    const char *after_name, *after_id; /* "" to start; an empty ID includes the name */
    /* About how many entries the caller reads, so that no statement sorts many more. */
    uint32_t page_rows;
    /* Returns 0 to continue, 1 to stop, or an error. */
    int (*visit)(void *data, const struct access_entry *entry);
    void *data;
};

/* Both return 0 at the end of the list, 1 if the visitor stopped it, or an error. */
/* Visits the resources that a user's grants cover, sorted by name and ID. */
int access_each_resource(struct db *db, const char *user_id, const struct access_listing *listing);
/* Visits the subjects of a resource's grants, sorted by name, from after_name on. A team is replaced by its members. The other subjects
 * are called "node:NAME", "group:NAME" and "network:NAME", and each is decided by its own grants alone. The question
 * must assume presence, because a grant is read once for all subjects. */
int access_each_subject(struct db *db, const char *resource_id,
                        const struct access_listing *listing);

#endif
