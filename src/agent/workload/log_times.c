#include "agent/workload/log_times.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* A record is a uint64_t in the host's byte order, with the time above the offset. */
#define OFFSET_MASK ((UINT64_C(1) << LOG_TIMES_OFFSET_BITS) - 1)
#define RECORD_BYTES sizeof(uint64_t)

static const char *times_name(uint64_t number, char out[32])
{
    (void)snprintf(out, 32, "times.%llu", (unsigned long long)number);
    return out;
}

/* A partial record would shift all later ones. */
static bool drop_partial_record(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 && ftruncate(fd, st.st_size - st.st_size % (off_t)RECORD_BYTES) == 0;
}

int log_times_create(int dir, uint64_t number)
{
    char name[32];
    const int fd = openat(dir, times_name(number, name),
                          O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK,
                          0640);
    if (fd >= 0 && !drop_partial_record(fd)) {
        close(fd);
        return -1;
    }
    return fd;
}

void log_times_remove(int dir, uint64_t number)
{
    char name[32];
    (void)unlinkat(dir, times_name(number, name), 0); /* the file may not exist */
}

bool log_times_append(int fd, uint64_t offset, int64_t wall_ms)
{
    const uint64_t record = (uint64_t)(wall_ms / LOG_TIMES_STEP_MS) << LOG_TIMES_OFFSET_BITS |
                            (offset & OFFSET_MASK);
    /* Records never straddle a block of the file system, so a full disk does not split one. */
    return write(fd, &record, sizeof record) == (ssize_t)sizeof record;
}

void log_times_open(struct log_times *t, int dir, uint64_t number)
{
    char name[32];
    struct stat st;
    *t = (struct log_times){.fd = openat(dir, times_name(number, name),
                                         O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)};
    if (t->fd >= 0 && fstat(t->fd, &st) == 0 && S_ISREG(st.st_mode)) {
        t->count = (uint64_t)st.st_size / RECORD_BYTES;
    }
}

void log_times_close(struct log_times *t)
{
    if (t->fd >= 0) {
        close(t->fd);
    }
    *t = (struct log_times){.fd = -1};
}

static uint64_t read_record(const struct log_times *t, uint64_t index)
{
    uint64_t record = 0;
    const ssize_t n = pread(t->fd, &record, sizeof record, (off_t)(index * RECORD_BYTES));
    return n == (ssize_t)sizeof record ? record : 0;
}

/* The first record from `low` on whose masked value is at least `value`; t->count if there is none. */
static uint64_t search_records(const struct log_times *t, uint64_t low, uint64_t mask,
                               uint64_t value)
{
    uint64_t high = t->count;
    /* Consecutive lines have the same record or the next one, so those two are tried first. */
    for (unsigned step = 0; low < high; step++) {
        const uint64_t middle = step < 2 ? low : low + (high - low) / 2;
        if ((read_record(t, middle) & mask) < value) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

int64_t log_times_at(struct log_times *t, uint64_t offset)
{
    t->next = search_records(t, t->next, OFFSET_MASK, offset + 1);
    return t->next == 0 ? 0
                        : (int64_t)(read_record(t, t->next - 1) >> LOG_TIMES_OFFSET_BITS) *
                              LOG_TIMES_STEP_MS;
}

bool log_times_find(const struct log_times *t, int64_t wall_ms, uint64_t *ret_offset)
{
    const uint64_t steps = (uint64_t)(wall_ms / LOG_TIMES_STEP_MS);
    if (steps > UINT64_MAX >> LOG_TIMES_OFFSET_BITS) {
        return false;
    }
    const uint64_t index = search_records(t, 0, ~OFFSET_MASK, steps << LOG_TIMES_OFFSET_BITS);
    if (index == t->count) {
        return false;
    }
    *ret_offset = read_record(t, index) & OFFSET_MASK;
    return true;
}
