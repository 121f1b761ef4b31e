/* `rap doctor` on an ingress node with ACME: follows the CA's path to this cluster, from the DNS record to the challenge. */
#include "base/net/place.h"
#include "base/text.h"
#include "client/acme/acme.h"
#include "node/doctor/doctor_path.h"
#include "node/node.h"

#include <errno.h>
#include <netdb.h>
#include <unistd.h>

#define ADDRESSES_CHECKED_MAX 4

struct name_check {
    const struct cli_doctor *o;
    char token[UUID_TEXT_MAX];
    /* While every certificate is in order, the fault may lie in this host's own view, as with a NAT that has no hairpinning. */
    enum cli_check_result severity;
    bool has_failed;
};

static void report_acme_check(struct name_check *t, struct cli_check *c, const char *next)
{
    (void)snprintf(c->next, sizeof c->next, "%s", next);
    t->has_failed = true;
    t->o->found(t->o->data, c);
}

static bool accepts_connections(struct addr to, uint16_t port)
{
    const struct timeval timeout = {.tv_sec = 3};
    addr_set_port(&to, port);
    const int fd = socket(to.ss.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    const bool accepts = setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
                         TEMP_FAILURE_RETRY(connect(fd, (struct sockaddr *)&to.ss, to.len)) == 0;
    (void)close(fd); /* Nothing was sent. */
    return accepts;
}

static void check_address(struct name_check *t, const char *name, const struct addr *to,
                          uint16_t https_port)
{
    struct cli_check c = {.check = NULL};
    struct errmsg em = ERRMSG_INIT;
    struct addr own[OWN_ADDRESSES_MAX];
    char ip[ADDR_TEXT_MAX];
    addr_format_ip(to, ip);
    const bool is_here = place_of(to, own, place_own_addresses(own)) == PLACE_HERE;
    const int rc = acme_probe(name, ip, t->token, ACME_PROBE_ANSWER, &em);
    if (rc != 0 && is_here) {
        doctor_check_set(&c, "acme", t->severity, "acme_port_closed",
                         "%s resolves to this host (%s), but %s TCP port 80", name, ip,
                         rc == -ERR_UNREACHABLE ? "nothing answers on" : "another program uses");
        report_acme_check(
            t, &c,
            "free port 80, allow it in the firewall, and give the node CAP_NET_BIND_SERVICE");
    } else if (rc == -ERR_UNREACHABLE) {
        doctor_check_set(&c, "acme", t->severity, "acme_address_unreachable",
                         "%s resolves to %s, which is not this host, and whose TCP port 80 is "
                         "closed or unreachable",
                         name, ip);
        report_acme_check(t, &c,
                          "point the DNS record at an ingress node, or forward port 80 of that "
                          "address to one");
    } else if (rc != 0) {
        doctor_check_set(&c, "acme", t->severity, "acme_dns_elsewhere",
                         "%s resolves to %s, which is not an ingress node of this cluster (%.100s)",
                         name, ip, em.text);
        report_acme_check(t, &c,
                          "point the DNS record at an ingress node, or let that server pass port "
                          "80 to one");
    } else if (https_port != 0 && !accepts_connections(*to, https_port)) {
        doctor_check_set(&c, "acme", t->severity, "acme_port_closed",
                         "%s resolves to %s, which has TCP port %u closed", name, ip, https_port);
        report_acme_check(t, &c,
                          "allow that port in the firewall, and forward it to an ingress node");
    }
}

static void check_dns_name(struct name_check *t, const char *name, uint16_t https_port)
{
    struct cli_check c = {.check = NULL};
    struct addrinfo *all = NULL;
    const int rv = getaddrinfo(name, "80", &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all);
    if (rv != 0) {
        doctor_check_set(&c, "acme", t->severity, "acme_dns_missing", "%s does not resolve: %s",
                         name, gai_strerror(rv));
        report_acme_check(t, &c,
                          "point a DNS record at an ingress node; one wildcard record covers all "
                          "web applications");
        return;
    }
    const struct addrinfo *one = all;
    for (int i = 0; one != NULL && i < ADDRESSES_CHECKED_MAX; i++, one = one->ai_next) {
        struct addr to = {.len = one->ai_addrlen};
        memcpy(&to.ss, one->ai_addr, one->ai_addrlen);
        check_address(t, name, &to, https_port);
    }
    freeaddrinfo(all);
}

/* Returns 0 while the ingress is closed, which another check reports. */
static uint16_t find_console_port(struct blob status)
{
    static const char prefix[] = "web: https://";
    char listener[600];
    struct mp_reader r;
    mp_reader_init(&r, mp_find(status, "doors_open"));
    for (uint32_t n = mp_get_array(&r, 16); n > 0; n--) {
        text_copy(listener, sizeof listener, mp_get_str(&r, UINT16_MAX));
        if (strncmp(listener, prefix, strlen(prefix)) == 0) {
            const char *port = listener + strlen(prefix) + strcspn(listener + strlen(prefix), ":/");
            return port[0] == ':' ? (uint16_t)strtoul(port + 1, NULL, 10) : 443;
        }
    }
    return 0;
}

void node_doctor_acme(const struct cli_doctor *o)
{
    struct cli_check c = {.check = NULL};
    char name[ACME_NAME_MAX + 1], application[ACME_NAME_MAX + 1], error[ACME_ERROR_MAX + 1];
    const struct blob acme = mp_find(o->status, "acme");
    const long long lacking = mp_find_int(acme, "missing") + mp_find_int(acme, "overdue");
    if (acme.len == 0) {
        return;
    }
    mp_find_str(acme, "name", name, sizeof name);
    mp_find_str(acme, "application", application, sizeof application);
    mp_find_str(acme, "last_error", error, sizeof error);
    struct name_check t = {.o = o, .severity = lacking > 0 ? CLI_CHECK_FAIL : CLI_CHECK_WARN};
    mp_find_str(o->status, "cluster_id", t.token, sizeof t.token);
    check_dns_name(&t, name, find_console_port(o->status));
    if (application[0] != '\0') {
        check_dns_name(&t, application, 0);
    }
    if (lacking > 0 || error[0] != '\0') {
        doctor_check_set(&c, "acme", t.severity, "acme_certificate_missing",
                         "certificates that are missing or overdue: %lld%s%s", lacking,
                         error[0] != '\0' ? "; the last order failed: " : "", error);
        report_acme_check(&t, &c,
                          "see `rap cluster certificates`; after a fix, repeat `rap cluster update "
                          "--acme NAME` to try again at once");
    }
    if (!t.has_failed) {
        doctor_check_set(&c, "acme", CLI_CHECK_PASS, "ok",
                         "%s leads to this cluster, and all certificates are valid (%lld)", name,
                         (long long)mp_find_int(acme, "valid"));
        o->found(o->data, &c);
    }
}
