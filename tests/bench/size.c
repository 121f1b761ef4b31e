#include "bench/size.h"

#include <stdio.h>
#include <string.h>

bool bench_tiny;

int bench_read_size(int argc, char **argv)
{
    bench_tiny = argc > 1 && strcmp(argv[1], "--tiny") == 0;
    if (!bench_tiny) {
        return argc;
    }
    for (int i = 1; i < argc; i++) {
        argv[i] = argv[i + 1];
    }
    (void)puts("tiny size: the figures are not measurements");
    (void)fflush(stdout); /* before the benchmark forks */
    return argc - 1;
}
