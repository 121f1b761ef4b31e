/* A request that a person signed, on its way through a command: fsm_person.c says who it was and what they may, fsm_said.c
 * that the command is what they asked for, nouns/identity/factor.c that a factor of theirs confirmed it. */
#ifndef RAP_AUTHORITY_FSM_PERSON_H
#define RAP_AUTHORITY_FSM_PERSON_H

#include "authority/state/fsm_impl.h"
#include "authority/state/tenant_view.h"
#include "wire/method.h"

/* Refused unless the device signed this for the command's request id, lately. ret_touch: what a factor signs then. */
int fsm_proof_check(struct fsm_ctx *x, const struct person_proof *p,
                    uint8_t ret_touch[PKI_HASH_BYTES]);
/* For a command of a batch, after fsm_person_take has accepted the batch. Refused unless the command is this request, the
 * user has the right, and a factor has confirmed the batch if the command needs that. */
int fsm_person_take_batched(struct fsm_ctx *x, const struct person_proof *request,
                            const void *body);
/* Refused unless the request is this very command. */
int fsm_said(struct fsm_ctx *x, const struct person_proof *p, const void *body);
/* From LEVEL_29 on: refused unless x->person has the right that the command needs, there where it counts. */
int fsm_said_right(struct fsm_ctx *x, const void *body);
/* Whether the command revokes this device and is signed by it. That needs no role from level 30 on. */
bool fsm_said_is_logout(const struct fsm_ctx *x, const struct uuid *device_id);
/* Whether one of the roles of x->person is enough for `needed` in this organization ("": in the cluster). 1, 0, <0. */
int fsm_person_has(struct fsm_ctx *x, enum method_right needed, struct blob organization);
/* Activates the tenant view of this user, if the command runs in one. End it with tenant_view_end. */
int fsm_person_view_begin(struct fsm_ctx *x, const struct fsm_person *who, struct tenant_view *v);
/* Whether the user still has a login, membership or role from a deleted provider, peer or organization (nouns/backlog.h). Such a
 * user must wait, so that access ends with the deletion itself. An error counts as true. */
bool user_awaits_backlog(struct fsm *f, const char *user_id);
#define USER_AWAITS_BACKLOG_TEXT \
    "an identity provider, peer or organization of this user is being deleted; try again in a few seconds"
/* Refused if user_awaits_backlog. */
int fsm_user_check_backlog(struct fsm_ctx *x, const char *user_id);
/* With the roles that are enough. */
int fsm_person_refuse(struct fsm_ctx *x, enum method_right needed);
/* Refused unless one of the roles of x->person is enough in this organization; "": in the cluster. */
int fsm_person_needs(struct fsm_ctx *x, enum method_right needed, struct blob organization);
/* Uses up a time step of a password's authenticator app. 1; 0: the step is used or invalid; <0: the database. */
struct touch_by;
int fsm_totp_step_use(struct fsm_ctx *x, const struct touch_by *by, uint64_t step);
/* As fsm_touch_take, for linking an SSO account, which no trusted device waives. */
int fsm_touch_take_link(struct fsm_ctx *x, const struct person_proof *p,
                        const uint8_t said[PKI_HASH_BYTES]);
/* Refused unless a factor of x->person confirmed the command, if it needs step-up authentication and the device does not waive
 * it. A user without a factor passes unless MFA is required. */
int fsm_touch_take(struct fsm_ctx *x, const struct person_proof *p,
                   const uint8_t said[PKI_HASH_BYTES], const void *body);

#endif
