/* Peers take the place of `rap ssh` and `rap connect`, so no program is started. */
#include "fuzz/terminal/session.h"

#include "admin/server/terminal/recorder.h"
#include "admin/server/terminal/shell_keep.h"
#include "base/file.h"
#include "base/os/files.h"
#include "base/text.h"
#include "fuzz/support/web/network.h"
#include "wire/messages/recording_gap.h"
#include "wire/messages/recording_msg.h"

#include <pty.h>
#include <unistd.h>

#define NO_SUCH_PID INT32_MAX
/* The browser chooses the name of a socket. The wrappers check that name, and use these instead. */
#define OWN_SOCKET "own"
#define OTHER_SOCKET "other"

static int last_pair_end, other_listener = -1;
static const char *recorder_path;
static bool has_program, is_disk_full;

/* --- the program --- */

static int connect_peer(unsigned id)
{
    int pair[2];
    network_pair(pair);
    peer_open(id, pair[1]);
    return pair[0];
}

static pid_t start_program(const char *kind)
{
    CHECK(!has_program);
    has_program = true;
    fuzz_observe("start %s", kind);
    return NO_SUCH_PID;
}

WRAPPED(forkpty);
pid_t __wrap_forkpty(int *ret_fd, char *name, const struct termios *modes,
                     const struct winsize *size)
{
    (void)name, (void)modes, (void)size;
    *ret_fd = connect_peer(PROGRAM);
    return start_program("ssh");
}

/* For a desktop, the terminal calls socketpair, pipe2 and fork, in this order. */
WRAPPED(socketpair);
int __wrap_socketpair(int domain, int type, int protocol, int ret[2])
{
    CHECK(__real_socketpair(domain, type, protocol, ret) == 0);
    last_pair_end = ret[1];
    return 0;
}

WRAPPED(pipe2);
int __wrap_pipe2(int ret[2], int flags)
{
    (void)flags;
    CHECK(__real_socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ret) == 0);
    peer_open(PROGRAM_ERRORS, dup(ret[1]));
    return 0;
}

WRAPPED(fork);
pid_t __wrap_fork(void)
{
    peer_open(PROGRAM, dup(last_pair_end));
    return start_program("desktop");
}

/* --- recordings --- */

WRAPPED(recorder_listen);
int __wrap_recorder_listen(const char *path)
{
    recorder_path = path;
    return __real_recorder_listen(path);
}

WRAPPED(recordings_check_space);
uint64_t __wrap_recordings_check_space(const char *dir, uint64_t used_bytes, uint64_t more_bytes,
                                       const struct recording_limits *limits)
{
    (void)used_bytes, (void)more_bytes, (void)limits;
    CHECK(file_mkdirs(dir, NULL) == 0);
    return is_disk_full ? RECORDING_GAP_DISK_FULL : 0;
}

void processes_fill_disk(void)
{
    is_disk_full = true;
}

void processes_ask_for_recording(bool must)
{
    if (recorder_path != NULL) {
        (void)recorder_ask(recorder_path, must, NULL); /* The terminal answers after this step. */
    }
}

/* --- other terminals --- */

static void check_socket_name(const char *name)
{
    CHECK(strlen(name) == SHELL_NAME_LEN && strpbrk(name, "/.") == NULL);
}

WRAPPED(shell_door_open);
int __wrap_shell_door_open(const char *dir, const char *name)
{
    (void)dir;
    check_socket_name(name);
    return __real_shell_door_open(host_data_dir(), OWN_SOCKET);
}

WRAPPED(shell_door_close);
void __wrap_shell_door_close(const char *dir, const char *name, int listener)
{
    (void)dir, (void)name;
    __real_shell_door_close(host_data_dir(), OWN_SOCKET, listener);
}

WRAPPED(shell_hand_over);
bool __wrap_shell_hand_over(const char *dir, const char *name, int connection, const char *line)
{
    check_socket_name(name);
    const int listener = strcmp(name, OTHER_TERMINAL) == 0
                             ? __real_shell_door_open(dir, OTHER_SOCKET)
                             : -1;
    other_listener = listener;
    const bool taken = __real_shell_hand_over(dir, OTHER_SOCKET, connection, line);
    other_listener = -1;
    __real_shell_door_close(dir, OTHER_SOCKET, listener);
    return taken;
}

void processes_move(void)
{
    char line[SHELL_SIGNED_MAX];
    const int listener = other_listener;
    if (listener >= 0) {
        other_listener = -1;
        CHECK(close(shell_door_take(listener, line)) == 0);
        fuzz_observe("handed over %s", line);
    }
}

void processes_return_browser(struct blob signed_line)
{
    char line[SHELL_SIGNED_MAX];
    const int connection = connect_peer(SECOND_TAB);
    text_copy(line, sizeof line, signed_line);
    /* The terminal takes the connection after this step. */
    (void)__real_shell_hand_over(host_data_dir(), OWN_SOCKET, connection, line);
    CHECK(close(connection) == 0);
}

static void remove_folder(const char *name)
{
    char *path = path_join(host_data_dir(), name);
    CHECK(!file_exists(path) || os_remove_tree(path) == 0);
    free(path);
}

void processes_reset(void)
{
    remove_folder(RECORDINGS);
    remove_folder(RECORDING_SPOOL);
    recorder_path = NULL;
    has_program = is_disk_full = false;
}
