#include "client/tunnel/port.h"

#include "stream/duct.h"
#include "base/file.h"
#include "base/os/host.h"
#include "base/os/network.h"
#include "pki/pki.h"

#include <unistd.h>

#define FNV_BASIS 2166136261u /* FNV-1a */

static uint16_t port_of(uint32_t h, const void *name, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        h = (h ^ ((const uint8_t *)name)[i]) * 16777619u;
    }
    return (uint16_t)(20000 + h % 10000);
}

uint16_t port_of_resource(const char *name)
{
    return port_of(FNV_BASIS, name, strlen(name));
}

static void free_handle(uv_handle_t *h)
{
    free(h);
}

/* Reports only the first of consecutive connections of one user. */
static void report_refusal(struct port *p, uid_t uid)
{
    if (p->refused == NULL || p->refused_uid == (int64_t)uid) {
        return;
    }
    p->refused_uid = uid;
    char *name = uid == OS_OTHER_USER ? NULL : os_user_name(uid);
    char *text = xasprintf("refused a connection from %s%s to %s, which only your %s may use",
                           uid == OS_OTHER_USER ? "another or an unidentified user"
                           : name == NULL       ? "another user"
                                                : "user ",
                           name == NULL ? "" : name, p->text, PORT_USER);
    p->refused(p->data, text);
    free(text);
    free(name);
}

/* A local server may have bound the port after this listener. Its clients must not reach the resource instead. */
static bool shadows_server(struct port *p, uint16_t port)
{
    const bool was_reported = p->shadows_server;
    p->shadows_server = os_tcp_shadows_server(port);
    if (p->shadows_server && !was_reported && p->refused != NULL) {
        char *text = xasprintf("refusing connections to %s, because another program now listens on "
                               "port %u too: stop that program, or use another port",
                               p->text, port);
        p->refused(p->data, text);
        free(text);
    }
    return p->shadows_server;
}

/* Every user of this host can connect to loopback. A client that has closed its end could have been any of them. */
static bool admits(struct port *p, const uv_tcp_t *client)
{
    struct sockaddr_in peer, own;
    int peer_len = sizeof peer;
    int own_len = sizeof own;
    uid_t uid = OS_OTHER_USER;
    if (uv_tcp_getpeername(client, (struct sockaddr *)&peer, &peer_len) != 0 ||
        uv_tcp_getsockname(client, (struct sockaddr *)&own, &own_len) != 0) {
        return false;
    }
    const int rc = os_tcp_client_user(&peer, &own, &uid);
    const bool admitted = rc == 0 && (uid == geteuid() || uid == 0);
    if (!admitted && rc != -ERR_CLOSED) {
        report_refusal(p, uid);
    }
    return admitted && !shadows_server(p, ntohs(own.sin_port));
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct port *p = listener->data;
    if (status != 0) {
        return;
    }
    bool tcp = listener->type == UV_TCP;
    uv_stream_t *client = tcp ? xcalloc(1, sizeof(uv_tcp_t)) : xcalloc(1, sizeof(uv_pipe_t));
    CHECK((tcp ? uv_tcp_init(listener->loop, (uv_tcp_t *)client)
               : uv_pipe_init(listener->loop, (uv_pipe_t *)client, 0)) == 0);
    if (uv_accept(listener, client) != 0 || (tcp && !admits(p, (uv_tcp_t *)client))) {
        uv_close((uv_handle_t *)client, free_handle);
        return;
    }
    if (tcp) {
        (void)uv_tcp_nodelay((uv_tcp_t *)client, 1);
    }
    p->client(p->data, client);
}

static int failed(struct port *p, int rv, struct errmsg *em)
{
    return errmsg_set(em, rv == UV_EADDRINUSE ? -ERR_BUSY : -ERR_IO, "%s: %s", p->text,
                      uv_strerror(rv));
}

int port_listen(struct port *p, uv_loop_t *loop, uint16_t port,
                void (*client)(void *data, uv_stream_t *client), void *data, struct errmsg *em)
{
    struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int len = sizeof at;
    file_allow_many();
    *p = (struct port){.data = data, .client = client, .open = true, .refused_uid = -1};
    (void)snprintf(p->text, sizeof p->text, "127.0.0.1:%u", port);
    CHECK(uv_tcp_init(loop, &p->listener.tcp) == 0);
    p->listener.tcp.data = p;
    if (port != 0 && os_tcp_shadows_server(port)) {
        return failed(p, UV_EADDRINUSE, em);
    }
    int rv = os_tcp_bind_exclusive(&p->listener.tcp, &at);
    duct_reset_on_close((uv_stream_t *)&p->listener, true);
    rv = rv != 0 ? rv : uv_listen((uv_stream_t *)&p->listener.tcp, SOMAXCONN, on_connection);
    rv = rv != 0 ? rv : uv_tcp_getsockname(&p->listener.tcp, (struct sockaddr *)&at, &len);
    (void)snprintf(p->text, sizeof p->text, "127.0.0.1:%u", rv == 0 ? ntohs(at.sin_port) : port);
    return rv == 0 ? 0 : failed(p, rv, em);
}

int port_adopt(struct port *p, uv_loop_t *loop, int fd,
               void (*client)(void *data, uv_stream_t *client), void *data, struct errmsg *em)
{
    file_allow_many();
    *p = (struct port){.data = data, .client = client, .open = true, .refused_uid = -1};
    CHECK(uv_tcp_init(loop, &p->listener.tcp) == 0);
    p->listener.tcp.data = p;
    int rv = uv_tcp_open(&p->listener.tcp, (uv_os_sock_t)fd);
    if (rv != 0) {
        os_socket_close(fd);
    }
    rv = rv != 0 ? rv : uv_listen((uv_stream_t *)&p->listener.tcp, SOMAXCONN, on_connection);
    return rv == 0 ? 0 : failed(p, rv, em);
}

int port_listen_near(struct port *p, uv_loop_t *loop, const struct port_wish *w,
                     void (*client)(void *data, uv_stream_t *client), void *data, struct errmsg *em)
{
    const uint16_t tries[] = {w->port, port_of(w->port, w->person, PKI_KEY_BYTES), 0};
    int rc = -ERR_BUSY;
    for (size_t i = 0; i < ARRAY_SIZE(tries) && rc == -ERR_BUSY; i++) {
        if (i > 0) {
            port_close(p);
            (void)uv_run(loop, UV_RUN_DEFAULT); /* until it is closed */
        }
        rc = port_listen(p, loop, tries[i], client, data, em);
    }
    return rc;
}

int port_listen_unix(struct port *p, uv_loop_t *loop, const char *path,
                     void (*client)(void *data, uv_stream_t *client), void *data, struct errmsg *em)
{
    file_allow_many();
    *p = (struct port){.data = data, .client = client, .open = true, .refused_uid = -1};
    (void)snprintf(p->text, sizeof p->text, "%s", path);
    CHECK(uv_pipe_init(loop, &p->listener.unix, 0) == 0);
    p->listener.unix.data = p;
    int rv = os_unix_bind_private(&p->listener.unix, path);
    rv = rv != 0 ? rv : uv_listen((uv_stream_t *)&p->listener.unix, SOMAXCONN, on_connection);
    return rv == 0 ? 0 : failed(p, rv, em);
}

void port_close(struct port *p)
{
    if (p->open) {
        p->open = false;
        uv_close((uv_handle_t *)&p->listener, NULL);
    }
}

static void free_port(uv_handle_t *h)
{
    free(h->data);
}

void port_free(struct port *p)
{
    if (p != NULL) {
        uv_close((uv_handle_t *)&p->listener, free_port);
    }
}
