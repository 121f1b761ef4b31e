#include "admin/server/terminal/terminal.h"

#include "admin/server/http_guard.h"
#include "admin/server/http_reply.h"
#include "admin/server/terminal/shell.h"
#include "base/child.h"
#include "base/log.h"
#include "wire/http/http1.h"

#include <signal.h>
#include <unistd.h>
#include <utlist.h>

struct terminal {
    uv_process_t process;
    uv_pipe_t line; /* to it */
    unsigned handles;
    enum { TERMINAL_USED, TERMINAL_WAITS, TERMINAL_ENDS } state;
    struct http *http;
    char login[NAME_MAX_BYTES + 9];
    struct terminal *prev, *next;
};

static const char *header(const struct request *r, const char *name)
{
    const char *value = MHD_lookup_connection_value(r->mhd, MHD_HEADER_KIND, name);
    return value == NULL ? "" : value;
}

/* "https://rap.example.com:7443/below/" and "https://rap.example.com:7443" are of one origin. */
static size_t origin_len(const char *url)
{
    const char *host = strstr(url, "://");
    return host == NULL ? 0 : (size_t)(host + 3 - url) + strcspn(host + 3, "/");
}

/* Browsers let every page open a WebSocket anywhere, and say which page it was. */
static bool is_own_page(const char *origin, const char *host, const char *url)
{
    size_t len = origin_len(origin);
    const char *name = strstr(origin, "://");
    bool is_host = len > 0 && host[0] != '\0' && strcasecmp(name + 3, host) == 0;
    return is_host ||
           (len > 0 && url != NULL && len == origin_len(url) && strncasecmp(origin, url, len) == 0);
}

int terminal_refuse(const struct request *r, const char *url, const char **ret_why)
{
    *ret_why = NULL;
    if (!r->conn->door->remote) {
        *ret_why = "the web terminal is available only over HTTPS: use `rap ssh` on this host";
        return -ERR_UNSUPPORTED;
    }
    if (!http_asks_websocket(r->mhd)) {
        *ret_why = "this endpoint requires a WebSocket: any reverse proxy must forward the Upgrade "
                   "and Connection headers";
        return -ERR_INVALID;
    }
    if (!http1_lists(blob_str(header(r, "Sec-WebSocket-Protocol")), TERMINAL_PROTOCOL)) {
        *ret_why = "the WebSocket subprotocol must be " TERMINAL_PROTOCOL;
        return -ERR_INVALID;
    }
    if (!is_own_page(header(r, "Origin"), header(r, "Host"), url)) {
        *ret_why = "the Origin header does not match this authority's web console: behind a "
                   "reverse proxy, set api-url to the public URL";
        return -ERR_DENIED;
    }
    return 0;
}

int terminal_room(const struct http *h, struct blob doc, const char **ret_why)
{
    char login[NAME_MAX_BYTES + 9], other[sizeof login];
    const struct terminal *t;
    const struct request *r;
    size_t all = 0, own = 0;
    mp_find_str(doc, "login", login, sizeof login);
    DL_FOREACH(h->terminals, t)
    {
        all += t->state == TERMINAL_USED;
        own += t->state == TERMINAL_USED && strcmp(t->login, login) == 0;
    }
    DL_FOREACH(h->requests, r)
    {
        if (r->socket) { /* answered, and about to have one */
            mp_find_str(buf_blob(&r->out), "login", other, sizeof other);
            all++;
            own += strcmp(other, login) == 0;
        }
    }
    *ret_why = own >= TERMINALS_OF_ONE_MAX ? "you have reached the limit of 8 open terminals on "
                                             "this authority: close a terminal first"
               : all >= TERMINALS_MAX ? "this authority has reached its limit of 64 open terminals"
                                      : NULL;
    return *ret_why == NULL ? 0 : -ERR_BUSY;
}

static void on_closed(uv_handle_t *handle)
{
    struct terminal *t = handle->data;
    if (--t->handles == 0) {
        free(t);
    }
}

static void forget(struct terminal *t)
{
    DL_DELETE(t->http->terminals, t);
    uv_close((uv_handle_t *)&t->process, on_closed);
    uv_close((uv_handle_t *)&t->line, on_closed);
}

/* A tab that was closed looks like one that is loaded again. Of too many shells that wait, the one
 * that has waited longest ends. login: NULL for everybody's. */
static void limit_waiting(struct http *h, const char *login, size_t max)
{
    struct terminal *t, *first = NULL;
    size_t count = 0;
    DL_FOREACH(h->terminals, t)
    {
        if (t->state == TERMINAL_WAITS && (login == NULL || strcmp(t->login, login) == 0) &&
            count++ == 0) {
            first = t;
        }
    }
    if (count > max) {
        char end = SHELL_END;
        const uv_buf_t said = uv_buf_init(&end, 1);
        first->state = TERMINAL_ENDS;
        (void)uv_try_write((uv_stream_t *)&first->line, &said, 1); /* else it has ended already */
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    static char room[16];
    (void)handle;
    (void)suggested;
    *ret = uv_buf_init(room, sizeof room);
}

static void on_told(uv_stream_t *line, ssize_t n, const uv_buf_t *said)
{
    struct terminal *t = line->data;
    struct http *h = t->http;
    if (n < 0) {
        (void)uv_read_stop(line);
    } else if (n > 0 && said->base[n - 1] == SHELL_WAITS) {
        t->state = TERMINAL_WAITS;
        DL_DELETE(h->terminals, t); /* those that wait stand in the order in which they began to */
        DL_APPEND(h->terminals, t);
        limit_waiting(h, t->login, TERMINALS_OF_ONE_MAX);
        limit_waiting(h, NULL, TERMINALS_MAX);
    } else if (n > 0) {
        t->state = TERMINAL_USED;
    }
}

static void on_ended(uv_process_t *p, int64_t status, int signum)
{
    (void)status;
    child_log_crash(p, "terminal", signum);
    forget(container_of(p, struct terminal, process));
}

static int start(struct terminal *t, const struct request *r, int fd)
{
    const struct blob doc = buf_blob(&r->out);
    char data_dir[4096], node_id[UUID_TEXT_MAX], browser[ADDR_TEXT_MAX];
    struct addr from = r->conn->from;
    http_asker(r->mhd, ingress_or_proxies(r), &from);
    addr_format_ip(&from, browser);
    mp_find_str(doc, "data_dir", data_dir, sizeof data_dir);
    mp_find_str(doc, "node_id", node_id, sizeof node_id);
    char *args[] = {"rap", SHELL_COMMAND, data_dir, node_id, browser, NULL};
    uv_stdio_container_t stdio[] = {{.flags = UV_INHERIT_FD, .data.fd = fd},
                                    child_pipe(&t->line, UV_READABLE_PIPE | UV_WRITABLE_PIPE),
                                    {.flags = UV_IGNORE}};
    const uv_process_options_t options = {.exit_cb = on_ended,
                                          .file = "/proc/self/exe",
                                          .args = args,
                                          .flags = UV_PROCESS_DETACHED,
                                          .stdio_count = ARRAY_SIZE(stdio),
                                          .stdio = stdio};
    CHECK(uv_pipe_init(&t->http->loop, &t->line, 0) == 0);
    t->process.data = t->line.data = t;
    t->handles = 2;
    const int rv = uv_spawn(&t->http->loop, &t->process, &options);
    return rv != 0 ? rv : uv_read_start((uv_stream_t *)&t->line, on_alloc, on_told);
}

static void serve(const struct request *r, int fd)
{
    struct terminal *t = xcalloc(1, sizeof *t);
    t->http = r->http;
    mp_find_str(buf_blob(&r->out), "login", t->login, sizeof t->login);
    int rv = start(t, r, fd);
    DL_APPEND(t->http->terminals, t);
    if (rv != 0) {
        log_warn(LOG_ADMIN, "cannot start web terminal", "login=%s why=\"%s\"", t->login,
                 uv_strerror(rv));
        forget(t);
    }
}

/* The terminal process inherits the socket. libmicrohttpd then closes its own descriptor and must not call shutdown() on it, which
 * its documentation does not promise. Every test of a browser terminal depends on this behaviour. */
static void upgraded(void *data, struct MHD_Connection *mhd, void *ctx, const char *early,
                     size_t early_len, MHD_socket fd, struct MHD_UpgradeResponseHandle *urh)
{
    struct request *r = data;
    (void)mhd;
    (void)ctx;
    (void)early;
    /* Nobody speaks before the answer: what is there already is no browser's. */
    if (early_len == 0) {
        serve(r, fd);
    }
    r->socket = false;
    (void)MHD_upgrade_action(urh, MHD_UPGRADE_ACTION_CLOSE);
    http_pump_soon(r->http);
}

bool terminal_send(struct request *r)
{
    return http_send_websocket(r->mhd, TERMINAL_PROTOCOL, upgraded, r);
}

void terminals_close(struct http *h)
{
    struct terminal *t, *next;
    DL_FOREACH_SAFE(h->terminals, t, next)
    {
        forget(t);
    }
}
