/* The resources that a user may use, in pages: a grant by label can cover every host of a fleet. */
#ifndef RAP_AUTHORITY_NOUNS_IDENTITY_USER_RESOURCES_H
#define RAP_AUTHORITY_NOUNS_IDENTITY_USER_RESOURCES_H

#include "authority/state/fsm.h"
#include "wire/mp.h"

/* The results of health checks, which are not in the state. */
struct check_source {
    /* Returns healthy, degraded, unhealthy or unknown. */
    const char *(*health)(void *data, const char *resource_id);
    void *data;
};

struct user_resources_query {
    const char *user_id, *device_id;
    const char *entry_node_id; /* "": the device's usual one */
    struct blob cursor; /* the previous page's `resources_cursor`; empty for the first page */
    int64_t now_ms;
    const struct check_source *checks; /* may be NULL */
};

/* Adds `resources`, sorted by name, and `resources_cursor` unless this is the last page. A page fits an access_answer. */
int user_resources_put(struct fsm *f, const struct user_resources_query *q, struct mp_writer *w,
                       struct mp_doc *d);

#endif
