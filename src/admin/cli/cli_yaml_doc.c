#include "admin/cli/cli_yaml_doc.h"

#include "admin/cli/cli_yaml_syntax.h"
#include "base/table.h"

#include <stdarg.h>

#define VALUE_COST_BYTES 16
#define YAML_EXPANSION_MAX 8 /* a large file may expand to this multiple of its size */

/* An element of a table of anchors, or of the keys of one mapping. */
struct name {
    size_t line;
    const struct yaml_value *value;
    const char *text;
    UT_hash_handle hh;
};

struct builder {
    struct yaml_file *file;
    struct yaml_events events;
    struct name *anchors; /* of the current document */
    size_t expanded_bytes;
    size_t read_bytes; /* up to the end of the last scalar, alias or closing bracket */
};

int yaml_wrong(const struct yaml_file *f, size_t line, const char *fmt, ...)
{
    char text[400];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    /* The message quotes the file, whose control characters must not reach the terminal. */
    for (char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c < 0x20 || *c == 0x7f) {
            *c = '?';
        }
    }
    (void)errmsg_set(f->em, -ERR_INVALID, "%s:%zu: %s", f->name, line, text);
    return -ERR_INVALID;
}

/* --- names --- */

static struct name *find_name(struct name *const *table, const char *text)
{
    struct name *found;
    HASH_FIND(hh, *table, text, (unsigned)strlen(text), found);
    return found;
}

/* The name must be new. */
static struct name *add_name(struct name **table, const char *text, size_t line)
{
    const size_t len = strlen(text);
    struct name *n = xmalloc(sizeof *n + len + 1);
    *n = (struct name){.line = line, .text = memcpy(n + 1, text, len + 1)};
    HASH_ADD_KEYPTR(hh, *table, n->text, (unsigned)len, n);
    return n;
}

static void clear_names(struct name **table)
{
    struct name *n = *table;
    HASH_CLEAR(hh, *table);
    while (n != NULL) {
        struct name *next = n->hh.next;
        free(n);
        n = next;
    }
}

/* --- building the tree --- */

static struct yaml_value *new_value(struct builder *b, enum yaml_kind kind, size_t line)
{
    struct yaml_value *v = xmalloc(sizeof *v);
    *v = (struct yaml_value){.kind = kind,
                             .line = line,
                             .expanded_bytes = VALUE_COST_BYTES,
                             .next_allocated = b->file->allocated};
    b->file->allocated = v;
    return v;
}

static void append(struct yaml_value *parent, struct yaml_entry entry)
{
    if ((parent->count & (parent->count - 1)) == 0) { /* the capacity is a power of two */
        const size_t capacity = parent->count == 0 ? 1 : 2 * parent->count;
        parent->entries = xrealloc(parent->entries, capacity * sizeof entry);
    }
    parent->entries[parent->count++] = entry;
    if (entry.value->depth >= parent->depth) {
        parent->depth = entry.value->depth + 1;
    }
}

static int count_expansion(struct builder *b, size_t bytes, size_t line)
{
    b->expanded_bytes += bytes;
    const size_t proportional = YAML_EXPANSION_MAX * b->file->text.len;
    const size_t limit = proportional > YAML_EXPANDED_MAX_BYTES ? proportional
                                                                : YAML_EXPANDED_MAX_BYTES;
    if (b->expanded_bytes > limit) {
        return yaml_wrong(b->file, line, "the file exceeds %zu MiB when its aliases are expanded",
                          limit >> 20);
    }
    return 0;
}

/* Other tools give tags such as !vault or !!binary a meaning, which must not be dropped silently. */
static int check_tag(const struct builder *b, const yaml_char_t *tag, size_t line)
{
    static const char *const known[] = {
        YAML_STR_TAG,  YAML_INT_TAG,       YAML_FLOAT_TAG,
        YAML_BOOL_TAG, YAML_SEQ_TAG,       YAML_MAP_TAG,
        YAML_NULL_TAG, YAML_TIMESTAMP_TAG, "tag:yaml.org,2002:merge"};
    for (size_t i = 0; tag != NULL && i < ARRAY_SIZE(known); i++) {
        if (strcmp((const char *)tag, known[i]) == 0) {
            return 0;
        }
    }
    return tag == NULL ? 0
                       : yaml_wrong(b->file, line,
                                    "the YAML tag %.60s is not supported: quote a value that "
                                    "begins with !",
                                    (const char *)tag);
}

/* Distinguishes `key:` from the nulls that lose text: `key: #text`, `key: &text`, and the b of `{key: a,b}`. */
static bool is_blank(struct builder *b, const yaml_event_t *e)
{
    const struct blob text = b->events.text;
    size_t before = yaml_events_offset(&b->events, e->start_mark), after = before;
    while (before > 0 && strchr(" \t\n", text.data[before - 1]) != NULL) {
        before--;
    }
    while (after < text.len && strchr(" \t", text.data[after]) != NULL) {
        after++;
    }
    const bool cut_off = after + 1 < text.len && text.data[after] == '#' &&
                         strchr(" \t\n", text.data[after + 1]) == NULL;
    return e->data.scalar.anchor == NULL && before > 0 && text.data[before - 1] == ':' && !cut_off;
}

static bool is_null_word(const char *text)
{
    return text[0] == '\0' || strcmp(text, "~") == 0 || strcmp(text, "null") == 0 ||
           strcmp(text, "Null") == 0 || strcmp(text, "NULL") == 0;
}

/* Finds a non-breaking space where YAML needs a normal one. */
static bool has_misplaced_space(const char *text)
{
    for (const char *at = text; (at = strstr(at, YAML_NO_BREAK_SPACE)) != NULL; at += 2) {
        if (at == text || at[2] == '\0' || at[2] == '#' || strchr(":- ", at[-1]) != NULL) {
            return true;
        }
    }
    return false;
}

static int read_scalar(struct builder *b, const yaml_event_t *e, struct yaml_value *v)
{
    const char *text = (const char *)e->data.scalar.value;
    const char *tag = (const char *)e->data.scalar.tag;
    const yaml_scalar_style_t style = e->data.scalar.style;
    if (strlen(text) != e->data.scalar.length) {
        return yaml_wrong(b->file, v->line, "the value contains a NUL character");
    }
    if (style == YAML_PLAIN_SCALAR_STYLE && has_misplaced_space(text)) {
        return yaml_refuse_no_break_space(b->file, v->line);
    }
    if (tag == NULL ? style == YAML_PLAIN_SCALAR_STYLE && is_null_word(text)
                    : strcmp(tag, YAML_NULL_TAG) == 0) {
        v->kind = YAML_NULL;
        v->blank = tag == NULL && text[0] == '\0' && is_blank(b, e);
    }
    v->text = xstrdup(text);
    v->plain = style == YAML_PLAIN_SCALAR_STYLE;
    v->single_quoted = style == YAML_SINGLE_QUOTED_SCALAR_STYLE;
    v->folded = style != YAML_LITERAL_SCALAR_STYLE && e->end_mark.line > e->start_mark.line;
    return count_expansion(b, e->data.scalar.length, v->line);
}

static int read_alias(struct builder *b, const yaml_event_t *e, struct yaml_entry *ret)
{
    const char *anchor = (const char *)e->data.alias.anchor;
    const struct name *found = find_name(&b->anchors, anchor);
    if (found == NULL) {
        return yaml_wrong(b->file, ret->line,
                          "*%.60s refers to no earlier anchor in this document: define the anchor, "
                          "or quote a value that begins with *",
                          anchor);
    }
    if (b->events.depth + found->value->depth > YAML_DEPTH_MAX) {
        return yaml_refuse_depth(b->file, ret->line);
    }
    ret->value = found->value;
    return count_expansion(b, found->value->expanded_bytes, ret->line);
}

static int read_entry(struct builder *b, struct yaml_entry *ret);

static int read_list(struct builder *b, struct yaml_value *list)
{
    for (;;) {
        struct yaml_entry item;
        const int rc = read_entry(b, &item);
        if (rc != 0 || item.value == NULL) {
            return rc;
        }
        append(list, item);
    }
}

/* The mapping's own keys take precedence, and then the earlier of several merged mappings. */
static int merge(struct builder *b, struct yaml_entry from, struct name **keys,
                 struct yaml_value *map)
{
    const bool several = from.value->kind == YAML_LIST;
    for (size_t i = 0; i < (several ? from.value->count : 1); i++) {
        const struct yaml_value *source = several ? from.value->entries[i].value : from.value;
        if (source->kind != YAML_MAP) {
            return yaml_wrong(b->file, from.line,
                              "the merge key << takes a mapping or a list of mappings, as in `<<: "
                              "*defaults`");
        }
        for (size_t k = 0; k < source->count; k++) {
            if (find_name(keys, source->entries[k].key) == NULL) {
                (void)add_name(keys, source->entries[k].key, source->entries[k].line);
                append(map, source->entries[k]);
            }
        }
    }
    return 0;
}

static int add_key(struct builder *b, struct yaml_entry key, struct name **keys)
{
    if (key.value->text == NULL) {
        return yaml_wrong(b->file, key.line,
                          "a key must be text: quote a value that begins with { or [, such as a "
                          "template placeholder");
    }
    const struct name *earlier = find_name(keys, key.value->text);
    if (earlier != NULL) {
        return yaml_wrong(b->file, key.line, "%.64s is already set on line %zu", earlier->text,
                          earlier->line);
    }
    (void)add_name(keys, key.value->text, key.line);
    return 0;
}

static int read_map(struct builder *b, struct yaml_value *map)
{
    struct yaml_entry key, entry, merged = {.value = NULL};
    struct name *keys = NULL;
    int rc;
    while ((rc = read_entry(b, &key)) == 0 && key.value != NULL) {
        rc = add_key(b, key, &keys);
        if (rc != 0 || (rc = read_entry(b, &entry)) != 0) {
            break;
        }
        CHECK(entry.value != NULL);
        entry.key = key.value->text;
        entry.line = key.line;
        if (strcmp(entry.key, "<<") == 0) {
            merged = entry;
        } else {
            append(map, entry);
        }
    }
    if (rc == 0 && merged.value != NULL) {
        rc = merge(b, merged, &keys, map);
    }
    clear_names(&keys);
    return rc;
}

static int read_node(struct builder *b, const yaml_event_t *e, struct yaml_entry *ret)
{
    const size_t before_bytes = b->expanded_bytes;
    const yaml_char_t *anchor, *tag;
    struct yaml_value *v;
    int rc;
    if (e->type == YAML_SCALAR_EVENT) {
        anchor = e->data.scalar.anchor;
        tag = e->data.scalar.tag;
        v = new_value(b, YAML_TEXT, ret->line);
        rc = read_scalar(b, e, v);
    } else if (e->type == YAML_SEQUENCE_START_EVENT) {
        anchor = e->data.sequence_start.anchor;
        tag = e->data.sequence_start.tag;
        v = new_value(b, YAML_LIST, ret->line);
        v->flow = e->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE;
        rc = read_list(b, v);
    } else {
        anchor = e->data.mapping_start.anchor;
        tag = e->data.mapping_start.tag;
        v = new_value(b, YAML_MAP, ret->line);
        v->flow = e->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE;
        rc = read_map(b, v);
    }
    if (rc != 0 || (rc = check_tag(b, tag, v->line)) != 0) {
        return rc;
    }
    v->expanded_bytes += b->expanded_bytes - before_bytes;
    /* An anchor is defined only when its value is complete, so the tree cannot have a cycle. */
    if (anchor != NULL) {
        struct name *n = find_name(&b->anchors, (const char *)anchor);
        n = n != NULL ? n : add_name(&b->anchors, (const char *)anchor, v->line);
        n->value = v;
    }
    ret->value = v;
    return count_expansion(b, VALUE_COST_BYTES, v->line);
}

/* Reads the next value. ret->value is NULL at the end of a list or mapping. */
static int read_entry(struct builder *b, struct yaml_entry *ret)
{
    yaml_event_t e;
    *ret = (struct yaml_entry){.value = NULL};
    int rc = yaml_events_next(&b->events, &e);
    if (rc != 0) {
        return rc;
    }
    ret->line = e.start_mark.line + 1;
    ret->begin = yaml_events_offset(&b->events, e.start_mark);
    if (e.type == YAML_ALIAS_EVENT) {
        rc = read_alias(b, &e, ret);
    } else if (e.type != YAML_SEQUENCE_END_EVENT && e.type != YAML_MAPPING_END_EVENT) {
        rc = read_node(b, &e, ret);
    }
    /* The end of an indented list or map has no text, and its mark lies after any comments that follow. */
    if (e.type != YAML_SEQUENCE_START_EVENT && e.type != YAML_MAPPING_START_EVENT &&
        (e.type == YAML_SCALAR_EVENT || e.end_mark.index > e.start_mark.index)) {
        b->read_bytes = yaml_events_offset(&b->events, e.end_mark);
    }
    ret->end = b->read_bytes;
    yaml_event_delete(&e);
    return rc;
}

static int read_documents(struct builder *b)
{
    for (;;) {
        yaml_event_t e;
        int rc = yaml_events_next(&b->events, &e);
        if (rc != 0) {
            return rc;
        }
        const yaml_event_type_t type = e.type;
        const size_t line = e.start_mark.line + 1;
        yaml_event_delete(&e);
        if (type == YAML_STREAM_END_EVENT) {
            return 0;
        }
        if (type != YAML_DOCUMENT_START_EVENT) {
            continue;
        }
        struct yaml_entry root;
        rc = read_entry(b, &root);
        clear_names(&b->anchors);
        if (rc != 0) {
            return rc;
        }
        if (root.value != NULL && root.value->kind != YAML_NULL) {
            root.line = line;
            append(&b->file->documents, root);
        }
    }
}

int yaml_file_parse(const char *name, struct blob text, struct yaml_file *ret, struct errmsg *em)
{
    struct builder b = {.file = ret};
    *ret = (struct yaml_file){.name = name, .em = em, .documents = {.kind = YAML_LIST}};
    int rc = yaml_prepare_text(ret, text, &ret->text);
    if (rc == 0) {
        yaml_events_init(&b.events, ret, buf_blob(&ret->text));
        rc = read_documents(&b);
        yaml_events_fini(&b.events);
    }
    return rc;
}

void yaml_file_fini(struct yaml_file *f)
{
    while (f->allocated != NULL) {
        struct yaml_value *v = f->allocated;
        f->allocated = v->next_allocated;
        free(v->text);
        free(v->entries);
        free(v);
    }
    buf_fini(&f->text);
    free(f->documents.entries);
    f->documents = (struct yaml_value){.kind = YAML_LIST};
}

/* --- reading the tree --- */

int yaml_only_document(const struct yaml_file *f, const struct yaml_value **ret)
{
    if (f->documents.count > 1) {
        return yaml_wrong(f, f->documents.entries[1].line,
                          "the file must contain only one YAML document");
    }
    *ret = f->documents.count == 0 ? NULL : f->documents.entries[0].value;
    return 0;
}

const struct yaml_value *yaml_find(const struct yaml_value *map, const char *key)
{
    for (size_t i = 0; map->kind == YAML_MAP && i < map->count; i++) {
        if (strcmp(map->entries[i].key, key) == 0) {
            return map->entries[i].value;
        }
    }
    return NULL;
}

bool yaml_is_empty(const struct yaml_value *v)
{
    return v->kind != YAML_TEXT && v->count == 0;
}

bool yaml_is_extension(const char *key)
{
    return strncmp(key, "x-", 2) == 0;
}

bool yaml_looks_like_keyword(const char *text)
{
    static const char *const words[] = {"none", "null", "false", "no", "off", "true", "yes", "on"};
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strcasecmp(text, words[i]) == 0) {
            return true;
        }
    }
    return false;
}

int yaml_get_text(const struct yaml_file *f, const char *what, const struct yaml_value *v,
                  const char **ret)
{
    if (v->kind == YAML_TEXT) {
        *ret = v->text;
        return 0;
    }
    if (v->kind == YAML_NULL && v->text[0] != '\0') {
        return yaml_wrong(f, v->line,
                          "%.64s has no value, because YAML reads %.8s as null: set a value, or "
                          "quote the text",
                          what, v->text);
    }
    if (v->kind == YAML_NULL) {
        return yaml_wrong(f, v->line, "%.64s has no value: %s", what,
                          v->blank ? "set a value or remove the line"
                                   : "set a value, and quote text that contains a comma or begins "
                                     "with # or &");
    }
    if (v->kind == YAML_MAP && v->count > 0) {
        return yaml_wrong(f, v->line,
                          "%.64s must be a single string, but YAML reads \"%.40s:\" as a key: "
                          "quote text that contains \": \" or braces",
                          what, v->entries[0].key);
    }
    if (v->kind == YAML_MAP) {
        return yaml_wrong(
            f, v->line,
            "%.64s must be a single string, not a mapping: quote text that begins with {", what);
    }
    return yaml_wrong(f, v->line, "%.64s takes a single value, not a list: write one value%s", what,
                      v->flow
                          ? " without brackets, or use quotes if the brackets belong to the text"
                          : " without a dash");
}

int yaml_get_flag(const struct yaml_file *f, const char *what, const struct yaml_value *v,
                  bool *ret)
{
    static const char *const words[] = {"false", "true", "no", "yes", "off", "on"};
    const char *text = "";
    const int rc = yaml_get_text(f, what, v, &text);
    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strcasecmp(text, words[i]) == 0) {
            *ret = i % 2 == 1;
            return 0;
        }
    }
    return yaml_wrong(f, v->line, "%.64s must be true or false, not \"%.64s\"", what, text);
}
