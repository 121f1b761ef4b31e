/* Commands that follow from a row of wire/method.h: what they take, what they send, and what they show. */
#include "admin/cli/cli_util.h"

#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_forms.h"
#include "admin/cli/out_message.h"
#include "wire/method.h"
#include "wire/right.h"
#include "base/quantity.h"

#include <ctype.h>
#include <strings.h>

/* --- the row as a command --- */

char *cli_option_name(const struct method_field *f)
{
    char *name = xstrdup(f->option != NULL ? f->option : f->name);
    for (char *c = name; *c != '\0'; c++) {
        *c = *c == '_' ? '-' : *c;
    }
    return name;
}

static bool is_option(const struct method_field *f)
{
    return !f->operand && (f->word != NULL || f->type == METHOD_BOOL);
}

bool cli_method_has_option(const struct method *m, const char *name)
{
    bool found = false;
    for (size_t i = 0; !found && i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        char *option = cli_option_name(&m->fields[i]);
        found = is_option(&m->fields[i]) && strcmp(option, name) == 0;
        free(option);
    }
    return found;
}

const struct cli_opt *cli_method_opts(const struct method *m, const struct cli_opt *more)
{
    size_t field_count = 0, n = 0;
    while (field_count < METHOD_FIELDS_MAX && m->fields[field_count].name != NULL) {
        field_count++;
    }
    const size_t more_count = cli_opts_count(more);
    struct cli_opt *ret = cli_opts_new(field_count + more_count);
    for (size_t i = 0; i < field_count; i++) {
        const struct method_field *f = &m->fields[i];
        /* `rap access list` shows the pending leases, which are all that this filter selects. */
        const bool is_left_out = m == METHOD(lease, list) && strcmp(f->name, "status") == 0;
        if (is_option(f) && !is_left_out) {
            ret[n++] = (struct cli_opt){cli_option_name(f), f->word, f->help, f->required,
                                        f->type == METHOD_STRS};
        }
    }
    memcpy(ret + n, more, more_count * sizeof *more);
    return ret;
}

/* Takes the words of a method's name. The caller frees the result, which is empty if the method has no command. */
static char *command_words(const char *words)
{
    for (const struct cli_method_name *n = cli_method_names; n->method != NULL; n++) {
        if (cli_after_words(n->method, words) != NULL) {
            return xasprintf("%s%s", n->command == NULL ? "" : n->command,
                             words + strlen(n->method));
        }
    }
    return xstrdup(words);
}

const char *cli_method_command_name(const struct method *m)
{
    static char **names;
    if (names == NULL) {
        size_t count = 0;
        while (methods[count].name != NULL) {
            count++;
        }
        names = (char **)xcalloc(count + 1, sizeof *names);
        for (size_t i = 0; i < count; i++) {
            char *words = xstrdup(methods[i].command != NULL ? methods[i].command
                                                             : methods[i].name);
            words[strcspn(words, " .")] = ' ';
            names[i] = command_words(words);
            free(words);
        }
    }
    return names[m - methods];
}

bool cli_method_has_command(const struct method *m)
{
    return !m->bare && cli_method_command_name(m)[0] != '\0';
}

void cli_from_method(const struct method *m, struct cli_cmd *ret)
{
    char *words = xstrdup(cli_method_command_name(m));
    char *verb = words + strcspn(words, " ");
    struct buf operands;
    unsigned flags = m->kind == METHOD_READ     ? CLI_READS
                     : m->kind == METHOD_CHANGE ? CLI_MUTATES
                                                : 0;
    flags |= m->many ? CLI_TABLE : 0;
    flags |= method_action_needs_step_up(m) ? CLI_CONFIRMS : 0;
    *ret = (struct cli_cmd){.run = cli_run_method, .opts = cli_method_opts(m, cli_no_options)};
    buf_init(&operands, 256);
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        const struct method_field *f = &m->fields[i];
        const char *space = operands.len == 0 ? "" : " ";
        if (f->operand) {
            buf_addf(&operands, f->required ? "%s%s" : "%s[%s]", space, f->word);
            flags |= strcmp(f->word, "ROLE") == 0 ? CLI_ROLES : 0;
        }
        flags |= strcmp(f->name, "cursor") == 0 ? CLI_LISTS : 0;
    }
    CHECK(operands.err == 0);
    *verb = '\0';
    ret->noun = words;
    ret->verb = verb + 1;
    ret->operands = cli_keep(xstrdup(buf_cstr(&operands)));
    ret->summary = m->summary;
    ret->details = m->details;
    ret->flags = flags;
    buf_fini(&operands);
}

bool cli_is_of_method(const struct cli_cmd *cmd, const struct method *m)
{
    const char *rest = cli_after_name(cmd, cli_method_command_name(m));
    return rest != NULL && (cmd->verb == NULL || rest[0] == '\0');
}

const struct method *cli_method_of(const struct cli_cmd *cmd)
{
    const struct method *m = methods;
    while (m->name != NULL && !cli_is_of_method(cmd, m)) {
        m++;
    }
    CHECK(m->name != NULL);
    return m;
}

/* --- what was typed --- */

static int put_switch(struct cli *c, struct util_body *b, const struct method_field *f,
                      const char *what, const char *value)
{
    bool on = f->word == NULL || strcmp(value, "on") == 0;
    if (!on && strcmp(value, "off") != 0) {
        return cli_usage(c, NULL, "%s%s must be on or off", f->operand ? "" : "--", what);
    }
    mp_doc_bool(&b->w, &b->d, f->name, on);
    return CLI_OK;
}

static int put_duration(struct cli *c, struct util_body *b, const struct method_field *f,
                        const char *option, const char *value)
{
    bool may_be_never = strstr(f->word, "never") != NULL;
    bool never = may_be_never && strcmp(value, "never") == 0;
    int64_t ms = 1;
    int rc = never ? CLI_OK : cli_get_duration(c, option, &ms);
    if (rc == CLI_OK && may_be_never && ms == 0) {
        return cli_usage(c, NULL, "--%s must be a duration or \"never\"", option);
    }
    mp_doc_str(&b->w, &b->d, f->name, never ? "0s" : QUANTITY_API_DURATION(value));
    return rc;
}

static int read_number(struct cli *c, const struct method_field *f, const char *value, int64_t *ret)
{
    size_t len = strlen(value);
    if (len == 0 || len > 12 || strspn(value, "0123456789") != len) {
        return cli_usage(c, NULL, "%s must be an integer, not \"%.32s\"", f->word, value);
    }
    *ret = strtoll(value, NULL, 10);
    return CLI_OK;
}

static int put_field(struct cli *c, struct util_body *b, const struct method_field *f,
                     const char *option, const char *value)
{
    int64_t number = 0;
    int rc = CLI_OK;
    switch (f->type) {
        case METHOD_STR:
            mp_doc_str(&b->w, &b->d, f->name, value);
            break;
        case METHOD_UINT:
            rc = f->operand ? read_number(c, f, value, &number)
                            : util_get_number(c, option, &number);
            mp_doc_int(&b->w, &b->d, f->name, number);
            break;
        case METHOD_DURATION:
            rc = put_duration(c, b, f, option, value);
            break;
        case METHOD_BOOL:
            rc = put_switch(c, b, f, f->operand ? c->cmd->verb : option, value);
            break;
        case METHOD_STRS:
            util_put_list(c, b, option, f->name);
            break;
        case METHOD_REQUESTS: /* no command has such a field */
            break;
    }
    return rc;
}

/* The row's path with the operand in its place. */
static void put_path(struct buf *path, const char *template, const char *id)
{
    size_t len = strcspn(template, "{");
    buf_init(path, CLI_PATH_MAX);
    buf_add(path, template, len);
    if (template[len] != '\0') {
        client_segment(path, id);
        buf_add_str(path, strchr(template, '}') + 1);
    }
}

/* A filter also accepts the name under which tables and alerts show a state. */
static const char *filter_value(const struct method *m, const struct method_field *f,
                                const char *typed)
{
    static const struct {
        const char *method, *field, *typed, *sent;
    } aliases[] = {{"node.list", "health", "offline", "stale"},
                   {"node.count", "health", "offline", "stale"},
                   {"alert.list", "status", "firing", "open"},
                   {"alert.list", "status", "resolved", "over"}};
    for (size_t i = 0; i < ARRAY_SIZE(aliases); i++) {
        if (strcmp(aliases[i].method, m->name) == 0 && strcmp(aliases[i].field, f->name) == 0 &&
            strcmp(aliases[i].typed, typed) == 0) {
            return aliases[i].sent;
        }
    }
    return typed;
}

/* ret_any: whether there is something besides operands. */
static int put_fields(struct cli *c, const struct method *m, struct util_body *body,
                      struct buf *path, bool *ret_any)
{
    size_t operand = 0;
    int rc = CLI_OK;
    *ret_any = false;
    for (size_t i = 0; rc == CLI_OK && i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        const struct method_field *f = &m->fields[i];
        char *option = cli_option_name(f);
        const char *value = f->operand     ? c->operands[operand++]
                            : is_option(f) ? cli_get(c, option)
                                           : NULL;
        *ret_any = *ret_any || (value != NULL && !f->operand);
        if (value != NULL && f->in == METHOD_QUERY) {
            client_query(path, f->name, filter_value(m, f, value));
        } else if (value != NULL && f->in == METHOD_BODY) {
            rc = put_field(c, body, f, option, value);
        }
        free(option);
    }
    return rc;
}

int util_put_options(struct cli *c, const struct method *m, struct util_body *body)
{
    struct buf path;
    bool any;
    buf_init(&path, CLI_PATH_MAX);
    int rc = put_fields(c, m, body, &path, &any);
    buf_fini(&path);
    return rc;
}

/* --- what is shown --- */

/* Finds the node, says what would happen to it and asks. Puts its full id in ret_id. */
static int announce_node(struct cli *c, const char *effect, char ret_id[128])
{
    char name[128], fingerprint[65], state[32], question[32];
    struct buf doc, roles;
    int rc = util_fetch(c, "/v1/nodes/", c->operands[0], &doc);
    if (rc == CLI_OK) {
        mp_find_str(buf_blob(&doc), "id", ret_id, 128);
        mp_find_str(buf_blob(&doc), "name", name, sizeof name);
        if (c->remote != NULL && strcmp(c->operands[0], name) == 0) {
            (void)snprintf(ret_id, 128, "%s", name); /* what they named is what they sign */
        }
        mp_find_str(buf_blob(&doc), "fingerprint", fingerprint, sizeof fingerprint);
        mp_find_str(buf_blob(&doc), "identity_state", state, sizeof state);
        buf_init(&roles, 1024);
        out_cell(mp_find(buf_blob(&doc), "roles"), OUT_TEXT, 0, &roles);
        cli_note(c, "node %s (%s), identity %s, key %.16s, roles %s", name, ret_id, state,
                 fingerprint, buf_cstr(&roles));
        buf_fini(&roles);
        cli_note(c, "effect: %s", effect);
        util_note_sole_provider(c, buf_blob(&doc));
        (void)snprintf(question, sizeof question, "%c%s this node?", toupper(c->cmd->verb[0]),
                       c->cmd->verb + 1);
        rc = cli_confirm(c, question);
    }
    buf_fini(&doc);
    return rc;
}

/* Every answer must fit a table, with room for one column that a command adds. */
#define COL(...) +1
#define WIDE(...) +1
#define KEYS(...)
#define ANSWER(name, ...) \
    _Static_assert((0 __VA_ARGS__) < OUT_COLS_MAX, "the answer " #name " needs a larger OUT_COLS_MAX");
#include "wire/method_rows.h"
#undef COL
#undef WIDE
#undef KEYS

size_t cli_method_cols(const struct method *m, struct out_col ret[OUT_COLS_MAX])
{
    static const enum out_format formats[] = {
        [METHOD_TEXT_] = OUT_TEXT, [METHOD_STATE_] = OUT_STATE, [METHOD_TIME_] = OUT_AGE,
        [METHOD_ID_] = OUT_ID,     [METHOD_SHORT_] = OUT_SHORT, [METHOD_NUMBER_] = OUT_TEXT,
        [METHOD_FLAG_] = OUT_TEXT, [METHOD_KNOWN_] = OUT_KNOWN, [METHOD_LIST_] = OUT_TEXT,
        [METHOD_DOC_] = OUT_TEXT,  [METHOD_DOCS_] = OUT_TEXT};
    size_t n = 0;
    for (const struct method_col *col = method_answer(m); col->key != NULL; col++) {
        if (col->title != NULL) {
            CHECK(n < OUT_COLS_MAX);
            ret[n++] = (struct out_col){col->title, col->key,
                                        formats[col->format] | (col->wide ? OUT_WIDE : 0)};
        }
    }
    return n;
}

static int show_list(struct cli *c, const struct method *m, struct buf *path)
{
    struct out_col cols[OUT_COLS_MAX];
    size_t n = cli_method_cols(m, cols);
    struct out_list list = {buf_cstr(path), cols, n, (c->cmd->flags & CLI_LISTS) == 0, m->empty};
    return out_list(c, &list);
}

static int show_one(struct cli *c, const struct method *m, struct buf *path)
{
    struct out_col cols[OUT_COLS_MAX];
    struct buf doc;
    size_t n = method_answer(m) == NULL ? 0 : cli_method_cols(m, cols);
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = client_get(c, path, &doc);
    if (rc == CLI_OK) {
        out_brief(c, cols, n, buf_blob(&doc));
    }
    buf_fini(&doc);
    return rc;
}

static int act(struct cli *c, const struct method *m, struct buf *path, struct blob body)
{
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = client_act(c, m->http, path, body, &doc);
    if (rc == CLI_OK) {
        out_doc(c, buf_blob(&doc));
        if (m->done != NULL && !c->json) {
            struct buf message;
            buf_init(&message, OUT_MESSAGE_MAX);
            out_message(c, m, c->operands, buf_blob(&doc), &message);
            out_line(c, buf_cstr(&message));
            buf_fini(&message);
        }
    }
    buf_fini(&doc);
    return rc;
}

static int change(struct cli *c, const struct method *m, struct buf *path, struct blob body)
{
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = client_send(c, m->http, path, body, &doc);
    if (rc == CLI_OK) {
        util_method_done(c, m, c->operands, buf_blob(&doc));
    }
    buf_fini(&doc);
    return rc;
}

bool cli_is_loopback(const char *target)
{
    char host[64];
    size_t len = target[0] == '[' ? strcspn(target, "]") : strcspn(target, ":");
    (void)snprintf(host, sizeof host, "%.*s", (int)len, target);
    return strncmp(host, "127.", 4) == 0 || strcasecmp(host, "localhost") == 0 ||
           strcmp(host, "[::1") == 0;
}

/* Whoever names loopback as a target means the node itself: nothing else could be there. */
static void mean_local(struct cli *c)
{
    static const char option[] = "allow-local";
    const char *target = cli_get(c, "target");
    const struct cli_opt *o = cli_find_opt(c->cmd, option, sizeof option - 1);
    if (o == NULL || target == NULL || cli_get(c, option) != NULL ||
        c->given_count == CLI_GIVEN_MAX) {
        return;
    }
    if (cli_is_loopback(target)) {
        c->given[c->given_count++] = (struct cli_given){.opt = o, .value = "on"};
    }
}

static bool has_body(const struct method *m)
{
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        if (m->fields[i].in == METHOD_BODY) {
            return true;
        }
    }
    return false;
}

int cli_run_method(struct cli *c)
{
    mean_local(c);
    const struct method *m = cli_method_of(c->cmd);
    struct util_body body;
    struct buf path;
    char id[128];
    bool any;
    int rc = m->effect == NULL ? CLI_OK : announce_node(c, m->effect, id);
    if (rc != CLI_OK) {
        return rc;
    }
    put_path(&path, m->path, m->effect == NULL ? c->operands[0] : id);
    util_body_begin(&body);
    rc = put_fields(c, m, &body, &path, &any);
    struct blob bytes = util_body_end(&body);
    bytes = has_body(m) ? bytes : blob_of(NULL, 0);
    if (rc == CLI_OK && m->some && !any) {
        rc = cli_usage(c, NULL, "no changes specified: give at least one option");
    } else if (rc == CLI_OK && m->many) {
        rc = show_list(c, m, &path);
    } else if (rc == CLI_OK && m->kind == METHOD_READ) {
        rc = show_one(c, m, &path);
    } else if (rc == CLI_OK) {
        rc = m->kind == METHOD_CHANGE ? change(c, m, &path, bytes) : act(c, m, &path, bytes);
    }
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

/* --- several changes as one batch --- */

void cli_put_batch_request(struct mp_writer *w, const char *http, const char *path,
                           struct blob body)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "method", http);
    mp_doc_str(w, &d, "path", path);
    if (body.len > 0) {
        mp_doc_key(w, &d, "body");
        mp_put_raw(w, body);
    }
    mp_doc_end(w, &d);
}

static int put_batched_request(struct cli *part, struct mp_writer *w)
{
    const struct method *m = cli_method_of(part->cmd);
    struct util_body body;
    struct buf path;
    bool any;
    mean_local(part);
    put_path(&path, m->path, part->operands[0]);
    util_body_begin(&body);
    const int rc = put_fields(part, m, &body, &path, &any);
    const struct blob bytes = util_body_end(&body);
    cli_put_batch_request(w, m->http, buf_cstr(&path), has_body(m) ? bytes : blob_of(NULL, 0));
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

static void print_batch_done(struct cli *c, const struct cli *parts, size_t count, struct blob doc)
{
    struct mp_reader results;
    struct buf message;
    buf_init(&message, OUT_MESSAGE_MAX);
    mp_reader_init(&results, mp_find(doc, "results"));
    const size_t answered = mp_get_array(&results, (uint32_t)count);
    for (size_t i = 0; i < answered; i++) {
        buf_add_str(&message, i == 0 ? "" : " ");
        out_message(&parts[i], cli_method_of(parts[i].cmd), parts[i].operands, mp_skip(&results),
                    &message);
    }
    util_done(c, doc, "%s", buf_cstr(&message));
    buf_fini(&message);
}

int cli_run_methods_as_batch(struct cli *c, struct cli *parts, size_t count)
{
    const struct method *batch = METHOD(batch, apply);
    struct util_body body;
    struct buf path, doc;
    int rc = CLI_OK;
    util_body_begin(&body);
    mp_doc_key(&body.w, &body.d, "requests");
    mp_put_array(&body.w, (uint32_t)count);
    for (size_t i = 0; rc == CLI_OK && i < count; i++) {
        rc = put_batched_request(&parts[i], &body.w);
    }
    put_path(&path, batch->path, NULL);
    buf_init(&doc, CLIENT_DOC_MAX);
    rc = rc == CLI_OK ? client_send(c, batch->http, &path, util_body_end(&body), &doc) : rc;
    if (rc == CLI_OK) {
        print_batch_done(c, parts, count, buf_blob(&doc));
    }
    buf_fini(&doc);
    buf_fini(&path);
    util_body_fini(&body);
    return rc;
}
