#include "net_helper/gateway/server.h"

#include "net_helper/cidr.h"
#include "net_helper/gateway/rules.h"
#include "net_helper/incoming.h"
#include "net_helper/links6.h"
#include "net_helper/nftables/ruleset.h"
#include "net_helper/others.h"
#include "net_helper/routing_rules.h"
#include "net_helper/wireguard.h"
#include "wire/messages/gateway_host.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define STATE_DIR "/run/rap-net"
#define LINGER_MS 120000
#define MEND_MS 1000
#define MTU 1280
#define ROUTING_PRIORITY 7300 /* before the rules of an exit node's client */
#define DETOUR_PRIORITY 1 /* before all rules that match a mark: see add_detour in rules.c */
#define SETTINGS_MAX_BYTES 96
#define INVALID "rap-net received an invalid or unsupported request"

static const struct routing_rule from_devices = {
    .priority = ROUTING_PRIORITY, .table = GATEWAY_ROUTING_TABLE, .input = GATEWAY_WIREGUARD};

static struct gateway_settings settings;
static int client = -1, tun = -1;
static uid_t node_uid;
static char message[GATEWAY_MESSAGE_MAX_BYTES], scratch[GATEWAY_MESSAGE_MAX_BYTES];

union descriptor_message {
    struct cmsghdr head;
    char room[CMSG_SPACE(sizeof(int))];
};

/* Attaches `fd` unless it is -1. */
static bool send_text(int to, const char *text, int fd)
{
    union descriptor_message control = {.room = {0}};
    struct iovec part = {.iov_base = (void *)(uintptr_t)text, .iov_len = strlen(text)};
    struct msghdr m = {.msg_iov = &part, .msg_iovlen = 1};
    if (fd >= 0) {
        m.msg_control = &control;
        m.msg_controllen = sizeof control;
        control.head = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(&control.head), &fd, sizeof fd);
    }
    return sendmsg(to, &m, MSG_NOSIGNAL | MSG_DONTWAIT) >= 0;
}

/* Returns false, for the caller to pass on. */
static bool refuse(const char *what, const char *cause)
{
    char text[400];
    (void)snprintf(text, sizeof text, "%s%s%s", what, cause[0] == '\0' ? "" : ": ", cause);
    (void)send_text(client, text, -1);
    return false;
}

static struct sockaddr_un state_path(const char *suffix)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct stat ns = {0};
    (void)stat("/proc/self/ns/net", &ns);
    (void)snprintf(at.sun_path, sizeof at.sun_path, STATE_DIR "/%lu-gateway.%s",
                   (unsigned long)ns.st_ino, suffix);
    return at;
}

/* Returns the descriptor that holds the lock, or -1. */
static int take_lock(int open_flags)
{
    const struct sockaddr_un at = state_path("lock");
    const int fd = open(at.sun_path, O_RDONLY | O_CLOEXEC | open_flags, 0600);
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* Returns -1 if the kernel does not say. That value must match no user. */
static uid_t uid_of(int fd)
{
    struct ucred peer = {.uid = (uid_t)-1};
    socklen_t size = sizeof peer;
    (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size);
    return peer.uid;
}

/* --- interfaces --- */

static void remove_interfaces(void)
{
    wireguard_end(GATEWAY_WIREGUARD);
    routing_rule_delete(
        &(struct routing_rule){.table = GATEWAY_ROUTING_TABLE, .input = GATEWAY_WIREGUARD});
    gateway_rules_delete_guard();
    const struct sockaddr_un at = state_path("sock");
    (void)unlink(at.sun_path);
}

/* The firewall's refusals need a route and a source address. Both fail on a host without IPv6, which `rap doctor` reports. */
static void set_ipv6_route(void)
{
    static const uint8_t link_local[16] = {0xfe, 0x80, [15] = 1};
    struct ip6_prefix devices;
    if (ip6_prefix_parse(GATEWAY_IPV6_PREFIX "/96", &devices)) {
        (void)links6_address(GATEWAY_WIREGUARD, link_local);
        (void)links6_route(LINKS_MAIN, GATEWAY_WIREGUARD, &devices);
    }
}

/* Sets what other programs may take away: the address, the routes and the interfaces' settings. */
static int set_routes(void)
{
    links_address_mend(GATEWAY_TUN, settings.services.base);
    const char *const devices[] = {GATEWAY_WIREGUARD, GATEWAY_TUN};
    for (size_t i = 0; i < sizeof devices / sizeof devices[0]; i++) {
        int rc = links_is_down(devices[i]) ? links_up(devices[i]) : 0;
        if (rc == 0 && !links_forwards(devices[i])) {
            rc = links_forward(devices[i], true);
        }
        if (rc != 0) {
            return rc;
        }
    }
    set_ipv6_route();
    struct routing_rule detour = from_devices;
    detour.priority = DETOUR_PRIORITY;
    detour.to = (struct cidr){gateway_detour_address(&settings), 32};
    /* An admitted SYN has a device's source address, and a subnet's reply may have an address of this host. */
    int rc = links_accept_any_source(GATEWAY_TUN);
    rc = rc != 0 ? rc : routing_rule_add(&detour);
    rc = rc != 0 ? rc : links_route(GATEWAY_WIREGUARD, settings.devices);
    if (rc == 0 || rc == -EEXIST) {
        rc = links_route_in(GATEWAY_ROUTING_TABLE, GATEWAY_TUN, (struct cidr){0, 0});
    }
    return rc == 0 || rc == -EEXIST ? routing_rule_add(&from_devices) : rc;
}

static bool create_interfaces(void)
{
    char why[160] = "";
    if (!wireguard_begin_gateway(why, sizeof why)) {
        return refuse("cannot create the WireGuard interface", why);
    }
    char name[IF_NAMESIZE];
    tun = links_named_tun(GATEWAY_TUN, name);
    int rc = tun < 0 ? tun : links_mtu(GATEWAY_WIREGUARD, MTU);
    if (rc == 0) {
        rc = set_routes();
    }
    if (rc != 0) {
        return refuse("cannot create the gateway's interfaces", strerror(-rc));
    }
    others_begin(GATEWAY_TUN);
    return true;
}

/* --- requests --- */

static bool same_network(struct cidr a, struct cidr b)
{
    return a.base == b.base && a.len == b.len;
}

/* Returns false if the gateway must be removed. */
static bool begin_session(char *request)
{
    struct gateway_settings wanted;
    if (!gateway_parse_settings(request + strlen("gateway "), &wanted)) {
        return refuse(INVALID, "");
    }
    if (!cidr_is_private(wanted.devices) || !cidr_is_private(wanted.services) ||
        !cidr_may_touch(wanted.devices) || !cidr_may_touch(wanted.services)) {
        return refuse("the gateway's networks are not allowed on this host",
                      "root must add both to " ALLOWED);
    }
    if (tun >= 0 && !(same_network(wanted.devices, settings.devices) &&
                      same_network(wanted.services, settings.services))) {
        return refuse("the gateway's networks have changed", "its interfaces are being replaced");
    }
    settings = wanted;
    if (gateway_rules_set(&settings, node_uid) != 0) {
        return refuse("cannot set up the firewall", nft_error());
    }
    if (tun < 0 && !create_interfaces()) {
        return false;
    }
    (void)send_text(client, "ok " GATEWAY_TUN, tun); /* a closed connection is noticed later */
    return true;
}

/* Returns false if the gateway must be removed. */
static bool answer_request(void)
{
    static const char peers[] = "peers\n", handshakes[] = "handshakes\n";
    if (strcmp(message, "stop") == 0) {
        return false;
    }
    if (strcmp(message, "handshakes") == 0) {
        memcpy(scratch, handshakes, sizeof handshakes);
        char *dump = scratch + strlen(handshakes);
        if (!wireguard_gateway_command("", dump, sizeof scratch - sizeof handshakes)) {
            return refuse("cannot read the WireGuard interface", dump);
        }
        (void)send_text(client, scratch, -1);
        return true;
    }
    if (strncmp(message, peers, strlen(peers)) != 0 ||
        !gateway_parse_peers(message + strlen(peers), &settings, scratch, sizeof scratch)) {
        return refuse(INVALID, "");
    }
    const bool done = wireguard_gateway_command(scratch, message, sizeof message);
    explicit_bzero(scratch, sizeof scratch);
    if (!done) {
        return refuse("cannot configure WireGuard, perhaps because its UDP port is in use",
                      message);
    }
    explicit_bzero(message, sizeof message);
    (void)send_text(client, "ok", -1);
    return true;
}

/* --- handing over a connection --- */

static void hand_over(const char *request)
{
    const struct sockaddr_un to = state_path("sock");
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof to) != 0 ||
        !send_text(fd, request, client)) {
        (void)refuse("cannot reach the rap-net process that has the gateway", strerror(errno));
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* Returns false if the gateway must be removed. */
static bool take_over(int mailbox)
{
    union descriptor_message control = {.room = {0}};
    char request[SETTINGS_MAX_BYTES] = "";
    struct iovec part = {.iov_base = request, .iov_len = sizeof request - 1};
    struct msghdr m = {.msg_iov = &part,
                       .msg_iovlen = 1,
                       .msg_control = &control,
                       .msg_controllen = sizeof control};
    int fd = -1;
    if (recvmsg(mailbox, &m, MSG_CMSG_CLOEXEC | MSG_DONTWAIT) < 0 || m.msg_controllen == 0 ||
        control.head.cmsg_type != SCM_RIGHTS) {
        return true;
    }
    memcpy(&fd, CMSG_DATA(&control.head), sizeof fd);
    if (client >= 0 || node_uid == (uid_t)-1 || uid_of(fd) != node_uid) {
        (void)send_text(fd, "another node on this host is already a WireGuard gateway", -1);
        (void)close(fd);
        return true;
    }
    client = fd;
    return begin_session(request);
}

static int open_mailbox(void)
{
    const struct sockaddr_un at = state_path("sock");
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)umask(0077);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static void run(int mailbox)
{
    long long until_ms = 0, mend_at_ms = 0;
    bool keep = true;
    while (keep && (client >= 0 || links_now_ms() < until_ms)) {
        struct pollfd p[] = {{.fd = client, .events = POLLIN},
                             {.fd = mailbox, .events = POLLIN},
                             {.fd = others_changes(), .events = POLLIN}};
        if (poll(p, sizeof p / sizeof p[0], others_look(MEND_MS)) < 0 && errno != EINTR) {
            return;
        }
        if (p[0].revents != 0 && incoming_receive(client, message, sizeof message)) {
            keep = answer_request();
        } else if (p[0].revents != 0) {
            (void)close(client);
            client = -1;
            until_ms = links_now_ms() + LINGER_MS;
        } else if (p[1].revents != 0) {
            keep = take_over(mailbox);
        }
        if (keep && links_now_ms() >= mend_at_ms) {
            mend_at_ms = links_now_ms() + MEND_MS;
            (void)gateway_rules_restore_guard(&settings); /* the next round tries again */
            const int rc = set_routes();
            keep = rc == 0 || refuse("an interface of the gateway is unusable", strerror(-rc));
        }
    }
}

void gateway_serve(int fd, char *request)
{
    client = fd;
    node_uid = uid_of(fd);
    (void)mkdir(STATE_DIR, 0755);
    const int lock = take_lock(O_CREAT);
    if (lock < 0) {
        hand_over(request);
        return;
    }
    remove_interfaces();
    const int mailbox = open_mailbox();
    if (mailbox < 0) {
        (void)refuse("cannot create a socket in " STATE_DIR, strerror(errno));
    } else if (begin_session(request)) {
        run(mailbox);
    }
    remove_interfaces();
    (void)links_delete(GATEWAY_TUN); /* the gateway process may still have it open */
    others_end();
    nft_close();
    (void)close(lock);
}

void gateway_tidy(void)
{
    const int lock = take_lock(0);
    if (lock >= 0) {
        remove_interfaces();
        (void)close(lock);
    }
}
