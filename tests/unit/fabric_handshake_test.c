/* TLS of accepted sessions on a thread of its own (fabric/handshake.h): here the thread is held in its step, for as
 * long as the test likes. */
#include "lib/fabric_echo.h"
#include "lib/quick_time.h"

#include "base/clock.h"
#include "fabric/fabric_impl.h"

#include <setjmp.h>
#include <cmocka.h>

static struct session *newest(const struct fabric_node *n)
{
    return container_of(n->f->sessions.prev, struct session, link);
}

static bool waits_for_its_step(void *node)
{
    const struct fabric_node *n = node;
    return !list_empty(&n->f->sessions) && newest(n)->state == SESSION_HANDSHAKE &&
           handshake_is_busy(newest(n)->handshake);
}

/* a's thread is held, and a newcomer's first step with it. */
static struct fabric_node *newcomer(struct echo_world *w)
{
    struct fabric_node *c = echo_add(w, (struct fabric_node_opts){.issuer = w->a});
    fabric_world_introduce(w->a, c);
    handshake_thread_hold(w->a->f->handshakes, true);
    fabric_peer_keep(c->f, &w->a->id, true);
    fabric_world_run(&w->w, waits_for_its_step, w->a);
    return c;
}

static void test_members_are_served_while_a_newcomer_waits(void **state)
{
    struct echo_world *w = *state;
    assert_int_equal(echo_try(w->b, w->a), 0);
    struct fabric_node *c = newcomer(w);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(echo_try(w->b, w->a), 0);
    }
    assert_true(waits_for_its_step(w->a));
    assert_false(fabric_peer_connected(c->f, &w->a->id));
    handshake_thread_hold(w->a->f->handshakes, false);
    assert_int_equal(echo_try(c, w->a), 0);
}

static void test_session_that_ends_leaves_its_step_behind(void **state)
{
    struct echo_world *w = *state;
    struct fabric_node *c = newcomer(w);
    session_drop(newest(w->a), -ERR_CANCELED);
    fabric_world_spin(&w->w, 3);
    assert_int_equal(echo_sessions(w->a), 0);
    handshake_thread_hold(w->a->f->handshakes, false);
    assert_int_equal(echo_try(c, w->a), 0);
}

static void test_fabric_closes_with_a_step_under_way(void **state)
{
    struct echo_world *w = *state;
    (void)newcomer(w);
    fabric_node_close(w->a, false); /* returns when it is closed */
    assert_null(w->a->f);
}

/* A peer may send crypto data faster than steps are done. */
static void test_what_waits_for_a_step_is_bounded(void **state)
{
    struct echo_world *w = *state;
    (void)newcomer(w);
    struct handshake *h = newest(w->a)->handshake;
    uint8_t data[1000] = {0};
    int rv = 0;
    size_t taken = 0;
    while (rv == 0 && taken < (1u << 20)) {
        rv = handshake_put(h, NGTCP2_ENCRYPTION_LEVEL_INITIAL, data, sizeof data);
        taken += rv == 0 ? sizeof data : 0;
    }
    assert_int_equal(rv, NGTCP2_ERR_CRYPTO);
    assert_in_range(taken, CHAIN_MAX * CERT_DER_MAX, 64u << 10);
}

/* Sends the ClientHello with another number for the extension that holds the transport parameters. */
static int send_without_params(gnutls_session_t tls, gnutls_record_encryption_level_t level,
                               gnutls_handshake_description_t type, const void *data, size_t len)
{
    ngtcp2_crypto_conn_ref *ref = gnutls_session_get_ptr(tls);
    uint8_t hello[1024];
    (void)level;
    assert_true(type == GNUTLS_HANDSHAKE_CLIENT_HELLO && len <= sizeof hello);
    memcpy(hello, data, len);
    size_t at = 4 + 2 + 32; /* the header, the version and the random bytes */
    at += 1U + hello[at];   /* the session id */
    /* Skips the cipher suites, the compression methods and the length of the extensions. */
    at += 2U + hello[at + 1] + 2 + 2;
    while (hello[at] != 0 || hello[at + 1] != NGTCP2_TLSEXT_QUIC_TRANSPORT_PARAMETERS_V1) {
        at += 4U + 256U * hello[at + 2] + hello[at + 3];
        assert_true(at + 4 <= len);
    }
    hello[at] = hello[at + 1] = 0xfa;
    return ngtcp2_conn_submit_crypto_data(ref->get_conn(ref), NGTCP2_ENCRYPTION_LEVEL_INITIAL,
                                          hello, len);
}

static void test_hello_without_transport_parameters_is_refused(void **state)
{
    struct echo_world *w = *state;
    struct echo_end end = {0};
    echo_open(&end, w->b, w->a);
    assert_false(list_empty(&w->b->f->sessions));
    gnutls_handshake_set_read_function(newest(w->b)->tls, send_without_params);
    fabric_world_run(&w->w, echo_ended, &end);
    assert_int_equal(end.rc, -ERR_CRYPTO);
    struct fabric_node *c = echo_add(w, (struct fabric_node_opts){.issuer = w->a});
    fabric_world_introduce(w->a, c);
    assert_int_equal(echo_try(c, w->a), 0);
}

static bool has_said_all(void *node)
{
    const struct fabric_node *n = node;
    return !list_empty(&n->f->sessions) &&
           ngtcp2_conn_get_handshake_completed(newest(n)->conn) != 0;
}

/* To the library of who dials, a handshake is over before the other end has read its last word. */
static void test_dialler_that_is_not_let_in_gives_up_soon(void **state)
{
    struct echo_world *w = *state;
    struct fabric_node *c = newcomer(w);
    handshake_thread_hold(w->a->f->handshakes, false);
    fabric_world_run(&w->w, has_said_all, c);
    fabric_kill(w->a->f);
    uint64_t begun_ns = clock_mono_ns();
    assert_int_equal(echo_try(c, w->a), -ERR_UNREACHABLE);
    assert_in_range((clock_mono_ns() - begun_ns) / NS_PER_MS, 0,
                    10000); /* not its 30 s of idleness */
}

/* As after others were sent away, which are to come in the next second. */
static uint64_t make_busy(struct fabric_node *n)
{
    fabric_tick(n->f);
    n->f->cfg.limits.retry_above = 0;
    return n->f->ep.backlog.next_ns = n->f->now_ns + 1000 * NS_PER_MS;
}

static void test_who_cannot_be_served_soon_comes_when_told(void **state)
{
    struct echo_world *w = *state;
    struct fabric_node *c = echo_add(w, (struct fabric_node_opts){.issuer = w->a});
    fabric_world_introduce(w->a, c);
    uint64_t free_ns = make_busy(w->a);
    assert_int_equal(echo_try(c, w->a), -ERR_RATE_LIMITED);
    assert_int_equal(echo_try(c, w->a), 0);
    assert_true(clock_mono_ns() >= free_ns);
    assert_int_equal(w->a->f->counters.sent_away, 1); /* and did not ask meanwhile */
}

/* Authorities keep sessions with each other: without them nobody is served. */
static void test_who_is_kept_in_touch_with_is_not_sent_away(void **state)
{
    struct echo_world *w = *state;
    struct fabric_node *c = echo_add(w, (struct fabric_node_opts){.issuer = w->a});
    fabric_world_introduce(w->a, c);
    struct peer *p = peer_get(w->a->f, &c->id);
    list_add(&w->a->f->kept, &p->kept); /* without its own try, which would come first */
    (void)make_busy(w->a);
    assert_int_equal(echo_try(c, w->a), 0);
    assert_int_equal(w->a->f->counters.sent_away, 0);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, echo_setup, echo_teardown)
    const struct CMUnitTest tests[] = {
        T(test_members_are_served_while_a_newcomer_waits),
        T(test_session_that_ends_leaves_its_step_behind),
        T(test_fabric_closes_with_a_step_under_way),
        T(test_what_waits_for_a_step_is_bounded),
        T(test_hello_without_transport_parameters_is_refused),
        T(test_dialler_that_is_not_let_in_gives_up_soon),
        T(test_who_cannot_be_served_soon_comes_when_told),
        T(test_who_is_kept_in_touch_with_is_not_sent_away),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
