#include "client/vpn/dns_report.h"

#include "base/err.h"
#include "base/process/subprocess.h"
#include "vpn/bypass.h"
#include "vpn/dns/resolv_conf.h"
#include "wire/dns.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 16
#define OTHER_TUNNEL_WAIT_MS 200
#define RESOLVECTL_MAX_BYTES (64u << 10)

/* --- the socket: three messages, with the obstacle, the leased settings and the applied ones --- */

static socklen_t report_address(const char *device, struct sockaddr_un *ret)
{
    *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
    const int len = snprintf(ret->sun_path + 1, sizeof ret->sun_path - 1, "rap-dns-%.16s", device);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
}

int dns_report_listen(const char *device)
{
    struct sockaddr_un address;
    const socklen_t size = report_address(device, &address);
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && (bind(fd, (struct sockaddr *)&address, size) != 0 || listen(fd, BACKLOG) != 0)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static void send_settings(int fd, struct split_dns settings)
{
    char text[SPLIT_DNS_TEXT_MAX_BYTES + 1];
    settings.exempt_count = settings.search_count = 0;
    split_dns_format(&settings, text);
    (void)send(fd, text, strlen(text) + 1, MSG_NOSIGNAL); /* the reader may have left */
}

void dns_report_serve(int listener, const struct dns_report *report)
{
    const uint8_t obstacle = (uint8_t)report->obstacle;
    const int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0) {
        (void)send(fd, &obstacle, sizeof obstacle, MSG_NOSIGNAL);
        send_settings(fd, report->leased);
        send_settings(fd, report->applied);
        (void)close(fd);
    }
}

static int receive_part(int fd, char text[SPLIT_DNS_TEXT_MAX_BYTES + 1])
{
    ssize_t n;
    do {
        n = recv(fd, text, SPLIT_DNS_TEXT_MAX_BYTES, 0);
    } while (n < 0 && errno == EINTR);
    if (n <= 0) {
        return n < 0 && errno == EAGAIN ? -ERR_TIMEOUT : -ERR_NOT_FOUND;
    }
    text[n] = '\0';
    return 0;
}

int dns_report_read(const char *device, unsigned timeout_ms, struct dns_report *ret)
{
    char parts[3][SPLIT_DNS_TEXT_MAX_BYTES + 1];
    struct dns_report report;
    struct sockaddr_un address;
    const socklen_t size = report_address(device, &address);
    const struct timeval limit = {timeout_ms / 1000, (suseconds_t)(timeout_ms % 1000) * 1000};
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    int rc = 0;
    if (fd < 0) {
        return -ERR_NOT_FOUND;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) != 0 ||
        connect(fd, (struct sockaddr *)&address, size) != 0) {
        rc = errno == EAGAIN ? -ERR_TIMEOUT : -ERR_NOT_FOUND;
    }
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(parts); i++) {
        rc = receive_part(fd, parts[i]);
    }
    (void)close(fd);
    if (rc != 0) {
        return rc;
    }
    if ((uint8_t)parts[0][0] > DNS_OBSTACLE_OTHER || !split_dns_parse(parts[1], &report.leased) ||
        !split_dns_parse(parts[2], &report.applied)) {
        return -ERR_NOT_FOUND;
    }
    report.obstacle = (enum dns_obstacle)parts[0][0];
    *ret = report;
    return 0;
}

const char *dns_report_missing_domain(const struct dns_report *r)
{
    for (size_t i = 0; i < r->leased.domain_count; i++) {
        if (!split_dns_has_name(r->applied.domains, r->applied.domain_count,
                                r->leased.domains[i].text)) {
            return r->leased.domains[i].text;
        }
    }
    return NULL;
}

/* --- warnings --- */

struct dns_inspection {
    const struct split_dns *applied;
    struct split_dns host; /* only the search domains of resolv.conf */
    bool resolved;         /* systemd-resolved writes resolv.conf */
    void (*found)(void *data, const struct dns_warning *warning);
    void *data;
};

/* systemd-resolved also lists the search domains of tunnels in resolv.conf. */
static bool is_hosts_own(const struct dns_inspection *in, const char *search)
{
    if (!in->resolved) {
        return true;
    }
    AUTO_BUF(links, RESOLVECTL_MAX_BYTES);
    const char *const argv[] = {"timeout", "2", "resolvectl", "domain", NULL};
    return subprocess_output(argv, &links, NULL) == 0
               ? resolved_searches_outside_tunnels(buf_cstr(&links), search)
               : !split_dns_has_name(in->applied->subnet_search, in->applied->subnet_search_count,
                                     search);
}

static void check_search_list(const struct dns_inspection *in, const char *domain)
{
    const struct split_dns *s = in->applied;
    for (size_t i = 0; i < in->host.search_count; i++) {
        const char *search = in->host.search[i].text;
        const bool intended = !split_dns_is_shared(search) &&
                              split_dns_has_name(s->subnet_search, s->subnet_search_count, search);
        if (dns_name_has_suffix(search, domain) && !intended && is_hosts_own(in, search)) {
            struct dns_warning w = {.code = "dns_domain_overlap"};
            (void)snprintf(w.text, sizeof w.text,
                           "this host's own search list has %s too, so local names in that domain "
                           "now go to the subnet's DNS servers",
                           search);
            (void)snprintf(
                w.next, sizeof w.next,
                "if the local network has its own hosts in %.63s, use their addresses or "
                "give that network another domain",
                search);
            in->found(in->data, &w);
            return;
        }
    }
}

static void check_short_names(const struct dns_inspection *in, const struct dns_report *r)
{
    for (size_t i = 0; i < r->leased.subnet_search_count; i++) {
        const char *search = r->leased.subnet_search[i].text;
        struct dns_warning w = {.code = "dns_short_names_unavailable"};
        if (split_dns_has_name(in->host.search, in->host.search_count, search)) {
            continue;
        }
        const bool passed_on = r->applied.subnet_search_count > 0;
        (void)snprintf(w.text, sizeof w.text, "short names are not available, because %s",
                       !in->resolved ? "systemd-resolved does not manage /etc/resolv.conf"
                       : passed_on   ? "systemd-resolved does not have the subnet's search domains"
                                     : "rap-net did not accept the subnet's search domains");
        (void)snprintf(w.next, sizeof w.next, "use full names such as HOST.%.63s, or %s", search,
                       !in->resolved ? "add that domain to this host's search list"
                       : passed_on   ? "check that polkitd is installed, and reconnect"
                                     : "see the output of `rap connect`");
        in->found(in->data, &w);
        return;
    }
}

static void check_other_tunnel(const struct dns_inspection *in, const char *device)
{
    struct dns_report other;
    if (dns_report_read(device, OTHER_TUNNEL_WAIT_MS, &other) != 0) {
        return;
    }
    for (size_t i = 0; i < in->applied->domain_count; i++) {
        const char *domain = in->applied->domains[i].text;
        if (split_dns_has_name(other.applied.domains, other.applied.domain_count, domain)) {
            struct dns_warning w = {.code = "dns_domain_twice",
                                    .next = "disconnect one of the subnets, or ask an "
                                            "administrator to give them different domains"};
            (void)snprintf(w.text, sizeof w.text,
                           "the subnet on %.16s has the domain %s too, and only one of the two "
                           "subnets receives its queries",
                           device, domain);
            in->found(in->data, &w);
            return;
        }
    }
}

void dns_report_warnings(const char *device, const struct dns_report *report,
                         void (*found)(void *data, const struct dns_warning *warning), void *data)
{
    struct resolv_conf conf;
    struct dns_inspection in = {.applied = &report->applied,
                                .resolved = resolv_conf_is_from_resolved(),
                                .found = found,
                                .data = data};
    if (report->applied.domain_count == 0) {
        return;
    }
    resolv_conf_read(&conf);
    for (size_t i = 0; i < conf.search_count; i++) {
        (void)split_dns_add_search(&in.host, conf.search[i]); /* skips "." */
    }
    for (size_t i = 0; i < report->applied.domain_count; i++) {
        check_search_list(&in, report->applied.domains[i].text);
    }
    check_short_names(&in, report);
    struct if_nameindex *all = if_nameindex();
    for (const struct if_nameindex *i = all; i != NULL && i->if_name != NULL; i++) {
        if (bypass_is_tunnel(i->if_name) && strcmp(i->if_name, device) != 0) {
            check_other_tunnel(&in, i->if_name);
        }
    }
    if (all != NULL) {
        if_freenameindex(all);
    }
}
