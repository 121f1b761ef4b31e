/* Requests to the network helper, which the test plays on a socket pair. */
#include "vpn/net_helper.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static int helper_end = -1;

/* Replies only after the request has arrived, and only after a further signal has interrupted the wait. */
static void on_alarm(int number)
{
    static volatile sig_atomic_t asked;
    char request[16];
    (void)number;
    if (asked && send(helper_end, "ok rap0", 7, MSG_NOSIGNAL) != 7) {
        abort(); /* The request would wait forever, and a signal handler cannot use an assertion. */
    }
    asked = recv(helper_end, request, sizeof request, MSG_DONTWAIT) > 0;
}

/* The kernel never restarts a call on a socket with a timeout, even with SA_RESTART. */
static void test_request_survives_an_interrupted_wait(void **state)
{
    const struct sigaction action = {.sa_handler = on_alarm, .sa_flags = SA_RESTART};
    const struct itimerval often = {{.tv_usec = 10000}, {.tv_usec = 10000}}, never = {{0}, {0}};
    const struct timeval timeout = {.tv_sec = 60};
    struct errmsg em;
    char reply[16] = "";
    int ends[2];
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    helper_end = ends[1];
    assert_int_equal(setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout), 0);
    assert_int_equal(sigaction(SIGALRM, &action, NULL), 0);
    assert_int_equal(setitimer(ITIMER_REAL, &often, NULL), 0);
    const int rc = net_helper_ask(ends[0], "device", NULL, reply, sizeof reply, &em);
    assert_int_equal(setitimer(ITIMER_REAL, &never, NULL), 0);
    assert_int_equal(rc, 0);
    assert_string_equal(reply, "rap0");
    close(ends[0]);
    close(ends[1]);
}

static void test_slow_helper_is_not_reported_as_exited(void **state)
{
    const struct timeval timeout = {.tv_usec = 1000};
    struct errmsg slow = ERRMSG_INIT, exited = ERRMSG_INIT;
    char reply[16];
    int ends[2];
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    assert_int_equal(setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout), 0);
    assert_int_equal(net_helper_ask(ends[0], "device", NULL, reply, sizeof reply, &slow),
                     -ERR_UNREACHABLE);
    assert_non_null(strstr(slow.text, "did not respond in time"));

    assert_int_equal(shutdown(ends[1], SHUT_WR), 0);
    assert_int_equal(net_helper_ask(ends[0], "device", NULL, reply, sizeof reply, &exited),
                     -ERR_UNREACHABLE);
    assert_non_null(strstr(exited.text, "exited"));
    close(ends[0]);
    close(ends[1]);
}

static void test_unsupported_request_names_the_versions(void **state)
{
    static const char refusal[] = "rap-net received an invalid or unsupported request";
    char text[256];
    int ends[2];
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    assert_int_equal(send(ends[1], refusal, strlen(refusal), 0), strlen(refusal));
    assert_int_equal(net_helper_heard(ends[0], text, sizeof text), 1);
    assert_non_null(strstr(text, "check that rap-net has the same version"));
    close(ends[0]);
    close(ends[1]);
}

static void on_interrupt(int number)
{
    (void)number;
}

static void test_interrupt_ends_the_wait_for_a_stalled_helper(void **state)
{
    const struct timeval timeout = {.tv_sec = 86400};
    sigset_t interrupt;
    char reply[16];
    int ends[2];
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    assert_int_equal(setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout), 0);
    assert_int_equal(sigaction(SIGINT, &(struct sigaction){.sa_handler = on_interrupt}, NULL), 0);
    (void)sigemptyset(&interrupt);
    (void)sigaddset(&interrupt, SIGINT);
    assert_int_equal(pthread_sigmask(SIG_BLOCK, &interrupt, NULL), 0);
    assert_int_equal(raise(SIGINT), 0); /* It stays pending until the wait begins. */
    assert_int_equal(net_helper_ask(ends[0], "device", NULL, reply, sizeof reply, &ERRMSG_INIT),
                     -ERR_UNREACHABLE);
    close(ends[0]);
    close(ends[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_request_survives_an_interrupted_wait),
        cmocka_unit_test(test_slow_helper_is_not_reported_as_exited),
        cmocka_unit_test(test_unsupported_request_names_the_versions),
        cmocka_unit_test(test_interrupt_ends_the_wait_for_a_stalled_helper),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
