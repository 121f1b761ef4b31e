#include "node/doctor/firewall_drop.h"

#include "base/text.h"
#include "wire/messages/gateway_host.h"

#include <arpa/inet.h>

#define LINE_BYTES 1024
#define SAVES_MAX 8
#define UFW_USER_CHAIN "ufw-user-" /* these chains exist only while ufw is enabled */
#define DROP_VERDICT " (verdict drop)"

static bool take_line(const char **text, char ret[LINE_BYTES])
{
    const size_t len = strcspn(*text, "\n");
    if (**text == '\0') {
        return false;
    }
    text_copy(ret, LINE_BYTES, blob_of(*text, len));
    *text += len + ((*text)[len] == '\n');
    return true;
}

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static void read_interface(const char *packet, const char *key, char ret[16])
{
    const char *at = strstr(packet, key);
    if (at == NULL || sscanf(at + strlen(key), "%15[^\"]", ret) != 1) {
        ret[0] = '\0';
    }
}

/* Removes "counter packets 7 bytes 420 ". */
static void copy_rule(const char *rule, size_t len, struct firewall_drop *ret)
{
    int counter_len = 0;
    text_copy(ret->rule, sizeof ret->rule, blob_of(rule, len));
    char *counter = strstr(ret->rule, "counter packets ");
    if (counter != NULL) {
        (void)sscanf(counter, "counter packets %*[0-9] bytes %*[0-9] %n", &counter_len);
        memmove(counter, counter + counter_len, strlen(counter + counter_len) + 1);
    }
}

/* The trace of each base chain begins with a line about the packet. */
bool firewall_drop_in_trace(const char *trace, struct firewall_drop *ret)
{
    struct firewall_drop d = {.has_ufw = strstr(trace, UFW_USER_CHAIN) != NULL};
    char line[LINE_BYTES];
    bool found = false;
    while (take_line(&trace, line)) {
        int at = 0;
        if (sscanf(line, "trace id %*s %7s %63s %63s %n", d.family, d.table, d.chain, &at) != 3) {
            continue;
        }
        const char *event = line + at, *verdict = strstr(event, DROP_VERDICT);
        if (begins(event, "packet: ")) {
            memcpy(d.base_chain, d.chain, sizeof d.base_chain);
            read_interface(event, " iif \"", d.input);
            read_interface(event, " oif \"", d.output);
            continue;
        }
        if (begins(event, "rule ") && verdict != NULL && verdict >= event + strlen("rule ")) {
            event += strlen("rule ");
            copy_rule(event, (size_t)(verdict - event), &d);
        } else if (begins(event, "policy drop")) {
            d.rule[0] = '\0';
        } else {
            continue;
        }
        if (!found || (begins(ret->table, "rap_gateway") && !begins(d.table, "rap_gateway"))) {
            *ret = d;
            found = true;
        }
    }
    return found;
}

static bool target_drops(const char *rule)
{
    return strstr(rule, " -j DROP") != NULL || strstr(rule, " -j REJECT") != NULL;
}

/* Reads up to the next rule or policy that drops, such as "[3:180] -A INPUT -j DROP" or ":INPUT DROP [3:180]". */
static bool next_counter(const char **save, struct firewall_drop *d,
                         unsigned long long *ret_packets)
{
    char line[LINE_BYTES];
    while (take_line(save, line)) {
        int at = 0;
        if (line[0] == '*') {
            text_copy(d->table, sizeof d->table, blob_str(line + 1));
        } else if (sscanf(line, ":%63s DROP [%n", d->chain, &at) == 1 && at > 0) {
            *ret_packets = strtoull(line + at, NULL, 10);
            d->rule[0] = '\0';
            return true;
        } else if (sscanf(line, "[%*[0-9:]] -A %63s %n", d->chain, &at) == 1 &&
                   target_drops(line)) {
            *ret_packets = strtoull(line + 1, NULL, 10);
            copy_rule(line + at, strlen(line + at), d);
            return true;
        }
    }
    return false;
}

bool firewall_drop_in_counters(const char *const *saves, size_t count, struct firewall_drop *ret)
{
    const char *at[SAVES_MAX];
    struct firewall_drop d[SAVES_MAX] = {{.family = ""}};
    unsigned long long packets[SAVES_MAX] = {0}, fewest = 0;
    CHECK(count >= 2 && count <= SAVES_MAX);
    memcpy((void *)at, (const void *)saves, count * sizeof *at);
    for (;;) {
        bool grew = true;
        for (size_t i = 0; i < count; i++) {
            if (!next_counter(&at[i], &d[i], &packets[i])) {
                return fewest > 0;
            }
            grew = grew &&
                   (i == 0 || (packets[i] > packets[i - 1] && strcmp(d[i].rule, d[0].rule) == 0));
        }
        if (grew && (fewest == 0 || packets[count - 1] - packets[0] < fewest)) {
            fewest = packets[count - 1] - packets[0];
            *ret = d[0];
            ret->has_ufw = strstr(saves[0], UFW_USER_CHAIN) != NULL;
            memcpy(ret->base_chain, ret->chain, sizeof ret->base_chain);
        }
    }
}

/* list: "53", "1024:65535" or "80,443". */
static bool has_port(const char *list, uint16_t port)
{
    for (char *end = NULL;; list = end + 1) {
        const unsigned long first = strtoul(list, &end, 10);
        const unsigned long last = *end == ':' ? strtoul(end + 1, &end, 10) : first;
        if (first <= port && port <= last) {
            return true;
        }
        if (*end != ',') {
            return false;
        }
    }
}

static bool may_match_udp(const char *rule, uint16_t port)
{
    const char *ports = strstr(rule, " --dport");
    if (strchr(rule, '!') != NULL) {
        return true;
    }
    ports = ports == NULL ? NULL : strchr(ports + 1, ' ');
    return strstr(rule, " -i lo ") == NULL && strstr(rule, " -i rap") == NULL &&
           (strstr(rule, " -p ") == NULL || strstr(rule, " -p udp") != NULL) &&
           (strstr(rule, "state ") == NULL || strstr(rule, "NEW") != NULL) &&
           (ports == NULL || has_port(ports, port));
}

/* It does not follow jumps, so an accepting rule counts in every chain that INPUT might reach. */
bool firewall_legacy_blocks_udp(const char *save, uint16_t port)
{
    char line[LINE_BYTES], to_port[48], chain[64];
    bool drops = false, jumps = false, decided = false;
    save = strstr(save, "*filter\n");
    (void)snprintf(to_port, sizeof to_port, "-p udp -m udp --dport %u -j ", port);
    while (save != NULL && take_line(&save, line) && strcmp(line, "COMMIT") != 0) {
        int at = 0;
        drops = drops || begins(line, ":INPUT DROP");
        if (sscanf(line, "[%*[0-9:]] -A %63s %n", chain, &at) != 1 || !may_match_udp(line, port)) {
            continue;
        }
        const bool is_input = strcmp(chain, "INPUT") == 0;
        const bool is_other = !is_input && strcmp(chain, "FORWARD") != 0 &&
                              strcmp(chain, "OUTPUT") != 0;
        if (strstr(line, " -j ACCEPT") != NULL && ((is_input && !decided) || (is_other && jumps))) {
            return false;
        }
        if (is_input && target_drops(line)) {
            decided = decided || begins(line + at, "-j ") || begins(line + at, to_port);
        } else if (is_input && !decided) {
            jumps = true;
        }
    }
    return drops || decided;
}

bool firewall_drop_covers(const struct firewall_drop *drop, uint32_t address)
{
    for (const char *at = drop->rule; (at = strchr(at, ' ')) != NULL; at++) {
        char text[INET_ADDRSTRLEN], digits[3];
        struct in_addr base;
        if (sscanf(at, " %15[0-9.]/%2[0-9]", text, digits) != 2 ||
            inet_pton(AF_INET, text, &base) != 1) {
            continue;
        }
        const unsigned length = (unsigned)strtoul(digits, NULL, 10);
        if (length > 0 && length <= 32 && (ntohl(base.s_addr) ^ address) >> (32 - length) == 0) {
            return true;
        }
    }
    return false;
}

/* An accept ends only its own table's chain, so RAP's rules still decide what a device may reach. */
bool firewall_drop_command(const struct firewall_drop *drop, bool on_loopback, char *ret,
                           size_t size)
{
    const bool legacy = drop->family[0] == '\0';
    const bool iptables = strcmp(drop->family, "ip") == 0 && drop->base_chain[0] >= 'A' &&
                          drop->base_chain[0] <= 'Z';
    const bool postrouting = strcasestr(drop->base_chain, "postrouting") != NULL;
    const bool outgoing = postrouting || (legacy ? strcasestr(drop->chain, "output") != NULL
                                                 : drop->input[0] == '\0');
    const char *interface = on_loopback ? "lo" : GATEWAY_WIREGUARD;
    const bool by_ufw = drop->has_ufw && (legacy || iptables) &&
                        strcmp(drop->table, "filter") == 0 &&
                        (drop->rule[0] == '\0' || begins(drop->chain, "ufw-"));
    if (by_ufw && !on_loopback) {
        (void)snprintf(ret, size, "ufw %s%sallow %s on %s+",
                       strcasestr(drop->base_chain, "forward") != NULL ? "route " : "",
                       begins(drop->chain, UFW_USER_CHAIN) ? "prepend " : "",
                       outgoing ? "out" : "in", interface);
        return true;
    }
    if (strcmp(drop->table, "firewalld") == 0) { /* the package brings a zone */
        (void)snprintf(ret, size, "firewall-cmd --reload");
        return true;
    }
    if (legacy || iptables) {
        (void)snprintf(ret, size, "iptables%s -t %s -I %s -%c %s%s -j ACCEPT",
                       legacy ? "-legacy" : "", drop->table, drop->base_chain, outgoing ? 'o' : 'i',
                       interface, on_loopback ? "" : "+");
    } else {
        (void)snprintf(ret, size, "nft insert rule %s %s %s %cifname '%s%s' accept", drop->family,
                       drop->table, drop->base_chain, outgoing ? 'o' : 'i', interface,
                       on_loopback ? "" : "*");
    }
    return false;
}
