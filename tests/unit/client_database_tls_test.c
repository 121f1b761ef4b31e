/* TLS towards database clients. tests/e2e/database_tls_tests.py has the real programs. */
#include "client/tls/database_tls.h"

#include "fabric/https/tls_record.h"
#include "stream/duct_data.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

#define BYTES(text) blob_of(text, sizeof(text) - 1)
#define SSL_REQUEST "\0\0\0\x08\x04\xd2\x16\x2f"
#define GSS_REQUEST "\0\0\0\x08\x04\xd2\x16\x30"
#define STARTUP "\0\0\0\x12\0\3\0\0user\0app\0\0"
#define ZEROS_23 "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
#define MYSQL_SSL_REQUEST "\x20\0\0\1\0\x8a\0\0\0\0\0\1\x21" ZEROS_23
#define ECHO_BYTES (3u << 20)

static struct tls_identity *identity;

static const struct tls_identity *get_identity(struct database_tls *d)
{
    (void)d;
    return identity;
}

static int from_client(struct database_tls *d, struct blob bytes)
{
    struct errmsg em = ERRMSG_INIT;
    return d->filter.from_local(&d->filter, bytes, &em);
}

static void test_cleartext_after_a_request_never_reaches_the_node(void **unused)
{
    const struct {
        enum protocol_family family;
        struct blob bytes;
    } cases[] = {{FAMILY_POSTGRES, BYTES(SSL_REQUEST STARTUP)},
                 {FAMILY_POSTGRES, BYTES(GSS_REQUEST SSL_REQUEST STARTUP)},
                 {FAMILY_MYSQL, BYTES(MYSQL_SSL_REQUEST "\5\0\0\0\3DO 1")}};
    (void)unused;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct database_tls d;
        database_tls_init(&d, cases[i].family, get_identity);
        assert_int_equal(from_client(&d, cases[i].bytes), -ERR_CRYPTO);
        assert_int_equal(d.filter.to_peer.len, 0);
        database_tls_fini(&d);
    }
}

static void test_a_client_without_tls_passes_unchanged(void **unused)
{
    struct database_tls d;
    (void)unused;
    database_tls_init(&d, FAMILY_POSTGRES, get_identity);
    assert_int_equal(from_client(&d, BYTES(GSS_REQUEST STARTUP)), 0);
    assert_true(blob_equal(buf_blob(&d.filter.to_local), BYTES("N")));
    assert_true(blob_equal(buf_blob(&d.filter.to_peer), BYTES(STARTUP)));
    assert_true(d.filter.is_transparent);
    database_tls_fini(&d);
}

static void test_an_endless_handshake_is_refused(void **unused)
{
    /* The first record announces a ClientHello of 16 MiB. */
    static uint8_t record[5 + 1024] = {0x16, 3, 1, 4, 0, 1, 0xff, 0xff, 0xff};
    struct database_tls d;
    size_t accepted = 0;
    (void)unused;
    database_tls_init(&d, FAMILY_POSTGRES, get_identity);
    while (from_client(&d, blob_of(record, sizeof record)) == 0) {
        accepted += sizeof record;
        assert_true(accepted <= TLS_HANDSHAKE_MAX_BYTES);
    }
    database_tls_fini(&d);
}

/* --- loans --- */

/* A GnuTLS client, the duct with its filter, a loan that comes and goes, and a peer that echoes. */
struct scene {
    uv_loop_t loop;
    uv_tcp_t tcp;
    struct duct duct;
    struct database_tls tls;
    struct loan *loan;
    struct loan_memory *memory;
    gnutls_session_t client;
    int client_fd;
    unsigned seed, partial_reads, partial_writes;
    uint64_t client_sent, client_received, peer_received, peer_sent, granted;
    size_t record_len; /* that the client is sending */
    bool peer_saw_end;
};

static size_t pick(struct scene *s, size_t limit)
{
    return (size_t)rand_r(&s->seed) % limit;
}

static uint8_t byte_at(uint64_t position)
{
    return (uint8_t)(position % 251);
}

static void fill(uint8_t *out, size_t len, uint64_t position)
{
    for (size_t i = 0; i < len; i++) {
        out[i] = byte_at(position + i);
    }
}

static void check_bytes(struct blob bytes, uint64_t *position)
{
    for (size_t i = 0; i < bytes.len; i++) {
        if (bytes.data[i] != byte_at((*position)++)) {
            fail_msg("a wrong byte at position %zu", (size_t)*position - 1);
        }
    }
}

static uint64_t number_at(const uint8_t *bytes)
{
    uint64_t n;
    memcpy(&n, bytes, sizeof n);
    return be64toh(n);
}

static void put_number(uint8_t *out, uint64_t n)
{
    n = htobe64(n);
    memcpy(out, &n, sizeof n);
}

static int peer_takes_data(void *data, struct blob head, struct blob body)
{
    struct scene *s = data;
    assert_int_equal(number_at(head.data + 1), s->peer_received);
    check_bytes(body, &s->peer_received);
    if (s->memory != NULL) { /* the node may be killed now */
        assert_true(s->memory->states[s->memory->current].read >= s->peer_received);
    }
    return 0;
}

static int peer_takes(void *data, struct blob frame)
{
    struct scene *s = data;
    assert_int_not_equal(frame.data[0], 'x');
    s->peer_saw_end = s->peer_saw_end || frame.data[0] == 'E';
    if (frame.data[0] == 'A') {
        s->granted = duct_max(s->granted, number_at(frame.data + DUCT_HEAD_BYTES));
    }
    if (frame.data[0] != 'D') {
        return 0;
    }
    return peer_takes_data(s, frame,
                           blob_of(frame.data + DUCT_HEAD_BYTES, frame.len - DUCT_HEAD_BYTES));
}

static int duct_sends(void *data, struct blob frame)
{
    const struct scene *s = data;
    return s->memory != NULL ? -ERR_BUSY : peer_takes(data, frame);
}

static void node_sends(void *data, struct blob frame)
{
    struct scene *s = data;
    struct loan_memory *memory = s->memory;
    if (!loan_frame_is(frame, LOAN_RETURNED)) {
        assert_int_equal(duct_frame(&s->duct, frame), 0);
        return;
    }
    const struct loan_state *state = &memory->states[memory->current];
    s->partial_reads += state->records_in.begin < state->records_in.end;
    s->partial_writes += state->records_out.begin < state->records_out.end;
    s->memory = NULL;
    loan_take_back(&s->duct, memory, true);
    duct_writable(&s->duct);
}

static void return_loan(void *data)
{
    struct scene *s = data;
    struct loan *loan = s->loan;
    if (loan != NULL) {
        s->loan = NULL;
        loan_return(loan);
    }
}

static void lend_if_possible(struct scene *s)
{
    const struct loan_config cfg = {.loop = &s->loop,
                                    .data = s,
                                    .to_peer = peer_takes,
                                    .offer_to_peer = peer_takes_data,
                                    .to_client = node_sends,
                                    .stopped = return_loan,
                                    .cipher = &tls_record_cipher};
    int socket_fd, memory_fd;
    if (s->loan == NULL && loan_is_possible(&s->duct)) {
        assert_int_equal(uv_fileno((uv_handle_t *)&s->tcp, &socket_fd), 0);
        s->memory = loan_lend(&s->duct, &memory_fd);
        s->loan = loan_borrow(&cfg, dup(socket_fd), memory_fd);
        assert_non_null(s->loan);
    }
}

static void peer_sends(struct scene *s, struct blob frame)
{
    if (s->loan == NULL || !loan_handle_frame(s->loan, frame)) {
        return_loan(s);
        assert_int_equal(duct_frame(&s->duct, frame), 0);
    }
}

static void peer_echoes(struct scene *s)
{
    static uint8_t frame[DUCT_FRAME_MAX];
    frame[0] = 'A';
    put_number(frame + 1, s->peer_received);
    put_number(frame + DUCT_HEAD_BYTES, s->peer_received + DUCT_LAN_WINDOW);
    peer_sends(s, blob_of(frame, DUCT_HEAD_BYTES + sizeof(uint64_t)));
    const size_t len = duct_min(duct_min(s->peer_received, s->granted) - s->peer_sent,
                                DUCT_DATA_MAX);
    if (len > 0) {
        frame[0] = 'D';
        put_number(frame + 1, s->peer_sent);
        fill(frame + DUCT_HEAD_BYTES, len, s->peer_sent);
        s->peer_sent += len;
        peer_sends(s, blob_of(frame, DUCT_HEAD_BYTES + len));
    }
}

/* Records arrive in pieces. */
static ssize_t client_pushes(gnutls_transport_ptr_t data, const void *bytes, size_t len)
{
    struct scene *s = data;
    if (pick(s, 3) == 0) {
        errno = EAGAIN;
        return -1;
    }
    return send(s->client_fd, bytes, duct_min(len, 1 + pick(s, 20000)), MSG_NOSIGNAL);
}

static void client_writes(struct scene *s)
{
    static uint8_t record[TLS_PLAINTEXT_MAX];
    if (s->record_len == 0) {
        s->record_len = duct_min(1 + pick(s, sizeof record), ECHO_BYTES - s->client_sent);
        fill(record, s->record_len, s->client_sent);
    }
    if (s->record_len > 0 && gnutls_record_send(s->client, record, s->record_len) > 0) {
        s->client_sent += s->record_len;
        s->record_len = 0;
    }
}

static void client_reads(struct scene *s)
{
    uint8_t record[TLS_PLAINTEXT_MAX];
    ssize_t len;
    while ((len = gnutls_record_recv(s->client, record, sizeof record)) > 0) {
        check_bytes(blob_of(record, (size_t)len), &s->client_received);
    }
    assert_int_equal(len, GNUTLS_E_AGAIN);
}

static void ignore_end(void *data, int rc, const char *why)
{
    (void)data;
    (void)rc;
    (void)why;
}

static void open_sockets(struct scene *s)
{
    const int small = 4096, on = 1;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    s->client_fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(setsockopt(listener, SOL_SOCKET, SO_SNDBUF, &small, sizeof small), 0);
    assert_int_equal(setsockopt(s->client_fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof small), 0);
    assert_int_equal(setsockopt(s->client_fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &len), 0);
    assert_int_equal(connect(s->client_fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(fcntl(s->client_fd, F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(uv_tcp_init(&s->loop, &s->tcp), 0);
    assert_int_equal(uv_tcp_open(&s->tcp, accept(listener, NULL, NULL)), 0);
    assert_int_equal(uv_tcp_nodelay(&s->tcp, 1), 0);
    close(listener);
}

static void connect_client(struct scene *s, gnutls_certificate_credentials_t credentials)
{
    const gnutls_datum_t alpn = {.data = (uint8_t *)(uintptr_t)"postgresql", .size = 10};
    int result;
    assert_int_equal(gnutls_init(&s->client, GNUTLS_CLIENT | GNUTLS_NONBLOCK), 0);
    assert_int_equal(gnutls_set_default_priority(s->client), 0);
    assert_int_equal(gnutls_credentials_set(s->client, GNUTLS_CRD_CERTIFICATE, credentials), 0);
    assert_int_equal(gnutls_alpn_set_protocols(s->client, &alpn, 1, 0), 0);
    gnutls_transport_set_ptr2(s->client, (void *)(intptr_t)s->client_fd, s);
    gnutls_transport_set_push_function(s->client, client_pushes);
    while ((result = gnutls_handshake(s->client)) == GNUTLS_E_AGAIN) {
        (void)uv_run(&s->loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(result, 0);
}

static void echo_until(struct scene *s, uint64_t position)
{
    while (s->client_received < position || s->record_len > 0) {
        client_writes(s);
        (void)uv_run(&s->loop, UV_RUN_NOWAIT);
        lend_if_possible(s);
        client_reads(s);
        if (pick(s, 16) == 0) { /* a burst exceeds the socket's buffers */
            peer_echoes(s);
        }
        if (pick(s, 4) == 0) {
            return_loan(s);
        }
    }
}

static void test_records_continue_across_loans_and_a_key_update(void **unused)
{
    struct scene s = {.seed = 1};
    gnutls_certificate_credentials_t credentials;
    (void)unused;
    alarm(120);
    assert_int_equal(uv_loop_init(&s.loop), 0);
    assert_int_equal(gnutls_certificate_allocate_credentials(&credentials), 0);
    open_sockets(&s);
    database_tls_init(&s.tls, FAMILY_POSTGRES, get_identity);
    duct_init(&s.duct, &(struct duct_config){
                           .loop = &s.loop, .data = &s, .send = duct_sends, .ended = ignore_end});
    s.duct.filter = &s.tls.filter;
    duct_attach(&s.duct, (uv_stream_t *)&s.tcp, (uv_stream_t *)&s.tcp);
    assert_int_equal(duct_link(&s.duct, 0, DUCT_EXACT), 0);
    connect_client(&s, credentials);

    echo_until(&s, ECHO_BYTES / 3);
    lend_if_possible(&s);
    while (gnutls_session_key_update(s.client, GNUTLS_KU_PEER) == GNUTLS_E_AGAIN) {
    }
    echo_until(&s, ECHO_BYTES);
    assert_true(s.partial_reads > 0 && s.partial_writes > 0);

    while (s.loan == NULL) {
        (void)uv_run(&s.loop, UV_RUN_NOWAIT);
        lend_if_possible(&s);
    }
    while (gnutls_bye(s.client, GNUTLS_SHUT_WR) == GNUTLS_E_AGAIN) {
    }
    while (!s.peer_saw_end) {
        (void)uv_run(&s.loop, UV_RUN_ONCE);
    }
    duct_unlink(&s.duct);
    duct_end(&s.duct, 0, "");
    assert_int_equal(uv_run(&s.loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&s.loop), 0);
    database_tls_fini(&s.tls);
    gnutls_deinit(s.client);
    gnutls_certificate_free_credentials(credentials);
    close(s.client_fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cleartext_after_a_request_never_reaches_the_node),
        cmocka_unit_test(test_a_client_without_tls_passes_unchanged),
        cmocka_unit_test(test_an_endless_handshake_is_refused),
        cmocka_unit_test(test_records_continue_across_loans_and_a_key_update),
    };
    /* Without a usable configuration directory, a temporary CA signs the certificate. */
    CHECK(setenv(DEVICE_HOME, "/dev/null", 1) == 0);
    identity = tls_identity_new((const char *[]){NULL});
    CHECK(identity != NULL);
    const int failures = cmocka_run_group_tests(tests, NULL, NULL);
    tls_identity_free(identity);
    return failures;
}
