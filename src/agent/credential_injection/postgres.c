/* PostgreSQL's protocol 3 ("Message Flow" in its manual): the person's program begins as it would with a service that
 * trusts everybody, and the node answers what that asks before it says that all is well. The secret is USER:PASSWORD. */
#include "agent/credential_injection/postgres_impl.h"

#include "agent/credential_injection/login_error.h"
#include "base/rng.h"
#include "base/text.h"
#include "pki/password.h"

enum {
    AUTH_OK = 0,
    AUTH_CLEARTEXT = 3,
    AUTH_MD5 = 5,
    AUTH_SASL = 10,
    AUTH_SASL_MORE,
    AUTH_SASL_OVER
};

void postgres_put_auth_message(struct sign_in *s, const char *mechanism, struct blob body)
{
    uint8_t head[5] = {'p'};
    size_t first = mechanism == NULL ? 0 : strlen(mechanism) + 5;
    postgres_write_u32(head + 1, 4 + first + body.len);
    buf_add(&s->to_service, head, 5);
    if (mechanism != NULL) {
        postgres_write_u32(head + 1, body.len);
        buf_add(&s->to_service, mechanism, strlen(mechanism) + 1);
        buf_add(&s->to_service, head + 1, 4);
    }
    buf_add(&s->to_service, body.data, body.len);
    s->has_sent_password = mechanism == NULL;
}

static void put_refusal(struct sign_in *s, const char *why)
{
    static const char fields[] = "SFATAL\0C28000\0M";
    uint8_t head[5] = {'E'};
    postgres_write_u32(head + 1, 4 + sizeof fields + strlen(why) + 1);
    buf_add(&s->to_client, head, 5);
    buf_add(&s->to_client, fields, sizeof fields - 1);
    buf_add_str(&s->to_client, why);
    buf_add(&s->to_client, "\0", 2);
}

/* The person's program hears of it in its own language. */
static int refused(struct sign_in *s, struct errmsg *em, const char *why, struct blob quote)
{
    char quoted[104];
    sign_in_put_refusal(s, sign_in_fault_text(s->fault));
    return quote.len == 0
               ? errmsg_set(em, -ERR_SECRET, "%s", why)
               : errmsg_set(em, -ERR_SECRET, "%s: '%s'", why, sign_in_quote(quote, quoted));
}

/* For a cause that reveals nothing about the secret. */
static int refuse_openly(struct sign_in *s, struct errmsg *em, const char *why)
{
    sign_in_put_refusal(s, why);
    return errmsg_set(em, -ERR_SECRET, "%s", why);
}

static struct blob error_field(struct blob fields, uint8_t type)
{
    size_t at = 0;
    while (at < fields.len && fields.data[at] != '\0') {
        size_t len = strnlen((const char *)fields.data + at + 1, fields.len - at - 1);
        if (fields.data[at] == type) {
            return blob_of(fields.data + at + 1, len);
        }
        at += len + 2;
    }
    return blob_of(NULL, 0);
}

static int pass_server_error(struct sign_in *s, struct blob message)
{
    buf_add(&s->to_client, message.data, message.len);
    s->put_refusal = NULL;
    s->fault = SIGN_IN_FAULT_DATABASE;
    return sign_in_refuse(s, "");
}

static bool may_use_fallback(const struct sign_in *s);
static int begin_again(struct sign_in *s, struct errmsg *em);

/* pg_hba.conf often admits a role to one database only. The server's own text has the node's address, so it goes to the log. */
static int read_hba_error(struct sign_in *s, struct blob text, struct errmsg *em)
{
    if (may_use_fallback(s)) {
        return sign_in_await(s, SIGN_IN_NEEDS_RECONNECT, begin_again);
    }
    char role[104], database[104], why[400];
    (void)snprintf(
        why, sizeof why,
        "the server's pg_hba.conf does not admit the role \"%s\" to the database \"%s\": "
        "check the name in `psql -d NAME`, or ask an administrator to admit the serving "
        "node",
        sign_in_quote(sign_in_user(s), role),
        sign_in_quote(s->postgres_database[0] == '\0' ? sign_in_user(s)
                                                      : blob_str(s->postgres_database),
                      database));
    s->fault = SIGN_IN_FAULT_DATABASE;
    s->refuses_node = true;
    sign_in_put_refusal(s, why);
    return refused(s, em, "the PostgreSQL server rejected the login", text);
}

static bool lacks_database(struct blob error)
{
    return blob_equal(error_field(blob_of(error.data + 5, error.len - 5), 'C'), blob_str("3D000"));
}

static int pass_with_hint(struct sign_in *s, struct blob message)
{
    static const char hint[] =
        "HSpecify the database, as in `psql -d NAME`. `psql -l` lists the databases.\0";
    const size_t begin = s->to_client.len;
    const int rc = pass_server_error(s, message);
    if (lacks_database(message) && s->to_client.err == 0) {
        s->to_client.len--; /* the NUL that ends the fields */
        buf_add(&s->to_client, hint, sizeof hint);
        postgres_write_u32(s->to_client.data + begin + 1, s->to_client.len - begin - 1);
    }
    return rc;
}

/* The client gets the server's own error where it may, because drivers retry on some SQLSTATEs. */
static int read_login_error(struct sign_in *s, struct blob message, struct errmsg *em)
{
    const struct blob fields = blob_of(message.data + 5, message.len - 5);
    const struct blob text = error_field(fields, 'M');
    switch (login_error_of_postgres(error_field(fields, 'C'), text, s->has_sent_password)) {
        case LOGIN_ERROR_OTHER:
            return pass_with_hint(s, message);
        case LOGIN_ERROR_HBA:
            return read_hba_error(s, text, em);
        case LOGIN_ERROR_ACCOUNT:
            buf_add(&s->to_client, message.data, message.len);
            s->put_refusal = NULL;
            break;
        case LOGIN_ERROR_PASSWORD:
            break;
    }
    s->fault = SIGN_IN_FAULT_CREDENTIAL;
    return refused(s, em, "the PostgreSQL server rejected the login", text);
}

static bool offers_scram(struct blob list)
{
    for (size_t at = 0; at < list.len && list.data[at] != '\0';) {
        size_t len = strnlen((const char *)list.data + at, list.len - at);
        if (blob_equal(blob_of(list.data + at, len), blob_str("SCRAM-SHA-256"))) {
            return true;
        }
        at += len + 1;
    }
    return false;
}

static int answer(struct sign_in *s, uint32_t kind, struct blob body, struct errmsg *em)
{
    char text[PASSWORD_MD5_TEXT];
    struct blob password = sign_in_password(s);
    bool good = true;
    if (kind == AUTH_CLEARTEXT) {
        struct buf body_out;
        buf_init(&body_out, SIGN_IN_SECRET_MAX + 1);
        (void)buf_grow(&body_out, password.len + 1); /* once: growing leaves copies behind */
        buf_clear(&body_out);
        buf_add(&body_out, password.data, password.len);
        buf_add(&body_out, "", 1);
        postgres_put_auth_message(s, NULL, buf_blob(&body_out));
        buf_wipe(&body_out);
    } else if (kind == AUTH_MD5 && body.len == 4) {
        password_md5(sign_in_user(s), password, body, text);
        postgres_put_auth_message(s, NULL, blob_of(text, sizeof text));
    } else if (kind == AUTH_SASL && offers_scram(body)) {
        postgres_scram_begin(s);
    } else if (kind == AUTH_SASL_MORE) {
        good = postgres_scram_answer(s, body);
    } else if (kind == AUTH_SASL_OVER) {
        good = postgres_scram_end(s, body);
    } else {
        return refuse_openly(s, em,
                             "the PostgreSQL server requires an unsupported authentication method: "
                             "use scram-sha-256 for the serving node in pg_hba.conf");
    }
    if (!good && s->stretch.rounds > POSTGRES_SCRAM_ITERATIONS_MAX) {
        return refuse_openly(s, em,
                             "the role's password has more than 1,000,000 SCRAM iterations: lower "
                             "scram_iterations on the server, and set the password again");
    }
    return good ? 0
                : refused(s, em, "the PostgreSQL server failed to prove that it knows the password",
                          blob_of(NULL, 0));
}

static int accept_login(struct sign_in *s, struct blob rest, struct errmsg *em);

/* The first message in b; *ret_used 0: it is heard again, when there is more of it or its work is done. */
static int service_says(struct sign_in *s, struct blob b, size_t *ret_used, struct errmsg *em)
{
    const uint8_t *p = b.data;
    uint32_t len = postgres_read_u32(p + 1);
    int rc = 0;
    *ret_used = 0;
    if (len < 4 || len > (p[0] == 'E' ? 30000 : POSTGRES_AUTH_MESSAGE_MAX) ||
        (p[0] == 'R' && len < 8) || strchr("ERv", p[0]) == NULL || p[0] == '\0') {
        return refused(s, em, "the service is not a PostgreSQL server", blob_of(NULL, 0));
    }
    if (b.len < 1 + (size_t)len) {
        return 0;
    }
    if (p[0] == 'E') {
        return read_login_error(s, blob_of(p, 1 + (size_t)len), em);
    }
    if (p[0] == 'R' && postgres_read_u32(p + 5) == AUTH_OK && !s->proving) {
        return accept_login(s, blob_of(p + 1 + len, b.len - 1 - len), em);
    }
    if (p[0] == 'v') {
        buf_add(&s->to_client, p,
                s->uses_fallback ? 0 : 1 + (size_t)len); /* the client expects one */
    } else {
        rc = answer(s, postgres_read_u32(p + 5), blob_of(p + 9, len - 8), em);
    }
    *ret_used = s->work == NULL ? 1 + (size_t)len : 0;
    return rc;
}

static int service_asks(struct sign_in *s, struct errmsg *em)
{
    const struct buf *b = &s->from_service;
    size_t at = 0;
    size_t used = 1;
    int rc = 0;
    while (rc == 0 && used > 0 && b->len - at >= 5) {
        rc = service_says(s, blob_of(b->data + at, b->len - at), &used, em);
        at += used;
    }
    sign_in_drop(&s->from_service, at); /* once: there may be thousands */
    return rc;
}

/* A client that gives the role's own name may mean that database, and must learn that it is missing. */
static bool may_use_fallback(const struct sign_in *s)
{
    return s->fallback_database != NULL && !s->uses_fallback &&
           postgres_startup_database(s)[0] == '\0' &&
           !blob_equal(sign_in_user(s), blob_str(postgres_startup_value(s, "user")));
}

/* The client's message stays in from_client until the login is over. A login is recorded once its database is certain. */
int postgres_send_startup(struct sign_in *s, struct errmsg *em)
{
    (void)em;
    if (s->transcript != NULL && !may_use_fallback(s)) {
        postgres_observe_login(s);
    }
    if (s->transcript != NULL && s->transcript->record == RECORD_MUST &&
        postgres_asks_for_replication(s)) {
        return sign_in_refuse(s, "session recording is required, and a replication connection "
                                 "cannot be recorded");
    }
    if (!postgres_put_startup(s)) {
        return sign_in_refuse(s, "the startup parameters are too long for PostgreSQL: shorten "
                                 "`options` or PGOPTIONS");
    }
    text_copy(s->postgres_database, sizeof s->postgres_database,
              blob_str(postgres_startup_database(s)));
    return sign_in_next(s, service_asks);
}

static int begin_again(struct sign_in *s, struct errmsg *em)
{
    buf_clear(&s->from_service);
    rng_bytes(s->nonce, sizeof s->nonce);
    s->uses_fallback = true;
    s->has_sent_password = false;
    return postgres_begin(s, em);
}

/* `rest` is what has arrived after AuthenticationOk. The server then checks the database, the role's attributes and the startup
 * parameters, and sends its error in the same write. */
static int accept_login(struct sign_in *s, struct blob rest, struct errmsg *em)
{
    s->has_sent_password = false;
    const size_t len = rest.len >= 5 && rest.data[0] == 'E' ? postgres_read_u32(rest.data + 1) : 0;
    if (len > 4 && len < rest.len) {
        const struct blob error = blob_of(rest.data, 1 + len);
        return lacks_database(error) && may_use_fallback(s)
                   ? sign_in_await(s, SIGN_IN_NEEDS_RECONNECT, begin_again)
                   : read_login_error(s, error, em);
    }
    if (s->transcript != NULL && s->observer == NULL) {
        postgres_observe_login(s);
    }
    sign_in_drop(&s->from_client, postgres_read_u32(s->from_client.data));
    s->state = SIGN_IN_OVER; /* the client gets AuthenticationOk, and what follows */
    return sign_in_next(s, NULL);
}

/* Bytes after the letter could be an attacker's, who writes into the connection before TLS begins (CVE-2021-23222). */
static int read_tls_answer(struct sign_in *s, struct errmsg *em)
{
    if (s->from_service.len == 0) {
        return 0;
    }
    const uint8_t letter = s->from_service.data[0];
    if (letter == 'E') {
        s->fault = SIGN_IN_FAULT_DATABASE;
        return errmsg_set(em, -ERR_SECRET,
                          "the PostgreSQL server sent an error before the login, as it does if it "
                          "cannot start a process: see the server's log");
    }
    if (s->from_service.len > 1 || (letter != 'S' && letter != 'N')) {
        return errmsg_set(em, -ERR_SECRET, "the service is not a valid postgres server");
    }
    if (letter == 'N' && s->requires_tls) {
        s->fault = SIGN_IN_FAULT_TLS;
        return errmsg_set(em, -ERR_SECRET,
                          "the PostgreSQL server does not offer TLS, which the CA file requires");
    }
    buf_clear(&s->from_service);
    return sign_in_await(s, letter == 'S' ? SIGN_IN_NEEDS_TLS : SIGN_IN_NEEDS_NOTHING,
                         s->uses_fallback ? postgres_send_startup : postgres_await_client);
}

int postgres_begin(struct sign_in *s, struct errmsg *em)
{
    uint8_t request[8];
    (void)em;
    postgres_write_u32(request, sizeof request);
    postgres_write_u32(request + 4, POSTGRES_CODE_TLS);
    buf_add(&s->to_service, request, sizeof request);
    s->put_refusal = put_refusal;
    return sign_in_next(s, read_tls_answer);
}
