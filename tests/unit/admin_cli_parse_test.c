/* The command line without a daemon: parsing, help, generated files, and the commands that work on
 * the host itself. */
#include "admin/cli/cli_features.h"
#include "lib/run_cli.h"

#include "json/json.h"
#include "admin/cli/out.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/token.h"

#include <setjmp.h>
#include <unistd.h>

#include <cmocka.h>

static struct cli_outcome o;
static struct cli_init last_init;
static struct cli_run last_run;
static struct cli_join last_join;
static char seen[512];
static int op_rc;
static bool op_pending;

static int fake_init(const struct cli_init *in, struct cli_init_result *ret, struct errmsg *em)
{
    last_init = *in;
    (void)snprintf(seen, sizeof seen, "%s|%s|%s|%s|%s|%s", in->data_dir, in->cluster, in->listen,
                   in->name == NULL ? "-" : in->name, in->owner_dir == NULL ? "-" : in->owner_dir,
                   in->passphrase == NULL ? "-" : in->passphrase);
    ret->cluster_id.b[0] = 1;
    ret->node_id.b[0] = 2;
    (void)snprintf(ret->root_fingerprint, sizeof ret->root_fingerprint, "ffff");
    (void)snprintf(ret->owner_dir, sizeof ret->owner_dir, "/own");
    return op_rc == 0 ? 0 : errmsg_set(em, op_rc, "told why");
}

static int fake_run(const struct cli_run *in, struct errmsg *em)
{
    last_run = *in;
    return op_rc == 0 ? 0 : errmsg_set(em, op_rc, "told why");
}

static int fake_join(const struct cli_join *in, bool *ret_pending, struct uuid *ret_node_id,
                     struct errmsg *em)
{
    static char listen[64];
    (void)snprintf(listen, sizeof listen, "%s", in->listen);
    last_join = *in;
    last_join.listen = listen; /* the caller's text ends with the command */
    (void)snprintf(seen, sizeof seen, "%.*s", (int)in->token_len, in->token);
    in->progress(in->data, CLI_JOIN_CONNECTING, "", "", "h:1");
    in->progress(in->data, CLI_JOIN_SUBMITTED, "0123456789abcdef0123", "jid", NULL);
    in->progress(in->data, CLI_JOIN_PENDING, "", "", NULL);
    in->progress(in->data, CLI_JOIN_PENDING, "", "", NULL);
    *ret_pending = op_pending;
    ret_node_id->b[0] = op_pending ? 0 : 7;
    return op_rc == 0 ? 0 : errmsg_set(em, op_rc, "told why");
}

static int fake_migrate(const struct cli_migrate *in, struct cli_migrated *ret, struct errmsg *em)
{
    (void)snprintf(seen, sizeof seen, "%s %s %d", in->dsn, in->role, in->dry_run);
    *ret = (struct cli_migrated){.from = 0, .to = 1, .role_made = true};
    return op_rc == 0 ? 0 : errmsg_set(em, op_rc, "told why");
}

/* What a look at the ways finds. */
static struct cli_check found[4];

static void fake_doctor(const struct cli_doctor *in)
{
    assert_true(in->ways_only && in->token != NULL);
    for (size_t i = 0; i < ARRAY_SIZE(found) && found[i].check != NULL; i++) {
        in->found(in->data, &found[i]);
    }
}

static const struct cli_ops ops = {.host_commands = cli_host_commands,
                                   .init = fake_init,
                                   .run = fake_run,
                                   .join = fake_join,
                                   .migrate = fake_migrate,
                                   .doctor = fake_doctor};

static int setup(void **state)
{
    (void)state;
    o = (struct cli_outcome){0};
    op_rc = 0;
    op_pending = false;
    seen[0] = '\0';
    unsetenv("RAP_DATA_DIR");
    unsetenv("RAP_OUTPUT");
    unsetenv("RAP_TIMEOUT");
    unsetenv("RAP_OWNER_PASSPHRASE");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    run_cli_free(&o);
    return 0;
}

static int rap_in(const char *input, const char *words)
{
    run_cli_free(&o);
    o = run_cli(&ops, input, words);
    return o.code;
}

static int rap(const char *words)
{
    return rap_in(NULL, words);
}

static void contains(const char *text, const char *what)
{
    if (strstr(text, what) == NULL) {
        fail_msg("\"%s\" is not in:\n%s", what, text);
    }
}

static void test_usage_errors_exit_2_and_say_what_next(void **state)
{
    static const struct {
        const char *words, *says;
    } cases[] = {
        {"frobnicate", "rap help"},
        {"nod", "did you mean `rap node`?"},
        {"statsu", "did you mean `rap status`?"},
        {"node lst", "did you mean `rap node list`?"},
        {"list nodes", "did you mean `rap node list`?"},
        {"rename web-01", "did you mean `rap node set`"},
        {"auth list", "did you mean `rap authority`?"},
        {"node", "list, count, show, services, revoke, remove, ping"},
        {"node frobnicate", "one of: list"},
        {"node show", "missing argument: N"},
        {"node show a b", "too many arguments"},
        {"connect db1 psql -U app", "rap connect db1 -- psql"},
        {"node verify a", "missing argument: N CAPABILITY"},
        {"node revoke a", "missing option: --reason TEXT"},
        {"node list --limt 3", "did you mean --limit?"},
        {"node list --frobnicate", "rap help node list"},
        {"node list -x", "unknown option -x"},
        {"node list --limit", "--limit needs a value"},
        {"resource create db --allow-local --node a1", "--allow-local needs a value: on|off"},
        {"node list --limit 1 --limit 2", "--limit is given more than once"},
        {"node list --stale=true", "--stale takes no value"},
        {"node list --dry-run", "unknown option --dry-run"},
        {"node set a --name b --stale", "unknown option --stale"},
        {"node list -o yaml", "-o json"},
        {"node list --timeout soon", "invalid timeout"},
        {"--stale node list", "unknown option --stale"},
        {"token create --uses 0", "expected a positive integer"},
        {"token create --uses 1x", "expected a positive integer"},
        {"token create --ttl 1", "expected a duration"},
        {"token create --ttl 31d", "between 1s and 30d"},
        {"init --cluster c", "missing option: --listen"},
        {"agent run --log-level loud", "--log-level"},
        {"agent run --heartbeat 2h", "between 1ms and 1h"},
        {"status extra", "takes no arguments"},
        {"completion tcsh", "bash, zsh, fish or powershell"},
        {"join --listen 1.2.3.4:5", "missing argument: TOKEN"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        if (rap(cases[i].words) != CLI_USAGE || strstr(o.err, cases[i].says) == NULL) {
            fail_msg("rap %s: %d\n%s", cases[i].words, o.code, o.err);
        }
        assert_string_equal(o.out, "");
    }
    assert_int_equal(rap("node lst -o json"), CLI_USAGE);
    assert_int_equal(rap("-o json node lst"), CLI_USAGE);
    contains(o.err, "\"code\": \"usage\"");
}

static void test_help_keeps_within_the_terminal(void **state)
{
    (void)state;
    assert_int_equal(rap("help split begin"), 0);
    const char *line = strstr(o.out, "Create the new cluster first");
    assert_non_null(line);
    while (*line != '\n') { /* to the end of the paragraph */
        size_t len = strcspn(line, "\n");
        assert_in_range(len, 1, 96);
        assert_int_not_equal(line[len - 1], ' ');
        line += len + 1;
    }
    contains(o.out, "docs/operate/multiple-clusters.md"); /* nothing is lost at the end of a line */
}

static void test_no_arguments_shows_help_as_an_error(void **state)
{
    (void)state;
    assert_int_equal(rap(""), CLI_USAGE);
    contains(o.err, "First time: rap init");
    assert_int_equal(rap("--help"), 0);
    contains(o.out, "All commands: rap help all");
    unsigned lines = 0;
    for (const char *p = o.out; (p = strchr(p, '\n')) != NULL; p++) {
        lines++;
    }
    assert_in_range(lines, 10, 40);
    assert_string_equal(o.err, "");
    assert_int_equal(rap("help all"), 0);
    contains(o.out, "Everyday commands:");
}

static void test_help_for_each_command(void **state)
{
    (void)state;
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        char words[128];
        (void)snprintf(words, sizeof words, "%s%s%s --help", cmd->noun,
                       cmd->verb == NULL ? "" : " ", cmd->verb == NULL ? "" : cmd->verb);
        assert_int_equal(rap(words), 0);
        contains(o.out, cmd->run == cli_run_help ? "rap" : cmd->summary);
    }
    assert_int_equal(rap("help node"), 0);
    contains(o.out, "rap node revoke");
    assert_int_equal(rap("node --help"), 0);
    contains(o.out, "rap node revoke");
    assert_int_equal(rap("help nodde"), CLI_USAGE);
    assert_int_equal(rap("help node role add"), 0);
    contains(o.out, "relay-node                 forwards for nodes that cannot reach each other\n");
}

/* Options before the command, --name=value, "--", and environment below options. */
static void test_ways_to_write_options(void **state)
{
    (void)state;
    assert_int_equal(setenv("RAP_DATA_DIR", "/env", 1), 0);
    assert_int_equal(setenv("RAP_OUTPUT", "json", 1), 0);
    assert_int_equal(rap("init --cluster=c --listen 1.2.3.4:5"), 0);
    assert_string_equal(seen, "/env|c|1.2.3.4:5|-|-|-");
    contains(o.out, "{");
    assert_int_equal(rap("--data-dir /flag -o table init --listen=1.2.3.4:5 --cluster c --name n"),
                     0);
    assert_string_equal(seen, "/flag|c|1.2.3.4:5|n|-|-");
    contains(o.out,
             "Move the root key offline, because it gives full control of the cluster: /own");
    assert_int_equal(setenv("RAP_OUTPUT", "xml", 1), 0);
    assert_int_equal(rap("version"), CLI_USAGE);
    unsetenv("RAP_OUTPUT");
    unsetenv("RAP_DATA_DIR");
    assert_int_equal(rap("init --cluster c --listen 1.2.3.4:5 --"), 0);
    assert_string_equal(seen, "/var/lib/rap|c|1.2.3.4:5|-|-|-");
    assert_int_equal(rap("init --cluster c --listen 1.2.3.4:5 --api 1.2.3.4:6 --data-dir /d"), 0);
    contains(o.out, "rap agent run --data-dir /d --api 1.2.3.4:6\n");
    assert_int_equal(rap("init --cluster c --listen 1.2.3.4:5 --api host --data-dir /d"),
                     CLI_USAGE);
    assert_int_equal(rap("version --"), 0);
    assert_int_equal(rap("version -- --help"), CLI_USAGE);
}

static void test_init_prints_the_promised_json(void **state)
{
    struct buf doc;
    struct errmsg em = ERRMSG_INIT;
    char text[64];
    (void)state;
    assert_int_equal(setenv("RAP_OWNER_PASSPHRASE", "pass phrase", 1), 0);
    assert_int_equal(
        rap("init --cluster c --listen 1.2.3.4:5 --owner-dir /o --data-dir /d -o json"), 0);
    assert_string_equal(seen, "/d|c|1.2.3.4:5|-|/o|pass phrase");
    buf_init(&doc, 8192);
    assert_int_equal(json_to_doc(blob_str(o.out), &doc, &em), 0);
    mp_find_str(buf_blob(&doc), "cluster_id", text, sizeof text);
    assert_string_equal(text, "01000000-0000-0000-0000-000000000000");
    mp_find_str(buf_blob(&doc), "node_id", text, sizeof text);
    assert_string_equal(text, "02000000-0000-0000-0000-000000000000");
    mp_find_str(buf_blob(&doc), "owner_dir", text, sizeof text);
    assert_string_equal(text, "/own");
    contains(o.out, "\"rap agent run --data-dir /d\"");
    buf_fini(&doc);
    op_rc = -ERR_EXISTS;
    assert_int_equal(rap("init --cluster c --listen 1.2.3.4:5"), CLI_CONFLICT);
    contains(o.err, "told why");
    op_rc = -ERR_BUSY; /* a daemon holds the data directory */
    assert_int_equal(rap("init --cluster c --listen 1.2.3.4:5"), CLI_CONFLICT);
    contains(o.err, "told why");
}

static int init_with(const char *path, struct blob content)
{
    char words[128];
    assert_int_equal(file_write_atomic(path, content, 0600, NULL), 0);
    (void)snprintf(words, sizeof words, "init --cluster c --listen 1:2 --passphrase-file %s", path);
    return rap(words);
}

static void test_passphrase_comes_from_a_file_however_it_was_saved(void **state)
{
    static const struct blob files[] = {
        {(const uint8_t *)"from file\n", 10},
        {(const uint8_t *)"\xef\xbb\xbf"
                          "from file\r\n",
         14},
        {(const uint8_t *)"\xff\xfe"
                          "f\0r\0o\0m\0 \0f\0i\0l\0e\0",
         20},
        {(const uint8_t *)"\n\"from file\"\n\n", 14},
    };
    char path[] = "/tmp/rap-pass-XXXXXX";
    (void)state;
    close(mkstemp(path));
    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        assert_int_equal(init_with(path, files[i]), 0);
        assert_string_equal(strrchr(seen, '|'), "|from file");
    }
    assert_int_equal(rap_in("from file\n", "init --cluster c --listen 1:2 --passphrase-file -"), 0);
    assert_string_equal(strrchr(seen, '|'), "|from file");
    assert_int_equal(setenv("RAP_OWNER_PASSPHRASE", " \"from file\"", 1), 0);
    assert_int_equal(rap("init --cluster c --listen 1:2"), 0);
    assert_string_equal(strrchr(seen, '|'), "|from file");
    unlink(path);
}

static void test_a_passphrase_that_is_none_makes_no_unprotected_key(void **state)
{
    char path[] = "/tmp/rap-pass-XXXXXX";
    char words[128];
    (void)state;
    close(mkstemp(path));
    seen[0] = '\0';
    assert_int_equal(init_with(path, blob_str("")), CLI_USAGE);
    contains(o.err, "the value is empty");
    contains(o.err, "omit both --passphrase-file and RAP_OWNER_PASSPHRASE");
    assert_int_equal(init_with(path, blob_str("\"\"\n")), CLI_USAGE);
    assert_int_equal(init_with(path, blob_str("gr\xfc\xdf")), CLI_USAGE);
    contains(o.err, "line 1 is not UTF-8");
    unlink(path);
    (void)snprintf(words, sizeof words, "init --cluster c --listen 1:2 --passphrase-file %s", path);
    assert_int_equal(rap(words), CLI_NOT_FOUND);
    contains(o.err, "no such file: /tmp/rap-pass-");
    assert_int_equal(setenv("RAP_OWNER_PASSPHRASE", "", 1), 0);
    assert_int_equal(rap("init --cluster c --listen 1:2"), CLI_USAGE);
    contains(o.err, "RAP_OWNER_PASSPHRASE cannot be used: the value is empty");
    assert_string_equal(seen, ""); /* not even tried */
}

static void test_a_data_directory_too_long_for_its_socket_is_refused_at_once(void **state)
{
    static const char *const commands[] = {"init --cluster c --listen 1.2.3.4:5", "agent run",
                                           "status", "join --token-file /nowhere --listen 1:2"};
    char words[256];
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        seen[0] = '\0';
        (void)snprintf(words, sizeof words, "%s --data-dir /%0100d", commands[i], 0);
        assert_int_equal(rap(words), CLI_USAGE);
        contains(o.err, "is 3 bytes longer than the limit of 107 bytes");
        contains(o.err, "--data-dir .");
        assert_string_equal(seen, ""); /* nothing was made */
    }
    (void)snprintf(words, sizeof words, "version --data-dir /%0100d", 0);
    assert_int_equal(rap(words), 0);
    (void)snprintf(words, sizeof words, "agent run --data-dir /%097d", 0);
    assert_int_equal(rap(words), 0);
}

static void test_agent_run_passes_its_intervals(void **state)
{
    (void)state;
    assert_int_equal(rap("agent run --heartbeat 20ms --election 1s --agent-heartbeat 2s"), 0);
    assert_int_equal(last_run.heartbeat_ms, 20);
    assert_int_equal(last_run.election_ms, 1000);
    assert_int_equal(last_run.agent_heartbeat_ms, 2000);
    assert_int_equal(rap("agent run"), 0);
    assert_int_equal(last_run.heartbeat_ms, 0);
    op_rc = -ERR_NOT_FOUND;
    assert_int_equal(rap("agent run"), CLI_NOT_FOUND);
    contains(o.err, "rap join");
}

/* A token with known parts, as text. */
static void make_token(char out[TOKEN_TEXT_MAX])
{
    struct join_token t = {.addresses = "h:1"};
    struct buf text;
    t.cluster_id.b[0] = 9;
    buf_init(&text, TOKEN_TEXT_MAX);
    token_format(&t, &text);
    (void)snprintf(out, TOKEN_TEXT_MAX, "%s", buf_cstr(&text));
    buf_fini(&text);
}

static void test_join_reads_the_token_and_reports(void **state)
{
    char token[TOKEN_TEXT_MAX], input[TOKEN_TEXT_MAX + 8];
    (void)state;
    make_token(token);
    (void)snprintf(input, sizeof input, " %s \n", token);
    assert_int_equal(
        rap_in(input, "join --token-file - --listen 1.2.3.4:5 --role a --role b -o json"), 0);
    contains(seen, token);
    assert_true(last_join.wait);
    assert_int_equal(last_join.timeout_ms, 0); /* a person decides: no 60 s here */
    contains(o.out, "\"state\": \"approved\"");
    contains(o.out, "\"join_id\": \"jid\"");
    contains(o.out, "\"fingerprint\": \"0123456789abcdef0123\"");
    contains(o.out, "\"cluster_id\": \"09000000-0000-0000-0000-000000000000\"");
    contains(o.err, "rap node approve jid --fingerprint 0123456789abcdef\n");
    char *first = strstr(o.err, "waiting for approval");
    assert_non_null(first);
    assert_null(strstr(first + 1, "waiting for approval"));
    assert_null(strstr(o.err, token));

    /* As `rap token create` has it pasted. */
    (void)snprintf(input, sizeof input, "join %s", token);
    assert_int_equal(rap(input), 0);
    contains(seen, token);
    assert_string_equal(last_join.listen, "[::]:7400");
    (void)snprintf(input, sizeof input, " %s \n", token);

    op_pending = true;
    assert_int_equal(
        rap_in(input, "join --token-file - --listen 1:2 --no-wait --timeout 3s -o json"), 0);
    assert_false(last_join.wait);
    assert_int_equal(last_join.timeout_ms, 3000);
    contains(o.out, "\"state\": \"pending\"");
    contains(o.out, "\"node_id\": null");
}

static void test_join_failures_have_their_codes(void **state)
{
    static const struct {
        int rc, code;
        const char *says;
    } cases[] = {
        {-ERR_TIMEOUT, CLI_TIMED_OUT, "run the same command again"},
        {-ERR_TOKEN_USED, CLI_DENIED, "new token"},
        {-ERR_REJECTED, CLI_DENIED, "administrator"},
        {-ERR_NAME_TAKEN, CLI_CONFLICT, "--name"},
        {-ERR_EXISTS, CLI_CONFLICT, "rap agent run"},
        {-ERR_UNREACHABLE, CLI_UNREACHABLE, "UDP"},
    };
    char token[TOKEN_TEXT_MAX];
    (void)state;
    make_token(token);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        op_rc = cases[i].rc;
        assert_int_equal(rap_in(token, "join --token-file - --listen 1:2"), cases[i].code);
        contains(o.err, cases[i].says);
        assert_int_equal(rap_in(token, "join --token-file - --listen 1:2 -o json"), cases[i].code);
        contains(o.err, err_slug(cases[i].rc));
    }
    seen[0] = '\0';
    assert_int_equal(rap_in("rapj1_nonsense", "join --token-file - --listen 1:2"), CLI_FAILED);
    assert_int_equal(rap("join --token-file /nowhere/t --listen 1:2"), CLI_NOT_FOUND);
    assert_string_equal(seen, ""); /* not even tried */
}

static void find_on_the_way(size_t i, const char *check, enum cli_check_result result,
                            const char *text)
{
    found[i] = (struct cli_check){.check = check, .code = "x", .result = result};
    (void)snprintf(found[i].text, sizeof found[i].text, "%s", text);
    (void)snprintf(found[i].next, sizeof found[i].next, "mend the %s", check);
}

static void test_join_names_the_cause_and_not_the_symptom(void **state)
{
    char token[TOKEN_TEXT_MAX];
    (void)state;
    make_token(token);
    op_rc = -ERR_BAD_CERT;
    find_on_the_way(0, "path", CLI_CHECK_FAIL, "a1 is silent");
    assert_int_not_equal(rap_in(token, "join --token-file - --listen 1:2"), 0);
    contains(o.err, "a1 is silent");
    contains(o.err, "mend the path");
    find_on_the_way(1, "path", CLI_CHECK_PASS, "a2 answers"); /* so a1 is not why */
    assert_int_not_equal(rap_in(token, "join --token-file - --listen 1:2"), 0);
    contains(o.err, "told why");
    find_on_the_way(2, "clock", CLI_CHECK_FAIL, "this clock is behind");
    find_on_the_way(3, "identity", CLI_CHECK_FAIL, "expired");
    assert_int_not_equal(rap_in(token, "join --token-file - --listen 1:2"), 0);
    contains(o.err, "this clock is behind");
    op_rc = -ERR_TOKEN_USED; /* an authority decided */
    assert_int_not_equal(rap_in(token, "join --token-file - --listen 1:2"), 0);
    contains(o.err, "told why");
    memset(found, 0, sizeof found);
}

static void test_completions_know_every_command_and_option(void **state)
{
    static const char *const shells[] = {"bash", "zsh", "fish", "powershell"};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(shells); i++) {
        char words[32];
        (void)snprintf(words, sizeof words, "completion %s", shells[i]);
        assert_int_equal(rap(words), 0);
        for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
            if ((cmd->flags & CLI_INTERNAL) != 0) {
                continue;
            }
            const char *word = cmd->verb == NULL ? cmd->noun : cmd->verb;
            contains(o.out, cmd->noun);
            contains(o.out, word + (strchr(word, ' ') == NULL ? 0 : strcspn(word, " ")));
            for (size_t k = 0; cmd->opts[k].name != NULL; k++) {
                contains(o.out,
                         cli_option_is_offered(cmd, &cmd->opts[k], 0) ? cmd->opts[k].name : "");
            }
        }
    }
    assert_int_equal(rap("completion man"), 0);
    contains(o.out, ".TH RAP 1");
    contains(o.out, ".SS rap authority add N\n");
}

/* A shell must be able to read what we generate. */
static void test_bash_completion_completes(void **state)
{
    char path[] = "/tmp/rap-comp-XXXXXX";
    char cmd[1024], line[256] = "";
    (void)state;
    assert_int_equal(rap("completion bash"), 0);
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, o.out, strlen(o.out)), strlen(o.out));
    close(fd);
    (void)snprintf(
        cmd, sizeof cmd,
        "bash -c '. %s; COMP_WORDS=(rap node re); COMP_CWORD=2; _rap; "
        "echo \"${COMPREPLY[@]}\"; COMP_WORDS=(rap token create --us); COMP_CWORD=3; "
        "_rap; echo \"${COMPREPLY[@]}\"; "
        "rap() { [ \"$*\" = \"completion values node show --current=w\" ] && echo web-01 db-1; }; "
        "COMP_WORDS=(rap node show w); COMP_CWORD=3; "
        "_rap; echo \"${COMPREPLY[@]}\"'",
        path);
    FILE *p = popen(cmd, "r");
    assert_non_null(p);
    assert_non_null(fgets(line, sizeof line, p));
    assert_string_equal(line, "revoke remove reject\n");
    assert_non_null(fgets(line, sizeof line, p));
    assert_string_equal(line, "--uses\n");
    assert_non_null(fgets(line, sizeof line, p));
    assert_string_equal(line, "web-01\n"); /* as `rap completion values node show` has it */
    assert_int_equal(pclose(p), 0);
    unlink(path);
}

/* Without a daemon there is nothing from the cluster: not even a complaint. */
static void test_values_are_completed_without_a_daemon(void **state)
{
    static const struct {
        const char *words, *out;
    } cases[] = {
        {"node show", ""},
        {"node group n1", ""},
        {"mesh set --overlay", "on\noff\n"},
        {"mesh set --cut-off-after", "never\n"},
        {"node telemetry n1", "on\noff\n"},
        {"node telemetry --timeout 3s n1", "on\noff\n"},
        {"node show n1", ""},
        {"frobnicate", ""},
        {"", ""},
    };
    (void)state;
    assert_int_equal(setenv("RAP_DATA_DIR", "/nowhere", 1), 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char words[128];
        (void)snprintf(words, sizeof words, "completion values%s%s",
                       cases[i].words[0] == '\0' ? "" : " ", cases[i].words);
        assert_int_equal(rap(words), 0);
        assert_string_equal(o.out, cases[i].out);
        assert_string_equal(o.err, "");
    }
    assert_int_equal(rap("completion values node role add n1"), 0);
    contains(o.out, "relay-node\n");
    assert_int_equal(rap("completion values token create --role"), 0);
    contains(o.out, "relay-node\n");
}

/* A command is found under its name, and none of its options hides a common one. */
static void test_table_is_consistent(void **state)
{
    (void)state;
    for (const struct cli_cmd *a = cli_commands(); a->noun != NULL; a++) {
        assert_true((a->run == NULL) == ((a->flags & CLI_HOST) != 0));
        assert_ptr_equal(cli_find(a->noun, a->verb), a);
        for (size_t i = 0; a->opts[i].name != NULL; i++) {
            for (const struct cli_opt *c = cli_common; c->name != NULL; c++) {
                assert_string_not_equal(a->opts[i].name, c->name);
            }
            for (size_t k = 0; cli_flag_opt(a->flags, k) != NULL; k++) {
                assert_string_not_equal(a->opts[i].name, cli_flag_opt(a->flags, k)->name);
            }
        }
    }
}

static void cell_is(const char *json, enum out_format format, const char *expected)
{
    struct buf doc, out;
    struct errmsg em = ERRMSG_INIT;
    int64_t now;
    char *text = xasprintf("{\"v\":%s}", json);
    buf_init(&doc, 65536);
    buf_init(&out, 4096);
    assert_int_equal(clock_parse("2026-01-31T12:00:00Z", &now), 0);
    assert_int_equal(json_to_doc(blob_str(text), &doc, &em), 0);
    out_cell(mp_find(buf_blob(&doc), "v"), format, now, &out);
    assert_string_equal(buf_cstr(&out), expected);
    buf_fini(&doc);
    buf_fini(&out);
    free(text);
}

static void test_cells(void **state)
{
    (void)state;
    cell_is("null", OUT_TEXT, "-");
    cell_is("\"\"", OUT_TEXT, "-");
    cell_is("true", OUT_TEXT, "yes");
    cell_is("-5", OUT_TEXT, "-5");
    cell_is("[\"a\",\"b\"]", OUT_TEXT, "a,b");
    cell_is("[]", OUT_TEXT, "-");
    cell_is("\"[\\\"a\\\",\\\"b\\\"]\"", OUT_TEXT, "a,b"); /* a list kept as text */
    cell_is("{\"a\":1}", OUT_TEXT, "{\"a\":1}");
    cell_is("\"0123456789abcdef0123\"", OUT_SHORT, "0123456789abcdef");
    cell_is("\"2026-01-31T11:59:30Z\"", OUT_AGE, "30s ago");
    cell_is("\"2026-01-31T12:00:00Z\"", OUT_AGE, "now");
    cell_is("\"2026-01-31T14:00:00Z\"", OUT_AGE, "in 2h");
    cell_is("\"2026-01-01T12:00:00Z\"", OUT_AGE, "30d ago");
    cell_is("\"yesterday\"", OUT_AGE, "yesterday");
    /* What a node calls itself must not drive our terminal. */
    cell_is("\"a\\u001b[2Jb\\u009bc\\td\"", OUT_TEXT, "a?[2Jb?c?d");
    cell_is("\"h\xc3\xa4\"", OUT_TEXT, "h\xc3\xa4");
}

static void test_exit_codes(void **state)
{
    (void)state;
#define CHECK_EXIT_(name, num, slug, text, retry, ...)                                  \
    {                                                                                   \
        int code = err_exit(-ERR_##name);                                            \
        assert_true(code >= CLI_FAILED && code <= CLI_TIMED_OUT);                       \
        if (retry) {                                                                    \
            assert_true(code == CLI_UNREACHABLE || code == CLI_TIMED_OUT);              \
        }                                                                               \
    }
    ERR_TABLE(CHECK_EXIT_)
#undef CHECK_EXIT_
    assert_int_equal(err_exit(-ERR_NO_QUORUM), CLI_UNREACHABLE);
    assert_int_equal(err_exit(-ERR_FINGERPRINT), CLI_CONFLICT);
    assert_int_equal(err_exit(-9999), CLI_FAILED);
}

#define HERE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        HERE(test_usage_errors_exit_2_and_say_what_next),
        HERE(test_help_keeps_within_the_terminal),
        HERE(test_no_arguments_shows_help_as_an_error),
        HERE(test_help_for_each_command),
        HERE(test_ways_to_write_options),
        HERE(test_init_prints_the_promised_json),
        HERE(test_passphrase_comes_from_a_file_however_it_was_saved),
        HERE(test_a_passphrase_that_is_none_makes_no_unprotected_key),
        HERE(test_a_data_directory_too_long_for_its_socket_is_refused_at_once),
        HERE(test_agent_run_passes_its_intervals),
        HERE(test_join_reads_the_token_and_reports),
        HERE(test_join_failures_have_their_codes),
        HERE(test_join_names_the_cause_and_not_the_symptom),
        HERE(test_completions_know_every_command_and_option),
        HERE(test_bash_completion_completes),
        HERE(test_values_are_completed_without_a_daemon),
        HERE(test_table_is_consistent),
        HERE(test_cells),
        HERE(test_exit_codes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
