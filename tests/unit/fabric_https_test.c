/* TLS ends, bytes go through whole, and nobody who comes without saying anything stays. */
#include "fabric/https/https.h"

#include "base/clock.h"
#include "base/file.h"
#include "lib/pki_fixture.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define LIMIT_MS 20000
#define SERVED_MAX 64

struct world {
    uv_loop_t loop;
    struct https_identity *identity; /* of the listener */
    struct https_identity *daemon;   /* reads the files, and exports the certificate for browsers */
    uint64_t imported_version;
    unsigned signatures; /* that the listener has asked for */
    struct https *https;
    struct test_ca ca;
    struct pki_key *key;
    struct buf leaf;
    struct sockaddr_in at;
    struct proxies proxies;
    int served[SERVED_MAX]; /* plain ends */
    size_t served_count;
};

static void on_accepted(void *data, int fd, const struct addr *from)
{
    struct world *w = data;
    assert_true(addr_is_loopback(from));
    assert_true(w->served_count < SERVED_MAX);
    w->served[w->served_count++] = fd;
}

static int on_sign(void *data, struct https_transcript t, uint8_t out[PKI_SIG_BYTES])
{
    struct world *w = data;
    w->signatures++;
    return pki_sign_https_handshake(w->key, t, out);
}

static void world_open(struct world *w, uint32_t deadline_ms)
{
    struct errmsg em = ERRMSG_INIT;
    socklen_t len = sizeof w->at;
    char listen[32];
    AUTO_BUF(chain, 1u << 16);
    *w = (struct world){.key = pki_key_generate()};
    test_ca_init(&w->ca, 1, 2);
    struct pki_cert spec = test_leaf_spec(&w->ca, 2, w->key);
    test_issue(&w->ca, &spec, &w->leaf);
    assert_int_equal(pki_pem_add(buf_blob(&w->leaf), &chain), 0);
    assert_int_equal(pki_pem_add(buf_blob(&w->ca.issuer_der), &chain), 0);
    assert_int_equal(uv_loop_init(&w->loop), 0);
    w->identity = https_identity_new();
    w->daemon = https_identity_new();
    assert_int_equal(https_identity_set(w->identity, buf_blob(&chain), on_sign, w, &em), 0);
    /* A port that is free: taken, and given back. */
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    w->at = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(fd, (struct sockaddr *)&w->at, sizeof w->at), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&w->at, &len), 0);
    close(fd);
    (void)snprintf(listen, sizeof listen, "127.0.0.1:%u", ntohs(w->at.sin_port));
    assert_int_equal(proxies_parse("127.0.0.1", &w->proxies, &em), 0);
    fd = https_bind(listen, &em);
    assert_true(fd >= 0);
    w->https = https_open(&(struct https_config){.loop = &w->loop,
                                                 .proxies = &w->proxies,
                                                 .identity = w->identity,
                                                 .deadline_ms = deadline_ms,
                                                 .data = w,
                                                 .accepted = on_accepted});
    https_listen(w->https, fd);
}

static void world_close(struct world *w)
{
    https_close(w->https);
    assert_int_equal(uv_run(&w->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&w->loop), 0); /* nothing is left open */
    https_identity_free(w->identity);
    https_identity_free(w->daemon);
    for (size_t i = 0; i < w->served_count; i++) {
        close(w->served[i]);
    }
    buf_fini(&w->leaf);
    pki_key_free(w->key);
    test_ca_fini(&w->ca);
}

static void turn(struct world *w, uint64_t since_ms)
{
    (void)uv_run(&w->loop, UV_RUN_NOWAIT);
    assert_true(clock_mono_ms() - since_ms < LIMIT_MS);
}

static int dial(struct world *w)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&w->at, sizeof w->at), 0);
    return fd;
}

struct client {
    gnutls_session_t tls;
    gnutls_certificate_credentials_t cred;
    int fd;
    bool asked_again; /* by a server that wants a key of another group */
};

static int on_retry(gnutls_session_t tls, unsigned type, unsigned when, unsigned incoming,
                    const gnutls_datum_t *msg)
{
    (void)type;
    (void)when;
    (void)incoming;
    (void)msg;
    ((struct client *)gnutls_session_get_ptr(tls))->asked_again = true;
    return 0;
}

/* Returns a GnuTLS error. `options` is a priority string. Only its first group has a key in the first message. */
static int client_handshake(struct world *w, struct client *c, const char *name,
                            const char *options)
{
    char priority[128];
    uint64_t start = clock_mono_ms();
    int rv;
    c->fd = dial(w);
    assert_int_equal(gnutls_certificate_allocate_credentials(&c->cred), 0);
    assert_int_equal(gnutls_init(&c->tls, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_KEY_SHARE_TOP),
                     0);
    (void)snprintf(priority, sizeof priority, "NORMAL:%s", options);
    assert_int_equal(gnutls_priority_set_direct(c->tls, priority, NULL), 0);
    assert_int_equal(gnutls_credentials_set(c->tls, GNUTLS_CRD_CERTIFICATE, c->cred), 0);
    assert_int_equal(gnutls_server_name_set(c->tls, GNUTLS_NAME_DNS, name, strlen(name)), 0);
    gnutls_transport_set_int(c->tls, c->fd);
    c->asked_again = false;
    gnutls_session_set_ptr(c->tls, c);
    gnutls_handshake_set_hook_function(c->tls, GNUTLS_HANDSHAKE_HELLO_RETRY_REQUEST,
                                       GNUTLS_HOOK_POST, on_retry);
    assert_int_equal(fcntl(c->fd, F_SETFL, O_NONBLOCK), 0);
    while ((rv = gnutls_handshake(c->tls)) == GNUTLS_E_AGAIN) {
        turn(w, start);
    }
    return rv;
}

static void client_open_with(struct world *w, struct client *c, const char *name,
                             const char *options)
{
    const size_t before = w->served_count;
    const uint64_t start = clock_mono_ms();
    assert_int_equal(client_handshake(w, c, name, options), 0);
    while (w->served_count == before) {
        turn(w, start);
    }
}

static void client_open(struct world *w, struct client *c, const char *name)
{
    client_open_with(w, c, name, "%COMPAT");
}

static void client_close(struct client *c)
{
    gnutls_deinit(c->tls);
    gnutls_certificate_free_credentials(c->cred);
    close(c->fd);
}

static void test_bytes_go_through_whole_both_ways(void **state)
{
    (void)state;
    enum { SIZE = 3 << 20 };
    struct world w;
    struct client c;
    static uint8_t sent[SIZE], there[SIZE], back[SIZE];
    size_t out = 0, at = 0, echoed = 0, in = 0;
    world_open(&w, 0);
    client_open(&w, &c, "a.example");
    for (size_t i = 0; i < SIZE; i++) {
        sent[i] = (uint8_t)(i * 2654435761u >> 13);
    }
    uint64_t start = clock_mono_ms();
    while (in < SIZE) {
        ssize_t n = out < SIZE ? gnutls_record_send(c.tls, sent + out, SIZE - out) : 0;
        out += n > 0 ? (size_t)n : 0;
        n = at < SIZE ? recv(w.served[0], there + at, SIZE - at, 0) : 0;
        at += n > 0 ? (size_t)n : 0;
        n = echoed < at ? send(w.served[0], there + echoed, at - echoed, MSG_NOSIGNAL) : 0;
        echoed += n > 0 ? (size_t)n : 0;
        n = gnutls_record_recv(c.tls, back + in, SIZE - in);
        assert_true(n > 0 || n == GNUTLS_E_AGAIN);
        in += n > 0 ? (size_t)n : 0;
        turn(&w, start);
    }
    assert_memory_equal(sent, back, SIZE);
    /* What the server says last arrives, then the end. */
    assert_int_equal(send(w.served[0], "bye", 3, 0), 3);
    assert_int_equal(shutdown(w.served[0], SHUT_RDWR), 0);
    ssize_t n;
    size_t got = 0;
    while ((n = gnutls_record_recv(c.tls, back + got, 16)) != 0) {
        assert_true(n > 0 || n == GNUTLS_E_AGAIN);
        got += n > 0 ? (size_t)n : 0;
        turn(&w, start);
    }
    assert_int_equal(got, 3);
    client_close(&c);
    world_close(&w);
}

static bool is_cut(int fd)
{
    char byte;
    ssize_t n = recv(fd, &byte, 1, MSG_DONTWAIT);
    return n == 0 || (n < 0 && errno != EAGAIN);
}

static void test_who_says_nothing_does_not_stay(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 50);
    int fd = dial(&w);
    uint64_t start = clock_mono_ms();
    while (!is_cut(fd)) {
        turn(&w, start);
    }
    assert_int_equal(w.served_count, 0);
    close(fd);
    world_close(&w);
}

/* The server gives up on who asks and never listens: what it had said is no reason to keep them. */
static void is_let_go_when_the_server_closes(bool unread)
{
    struct world w;
    struct client c;
    static const char words[1u << 16];
    world_open(&w, 1000);
    client_open(&w, &c, "a.example");
    if (unread) {
        assert_int_equal(gnutls_record_send(c.tls, "more", 4), 4);
    }
    uint64_t start = clock_mono_ms();
    for (int stuck = 0; stuck < 100; stuck++) {
        if (send(w.served[0], words, sizeof words, MSG_NOSIGNAL) > 0) {
            stuck = 0;
        }
        turn(&w, start);
    }
    close(w.served[0]);
    w.served_count = 0;
    while (https_count(w.https) > 0) {
        turn(&w, start);
    }
    client_close(&c);
    world_close(&w);
}

static void test_who_takes_nothing_does_not_stay(void **state)
{
    (void)state;
    is_let_go_when_the_server_closes(false);
    is_let_go_when_the_server_closes(true);
}

static void test_a_second_hello_leaves_nothing_behind(void **state)
{
    (void)state;
    struct world w;
    struct client c;
    world_open(&w, 0);
    client_open_with(&w, &c, "a.example", "-GROUP-ALL:+GROUP-SECP521R1:+GROUP-SECP256R1");
    assert_true(c.asked_again);
    client_close(&c);
    /* The signer computes the transcript's hash itself, which depends on the cipher suite. */
    client_open_with(&w, &c, HTTPS_OWN_NAME,
                     "-CIPHER-ALL:+AES-128-GCM:-GROUP-ALL:+GROUP-SECP521R1:+GROUP-SECP256R1");
    assert_true(c.asked_again);
    client_close(&c);
    world_close(&w); /* a certificate that somebody still holds is a leak */
}

static void test_a_browser_is_not_asked_again(void **state)
{
    (void)state;
    struct world w;
    struct client c;
    world_open(&w, 0);
    client_open_with(&w, &c, "a.example", "-GROUP-ALL:+GROUP-X25519:+GROUP-SECP256R1");
    assert_false(c.asked_again);
    client_close(&c);
    world_close(&w);
}

static void test_who_has_most_handshakes_loses_the_oldest(void **state)
{
    (void)state;
    struct world w;
    int fds[HTTPS_HANDSHAKES_MAX + 1];
    const struct sockaddr_in other = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(0x7f000002)};
    world_open(&w, 0);
    uint64_t start = clock_mono_ms();
    int alone = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(alone, (const struct sockaddr *)&other, sizeof other), 0);
    assert_int_equal(connect(alone, (struct sockaddr *)&w.at, sizeof w.at), 0);
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        fds[i] = dial(&w);
        turn(&w, start);
    }
    while (!is_cut(fds[0]) || https_count(w.https) > HTTPS_HANDSHAKES_MAX) {
        turn(&w, start);
    }
    assert_false(is_cut(fds[ARRAY_SIZE(fds) - 1]));
    assert_false(is_cut(alone));
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        close(fds[i]);
    }
    close(alone);
    world_close(&w);
}

static void test_http_without_tls_is_told_the_way(void **state)
{
    (void)state;
    struct world w;
    static const char *const parts[] = {"GET /a?b HTTP/1.1\r\nHost: rap.", "example:7443\r\n\r\n"};
    char text[1024];
    size_t len = 0;
    ssize_t n;
    world_open(&w, 0);
    uint64_t start = clock_mono_ms();
    int fd = dial(&w);
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        assert_int_equal(send(fd, parts[i], strlen(parts[i]), 0), strlen(parts[i]));
        turn(&w, start);
    }
    while ((n = recv(fd, text + len, sizeof text - len - 1, MSG_DONTWAIT)) != 0) {
        assert_true(n > 0 || errno == EAGAIN); /* no reset */
        len += n > 0 ? (size_t)n : 0;
        turn(&w, start);
    }
    text[len] = '\0';
    assert_non_null(strstr(text, "307 "));
    assert_non_null(strstr(text, "Location: https://rap.example:7443/a?b\r\n"));
    close(fd);
    world_close(&w);
}

/* --- certificates for browsers --- */

static void write_pair(struct world *w, const char *cert, const char *key)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf pem, leaf;
    struct pki_key *k = pki_key_generate();
    struct pki_cert spec = test_leaf_spec(&w->ca, 2, k);
    test_issue(&w->ca, &spec, &leaf);
    buf_init(&pem, 1u << 16);
    assert_int_equal(pki_pem_add(buf_blob(&leaf), &pem), 0);
    assert_int_equal(file_write_atomic(cert, buf_blob(&pem), 0600, &em), 0);
    (void)unlink(key);
    assert_int_equal(pki_key_save(k, key, NULL, &em), 0);
    pki_key_free(k);
    buf_fini(&pem);
    buf_fini(&leaf);
}

/* Passes the certificate for browsers on if it has changed, as the daemon does. */
static void import_certificate(struct world *w)
{
    struct errmsg em = ERRMSG_INIT;
    uint64_t version = 0;
    const struct blob pem = https_identity_export(w->daemon, &version);
    if (version != w->imported_version) {
        w->imported_version = version;
        assert_int_equal(https_identity_import(w->identity, pem, &em), 0);
    }
}

static void shown(struct world *w, const char *name, uint8_t ret[PKI_HASH_BYTES])
{
    struct client c;
    unsigned count = 0;
    import_certificate(w);
    client_open(w, &c, name);
    const gnutls_datum_t *certs = gnutls_certificate_get_peers(c.tls, &count);
    assert_true(count > 0);
    pki_sha256(blob_of(certs[0].data, certs[0].size), ret);
    client_close(&c);
}

static void until_another_is_shown(struct world *w, const uint8_t before[PKI_HASH_BYTES])
{
    uint8_t now[PKI_HASH_BYTES];
    uint64_t start = clock_mono_ms();
    do {
        shown(w, "console.example", now);
        assert_true(clock_mono_ms() - start < LIMIT_MS);
        (void)usleep(100000);
    } while (memcmp(now, before, sizeof now) == 0 && w->served_count < SERVED_MAX - 2);
    assert_memory_not_equal(now, before, sizeof now);
}

/* What is half said stays in the socket, and an end behind it wakes the loop again and again. */
static void test_who_ends_in_the_middle_of_the_first_words_is_gone(void **state)
{
    (void)state;
    static const char *const parts[] = {"GET / HT", "PROXY TCP4 192.0.2.7"};
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        struct world w;
        world_open(&w, 2 * LIMIT_MS); /* not by the deadline */
        uint64_t start = clock_mono_ms();
        int fd = dial(&w);
        assert_int_equal(send(fd, parts[i], strlen(parts[i]), 0), strlen(parts[i]));
        assert_int_equal(shutdown(fd, SHUT_WR), 0);
        while (!is_cut(fd) || https_count(w.https) > 0) {
            turn(&w, start);
        }
        close(fd);
        world_close(&w);
    }
}

static void test_files_are_shown_to_browsers_and_read_again(void **state)
{
    (void)state;
    struct world w;
    struct errmsg em = ERRMSG_INIT;
    char dir[] = "/tmp/rap-https-XXXXXX";
    uint8_t own[PKI_HASH_BYTES], now[PKI_HASH_BYTES], first[PKI_HASH_BYTES];
    world_open(&w, 0);
    assert_non_null(mkdtemp(dir));
    char *cert = path_join(dir, "cert"), *key = path_join(dir, "key");
    assert_int_equal(https_identity_files(w.daemon, "/nowhere/cert", "/nowhere/key", &em),
                     -ERR_NOT_FOUND);
    write_pair(&w, cert, key);
    assert_int_equal(https_identity_files(w.daemon, cert, key, &em), 0);
    pki_sha256(buf_blob(&w.leaf), own);
    shown(&w, "console.example", first);
    assert_memory_not_equal(first, own, sizeof own);
    shown(&w, HTTPS_OWN_NAME, now);
    assert_memory_equal(now, own, sizeof own);
    write_pair(&w, cert, key);
    until_another_is_shown(&w, first);
    (void)unlink(cert);
    (void)unlink(key);
    (void)rmdir(dir);
    free(cert);
    free(key);
    world_close(&w);
}

/* As a copy that keeps the times does, and a change of rights: by its date the file is the one before. */
/* Imports a new certificate and its key for wiki.example. */
static void import_named(struct world *w, uint8_t ret_hash[PKI_HASH_BYTES])
{
    char dir[] = "/tmp/rap-https-XXXXXX";
    AUTO_BUF(pem, 1u << 16);
    assert_non_null(mkdtemp(dir));
    char *cert = path_join(dir, "cert"), *key = path_join(dir, "key");
    write_pair(w, cert, key);
    assert_int_equal(file_read(cert, &pem, &ERRMSG_INIT), 0);
    assert_int_equal(file_read(key, &pem, &ERRMSG_INIT), 0);
    assert_int_equal(
        https_identity_import_named(w->identity, "wiki.example", buf_blob(&pem), &ERRMSG_INIT), 0);
    shown(w, "wiki.example", ret_hash);
    assert_true(unlink(cert) == 0 && unlink(key) == 0 && rmdir(dir) == 0);
    free(cert);
    free(key);
}

static void test_a_named_certificate_is_shown_only_for_its_name(void **state)
{
    (void)state;
    struct world w;
    uint8_t own[PKI_HASH_BYTES], first[PKI_HASH_BYTES], renewed[PKI_HASH_BYTES],
        now[PKI_HASH_BYTES];
    world_open(&w, 0);
    pki_sha256(buf_blob(&w.leaf), own);
    import_named(&w, first);
    assert_memory_not_equal(first, own, sizeof own);
    import_named(&w, renewed);
    assert_memory_not_equal(renewed, first, sizeof first);
    shown(&w, "other.example", now);
    assert_memory_equal(now, own, sizeof own);
    assert_int_not_equal(
        https_identity_import_named(w.identity, "wiki.example", blob_str("damaged"), &ERRMSG_INIT),
        0);
    shown(&w, "WIKI.Example", now);
    assert_memory_equal(now, renewed, sizeof now);
    assert_int_equal(
        https_identity_import_named(w.identity, "wiki.example", blob_str(""), &ERRMSG_INIT), 0);
    shown(&w, "wiki.example", now);
    assert_memory_equal(now, own, sizeof own);
    world_close(&w);
}

static void write_over(const char *from, const char *to)
{
    struct errmsg em = ERRMSG_INIT;
    struct stat before;
    struct buf b;
    buf_init(&b, 1u << 16);
    assert_int_equal(file_read(from, &b, &em), 0);
    assert_int_equal(stat(to, &before), 0);
    int fd = open(to, O_WRONLY | O_CLOEXEC);
    assert_int_equal(write(fd, b.data, b.len), b.len);
    assert_int_equal(before.st_size, b.len);
    const struct timespec times[] = {before.st_atim, before.st_mtim};
    assert_int_equal(futimens(fd, times), 0);
    close(fd);
    buf_fini(&b);
}

static off_t size_of(const char *path)
{
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    return st.st_size;
}

static void test_a_file_that_keeps_its_date_is_read_again(void **state)
{
    (void)state;
    struct world w;
    struct errmsg em = ERRMSG_INIT;
    char dir[] = "/tmp/rap-https-XXXXXX";
    uint8_t first[PKI_HASH_BYTES];
    world_open(&w, 0);
    assert_non_null(mkdtemp(dir));
    char *path[4];
    for (size_t i = 0; i < ARRAY_SIZE(path); i++) {
        path[i] = path_join(dir, (const char *[]){"cert", "key", "cert.new", "key.new"}[i]);
    }
    write_pair(&w, path[0], path[1]);
    assert_int_equal(https_identity_files(w.daemon, path[0], path[1], &em), 0);
    shown(&w, "console.example", first);
    do {
        write_pair(&w, path[2], path[3]);
    } while (size_of(path[2]) != size_of(path[0]));
    write_over(path[2], path[0]);
    write_over(path[3], path[1]);
    until_another_is_shown(&w, first);
    for (size_t i = 0; i < ARRAY_SIZE(path); i++) {
        (void)unlink(path[i]);
        free(path[i]);
    }
    (void)rmdir(dir);
    world_close(&w);
}

/* Chromium and Firefox end a handshake with an Ed25519 certificate before they ask anybody. */
static void test_without_files_browsers_get_a_certificate_they_know_and_keep_it(void **state)
{
    (void)state;
    struct world w;
    struct errmsg em = ERRMSG_INIT;
    char dir[] = "/tmp/rap-https-XXXXXX", first[HTTPS_PRINT_MAX], again[HTTPS_PRINT_MAX];
    uint8_t own[PKI_HASH_BYTES], now[PKI_HASH_BYTES];
    struct client c;
    unsigned count = 0;
    gnutls_x509_crt_t crt;
    world_open(&w, 0);
    assert_non_null(mkdtemp(dir));
    char *path = path_join(dir, "browser.pem");
    assert_int_equal(https_identity_made(w.daemon, path, "192.0.2.1:7443", first, &em), 0);
    import_certificate(&w);
    client_open(&w, &c, "console.example");
    const gnutls_datum_t *certs = gnutls_certificate_get_peers(c.tls, &count);
    assert_int_equal(count, 1);
    assert_int_equal(gnutls_x509_crt_init(&crt), 0);
    assert_int_equal(gnutls_x509_crt_import(crt, &certs[0], GNUTLS_X509_FMT_DER), 0);
    assert_int_equal(gnutls_x509_crt_get_pk_algorithm(crt, NULL), GNUTLS_PK_ECDSA);
    gnutls_x509_crt_deinit(crt);
    client_close(&c);
    assert_int_equal(https_identity_made(w.daemon, path, "192.0.2.1:7443", again, &em), 0);
    assert_string_equal(again, first);
    pki_sha256(buf_blob(&w.leaf), own);
    shown(&w, HTTPS_OWN_NAME, now);
    assert_memory_equal(now, own, sizeof own);
    (void)unlink(path);
    (void)rmdir(dir);
    free(path);
    world_close(&w);
}

/* A TLS 1.2 server signs bytes that the client has chosen, which the node key must never do. */
static void test_only_the_certificate_for_browsers_accepts_tls_1_2(void **state)
{
    (void)state;
    static const char only_1_2[] = "-VERS-ALL:+VERS-TLS1.2";
    struct world w;
    struct client c;
    struct errmsg em = ERRMSG_INIT;
    char dir[] = "/tmp/rap-https-XXXXXX", print[HTTPS_PRINT_MAX];
    world_open(&w, 0);
    assert_non_null(mkdtemp(dir));
    char *path = path_join(dir, "browser.pem");
    assert_int_equal(https_identity_made(w.daemon, path, "192.0.2.1:7443", print, &em), 0);
    import_certificate(&w);
    (void)unlink(path);
    (void)rmdir(dir);
    free(path);

    assert_int_not_equal(client_handshake(&w, &c, HTTPS_OWN_NAME, only_1_2), 0);
    client_close(&c);
    client_open_with(&w, &c, "console.example", only_1_2);
    assert_int_equal(gnutls_protocol_get_version(c.tls), GNUTLS_TLS1_2);
    client_close(&c);
    assert_int_equal(w.signatures, 0);

    client_open(&w, &c, HTTPS_OWN_NAME);
    assert_int_equal(gnutls_protocol_get_version(c.tls), GNUTLS_TLS1_3);
    client_close(&c);
    assert_int_equal(w.signatures, 1);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bytes_go_through_whole_both_ways),
        cmocka_unit_test(test_who_says_nothing_does_not_stay),
        cmocka_unit_test(test_who_takes_nothing_does_not_stay),
        cmocka_unit_test(test_a_second_hello_leaves_nothing_behind),
        cmocka_unit_test(test_a_browser_is_not_asked_again),
        cmocka_unit_test(test_who_has_most_handshakes_loses_the_oldest),
        cmocka_unit_test(test_http_without_tls_is_told_the_way),
        cmocka_unit_test(test_who_ends_in_the_middle_of_the_first_words_is_gone),
        cmocka_unit_test(test_files_are_shown_to_browsers_and_read_again),
        cmocka_unit_test(test_a_named_certificate_is_shown_only_for_its_name),
        cmocka_unit_test(test_a_file_that_keeps_its_date_is_read_again),
        cmocka_unit_test(test_without_files_browsers_get_a_certificate_they_know_and_keep_it),
        cmocka_unit_test(test_only_the_certificate_for_browsers_accepts_tls_1_2),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
