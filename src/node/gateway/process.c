/* The gateway process: its connections to the node and to rap-net, and its timer. After an error it reports the cause and
 * exits, and the node starts it again. The exit resets all connections to services. */
#include "node/gateway/gateway_impl.h"

#include "base/file.h"
#include "base/net/frame_pipe.h"
#include "base/text.h"
#include "pki/derived/gateway_key.h"
#include "vpn/net_helper.h"
#include "wire/messages/gateway_host.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#define TICK_MS 250
#define STATUS_MS 1000
#define HANDSHAKES_MS 5000
#define HANDSHAKES_PAUSE_MS 10 /* between an answer and a request for a session */
#define HELPER_SLOW_MS 500
#define HANDSHAKES "handshakes"

_Static_assert(sizeof ERRMSG_INIT.text <= GATEWAY_ERROR_MAX_BYTES, "a status must hold an error");

MSG_DEFINE(gateway_input, GATEWAY_INPUT_FIELDS)
MSG_DEFINE(gateway_status, GATEWAY_STATUS_FIELDS)

struct process {
    struct gateway gateway;
    struct frame_pipe node;
    int helper;
    uv_poll_t helper_poll, tun_poll;
    uv_timer_t timer, tun_timer;
    struct buf peers; /* the last list that rap-net was sent */
    bool helper_busy; /* it has not answered the last request */
    bool endpoints_wanted;
    uint64_t status_due_ms, handshakes_due_ms;
    uint64_t asked_ms, answered_ms; /* the last request to rap-net, and the last answer */
    uint64_t endpoints_ms;          /* when the devices' current endpoints were requested */
    bool started, failed;
};

static void send_status(struct process *p, const struct gateway_status *status)
{
    struct buf out;
    buf_init(&out, GATEWAY_FRAME_MAX_BYTES);
    msg_encode(&gateway_status_desc, status, &out);
    (void)frame_pipe_send(&p->node, buf_blob(&out)); /* the next status replaces a lost one */
    buf_fini(&out);
}

static void fail(struct process *p, const char *error)
{
    char text[GATEWAY_ERROR_MAX_BYTES + 1];
    if (!p->failed) {
        p->failed = true;
        (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(error, "\n"), error);
        send_status(p, &(struct gateway_status){.error = blob_str(text)});
        frame_pipe_close(&p->node);
    }
}

/* --- rap-net --- */

static void ask_helper(struct process *p, const char *request)
{
    p->helper_busy = true;
    p->asked_ms = uv_now(&p->gateway.loop);
    if (net_helper_send(p->helper, request) != 0) {
        fail(p, "rap-net exited: check `journalctl -u 'rap-net@*'`");
    }
}

static void sync_peers(struct process *p)
{
    uint8_t private_key[PKI_KEY_BYTES], public_key[PKI_KEY_BYTES];
    char key[WIREGUARD_KEY_TEXT_BYTES + 1];
    struct buf peers, request;
    buf_init(&peers, GATEWAY_MESSAGE_MAX_BYTES);
    devices_put_peers(&p->gateway, &peers);
    if (p->gateway.status.serving && blob_equal(buf_blob(&peers), buf_blob(&p->peers))) {
        buf_fini(&peers);
        return;
    }
    buf_fini(&p->peers);
    p->peers = peers;
    gateway_key_wireguard(p->gateway.secret, private_key, public_key);
    wireguard_key_format(private_key, key);
    buf_init(&request, GATEWAY_MESSAGE_MAX_BYTES);
    buf_addf(&request, "peers\n%s\n%s", key, buf_cstr(&p->peers));
    ask_helper(p, buf_cstr(&request));
    buf_wipe(&request);
    pki_wipe(key, sizeof key);
    pki_wipe(private_key, sizeof private_key);
}

static void on_tick(uv_timer_t *timer)
{
    struct process *p = timer->data;
    struct gateway *g = &p->gateway;
    const uint64_t now_ms = uv_now(&g->loop);
    if (keys_were_replaced(g)) {
        fail(p, GATEWAY_KEY_FILE " was replaced, so the gateway restarts");
        return;
    }
    connections_resume(g);
    endpoint_tick(g);
    devices_tick(g);
    if (!p->helper_busy) {
        sync_peers(p);
    }
    /* A report activates new devices. Until WireGuard has the current peers, a revoked key may still have a new device's
     * address. */
    AUTO_BUF(report, WIREGUARD_CONFIG_MAX_BYTES);
    if (!p->helper_busy) {
        devices_put_report(g, &report);
    }
    if (!p->helper_busy &&
        (now_ms >= p->handshakes_due_ms ||
         (p->endpoints_wanted && now_ms >= p->answered_ms + HANDSHAKES_PAUSE_MS))) {
        p->handshakes_due_ms = now_ms + HANDSHAKES_MS;
        ask_helper(p, HANDSHAKES);
    }
    if (report.len > 0 || now_ms >= p->status_due_ms) {
        struct gateway_status status = g->status;
        status.report = buf_blob(&report);
        status.excluded = g->listed.problem.len > 0;
        /* An unusable key file is often why the node has another key than its gateway. */
        status.problem = g->key_problem.text[0] != '\0' ? blob_str(g->key_problem.text)
                                                        : g->listed.problem;
        status.stalled = p->helper_busy && now_ms - p->asked_ms >= GATEWAY_STALLED_MS;
        p->status_due_ms = now_ms + STATUS_MS;
        send_status(p, &status);
    }
}

bool gateway_has_endpoints(struct gateway *g, uint64_t since_ms)
{
    struct process *p = container_of(g, struct process, gateway);
    const uint64_t now_ms = uv_now(&g->loop), due_ms = p->answered_ms + HANDSHAKES_PAUSE_MS;
    if (p->endpoints_ms > since_ms || (p->helper_busy && now_ms - p->asked_ms >= HELPER_SLOW_MS)) {
        return true;
    }
    if (!p->helper_busy) { /* at least 1 ms, so that the request is later than since_ms */
        const uint64_t wait_ms = due_ms > now_ms ? due_ms - now_ms : 1;
        if (wait_ms < uv_timer_get_due_in(&p->timer)) {
            CHECK(uv_timer_start(&p->timer, on_tick, wait_ms, TICK_MS) == 0);
        }
    }
    p->endpoints_wanted = true;
    return false;
}

static void on_helper(uv_poll_t *poll, int status, int events)
{
    static char text[GATEWAY_MESSAGE_MAX_BYTES];
    struct process *p = poll->data;
    (void)status;
    (void)events;
    const int rc = net_helper_heard(p->helper, text, sizeof text);
    if (rc == 0) {
        return;
    }
    p->helper_busy = false;
    p->answered_ms = uv_now(&p->gateway.loop);
    if (rc > 0 && strcmp(text, "ok") == 0) {
        p->gateway.status.serving = true;
        p->status_due_ms = 0;
        CHECK(uv_timer_start(&p->timer, on_tick, 0, TICK_MS) == 0);
    } else if (rc > 0 && strncmp(text, HANDSHAKES "\n", sizeof HANDSHAKES) == 0) {
        devices_note_handshakes(&p->gateway, text + sizeof HANDSHAKES);
        p->endpoints_ms = p->asked_ms;
        if (p->endpoints_wanted) {
            p->endpoints_wanted = false;
            CHECK(uv_timer_start(&p->timer, on_tick, 0, TICK_MS) == 0);
        }
    } else {
        (void)uv_poll_stop(poll);
        fail(p, rc > 0 ? text : "rap-net exited: check `journalctl -u 'rap-net@*'`");
    }
}

static void on_tun(uv_poll_t *poll, int status, int events)
{
    struct process *p = poll->data;
    (void)events;
    if (status < 0) {
        fail(p, "the interface " GATEWAY_TUN " was deleted");
    } else {
        dispatch_packets(&p->gateway);
    }
}

/* --- start --- */

static int open_interfaces(struct process *p, uint16_t listener_port, struct errmsg *em)
{
    const struct gateway_input *s = &p->gateway.settings;
    char endpoint[WIREGUARD_ENDPOINT_MAX_BYTES + 1], request[128], name[IF_NAMESIZE];
    text_copy(endpoint, sizeof endpoint, s->endpoint);
    (void)snprintf(request, sizeof request, "gateway %.*s %.*s %s %u", (int)s->device_network.len,
                   (const char *)s->device_network.data, (int)s->service_network.len,
                   (const char *)s->service_network.data, strrchr(endpoint, ':') + 1,
                   listener_port);
    p->helper = net_helper_open_with_limit(NET_HELPER_NODE_WAIT_S, em);
    if (p->helper < 0) {
        return p->helper;
    }
    const int rc = net_helper_ask(p->helper, request, &p->gateway.tun, name, sizeof name, em);
    return rc != 0 ? rc : tun_begin(p->gateway.tun, em);
}

static void watch(struct process *p, uv_poll_t *poll, int fd, uv_poll_cb cb)
{
    CHECK(uv_poll_init(&p->gateway.loop, poll, fd) == 0);
    poll->data = p;
    CHECK(uv_poll_start(poll, UV_READABLE, cb) == 0);
}

/* The node has validated the settings. */
static int start(struct process *p, struct blob frame, struct errmsg *em)
{
    struct gateway *g = &p->gateway;
    uint16_t listener_port = 0;
    buf_add(&g->first_input, frame.data, frame.len);
    CHECK(msg_decode(&gateway_input_desc, MSG_STRICT, buf_blob(&g->first_input), &g->settings) ==
          0);
    CHECK(vpn_subnet_parse(g->settings.device_network, &g->device_network, em) == 0);
    CHECK(vpn_subnet_parse(g->settings.service_network, &g->service_network, em) == 0);
    CHECK(g->settings.resolvers.len == 0 ||
          dns_servers_parse(g->settings.resolvers, &g->resolvers));
    int rc = keys_load(g, em);
    if (rc == 0) {
        rc = connections_listen(g, &listener_port, em);
    }
    if (rc == 0) {
        rc = open_interfaces(p, listener_port, em);
    }
    if (rc != 0) {
        return rc;
    }
    probe_open(g);
    resolver_open(g);
    watch(p, &p->helper_poll, p->helper, on_helper);
    watch(p, &p->tun_poll, g->tun, on_tun);
    tun_reader_init(&g->tun_reader, &p->tun_poll, &p->tun_timer, on_tun);
    tun_reader_set_polling(&g->tun_reader, true);
    p->started = true;
    return 0;
}

static void on_input(void *data, struct blob frame)
{
    struct process *p = data;
    struct gateway *g = &p->gateway;
    struct gateway_input input;
    struct config_wireguard listed;
    struct errmsg em = ERRMSG_INIT;
    if (p->failed) {
        return;
    }
    if (msg_decode(&gateway_input_desc, MSG_STRICT, frame, &input) != 0 ||
        (input.config.len > 0 &&
         msg_decode(&config_wireguard_desc, MSG_LENIENT, input.config, &listed) != 0)) {
        fail(p, "cannot decode the gateway's configuration");
    } else if (input.config.len == 0) {
        (void)net_helper_send(p->helper, "stop"); /* otherwise rap-net stops after two minutes */
        frame_pipe_close(&p->node);
    } else if (!p->started && start(p, frame, &em) != 0) {
        fail(p, em.text);
    } else {
        buf_clear(&g->config);
        buf_add(&g->config, input.config.data, input.config.len);
        CHECK(msg_decode(&config_wireguard_desc, MSG_LENIENT, buf_blob(&g->config), &g->listed) ==
              0);
        catalog_update(g);
        devices_update(g);
        probe_update_plan(g);
        p->status_due_ms = 0;
        CHECK(uv_timer_start(&p->timer, on_tick, 0, TICK_MS) == 0);
    }
}

static void on_node_closed(void *data, int rc)
{
    struct process *p = data;
    (void)rc;
    uv_stop(&p->gateway.loop);
}

int gateway_main(const char *data_dir)
{
    static const struct frame_pipe_vtab vtab = {.frame = on_input, .closed = on_node_closed};
    static struct process p = {.helper = -1};
    struct gateway *g = &p.gateway;
    (void)signal(SIGPIPE, SIG_IGN);
    file_allow_many();
    g->data_dir = data_dir;
    buf_init(&g->first_input, GATEWAY_FRAME_MAX_BYTES + 1);
    buf_init(&g->config, GATEWAY_FRAME_MAX_BYTES);
    buf_init(&p.peers, GATEWAY_MESSAGE_MAX_BYTES);
    budget_init(&g->device_budget);
    budget_init(&g->user_budget);
    CHECK(uv_loop_init(&g->loop) == 0 && uv_timer_init(&g->loop, &p.timer) == 0);
    p.timer.data = &p;
    CHECK(uv_pipe_init(&g->loop, &p.node.pipe, 0) == 0);
    if (uv_pipe_open(&p.node.pipe, STDIN_FILENO) != 0) {
        return 1;
    }
    frame_pipe_start(&p.node, &vtab, &p, GATEWAY_FRAME_MAX_BYTES);
    (void)uv_run(&g->loop, UV_RUN_DEFAULT);
    return p.failed;
}
