#include "net_helper/needs.h"

#include "net_helper/links.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define ANYWHERE 0x01000001 /* only looked up */

bool needs_address(const char *text, uint32_t *ret)
{
    struct in_addr a;
    if (inet_pton(AF_INET, text, &a) != 1) {
        return false;
    }
    *ret = ntohl(a.s_addr);
    return true;
}

static bool goes_by(uint32_t address, const char *device)
{
    char by[IF_NAMESIZE];
    return address != 0 && links_way(address, by) == 0 && strcmp(by, device) == 0;
}

uint32_t needs_names(const char *device)
{
    static const char *const files[] = {"/run/systemd/resolve/resolv.conf", "/etc/resolv.conf"};
    char line[256], word[64];
    uint32_t a, found = 0;
    for (size_t i = 0; found == 0 && i < 2; i++) {
        FILE *f = fopen(files[i], "re");
        while (f != NULL && found == 0 && fgets(line, sizeof line, f) != NULL) {
            if (sscanf(line, "nameserver %63s", word) == 1 && needs_address(word, &a) &&
                a >> 24 != 127 && (device == NULL || goes_by(a, device))) {
                found = a;
            }
        }
        if (f != NULL) {
            (void)fclose(f);
        }
    }
    return found;
}

static uint32_t endpoint_of(const char *conf)
{
    const char *at = strstr(conf, "Endpoint = ");
    char text[16];
    uint32_t a = 0;
    return at != NULL && sscanf(at + 11, "%15[0-9.]", text) == 1 && needs_address(text, &a) ? a : 0;
}

bool needs_lost(const char *device, const char *conf, char *ret_why, size_t size)
{
    const struct {
        uint32_t address;
        const char *what;
    } needs[] = {{needs_names(device), "this host's DNS server"},
                 {links_router(ANYWHERE), "this host's default gateway"},
                 {endpoint_of(conf), "the WireGuard peer's endpoint"}};
    for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++) {
        const uint32_t a = needs[i].address;
        if (goes_by(a, device)) {
            (void)snprintf(ret_why, size,
                           "the subnet contains %u.%u.%u.%u, which is %s: choose a smaller subnet "
                           "with --network",
                           a >> 24, a >> 16 & 255, a >> 8 & 255, a & 255, needs[i].what);
            return true;
        }
    }
    return false;
}

int way_into(struct cidr n, uint32_t address, char ret[IF_NAMESIZE], bool *ret_near)
{
    const uint32_t from = n.len == 0     ? 0x01000000 /* only looked up */
                          : address != 0 ? address
                                         : n.base;
    for (uint32_t i = 1;; i++) {
        int rc = links_way(from ^ i, ret);
        /* Else it is an address of this host, or may be a single one that is barred. */
        if (i == 3 || (rc == 0 && strcmp(ret, "lo") != 0)) {
            *ret_near = rc == 0 && n.len != 0 && links_is_near(from ^ i);
            return rc;
        }
    }
}
