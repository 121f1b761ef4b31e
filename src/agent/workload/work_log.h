/* What a workload has written: files log.1, log.2, ... of its directory. A number is never used twice, so a place (file,
 * offset) stays one when files are rotated away. */
#ifndef RAP_AGENT_WORK_WORK_LOG_H
#define RAP_AGENT_WORK_WORK_LOG_H

#include "wire/messages/workload_msg.h"

#include <sys/types.h>

#define WORK_LOG_FILE_BYTES (10u << 20)
#define WORK_LOG_FILES 5

struct work_log {
    int dir; /* not owned */
    int fd;
    int times;         /* log_times.h; -1: not open */
    int64_t last_step; /* the time of its last record */
    bool mid_line;
    uint64_t number;
    uint64_t size;
    uint64_t lost_bytes; /* that the disk did not take */
};

/* Goes on behind what is there. A disk that takes nothing loses what is written; it holds nobody up. */
void work_log_open(struct work_log *l, int dir);
void work_log_add(struct work_log *l, const void *data, size_t len);
/* Adds a line of the supervisor, which starts with "rap: ". */
void work_log_note(struct work_log *l, const char *fmt, ...) PRINTF_LIKE(2, 3);
void work_log_close(struct work_log *l);

/* To read, a file of a workload's directory, where its program may have put anything: no link is followed, no pipe waited for. -1:
 * there is no such file. */
int work_open_plain(int dir, const char *name);

/* Fills in the answer, whose bytes go to out. 0 also when there is nothing new; -ERR_NOT_FOUND: it has written nothing yet. */
int work_log_read(int dir, const struct workload_log_ask *ask, struct workload_log *ret,
                  struct buf *out);

#endif
