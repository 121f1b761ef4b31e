#include "client/login/computer.h"

#include "client/daemon/background.h"
#include "client/login/context.h"
#include "client/login/renewal.h"
#include "base/clock.h"
#include "client/daemon/computer.h"
#include "base/file.h"

#include <fcntl.h>
#include <ftw.h>
#include <pwd.h>
#include <sys/file.h>
#include <unistd.h>

#define LOG_NAME "node.log"
#define STOP_MS 5000

int computer_dir(const char *context, char out[DEVICE_PATH_MAX], struct errmsg *em)
{
    const char *data = getenv("XDG_DATA_HOME");
    const char *home = getenv("HOME");
    const struct passwd *who = home != NULL && home[0] == '/' ? NULL : getpwuid(geteuid());
    home = home != NULL && home[0] == '/' ? home : who != NULL ? who->pw_dir : NULL;
    const char *own = getenv(DEVICE_HOME);
    int n = own != NULL && own[0] == '/' ? snprintf(out, DEVICE_PATH_MAX, "%s/%s", own, context)
            : data != NULL && data[0] == '/'
                ? snprintf(out, DEVICE_PATH_MAX, "%s/rap/%s", data, context)
            : home != NULL ? snprintf(out, DEVICE_PATH_MAX, "%s/.local/share/rap/%s", home, context)
                           : 0;
    return n > 0 && n < DEVICE_PATH_MAX
               ? 0
               : errmsg_set(
                     em, -ERR_IO,
                     "cannot find a home directory for the background node's data: set HOME");
}

static bool has(const char *data_dir, const char *name)
{
    char *path = path_join(data_dir, name);
    bool there = file_exists(path);
    free(path);
    return there;
}

bool computer_is(const char *data_dir)
{
    return has(data_dir, COMPUTER_LOCK);
}

bool computer_has_joined(const char *data_dir)
{
    return has(data_dir, "member/node.crt");
}

/* socket: ACCESS_SOCKET_MAX bytes, for what is returned. */
static struct background node_of(const char *data_dir, char *socket)
{
    access_socket_path(data_dir, socket);
    return (struct background){.dir = data_dir,
                               .lock = COMPUTER_LOCK,
                               .log = LOG_NAME,
                               .socket = socket,
                               .command = COMPUTER_COMMAND};
}

int computer_lock(const char *data_dir, int *ret_fd, struct errmsg *em)
{
    char socket[ACCESS_SOCKET_MAX];
    const struct background node = node_of(data_dir, socket);
    return background_lock(&node, ret_fd, em);
}

static int start(const char *data_dir, bool any_build, struct errmsg *em)
{
    char socket[ACCESS_SOCKET_MAX];
    struct background node = node_of(data_dir, socket);
    node.is_there = true;
    return background_start(&node, any_build, em);
}

int computer_start(const char *data_dir, struct errmsg *em)
{
    return start(data_dir, false, em);
}

int computer_wake(const char *data_dir, struct errmsg *em)
{
    return computer_is(data_dir) && computer_has_joined(data_dir) ? start(data_dir, true, em)
                                                                  : -ERR_NOT_FOUND;
}

bool computer_is_logged_out(const char *data_dir)
{
    char dir[DEVICE_PATH_MAX];
    struct context at;
    struct errmsg em = ERRMSG_INIT;
    const char *slash = strrchr(data_dir, '/'); /* computer_dir() */
    return slash != NULL && !computer_is(data_dir) && computer_dir(slash + 1, dir, &em) == 0 &&
           strcmp(dir, data_dir) == 0 && context_find(slash + 1, &at, &em) == -ERR_NOT_FOUND;
}

void computer_renew(const char *data_dir)
{
    const char *slash = strrchr(data_dir, '/'); /* computer_dir() */
    const char *context = slash == NULL ? data_dir : slash + 1;
    char *args[] = {"rap", "whoami", "--context", (char *)(uintptr_t)context, NULL};
    struct renewal r;
    if (computer_is(data_dir) && renewal_read(context, &r) && r.due_ms <= clock_wall_ms()) {
        background_once(args);
    }
}

/* --- the end --- */

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st;
    (void)kind;
    (void)at;
    return remove(path);
}

/* The node holds the lock of its data directory as long as it runs. */
static void wait_stopped(const char *data_dir)
{
    char *path = path_join(data_dir, "lock");
    uint64_t start = clock_mono_ms();
    int fd = open(path, O_RDWR | O_CLOEXEC);
    while (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && clock_mono_ms() - start < STOP_MS) {
        clock_pause_ms(5);
    }
    if (fd >= 0) {
        close(fd);
    }
    free(path);
}

int computer_remove(const char *data_dir, bool (*only_if)(const char *data_dir), struct errmsg *em)
{
    int lock = -1;
    char socket[ACCESS_SOCKET_MAX];
    const struct background node = node_of(data_dir, socket);
    if (!computer_is(data_dir)) {
        return 0;
    }
    int rc = computer_lock(data_dir, &lock, em);
    if (rc == 0 && (only_if == NULL || only_if(data_dir))) {
        background_stop(&node);
        wait_stopped(data_dir);
        /* Not FTW_MOUNT: files of an overlay, as containers have, seem to lie on another device than their folder. */
        rc = nftw(data_dir, remove_one, 16, FTW_DEPTH | FTW_PHYS) == 0
                 ? 0
                 : file_errno("remove", data_dir, em);
    }
    if (lock >= 0) {
        close(lock);
    }
    return rc;
}
