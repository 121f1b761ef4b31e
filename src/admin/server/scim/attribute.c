#include "admin/server/scim/attribute.h"

#include "base/text.h"
#include "json/json.h"
#include "wire/http/http1.h"
#include "wire/mp.h"

#include <ctype.h>
#include <strings.h>

#define FILTER_DOC_MAX 8192

static const struct {
    const char *name, *sub;
    unsigned attribute;
    enum scim_type only; /* SCIM_NOTHING: users and groups have it */
} known_paths[] = {
    {"id", "", SCIM_ATTRIBUTE_ID, SCIM_NOTHING},
    {"meta", "", SCIM_ATTRIBUTE_META, SCIM_NOTHING},
    {"externalId", "", SCIM_EXTERNAL_ID, SCIM_NOTHING},
    {"displayName", "", SCIM_DISPLAY_NAME, SCIM_NOTHING},
    {"userName", "", SCIM_USER_NAME, SCIM_USER},
    {"name", "", SCIM_ATTRIBUTE_NAME, SCIM_USER},
    {"name", "givenName", SCIM_GIVEN_NAME, SCIM_USER},
    {"name", "familyName", SCIM_FAMILY_NAME, SCIM_USER},
    {"emails", "", SCIM_EMAIL, SCIM_USER},
    {"emails", "value", SCIM_EMAIL, SCIM_USER},
    {"active", "", SCIM_ACTIVE, SCIM_USER},
    {"groups", "", SCIM_ATTRIBUTE_GROUPS, SCIM_USER},
    {"manager", "", SCIM_ATTRIBUTE_MANAGER, SCIM_USER},
    {"manager", "value", SCIM_ATTRIBUTE_MANAGER, SCIM_USER},
    {"members", "", SCIM_MEMBERS, SCIM_GROUP},
    {"members", "value", SCIM_MEMBERS, SCIM_GROUP},
};

/* --- tokens: each function removes from the text what it has read --- */

static struct blob take_bytes(struct blob *text, size_t len)
{
    const struct blob taken = blob_of(text->data, len);
    if (len > 0) {
        *text = blob_of(text->data + len, text->len - len);
    }
    return taken;
}

static struct blob take_until(struct blob *text, const char *stops)
{
    size_t len = 0;
    while (len < text->len && strchr(stops, text->data[len]) == NULL) {
        len++;
    }
    return take_bytes(text, len);
}

/* Ignores case. */
static bool take_prefix(struct blob *text, const char *prefix)
{
    const size_t len = strlen(prefix);
    if (text->len < len || strncasecmp((const char *)text->data, prefix, len) != 0) {
        return false;
    }
    (void)take_bytes(text, len);
    return true;
}

/* Skips spaces and these brackets, and returns the number of brackets. */
static int take_spaces(struct blob *text, const char *bracket)
{
    int count = 0;
    while (text->len > 0 && (text->data[0] == ' ' || text->data[0] == (uint8_t)bracket[0])) {
        count += take_bytes(text, 1).data[0] != ' ';
    }
    return count;
}

/* Reads a JSON string with its quotes. Returns an empty text if the string has no end. */
static struct blob take_quoted(struct blob *text)
{
    size_t at = 1;
    while (at < text->len && text->data[at] != '"') {
        at += text->data[at] == '\\' ? 2 : 1;
    }
    return take_bytes(text, at < text->len ? at + 1 : 0);
}

/* --- paths --- */

static unsigned find_attribute(struct blob name, struct blob sub, enum scim_type type)
{
    for (size_t i = 0; i < ARRAY_SIZE(known_paths); i++) {
        if (http1_is(name, known_paths[i].name) && http1_is(sub, known_paths[i].sub) &&
            (known_paths[i].only == SCIM_NOTHING || known_paths[i].only == type)) {
            return known_paths[i].attribute;
        }
    }
    return 0;
}

/* The text follows the opening bracket. */
static bool take_value_filter(struct blob *text, struct blob *ret)
{
    const struct blob start = *text;
    (void)take_until(text, "\"]");
    while (text->len > 0 && text->data[0] == '"' && take_quoted(text).len > 0) {
        (void)take_until(text, "\"]");
    }
    *ret = blob_of(start.data, start.len - text->len);
    return take_prefix(text, "]");
}

static bool take_path(struct blob *text, enum scim_type type, struct scim_path *ret)
{
    struct blob sub = take_until(text, " [()");
    *ret = (struct scim_path){.attribute = 0};
    if (sub.len == 0) {
        return false;
    }
    if (take_prefix(&sub, type == SCIM_USER ? SCIM_URN_CORE "User" : SCIM_URN_CORE "Group")) {
        if (sub.len == 0) {
            ret->attribute = SCIM_ATTRIBUTE_RESOURCE;
            return true;
        }
        (void)take_prefix(&sub, ":");
    } else if (take_prefix(&sub, SCIM_URN "schemas:extension:enterprise:2.0:User:manager")) {
        ret->attribute = SCIM_ATTRIBUTE_MANAGER;
        return true;
    }
    const struct blob name = take_until(&sub, ".");
    (void)take_prefix(&sub, ".");
    ret->has_filter = take_prefix(text, "[");
    if (ret->has_filter && !take_value_filter(text, &ret->filter)) {
        return false;
    }
    if (sub.len == 0 && take_prefix(text, ".")) {
        sub = take_until(text, " )");
    }
    ret->has_sub = sub.len > 0;
    ret->attribute = find_attribute(name, sub, type);
    return true;
}

bool scim_path_parse(struct blob text, enum scim_type type, struct scim_path *ret)
{
    return take_path(&text, type, ret) && text.len == 0;
}

bool scim_path_concerns_access(struct blob text)
{
    struct blob rest = take_until(&text, "[");
    while (rest.len > 0) {
        size_t len = 0;
        while (len < rest.len &&
               (isalnum(rest.data[len]) || rest.data[len] == '-' || rest.data[len] == '_')) {
            len++;
        }
        const struct blob word = take_bytes(&rest, len == 0 ? 1 : len);
        if (http1_is(word, "active") || http1_is(word, "members")) {
            return true;
        }
    }
    return false;
}

unsigned scim_attribute_list(const char *text, enum scim_type type)
{
    struct blob rest = blob_str(text);
    unsigned attributes = 0;
    do {
        struct scim_path path;
        (void)take_spaces(&rest, ",");
        if (scim_path_parse(take_until(&rest, ", "), type, &path)) {
            attributes |= path.attribute;
        }
    } while (take_prefix(&rest, ",") || take_prefix(&rest, " "));
    return attributes;
}

bool scim_id_parse(struct blob text, struct uuid *ret)
{
    char lower[UUID_TEXT_MAX];
    struct uuid id;
    if (text.len != UUID_TEXT_MAX - 1) {
        return false;
    }
    text_lower_copy(lower, text);
    if (uuid_parse(lower, &id) != 0 || uuid_is_nil(&id)) {
        return false;
    }
    *ret = id;
    return true;
}

/* --- filters --- */

static void set_term_value(struct scim_term *term, struct blob value)
{
    term->impossible = value.len == 0 || value.len > SCIM_TEXT_MAX ||
                       !text_is_clean((const char *)value.data, value.len);
    text_copy(term->value, sizeof term->value, term->impossible ? blob_str("") : value);
}

static bool unquote_value(struct blob quoted, struct scim_term *term)
{
    struct mp_reader r;
    AUTO_BUF(json, FILTER_DOC_MAX);
    AUTO_BUF(doc, FILTER_DOC_MAX);
    buf_addf(&json, "{\"v\":%.*s}", (int)quoted.len, (const char *)quoted.data);
    const bool valid = json_to_doc(buf_blob(&json), &doc, NULL) == 0;
    if (valid) {
        mp_reader_init(&r, mp_find(buf_blob(&doc), "v"));
        set_term_value(term, mp_get_str(&r, SIZE_MAX));
    }
    return valid;
}

/* Reads ` eq VALUE`. Microsoft's documentation also shows values without quotes. */
static bool take_comparison(struct blob *text, struct scim_term *term)
{
    (void)take_spaces(text, " ");
    if (!take_prefix(text, "eq ")) {
        return false;
    }
    (void)take_spaces(text, " ");
    if (text->len > 0 && text->data[0] == '"') {
        return unquote_value(take_quoted(text), term);
    }
    const struct blob word = take_until(text, " )");
    set_term_value(term, word);
    return word.len > 0;
}

bool scim_path_selects(const struct scim_path *path, const char *name, struct scim_term *ret)
{
    struct blob text = path->filter;
    (void)take_spaces(&text, " ");
    if (!http1_is(take_until(&text, " "), name) || !take_comparison(&text, ret)) {
        return false;
    }
    (void)take_spaces(&text, " ");
    return text.len == 0;
}

static bool take_term(struct blob *text, enum scim_type type, struct scim_term *ret)
{
    struct scim_path path;
    if (!take_path(text, type, &path)) {
        return false;
    }
    ret->attribute = path.attribute;
    if (path.has_filter && !path.has_sub) {
        return (path.attribute & (SCIM_MEMBERS | SCIM_EMAIL)) != 0 &&
               scim_path_selects(&path, "value", ret);
    }
    const unsigned comparable = SCIM_ATTRIBUTE_ID | SCIM_ATTRIBUTE_MANAGER | SCIM_EXTERNAL_ID |
                                SCIM_DISPLAY_NAME | SCIM_USER_NAME | SCIM_EMAIL | SCIM_ACTIVE |
                                SCIM_MEMBERS;
    return (path.attribute & comparable) != 0 && take_comparison(text, ret);
}

static bool take_terms(struct blob text, struct scim_request *r)
{
    int depth = 0; /* With `and` as the only operator, parentheses change nothing. */
    do {
        depth += take_spaces(&text, "(");
        if (r->terms_count == SCIM_TERMS_MAX ||
            !take_term(&text, scim_route_type(&r->route), &r->terms[r->terms_count])) {
            return false;
        }
        r->terms_count++;
        depth -= take_spaces(&text, ")");
    } while (depth >= 0 && take_prefix(&text, "and "));
    return depth == 0 && text.len == 0;
}

int scim_filter_parse(const char *text, struct scim_request *r, struct scim_fault *fault)
{
    static const unsigned keys[] = {SCIM_ATTRIBUTE_ID, SCIM_EXTERNAL_ID, SCIM_USER_NAME,
                                    SCIM_DISPLAY_NAME};
    const bool valid = take_terms(blob_str(text), r);
    for (size_t k = 0; valid && k < ARRAY_SIZE(keys); k++) {
        for (size_t i = 0; i < r->terms_count; i++) {
            if (r->terms[i].attribute == keys[k]) {
                const struct scim_term key = r->terms[i];
                r->terms[i] = r->terms[0];
                r->terms[0] = key;
                return 0;
            }
        }
    }
    return scim_fail(fault, 400, "invalidFilter",
                     "The filter is not supported. It must compare id, externalId, userName or "
                     "displayName with eq, and may add further comparisons with and.");
}
