/* Gates before desktops open in browsers. */
#ifndef RAP_AUTHORITY_NOUN_WORKSPACE_H
#define RAP_AUTHORITY_NOUN_WORKSPACE_H

#include "authority/state/fsm_impl.h"
#include "wire/mp.h"

/* The gate that comes next for a node and kind; "": all gates are passed, and the node's desktops open. */
const char *workspace_next_gate(struct db *db, const char *node, const char *kind);
/* Returns 1 if the node has passed all gates and has the enabled role. Needs level 30. */
int workspace_is_open(struct db *db, const char *node, const char *kind);
/* Writes all that is decided about the gates: each gate, what blocks it, and what to do next. fault: "GATE: why" when
 * the node does not use its worker, whatever is decided; else "". */
int workspace_put_report(struct db *db, const char *node, const char *node_name, const char *kind,
                         const char *fault, struct mp_writer *w, struct mp_doc *d);

/* Level 30 assigns vnc-worker or rdp-worker to each node that already serves such desktops. */
int fsm_workspace_roles_upgrade(struct fsm_ctx *x);
/* From level 30 on, the removal of a desktop role closes the node's desktops of that kind. */
int fsm_workspace_role_removed(struct fsm_ctx *x, const struct uuid *node_id, struct blob role,
                               const char *assignment_id);

/* Stores which way a grant lets the clipboard of desktops go: in, out or none; "": both ways. From LEVEL_29 on. */
int fsm_clipboard_set(struct fsm_ctx *x, struct blob way, const char *grant_id);
/* Adds the clipboard's way to the details of an audit event, from a row of grants. */
void fsm_clipboard_tell(const struct fsm_ctx *x, struct db_stmt *grant, struct fsm_json *ret);

#endif
