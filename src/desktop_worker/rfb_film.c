/* What is asked of the server. A film without loss keeps it so busy that keys wait, so while one plays it may send JPEG. It then does so
 * for whatever has many colours: such tiles are rough, and are asked for again without loss once they rest. */
#include "desktop_worker/rfb.h"
#include "desktop_worker/screen.h"

#define REST_MS 200  /* less than the screen's, which then sends a tile without loss once */
#define MEND_MS 1000 /* between two times: each costs a picture of the film without loss */

static int tiles_of(int pixels)
{
    return (pixels + TILE - 1) / TILE;
}

static uint32_t *rough_at(const struct rfb *r, int column, int row)
{
    return &r->rough[(size_t)row * (size_t)tiles_of(r->w) + (size_t)column];
}

void rfb_roughen(struct rfb *r, const struct rfb_rect *a)
{
    for (int j = a->y / TILE; j < tiles_of(a->y + a->h); j++) {
        for (int i = a->x / TILE; i < tiles_of(a->x + a->w); i++) {
            *rough_at(r, i, j) = r->now_ms | 1;
            r->has_rough = true;
        }
    }
}

bool rfb_is_rough(const struct rfb *r, const struct rfb_rect *a)
{
    for (int j = a->y / TILE; r->has_rough && j < tiles_of(a->y + a->h); j++) {
        for (int i = a->x / TILE; i < tiles_of(a->x + a->w); i++) {
            if (*rough_at(r, i, j) != 0) {
                return true;
            }
        }
    }
    return false;
}

static void allow_jpeg(struct rfb *r, bool lossy)
{
    if (r->lossy != lossy) {
        r->lossy = lossy;
        rfb_say_encodings(r);
    }
}

/* One request around all that rests: some servers remember only the last one. */
static void mend(struct rfb *r)
{
    int left = r->w, top = r->h, right = 0, below = 0;
    r->has_rough = false;
    for (int y = 0; y < r->h; y += TILE) {
        for (int x = 0; x < r->w; x += TILE) {
            uint32_t *since_ms = rough_at(r, x / TILE, y / TILE);
            if (*since_ms != 0 && (r->now_ms | 1) - *since_ms >= REST_MS) {
                *since_ms = 0;
                left = x < left ? x : left;
                top = y < top ? y : top;
                right = x + TILE > right ? x + TILE : right;
                below = y + TILE;
            }
            r->has_rough = r->has_rough || *since_ms != 0;
        }
    }
    if (right > 0) {
        allow_jpeg(r, false);
        rfb_ask_for(r, &(struct rfb_rect){left, top, (right < r->w ? right : r->w) - left,
                                          (below < r->h ? below : r->h) - top});
        r->mends = true;
        r->mended_ms = r->now_ms;
    }
}

void rfb_want(struct rfb *r, bool film, uint32_t now_ms)
{
    r->now_ms = now_ms;
    if (r->paints) {
        return;
    }
    if (r->has_rough && now_ms - r->mended_ms >= MEND_MS) {
        mend(r);
    }
    allow_jpeg(r, film && !r->mends);
    if (!r->asked) {
        rfb_ask(r, false);
    }
}
