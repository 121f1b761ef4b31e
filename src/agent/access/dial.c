/* From a resource to a connection: what was checked is what is dialled, for a name may say something else the next
 * time. Addresses are tried one after the other. */
#include "agent/access/egress_impl.h"
#include "agent/access/session_recording.h"
#include "agent/access/ssh_account.h"
#include "agent/access/target_lookup.h"

#include "base/clock.h"
#include "base/net/place.h"
#include "base/text.h"
#include "vpn/nat64.h"
#include "wire/messages/recording_msg.h"

#define ATTEMPT_MS 4000
#define ACCOUNT_LOOKUP_MS 1000 /* a login does not wait longer for a diagnosis */
#define ACCOUNT_CREATION_MS (10000 - TICK_MS)

struct dial {
    struct stream *stream; /* NULL: nobody waits any more */
    struct access *a;
    struct target target;
    char target_text[RESOURCE_REF_MAX_BYTES + 1]; /* as in the lease */
    struct addr own[OWN_ADDRESSES_MAX];
    size_t own_count;
    struct target_lookup_user lookup;
    struct addrinfo *numeric; /* the list, if the target is an address */
    const struct addrinfo *list, *next;
    bool ssh, second; /* look at the list once more, for what was put off */
    bool recorded;    /* the session must be recorded, so it comes from SSHD_RECORDED_NET */
    bool is_checked;  /* the target has accepted the connection of a target check */
    bool awaits_helper;
    struct ssh_account_lookup *account; /* after the connection is made; or NULL */
    uv_tcp_t *tcp;
    uv_connect_t connect;
    uint64_t began_ms, attempt_ms;
    int rc;
    struct errmsg em;
    enum member_fault refusal_fault; /* with -ERR_TARGET_REFUSED */
};

/* An SSH server shuts out an address from which somebody failed to log in a few times. So that this befalls nobody else, and for
 * it to know whose connection it has (ssh.c), each one to a server on this host comes from an address of its own, which only IPv4
 * has there. */
#define OWN_NET 0x7f400000u /* 127.64.0.0/10 */
#define OWN_HOSTS 0x003fffffu

static uint32_t own_address(const struct dial *d, uint32_t host)
{
    return d->recorded ? SSHD_RECORDED_ADDRESS | (host & SSHD_RECORDED_HOSTS)
                       : OWN_NET | (host & OWN_HOSTS);
}

static void note_own_address(const struct dial *d, struct stream *st)
{
    struct sockaddr_storage ss;
    struct sockaddr_in from;
    int len = sizeof ss;
    if (d->ssh && uv_tcp_getsockname(d->tcp, (struct sockaddr *)&ss, &len) == 0 &&
        ss.ss_family == AF_INET) {
        memcpy(&from, &ss, sizeof from);
        if (ntohl(from.sin_addr.s_addr) == own_address(d, ntohl(from.sin_addr.s_addr))) {
            st->from = from;
            st->from_ms = clock_mono_ms();
        }
    }
}

static enum member_fault fault_of_dial(const struct dial *d, int rc)
{
    if (rc == -ERR_TARGET_UNREACHABLE) {
        return MEMBER_FAULT_UNREACHABLE;
    }
    if (rc == -ERR_BUSY) {
        return MEMBER_FAULT_BUSY;
    }
    if (rc != -ERR_TARGET_REFUSED) {
        return d->stream->fault;
    }
    /* Each member has its own resolver. The fault must not show an organization whether the name exists. */
    const bool is_restricted_name = d->target.restricted && d->lookup.lookup != NULL &&
                                    strchr(d->target.host, ':') == NULL &&
                                    d->target.ranges[0] != '\0';
    return is_restricted_name ? MEMBER_FAULT_UNREACHABLE : d->refusal_fault;
}

static void finish(struct dial *d, int rc)
{
    struct stream *st = d->stream;
    struct access *a = d->a;
    struct errmsg em = d->em;
    if (st != NULL) {
        st->dial = NULL;
        st->tcp = rc == 0 ? d->tcp : NULL;
    }
    if (st != NULL && st->tcp != NULL) {
        st->is_ssh = d->ssh;
        note_own_address(d, st);
    }
    if (st != NULL && fault_of_dial(d, rc) != MEMBER_FAULT_NONE) {
        egress_note_outcome(st, fault_of_dial(d, rc), em.text);
    }
    ssh_account_cancel(d->account);
    target_lookup_leave(&d->lookup);
    uv_freeaddrinfo(d->numeric);
    free(d);
    if (st != NULL) {
        egress_dialled(st, rc, em.text);
    }
    access_release(a);
}

static void on_account_state(void *data, enum ssh_account_state state)
{
    static const enum ssh_obstacle obstacles[] = {
        [SSH_ACCOUNT_UNKNOWN] = SSH_OBSTACLE_NONE,
        [SSH_ACCOUNT_USABLE] = SSH_OBSTACLE_NONE,
        [SSH_ACCOUNT_MISSING] = SSH_OBSTACLE_ACCOUNT_MISSING,
        [SSH_ACCOUNT_SHELL_MISSING] = SSH_OBSTACLE_SHELL_MISSING,
        [SSH_ACCOUNT_SHELL_DISABLED] = SSH_OBSTACLE_SHELL_DISABLED};
    struct dial *d = data;
    d->account = NULL;
    if (d->stream != NULL) { /* otherwise the socket is closing */
        /* Root has deleted a personal account. The helper restores it, and `useradd` would cause a collision. */
        const bool is_lost = state == SSH_ACCOUNT_MISSING && ssh_login_may_be_personal(d->stream);
        d->stream->ssh_obstacle = is_lost ? SSH_OBSTACLE_ACCOUNT_FAILED : obstacles[state];
        finish(d, 0);
    }
}

/* Sets the stream's obstacle, or starts a lookup that will. The user learns nothing about an account that is not granted. */
static void find_ssh_obstacle(struct dial *d)
{
    struct stream *st = d->stream;
    if (!d->ssh || st->ssh_obstacle != SSH_OBSTACLE_NONE || !ssh_login_is_granted(st)) {
        return;
    }
    const struct addr peer = egress_peer_address(d->tcp);
    switch (ssh_keyless_at(d->a, &peer)) {
        case SSH_KEYLESS_OTHER_SERVER:
            break;
        case SSH_KEYLESS_OFF:
            st->ssh_obstacle = SSH_OBSTACLE_KEYLESS_OFF;
            break;
        case SSH_KEYLESS_ON:
            d->attempt_ms = clock_mono_ms();
            d->account = ssh_account_lookup(d->a, blob_str(st->ssh_login),
                                            blob_str(st->session->person->login), on_account_state,
                                            d);
            break;
    }
}

static void try_next(struct dial *d);

/* An attempt that came to nothing has closed its socket. */
static void on_failed(uv_handle_t *h)
{
    struct dial *d = h->data;
    free(d->tcp);
    d->tcp = NULL;
    if (d->is_checked) {
        finish(d, 0);
    } else {
        try_next(d);
    }
}

static void on_connected(uv_connect_t *rq, int status)
{
    struct dial *d = rq->data;
    d->is_checked = status == 0 && d->stream != NULL && d->stream->is_target_check;
    if (status == 0 && d->stream != NULL && !d->is_checked) {
        (void)uv_tcp_nodelay(d->tcp, 1);
        (void)uv_tcp_keepalive(d->tcp, 1, 60);
        find_ssh_obstacle(d);
        if (d->account == NULL) {
            finish(d, 0);
        }
        return;
    }
    if (status != 0 && d->stream != NULL) {
        d->rc = errmsg_set(&d->em, -ERR_TARGET_UNREACHABLE, "cannot connect to port %s of %s: %s",
                           d->target.port, d->target.own ? "the serving node" : d->target.host,
                           uv_strerror(status));
    }
    if (!uv_is_closing((uv_handle_t *)d->tcp)) {
        uv_close((uv_handle_t *)d->tcp, on_failed);
    }
}

static bool admits(struct dial *d, const struct addrinfo *ai, struct addr *ret)
{
    struct errmsg em = ERRMSG_INIT;
    if (ai->ai_addrlen > sizeof ret->ss) {
        return false;
    }
    *ret = (struct addr){.len = ai->ai_addrlen};
    memcpy(&ret->ss, ai->ai_addr, ai->ai_addrlen);
    int rc = target_admits(&d->target, ret, d->own, d->own_count, &em);
    if (rc == 0 && d->recorded && (ret->ss.ss_family != AF_INET || !addr_is_loopback(ret))) {
        rc = errmsg_set(&em, -ERR_RECORDED,
                        "this resource requires session recording, but its target has no IPv4 "
                        "loopback address: open the resource in the web console");
    }
    if (rc != 0 && target_admits(&d->target, ret, NULL, 0, NULL) == 0) {
        d->refusal_fault = MEMBER_FAULT_UNABLE; /* the address is local only for this member */
    }
    if (rc != 0 && d->rc == 0) {
        d->rc = rc;
        d->em = em;
    }
    return rc == 0;
}

/* Only a recorded session fails without its address, because sshd would then allow other login methods. */
static int take_own_address(const struct dial *d, const struct addr *to)
{
    struct sockaddr_in from = {.sin_family = AF_INET};
    int rv = 0;
    if (d->ssh && addr_is_loopback(to) && to->ss.ss_family == AF_INET) {
        from.sin_addr.s_addr = htonl(own_address(d, d->a->dialled++));
        rv = uv_tcp_bind(d->tcp, (const struct sockaddr *)&from, 0);
    }
    return d->recorded ? rv : 0;
}

void egress_bind_own_address(struct access *a, uv_tcp_t *tcp, const struct addr *to)
{
    (void)take_own_address(&(struct dial){.a = a, .tcp = tcp, .ssh = true}, to);
}

static bool is_put_off(const struct dial *d, const struct addr *to)
{
    return d->ssh && addr_is_loopback(to) && to->ss.ss_family == AF_INET6;
}

static const struct addrinfo *next_address(struct dial *d)
{
    if (d->next == NULL && d->ssh && !d->second) {
        d->second = true;
        d->next = d->list;
    }
    const struct addrinfo *ai = d->next;
    d->next = ai == NULL ? NULL : ai->ai_next;
    return ai;
}

static void try_next(struct dial *d)
{
    struct addr to;
    const struct addrinfo *ai;
    while (d->stream != NULL && (ai = next_address(d)) != NULL) {
        if (!admits(d, ai, &to) || is_put_off(d, &to) != d->second) {
            continue;
        }
        to = nat64_destination(&to, NAT64_ORDINARY);
        d->tcp = xcalloc(1, sizeof *d->tcp);
        CHECK(uv_tcp_init_ex(d->a->cfg.loop, d->tcp, to.ss.ss_family) == 0);
        duct_reset_on_close((uv_stream_t *)d->tcp, true);
        int rv = take_own_address(d, &to);
        d->tcp->data = d;
        d->connect.data = d;
        d->attempt_ms = clock_mono_ms();
        if (rv == 0) {
            rv = uv_tcp_connect(&d->connect, d->tcp, (const struct sockaddr *)&to.ss, on_connected);
        }
        if (rv != 0) {
            d->rc = errmsg_set(&d->em, -ERR_TARGET_UNREACHABLE, "%s: %s", d->target.host,
                               uv_strerror(rv));
            uv_close((uv_handle_t *)d->tcp, on_failed);
        }
        return;
    }
    finish(d, d->rc != 0 ? d->rc
                         : errmsg_set(&d->em, -ERR_TARGET_UNREACHABLE,
                                      "target host %s has no IP address", d->target.host));
}

static void on_looked_up(struct target_lookup_user *user, const char *error,
                         const struct addrinfo *list)
{
    struct dial *d = container_of(user, struct dial, lookup);
    d->list = d->next = list;
    if (error != NULL && d->target.restricted) {
        d->rc = target_refuse_restricted(&d->target, &d->em);
    } else if (error != NULL) {
        d->rc = errmsg_set(&d->em, -ERR_TARGET_UNREACHABLE,
                           "the serving node cannot resolve %s: %s", d->target.host, error);
    }
    try_next(d);
}

static void enter_network(struct stream *st, const struct config_lease *l)
{
    const struct access *a = st->session->a;
    struct errmsg em = ERRMSG_INIT;
    st->session->network = true;
    int rc = a->cfg.network == NULL
                 ? errmsg_set(&em, -ERR_TARGET_REFUSED, "this node cannot act as a subnet router")
                 : a->cfg.network(a->cfg.data, l, &st->plug, &em);
    egress_set_fault(st, rc == 0 ? MEMBER_FAULT_NONE : MEMBER_FAULT_UNABLE);
    egress_dialled(st, rc, em.text);
}

/* sshd runs no key command for a missing account, so a first login waits here until the helper has created it. */
static void look_up_target(struct dial *d)
{
    struct stream *st = d->stream;
    if (d->ssh && !st->is_target_check && ssh_login_may_be_personal(st)) {
        account_link_update(d->a); /* Root may have opted in since the last tick. */
        const enum ssh_obstacle obstacle = personal_account_obstacle(st->session,
                                                                     blob_str(d->target_text));
        st->ssh_obstacle = st->ssh_login[0] == '\0' ? SSH_OBSTACLE_NONE : obstacle;
        d->awaits_helper = obstacle == SSH_OBSTACLE_HELPER_DOWN && d->a->helper != NULL &&
                           clock_mono_ms() - d->began_ms < ACCOUNT_CREATION_MS;
        if (d->awaits_helper) {
            return;
        }
    }
    /* A numeric address needs no thread, which on a busy host would wait for a processor. */
    static const struct addrinfo numeric = {
        .ai_family = AF_INET, .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    if (strchr(d->target.host, ':') == NULL &&
        getaddrinfo(d->target.host, d->target.port, &numeric, &d->numeric) == 0) {
        on_looked_up(&d->lookup, NULL, d->numeric);
        return;
    }
    const int rc = target_lookup_join(d->a, &d->target, st->session->organization, &d->lookup,
                                      &d->em);
    if (rc != 0) {
        finish(d, rc);
    }
}

void egress_dial(struct stream *st, const struct config_lease *l)
{
    if (blob_equal(l->protocol, blob_str("network"))) {
        enter_network(st, l);
        return;
    }
    struct access *a = st->session->a;
    struct dial *d = xcalloc(1, sizeof *d);
    *d = (struct dial){.stream = st,
                       .a = a,
                       .began_ms = clock_mono_ms(),
                       .ssh = blob_equal(l->protocol, blob_str("ssh"))};
    st->dial = d;
    access_hold(a);
    d->lookup.cb = on_looked_up;
    d->own_count = place_own_addresses(d->own);
    text_copy(d->target_text, sizeof d->target_text, l->target);
    int rc = target_parse(l, &d->target, &d->em);
    if (rc == 0 && lease_family(l) == FAMILY_OTHER && !st->is_target_check) {
        rc = ssh_recording_prepare(st, l, &d->target, &d->em);
        d->recorded = session_recording_is_required(st->session);
    }
    if (rc != 0) {
        finish(d, rc);
        return;
    }
    look_up_target(d);
}

void egress_dial_cancel(struct stream *st)
{
    struct dial *d = st->dial;
    if (d == NULL) {
        return;
    }
    st->dial = NULL;
    d->stream = NULL;
    if (d->lookup.is_waiting || d->awaits_helper) {
        finish(d, -ERR_CANCELED);
    } else if (d->tcp != NULL && !uv_is_closing((uv_handle_t *)d->tcp)) {
        uv_close((uv_handle_t *)d->tcp, on_failed);
    }
}

void egress_dial_tick(struct stream *st, uint64_t now_ms)
{
    struct dial *d = st->dial;
    if (d != NULL && d->awaits_helper) {
        d->awaits_helper = false;
        look_up_target(d);
    } else if (d != NULL && d->account != NULL) {
        if (now_ms > d->attempt_ms + ACCOUNT_LOOKUP_MS) {
            finish(d, 0);
        }
    } else if (d != NULL && d->tcp != NULL && now_ms - d->attempt_ms > ATTEMPT_MS &&
               !uv_is_closing((uv_handle_t *)d->tcp)) {
        d->rc = errmsg_set(&d->em, -ERR_TARGET_UNREACHABLE, "connection to %s port %s timed out",
                           d->target.host, d->target.port);
        uv_close((uv_handle_t *)d->tcp, on_failed);
    }
}

struct addr egress_peer_address(const uv_tcp_t *tcp)
{
    struct addr peer = {.len = 0};
    int len = sizeof peer.ss;
    if (uv_tcp_getpeername(tcp, (struct sockaddr *)&peer.ss, &len) == 0) {
        peer.len = (socklen_t)len;
    }
    return peer;
}

uint16_t egress_local_port(const uv_tcp_t *tcp)
{
    struct addr own = {.len = sizeof own.ss};
    int len = sizeof own.ss;
    return uv_tcp_getsockname(tcp, (struct sockaddr *)&own.ss, &len) == 0 ? addr_port(&own) : 0;
}
