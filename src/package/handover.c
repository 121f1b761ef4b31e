#include "package/handover.h"

#include <errno.h>
#include <sys/auxv.h>
#include <syslog.h>
#include <unistd.h>

#define SELF "/proc/self/exe"

static const char *const package_prefixes[] = {"/usr", "/usr/local"};

const char *const handover_programs[] = {"bin/rap",
                                         "lib/rap/rap-net",
                                         "lib/rap/rap-workload",
                                         "lib/rap/rap-update",
                                         "lib/rap/rap-accounts",
                                         "lib/rap/names-enable",
                                         "lib/rap/vnc-worker",
                                         "lib/rap/rdp-worker",
                                         NULL};

bool handover_installed(const char *dir, struct installed_release *ret)
{
    char link[PATH_MAX];
    char *rest = NULL;
    struct installed_release release = {.number = 0};
    (void)snprintf(link, sizeof link, "%s/" HANDOVER_LINK, dir);
    if (readlink(link, release.name, sizeof release.name - 1) <= 0) {
        return false;
    }
    release.number = strtoull(release.name, &rest, 10);
    if (*rest != '_') {
        return false;
    }
    (void)snprintf(release.system, sizeof release.system, "%.*s", (int)strcspn(rest + 1, "_"),
                   rest + 1);
    *ret = release;
    return true;
}

bool handover_applies(const struct installed_release *release, const struct build *package)
{
    return release->number > package->number && strcmp(release->system, package->system) == 0;
}

static bool is_executable_in(const char *dir, const char *program, char ret[PATH_MAX])
{
    (void)snprintf(ret, PATH_MAX, "%s/%s", dir, program);
    return access(ret, X_OK) == 0;
}

const char *handover_prefix(void)
{
    char path[PATH_MAX];
    for (size_t i = 0; i < ARRAY_SIZE(package_prefixes); i++) {
        if (is_executable_in(package_prefixes[i], "bin/rap", path)) {
            return package_prefixes[i];
        }
    }
    return NULL;
}

/* The path has the release's own name and not the link, so that a program and its libraries come from one release. */
static bool path_in_release(const char *program, const struct build *package, char ret[PATH_MAX])
{
    struct installed_release release;
    if (!handover_installed(HANDOVER_DIR, &release) || !handover_applies(&release, package)) {
        return false;
    }
    (void)snprintf(ret, PATH_MAX, HANDOVER_DIR "/%s/%s", release.name, program);
    return true;
}

bool handover_find(const char *program, const struct build *package, char ret[PATH_MAX])
{
    const char *prefix = handover_prefix();
    if (prefix == NULL || !is_executable_in(prefix, program, ret)) {
        return false;
    }
    return (path_in_release(program, package, ret) && access(ret, X_OK) == 0) ||
           is_executable_in(prefix, program, ret);
}

/* Which of handover_programs the file is, or NULL. A program in a home directory or in a release is none. */
static const char *packaged_program(const char *path)
{
    for (size_t i = 0; i < ARRAY_SIZE(package_prefixes); i++) {
        const size_t len = strlen(package_prefixes[i]);
        if (strncmp(path, package_prefixes[i], len) != 0 || path[len] != '/') {
            continue;
        }
        for (const char *const *program = handover_programs; *program != NULL; program++) {
            if (strcmp(path + len + 1, *program) == 0) {
                return *program;
            }
        }
    }
    return NULL;
}

static ssize_t read_own_path(char *ret, size_t size)
{
    const ssize_t len = readlink(SELF, ret, size - 1);
    ret[len > 0 ? len : 0] = '\0';
    return len;
}

/* A process that starts /proc/self/exe expects its own version at the other end of their private protocol. */
static bool was_started_as_self(void)
{
    const union {
        unsigned long value;
        const char *path;
    } started = {.value = getauxval(AT_EXECFN)};
    return started.path != NULL && strcmp(started.path, SELF) == 0;
}

/* The system log gets the warning too, because sshd discards the standard error of its key command. */
static void warn_of_fallback(const char *path, int error)
{
    openlog("rap", LOG_PERROR, LOG_DAEMON);
    syslog(LOG_WARNING, "cannot use %s: %s; running the package's version %s instead", path,
           strerror(error), build_own()->version);
    closelog();
}

void handover_exec(char **argv)
{
    char path[PATH_MAX];
    if (was_started_as_self() || read_own_path(path, sizeof path) <= 0) {
        return;
    }
    const char *program = packaged_program(path);
    if (program == NULL) {
        return;
    }
    errno = 0;
    if (path_in_release(program, build_own(), path)) {
        (void)execv(path, argv);
        if (errno != ENOENT) { /* The node reports a program that the release lacks. */
            warn_of_fallback(path, errno);
        }
    } else if (errno == EACCES) {
        warn_of_fallback(HANDOVER_DIR "/" HANDOVER_LINK, errno);
    }
}

void handover_helper(int argc, char **argv)
{
    handover_exec(argv);
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        const struct build *own = build_own();
        const int printed = printf("%s (release %llu, %s)\n", own->version,
                                   (unsigned long long)own->number, own->system);
        _exit(printed < 0 || fflush(stdout) != 0);
    }
}

ssize_t handover_lasting_path(char *ret, size_t size)
{
    char dir[PATH_MAX];
    static const char replaced[] = " (deleted)";
    ssize_t len = read_own_path(ret, size);
    const ssize_t stem = len - (ssize_t)strlen(replaced);
    if (stem > 0 && strcmp(ret + stem, replaced) == 0) {
        ret[len = stem] = '\0';
    }
    const char *prefix = handover_prefix();
    /* The kernel's path has no links, and /var/lib may be one. */
    if (prefix == NULL || realpath(HANDOVER_DIR, dir) == NULL ||
        strncmp(ret, dir, strlen(dir)) != 0 || ret[strlen(dir)] != '/') {
        return len;
    }
    return snprintf(ret, size, "%s/bin/rap", prefix);
}
