#include "admin/cli/policy/policy_write.h"

#include "admin/cli/cli_util.h"
#include "admin/cli/policy/policy_grants.h"
#include "wire/vpn_routes.h"

#define FLOW_COLUMNS_MAX 120 /* a longer entry gets a line per key and item, which suits diffs */

/* --- YAML --- */

/* Other YAML tools must read a plain scalar as text too. */
static bool is_plain(struct blob text)
{
    static const char *const keywords[] = {"null", "true", "false", "yes", "no",
                                           "on",   "off",  "y",     "n"};
    bool plain = text.len > 0;
    for (size_t i = 0; plain && i < text.len; i++) {
        const char c = (char)text.data[i];
        plain = (c >= 'a' && c <= 'z') || (i > 0 && strchr("0123456789._/@-", c) != NULL);
    }
    for (size_t i = 0; plain && i < ARRAY_SIZE(keywords); i++) {
        plain = !blob_equal(text, blob_str(keywords[i]));
    }
    return plain;
}

static void put_scalar(struct buf *out, struct blob text)
{
    if (is_plain(text)) {
        buf_add(out, text.data, text.len);
        return;
    }
    buf_add_str(out, "\"");
    for (size_t i = 0; i < text.len;) {
        const size_t start = i;
        const uint32_t c = text_next((const char *)text.data, text.len, &i);
        if (c < 0x20 || (c >= 0x7f && c <= 0xa0) || c == 0x2028 || c == 0x2029 || c == 0xfeff ||
            c == 0xfffe || c == 0xffff) {
            buf_addf(out, "\\u%04x", c);
        } else {
            i = i > start ? i : start + 1;
            buf_add_str(out, c == '"' || c == '\\' ? "\\" : "");
            buf_add(out, text.data + start, i - start);
        }
    }
    buf_add_str(out, "\"");
}

static struct blob next_field(struct blob *text, char separator)
{
    const uint8_t *end = text->len == 0 ? NULL : memchr(text->data, separator, text->len);
    const struct blob field = blob_of(text->data,
                                      end == NULL ? text->len : (size_t)(end - text->data));
    *text = end == NULL ? blob_of(NULL, 0) : blob_of(end + 1, text->len - field.len - 1);
    return field;
}

static void put_route(struct buf *out, struct blob route)
{
    char usual[16];
    (void)snprintf(usual, sizeof usual, "%d", VPN_PRIORITY_USUAL);
    put_scalar(out, next_field(&route, ' '));
    buf_add_str(out, ": {action: ");
    put_scalar(out, next_field(&route, ' '));
    const struct blob priority = next_field(&route, ' ');
    if (!blob_equal(priority, blob_str(usual))) {
        buf_add_str(out, ", priority: ");
        buf_add(out, priority.data, priority.len);
    }
    if (route.len > 0) {
        buf_add_str(out, ", class: ");
        put_scalar(out, route);
    }
    buf_add_str(out, "}");
}

static void put_item(struct buf *out, enum policy_type type, struct blob item)
{
    if (type == POLICY_ROUTE_SET) {
        put_route(out, item);
    } else if (type == POLICY_LABEL_SET) {
        put_scalar(out, next_field(&item, '='));
        buf_add_str(out, ": ");
        put_scalar(out, item);
    } else if (type == POLICY_FLAG || type == POLICY_NUMBER || type == POLICY_DURATION) {
        buf_add(out, item.data, item.len);
    } else {
        put_scalar(out, item);
    }
}

static void put_value(struct buf *out, enum policy_type type, const char *value, bool flow)
{
    const bool map = type == POLICY_LABEL_SET || type == POLICY_ROUTE_SET;
    struct blob item;
    if (!policy_type_is_set(type)) {
        buf_add_str(out, " ");
        put_item(out, type, blob_str(value));
        return;
    }
    for (bool first = true; policy_set_next(&value, &item); first = false) {
        if (flow) {
            buf_add_str(out, !first ? ", " : map ? " {" : " [");
        } else {
            buf_add_str(out, map ? "\n      " : "\n      - ");
        }
        put_item(out, type, item);
    }
    buf_add_str(out, !flow ? "" : map ? "}" : "]");
}

/* A file implies allow-local for a loopback target, so the default has to be written out. */
static const char *value_to_write(const struct policy_object *o, size_t key)
{
    if (o->values[key] == NULL && o->kind == POLICY_RESOURCE &&
        strcmp(policy_schema_of(o->kind)->keys[key].name, "allow-local") == 0 &&
        cli_is_loopback(policy_value(o, "target"))) {
        return "false";
    }
    return o->values[key];
}

static void put_object(struct buf *out, const struct policy_object *o, bool flow)
{
    const struct policy_schema *s = policy_schema_of(o->kind);
    const char *separator = "";
    buf_add_str(out, "  ");
    put_scalar(out, blob_str(o->name));
    buf_add_str(out, flow ? ": {" : ":");
    struct blob account;
    const char *accounts = o->sso;
    if (policy_set_next(&accounts, &account)) {
        buf_add_str(out, flow ? "sso: " : "\n    sso: ");
        put_scalar(out, account);
        separator = ", ";
    }
    for (size_t key = 0; key < s->key_count; key++) {
        const char *value = value_to_write(o, key);
        if (value != NULL) {
            buf_addf(out, "%s%s:", flow ? separator : "\n    ", s->keys[key].name);
            put_value(out, s->keys[key].type, value, flow);
            separator = ", ";
        }
    }
    buf_add_str(out, flow ? "}\n" : "\n");
}

static bool belongs_in_file(const struct policy_object *o, const char *policy)
{
    if (o->deleted || o->external) {
        return false;
    }
    return o->owner != NULL ? strcmp(o->owner, policy) == 0 : !o->implicit;
}

/* An SSO user without roles needs an entry if a team or a grant in the file names the user. */
static void list_named_accounts(struct policy_objects *all, const char *policy)
{
    char name[POLICY_NAME_MAX_BYTES + 1];
    struct blob login;
    for (size_t i = 0; i < all->count; i++) {
        const struct policy_object *o = &all->items[i];
        for (const char *rest = belongs_in_file(o, policy) ? policy_named_users(o) : NULL;
             policy_set_next(&rest, &login);) {
            text_copy(name, sizeof name, login);
            struct policy_object *user = policy_objects_find(all, POLICY_USER, name);
            if (user != NULL && user->sso != NULL) {
                user->implicit = false;
            }
        }
    }
}

void policy_write(struct policy_objects *all, const char *policy, struct buf *out)
{
    const char *section = "";
    policy_grants_name_exported(all);
    policy_grants_write_reviewers(all);
    policy_grants_write_roles(all);
    list_named_accounts(all, policy);
    buf_add_str(out, "version: 1\npolicy: ");
    put_scalar(out, blob_str(policy));
    buf_add_str(out, "\n");
    for (size_t i = 0; i < all->count; i++) {
        const struct policy_object *o = &all->items[i];
        if (!belongs_in_file(o, policy)) {
            continue;
        }
        if (strcmp(section, policy_schema_of(o->kind)->section) != 0) {
            section = policy_schema_of(o->kind)->section;
            buf_addf(out, "\n%s:\n", section);
        }
        const size_t start = out->len;
        put_object(out, o, true);
        if (out->len - start > FLOW_COLUMNS_MAX + 1 && out->len - start > strlen(o->name) + 10) {
            out->len = start;
            put_object(out, o, false);
        }
    }
}
