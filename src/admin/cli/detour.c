#include "admin/cli/detour.h"

#include "admin/cli/client.h"
#include "admin/cli/failover.h"
#include "base/clock.h"
#include "base/text.h"
#include "client/https/api_tunnel.h"
#include "client/https/portal.h"
#include "client/https/retry_after.h"

#define EXEMPT_ADVICE "exempt this address from the network's TLS inspection and server name filter"

/* --- one transfer --- */

static bool uses_tunnel(const struct remote *r)
{
    return r->detour.address[0] != '\0' && strcmp(r->detour.address, r->via) == 0;
}

static bool is_filter(enum obstacle obstacle)
{
    return obstacle == OBSTACLE_CLOSED || obstacle == OBSTACLE_STALLED;
}

/* The pinned session is safe behind any certificate, but the user must learn of an interceptor that this host does not trust. Behind
 * a filter, the certificate is the web console's, which may be self-signed. */
static curl_socket_t open_tunnel_socket(void *data, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct detour *d = data;
    (void)purpose;
    api_tunnel_close(d->tunnel);
    d->tunnel = NULL;
    return api_tunnel_open(d->address,
                           is_filter(d->reason) ? CARRIER_TRUST_ANY : CARRIER_TRUST_SYSTEM, to,
                           &d->tunnel);
}

bool detour_attach(struct remote *r)
{
    if (!uses_tunnel(r)) {
        return false;
    }
    CHECK(curl_easy_setopt(r->curl, CURLOPT_OPENSOCKETFUNCTION, open_tunnel_socket) == CURLE_OK);
    CHECK(curl_easy_setopt(r->curl, CURLOPT_OPENSOCKETDATA, &r->detour) == CURLE_OK);
    return true;
}

static enum obstacle judge_unpinned_response(struct remote *r, struct blob doc)
{
    long status = 0;
    (void)curl_easy_getinfo(r->curl, CURLINFO_RESPONSE_CODE, &status);
    if (portal_describe_transfer(r->via, r->curl, &r->detour.response)) {
        return OBSTACLE_PORTAL;
    }
    const bool is_of_api = status < 300 ? doc.len > 0 : mp_find(doc, "code").len > 0;
    if (is_of_api || retry_after_ms(r->curl) > 0) {
        return OBSTACLE_NONE;
    }
    (void)errmsg_set(&r->detour.response, 0,
                     "the response from %s is not an authority's (HTTP %ld)", r->via, status);
    return status < 300 ? OBSTACLE_PORTAL : OBSTACLE_FOREIGN_RESPONSE;
}

static enum obstacle judge_failed_transfer(const struct remote *r, CURLcode code)
{
    long connections = 0, proxy_status = 0;
    (void)curl_easy_getinfo(r->curl, CURLINFO_NUM_CONNECTS, &connections);
    (void)curl_easy_getinfo(r->curl, CURLINFO_HTTP_CONNECTCODE, &proxy_status);
    const bool sent = r->delivery != DELIVERY_NOT_SENT;
    if (connections == 0 || proxy_status >= 300 || (sent && !r->unknown)) {
        return OBSTACLE_NONE;
    }
    if (code == CURLE_OPERATION_TIMEDOUT && !sent) {
        return OBSTACLE_STALLED;
    }
    const bool closed = code == CURLE_SSL_CONNECT_ERROR || code == CURLE_SEND_ERROR ||
                        code == CURLE_RECV_ERROR || code == CURLE_GOT_NOTHING;
    if (!closed) {
        return OBSTACLE_NONE;
    }
    return sent ? OBSTACLE_UNANSWERED : OBSTACLE_CLOSED;
}

void detour_observe(struct remote *r, int curl_code, struct blob doc)
{
    if (curl_code != CURLE_OK) {
        r->detour.obstacle = judge_failed_transfer(r, (CURLcode)curl_code);
    } else {
        r->detour.obstacle = r->unknown ? judge_unpinned_response(r, doc) : OBSTACLE_NONE;
    }
}

/* --- the diagnosis --- */

/* NULL: the tunnel's failure adds nothing to that of the direct connection. */
static const char *advise_on_tunnel(enum obstacle obstacle, const struct carrier_report *tunnel)
{
    if (obstacle == OBSTACLE_UNANSWERED && tunnel->status == 0) {
        return NULL; /* The server may be a busy authority with a self-signed certificate. */
    }
    if (obstacle == OBSTACLE_PORTAL || tunnel->failure == CARRIER_INTERCEPTED) {
        return PORTAL_ADVICE;
    }
    if (tunnel->status != 0 || !is_filter(obstacle)) {
        return "check the address. If it is correct, allow WebSockets to it in the proxy, "
               "or " EXEMPT_ADVICE;
    }
    return NULL;
}

/* The first address is the user's, so its diagnosis stays. */
static void diagnose(struct remote *r, int rc, struct blob problem,
                     const struct carrier_report *tunnel)
{
    struct detour *d = &r->detour;
    struct errmsg direct = d->response;
    const char *next = advise_on_tunnel(d->obstacle, tunnel);
    const char *why = tunnel->why.text;
    if (d->obstacle == OBSTACLE_NONE || d->diagnosis.rc != 0 || next == NULL) {
        return;
    }
    if (is_filter(d->obstacle)) {
        (void)errmsg_set(&direct, 0, "TLS to %s fails for the server name " REMOTE_HOST, r->via);
    } else if (d->obstacle == OBSTACLE_UNANSWERED) {
        (void)errmsg_set(&direct, 0, "https://%s closed the connection", r->via);
    } else if (d->obstacle == OBSTACLE_FOREIGN_KEY) {
        mp_find_str(problem, "detail", direct.text, sizeof direct.text);
    }
    const bool adds = why[0] != '\0' && strcmp(why, direct.text) != 0;
    d->diagnosis = (struct diagnosis){.rc = rc, .next = next};
    (void)snprintf(d->diagnosis.text, sizeof d->diagnosis.text, "%s%s%.340s", direct.text,
                   adds ? ". The HTTPS fallback also failed: " : "", adds ? why : "");
}

/* --- one request --- */

void detour_end(struct remote *r)
{
    curl_easy_cleanup(r->curl);
    r->curl = NULL;
    api_tunnel_close(r->detour.tunnel);
    r->detour.tunnel = NULL;
    r->detour.address[0] = '\0';
    r->detour.reason = OBSTACLE_NONE;
}

void detour_begin(struct remote *r, const char *address, enum obstacle reason)
{
    detour_end(r);
    text_copy(r->detour.address, sizeof r->detour.address, blob_str(address));
    r->detour.reason = reason;
}

/* After a request through the tunnel: ends the detour and returns true if the tunnel could not be opened. */
static bool abandon_failed_tunnel(struct remote *r, struct carrier_report *ret)
{
    if (api_tunnel_report(r->detour.tunnel, ret) || r->delivery != DELIVERY_NOT_SENT) {
        return false;
    }
    r->detour.obstacle = r->detour.reason;
    detour_end(r);
    return true;
}

/* rc and doc are the result of the direct connection, which stands if the tunnel cannot be opened. */
static int go_around(struct cli *c, const struct api_request *request, detour_send send, int rc,
                     struct buf *doc)
{
    struct remote *r = c->remote;
    struct carrier_report tunnel;
    const enum remote_delivery delivery = r->delivery;
    detour_begin(r, r->via, r->detour.obstacle);
    const int tunnel_rc = send(c, request, AUTHORITIES_MAX, doc);
    if (r->detour.reason == OBSTACLE_FOREIGN_KEY && r->delivery == DELIVERY_UNVERIFIED) {
        /* An impostor at the end of the tunnel is reported like one without it. */
        detour_end(r);
        return send(c, request, AUTHORITIES_MAX, doc);
    }
    if (!abandon_failed_tunnel(r, &tunnel)) {
        return tunnel_rc;
    }
    r->delivery = delivery;
    if (r->detour.obstacle == OBSTACLE_FOREIGN_KEY) {
        /* The key may still belong to another authority behind a load balancer. */
        rc = send(c, request, AUTHORITIES_MAX, doc);
    } else if (r->detour.obstacle == OBSTACLE_PORTAL) {
        rc = -ERR_UNREACHABLE;
    }
    diagnose(r, rc, buf_blob(doc), &tunnel);
    return rc;
}

int detour_request(struct cli *c, const struct api_request *request, detour_send send,
                   struct buf *doc)
{
    struct remote *r = c->remote;
    struct api_request rest = *request;
    const uint64_t began_ms = clock_mono_ms();
    if (uses_tunnel(r)) {
        struct carrier_report tunnel;
        const int rc = send(c, request, AUTHORITIES_MAX, doc);
        if (!abandon_failed_tunnel(r, &tunnel)) {
            return rc;
        }
        if (r->detour.skip_direct) {
            diagnose(r, rc, buf_blob(doc), &tunnel);
            return rc;
        }
        rest.timeout_ms = client_attempt_ms(clock_mono_ms() - began_ms, request->timeout_ms);
    }
    const int rc = send(c, &rest, 1, doc);
    if (r->detour.obstacle == OBSTACLE_NONE || r->detour.obstacle == OBSTACLE_STALLED) {
        return rc;
    }
    rest.timeout_ms = client_attempt_ms(clock_mono_ms() - began_ms, request->timeout_ms);
    return go_around(c, &rest, send, rc, doc);
}
