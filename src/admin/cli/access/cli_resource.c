/* `rap apply FILE` for a plain list of resources: the services that a file names, each with the options of `rap resource create`. What is there already is
 * changed to that, and nothing is deleted, so that it may be said again after each change of the file. */
#include "admin/cli/access/cli_resource.h"

#include "admin/cli/cli_forms.h"
#include "admin/cli/cli_util.h"
#include "admin/cli/cli_yaml_doc.h"
#include "base/labels.h"
#include "base/text.h"
#include "wire/method.h"

#define SEE_EXAMPLE "see `rap help apply` for an example"
#define FIELDS_MAX METHOD_FIELDS_MAX

struct service {
    char name[RESOURCE_TEXT_MAX + 1];
    size_t line;
    char *said[FIELDS_MAX]; /* by the place in the row of resource.create; NULL: not there */
};

struct reading {
    struct yaml_file in;
    const struct method *m;
    struct service *all;
    size_t count;
};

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

/* `labels: {env: prod}` becomes "env=prod". */
static int take_labels(struct reading *r, const struct yaml_entry *e, char **ret)
{
    char text[LABELS_TEXT_MAX_BYTES + 1];
    struct labels set = {.count = 0};
    struct errmsg em = ERRMSG_INIT;
    if (e->value->kind != YAML_MAP && !e->value->blank) {
        return yaml_wrong(&r->in, e->line, "%s must be a mapping, such as {env: prod}", e->key);
    }
    for (size_t i = 0; i < e->value->count; i++) {
        const struct yaml_entry *label = &e->value->entries[i];
        const char *value;
        const int rc = yaml_get_text(&r->in, label->key, label->value, &value);
        if (rc != 0) {
            return rc;
        }
        if (labels_add(&set, label->key, value, &em) != 0) {
            return yaml_wrong(&r->in, label->line, "%s", em.text);
        }
    }
    labels_format(&set, text);
    *ret = xstrdup(text);
    return 0;
}

static void put_labels(struct util_body *b, const char *labels)
{
    mp_doc_key(&b->w, &b->d, "labels");
    mp_put_array(&b->w, labels[0] == '\0' ? 0 : 1);
    if (labels[0] != '\0') {
        mp_put_str(&b->w, labels);
    }
}

static int take_field(struct reading *r, struct service *s, const struct yaml_entry *e)
{
    const char *key = e->key, *value = "";
    const size_t at = find_field(r->m, key);
    if (at == FIELDS_MAX) {
        static const char *const known[] = {
            "org",         "protocol",         "node",   "pool",     "target",     "credential",
            "allow-local", "allow-legacy-rdp", "labels", "identity", "tls-verify", "sso-callback",
            NULL};
        const char *nearest = text_nearest_of(known, blob_str(key));
        return yaml_wrong(&r->in, e->line, "unknown resource field \"%.40s\"%s%s%s", key,
                          nearest == NULL ? "" : ": did you mean ", nearest == NULL ? "" : nearest,
                          nearest == NULL ? "" : "?");
    }
    if (s->said[at] != NULL) {
        return yaml_wrong(&r->in, e->line, "%s is set more than once", key);
    }
    if (at == find_field(r->m, "labels")) {
        return take_labels(r, e, &s->said[at]);
    }
    int rc = 0;
    if (r->m->fields[at].type == METHOD_BOOL) {
        bool on = false;
        rc = yaml_get_flag(&r->in, key, e->value, &on);
        value = on ? "on" : "off";
    } else if (!e->value->blank || r->m->fields[at].required) {
        rc = yaml_get_text(&r->in, key, e->value, &value);
    }
    s->said[at] = xstrdup(value);
    return rc;
}

/* name NULL: it is among the fields. */
static int take_service(struct reading *r, const char *name, size_t line,
                        const struct yaml_value *map)
{
    int rc = 0;
    if (map->kind != YAML_MAP) {
        return yaml_wrong(
            &r->in, line,
            "expected a resource definition, such as `web1: {protocol: ssh, node: n1}`");
    }
    r->all = xrealloc(r->all, (r->count + 1) * sizeof *r->all);
    struct service *s = &r->all[r->count++];
    *s = (struct service){.line = line};
    const size_t at = find_field(r->m, "name");
    s->said[at] = name == NULL ? NULL : xstrdup(name);
    for (size_t i = 0; rc == 0 && i < map->count; i++) {
        rc = take_field(r, s, &map->entries[i]);
    }
    const char *org = s->said[find_field(r->m, "org")];
    if (rc == 0 && (s->said[at] == NULL || s->said[at][0] == '\0')) {
        return yaml_wrong(&r->in, line,
                          "the resource has no name: add a line such as `name: web1`");
    }
    (void)snprintf(s->name, sizeof s->name, "%s%s%s", org == NULL ? "" : org,
                   org == NULL ? "" : "/", rc == 0 ? s->said[at] : "");
    return rc;
}

static int compare_services(const void *a, const void *b)
{
    const struct service *x = a, *y = b;
    const int order = strcmp(x->name, y->name);
    return order != 0 ? order : (x->line > y->line) - (x->line < y->line);
}

/* Sorts a copy, because a file may define too many resources to compare each pair. */
static int check_unique(const struct reading *r)
{
    struct service *sorted = xcalloc(r->count, sizeof *sorted);
    int rc = 0;
    memcpy(sorted, r->all, r->count * sizeof *sorted);
    qsort(sorted, r->count, sizeof *sorted, compare_services);
    for (size_t i = 1; rc == 0 && i < r->count; i++) {
        if (strcmp(sorted[i - 1].name, sorted[i].name) == 0) {
            rc = yaml_wrong(&r->in, sorted[i].line, "%s is already defined on line %zu",
                            sorted[i].name, sorted[i - 1].line);
        }
    }
    free(sorted);
    return rc;
}

/* `web1: {...}` for each, a list with `name:` in each, or one. */
static int take_document(struct reading *r, const struct yaml_value *root)
{
    const struct yaml_value *name = yaml_find(root, "name");
    int rc = 0;
    if (root->kind == YAML_TEXT || (name != NULL && name->kind != YAML_MAP)) {
        return take_service(r, NULL, root->line, root);
    }
    for (size_t i = 0; rc == 0 && i < root->count; i++) {
        rc = take_service(r, root->entries[i].key, root->entries[i].line, root->entries[i].value);
    }
    return rc;
}

static int read_all(struct reading *r, const char *file, struct blob text, struct errmsg *em)
{
    int rc = yaml_file_parse(file, text, &r->in, em);
    for (size_t i = 0; rc == 0 && i < r->in.documents.count; i++) {
        rc = take_document(r, r->in.documents.entries[i].value);
    }
    if (rc == 0) {
        rc = r->count == 0 ? yaml_wrong(&r->in, 1, "the file defines no resources")
                           : check_unique(r);
    }
    yaml_file_fini(&r->in);
    return rc;
}

static bool has_text(const struct yaml_value *map)
{
    for (size_t i = 0; map->kind == YAML_MAP && i < map->count; i++) {
        const struct yaml_entry *e = &map->entries[i];
        if (e->value->kind == YAML_TEXT) {
            return true;
        }
    }
    return false;
}

/* The entries of a policy's sections are mappings, where the entries of a resource are texts. */
bool cli_is_resource_list(struct blob text)
{
    struct errmsg em = ERRMSG_INIT;
    struct yaml_file in;
    bool is_list = false, is_policy = yaml_file_parse("", text, &in, &em) != 0;
    for (size_t i = 0; !is_policy && i < in.documents.count; i++) {
        const struct yaml_value *root = in.documents.entries[i].value;
        for (size_t k = 0; k < root->count; k++) {
            const char *key = root->entries[k].key == NULL ? "" : root->entries[k].key;
            const struct yaml_value *value = root->entries[k].value;
            if (value->kind == YAML_MAP) {
                is_list = is_list || (!yaml_is_extension(key) && has_text(value));
            } else {
                is_list = is_list || strcmp(key, "name") == 0;
                is_policy = is_policy || strcmp(key, "version") == 0 || strcmp(key, "policy") == 0;
            }
        }
    }
    yaml_file_fini(&in);
    return is_list && !is_policy;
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
        const bool labels = i == find_field(m, "labels"); /* an update has a request of its own */
        if (s->said[i] == NULL || (now.len > 0 && (names || labels || is_so(now, f, s->said[i])))) {
            continue;
        }
        if (labels) {
            put_labels(b, s->said[i]);
        } else if (f->type == METHOD_BOOL) {
            mp_doc_bool(&b->w, &b->d, f->name, strcmp(s->said[i], "on") == 0);
        } else {
            mp_doc_str(&b->w, &b->d, f->name, s->said[i]);
        }
        count++;
    }
    return count;
}

/* A dry run that prints only errors, and the warnings if the user asked for a dry run. */
static int check_change(struct cli *c, const char *http, struct buf *path, struct blob body)
{
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    const bool was_dry_run = c->dry_run;
    c->dry_run = true;
    const int rc = client_send(c, http, path, body, &doc);
    c->dry_run = was_dry_run;
    if (rc == CLI_OK && was_dry_run) {
        util_warnings(c, buf_blob(&doc));
    }
    buf_fini(&doc);
    return rc;
}

static bool labels_differ(const char *wanted, struct blob now)
{
    struct mp_reader r;
    struct buf have;
    buf_init(&have, LABELS_TEXT_MAX_BYTES + 1);
    mp_reader_init(&r, mp_find(now, "labels"));
    for (uint32_t n = mp_get_array(&r, LABELS_MAX); n > 0; n--) {
        const struct blob label = mp_get_str(&r, LABELS_TEXT_MAX_BYTES);
        buf_addf(&have, "%s%.*s", have.len == 0 ? "" : ",", (int)label.len,
                 (const char *)label.data);
    }
    const bool differ = wanted != NULL && strcmp(wanted, buf_cstr(&have)) != 0;
    buf_fini(&have);
    return differ;
}

/* Initializes `path` and `body`, and returns the encoded body. */
static struct blob build_relabeling(const struct service *s, const char *labels, struct buf *path,
                                    struct util_body *body)
{
    util_path(path, "/v1/resources/", s->name, "/labels");
    util_body_begin(body);
    put_labels(body, labels);
    mp_doc_bool(&body->w, &body->d, "replace", true);
    return util_body_end(body);
}

static int replace_labels(struct cli *c, const struct service *s, const char *labels,
                          bool check_only)
{
    struct util_body body;
    struct buf path;
    const struct blob bytes = build_relabeling(s, labels, &path, &body);
    const int rc = check_only ? check_change(c, "POST", &path, bytes)
                              : util_mutate(c, "POST", &path, bytes,
                                            "Updated the labels of resource %s.", s->name);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

/* Prints what the two requests print when they are sent separately. */
static int send_update_batch(struct cli *c, const struct service *s, struct blob batch)
{
    AUTO_BUF(path, CLI_PATH_MAX);
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    buf_add_str(&path, "/v1/batch");
    const int rc = client_send(c, "POST", &path, batch, &doc);
    if (rc != CLI_OK) {
        return rc;
    }
    struct mp_reader results;
    mp_reader_init(&results, mp_find(buf_blob(&doc), "results"));
    (void)mp_get_array(&results, 2);
    util_done(c, mp_skip(&results), "Updated resource %s.", s->name);
    util_done(c, mp_skip(&results), "Updated the labels of resource %s.", s->name);
    util_warnings(c, buf_blob(&doc));
    return CLI_OK;
}

/* Between two separate requests, the grants for the old labels would open the new target. */
static int update_with_labels(struct cli *c, const struct service *s, struct buf *path,
                              struct blob changes, const char *labels)
{
    struct util_body body, relabeling;
    struct buf labels_path;
    const struct blob new_labels = build_relabeling(s, labels, &labels_path, &relabeling);
    util_body_begin(&body);
    mp_doc_key(&body.w, &body.d, "requests");
    mp_put_array(&body.w, 2);
    cli_put_batch_request(&body.w, "PATCH", buf_cstr(path), changes);
    cli_put_batch_request(&body.w, "POST", buf_cstr(&labels_path), new_labels);
    const int rc = send_update_batch(c, s, util_body_end(&body));
    util_body_fini(&body);
    util_body_fini(&relabeling);
    buf_fini(&labels_path);
    return rc;
}

static int apply(struct cli *c, const struct method *m, const struct service *s, bool check_only,
                 bool *ret_made)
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
    const char *labels = s->said[find_field(m, "labels")];
    const bool relabel = there && labels_differ(labels, buf_blob(&now));
    const bool as_batch = relabel && changes > 0 && !check_only;
    if (rc == CLI_OK && !there) {
        buf_fini(&path);
        util_path(&path, "/v1/resources", NULL, "");
    }
    if (rc == CLI_OK && check_only) {
        rc = there && changes == 0 ? CLI_OK
                                   : check_change(c, there ? "PATCH" : "POST", &path, bytes);
    } else if (rc == CLI_OK && !there) {
        rc = util_mutate(c, "POST", &path, bytes, "Created resource %s.", s->name);
        *ret_made = true;
    } else if (rc == CLI_OK && as_batch) {
        rc = update_with_labels(c, s, &path, bytes, labels);
    } else if (rc == CLI_OK && changes > 0) {
        rc = util_mutate(c, "PATCH", &path, bytes, "Updated resource %s.", s->name);
    } else if (rc == CLI_OK && !relabel) {
        util_done(c, buf_blob(&now), "Resource %s is unchanged.", s->name);
    }
    if (rc == CLI_OK && relabel && !as_batch) {
        rc = replace_labels(c, s, labels, check_only);
    }
    if (rc == CLI_OK && check_only && c->dry_run) {
        const char *change = changes > 0 || relabel ? "would be updated" : "is unchanged";
        char *line = xasprintf("Resource %s %s.", s->name, there ? change : "would be created");
        out_line(c, line);
        free(line);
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

int cli_apply_resource_list(struct cli *c, const char *file, struct blob text)
{
    struct errmsg em = ERRMSG_INIT;
    struct reading r = {.m = METHOD(resource, create)};
    bool made = false;
    const bool previews = c->dry_run && !c->json;
    const char *shown = strcmp(file, "-") == 0 ? "stdin" : file;
    int rc = read_all(&r, shown, text, &em);
    rc = rc == 0 ? CLI_OK : cli_fail_here(c, rc, SEE_EXAMPLE, "nothing was applied", &em);
    for (size_t i = 0; rc == CLI_OK && i < r.count; i++) {
        mean_local(r.m, &r.all[i]);
        const bool checks_first = previews || (!c->dry_run && r.count > 1);
        rc = checks_first ? apply(c, r.m, &r.all[i], true, &made) : CLI_OK;
        if (rc != CLI_OK) {
            cli_note(c, "resource %s (%s:%zu) was refused, so nothing was applied", r.all[i].name,
                     shown, r.all[i].line);
        }
    }
    if (rc == CLI_OK && previews) {
        cli_note(c, "dry run: nothing was changed");
    }
    for (size_t i = 0; rc == CLI_OK && !previews && i < r.count; i++) {
        rc = apply(c, r.m, &r.all[i], false, &made);
        if (rc != CLI_OK) {
            cli_note(c, "stopped at resource %s (%s:%zu); the resources before it were applied",
                     r.all[i].name, shown, r.all[i].line);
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
    return rc;
}
