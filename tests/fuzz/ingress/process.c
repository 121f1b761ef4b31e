/* Replaces node/front/front.c. Messages wait in a queue, so that neither half runs inside a call of the other. */
#include "fuzz/ingress/scene.h"

#include "node/web_ingress/proxy.h"

#include <utlist.h>

#define OVER_IDLE_LIMIT_MS 125000

struct message {
    struct front_msg m; /* its text and body point into `bytes` */
    bool is_order;
    int fd;
    struct message *next;
    uint8_t bytes[];
};

/* A FRONT_WAY whose end the daemon has not reported. */
struct open_way {
    uint64_t id;
    struct open_way *next;
};

static struct node *daemon_node;
static const struct front_ingress_hooks *hooks;
static uv_loop_t loop;
static struct ingress_proxy *proxy;
static bool has_started;
static struct message *queue;
static struct open_way *ways;

static struct blob copy_to(uint8_t *out, struct blob bytes)
{
    return bytes.len == 0 ? bytes : blob_of(memcpy(out, bytes.data, bytes.len), bytes.len);
}

static void enqueue_message(struct front_msg m, int fd, bool is_order)
{
    struct message *copy = xmalloc(sizeof *copy + m.text.len + m.body.len);
    *copy = (struct message){.m = m, .is_order = is_order, .fd = fd};
    copy->m.text = copy_to(copy->bytes, m.text);
    copy->m.body = copy_to(copy->bytes + m.text.len, m.body);
    LL_APPEND(queue, copy);
}

/* The proxy uses the id as a pointer, so the daemon must not mention a way after its end. */
static void check_way(const struct front_msg *order)
{
    struct open_way *way;
    LL_SEARCH_SCALAR(ways, way, id, order->id);
    CHECK(way != NULL);
    if (order->verb == FRONT_WAY_ENDED) {
        LL_DELETE(ways, way);
        free(way);
    }
}

/* --- the daemon's side --- */

WRAPPED(front_attach_ingress);
void __wrap_front_attach_ingress(struct node *n, const struct front_ingress_hooks *attached)
{
    (void)n;
    hooks = attached;
}

WRAPPED(front_problem);
const char *__wrap_front_problem(const struct node *n)
{
    (void)n;
    return conditions[PROCESS_FAILS] ? "cannot start" : NULL;
}

WRAPPED(front_is_responsive);
bool __wrap_front_is_responsive(const struct node *n)
{
    return n != daemon_node || !conditions[PROCESS_HANGS];
}

WRAPPED(front_send);
void __wrap_front_send(struct node *n, struct front_msg m, int fd)
{
    CHECK(n == daemon_node && (has_started || fd < 0));
    if (m.verb == FRONT_WAY_OPENED || m.verb == FRONT_WAY_ENDED) {
        check_way(&m);
    }
    if (has_started) {
        enqueue_message(m, fd, true);
    }
}

WRAPPED(front_listen);
void __wrap_front_listen(struct node *n, enum front_listener which, int fd)
{
    if (!has_started && fd >= 0) {
        has_started = true;
        hooks->started(n);
    }
    __wrap_front_send(n, (struct front_msg){.verb = FRONT_LISTENER, .number = which}, fd);
}

/* --- the process's side --- */

static void send_request(struct front_msg request)
{
    enqueue_message(request, -1, false);
}

/* fuzz_front tests the broker, which reads the real files. */
static int answer_challenge(void *data, struct blob host, struct blob token, struct buf *out)
{
    (void)data, (void)host;
    if (!blob_equal(token, blob_str("token"))) {
        return -ERR_NOT_FOUND;
    }
    buf_add_str(out, "the proof");
    return 0;
}

void mock_process_open(struct node *edge)
{
    daemon_node = edge;
    has_started = false;
    CHECK(uv_loop_init(&loop) == 0);
    proxy = ingress_proxy_new(&(struct ingress_proxy_config){.loop = &loop,
                                                             .identity = host_identity(),
                                                             .proxies = &edge->options->api_proxies,
                                                             .challenge = answer_challenge,
                                                             .send = send_request});
}

static void deliver(const struct message *message)
{
    if (message->is_order) {
        ingress_proxy_obey(proxy, &message->m, message->fd);
        return;
    }
    CHECK(message->m.verb == FRONT_WAY);
    struct open_way *way = xmalloc(sizeof *way);
    way->id = message->m.id;
    LL_PREPEND(ways, way);
    hooks->open_way(daemon_node, &message->m);
}

bool mock_process_turn(void)
{
    const bool has_messages = queue != NULL;
    while (queue != NULL) {
        struct message *message = queue;
        queue = message->next;
        deliver(message);
        free(message);
    }
    return host_turn(&loop) || has_messages || queue != NULL;
}

/* A real process exits here. This one must free its ways instead, so that a leak can be noticed. */
void mock_process_disconnect(void)
{
    hooks->gone(daemon_node);
    while (ways != NULL) {
        ingress_way_report_end(daemon_node, ways->id, -ERR_CANCELED);
    }
}

static void find_timer(uv_handle_t *handle, void *ret_timer)
{
    if (handle->type == UV_TIMER && handle->data == proxy) {
        *(uv_handle_t **)ret_timer = handle;
    }
}

/* The proxy has no destructor. It is one allocation with one timer, which closes the idle connections. */
void mock_process_close(void)
{
    uv_handle_t *timer = NULL;
    uv_walk(&loop, find_timer, &timer);
    uv_ref(timer); /* In the real process, the channel keeps the loop running. */
    host_advance_ms(OVER_IDLE_LIMIT_MS);
    host_settle(mock_process_turn);
    uv_close(timer, NULL);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    CHECK(queue == NULL && ways == NULL && uv_loop_close(&loop) == 0);
    free(proxy);
}
