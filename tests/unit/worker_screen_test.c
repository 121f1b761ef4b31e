/* Whatever is painted, the page shows the same: it is drawn here as console/src/desktop does it. */
#include "desktop_worker/screen.h"

#include "wire/messages/workspace_batch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <lz4.h>
#include <turbojpeg.h>

#define W 500
#define H 330

static uint8_t now[W * H * 4], page[W * H * 4];
static uint64_t seed;

static unsigned rnd(unsigned below)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(seed >> 33) % below;
}

static unsigned number(const uint8_t *p, size_t bytes)
{
    unsigned v = 0;
    for (size_t i = 0; i < bytes; i++) {
        v |= (unsigned)p[i] << 8 * i;
    }
    return v;
}

static void put_pixel(unsigned x, unsigned y, const uint8_t rgb[3])
{
    assert_true(x < W && y < H);
    memcpy(page + (y * W + x) * 4, rgb, 3);
}

static void draw_qoi(struct blob codes, unsigned x0, unsigned y0, unsigned w, unsigned h)
{
    uint8_t index[64][3] = {{0}}, p[3] = {0};
    size_t at = 0;
    unsigned run = 0;
    for (unsigned i = 0; i < w * h; i++) {
        if (run > 0) {
            run--;
        } else {
            assert_true(at < codes.len);
            const uint8_t t = codes.data[at++];
            if (t == 0xfe) {
                memcpy(p, codes.data + at, 3);
                at += 3;
            } else if (t >= 0xc0) {
                run = t & 63;
            } else if (t < 0x40) {
                memcpy(p, index[t], 3);
            } else if (t < 0x80) {
                p[0] = (uint8_t)(p[0] + (t >> 4 & 3) - 2);
                p[1] = (uint8_t)(p[1] + (t >> 2 & 3) - 2);
                p[2] = (uint8_t)(p[2] + (t & 3) - 2);
            } else {
                const int green = (t & 63) - 32, k = codes.data[at++];
                p[0] = (uint8_t)(p[0] + green + (k >> 4) - 8);
                p[1] = (uint8_t)(p[1] + green);
                p[2] = (uint8_t)(p[2] + green + (k & 15) - 8);
            }
            memcpy(index[(p[0] * 3 + p[1] * 5 + p[2] * 7 + 255 * 11) % 64], p, 3);
        }
        put_pixel(x0 + i % w, y0 + i / w, p);
    }
    assert_int_equal(at, codes.len);
}

static void draw_jpeg(struct blob picture, unsigned x0, unsigned y0, unsigned w, unsigned h)
{
    static uint8_t pixels[W * H * 4];
    void *jpeg = tjInitDecompress();
    assert_int_equal(tjDecompress2(jpeg, picture.data, picture.len, pixels, (int)w, (int)w * 4,
                                   (int)h, TJPF_RGBX, 0),
                     0);
    (void)tjDestroy(jpeg);
    for (unsigned i = 0; i < w * h; i++) {
        put_pixel(x0 + i % w, y0 + i / w, pixels + 4 * i);
    }
}

static void draw(struct blob frames, unsigned count)
{
    static uint8_t codes[TILE * TILE * 5];
    size_t at = 0;
    for (; count > 0; count--) {
        const uint8_t *f = frames.data + at;
        const unsigned op = number(f, 2), x = number(f + 2, 2), y = number(f + 4, 2),
                       w = number(f + 6, 2), h = number(f + 8, 2);
        const struct blob body = blob_of(f + DISPLAY_HEAD, number(f + 10, 4));
        at += DISPLAY_HEAD + body.len;
        assert_true(at <= frames.len);
        if (op == DISPLAY_COPY) {
            const unsigned from_x = number(body.data, 2), from_y = number(body.data + 2, 2);
            for (unsigned i = 0; i < h; i++) {
                const unsigned row = from_y > y ? i : h - 1 - i;
                memmove(page + ((y + row) * W + x) * 4, page + ((from_y + row) * W + from_x) * 4,
                        (size_t)w * 4);
            }
        } else if (op == DISPLAY_FILL) {
            for (unsigned i = 0; i < w * h; i++) {
                put_pixel(x + i % w, y + i / w, body.data);
            }
        } else if (op == DISPLAY_LOSSLESS) {
            const int len = LZ4_decompress_safe((const char *)body.data + 4, (char *)codes,
                                                (int)body.len - 4, sizeof codes);
            assert_int_equal(len, number(body.data, 4));
            draw_qoi(blob_of(codes, (size_t)len), x, y, w, h);
        } else {
            assert_int_equal(op, DISPLAY_JPEG);
            draw_jpeg(body, x, y, w, h);
        }
    }
    assert_int_equal(at, frames.len);
}

static void assert_same(bool blue_first)
{
    const size_t red = blue_first ? 2 : 0;
    for (size_t i = 0; i < sizeof now; i += 4) {
        const uint8_t painted[] = {now[i + red], now[i + 1], now[i + 2 - red]};
        if (memcmp(painted, page + i, 3) != 0) {
            fail_msg("pixel %zu, %zu differs", i / 4 % W, i / 4 / W);
        }
    }
}

static void paint(struct screen *s, unsigned x, unsigned y, unsigned w, unsigned h, bool noise)
{
    const unsigned colour = rnd(1u << 24);
    for (unsigned j = y; j < y + h; j++) {
        for (unsigned i = x; i < x + w; i++) {
            const unsigned c = noise ? rnd(1u << 24) : colour + (i * j / 64) % 3;
            const uint8_t rgb[] = {(uint8_t)c, (uint8_t)(c >> 8), (uint8_t)(c >> 16),
                                   (uint8_t)rnd(256)};
            memcpy(now + (j * W + i) * 4, rgb, 4);
        }
    }
    screen_damage(s, (int)x, (int)y, (int)w, (int)h);
}

static void send(struct screen *s, uint32_t now_ms)
{
    struct buf out;
    buf_init(&out, BATCH_MAX);
    unsigned frames = screen_encode(s, now_ms, &out);
    assert_int_equal(out.err, 0);
    draw(buf_blob(&out), frames);
    buf_fini(&out);
}

/* All that moves is without loss once it rests, whatever was copied, filled or filmed on the way. */
static void test_the_page_shows_what_was_painted(void **state)
{
    (void)state;
    for (seed = 1; seed < 8; seed += 3) {
        struct screen s = {.w = 0};
        uint32_t t = 1000;
        memset(now, 0, sizeof now);
        memset(page, 0x55, sizeof page);
        screen_size(&s, W, H, now);
        for (int i = 0; i < 120; i++, t += rnd(60)) {
            const unsigned x = rnd(W - 1), y = rnd(H - 1);
            if (rnd(4) == 0) { /* scrolls */
                const unsigned by = 1 + rnd(40);
                memmove(now, now + (size_t)by * W * 4, (size_t)(H - by) * W * 4);
                paint(&s, 0, H - by, W, by, true);
                screen_damage(&s, 0, 0, W, H);
            } else {
                paint(&s, x, y, 1 + rnd(W - x - 1), 1 + rnd(H - y - 1), rnd(2) == 0);
            }
            send(&s, t);
        }
        send(&s, t + 1000);
        assert_same(false);
        assert_false(s.waits);
        screen_fini(&s);
    }
}

static void test_what_is_painted_again_costs_nothing_and_a_film_is_small(void **state)
{
    struct screen s = {.w = 0};
    struct buf out;
    size_t before = 0;
    (void)state;
    seed = 5;
    buf_init(&out, BATCH_MAX);
    screen_size(&s, W, H, now);
    paint(&s, 0, 0, W, H, true);
    assert_true(screen_encode(&s, 0, &out) > 0);
    before = out.len;
    screen_damage(&s, 0, 0, W, H);
    assert_int_equal(screen_encode(&s, 10, &out), 0);
    for (uint32_t i = 0; i < 10; i++) {
        paint(&s, 0, 0, W, H, true);
        buf_clear(&out);
        (void)screen_encode(&s, 20 + 33 * i, &out);
    }
    assert_true(out.len < before / 2);
    buf_fini(&out);
    screen_fini(&s);
}

static void test_pixels_that_begin_with_blue_keep_their_colour(void **state)
{
    struct screen s = {.w = 0};
    (void)state;
    screen_size(&s, W, H, now);
    s.blue_first = true;
    for (uint32_t t = 1000; t < 1300; t += 30) {
        paint(&s, 0, 0, W, H, true);
        for (size_t i = 0; i < sizeof now; i += 4) {
            now[i] = 0;
            now[i + 2] = 255;
        }
        send(&s, t);
    }
    assert_int_equal(s.tiles[0].lossy, 1);
    assert_true(page[0] > page[2] + 100);
    for (size_t i = 0; i < (size_t)TILE * W * 4; i += 4) { /* tiles of one colour */
        memcpy(now + i, "\1\2\3", 4);
    }
    screen_damage(&s, 0, 0, W, TILE);
    send(&s, 2000);
    send(&s, 3000);
    assert_same(true);
    screen_fini(&s);
}

/* A server that hears of a film sends JPEG, in which nothing could be found to have scrolled. */
static void test_a_film_is_one_after_a_while_and_what_scrolls_is_none(void **state)
{
    struct screen s = {.w = 0};
    uint32_t t = 1000;
    (void)state;
    screen_size(&s, W, H, now);
    for (; t < 2500; t += 30) {
        memmove(now, now + (size_t)100 * W * 4, (size_t)(H - 100) * W * 4);
        paint(&s, 0, H - 100, W, 100, true);
        screen_damage(&s, 0, 0, W, H);
        send(&s, t);
        assert_false(screen_has_film(&s, t));
    }
    for (; t < 3500; t += 30) {
        paint(&s, 0, 0, W, H, true);
        send(&s, t);
        assert_true(t > 2900 || !screen_has_film(&s, t));
    }
    assert_true(screen_has_film(&s, t));
    assert_false(screen_has_film(&s, t + 600));
    screen_fini(&s);
}

static void test_a_little_beside_a_film_goes_ahead_of_it(void **state)
{
    const size_t corner = sizeof now - 4;
    struct screen s = {.w = 0};
    struct buf out;
    (void)state;
    buf_init(&out, BATCH_MAX);
    screen_size(&s, W, H, now);
    for (uint32_t t = 1000; t < 1300; t += 30) {
        paint(&s, 0, 0, 4 * TILE, 2 * TILE, true);
        send(&s, t);
    }
    paint(&s, 0, 0, 4 * TILE, 2 * TILE, true);
    paint(&s, W - TILE, H - 1, TILE, 1, true); /* two tiles */
    assert_int_equal(screen_encode_beside(&s, 1, 1300, &out), 0);
    assert_int_equal(screen_encode_beside(&s, 2, 1300, &out), 2);
    draw(buf_blob(&out), 2);
    assert_memory_equal(page + corner, now + corner, 3);
    buf_clear(&out);
    assert_int_equal(screen_encode(&s, 1305, &out), 1);
    assert_int_equal(out.data[0], DISPLAY_JPEG);
    send(&s, 2000);
    assert_same(false);
    buf_fini(&out);
    screen_fini(&s);
}

/* A player that is paused, or the still part of a window that is painted as a whole. */
static void test_what_stands_still_is_exact_though_it_is_painted_again_and_again(void **state)
{
    struct screen s = {.w = 0};
    uint32_t t = 1000;
    (void)state;
    screen_size(&s, W, H, now);
    for (; t < 1300; t += 30) {
        paint(&s, 0, 0, W, H, true);
        send(&s, t);
    }
    for (; t < 2000; t += 30) {
        screen_damage(&s, 0, 0, W, H);
        send(&s, t);
    }
    assert_same(false);
    screen_fini(&s);
}

/* Of grain nothing can be saved, and all of it is more than a batch takes. */
static void test_a_photograph_on_a_large_screen_comes_in_several_batches(void **state)
{
    enum { WIDE = 3840, HIGH = 2160 };
    struct screen s = {.w = 0};
    struct buf out;
    size_t pixels = 0;
    uint8_t *photograph = xmalloc((size_t)WIDE * HIGH * 4);
    (void)state;
    for (size_t i = 0; i < (size_t)WIDE * HIGH; i++) {
        const uint32_t colour = rnd(1u << 24);
        memcpy(photograph + 4 * i, &colour, 4);
    }
    buf_init(&out, BATCH_MAX);
    screen_size(&s, WIDE, HIGH, photograph);
    for (uint32_t t = 0; s.waits; t++) {
        buf_clear(&out);
        (void)screen_encode(&s, t, &out);
        assert_int_equal(out.err, 0);
        for (size_t at = 0; at < out.len; at += DISPLAY_HEAD + number(out.data + at + 10, 4)) {
            pixels += (size_t)number(out.data + at + 6, 2) * number(out.data + at + 8, 2);
        }
    }
    assert_int_equal(pixels, (size_t)WIDE * HIGH);
    assert_memory_equal(s.sent + ((size_t)WIDE * HIGH - 1) * 4,
                        photograph + ((size_t)WIDE * HIGH - 1) * 4, 3);
    buf_fini(&out);
    screen_fini(&s);
    free(photograph);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_page_shows_what_was_painted),
        cmocka_unit_test(test_what_is_painted_again_costs_nothing_and_a_film_is_small),
        cmocka_unit_test(test_pixels_that_begin_with_blue_keep_their_colour),
        cmocka_unit_test(test_a_film_is_one_after_a_while_and_what_scrolls_is_none),
        cmocka_unit_test(test_a_little_beside_a_film_goes_ahead_of_it),
        cmocka_unit_test(test_what_stands_still_is_exact_though_it_is_painted_again_and_again),
        cmocka_unit_test(test_a_photograph_on_a_large_screen_comes_in_several_batches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
