/* Judges facts about a path, and makes checks of them. Pure functions. */
#include "node/doctor/doctor_path.h"

#include "base/net/addr.h"
#include "base/os/local_network.h"

#define CLOCK_POOR_MS 10000

const unsigned doctor_sizes[DOCTOR_SIZES] = {64, 1200, 1280, 1452};

void doctor_check_set(struct cli_check *c, const char *check, enum cli_check_result result,
                      const char *code, const char *fmt, ...)
{
    va_list ap;
    c->check = check;
    c->result = result;
    c->code = code;
    c->next[0] = '\0';
    va_start(ap, fmt);
    (void)vsnprintf(c->text, sizeof c->text, fmt, ap);
    va_end(ap);
}

static void next(struct cli_check *c, const char *fmt, const char *what)
{
    (void)snprintf(c->next, sizeof c->next, "%s%s", fmt, what);
}

static bool reached(const struct doctor_path *p)
{
    return p->passed[0] || p->large_response || p->handshake_rc != -ERR_TIMEOUT;
}

static bool is_loopback(const char *at)
{
    enum addr_use use;
    return addr_judge(at, &use, NULL) == 0 && use != ADDR_USE_DIAL;
}

/* Judges a path on which not one packet came back. */
static void judge_silence(const struct doctor_path *p, const char *at, struct cli_check *c)
{
    if (is_loopback(at)) {
        doctor_check_set(c, "path", CLI_CHECK_FAIL, "unreachable_authority",
                         "%s is a loopback address, and nothing %s on it on this host", at,
                         p->refused ? "listens" : "responds");
        next(c,
             "if the authority is on this host, start it; otherwise, start it once with `rap agent "
             "run --listen IP:PORT` on its host, and create a new token",
             "");
    } else if (p->denied) {
        doctor_check_set(c, "path", CLI_CHECK_FAIL, "udp_blocked",
                         "this host's firewall blocks outgoing UDP to %s", at);
        next(c,
             OS_HAS_SYSTEMD ? "allow outgoing UDP; list the rules with `nft list ruleset` or "
                              "`iptables -S OUTPUT`"
                            : "allow outgoing UDP for rap in the firewall",
             "");
    } else if (p->local_network_denied) {
        doctor_check_set(
            c, "path", CLI_CHECK_FAIL, "local_network_denied",
            "this command cannot send to %s, and may lack the Local Network permission", at);
        next(c, LOCAL_NETWORK_ADVICE, "");
    } else if ((p->no_route || p->rejected) && p->lacks_nat64) {
        doctor_check_set(c, "path", CLI_CHECK_FAIL, "unreachable_authority",
                         "this host has no route to %s: the network is IPv6-only, and DNS reports "
                         "no NAT64 prefix",
                         at);
        next(c,
             "use the network's DNS64 server, or let the authority advertise a name with an IPv6 "
             "address",
             "");
    } else if (p->no_route) {
        doctor_check_set(c, "path", CLI_CHECK_FAIL, "unreachable_authority",
                         "this host has no route to %s", at);
        next(c,
             OS_HAS_SYSTEMD ? "check the routing table with `ip route get` for the address of "
                            : "check the routing table with `netstat -rn` for the address of ",
             at);
    } else if (p->rejected) {
        doctor_check_set(c, "path", CLI_CHECK_FAIL, "unreachable_authority",
                         "the network reports %s as unreachable: a firewall rejects UDP, the host "
                         "is down, or a router lacks a route",
                         at);
        next(c, "check that the host is up, and run `sudo rap doctor` there to check its firewall",
             "");
    } else if (p->refused) {
        doctor_check_set(
            c, "path", CLI_CHECK_FAIL, "unreachable_authority",
            "UDP to %s is refused: nothing listens on that port, or a firewall rejects it", at);
        next(c,
             "start the authority on that host, correct its --advertise address, or open the port",
             "");
    } else if (p->tcp_answered) {
        doctor_check_set(c, "path", CLI_CHECK_FAIL, "udp_blocked",
                         "the host at %s responds to TCP, but not to UDP", at);
        next(c,
             "run `rap doctor` on that host to rule out a hung daemon; then open the UDP port in "
             "both directions in every firewall between this host and ",
             at);
    } else {
        doctor_check_set(c, "path", CLI_CHECK_FAIL, "unreachable_authority",
                         "%s responds to neither UDP nor TCP", at);
        next(c,
             "check that the host is up and the address is correct. If the address changed, run "
             "`rap agent run --authority HOST:PORT` on an existing node, or use a new token on a "
             "joining host",
             "");
    }
}

static void judge_gate(const struct doctor_target *t, const char *at, struct cli_check *c)
{
    doctor_check_set(c, "gate", CLI_CHECK_FAIL, "gate_refused",
                     "%s receives UDP but ignores handshakes: %s %s gate key, or a firewall "
                     "filters QUIC",
                     at, t->by_token ? "the join token has" : "this node has",
                     t->gate.key.is_set ? "an outdated or wrong" : "no");
    next(c,
         t->by_token ? "get a new token from `rap token create`"
         : t->is_client
             ? "run `rap login` again, which fetches the current key"
             : "unless this node is revoked, copy member/gate-key from a connected node's data "
               "directory and restart this node",
         "");
}

static size_t judge_mtu(const struct doctor_path *p, const char *at, struct cli_check *c)
{
    /* A server responds only to a handshake packet of the minimum size. */
    const bool proven = p->large_response || p->handshake_rc == 0;
    const bool silent = !proven && p->handshake_rc == -ERR_TIMEOUT;
    if (!proven && !p->passed[silent ? 0 : 1]) {
        return 0;
    }
    if (silent && !p->passed[1]) {
        doctor_check_set(c, "mtu", CLI_CHECK_FAIL, "mtu_black_hole",
                         "UDP packets of %u bytes reach %s, but packets of %u bytes are "
                         "dropped; QUIC needs %u bytes",
                         doctor_sizes[0], at, doctor_sizes[1], doctor_sizes[1]);
        next(c,
             OS_HAS_SYSTEMD ? "find the link with `tracepath -n`, and raise its MTU to 1280 or more"
                            : "find the link with the small MTU, such as a VPN, and raise its MTU "
                              "to 1280 or more",
             "");
    } else if (silent) {
        doctor_check_set(
            c, "mtu", CLI_CHECK_FAIL, "mtu_black_hole",
            "small responses arrive from %s, but handshake responses of %u bytes do not: the "
            "return path may drop large packets, or the authority may be overloaded",
            at, doctor_sizes[1]);
        next(c,
             "check the load, and the MTU of the return path with `tracepath -n`, on the host of ",
             at);
    } else if (!p->passed[0]) {
        doctor_check_set(c, "mtu", CLI_CHECK_PASS, "ok",
                         "packets of %u bytes pass in both directions", doctor_sizes[1]);
    } else {
        const size_t largest = p->passed[3] ? 3 : p->passed[2] ? 2 : 1;
        doctor_check_set(c, "mtu", CLI_CHECK_PASS, "ok", "packets of %u bytes pass",
                         doctor_sizes[largest]);
    }
    return 1;
}

static bool is_wrong_pin(int rc)
{
    return rc == -ERR_BAD_CERT || rc == -ERR_WRONG_CLUSTER || rc == -ERR_BAD_SIGNATURE ||
           rc == -ERR_NOT_AUTHORITY;
}

static size_t judge_identity(const struct doctor_target *t, const struct doctor_path *p,
                             const char *at, struct cli_check *c)
{
    int rc = p->handshake_rc;
    if (rc == -ERR_TIMEOUT && !p->large_response) {
        return 0; /* reported already */
    }
    if (rc == -ERR_TIMEOUT) {
        doctor_check_set(c, "handshake", CLI_CHECK_FAIL, "handshake_timeout",
                         "the QUIC handshake with %s began, but did not finish in time", at);
        next(c,
             "check the load on both hosts, and the path for packet loss or a filter of QUIC; then "
             "try again",
             "");
    } else if (rc == 0 && !uuid_is_nil(&t->authority.node_id) &&
               !uuid_equal(&p->found, &t->authority.node_id)) {
        doctor_check_set(c, "identity", CLI_CHECK_WARN, "wrong_node",
                         "a different authority of this cluster responds at %s", at);
        next(
            c,
            "correct the address; `rap authority list` on an authority shows the current addresses",
            "");
    } else if (rc == 0 && p->not_after_ms < p->now_ms - p->clock_ahead_ms - p->authority_ahead_ms) {
        doctor_check_set(c, "identity", CLI_CHECK_FAIL, "certificate_expired",
                         "the certificate of the authority at %s has expired", at);
        next(c,
             "run `rap doctor` on that host, and see "
             "docs/operate/certificates.md#certificate-expiry",
             "");
    } else if (rc == 0) {
        doctor_check_set(c, "identity", CLI_CHECK_PASS, "ok",
                         "the authority's certificate chains to the root that this host trusts");
    } else if (is_wrong_pin(rc) && t->connected) {
        doctor_check_set(
            c, "identity", CLI_CHECK_WARN, "other_root",
            "the authority at %s presents a root that is not in node.crt: a root CA rotation is in "
            "progress, and this node has not received its new certificate yet",
            at);
        next(c, "wait until `rap trust show` on an authority lists no node as waiting", "");
    } else if (is_wrong_pin(rc)) {
        doctor_check_set(
            c, "identity", CLI_CHECK_FAIL, "wrong_pin",
            "the server at %s is not an authority under the root that this host pins (%s)", at,
            err_text(rc));
        next(c,
             "check that the address still belongs to this cluster; if the root was replaced while "
             "this host was offline, join again with a new token, or on a user's computer, run "
             "`rap login`",
             "");
    } else if (rc == -ERR_RATE_LIMITED || rc == -ERR_BUSY) {
        doctor_check_set(c, "identity", CLI_CHECK_WARN, "rate_limited",
                         "the authority at %s is rate limiting attempts from this address", at);
        next(c, "wait a minute, then run rap doctor again", "");
    } else {
        doctor_check_set(c, "identity", CLI_CHECK_FAIL, "handshake_failed",
                         "the QUIC handshake with %s failed: %s", at, err_text(rc));
        next(c, "compare `rap version` on both hosts, and check the daemon's log on the authority",
             "");
    }
    return 1;
}

static size_t judge_clock(const struct doctor_path *p, struct cli_check *c)
{
    if (p->handshake_rc != 0 || !p->clock_known) {
        return 0;
    }
    if (llabs(p->authority_ahead_ms) >= CLOCK_AHEAD_WARN_MS) {
        doctor_check_set(
            c, "clock", CLI_CHECK_FAIL, "clock_skew",
            "the clock of this authority is %lld s %s the clocks of a quorum of authorities",
            llabs(p->authority_ahead_ms) / 1000, p->authority_ahead_ms > 0 ? "ahead of" : "behind");
        next(c, "check time synchronization with `timedatectl` on the authority's host", "");
        return 1;
    }
    int64_t off = p->clock_ahead_ms < 0 ? -p->clock_ahead_ms : p->clock_ahead_ms;
    int64_t at_most = off + p->clock_within_ms;
    bool bad = off - p->clock_within_ms > CLOCK_AHEAD_WARN_MS;
    bool poor = off - p->clock_within_ms > CLOCK_POOR_MS;
    if (!bad && !poor) {
        doctor_check_set(c, "clock", CLI_CHECK_PASS, "ok",
                         "this host's clock is within %lld ms of the authority's clock",
                         (long long)at_most);
        return 1;
    }
    doctor_check_set(c, "clock", bad ? CLI_CHECK_FAIL : CLI_CHECK_WARN, "clock_skew",
                     "this host's clock is %lld.%lld s %s the authority's clock",
                     (long long)(off / 1000), (long long)(off % 1000 / 100),
                     p->clock_ahead_ms > 0 ? "ahead of" : "behind");
    next(c,
         OS_HAS_SYSTEMD
             ? "check time synchronization with `timedatectl` on this host and on the authority"
             : "check time synchronization on this host and on the authority",
         "");
    return 1;
}

size_t doctor_judge(const struct doctor_target *t, const struct doctor_path *p,
                    struct cli_check ret[DOCTOR_PATH_CHECKS])
{
    const char *at = t->authority.address;
    size_t n = 0;
    for (size_t i = 0; i < DOCTOR_PATH_CHECKS; i++) {
        ret[i] = (struct cli_check){.check = NULL};
        (void)snprintf(ret[i].subject, sizeof ret[i].subject, "%s%s%s%s", t->authority.name,
                       t->authority.name[0] == '\0' ? "" : " (", at,
                       t->authority.name[0] == '\0' ? "" : ")");
    }
    if (p->resolve_rc != 0) {
        doctor_check_set(&ret[0], "path", CLI_CHECK_FAIL, "unreachable_authority",
                         "the host name in %s does not resolve", at);
        next(&ret[0],
             OS_HAS_SYSTEMD
                 ? "test name resolution with `getent hosts NAME`, and check the DNS configuration"
                 : "test name resolution with `nslookup NAME`, and check the DNS configuration",
             "");
        return 1;
    }
    if (!reached(p)) {
        judge_silence(p, at, &ret[0]);
        return 1;
    }
    doctor_check_set(&ret[n++], "path", CLI_CHECK_PASS, "ok", "UDP to and from %s works%s", at,
                     p->translated ? " through NAT64" : "");
    if (p->gated) {
        judge_gate(t, at, &ret[n]);
        return n + 1;
    }
    n += judge_mtu(p, at, &ret[n]);
    n += judge_identity(t, p, at, &ret[n]);
    n += judge_clock(p, &ret[n]);
    return n;
}
