#include "admin/cli/deployment/cli_manifest.h"

#include "admin/cli/cli_yaml_doc.h"
#include "admin/cli/deployment/shell_words.h"
#include "base/text.h"
#include "wire/workload_canonical.h"
#include "wire/workload_spec.h"

#define KEYS_MAX 64

/* How a key is written in a file. A member of workload_fields without a row is a string, or a list that may also be
 * written as words in one string. */
enum shape {
    SHAPE_PLAIN,
    SHAPE_COMMAND,     /* a program and its arguments */
    SHAPE_PAIRS,       /* a mapping, stored as a list of NAME=value */
    SHAPE_RESTRICTION, /* a list that allows nothing when empty, and everything when absent */
    SHAPE_GROUP,       /* a mapping whose key K is the member GROUP_K */
};
static const struct {
    const char *key;
    enum shape shape;
} shapes[] = {
    {"run", SHAPE_COMMAND},       {"entrypoint", SHAPE_COMMAND}, {"ready", SHAPE_COMMAND},
    {"alive", SHAPE_COMMAND},     {"env", SHAPE_PAIRS},          {"secret_env", SHAPE_PAIRS},
    {"secrets", SHAPE_PAIRS},     {"files", SHAPE_PAIRS},        {"writes", SHAPE_RESTRICTION},
    {"stop", SHAPE_GROUP},        {"probe", SHAPE_GROUP},        {"limits", SHAPE_GROUP},
    {"preflight", SHAPE_COMMAND},
};

struct reading {
    const char *file;
    struct yaml_file in;
    struct manifests *all;
    struct manifest *out;
    size_t places;
    struct {
        char key[64];
        size_t line;
    } keys[KEYS_MAX]; /* of the spec, as far as it was read */
    size_t keys_count;
};

static enum shape shape_of(const char *key)
{
    for (size_t i = 0; i < ARRAY_SIZE(shapes); i++) {
        if (strcmp(shapes[i].key, key) == 0) {
            return shapes[i].shape;
        }
    }
    return SHAPE_PLAIN;
}

/* --- variables --- */

/* The program may expand the variable itself, so this is a warning. Single quotes state that the text is literal. */
static void warn_of_variable(struct reading *r, const struct yaml_value *v)
{
    static const char *const expanded[] = {"${RAP_DATA_DIR}", "${RAP_CONFIG_DIR}",
                                           "${RAP_SECRETS_DIR}"};
    struct blob variable = shell_find_variable(v->text);
    for (size_t i = 0; i < ARRAY_SIZE(expanded);) {
        if (blob_equal(variable, blob_str(expanded[i]))) {
            variable = shell_find_variable((const char *)variable.data + variable.len);
            i = 0;
        } else {
            i++;
        }
    }
    if (variable.len > 0 && !v->single_quoted && r->all->warnings_count < MANIFEST_WARNINGS_MAX) {
        r->all->warnings[r->all->warnings_count++] = xasprintf(
            "%s:%zu: %.*s is not expanded, so the program receives it as written; put the value in "
            "single quotes if that is intended",
            r->in.name, v->line, (int)variable.len, (const char *)variable.data);
    }
}

static bool names_user_or_path(const char *key)
{
    return strcmp(key, "user") == 0 || strcmp(key, "dir") == 0 || strcmp(key, "writes") == 0 ||
           strcmp(key, "mounts") == 0;
}

/* Whether the arguments after this one are probably a script, with variables of its own. */
static bool starts_script(const char *argument)
{
    static const char *const words[] = {"sh", "bash", "dash", "ash", "zsh", "ksh", "-c", "-e"};
    const char *slash = strrchr(argument, '/');
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strcmp(slash == NULL ? argument : slash + 1, words[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* --- the spec --- */

static int begin_member(struct reading *r, const char *key, size_t line)
{
    for (size_t i = 0; i < r->keys_count; i++) {
        if (strcmp(r->keys[i].key, key) == 0) {
            return yaml_wrong(&r->in, line, "%s is already set on line %zu", key, r->keys[i].line);
        }
    }
    CHECK(r->keys_count < KEYS_MAX);
    (void)snprintf(r->keys[r->keys_count].key, sizeof r->keys[0].key, "%s", key);
    r->keys[r->keys_count++].line = line;
    buf_addf(&r->out->spec, "%s\"%s\": ", r->out->spec.len > 1 ? ", " : "", key);
    return 0;
}

static void put_item(struct reading *r, size_t index, const char *text)
{
    buf_add_str(&r->out->spec, index == 0 ? "" : ", ");
    workload_put_text(&r->out->spec, text);
}

static int put_texts(struct reading *r, const char *key, const struct yaml_value *list)
{
    bool warns = shape_of(key) == SHAPE_COMMAND || strcmp(key, "env") == 0 ||
                 names_user_or_path(key);
    char what[80];
    (void)snprintf(what, sizeof what, "an item of %.60s", key);
    for (size_t i = 0; i < list->count; i++) {
        const char *text = "";
        const int rc = yaml_get_text(&r->in, what, list->entries[i].value, &text);
        if (rc != 0) {
            return rc;
        }
        if (warns) {
            warn_of_variable(r, list->entries[i].value);
        }
        warns = warns && !starts_script(text);
        put_item(r, i, text);
    }
    return 0;
}

static int put_words(struct reading *r, const char *key, size_t line, const struct yaml_value *v)
{
    const struct shell_words_options options = {.command = shape_of(key) == SHAPE_COMMAND,
                                                .folded = v->folded};
    struct errmsg em = ERRMSG_INIT;
    struct buf words;
    buf_init(&words, strlen(v->text) + 1);
    int rc = shell_words_split(v->text, options, &words, &em);
    for (size_t at = 0; rc == 0 && at < words.len; at += strlen((char *)words.data + at) + 1) {
        const char *word = (const char *)words.data + at, *comma = strrchr(word, ',');
        if (!options.command && shape_of(key) != SHAPE_PAIRS && comma != NULL &&
            (comma[1] == '\0' || comma[1] == '/')) {
            rc = errmsg_set(&em, -ERR_INVALID,
                            "a comma separates items only in brackets, as in [a, b]");
        }
        put_item(r, at, word);
    }
    buf_fini(&words);
    return rc == 0 ? 0 : yaml_wrong(&r->in, line, "%s: %s", key, em.text);
}

static int put_pairs(struct reading *r, const char *key, const struct yaml_value *map)
{
    for (size_t i = 0; i < map->count; i++) {
        const struct yaml_entry *e = &map->entries[i];
        const char *text = "";
        if (strchr(e->key, '=') != NULL) {
            return yaml_wrong(&r->in, e->line,
                              "the name \"%.60s\" in %s contains =: write `NAME: value`", e->key,
                              key);
        }
        const int rc = e->value->blank ? 0 : yaml_get_text(&r->in, e->key, e->value, &text);
        if (rc != 0) {
            return rc;
        }
        if (strcmp(key, "env") == 0) {
            warn_of_variable(r, e->value);
        }
        char *both = xasprintf("%s=%s", e->key, text);
        put_item(r, i, both);
        free(both);
    }
    return 0;
}

static bool is_field(const char *key)
{
    size_t i = 0;
    while (workload_fields[i] != NULL && strcmp(workload_fields[i], key) != 0) {
        i++;
    }
    return workload_fields[i] != NULL;
}

/* Templates leave `key:` and `key: {}` behind. An empty command or restriction is not the same as none. */
static bool is_unset(const char *key, const struct yaml_value *v)
{
    const bool is_command = shape_of(key) == SHAPE_COMMAND && workload_field_is_list(key);
    return v->kind == YAML_NULL ||
           (yaml_is_empty(v) && shape_of(key) != SHAPE_RESTRICTION && !is_command);
}

static int take_member(struct reading *r, const char *key, size_t line, const struct yaml_value *v)
{
    const enum shape shape = shape_of(key);
    const char *text = "";
    if (shape == SHAPE_RESTRICTION && v->kind == YAML_NULL) {
        return yaml_wrong(&r->in, line,
                          "%s has no entries: write `%s: []` to allow none, or remove the line to "
                          "lift the restriction",
                          key, key);
    }
    if (is_unset(key, v)) {
        return 0;
    }
    if (strcmp(key, "user") == 0 && v->plain && yaml_looks_like_keyword(v->text)) {
        return yaml_wrong(
            &r->in, line,
            "user would take %s as a name: remove the line, or quote the name if it is right",
            v->text);
    }
    if (v->kind == YAML_TEXT && names_user_or_path(key)) {
        warn_of_variable(r, v);
    }
    int rc = begin_member(r, key, line);
    if (rc != 0) {
        return rc;
    }
    const bool pairs = v->kind == YAML_MAP && (shape == SHAPE_PAIRS || v->count == 0);
    const bool words = v->kind == YAML_TEXT && workload_field_is_list(key);
    if (v->kind != YAML_LIST && !pairs && !words) {
        rc = yaml_get_text(&r->in, key, v, &text);
        workload_put_text(&r->out->spec, text);
        return rc;
    }
    buf_add_str(&r->out->spec, "[");
    rc = pairs ? put_pairs(r, key, v) : words ? put_words(r, key, line, v) : put_texts(r, key, v);
    buf_add_str(&r->out->spec, "]");
    return rc;
}

/* What files for other programs call it, where no name here is nearly the same. */
static const char *elsewhere(const char *key)
{
    static const struct {
        const char *key, *here;
    } known[] = {
        {"command", "use `run: [/usr/bin/program, argument]`"},
        {"cmd", "use `run: [/usr/bin/program, argument]`"},
        {"exec", "use `run: [/usr/bin/program, argument]`"},
        {"args", "use `run: [/usr/bin/program, argument]`"},
        {"environment", "use `env: {NAME: value}`"},
        {"healthcheck", "use `alive: http://127.0.0.1:PORT/PATH`"},
        {"working_dir", "use `dir: /srv/www`"},
        {"hosts", "use `nodes: [n1]`"},
        {"replicas", "use `nodes: [n1, n2]`"},
        {"volumes", "use /data for the container's data, or `mounts: [/srv/www:/www]`"},
        {"services", "define each service as a workload with a `name`, separated by `---`"},
        {"version", "this looks like a docker-compose file, but a manifest needs `name`, `run` or "
                    "`image`, and `nodes`"},
        {"apiVersion", "this looks like a Kubernetes file, but a manifest needs `name`, `run` or "
                       "`image`, and `nodes`"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        if (strcmp(known[i].key, key) == 0) {
            return known[i].here;
        }
    }
    return NULL;
}

static int refuse_unknown(const struct reading *r, const char *key, size_t line)
{
    static const char *const own[] = {"name", "nodes", "role", "group", NULL};
    if (workload_never(key) != NULL) {
        return yaml_wrong(&r->in, line, "%s", workload_never(key));
    }
    if (elsewhere(key) != NULL) {
        return yaml_wrong(&r->in, line, "unknown workload field \"%s\": %s", key, elsewhere(key));
    }
    if (strchr(key, ':') != NULL) {
        return yaml_wrong(&r->in, line, "expected `key: value`, with a space after the colon");
    }
    char typed[41];
    text_copy(typed, sizeof typed, blob_str(key));
    const char *nearest = text_nearest_of(own, blob_str(typed));
    for (size_t i = 0; i < ARRAY_SIZE(shapes); i++) {
        nearest = text_nearest(typed, nearest, shapes[i].key);
    }
    for (size_t i = 0; workload_fields[i] != NULL; i++) {
        nearest = text_nearest(typed, nearest, workload_fields[i]);
    }
    return yaml_wrong(&r->in, line, "unknown workload field \"%s\"%s%s%s", typed,
                      nearest == NULL ? "" : ": did you mean ", nearest == NULL ? "" : nearest,
                      nearest == NULL ? "" : "?");
}

/* `stop: {signal: INT}` is the member stop_signal, and `stop: 5s` is stop_timeout. */
static int read_group(struct reading *r, const struct yaml_entry *group)
{
    const struct yaml_value *v = group->value;
    int rc = 0;
    if (strcmp(group->key, "stop") == 0 && v->kind == YAML_TEXT) {
        return take_member(r, "stop_timeout", group->line, v);
    }
    if (v->kind != YAML_MAP && !yaml_is_empty(v)) {
        return yaml_wrong(&r->in, group->line,
                          "%s must be a mapping, such as `limits: {memory: 256M}`", group->key);
    }
    for (size_t i = 0; rc == 0 && i < v->count; i++) {
        const struct yaml_entry *e = &v->entries[i];
        char name[64];
        (void)snprintf(name, sizeof name, "%.24s_%.32s", group->key, e->key);
        rc = is_field(name)
                 ? take_member(r, name, e->line, e->value)
                 : yaml_wrong(&r->in, e->line, "%s has no field \"%.40s\"", group->key, e->key);
    }
    return rc;
}

/* --- where it runs --- */

static int add_place(struct reading *r, size_t line, const char *prefix, const char *text)
{
    if (r->places == WORKLOAD_PLACES_MAX) {
        return yaml_wrong(
            &r->in, line,
            "too many placements (the limit is %d): use a role or group to select many nodes",
            WORKLOAD_PLACES_MAX);
    }
    if (text[0] == '\0') {
        return yaml_wrong(&r->in, line, "a node, role or group name is empty");
    }
    r->out->places[r->places++] = xasprintf("%s%s", prefix, text);
    return 0;
}

static int take_places(struct reading *r, const char *key, const struct yaml_value *v)
{
    const char *prefix = strcmp(key, "role") == 0    ? "role:"
                         : strcmp(key, "group") == 0 ? "group:"
                                                     : "";
    const char *text = "";
    int rc = 0;
    if (is_unset(key, v)) {
        return 0;
    }
    if (v->kind != YAML_LIST) {
        rc = yaml_get_text(&r->in, key, v, &text);
        char *copy = xstrdup(text);
        for (char *rest = copy, *one; rc == 0 && (one = strsep(&rest, ", \t\n")) != NULL;) {
            rc = one[0] == '\0' ? 0 : add_place(r, v->line, prefix, one);
        }
        free(copy);
        return rc;
    }
    for (size_t i = 0; rc == 0 && i < v->count; i++) {
        rc = yaml_get_text(&r->in, key, v->entries[i].value, &text);
        rc = rc != 0 ? rc : add_place(r, v->entries[i].line, prefix, text);
    }
    return rc;
}

static int read_name(struct reading *r, const struct yaml_entry *e)
{
    const char *text = "";
    const int rc = yaml_get_text(&r->in, e->key, e->value, &text);
    if (rc != 0) {
        return rc;
    }
    if (!text_is_name(text, strlen(text))) {
        return yaml_wrong(
            &r->in, e->line,
            "invalid name \"%.70s\": use 1 to 63 of a-z, 0-9 and -, with no - at either end", text);
    }
    (void)snprintf(r->out->name, sizeof r->out->name, "%.63s", text);
    return 0;
}

static int take_pair(struct reading *r, const struct yaml_entry *e)
{
    if (strcmp(e->key, "name") == 0) {
        return read_name(r, e);
    }
    if (strcmp(e->key, "nodes") == 0 || strcmp(e->key, "role") == 0 ||
        strcmp(e->key, "group") == 0) {
        return take_places(r, e->key, e->value);
    }
    if (is_field(e->key)) {
        return take_member(r, e->key, e->line, e->value);
    }
    if (shape_of(e->key) == SHAPE_GROUP) {
        return read_group(r, e);
    }
    return yaml_is_extension(e->key) ? 0 : refuse_unknown(r, e->key, e->line);
}

/* --- the whole manifest --- */

static size_t line_of_member(const struct reading *r, const char *member, size_t otherwise)
{
    for (size_t i = 0; i < r->keys_count; i++) {
        if (strcmp(r->keys[i].key, member) == 0) {
            return r->keys[i].line;
        }
    }
    return otherwise;
}

static int refuse_size(const struct reading *r, size_t line)
{
    return yaml_wrong(&r->in, line, "the manifest exceeds %d bytes: move long values into a file",
                      WORKLOAD_MANIFEST_MAX);
}

/* The reader refuses a repeated key, but env may also be a list of NAME=value. */
static int check_variables(const struct reading *r, char *const *env, size_t line)
{
    for (size_t i = 0; env != NULL && env[i] != NULL; i++) {
        const size_t len = strcspn(env[i], "=");
        for (size_t k = 0; k < i; k++) {
            if (strncmp(env[k], env[i], len + 1) == 0) {
                return yaml_wrong(&r->in, line, "env sets %.*s more than once", (int)len, env[i]);
            }
        }
    }
    return 0;
}

static int make_canonical(struct reading *r, size_t line)
{
    struct buf written = r->out->spec;
    buf_init(&r->out->spec, WORKLOAD_MANIFEST_MAX);
    const bool fits = workload_manifest_canonical(buf_blob(&written), &r->out->spec);
    buf_fini(&written);
    return fits ? 0 : refuse_size(r, line);
}

static int check(struct reading *r, size_t line)
{
    struct workload_spec spec;
    struct errmsg em = ERRMSG_INIT;
    const char *field;
    if (r->out->name[0] == '\0') {
        return yaml_wrong(&r->in, line,
                          "the workload has no name: add a line such as `name: hello`");
    }
    if (r->places == 0) {
        return yaml_wrong(&r->in, line,
                          "the workload has no placement: add `nodes: [n1]`, `nodes: all`, `role: "
                          "R` or `group: G`");
    }
    if (r->out->spec.err != 0) {
        return refuse_size(r, line);
    }
    if (workload_spec_parse(buf_blob(&r->out->spec), &spec, &field, &em) != 0) {
        return yaml_wrong(&r->in, line_of_member(r, field, line), "%s", em.text);
    }
    const int rc = check_variables(r, spec.env, line_of_member(r, "env", line));
    workload_spec_fini(&spec);
    return rc != 0 ? rc : make_canonical(r, line);
}

static bool has_places_of(const struct manifest *a, const struct manifest *b)
{
    for (size_t i = 0; b->places[i] != NULL; i++) {
        size_t k = 0;
        while (a->places[k] != NULL && strcmp(a->places[k], b->places[i]) != 0) {
            k++;
        }
        if (a->places[k] == NULL) {
            return false;
        }
    }
    return true;
}

static bool is_same(const struct manifest *a, const struct manifest *b)
{
    return has_places_of(a, b) && has_places_of(b, a) &&
           workload_manifests_equivalent(buf_blob(&a->spec), buf_blob(&b->spec));
}

/* A copy whose name was forgotten would take the first one's place. The same file may be named twice. */
static int check_name(struct reading *r, size_t line, const struct manifests *all)
{
    for (const struct manifest *m = all->all; m < r->out; m++) {
        if (strcmp(m->name, r->out->name) == 0 && !is_same(m, r->out)) {
            return yaml_wrong(&r->in, line, "a different workload named %s is already defined",
                              m->name);
        }
    }
    return 0;
}

static int take_document(struct reading *r, const struct yaml_value *root, struct manifests *all)
{
    int rc = 0;
    if (root->kind != YAML_MAP) {
        return yaml_wrong(&r->in, root->line,
                          "expected `key: value`, with a space after the colon");
    }
    if (all->count == MANIFESTS_MAX) {
        return yaml_wrong(&r->in, root->line, "too many workloads (the limit is %d per command)",
                          MANIFESTS_MAX);
    }
    r->out = &all->all[all->count++];
    *r->out = (struct manifest){.origin = xasprintf("%s:%zu", r->file, root->line)};
    r->places = r->keys_count = 0;
    buf_init(&r->out->spec, WORKLOAD_MANIFEST_MAX);
    buf_add_str(&r->out->spec, "{");
    for (size_t i = 0; rc == 0 && i < root->count; i++) {
        rc = take_pair(r, &root->entries[i]);
    }
    buf_add_str(&r->out->spec, "}");
    rc = rc != 0 ? rc : check(r, root->line);
    return rc != 0 ? rc : check_name(r, root->line, all);
}

int manifests_parse(const char *file, struct blob text, struct manifests *ret, struct errmsg *em)
{
    struct reading r = {.all = ret, .file = file};
    int rc = yaml_file_parse(file, text, &r.in, em);
    if (rc == 0 && r.in.documents.count == 0) {
        rc = yaml_wrong(&r.in, 1, "the file defines no workloads");
    }
    for (size_t i = 0; rc == 0 && i < r.in.documents.count; i++) {
        rc = take_document(&r, r.in.documents.entries[i].value, ret);
    }
    yaml_file_fini(&r.in);
    return rc;
}

void manifests_fini(struct manifests *m)
{
    for (size_t i = 0; i < m->count; i++) {
        buf_fini(&m->all[i].spec);
        free(m->all[i].origin);
        for (size_t k = 0; m->all[i].places[k] != NULL; k++) {
            free(m->all[i].places[k]);
        }
    }
    for (size_t i = 0; i < m->warnings_count; i++) {
        free(m->warnings[i]);
    }
    m->count = m->warnings_count = 0;
}
