#include "agent/workload/artifact_unpack.h"

#include "base/text.h"
#include "package/tarball.h"
#include "wire/limits.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define OPEN_DIRECTORY (O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)

struct unpacking {
    int root;
    int file; /* of the last entry; -1: none */
    int64_t modified_s;
    uint32_t directories;
    char shown[80]; /* the path of the last entry */
};

/* Turns errno into an error. */
static int fail(const struct unpacking *u, struct errmsg *em)
{
    const int error = errno;
    if (error == EEXIST || error == ENOTDIR || error == ELOOP || error == ENOENT) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "entry %s appears twice, lies below a link or a file, or links to a "
                          "missing file",
                          u->shown);
    }
    return errmsg_set(em, -ERR_IO, "cannot write %s: %s", u->shown, strerror(error));
}

static void close_keeping_errno(int fd)
{
    const int error = errno;
    if (fd >= 0) {
        close(fd);
    }
    errno = error;
}

/* Directories that the archive only implies count against its limit too. */
static int enter_directory(struct unpacking *u, int parent, const char *name)
{
    if (mkdirat(parent, name, 0700) != 0) {
        return errno == EEXIST ? openat(parent, name, OPEN_DIRECTORY) : -1;
    }
    if (++u->directories > COMPONENT_ENTRIES_MAX) {
        errno = EMLINK;
        return -1;
    }
    return openat(parent, name, OPEN_DIRECTORY);
}

/* Opens the directory that contains `path`, and points *ret_name to the last component. -1 with errno on failure. */
static int open_parent(struct unpacking *u, const char *path, const char **ret_name)
{
    char component[TARBALL_PATH_MAX + 1];
    int dir = openat(u->root, ".", OPEN_DIRECTORY);
    for (size_t len = strcspn(path, "/"); dir >= 0 && path[len] == '/'; len = strcspn(path, "/")) {
        text_copy(component, sizeof component, blob_of(path, len));
        const int next = enter_directory(u, dir, component);
        close_keeping_errno(dir);
        dir = next;
        path += len + 1;
    }
    *ret_name = path;
    return dir;
}

/* A hard link to a symbolic link would move that link's target. GNU tar stores a path that it is given twice as a
 * hard link, which then exists already. */
static bool create_hard_link(struct unpacking *u, const char *target, int dir, const char *name)
{
    struct stat st;
    struct stat existing;
    const char *target_name = "";
    const int from = open_parent(u, target, &target_name);
    bool done = from >= 0 && fstatat(from, target_name, &st, AT_SYMLINK_NOFOLLOW) == 0;
    if (done && fstatat(dir, name, &existing, AT_SYMLINK_NOFOLLOW) == 0 &&
        existing.st_ino == st.st_ino) {
        close(from);
        return true;
    }
    if (done && !S_ISREG(st.st_mode)) {
        errno = ENOENT;
        done = false;
    }
    done = done && linkat(from, target_name, dir, name, 0) == 0;
    close_keeping_errno(from);
    return done;
}

static bool create(struct unpacking *u, const struct tarball_entry *entry, int dir,
                   const char *name)
{
    int fd = -1;
    switch (entry->type) {
        case TARBALL_FILE:
            u->file = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);
            u->modified_s = entry->modified_s;
            return u->file >= 0 && fchmod(u->file, entry->executable ? 0555 : 0444) == 0;
        case TARBALL_DIRECTORY:
            fd = enter_directory(u, dir, name);
            close_keeping_errno(fd);
            return fd >= 0;
        case TARBALL_SYMLINK:
            return symlinkat(entry->target, dir, name) == 0;
        case TARBALL_HARDLINK:
            return create_hard_link(u, entry->target, dir, name);
    }
    return false;
}

/* Web servers and interpreters compare modification times, which must be the same on every node. */
static bool finish_file(struct unpacking *u)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = (time_t)u->modified_s}};
    const int fd = u->file;
    u->file = -1;
    if (fd >= 0 && futimens(fd, times) != 0) {
        close_keeping_errno(fd);
        return false;
    }
    return fd < 0 || close(fd) == 0;
}

static int on_entry(void *data, const struct tarball_entry *entry, struct errmsg *em)
{
    struct unpacking *u = data;
    const char *name = "";
    if (!finish_file(u)) {
        return fail(u, em);
    }
    text_copy(u->shown, sizeof u->shown, blob_str(entry->path));
    const int dir = open_parent(u, entry->path, &name);
    const bool done = dir >= 0 && create(u, entry, dir, name);
    close_keeping_errno(dir);
    return done ? 0 : fail(u, em);
}

static int on_content(void *data, struct blob piece, struct errmsg *em)
{
    const struct unpacking *u = data;
    for (size_t done = 0; done < piece.len;) {
        const ssize_t written = write(u->file, piece.data + done, piece.len - done);
        if (written < 0) {
            return fail(u, em);
        }
        done += (size_t)written;
    }
    return 0;
}

/* The reader has bounded the depth. */
static bool protect_directories(int parent, const char *name)
{
    const int fd = openat(parent, name, OPEN_DIRECTORY);
    if (fd < 0) {
        return errno == ENOTDIR || errno == ELOOP;
    }
    DIR *listing = fdopendir(fd);
    CHECK(listing != NULL);
    bool done = fchmod(fd, 0555) == 0;
    for (const struct dirent *e = readdir(listing); done && e != NULL; e = readdir(listing)) {
        done = e->d_type == DT_REG || strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 ||
               protect_directories(fd, e->d_name);
    }
    (void)closedir(listing);
    return done;
}

int artifact_unpack(struct blob archive, uint64_t max_bytes, int dir, struct errmsg *em)
{
    struct unpacking u = {.root = dir, .file = -1};
    const struct tarball_reader reader = {.max_bytes = max_bytes,
                                          .max_entries = COMPONENT_ENTRIES_MAX,
                                          .entry = on_entry,
                                          .content = on_content,
                                          .data = &u};
    uint64_t bytes = 0;
    const int rc = tarball_read(&reader, archive, &bytes, em);
    const bool finished = finish_file(&u);
    if (rc != 0) {
        return rc;
    }
    return finished && protect_directories(dir, ".") ? 0 : fail(&u, em);
}
