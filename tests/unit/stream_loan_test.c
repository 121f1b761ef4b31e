/* Rare events of a loan. tests/e2e/loan_tests.py covers loans between real processes. */
#include "client/tunnel/lending.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

static int accept_frame(void *data, struct blob frame)
{
    (void)data;
    (void)frame;
    return 0;
}

static void count_bytes(void *data, struct blob frame)
{
    *(size_t *)data += frame.data[0] == 'D' ? frame.len - 9 : 0;
}

static int memory_with(struct loan_state state, size_t size, int seals)
{
    const int fd = memfd_create("test", MFD_ALLOW_SEALING);
    assert_int_equal(pwrite(fd, &state, sizeof state, offsetof(struct loan_memory, states)),
                     sizeof state);
    assert_int_equal(ftruncate(fd, (off_t)size), 0);
    assert_int_equal(fcntl(fd, F_ADD_SEALS, seals), 0);
    return fd;
}

static void test_unusable_descriptors_are_refused_and_closed(void **unused)
{
    const size_t size = sizeof(struct loan_memory);
    const struct loan_state good = {.ring_bytes = DUCT_FIRST};
    const struct loan_state too_long = {.read = DUCT_FIRST + 1, .ring_bytes = DUCT_FIRST};
    const struct loan_state unread = {.sent = 1, .ring_bytes = DUCT_FIRST};
    const struct loan_state no_ring = {0};
    const struct loan_state odd_ring = {.ring_bytes = DUCT_WINDOW - 1};
    const int cases[][2] = {
        {open("/dev/null", O_RDWR), memory_with(good, size, F_SEAL_SHRINK)},
        {socket(AF_INET, SOCK_DGRAM, 0), memory_with(good, size, F_SEAL_SHRINK)},
        {socket(AF_INET, SOCK_STREAM, 0), open("/dev/zero", O_RDWR)},
        {socket(AF_INET, SOCK_STREAM, 0), memory_with(good, size, 0)},
        {socket(AF_INET, SOCK_STREAM, 0), memory_with(good, size / 2, F_SEAL_SHRINK)},
        {socket(AF_INET, SOCK_STREAM, 0), memory_with(good, size, F_SEAL_SHRINK | F_SEAL_WRITE)},
        {socket(AF_INET, SOCK_STREAM, 0), memory_with(too_long, size, F_SEAL_SHRINK)},
        {socket(AF_INET, SOCK_STREAM, 0), memory_with(unread, size, F_SEAL_SHRINK)},
        {socket(AF_INET, SOCK_STREAM, 0), memory_with(no_ring, size, F_SEAL_SHRINK)},
        {socket(AF_INET, SOCK_STREAM, 0), memory_with(odd_ring, size, F_SEAL_SHRINK)},
    };
    const struct loan_config cfg = {.loop = uv_default_loop(), .to_peer = accept_frame};
    (void)unused;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_true(cases[i][0] >= 0 && cases[i][1] >= 0);
        assert_null(loan_borrow(&cfg, cases[i][0], cases[i][1]));
        assert_int_equal(fcntl(cases[i][0], F_GETFD), -1);
        assert_int_equal(fcntl(cases[i][1], F_GETFD), -1);
    }
}

static void test_blocking_socket_and_corrupt_memory_do_not_affect_the_node(void **unused)
{
    static uint8_t frame[DUCT_FRAME_MAX] = {'D'};
    const size_t data_bytes = sizeof frame - 9, frames = 64;
    const int small = 4096;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    const int listener = socket(AF_INET, SOCK_STREAM, 0), lent = socket(AF_INET, SOCK_STREAM, 0);
    size_t returned = 0;
    (void)unused;
    assert_int_equal(bind(listener, (struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &len), 0);
    assert_int_equal(setsockopt(lent, SOL_SOCKET, SO_SNDBUF, &small, sizeof small), 0);
    assert_int_equal(connect(lent, (struct sockaddr *)&at, len), 0);
    const struct loan_state state = {.ring_bytes = DUCT_FIRST, .granted = frames * data_bytes};
    const int fd = memory_with(state, sizeof(struct loan_memory), F_SEAL_SHRINK);
    struct loan_memory *m = mmap(NULL, sizeof *m, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    const struct loan_config cfg = {.loop = uv_default_loop(),
                                    .data = &returned,
                                    .to_peer = accept_frame,
                                    .to_client = count_bytes};
    struct loan *l = loan_borrow(&cfg, dup(lent), fd);
    assert_non_null(l);
    assert_int_equal(fcntl(lent, F_SETFL, 0), 0);
    for (size_t i = 0; i < frames; i++) {
        const uint64_t position = htobe64(i * data_bytes);
        memcpy(frame + 1, &position, sizeof position);
        memset(m, 0xff, offsetof(struct loan_memory, ring));
        assert_true(loan_handle_frame(l, blob_of(frame, sizeof frame)));
    }
    assert_false(loan_handle_frame(l, blob_of(frame, sizeof frame)));
    loan_return(l);
    assert_true(returned > 0);
    assert_int_equal(m->states[m->current].written + returned, frames * data_bytes);
    assert_int_equal(uv_run(cfg.loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(cfg.loop), 0);
    assert_int_equal(munmap(m, sizeof *m), 0);
    close(lent);
    close(listener);
}

static void note_end(void *data, int rc, const char *why)
{
    (void)why;
    *(int *)data = rc;
}

static void test_revocation_during_the_handover_keeps_its_reason(void **unused)
{
    uint8_t bye[DUCT_BYE_MAX];
    uv_loop_t loop;
    uv_tcp_t tcp;
    struct duct duct;
    int rc = 0, fd = -1;
    (void)unused;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_tcp_init_ex(&loop, &tcp, AF_INET), 0);
    duct_init(&duct, &(struct duct_config){
                         .loop = &loop, .data = &rc, .send = accept_frame, .ended = note_end});
    duct_attach(&duct, (uv_stream_t *)&tcp, (uv_stream_t *)&tcp);
    struct lending lending = {.duct = &duct, .memory = loan_lend(&duct, &fd)};
    assert_non_null(lending.memory);
    lending.memory->states[0].written = 5;
    assert_int_equal(lending_received(&lending), 5);
    assert_int_equal(
        lending_receive(&lending, blob_of(bye, duct_put_bye(-ERR_LEASE_ENDED, "revoked", bye))), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(rc, -ERR_LEASE_ENDED);
    assert_int_equal(duct.received + lending_received(&lending), 5);
    assert_int_equal(uv_loop_close(&loop), 0);
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unusable_descriptors_are_refused_and_closed),
        cmocka_unit_test(test_blocking_socket_and_corrupt_memory_do_not_affect_the_node),
        cmocka_unit_test(test_revocation_during_the_handover_keeps_its_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
