/* Clients in the background of `rap fault run`: one writes a register through the API, two read it, and each writes down
 * what it asked and what it was told (docs/operate/fault-injection.md#history-format). The register is the name of an organization that is there for
 * nothing else, and goes when the load ends. */
#ifndef RAP_ADMIN_FAULT_LOAD_H
#define RAP_ADMIN_FAULT_LOAD_H

#include "admin/cli/cli_priv.h"

struct fault_load;

/* What the writer has seen; times by clock_mono_ms. */
struct fault_seen {
    uint64_t acked; /* the number of the last value that was acknowledged; 0: none */
    uint64_t acked_ms, acked_asked_ms; /* when, and when it had been asked for */
    uint64_t refused_asked_ms;         /* the last one that was refused for want of a majority */
    uint64_t ok, failed, unknown;      /* operations of all */
    uint64_t gap_ms;                   /* the longest between two acknowledgements */
};

/* out: takes the history, and stays the caller's. */
struct fault_load *fault_load_start(struct cli *c, FILE *out);
void fault_load_seen(struct fault_load *l, struct fault_seen *ret);
/* What was broken, as a line of the history. */
void fault_load_note(struct fault_load *l, const char *what, const char *whom);
/* Reads until there is an answer, for so long: 0, or -ERR_TIMEOUT. *ret: the number of the value. */
int fault_load_read(struct fault_load *l, uint32_t timeout_ms, uint64_t *ret);
/* Opens a stream of test traffic to a node and keeps it busy for so long, a little at a time. Once. */
void fault_load_stream(struct fault_load *l, const char *node, int64_t for_ms);
/* Whether the stream has ended; ret_rc and why say how. */
bool fault_load_stream_ended(struct fault_load *l, int *ret_rc, char *why, size_t size);
/* Ends the clients and the stream, and removes what they made. */
void fault_load_stop(struct fault_load *l);

#endif
