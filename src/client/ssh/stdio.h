/* Standard input and output as streams of a loop, whatever they are: pipes are opened anew; what cannot be waited for, or
 * must not be changed under others, goes through a thread of its own. Closing the streams closes what they stand for, and
 * whoever shares it finds it as it was. */
#ifndef RAP_ADMIN_USE_STDIO_H
#define RAP_ADMIN_USE_STDIO_H

#include "base/base.h"

#include <pthread.h>
#include <uv.h>

struct stdio_pump {
    pthread_t thread;
    int from, to;
    bool runs;
    bool ends_input; /* with the output */
    bool is_input;   /* `to` is a socket that is the standard input, too */
};
struct stdio {
    uv_pipe_t in, out;
    struct stdio_pump pumps[2];
};

/* 0 or an error of libuv. Where both are one socket, the end of the output is told to its other end. With ends_input the
 * input ends then instead, and the socket closes with the process: whoever has its other end finds standard error complete by then. */
int stdio_open(struct stdio *s, uv_loop_t *loop, bool ends_input);
/* After both streams were closed: until all output is written. */
void stdio_finish(struct stdio *s);
/* ssh sends SIGHUP to its ProxyCommand as soon as the pipe closes. While the signal is delayed, the process has a second
 * to print why the connection failed. */
void stdio_delay_hangup(bool delay);

#endif
