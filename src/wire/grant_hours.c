#include "wire/grant_hours.h"

#include "base/err.h"
#include "base/time_zone.h"

#include <ctype.h>
#include <strings.h>

#define MINUTE_MS 60000LL
#define DAY_MS (24 * 60 * MINUTE_MS)

struct reader {
    const char *p;
};

static void skip_blanks(struct reader *r)
{
    while (*r->p == ' ') {
        r->p++;
    }
}

/* 0 is Monday; -1 no day. */
static int read_day(struct reader *r)
{
    static const char names[7][4] = {"mon", "tue", "wed", "thu", "fri", "sat", "sun"};
    for (int i = 0; i < 7; i++) {
        if (strncasecmp(r->p, names[i], 3) == 0) {
            r->p += 3;
            return i;
        }
    }
    return -1;
}

/* Days as bits; all when none is named. -1: not understood. */
static int read_days(struct reader *r)
{
    int days = 0;
    while (isalpha((unsigned char)*r->p)) {
        int from = read_day(r);
        int to = from;
        if (from >= 0 && *r->p == '-') {
            r->p++;
            to = read_day(r);
        }
        if (from < 0 || to < 0) {
            return -1;
        }
        for (int d = from; days |= 1 << d, d != to; d = (d + 1) % 7) {
        }
        r->p += *r->p == ',';
        skip_blanks(r);
    }
    return days == 0 ? 0x7f : days;
}

/* "08:30" as minutes; -1. A UTC offset may also be "0830". */
static int read_time(struct reader *r, bool is_offset)
{
    if (!isdigit((unsigned char)r->p[0]) || !isdigit((unsigned char)r->p[1])) {
        return -1;
    }
    const bool colon = r->p[2] == ':';
    const char *minutes = r->p + 2 + colon;
    if ((!colon && !is_offset) || !isdigit((unsigned char)minutes[0]) ||
        !isdigit((unsigned char)minutes[1])) {
        return -1;
    }
    int hour = (r->p[0] - '0') * 10 + r->p[1] - '0';
    int minute = (minutes[0] - '0') * 10 + minutes[1] - '0';
    r->p = minutes + 2;
    return hour > 24 || minute > 59 || (hour == 24 && minute > 0) ? -1 : hour * 60 + minute;
}

/* The rest of the text, as in "Europe/Berlin", ", Europe/Berlin" or "(Europe/Berlin)". Empty if that is not a name.
 * No zone begins like a day, so misplaced days make the schedule malformed. */
static struct blob read_zone_name(struct reader *r)
{
    struct reader name = {r->p + (*r->p == ',')};
    skip_blanks(&name);
    const bool bracketed = *name.p == '(';
    name.p += bracketed;
    size_t len = strcspn(name.p, "()");
    struct reader rest = {name.p + len};
    if (!isalpha((unsigned char)*name.p) || read_day(&(struct reader){name.p}) >= 0 ||
        *rest.p != (bracketed ? ')' : '\0')) {
        return blob_of(NULL, 0);
    }
    while (name.p[len - 1] == ' ') {
        len--;
    }
    r->p = rest.p + bracketed;
    return blob_of(name.p, len);
}

struct schedule {
    int days, from, to; /* as bits, and in minutes */
    int offset_minutes;
    struct blob zone;
};

static bool read_schedule(struct blob text, struct schedule *ret)
{
    char copy[GRANT_HOURS_MAX_BYTES + 1];
    struct reader r = {copy};
    if (text.len == 0 || text.len > GRANT_HOURS_MAX_BYTES) {
        return false;
    }
    (void)snprintf(copy, sizeof copy, "%.*s", (int)text.len, (const char *)text.data);
    skip_blanks(&r);
    *ret = (struct schedule){.days = read_days(&r)};
    ret->from = read_time(&r, false);
    const bool dash = ret->from >= 0 && *r.p == '-';
    r.p += dash;
    ret->to = dash ? read_time(&r, false) : -1;
    skip_blanks(&r);
    if (*r.p == '+' || *r.p == '-') {
        const int sign = *r.p++ == '-' ? -1 : 1;
        const int minutes = read_time(&r, true);
        if (minutes < 0) {
            return false;
        }
        ret->offset_minutes = sign * minutes;
    } else {
        const struct blob zone = read_zone_name(&r);
        if (zone.len > 0) {
            ret->zone = blob_of(text.data + ((const char *)zone.data - copy), zone.len);
        }
    }
    skip_blanks(&r);
    return ret->days >= 0 && ret->from >= 0 && ret->to >= 0 && ret->from != ret->to &&
           r.p == copy + text.len;
}

/* How long the span that contains the local time still lasts, or 0. A span belongs to the day it begins on. */
static int64_t span_left_ms(const struct schedule *s, int64_t local_ms)
{
    const int64_t day = local_ms / DAY_MS;
    int64_t length = ((s->to - s->from + 24 * 60) % (24 * 60)) * MINUTE_MS;
    length = length == 0 ? DAY_MS : length;
    for (int back = 0; back < 2; back++) {
        const int64_t begin = (day - back) * DAY_MS + s->from * MINUTE_MS;
        const int weekday = (int)((day - back + 3) % 7); /* 1970 began on a Thursday */
        if ((s->days & 1 << weekday) != 0 && local_ms >= begin && local_ms < begin + length) {
            return begin + length - local_ms;
        }
    }
    return 0;
}

int grant_hours(struct blob text, struct blob zone_rule, int64_t now_ms, int64_t *ret_until_ms)
{
    struct schedule s;
    if (!read_schedule(text, &s) || !time_zone_names_match(s.zone, time_zone_name(zone_rule))) {
        return -ERR_INVALID;
    }
    struct zone_offset offset = {.east_s = s.offset_minutes * 60LL, .until_s = INT64_MAX};
    const int rc = zone_rule.len == 0 ? 1 : time_zone_offset(zone_rule, now_ms / 1000, &offset);
    if (rc != 1) {
        return rc;
    }
    const int64_t ends_ms = now_ms + span_left_ms(&s, now_ms + offset.east_s * 1000);
    if (ends_ms == now_ms) {
        return 0;
    }
    *ret_until_ms = offset.until_s <= ends_ms / 1000 ? offset.until_s * 1000 : ends_ms;
    return 1;
}

int grant_hours_joined(struct blob text, struct blob zone_rule, int64_t now_ms,
                       int64_t *ret_until_ms)
{
    int64_t next;
    int rc = grant_hours(text, zone_rule, now_ms, ret_until_ms);
    while (rc == 1 && *ret_until_ms - now_ms < LEASE_LIFE_MAX_MS &&
           grant_hours(text, zone_rule, *ret_until_ms, &next) == 1) {
        *ret_until_ms = next;
    }
    return rc;
}

bool grant_hours_is_well_formed(struct blob text)
{
    struct schedule s;
    return read_schedule(text, &s);
}

struct blob grant_hours_zone(struct blob text)
{
    struct schedule s;
    return read_schedule(text, &s) ? s.zone : blob_of(NULL, 0);
}

/* No other part of a schedule has three digits in a row. */
struct blob grant_hours_with_colon(struct blob text, char out[GRANT_HOURS_MAX_BYTES + 2])
{
    size_t len = 0, digits = 0;
    if (grant_hours_zone(text).len > 0) {
        return text;
    }
    for (size_t i = 0; i < text.len && len < GRANT_HOURS_MAX_BYTES + 1; i++) {
        digits = isdigit(text.data[i]) ? digits + 1 : 0;
        if (digits == 3) {
            out[len++] = ':';
        }
        out[len++] = (char)text.data[i];
    }
    return blob_of(out, len);
}
