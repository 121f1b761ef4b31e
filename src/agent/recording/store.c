#include "agent/recording/store.h"

#include "base/file.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/messages/recording_gap.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define SUFFIX ".cast"
#define FILES_MAX (2 * RECORDING_MIB_MAX / (RECORDING_FILE_BYTES >> 20)) /* of one recording */
#define LIMITS_FILE "recording-limits"
#define DISK_RESERVE_BYTES (64U << 20) /* for the Raft log and the node's database */

#define FILES_PER_ESTIMATE 64 /* a measurement of this many files is reused once */

/* The last measurement of a directory on this thread, and what the thread has written since. */
static _Thread_local struct {
    char dir[PATH_MAX];
    uint64_t bytes;
    uint64_t uses_left;
} estimate;

/* --- limits --- */

struct recording_limits recording_limits_of(const struct config_body *body)
{
    static const struct config_body defaults = {.recording_retention_ms = 0};
    const struct config_body *b = body == NULL ? &defaults : body;
    const uint64_t size_mib = b->recording_size_mib;
    const uint64_t storage_mib = b->recording_storage_mib;
    return (struct recording_limits){
        .retention_ms = b->recording_retention_ms > 0 ? b->recording_retention_ms
                                                      : RECORDING_RETENTION_MS,
        .size_bytes = (size_mib > 0 ? size_mib : RECORDING_SIZE_MIB) << 20,
        .storage_bytes = (storage_mib > 0 ? storage_mib : RECORDING_STORAGE_MIB) << 20};
}

int recording_limits_save(const char *data_dir, const struct recording_limits *limits,
                          struct errmsg *em)
{
    const struct recording_limits saved = recording_limits_load(data_dir);
    if (saved.size_bytes == limits->size_bytes && saved.storage_bytes == limits->storage_bytes) {
        return 0;
    }
    char *path = path_join(data_dir, LIMITS_FILE);
    char *text = xasprintf("%llu %llu\n", (unsigned long long)(limits->size_bytes >> 20),
                           (unsigned long long)(limits->storage_bytes >> 20));
    const int rc = file_write_atomic(path, blob_str(text), 0600, em);
    free(text);
    free(path);
    return rc;
}

struct recording_limits recording_limits_load(const char *data_dir)
{
    struct config_body body = {.recording_retention_ms = 0};
    char *path = path_join(data_dir, LIMITS_FILE);
    AUTO_BUF(text, 64);
    if (file_read(path, &text, NULL) == 0) {
        char *rest;
        body.recording_size_mib = strtoull(buf_cstr(&text), &rest, 10);
        body.recording_storage_mib = strtoull(rest, NULL, 10);
    }
    free(path);
    return recording_limits_of(&body);
}

/* --- the files of one recording --- */

static void format_path(const char *dir, const struct uuid *id, unsigned number, char ret[PATH_MAX])
{
    char text[UUID_TEXT_MAX];
    uuid_format(id, text);
    if (number == 0) {
        (void)snprintf(ret, PATH_MAX, "%s/%s" SUFFIX, dir, text);
    } else {
        (void)snprintf(ret, PATH_MAX, "%s/%s" SUFFIX ".%04u", dir, text, number);
    }
}

static int open_file(const char *dir, const struct uuid *id, unsigned number, int flags)
{
    char path[PATH_MAX];
    format_path(dir, id, number, path);
    return open(path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

static bool stat_file(const char *dir, const struct uuid *id, unsigned number, struct stat *ret)
{
    char path[PATH_MAX];
    format_path(dir, id, number, path);
    return lstat(path, ret) == 0;
}

/* A crash can leave part of a line. */
static int trim_last_line(struct recording_file *f)
{
    char chunk[4096];
    uint64_t end = f->last_bytes;
    const char *newline = NULL;
    while (end > 0 && newline == NULL) {
        const size_t len = end < sizeof chunk ? (size_t)end : sizeof chunk;
        if (pread(f->fd, chunk, len, (off_t)(end - len)) != (ssize_t)len) {
            return -ERR_IO;
        }
        newline = memrchr(chunk, '\n', len);
        end -= newline == NULL ? len : len - (size_t)(newline + 1 - chunk);
    }
    if (end < f->last_bytes && ftruncate(f->fd, (off_t)end) != 0) {
        return -ERR_IO;
    }
    f->size -= f->last_bytes - end;
    f->last_bytes = end;
    return 0;
}

int recording_file_open(struct recording_file *f, const char *dir, const struct uuid *id)
{
    struct stat st;
    *f = (struct recording_file){.id = *id};
    for (unsigned number = 0; stat_file(dir, id, number, &st); number++) {
        f->last = number;
        f->last_bytes = (uint64_t)st.st_size;
        f->size += f->last_bytes;
    }
    f->fd = open_file(dir, id, f->last, O_RDWR | O_CREAT | O_APPEND);
    if (f->fd < 0) {
        return -ERR_IO;
    }
    f->dir = xstrdup(dir);
    const int rc = trim_last_line(f);
    if (rc != 0) {
        recording_file_close(f);
    }
    return rc;
}

int recording_file_append(struct recording_file *f, struct blob lines)
{
    if (f->last_bytes > 0 && f->last_bytes + lines.len > RECORDING_FILE_BYTES) {
        const int next = open_file(f->dir, &f->id, f->last + 1, O_RDWR | O_CREAT | O_APPEND);
        if (next < 0) {
            return -ERR_IO;
        }
        close(f->fd);
        f->fd = next;
        f->last++;
        f->last_bytes = 0;
    }
    if (write(f->fd, lines.data, lines.len) != (ssize_t)lines.len) {
        /* If this fails too, readers ignore the partial line, and the next open removes it. */
        const int ignored = ftruncate(f->fd, (off_t)f->last_bytes);
        (void)ignored;
        return -ERR_IO;
    }
    f->last_bytes += lines.len;
    f->size += lines.len;
    estimate.bytes += lines.len;
    return 0;
}

void recording_file_touch(const struct recording_file *f)
{
    if (f->dir != NULL) {
        (void)futimens(f->fd, NULL); /* otherwise the period runs from the last output */
    }
}

void recording_file_close(struct recording_file *f)
{
    if (f->dir != NULL) {
        recording_file_touch(f);
        close(f->fd);
        free(f->dir);
        f->dir = NULL;
    }
}

uint64_t recording_size(const char *dir, const struct uuid *id)
{
    struct stat st;
    uint64_t size = 0;
    for (unsigned number = 0; stat_file(dir, id, number, &st); number++) {
        size += (uint64_t)st.st_size;
    }
    return size;
}

int recording_read(const char *dir, const struct uuid *id, uint64_t from, struct buf *out,
                   bool *ret_more)
{
    struct stat st;
    unsigned number = 0;
    uint64_t offset = from;
    while (stat_file(dir, id, number, &st) && offset >= (uint64_t)st.st_size) {
        offset -= (uint64_t)st.st_size;
        number++;
    }
    const int fd = open_file(dir, id, number, O_RDONLY);
    if (fd < 0 && number == 0) {
        return -ERR_NOT_FOUND;
    }
    char *bytes = xmalloc(RECORDING_PART_MAX);
    ssize_t n = fd < 0 ? 0 : pread(fd, bytes, RECORDING_PART_MAX, (off_t)offset);
    while (n > 0 && bytes[n - 1] != '\n') {
        n--;
    }
    if (n >= 0) {
        buf_add(out, bytes, (size_t)n);
        *ret_more = n > 0 && from + (uint64_t)n < recording_size(dir, id);
    }
    if (fd >= 0) {
        close(fd);
    }
    free(bytes);
    return n < 0 ? -ERR_IO : 0;
}

struct digest_reader {
    const char *dir;
    const struct uuid *id;
    uint64_t size;
    unsigned number;
    int fd;
};

static int read_for_digest(void *data, uint8_t *out, size_t size)
{
    struct digest_reader *r = data;
    while (r->fd >= 0) {
        const ssize_t n = read(r->fd, out, size);
        if (n > 0) {
            r->size += (uint64_t)n;
            return (int)n;
        }
        if (n < 0 || fsync(r->fd) != 0) {
            return -ERR_IO;
        }
        close(r->fd);
        r->fd = open_file(r->dir, r->id, ++r->number, O_RDONLY);
    }
    return r->size == recording_size(r->dir, r->id) ? 0 : -ERR_IO;
}

int recording_digest(const char *dir, const struct uuid *id, uint8_t ret_digest[32],
                     uint64_t *ret_size)
{
    struct digest_reader r = {.dir = dir, .id = id, .fd = open_file(dir, id, 0, O_RDONLY)};
    if (r.fd < 0) {
        return -ERR_NOT_FOUND;
    }
    const int rc = pki_sha256_stream(read_for_digest, &r, ret_digest);
    if (r.fd >= 0) {
        close(r.fd);
    }
    if (rc != 0) {
        return rc;
    }
    *ret_size = r.size;
    return file_sync_dir(dir, NULL);
}

void recording_delete(const char *dir, const struct uuid *id)
{
    char path[PATH_MAX];
    unsigned number = 0;
    do {
        format_path(dir, id, number++, path);
    } while (unlink(path) == 0);
}

/* --- all recordings of a directory --- */

struct file_list {
    struct stored_recording *files;
    size_t count, capacity;
};

/* Only a name that format_path writes belongs to a recording. */
static void list_file(struct file_list *list, const char *name, const struct stat *st)
{
    char text[UUID_TEXT_MAX], path[PATH_MAX];
    const time_t changed_s = st->st_ctime > st->st_mtime ? st->st_ctime : st->st_mtime;
    const char *number = strstr(name, SUFFIX ".");
    struct stored_recording file = {
        .size = (uint64_t)st->st_size,
        .changed_ms = (int64_t)changed_s * 1000,
        .last = number == NULL ? 0 : (unsigned)strtoul(number + strlen(SUFFIX "."), NULL, 10)};
    text_copy(text, sizeof text, blob_str(name));
    if (!S_ISREG(st->st_mode) || uuid_parse(text, &file.id) != 0 || file.last > FILES_MAX) {
        return;
    }
    format_path("", &file.id, file.last, path);
    if (strcmp(path + 1, name) != 0) {
        return;
    }
    if (list->count == list->capacity) {
        list->capacity = list->capacity * 2 + 64;
        list->files = xrealloc(list->files, list->capacity * sizeof *list->files);
    }
    list->files[list->count++] = file;
}

/* `list` may be NULL. */
static uint64_t scan_files(const char *dir, struct file_list *list)
{
    uint64_t size = 0, count = 0;
    struct stat st;
    const struct dirent *e;
    DIR *d = opendir(dir);
    const int at = d == NULL ? -1 : dirfd(d);
    while (at >= 0 && (e = readdir(d)) != NULL) {
        if (strstr(e->d_name, SUFFIX) == NULL ||
            fstatat(at, e->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
            continue;
        }
        size += (uint64_t)st.st_size;
        count++;
        if (list != NULL) {
            list_file(list, e->d_name, &st);
        }
    }
    if (d != NULL) {
        closedir(d);
    }
    text_copy(estimate.dir, sizeof estimate.dir, blob_str(dir));
    estimate.bytes = size;
    estimate.uses_left = count / FILES_PER_ESTIMATE;
    return size;
}

static int by_recording_id(const void *a, const void *b)
{
    const struct stored_recording *x = a, *y = b;
    return memcmp(&x->id, &y->id, sizeof x->id);
}

uint64_t recordings_list(const char *dir, struct stored_recording **ret, size_t *ret_count)
{
    struct file_list list = {.files = NULL};
    size_t count = 0;
    const uint64_t size = scan_files(dir, &list);
    if (list.files != NULL) {
        qsort(list.files, list.count, sizeof *list.files, by_recording_id);
    }
    for (size_t i = 0; list.files != NULL && i < list.count; i++) {
        const struct stored_recording file = list.files[i];
        if (count == 0 || !uuid_equal(&list.files[count - 1].id, &file.id)) {
            list.files[count++] = file;
            continue;
        }
        struct stored_recording *r = &list.files[count - 1];
        r->size += file.size;
        r->changed_ms = file.changed_ms > r->changed_ms ? file.changed_ms : r->changed_ms;
        r->last = file.last > r->last ? file.last : r->last;
    }
    *ret = list.files;
    *ret_count = count;
    return size;
}

int recording_delete_listed(const char *dir, const struct stored_recording *r)
{
    char path[PATH_MAX];
    int rc = 0;
    for (unsigned number = 0; number <= r->last; number++) {
        format_path(dir, &r->id, number, path);
        if (unlink(path) != 0 && errno != ENOENT) {
            rc = -ERR_IO;
        }
    }
    return rc;
}

uint64_t recordings_usage(const char *dir)
{
    return scan_files(dir, NULL);
}

uint64_t recordings_usage_estimate(const char *dir, const struct recording_limits *limits)
{
    if (estimate.uses_left == 0 || estimate.bytes > limits->storage_bytes / 10 * 9 ||
        strcmp(estimate.dir, dir) != 0) {
        return recordings_usage(dir);
    }
    estimate.uses_left--;
    return estimate.bytes;
}

int recordings_free_space(const char *dir, uint64_t *ret_bytes)
{
    struct statvfs disk;
    if (statvfs(dir, &disk) != 0) {
        return -ERR_IO;
    }
    const uint64_t bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    *ret_bytes = bytes > DISK_RESERVE_BYTES ? bytes - DISK_RESERVE_BYTES : 0;
    return 0;
}

uint64_t recordings_check_space(const char *dir, uint64_t used_bytes, uint64_t more_bytes,
                                const struct recording_limits *limits)
{
    uint64_t free_bytes;
    if (used_bytes + more_bytes > limits->storage_bytes) {
        return RECORDING_GAP_STORAGE_LIMIT;
    }
    (void)mkdir(dir, 0700); /* statvfs fails if the directory is still missing */
    if (recordings_free_space(dir, &free_bytes) != 0 || free_bytes < more_bytes) {
        return RECORDING_GAP_DISK_FULL;
    }
    return 0;
}
