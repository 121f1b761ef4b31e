/* The offsets and the checksum are those of https://www.sqlite.org/fileformat2.html. */
#include "base/db_copy.h"

#include "base/buf.h"
#include "base/file.h"
#include "base/os/files.h"

#define COPY_MAX_BYTES ((size_t)1 << 30)
#define DB_HEADER_BYTES 100
#define DB_FORMAT_AT 18 /* two bytes: 1 without a write-ahead log, 2 with one */
#define DB_LOCKED_AT 0x40000002
#define WAL_HEADER_BYTES 32
#define WAL_MAGIC 0x377f0682u /* plus one if the checksums read big-endian words */
#define WAL_FRAME_HEADER_BYTES 24

static uint32_t wal_word(const uint8_t *p)
{
    uint32_t word;
    memcpy(&word, p, sizeof word);
    return be32toh(word);
}

struct wal_sum {
    bool big_endian;
    uint32_t first, second;
};

static void wal_sum_add(struct wal_sum *s, const uint8_t *p, size_t len)
{
    for (size_t i = 0; i + 8 <= len; i += 8) {
        const uint32_t a = wal_word(p + i), b = wal_word(p + i + 4);
        s->first += (s->big_endian ? a : __builtin_bswap32(a)) + s->second;
        s->second += (s->big_endian ? b : __builtin_bswap32(b)) + s->first;
    }
}

static bool wal_sum_is(const struct wal_sum *s, const uint8_t *stored)
{
    return s->first == wal_word(stored) && s->second == wal_word(stored + 4);
}

struct wal_commits {
    size_t page_bytes;
    size_t end;     /* of the last frame that commits; 0: there is none */
    uint32_t pages; /* of the database after that commit */
};

/* As in SQLite, the log ends at the first frame that is torn or left from an earlier use of the file. */
static struct wal_commits wal_find_commits(struct blob wal)
{
    struct wal_commits found = {.end = 0};
    if (wal.len < WAL_HEADER_BYTES || (wal_word(wal.data) & ~1u) != WAL_MAGIC) {
        return found;
    }
    struct wal_sum sum = {.big_endian = (wal_word(wal.data) & 1) != 0};
    wal_sum_add(&sum, wal.data, 24);
    found.page_bytes = wal_word(wal.data + 8);
    if (!wal_sum_is(&sum, wal.data + 24) || found.page_bytes < 512 || found.page_bytes > 65536) {
        return found;
    }
    const size_t frame_bytes = WAL_FRAME_HEADER_BYTES + found.page_bytes;
    for (size_t at = WAL_HEADER_BYTES; wal.len - at >= frame_bytes; at += frame_bytes) {
        const uint8_t *frame = wal.data + at;
        wal_sum_add(&sum, frame, 8);
        wal_sum_add(&sum, frame + WAL_FRAME_HEADER_BYTES, found.page_bytes);
        if (wal_word(frame) == 0 || memcmp(frame + 8, wal.data + 16, 8) != 0 ||
            !wal_sum_is(&sum, frame + 16)) {
            break;
        }
        if (wal_word(frame + 4) != 0) {
            found.end = at + frame_bytes;
            found.pages = wal_word(frame + 4);
        }
    }
    return found;
}

/* Gives an empty database the content of the file, with the log's commits applied. */
static int load_copy(struct db *db, struct blob file, struct blob wal)
{
    const struct wal_commits c = wal_find_commits(wal);
    const uint64_t len = c.end == 0 ? file.len : (uint64_t)c.pages * c.page_bytes;
    if (file.len == 0) { /* SQLite ignores the log of an empty file. */
        return 0;
    }
    if (len < DB_HEADER_BYTES || len > COPY_MAX_BYTES) {
        return -ERR_CORRUPT;
    }
    uint8_t *bytes = sqlite3_malloc64(len);
    if (bytes == NULL) {
        return -ERR_TOO_LARGE;
    }
    memset(bytes, 0, len);
    memcpy(bytes, file.data, file.len < len ? file.len : len);
    for (size_t at = WAL_HEADER_BYTES; at < c.end; at += WAL_FRAME_HEADER_BYTES + c.page_bytes) {
        const uint32_t page = wal_word(wal.data + at);
        if (page <= c.pages) {
            memcpy(bytes + (page - 1) * c.page_bytes, wal.data + at + WAL_FRAME_HEADER_BYTES,
                   c.page_bytes);
        }
    }
    bytes[DB_FORMAT_AT] = bytes[DB_FORMAT_AT + 1] = 1; /* A database in memory cannot have a log. */
    const int rv = sqlite3_deserialize(
        db_handle(db), "main", bytes, (sqlite3_int64)len, (sqlite3_int64)len,
        SQLITE_DESERIALIZE_RESIZEABLE | SQLITE_DESERIALIZE_FREEONCLOSE);
    return rv == SQLITE_OK ? 0 : -ERR_IO;
}

static int refuse_if_open(const char *path, struct errmsg *em)
{
    if (os_byte_is_locked(path, DB_LOCKED_AT)) {
        return errmsg_set(em, -ERR_BUSY, "%s is in use by another process", path);
    }
    return 0;
}

int db_open_copy(const char *path, struct db **ret, struct errmsg *em)
{
    struct buf file, wal;
    struct db *db = NULL;
    char *wal_path = xasprintf("%s" DB_JOURNAL, path);
    buf_init(&file, COPY_MAX_BYTES);
    buf_init(&wal, COPY_MAX_BYTES);
    int rc;
    if ((rc = refuse_if_open(path, em)) != 0 || (rc = file_read(path, &file, em)) != 0) {
        goto out;
    }
    rc = file_exists(wal_path) ? file_read(wal_path, &wal, em) : 0;
    /* An owner that has started in the meantime may have changed the files while they were read. */
    if (rc != 0 || (rc = refuse_if_open(path, em)) != 0 ||
        (rc = db_open(NULL, DB_MEMORY, &db, em)) != 0) {
        goto out;
    }
    rc = load_copy(db, buf_blob(&file), buf_blob(&wal));
    if (rc != 0) {
        (void)errmsg_set(em, rc, "%s: %s", path, err_text(rc));
        goto out;
    }
    *ret = db;
    db = NULL;
out:
    db_close(db);
    buf_wipe(&file);
    buf_wipe(&wal);
    free(wal_path);
    return rc;
}
