/* What the workers of all protocols have in common: the channel to the node, and what of the desktop the page has not drawn yet.
 *
 *   node ── batches (wire/messages/workspace_batch.h) ── standard input ── worker ── the connection that the node has dialled ── server
 *
 * The connection comes first, as a descriptor. A worker dials nothing, opens nothing, and ends with its node's socket. */
#ifndef RAP_WORKER_WORKER_H
#define RAP_WORKER_WORKER_H

#include "wire/messages/workspace_batch.h"
#include "desktop_worker/screen.h"

#define SCAN_CODES 0x200

struct worker_calls {
    void (*input)(void *data, const uint8_t one[INPUT_BYTES]);
    void (*size)(void *data, int w, int h, int scale);
    void (*clipboard)(void *data, struct blob text); /* lines end with \n */
};

/* Of the picture that the server paints. */
enum worker_picture {
    PICTURE_UNTOLD /* its protocol does not say */,
    PICTURE_BEGUN,
    PICTURE_WHOLE
};

struct worker {
    const struct worker_calls *calls;
    void *data;
    struct screen screen;
    struct buf in, frames;
    struct buf clipboard; /* in pieces, until the last one */
    int target;           /* the server */
    _Atomic bool over;    /* the node has closed, or said what no node says */
    bool open;            /* the page said what it is */
    int w, h, scale;      /* ... */
    uint32_t layout;      /* ... of its keyboard */
    bool signed_in;       /* there is: */
    char user[256], password[256];
    bool pinned; /* the server has to show this certificate: */
    uint8_t pin[32];
    char advice[256]; /* ... or people do this */
    bool has_policy;  /* CONTROL_POLICY has arrived, and a later one is ignored */
    bool legacy_rdp_allowed;
    uint32_t sequence[CHANNELS_END], drawn;
    unsigned seen; /* of screen.fresh, and since when: */
    uint32_t first_ms, last_ms;
    uint32_t input_ms; /* the last key or move of the mouse */
    enum worker_picture picture;
    uint32_t alive_ms;         /* the watchdog has heard of it */
    bool shown;                /* a picture was sent */
    bool held[SCAN_CODES];     /* keys */
    uint8_t hand[INPUT_BYTES]; /* the last that the mouse did */
};

uint32_t worker_ms(void);
void worker_init(struct worker *k, const struct worker_calls *calls, void *data);
/* worker_init, and takes the connection to the server from the node. False: there is none. */
bool worker_begin(struct worker *k, const struct worker_calls *calls, void *data);
void worker_fini(struct worker *k);
/* Some of what the node says. */
void worker_take(struct worker *k, struct blob said);
/* What it says now, without waiting. */
void worker_hear(struct worker *k);
/* Before the connection to the server ends: many go on with a key that was pressed when somebody's network went. */
void worker_let_go(struct worker *k);
/* Until the page has said what it is. */
void worker_await_page(struct worker *k);
/* Until there are k->user and k->password, for which it asks the page if need be: "password", or "user" for both. False: the node is gone. */
bool worker_await_sign_in(struct worker *k, const char *what);
/* The first one that a server shows is told to the node. False: it is another one, and the page has heard so. */
bool worker_check_certificate(struct worker *k, const uint8_t sha256[32]);
/* From any thread, as is worker_say_clipboard: FreeRDP has one for the clipboard. */
void worker_send(struct worker *k, enum batch_channel channel, unsigned flags, unsigned frames,
                 struct blob body);
void worker_say_state(struct worker *k, const char *state, const char *code, const char *text);
/* As its first words: what shuts it in (desktop_worker/confine.h).
 * Returns false if a layer is missing. The worker must then exit before it reads from the server. */
bool worker_say_layers(struct worker *k, unsigned layers);
void worker_say_cursor(struct worker *k, int x, int y, int w, int h, const uint8_t *rgba);
/* Of what is too long, the length alone: people hear that. */
void worker_say_clipboard(struct worker *k, struct blob text);
/* The desktop has this size from here on. */
void worker_sized(struct worker *k, int w, int h, const uint8_t *pixels);
/* Sends what changed, if the page has drawn what it was sent. How long it may be until it has to be called again: a worker that
 * does not call it counts as one that hangs (desktop_worker/watchdog.h). */
int worker_flush(struct worker *k);
/* After reading from the server. One that keeps the end of a picture back until its beginning is acknowledged (Nagle's algorithm) would wait
 * 40 ms for that. */
void worker_confirm(const struct worker *k);
/* Whether the page could be sent something. */
bool worker_has_room(const struct worker *k);

#endif
