#include "package/service.h"

#include "base/file.h"

#include <errno.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

bool service_installed(void)
{
    static const char *const units[] = {
        "/etc/systemd/system/" SERVICE_NAME ".service",
        "/usr/local/lib/systemd/system/" SERVICE_NAME ".service",
        "/usr/lib/systemd/system/" SERVICE_NAME ".service",
        "/lib/systemd/system/" SERVICE_NAME ".service",
    };
    bool found = false;
    for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
        found = found || file_exists(units[i]);
    }
    return found && file_exists("/run/systemd/system");
}

char *service_start_command(const char *data_dir)
{
    return strcmp(data_dir, FILE_SERVICE_DIR) == 0 && service_installed()
               ? xstrdup("sudo systemctl start " SERVICE_NAME)
               : xasprintf("rap agent run --data-dir %s", data_dir);
}

static int control(char **argv, const char *refuses, struct errmsg *em)
{
    pid_t pid;
    int status = 0;
    if (!service_installed()) {
        return errmsg_set(em, -ERR_NOT_FOUND, "the service %s is not installed on this host",
                          SERVICE_NAME);
    }
    int rv = posix_spawnp(&pid, argv[0], NULL, NULL, argv, environ);
    while (rv == 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    if (rv != 0 || status != 0) {
        return errmsg_set(em, -ERR_IO, "the service %s failed to %s%s%s", SERVICE_NAME, refuses,
                          rv != 0 ? ": systemctl: " : "", rv != 0 ? strerror(rv) : "");
    }
    return 0;
}

int service_start(struct errmsg *em)
{
    char *argv[] = {"systemctl", "--quiet", "enable", "--now", SERVICE_NAME ".service", NULL};
    return control(argv, "start", em);
}

int service_stop(struct errmsg *em)
{
    char *argv[] = {"systemctl", "--quiet", "stop", SERVICE_NAME ".service", NULL};
    return control(argv, "stop", em);
}
