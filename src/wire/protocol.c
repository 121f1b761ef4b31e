#include "wire/protocol.h"

#include "base/os/socket.h"
#include "base/text.h"

static const struct {
    const char *name;
    uint16_t port;
} ports[] = {
    {"ssh", 22},          {"rdp", 3389},           {"vnc", 5900},
    {"http", 80},         {"https", 443},          {"postgres", 5432},
    {"postgresql", 5432}, {"mysql", 3306},         {"mariadb", 3306},
    {"redis", 6379},      {"mongodb", 27017},      {"mssql", 1433},
    {"oracle", 1521},     {"ldap", 389},           {"ldaps", 636},
    {"smtp", 25},         {"imap", 143},           {"smb", 445},
    {"amqp", 5672},       {"mqtt", 1883},          {"kubernetes", 6443},
    {"prometheus", 9090}, {"grafana", 3000},       {"telnet", 23},
    {"winrm", 5985},      {"elasticsearch", 9200},
};

static bool is_one_of(struct blob protocol, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (blob_equal(protocol, blob_str(names[i]))) {
            return true;
        }
    }
    return false;
}

uint16_t protocol_port(struct blob protocol)
{
    for (size_t i = 0; i < ARRAY_SIZE(ports); i++) {
        if (blob_equal(protocol, blob_str(ports[i].name))) {
            return ports[i].port;
        }
    }
    return 0;
}

bool protocol_is_page(struct blob protocol)
{
    static const char *const pages[] = {"http", "prometheus", "grafana", "elasticsearch"};
    return is_one_of(protocol, pages, ARRAY_SIZE(pages));
}

enum protocol_family protocol_family(struct blob protocol)
{
    static const char *const postgres[] = {"postgres", "postgresql"};
    static const char *const mysql[] = {"mysql", "mariadb"};
    if (is_one_of(protocol, postgres, ARRAY_SIZE(postgres))) {
        return FAMILY_POSTGRES;
    }
    if (is_one_of(protocol, mysql, ARRAY_SIZE(mysql))) {
        return FAMILY_MYSQL;
    }
    return blob_equal(protocol, blob_str("kubernetes")) ? FAMILY_KUBERNETES : FAMILY_OTHER;
}

bool protocol_is_database(struct blob protocol)
{
    static const char *const without_roles[] = {"redis", "mongodb", "mssql", "oracle",
                                                "elasticsearch"};
    const enum protocol_family family = protocol_family(protocol);
    return family == FAMILY_POSTGRES || family == FAMILY_MYSQL ||
           is_one_of(protocol, without_roles, ARRAY_SIZE(without_roles));
}

bool protocol_is_same(struct blob a, struct blob b)
{
    static const char *const subnet[] = {"network", "subnet"};
    const enum protocol_family family = protocol_family(a);
    if (family != FAMILY_OTHER) {
        return family == protocol_family(b);
    }
    return blob_equal(a, b) ||
           (is_one_of(a, subnet, ARRAY_SIZE(subnet)) && is_one_of(b, subnet, ARRAY_SIZE(subnet)));
}

int protocol_judge(struct blob protocol, struct errmsg *em)
{
    static const char *const datagrams[] = {"udp",  "quic", "http3", "dtls", "ntp",       "snmp",
                                            "tftp", "dhcp", "rtp",   "mosh", "wireguard", "icmp"};
    if (blob_equal(protocol, blob_str("network"))) {
        return errmsg_set(em, -ERR_INVALID,
                          "a subnet cannot be created as a resource: use `rap subnet create`");
    }
    if (!is_one_of(protocol, datagrams, ARRAY_SIZE(datagrams))) {
        return 0;
    }
    return errmsg_set(
        em, -ERR_INVALID,
        "protocol %.*s uses datagrams, but resources support only TCP: use ssh, postgres, http or "
        "another TCP protocol, or a custom protocol name with --target HOST:PORT",
        (int)protocol.len, (const char *)protocol.data);
}

/* Splits HOST, HOST:PORT, [IPV6], [IPV6]:PORT or IPV6. Returns the rest behind the host, which is empty or ":PORT" if the target is
 * valid. */
static struct blob split_target(struct blob target, struct blob *ret_host)
{
    const uint8_t *end = target.data + target.len;
    const uint8_t *bracket = target.data[0] == '[' ? memchr(target.data, ']', target.len) : NULL;
    if (bracket != NULL) {
        *ret_host = blob_of(target.data + 1, (size_t)(bracket - target.data) - 1);
        return blob_of(bracket + 1, (size_t)(end - bracket) - 1);
    }
    const uint8_t *colon = memchr(target.data, ':', target.len);
    if (colon == NULL || colon != memrchr(target.data, ':', target.len)) {
        colon = end;
    }
    *ret_host = blob_of(target.data, (size_t)(colon - target.data));
    return blob_of(colon, (size_t)(end - colon));
}

void protocol_target_host(struct blob target, char ret[RESOURCE_REF_MAX_BYTES + 1])
{
    struct blob host = target;
    if (target.len > 0) {
        (void)split_target(target, &host);
    }
    text_copy(ret, RESOURCE_REF_MAX_BYTES + 1, host.len == 0 ? blob_str("localhost") : host);
}

static int judge_host_and_port(struct blob target, struct errmsg *em)
{
    char host[RESOURCE_REF_MAX_BYTES + 1];
    struct in6_addr ip;
    struct blob name;
    const struct blob rest = split_target(target, &name);
    protocol_target_host(target, host);
    if (strchr(host, ':') != NULL) {
        host[strcspn(host, "%")] = '\0'; /* the zone of an IPv6 address */
    }
    if (!text_is_host(host, strlen(host)) && inet_pton(AF_INET6, host, &ip) != 1) {
        return errmsg_set(
            em, -ERR_INVALID,
            "the target must be HOST:PORT, but \"%.100s\" is not a host name or an IP "
            "address",
            host);
    }
    size_t digits = 0;
    while (digits + 1 < rest.len && rest.data[digits + 1] >= '0' && rest.data[digits + 1] <= '9') {
        digits++;
    }
    if (rest.len > 0 && (rest.data[0] != ':' || digits + 1 != rest.len || digits > 5 ||
                         protocol_service_port(blob_str(""), target) == 0)) {
        return errmsg_set(em, -ERR_INVALID,
                          "the target must be HOST:PORT, with a port from 1 to 65535");
    }
    return 0;
}

int protocol_judge_target(struct blob target, struct errmsg *em)
{
    char text[RESOURCE_REF_MAX_BYTES + 1];
    (void)snprintf(text, sizeof text, "%.*s", (int)target.len, (const char *)target.data);
    char *host = strstr(text, "://");
    host = host == NULL ? text : host + 3;
    host[strcspn(host, "/?#")] = '\0';
    char *person = strrchr(host, '@');
    host = person == NULL ? host : person + 1;
    if (target.len > 0 && strspn(text, "0123456789") == target.len) {
        return errmsg_set(em, -ERR_INVALID,
                          "the target must be HOST:PORT: use --target localhost:%s", text);
    }
    if (strlen(text) == target.len && host == text) {
        return target.len == 0 ? 0 : judge_host_and_port(target, em);
    }
    return errmsg_set(
        em, -ERR_INVALID,
        "the target must be HOST:PORT, without a scheme, user or path: use --target %s",
        host[0] == '\0' ? "localhost:8080" : host);
}

/* "HOST" or "HOST:PORT"; 0: no port, or none that could be. */
static uint16_t port_of(struct blob target, size_t host_len, uint16_t otherwise)
{
    char text[8];
    char *end;
    if (host_len == target.len) {
        return otherwise;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)(target.len - host_len - 1),
                   (const char *)target.data + host_len + 1);
    unsigned long port = strtoul(text, &end, 10);
    return *end != '\0' || port > 65535 ? 0 : (uint16_t)port;
}

uint16_t protocol_service_port(struct blob protocol, struct blob target)
{
    size_t colon = target.len, colons = 0;
    for (size_t i = 0; i < target.len; i++) {
        if (target.data[i] == ':') {
            colon = i;
            colons++;
        }
    }
    /* "::1" has colons and no port, "[::1]:22" has one behind its bracket. */
    bool named = colons == 1 || (colons > 1 && colon > 0 && target.data[colon - 1] == ']');
    return port_of(target, named ? colon : target.len, protocol_port(protocol));
}

uint16_t protocol_alias(struct blob protocol, struct blob target, char ret[ALIAS_MAX_BYTES + 1])
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789.-_";
    char host[ALIAS_MAX_BYTES + 1];
    const uint8_t *colon = target.len == 0 ? NULL : memchr(target.data, ':', target.len);
    size_t len = colon == NULL ? target.len : (size_t)(colon - target.data);
    uint16_t port = port_of(target, len, protocol_port(protocol));
    if ((!blob_equal(protocol, blob_str("http")) && !blob_equal(protocol, blob_str("https"))) ||
        len == 0 || len > ALIAS_MAX_BYTES) {
        return 0;
    }
    for (size_t i = 0; i < len; i++) {
        host[i] = text_lower((char)target.data[i]);
    }
    host[len - (host[len - 1] == '.')] = host[len] = '\0';
    const char *dot = strrchr(host, '.');
    if (port == 0 || dot == NULL || strspn(host, letters) != strlen(host) ||
        strcmp(dot, ".localhost") == 0 || strncmp(host, "127.", 4) == 0 ||
        strcmp(host, "0.0.0.0") == 0) {
        return 0;
    }
    memcpy(ret, host, strlen(host) + 1);
    return port;
}
