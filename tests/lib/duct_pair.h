/* Two ducts with a way between them that breaks, a program at each end, and processes that are replaced. */
#ifndef RAP_TESTS_LIB_DUCT_PAIR_H
#define RAP_TESTS_LIB_DUCT_PAIR_H

#include "stream/duct.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define FRAMES_MAX 64
#define OFFERS_MAX 2 /* queued frames at which duct_config.offer refuses data */

struct frame {
    size_t len;
    uint8_t *data;
};
struct end {
    struct duct duct;
    union {
        uv_pipe_t pipe;
        uv_tcp_t tcp;
        uv_stream_t stream;
    } local;
    int fd;                         /* what a program at this end holds */
    struct frame queue[FRAMES_MAX]; /* on its way to the other end */
    size_t queued;
    bool up;
    int ended; /* 0 not, 1 with rc: */
    int rc;
    uint64_t wrote, read_back; /* by the program */
    uint64_t to_write;
    bool eof, broke; /* the program read an end, or an error */
};
struct duct_pair {
    uv_loop_t loop;
    struct end a, b;
    uint64_t random;
    bool tcp;        /* the programs' connections */
    bool offers;     /* the ducts have duct_config.offer */
    uint64_t speaks; /* both ends, to duct_link */
};

uint64_t duct_pair_next(struct duct_pair *p);
/* Without a program. */
void begin_duct(struct duct_pair *p, struct end *e);
void open_end(struct duct_pair *p, struct end *e, uint64_t to_write);
/* The program at one end: writes, reads, and looks at every byte. */
void work(struct duct_pair *p, struct end *e, const struct end *other);
/* Frames of `from`, at most so many. */
void deliver(struct end *from, struct end *to, size_t max);
void drop(struct end *e);
/* A new way: each tells what it has. What was on the old one is lost. */
void link_up(struct duct_pair *p);
/* The process at this end stops, and the next one goes on with its socket. The way is gone. */
bool replace(struct duct_pair *p, struct end *e);
void finish(struct duct_pair *p);

#endif
