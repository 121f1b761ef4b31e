#include "node/front_process/brokered.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

struct answer {
    struct buf *body; /* NULL: the body is not needed */
    struct errmsg *em;
    uint64_t number;
    int fd;
};

/* Stores a descriptor that arrives with the bytes. Without its broker the process is useless, so it exits and is replaced. */
static void receive(void *bytes, size_t len, int *ret_fd)
{
    struct iovec rest = {.iov_base = bytes, .iov_len = len};
    while (rest.iov_len > 0) {
        _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof *ret_fd)];
        struct msghdr m = {.msg_iov = &rest,
                           .msg_iovlen = 1,
                           .msg_control = control,
                           .msg_controllen = sizeof control};
        const ssize_t n = recvmsg(FRONT_BROKER_FD, &m, MSG_CMSG_CLOEXEC);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            _exit(1);
        }
        if (CMSG_FIRSTHDR(&m) != NULL) {
            memcpy(ret_fd, CMSG_DATA(CMSG_FIRSTHDR(&m)), sizeof *ret_fd);
        }
        rest = (struct iovec){(uint8_t *)rest.iov_base + n, rest.iov_len - (size_t)n};
    }
}

static int ask(struct front_msg m, struct answer *a)
{
    AUTO_BUF(frame, FRONT_ORDER_MAX);
    msg_encode(&front_msg_desc, &m, &frame);
    uint32_t len = htobe32((uint32_t)frame.len);
    const struct iovec parts[] = {{&len, sizeof len}, {frame.data, frame.len}};
    a->fd = -1;
    if (writev(FRONT_BROKER_FD, parts, ARRAY_SIZE(parts)) != (ssize_t)(sizeof len + frame.len)) {
        _exit(1);
    }
    receive(&len, sizeof len, &a->fd);
    buf_clear(&frame);
    receive(buf_grow(&frame, be32toh(len)), be32toh(len), &a->fd);
    CHECK(msg_decode(&front_msg_desc, MSG_STRICT, buf_blob(&frame), &m) == 0);
    if (m.error != 0) {
        return errmsg_set(a->em, err_from_wire(m.error), "%.*s", (int)m.text.len,
                          m.text.len > 0 ? (const char *)m.text.data : "");
    }
    a->number = m.number;
    if (a->body != NULL) {
        buf_add(a->body, m.body.data, m.body.len);
    }
    return m.has_descriptor && a->fd < 0 ? -ERR_BUSY : 0; /* This process has too many files. */
}

/* For an answer whose body has a known size. Returns its descriptor, 0 without one, or an error. */
static int ask_for(struct front_msg m, void *ret, size_t size)
{
    AUTO_BUF(body, size);
    struct answer a = {.body = &body};
    const int rc = ask(m, &a);
    if (rc != 0) {
        return rc;
    }
    CHECK(body.len == size);
    if (size > 0) {
        memcpy(ret, body.data, size);
    }
    return a.fd < 0 ? 0 : a.fd;
}

int brokered_settings(struct front_settings *ret)
{
    return ask_for((struct front_msg){.verb = BROKER_SETTINGS}, ret, sizeof *ret);
}

int brokered_sign(void *data, struct https_transcript t, uint8_t out[PKI_SIG_BYTES])
{
    (void)data;
    return ask_for(
        (struct front_msg){.verb = BROKER_SIGN, .body = t.messages, .number = t.hash_bytes}, out,
        PKI_SIG_BYTES);
}

int brokered_challenge(struct blob token, struct buf *out)
{
    return ask((struct front_msg){.verb = BROKER_CHALLENGE, .body = token},
               &(struct answer){.body = out});
}

int brokered_cas(uint64_t *version, struct buf *out, struct errmsg *em)
{
    struct answer a = {.body = out, .em = em, .number = *version};
    const int rc = ask((struct front_msg){.verb = BROKER_CAS, .number = *version}, &a);
    *version = a.number;
    return rc;
}

int brokered_relay(const struct addr *client)
{
    char text[ADDR_TEXT_MAX];
    addr_format(client, text);
    return ask_for((struct front_msg){.verb = BROKER_RELAY, .text = blob_str(text)}, NULL, 0);
}

int brokered_node(void)
{
    return ask_for((struct front_msg){.verb = BROKER_NODE}, NULL, 0);
}

static void read_index(void *data, enum admin_offer_kind kind, struct buf *out)
{
    (void)data;
    /* After an error, there seems to be no offer. */
    (void)ask((struct front_msg){.verb = BROKER_INDEX, .number = kind},
              &(struct answer){.body = out});
}

static int open_file(void *data, struct blob name, struct offered_file *ret)
{
    (void)data;
    return ask_for((struct front_msg){.verb = BROKER_DOWNLOAD, .body = name}, ret, sizeof *ret);
}

static void report_file(void *data, struct blob name)
{
    (void)data;
    (void)ask_for((struct front_msg){.verb = BROKER_REPORT, .body = name}, NULL, 0);
}

const struct offers_reader brokered_offers = {
    .index = read_index, .open = open_file, .report = report_file};
