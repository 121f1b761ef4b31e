/* What a person's role allows. A role counts in the whole cluster, or in one organization and for what belongs to it. */
#ifndef RAP_WIRE_RIGHT_H
#define RAP_WIRE_RIGHT_H

#include "wire/method.h"

/* The right that a method needs, and whether it only reads. A method that does not exist (NULL) needs the owner's. */
enum method_right method_right_of(const struct method *m, bool *ret_reads);
/* Whether a method that becomes no command needs step-up authentication. For commands, see authority/state/command.h. */
bool method_action_needs_step_up(const struct method *m);

/* Whether a role is enough for what needs that right. Authorities decide by this function when they apply the log, so
 * its answers never change. */
bool right_covers(enum method_right role, enum method_right needed);
/* As right_covers, but every role in the cluster may also read what organizations have. */
bool right_allows(enum method_right role, enum method_right needed, bool reads);
/* False: there is no such role. */
bool right_parse(struct blob role, enum method_right *ret);
/* "owner, platform_admin, ...": roles that are enough. */
void right_givers(enum method_right needed, char *out, size_t size);

#endif
