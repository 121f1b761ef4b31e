#include "net_helper/listen.h"

#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

int listen_at(const char *path, int (*serve)(int client))
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    (void)snprintf(at.sun_path, sizeof at.sun_path, "%s", path);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    (void)unlink(path);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, 16) != 0) {
        perror(path);
        return 1;
    }
    (void)signal(SIGCHLD, SIG_IGN);
    for (;;) {
        int c = accept4(fd, NULL, NULL, SOCK_CLOEXEC);
        if (c >= 0 && fork() == 0) {
            (void)signal(SIGCHLD, SIG_DFL);
            (void)close(fd);
            _exit(serve(c));
        }
        if (c >= 0) {
            (void)close(c);
        }
    }
}
