/* A program of this host that reaches a service by a port that is there as long as it runs. */
#include "admin/cli/access/cli_use.h"

#include "admin/cli/access/client_program.h"
#include "admin/cli/identity/login_warning.h"
#include "base/os/consumer.h"
#include "base/os/process.h"
#include "client/tls/local_ca.h"
#include "client/tunnel/client_stream.h"
#include "client/tunnel/ending.h"
#include "client/tunnel/port.h"
#include "client/tunnel/tunnel.h"

#include <signal.h>

#define HAND_OVER_MS 60000 /* somebody may type a password first */
#define VIEWER_EXIT_MS 5000

struct run {
    struct cli *c;
    const struct with_port *with;
    uv_loop_t loop;
    struct port port;
    struct tunnel *tunnel;
    struct client_program program;
    uv_process_t process;
    struct ending ending;
    struct login_warning warning;
    uv_timer_t patience; /* for HAND_OVER_MS or VIEWER_EXIT_MS */
    unsigned open;       /* connections */
    bool started, connected, handed_over, closed;
    int rc;
};

/* A viewer can hang after SIGTERM. For example, TigerVNC calls exit() in its signal handler.
 * Only viewers are killed, because another program may still be saving its work. */
static void kill_viewer(uv_timer_t *timer)
{
    struct run *r = timer->data;
    cli_note(r->c, "killing %s, which did not exit within %d seconds", r->with->argv[0],
             VIEWER_EXIT_MS / 1000);
    (void)uv_process_kill(&r->process, SIGKILL);
}

static void close_all(void *data)
{
    struct run *r = data;
    if (r->closed) {
        return;
    }
    r->closed = true;
    port_close(&r->port);
    ending_close(&r->ending);
    login_warning_stop(&r->warning);
    tunnel_close(r->tunnel);
    if (!r->started) {
        uv_close((uv_handle_t *)&r->patience, NULL);
        return;
    }
    (void)uv_process_kill(&r->process, SIGTERM);
    if (r->with->has_window) {
        (void)uv_timer_start(&r->patience, kill_viewer, VIEWER_EXIT_MS, 0);
    }
}

static void on_signal(void *data)
{
    struct run *r = data;
    if (r->ending.signum != SIGINT || r->with->has_window || !r->started) {
        close_all(r);
    }
}

static void on_nobody_came(uv_timer_t *timer)
{
    struct run *r = timer->data;
    r->rc = cli_fail(r->c, -ERR_TIMEOUT,
                     "close all running instances of that program, then try again",
                     "%s did not connect to %s", r->with->argv[0], r->with->resource);
    close_all(r);
}

static void on_exit_of_program(uv_process_t *p, int64_t status, int term_signal)
{
    struct run *r = p->data;
    r->started = false;
    uv_close((uv_handle_t *)p, NULL);
    if (r->closed) {
        uv_close((uv_handle_t *)&r->patience, NULL);
        return;
    }
    if (status == 0 && term_signal == 0 && r->with->hands_over && (r->open > 0 || !r->connected)) {
        r->handed_over = true;
        if (!r->connected) {
            (void)uv_timer_start(&r->patience, on_nobody_came, HAND_OVER_MS, 0);
        }
        return;
    }
    /* As a shell has it. */
    r->rc = r->with->exited(r->c, r->with->data, term_signal != 0 ? 128 + term_signal : (int)status,
                            r->connected, tunnel_received(r->tunnel));
    close_all(r);
}

static void on_ended(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct run *r = data;
    (void)lease_id;
    if (rc != 0 && !r->closed) {
        r->rc = use_failed(r->c, rc, detail);
    }
    close_all(r);
}

static void on_client_ended(void *data, int rc, const char *detail)
{
    struct run *r = data;
    use_connection_ended(r->c, r->with->resource, rc, detail);
    r->open--;
    if (r->handed_over && r->open == 0) {
        close_all(r);
    }
}

static void on_client(void *data, uv_stream_t *client)
{
    struct run *r = data;
    r->connected = true;
    r->open++;
    (void)uv_timer_stop(&r->patience);
    client_stream_add(r->tunnel, client, tunnel_protocol(r->tunnel), on_client_ended, r);
}

static void on_refused(void *data, const char *text)
{
    const struct run *r = data;
    cli_note(r->c, "%s", text);
}

static void on_opened(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct run *r = data;
    const char *port = strrchr(r->port.text, ':') + 1;
    uv_stdio_container_t io[3];
    struct errmsg em = ERRMSG_INIT;
    (void)detail;
    (void)lease_id;
    rc = client_program_prepare(r->c, r->with->argv, r->tunnel, port, &r->program, &em);
    if (rc != 0) {
        r->rc = cli_fail(r->c, rc == -ERR_INVALID ? rc : -ERR_IO, NULL, "%s", em.text);
        close_all(r);
        return;
    }
    if (tunnel_offers_tls(r->tunnel)) {    /* some programs read the CA's file when they start */
        (void)local_ca_prepare(NULL, &em); /* only a program that verifies needs it */
    }
    char **argv = r->program.argv;
    consumer_unwatch(); /* From now on, this command lasts as long as the program. */
    for (int i = 0; i < 3; i++) {
        io[i] = (uv_stdio_container_t){.flags = UV_INHERIT_FD, .data.fd = i};
    }
    char *program = os_program_path(argv[0]);
    const uv_process_options_t options = {.file = program,
                                          .args = argv,
                                          .exit_cb = on_exit_of_program,
                                          .stdio = io,
                                          .stdio_count = 3};
    r->process.data = r;
    const int rv = program == NULL ? UV_ENOENT : uv_spawn(&r->loop, &r->process, &options);
    r->started = rv == 0;
    if (rv != 0 && program != NULL) {
        uv_close((uv_handle_t *)&r->process, NULL);
    }
    free(program);
    if (rv != 0) {
        r->rc = cli_fail(r->c, rv == UV_ENOENT ? -ERR_NOT_FOUND : -ERR_IO,
                         rv == UV_ENOENT ? "install the program, or specify its full path" : NULL,
                         "%s: %s", argv[0], uv_strerror(rv));
        close_all(r);
    } else if (r->with->note != NULL) {
        cli_note(r->c, "%s", r->with->note);
    }
}

int use_with_port(struct cli *c, const struct use *u, const struct with_port *w)
{
    struct run r = {.c = c, .with = w};
    struct errmsg em = ERRMSG_INIT;
    char typed[RESOURCE_TEXT_MAX + 1]; /* an RDP viewer pins a certificate to the port */
    const uint16_t port = port_of_resource(use_name(c->operands[0], typed));
    os_ignore_sigpipe();
    CHECK(uv_loop_init(&r.loop) == 0);
    int rc = port_listen_near(&r.port, &r.loop,
                              &(struct port_wish){.port = port, .person = u->device.public_key},
                              on_client, &r, &em);
    if (rc != 0) {
        exit(cli_fail(c, rc, NULL, "%s", em.text));
    }
    r.port.refused = on_refused;
    CHECK(uv_timer_init(&r.loop, &r.patience) == 0);
    r.patience.data = &r;
    ending_open(&r.ending, &r.loop, on_signal, &r);
    r.tunnel = tunnel_open(&(struct tunnel_config){.loop = &r.loop,
                                                   .data_dir = c->data_dir,
                                                   .device = &u->device,
                                                   .node_id = u->node_id,
                                                   .resource = w->resource,
                                                   .many = true,
                                                   .offers_tls = true,
                                                   .data = &r,
                                                   .opened = on_opened,
                                                   .unconfirmed = on_refused,
                                                   .ended = on_ended});
    r.warning = (struct login_warning){.c = c, .device = &u->device, .tunnel = r.tunnel};
    login_warning_start(&r.warning, &r.loop);
    (void)uv_run(&r.loop, UV_RUN_DEFAULT);
    CHECK(uv_loop_close(&r.loop) == 0);
    client_program_fini(&r.program);
    return r.rc;
}
