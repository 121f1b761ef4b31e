#include "net_helper/names/server.h"

#include "net_helper/links.h"
#include "net_helper/names/rules.h"
#include "net_helper/names/search.h"
#include "net_helper/names/sockets.h"
#include "net_helper/names/systemd.h"
#include "net_helper/nftables/ruleset.h"

#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sysexits.h>
#include <unistd.h>

#define SUCCESSOR_MS 2000
#define SEARCH_MS 10000

enum { POLL_LISTENER, POLL_RESPONDER, POLL_SEARCH, POLL_CLIENTS };

static struct names_route routes[NAMES_USERS_MAX];
static struct user {
    struct names_sockets sockets;
    long long expires_ms; /* of an active route without a connection */
    int ended;            /* the last connection, after its shutdown; -1: none */
    char hosts[NAMES_HOSTS_MAX_BYTES + 1];
} users[NAMES_USERS_MAX];
static struct pollfd polled[POLL_CLIENTS + NAMES_USERS_MAX];
static struct pollfd *const clients = polled + POLL_CLIENTS;
static size_t slots_used;
static struct names_sockets nxdomain;
static struct search_suffixes search;
static bool failed; /* the rules differ from this process's state, so it must start again */

static bool commit(void)
{
    if (nft_commit() != 0) {
        (void)fprintf(stderr, "rap-net: %s\n", nft_error());
        return false;
    }
    return true;
}

static void set_active(size_t slot, bool active)
{
    routes[slot].active = active;
    names_rules_set_routes(routes, nxdomain.dns_port);
    failed = !commit() || failed;
}

static void disconnect(size_t slot)
{
    if (clients[slot].fd >= 0) {
        (void)shutdown(clients[slot].fd, SHUT_RDWR); /* it cannot fail for a UNIX socket */
        users[slot].ended = clients[slot].fd;
        clients[slot] = (struct pollfd){.fd = -1};
        users[slot].expires_ms = links_now_ms() + SUCCESSOR_MS;
    }
}

/* The kernel counts descriptors that were sent but not received against the sender's account. Above its limit, no
 * rap-net process could pass a socket or a tunnel to anyone. Returns false while the user has not read all messages of
 * the last connection. */
static bool close_ended_connection(size_t slot)
{
    int unread_bytes = 0;
    if (users[slot].ended < 0) {
        return true;
    }
    if (ioctl(users[slot].ended, SIOCOUTQ, &unread_bytes) == 0 && unread_bytes > 0) {
        return false;
    }
    (void)close(users[slot].ended);
    users[slot].ended = -1;
    return true;
}

/* Returns the user's slot, or NAMES_USERS_MAX. An inactive user's slot is reused only when all others are taken. */
static size_t find_slot(uid_t uid)
{
    size_t slot = slots_used;
    for (size_t i = 0; i < slots_used; i++) {
        if (routes[i].uid == uid) {
            return i;
        }
        slot = slot == NAMES_USERS_MAX && !routes[i].active && close_ended_connection(i) ? i : slot;
    }
    struct names_sockets sockets;
    if (slot == NAMES_USERS_MAX || !names_sockets_open(true, &sockets)) {
        return NAMES_USERS_MAX;
    }
    if (slot == slots_used) {
        slots_used++;
    } else {
        names_sockets_close(&users[slot].sockets);
    }
    users[slot] = (struct user){.sockets = sockets, .ended = -1};
    clients[slot].fd = -1;
    routes[slot] = (struct names_route){uid, sockets.dns_port, sockets.tcp_port, false};
    names_rules_set_services(slot, sockets.tcp_port, NULL, 0);
    return slot;
}

/* Sockets of this namespace must not get into a sandbox that has its own. An accepted UNIX socket belongs to the
 * namespace of its client. Kernels before 5.14 do not report it. */
static bool is_in_this_namespace(int client)
{
    uint64_t own = 0, other = 0;
    socklen_t len = sizeof own;
    return getsockopt(nxdomain.fds[NAMES_UDP4], SOL_SOCKET, SO_NETNS_COOKIE, &own, &len) != 0 ||
           (getsockopt(client, SOL_SOCKET, SO_NETNS_COOKIE, &other, &len) == 0 && own == other);
}

/* Only systemd can create this directory. A user with subordinate uids could otherwise take every slot. */
static bool has_unit(uid_t uid)
{
    char directory[sizeof NAMES_UNIT_DIRECTORY + 20];
    (void)snprintf(directory, sizeof directory, NAMES_UNIT_DIRECTORY, (unsigned long)uid);
    return access(directory, F_OK) == 0;
}

static void accept_client(void)
{
    struct ucred peer;
    socklen_t len = sizeof peer;
    const int fd = accept4(polled[POLL_LISTENER].fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0) {
        return;
    }
    const bool allowed = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 &&
                         has_unit(peer.uid) && is_in_this_namespace(fd);
    const size_t slot = allowed ? find_slot(peer.uid) : NAMES_USERS_MAX;
    if (slot == NAMES_USERS_MAX) {
        (void)close(fd);
        return;
    }
    disconnect(slot);
    if (!close_ended_connection(slot)) {
        (void)close(fd);
        return;
    }
    clients[slot] = (struct pollfd){.fd = fd, .events = POLLIN};
    if (!routes[slot].active) {
        set_active(slot, true);
    }
    if (failed || !names_sockets_send(&users[slot].sockets, fd)) {
        disconnect(slot);
    }
}

static void follow_search_domains(void);

static void serve_request(size_t slot)
{
    static uint8_t message[NAMES_REQUEST_MAX + 1];
    static struct names_request request;
    const char ok = NAMES_OK;
    const ssize_t n = recv(clients[slot].fd, message, sizeof message, 0);
    if (n <= 0 || !names_parse_request(message, (size_t)n, &request)) {
        disconnect(slot);
    } else if (request.end) {
        disconnect(slot);
        set_active(slot, false);
    } else if (request.has_hosts) {
        memcpy(users[slot].hosts, request.hosts, sizeof request.hosts);
        follow_search_domains();
    } else {
        names_rules_set_services(slot, routes[slot].tcp_port, request.services, request.count);
        if (!commit() || send(clients[slot].fd, &ok, 1, MSG_NOSIGNAL) != 1) {
            disconnect(slot);
        }
    }
}

/* Deactivates the users whose process has no successor. Returns the time until the next call. */
static int expire_routes(void)
{
    long long wait_ms = SEARCH_MS;
    for (size_t slot = 0; slot < slots_used; slot++) {
        if (routes[slot].active && clients[slot].fd < 0) {
            const long long left_ms = users[slot].expires_ms - links_now_ms();
            if (left_ms <= 0) {
                set_active(slot, false);
            } else if (left_ms < wait_ms) {
                wait_ms = left_ms;
            }
        }
    }
    return (int)wait_ms;
}

static void follow_search_domains(void)
{
    struct search_suffixes now;
    names_search_read(polled[POLL_SEARCH].fd, &now);
    for (size_t slot = 0; slot < slots_used; slot++) {
        if (routes[slot].active) {
            names_drop_real_suffixes(&now, users[slot].hosts);
        }
    }
    if (now.count != search.count || memcmp(now.names, search.names, sizeof now.names) != 0) {
        search = now;
        names_rules_set_suffixes(&search);
        failed = !commit() || failed;
    }
}

static int open_listener(void)
{
    const struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = NAMES_RULES_SOCKET};
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -1;
    }
    (void)unlink(at.sun_path); /* bind reports a file that remains */
    (void)umask(S_IXUSR | S_IXGRP | S_IXOTH);
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, SOMAXCONN) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static void serve(void)
{
    long long search_due_ms = links_now_ms() + SEARCH_MS;
    while (!failed) {
        const int wait_ms = expire_routes();
        if ((poll(polled, POLL_CLIENTS + slots_used, wait_ms) < 0 && errno != EINTR) ||
            polled[POLL_RESPONDER].revents != 0) {
            return;
        }
        if (polled[POLL_SEARCH].revents != 0 || links_now_ms() >= search_due_ms) {
            follow_search_domains();
            search_due_ms = links_now_ms() + SEARCH_MS;
        }
        for (size_t slot = 0; slot < slots_used; slot++) {
            if (clients[slot].revents != 0) {
                serve_request(slot);
            }
        }
        if (polled[POLL_LISTENER].revents != 0) {
            accept_client();
        }
    }
}

/* systemd keeps the netlink socket, and with it the table, while this process restarts. No query leaks meanwhile. */
int names_server_main(void)
{
    const int stored = names_systemd_stored_descriptor();
    if (stored >= 0) {
        nft_adopt_socket(stored);
    }
    const int responder = names_sockets_open(false, &nxdomain)
                              ? names_start_nxdomain_responder(&nxdomain)
                              : -1;
    if (responder < 0) {
        perror("rap-net: cannot start the DNS responder");
        return 1;
    }
    polled[POLL_RESPONDER] = (struct pollfd){.fd = responder, .events = POLLIN};
    polled[POLL_SEARCH] = (struct pollfd){.fd = names_search_watch(), .events = POLLIN};
    names_search_read(polled[POLL_SEARCH].fd, &search);
    names_rules_create();
    names_rules_set_suffixes(&search);
    names_rules_set_routes(routes, nxdomain.dns_port);
    if (!commit()) {
        return stored >= 0 ? 1 : EX_UNAVAILABLE;
    }
    polled[POLL_LISTENER] = (struct pollfd){.fd = open_listener(), .events = POLLIN};
    if (polled[POLL_LISTENER].fd < 0) {
        perror("rap-net: cannot listen on " NAMES_RULES_SOCKET);
        return 1;
    }
    names_systemd_ready(nft_socket());
    serve();
    return 1;
}
