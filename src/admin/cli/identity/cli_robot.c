/* `rap robot run COMMAND`: a job of a CI logs in with a key that many have at once. All that the login keeps is in a folder of its
 * own, which ends with the command: the home need not be there, nor be one that can be written. */
#include "admin/cli/cli_util.h"

#include "client/login/context.h"
#include "client/login/device.h"
#include "base/file.h"
#include "base/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define KEY_MAX 1024

/* "https://HOST:PORT/#code=CODE" */
static int read_key(struct cli *c, char ret[KEY_MAX])
{
    struct errmsg em = ERRMSG_INIT;
    struct buf text;
    const char *file = cli_get(c, "key-file");
    const char *key = getenv("RAP_KEY");
    buf_init(&text, KEY_MAX);
    int rc = file == NULL ? 0 : file_read(file, &text, &em);
    if (rc == 0) {
        const char *given = file != NULL ? buf_cstr(&text) : key == NULL ? "" : key;
        given += strncmp(given, "RAP_KEY=", 8) == 0 ? 8 : 0;
        /* Files of variables, as docker reads them, leave the quotes in the value. */
        struct blob one = text_value(blob_of(given, strcspn(given, " \t\r\n")));
        (void)snprintf(ret, KEY_MAX, "%.*s", (int)one.len, (const char *)one.data);
    }
    buf_wipe(&text);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    return strncmp(ret, "https://", 8) == 0 && strstr(ret, "#code=") != NULL
               ? CLI_OK
               : cli_usage(c,
                           "create a service account and its key with `rap user create NAME "
                           "--robot --grant R`",
                           "missing or invalid service account key: RAP_KEY or --key-file must "
                           "contain https://HOST:PORT/#code=CODE");
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st;
    (void)kind;
    (void)at;
    return remove(path);
}

static volatile pid_t job; /* that runs; 0: none */

/* Whoever ends this means the job. What is left of it is cleared away afterwards. */
static void pass_on(int sig)
{
    if (job > 0) {
        (void)kill(job, sig);
    }
}

/* Exit code, as a shell has it. said: on its standard input; NULL: what this process has there. quiet: it says nothing. */
static int run(const char *program, char *const *argv, const char *said, bool quiet)
{
    int status = 0, in[2] = {-1, -1};
    if (said != NULL && pipe2(in, O_CLOEXEC) != 0) {
        return 126;
    }
    pid_t pid = job = fork();
    if (pid == 0) {
        int nothing = quiet ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
        (void)signal(SIGINT, SIG_DFL);
        (void)signal(SIGTERM, SIG_DFL);
        if (said != NULL) {
            (void)dup2(in[0], STDIN_FILENO);
            (void)dup2(STDERR_FILENO, STDOUT_FILENO);
        }
        if (quiet) {
            (void)dup2(nothing, STDOUT_FILENO);
            (void)dup2(nothing, STDERR_FILENO);
        }
        (void)execvp(program, argv);
        (void)fprintf(stderr, "rap: %s: %s\n", program, strerror(errno));
        _exit(127);
    }
    if (said != NULL) {
        (void)close(in[0]);
        (void)!write(in[1], said, strlen(said)); /* less than a pipe holds */
        (void)close(in[1]);
    }
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    job = 0;
    return pid < 0 ? 126 : WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* The code is for nobody who lists processes. */
static int log_in(struct cli *c, char *key)
{
    char *code = strstr(key, "#code=");
    const char *life = cli_get(c, "for");
    *code = '\0';
    char *const argv[] = {"rap",         "login", key,
                          "--code",      "-",     "--context",
                          CONTEXT_ROBOT, "--for", (char *)(uintptr_t)(life == NULL ? "1h" : life),
                          NULL};
    int rc = run("/proc/self/exe", argv, code + strlen("#code="), false);
    explicit_bzero(key, KEY_MAX);
    return rc;
}

int cli_run_robot_run(struct cli *c)
{
    char key[KEY_MAX];
    const char *base = getenv("TMPDIR");
    size_t count = 1;
    int64_t for_ms = 0;
    int rc = read_key(c, key);
    rc = rc != CLI_OK ? rc : cli_get_duration(c, "for", &for_ms);
    if (rc != CLI_OK) {
        return rc;
    }
    char *dir = xasprintf("%s/rap-XXXXXX", base == NULL || base[0] != '/' ? "/tmp" : base);
    if (mkdtemp(dir) == NULL) {
        rc = cli_fail(c, -ERR_IO, "set TMPDIR to a writable directory", "%s: %s", dir,
                      strerror(errno));
        free(dir);
        return rc;
    }
    (void)unsetenv("RAP_KEY"); /* no matter of the command's */
    (void)unsetenv("RAP_DATA_DIR");
    (void)setenv(DEVICE_HOME, dir, 1);
    (void)signal(SIGINT, pass_on);
    (void)signal(SIGTERM, pass_on);
    rc = log_in(c, key);
    if (rc == CLI_OK) {
        while (c->rest[count - 1] != NULL) {
            count++;
        }
        char **argv = xcalloc(count + 1, sizeof *argv);
        argv[0] = (char *)(uintptr_t)c->operands[0];
        memcpy(argv + 1, c->rest, (count - 1) * sizeof *argv);
        (void)setenv("RAP_CONTEXT", CONTEXT_ROBOT, 1);
        rc = run(argv[0], argv, NULL, false);
        free(argv);
        /* With the login ends the node that the job had here. */
        char *const logout[] = {"rap", "logout", "--yes", NULL};
        (void)run("/proc/self/exe", logout, NULL, true);
    }
    (void)nftw(dir, remove_one, 16, FTW_DEPTH | FTW_PHYS);
    free(dir);
    return rc;
}
