/* What others ask of computers. */
#ifndef RAP_AUTHORITY_NOUN_COMPUTER_H
#define RAP_AUTHORITY_NOUN_COMPUTER_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "authority/nouns/membership/membership.h"

/* A client treats its certificate as expired by its own clock, which may be ahead. */
#define CLIENT_CLOCK_MARGIN_MS (3600LL * 1000)

/* Whether computer_admit should carry a new certificate, because the node is approved and its certificate has expired or is
 * not under the active root. */
bool computer_needs_certificate(struct fsm *f, const struct uuid *node_id, int64_t now_ms,
                                uint8_t ret_key[PKI_KEY_BYTES]);
/* Call when a node came in by this join request. If a device asked for the request's token, the node becomes that
 * device's computer and replaces the computer that the device had. Refused when the device has ended meanwhile. */
int fsm_computer_joined(struct fsm_ctx *x, const char *join_id, const char *node_id);
/* Call when a device logs out. If a new login of its user has taken over its client node, the leases of that node pass to the new
 * device, so that their sessions stay open. Both devices must have the same limit to an organization. */
int fsm_computer_hand_over_leases(struct fsm_ctx *x, const char *device_id);
/* Adds the login of its user to the details of an event, if the node is a client. */
int fsm_computer_describe(struct fsm_ctx *x, const char *node_id, struct fsm_json *j);
/* The devices that the statement names in its column id have ended: their computers are shut out. Takes over the
 * statement. reason is audited. */
int fsm_computers_end(struct fsm_ctx *x, struct db_stmt *devices, const char *reason);
/* Disables the computers of a user, or enables them again, together with the user. */
int fsm_computers_disable(struct fsm_ctx *x, const char *user_id, bool disabled);
/* fsm_node_get_active for a node that is to serve or to decide. A person's computer is refused, and the refusal names
 * the person. */
int fsm_node_get_host(struct fsm_ctx *x, const struct uuid *id, struct fsm_node *ret);
/* Disables the client node of a device whose login has expired. A renewal or a new login enables it again. If too many
 * members are disabled, the node is revoked instead. */
int fsm_computers_suspend(struct fsm_ctx *x, const char *device_id);
/* Whether the node is disabled only until its user logs in or is enabled again. */
int fsm_computer_is_suspended(struct fsm_ctx *x, const char *node_id, bool *ret);

#endif
