/* argv -> command table -> exit code. Not getopt_long: it keeps global state, takes abbreviations
 * that a later option would make ambiguous, and cannot name the nearest option. */
#include "admin/cli/cli_priv.h"

#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/cli_forms.h"
#include "admin/cli/cli_suggest.h"
#include "admin/cli/cli_unknown.h"
#include "admin/cli/monitoring/cluster_query.h"
#include "admin/cli/remote.h"
#include "admin/cli/ssh/cli_scp.h"
#include "admin/cli/vpn/cli_keep.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/os/consumer.h"
#include "base/os/terminal.h"
#include "base/quantity.h"
#include "base/text.h"

#define DEFAULT_TIMEOUT_MS 60000u
#define SOCKET_PATH_MAX_BYTES 107 /* on Linux */

const struct cli_opt cli_common[] = {
    {"data-dir", "D", "Data directory (default: RAP_DATA_DIR, or /var/lib/rap)", false, false},
    {"instance", "NAME", "Further cluster membership of this host, in place of --data-dir", false,
     false},
    {"context", "NAME",
     "Context to use, from `rap context list` (default: RAP_CONTEXT, or the current context)",
     false, false},
    {"output", "table|json",
     "Output format; only json is stable; short form: -o (default: RAP_OUTPUT, or table)", false,
     false},
    {"timeout", "T", "How long to wait and retry (default: RAP_TIMEOUT, or 60s)", false, false},
    {"yes", NULL, "Do not ask for confirmation", false, false},
    {"no-input", NULL, "Fail instead of prompting for input", false, false},
    {"help", NULL, "Show help; short form: -h", false, false},
    {0},
};

const struct cli_opt *cli_flag_opt(unsigned flags, size_t i)
{
    static const struct {
        unsigned flag;
        struct cli_opt opt;
    } list[] = {
        {CLI_READS,
         {"stale", NULL, "Read this node's local state, even without a quorum", false, false}},
        {CLI_LISTS | CLI_TABLE | CLI_READS | CLI_MUTATES,
         {"wide", NULL, "Show all columns and full ids", false, false}},
        {CLI_MUTATES,
         {"dry-run", NULL, "Validate and describe the change without making it", false, false}},
        {CLI_CONFIRMS,
         {"password-file", "F|-",
          "Read your password for step-up authentication from this file (default: prompt)", false,
          false}},
        {CLI_CONFIRMS,
         {"totp", "CODE", "TOTP code, if step-up authentication needs one (default: prompt)", false,
          false}},
        {CLI_LISTS,
         {"limit", "N", "Return one page of at most N entries (1 to 500)", false, false}},
        {CLI_LISTS, {"cursor", "C", "Continue after an earlier page", false, false}},
        {CLI_NO_WAIT, {"no-wait", NULL, "Return without waiting for completion", false, false}},
    };
    flags |= (flags & (CLI_MUTATES | CLI_OFFLINE)) == CLI_MUTATES ? CLI_CONFIRMS : 0;
    for (size_t k = 0; k < ARRAY_SIZE(list); k++) {
        if ((flags & list[k].flag) != 0 && i-- == 0) {
            return &list[k].opt;
        }
    }
    return NULL;
}

const struct cli_cmd *cli_find(const char *noun, const char *verb)
{
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if (strcmp(cmd->noun, noun) == 0 &&
            (cmd->verb == NULL || (verb != NULL && strcmp(cmd->verb, verb) == 0))) {
            return cmd;
        }
    }
    return NULL;
}

/* i-th option that a command takes, its own first; NULL past the end. */
static const struct cli_opt *opt_at(const struct cli_cmd *cmd, size_t i)
{
    size_t own = 0;
    while (cmd != NULL && cmd->opts[own].name != NULL) {
        if (own == i) {
            return &cmd->opts[own];
        }
        own++;
    }
    i -= own;
    size_t extra = 0;
    while (cmd != NULL && cli_flag_opt(cmd->flags, extra) != NULL) {
        if (extra == i) {
            return cli_flag_opt(cmd->flags, extra);
        }
        extra++;
    }
    i -= extra;
    size_t common = 0;
    while (cli_common[common].name != NULL) {
        common++;
    }
    return i < common ? &cli_common[i] : NULL;
}

const struct cli_opt *cli_find_opt(const struct cli_cmd *cmd, const char *name, size_t len)
{
    const struct cli_opt *o;
    for (size_t i = 0; (o = opt_at(cmd, i)) != NULL; i++) {
        if (strlen(o->name) == len && memcmp(o->name, name, len) == 0) {
            return o;
        }
    }
    return NULL;
}

static int unknown_option(struct cli *c, const char *arg)
{
    const char *best = NULL;
    char name[33];
    char next[96];
    const struct cli_opt *o;
    const char *advice = cli_suggest_for_option(c->cmd == NULL ? "*" : c->cmd->noun, arg);
    if (advice != NULL || arg[1] != '-') {
        return cli_usage(c, advice, "unknown option %.64s", arg);
    }
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(arg + 2, "="), arg + 2);
    for (size_t i = 0; (o = opt_at(c->cmd, i)) != NULL; i++) {
        if (cli_option_is_offered(c->cmd, o, cli_missing_features(c->ops))) {
            best = text_nearest(name, best, o->name);
        }
    }
    if (best == NULL) {
        return cli_usage(c, NULL, "unknown option %.64s", arg);
    }
    (void)snprintf(next, sizeof next, "did you mean --%s?", best);
    return cli_usage(c, next, "unknown option %.64s", arg);
}

/* Returns the option that `arg` names, or NULL. Sets *ret_value if the word includes or implies a value. */
static const struct cli_opt *parse_option_word(const struct cli_cmd *cmd, const char *arg,
                                               const char **ret_value)
{
    /* Short forms, and the spellings of other tools. The first row whose option the command has applies. */
    static const struct {
        const char *typed, *name, *value;
    } others[] = {
        {"-h", "help", NULL},        {"-o", "output", NULL},       {"-f", "file", NULL},
        {"-f", "follow", NULL},      {"-f", "output", NULL},       {"-n", "lines", NULL},
        {"-c", "count", NULL},       {"--c", "count", NULL},       {"-v", "wide", NULL},
        {"--verbose", "wide", NULL}, {"--format", "output", NULL}, {"--json", "output", "json"}};
    const bool is_long = arg[1] == '-';
    const size_t len = is_long ? strcspn(arg, "=") : strlen(arg);
    const struct cli_opt *o = is_long ? cli_find_opt(cmd, arg + 2, len - 2) : NULL;
    /* Here the -f of other tools means a file, and not the output format. */
    if (cmd != NULL && strcmp(cmd->noun, "apply") == 0 && strcmp(arg, "-f") == 0) {
        return NULL;
    }
    for (size_t i = 0; o == NULL && i < ARRAY_SIZE(others); i++) {
        if (blob_equal(blob_of(arg, len), blob_str(others[i].typed))) {
            o = cli_find_opt(cmd, others[i].name, strlen(others[i].name));
            *ret_value = others[i].value;
        }
    }
    if (arg[len] == '=') {
        *ret_value = arg + len + 1;
    }
    return o;
}

/* Takes the option at argv[*i] and, where it has one, its value. */
static int take_option(struct cli *c, int argc, char **argv, int *i)
{
    const char *value = NULL;
    const struct cli_opt *o = parse_option_word(c->cmd, argv[*i], &value);
    if (o == NULL) {
        return unknown_option(c, argv[*i]);
    }
    if (o->value == NULL && value != NULL) {
        return cli_usage(c, NULL, "--%s takes no value", o->name);
    }
    if (o->value != NULL && value == NULL) {
        const bool is_choice = strchr(o->value, '|') != NULL;
        if (*i + 1 >= argc || (is_choice && strncmp(argv[*i + 1], "--", 2) == 0)) {
            return cli_usage(c, NULL, "--%s needs a value: %s", o->name, o->value);
        }
        value = argv[++*i];
    }
    if (c->given_count == CLI_GIVEN_MAX) {
        return cli_usage(c, NULL, "too many options (the limit is %d)", CLI_GIVEN_MAX);
    }
    if (o->value != NULL && !o->many && cli_get(c, o->name) != NULL) {
        return cli_usage(c, NULL, "--%s is given more than once", o->name);
    }
    c->given[c->given_count].opt = o;
    c->given[c->given_count].value = value == NULL ? "" : value;
    c->given_count++;
    return CLI_OK;
}

const char *cli_get_nth(const struct cli *c, const char *name, size_t nth)
{
    for (size_t i = 0; i < c->given_count; i++) {
        if (strcmp(c->given[i].opt->name, name) == 0 && nth-- == 0) {
            return c->given[i].value;
        }
    }
    return NULL;
}

const char *cli_get(const struct cli *c, const char *name)
{
    return cli_get_nth(c, name, 0);
}

int cli_get_duration(struct cli *c, const char *name, int64_t *ret_ms)
{
    const char *text = cli_get(c, name);
    if (text != NULL && quantity_parse_duration(text, ret_ms) != 0) {
        return cli_usage(c, NULL,
                         "--%s %.32s: expected a duration such as 250ms, 30s, 15m, 1h30m or 7d",
                         name, text);
    }
    return CLI_OK;
}

int cli_get_count(struct cli *c, const char *name, int64_t *ret)
{
    const char *text = cli_get(c, name);
    if (text == NULL) {
        return CLI_OK;
    }
    size_t len = strlen(text);
    if (len == 0 || len > 12 || strspn(text, "0123456789") != len || strtoll(text, NULL, 10) == 0) {
        return cli_usage(c, NULL, "--%s %.32s: expected a positive integer", name, text);
    }
    *ret = strtoll(text, NULL, 10);
    return CLI_OK;
}

/* Operands as the command's own text counts them: "N ROLE", "[N]". */
static void count_operands(const struct cli_cmd *cmd, size_t *ret_min, size_t *ret_max)
{
    *ret_min = *ret_max = 0;
    const char *p = cmd->operands;
    while (*p != '\0') {
        p += strspn(p, " ");
        size_t len = strcspn(p, " ");
        *ret_max += len > 0;
        *ret_min += len > 0 && (*p != '[' || p[len - 1] != ']');
        p += len;
    }
}

static bool is_more(const struct cli_cmd *cmd, size_t operand_count)
{
    size_t min, max;
    count_operands(cmd, &min, &max);
    return operand_count == max;
}

static int take_common(struct cli *c)
{
    const char *output = cli_get(c, "output");
    const char *data_dir = cli_get(c, "data-dir");
    const char *instance = cli_get(c, "instance");
    const char *timeout = cli_get(c, "timeout");
    int64_t ms = DEFAULT_TIMEOUT_MS;
    output = output != NULL ? output : getenv("RAP_OUTPUT");
    data_dir = data_dir != NULL ? data_dir : cli_data_dir_variable();
    timeout = timeout != NULL ? timeout : getenv("RAP_TIMEOUT");
    if (output != NULL && strcmp(output, "json") != 0 && strcmp(output, "table") != 0) {
        return cli_usage(c, "use -o table or -o json", "unknown output format \"%.32s\"", output);
    }
    c->json = output != NULL && strcmp(output, "json") == 0;
    if (c->cmd != NULL && cli_get(c, "help") == NULL && cli_refuse_missing(c) != CLI_OK) {
        return err_exit(-ERR_UNSUPPORTED);
    }
    if (OS_HAS_SYSTEMD && instance != NULL) {
        struct errmsg em = ERRMSG_INIT;
        if (cli_get(c, "data-dir") != NULL || cli_get(c, "context") != NULL) {
            return cli_usage(c, NULL, "--instance cannot be combined with --data-dir or --context");
        }
        if (instance_named(instance, &c->instance, &em) != 0) {
            return cli_usage(c, NULL, "%s", em.text);
        }
        data_dir = c->instance.data_dir;
    }
    c->own_dir = data_dir == NULL || data_dir[0] == '\0';
    c->data_dir = c->own_dir ? CLI_DATA_DIR : data_dir;
    if (timeout != NULL &&
        (quantity_parse_duration(timeout, &ms) != 0 || ms < 1 || ms > INT32_MAX)) {
        return cli_usage(c, "specify a duration, such as --timeout 30s",
                         "invalid timeout \"%.32s\"", timeout);
    }
    c->timeout_given = timeout != NULL;
    c->timeout_ms = (uint32_t)ms;
    c->yes = cli_get(c, "yes") != NULL;
    c->no_input = cli_get(c, "no-input") != NULL;
    c->stale = cli_get(c, "stale") != NULL;
    c->dry_run = cli_get(c, "dry-run") != NULL;
    c->wide = cli_get(c, "wide") != NULL;
    return CLI_OK;
}

static int check_given(struct cli *c, size_t operand_count)
{
    size_t min, max;
    count_operands(c->cmd, &min, &max);
    if (operand_count < min && c->cmd->run == cli_run_ssh) {
        return cli_usage(c, "run `rap ls ssh` to list your hosts and their accounts",
                         "missing argument: a host, as in `rap ssh HOST`, `rap ssh ACCOUNT@HOST` "
                         "or `rap ssh HOST COMMAND`");
    }
    if (operand_count < min) {
        const bool needs_resource = (c->cmd->flags & CLI_CLIENT) != 0 &&
                                    strcmp(c->cmd->operands, "R") == 0;
        return cli_usage(c, needs_resource ? "specify a resource; `rap ls` lists yours" : NULL,
                         "missing argument: %s", c->cmd->operands);
    }
    if (operand_count > max) {
        return cli_usage(c, NULL,
                         max == 0 ? "this command takes no arguments"
                                  : "too many arguments: expected %s",
                         c->cmd->operands);
    }
    for (size_t i = 0; c->cmd->opts[i].name != NULL; i++) {
        if (c->cmd->opts[i].required && cli_get(c, c->cmd->opts[i].name) == NULL) {
            return cli_usage(c, cli_suggest_without_role(c->cmd), "missing option: --%s %s",
                             c->cmd->opts[i].name, c->cmd->opts[i].value);
        }
    }
    return CLI_OK;
}

/* `rap connect db1 psql -U app`: the other program's options would be read as ours. */
static int program_without_mark(struct cli *c, const char *program)
{
    char next[256];
    (void)snprintf(next, sizeof next, "rap %s %.64s -- %.64s ...", c->cmd->noun, c->operands[0],
                   program);
    return cli_usage(c, next, "the program to run must follow --");
}

/* Common options may stand before the command. Leaves the index of what follows the command. */
static int find_command(struct cli *c, int argc, char **argv, int *ret_next)
{
    int i = 1;
    const char *words[CLI_NAME_WORDS_MAX] = {NULL};
    size_t used = 0;
    for (; i < argc && argv[i][0] == '-' && argv[i][1] != '\0'; i++) {
        if (strcmp(argv[i], "--version") == 0) {
            words[0] = "version";
            break;
        }
        int rc = take_option(c, argc, argv, &i);
        if (rc != CLI_OK) {
            return rc;
        }
    }
    if (i < argc && words[0] == NULL) {
        words[0] = argv[i];
        for (int k = 1; k < CLI_NAME_WORDS_MAX && i + k < argc && argv[i + k][0] != '-'; k++) {
            words[k] = argv[i + k];
        }
    }
    if (words[0] == NULL) {
        *ret_next = argc;
        return CLI_OK;
    }
    c->cmd = cli_alias_parse(words, &used);
    if (c->cmd != NULL) {
        *ret_next = i + (int)used;
        return used == 1 && words[1] != NULL ? cli_check_foreign_operand(c, words[1]) : CLI_OK;
    }
    const char *filter = cli_guess_listing(words[0], words[1]);
    if (filter != NULL) {
        c->cmd = cli_find("ls", NULL);
        c->operands[0] = filter;
        *ret_next = i + 1 + (words[1] != NULL);
        return CLI_OK;
    }
    char *group = cli_alias_group(words[0], words[1], &used);
    const char *after = i + (int)used < argc ? argv[i + (int)used] : "";
    int rc = CLI_OK;
    if (group != NULL && (strcmp(after, "--help") == 0 || strcmp(after, "-h") == 0)) {
        c->cmd = cli_find("help", NULL);
        c->operands[0] = words[0];
        c->operands[1] = words[1];
        *ret_next = argc;
    } else {
        (void)take_common(c); /* for the shape of the message */
        rc = group != NULL ? cli_unknown_subcommand(c, group, words[used])
                           : cli_unknown_noun(c, words[0], words[1], argv + i);
    }
    free(group);
    return rc;
}

/* Of ssh's options, those that are followed by a value. */
#define VALUED_LETTERS "bceilmopBDEFIJLOPQRSwW"

/* The words that argv[i], an option of the other program, consists of. */
static int words_of(int argc, char **argv, int i)
{
    size_t letter = 1 + strcspn(argv[i] + 1, VALUED_LETTERS);
    return argv[i][letter] != '\0' && argv[i][letter + 1] == '\0' && i + 1 < argc ? 2 : 1;
}

/* Takes RAP's own options out of argv[first...], and leaves all other words for scp in c->rest. */
static int parse_scp(struct cli *c, int argc, char **argv, int first)
{
    int kept = first;
    bool only_operands = false;
    for (int i = first; i < argc; i++) {
        only_operands = only_operands || strcmp(argv[i], "--") == 0;
        const bool is_option = !only_operands && argv[i][0] == '-';
        if (is_option && (argv[i][1] == '-' || strcmp(argv[i], "-h") == 0)) {
            int rc = take_option(c, argc, argv, &i);
            if (rc != CLI_OK) {
                return rc;
            }
            continue;
        }
        if (is_option && scp_option_words(argv + i) == 2) {
            argv[kept++] = argv[i++];
        }
        argv[kept++] = argv[i];
    }
    argv[kept] = NULL;
    c->rest = argv + first;
    return take_common(c);
}

/* The arguments of a command that the program lacks are not checked. Only --output and --help have an effect. */
static int parse_missing(struct cli *c, int argc, char **argv, int first)
{
    for (int i = first; i < argc && strcmp(argv[i], "--") != 0; i++) {
        const char *arg = argv[i];
        const bool is_help = strcmp(arg, "-h") == 0 || strcmp(arg, "--help") == 0;
        const bool is_output = strncmp(arg, "--output=", strlen("--output=")) == 0 ||
                               (i + 1 < argc &&
                                (strcmp(arg, "-o") == 0 || strcmp(arg, "--output") == 0));
        const int rc = is_help || is_output ? take_option(c, argc, argv, &i) : CLI_OK;
        if (rc != CLI_OK) {
            return rc;
        }
    }
    return take_common(c);
}

static int parse(struct cli *c, int argc, char **argv)
{
    int i = argc;
    int passed =
        0; /* options for the other program; they gather at the front, and then stand after the operand */
    int rc = find_command(c, argc, argv, &i);
    if (rc != CLI_OK) {
        return rc;
    }
    size_t operand_count = (size_t)(c->operands[0] != NULL) + (size_t)(c->operands[1] != NULL);
    bool only_operands = false;
    if (c->cmd == NULL) {
        if (cli_get(c, "help") == NULL) {
            cli_help_short(c->err, c->ops);
            return CLI_USAGE;
        }
        c->cmd = cli_find("help", NULL);
        return CLI_OK;
    }
    if (cli_command_lacks(c->ops, c->cmd) != 0) {
        return parse_missing(c, argc, argv, i);
    }
    if (c->cmd->run == cli_run_scp) {
        return parse_scp(c, argc, argv, i);
    }
    const int first = i;
    for (; i < argc; i++) {
        const char *arg = argv[i];
        if (!only_operands && strcmp(arg, "--") == 0 && operand_count > 0 &&
            (c->cmd->flags & CLI_CLIENT) != 0) {
            c->rest = argv + i + 1;
            break;
        }
        if (!only_operands && strcmp(arg, "--") == 0) {
            only_operands = true;
        } else if (!only_operands && (c->cmd->flags & CLI_REST) != 0 && arg[0] == '-' &&
                   arg[1] != '\0' && strchr("-h", arg[1]) == NULL) {
            int words = words_of(argc, argv, i);
            memmove(argv + first + passed, argv + i, (size_t)words * sizeof *argv);
            passed += words;
            i += words - 1;
        } else if (!only_operands && arg[0] == '-' && arg[1] != '\0') {
            rc = take_option(c, argc, argv, &i);
            if (rc != CLI_OK) {
                return rc;
            }
        } else if (!only_operands && operand_count > 0 && (c->cmd->flags & CLI_CLIENT) != 0 &&
                   strchr(c->cmd->operands, ' ') == NULL) {
            return program_without_mark(c, arg);
        } else if ((c->cmd->flags & CLI_MORE) != 0 && is_more(c->cmd, operand_count)) {
            if (c->more_count == CLI_MORE_MAX) {
                return cli_usage(c, NULL, "too many arguments (the limit is %d)", CLI_MORE_MAX + 1);
            }
            c->more[c->more_count++] = arg;
        } else if (operand_count == CLI_OPERANDS_MAX) {
            return cli_usage(c, NULL, "too many arguments");
        } else {
            c->operands[operand_count++] = arg;
            if ((c->cmd->flags & CLI_REST) != 0) {
                c->rest = argv + i + 1 - passed;
                memmove(c->rest, argv + first, (size_t)passed * sizeof *argv);
                break;
            }
        }
    }
    rc = take_common(c);
    if (rc == CLI_OK && cli_get(c, "help") == NULL) {
        rc = check_given(c, operand_count);
        rc = rc == CLI_OK ? cli_forms_select(c) : rc;
    }
    return rc;
}

static bool wants_colour(FILE *out)
{
    const char *term = getenv("TERM");
    const char *no_colour = getenv("NO_COLOR");
    return os_terminal_enable_escapes(out) && (no_colour == NULL || no_colour[0] == '\0') &&
           (term == NULL || strcmp(term, "dumb") != 0);
}

/* Said before anything is made in a directory where no daemon could listen. */
static int check_data_dir(struct cli *c)
{
    static const char *const without[][2] = {
        {"help"}, {"version"}, {"completion"}, {"authority", "verify"}, {"fault", "check"}};
    for (size_t i = 0; i < ARRAY_SIZE(without); i++) {
        if (c->cmd == cli_find(without[i][0], without[i][1])) {
            return CLI_OK;
        }
    }
    char *path = path_join(c->data_dir, "rap.sock");
    const size_t len = strlen(path);
    int rc = CLI_OK;
    if (len > SOCKET_PATH_MAX_BYTES) {
        rc = cli_usage(
            c, "use a shorter --data-dir, or change to that directory and use `--data-dir .`",
            "socket path %s is %zu bytes longer than the limit of %d bytes", path,
            len - SOCKET_PATH_MAX_BYTES, SOCKET_PATH_MAX_BYTES);
    }
    free(path);
    return rc;
}

/* Whether the command can wait for a long time without writing, and is useless after its output pipe is closed. */
static bool serves_its_output(const struct cli *c)
{
    if (c->cmd->run == cli_run_connect) {
        return cli_get(c, "stdio") != NULL || c->rest != NULL;
    }
    return c->cmd->run == cli_run_ssh || cli_get(c, "follow") != NULL;
}

int cli_main_on(int argc, char **argv, const struct cli_ops *ops, FILE *in, FILE *out, FILE *err)
{
    struct cli c = {.ops = ops, .in = in, .out = out, .err = err};
    c.colour = wants_colour(out);
    c.columns = os_terminal_size(out).columns;
    if (argc > 2 && strcmp(argv[1], "completion") == 0 && strcmp(argv[2], "values") == 0) {
        return cli_complete(&c, argc - 3, argv + 3);
    }
    int rc = parse(&c, argc, argv);
    if (rc == CLI_OK) {
        if (cli_get(&c, "help") != NULL && c.cmd->run != cli_run_help) {
            cli_help_command(&c, c.cmd);
        } else {
            if (out == stdout && serves_its_output(&c)) {
                consumer_watch();
            }
            if (OS_HAS_TUN && c.cmd->run != cli_run_disconnect && c.cmd->run != cli_run_logout) {
                keep_start_missed();
            }
            rc = check_data_dir(&c);
            rc = rc == CLI_OK && (c.cmd->flags & CLI_OFFLINE) == 0 ? remote_open(&c) : rc;
            rc = rc == CLI_OK ? cli_forms_run(&c) : rc;
            remote_close(&c);
        }
    }
    buf_wipe(&c.passphrase);
    buf_wipe(&c.typed_phrase);
    if (fflush(out) != 0 || ferror(out)) {
        rc = rc != CLI_OK ? rc
                          : cli_fail(&c, -ERR_IO, "check the file or pipe that receives the output",
                                     "cannot write to standard output");
    }
    fflush(err);
    return rc;
}

int cli_main(int argc, char **argv, const struct cli_ops *ops)
{
    if (argc > 1 && strcmp(argv[1], CLUSTER_QUERY_COMMAND) == 0) {
        return cluster_query_main(argc, argv, ops);
    }
    char **ssh_argv = scp_transport_argv(argc, argv);
    int rc = ssh_argv != NULL ? cli_main_on(argc + 1, ssh_argv, ops, stdin, stdout, stderr)
                              : cli_main_on(argc, argv, ops, stdin, stdout, stderr);
    free(ssh_argv);
    return rc;
}

int cli_as(int argc, char **argv, const struct cli_ops *ops,
           int (*run)(struct cli *c, const char *arg), const char *arg)
{
    struct cli c = {.ops = ops, .in = stdin, .out = stdout, .err = stderr};
    int rc = parse(&c, argc, argv);
    rc = rc == CLI_OK ? run(&c, arg) : rc;
    remote_close(&c);
    return rc;
}
