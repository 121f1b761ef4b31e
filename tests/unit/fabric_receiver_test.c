/* Bursts at a socket that has Debian's default buffer. */
#include "lib/fabric_echo.h"
#include "lib/quick_time.h"

#include "base/os/udp.h"
#include "fabric/fabric_impl.h"

#include <poll.h>

#include <setjmp.h>
#include <cmocka.h>

#define SMALL_BURST 50
#define LARGE_BURST 800 /* more than twice the bytes of the buffer */

static struct {
    struct echo_world *w;
    struct fabric *f;
    bool spare;
    int sender;
    uint32_t sent, received, reordered;
} scene;

static bool count_packet(void *data, const struct addr *from, const struct source *src,
                         struct blob packet)
{
    (void)data, (void)from;
    assert_int_equal(src->spare, scene.spare);
    scene.reordered += memcmp(packet.data + 1, &scene.received, sizeof scene.received) != 0;
    scene.received++;
    return false;
}

static int socket_under_test(void)
{
    return scene.spare ? scene.f->ep.spare_fd : scene.f->ep.fd;
}

static void send_packet(uint8_t first_byte)
{
    uint8_t packet[1400] = {first_byte};
    struct addr to = {.len = sizeof to.ss};
    memcpy(packet + 1, &scene.sent, sizeof scene.sent);
    assert_int_equal(os_getsockname(socket_under_test(), &to.ss, &to.len), 0);
    assert_int_equal(
        sendto(scene.sender, packet, sizeof packet, 0, (struct sockaddr *)&to.ss, to.len),
        sizeof packet);
    scene.sent++;
}

static bool all_arrived(void *data)
{
    (void)data;
    return scene.received == scene.sent;
}

/* The node reads nothing until all packets are sent. Returns how many were out of order. */
static uint32_t deliver_burst(unsigned packets)
{
    scene.reordered = 0;
    for (unsigned i = 0; i < packets; i++) {
        send_packet(0x40);
    }
    fabric_world_run(&scene.w->w, all_arrived, NULL);
    return scene.reordered;
}

static bool has_no_group(void *data)
{
    (void)data;
    return scene.f->ep.receivers[scene.spare].group == NULL;
}

static void begin(struct echo_world *w, bool spare)
{
    const int stock = 212992;
    scene.w = w;
    scene.f = w->a->f;
    scene.spare = spare;
    scene.sent = scene.received = 0;
    fabric_node_net(w->a)->seam.receives = count_packet;
    assert_int_equal(setsockopt(socket_under_test(), SOL_SOCKET, SO_RCVBUF, &stock, sizeof stock),
                     0);
    assert_int_equal(deliver_burst(SMALL_BURST), 0);
    assert_false(has_no_group(NULL));
}

static void test_burst_beyond_the_buffer_arrives_whole_and_in_order(void **state)
{
    for (int spare = 0; spare <= 1; spare++) {
        begin(*state, spare != 0);
        assert_int_equal(deliver_burst(LARGE_BURST), 0);
        fabric_world_run(&scene.w->w, has_no_group, NULL);
        assert_int_equal(deliver_burst(SMALL_BURST), 0);
    }
}

static void test_handshakes_keep_their_own_socket_beside_a_group(void **state)
{
    uint8_t byte;
    begin(*state, false);
    for (int i = 0; i < SMALL_BURST; i++) {
        send_packet(0x40);
        send_packet(0xc0);
        assert_int_equal(
            poll(&(struct pollfd){.fd = scene.f->ep.handshake_fd, .events = POLLIN}, 1, -1), 1);
        assert_int_equal(recv(scene.f->ep.handshake_fd, &byte, 1, 0), 1);
        assert_int_equal(byte, 0xc0);
    }
}

/* The kernel starts to stamp arrivals a moment after the first socket of the machine has asked for it. Until then, a
 * packet gets the time at which it is read. */
static void wait_for_timestamps(int fd)
{
    struct udp_incoming m;
    struct timespec sent;
    uint8_t byte = 0;
    const int on = 1;
    struct addr own = {.ss.ss_family = AF_INET, .len = sizeof(struct sockaddr_in)};
    ((struct sockaddr_in *)&own.ss)->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    CHECK(os_bind(fd, &own.ss, own.len) == 0 && os_getsockname(fd, &own.ss, &own.len) == 0);
    CHECK(setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof on) == 0);
    do {
        CHECK(sendto(fd, &byte, 1, 0, (struct sockaddr *)&own.ss, own.len) == 1);
        CHECK(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1) == 1);
        CHECK(clock_gettime(CLOCK_REALTIME, &sent) == 0 &&
              os_udp_receive(fd, &byte, 1, &m, 1) == 1);
    } while (m.arrived_ns >= (uint64_t)sent.tv_sec * 1000000000 + (uint64_t)sent.tv_nsec);
}

#define T(test) cmocka_unit_test_setup_teardown(test, echo_setup, echo_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(test_burst_beyond_the_buffer_arrives_whole_and_in_order),
        T(test_handshakes_keep_their_own_socket_beside_a_group),
    };
    scene.sender = socket(AF_INET, SOCK_DGRAM, 0);
    wait_for_timestamps(scene.sender);
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
