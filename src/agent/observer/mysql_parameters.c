/* Decodes the parameters of COM_STMT_EXECUTE and COM_STMT_BULK_EXECUTE, and the attributes of COM_QUERY, as their bytes arrive.
 *
 *   execute:     id, flags, 1, [count], NULL bitmap, has types, [types with names], values
 *   attributes:  count, 1, NULL bitmap, has types, types with names, values
 *   bulk:        id, flags, [types], and for each row and parameter: indicator, [value]
 *
 * Each function receives one field, and names the function for the next. */
#include "agent/observer/mysql_impl.h"

#include "base/float_text.h"
#include "base/text.h"
#include "wire/messages/recording_msg.h"

#include <inttypes.h>

#define EXECUTE_CURSOR_TYPES 0x07
#define EXECUTE_PARAMETER_COUNT_AVAILABLE 0x08
#define BULK_SEND_TYPES_TO_SERVER 0x80
#define TYPE_DATE 10
#define TYPE_IS_UNSIGNED 0x80

enum encoding { AS_UNKNOWN, AS_INTEGER, AS_FLOAT, AS_DATE, AS_TIME, AS_TEXT, AS_BLOB };

/* By enum_field_types. A size of 0 means that the value begins with its length. The types on which the servers disagree with each
 * other or with their manuals, such as YEAR, are left out. */
static const struct {
    uint8_t encoding, size;
} field_types[256] = {
    [0] = {AS_TEXT, 0},   [1] = {AS_INTEGER, 1}, [2] = {AS_INTEGER, 2}, [3] = {AS_INTEGER, 4},
    [4] = {AS_FLOAT, 4},  [5] = {AS_FLOAT, 8},   [7] = {AS_DATE, 0},    [8] = {AS_INTEGER, 8},
    [10] = {AS_DATE, 0},  [11] = {AS_TIME, 0},   [12] = {AS_DATE, 0},   [15] = {AS_TEXT, 0},
    [16] = {AS_BLOB, 0},  [242] = {AS_BLOB, 0},  [245] = {AS_TEXT, 0},  [246] = {AS_TEXT, 0},
    [247] = {AS_TEXT, 0}, [248] = {AS_TEXT, 0},  [249] = {AS_BLOB, 0},  [250] = {AS_BLOB, 0},
    [251] = {AS_BLOB, 0}, [252] = {AS_BLOB, 0},  [253] = {AS_TEXT, 0},  [254] = {AS_TEXT, 0},
    [255] = {AS_BLOB, 0},
};

/* --- values --- */

static void format_integer(struct blob bytes, bool is_unsigned, struct buf *out)
{
    const uint64_t value = little_endian_value(bytes), sign = UINT64_C(1) << (8 * bytes.len - 1);
    const bool negative = !is_unsigned && (value & sign) != 0;
    buf_addf(out, "%s%" PRIu64, negative ? "-" : "", negative ? sign - (value - sign) : value);
}

/* A client omits the fields at the end that are zero, and the cursor reads them as zero. */
static void format_temporal(struct blob bytes, bool has_date, struct buf *out)
{
    struct cursor c = {.rest = bytes};
    uint64_t hours = 0;
    if (has_date) {
        buf_addf(out, "%04" PRIu64, cursor_take_le(&c, 2));
        buf_addf(out, "-%02" PRIu64, cursor_take_le(&c, 1));
        buf_addf(out, "-%02" PRIu64, cursor_take_le(&c, 1));
        if (c.rest.len == 0) {
            return;
        }
        buf_add_str(out, " ");
    } else {
        buf_add_str(out, cursor_take_le(&c, 1) != 0 ? "-" : "");
        hours = 24 * cursor_take_le(&c, 4);
    }
    buf_addf(out, "%02" PRIu64, hours + cursor_take_le(&c, 1));
    buf_addf(out, ":%02" PRIu64, cursor_take_le(&c, 1));
    buf_addf(out, ":%02" PRIu64, cursor_take_le(&c, 1));
    if (c.rest.len > 0) {
        buf_addf(out, ".%06" PRIu64, cursor_take_le(&c, 4));
    }
}

static void put_string(struct mysql_observer *o, struct parameter_value *v, bool is_blob)
{
    const struct blob kept = parameter_value_beginning(v);
    const size_t len = kept.len - (parameter_value_is_cut(v) ? recording_incomplete_tail(kept) : 0);
    parameter_value_record(v, o->transcript,
                           is_blob && !text_is_utf8((const char *)kept.data, len));
}

/* The servers differ in how they read other lengths. */
static bool has_temporal_length(enum encoding encoding, size_t len)
{
    return len == 0 ||
           (encoding == AS_TIME ? len == 8 || len == 12 : len == 4 || len == 7 || len == 11);
}

static void put_value(struct mysql_observer *o, const uint8_t type[2], struct blob bytes)
{
    const enum encoding encoding = field_types[type[0]].encoding;
    if (encoding == AS_TEXT || encoding == AS_BLOB) {
        put_string(o, &o->parameters.field, encoding == AS_BLOB);
        return;
    }
    AUTO_BUF(text, EVENT_PARAMETER_MAX);
    if (encoding == AS_INTEGER) {
        format_integer(bytes, (type[1] & TYPE_IS_UNSIGNED) != 0, &text);
    } else if (encoding == AS_FLOAT) {
        float_text_add(little_endian_value(bytes), bytes.len, &text);
    } else if (has_temporal_length(encoding, bytes.len)) {
        bytes.len = type[0] == TYPE_DATE && bytes.len > 4 ? 4
                                                          : bytes.len; /* servers ignore its time */
        format_temporal(bytes, encoding == AS_DATE, &text);
    } else {
        parameter_value_record(&o->parameters.field, o->transcript, true);
        return;
    }
    transcript_add(o->transcript, EVENT_PARAMETER, blob_str("text"), buf_blob(&text));
}

/* --- fields --- */

static void expect_field(struct mysql_parameters *p, uint64_t size, mysql_field_fn on_field)
{
    p->missing = size;
    p->on_field = on_field;
}

/* Passes the bytes of a length-encoded integer to `on_length`. */
static void on_length_prefix(struct mysql_observer *o, struct blob field)
{
    struct mysql_parameters *p = &o->parameters;
    const int more = mysql_length_bytes(field.data[0]);
    if (more < 0) {
        p->failed = true;
    } else if (more == 0) {
        p->on_length(o, field);
    } else {
        expect_field(p, (uint64_t)more, p->on_length);
    }
}

static void expect_length(struct mysql_parameters *p, mysql_field_fn on_length)
{
    p->on_length = on_length;
    expect_field(p, 1, on_length_prefix);
}

static void next_parameter(struct mysql_observer *o, struct blob field);

static void skip_to_next_parameter(struct mysql_parameters *p)
{
    p->index++;
    expect_field(p, 0, next_parameter);
}

static void on_value(struct mysql_observer *o, struct blob field)
{
    struct mysql_parameters *p = &o->parameters;
    put_value(o, p->types.data + 2 * p->index, field);
    skip_to_next_parameter(p);
}

static void on_value_length(struct mysql_observer *o, struct blob field)
{
    expect_field(&o->parameters, little_endian_value(field), on_value);
}

static void expect_value(struct mysql_parameters *p)
{
    const uint8_t type = p->types.data[2 * p->index];
    if (field_types[type].encoding == AS_UNKNOWN) {
        p->failed = true;
    } else if (field_types[type].size > 0) {
        expect_field(p, field_types[type].size, on_value);
    } else {
        expect_length(p, on_value_length);
    }
}

static void put_null(struct mysql_observer *o)
{
    transcript_add(o->transcript, EVENT_PARAMETER, blob_str("null"), blob_str(""));
    skip_to_next_parameter(&o->parameters);
}

static void on_indicator(struct mysql_observer *o, struct blob field)
{
    const uint8_t indicator = field.data[0];
    if (indicator == 0) {
        expect_value(&o->parameters);
    } else if (indicator == 1) {
        put_null(o);
    } else if (indicator <= 3) {
        transcript_add(o->transcript, EVENT_PARAMETER, blob_str("text"),
                       blob_str(indicator == 2 ? "DEFAULT" : "IGNORE"));
        skip_to_next_parameter(&o->parameters);
    } else {
        o->parameters.failed = true;
    }
}

static void next_parameter(struct mysql_observer *o, struct blob field)
{
    struct mysql_parameters *p = &o->parameters;
    const struct mysql_bindings *b = &p->bindings;
    (void)field;
    if (p->layout == LAYOUT_BULK) {
        p->index %= p->count;
        expect_field(p, 1, on_indicator);
    } else if (p->index == p->count) {
        return;
    } else if (b->long_values != NULL && p->index < b->count && b->long_values[p->index] != NULL) {
        put_string(o, b->long_values[p->index], true);
        skip_to_next_parameter(p);
    } else if ((p->nulls.data[p->index / 8] >> p->index % 8 & 1) != 0) {
        put_null(o);
    } else {
        expect_value(p);
    }
}

/* --- types --- */

static bool has_attributes(const struct mysql_observer *o)
{
    return (o->capabilities & CLIENT_QUERY_ATTRIBUTES) != 0 && o->parameters.layout != LAYOUT_BULK;
}

static void on_type(struct mysql_observer *o, struct blob field);

static void next_type(struct mysql_observer *o, struct blob name)
{
    struct mysql_parameters *p = &o->parameters;
    (void)name;
    if (p->types.len < 2 * p->count) {
        expect_field(p, 2, on_type);
        return;
    }
    if (p->layout != LAYOUT_ATTRIBUTES) {
        mysql_statements_set_types(&o->statements, p->statement, buf_blob(&p->types));
    }
    expect_field(p, 0, next_parameter);
}

static void on_name_length(struct mysql_observer *o, struct blob field)
{
    expect_field(&o->parameters, little_endian_value(field), next_type);
}

static void on_type(struct mysql_observer *o, struct blob field)
{
    buf_add(&o->parameters.types, field.data, field.len);
    if (has_attributes(o)) {
        expect_length(&o->parameters, on_name_length);
    } else {
        expect_field(&o->parameters, 0, next_type);
    }
}

static void begin_types(struct mysql_parameters *p, bool are_sent)
{
    if (are_sent) {
        expect_field(p, 0, next_type);
    } else if (p->bindings.types != NULL && p->bindings.count == p->count) {
        buf_add(&p->types, p->bindings.types, 2 * p->count);
        expect_field(p, 0, next_parameter);
    } else {
        p->failed = true;
    }
}

static void on_has_types(struct mysql_observer *o, struct blob field)
{
    begin_types(&o->parameters, field.data[0] != 0);
}

static void on_null_bits(struct mysql_observer *o, struct blob field)
{
    struct mysql_parameters *p = &o->parameters;
    buf_add(&p->nulls, field.data, field.len);
    expect_field(p, 1, 8 * p->nulls.len < p->count ? on_null_bits : on_has_types);
}

/* --- headers --- */

static void begin_null_bitmap(struct mysql_parameters *p, uint64_t count)
{
    p->failed = count > UINT16_MAX;
    if (count > 0 && !p->failed) {
        p->count = (size_t)count;
        expect_field(p, 1, on_null_bits);
    }
}

static void on_execute_count(struct mysql_observer *o, struct blob field)
{
    begin_null_bitmap(&o->parameters, little_endian_value(field));
}

static void on_execute_flags(struct mysql_observer *o, struct blob field)
{
    struct mysql_parameters *p = &o->parameters;
    const bool counts = p->bindings.count > 0 ||
                        (field.data[0] & EXECUTE_PARAMETER_COUNT_AVAILABLE) != 0;
    p->opens_cursor = (field.data[0] & EXECUTE_CURSOR_TYPES) != 0;
    if (has_attributes(o) && counts && p->bindings.count != MYSQL_COUNT_UNKNOWN) {
        expect_length(p, on_execute_count);
    } else {
        begin_null_bitmap(p, p->bindings.count);
    }
}

static void on_bulk_flags(struct mysql_observer *o, struct blob field)
{
    struct mysql_parameters *p = &o->parameters;
    p->count = p->bindings.count;
    p->failed = p->count == 0 || p->count > UINT16_MAX;
    if (!p->failed) {
        begin_types(p, (field.data[0] & BULK_SEND_TYPES_TO_SERVER) != 0);
    }
}

static void on_statement_id(struct mysql_observer *o, struct blob field)
{
    struct mysql_parameters *p = &o->parameters;
    p->statement = (uint32_t)little_endian_value(field);
    p->bindings = mysql_statements_use(&o->statements, p->statement);
    if (p->layout == LAYOUT_BULK) {
        expect_field(p, 2, on_bulk_flags);
    } else {
        expect_field(p, 5, on_execute_flags);
    }
}

static void on_attribute_sets(struct mysql_observer *o, struct blob field)
{
    if (field.data[0] == 1) {
        begin_null_bitmap(&o->parameters, o->parameters.count);
    } else {
        o->parameters.failed = true;
    }
}

static void on_attribute_count(struct mysql_observer *o, struct blob field)
{
    const uint64_t count = little_endian_value(field);
    o->parameters.count = count > UINT16_MAX ? MYSQL_COUNT_UNKNOWN : (size_t)count;
    expect_field(&o->parameters, 1, on_attribute_sets);
}

void mysql_parameters_begin(struct mysql_observer *o, enum mysql_layout layout)
{
    struct mysql_parameters *p = &o->parameters;
    mysql_bindings_fini(&p->bindings);
    parameter_value_clear(&p->field);
    buf_clear(&p->nulls);
    buf_clear(&p->types);
    *p = (struct mysql_parameters){.layout = layout, .nulls = p->nulls, .types = p->types};
    if (layout != LAYOUT_ATTRIBUTES) {
        expect_field(p, 4, on_statement_id);
    } else if (has_attributes(o)) {
        expect_length(p, on_attribute_count);
    }
}

struct blob mysql_parameters_add(struct mysql_observer *o, struct blob bytes)
{
    struct mysql_parameters *p = &o->parameters;
    struct cursor in = {.rest = bytes};
    while (p->on_field != NULL) {
        const struct blob piece = cursor_take(&in,
                                              in.rest.len < p->missing ? in.rest.len : p->missing);
        const mysql_field_fn on_field = p->on_field;
        parameter_value_add(&p->field, o->transcript, piece);
        p->missing -= piece.len;
        if (p->missing > 0) {
            break;
        }
        p->on_field = NULL;
        on_field(o, parameter_value_beginning(&p->field));
        parameter_value_clear(&p->field);
    }
    return in.rest;
}
