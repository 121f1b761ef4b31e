#include "admin/cli/cli_yaml.h"

#include "admin/cli/cli_yaml_doc.h"
#include "base/text.h"
#include "base/text_file.h"

#define CONFIG_MAX 65536

struct reading {
    struct yaml_file in;
    const struct cli_cmd *cmd;
    struct cli_yaml *out;
};

void cli_yaml_fini(struct cli_yaml *y)
{
    for (size_t i = 0; i < y->count; i++) {
        free((char *)y->given[i].value);
    }
    *y = (struct cli_yaml){.count = 0};
}

bool cli_yaml_takes(const struct cli_opt *o)
{
    return strcmp(o->name, "config") != 0 && strcmp(o->name, "check") != 0 &&
           strcmp(o->name, "token-file") != 0 && strcmp(o->name, "name") != 0;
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
        {"health", "0.0.0.0:9465"},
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
    for (size_t i = 0; r->cmd->opts[i].name != NULL; i++) {
        const struct cli_opt *o = &r->cmd->opts[i];
        if (strcmp(o->name, key) == 0 && cli_yaml_takes(o)) {
            *ret = o;
            return 0;
        }
        best = cli_yaml_takes(o) ? text_nearest(key, best, o->name) : best;
    }
    return best == NULL
               ? yaml_wrong(&r->in, line,
                            "unknown option \"%.64s\": run `rap help %s %s` to list the options",
                            key, r->cmd->noun, r->cmd->verb)
               : yaml_wrong(&r->in, line, "unknown option \"%.64s\": did you mean %s?", key, best);
}

static bool takes_commas(const struct cli_opt *o)
{
    return o->value != NULL && strstr(o->value, ",...") != NULL;
}

/* Copies the value of an option, without the spaces around the commas that separate its items. */
static char *copy_option_value(const struct cli_opt *o, const char *text)
{
    char *copy = xstrdup(text);
    size_t len = 0;
    while (*text != '\0') {
        if (*text == ',' && takes_commas(o)) {
            while (len > 0 && copy[len - 1] == ' ') {
                len--;
            }
            copy[len++] = ',';
            text += 1 + strspn(text + 1, " ");
        } else {
            copy[len++] = *text++;
        }
    }
    copy[len] = '\0';
    return copy;
}

/* A refusal would keep a node from starting after an upgrade. */
static void warn_of_literal(struct reading *r, const struct cli_opt *o, const struct yaml_value *v)
{
    const struct yaml_file warning = {.name = r->in.name, .em = &r->out->warning};
    if (!v->plain || o->value == NULL) {
        return;
    }
    if (strchr(v->text, '$') != NULL) {
        (void)yaml_wrong(&warning, v->line,
                         "variables in %s are not expanded; quote the value if the $ is intended",
                         o->name);
    } else if (yaml_looks_like_keyword(v->text) && strcmp(o->name, "https-fallback") != 0) {
        (void)yaml_wrong(&warning, v->line,
                         "%s takes %s as text; to use the default, remove the line", o->name,
                         v->text);
    }
}

static int add_value(struct reading *r, const struct cli_opt *o, const struct yaml_value *v)
{
    const char *text = "";
    bool on = true;
    if (v->kind == YAML_MAP) {
        return yaml_wrong(
            &r->in, v->line,
            "%s takes a single value, not a mapping: quote text that contains \": \" or braces",
            o->name);
    }
    if (v->kind == YAML_LIST && takes_commas(o)) {
        return yaml_wrong(
            &r->in, v->line,
            "%s takes a single value, not a list: separate the items with commas, without brackets",
            o->name);
    }
    if (v->kind == YAML_TEXT && o->many && strchr(v->text, ',') != NULL) {
        return yaml_wrong(&r->in, v->line,
                          "%s: a comma separates items only in brackets, as in [a, b]", o->name);
    }
    if (v->kind == YAML_TEXT && v->text[0] == '\0') {
        return yaml_wrong(&r->in, v->line, "%s has no value: set a value or remove the line",
                          o->name);
    }
    if (r->out->count == ARRAY_SIZE(r->out->given)) {
        return yaml_wrong(&r->in, v->line, "%s: too many values", o->name);
    }
    const int rc = o->value == NULL ? yaml_get_flag(&r->in, o->name, v, &on)
                                    : yaml_get_text(&r->in, o->name, v, &text);
    if (rc == 0) {
        warn_of_literal(r, o, v);
        /* A flag that is off is kept without a value. */
        r->out->given[r->out->count++] = (struct cli_given){
            .opt = o, .value = on ? copy_option_value(o, text) : NULL, .line = (unsigned)v->line};
    }
    return rc;
}

/* An option that may be given many times has one value or a list of them. */
static int read_option(struct reading *r, const struct yaml_entry *e)
{
    const struct cli_opt *o = NULL;
    int rc = find_option(r, e->key, e->line, &o);
    if (o == NULL) {
        return rc;
    }
    if (!o->many || e->value->kind != YAML_LIST) {
        return add_value(r, o, e->value);
    }
    for (size_t i = 0; rc == 0 && i < e->value->count; i++) {
        rc = add_value(r, o, e->value->entries[i].value);
    }
    return rc;
}

int cli_yaml_parse(const char *name, struct blob text, const struct cli_cmd *cmd,
                   struct cli_yaml *ret, struct errmsg *em)
{
    struct reading r = {.cmd = cmd, .out = ret};
    const struct yaml_value *root = NULL;
    *ret = (struct cli_yaml){.count = 0};
    int rc = yaml_file_parse(name, text, &r.in, em);
    if (rc == 0) {
        rc = yaml_only_document(&r.in, &root);
    }
    if (root != NULL && root->kind != YAML_MAP) {
        rc = yaml_wrong(&r.in, root->line, "expected `key: value`, with a space after the colon");
    }
    for (size_t i = 0; rc == 0 && root != NULL && i < root->count; i++) {
        rc = read_option(&r, &root->entries[i]);
    }
    yaml_file_fini(&r.in);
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
