#include "wire/workload_canonical.h"

#include "base/quantity.h"
#include "base/text.h"
#include "wire/said.h"
#include "wire/workload_spec.h"

#define MEMBERS_MAX 64
#define MEMBER_NAME_MAX 40
#define ITEMS_MAX 512

enum spelling {
    SPELLING_EXACT,
    SPELLING_DURATION,
    SPELLING_SIZE,
    SPELLING_NUMBER, /* leading zeros have no meaning */
    SPELLING_SIGNAL,
    SPELLING_PROBE,
    SPELLING_SET,          /* the order of the list has no meaning */
    SPELLING_CAPABILITIES, /* a set in which the prefix CAP_ is optional */
    SPELLING_PAIRS,        /* a set of NAME=value */
};

/* A member without a row is compared exactly. This table is separate from the members in workload_spec.c, which a
 * release may extend without a new schema level. */
static const struct rule {
    const char *member;
    enum spelling spelling;
    const char *default_json;
} rules[] = {
    {"alive", SPELLING_PROBE, NULL},
    {"env", SPELLING_PAIRS, NULL},
    {"files", SPELLING_PAIRS, NULL},
    {"limits_cpu", SPELLING_NUMBER, NULL},
    {"limits_files", SPELLING_NUMBER, NULL},
    {"limits_memory", SPELLING_SIZE, NULL},
    {"limits_processes", SPELLING_NUMBER, NULL},
    {"mounts", SPELLING_SET, NULL},
    {"preflight_timeout", SPELLING_DURATION, NULL},
    {"privileges", SPELLING_CAPABILITIES, NULL},
    {"probe_every", SPELLING_DURATION, "\"10s\""},
    {"probe_failures", SPELLING_NUMBER, "\"3\""},
    {"probe_timeout", SPELLING_DURATION, "\"1s\""},
    {"pull", SPELLING_EXACT, "\"missing\""},
    {"ready", SPELLING_PROBE, NULL},
    {"restart", SPELLING_EXACT, "\"always\""},
    {"secret_env", SPELLING_PAIRS, NULL},
    {"secrets", SPELLING_PAIRS, NULL},
    {"start_timeout", SPELLING_DURATION, NULL},
    {"stop_signal", SPELLING_SIGNAL, "\"TERM\""},
    {"stop_timeout", SPELLING_DURATION, "\"10s\""},
    {"writes", SPELLING_SET, NULL},
};

static struct rule find_rule(const char *member)
{
    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        if (strcmp(rules[i].member, member) == 0) {
            return rules[i];
        }
    }
    return (struct rule){.member = member, .spelling = SPELLING_EXACT};
}

/* Returns a new string. A value that does not parse keeps its spelling. */
static char *respell(enum spelling spelling, const char *text)
{
    char quantity[QUANTITY_TEXT_MAX];
    int64_t ms;
    uint64_t bytes;
    switch (spelling) {
        case SPELLING_DURATION:
            if (quantity_parse_duration(text, &ms) == 0) {
                quantity_format_duration(ms, quantity);
                return xstrdup(quantity);
            }
            break;
        case SPELLING_SIZE:
            if (quantity_parse_size(text, &bytes) == 0) {
                quantity_format_size(bytes, quantity);
                return xstrdup(quantity);
            }
            break;
        case SPELLING_NUMBER:
            while (text[0] == '0' && text[1] >= '0' && text[1] <= '9') {
                text++;
            }
            break;
        case SPELLING_SIGNAL:
            text += strncmp(text, "SIG", 3) == 0 && text[3] != 'S' ? 3 : 0;
            break;
        case SPELLING_CAPABILITIES:
            if (strncmp(text, "CAP_", 4) == 0 && text[4] >= 'A' && text[4] <= 'Z' &&
                strncmp(text + 4, "CAP_", 4) != 0 && strcmp(text + 4, "ALL") != 0) {
                text += 4;
            }
            break;
        case SPELLING_PROBE:
            if (strncmp(text, "http://", 7) == 0 && strchr(text + 7, '/') == NULL) {
                return xasprintf("%s/", text);
            }
            break;
        case SPELLING_EXACT:
        case SPELLING_SET:
        case SPELLING_PAIRS:
            break;
    }
    return xstrdup(text);
}

/* Returns a new string, or NULL if `raw` is not a valid JSON string. */
static char *decode_string(struct blob raw, enum spelling spelling)
{
    AUTO_BUF(text, WORKLOAD_MANIFEST_MAX);
    const bool valid = said_string(raw, &text) && strlen(buf_cstr(&text)) == text.len;
    return valid ? respell(spelling, buf_cstr(&text)) : NULL;
}

/* Compares the parts before the first character of `stop`. */
static int compare_until(const char *a, const char *b, const char *stop)
{
    const size_t a_len = strcspn(a, stop), b_len = strcspn(b, stop);
    const int order = memcmp(a, b, a_len < b_len ? a_len : b_len);
    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

/* The sort is stable, because the order of two variables with one name decides which value the program gets. */
static void sort_items(char **items, size_t count, const char *stop)
{
    for (size_t i = 1; i < count; i++) {
        char *item = items[i];
        size_t at = i;
        for (; at > 0 && compare_until(items[at - 1], item, stop) > 0; at--) {
            items[at] = items[at - 1];
        }
        items[at] = item;
    }
}

static bool put_list(struct blob raw, enum spelling spelling, struct buf *out)
{
    const bool is_set = spelling == SPELLING_SET || spelling == SPELLING_CAPABILITIES ||
                        spelling == SPELLING_PAIRS;
    char *items[ITEMS_MAX];
    size_t count = 0;
    struct blob item;
    int more;
    while ((more = said_string_at(raw, count, &item)) == 1 && count < ITEMS_MAX) {
        items[count] = decode_string(item, is_set ? spelling : SPELLING_EXACT);
        if (items[count] == NULL) {
            break;
        }
        count++;
    }
    if (is_set) {
        sort_items(items, count, spelling == SPELLING_PAIRS ? "=" : "");
    }
    buf_add_str(out, "[");
    for (size_t i = 0; i < count; i++) {
        buf_add_str(out, i == 0 ? "" : ", ");
        workload_put_text(out, items[i]);
        free(items[i]);
    }
    buf_add_str(out, "]");
    return more == 0;
}

/* Appends nothing for a member that is null. */
static bool put_value(struct blob manifest, struct rule rule, struct buf *out)
{
    struct blob raw;
    const enum said_type type = said_member(manifest, rule.member, &raw);
    if (type == SAID_LIST) {
        return put_list(raw, rule.spelling, out);
    }
    char *text = type == SAID_STRING ? decode_string(raw, rule.spelling) : NULL;
    if (text == NULL) {
        return type == SAID_ABSENT;
    }
    workload_put_text(out, text);
    free(text);
    return true;
}

static bool is_default(struct blob manifest, struct rule rule, struct blob value)
{
    struct blob image;
    /* The default stop signal of a container comes from its image. */
    if (rule.spelling == SPELLING_SIGNAL && said_member(manifest, "image", &image) != SAID_ABSENT) {
        return false;
    }
    return rule.default_json != NULL && blob_equal(value, blob_str(rule.default_json));
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

static bool put_manifest(struct blob manifest, bool omit_defaults, struct buf *out)
{
    char names[MEMBERS_MAX][MEMBER_NAME_MAX];
    size_t count = 0;
    struct blob name;
    if (said_member(manifest, "", &name) == SAID_UNCLEAR) {
        return false;
    }
    for (; said_name_at(manifest, count, &name); count++) {
        if (count == MEMBERS_MAX || name.len >= MEMBER_NAME_MAX) {
            return false;
        }
        text_copy(names[count], MEMBER_NAME_MAX, name);
    }
    qsort(names, count, sizeof names[0], compare_names);

    const char *separator = "";
    bool valid = true;
    AUTO_BUF(value, out->max);
    buf_add_str(out, "{");
    for (size_t i = 0; valid && i < count; i++) {
        const struct rule rule = find_rule(names[i]);
        buf_clear(&value);
        valid = put_value(manifest, rule, &value) && value.err == 0;
        if (value.len > 0 && !(omit_defaults && is_default(manifest, rule, buf_blob(&value)))) {
            buf_addf(out, "%s\"%s\": ", separator, names[i]);
            buf_add(out, value.data, value.len);
            separator = ", ";
        }
    }
    buf_add_str(out, "}");
    return valid && out->err == 0;
}

bool workload_manifest_canonical(struct blob manifest, struct buf *out)
{
    return put_manifest(manifest, false, out);
}

bool workload_manifests_equivalent(struct blob a, struct blob b)
{
    if (blob_equal(a, b)) {
        return true;
    }
    /* An escape such as \n grows to six bytes. */
    AUTO_BUF(first, (size_t)8 * WORKLOAD_MANIFEST_MAX);
    AUTO_BUF(second, first.max);
    return put_manifest(a, true, &first) && put_manifest(b, true, &second) &&
           blob_equal(buf_blob(&first), buf_blob(&second));
}
