/* The sources of a suggestion, in the order in which they are tried:
 *
 *   0. a feature that RAP lacks           `aws`, `session join`
 *   1. both words are a habit             `db connect`, `config use-context`
 *   2. a noun and a verb, in any order    `apps rm`, `get nodes`, `user lock`
 *   3. the first word is a habit or verb  `netcheck`, `rotate`
 *   4. a spelling mistake                 `statsu`, `node lst`
 *   5. a word of a command's summary      `fingerprint`, `node throughput` */
#include "admin/cli/cli_suggest.h"

#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/cli_forms.h"
#include "base/text.h"
#include "client/login/context.h"
#include "client/login/device.h"

#include <ctype.h>

#define TYPED_MAX 64
#define COMMAND_MAX 64
#define SUMMARY_WORD_MIN 4 /* shorter words, such as "and", occur everywhere */

struct suggestions {
    const struct cli_ops *ops;
    char commands[CLI_SUGGESTIONS_MAX][COMMAND_MAX];
    size_t count;
};

/* Verbs of other tools, and the verbs that may mean the same here. The first one that a noun has is suggested. */
static const struct {
    const char *typed;
    const char *verbs[5];
} verb_synonyms[] = {
    {"get|ls|all|search|find", {"list", "show"}},
    {"describe|inspect|info|view|status", {"show", "status"}},
    {"new|add|create|make|invite|register|generate", {"create", "add"}},
    {"edit|change|modify|configure|patch|set|update", {"set", "update"}},
    {"rm|del|delete|remove|destroy|drop|revoke", {"delete", "remove", "revoke", "end"}},
    {"kill|terminate|stop|close|cancel", {"end", "stop", "revoke", "cancel", "pause"}},
    {"lock|ban|block|suspend|deactivate|cordon|drain|off", {"disable", "revoke", "off"}},
    {"unlock|unban|unblock|activate|uncordon|on", {"enable", "on"}},
    {"enable", {"on"}},
    {"disable", {"off"}},
    {"accept|allow|admit", {"approve"}},
    {"deny|decline|reject", {"reject", "revoke"}},
    {"play|replay", {"watch"}},
    {"log|tail", {"logs", "list"}},
    {"undo|rollback|revert", {"back"}},
    {"switch|select", {"use"}},
    {"silence|snooze", {"mute"}},
    {"mv|rename", {"move", "set"}},
    {"deploy", {"apply"}},
    {"history", {"list"}},
};

/* Returns the command that the text begins with, or NULL. */
static const struct cli_cmd *first_command_in(const char *text)
{
    const struct cli_cmd *cmd = cli_commands();
    while (cmd->noun != NULL && cli_after_name(cmd, text) == NULL) {
        cmd++;
    }
    return cmd->noun != NULL ? cmd : NULL;
}

static bool is_missing(const struct cli_ops *ops, const char *text)
{
    const struct cli_cmd *cmd = first_command_in(text);
    return cmd != NULL && cli_command_lacks(ops, cmd) != 0;
}

static void suggest_text(struct suggestions *s, const char *noun, const char *verb)
{
    if (s->count < CLI_SUGGESTIONS_MAX) {
        char *text = s->commands[s->count];
        (void)snprintf(text, COMMAND_MAX, "%s%s%s", noun, verb == NULL ? "" : " ",
                       verb == NULL ? "" : verb);
        s->count += !is_missing(s->ops, text);
    }
}

static void suggest_command(struct suggestions *s, const struct cli_cmd *cmd)
{
    for (size_t i = 0; i < s->count; i++) {
        if (cli_after_name(cmd, s->commands[i]) != NULL) {
            return;
        }
    }
    suggest_text(s, cmd->noun, cmd->verb);
}

static void suggest_habit(struct suggestions *s, const struct cli_habit *habit)
{
    for (size_t i = 0; habit != NULL && i < CLI_SUGGESTIONS_MAX && habit->commands[i] != NULL;
         i++) {
        suggest_text(s, habit->commands[i], NULL);
    }
}

/* Whether `typed` is the `len` bytes at `word`, or their plural. */
static bool is_word(const char *typed, const char *word, size_t len)
{
    return strncasecmp(typed, word, len) == 0 &&
           (typed[len] == '\0' || strcmp(typed + len, "s") == 0);
}

/* Whether one of the alternatives is the word `first` or, unless `second` is NULL, the two words. */
static bool is_among(const char *alternatives, const char *first, const char *second)
{
    for (const char *p = alternatives; *p != '\0'; p += strspn(p, "|")) {
        const size_t len = strcspn(p, "|"), first_len = strcspn(p, "| ");
        const bool two_words = first_len < len;
        if (two_words == (second != NULL) && is_word(first, p, first_len) &&
            (second == NULL || is_word(second, p + first_len + 1, len - first_len - 1))) {
            return true;
        }
        p += len;
    }
    return false;
}

static const struct cli_habit *find_habit(const char *first, const char *second)
{
    for (const struct cli_habit *habit = cli_habits; habit->typed != NULL; habit++) {
        if (is_among(habit->typed, first, second)) {
            return habit;
        }
    }
    return NULL;
}

static const char *find_advice(const struct cli_advice *table, const char *first,
                               const char *second)
{
    for (const struct cli_advice *row = table; row->typed != NULL; row++) {
        if (is_among(row->typed, first, second)) {
            return row->text;
        }
    }
    return NULL;
}

/* Prefers a row with both words. */
static const char *find_closest_advice(const struct cli_advice *table, const char *first,
                                       const char *second)
{
    const char *text = find_advice(table, first, second);
    return text != NULL ? text : find_advice(table, first, NULL);
}

static bool is_list_verb(const char *word)
{
    return is_among("ls|list|get", word, NULL);
}

/* Returns the first command of a noun, or NULL. */
static const struct cli_cmd *find_noun(const char *noun, size_t len)
{
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if (strlen(cmd->noun) == len && strncmp(cmd->noun, noun, len) == 0) {
            return cmd;
        }
    }
    return NULL;
}

/* Returns the noun with verbs that a word stands for, or NULL. */
static const char *noun_meant_by(const char *word)
{
    const char *noun = cli_alias_noun(word);
    const struct cli_cmd *cmd = find_noun(noun, strlen(noun));
    const struct cli_habit *habit = cmd == NULL && !is_list_verb(word) ? find_habit(word, NULL)
                                                                       : NULL;
    for (size_t i = 0; habit != NULL && i < CLI_SUGGESTIONS_MAX && habit->commands[i] != NULL &&
                       (cmd == NULL || cmd->verb == NULL);
         i++) {
        cmd = find_noun(habit->commands[i], strcspn(habit->commands[i], " "));
    }
    return cmd != NULL && cmd->verb != NULL ? cmd->noun : NULL;
}

/* Suggests the command that `noun_word verb` stands for. Where a verb can mean both delete and remove, suggests both. */
static void suggest_pair(struct suggestions *s, const char *noun_word, const char *verb)
{
    const char *noun = noun_meant_by(noun_word);
    const struct cli_habit *habit = find_habit(noun_word, NULL);
    if (habit != NULL && cli_after_words("ls", habit->commands[0]) != NULL && is_list_verb(verb)) {
        suggest_habit(s, habit);
        return;
    }
    if (noun == NULL) {
        return;
    }
    const struct cli_cmd *cmd = cli_alias_find(noun, verb);
    for (size_t i = 0; cmd == NULL && i < ARRAY_SIZE(verb_synonyms); i++) {
        const char *const *verbs = verb_synonyms[i].verbs;
        if (!is_among(verb_synonyms[i].typed, verb, NULL)) {
            continue;
        }
        for (size_t k = 0; cmd == NULL && k < ARRAY_SIZE(verb_synonyms[i].verbs); k++) {
            cmd = verbs[k] == NULL ? NULL : cli_find(noun, verbs[k]);
        }
    }
    if (cmd == NULL) {
        return;
    }
    char name[COMMAND_MAX];
    int len = snprintf(name, sizeof name, "%s %s ", cmd->noun, cmd->verb);
    if (habit != NULL && strncmp(habit->commands[0], name, (size_t)len) == 0) {
        suggest_text(s, habit->commands[0], NULL); /* with its options, as for `bots add` */
        return;
    }
    suggest_command(s, cmd);
    if (strcmp(cmd->verb, "delete") == 0 && cli_find(noun, "remove") != NULL) {
        suggest_text(s, noun, "remove");
    }
}

static void suggest_by_verb(struct suggestions *s, const char *verb)
{
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if (cmd->verb != NULL && strcmp(cmd->verb, verb) == 0) {
            suggest_command(s, cmd);
        }
    }
}

/* noun NULL: `word` is a misspelled noun. Otherwise it is a misspelled verb of that noun. */
static void suggest_by_spelling(struct suggestions *s, const char *noun, const char *word)
{
    const char *best = NULL;
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if (noun == NULL) {
            best = text_nearest(word, best, cmd->noun);
        } else if (noun != NULL && cmd->verb != NULL && strcmp(cmd->noun, noun) == 0) {
            best = text_nearest(word, best, cmd->verb);
        }
    }
    if (best != NULL && noun == NULL) {
        suggest_text(s, best, NULL);
    } else if (best != NULL) {
        suggest_command(s, cli_find(noun, best));
    }
}

/* Whether the summary contains the word, in the singular or the plural. */
static bool summary_has(const char *summary, const char *word)
{
    size_t len = strlen(word);
    if (len < SUMMARY_WORD_MIN) {
        return false;
    }
    len -= word[len - 1] == 's';
    for (const char *p = summary; *p != '\0'; p++) {
        if ((p == summary || !isalnum((unsigned char)p[-1])) && strncasecmp(p, word, len) == 0 &&
            !isalnum((unsigned char)p[len + (p[len] == 's')])) {
            return true;
        }
    }
    return false;
}

/* noun NULL: searches all commands. */
static void suggest_by_summary(struct suggestions *s, const char *noun, const char *word)
{
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if ((noun == NULL || strcmp(cmd->noun, noun) == 0) && summary_has(cmd->summary, word)) {
            suggest_command(s, cmd);
        }
    }
}

static void suggest_for_unknown_noun(struct suggestions *s, const char *first, const char *second)
{
    if (second != NULL) {
        suggest_pair(s, second, first);
    }
    if (s->count == 0) {
        suggest_habit(s, find_habit(first, NULL));
    }
    if (s->count == 0) {
        suggest_by_verb(s, first);
    }
    if (s->count == 0) {
        suggest_by_spelling(s, NULL, first);
    }
    if (s->count == 0) {
        suggest_by_summary(s, NULL, first);
    }
}

static void suggest_for_unknown_verb(struct suggestions *s, const char *noun, const char *verb)
{
    suggest_by_spelling(s, noun, verb);
    if (s->count == 0) {
        suggest_by_summary(s, noun, verb);
    }
}

static char *format_question(const struct suggestions *s)
{
    char *text = xasprintf("did you mean `rap %s`", s->commands[0]);
    for (size_t i = 1; i <= s->count; i++) {
        char *longer = i == s->count ? xasprintf("%s?", text)
                                     : xasprintf("%s%s `rap %s`", text,
                                                 i + 1 == s->count ? " or" : ",", s->commands[i]);
        free(text);
        text = longer;
    }
    return text;
}

/* --- users without a role --- */

static bool has_user_login(void)
{
    return context_find(NULL, &(struct context){.name = ""}, NULL) == 0 || device_has_host_login();
}

static bool needs_role(const char *command)
{
    static const char *const for_users[] = {
        "login",     "logout", "ls",      "ssh",       "scp",     "ssh-config", "kubeconfig",
        "connect",   "proxy",  "desktop", "access",    "names",   "kept",       "disconnect",
        "ping",      "status", "doctor",  "mfa",       "context", "ui",         "device wireguard",
        "robot run", "help",   "version", "completion"};
    for (size_t i = 0; i < ARRAY_SIZE(for_users); i++) {
        if (cli_after_words(for_users[i], command) != NULL) {
            return false;
        }
    }
    return true;
}

static struct suggestions without_roles(const struct suggestions *all)
{
    struct suggestions s = {.ops = all->ops};
    for (size_t i = 0; i < all->count; i++) {
        if (!needs_role(all->commands[i])) {
            suggest_text(&s, all->commands[i], NULL);
        }
    }
    return s;
}

/* The client does not know the user's roles without asking the cluster, so it offers what works for every user. */
static char *format_for_user(const struct suggestions *all, const char *first, const char *second)
{
    struct suggestions s = without_roles(all);
    if (s.count == 0 &&
        (second == NULL || !is_among("add|create|new|rm|delete|remove", second, NULL))) {
        struct suggestions of_first = {.ops = all->ops};
        suggest_habit(&of_first, find_habit(first, NULL));
        s = without_roles(&of_first);
    }
    if (s.count > 0) {
        return format_question(&s);
    }
    char *question = format_question(all);
    char *text = xasprintf(
        "%s That needs an administrator role; `rap ls` shows your roles and your access", question);
    free(question);
    return text;
}

const char *cli_suggest_without_role(const struct cli_cmd *cmd)
{
    char name[COMMAND_MAX], *rest = name;
    cmd = cli_typed_command(cmd);
    (void)snprintf(name, sizeof name, "%s %s", cmd->noun, cmd->verb == NULL ? "" : cmd->verb);
    if (!needs_role(name) || !has_user_login()) {
        return NULL;
    }
    const char *noun = strsep(&rest, " ");
    const char *verb = strsep(&rest, " ");
    /* A refused change is rarely such a guess, and the refusal says which role it needs. */
    const bool may_be_guess = (cmd->flags & CLI_MUTATES) == 0 ||
                              is_among("approve|reject", verb, NULL);
    return may_be_guess ? find_closest_advice(cli_commands_with_role, noun, verb) : NULL;
}

const char *cli_guess_listing(const char *first, const char *second)
{
    const struct cli_habit *habit = find_habit(first, NULL);
    if (habit == NULL || (second != NULL && !is_list_verb(second))) {
        return NULL;
    }
    const char *filter = cli_after_words("ls", habit->commands[0]);
    return filter != NULL && filter[0] != '-' && has_user_login() ? filter : NULL;
}

/* --- suggestions --- */

/* `update` alone is such a feature, but `update user` is a verb and a noun. */
static const char *find_absent_feature(const char *first, const char *second)
{
    const bool precedes_noun = second != NULL && noun_meant_by(second) != NULL &&
                               is_among("set|update", first, NULL);
    return precedes_noun ? NULL : find_closest_advice(cli_absent_features, first, second);
}

char *cli_suggest(const struct cli_ops *ops, const char *first, const char *second)
{
    struct suggestions s = {.ops = ops};
    if (strlen(first) > TYPED_MAX) {
        return NULL;
    }
    first = cli_alias_noun(first);
    if (second != NULL) {
        suggest_habit(&s, find_habit(first, second));
    }
    const char *absent = s.count > 0 ? NULL : find_absent_feature(first, second);
    if (absent != NULL) {
        return xstrdup(absent);
    }
    if (s.count == 0 && second != NULL) {
        suggest_pair(&s, first, second);
    }
    if (s.count == 0 && find_noun(first, strlen(first)) == NULL) {
        suggest_for_unknown_noun(&s, first, second);
    } else if (s.count == 0 && second != NULL) {
        suggest_for_unknown_verb(&s, first, second);
    } else if (s.count == 0) {
        suggest_habit(&s, find_habit(first, NULL));
    }
    if (s.count == 0) {
        return NULL;
    }
    return has_user_login() ? format_for_user(&s, first, second) : format_question(&s);
}

char *cli_suggest_for_operand(const struct cli_ops *ops, const char *noun, const char *operand)
{
    const bool is_known = find_habit(noun, operand) != NULL ||
                          find_advice(cli_absent_features, noun, operand) != NULL;
    return is_known ? cli_suggest(ops, noun, operand) : NULL;
}

const char *cli_suggest_for_option(const char *noun, const char *option)
{
    char name[TYPED_MAX];
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(option, "="), option);
    const char *text = find_advice(cli_foreign_options, noun, name);
    return text != NULL ? text : find_advice(cli_foreign_options, "*", name);
}
