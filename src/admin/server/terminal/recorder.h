/* What a terminal in a browser shows, in a file that other programs play, too: asciicast, version 2. What is typed is not in it, for
 * passwords are typed.
 *
 *   rap __shell  ── listens ──────────────────────────────────── a file of DATA-DIR/recordings
 *   rap connect  ── the lease wants it ── recorder_ask "must" ──> recorder_begin ──> its id, or why there is none */
#ifndef RAP_ADMIN_USE_RECORDER_H
#define RAP_ADMIN_USE_RECORDER_H

#include "client/ssh/recorder_socket.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/id.h"
#include "wire/workspace_batch.h"

#define RECORDINGS "recordings"       /* in the data directory */

struct recorder {
    int fd;    /* -1: nothing is recorded */
    bool must; /* the terminal ends with it */
    uint64_t began_ms;
    size_t written;
    uint8_t rest[4]; /* of a character whose other bytes are yet to come */
    size_t rest_len;
    size_t most;     /* bytes */
    size_t looks_at; /* so many are written when the others' are counted again */
    char *dir;
    /* Of a desktop: the batch that comes now. */
    uint8_t head[BATCH_HEAD];
    size_t head_len;
    uint32_t left;
    bool keeps;
};

struct recorder_screen {
    unsigned columns, rows;
    const char *title;
    bool desktop;
};

/* A socket at that path; -1: there can be none, and then nothing is recorded. */
int recorder_listen(const char *path);
/* Takes a caller at the socket `door`. dir: the folder of the recordings. True: a recording has begun. */
bool recorder_begin(struct recorder *r, int door, const char *dir, const struct recorder_screen *s);
/* Records what the terminal shows. False: the terminal must be recorded, and that is no longer possible. */
bool recorder_show(struct recorder *r, struct blob shown);
/* As recorder_show, for a desktop. Only batches of the picture and of the mouse are kept (wire/workspace_batch.h), as
 * they are, because people copy secrets by the other channels. The lines [time, "d", "base64"] together are the
 * stream. */
bool recorder_show_desktop(struct recorder *r, struct blob batches);
bool recorder_resize(struct recorder *r, unsigned columns, unsigned rows);
void recorder_end(struct recorder *r);

/* Deletes recordings older than RECORDINGS_AGE_MS. Returns the bytes of those that stay. */
uint64_t recordings_prune(const char *dir, int64_t now_ms);
/* Reads whole lines from `from` on, up to RECORDING_PART_MAX. -ERR_NOT_FOUND: the recording is gone. */
int recording_read(const char *dir, const struct uuid *id, uint64_t from, struct buf *out,
                   bool *ret_more);

#endif
