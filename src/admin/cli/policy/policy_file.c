#include "admin/cli/policy/policy_file.h"

#include "admin/cli/cli_util.h"
#include "admin/cli/policy/policy_grants.h"
#include "admin/cli/policy/policy_hours.h"
#include "admin/cli/policy/policy_inspect.h"
#include "admin/cli/policy/policy_mistakes.h"
#include "admin/cli/policy/policy_value.h"
#include "base/os/files.h"
#include "base/text_file.h"

#include <errno.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <uv.h>

#define DIRECTORY_DEPTH_MAX 16
#define SKIPPED_FILE_MAX_BYTES (256u << 10) /* a larger one is judged by its name alone */

struct reader {
    struct policy_source *source;
    struct yaml_file in;
    struct buf value;
};

void policy_source_warn(struct policy_source *s, const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    if (s->warning_count == POLICY_WARNINGS_MAX) {
        s->omitted_warnings++;
        return;
    }
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (!text_is_clean(text, strlen(text))) { /* a file name can have any bytes */
        for (char *c = text; *c != '\0'; c++) {
            if (*c < ' ' || *c > '~') {
                *c = '?';
            }
        }
    }
    s->warnings[s->warning_count++] = xstrdup(text);
}

/* --- objects --- */

static int refuse_key(const struct reader *r, const struct policy_object *o,
                      const struct yaml_entry *e)
{
    const struct policy_schema *s = policy_schema_of(o->kind);
    const char *known[POLICY_KEYS_MAX + 1] = {NULL};
    char where[POLICY_NAME_MAX_BYTES + 32];
    if (o->kind == POLICY_GRANT && strcmp(e->key, "for") == 0) {
        return yaml_wrong(&r->in, e->line,
                          "a policy cannot use a relative expiry; write `until: %s` instead",
                          "2027-03-31T18:00:00Z");
    }
    for (size_t i = 0; i < s->key_count; i++) {
        known[i] = s->keys[i].name;
    }
    known[s->key_count] = o->kind == POLICY_USER ? "sso" : NULL;
    (void)snprintf(where, sizeof where, "%s %s", s->noun, o->name);
    return policy_unknown_key(&r->in, e, where, known);
}

static bool is_empty(const struct yaml_value *v)
{
    return yaml_is_empty(v) || (v->kind == YAML_TEXT && v->text[strspn(v->text, " \n")] == '\0');
}

/* An empty value would lift a restriction: most keys of a grant are one, and a team without a group admits every account. */
static bool may_be_empty(enum policy_kind kind, const struct policy_key *key)
{
    return kind != POLICY_GRANT &&
           (policy_type_is_set(key->type) || key->update == POLICY_BY_DESCRIBE);
}

static int read_account(struct reader *r, struct policy_object *o, const struct yaml_entry *e)
{
    buf_clear(&r->value);
    const int rc = e->value->kind != YAML_TEXT || is_empty(e->value)
                       ? 0
                       : policy_value_read(&r->in, e, POLICY_TEXT, &r->value);
    if (rc != 0) {
        return rc;
    }
    const char *text = buf_cstr(&r->value), *colon = strchr(text, ':');
    if (colon == NULL || colon == text || colon[1] == '\0') {
        return yaml_wrong(&r->in, e->line,
                          "sso must be PROVIDER:SUBJECT, such as \"corp:00u1a2b3c\"; `rap export "
                          "-o json` lists the accounts as sso_accounts");
    }
    o->sso = xstrdup(text);
    return 0;
}

static int read_setting_value(struct reader *r, enum policy_kind kind, enum policy_type type,
                              const struct yaml_entry *e)
{
    const int rc = kind == POLICY_GRANT ? policy_check_grant_shape(&r->in, e, type) : 0;
    if (rc != 0) {
        return rc;
    }
    buf_clear(&r->value);
    if (strcmp(e->key, "hours") == 0) {
        return policy_hours_read(&r->in, e, &r->value);
    }
    return policy_value_read(&r->in, e, type, &r->value);
}

static int read_setting(struct reader *r, struct policy_object *o, const struct yaml_entry *e)
{
    if (o->kind == POLICY_USER && strcmp(e->key, "sso") == 0) {
        return read_account(r, o, e);
    }
    const int key = policy_key_find(o->kind, e->key);
    if (key < 0) {
        return refuse_key(r, o, e);
    }
    if (is_empty(e->value)) {
        return may_be_empty(o->kind, &policy_schema_of(o->kind)->keys[key])
                   ? 0
                   : yaml_wrong(&r->in, e->line, "%s is empty; specify a value, or remove the key",
                                e->key);
    }
    const int rc = read_setting_value(r, o->kind, policy_schema_of(o->kind)->keys[key].type, e);
    if (rc != 0) {
        return rc;
    }
    if (r->value.err != 0) {
        return yaml_wrong(&r->in, e->line, "%s is too long", e->key);
    }
    policy_value_set(o, (size_t)key, buf_cstr(&r->value));
    o->key_lines[key] = (uint32_t)e->line;
    return policy_check_names(r->source, &r->in, e, o);
}

static bool has(const struct policy_object *o, const char *key)
{
    return policy_value(o, key)[0] != '\0';
}

static int finish_grant(const struct reader *r, struct policy_object *o,
                        const struct yaml_value *map)
{
    static const char *const subjects[] = {"user", "team", "node", "group", "network"};
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        count += has(o, subjects[i]) ? 1 : 0;
    }
    if (count != 1) {
        return yaml_wrong(&r->in, o->line,
                          "grant %s needs exactly one of user, team, node, group and network",
                          o->name);
    }
    if (!has(o, "resource") && !has(o, "labels")) {
        return yaml_wrong(&r->in, o->line, "grant %s needs the key resource or labels", o->name);
    }
    if (has(o, "labels") && strcmp(policy_value(o, "resource"), "*") == 0) {
        policy_value_set(o, (size_t)policy_key_find(POLICY_GRANT, "resource"), "");
    }
    if (has(o, "reviewers") && !has(o, "approval") && yaml_find(map, "approval") != NULL) {
        return yaml_wrong(&r->in, o->line, "grant %s has reviewers, so approval must not be false",
                          o->name);
    }
    if (has(o, "reviewers")) { /* Reviewers imply approval. */
        policy_value_set(o, (size_t)policy_key_find(POLICY_GRANT, "approval"), "true");
    }
    return 0;
}

static int finish_object(const struct reader *r, struct policy_object *o,
                         const struct yaml_value *map)
{
    const struct policy_schema *s = policy_schema_of(o->kind);
    struct blob role;
    for (size_t i = 0; i < s->key_count; i++) {
        if (s->keys[i].create != NULL && s->keys[i].create->required && o->values[i] == NULL) {
            return yaml_wrong(&r->in, o->line, "%s %s needs the key %s", s->noun, o->name,
                              s->keys[i].name);
        }
    }
    if (o->kind == POLICY_NETWORK && policy_value(o, "network")[0] == '\0' &&
        policy_value(o, "network6")[0] == '\0') {
        return yaml_wrong(&r->in, o->line, "network %s needs the key network or network6", o->name);
    }
    for (const char *rest = policy_value(o, "roles"); policy_set_next(&rest, &role);) {
        if (o->kind == POLICY_NODE && blob_equal(role, blob_str("authority"))) {
            return yaml_wrong(&r->in, o->line,
                              "the authority role is outside the policy; remove it from node %s",
                              o->name);
        }
    }
    const char *peer = policy_value(o, "peer");
    if (strcasestr(peer, "PrivateKey") != NULL || strcasestr(peer, "PresharedKey") != NULL) {
        return yaml_wrong(&r->in, o->line,
                          "peer must not contain a secret key; move PrivateKey and PresharedKey to "
                          "the secret that credential names");
    }
    /* As on the command line, a loopback target means the serving node itself. */
    if (o->kind == POLICY_RESOURCE && cli_is_loopback(policy_value(o, "target")) &&
        yaml_find(map, "allow-local") == NULL) {
        policy_value_set(o, (size_t)policy_key_find(POLICY_RESOURCE, "allow-local"), "true");
    }
    return o->kind == POLICY_GRANT ? finish_grant(r, o, map) : 0;
}

static int read_object_name(const struct reader *r, enum policy_kind kind,
                            const struct yaml_entry *e, char ret[POLICY_NAME_MAX_BYTES + 1])
{
    const struct yaml_value *org = kind == POLICY_RESOURCE && e->value->kind == YAML_MAP
                                       ? yaml_find(e->value, "org")
                                       : NULL;
    const char *organization = "";
    if (strchr(e->key, '/') != NULL && (kind != POLICY_RESOURCE || org != NULL)) {
        return yaml_wrong(&r->in, e->line,
                          org != NULL ? "resource %.64s has its organization in both name and org"
                                      : "the name %.64s must not contain a slash",
                          e->key);
    }
    int rc = org == NULL ? 0 : yaml_get_text(&r->in, "org", org, &organization);
    char *whole = xasprintf("%s%s%s", organization, org == NULL ? "" : "/", e->key);
    rc = rc != 0 ? rc : policy_name_read(&r->in, e->line, whole, ret);
    free(whole);
    return rc;
}

static int read_object(struct reader *r, enum policy_kind kind, const struct yaml_entry *e,
                       const char *name)
{
    int rc = 0;
    if (e->value->kind != YAML_MAP && !yaml_is_empty(e->value)) {
        return yaml_wrong(&r->in, e->line, "%s %s must be a mapping of keys, or {} for none",
                          policy_schema_of(kind)->noun, name);
    }
    struct policy_object *o = policy_objects_add(&r->source->objects, kind, name);
    o->file = r->in.name;
    o->line = e->line;
    for (size_t i = 0; rc == 0 && i < e->value->count; i++) {
        const struct yaml_entry *setting = &e->value->entries[i];
        if (kind != POLICY_RESOURCE || strcmp(setting->key, "org") != 0) {
            rc = read_setting(r, o, setting);
        }
    }
    return rc != 0 ? rc : finish_object(r, o, e->value);
}

static int read_grant_list(struct reader *r, const struct yaml_value *list)
{
    struct policy_objects *all = &r->source->objects;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < list->count; i++) {
        rc = read_object(r, POLICY_GRANT, &list->entries[i], "entry");
        if (rc == 0) {
            policy_grant_name_listed(&all->items[all->count - 1]);
        }
    }
    return rc;
}

static int read_section(struct reader *r, enum policy_kind kind, const struct yaml_entry *e)
{
    if (kind == POLICY_GRANT && e->value->kind == YAML_LIST) {
        return read_grant_list(r, e->value);
    }
    if (e->value->kind != YAML_MAP && !yaml_is_empty(e->value)) {
        return yaml_wrong(&r->in, e->line, "%s must be a mapping from names to settings", e->key);
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < e->value->count; i++) {
        char name[POLICY_NAME_MAX_BYTES + 1];
        rc = read_object_name(r, kind, &e->value->entries[i], name);
        rc = rc != 0 ? rc : read_object(r, kind, &e->value->entries[i], name);
    }
    return rc;
}

/* --- tests --- */

/* The target is RESOURCE or ACCOUNT@RESOURCE. */
static int add_test(struct reader *r, struct policy_file_test test, struct blob target)
{
    struct policy_source *s = r->source;
    char *text = xasprintf("%.*s", (int)target.len, (const char *)target.data);
    const char *at = strrchr(text, '@');
    int rc = policy_name_read(&r->in, test.line, at == NULL ? text : at + 1, test.resource);
    if (rc == 0 && at != NULL) {
        rc = policy_check_test_account(&r->in, &test, blob_of(text, (size_t)(at - text)));
    }
    if (rc == 0 && s->test_count == POLICY_TESTS_MAX) {
        rc = yaml_wrong(&r->in, test.line, "the limit of %d test assertions is reached",
                        POLICY_TESTS_MAX);
    }
    if (rc == 0) {
        text_copy(test.login, sizeof test.login,
                  blob_of(text, at == NULL ? 0 : (size_t)(at - text)));
        s->tests = xrealloc(s->tests, (s->test_count + 1) * sizeof *s->tests);
        s->tests[s->test_count++] = test;
    }
    free(text);
    return rc;
}

static const char *const test_keys[] = {
    "user", "team", "node", "allow", "request", "deny", "confirm", "approved-device", "at", NULL};
enum { TEST_FIRST_VERDICT = 3, TEST_AT = 8, TEST_KEY_COUNT = 9 };

static size_t find_test_key(const char *key)
{
    size_t i = 0;
    while (i < TEST_KEY_COUNT && strcmp(test_keys[i], key) != 0) {
        i++;
    }
    return i;
}

static int read_test_subject(struct reader *r, const struct yaml_entry *item,
                             struct policy_file_test *test)
{
    size_t subjects = 0;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < item->value->count; i++) {
        const struct yaml_entry *e = &item->value->entries[i];
        const size_t key = find_test_key(e->key);
        buf_clear(&r->value);
        if (key == TEST_KEY_COUNT) {
            rc = policy_unknown_key(&r->in, e, "a test", test_keys);
        } else if (key == TEST_AT) {
            rc = policy_time_read(&r->in, e, &test->at_ms);
        } else if (key < TEST_FIRST_VERDICT) {
            rc = policy_value_read(&r->in, e, POLICY_NAME, &r->value);
            text_copy(test->subject, sizeof test->subject, buf_blob(&r->value));
            test->subject_kind = test_keys[key];
            subjects++;
        }
    }
    return rc != 0 || subjects == 1
               ? rc
               : yaml_wrong(&r->in, item->line, "a test needs exactly one of user, team and node");
}

static int read_test(struct reader *r, const struct yaml_entry *item)
{
    const size_t count_before = r->source->test_count;
    struct policy_file_test test = {.file = r->in.name};
    if (item->value->kind != YAML_MAP) {
        return yaml_wrong(&r->in, item->line, "a test must be a mapping, such as %s",
                          "{user: alice, allow: [db1]}");
    }
    int rc = read_test_subject(r, item, &test);
    for (size_t i = 0; rc == 0 && i < item->value->count; i++) {
        const struct yaml_entry *e = &item->value->entries[i];
        const size_t key = find_test_key(e->key);
        struct blob target;
        if (key < TEST_FIRST_VERDICT || key >= TEST_AT) {
            continue;
        }
        if (yaml_is_empty(e->value)) {
            policy_source_warn(r->source, "%s:%zu: %s is empty, so it tests nothing", r->in.name,
                               e->line, e->key);
            continue;
        }
        test.expected = test_keys[key];
        test.line = e->line;
        buf_clear(&r->value);
        rc = policy_value_read(&r->in, e, POLICY_TEXT_SET, &r->value);
        for (const char *rest = buf_cstr(&r->value); rc == 0 && policy_set_next(&rest, &target);) {
            rc = add_test(r, test, target);
        }
    }
    if (rc != 0 || r->source->test_count > count_before) {
        return rc;
    }
    return yaml_wrong(&r->in, item->line,
                      "a test needs resources in allow, request, deny, confirm or approved-device");
}

static int read_tests(struct reader *r, const struct yaml_entry *e)
{
    if (e->value->kind != YAML_LIST && !yaml_is_empty(e->value)) {
        return yaml_wrong(&r->in, e->line, "tests must be a list");
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < e->value->count; i++) {
        rc = read_test(r, &e->value->entries[i]);
    }
    return rc;
}

/* --- documents --- */

static int read_version(struct reader *r, const struct yaml_entry *e)
{
    const char *text = "";
    const int rc = yaml_get_text(&r->in, e->key, e->value, &text);
    r->source->has_version = true;
    return rc != 0 || strcmp(text, "1") == 0
               ? rc
               : yaml_wrong(&r->in, e->line, "this version of rap supports only `version: 1`");
}

static int read_policy_name(struct reader *r, const struct yaml_entry *e)
{
    struct policy_source *s = r->source;
    const char *name = "";
    const int rc = yaml_get_text(&r->in, e->key, e->value, &name);
    if (rc != 0) {
        return rc;
    }
    if (!text_is_name(name, strlen(name))) {
        return yaml_wrong(&r->in, e->line,
                          "a policy name must be 1 to 63 characters of a-z, 0-9 and -");
    }
    if (s->policy_file != NULL && strcmp(s->policy, name) != 0) {
        return yaml_wrong(&r->in, e->line, "the policy is already named %s in %s:%zu", s->policy,
                          s->policy_file, s->policy_line);
    }
    text_copy(s->policy, sizeof s->policy, blob_str(name));
    s->policy_file = r->in.name;
    s->policy_line = e->line;
    return 0;
}

static int read_top_level(struct reader *r, const struct yaml_entry *e)
{
    const char *known[POLICY_KIND_COUNT + 4] = {"version", "policy", "tests"};
    for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
        known[3 + kind] = policy_schema_of((enum policy_kind)kind)->section;
        if (strcmp(e->key, known[3 + kind]) == 0) {
            return read_section(r, (enum policy_kind)kind, e);
        }
    }
    if (strcmp(e->key, "version") == 0) {
        return read_version(r, e);
    }
    if (strcmp(e->key, "policy") == 0) {
        return read_policy_name(r, e);
    }
    if (strcmp(e->key, "tests") == 0) {
        return read_tests(r, e);
    }
    return yaml_is_extension(e->key) ? 0 : policy_unknown_key(&r->in, e, "a policy file", known);
}

int policy_source_parse(struct policy_source *s, const char *file, struct blob text,
                        struct errmsg *em)
{
    struct reader r = {.source = s};
    s->files = (char **)xrealloc((void *)s->files, (s->file_count + 1) * sizeof *s->files);
    s->files[s->file_count++] = xstrdup(file);
    buf_init(&r.value, YAML_EXPANDED_MAX_BYTES);
    int rc = yaml_file_parse(s->files[s->file_count - 1], text, &r.in, em);
    for (size_t i = 0; rc == 0 && i < r.in.documents.count; i++) {
        const struct yaml_value *root = r.in.documents.entries[i].value;
        if (root->kind != YAML_MAP) {
            rc = yaml_wrong(&r.in, root->line,
                            "a policy file must be a mapping with keys such as users and grants");
        }
        for (size_t k = 0; rc == 0 && k < root->count; k++) {
            rc = read_top_level(&r, &root->entries[k]);
        }
    }
    yaml_file_fini(&r.in);
    buf_fini(&r.value);
    return rc;
}

/* The order of the files and of their lines must not change the plan's hash. */
static int compare_tests(const void *a, const void *b)
{
    const struct policy_file_test *x = a, *y = b;
    const char *const left[] = {x->subject_kind, x->subject, x->resource, x->login, x->expected};
    const char *const right[] = {y->subject_kind, y->subject, y->resource, y->login, y->expected};
    for (size_t i = 0; i < ARRAY_SIZE(left); i++) {
        const int order = strcmp(left[i], right[i]);
        if (order != 0) {
            return order;
        }
    }
    return (x->at_ms > y->at_ms) - (x->at_ms < y->at_ms);
}

int policy_source_finish(struct policy_source *s, const char *path, struct errmsg *em)
{
    policy_objects_sort(&s->objects);
    if (s->test_count > 0) {
        qsort(s->tests, s->test_count, sizeof *s->tests, compare_tests);
    }
    for (size_t i = 1; i < s->objects.count; i++) {
        const struct policy_object *first = &s->objects.items[i - 1], *o = &s->objects.items[i];
        if (first->kind == o->kind && strcmp(first->name, o->name) == 0) {
            return errmsg_set(em, -ERR_INVALID, "%s:%zu: %s %s is already defined in %s:%zu",
                              o->file, o->line, policy_schema_of(o->kind)->noun, o->name,
                              first->file, first->line);
        }
    }
    if (!s->has_version || s->policy_file == NULL) {
        return errmsg_set(em, -ERR_INVALID, "%s: the line `%s` is missing", path,
                          s->has_version ? "policy: NAME" : "version: 1");
    }
    return 0;
}

/* --- files --- */

static int read_file(struct policy_source *s, const char *path, struct errmsg *em)
{
    struct buf text;
    if (s->file_count == POLICY_FILES_MAX) {
        return errmsg_set(em, -ERR_INVALID, "%s: the limit of %d policy files is reached", path,
                          POLICY_FILES_MAX);
    }
    int rc = text_file_read(path, POLICY_FILE_MAX_BYTES, &text, em);
    if (rc == 0) {
        rc = policy_source_parse(s, strcmp(path, "-") == 0 ? "stdin" : path, buf_blob(&text), em);
    }
    buf_fini(&text);
    return rc;
}

bool policy_is_directory(const char *path)
{
    /* The stat of Windows fails for a path that ends with a separator. */
    uv_fs_t request;
    const bool found = uv_fs_stat(NULL, &request, path, NULL) == 0 &&
                       S_ISDIR(request.statbuf.st_mode);
    uv_fs_req_cleanup(&request);
    return found;
}

static bool has_extension(const char *name, const char *extension)
{
    const char *dot = strrchr(name, '.');
    return dot != NULL && strcasecmp(dot, extension) == 0;
}

/* Repositories also hold the JSON files of other tools. A skipped file that may be a policy gets a warning, because --prune would
 * delete its objects. */
static int read_or_skip_file(struct policy_source *s, const char *path, bool is_regular,
                             struct errmsg *em)
{
    const char *name = os_path_name(path);
    if (has_extension(name, ".yaml") || has_extension(name, ".yml")) {
        return read_file(s, path, em);
    }
    if (!is_regular) {
        return 0;
    }
    if (has_extension(name, ".json")) {
        if (policy_inspect_file(path, POLICY_FILE_MAX_BYTES) != CONTENT_OTHER) {
            return read_file(s, path, em);
        }
        policy_source_warn(s, "%s is skipped, because it does not look like a policy file", path);
    } else if (strcasestr(name, ".yaml") != NULL || strcasestr(name, ".yml") != NULL ||
               policy_inspect_file(path, SKIPPED_FILE_MAX_BYTES) == CONTENT_POLICY) {
        policy_source_warn(
            s, "%s is skipped, because its name does not end with .yaml, .yml or .json", path);
    }
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Lists the entries in the same order on all systems. Hidden entries hold the files of git, of CI services and of editors,
 * and are left out. The caller frees each name and the list. */
static int list_directory(const char *path, char ***ret_names, size_t *ret_count, struct errmsg *em)
{
    uv_fs_t scan;
    uv_dirent_t entry;
    size_t count = 0;
    const int rv = uv_fs_scandir(NULL, &scan, path, 0, NULL);
    if (rv < 0) {
        uv_fs_req_cleanup(&scan);
        return errmsg_set(em, -ERR_IO, "cannot read directory %s: %s", path, uv_strerror(rv));
    }
    char **names = (char **)xcalloc((size_t)rv + 1, sizeof *names);
    while (uv_fs_scandir_next(&scan, &entry) == 0) {
        if (entry.name[0] != '.') {
            names[count++] = xstrdup(entry.name);
        }
    }
    uv_fs_req_cleanup(&scan);
    qsort((void *)names, count, sizeof *names, compare_names);
    *ret_names = names;
    *ret_count = count;
    return 0;
}

/* An unreadable entry is an error, because --prune would delete the objects that it defines. */
static int read_directory(struct policy_source *s, const char *path, unsigned depth,
                          struct errmsg *em)
{
    char **names = NULL;
    size_t count = 0;
    if (depth > DIRECTORY_DEPTH_MAX) {
        return errmsg_set(em, -ERR_INVALID, "the limit of %d nested directories is reached at %s",
                          DIRECTORY_DEPTH_MAX, path);
    }
    const char *separator = *os_path_name(path) == '\0' ? "" : OS_IS_WINDOWS ? "\\" : "/";
    int rc = list_directory(path, &names, &count, em);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        char *child = xasprintf("%s%s%s", path, separator, names[i]);
        struct stat st;
        if (stat(child, &st) != 0) {
            rc = errmsg_set(em, -ERR_IO, "cannot read %s: %s", child, strerror(errno));
        } else if (S_ISDIR(st.st_mode)) {
            rc = read_directory(s, child, depth + 1, em);
        } else {
            rc = read_or_skip_file(s, child, S_ISREG(st.st_mode), em);
        }
        free(child);
    }
    for (size_t i = 0; i < count; i++) {
        free(names[i]);
    }
    free((void *)names);
    return rc;
}

int policy_source_read(struct policy_source *s, const char *path, struct errmsg *em)
{
    const bool directory = strcmp(path, "-") != 0 && policy_is_directory(path);
    const int rc = directory ? read_directory(s, path, 0, em) : read_file(s, path, em);
    if (rc == 0 && s->file_count == 0) {
        return errmsg_set(em, -ERR_INVALID, "%s contains no policy file (*.yaml, *.yml or *.json)",
                          path);
    }
    return rc != 0 ? rc : policy_source_finish(s, path, em);
}

void policy_source_fini(struct policy_source *s)
{
    policy_objects_fini(&s->objects);
    for (size_t i = 0; i < s->file_count; i++) {
        free(s->files[i]);
    }
    free((void *)s->files);
    for (size_t i = 0; i < s->warning_count; i++) {
        free(s->warnings[i]);
    }
    free(s->tests);
    *s = (struct policy_source){.test_count = 0};
}
