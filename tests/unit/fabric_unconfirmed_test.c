/* A dialler has verified its peer, but has not received the HANDSHAKE_DONE frame that confirms the handshake. The
 * peer's session is already up. Packet loss or a hostile peer can prolong this state. */
#include "lib/fabric_echo.h"
#include "lib/quick_time.h"

#include "fabric/fabric_impl.h"

#include <setjmp.h>
#include <cmocka.h>

static bool has_been_up(void *data)
{
    const struct fabric_node *n = data;
    return n->ups > 0;
}

static bool is_after_handshake(void *data, const struct addr *from)
{
    (void)from;
    return has_been_up(data);
}

/* Node b dials the authority a, and the first confirmation is lost. */
static void dial_and_lose_confirmation(struct echo_world *w, struct echo_end *e)
{
    struct fabric_net *net = fabric_node_net(w->b);
    net->cut = is_after_handshake;
    net->cut_data = w->a;
    echo_open(e, w->b, w->a);
    fabric_world_run(&w->w, has_been_up, w->a);
    fabric_world_spin(&w->w, 2);
    assert_false(has_been_up(w->b));
    net->cut = NULL;
}

static void expect_echo(struct echo_world *w, struct echo_end *e)
{
    fabric_world_run(&w->w, echo_ended, e);
    assert_false(e->closed);
    fabric_stream_close(e->s);
}

static void test_early_stream_reaches_its_service_with_a_known_peer(void **state)
{
    struct echo_world *w = *state;
    struct echo_end dialled;
    struct echo_end early;
    dial_and_lose_confirmation(w, &dialled);
    echo_open(&early, w->a, w->b);
    expect_echo(w, &early);
    expect_echo(w, &dialled);
    assert_int_equal(w->accepted_count, 2);
    assert_true(w->accepted[0].peer.authenticated && w->accepted[1].peer.authenticated);
}

static void note_caller(void *data, struct fabric_request *rq, struct blob body)
{
    struct uuid *caller = data;
    *caller = fabric_request_peer(rq)->identity.node_id;
    fabric_answer(rq, 0, body);
}

static void note_answer(struct fabric_call *call, int rc, struct blob body)
{
    bool *answered = call->data;
    (void)body;
    assert_int_equal(rc, 0);
    *answered = true;
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

static void test_early_call_is_answered(void **state)
{
    struct echo_world *w = *state;
    struct echo_end dialled;
    struct uuid caller = UUID_NIL;
    bool answered = false;
    struct fabric_call call = {.data = &answered};
    fabric_serve(w->b->f,
                 &(struct fabric_service){.name = "note", .data = &caller, .request = note_caller});
    dial_and_lose_confirmation(w, &dialled);
    assert_int_equal(
        fabric_call_start(w->a->f, &call, &w->b->id, "note", blob_str("early"), 60000, note_answer),
        0);
    fabric_world_run(&w->w, is_set, &answered);
    assert_true(uuid_equal(&caller, &w->a->id));
    expect_echo(w, &dialled);
}

static void count_early_datagram(void *data, const struct fabric_peer *from, struct blob payload)
{
    struct fabric_node *n = data;
    unsigned *early = n->data;
    (void)from;
    (void)payload;
    *early += !has_been_up(n);
}

static void test_early_datagram_is_not_delivered(void **state)
{
    struct echo_world *w = *state;
    struct echo_end dialled;
    unsigned early = 0;
    w->b->data = &early;
    fabric_on_datagram(w->b->f, count_early_datagram, w->b);
    dial_and_lose_confirmation(w, &dialled);
    assert_int_equal(fabric_datagram_send(w->a->f, &w->b->id, blob_str("early")), 0);
    expect_echo(w, &dialled);
    assert_int_equal(early, 0);
}

static void test_authority_that_is_retired_meanwhile_gets_no_session(void **state)
{
    struct echo_world *w = *state;
    struct echo_end dialled;
    struct pki_cert issuer;
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(pki_cert_parse(buf_blob(&w->a->issuer_der), &issuer, &em), 0);
    dial_and_lose_confirmation(w, &dialled);
    pki_trust_retire(w->b->trust, issuer.fingerprint);
    (void)fabric_recheck(w->b->f);
    fabric_world_run(&w->w, echo_ended, &dialled);
    assert_true(dialled.closed);
    assert_false(has_been_up(w->b));
}

static void test_unrelated_change_of_trust_does_not_end_the_session(void **state)
{
    struct echo_world *w = *state;
    struct echo_end dialled;
    dial_and_lose_confirmation(w, &dialled);
    (void)fabric_recheck(w->b->f);
    expect_echo(w, &dialled);
    assert_int_equal(w->a->ups, 1);
}

/* Delivers a packet that keeps the peer from counting as silent, but confirms nothing. */
static bool dial_has_failed_despite_packets(void *data)
{
    static const uint8_t packet[64] = {0x40};
    struct echo_world *w = data;
    struct fabric *f = w->b->f;
    if (f->counters.handshakes_failed > 0) {
        return true;
    }
    struct session *ss = container_of(f->sessions.next, struct session, link);
    fabric_tick(f);
    session_read(ss, &w->a->addr, &ss->src, blob_of(packet, sizeof packet));
    return false;
}

static void test_peer_cannot_withhold_its_confirmation_indefinitely(void **state)
{
    struct echo_world *w = *state;
    struct echo_end dialled;
    dial_and_lose_confirmation(w, &dialled);
    w->b->net.cut = is_after_handshake;
    fabric_world_run(&w->w, dial_has_failed_despite_packets, w);
    assert_false(has_been_up(w->b));
    fabric_stream_close(dialled.s);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, echo_setup, echo_teardown)
    const struct CMUnitTest tests[] = {
        T(test_early_stream_reaches_its_service_with_a_known_peer),
        T(test_early_call_is_answered),
        T(test_early_datagram_is_not_delivered),
        T(test_authority_that_is_retired_meanwhile_gets_no_session),
        T(test_unrelated_change_of_trust_does_not_end_the_session),
        T(test_peer_cannot_withhold_its_confirmation_indefinitely),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
