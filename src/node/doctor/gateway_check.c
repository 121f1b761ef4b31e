/* `rap doctor` on a WireGuard gateway: reports its state, and tests the paths of devices' packets through this host. */
#include "base/file.h"
#include "base/net/interface.h"
#include "node/doctor/gateway_cause.h"
#include "node/gateway/gateway.h"
#include "node/node.h"
#include "wire/messages/gateway_host.h"

#include <arpa/inet.h>
#include <ifaddrs.h>

#define FIRST_TRY_MS 500
#define DNS_SERVER_PORT 53
#define ANY_PORT 443
#define ANY_PUBLIC_ADDRESS 0xc6336401 /* 198.51.100.1; the gateway process answers for it */

struct gateway_tests {
    struct gateway_probe probe;
    struct cli_check result; /* unset until a test fails */
    unsigned passed;
};

static const char *symptom_of(enum probe_kind kind)
{
    switch (kind) {
        case PROBE_HANDSHAKE:
            return "WireGuard does not answer a handshake from";
        case PROBE_DNS:
            return "devices cannot reach the gateway's DNS server at";
        case PROBE_DNS_TCP:
            return "devices cannot use TCP for the gateway's DNS server at";
        case PROBE_SERVICE:
            return "devices cannot reach the service at";
        case PROBE_SUBNET:
            return "devices cannot reach the subnet with the address";
        case PROBE_OWN_ADDRESS:
            return "devices cannot reach this host's subnet address";
        case PROBE_EXIT_NODE:
            return "devices cannot reach their exit node with a packet for";
        case PROBE_SUBNET_DNS:
            return "the DNS servers of subnets are unreachable for the gateway's DNS server at";
    }
    return "";
}

/* Does nothing after a failure, whose cause usually stops the later tests too. */
static void test(struct gateway_tests *t, enum probe_kind kind, uint32_t address, uint32_t port)
{
    const struct probe_target target = {kind, address, (uint16_t)port};
    char text[INET_ADDRSTRLEN], symptom[128];
    if (t->result.check != NULL) {
        return;
    }
    gateway_format_address(address, text);
    (void)snprintf(symptom, sizeof symptom, "%s %s", symptom_of(kind), text);
    t->passed += gateway_probe_try(&t->probe, &target, FIRST_TRY_MS) ||
                 !gateway_find_cause(&t->probe, &target, symptom, &t->result);
}

static uint32_t ipv4_of(const struct ifaddrs *i)
{
    struct sockaddr_in in = {.sin_port = 0};
    if (i->ifa_addr != NULL && i->ifa_addr->sa_family == AF_INET) {
        memcpy(&in, i->ifa_addr, sizeof in);
    }
    return ntohl(in.sin_addr.s_addr);
}

static bool is_gateway_address(const struct gateway_plan *plan, uint32_t address)
{
    return vpn_network_has(&plan->devices, address) || vpn_network_has(&plan->services, address);
}

static void test_subnet(struct gateway_tests *t, const struct vpn_network *subnet,
                        const struct ifaddrs *own)
{
    const uint32_t first_host = subnet->base | (~subnet->mask & 1);
    bool is_own = false;
    for (const struct ifaddrs *i = own; i != NULL; i = i->ifa_next) {
        is_own = is_own || ipv4_of(i) == first_host;
    }
    if (!is_own && !is_gateway_address(&t->probe.plan, first_host)) {
        test(t, PROBE_SUBNET, first_host, ANY_PORT);
    }
    for (const struct ifaddrs *i = own; i != NULL; i = i->ifa_next) {
        const uint32_t address = ipv4_of(i);
        if (address != 0 && vpn_network_has(subnet, address) &&
            !is_gateway_address(&t->probe.plan, address)) {
            test(t, PROBE_OWN_ADDRESS, address, ANY_PORT);
        }
    }
}

static void test_paths(struct gateway_tests *t)
{
    const struct gateway_plan *plan = &t->probe.plan;
    const uint32_t dns = plan->devices.base + WIREGUARD_GATEWAY_HOST;
    struct ifaddrs *own = NULL;
    (void)getifaddrs(&own); /* otherwise the list is empty */
    test(t, PROBE_HANDSHAKE, INADDR_LOOPBACK, 0);
    test(t, PROBE_DNS, dns, DNS_SERVER_PORT);
    for (size_t i = 0; i < plan->service_count; i++) {
        test(t, PROBE_SERVICE, plan->service[i].address, plan->service[i].port);
    }
    if (plan->service_count == 0) { /* no service ever has the last address */
        test(t, PROBE_SERVICE, plan->services.base | ~plan->services.mask, ANY_PORT);
    }
    test(t, PROBE_DNS_TCP, dns, DNS_SERVER_PORT);
    for (size_t i = 0; i < plan->subnet_count; i++) {
        test_subnet(t, &plan->subnet[i], own);
    }
    if (plan->has_exit_node != 0) {
        test(t, PROBE_EXIT_NODE, ANY_PUBLIC_ADDRESS, ANY_PORT);
    }
    if (plan->forwards_dns != 0) {
        test(t, PROBE_SUBNET_DNS, dns, DNS_SERVER_PORT);
    }
    freeifaddrs(own);
}

static void check_running_gateway(const struct cli_doctor *o)
{
    struct gateway_tests t = {.passed = 0};
    struct cli_check c = {.check = NULL};
    struct errmsg em = ERRMSG_INIT;
    const int rc = gateway_probe_open(&t.probe, o->data_dir, &em);
    if (rc != 0) {
        doctor_check_set(&c, "wireguard", CLI_CHECK_WARN, "wireguard_not_tested",
                         "the gateway is running, but no test packet can be sent: %s", em.text);
        (void)snprintf(c.next, sizeof c.next, "%s",
                       rc == -ERR_DENIED || rc == -ERR_UNREACHABLE
                           ? "run `sudo rap doctor` where the node runs"
                           : "restart the node, and check its log");
        o->found(o->data, &c);
        gateway_probe_close(&t.probe);
        return;
    }
    if (gateway_find_blocked_port(&t.probe, &c)) {
        o->found(o->data, &c);
    }
    if (gateway_find_former_rules(&c)) {
        o->found(o->data, &c);
    }
    if (!gateway_find_overlap(&t.probe.plan, &t.result)) {
        test_paths(&t);
    }
    if (t.result.check == NULL) {
        doctor_check_set(&t.result, "wireguard", CLI_CHECK_PASS, "ok",
                         "the gateway has answered %u tests through WireGuard; active devices: "
                         "%lld, connected: %lld",
                         t.passed, (long long)mp_find_int(o->gateway, "active_devices"),
                         (long long)mp_find_int(o->gateway, "connected_devices"));
    }
    o->found(o->data, &t.result);
    gateway_probe_close(&t.probe);
}

static bool gateway_has_ipv6(void)
{
    const char *path = "/proc/sys/net/ipv6/conf/" GATEWAY_WIREGUARD "/disable_ipv6";
    AUTO_BUF(text, 16);
    return file_read(path, &text, NULL) == 0 && buf_cstr(&text)[0] == '0';
}

static void check_exit_nodes(const struct cli_doctor *o)
{
    struct cli_check c = {.check = NULL};
    const long long without_exit = mp_find_int(o->gateway, "devices_without_exit");
    if (without_exit > 0) {
        doctor_check_set(
            &c, "wireguard_exit", CLI_CHECK_FAIL, "wireguard_exit_unreachable",
            "an exit node is offline, blocked or disabled; devices without internet access: %lld",
            without_exit);
        (void)snprintf(c.next, sizeof c.next, "run `rap subnet list` on an authority");
        o->found(o->data, &c);
    } else if (mp_find_int(o->gateway, "exit_devices") > 0 &&
               interface_index(GATEWAY_WIREGUARD) != 0 && !gateway_has_ipv6()) {
        doctor_check_set(&c, "wireguard_exit", CLI_CHECK_WARN, "wireguard_ipv6_disabled",
                         "IPv6 is disabled on " GATEWAY_WIREGUARD
                         ", so the IPv6 connections of devices with an exit node time out");
        (void)snprintf(c.next, sizeof c.next,
                       "set the sysctl net.ipv6.conf." GATEWAY_WIREGUARD ".disable_ipv6 to 0");
        o->found(o->data, &c);
    }
}

static void check_endpoint_name(const struct cli_doctor *o)
{
    struct cli_check c = {.check = NULL};
    if (mp_find_bool(o->gateway, "endpoint_unresolved")) {
        doctor_check_set(
            &c, "wireguard_endpoint", CLI_CHECK_WARN, "wireguard_endpoint_unresolved",
            "this host finds no IPv4 address other than loopback for the gateway's host name; a "
            "granted subnet that contains the address would break devices' tunnels");
        (void)snprintf(c.next, sizeof c.next,
                       "give the name the address that devices use, in DNS or in /etc/hosts");
        o->found(o->data, &c);
    }
}

void node_doctor_gateway(const struct cli_doctor *o)
{
    struct cli_check c = {.check = NULL};
    char problem[GATEWAY_ERROR_MAX_BYTES + 1];
    if (o->gateway.len == 0) {
        return;
    }
    if (mp_find_bool(o->gateway, "running")) {
        check_running_gateway(o);
        check_exit_nodes(o);
        check_endpoint_name(o);
        return;
    }
    mp_find_str(o->gateway, "problem", problem, sizeof problem);
    if (problem[0] != '\0') {
        doctor_check_set(&c, "wireguard", CLI_CHECK_FAIL, "wireguard_gateway_degraded", "%s",
                         problem);
    } else {
        doctor_check_set(
            &c, "wireguard", CLI_CHECK_WARN, "wireguard_gateway_starting",
            "the gateway is starting, or the authorities have not registered its settings");
    }
    (void)snprintf(c.next, sizeof c.next, "%s",
                   problem[0] != '\0'
                       ? "correct the cause, and restart the node if you changed rap.yaml"
                       : "run `rap status` to check the connection to the authorities");
    o->found(o->data, &c);
}
