/* What is left to somebody who runs code in a worker: tried from inside. */
#include "desktop_worker/confine.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sched.h>
#include <seccomp.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* Each try in a process of its own, for the kernel may end it. True: it had what it wanted. */
static bool has(bool (*get)(void))
{
    pid_t pid = fork();
    if (pid == 0) {
        const struct sigaction quiet = {.sa_handler = SIG_DFL};
        (void)sigaction(SIGSYS, &quiet, NULL);
        (void)confine();
        _exit(get() ? 42 : 0);
    }
    int status = 0;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) && WEXITSTATUS(status) == 42;
}

static bool a_file(void)
{
    return open("/etc/passwd", O_RDONLY) >= 0 || open("/", O_RDONLY | O_DIRECTORY) >= 0;
}

static bool a_new_file(void)
{
    return open("/tmp/of-a-worker", O_WRONLY | O_CREAT, 0600) >= 0;
}

/* This test's own port, which others reach. */
static struct sockaddr_in port = {.sin_family = AF_INET};

static bool a_connection(void)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    return fd >= 0 && connect(fd, (const struct sockaddr *)&port, sizeof port) == 0;
}

static bool another_process(void)
{
    return kill(getppid(), 0) == 0 || syscall(SYS_tgkill, getppid(), getppid(), 0) == 0;
}

static bool a_program(void)
{
    char *const args[] = {(char *)(uintptr_t)"true", NULL};
    return execv("/bin/true", args) == 0 || errno == 0;
}

static bool memory(void)
{
    return mmap(NULL, 1u << 20, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) !=
           MAP_FAILED;
}

static void test_a_worker_has_memory_and_no_file_network_or_other_process(void **state)
{
    (void)state;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t len = sizeof port;
    port.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(bind(listener, (const struct sockaddr *)&port, sizeof port), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&port, &len), 0);
    assert_true(a_file() && a_connection() && another_process());
    assert_true(has(memory));
    assert_false(has(a_file));
    assert_false(has(a_new_file));
    assert_false(has(a_connection));
    assert_false(has(another_process));
    assert_false(has(a_program));
    close(listener);
}

/* A socket of the node's network namespace that is not connected, as after a reset by the server. */
static int inherited;

static bool fast_open_by_sendto(void)
{
    return sendto(inherited, "x", 1, MSG_FASTOPEN | MSG_NOSIGNAL, (const struct sockaddr *)&port,
                  sizeof port) == 1 ||
           errno != EACCES;
}

static bool fast_open_by_sendmsg(void)
{
    char byte = 'x';
    struct iovec part = {.iov_base = &byte, .iov_len = 1};
    const struct msghdr m = {
        .msg_name = &port, .msg_namelen = sizeof port, .msg_iov = &part, .msg_iovlen = 1};
    return sendmsg(inherited, &m, MSG_FASTOPEN | MSG_NOSIGNAL) == 1 || errno != EACCES;
}

static bool executable_memory(void)
{
    void *page = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return mprotect(page, 4096, PROT_READ | PROT_EXEC) == 0 ||
           mmap(NULL, 4096, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) != MAP_FAILED;
}

static bool signals_to_the_parent(void)
{
    return fcntl(inherited, F_SETOWN, getppid()) == 0;
}

static bool an_unlisted_socket_option(void)
{
    return setsockopt(inherited, IPPROTO_IP, IP_TTL, &(int){9}, sizeof(int)) == 0;
}

static bool a_child_process(void)
{
    return fork() >= 0;
}

static void *do_nothing(void *data)
{
    return data;
}

static bool what_a_decoder_needs(void)
{
    pthread_t thread;
    return setsockopt(inherited, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0 &&
           fcntl(inherited, F_SETFL, O_NONBLOCK) == 0 &&
           send(inherited, "x", 1, MSG_NOSIGNAL) < 0 && errno == EPIPE &&
           pthread_create(&thread, NULL, do_nothing, NULL) == 0 && pthread_join(thread, NULL) == 0;
}

static void test_arguments_of_allowed_system_calls_are_filtered(void **state)
{
    (void)state;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t len = sizeof port;
    port = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    assert_int_equal(bind(listener, (const struct sockaddr *)&port, sizeof port), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&port, &len), 0);
    inherited = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(has(what_a_decoder_needs));
    assert_false(has(fast_open_by_sendto));
    assert_false(has(fast_open_by_sendmsg));
    assert_false(has(executable_memory));
    assert_false(has(signals_to_the_parent));
    assert_false(has(an_unlisted_socket_option));
    assert_false(has(a_child_process));
    close(inherited);
    close(listener);
}

enum isolation { ISOLATED, NOT_ISOLATED, CANNOT_TEST };

/* Confines a child as under the systemd unit: it already has a network namespace, and cannot create another. */
static int isolation_beside_a_tunnel(short flags)
{
    const pid_t pid = fork();
    if (pid == 0) {
        struct ifreq device = {.ifr_name = "tunnel0", .ifr_flags = IFF_TUN};
        scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
        if (unshare(CLONE_NEWNET) != 0 ||
            ioctl(open("/dev/net/tun", O_RDWR), TUNSETIFF, &device) != 0) {
            _exit(CANNOT_TEST);
        }
        device.ifr_flags = flags;
        CHECK(ioctl(socket(AF_INET, SOCK_DGRAM, 0), SIOCSIFFLAGS, &device) == 0);
        CHECK(seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), SCMP_SYS(unshare), 0) == 0);
        CHECK(seccomp_load(filter) == 0);
        _exit((confine() & CONFINE_NETWORK) != 0 ? ISOLATED : NOT_ISOLATED);
    }
    int status = 0;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void test_a_tunnel_device_counts_as_a_network_only_when_it_is_up(void **state)
{
    (void)state;
    const int down = isolation_beside_a_tunnel(0);
    if (down == CANNOT_TEST) {
        skip(); /* creating the device requires root */
    }
    assert_int_equal(down, ISOLATED);
    assert_int_equal(isolation_beside_a_tunnel(IFF_UP), NOT_ISOLATED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_arguments_of_allowed_system_calls_are_filtered),
        cmocka_unit_test(test_a_tunnel_device_counts_as_a_network_only_when_it_is_up),
        cmocka_unit_test(test_a_worker_has_memory_and_no_file_network_or_other_process)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
