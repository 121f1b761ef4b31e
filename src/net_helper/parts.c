#include "net_helper/parts.h"

#include "net_helper/cidr.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define OWN_MAX 256
#define PRIVATE CIDR_PRIVATE_COUNT
/* Each cut on the way down to a part leaves one piece beside it. */
#define PIECES_MAX ((PARTS_MAX + PRIVATE) * 32 + 1)

struct pieces {
    size_t count;
    struct cidr at[PIECES_MAX];
};

static char tun[IF_NAMESIZE];
static struct cidr whole;
static struct part parts[PRIVATE + PARTS_MAX];
static size_t fixed, count; /* of parts: those that no policy changes; all */
static struct pieces held, wanted;

static void cut(struct cidr in)
{
    for (size_t i = 0; i < count; i++) {
        if (cidr_is_within(in, parts[i].is)) {
            if (!parts[i].by_tunnel) {
                return;
            }
            break;
        }
        if (cidr_is_within(parts[i].is, in)) {
            const size_t before = wanted.count;
            cut((struct cidr){in.base, in.len + 1});
            cut((struct cidr){in.base | 1u << (31 - in.len), in.len + 1});
            if (wanted.count != before + 2 || wanted.at[before].len != in.len + 1 ||
                wanted.at[before + 1].len != in.len + 1) {
                return;
            }
            wanted.count = before; /* two halves are one piece */
            break;
        }
    }
    wanted.at[wanted.count++] = in;
}

/* A piece is longer than the network, and must not win by that over a route that comes before one to the whole network. */
static bool overrules(struct cidr piece, const struct cidr_route *own)
{
    return strcmp(own->device, tun) != 0 &&
           (own->to.len > whole.len || own->metric < LINKS_METRIC) && piece.len > own->to.len &&
           cidr_is_within(piece, own->to);
}

/* For the internet a rule of routing sees to that. */
static void leave_own(void)
{
    static struct cidr_route own[PIECES_MAX + OWN_MAX];
    const size_t own_count = whole.len == 0 || count == 0
                                 ? 0
                                 : cidr_routes(whole, own, sizeof own / sizeof own[0]);
    size_t kept = 0;
    for (size_t i = 0; i < wanted.count; i++) {
        bool wins = false;
        for (size_t k = 0; k < own_count; k++) {
            wins = wins || overrules(wanted.at[i], &own[k]);
        }
        wanted.at[kept] = wanted.at[i];
        kept += !wins;
    }
    wanted.count = kept;
}

static bool has(const struct pieces *p, struct cidr c)
{
    for (size_t i = 0; i < p->count; i++) {
        if (p->at[i].base == c.base && p->at[i].len == c.len) {
            return true;
        }
    }
    return false;
}

static uint32_t table(void)
{
    return whole.len == 0 ? LINKS_TABLE : LINKS_MAIN;
}

/* New pieces come before old ones go, so what stays in the tunnel never goes the usual way. */
static int apply(void)
{
    int first = 0;
    wanted.count = 0;
    cut(whole);
    leave_own();
    if (wanted.count == held.count &&
        memcmp(wanted.at, held.at, held.count * sizeof held.at[0]) == 0) {
        return 0;
    }
    for (size_t i = 0; i < wanted.count; i++) {
        int rc = has(&held, wanted.at[i]) ? 0 : links_route_in(table(), tun, wanted.at[i]);
        first = first != 0 ? first : rc;
    }
    for (size_t i = 0; i < held.count; i++) {
        if (!has(&wanted, held.at[i])) {
            (void)links_route_end(table(), tun, held.at[i]);
        }
    }
    held = wanted;
    return first;
}

int parts_begin(const char *device, struct cidr network)
{
    (void)snprintf(tun, sizeof tun, "%s", device);
    whole = network;
    for (count = 0; network.len == 0 && count < PRIVATE; count++) {
        parts[count] = (struct part){.is = cidr_private[count], .by_tunnel = false};
    }
    fixed = count;
    held.count = 0;
    return apply();
}

/* A subnet has no private ranges to leave out, so the hosts take their places. */
int parts_bypass(const struct cidr *hosts, size_t host_count)
{
    _Static_assert(PARTS_BYPASS_MAX <= PRIVATE, "the hosts must fit");
    memmove(parts + host_count, parts + fixed, (count - fixed) * sizeof parts[0]);
    count = count - fixed + host_count;
    for (fixed = 0; fixed < host_count; fixed++) {
        parts[fixed] = (struct part){.is = hosts[fixed], .by_tunnel = false};
    }
    const int rc = apply();
    return rc == -ENETDOWN || rc == -EEXIST ? 0 : rc; /* as in parts_set */
}

int parts_set(char *text)
{
    struct part said[PARTS_MAX];
    size_t n = 0;
    char *rest = NULL;
    for (char *w = strtok_r(text, " ", &rest); w != NULL; w = strtok_r(NULL, " ", &rest)) {
        if (n == PARTS_MAX || (w[0] != '+' && w[0] != '-') || !cidr_read(w + 1, &said[n].is)) {
            return -EINVAL;
        }
        said[n++].by_tunnel = w[0] == '+';
    }
    memcpy(parts + fixed, said, n * sizeof said[0]);
    count = fixed + n;
    int rc = apply();
    /* A device that is off gets its pieces from parts_mend, and a piece that another tunnel has stays that one's. */
    return rc == -ENETDOWN || rc == -EEXIST ? 0 : rc;
}

size_t parts_policies(const struct part **ret)
{
    *ret = parts + fixed;
    return count - fixed;
}

bool parts_mend(void)
{
    bool mended = false;
    for (size_t i = 0; i < held.count; i++) {
        int rc = links_route_in(table(), tun, held.at[i]);
        if (rc == -ENETDOWN && links_up(tun) == 0) {
            rc = links_route_in(table(), tun, held.at[i]);
        }
        mended = mended || rc == 0;
    }
    (void)apply();
    return mended;
}
