/* The layout of the help pages, which is the same in every format. */
#include "admin/cli/help/help.h"

#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/cli_forms.h"
#include "wire/nouns/role.h"

#define LINE_MAX_BYTES 1024

void help_put_wrapped(FILE *out, const char *text, struct help_margins margins)
{
    size_t column = margins.start;
    for (bool first = true; *text != '\0'; first = false) {
        size_t len = strcspn(text, " ");
        if (!first && column + 1 + len > margins.columns) {
            fprintf(out, "\n%*s", (int)margins.indent, "");
            column = margins.indent;
        } else if (!first) {
            fputc(' ', out);
            column++;
        }
        fprintf(out, "%.*s", (int)len, text);
        column += len;
        text += len + strspn(text + len, " ");
    }
    fputc('\n', out);
}

char *help_command_name(const struct cli_cmd *cmd, bool with_operands)
{
    const char *operands = with_operands ? cmd->operands : "";
    return xasprintf("%s%s%s%s%s", cmd->noun, cmd->verb == NULL ? "" : " ",
                     cmd->verb == NULL ? "" : cmd->verb, operands[0] == '\0' ? "" : " ", operands);
}

static void put_paragraphs(const struct help_format *format, FILE *out, const char *text)
{
    for (; *text != '\0'; text += strspn(text, "\n")) {
        size_t len = strcspn(text, "\n");
        char *paragraph = xasprintf("%.*s", (int)len, text);
        format->paragraph(out, paragraph);
        free(paragraph);
        text += len;
    }
}

static const char *option_note(const struct cli_opt *opt)
{
    if (opt->required) {
        return opt->many ? " (required, repeatable)" : " (required)";
    }
    return opt->many ? " (repeatable)" : "";
}

static void put_option(const struct help_format *format, FILE *out, const struct cli_opt *opt)
{
    char *term = xasprintf("--%s%s%s", opt->name, opt->value == NULL ? "" : " ",
                           opt->value == NULL ? "" : opt->value);
    char *meaning = xasprintf("%s%s", opt->help, option_note(opt));
    format->term(out, term, meaning);
    free(term);
    free(meaning);
}

void help_put_global_options(const struct help_format *format, FILE *out)
{
    format->label(out, "Global options");
    for (const struct cli_opt *opt = cli_common; opt->name != NULL; opt++) {
        if ((cli_option_needs(NULL, opt) & format->missing) == 0) {
            put_option(format, out, opt);
        }
    }
}

static void put_node_roles(const struct help_format *format, FILE *out)
{
    format->label(out, "Node roles");
    for (const struct role_kind *kind = role_kinds; kind->name != NULL; kind++) {
        if (role_desktop_kind(blob_str(kind->name)) == NULL) {
            format->term(out, kind->name, kind->purpose);
        }
    }
}

static void put_examples(const struct help_format *format, FILE *out, const char *lines)
{
    format->label(out, "Examples");
    char *text = xstrdup(lines);
    /* The client's requests are signed with the user's login, so sudo would only lose that login. */
    for (char *at = text;
         (format->missing & CLI_HOST) != 0 && (at = strstr(at, "sudo ")) != NULL;) {
        memmove(at, at + strlen("sudo "), strlen(at + strlen("sudo ")) + 1);
    }
    format->code(out, text);
    free(text);
}

static void put_usage(const struct help_format *format, FILE *out, const struct cli_cmd *cmd,
                      const char *name)
{
    AUTO_BUF(usage, LINE_MAX_BYTES);
    buf_addf(&usage, "rap %s%s%s", name, cmd->operands[0] == '\0' ? "" : " ", cmd->operands);
    for (size_t i = 0; cmd->opts[i].name != NULL; i++) {
        if (cmd->opts[i].required) {
            buf_addf(&usage, " --%s %s", cmd->opts[i].name, cmd->opts[i].value);
        }
    }
    CHECK(usage.err == 0);
    format->command(out, name, buf_cstr(&usage));
}

/* A command's page only names these options. The topic `options` describes them. */
static void put_common_option_names(const struct help_format *format, FILE *out, unsigned flags)
{
    AUTO_BUF(text, LINE_MAX_BYTES);
    for (size_t i = 0; cli_flag_opt(flags, i) != NULL; i++) {
        buf_addf(&text, "%s--%s", i == 0 ? "Common options: " : ", ", cli_flag_opt(flags, i)->name);
    }
    CHECK(text.err == 0);
    if (text.len > 0) {
        format->paragraph(out, buf_cstr(&text));
    }
}

/* A form has the text of the command that runs it. For an option, its own help replaces the summary. */
static void put_forms(const struct help_format *format, FILE *out, const struct cli_cmd *cmd)
{
    for (const struct cli_form *s = cli_forms; s->target != NULL; s++) {
        const char *rest = cli_after_name(cmd, s->typed);
        if (rest == NULL || rest[0] == '\0') {
            continue;
        }
        const struct cli_cmd *target = cli_command_of_line(s->target);
        const bool repeats = s[1].target != NULL && cli_after_name(target, s[1].target) != NULL;
        const bool is_option = strstr(rest, "--") != NULL && strstr(rest, "none") == NULL;
        char *text = NULL;
        if (cli_typed_command(target) == target) {
            text = xasprintf("`rap %s` is the same as `rap %s`.", s->typed, s->target);
        } else if (!repeats && (!is_option || target->details != NULL)) {
            text = xasprintf("`rap %s`: %s.%s%s", s->typed, target->summary,
                             target->details == NULL ? "" : " ",
                             target->details == NULL ? "" : target->details);
        }
        if (text != NULL) {
            put_paragraphs(format, out, text);
        }
        free(text);
    }
}

static void put_options(const struct help_format *format, FILE *out, const struct cli_cmd *cmd)
{
    size_t shown = 0;
    for (size_t i = 0; cmd->opts[i].name != NULL; i++) {
        if (cli_option_is_offered(cmd, &cmd->opts[i], format->missing)) {
            if (shown++ == 0) {
                format->label(out, "Options");
            }
            put_option(format, out, &cmd->opts[i]);
        }
    }
}

void help_put_command(const struct help_format *format, FILE *out, const struct cli_cmd *cmd)
{
    char *name = help_command_name(cmd, false);
    char *summary = xasprintf("%s.", cmd->summary);
    put_usage(format, out, cmd, name);
    format->paragraph(out, summary);
    if (cmd->details != NULL) {
        put_paragraphs(format, out, cmd->details);
    }
    put_forms(format, out, cmd);
    if ((cmd->flags & CLI_ROLES) != 0) {
        put_node_roles(format, out);
    }
    put_options(format, out, cmd);
    put_common_option_names(format, out, cmd->flags);
    for (const struct help_example *example = help_examples; example->command != NULL; example++) {
        if (strcmp(example->command, name) == 0) {
            put_examples(format, out, example->lines);
        }
    }
    free(summary);
    free(name);
}

static void put_internal_commands(const struct help_format *format, FILE *out)
{
    format->label(out, "Commands");
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if ((cmd->flags & CLI_INTERNAL) != 0 && (cmd->flags & format->missing) == 0) {
            char *name = help_command_name(cmd, true);
            format->term(out, name, cmd->summary);
            free(name);
        }
    }
}

static void put_listing(const struct help_format *format, FILE *out, enum help_listing listing)
{
    switch (listing) {
        case HELP_LIST_NOTHING:
            break;
        case HELP_LIST_NODE_ROLES:
            put_node_roles(format, out);
            break;
        case HELP_LIST_INTERNAL_COMMANDS:
            put_internal_commands(format, out);
            break;
        case HELP_LIST_OPTIONS:
            help_put_global_options(format, out);
            format->label(out, "Common options");
            for (size_t i = 0; cli_flag_opt(~0u, i) != NULL; i++) {
                put_option(format, out, cli_flag_opt(~0u, i));
            }
            break;
    }
}

void help_put_topic(const struct help_format *format, FILE *out, const struct help_topic *topic)
{
    format->section(out, topic->title);
    put_paragraphs(format, out, topic->text);
    if (topic->terms != NULL) {
        format->label(out, topic->terms_label);
        for (const struct help_term *term = topic->terms; term->term != NULL; term++) {
            format->term(out, term->term, term->meaning);
        }
    }
    put_listing(format, out, topic->listing);
    if (topic->examples != NULL) {
        put_examples(format, out, topic->examples);
    }
    if (topic->manual_page != NULL) {
        char *text = xasprintf("The manual has more in %s.", topic->manual_page);
        format->paragraph(out, text);
        free(text);
    }
}

void help_put_reference(const struct help_format *format, FILE *out)
{
    for (const struct help_section *section = help_sections; section->title != NULL; section++) {
        format->section(out, section->title);
        for (const struct cli_cmd *cmd = help_section_next(section, NULL); cmd != NULL;
             cmd = help_section_next(section, cmd)) {
            help_put_command(format, out, cmd);
        }
    }
    for (const struct help_topic *topic = help_topics; topic->name != NULL; topic++) {
        help_put_topic(format, out, topic);
        for (const struct cli_cmd *cmd = cli_commands();
             topic->listing == HELP_LIST_INTERNAL_COMMANDS && cmd->noun != NULL; cmd++) {
            if ((cmd->flags & CLI_INTERNAL) != 0) {
                help_put_command(format, out, cmd);
            }
        }
    }
}
