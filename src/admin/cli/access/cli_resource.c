/* `rap resource apply FILE`: the services that a file names, each with the options of `rap resource create`. What is there already is
 * changed to that, and nothing is deleted, so that it may be said again after each change of the file. */
#include "admin/cli/cli_util.h"

#include "admin/cli/cli_yaml.h"
#include "admin/cli/cli_yaml_doc.h"
#include "base/text_file.h"
#include "wire/method.h"

#define FILE_MAX (1u << 20)
#define FIELDS_MAX METHOD_FIELDS_MAX

struct service {
    char name[RESOURCE_TEXT_MAX + 1];
    size_t line;
    char *said[FIELDS_MAX]; /* by the place in the row of resource.create; NULL: not there */
};

struct reading {
    struct yaml_doc in;
    const struct method *m;
    struct service *all;
    size_t count;
};

static const char *text_of(const yaml_node_t *n)
{
    return n->type == YAML_SCALAR_NODE &&
                   strlen((const char *)n->data.scalar.value) == n->data.scalar.length
               ? (const char *)n->data.scalar.value
               : NULL;
}

/* As the command line calls it, or as the API does. */
static size_t find_field(const struct method *m, const char *key)
{
    size_t i = 0;
    while (i < FIELDS_MAX && m->fields[i].name != NULL && strcmp(m->fields[i].name, key) != 0 &&
           (m->fields[i].option == NULL || strcmp(m->fields[i].option, key) != 0)) {
        i++;
    }
    return i < FIELDS_MAX && m->fields[i].name != NULL ? i : FIELDS_MAX;
}

static int take_field(struct reading *r, struct service *s, const yaml_node_pair_t *p)
{
    const yaml_node_t *k = yaml_at(&r->in, p->key), *v = yaml_at(&r->in, p->value);
    const char *key = text_of(k), *value = text_of(v);
    bool on;
    if (key == NULL || value == NULL) {
        return yaml_wrong(&r->in, yaml_line(k),
                          "a resource must consist of `key: value` pairs, such as `node: n1`");
    }
    const size_t at = find_field(r->m, key);
    if (at == FIELDS_MAX) {
        static const char *const known[] = {"org",         "protocol",         "node",
                                            "pool",        "target",           "credential",
                                            "allow-local", "allow-legacy-rdp", NULL};
        const char *near = text_nearest_of(known, blob_str(key));
        return yaml_wrong(&r->in, yaml_line(k), "unknown resource field \"%.40s\"%s%s%s", key,
                          near == NULL ? "" : ": did you mean ", near == NULL ? "" : near,
                          near == NULL ? "" : "?");
    }
    if (r->m->fields[at].type == METHOD_BOOL && !cli_yaml_flag(value, &on)) {
        return yaml_wrong(&r->in, yaml_line(v), "%s must be on or off", key);
    }
    if (s->said[at] != NULL) {
        return yaml_wrong(&r->in, yaml_line(k), "%s is set more than once", key);
    }
    s->said[at] = r->m->fields[at].type == METHOD_BOOL ? xstrdup(on ? "on" : "off")
                                                       : xstrdup(value);
    return 0;
}

/* name NULL: it is among the fields. */
static int take_service(struct reading *r, const char *name, size_t line, const yaml_node_t *map)
{
    int rc = 0;
    if (map->type != YAML_MAPPING_NODE) {
        return yaml_wrong(
            &r->in, line,
            "expected a resource definition, such as `web1: {protocol: ssh, node: n1}`");
    }
    r->all = xrealloc(r->all, (r->count + 1) * sizeof *r->all);
    struct service *s = &r->all[r->count++];
    *s = (struct service){.line = line};
    const size_t at = find_field(r->m, "name");
    s->said[at] = name == NULL ? NULL : xstrdup(name);
    for (const yaml_node_pair_t *p = map->data.mapping.pairs.start;
         rc == 0 && p < map->data.mapping.pairs.top; p++) {
        rc = take_field(r, s, p);
    }
    const char *org = s->said[find_field(r->m, "org")];
    if (rc == 0 && (s->said[at] == NULL || s->said[at][0] == '\0')) {
        return yaml_wrong(&r->in, line,
                          "the resource has no name: add a line such as `name: web1`");
    }
    (void)snprintf(s->name, sizeof s->name, "%s%s%s", org == NULL ? "" : org,
                   org == NULL ? "" : "/", rc == 0 ? s->said[at] : "");
    for (size_t i = 0; rc == 0 && i + 1 < r->count; i++) {
        rc = strcmp(r->all[i].name, s->name) != 0
                 ? 0
                 : yaml_wrong(&r->in, line, "%s is already defined on line %zu", s->name,
                              r->all[i].line);
    }
    return rc;
}

static bool has_name(struct reading *r, const yaml_node_t *map)
{
    bool found = false;
    for (const yaml_node_pair_t *p = map->data.mapping.pairs.start;
         !found && p < map->data.mapping.pairs.top; p++) {
        const char *key = text_of(yaml_at(&r->in, p->key));
        found = key != NULL && strcmp(key, "name") == 0 &&
                text_of(yaml_at(&r->in, p->value)) != NULL;
    }
    return found;
}

/* `web1: {...}` for each, a list with `name:` in each, or one. */
static int take_document(struct reading *r, const yaml_node_t *root)
{
    int rc = 0;
    if (root->type == YAML_SEQUENCE_NODE) {
        for (const yaml_node_item_t *i = root->data.sequence.items.start;
             rc == 0 && i < root->data.sequence.items.top; i++) {
            rc = take_service(r, NULL, yaml_line(yaml_at(&r->in, *i)), yaml_at(&r->in, *i));
        }
        return rc;
    }
    if (root->type != YAML_MAPPING_NODE || has_name(r, root)) {
        return take_service(r, NULL, yaml_line(root), root);
    }
    for (const yaml_node_pair_t *p = root->data.mapping.pairs.start;
         rc == 0 && p < root->data.mapping.pairs.top; p++) {
        const yaml_node_t *k = yaml_at(&r->in, p->key);
        const char *name = text_of(k);
        rc = take_service(r, name == NULL ? "" : name, yaml_line(k), yaml_at(&r->in, p->value));
    }
    return rc;
}

static int read_all(struct reading *r, struct buf *text)
{
    yaml_parser_t parser;
    int rc = cli_yaml_refuse_tabs(r->in.file, text->data, text->len, r->in.em);
    CHECK(yaml_parser_initialize(&parser));
    yaml_parser_set_input_string(&parser, text->data, text->len);
    for (bool more = true; rc == 0 && more;) {
        rc = yaml_load(&r->in, &parser);
        if (rc != 0) {
            break;
        }
        const yaml_node_t *root = yaml_document_get_root_node(&r->in.doc);
        more = root != NULL;
        rc = more ? take_document(r, root) : 0;
        yaml_document_delete(&r->in.doc);
    }
    yaml_parser_delete(&parser);
    return rc == 0 && r->count == 0 ? yaml_wrong(&r->in, 1, "the file defines no resources") : rc;
}

/* --- what is to be done --- */

/* Where the answer has what the request calls so. */
static bool is_so(struct blob now, const struct method_field *f, const char *value)
{
    static const struct {
        const char *name, *keys[2];
    } refs[] = {{"node", {"node_name", "node_id"}},
                {"pool", {"egress_pool_name", "egress_pool_id"}}};
    char text[RESOURCE_REF_MAX_BYTES + 1];
    if (f->type == METHOD_BOOL) {
        return mp_find_bool(now, f->name) == (strcmp(value, "on") == 0);
    }
    for (size_t i = 0; i < ARRAY_SIZE(refs); i++) {
        for (size_t k = 0; strcmp(f->name, refs[i].name) == 0 && k < 2; k++) {
            mp_find_str(now, refs[i].keys[k], text, sizeof text);
            if (strcasecmp(text, value) == 0) {
                return true;
            }
        }
    }
    mp_find_str(now, f->name, text, sizeof text);
    return strcmp(text, value) == 0 || (strcmp(value, "none") == 0 && text[0] == '\0');
}

/* now: as it is; empty: it is not there. How many fields differ. */
static size_t put_changes(const struct method *m, const struct service *s, struct blob now,
                          struct util_body *b)
{
    size_t count = 0;
    for (size_t i = 0; i < FIELDS_MAX && m->fields[i].name != NULL; i++) {
        const struct method_field *f = &m->fields[i];
        const bool names = strcmp(f->name, "name") == 0 || strcmp(f->name, "organization_id") == 0;
        if (s->said[i] == NULL || (now.len > 0 && (names || is_so(now, f, s->said[i])))) {
            continue;
        }
        if (f->type == METHOD_BOOL) {
            mp_doc_bool(&b->w, &b->d, f->name, strcmp(s->said[i], "on") == 0);
        } else {
            mp_doc_str(&b->w, &b->d, f->name, s->said[i]);
        }
        count++;
    }
    return count;
}

static int apply(struct cli *c, const struct method *m, const struct service *s, bool *ret_made)
{
    struct util_body body;
    struct buf path, now;
    /* "/web1" is nobody's but the platform's: a bare name may be what an organization has. */
    char *whole = xasprintf("%s%s", strchr(s->name, '/') == NULL ? "/" : "", s->name);
    util_path(&path, "/v1/resources/", whole, "");
    free(whole);
    buf_init(&now, CLIENT_DOC_MAX);
    int rc = client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, c->timeout_ms, &now);
    const bool there = rc == 0;
    if (rc != 0 && rc != -ERR_NOT_FOUND) {
        buf_clear(&now);
        rc = client_get(c, &path, &now); /* which tries again, and says why not */
    } else {
        rc = CLI_OK;
    }
    util_body_begin(&body);
    const size_t changes = put_changes(m, s, there ? buf_blob(&now) : blob_of(NULL, 0), &body);
    const struct blob bytes = util_body_end(&body);
    if (rc == CLI_OK && !there) {
        buf_fini(&path);
        util_path(&path, "/v1/resources", NULL, "");
        rc = util_mutate(c, "POST", &path, bytes, "Created resource %s.", s->name);
        *ret_made = true;
    } else if (rc == CLI_OK && changes > 0) {
        rc = util_mutate(c, "PATCH", &path, bytes, "Updated resource %s.", s->name);
    } else if (rc == CLI_OK) {
        util_done(c, buf_blob(&now), "Resource %s is unchanged.", s->name);
    }
    util_body_fini(&body);
    buf_fini(&path);
    buf_fini(&now);
    return rc;
}

/* Whoever names loopback means the node itself, as on the command line. */
static void mean_local(const struct method *m, struct service *s)
{
    const char *target = s->said[find_field(m, "target")];
    char **local = &s->said[find_field(m, "allow-local")];
    if (target != NULL && *local == NULL && cli_is_loopback(target)) {
        *local = xstrdup("on");
    }
}

int cli_run_resource_apply(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    const char *option = cli_get(c, "file");
    const char *file = option != NULL ? option : c->operands[0];
    struct reading r = {.in = {.em = &em}, .m = METHOD(resource, create)};
    struct buf text;
    bool made = false;
    if (file == NULL || (option != NULL && c->operands[0] != NULL)) {
        return cli_usage(c, "see `rap help resource apply` for an example", "%s",
                         file == NULL ? "missing file, as in `rap resource apply services.yaml`"
                                      : "specify only one file");
    }
    r.in.file = strcmp(file, "-") == 0 ? "stdin" : file;
    int rc = text_file_read(file, FILE_MAX, &text, &em);
    rc = rc != 0 ? rc : read_all(&r, &text);
    rc = rc == 0 ? CLI_OK
                 : cli_fail_here(c, rc, "see `rap help resource apply` for an example",
                                 "nothing was applied", &em);
    for (size_t i = 0; rc == CLI_OK && i < r.count; i++) {
        mean_local(r.m, &r.all[i]);
        rc = apply(c, r.m, &r.all[i], &made);
        if (rc != CLI_OK) {
            cli_note(c, "stopped at resource %s (%s:%zu); the resources before it were applied",
                     r.all[i].name, r.in.file, r.all[i].line);
        }
    }
    if (rc == CLI_OK && made && !c->json && !c->dry_run) {
        cli_note(c, "run `rap grant who NAME` to see the users of a resource, or `rap grant create "
                    "--team T --resource '*'` to give a team access to all resources");
    }
    for (size_t i = 0; i < r.count; i++) {
        for (size_t k = 0; k < FIELDS_MAX; k++) {
            free(r.all[i].said[k]);
        }
    }
    free(r.all);
    buf_fini(&text);
    return rc;
}
