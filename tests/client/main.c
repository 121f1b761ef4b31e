/* raptest: the client's tests in one program, for a computer without a cluster or development tools.
 *
 * The program starts itself once for each suite, so a crash or a hang ends only that suite. Each suite gets a new folder as its
 * working, home and temporary directory. */
#include "base/file.h"
#include "base/os/files.h"
#include "base/os/process.h"
#include "base/process/subprocess.h"
#include "base/rng.h"
#include "client/report.h"
#include "client/suites.h"

#include <errno.h>
#include <signal.h>
#include <strings.h>
#include <unistd.h>
#include <uv.h>

#define CHILD_OPTION "--run-suite-in"
#define DEFAULT_TIMEOUT_S 300
#define MAX_TIMEOUT_S 86400
#define OUTPUT_MAX_BYTES (16u << 20)
/* A socket's path has at most 103 bytes on macOS, where TMPDIR alone has about 50. */
#define TMPDIR_MAX_BYTES 32
#define EXIT_USAGE 2

static const char usage[] = "usage: raptest [--list] [--verbose] [--timeout SECONDS] [SUITE...]\n\n"
                            "Tests the RAP client on this computer. By default, all suites run.\n\n"
                            "  --list      Print the names of the suites.\n"
                            "  --verbose   Print the output of each suite.\n"
                            "  --timeout   Fail a suite that runs for longer than this (300).\n";

struct options {
    bool help, list, verbose;
    unsigned long timeout_s;
    char **names; /* ends with NULL; empty: all suites */
};

static volatile sig_atomic_t interrupted;

static const struct suite *find_suite(const char *name)
{
    for (const struct suite *s = suites; s->name != NULL; s++) {
        if (strcmp(s->name, name) == 0) {
            return s;
        }
    }
    return NULL;
}

/* --- the process of one suite --- */

static bool is_user_setting(const char *variable)
{
    static const char *const prefixes[] = {"RAP_",      "XDG_",       "CMOCKA_",       "SSH_",
                                           "SSL_CERT_", "KUBECONFIG", "JOURNAL_STREAM"};
    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (strncasecmp(variable, prefixes[i], strlen(prefixes[i])) == 0) {
            return true;
        }
    }
    return strcasestr(variable, "_proxy") != NULL;
}

static void leave_user_profile(const char *folder)
{
    static const char *const directories[] = {"HOME",   "USERPROFILE", "LOCALAPPDATA", "APPDATA",
                                              "TMPDIR", "TEMP",        "TMP"};
    uv_env_item_t *variables;
    int count;
    CHECK(uv_os_environ(&variables, &count) == 0);
    for (int i = 0; i < count; i++) {
        CHECK(!is_user_setting(variables[i].name) || unsetenv(variables[i].name) == 0);
    }
    uv_os_free_environ(variables, count);
    for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
        CHECK(setenv(directories[i], folder, 1) == 0);
    }
    CHECK(OS_IS_WINDOWS || setenv("PATH", "/usr/bin:/bin:/usr/sbin:/sbin", 1) == 0);
    CHECK(uv_chdir(folder) == 0);
}

static int run_as_child(const char *folder, const struct suite *s)
{
    CHECK(s != NULL);
    CHECK(dup2(STDOUT_FILENO, STDERR_FILENO) >= 0); /* keeps the messages in order */
    process_keep_memory_private(); /* A crash must leave no dump and open no dialog. */
    file_allow_many();
    leave_user_profile(folder);
    return s->run() == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* --- the runner --- */

static char *new_folder_name(void)
{
    char temp[4096];
    size_t len = sizeof temp;
    const bool usable = uv_os_tmpdir(temp, &len) == 0 && os_path_is_absolute(temp) &&
                        (OS_IS_WINDOWS || len <= TMPDIR_MAX_BYTES);
    return xasprintf("%s/raptest-%08x", usable ? temp : "/tmp", (unsigned)rng_u64());
}

/* Describes a result of subprocess_run. Returns NULL for success. */
static const char *describe_end(int status, const struct errmsg *em)
{
    if (status == 0) {
        return NULL;
    }
    if (interrupted) {
        return "was interrupted";
    }
    if (status < 0) {
        return status == -ERR_TIMEOUT ? "timed out" : em->text;
    }
    return status == EXIT_FAILURE ? "failed" : "crashed";
}

static void run_in(const char *folder, const struct suite *s, const struct options *o,
                   struct totals *totals)
{
    AUTO_BUF(output, OUTPUT_MAX_BYTES);
    struct errmsg em = ERRMSG_INIT;
    char *self = os_self_path();
    CHECK(self != NULL);
    const struct subprocess child = {
        .argv = (const char *[]){self, CHILD_OPTION, folder, s->name, NULL},
        .out = SUBPROCESS_CAPTURE,
        .output = &output,
        .timeout_ms = (uint64_t)o->timeout_s * 1000};
    const int status = subprocess_run(&child, &em);
    if (o->verbose) {
        printf("--- %s, status %d\n%s", s->name, status, buf_cstr(&output));
    }
    report_suite(s->name, buf_cstr(&output), describe_end(status, &em), totals);
    free(self);
}

static void run_suite(const struct suite *s, const struct options *o, struct totals *totals)
{
    char *folder = new_folder_name();
    if (os_mkdir(folder) != 0) {
        printf("FAIL %s: cannot create %s: %s\n", s->name, folder, strerror(errno));
        exit(EXIT_FAILURE);
    }
    run_in(folder, s, o, totals);
    if (os_remove_tree(folder) != 0) {
        printf("FAIL %s: cannot remove %s: %s\n", s->name, folder, strerror(errno));
        totals->failed++;
    }
    free(folder);
}

static bool is_selected(const struct suite *s, const struct options *o)
{
    for (char **name = o->names; *name != NULL; name++) {
        if (strcmp(*name, s->name) == 0) {
            return true;
        }
    }
    return o->names[0] == NULL;
}

/* The terminal also signals the suite. The runner waits for it, and then removes its folder. */
static void on_interrupt(int number)
{
    (void)number;
    interrupted = 1;
}

static int run_selected(const struct options *o)
{
    struct totals totals = {0};
    (void)signal(SIGINT, on_interrupt);
    (void)signal(SIGTERM, on_interrupt);
    if (!OS_IS_WINDOWS) {
        (void)signal(SIGHUP, on_interrupt);
    }
    os_ignore_sigpipe();
    report_system();
    for (const struct suite *s = suites; s->name != NULL && !interrupted; s++) {
        if (is_selected(s, o)) {
            run_suite(s, o, &totals);
        }
    }
    if (interrupted) {
        printf("FAIL raptest: the run is incomplete\n");
        totals.failed++;
    }
    printf("%u passed, %u failed, %u skipped\n", totals.passed, totals.failed, totals.skipped);
    return totals.failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static bool parse_timeout(const char *text, struct options *o)
{
    char *end = NULL;
    o->timeout_s = text == NULL ? 0 : strtoul(text, &end, 10);
    if (o->timeout_s == 0 || o->timeout_s > MAX_TIMEOUT_S || *end != '\0') {
        fprintf(stderr, "raptest: --timeout needs a number of seconds from 1 to %d\n",
                MAX_TIMEOUT_S);
        return false;
    }
    return true;
}

/* Moves the names of suites to the start of `args`. */
static bool parse_options(char **args, struct options *o)
{
    size_t count = 0;
    for (o->names = args; *args != NULL; args++) {
        if (strcmp(*args, "--help") == 0) {
            o->help = true;
        } else if (strcmp(*args, "--list") == 0) {
            o->list = true;
        } else if (strcmp(*args, "--verbose") == 0) {
            o->verbose = true;
        } else if (strcmp(*args, "--timeout") == 0) {
            if (!parse_timeout(*++args, o)) {
                return false;
            }
        } else if (find_suite(*args) != NULL) {
            o->names[count++] = *args;
        } else {
            fprintf(stderr, "raptest: unknown suite or option '%s'\n%s", *args, usage);
            return false;
        }
    }
    o->names[count] = NULL;
    return true;
}

int main(int argc, char **argv)
{
    struct options o = {.timeout_s = DEFAULT_TIMEOUT_S};
    process_open_streams();
    if (argc == 4 && strcmp(argv[1], CHILD_OPTION) == 0) {
        return run_as_child(argv[2], find_suite(argv[3]));
    }
    if (!parse_options(argv + 1, &o)) {
        return EXIT_USAGE;
    }
    if (o.help) {
        fputs(usage, stdout);
        return EXIT_SUCCESS;
    }
    if (o.list) {
        for (const struct suite *s = suites; s->name != NULL; s++) {
            puts(s->name);
        }
        return EXIT_SUCCESS;
    }
    return run_selected(&o);
}
