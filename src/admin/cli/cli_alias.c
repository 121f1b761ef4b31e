#include "admin/cli/cli_alias.h"

static const struct {
    const char *alias, *noun;
} noun_aliases[] = {
    {"ls", "whoami"},    {"mfa", "factor"}, {"sso", "idp"},     {"network", "vpn"},
    {"networks", "vpn"}, {"subnet", "vpn"}, {"subnets", "vpn"},
};

static const struct {
    const char *noun; /* NULL: any noun */
    const char *alias, *verb;
} verb_aliases[] = {
    {NULL, "ls", "list"},           {NULL, "add", "create"},    {NULL, "update", "set"},
    {NULL, "status", "show"},       {NULL, "delete", "remove"}, {NULL, "remove", "delete"},
    {NULL, "rm", "delete"},         {NULL, "rm", "remove"},     {"grant", "revoke", "delete"},
    {"role", "add", "assign"},      {"role", "rm", "unassign"}, {"role", "remove", "unassign"},
    {"role", "delete", "unassign"}, {"token", "rm", "revoke"},  {"token", "remove", "revoke"},
    {"token", "delete", "revoke"},  {"device", "rm", "revoke"}, {"device", "remove", "revoke"},
    {"device", "delete", "revoke"},
};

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
    for (size_t i = 0; i < ARRAY_SIZE(noun_aliases); i++) {
        if (strcmp(noun_aliases[i].alias, word) == 0) {
            return noun_aliases[i].noun;
        }
    }
    return noun;
}

/* An alias that fits two commands selects neither. `rap team rm` could remove a member or delete the whole team. */
static const struct cli_cmd *find_by_verb_alias(const char *noun, const char *alias)
{
    const struct cli_cmd *found = NULL;
    for (size_t i = 0; i < ARRAY_SIZE(verb_aliases); i++) {
        if (strcmp(verb_aliases[i].alias, alias) != 0 ||
            (verb_aliases[i].noun != NULL && strcmp(verb_aliases[i].noun, noun) != 0)) {
            continue;
        }
        const struct cli_cmd *cmd = cli_find(noun, verb_aliases[i].verb);
        if (cmd != NULL && found != NULL) {
            return NULL;
        }
        found = cmd != NULL ? cmd : found;
    }
    return found;
}

const struct cli_cmd *cli_alias_find(const char *noun, const char *verb)
{
    const char *canonical = cli_alias_noun(noun);
    const struct cli_cmd *cmd = cli_find(canonical, verb);
    if (cmd != NULL) {
        return cmd;
    }
    if (verb != NULL) {
        return find_by_verb_alias(canonical, verb);
    }
    bool is_plural = strcmp(canonical, noun) != 0 && noun[strlen(noun) - 1] == 's';
    return is_plural ? cli_find(canonical, "list") : NULL;
}
