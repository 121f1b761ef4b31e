#include "admin/server/terminal/shell_keep.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define HAND_MS 2000 /* the other end is a process of the same node */

bool shell_is_name(const char *text)
{
    return strlen(text) == SHELL_NAME_LEN && strspn(text, "0123456789abcdef") == SHELL_NAME_LEN;
}

static bool door_address(const char *dir, const char *name, struct sockaddr_un *ret)
{
    *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
    int len = snprintf(ret->sun_path, sizeof ret->sun_path, "%s/%s", dir, name);
    return len > 0 && (size_t)len < sizeof ret->sun_path;
}

int shell_door_open(const char *dir, const char *name)
{
    struct sockaddr_un at;
    int door = door_address(dir, name, &at)
                   ? socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)
                   : -1;
    if (door >= 0 &&
        (bind(door, (const struct sockaddr *)&at, sizeof at) != 0 || listen(door, 4) != 0)) {
        close(door);
        door = -1;
    }
    return door;
}

void shell_door_close(const char *dir, const char *name, int door)
{
    struct sockaddr_un at;
    if (door >= 0) {
        close(door);
        if (door_address(dir, name, &at)) {
            (void)unlink(at.sun_path);
        }
    }
}

union rights {
    struct cmsghdr head;
    char room[CMSG_SPACE(sizeof(int))];
};

static bool is_ready(int fd)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    return poll(&p, 1, HAND_MS) == 1;
}

int shell_door_take(int door, char line[SHELL_SIGNED_MAX])
{
    union rights rights;
    struct iovec text = {.iov_base = line, .iov_len = SHELL_SIGNED_MAX - 1};
    struct msghdr m = {.msg_iov = &text,
                       .msg_iovlen = 1,
                       .msg_control = rights.room,
                       .msg_controllen = sizeof rights.room};
    int connection = -1;
    int who = accept4(door, NULL, NULL, SOCK_CLOEXEC);
    if (who < 0) {
        return -1;
    }
    ssize_t n = is_ready(who) ? recvmsg(who, &m, MSG_CMSG_CLOEXEC | MSG_DONTWAIT) : -1;
    const struct cmsghdr *c = n > 0 ? CMSG_FIRSTHDR(&m) : NULL;
    if (c != NULL && c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_RIGHTS &&
        c->cmsg_len == CMSG_LEN(sizeof connection)) {
        memcpy(&connection, CMSG_DATA(c), sizeof connection);
    }
    line[n > 0 ? n : 0] = '\0';
    if (connection >= 0) {
        (void)send(who, "", 1, MSG_NOSIGNAL); /* it is here: the other one may end */
    }
    close(who);
    return connection;
}

bool shell_hand_over(const char *dir, const char *name, int connection, const char *line)
{
    struct sockaddr_un at;
    char taken;
    union rights rights = {.head = {.cmsg_len = CMSG_LEN(sizeof connection),
                                    .cmsg_level = SOL_SOCKET,
                                    .cmsg_type = SCM_RIGHTS}};
    struct iovec text = {.iov_base = (void *)(uintptr_t)line, .iov_len = strlen(line)};
    struct msghdr m = {.msg_iov = &text,
                       .msg_iovlen = 1,
                       .msg_control = rights.room,
                       .msg_controllen = sizeof rights.room};
    memcpy(CMSG_DATA(&rights.head), &connection, sizeof connection);
    int to = door_address(dir, name, &at) ? socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0) : -1;
    bool good = to >= 0 && connect(to, (const struct sockaddr *)&at, sizeof at) == 0 &&
                sendmsg(to, &m, MSG_NOSIGNAL) > 0 && is_ready(to) && recv(to, &taken, 1, 0) == 1;
    if (to >= 0) {
        close(to);
    }
    return good;
}
