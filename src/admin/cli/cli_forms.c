#include "admin/cli/cli_forms.h"

#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_features.h"

#include <ctype.h>

#define LINE_MAX_BYTES 96
#define EACH_FORM(s) for (const struct cli_form *s = cli_forms; (s)->target != NULL; (s)++)

/* A line of a table: a command, its operands and at most one option. */
struct form_line {
    const struct cli_cmd *cmd;
    const char *operands[CLI_OPERANDS_MAX];
    const char *option, *value; /* NULL if absent */
    char text[LINE_MAX_BYTES];
};

/* The commands that only forms run. They are not in the command table, so no parser, help or completion sees them. */
static struct cli_cmd *targets;

static const struct cli_cmd *find_start_of(const char *line, const struct cli_cmd *cmd)
{
    while (cmd->noun != NULL && cli_after_name(cmd, line) == NULL) {
        cmd++;
    }
    return cmd->noun != NULL ? cmd : NULL;
}

const struct cli_cmd *cli_command_of_line(const char *line)
{
    const struct cli_cmd *cmd = find_start_of(line, cli_commands());
    cmd = cmd != NULL ? cmd : find_start_of(line, targets);
    CHECK(cmd != NULL);
    return cmd;
}

static void split_line(const char *line, struct form_line *ret)
{
    *ret = (struct form_line){.cmd = cli_command_of_line(line)};
    (void)snprintf(ret->text, sizeof ret->text, "%s", cli_after_name(ret->cmd, line));
    char *rest = ret->text;
    for (size_t count = 0; *rest != '\0';) {
        const char *word = rest;
        rest += strcspn(rest, " ");
        if (*rest == ' ') {
            *rest++ = '\0';
        }
        if (ret->option != NULL) {
            ret->value = word;
        } else if (word[0] == '-') {
            ret->option = word + strlen("--");
        } else {
            CHECK(count < CLI_OPERANDS_MAX);
            ret->operands[count++] = word;
        }
    }
}

static bool is_placeholder(const char *word)
{
    return isupper((unsigned char)word[0]) != 0;
}

/* --- the command table --- */

void *cli_keep(void *memory)
{
    static void **kept;
    static size_t count;
    kept = (void **)xrealloc((void *)kept, (count + 1) * sizeof *kept);
    kept[count++] = memory;
    return memory;
}

static void add_operands(struct cli_cmd *cmd, const struct form_line *typed)
{
    size_t end = 0;
    for (size_t i = 0; i < CLI_OPERANDS_MAX && typed->operands[i] != NULL; i++) {
        const char *text = cmd->operands, *word = typed->operands[i];
        const bool is_new = text[end] == '\0';
        end += strspn(text + end, " ");
        end += strcspn(text + end, " ");
        if (is_new) {
            cmd->operands = cli_keep(xasprintf("%s%s[%s]", text, end == 0 ? "" : " ", word));
        } else if (!is_placeholder(word)) {
            cmd->operands = cli_keep(xasprintf("%.*s|%s%s", (int)end, text, word, text + end));
            end += strlen("|") + strlen(word);
        }
    }
}

/* Returns NULL if the line has no option, or one that its command has without forms. */
static const struct cli_form_option *form_option_of(const struct form_line *typed)
{
    const struct cli_form_option *o = cli_form_options;
    while (o->name != NULL && (typed->option == NULL || strcmp(o->name, typed->option) != 0)) {
        o++;
    }
    return o->name != NULL ? o : NULL;
}

static void add_option(struct cli_cmd *cmd, const struct form_line *typed)
{
    const struct cli_form_option *added = form_option_of(typed);
    const size_t count = cli_opts_count(cmd->opts);
    struct cli_opt *opt = cli_opts_new(count + 1);
    memcpy(opt, cmd->opts, count * sizeof *opt);
    cmd->opts = opt;
    while (opt->name != NULL && strcmp(opt->name, typed->option) != 0) {
        opt++;
    }
    if (opt->name == NULL) {
        CHECK(added != NULL);
        *opt = (struct cli_opt){.name = added->name, .help = added->help};
    } else if (added == NULL && typed->value != NULL && is_placeholder(typed->value)) {
        return; /* The command's own option already lists its values. */
    }
    if (typed->value != NULL) {
        opt->value = cli_keep(opt->value == NULL ? xstrdup(typed->value)
                                                 : xasprintf("%s|%s", opt->value, typed->value));
    }
}

static bool is_show_of_list(const struct cli_form *s)
{
    const size_t noun_len = strcspn(s->target, " ") + strlen(" ");
    return strncmp(s->target, s->typed, noun_len) == 0 &&
           cli_after_words("show", s->target + noun_len) != NULL;
}

/* Returns NULL for a command that users can type. */
static const struct cli_form *form_with_target(const struct cli_cmd *cmd)
{
    EACH_FORM(s)
    {
        if (cli_after_name(cmd, s->target) != NULL && !is_show_of_list(s)) {
            return s;
        }
    }
    return NULL;
}

static void move_targets_out_of(struct cli_cmd *table)
{
    size_t count = 0;
    EACH_FORM(s)
    {
        count++;
    }
    targets = xcalloc(count + 1, sizeof *targets);
    struct cli_cmd *next_target = targets, *next = table;
    for (const struct cli_cmd *cmd = table; cmd->noun != NULL; cmd++) {
        if (form_with_target(cmd) != NULL) {
            *next_target++ = *cmd;
        } else if (next++ != cmd) {
            next[-1] = *cmd;
        }
    }
    *next = (struct cli_cmd){0};
}

void cli_forms_complete_table(struct cli_cmd *table)
{
    struct form_line typed;
    move_targets_out_of(table);
    EACH_FORM(s)
    {
        split_line(s->typed, &typed);
        add_operands(&table[typed.cmd - table], &typed);
        if (typed.option != NULL) {
            add_option(&table[typed.cmd - table], &typed);
        }
    }
    for (const struct cli_form_summary *s = cli_form_summaries; s->command != NULL; s++) {
        table[cli_command_of_line(s->command) - table].summary = s->summary;
    }
    for (const char *const *name = cli_internal; *name != NULL; name++) {
        table[cli_command_of_line(*name) - table].flags |= CLI_INTERNAL;
    }
}

const struct cli_cmd *cli_typed_command(const struct cli_cmd *cmd)
{
    const struct cli_form *s = cmd == NULL ? NULL : form_with_target(cmd);
    return s == NULL ? cmd : cli_command_of_line(s->typed);
}

/* --- the command line --- */

static bool fits(const char *word, const char *given)
{
    return word == NULL || (given != NULL && (is_placeholder(word) || strcmp(word, given) == 0));
}

static bool is_typed(const struct cli *c, const struct form_line *typed)
{
    for (size_t i = 0; i < CLI_OPERANDS_MAX; i++) {
        if (!fits(typed->operands[i], c->operands[i])) {
            return false;
        }
    }
    const char *value = typed->option == NULL ? "" : cli_get(c, typed->option);
    return value != NULL && fits(typed->value, value);
}

/* Returns what was typed for a word of the target's line. The result outlives both lines. */
static const char *typed_for(const struct cli *c, const struct form_line *typed, const char *word)
{
    for (size_t i = 0; i < CLI_OPERANDS_MAX && typed->operands[i] != NULL; i++) {
        if (strcmp(typed->operands[i], word) == 0) {
            return c->operands[i];
        }
    }
    return is_placeholder(word) ? cli_get(c, typed->option) : cli_keep(xstrdup(word));
}

static int select_form(struct cli *c, const struct cli_form *s, const struct form_line *typed)
{
    struct form_line target;
    struct cli_given given[CLI_GIVEN_MAX + 1];
    const char *operands[CLI_OPERANDS_MAX] = {NULL};
    size_t count = 0;
    int64_t ms;
    /* The target would name its own option in the message. */
    if (typed->value != NULL && strcmp(typed->value, "T") == 0 &&
        cli_get_duration(c, typed->option, &ms) != CLI_OK) {
        return CLI_USAGE;
    }
    split_line(s->target, &target);
    for (size_t i = 0; i < c->given_count; i++) {
        const char *name = c->given[i].opt->name;
        if (typed->option != NULL && strcmp(name, typed->option) == 0) {
            continue;
        }
        given[count] = c->given[i];
        given[count].opt = cli_find_opt(target.cmd, name, strlen(name));
        if (given[count++].opt == NULL) {
            return cli_usage(c, NULL, "--%s cannot be combined with `rap %s`", name, s->typed);
        }
    }
    if (target.option != NULL) {
        given[count++] = (struct cli_given){
            .opt = cli_find_opt(target.cmd, target.option, strlen(target.option)),
            .value = target.value == NULL ? "" : typed_for(c, typed, target.value)};
    }
    if (count > CLI_GIVEN_MAX) {
        return cli_usage(c, NULL, "too many options (the limit is %d)", CLI_GIVEN_MAX);
    }
    for (size_t i = 0; i < CLI_OPERANDS_MAX && target.operands[i] != NULL; i++) {
        operands[i] = typed_for(c, typed, target.operands[i]);
    }
    memcpy((void *)c->operands, (const void *)operands, sizeof operands);
    memcpy(c->given, given, count * sizeof *given);
    c->given_count = count;
    c->cmd = target.cmd;
    return CLI_OK;
}

static int select_typed_form(struct cli *c)
{
    struct form_line typed;
    const char *unmatched = NULL;
    EACH_FORM(s)
    {
        if (cli_after_name(c->cmd, s->typed) == NULL) {
            continue;
        }
        split_line(s->typed, &typed);
        if (is_typed(c, &typed)) {
            return select_form(c, s, &typed);
        }
        /* The command itself would ignore an option that only its forms have. */
        if (form_option_of(&typed) != NULL && cli_get(c, typed.option) != NULL) {
            unmatched = form_option_of(&typed)->name;
        }
    }
    return unmatched == NULL ? CLI_OK
                             : cli_usage(c, NULL, "--%s must be %s", unmatched,
                                         cli_find_opt(c->cmd, unmatched, strlen(unmatched))->value);
}

/* --- several settings in one command line --- */

/* Whether a form adds this option to the command, and the option takes a value. */
static bool is_form_setting(const struct cli_cmd *cmd, const struct cli_opt *opt)
{
    struct form_line typed;
    EACH_FORM(s)
    {
        if (opt->value != NULL && cli_after_name(cmd, s->typed) != NULL) {
            split_line(s->typed, &typed);
            if (form_option_of(&typed) != NULL && strcmp(typed.option, opt->name) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Returns the number of requests: one for each setting of a form, and one for all other settings. */
static size_t count_requests(const struct cli *c, bool *ret_has_own)
{
    size_t forms = 0;
    *ret_has_own = false;
    for (const struct cli_opt *o = c->cmd->opts; o->name != NULL; o++) {
        if (cli_get(c, o->name) != NULL) {
            const bool is_form = is_form_setting(c->cmd, o);
            forms += is_form;
            *ret_has_own = *ret_has_own || !is_form;
        }
    }
    return forms + *ret_has_own;
}

int cli_forms_select(struct cli *c)
{
    bool has_own;
    return count_requests(c, &has_own) > 1 ? CLI_OK : select_typed_form(c);
}

int cli_forms_run(struct cli *c)
{
    bool has_own;
    const size_t count = count_requests(c, &has_own);
    if (count <= 1) {
        return cli_run_command(c);
    }
    struct cli *parts = xcalloc(count, sizeof *parts);
    size_t made = 0;
    int rc = CLI_OK;
    if (has_own) {
        parts[made++] = *c;
    }
    for (const struct cli_opt *o = c->cmd->opts; rc == CLI_OK && made < count; o++) {
        if (cli_get(c, o->name) != NULL && is_form_setting(c->cmd, o)) {
            struct cli *part = &parts[made++];
            *part = *c;
            part->given[0] = (struct cli_given){.opt = o, .value = cli_get(c, o->name)};
            part->given_count = 1;
            rc = select_typed_form(part);
        }
    }
    /* A command handles its other options itself, such as those that need the root key. */
    for (const struct cli_opt *o = c->cmd->opts; rc == CLI_OK && o->name != NULL; o++) {
        if (cli_get(c, o->name) != NULL && !is_form_setting(c->cmd, o) &&
            !cli_method_has_option(cli_method_of(c->cmd), o->name)) {
            rc = cli_usage(
                c, NULL,
                "--%s cannot be combined with other settings; change it in a separate command",
                o->name);
        }
    }
    rc = rc == CLI_OK ? cli_run_methods_as_batch(c, parts, count) : rc;
    free(parts);
    return rc;
}
