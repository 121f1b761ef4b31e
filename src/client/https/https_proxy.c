#include "client/https/https_proxy.h"

#include "base/net/addr.h"
#include "wire/http/proxied.h"
#include "base/text.h"

/* One of "corp.example, .corp.example, 10.0.0.0/8, *". */
static bool is_spared(const char *host, const char *item, size_t len)
{
    char one[HOSTPORT_MAX];
    struct proxies net;
    struct addr a;
    if (len == 0 || len >= sizeof one) {
        return false;
    }
    memcpy(one, item, len);
    one[len] = '\0';
    char *at = xasprintf(strchr(host, ':') == NULL ? "%s:0" : "[%s]:0", host);
    bool numeric = addr_parse(at, &a, NULL) == 0;
    free(at);
    if (numeric) {
        return strcmp(one, "*") == 0 ||
               (proxies_parse(one, &net, NULL) == 0 && proxies_have(&net, &a));
    }
    const char *domain = one + (one[0] == '*' && one[1] == '.') + (one[0] == '.');
    domain += domain[0] == '.';
    size_t host_len = strlen(host), domain_len = strlen(domain);
    return strcmp(one, "*") == 0 ||
           (domain_len > 0 && host_len >= domain_len &&
            strcasecmp(host + host_len - domain_len, domain) == 0 &&
            (host_len == domain_len || host[host_len - domain_len - 1] == '.'));
}

static const char *first_set(const char *const names[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *value = getenv(names[i]);
        if (value != NULL && value[0] != '\0') {
            return value;
        }
    }
    return "";
}

const char *https_proxy_to(const char *hostport)
{
    static const char *const by[] = {"https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"};
    static const char *const but[] = {"no_proxy", "NO_PROXY"};
    char text[HOSTPORT_MAX + 1];
    char *host, *port;
    struct addr a;
    (void)snprintf(text, sizeof text, "%s", hostport);
    if ((addr_parse(text, &a, NULL) == 0 && addr_is_loopback(&a)) ||
        !addr_split(text, &host, &port) || strcasecmp(host, "localhost") == 0) {
        return "";
    }
    for (const char *p = first_set(but, ARRAY_SIZE(but)); *p != '\0';) {
        p += strspn(p, ", ");
        size_t len = strcspn(p, ", ");
        if (is_spared(host, p, len)) {
            return "";
        }
        p += len;
    }
    return first_set(by, ARRAY_SIZE(by));
}
