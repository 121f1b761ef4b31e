/* rap-net: what a node, or the program of somebody who connects, needs of this host's network, and nothing else. It has
 * CAP_NET_ADMIN, and reads no packet.
 *
 *   rap-net                 by systemd, for one connection on standard input
 *   rap-net --listen PATH   on a host without it
 *   rap-net --tidy          gives back what a killed one had to leave: forwarding, of devices that had none
 *   rap-net --wireguard-go  by systemd, to run wireguard-go for another rap-net (net_helper/wireguard.h)
 *
 * Each connection has a process of its own; all that it makes ends with it. It asks, a message each:
 *
 *   person ADDRESS NETWORK [FROM]   a tunnel of somebody who connects, and
 *                                   of the hosts of FROM, who come by here ok DEVICE, and its descriptor
 *   ipv6 PREFIX|none                its IPv6 part, the only one if NETWORK is ipv6-only (net_helper/person6.h)   ok ipv6
 *   parts -PART +PART ...           which parts of it go the usual way (net_helper/parts.h)       ok parts
 *   through PRIORITY                to the internet by it, for 4 s from now; but what sockets of that priority send
 *   kill-switch on|off|check ...    see net_helper/exit/kill_switch.h      ok kill-switch
 *   dns ..., resolvers ...          see net_helper/dns/client.h
 *   gateway ...                     see net_helper/gateway/server.h
 *   exit-dns PORT                   the node resolves for its exit's clients, by TCP on this port   ok exit-dns
 *   lead                            a tunnel of a node that leads there    ok DEVICE, and its descriptor
 *   hold MS NETWORK ADDRESS|-|peer [AS]   it does, for MS from when this was sent; 0: it may soon. People know it as AS
 *                                   via:ADDRESS is without NAT             only a refusal: no NETWORK WHY
 *   peer NETWORK ADDRESS            it is behind a peer of WireGuard, whose configuration follows in the next lines;
 *                                   until it is released                   as above
 *   release NETWORK                 it does not any more                   as above
 *   forget NETWORK                  nor will it                            as above
 *   ipv6 ...                        see net_helper/router6/requests.h
 *
 * /etc/rap/networks, if there is one, lists the networks that it may touch, a line each. The caller is not trusted: every
 * network and every address that this host takes on is checked against that list, and the firewall forwards to no others. */
#include "net_helper/cidr.h"
#include "net_helper/dns/client.h"
#include "net_helper/exit/kill_switch.h"
#include "net_helper/firewall.h"
#include "net_helper/gateway/server.h"
#include "net_helper/incoming.h"
#include "net_helper/links.h"
#include "net_helper/listen.h"
#include "net_helper/more.h"
#include "net_helper/names/server.h"
#include "net_helper/needs.h"
#include "net_helper/nftables/ruleset.h"
#include "net_helper/others.h"
#include "net_helper/person.h"
#include "net_helper/person6.h"
#include "net_helper/request.h"
#include "net_helper/router6/requests.h"
#include "net_helper/state.h"
#include "net_helper/wireguard.h"
#include "package/handover.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LED_MAX 64
#define PEER_NEW_MS 2000
#define GUARD_MS 1000
#define ANNOUNCE_MS 2000 /* that an address is here, each time that it is held */
#define PRIORITY_MAX 7
#define WORDS_MAX 5
#define NO_WAY "this host has no route to the subnet: "

static int client;
static char tun[IF_NAMESIZE];
static unsigned tun_number;
static struct led led[LED_MAX];
static size_t led_count;
static bool leads, is_person; /* one of them */
static bool open_way; /* what was asked for is not in force, and the packets go the usual way */

static void answer(int fd, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
static void answer(int fd, const char *fmt, ...)
{
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(int))];
    } control = {.room = {0}};
    char text[400];
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    struct iovec part = {.iov_base = text,
                         .iov_len = n < 0                     ? 0
                                    : (size_t)n < sizeof text ? (size_t)n
                                                              : sizeof text - 1};
    struct msghdr m = {.msg_iov = &part, .msg_iovlen = 1};
    if (fd >= 0) {
        m.msg_control = &control;
        m.msg_controllen = sizeof control;
        struct cmsghdr *c = CMSG_FIRSTHDR(&m);
        *c = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(c), &fd, sizeof fd);
    }
    (void)sendmsg(client, &m, MSG_NOSIGNAL);
}

/* Ends the connection after a change that the kernel rejected, so that no tunnel runs with outdated rules. */
static void check_firewall(int rc)
{
    if (rc != 0 && !open_way) {
        (void)fprintf(stderr, "%s: %s\n", tun, nft_error());
        answer(-1, "%s", nft_error());
        open_way = true;
    }
}

static void set_firewall(void)
{
    check_firewall(firewall_set(tun, led, led_count));
}

static const char *cause_of(int rc)
{
    return rc == PERSON_FIREWALL ? nft_error() : strerror(-rc);
}

/* A device that no network is behind any more has no rule that guards it, so it must not forward. */
static void give_back(const char *device)
{
    for (size_t i = 0; i < led_count; i++) {
        if (more_has(&led[i], device)) {
            return;
        }
    }
    state_give_back(device);
}

static void give_back_more(const struct led *before)
{
    for (size_t i = 0; i < LED_MORE_MAX && before->more[i].name[0] != '\0'; i++) {
        give_back(before->more[i].name);
    }
}

/* True: its devices are others now. */
static bool look_at_more(struct led *l)
{
    const struct led before = *l;
    more_look(l);
    give_back_more(&before);
    return memcmp(before.more, l->more, sizeof l->more) != 0;
}

/* Hosts of that network go to the other one by this host. */
static int share(const char *device, struct cidr from)
{
    char lan[IF_NAMESIZE];
    bool near;
    int rc = links_forward(device, true);
    rc = rc != 0 ? rc : way_into(from, 0, lan, &near);
    return rc != 0 ? rc : state_forward(lan);
}

/* --- what is asked --- */

static void begin_person(char *words[4], int count)
{
    struct person p = {.from.len = 0};
    char name[IF_NAMESIZE];
    if (!person_parse(words + 1, count - 1, &p)) {
        answer(-1, "rap-net received an invalid or unsupported request");
        return;
    }
    if (leads || is_person) {
        answer(-1, "this connection to rap-net already has a tunnel");
        return;
    }
    if ((!p.ipv6_only && !cidr_may_touch(p.to)) || (p.from.len != 0 && !cidr_may_touch(p.from))) {
        answer(-1,
               "tunnels to this subnet are not allowed on this host; ask root to add the subnet to "
               "%s, then run `rap connect` again",
               ALLOWED);
        return;
    }
    if (p.to.len == 0 && state_claim(p.to) != 0) {
        answer(-1, "this host already uses an exit node through another tunnel; close that tunnel, "
                   "then run `rap connect` again");
        return;
    }
    is_person = true;
    int fd = p.to.len == 0 || p.ipv6_only ? 0 : state_claim(p.to);
    fd = fd < 0 ? fd : person_begin(&p, name);
    int rc = fd < 0 || p.from.len == 0 ? 0 : share(name, p.from);
    if (fd == -EEXIST) {
        answer(-1, "this host already has a tunnel to this subnet, which all local users can use; "
                   "run `rap connect` again only after that tunnel has closed");
    } else if (fd < 0 || rc != 0) {
        answer(-1, "cannot create the tunnel: %s", cause_of(fd < 0 ? fd : rc));
    } else {
        answer(fd, "ok %s", name);
        if (p.from.len != 0) {
            others_begin(name);
        }
    }
    if (fd >= 0) {
        (void)close(fd);
    } else {
        state_end_claim();
    }
}

static void set_parts(char *text)
{
    int rc = person_parts(text);
    if (rc == 0) {
        answer(-1, "ok parts");
    } else {
        answer(-1, "cannot set the tunnel's routes: %s", strerror(-rc));
    }
}

static void go_through(unsigned priority)
{
    const int rc = person_through(priority);
    if (rc != 0) {
        answer(-1, "cannot route traffic through the exit node: %s", cause_of(rc));
        open_way = true;
    }
}

static void lead(void)
{
    if (leads || is_person) {
        answer(-1, "this connection to rap-net already has a tunnel");
        return;
    }
    int fd = links_tun(tun);
    int rc = fd < 0 ? fd : links_up(tun);
    rc = rc != 0 ? rc : links_route(tun, INNER);
    rc = rc != 0 ? rc : state_lead();
    rc = rc != 0 ? rc : links_forward(tun, true);
    if (rc != 0) {
        answer(-1, "cannot create the tunnel: %s",
               rc == -EEXIST ? "another node on this host is already a subnet router"
                             : strerror(-rc));
    } else if (firewall_begin(tun) != 0) {
        answer(-1, "cannot set up the firewall: %s", nft_error());
    } else {
        leads = true;
        others_begin(tun);
        router6_begin(client, tun);
        tun_number = links_index(tun);
        answer(fd, "ok %s", tun);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    if (!leads) {
        exit(1); /* with what there is of it */
    }
}

static struct led *find(struct cidr n)
{
    for (size_t i = 0; i < led_count; i++) {
        if (led[i].network.base == n.base && led[i].network.len == n.len) {
            return &led[i];
        }
    }
    return NULL;
}

/* The others that this connection leads to go on. */
static void refuse(struct cidr n, const char *what, int error)
{
    answer(-1, "no %u.%u.%u.%u/%u %s%s", n.base >> 24, n.base >> 16 & 255, n.base >> 8 & 255,
           n.base & 255, n.len, what, error == 0 ? "" : strerror(error));
}

/* Its rules stand before the node leads there: an address without them would have this host reset what it does not know. */
static struct led *begin(struct cidr n, uint32_t address, const char *peer)
{
    struct led l = {
        .network = n, .address = address, .zone = firewall_new_zone(), .peer = peer != NULL};
    if (address != 0 && links_owns(address)) {
        refuse(n,
               "the shared gateway address already belongs to this host: choose an unused address",
               0);
        return NULL;
    }
    if (n.len == 0 && (l.names = needs_names(NULL)) == 0 && !firewall_node_resolves()) {
        refuse(n,
               "this host has only a loopback DNS server: add a `nameserver` with a non-loopback "
               "address to /etc/resolv.conf",
               0);
        return NULL;
    }
    int rc = led_count == LED_MAX ? -ENOSPC : way_into(n, address, l.device, &l.near);
    if (peer != NULL) {
        l.until_ms = links_now_ms() + PEER_NEW_MS;
        (void)snprintf(l.device, sizeof l.device, "%s", peer);
        rc = led_count == LED_MAX ? -ENOSPC : 0;
    }
    rc = rc != 0 ? rc : state_forward(l.device);
    if (rc != 0) {
        refuse(n, NO_WAY, -rc);
        return NULL;
    }
    l.guarded = peer != NULL || state_is_ours(l.device);
    more_look(&l);
    led[led_count] = l;
    led_count++;
    set_firewall();
    return &led[led_count - 1];
}

static void end(struct led *l);
static void release_network(struct led *l, bool forget);

/* Follows the way into the network, whose device may come after the node, or be another one by now. False: there is none, and the
 * node was told, so that another one leads there. */
static bool look_at_device(struct led *l)
{
    char device[IF_NAMESIZE], why[96];
    bool near = false;
    if (l->peer) {
        return true;
    }
    bool down = links_is_down(l->device);
    const int rc = way_into(l->network, l->address, device, &near);
    const bool found = rc == 0 && strncmp(device, "rap", 3) != 0;
    /* No route, or one of the kinds unreachable, prohibit and blackhole. */
    const bool none = rc == -ENETUNREACH || rc == -EHOSTUNREACH || rc == -EACCES || rc == -EINVAL;
    const bool bare = l->near && !(found && near) && !links_has_address(l->device);
    /* The way to everywhere is what remains of each network whose device is off or has lost its address, and is no other way there. */
    if (found && (near || !l->near || !(down || bare))) {
        l->near = near;
        if (strcmp(device, l->device) != 0 && state_forward(device) == 0) {
            const struct led before = *l;
            end(l);
            (void)snprintf(l->device, sizeof l->device, "%s", device);
            give_back(before.device);
            l->guarded = state_is_ours(device);
            set_firewall();
            down = links_is_down(device);
        }
    }
    if (down || bare) {
        (void)snprintf(why, sizeof why, "interface %s, which connects this host to the subnet, %s",
                       l->device, down ? "is down" : "has no address");
        refuse(l->network, why, 0);
    } else if (none) {
        refuse(l->network, NO_WAY, -rc);
    }
    return !down && !bare && !none;
}

/* The tunnel forwards as long as any network is held; the node sees to it that the others get nothing. */
static unsigned longest_ms(void)
{
    long long left = router6_held_ms();
    const long long now_ms = links_now_ms();
    for (size_t i = 0; i < led_count; i++) {
        left = led[i].held && led[i].until_ms - now_ms > left ? led[i].until_ms - now_ms : left;
    }
    return (unsigned)left;
}

static void map(struct led *l, struct cidr as, bool bare)
{
    const uint32_t base = as.base == l->network.base ? 0 : as.base;
    if (base != l->as || bare != l->bare) {
        l->bare = bare;
        l->as = base;
        set_firewall();
    }
}

static void hold(char *words[5], int count)
{
    struct cidr n, as = {0};
    uint32_t address = 0;
    unsigned ms = 0;
    const bool by_peer = count >= 4 && strcmp(words[3], "peer") == 0;
    const bool bare = count >= 4 && strncmp(words[3], "via:", 4) == 0;
    if (!leads || count < 4 || !request_number(words[1], LINKS_ADDRESS_MAX_S * 1000, &ms) ||
        !cidr_read(words[2], &n) ||
        (count == 5 && (!cidr_read(words[4], &as) || as.len != n.len ||
                        (as.base != n.base && cidr_is_reserved(as)))) ||
        (strcmp(words[3], "-") != 0 && !by_peer &&
         (n.len == 0 || !needs_address(words[3] + (bare ? 4 : 0), &address) ||
          !cidr_is_within((struct cidr){address, 32}, n)))) {
        answer(-1, "rap-net received an invalid or unsupported request");
        return;
    }
    struct led *l = find(n);
    if (!cidr_may_touch(n)) {
        refuse(n,
               "tunnels to this subnet are not allowed on this host: root must add the subnet "
               "to " ALLOWED,
               0);
        if (l != NULL) { /* root has removed it from the list */
            release_network(l, true);
        }
        return;
    }
    if (by_peer && (l == NULL || !l->peer)) {
        /* It ended while its node was frozen. What is for the partner must not leave by any other device. */
        if (ms > 0) {
            refuse(n, "the tunnel to the WireGuard peer has closed", 0);
        }
        return;
    }
    l = l != NULL ? l : begin(n, address, NULL);
    if (l != NULL) {
        map(l, count == 5 ? as : n, bare && l->address != 0);
    }
    ms = incoming_remaining_ms(ms);
    if (l != NULL && look_at_device(l) && ms > 0 && !open_way) {
        int rc = l->address == 0 ? 0 : links_address(l->device, l->address, 32, (ms + 999) / 1000);
        if (rc != 0) {
            refuse(n, "cannot assign the shared gateway address: ", -rc);
            return;
        }
        const long long now_ms = links_now_ms();
        l->since_ms = l->held && l->until_ms > now_ms ? l->since_ms : now_ms;
        l->held = true;
        l->until_ms = now_ms + (long long)ms;
        check_firewall(firewall_alive(tun, longest_ms(), l->address, ms));
        if (l->address != 0 && now_ms - l->since_ms < ANNOUNCE_MS) {
            firewall_announce(l);
        }
    }
}

/* Only now, for whoever shakes hands with it last has its answers. */
static void begin_peer(char *text)
{
    char *conf = strchr(text, '\n'), device[IF_NAMESIZE], why[160] = "";
    char *rest = NULL;
    struct cidr n;
    uint32_t address;
    if (conf != NULL) {
        *conf++ = '\0';
    }
    (void)strtok_r(text, " ", &rest);
    char *network = strtok_r(NULL, " ", &rest), *own = strtok_r(NULL, " /", &rest);
    if (!leads || conf == NULL || network == NULL || own == NULL || !cidr_read(network, &n) ||
        n.len == 0 || !needs_address(own, &address)) {
        answer(-1, "rap-net received an invalid or unsupported request");
        return;
    }
    if (!cidr_may_touch(n)) {
        refuse(n,
               "tunnels to this subnet are not allowed on this host: root must add the subnet "
               "to " ALLOWED,
               0);
    } else if (!cidr_may_touch((struct cidr){address, 32})) {
        (void)snprintf(why, sizeof why,
                       "the WireGuard address %s is reserved, or is not listed in " ALLOWED, own);
        refuse(n, why, 0);
    } else if (!request_wireguard_is_allowed(conf)) {
        refuse(n, "the WireGuard configuration has a setting that rap-net does not allow", 0);
    } else if (find(n) == NULL) {
        if (!wireguard_begin(conf, address, n, device, why, sizeof why)) {
            refuse(n, why, 0);
        } else if (needs_lost(device, conf, why, sizeof why)) {
            wireguard_end(device);
            refuse(n, why, 0);
        } else if (begin(n, 0, device) == NULL) {
            wireguard_end(device);
        }
    }
}

static void end(struct led *l)
{
    if (l->peer) {
        wireguard_end(l->device);
    }
    if (l->address != 0 && l->held) {
        (void)links_address_end(l->device, l->address, 32);
    }
    check_firewall(firewall_left(l->address));
    l->held = false;
    l->zone = firewall_new_zone();
}

/* A frozen node does not say that it leads no more, and its peer would go on shaking hands. One whose device is gone ends, too, so
 * that the node is refused, and begins anew. How long to wait; -1: for ever. */
static int look_at_peers(void)
{
    int wait = -1;
    for (size_t i = 0; i < led_count;) {
        long long left = led[i].until_ms - links_now_ms();
        if (led[i].peer && (left <= 0 || links_index(led[i].device) == 0)) {
            end(&led[i]);
            led[i] = led[--led_count];
            set_firewall();
            continue;
        }
        wait = led[i].peer && (wait < 0 || left < wait) ? (int)left : wait;
        i++;
    }
    return wait;
}

/* True: this host asks another server by now, and so do those who go to the internet by it. */
static bool look_at_names(struct led *l)
{
    const uint32_t before = l->names, now = l->network.len == 0 ? needs_names(NULL) : 0;
    l->names = now != 0 ? now : before; /* the file may be half written */
    return l->names != before;
}

/* Whether the host became a router meanwhile, and what other programs took away: routes, and forwarding, which `sysctl --system` turns off
 * for every device. How long to wait. */
static int look_at_guards(int wait)
{
    static long long devices_ms;
    const bool devices = links_now_ms() - devices_ms >= GUARD_MS / 2;
    devices_ms = devices ? links_now_ms() : devices_ms;
    bool changed = false;
    bool mended = links_mend(tun, tun_number, INNER);
    if (links_index(tun) == tun_number && !links_forwards(tun)) {
        mended = links_forward(tun, true) == 0;
    }
    for (size_t i = 0; i < led_count; i++) {
        mended = (led[i].peer && wireguard_mend(led[i].device, led[i].network)) || mended;
        if (devices) { /* a node that is next has to know, too */
            (void)look_at_device(&led[i]);
            changed = look_at_more(&led[i]) || changed;
            changed = look_at_names(&led[i]) || changed;
        }
        (void)state_forward(led[i].device);
        bool guarded = led[i].peer || state_is_ours(led[i].device);
        changed = changed || guarded != led[i].guarded;
        led[i].guarded = guarded;
    }
    if (changed) {
        set_firewall();
    }
    check_firewall(router6_update());
    if (mended) {
        (void)fprintf(stderr, "%s: restored a missing tunnel route\n", tun);
    }
    return wait < 0 || wait > GUARD_MS ? GUARD_MS : wait;
}

static void release_network(struct led *l, bool forget)
{
    end(l);
    if (forget || l->peer) {
        const struct led before = *l;
        *l = led[--led_count];
        give_back(before.device);
        give_back_more(&before);
    }
    set_firewall();
    check_firewall(firewall_alive(tun, longest_ms(), 0, 0));
}

static void release(char *words[4], int count, bool forget)
{
    struct cidr n;
    struct led *l = leads && count == 2 && cidr_read(words[1], &n) ? find(n) : NULL;
    if (l != NULL) {
        release_network(l, forget);
    }
}

static void take(char *text)
{
    char *words[WORDS_MAX], *rest = NULL;
    unsigned priority;
    int n = 0;
    if (strncmp(text, "peer ", 5) == 0) {
        begin_peer(text);
        return;
    }
    if (strncmp(text, "kill-switch ", 12) == 0) {
        answer(-1, "%s", kill_switch_request(client, text + 12));
        return;
    }
    const char *dns_answer = dns_client_request(text);
    if (dns_answer != NULL) {
        answer(-1, "%s", dns_answer);
        return;
    }
    if (strncmp(text, "parts ", 6) == 0) {
        set_parts(text + 6);
        return;
    }
    for (char *w = strtok_r(text, " ", &rest); w != NULL; w = strtok_r(NULL, " ", &rest)) {
        if (n == WORDS_MAX) {
            n = 0; /* refused below */
            break;
        }
        words[n++] = w;
    }
    if (n > 0 && strcmp(words[0], "person") == 0) {
        begin_person(words, n);
    } else if (n == 2 && is_person && strcmp(words[0], "ipv6") == 0) {
        answer(-1, "%s", person6_request(words[1]));
    } else if (n == 2 && strcmp(words[0], "through") == 0 &&
               request_number(words[1], PRIORITY_MAX, &priority)) {
        go_through(priority);
    } else if (n == 2 && leads && strcmp(words[0], "exit-dns") == 0 &&
               firewall_set_dns_port(words[1])) {
        answer(-1, "ok exit-dns");
        set_firewall();
    } else if (n > 1 && leads && strcmp(words[0], "ipv6") == 0 &&
               router6_request(words + 1, n - 1)) {
        check_firewall(firewall_alive(tun, longest_ms(), 0, 0));
    } else if (n == 1 && strcmp(words[0], "lead") == 0) {
        lead();
    } else if (n > 0 && strcmp(words[0], "hold") == 0) {
        hold(words, n);
    } else if (n > 0 && (strcmp(words[0], "release") == 0 || strcmp(words[0], "forget") == 0)) {
        release(words, n, words[0][0] == 'f');
    } else {
        answer(-1, "rap-net received an invalid or unsupported request");
    }
}

static int serve(int fd)
{
    char text[2048];
    client = fd;
    int rc = incoming_init(fd);
    rc = rc != 0 ? rc : links_open();
    while (rc == 0 && !open_way) { /* whoever asked believes it until this ends */
        struct pollfd p[2] = {{.fd = client, .events = POLLIN},
                              {.fd = others_changes(), .events = POLLIN}};
        int wait = others_look(leads ? look_at_guards(look_at_peers()) : person_look());
        if (open_way || (poll(p, 2, wait) < 0 && errno != EINTR)) {
            break;
        }
        if (p[0].revents != 0) {
            if (!incoming_receive(client, text, sizeof text)) {
                break;
            }
            if (!leads && !is_person && strncmp(text, "gateway ", 8) == 0) {
                gateway_serve(client, text);
                break;
            }
            take(text);
        }
    }
    state_end_claim();
    person_end();
    others_end();
    while (led_count > 0) { /* addresses go at once, not with their time, and before the rules */
        end(&led[--led_count]);
    }
    state_tidy();
    nft_close();
    return rc != 0;
}

int main(int argc, char **argv)
{
    handover_helper(argc, argv);
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc == 2 && strcmp(argv[1], "--tidy") == 0) {
        int rc = links_open();
        if (rc == 0) {
            gateway_tidy();
            state_tidy();
        }
        return rc != 0;
    }
    if (argc == 2 && strcmp(argv[1], "--release-kill-switch") == 0) {
        const char *error = kill_switch_release();
        if (error != NULL) {
            (void)fprintf(stderr, "rap-net: cannot release the kill switch: %s\n", error);
        }
        return error != NULL;
    }
    if (argc == 3 && strcmp(argv[1], "--listen") == 0) {
        return listen_at(argv[2], serve);
    }
    if (argc == 2 && strcmp(argv[1], "--names") == 0) {
        return names_server_main();
    }
    if (argc == 2 && strcmp(argv[1], "--wireguard-go") == 0) {
        return wireguard_serve(STDIN_FILENO);
    }
    if (argc != 1) {
        (void)fprintf(
            stderr, "usage: rap-net [--listen PATH | --tidy | --names | --release-kill-switch]\n");
        return 2;
    }
    return serve(STDIN_FILENO);
}
