/* CURLINFO_RETRY_AFTER is not used, because its result for large numbers and past dates depends on the version of libcurl, and
 * because it compares a date with the local clock. */
#include "client/https/retry_after.h"

#include "base/clock.h"

/* Returns -1 unless the value is a number. The RFC has no fractions, but some rate limiters send them. They are rounded up. */
static int64_t parse_delay_s(const char *value)
{
    const char *p = value;
    int64_t seconds = 0;
    for (; *p >= '0' && *p <= '9'; p++) {
        seconds = seconds > UINT32_MAX ? seconds : seconds * 10 + (*p - '0');
    }
    if (p != value && *p == '.') {
        const size_t digits = strspn(++p, "0123456789");
        seconds += strspn(p, "0") < digits;
        p += digits;
    }
    return p != value && *p == '\0' ? seconds : -1;
}

/* curl_getdate accepts many forms, even a bare number. Every HTTP date has a time of day. */
static int64_t parse_http_date_s(const char *text)
{
    return text == NULL || strchr(text, ':') == NULL ? -1 : (int64_t)curl_getdate(text, NULL);
}

uint32_t retry_after_parse_up_to(const char *value, const char *date, int64_t now_ms,
                                 uint32_t max_ms)
{
    int64_t seconds = parse_delay_s(value);
    if (seconds < 0) {
        const int64_t until_s = parse_http_date_s(value);
        const int64_t sent_s = parse_http_date_s(date);
        seconds = until_s < 0 ? 0 : until_s - (sent_s < 0 ? now_ms / 1000 : sent_s);
    }
    if (seconds <= 0) {
        return 0;
    }
    return seconds > max_ms / 1000 ? max_ms : (uint32_t)seconds * 1000;
}

uint32_t retry_after_parse(const char *value, const char *date, int64_t now_ms)
{
    return retry_after_parse_up_to(value, date, now_ms, RETRY_AFTER_MAX_MS);
}

/* The result is a copy, because libcurl reuses its buffer for the next header. NULL: the header is absent. */
static char *copy_response_header(CURL *curl, const char *name, unsigned origin)
{
    struct curl_header *header = NULL;
    const bool found = curl_easy_header(curl, name, 0, origin, -1, &header) == CURLHE_OK;
    return found ? xstrdup(header->value) : NULL;
}

static uint32_t requested_delay_ms(CURL *curl, CURLINFO status_info, unsigned origin)
{
    long status = 0;
    CHECK(curl_easy_getinfo(curl, status_info, &status) == CURLE_OK);
    if (status != 429 && status != 503) {
        return 0;
    }
    char *value = copy_response_header(curl, "Retry-After", origin);
    char *date = copy_response_header(curl, "Date", origin);
    const uint32_t delay_ms = value == NULL ? 0 : retry_after_parse(value, date, clock_wall_ms());
    free(date);
    free(value);
    return delay_ms;
}

uint32_t retry_after_ms(CURL *curl)
{
    const uint32_t of_proxy_ms = requested_delay_ms(curl, CURLINFO_HTTP_CONNECTCODE, CURLH_CONNECT);
    return of_proxy_ms != 0 ? of_proxy_ms
                            : requested_delay_ms(curl, CURLINFO_RESPONSE_CODE, CURLH_HEADER);
}

void retry_after_add_note(uint32_t delay_ms, struct errmsg *em)
{
    if (delay_ms > 0) {
        const size_t len = strlen(em->text);
        (void)snprintf(em->text + len, sizeof em->text - len, " (Retry-After: %u s)",
                       delay_ms / 1000);
    }
}
