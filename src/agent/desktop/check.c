/* The worker gets a server of ours, whose one picture is built in. It says "open" from within its confinement, and sends the picture.
 * That of Windows desktops has no such server: it has to start, be shut in, and ask who signs in. */
#include "agent/desktop/check.h"

#include "agent/desktop/launch.h"
#include "base/file.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/messages/workspace_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define LIMIT_MS 10000
#define LAYERS_ALL 15 /* src/desktop_worker/confine.h */
#define PROGRAM_MAX ((size_t)64 << 20)

/* RFC 6143: the version, no password, a desktop of 2 x 1 pixels called "ok", and its picture, raw. */
static const uint8_t server[] = "RFB 003.008\n\1\1\0\0\0\0"
                                "\0\2\0\1\40\30\0\1\0\377\0\377\0\377\20\10\0\0\0\0\0\0\0\2ok"
                                "\0\0\0\1\0\0\0\0\0\2\0\1\0\0\0\0\1\2\3\0\4\5\6";

struct check {
    uv_poll_t poll;
    uv_timer_t timer;
    unsigned handles;
    int worker, server;
    bool over;
    struct buf said;
    struct check_result r;
    void (*cb)(void *data, const struct check_result *r);
    void *data;
};

static void on_closed(uv_handle_t *h)
{
    struct check *c = h->data;
    if (--c->handles == 0) {
        c->cb(c->data, &c->r);
        if (c->worker >= 0) {
            close(c->worker);
            close(c->server);
        }
        buf_fini(&c->said);
        free(c);
    }
}

static void finish(struct check *c, const char *gate, const char *why)
{
    if (!c->over) {
        c->over = true;
        if (why != NULL) {
            (void)snprintf(c->r.detail, sizeof c->r.detail, "%s: %.130s", gate, why);
        }
        uv_close((uv_handle_t *)&c->timer, on_closed);
        if (c->worker >= 0) {
            uv_close((uv_handle_t *)&c->poll, on_closed);
        }
    }
}

static const char *hash_program(const char *kind, char ret[65])
{
    char path[4096];
    uint8_t digest[PKI_HASH_BYTES];
    struct stat st;
    struct buf all;
    if (!launch_program(kind, path)) {
        return launch_why_missing();
    }
    if (stat(path, &st) != 0 || (st.st_uid != 0 && st.st_uid != geteuid()) ||
        (st.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
        return "the desktop worker's executable is writable by other users";
    }
    buf_init(&all, PROGRAM_MAX);
    int rc = file_read(path, &all, NULL);
    if (rc == 0) {
        pki_sha256(buf_blob(&all), digest);
        hex_encode(digest, sizeof digest, ret);
    }
    buf_fini(&all);
    return rc == 0 ? NULL : "cannot read the desktop worker's executable";
}

/* "STATE CODE\nTEXT" */
static void hear_state(struct check *c, struct blob said)
{
    static const char confined[] = "confined ";
    char text[64];
    text_copy(text, sizeof text, said);
    if (strncmp(text, confined, sizeof confined - 1) == 0) {
        const unsigned long layers = strtoul(text + sizeof confined - 1, NULL, 10);
        c->r.supervisor = layers == LAYERS_ALL;
        if (!c->r.supervisor) {
            finish(c, "supervisor",
                   (layers & 1) == 0   ? "the desktop worker does not run as a dedicated user"
                   : (layers & 2) == 0 ? "the desktop worker has network access"
                   : (layers & 4) == 0 ? "the desktop worker has file system access: Landlock "
                                         "(Linux 5.13 or later) is unavailable"
                                       : "the desktop worker has no system call filter");
        }
    } else if (strncmp(text, "open", 4) == 0) {
        c->r.health_probe = true;
    } else if (strncmp(text, "asks user", 9) == 0) {
        c->r.health_probe = c->r.payload = true;
        finish(c, "", NULL);
    } else {
        finish(c, "health_probe", "the desktop worker failed to decode the built-in test image");
    }
}

static void hear(struct check *c)
{
    struct batch b;
    size_t at = 0;
    while (!c->over && c->said.len - at >= BATCH_HEAD) {
        batch_get(c->said.data + at, &b);
        if (batch_refusal(&b, BATCH_TO_PAGE) != NULL) {
            finish(c, "payload", "the desktop worker sent an invalid message");
        } else if (c->said.len - at - BATCH_HEAD < b.length) {
            break;
        } else if (b.channel == CHANNEL_control && b.length > 0) {
            hear_state(c, blob_of(c->said.data + at + BATCH_HEAD + 1, b.length - 1));
        } else if (b.channel == CHANNEL_display) {
            c->r.payload = true;
            finish(c, "", NULL);
        }
        at += BATCH_HEAD + b.length;
    }
    if (at <= c->said.len) {
        memmove(c->said.data, c->said.data + at, c->said.len - at);
        c->said.len -= at;
    }
}

static void on_ready(uv_poll_t *p, int status, int events)
{
    struct check *c = p->data;
    uint8_t room[4096];
    ssize_t n = recv(c->worker, room, sizeof room, MSG_DONTWAIT);
    (void)status;
    (void)events;
    if (n > 0) {
        buf_add(&c->said, room, (size_t)n);
        hear(c);
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        finish(c, "supervisor", "the desktop worker exited");
    }
}

static void on_limit(uv_timer_t *t)
{
    finish(t->data, "health_probe", "the desktop worker did not respond within 10 s");
}

static void on_failed(uv_timer_t *t)
{
    finish(t->data, "", NULL); /* r.detail says why */
}

/* NULL: it runs; else the gate that it does not pass. */
static const char *start(struct check *c, const char *kind, struct errmsg *em)
{
    uint8_t open[BATCH_HEAD + 11] = {0};
    int pair[2];
    const char *why = hash_program(kind, c->r.sha256);
    c->r.binary = why == NULL;
    if (why != NULL) {
        (void)errmsg_set(em, -ERR_UNSUPPORTED, "%s", why);
        return "binary";
    }
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        return "supervisor";
    }
    if (launch_worker(blob_str(kind), pair[1], &c->worker, em) != 0) {
        close(pair[0]);
        c->worker = -1;
        return "supervisor";
    }
    c->server = pair[0];
    batch_put(&(struct batch){.channel = CHANNEL_control, .frames = 1, .length = 11}, open);
    open[BATCH_HEAD] = CONTROL_OPEN;
    (void)send(c->worker, open, sizeof open, MSG_NOSIGNAL);
    (void)send(c->server, server, sizeof server,
               MSG_NOSIGNAL); /* its last zero is the last pixel's */
    return NULL;
}

void check_stop(struct check *c)
{
    finish(c, "supervisor", "the node is shutting down");
}

struct check *check_worker(uv_loop_t *loop, const char *kind,
                           void (*cb)(void *data, const struct check_result *r), void *data)
{
    struct check *c = xcalloc(1, sizeof *c);
    struct errmsg em = ERRMSG_INIT;
    *c = (struct check){.worker = -1, .server = -1, .cb = cb, .data = data, .handles = 1};
    buf_init(&c->said, 1u << 20);
    const char *failed = start(c, kind, &em);
    CHECK(uv_timer_init(loop, &c->timer) == 0);
    c->timer.data = c;
    if (failed != NULL) {
        (void)snprintf(c->r.detail, sizeof c->r.detail, "%s: %.130s", failed,
                       em.text[0] != '\0' ? em.text : "out of file descriptors");
        CHECK(uv_timer_start(&c->timer, on_failed, 0, 0) == 0);
        return c;
    }
    c->handles++;
    c->poll.data = c;
    CHECK(uv_poll_init(loop, &c->poll, c->worker) == 0 &&
          uv_poll_start(&c->poll, UV_READABLE, on_ready) == 0 &&
          uv_timer_start(&c->timer, on_limit, LIMIT_MS, 0) == 0);
    return c;
}
