/* HTTP:                 read a message ──> reply ──> discard input until the client closes
 * PostgreSQL: [TLS] ──> read a message ──> reply ──> the same
 * MySQL, SSH:                              reply ──> the same
 *
 * Closing with unread input would reset the connection, and the client could lose the reply. */
#include "client/tunnel/refusal.h"

#include "base/err.h"
#include "base/os/files.h"
#include "client/login/computer.h"
#include "client/login/context.h"
#include "client/tls/database_tls.h"
#include "stream/duct.h"
#include "wire/protocol.h"

#define PATIENCE_MS 5000
#define UNCONFIRMED_MARKER " requires a confirmation; run `"
#define REPLY_MAX 4096
#define MYSQL_ER_UNKNOWN_ERROR 1105
#define TLS_RECORD_HANDSHAKE 0x16
#define SSH_MSG_DISCONNECT 1
#define SSH_DISCONNECT_BY_APPLICATION 11
#define SSH_BLOCK_BYTES 8

struct dialect {
    void (*put)(int rc, const char *text, struct buf *out);
    bool server_begins;
};

struct refusal {
    uv_stream_t *client;
    uv_timer_t timer;
    const struct dialect *dialect;
    struct buf reply; /* empty once it is sent */
    /* For PostgreSQL. libpq hides an error that answers its SSLRequest, and one that requires TLS stops if that is declined. */
    struct database_tls tls;
    struct tls_identity *identity;
    char input[1024];
};

/* --- the replies --- */

static void add_u32(struct buf *out, size_t value)
{
    const uint8_t big_endian[] = {(uint8_t)(value >> 24), (uint8_t)(value >> 16),
                                  (uint8_t)(value >> 8), (uint8_t)value};
    buf_add(out, big_endian, sizeof big_endian);
}

/* Drivers retry after the SQLSTATE for a connection failure, but not after the one for an invalid authorization. */
static void put_postgres_error(int rc, const char *text, struct buf *out)
{
    AUTO_BUF(fields, REPLY_MAX);
    buf_addf(&fields, "SFATAL%cVFATAL%cC%s%cMrap: %s%c%c", 0, 0,
             err_retryable(rc) ? "08006" : "28000", 0, text, 0, 0);
    buf_add_str(out, "E");
    add_u32(out, sizeof(uint32_t) + fields.len);
    buf_add(out, fields.data, fields.len);
}

/* Before the handshake, an ERR packet has no SQL state. */
static void put_mysql_error(int rc, const char *text, struct buf *out)
{
    const size_t len = 3 + strlen("rap: ") + strlen(text);
    const uint8_t header[] = {(uint8_t)len, (uint8_t)(len >> 8), 0, 0};
    const uint8_t error[] = {0xff, MYSQL_ER_UNKNOWN_ERROR & 0xff, MYSQL_ER_UNKNOWN_ERROR >> 8};
    (void)rc;
    buf_add(out, header, sizeof header);
    buf_add(out, error, sizeof error);
    buf_addf(out, "rap: %s", text);
}

/* RFC 4253, sections 6 and 11.1. */
void refusal_put_ssh(int rc, const char *text, struct buf *out)
{
    static const uint8_t zeros[2 * SSH_BLOCK_BYTES];
    const size_t text_len = strlen("rap: ") + strlen(text);
    const size_t payload_len = 1 + 3 * sizeof(uint32_t) + text_len;
    const size_t padding = sizeof zeros - (sizeof(uint32_t) + 1 + payload_len) % SSH_BLOCK_BYTES;
    (void)rc;
    buf_add_str(out, "SSH-2.0-RAP\r\n");
    add_u32(out, 1 + payload_len + padding);
    buf_add(out, (uint8_t[]){(uint8_t)padding, SSH_MSG_DISCONNECT}, 2);
    add_u32(out, SSH_DISCONNECT_BY_APPLICATION);
    add_u32(out, text_len);
    buf_addf(out, "rap: %s", text);
    add_u32(out, 0); /* no language tag */
    buf_add(out, zeros, padding);
}

/* During discovery, kubectl prints only the header Warning, so that has the text too. */
void refusal_put_http(int rc, const char *text, struct buf *out)
{
    const bool forbidden = err_http(rc) < 500 && rc != -ERR_SECRET;
    buf_addf(out,
             "HTTP/1.1 %s\r\nContent-Type: text/plain; charset=utf-8\r\n"
             "X-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\nConnection: close\r\n"
             "Content-Length: %zu\r\nWarning: 299 - \"rap: ",
             forbidden ? "403 Forbidden" : "502 Bad Gateway", strlen("rap: \n") + strlen(text));
    for (const char *c = text; *c != '\0'; c++) {
        buf_add_str(out, *c == '"' || *c == '\\' ? "\\" : "");
        buf_add(out, *c >= ' ' && *c <= '~' ? c : "?", 1);
    }
    buf_addf(out, "\"\r\n\r\nrap: %s\n", text);
}

static const struct dialect *find_dialect(const char *protocol)
{
    static const struct dialect http = {refusal_put_http, false},
                                postgres = {put_postgres_error, false},
                                mysql = {put_mysql_error, true}, ssh = {refusal_put_ssh, true};
    switch (protocol_family(blob_str(protocol))) {
        case FAMILY_POSTGRES:
            return &postgres;
        case FAMILY_MYSQL:
            return &mysql;
        case FAMILY_KUBERNETES:
            return &http;
        case FAMILY_OTHER:
            break;
    }
    if (protocol_is_page(blob_str(protocol))) {
        return &http;
    }
    return strcmp(protocol, "ssh") == 0 ? &ssh : NULL;
}

bool refusal_can_explain(const char *protocol)
{
    return find_dialect(protocol) != NULL;
}

bool refusal_is_unconfirmed(const char *detail)
{
    return strstr(detail, UNCONFIRMED_MARKER) != NULL;
}

static bool needs_context_option(const char *data_dir)
{
    struct context_names all;
    context_names(&all);
    return computer_is(data_dir) &&
           (strcmp(all.current, os_path_name(data_dir)) != 0 || device_has_host_login());
}

void refusal_complete_command(const char *data_dir, struct blob account, char *detail, size_t size)
{
    const char *end = strstr(detail, UNCONFIRMED_MARKER);
    if (end == NULL) {
        return;
    }
    AUTO_BUF(subject, REPLY_MAX);
    if (account.len > 0 && strchr(detail, '@') == NULL) {
        buf_addf(&subject, "%.*s@", (int)account.len, (const char *)account.data);
    }
    buf_add(&subject, detail, (size_t)(end - detail));
    const char *quote = strpbrk(buf_cstr(&subject), "\\$") != NULL ? "'" : "";
    AUTO_BUF(arguments, REPLY_MAX);
    buf_addf(&arguments, "%s%s%s", quote, buf_cstr(&subject), quote);
    if (needs_context_option(data_dir)) {
        buf_addf(&arguments, " --context %s", os_path_name(data_dir));
    }
    (void)snprintf(detail, size, ACCESS_UNCONFIRMED_FORMAT, buf_cstr(&subject),
                   buf_cstr(&arguments));
}

/* --- the conversation --- */

static void free_client(uv_handle_t *handle)
{
    free(handle);
}

static void free_refusal(uv_handle_t *timer)
{
    struct refusal *r = timer->data;
    database_tls_fini(&r->tls);
    tls_identity_free(r->identity);
    buf_fini(&r->reply);
    free(r);
}

static void close_refusal(uv_timer_t *timer)
{
    struct refusal *r = timer->data;
    uv_close((uv_handle_t *)r->client, free_client);
    uv_close((uv_handle_t *)timer, free_refusal);
}

/* The send buffer of a new connection has room for the reply. After a failure, the client has left. */
static void write_bytes(struct refusal *r, struct blob bytes)
{
    const uv_buf_t chunk = uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.len);
    (void)uv_try_write(r->client, &chunk, 1);
}

static void send_reply(struct refusal *r)
{
    duct_reset_on_close(r->client, false);
    write_bytes(r, buf_blob(&r->reply));
    buf_clear(&r->reply);
}

static const struct tls_identity *on_refusal_handshake(struct database_tls *tls)
{
    struct refusal *r = container_of(tls, struct refusal, tls);
    r->identity = tls_identity_new((const char *const[]){NULL});
    return r->identity;
}

static void read_postgres_client(struct refusal *r, struct blob bytes)
{
    struct duct_filter *f = &r->tls.filter;
    struct errmsg em = ERRMSG_INIT;
    int rc = f->from_local(f, bytes, &em);
    if (rc == 0 && f->to_peer.len > 0) {
        duct_reset_on_close(r->client, false);
        rc = f->from_peer(f, buf_blob(&r->reply), &em);
        f->finish(f);
        buf_clear(&r->reply);
    }
    write_bytes(r, buf_blob(&f->to_local));
    buf_clear(&f->to_local);
    if (rc != 0) {
        close_refusal(&r->timer);
    }
}

static void lend_input(uv_handle_t *client, size_t suggested, uv_buf_t *ret)
{
    struct refusal *r = client->data;
    (void)suggested;
    *ret = uv_buf_init(r->input, sizeof r->input);
}

static void on_client_input(uv_stream_t *client, ssize_t count, const uv_buf_t *input)
{
    struct refusal *r = client->data;
    (void)input;
    if (count == 0 || (count > 0 && r->reply.len == 0)) {
        return;
    }
    if (count > 0 && r->dialect->put == put_postgres_error) {
        read_postgres_client(r, blob_of(r->input, (size_t)count));
    } else if (count < 0 || r->input[0] == TLS_RECORD_HANDSHAKE) {
        close_refusal(&r->timer);
    } else {
        send_reply(r);
    }
}

void refusal_send(uv_stream_t *client, const char *protocol, int rc, const char *text)
{
    const struct dialect *dialect = find_dialect(protocol);
    if (dialect == NULL) {
        uv_close((uv_handle_t *)client, free_client);
        return;
    }
    struct refusal *r = xcalloc(1, sizeof *r);
    *r = (struct refusal){.client = client, .dialect = dialect};
    buf_init(&r->reply, REPLY_MAX);
    database_tls_init(&r->tls, FAMILY_POSTGRES, on_refusal_handshake);
    dialect->put(rc, text, &r->reply);
    CHECK(uv_timer_init(client->loop, &r->timer) == 0);
    r->timer.data = client->data = r;
    CHECK(uv_timer_start(&r->timer, close_refusal, PATIENCE_MS, 0) == 0);
    if (dialect->server_begins) {
        send_reply(r);
    }
    if (uv_read_start(client, lend_input, on_client_input) != 0) {
        close_refusal(&r->timer);
    }
}
