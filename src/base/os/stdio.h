/* Standard input and output as streams of a loop, whatever they are. Linux opens a pipe a second time. Everything else cannot be
 * polled, or is shared with other processes, so a thread copies it to or from a socket pair. Closing the streams closes what they
 * stand for, and changes no setting that another process sees. A process uses these functions once. */
#ifndef RAP_BASE_OS_STDIO_H
#define RAP_BASE_OS_STDIO_H

#include "base/base.h"

#include <uv.h>

/* 0 or an error of libuv. If both are one socket, the end of the output shuts that socket down for writing. With ends_input, the
 * input ends then instead, and the socket closes with the process: its peer then finds standard error complete. */
int stdio_open(uv_loop_t *loop, bool ends_input, uv_stream_t **ret_in, uv_stream_t **ret_out);
/* After both streams were closed: waits until all output is written. */
void stdio_finish(void);
/* ssh ends its ProxyCommand as soon as the pipe closes. While that is delayed, the process has time to print why the connection
 * failed. */
void stdio_delay_hangup(bool delay);
/* Blocks and discards the input until it ends or pauses, so that its writer gets no broken pipe. Not on Windows. */
void stdio_discard_input(void);

#endif
