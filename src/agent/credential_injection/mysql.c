/* The login to MySQL and MariaDB ("Connection Phase" in their manuals). The secret is USER:PASSWORD.
 *
 *   read_greeting ──> read_reply [──> read_switched_reply] ──> choose_tls ──> send_reply ──> read_verdict
 *
 * The client receives the server's own greeting, so that it knows the real version and connection id. The node answers the server
 * with the client's capabilities, database and attributes, and ignores the client's password. Each side has its own sequence numbers. */
#include "agent/credential_injection/sign_in.h"

#include "agent/credential_injection/login_error.h"
#include "agent/credential_injection/mysql_attributes.h"
#include "agent/observer/mysql.h"
#include "agent/observer/mysql_protocol.h"
#include "base/text.h"
#include "pki/password.h"
#include "pki/pki.h"

#define NATIVE_PASSWORD "mysql_native_password"
#define CACHING_SHA2_PASSWORD "caching_sha2_password"
#define PROTOCOL_VERSION 10
#define LOGIN_PACKET_MAX (DUCT_FIRST - MYSQL_HEADER_BYTES) /* a longer one would never arrive whole */
#define REPLY_FIXED_BYTES 32
#define REQUIRED_CAPABILITIES (CLIENT_PROTOCOL_41 | CLIENT_SECURE_CONNECTION)
#define CLIENT_CAN_HANDLE_EXPIRED_PASSWORDS (UINT64_C(1) << 22)
#define ER_HOST_IS_BLOCKED 1129
#define ER_HOST_NOT_PRIVILEGED 1130
#define ER_MUST_CHANGE_PASSWORD_LOGIN 1862
#define UTF8MB4_GENERAL_CI 45
#define AUTH_SWITCH 0xfe
#define FAST_AUTH_SUCCESS "\x01\x03"
#define PERFORM_FULL_AUTH "\x01\x04"
#define TLS_ADVICE "use mysql --ssl-mode=DISABLED or mariadb --skip-ssl"

struct mysql_login {
    uint64_t offered;      /* the server's capabilities */
    uint64_t capabilities; /* in effect */
    uint8_t nonce[PASSWORD_MYSQL_NONCE_BYTES];
    uint8_t client_sequence, server_sequence; /* of the next packet */
    bool server_uses_sha2, client_uses_sha2;
    bool client_has_password;
    struct mysql_login_settings settings;
    /* Views into `reply`. */
    struct blob limit_and_charset, database, attributes;
    uint8_t reply[];
};

static struct blob plugin_name(bool sha2)
{
    return blob_str(sha2 ? CACHING_SHA2_PASSWORD : NATIVE_PASSWORD);
}

/* The field that names the plugin in the greeting and in the reply, with its NUL. */
static struct blob plugin_field(const struct mysql_login *m)
{
    const struct blob name = plugin_name(m->server_uses_sha2);
    return blob_of(name.data, (m->offered & CLIENT_PLUGIN_AUTH) != 0 ? name.len + 1 : 0);
}

/* --- packets --- */

static void write_int(uint8_t *at, uint64_t value, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        at[i] = (uint8_t)(value >> 8 * i);
    }
}

/* The buffer grows only once, because growing leaves copies of a password behind. */
static void put_packet(struct buf *out, uint8_t *sequence, const struct blob *parts, size_t count)
{
    size_t len = 0;
    for (size_t i = 0; i < count; i++) {
        len += parts[i].len;
    }
    uint8_t *at = buf_grow(out, MYSQL_HEADER_BYTES + len);
    if (at == NULL) {
        return;
    }
    write_int(at, len | (size_t)(*sequence)++ << 24, MYSQL_HEADER_BYTES);
    at += MYSQL_HEADER_BYTES;
    for (size_t i = 0; i < count; i++) {
        memcpy(at, parts[i].data, parts[i].len);
        at += parts[i].len;
    }
}

static struct blob terminator(bool present)
{
    return blob_of("", present);
}

/* Finds the first packet, which stays in the buffer. Returns false while it is incomplete. A packet that is too long has failed. */
static bool peek_packet(const struct buf *in, uint8_t *ret_sequence, struct cursor *ret)
{
    if (in->len < MYSQL_HEADER_BYTES) {
        return false;
    }
    const size_t len = (size_t)little_endian_value(blob_of(in->data, 3));
    const bool too_long = len > LOGIN_PACKET_MAX;
    if (!too_long && in->len < MYSQL_HEADER_BYTES + len) {
        return false;
    }
    *ret_sequence = (uint8_t)(in->data[3] + 1);
    *ret = (struct cursor){.rest = blob_of(in->data + MYSQL_HEADER_BYTES, too_long ? 0 : len),
                           .failed = too_long};
    return true;
}

static void drop_packet(struct buf *in)
{
    sign_in_drop(in, MYSQL_HEADER_BYTES + (size_t)little_endian_value(blob_of(in->data, 3)));
}

/* --- errors --- */

static void put_mysql_refusal(struct sign_in *s, const char *why)
{
    struct mysql_login *m = s->own;
    const struct blob parts[] = {blob_str(MYSQL_ACCESS_DENIED), blob_str(why)};
    put_packet(&s->to_client, &m->client_sequence, parts, ARRAY_SIZE(parts));
}

/* Reports a fault of the server's configuration to the user and to the operator. */
static int fail_openly(struct sign_in *s, struct errmsg *em, const char *why)
{
    sign_in_put_refusal(s, why);
    return errmsg_set(em, -ERR_SECRET, "%s", why);
}

static int fail_as_unknown_server(struct errmsg *em)
{
    return errmsg_set(em, -ERR_SECRET, "the service is not a MySQL or MariaDB server");
}

/* The server's own message ends the login. */
static int pass_error(struct sign_in *s, struct blob error)
{
    struct mysql_login *m = s->own;
    put_packet(&s->to_client, &m->client_sequence, &error, 1);
    s->put_refusal = NULL;
    s->fault = SIGN_IN_FAULT_DATABASE;
    return sign_in_refuse(s, "");
}

static int read_login_error(struct sign_in *s, struct blob error, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    struct blob text;
    unsigned code;
    char quoted[104];
    const enum login_error kind = login_error_of_mysql(error, &code, &text);
    const int rc = errmsg_set(em, -ERR_SECRET,
                              "the MySQL server rejected the login with error %u: '%s'", code,
                              sign_in_quote(text, quoted));
    if (kind == LOGIN_ERROR_OTHER) {
        return pass_error(s, error);
    }
    if (code == ER_MUST_CHANGE_PASSWORD_LOGIN) { /* clients would advise an option instead */
        sign_in_put_refusal(s, "the database account's password has expired: ask an administrator "
                               "to renew it, and to update the serving node's secret");
    } else if (kind == LOGIN_ERROR_ACCOUNT) {
        put_packet(&s->to_client, &m->client_sequence, &error, 1);
        s->put_refusal = NULL;
    }
    s->fault = SIGN_IN_FAULT_CREDENTIAL;
    sign_in_put_refusal(s, sign_in_fault_text(s->fault));
    return rc;
}

/* --- authentication at the server --- */

/* An empty password has an empty proof. */
static struct blob make_proof(const struct sign_in *s, uint8_t out[PASSWORD_MYSQL_PROOF_MAX])
{
    const struct mysql_login *m = s->own;
    const struct blob password = sign_in_password(s);
    return blob_of(
        out, password.len == 0 ? 0 : password_mysql(password, m->nonce, m->server_uses_sha2, out));
}

static int send_clear_password(struct sign_in *s, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    const struct blob parts[] = {sign_in_password(s), terminator(true)};
    if (!s->by_tls) {
        s->fault = SIGN_IN_FAULT_TLS;
        return fail_openly(s, em,
                           "the MySQL server asks for the password itself, which the serving node "
                           "sends only over TLS and not with RSA: enable TLS on the server");
    }
    put_packet(&s->to_service, &m->server_sequence, parts, ARRAY_SIZE(parts));
    return 0;
}

static int switch_plugin(struct sign_in *s, struct cursor c, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    const struct blob plugin = cursor_take_text(&c);
    const struct blob nonce = cursor_take(&c, sizeof m->nonce);
    uint8_t bytes[PASSWORD_MYSQL_PROOF_MAX];
    char quoted[104], why[256];
    if (blob_equal(plugin, blob_str("mysql_clear_password")) ||
        blob_equal(plugin, blob_str("sha256_password"))) {
        return send_clear_password(s, em);
    }
    m->server_uses_sha2 = blob_equal(plugin, blob_str(CACHING_SHA2_PASSWORD));
    if (!m->server_uses_sha2 && !blob_equal(plugin, blob_str(NATIVE_PASSWORD))) {
        (void)snprintf(why, sizeof why,
                       "the database account uses the unsupported authentication plugin '%s': "
                       "change it to " CACHING_SHA2_PASSWORD " or " NATIVE_PASSWORD,
                       plugin.len == 0 ? "mysql_old_password" : sign_in_quote(plugin, quoted));
        return fail_openly(s, em, why);
    }
    if (c.failed) {
        return fail_as_unknown_server(em);
    }
    memcpy(m->nonce, nonce.data, nonce.len);
    const struct blob proof = make_proof(s, bytes);
    put_packet(&s->to_service, &m->server_sequence, &proof, 1);
    pki_wipe(bytes, sizeof bytes);
    return 0;
}

/* The client does not receive the message in the OK packet, where MariaDB 11.4 puts a hash that depends on the password. */
static int admit_client(struct sign_in *s, struct blob ok, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    struct cursor c = {.rest = blob_of(ok.data + 1, ok.len - 1)};
    mysql_take_length(&c);
    mysql_take_length(&c);
    m->settings.status = cursor_take_le(&c, 2);
    cursor_take(&c, 2); /* the warnings */
    if (c.failed) {
        return fail_as_unknown_server(em);
    }
    const struct blob status = blob_of(ok.data, ok.len - c.rest.len);
    mysql_take_string(&c);
    if (m->client_uses_sha2 && m->client_has_password) {
        const struct blob success = blob_str(FAST_AUTH_SUCCESS);
        put_packet(&s->to_client, &m->client_sequence, &success, 1);
    }
    const struct blob parts[] = {status, terminator(c.rest.len > 0), c.rest};
    put_packet(&s->to_client, &m->client_sequence, parts, ARRAY_SIZE(parts));
    if (s->transcript != NULL) {
        transcript_add(s->transcript, EVENT_OPEN, sign_in_user(s), m->database);
        s->observer = mysql_observer_new(s->transcript, m->capabilities);
        m->settings.client_collation = m->limit_and_charset.data[4];
        mysql_observer_begin_settings(s->observer, &m->settings);
    }
    s->mysql_capabilities = m->capabilities;
    s->state = SIGN_IN_OVER;
    return sign_in_next(s, NULL);
}

static int read_auth_packet(struct sign_in *s, struct cursor c, struct errmsg *em)
{
    const struct mysql_login *m = s->own;
    const struct blob packet = c.rest;
    const uint64_t first = cursor_take_le(&c, 1);
    if (c.failed) {
        return fail_as_unknown_server(em);
    }
    if (first == MYSQL_OK) {
        return admit_client(s, packet, em);
    }
    if (first == MYSQL_ERR) {
        return read_login_error(s, packet, em);
    }
    if (first == AUTH_SWITCH) {
        return switch_plugin(s, c, em);
    }
    if (m->server_uses_sha2 && blob_equal(packet, blob_str(PERFORM_FULL_AUTH))) {
        return send_clear_password(s, em);
    }
    if (m->server_uses_sha2 && blob_equal(packet, blob_str(FAST_AUTH_SUCCESS))) {
        return 0;
    }
    return fail_openly(s, em,
                       "the MySQL server asks for an unsupported authentication step, such as a "
                       "second factor: use an account that needs only a password");
}

static int read_verdict(struct sign_in *s, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    struct cursor c;
    while (s->state == SIGN_IN_CLIENT && peek_packet(&s->from_service, &m->server_sequence, &c)) {
        const int rc = read_auth_packet(s, c, em);
        if (rc != 0) {
            return rc;
        }
        drop_packet(&s->from_service);
    }
    return 0;
}

/* These bytes begin the reply to the greeting. Alone, they are the request for TLS. */
static struct blob make_fixed_part(const struct mysql_login *m, uint8_t out[REPLY_FIXED_BYTES])
{
    const uint64_t flags = m->capabilities | (m->offered & (CLIENT_SSL | CLIENT_PLUGIN_AUTH));
    memset(out, 0, REPLY_FIXED_BYTES);
    write_int(out, flags, 4);
    memcpy(out + 4, m->limit_and_charset.data, m->limit_and_charset.len);
    write_int(out + REPLY_FIXED_BYTES - 4, flags >> 32, 4);
    return blob_of(out, REPLY_FIXED_BYTES);
}

static int send_reply(struct sign_in *s, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    uint8_t fixed[REPLY_FIXED_BYTES], bytes[PASSWORD_MYSQL_PROOF_MAX];
    const struct blob proof = make_proof(s, bytes);
    const uint8_t proof_len = (uint8_t)proof.len;
    AUTO_BUF(attributes, MYSQL_ATTRIBUTES_FIELD_MAX);
    const bool has_attributes = (m->capabilities & CLIENT_CONNECT_ATTRS) != 0;
    if (has_attributes) {
        mysql_attributes_put(s->user, &s->session_id, m->attributes, &attributes);
    }
    const struct blob parts[] = {make_fixed_part(m, fixed),
                                 sign_in_user(s),
                                 terminator(true),
                                 blob_of(&proof_len, 1),
                                 proof,
                                 m->database,
                                 terminator((m->capabilities & CLIENT_CONNECT_WITH_DB) != 0),
                                 plugin_field(m),
                                 has_attributes ? buf_blob(&attributes) : blob_str("")};
    (void)em;
    put_packet(&s->to_service, &m->server_sequence, parts, ARRAY_SIZE(parts));
    pki_wipe(bytes, sizeof bytes);
    return sign_in_next(s, read_verdict);
}

static int fail_without_tls(struct sign_in *s, struct errmsg *em)
{
    s->fault = SIGN_IN_FAULT_TLS;
    return fail_openly(s, em, "the MySQL server does not offer TLS, which the CA file requires");
}

static int choose_tls(struct sign_in *s, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    uint8_t fixed[REPLY_FIXED_BYTES];
    m->capabilities |= s->user == NULL ? 0 : m->offered & CLIENT_CONNECT_ATTRS;
    if ((m->offered & CLIENT_SSL) != 0) {
        const struct blob request = make_fixed_part(m, fixed);
        put_packet(&s->to_service, &m->server_sequence, &request, 1);
        return sign_in_await(s, SIGN_IN_NEEDS_TLS, send_reply);
    }
    if (s->requires_tls) {
        return fail_without_tls(s, em);
    }
    return sign_in_next(s, send_reply);
}

/* --- the client --- */

static int read_switched_reply(struct sign_in *s, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    struct cursor c;
    (void)em;
    if (!peek_packet(&s->from_client, &m->client_sequence, &c)) {
        return 0;
    }
    if (c.failed) {
        return sign_in_refuse(s, "the client's authentication data is too long");
    }
    m->client_has_password = c.rest.len > 1;
    drop_packet(&s->from_client);
    return sign_in_await(s, SIGN_IN_NEEDS_RIGHTS, choose_tls);
}

/* A client whose plugin differs from the greeting's expects a switch. Every client has one of these two plugins. */
static int switch_client(struct sign_in *s)
{
    struct mysql_login *m = s->own;
    const struct blob parts[] = {blob_str("\xfe"), plugin_name(m->client_uses_sha2),
                                 terminator(true), blob_of(m->nonce, sizeof m->nonce),
                                 terminator(true)};
    put_packet(&s->to_client, &m->client_sequence, parts, ARRAY_SIZE(parts));
    return sign_in_next(s, read_switched_reply);
}

/* Moves the packet into the login's state, which is wiped with the client's own proof. */
static struct mysql_login *keep_reply(struct sign_in *s, struct cursor *c)
{
    struct mysql_login *m = xmalloc(sizeof *m + c->rest.len);
    memcpy(m, s->own, sizeof *m);
    c->rest.data = memcpy(m->reply, c->rest.data, c->rest.len);
    free(s->own);
    s->own = m;
    s->own_size = sizeof *m + c->rest.len;
    drop_packet(&s->from_client);
    return m;
}

/* A client may name capabilities that it was not offered. The server must not see those. */
static uint64_t take_capabilities(struct mysql_login *m, struct cursor *c)
{
    uint64_t wanted = cursor_take_le(c, 4);
    m->limit_and_charset = cursor_take(c, 5);
    cursor_take(c, 19);
    const uint64_t extended = cursor_take_le(c, 4);
    wanted |= (wanted & CLIENT_MYSQL) == 0 ? extended << 32 : 0;
    m->capabilities = wanted & (m->offered | CLIENT_MYSQL) & MYSQL_READABLE_CAPABILITIES;
    /* Otherwise the server would ask the user to replace a password that all users share. */
    m->capabilities &= ~CLIENT_CAN_HANDLE_EXPIRED_PASSWORDS;
    return wanted;
}

static int read_reply(struct sign_in *s, struct errmsg *em)
{
    static const char malformed[] = "the client does not use version 4.1 of the MySQL protocol";
    struct mysql_login *m = s->own;
    struct cursor c;
    (void)em;
    if (!peek_packet(&s->from_client, &m->client_sequence, &c)) {
        return 0;
    }
    if (c.failed) {
        return sign_in_refuse(s, "the client's login is longer than 64 KiB: send fewer connection "
                                 "attributes, and use version 4.1 of the MySQL protocol");
    }
    m = keep_reply(s, &c);
    if ((take_capabilities(m, &c) & CLIENT_SSL) != 0 && c.rest.len == 0) {
        return sign_in_refuse(s, "RAP encrypts the connection and offers no TLS: " TLS_ADVICE);
    }
    s->advice = NULL;
    const uint64_t flags = m->capabilities;
    text_copy(s->wanted_role, sizeof s->wanted_role, cursor_take_text(&c));
    const struct blob proof = (flags & CLIENT_PLUGIN_AUTH_LENENC_DATA) != 0
                                  ? mysql_take_string(&c)
                                  : cursor_take(&c, cursor_take_le(&c, 1));
    m->database = (flags & CLIENT_CONNECT_WITH_DB) != 0 ? cursor_take_text(&c) : blob_str("");
    const struct blob plugin = (flags & CLIENT_PLUGIN_AUTH) != 0 ? cursor_take_text(&c)
                                                                 : blob_str("");
    if ((flags & CLIENT_CONNECT_ATTRS) != 0 && c.rest.len > 0) {
        m->attributes = mysql_take_string(&c);
    } else {
        m->capabilities &= ~CLIENT_CONNECT_ATTRS;
    }
    if (c.failed || (flags & REQUIRED_CAPABILITIES) != REQUIRED_CAPABILITIES) {
        return sign_in_refuse(s, malformed);
    }
    m->client_has_password = proof.len > 1;
    m->client_uses_sha2 = blob_equal(plugin, blob_str(CACHING_SHA2_PASSWORD));
    if (plugin.len > 0 && !blob_equal(plugin, plugin_name(m->server_uses_sha2))) {
        return switch_client(s);
    }
    return sign_in_await(s, SIGN_IN_NEEDS_RIGHTS, choose_tls);
}

/* --- the greeting --- */

/* Replaces a field of the greeting with the same bits of the capabilities that the client may use. */
static void limit_capabilities(struct sign_in *s, struct blob field, unsigned shift)
{
    uint8_t *at = s->from_service.data + (field.data - s->from_service.data);
    write_int(at, little_endian_value(field) & MYSQL_READABLE_CAPABILITIES >> shift, field.len);
}

static int read_greeting(struct sign_in *s, struct errmsg *em);

static int end_tls_test(struct sign_in *s, struct errmsg *em)
{
    (void)em;
    s->tests_tls = false;
    buf_clear(&s->from_service);
    return sign_in_await(s, SIGN_IN_NEEDS_RECONNECT, read_greeting);
}

/* The server takes the client's capabilities and character set from the request for TLS. A handshake that precedes the client's reply
 * therefore cannot be used for its login. */
static int begin_tls_test(struct sign_in *s, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    uint8_t fixed[REPLY_FIXED_BYTES] = {[7] = 1 /* packets of 16 MiB */, [8] = UTF8MB4_GENERAL_CI};
    const struct blob request = blob_of(fixed, sizeof fixed);
    if ((m->offered & CLIENT_SSL) == 0) {
        return fail_without_tls(s, em);
    }
    write_int(fixed, CLIENT_MYSQL | REQUIRED_CAPABILITIES | CLIENT_SSL | CLIENT_PLUGIN_AUTH, 4);
    put_packet(&s->to_service, &m->server_sequence, &request, 1);
    drop_packet(&s->from_service);
    return sign_in_await(s, SIGN_IN_NEEDS_TLS, end_tls_test);
}

static int read_greeting(struct sign_in *s, struct errmsg *em)
{
    struct mysql_login *m = s->own;
    struct cursor c;
    if (!peek_packet(&s->from_service, &m->server_sequence, &c)) {
        return 0;
    }
    const struct blob greeting = c.rest;
    const uint64_t version = cursor_take_le(&c, 1);
    if (version == MYSQL_ERR) {
        const uint64_t code = cursor_take_le(&c, 2);
        s->refuses_node = code == ER_HOST_IS_BLOCKED || code == ER_HOST_NOT_PRIVILEGED;
        return pass_error(s, greeting);
    }
    cursor_take_text(&c); /* the server's version */
    s->mysql_id = (uint32_t)cursor_take_le(&c, 4);
    const struct blob nonce_start = cursor_take(&c, 8);
    cursor_take(&c, 1);
    const struct blob low = cursor_take(&c, 2);
    m->settings.server_collation = (uint8_t)cursor_take_le(&c, 1);
    cursor_take(&c, 2); /* the status */
    const struct blob high = cursor_take(&c, 2);
    const uint64_t nonce_len = cursor_take_le(&c, 1);
    cursor_take(&c, 6);
    const struct blob extended = cursor_take(&c, 4);
    const struct blob nonce_end = cursor_take(&c, nonce_len > 21 ? nonce_len - 8 : 13);
    m->offered = little_endian_value(low) | little_endian_value(high) << 16;
    m->offered |= (m->offered & CLIENT_MYSQL) == 0 ? little_endian_value(extended) << 32 : 0;
    if (c.failed || version != PROTOCOL_VERSION ||
        (m->offered & REQUIRED_CAPABILITIES) != REQUIRED_CAPABILITIES) {
        return fail_as_unknown_server(em);
    }
    if (s->tests_tls) {
        return begin_tls_test(s, em);
    }
    memcpy(m->nonce, nonce_start.data, nonce_start.len);
    memcpy(m->nonce + nonce_start.len, nonce_end.data, sizeof m->nonce - nonce_start.len);
    limit_capabilities(s, low, 0);
    limit_capabilities(s, high, 16);
    limit_capabilities(s, extended, 32);

    /* With another default plugin, the client could ask for a key. The server switches to the account's plugin in any case. */
    const struct blob before_plugin = blob_of(greeting.data, greeting.len - c.rest.len);
    m->server_uses_sha2 = blob_equal(cursor_take_text(&c), blob_str(CACHING_SHA2_PASSWORD));
    const struct blob parts[] = {before_plugin, plugin_field(m)};
    put_packet(&s->to_client, &m->client_sequence, parts, ARRAY_SIZE(parts));
    drop_packet(&s->from_service);
    s->state = SIGN_IN_CLIENT;
    s->advice = "the client did not log in; if it failed at TLS, " TLS_ADVICE;
    return sign_in_next(s, read_reply);
}

int mysql_begin(struct sign_in *s, struct errmsg *em)
{
    (void)em;
    s->own = xcalloc(1, sizeof(struct mysql_login));
    s->own_size = sizeof(struct mysql_login);
    s->put_refusal = put_mysql_refusal;
    return sign_in_next(s, read_greeting);
}
