#include "agent/address.h"
#include "vpn/addr_own.h"
#include "vpn/nat64.h"

static bool on_this_host(const struct addr *to)
{
    struct addr own;
    return addr_is_loopback(to) || (addr_own(to, 0, &own) == 0 && addr_same_host(&own, to));
}

static uint16_t port_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    return colon == NULL ? 0 : (uint16_t)strtol(colon + 1, NULL, 10);
}

/* Behind NAT64, an IPv4 address of this host belongs to a local network, such as a container bridge. */
static int own_address_toward(const struct addr *toward, uint16_t port, struct addr *ret)
{
    struct addr remote;
    CHECK(addr_parse("192.0.0.170:9", &remote, NULL) == 0);
    remote = nat64_destination(toward != NULL ? toward : &remote, NAT64_OWN);
    return addr_own(remote.ss.ss_family == AF_INET6 ? &remote : toward, port, ret);
}

/* With the very option to give, when this host has an address for it. */
static int refuse(const char *address, const struct addr *toward, const char *why,
                  const char *option, struct errmsg *em)
{
    struct addr own;
    char text[ADDR_TEXT_MAX] = "HOST:PORT";
    uint16_t port = port_of(address);
    if (port != 0 && own_address_toward(toward, port, &own) == 0 && !addr_is_loopback(&own)) {
        addr_format(&own, text);
    }
    return errmsg_set(em, -ERR_INVALID,
                      "%s: specify the address at which other nodes can reach this host with %s %s",
                      why, option, text);
}

int address_check(const char *advertise, struct errmsg *em)
{
    if (strcmp(advertise, ADDRESS_NONE) == 0) {
        return 0;
    }
    enum addr_use use = ADDR_USE_DIAL;
    struct errmsg why = ERRMSG_INIT;
    int rc = addr_judge(advertise, &use, &why);
    if (rc == 0 && use == ADDR_USE_LISTEN) {
        rc = errmsg_set(&why, -ERR_INVALID,
                        "\"%s\" is a wildcard address, which other nodes cannot connect to",
                        advertise);
    }
    return rc == 0 ? 0 : refuse(advertise, NULL, why.text, "--advertise", em);
}

int address_of(const char *advertise, const struct addr *toward, char ret[ADDRESS_MAX_BYTES + 1],
               struct errmsg *em)
{
    enum addr_use use;
    struct errmsg why = ERRMSG_INIT;
    struct addr own;
    char text[ADDR_TEXT_MAX];
    if (strcmp(advertise, ADDRESS_NONE) == 0) {
        ret[0] = '\0';
        return 0;
    }
    if (addr_judge(advertise, &use, &why) != 0) {
        return refuse(advertise, toward, why.text, "--advertise", em);
    }
    if (use != ADDR_USE_LISTEN) {
        (void)snprintf(ret, ADDRESS_MAX_BYTES + 1, "%s", advertise);
        return 0;
    }
    if (own_address_toward(toward, port_of(advertise), &own) != 0) {
        (void)refuse(advertise, toward, "this host has no address that other nodes can connect to",
                     "--advertise", em);
        return -ERR_UNREACHABLE;
    }
    addr_format(&own, text);
    (void)snprintf(ret, ADDRESS_MAX_BYTES + 1, "%s", text);
    return 0;
}

int address_find(struct member *m, const struct addr *toward, struct errmsg *em)
{
    return address_of(m->advertise, toward, m->address, em);
}

bool address_misleads(const struct member *m, const struct addr *to)
{
    enum addr_use use;
    return addr_judge(m->address, &use, NULL) == 0 && use == ADDR_USE_SELF && !on_this_host(to);
}

int address_find_for(struct member *m, const char *authorities, struct errmsg *em)
{
    char one[HOSTPORT_MAX + 1];
    struct addr to;
    bool known = false;
    enum addr_use use;
    bool given = addr_judge(m->advertise, &use, NULL) == 0 && use == ADDR_USE_DIAL;
    for (const char *p = authorities; !given && !known && *p != '\0'; p += *p == ',') {
        size_t n = strcspn(p, ",");
        (void)snprintf(one, sizeof one, "%.*s", (int)n, p);
        known = n > 0 && addr_resolve(one, &to, NULL) == 0;
        p += n;
    }
    nat64_await();
    int rc = address_find(m, known ? &to : NULL, em);
    if (rc == -ERR_UNREACHABLE &&
        known) { /* Behind a proxy, a host needs no route to the authority. */
        rc = address_find(m, NULL, em);
    }
    if (rc == 0 && known && address_misleads(m, &to)) {
        char why[2 * HOSTPORT_MAX + 80];
        (void)snprintf(why, sizeof why,
                       "%s is a loopback address, but the authority at %s is on another host",
                       m->address, one);
        /* A socket on loopback reaches nobody elsewhere either. */
        struct addr listen;
        bool bound = addr_parse(m->listen, &listen, NULL) == 0 && addr_is_loopback(&listen);
        rc = refuse(m->listen, &to, why, bound ? "--listen" : "--advertise", em);
    }
    return rc;
}
