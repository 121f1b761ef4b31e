#include "lib/duct_pair.h"

#include "stream/duct_data.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

uint64_t duct_pair_next(struct duct_pair *p)
{
    p->random = p->random * 6364136223846793005ULL + 1442695040888963407ULL;
    return p->random >> 33;
}

static int on_send(void *data, struct blob frame)
{
    struct end *e = data;
    if (!e->up) {
        return -ERR_CLOSED;
    }
    if (e->queued == FRAMES_MAX) {
        return -ERR_BUSY;
    }
    struct frame *f = &e->queue[e->queued++];
    f->len = frame.len;
    f->data = xmalloc(frame.len);
    memcpy(f->data, frame.data, frame.len);
    return 0;
}

static int on_offer(void *data, struct blob head, struct blob body)
{
    struct end *e = data;
    return e->up && e->queued >= OFFERS_MAX ? -ERR_BUSY : duct_send_joined(&e->duct, head, body);
}

static void on_ended(void *data, int rc, const char *why)
{
    struct end *e = data;
    (void)why;
    e->ended = 1;
    e->rc = rc;
}

void begin_duct(struct duct_pair *p, struct end *e)
{
    duct_init(&e->duct, &(struct duct_config){.loop = &p->loop,
                                              .data = e,
                                              .send = on_send,
                                              .offer = p->offers ? on_offer : NULL,
                                              .ended = on_ended});
}

/* fds[0]: the duct's. Small buffers of the kernel, so that writes are half done. */
static void connected(bool tcp, int fds[2])
{
    if (!tcp) {
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
        return;
    }
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    int small = 16384;
    int l = socket(AF_INET, SOCK_STREAM, 0);
    fds[1] = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(setsockopt(l, SOL_SOCKET, SO_SNDBUF, &small, sizeof small), 0);
    assert_int_equal(bind(l, (struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(l, 1), 0);
    assert_int_equal(getsockname(l, (struct sockaddr *)&at, &len), 0);
    assert_int_equal(connect(fds[1], (struct sockaddr *)&at, len), 0);
    fds[0] = accept4(l, NULL, NULL, SOCK_NONBLOCK);
    assert_true(fds[0] >= 0 && fcntl(fds[1], F_SETFL, O_NONBLOCK) == 0);
    close(l);
}

static void attach(struct duct_pair *p, struct end *e, int fd)
{
    if (p->tcp) {
        assert_int_equal(uv_tcp_init(&p->loop, &e->local.tcp), 0);
        assert_int_equal(uv_tcp_open(&e->local.tcp, fd), 0);
    } else {
        assert_int_equal(uv_pipe_init(&p->loop, &e->local.pipe, 0), 0);
        assert_int_equal(uv_pipe_open(&e->local.pipe, fd), 0);
    }
    duct_attach(&e->duct, &e->local.stream, &e->local.stream);
}

void open_end(struct duct_pair *p, struct end *e, uint64_t to_write)
{
    int fds[2];
    connected(p->tcp, fds);
    *e = (struct end){.fd = fds[1], .to_write = to_write};
    begin_duct(p, e);
    attach(p, e, fds[0]);
}

static uint8_t byte_at(uint64_t n)
{
    return (uint8_t)(n * 2654435761u >> 11);
}

void work(struct duct_pair *p, struct end *e, const struct end *other)
{
    uint8_t buf[8192];
    size_t n = duct_pair_next(p) % sizeof buf;
    n = n > e->to_write - e->wrote ? (size_t)(e->to_write - e->wrote) : n;
    for (size_t i = 0; i < n; i++) {
        buf[i] = byte_at(e->wrote + i);
    }
    ssize_t done = n > 0 ? write(e->fd, buf, n) : 0;
    e->wrote += done > 0 ? (uint64_t)done : 0;
    if (e->wrote == e->to_write && e->to_write != UINT64_MAX) {
        (void)shutdown(e->fd, SHUT_WR);
    }
    done = read(e->fd, buf, 1 + duct_pair_next(p) % sizeof buf);
    for (ssize_t i = 0; i < done; i++) {
        assert_int_equal(buf[i], byte_at(e->read_back + (uint64_t)i));
    }
    e->read_back += done > 0 ? (uint64_t)done : 0;
    e->eof = e->eof || done == 0;
    e->broke = e->broke || (done < 0 && errno != EAGAIN);
    assert_true(e->read_back <= other->to_write);
}

void deliver(struct end *from, struct end *to, size_t max)
{
    size_t n = from->queued < max ? from->queued : max;
    bool full = from->queued == FRAMES_MAX || from->duct.stalled;
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(duct_frame(&to->duct, blob_of(from->queue[i].data, from->queue[i].len)),
                         0);
        free(from->queue[i].data);
    }
    memmove(from->queue, from->queue + n, (from->queued - n) * sizeof from->queue[0]);
    from->queued -= n;
    if (full && n > 0) {
        duct_writable(&from->duct);
    }
}

void drop(struct end *e)
{
    for (size_t i = 0; i < e->queued; i++) {
        free(e->queue[i].data);
    }
    e->queued = 0;
    e->up = false;
    duct_unlink(&e->duct);
}

void link_up(struct duct_pair *p)
{
    uint64_t a = p->a.duct.received;
    uint64_t b = p->b.duct.received;
    p->a.up = p->b.up = true;
    assert_int_equal(duct_link(&p->a.duct, b, p->speaks), 0);
    assert_int_equal(duct_link(&p->b.duct, a, p->speaks), 0);
}

bool replace(struct duct_pair *p, struct end *e)
{
    struct duct_saved s;
    struct buf kept;
    uv_os_fd_t fd;
    buf_init(&kept, DUCT_WINDOW);
    assert_int_equal(uv_fileno((uv_handle_t *)&e->local, &fd), 0);
    if (e->duct.over || e->ended || duct_save(&e->duct, &kept, &s) != 0) {
        buf_fini(&kept);
        return false;
    }
    fd = dup(fd);
    duct_end(&e->duct, -ERR_CANCELED, "");
    while (!e->ended) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
    }
    e->ended = e->rc = 0;
    begin_duct(p, e);
    duct_restore(&e->duct, &s);
    attach(p, e, fd);
    buf_fini(&kept);
    return true;
}

void finish(struct duct_pair *p)
{
    close(p->a.fd);
    close(p->b.fd);
    drop(&p->a);
    drop(&p->b);
    while (uv_run(&p->loop, UV_RUN_NOWAIT) != 0) {
    }
    assert_int_equal(uv_loop_close(&p->loop), 0);
}
