/* Joins the events of a recording (wire/messages/recording_event.h) into statements. It performs no I/O.
 *
 *     request ──> the connection's queue ── answer ──┬─ PREPARE, BIND ──> a table of names ── never run ──┐
 *                                                    └─ all others ────────────────────────> finished <──┘
 *
 * Every recorded text is listed at least once, whatever limit is reached. The sequence of finished statements depends only on the
 * events, so a new reader can find the position of an earlier one by counting. */
#ifndef RAP_AGENT_RECORDING_STATEMENT_READER_H
#define RAP_AGENT_RECORDING_STATEMENT_READER_H

#include "agent/recording/statement.h"
#include "wire/protocol.h"

/* Beyond this, the unanswered requests of a connection finish with RESULT_UNKNOWN. */
#define READER_QUEUED_BYTES (16U << 20)
/* Beyond this, the least recently used prepared statement or portal is forgotten. */
#define READER_NAMED_BYTES (16U << 20)
/* Beyond this, the oldest connection counts as closed. */
#define READER_CONNECTIONS_MAX 1024

/* `search` must outlive the reader. */
struct statement_reader *statement_reader_new(enum protocol_family family,
                                              const struct statement_search *search);
void statement_reader_free(struct statement_reader *r);

/* `offset` is that of the event's line in the recording. Take all finished statements before the next call. */
void statement_reader_add(struct statement_reader *r, const struct recording_event *e,
                          int64_t at_us, uint64_t offset);
void statement_reader_add_gap(struct statement_reader *r, struct blob text, int64_t at_us);
/* Finishes all statements at the end of the recording. */
void statement_reader_end(struct statement_reader *r);

/* Returns the next finished statement, which the caller frees, or NULL. */
struct statement *statement_reader_take(struct statement_reader *r);
/* Visits the statements that have not finished. `with_prepared` adds the prepared statements that have not run yet. */
void statement_reader_visit_pending(struct statement_reader *r, bool with_prepared, void *data,
                                    void (*visit)(void *data, const struct statement *s));

#endif
