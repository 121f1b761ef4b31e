#include "admin/cli/policy/policy_value.h"

#include "base/clock.h"
#include "base/labels.h"
#include "base/quantity.h"
#include "base/text.h"
#include "wire/access_rules.h"
#include "wire/target_ranges.h"
#include "wire/vpn_routes.h"

#define TEXT_MAX_BYTES 4095 /* of one value in an API request */

int policy_unknown_key(const struct yaml_file *f, const struct yaml_entry *e, const char *where,
                       const char *const *known)
{
    const char *nearest = text_nearest_of(known, blob_str(e->key));
    AUTO_BUF(hint, sizeof f->em->text);
    buf_add_str(&hint, nearest != NULL ? "did you mean " : "the keys are ");
    for (size_t i = 0; nearest == NULL && known[i] != NULL; i++) {
        buf_addf(&hint, "%s%s", i == 0 ? "" : ", ", known[i]);
    }
    if (nearest != NULL) {
        buf_addf(&hint, "%s?", nearest);
    }
    return yaml_wrong(f, e->line, "unknown key \"%.40s\" in %s: %s", e->key, where,
                      buf_cstr(&hint));
}

int policy_name_read(const struct yaml_file *f, size_t line, const char *text,
                     char ret[POLICY_NAME_MAX_BYTES + 1])
{
    text += text[0] == '/' ? 1 : 0;
    const char *slash = strrchr(text, '/');
    const size_t len = strlen(text), start = slash == NULL ? 0 : (size_t)(slash - text) + 1;
    if (len == start || len - start > NAME_MAX_BYTES || start > ORGANIZATION_MAX_BYTES + 1 ||
        !text_is_clean(text, len)) {
        return yaml_wrong(f, line, "a name must have 1 to %d printable characters", NAME_MAX_BYTES);
    }
    memcpy(ret, text, start);
    text_lower_copy(ret + start, blob_str(text + start));
    return 0;
}

/* A block scalar ends with a line break, which is no part of the value. */
static int read_line(const struct yaml_file *f, const char *key, const struct yaml_value *v,
                     char ret[TEXT_MAX_BYTES + 1])
{
    const char *text = "";
    const int rc = yaml_get_text(f, key, v, &text);
    if (rc != 0) {
        return rc;
    }
    size_t len = strlen(text);
    while (len > 0 && text[len - 1] == '\n') {
        len--;
    }
    if (len > TEXT_MAX_BYTES || !text_is_clean(text, len)) {
        return yaml_wrong(f, v->line, "%s must be one line of at most %d bytes", key,
                          TEXT_MAX_BYTES);
    }
    text_copy(ret, TEXT_MAX_BYTES + 1, blob_of(text, len));
    return 0;
}

int policy_time_read(const struct yaml_file *f, const struct yaml_entry *e, int64_t *ret_ms)
{
    char text[TEXT_MAX_BYTES + 1] = "";
    const int rc = read_line(f, e->key, e->value, text);
    if (rc != 0) {
        return rc;
    }
    if (strlen(text) > 10 && text[10] == ' ') { /* as YAML libraries write a timestamp */
        text[10] = 'T';
    }
    if (quantity_parse_time(text, ret_ms) != 0 || *ret_ms <= 0) {
        return yaml_wrong(f, e->line,
                          "%s must be a date with a time and a time zone, such as "
                          "2027-03-31T18:00:00Z or 2027-03-31T20:00:00+02:00",
                          e->key);
    }
    return 0;
}

static int read_number(const struct yaml_file *f, const struct yaml_entry *e, long *ret)
{
    char text[TEXT_MAX_BYTES + 1] = "";
    const int rc = read_line(f, e->key, e->value, text);
    if (rc != 0) {
        return rc;
    }
    if (text[0] == '\0' || strlen(text) > 9 || strspn(text, "0123456789") != strlen(text)) {
        return yaml_wrong(f, e->line, "%s must be a whole number", e->key);
    }
    *ret = strtol(text, NULL, 10);
    return 0;
}

static int read_duration(const struct yaml_file *f, const struct yaml_entry *e, struct buf *out)
{
    char text[TEXT_MAX_BYTES + 1] = "";
    int64_t ms = 0;
    const int rc = read_line(f, e->key, e->value, text);
    if (rc != 0) {
        return rc;
    }
    if (quantity_parse_duration(text, &ms) != 0 || ms <= 0) {
        return yaml_wrong(f, e->line, "%s must be a positive duration, such as 30s, 15m or 8h",
                          e->key);
    }
    quantity_format_duration(ms, text);
    buf_add_str(out, text);
    return 0;
}

static int read_network6(const struct yaml_file *f, const struct yaml_entry *e,
                         char ret[TEXT_MAX_BYTES + 1])
{
    struct errmsg em = ERRMSG_INIT;
    struct ip6_prefix prefix;
    const int rc = read_line(f, e->key, e->value, ret);
    if (rc != 0 || strcmp(ret, "none") == 0) {
        return rc;
    }
    if (vpn_subnet6_parse(blob_str(ret), &prefix, &em) != 0) {
        return yaml_wrong(f, e->line, "%s: %s", e->key, em.text);
    }
    ip6_prefix_format(&prefix, ret);
    return 0;
}

/* --- sets --- */

static int add_item(const struct yaml_file *f, size_t line, enum policy_type type, const char *item,
                    struct buf *out)
{
    char name[POLICY_NAME_MAX_BYTES + 1] = "";
    struct errmsg em = ERRMSG_INIT;
    struct access_rule rule;
    struct buf range;
    int rc = 0;
    if (type == POLICY_RULE_SET) {
        rc = access_rule_parse(blob_str(item), &rule, &em);
        if (rc == 0) {
            access_rule_format(&rule, out);
        }
    } else if (type == POLICY_RANGE_SET) {
        buf_init(&range, TEXT_MAX_BYTES);
        rc = target_ranges_add(blob_str(item), &range, &em);
        buf_add(out, range.data, range.len);
        buf_fini(&range);
    } else if (type == POLICY_DOMAIN_SET || type == POLICY_DOMAIN_LIST) {
        char domain[TEXT_MAX_BYTES + 1];
        const size_t len = strlen(item);
        text_lower_copy(domain, blob_of(item, len - (len > 1 && item[len - 1] == '.')));
        buf_add_str(out, domain);
    } else if (type == POLICY_NAME_SET && strlen(item) <= NAME_MAX_BYTES) {
        text_lower_copy(name, blob_str(item));
        buf_add_str(out, name);
    } else {
        buf_add_str(out, item);
    }
    buf_add_str(out, "\n");
    return rc == 0 ? 0 : yaml_wrong(f, line, "cannot use \"%.64s\": %s", item, em.text);
}

static const char *trim_item(char *item)
{
    for (size_t len = strlen(item); len > 0 && item[len - 1] == ' '; len--) {
        item[len - 1] = '\0';
    }
    return item + strspn(item, " ");
}

/* As on the command line, commas separate items, except within an access rule. */
static int add_items(const struct yaml_file *f, const char *key, const struct yaml_value *v,
                     enum policy_type type, struct buf *out)
{
    char text[TEXT_MAX_BYTES + 1] = "";
    char *rest = NULL;
    const char *separators = type == POLICY_RULE_SET ? " " : ",";
    if (v->kind == YAML_LIST) {
        return yaml_wrong(f, v->line,
                          "%s has a list within its list: write one flat list, and quote an item "
                          "that begins with [",
                          key);
    }
    int rc = read_line(f, key, v, text);
    if (rc != 0) {
        return rc;
    }
    if (text[strspn(text, ", ")] == '\0') {
        return yaml_wrong(f, v->line, "%s has an empty item", key);
    }
    for (char *item = strtok_r(text, separators, &rest); rc == 0 && item != NULL;
         item = strtok_r(NULL, separators, &rest)) {
        rc = add_item(f, v->line, type, trim_item(item), out);
    }
    return rc;
}

static int read_set(const struct yaml_file *f, const struct yaml_entry *e, enum policy_type type,
                    struct buf *out)
{
    if (e->value->kind == YAML_MAP) {
        return yaml_wrong(f, e->line, "%s must be a list, such as [a, b]", e->key);
    }
    int rc = e->value->kind == YAML_LIST ? 0 : add_items(f, e->key, e->value, type, out);
    for (size_t i = 0; rc == 0 && i < e->value->count; i++) {
        rc = add_items(f, e->key, e->value->entries[i].value, type, out);
    }
    return rc;
}

static int read_label_pairs(const struct yaml_file *f, const struct yaml_value *map,
                            struct buf *out)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < map->count; i++) {
        const struct yaml_entry *e = &map->entries[i];
        char value[TEXT_MAX_BYTES + 1];
        rc = read_line(f, e->key, e->value, value);
        if (rc == 0 && (strpbrk(e->key, ",=\n") != NULL || strchr(value, ',') != NULL)) {
            rc = yaml_wrong(f, e->line, "a label cannot contain a comma or an equals sign");
        }
        if (rc == 0) {
            buf_addf(out, "%s=%s\n", e->key, value);
        }
    }
    return rc;
}

static int read_labels(const struct yaml_file *f, const struct yaml_entry *e, struct buf *out)
{
    struct errmsg em = ERRMSG_INIT;
    struct labels labels = {.count = 0};
    struct blob pair;
    AUTO_BUF(pairs, YAML_EXPANDED_MAX_BYTES);
    int rc = e->value->kind == YAML_MAP ? read_label_pairs(f, e->value, &pairs)
                                        : read_set(f, e, POLICY_TEXT_SET, &pairs);
    for (const char *rest = buf_cstr(&pairs); rc == 0 && policy_set_next(&rest, &pair);) {
        if (labels_parse(&labels, pair, LABELS_PAIRS, &em) != 0) {
            rc = yaml_wrong(f, e->line, "%s", em.text);
        }
    }
    for (size_t i = 0; rc == 0 && i < labels.count; i++) {
        buf_addf(out, "%s=%s\n", labels.items[i].key, labels.items[i].value);
    }
    return rc;
}

struct route {
    char action[TEXT_MAX_BYTES + 1], qos_class[TEXT_MAX_BYTES + 1];
    long priority;
};

static int read_route_setting(const struct yaml_file *f, const struct yaml_entry *e,
                              struct route *r)
{
    static const char *const known[] = {"action", "priority", "class", NULL};
    if (strcmp(e->key, "priority") == 0) {
        return read_number(f, e, &r->priority);
    }
    if (strcmp(e->key, "action") == 0 || strcmp(e->key, "class") == 0) {
        return read_line(f, e->key, e->value, e->key[0] == 'a' ? r->action : r->qos_class);
    }
    return policy_unknown_key(f, e, "a route", known);
}

static int read_route(const struct yaml_file *f, const struct yaml_entry *e, struct buf *out)
{
    struct route r = {.priority = VPN_PRIORITY_USUAL};
    char cidr[VPN_NETWORK_MAX_BYTES + 1];
    struct vpn_network part;
    if (!vpn_part_read(blob_str(e->key), &part)) {
        return yaml_wrong(f, e->line,
                          "a route must start with an IPv4 address or range, such as %s",
                          "10.20.7.0/24");
    }
    int rc = e->value->kind == YAML_MAP ? 0 : read_line(f, "a route", e->value, r.action);
    for (size_t i = 0; rc == 0 && e->value->kind == YAML_MAP && i < e->value->count; i++) {
        rc = read_route_setting(f, &e->value->entries[i], &r);
    }
    if (rc == 0 && (r.action[0] == '\0' || strchr(r.action, ' ') != NULL)) {
        rc = yaml_wrong(f, e->line, "a route needs the action reach, around or refuse");
    }
    vpn_part_format(&part, cidr);
    buf_addf(out, "%s %s %ld%s%s\n", cidr, r.action, r.priority, r.qos_class[0] == '\0' ? "" : " ",
             r.qos_class);
    return rc;
}

static int read_routes(const struct yaml_file *f, const struct yaml_entry *e, struct buf *out)
{
    if (e->value->kind != YAML_MAP) {
        return yaml_wrong(f, e->line, "routes must be a mapping, such as {%s}",
                          "10.20.7.0/24: {action: refuse}");
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < e->value->count; i++) {
        rc = read_route(f, &e->value->entries[i], out);
    }
    return rc;
}

int policy_value_read(const struct yaml_file *f, const struct yaml_entry *e, enum policy_type type,
                      struct buf *out)
{
    char text[TEXT_MAX_BYTES + 1] = "", name[POLICY_NAME_MAX_BYTES + 1] = "";
    int64_t ms = 0;
    long number = 0;
    bool flag = false;
    int rc = 0;
    switch (type) {
        case POLICY_TEXT:
            rc = read_line(f, e->key, e->value, text);
            break;
        case POLICY_NAME:
            rc = read_line(f, e->key, e->value, text);
            rc = rc != 0 ? rc : policy_name_read(f, e->line, text, name);
            memcpy(text, name, sizeof name);
            break;
        case POLICY_FLAG:
            rc = yaml_get_flag(f, e->key, e->value, &flag);
            (void)snprintf(text, sizeof text, "%s", flag ? "true" : "false");
            break;
        case POLICY_NUMBER:
            rc = read_number(f, e, &number);
            (void)snprintf(text, sizeof text, "%ld", number);
            break;
        case POLICY_DURATION:
            return read_duration(f, e, out);
        case POLICY_TIME:
            rc = policy_time_read(f, e, &ms);
            policy_format_time(ms, text);
            break;
        case POLICY_NETWORK4:
            rc = read_line(f, e->key, e->value, text);
            if (rc == 0 && vpn_looks_like_ipv6(blob_str(text))) {
                rc = yaml_wrong(f, e->line,
                                "network takes an IPv4 prefix: put an IPv6 prefix in network6");
            }
            break;
        case POLICY_NETWORK6:
            rc = read_network6(f, e, text);
            break;
        case POLICY_TEXT_SET:
        case POLICY_NAME_SET:
        case POLICY_DOMAIN_SET:
        case POLICY_DOMAIN_LIST:
        case POLICY_RULE_SET:
        case POLICY_RANGE_SET:
            return read_set(f, e, type, out);
        case POLICY_LABEL_SET:
            return read_labels(f, e, out);
        case POLICY_ROUTE_SET:
            return read_routes(f, e, out);
    }
    buf_add_str(out, text);
    return rc;
}

bool policy_has_expired(const struct policy_object *wanted, int64_t now_ms)
{
    int64_t until_ms = 0;
    return clock_parse(policy_value(wanted, "until"), &until_ms) == 0 && until_ms <= now_ms;
}
