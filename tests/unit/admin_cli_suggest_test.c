/* A command guessed from the habits of another tool either works or suggests the right command. */
#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_suggest.h"
#include "base/file.h"
#include "base/os/files.h"
#include "client/login/device.h"
#include "lib/cli_fixture.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

/* What the user types, and the command that does the job. */
/* clang-format off */
static const char *const guesses[][2] = {
    /* tsh */
    {"ls", "ls"}, {"scp", "scp"}, {"ssh", "ssh"}, {"login", "login"}, {"status", "status"},
    {"apps ls", "ls apps"}, {"apps", "ls apps"}, {"apps login grafana", "proxy"},
    {"db ls", "ls databases"}, {"db", "ls databases"}, {"db connect orders", "connect NAME -- psql"},
    {"db login orders", "connect NAME -- psql"}, {"play 1234", "session watch"}, {"recordings ls", "session list"},
    {"recordings", "session list"}, {"sessions ls", "session list"}, {"session play 1234", "session watch"},
    {"request create", "access request"}, {"request review 1234", "access approve"}, {"request ls", "access list"},
    {"requests deny 1234", "access deny"}, {"mfa ls", "mfa list"}, {"mfa add", "mfa add"},
    {"latency ssh web1", "ping"},
    /* tctl */
    {"tokens add", "token create"}, {"tokens rm", "token revoke"}, {"users add", "user create"},
    {"users ls", "user list"}, {"users update ana", "user role"}, {"users reset", "user reset"},
    {"nodes add", "token create"}, {"nodes ls", "node list"}, {"bots add ci", "user create NAME --robot"},
    {"bot", "user create NAME --robot"}, {"bots ls", "user list"}, {"lock", "user disable"},
    {"user lock ana", "user disable"}, {"auth rotate", "trust rotate"}, {"sso test", "sso test"},
    {"oidc", "sso list"}, {"oidc add corp", "sso create"}, {"saml", "sso list"}, {"acl ls", "ls"},
    {"get users", "user list"}, {"rm user ana", "user remove"}, {"alerts ack 12", "alert mute"},
    {"inventory list", "ls ssh"}, {"top", "status"}, {"approve 1234", "access approve"},
    {"deny 1234", "access deny"}, {"lease deny 1234", "access deny"}, {"session kill 1234", "session end"},
    /* tailscale */
    {"up", "login"}, {"down", "disconnect"}, {"ping", "ping"}, {"netcheck", "doctor"}, {"ip", "names"},
    {"switch work", "context use"}, {"exit-node list", "ls subnets"}, {"exit-node", "ls subnets"},
    {"file cp a web1:", "scp"}, {"serve 3000", "resource create"}, {"funnel 443", "resource create"},
    {"bugreport", "doctor"}, {"whois", "ls"}, {"nc db1 5432", "connect NAME --stdio"}, {"dns status", "names"},
    {"upgrade", "rollout start"}, {"web", "ui"}, {"acl", "ls"}, {"invite ana", "user create"},
    {"authkey", "token create"}, {"machines", "ls ssh"}, {"2fa", "mfa add"}, {"2fa ls", "mfa list"},
    /* kubectl */
    {"get nodes", "node list"}, {"get pods", "workload list"}, {"get services", "ls"},
    {"get events", "audit list"}, {"get namespaces", "organization list"}, {"describe", "ls --wide"},
    {"describe node n1", "node show"}, {"describe user ana", "user show"},
    {"describe resource db1", "ls --wide"}, {"node describe n1", "node show"},
    {"create token", "token create"}, {"delete grant 12", "grant delete"}, {"edit resource db1", "resource set"},
    {"logs", "doctor"}, {"exec web1", "ssh"}, {"cp a web1:", "scp"},
    {"port-forward db1", "connect"}, {"cordon n1", "node disable"}, {"node drain n1", "node disable"},
    {"uncordon n1", "node enable"}, {"cluster-info", "status"}, {"auth can-i", "ls"},
    {"config use-context work", "context use"}, {"config get-contexts", "context list"},
    {"rollout undo", "rollout back"}, {"rollout status", "rollout show"}, {"rollout history", "rollout list"},
    /* netbird and wg */
    {"routes", "route list"}, {"routes add", "subnet create"}, {"networks list", "subnet list"},
    {"networks select office", "connect"}, {"peers", "peer list"}, {"policy", "ls"},
    {"policies add", "grant create"}, {"setup-keys create", "token create"}, {"service start", "login"},
    {"debug bundle", "doctor"}, {"profile list", "context list"}, {"show", "status"},
    {"showconf", "status"}, {"wireguard", "device wireguard add"}, {"vpn up office", "connect"},
    {"vpn down office", "disconnect"}, {"leave", "logout"},
    /* words of summaries, and spelling mistakes */
    {"throughput", "node ping"}, {"node throughput", "node ping"}, {"keyless", "ssh-server on"},
    {"request", "access request"}, {"statsu", "status"}, {"user lst", "user list"},
};

/* What a user who is logged in types, and the command or option that the answer must name. */
static const char *const user_guesses[][2] = {
    {"db connect shop", "`rap connect NAME -- psql`"}, {"db login shop --db-user app", "psql -U ROLE"},
    {"db status", "`rap ls databases`"}, {"db logout", "`rap logout`"}, {"db env", "`rap connect NAME -- PROGRAM`"},
    {"apps login wiki", "`rap proxy`"}, {"apps show wiki", "`rap ls apps`"}, {"kube login k1", "`rap kubeconfig --merge`"},
    {"kube exec pod", "`rap connect NAME -- kubectl`"}, {"proxy db --tunnel shop", "`rap connect NAME --port N`"},
    {"proxy ssh web1", "`rap ssh-config`"}, {"proxy aws", "cloud credentials"}, {"request create", "`rap access request`"},
    {"request search", "`rap access eligible`"}, {"request drop", "`rap access cancel`"}, {"request", "`rap access list`"},
    {"request review 12", "`rap access approve`"}, {"access request web1 --roles dba", "--login ACCOUNT"},
    {"config", "`rap ssh-config`"}, {"puttyconfig web1", "`rap ssh-config`"}, {"vnet", "`rap names`"},
    {"gcloud compute", "cloud credentials"}, {"device enroll", "`rap login`"}, {"sessions join 12", "`rap ssh`"},
    {"login --proxy=example.com", "`rap login https://HOST:PORT`"}, {"login --auth=corp", "--provider"},
    {"ls --cluster prod", "--context"}, {"ls --query x", "`rap ls ssh env=prod`"}, {"ssh", "`rap ls ssh`"},
    {"ssh --login root web1", "deploy@web1"}, {"logout --all", "--context"}, {"mfa add --type TOTP", "`rap mfa add password`"},
    {"up", "`rap login`"}, {"up --exit-node=berlin", "`rap connect NAME`"}, {"set --accept-routes", "`rap connect NAME`"},
    {"set", "`rap connect NAME`"}, {"down", "`rap disconnect`"}, {"ip -4", "`rap names`"}, {"switch --list", "`rap context list`"},
    {"netcheck", "`rap doctor`"}, {"exit-node suggest", "`rap ls subnets`"}, {"configure kubeconfig k1", "`rap kubeconfig --merge`"},
    {"drive share docs", "`rap scp`"}, {"file get .", "`rap scp`"}, {"update", "`rap version`"}, {"metrics print", "`rap status`"},
    {"lock status", "`rap status`"}, {"status --peers", "`rap ls`"}, {"whois 100.64.0.1", "`rap ls`"}, {"logs", "`rap doctor`"},
    {"join " NODE_ID, "`rap ssh`"}, {"node approve 12", "`rap access approve ID`"}, {"connect", "`rap ls`"},
    {"headless approve 12", "enter its code in the web console"},
};
/* clang-format on */

/* The command line only checks that the file of a login exists. */
static void set_logged_in(bool logged_in)
{
    char dir[DEVICE_PATH_MAX];
    assert_int_equal(device_dir(dir, NULL), 0);
    char *key = xasprintf("%s/" CLUSTER_ID ".key", dir);
    assert_int_equal(logged_in ? file_write_atomic(key, blob_str(""), 0600, NULL) : unlink(key), 0);
    free(key);
}

/* Resolves the first words as the command line does. */
static const struct cli_cmd *resolve(const char *words)
{
    char *copy = xstrdup(words), *rest = NULL;
    const char *first[CLI_NAME_WORDS_MAX];
    size_t used;
    for (size_t i = 0; i < CLI_NAME_WORDS_MAX; i++) {
        first[i] = strtok_r(i == 0 ? copy : NULL, " ", &rest);
    }
    const struct cli_cmd *cmd = cli_alias_parse(first, &used);
    free(copy);
    return cmd;
}

static void test_a_guess_works_or_suggests_the_right_command_first(void **state)
{
    size_t wrong = 0;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(guesses); i++) {
        const char *typed = guesses[i][0], *meant = guesses[i][1];
        assert_non_null(resolve(meant));
        if (resolve(typed) != NULL) {
            assert_ptr_equal(resolve(typed), resolve(meant));
            continue;
        }
        char *question = xasprintf("did you mean `rap %s`", meant);
        if (rap(typed) != CLI_USAGE || strstr(o.err, question) == NULL) {
            print_error("`rap %s` should suggest `rap %s`:\n%s", typed, meant, o.err);
            wrong++;
        }
        free(question);
    }
    assert_int_equal(wrong, 0);
}

static void test_every_suggested_command_exists_with_its_options(void **state)
{
    (void)state;
    for (const struct cli_habit *habit = cli_habits; habit->typed != NULL; habit++) {
        for (size_t i = 0; i < CLI_SUGGESTIONS_MAX && habit->commands[i] != NULL; i++) {
            char *words = xasprintf("--help %s", habit->commands[i]);
            if (resolve(habit->commands[i]) == NULL || rap(words) != CLI_OK) {
                fail_msg("`rap %s` is not a command", habit->commands[i]);
            }
            free(words);
        }
    }
}

static void test_every_habit_suggests_its_own_row(void **state)
{
    (void)state;
    for (const struct cli_habit *habit = cli_habits; habit->typed != NULL; habit++) {
        char *copy = xstrdup(habit->typed), *rest = NULL;
        char *question = xasprintf("did you mean `rap %s`", habit->commands[0]);
        for (const char *typed = strtok_r(copy, "|", &rest); typed != NULL;
             typed = strtok_r(NULL, "|", &rest)) {
            if (rap(typed) != CLI_USAGE || strstr(o.err, question) == NULL) {
                fail_msg("a command or an earlier row hides the habit \"%s\"", typed);
            }
        }
        free(question);
        free(copy);
    }
}

static bool names_command_with_role(const char *text)
{
    static const char *const nouns[] = {"`rap node",  "`rap resource", "`rap subnet",
                                        "`rap audit", "`rap cluster",  "`rap config",
                                        "`rap join"};
    bool found = false;
    for (size_t i = 0; i < ARRAY_SIZE(nouns); i++) {
        found = found || strstr(text, nouns[i]) != NULL;
    }
    return found;
}

static void test_a_user_is_pointed_to_commands_that_need_no_role(void **state)
{
    size_t wrong = 0;
    (void)state;
    set_logged_in(true);
    for (size_t i = 0; i < ARRAY_SIZE(user_guesses); i++) {
        const char *typed = user_guesses[i][0], *meant = user_guesses[i][1];
        if (rap(typed) != CLI_USAGE || strstr(o.err, meant) == NULL ||
            names_command_with_role(o.err)) {
            print_error("`rap %s` should name %s:\n%s", typed, meant, o.err);
            wrong++;
        }
    }
    assert_int_equal(rap("play 12"), CLI_USAGE);
    contains(o.err, "`rap session watch`? That needs an administrator role");
    assert_string_equal(cli_guess_listing("hosts", NULL), "ssh");
    assert_string_equal(cli_guess_listing("exit-node", "list"), "subnets");
    set_logged_in(false);
    assert_null(cli_guess_listing("hosts", NULL));
    assert_int_equal(wrong, 0);
}

static void expect_commands_in(const char *text)
{
    for (const char *p = strstr(text, "`rap "); p != NULL; p = strstr(p + 1, "`rap ")) {
        const char *command = p + strlen("`rap ");
        const bool is_help = strncmp(command, "help ", strlen("help ")) == 0;
        char *words = xasprintf("%s%.*s", is_help ? "" : "--help ", (int)strcspn(command, "`"),
                                command);
        if (rap(words) != CLI_OK) {
            fail_msg("`rap %s` is not a command:\n%s", words, o.err);
        }
        free(words);
    }
}

static void test_all_advice_names_commands_that_exist(void **state)
{
    const struct cli_advice *const tables[] = {cli_absent_features, cli_foreign_options,
                                               cli_commands_with_role};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
        for (const struct cli_advice *row = tables[i]; row->typed != NULL; row++) {
            expect_commands_in(row->text);
        }
    }
}

static void test_the_output_options_of_other_tools_work(void **state)
{
    static const char *const lines[] = {"version --json", "version --format=json",
                                        "version -f json", "--format json version"};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        assert_int_equal(rap(lines[i]), CLI_OK);
        assert_int_equal(o.out[0], '{');
    }
}

static void test_an_ambiguous_guess_lists_the_alternatives(void **state)
{
    (void)state;
    assert_int_equal(rap("up"), CLI_USAGE);
    contains(o.err, "did you mean `rap login`, `rap connect` or `rap join`?\n");
    assert_int_equal(rap("team rm dev"), CLI_USAGE);
    contains(o.err, "did you mean `rap team delete` or `rap team remove`?\n");
}

static void test_help_for_an_unknown_command_suggests_too(void **state)
{
    (void)state;
    assert_int_equal(rap("help netcheck"), CLI_USAGE);
    contains(o.err, "did you mean `rap doctor`?");
}

static void test_meaningless_words_get_no_suggestion(void **state)
{
    char long_word[300] = "";
    (void)state;
    memset(long_word, 's', sizeof long_word - 1);
    const char *const words[] = {"", "|", "frobnicate", "\xff\xfe\xfd\xfc", long_word};
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        assert_null(cli_suggest(&run_cli_host, words[i], NULL));
        assert_null(cli_suggest(&run_cli_host, "node", words[i]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLI_TEST(test_a_guess_works_or_suggests_the_right_command_first),
        CLI_TEST(test_every_suggested_command_exists_with_its_options),
        CLI_TEST(test_every_habit_suggests_its_own_row),
        CLI_TEST(test_a_user_is_pointed_to_commands_that_need_no_role),
        CLI_TEST(test_all_advice_names_commands_that_exist),
        CLI_TEST(test_the_output_options_of_other_tools_work),
        CLI_TEST(test_an_ambiguous_guess_lists_the_alternatives),
        CLI_TEST(test_help_for_an_unknown_command_suggests_too),
        CLI_TEST(test_meaningless_words_get_no_suggestion),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
