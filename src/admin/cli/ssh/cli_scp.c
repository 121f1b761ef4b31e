#include "admin/cli/ssh/cli_scp.h"

#include "admin/cli/access/cli_access_confirm.h"
#include "admin/cli/access/cli_contexts.h"
#include "admin/cli/identity/login_expiry.h"
#include "admin/cli/remote.h"
#include "admin/cli/ssh/cli_ssh.h"
#include "base/os/process.h"
#include "base/text.h"
#include "client/login/qualified_name.h"
#include "package/install_hint.h"

#include <errno.h>
#include <uv.h>

/* scp passes no arguments of ours to its ssh program, so this variable marks the process. */
#define TRANSPORT_VARIABLE "RAP_SCP_TRANSPORT"
#define LETTERS_WITH_VALUE "cDFiJloPSX"

/* In a cluster of options such as -rpi, the first letter that takes a value. Points to "" if there is none. */
static const char *letter_with_value(const char *option)
{
    return option + strcspn(option, LETTERS_WITH_VALUE);
}

static bool needs_next_word(const char *option)
{
    return strlen(letter_with_value(option)) == 1;
}

int scp_option_words(char *const *words)
{
    return needs_next_word(words[0]) && words[1] != NULL ? 2 : 1;
}

char **scp_transport_argv(int argc, char **argv)
{
    static char command[] = "ssh";
    if (argc < 1 || getenv(TRANSPORT_VARIABLE) == NULL) {
        return NULL;
    }
    /* ssh starts this program again as its ProxyCommand. */
    CHECK(unsetenv(TRANSPORT_VARIABLE) == 0);
    char **words = xcalloc((size_t)argc + 2, sizeof *words);
    words[0] = argv[0];
    words[1] = command;
    for (int i = 1; i < argc; i++) {
        words[i + 1] = argv[i];
    }
    return words;
}

/* A list of words that owns them and ends with NULL. */
struct word_list {
    char **words;
    size_t count;
};

static void word_list_init(struct word_list *list, size_t capacity)
{
    *list = (struct word_list){.words = xcalloc(capacity + 1, sizeof *list->words)};
}

static void word_list_add(struct word_list *list, const char *prefix, const char *word)
{
    list->words[list->count++] = xasprintf("%s%s", prefix, word);
}

static void word_list_fini(struct word_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        free(list->words[i]);
    }
    free(list->words);
}

/* scp accepts options only before its operands. `rap scp` accepts them anywhere, as `rap ssh` does. */
static int split_arguments(struct cli *c, struct word_list *options, struct word_list *operands)
{
    bool only_operands = false;
    for (char **word = c->rest; *word != NULL; word++) {
        if (only_operands || (*word)[0] != '-' || (*word)[1] == '\0') {
            word_list_add(operands, "", *word);
        } else if (strcmp(*word, "--") == 0) {
            only_operands = true;
        } else if (*letter_with_value(*word) == 'S') {
            return cli_usage(c, "omit -S, or run `rap ssh-config` and use plain scp",
                             "option -S is not available, because RAP provides the ssh program");
        } else if (!needs_next_word(*word)) {
            word_list_add(options, "", *word);
        } else if (word[1] == NULL) {
            return cli_usage(c, NULL, "option -%s needs a value", letter_with_value(*word));
        } else {
            word_list_add(options, "", *word++);
            word_list_add(options, "", *word);
        }
    }
    return operands->count >= 2 ? CLI_OK : cli_usage(c, NULL, "scp needs a source and a target");
}

/* scp takes an operand as remote if a colon follows its first character and precedes any slash. */
static bool looks_remote(const char *operand)
{
    size_t host_len = strcspn(operand, ":/");
    return host_len > 0 && operand[host_len] == ':';
}

static bool is_directory_entry(const char *path)
{
    uv_fs_t request;
    const int rv = uv_fs_lstat(NULL, &request, path, NULL);
    uv_fs_req_cleanup(&request);
    return rv == 0;
}

/* In an upload, a source that exists locally is a file even if it looks remote, as 12:30.log from a wildcard does. A Windows file
 * name has no colon, and scp recognizes a drive letter itself. */
static void add_operands(const struct word_list *operands, struct word_list *command)
{
    const char *target = operands->words[operands->count - 1];
    for (size_t i = 0; i + 1 < operands->count; i++) {
        const char *source = operands->words[i];
        bool needs_prefix = !OS_IS_WINDOWS && looks_remote(target) && looks_remote(source) &&
                            is_directory_entry(source);
        word_list_add(command, needs_prefix ? "./" : "", source);
    }
    word_list_add(command, "", target);
}

/* The global options reach `rap ssh` through their environment variables. */
static void export_options(const struct cli *c)
{
    static const struct {
        const char *option, *variable;
    } exported[] = {{"data-dir", "RAP_DATA_DIR"},
                    {"context", "RAP_CONTEXT"},
                    {"timeout", "RAP_TIMEOUT"},
                    {"output", "RAP_OUTPUT"}};
    for (size_t i = 0; i < ARRAY_SIZE(exported); i++) {
        const char *value = cli_get(c, exported[i].option);
        CHECK(value == NULL || setenv(exported[i].variable, value, 1) == 0);
    }
    CHECK(setenv(TRANSPORT_VARIABLE, "1", 1) == 0);
}

/* The transport's standard input carries data, so it cannot offer a new login itself. */
static void offer_login_for_hosts(struct cli *c, const struct word_list *operands)
{
    char host[RESOURCE_TEXT_MAX + 1];
    struct qualified_name name;
    for (size_t i = 0; i < operands->count; i++) {
        const char *operand = operands->words[i];
        text_copy(host, sizeof host, blob_of(operand, strcspn(operand, ":")));
        const char *at = strrchr(host, '@');
        if (looks_remote(operand) && qualified_name_parse(at == NULL ? host : at + 1, &name) &&
            login_offer_for_child(c, name.context[0] == '\0' ? NULL : name.context)) {
            return;
        }
    }
}

/* The transport reports every other failure, so this check prints none. `destination` is [ACCOUNT@]RESOURCE. */
static int confirm_destination(const struct cli *c, char *destination, bool may_prompt)
{
    struct cli quiet = *c;
    struct qualified_name name;
    struct access_answer answer;
    struct use u;
    char *at = strrchr(destination, '@');
    quiet.no_input = true;
    quiet.err = fopen(OS_NULL_DEVICE, "w");
    if (quiet.err == NULL) {
        return CLI_OK;
    }
    if (at != NULL) {
        *at = '\0';
    }
    const struct access_need need = {
        .resource = use_resource(&quiet, at == NULL ? destination : at + 1, &name),
        .account = at == NULL ? "" : destination,
        .is_ssh = true};
    AUTO_BUF(raw, RPC_FRAME_MAX);
    const bool is_unconfirmed = use_hello(&quiet, &u) == CLI_OK &&
                                access_look(&quiet, &u, &need, &raw, &answer, &ERRMSG_INIT) == 0 &&
                                access_is_unconfirmed(&answer);
    (void)fclose(quiet.err);
    quiet.err = c->err;
    quiet.no_input = c->no_input || !may_prompt;
    const int rc = is_unconfirmed ? access_confirm_or_fail(&quiet, &u, &need) : CLI_OK;
    use_fini(&u);
    remote_close(&quiet);
    return rc;
}

/* `command` has scp's options before the index `first`, and its operands from there on. */
static int confirm_destinations(const struct cli *c, const struct word_list *command, size_t first)
{
    char destination[SSH_LOGIN_MAX_BYTES + 1 + RESOURCE_TEXT_MAX + 1];
    bool may_prompt = true;
    int rc = CLI_OK;
    for (size_t i = 0; i < command->count && rc == CLI_OK; i++) {
        const char *word = command->words[i];
        if (i < first) {
            may_prompt = may_prompt && strcmp(word, "-B") != 0 &&
                         strcasestr(word, "BatchMode=yes") == NULL;
        } else if (looks_remote(word) && !(OS_IS_WINDOWS && word[1] == ':')) {
            text_copy(destination, sizeof destination, blob_of(word, strcspn(word, ":")));
            rc = confirm_destination(c, destination, may_prompt);
        }
    }
    return rc;
}

int cli_run_scp(struct cli *c)
{
    char program[DEVICE_PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct word_list command, operands;
    size_t count = 0;
    while (c->rest[count] != NULL) {
        count++;
    }
    int rc = ssh_find_program(program, &em);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    word_list_init(&operands, count);
    word_list_init(&command, count + 3);
    word_list_add(&command, "", "scp");
    word_list_add(&command, "-S", program);
    rc = split_arguments(c, &command, &operands);
    if (rc == CLI_OK) {
        word_list_add(&command, "", "--");
        add_operands(&operands, &command);
        offer_login_for_hosts(c, &operands);
        rc = confirm_destinations(c, &command, command.count - operands.count);
    }
    if (rc == CLI_OK) {
        export_options(c);
        os_exec(command.words);
        rc = cli_fail(c, -ERR_IO, install_hint(HOST_SSH_CLIENT), "cannot run scp: %s",
                      strerror(errno));
    }
    word_list_fini(&command);
    word_list_fini(&operands);
    return rc;
}
