/* Rectangles in the encoding Tight: one colour, JPEG, or pixels that one of four streams of zlib has packed. A pixel is R G B. */
#include "desktop_worker/rfb.h"

#include <turbojpeg.h>

#define PACKED_FROM 12 /* bytes; fewer come as they are */

enum { HAS_FILTER = 4, FILL = 8, JPEG = 9 };
enum { FILTER_COPY, FILTER_PALETTE, FILTER_GRADIENT };

/* Seven bits, seven bits, and eight: 4 MiB at most. */
static uint32_t read_length(struct rfb *r)
{
    uint32_t len = 0;
    for (unsigned shift = 0; shift < 14; shift += 7) {
        const uint32_t byte = rfb_number(r, 1);
        len |= (byte & 127) << shift;
        if (byte < 128) {
            return len;
        }
    }
    return len | rfb_number(r, 1) << 14;
}

static void read_fill(struct rfb *r, const struct rfb_rect *a)
{
    uint8_t colour[4] = {0};
    rfb_get(r, colour, 3);
    for (int y = 0; y < a->h; y++) {
        uint8_t *to = rfb_pixel(r, a->x, a->y + y);
        for (int x = 0; x < a->w; x++, to += 4) {
            memcpy(to, colour, 4);
        }
    }
}

static void read_jpeg(struct rfb *r, const struct rfb_rect *a)
{
    int w = 0, h = 0, sampling, space;
    const uint32_t len = read_length(r);
    uint8_t *jpeg = xmalloc(len + 1);
    rfb_get(r, jpeg, len);
    if (r->jpeg == NULL) {
        r->jpeg = tjInitDecompress();
        CHECK(r->jpeg != NULL);
    }
    if (r->error == NULL &&
        (tjDecompressHeader3(r->jpeg, jpeg, len, &w, &h, &sampling, &space) != 0 || w != a->w ||
         h != a->h || w == 0 || h == 0 ||
         tjDecompress2(r->jpeg, jpeg, len, rfb_pixel(r, a->x, a->y), w, r->w * 4, h, TJPF_RGBX,
                       TJFLAG_FASTDCT | TJFLAG_FASTUPSAMPLE | TJFLAG_LIMITSCANS) != 0)) {
        rfb_fail(r, "protocol",
                 "the VNC server sent a JPEG image that is invalid or has the wrong size");
    }
    free(jpeg);
    rfb_roughen(r, a);
}

/* A pixel is told as what it differs by from left + above - above left. */
static void paint_gradient(const struct rfb *r, const struct rfb_rect *a, int y,
                           const uint8_t *from)
{
    uint8_t *to = rfb_pixel(r, a->x, a->y + y);
    const uint8_t *above = y > 0 ? rfb_pixel(r, a->x, a->y + y - 1) : NULL;
    for (int x = 0; x < a->w; x++) {
        for (int i = 4 * x; i < 4 * x + 3; i++) {
            const int guess = (x > 0 ? to[i - 4] : 0) +
                              (above == NULL ? 0 : above[i] - (x > 0 ? above[i - 4] : 0));
            to[i] = (uint8_t)(*from++ + (guess < 0 ? 0 : guess > 255 ? 255 : guess));
        }
    }
}

static void read_pixels(struct rfb *r, const struct rfb_rect *a, unsigned how)
{
    uint8_t palette[256][4] = {{0}};
    const unsigned filter = (how & HAS_FILTER) != 0 ? rfb_number(r, 1) : FILTER_COPY;
    const unsigned colours = filter == FILTER_PALETTE ? rfb_number(r, 1) + 1 : 0;
    if (filter > FILTER_GRADIENT) {
        rfb_fail(r, "protocol", "the VNC server used an unsupported encoding");
        return;
    }
    for (unsigned i = 0; i < colours; i++) {
        rfb_get(r, palette[i], 3);
    }
    const size_t w = (size_t)a->w, row = colours == 0 ? 3 * w : colours == 2 ? (w + 7) / 8 : w;
    const size_t all = row * (size_t)a->h;
    uint8_t *codes = xmalloc(all +
                             1); /* with a byte to spare, zlib reads on to the end of its block */
    if (all < PACKED_FROM) {
        rfb_get(r, codes, all);
    } else if (rfb_unpack(r, &r->streams[1 + (how & 3)], read_length(r), codes, all + 1) != all) {
        rfb_fail(r, "protocol", "the VNC server sent an image whose data does not match its size");
    }
    for (int y = 0; y < a->h && r->error == NULL; y++) {
        const uint8_t *from = codes + row * (size_t)y;
        uint8_t *to = rfb_pixel(r, a->x, a->y + y);
        if (filter == FILTER_GRADIENT) {
            paint_gradient(r, a, y, from);
            continue;
        }
        for (size_t x = 0; x < w; x++, to += 4) {
            memcpy(to,
                   colours == 0   ? from + 3 * x
                   : colours == 2 ? palette[from[x / 8] >> (7 - x % 8) & 1]
                                  : palette[from[x]],
                   3);
        }
    }
    free(codes);
}

void rfb_tight(struct rfb *r, const struct rfb_rect *a)
{
    const unsigned control = rfb_number(r, 1), how = control >> 4;
    for (unsigned i = 0; i < 4; i++) {
        if ((control >> i & 1) != 0 && r->streams[1 + i].begun) {
            (void)inflateReset(&r->streams[1 + i].z);
        }
    }
    if (how == FILL) {
        read_fill(r, a);
    } else if (how == JPEG) {
        read_jpeg(r, a);
    } else if (how < FILL) {
        read_pixels(r, a, how);
    } else {
        rfb_fail(r, "protocol", "the VNC server used an unsupported encoding");
    }
}
