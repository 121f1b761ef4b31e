/* The node of a person's own computer ends when nobody needed it for a while. Who starts it: client/login/computer.h. */
#ifndef RAP_NODE_COMPUTER_H
#define RAP_NODE_COMPUTER_H

#include <stdbool.h>
#include <stdint.h>
#include "base/base.h"

#include <uv.h>

struct computer {
    uint64_t used_ms; /* when a program of the person's was last connected, monotonic */
    /* How many programs had come by the last look: many stay for less time than passes between two looks. */
    uint64_t came;
    uint64_t idle_ms; /* 0: the node never exits by itself */
    uv_timer_t timer;
    uv_signal_t sigint, sigterm;
};

#endif
