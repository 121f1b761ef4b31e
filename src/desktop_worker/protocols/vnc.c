/* vnc-worker: a VNC server's desktop, as batches for a page. */
#include "pki/password.h"
#include "desktop_worker/confine.h"
#include "desktop_worker/rfb.h"
#include "desktop_worker/rfb_keyboard.h"
#include "desktop_worker/watchdog.h"
#include "desktop_worker/worker.h"
#include "package/handover.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#define ROUGH_MS 100 /* between two looks at what came as JPEG */
#define LAST_MS 1000 /* for a server that does not read any more */

struct vnc {
    struct worker k;
    struct rfb rfb;
    struct rfb_keyboard keyboard;
    int buttons;
};

/* --- the server --- */

static size_t on_read(void *data, uint8_t *to, size_t room)
{
    struct vnc *v = data;
    while (!v->k.over) {
        if (v->k.screen.w > 0 && worker_has_room(&v->k)) {
            const uint32_t now_ms = worker_ms();
            rfb_want(&v->rfb, screen_has_film(&v->k.screen, now_ms), now_ms);
        }
        v->k.picture = v->rfb.paints ? PICTURE_BEGUN : PICTURE_WHOLE;
        int wait_ms = worker_flush(&v->k);
        if ((v->rfb.has_rough || v->rfb.lossy) && wait_ms > ROUGH_MS) {
            wait_ms = ROUGH_MS;
        }
        struct pollfd p[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                             {.fd = v->k.target, .events = POLLIN}};
        if (poll(p, ARRAY_SIZE(p), wait_ms) < 0 && errno != EINTR) {
            return 0;
        }
        if (p[0].revents != 0) {
            worker_hear(&v->k);
        }
        if (p[1].revents != 0) {
            ssize_t n = recv(v->k.target, to, room, MSG_DONTWAIT);
            if (n >= 0 || (errno != EAGAIN && errno != EINTR)) {
                worker_confirm(&v->k);
                return n > 0 ? (size_t)n : 0;
            }
        }
    }
    return 0;
}

static void on_write(void *data, struct blob what)
{
    struct vnc *v = data;
    while (what.len > 0) {
        ssize_t n = send(v->k.target, what.data, what.len, MSG_NOSIGNAL);
        if (n > 0) {
            what = blob_of(what.data + n, what.len - (size_t)n);
        } else if (n < 0 && errno == EAGAIN) {
            struct pollfd p = {.fd = v->k.target, .events = POLLOUT};
            if (poll(&p, 1, v->k.over ? LAST_MS : -1) == 0) {
                return;
            }
        } else if (n >= 0 || errno != EINTR) {
            return; /* whoever reads there notices */
        }
    }
}

static bool on_password(void *data, char ret[256])
{
    struct vnc *v = data;
    if (!worker_await_sign_in(&v->k, "password")) {
        return false;
    }
    memcpy(ret, v->k.password, sizeof v->k.password);
    explicit_bzero(v->k.password, sizeof v->k.password);
    return true;
}

static void on_sized(void *data, int w, int h, const uint8_t *pixels)
{
    struct vnc *v = data;
    worker_sized(&v->k, w, h, pixels);
}

static void on_painted(void *data, int x, int y, int w, int h)
{
    struct vnc *v = data;
    screen_damage(&v->k.screen, x, y, w, h);
}

static void on_cursor(void *data, int x, int y, int w, int h, const uint8_t *pixels)
{
    struct vnc *v = data;
    worker_say_cursor(&v->k, x, y, w, h, pixels);
}

static void on_cut(void *data, struct blob text)
{
    struct vnc *v = data;
    worker_say_clipboard(&v->k, text);
}

/* --- the page --- */

static void on_input(void *data, const uint8_t one[INPUT_BYTES])
{
    struct vnc *v = data;
    const int a = one[2] | one[3] << 8, b = one[4] | one[5] << 8;
    const uint32_t letter = (uint32_t)one[4] | (uint32_t)one[5] << 8 | (uint32_t)one[6] << 16;
    if (one[0] == INPUT_KEY) {
        rfb_keyboard_press(&v->keyboard, &v->rfb, (unsigned)a, letter, one[1]);
    } else if (one[0] == INPUT_TEXT && letter != 0) {
        rfb_keyboard_type(&v->rfb, letter);
    } else if (one[0] == INPUT_MOUSE) { /* left, right, middle there; left, middle, right here */
        v->buttons = (one[1] & 1) | (one[1] & 4) >> 1 | (one[1] & 2) << 1;
        rfb_pointer(&v->rfb, a, b, v->buttons);
    } else if (one[0] == INPUT_WHEEL) {
        const int wheel = (one[1] & 2) != 0   ? ((one[1] & 1) != 0 ? 64 : 32)
                          : (one[1] & 1) != 0 ? 16
                                              : 8;
        rfb_pointer(&v->rfb, a, b, v->buttons | wheel);
        rfb_pointer(&v->rfb, a, b, v->buttons);
    }
}

static void on_size(void *data, int w, int h, int scale)
{
    struct vnc *v = data;
    (void)scale;
    rfb_size(&v->rfb, w, h);
}

static void on_clipboard(void *data, struct blob text)
{
    struct vnc *v = data;
    if (!rfb_cut(&v->rfb, text)) {
        worker_say_state(&v->k, "notice", "clipboard",
                         "The clipboard of this VNC server may be limited to Latin-1. Other "
                         "characters then arrive as question marks.");
    }
}

/* The page is gone. The server reads that to its end only if nothing that it said stays unread here. */
static void leave(struct vnc *v)
{
    static uint8_t room[65536];
    const uint32_t began_ms = worker_ms();
    struct pollfd p = {.fd = v->k.target, .events = POLLIN};
    worker_let_go(&v->k);
    (void)shutdown(v->k.target, SHUT_WR);
    while (worker_ms() - began_ms < LAST_MS && poll(&p, 1, LAST_MS) == 1 &&
           recv(v->k.target, room, sizeof room, 0) > 0) {
    }
}

static int serve(struct vnc *v, unsigned layers)
{
    static const struct worker_calls calls = {
        .input = on_input, .size = on_size, .clipboard = on_clipboard};
    rfb_init(&v->rfb, &(struct rfb_config){.data = v,
                                           .read = on_read,
                                           .write = on_write,
                                           .password = on_password,
                                           .sized = on_sized,
                                           .painted = on_painted,
                                           .cursor = on_cursor,
                                           .cut = on_cut});
    if (!worker_begin(&v->k, &calls, v) || !worker_say_layers(&v->k, layers)) {
        return 1;
    }
    worker_await_page(&v->k);
    if (rfb_open(&v->rfb)) {
        bool sized = false;
        watchdog_excuse(v->k.target);
        worker_say_state(&v->k, "open", v->rfb.is_qemu ? "place" : "", "");
        while (rfb_hear(&v->rfb)) {
            if (!sized && v->rfb.sizes) { /* known with the first picture */
                sized = true;
                rfb_size(&v->rfb, v->k.w, v->k.h);
            }
        }
    }
    worker_say_state(&v->k, "closed", v->rfb.error, v->rfb.why);
    if (v->k.over) {
        leave(v);
    }
    rfb_fini(&v->rfb);
    worker_fini(&v->k);
    return 0;
}

int main(int argc, char **argv)
{
    handover_helper(argc, argv);
    static struct vnc v;
    uint8_t nothing[PASSWORD_VNC_BYTES] = {0};
    (void)signal(SIGPIPE, SIG_IGN);
    password_vnc(blob_str(""), nothing,
                 nothing); /* libcrypto reads its files while there are some */
    watchdog_begin();
    return serve(&v, confine());
}
