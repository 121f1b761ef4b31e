/* Gates before desktops open in browsers. */
#ifndef RAP_AUTHORITY_NOUN_WORKSPACE_H
#define RAP_AUTHORITY_NOUN_WORKSPACE_H

#include "authority/state/fsm_impl.h"
#include "wire/mp.h"

/* That comes now for a node and kind; "": all are passed, and its desktops open. */
const char *workspace_next_gate(struct db *db, const char *node, const char *kind);
/* All that is decided about them: each gate, what it is blocked by, and what to do next. fault: "GATE: why", by which
 * the node does not use its worker, whatever is decided; "": none. */
int workspace_put_report(struct db *db, const char *node, const char *node_name, const char *kind,
                         const char *fault, struct mp_writer *w, struct mp_doc *d);

/* What a grant says of the clipboard of desktops: in, out or none; "": both ways. From LEVEL_27 on. */
int fsm_clipboard_set(struct fsm_ctx *x, struct blob way, const char *grant_id);
/* The same to the audit, from a row of grants. */
void fsm_clipboard_tell(const struct fsm_ctx *x, struct db_stmt *grant, struct fsm_json *ret);
/* Which ways it does not go, by the grant of this lease: enum batch_way. */
int fsm_clipboard_shut(struct db *state, const char *lease_id, uint64_t *ret);

#endif
