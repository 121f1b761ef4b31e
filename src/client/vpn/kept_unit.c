#include "client/vpn/kept_unit.h"

#include "base/clock.h"
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define UNIT "rap-connect@"
#define MANAGER_MS 20000

void kept_unit_name(const char *resource, char out[KEPT_UNIT_MAX])
{
    char instance[RESOURCE_TEXT_MAX + 1];
    kept_instance(resource, instance);
    (void)snprintf(out, KEPT_UNIT_MAX, UNIT "%s.service", instance);
}

int kept_unit_possible(struct errmsg *em)
{
    static const char *const places[] = {"/etc", "/usr/local/lib", "/usr/lib", "/lib"};
    char path[96];
    if (!file_exists("/run/systemd/system")) {
        return errmsg_set(em, -ERR_UNSUPPORTED,
                          "--keep requires systemd, which is not running on this host");
    }
    for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
        (void)snprintf(path, sizeof path, "%s/systemd/%s/" UNIT ".service", places[i],
                       geteuid() == 0 ? "system" : "user");
        if (file_exists(path)) {
            return 0;
        }
    }
    return errmsg_set(em, -ERR_UNSUPPORTED,
                      "--keep requires the systemd unit " UNIT
                      ".service: install the package rap or rap-client");
}

/* A manager that has ended may have left its socket. */
bool kept_unit_has_manager(void)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    if (geteuid() == 0) {
        return file_exists("/run/systemd/system");
    }
    (void)snprintf(at.sun_path, sizeof at.sun_path, "/run/user/%lu/systemd/private",
                   (unsigned long)geteuid());
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const bool listens = fd >= 0 && (connect(fd, (const struct sockaddr *)&at, sizeof at) == 0 ||
                                     errno == EAGAIN);
    if (fd >= 0) {
        close(fd);
    }
    return listens;
}

/* After su or sudo the environment leads to no manager, or to another user's. */
static _Noreturn void become(char *const argv[], int out)
{
    char runtime[32];
    (void)snprintf(runtime, sizeof runtime, "/run/user/%lu", (unsigned long)geteuid());
    (void)setenv("XDG_RUNTIME_DIR", runtime, 1);
    (void)unsetenv("DBUS_SESSION_BUS_ADDRESS");
    if (!kept_unit_has_manager() && strcmp(argv[0], "systemctl") == 0) {
        (void)setenv("SYSTEMD_OFFLINE", "1", 1); /* it changes the links by itself */
    }
    if (dup2(out, STDOUT_FILENO) >= 0 && dup2(out, STDERR_FILENO) >= 0) {
        (void)execvp(argv[0], argv);
        (void)dprintf(out, "%s", strerror(errno));
    }
    _exit(127);
}

/* When it fails, em has the first line that it said. */
static int run(char *const argv[], struct errmsg *em)
{
    char said[256] = "", rest[256];
    int ends[2], status = -1;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return errmsg_set(em, -ERR_IO, "%s: %s", argv[0], strerror(errno));
    }
    const pid_t pid = fork();
    if (pid == 0) {
        become(argv, ends[1]);
    }
    close(ends[1]);
    (void)!read(ends[0], said, sizeof said - 1);
    while (read(ends[0], rest, sizeof rest) > 0) {
    }
    close(ends[0]);
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    return status == 0 ? 0
                       : errmsg_set(em, -ERR_IO, "%s failed: %.*s", argv[0],
                                    (int)strcspn(said, "\n"), said);
}

static int control(char *verb, const char *resource, struct errmsg *em)
{
    char unit[KEPT_UNIT_MAX];
    kept_unit_name(resource, unit);
    return run((char *[]){"systemctl", geteuid() == 0 ? "--system" : "--user", "--quiet", verb,
                          unit, NULL},
               em);
}

int kept_unit_enable(const char *resource, struct errmsg *em)
{
    int rc = control("enable", resource, em);
    return rc != 0 ? rc : control("start", resource, em);
}

int kept_unit_start(const char *resource, struct errmsg *em)
{
    int rc = control("is-enabled", resource, em);
    return rc != 0 ? rc : control("start", resource, em);
}

int kept_unit_stop(const char *resource, struct errmsg *em)
{
    return kept_unit_has_manager() ? control("stop", resource, em) : 0;
}

int kept_unit_disable(const char *resource, struct errmsg *em)
{
    const int rc = control("disable", resource, em);
    const int stopped = kept_unit_stop(resource, rc == 0 ? em : NULL);
    return rc != 0 ? rc : stopped;
}

bool kept_unit_lingers(void)
{
    const struct passwd *who = getpwuid(geteuid());
    char *path = who == NULL ? NULL : path_join("/var/lib/systemd/linger", who->pw_name);
    const bool lingers = geteuid() == 0 || (path != NULL && file_exists(path));
    free(path);
    return lingers;
}

int kept_unit_linger(bool on, struct errmsg *em)
{
    char uid[24];
    (void)snprintf(uid, sizeof uid, "%lu", (unsigned long)geteuid());
    int rc = run((char *[]){"loginctl", "--no-ask-password",
                            on ? "enable-linger" : "disable-linger", uid, NULL},
                 em);
    /* logind does not wait for the manager that it starts. */
    for (uint64_t end_ms = clock_mono_ms() + MANAGER_MS;
         on && rc == 0 && !kept_unit_has_manager() && clock_mono_ms() < end_ms;) {
        clock_pause_ms(20);
    }
    return rc;
}
