#include "net_helper/cidr.h"

#include "net_helper/needs.h"
#include "net_helper/request.h"
#include "wire/dns.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct cidr cidr_private[CIDR_PRIVATE_COUNT] = {
    {0, 8},           {0x0a000000, 8},  {0x64400000, 10}, {0x7f000000, 8}, {0xa9fe0000, 16},
    {0xac100000, 12}, {0xc0a80000, 16}, {0xc6120000, 15}, {0xe0000000, 3}};

bool cidr_read(char *text, struct cidr *ret)
{
    char *slash = strchr(text, '/');
    unsigned len;
    if (slash == NULL) {
        return false;
    }
    *slash = '\0';
    if (!needs_address(text, &ret->base) || !request_number(slash + 1, 32, &len) ||
        (len < 8 && len != 0)) {
        return false;
    }
    ret->len = len;
    return len == 0 ? ret->base == 0 : len == 32 || (ret->base & (0xffffffffu >> len)) == 0;
}

bool cidr_is_within(struct cidr a, struct cidr b)
{
    return a.len >= b.len && (b.len == 0 || ((a.base ^ b.base) >> (32 - b.len)) == 0);
}

bool cidr_is_private(struct cidr n)
{
    for (size_t i = 0; i < CIDR_PRIVATE_COUNT; i++) {
        if (cidr_is_within(n, cidr_private[i])) {
            return true;
        }
    }
    return false;
}

size_t cidr_routes(struct cidr within, struct cidr_route *ret, size_t max)
{
    char line[256];
    size_t n = 0;
    FILE *f = fopen("/proc/net/route", "re");
    if (f == NULL) {
        return 0;
    }
    while (n < max && fgets(line, sizeof line, f) != NULL) {
        struct cidr_route *r = &ret[n];
        char base[9], metric[11], mask[9];
        if (sscanf(line, "%15s %8[0-9A-F] %*s %*s %*s %*s %10[0-9] %8[0-9A-F]", r->device, base,
                   metric, mask) == 4) {
            r->metric = (unsigned)strtoul(metric, NULL, 10);
            r->to = (struct cidr){ntohl((uint32_t)strtoul(base, NULL, 16)),
                                  (unsigned)__builtin_popcountl(strtoul(mask, NULL, 16))};
            n += cidr_is_within(r->to, within);
        }
    }
    (void)fclose(f);
    return n;
}

static bool overlaps_any(struct cidr n, const struct cidr *ranges, size_t count)
{
    for (size_t i = 0; n.len != 0 && i < count; i++) {
        if (cidr_is_within(n, ranges[i]) || cidr_is_within(ranges[i], n)) {
            return true;
        }
    }
    return false;
}

bool cidr_is_reserved(struct cidr n)
{
    static const struct cidr reserved[] = {
        {0, 8}, {0x7f000000, 8}, {0xa9fe0000, 16}, INNER, {0xe0000000, 3}};
    return overlaps_any(n, reserved, sizeof reserved / sizeof reserved[0]);
}

static bool line_allows(struct cidr line, struct cidr n)
{
    return line.len == 0 ? !overlaps_any(n, cidr_private, CIDR_PRIVATE_COUNT)
                         : cidr_is_within(n, line);
}

/* Whether ALLOWED is absent, or `allows` accepts the first word of one of its lines. */
static bool is_listed(bool (*allows)(char *word, const void *wanted), const void *wanted)
{
    static const char mark[] = "\xef\xbb\xbf"; /* as editors of Windows begin a file */
    char *line = NULL, *rest;
    size_t room = 0;
    FILE *f = fopen(ALLOWED, "re");
    if (f == NULL) {
        return errno == ENOENT;
    }
    bool listed = false;
    while (getline(&line, &room, f) > 0) {
        char *word = line + (strncmp(line, mark, 3) == 0 ? 3 : 0);
        word = strtok_r(word, " \t\r\n", &rest); /* a comment may follow */
        listed = listed || (word != NULL && allows(word, wanted));
    }
    free(line);
    (void)fclose(f);
    return listed;
}

static bool allows_network(char *word, const void *network)
{
    struct cidr one;
    return cidr_read(word, &one) && line_allows(one, *(const struct cidr *)network);
}

bool cidr_may_touch(struct cidr n)
{
    return !cidr_is_reserved(n) && is_listed(allows_network, &n);
}

static bool allows_network6(char *word, const void *prefix)
{
    struct ip6_prefix line;
    return ip6_prefix_parse(word, &line) &&
           ip6_prefix_is_within(prefix, line.length == 0 ? &ip6_internet : &line);
}

bool cidr_may_touch6(const struct ip6_prefix *prefix)
{
    return !ip6_prefix_is_reserved(prefix) && is_listed(allows_network6, prefix);
}

static bool allows_domain(char *word, const void *domain)
{
    char *last = word + strlen(word) - 1;
    if (last > word && *last == '.') {
        *last = '\0';
    }
    return strcmp(word, "0.0.0.0/0") == 0 || dns_name_has_suffix(domain, word);
}

bool cidr_may_divert_domain(const char *domain)
{
    return is_listed(allows_domain, domain);
}
