#include "desktop_worker/screen.h"

#include "wire/messages/workspace_batch.h"
#include "desktop_worker/scroll.h"

#include <lz4.h>
#include <turbojpeg.h>

#define REST_MS 300   /* then what was sent as JPEG is sent without loss */
#define OFTEN_MS 500  /* changes within that time of each other are a film's */
#define FILM_HEAT 4
#define FILM_TILES 8 /* so many of them, */
#define FILM_MS 500  /* for so long, are one for the server, too */
#define QUALITY 75
#define FULL_BYTES (BATCH_MAX / 2) /* a photograph on a large screen is more than a batch takes */
#define SCROLL_TILES 8 /* as many have to change for a look at whether they moved */
#define LOOK_MS 250 /* between two such looks while a film plays */

enum screen_change {
    SAME,
    PAINTED,
    UNKNOWN /* to the page */,
    RESTS /* and is to be without loss */
};

static struct tile *tile_at(const struct screen *s, int column, int row)
{
    return &s->tiles[(size_t)row * (size_t)s->across + (size_t)column];
}

static size_t count_of(const struct screen *s)
{
    return (size_t)s->across * (size_t)s->down;
}

static int min(int a, int b)
{
    return a < b ? a : b;
}

void screen_fini(struct screen *s)
{
    free(s->sent);
    free(s->tiles);
    if (s->jpeg != NULL) {
        (void)tjDestroy(s->jpeg);
    }
    *s = (struct screen){.w = 0};
}

void screen_size(struct screen *s, int w, int h, const uint8_t *now)
{
    CHECK(w > 0 && h > 0 && w <= SCREEN_SIDE_MAX && h <= SCREEN_SIDE_MAX);
    screen_fini(s);
    *s = (struct screen){.w = w,
                         .h = h,
                         .across = (w + TILE - 1) / TILE,
                         .down = (h + TILE - 1) / TILE,
                         .now = now,
                         .jpeg = tjInitCompress()};
    CHECK(s->jpeg != NULL);
    s->sent = xcalloc((size_t)w * (size_t)h, 4);
    s->tiles = xcalloc(count_of(s), sizeof *s->tiles);
    screen_resync(s);
}

void screen_resync(struct screen *s)
{
    for (size_t i = 0; i < count_of(s); i++) {
        s->tiles[i].change = UNKNOWN;
    }
    s->waits = true;
}

void screen_damage(struct screen *s, int x, int y, int w, int h)
{
    int right = min((x + w + TILE - 1) / TILE, s->across),
        below = min((y + h + TILE - 1) / TILE, s->down);
    for (int j = y / TILE; j < below; j++) {
        for (int i = x / TILE; i < right; i++) {
            struct tile *t = tile_at(s, i, j);
            if (t->change == SAME) {
                t->change = PAINTED;
                s->fresh++;
            }
        }
    }
    s->waits = true;
}

/* --- frames --- */

static void put_frame(struct buf *out, enum batch_display op, const struct area *a,
                      struct blob body)
{
    const uint32_t v[] = {op, (uint32_t)a->x0, (uint32_t)a->y0, (uint32_t)(a->x1 - a->x0),
                          (uint32_t)(a->y1 - a->y0)};
    uint8_t head[DISPLAY_HEAD];
    for (size_t i = 0; i < ARRAY_SIZE(v); i++) {
        head[2 * i] = (uint8_t)v[i];
        head[2 * i + 1] = (uint8_t)(v[i] >> 8);
    }
    for (size_t i = 0; i < 4; i++) {
        head[10 + i] = (uint8_t)(body.len >> 8 * i);
    }
    buf_add(out, head, sizeof head);
    buf_add(out, body.data, body.len);
}

static uint8_t *sent_at(const struct screen *s, int x, int y)
{
    return s->sent + ((size_t)y * (size_t)s->w + (size_t)x) * 4;
}

static const uint8_t *now_at(const struct screen *s, int x, int y)
{
    return s->now + ((size_t)y * (size_t)s->w + (size_t)x) * 4;
}

/* The fourth byte of a pixel is nobody's. */
static bool same_pixel(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, 3) == 0;
}

static void put_lossless(const struct area *a, struct blob codes, struct buf *out)
{
    static uint8_t packed[4 + LZ4_COMPRESSBOUND(TILE * TILE * 5)];
    for (size_t i = 0; i < 4; i++) {
        packed[i] = (uint8_t)(codes.len >> 8 * i);
    }
    int n = LZ4_compress_default((const char *)codes.data, (char *)packed + 4, (int)codes.len,
                                 (int)sizeof packed - 4);
    CHECK(n > 0);
    put_frame(out, DISPLAY_LOSSLESS, a, blob_of(packed, (size_t)n + 4));
}

static unsigned put_scrolled(struct screen *s, const struct area *a, uint32_t now_ms,
                             struct buf *out)
{
    uint8_t lossy = 0;
    struct scrolled m;
    if (!scroll_find(s, a, &m)) {
        return 0;
    }
    const uint8_t from[] = {(uint8_t)a->x0, (uint8_t)(a->x0 >> 8), (uint8_t)m.from,
                            (uint8_t)(m.from >> 8)};
    put_frame(out, DISPLAY_COPY, &(struct area){a->x0, m.to, a->x1, m.to + m.rows},
              blob_of(from, sizeof from));
    for (int i = 0; i < m.rows; i++) {
        int row = m.from > m.to ? i : m.rows - 1 - i;
        memmove(sent_at(s, a->x0, m.to + row), sent_at(s, a->x0, m.from + row),
                (size_t)(a->x1 - a->x0) * 4);
    }
    for (int j = a->y0 / TILE; j * TILE < a->y1; j++) {
        for (int i = a->x0 / TILE; i * TILE < a->x1; i++) {
            lossy |= tile_at(s, i, j)->lossy;
        }
    }
    /* The copy may have spoilt what did not move, and what was a JPEG is one where it went. */
    for (int j = a->y0 / TILE; j * TILE < a->y1; j++) {
        for (int i = a->x0 / TILE; i * TILE < a->x1; i++) {
            struct tile *t = tile_at(s, i, j);
            t->change = t->change == SAME ? PAINTED : t->change;
            t->last_ms = lossy != 0 ? now_ms : t->last_ms;
            t->lossy = lossy;
        }
    }
    return 1;
}

/* --- a tile --- */

/* What of it differs from what the page shows. False: nothing. */
static bool differing(const struct screen *s, const struct area *tile, struct area *ret)
{
    *ret = (struct area){tile->x1, tile->y1, tile->x0, tile->y0};
    for (int y = tile->y0; y < tile->y1; y++) {
        int left = tile->x0, right = tile->x1;
        while (left < right && same_pixel(now_at(s, left, y), sent_at(s, left, y))) {
            left++;
        }
        if (left == right) {
            continue;
        }
        while (same_pixel(now_at(s, right - 1, y), sent_at(s, right - 1, y))) {
            right--;
        }
        ret->x0 = min(ret->x0, left);
        ret->x1 = right > ret->x1 ? right : ret->x1;
        ret->y0 = min(ret->y0, y);
        ret->y1 = y + 1;
    }
    return ret->y1 > ret->y0;
}

static bool is_one_colour(const struct screen *s, const struct area *a)
{
    const uint8_t *first = now_at(s, a->x0, a->y0);
    for (int y = a->y0; y < a->y1; y++) {
        for (int x = a->x0; x < a->x1; x++) {
            if (!same_pixel(now_at(s, x, y), first)) {
                return false;
            }
        }
    }
    return true;
}

static bool rests(const struct tile *t, uint32_t now_ms)
{
    return t->lossy != 0 && now_ms - t->last_ms > REST_MS;
}

static unsigned put_tile(struct screen *s, int column, int row, uint32_t now_ms, struct buf *out)
{
    static uint8_t codes[TILE * TILE * 5];
    struct tile *t = tile_at(s, column, row);
    const struct area whole = {column * TILE, row * TILE, min(column * TILE + TILE, s->w),
                               min(row * TILE + TILE, s->h)};
    struct area a = whole;
    enum screen_change how = t->change;
    t->change = SAME;
    if (how == PAINTED && !differing(s, &whole, &a)) {
        how = rests(t, now_ms) ? RESTS : SAME;
        a = whole;
    }
    if (how == SAME) {
        return 0;
    }
    t->heat = (uint16_t)((now_ms - t->last_ms < OFTEN_MS ? t->heat : 0) + (how == PAINTED));
    t->last_ms = now_ms;
    const int w = a.x1 - a.x0, h = a.y1 - a.y0;
    for (int y = a.y0; y < a.y1; y++) {
        memcpy(sent_at(s, a.x0, y), now_at(s, a.x0, y), (size_t)w * 4);
    }
    if (how != PAINTED) {
        t->lossy = 0;
    }
    if (is_one_colour(s, &a)) {
        const uint8_t *p = now_at(s, a.x0, a.y0);
        const uint8_t colour[] = {p[s->blue_first ? 2 : 0], p[1], p[s->blue_first ? 0 : 2], 0};
        put_frame(out, DISPLAY_FILL, &a, blob_of(colour, sizeof colour));
        return 1;
    }
    const bool often = how == PAINTED && t->heat > FILM_HEAT;
    size_t n = often && t->lossy != 0
                   ? 0
                   : qoi_put(now_at(s, a.x0, a.y0), (size_t)s->w * 4, w, h, s->blue_first, codes);
    if (often && (n == 0 || n > (size_t)w * (size_t)h)) {
        t->lossy = 2;
        return 0;
    }
    put_lossless(&a, blob_of(codes, n), out);
    return 1;
}

/* --- films --- */

/* The tiles from here to the right and down that go with this one: few large pictures. */
static struct area film_at(const struct screen *s, int column, int row)
{
    int right = column + 1, below = row + 1;
    while (right < s->across && tile_at(s, right, row)->lossy == 2) {
        right++;
    }
    for (bool all = true; below < s->down; below++) {
        for (int i = column; i < right; i++) {
            all = all && tile_at(s, i, below)->lossy == 2;
        }
        if (!all) {
            break;
        }
    }
    return (struct area){column, row, right, below};
}

static unsigned put_films(struct screen *s, struct buf *out)
{
    unsigned frames = 0;
    for (int j = 0; j < s->down; j++) {
        for (int i = 0; i < s->across; i++) {
            if (tile_at(s, i, j)->lossy != 2) {
                continue;
            }
            const struct area f = film_at(s, i, j);
            const struct area a = {f.x0 * TILE, f.y0 * TILE, min(f.x1 * TILE, s->w),
                                   min(f.y1 * TILE, s->h)};
            unsigned char *picture = NULL;
            unsigned long len = 0;
            for (int y = f.y0; y < f.y1; y++) {
                for (int x = f.x0; x < f.x1; x++) {
                    tile_at(s, x, y)->lossy = 1;
                }
            }
            CHECK(tjCompress2(s->jpeg, now_at(s, a.x0, a.y0), a.x1 - a.x0, s->w * 4, a.y1 - a.y0,
                              s->blue_first ? TJPF_BGRX : TJPF_RGBX, &picture, &len, TJSAMP_420,
                              QUALITY, TJFLAG_FASTDCT) == 0);
            put_frame(out, DISPLAY_JPEG, &a, blob_of(picture, len));
            tjFree(picture);
            frames++;
        }
    }
    return frames;
}

/* --- all --- */

/* Around all that was painted; how many tiles that is. None while the page lacks a tile, for nothing can be copied from that one. */
static unsigned painted(const struct screen *s, struct area *ret)
{
    unsigned count = 0;
    *ret = (struct area){s->w, s->h, 0, 0};
    for (int j = 0; j < s->down; j++) {
        for (int i = 0; i < s->across; i++) {
            if (tile_at(s, i, j)->change == UNKNOWN) {
                return 0;
            }
            if (tile_at(s, i, j)->change == PAINTED) {
                count++;
                ret->x0 = min(ret->x0, i * TILE);
                ret->y0 = min(ret->y0, j * TILE);
                ret->x1 = min(i * TILE + TILE > ret->x1 ? i * TILE + TILE : ret->x1, s->w);
                ret->y1 = min(j * TILE + TILE > ret->y1 ? j * TILE + TILE : ret->y1, s->h);
            }
        }
    }
    return count;
}

bool screen_has_film(const struct screen *s, uint32_t now_ms)
{
    return s->film_until_ms - s->film_from_ms >= FILM_MS && now_ms - s->film_until_ms < OFTEN_MS;
}

static bool is_beside(const struct tile *t)
{
    return t->change == PAINTED && t->lossy == 0;
}

unsigned screen_encode_beside(struct screen *s, unsigned most, uint32_t now_ms, struct buf *out)
{
    unsigned count = 0, frames = 0;
    for (size_t i = 0; i < count_of(s); i++) {
        count += is_beside(&s->tiles[i]);
    }
    if (count == 0 || count > most) {
        return 0;
    }
    for (int j = 0; j < s->down; j++) {
        for (int i = 0; i < s->across; i++) {
            frames += is_beside(tile_at(s, i, j)) ? put_tile(s, i, j, now_ms, out) : 0;
        }
    }
    return frames + put_films(s, out);
}

unsigned screen_encode(struct screen *s, uint32_t now_ms, struct buf *out)
{
    struct area around;
    unsigned frames = 0;
    for (size_t i = 0; i < count_of(s); i++) {
        struct tile *t = &s->tiles[i];
        if (t->change == SAME && rests(t, now_ms)) {
            t->change = RESTS;
        }
    }
    if ((!screen_has_film(s, now_ms) || now_ms - s->looked_ms >= LOOK_MS) &&
        painted(s, &around) >= SCROLL_TILES) {
        s->looked_ms = now_ms;
        frames += put_scrolled(s, &around, now_ms, out);
    }
    const bool scrolled = frames > 0;
    size_t left = count_of(s), films = 0; /* as JPEG a pixel takes about a byte at most */
    for (; left > 0 && out->len + films * TILE * TILE < FULL_BYTES; left--) {
        const size_t across = (size_t)s->across;
        frames += put_tile(s, (int)(s->first % across), (int)(s->first / across), now_ms, out);
        films += s->tiles[s->first].lossy == 2;
        s->first = (s->first + 1) % count_of(s);
    }
    frames += put_films(s, out);
    if (scrolled || (films >= FILM_TILES && now_ms - s->film_until_ms >= OFTEN_MS)) {
        s->film_from_ms = s->film_until_ms = now_ms;
    } else if (films >= FILM_TILES) {
        s->film_until_ms = now_ms;
    }
    s->fresh = 0;
    s->waits = left > 0;
    for (size_t i = 0; i < count_of(s); i++) {
        s->waits = s->waits || s->tiles[i].lossy != 0;
    }
    return frames;
}
