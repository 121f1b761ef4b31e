#include "agent/recording/writer.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/messages/recording_gap.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

_Static_assert(CAST_EVENT_MAX <= RECORDING_PART_MAX, "a line must fit in one part");
#define QUEUE_BYTES (64U << 10)
/* Other writers use the same directory, so its size is measured again after this much output. */
#define CHECK_EVERY_BYTES (1U << 20)
/* The state file has a fixed size, so that it can be rewritten on a full disk. */
#define STATE_BYTES 14

/* In the state file of an upload, a struct recording_owner follows the state. In that of a browser recording, this follows. */
struct allowance {
    uint64_t size_bytes, gap;
    uint64_t check; /* reveals a read that overlapped the node's write */
};

static struct allowance allowance_of(uint64_t size_bytes, uint64_t gap)
{
    return (struct allowance){.size_bytes = size_bytes, .gap = gap, .check = ~(size_bytes + gap)};
}

void cast_state_allow(const char *path, uint64_t size_bytes, uint64_t gap)
{
    const struct allowance a = allowance_of(size_bytes, gap);
    const int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd >= 0) {
        const ssize_t ignored = pwrite(fd, &a, sizeof a, STATE_BYTES); /* repeated every second */
        (void)ignored;
        close(fd);
    }
}

static uint64_t check_share(const struct cast_writer *w, size_t more_bytes)
{
    struct allowance a;
    if (w->ledger != NULL) {
        return ledger_check(w->ledger, &w->owner, more_bytes);
    }
    const bool is_valid = pread(w->state_fd, &a, sizeof a, STATE_BYTES) == sizeof a &&
                          a.check == allowance_of(a.size_bytes, a.gap).check;
    return is_valid && w->file.size + more_bytes > a.size_bytes ? a.gap : 0;
}

static bool write_owner(const struct cast_writer *w)
{
    return w->ledger == NULL ||
           pwrite(w->state_fd, &w->owner, sizeof w->owner, STATE_BYTES) == sizeof w->owner;
}

static struct recording_owner read_owner(int fd)
{
    struct recording_owner owner;
    if (pread(fd, &owner, sizeof owner, STATE_BYTES) != sizeof owner) {
        return recording_owner_of("", "");
    }
    owner.login[sizeof owner.login - 1] = owner.organization[sizeof owner.organization - 1] = '\0';
    return recording_owner_of(owner.login, owner.organization);
}

static bool write_state(const struct cast_writer *w, bool ended)
{
    char text[STATE_BYTES + 1];
    (void)snprintf(text, sizeof text, "%s %08x\n", ended ? "done" : "open", (unsigned)w->gaps);
    return pwrite(w->state_fd, text, STATE_BYTES, 0) == STATE_BYTES;
}

/* The file gets its name only when it is locked. */
static bool create_state(struct cast_writer *w, const struct cast_options *o)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&o->id, id);
    char *spool = path_join(o->data_dir, RECORDING_SPOOL);
    char *draft = xasprintf("%s/%s.new", spool, id);
    char *path = xasprintf("%s/%s%s", spool, id,
                           o->upload ? RECORDING_STATE_UPLOAD : RECORDING_STATE_LOCAL);
    (void)mkdir(spool, 0700); /* open fails if the directory is still missing */
    w->state_fd = open(draft, O_RDWR | O_TRUNC | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    const bool created = w->state_fd >= 0 && flock(w->state_fd, LOCK_EX | LOCK_NB) == 0 &&
                         write_state(w, false) && write_owner(w) && rename(draft, path) == 0;
    if (!created && w->state_fd >= 0) {
        close(w->state_fd);
        (void)unlink(draft);
    }
    free(path);
    free(draft);
    free(spool);
    return created;
}

int cast_state_read(const char *path, struct cast_state *ret)
{
    char text[STATE_BYTES + 1] = "";
    struct stat st;
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) {
        return -ERR_NOT_FOUND;
    }
    const bool unlocked = flock(fd, LOCK_SH | LOCK_NB) == 0;
    const bool whole = read(fd, text, STATE_BYTES) == STATE_BYTES;
    *ret = (struct cast_state){.gaps = whole ? strtoul(text + 5, NULL, 16) : 0,
                               .modified_ms = fstat(fd, &st) == 0 ? (int64_t)st.st_mtime * 1000
                                                                  : clock_wall_ms(),
                               .owner = read_owner(fd),
                               .ended = unlocked};
    if (unlocked && strncmp(text, "done", 4) != 0) {
        ret->gaps |= RECORDING_GAP_RECORDER_STOPPED;
    }
    close(fd);
    return 0;
}

static bool is_plain(uint8_t c)
{
    return c >= 0x20 && c < 0x7f && c != '"' && c != '\\';
}

/* The CLI's player relies on \uXXXX being the only escape. */
static void put_json(struct buf *out, struct blob text)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < text.len;) {
        size_t next = i;
        const uint8_t c = text.data[i];
        while (next < text.len && is_plain(text.data[next])) {
            next++;
        }
        if (next > i) {
            buf_add(out, text.data + i, next - i);
            i = next;
            continue;
        }
        if (c < 0x80) {
            const char escaped[] = {'\\', 'u', '0', '0', digits[c >> 4], digits[c & 15]};
            buf_add(out, escaped, sizeof escaped);
            i++;
            continue;
        }
        const uint32_t cp = text_next((const char *)text.data, text.len, &next);
        text_put(out, cp == UINT32_MAX ? 0xfffd : cp);
        i = next > i ? next : i + 1;
    }
}

/* Events have microseconds, because their times give the duration of a statement. */
void cast_put_event(uint64_t began_ms, char kind, struct blob data, struct buf *out)
{
    const uint64_t us = clock_mono_ns() / 1000 - began_ms * 1000;
    char rest[] = ".000000, \"?\", \"";
    uint64_t fraction = us;
    CHECK(data.len <= CAST_DATA_MAX);
    for (size_t i = 6; i > 0; i--, fraction /= 10) {
        rest[i] = (char)('0' + fraction % 10);
    }
    rest[10] = kind;
    buf_add(out, "[", 1);
    buf_add_int(out, (int64_t)(us / 1000000));
    buf_add(out, rest, kind == 'e' ? 7 : 4);
    buf_add_str(out, rest + 7);
    put_json(out, data);
    buf_add_str(out, "\"]\n");
}

static bool write_header(struct cast_writer *w, const struct cast_options *o)
{
    AUTO_BUF(line, CAST_EVENT_MAX);
    buf_addf(&line,
             "{\"version\": 2, \"width\": %u, \"height\": %u, \"timestamp\": %lld, \"title\": \"",
             o->columns, o->rows, (long long)(o->began_ms / 1000));
    put_json(&line, blob_str(o->title));
    if (o->protocol != NULL) {
        buf_addf(&line, "\", \"timestamp_ms\": %lld, \"protocol\": \"%s", (long long)o->began_ms,
                 o->protocol);
    }
    buf_add_str(&line, o->desktop ? "\", \"desktop\": true}\n"
                                  : "\", \"env\": {\"TERM\": \"xterm-256color\"}}\n");
    return recording_file_append(&w->file, buf_blob(&line)) == 0;
}

uint64_t cast_open(struct cast_writer *w, const struct cast_options *o)
{
    const int64_t elapsed_ms = clock_wall_ms() - o->began_ms;
    char *dir = path_join(o->data_dir, o->upload ? RECORDING_SPOOL : RECORDINGS);
    const bool continued = recording_size(dir, &o->id) > 0;
    *w = (struct cast_writer){.limits = o->limits,
                              .ledger = o->ledger,
                              .owner = o->owner,
                              .began_ms = clock_mono_ms() -
                                          (uint64_t)(elapsed_ms > 0 ? elapsed_ms : 0),
                              .gaps = o->gaps};
    buf_init(&w->queue, QUEUE_BYTES + CAST_EVENT_MAX);
    uint64_t gap = continued ? 0
                             : recordings_check_space(
                                   dir, recordings_usage_estimate(dir, &o->limits), 1, &o->limits);
    if (gap == 0 && !continued && w->ledger != NULL) {
        gap = check_share(w, CAST_DATA_MAX); /* a session needs room for more than its header */
    }
    if (gap == 0 && (recording_file_open(&w->file, dir, &o->id) != 0 ||
                     (!continued && !write_header(w, o)) || !create_state(w, o))) {
        gap = RECORDING_GAP_DISK_FULL;
        recording_file_close(&w->file);
        if (!continued) {
            recording_delete(dir, &o->id);
        }
    }
    if (gap == 0 && w->ledger != NULL) {
        ledger_put(w->ledger, &o->id, &o->owner, w->file.size);
    }
    free(dir);
    return gap;
}

void cast_mark_gap(struct cast_writer *w, uint64_t gap)
{
    char text[128];
    gap &= ~RECORDING_PARTIES;
    w->gaps |= gap;
    if (!cast_is_open(w) || cast_flush(w) != 0) {
        return;
    }
    /* Both writes are optional: cast_close writes the state again, and the audit log has the gap. */
    (void)write_state(w, false);
    (void)snprintf(text, sizeof text, "gap: %s", recording_gap_text(gap));
    AUTO_BUF(line, CAST_EVENT_MAX);
    cast_put_event(w->began_ms, 'm', blob_str(text), &line);
    (void)recording_file_append(&w->file, buf_blob(&line));
}

void cast_stop(struct cast_writer *w, uint64_t gap)
{
    if (w->stopped_by == 0) {
        cast_mark_gap(w, gap);
        w->stopped_by = gap;
    }
}

static uint64_t check_space(struct cast_writer *w, size_t more_bytes)
{
    if (w->file.size + more_bytes > w->limits.size_bytes) {
        return RECORDING_GAP_SIZE_LIMIT;
    }
    const uint64_t gap = check_share(w, more_bytes);
    if (gap != 0 || w->file.size + more_bytes <= w->checked_bytes) {
        return gap;
    }
    const uint64_t used = recordings_usage_estimate(w->file.dir, &w->limits);
    const uint64_t left = used < w->limits.storage_bytes ? w->limits.storage_bytes - used : 0;
    w->checked_bytes = w->file.size + (left < CHECK_EVERY_BYTES ? left : CHECK_EVERY_BYTES);
    return recordings_check_space(w->file.dir, used, more_bytes, &w->limits);
}

uint64_t cast_flush(struct cast_writer *w)
{
    if (w->queue.len == 0) {
        return w->stopped_by;
    }
    uint64_t gap = check_space(w, w->queue.len);
    if (gap == 0 && recording_file_append(&w->file, buf_blob(&w->queue)) != 0) {
        gap = RECORDING_GAP_DISK_FULL;
    }
    if (w->ledger != NULL) {
        ledger_resize(w->ledger, &w->file.id, w->file.size);
    }
    explicit_bzero(w->queue.data, w->queue.len);
    buf_clear(&w->queue);
    if (gap != 0) {
        cast_stop(w, gap);
    }
    return gap;
}

void cast_queue(struct cast_writer *w, char kind, struct blob data)
{
    if (w->queue.len >= QUEUE_BYTES) {
        (void)cast_flush(w); /* a failure sets stopped_by */
    }
    if (w->stopped_by == 0) {
        cast_put_event(w->began_ms, kind, data, &w->queue);
    }
}

uint64_t cast_add(struct cast_writer *w, char kind, struct blob data)
{
    cast_queue(w, kind, data);
    return cast_flush(w);
}

uint64_t cast_add_line(struct cast_writer *w, struct blob line)
{
    if (w->stopped_by == 0) {
        buf_add(&w->queue, line.data, line.len);
    }
    return cast_flush(w);
}

uint64_t cast_resize(struct cast_writer *w, unsigned columns, unsigned rows)
{
    char size[32];
    (void)snprintf(size, sizeof size, "%ux%u", columns, rows);
    return cast_add(w, 'r', blob_str(size));
}

void cast_close(struct cast_writer *w, bool ended)
{
    if (cast_is_open(w)) {
        buf_wipe(&w->queue);
        recording_file_close(&w->file);
        (void)write_state(w, ended); /* after a failure, the recording counts as interrupted */
        close(w->state_fd);
    }
}
