/* When the lines of a log were written. The file log.N holds exactly what the program wrote. The file times.N beside it
 * has a record for each line whose time differs from that of the line before: the line's offset and the time, in steps of
 * 10 ms. A supervisor of release 0.1.0 writes no such file. */
#ifndef RAP_AGENT_WORKLOAD_LOG_TIMES_H
#define RAP_AGENT_WORKLOAD_LOG_TIMES_H

#include "base/base.h"

#define LOG_TIMES_STEP_MS 10
#define LOG_TIMES_OFFSET_BITS 24

/* Opens times.N for appending; -1 on failure. */
int log_times_create(int dir, uint64_t number);
void log_times_remove(int dir, uint64_t number);
bool log_times_append(int fd, uint64_t offset, int64_t wall_ms);

/* Reads the times of one file, at offsets that do not decrease. */
struct log_times {
    int fd;
    uint64_t count;
    uint64_t next; /* the number of records at or before the last offset */
};
void log_times_open(struct log_times *t, int dir, uint64_t number);
void log_times_close(struct log_times *t);
/* The time of the line that starts at this offset; 0: unknown. */
int64_t log_times_at(struct log_times *t, uint64_t offset);
/* The offset of the first line that was written at or after a time. False: the file has no such line. */
bool log_times_find(const struct log_times *t, int64_t wall_ms, uint64_t *ret_offset);

#endif
