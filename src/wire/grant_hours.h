/* The schedule of a grant: optional days, a span that may pass midnight, and an optional UTC offset or time zone.
 *
 *     mon-fri 08:00-18:00 +01:00
 *     mon-fri 09:00-17:00 Europe/Berlin
 *
 * A schedule with a zone is open while the zone's clocks show a time within it. It needs the zone's rule (base/time_zone.h), and
 * any other schedule needs an empty rule. All functions are pure. */
#ifndef RAP_WIRE_GRANT_HOURS_H
#define RAP_WIRE_GRANT_HOURS_H

#include "base/base.h"
#include "wire/limits.h"

/* Returns 0 outside the schedule or after the end of the rule, 1 inside, or -ERR_INVALID. ret_until_ms is the end of the span, or
 * an earlier change of the zone's offset. */
int grant_hours(struct blob text, struct blob zone_rule, int64_t now_ms, int64_t *ret_until_ms);
/* Spans without a gap between them are one: "mon-fri 00:00-24:00" ends on Saturday. */
int grant_hours_joined(struct blob text, struct blob zone_rule, int64_t now_ms,
                       int64_t *ret_until_ms);
/* Checks only the syntax, so the zone need not exist. */
bool grant_hours_is_well_formed(struct blob text);
/* The name of the zone, as a part of the text. Empty if the schedule has none or is invalid. */
struct blob grant_hours_zone(struct blob text);
/* Returns a valid schedule with the colon that release 0.2.0 needs in an offset such as +0100. The result may point to `out`. */
struct blob grant_hours_with_colon(struct blob text, char out[GRANT_HOURS_MAX_BYTES + 2]);

#endif
