#include "admin/cli/monitoring/time_input.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/text.h"

#include <time.h>

#define INPUT_MAX 64

struct typed_time {
    int year, month, day; /* year 0: no date was typed */
    int hour, minute, second, ms;
    int days_back; /* today, yesterday */
    int offset_s;  /* east of UTC */
    bool has_day, has_time, has_zone;
};

/* Each of these functions advances *p only if it returns true. */

static bool take_word(const char **p, const char *word)
{
    const size_t len = strlen(word);
    const bool found = strncmp(*p, word, len) == 0;
    *p += found ? len : 0;
    return found;
}

static bool take_digits(const char **p, size_t min, size_t max, int *ret)
{
    size_t count = 0;
    int value = 0;
    for (; count < max && (*p)[count] >= '0' && (*p)[count] <= '9'; count++) {
        value = value * 10 + ((*p)[count] - '0');
    }
    if (count < min) {
        return false;
    }
    *p += count;
    *ret = value;
    return true;
}

static bool take_day(const char **p, struct typed_time *t)
{
    const char *q = *p;
    struct typed_time d = *t;
    if (take_word(&q, "yesterday")) {
        d.days_back = 1;
    } else if (take_digits(&q, 4, 4, &d.year)) {
        if (d.year < 1970 || !take_word(&q, "-") || !take_digits(&q, 1, 2, &d.month) ||
            !take_word(&q, "-") || !take_digits(&q, 1, 2, &d.day)) {
            return false;
        }
        q += q[0] == 't' && q[1] >= '0' && q[1] <= '9';
    } else if (!take_word(&q, "today")) {
        return false;
    }
    d.has_day = true;
    *t = d;
    *p = q;
    return true;
}

static bool take_time(const char **p, struct typed_time *t)
{
    const char *q = *p;
    struct typed_time d = *t;
    if (!take_digits(&q, 1, 2, &d.hour) || !take_word(&q, ":") ||
        !take_digits(&q, 2, 2, &d.minute)) {
        return false;
    }
    if (take_word(&q, ":")) {
        if (!take_digits(&q, 2, 2, &d.second)) {
            return false;
        }
        if (take_word(&q, ".")) {
            for (int weight = 100; *q >= '0' && *q <= '9'; q++, weight /= 10) {
                d.ms += (*q - '0') * weight;
            }
        }
    }
    if (d.hour > 23 || d.minute > 59 || d.second > 59) {
        return false;
    }
    d.has_time = true;
    *t = d;
    *p = q;
    return true;
}

static bool take_zone(const char **p, struct typed_time *t)
{
    const char *q = *p;
    int hours = 0, minutes = 0;
    const bool west = take_word(&q, "-");
    if (west || take_word(&q, "+")) {
        if (!t->has_time || !take_digits(&q, 2, 2, &hours)) {
            return false;
        }
        const bool colon = take_word(&q, ":");
        if ((!take_digits(&q, 2, 2, &minutes) && colon) || hours > 23 || minutes > 59) {
            return false;
        }
    } else if (!take_word(&q, "z") && !take_word(&q, "utc")) {
        return false;
    }
    t->offset_s = (hours * 3600 + minutes * 60) * (west ? -1 : 1);
    t->has_zone = true;
    *p = q;
    return true;
}

static bool read_parts(const char *p, struct typed_time *t)
{
    while (*p != '\0') {
        if (!take_word(&p, " ") && (t->has_day || !take_day(&p, t)) &&
            (t->has_time || !take_time(&p, t)) && (t->has_zone || !take_zone(&p, t))) {
            return false;
        }
    }
    return t->has_day || t->has_time;
}

static bool date_exists(const struct typed_time *t)
{
    struct tm date = {.tm_year = t->year - 1900, .tm_mon = t->month - 1, .tm_mday = t->day};
    (void)timegm(&date); /* It moves an impossible day into another month. */
    return date.tm_mon == t->month - 1 && date.tm_mday == t->day;
}

/* The typed time on the typed date, or on the day that is `days` after that of base_ms. Windows has no local time
 * after the year 3000, so such a time is taken as UTC. */
static int64_t resolve(const struct typed_time *t, int64_t base_ms, int days)
{
    const time_t base = (time_t)(base_ms / 1000) + t->offset_s;
    struct tm at = {.tm_year = t->year - 1900, .tm_mon = t->month - 1, .tm_mday = t->day};
    if (t->year == 0) {
        if (t->has_zone || localtime_r(&base, &at) == NULL) {
            CHECK(gmtime_r(&base, &at) != NULL);
        }
        at.tm_mday += days;
    }
    at.tm_hour = t->hour;
    at.tm_min = t->minute;
    at.tm_sec = t->second;
    at.tm_isdst = -1;
    struct tm local = at;
    const time_t seconds = t->has_zone ? -1 : mktime(&local);
    return (int64_t)(seconds != -1 ? seconds : timegm(&at) - t->offset_s) * 1000 + t->ms;
}

int time_input_parse(const char *text, int64_t now_ms, int64_t after_ms, int64_t *ret_ms)
{
    char lower[INPUT_MAX] = "";
    struct typed_time t = {.year = 0};
    int64_t ms = 0;
    const size_t len = strlen(text);
    if (len >= sizeof lower) {
        return -ERR_INVALID;
    }
    text_lower_copy(lower, blob_str(text));
    if (read_parts(lower, &t)) {
        if (t.year != 0 && !date_exists(&t)) {
            return -ERR_INVALID;
        }
        ms = resolve(&t, t.has_day || after_ms == 0 ? now_ms : after_ms, -t.days_back);
        if (!t.has_day && after_ms != 0 && ms <= after_ms) {
            ms = resolve(&t, after_ms, 1);
        } else if (!t.has_day && after_ms == 0 && ms > now_ms) {
            ms = resolve(&t, now_ms, -1);
        }
        *ret_ms = ms < 0 ? 0 : ms;
        return 0;
    }
    if (len > 4 && strcmp(lower + len - 4, " ago") == 0) {
        lower[len - 4] = '\0';
    }
    if (strcmp(lower, "now") != 0 && clock_parse_duration(lower, &ms) != 0) {
        return -ERR_INVALID;
    }
    *ret_ms = ms > now_ms ? 0 : now_ms - ms;
    return 0;
}

void time_make_local(char text[CLOCK_TEXT_MAX])
{
    int64_t ms;
    struct tm local;
    if (clock_parse(text, &ms) == 0) {
        const time_t seconds = (time_t)(ms / 1000);
        /* Windows knows only the years 1970 to 3000. */
        if (localtime_r(&seconds, &local) != NULL) {
            CHECK(strftime(text, CLOCK_TEXT_MAX, "%Y-%m-%d %H:%M:%S", &local) > 0);
        }
    }
}
