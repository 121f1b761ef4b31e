#include "base/net/addr.h"

#include "base/net/interface.h"
#include "base/text.h"

bool addr_split(char *text, char **ret_host, char **ret_port)
{
    char *colon = strrchr(text, ':');
    if (colon == NULL || colon == text || colon[1] == '\0') {
        return false;
    }
    bool six = text[0] == '[' && colon[-1] == ']';
    colon[six ? -1 : 0] = '\0';
    *ret_host = text + six;
    *ret_port = colon + 1;
    return true;
}

static int lookup(const char *text, int flags, struct addr *ret, size_t max, size_t *ret_count,
                  struct errmsg *em)
{
    char host[HOSTPORT_MAX];
    if (strlen(text) >= sizeof host) {
        return errmsg_set(em, -ERR_INVALID, "address is too long");
    }
    (void)snprintf(host, sizeof host, "%s", text);
    char *name, *port;
    /* macOS and Windows would resolve an empty name to this host. */
    if (!addr_split(host, &name, &port) || name[0] == '\0') {
        return errmsg_set(em, -ERR_INVALID, "\"%s\" is not HOST:PORT", text);
    }
    if (name == host && strchr(host, ':') != NULL) {
        return errmsg_set(em, -ERR_INVALID, "\"%s\": write IPv6 as [ADDR]:PORT", text);
    }
    for (const char *p = port; *p != '\0'; p++) {
        if (*p < '0' || *p > '9' || p - port > 4) {
            return errmsg_set(em, -ERR_INVALID, "\"%s\": invalid port", text);
        }
    }
    if (strtol(port, NULL, 10) > 65535) {
        return errmsg_set(em, -ERR_INVALID, "\"%s\": invalid port", text);
    }
    const int failure = (flags & AI_NUMERICHOST) != 0 ? -ERR_INVALID : -ERR_UNREACHABLE;
    if (OS_HAS_TUN && interface_zone_is_absent(name)) {
        return errmsg_set(em, failure, "\"%s\": this host has no such interface", text);
    }
    struct addrinfo hints = {
        .ai_family = AF_UNSPEC, .ai_socktype = SOCK_DGRAM, .ai_flags = flags | AI_NUMERICSERV};
    struct addrinfo *list = NULL;
    int rv = getaddrinfo(name, port, &hints, &list);
    if (rv != 0) {
        return errmsg_set(em, failure, "\"%s\": %s", text, gai_strerror(rv));
    }
    *ret_count = 0;
    for (const struct addrinfo *i = list; i != NULL && *ret_count < max; i = i->ai_next) {
        struct addr *a = &ret[(*ret_count)++];
        *a = (struct addr){.len = (socklen_t)i->ai_addrlen};
        memcpy(&a->ss, i->ai_addr, i->ai_addrlen);
    }
    freeaddrinfo(list);
    return 0;
}

int addr_parse(const char *text, struct addr *ret, struct errmsg *em)
{
    size_t n;
    return lookup(text, AI_NUMERICHOST, ret, 1, &n, em);
}

int addr_resolve(const char *text, struct addr *ret, struct errmsg *em)
{
    size_t n;
    return lookup(text, 0, ret, 1, &n, em);
}

int addr_resolve_all(const char *text, struct addr ret[ADDR_RESOLVE_MAX], size_t *ret_count,
                     struct errmsg *em)
{
    return lookup(text, 0, ret, ADDR_RESOLVE_MAX, ret_count, em);
}

void addr_format_ip(const struct addr *a, char out[ADDR_TEXT_MAX])
{
    uint32_t v4;
    if (addr_ipv4(a, &v4)) {
        (void)snprintf(out, ADDR_TEXT_MAX, "%u.%u.%u.%u", v4 >> 24, v4 >> 16 & 255, v4 >> 8 & 255,
                       v4 & 255);
    } else if (getnameinfo((const struct sockaddr *)&a->ss, a->len, out, ADDR_TEXT_MAX, NULL, 0,
                           NI_NUMERICHOST) != 0) {
        out[0] = '\0';
    }
}

void addr_format(const struct addr *a, char out[ADDR_TEXT_MAX])
{
    char host[48];
    char port[8];
    int rv = getnameinfo((const struct sockaddr *)&a->ss, a->len, host, sizeof host, port,
                         sizeof port, NI_NUMERICHOST | NI_NUMERICSERV);
    if (rv != 0) {
        (void)snprintf(out, ADDR_TEXT_MAX, "?");
    } else if (a->ss.ss_family == AF_INET6) {
        (void)snprintf(out, ADDR_TEXT_MAX, "[%s]:%s", host, port);
    } else {
        (void)snprintf(out, ADDR_TEXT_MAX, "%s:%s", host, port);
    }
}

bool addr_equal(const struct addr *a, const struct addr *b)
{
    if (a->ss.ss_family != b->ss.ss_family) {
        return false;
    }
    if (a->ss.ss_family == AF_INET) {
        const struct sockaddr_in *x = (const struct sockaddr_in *)&a->ss;
        const struct sockaddr_in *y = (const struct sockaddr_in *)&b->ss;
        return x->sin_port == y->sin_port && x->sin_addr.s_addr == y->sin_addr.s_addr;
    }
    if (a->ss.ss_family == AF_INET6) {
        const struct sockaddr_in6 *x = (const struct sockaddr_in6 *)&a->ss;
        const struct sockaddr_in6 *y = (const struct sockaddr_in6 *)&b->ss;
        return x->sin6_port == y->sin6_port &&
               memcmp(&x->sin6_addr, &y->sin6_addr, sizeof x->sin6_addr) == 0;
    }
    return false;
}

void addr_set_port(struct addr *a, uint16_t port)
{
    if (a->ss.ss_family == AF_INET6) {
        ((struct sockaddr_in6 *)&a->ss)->sin6_port = htons(port);
    } else {
        ((struct sockaddr_in *)&a->ss)->sin_port = htons(port);
    }
}

bool addr_same_host(const struct addr *a, const struct addr *b)
{
    struct addr x = *a;
    addr_set_port(&x, addr_port(b));
    return addr_equal(&x, b);
}

bool addr_ipv4(const struct addr *a, uint32_t *ret)
{
    const struct in6_addr *six = &((const struct sockaddr_in6 *)&a->ss)->sin6_addr;
    if (a->ss.ss_family == AF_INET) {
        *ret = ntohl(((const struct sockaddr_in *)&a->ss)->sin_addr.s_addr);
        return true;
    }
    if (a->ss.ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(six)) {
        memcpy(ret, six->s6_addr + 12, sizeof *ret);
        *ret = ntohl(*ret);
        return true;
    }
    return false;
}

int addr_crowd(const struct addr *a)
{
    uint32_t v4;
    if (addr_ipv4(a, &v4)) {
        return (int)v4;
    }
    /* Whoever has one address of a /64 has all of them. */
    const uint8_t *six = ((const struct sockaddr_in6 *)&a->ss)->sin6_addr.s6_addr;
    uint32_t half[2];
    memcpy(half, six, sizeof half);
    return (int)(half[0] * 31 + half[1]);
}

bool addr_is_loopback(const struct addr *a)
{
    uint32_t four;
    return addr_ipv4(a, &four)
               ? four >> 24 == 127
               : a->ss.ss_family == AF_INET6 &&
                     IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)&a->ss)->sin6_addr);
}

static int judge_numeric(const char *text, const struct addr *a, enum addr_use *ret,
                         struct errmsg *em)
{
    const struct in6_addr *six = &((const struct sockaddr_in6 *)&a->ss)->sin6_addr;
    uint32_t four = 0;
    bool is_four = addr_ipv4(a, &four);
    if (is_four ? four == 0 : IN6_IS_ADDR_UNSPECIFIED(six)) {
        *ret = ADDR_USE_LISTEN;
    } else if (is_four ? four >> 24 == 0 || four >= 0xe0000000 : IN6_IS_ADDR_MULTICAST(six)) {
        return errmsg_set(em, -ERR_INVALID, "\"%s\" is not the address of a single host", text);
    } else if (!is_four && IN6_IS_ADDR_LINKLOCAL(six)) {
        return errmsg_set(
            em, -ERR_INVALID,
            "\"%s\" is a link-local address: other hosts need an address with a wider scope", text);
    } else {
        *ret = addr_is_loopback(a) ? ADDR_USE_SELF : ADDR_USE_DIAL;
    }
    return 0;
}

/* "localhost" and what is below it are loopback whatever a resolver says (RFC 6761 section 6.3). */
static bool is_localhost(const char *host, size_t len)
{
    static const char name[] = "localhost";
    const size_t n = sizeof name - 1;
    len -= len > 0 && host[len - 1] == '.';
    return len >= n && strncasecmp(host + len - n, name, n) == 0 &&
           (len == n || host[len - n - 1] == '.');
}

static int judge_name(const char *text, size_t len, enum addr_use *ret, struct errmsg *em)
{
    const char *end = text + len - (len > 1 && text[len - 1] == '.');
    const char *last = end;
    while (last > text && last[-1] != '.') {
        last--;
    }
    /* No name ends in a number (RFC 3696 section 2): this is an address with a slip in it. */
    if (!text_is_host(text, len) || strspn(last, "0123456789") == (size_t)(end - last)) {
        return errmsg_set(em, -ERR_INVALID, "\"%.*s\" is neither an IP address nor a host name",
                          (int)len, text);
    }
    *ret = is_localhost(text, len) ? ADDR_USE_SELF : ADDR_USE_DIAL;
    return 0;
}

int addr_judge(const char *text, enum addr_use *ret, struct errmsg *em)
{
    struct addr a;
    struct errmsg why = ERRMSG_INIT;
    const char *colon = strrchr(text, ':');
    if (strstr(text, "://") != NULL || strchr(text, '/') != NULL) {
        return errmsg_set(em, -ERR_INVALID, "\"%.200s\" is a URL: expected HOST:PORT", text);
    }
    if (colon == NULL || colon == text || colon[1] == '\0' || strlen(text) >= HOSTPORT_MAX) {
        return errmsg_set(em, -ERR_INVALID, "\"%.200s\" is not HOST:PORT", text);
    }
    if (colon[strspn(colon + 1, "0") + 1] == '\0') {
        return errmsg_set(em, -ERR_INVALID, "\"%s\": cannot connect to port 0", text);
    }
    if (addr_parse(text, &a, &why) == 0) {
        return judge_numeric(text, &a, ret, em);
    }
    size_t host = (size_t)(colon - text);
    size_t digits = strspn(colon + 1, "0123456789");
    if (memchr(text, ':', host) != NULL || text[0] == '[' || colon[1 + digits] != '\0' ||
        digits > 5 || strtol(colon + 1, NULL, 10) > 65535) {
        return errmsg_set(em, -ERR_INVALID, "%s", why.text);
    }
    return judge_name(text, host, ret, em);
}

uint16_t addr_port(const struct addr *a)
{
    return ntohs(a->ss.ss_family == AF_INET6 ? ((const struct sockaddr_in6 *)&a->ss)->sin6_port
                                             : ((const struct sockaddr_in *)&a->ss)->sin_port);
}
