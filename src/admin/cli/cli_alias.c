#include "admin/cli/cli_alias.h"

static const struct {
    const char *noun; /* NULL: any noun */
    const char *alias, *verb;
} verb_aliases[] = {
    {NULL, "ls", "list"},      {NULL, "add", "create"},       {NULL, "update", "set"},
    {NULL, "status", "show"},  {NULL, "delete", "remove"},    {NULL, "remove", "delete"},
    {NULL, "rm", "delete"},    {NULL, "rm", "remove"},        {"grant", "revoke", "delete"},
    {"token", "rm", "revoke"}, {"token", "remove", "revoke"}, {"token", "delete", "revoke"},
};

const char *cli_after_words(const char *words, const char *text)
{
    if (words[0] != text[0]) { /* Each start of the program compares many pairs. */
        return NULL;
    }
    const size_t len = strlen(words);
    if (strncmp(text, words, len) != 0 || (text[len] != '\0' && text[len] != ' ')) {
        return NULL;
    }
    return text + len + (text[len] == ' ');
}

const char *cli_after_name(const struct cli_cmd *cmd, const char *text)
{
    const char *rest = cli_after_words(cmd->noun, text);
    return rest == NULL || cmd->verb == NULL ? rest : cli_after_words(cmd->verb, rest);
}

static bool is_plural_of(const char *word, const char *noun)
{
    size_t len = strlen(noun);
    if (noun[len - 1] == 'y') {
        return strncmp(word, noun, len - 1) == 0 && strcmp(word + len - 1, "ies") == 0;
    }
    return strncmp(word, noun, len) == 0 && strcmp(word + len, "s") == 0;
}

const char *cli_alias_noun(const char *word)
{
    const char *noun = word;
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if (strcmp(cmd->noun, word) == 0) {
            return word;
        }
        /* A command without a verb has no plural, so that `rap logouts` does not log the user out. */
        if (cmd->verb != NULL && is_plural_of(word, cmd->noun)) {
            noun = cmd->noun;
        }
    }
    return noun;
}

static const struct cli_cmd *find_by_name(const char *name)
{
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        const char *rest = cli_after_name(cmd, name);
        if (rest != NULL && rest[0] == '\0') {
            return cmd;
        }
    }
    return NULL;
}

/* An alias that fits two commands selects neither. `rap team rm` could remove a member or delete the whole team. */
static const struct cli_cmd *find_by_verb_alias(const char *name)
{
    const struct cli_cmd *found = NULL;
    const char *space = strrchr(name, ' ');
    for (size_t i = 0; space != NULL && i < ARRAY_SIZE(verb_aliases); i++) {
        if (strcmp(verb_aliases[i].alias, space + 1) != 0 ||
            (verb_aliases[i].noun != NULL && cli_after_words(verb_aliases[i].noun, name) == NULL)) {
            continue;
        }
        char *other = xasprintf("%.*s %s", (int)(space - name), name, verb_aliases[i].verb);
        const struct cli_cmd *cmd = find_by_name(other);
        free(other);
        if (cmd != NULL && found != NULL) {
            return NULL;
        }
        found = cmd != NULL ? cmd : found;
    }
    return found;
}

/* Joins the first `count` words, with the noun in the singular. The caller frees the result. */
static char *join_first(const char *const words[CLI_NAME_WORDS_MAX], size_t count)
{
    return xasprintf("%s%s%s%s%s", cli_alias_noun(words[0]), count > 1 ? " " : "",
                     count > 1 ? words[1] : "", count > 2 ? " " : "", count > 2 ? words[2] : "");
}

const struct cli_cmd *cli_alias_parse(const char *const words[CLI_NAME_WORDS_MAX], size_t *ret_used)
{
    const bool lists = words[1] == NULL && cli_alias_noun(words[0]) != words[0];
    const char *const list[CLI_NAME_WORDS_MAX] = {words[0], "list"};
    const struct cli_cmd *cmd = NULL;
    for (size_t count = 1; cmd == NULL && count <= CLI_NAME_WORDS_MAX && words[count - 1] != NULL;
         count++) {
        char *name = lists ? join_first(list, 2) : join_first(words, count);
        cmd = find_by_name(name);
        cmd = cmd != NULL ? cmd : find_by_verb_alias(name);
        free(name);
        if (cmd != NULL) {
            *ret_used = count;
        }
    }
    return cmd;
}

const struct cli_cmd *cli_alias_find(const char *noun, const char *verb)
{
    const char *const words[CLI_NAME_WORDS_MAX] = {noun, verb};
    size_t used;
    return cli_alias_parse(words, &used);
}

const char *cli_name_in_group(const struct cli_cmd *cmd, const char *group)
{
    const char *rest = cli_after_words(cmd->noun, group);
    if (rest == NULL || cmd->verb == NULL) {
        return NULL;
    }
    rest = rest[0] == '\0' ? cmd->verb : cli_after_words(rest, cmd->verb);
    return rest != NULL && rest[0] != '\0' ? rest : NULL;
}

char *cli_alias_group(const char *noun, const char *verb, size_t *ret_used)
{
    const char *const words[CLI_NAME_WORDS_MAX] = {noun, verb};
    for (size_t count = verb == NULL ? 1 : 2; count > 0; count--) {
        char *group = join_first(words, count);
        for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
            if (cli_name_in_group(cmd, group) != NULL) {
                *ret_used = count;
                return group;
            }
        }
        free(group);
    }
    return NULL;
}
