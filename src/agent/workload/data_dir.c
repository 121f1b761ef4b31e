#include "agent/workload/data_dir.h"

#include "agent/workload/work_log.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define RETAINED "../retained"
#define DEPTH_MAX 200
#define OPEN_DIRECTORY (O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)

bool data_dir_name(int dir, char ret[TEXT_NAME_MAX + 1])
{
    const int fd = work_open_plain(dir, "name");
    const ssize_t n = fd < 0 ? 0 : read(fd, ret, TEXT_NAME_MAX);
    if (fd >= 0) {
        close(fd);
    }
    ret[n > 0 ? n : 0] = '\0';
    return n > 0 && text_is_name(ret, (size_t)n);
}

static void record_name(int dir, const char *name)
{
    char recorded[TEXT_NAME_MAX + 1];
    if (data_dir_name(dir, recorded) && strcmp(recorded, name) == 0) {
        return;
    }
    (void)unlinkat(dir, "name", 0);
    const int fd = openat(dir, "name", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);
    if (fd >= 0) {
        /* On a full disk the workload still starts, and the next supervisor records the name. */
        (void)!write(fd, name, strlen(name));
        close(fd);
    }
}

/* An empty directory must not hide retained data that cannot be moved. */
static bool restore_retained(int dir, const char *name)
{
    const int retained = openat(dir, RETAINED, OPEN_DIRECTORY);
    if (retained < 0) {
        return errno == ENOENT;
    }
    const bool done = renameat(retained, name, dir, "data") == 0 || errno == ENOENT;
    const int error = errno;
    close(retained);
    errno = error;
    return done;
}

int data_dir_open(int dir, const char *name)
{
    struct stat st;
    if (text_is_name(name, strlen(name))) {
        record_name(dir, name);
        if (fstatat(dir, "data", &st, AT_SYMLINK_NOFOLLOW) != 0 && !restore_retained(dir, name)) {
            return -1;
        }
    }
    if (mkdirat(dir, "data", 0750) != 0 && errno != EEXIST) {
        return -1;
    }
    return openat(dir, "data", OPEN_DIRECTORY);
}

void data_dir_retain(int dir)
{
    char name[TEXT_NAME_MAX + 1];
    if (unlinkat(dir, "data", AT_REMOVEDIR) == 0 || !data_dir_name(dir, name)) {
        return;
    }
    (void)mkdirat(dir, RETAINED, 0750); /* it may exist */
    const int retained = openat(dir, RETAINED, OPEN_DIRECTORY);
    if (retained < 0) {
        return;
    }
    if (fchown(retained, geteuid(), (gid_t)-1) == 0) {
        (void)renameat(dir, "data", retained, name);
    }
    close(retained);
}

struct owner_change {
    uid_t from, uid;
    gid_t gid;
    dev_t device;
};

/* A directory changes after its content, so an interrupted change is repeated at the next start. Returns 0 or an errno. */
static int change_owner(int fd, const struct owner_change *change, unsigned depth)
{
    struct stat st;
    int error = 0;
    if (fstat(fd, &st) != 0) {
        return errno;
    }
    if (S_ISDIR(st.st_mode) && st.st_dev != change->device) {
        return 0;
    }
    if (S_ISDIR(st.st_mode)) {
        const int listing = depth == DEPTH_MAX ? -1 : openat(fd, ".", OPEN_DIRECTORY);
        if (listing < 0) {
            return depth == DEPTH_MAX ? ELOOP : errno;
        }
        DIR *d = fdopendir(listing);
        CHECK(d != NULL);
        for (const struct dirent *e = readdir(d); error == 0 && e != NULL; e = readdir(d)) {
            if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) {
                continue;
            }
            const int entry = openat(fd, e->d_name, O_PATH | O_CLOEXEC | O_NOFOLLOW);
            error = entry < 0 ? errno : change_owner(entry, change, depth + 1);
            if (entry >= 0) {
                close(entry);
            }
        }
        (void)closedir(d);
    }
    if (error == 0 && st.st_uid == change->from &&
        fchownat(fd, "", change->uid, change->gid, AT_EMPTY_PATH) != 0) {
        return errno;
    }
    return error;
}

int data_dir_set_owner(int data, uid_t uid, gid_t gid, struct errmsg *em)
{
    struct stat st;
    int error = fstat(data, &st) == 0 ? 0 : errno;
    if (error == 0 && st.st_uid != uid) {
        const struct owner_change change = {
            .from = st.st_uid, .uid = uid, .gid = gid, .device = st.st_dev};
        error = change_owner(data, &change, 0);
    }
    if (error != 0) {
        return errmsg_set(em, -ERR_IO, "cannot give the data directory to uid %u: %s",
                          (unsigned)uid, strerror(error));
    }
    return 0;
}
