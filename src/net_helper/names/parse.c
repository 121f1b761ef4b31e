#include "net_helper/names/parse.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define BLANKS " \t\r"

bool names_parse_request(const uint8_t *message, size_t size, struct names_request *ret)
{
    ret->count = 0;
    ret->end = size == 1 && message[0] == NAMES_END;
    ret->has_hosts = size > 0 && size - 1 <= NAMES_HOSTS_MAX_BYTES && message[0] == NAMES_HOSTS;
    if (ret->has_hosts) {
        memcpy(ret->hosts, message + 1, size - 1);
        ret->hosts[size - 1] = '\0';
    }
    if (ret->end || ret->has_hosts) {
        return true;
    }
    if (size == 0 || size > NAMES_REQUEST_MAX || message[0] != NAMES_SET ||
        (size - 1) % NAMES_SERVICE_BYTES != 0) {
        return false;
    }
    for (const uint8_t *p = message + 1; p < message + size; p += NAMES_SERVICE_BYTES) {
        const uint32_t address = (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 |
                                 p[3];
        if ((address & ~(UINT32_MAX >> NAMES_NETWORK_BITS)) != NAMES_NETWORK) {
            return false;
        }
        ret->services[ret->count++] = (struct names_service){address, (uint16_t)(p[4] << 8 | p[5])};
    }
    return true;
}

static void add_suffix(struct search_suffixes *list, const char *domain, size_t len)
{
    char name[DNS_ENCODED_NAME_MAX];
    uint8_t labels[DNS_ENCODED_NAME_MAX];
    if (list->count == SEARCH_DOMAINS_MAX || len == 0 || len >= sizeof name - sizeof NAMES_DOMAIN) {
        return;
    }
    const int n = snprintf(name, sizeof name, NAMES_DOMAIN ".%.*s", (int)len, domain);
    if (dns_encode_name(name, labels) != 0) {
        memcpy(list->names[list->count++], name, (size_t)n - (name[n - 1] == '.'));
    }
}

static bool is_search_line(const char *line)
{
    const size_t len = strcspn(line, BLANKS "\n");
    return len == strlen("search") &&
           (strncmp(line, "search", len) == 0 || strncmp(line, "domain", len) == 0);
}

void names_parse_search(const char *resolv_conf, const char *host_name, struct search_suffixes *ret)
{
    const char *word = NULL;
    memset(ret, 0, sizeof *ret);
    for (const char *line = resolv_conf; *line != '\0'; line += *line == '\n') {
        word = is_search_line(line) ? line + strlen("search") : word;
        line += strcspn(line, "\n");
    }
    if (word == NULL) {
        const char *dot = strchr(host_name, '.');
        word = dot == NULL ? "" : dot + 1;
    }
    while (*word != '\0' && *word != '\n') {
        word += strspn(word, BLANKS);
        const size_t len = strcspn(word, BLANKS "\n");
        add_suffix(ret, word, len);
        word += len;
    }
}

static bool has_host_below(const char *hosts, const char *suffix)
{
    const size_t suffix_len = strlen(suffix);
    while (*hosts != '\0') {
        const size_t len = strcspn(hosts, " ");
        if (len > suffix_len && hosts[len - suffix_len - 1] == '.' &&
            strncasecmp(hosts + len - suffix_len, suffix, suffix_len) == 0) {
            return true;
        }
        hosts += len + (hosts[len] == ' ');
    }
    return false;
}

void names_drop_real_suffixes(struct search_suffixes *list, const char *hosts)
{
    size_t kept = 0;
    for (size_t i = 0; i < list->count; i++) {
        if (!has_host_below(hosts, list->names[i])) {
            memmove(list->names[kept++], list->names[i], sizeof list->names[i]);
        }
    }
    memset(list->names + kept, 0, (list->count - kept) * sizeof list->names[0]);
    list->count = kept;
}
