/* One SQL statement or Kubernetes request of a recording, and its form in the API. */
#ifndef RAP_AGENT_RECORDING_STATEMENT_H
#define RAP_AGENT_RECORDING_STATEMENT_H

#include "agent/recording/statement_search.h"
#include "wire/messages/recording_event.h"
#include "wire/mp.h"

#include <sys/queue.h>

#define STATEMENT_FIELD_BYTES (16U << 10) /* that are kept of a text or a list */

/* The beginning of a text, or of a list. Statements share their fields. */
struct statement_field {
    size_t references;
    uint64_t size;   /* of the whole: the bytes of a text, or the entries of a list */
    uint64_t offset; /* of the text's first line in the recording */
    uint32_t found;  /* the words of the search that the whole has */
    bool listed;     /* a finished statement has this text */
    size_t len;
    uint8_t data[];
};
struct statement_field *statement_field_new(struct blob bytes);
/* Replaces *field with a reference to `other`. Either may be NULL. */
void statement_field_set(struct statement_field **field, struct statement_field *other);
/* Empty for NULL. */
struct blob statement_field_bytes(const struct statement_field *field);

/* Collects a field from its parts. */
struct field_builder {
    struct buf kept;
    uint64_t size, offset;
    struct search_scan scan;
    bool full;
};
void field_builder_init(struct field_builder *b);
void field_builder_add_text(struct field_builder *b, const struct statement_search *search,
                            struct blob part, uint64_t offset);
void field_builder_add_result(struct field_builder *b, const struct statement_search *search,
                              const struct recording_event *e);
/* Returns the field, and starts the next one. */
struct statement_field *field_builder_take(struct field_builder *b,
                                           const struct statement_search *search);

enum statement_result { RESULT_RUNNING, RESULT_OK, RESULT_ERROR, RESULT_SKIPPED, RESULT_UNKNOWN };

struct statement {
    enum event_verb verb; /* of the request; EVENT_CLOSE stands for a gap */
    enum statement_result result;
    uint64_t number, connection;
    int64_t at_us;
    int64_t duration_us, rows; /* -1: unknown */
    char code[8];              /* the SQLSTATE or the HTTP status */
    /* Each may be NULL. */
    struct statement_field *role, *database, *text, *parameters, *results, *audit_id;
    struct statement_field *name;   /* as in the event */
    struct statement_field *source; /* the prepared statement that it runs */
    struct statement_field *types;  /* of the parameters */
    uint32_t found_in_binary;       /* the words of the search that the binary parameters have */
    /* For the reader: */
    uint64_t batch;    /* the number of the connection's earlier SYNC requests */
    bool is_confirmed; /* the server is known to have these types for the name */
    TAILQ_ENTRY(statement) link;
    void **table;
    size_t charged_bytes;
};
void statement_free(struct statement *s);
size_t statement_size(const struct statement *s);
bool statement_matches(const struct statement *s, const struct statement_search *search);
void statement_put(const struct statement *s, struct mp_writer *w);

/* Writes a string in which each NUL, and each byte that is not UTF-8, is an escape. */
void statement_put_text(struct blob text, struct mp_writer *w);
/* The decimal number that the bytes are, or -1. */
int64_t statement_number(struct blob digits);

#endif
