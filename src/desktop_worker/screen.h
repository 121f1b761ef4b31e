/* From a painted desktop to frames for the page (wire/messages/workspace_batch.h). No protocol of a server, no files, no sockets.
 *
 * What changed is found by comparing with what was sent, in tiles: painting the same again costs nothing. What scrolled is told as a
 * copy, one colour as a fill, the rest without loss. What changes again and again in many colours is sent as JPEG, and without loss
 * once it rests. */
#ifndef RAP_WORKER_SCREEN_H
#define RAP_WORKER_SCREEN_H

#include "base/buf.h"

#define SCREEN_SIDE_MAX 8192 /* pixels */
/* The arguments are the width, the height and SCREEN_SIDE_MAX. */
#define SCREEN_TOO_LARGE \
    "The remote desktop has %d x %d pixels, which exceeds the limit of %d pixels per side."
#define TILE 64

struct tile {
    uint8_t change;   /* enum screen_change */
    uint8_t lossy;    /* 1: the page has it as JPEG; 2: it is about to */
    uint16_t heat;    /* changes, each within half a second of the one before */
    uint32_t last_ms; /* it was sent */
};

struct screen {
    int w, h, across, down; /* pixels; tiles */
    const uint8_t *now;     /* what the server painted: R G B x, w * 4 bytes a row */
    bool blue_first;        /* B G R x instead; set after screen_size */
    uint8_t *sent;          /* what the page shows */
    struct tile *tiles;
    void *jpeg;
    size_t first;   /* tile of the next batch: the last one had no room for it */
    unsigned fresh; /* tiles painted since the last batch */
    uint32_t film_from_ms, film_until_ms; /* batches had a film, one after the other */
    uint32_t looked_ms;                   /* for what scrolled */
    bool waits;                           /* there is something to send, now or later */
};

/* now: w * h * 4 bytes, until the next call or screen_fini. */
void screen_size(struct screen *s, int w, int h, const uint8_t *now);
void screen_fini(struct screen *s);
void screen_damage(struct screen *s, int x, int y, int w, int h);
/* What the page shows is not known: all is sent. */
void screen_resync(struct screen *s);
/* Adds frames to out, and returns how many. What a batch has no room for waits for the next one. */
unsigned screen_encode(struct screen *s, uint32_t now_ms, struct buf *out);

/* The same for what was painted beside a film, if that is at most `most` tiles. The film waits for screen_encode. */
unsigned screen_encode_beside(struct screen *s, unsigned most, uint32_t now_ms, struct buf *out);

/* Whether a film has played for a while, and still does. What scrolls is none. */
bool screen_has_film(const struct screen *s, uint32_t now_ms);

/* The codes of QOI (qoiformat.org) without its head and end, colours only. out: w * h * 5 bytes. Returns the length. */
size_t qoi_put(const uint8_t *pixels, size_t stride, int w, int h, bool blue_first, uint8_t *out);

#endif
