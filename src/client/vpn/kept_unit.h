/* systemd runs what is kept (client/vpn/kept.h), and starts it again: an instance of rap-connect@.service, in the host's
 * manager for root, and in a person's own for others. All here is about the user of this process. */
#ifndef RAP_ADMIN_USE_KEPT_UNIT_H
#define RAP_ADMIN_USE_KEPT_UNIT_H

#include "client/vpn/kept.h"

#define KEPT_UNIT_MAX (RESOURCE_TEXT_MAX + 32)
void kept_unit_name(const char *resource, char out[KEPT_UNIT_MAX]);

/* -ERR_UNSUPPORTED: systemd does not run this host, or has no such unit. */
int kept_unit_possible(struct errmsg *em);
/* Now, and after each boot. */
int kept_unit_enable(const char *resource, struct errmsg *em);
/* Starts the unit only if it is enabled. */
int kept_unit_start(const char *resource, struct errmsg *em);
/* This and the next return when its processes have ended. */
int kept_unit_stop(const char *resource, struct errmsg *em);
/* It stops also when it cannot be disabled, as on a disk that is read-only. */
int kept_unit_disable(const char *resource, struct errmsg *em);

/* Whether the user's manager begins with the host, and runs while they are not logged in. */
bool kept_unit_lingers(void);
/* With on, the manager runs when this returns. */
int kept_unit_linger(bool on, struct errmsg *em);
bool kept_unit_has_manager(void);

#endif
