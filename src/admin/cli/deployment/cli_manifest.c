#include "admin/cli/deployment/cli_manifest.h"

#include "admin/cli/cli_yaml.h"
#include "admin/cli/cli_yaml_doc.h"
#include "base/text.h"
#include "wire/workload_spec.h"

#define KEYS_MAX 32
#define VALUE_MAX 2048

struct reading {
    struct yaml_doc in;
    struct manifest *out;
    size_t places;
    struct {
        char key[24];
        size_t line;
    } keys[KEYS_MAX]; /* of the spec, as far as it was read */
    size_t keys_count;
};

static int take_text(const struct reading *r, const char *key, const yaml_node_t *v,
                     char out[VALUE_MAX])
{
    out[0] = '\0';
    if (v->type != YAML_SCALAR_NODE) {
        return yaml_wrong(&r->in, yaml_line(v), "%s must be a single string", key);
    }
    if (v->data.scalar.length >= VALUE_MAX ||
        strlen((const char *)v->data.scalar.value) != v->data.scalar.length) {
        return yaml_wrong(&r->in, yaml_line(v), "%s is longer than %d characters", key,
                          VALUE_MAX - 1);
    }
    (void)snprintf(out, VALUE_MAX, "%s", (const char *)v->data.scalar.value);
    return 0;
}

/* `key:` and nothing behind it, as templates leave it. */
static bool is_nothing(const yaml_node_t *v)
{
    const char *text = (const char *)v->data.scalar.value;
    return v->type == YAML_SCALAR_NODE && v->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           (text[0] == '\0' || strcmp(text, "~") == 0 || strcmp(text, "null") == 0);
}

/* --- the spec --- */

static int begin_member(struct reading *r, const char *key, size_t line)
{
    for (size_t i = 0; i < r->keys_count; i++) {
        if (strcmp(r->keys[i].key, key) == 0) {
            return yaml_wrong(&r->in, line, "this key is already set on line %zu", r->keys[i].line);
        }
    }
    CHECK(r->keys_count < KEYS_MAX);
    (void)snprintf(r->keys[r->keys_count].key, sizeof r->keys[0].key, "%s", key);
    r->keys[r->keys_count++].line = line;
    buf_addf(&r->out->spec, "%s\"%s\": ", r->out->spec.len > 1 ? ", " : "", key);
    return 0;
}

static int put_texts(struct reading *r, const char *key, const yaml_node_t *list)
{
    char text[VALUE_MAX];
    int rc = 0;
    buf_add_str(&r->out->spec, "[");
    for (const yaml_node_item_t *i = list->data.sequence.items.start;
         rc == 0 && i < list->data.sequence.items.top; i++) {
        rc = take_text(r, key, yaml_at(&r->in, *i), text);
        if (rc == 0) {
            buf_add_str(&r->out->spec, i == list->data.sequence.items.start ? "" : ", ");
            workload_put_text(&r->out->spec, text);
        }
    }
    buf_add_str(&r->out->spec, "]");
    return rc;
}

/* A command line as one text: words between blanks, with quotes as shells have them. What only a shell understands is no word,
 * and nobody is to wonder why a pipe does nothing. */
static int put_words(struct reading *r, size_t line, const char *text)
{
    char word[VALUE_MAX];
    size_t len = 0, count = 0;
    char quote = '\0';
    bool any = false;
    buf_add_str(&r->out->spec, "[");
    for (const char *c = text;; c++) {
        if (quote != '\0' && *c == '\0') {
            return yaml_wrong(
                &r->in, line,
                "unterminated quote in the workload's command: add the closing quote");
        }
        if (quote == '\0' && (*c == '\0' || *c == ' ' || *c == '\t' || *c == '\n')) {
            if (any) {
                word[len] = '\0';
                buf_add_str(&r->out->spec, count++ == 0 ? "" : ", ");
                workload_put_text(&r->out->spec, word);
            }
            any = false;
            len = 0;
            if (*c == '\0') {
                break;
            }
        } else if (quote == *c) {
            quote = '\0';
        } else if (quote == '\0' && (*c == '"' || *c == '\'')) {
            quote = *c;
            any = true;
        } else if (quote == '\0' && strchr("|&;<>`$*", *c) != NULL) {
            return yaml_wrong(&r->in, line,
                              "%c is a shell metacharacter, but the command does not run in a "
                              "shell: quote it, or use `run: [/bin/sh, -c, \"...\"]`",
                              *c);
        } else {
            if (*c == '\\' && quote != '\'' && c[1] != '\0') {
                c++;
            }
            word[len++] = *c;
            any = true;
        }
    }
    buf_add_str(&r->out->spec, "]");
    return 0;
}

/* env: {NAME: value} */
static int put_variables(struct reading *r, const yaml_node_t *map)
{
    int rc = 0;
    buf_add_str(&r->out->spec, "[");
    for (const yaml_node_pair_t *p = map->data.mapping.pairs.start;
         rc == 0 && p < map->data.mapping.pairs.top; p++) {
        char name[VALUE_MAX], value[VALUE_MAX];
        rc = take_text(r, "a variable name in env", yaml_at(&r->in, p->key), name);
        rc = rc != 0 ? rc : take_text(r, name, yaml_at(&r->in, p->value), value);
        if (rc == 0) {
            char *both = xasprintf("%s=%s", name, value);
            buf_add_str(&r->out->spec, p == map->data.mapping.pairs.start ? "" : ", ");
            workload_put_text(&r->out->spec, both);
            free(both);
        }
    }
    buf_add_str(&r->out->spec, "]");
    return rc;
}

static bool is_field(const char *key)
{
    size_t i = 0;
    while (workload_fields[i] != NULL && strcmp(workload_fields[i], key) != 0) {
        i++;
    }
    return workload_fields[i] != NULL;
}

static int take_member(struct reading *r, const char *key, size_t line, const yaml_node_t *v)
{
    char text[VALUE_MAX];
    if (is_nothing(v)) {
        return 0;
    }
    int rc = begin_member(r, key, line);
    if (rc != 0) {
        return rc;
    }
    if (v->type == YAML_SEQUENCE_NODE) {
        return put_texts(r, key, v);
    }
    if (v->type == YAML_MAPPING_NODE && strcmp(key, "env") == 0) {
        return put_variables(r, v);
    }
    rc = take_text(r, key, v, text);
    if (rc != 0) {
        return rc;
    }
    if (workload_field_is_list(key)) {
        return put_words(r, line, text);
    }
    workload_put_text(&r->out->spec, text);
    return 0;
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
        {"entrypoint", "use `run: [/usr/bin/program, argument]`"},
        {"environment", "use `env: {NAME: value}`"},
        {"healthcheck", "use `alive: http://127.0.0.1:PORT/PATH`"},
        {"working_dir", "use `dir: /srv/www`"},
        {"hosts", "use `nodes: [n1]`"},
        {"replicas", "use `nodes: [n1, n2]`"},
        {"volumes", "each container has its own data directory, /data"},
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

/* `stop: {signal: INT}` is the member stop_signal; `stop: 5s` its time. */
static int take_part(struct reading *r, const char *key, size_t line, const yaml_node_t *v)
{
    static const char *const words[] = {"name",       "image", "nodes", "role",   "group",   "run",
                                        "privileges", "env",   "user",  "dir",    "restart", "stop",
                                        "ready",      "alive", "probe", "limits", NULL};
    char name[64];
    int rc = 0;
    if (is_field(key)) {
        return take_member(r, key, line, v);
    }
    if (strcmp(key, "stop") == 0 && v->type == YAML_SCALAR_NODE) {
        return take_member(r, "stop_timeout", line, v);
    }
    bool group = strcmp(key, "stop") == 0 || strcmp(key, "probe") == 0 ||
                 strcmp(key, "limits") == 0;
    if (group && v->type != YAML_MAPPING_NODE) {
        return is_nothing(v)
                   ? 0
                   : yaml_wrong(&r->in, line,
                                "%s must be a mapping, such as `limits: {memory: 256M}`", key);
    }
    for (const yaml_node_pair_t *p = group ? v->data.mapping.pairs.start : NULL;
         rc == 0 && group && p < v->data.mapping.pairs.top; p++) {
        const yaml_node_t *k = yaml_at(&r->in, p->key);
        (void)snprintf(name, sizeof name, "%.24s_%.32s", key,
                       k->type == YAML_SCALAR_NODE ? (const char *)k->data.scalar.value : "");
        rc = is_field(name) ? take_member(r, name, yaml_line(k), yaml_at(&r->in, p->value))
                            : yaml_wrong(&r->in, yaml_line(k), "%s has no field \"%s\"", key,
                                         name + strlen(key) + 1);
    }
    if (!group && workload_never(key) != NULL) {
        return yaml_wrong(&r->in, line, "%s", workload_never(key));
    }
    if (!group && elsewhere(key) != NULL) {
        return yaml_wrong(&r->in, line, "unknown workload field \"%s\": %s", key, elsewhere(key));
    }
    if (!group) {
        const char *near = text_nearest_of(words, blob_str(key));
        return yaml_wrong(&r->in, line, "unknown workload field \"%.40s\"%s%s%s", key,
                          near == NULL ? "" : ": did you mean ", near == NULL ? "" : near,
                          near == NULL ? "" : "?");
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

static int take_places(struct reading *r, const char *key, const yaml_node_t *v)
{
    const char *prefix = strcmp(key, "role") == 0    ? "role:"
                         : strcmp(key, "group") == 0 ? "group:"
                                                     : "";
    char text[VALUE_MAX];
    int rc = 0;
    if (v->type != YAML_SEQUENCE_NODE) {
        rc = take_text(r, key, v, text);
        for (char *rest = text, *one; rc == 0 && (one = strsep(&rest, ", ")) != NULL;) {
            rc = one[0] == '\0' ? 0 : add_place(r, yaml_line(v), prefix, one);
        }
        return rc;
    }
    for (const yaml_node_item_t *i = v->data.sequence.items.start;
         rc == 0 && i < v->data.sequence.items.top; i++) {
        rc = take_text(r, key, yaml_at(&r->in, *i), text);
        rc = rc != 0 ? rc : add_place(r, yaml_line(yaml_at(&r->in, *i)), prefix, text);
    }
    return rc;
}

static int take_pair(struct reading *r, const yaml_node_pair_t *p)
{
    const yaml_node_t *v = yaml_at(&r->in, p->value);
    size_t line = yaml_line(yaml_at(&r->in, p->key));
    char key[VALUE_MAX], text[VALUE_MAX];
    int rc = take_text(r, "a key", yaml_at(&r->in, p->key), key);
    if (rc != 0) {
        return rc;
    }
    if (strcmp(key, "name") == 0) {
        rc = take_text(r, key, v, text);
        if (rc == 0 && !text_is_name(text, strlen(text))) {
            rc = yaml_wrong(
                &r->in, line,
                "invalid name \"%.70s\": use 1 to 63 of a-z, 0-9 and -, with no - at either end",
                text);
        }
        if (rc == 0) {
            (void)snprintf(r->out->name, sizeof r->out->name, "%.63s", text);
        }
        return rc;
    }
    if (strcmp(key, "nodes") == 0 || strcmp(key, "role") == 0 || strcmp(key, "group") == 0) {
        return take_places(r, key, v);
    }
    return take_part(r, key, line, v);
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
        return yaml_wrong(&r->in, line,
                          "the manifest exceeds %d bytes: move long values into a file",
                          WORKLOAD_MANIFEST_MAX);
    }
    if (workload_spec_parse(buf_blob(&r->out->spec), &spec, &field, &em) == 0) {
        workload_spec_fini(&spec);
        return 0;
    }
    for (size_t i = 0; i < r->keys_count; i++) {
        line = strcmp(r->keys[i].key, field) == 0 ? r->keys[i].line : line;
    }
    return yaml_wrong(&r->in, line, "%s", em.text);
}

static bool is_same(const struct manifest *a, const struct manifest *b)
{
    size_t i = 0;
    while (a->places[i] != NULL && b->places[i] != NULL &&
           strcmp(a->places[i], b->places[i]) == 0) {
        i++;
    }
    return a->places[i] == b->places[i] && blob_equal(buf_blob(&a->spec), buf_blob(&b->spec));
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

static int take_document(struct reading *r, const yaml_node_t *root, struct manifests *all)
{
    int rc = 0;
    if (root->type != YAML_MAPPING_NODE) {
        return yaml_wrong(&r->in, yaml_line(root),
                          "expected `name: value`, with a space after the colon");
    }
    if (all->count == MANIFESTS_MAX) {
        return yaml_wrong(&r->in, yaml_line(root),
                          "too many workloads (the limit is %d per command)", MANIFESTS_MAX);
    }
    r->out = &all->all[all->count++];
    r->places = r->keys_count = 0;
    buf_init(&r->out->spec, WORKLOAD_MANIFEST_MAX);
    buf_add_str(&r->out->spec, "{");
    for (const yaml_node_pair_t *p = root->data.mapping.pairs.start;
         rc == 0 && p < root->data.mapping.pairs.top; p++) {
        rc = take_pair(r, p);
    }
    buf_add_str(&r->out->spec, "}");
    rc = rc != 0 ? rc : check(r, yaml_line(root));
    return rc != 0 ? rc : check_name(r, yaml_line(root), all);
}

static int take_all(struct reading *r, yaml_parser_t *parser, struct manifests *ret)
{
    const size_t before = ret->count;
    for (;;) {
        int rc = yaml_load(&r->in, parser);
        if (rc != 0) {
            return rc;
        }
        const yaml_node_t *root = yaml_document_get_root_node(&r->in.doc);
        rc = root == NULL || is_nothing(root) ? 0 : take_document(r, root, ret);
        yaml_document_delete(&r->in.doc);
        if (rc != 0) {
            return rc;
        }
        if (root == NULL) {
            return ret->count > before ? 0 : yaml_wrong(&r->in, 1, "the file defines no workloads");
        }
    }
}

/* JSON may be indented with tabs, which mean nothing there. */
static int calm_tabs(const char *file, struct buf *text, struct errmsg *em)
{
    size_t at = 0;
    while (at < text->len && strchr(" \t\r\n", text->data[at]) != NULL && text->data[at] != '\0') {
        at++;
    }
    if (at == text->len || text->data[at] != '{') {
        return cli_yaml_refuse_tabs(file, text->data, text->len, em);
    }
    for (; at < text->len; at++) {
        text->data[at] = text->data[at] == '\t' ? ' ' : text->data[at];
    }
    return 0;
}

/* Copied from a page, with what is the page's: its marks for code, and spaces that are no plain ones. */
static int refuse_pasted(const char *file, struct blob text, struct errmsg *em)
{
    size_t line = 1;
    for (size_t i = 0; i < text.len; i++) {
        const char *c = (const char *)text.data + i;
        size_t left = text.len - i;
        if (left >= 3 && memcmp(c, "```", 3) == 0 && (i == 0 || c[-1] == '\n')) {
            return errmsg_set(em, -ERR_INVALID,
                              "%s:%zu: remove the ``` line, which is a Markdown code fence", file,
                              line);
        }
        if (left >= 2 && memcmp(c, "\xc2\xa0", 2) == 0 && i > 0 && strchr(":- \n", c[-1]) != NULL) {
            return errmsg_set(em, -ERR_INVALID,
                              "%s:%zu: the line contains a non-breaking space, probably copied "
                              "from a web page: replace it with a normal space",
                              file, line);
        }
        line += *c == '\n';
    }
    return 0;
}

int manifests_parse(const char *file, struct blob text, struct manifests *ret, struct errmsg *em)
{
    struct reading r = {.in = {.file = file, .em = em}};
    yaml_parser_t parser;
    struct buf copy;
    buf_init(&copy, text.len + 1);
    buf_add(&copy, text.data, text.len);
    int rc = refuse_pasted(file, text, em);
    rc = rc != 0 ? rc : calm_tabs(file, &copy, em);
    if (rc == 0) {
        CHECK(yaml_parser_initialize(&parser));
        yaml_parser_set_input_string(&parser, copy.data, copy.len);
        rc = take_all(&r, &parser, ret);
        yaml_parser_delete(&parser);
    }
    buf_fini(&copy);
    return rc;
}

void manifests_fini(struct manifests *m)
{
    for (size_t i = 0; i < m->count; i++) {
        buf_fini(&m->all[i].spec);
        for (size_t k = 0; m->all[i].places[k] != NULL; k++) {
            free(m->all[i].places[k]);
        }
    }
    m->count = 0;
}
