#include "admin/cli/cli_yaml.h"

#include "base/text.h"
#include "base/text_file.h"

#include <yaml.h>

#define CONFIG_MAX 65536

struct reading {
    const char *name;
    struct blob text;
    const struct cli_cmd *cmd;
    struct cli_yaml *out;
    yaml_parser_t parser;
    struct errmsg *em;
};

void cli_yaml_fini(struct cli_yaml *y)
{
    for (size_t i = 0; i < y->count; i++) {
        free((char *)y->given[i].value);
    }
    *y = (struct cli_yaml){.count = 0};
}

static PRINTF_LIKE(3, 4) int wrong(struct reading *r, size_t line, const char *fmt, ...)
{
    char text[400];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    return errmsg_set(r->em, -ERR_INVALID, "%s:%zu: %s", r->name, line, text);
}

static struct blob line_of(const struct reading *r, size_t line)
{
    const uint8_t *p = r->text.data, *end = p + r->text.len, *next;
    while (--line > 0 && p < end && (next = memchr(p, '\n', (size_t)(end - p))) != NULL) {
        p = next + 1;
    }
    next = p < end ? memchr(p, '\n', (size_t)(end - p)) : NULL;
    return blob_of(p, (size_t)((next != NULL ? next : end) - p));
}

/* The library says what it expected; a person wants to know what to type. */
static int bad_syntax(struct reading *r)
{
    const yaml_parser_t *p = &r->parser;
    bool key = p->context != NULL && strstr(p->context, "simple key") != NULL;
    bool quoted = p->context != NULL && strstr(p->context, "quoted scalar") != NULL;
    size_t line = (key || quoted ? p->context_mark.line : p->problem_mark.line) + 1;
    struct blob text = line_of(r, line);
    const uint8_t *colon = memchr(text.data, ':', text.len);
    if (p->error == YAML_READER_ERROR) {
        return errmsg_set(r->em, -ERR_INVALID, "%s: invalid character: %s", r->name, p->problem);
    }
    if (quoted) {
        return wrong(r, line, "unterminated quote");
    }
    if (colon == NULL || (key && colon + 1 < text.data + text.len && colon[1] != ' ')) {
        return wrong(r, line, "expected `option: value`, with a space after the colon");
    }
    for (const uint8_t *v = colon + 1; v < text.data + text.len; v++) {
        if (*v != ' ' && *v != '\t') {
            if (strchr("[]{}&*!|>%@`\"'", *v) != NULL) {
                return wrong(r, line, "a value that begins with %c must be quoted", *v);
            }
            break;
        }
    }
    return wrong(r, line, "%s", p->problem == NULL ? "invalid YAML" : p->problem);
}

static int next_event(struct reading *r, yaml_event_t *e)
{
    return yaml_parser_parse(&r->parser, e) ? 0 : bad_syntax(r);
}

/* YAML indents with spaces only, and says so in riddles. In lines without an option tabs mean nothing: there they become
 * spaces. */
int cli_yaml_refuse_tabs(const char *name, uint8_t *text, size_t len, struct errmsg *em)
{
    size_t line = 1;
    bool indent = true;
    for (size_t i = 0; i < len; i++) {
        uint8_t ch = text[i];
        if (ch == '\n') {
            line++;
            indent = true;
        } else if (ch == '\t' && indent) {
            size_t k = i;
            while (k < len && strchr(" \t\r", text[k]) != NULL) {
                k++;
            }
            if (k < len && text[k] != '\n' && text[k] != '#') {
                return errmsg_set(em, -ERR_INVALID,
                                  "%s:%zu: YAML does not allow tabs for indentation: use spaces",
                                  name, line);
            }
            memset(text + i, ' ', k - i);
            i = k - 1;
        } else if (ch != ' ' && ch != '-') {
            indent = false;
        }
    }
    return 0;
}

bool cli_yaml_takes(const struct cli_opt *o)
{
    return strcmp(o->name, "config") != 0 && strcmp(o->name, "check") != 0;
}

const char *cli_yaml_example(const struct cli_opt *o)
{
    static const char *const examples[][2] = {
        {"heartbeat", "50ms"},
        {"election", "500ms"},
        {"agent-heartbeat", "15s"},
        {"listen", "192.0.2.11:7400"},
        {"advertise", "a1.example:7400"},
        {"metrics", "127.0.0.1:9464"},
        {"mirror-check", "1h"},
        {"audit-kept", "8192"},
        {"enroll-rate", "64"},
        {"log-format", "logfmt"},
        {"log-level", "info"},
        {"socket-group", "rap"},
        {"authority", "192.0.2.11:7400"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(examples); i++) {
        if (strcmp(o->name, examples[i][0]) == 0) {
            return examples[i][1];
        }
    }
    return o->value == NULL ? "true" : o->value;
}

static int find_option(struct reading *r, const char *key, size_t line, const struct cli_opt **ret)
{
    const char *best = NULL;
    for (size_t i = 0; i < CLI_OPTS_MAX && r->cmd->opts[i].name != NULL; i++) {
        const struct cli_opt *o = &r->cmd->opts[i];
        if (strcmp(o->name, key) == 0 && cli_yaml_takes(o)) {
            *ret = o;
            return 0;
        }
        best = cli_yaml_takes(o) ? text_nearest(key, best, o->name) : best;
    }
    return best == NULL
               ? wrong(r, line,
                       "unknown option \"%.64s\": run `rap help %s %s` to list the options", key,
                       r->cmd->noun, r->cmd->verb)
               : wrong(r, line, "unknown option \"%.64s\": did you mean %s?", key, best);
}

bool cli_yaml_flag(const char *text, bool *ret)
{
    static const char *const words[] = {"false", "true", "no", "yes", "off", "on"};
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strcasecmp(text, words[i]) == 0) {
            *ret = i % 2 == 1;
            return true;
        }
    }
    return false;
}

static int flag_value(struct reading *r, size_t line, const char *name, const char *text, bool *ret)
{
    return cli_yaml_flag(text, ret)
               ? 0
               : wrong(r, line, "%s must be true or false, not \"%.64s\"", name, text);
}

/* One value. unique: the option may stand there once. */
static int take_scalar(struct reading *r, const struct cli_opt *o, const yaml_event_t *e,
                       bool unique)
{
    size_t line = e->start_mark.line + 1;
    if (e->type != YAML_SCALAR_EVENT) {
        return wrong(r, line,
                     "%s takes a single value, which must be quoted if it begins with [, { or *",
                     o->name);
    }
    const char *text = (const char *)e->data.scalar.value;
    if (strlen(text) != e->data.scalar.length) {
        return wrong(r, line, "%s: the value contains a NUL character", o->name);
    }
    bool plain = e->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    if (text[0] == '\0' || (plain && (strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0))) {
        return wrong(r, line, "%s has no value: set a value or remove the line", o->name);
    }
    for (size_t i = 0; unique && i < r->out->count; i++) {
        if (r->out->given[i].opt == o) {
            return wrong(r, line, "%s is already set on line %u", o->name, r->out->given[i].line);
        }
    }
    if (r->out->count == ARRAY_SIZE(r->out->given)) {
        return wrong(r, line, "%s: too many values", o->name);
    }
    bool on = true;
    int rc = o->value == NULL ? flag_value(r, line, o->name, text, &on) : 0;
    if (rc == 0) {
        /* A flag that is off is kept too, without a value: the line counts when it comes twice. */
        r->out->given[r->out->count++] = (struct cli_given){
            .opt = o,
            .value = !on ? NULL : xstrdup(o->value == NULL ? "" : text),
            .line = (unsigned)line,
        };
    }
    return rc;
}

/* An option that may be given many times has one value or a list of them. */
static int take_value(struct reading *r, const struct cli_opt *o, const yaml_event_t *e)
{
    int rc = 0;
    bool unique = true;
    if (!o->many || e->type != YAML_SEQUENCE_START_EVENT) {
        return take_scalar(r, o, e, true);
    }
    while (rc == 0) {
        yaml_event_t item;
        rc = next_event(r, &item);
        if (rc != 0) {
            return rc;
        }
        bool end = item.type == YAML_SEQUENCE_END_EVENT;
        rc = end ? 0 : take_scalar(r, o, &item, unique);
        unique = false;
        yaml_event_delete(&item);
        if (end) {
            break;
        }
    }
    return rc;
}

static int take_options(struct reading *r)
{
    for (;;) {
        yaml_event_t e;
        const struct cli_opt *o = NULL;
        int rc = next_event(r, &e);
        if (rc != 0) {
            return rc;
        }
        bool end = e.type == YAML_MAPPING_END_EVENT;
        if (!end && e.type != YAML_SCALAR_EVENT) {
            rc = wrong(r, e.start_mark.line + 1, "expected `option: value`");
        } else if (!end) {
            rc = find_option(r, (const char *)e.data.scalar.value, e.start_mark.line + 1, &o);
        }
        yaml_event_delete(&e);
        if (end || rc != 0) {
            return rc;
        }
        rc = next_event(r, &e);
        if (rc == 0) {
            rc = take_value(r, o, &e);
            yaml_event_delete(&e);
        }
        if (rc != 0) {
            return rc;
        }
    }
}

static int take_document(struct reading *r)
{
    bool seen = false;
    for (;;) {
        yaml_event_t e;
        int rc = next_event(r, &e);
        if (rc != 0) {
            return rc;
        }
        yaml_event_type_t type = e.type;
        size_t line = e.start_mark.line + 1;
        bool nothing = type == YAML_SCALAR_EVENT && e.data.scalar.length == 0;
        yaml_event_delete(&e);
        if (type == YAML_STREAM_END_EVENT) {
            return 0;
        }
        if (type == YAML_DOCUMENT_START_EVENT && seen) {
            return wrong(r, line, "the file must contain only one YAML document");
        }
        seen = seen || type == YAML_DOCUMENT_START_EVENT;
        if (type == YAML_MAPPING_START_EVENT) {
            rc = take_options(r);
        } else if (type == YAML_SEQUENCE_START_EVENT || type == YAML_ALIAS_EVENT ||
                   (type == YAML_SCALAR_EVENT && !nothing)) {
            rc = wrong(r, line, "expected `option: value`, with a space after the colon");
        }
        if (rc != 0) {
            return rc;
        }
    }
}

int cli_yaml_parse(const char *name, struct blob text, const struct cli_cmd *cmd,
                   struct cli_yaml *ret, struct errmsg *em)
{
    struct buf copy;
    buf_init(&copy, text.len + 1);
    buf_add(&copy, text.data, text.len);
    struct reading r = {.name = name, .text = buf_blob(&copy), .cmd = cmd, .out = ret, .em = em};
    *ret = (struct cli_yaml){.count = 0};
    int rc = cli_yaml_refuse_tabs(name, copy.data, copy.len, em);
    if (rc == 0) {
        CHECK(yaml_parser_initialize(&r.parser));
        yaml_parser_set_input_string(&r.parser, copy.data, copy.len);
        rc = take_document(&r);
        yaml_parser_delete(&r.parser);
    }
    buf_fini(&copy);
    return rc;
}

int cli_yaml_read(const char *path, const struct cli_cmd *cmd, struct cli_yaml *ret,
                  struct errmsg *em)
{
    struct buf text;
    *ret = (struct cli_yaml){.count = 0};
    int rc = text_file_read(path, CONFIG_MAX, &text, em);
    if (rc == 0) {
        rc = cli_yaml_parse(path, buf_blob(&text), cmd, ret, em);
    }
    buf_fini(&text);
    return rc;
}
