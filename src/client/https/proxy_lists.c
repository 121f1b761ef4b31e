#include "client/https/proxy_lists.h"

#include "base/buf.h"
#include "base/net/addr.h"
#include "wire/http/proxied.h"

#include <ctype.h>
#include <strings.h>

#define ENTRY_MAX 512
#define SEPARATORS "; ,\t\r\n"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define HOST_CHARACTERS ALPHANUMERIC ".-_:"
#define QUOTES_AND_SPACES "\"' \t\r\n"

/* Copies the next entry and moves *list behind it. An overlong entry becomes empty. Returns false at the end. */
static bool next_entry(const char **list, const char *separators, char ret[ENTRY_MAX])
{
    *list += strspn(*list, separators);
    const size_t len = strcspn(*list, separators);
    (void)snprintf(ret, ENTRY_MAX, "%.*s", len < ENTRY_MAX ? (int)len : 0, *list);
    *list += len;
    return len > 0;
}

/* Cuts `*text` at the first `mark`. Returns the part before it, or "" and leaves `*text` alone. */
static const char *cut_prefix(char **text, const char *mark)
{
    char *prefix = *text, *end = strstr(prefix, mark);
    if (end == NULL) {
        return "";
    }
    *end = '\0';
    *text = end + strlen(mark);
    return prefix;
}

/* Splits HOST, HOST:PORT, an IPv6 address, or [IPV6]:PORT in place. Returns the port, or "". */
static const char *cut_port(char **host)
{
    char *bracket = **host == '[' ? strchr(*host, ']') : NULL;
    char *colon = strchr(bracket != NULL ? bracket : *host, ':');
    if (bracket != NULL) {
        *bracket = '\0';
        (*host)++;
    }
    if (colon == NULL || strchr(colon + 1, ':') != NULL) {
        return "";
    }
    *colon = '\0';
    return colon + 1;
}

/* --- servers --- */

static bool consists_of(const char *text, const char *characters)
{
    return text[strspn(text, characters)] == '\0';
}

static char *server_url(char *server, const char *default_scheme)
{
    const char *scheme = cut_prefix(&server, "://");
    scheme = scheme[0] != '\0' ? scheme : default_scheme;
    server[strcspn(server, "/")] = '\0';
    const char *port = cut_port(&server);
    if (port[0] == '\0') {
        port = strncasecmp(scheme, "socks", 5) == 0 ? "1080"
               : strcasecmp(scheme, "https") == 0   ? "443"
                                                    : "80";
    }
    if (server[0] == '\0' || !consists_of(server, HOST_CHARACTERS) ||
        !consists_of(scheme, HOST_CHARACTERS) || !consists_of(port, "0123456789")) {
        return NULL;
    }
    return xasprintf(strchr(server, ':') != NULL ? "%s://[%s]:%s" : "%s://%s:%s", scheme, server,
                     port);
}

char *proxy_lists_choose(const char *servers)
{
    static const struct {
        const char *protocol, *scheme;
    } order[] = {{"https", "http"}, {"", "http"}, {"socks", "socks4"}};
    char entry[ENTRY_MAX];
    char *url = NULL;
    for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
        for (const char *rest = servers; url == NULL && next_entry(&rest, SEPARATORS, entry);) {
            char *server = entry;
            if (strcasecmp(cut_prefix(&server, "="), order[i].protocol) == 0) {
                url = server_url(server, order[i].scheme);
            }
        }
    }
    return url;
}

/* --- the variable --- */

/* Keeps the escapes that the login already has. */
static void add_encoded_login(struct buf *url, const char *login, const char *end)
{
    for (const char *p = login; p < end; p++) {
        const bool escape = *p == '%' && isxdigit((unsigned char)p[1]) &&
                            isxdigit((unsigned char)p[2]);
        if (escape || strchr(HOST_CHARACTERS, *p) != NULL) {
            buf_add(url, p, 1);
        } else {
            buf_addf(url, "%%%02X", (unsigned)(unsigned char)*p);
        }
    }
}

char *proxy_lists_from_variable(const char *value)
{
    struct buf url;
    value += strspn(value, QUOTES_AND_SPACES);
    const bool uses_tls = strncasecmp(value, "https://", 8) == 0;
    const size_t word_len = strspn(value, ALPHANUMERIC);
    const size_t scheme_len = strncmp(value + word_len, "://", 3) == 0 ? word_len + 3 : 0;
    const char *login_end = strrchr(value, '@');
    const char *server = login_end != NULL ? login_end + 1 : value + scheme_len;
    const size_t server_len = strcspn(server, QUOTES_AND_SPACES);
    const size_t host_len = strcspn(server, QUOTES_AND_SPACES "/");
    buf_init(&url, 3 * strlen(value) + ENTRY_MAX);
    buf_add(&url, value, scheme_len);
    if (login_end != NULL) {
        add_encoded_login(&url, value + scheme_len, login_end);
        buf_add_str(&url, "@");
    }
    buf_add(&url, server, host_len);
    const bool has_port = memchr(server, ':', host_len) != NULL && server[host_len - 1] != ']';
    if (value[0] != '\0' && !has_port) {
        buf_add_str(&url, uses_tls ? ":443" : ":1080");
    }
    buf_add(&url, server + host_len, server_len - host_len);
    char *ret = xstrdup(buf_cstr(&url));
    buf_fini(&url);
    return ret;
}

/* --- the bypass list --- */

static bool wildcard_matches(const char *pattern, const char *text)
{
    const char *after_star = NULL, *retry = NULL;
    while (*text != '\0') {
        if (*pattern == '*') {
            after_star = ++pattern;
            retry = text;
        } else if (tolower((unsigned char)*pattern) == tolower((unsigned char)*text)) {
            pattern++;
            text++;
        } else if (after_star != NULL) {
            pattern = after_star;
            text = ++retry;
        } else {
            return false;
        }
    }
    return consists_of(pattern, "*");
}

/* macOS omits trailing zeros, as in 169.254/16. */
static bool subnet_contains(const char *network, const char *bits, const char *host)
{
    struct proxies subnet;
    struct addr a;
    int missing = strchr(network, ':') != NULL ? 0 : 3;
    for (const char *p = network; *p != '\0'; p++) {
        missing -= *p == '.' && missing > 0;
    }
    char *text = xasprintf("%s%.*s/%s", network, 2 * missing, ".0.0.0", bits);
    const bool contains = proxies_parse(text, &subnet, NULL) == 0 &&
                          proxied_address(host, strlen(host), &a) && proxies_have(&subnet, &a);
    free(text);
    return contains;
}

static bool entry_covers(char *entry, const char *host, const char *port)
{
    if (strcasecmp(entry, "<local>") == 0) {
        return strpbrk(host, ".:") == NULL;
    }
    const char *scheme = cut_prefix(&entry, "://");
    if (scheme[0] != '\0' && !wildcard_matches(scheme, "https")) {
        return false;
    }
    const char *network = cut_prefix(&entry, "/");
    if (network[0] != '\0') {
        return subnet_contains(network, entry, host);
    }
    const char *entry_port = cut_port(&entry);
    char *pattern = xasprintf("%s%s", entry[0] == '.' ? "*" : "", entry);
    const bool covers = (entry_port[0] == '\0' || wildcard_matches(entry_port, port)) &&
                        wildcard_matches(pattern, host);
    free(pattern);
    return covers;
}

bool proxy_lists_bypass(const char *bypass, const char *host, const char *port)
{
    char entry[ENTRY_MAX];
    while (next_entry(&bypass, SEPARATORS, entry)) {
        if (entry_covers(entry, host, port)) {
            return true;
        }
    }
    return false;
}

/* --- macOS --- */

/* scutil indents each level by two spaces. The deeper levels hold arrays, and the settings of single interfaces. */
static bool scutil_value(const char *text, const char *prefix, const char *key, char ret[ENTRY_MAX])
{
    char *start = xasprintf("\n  %s%s : ", prefix, key);
    const char *at = strstr(text, start);
    if (at != NULL) {
        at += strlen(start);
    }
    free(start);
    return at != NULL && *at != '\n' && next_entry(&at, "\n", ret);
}

static bool scutil_is_on(const char *text, const char *prefix, const char *key)
{
    char value[ENTRY_MAX];
    return scutil_value(text, prefix, key, value) && strcmp(value, "1") == 0;
}

static char *scutil_server(const char *text, const char *prefix, const char *scheme)
{
    char host[ENTRY_MAX], port[ENTRY_MAX];
    if (!scutil_is_on(text, prefix, "Enable") || !scutil_value(text, prefix, "Proxy", host)) {
        return NULL;
    }
    if (!scutil_value(text, prefix, "Port", port)) {
        port[0] = '\0';
    }
    return xasprintf(strchr(host, ':') != NULL ? "%s://[%s]:%s" : "%s://%s:%s", scheme, host, port);
}

static char *scutil_exceptions(const char *text)
{
    static const char start[] = "\n  ExceptionsList : <array> {\n";
    char line[ENTRY_MAX];
    AUTO_BUF(list, strlen(text) + ENTRY_MAX);
    buf_add_str(&list, scutil_is_on(text, "", "ExcludeSimpleHostnames") ? "<local>;" : "");
    const char *rest = strstr(text, start);
    rest = rest == NULL ? "" : rest + strlen(start);
    while (next_entry(&rest, "\n", line) && strcmp(line, "  }") != 0) {
        char *value = line;
        if (cut_prefix(&value, " : ")[0] != '\0') {
            buf_addf(&list, "%s;", value);
        }
    }
    return list.len == 0 ? NULL : xstrdup(buf_cstr(&list));
}

void proxy_lists_from_scutil(const char *text, struct proxy_settings *ret)
{
    char url[ENTRY_MAX];
    const bool has_pac = scutil_is_on(text, "ProxyAutoConfig", "Enable") &&
                         scutil_value(text, "ProxyAutoConfig", "URLString", url);
    char *https = scutil_server(text, "HTTPS", "http");
    *ret = (struct proxy_settings){
        .servers = https != NULL ? https : scutil_server(text, "SOCKS", "socks5h"),
        .bypass = scutil_exceptions(text),
        .pac_url = has_pac ? xstrdup(url) : NULL,
    };
}
