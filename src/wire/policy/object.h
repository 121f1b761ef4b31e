/* The objects of a policy, as the cluster has them or as files define them. Two objects are equal if their values are. */
#ifndef RAP_WIRE_POLICY_OBJECT_H
#define RAP_WIRE_POLICY_OBJECT_H

#include "base/clock.h"
#include "wire/mp.h"
#include "wire/policy/plan.h"

struct policy_object {
    char *name;                    /* "" for a grant without a name */
    char *values[POLICY_KEYS_MAX]; /* by the index of the key; NULL: the default */
    /* Of a user, as PROVIDER:SUBJECT: the account that a file expects, or the set of accounts that created the user.
     * NULL: none. This is not a value, because a plan cannot change it and the digest does not cover it. */
    char *sso;

    /* From a file: */
    const char *file;
    size_t line;
    uint32_t key_lines[POLICY_KEYS_MAX]; /* 0: the file omits the key */

    /* From the cluster: */
    char *owner;        /* the policy; NULL: none */
    char *former_owner; /* of a user: the policy that released the user; NULL: none */
    char *
        former_teams; /* with former_owner: the set of teams from which that policy removed the user */
    char *
        origin; /* of a user whose name no cluster administrator chose: what follows "user NAME is" */
    enum policy_kind kind;
    uint8_t applied[POLICY_DIGEST_BYTES]; /* with an owner: the digest at the last apply */
    char id[UUID_TEXT_MAX];
    bool deleted;  /* only the record of its ownership is left */
    bool implicit; /* a node or an SSO user without roles, which no administrator has configured */
    bool name_reused; /* with an origin: the owner applied an earlier user of this name */
    bool external;    /* a host, a tenant, a peer, a subnet or an access request manages it */
    /* Of a grant: its `login` opens the role root or postgres, which a new grant with the same values does not. */
    bool superuser_role;
    bool
        unreviewed; /* of a grant: its `protocol` comes from the upgrade, and so is no manual change */
};

struct policy_objects {
    struct policy_object *items;
    size_t count, capacity;
    uint64_t revision;
    bool has_desktop_role; /* the cluster's level has that role */
    bool has_steps;        /* the cluster can apply a plan in steps */
};

/* The result is valid until the next addition or sort. */
struct policy_object *policy_objects_add(struct policy_objects *all, enum policy_kind kind,
                                         const char *name);
/* Sorts by kind, name and id. Definitions of one name keep the order of their files and lines. */
void policy_objects_sort(struct policy_objects *all);
/* Searches sorted objects. Returns NULL if there is none. */
struct policy_object *policy_objects_find(const struct policy_objects *all, enum policy_kind kind,
                                          const char *name);
void policy_objects_fini(struct policy_objects *all);

/* The answer of GET /v1/policy. Decoding sorts the objects, and refuses a kind or key that this version lacks. The caller
 * calls policy_objects_fini in both cases. */
void policy_objects_encode(const struct policy_objects *all, struct mp_writer *w);
int policy_objects_decode(struct blob doc, struct policy_objects *ret, struct errmsg *em);

/* The value of a key that the kind may or may not have; "" for the default. */
const char *policy_value(const struct policy_object *o, const char *key);
/* The set of users to whom a team or a grant gives rights. */
const char *policy_named_users(const struct policy_object *o);
/* Replaces a value with a copy of the text, which is in canonical spelling but for the order of a set. */
void policy_value_set(struct policy_object *o, size_t key, const char *text);
bool policy_value_equal(const struct policy_object *a, const struct policy_object *b, size_t key);
bool policy_object_equal(const struct policy_object *a, const struct policy_object *b);
/* Appends "key: value, key: [a, b]", sorted by key. A change of this text makes every owned object look modified. */
void policy_object_format(const struct policy_object *o, struct buf *out);
/* Appends "value" or "[a, b]". */
void policy_value_format(const struct policy_object *o, size_t key, struct buf *out);

/* The order of a set, for qsort and bsearch on blobs. */
int policy_set_compare_items(const void *a, const void *b);
/* Takes the next item from *set, which may be NULL. Returns false at the end. */
bool policy_set_next(const char **set, struct blob *ret_item);
/* As policy_set_next, but skips the items of *without. Both advance, so a whole pass takes linear time. */
bool policy_set_next_missing(const char **set, const char **without, struct blob *ret_item);
bool policy_set_includes(const char *set, const char *subset);

/* Splits ORGANIZATION/NAME, and returns the name. */
const char *policy_name_split(const char *text, char ret_organization[ORGANIZATION_MAX_BYTES + 1]);
/* RFC 3339 in UTC, without a fraction that is zero. */
void policy_format_time(int64_t ms, char out[CLOCK_TEXT_MAX]);

#endif
