/* `rap doctor` on a client: checks the split DNS of each connected subnet, with a real query. */
#include "base/rng.h"
#include "client/vpn/dns_report.h"
#include "node/doctor/doctor_path.h"
#include "vpn/bypass.h"
#include "vpn/dns/resolv_conf.h"
#include "wire/dns.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#define DNS_REPORT_WAIT_MS 3000
#define DNS_QUERY_WAIT_MS 3000 /* the forwarder gives up earlier */
#define DNS_RCODE_MASK 0x0f

struct dns_findings {
    void (*found)(void *data, const struct cli_check *check);
    void *data;
    const char *device;
};

static void report_dns(const struct dns_findings *f, struct cli_check *c, const char *next)
{
    (void)snprintf(c->subject, sizeof c->subject, "%s", f->device);
    (void)snprintf(c->next, sizeof c->next, "%s", next);
    f->found(f->data, c);
}

static void on_dns_warning(void *data, const struct dns_warning *w)
{
    struct cli_check c = {.check = NULL};
    doctor_check_set(&c, "dns", CLI_CHECK_WARN, w->code, "%s", w->text);
    report_dns(data, &c, w->next);
}

/* The firewall rules divert the query to the forwarder like any other, and the forwarder tries each server. */
static bool subnet_answers(const struct split_dns *dns)
{
    uint8_t message[DNS_MESSAGE_MAX];
    uint16_t id;
    struct dns_servers server = {.count = 0};
    struct pollfd p = {.fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), .events = POLLIN};
    if (p.fd < 0) {
        return false;
    }
    rng_bytes(&id, sizeof id);
    dns_servers_add_ipv4(&server, dns->servers[0]);
    const size_t size = dns_build_query(id, dns->domains[0].text, message);
    const bool sent = connect(p.fd, (const struct sockaddr *)&server.at[0].ss, server.at[0].len) ==
                          0 &&
                      send(p.fd, message, size, 0) == (ssize_t)size;
    while (sent && poll(&p, 1, DNS_QUERY_WAIT_MS) < 0 && errno == EINTR) {
    }
    const bool answered = sent &&
                          recv(p.fd, message, sizeof message, MSG_DONTWAIT) >= DNS_HEADER_BYTES &&
                          (message[3] & DNS_RCODE_MASK) != DNS_SERVFAIL;
    (void)close(p.fd);
    return answered;
}

static void check_dns_in_force(const struct dns_findings *f, const struct dns_report *r)
{
    struct cli_check c = {.check = NULL};
    const char *domain = dns_report_missing_domain(r);
    const char *cause = "`rap connect` could not divert them";
    const char *next = "see the output of `rap connect`";
    if (domain == NULL) {
        return;
    }
    switch (r->obstacle) {
        case DNS_OBSTACLE_NOT_ALLOWED:
            cause = "/etc/rap/networks does not allow all domains of the subnet";
            next = "ask root to add the subnet's domains to /etc/rap/networks, and reconnect";
            break;
        case DNS_OBSTACLE_NONE:
        case DNS_OBSTACLE_OTHER:
            break;
    }
    doctor_check_set(&c, "dns", CLI_CHECK_FAIL, "dns_not_diverted",
                     "names in %s go to this host's DNS servers, because %s", domain, cause);
    report_dns(f, &c, next);
}

static void check_tunnel_dns(struct dns_findings *f)
{
    struct cli_check c = {.check = NULL};
    struct dns_report r;
    const int rc = dns_report_read(f->device, DNS_REPORT_WAIT_MS, &r);
    if (rc == -ERR_TIMEOUT) {
        doctor_check_set(&c, "dns", CLI_CHECK_FAIL, "dns_forwarder_silent",
                         "`rap connect` does not respond, so lookups in the subnet's domains fail");
        report_dns(f, &c, "resume or restart `rap connect`");
    }
    if (rc != 0) {
        return;
    }
    check_dns_in_force(f, &r);
    if (r.applied.domain_count > 0 && subnet_answers(&r.applied)) {
        doctor_check_set(&c, "dns", CLI_CHECK_PASS, "ok",
                         "a DNS server of the subnet answered a query for %s",
                         r.applied.domains[0].text);
        report_dns(f, &c, "");
    } else if (r.applied.domain_count > 0) {
        doctor_check_set(&c, "dns", CLI_CHECK_FAIL, "dns_servers_silent",
                         "no DNS server of the subnet answered a query for %s",
                         r.applied.domains[0].text);
        report_dns(f, &c,
                   "ask an administrator to check the subnet and its DNS servers, and that your "
                   "grant allows port 53");
    }
    dns_report_warnings(f->device, &r, on_dns_warning, f);
}

void doctor_dns(void (*found)(void *data, const struct cli_check *check), void *data)
{
    struct if_nameindex *all = if_nameindex();
    for (const struct if_nameindex *i = all; i != NULL && i->if_name != NULL; i++) {
        if (bypass_is_tunnel(i->if_name)) {
            check_tunnel_dns(&(struct dns_findings){found, data, i->if_name});
        }
    }
    if (all != NULL) {
        if_freenameindex(all);
    }
}
