#include "agent/workload/work_log.h"

#include "agent/workload/log_times.h"
#include "base/clock.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME_MAX_ 32
/* Lines are counted as far back as this, and that much further for each one that is wanted: a log may have no ends of lines. */
#define TAIL_BYTES (1u << 20)
#define TAIL_LINE_BYTES 1024

_Static_assert(WORK_LOG_FILE_BYTES < 1u << LOG_TIMES_OFFSET_BITS, "a record holds any offset");

static const char *name_of(uint64_t number, char out[NAME_MAX_])
{
    (void)snprintf(out, NAME_MAX_, "log.%llu", (unsigned long long)number);
    return out;
}

/* The lowest and the highest number; 0: there is none. */
static void range(int dir, uint64_t *ret_first, uint64_t *ret_last)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    *ret_first = *ret_last = 0;
    for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
        char *end;
        uint64_t n = strncmp(e->d_name, "log.", 4) == 0 ? strtoull(e->d_name + 4, &end, 10) : 0;
        if (n != 0 && *end == '\0') {
            *ret_first = *ret_first == 0 || n < *ret_first ? n : *ret_first;
            *ret_last = n > *ret_last ? n : *ret_last;
        }
    }
    if (d != NULL) {
        (void)closedir(d);
    } else if (fd >= 0) {
        close(fd);
    }
}

static uint64_t size_of(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 ? (uint64_t)st.st_size : 0;
}

static void open_file(struct work_log *l, uint64_t number)
{
    char name[NAME_MAX_];
    work_log_close(l);
    l->number = number;
    l->fd = openat(l->dir, name_of(number, name),
                   O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0640);
    l->times = l->fd < 0 ? -1 : log_times_create(l->dir, number);
    l->last_step = 0;
    l->size = l->fd < 0 ? 0 : size_of(l->fd);
    if (number > WORK_LOG_FILES) {
        (void)unlinkat(l->dir, name_of(number - WORK_LOG_FILES, name), 0);
        log_times_remove(l->dir, number - WORK_LOG_FILES);
    }
}

void work_log_open(struct work_log *l, int dir)
{
    uint64_t first, last;
    range(dir, &first, &last);
    *l = (struct work_log){.dir = dir, .fd = -1, .times = -1};
    open_file(l, last == 0 ? 1 : last);
}

/* Call before the bytes are written, so that a reader never finds a line without its time. */
static void record_time(struct work_log *l, const uint8_t *bytes, size_t len)
{
    const int64_t now_ms = clock_wall_ms();
    const uint8_t *line_end = l->mid_line ? memchr(bytes, '\n', len) : NULL;
    const size_t line_start = !l->mid_line       ? 0
                              : line_end == NULL ? len
                                                 : (size_t)(line_end - bytes) + 1;
    if (line_start < len && now_ms / LOG_TIMES_STEP_MS != l->last_step && l->times >= 0 &&
        log_times_append(l->times, l->size + line_start, now_ms)) {
        l->last_step = now_ms / LOG_TIMES_STEP_MS;
    }
}

void work_log_add(struct work_log *l, const void *data, size_t len)
{
    const uint8_t *p = data;
    while (len > 0) {
        if (l->fd < 0 || l->size >= WORK_LOG_FILE_BYTES) {
            open_file(l, l->fd < 0 ? l->number : l->number + 1);
        }
        size_t room = l->size < WORK_LOG_FILE_BYTES ? WORK_LOG_FILE_BYTES - (size_t)l->size : len;
        record_time(l, p, len < room ? len : room);
        ssize_t n = l->fd < 0 ? -1 : write(l->fd, p, len < room ? len : room);
        if (n <= 0) {
            l->lost_bytes += len;
            return;
        }
        l->size += (uint64_t)n;
        l->mid_line = p[n - 1] != '\n';
        p += n;
        len -= (size_t)n;
    }
}

void work_log_note(struct work_log *l, const char *fmt, ...)
{
    char text[4 * WORKLOAD_DETAIL_MAX];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    char *line = xasprintf("%srap: %s\n", l->mid_line ? "\n" : "", text);
    work_log_add(l, line, strlen(line));
    free(line);
}

void work_log_close(struct work_log *l)
{
    if (l->times >= 0) {
        close(l->times);
    }
    l->times = -1;
    if (l->fd >= 0) {
        close(l->fd);
    }
    l->fd = -1;
}

/* --- reading --- */

/* Where the last lines begin, in bytes of one file. *last: the next byte is the last of the log, so it begins no line. */
static uint64_t tail_of(int fd, uint64_t size, uint64_t *lines, bool *last)
{
    uint8_t block[8192];
    uint64_t at = size;
    const uint64_t most = TAIL_BYTES + (*lines < size ? *lines : size) * TAIL_LINE_BYTES;
    while (at > 0 && size - at < most) {
        uint64_t from = at > sizeof block ? at - sizeof block : 0;
        ssize_t n = pread(fd, block, (size_t)(at - from), (off_t)from);
        for (ssize_t i = n - 1; i >= 0; i--) {
            if (block[i] == '\n' && !*last && --*lines == 0) {
                return from + (uint64_t)i + 1;
            }
            *last = false;
        }
        if (n <= 0) {
            return at;
        }
        at = from;
    }
    return at;
}

int work_open_plain(int dir, const char *name)
{
    struct stat st;
    int fd = openat(dir, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd >= 0 && (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode))) {
        close(fd);
        fd = -1;
    }
    return fd;
}

static int open_read(int dir, uint64_t number)
{
    char name[NAME_MAX_];
    return work_open_plain(dir, name_of(number, name));
}

/* From the end: as many files back as have the lines. */
static void find_tail(int dir, uint64_t first, uint64_t last, uint64_t lines,
                      struct workload_log *ret)
{
    bool last_byte = true;
    for (uint64_t n = last; n >= first; n--) {
        int fd = open_read(dir, n);
        if (fd < 0) {
            break;
        }
        ret->file = n;
        ret->offset = tail_of(fd, size_of(fd), &lines, &last_byte);
        close(fd);
        if (lines == 0 || ret->offset > 0) {
            break;
        }
    }
}

/* A character whose last bytes have not been read, or not been written yet, is left for the next answer. */
static void leave_cut_character(uint64_t first, struct workload_log *at, struct buf *out)
{
    size_t n = 1;
    while (n < 3 && n < out->len && (out->data[out->len - n] & 0xc0) == 0x80) {
        n++;
    }
    const uint8_t lead = out->len == 0 ? 0 : out->data[out->len - n];
    const size_t whole = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : lead >= 0xc0 ? 2 : 1;
    if (n >= whole || (at->more && n == out->len) || (at->offset < n && at->file == first)) {
        return;
    }
    if (at->offset < n) {
        at->file--;
        at->offset += WORK_LOG_FILE_BYTES;
    }
    at->offset -= n;
    out->len -= n;
}

/* Moves the position forward to the first line that was written at or after a time, or else to the end of the log. */
static void skip_older_lines(int dir, uint64_t last, int64_t since_ms, struct workload_log *at)
{
    /* The size is read first: a line that arrives during the search must not be skipped. */
    const int fd = open_read(dir, last);
    const uint64_t end = fd < 0 ? 0 : size_of(fd);
    if (fd >= 0) {
        close(fd);
    }
    for (uint64_t n = at->file; n <= last; n++) {
        struct log_times times;
        uint64_t offset = 0;
        log_times_open(&times, dir, n);
        const bool found = log_times_find(&times, since_ms, &offset);
        log_times_close(&times);
        if (found) {
            at->offset = n == at->file && at->offset > offset ? at->offset : offset;
            at->file = n;
            return;
        }
    }
    at->file = last;
    at->offset = end;
}

/* All files but the newest are full, so one number identifies a position in the log. */
static uint64_t position_of(const struct workload_log *at)
{
    return at->file * WORK_LOG_FILE_BYTES + at->offset;
}

static bool starts_line(int dir, uint64_t position)
{
    char before = '\n';
    const int fd = open_read(dir, (position - 1) / WORK_LOG_FILE_BYTES);
    if (fd >= 0) {
        before = pread(fd, &before, 1, (off_t)((position - 1) % WORK_LOG_FILE_BYTES)) == 1 ? before
                                                                                           : '\n';
        close(fd);
    }
    return before == '\n';
}

/* Puts its time before each line of `out`, which was read from `start`. Lines that no longer fit are left for the next answer. */
static void add_timestamps(int dir, uint64_t start, struct workload_log *at, struct buf *out)
{
    struct log_times times = {.fd = -1};
    uint64_t file = 0;
    struct buf plain = *out;
    buf_init(out, plain.max);
    bool line_start = starts_line(dir, start);
    for (size_t i = 0; i < plain.len; line_start = true) {
        const uint8_t *end = memchr(plain.data + i, '\n', plain.len - i);
        const size_t len = end == NULL ? plain.len - i : (size_t)(end - plain.data) + 1 - i;
        const uint64_t number = (start + i) / WORK_LOG_FILE_BYTES,
                       offset = (start + i) % WORK_LOG_FILE_BYTES;
        if (out->len + CLOCK_TEXT_MAX + len > WORKLOAD_LOG_BYTES_MAX) {
            at->file = number;
            at->offset = offset;
            at->more = true;
            break;
        }
        if (number != file) {
            file = number;
            log_times_close(&times);
            log_times_open(&times, dir, number);
        }
        if (line_start) {
            char text[CLOCK_TEXT_MAX] = "-";
            const int64_t wall_ms = log_times_at(&times, offset);
            if (wall_ms != 0) {
                clock_format(wall_ms, text);
            }
            buf_addf(out, "%s ", text);
        }
        buf_add(out, plain.data + i, len);
        i += len;
    }
    log_times_close(&times);
    buf_fini(&plain);
}

int work_log_read(int dir, const struct workload_log_ask *ask, struct workload_log *ret,
                  struct buf *out)
{
    uint64_t first, last;
    size_t max = ask->max_bytes == 0 || ask->max_bytes > WORKLOAD_LOG_BYTES_MAX
                     ? WORKLOAD_LOG_BYTES_MAX
                     : (size_t)ask->max_bytes;
    if (ask->timestamps && max > WORKLOAD_LOG_BYTES_MAX / 2) {
        max = WORKLOAD_LOG_BYTES_MAX / 2;
    }
    range(dir, &first, &last);
    *ret = (struct workload_log){.file = ask->file, .offset = ask->offset, .timed = true};
    if (last == 0) {
        return -ERR_NOT_FOUND;
    }
    if (ask->file == 0 && ask->lines == 0 && ask->since_ms > 0) {
        ret->file = first;
        ret->offset = 0;
    } else if (ask->file == 0) {
        ret->file = last;
        find_tail(dir, first, last, ask->lines == 0 ? 1 : ask->lines, ret);
    } else if (ask->file > last) { /* of a workload of before */
        ret->file = first;
        ret->offset = 0;
    } else if (ask->file < first) {
        /* All files but the newest are full. */
        ret->skipped_bytes = (first - ask->file) * WORK_LOG_FILE_BYTES - ask->offset;
        ret->file = first;
        ret->offset = 0;
    }
    if (ask->file == 0 && ask->since_ms > 0) {
        skip_older_lines(dir, last, ask->since_ms, ret);
    }
    const uint64_t start = position_of(ret);
    while (out->len < max && ret->file <= last) {
        int fd = open_read(dir, ret->file);
        uint8_t *room = fd < 0 ? NULL : buf_grow(out, max - out->len);
        size_t had = room == NULL ? 0 : (size_t)(room - out->data);
        ssize_t n = room == NULL ? -1 : pread(fd, room, max - had, (off_t)ret->offset);
        if (room != NULL) {
            out->len = had + (n > 0 ? (size_t)n : 0);
        }
        bool whole = fd >= 0 && ret->offset + (uint64_t)(n > 0 ? n : 0) >= size_of(fd);
        if (fd >= 0) {
            close(fd);
        }
        ret->offset += n > 0 ? (uint64_t)n : 0;
        if (!whole || ret->file == last) {
            ret->more = !whole && fd >= 0;
            break;
        }
        ret->file++;
        ret->offset = 0;
    }
    leave_cut_character(first, ret, out);
    if (ask->timestamps && out->err == 0) {
        add_timestamps(dir, start, ret, out);
    }
    ret->bytes = buf_blob(out);
    return out->err;
}
