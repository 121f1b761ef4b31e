/* Times as people type them. Without a zone, a time is in the local time zone.
 *
 *     now    90m    2d ago    today    yesterday    02:00    yesterday 02:00    02:00 yesterday
 *     2026-12-24    2026-12-24 03:02:10    2026-12-24T03:02:10.5Z    03:02 UTC    2026-12-24 03:02+01:00 */
#ifndef RAP_ADMIN_TIME_INPUT_H
#define RAP_ADMIN_TIME_INPUT_H

#include "base/clock.h"

/* A time of day without a date is its first occurrence after after_ms or, if that is 0, its last one up to now_ms.
 * Returns 0 or -ERR_INVALID. */
int time_input_parse(const char *text, int64_t now_ms, int64_t after_ms, int64_t *ret_ms);

/* Rewrites a time of the API as "2026-12-24 03:02:10" in the local time zone. Any other text stays. */
void time_make_local(char text[CLOCK_TEXT_MAX]);

#endif
