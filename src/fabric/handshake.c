#include "fabric/handshake.h"

#include "base/buf.h"
#include "base/thread.h"
#include "base/wake.h"
#include "fabric/fabric_impl.h"

#include <ngtcp2/ngtcp2_crypto_gnutls.h>

#define STEPS_MAX 16                                /* with the thread at once */
#define ARRIVED_MAX (CHAIN_MAX * CERT_DER_MAX * 4u) /* crypto data of a peer whose handshake is with the thread */
#define NOTES_MAX (64u << 10)
#define PARAMS_MAX 256

/* What GnuTLS is given, or wants done. `len` bytes follow. */
enum note_kind { NOTE_DATA, NOTE_PARAMS, NOTE_RX_SECRET, NOTE_TX_SECRET, NOTE_ALERT };
struct note {
    enum note_kind kind;
    ngtcp2_encryption_level level;
    size_t len;
};

struct handshake {
    struct session *ss; /* NULL: the session is gone */
    struct tls_gen *gen;
    struct buf arrived; /* waits for the next step */
    bool busy;          /* everything below is the thread's */
    struct link link;   /* in queued, done or back */
    gnutls_session_t tls;
    struct tls_hello hello;
    uint8_t params[PARAMS_MAX]; /* ours, encoded */
    size_t params_len;
    struct buf taken, notes;
    bool has_peer_params, failed, completed;
};

struct handshake_thread {
    struct fabric *f;
    struct wake wake_loop;
    void (*closed)(struct fabric *f);
    bool running;
    size_t steps; /* with the thread, or back from it and not settled */
    struct link back;
    pthread_t thread;
    pthread_mutex_t lock; /* of what follows */
    pthread_cond_t wake;
    struct link queued, done;
    bool stopping;
    bool held;
};

static void add_note(struct buf *b, enum note_kind kind, ngtcp2_encryption_level level,
                     const void *data, size_t len)
{
    struct note n = {.kind = kind, .level = level, .len = len};
    buf_add(b, &n, sizeof n);
    buf_add(b, data, len);
}

/* Takes the first note off `in`. */
static struct note next_note(struct blob *in, const uint8_t **ret_data)
{
    struct note n;
    CHECK(in->len >= sizeof n);
    memcpy(&n, in->data, sizeof n);
    CHECK(in->len - sizeof n >= n.len);
    *ret_data = in->data + sizeof n;
    *in = blob_of(*ret_data + n.len, in->len - sizeof n - n.len);
    return n;
}

/* --- on the thread: GnuTLS calls back --- */

static struct handshake *handshake_of(gnutls_session_t tls)
{
    return gnutls_session_get_ptr(tls);
}

static int on_secrets(gnutls_session_t tls, gnutls_record_encryption_level_t level, const void *rx,
                      const void *tx, size_t len)
{
    struct handshake *h = handshake_of(tls);
    ngtcp2_encryption_level l = ngtcp2_crypto_gnutls_from_gnutls_record_encryption_level(level);
    if (rx != NULL) {
        add_note(&h->notes, NOTE_RX_SECRET, l, rx, len);
    }
    if (tx != NULL) {
        add_note(&h->notes, NOTE_TX_SECRET, l, tx, len);
    }
    return h->notes.err == 0 ? 0 : -1;
}

static int on_data(gnutls_session_t tls, gnutls_record_encryption_level_t level,
                   gnutls_handshake_description_t type, const void *data, size_t len)
{
    struct handshake *h = handshake_of(tls);
    if (type != GNUTLS_HANDSHAKE_CHANGE_CIPHER_SPEC) {
        add_note(&h->notes, NOTE_DATA,
                 ngtcp2_crypto_gnutls_from_gnutls_record_encryption_level(level), data, len);
    }
    return h->notes.err == 0 ? 0 : -1;
}

static int on_alert(gnutls_session_t tls, gnutls_record_encryption_level_t level,
                    gnutls_alert_level_t severity, gnutls_alert_description_t alert)
{
    (void)level;
    (void)severity;
    uint8_t a = (uint8_t)alert;
    add_note(&handshake_of(tls)->notes, NOTE_ALERT, NGTCP2_ENCRYPTION_LEVEL_INITIAL, &a, sizeof a);
    return 0;
}

static int on_params(gnutls_session_t tls, const unsigned char *data, size_t len)
{
    struct handshake *h = handshake_of(tls);
    h->has_peer_params = true;
    add_note(&h->notes, NOTE_PARAMS, NGTCP2_ENCRYPTION_LEVEL_INITIAL, data, len);
    return h->notes.err == 0 ? 0 : -1;
}

static int send_params(gnutls_session_t tls, gnutls_buffer_t out)
{
    const struct handshake *h = handshake_of(tls);
    return gnutls_buffer_append_data(out, h->params, h->params_len);
}

static int on_hello(gnutls_session_t tls, unsigned type, unsigned when, unsigned incoming,
                    const gnutls_datum_t *msg)
{
    (void)type;
    (void)when;
    (void)incoming;
    (void)msg;
    struct handshake *h = handshake_of(tls);
    /* RFC 9001, section 8.2. ngtcp2 checks this only after the handshake, and aborts if it writes a packet before that. */
    return h->has_peer_params ? tls_judge_hello(tls, &h->hello) : GNUTLS_E_MISSING_EXTENSION;
}

/* The peer holds the key of the certificate it showed. Whose certificate that is, and whether that node may come in,
 * is decided in the loop, which knows what is trusted: take_peer. */
static int on_certificate(gnutls_session_t tls)
{
    (void)tls;
    return 0;
}

static bool begin(struct handshake *h)
{
    bool ok = gnutls_init(&h->tls, TLS_FLAGS | GNUTLS_SERVER | GNUTLS_NO_AUTO_SEND_TICKET) == 0;
    if (!ok) {
        h->tls = NULL;
        return false;
    }
    gnutls_session_set_ptr(h->tls, h);
    gnutls_session_set_verify_function(h->tls, on_certificate);
    gnutls_handshake_set_hook_function(h->tls, GNUTLS_HANDSHAKE_CLIENT_HELLO, GNUTLS_HOOK_POST,
                                       on_hello);
    gnutls_handshake_set_secret_function(h->tls, on_secrets);
    gnutls_handshake_set_read_function(h->tls, on_data);
    gnutls_alert_set_read_function(h->tls, on_alert);
    return gnutls_session_ext_register(
               h->tls, "QUIC Transport Parameters", NGTCP2_TLSEXT_QUIC_TRANSPORT_PARAMETERS_V1,
               GNUTLS_EXT_TLS, on_params, send_params, NULL, NULL, NULL,
               GNUTLS_EXT_FLAG_TLS | GNUTLS_EXT_FLAG_CLIENT_HELLO | GNUTLS_EXT_FLAG_EE) == 0 &&
           tls_configure_server(h->tls, h->gen, &h->hello) == 0;
}

/* Does what ngtcp2_crypto_read_write_crypto_data does. false: the handshake is over. */
static bool take(struct handshake *h, const struct note *n, const uint8_t *data)
{
    int rv = gnutls_handshake_write(
        h->tls, ngtcp2_crypto_gnutls_from_ngtcp2_encryption_level(n->level), data, n->len);
    if (rv == 0) {
        rv = gnutls_handshake(h->tls);
        h->completed = rv == 0;
    }
    h->failed = rv < 0 && gnutls_error_is_fatal(rv) != 0;
    if (h->failed) {
        (void)gnutls_alert_send_appropriate(h->tls, rv);
    }
    return !h->failed && !h->completed;
}

static void step(struct handshake *h)
{
    struct blob in = buf_blob(&h->taken);
    h->failed = h->tls == NULL && !begin(h);
    while (in.len > 0 && !h->failed) {
        const uint8_t *data;
        struct note n = next_note(&in, &data);
        if (!take(h, &n, data)) {
            break;
        }
    }
    h->failed = h->failed || h->notes.err != 0;
}

static void *thread_main(void *arg)
{
    struct handshake_thread *t = arg;
    thread_give_way(0);
    (void)pthread_mutex_lock(&t->lock);
    for (;;) {
        while ((list_empty(&t->queued) || t->held) && !t->stopping) {
            (void)pthread_cond_wait(&t->wake, &t->lock);
        }
        if (t->stopping) {
            break;
        }
        struct handshake *h = container_of(t->queued.next, struct handshake, link);
        list_del(&h->link);
        (void)pthread_mutex_unlock(&t->lock);
        step(h);
        (void)pthread_mutex_lock(&t->lock);
        bool loop_waits = !list_empty(&t->done); /* the loop was woken and has not run yet */
        list_add(&t->done, &h->link);
        (void)pthread_mutex_unlock(&t->lock);
        wake_send(&t->wake_loop);
        if (loop_waits) {
            thread_pause();
        }
        (void)pthread_mutex_lock(&t->lock);
    }
    (void)pthread_mutex_unlock(&t->lock);
    return NULL;
}

/* --- on the loop: what the thread noted --- */

static int carry_out(ngtcp2_conn *conn, const struct note *n, const uint8_t *data)
{
    switch (n->kind) {
        case NOTE_DATA:
            return ngtcp2_conn_submit_crypto_data(conn, n->level, data, n->len);
        case NOTE_PARAMS:
            return ngtcp2_conn_decode_and_set_remote_transport_params(conn, data, n->len);
        case NOTE_RX_SECRET:
            return ngtcp2_crypto_derive_and_install_rx_key(conn, NULL, NULL, NULL, n->level, data,
                                                           n->len) == 0
                       ? 0
                       : NGTCP2_ERR_CRYPTO;
        case NOTE_TX_SECRET:
            return ngtcp2_crypto_derive_and_install_tx_key(conn, NULL, NULL, NULL, n->level, data,
                                                           n->len) == 0
                       ? 0
                       : NGTCP2_ERR_CRYPTO;
        case NOTE_ALERT:
            ngtcp2_conn_set_tls_alert(conn, data[0]);
            return 0;
    }
    return NGTCP2_ERR_INTERNAL;
}

/* The library finds out whether the handshake is over only after it has read a packet, so it is given one that is
 * none. */
static int look_again(struct session *ss)
{
    static const uint8_t none[] = {0x80};
    const ngtcp2_pkt_info pi = {0};
    const int rv = ngtcp2_conn_read_pkt(ss->conn, ngtcp2_conn_get_path(ss->conn), &pi, none,
                                        sizeof none, ss->f->now_ns);
    return rv != 0 ? rv : session_guard_check_round_trip(ss);
}

static int settle(struct handshake *h)
{
    struct session *ss = h->ss;
    struct blob notes = buf_blob(&h->notes);
    int rv = 0;
    ngtcp2_conn_set_tls_native_handle(ss->conn, h->tls);
    while (rv == 0 && notes.len > 0) {
        const uint8_t *data;
        struct note n = next_note(&notes, &data);
        rv = carry_out(ss->conn, &n, data);
    }
    if (rv == 0 && (tls_take_hello(ss, &h->hello) != 0 || h->failed ||
                    (h->completed && tls_take_peer(ss, h->tls) != 0))) {
        rv = NGTCP2_ERR_CRYPTO;
    }
    if (rv == 0 && h->completed) {
        ngtcp2_conn_tls_handshake_completed(ss->conn);
        rv = look_again(ss);
    }
    return rv;
}

static void finish_step(struct handshake *h)
{
    h->busy = false;
    if (h->ss == NULL) {
        handshake_free(h);
        return;
    }
    struct session *ss = h->ss;
    int rv = settle(h);
    buf_wipe(&h->notes);
    buf_fini(&h->taken);
    if (rv != 0) {
        session_failed(ss, rv);
        return;
    }
    session_dirty(ss);
    handshake_advance(h);
}

/* Handshakes that come back wait for their part of a turn: each means keys to install and a flight to send, and many
 * come back while the loop does something else. */
static void on_done(struct wake *w)
{
    struct handshake_thread *t = container_of(w, struct handshake_thread, wake_loop);
    (void)pthread_mutex_lock(&t->lock);
    list_splice(&t->back, &t->done);
    (void)pthread_mutex_unlock(&t->lock);
}

bool handshake_thread_has_results(const struct handshake_thread *t)
{
    return !list_empty(&t->back);
}

void handshake_thread_settle(struct handshake_thread *t)
{
    struct handshake *h = container_of(t->back.next, struct handshake, link);
    list_del(&h->link);
    t->steps--;
    finish_step(h);
}

/* --- the thread --- */

struct handshake_thread *handshake_thread_new(struct fabric *f)
{
    struct handshake_thread *t = xcalloc(1, sizeof *t);
    t->f = f;
    list_init(&t->queued);
    list_init(&t->done);
    list_init(&t->back);
    CHECK(pthread_mutex_init(&t->lock, NULL) == 0 && pthread_cond_init(&t->wake, NULL) == 0);
    wake_init(&t->wake_loop, f->loop, on_done);
    return t;
}

static void on_wake_closed(struct wake *w)
{
    struct handshake_thread *t = container_of(w, struct handshake_thread, wake_loop);
    t->closed(t->f);
}

void handshake_thread_stop(struct handshake_thread *t, void (*closed)(struct fabric *f))
{
    if (t->running) {
        (void)pthread_mutex_lock(&t->lock);
        t->stopping = true;
        (void)pthread_cond_signal(&t->wake);
        (void)pthread_mutex_unlock(&t->lock);
        CHECK(pthread_join(t->thread, NULL) == 0);
        t->running = false;
    }
    list_splice(&t->done, &t->queued);
    list_splice(&t->done, &t->back);
    while (!list_empty(&t->done)) {
        struct handshake *h = container_of(t->done.next, struct handshake, link);
        list_del(&h->link);
        h->busy = false;
        if (h->ss == NULL) {
            handshake_free(h);
        }
    }
    t->closed = closed;
    wake_close(&t->wake_loop, on_wake_closed);
}

void handshake_thread_free(struct handshake_thread *t)
{
    if (t == NULL) {
        return;
    }
    (void)pthread_cond_destroy(&t->wake);
    (void)pthread_mutex_destroy(&t->lock);
    free(t);
}

void handshake_thread_hold(struct handshake_thread *t, bool held)
{
    (void)pthread_mutex_lock(&t->lock);
    t->held = held;
    (void)pthread_cond_signal(&t->wake);
    (void)pthread_mutex_unlock(&t->lock);
}

bool handshake_thread_has_room(const struct handshake_thread *t)
{
    return t->steps < STEPS_MAX;
}

/* --- a handshake --- */

/* Encodes our transport parameters before the library would do so. The library would complete them when it has the
 * first secrets, and would take the version from the client's parameters; we speak only one version. */
static void encode_params(struct handshake *h)
{
    ngtcp2_conn *conn = h->ss->conn;
    ngtcp2_transport_params tp = *ngtcp2_conn_get_local_transport_params(conn);
    CHECK(ngtcp2_conn_get_scid(conn, NULL) == 1);
    (void)ngtcp2_conn_get_scid(conn, &tp.initial_scid);
    tp.initial_scid_present = 1;
    tp.version_info.chosen_version = ngtcp2_conn_get_client_chosen_version(conn);
    ngtcp2_ssize n = ngtcp2_transport_params_encode(h->params, sizeof h->params, &tp);
    CHECK(n > 0);
    h->params_len = (size_t)n;
}

struct handshake *handshake_new(struct session *ss)
{
    struct handshake *h = xcalloc(1, sizeof *h);
    h->ss = ss;
    list_init(&h->link);
    buf_init(&h->arrived, ARRIVED_MAX);
    buf_init(&h->taken, ARRIVED_MAX);
    buf_init(&h->notes, NOTES_MAX);
    h->gen = tls_gen_ref(ss->f->gen);
    encode_params(h);
    return h;
}

void handshake_free(struct handshake *h)
{
    if (h == NULL) {
        return;
    }
    h->ss = NULL;
    if (h->busy) {
        return; /* finish_step frees it */
    }
    if (h->tls != NULL) {
        gnutls_deinit(h->tls);
    }
    tls_gen_unref(h->gen);
    buf_fini(&h->arrived);
    buf_fini(&h->taken);
    buf_wipe(&h->notes);
    free(h);
}

int handshake_put(struct handshake *h, ngtcp2_encryption_level level, const uint8_t *data,
                  size_t len)
{
    add_note(&h->arrived, NOTE_DATA, level, data, len);
    return h->arrived.err == 0 ? 0 : NGTCP2_ERR_CRYPTO;
}

void handshake_advance(struct handshake *h)
{
    struct handshake_thread *t = h->ss->f->handshakes;
    if (h->busy || h->arrived.len == 0) {
        return;
    }
    struct buf empty = h->taken;
    h->taken = h->arrived;
    h->arrived = empty;
    tls_prepare_hello(h->ss, &h->hello);
    h->busy = true;
    t->steps++;
    if (!t->running) {
        t->running = true;
        t->thread = thread_start(thread_main, t);
    }
    (void)pthread_mutex_lock(&t->lock);
    list_add(&t->queued, &h->link);
    (void)pthread_cond_signal(&t->wake);
    (void)pthread_mutex_unlock(&t->lock);
}

bool handshake_is_busy(const struct handshake *h)
{
    return h != NULL && h->busy;
}
