#include "wire/said.h"

#include "base/text.h"

/* --- JSON (RFC 8259): one object that somebody else found right already --- */

struct reader {
    const char *p, *end;
    bool bad;
};

static struct reader reader_of(struct blob text)
{
    const char *start = text.len == 0 ? "" : (const char *)text.data;
    return (struct reader){.p = start, .end = start + text.len};
}

/* Of numbers, true, false and null. */
static bool is_word(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || c == 'E' || c == '+' || c == '-' ||
           c == '.';
}

static char next(struct reader *r)
{
    while (r->p < r->end && strchr(" \t\r\n", *r->p) != NULL && *r->p != '\0') {
        r->p++;
    }
    return r->p < r->end ? *r->p : '\0';
}

static void take(struct reader *r, char c)
{
    r->bad = r->bad || next(r) != c;
    r->p += !r->bad;
}

/* What is between the quotes, as it is written. */
static struct blob take_string(struct reader *r)
{
    take(r, '"');
    const char *from = r->p;
    while (!r->bad && r->p < r->end && *r->p != '"') {
        r->p += *r->p == '\\' && r->end - r->p > 1 ? 2 : 1;
    }
    r->bad = r->bad || r->p >= r->end;
    struct blob s = blob_of(from, r->bad ? 0 : (size_t)(r->p - from));
    r->p += !r->bad;
    return s;
}

/* Any value; of a string with its quotes. */
static struct blob take_value(struct reader *r)
{
    size_t depth = 0;
    (void)next(r);
    const char *from = r->p;
    do {
        char c = next(r);
        if (c == '"') {
            (void)take_string(r);
        } else if (c == '{' || c == '[') {
            depth++;
            r->p++;
        } else if (depth > 0 && (c == '}' || c == ']')) {
            depth--;
            r->p++;
        } else if (depth > 0 && (c == ',' || c == ':')) {
            r->p++;
        } else {
            size_t word = 0;
            while (r->p < r->end && is_word(*r->p)) {
                r->p++;
                word++;
            }
            r->bad = r->bad || word == 0;
        }
    } while (!r->bad && depth > 0);
    return blob_of(from, r->bad ? 0 : (size_t)(r->p - from));
}

/* The member's value; empty when there is none. False: not one object, or not clearly. */
static bool find_member(struct blob body, const char *key, struct blob *ret)
{
    struct reader r = reader_of(body);
    bool found = false;
    *ret = blob_of(NULL, 0);
    if (body.len == 0) {
        return true;
    }
    take(&r, '{');
    while (!r.bad && next(&r) != '}') {
        struct blob name = take_string(&r);
        take(&r, ':');
        struct blob value = take_value(&r);
        if (memchr(name.data, '\\', name.len) != NULL) {
            return false;
        }
        if (!r.bad && blob_equal(name, blob_str(key))) {
            r.bad = found;
            found = true;
            *ret = value;
        }
        if (next(&r) == ',') {
            r.p++;
            r.bad = r.bad || next(&r) != '"';
        } else {
            r.bad = r.bad || next(&r) != '}';
        }
    }
    take(&r, '}');
    return !r.bad && next(&r) == '\0' && r.p == r.end;
}

/* raw: with quotes. Escapes other than these three are not what people write into names and reasons. */
static bool is_text(struct blob raw, struct blob value)
{
    size_t at = 0;
    if (raw.len < 2 || raw.data[0] != '"') {
        return false;
    }
    for (size_t i = 1; i < raw.len - 1; i++, at++) {
        char c = (char)raw.data[i];
        if (c == '\\') {
            c = (char)raw.data[++i];
            if (c != '"' && c != '\\' && c != '/') {
                return false;
            }
        }
        if (at >= value.len || (char)value.data[at] != c) {
            return false;
        }
    }
    return at == value.len;
}

bool said_text(struct blob body, const char *key, struct blob value)
{
    struct blob raw;
    if (!find_member(body, key, &raw)) {
        return false;
    }
    return is_text(raw, value) ||
           (value.len == 0 && (raw.len == 0 || blob_equal(raw, blob_str("null"))));
}

bool said_flag(struct blob body, const char *key, bool value)
{
    struct blob raw;
    return find_member(body, key, &raw) &&
           (value ? blob_equal(raw, blob_str("true"))
                  : raw.len == 0 || blob_equal(raw, blob_str("false")) ||
                        blob_equal(raw, blob_str("null")));
}

bool said_plain(struct blob body, const char *key, struct blob *ret)
{
    struct blob raw;
    if (!find_member(body, key, &raw) || raw.len < 2 || raw.data[0] != '"' ||
        memchr(raw.data, '\\', raw.len) != NULL) {
        return false;
    }
    *ret = blob_of(raw.data + 1, raw.len - 2);
    return true;
}

bool said_plain_or_none(struct blob body, const char *key, struct blob *ret)
{
    if (said_text(body, key, blob_of(NULL, 0))) {
        *ret = blob_of(NULL, 0);
        return true;
    }
    return said_plain(body, key, ret);
}

int said_item(struct blob body, const char *key, size_t at, struct blob *ret)
{
    struct blob raw, item = blob_of(NULL, 0);
    if (!find_member(body, key, &raw) || raw.len == 0) {
        return -1;
    }
    struct reader r = reader_of(raw);
    take(&r, '[');
    for (size_t i = 0; !r.bad && next(&r) != ']'; i++) {
        if (i > 0) {
            take(&r, ',');
        }
        item = take_string(&r);
        if (!r.bad && i == at) {
            r.bad = memchr(item.data, '\\', item.len) != NULL;
            *ret = r.bad ? *ret : item;
            return r.bad ? -1 : 1;
        }
    }
    return r.bad ? -1 : 0;
}

/* --- the target --- */

static bool query_is_plain(struct blob query, bool dry)
{
    static const char limit[] = "timeout=", run[] = "dry_run=true";
    bool any_run = false;
    while (query.len > 0) {
        const uint8_t *and = memchr(query.data, '&', query.len);
        size_t len = and == NULL ? query.len : (size_t)(and-query.data);
        struct blob one = blob_of(query.data, len);
        bool is_run = blob_equal(one, blob_str(run));
        if (!is_run && (len < sizeof limit || memcmp(one.data, limit, sizeof limit - 1) != 0 ||
                        memchr(one.data, '%', len) != NULL)) {
            return false;
        }
        any_run = any_run || is_run;
        len += and != NULL;
        query = blob_of(query.data + len, query.len - len);
    }
    return any_run == dry;
}

bool said_path(struct blob target, const char *before, struct blob *ret_segment, const char *after,
               bool dry)
{
    const uint8_t *mark = memchr(target.data, '?', target.len);
    size_t len = mark == NULL ? target.len : (size_t)(mark - target.data);
    size_t head = strlen(before), tail = strlen(after);
    if (len < head + tail || memcmp(target.data, before, head) != 0 ||
        memcmp(target.data + len - tail, after, tail) != 0) {
        return false;
    }
    *ret_segment = blob_of(target.data + head, len - head - tail);
    return memchr(ret_segment->data, '/', ret_segment->len) == NULL &&
           (mark == NULL ? !dry : query_is_plain(blob_of(mark + 1, target.len - len - 1), dry));
}

/* --- from LEVEL_29 on --- */

enum said_type said_member(struct blob body, const char *key, struct blob *ret_raw)
{
    if (!find_member(body, key, ret_raw)) {
        return SAID_UNCLEAR;
    }
    struct blob raw = *ret_raw;
    return raw.len == 0 || blob_equal(raw, blob_str("null")) ? SAID_ABSENT
           : blob_equal(raw, blob_str("true"))               ? SAID_TRUE
           : blob_equal(raw, blob_str("false"))              ? SAID_FALSE
           : raw.data[0] == '"'                              ? SAID_STRING
           : raw.data[0] == '['                              ? SAID_LIST
           : raw.data[0] >= '0' && raw.data[0] <= '9'        ? SAID_NUMBER
                                                             : SAID_UNCLEAR;
}

bool said_number(struct blob raw, uint64_t *ret)
{
    *ret = 0;
    for (size_t i = 0; i < raw.len; i++) {
        if (raw.data[i] < '0' || raw.data[i] > '9' || *ret > UINT64_MAX / 10 - 1) {
            return false;
        }
        *ret = 10 * *ret + (uint64_t)(raw.data[i] - '0');
    }
    return raw.len > 0;
}

/* The four digits of \uXXXX. */
static bool take_unit(struct reader *r, uint32_t *ret)
{
    uint8_t unit[2];
    char digits[5] = "";
    if (r->end - r->p < 4) {
        return false;
    }
    memcpy(digits, r->p, 4);
    r->p += 4;
    if (hex_decode(digits, unit, sizeof unit) != 0) {
        return false;
    }
    *ret = (uint32_t)unit[0] << 8 | unit[1];
    return true;
}

/* What follows a backslash; a character beyond the first 65,536 is two of them (RFC 8259 section 7). */
static bool take_escape(struct reader *r, struct buf *out)
{
    static const char letters[] = "\"\\/bfnrt", means[] = "\"\\/\b\f\n\r\t";
    uint32_t one, two;
    const char *at = r->p < r->end ? memchr(letters, *r->p, sizeof letters - 1) : NULL;
    if (at != NULL) {
        buf_add(out, &means[at - letters], 1);
        r->p++;
        return true;
    }
    if (r->p == r->end || *r->p++ != 'u' || !take_unit(r, &one) || (one & 0xfc00) == 0xdc00) {
        return false;
    }
    if ((one & 0xfc00) == 0xd800) {
        if (r->end - r->p < 2 || *r->p++ != '\\' || *r->p++ != 'u' || !take_unit(r, &two) ||
            (two & 0xfc00) != 0xdc00) {
            return false;
        }
        one = 0x10000 + ((one & 0x3ff) << 10) + (two & 0x3ff);
    }
    text_put(out, one);
    return one != 0;
}

bool said_string(struct blob raw, struct buf *out)
{
    if (raw.len < 2 || raw.data[0] != '"') {
        return false;
    }
    struct reader r = reader_of(blob_of(raw.data + 1, raw.len - 2));
    while (r.p < r.end) {
        const char *stop = memchr(r.p, '\\', (size_t)(r.end - r.p));
        size_t plain = (size_t)((stop == NULL ? r.end : stop) - r.p);
        buf_add(out, r.p, plain);
        r.p += plain;
        if (stop != NULL && (r.p++, !take_escape(&r, out))) {
            return false;
        }
    }
    return out->err == 0;
}

int said_string_at(struct blob list, size_t at, struct blob *ret_raw)
{
    struct reader r = reader_of(list);
    take(&r, '[');
    for (size_t i = 0; !r.bad && next(&r) != ']'; i++) {
        if (i > 0) {
            take(&r, ',');
        }
        (void)next(&r);
        const char *from = r.p;
        (void)take_string(&r);
        if (!r.bad && i == at) {
            *ret_raw = blob_of(from, (size_t)(r.p - from));
            return 1;
        }
    }
    return r.bad ? -1 : 0;
}

bool said_name_at(struct blob body, size_t at, struct blob *ret)
{
    struct reader r = reader_of(body);
    take(&r, '{');
    for (size_t i = 0; !r.bad && next(&r) == '"'; i++) {
        struct blob name = take_string(&r);
        take(&r, ':');
        (void)take_value(&r);
        if (!r.bad && i == at) {
            *ret = name;
            return true;
        }
        r.p += next(&r) == ',';
    }
    return false;
}

/* RFC 3986 section 2.1. */
static bool unescape(struct blob in, bool plus_is_space, struct buf *out)
{
    for (size_t i = 0; i < in.len; i++) {
        char c = (char)in.data[i], pair[3] = "";
        if (c == '%') {
            uint8_t byte;
            if (in.len - i < 3) {
                return false;
            }
            memcpy(pair, in.data + i + 1, 2);
            if (hex_decode(pair, &byte, 1) != 0 || byte == 0) {
                return false;
            }
            c = (char)byte;
            i += 2;
        } else if (c == '+' && plus_is_space) {
            c = ' ';
        }
        buf_add(out, &c, 1);
    }
    return out->err == 0;
}

static struct blob path_of(struct blob target)
{
    const uint8_t *mark = target.len == 0 ? NULL : memchr(target.data, '?', target.len);
    return blob_of(target.data, mark == NULL ? target.len : (size_t)(mark - target.data));
}

bool said_decoded(struct blob encoded, struct buf *out)
{
    return unescape(encoded, false, out);
}

bool said_route(struct blob target, const char *path, struct buf *ret_id)
{
    const struct blob said = path_of(target);
    const char *open = strchr(path, '{');
    size_t head = open == NULL ? strlen(path) : (size_t)(open - path);
    const char *after = open == NULL ? path + head : strchr(open, '}') + 1;
    size_t tail = strlen(after);
    if (said.len < head + tail || (open == NULL && said.len != head) ||
        memcmp(said.data, path, head) != 0 ||
        memcmp(said.data + said.len - tail, after, tail) != 0) {
        return false;
    }
    const struct blob id = blob_of(said.data + head, said.len - head - tail);
    return open == NULL ||
           (id.len > 0 && memchr(id.data, '/', id.len) == NULL && unescape(id, false, ret_id));
}

bool said_parameter(struct blob target, const char *key, struct buf *out)
{
    size_t at = path_of(target).len + 1;
    bool found = false, good = true;
    while (good && at < target.len) {
        const uint8_t *and = memchr(target.data + at, '&', target.len - at);
        const size_t len = and == NULL ? target.len - at : (size_t)(and-target.data) - at;
        const uint8_t *is = memchr(target.data + at, '=', len);
        const size_t name_len = is == NULL ? len : (size_t)(is - target.data) - at;
        struct buf name;
        buf_init(&name, 64);
        good = unescape(blob_of(target.data + at, name_len), true, &name);
        if (good && blob_equal(buf_blob(&name), blob_str(key))) {
            good = !found &&
                   (is == NULL || unescape(blob_of(is + 1, len - name_len - 1), true, out));
            found = true;
        }
        buf_fini(&name);
        at += len + 1;
    }
    return good;
}

/* --- from LEVEL_31 on --- */

void said_batch_begin(struct blob body, struct said_batch *ret)
{
    if (said_member(body, "requests", &ret->rest) != SAID_LIST) {
        ret->rest = blob_str("");
    }
}

static bool copy_member(struct blob object, const char *key, char *out, size_t size)
{
    struct blob raw;
    struct buf text;
    buf_init(&text, size);
    const bool good = said_member(object, key, &raw) == SAID_STRING && said_string(raw, &text) &&
                      text.len < size;
    text_copy(out, size, buf_blob(&text));
    buf_fini(&text);
    return good;
}

int said_batch_next(struct said_batch *b, struct said_request *ret)
{
    struct reader r = reader_of(b->rest);
    const char separator = next(&r);
    if (separator != '[' && separator != ',') {
        return separator == ']' ? 0 : -1;
    }
    r.p++;
    const struct blob object = take_value(&r);
    b->rest = blob_of(r.p, (size_t)(r.end - r.p));
    if (r.bad || !copy_member(object, "method", ret->http, sizeof ret->http) ||
        !copy_member(object, "path", ret->target, sizeof ret->target) ||
        !find_member(object, "body", &ret->body)) {
        return -1;
    }
    if (blob_equal(ret->body, blob_str("null"))) {
        ret->body = blob_of(NULL, 0);
    }
    return 1;
}
