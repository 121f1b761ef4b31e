/* The statements of database sessions and the requests of Kubernetes sessions. Functions return an exit code. */
#ifndef RAP_ADMIN_CLI_STATEMENTS_H
#define RAP_ADMIN_CLI_STATEMENTS_H

#include "admin/cli/cli_util.h"

/* Prints those of one session, whose playback has started, and follows the session while it is open. */
int cli_statements_watch(struct cli *c, struct blob session);
/* Prints those of all sessions that the options select. */
int cli_statements_search(struct cli *c);

/* Fetches the first page of a session's statements, and starts the playback if necessary. Prints nothing. Returns 0, or an error with
 * the API's problem in `doc`. */
int cli_statements_first_page(struct cli *c, const char *session_id, struct buf *doc);

/* If an administrator has deleted the session's recording, prints who did so and when, and returns true. */
bool cli_note_recording_deleted(struct cli *c, struct blob session);

#endif
