#include "wire/split_dns.h"

#include "base/os/socket.h"
#include "wire/dns.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz" DIGITS "-_."
#define PRIVATE_TOP_LEVEL "corp home internal intranet lan private test"
#define NO_ROOM "the DNS settings are too long"

static bool read_name(const char *text, struct split_dns_name *ret)
{
    uint8_t labels[DNS_ENCODED_NAME_MAX];
    size_t len = strlen(text);
    if (dns_encode_name(text, labels) == 0) {
        return false;
    }
    len -= text[len - 1] == '.';
    if (len > SPLIT_DNS_NAME_MAX_BYTES) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        ret->text[i] = (char)(text[i] >= 'A' && text[i] <= 'Z' ? text[i] - 'A' + 'a' : text[i]);
    }
    ret->text[len] = '\0';
    return ret->text[0] != '-' && strspn(ret->text, NAME_CHARACTERS) == len;
}

/* Counts the word, its prefix and a space. */
static bool reserve(struct split_dns *s, const char *word)
{
    const size_t bytes = s->text_bytes + strlen(word) + 2;
    if (bytes > SPLIT_DNS_TEXT_MAX_BYTES) {
        return false;
    }
    s->text_bytes = bytes;
    return true;
}

bool split_dns_has_name(const struct split_dns_name *list, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(list[i].text, name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_below_any(const struct split_dns_name *list, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (dns_name_has_suffix(name, list[i].text)) {
            return true;
        }
    }
    return false;
}

static bool append(struct split_dns *s, struct split_dns_name *list, size_t *count, size_t max,
                   const struct split_dns_name *name)
{
    if (split_dns_has_name(list, *count, name->text)) {
        return true;
    }
    if (*count == max || !reserve(s, name->text)) {
        return false;
    }
    list[(*count)++] = *name;
    return true;
}

const char *split_dns_add_server(struct split_dns *s, const char *address)
{
    struct in_addr a;
    if (inet_pton(AF_INET, address, &a) != 1) {
        return "a DNS server must be an IPv4 address";
    }
    for (size_t i = 0; i < s->server_count; i++) {
        if (s->servers[i] == ntohl(a.s_addr)) {
            return NULL;
        }
    }
    if (s->server_count == SPLIT_DNS_SERVERS_MAX || !reserve(s, address)) {
        return "a subnet has at most 3 DNS servers";
    }
    s->servers[s->server_count++] = ntohl(a.s_addr);
    return NULL;
}

bool split_dns_is_top_level(const char *domain)
{
    return strchr(domain, '.') == NULL;
}

bool split_dns_is_shared(const char *domain)
{
    char word[SPLIT_DNS_NAME_MAX_BYTES + 3];
    (void)snprintf(word, sizeof word, " %s ", domain);
    return strstr(" " PRIVATE_TOP_LEVEL " home.arpa ", word) != NULL;
}

/* Returns NULL, or the reason why a subnet cannot have this domain. */
static const char *read_domain(const char *domain, struct split_dns_name *name)
{
    if (!read_name(domain, name) || strlen(name->text) > SPLIT_DNS_DOMAIN_MAX_BYTES) {
        return "a domain must be a DNS name of at most 63 characters, such as corp.example";
    }
    const char *last_dot = strrchr(name->text, '.');
    const char *last_label = last_dot == NULL ? name->text : last_dot + 1;
    if (strcmp(last_label, "rap") == 0) {
        return "the domain rap is reserved for service names";
    }
    if (last_label[strspn(last_label, DIGITS)] == '\0') {
        return "a domain must be a DNS name, not an address";
    }
    if (strcmp(name->text, "local") == 0) {
        return "the domain local is reserved for multicast DNS; use a domain below it, such as "
               "corp.local";
    }
    if (last_dot == NULL && !split_dns_is_shared(name->text)) {
        return "a subnet cannot take over a top-level domain that is or may become public; the "
               "private ones are: " PRIVATE_TOP_LEVEL;
    }
    return NULL;
}

const char *split_dns_add_domain(struct split_dns *s, const char *domain)
{
    struct split_dns_name name;
    const char *problem = read_domain(domain, &name);
    if (problem != NULL) {
        return problem;
    }
    return append(s, s->domains, &s->domain_count, SPLIT_DNS_DOMAINS_MAX, &name)
               ? NULL
               : "a subnet has at most 8 domains";
}

const char *split_dns_add_subnet_search(struct split_dns *s, const char *domain)
{
    struct split_dns_name name;
    const char *problem = read_domain(domain, &name);
    if (problem != NULL) {
        return problem;
    }
    /* A WireGuard app may refuse a whole file if its DNS line has a word that is not a host name. */
    if (strchr(name.text, '_') != NULL || strstr(name.text, "-.") != NULL ||
        strstr(name.text, ".-") != NULL || name.text[strlen(name.text) - 1] == '-') {
        return "a search domain must be a valid host name, such as corp.example";
    }
    return append(s, s->subnet_search, &s->subnet_search_count, SPLIT_DNS_SUBNET_SEARCH_MAX, &name)
               ? NULL
               : "a subnet has at most 4 search domains";
}

const char *split_dns_cover_subnet_search(struct split_dns *s)
{
    for (size_t i = 0; i < s->subnet_search_count; i++) {
        const struct split_dns_name *name = &s->subnet_search[i];
        if (!is_below_any(s->domains, s->domain_count, name->text) &&
            !append(s, s->domains, &s->domain_count, SPLIT_DNS_DOMAINS_MAX, name)) {
            return "a subnet has at most 8 domains, including the search domains that are in none "
                   "of them";
        }
    }
    return NULL;
}

const char *split_dns_add_search(struct split_dns *s, const char *domain)
{
    struct split_dns_name name;
    if (!read_name(domain, &name)) {
        return "the search domain is not a DNS name";
    }
    return append(s, s->search, &s->search_count, SPLIT_DNS_SEARCH_MAX, &name) ? NULL : NO_ROOM;
}

const char *split_dns_add_exempt(struct split_dns *s, const char *host)
{
    struct split_dns_name name;
    if (!read_name(host, &name)) {
        return "the host is not a DNS name";
    }
    if (!split_dns_is_top_level(name.text) &&
        !is_below_any(s->domains, s->domain_count, name.text)) {
        return NULL;
    }
    return append(s, s->exempt, &s->exempt_count, SPLIT_DNS_EXEMPT_MAX, &name) ? NULL : NO_ROOM;
}

void split_dns_qualify_exempt(struct split_dns *s)
{
    struct split_dns_name labels[SPLIT_DNS_EXEMPT_MAX];
    size_t label_count = 0, kept = 0;
    for (size_t i = 0; i < s->exempt_count; i++) {
        if (split_dns_is_top_level(s->exempt[i].text)) {
            labels[label_count++] = s->exempt[i];
        } else {
            s->exempt[kept++] = s->exempt[i];
        }
    }
    s->exempt_count = kept;
    for (size_t i = 0; i < label_count; i++) {
        for (size_t k = 0; k < s->search_count; k++) {
            char name[2 * sizeof labels[i].text];
            (void)snprintf(name, sizeof name, "%.127s.%.127s", labels[i].text, s->search[k].text);
            (void)split_dns_add_exempt(s, name); /* a name beyond the limits is left out */
        }
    }
}

static const char *add_word(struct split_dns *s, const char *word)
{
    if (word[0] == '!') {
        return split_dns_add_exempt(s, word + 1);
    }
    if (word[0] == '~') {
        return split_dns_add_search(s, word + 1);
    }
    if (word[0] == '+') {
        return split_dns_add_subnet_search(s, word + 1);
    }
    return word[strspn(word, DIGITS ".")] == '\0' ? split_dns_add_server(s, word)
                                                  : split_dns_add_domain(s, word);
}

/* Returns false if a word was invalid. The other words are added in any case. */
static bool add_words(struct split_dns *s, const char *text)
{
    bool valid = true;
    while (*text != '\0') {
        char word[SPLIT_DNS_NAME_MAX_BYTES + 2] = "";
        const size_t len = strcspn(text, " ");
        if (len < sizeof word) {
            memcpy(word, text, len);
        }
        valid = add_word(s, word) == NULL && valid;
        text += len + (text[len] == ' ');
    }
    return valid;
}

static bool parse(const char *base, const char *more, struct split_dns *ret)
{
    struct split_dns s = {.server_count = 0};
    if (!add_words(&s, base)) {
        return false;
    }
    (void)add_words(&s, more);
    if (split_dns_cover_subnet_search(&s) != NULL ||
        (s.server_count == 0) != (s.domain_count == 0)) {
        return false;
    }
    *ret = s;
    return true;
}

bool split_dns_parse(const char *text, struct split_dns *ret)
{
    return parse(text, "", ret);
}

bool split_dns_parse_parts(const struct split_dns_parts *parts, struct split_dns *ret)
{
    return parse(parts->base, parts->more, ret);
}

static void put_word(char out[SPLIT_DNS_TEXT_MAX_BYTES + 1], const char *prefix, const char *word)
{
    const size_t used = strlen(out);
    (void)snprintf(out + used, SPLIT_DNS_TEXT_MAX_BYTES + 1 - used, "%s%s%s", used == 0 ? "" : " ",
                   prefix, word);
}

/* Whether the name is in a domain that release 0.2.0 accepts. With NULL, whether there is such a domain. */
static bool in_base_domain(const struct split_dns *s, const char *name)
{
    for (size_t i = 0; i < s->domain_count; i++) {
        if (!split_dns_is_top_level(s->domains[i].text) &&
            (name == NULL || dns_name_has_suffix(name, s->domains[i].text))) {
            return true;
        }
    }
    return false;
}

/* The two buffers may be the same. */
static void format(const struct split_dns *s, char *base, char *more)
{
    char address[INET_ADDRSTRLEN];
    char *common = in_base_domain(s, NULL) ? base : more;
    base[0] = more[0] = '\0';
    for (size_t i = 0; i < s->server_count; i++) {
        const struct in_addr a = {.s_addr = htonl(s->servers[i])};
        put_word(common, "", inet_ntop(AF_INET, &a, address, sizeof address));
    }
    for (size_t i = 0; i < s->domain_count; i++) {
        put_word(split_dns_is_top_level(s->domains[i].text) ? more : base, "", s->domains[i].text);
    }
    for (size_t i = 0; i < s->subnet_search_count; i++) {
        put_word(more, "+", s->subnet_search[i].text);
    }
    for (size_t i = 0; i < s->exempt_count; i++) {
        put_word(in_base_domain(s, s->exempt[i].text) ? base : more, "!", s->exempt[i].text);
    }
    for (size_t i = 0; i < s->search_count; i++) {
        put_word(common, "~", s->search[i].text);
    }
}

void split_dns_format(const struct split_dns *s, char out[SPLIT_DNS_TEXT_MAX_BYTES + 1])
{
    format(s, out, out);
}

void split_dns_format_parts(const struct split_dns *s, struct split_dns_parts *ret)
{
    format(s, ret->base, ret->more);
}

/* Whether the name is a name of the subnet, followed by the whole search domain. */
static enum split_dns_match match_appended(const struct split_dns *s, const char *name,
                                           const char *search)
{
    char typed[DNS_ENCODED_NAME_MAX];
    const size_t len = strlen(name), appended = strlen(search) + 1;
    if (len <= appended || len >= sizeof typed || !dns_name_has_suffix(name, search)) {
        return SPLIT_DNS_OTHER;
    }
    memcpy(typed, name, len - appended);
    typed[len - appended] = '\0';
    if (in_base_domain(s, typed)) {
        return SPLIT_DNS_SEARCHED;
    }
    return !split_dns_is_top_level(typed) && is_below_any(s->domains, s->domain_count, typed)
               ? SPLIT_DNS_MAYBE_SEARCHED
               : SPLIT_DNS_OTHER;
}

enum split_dns_match split_dns_classify(const struct split_dns *s, const char *name)
{
    enum split_dns_match found = SPLIT_DNS_OTHER;
    if (split_dns_has_name(s->exempt, s->exempt_count, name)) {
        return SPLIT_DNS_EXEMPT;
    }
    if (is_below_any(s->domains, s->domain_count, name)) {
        return SPLIT_DNS_SUBNET;
    }
    for (size_t i = 0; i < s->search_count && found != SPLIT_DNS_SEARCHED; i++) {
        const enum split_dns_match match = match_appended(s, name, s->search[i].text);
        found = match == SPLIT_DNS_OTHER ? found : match;
    }
    return found;
}

unsigned split_dns_tunnel_number(const char *device)
{
    const unsigned long number = strtoul(device + strcspn(device, DIGITS), NULL, 10);
    return number < SPLIT_DNS_TUNNELS_MAX ? (unsigned)number : SPLIT_DNS_TUNNELS_MAX - 1;
}
