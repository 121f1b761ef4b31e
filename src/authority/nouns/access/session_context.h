/* The context of a session in the audit log: the Unix account or database role, the client's address, the approver and the
 * summary of a database session. All functions do nothing below LEVEL_30. */
#ifndef RAP_AUTHORITY_SESSION_CONTEXT_H
#define RAP_AUTHORITY_SESSION_CONTEXT_H

#include "authority/state/fsm_impl.h"

bool session_event_is_ssh_login(uint64_t event);
/* Stores the context of a report in the session's row, if there is one, and adds it to the details of the report's event. */
int session_context_add(struct fsm_ctx *x, const struct session_report *r, const char *session_id,
                        struct fsm_json *details);
/* Adds a database role to the session's accounts. */
int session_context_add_role(struct fsm_ctx *x, const char *session_id, struct blob role);
/* 1 if the audit log in the state has this event for the session and account, 0 if not, or an error. */
int session_login_is_audited(struct fsm_ctx *x, const char *session_id, const char *event,
                             struct blob account);

/* The address of the client that requests a lease, or "". */
int lease_find_address(struct fsm_ctx *x, const struct lease_issue *b,
                       char ret[IP_TEXT_MAX_BYTES + 1]);
/* Stores the address from which a lease was last requested. */
int lease_store_address(struct fsm_ctx *x, const char *lease_id, struct blob address);
/* Adds that address to the details of a lease's event, and marks the event of a WireGuard device. */
int lease_put_address(struct fsm_ctx *x, const char *lease_id, struct fsm_json *details);
/* After an approval, whose groups or roles the user's open sessions can use from now on. */
int sessions_add_approver(struct fsm_ctx *x, const char *user_id, const char *resource_id);

#endif
