#include "agent/access/database_connection.h"

#include "agent/access/signing_impl.h"
#include "agent/credential_injection/application_name.h"
#include "base/clock.h"
#include "base/text.h"
#include "wire/credential.h"

#include <fcntl.h>
#include <unistd.h>

#define UNATTENDED_MS 2000 /* how long a statement may run after its client has disconnected */
#define SMALL_BUFFER_BYTES 4096

bool database_connection_is_busy(const struct database_connection *c)
{
    return c->mysql != NULL ? mysql_guard_is_busy(c->mysql)
                            : postgres_activity_is_busy(&c->postgres);
}

uint32_t database_connection_id(const struct database_connection *c)
{
    return c->mysql != NULL ? c->mysql_id : postgres_activity_process_id(&c->postgres);
}

/* --- the client's bytes --- */

static struct blob waiting_bytes(const struct database_connection *c)
{
    const struct buf *b = &c->from_client;
    return b->len == 0 ? blob_str("") : blob_of(b->data + c->passed, b->len - c->passed);
}

/* The server has answered all earlier commands, so the socket has room. */
static void send_own_command(struct stream *st, struct blob command)
{
    const uv_buf_t all = uv_buf_init((char *)(uintptr_t)command.data, (unsigned)command.len);
    if (uv_try_write((uv_stream_t *)st->tcp, &all, 1) != (int)command.len) {
        duct_end(&st->duct, -ERR_CLOSED, "cannot write to the database");
    }
}

/* Records the bytes at the front that may pass now, and returns their number. */
static size_t admit_to_postgres(struct stream *st, struct blob bytes)
{
    struct postgres_activity after = st->database->postgres;
    bytes.len = postgres_activity_from_client(&after, bytes);
    if (bytes.len > 0 && st->observer != NULL) {
        st->observer->from_client(st->observer, bytes);
    }
    if (bytes.len == 0 || !stream_may_pass(st, NULL)) {
        return 0;
    }
    st->database->postgres = after;
    return bytes.len;
}

/* The recording has the statement as the server receives it. */
static void keep_application_name(struct stream *st)
{
    struct database_connection *c = st->database;
    const struct session *s = st->session;
    if (!postgres_activity_is_at_rest(&c->postgres) || st->duct.writing > 0) {
        return;
    }
    AUTO_BUF(message, APPLICATION_NAME_MESSAGE_MAX);
    const size_t len = application_name_rewrite(s->person->login, &s->id, waiting_bytes(c),
                                                &message);
    if (len > 0 && admit_to_postgres(st, buf_blob(&message)) > 0) {
        c->passed += len;
        send_own_command(st, buf_blob(&message));
        duct_heard(&st->duct, len);
    }
}

static void pass_to_postgres(struct stream *st)
{
    struct database_connection *c = st->database;
    keep_application_name(st);
    struct blob bytes = waiting_bytes(c);
    bytes.len = st->duct.over ? 0 : admit_to_postgres(st, bytes);
    if (bytes.len > 0) {
        c->passed += bytes.len;
        duct_release(&st->duct, bytes);
    }
}

/* Returns false if there is nothing more to do. */
static bool pass_to_mysql(struct stream *st)
{
    struct database_connection *c = st->database;
    const struct blob bytes = waiting_bytes(c);
    const struct mysql_guard_step step = mysql_guard_next(c->mysql, bytes);
    const char *refusal = mysql_guard_refusal(c->mysql);
    if (step.to_client.len > 0 && !c->is_inspecting && !st->duct.in_ended &&
        st->duct.kept.len < DUCT_LAN_WINDOW / 2) {
        duct_put(&st->duct, step.to_client);
        duct_writable(&st->duct);
    }
    const bool is_empty = step.passed + step.dropped + step.to_server.len == 0;
    if ((is_empty && refusal == NULL) || !stream_may_pass(st, refusal)) {
        return false;
    }
    c->passed += step.passed + step.dropped;
    if (step.passed > 0) {
        duct_release(&st->duct, blob_of(bytes.data, step.passed));
    } else if (step.dropped > 0) {
        duct_heard(&st->duct, step.dropped);
    } else {
        send_own_command(st, step.to_server);
    }
    return !st->duct.over;
}

void database_connection_resume(struct stream *st)
{
    struct database_connection *c = st->database;
    struct duct *d = &st->duct;
    if (c == NULL || d->over || d->last || d->out == NULL || !d->holds) {
        return;
    }
    if (!database_connection_is_busy(c)) {
        c->busy_since_ms = clock_mono_ms();
    }
    if (c->mysql == NULL) {
        pass_to_postgres(st);
    } else {
        while (pass_to_mysql(st)) {
        }
    }
    if (2 * c->passed >= c->from_client.len) {
        sign_in_drop(&c->from_client, c->passed);
        c->passed = 0;
    }
    /* A pooler forgets the cancel key of a client that has disconnected, so the server learns of that only when it is idle. */
    const bool is_idle = !database_connection_is_busy(c) && c->from_client.len == 0;
    if (!d->over && d->peer_ended && (d->in_ended || is_idle)) {
        duct_stop_holding(d);
    }
}

void database_connection_tick(struct stream *st, uint64_t now_ms)
{
    struct database_connection *c = st->database;
    if (c == NULL) {
        return;
    }
    stream_transcript_tick(st);
    database_connection_resume(st);
    if (c->from_client.len == 0 && c->from_client.cap > SMALL_BUFFER_BYTES) {
        buf_wipe(&c->from_client);
    }
    if (!st->duct.peer_ended || !st->duct.holds) {
        return;
    }
    if (c->client_left_ms == 0) {
        c->client_left_ms = now_ms;
    } else if (now_ms - c->client_left_ms >= UNATTENDED_MS) {
        duct_end(&st->duct, -ERR_CLOSED, "");
    }
}

/* --- the server's bytes --- */

bool database_connection_from_server(struct database_connection *c, struct blob bytes)
{
    if (c->mysql != NULL) {
        return mysql_guard_from_server(c->mysql, bytes);
    }
    postgres_activity_from_server(&c->postgres, bytes);
    return true;
}

static bool inspect_answers(void *data, struct blob bytes)
{
    struct stream *st = data;
    struct database_connection *c = st->database;
    const bool is_for_client = database_connection_from_server(c, bytes);
    if (st->observer != NULL) {
        st->observer->from_server(st->observer, bytes);
    }
    /* Otherwise the results are stored with the next request or tick, which halves the number of writes. */
    if (stream_is_unreadable(st)) {
        (void)stream_may_pass(st, NULL);
    }
    c->is_inspecting = true;
    database_connection_resume(st);
    c->is_inspecting = false;
    return is_for_client;
}

/* --- the beginning and the end --- */

static struct database_connection *new_connection(struct stream *st, const uv_tcp_t *tcp)
{
    struct database_connection *c = xcalloc(1, sizeof *c);
    uv_os_fd_t fd;
    CHECK(uv_fileno((const uv_handle_t *)tcp, &fd) == 0);
    c->session = st->session;
    c->socket = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    buf_init(&c->login.secret, SECRET_MAX_BYTES);
    buf_init(&c->from_client, 4 * (size_t)DUCT_WINDOW);
    st->database = c;
    st->duct.inspect = inspect_answers;
    duct_hold(&st->duct, &c->from_client);
    return c;
}

static void remember_login(struct database_login *l, const struct signing *g)
{
    struct blob name;
    l->family = g->family;
    l->address = g->server_address;
    l->requires_tls = g->talk.requires_tls;
    text_copy(l->protocol, sizeof l->protocol, blob_str(g->protocol));
    text_copy(l->credential, sizeof l->credential, blob_str(g->credential));
    text_copy(l->target, sizeof l->target, blob_str(g->target));
    text_copy(l->role, sizeof l->role, blob_str(g->stream->rights.accounts));
    text_copy(l->account, sizeof l->account, sign_in_user(&g->talk));
    text_copy(l->database, sizeof l->database, blob_str(g->talk.postgres_database));
    if (credential_kind(blob_str(g->credential), &name) == CREDENTIAL_EXEC) {
        buf_add(&l->secret, g->talk.secret.data, g->talk.secret.len);
    }
}

void database_connection_open(struct signing *g)
{
    struct stream *st = g->stream;
    struct sign_in *talk = &g->talk;
    duct_heard(&st->duct, st->duct.hearing - talk->from_client.len);
    struct database_connection *c = new_connection(st, g->tcp);
    remember_login(&c->login, g);
    c->local_port = g->local_port;
    if (g->family == FAMILY_MYSQL) {
        c->mysql_id = talk->mysql_id;
        c->mysql = mysql_guard_new(
            &(struct mysql_guard_login){.capabilities = talk->mysql_capabilities,
                                        .account = sign_in_user(talk),
                                        .client_user = blob_str(talk->wanted_role),
                                        .observer = talk->observer});
    } else {
        st->observer = talk->observer;
    }
    talk->observer = NULL;
    buf_add(&c->from_client, talk->from_client.data, talk->from_client.len);
    buf_clear(&talk->from_client);
    (void)inspect_answers(st, buf_blob(&talk->from_service));
    if (c->socket < 0) {
        duct_end(&st->duct, -ERR_IO, "the serving node is out of file descriptors");
    }
}

void database_connection_free(struct database_connection *c)
{
    if (c->socket >= 0) {
        (void)close(c->socket);
    }
    if (c->mysql != NULL) {
        mysql_guard_free(c->mysql);
    }
    buf_wipe(&c->login.secret);
    buf_wipe(&c->from_client);
    explicit_bzero(c, sizeof *c);
    free(c);
}

void database_connection_end(struct stream *st, int rc)
{
    struct database_connection *c = st->database;
    const bool server_has_closed = st->duct.in_ended || st->duct.broken;
    if (c == NULL) {
        return;
    }
    st->database = NULL;
    if (st->left || server_has_closed || c->socket < 0 ||
        (rc == 0 && !database_connection_is_busy(c))) {
        database_connection_free(c);
        return;
    }
    if (c->mysql != NULL) {
        mysql_guard_stop_recording(c->mysql);
    }
    buf_wipe(&c->from_client);
    database_cancel(c);
}

/* --- from one process to the next. Such a connection has the default role, no TLS and no recording. --- */

#define KEPT_DATABASE_FIELDS(X, T)                      \
    X(T, 1, STR, protocol, PROTOCOL_MAX_BYTES, 0)       \
    X(T, 2, BIN, credential, RESOURCE_REF_MAX_BYTES, 0) \
    X(T, 3, BIN, target, RESOURCE_REF_MAX_BYTES, 0)     \
    X(T, 4, BIN, account, MYSQL_NAME_MAX, 0)            \
    X(T, 5, BIN, database, MYSQL_NAME_MAX, 0)           \
    X(T, 6, U64, mysql_id, 0, 0)                        \
    X(T, 7, U64, busy_since_ms, 0, 0)                   \
    X(T, 8, BIN, protocol_state, DATABASE_SAVED_MAX_BYTES, 0)
MSG_DECLARE(kept_database, KEPT_DATABASE_FIELDS)
MSG_DEFINE(kept_database, KEPT_DATABASE_FIELDS)

static int save_protocol_state(const struct stream *st, struct buf *out)
{
    const struct database_connection *c = st->database;
    /* The client sends unwritten bytes again, although they have been parsed. */
    const bool repeats = uv_stream_get_write_queue_size((const uv_stream_t *)st->tcp) > 0;
    if (c->mysql != NULL) {
        return repeats ? -ERR_BUSY : mysql_guard_save(c->mysql, out);
    }
    struct postgres_activity activity = c->postgres;
    activity.is_uncounted = activity.is_uncounted || repeats;
    postgres_activity_save(&activity, out);
    return out->err;
}

int database_connection_save(const struct stream *st, struct buf *out)
{
    const struct database_connection *c = st->database;
    AUTO_BUF(state, DATABASE_SAVED_MAX_BYTES);
    const int rc = save_protocol_state(st, &state);
    if (rc != 0) {
        return rc;
    }
    const struct kept_database m = {.protocol = blob_str(c->login.protocol),
                                    .credential = blob_str(c->login.credential),
                                    .target = blob_str(c->login.target),
                                    .account = blob_str(c->login.account),
                                    .database = blob_str(c->login.database),
                                    .mysql_id = c->mysql_id,
                                    .busy_since_ms = c->busy_since_ms,
                                    .protocol_state = buf_blob(&state)};
    msg_encode(&kept_database_desc, &m, out);
    return out->err;
}

int database_connection_restore(struct stream *st, struct blob saved)
{
    struct kept_database m;
    if (msg_decode(&kept_database_desc, MSG_LENIENT, saved, &m) != 0) {
        return -ERR_MALFORMED;
    }
    struct database_connection *c = new_connection(st, st->tcp);
    struct database_login *l = &c->login;
    l->family = protocol_family(m.protocol);
    text_copy(l->protocol, sizeof l->protocol, m.protocol);
    text_copy(l->credential, sizeof l->credential, m.credential);
    text_copy(l->target, sizeof l->target, m.target);
    text_copy(l->account, sizeof l->account, m.account);
    text_copy(l->database, sizeof l->database, m.database);
    l->address = egress_peer_address(st->tcp);
    c->local_port = egress_local_port(st->tcp);
    c->mysql_id = (uint32_t)m.mysql_id;
    c->busy_since_ms = m.busy_since_ms;
    if (c->socket < 0) {
        return -ERR_IO;
    }
    if (l->family == FAMILY_POSTGRES) {
        return postgres_activity_restore(m.protocol_state, &c->postgres);
    }
    c->mysql = l->family == FAMILY_MYSQL ? mysql_guard_restore(m.protocol_state) : NULL;
    return c->mysql == NULL ? -ERR_MALFORMED : 0;
}
