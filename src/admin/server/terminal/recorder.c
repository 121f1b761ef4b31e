#include "admin/server/terminal/recorder.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/limits.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/un.h>
#include <unistd.h>

#define ENDING ".cast"
#define LOOK_BYTES (1u << 20) /* others write, too */
#define EVENT_MAX (6 * 16384 + 128) /* \u0001 is one byte of what is shown */

/* --- the files --- */

static char *path_of(const char *dir, const struct uuid *id)
{
    char text[UUID_TEXT_MAX];
    uuid_format(id, text);
    return xasprintf("%s/%s" ENDING, dir, text);
}

uint64_t recordings_prune(const char *dir, int64_t now_ms)
{
    uint64_t all = 0;
    struct stat st;
    const struct dirent *e;
    DIR *d = opendir(dir);
    const int at = d == NULL ? -1 : dirfd(d);
    while (at >= 0 && (e = readdir(d)) != NULL) {
        const size_t len = strlen(e->d_name);
        if (len <= strlen(ENDING) || strcmp(e->d_name + len - strlen(ENDING), ENDING) != 0 ||
            fstatat(at, e->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
            continue;
        }
        if ((int64_t)st.st_mtime * 1000 + RECORDINGS_AGE_MS < now_ms) {
            (void)unlinkat(at, e->d_name, 0);
        } else {
            all += (uint64_t)st.st_size;
        }
    }
    if (d != NULL) {
        closedir(d);
    }
    return all;
}

int recording_read(const char *dir, const struct uuid *id, uint64_t from, struct buf *out,
                   bool *ret_more)
{
    static _Thread_local char bytes[RECORDING_PART_MAX];
    struct stat st;
    char *path = path_of(dir, id);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    ssize_t n = fd < 0 || from > RECORDING_DESKTOP_MAX
                    ? -1
                    : pread(fd, bytes, sizeof bytes, (off_t)from);
    const int rc = n >= 0 && fstat(fd, &st) == 0 ? 0 : -ERR_NOT_FOUND;
    while (n > 0 && bytes[n - 1] != '\n') { /* somebody writes there */
        n--;
    }
    if (rc == 0) {
        buf_add(out, bytes, (size_t)n);
        *ret_more = n > 0 && from + (uint64_t)n < (uint64_t)st.st_size;
    }
    if (fd >= 0) {
        close(fd);
    }
    free(path);
    return rc;
}

/* --- writing one --- */

/* All that are written at once grow into the same space. */
static bool has_room(struct recorder *r, size_t len)
{
    if (r->written + len > r->most || r->written + len <= r->looks_at) {
        return r->written + len <= r->most;
    }
    r->looks_at += LOOK_BYTES;
    return recordings_prune(r->dir, clock_wall_ms()) + LOOK_BYTES <= RECORDINGS_BYTES_MAX;
}

static bool write_all(struct recorder *r, struct blob line)
{
    const bool fits = has_room(r, line.len);
    if (fits && write(r->fd, line.data, line.len) == (ssize_t)line.len) {
        r->written += line.len;
        return true;
    }
    recorder_end(r);
    return !r->must;
}

/* Of a character that ends behind these bytes: how many of it are there. */
static size_t cut_off(const uint8_t *s, size_t len)
{
    for (size_t back = 1; back <= 3 && back <= len; back++) {
        const uint8_t c = s[len - back];
        if (c >= 0xc0) {
            return back < (c >= 0xf0 ? 4u : c >= 0xe0 ? 3u : 2u) ? back : 0;
        }
        if (c < 0x80) {
            return 0;
        }
    }
    return 0;
}

static void put_json(struct buf *out, const uint8_t *s, size_t len)
{
    for (size_t i = 0; i < len;) {
        char escaped[8];
        size_t next = i;
        const uint8_t c = s[i];
        if (c < 0x20 || c == '"' || c == '\\' || c == 0x7f) {
            (void)snprintf(escaped, sizeof escaped, "\\u%04x", c);
            buf_add_str(out, escaped);
            i++;
            continue;
        }
        const uint32_t cp = text_next((const char *)s, len, &next);
        text_put(out, cp == UINT32_MAX ? 0xfffd : cp);
        i = next > i ? next : i + 1;
    }
}

static bool put_event(struct recorder *r, char kind, const uint8_t *data, size_t len)
{
    struct buf line;
    char head[48];
    const uint64_t ms = clock_mono_ms() - r->began_ms;
    buf_init(&line, EVENT_MAX);
    (void)snprintf(head, sizeof head, "[%llu.%03u, \"%c\", \"", (unsigned long long)(ms / 1000),
                   (unsigned)(ms % 1000), kind);
    buf_add_str(&line, head);
    put_json(&line, data, len);
    buf_add_str(&line, "\"]\n");
    const bool goes_on = write_all(r, buf_blob(&line));
    buf_wipe(&line);
    return goes_on;
}

bool recorder_show(struct recorder *r, struct blob shown)
{
    uint8_t all[16384 + sizeof r->rest];
    if (r->fd < 0) {
        return true;
    }
    CHECK(shown.len <= 16384);
    memcpy(all, r->rest, r->rest_len);
    memcpy(all + r->rest_len, shown.data, shown.len);
    const size_t len = r->rest_len + shown.len;
    r->rest_len = cut_off(all, len);
    memcpy(r->rest, all + len - r->rest_len, r->rest_len);
    return len == r->rest_len || put_event(r, 'o', all, len - r->rest_len);
}

static bool put_batches(struct recorder *r, struct buf *kept)
{
    struct buf text;
    buf_init(&text, EVENT_MAX);
    b64_encode(buf_blob(kept), &text);
    const bool goes_on = kept->len == 0 || r->fd < 0 || put_event(r, 'd', text.data, text.len);
    buf_wipe(&text);
    buf_clear(kept);
    return goes_on;
}

bool recorder_show_desktop(struct recorder *r, struct blob in)
{
    struct buf kept;
    struct batch b;
    buf_init(&kept, 16384 + BATCH_HEAD);
    if (r->fd < 0) {
        return true;
    }
    CHECK(in.len <= 16384);
    while (in.len > 0) {
        size_t n = r->left > 0 ? r->left : BATCH_HEAD - r->head_len;
        n = n < in.len ? n : in.len;
        if (r->left > 0) {
            r->left -= (uint32_t)n;
            buf_add(&kept, in.data, r->keeps ? n : 0);
        } else {
            memcpy(r->head + r->head_len, in.data, n);
            r->head_len += n;
        }
        if (r->head_len == BATCH_HEAD) {
            batch_get(r->head, &b);
            r->left = b.length;
            r->head_len = 0;
            r->keeps = b.channel == CHANNEL_display || b.channel == CHANNEL_cursor;
            buf_add(&kept, r->head, r->keeps ? BATCH_HEAD : 0);
        }
        in = blob_of(in.data + n, in.len - n);
    }
    const bool goes_on = put_batches(r, &kept);
    buf_wipe(&kept);
    return goes_on;
}

bool recorder_resize(struct recorder *r, unsigned columns, unsigned rows)
{
    char size[32];
    (void)snprintf(size, sizeof size, "%ux%u", columns, rows);
    return r->fd < 0 || put_event(r, 'r', (const uint8_t *)size, strlen(size));
}

void recorder_end(struct recorder *r)
{
    if (r->fd >= 0) {
        close(r->fd);
    }
    r->fd = -1;
    free(r->dir);
    r->dir = NULL;
}

/* NULL, or why not. */
static const char *create(struct recorder *r, const char *dir, const struct recorder_screen *s,
                          struct uuid *ret)
{
    struct statvfs disk;
    struct buf line;
    char head[96];
    const int64_t now_ms = clock_wall_ms();
    (void)mkdir(dir, 0700);
    r->most = s->desktop ? RECORDING_DESKTOP_MAX : RECORDING_BYTES_MAX;
    r->head_len = r->left = 0;
    if (recordings_prune(dir, now_ms) + r->most > RECORDINGS_BYTES_MAX) {
        return "this authority has reached its storage limit for recordings";
    }
    if (statvfs(dir, &disk) != 0 || (uint64_t)disk.f_bavail * disk.f_frsize < r->most) {
        return "this authority has too little disk space for the recording";
    }
    *ret = uuid_new();
    char *path = path_of(dir, ret);
    r->fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0600);
    free(path);
    if (r->fd < 0) {
        return "this authority cannot create the recording file";
    }
    r->began_ms = clock_mono_ms();
    r->dir = xstrdup(dir);
    r->written = 0;
    r->looks_at = LOOK_BYTES;
    buf_init(&line, EVENT_MAX);
    (void)snprintf(head, sizeof head,
                   "{\"version\": 2, \"width\": %u, \"height\": %u, \"timestamp\": %lld, "
                   "\"title\": \"",
                   s->columns, s->rows, (long long)(now_ms / 1000));
    buf_add_str(&line, head);
    put_json(&line, (const uint8_t *)s->title, strlen(s->title));
    buf_add_str(&line, s->desktop ? "\", \"desktop\": true}\n"
                                  : "\", \"env\": {\"TERM\": \"xterm-256color\"}}\n");
    (void)write_all(r, buf_blob(&line));
    buf_fini(&line);
    return r->fd >= 0 ? NULL : "this authority's disk is full";
}

/* --- the door --- */

int recorder_listen(const char *path)
{
    struct sockaddr_un at;
    int door = recorder_address(path, &at)
                   ? socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)
                   : -1;
    (void)unlink(path); /* of one that was killed, and had this number */
    if (door >= 0 &&
        (bind(door, (const struct sockaddr *)&at, sizeof at) != 0 || listen(door, 4) != 0)) {
        close(door);
        door = -1;
    }
    return door;
}

bool recorder_begin(struct recorder *r, int door, const char *dir, const struct recorder_screen *s)
{
    char asked[8], answer[UUID_TEXT_MAX];
    const char *why = "this terminal is already being recorded";
    struct uuid id = UUID_NIL;
    int who = accept4(door, NULL, NULL, SOCK_CLOEXEC);
    if (who < 0) {
        return false;
    }
    const bool asks = recorder_receive(who, asked, sizeof asked) > 0;
    if (asks && r->fd < 0) {
        why = create(r, dir, s, &id);
        r->must = why == NULL && strcmp(asked, "must") == 0;
    }
    uuid_format(&id, answer);
    why = why == NULL ? answer : why;
    (void)send(who, why, strlen(why), MSG_NOSIGNAL);
    close(who);
    return why == answer;
}
