#include "client/ssh/ssh_recorder.h"

#include "base/clock.h"
#include "base/text.h"
#include "client/ssh/recorder_socket.h"
#include "wire/messages/access_msg.h"

#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define EXIT_NOT_RECORDED 254
#define RETRY_MS 100
#define MUST_WAIT_MS 300000 /* for a node that restarts */
#define TRY_WAIT_MS 15000
#define ANSWER_MAX 1024
#define DETAIL_MAX 384

bool recorder_write(int fd, struct blob data)
{
    while (data.len > 0) {
        const ssize_t n = write(fd, data.data, data.len);
        if (n >= 0) {
            data = blob_of(data.data + n, data.len - (size_t)n);
        } else if (errno == EAGAIN) {
            (void)poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        } else if (errno != EINTR) {
            return false;
        }
    }
    return true;
}

static bool read_exactly(const struct recorder_link *link, void *out, size_t len)
{
    uint8_t *at = out;
    while (len > 0) {
        struct pollfd p = {.fd = link->fd, .events = POLLIN};
        const int ready = poll(&p, 1, link->must ? -1 : TRY_WAIT_MS);
        const ssize_t n = ready == 1 ? read(link->fd, at, len) : ready;
        if (n > 0) {
            at += n;
            len -= (size_t)n;
        } else if (n == 0 || errno != EINTR) {
            return false;
        }
    }
    return true;
}

static void disconnect(struct recorder_link *link)
{
    if (link->fd >= 0) {
        close(link->fd);
    }
    link->fd = -1;
}

static void stop_recording(struct recorder_link *link, const char *why)
{
    if (link->must) {
        (void)dprintf(STDERR_FILENO, "rap: session recording is required, and %s\r\n", why);
        _exit(EXIT_NOT_RECORDED);
    }
    if (!link->stopped && link->terminal) {
        (void)dprintf(STDERR_FILENO, "\r\nrap: this session is no longer recorded: %s\r\n", why);
    }
    link->stopped = true;
}

/* Sends a message and waits for the answer. Returns false if the connection has failed. A refusal is copied to `refusal`. */
static bool exchange(struct recorder_link *link, const struct msg_desc *desc, const void *message,
                     char refusal[DETAIL_MAX])
{
    uint8_t raw[ANSWER_MAX];
    uint32_t len = 0;
    struct access_answer answer;
    struct buf out;
    buf_init(&out, RECORDER_DATA_MAX + 256);
    buf_add(&out, &len, sizeof len);
    msg_encode(desc, message, &out);
    CHECK(out.err == 0);
    len = htobe32((uint32_t)(out.len - sizeof len));
    memcpy(out.data, &len, sizeof len);
    const bool sent = recorder_write(link->fd, buf_blob(&out));
    buf_fini(&out);
    if (!sent || !read_exactly(link, &len, sizeof len) || be32toh(len) > sizeof raw ||
        !read_exactly(link, raw, be32toh(len)) ||
        msg_decode(&access_answer_desc, MSG_LENIENT, blob_of(raw, be32toh(len)), &answer) != 0) {
        return false;
    }
    refusal[0] = '\0';
    if (answer.error != 0) {
        text_copy(refusal, DETAIL_MAX,
                  answer.detail.len > 0 ? answer.detail : blob_str("the node has refused"));
    } else if (link->channel == 0) {
        link->channel = answer.received;
    }
    return true;
}

static bool dial_node(struct recorder_link *link)
{
    char path[ACCESS_SOCKET_MAX];
    struct sockaddr_un to;
    disconnect(link);
    access_socket_path(link->data_dir, path);
    link->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return link->fd >= 0 && recorder_address(path, &to) &&
           connect(link->fd, (const struct sockaddr *)&to, sizeof to) == 0;
}

void recorder_link_connect(struct recorder_link *link)
{
    char refusal[DETAIL_MAX] = "the node on this host does not respond";
    const uint64_t until_ms = clock_mono_ms() + (link->must ? MUST_WAIT_MS : TRY_WAIT_MS);
    const struct access_request rq = {.verb = ACCESS_RECORD,
                                      .stream = link->channel,
                                      .recording_id = link->session,
                                      .ssh_key = link->key_hash};
    while (!(dial_node(link) && exchange(link, &access_request_desc, &rq, refusal)) &&
           clock_mono_ms() < until_ms) {
        clock_pause_ms(RETRY_MS);
    }
    if (refusal[0] != '\0') {
        disconnect(link);
        stop_recording(link, refusal);
    }
}

void recorder_link_send(struct recorder_link *link, const struct recorder_event *event)
{
    char refusal[DETAIL_MAX] = "";
    /* The audit log still gets the commands of a session whose recording has stopped. */
    while (link->fd >= 0 && (!link->stopped || event->kind == RECORDER_COMMAND) &&
           !exchange(link, &recorder_event_desc, event, refusal)) {
        recorder_link_connect(link);
    }
    if (refusal[0] != '\0') {
        stop_recording(link, refusal);
    }
}
