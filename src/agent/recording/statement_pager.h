/* Answers a statements_ask from the files of a recording. The functions block, and each call reads a bounded part of the recording.
 *
 * The cursor of a list is the number of statements before the page. A pager remembers its position, so that consecutive pages read the
 * recording once. A new pager reaches any cursor by reading from the start, and returns empty pages meanwhile. */
#ifndef RAP_AGENT_RECORDING_STATEMENT_PAGER_H
#define RAP_AGENT_RECORDING_STATEMENT_PAGER_H

#include "base/err.h"
#include "wire/messages/recording_msg.h"

struct statement_pager *statement_pager_new(void);
void statement_pager_free(struct statement_pager *p);
/* Returns how many statements the pager has to skip for this request, or -1 if it cannot answer it. */
int64_t statement_pager_distance(const struct statement_pager *p, const struct statements_ask *ask);
/* Appends the document of session.statements. The pager is new, or can answer the request. After a failure, or with *ret_done, it has
 * no further use. -ERR_INVALID with a message, -ERR_NOT_FOUND, -ERR_IO. */
int statement_pager_read(struct statement_pager *p, const char *dir,
                         const struct statements_ask *ask, struct buf *doc, bool *ret_done,
                         struct errmsg *em);

/* Appends the document of session.statement_text, and fails likewise. */
int statement_text_read(const char *dir, const struct statements_ask *ask, struct buf *doc,
                        struct errmsg *em);

#endif
