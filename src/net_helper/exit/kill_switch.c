#include "net_helper/exit/kill_switch.h"

#include "net_helper/cidr.h"
#include "net_helper/exit/leak_filter.h"
#include "net_helper/nftables/inspect.h"
#include "net_helper/nftables/rule.h"
#include "net_helper/request.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define TABLE "rap_kill_switch"
#define INPUT ((struct nft_name){NFPROTO_INET, TABLE, "input"})
#define STATE_DIR "/run/rap-net"
#define LOCK_FILE STATE_DIR "/kill-switch.lock"
#define PATH_BYTES 80
#define INVALID "rap-net received an invalid or unsupported request"

struct state {
    uid_t owner;
    struct kill_switch_settings settings;
};

static const char *failure(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
static const char *failure(const char *fmt, ...)
{
    static char text[320];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    return text;
}

/* The inode of a network namespace is reused, and its cookie is not. */
static void state_path(const char *suffix, char out[PATH_BYTES])
{
    unsigned long long cookie = 0;
    socklen_t size = sizeof cookie;
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        (void)getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &size); /* 0 before Linux 5.14 */
        (void)close(fd);
    }
    (void)snprintf(out, PATH_BYTES, STATE_DIR "/kill-switch-%llu%s", cookie, suffix);
}

/* Returns a descriptor that holds the lock until it is closed, or -1. */
static int lock_state(void)
{
    (void)mkdir(STATE_DIR, 0755); /* open reports a failure */
    const int fd = open(LOCK_FILE, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0 && flock(fd, LOCK_EX) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* Returns false if the kill switch is not engaged. */
static bool read_state(struct state *ret)
{
    char path[PATH_BYTES], line[sizeof ret->settings + 32], *rest;
    state_path("", path);
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        return false;
    }
    const bool has_line = fgets(line, sizeof line, f) != NULL;
    (void)fclose(f);
    if (!has_line) {
        return false;
    }
    line[strcspn(line, "\n")] = '\0';
    ret->owner = (uid_t)strtoul(line, &rest, 10);
    return *rest == ' ' && request_kill_switch(rest + 1, &ret->settings);
}

static const char *write_state(const struct state *s)
{
    char path[PATH_BYTES], draft[PATH_BYTES];
    state_path("", path);
    state_path(".new", draft);
    const int fd = open(draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    const bool written = fd >= 0 && fchmod(fd, 0644) == 0 &&
                         dprintf(fd, "%lu %s %u %s\n", (unsigned long)s->owner,
                                 s->settings.resource, s->settings.priority,
                                 s->settings.names) > 0 &&
                         rename(draft, path) == 0;
    const char *error = written ? NULL : failure("cannot write %s: %s", path, strerror(errno));
    if (fd >= 0) {
        (void)close(fd);
    }
    return error;
}

/* Succeeds whether or not the table exists. */
static void queue_removal(void)
{
    nft_add_table(NFPROTO_INET, TABLE);
    nft_delete_table(NFPROTO_INET, TABLE);
}

/* Conntrack would remember a forged datagram to a closed port, and take a later flow from that port for its reply. */
static void drop_datagrams_to_closed_ports(void)
{
    const struct nft_step udp = nft_equals(FIELD_L4PROTO, IPPROTO_UDP);
    const struct nft_step is_new = nft_any_bit(FIELD_CT_STATE, CT_NEW);
    nft_add_chain(INPUT, &(struct nft_hook){"filter", NF_INET_LOCAL_IN, 0});
    NFT_APPEND(INPUT, nft_device(FIELD_IIFNAME, "lo"), nft_accept());
    for (uint32_t wildcard = 0; wildcard <= 1; wildcard++) {
        NFT_APPEND(INPUT, udp, is_new, nft_equals(FIELD_SOCKET_WILDCARD, wildcard), nft_accept());
    }
    NFT_APPEND(INPUT, udp, is_new, nft_equals(FIELD_FIB_DADDR_TYPE, RTN_LOCAL), nft_drop());
}

/* Replaces the table in one transaction. */
static const char *install(const struct state *s)
{
    const struct leak_filter filter = {.table = TABLE,
                                       .own_priority = s->settings.priority,
                                       .blocks_forwarded = true,
                                       .resolvable_names = s->settings.names};
    queue_removal();
    nft_add_table(NFPROTO_INET, TABLE);
    leak_filter_add(&filter);
    drop_datagrams_to_closed_ports();
    if (nft_commit() != 0) {
        return nft_error();
    }
    leak_filter_reset_connections(&filter);
    return NULL;
}

static const char *uninstall(void)
{
    char path[PATH_BYTES];
    queue_removal();
    if (nft_commit() != 0) {
        return nft_error();
    }
    state_path("", path);
    return unlink(path) == 0 || errno == ENOENT
               ? NULL
               : failure("cannot remove %s: %s", path, strerror(errno));
}

static const char *held_by(const struct state *s)
{
    return failure("the user with id %lu has engaged the kill switch for %s",
                   (unsigned long)s->owner, s->settings.resource);
}

static const char *engage(uid_t user, const char *arguments)
{
    struct state wanted = {.owner = user}, before;
    if (!request_kill_switch(arguments, &wanted.settings)) {
        return INVALID;
    }
    if (!cidr_may_touch((struct cidr){0, 0})) {
        return "exit nodes are not allowed on this host: root must add 0.0.0.0/0 to " ALLOWED;
    }
    const bool was_engaged = read_state(&before);
    if (was_engaged &&
        (before.owner != user || strcmp(before.settings.resource, wanted.settings.resource) != 0)) {
        return held_by(&before);
    }
    /* The file comes first, so that no crash leaves a table that `rap disconnect` does not know. */
    const char *error = write_state(&wanted);
    if (error != NULL) {
        return error;
    }
    error = install(&wanted);
    if (error != NULL && !was_engaged) {
        char path[PATH_BYTES];
        state_path("", path);
        (void)unlink(path); /* `rap disconnect` removes a file that remains */
    }
    return error;
}

static const char *release(uid_t user, const char *resource)
{
    struct state s;
    if (!read_state(&s)) {
        return NULL;
    }
    const bool may = (user == 0 || user == s.owner) && strcmp(resource, s.settings.resource) == 0;
    return may ? uninstall() : held_by(&s);
}

static const char *lock_failure(void)
{
    return failure("cannot lock %s: %s", LOCK_FILE, strerror(errno));
}

const char *kill_switch_restore(void)
{
    struct state s;
    if (!read_state(&s) || nft_chain_exists(INPUT)) {
        return NULL;
    }
    const int lock = lock_state();
    if (lock < 0) {
        return lock_failure();
    }
    const char *error = read_state(&s) ? install(&s) : NULL;
    (void)close(lock);
    return error;
}

/* Root must not create the lock file, which the user rap-net could then not open. */
const char *kill_switch_release(void)
{
    struct state s;
    const int lock = read_state(&s) ? lock_state() : -1;
    const char *error = uninstall();
    if (lock >= 0) {
        (void)close(lock);
    }
    return error;
}

static const char *run_request(int client, const char *request)
{
    struct ucred peer;
    socklen_t size = sizeof peer;
    const bool on = strncmp(request, "on ", 3) == 0;
    if (strcmp(request, "check") == 0) {
        return kill_switch_restore();
    }
    if ((!on && strncmp(request, "off ", 4) != 0) ||
        getsockopt(client, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
        return INVALID;
    }
    const int lock = lock_state();
    if (lock < 0) {
        return lock_failure();
    }
    const char *error = on ? engage(peer.uid, request + 3) : release(peer.uid, request + 4);
    (void)close(lock);
    return error;
}

const char *kill_switch_request(int client, const char *request)
{
    const char *error = run_request(client, request);
    return error == NULL ? "ok kill-switch" : error;
}
