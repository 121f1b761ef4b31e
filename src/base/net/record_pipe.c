#include "base/net/record_pipe.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/net/record_queue.h"
#include "base/os/socket.h"
#include "base/wake.h"

#include <pthread.h>

struct record_inbox {
    struct record_queue queue;
    bool closed;
};

struct record_pipe {
    pthread_mutex_t lock;
    struct record_inbox ends[2];
    struct wake *wake;
    int sockets[2]; /* by end; they carry only the thread's notifications */
};

static bool inbox_has_room(const struct record_inbox *in, size_t len)
{
    const size_t bytes = in->queue.bytes + RECORD_OVERHEAD_BYTES + len;
    return bytes <= RECORD_PIPE_BYTES ||
           bytes <= record_queue_allowance(&in->queue, clock_mono_ms());
}

static enum record_end other_end(enum record_end end)
{
    return end == RECORD_END_LOOP ? RECORD_END_THREAD : RECORD_END_LOOP;
}

/* The caller holds the lock, so the end cannot close meanwhile. */
static void notify_end(struct record_pipe *p, enum record_end end)
{
    if (end == RECORD_END_THREAD) {
        (void)os_send(p->sockets[RECORD_END_LOOP], "", 1); /* A full socket is readable already. */
    } else if (p->wake != NULL) {
        wake_send(p->wake);
    }
}

static void free_record_pipe(struct record_pipe *p)
{
    for (size_t i = 0; i < ARRAY_SIZE(p->ends); i++) {
        os_socket_close(p->sockets[i]);
        record_queue_fini(&p->ends[i].queue);
    }
    CHECK(pthread_mutex_destroy(&p->lock) == 0);
    free(p);
}

struct record_pipe *record_pipe_new(void)
{
    struct record_pipe *p = xcalloc(1, sizeof *p);
    if (os_socket_pair(p->sockets) != 0) {
        free(p);
        return NULL;
    }
    CHECK(pthread_mutex_init(&p->lock, NULL) == 0);
    for (size_t i = 0; i < ARRAY_SIZE(p->ends); i++) {
        CHECK(os_socket_set_nonblocking(p->sockets[i]) == 0);
    }
    return p;
}

void record_pipe_close(struct record_pipe *p, enum record_end end)
{
    CHECK(pthread_mutex_lock(&p->lock) == 0);
    p->ends[end].closed = true;
    const bool last = p->ends[other_end(end)].closed;
    if (!last) {
        notify_end(p, other_end(end));
    }
    CHECK(pthread_mutex_unlock(&p->lock) == 0);
    if (last) {
        free_record_pipe(p);
    }
}

bool record_pipe_peer_closed(struct record_pipe *p, enum record_end end)
{
    CHECK(pthread_mutex_lock(&p->lock) == 0);
    const bool closed = p->ends[other_end(end)].closed;
    CHECK(pthread_mutex_unlock(&p->lock) == 0);
    return closed;
}

void record_pipe_set_wake(struct record_pipe *p, struct wake *wake)
{
    CHECK(pthread_mutex_lock(&p->lock) == 0);
    p->wake = wake;
    notify_end(p, RECORD_END_LOOP); /* The thread may have been faster. */
    CHECK(pthread_mutex_unlock(&p->lock) == 0);
}

int record_pipe_socket(const struct record_pipe *p)
{
    return p->sockets[RECORD_END_THREAD];
}

void record_pipe_clear_socket(struct record_pipe *p)
{
    char notifications[64];
    (void)os_recv(p->sockets[RECORD_END_THREAD], notifications, sizeof notifications);
}

void record_pipe_send(struct record_pipe *p, enum record_end end, struct blob head,
                      struct blob body)
{
    struct record_inbox *to = &p->ends[other_end(end)];
    const size_t len = head.len + body.len;
    CHECK(len > 0);
    CHECK(pthread_mutex_lock(&p->lock) == 0);
    if (!to->closed && inbox_has_room(to, len)) {
        const bool was_empty = to->queue.bytes == 0;
        record_queue_put(&to->queue, head, body);
        if (was_empty) {
            notify_end(p, other_end(end));
        }
    }
    CHECK(pthread_mutex_unlock(&p->lock) == 0);
}

ssize_t record_pipe_receive(struct record_pipe *p, enum record_end end, uint8_t *out, size_t max)
{
    struct record_inbox *own = &p->ends[end];
    CHECK(pthread_mutex_lock(&p->lock) == 0);
    ssize_t result = p->ends[other_end(end)].closed ? -ERR_CLOSED : 0;
    if (own->queue.bytes > 0) {
        result = (ssize_t)record_queue_take(&own->queue, clock_mono_ms(), out, max);
    }
    CHECK(pthread_mutex_unlock(&p->lock) == 0);
    return result;
}
