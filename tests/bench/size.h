/* The tiny size of a benchmark program, at which tests/bench/smoke checks that it completes. */
#ifndef RAP_BENCH_SIZE_H
#define RAP_BENCH_SIZE_H

#include <stdbool.h>

#define BENCH_SKIPPED 77 /* the exit status of a benchmark that cannot run on this machine */

extern bool bench_tiny;
#define SIZED(normal, tiny) (bench_tiny ? (tiny) : (normal))

/* Removes a leading --tiny from the arguments and sets bench_tiny. Returns the new argc. */
int bench_read_size(int argc, char **argv);

#endif
