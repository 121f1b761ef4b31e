#include "agent/access/database_request.h"

#include "agent/access/signing_impl.h"
#include "agent/observer/mysql_protocol.h"

#include <fcntl.h>

#define REQUEST_MS 5000
#define POSTGRES_VERSION_3 0x30000
#define POSTGRES_CANCEL_REQUEST 80877102

struct database_request {
    struct database_request_options options;
    const struct database_login *login;
    struct secret_ask *ask;
    struct buf secret, ca;
    struct sign_in talk;
    uv_tcp_t sockets[2]; /* to the server, and to the TLS layer that takes it over */
    uv_tcp_t *tcp;       /* the current one, or NULL */
    uv_connect_t connect;
    uv_write_t write;
    uv_work_t work;
    uv_timer_t deadline;
    struct tls_out_waiter tls;
    uint16_t local_port;
    unsigned references; /* open handles, the lookup of the secret, and the work */
    bool is_working, is_sent, is_over;
    int rc;
    struct errmsg em;
    char read[4096];
};

/* --- messages --- */

static void put_be32(struct buf *out, size_t value)
{
    const uint32_t bytes = htobe32((uint32_t)value);
    buf_add(out, &bytes, sizeof bytes);
}

void database_request_put_sql(enum protocol_family family, const char *sql, struct buf *out)
{
    if (family == FAMILY_MYSQL) {
        mysql_put_command(out, COM_QUERY, sql);
        return;
    }
    buf_add_str(out, "Q");
    put_be32(out, 4 + strlen(sql) + 1);
    buf_add(out, sql, strlen(sql) + 1);
}

static void put_quit(enum protocol_family family, struct buf *out)
{
    if (family == FAMILY_MYSQL) {
        mysql_put_command(out, COM_QUIT, "");
        return;
    }
    buf_add_str(out, "X");
    put_be32(out, 4);
}

/* The first message of a client. The login adds the user and the password. */
static void put_client_hello(const struct database_request *r, struct buf *out)
{
    /* Protocol 4.1 without options, packets of up to 16 MiB, and utf8mb4. */
    static const uint8_t mysql_reply[34] = {0x01, 0x82, 0, 0, 0, 0, 0, 1, 45};
    static const char parameters[] = "application_name\0rap-cancel\0database";
    const struct postgres_activity *activity = &r->options.connection->postgres;
    if (r->login->family == FAMILY_MYSQL) {
        mysql_put_message(out, 1, blob_of(mysql_reply, sizeof mysql_reply), blob_str(""));
    } else if (r->options.put_commands == NULL) {
        put_be32(out, 8 + activity->key_len);
        put_be32(out, POSTGRES_CANCEL_REQUEST);
        buf_add(out, activity->key, activity->key_len);
    } else {
        put_be32(out, 8 + sizeof parameters + strlen(r->login->database) + 2);
        put_be32(out, POSTGRES_VERSION_3);
        buf_add(out, parameters, sizeof parameters);
        buf_add_str(out, r->login->database);
        buf_add(out, "\0", 2);
    }
}

/* --- the end --- */

static void release_request(struct database_request *r)
{
    if (--r->references > 0) {
        return;
    }
    r->options.done(r->options.data, r->rc, &r->em);
    sign_in_end(&r->talk);
    buf_wipe(&r->secret);
    buf_fini(&r->ca);
    free(r);
}

static void on_request_handle_closed(uv_handle_t *h)
{
    release_request(h->data);
}

static void finish_request(struct database_request *r, int rc)
{
    r->is_over = true;
    r->rc = rc;
    tls_out_stop_waiting(&r->tls);
    if (r->ask != NULL) {
        secret_cancel(r->ask);
    }
    if (r->tcp != NULL) {
        uv_close((uv_handle_t *)r->tcp, on_request_handle_closed);
    }
    uv_close((uv_handle_t *)&r->deadline, on_request_handle_closed);
}

static void fail_request(struct database_request *r, const char *step, const char *cause)
{
    finish_request(r, errmsg_set(&r->em, -ERR_TARGET_UNREACHABLE, "%s: %s", step, cause));
}

static void on_request_deadline(uv_timer_t *timer)
{
    struct database_request *r = timer->data;
    fail_request(r, r->ask != NULL ? "cannot obtain the secret" : "no answer from the server",
                 "timed out");
}

/* --- the conversation --- */

static void advance_request(struct database_request *r);

static void open_request_socket(struct database_request *r, uv_tcp_t *tcp)
{
    CHECK(uv_tcp_init(r->deadline.loop, tcp) == 0);
    tcp->data = r;
    r->tcp = tcp;
    r->references++;
}

static void on_request_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct database_request *r = h->data;
    (void)suggested;
    *buf = uv_buf_init(r->read, sizeof r->read);
}

static void on_request_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct database_request *r = s->data;
    if (n < 0) {
        finish_request(r, r->is_sent ? 0 : sign_in_broken(&r->talk, &r->em));
    } else if (!r->is_sent) {
        buf_add(&r->talk.from_service, buf->base, (size_t)n);
        advance_request(r);
    }
}

static void listen_to_server(struct database_request *r)
{
    CHECK(uv_read_start((uv_stream_t *)r->tcp, on_request_alloc, on_request_read) == 0);
    advance_request(r);
}

static void on_request_tls(struct tls_out_waiter *w, int rc, const struct errmsg *em)
{
    struct database_request *r = container_of(w, struct database_request, tls);
    if (rc != 0) {
        fail_request(r, "TLS failed", em->text);
        return;
    }
    r->talk.by_tls = true;
    r->talk.need = SIGN_IN_NEEDS_NOTHING;
    listen_to_server(r);
}

static int start_request_tls(struct database_request *r)
{
    char host[RESOURCE_REF_MAX_BYTES + 1];
    const struct tls_out_options options = {.host = host,
                                            .waiter = &r->tls,
                                            .verify = r->talk.requires_tls ? TLS_VERIFY_CHAIN
                                                                           : TLS_VERIFY_NOTHING,
                                            .cas = buf_blob(&r->ca)};
    uv_os_fd_t fd;
    int plain;
    if (r->talk.from_service.len > 0) {
        return errmsg_set(&r->em, -ERR_SECRET, "the server sent data before TLS began");
    }
    if (uv_fileno((uv_handle_t *)r->tcp, &fd) != 0 || (fd = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0) {
        return errmsg_set(&r->em, -ERR_IO, "out of file descriptors");
    }
    protocol_target_host(blob_str(r->login->target), host);
    r->tls.done = on_request_tls;
    const int rc = tls_out_open(r->deadline.loop, fd, &options, &plain, &r->em);
    if (rc != 0) {
        return rc;
    }
    uv_close((uv_handle_t *)r->tcp, on_request_handle_closed);
    open_request_socket(r, &r->sockets[1]);
    CHECK(uv_tcp_open(r->tcp, plain) == 0);
    return 0;
}

static void do_request_work(uv_work_t *work)
{
    sign_in_work(&container_of(work, struct database_request, work)->talk);
}

static void on_request_worked(uv_work_t *work, int status)
{
    struct database_request *r = container_of(work, struct database_request, work);
    (void)status;
    r->is_working = false;
    advance_request(r);
    release_request(r);
}

/* The messages of a login are short, and each waits for an answer. Only the last write may need a queue. */
static int send_to_server(struct database_request *r)
{
    struct buf *out = &r->talk.to_service;
    r->is_sent = r->talk.state == SIGN_IN_OVER;
    if (r->is_sent && r->options.put_commands != NULL) {
        r->options.put_commands(r->options.data, r->local_port, out);
        put_quit(r->login->family, out);
    }
    const uv_buf_t all = uv_buf_init((char *)out->data, (unsigned)out->len);
    if (r->is_sent && uv_write(&r->write, (uv_stream_t *)r->tcp, &all, 1, NULL) == 0) {
        return 0;
    }
    if (out->len > 0 && uv_try_write((uv_stream_t *)r->tcp, &all, 1) != (int)out->len) {
        return sign_in_broken(&r->talk, &r->em);
    }
    buf_wipe(out);
    return 0;
}

static int step_login(struct database_request *r)
{
    struct sign_in *talk = &r->talk;
    char quoted[104];
    int rc;
    buf_clear(&talk->to_client);
    while ((rc = sign_in_step(talk, &r->em)) == 0 && talk->need == SIGN_IN_NEEDS_RIGHTS) {
        talk->need = SIGN_IN_NEEDS_NOTHING;
    }
    if (rc != 0 || (rc = send_to_server(r)) != 0) {
        return rc;
    }
    if (talk->state == SIGN_IN_REFUSED) {
        struct cursor error = {.rest = buf_blob(&talk->to_client)};
        cursor_take(&error, r->login->family == FAMILY_MYSQL ? MYSQL_HEADER_BYTES + 3
                                                             : POSTGRES_HEAD_BYTES);
        return errmsg_set(&r->em, -ERR_BUSY, "the server refused the login: '%s'",
                          sign_in_quote(error.rest, quoted));
    }
    return talk->need == SIGN_IN_NEEDS_TLS ? start_request_tls(r) : 0;
}

static void advance_request(struct database_request *r)
{
    if (r->is_over || r->is_working) {
        return;
    }
    const int rc = step_login(r);
    if (rc != 0) {
        finish_request(r, rc);
    } else if (r->talk.work != NULL) {
        r->is_working = true;
        r->references++;
        CHECK(uv_queue_work(r->deadline.loop, &r->work, do_request_work, on_request_worked) == 0);
    }
}

/* --- the beginning --- */

static void on_request_connected(uv_connect_t *connect, int status)
{
    struct database_request *r = container_of(connect, struct database_request, connect);
    if (r->is_over) {
        return;
    }
    if (status != 0) {
        fail_request(r, "cannot connect", uv_strerror(status));
        return;
    }
    (void)uv_tcp_nodelay(r->tcp, 1);
    r->local_port = egress_local_port(r->tcp);
    listen_to_server(r);
}

static void connect_request(struct database_request *r)
{
    open_request_socket(r, &r->sockets[0]);
    const int rv = uv_tcp_connect(
        &r->connect, r->tcp, (const struct sockaddr *)&r->login->address.ss, on_request_connected);
    if (rv != 0) {
        fail_request(r, "cannot connect", uv_strerror(rv));
    }
}

static void use_request_secret(struct database_request *r, struct blob secret, struct blob ca)
{
    buf_add(&r->secret, secret.data, secret.len);
    buf_add(&r->ca, ca.data, ca.len);
    r->talk.secret = buf_blob(&r->secret);
    r->talk.requires_tls = ca.len > 0;
    if (r->login->requires_tls && ca.len == 0) {
        fail_request(r, "cannot verify the server", "the CA file is missing");
    } else if (sign_in_select_role(&r->talk, r->login->account, &r->em) != 0) {
        finish_request(r, -ERR_SECRET);
    } else {
        connect_request(r);
    }
}

static void on_request_secret(void *data, int rc, struct blob secret, const struct errmsg *em)
{
    struct database_request *r = data;
    const struct blob ca = secret_ca(r->ask);
    r->ask = NULL;
    if (!r->is_over && rc != 0) {
        fail_request(r, "cannot obtain the secret", em->text);
    } else if (!r->is_over) {
        use_request_secret(r, secret.len > 0 ? secret : buf_blob(&r->login->secret), ca);
    }
    release_request(r);
}

static void ask_request_secret(struct database_request *r)
{
    const struct database_login *l = r->login;
    const struct secret_question question = {.credential = blob_str(l->credential),
                                             .protocol = blob_str(l->protocol),
                                             .target = blob_str(l->target),
                                             .role = blob_str(l->role),
                                             .with_ca = true,
                                             .only_ca = l->secret.len > 0};
    r->references++;
    r->ask = session_ask_secret(r->options.connection->session, question, on_request_secret, r);
}

void database_request_start(const struct database_request_options *options)
{
    struct database_request *r = xcalloc(1, sizeof *r);
    r->options = *options;
    r->login = &options->connection->login;
    r->references = 1;
    buf_init(&r->secret, SECRET_MAX_BYTES);
    buf_init(&r->ca, SECRET_CA_MAX_BYTES);
    CHECK(sign_in_begin(&r->talk, blob_str(r->login->protocol), blob_str("")));
    put_client_hello(r, &r->talk.from_client);
    CHECK(uv_timer_init(options->connection->session->a->cfg.loop, &r->deadline) == 0);
    r->deadline.data = r;
    CHECK(uv_timer_start(&r->deadline, on_request_deadline, REQUEST_MS, 0) == 0);
    if (options->put_commands != NULL) {
        ask_request_secret(r);
    } else {
        connect_request(r);
    }
}
