#include "base/os/udp_group.h"

#include <linux/filter.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#define MESSAGE_BYTES_MAX 65536

struct group_socket {
    int fd;
    uint8_t *data; /* of its oldest message; NULL: the socket was empty */
    struct udp_incoming message;
};

struct udp_group {
    struct udp_group_config cfg;
    int epoll_fd;
    size_t count;
    struct group_socket sockets[UDP_GROUP_MAX];
    struct group_socket *returned; /* the caller has its message */
    uint64_t polled_ns;            /* an empty socket has no message from before this time */
    uint8_t
        *buffers[UDP_GROUP_MAX]; /* the free ones, as a stack, so that few are in the CPU's cache */
    size_t buffer_count;
};

/* The kernel numbers the sockets in the order of their binds, so a twin has number 1. The program chooses the twin for
 * a datagram whose first bit is set, and otherwise one of `count` other sockets. */
static int steer(int fd, size_t count, bool has_twin)
{
    struct sock_filter which[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, has_twin ? 0x80 : 0, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 1),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_RANDOM)),
        BPF_STMT(BPF_ALU | BPF_MOD | BPF_K, (uint32_t)count),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 1, 0),
        BPF_STMT(BPF_ALU | BPF_ADD | BPF_K, has_twin),
        BPF_STMT(BPF_RET | BPF_A, 0),
    };
    const struct sock_fprog program = {.len = ARRAY_SIZE(which), .filter = which};
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof program);
}

static int switch_option(int fd, int name, int on)
{
    return setsockopt(fd, SOL_SOCKET, name, &on, sizeof on);
}

/* The first socket was bound alone, so no other process has the address, and SO_REUSEPORT concerns only our sockets. */
static int open_beside(int fd, bool wildcard)
{
    struct sockaddr_storage bound;
    socklen_t len = sizeof bound;
    if (os_getsockname(fd, &bound, &len) != 0 || switch_option(fd, SO_REUSEPORT, 1) != 0) {
        return -1;
    }
    const int other = os_udp_open(bound.ss_family, wildcard);
    if (other >= 0 &&
        (switch_option(other, SO_REUSEPORT, 1) != 0 || os_bind(other, &bound, len) != 0)) {
        (void)close(other);
        return -1;
    }
    return other;
}

int os_udp_open_twin(int fd, bool wildcard)
{
    const int twin = open_beside(fd, wildcard);
    if (twin >= 0 && steer(twin, 1, true) != 0) {
        (void)close(twin);
        return -1;
    }
    return twin;
}

static bool add_socket(struct udp_group *g, int fd)
{
    if (fd < 0) {
        return false;
    }
    struct group_socket *s = &g->sockets[g->count++];
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = s};
    s->fd = fd;
    if (g->cfg.queues_errors) {
        os_udp_queue_errors(fd); /* the kernel gives an error to any socket of the address */
    }
    g->buffers[g->buffer_count++] = xmalloc(MESSAGE_BYTES_MAX);
    return switch_option(fd, SO_TIMESTAMPNS, 1) == 0 &&
           epoll_ctl(g->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0;
}

struct udp_group *os_udp_group_open(const struct udp_group_config *cfg)
{
    CHECK(cfg->count > 1 && cfg->count <= UDP_GROUP_MAX);
    const int epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    if (epoll_fd < 0) {
        return NULL;
    }
    struct udp_group *g = xmalloc(sizeof *g);
    *g = (struct udp_group){.cfg = *cfg, .epoll_fd = epoll_fd};
    bool ok = add_socket(g, cfg->fd);
    while (ok && g->count < cfg->count) {
        ok = add_socket(g, open_beside(cfg->fd, cfg->wildcard));
    }
    if (!ok || steer(cfg->fd, cfg->count, cfg->has_twin) != 0) {
        os_udp_group_close(g);
        os_udp_group_free(g);
        return NULL;
    }
    return g;
}

void os_udp_group_close(struct udp_group *g)
{
    /* If this fails, the kernel still chooses one of the remaining sockets. */
    (void)steer(g->cfg.fd, 1, g->cfg.has_twin);
    (void)switch_option(g->cfg.fd, SO_TIMESTAMPNS, 0);
    for (size_t i = 1; i < g->count; i++) {
        (void)close(g->sockets[i].fd);
    }
    (void)close(g->epoll_fd);
}

void os_udp_group_free(struct udp_group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        free(g->sockets[i].data);
    }
    for (size_t i = 0; i < g->buffer_count; i++) {
        free(g->buffers[i]);
    }
    free(g);
}

int os_udp_group_fd(const struct udp_group *g)
{
    return g->epoll_fd;
}

static void read_ahead(struct udp_group *g, struct group_socket *s)
{
    if (s->data == NULL && os_udp_receive(s->fd, g->buffers[g->buffer_count - 1], MESSAGE_BYTES_MAX,
                                          &s->message, 1) == 1) {
        s->data = g->buffers[--g->buffer_count];
    }
}

int os_udp_group_poll(struct udp_group *g)
{
    struct epoll_event events[UDP_GROUP_MAX];
    struct timespec now;
    int failed = -1;
    CHECK(clock_gettime(CLOCK_REALTIME, &now) == 0);
    g->polled_ns = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
    const int ready = epoll_wait(g->epoll_fd, events, UDP_GROUP_MAX, 0);
    for (int i = 0; i < ready; i++) {
        struct group_socket *s = events[i].data.ptr;
        failed = (events[i].events & EPOLLERR) != 0 ? s->fd : failed;
        read_ahead(g, s);
    }
    return failed;
}

static struct group_socket *with_oldest_message(struct udp_group *g)
{
    struct group_socket *oldest = NULL;
    for (struct group_socket *s = g->sockets; s < g->sockets + g->count; s++) {
        if (s->data != NULL &&
            (oldest == NULL || s->message.arrived_ns < oldest->message.arrived_ns)) {
            oldest = s;
        }
    }
    return oldest;
}

const uint8_t *os_udp_group_receive(struct udp_group *g, struct udp_incoming *ret)
{
    if (g->returned != NULL) {
        g->buffers[g->buffer_count++] = g->returned->data;
        g->returned->data = NULL;
        read_ahead(g, g->returned);
    }
    g->returned = with_oldest_message(g);
    if (g->returned == NULL) {
        return NULL;
    }
    if (g->returned->message.arrived_ns >= g->polled_ns) {
        (void)os_udp_group_poll(g); /* an error remains for the caller's next poll */
        g->returned = with_oldest_message(g);
    }
    *ret = g->returned->message;
    return g->returned->data;
}
