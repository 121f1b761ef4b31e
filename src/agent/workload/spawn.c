#include "agent/workload/spawn.h"

#include "agent/workload/parent_msg.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

static int connect_to(const char *path)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof at.sun_path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    memcpy(at.sun_path, path, strlen(path) + 1);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && connect(fd, (struct sockaddr *)&at, sizeof at) != 0) {
        int error = errno;
        close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

int spawn_find(const char *dir)
{
    char path[64];
    int at = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    if (at < 0) {
        return -1;
    }
    /* However long the directory's own path is. */
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d/ctl", at);
    int fd = connect_to(path);
    close(at);
    return fd;
}

/* After fork, in a process that had threads: nothing but system calls. */
__attribute__((noreturn)) static void become_parent(char *const argv[], int fd)
{
    if (dup2(fd, 0) < 0 || close_range(3, ~0u, 0) != 0) {
        _exit(1);
    }
    int nowhere = open("/dev/null",
                       O_WRONLY); /* whoever reads our log must not wait for this one */
    (void)dup2(nowhere, 1);
    (void)dup2(nowhere, 2);
    close(nowhere);
    (void)setsid();
    (void)execv("/proc/self/exe", argv);
    _exit(1);
}

int spawn_parent(const char *spawner, int *ret_fd, struct errmsg *em)
{
    char *const argv[] = {(char *)(uintptr_t)"rap", (char *)(uintptr_t)PARENT_COMMAND, NULL};
    int ends[2];
    if (spawner != NULL && strcmp(spawner, "/nonexistent") == 0) { /* as rap@.service sets it */
        return errmsg_set(em, -ERR_UNSUPPORTED,
                          "workloads run only in the first cluster membership of a host");
    }
    if (spawner != NULL) {
        *ret_fd = connect_to(spawner);
        return *ret_fd >= 0 ? 0 : errmsg_set(em, -ERR_IO, "%s: %s", spawner, strerror(errno));
    }
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return errmsg_set(em, -ERR_IO, "socketpair: %s", strerror(errno));
    }
    pid_t pid = fork();
    if (pid == 0) {
        /* Not our child: it outlives us, and nobody waits for it. */
        if (fork() == 0) {
            become_parent(argv, ends[1]);
        }
        _exit(0);
    }
    bool done = pid > 0 && waitpid(pid, NULL, 0) == pid;
    close(ends[1]);
    if (!done) {
        close(ends[0]);
        return errmsg_set(em, -ERR_IO, "cannot start a process: %s", strerror(errno));
    }
    (void)fcntl(ends[0], F_SETFL, O_NONBLOCK);
    *ret_fd = ends[0];
    return 0;
}

bool spawn_send(int fd, struct blob message, const int attached[SPAWN_ATTACHED_MAX])
{
    union {
        struct cmsghdr header;
        uint8_t space[CMSG_SPACE(SPAWN_ATTACHED_MAX * sizeof(int))];
    } control = {.space = {0}};
    struct iovec part = {.iov_base = (void *)(uintptr_t)message.data, .iov_len = message.len};
    struct msghdr whole = {.msg_iov = &part, .msg_iovlen = 1};
    int fds[SPAWN_ATTACHED_MAX];
    size_t count = 0;
    for (size_t i = 0; i < SPAWN_ATTACHED_MAX; i++) {
        if (attached[i] >= 0) {
            fds[count++] = attached[i];
        }
    }
    if (count > 0) {
        whole.msg_control = &control;
        whole.msg_controllen = CMSG_SPACE(count * sizeof(int));
        struct cmsghdr *header = CMSG_FIRSTHDR(&whole);
        header->cmsg_len = CMSG_LEN(count * sizeof(int));
        header->cmsg_level = SOL_SOCKET;
        header->cmsg_type = SCM_RIGHTS;
        memcpy(CMSG_DATA(header), fds, count * sizeof(int));
    }
    return sendmsg(fd, &whole, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)message.len;
}
