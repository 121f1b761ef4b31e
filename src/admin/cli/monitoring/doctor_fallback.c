#include "admin/cli/monitoring/doctor_fallback.h"

#include "admin/cli/cli_util.h"
#include "base/net/addr.h"
#include "base/os/local_network.h"
#include "client/https/carrier.h"
#include "client/https/portal.h"
#include "client/login/computer.h"

#define FALLBACK_ASK_MS 3000

#define SET_FOR_JOIN "export HTTPS_PROXY and run `sudo --preserve-env=HTTPS_PROXY,NO_PROXY rap join`"
#define SET_FOR_HOST "set HTTPS_PROXY in /etc/rap/proxy.env (mode 0600) and restart the service"
#define SET_FOR_CLIENT "set HTTPS_PROXY"
#define FOR_EACH_USER(text) {text SET_FOR_JOIN, text SET_FOR_HOST, text SET_FOR_CLIENT}

static const struct fallback_advice {
    const char *code;
    const char *text[FALLBACK_OF_CLIENT + 1];
} fallback_advice[] = {
    {"https_unreachable",
     FOR_EACH_USER("an authority must have an `api` listener that this host can reach over TCP; if "
                   "this network requires a proxy, ")},
    {"proxy_unreachable", FOR_EACH_USER("start the proxy; to use another proxy, ")},
    {"https_rejected",
     FOR_EACH_USER("if this network has a captive portal, sign in to it with a browser. Otherwise, "
                   "the address must lead to an authority's `api` listener, and a proxy must pass "
                   "TLS and WebSockets; to use another proxy, ")},
    {CARRIER_INTERCEPTED_CODE, {PORTAL_ADVICE, PORTAL_ADVICE, PORTAL_ADVICE}},
    {"proxy_refused",
     FOR_EACH_USER("allow CONNECT to that address in the proxy, or serve the API on port 443; to "
                   "use another proxy, ")},
    {"proxy_login_required",
     FOR_EACH_USER("the proxy needs a valid login as http://USER:PASSWORD@HOST:PORT: ")},
};

/* A newer daemon may report another code. */
static const struct fallback_advice *find_advice(const char *code)
{
    for (size_t i = 0; i < ARRAY_SIZE(fallback_advice); i++) {
        if (strcmp(fallback_advice[i].code, code) == 0) {
            return &fallback_advice[i];
        }
    }
    return &fallback_advice[0];
}

const char *doctor_fallback_advice(const char *code, enum fallback_user user)
{
    return find_advice(code)->text[user];
}

bool doctor_fallback_describe(struct blob status, char ret[FALLBACK_TEXT_MAX])
{
    char state[16], address[220], proxy[220];
    const struct blob fallback = mp_find(status, "https_fallback");
    mp_find_str(fallback, "state", state, sizeof state);
    mp_find_str(fallback, "address", address, sizeof address);
    mp_find_str(fallback, "proxy", proxy, sizeof proxy);
    (void)snprintf(ret, FALLBACK_TEXT_MAX, "HTTPS fallback to %s%s%s", address,
                   proxy[0] == '\0' ? "" : " through proxy ", proxy);
    return strcmp(state, "active") == 0;
}

static bool has_fallback_reason(struct blob status, const char *wanted)
{
    char reason[16];
    mp_find_str(mp_find(status, "https_fallback"), "reason", reason, sizeof reason);
    return strcmp(reason, wanted) == 0;
}

bool doctor_has_heavy_loss(struct blob status)
{
    return mp_find_int(status, "udp_loss_percent") > 0 && !has_fallback_reason(status, "throttled");
}

bool doctor_transport_check(struct blob status, struct cli_check *ret)
{
    const long long percent = mp_find_int(status, "udp_loss_percent");
    char denied[ADDR_TEXT_MAX];
    mp_find_str(status, "local_network_denied", denied, sizeof denied);
    if (denied[0] != '\0') {
        *ret = (struct cli_check){.check = "daemon",
                                  .code = "local_network_denied",
                                  .result = CLI_CHECK_WARN,
                                  .next = LOCAL_NETWORK_ADVICE};
        (void)snprintf(
            ret->text, sizeof ret->text,
            "the background node cannot send to %s, and may lack the Local Network permission",
            denied);
    } else if (has_fallback_reason(status, "forced")) {
        *ret = (struct cli_check){
            .check = "fallback",
            .code = "https_forced",
            .result = CLI_CHECK_WARN,
            .text = "the HTTPS fallback is forced, so UDP is not used",
            .next = "to use UDP, change `always` to `auto` in `https-fallback`, "
                    "or in RAP_HTTPS_FALLBACK on a client"};
    } else if (has_fallback_reason(status, "throttled")) {
        *ret = (struct cli_check){.check = "fallback",
                                  .code = "udp_throttled",
                                  .result = CLI_CHECK_WARN,
                                  .next = "ask this network's operator to lift the limit on UDP; "
                                          "the node returns to UDP automatically"};
        (void)snprintf(
            ret->text, sizeof ret->text,
            "UDP is throttled: it lost %lld%% of the test packets at a rate that HTTPS carries",
            percent);
    } else if (percent > 0) {
        *ret = (struct cli_check){
            .check = "path",
            .code = "heavy_loss",
            .result = CLI_CHECK_WARN,
            .next = "check the network links of this host and its peers; if only "
                    "UDP is affected, set `https-fallback: always`, or "
                    "RAP_HTTPS_FALLBACK=always on a client"};
        (void)snprintf(ret->text, sizeof ret->text, "UDP has heavy packet loss (%lld%%)", percent);
    } else {
        return false;
    }
    return true;
}

static bool fetch_node_status(struct cli *c, struct buf *ret)
{
    return client_once(c, "GET", "/v1/status?stale=true", blob_of(NULL, 0), NULL, FALLBACK_ASK_MS,
                       ret) == 0;
}

void doctor_note_transport(struct cli *c)
{
    struct cli_check check;
    AUTO_BUF(status, CLIENT_DOC_MAX);
    if (c->remote == NULL && fetch_node_status(c, &status) &&
        doctor_transport_check(buf_blob(&status), &check)) {
        cli_note(c, "%s", check.text);
    }
}

static bool is_connected_with_loss(struct cli *c)
{
    AUTO_BUF(status, CLIENT_DOC_MAX);
    return fetch_node_status(c, &status) && mp_find_bool(buf_blob(&status), "connected") &&
           mp_find_int(buf_blob(&status), "udp_loss_percent") > 0;
}

bool doctor_loss_explains(struct cli *c, struct blob earlier_status, const struct cli_check *check)
{
    const bool throttled = has_fallback_reason(earlier_status, "throttled");
    if (strcmp(check->code, "udp_blocked") == 0 || strcmp(check->code, "mtu_black_hole") == 0 ||
        strcmp(check->code, "handshake_timeout") == 0) {
        /* These faults also look like loss, but only for the seconds until the sessions close. */
        return throttled || (doctor_has_heavy_loss(earlier_status) && is_connected_with_loss(c));
    }
    /* The node may have noticed the loss only while the query waited. */
    return strcmp(check->code, "dns_servers_silent") == 0 && !throttled &&
           (doctor_has_heavy_loss(earlier_status) || is_connected_with_loss(c));
}

static bool is_intercepted(struct cli *c)
{
    char error[32];
    AUTO_BUF(status, CLIENT_DOC_MAX);
    if (!fetch_node_status(c, &status)) {
        return false;
    }
    mp_find_str(mp_find(buf_blob(&status), "https_fallback"), "error", error, sizeof error);
    return strcmp(error, CARRIER_INTERCEPTED_CODE) == 0;
}

void doctor_fallback_blame_portal(struct cli_check *path)
{
    path->code = "unreachable_authority";
    (void)snprintf(path->text, sizeof path->text,
                   "authority %.300s does not respond to UDP, and another server answers HTTPS",
                   path->subject);
    (void)snprintf(path->next, sizeof path->next, "see the fallback check for the cause");
}

struct probe_filter {
    struct cli *c;
    const struct cli_doctor *options;
};

/* A path check takes seconds to fail, so the status from before it may be outdated. */
static void filter_probed(void *data, const struct cli_check *check)
{
    const struct probe_filter *f = data;
    struct cli_check judged = *check;
    if (f->options->running && check->result == CLI_CHECK_FAIL &&
        strcmp(check->check, "path") == 0 && is_intercepted(f->c)) {
        doctor_fallback_blame_portal(&judged);
    }
    f->options->found(f->options->data, &judged);
}

void doctor_fallback_probe(struct cli *c, const struct cli_doctor *options)
{
    struct probe_filter filter = {.c = c, .options = options};
    struct cli_doctor filtered = *options;
    filtered.data = &filter;
    filtered.found = filter_probed;
    c->ops->doctor(&filtered);
}

static bool judge_fallback(struct blob status, enum fallback_user user, struct cli_check *ret)
{
    char state[16], error[32], detail[400], text[FALLBACK_TEXT_MAX];
    const struct blob fallback = mp_find(status, "https_fallback");
    const char *next;
    mp_find_str(fallback, "state", state, sizeof state);
    mp_find_str(fallback, "error", error, sizeof error);
    mp_find_str(fallback, "detail", detail, sizeof detail);
    *ret = (struct cli_check){.check = "fallback", .result = CLI_CHECK_WARN};
    if (doctor_fallback_describe(status, text)) {
        const bool udp_fails = !has_fallback_reason(status, "throttled") &&
                               !has_fallback_reason(status, "forced");
        ret->code = "https_fallback";
        (void)snprintf(ret->text, sizeof ret->text, "%sthis node uses the %.470s",
                       udp_fails ? "UDP fails, so " : "", text);
        next = udp_fails
                   ? "for lower latency and direct connections, fix what the path checks report"
                   : "";
    } else if (strcmp(state, "failing") == 0) {
        ret->code = find_advice(error)->code;
        ret->result = CLI_CHECK_FAIL;
        (void)snprintf(ret->text, sizeof ret->text, "the HTTPS fallback fails: %s", detail);
        next = doctor_fallback_advice(error, user);
    } else if (strcmp(state, "off") == 0) {
        ret->code = "https_fallback_off";
        (void)snprintf(ret->text, sizeof ret->text, "the HTTPS fallback is turned off");
        next = user == FALLBACK_OF_CLIENT ? "if UDP stays blocked, unset RAP_HTTPS_FALLBACK"
                                          : "if UDP stays blocked, set `https-fallback: auto` in "
                                            "rap.yaml and restart the service";
    } else {
        return false;
    }
    (void)snprintf(ret->next, sizeof ret->next, "%s", next);
    return true;
}

static bool lists_relay(struct blob config, const char *node_id)
{
    struct mp_reader r;
    char id[UUID_TEXT_MAX];
    mp_reader_init(&r, mp_find(config, "relays"));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0 && r.err == 0; left--) {
        mp_find_str(mp_skip(&r), "node_id", id, sizeof id);
        if (strcmp(id, node_id) == 0) {
            return true;
        }
    }
    return false;
}

static bool lacks_relay(struct cli *c, struct blob status, struct cli_check *ret)
{
    char authority[UUID_TEXT_MAX];
    mp_find_str(mp_find(status, "https_fallback"), "authority", authority, sizeof authority);
    AUTO_BUF(config, CLIENT_DOC_MAX);
    const bool lacks = authority[0] != '\0' &&
                       client_once(c, "GET", "/v1/config", blob_of(NULL, 0), NULL, FALLBACK_ASK_MS,
                                   &config) == 0 &&
                       !(lists_relay(buf_blob(&config), authority) &&
                         mp_find_bool(mp_find(buf_blob(&config), "mesh"), "overlay"));
    *ret = (struct cli_check){
        .check = "fallback",
        .code = "fallback_without_relay",
        .result = CLI_CHECK_FAIL,
        .text = "the authority behind the HTTPS fallback does not relay, so this node reaches no "
                "other node"};
    (void)snprintf(ret->next, sizeof ret->next,
                   "ask an administrator to run `rap mesh set --overlay on` and `rap node role add "
                   "%s relay-node`",
                   authority);
    return lacks;
}

/* The check "identity" exists only for an authority with which doctor began a handshake over UDP. */
static bool udp_handshake_passed(struct blob checks)
{
    struct mp_reader r;
    mp_reader_init(&r, checks);
    for (struct blob check = mp_skip(&r); r.err == 0; check = mp_skip(&r)) {
        char name[16], result[8];
        mp_find_str(check, "check", name, sizeof name);
        mp_find_str(check, "result", result, sizeof result);
        if (strcmp(name, "identity") == 0 && strcmp(result, "pass") == 0) {
            return true;
        }
    }
    return false;
}

void doctor_fallback_check(struct cli *c, struct blob earlier,
                           void (*found)(void *data, const struct cli_check *check), void *data)
{
    struct cli_check check;
    char text[FALLBACK_TEXT_MAX];
    /* Just after an outage, the node may still report a failed attempt that no longer matters. */
    const bool udp_works = udp_handshake_passed(earlier);
    AUTO_BUF(status, CLIENT_DOC_MAX);
    /* The path checks took seconds, in which the node has made further attempts. */
    if (!fetch_node_status(c, &status)) {
        return;
    }
    if (doctor_transport_check(buf_blob(&status), &check)) {
        found(data, &check);
    }
    if ((!udp_works || has_fallback_reason(buf_blob(&status), "forced") ||
         doctor_fallback_describe(buf_blob(&status), text)) &&
        judge_fallback(buf_blob(&status),
                       computer_is(c->data_dir) ? FALLBACK_OF_CLIENT : FALLBACK_OF_HOST, &check)) {
        found(data, &check);
        if (lacks_relay(c, buf_blob(&status), &check)) {
            found(data, &check);
        }
    }
}
