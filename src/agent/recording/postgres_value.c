/* The formats are those of the server's receive functions, such as numeric_recv. Each decoder reads one value from a cursor. */
#include "agent/recording/postgres_value.h"

#include "base/cursor.h"
#include "base/float_text.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <time.h>

#define SECOND_US INT64_C(1000000)
#define DAY_S INT64_C(86400)
#define DAY_US (DAY_S * SECOND_US)
#define DAYS_FROM_1970_TO_2000 10957
#define ZONE_OFFSET_LIMIT_S (16 * INT64_C(3600))
#define ARRAY_DIMENSIONS_MAX 6

struct postgres_type {
    uint32_t oid, array_oid;
    size_t size; /* 0: variable */
    bool (*decode)(struct cursor *c, struct buf *out);
};

static int64_t take_signed(struct cursor *c, size_t len)
{
    const uint64_t sign = UINT64_C(1) << (8 * len - 1);
    return (int64_t)((cursor_take_be(c, len) ^ sign) - sign);
}

static uint64_t magnitude_of(int64_t number)
{
    return number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
}

/* --- numbers --- */

static bool decode_bool(struct cursor *c, struct buf *out)
{
    buf_add_str(out, cursor_take_be(c, 1) != 0 ? "t" : "f");
    return true;
}

static bool decode_integer(struct cursor *c, struct buf *out)
{
    buf_addf(out, "%" PRId64, take_signed(c, c->rest.len));
    return true;
}

static bool decode_oid(struct cursor *c, struct buf *out)
{
    buf_addf(out, "%" PRIu64, cursor_take_be(c, 4));
    return true;
}

static bool decode_float(struct cursor *c, struct buf *out)
{
    const size_t size = c->rest.len;
    float_text_add(cursor_take_be(c, size), size, out);
    return true;
}

/* A numeric has groups of four decimal digits. The first group is multiplied by 10,000 to the power of the weight. */
struct numeric_groups {
    struct blob bytes;
    int64_t weight;
};

static unsigned numeric_digit(struct numeric_groups n, int64_t exponent)
{
    static const unsigned powers[] = {1, 10, 100, 1000};
    const int64_t place = (exponent % 4 + 4) % 4, index = n.weight - (exponent - place) / 4;
    if (index < 0 || 2 * (uint64_t)index >= n.bytes.len) {
        return 0;
    }
    return (n.bytes.data[2 * index] * 256U + n.bytes.data[2 * index + 1]) / powers[place] % 10;
}

/* The server discards the digits beyond the scale. */
static void put_numeric(struct numeric_groups n, bool is_negative, int64_t scale, struct buf *out)
{
    const int64_t stored_digits = 2 * (int64_t)n.bytes.len, top = 4 * n.weight + 3;
    int64_t first = top;
    while (first > top - stored_digits && numeric_digit(n, first) == 0) {
        first--;
    }
    const bool is_zero = first == top - stored_digits || first < -scale;
    buf_add_str(out, is_negative && !is_zero ? "-" : "");
    for (int64_t e = is_zero || first < 0 ? 0 : first; e >= -scale && out->err == 0; e--) {
        const char digit = (char)('0' + numeric_digit(n, e));
        if (e == -1) {
            buf_add_str(out, ".");
        }
        buf_add(out, &digit, 1);
    }
}

static bool decode_numeric(struct cursor *c, struct buf *out)
{
    enum { NEGATIVE = 0x4000, NOT_A_NUMBER = 0xc000, INFINITE = 0xd000, MINUS_INFINITE = 0xf000 };
    const uint64_t count = cursor_take_be(c, 2);
    const int64_t weight = take_signed(c, 2);
    const uint64_t sign = cursor_take_be(c, 2);
    const uint64_t scale = cursor_take_be(c, 2);
    const struct numeric_groups n = {.bytes = cursor_take(c, 2 * count), .weight = weight};
    for (struct cursor groups = {.rest = n.bytes}; groups.rest.len > 0;) {
        if (cursor_take_be(&groups, 2) > 9999) {
            return false;
        }
    }
    if (sign == NOT_A_NUMBER || sign == INFINITE || sign == MINUS_INFINITE) {
        buf_add_str(out, sign == NOT_A_NUMBER ? "NaN"
                         : sign == INFINITE   ? "Infinity"
                                              : "-Infinity");
        return true;
    }
    put_numeric(n, sign == NEGATIVE, (int64_t)scale, out);
    return sign == 0 || sign == NEGATIVE;
}

/* --- dates and times --- */

static void put_clock_time(uint64_t us, struct buf *out)
{
    const uint64_t seconds = us / SECOND_US;
    uint64_t fraction = us % SECOND_US;
    int digits = 6;
    buf_addf(out, "%02" PRIu64 ":%02" PRIu64 ":%02" PRIu64, seconds / 3600, seconds / 60 % 60,
             seconds % 60);
    if (fraction == 0) {
        return;
    }
    for (; fraction % 10 == 0; fraction /= 10) {
        digits--;
    }
    buf_addf(out, ".%0*" PRIu64, digits, fraction);
}

/* Returns the suffix for the era. `days` counts from 2000-01-01. */
static const char *put_calendar_date(int64_t days, struct buf *out)
{
    const time_t noon = (days + DAYS_FROM_1970_TO_2000) * DAY_S + DAY_S / 2;
    struct tm date;
    CHECK(gmtime_r(&noon, &date) != NULL);
    const int year = date.tm_year + 1900;
    buf_addf(out, "%04d-%02d-%02d", year > 0 ? year : 1 - year, date.tm_mon + 1, date.tm_mday);
    return year > 0 ? "" : " BC";
}

static bool decode_date(struct cursor *c, struct buf *out)
{
    const int64_t days = take_signed(c, 4);
    if (days == INT32_MIN || days == INT32_MAX) {
        buf_add_str(out, days < 0 ? "-infinity" : "infinity");
    } else {
        buf_add_str(out, put_calendar_date(days, out));
    }
    return true;
}

static void put_timestamp(int64_t us, const char *zone, struct buf *out)
{
    if (us == INT64_MIN || us == INT64_MAX) {
        buf_add_str(out, us < 0 ? "-infinity" : "infinity");
        return;
    }
    const char *era = put_calendar_date(us / DAY_US - (us % DAY_US < 0), out);
    buf_add_str(out, " ");
    put_clock_time((uint64_t)((us % DAY_US + DAY_US) % DAY_US), out);
    buf_addf(out, "%s%s", zone, era);
}

static bool decode_timestamp(struct cursor *c, struct buf *out)
{
    put_timestamp(take_signed(c, 8), "", out);
    return true;
}

static bool decode_timestamptz(struct cursor *c, struct buf *out)
{
    put_timestamp(take_signed(c, 8), "+00", out);
    return true;
}

static bool decode_time(struct cursor *c, struct buf *out)
{
    const uint64_t us = cursor_take_be(c, 8);
    put_clock_time(us, out);
    return us <= DAY_US;
}

static bool decode_timetz(struct cursor *c, struct buf *out)
{
    const bool is_valid = decode_time(c, out);
    const int64_t west_s = take_signed(c, 4);
    const uint64_t offset_s = magnitude_of(west_s);
    buf_addf(out, "%c%02" PRIu64, west_s > 0 ? '-' : '+', offset_s / 3600);
    if (offset_s % 3600 != 0) {
        buf_addf(out, ":%02" PRIu64, offset_s / 60 % 60);
    }
    if (offset_s % 60 != 0) {
        buf_addf(out, ":%02" PRIu64, offset_s % 60);
    }
    return is_valid && offset_s < ZONE_OFFSET_LIMIT_S;
}

/* A positive field has a sign if it follows a negative one. */
static bool decode_interval(struct cursor *c, struct buf *out)
{
    static const char *const units[] = {"year", "mon", "day"};
    const int64_t us = take_signed(c, 8);
    const int64_t days = take_signed(c, 4);
    const int64_t months = take_signed(c, 4);
    const int64_t fields[] = {months / 12, months % 12, days};
    const char *separator = "";
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        if (fields[i] != 0) {
            buf_addf(out, "%s%" PRId64 " %s%s",
                     fields[i] < 0 && *separator != '\0' ? " " : separator, fields[i], units[i],
                     fields[i] == 1 ? "" : "s");
            separator = fields[i] < 0 ? " +" : " ";
        }
    }
    if (us != 0 || *separator == '\0') {
        buf_add_str(out, us >= 0 ? separator : *separator == '\0' ? "-" : " -");
        put_clock_time(magnitude_of(us), out);
    }
    return us != INT64_MIN && us != INT64_MAX; /* since version 17, these can denote infinity */
}

/* --- other types --- */

static bool decode_text(struct cursor *c, struct buf *out)
{
    const struct blob text = cursor_take(c, c->rest.len);
    buf_add(out, text.data, text.len);
    return true;
}

static bool decode_jsonb(struct cursor *c, struct buf *out)
{
    const uint64_t version = cursor_take_be(c, 1);
    return version == 1 && decode_text(c, out);
}

static bool decode_uuid(struct cursor *c, struct buf *out)
{
    static const int sizes[] = {4, 2, 2, 2, 6};
    for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
        buf_addf(out, "%s%0*" PRIx64, i == 0 ? "" : "-", 2 * sizes[i],
                 cursor_take_be(c, (size_t)sizes[i]));
    }
    return true;
}

static bool put_network(struct cursor *c, bool is_cidr, struct buf *out)
{
    enum { FAMILY_IPV4 = 2, FAMILY_IPV6 = 3 };
    const uint64_t family = cursor_take_be(c, 1);
    const uint64_t bits = cursor_take_be(c, 1);
    cursor_take(c, 1); /* the server ignores this flag */
    const struct blob address = cursor_take(c, cursor_take_be(c, 1));
    struct in6_addr aligned;
    char text[INET6_ADDRSTRLEN];
    if (!((family == FAMILY_IPV4 && address.len == 4) ||
          (family == FAMILY_IPV6 && address.len == sizeof aligned))) {
        return false;
    }
    memcpy(&aligned, address.data, address.len);
    CHECK(inet_ntop(family == FAMILY_IPV4 ? AF_INET : AF_INET6, &aligned, text, sizeof text) !=
          NULL);
    buf_add_str(out, text);
    if (is_cidr || bits != 8 * address.len) {
        buf_addf(out, "/%" PRIu64, bits);
    }
    return bits <= 8 * address.len;
}

static bool decode_inet(struct cursor *c, struct buf *out)
{
    return put_network(c, false, out);
}

static bool decode_cidr(struct cursor *c, struct buf *out)
{
    return put_network(c, true, out);
}

/* The OIDs of built-in types never change. */
static const struct postgres_type postgres_types[] = {
    {16, 1000, 1, decode_bool},        {19, 1003, 0, decode_text}, /* name */
    {20, 1016, 8, decode_integer},     {21, 1005, 2, decode_integer},
    {23, 1007, 4, decode_integer},     {25, 1009, 0, decode_text},
    {26, 1028, 4, decode_oid},         {114, 199, 0, decode_text}, /* json */
    {650, 651, 0, decode_cidr},        {700, 1021, 4, decode_float},
    {701, 1022, 8, decode_float},      {869, 1041, 0, decode_inet},
    {1042, 1014, 0, decode_text}, /* char(n) */
    {1043, 1015, 0, decode_text}, /* varchar */
    {1082, 1182, 4, decode_date},      {1083, 1183, 8, decode_time},
    {1114, 1115, 8, decode_timestamp}, {1184, 1185, 8, decode_timestamptz},
    {1186, 1187, 16, decode_interval}, {1266, 1270, 12, decode_timetz},
    {1700, 1231, 0, decode_numeric},   {2950, 2951, 16, decode_uuid},
    {3802, 3807, 0, decode_jsonb},
};

static bool decode_scalar(const struct postgres_type *type, struct blob bytes, struct buf *out)
{
    struct cursor c = {.rest = bytes};
    return (type->size == 0 || type->size == bytes.len) && type->decode(&c, out) && !c.failed &&
           c.rest.len == 0 && out->err == 0;
}

/* --- arrays --- */

struct postgres_array {
    const struct postgres_type *element;
    struct cursor in;
    size_t dimensions;
    int64_t lengths[ARRAY_DIMENSIONS_MAX];
};

static void put_array_element(struct blob text, struct buf *out)
{
    bool is_quoted = text.len == 0 ||
                     (text.len == 4 && strncasecmp((const char *)text.data, "null", 4) == 0);
    for (size_t i = 0; i < text.len; i++) {
        is_quoted = is_quoted || strchr("\"\\{}, \t\n\r\v\f", text.data[i]) != NULL;
    }
    buf_add_str(out, is_quoted ? "\"" : "");
    for (size_t i = 0; i < text.len; i++) {
        buf_add_str(out, text.data[i] == '"' || text.data[i] == '\\' ? "\\" : "");
        buf_add(out, text.data + i, 1);
    }
    buf_add_str(out, is_quoted ? "\"" : "");
}

static bool decode_array_element(struct postgres_array *a, struct buf *out)
{
    const uint64_t len = cursor_take_be(&a->in, 4);
    if (len == UINT32_MAX) {
        buf_add_str(out, "NULL");
        return true;
    }
    const struct blob bytes = cursor_take(&a->in, len);
    AUTO_BUF(text, out->max);
    if (a->in.failed || !decode_scalar(a->element, bytes, &text)) {
        return false;
    }
    put_array_element(buf_blob(&text), out);
    return true;
}

static bool decode_array_dimension(struct postgres_array *a, size_t depth, struct buf *out)
{
    if (depth == a->dimensions) {
        return decode_array_element(a, out);
    }
    for (int64_t i = 0; i < a->lengths[depth]; i++) {
        buf_add_str(out, i == 0 ? "{" : ",");
        if (!decode_array_dimension(a, depth + 1, out)) {
            return false;
        }
    }
    buf_add_str(out, "}");
    return true;
}

/* The text has the bounds only if one of the dimensions does not begin at 1. */
static bool decode_array_contents(struct postgres_array *a, struct buf *out)
{
    bool is_empty = a->dimensions == 0, has_bounds = false;
    for (size_t i = 0; i < a->dimensions; i++) {
        a->lengths[i] = take_signed(&a->in, 4);
        const int64_t lower = take_signed(&a->in, 4);
        if (a->lengths[i] < 0) {
            return false;
        }
        buf_addf(out, "[%" PRId64 ":%" PRId64 "]", lower, lower + a->lengths[i] - 1);
        is_empty = is_empty || a->lengths[i] == 0;
        has_bounds = has_bounds || lower != 1;
    }
    if (is_empty || !has_bounds) {
        buf_clear(out);
    }
    buf_add_str(out, is_empty ? "{}" : has_bounds ? "=" : "");
    return is_empty || decode_array_dimension(a, 0, out);
}

static bool decode_array(const struct postgres_type *element, struct blob bytes, bool is_cut,
                         struct buf *out)
{
    struct postgres_array a = {.element = element, .in.rest = bytes};
    a.dimensions = (size_t)cursor_take_be(&a.in, 4);
    const uint64_t has_nulls = cursor_take_be(&a.in, 4);
    if (cursor_take_be(&a.in, 4) != element->oid || a.dimensions > ARRAY_DIMENSIONS_MAX ||
        has_nulls > 1) {
        return false;
    }
    const bool is_complete = decode_array_contents(&a, out);
    if (is_cut) {
        return !is_complete && a.in.failed && out->err == 0;
    }
    return is_complete && !a.in.failed && a.in.rest.len == 0 && out->err == 0;
}

bool postgres_value_decode(uint32_t type_oid, struct blob bytes, bool is_cut, struct buf *out)
{
    buf_clear(out);
    for (size_t i = 0; i < ARRAY_SIZE(postgres_types); i++) {
        const struct postgres_type *type = &postgres_types[i];
        const bool is_text = type->decode == decode_text || type->decode == decode_jsonb;
        if (type->oid == type_oid) {
            return (is_text || !is_cut) && decode_scalar(type, bytes, out);
        }
        if (type->array_oid == type_oid) {
            return decode_array(type, bytes, is_cut, out);
        }
    }
    return false;
}
