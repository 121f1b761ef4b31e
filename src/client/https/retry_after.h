/* The delay that a server requests with `Retry-After` (RFC 9110 section 10.2.3). */
#ifndef RAP_CLIENT_HTTPS_RETRY_AFTER_H
#define RAP_CLIENT_HTTPS_RETRY_AFTER_H

#include "base/err.h"

#include <curl/curl.h>

/* A longer delay is shortened to this, so that one wrong response cannot stop a sender for days. */
#define RETRY_AFTER_MAX_MS 3600000U

/* Returns the delay that the last response on this handle requested with status 429 or 503. The response may be that of a proxy to
 * CONNECT. Returns 0 if no valid delay was requested. Call it after the transfer and before curl_easy_cleanup. */
uint32_t retry_after_ms(CURL *curl);

/* Converts a value of the header, in seconds or as an HTTP date. A date is compared with `date`, the response's own `Date` header, so
 * that the two clocks need not agree. If `date` is NULL or malformed, `now_ms` applies. Returns 0 for a malformed or negative value and
 * for a date in the past. */
uint32_t retry_after_parse(const char *value, const char *date, int64_t now_ms);
/* The same with another limit than RETRY_AFTER_MAX_MS. */
uint32_t retry_after_parse_up_to(const char *value, const char *date, int64_t now_ms,
                                 uint32_t max_ms);

/* Appends the delay to the cause of a failure, unless it is 0. */
void retry_after_add_note(uint32_t delay_ms, struct errmsg *em);

#endif
