/* The kinds of object in a policy, and their keys. The keys are derived from the options of each kind's create and set
 * methods, so a new option becomes a key without further code (docs/internals/extending.md). */
#ifndef RAP_WIRE_POLICY_SCHEMA_H
#define RAP_WIRE_POLICY_SCHEMA_H

#include "wire/limits.h"
#include "wire/method.h"

#define POLICY_NAME_MAX_BYTES RESOURCE_TEXT_MAX /* NAME or ORGANIZATION/NAME */
#define POLICY_KEYS_MAX 28

/* An object refers only to objects of earlier kinds. */
enum policy_kind {
    POLICY_USER,
    POLICY_TEAM,
    POLICY_NODE,
    POLICY_POOL,
    POLICY_NETWORK,
    POLICY_RESOURCE,
    POLICY_GRANT,
};
#define POLICY_KIND_COUNT 7

/* Every value is a text in one canonical spelling. A set has its items sorted and separated by line breaks. */
enum policy_type {
    POLICY_TEXT,
    POLICY_NAME,     /* in lower case after the last slash */
    POLICY_FLAG,     /* "true" */
    POLICY_NUMBER,   /* decimal */
    POLICY_DURATION, /* quantity_format_duration */
    POLICY_TIME,     /* policy_format_time */
    POLICY_NETWORK4, /* an IPv4 prefix, or "internet" */
    POLICY_NETWORK6, /* ip6_prefix_format */
    POLICY_TEXT_SET,
    POLICY_NAME_SET,
    POLICY_DOMAIN_SET,  /* in lower case, without a final dot */
    POLICY_DOMAIN_LIST, /* the same, but the items keep their order */
    POLICY_RULE_SET,    /* access_rule_format */
    POLICY_RANGE_SET,   /* target_ranges_add */
    POLICY_LABEL_SET,   /* KEY=VALUE */
    POLICY_ROUTE_SET,   /* CIDR ACTION PRIORITY [CLASS] */
};
bool policy_type_is_set(enum policy_type type);

/* The requests that change a key of an existing object. */
enum policy_update {
    POLICY_BY_SET, /* the kind's set method; without a `set` field, the object must be replaced */
    POLICY_BY_USER_ROLE,
    POLICY_BY_TEAM_MEMBER,
    POLICY_BY_NODE_ROLE,
    POLICY_BY_POOL_MEMBER,
    POLICY_BY_ROUTE,
    POLICY_BY_LABEL,
    POLICY_BY_DESCRIBE,
    POLICY_BY_CHECK,
};

struct policy_key {
    char name[32];
    const struct method_field *create, *set; /* NULL: that method has no such option */
    const char *implied; /* a spelling of the default, which is dropped; NULL: there is none */
    /* The value that makes the set method restore the default, or with has_unset the word for its option `unset`.
     * "": the option is omitted. NULL: the default cannot be restored. */
    const char *reset;
    enum policy_type type;
    enum policy_update update;
};

struct policy_schema {
    const char *noun;                           /* "user" */
    const char *section;                        /* "users" */
    const struct method *create, *set, *remove; /* NULL: the kind has no such method */
    struct policy_key keys[POLICY_KEYS_MAX];
    size_t key_count;
    bool has_unset;
};

/* Any thread may call these. */
const struct policy_schema *policy_schema_of(enum policy_kind kind);
bool policy_kind_parse(struct blob noun, enum policy_kind *ret);
/* The index of the key, or -1. */
int policy_key_find(enum policy_kind kind, const char *name);

#endif
