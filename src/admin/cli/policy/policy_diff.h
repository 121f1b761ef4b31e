/* Compares policy files with the objects of a cluster, applies the rules of ownership, and encodes the plan. */
#ifndef RAP_ADMIN_CLI_POLICY_DIFF_H
#define RAP_ADMIN_CLI_POLICY_DIFF_H

#include "admin/cli/policy/policy_file.h"
#include "admin/cli/policy/policy_requests.h"
#include "pki/pki.h"

struct policy_options {
    int64_t now_ms;
    bool prune, disown, adopt, overwrite, replace, strict;
};

enum policy_action {
    ACTION_CREATE,
    ACTION_UPDATE,
    ACTION_REPLACE,
    ACTION_DELETE,
    ACTION_ADOPT,
    ACTION_DISOWN,
    ACTION_ACCEPT, /* The files agree with a manual change, an upgrade or an expiry, so only the record changes. */
};

struct policy_difference {
    const struct policy_object *current, *wanted; /* NULL: there is none */
    char *
        teams; /* the set of teams outside every policy that a deleted user leaves, or that another user rejoins */
    enum policy_action action;
    bool adopted;
};

struct policy_diff {
    const struct policy_source *source;
    struct policy_difference *changes;
    size_t change_count;
    /* Texts, each followed by a line break: */
    struct buf conflicts; /* the reasons that the plan may not be applied */
    struct buf accounts;  /* with `adopt`: the users whom only their self-chosen name identifies */
    struct buf leftovers; /* owned objects that the files do not define */
    struct buf unowned;   /* with `strict`: objects that belong to no policy */
    struct buf plan;      /* encoded; empty if it exceeds one command */
    struct policy_requests requests;
    struct buf tests; /* of encoded policy_test */
    bool too_large;   /* for the cluster, even in steps */
    uint8_t sha256[PKI_HASH_BYTES];
    enum method_right required_role;
};

/* Resolves `reviewers: admins` in the source. The result points into the source and the objects. End it with policy_diff_fini. */
void policy_diff_make(struct policy_source *source, const struct policy_objects *current,
                      const struct policy_options *options, struct policy_diff *ret);
/* Whether the cluster differs from the files. */
bool policy_diff_has_drift(const struct policy_diff *d);
void policy_diff_fini(struct policy_diff *d);

/* For the parts of the planner. The text of a conflict follows the object's position, kind and name. */
void policy_diff_add_conflict(struct policy_diff *d, const struct policy_object *o, const char *fmt,
                              ...) PRINTF_LIKE(3, 4);
bool policy_was_changed_manually(const struct policy_object *owned);
/* `user` may be NULL. */
bool policy_has_role_in(const struct policy_object *user, const char *organization);

#endif
