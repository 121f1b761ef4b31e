/* Runs the gateway process while this node has the role wireguard-gateway, relays its reports, and shows its status. */
#include "node/gateway/gateway.h"

#include "base/log.h"
#include "base/net/frame_pipe.h"
#include "base/text.h"
#include "node/node_impl.h"
#include "vpn/net_helper.h"

#include <signal.h>
#include <unistd.h>

#define RESTART_MS 1000
#define RESTART_MAX_MS 8000
#define SILENT_MS 15000
#define FIRST_STATUS_MS (NET_HELPER_NODE_WAIT_S * 1000 + SILENT_MS)
#define NO_ENDPOINT "the gateway has no endpoint; set `wireguard: HOST:PORT` in rap.yaml"

struct gateway_supervisor {
    struct node *node;
    uv_timer_t timer; /* restarts the process, or kills a silent one */
    uv_process_t process;
    struct frame_pipe pipe;
    unsigned handles;  /* of the process and its pipe; 0: no process */
    struct buf config; /* empty: the gateway must not run */
    bool unsent;       /* the process does not have `config` yet */
    bool closing;
    uint64_t pause_ms;            /* before the last restart; 0: the process has served since */
    struct gateway_status status; /* without its blobs */
    uint64_t status_ms;           /* when it arrived, by the loop's clock */
    char error[GATEWAY_ERROR_MAX_BYTES + 1];
    char problem[GATEWAY_ERROR_MAX_BYTES + 1]; /* of `status` */
};

static void on_timer(uv_timer_t *timer);

static void send_input(void *data)
{
    struct gateway_supervisor *s = data;
    const struct cli_run *o = s->node->options;
    const struct gateway_input input = {
        .cluster_id = s->node->member->cluster_id,
        .node_id = s->node->member->node_id,
        .endpoint = blob_str(o->wireguard),
        .device_network = blob_str(o->wireguard_devices),
        .service_network = blob_str(o->wireguard_services),
        .resolvers = blob_str(o->wireguard_dns == NULL ? "" : o->wireguard_dns),
        .config = buf_blob(&s->config)};
    struct buf out;
    if (s->unsent && !s->pipe.closing) {
        buf_init(&out, GATEWAY_FRAME_MAX_BYTES);
        msg_encode(&gateway_input_desc, &input, &out);
        s->unsent = frame_pipe_send(&s->pipe, buf_blob(&out)) == -ERR_BUSY;
        buf_fini(&out);
    }
}

static void set_error(struct gateway_supervisor *s, struct blob error)
{
    if (error.len > 0 && !blob_equal(error, blob_str(s->error))) {
        log_warn(LOG_AGENT, "the WireGuard gateway failed", "why=\"%.*s\" next=\"retrying\"",
                 (int)error.len, (const char *)error.data);
    }
    text_copy(s->error, sizeof s->error, error);
}

/* The process repeats a report until the configuration shows its effect. */
static void on_report_answered(void *data, int rc, struct blob answer)
{
    (void)data;
    (void)rc;
    (void)answer;
}

static void on_status(void *data, struct blob frame)
{
    struct gateway_supervisor *s = data;
    struct gateway_status status;
    if (s->closing || msg_decode(&gateway_status_desc, MSG_STRICT, frame, &status) != 0) {
        return;
    }
    CHECK(uv_timer_start(&s->timer, on_timer, SILENT_MS, 0) == 0);
    if (status.serving) {
        s->pause_ms = 0;
    }
    if (status.serving || status.error.len > 0) {
        set_error(s, status.error);
    }
    if (status.report.len > 0) {
        AUTO_BUF(request, GATEWAY_FRAME_MAX_BYTES);
        msg_encode(&access_request_desc,
                   &(struct access_request){.verb = ACCESS_WIREGUARD, .report = status.report},
                   &request);
        (void)node_ask_authority(s->node, buf_blob(&request), on_report_answered, NULL);
    }
    text_copy(s->problem, sizeof s->problem, status.problem);
    status.error = status.report = status.problem = blob_of(NULL, 0);
    s->status = status;
    s->status_ms = uv_now(&s->node->loop);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct gateway_supervisor *s = handle->data;
    struct node *n = s->node;
    buf_fini(&s->config);
    free(s);
    node_let_go(n);
}

static void release_handle(struct gateway_supervisor *s)
{
    s->status = (struct gateway_status){.serving = false};
    if (--s->handles > 0) {
        return;
    }
    if (s->closing) {
        uv_close((uv_handle_t *)&s->timer, on_timer_closed);
        return;
    }
    if (s->config.len > 0 && s->error[0] == '\0') {
        set_error(s, blob_str("the gateway process exited unexpectedly"));
    }
    /* With the package, each attempt starts a systemd service. */
    if (s->pause_ms < RESTART_MAX_MS) {
        s->pause_ms = s->pause_ms == 0 ? RESTART_MS : 2 * s->pause_ms;
    }
    CHECK(uv_timer_start(&s->timer, on_timer, s->pause_ms, 0) == 0);
}

static void on_pipe_closed(void *data, int rc)
{
    (void)rc;
    release_handle(data);
}

static void on_process_closed(uv_handle_t *handle)
{
    release_handle(handle->data);
}

static void on_process_exit(uv_process_t *process, int64_t status, int signal_number)
{
    (void)status;
    (void)signal_number;
    uv_close((uv_handle_t *)process, on_process_closed);
}

static void spawn(struct gateway_supervisor *s)
{
    static const struct frame_pipe_vtab vtab = {
        .frame = on_status, .closed = on_pipe_closed, .drained = send_input};
    char *args[] = {"rap", GATEWAY_COMMAND, (char *)(uintptr_t)s->node->member->data_dir, NULL};
    uv_os_sock_t ends[2];
    const int rv = uv_socketpair(SOCK_STREAM, 0, ends, UV_NONBLOCK_PIPE, 0);
    if (rv != 0) {
        set_error(s, blob_str(uv_strerror(rv)));
        CHECK(uv_timer_start(&s->timer, on_timer, RESTART_MS, 0) == 0);
        return;
    }
    uv_stdio_container_t stdio[] = {{.flags = UV_INHERIT_FD, .data.fd = ends[1]},
                                    {.flags = UV_IGNORE},
                                    {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO}};
    const uv_process_options_t options = {.exit_cb = on_process_exit,
                                          .file = "/proc/self/exe",
                                          .args = args,
                                          .stdio_count = ARRAY_SIZE(stdio),
                                          .stdio = stdio};
    s->handles = 2;
    s->process.data = s;
    if (uv_spawn(&s->node->loop, &s->process, &options) != 0) {
        uv_close((uv_handle_t *)&s->process, on_process_closed);
    }
    (void)close(ends[1]);
    s->pipe = (struct frame_pipe){.data = s};
    CHECK(uv_pipe_init(&s->node->loop, &s->pipe.pipe, 0) == 0 &&
          uv_pipe_open(&s->pipe.pipe, ends[0]) == 0);
    frame_pipe_start(&s->pipe, &vtab, s, GATEWAY_FRAME_MAX_BYTES);
    s->unsent = true;
    send_input(s);
    CHECK(uv_timer_start(&s->timer, on_timer, FIRST_STATUS_MS, 0) == 0);
}

static void kill_process(struct gateway_supervisor *s)
{
    if (!uv_is_closing((uv_handle_t *)&s->process)) {
        (void)uv_process_kill(&s->process, SIGKILL); /* it may have exited already */
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct gateway_supervisor *s = timer->data;
    if (s->handles > 0) {
        set_error(s, blob_str("the gateway process stopped responding"));
        kill_process(s);
    } else if (s->config.len > 0) {
        spawn(s);
    }
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    struct gateway_supervisor *s = n->gateway;
    const bool serves = cfg != NULL && n->options->wireguard != NULL && node_may_serve(n);
    const struct blob config = serves ? cfg->body.wireguard : blob_of(NULL, 0);
    (void)mesh;
    if (s == NULL || n->stopping || blob_equal(config, buf_blob(&s->config))) {
        return;
    }
    buf_clear(&s->config);
    buf_add(&s->config, config.data, config.len);
    if (s->handles > 0) {
        s->unsent = true;
        send_input(s);
    } else {
        CHECK(uv_timer_start(&s->timer, on_timer, 0, 0) == 0);
    }
}

enum service_state gateway_service_state(const struct node *n, const char **ret_detail)
{
    const struct gateway_supervisor *s = n->gateway;
    const char *problem = NULL;
    if (s == NULL) {
        return SERVICE_STOPPED;
    }
    if (n->options->wireguard == NULL) {
        problem = NO_ENDPOINT;
    } else if (s->error[0] != '\0') {
        problem = s->error;
    } else if (s->status.serving && s->problem[0] != '\0') {
        problem = s->problem;
    } else if (s->status.services_omitted) {
        problem = "the devices have more services than the gateway can list";
    }
    if (problem != NULL) {
        *ret_detail = problem;
        return SERVICE_DEGRADED;
    }
    return s->status.serving && s->status.registered ? SERVICE_RUNNING : SERVICE_STARTING;
}

static const char *not_ready(const struct node *n)
{
    const struct gateway_supervisor *s = n->gateway;
    if (s == NULL) {
        return "the node is stopping";
    }
    if (n->options->wireguard == NULL) {
        return NO_ENDPOINT;
    }
    if (!node_may_serve(n)) {
        return "the node's services are suspended";
    }
    if (s->error[0] != '\0') {
        return s->error;
    }
    if (!s->status.serving) {
        return "the gateway is starting";
    }
    if (uv_now(&n->loop) - s->status_ms >= GATEWAY_STALLED_MS) {
        return "the gateway process does not respond";
    }
    if (s->status.stalled) {
        return "rap-net or wireguard-go does not respond";
    }
    if (s->status.excluded) {
        return s->problem;
    }
    if (!s->status.registered) {
        return "the authorities have not accepted the gateway's settings";
    }
    return s->status.delegated ? NULL : "the authorities have not registered this node's keys yet";
}

static bool has_role(const struct node *n)
{
    const struct config *cfg = n->agent == NULL ? NULL : agent_in_force(n->agent);
    return n->gateway != NULL && cfg != NULL && config_has_role(cfg, WIREGUARD_ROLE);
}

static void document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    const char *problem = "";
    struct mp_doc d;
    if (!has_role(n)) {
        return;
    }
    const struct gateway_status *status = &n->gateway->status;
    const bool running = gateway_service_state(n, &problem) == SERVICE_RUNNING;
    mp_doc_key(w, doc, "wireguard_gateway");
    mp_doc_begin(w, &d);
    mp_doc_bool(w, &d, "running", running);
    mp_doc_str(w, &d, "problem", problem);
    mp_doc_int(w, &d, "active_devices", (int64_t)status->active_devices);
    mp_doc_int(w, &d, "connected_devices", (int64_t)status->connected_devices);
    mp_doc_int(w, &d, "connections", (int64_t)status->connections);
    mp_doc_int(w, &d, "exit_devices", (int64_t)status->exit_devices);
    mp_doc_int(w, &d, "devices_without_exit", (int64_t)status->devices_without_exit);
    mp_doc_bool(w, &d, "endpoint_unresolved", status->endpoint_unresolved);
    mp_doc_end(w, &d);
}

static void metrics(struct node *n, struct prom *p)
{
    if (!has_role(n)) {
        return;
    }
    const struct gateway_status *s = &n->gateway->status;
    prom_gauge(p, "rap_wireguard_up", "Whether the WireGuard gateway serves devices.",
               s->serving && !s->excluded);
    prom_family(p, PROM_GAUGE, "rap_wireguard_devices", "WireGuard devices of this gateway.");
    prom_labelled(p, "state", "active", s->active_devices);
    prom_labelled(p, "state", "expired", s->expired_devices);
    prom_gauge(p, "rap_wireguard_connected_devices",
               "Devices with a handshake in the last three minutes.", s->connected_devices);
    prom_gauge(p, "rap_wireguard_devices_without_exit",
               "Devices whose exit node is granted but unreachable.", s->devices_without_exit);
    prom_gauge(p, "rap_wireguard_connections", "Open connections of devices to services.",
               s->connections);
    prom_gauge(p, "rap_wireguard_subnet_tunnels",
               "Open tunnels of devices to subnets and exit nodes.", s->subnet_tunnels);
    prom_counter(p, "rap_wireguard_refused_packets_total",
                 "Packets of devices that the gateway process refused.", s->refused_packets);
    prom_counter(p, "rap_wireguard_limited_total",
                 "Connections and tunnels that exceeded a device's share.", s->limited_connections);
    prom_counter(p, "rap_wireguard_dns_queries_total", "DNS queries of devices.", s->dns_queries);
}

static int part_open(struct node *n, struct errmsg *em)
{
    struct gateway_supervisor *s = n->gateway = xcalloc(1, sizeof *s);
    (void)em;
    s->node = n;
    buf_init(&s->config, GATEWAY_FRAME_MAX_BYTES);
    CHECK(uv_timer_init(&n->loop, &s->timer) == 0);
    s->timer.data = s;
    return 0;
}

/* The process has nothing to save. rap-net keeps the interfaces for the next one. */
static void part_close(struct node *n)
{
    struct gateway_supervisor *s = n->gateway;
    n->gateway = NULL;
    s->closing = true;
    node_hold(n);
    if (s->handles == 0) {
        uv_close((uv_handle_t *)&s->timer, on_timer_closed);
    } else {
        kill_process(s);
    }
}

const struct part gateway_part = {.open = part_open,
                                  .configure = configure,
                                  .document = document,
                                  .metrics = metrics,
                                  .role = WIREGUARD_ROLE,
                                  .not_ready = not_ready,
                                  .close = part_close};
