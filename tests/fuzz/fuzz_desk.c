/* A worker and a page that say whatever they like, in pieces: the node passes on whole batches that may go that way, and no others. */
#include "agent/desktop/desk.h"
#include "fuzz/fuzz.h"

#include <sys/socket.h>
#include <unistd.h>

struct end {
    int fd;
    enum batch_way way; /* of what comes there */
    uint8_t head[BATCH_HEAD];
    size_t have;
    uint32_t left;
};

static void on_ended(void *data)
{
    *(bool *)data = true;
}

static void check_heard(struct end *e)
{
    static uint8_t room[65536];
    struct batch b;
    ssize_t n;
    while ((n = recv(e->fd, room, sizeof room, MSG_DONTWAIT)) > 0) {
        for (ssize_t i = 0; i < n;) {
            if (e->left > 0) {
                const ssize_t part = n - i < (ssize_t)e->left ? n - i : (ssize_t)e->left;
                e->left -= (uint32_t)part;
                i += part;
                continue;
            }
            e->head[e->have++] = room[i++];
            if (e->have == BATCH_HEAD) {
                batch_get(e->head, &b);
                CHECK(batch_refusal(&b, e->way) == NULL);
                e->left = b.length;
                e->have = 0;
            }
        }
    }
}

/* Pieces of {0: the worker says, 1: the page; length; bytes}. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct adapters all;
    struct errmsg em = ERRMSG_INIT;
    uv_loop_t loop;
    bool over = false;
    int pair[2], page;
    CHECK(uv_loop_init(&loop) == 0);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
    CHECK(desk_open(&(struct desk_config){.loop = &loop,
                                          .adapters = &all,
                                          .binding = {.runtime = "vnc-worker"},
                                          .worker = pair[0],
                                          .data = &over,
                                          .ended = on_ended},
                    &page, &em) == 0);
    struct end ends[] = {{.fd = pair[1], .way = BATCH_TO_WORKER},
                         {.fd = page, .way = BATCH_TO_PAGE}};
    for (size_t at = 0; at + 2 < size && !over;) {
        const size_t len = data[at + 1] < size - at - 2 ? data[at + 1] : size - at - 2;
        (void)send(ends[data[at] & 1].fd, data + at + 2, len, MSG_DONTWAIT | MSG_NOSIGNAL);
        at += 2 + len;
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        check_heard(&ends[0]);
        check_heard(&ends[1]);
    }
    close(page);
    close(pair[1]);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    CHECK(over && uv_loop_close(&loop) == 0);
    CHECK(all.n.accepted_total >= all.n.acked_total && all.current == NULL);
    adapters_fini(&all);
    return 0;
}
