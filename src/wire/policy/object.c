#include "wire/policy/object.h"

#include "base/text.h"

#define VALUE_MAX_BYTES (4u << 20)
#define POLICY_ORIGIN_MAX 1024

/* --- sets --- */

bool policy_set_next(const char **set, struct blob *ret_item)
{
    if (*set == NULL || **set == '\0') {
        return false;
    }
    const size_t len = strcspn(*set, "\n");
    *ret_item = blob_of(*set, len);
    *set += len + ((*set)[len] == '\n' ? 1 : 0);
    return true;
}

int policy_set_compare_items(const void *a, const void *b)
{
    const struct blob *x = a, *y = b;
    const int order = memcmp(x->data, y->data, x->len < y->len ? x->len : y->len);
    return order != 0 ? order : (x->len > y->len) - (x->len < y->len);
}

bool policy_set_next_missing(const char **set, const char **without, struct blob *ret_item)
{
    while (policy_set_next(set, ret_item)) {
        const char *rest = *without;
        struct blob other;
        int order = 1;
        while (policy_set_next(&rest, &other) &&
               (order = policy_set_compare_items(&other, ret_item)) < 0) {
            *without = rest;
        }
        if (order != 0) {
            return true;
        }
    }
    return false;
}

bool policy_set_includes(const char *set, const char *subset)
{
    const char *rest = subset, *without = set;
    struct blob missing;
    return !policy_set_next_missing(&rest, &without, &missing);
}

static char *distinct_items(const char *text, bool keep_order)
{
    struct blob item;
    size_t count = 0, len = 0;
    for (const char *rest = text; policy_set_next(&rest, &item);) {
        count++;
    }
    struct blob *items = xcalloc(count + 1, sizeof *items);
    count = 0;
    for (const char *rest = text; policy_set_next(&rest, &item);) {
        items[count] = item;
        count += item.len > 0 ? 1 : 0;
    }
    if (!keep_order) {
        qsort(items, count, sizeof *items, policy_set_compare_items);
    }
    char *sorted = xcalloc(strlen(text) + 1, 1);
    for (size_t i = 0; i < count; i++) {
        size_t first = keep_order || i == 0 ? 0 : i - 1;
        while (!blob_equal(items[first], items[i])) {
            first++;
        }
        if (first < i) {
            continue;
        }
        if (len > 0) {
            sorted[len++] = '\n';
        }
        memcpy(sorted + len, items[i].data, items[i].len);
        len += items[i].len;
    }
    free(items);
    return sorted;
}

/* --- values --- */

const char *policy_value(const struct policy_object *o, const char *key)
{
    const int index = policy_key_find(o->kind, key);
    return index < 0 || o->values[index] == NULL ? "" : o->values[index];
}

const char *policy_named_users(const struct policy_object *o)
{
    return policy_value(o, o->kind == POLICY_TEAM ? "members" : "user");
}

void policy_value_set(struct policy_object *o, size_t key, const char *text)
{
    const struct policy_key *k = &policy_schema_of(o->kind)->keys[key];
    char *value = policy_type_is_set(k->type) ? distinct_items(text, k->type == POLICY_DOMAIN_LIST)
                                              : xstrdup(text);
    if (value[0] == '\0' || (k->implied != NULL && strcmp(value, k->implied) == 0)) {
        free(value);
        value = NULL;
    }
    free(o->values[key]);
    o->values[key] = value;
}

bool policy_value_equal(const struct policy_object *a, const struct policy_object *b, size_t key)
{
    const char *x = a->values[key], *y = b->values[key];
    return x == NULL || y == NULL ? x == y : strcmp(x, y) == 0;
}

bool policy_object_equal(const struct policy_object *a, const struct policy_object *b)
{
    for (size_t key = 0; key < POLICY_KEYS_MAX; key++) {
        if (!policy_value_equal(a, b, key)) {
            return false;
        }
    }
    return true;
}

void policy_value_format(const struct policy_object *o, size_t key, struct buf *out)
{
    const bool is_set = policy_type_is_set(policy_schema_of(o->kind)->keys[key].type);
    const char *separator = "";
    struct blob item;
    buf_add_str(out, is_set ? "[" : "");
    for (const char *rest = o->values[key]; policy_set_next(&rest, &item); separator = ", ") {
        buf_add_str(out, separator);
        buf_add(out, item.data, item.len);
    }
    buf_add_str(out, is_set ? "]" : "");
}

void policy_object_format(const struct policy_object *o, struct buf *out)
{
    const struct policy_schema *s = policy_schema_of(o->kind);
    for (const char *last = "";;) {
        const struct policy_key *next = NULL;
        for (size_t i = 0; i < s->key_count; i++) {
            if (o->values[i] != NULL && strcmp(s->keys[i].name, last) > 0 &&
                (next == NULL || strcmp(s->keys[i].name, next->name) < 0)) {
                next = &s->keys[i];
            }
        }
        if (next == NULL) {
            return;
        }
        buf_addf(out, "%s%s: ", last[0] == '\0' ? "" : ", ", next->name);
        policy_value_format(o, (size_t)(next - s->keys), out);
        last = next->name;
    }
}

const char *policy_name_split(const char *text, char ret_organization[ORGANIZATION_MAX_BYTES + 1])
{
    const char *slash = strrchr(text, '/');
    text_copy(ret_organization, ORGANIZATION_MAX_BYTES + 1,
              blob_of(text, slash == NULL ? 0 : (size_t)(slash - text)));
    return slash == NULL ? text : slash + 1;
}

void policy_format_time(int64_t ms, char out[CLOCK_TEXT_MAX])
{
    clock_format(ms, out);
    char *fraction = strstr(out, ".000Z");
    if (fraction != NULL) {
        memcpy(fraction, "Z", 2);
    }
}

/* --- the list --- */

struct policy_object *policy_objects_add(struct policy_objects *all, enum policy_kind kind,
                                         const char *name)
{
    if (all->count == all->capacity) {
        all->capacity = all->capacity == 0 ? 64 : 2 * all->capacity;
        all->items = xrealloc(all->items, all->capacity * sizeof *all->items);
    }
    all->items[all->count] = (struct policy_object){.kind = kind, .name = xstrdup(name)};
    return &all->items[all->count++];
}

static int compare_names(const void *a, const void *b)
{
    const struct policy_object *x = a, *y = b;
    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->name, y->name);
}

static int compare_objects(const void *a, const void *b)
{
    const struct policy_object *x = a, *y = b;
    int order = compare_names(x, y);
    if (order == 0) {
        order = x->file != NULL && y->file != NULL ? strcmp(x->file, y->file)
                                                   : strcmp(x->id, y->id);
    }
    return order != 0 ? order : (x->line > y->line) - (x->line < y->line);
}

void policy_objects_sort(struct policy_objects *all)
{
    if (all->count > 0) {
        qsort(all->items, all->count, sizeof *all->items, compare_objects);
    }
}

struct policy_object *policy_objects_find(const struct policy_objects *all, enum policy_kind kind,
                                          const char *name)
{
    const struct policy_object wanted = {.kind = kind, .name = (char *)(uintptr_t)name};
    return all->count == 0 || name[0] == '\0'
               ? NULL
               : bsearch(&wanted, all->items, all->count, sizeof *all->items, compare_names);
}

void policy_objects_fini(struct policy_objects *all)
{
    for (size_t i = 0; i < all->count; i++) {
        for (size_t key = 0; key < POLICY_KEYS_MAX; key++) {
            free(all->items[i].values[key]);
        }
        free(all->items[i].name);
        free(all->items[i].sso);
        free(all->items[i].origin);
        free(all->items[i].owner);
        free(all->items[i].former_owner);
        free(all->items[i].former_teams);
    }
    free(all->items);
    *all = (struct policy_objects){.count = 0};
}

/* --- the API document --- */

static void encode_set(struct mp_writer *w, const char *set)
{
    const size_t at = mp_list_begin(w);
    struct blob item;
    uint32_t count = 0;
    for (; policy_set_next(&set, &item); count++) {
        mp_put_strn(w, (const char *)item.data, item.len);
    }
    mp_list_end(w, at, count);
}

static void encode_settings(const struct policy_object *o, struct mp_writer *w)
{
    const struct policy_schema *s = policy_schema_of(o->kind);
    struct mp_doc d;
    mp_doc_begin(w, &d);
    for (size_t i = 0; i < s->key_count; i++) {
        if (o->values[i] == NULL) {
            continue;
        }
        mp_doc_key(w, &d, s->keys[i].name);
        if (policy_type_is_set(s->keys[i].type)) {
            encode_set(w, o->values[i]);
        } else {
            mp_put_str(w, o->values[i]);
        }
    }
    mp_doc_end(w, &d);
}

static void encode_flag(struct mp_writer *w, struct mp_doc *d, const char *key, bool value)
{
    if (value) {
        mp_doc_bool(w, d, key, true);
    }
}

void policy_objects_encode(const struct policy_objects *all, struct mp_writer *w)
{
    struct mp_doc top;
    mp_doc_begin(w, &top);
    mp_doc_int(w, &top, "revision", (int64_t)all->revision);
    encode_flag(w, &top, "has_desktop_role", all->has_desktop_role);
    encode_flag(w, &top, "has_steps", all->has_steps);
    mp_doc_key(w, &top, "objects");
    mp_put_array(w, (uint32_t)all->count);
    for (size_t i = 0; i < all->count; i++) {
        const struct policy_object *o = &all->items[i];
        struct mp_doc d;
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "kind", policy_schema_of(o->kind)->noun);
        mp_doc_str(w, &d, "name", o->name);
        mp_doc_str(w, &d, "id", o->id);
        if (o->owner != NULL) {
            mp_doc_str(w, &d, "policy_name", o->owner);
            mp_doc_hex(w, &d, "applied", blob_of(o->applied, sizeof o->applied));
        }
        if (o->former_owner != NULL) {
            mp_doc_str(w, &d, "former_policy_name", o->former_owner);
            mp_doc_key(w, &d, "former_teams");
            encode_set(w, o->former_teams);
        }
        if (o->origin != NULL) {
            mp_doc_str(w, &d, "origin", o->origin);
        }
        if (o->sso != NULL) {
            mp_doc_key(w, &d, "sso_accounts");
            encode_set(w, o->sso);
        }
        encode_flag(w, &d, "name_reused", o->name_reused);
        encode_flag(w, &d, "deleted", o->deleted);
        encode_flag(w, &d, "implicit", o->implicit);
        encode_flag(w, &d, "external", o->external);
        encode_flag(w, &d, "superuser_role", o->superuser_role);
        encode_flag(w, &d, "unreviewed", o->unreviewed);
        mp_doc_key(w, &d, "settings");
        encode_settings(o, w);
        mp_doc_end(w, &d);
    }
    mp_doc_end(w, &top);
}

static int unsupported(struct errmsg *em, const char *what, const char *name)
{
    return errmsg_set(em, -ERR_UNSUPPORTED,
                      "the cluster uses the policy %s \"%s\", which this version of rap does not "
                      "support; upgrade rap on this host",
                      what, name);
}

static int decode_settings(struct blob settings, struct policy_object *o, struct errmsg *em)
{
    struct mp_reader r;
    int rc = 0;
    AUTO_BUF(value, VALUE_MAX_BYTES);
    mp_reader_init(&r, settings);
    for (uint32_t n = mp_get_map(&r, UINT16_MAX); rc == 0 && r.err == 0 && n > 0; n--) {
        char name[64];
        text_copy(name, sizeof name, mp_get_str(&r, SIZE_MAX));
        buf_clear(&value);
        uint32_t items = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, UINT32_MAX) : 1;
        for (; items > 0 && r.err == 0; items--) {
            const struct blob item = mp_get_str(&r, VALUE_MAX_BYTES);
            buf_add(&value, item.data, item.len);
            buf_add_str(&value, items > 1 ? "\n" : "");
        }
        const int key = policy_key_find(o->kind, name);
        rc = key < 0 ? unsupported(em, "key", name) : value.err;
        if (rc == 0) {
            policy_value_set(o, (size_t)key, buf_cstr(&value));
        }
    }
    return rc != 0 ? rc : r.err;
}

/* Returns NULL if the document has no such list, or an empty one. */
static char *decode_set(struct blob doc, const char *key)
{
    struct mp_reader r;
    AUTO_BUF(set, VALUE_MAX_BYTES);
    mp_reader_init(&r, mp_find(doc, key));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); r.err == 0 && left > 0; left--) {
        const struct blob item = mp_get_str(&r, VALUE_MAX_BYTES);
        buf_add(&set, item.data, item.len);
        buf_add_str(&set, left > 1 ? "\n" : "");
    }
    return set.len == 0 ? NULL : xstrdup(buf_cstr(&set));
}

static void decode_user(struct blob doc, struct policy_object *o)
{
    char text[POLICY_ORIGIN_MAX];
    mp_find_str(doc, "former_policy_name", text, sizeof text);
    if (text[0] != '\0') {
        o->former_owner = xstrdup(text);
        o->former_teams = decode_set(doc, "former_teams");
    }
    mp_find_str(doc, "origin", text, sizeof text);
    o->origin = text[0] == '\0' ? NULL : xstrdup(text);
    o->sso = decode_set(doc, "sso_accounts");
    o->name_reused = mp_find_bool(doc, "name_reused");
}

static int decode_object(struct blob doc, struct policy_objects *all, struct errmsg *em)
{
    char text[POLICY_NAME_MAX_BYTES + 1];
    enum policy_kind kind;
    mp_find_str(doc, "kind", text, sizeof text);
    if (!policy_kind_parse(blob_str(text), &kind)) {
        return unsupported(em, "kind", text);
    }
    mp_find_str(doc, "name", text, sizeof text);
    struct policy_object *o = policy_objects_add(all, kind, text);
    mp_find_str(doc, "id", o->id, sizeof o->id);
    o->deleted = mp_find_bool(doc, "deleted");
    o->implicit = mp_find_bool(doc, "implicit");
    o->external = mp_find_bool(doc, "external");
    o->superuser_role = mp_find_bool(doc, "superuser_role");
    o->unreviewed = mp_find_bool(doc, "unreviewed");
    if (kind == POLICY_USER) {
        decode_user(doc, o);
    }
    mp_find_str(doc, "policy_name", text, sizeof text);
    if (text[0] != '\0') {
        o->owner = xstrdup(text);
        mp_find_str(doc, "applied", text, sizeof text);
        if (hex_decode(text, o->applied, sizeof o->applied) != 0) {
            return -ERR_MALFORMED;
        }
    }
    return decode_settings(mp_find(doc, "settings"), o, em);
}

int policy_objects_decode(struct blob doc, struct policy_objects *ret, struct errmsg *em)
{
    struct mp_reader r;
    int rc = 0;
    *ret = (struct policy_objects){.revision = (uint64_t)mp_find_int(doc, "revision"),
                                   .has_desktop_role = mp_find_bool(doc, "has_desktop_role"),
                                   .has_steps = mp_find_bool(doc, "has_steps")};
    mp_reader_init(&r, mp_find(doc, "objects"));
    for (uint32_t n = mp_get_array(&r, UINT32_MAX); rc == 0 && r.err == 0 && n > 0; n--) {
        rc = decode_object(mp_skip(&r), ret, em);
    }
    policy_objects_sort(ret);
    return rc != 0 ? rc : r.err;
}
