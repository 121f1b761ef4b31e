#include "vpn/addr_own.h"

#include "base/os/host.h"
#include "base/os/socket.h"
#include "vpn/around.h"

#include <limits.h>

/* Connecting a UDP socket looks up the route and sends nothing. */
static int own_towards(const struct addr *to, bool around, struct addr *ret)
{
    struct addr own = {.len = sizeof own.ss};
    int fd = os_socket(to->ss.ss_family, SOCK_DGRAM, 0);
    if (fd < 0) {
        return -ERR_UNREACHABLE;
    }
    if (OS_HAS_TUN && around) {
        around_tunnels(fd, to); /* peers cannot reach an address inside a tunnel */
    }
    bool known = os_connect(fd, &to->ss, to->len) == 0 &&
                 os_getsockname(fd, &own.ss, &own.len) == 0;
    os_socket_close(fd);
    if (known) {
        *ret = own;
    }
    return known ? 0 : -ERR_UNREACHABLE;
}

/* The interface of the default route (proc(5), /proc/net/route), "" when there is none or this is not Linux. */
static void default_interface(char ret[INTERFACE_NAME_MAX])
{
    char line[256], name[INTERFACE_NAME_MAX], to[9], number[12], mask[9];
    unsigned best = UINT_MAX;
    FILE *f = OS_HAS_TUN ? fopen("/proc/net/route", "re") : NULL;
    ret[0] = '\0';
    while (f != NULL && fgets(line, sizeof line, f) != NULL) {
        if (sscanf(line, "%15s %8s %*s %*s %*s %*s %11s %8s", name, to, number, mask) != 4) {
            continue;
        }
        const unsigned metric = (unsigned)strtoul(number, NULL, 10);
        if (strcmp(to, "00000000") == 0 && strcmp(mask, "00000000") == 0 && metric < best) {
            best = metric;
            memcpy(ret, name, INTERFACE_NAME_MAX);
        }
    }
    if (f != NULL) {
        (void)fclose(f);
    }
}

/* How likely others reach this host at this address; 0: they cannot. */
static int rank(const struct interface_address *i, const char *main_interface)
{
    if (!i->external) {
        return 0;
    }
    if (i->ss.ss_family == AF_INET) {
        return strcmp(i->name, main_interface) == 0 ? 3 : 2;
    }
    return !IN6_IS_ADDR_LINKLOCAL(&((const struct sockaddr_in6 *)&i->ss)->sin6_addr);
}

static int own_for_most(struct addr *ret)
{
    char main_interface[INTERFACE_NAME_MAX];
    struct interface_address *list;
    const size_t count = os_interface_addresses(&list);
    int best = 0;
    default_interface(main_interface);
    for (size_t i = 0; i < count; i++) {
        int r = rank(&list[i], main_interface);
        if (r > best) {
            best = r;
            *ret = (struct addr){.ss = list[i].ss, .len = list[i].len};
        }
    }
    free(list);
    return best > 0 ? 0 : -ERR_UNREACHABLE;
}

int addr_source(const struct addr *to, struct addr *ret)
{
    return own_towards(to, false, ret);
}

int addr_own(const struct addr *to, uint16_t port, struct addr *ret)
{
    struct addr own;
    int rc = to != NULL ? own_towards(to, true, &own) : own_for_most(&own);
    if (rc == 0) {
        addr_set_port(&own, port);
        *ret = own;
    }
    return rc;
}
