/* A desktop as it travels between the person's page and the worker that speaks with the desktop's server:
 *
 *   page ══ WebSocket ══ entry node ══ fabric, under the lease ══ egress node ── worker ── server
 *
 * Batches go both ways as they are: a head of 16 bytes, little endian, then `length` bytes. Nodes read the head alone. */
#ifndef RAP_WIRE_WORKSPACE_BATCH_H
#define RAP_WIRE_WORKSPACE_BATCH_H

#include "base/base.h"

#define BATCH_SCHEMA "rap.remote_workspace_frame_batch.v1"
#define BATCH_MEDIA_TYPE "application/vnd.rap.remote-workspace-frame-batch"
/* What a lease, the node's session and the probe call the way, with the resource's id in between. */
#define BATCH_PATH_HEAD "remote-workspaces/"
#define BATCH_PATH_TAIL "/streams/{channel_class}"
#define BATCH_HEAD 16
#define BATCH_MAX ((size_t)16 << 20)
#define BATCH_KEY 1   /* flag: it needs no batch before it */
#define BATCH_PROBE 2 /* flag: for the contract probe; nothing is in it */

enum batch_way { BATCH_NO_WAY, BATCH_TO_PAGE = 1, BATCH_TO_WORKER = 2, BATCH_BOTH = 3 };
/* What becomes of a batch that nobody takes: a newer one stands for it, or its sender waits. */
enum batch_full { BATCH_DROPS, BATCH_WAITS };

/* number, name, which way, when full */
#define BATCH_CHANNELS(X)                              \
    X(1, display, BATCH_TO_PAGE, BATCH_DROPS)          \
    X(2, input, BATCH_TO_WORKER, BATCH_WAITS)          \
    X(3, control, BATCH_BOTH, BATCH_WAITS)             \
    X(4, cursor, BATCH_TO_PAGE, BATCH_DROPS)           \
    X(5, clipboard, BATCH_BOTH, BATCH_WAITS)           \
    X(6, audio, BATCH_TO_PAGE, BATCH_DROPS)            \
    X(7, file, BATCH_BOTH, BATCH_WAITS)
#define X(number, name, way, full) CHANNEL_##name = number,
enum batch_channel { BATCH_CHANNELS(X) CHANNELS_END };
#undef X

struct batch {
    uint8_t channel, flags;
    uint16_t frames;
    uint32_t sequence, time_ms, length;
};

struct batch_channel_is {
    const char *name;
    enum batch_way way;
    enum batch_full full;
};
/* NULL: there is no such channel. */
const struct batch_channel_is *batch_channel_of(uint8_t number);

void batch_put(const struct batch *b, uint8_t out[BATCH_HEAD]);
void batch_get(const uint8_t in[BATCH_HEAD], struct batch *ret);
/* Why it cannot go that way: a reason that programs know; NULL: it can. */
const char *batch_refusal(const struct batch *b, enum batch_way way);

/* Of `display`, each {op, x, y, w, h: 2 bytes; length: 4} and so many bytes. */
enum batch_display {
    DISPLAY_COPY = 1, /* from {x, y} */
    DISPLAY_FILL,     /* {r, g, b, 0} */
    DISPLAY_LOSSLESS, /* {4 bytes: length of the codes} and an LZ4 block of QOI codes */
    DISPLAY_JPEG,
    DISPLAY_SIZE, /* of all, black */
};
#define DISPLAY_HEAD 14
/* Of `input`, 8 bytes each: {kind, flags, a, b, c}, the last three of 2 bytes. */
enum batch_input {
    INPUT_KEY =
        1, /* flags 1: pressed; a: where it lies (PC scan code; 0x100: extended); b, c: what it writes */
    INPUT_TEXT,  /* b, c: a character that no key has */
    INPUT_MOUSE, /* flags: buttons that are pressed; a, b: where */
    INPUT_WHEEL, /* flags 1: towards the person; 2: sideways; a, b: where */
    INPUT_LOCKS, /* flags: 1 scroll, 2 num, 4 caps */
};
#define INPUT_BYTES 8
#define INPUT_KEY_PLAIN_ALT 2 /* flag of INPUT_KEY: the right Alt key acts as Alt, not as AltGr */
#define CLIPBOARD_PIECE ((size_t)16 << 10) /* the last one is shorter */
/* Of `control`: a byte, then */
enum batch_control {
    CONTROL_OPEN = 1, /* to the worker: {w, h, scale in percent: 2 bytes; keyboard layout: 4} */
    CONTROL_ACK,      /* {sequence: 4 bytes}: it was drawn */
    CONTROL_SIZE,     /* {w, h, scale} */
    CONTROL_RESYNC,   /* what the page shows is not known */
    CONTROL_SIGN_IN,  /* "USER\0PASSWORD" */
    CONTROL_PIN, /* of the node, first: SHA-256 of the certificate that the server has to show; what to do about another one */
    CONTROL_POLICY, /* from the node, before any batch of the page: {1: legacy RDP security is allowed; 0: it is not} */
    CONTROL_STATE = 16, /* to the page: "STATE CODE\nTEXT" */
    CONTROL_SHOWN,      /* to the node: SHA-256 of the certificate that the server showed */
    CONTROL_DENIED,     /* from the node: {enum batch_way}: the clipboard does not go that way */
};

#endif
