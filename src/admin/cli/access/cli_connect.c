/* Reaching a service: a pipe, a port or a socket on this host that leads there. */
#include "admin/cli/access/cli_connect.h"

#include "admin/cli/access/cli_access_request.h"
#include "admin/cli/access/client_program.h"
#include "admin/cli/access/name_hints.h"
#include "admin/cli/access/ssh_login_watch.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/vpn/cli_keep.h"
#include "admin/cli/ssh/cli_ssh.h"

#include "client/ssh/recorder_socket.h"
#include "client/tls/local_ca.h"
#include "client/tunnel/client_stream.h"
#include "client/tunnel/refusal.h"
#include "client/tunnel/tunnel.h"
#include "client/login/ssh_file.h"
#include "client/login/whoami.h"
#include "base/os/consumer.h"
#include "base/os/files.h"
#include "base/os/process.h"
#include "base/os/stdio.h"
#include "base/thread.h"

void connect_on_way(void *data, bool up)
{
    struct connection *n = data;
    if (up != n->lost) {
        return;
    }
    n->lost = !up;
    if (OS_HAS_TUN) {
        connect_subnet_report(n);
    }
    cli_note(n->c,
             up ? "reconnected to %s; the session continues" : "lost the path to %s; reconnecting",
             n->resource);
}

void connect_close(void *data)
{
    struct connection *n = data;
    if (!n->ended) {
        n->ended = true;
        path_watch_stop(&n->path);
        login_warning_stop(&n->warning);
        port_close(&n->port);
        ending_close(&n->ending);
        tunnel_close(n->tunnel);
    }
}

static int report_end(struct cli *c, int rc, const char *detail)
{
    if (rc == -ERR_TOO_LARGE && detail[0] != '\0' && getenv(SHELL_OF_DESK) != NULL) {
        return cli_fail(c, rc, "close a desktop that you no longer need, or try again later", "%s",
                        detail);
    }
    return use_failed(c, rc, detail);
}

static void on_ended(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct connection *n = data;
    (void)lease_id;
    if (rc != 0 && !n->ended && n->rc != CLI_DENIED) { /* see on_stdio_unconfirmed */
        n->rc = report_end(n->c, rc, detail);
    }
    connect_close(n);
}

static void on_client_ended(void *data, int rc, const char *detail)
{
    struct connection *n = data;
    use_connection_ended(n->c, n->resource, rc, detail);
}

static void on_client(void *data, uv_stream_t *client)
{
    struct connection *n = data;
    client_stream_add(n->tunnel, client, tunnel_protocol(n->tunnel), on_client_ended, n);
}

/* The file must exist before the first connection of a client that verifies. */
static void announce_local_ca(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    char *path;
    if (local_ca_prepare(&path, &em) != 0) {
        cli_note(c, "clients cannot verify this port's TLS certificate: %s", em.text);
        return;
    }
    cli_note(c, "a client that verifies TLS certificates needs the CA file %s", path);
    free(path);
}

static void on_opened(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct connection *n = data;
    (void)rc;
    (void)detail;
    (void)lease_id;
    if (OS_HAS_TUN && connect_subnet_opened(n)) {
        return;
    }
    if (strcmp(tunnel_protocol(n->tunnel), "network") == 0) {
        char *subject = xasprintf("subnet %s", n->resource);
        n->rc = cli_refuse(n->c, CLI_SUBNETS, subject);
        free(subject);
        connect_close(n);
        return;
    }
    if (n->c->json) {
        struct util_body b;
        util_body_begin(&b);
        mp_doc_str(&b.w, &b.d, "resource", n->resource);
        mp_doc_str(&b.w, &b.d, "address", n->port.text);
        out_doc(n->c, util_body_end(&b));
        util_body_fini(&b);
    } else {
        fprintf(n->c->out, "%s\n", n->port.text);
    }
    fflush(n->c->out);
    cli_note(n->c, "forwarding %s at %s for your %s only; press Ctrl-C to stop", n->resource,
             n->port.text, PORT_USER);
    if (cli_get(n->c, "socket") == NULL) {
        client_program_suggest(n->c, n->tunnel, strrchr(n->port.text, ':') + 1);
    }
    if (tunnel_offers_tls(n->tunnel)) {
        announce_local_ca(n->c);
    }
    path_watch_start(&n->path, &n->loop, n->c, n->resource);
}

/* Whoever opened a port is there to ask; the other one reads only that it is closed. */
static void on_refused(void *data, const char *text)
{
    const struct connection *n = data;
    cli_note(n->c, "%s", text);
}

static int listen_for_clients(struct connection *n)
{
    struct errmsg em = ERRMSG_INIT;
    const char *path = cli_get(n->c, "socket");
    char typed[RESOURCE_TEXT_MAX + 1]; /* db1 and db1.prod get different ports */
    int64_t port = port_of_resource(use_name(n->c->operands[0], typed));
    int rc = cli_get_count(n->c, "port", &port);
    if (rc != CLI_OK) {
        return rc;
    }
    if (port > 65535) {
        return cli_usage(n->c, NULL, "--port must be at most 65535");
    }
    const struct port_wish wish = {.port = (uint16_t)port, .person = n->use.device.public_key};
    if (path != NULL) {
        rc = port_listen_unix(&n->port, &n->loop, path, on_client, n, &em);
    } else if (cli_get(n->c, "port") != NULL) {
        rc = port_listen(&n->port, &n->loop, wish.port, on_client, n, &em);
    } else {
        rc = port_listen_near(&n->port, &n->loop, &wish, on_client, n, &em);
    }
    n->port.refused = on_refused;
    return rc == 0
               ? CLI_OK
               : cli_fail(n->c, rc,
                          OS_IS_WINDOWS ? "choose another port with --port N"
                                        : "choose another address with --port N or --socket PATH",
                          "%s", em.text);
}

static int open_local(struct connection *n, bool stdio)
{
    if (n->keep || n->keeper != NULL || n->kill_switch) {
        return CLI_OK; /* a network has no port */
    }
    if (!stdio) {
        return listen_for_clients(n);
    }
    stdio_delay_hangup(true);
    int rv = stdio_open(&n->loop, getenv(SHELL_OF_DESK) != NULL, &n->in, &n->out);
    return rv == 0 ? CLI_OK
                   : cli_fail(n->c, -ERR_IO, NULL, "standard input or output: %s", uv_strerror(rv));
}

/* For ssh, which asks for the host's key in a moment. */
static void on_at(void *data, const struct uuid *node_id, uint64_t of)
{
    struct connection *n = data;
    stdio_delay_hangup(false);
    n->carries_ssh = cli_get(n->c, "as") != NULL;
    n->noted = HOST_KEY_USES_COMMAND && of > 1;
    host_key_note(n->noted ? node_id : NULL); /* another program may have had this number */
}

/* With ControlPersist, as under Ansible, ssh discards the standard error of its ProxyCommand. It still prints a server's disconnect
 * message, but only after it has sent its own first packet. */
static void on_stdio_failing(void *data, int rc, const char *detail)
{
    struct connection *n = data;
    stdio_delay_hangup(true);
    if (n->carries_ssh || cli_get(n->c, "as") == NULL || detail[0] == '\0' ||
        !os_is_same_file(fileno(n->c->err), OS_NULL_DEVICE)) {
        return;
    }
    AUTO_BUF(reply, RPC_FRAME_MAX);
    refusal_put_ssh(rc, detail, &reply);
    const uv_buf_t chunk = uv_buf_init((char *)reply.data, (unsigned)reply.len);
    if (uv_try_write(n->out, &chunk, 1) > 0) {
        stdio_discard_input();
    }
}

/* Reports before the pipes close, because Ansible stops reading when ssh exits. */
static void on_stdio_unconfirmed(void *data, const char *detail)
{
    struct connection *n = data;
    n->rc = use_failed(n->c, -ERR_NO_GRANT, detail);
}

/* The ssh of Git for Windows sends Ctrl-C to the remote shell, but its terminal also interrupts each Windows program. If ssh exits
 * instead, the end of its pipes closes the connection. */
static void on_stdio_signal(void *data)
{
    struct connection *n = data;
    if (consumer_is_gone() && !n->ended) {
        n->rc = CLI_FAILED;
    }
    if (!OS_IS_WINDOWS || !n->carries_ssh || n->lost) {
        connect_close(data);
    }
}

static void on_told(void *data, int rc, struct blob doc)
{
    const struct connection *n = data;
    if (rc == 0) {
        ssh_list_keep(n->c, &n->use.device, doc);
    }
}

static int exit_code_of(struct cli *c, const void *data, int status, bool connected,
                        uint64_t received)
{
    (void)c;
    (void)data;
    (void)connected;
    (void)received;
    return status;
}

/* `rap connect db1 -- psql` */
static int run_program(struct cli *c, const char *resource)
{
    struct use u;
    int rc = use_hello(c, &u);
    rc = rc != CLI_OK ? rc : access_obtain_if_needed(c, &u, resource);
    if (rc == CLI_OK) {
        rc = use_with_port(
            c, &u,
            &(struct with_port){.resource = resource, .argv = c->rest, .exited = exit_code_of});
    }
    use_fini(&u);
    return rc;
}

static struct uuid on_record(void *data, bool must, struct errmsg *em)
{
    (void)data;
    /* Browser terminals run only on a host with the installed package. */
    return OS_HAS_SYSTEMD ? recorder_ask(getenv(RECORDER_DOOR), must, em) : UUID_NIL;
}

int cli_run_connect(struct cli *c)
{
    return connect_for(c, NULL);
}

int connect_for(struct cli *c, struct keeper *keeper)
{
    struct qualified_name name;
    struct connection n = {.c = c, .resource = use_resource(c, c->operands[0], &name)};
    n.keeper = keeper;
    if (OS_HAS_TUN && connect_subnet_parse(&n) != CLI_OK) {
        return CLI_USAGE;
    }
    bool stdio = cli_get(c, "stdio") != NULL;
    const char *as = cli_get(c, "as");
    const char *browser = getenv(SHELL_BROWSER_ADDRESS);
    const char *via = cli_get(c, "via");
    struct uuid egress = UUID_NIL;
    if (via != NULL && uuid_parse(via, &egress) != 0) {
        return cli_usage(c, NULL, "--via must be a node id from `rap node list`");
    }
    if (stdio && (cli_get(c, "port") != NULL || cli_get(c, "socket") != NULL)) {
        return cli_usage(c, NULL, "--stdio cannot be combined with --port or --socket");
    }
    if (OS_IS_WINDOWS && cli_get(c, "socket") != NULL) {
        return cli_fail_in_one_line(c, -ERR_UNSUPPORTED, "use --port N",
                                    "--socket is not available on " OS_NAME);
    }
    if (c->rest != NULL && c->rest[0] == NULL) {
        return cli_usage(c, NULL, "missing program after --, as in `rap connect %s -- psql`",
                         n.resource);
    }
    if (c->rest != NULL) {
        return stdio || cli_get(c, "port") != NULL || cli_get(c, "socket") != NULL
                   ? cli_usage(
                         c, NULL,
                         "a program after -- cannot be combined with --stdio, --port or --socket")
                   : run_program(c, n.resource);
    }
    int rc = use_hello(c, &n.use);
    if (rc == CLI_OK && as != NULL && strstr(c->operands[0], ".rap") != NULL) {
        rc = hint_check_ssh_resource(c, n.resource);
    }
    if (rc == CLI_OK && keeper == NULL && n.share == NULL) {
        rc = access_obtain_if_needed(c, &n.use, n.resource);
    }
    if (OS_HAS_TUN && rc == CLI_OK) {
        rc = connect_subnet_begin(&n);
    }
    if (rc != CLI_OK) {
        use_fini(&n.use);
        return rc;
    }
    os_ignore_sigpipe();
    CHECK(uv_loop_init(&n.loop) == 0);
    rc = open_local(&n, stdio);
    if (rc != CLI_OK) {
        exit(rc); /* half open handles end with the process */
    }
    if (stdio) { /* Ctrl-C in sftp cancels one transfer, and not the connection. */
        ending_open_inherited(&n.ending, &n.loop, on_stdio_signal, &n);
    } else {
        ending_open(&n.ending, &n.loop, connect_close, &n);
    }
    thread_go_first(); /* keystrokes pass through this process */
    /* A pipe is for ssh. */
    uint8_t ssh_key[PKI_KEY_BYTES];
    struct pki_key *own = stdio ? ssh_key_shown(&n.use.device) : NULL;
    const bool shows_key = own != NULL;
    if (shows_key) {
        pki_key_public(own, ssh_key);
    }
    pki_key_free(own);
    n.tunnel = tunnel_open(&(struct tunnel_config){
        .loop = &n.loop,
        .data_dir = c->data_dir,
        .device = &n.use.device,
        .node_id = n.use.node_id,
        .resource = n.resource,
        .egress = egress,
        .ssh_key = blob_of(ssh_key, shows_key ? sizeof ssh_key : 0),
        .ssh_login = blob_str(as != NULL && strlen(as) <= SSH_LOGIN_MAX_BYTES ? as : ""),
        .client_address = browser,
        .many = !stdio,
        .offers_tls = !stdio,
        .failing = stdio && !OS_IS_WINDOWS ? on_stdio_failing : NULL,
        .desk = stdio && getenv(SHELL_OF_DESK) != NULL,
        .record = stdio && getenv(RECORDER_DOOR) != NULL ? on_record : NULL,
        .patient = stdio, /* ssh, most of the time */
        .data = &n,
        .opened = on_opened,
        .ended = on_ended,
        .unconfirmed = stdio ? on_stdio_unconfirmed : on_refused,
        .at = stdio ? on_at : NULL,
        .way = connect_on_way});
    n.warning = (struct login_warning){.c = c, .device = &n.use.device, .tunnel = n.tunnel};
    login_warning_start(&n.warning, &n.loop);
    if (stdio && ssh_list_begin_refresh(c)) {
        whoami_ask(&n.loop,
                   &(struct whoami){
                       .data_dir = c->data_dir, .device = &n.use.device, .node_id = n.use.node_id},
                   on_told, &n);
    }
    struct ssh_login_watch login = {
        .c = c, .resource = n.resource, .account = as, .in_browser = browser != NULL};
    if (stdio) {
        tunnel_add(n.tunnel, &(struct tunnel_stream){
                                 .in = n.in,
                                 .out = n.out,
                                 .observer = as == NULL ? NULL : ssh_login_watch_observer(&login)});
    }
    (void)uv_run(&n.loop, UV_RUN_DEFAULT);
    CHECK(uv_loop_close(&n.loop) == 0);
    if (stdio) {
        stdio_finish();
    }
    if (n.noted) {
        host_key_note(NULL);
    }
    if (OS_HAS_TUN) {
        connect_subnet_finish(&n);
    }
    use_fini(&n.use);
    return n.rc;
}
