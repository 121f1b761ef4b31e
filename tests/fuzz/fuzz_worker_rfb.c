/* A VNC server that says whatever it likes: nothing is painted or asked for outside of the desktop, and the worker ends by itself. */
#include "fuzz/fuzz.h"
#include "desktop_worker/rfb.h"

struct said {
    struct blob left;
    int w, h;
    const uint8_t *pixels;
};

static size_t on_read(void *data, uint8_t *to, size_t room)
{
    struct said *s = data;
    size_t n = s->left.len < room ? s->left.len : room;
    if (n > 0) {
        memcpy(to, s->left.data, n);
        s->left = blob_of(s->left.data + n, s->left.len - n);
    }
    return n;
}

static void on_write(void *data, struct blob what)
{
    const struct said *s = data;
    const uint8_t *p = what.data;
    CHECK(p != NULL);
    if (what.len == 10 && p[0] == 3) { /* a part of the desktop is asked for */
        CHECK((p[2] << 8 | p[3]) + (p[6] << 8 | p[7]) <= s->w);
        CHECK((p[4] << 8 | p[5]) + (p[8] << 8 | p[9]) <= s->h);
    }
}

static bool on_password(void *data, char ret[256])
{
    (void)data;
    memcpy(ret, "secret", sizeof "secret");
    return true;
}

static void on_sized(void *data, int w, int h, const uint8_t *pixels)
{
    struct said *s = data;
    *s = (struct said){.left = s->left, .w = w, .h = h, .pixels = pixels};
}

static void on_painted(void *data, int x, int y, int w, int h)
{
    const struct said *s = data;
    CHECK(x >= 0 && y >= 0 && x + w <= s->w && y + h <= s->h);
}

static void on_cursor(void *data, int x, int y, int w, int h, const uint8_t *pixels)
{
    (void)data;
    (void)x;
    (void)y;
    CHECK(w == 0 || h == 0 || pixels[(size_t)w * (size_t)h * 4 - 1] != 1);
}

static void on_cut(void *data, struct blob text)
{
    (void)data;
    CHECK(text.len <= 2 * RFB_CUT_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct rfb r;
    struct said said = {.left = blob_of(data, size)};
    rfb_init(&r, &(struct rfb_config){.data = &said,
                                      .read = on_read,
                                      .write = on_write,
                                      .password = on_password,
                                      .sized = on_sized,
                                      .painted = on_painted,
                                      .cursor = on_cursor,
                                      .cut = on_cut});
    /* A desktop is 256 MiB at most: one of that size a run is enough. */
    if (rfb_open(&r) && r.w * r.h <= 1 << 20) {
        for (uint32_t now_ms = 0; rfb_hear(&r) && r.w * r.h <= 1 << 20; now_ms += 400) {
            rfb_want(&r, true, now_ms);
        }
    }
    rfb_fini(&r);
    return 0;
}
