/* Networks behind a node: what its loop does while rap-net, which makes the tunnel, is slow. */
#include "agent/vpn/vpn.h"
#include "agent/vpn/peer.h"
#include "agent/vpn/refusal.h"

#include "base/clock.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
/* after the four above */
#include <cmocka.h>

static const struct uuid node = {{1}};

static int nobody(void *data, struct blob ask, vpns_answered cb, void *cb_data)
{
    (void)data;
    (void)ask;
    (void)cb;
    (void)cb_data;
    return -ERR_NO_QUORUM;
}

/* The configuration of a node that leads to one network, alone. */
static void put_config(struct buf *vpns, struct config *ret)
{
    struct buf nodes, one;
    struct mp_writer w;
    buf_init(&nodes, 64);
    buf_init(&one, 512);
    mp_writer_init(&w, &nodes);
    mp_put_uuid(&w, &node);
    msg_encode(&config_vpn_desc,
               &(struct config_vpn){.vpn_id = {{2}},
                                    .name = blob_str("office"),
                                    .network = blob_str("10.20.0.0/16"),
                                    .nodes = {.raw = buf_blob(&nodes), .count = 1},
                                    .owner_node_id = node,
                                    .token = 1},
               &one);
    mp_writer_init(&w, vpns);
    mp_put_bin(&w, buf_blob(&one));
    *ret = (struct config){.body.vpns = {.raw = buf_blob(vpns), .count = 1}};
    buf_fini(&nodes);
    buf_fini(&one);
}

static void on_closed(void *data)
{
    *(bool *)data = true;
}

static void test_loop_goes_on_while_rap_net_is_slow(void **state)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct config cfg;
    struct buf vpns;
    uv_loop_t loop;
    bool closed = false;
    (void)state;
    (void)snprintf(at.sun_path, sizeof at.sun_path, "/tmp/rap_vpn_test.%d", (int)getpid());
    int slow = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(slow, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(slow, 1), 0);
    assert_int_equal(setenv("RAP_NET_SOCKET", at.sun_path, 1), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    buf_init(&vpns, 1024);
    put_config(&vpns, &cfg);

    struct vpns *v = vpns_open(
        &(struct vpns_config){.loop = &loop, .node_id = node, .ask = nobody});
    uint64_t began_ms = clock_mono_ms(), longest_ms = 0;
    vpns_configure(v, &cfg, true);
    struct pollfd dialled = {.fd = slow, .events = POLLIN};
    while (clock_mono_ms() - began_ms < 500 || poll(&dialled, 1, 0) == 0) {
        assert_true(clock_mono_ms() - began_ms < 60000);
        uint64_t turn_ms = clock_mono_ms();
        (void)uv_run(&loop, UV_RUN_ONCE);
        turn_ms = clock_mono_ms() - turn_ms;
        longest_ms = turn_ms > longest_ms ? turn_ms : longest_ms;
    }
    assert_true(longest_ms < 2000);
    int asked = accept4(slow, NULL, NULL, SOCK_CLOEXEC);
    char text[16] = "";
    assert_int_equal(recv(asked, text, sizeof text, MSG_DONTWAIT), 4);
    assert_string_equal(text, "lead");

    vpns_close(v, on_closed, &closed);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(closed);
    assert_int_equal(recv(asked, text, sizeof text, MSG_DONTWAIT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    buf_fini(&vpns);
    (void)close(asked);
    (void)close(slow);
    (void)unlink(at.sun_path);
}

#define KEY_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaQ="
#define KEY_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbQ="
#define PEER "[Interface]; Address = 10.50.0.2/32; [Peer]; PublicKey = P; Endpoint = 192.0.2.1:5; "

static void test_keys_come_to_what_is_known_of_a_peer(void **state)
{
    static const struct {
        const char *peer, *keys, *made; /* made NULL: refused */
    } cases[] = {
        {PEER, KEY_A,
         "peer 10.50.0.0/16 10.50.0.2/32\n[Interface]\nPrivateKey = " KEY_A
         "\n[Peer]\nPublicKey = P\nEndpoint = 192.0.2.1:5\n"},
        {PEER, KEY_A "\n" KEY_B,
         "peer 10.50.0.0/16 10.50.0.2/32\n[Interface]\nPrivateKey = " KEY_A
         "\n[Peer]\nPresharedKey = " KEY_B "\nPublicKey = P\nEndpoint = 192.0.2.1:5\n"},
        {PEER, KEY_A "\n\n",
         "peer 10.50.0.0/16 10.50.0.2/32\n[Interface]\nPrivateKey = " KEY_A
         "\n[Peer]\nPublicKey = P\nEndpoint = 192.0.2.1:5\n"},
        /* as it was copied out of the partner's file, or all of it */
        {PEER,
         "[Interface]\nAddress = 10.50.0.2/32\nPrivateKey = " KEY_A
         " \n# for you\n[Peer]\nPublicKey = P\nPresharedKey=" KEY_B,
         "peer 10.50.0.0/16 10.50.0.2/32\n[Interface]\nPrivateKey = " KEY_A
         "\n[Peer]\nPresharedKey = " KEY_B "\nPublicKey = P\nEndpoint = 192.0.2.1:5\n"},
        {PEER, "PrivateKey = " KEY_A " # of the office\n# PresharedKey = " KEY_B,
         "peer 10.50.0.0/16 10.50.0.2/32\n[Interface]\nPrivateKey = " KEY_A
         "\n[Peer]\nPublicKey = P\nEndpoint = 192.0.2.1:5\n"},
        {PEER, "PrivateKey = secret", NULL},
        {PEER, "PublicKey = " KEY_A, NULL},
        {PEER, KEY_A "\n" KEY_B "\n" KEY_B, NULL},
        {PEER, "secret", NULL},
        {PEER, KEY_A "\nsecret", NULL},
        {PEER, "a key of 44 letters where somebody mistyped*", NULL}, /* `wg` would say it */
        {PEER,
         KEY_A "\n"
               "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa=",
         NULL},
        {PEER, "", NULL},
        {"[Peer]; PublicKey = P", KEY_A, NULL},
        {"", KEY_A, NULL},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct buf made;
        buf_init(&made, 4096);
        int rc = vpn_peer_compose(cases[i].peer, "10.50.0.0/16", blob_str(cases[i].keys), &made,
                                  &em);
        assert_int_equal(rc, cases[i].made == NULL ? -ERR_MALFORMED : 0);
        if (cases[i].made != NULL) {
            assert_string_equal(buf_cstr(&made), cases[i].made);
        }
        buf_fini(&made);
    }
}

/* From 198.18.0.9 to 10.20.7.9; returns the length of the answer. */
static size_t refused(uint8_t protocol, uint8_t fragment, const char *rest, size_t len,
                      uint8_t ret[REFUSAL_MAX])
{
    uint8_t packet[PACKETS_VNET + 60] = {[PACKETS_VNET] = 0x45,
                                         0,
                                         0,
                                         0,
                                         0,
                                         0,
                                         0,
                                         fragment,
                                         64,
                                         protocol,
                                         0,
                                         0,
                                         198,
                                         18,
                                         0,
                                         9,
                                         10,
                                         20,
                                         7,
                                         9};
    memcpy(packet + PACKETS_VNET + 20, rest, len);
    return refusal_for_sender(blob_of(packet, PACKETS_VNET + 20 + len), ret);
}

/* Ports 1 and 2, sequence 0x0a0b0c0d, acknowledgement 0x01020304. */
#define TCP(flags) "\0\1\0\2\x0a\x0b\x0c\x0d\1\2\3\4\x50" flags "\0\0\0\0\0\0"

static void test_refusal_fits_what_was_sent_and_errors_get_none(void **state)
{
    uint8_t out[REFUSAL_MAX];
    const uint8_t *behind = out + PACKETS_VNET + 20;
    uint32_t from, to;
    (void)state;
    assert_int_equal(refused(6, 0, TCP("\x02"), 20, out), PACKETS_VNET + 40);
    assert_memory_equal(behind, "\0\2\0\1\0\0\0\0\x0a\x0b\x0c\x0e\x50\x14", 14);
    assert_int_equal(refused(6, 0, TCP("\x18") "data", 24, out), PACKETS_VNET + 40);
    assert_memory_equal(behind, "\0\2\0\1\1\2\3\4\0\0\0\0\x50\x04", 14);
    const struct blob error = blob_of(out, refused(1, 0, "\x08\0\0\0\0\0\0\0", 8, out));
    assert_true(ipv4_ends(error, &from, &to) && from == 0x0a140709 && to == 0xc6120009);
    assert_true(ipv4_returned(error, &to) && to == 0x0a140709);
    assert_int_equal(refused(6, 0, TCP("\x04"), 20, out), 0);
    assert_int_equal(refused(6, 0, TCP("\x02"), 19, out), 0);
    assert_int_equal(refused(1, 0, "\x03\x03\0\0\0\0\0\0", 8, out), 0);
    assert_int_equal(refused(17, 1, "fragment", 8, out), 0);
}

static bool opens_connection(uint8_t protocol, const char *rest, size_t len)
{
    uint8_t packet[PACKETS_VNET + 40] = {[PACKETS_VNET] = 0x45, [PACKETS_VNET + 9] = protocol};
    memcpy(packet + PACKETS_VNET + 20, rest, len);
    return ipv4_opens_connection(blob_of(packet, PACKETS_VNET + 20 + len));
}

static void test_only_a_bare_syn_opens_a_connection(void **state)
{
    (void)state;
    assert_true(opens_connection(6, TCP("\x02"), 20));
    assert_true(opens_connection(6, TCP("\xc2"), 20)); /* with ECN */
    assert_true(opens_connection(6, TCP("\x10"), 8));  /* the flags are in the next fragment */
    assert_false(opens_connection(6, TCP("\x12"), 20));
    assert_false(opens_connection(6, TCP("\x04"), 20));
    assert_false(opens_connection(17, TCP("\x02"), 20));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_bare_syn_opens_a_connection),
        cmocka_unit_test(test_keys_come_to_what_is_known_of_a_peer),
        cmocka_unit_test(test_refusal_fits_what_was_sent_and_errors_get_none),
        cmocka_unit_test(test_loop_goes_on_while_rap_net_is_slow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
