#include "client/tls/database_tls.h"

#include "base/cursor.h"

/* One read or frame, with the overhead of the smallest records that a client can ask for. */
#define OUTPUT_MAX ((size_t)4 << 20)

#define POSTGRES_REQUEST_BYTES 8
#define POSTGRES_SSL_REQUEST "\0\0\0\x08\x04\xd2\x16\x2f"
#define POSTGRES_GSS_REQUEST "\0\0\0\x08\x04\xd2\x16\x30"
#define POSTGRES_ALPN "postgresql"
#define TLS_HANDSHAKE_RECORD 0x16

#define MYSQL_HEADER_BYTES 4
#define MYSQL_SSL_REQUEST_HEADER "\x20\0\0\x01"
#define MYSQL_PROTOCOL_VERSION 10
#define MYSQL_SSL_BIT 0x08 /* CLIENT_SSL, in the second byte of the capabilities */
/* From the NUL after the server's version: the connection id, eight bytes of the nonce, a filler, and the first byte. */
#define MYSQL_SSL_BIT_DISTANCE (1 + 4 + 8 + 1 + 1)

static struct database_tls *of_filter(struct duct_filter *f)
{
    return container_of(f, struct database_tls, filter);
}

static int decrypt(struct database_tls *d, struct blob bytes, struct errmsg *em)
{
    const int rc = tls_server_receive(d->server, bytes, &d->filter.to_peer, em);
    d->filter.local_ended = tls_server_state(d->server) == TLS_CLIENT_CLOSED;
    d->filter.is_lendable = tls_server_can_export(d->server);
    return rc;
}

static int begin_handshake(struct database_tls *d, struct blob bytes, bool is_direct,
                           struct errmsg *em)
{
    const struct tls_identity *identity = d->begin(d);
    if (identity == NULL) {
        return errmsg_set(em, -ERR_CRYPTO, "cannot create a TLS certificate for the client");
    }
    d->server = tls_server_new(
        &(struct tls_server_config){.identity = identity,
                                    .to_client = &d->filter.to_local,
                                    .alpn = d->family == FAMILY_POSTGRES ? POSTGRES_ALPN : NULL,
                                    .requires_alpn = is_direct});
    return decrypt(d, bytes, em);
}

/* --- the client's request --- */

static int continue_without_tls(struct database_tls *d, struct blob rest)
{
    buf_add(&d->filter.to_peer, d->request, d->request_len);
    buf_add(&d->filter.to_peer, rest.data, rest.len);
    d->filter.is_transparent = true;
    return 0;
}

/* Moves bytes from `input` until the request has at least `len`. Returns false if there are too few. */
static bool collect_request(struct database_tls *d, struct cursor *input, size_t len)
{
    while (d->request_len < len && input->rest.len > 0) {
        d->request[d->request_len++] = (uint8_t)cursor_take_le(input, 1);
    }
    return d->request_len >= len;
}

static int read_postgres_request(struct database_tls *d, struct cursor input, struct errmsg *em)
{
    const bool is_first_byte = d->request_len == 0 && !d->declined_gss;
    if (is_first_byte && input.rest.len > 0 && input.rest.data[0] == TLS_HANDSHAKE_RECORD) {
        return begin_handshake(d, input.rest, true, em);
    }
    while (collect_request(d, &input, POSTGRES_REQUEST_BYTES)) {
        if (memcmp(d->request, POSTGRES_SSL_REQUEST, POSTGRES_REQUEST_BYTES) == 0) {
            buf_add_str(&d->filter.to_local, "S");
            return begin_handshake(d, input.rest, false, em);
        }
        if (d->declined_gss ||
            memcmp(d->request, POSTGRES_GSS_REQUEST, POSTGRES_REQUEST_BYTES) != 0) {
            return continue_without_tls(d, input.rest);
        }
        buf_add_str(&d->filter.to_local, "N");
        d->declined_gss = true;
        d->request_len = 0;
    }
    return 0;
}

/* The serving node continues the client's sequence numbers, so it does not miss the request. */
static int read_mysql_request(struct database_tls *d, struct cursor input, struct errmsg *em)
{
    if (!collect_request(d, &input, MYSQL_HEADER_BYTES)) {
        return 0;
    }
    if (memcmp(d->request, MYSQL_SSL_REQUEST_HEADER, MYSQL_HEADER_BYTES) != 0) {
        return continue_without_tls(d, input.rest);
    }
    if (!collect_request(d, &input, DATABASE_TLS_REQUEST_MAX)) {
        return 0;
    }
    if ((d->request[MYSQL_HEADER_BYTES + 1] & MYSQL_SSL_BIT) == 0) {
        return continue_without_tls(d, input.rest);
    }
    return begin_handshake(d, input.rest, false, em);
}

static int read_client(struct duct_filter *f, struct blob bytes, struct errmsg *em)
{
    struct database_tls *d = of_filter(f);
    if (d->server != NULL) {
        return decrypt(d, bytes, em);
    }
    const struct cursor input = {.rest = bytes};
    return d->family == FAMILY_POSTGRES ? read_postgres_request(d, input, em)
                                        : read_mysql_request(d, input, em);
}

/* --- the serving node --- */

/* The node has validated the greeting. Returns false if it has sent an error instead. */
static bool advertise_tls(struct database_tls *d, uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const size_t offset = d->greeting_len++;
        if (offset == MYSQL_HEADER_BYTES && bytes[i] != MYSQL_PROTOCOL_VERSION) {
            return false;
        }
        if (offset > MYSQL_HEADER_BYTES && d->flag_offset == 0 && bytes[i] == '\0') {
            d->flag_offset = offset + MYSQL_SSL_BIT_DISTANCE;
        } else if (d->flag_offset != 0 && offset == d->flag_offset) {
            bytes[i] |= MYSQL_SSL_BIT;
        }
    }
    return true;
}

/* Whether the bytes begin with an ErrorResponse other than cannot_connect_now. Before AuthenticationOk, that error makes libpq try its
 * next host, and pg_isready report that the server rejects connections. */
static bool refuses_login(struct blob bytes)
{
    struct cursor c = {.rest = bytes};
    if (cursor_take_be(&c, 1) != 'E') {
        return false;
    }
    cursor_take(&c, 4);
    for (struct blob field; (field = cursor_take_text(&c)).len > 0;) {
        if (field.data[0] == 'C') {
            return !blob_equal(field, blob_str("C57P03"));
        }
    }
    return false;
}

/* With sslmode=prefer, libpq and pgjdbc repeat a refused login without TLS, which would double the message and the failed logins at
 * the server. They take an error after AuthenticationOk as final. */
static int encrypt_answer(struct database_tls *d, struct blob bytes, struct errmsg *em)
{
    static const uint8_t authentication_ok[] = {'R', 0, 0, 0, 8, 0, 0, 0, 0};
    const bool is_refusal = d->family == FAMILY_POSTGRES && !d->has_answered &&
                            refuses_login(bytes);
    int rc;
    d->has_answered = true;
    if (is_refusal &&
        (rc = tls_server_send(d->server, blob_of(authentication_ok, sizeof authentication_ok),
                              em)) != 0) {
        return rc;
    }
    return tls_server_send(d->server, bytes, em);
}

static int read_node(struct duct_filter *f, struct blob bytes, struct errmsg *em)
{
    struct database_tls *d = of_filter(f);
    if (d->server != NULL) {
        return encrypt_answer(d, bytes, em);
    }
    const size_t begin = f->to_local.len;
    buf_add(&f->to_local, bytes.data, bytes.len);
    if (d->family == FAMILY_MYSQL &&
        advertise_tls(d, f->to_local.data + begin, f->to_local.len - begin)) {
        return 0;
    }
    return continue_without_tls(d, blob_of(NULL, 0));
}

static void close_tls(struct duct_filter *f)
{
    const struct database_tls *d = of_filter(f);
    if (d->server != NULL) {
        tls_server_close(d->server);
    }
}

static void export_keys(struct duct_filter *f, struct tls_traffic_keys *ret_keys,
                        struct tls_sequences *ret_sequences)
{
    tls_server_export(of_filter(f)->server, ret_keys, ret_sequences);
}

static void resume_tls(struct duct_filter *f, struct tls_sequences sequences)
{
    tls_server_resume(of_filter(f)->server, sequences);
}

void database_tls_init(struct database_tls *d, enum protocol_family family,
                       const struct tls_identity *(*begin)(struct database_tls *d))
{
    *d = (struct database_tls){.filter = {.from_local = read_client,
                                          .from_peer = read_node,
                                          .finish = close_tls,
                                          .export_keys = export_keys,
                                          .resume = resume_tls},
                               .family = family,
                               .begin = begin};
    buf_init(&d->filter.to_peer, OUTPUT_MAX);
    buf_init(&d->filter.to_local, OUTPUT_MAX);
}

void database_tls_fini(struct database_tls *d)
{
    tls_server_free(d->server);
    buf_fini(&d->filter.to_peer);
    buf_fini(&d->filter.to_local);
}
