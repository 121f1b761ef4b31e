#include "agent/update/slots.h"

#include "base/file.h"
#include "base/text.h"
#include "wire/node_msg.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FILE_MAX 8192
#define RESERVE_BYTES (4 << 20)

#define SLOT_KEPT_FIELDS(X, T)            \
    X(T, 1, FIX, sha256, 32, MSG_REQUIRED) \
    X(T, 2, U64, number, 0, 0)            \
    X(T, 3, STR, system, BUILD_SYSTEM_MAX, 0) \
    X(T, 4, FLAG, packaged, 0, 0)             \
    X(T, 5, U64, floor, 0, 0)                 \
    X(T, 6, STR, name, NAME_MAX_BYTES, 0)
MSG_DECLARE(slot_kept, SLOT_KEPT_FIELDS)
MSG_DEFINE(slot_kept, SLOT_KEPT_FIELDS)

#define BAD_KEPT_FIELDS(X, T)             \
    X(T, 1, FIX, sha256, 32, MSG_REQUIRED) \
    X(T, 2, STR, why, SLOTS_WHY_MAX, 0)
MSG_DECLARE(bad_kept, BAD_KEPT_FIELDS)
MSG_DEFINE(bad_kept, BAD_KEPT_FIELDS)

#define SLOTS_KEPT_FIELDS(X, T)           \
    X(T, 1, BIN, good, 200, 0)            \
    X(T, 2, BIN, trial, 200, 0)           \
    X(T, 3, U64, crashes_left, 0, 0)      \
    X(T, 4, U64, cuts_left, 0, 0)         \
    X(T, 5, STR, boot, 39, 0)             \
    X(T, 6, U64, window_ms, 0, 0)         \
    X(T, 7, FLAG, reached, 0, 0)          \
    X(T, 8, FLAG, settled, 0, 0)          \
    X(T, 9, U64, floor, 0, 0)             \
    X(T, 10, U64, keys_seq, 0, 0)         \
    X(T, 11, LIST, bad, SLOTS_BAD_MAX, 0) \
    X(T, 12, FLAG, waits, 0, 0)           \
    X(T, 13, FLAG, proving, 0, 0)         \
    X(T, 14, BIN, before, 200, 0)         \
    X(T, 15, ID, rollout_id, 0, 0)
MSG_DECLARE(slots_kept, SLOTS_KEPT_FIELDS)
MSG_DEFINE(slots_kept, SLOTS_KEPT_FIELDS)

/* --- on disk --- */

char *slots_file(const char *dir, const uint8_t sha256[PKI_HASH_BYTES])
{
    char hex[2 * PKI_HASH_BYTES + 1];
    hex_encode(sha256, PKI_HASH_BYTES, hex);
    return xasprintf("%s/files/%s", dir, hex);
}

static int get_slot(struct blob in, struct slot *ret)
{
    struct slot_kept k;
    int rc = in.len == 0 ? 0 : msg_decode(&slot_kept_desc, MSG_LENIENT, in, &k);
    if (rc == 0 && in.len > 0) {
        ret->is = true;
        ret->packaged = k.packaged;
        ret->floor = k.floor;
        ret->number = k.number;
        memcpy(ret->sha256, k.sha256.data, sizeof ret->sha256);
        text_copy(ret->system, sizeof ret->system, k.system);
        text_copy(ret->name, sizeof ret->name, k.name);
    }
    return rc;
}

static int decode(struct blob in, struct slots *ret)
{
    struct slots_kept k;
    struct slots s = {.floor = 0};
    struct mp_reader r;
    int rc = msg_decode(&slots_kept_desc, MSG_LENIENT, in, &k);
    rc = rc != 0 ? rc : get_slot(k.good, &s.good);
    rc = rc != 0 ? rc : get_slot(k.trial, &s.trial);
    rc = rc != 0 ? rc : get_slot(k.before, &s.before);
    if (rc != 0) {
        return rc;
    }
    s.waits = k.waits;
    s.proving = k.proving;
    s.crashes_left = (unsigned)k.crashes_left;
    s.cuts_left = (unsigned)k.cuts_left;
    text_copy(s.boot, sizeof s.boot, k.boot);
    s.window_ms = (uint32_t)k.window_ms;
    s.reached = k.reached;
    s.settled = k.settled;
    s.floor = k.floor;
    s.keys_seq = k.keys_seq;
    s.rollout_id = k.rollout_id;
    mp_reader_init(&r, k.bad.raw);
    for (uint32_t i = 0; rc == 0 && i < k.bad.count; i++) {
        struct bad_kept b;
        rc = msg_decode(&bad_kept_desc, MSG_LENIENT, mp_get_bin(&r, FILE_MAX), &b);
        if (rc == 0) {
            memcpy(s.bad[s.bad_count].sha256, b.sha256.data, PKI_HASH_BYTES);
            text_copy(s.bad[s.bad_count++].why, sizeof s.bad[0].why, b.why);
        }
    }
    if (rc == 0) {
        *ret = s;
    }
    return rc;
}

void slots_read(const char *dir, struct slots *ret)
{
    char *path = path_join(dir, "slots");
    struct buf b;
    buf_init(&b, FILE_MAX);
    *ret = (struct slots){.floor = 0};
    if (file_read(path, &b, NULL) == 0) {
        (void)decode(buf_blob(&b), ret);
    }
    buf_fini(&b);
    free(path);
}

static void put_slot(const struct slot *s, struct buf *out)
{
    const struct slot_kept k = {.sha256 = blob_of(s->sha256, sizeof s->sha256),
                                .number = s->number,
                                .system = blob_str(s->system),
                                .packaged = s->packaged,
                                .floor = s->floor,
                                .name = blob_str(s->name)};
    buf_init(out, 200);
    if (s->is) {
        msg_encode(&slot_kept_desc, &k, out);
    }
}

/* The last resort on a full disk. The file fits into the block that it already has. If a power cut damages the file, the
 * package's program runs. */
static bool overwrite(const char *path, struct blob bytes)
{
    const int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) {
        return false;
    }
    const bool written = pwrite(fd, bytes.data, bytes.len, 0) == (ssize_t)bytes.len &&
                         ftruncate(fd, (off_t)bytes.len) == 0 && fsync(fd) == 0;
    (void)close(fd);
    return written;
}

static bool is_disk_full(const char *dir)
{
    struct statvfs v;
    return statvfs(dir, &v) == 0 &&
           ((uint64_t)v.f_bavail * v.f_frsize < FILE_MAX || (v.f_files > 0 && v.f_favail == 0));
}

int slots_write(const char *dir, const struct slots *s, struct errmsg *em)
{
    char *path = path_join(dir, "slots");
    struct buf good, trial, before, bad, all;
    struct slots_kept k = {.waits = s->waits,
                           .proving = s->proving,
                           .crashes_left = s->crashes_left,
                           .cuts_left = s->cuts_left,
                           .boot = blob_str(s->boot),
                           .window_ms = s->window_ms,
                           .reached = s->reached,
                           .settled = s->settled,
                           .floor = s->floor,
                           .keys_seq = s->keys_seq,
                           .rollout_id = s->rollout_id};
    put_slot(&s->good, &good);
    put_slot(&s->trial, &trial);
    put_slot(&s->before, &before);
    buf_init(&bad, FILE_MAX);
    buf_init(&all, FILE_MAX);
    for (size_t i = 0; i < s->bad_count; i++) {
        const struct bad_kept b = {.sha256 = blob_of(s->bad[i].sha256, PKI_HASH_BYTES),
                                   .why = blob_str(s->bad[i].why)};
        msg_list_add(&bad_kept_desc, &b, &bad, &k.bad.count);
    }
    k.good = buf_blob(&good);
    k.trial = buf_blob(&trial);
    k.before = buf_blob(&before);
    k.bad.raw = buf_blob(&bad);
    msg_encode(&slots_kept_desc, &k, &all);
    CHECK(all.err == 0);
    int rc = file_mkdirs(dir, em);
    rc = rc != 0 ? rc : file_write_atomic(path, buf_blob(&all), 0600, em);
    if (rc != 0) { /* the disk may be full */
        slots_release(dir);
        rc = file_write_atomic(path, buf_blob(&all), 0600, em);
    }
    if (rc != 0 && is_disk_full(dir) && overwrite(path, buf_blob(&all))) {
        rc = 0;
    }
    buf_fini(&good);
    buf_fini(&trial);
    buf_fini(&before);
    buf_fini(&bad);
    buf_fini(&all);
    free(path);
    return rc;
}

/* The time of the file, for that can be written on a full disk. */
void slots_beat(const char *dir)
{
    char *path = path_join(dir, "slots");
    (void)utimensat(AT_FDCWD, path, NULL, 0);
    free(path);
}

int64_t slots_beat_ns(const char *dir)
{
    struct stat st = {.st_size = 0};
    char *path = path_join(dir, "slots");
    (void)stat(path, &st);
    free(path);
    return (int64_t)st.st_mtim.tv_sec * 1000000000 + st.st_mtim.tv_nsec;
}

int slots_reserve(const char *dir, struct errmsg *em)
{
    char *path = path_join(dir, "reserve");
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int e = fd < 0 ? -1 : posix_fallocate(fd, 0, RESERVE_BYTES);
    int rc = fd < 0   ? file_errno("create", path, em)
             : e != 0 ? errmsg_set(em, -ERR_IO, "%s: %s", path, strerror(e))
                      : 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    if (rc != 0) {
        (void)unlink(path);
    }
    free(path);
    return rc;
}

void slots_release(const char *dir)
{
    char *path = path_join(dir, "reserve");
    (void)unlink(path);
    free(path);
}

/* --- decisions --- */

const struct slot_bad *slots_find_bad(const struct slots *s, const uint8_t sha256[PKI_HASH_BYTES])
{
    for (size_t i = 0; i < s->bad_count; i++) {
        if (memcmp(s->bad[i].sha256, sha256, PKI_HASH_BYTES) == 0) {
            return &s->bad[i];
        }
    }
    return NULL;
}

struct slot slots_packaged(const struct build *package)
{
    struct slot s = {.is = true, .packaged = true, .number = package->number};
    for (size_t i = 0; i < 8; i++) { /* another package is another one to try */
        s.sha256[i] = (uint8_t)(package->number >> (8 * i));
    }
    (void)snprintf(s.system, sizeof s.system, "%s", package->system);
    return s;
}

bool slots_watched(const struct slots *s)
{
    return (s->trial.is && !s->waits) || s->proving;
}

static void add_bad(struct slots *s, const struct slot *what, const char *why)
{
    if (s->bad_count == SLOTS_BAD_MAX) { /* the oldest makes room */
        memmove(&s->bad[0], &s->bad[1], --s->bad_count * sizeof s->bad[0]);
    }
    struct slot_bad *b = &s->bad[s->bad_count++];
    memcpy(b->sha256, what->sha256, PKI_HASH_BYTES);
    (void)snprintf(b->why, sizeof b->why, "%s", why);
}

static void end_trial(struct slots *s)
{
    s->trial = (struct slot){.is = false};
    s->waits = false;
}

static void end_proof(struct slots *s)
{
    s->before = (struct slot){.is = false};
    s->proving = false;
}

void slots_fail(struct slots *s, const char *why)
{
    if (s->trial.is && !s->waits) {
        add_bad(s, &s->trial, why);
        end_trial(s);
        s->crashes_left = SLOTS_CRASHES; /* `good` may be new, too */
    } else if (s->proving) {
        add_bad(s, &s->good, why);
        s->good = s->before;
        end_proof(s);
    }
}

void slots_lose(struct slots *s)
{
    if (s->trial.is && !s->waits) {
        end_trial(s);
    } else {
        s->good = s->before;
        end_proof(s);
    }
}

void slots_promote(struct slots *s)
{
    s->before = s->good;
    s->good = s->trial;
    end_trial(s);
    s->proving = true;
    s->settled = false;
    s->crashes_left = SLOTS_CRASHES;
    s->cuts_left = SLOTS_CUTS;
}

bool slots_forgive(struct slots *s)
{
    const bool any = s->crashes_left < SLOTS_CRASHES || s->cuts_left < SLOTS_CUTS;
    s->crashes_left = SLOTS_CRASHES;
    s->cuts_left = SLOTS_CUTS;
    return any;
}

void slots_settle(struct slots *s)
{
    end_proof(s);
    s->settled = true;
    s->floor = s->good.floor > s->floor ? s->good.floor : s->floor;
}

bool slots_follow(struct slots *s, const struct uuid *rollout_id)
{
    if (uuid_equal(&s->rollout_id, rollout_id)) {
        return false;
    }
    if (!uuid_is_nil(&s->rollout_id)) { /* else they may have failed in this one */
        s->bad_count = 0;
    }
    s->rollout_id = *rollout_id;
    return true;
}

bool slots_hold_forms(const struct slots *s)
{
    return slots_watched(s) || !s->settled;
}

/* Whoever goes on with one that was cut has no more tries than before. */
void slots_try(struct slots *s, const struct slot *what, const char *boot)
{
    const bool again = s->waits && memcmp(s->trial.sha256, what->sha256, PKI_HASH_BYTES) == 0;
    s->trial = *what;
    s->waits = false;
    s->crashes_left = SLOTS_CRASHES;
    s->cuts_left = again ? s->cuts_left : SLOTS_CUTS;
    (void)snprintf(s->boot, sizeof s->boot, "%s", boot);
}

/* Another release of the system, or a newer package, has other libraries, or all that is in this one. */
static bool may_run(const struct slot *s, const struct build *own)
{
    return s->is && strcmp(s->system, own->system) == 0 &&
           (s->packaged ? s->number == own->number : s->number > own->number);
}

/* False: none is left. */
static bool take_one(unsigned *left)
{
    const bool any = *left > 0;
    *left -= any;
    return any;
}

enum slots_run slots_next(struct slots *s, const struct build *own, const char *boot,
                          const char *ended)
{
    const bool cut = strcmp(s->boot, boot) != 0;
    const char *why = ended[0] != '\0' ? ended
                      : cut            ? "the host went down each time the release ran"
                                       : "the release exited each time it was started";
    if (s->trial.is && !may_run(&s->trial, own)) {
        end_trial(s);
    }
    if (s->good.is && !may_run(&s->good, own)) { /* the package has what is newer */
        end_proof(s);
    }
    if (slots_watched(s)) {
        (void)snprintf(s->boot, sizeof s->boot, "%s", boot);
        if (!take_one(cut ? &s->cuts_left : &s->crashes_left)) {
            slots_fail(s, why);
        } else if (s->trial.is) {
            s->waits = s->waits || cut; /* much may have been decided since */
        }
    }
    return s->trial.is && !s->waits                      ? RUN_TRIAL
           : may_run(&s->good, own) && !s->good.packaged ? RUN_GOOD
                                                         : RUN_PACKAGED;
}
