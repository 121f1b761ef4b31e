#include "authority/mirror/pg_hosts.h"

#include <netdb.h>
#include <uv.h>

static size_t elements(const char *list)
{
    size_t n = 1;
    for (; *list != '\0'; list++) {
        n += *list == ',';
    }
    return n;
}

/* Takes the first element off a list; false: it does not fit. */
static bool take(const char **list, char *out, size_t size)
{
    size_t len = strcspn(*list, ",");
    if (len >= size) {
        return false;
    }
    memcpy(out, *list, len);
    out[len] = '\0';
    *list += len + ((*list)[len] == ',');
    return true;
}

int pg_hosts_split(const char *host, const char *hostaddr, const char *port, struct pg_hosts *ret,
                   struct errmsg *em)
{
    const char *names = host == NULL ? "" : host;
    const char *addresses = hostaddr == NULL ? "" : hostaddr;
    const char *ports = port == NULL ? "" : port;
    size_t count = elements(addresses[0] != '\0' ? addresses : names);
    bool one_port = elements(ports) == 1;
    if (count > PG_HOSTS_MAX) {
        return errmsg_set(em, -ERR_INVALID, "a connection string can list at most %d hosts",
                          PG_HOSTS_MAX);
    }
    if (names[0] != '\0' && elements(names) != count) {
        return errmsg_set(em, -ERR_INVALID,
                          "the connection string has %zu host names but %zu addresses; specify "
                          "both for each host",
                          elements(names), count);
    }
    if (!one_port && elements(ports) != count) {
        return errmsg_set(em, -ERR_INVALID,
                          "the connection string has %zu ports for %zu hosts; specify one port for "
                          "all hosts, or one per host",
                          elements(ports), count);
    }
    for (size_t i = 0; i < count; i++) {
        struct pg_place p = {.host = ""};
        const char *all = port == NULL ? "" : port;
        if (!take(&names, p.host, sizeof p.host) ||
            !take(&addresses, p.address, sizeof p.address) ||
            !take(one_port ? &all : &ports, p.port, sizeof p.port)) {
            return errmsg_set(em, -ERR_INVALID,
                              "a host name, address or port in the connection string is too long");
        }
        ret->list[i] = p;
    }
    ret->count = count;
    return 0;
}

bool pg_place_is_name(const struct pg_place *p)
{
    struct in6_addr a;
    return p->address[0] == '\0' && p->host[0] != '/' && p->host[0] != '@' && p->host[0] != '\0' &&
           uv_inet_pton(AF_INET, p->host, &a) != 0 && uv_inet_pton(AF_INET6, p->host, &a) != 0;
}

void pg_hosts_add(struct pg_hosts *h, const struct pg_place *p, const char *address)
{
    if (h->count < ARRAY_SIZE(h->list)) {
        struct pg_place *to = &h->list[h->count++];
        *to = *p;
        if (address != NULL) {
            (void)snprintf(to->address, sizeof to->address, "%s", address);
        }
    }
}

static bool address_text(const struct addrinfo *ai, char *out, size_t size)
{
    if (ai->ai_family == AF_INET) {
        return uv_ip4_name((struct sockaddr_in *)(void *)ai->ai_addr, out, size) == 0;
    }
    return ai->ai_family == AF_INET6 &&
           uv_ip6_name((struct sockaddr_in6 *)(void *)ai->ai_addr, out, size) == 0;
}

void pg_hosts_add_found(struct pg_hosts *h, const struct pg_place *p, const struct addrinfo *list)
{
    char text[64];
    for (size_t count = 0; list != NULL && count < PG_ADDRESSES_MAX; list = list->ai_next) {
        if (address_text(list, text, sizeof text)) {
            pg_hosts_add(h, p, text);
            count++;
        }
    }
}

void pg_hosts_join(const struct pg_hosts *h, size_t first, struct pg_lists *ret)
{
    buf_init(&ret->hosts, PG_PLACES_TEXT * 8);
    buf_init(&ret->addresses, PG_PLACES_TEXT * 2);
    buf_init(&ret->ports, PG_PLACES_TEXT);
    ret->has_addresses = ret->has_ports = false;
    for (size_t i = 0; i < h->count; i++) {
        const struct pg_place *p = &h->list[(first + i) % h->count];
        const char *comma = i == 0 ? "" : ",";
        buf_addf(&ret->hosts, "%s%s", comma, p->host);
        buf_addf(&ret->addresses, "%s%s", comma, p->address);
        buf_addf(&ret->ports, "%s%s", comma, p->port);
        ret->has_addresses |= p->address[0] != '\0';
        ret->has_ports |= p->port[0] != '\0';
    }
}

void pg_lists_fini(struct pg_lists *l)
{
    buf_fini(&l->hosts);
    buf_fini(&l->addresses);
    buf_fini(&l->ports);
}
