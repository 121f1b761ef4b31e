#include "net_helper/state.h"

#include "net_helper/exit/routing.h"
#include "net_helper/others.h"
#include "net_helper/person6.h"
#include "net_helper/reverse_path.h"
#include "net_helper/router6/forwarding.h"
#include "net_helper/wireguard.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define STATE_DIR "/run/rap-net"

static void state_path(const char *device, char out[160])
{
    struct stat ns = {0};
    (void)stat("/proc/self/ns/net", &ns);
    (void)snprintf(out, 160, "%s/%lu.%s", STATE_DIR, (unsigned long)ns.st_ino, device);
}

void state_file(const char *name, char out[STATE_PATH_MAX])
{
    state_path(name, out);
    *strrchr(out, '.') = '-'; /* beside the names of devices */
    (void)mkdir(STATE_DIR, 0755);
}

/* The locks of this file keep tunnels from disturbing each other, and decide no access. A host without STATE_DIR does without them. */

/* Who leads has the lock: whoever else ends here, such as the tunnel of a person, gives nothing back that is in use. */
static bool lock(void)
{
    static bool has;
    char path[160];
    state_path("", path);
    path[strlen(path) - 1] = '\0'; /* beside the names of devices */
    (void)mkdir(STATE_DIR, 0755);
    int fd = has ? -1 : open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0644);
    has = has || fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0; /* and keeps it until it ends */
    if (!has) {
        (void)close(fd);
    }
    return has;
}

/* One that ends gives back what it had first. */
static int soon(bool (*take_lock)(void))
{
    for (int i = 0; i < 50; i++) {
        if (take_lock()) {
            return 0;
        }
        (void)nanosleep(&(struct timespec){.tv_nsec = 20000000}, NULL);
    }
    return -EEXIST;
}

int state_forward(const char *device)
{
    char path[160];
    if (links_forwards(device)) {
        return 0;
    }
    state_path(device, path);
    (void)mkdir(STATE_DIR, 0755);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0) {
        return -errno;
    }
    (void)!write(fd, links_forwards("all") ? "1" : "0", 1);
    (void)close(fd);
    return links_forward(device, true);
}

bool state_is_ours(const char *device)
{
    char path[160], was = '0';
    state_path(device, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno != ENOENT; /* in doubt, the device keeps the rule that guards it */
    }
    (void)!read(fd, &was, 1);
    (void)close(fd);
    return was == '1' || !links_forwards("all");
}

/* One tunnel at a time leads this host to the internet. Whoever has the lock knows that rules of routing are nobody else's. */
static bool lock_internet(void)
{
    char path[160];
    state_file("internet", path);
    int fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0644);
    const bool has = fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0; /* and keeps it until it ends */
    if (!has) {
        (void)close(fd);
    }
    return has;
}

/* One tunnel at a time leads this host to a network: its routes do not show that once they are cut into pieces. */
static struct cidr claimed;
static int claim = -1;

static bool lock_claimed(void)
{
    char path[160], name[32];
    (void)snprintf(name, sizeof name, "%08x-%u", claimed.base, claimed.len);
    state_file(name, path);
    claim = claim >= 0 ? claim : open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0644);
    return claim < 0 || flock(claim, LOCK_EX | LOCK_NB) == 0;
}

int state_lead(void)
{
    return soon(lock);
}

int state_claim(struct cidr network)
{
    claimed = network;
    return soon(network.len == 0 ? lock_internet : lock_claimed);
}

void state_give_back(const char *device)
{
    char path[160];
    if (state_is_ours(device)) {
        (void)links_forward(device, false);
    }
    state_path(device, path);
    (void)unlink(path);
}

void state_end_claim(void)
{
    if (claim >= 0) {
        (void)close(claim);
        claim = -1;
    }
}

void state_tidy(void)
{
    if (lock_internet()) {
        exit_routing_end();
    }
    reverse_path_tidy();
    person6_tidy();
    char mine[160];
    state_path("", mine);
    const char *prefix = strrchr(mine, '/') + 1;
    bool alone = lock();
    DIR *d = alone ? opendir(STATE_DIR) : NULL;
    if (alone) {
        wireguard_tidy();
        others_tidy();
        forwarding6_reduce(&(struct device_set){.count = 0});
    }
    const int at = d == NULL ? -1 : dirfd(d);
    for (struct dirent *e = at < 0 ? NULL : readdir(d); e != NULL; e = readdir(d)) {
        if (strncmp(e->d_name, prefix, strlen(prefix)) == 0) {
            if (state_is_ours(e->d_name + strlen(prefix))) {
                (void)links_forward(e->d_name + strlen(prefix), false);
            }
            (void)unlinkat(at, e->d_name, 0);
        }
    }
    if (d != NULL) {
        (void)closedir(d);
    }
}
