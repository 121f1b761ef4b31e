#include "base/os/files.h"

#include "base/file.h"

#include <errno.h>
#include <ftw.h>
#include <poll.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define MACOS_OPEN_MAX 10240 /* macOS may refuse more, although its hard limit is infinite (setrlimit(2)) */

int os_open(const char *path, int flags, int mode)
{
    return open(path, flags | O_CLOEXEC | ((flags & O_CREAT) != 0 ? O_NOFOLLOW : 0), mode);
}

static int close_and_return(int fd, int result)
{
    const int error = errno;
    (void)close(fd);
    errno = error;
    return result;
}

int os_create(const char *path, int mode)
{
    const int fd = os_open(path, O_WRONLY | O_CREAT | O_EXCL, 0600);
    return fd < 0 || fchmod(fd, (mode_t)mode) == 0 ? fd : close_and_return(fd, -1);
}

int os_mkdir(const char *path)
{
    return mkdir(path, 0700);
}

int os_rename(const char *from, const char *to)
{
    return rename(from, to);
}

int os_fsync(int fd)
{
    return fsync(fd);
}

int os_sync_dir(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -1 : close_and_return(fd, fsync(fd));
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st;
    (void)kind;
    (void)at;
    return remove(path);
}

int os_remove_tree(const char *path)
{
    /* Not FTW_MOUNT: in a container, the files of an overlay seem to be on another device than their directory. */
    return nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

int os_lock(int fd, bool wait)
{
    int rv;
    do {
        rv = flock(fd, LOCK_EX | (wait ? 0 : LOCK_NB));
    } while (rv != 0 && errno == EINTR);
    return rv;
}

bool os_byte_is_locked(const char *path, uint32_t offset)
{
    struct flock range = {.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = offset, .l_len = 1};
    const int fd = os_open(path, O_RDONLY, 0);
    if (fd < 0) {
        return false;
    }
    const bool locked = fcntl(fd, F_GETLK, &range) == 0 && range.l_type != F_UNLCK;
    close(fd);
    return locked;
}

bool os_is_same_file(int fd, const char *path)
{
    struct stat opened, named;
    return fstat(fd, &opened) == 0 && stat(path, &named) == 0 && opened.st_ino == named.st_ino;
}

bool os_is_private(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 && (st.st_mode & 077) == 0;
}

void os_wait_for_file(int fd, bool to_write)
{
    (void)poll(&(struct pollfd){.fd = fd, .events = to_write ? POLLOUT : POLLIN}, 1, 1000);
}

void file_allow_many(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        if (setrlimit(RLIMIT_NOFILE, &files) != 0) {
            files.rlim_cur = MACOS_OPEN_MAX;
            (void)setrlimit(RLIMIT_NOFILE, &files);
        }
    }
}

bool os_path_is_absolute(const char *path)
{
    return path[0] == '/';
}

const char *os_path_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == NULL ? path : slash + 1;
}

char *os_realpath(const char *path)
{
    return realpath(path, NULL);
}

char *os_home_dir(void)
{
    const char *home = getenv("HOME");
    if (home != NULL && home[0] == '/') {
        return xstrdup(home);
    }
    const struct passwd *user = getpwuid(geteuid());
    return user == NULL ? NULL : xstrdup(user->pw_dir);
}

static char *xdg_dir(const char *variable, const char *below_home)
{
    const char *base = getenv(variable);
    if (base != NULL && base[0] == '/') {
        return xasprintf("%s/rap", base);
    }
    char *home = os_home_dir();
    char *dir = home == NULL ? NULL : xasprintf("%s/%s/rap", home, below_home);
    free(home);
    return dir;
}

char *os_config_dir(void)
{
    return xdg_dir("XDG_CONFIG_HOME", ".config");
}

char *os_data_dir(void)
{
    return xdg_dir("XDG_DATA_HOME", ".local/share");
}
