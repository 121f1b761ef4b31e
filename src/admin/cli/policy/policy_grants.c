#include "admin/cli/policy/policy_grants.h"

#include "base/text.h"
#include "pki/pki.h"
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

static const char *accounts_of_grant(const struct policy_object *grant, bool has_roles)
{
    const char *login = policy_value(grant, "login"), *user = policy_value(grant, "user");
    return login[0] != '\0' ? login : has_roles ? "none" : user[0] != '\0' ? user : "*";
}

bool policy_grants_overlap(const struct policy_objects *cluster, const struct policy_object *a,
                           const struct policy_object *b)
{
    const struct policy_object *resource = policy_objects_find(cluster, POLICY_RESOURCE,
                                                               policy_value(a, "resource"));
    struct blob account, other;
    const bool has_roles = resource != NULL && policy_resource_has_roles(resource);
    if (resource != NULL && !has_roles && strcmp(policy_value(resource, "protocol"), "ssh") != 0) {
        return true;
    }
    for (const char *rest = accounts_of_grant(a, has_roles); policy_set_next(&rest, &account);) {
        for (const char *others = accounts_of_grant(b, has_roles);
             policy_set_next(&others, &other);) {
            if (blob_equal(account, other)) {
                return true;
            }
        }
    }
    return false;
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
    static const char *const parts[] = {"user",    "team",     "node",   "group",
                                        "network", "resource", "labels", "login"};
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
    char *whole = xasprintf("%s|%s", identity, policy_value(grant, "login"));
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
