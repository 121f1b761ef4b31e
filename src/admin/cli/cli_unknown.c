#include "admin/cli/cli_unknown.h"

#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/cli_suggest.h"

/* An option can tell more than the words before it, as in `up --exit-node`. The caller frees the result, which may be NULL. */
static char *suggest_for_line(const struct cli *c, const char *noun, const char *verb, char **rest)
{
    for (char **word = rest; *word != NULL; word++) {
        const char *advice = cli_suggest_for_option(noun, *word);
        if (advice != NULL) {
            return xstrdup(advice);
        }
    }
    return cli_suggest(c->ops, noun, verb);
}

int cli_unknown_noun(struct cli *c, const char *noun, const char *verb, char **rest)
{
    char *next = suggest_for_line(c, noun, verb, rest);
    const bool works_alone = verb != NULL && cli_guess_listing(noun, NULL) != NULL;
    int rc = cli_usage(c, next != NULL ? next : "rap help", "there is no command \"%.64s%s%.64s\"",
                       noun, works_alone ? " " : "", works_alone ? verb : "");
    free(next);
    return rc;
}

/* Returns the words that can follow the name of a group, separated by commas, or NULL. The caller frees them. */
static char *subcommands_of(const struct cli *c, const char *group,
                            const struct cli_cmd **ret_missing)
{
    char *verbs = NULL;
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        const char *rest = cli_name_in_group(cmd, group);
        if (rest == NULL) {
            continue;
        }
        if (cli_command_lacks(c->ops, cmd) != 0) {
            *ret_missing = *ret_missing != NULL ? *ret_missing : cmd;
        } else {
            char *longer = verbs == NULL ? xstrdup(rest) : xasprintf("%s, %s", verbs, rest);
            free(verbs);
            verbs = longer;
        }
    }
    return verbs;
}

int cli_unknown_subcommand(struct cli *c, const char *group, const char *verb)
{
    const struct cli_cmd *missing = NULL;
    char *verbs = subcommands_of(c, group, &missing);
    if (verbs == NULL && missing != NULL) {
        return cli_refuse_command(c, missing);
    }
    char *next = strchr(group, ' ') == NULL ? cli_suggest(c->ops, group, verb) : NULL;
    if (next == NULL) {
        next = verbs != NULL ? xasprintf("one of: %s", verbs) : xasprintf("rap help %s", group);
    }
    int rc = verb == NULL ? cli_usage(c, next, "rap %s needs a subcommand", group)
                          : cli_usage(c, next, "there is no command \"%.64s %.64s\"", group, verb);
    free(next);
    free(verbs);
    return rc;
}

int cli_check_foreign_operand(struct cli *c, const char *operand)
{
    const char *noun = c->cmd->noun;
    char *next = NULL;
    struct uuid id;
    if (c->cmd->operands[0] == '\0') {
        next = cli_suggest_for_operand(c->ops, noun, operand);
    } else if (strcmp(noun, "join") == 0 && uuid_parse(operand, &id) == 0) {
        next = cli_suggest(c->ops, "session", "join");
    }
    const int rc = next == NULL
                       ? CLI_OK
                       : cli_usage(c, next, "there is no command \"%s %.64s\"", noun, operand);
    free(next);
    return rc;
}
