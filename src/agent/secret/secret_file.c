#include "agent/secret/secret.h"
#include "base/file.h"
#include "base/text_file.h"
#include "wire/nouns/feed.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MAX ((size_t)4 * SECRET_MAX_BYTES + 4) /* in any encoding */

static int cannot_read(const char *path, struct errmsg *em)
{
    return errno == EACCES
               ? errmsg_set(em, -ERR_DENIED,
                            "%s is not readable by the user that this node runs as", path)
               : file_errno("read", path, em);
}

/* Whoever may write there chooses what this node tells a service, and whoever may read there needs no grant. */
static int judge(const char *path, const struct stat *st, mode_t others, struct errmsg *em)
{
    if (st->st_uid != 0 && st->st_uid != geteuid()) {
        return errmsg_set(em, -ERR_DENIED, "%s is owned by another user: change its owner to root",
                          path);
    }
    if ((st->st_mode & others) != 0) {
        return errmsg_set(em, -ERR_DENIED, "%s is accessible to other users: run chmod %s %s", path,
                          (others & S_IROTH) == 0 ? "go-w" : "g-w,o=", path);
    }
    return 0;
}

static int open_dir(const char *dir, int *ret, struct errmsg *em)
{
    struct stat st;
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return cannot_read(dir, em);
    }
    int rc = fstat(fd, &st) != 0 ? cannot_read(dir, em) : judge(dir, &st, S_IWGRP | S_IWOTH, em);
    if (rc != 0) {
        close(fd);
        return rc;
    }
    *ret = fd;
    return 0;
}

static int read_all(int fd, const char *path, size_t limit, struct buf *out, struct errmsg *em)
{
    struct stat st;
    int rc = fstat(fd, &st) != 0    ? cannot_read(path, em)
             : !S_ISREG(st.st_mode) ? errmsg_set(em, -ERR_INVALID, "%s is not a regular file", path)
                                    : judge(path, &st, S_IWGRP | S_IRWXO, em);
    uint8_t *to = rc == 0 ? buf_grow(out, out->max) : NULL;
    size_t len = 0;
    ssize_t n = 1;
    while (rc == 0 && n > 0 && len < out->max) {
        n = read(fd, to + len, out->max - len);
        len += n > 0 ? (size_t)n : 0;
        if (n < 0 && errno != EINTR) {
            rc = cannot_read(path, em);
        }
    }
    out->len = len;
    return rc == 0 && len == out->max
               ? errmsg_set(em, -ERR_TOO_LARGE, "%s is larger than %zu bytes", path, limit)
               : rc;
}

/* The file must be smaller than the maximum of `out`. `limit` is the size that an error reports. */
static int read_secret_file(const char *dir, const char *name, size_t limit, struct buf *out,
                            struct errmsg *em)
{
    int at = -1;
    int fd = -1;
    char *path = path_join(dir, name);
    int rc = open_dir(dir, &at, em);
    if (rc == 0) {
        fd = openat(at, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        rc = fd >= 0 ? read_all(fd, path, limit, out, em)
             : errno == ELOOP
                 ? errmsg_set(em, -ERR_DENIED,
                              "%s is a symbolic link: replace it with a regular file", path)
                 : cannot_read(path, em);
    }
    if (fd >= 0) {
        close(fd);
    }
    if (at >= 0) {
        close(at);
    }
    free(path);
    return rc;
}

int secret_file_bytes(const char *dir, const char *name, size_t max_bytes, struct buf *ret,
                      struct errmsg *em)
{
    buf_init(ret, max_bytes + 1);
    return read_secret_file(dir, name, max_bytes, ret, em);
}

int secret_from_file(const char *dir, const char *name, struct buf *ret, struct errmsg *em)
{
    struct buf bytes;
    char *path = path_join(dir, name);
    buf_init(&bytes, FILE_MAX);
    buf_init(ret, SECRET_MAX_BYTES);
    int rc = read_secret_file(dir, name, SECRET_MAX_BYTES, &bytes, em);
    if (rc == 0) {
        rc = text_decode(buf_blob(&bytes), SECRET_MAX_BYTES, ret, em);
        rc = rc == 0 ? 0 : errmsg_wrap(em, rc, "%s", path);
    }
    if (rc == 0) {
        ret->len -= ret->len > 0 && ret->data[ret->len - 1] == '\n';
        rc = ret->len > 0 ? 0 : errmsg_set(em, -ERR_INVALID, "%s is empty", path);
    }
    buf_wipe(&bytes);
    free(path);
    return rc;
}

/* Only the owner may write the file, but it is no secret. A symbolic link may lead to it, as to a bundle of the system. */
static int read_ca_file(const char *dir, const char *path, struct buf *out, struct errmsg *em)
{
    struct stat st;
    struct buf text;
    int rc = stat(dir, &st) != 0 ? cannot_read(dir, em) : judge(dir, &st, S_IWGRP | S_IWOTH, em);
    if (rc == 0) {
        rc = stat(path, &st) != 0 ? cannot_read(path, em) : judge(path, &st, S_IWGRP | S_IWOTH, em);
    }
    if (rc == 0 && !S_ISREG(st.st_mode)) {
        rc = errmsg_set(em, -ERR_INVALID, "%s is not a regular file", path);
    }
    rc = rc != 0 ? rc : text_file_read(path, out->max, &text, em);
    if (rc != 0) {
        return rc;
    }
    if (strstr(buf_cstr(&text), "-----BEGIN CERTIFICATE-----") == NULL) {
        rc = errmsg_set(em, -ERR_INVALID, "%s contains no certificate in PEM format", path);
    }
    buf_add(out, text.data, text.len);
    buf_fini(&text);
    return rc;
}

int secret_file_ca(const char *dir, const char *name, struct buf *out, struct errmsg *em)
{
    struct stat st;
    char *file = xasprintf("%s.ca", name);
    for (char *slash = file; (slash = strchr(slash, '/')) != NULL;) {
        *slash = '_'; /* the name of a program's secret may be a path */
    }
    char *path = path_join(dir, file);
    int rc = 0;
    if (lstat(path, &st) == 0) {
        rc = read_ca_file(dir, path, out, em);
    } else if (errno != ENOENT && errno != ENAMETOOLONG) {
        rc = cannot_read(path, em);
    }
    free(path);
    free(file);
    return rc;
}

static bool has_line(struct blob list, struct blob line)
{
    while (list.len > 0) {
        const uint8_t *end = memchr(list.data, '\n', list.len);
        size_t n = end == NULL ? list.len : (size_t)(end - list.data);
        if (blob_equal(blob_of(list.data, n), line)) {
            return true;
        }
        n += end != NULL;
        list = blob_of(list.data + n, list.len - n);
    }
    return false;
}

int secret_file_is_for(const char *dir, const char *name, const struct secret_question *q,
                       struct errmsg *em)
{
    struct buf list;
    char *of = xasprintf("%s.for", name);
    int rc = secret_from_file(dir, of, &list, em);
    bool listed = rc == 0 && (has_line(buf_blob(&list), q->target) ||
                              has_line(buf_blob(&list), q->resource_id));
    if (rc == -ERR_NOT_FOUND && strncmp(name, IDP_SECRET_PREFIX, strlen(IDP_SECRET_PREFIX)) == 0) {
        rc = errmsg_set(em, -ERR_DENIED,
                        "%s/%s is not sent to a service, because names that start with %s are "
                        "client secrets of identity providers. If this file is not one, rename it "
                        "or list its targets in %s",
                        dir, name, IDP_SECRET_PREFIX, of);
    } else if (rc == -ERR_NOT_FOUND &&
               strncmp(name, FEED_SECRET_PREFIX, strlen(FEED_SECRET_PREFIX)) == 0) {
        rc = errmsg_set(em, -ERR_DENIED,
                        "%s/%s is not sent to a service, because names that start with %s are "
                        "keys of audit feeds. If this file is not one, rename it or list its "
                        "targets in %s",
                        dir, name, FEED_SECRET_PREFIX, of);
    } else if ((rc == 0 && !listed) || (rc == -ERR_NOT_FOUND && q->elsewhere)) {
        rc = errmsg_set(em, -ERR_DENIED,
                        "secret %s/%s is pinned to a target other than \"%.*s\": to allow this "
                        "target, add it as a line to %s/%s",
                        dir, name, (int)q->target.len, (const char *)q->target.data, dir, of);
    } else if (rc == -ERR_NOT_FOUND) {
        *em = ERRMSG_INIT;
        rc = 0;
    }
    buf_fini(&list);
    free(of);
    return rc;
}
