#include "agent/access/probe_talk.h"

#include "agent/credential_injection/login_error.h"
#include "agent/observer/mysql_protocol.h"
#include "base/cursor.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"
#include "wire/protocol.h"

#define PROBE_AGENT "rap-check"
#define GREETING_MAX_BYTES 4096

enum probe_protocol probe_protocol_of(struct blob protocol)
{
    switch (protocol_family(protocol)) {
        case FAMILY_KUBERNETES:
            return PROBE_SPEAKS_KUBERNETES;
        case FAMILY_POSTGRES:
            return PROBE_SPEAKS_POSTGRES;
        case FAMILY_MYSQL:
            return PROBE_SPEAKS_MYSQL;
        case FAMILY_OTHER:
            break;
    }
    return protocol_is_page(protocol)                ? PROBE_SPEAKS_HTTP
           : blob_equal(protocol, blob_str("https")) ? PROBE_SPEAKS_HTTPS
           : blob_equal(protocol, blob_str("ssh"))   ? PROBE_SPEAKS_SSH
           : blob_equal(protocol, blob_str("vnc"))   ? PROBE_SPEAKS_VNC
                                                     : PROBE_SPEAKS_TCP;
}

void probe_talk_init(struct probe_talk *t, const struct probe_ask *ask, const struct target *target,
                     struct blob secret, bool has_ca)
{
    *t = (struct probe_talk){
        .ask = ask, .target = target, .protocol = probe_protocol_of(ask->protocol)};
    const bool is_database = t->protocol == PROBE_SPEAKS_POSTGRES ||
                             t->protocol == PROBE_SPEAKS_MYSQL;
    CHECK(sign_in_begin(&t->io, is_database ? ask->protocol : blob_str("http"), secret));
    t->io.requires_tls = has_ca;
    t->io.hosts[0] = target->host;
}

void probe_talk_fini(struct probe_talk *t)
{
    sign_in_end(&t->io);
}

/* --- results --- */

static enum probe_need conclude_target(struct probe_talk *t, enum probe_code code)
{
    t->reached = code;
    return PROBE_NEEDS_NOTHING;
}

static enum probe_need conclude_login(struct probe_talk *t, enum probe_code code)
{
    t->login = code;
    return conclude_target(t, PROBE_TARGET_ANSWERS);
}

static void quote_server(struct probe_talk *t, struct blob message)
{
    char quoted[104];
    (void)errmsg_set(&t->detail, 0, "the server says '%s'", sign_in_quote(message, quoted));
}

/* The server may want a client certificate. A service such as Elasticsearch may want TLS, which its users' programs provide. */
static bool may_serve_other_clients(const struct probe_talk *t)
{
    const bool may_want_tls = t->protocol == PROBE_SPEAKS_HTTP &&
                              !blob_equal(t->ask->protocol, blob_str("http"));
    return t->ask->credential.len == 0 && (may_want_tls || t->protocol == PROBE_SPEAKS_HTTPS);
}

static enum probe_need conclude_other_protocol(struct probe_talk *t, const char *cause)
{
    if (t->protocol == PROBE_SPEAKS_HTTP && may_serve_other_clients(t)) {
        return conclude_target(t, PROBE_PROTOCOL_UNCHECKED);
    }
    (void)errmsg_set(&t->detail, 0, "port %s of %.80s is not a %.*s server: %s", t->target->port,
                     t->target->host, (int)t->ask->protocol.len,
                     (const char *)t->ask->protocol.data, cause);
    return conclude_target(t, PROBE_WRONG_PROTOCOL);
}

void probe_talk_break(struct probe_talk *t, enum probe_break how)
{
    const char *cause = how == PROBE_CLOSED ? "the server closed the connection" : "timed out";
    if (how == PROBE_CLOSED && may_serve_other_clients(t)) {
        (void)conclude_target(t, PROBE_PROTOCOL_UNCHECKED);
    } else if (t->login_has_begun) {
        (void)errmsg_set(&t->detail, 0, "the login did not finish: %s", cause);
        (void)conclude_target(t, PROBE_TARGET_ERROR);
    } else {
        (void)errmsg_set(&t->detail, 0, "no %.*s answer from port %s of %.80s: %s",
                         (int)t->ask->protocol.len, (const char *)t->ask->protocol.data,
                         t->target->port, t->target->host, cause);
        (void)conclude_target(t, PROBE_WRONG_PROTOCOL);
    }
}

/* --- servers that speak first --- */

/* An SSH server may send other lines before its version (RFC 4253, section 4.2). */
static enum probe_need read_banner(struct probe_talk *t, const char *prefix, const char *reply)
{
    for (struct blob rest = buf_blob(&t->io.from_service); rest.len > 0;) {
        const uint8_t *end = memchr(rest.data, '\n', rest.len);
        if (end == NULL) {
            break;
        }
        const size_t len = (size_t)(end - rest.data) + 1;
        if (len > strlen(prefix) && memcmp(rest.data, prefix, strlen(prefix)) == 0) {
            buf_add_str(&t->io.to_service, reply);
            return conclude_target(t, PROBE_TARGET_ANSWERS);
        }
        rest = blob_of(rest.data + len, rest.len - len);
    }
    return t->io.from_service.len < GREETING_MAX_BYTES
               ? PROBE_NEEDS_BYTES
               : conclude_other_protocol(t, "it sends no version line");
}

/* A server that has blocked this address sends the security type 0 along with its version (RFC 6143, appendix A.1). */
static enum probe_need read_vnc_greeting(struct probe_talk *t)
{
    static const char refusal[16] = "RFB 003.003\n";
    struct cursor c = {.rest = buf_blob(&t->io.from_service)};
    if (!blob_equal(cursor_take(&c, sizeof refusal), blob_of(refusal, sizeof refusal))) {
        return read_banner(t, "RFB ", "");
    }
    cursor_take(&c, 4); /* the length of the reason */
    quote_server(t, c.rest);
    return conclude_target(t, PROBE_TARGET_ERROR);
}

/* --- HTTP and Kubernetes --- */

static void put_probe_request(const struct probe_talk *t, const char *path, struct buf *out)
{
    const bool ipv6 = strchr(t->target->host, ':') != NULL;
    buf_addf(out, "GET %s HTTP/1.1\r\nHost: %s%s%s:%s\r\nUser-Agent: " PROBE_AGENT "\r\n", path,
             ipv6 ? "[" : "", t->target->host, ipv6 ? "]" : "", t->target->port);
    buf_add_str(out, "Accept: */*\r\nConnection: close\r\n");
}

/* Every authenticated user may read the discovery document, so the answer depends only on the token and the impersonation. */
static void put_kubernetes_login(struct probe_talk *t)
{
    struct buf *out = &t->io.to_service;
    put_probe_request(t, "/api", out);
    if (t->ask->login.len > 0) {
        buf_addf(out, "Impersonate-User: rap:%.*s\r\n", (int)t->ask->login.len,
                 (const char *)t->ask->login.data);
        for (struct blob rest = t->ask->accounts, group; account_list_next(&rest, &group);) {
            buf_addf(out, "Impersonate-Group: rap:%.*s\r\n", (int)group.len,
                     (const char *)group.data);
        }
    }
    buf_addf(out, "Authorization: Bearer %.*s\r\n\r\n", (int)t->io.secret.len,
             (const char *)t->io.secret.data);
}

static enum probe_need send_probe_request(struct probe_talk *t)
{
    t->has_begun = true;
    if (t->io.secret.len == 0) {
        put_probe_request(t, t->protocol == PROBE_SPEAKS_KUBERNETES ? "/version" : "/",
                          &t->io.to_service);
        buf_add_str(&t->io.to_service, "\r\n");
        return PROBE_NEEDS_BYTES;
    }
    if (!text_is_clean((const char *)t->io.secret.data, t->io.secret.len)) {
        (void)errmsg_set(&t->detail, 0, "the secret must be a single line");
        return conclude_login(t, PROBE_SECRET_UNREADABLE);
    }
    t->login_has_begun = true;
    if (t->protocol == PROBE_SPEAKS_KUBERNETES) {
        put_kubernetes_login(t);
        return PROBE_NEEDS_BYTES;
    }
    put_probe_request(t, "/", &t->io.from_client);
    buf_add_str(&t->io.from_client, "\r\n");
    if (sign_in_step(&t->io, &t->detail) != 0 || t->io.to_service.len == 0) {
        return conclude_login(t, PROBE_LOGIN_UNCHECKED);
    }
    return PROBE_NEEDS_BYTES;
}

static enum probe_need judge_http_status(struct probe_talk *t, unsigned status)
{
    const bool kubernetes = t->protocol == PROBE_SPEAKS_KUBERNETES;
    (void)errmsg_set(&t->detail, 0, "the server answers with status %u", status);
    if (status >= 502 && status <= 504) {
        return conclude_target(t, PROBE_TARGET_ERROR);
    }
    if (!t->login_has_begun) {
        t->is_challenged = status == 401 || status == 403;
        return conclude_target(t, PROBE_TARGET_ANSWERS);
    }
    if (status == 403 && kubernetes && t->ask->login.len > 0) {
        (void)errmsg_set(&t->detail, 0,
                         "the API server answers with status 403: bind the token's account to a "
                         "ClusterRole with the verb impersonate on users and groups");
        return conclude_login(t, PROBE_LOGIN_REFUSED);
    }
    if (status == 401) {
        return conclude_login(t, PROBE_LOGIN_REFUSED);
    }
    return conclude_login(t, status == 403 || status >= 500 ? PROBE_LOGIN_UNCHECKED
                                                            : PROBE_LOGIN_WORKS);
}

static enum probe_need step_http(struct probe_talk *t)
{
    struct http1_head h;
    int rc;
    if (t->protocol != PROBE_SPEAKS_HTTP && !t->io.by_tls) {
        return PROBE_NEEDS_TLS;
    }
    if (!t->has_begun) {
        return send_probe_request(t);
    }
    while ((rc = http1_read_answer_tolerant(&t->io.from_service, blob_str("GET"), &h)) == 1 &&
           h.status < 200) {
        sign_in_drop(&t->io.from_service, h.len);
    }
    if (rc < 0) {
        return conclude_other_protocol(t, "its answer is not HTTP");
    }
    if (rc == 0) {
        return PROBE_NEEDS_BYTES;
    }
    return judge_http_status(t, h.status);
}

/* --- PostgreSQL --- */

static bool is_class(struct blob sqlstate, const char *prefix)
{
    return sqlstate.len >= strlen(prefix) && memcmp(sqlstate.data, prefix, strlen(prefix)) == 0;
}

/* The probe uses the role's default database, so an error about that database says nothing against the credential. */
static enum probe_need judge_postgres_error(struct probe_talk *t, struct cursor fields,
                                            bool is_authenticated)
{
    struct blob sqlstate = blob_str(""), message = blob_str("");
    for (uint64_t type; (type = cursor_take_be(&fields, 1)) != 0;) {
        const struct blob value = cursor_take_text(&fields);
        sqlstate = type == 'C' ? value : sqlstate;
        message = type == 'M' ? value : message;
    }
    quote_server(t, message);
    if (!t->login_has_begun || is_class(sqlstate, "53") || is_class(sqlstate, "57")) {
        return conclude_target(t, PROBE_TARGET_ERROR);
    }
    const enum login_error kind = login_error_of_postgres(sqlstate, message,
                                                          t->io.has_sent_password);
    if (is_authenticated && kind == LOGIN_ERROR_OTHER) {
        return conclude_login(t, PROBE_LOGIN_NEEDS_DATABASE);
    }
    if (kind == LOGIN_ERROR_HBA || is_class(sqlstate, "3D") ||
        text_contains(message, "no such database")) {
        return conclude_login(t, PROBE_LOGIN_UNCHECKED);
    }
    return kind == LOGIN_ERROR_OTHER ? conclude_target(t, PROBE_TARGET_ERROR)
                                     : conclude_login(t, PROBE_LOGIN_REFUSED);
}

/* Handles an error during the login, and all messages after it. The server checks the role only after AuthenticationOk. */
static enum probe_need read_postgres_messages(struct probe_talk *t)
{
    static const uint8_t terminate[] = {'X', 0, 0, 0, 4};
    struct cursor c = {.rest = buf_blob(&t->io.from_service)};
    bool is_authenticated = false;
    for (;;) {
        const uint64_t type = cursor_take_be(&c, 1), len = cursor_take_be(&c, 4);
        if (!c.failed && (len < 4 || len > SIGN_IN_TALK_MAX)) {
            return conclude_other_protocol(t, "its answer is malformed");
        }
        const struct blob body = cursor_take(&c, len - 4);
        if (c.failed) {
            return PROBE_NEEDS_BYTES;
        }
        if (type == 'E') {
            return judge_postgres_error(t, (struct cursor){.rest = body}, is_authenticated);
        }
        is_authenticated = is_authenticated ||
                           (type == 'R' && blob_equal(body, blob_of("\0\0\0", 4)));
        if (type == 'Z') {
            buf_add(&t->io.to_service, terminate, sizeof terminate);
            return conclude_login(t, PROBE_LOGIN_WORKS);
        }
    }
}

/* --- MySQL --- */

static enum probe_need read_mysql_error(struct probe_talk *t)
{
    struct cursor c = {.rest = buf_blob(&t->io.from_service)};
    const uint64_t len = cursor_take_le(&c, 3);
    cursor_take(&c, 1);
    const struct blob error = cursor_take(&c, len);
    struct blob text;
    unsigned code;
    if (c.failed) {
        return PROBE_NEEDS_BYTES;
    }
    const enum login_error kind = login_error_of_mysql(error, &code, &text);
    quote_server(t, text);
    return t->login_has_begun && kind != LOGIN_ERROR_OTHER ? conclude_login(t, PROBE_LOGIN_REFUSED)
                                                           : conclude_target(t, PROBE_TARGET_ERROR);
}

/* --- both databases --- */

static void put_probe_hello(struct probe_talk *t)
{
    /* Protocol 4.1 without options, packets of up to 16 MiB, and utf8mb4. */
    static const uint8_t mysql_reply[34] = {0x01, 0x82, 0, 0, 0, 0, 0, 1, 45};
    /* The length, version 3.0, and one parameter. */
    static const char startup[] = "\0\0\0\x24\0\3\0\0application_name\0" PROBE_AGENT "\0";
    _Static_assert(sizeof startup == 0x24, "the length includes itself");
    if (t->protocol == PROBE_SPEAKS_MYSQL) {
        mysql_put_message(&t->io.from_client, 1, blob_of(mysql_reply, sizeof mysql_reply),
                          blob_str(""));
    } else {
        buf_add(&t->io.from_client, startup, sizeof startup);
    }
}

static enum probe_need judge_failed_step(struct probe_talk *t)
{
    if (t->io.fault == SIGN_IN_FAULT_TLS) {
        return conclude_target(t, PROBE_TLS_FAILED);
    }
    if (t->io.fault == SIGN_IN_FAULT_DATABASE) {
        return conclude_target(t, PROBE_TARGET_ERROR);
    }
    return t->login_has_begun ? conclude_login(t, PROBE_LOGIN_REFUSED)
                              : conclude_other_protocol(t, "its answer is malformed");
}

static enum probe_need step_database(struct probe_talk *t)
{
    struct sign_in *s = &t->io;
    const struct buf *in = &s->from_service;
    const bool mysql = t->protocol == PROBE_SPEAKS_MYSQL;
    int rc;
    if (!t->has_begun) {
        t->has_begun = true;
        put_probe_hello(t);
    }
    if (mysql && in->len > MYSQL_HEADER_BYTES && in->data[MYSQL_HEADER_BYTES] == MYSQL_ERR) {
        return read_mysql_error(t);
    }
    if (!mysql && in->len > 0 && in->data[0] == 'E') {
        return read_postgres_messages(t);
    }
    s->need = SIGN_IN_NEEDS_NOTHING;
    while ((rc = sign_in_step(s, &t->detail)) == 0 && s->need == SIGN_IN_NEEDS_RIGHTS) {
        if (s->secret.len == 0) {
            return conclude_target(t, PROBE_TARGET_ANSWERS);
        }
        t->login_has_begun = true;
        s->need = SIGN_IN_NEEDS_NOTHING;
    }
    if (rc == 0 && !mysql && (s->state == SIGN_IN_OVER || s->state == SIGN_IN_REFUSED)) {
        return read_postgres_messages(t);
    }
    if (rc != 0 || s->state == SIGN_IN_REFUSED) {
        return judge_failed_step(t);
    }
    if (s->state == SIGN_IN_OVER) {
        mysql_put_command(&s->to_service, COM_QUIT, "");
        return conclude_login(t, PROBE_LOGIN_WORKS);
    }
    return s->need == SIGN_IN_NEEDS_TLS ? PROBE_NEEDS_TLS
           : s->work != NULL            ? PROBE_NEEDS_WORK
                                        : PROBE_NEEDS_BYTES;
}

enum probe_need probe_talk_step(struct probe_talk *t)
{
    if (t->io.from_service.err != 0) {
        return conclude_other_protocol(t, "its answer is too long");
    }
    switch (t->protocol) {
        case PROBE_SPEAKS_SSH:
            return read_banner(t, "SSH-", "SSH-2.0-rap_check\r\n");
        case PROBE_SPEAKS_VNC:
            return read_vnc_greeting(t);
        case PROBE_SPEAKS_HTTP:
        case PROBE_SPEAKS_HTTPS:
        case PROBE_SPEAKS_KUBERNETES:
            return step_http(t);
        case PROBE_SPEAKS_POSTGRES:
        case PROBE_SPEAKS_MYSQL:
            return step_database(t);
        case PROBE_SPEAKS_TCP:
            break;
    }
    return conclude_target(t, blob_equal(t->ask->protocol, blob_str("tcp"))
                                  ? PROBE_TARGET_ACCEPTS
                                  : PROBE_PROTOCOL_UNCHECKED);
}
