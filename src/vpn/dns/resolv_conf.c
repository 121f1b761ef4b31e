#include "vpn/dns/resolv_conf.h"

#include "base/net/interface.h"
#include "base/file.h"

#include <arpa/inet.h>
#include <strings.h>

#define FILE_MAX_BYTES (64u << 10)
#define LINE_MAX_BYTES 2048
#define SPACE " \t\r"
#define RESOLVED_FOLDER "/run/systemd/resolve/"
#define RESOLVED_STUB 0x7f000035u /* 127.0.0.53 */

static void add_server(struct dns_servers *list, const struct addr *server)
{
    for (size_t i = 0; i < list->count; i++) {
        if (addr_equal(&list->at[i], server)) {
            return;
        }
    }
    if (list->count < DNS_SERVERS_MAX) {
        list->at[list->count++] = *server;
    }
}

void dns_servers_add_ipv4(struct dns_servers *list, uint32_t address)
{
    const struct sockaddr_in in = {
        .sin_family = AF_INET, .sin_port = htons(DNS_PORT), .sin_addr = {htonl(address)}};
    struct addr server = {.len = sizeof in};
    memcpy(&server.ss, &in, sizeof in);
    add_server(list, &server);
}

static void add_nameserver(struct dns_servers *list, char *word)
{
    struct in_addr ipv4;
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(DNS_PORT)};
    char *scope = strchr(word, '%');
    if (scope != NULL) {
        *scope++ = '\0';
        in6.sin6_scope_id = interface_index(scope);
        if (in6.sin6_scope_id == 0) {
            in6.sin6_scope_id = (uint32_t)strtoul(scope, NULL, 10);
        }
    }
    if (inet_pton(AF_INET, word, &ipv4) == 1) {
        dns_servers_add_ipv4(list, ntohl(ipv4.s_addr));
    } else if (inet_pton(AF_INET6, word, &in6.sin6_addr) == 1) {
        struct addr server = {.len = sizeof in6};
        memcpy(&server.ss, &in6, sizeof in6);
        add_server(list, &server);
    }
}

static void parse_line(char *line, struct resolv_conf *conf)
{
    char *rest = NULL;
    const char *keyword = strtok_r(line, SPACE, &rest);
    char *word = keyword == NULL ? NULL : strtok_r(NULL, SPACE, &rest);
    if (word == NULL) {
        return;
    }
    if (strcmp(keyword, "nameserver") == 0) {
        add_nameserver(&conf->servers, word);
    } else if (strcmp(keyword, "search") == 0 || strcmp(keyword, "domain") == 0) {
        conf->search_count = 0; /* the last of these lines applies */
        for (; word != NULL && conf->search_count < RESOLV_CONF_SEARCH_MAX;
             word = strtok_r(NULL, SPACE, &rest)) {
            (void)snprintf(conf->search[conf->search_count++], sizeof conf->search[0], "%s", word);
        }
    } else if (strcmp(keyword, "options") == 0) {
        for (; word != NULL; word = strtok_r(NULL, SPACE, &rest)) {
            conf->use_vc = conf->use_vc || strcmp(word, "use-vc") == 0;
        }
    }
}

void resolv_conf_parse(const char *text, struct resolv_conf *ret)
{
    *ret = (struct resolv_conf){.search_count = 0};
    while (*text != '\0') {
        char line[LINE_MAX_BYTES];
        const size_t len = strcspn(text, "#;\n");
        if (len < sizeof line) {
            memcpy(line, text, len);
            line[len] = '\0';
            parse_line(line, ret);
        }
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
}

static void read_file(const char *path, struct resolv_conf *ret)
{
    AUTO_BUF(text, FILE_MAX_BYTES);
    resolv_conf_parse(file_read(path, &text, NULL) == 0 ? buf_cstr(&text) : "", ret);
}

void resolv_conf_read(struct resolv_conf *ret)
{
    read_file("/etc/resolv.conf", ret);
    const struct dns_servers listed = ret->servers;
    ret->servers.count = 0;
    for (size_t i = 0; i < listed.count; i++) {
        struct resolv_conf resolved = {.search_count = 0};
        uint32_t ipv4;
        if (addr_ipv4(&listed.at[i], &ipv4) && ipv4 == RESOLVED_STUB) {
            read_file(RESOLVED_FOLDER "resolv.conf", &resolved);
        }
        if (resolved.servers.count == 0) {
            add_server(&ret->servers, &listed.at[i]);
        }
        for (size_t k = 0; k < resolved.servers.count; k++) {
            add_server(&ret->servers, &resolved.servers.at[k]);
        }
    }
    if (ret->servers.count == 0) {
        dns_servers_add_ipv4(&ret->servers, INADDR_LOOPBACK);
    }
}

bool resolv_conf_is_from_resolved(void)
{
    char *path = realpath("/etc/resolv.conf", NULL);
    const bool found = path != NULL && strncmp(path, RESOLVED_FOLDER, strlen(RESOLVED_FOLDER)) == 0;
    free(path);
    return found;
}

/* "Global: a.example", then "Link 2 (eth0): lan ~b.example". A long list continues on the next line. */
bool resolved_searches_outside_tunnels(const char *output, const char *domain)
{
    bool tunnel = false;
    while (*output != '\0') {
        const size_t len = strcspn(output, " \n");
        if (output[0] == '(') {
            tunnel = strncmp(output, "(rap", 4) == 0 && output[4] >= '0' && output[4] <= '9';
        } else if (!tunnel && len == strlen(domain) && strncasecmp(output, domain, len) == 0) {
            return true;
        }
        output += len + (output[len] != '\0');
    }
    return false;
}

bool dns_servers_parse(struct blob text, struct dns_servers *ret)
{
    char copy[DNS_SERVERS_MAX * ADDR_TEXT_MAX], *rest = NULL;
    struct dns_servers list = {.count = 0};
    if (text.len == 0 || text.len >= sizeof copy) {
        return false;
    }
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    for (char *word = strtok_r(copy, ", ", &rest); word != NULL;
         word = strtok_r(NULL, ", ", &rest)) {
        char with_port[sizeof copy + 8];
        const bool ipv6 = strchr(word, ':') != NULL;
        (void)snprintf(with_port, sizeof with_port, "%s%s%s:%d", ipv6 ? "[" : "", word,
                       ipv6 ? "]" : "", DNS_PORT);
        if (list.count == DNS_SERVERS_MAX ||
            (addr_parse(word, &list.at[list.count], NULL) != 0 &&
             addr_parse(with_port, &list.at[list.count], NULL) != 0)) {
            return false;
        }
        list.count++;
    }
    if (list.count > 0) {
        *ret = list;
    }
    return list.count > 0;
}
