/* Carries a byte stream in both directions between something local, a socket or a pipe, and a duct on another host,
 * which it sends frames. The way that the frames take may break and be replaced by another one: no byte is lost or
 * doubled, for each end keeps what the other has not confirmed, at most DUCT_WINDOW.
 *
 *   local in  ──read──> kept ──duct_frame 'd'──> ... ──> duct_frame() ──write──> local out
 *                        ^──────── 'a' confirmed ────────┘
 *
 * A frame begins with a byte for its kind. Positions count the bytes of a direction from its start (8 bytes, big
 * endian):
 *   'D' position, bytes        'E' position: this side sends no more
 *   'A' position up to which the local side there has taken bytes, position up to which more may come
 *   'U' a batch of datagrams, which have no position and may be lost (duct_datagram.h)
 *   'x' the stream is over: error number (2 bytes, big endian), text
 * The end counts as one byte, so that it is confirmed, and sent again, as bytes are. A frame at another position than
 * the next one is an error.
 *
 * A stream arrives whole, or it fails at both ends: a local TCP client finds its connection reset when the one at the
 * other end was reset, when the way is lost for good, and when this process is killed.
 *
 * Everything runs on one loop. Of the callbacks only send runs inside the call that caused it. */
#ifndef RAP_BASE_DUCT_H
#define RAP_BASE_DUCT_H

#include "stream/duct_budget.h"
#include "stream/duct_ring.h"
#include "base/err.h"

#include <uv.h>

#define DUCT_FRAME_MAX (64u << 10)
#define DUCT_WHY_MAX 128

/* A client sends this byte to ask its node for a new link, if the document of the node's answer has the key. */
#define DUCT_RELINK 'G'
#define DUCT_RELINK_KEY "relinks"

struct duct_config {
    uv_loop_t *loop;
    void *data;
    /* Returns 0; -ERR_BUSY: nothing was taken, duct_writable follows; another error: the way is gone, and duct_unlink
     * or the next duct_link follows. The frame is copied. */
    int (*send)(void *data, struct blob frame);
    /* May be NULL. Sends the data frames in place of `send`. After -ERR_BUSY, a local socket is not read. */
    int (*offer)(void *data, struct blob head, struct blob body);
    /* Runs once, when all handles are closed. rc 0: both sides sent all they had to send; else why the stream ended.
     * The duct is the caller's again. */
    void (*ended)(void *data, int rc, const char *why);
    struct duct_account *account; /* must last until `ended`; NULL: there is no budget */
};

/* A local side in this process, in place of handles: there is no socket in between, and what comes is taken at once. */
struct duct_plug {
    struct duct *duct; /* NULL: not yet, or no more */
    /* What came. -ERR_MALFORMED: as duct_frame says it. */
    int (*take)(struct duct_plug *p, struct blob bytes);
    void (*datagram)(struct duct_plug *p, struct blob datagram); /* may be NULL */
    void (*room)(struct duct_plug *p);  /* once duct_has_room was false: there is */
    void (*ended)(struct duct_plug *p); /* nothing comes or goes any more; not after duct_pull */
};

struct duct {
    struct duct_config cfg;
    uv_stream_t *in, *out;      /* closed by the duct; may be the same */
    struct duct_filter *filter; /* duct_filter.h; the caller's, or NULL */
    struct duct_plug *plug;
    bool plugged, crowded; /* plugged: since it was; crowded: the plug waits for room */
    struct buf *heard;     /* what came while there is no local side: duct_hear */
    size_t hearing;        /* bytes added to `heard` that do not count as written yet */
    /* Returns how many of these bytes are written to `out`. The rest is discarded. NULL: all are written. */
    size_t (*admit)(void *data, struct blob bytes);
    /* Sees the bytes from `in` before they are sent, and returns false to drop them. May call duct_end, and may be NULL. */
    bool (*inspect)(void *data, struct blob bytes);
    /* Asks for a new link, on which the peer repeats the data that a full account made this end discard. It runs from
     * the loop, once the local side has caught up. NULL: no data is discarded. */
    void (*relink)(void *data);
    uv_timer_t confirm;
    struct duct_window window; /* of the incoming data; for a plug, of the outgoing data */
    struct duct_charge kept_charge, unwritten_charge;
    struct duct_ring kept;     /* from `confirmed` on */
    uint64_t confirmed, sent;  /* positions of what was read here; sent >= confirmed */
    uint64_t received, told;   /* positions of what came: accepted; confirmed to the other end */
    uint64_t written;          /* ... handed to the local side */
    uint64_t allowed, granted; /* up to which position we may send; the other end may */
    size_t writing;            /* bytes on their way to the local side */
    size_t writes;             /* the requests that hold them */
    uint64_t datagram_bytes_sent, datagram_bytes_received;
    bool was_linked;
    bool datagrams; /* both ends and the link carry datagrams */
    bool retell;    /* the last confirmation may be lost with its way */
    bool linked, reading, over;
    bool has_gap; /* data of this link was discarded */
    bool holds;   /* duct_hold */
    bool stalled; /* cfg.offer has refused data */
    bool deaf;    /* the local side takes nothing any more */
    bool broken; /* the local side is gone, for `rc`: the duct ends once all that it said is sent */
    bool last;   /* the other end is over, for `rc`: the duct ends once all is written */
    bool in_ended, end_confirmed; /* nothing more is read here; the other end knows */
    bool peer_ended, out_ended;   /* nothing more comes; the local side knows */
    uint64_t last_ms;             /* when `last` gives up waiting, by the loop's clock */
    uint64_t told_ms;             /* when the last confirmation went, likewise */
    uint64_t written_ms;          /* when the local side last took bytes, likewise */
    int rc;
    char why[DUCT_WHY_MAX];
    int handles;
};

void duct_init(struct duct *d, const struct duct_config *cfg);
/* Takes the local side: open handles that nobody reads. The duct closes them, and uses their data field. */
void duct_attach(struct duct *d, uv_stream_t *in, uv_stream_t *out);
/* In place of duct_attach. */
void duct_plug_in(struct duct *d, struct duct_plug *p);
/* The local side is gone: the other end hears of it after all that was said. */
void duct_pull(struct duct_plug *p);
/* All of it or, where more than `beyond` bytes would wait on top of the window, nothing. duct_flush has to follow. */
bool duct_say(struct duct_plug *p, struct blob bytes, size_t beyond);
/* Sends what was said, in as few frames as it takes. */
void duct_flush(struct duct_plug *p);
bool duct_has_room(struct duct_plug *p);
/* While this is on, closing `s` resets the connection, and so does the end of this process: the client must not take
 * either for a proper end. duct_attach switches it on. Whoever makes the socket does so at once (a listener: for all
 * that connect), for a kill may come in between. */
void duct_reset_on_close(uv_stream_t *s, bool on);
/* Sends `first` ahead of all that is still to be read from the local side. It must fit into DUCT_WINDOW. Not within `inspect`.
 * If there is a way already, duct_writable has to follow. */
void duct_put(struct duct *d, struct blob first);
/* Until duct_attach the caller may answer in the local side's place: what comes is added to `heard`, and counts as
 * written once duct_heard says so, or the local side is attached. If `heard` is full, duct_frame returns
 * -ERR_MALFORMED. */
void duct_hear(struct duct *d, struct buf *heard);
void duct_heard(struct duct *d, size_t bytes);
/* As duct_hear, but it lasts after duct_attach, and also delays the end of the stream. The caller writes the held bytes to the local
 * side with duct_release, or discards them with duct_heard. */
static inline void duct_hold(struct duct *d, struct buf *held)
{
    d->heard = held;
    d->holds = true;
}
void duct_release(struct duct *d, struct blob bytes);
/* Discards the bytes that are still held. */
void duct_stop_holding(struct duct *d);
/* There will be no local side: only what duct_put was given is sent. What comes is heard until the other end has
 * ended, too. */
void duct_say_no_more(struct duct *d);
/* What the ends tell each other before a way begins. */
#define DUCT_EXACT 1     /* positions */
#define DUCT_DATAGRAMS 2 /* positions and datagrams */
/* From now on there is a way for frames. peer_received: how many bytes the other end has. -ERR_MALFORMED: it cannot
 * have so many, or it lacks some that are not kept any more. */
int duct_link(struct duct *d, uint64_t peer_received, uint64_t peer_speaks);
void duct_unlink(struct duct *d);
void duct_writable(struct duct *d);
/* Takes a frame that came. -ERR_MALFORMED: the other end is no duct, and the caller has to end this one. */
int duct_frame(struct duct *d, struct blob frame);
/* All that another process needs to go on with the local side, which has to be one socket. */
struct duct_saved {
    struct blob kept; /* a view of a buffer of the caller's */
    uint64_t confirmed, received;
    bool in_ended, end_confirmed, out_ended;
};
/* Copies what the duct keeps into `kept`. -ERR_BUSY: the stream is breaking, or somebody relies on bytes that have
 * not reached the local side yet. */
int duct_save(const struct duct *d, struct buf *kept, struct duct_saved *ret);
/* To be called after duct_init and before duct_attach. */
void duct_restore(struct duct *d, const struct duct_saved *s);

static inline uint64_t duct_bytes_read(const struct duct *d)
{
    return d->confirmed + d->kept.len - d->end_confirmed;
}
/* All has arrived in both directions, though the other end may not have confirmed that the stream ended: nothing is
 * lost if the way is. */
static inline bool duct_said_all(const struct duct *d)
{
    return d->in_ended && d->out_ended && d->kept.len == 0;
}
/* Writes the frame 'x', for callers that talk to a duct without having one. Returns its length. */
#define DUCT_BYE_MAX (3 + DUCT_WHY_MAX)
size_t duct_put_bye(int rc, const char *why, uint8_t out[DUCT_BYE_MAX]);
/* False: it is a frame of another kind. */
bool duct_is_bye(struct blob frame, int *ret_rc, char ret_why[DUCT_WHY_MAX]);
/* Ends both sides, and tells the other end why if there is a way. ended() follows: within a second if the other end
 * was over first, for what it sent before is still written out. */
void duct_end(struct duct *d, int rc, const char *why);

#endif
