/* The services and desktop workers. The node's TCP handles get socket pairs, so no address is bound or dialled. */
#include "fuzz/duct/scene.h"

#include "agent/desktop/launch.h"

WRAPPED(uv_tcp_init_ex);
WRAPPED(uv_tcp_bind);
WRAPPED(uv_tcp_getsockname);
WRAPPED(uv_tcp_getpeername);
WRAPPED(uv_tcp_connect);
WRAPPED(launch_worker);

static struct mock_socket services[SLOTS];
static size_t dialled_count;
static struct sockaddr_in bound_address;

int __wrap_uv_tcp_init_ex(uv_loop_t *loop, uv_tcp_t *handle, unsigned flags)
{
    (void)flags;
    return uv_tcp_init(loop, handle);
}

int __wrap_uv_tcp_bind(uv_tcp_t *handle, const struct sockaddr *addr, unsigned flags)
{
    (void)handle;
    (void)flags;
    memcpy(&bound_address, addr, sizeof bound_address);
    return 0;
}

int __wrap_uv_tcp_getsockname(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
    (void)handle;
    memcpy(name, &bound_address, sizeof bound_address);
    *namelen = sizeof bound_address;
    return 0;
}

int __wrap_uv_tcp_getpeername(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
    const struct sockaddr_in service = {.sin_family = AF_INET};
    (void)handle;
    memcpy(name, &service, sizeof service);
    *namelen = sizeof service;
    return 0;
}

static void complete_connect(uv_write_t *empty_write, int status)
{
    uv_connect_t *rq = empty_write->data;
    free(empty_write);
    if (uv_is_closing((uv_handle_t *)rq->handle)) {
        status = UV_ECANCELED;
    } else if ((scene.settings & SETTING_SERVICES_DOWN) != 0) {
        status = UV_ECONNREFUSED;
    }
    rq->cb(rq, status);
}

/* An empty write completes as a connection attempt does: on a later turn, and before the handle is closed. */
int __wrap_uv_tcp_connect(uv_connect_t *req, uv_tcp_t *handle, const struct sockaddr *addr,
                          uv_connect_cb cb)
{
    uv_write_t *empty_write = xcalloc(1, sizeof *empty_write);
    (void)addr;
    req->handle = (uv_stream_t *)handle;
    req->cb = cb;
    empty_write->data = req;
    CHECK(uv_tcp_open(handle, mock_socket_pair(&services[dialled_count++ % SLOTS], SOCK_STREAM)) ==
          0);
    CHECK(uv_write(empty_write, req->handle, &(uv_buf_t){.len = 0}, 1, complete_connect) == 0);
    return 0;
}

/* The service's connection plays the worker. */
int __wrap_launch_worker(struct blob protocol, int target, int *ret_fd, struct errmsg *em)
{
    (void)protocol;
    (void)em;
    *ret_fd = target;
    return 0;
}

bool mock_services_receive(void)
{
    bool received = false;
    for (size_t i = 0; i < SLOTS; i++) {
        for (struct blob bytes; mock_socket_receive(&services[i], &bytes); received = true) {
            fuzz_observe_bytes("service", bytes);
        }
    }
    return received;
}

void mock_services_reset(void)
{
    for (size_t i = 0; i < SLOTS; i++) {
        mock_socket_close(&services[i]);
    }
    dialled_count = 0;
    bound_address = (struct sockaddr_in){.sin_family = AF_UNSPEC};
}

void step_put_payload(const struct script_step *step, struct buf *out)
{
    const size_t len = step->payload.len;
    if ((step->argument & STEP_BULK) == 0 || len == 0 || len > BULK_BYTES) {
        buf_add(out, step->payload.data, len);
        return;
    }
    uint8_t *bulk = memcpy(buf_grow(out, BULK_BYTES), step->payload.data, len);
    for (size_t filled = len; filled < BULK_BYTES; filled *= 2) {
        memcpy(bulk + filled, bulk, duct_min(filled, BULK_BYTES - filled));
    }
}

void step_service_send(const struct script_step *step)
{
    AUTO_BUF(bytes, SIZE_MAX);
    step_put_payload(step, &bytes);
    mock_socket_send(&services[step->argument % SLOTS], buf_blob(&bytes));
}

void step_service_stall(const struct script_step *step)
{
    struct mock_socket *s = &services[step->argument % SLOTS];
    s->is_stalled = !s->is_stalled;
}

void step_service_close(const struct script_step *step)
{
    struct mock_socket *s = &services[step->argument % SLOTS];
    if ((step->argument & STEP_ABRUPT) != 0) {
        mock_socket_close(s);
    } else if (s->is_open) {
        CHECK(shutdown(s->fd, SHUT_WR) == 0);
    }
}
