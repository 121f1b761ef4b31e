#include "net_helper/cidr.h"

#include "net_helper/needs.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool cidr_read(char *text, struct cidr *ret)
{
    char *slash = strchr(text, '/');
    char *end = NULL;
    if (slash == NULL) {
        return false;
    }
    *slash = '\0';
    unsigned long len = strtoul(slash + 1, &end, 10);
    if (!needs_address(text, &ret->base) || end == slash + 1 || *end != '\0' ||
        (len < 8 && len != 0) || len > 32) {
        return false;
    }
    ret->len = (unsigned)len;
    return len == 0 ? ret->base == 0 : len == 32 || (ret->base & (0xffffffffu >> len)) == 0;
}

bool cidr_is_within(struct cidr a, struct cidr b)
{
    return a.len >= b.len && (b.len == 0 || ((a.base ^ b.base) >> (32 - b.len)) == 0);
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

bool cidr_may_touch(struct cidr n)
{
    /* This host, link-local, what goes to people in their tunnels, multicast and beyond: never. */
    static const struct cidr never[] = {
        {0, 8}, {0x7f000000, 8}, {0xa9fe0000, 16}, INNER, {0xe0000000, 8}};
    static const char mark[] = "\xef\xbb\xbf"; /* as editors of Windows begin a file */
    char *line = NULL, *rest;
    size_t room = 0;
    bool may = true;
    for (size_t i = 0; n.len != 0 && i < sizeof never / sizeof never[0]; i++) {
        may = may && !cidr_is_within(n, never[i]) && !cidr_is_within(never[i], n);
    }
    may = may && n.base < 0xe0000000u;
    FILE *f = fopen(ALLOWED, "re");
    if (f == NULL) {
        return may && errno == ENOENT;
    }
    bool listed = false;
    while (getline(&line, &room, f) > 0) {
        struct cidr one;
        char *word = line + (strncmp(line, mark, 3) == 0 ? 3 : 0);
        word = strtok_r(word, " \t\r\n", &rest); /* a comment may follow */
        listed = listed || (word != NULL && cidr_read(word, &one) && cidr_is_within(n, one));
    }
    free(line);
    (void)fclose(f);
    return may && listed;
}
