#include "net_helper/firewall.h"

#include "net_helper/cidr.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define NFT_MS 3000

static FILE *nft;
static int errors = -1;

int firewall_errors(void)
{
    return errors;
}

static void run(int in, int out, const char *const *words)
{
    int null = open("/dev/null", O_RDWR);
    if (null < 0) {
        _exit(127);
    }
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)dup2(in < 0 ? null : in, 0);
    (void)dup2(null, 1);
    (void)dup2(out < 0 ? null : out, 2);
    (void)execvp("nft", (char *const *)(const void *)words);
    _exit(127);
}

static bool start(void)
{
    static const char *const words[] = {"nft", "-i", NULL};
    int in[2], out[2];
    if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC | O_NONBLOCK) != 0) {
        return false;
    }
    pid_t parent = getpid();
    if (fork() == 0) {
        if (getppid() != parent) {
            _exit(1);
        }
        run(in[0], out[1], words);
    }
    (void)close(in[0]);
    (void)close(out[1]);
    errors = out[0];
    nft = fdopen(in[1], "w");
    return nft != NULL;
}

/* Asks another one, for `nft -i` says nothing when all is well. */
static bool is_there(const char *table, const char *chain)
{
    const char *const words[] = {"nft", "list", "chain", "inet", table, chain, NULL};
    int status = 1;
    pid_t pid = fork();
    if (pid == 0) {
        run(-1, -1, words);
    }
    (void)waitpid(pid, &status, 0);
    return status == 0;
}

bool firewall_make(const char *commands, const char *table, const char *last, char *ret_why,
                   size_t size)
{
    if (!start()) {
        (void)snprintf(ret_why, size, "nft: %s", strerror(errno));
        return false;
    }
    (void)fputs(commands, nft);
    (void)fflush(nft);
    for (int i = 0; i < NFT_MS / 20; i++) {
        ssize_t n = read(errors, ret_why, size - 1);
        if (n >= 0) {
            ret_why[n] = '\0';
            ret_why[strcspn(ret_why, "\n")] = '\0';
            if (n == 0) {
                (void)snprintf(ret_why, size, "the nft program is missing: install nftables");
            }
            return false;
        }
        if (is_there(table, last)) {
            return true;
        }
        (void)nanosleep(&(struct timespec){.tv_nsec = 20000000}, NULL);
    }
    (void)snprintf(ret_why, size, "nft did not respond");
    return false;
}

void firewall_say(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    (void)vfprintf(nft, fmt, ap);
    va_end(ap);
    (void)fputc('\n', nft);
    (void)fflush(nft);
}

/* People reach the network, and are not reached from there: only answers go to them. The chain nat comes before those of the host,
 * for answers to an address that those chose would not be found in the network's zone.
 *
 * The chain output applies the same rule to programs of this host. The chain ingress drops every packet from the tunnel that
 * the chain allowed does not accept. It runs before NAT, so that ports that a container publishes stay reachable. */
bool firewall_begin(const char *tun, char *ret_why, size_t size)
{
    char text[3072];
    (void)snprintf(
        text, sizeof text,
        "add table inet rap { flags owner; }\n"
        "add set inet rap alive { type ifname; flags timeout; }\n"
        "add chain inet rap forward { type filter hook forward priority -10; policy accept; }\n"
        "add rule inet rap forward iifname \"%s\" iifname != @alive counter drop\n"
        "add rule inet rap forward oifname \"%s\" oifname != @alive counter drop\n"
        "add rule inet rap forward oifname \"%s\" ct state != { established, related } counter "
        "drop\n"
        "add chain inet rap output { type filter hook output priority -10; policy accept; }\n"
        "add rule inet rap output oifname \"%s\" ct state != { established, related } counter "
        "drop\n"
        "add chain inet rap allowed\n"
        "add chain inet rap ingress { type filter hook prerouting priority -310; policy accept; }\n"
        "add rule inet rap ingress iifname \"%s\" ip saddr 198.18.0.0/15 jump allowed\n"
        "add rule inet rap ingress iifname \"%s\" counter drop\n"
        "add chain inet rap input { type filter hook input priority -10; policy accept; }\n"
        "add chain inet rap nat { type nat hook postrouting priority 99; }\n"
        "add set inet rap here { type ipv4_addr; flags timeout; }\n"
        "add set inet rap asked { type ipv4_addr; flags dynamic, timeout; timeout 5m; }\n"
        "add set inet rap answered { type ipv4_addr; flags dynamic, timeout; timeout 5m; }\n"
        "add chain inet rap zones { type filter hook prerouting priority -300; policy accept; }\n"
        "add chain inet rap own { type filter hook output priority -300; policy accept; }\n"
        "add chain inet rap between { type filter hook forward priority -10; policy accept; }\n"
        "add table arp rap { flags owner; }\n"
        "add set arp rap alive { type ipv4_addr; flags timeout; }\n"
        "add chain arp rap input { type filter hook input priority 0; policy accept; }\n"
        "add chain arp rap output { type filter hook output priority 0; policy accept; }\n"
        "add chain inet rap names { type nat hook prerouting priority -100; policy accept; }\n",
        tun, tun, tun, tun, tun, tun);
    return firewall_make(text, "rap", "names", ret_why, size);
}

static const char *text_of(uint32_t a, char out[16])
{
    (void)snprintf(out, 16, "%u.%u.%u.%u", a >> 24, a >> 16 & 255, a >> 8 & 255, a & 255);
    return out;
}

/* Within 198.18.0.0/15, which no network may have. */
static uint32_t token_of(const struct led *l)
{
    return 0xc6130000u | l->zone;
}

void firewall_announce(const struct led *l)
{
    (void)links_ask_who(l->device, token_of(l));
}

/* Its hosts would reach all that this host does, and a partner's this host itself: only tunnels lead on, and what they may is
 * checked there. That to a partner is none of them. Bridges pass packets of one device on to the same. */
static void guard_device(const char *device)
{
    (void)fprintf(nft,
                  "; add rule inet rap between meta nfproto ipv4 iifname \"%s\" oifname != \"%s\""
                  " oifname != \"rap*\" counter drop"
                  "; add rule inet rap between meta nfproto ipv4 iifname \"%s\" oifname"
                  " \"" LINKS_PEER "*\" counter drop",
                  device, device, device);
}

static void guard(const struct led *l)
{
    if (l->guarded) {
        guard_device(l->device);
    }
    for (size_t i = 0; i < LED_MORE_MAX; i++) {
        if (l->more[i].guarded) {
            guard_device(l->more[i].name);
        }
    }
    if (l->peer) {
        (void)fprintf(nft,
                      "; add rule inet rap input iifname \"%s\" ct state != { established, related "
                      "} counter drop",
                      l->device);
    }
}

/* Lets packets from the tunnel reach this network, by the addresses that clients use for it. */
static void allow_destination(const char *tun, const struct led *l)
{
    char base[16];
    if (l->network.len == 0) {
        (void)fputs("; add rule inet rap allowed ip daddr 198.18.0.1 accept"
                    "; add rule inet rap allowed ip daddr != {",
                    nft);
        for (size_t i = 0; i < CIDR_PRIVATE_COUNT; i++) {
            (void)fprintf(nft, "%s %s/%u", i == 0 ? "" : ",", text_of(cidr_private[i].base, base),
                          cidr_private[i].len);
        }
        (void)fputs(" } accept", nft);
        return;
    }
    (void)fprintf(nft, "; add rule inet rap allowed ip daddr %s/%u accept",
                  text_of(l->as != 0 ? l->as : l->network.base, base), l->network.len);
    if (l->as != 0) {
        /* NAT skips a packet that belongs to no connection, which would then go to the unmapped address. */
        (void)fprintf(
            nft,
            "; add rule inet rap between iifname \"%s\" ip daddr %s/%u ct state { invalid,"
            " untracked } counter drop",
            tun, base, l->network.len);
    }
}

/* What people send to this host itself stays out of the network's zone, for answers of a container that has the port come by another
 * device, and would not be found there. Of a mapped network that is not known yet, so this host's answers go into the zone. */
static void sort_people(const char *tun, const struct led *l)
{
    char real[16], as[16], rest[16];
    const unsigned len = l->network.len;
    (void)text_of(l->network.base, real);
    (void)text_of(l->as != 0 ? l->as : l->network.base, as);
    if (l->address != 0) {
        (void)fprintf(nft,
                      "; add rule inet rap zones iifname \"%s\" ip daddr %s/%u%s ct zone set %u",
                      tun, as, len, l->as != 0 ? "" : " fib daddr type != local", l->zone);
    }
    if (l->as != 0) {
        (void)fprintf(nft,
                      "; add rule inet rap names iifname \"%s\" ip daddr %s/%u dnat ip to ip daddr"
                      " & %s | %s",
                      tun, as, len, text_of(len == 32 ? 0 : 0xffffffffu >> len, rest), real);
    }
    if (l->as != 0 && l->address != 0) {
        (void)fprintf(nft, "; add rule inet rap own oifname \"%s\" ip saddr %s/%u ct zone set %u",
                      tun, real, len, l->zone);
    } else if (l->address != 0) {
        /* Packets to the shared address are in the zone. Its replies must be too, or the chain output drops them. */
        (void)fprintf(nft, "; add rule inet rap own oifname \"%s\" ip saddr %s ct zone set %u", tun,
                      text_of(l->address, rest), l->zone);
    }
}

/* Answers come to people's own addresses, and belong into the zone of their questions. So does what a router on the way says of a
 * question, whose destination is 24 bytes into that message. The snat changes nothing, and keeps later chains from doing so.
 * `rap doctor` reads the two sets and the comment. */
static void leave_bare(const char *tun, const struct led *l)
{
    char base[16], mask[16], address[16];
    const unsigned len = l->network.len;
    const uint32_t bits = len == 32 ? 0xffffffffu : ~(0xffffffffu >> len);
    (void)text_of(l->network.base, base);
    (void)text_of(bits, mask);
    (void)fprintf(
        nft,
        "; add rule inet rap nat iifname \"%s\" ip daddr %s/%u update @asked { ip daddr & %s }"
        " snat ip to ip saddr comment \"back by %s\""
        "; add rule inet rap zones iifname != \"rap*\" ip saddr %s/%u ip daddr 198.18.0.0/15"
        " ct zone set %u update @answered { ip saddr & %s }"
        "; add rule inet rap zones iifname != \"rap*\" ip daddr 198.18.0.0/15 icmp type {"
        " destination-unreachable, time-exceeded } @th,192,32 & 0x%x == 0x%x ct zone set %u",
        tun, base, len, mask, text_of(l->address, address), base, len, l->zone, mask, bits,
        l->network.base, l->zone);
}

/* In one transaction. A frozen node does not answer for an address that another one has by now. Packets of connections that this host has never seen get no answer of its own: they belong to one that
 * another node led until now, and whose other end is about to speak. What this host remembers of connections from the last time that it
 * led there is old, so each time has a zone of its own; and what it only passes on to the node that has the address by now is not
 * remembered at all, or it would take the port of a connection that comes back. */
void firewall_set(const char *tun, const struct led *led, size_t count)
{
    char a[16], b[16], token[16];
    (void)fprintf(
        nft,
        "flush chain inet rap nat; flush chain inet rap input; flush chain inet rap zones;"
        " flush chain arp rap input; flush chain arp rap output; flush chain inet rap names;"
        " flush chain inet rap between; flush chain inet rap own; flush chain inet rap allowed");
    for (size_t i = 0; i < count; i++) {
        guard(&led[i]);
        allow_destination(tun, &led[i]);
        if (led[i].network.len == 0) {
            continue; /* last, for it is everywhere */
        }
        sort_people(tun, &led[i]);
        (void)text_of(led[i].network.base, a);
        (void)text_of(led[i].address, b);
        if (led[i].address == 0) {
            (void)fprintf(nft, "; add rule inet rap nat iifname \"%s\" ip daddr %s/%u masquerade",
                          tun, a, led[i].network.len);
        } else if (led[i].bare) {
            leave_bare(tun, &led[i]);
        } else {
            (void)fprintf(nft,
                          "; add rule inet rap nat iifname \"%s\" ip daddr %s/%u snat ip to %s",
                          tun, a, led[i].network.len, b);
        }
        if (led[i].address != 0) {
            (void)fprintf(
                nft,
                "; add rule inet rap input ip daddr %s ip protocol tcp ct state != "
                "{ established, related } counter drop"
                "; add rule inet rap zones ip daddr %s ip daddr @here ct zone set %u"
                "; add rule inet rap zones ip daddr %s ip daddr != @here notrack"
                "; add rule arp rap input arp daddr ip %s arp daddr ip != @alive counter drop",
                b, b, led[i].zone, b, b);
            (void)fprintf(nft,
                          "; add rule arp rap output arp daddr ip %s arp saddr ip set %s arp daddr"
                          " ip set %s",
                          text_of(token_of(&led[i]), token), b, b);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (led[i].network.len == 0) { /* the last rules: it is everywhere */
            /* The server of names may be in another network, whose zone these questions are not in. */
            (void)fprintf(nft,
                          "; insert rule inet rap nat iifname \"%s\" ct original ip daddr "
                          "198.18.0.1 masquerade",
                          tun);
            (void)fprintf(nft,
                          "; add rule inet rap nat iifname \"%s\" masquerade"
                          "; add rule inet rap names iifname \"%s\" ip daddr 198.18.0.1 meta"
                          " l4proto { tcp, udp } th dport 53 dnat ip to %s",
                          tun, tun, text_of(led[i].names, a));
        }
    }
    (void)fprintf(nft, "\n");
    (void)fflush(nft);
}

/* An element that is there keeps its old end: so it is replaced, in one transaction. */
static void renew(const char *set, const char *element, unsigned ms)
{
    (void)fprintf(nft, "add element %s { %s }; delete element %s { %s }", set, element, set,
                  element);
    if (ms > 0) {
        (void)fprintf(nft, "; add element %s { %s timeout %ums }", set, element, ms);
    }
}

static void renew_address(uint32_t address, unsigned ms)
{
    char text[16];
    renew("arp rap alive", text_of(address, text), ms);
    (void)fputs("; ", nft);
    renew("inet rap here", text, ms);
}

/* One line, for each is a transaction, which takes the kernel some milliseconds. */
void firewall_alive(const char *tun, unsigned tun_ms, uint32_t address, unsigned ms)
{
    char text[IF_NAMESIZE + 2];
    (void)snprintf(text, sizeof text, "\"%s\"", tun);
    if (address != 0) {
        renew_address(address, ms);
        (void)fputs("; ", nft);
    }
    renew("inet rap alive", text, tun_ms);
    (void)fputc('\n', nft);
    (void)fflush(nft);
}

void firewall_left(uint32_t address)
{
    if (address != 0) {
        renew_address(address, 0);
        (void)fputc('\n', nft);
        (void)fflush(nft);
    }
}
