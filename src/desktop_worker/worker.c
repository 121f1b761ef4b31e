#include "desktop_worker/worker.h"

#include "base/clock.h"
#include "desktop_worker/confine.h"
#include "desktop_worker/watchdog.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#define UNDER_WAY 3     /* batches that the page has not drawn */
#define LARGE_TILES 16  /* so many changes wait until they are all there: */
#define SETTLED_MS 4    /* nothing new for so long, */
#define SETTLED_MAX_MS 25 /* at most */
#define ANSWER_MS 250 /* what is painted so soon after a key may be its answer */
#define AGAIN_MS 100
#define IDLE_MS 1000
#define CLIPBOARD_MAX ((size_t)1 << 20)

uint32_t worker_ms(void)
{
    return (uint32_t)clock_mono_ms();
}

/* --- to the node --- */

static void write_all(struct worker *k, struct blob what)
{
    while (what.len > 0 && !k->over) {
        ssize_t n = send(STDIN_FILENO, what.data, what.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n > 0) {
            what = blob_of(what.data + n, what.len - (size_t)n);
        } else if (n < 0 && errno == EAGAIN) {
            struct pollfd p = {.fd = STDIN_FILENO, .events = POLLOUT};
            (void)poll(&p, 1, IDLE_MS);
            watchdog_allow(WATCHDOG_S); /* a slow page is not our fault */
        } else if (n >= 0 || errno != EINTR) {
            k->over = true;
        }
    }
}

void worker_send(struct worker *k, enum batch_channel channel, unsigned flags, unsigned frames,
                 struct blob body)
{
    static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;
    uint8_t head[BATCH_HEAD];
    CHECK(pthread_mutex_lock(&turn) == 0);
    batch_put(&(struct batch){.channel = (uint8_t)channel,
                              .flags = (uint8_t)flags,
                              .frames = (uint16_t)frames,
                              .sequence = ++k->sequence[channel],
                              .time_ms = worker_ms(),
                              .length = (uint32_t)body.len},
              head);
    write_all(k, blob_of(head, sizeof head));
    write_all(k, body);
    CHECK(pthread_mutex_unlock(&turn) == 0);
}

void worker_say_state(struct worker *k, const char *state, const char *code, const char *text)
{
    char said[512];
    int n = snprintf(said, sizeof said, "%c%s %s\n%s", CONTROL_STATE, state, code, text);
    worker_send(k, CHANNEL_control, 0, 1,
                blob_of(said, (size_t)n < sizeof said ? (size_t)n : sizeof said - 1));
}

bool worker_say_layers(struct worker *k, unsigned layers)
{
    char text[8];
    (void)snprintf(text, sizeof text, "%u", layers);
    worker_say_state(k, "confined", text, "");
    if (layers != CONFINE_ALL) {
        worker_say_state(k, "closed", "worker",
                         "The serving node's kernel refuses a part of the desktop worker's "
                         "sandbox. Run `rap workspace open` for that node to see which part.");
    }
    return layers == CONFINE_ALL;
}

void worker_say_cursor(struct worker *k, int x, int y, int w, int h, const uint8_t *rgba)
{
    const int v[] = {x, y, w, h};
    const size_t pixels = (size_t)w * (size_t)h * 4;
    uint8_t *out = xmalloc(8 + pixels);
    for (size_t i = 0; i < ARRAY_SIZE(v); i++) {
        out[2 * i] = (uint8_t)v[i];
        out[2 * i + 1] = (uint8_t)(v[i] >> 8);
    }
    if (pixels > 0) {
        memcpy(out + 8, rgba, pixels);
    }
    worker_send(k, CHANNEL_cursor, BATCH_KEY, 1, blob_of(out, 8 + pixels));
    free(out);
}

/* The last piece is shorter than the others, or empty. */
void worker_say_clipboard(struct worker *k, struct blob text)
{
    if (text.len ==
        0) { /* x11vnc sends this after connecting, and it must not replace the user's clipboard */
        return;
    }
    if (text.len > CLIPBOARD_MAX) { /* or people paste what they copied before, and wonder */
        worker_say_state(k, "long", "clipboard",
                         "The text was not copied from the remote desktop because it exceeds the "
                         "clipboard limit of 1 MiB.");
        return;
    }
    for (size_t at = 0; at <= text.len; at += CLIPBOARD_PIECE) {
        worker_send(k, CHANNEL_clipboard, 0, 1,
                    blob_of(text.data + at,
                            text.len - at < CLIPBOARD_PIECE ? text.len - at : CLIPBOARD_PIECE));
    }
}

/* --- from the node --- */

static uint32_t number(const uint8_t *p, size_t bytes)
{
    uint32_t v = 0;
    for (size_t i = 0; i < bytes; i++) {
        v |= (uint32_t)p[i] << 8 * i;
    }
    return v;
}

static void take_sign_in(struct worker *k, struct blob said)
{
    const char *user = (const char *)said.data;
    size_t user_len = strnlen(user, said.len);
    size_t len = said.len - user_len;
    if (user_len >= sizeof k->user || len == 0 || len > sizeof k->password) {
        return;
    }
    (void)snprintf(k->user, sizeof k->user, "%s", user);
    memset(k->password, 0, sizeof k->password);
    memcpy(k->password, user + user_len + 1, len - 1);
    k->signed_in = true;
}

/* The node says so before the page can say anything. */
static void take_pin(struct worker *k, struct blob said)
{
    if (!k->pinned && !k->open && said.len >= sizeof k->pin) {
        k->pinned = true;
        memcpy(k->pin, said.data, sizeof k->pin);
        (void)snprintf(k->advice, sizeof k->advice, "%.*s", (int)(said.len - sizeof k->pin),
                       (const char *)said.data + sizeof k->pin);
    }
}

bool worker_check_certificate(struct worker *k, const uint8_t sha256[32])
{
    uint8_t out[1 + sizeof k->pin] = {CONTROL_SHOWN};
    char text[sizeof k->advice + 128];
    if (!k->pinned) {
        memcpy(out + 1, sha256, sizeof k->pin);
        worker_send(k, CHANNEL_control, 0, 1, blob_of(out, sizeof out));
        return true;
    }
    if (memcmp(sha256, k->pin, sizeof k->pin) == 0) {
        return true;
    }
    (void)snprintf(text, sizeof text,
                   "The desktop server's certificate has changed. If you expected this change, %s",
                   k->advice);
    worker_say_state(k, "closed", "certificate", text);
    return false;
}

static void take_size(struct worker *k, const uint8_t *p)
{
    k->w = (int)number(p, 2);
    k->h = (int)number(p + 2, 2);
    k->scale = (int)number(p + 4, 2);
}

static void obey(struct worker *k, struct blob said)
{
    const struct blob rest = blob_of(said.data + 1, said.len - 1);
    if (said.data[0] == CONTROL_ACK && rest.len >= 4) {
        /* One from before the page had to begin anew comes too late: those after it never will. */
        const uint32_t drawn = number(rest.data, 4);
        k->drawn = drawn - k->drawn <= k->sequence[CHANNEL_display] - k->drawn ? drawn : k->drawn;
    } else if (said.data[0] == CONTROL_OPEN && rest.len >= 10) {
        take_size(k, rest.data);
        k->layout = number(rest.data + 6, 4);
        k->open = true;
    } else if (said.data[0] == CONTROL_SIZE && rest.len >= 6) {
        take_size(k, rest.data);
        k->calls->size(k->data, k->w, k->h, k->scale);
    } else if (said.data[0] == CONTROL_RESYNC && k->screen.w > 0) {
        k->drawn = k->sequence[CHANNEL_display];
        k->shown = false;
        screen_resync(&k->screen);
    } else if (said.data[0] == CONTROL_SIGN_IN) {
        take_sign_in(k, rest);
    } else if (said.data[0] == CONTROL_PIN) {
        take_pin(k, rest);
    } else if (said.data[0] == CONTROL_POLICY && rest.len >= 1 && !k->has_policy && !k->open) {
        k->has_policy = true;
        k->legacy_rdp_allowed = rest.data[0] == 1;
    }
}

/* Browsers on Windows end lines as Windows does; each protocol adds what it wants there. */
static struct blob plain_lines(struct buf *text)
{
    size_t len = 0;
    for (size_t i = 0; i < text->len; i++) {
        if (text->data[i] != '\r' || i + 1 == text->len || text->data[i + 1] != '\n') {
            text->data[len++] = text->data[i];
        }
    }
    return blob_of(text->data, len);
}

static void take_clipboard(struct worker *k, struct blob piece)
{
    buf_add(&k->clipboard, piece.data, piece.len);
    if (piece.len < CLIPBOARD_PIECE) {
        if (k->clipboard.err == 0) {
            k->calls->clipboard(k->data, plain_lines(&k->clipboard));
        }
        buf_wipe(&k->clipboard);
        k->clipboard.err = 0;
    }
}

static void take_input(struct worker *k, const uint8_t one[INPUT_BYTES])
{
    const unsigned scan = number(one + 2, 2);
    if (one[0] == INPUT_KEY && scan < SCAN_CODES) {
        k->held[scan] = (one[1] & 1) != 0;
    } else if (one[0] == INPUT_MOUSE) {
        memcpy(k->hand, one, sizeof k->hand);
    }
    k->input_ms = worker_ms();
    k->calls->input(k->data, one);
}

void worker_let_go(struct worker *k)
{
    for (unsigned scan = 0; scan < SCAN_CODES; scan++) {
        if (k->held[scan]) {
            take_input(
                k, (const uint8_t[INPUT_BYTES]){INPUT_KEY, 0, (uint8_t)scan, (uint8_t)(scan >> 8)});
        }
    }
    if (k->hand[1] != 0) {
        k->hand[1] = 0;
        k->calls->input(k->data, k->hand);
    }
}

static void take(struct worker *k, const struct batch *b, struct blob body)
{
    if (b->channel == CHANNEL_control && body.len > 0) {
        obey(k, body);
    } else if (b->channel == CHANNEL_input && k->screen.w > 0) {
        for (size_t at = 0; at + INPUT_BYTES <= body.len; at += INPUT_BYTES) {
            take_input(k, body.data + at);
        }
    } else if (b->channel == CHANNEL_clipboard && k->screen.w > 0) {
        take_clipboard(k, body);
    }
}

void worker_take(struct worker *k, struct blob said)
{
    struct batch b;
    size_t at = 0;
    buf_add(&k->in, said.data, said.len);
    while (k->in.len - at >= BATCH_HEAD && !k->over) {
        batch_get(k->in.data + at, &b);
        if (batch_refusal(&b, BATCH_TO_WORKER) != NULL) {
            k->over = true;
        }
        if (k->over || k->in.len - at - BATCH_HEAD < b.length) {
            break;
        }
        take(k, &b, blob_of(k->in.data + at + BATCH_HEAD, b.length));
        explicit_bzero(k->in.data + at + BATCH_HEAD, b.length); /* a password, perhaps */
        at += BATCH_HEAD + b.length;
    }
    k->over = k->over || k->in.err != 0;
    memmove(k->in.data, k->in.data + at, k->in.len - at);
    k->in.len -= at;
}

void worker_hear(struct worker *k)
{
    uint8_t room[65536];
    ssize_t n = recv(STDIN_FILENO, room, sizeof room, MSG_DONTWAIT);
    if (n > 0) {
        worker_take(k, blob_of(room, (size_t)n));
        explicit_bzero(room, (size_t)n);
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        k->over = true;
    }
}

static void wait_for_node(struct worker *k)
{
    struct pollfd p = {.fd = STDIN_FILENO, .events = POLLIN};
    watchdog_allow(WATCHDOG_S);
    if (poll(&p, 1, IDLE_MS) == 1) {
        worker_hear(k);
    }
}

void worker_await_page(struct worker *k)
{
    while (!k->open && !k->over) {
        wait_for_node(k);
    }
}

bool worker_await_sign_in(struct worker *k, const char *what)
{
    if (!k->signed_in) {
        worker_say_state(k, "asks", what, "");
    }
    while (!k->signed_in && !k->over) {
        wait_for_node(k);
    }
    return k->signed_in;
}

/* --- the desktop --- */

void worker_sized(struct worker *k, int w, int h, const uint8_t *pixels)
{
    screen_size(&k->screen, w, h, pixels);
    k->seen = 0;
    k->shown = false;
}

void worker_confirm(const struct worker *k)
{
    (void)setsockopt(k->target, IPPROTO_TCP, TCP_QUICKACK, &(int){1}, sizeof(int));
}

bool worker_has_room(const struct worker *k)
{
    return k->sequence[CHANNEL_display] - k->drawn < UNDER_WAY;
}

/* A keystroke's change goes at once, a large one when it is all there. */
static bool is_settled(struct worker *k, uint32_t now_ms)
{
    if (k->screen.fresh != k->seen) {
        k->last_ms = now_ms;
        k->first_ms = k->seen == 0 ? now_ms : k->first_ms;
        k->seen = k->screen.fresh;
    }
    if (k->picture != PICTURE_UNTOLD) {
        return k->picture == PICTURE_WHOLE ||
               (k->seen > 0 && now_ms - k->first_ms >= SETTLED_MAX_MS);
    }
    return k->seen < LARGE_TILES || now_ms - k->last_ms >= SETTLED_MS ||
           now_ms - k->first_ms >= SETTLED_MAX_MS;
}

/* What a key changed does not wait until a picture of a film is all there, and encoded. It leaves room for that picture. */
static void send_answer(struct worker *k, uint32_t now_ms)
{
    if (!k->shown || now_ms - k->input_ms > ANSWER_MS || !screen_has_film(&k->screen, now_ms) ||
        k->sequence[CHANNEL_display] - k->drawn + 1 >= UNDER_WAY) {
        return;
    }
    buf_clear(&k->frames);
    const unsigned frames = screen_encode_beside(&k->screen, LARGE_TILES, now_ms, &k->frames);
    CHECK(k->frames.err == 0);
    if (frames > 0) {
        worker_send(k, CHANNEL_display, 0, frames, buf_blob(&k->frames));
    }
}

int worker_flush(struct worker *k)
{
    const uint32_t now_ms = worker_ms();
    if (now_ms - k->alive_ms >= IDLE_MS / 2) {
        k->alive_ms = now_ms;
        watchdog_allow(WATCHDOG_S);
    }
    if (k->screen.w == 0 || !k->screen.waits || !worker_has_room(k)) {
        return IDLE_MS;
    }
    send_answer(k, now_ms);
    if (!is_settled(k, now_ms)) {
        return SETTLED_MS;
    }
    k->seen = 0;
    buf_clear(&k->frames);
    if (!k->shown) { /* whoever has nothing needs the size first */
        const int w = k->screen.w, h = k->screen.h;
        const uint8_t size[DISPLAY_HEAD] = {
            DISPLAY_SIZE,     0, 0, 0, 0, 0, (uint8_t)w, (uint8_t)(w >> 8), (uint8_t)h,
            (uint8_t)(h >> 8)};
        buf_add(&k->frames, size, sizeof size);
    }
    unsigned frames = !k->shown + screen_encode(&k->screen, now_ms, &k->frames);
    CHECK(k->frames.err == 0);
    if (frames > 0) {
        worker_send(k, CHANNEL_display, k->shown ? 0 : BATCH_KEY, frames, buf_blob(&k->frames));
        k->shown = true;
    }
    return k->screen.waits ? AGAIN_MS : IDLE_MS;
}

/* --- the beginning --- */

static int take_target(void)
{
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(int))];
    } rights;
    char said;
    int target = -1;
    struct iovec text = {.iov_base = &said, .iov_len = 1};
    struct msghdr m = {.msg_iov = &text,
                       .msg_iovlen = 1,
                       .msg_control = rights.room,
                       .msg_controllen = sizeof rights.room};
    ssize_t n = recvmsg(STDIN_FILENO, &m, MSG_CMSG_CLOEXEC);
    const struct cmsghdr *c = n > 0 ? CMSG_FIRSTHDR(&m) : NULL;
    if (c != NULL && c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_RIGHTS &&
        c->cmsg_len == CMSG_LEN(sizeof target)) {
        memcpy(&target, CMSG_DATA(c), sizeof target);
    }
    return target;
}

void worker_init(struct worker *k, const struct worker_calls *calls, void *data)
{
    *k = (struct worker){.calls = calls, .data = data, .target = -1};
    buf_init(&k->in, BATCH_MAX + BATCH_HEAD + 65536);
    buf_init(&k->frames, BATCH_MAX);
    buf_init(&k->clipboard, CLIPBOARD_MAX);
}

bool worker_begin(struct worker *k, const struct worker_calls *calls, void *data)
{
    worker_init(k, calls, data);
    k->target = take_target();
    return k->target >= 0;
}

void worker_fini(struct worker *k)
{
    screen_fini(&k->screen);
    buf_wipe(&k->in);
    buf_fini(&k->frames);
    buf_wipe(&k->clipboard);
    explicit_bzero(k->password, sizeof k->password);
}
