/* The host's sshd, and the recorders that it starts under the user's account. */
#include "fuzz/duct/scene.h"

#include <endian.h>
#include <pwd.h>
#include <sys/un.h>
#include <unistd.h>

WRAPPED(getpwnam_r);

static struct mock_socket local_clients[SLOTS];

int __wrap_getpwnam_r(const char *name, struct passwd *entry, char *memory, size_t size,
                      struct passwd **ret)
{
    (void)snprintf(memory, size, "%s", name);
    *entry = (struct passwd){.pw_name = memory, .pw_uid = geteuid()};
    *ret = strcmp(name, SSH_ACCOUNT) == 0 ? entry : NULL;
    return 0;
}

static void send_local_frame(const struct mock_socket *s, struct blob frame)
{
    const uint32_t len = htobe32((uint32_t)frame.len);
    mock_socket_send(s, blob_of(&len, sizeof len));
    mock_socket_send(s, frame);
}

static void connect_to_node(struct mock_socket *s)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    (void)snprintf(to.sun_path, sizeof to.sun_path, "%s", scene.socket_path);
    mock_socket_close(s);
    s->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    s->is_open = true;
    CHECK(s->fd >= 0 && connect(s->fd, (const struct sockaddr *)&to, sizeof to) == 0);
}

/* The other verbs are for an entry node. */
void step_local_open(const struct script_step *step)
{
    struct mock_socket *s = &local_clients[step->argument % SLOTS];
    struct access_request rq;
    if (msg_decode(&access_request_desc, MSG_LENIENT, step->payload, &rq) != 0 ||
        (rq.verb != ACCESS_SSH_KEYS && rq.verb != ACCESS_RECORD)) {
        return;
    }
    if (uuid_is_nil(&rq.recording_id)) {
        rq.recording_id = scene.latest_session_id;
    }
    AUTO_BUF(request, SIZE_MAX);
    msg_encode(&access_request_desc, &rq, &request);
    connect_to_node(s);
    send_local_frame(s, buf_blob(&request));
}

void step_local_frame(const struct script_step *step)
{
    send_local_frame(&local_clients[step->argument % SLOTS], step->payload);
}

void step_local_close(const struct script_step *step)
{
    mock_socket_close(&local_clients[step->argument % SLOTS]);
}

bool mock_sshd_receive(void)
{
    bool received = false;
    for (size_t i = 0; i < SLOTS; i++) {
        for (struct blob bytes; mock_socket_receive(&local_clients[i], &bytes); received = true) {
            fuzz_observe_bytes("local", bytes);
        }
    }
    return received;
}

void mock_sshd_reset(void)
{
    for (size_t i = 0; i < SLOTS; i++) {
        mock_socket_close(&local_clients[i]);
    }
}
