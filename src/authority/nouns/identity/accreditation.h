/* An accreditation covers the privileges (state/privileges.h) that the device's user had when it was given. It ends when the user
 * gains another one. From LEVEL_31 on. */
#ifndef RAP_AUTHORITY_NOUN_ACCREDITATION_H
#define RAP_AUTHORITY_NOUN_ACCREDITATION_H

#include "authority/state/fsm_impl.h"

/* Records the current privileges of the user whose device was just accredited. */
int accreditation_record_privileges(struct fsm_ctx *x, const char *device_id);
/* Call after each command, whose row changes begin at changes_from. Only the command's net effect counts. */
int accreditations_reconcile(struct fsm_ctx *x, size_t changes_from);
/* Call at the raise to LEVEL_31. */
int accreditations_upgrade(struct fsm_ctx *x);

#endif
