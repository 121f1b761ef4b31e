#include "admin/cli/policy/policy_grants.h"

#include "base/text.h"
#include "pki/pki.h"
#include "wire/messages/ssh_login.h"
#include "wire/nouns/grant.h"
#include "wire/protocol.h"

#define NAME_STEM_MAX 50

/* --- identity --- */

char *policy_grant_identity(const struct policy_object *grant)
{
    return xasprintf("%s|%s|%s|%s|%s|%s|%s", policy_value(grant, "user"),
                     policy_value(grant, "team"), policy_value(grant, "node"),
                     policy_value(grant, "group"), policy_value(grant, "network"),
                     policy_value(grant, "resource"), policy_value(grant, "labels"));
}

bool policy_resource_has_roles(const struct policy_object *resource)
{
    return resource->kind == POLICY_RESOURCE && policy_value(resource, "credential")[0] != '\0' &&
           protocol_family(blob_str(policy_value(resource, "protocol"))) != FAMILY_OTHER;
}

static bool has_role_keys(const struct policy_object *grant)
{
    return policy_value(grant, "db-role")[0] != '\0' ||
           policy_value(grant, "kube-group")[0] != '\0';
}

/* The names of one kind. The key is login, db-role or kube-group. */
static const char *names_of_grant(const struct policy_object *grant, const char *key)
{
    return policy_value(grant, has_role_keys(grant) ? key : "login");
}

static const char *accounts_of_grant(const struct policy_object *grant, const char *key)
{
    const char *names = names_of_grant(grant, key), *user = policy_value(grant, "user");
    if (names[0] != '\0') {
        return names;
    }
    if (strcmp(key, "login") != 0) {
        return "none";
    }
    return user[0] != '\0' ? user : "*";
}

static bool share_account(const struct policy_object *a, const struct policy_object *b,
                          const char *key)
{
    struct blob account, other;
    for (const char *rest = accounts_of_grant(a, key); policy_set_next(&rest, &account);) {
        for (const char *others = accounts_of_grant(b, key); policy_set_next(&others, &other);) {
            if (blob_equal(account, other)) {
                return true;
            }
        }
    }
    return false;
}

/* As in the cluster, grants for several resources overlap if they share a name of one kind, or differ in no kind. */
static bool overlap_by_kind(const struct policy_object *a, const struct policy_object *b)
{
    static const char *const keys[] = {"login", "db-role", "kube-group"};
    bool differ = false;
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const char *names = names_of_grant(a, keys[i]);
        if (!share_account(a, b, keys[i])) {
            differ = true;
        } else if (names[0] != '\0' && strcmp(names, "none") != 0) {
            return true;
        }
    }
    return !differ;
}

static bool lists_protocols(const struct policy_object *grant)
{
    const char *protocols = policy_value(grant, "protocol");
    return protocols[0] != '\0' && strcmp(protocols, GRANT_PROTOCOLS_ANY) != 0 &&
           strcmp(protocols, GRANT_PROTOCOLS_UNRESTRICTED) != 0;
}

static bool share_protocol(const struct policy_object *a, const struct policy_object *b)
{
    struct blob protocol, other;
    for (const char *rest = policy_value(a, "protocol"); policy_set_next(&rest, &protocol);) {
        for (const char *others = policy_value(b, "protocol"); policy_set_next(&others, &other);) {
            if (protocol_is_same(protocol, other)) {
                return true;
            }
        }
    }
    return !lists_protocols(a) || !lists_protocols(b);
}

bool policy_grants_overlap(const struct policy_objects *cluster, const struct policy_object *a,
                           const struct policy_object *b)
{
    if (!share_protocol(a, b)) {
        return false;
    }
    const struct policy_object *resource = policy_objects_find(cluster, POLICY_RESOURCE,
                                                               policy_value(a, "resource"));
    if (resource == NULL) {
        return has_role_keys(a) || has_role_keys(b) ? overlap_by_kind(a, b)
                                                    : share_account(a, b, "login");
    }
    const char *protocol = policy_value(resource, "protocol");
    if (policy_resource_has_roles(resource)) {
        return share_account(a, b, strcmp(protocol, "kubernetes") == 0 ? "kube-group" : "db-role");
    }
    return strcmp(protocol, "ssh") != 0 || share_account(a, b, "login");
}

/* --- names --- */

static void add_name_part(char name[NAME_MAX_BYTES + 1], const char *text)
{
    size_t len = strlen(name);
    bool separate = len > 0;
    for (; *text != '\0' && len < NAME_STEM_MAX; text++) {
        const char c = text_lower(*text);
        const bool plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        if (!plain && c != '*') {
            separate = len > 0;
            continue;
        }
        len += (size_t)snprintf(name + len, NAME_MAX_BYTES + 1 - len, "%s%.*s", separate ? "-" : "",
                                plain ? 1 : 3, plain ? &c : "all");
        separate = false;
    }
}

static char *name_stem(const struct policy_object *grant)
{
    static const char *const parts[] = {"user",     "team",   "node",  "group",   "network",
                                        "resource", "labels", "login", "db-role", "kube-group"};
    char name[NAME_MAX_BYTES + 1] = "";
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        const char *value = policy_value(grant, parts[i]);
        const bool has_no_account = strcmp(parts[i], "login") == 0 && strcmp(value, "none") == 0;
        add_name_part(name, has_no_account ? "" : value);
    }
    return xstrdup(name[0] == '\0' ? "grant" : name);
}

void policy_grant_name_listed(struct policy_object *grant)
{
    uint8_t hash[PKI_HASH_BYTES];
    char *stem = name_stem(grant), *identity = policy_grant_identity(grant);
    char *whole = has_role_keys(grant)
                      ? xasprintf("%s|%s|%s|%s", identity, policy_value(grant, "login"),
                                  policy_value(grant, "db-role"), policy_value(grant, "kube-group"))
                      : xasprintf("%s|%s", identity, policy_value(grant, "login"));
    /* An upgrade gives a grant one of the two words, and must not change its name. */
    if (lists_protocols(grant)) {
        char *with_protocols = xasprintf("%s|%s", whole, policy_value(grant, "protocol"));
        free(whole);
        whole = with_protocols;
    }
    pki_sha256(blob_str(whole), hash);
    free(grant->name);
    grant->name = xasprintf("%s-%02x%02x%02x%02x", stem, hash[0], hash[1], hash[2], hash[3]);
    free(whole);
    free(identity);
    free(stem);
}

void policy_grants_name_exported(struct policy_objects *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        struct policy_object *o = &cluster->items[i];
        if (o->name[0] == '\0') {
            free(o->name);
            o->name = name_stem(o);
            o->line = 1; /* marks a generated name */
        }
    }
    policy_objects_sort(cluster);
    /* The end of the id makes a generated name unique, and keeps it the same in the next export. */
    bool *clashes = xcalloc(cluster->count + 1, sizeof *clashes);
    for (size_t i = 1; i < cluster->count; i++) {
        if (cluster->items[i - 1].kind == cluster->items[i].kind &&
            strcmp(cluster->items[i - 1].name, cluster->items[i].name) == 0) {
            clashes[i - 1] = clashes[i] = true;
        }
    }
    for (size_t i = 0; i < cluster->count; i++) {
        struct policy_object *o = &cluster->items[i];
        if (clashes[i] && o->line != 0 && strlen(o->id) > 8) {
            char *unique = xasprintf("%s-%s", o->name, o->id + strlen(o->id) - 8);
            free(o->name);
            o->name = unique;
        }
    }
    free(clashes);
    policy_objects_sort(cluster);
}

/* --- reviewers --- */

static bool has_team_named_admins(const struct policy_objects *all)
{
    const struct policy_object *team = policy_objects_find(all, POLICY_TEAM, REVIEWERS_ADMINS);
    return team != NULL && !team->deleted;
}

static void set_grant_value(struct policy_object *grant, const char *key, const char *value)
{
    policy_value_set(grant, (size_t)policy_key_find(POLICY_GRANT, key), value);
}

void policy_grants_read_reviewers(struct policy_objects *files,
                                  const struct policy_objects *cluster)
{
    const bool is_team = has_team_named_admins(cluster) || has_team_named_admins(files);
    for (size_t i = 0; !is_team && i < files->count; i++) {
        if (strcmp(policy_value(&files->items[i], "reviewers"), REVIEWERS_ADMINS) == 0) {
            set_grant_value(&files->items[i], "reviewers", "");
        }
    }
}

void policy_grants_write_reviewers(struct policy_objects *cluster)
{
    const bool is_team = has_team_named_admins(cluster);
    for (size_t i = 0; i < cluster->count; i++) {
        struct policy_object *o = &cluster->items[i];
        if (o->kind != POLICY_GRANT || policy_value(o, "approval")[0] == '\0') {
            continue;
        }
        if (policy_value(o, "reviewers")[0] == '\0' && !is_team) {
            set_grant_value(o, "reviewers", REVIEWERS_ADMINS);
        }
        if (policy_value(o, "reviewers")[0] != '\0') {
            set_grant_value(o, "approval", "");
        }
    }
}

/* --- superuser roles of release 0.3.0 --- */

static bool is_database_role(struct blob name)
{
    return memchr(name.data, ':', name.len) == NULL;
}

/* Gives each key the names of `logins` that are valid for it. */
static void spell_out_logins(struct policy_object *grant, const char *logins)
{
    static const struct {
        const char *key;
        bool (*accepts)(struct blob name);
    } kinds[] = {{"db-role", is_database_role},
                 {"kube-group", role_name_is_valid},
                 {"login", ssh_login_is_valid}}; /* last, because that can free `logins` */
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        AUTO_BUF(names, SIZE_MAX);
        struct blob name;
        for (const char *rest = logins; policy_set_next(&rest, &name);) {
            if (kinds[i].accepts(name) && !blob_equal(name, blob_str("none"))) {
                buf_addf(&names, "%.*s\n", (int)name.len, (const char *)name.data);
            }
        }
        set_grant_value(grant, kinds[i].key, buf_cstr(&names));
    }
}

void policy_grants_write_roles(struct policy_objects *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        if (cluster->items[i].superuser_role) {
            spell_out_logins(&cluster->items[i], policy_value(&cluster->items[i], "login"));
        }
    }
}

void policy_grant_read_roles(struct policy_object *wanted, const struct policy_object *current)
{
    struct policy_object spelled = {.kind = POLICY_GRANT};
    bool same = true;
    spell_out_logins(&spelled, policy_value(current, "login"));
    for (size_t key = 0; key < POLICY_KEYS_MAX; key++) {
        same = same &&
               policy_value_equal(wanted, spelled.values[key] != NULL ? &spelled : current, key);
        free(spelled.values[key]);
    }
    if (same) {
        set_grant_value(wanted, "login", policy_value(current, "login"));
        set_grant_value(wanted, "db-role", "");
        set_grant_value(wanted, "kube-group", "");
    }
}
