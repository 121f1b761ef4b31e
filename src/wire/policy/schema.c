#include "wire/policy/schema.h"

#include <pthread.h>

static struct policy_schema schemas[POLICY_KIND_COUNT] = {
    [POLICY_USER] = {.noun = "user", .section = "users"},
    [POLICY_TEAM] = {.noun = "team",
                     .section = "teams",
                     .create = METHOD(team, create),
                     .set = METHOD(team, set),
                     .remove = METHOD(team, delete)},
    [POLICY_NODE] = {.noun = "node", .section = "nodes"},
    [POLICY_POOL] = {.noun = "pool",
                     .section = "pools",
                     .create = METHOD(pool, create),
                     .set = METHOD(pool, set),
                     .remove = METHOD(pool, delete)},
    [POLICY_NETWORK] = {.noun = "network",
                        .section = "networks",
                        .create = METHOD(vpn, create),
                        .set = METHOD(vpn, set),
                        .remove = METHOD(vpn, delete)},
    [POLICY_RESOURCE] = {.noun = "resource",
                         .section = "resources",
                         .create = METHOD(resource, create),
                         .set = METHOD(resource, set),
                         .remove = METHOD(resource, delete)},
    [POLICY_GRANT] = {.noun = "grant",
                      .section = "grants",
                      .create = METHOD(grant, create),
                      .set = METHOD(grant, set),
                      .remove = METHOD(grant, delete),
                      .has_unset = true},
};

/* A key that differs from what its option implies, or that is not an option of the create and set methods. */
struct special_key {
    enum policy_kind kind;
    enum policy_type type;
    const char *option;
    const char *name; /* NULL: that of the option; "": the option is not a key */
    const char *implied, *reset;
    enum policy_update update;
};

/* clang-format off */
static const struct special_key special_keys[] = {
    {POLICY_USER, POLICY_TEXT_SET, "roles", .update = POLICY_BY_USER_ROLE},
    {POLICY_TEAM, POLICY_NAME, "from", .update = POLICY_BY_SET},
    {POLICY_TEAM, POLICY_TEXT, "group", .implied = "*"},
    {POLICY_TEAM, POLICY_NAME_SET, "members", .update = POLICY_BY_TEAM_MEMBER},
    {POLICY_NODE, POLICY_TEXT_SET, "roles", .update = POLICY_BY_NODE_ROLE},
    {POLICY_POOL, POLICY_TEXT, "org", .reset = NULL},
    {POLICY_POOL, POLICY_RANGE_SET, "targets", .reset = "none"},
    {POLICY_POOL, POLICY_NAME_SET, "nodes", .update = POLICY_BY_POOL_MEMBER},
    {POLICY_NETWORK, POLICY_NAME_SET, "nodes", .update = POLICY_BY_POOL_MEMBER},
    {POLICY_NETWORK, POLICY_NETWORK4, "network", .reset = NULL},
    {POLICY_NETWORK, POLICY_NETWORK6, "network6", .implied = "none", .reset = "none"},
    {POLICY_NETWORK, POLICY_TEXT, "nat", .implied = "on"},
    {POLICY_NETWORK, POLICY_DOMAIN_SET, "domain", .implied = "none", .reset = "none"},
    {POLICY_NETWORK, POLICY_DOMAIN_LIST, "search", .implied = "none", .reset = "none"},
    {POLICY_NETWORK, POLICY_ROUTE_SET, "routes", .update = POLICY_BY_ROUTE},
    {POLICY_NETWORK, POLICY_LABEL_SET, "labels", .update = POLICY_BY_LABEL},
    {POLICY_NETWORK, POLICY_TEXT, "description", .update = POLICY_BY_DESCRIBE},
    {POLICY_RESOURCE, POLICY_TEXT, "org", .name = ""}, /* a part of the name */
    {POLICY_RESOURCE, POLICY_NAME, "node", .reset = ""},
    {POLICY_RESOURCE, POLICY_NAME, "pool", .reset = ""},
    {POLICY_RESOURCE, POLICY_TEXT, "target", .reset = NULL},
    {POLICY_RESOURCE, POLICY_TEXT_SET, "sso-callback", .implied = "none", .reset = "none"},
    {POLICY_RESOURCE, POLICY_LABEL_SET, "label", .name = "labels", .update = POLICY_BY_LABEL},
    {POLICY_RESOURCE, POLICY_TEXT, "description", .update = POLICY_BY_DESCRIBE},
    {POLICY_RESOURCE, POLICY_DURATION, "check", .update = POLICY_BY_CHECK},
    {POLICY_GRANT, POLICY_NAME, "user", .reset = NULL},
    {POLICY_GRANT, POLICY_NAME, "team", .reset = NULL},
    {POLICY_GRANT, POLICY_NAME, "node", .reset = NULL},
    {POLICY_GRANT, POLICY_NAME, "group", .reset = NULL},
    {POLICY_GRANT, POLICY_NAME, "network", .reset = NULL},
    {POLICY_GRANT, POLICY_NAME, "resource", .reset = ""},
    {POLICY_GRANT, POLICY_LABEL_SET, "label", .name = "labels", .reset = "label"},
    {POLICY_GRANT, POLICY_NAME, "reviewers", .reset = "reviewers"},
    {POLICY_GRANT, POLICY_NAME_SET, "protocol", .reset = "protocol"},
    {POLICY_GRANT, POLICY_TEXT_SET, "login", .reset = "login"},
    {POLICY_GRANT, POLICY_TEXT_SET, "db-role", .reset = "db-role"},
    {POLICY_GRANT, POLICY_TEXT_SET, "kube-group", .reset = "kube-group"},
    {POLICY_GRANT, POLICY_RULE_SET, "to", .reset = "to"},
    {POLICY_GRANT, POLICY_DURATION, "for", .name = ""}, /* a relative time would differ at each run */
    {POLICY_GRANT, POLICY_TEXT, "wireguard", .implied = "allow", .reset = "wireguard"},
    {POLICY_GRANT, POLICY_TIME, "until", .reset = "for"},
    {POLICY_GRANT, POLICY_TEXT_SET, "unset", .name = ""},
};
/* clang-format on */

bool policy_type_is_set(enum policy_type type)
{
    return type >= POLICY_TEXT_SET;
}

static struct policy_key *find_key(struct policy_schema *s, const char *name)
{
    for (size_t i = 0; i < s->key_count; i++) {
        if (strcmp(s->keys[i].name, name) == 0) {
            return &s->keys[i];
        }
    }
    return NULL;
}

static struct policy_key key_of_special(const struct special_key *special)
{
    struct policy_key key = {.implied = special->implied,
                             .reset = special->reset,
                             .type = special->type,
                             .update = special->update};
    (void)snprintf(key.name, sizeof key.name, "%s",
                   special->name != NULL ? special->name : special->option);
    return key;
}

static struct policy_key key_of_option(enum policy_kind kind, const struct method_field *f)
{
    static const struct policy_key usual[] = {
        [METHOD_STR] = {.type = POLICY_TEXT, .implied = "none", .reset = "none"},
        [METHOD_UINT] = {.type = POLICY_NUMBER, .implied = "0", .reset = "0"},
        [METHOD_DURATION] = {.type = POLICY_DURATION, .reset = "0s"},
        [METHOD_STRS] = {.type = POLICY_TEXT_SET, .implied = "none", .reset = "none"},
        [METHOD_BOOL] = {.type = POLICY_FLAG, .implied = "false", .reset = "false"},
    };
    struct policy_key key = usual[f->type];
    (void)snprintf(key.name, sizeof key.name, "%s", f->option != NULL ? f->option : f->name);
    for (char *c = strchr(key.name, '_'); c != NULL; c = strchr(c, '_')) {
        *c = '-';
    }
    for (size_t i = 0; i < ARRAY_SIZE(special_keys); i++) {
        if (special_keys[i].kind == kind && strcmp(special_keys[i].option, key.name) == 0) {
            return key_of_special(&special_keys[i]);
        }
    }
    if (schemas[kind].has_unset && f->type != METHOD_BOOL) {
        key.implied = NULL; /* "none" is a value there, as in --clipboard none */
        key.reset = NULL;   /* add_options sets it */
    }
    if (f->type == METHOD_STR && f->word != NULL && strncmp(f->word, "off|", 4) == 0) {
        key.implied = "off";
        key.reset = schemas[kind].has_unset ? NULL : "off";
    }
    return key;
}

static struct policy_key *add_key(struct policy_schema *s, const struct policy_key *key)
{
    struct policy_key *known = find_key(s, key->name);
    if (known != NULL || key->name[0] == '\0') {
        return known;
    }
    CHECK(s->key_count < POLICY_KEYS_MAX);
    s->keys[s->key_count] = *key;
    return &s->keys[s->key_count++];
}

static void add_options(enum policy_kind kind, const struct method *m)
{
    struct policy_schema *s = &schemas[kind];
    for (size_t i = 0; m != NULL && i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        const struct method_field *f = &m->fields[i];
        if (f->in != METHOD_BODY || strcmp(f->name, "name") == 0) {
            continue;
        }
        if (m == METHOD(resource, create) && strcmp(f->name, "record") == 0) {
            continue; /* Release 0.2.0 has the option only in the set method. */
        }
        const struct policy_key derived = key_of_option(kind, f);
        struct policy_key *key = add_key(s, &derived);
        if (key != NULL) {
            *(m == s->create ? &key->create : &key->set) = f;
        }
        if (key != NULL && m == s->set && s->has_unset && key->reset == NULL) {
            key->reset = key->name;
        }
    }
}

static void derive_keys(void)
{
    for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
        add_options((enum policy_kind)kind, schemas[kind].create);
        add_options((enum policy_kind)kind, schemas[kind].set);
    }
    for (size_t i = 0; i < ARRAY_SIZE(special_keys); i++) {
        const struct policy_key key = key_of_special(&special_keys[i]);
        if (key.update != POLICY_BY_SET) {
            (void)add_key(&schemas[special_keys[i].kind], &key);
        }
    }
}

const struct policy_schema *policy_schema_of(enum policy_kind kind)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    CHECK(pthread_once(&once, derive_keys) == 0);
    return &schemas[kind];
}

bool policy_kind_parse(struct blob noun, enum policy_kind *ret)
{
    for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
        if (blob_equal(noun, blob_str(schemas[kind].noun))) {
            *ret = (enum policy_kind)kind;
            return true;
        }
    }
    return false;
}

int policy_key_find(enum policy_kind kind, const char *name)
{
    const struct policy_schema *s = policy_schema_of(kind);
    const struct policy_key *key = find_key(&schemas[kind], name);
    return key == NULL ? -1 : (int)(key - s->keys);
}
