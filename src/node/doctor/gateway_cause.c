#include "node/doctor/gateway_cause.h"

#include "admin/cli/monitoring/host_firewall.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/net/addr.h"
#include "base/net/routes.h"
#include "base/process/subprocess.h"
#include "base/text.h"
#include "node/doctor/firewall_drop.h"
#include "wire/messages/gateway_host.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_MAX_BYTES (4u << 20)
#define ATTEMPT_MS 250
#define ATTEMPTS_MAX 12
#define SAVES 4 /* other traffic is unlikely to raise the same counter between each two of them */
#define TRACE_TABLE "rap_doctor"
#define SET_TRACE " meta nftrace set 1; "
#define MOVE_RANGE \
    "set `%s` in rap.yaml to an unused private range, restart the node, and update the devices"
#define REPLACE_HELPER "disable and enable the node's role wireguard-gateway, which restarts rap-net"

void gateway_format_address(uint32_t address, char ret[INET_ADDRSTRLEN])
{
    CHECK(inet_ntop(AF_INET, &(struct in_addr){htonl(address)}, ret, INET_ADDRSTRLEN) != NULL);
}

/* Replaces the text. Returns false if the program is missing or fails. */
static bool capture(const char *const *argv, struct buf *out)
{
    return subprocess_output(argv, out, NULL) == 0;
}

/* --- kernel settings --- */

static char read_setting(const char *interface, const char *name)
{
    char *path = xasprintf("/proc/sys/net/ipv4/conf/%s/%s", interface, name);
    AUTO_BUF(text, 32);
    (void)file_read(path, &text, NULL); /* the text stays empty */
    const char value = buf_cstr(&text)[0];
    free(path);
    return value;
}

/* rap-net restores these each second, unless it is stalled or from before an upgrade. */
static bool blame_settings(const struct probe_target *t, const char *symptom, struct cli_check *ret)
{
    const bool all_strict = read_setting("all", "rp_filter") == '1';
    const bool all_loose = read_setting("all", "rp_filter") == '2';
    const char own_filter = read_setting(GATEWAY_TUN, "rp_filter");
    const struct {
        bool wrong;
        const char *name, *value;
    } settings[] = {
        {read_setting(GATEWAY_WIREGUARD, "forwarding") == '0', GATEWAY_WIREGUARD ".forwarding",
         "1"},
        {read_setting(GATEWAY_TUN, "forwarding") == '0', GATEWAY_TUN ".forwarding", "1"},
        {(t->kind == PROBE_DNS_TCP || t->kind == PROBE_SERVICE) && !all_loose &&
             (own_filter == '1' || (own_filter == '0' && all_strict)),
         GATEWAY_TUN ".rp_filter", "2"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        if (settings[i].wrong) {
            doctor_check_set(ret, "wireguard", CLI_CHECK_FAIL, "wireguard_sysctl",
                             "%s, because net.ipv4.conf.%s is not %s", symptom, settings[i].name,
                             settings[i].value);
            (void)snprintf(ret->next, sizeof ret->next,
                           "run `sudo sysctl net.ipv4.conf.%s=%s`, and correct the file in "
                           "/etc/sysctl.d or the program that has changed it",
                           settings[i].name, settings[i].value);
            return true;
        }
    }
    return false;
}

/* --- routes --- */

/* Returns true if the kernel would not send the packet through that interface. `from` and `input` may be NULL. `ret` gets the
 * route that it takes. */
static bool is_misrouted(char *to, char *from, char *input, const char *interface, char *ret,
                         size_t size)
{
    const char *get[] = {"ip", "-4",  "route", "get", to, from == NULL ? NULL : "from",
                         from, "iif", input,   NULL};
    char wanted[32];
    AUTO_BUF(route, OUTPUT_MAX_BYTES);
    (void)snprintf(wanted, sizeof wanted, " dev %s ", interface);
    const bool has_program = capture((const char *[]){"ip", "-V", NULL}, &route);
    const char *text = capture(get, &route) ? buf_cstr(&route) : "no route";
    const char *uid = strstr(text, " uid ");
    size_t len = uid != NULL ? (size_t)(uid - text) : strcspn(text, "\n");
    len -= len > 0 && text[len - 1] == ' ';
    text_copy(ret, size, blob_of(text, len));
    return has_program && strstr(text, wanted) == NULL;
}

static bool blame_routes(const struct gateway_probe *p, const struct probe_target *t,
                         const char *symptom, struct cli_check *ret)
{
    char device[INET_ADDRSTRLEN], target[INET_ADDRSTRLEN], route[160];
    gateway_format_address(p->address, device);
    gateway_format_address(t->address, target);
    if (is_misrouted(device, NULL, NULL, GATEWAY_WIREGUARD, route, sizeof route) ||
        (t->kind != PROBE_OWN_ADDRESS &&
         is_misrouted(device, target, GATEWAY_TUN, GATEWAY_WIREGUARD, route, sizeof route))) {
        doctor_check_set(
            ret, "wireguard", CLI_CHECK_FAIL, "wireguard_misrouted",
            "%s, because this host does not route replies to devices through " GATEWAY_WIREGUARD
            " (%s)",
            symptom, route);
        (void)snprintf(
            ret->next, sizeof ret->next,
            "remove the other route (`ip rule`, `ip route show table all`), or " MOVE_RANGE,
            "wireguard-devices");
        return true;
    }
    if (t->kind != PROBE_OWN_ADDRESS &&
        is_misrouted(target, device, GATEWAY_WIREGUARD, GATEWAY_TUN, route, sizeof route)) {
        doctor_check_set(
            ret, "wireguard", CLI_CHECK_FAIL, "wireguard_misrouted",
            "%s, because another routing rule takes the packets from " GATEWAY_WIREGUARD " (%s)",
            symptom, route);
        (void)snprintf(
            ret->next, sizeof ret->next,
            "run `sudo ip rule add priority 2 iif " GATEWAY_WIREGUARD " lookup %d`, and "
            "repeat that at each start of the gateway; or remove the other rule (`ip rule`)",
            GATEWAY_ROUTING_TABLE);
        return true;
    }
    return false;
}

/* Reads "[TYPE] ADDRESS[/LENGTH] ...". */
static bool read_destination(const char *line, struct route_line *ret)
{
    char text[INET_ADDRSTRLEN], digits[3] = "32";
    struct in_addr base;
    line += strspn(line, "abcdefghijklmnopqrstuvwxyz");
    if (sscanf(line, " %15[0-9.]/%2[0-9]", text, digits) < 1 ||
        inet_pton(AF_INET, text, &base) != 1) {
        return false;
    }
    const unsigned long length = strtoul(digits, NULL, 10);
    ret->base = ntohl(base.s_addr);
    ret->mask = length == 0 || length > 32 ? 0 : UINT32_MAX << (32 - length);
    return ret->mask != 0;
}

/* The test packets have only one of the devices' addresses. A route to others may be in any table. */
bool gateway_find_overlap(const struct gateway_plan *plan, struct cli_check *ret)
{
    const uint32_t first = plan->devices.base + WIREGUARD_GATEWAY_HOST;
    const uint32_t last = plan->devices.base + WIREGUARD_LAST_HOST;
    bool found = false;
    AUTO_BUF(routes, OUTPUT_MAX_BYTES);
    (void)capture((const char *[]){"ip", "-4", "route", "show", "table", "all", NULL}, &routes);
    for (const char *line = buf_cstr(&routes), *end; !found && (end = strchr(line, '\n')) != NULL;
         line = end + 1) {
        char address[INET_ADDRSTRLEN], part[ROUTE_TEXT_MAX], route[160];
        struct route_line r;
        if (!read_destination(line, &r) || r.base > last || (r.base | ~r.mask) < first) {
            continue;
        }
        gateway_format_address(r.base > first ? r.base : first, address);
        found = r.mask > plan->devices.mask &&
                is_misrouted(address, NULL, NULL, GATEWAY_WIREGUARD, route, sizeof route);
        if (found) {
            route_format(&r, part);
            doctor_check_set(ret, "wireguard", CLI_CHECK_FAIL, "network_overlap",
                             "devices with an address in %s get no replies, because this host has "
                             "another route to that range (%s)",
                             part, route);
            (void)snprintf(ret->next, sizeof ret->next, "remove that route, or " MOVE_RANGE,
                           "wireguard-devices");
        }
    }
    return found;
}

/* --- firewalls --- */

struct tracer {
    pid_t pid; /* of `nft monitor trace`; 0: there is no trace */
    int output;
    struct buf text;
};

static bool run_nft(char *commands)
{
    AUTO_BUF(ignored, OUTPUT_MAX_BYTES);
    const bool done = capture((const char *[]){"nft", commands, NULL}, &ignored);
    free(commands);
    return done;
}

static void delete_trace_table(const char *family)
{
    (void)run_nft(xasprintf("delete table %s " TRACE_TABLE, family)); /* there may be none */
}

/* The rules only mark the test packets. The second table needs a part of nftables that a kernel may lack. */
static bool add_trace_rules(const struct gateway_probe *p)
{
    char a[INET_ADDRSTRLEN];
    gateway_format_address(p->address, a);
    char *rules = xasprintf("ip saddr %s" SET_TRACE "ip daddr %s" SET_TRACE
                            "ip daddr 127.0.0.1 udp dport %u" SET_TRACE
                            "ip daddr 127.0.0.1 udp sport %u" SET_TRACE,
                            a, a, p->port, p->port);
    const bool added = run_nft(xasprintf(
        "table ip " TRACE_TABLE " { chain a { type filter hook prerouting priority -200000; %s }; "
        "chain b { type filter hook output priority -200000; %s }; }",
        rules, rules));
    (void)run_nft(xasprintf("table netdev " TRACE_TABLE " { chain a { type filter hook ingress "
                            "devices = { " GATEWAY_WIREGUARD ", " GATEWAY_TUN
                            " } priority -200000; %s }; }",
                            rules));
    free(rules);
    return added;
}

static void tracer_start(struct tracer *t, const struct gateway_probe *p)
{
    char *monitor[] = {"nft", "monitor", "trace", NULL};
    posix_spawn_file_actions_t files;
    int ends[2];
    *t = (struct tracer){.output = -1};
    buf_init(&t->text, OUTPUT_MAX_BYTES);
    if (!add_trace_rules(p) || pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        return;
    }
    CHECK(posix_spawn_file_actions_init(&files) == 0 &&
          posix_spawn_file_actions_adddup2(&files, ends[1], STDOUT_FILENO) == 0 &&
          posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0) == 0);
    if (posix_spawnp(&t->pid, monitor[0], &files, NULL, monitor, environ) != 0) {
        t->pid = 0;
    }
    posix_spawn_file_actions_destroy(&files);
    (void)close(ends[1]);
    t->output = ends[0];
}

static bool tracer_find_drop(struct tracer *t, struct firewall_drop *ret)
{
    char chunk[4096];
    ssize_t n;
    while (t->output >= 0 && (n = read(t->output, chunk, sizeof chunk)) > 0) {
        buf_add(&t->text, chunk, (size_t)n);
    }
    return firewall_drop_in_trace(buf_cstr(&t->text), ret);
}

static void tracer_stop(struct tracer *t)
{
    if (t->pid > 0) {
        (void)kill(t->pid, SIGKILL);
        (void)waitpid(t->pid, NULL, 0);
    }
    if (t->output >= 0) {
        (void)close(t->output);
    }
    delete_trace_table("ip");
    delete_trace_table("netdev");
    buf_fini(&t->text);
}

/* It lists only the tables that are in use, and creates none. */
static const char *save_legacy_rules(struct buf *out)
{
    (void)capture((const char *[]){"iptables-legacy-save", "-c", NULL},
                  out); /* the text stays empty */
    return buf_cstr(out);
}

enum search_result { SEARCH_PASSED, SEARCH_FOUND_DROP, SEARCH_NO_DROP, SEARCH_NO_TRACE };

/* A counter is weaker evidence than a trace, so the trace gets time to start. */
static enum search_result search_drop(struct gateway_probe *p, const struct probe_target *target,
                                      struct firewall_drop *ret)
{
    struct tracer tracer;
    struct buf saves[SAVES];
    const char *texts[SAVES];
    tracer_start(&tracer, p);
    const enum search_result nothing = tracer.pid == 0 ? SEARCH_NO_TRACE : SEARCH_NO_DROP;
    enum search_result result = nothing;
    for (size_t i = 0; i < SAVES; i++) {
        buf_init(&saves[i], OUTPUT_MAX_BYTES);
    }
    for (size_t i = 0; i < ATTEMPTS_MAX && result == nothing; i++) {
        const uint64_t next_ms = clock_mono_ms() + ATTEMPT_MS;
        texts[i % SAVES] = save_legacy_rules(&saves[i % SAVES]);
        if (gateway_probe_try(p, target, ATTEMPT_MS)) {
            result = SEARCH_PASSED;
            break;
        }
        const uint64_t now_ms = clock_mono_ms(); /* a reset ends an attempt early */
        clock_pause_ms(now_ms < next_ms ? (uint32_t)(next_ms - now_ms) : 0);
        if (tracer_find_drop(&tracer, ret) ||
            (i % SAVES == SAVES - 1 && firewall_drop_in_counters(texts, SAVES, ret))) {
            result = SEARCH_FOUND_DROP;
        }
    }
    for (size_t i = 0; i < SAVES; i++) {
        buf_fini(&saves[i]);
    }
    tracer_stop(&tracer);
    return result;
}

static void blame_rule(const struct gateway_probe *p, const struct probe_target *t,
                       const struct firewall_drop *d, const char *symptom, struct cli_check *ret)
{
    const bool has_devices = firewall_drop_covers(d, p->address);
    const bool has_services = firewall_drop_covers(d, p->plan.services.base);
    const bool tailscale = strncmp(d->chain, "ts-", 3) == 0;
    char command[256];
    doctor_check_set(ret, "wireguard", CLI_CHECK_FAIL, "wireguard_firewall",
                     "%s, because %s %s of table %s %s drops the packets (%s)", symptom,
                     tailscale ? "Tailscale's chain" : "the chain", d->chain,
                     d->family[0] == '\0' ? "iptables-legacy" : d->family, d->table,
                     d->rule[0] == '\0' ? "policy drop" : d->rule);
    const bool persists = firewall_drop_command(d, t->kind == PROBE_HANDSHAKE, command,
                                                sizeof command);
    const char *save = persists ? "" : ", and add the rule to the saved rules";
    if (strncmp(d->table, "rap", 3) == 0) {
        (void)snprintf(ret->next, sizeof ret->next, "%s",
                       t->kind == PROBE_OWN_ADDRESS
                           ? REPLACE_HELPER
                           : "exempt the interfaces " GATEWAY_WIREGUARD " and " GATEWAY_TUN
                             " from other rules that translate addresses, set marks or turn off "
                             "connection tracking (`sudo nft list ruleset`)");
    } else if (has_devices || has_services) {
        (void)snprintf(ret->next, sizeof ret->next,
                       "the rule covers the gateway's addresses: " MOVE_RANGE
                       "; or run `sudo %s`%s",
                       !has_services  ? "wireguard-devices"
                       : !has_devices ? "wireguard-services"
                                      : "wireguard-devices` and `wireguard-services",
                       command, save);
    } else {
        (void)snprintf(ret->next, sizeof ret->next,
                       "run `sudo %s`%s; docs/access/wireguard.md#firewall lists all rules",
                       command, save);
    }
}

static void blame_nothing(const struct probe_target *t, bool traced, const char *symptom,
                          struct cli_check *ret)
{
    const char *next = "check the filters of the interfaces (`tc filter show dev " GATEWAY_WIREGUARD
                       " ingress`, also for " GATEWAY_TUN " and egress), and the node's log";
    if (!traced) {
        next = geteuid() != 0 ? "run `sudo rap doctor`, which can trace the firewall"
                              : "install nftables, so that `rap doctor` can trace the firewall";
    } else if (t->kind == PROBE_HANDSHAKE) {
        next = "check `sudo wg show " GATEWAY_WIREGUARD "` and `journalctl -u 'rap-net*'`; if "
               "WireGuard is stuck, " REPLACE_HELPER;
    }
    doctor_check_set(ret, "wireguard", CLI_CHECK_FAIL, "wireguard_no_answer", "%s%s", symptom,
                     traced ? ", although no firewall rule drops the packets" : "");
    (void)snprintf(ret->next, sizeof ret->next, "%s", next);
}

bool gateway_find_cause(struct gateway_probe *p, const struct probe_target *target,
                        const char *symptom, struct cli_check *ret)
{
    struct firewall_drop drop;
    const enum search_result result = search_drop(p, target, &drop);
    if (result == SEARCH_PASSED) {
        return false;
    }
    const bool by_other_program = result == SEARCH_FOUND_DROP && strncmp(drop.table, "rap", 3) != 0;
    if (!by_other_program && target->kind != PROBE_HANDSHAKE &&
        (blame_settings(target, symptom, ret) || blame_routes(p, target, symptom, ret))) {
        return true;
    }
    if (result == SEARCH_FOUND_DROP) {
        blame_rule(p, target, &drop, symptom, ret);
    } else {
        blame_nothing(target, result == SEARCH_NO_DROP, symptom, ret);
    }
    return true;
}

bool gateway_find_blocked_port(const struct gateway_probe *p, struct cli_check *ret)
{
    char any[32];
    struct addr literal;
    (void)snprintf(any, sizeof any, "0.0.0.0:%u", p->port);
    if (host_firewall_blocks_wireguard(
            addr_parse(p->plan.endpoint, &literal, NULL) == 0 ? p->plan.endpoint : any, ret)) {
        return true;
    }
    AUTO_BUF(save, OUTPUT_MAX_BYTES);
    const bool blocked = p->plan.endpoint[0] != '[' &&
                         firewall_legacy_blocks_udp(save_legacy_rules(&save), p->port);
    if (blocked) {
        doctor_check_set(ret, "firewall", CLI_CHECK_FAIL, "port_blocked",
                         "iptables-legacy blocks UDP port %u, so WireGuard devices cannot connect",
                         p->port);
        (void)snprintf(ret->next, sizeof ret->next,
                       "run `sudo iptables-legacy -I INPUT -p udp --dport %u -j ACCEPT`, and add "
                       "the rule to the saved rules",
                       p->port);
    }
    return blocked;
}

bool gateway_find_former_rules(struct cli_check *ret)
{
    AUTO_BUF(rules, OUTPUT_MAX_BYTES);
    if (!capture((const char *[]){"nft", "list", "table", "inet", GATEWAY_GUARD_TABLE, NULL},
                 &rules) ||
        strstr(buf_cstr(&rules), "udp sport") != NULL) {
        return false;
    }
    doctor_check_set(
        ret, "wireguard_standby", CLI_CHECK_WARN, "wireguard_helper_outdated",
        "the gateway's rap-net is from an earlier release, so devices may not follow a "
        "floating address to a standby");
    (void)snprintf(ret->next, sizeof ret->next,
                   "before you add a standby, upgrade the package and reboot this host");
    return true;
}
