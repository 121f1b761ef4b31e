#include "agent/access/keep.h"

#include "wire/limits.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define FIRST_FD 3       /* the text, then what is held */
#define BATCH 64         /* descriptors in one message */
#define READY_MS 5000

static int bound_socket(const char *path)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof at.sun_path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    memcpy(at.sun_path, path, strlen(path) + 1);
    (void)unlink(path);
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    if (fd >= 0 && (fchmod(fd, 0600) != 0 || bind(fd, (struct sockaddr *)&at, sizeof at) != 0 ||
                    listen(fd, 1) != 0)) {
        close(fd);
        fd = -1;
    }
    return fd;
}

/* --- the process that holds --- */

static bool send_batch(int to, const int *fds, size_t count)
{
    uint32_t n = htobe32((uint32_t)count);
    struct iovec part = {.iov_base = &n, .iov_len = sizeof n};
    union {
        char bytes[CMSG_SPACE(BATCH * sizeof(int))];
        struct cmsghdr align;
    } control = {{0}};
    struct msghdr m = {.msg_iov = &part, .msg_iovlen = 1};
    if (count > 0) {
        m.msg_control = control.bytes;
        m.msg_controllen = CMSG_SPACE(count * sizeof(int));
        struct cmsghdr *c = CMSG_FIRSTHDR(&m);
        c->cmsg_level = SOL_SOCKET;
        c->cmsg_type = SCM_RIGHTS;
        c->cmsg_len = CMSG_LEN(count * sizeof(int));
        memcpy(CMSG_DATA(c), fds, count * sizeof(int));
    }
    return sendmsg(to, &m, MSG_NOSIGNAL) == (ssize_t)sizeof n;
}

int keep_main(int argc, char **argv)
{
    size_t count = argc == 4 ? (size_t)strtoul(argv[3], NULL, 10) + 1 : 0;
    int listener = count > 0 ? FIRST_FD + (int)count : -1;
    if (count == 0 || count > KEEP_FDS_MAX + 1) {
        return 2;
    }
    (void)signal(SIGHUP, SIG_IGN);
    struct pollfd p = {.fd = listener, .events = POLLIN};
    if (poll(&p, 1, ACCESS_WAIT_MS) != 1) {
        (void)unlink(argv[2]);
        return 0;
    }
    int to = accept(listener, NULL, NULL);
    (void)unlink(argv[2]);
    int fds[BATCH];
    bool ok = to >= 0;
    for (size_t at = 0; ok && at < count; at += BATCH) {
        size_t n = count - at < BATCH ? count - at : BATCH;
        for (size_t i = 0; i < n; i++) {
            fds[i] = FIRST_FD + (int)(at + i);
        }
        ok = send_batch(to, fds, n);
    }
    return ok && send_batch(to, NULL, 0) ? 0 : 1;
}

/* --- leaving --- */

/* After fork, in a process that had threads: nothing but system calls. */
static void become_holder(char *const argv[], const int *fds, size_t count)
{
    int top = FIRST_FD + (int)count;
    /* All out of the way first, for a target place may hold what is still to be moved. */
    int moved[KEEP_FDS_MAX + 2];
    for (size_t i = 0; i < count; i++) {
        moved[i] = fcntl(fds[i], F_DUPFD, top);
        if (moved[i] < 0) {
            _exit(1);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (dup2(moved[i], FIRST_FD + (int)i) < 0) {
            _exit(1);
        }
    }
    if (close_range((unsigned)top, ~0u, 0) != 0) {
        _exit(1);
    }
    int nowhere = open("/dev/null", O_RDWR); /* whoever reads our log must not wait for this one */
    for (int i = 0; i < FIRST_FD; i++) {
        (void)dup2(nowhere, i);
    }
    close(nowhere);
    (void)setsid();
    (void)execv("/proc/self/exe", argv);
    _exit(1);
}

int keep_leave(const char *path, struct blob text, const int *fds, size_t count, struct errmsg *em)
{
    char number[24];
    int all[KEEP_FDS_MAX + 2];
    char *copy = xasprintf("%s", path);
    char *const argv[] = {(char *)(uintptr_t)"rap", (char *)(uintptr_t)"__keep", copy, number,
                          NULL};
    (void)snprintf(number, sizeof number, "%zu", count);
    int memory = memfd_create("rap-kept", 0);
    int listener = bound_socket(path);
    int rc = 0;
    if (count > KEEP_FDS_MAX || memory < 0 || listener < 0 ||
        write(memory, text.data, text.len) != (ssize_t)text.len) {
        rc = errmsg_set(em, -ERR_IO, "%s: %s", path, strerror(errno));
        goto out;
    }
    all[0] = memory;
    memcpy(all + 1, fds, count * sizeof *fds);
    all[count + 1] = listener;
    pid_t pid = fork();
    if (pid == 0) {
        /* Not our child: nobody waits for it. */
        if (fork() == 0) {
            become_holder(argv, all, count + 2);
        }
        _exit(0);
    }
    if (pid < 0 || waitpid(pid, NULL, 0) != pid) {
        rc = errmsg_set(em, -ERR_IO, "cannot start a process: %s", strerror(errno));
    }
out:
    if (memory >= 0) {
        close(memory);
    }
    if (listener >= 0) {
        close(listener);
    }
    if (rc != 0) {
        (void)unlink(path);
    }
    free(copy);
    return rc;
}

/* --- taking back --- */

/* Descriptors of one message; 0 the end, -1 it broke off. */
static int take_batch(int from, int fds[BATCH])
{
    uint32_t n = 0;
    struct iovec part = {.iov_base = &n, .iov_len = sizeof n};
    union {
        char bytes[CMSG_SPACE(BATCH * sizeof(int))];
        struct cmsghdr align;
    } control;
    struct msghdr m = {.msg_iov = &part,
                       .msg_iovlen = 1,
                       .msg_control = control.bytes,
                       .msg_controllen = sizeof control.bytes};
    if (TEMP_FAILURE_RETRY(recvmsg(from, &m, MSG_CMSG_CLOEXEC | MSG_WAITALL)) !=
        (ssize_t)sizeof n) {
        return -1;
    }
    n = be32toh(n);
    struct cmsghdr *c = CMSG_FIRSTHDR(&m);
    size_t got = c == NULL ? 0 : (c->cmsg_len - CMSG_LEN(0)) / sizeof(int);
    if (got > 0) {
        memcpy(fds, CMSG_DATA(c), got * sizeof(int));
    }
    return got == n ? (int)n : -1;
}

static int read_text(int fd, struct buf *out)
{
    off_t len = lseek(fd, 0, SEEK_END);
    uint8_t *to = len > 0 ? buf_grow(out, (size_t)len) : NULL;
    return to != NULL && pread(fd, to, (size_t)len, 0) == (ssize_t)len ? 0 : -ERR_IO;
}

int keep_take(const char *path, struct buf *ret_text, int *ret_fds, size_t *ret_count)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct timeval limit = {.tv_sec = READY_MS / 1000};
    int batch[BATCH];
    size_t count = 0;
    int n = -1;
    if (strlen(path) >= sizeof at.sun_path) {
        return -ERR_NOT_FOUND;
    }
    memcpy(at.sun_path, path, strlen(path) + 1);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) != 0 ||
        connect(fd, (struct sockaddr *)&at, sizeof at) != 0) {
        if (fd >= 0) {
            close(fd);
        }
        return -ERR_NOT_FOUND;
    }
    int memory = -1;
    while ((n = take_batch(fd, batch)) > 0) {
        for (int i = 0; i < n; i++) {
            if (memory < 0) {
                memory = batch[i];
            } else if (count < KEEP_FDS_MAX) {
                ret_fds[count++] = batch[i];
            } else {
                close(batch[i]);
            }
        }
    }
    close(fd);
    int rc = memory < 0 || n < 0 ? -ERR_IO : read_text(memory, ret_text);
    if (memory >= 0) {
        close(memory);
    }
    for (size_t i = 0; rc != 0 && i < count; i++) {
        close(ret_fds[i]);
    }
    *ret_count = rc == 0 ? count : 0;
    return rc;
}
