#include "client/names/questions.h"

#include "base/clock.h"
#include "base/text.h"
#include "wire/service_names.h"

#include <sys/socket.h>

#define LINE_MAX_BYTES 320
#define ANSWER_MAX_BYTES (64u << 20) /* the list of all names */
#define SUFFIX "." NAMES_DOMAIN

struct asker {
    struct questions *all;
    uv_pipe_t pipe;
    uv_write_t write;
    char line[LINE_MAX_BYTES];
    size_t len;
    bool asked, closing;
    uint64_t came_ms;
    struct buf answer;
    LIST_ENTRY(asker) link;
};

static void on_asker_closed(uv_handle_t *h)
{
    struct asker *q = h->data;
    LIST_REMOVE(q, link);
    buf_fini(&q->answer);
    free(q);
}

static void asker_close(struct asker *q)
{
    if (!q->closing) {
        q->closing = true;
        uv_close((uv_handle_t *)&q->pipe, on_asker_closed);
    }
}

static void on_written(uv_write_t *w, int status)
{
    (void)status;
    asker_close(w->data);
}

static void reply(struct asker *q)
{
    uv_buf_t b = uv_buf_init((char *)q->answer.data, (unsigned)q->answer.len);
    q->write.data = q;
    if (b.len == 0 || uv_write(&q->write, (uv_stream_t *)&q->pipe, &b, 1, on_written) != 0) {
        asker_close(q);
    }
}

static void answer(struct asker *q)
{
    q->all->callbacks->answer(q->all->data, q->line, q->came_ms, &q->answer);
    if (q->answer.len > 0) {
        reply(q);
    }
}

static void on_question(struct asker *q)
{
    const size_t len = strlen(q->line), suffix = sizeof SUFFIX - 1;
    uv_os_fd_t fd = -1;
    q->asked = true;
    for (char *p = q->line; *p != '\0'; p++) {
        *p = text_lower(*p);
    }
    if (len > suffix && strcmp(q->line + len - suffix, SUFFIX) == 0) {
        q->line[len - suffix] = '\0';
    }
    q->came_ms = clock_mono_ms();
    if (uv_fileno((const uv_handle_t *)&q->pipe, &fd) == 0 &&
        q->all->callbacks->may_answer(q->all->data, fd)) {
        answer(q);
    } else {
        asker_close(q);
    }
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct asker *q = h->data;
    (void)suggested;
    *buf = uv_buf_init(q->line + q->len, (unsigned)(sizeof q->line - 1 - q->len));
}

static void on_read(uv_stream_t *s, ssize_t got, const uv_buf_t *buf)
{
    struct asker *q = s->data;
    (void)buf;
    if (got < 0) { /* it does not wait any more, or asks too much */
        asker_close(q);
        return;
    }
    q->len += (size_t)got;
    char *end = memchr(q->line, '\n', q->len);
    if (end != NULL && !q->asked) {
        *end = '\0';
        on_question(q);
    }
}

static void on_asker(uv_stream_t *listener, int status)
{
    struct questions *all = listener->data;
    struct asker *q = xcalloc(1, sizeof *q);
    q->all = all;
    buf_init(&q->answer, ANSWER_MAX_BYTES);
    LIST_INSERT_HEAD(&all->askers, q, link);
    CHECK(uv_pipe_init(listener->loop, &q->pipe, 0) == 0);
    q->pipe.data = q;
    if (status != 0 || uv_accept(listener, (uv_stream_t *)&q->pipe) != 0 ||
        uv_read_start((uv_stream_t *)&q->pipe, on_alloc, on_read) != 0) {
        asker_close(q);
    }
}

void questions_open(struct questions *all, uv_loop_t *loop, int listener,
                    const struct question_callbacks *callbacks, void *data)
{
    *all = (struct questions){.callbacks = callbacks, .data = data};
    LIST_INIT(&all->askers);
    CHECK(uv_pipe_init(loop, &all->listener, 0) == 0);
    all->listener.data = all;
    CHECK(uv_pipe_open(&all->listener, listener) == 0 &&
          uv_listen((uv_stream_t *)&all->listener, SOMAXCONN, on_asker) == 0);
}

void questions_answer_pending(struct questions *all)
{
    struct asker *q;
    LIST_FOREACH(q, &all->askers, link)
    {
        if (q->asked && !q->closing && q->answer.len == 0) {
            answer(q);
        }
    }
}

void questions_close(struct questions *all)
{
    struct asker *q;
    uv_close((uv_handle_t *)&all->listener, NULL);
    LIST_FOREACH(q, &all->askers, link)
    {
        if (q->answer.len == 0) {
            asker_close(q);
        }
    }
}
