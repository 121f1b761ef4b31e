#include "desktop_worker/screen.h"

#define RUN_MAX 62

static uint8_t *put_run(uint8_t *out, int run)
{
    if (run > 0) {
        *out++ = (uint8_t)(0xc0 | (run - 1));
    }
    return out;
}

/* One that is not the pixel before, nor in the index. */
static uint8_t *put_new(uint8_t *out, const uint8_t *p, uint32_t before)
{
    int8_t r = (int8_t)(p[0] - (before & 255));
    int8_t g = (int8_t)(p[1] - (before >> 8 & 255));
    int8_t b = (int8_t)(p[2] - (before >> 16 & 255));
    int8_t rg = (int8_t)(r - g), bg = (int8_t)(b - g);
    if (r >= -2 && r < 2 && g >= -2 && g < 2 && b >= -2 && b < 2) {
        *out++ = (uint8_t)(0x40 | (r + 2) << 4 | (g + 2) << 2 | (b + 2));
    } else if (g >= -32 && g < 32 && rg >= -8 && rg < 8 && bg >= -8 && bg < 8) {
        *out++ = (uint8_t)(0x80 | (g + 32));
        *out++ = (uint8_t)((rg + 8) << 4 | (bg + 8));
    } else {
        *out++ = 0xfe;
        memcpy(out, p, 3);
        out += 3;
    }
    return out;
}

size_t qoi_put(const uint8_t *pixels, size_t stride, int w, int h, bool blue_first, uint8_t *out)
{
    uint32_t index[64] = {0}, before = 0;
    const uint8_t *begin = out;
    const size_t red = blue_first ? 2 : 0;
    int run = 0;
    for (int y = 0; y < h; y++) {
        const uint8_t *at = pixels + (size_t)y * stride;
        for (int x = 0; x < w; x++, at += 4) {
            const uint8_t p[] = {at[red], at[1], at[2 - red]};
            uint32_t v = (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16;
            if (v == before) {
                run++;
                if (run == RUN_MAX) {
                    out = put_run(out, run);
                    run = 0;
                }
                continue;
            }
            out = put_run(out, run);
            run = 0;
            unsigned k = (p[0] * 3u + p[1] * 5u + p[2] * 7u + 255u * 11u) % 64;
            if (index[k] == v) {
                *out++ = (uint8_t)k;
            } else {
                index[k] = v;
                out = put_new(out, p, before);
            }
            before = v;
        }
    }
    out = put_run(out, run);
    return (size_t)(out - begin);
}
