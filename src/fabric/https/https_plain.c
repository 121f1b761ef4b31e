#include "fabric/https/https_plain.h"

#include "base/buf.h"
#include "base/text.h"
#include "wire/http/http1.h"
#include "wire/http/health_check.h"

#include <sys/socket.h>

bool https_plain_is(struct blob said)
{
    return said.len > 0 && said.data[0] >= 'A' && said.data[0] <= 'Z';
}

bool https_plain_is_whole(struct blob said)
{
    return said.len >= HTTPS_PLAIN_MAX || text_contains(said, "\r\n\r\n");
}

/* The text goes into a line of a header, and into what a terminal shows. */
static bool is_plain_text(struct blob b)
{
    for (size_t i = 0; i < b.len; i++) {
        if (b.data[i] <= ' ' || b.data[i] >= 0x7f || strchr("<>\"\\", b.data[i]) != NULL) {
            return false;
        }
    }
    return b.len > 0;
}

void https_put_challenge(struct blob answer, struct buf *out)
{
    buf_addf(out,
             "HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\nContent-Length: "
             "%zu\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n\r\n",
             answer.len);
    buf_add(out, answer.data, answer.len);
}

static bool answer_challenge(int fd, const struct http1_head *h, https_challenge *challenge,
                             void *data)
{
    const struct blob target = h->target;
    const size_t skip = strlen(HTTPS_CHALLENGE_PATH);
    AUTO_BUF(text, HTTPS_CHALLENGE_MAX);
    AUTO_BUF(out, (size_t)2 * HTTPS_CHALLENGE_MAX);
    if (challenge == NULL || target.len <= skip ||
        memcmp(target.data, HTTPS_CHALLENGE_PATH, skip) != 0 ||
        challenge(data, http1_value(h, "Host"), blob_of(target.data + skip, target.len - skip),
                  &text) != 0) {
        return false;
    }
    https_put_challenge(buf_blob(&text), &out);
    (void)send(fd, out.data, out.len, MSG_NOSIGNAL);
    return true;
}

/* A liveness check that names no site cannot be redirected, and is answered here. */
static bool answer_liveness(int fd, const struct http1_head *h)
{
    static const char ok[] = "HTTP/1.1 200 OK\r\nAllow: " HEALTH_METHODS
                             "\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
    const char *path = health_check_path(h->method, h->target);
    if (path == NULL || strcmp(path, HEALTH_LIVE_PATH) != 0 ||
        (h->target.data[0] == '/' && http1_value(h, "Host").len > 0)) {
        return false;
    }
    (void)send(fd, ok, sizeof ok - 1, MSG_NOSIGNAL); /* a failure shows as a failed check */
    return true;
}

/* 307: the same request there. Nothing is kept: another day another program may have that port. */
void https_plain_answer(int fd, struct blob request, https_challenge *challenge, void *data)
{
    struct http1_head h;
    struct buf out;
    char *url = NULL;
    bool with_body = true;
    if (http1_read_request(request, &h) > 0) {
        if (answer_challenge(fd, &h, challenge, data) || answer_liveness(fd, &h)) {
            return;
        }
        with_body = !blob_equal(h.method, blob_str("HEAD"));
        struct blob host = http1_value(&h, "Host");
        if (is_plain_text(host) && memchr(host.data, '/', host.len) == NULL &&
            is_plain_text(h.target) && h.target.data[0] == '/') {
            url = xasprintf("https://%.*s%.*s", (int)host.len, (const char *)host.data,
                            (int)h.target.len, (const char *)h.target.data);
        }
    }
    char *text = url == NULL
                     ? xstrdup(
                           "This port requires HTTPS. Use an address that starts with https://\n")
                     : xasprintf("This port requires HTTPS: %s\n", url);
    buf_init(&out, 4 * HTTPS_PLAIN_MAX);
    buf_addf(&out, "HTTP/1.1 %s\r\n", url == NULL ? "400 Bad Request" : "307 Temporary Redirect");
    if (url != NULL) {
        buf_addf(&out, "Location: %s\r\n", url);
    }
    buf_addf(&out,
             "Content-Type: text/plain; charset=utf-8\r\nContent-Length: %zu\r\nConnection: "
             "close\r\n\r\n%s",
             strlen(text), with_body ? text : "");
    (void)send(fd, out.data, out.len,
               MSG_NOSIGNAL); /* the socket of a new connection takes that much */
    buf_fini(&out);
    free(url);
    free(text);
}
