#include "client/daemon/ask.h"

#include "base/os/local.h"

#include <errno.h>
#include <unistd.h>

static int fail(struct errmsg *em, const char *path)
{
    int e = errno;
    int rc = e == EAGAIN || e == EWOULDBLOCK ? -ERR_TIMEOUT
             : e == EACCES || e == EPERM     ? -ERR_DENIED
                                             : -ERR_UNREACHABLE;
    return errmsg_set(em, rc, "%s: %s", path,
                      rc == -ERR_TIMEOUT ? "timed out waiting for a response" : strerror(e));
}

static int dial(const char *data_dir, uint32_t timeout_ms, struct errmsg *em)
{
    char path[ACCESS_SOCKET_MAX];
    access_socket_path(data_dir, path);
    const int fd = os_local_open(path, timeout_ms);
    if (fd < 0 && errno == ENAMETOOLONG) {
        return errmsg_set(em, -ERR_TOO_LARGE, "socket path %s is too long", path);
    }
    return fd < 0 ? fail(em, path) : fd;
}

static bool move(int fd, void *data, size_t len, bool out, uint32_t timeout_ms)
{
    uint8_t *p = data;
    while (len > 0) {
        ssize_t n = os_local_transfer(fd, p, len, out, timeout_ms);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            errno = n == 0 ? ECONNRESET : errno;
            return false;
        }
        p += n;
        len -= (size_t)n;
    }
    return true;
}

int ask_node(const char *data_dir, const struct access_request *rq, uint32_t timeout_ms,
             struct buf *raw, struct access_answer *ret, struct errmsg *em)
{
    const int fd = dial(data_dir, timeout_ms, em);
    return fd < 0 ? fd : ask_node_on(fd, rq, timeout_ms, raw, ret, em);
}

static bool send_request(int fd, const struct access_request *rq, uint32_t timeout_ms)
{
    struct buf out;
    uint32_t len = 0;
    buf_init(&out, RPC_FRAME_MAX);
    buf_add(&out, &len, sizeof len);
    if (rq != NULL) {
        msg_encode(&access_request_desc, rq, &out);
    }
    len = htobe32((uint32_t)(out.len - sizeof len));
    memcpy(out.data, &len, sizeof len);
    const bool sent = move(fd, out.data, out.len, true, timeout_ms);
    buf_wipe(&out);
    return sent;
}

int ask_connect_confined(const char *data_dir, uint32_t timeout_ms, struct errmsg *em)
{
    const int fd = dial(data_dir, timeout_ms, em);
    if (fd < 0 || send_request(fd, &(struct access_request){.verb = ACCESS_CONFINE}, timeout_ms)) {
        return fd;
    }
    const int rc = fail(em, "cannot communicate with the local node");
    (void)close(fd);
    return rc;
}

int ask_node_on(int fd, const struct access_request *rq, uint32_t timeout_ms, struct buf *raw,
                struct access_answer *ret, struct errmsg *em)
{
    uint32_t len = 0;
    int rc = 0;
    if (!send_request(fd, rq, timeout_ms) || !move(fd, &len, sizeof len, false, timeout_ms)) {
        rc = fail(em, "cannot communicate with the local node");
    }
    uint8_t *in = rc == 0 ? buf_grow(raw, be32toh(len)) : NULL;
    if (rc == 0 && in == NULL) {
        rc = errmsg_set(em, -ERR_TOO_LARGE, "the response from the local node is too large");
    } else if (rc == 0 && !move(fd, in, be32toh(len), false, timeout_ms)) {
        rc = fail(em, "cannot communicate with the local node");
    }
    if (rc == 0 && rq != NULL) {
        rc = msg_decode(&access_answer_desc, MSG_LENIENT, buf_blob(raw), ret);
    }
    close(fd);
    return rc;
}
