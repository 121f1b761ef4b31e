#include "admin/cli/access/kubeconfig.h"

#define PIECE_MAX 4096
#define CURRENT_CONTEXT "current-context"

static const struct {
    const char *list, *item;
} kube_keys[KUBE_SECTION_COUNT] = {
    [KUBE_CLUSTERS] = {"clusters", "cluster"},
    [KUBE_USERS] = {"users", "user"},
    [KUBE_CONTEXTS] = {"contexts", "context"},
};

/* --- reading --- */

static const struct yaml_entry *root_of(const struct kubeconfig *k)
{
    return &k->file.documents.entries[0];
}

static const struct yaml_entry *top_entry(const struct kubeconfig *k, const char *key)
{
    const struct yaml_value *root = root_of(k)->value;
    for (size_t i = 0; i < root->count; i++) {
        if (strcmp(root->entries[i].key, key) == 0) {
            return &root->entries[i];
        }
    }
    return NULL;
}

/* Returns "" unless the map has a text under this key. */
static const char *text_at(const struct yaml_value *map, const char *key)
{
    const struct yaml_value *v = map == NULL ? NULL : yaml_find(map, key);
    return v != NULL && v->kind == YAML_TEXT ? v->text : "";
}

static const struct yaml_entry *named_item(const struct kubeconfig *k, enum kube_section section,
                                           const char *name)
{
    const struct yaml_entry *list = top_entry(k, kube_keys[section].list);
    for (size_t i = 0; list != NULL && i < list->value->count; i++) {
        if (strcmp(text_at(list->value->entries[i].value, "name"), name) == 0) {
            return &list->value->entries[i];
        }
    }
    return NULL;
}

static int check_structure(const struct kubeconfig *k)
{
    const struct yaml_value *root;
    const int rc = yaml_only_document(&k->file, &root);
    if (rc != 0) {
        return rc;
    }
    if (root == NULL || root->kind != YAML_MAP ||
        (yaml_find(root, "kind") != NULL && strcmp(text_at(root, "kind"), "Config") != 0)) {
        return yaml_wrong(&k->file, root == NULL ? 1 : root->line,
                          "this is not a kubeconfig file, which is a mapping with `kind: Config`");
    }
    for (size_t i = 0; i < KUBE_SECTION_COUNT; i++) {
        const struct yaml_entry *list = top_entry(k, kube_keys[i].list);
        if (list != NULL && list->value->kind != YAML_LIST && list->value->kind != YAML_NULL) {
            return yaml_wrong(&k->file, list->line, "%s must be a list", list->key);
        }
    }
    return 0;
}

/* Replaces the bytes from `begin` to `end`, and parses the result. Earlier pointers into the tree become invalid. */
static int replace_range(struct kubeconfig *k, size_t begin, size_t end, const char *piece)
{
    struct yaml_file old = k->file;
    const char *text = buf_cstr(&old.text);
    char *edited = xasprintf("%.*s%s%s", (int)begin, text, piece, text + end);
    const int rc = yaml_file_parse(old.name, blob_str(edited), &k->file, old.em);
    yaml_file_fini(&old);
    free(edited);
    return rc != 0 ? rc : check_structure(k);
}

int kubeconfig_parse(const char *name, struct blob text, struct kubeconfig *ret, struct errmsg *em)
{
    *ret = (struct kubeconfig){.uses_crlf = text.len > 0 &&
                                            memchr(text.data, '\r', text.len) != NULL};
    const int rc = yaml_file_parse(name, text, &ret->file, em);
    if (rc != 0 || ret->file.documents.count > 0) {
        return rc != 0 ? rc : check_structure(ret);
    }
    const size_t end = ret->file.text.len;
    const bool ends_line = end == 0 || ret->file.text.data[end - 1] == '\n';
    return replace_range(ret, end, end,
                         ends_line ? "apiVersion: v1\nkind: Config\n"
                                   : "\napiVersion: v1\nkind: Config\n");
}

void kubeconfig_fini(struct kubeconfig *k)
{
    yaml_file_fini(&k->file);
}

static enum kube_entry_state check_cluster(const struct yaml_value *cluster,
                                           const struct kube_target *target)
{
    const char *server = text_at(cluster, "server");
    const size_t up_to_port = (size_t)(strrchr(target->server, ':') - target->server) + 1;
    if (strncmp(server, target->server, up_to_port) != 0) {
        return KUBE_ENTRY_FOREIGN;
    }
    const bool same = strcmp(server, target->server) == 0 &&
                      strcmp(text_at(cluster, "proxy-url"),
                             target->proxy_url == NULL ? "" : target->proxy_url) == 0;
    return same ? KUBE_ENTRY_CURRENT : KUBE_ENTRY_OUTDATED;
}

enum kube_entry_state kubeconfig_check(const struct kubeconfig *k, enum kube_section section,
                                       const struct kube_target *target)
{
    const struct yaml_entry *item = named_item(k, section, target->name);
    if (item == NULL) {
        return KUBE_ENTRY_MISSING;
    }
    const struct yaml_value *settings = yaml_find(item->value, kube_keys[section].item);
    if (section == KUBE_CLUSTERS) {
        return check_cluster(settings, target);
    }
    /* Any user entry will do, because clients send no credentials to an http:// server. */
    const bool fits = section == KUBE_USERS ||
                      strcmp(text_at(settings, "cluster"), target->name) == 0;
    return fits ? KUBE_ENTRY_CURRENT : KUBE_ENTRY_FOREIGN;
}

bool kubeconfig_lacks_contexts(const struct kubeconfig *k)
{
    const struct yaml_entry *list = top_entry(k, kube_keys[KUBE_CONTEXTS].list);
    return (list == NULL || list->value->count == 0) &&
           text_at(root_of(k)->value, CURRENT_CONTEXT)[0] == '\0';
}

/* --- editing --- */

/* How new text is written: as JSON, which is valid inside any brackets, or as indented lines. */
struct kube_style {
    bool json;
    int indent; /* of a list's dash, or of a mapping's keys */
};

static int column_at(const struct kubeconfig *k, size_t offset)
{
    size_t start = offset;
    while (start > 0 && k->file.text.data[start - 1] != '\n') {
        start--;
    }
    return (int)(offset - start);
}

static struct kube_style style_inside(const struct kubeconfig *k, const struct yaml_entry *parent)
{
    size_t at = parent->begin;
    if (parent->value->kind == YAML_LIST && !parent->value->flow) {
        for (at = parent->value->entries[0].begin; at > 0 && k->file.text.data[at] != '-';) {
            at--;
        }
    }
    return (struct kube_style){.json = parent->value->flow, .indent = column_at(k, at)};
}

/* Writes a list item without its dash. */
static void put_item(enum kube_section section, const struct kube_target *t,
                     struct kube_style style, struct buf *out)
{
    const struct {
        enum kube_section section;
        const char *key, *value;
    } settings[] = {{KUBE_CLUSTERS, "server", t->server},
                    {KUBE_CLUSTERS, "proxy-url", t->proxy_url},
                    {KUBE_CONTEXTS, "cluster", t->name},
                    {KUBE_CONTEXTS, "user", t->name}};
    size_t count = 0;
    if (style.json) {
        buf_addf(out, "{\"name\": \"%s\", \"%s\": {", t->name, kube_keys[section].item);
    } else {
        buf_addf(out, "name: %s\n%*s%s:", t->name, style.indent + 2, "", kube_keys[section].item);
    }
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        if (settings[i].section != section || settings[i].value == NULL) {
            continue;
        }
        if (style.json) {
            buf_addf(out, "%s\"%s\": \"%s\"", count > 0 ? ", " : "", settings[i].key,
                     settings[i].value);
        } else {
            buf_addf(out, "\n%*s%s: %s", style.indent + 4, "", settings[i].key, settings[i].value);
        }
        count++;
    }
    buf_add_str(out, style.json ? "}}" : count == 0 ? " {}" : "");
}

/* Adds an item, or a key with its value, at the end of a list or mapping. */
static int append_to(struct kubeconfig *k, const struct yaml_entry *parent, const char *piece)
{
    const struct yaml_value *v = parent->value;
    size_t at = parent->end - 1;
    char *separated;
    if (v->flow) {
        at = v->count == 0 ? at : v->entries[v->count - 1].end;
        separated = xasprintf("%s%s", v->count == 0 ? "" : ", ", piece);
    } else {
        at += strcspn(buf_cstr(&k->file.text) + at, "\n"); /* after a comment on that line */
        separated = xasprintf("\n%*s%s%s", style_inside(k, parent).indent, "",
                              v->kind == YAML_LIST ? "- " : "", piece);
    }
    const int rc = replace_range(k, at, at, separated);
    free(separated);
    return rc;
}

/* `value` starts with the space or the line break that follows the key's colon. */
static int set_top_value(struct kubeconfig *k, const char *key, const char *value)
{
    const struct yaml_entry *old = top_entry(k, key);
    if (old == NULL) {
        char *piece = xasprintf(root_of(k)->value->flow ? "\"%s\":%s" : "%s:%s", key, value);
        const int rc = append_to(k, root_of(k), piece);
        free(piece);
        return rc;
    }
    size_t begin = old->begin;
    while (begin > 0 && k->file.text.data[begin - 1] == ' ') {
        begin--;
    }
    return replace_range(k, begin, old->end, value);
}

static int write_item(struct kubeconfig *k, enum kube_section section,
                      const struct kube_target *target, struct buf *piece)
{
    const struct yaml_entry *list = top_entry(k, kube_keys[section].list);
    const struct yaml_entry *old = named_item(k, section, target->name);
    if (old != NULL) {
        put_item(
            section, target,
            (struct kube_style){.json = list->value->flow, .indent = column_at(k, old->begin) - 2},
            piece);
        return replace_range(k, old->begin, old->end - (k->file.text.data[old->end - 1] == '\n'),
                             buf_cstr(piece));
    }
    if (list != NULL && list->value->count > 0) {
        put_item(section, target, style_inside(k, list), piece);
        return append_to(k, list, buf_cstr(piece));
    }
    const struct kube_style style = style_inside(k, root_of(k));
    if (style.json) {
        buf_add_str(piece, " [");
    } else {
        buf_addf(piece, "\n%*s- ", style.indent, "");
    }
    put_item(section, target, style, piece);
    buf_add_str(piece, style.json ? "]" : "");
    return set_top_value(k, kube_keys[section].list, buf_cstr(piece));
}

static int refuse_layout(const struct kubeconfig *k)
{
    return errmsg_set(k->file.em, -ERR_INVALID,
                      "%s: cannot edit the layout of this file: let kubectl rewrite it first, for "
                      "example with `kubectl config "
                      "use-context`",
                      k->file.name);
}

int kubeconfig_set(struct kubeconfig *k, enum kube_section section,
                   const struct kube_target *target)
{
    if (kubeconfig_check(k, section, target) == KUBE_ENTRY_CURRENT) {
        return 0;
    }
    AUTO_BUF(piece, PIECE_MAX);
    k->changed = true;
    const int rc = write_item(k, section, target, &piece);
    return rc == 0 && kubeconfig_check(k, section, target) == KUBE_ENTRY_CURRENT ? 0
                                                                                 : refuse_layout(k);
}

int kubeconfig_select(struct kubeconfig *k, const char *context)
{
    char *value = xasprintf(root_of(k)->value->flow ? " \"%s\"" : " %s", context);
    k->changed = true;
    const int rc = set_top_value(k, CURRENT_CONTEXT, value);
    free(value);
    return rc == 0 && strcmp(text_at(root_of(k)->value, CURRENT_CONTEXT), context) == 0
               ? 0
               : refuse_layout(k);
}

void kubeconfig_put(const struct kubeconfig *k, struct buf *out)
{
    for (size_t i = 0; i < k->file.text.len; i++) {
        if (k->uses_crlf && k->file.text.data[i] == '\n') {
            buf_add_str(out, "\r");
        }
        buf_add(out, &k->file.text.data[i], 1);
    }
}

void kubeconfig_put_new(const struct kube_target *targets, size_t count, bool json, struct buf *out)
{
    struct kubeconfig k;
    struct errmsg em = ERRMSG_INIT;
    CHECK(kubeconfig_parse("new",
                           blob_str(json ? "{\"apiVersion\": \"v1\", \"kind\": \"Config\"}\n" : ""),
                           &k, &em) == 0);
    for (size_t i = 0; i < count; i++) {
        for (enum kube_section section = 0; section < KUBE_SECTION_COUNT; section++) {
            CHECK(kubeconfig_set(&k, section, &targets[i]) == 0);
        }
    }
    CHECK(count != 1 || kubeconfig_select(&k, targets[0].name) == 0);
    kubeconfig_put(&k, out);
    kubeconfig_fini(&k);
}
