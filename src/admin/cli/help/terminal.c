/* `rap help` and `--help`. */
#include "admin/cli/help/help.h"

#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/cli_forms.h"
#include "admin/cli/cli_suggest.h"

#define COLUMNS 96
#define OVERVIEW_COLUMNS 80
#define MEANING_COLUMN 29

static void put_section(FILE *out, const char *title)
{
    fprintf(out, "%s\n", title);
}

static void put_command(FILE *out, const char *name, const char *usage)
{
    (void)name;
    fprintf(out, "Usage: %s\n", usage);
}

static void put_paragraph(FILE *out, const char *text)
{
    fputc('\n', out);
    help_put_wrapped(out, text, (struct help_margins){.columns = COLUMNS});
}

static void put_label(FILE *out, const char *text)
{
    fprintf(out, "\n%s:\n", text);
}

static void put_term(FILE *out, const char *term, const char *meaning)
{
    size_t column = strlen("  ") + strlen(term);
    fprintf(out, "  %s", term);
    if (column >= MEANING_COLUMN) {
        fputc('\n', out);
        column = 0;
    }
    fprintf(out, "%*s", (int)(MEANING_COLUMN - column), "");
    help_put_wrapped(out, meaning,
                     (struct help_margins){
                         .start = MEANING_COLUMN, .indent = MEANING_COLUMN, .columns = COLUMNS});
}

static void put_code(FILE *out, const char *lines)
{
    while (*lines != '\0') {
        size_t len = strcspn(lines, "\n");
        fprintf(out, "  %.*s\n", (int)len, lines);
        lines += len + (lines[len] == '\n');
    }
}

static struct help_format terminal_format(const struct cli *c)
{
    return (struct help_format){.section = put_section,
                                .command = put_command,
                                .paragraph = put_paragraph,
                                .label = put_label,
                                .term = put_term,
                                .code = put_code,
                                .missing = cli_missing_features(c->ops)};
}

void cli_help_command(struct cli *c, const struct cli_cmd *cmd)
{
    struct help_format format = terminal_format(c);
    if (cli_command_lacks(c->ops, cmd) != 0) {
        (void)cli_refuse_command(c, cmd);
        format.missing = 0; /* The page describes the command as a Linux host has it. */
    }
    help_put_command(&format, c->out, cmd);
    put_paragraph(c->out, "`rap help options` describes the common and global options.");
}

static void put_list_entry(FILE *out, const char *prefix, const char *name, const char *summary)
{
    char *term = xasprintf("%s%s", prefix, name);
    put_term(out, term, summary);
    free(term);
}

static void put_command_entry(FILE *out, const char *prefix, const struct cli_cmd *cmd)
{
    char *name = help_command_name(cmd, true);
    put_list_entry(out, prefix, name, cmd->summary);
    free(name);
}

static void put_all_commands(const struct cli *c)
{
    const struct help_format format = terminal_format(c);
    FILE *out = c->out;
    fputs("rap: secure access to private hosts and services\n\n", out);
    fputs(cli_is_client(c->ops)
              ? "To use a cluster, run `rap login https://HOST:PORT`.\n"
              : "To create a cluster, run `rap init`, `rap agent run` and `rap token create`.\n",
          out);
    fputs("To diagnose a problem, run `rap doctor`. For details, run `rap help COMMAND [VERB]`.\n",
          out);
    for (const struct help_section *section = help_sections; section->title != NULL; section++) {
        put_label(out, section->title);
        for (const struct cli_cmd *cmd = help_section_next(section, NULL); cmd != NULL;
             cmd = help_section_next(section, cmd)) {
            if (cli_command_lacks(c->ops, cmd) == 0) {
                put_command_entry(out, "", cmd);
            }
        }
    }
    put_label(out, "Help topics");
    for (const struct help_topic *topic = help_topics; topic->name != NULL; topic++) {
        put_list_entry(out, "help ", topic->name, topic->summary);
    }
    help_put_global_options(&format, out);
}

/* clang-format off */
static const struct {
    const char *group; /* NULL: that of the previous row */
    const char *line, *purpose;
} overview[] = {
    {"Use", "login URL", "Log in to a cluster"},
    {NULL, "logout", "Log out"},
    {NULL, "ls", "List the resources that you can use"},
    {NULL, "ssh NAME", "Open a shell"},
    {NULL, "scp FILE NAME:", "Copy files"},
    {NULL, "connect NAME", OS_HAS_TUN ? "Forward a port, or connect to a subnet" : "Forward a port"},
    {NULL, "proxy", "Open web applications"},
    {"Request", "access request NAME", "Request temporary access"},
    {NULL, "access list", "List access requests"},
    {NULL, "access approve ID", "Approve an access request"},
    {"Set up", "init", "Create a cluster on this host"},
    {NULL, "token create", "Create a join token for a new host"},
    {NULL, "join TOKEN", "Join this host to a cluster"},
    {NULL, "node list", "List the nodes"},
    {"Share", "resource create NAME", "Publish a host, database or web application"},
    {NULL, "resource list", "List the resources"},
    {NULL, "user create NAME", "Invite a user"},
    {NULL, "team add TEAM USER", "Add users to a team"},
    {NULL, "grant create", "Grant access to a resource"},
    {NULL, "grant who NAME", "List who can use a resource"},
    {NULL, "apply FILE", "Make the cluster match a policy file"},
    {"Inspect", "status", "Show the state of this node"},
    {NULL, "doctor", "Diagnose problems on this host"},
    {NULL, "session list", "List the open sessions"},
    {NULL, "audit list", "Show the audit log"},
};
/* clang-format on */

void cli_help_short(FILE *out, const struct cli_ops *ops)
{
    const char *group = "";
    fputs("rap: secure access to private hosts and services\n", out);
    for (size_t i = 0; i < ARRAY_SIZE(overview); i++) {
        if (overview[i].group != NULL) {
            group = overview[i].group;
            fputc('\n', out);
        }
        if (cli_command_lacks(ops, cli_command_of_line(overview[i].line)) == 0) {
            fprintf(out, "%-9s%-23s%s\n", group, overview[i].line, overview[i].purpose);
            group = "";
        }
    }
    fprintf(out,
            "\nFirst time: %s\nAll commands: rap help all      One command: rap help COMMAND\n",
            cli_is_client(ops) ? "rap login https://HOST:PORT"
                               : "rap init --cluster NAME --listen IP:PORT");
    AUTO_BUF(topics, 512);
    for (const struct help_topic *topic = help_topics; topic->name != NULL; topic++) {
        buf_addf(&topics, "%s%s", topic == help_topics ? "Topics for rap help: " : ", ",
                 topic->name);
    }
    help_put_wrapped(out, buf_cstr(&topics),
                     (struct help_margins){.indent = 2, .columns = OVERVIEW_COLUMNS});
}

/* Returns false if there is no such topic. */
static bool put_topic(const struct cli *c, const char *name)
{
    const struct help_format format = terminal_format(c);
    for (const struct help_topic *topic = help_topics; topic->name != NULL; topic++) {
        if (strcmp(topic->name, name) == 0) {
            help_put_topic(&format, c->out, topic);
            return true;
        }
    }
    return false;
}

static void put_commands_of(struct cli *c, const char *group)
{
    const struct cli_cmd *missing = NULL;
    bool listed = false;
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if (cli_name_in_group(cmd, group) == NULL) {
            continue;
        }
        if (cli_command_lacks(c->ops, cmd) != 0) {
            missing = missing != NULL ? missing : cmd;
        } else {
            put_command_entry(c->out, "rap ", cmd);
            listed = true;
        }
    }
    if (!listed && missing != NULL) {
        (void)cli_refuse_command(c, missing);
    }
}

int cli_run_help(struct cli *c)
{
    const char *noun = c->operands[0], *verb = c->operands[1];
    if (noun == NULL) {
        cli_help_short(c->out, c->ops);
        return CLI_OK;
    }
    if (verb == NULL && strcmp(noun, "all") == 0) {
        put_all_commands(c);
        return CLI_OK;
    }
    size_t used = 0;
    char *group = cli_alias_group(noun, verb, &used);
    const bool is_group = group != NULL && c->operands[used] == NULL;
    const struct cli_cmd *cmd = is_group ? NULL : cli_alias_parse(c->operands, &used);
    const bool is_topic = verb == NULL && put_topic(c, noun);
    int rc = CLI_OK;
    if (is_group) {
        if (is_topic) {
            put_label(c->out, "Commands");
        }
        put_commands_of(c, group);
    } else if (cmd != NULL) {
        cli_help_command(c, cmd);
    } else if (!is_topic) {
        noun = cli_alias_noun(noun);
        char *next = cli_suggest(c->ops, noun, verb);
        rc = cli_usage(c, next != NULL ? next : "rap help", "there is no command \"%.64s%s%.64s\"",
                       noun, verb == NULL ? "" : " ", verb == NULL ? "" : verb);
        free(next);
    }
    free(group);
    return rc;
}
