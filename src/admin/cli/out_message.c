#include "admin/cli/out_message.h"

#include "admin/cli/out.h"
#include "base/text.h"
#include "wire/method.h"

#define ANSWER_PREFIX "answer."

struct message_values {
    const struct cli *cli;
    const struct method *method;
    const char *const *operands;
    struct blob answer;
};

/* Returns NULL if the user did not give the field. */
static const char *typed_value(const struct message_values *values, const char *name)
{
    const struct method_field *fields = values->method->fields;
    size_t operand = 0;
    for (size_t i = 0; i < METHOD_FIELDS_MAX && fields[i].name != NULL; i++) {
        if (strcmp(fields[i].name, name) != 0) {
            operand += fields[i].operand ? 1 : 0;
            continue;
        }
        if (fields[i].operand) {
            return values->operands[operand];
        }
        char *option = cli_option_name(&fields[i]);
        const char *value = cli_get(values->cli, option);
        free(option);
        return value;
    }
    return NULL;
}

/* Returns false, and appends nothing, if the placeholder has no value. */
static bool add_placeholder(const struct message_values *values, const char *name, struct buf *out)
{
    if (strncmp(name, ANSWER_PREFIX, strlen(ANSWER_PREFIX)) != 0) {
        const char *typed = typed_value(values, name);
        buf_add_str(out, typed == NULL ? "" : typed);
        return typed != NULL;
    }
    char text[OUT_NAME_MAX];
    mp_find_str(values->answer, name + strlen(ANSWER_PREFIX), text, sizeof text);
    buf_add_str(out, text);
    return text[0] != '\0';
}

/* Expands text without brackets. Returns whether every placeholder had a value. */
static bool add_text(const struct message_values *values, const char *text, size_t len,
                     struct buf *out)
{
    bool complete = true;
    for (size_t i = 0; i < len; i++) {
        if (text[i] != '{') {
            buf_add(out, &text[i], 1);
            continue;
        }
        char name[64];
        const size_t name_len = strcspn(&text[i + 1], "}");
        CHECK(i + 1 + name_len < len && name_len < sizeof name);
        text_copy(name, sizeof name, blob_of(&text[i + 1], name_len));
        if (!add_placeholder(values, name, out)) {
            buf_add_str(out, "(unknown)");
            complete = false;
        }
        i += name_len + 1;
    }
    return complete;
}

/* `at` points to an opening bracket. Returns the position after the closing bracket. */
static const char *add_choice(const struct message_values *values, const char *at, struct buf *out)
{
    const size_t start = out->len;
    bool chosen = false;
    while (*at != ']') {
        const size_t len = strcspn(++at, "|]");
        CHECK(at[len] != '\0');
        if (!chosen) {
            chosen = add_text(values, at, len, out);
            out->len = chosen ? out->len : start;
        }
        at += len;
    }
    return at + 1;
}

void out_message(const struct cli *c, const struct method *m, const char *const *operands,
                 struct blob answer, struct buf *ret)
{
    const struct message_values values = {c, m, operands, answer};
    const char *at = m->done;
    CHECK(at != NULL);
    while (*at != '\0') {
        const size_t len = strcspn(at, "[");
        (void)add_text(&values, at, len, ret); /* the text shows a missing value */
        at = at[len] == '[' ? add_choice(&values, at + len, ret) : at + len;
    }
}
