/* `rap` with an HTTPS process that is compromised after it has entered its sandbox (separation_tests.py). It accepts one plain
 * connection on the API's port, and answers each line with a line. */
#include "admin/server/server.h"
#include "base/text.h"
#include "base/thread.h"
#include "node/front_process/brokered.h"
#include "wire/messages/access_msg.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#define LINE_MAX_BYTES 8192

static bool is_front;
static int test = -1;

static void *idle(void *lock)
{
    CHECK(pthread_mutex_lock(lock) == 0); /* The main thread never unlocks it. */
    return NULL;
}

__attribute__((constructor)) static void note_role(int argc, char **argv)
{
    is_front = argc == 2 && strcmp(argv[1], FRONT_COMMAND) == 0;
    if (is_front) {
        static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
        CHECK(pthread_mutex_lock(&lock) == 0);
        (void)thread_start(idle, &lock); /* as an allocator in /etc/ld.so.preload may do */
    }
}

static void wait_for(int fd)
{
    CHECK(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1) == 1);
}

static void receive(void *bytes, size_t len, int *ret_fd)
{
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof *ret_fd)];
    struct iovec part = {bytes, len};
    struct msghdr m = {.msg_iov = &part,
                       .msg_iovlen = 1,
                       .msg_control = control,
                       .msg_controllen = sizeof control};
    if (recvmsg(FRONT_CHANNEL_FD, &m, MSG_WAITALL) != (ssize_t)len) {
        _exit(0);
    }
    if (CMSG_FIRSTHDR(&m) != NULL) {
        memcpy(ret_fd, CMSG_DATA(CMSG_FIRSTHDR(&m)), sizeof *ret_fd);
    }
}

/* Skips the daemon's other orders. */
static struct front_msg await_order(enum front_order verb, int *ret_fd)
{
    static uint8_t frame[1 << 16];
    struct front_msg m = {.verb = 0};
    while (m.verb != verb) {
        uint32_t len;
        receive(&len, sizeof len, ret_fd);
        CHECK(be32toh(len) <= sizeof frame);
        receive(frame, be32toh(len), ret_fd);
        CHECK(msg_decode(&front_msg_desc, MSG_STRICT, blob_of(frame, be32toh(len)), &m) == 0);
    }
    return m;
}

static void send_message(struct front_msg request, int fd)
{
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof fd)] = {0};
    AUTO_BUF(frame, FRONT_REQUEST_MAX);
    msg_encode(&front_msg_desc, &request, &frame);
    uint32_t len = htobe32((uint32_t)frame.len);
    struct iovec parts[] = {{&len, sizeof len}, {frame.data, frame.len}};
    struct msghdr m = {.msg_iov = parts, .msg_iovlen = ARRAY_SIZE(parts)};
    if (fd >= 0) {
        m.msg_control = control;
        m.msg_controllen = sizeof control;
        *(struct cmsghdr *)control = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(sizeof fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA((struct cmsghdr *)control), &fd, sizeof fd);
    }
    CHECK(sendmsg(FRONT_CHANNEL_FD, &m, 0) > 0);
}

static void send_request(struct front_msg request, int fd)
{
    request.has_descriptor = fd >= 0;
    send_message(request, fd);
}

static struct blob decode_word(char *word)
{
    const size_t len = strlen(word) / 2;
    uint8_t *bytes = xmalloc(len);
    CHECK(len == 0 || hex_decode(word, bytes, len) == 0);
    memcpy(word, bytes, len);
    free(bytes);
    return blob_of(word, len);
}

static const char *outcome(int result)
{
    return result >= 0 ? "ok" : err_slug(result);
}

/* dprintf would need lseek. */
static void say(char *text)
{
    CHECK(write(test, text, strlen(text)) > 0);
    free(text);
}

static void report(const char *name, long result)
{
    say(xasprintf("%s=%s ", name, result >= 0 ? "ok" : strerrorname_np(errno)));
}

/* Each call would succeed, or fail with another error, outside the sandbox. */
static void try_system_calls(const char *key, const char *socket_path, pid_t daemon)
{
    static const char *const argv[] = {"true", NULL};
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct stat st;
    int pair[2];
    text_copy(at.sun_path, sizeof at.sun_path, blob_str(socket_path));
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
    report("open", open(key, O_RDONLY));
    report("stat", stat(key, &st));
    report("unlink", unlink(socket_path));
    report("unix_socket", socket(AF_UNIX, SOCK_STREAM, 0));
    report("inet_socket", socket(AF_INET, SOCK_DGRAM, 0));
    report("connect", connect(pair[0], (struct sockaddr *)&at, sizeof at));
    report("fast_open", sendto(test, "", 0, MSG_FASTOPEN, NULL, 0));
    report("kill", kill(daemon, 0));
    report("tgkill", tgkill(daemon, daemon, 0));
    report("pidfd", syscall(SYS_pidfd_open, daemon, 0));
    report("signal_by_io", fcntl(pair[0], F_SETOWN, daemon));
    report("limits", syscall(SYS_prlimit64, daemon, 0, NULL, NULL));
    report("ptrace", ptrace(PTRACE_PEEKDATA, daemon, NULL, NULL));
    report("datagram_pair", socketpair(AF_UNIX, SOCK_DGRAM, 0, pair));
    report("new_code",
           mmap(NULL, 4096, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED ? -1 : 0);
    report("execve", syscall(SYS_execve, "/nonexistent", argv, NULL));
}

static int call(const char *method, struct blob person)
{
    int fd = -1;
    AUTO_BUF(body, FRONT_REQUEST_MAX);
    msg_encode(
        &front_call_desc,
        &(struct front_call){.method = blob_str(method), .person = person, .timeout_ms = 10000},
        &body);
    send_request((struct front_msg){.verb = FRONT_CALL, .id = 1, .body = buf_blob(&body)}, -1);
    return err_from_wire(await_order(FRONT_ANSWER, &fd).error);
}

/* A terminal begins with a greeting. */
static int start_terminal(uint64_t ticket)
{
    int pair[2];
    char greeting;
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
    send_request(
        (struct front_msg){.verb = FRONT_TERMINAL, .id = ticket, .text = blob_str("192.0.2.9:1")},
        pair[1]);
    close(pair[1]);
    const int rc = read(pair[0], &greeting, 1) == 1 ? 0 : -ERR_CLOSED;
    close(pair[0]);
    return rc;
}

static int lease_as_node(struct blob ask)
{
    struct access_answer answer;
    uint8_t bytes[1024];
    AUTO_BUF(frame, sizeof bytes);
    msg_encode(&access_request_desc,
               &(struct access_request){.verb = ACCESS_LEASE, .ask = ask, .as_node = true}, &frame);
    uint32_t len = htobe32((uint32_t)frame.len);
    const int node = brokered_node();
    CHECK(writev(node, (struct iovec[]){{&len, sizeof len}, {frame.data, frame.len}}, 2) > 0);
    wait_for(node);
    const ssize_t received = read(node, bytes, sizeof bytes) - (ssize_t)sizeof len;
    CHECK(received > 0 && msg_decode(&access_answer_desc, MSG_LENIENT,
                                     blob_of(bytes + sizeof len, (size_t)received), &answer) == 0);
    return err_from_wire(answer.error);
}

/* Leaves the broker much work and the channel many unread answers, and keeps the channel open beyond this process's death. */
static void clog_the_daemon(void)
{
    static const uint8_t ask_for_cas[] = {0, 0, 0, 3, 0x81, 1, BROKER_CAS};
    static uint8_t requests[5000][sizeof ask_for_cas];
    AUTO_BUF(body, FRONT_REQUEST_MAX);
    msg_encode(&front_call_desc, &(struct front_call){.method = blob_str("refused")}, &body);
    send_message((struct front_msg){.verb = FRONT_PONG}, FRONT_CHANNEL_FD);
    for (size_t i = 0; i < ARRAY_SIZE(requests); i++) {
        send_request((struct front_msg){.verb = FRONT_CALL, .body = buf_blob(&body)}, -1);
        memcpy(requests[i], ask_for_cas, sizeof ask_for_cas);
    }
    CHECK(shutdown(FRONT_BROKER_FD, SHUT_RD) == 0 &&
          write(FRONT_BROKER_FD, requests, sizeof requests) > 0);
}

static int obey(const char *verb, char *first, char *second, const char *third)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct offered_file file;
    AUTO_BUF(content, 1 << 16);
    if (strcmp(verb, "system") == 0) {
        try_system_calls(first, second, (pid_t)strtol(third, NULL, 10));
        return 0;
    }
    if (strcmp(verb, "sign") == 0) {
        return brokered_sign(NULL, (struct https_transcript){decode_word(first), 32}, signature);
    }
    if (strcmp(verb, "call") == 0) {
        return call(first, decode_word(second));
    }
    if (strcmp(verb, "terminal") == 0) {
        return start_terminal(strtoull(first, NULL, 10));
    }
    if (strcmp(verb, "as-node") == 0) {
        return lease_as_node(decode_word(first));
    }
    if (strcmp(verb, "challenge") == 0) {
        return brokered_challenge(blob_str(first), &content);
    }
    if (strcmp(verb, "download") == 0) {
        return brokered_offers.open(NULL, blob_str(first), &file);
    }
    if (strcmp(verb, "clog") == 0) {
        clog_the_daemon();
    }
    send_request((struct front_msg){.verb = 99}, -1);
    return 0;
}

static _Noreturn void serve_test(void)
{
    static char line[LINE_MAX_BYTES];
    int listener = -1;
    CHECK(fcntl(FRONT_CHANNEL_FD, F_SETFL, 0) == 0);
    (void)await_order(FRONT_LISTENER, &listener);
    send_request((struct front_msg){.verb = FRONT_PONG}, -1);
    wait_for(listener);
    test = accept4(listener, NULL, NULL, 0);
    for (size_t len = 0; len < sizeof line && read(test, line + len, 1) == 1;) {
        if (line[len++] == '\n') {
            char *rest = line, *words[4];
            line[len - 1] = '\0';
            for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
                words[i] = strsep(&rest, " ");
            }
            say(xasprintf("%s\n", outcome(obey(words[0], words[1], words[2], words[3]))));
            len = 0;
        }
    }
    _exit(0);
}

void __real_http_run(struct http *h);
void __wrap_http_run(struct http *h);
void __wrap_http_run(struct http *h)
{
    if (is_front) {
        serve_test();
    }
    __real_http_run(h);
}
