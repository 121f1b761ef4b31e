#include "admin/cli/vpn/vpn_file.h"

#include "base/os/socket.h"
#include "base/text_file.h"
#include "wire/messages/vpn_msg.h"

#include <strings.h>

#define FILE_MAX 65536

struct reading {
    struct vpn_file *f;
    const char *wanted;
    struct vpn_network asked; /* wanted */
    struct vpn_network found; /* the last one that is in no other */
    struct errmsg *em;
    unsigned peers, networks;
    bool in_peer, has_key, has_address, has_six;
};

static int put(struct reading *r, const char *key, const char *value)
{
    size_t at = strlen(r->f->peer);
    int n = snprintf(r->f->peer + at, sizeof r->f->peer - at, "%s = %s; ", key, value);
    return n < 0 || (size_t)n >= sizeof r->f->peer - at
               ? errmsg_set(r->em, -ERR_TOO_LARGE, "the WireGuard settings are too long")
               : 0;
}

/* "vpn.example.com:51820": looked up here, for nodes ask nobody for names that lead to tunnels. */
static int put_endpoint(struct reading *r, const char *value)
{
    struct vpn_file *f = r->f;
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found = NULL;
    struct in_addr four;
    char text[96];
    const char *colon = strrchr(value, ':');
    if (colon == NULL || value[0] == '[') {
        return errmsg_set(r->em, -ERR_INVALID, "Endpoint must be an IPv4 HOST:PORT, not \"%s\"",
                          value);
    }
    (void)snprintf(f->host, sizeof f->host, "%.*s", (int)(colon - value), value);
    f->is_name = inet_pton(AF_INET, f->host, &four) != 1;
    if (f->is_name) {
        int rv = getaddrinfo(f->host, NULL, &hints, &found);
        if (rv != 0) {
            return errmsg_set(r->em, -ERR_NOT_FOUND, "cannot resolve Endpoint %s: %s", f->host,
                              gai_strerror(rv));
        }
        struct sockaddr_in in;
        memcpy(&in, found->ai_addr, sizeof in);
        four = in.sin_addr;
        freeaddrinfo(found);
    }
    (void)inet_ntop(AF_INET, &four, f->address, sizeof f->address);
    (void)snprintf(text, sizeof text, "%s%.8s", f->address, colon);
    return put(r, "Endpoint", text);
}

static bool has(const struct vpn_network *wide, const struct vpn_network *n)
{
    return (wide->mask & n->mask) == wide->mask && (n->base & wide->mask) == wide->base;
}

/* As `wg` reads it: "10.50.0.1/16" is 10.50.0.0/16, and an address alone is one host. */
static bool read_network(const char *text, struct vpn_network *ret)
{
    char address[INET_ADDRSTRLEN], *end = NULL;
    struct in_addr a;
    const char *slash = strchr(text, '/');
    const size_t n = slash == NULL ? strlen(text) : (size_t)(slash - text);
    const unsigned long len = slash == NULL ? 32 : strtoul(slash + 1, &end, 10);
    if (n >= sizeof address || len > 32 || (slash != NULL && (end == slash + 1 || *end != '\0'))) {
        return false;
    }
    (void)snprintf(address, sizeof address, "%.*s", (int)n, text);
    ret->mask = len == 0 ? 0 : 0xffffffffu << (32 - len);
    if (inet_pton(AF_INET, address, &a) != 1) {
        return false;
    }
    ret->base = ntohl(a.s_addr) & ret->mask;
    return true;
}

/* "10.50.0.0/16, fd00::/8": this network is in one of them. */
static int take_networks(struct reading *r, char *value)
{
    char *rest = NULL;
    struct vpn_network n;
    for (char *one = strtok_r(value, ", \t", &rest); one != NULL;
         one = strtok_r(NULL, ", \t", &rest)) {
        if (strchr(one, ':') != NULL) {
            r->has_six = true;
            continue;
        }
        if (!read_network(one, &n)) {
            return errmsg_set(r->em, -ERR_INVALID, "AllowedIPs contains an invalid network: \"%s\"",
                              one);
        }
        if (r->wanted != NULL) {
            r->networks = r->networks != 0 || has(&n, &r->asked);
        } else if (r->networks == 0 || !has(&r->found, &n)) {
            r->networks += r->networks == 0 || !has(&n, &r->found);
            r->found = n;
        }
    }
    return 0;
}

static void format(struct vpn_network n, char *out, size_t size)
{
    const struct in_addr a = {.s_addr = htonl(n.base)};
    char text[INET_ADDRSTRLEN];
    (void)inet_ntop(AF_INET, &a, text, sizeof text);
    (void)snprintf(out, size, "%s/%d", text, __builtin_popcount(n.mask));
}

/* A single host is reached by the smallest network that there is: the peer still sends from that address alone. */
static int choose(struct reading *r, const char *path)
{
    struct vpn_file *f = r->f;
    const struct vpn_network smallest = {r->found.base & ~3u, ~3u};
    char allowed[VPN_NETWORK_MAX_BYTES + 1];
    if (r->networks != 1 && r->wanted != NULL) {
        return errmsg_set(r->em, -ERR_INVALID, "AllowedIPs in %s does not include %s", path,
                          r->wanted);
    }
    if (r->networks == 0 && r->has_six) {
        return errmsg_set(r->em, -ERR_INVALID,
                          "AllowedIPs in %s has only IPv6 networks, but a subnet behind a "
                          "WireGuard peer supports only IPv4",
                          path);
    }
    if (r->networks != 1 || (r->wanted == NULL && r->found.mask == 0)) {
        return r->networks == 1
                   ? errmsg_set(
                         r->em, -ERR_INVALID,
                         "AllowedIPs in %s covers all addresses: select a subnet with --network",
                         path)
                   : errmsg_set(r->em, -ERR_INVALID,
                                "AllowedIPs in %s has %u networks: select one with --network", path,
                                r->networks);
    }
    if (r->wanted != NULL) {
        (void)snprintf(f->network, sizeof f->network, "%s", r->wanted);
        return put(r, "AllowedIPs", f->network);
    }
    format(r->found, allowed, sizeof allowed);
    format(r->found.mask > ~3u ? smallest : r->found, f->network, sizeof f->network);
    return put(r, "AllowedIPs", allowed);
}

static int take_address(struct reading *r, char *value)
{
    char *rest = NULL;
    for (char *one = strtok_r(value, ", ", &rest); one != NULL; one = strtok_r(NULL, ", ", &rest)) {
        if (strchr(one, ':') == NULL) {
            r->has_address = true;
            return put(r, "Address", one);
        }
    }
    return 0;
}

/* As a comment, for nodes hand these lines to `wg`, which knows no MTU. */
static int put_mtu(struct reading *r, const char *value)
{
    char *end = NULL;
    const unsigned long mtu = strtoul(value, &end, 10);
    if (end == value || *end != '\0' || (mtu != 0 && mtu < 576) || mtu > 65535) {
        return errmsg_set(r->em, -ERR_INVALID, "MTU must be a number from 576 to 65535, not \"%s\"",
                          value);
    }
    return mtu == 0 ? 0 : put(r, "# MTU", value);
}

static int take(struct reading *r, const char *key, char *value)
{
    if (strcasecmp(key, "PrivateKey") == 0) {
        r->has_key = true;
    } else if (strcasecmp(key, "Address") == 0 && !r->has_address) {
        return take_address(r, value);
    } else if (strcasecmp(key, "ListenPort") == 0) {
        return put(r, "ListenPort", value);
    } else if (strcasecmp(key, "MTU") == 0) {
        return put_mtu(r, value);
    } else if (strcasecmp(key, "PublicKey") == 0) {
        return put(r, "PublicKey", value);
    } else if (strcasecmp(key, "PersistentKeepalive") == 0) {
        return put(r, "PersistentKeepalive", value);
    } else if (strcasecmp(key, "Endpoint") == 0) {
        return put_endpoint(r, value);
    } else if (strcasecmp(key, "AllowedIPs") == 0) {
        return take_networks(r, value);
    }
    return 0; /* what is wg-quick's, or secret */
}

static int take_line(struct reading *r, char *line)
{
    line[strcspn(line, "#")] = '\0';
    line += strspn(line, " \t");
    size_t len = strlen(line);
    while (len > 0 && (line[len - 1] == ' ' || line[len - 1] == '\t')) {
        line[--len] = '\0';
    }
    if (line[0] == '[') {
        r->in_peer = strcasecmp(line, "[Peer]") == 0;
        r->peers += r->in_peer;
        size_t at = strlen(r->f->peer);
        (void)snprintf(r->f->peer + at, sizeof r->f->peer - at, "%s; ",
                       r->in_peer ? "[Peer]" : "[Interface]");
        return 0;
    }
    char *value = strchr(line, '=');
    if (value == NULL) {
        return 0;
    }
    line[strcspn(line, " \t=")] = '\0';
    value++;
    return take(r, line, value + strspn(value, " \t"));
}

int vpn_file_read(const char *path, const char *network, struct vpn_file *ret, struct errmsg *em)
{
    struct reading r = {.f = ret, .wanted = network, .em = em};
    struct buf text;
    char *rest = NULL;
    *ret = (struct vpn_file){.peer = ""};
    int rc = network == NULL ? 0 : vpn_network_parse(blob_str(network), &r.asked, em);
    if (rc != 0) {
        return rc;
    }
    rc = text_file_read(path, FILE_MAX, &text, em);
    text.max++;
    buf_add(&text, "", rc == 0); /* read where it is: it has a secret */
    rc = rc != 0 ? rc : text.err;
    for (char *l = rc == 0 ? strtok_r((char *)text.data, "\n", &rest) : NULL; rc == 0 && l != NULL;
         l = strtok_r(NULL, "\n", &rest)) {
        rc = take_line(&r, l);
    }
    if (rc == 0 && (r.peers != 1 || !r.has_key || !r.has_address)) {
        rc = errmsg_set(em, -ERR_INVALID,
                        "%s is not a WireGuard configuration with a PrivateKey, an Address and "
                        "exactly one [Peer]",
                        path);
    }
    rc = rc != 0 ? rc : choose(&r, path);
    buf_wipe(&text);
    return rc;
}
