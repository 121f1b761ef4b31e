/* Enables or disables the unit rap-names@UID.service for the user who is connected to standard input. systemd runs it
 * as root, without capabilities, for each connection to NAMES_ENABLE_SOCKET. */
#include "wire/service_names.h"
#include "package/handover.h"

#include <errno.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define REQUEST_TIMEOUT_S 2

/* The unit has no sandbox and starts at every boot. A confined daemon must not obtain such a process for its account. */
static bool has_login_shell(const struct passwd *account)
{
    const char *slash = account->pw_shell == NULL ? NULL : strrchr(account->pw_shell, '/');
    return slash == NULL || (strcmp(slash, "/nologin") != 0 && strcmp(slash, "/false") != 0);
}

/* systemd's sandbox options, Flatpak and bubblewrap all set no_new_privs. Returns false if the status cannot be read. */
static bool no_new_privs_is(pid_t pid, bool set)
{
    char path[32], line[256];
    bool found = false;
    (void)snprintf(path, sizeof path, "/proc/%ld/status", (long)pid);
    FILE *status = fopen(path, "re");
    if (status == NULL) {
        return false;
    }
    while (!found && fgets(line, sizeof line, status) != NULL) {
        found = strcmp(line, set ? "NoNewPrivs:\t1\n" : "NoNewPrivs:\t0\n") == 0;
    }
    (void)fclose(status);
    return found;
}

/* The kernel supplies the uid, so a caller can switch only its own unit. */
int main(int argc, char **argv)
{
    handover_helper(argc, argv);
    const struct timeval timeout = {.tv_sec = REQUEST_TIMEOUT_S};
    struct ucred caller;
    socklen_t len = sizeof caller;
    char request = 0, unit[48];
    if (getsockopt(STDIN_FILENO, SOL_SOCKET, SO_PEERCRED, &caller, &len) != 0 ||
        setsockopt(STDIN_FILENO, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0 ||
        TEMP_FAILURE_RETRY(recv(STDIN_FILENO, &request, 1, 0)) != 1 ||
        (request != NAMES_ENABLE && request != NAMES_DISABLE)) {
        (void)fputs("names-enable: invalid request to enable or disable service names\n", stderr);
        return 1;
    }
    const struct passwd *account = getpwuid(caller.uid);
    if (account == NULL) {
        (void)fprintf(stderr, "names-enable: uid %lu has no account\n", (unsigned long)caller.uid);
        return 1;
    }
    (void)snprintf(unit, sizeof unit, "rap-names@%lu.service", (unsigned long)caller.uid);
    if (request == NAMES_ENABLE && !has_login_shell(account)) {
        (void)fprintf(stderr, "names-enable: %s has no login shell, so only root can enable %s\n",
                      account->pw_name, unit);
        return 1;
    }
    /* In some containers, every process has the flag. */
    if (request == NAMES_ENABLE && !no_new_privs_is(caller.pid, false) &&
        !no_new_privs_is(1, true)) {
        (void)fprintf(stderr, "names-enable: a sandboxed process cannot enable %s\n", unit);
        return 1;
    }
    (void)execlp("systemctl", "systemctl", "--quiet", "--now",
                 request == NAMES_ENABLE ? "enable" : "disable", unit, (char *)NULL);
    perror("names-enable: cannot run systemctl");
    return 1;
}
