/* An accreditation covers the privileges (state/privileges.h) that the device's user had when it was given. It ends when the user
 * gains another one. From LEVEL_31 on. */
#ifndef RAP_AUTHORITY_NOUN_ACCREDITATION_H
#define RAP_AUTHORITY_NOUN_ACCREDITATION_H

#include "authority/nouns/node_config/told.h"

/* Records the current privileges of the user whose device was just accredited. */
int accreditation_record_privileges(struct fsm_ctx *x, const char *device_id);
/* Call after each command. Only the command's net effect matters. */
int accreditations_reconcile(struct fsm_ctx *x, struct told_mark since);
/* Call at the raise to LEVEL_31. */
int accreditations_upgrade(struct fsm_ctx *x);

#endif
