/* The addresses are dialled in order, without waiting for a silent one (RFC 8305 section 5). Each attempt is a lane:
 *
 *   the server lacks the cluster's certificate -> another lane accepts a certificate that the system trusts
 *   TCP is connected, but TLS stalls           -> another lane uses smaller segments, and a third the public name
 *   TLS fails for both names                   -> another lane looks for a captive portal in plain HTTP
 *   verified and upgraded                      -> all other lanes are cancelled */
#include "client/https/carrier_dial.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/os/network.h"
#include "base/text.h"
#include "client/https/curl_nat64.h"
#include "client/https/curl_trust.h"
#include "client/https/portal.h"
#include "client/https/retry_after.h"
#include "vpn/around.h"

#define CONNECT_MS 10000L
#define LANE_DELAY_MS 400
#define LANE_SLOW_MS 2000
#define HOLD_MAX_MS 300000U /* The fallback may be the only path, so Retry-After has a lower limit. */
#define LANES_MAX 96
#define RACE_POLL_MS 100
#define SMALLEST_SEGMENT_BYTES 536 /* fits the 576 bytes that every IPv4 host accepts */
#define HTTP_PROXY_LOGIN_REQUIRED 407

struct lane_plan {
    char address[HOSTPORT_MAX + 1];
    bool guess;
    bool root_only;    /* a certificate that the system trusts is not enough */
    bool system_trust; /* this lane expects such a certificate */
    bool direct;       /* it ignores the saved proxy, which may be gone */
    bool small;        /* it uses the smallest segments */
    bool foreign;      /* the server has presented another certificate than the cluster's */
    bool probe;        /* it sends a plain HTTP request, and cannot win */
};

struct lane {
    struct lane_plan plan;
    CURL *curl; /* NULL: not running */
    struct curl_slist *connect_to;
    struct temp_file root;
    struct https_proxy proxy;
    uint64_t started_ms;
    const struct carrier_plan *cluster;
    bool pinned, slow;
};

struct dial_race {
    struct carrier *c;
    const struct carrier_user *user;
    CURLM *multi;
    struct lane lanes[LANES_MAX];
    size_t count, running;
    size_t next, planned; /* of the lanes that start in turn */
    uint64_t next_ms;
    struct carrier_report worst;
    const struct lane *worst_lane;
    struct carrier_link link;
};

#define LANE_SETOPT(l, option, value) CHECK(curl_easy_setopt((l)->curl, option, value) == CURLE_OK)

/* --- Retry-After --- */

/* Replaces the hold that ends first, and appends the delay to the cause. */
static void hold_lane(struct carrier *c, const struct lane *l, uint32_t delay_ms,
                      struct errmsg *why)
{
    struct carrier_hold *hold = c->holds;
    if (delay_ms == 0) {
        return;
    }
    for (struct carrier_hold *h = c->holds; h < c->holds + ARRAY_SIZE(c->holds); h++) {
        hold = h->until_ms < hold->until_ms ? h : hold;
    }
    delay_ms = delay_ms < HOLD_MAX_MS ? delay_ms : HOLD_MAX_MS;
    hold->until_ms = clock_mono_ms() + delay_ms;
    text_copy(hold->address, sizeof hold->address, blob_str(l->plan.address));
    text_copy(hold->proxy, sizeof hold->proxy, blob_str(https_proxy_name(l->proxy.url)));
    retry_after_add_note(delay_ms, why);
}

static bool is_lane_held(const struct carrier *c, const struct lane *l)
{
    for (const struct carrier_hold *h = c->holds; h < c->holds + ARRAY_SIZE(c->holds); h++) {
        if (h->until_ms > clock_mono_ms() && strcmp(h->address, l->plan.address) == 0 &&
            strcmp(h->proxy, https_proxy_name(l->proxy.url)) == 0) {
            return true;
        }
    }
    return false;
}

/* --- the report --- */

static pthread_mutex_t report_lock = PTHREAD_MUTEX_INITIALIZER;

void carrier_get_report(const struct carrier *c, struct carrier_report *ret)
{
    CHECK(pthread_mutex_lock(&report_lock) == 0);
    *ret = c->report;
    CHECK(pthread_mutex_unlock(&report_lock) == 0);
}

static struct carrier_report report_of(const struct carrier *c, const struct lane *l,
                                       enum carrier_failure failure, const char *why)
{
    struct carrier_report report = {.failure = failure};
    text_copy(report.why.text, sizeof report.why.text, blob_str(why));
    text_copy(report.proxy, sizeof report.proxy, blob_str(https_proxy_name(l->proxy.url)));
    text_copy(report.address, sizeof report.address,
              blob_str(failure == CARRIER_NO_FAILURE ? l->plan.address : c->report.address));
    return report;
}

static void publish(struct carrier *c, const struct carrier_report *report)
{
    CHECK(pthread_mutex_lock(&report_lock) == 0);
    c->report = *report;
    CHECK(pthread_mutex_unlock(&report_lock) == 0);
}

static void note_report(struct dial_race *r, const struct lane *l,
                        const struct carrier_report *report)
{
    const struct lane *worst = r->worst_lane;
    const enum carrier_failure failure = report->failure;
    const bool says_more = worst == NULL || (worst->plan.guess && !l->plan.guess) ||
                           (worst->plan.guess == l->plan.guess &&
                            (failure > r->worst.failure ||
                             (failure == r->worst.failure && l <= worst)));
    if (!says_more) {
        return;
    }
    r->worst = *report;
    r->worst_lane = l;
    /* It takes several lanes to find an interception again, so that report lasts until the race ends. */
    if (r->c->report.failure != CARRIER_INTERCEPTED) {
        publish(r->c, report);
    }
}

static void note_failure(struct dial_race *r, const struct lane *l, enum carrier_failure failure,
                         const char *why)
{
    const struct carrier_report report = report_of(r->c, l, failure, why);
    note_report(r, l, &report);
}

/* If port 443 is only a guess, the authority's host may run an unrelated web server there. */
static enum carrier_failure interception_at(const struct lane *l)
{
    const char *port = strrchr(l->plan.address, ':');
    return l->plan.guess && port != NULL && strcmp(port, ":443") == 0 ? CARRIER_REJECTED
                                                                      : CARRIER_INTERCEPTED;
}

const char *carrier_failure_code(enum carrier_failure failure)
{
    switch (failure) {
        case CARRIER_NO_FAILURE:
            return NULL;
        case CARRIER_UNREACHABLE:
            return "https_unreachable";
        case CARRIER_PROXY_UNREACHABLE:
            return "proxy_unreachable";
        case CARRIER_REJECTED:
            return "https_rejected";
        case CARRIER_INTERCEPTED:
            return CARRIER_INTERCEPTED_CODE;
        case CARRIER_PROXY_REFUSED:
            return "proxy_refused";
        case CARRIER_PROXY_LOGIN:
            return "proxy_login_required";
    }
    return NULL;
}

/* Versions of libcurl differ in which of the two values they set before a proxy responds. */
static bool has_tcp(const struct lane *l)
{
    curl_off_t connect_us = 0;
    long sent_bytes = 0;
    (void)curl_easy_getinfo(l->curl, CURLINFO_CONNECT_TIME_T, &connect_us);
    (void)curl_easy_getinfo(l->curl, CURLINFO_REQUEST_SIZE, &sent_bytes);
    return connect_us > 0 || sent_bytes > 0;
}

static bool is_tls_failure(CURLcode code)
{
    return code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CONNECT_ERROR;
}

static void note_curl_failure(struct dial_race *r, const struct lane *l, CURLcode code)
{
    struct errmsg why = ERRMSG_INIT, scratch = ERRMSG_INIT;
    const char *cause = curl_trust_explain(code, "", &scratch);
    const char *proxy = https_proxy_name(l->proxy.url);
    long status = 0;
    (void)curl_easy_getinfo(l->curl, CURLINFO_HTTP_CONNECTCODE, &status);
    if (proxy[0] != '\0' && status == 0 && !has_tcp(l)) {
        (void)errmsg_set(&why, 0, "cannot connect to proxy %s: %s%s", proxy, cause,
                         curl_trust_advice(code));
        note_failure(r, l, CARRIER_PROXY_UNREACHABLE, why.text);
        return;
    }
    const bool used_host_cas = l->plan.system_trust || (proxy[0] != '\0' && status == 0);
    (void)errmsg_set(&why, 0, "https://%s: %s%s", l->plan.address,
                     status >= 300 ? "no tunnel" : cause,
                     used_host_cas ? curl_trust_advice(code) : "");
    https_proxy_add_note(&l->proxy, status, &why);
    hold_lane(r->c, l, retry_after_ms(l->curl), &why);
    note_failure(r, l,
                 status == HTTP_PROXY_LOGIN_REQUIRED ? CARRIER_PROXY_LOGIN
                 : status >= 300 && status < 500     ? CARRIER_PROXY_REFUSED
                 : is_tls_failure(code)              ? CARRIER_REJECTED
                                                     : CARRIER_UNREACHABLE,
                 why.text);
}

static void note_foreign_certificate(struct dial_race *r, const struct lane *l)
{
    struct errmsg why = ERRMSG_INIT;
    long status = 0;
    (void)curl_easy_getinfo(l->curl, CURLINFO_HTTP_CONNECTCODE, &status);
    if (status == 0 && strncmp(l->proxy.url, "https:", strlen("https:")) == 0) {
        return; /* The certificate is the proxy's own. */
    }
    (void)errmsg_set(&why, 0,
                     "https://%s presented a foreign certificate, which this host does not trust%s",
                     l->plan.address, curl_trust_advice(CURLE_PEER_FAILED_VERIFICATION));
    note_failure(r, l, interception_at(l), why.text);
}

/* An HTTPS listener itself redirects plain HTTP to its own address. */
static void note_probe(struct dial_race *r, const struct lane *l)
{
    struct errmsg why = ERRMSG_INIT;
    const char *to = NULL;
    (void)curl_easy_getinfo(l->curl, CURLINFO_REDIRECT_URL, &to);
    char *own = xasprintf("https://%s", l->plan.address);
    (void)text_cut_suffix(own, ":443");
    if ((to == NULL || strncmp(to, own, strlen(own)) != 0) &&
        portal_describe_transfer(l->plan.address, l->curl, &why)) {
        note_failure(r, l, interception_at(l), why.text);
    }
    free(own);
}

static uint32_t upgrade_delay_ms(const struct http1_head *head)
{
    char value[64], date[64];
    text_copy(value, sizeof value, http1_value(head, "Retry-After"));
    text_copy(date, sizeof date, http1_value(head, "Date"));
    return head->status == 429 || head->status == 503
               ? retry_after_parse(value, date, clock_wall_ms())
               : 0;
}

static void note_refusal(struct dial_race *r, const struct lane *l, const struct http1_head *head)
{
    char location[512];
    struct carrier_report report = report_of(r->c, l, CARRIER_REJECTED, "");
    report.status = head->status;
    text_copy(location, sizeof location, http1_value(head, "Location"));
    if (portal_describe(l->plan.address, (long)head->status, location, &report.why)) {
        report.failure = interception_at(l);
    } else {
        (void)errmsg_set(&report.why, 0,
                         "https://%s did not accept the HTTPS fallback connection: HTTP %u",
                         l->plan.address, head->status);
    }
    hold_lane(r->c, l, upgrade_delay_ms(head), &report.why);
    note_report(r, l, &report);
}

/* --- one lane --- */

/* A tunnel of this host may cover the authority's address, and these packets carry that tunnel. */
static curl_socket_t open_lane_socket(void *data, curlsocktype purpose, struct curl_sockaddr *to)
{
    const struct lane *l = data;
    (void)purpose;
    int fd = curl_nat64_socket(to, NAT64_OWN);
    struct addr a = {.len = (socklen_t)to->addrlen};
    if (fd >= 0) {
        os_tcp_limit_segments(fd, l->plan.small ? SMALLEST_SEGMENT_BYTES : TCP_SAFE_SEGMENT_BYTES);
    }
    if (OS_HAS_TUN && fd >= 0 && to->addrlen <= sizeof a.ss) {
        memcpy(&a.ss, &to->addr, to->addrlen);
        around_tunnels(fd, &a);
    }
    return (curl_socket_t)fd;
}

/* libcurl cannot pin a root by its fingerprint, and its CURLOPT_CERTINFO fails on Ed25519 certificates. */
static int check_pins(void *data, char *server_ip, char *own_ip, int server_port, int own_port)
{
    struct lane *l = data;
    const struct curl_tlssessioninfo *tls = NULL;
    (void)server_ip, (void)own_ip, (void)server_port, (void)own_port;
    l->pinned = curl_easy_getinfo(l->curl, CURLINFO_TLS_SSL_PTR, &tls) == CURLE_OK && tls != NULL &&
                tls->backend == CURLSSLBACKEND_GNUTLS && tls->internals != NULL &&
                l->cluster->is_pinned(tls->internals, &l->cluster->pins);
    return CURL_PREREQFUNC_OK;
}

static int trust_cluster(const struct carrier_plan *plan, struct lane *l, struct errmsg *em)
{
    LANE_SETOPT(l, CURLOPT_SSL_VERIFYHOST, 0L); /* The root signs for its cluster alone. */
    if (plan->root_len == 0) {
        l->cluster =
            plan; /* finish_lane refuses the connection unless check_pins has accepted it. */
        LANE_SETOPT(l, CURLOPT_SSL_VERIFYPEER, 0L);
        LANE_SETOPT(l, CURLOPT_CAINFO, NULL);
        LANE_SETOPT(l, CURLOPT_CAPATH, NULL);
        LANE_SETOPT(l, CURLOPT_PREREQFUNCTION, check_pins);
        LANE_SETOPT(l, CURLOPT_PREREQDATA, l);
        return 0;
    }
    AUTO_BUF(pem, 2 * CERT_DER_MAX);
    const int rc = pki_pem_add(blob_of(plan->root, plan->root_len), &pem);
    if (rc != 0) {
        return errmsg_set(em, rc, "the cluster's root certificate is invalid");
    }
    return curl_trust_only(l->curl, buf_blob(&pem), &l->root, em);
}

static const char *lane_host(const struct lane *l)
{
    return l->plan.system_trust ? l->plan.address : CONTEXT_HOST;
}

static void stop_lane(struct dial_race *r, struct lane *l)
{
    if (l->curl == NULL) {
        return;
    }
    (void)curl_multi_remove_handle(r->multi, l->curl); /* It may not have been added. */
    curl_easy_cleanup(l->curl);
    curl_slist_free_all(l->connect_to);
    temp_file_remove(&l->root);
    free(l->proxy.url);
    *l = (struct lane){.plan = l->plan};
    r->running--;
}

/* A result other than the length ends the transfer. */
static size_t refuse_body(char *bytes, size_t size, size_t count, void *data)
{
    (void)bytes, (void)size, (void)count, (void)data;
    return 0;
}

static void start_lane(struct dial_race *r, struct lane *l)
{
    struct errmsg why = ERRMSG_INIT;
    char *url = xasprintf("%s://%s/", l->plan.probe ? "http" : "https", lane_host(l));
    char *to = xasprintf("::%s", l->plan.address);
    https_proxy_find(l->plan.address, &l->proxy);
    if (!l->plan.direct) {
        https_proxy_use_saved(l->plan.address, &r->c->plan.proxy, &l->proxy);
    }
    l->connect_to = curl_slist_append(NULL, to);
    l->curl = curl_easy_init();
    CHECK(l->connect_to != NULL && l->curl != NULL);
    l->started_ms = clock_mono_ms();
    r->running++;
    curl_trust_host(l->curl);
    LANE_SETOPT(l, CURLOPT_URL, url);
    if (l->plan.probe) {
        LANE_SETOPT(l, CURLOPT_WRITEFUNCTION, refuse_body);
        LANE_SETOPT(l, CURLOPT_TIMEOUT_MS, (long)LANE_SLOW_MS);
    } else {
        LANE_SETOPT(l, CURLOPT_CONNECT_ONLY, 1L);
    }
    if (r->c->plan.trust == CARRIER_TRUST_ANY) {
        LANE_SETOPT(l, CURLOPT_SSL_VERIFYPEER, 0L);
        LANE_SETOPT(l, CURLOPT_SSL_VERIFYHOST, 0L);
        LANE_SETOPT(l, CURLOPT_CAINFO, NULL);
        LANE_SETOPT(l, CURLOPT_CAPATH, NULL);
    }
    LANE_SETOPT(l, CURLOPT_PROXY, l->proxy.url);
    LANE_SETOPT(l, CURLOPT_NOPROXY, ""); /* libcurl would look for the name in the URL */
    LANE_SETOPT(l, CURLOPT_CONNECT_TO, l->connect_to);
    LANE_SETOPT(l, CURLOPT_FRESH_CONNECT, 1L);
    LANE_SETOPT(l, CURLOPT_SSL_SESSIONID_CACHE, 0L); /* each handshake presents a certificate */
    LANE_SETOPT(l, CURLOPT_SSL_ENABLE_ALPN, 0L);     /* HTTP/2 has no Upgrade header */
    LANE_SETOPT(l, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
    LANE_SETOPT(l, CURLOPT_NOSIGNAL, 1L);
    LANE_SETOPT(l, CURLOPT_OPENSOCKETFUNCTION, open_lane_socket);
    LANE_SETOPT(l, CURLOPT_OPENSOCKETDATA, l);
#if LIBCURL_VERSION_NUM >= 0x075700
    /* Cancelling a lane must not wait for its DNS lookup. An older library at run time refuses the option. */
    (void)curl_easy_setopt(l->curl, CURLOPT_QUICK_EXIT, 1L);
#endif
    if (is_lane_held(r->c, l)) {
        stop_lane(r, l); /* The report still has the cause. */
    } else if (l->plan.system_trust || trust_cluster(&r->c->plan, l, &why) == 0) {
        CHECK(curl_multi_add_handle(r->multi, l->curl) == CURLM_OK);
    } else {
        note_failure(r, l, CARRIER_REJECTED, why.text);
        stop_lane(r, l);
    }
    free(url);
    free(to);
}

static struct lane *add_lane(struct dial_race *r, const struct lane_plan *plan)
{
    if (r->count == LANES_MAX) {
        return NULL;
    }
    r->lanes[r->count] = (struct lane){.plan = *plan};
    return &r->lanes[r->count++];
}

static void start_extra_lane(struct dial_race *r, const struct lane_plan *plan)
{
    struct lane *l = add_lane(r, plan);
    if (l != NULL) {
        start_lane(r, l);
    }
}

static bool upgrade_lane(struct dial_race *r, const struct lane *l)
{
    struct errmsg why = ERRMSG_INIT;
    r->link.curl = l->curl;
    const int rc = carrier_upgrade(&r->link, lane_host(l), r->user->target);
    if (rc == 0) {
        return true;
    }
    if (l->plan.system_trust && r->worst.failure == CARRIER_REJECTED) {
        r->worst_lane = NULL; /* The certificate was not the cause. */
    }
    if (rc == -ERR_UNSUPPORTED) {
        note_refusal(r, l, &r->link.head);
    } else {
        (void)errmsg_set(&why, 0, "no response from https://%s", l->plan.address);
        note_failure(r, l, CARRIER_REJECTED, why.text);
    }
    return false;
}

static void try_public_name(struct dial_race *r, const struct lane *l, bool foreign)
{
    if (!l->plan.system_trust && !l->plan.root_only) {
        struct lane_plan again = l->plan;
        again.system_trust = true;
        again.foreign = foreign;
        start_extra_lane(r, &again);
    }
}

static void fail_lane(struct dial_race *r, const struct lane *l, CURLcode code)
{
    CHECK(l->proxy.url != NULL); /* libcurl reports no result for a stopped lane */
    const bool unverified = code == CURLE_PEER_FAILED_VERIFICATION;
    const bool is_first = !l->plan.system_trust || r->c->plan.trust != CARRIER_TRUST_CLUSTER;
    if (is_first && !l->plan.direct) {
        note_curl_failure(r, l, code);
    }
    if (unverified && l->plan.foreign && !l->plan.direct) {
        note_foreign_certificate(r, l);
    }
    if (code == CURLE_SSL_CONNECT_ERROR && l->plan.system_trust && l->proxy.url[0] == '\0') {
        struct lane_plan again = l->plan;
        again.probe = true;
        start_extra_lane(r, &again);
    } else if (is_tls_failure(code)) {
        try_public_name(r, l, unverified);
    }
}

/* Returns whether the lane has won. */
static bool finish_lane(struct dial_race *r, struct lane *l, CURLcode code)
{
    if (l->plan.probe) {
        note_probe(r, l);
    } else if (code != CURLE_OK) {
        fail_lane(r, l, code);
    } else if (!l->plan.system_trust && r->c->plan.root_len == 0 && !l->pinned) {
        fail_lane(r, l, CURLE_PEER_FAILED_VERIFICATION);
    } else if (upgrade_lane(r, l)) {
        return true;
    }
    stop_lane(r, l);
    return false;
}

/* --- the race --- */

static void plan_lanes(struct dial_race *r)
{
    const struct carrier_plan *plan = &r->c->plan;
    struct lane_plan all[LANES_MAX / 4];
    size_t total = 0, count = 0, first = 0;
    struct blob address;
    for (const char *rest = plan->addresses; fallback_next(&rest, &address);) {
        total++;
    }
    for (const char *rest = plan->addresses;
         count < ARRAY_SIZE(all) && fallback_next(&rest, &address); count++) {
        all[count] = (struct lane_plan){.root_only = count + plan->root_only_count >= total,
                                        .guess = count + plan->guess_count >= total,
                                        .system_trust = plan->trust != CARRIER_TRUST_CLUSTER,
                                        .foreign = plan->trust == CARRIER_TRUST_SYSTEM,
                                        .small = r->c->stalled};
        text_copy(all[count].address, sizeof all[count].address, address);
        if (strcmp(all[count].address, r->c->report.address) == 0) {
            first = count + plan->avoid_last;
        }
    }
    for (size_t i = 0; i < count; i++) {
        (void)add_lane(r, &all[(first + i) % count]);
    }
    for (size_t i = 0; i < count; i++) {
        if (https_proxy_saved_applies(all[i].address, &plan->proxy)) {
            all[i].direct = true;
            (void)add_lane(r, &all[i]);
        }
    }
    r->planned = r->count;
}

/* During a TLS handshake without a proxy, libcurl 7.88 has no connect time yet. */
static bool has_connection(const struct lane *l)
{
    long count = 0;
    (void)curl_easy_getinfo(l->curl, CURLINFO_NUM_CONNECTS, &count);
    return count > 0 || has_tcp(l);
}

static void check_slow_lanes(struct dial_race *r)
{
    for (struct lane *l = r->lanes; l < r->lanes + r->count; l++) {
        if (l->curl == NULL || l->slow || l->plan.probe ||
            clock_mono_ms() - l->started_ms < LANE_SLOW_MS) {
            continue;
        }
        l->slow = true;
        if (!l->plan.system_trust && !l->plan.direct) {
            note_curl_failure(r, l, CURLE_OPERATION_TIMEDOUT); /* for `rap doctor`, until it ends */
        }
        if (has_connection(l)) {
            try_public_name(r, l,
                            false); /* A filter may drop the cluster's server name silently. */
        }
        if (!l->plan.small && has_connection(l)) {
            struct lane_plan again = l->plan;
            again.small = true;
            start_extra_lane(r, &again);
        }
    }
}

static struct lane *find_winner(struct dial_race *r)
{
    int left = 0;
    for (const CURLMsg *m; (m = curl_multi_info_read(r->multi, &left)) != NULL;) {
        struct lane *l = r->lanes;
        while (l->curl != m->easy_handle) {
            l++;
        }
        if (m->msg == CURLMSG_DONE && finish_lane(r, l, m->data.result)) {
            return l;
        }
    }
    return NULL;
}

static struct lane *run_race(struct dial_race *r)
{
    struct record_pipe *pipe = r->c->pipe;
    while (!record_pipe_peer_closed(pipe, RECORD_END_THREAD) &&
           (r->running > 0 || r->next < r->planned)) {
        int active = 0;
        struct curl_waitfd closed = {.fd = (curl_socket_t)record_pipe_socket(pipe),
                                     .events = CURL_WAIT_POLLIN};
        if (r->next < r->planned && (r->running == 0 || clock_mono_ms() >= r->next_ms)) {
            start_lane(r, &r->lanes[r->next++]);
            r->next_ms = clock_mono_ms() + LANE_DELAY_MS;
        }
        if ((r->running > 0 &&
             curl_multi_poll(r->multi, &closed, 1, RACE_POLL_MS, NULL) != CURLM_OK) ||
            curl_multi_perform(r->multi, &active) != CURLM_OK) {
            break;
        }
        record_pipe_clear_socket(pipe);
        struct lane *winner = find_winner(r);
        if (winner != NULL) {
            return winner;
        }
        check_slow_lanes(r);
    }
    return NULL;
}

static void stop_other_lanes(struct dial_race *r, const struct lane *keep)
{
    for (size_t i = 0; i < r->count; i++) {
        if (&r->lanes[i] != keep) {
            stop_lane(r, &r->lanes[i]);
        }
    }
}

void carrier_dial(struct carrier *c, const struct carrier_user *user)
{
    struct dial_race *r = xcalloc(1, sizeof *r);
    r->c = c;
    r->user = user;
    r->link.pipe = c->pipe;
    r->multi = curl_multi_init();
    CHECK(r->multi != NULL);
    plan_lanes(r);
    const struct lane *winner = run_race(r);
    stop_other_lanes(r, winner);
    if (winner == NULL) {
        if (r->worst_lane != NULL && !record_pipe_peer_closed(c->pipe, RECORD_END_THREAD)) {
            publish(c, &r->worst);
        }
        log_debug(LOG_ADMIN, "HTTPS fallback unavailable", "why=\"%s\"", c->report.why.text);
    } else {
        const struct carrier_report report = report_of(c, winner, CARRIER_NO_FAILURE, "");
        publish(c, &report);
        if (user->carry != NULL) {
            user->carry(user->data, &r->link);
        }
    }
    stop_other_lanes(r, NULL);
    (void)curl_multi_cleanup(r->multi);
    free(r);
}
