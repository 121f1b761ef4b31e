#include "net_helper/person.h"

#include "net_helper/firewall.h"
#include "net_helper/parts.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define MEND_MS 1000

static struct person me;
static char table[IF_NAMESIZE + 8], tun[IF_NAMESIZE];
static long long until_ms; /* 0: the usual way */
static unsigned number;    /* of its device; 0: there is none */

/* The hosts of that network reach the other one by this host, and are not reached from there: only answers go to them. */
static bool make_table(char *ret_why, size_t size)
{
    char text[1536], base[16];
    const uint32_t b = me.from.base;
    (void)snprintf(table, sizeof table, "rap_%s", tun);
    (void)snprintf(base, sizeof base, "%u.%u.%u.%u", b >> 24, b >> 16 & 255, b >> 8 & 255, b & 255);
    (void)snprintf(
        text, sizeof text,
        "add table inet %s { flags owner; }\n"
        "add chain inet %s forward { type filter hook forward priority -10; policy accept; }\n"
        "add rule inet %s forward iifname \"%s\" ct state != { established, related } counter "
        "drop\n"
        "add rule inet %s forward oifname \"%s\" ip saddr != %s/%u counter drop\n"
        "add chain inet %s names { type nat hook output priority -100; policy accept; }\n"
        "add chain inet %s six { type filter hook output priority 0; policy accept; }\n"
        "add chain inet %s nat { type nat hook postrouting priority 100; }\n"
        "add rule inet %s nat oifname \"%s\" masquerade\n"
        "add chain inet %s last\n",
        table, table, table, tun, table, tun, me.from.len == 0 ? "198.18.0.0" : base,
        me.from.len == 0 ? 15 : me.from.len, table, table, table, table, tun, table);
    return firewall_make(text, table, "last", ret_why, size);
}

int person_begin(const struct person *p, char ret_name[IF_NAMESIZE], char *ret_why, size_t size)
{
    int fd = links_tun(ret_name);
    me = *p;
    (void)snprintf(tun, sizeof tun, "%s", ret_name);
    int rc = fd < 0 ? fd : links_address(tun, me.address, 32, 0);
    rc = rc != 0 ? rc : links_up(tun);
    rc = rc != 0 ? rc : parts_begin(tun, me.to);
    rc = rc != 0 || me.to.len != 0 ? rc : links_internet(tun);
    if (rc == 0 && (me.to.len == 0 || me.from.len != 0) && !make_table(ret_why, size)) {
        rc = PERSON_FIREWALL;
    }
    if (rc != 0 && fd >= 0) {
        (void)close(fd);
    }
    number = rc == 0 ? links_index(tun) : 0;
    return rc != 0 ? rc : fd;
}

/* Names are looked up there, whichever server this host asks: what is looked up at home shows where one goes, and routers at home
 * often are such a server by an address of the link. What is asked for by IPv6 is refused at once, or it would go the usual way; what is
 * told a refusal takes IPv4. A server that is reached by another tunnel is asked itself: it knows the names of that network. */
bool person_through(unsigned mark)
{
    if (tun[0] == '\0' || me.to.len != 0) {
        return true;
    }
    if (until_ms == 0) {
        links_rules_end(); /* those of a killed one */
        if (links_rules(me.from) != 0) {
            links_rules_end();
            return false;
        }
        firewall_say(
            "add rule inet %s names oifname \"rap*\" oifname != \"%s\" accept; "
            "add rule inet %s names oifname != \"lo\" meta l4proto { tcp, udp } th dport 53 dnat "
            "ip "
            "to 198.18.0.1; add rule inet %s six meta priority 0:%x accept"
            "; add rule inet %s six oifname != \"lo\" meta nfproto ipv6 tcp dport { 53, 853 } "
            "reject "
            "with tcp reset"
            "; add rule inet %s six oifname != \"lo\" meta nfproto ipv6 udp dport { 53, 853 } "
            "reject"
            "; add rule inet %s six oifname != \"lo\" ip6 daddr 2000::/3 tcp flags & (syn | ack) "
            "== "
            "syn reject with tcp reset"
            "; add rule inet %s six oifname != \"lo\" ip6 daddr 2000::/3 meta l4proto != tcp ct "
            "state "
            "new reject",
            table, tun, table, table, mark, table, table, table, table);
    }
    until_ms = links_now_ms() + PERSON_THROUGH_MS;
    return true;
}

static void usual(void)
{
    if (until_ms != 0) {
        until_ms = 0;
        links_rules_end();
        firewall_say("flush chain inet %s names; flush chain inet %s six", table, table);
    }
}

/* What other programs took away of it. */
static void mend(void)
{
    links_address_mend(tun, me.address);
    if (me.from.len != 0 && !links_forwards(tun)) {
        (void)links_forward(tun, true);
    }
    if (parts_mend()) {
        (void)fprintf(stderr, "%s: restored a missing tunnel route\n", tun);
    }
    if (me.to.len == 0) {
        (void)links_internet(tun);
    }
    if (until_ms != 0) {
        (void)links_rules(me.from);
    }
}

int person_parts(char *text)
{
    return number == 0 || links_index(tun) != number ? -ENODEV : parts_set(text);
}

int person_look(void)
{
    if (number == 0) {
        return -1;
    }
    long long left = until_ms - links_now_ms();
    if (until_ms != 0 && left <= 0) {
        usual();
    }
    if (links_index(tun) == number) {
        mend();
    }
    return until_ms != 0 && left < MEND_MS ? (int)left : MEND_MS;
}

void person_end(void)
{
    if (until_ms != 0) {
        usual();
    }
}
