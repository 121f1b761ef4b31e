/* Writes one recording as an asciicast, version 2.
 *
 * While a recording is unfinished, a state file in the spool directory tells the node about it: ID.local for a recording that an
 * authority writes in place, ID.upload for one that the node has to upload. The writer holds a lock on that file. A state file that is
 * neither locked nor marked as ended therefore belongs to a writer that crashed.
 *
 * The node's own writers check their owner's share in the ledger of the spool. The writer of a browser session is another process, so
 * the node tells it through the state file how large the recording may become.
 *
 * Functions that return uint64_t return 0, or the enum recording_gap that has stopped the recording. */
#ifndef RAP_AGENT_RECORDING_WRITER_H
#define RAP_AGENT_RECORDING_WRITER_H

#include "agent/recording/ledger.h"

#define RECORDING_STATE_LOCAL ".local"
#define RECORDING_STATE_UPLOAD ".upload"
#define CAST_DATA_MAX 24576 /* of one event */
#define CAST_EVENT_MAX (6 * CAST_DATA_MAX + 128) /* its line, in which \u0001 stands for one byte */

struct cast_options {
    const char *data_dir;
    const char *title;
    const char *protocol; /* of a recording with events, and otherwise NULL */
    struct recording_limits limits;
    struct ledger *ledger;        /* of the spool, with `upload`; it outlives the writer */
    struct recording_owner owner; /* likewise */
    struct uuid id;
    int64_t began_ms; /* wall clock */
    uint64_t gaps;    /* of a recording that is continued */
    unsigned columns, rows;
    bool upload;
    bool desktop;
};

struct cast_writer {
    struct recording_file file; /* closed while the writer is */
    struct recording_limits limits;
    struct ledger *ledger; /* NULL: the state file has the share */
    struct recording_owner owner;
    uint64_t began_ms;      /* monotonic */
    uint64_t checked_bytes; /* up to this size, the space is checked */
    uint64_t gaps;
    uint64_t stopped_by;
    struct buf queue; /* lines for the next write */
    int state_fd;
};

/* Creates the recording, or continues it if it exists. On failure, the writer stays closed. */
uint64_t cast_open(struct cast_writer *w, const struct cast_options *o);
static inline bool cast_is_open(const struct cast_writer *w)
{
    return w->file.dir != NULL;
}
/* kind: 'o' output, 'r' size, 'm' marker, 'd' desktop data, or 'e' an event (wire/messages/recording_event.h). Bytes
 * that are not UTF-8 become U+FFFD. */
uint64_t cast_add(struct cast_writer *w, char kind, struct blob data);
/* The two halves of cast_add, so that several lines take one system call. cast_flush also reports a failure of cast_queue. */
void cast_queue(struct cast_writer *w, char kind, struct blob data);
uint64_t cast_flush(struct cast_writer *w);
/* Appends the line of an event to `out`, for a writer in another process. began_ms is that writer's. */
void cast_put_event(uint64_t began_ms, char kind, struct blob data, struct buf *out);
/* Writes one such line. */
uint64_t cast_add_line(struct cast_writer *w, struct blob line);
uint64_t cast_resize(struct cast_writer *w, unsigned columns, unsigned rows);
/* Marks a gap, after which the recording continues. */
void cast_mark_gap(struct cast_writer *w, uint64_t gap);
/* Marks a gap, after which nothing more is recorded. */
void cast_stop(struct cast_writer *w, uint64_t gap);
/* Without `ended`, another process is to continue the recording. */
void cast_close(struct cast_writer *w, bool ended);

struct cast_state {
    uint64_t gaps;
    int64_t modified_ms;
    struct recording_owner owner; /* of an upload; without a login if release 0.3.0 began it */
    bool ended;                   /* by its writer, or by a crash, which is among the gaps */
};
/* Reads a state file. -ERR_NOT_FOUND. */
int cast_state_read(const char *path, struct cast_state *ret);
/* Tells the writer of a browser recording, if there is one, to stop with this gap before the recording exceeds size_bytes. */
void cast_state_allow(const char *path, uint64_t size_bytes, uint64_t gap);

#endif
