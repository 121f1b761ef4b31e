/* Repairs the head of a response that a browser would accept and the strict parser does not. The next hop sees only the repaired
 * head, and the connection is not used again, so no two parsers can disagree about where the response ends. */
#include "wire/http/http1.h"

#include <strings.h>

#define LEADING_BYTES_MAX 8 /* that may precede the status line */

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static struct blob skip(struct blob text, size_t len)
{
    return blob_of(text.data + len, text.len - len);
}

/* Takes the text before the next separator, or all of it. */
static struct blob take_until(struct blob *text, char separator)
{
    const uint8_t *end = memchr(text->data, separator, text->len);
    const struct blob part = blob_of(text->data,
                                     end == NULL ? text->len : (size_t)(end - text->data));
    *text = skip(*text, part.len + (end != NULL));
    return part;
}

/* Copies the head up to its empty line, with one LF after each logical line. Returns the length of the head in `in`, or 0 if the
 * head is incomplete. */
static size_t unfold(struct blob in, struct buf *out)
{
    struct blob rest = in;
    for (size_t lines = 0; rest.len > 0 && memchr(rest.data, '\n', rest.len) != NULL; lines++) {
        struct blob line = take_until(&rest, '\n');
        while (line.len > 0 && line.data[line.len - 1] == '\r') {
            line.len--;
        }
        if (line.len == 0) {
            return in.len - rest.len;
        }
        if (lines > 1 && out->err == 0 && (line.data[0] == ' ' || line.data[0] == '\t')) {
            out->data[out->len - 1] = ' ';
            line = http1_trim(line);
        }
        for (size_t i = 0; i < line.len; i++) {
            const uint8_t c = http1_is_control(line.data[i]) ? ' ' : line.data[i];
            buf_add(out, &c, 1);
        }
        buf_add_str(out, "\n");
    }
    return 0;
}

static bool put_status_line(struct blob line, struct buf *out)
{
    (void)take_until(&line, ' '); /* Browsers ignore the version. */
    line = http1_trim(line);
    size_t digits = 0;
    while (digits < line.len && is_digit(line.data[digits])) {
        digits++;
    }
    const struct blob reason = http1_trim(skip(line, digits));
    buf_addf(out, "HTTP/1.1 %.*s %.*s\r\nConnection: close\r\n", (int)digits,
             (const char *)line.data, (int)reason.len, (const char *)reason.data);
    return digits == 3;
}

/* Writes one field for each number of a list, which the strict parser then compares. Browsers ignore all other values. */
static void put_lengths(struct blob list, struct buf *out)
{
    while (list.len > 0) {
        const struct blob word = http1_trim(take_until(&list, ','));
        size_t digits = 0;
        while (digits < word.len && is_digit(word.data[digits])) {
            digits++;
        }
        if (digits > 0 && digits == word.len) {
            buf_addf(out, "Content-Length: %.*s\r\n", (int)word.len, (const char *)word.data);
        }
    }
}

static bool put_head(struct blob lines, struct buf *out)
{
    if (!put_status_line(take_until(&lines, '\n'), out)) {
        return false;
    }
    while (lines.len > 0) {
        struct blob line = take_until(&lines, '\n');
        const bool has_colon = memchr(line.data, ':', line.len) != NULL;
        const struct blob name = http1_trim(take_until(&line, ':'));
        const struct blob value = http1_trim(line);
        if (http1_is(name, "Content-Length")) {
            put_lengths(value, out);
        } else if (has_colon && http1_is_token(name)) {
            buf_addf(out, "%.*s: %.*s\r\n", (int)name.len, (const char *)name.data, (int)value.len,
                     (const char *)value.data);
        }
    }
    buf_add_str(out, "\r\n");
    return out->err == 0;
}

/* Returns where the status line starts, or SIZE_MAX. */
static size_t find_status_line(struct blob in)
{
    for (size_t i = 0; i <= LEADING_BYTES_MAX && i + strlen("HTTP") <= in.len; i++) {
        if (strncasecmp((const char *)in.data + i, "HTTP", strlen("HTTP")) == 0) {
            return i;
        }
    }
    return SIZE_MAX;
}

/* Returns 1 if the head was replaced, 0 if it is incomplete, or -ERR_MALFORMED. */
static int repair(struct buf *in)
{
    struct buf lines, repaired;
    const size_t begin = find_status_line(buf_blob(in));
    if (begin == SIZE_MAX) {
        return in->len < LEADING_BYTES_MAX + strlen("HTTP") ? 0 : -ERR_MALFORMED;
    }
    buf_init(&lines, HTTP1_HEAD_MAX);
    buf_init(&repaired, in->max);
    const size_t len = unfold(skip(buf_blob(in), begin), &lines);
    int rc = len == 0 && in->len <= HTTP1_HEAD_MAX ? 0 : -ERR_MALFORMED;
    if (len > 0 && lines.err == 0 && memchr(in->data + begin, '\0', len) == NULL &&
        put_head(buf_blob(&lines), &repaired)) {
        buf_add(&repaired, in->data + begin + len, in->len - begin - len);
        rc = repaired.err == 0 ? 1 : -ERR_MALFORMED;
    }
    if (rc == 1) {
        buf_clear(in);
        buf_add(in, repaired.data, repaired.len);
    }
    buf_wipe(&lines);
    buf_wipe(&repaired);
    return rc;
}

int http1_read_answer_tolerant(struct buf *in, struct blob method, struct http1_head *ret)
{
    int rc = http1_read_answer(buf_blob(in), method, ret);
    if (rc >= 0 || http1_head_is_too_large(buf_blob(in))) {
        return rc;
    }
    rc = repair(in);
    return rc == 1 ? http1_read_answer(buf_blob(in), method, ret) : rc;
}
