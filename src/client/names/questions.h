/* The server of NAMES_SOCKET. Each connection sends one line and receives one answer. */
#ifndef RAP_CLIENT_NAMES_QUESTIONS_H
#define RAP_CLIENT_NAMES_QUESTIONS_H

#include "base/buf.h"

#include <sys/queue.h>
#include <uv.h>

struct question_callbacks {
    /* Called once for each question, with the connection's socket. False closes the connection. */
    bool (*may_answer)(void *data, int client);
    /* The line is in lower case and lacks ".rap". An empty `out` keeps the question until questions_answer_pending. */
    void (*answer)(void *data, const char *line, uint64_t came_ms, struct buf *out);
};

struct questions {
    uv_pipe_t listener;
    const struct question_callbacks *callbacks;
    void *data;
    LIST_HEAD(, asker) askers;
};

/* Takes ownership of the listening socket. */
void questions_open(struct questions *all, uv_loop_t *loop, int listener,
                    const struct question_callbacks *callbacks, void *data);
void questions_answer_pending(struct questions *all);
/* Closes the listener, and each connection whose answer is not being sent. Their clients ask again. */
void questions_close(struct questions *all);

#endif
