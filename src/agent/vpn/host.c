/* What a node asks of its host for the networks that it may lead to, by way of rap-net. */
#include "agent/vpn/peer.h"
#include "agent/vpn/vpn_impl.h"

#include "base/clock.h"
#include "base/log.h"
#include "vpn/net_helper.h"
#include "base/text.h"

#include <unistd.h>

#define HELPER_AGAIN_MS 2000
#define HELPER_SLOW_MS 1000 /* then people are told */
#define HELPER_WAIT_MS (NET_HELPER_NODE_WAIT_S * UINT64_C(1000))
#define HELPER_STALL_MS 5000 /* longer than rap-net waits for wireguard-go */
#define STALLED "rap-net has stopped reading requests: check `journalctl -u 'rap-net@*'`"
#define SLOW "rap-net has not responded yet: check `systemctl status rap-net.socket`"

void vpn_host_hang_up(struct vpns *v)
{
    if (v->helper >= 0) {
        (void)close(v->helper);
    }
    if (v->asked >= 0) {
        (void)close(v->asked);
    }
    v->helper = v->asked = -1;
    v->dns_port_sent = false;
    vpn_ipv6_hang_up(v);
}

static void helper_lost(struct vpns *v, const char *why)
{
    vpn_host_hang_up(v);
    v->helper_ms = clock_mono_ms();
    text_copy(v->why, sizeof v->why, blob_str(why));
    vswitch_tun(v->sw, -1);
    log_warn(LOG_AGENT, "VPN tunnel unavailable", "why=\"%s\"", why);
}

/* rap-net answers only refusals. It handles requests in order, so reading one acknowledges those before it. */
static bool helper_is_stalled(struct vpns *v)
{
    const int unread_bytes = net_helper_unread_bytes(v->helper);
    if (unread_bytes == 0 || unread_bytes < v->unread_bytes) {
        v->read_ms = clock_mono_ms();
    }
    v->unread_bytes = unread_bytes;
    return clock_mono_ms() - v->read_ms >= HELPER_STALL_MS;
}

/* A request that cannot be sent closes the connection, which removes everything that rap-net has set up. Only a
 * renewal may be dropped when the queue is full, because the next one follows soon. */
bool vpn_host_send(struct vpns *v, const char *request, bool renewal)
{
    if (v->helper < 0) {
        return false;
    }
    int rc = -ERR_TIMEOUT;
    if (!helper_is_stalled(v)) {
        rc = renewal ? net_helper_say(v->helper, request) : net_helper_send(v->helper, request);
    }
    if (rc != 0) {
        helper_lost(v, rc == -ERR_CLOSED ? "rap-net exited" : STALLED);
        return false;
    }
    v->unread_bytes = net_helper_unread_bytes(v->helper);
    return true;
}

static void helper_begin(struct vpns *v)
{
    struct errmsg em = ERRMSG_INIT;
    int fd = net_helper_try("lead", &em);
    if (fd < 0) {
        helper_lost(v, em.text);
        return;
    }
    v->asked = fd;
    v->helper_ms = clock_mono_ms();
}

/* The loop goes on meanwhile: an authority may be on it. True: there is a tunnel now. */
static bool helper_answered(struct vpns *v)
{
    struct errmsg em = ERRMSG_INIT;
    char device[64];
    int tun = -1;
    int rc = net_helper_answer(v->asked, &tun, device, sizeof device, &em);
    uint64_t waited_ms = clock_mono_ms() - v->helper_ms;
    if (rc == 0 && waited_ms < HELPER_WAIT_MS) {
        if (waited_ms >= HELPER_SLOW_MS) {
            (void)snprintf(v->why, sizeof v->why, "%s", SLOW);
        }
        return false;
    }
    rc = rc == 0 ? errmsg_set(&em, -ERR_TIMEOUT, "%s", SLOW) : rc < 0 ? rc : tun_begin(tun, &em);
    if (rc != 0) {
        if (tun >= 0) {
            (void)close(tun);
        }
        helper_lost(v, em.text);
        return false;
    }
    v->helper = v->asked;
    v->asked = -1;
    v->why[0] = '\0';
    vswitch_tun(v->sw, tun);
    log_info(LOG_AGENT, "tunnel ready", "device=%s", device);
    return true;
}

static void announce_dns_port(struct vpns *v)
{
    char text[32];
    if (v->helper >= 0 && !v->dns_port_sent) {
        (void)snprintf(text, sizeof text, "exit-dns %u", vswitch_open_exit_dns(v->sw));
        v->dns_port_sent = vpn_host_send(v, text, false);
    }
}

/* "hold 0": its rules are to be there when the time comes; a peer's are made when it is led to. */
void vpn_host_prepare(struct vpn *n)
{
    char text[128];
    (void)snprintf(text, sizeof text, "hold 0 %s %s%s %s", n->real, n->bare ? "via:" : "",
                   n->address[0] == '\0' ? "-" : n->address, n->text);
    vpn_ipv6_prepare(n);
    if (n->valid && n->peer[0] == '\0' && !n->ipv6_only) {
        if (n->network.mask == 0) {
            announce_dns_port(n->v);
        }
        (void)vpn_host_send(n->v, text, false);
    }
}

/* Another node may be able to. */
static void cannot(struct vpn *n, const char *why)
{
    if (n->why[0] == '\0') {
        log_warn(LOG_AGENT, "cannot act as router for subnet", "network=%s why=\"%s\"", n->name,
                 why);
    }
    /* After a WireGuard tunnel has failed, rap-net also refuses the renewals. The first refusal has the cause. */
    if (n->why[0] == '\0' || n->peer[0] == '\0') {
        text_copy(n->why, sizeof n->why, blob_str(why));
    }
    n->trying = false;
    n->again_ms = clock_mono_ms() + HELPER_AGAIN_MS;
}

/* "no NETWORK WHY": of one network, or of each exit, and the others go on. */
static bool is_refusal(struct vpns *v, const char *text)
{
    struct vpn *n;
    LIST_FOREACH(n, &v->all, link)
    {
        size_t len = strlen(n->real);
        if (strncmp(text, "no ", 3) == 0 && strncmp(text + 3, n->real, len) == 0 &&
            text[3 + len] == ' ') {
            cannot(n, text + 4 + len);
        }
    }
    return strncmp(text, "no ", 3) == 0; /* also of one that has gone since */
}

/* Root may have let it meanwhile. */
void vpn_host_try_again(struct vpn *n, uint64_t now_ms)
{
    if (n->why[0] == '\0' || n->v->helper < 0 || now_ms < n->again_ms) {
        return;
    }
    if (n->trying) {
        n->why[0] = '\0';
    } else {
        vpn_host_prepare(n);
        n->again_ms = now_ms + HELPER_AGAIN_MS;
    }
    n->trying = !n->trying;
}

void vpn_host_look(struct vpns *v)
{
    char text[VPN_DETAIL_MAX + IP6_PREFIX_TEXT_MAX];
    if (v->helper < 0 && v->asked < 0 && clock_mono_ms() - v->helper_ms >= HELPER_AGAIN_MS) {
        helper_begin(v);
    }
    if (v->asked >= 0 && helper_answered(v)) {
        struct vpn *n;
        vpn_ipv6_send_link_policy(v);
        LIST_FOREACH(n, &v->all, link)
        {
            vpn_host_prepare(n);
        }
    }
    int rc = v->helper < 0 ? 0 : net_helper_heard(v->helper, text, sizeof text);
    while (rc > 0 && (vpn_ipv6_take_answer(v, text) || is_refusal(v, text) ||
                      strcmp(text, "ok exit-dns") == 0)) {
        rc = net_helper_heard(v->helper, text, sizeof text);
    }
    if (rc != 0) {
        helper_lost(v, rc > 0 ? text : "rap-net exited");
    } else if (v->helper >= 0 && !vswitch_has_tun(v->sw)) {
        helper_lost(v, "the tunnel device was deleted and is being recreated");
    } else if (v->helper >= 0 && helper_is_stalled(v)) {
        helper_lost(v, STALLED);
    }
}

static void ask_keys(struct vpn *n);

void vpn_host_hold(struct vpn *n, int64_t left_ms)
{
    char text[128];
    if (n->ipv6_only) { /* otherwise the IPv4 part keeps the tunnel open for both */
        vpn_ipv6_hold(n, left_ms);
        return;
    }
    if (n->peer[0] != '\0' && !n->peer_up) {
        ask_keys(n);
        return;
    }
    const char *by = n->peer[0] != '\0' ? "peer" : n->address[0] == '\0' ? "-" : n->address;
    (void)snprintf(text, sizeof text, "hold %lld %s %s%s %s", (long long)left_ms, n->real,
                   n->bare ? "via:" : "", by, n->text);
    (void)vpn_host_send(n->v, text, true);
}

void vpn_host_let_go(struct vpn *n, bool forget)
{
    char text[64];
    n->peer_up = false;
    if (n->ipv6_only) {
        vpn_ipv6_hold(n, 0);
        return;
    }
    (void)snprintf(text, sizeof text, "%s %s", forget ? "forget" : "release", n->real);
    (void)vpn_host_send(n->v, text, false);
}

static void on_keys(void *data, const struct uuid *vpn_id, const char *message, const char *why)
{
    struct vpns *v = data;
    struct vpn *n = vpns_find(v, vpn_id);
    v->questions--;
    if (n != NULL) {
        n->peer_asked = false;
        if (message == NULL) {
            cannot(n, why);
        } else if (n->runs && v->helper >= 0) {
            n->peer_up = vpn_host_send(v, message, false);
            if (n->peer_up) {
                vpn_host_hold(n, tenure_left_ms(&n->tenure, tenure_now()));
            }
            vswitch_tell(v->sw, &n->id);
        }
    }
    vpns_maybe_closed(v);
}

static void ask_keys(struct vpn *n)
{
    if (!n->peer_asked) {
        n->peer_asked = true;
        n->v->questions++;
        vpn_peer_ask(&(struct vpn_peer_question){.loop = n->v->cfg.loop,
                                                 .secrets = &n->v->cfg.secrets,
                                                 .vpn_id = n->id,
                                                 .credential = n->credential,
                                                 .name = n->name,
                                                 .peer = n->peer,
                                                 .network = n->real,
                                                 .data = n->v,
                                                 .cb = on_keys});
    }
}
