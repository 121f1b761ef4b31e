#include "net_helper/names/search.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#define RESOLV_CONF "/etc/resolv.conf"
#define TEXT_MAX (64 << 10)
#define EVENTS (IN_CLOSE_WRITE | IN_MOVED_TO | IN_CREATE | IN_DELETE_SELF)

int names_search_watch(void)
{
    return inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
}

/* The file may be rewritten or replaced, and so may the target of its symbolic link. A watch that fails only delays
 * the update, because the caller also reads the file periodically. */
static void renew_watch(int watch)
{
    char events[4096], target[PATH_MAX];
    while (read(watch, events, sizeof events) > 0) {
    }
    (void)inotify_add_watch(watch, "/etc", EVENTS);
    (void)inotify_add_watch(watch, RESOLV_CONF, EVENTS);
    char *slash = realpath(RESOLV_CONF, target) == NULL ? NULL : strrchr(target, '/');
    if (slash != NULL) {
        *slash = '\0';
        (void)inotify_add_watch(watch, target, EVENTS);
    }
}

void names_search_read(int watch, struct search_suffixes *ret)
{
    static char text[TEXT_MAX];
    char host_name[HOST_NAME_MAX + 1] = "";
    const char *setting = getenv("RAP_NAMES_SEARCH_DOMAINS");
    renew_watch(watch);
    if (setting != NULL && strcmp(setting, "no") == 0) {
        names_parse_search("", "", ret);
        return;
    }
    const int fd = open(RESOLV_CONF, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const ssize_t n = fd < 0 ? 0 : read(fd, text, sizeof text - 1);
    if (fd >= 0) {
        (void)close(fd);
    }
    text[n < 0 ? 0 : n] = '\0';
    (void)gethostname(host_name, sizeof host_name - 1); /* on failure, it adds no domain */
    names_parse_search(text, host_name, ret);
}
