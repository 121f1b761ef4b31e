/* Logout: a device revokes itself, which needs no role from level 30 on (decision 0115). */
#ifndef RAP_AUTHORITY_LOGOUT_H
#define RAP_AUTHORITY_LOGOUT_H

#include "authority/state/fsm.h"

/* Whether an API call revokes the device with this key. The call must name the device by its whole id. */
bool logout_is_requested(struct fsm *f, struct blob device_key, const char *method,
                         struct blob args);

/* Whether the call is a logout, or asks for the device's id in order to log out. Both need only the device key, so they are accepted
 * although the login has expired or the user is disabled. */
bool logout_needs_only_the_key(struct fsm *f, struct blob device_key, const char *method,
                               struct blob args);
/* The id of the device with this key; "" if there is none. */
void logout_device_id(struct fsm *f, struct blob device_key, char ret[UUID_TEXT_MAX]);

/* Whether the user can log in only with a new invite code, having no factor, SSO account or service account key. */
bool logout_needs_new_code(struct fsm *f, const char *user_id);

#endif
