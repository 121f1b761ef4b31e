/* Builds the command table from the lists in commands/ and the rows of wire/method.h. Parsing, help, completions and
 * the man page all use this table. */
#include "admin/cli/commands/commands.h"

#include "admin/cli/cli_forms.h"
#include "wire/method.h"

#define EACH_ROW(row, list) for (const struct cli_cmd *row = (list); (row)->noun != NULL; (row)++)

static const struct cli_cmd *const lists[] = {cli_cluster_commands, cli_access_commands,
                                              cli_deployment_commands};

const struct cli_opt cli_no_options[] = {{}};

size_t cli_opts_count(const struct cli_opt *opts)
{
    size_t count = 0;
    while (opts[count].name != nullptr) {
        count++;
    }
    return count;
}

struct cli_opt *cli_opts_new(size_t count)
{
    return cli_keep(xcalloc(count + 1, sizeof(struct cli_opt)));
}

static bool same_noun(const char *a, const char *b)
{
    return a[0] == b[0] && strcmp(a, b) == 0;
}

static bool is_own(const struct method *m)
{
    const char *name = cli_method_command_name(m);
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        EACH_ROW(row, lists[i])
        {
            if (row->noun[0] == name[0] && cli_is_of_method(row, m)) {
                return true;
            }
        }
    }
    return false;
}

static bool is_listed(const char *noun)
{
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        EACH_ROW(row, lists[i])
        {
            if (same_noun(row->noun, noun)) {
                return true;
            }
        }
    }
    return false;
}

struct table {
    struct cli_cmd *cmds;
    size_t count;
};

static bool has_noun(const struct table *t, const char *noun)
{
    for (size_t i = 0; i < t->count; i++) {
        if (same_noun(t->cmds[i].noun, noun)) {
            return true;
        }
    }
    return false;
}

/* With what the row of its method says already. */
static struct cli_cmd completed(const struct cli_cmd *cmd)
{
    struct cli_cmd whole = *cmd;
    if (cmd->summary == NULL) {
        const struct method *m = cli_method_of(cmd);
        whole.summary = m->summary;
        whole.details = cmd->details != NULL ? cmd->details : m->details;
    }
    if ((cmd->flags & CLI_FIELDS) != 0) {
        whole.opts = cli_method_opts(cli_method_of(cmd), cmd->opts);
    }
    return whole;
}

/* The commands of a noun stand together: first those that methods give, then those of the lists. */
static void add_noun(struct table *t, const struct cli_cmd *given, size_t given_count,
                     const char *noun)
{
    if (has_noun(t, noun)) {
        return;
    }
    for (size_t i = 0; i < given_count; i++) {
        if (same_noun(given[i].noun, noun)) {
            t->cmds[t->count++] = given[i];
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        EACH_ROW(row, lists[i])
        {
            if (same_noun(row->noun, noun)) {
                t->cmds[t->count++] = completed(row);
            }
        }
    }
}

const struct cli_cmd *cli_commands(void)
{
    static struct table t;
    size_t n = 0;
    if (t.cmds != NULL) {
        return t.cmds;
    }
    for (const struct method *m = methods; m->name != NULL; m++) {
        n++;
    }
    struct cli_cmd *given = xcalloc(n, sizeof *given);
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        EACH_ROW(row, lists[i])
        {
            n++;
        }
    }
    t.cmds = xcalloc(n + 1, sizeof *t.cmds);
    n = 0;
    for (const struct method *m = methods; m->name != NULL; m++) {
        if (cli_method_has_command(m) && !is_own(m)) {
            cli_from_method(m, &given[n++]);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        EACH_ROW(row, lists[i])
        {
            add_noun(&t, given, n, row->noun);
        }
        /* The nouns that are in no list follow the first list. */
        for (size_t k = 0; i == 0 && k < n; k++) {
            if (!is_listed(given[k].noun)) {
                add_noun(&t, given, n, given[k].noun);
            }
        }
    }
    free(given);
    cli_forms_complete_table(t.cmds);
    return t.cmds;
}
