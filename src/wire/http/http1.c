#include "wire/http/http1.h"

#include "base/text.h"

#include <strings.h>

#define TOKEN "!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

/* http1_is_for_hop compares each field with each Connection option, so the numbers of both are bounded. Error pages name the first
 * limit. */
#define HEADER_LINES_MAX 256
#define CONNECTION_OPTIONS_MAX 32

/* --- text --- */

bool http1_is(struct blob text, const char *other)
{
    return text.len == strlen(other) &&
           (text.len == 0 || strncasecmp((const char *)text.data, other, text.len) == 0);
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

struct blob http1_trim(struct blob b)
{
    while (b.len > 0 && is_blank(b.data[0])) {
        b = blob_of(b.data + 1, b.len - 1);
    }
    while (b.len > 0 && is_blank(b.data[b.len - 1])) {
        b.len--;
    }
    return b;
}

bool http1_is_control(uint8_t c)
{
    return (c < ' ' && c != '\t') || c == 0x7f;
}

static bool has_control(struct blob text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (http1_is_control(text.data[i])) {
            return true;
        }
    }
    return false;
}

static size_t token_len(struct blob b)
{
    size_t n = 0;
    while (n < b.len && b.data[n] != '\0' && strchr(TOKEN, b.data[n]) != NULL) {
        n++;
    }
    return n;
}

bool http1_is_token(struct blob text)
{
    return text.len > 0 && token_len(text) == text.len;
}

bool http1_name_starts_with(struct blob name, const char *prefix)
{
    const size_t len = strlen(prefix);
    for (size_t i = 0; i < len && i < name.len; i++) {
        const char c = text_lower((char)name.data[i]);
        const bool alphanumeric = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        if ((alphanumeric ? c : '-') != text_lower(prefix[i])) {
            return false;
        }
    }
    return name.len >= len;
}

/* The next word of a list, which it is taken from. */
static bool next_word(struct blob *list, struct blob *ret)
{
    if (list->len == 0) {
        return false;
    }
    const uint8_t *comma = memchr(list->data, ',', list->len);
    size_t n = comma == NULL ? list->len : (size_t)(comma - list->data);
    size_t skip = n + (comma != NULL);
    *ret = http1_trim(blob_of(list->data, n));
    *list = blob_of(list->data + skip, list->len - skip);
    return true;
}

bool http1_lists(struct blob value, const char *word)
{
    struct blob one;
    while (next_word(&value, &one)) {
        if (http1_is(one, word)) {
            return true;
        }
    }
    return false;
}

static bool read_number(struct blob digits, uint64_t *ret)
{
    uint64_t n = 0;
    for (size_t i = 0; i < digits.len; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9') {
            return false;
        }
        n = n * 10 + digits.data[i] - '0';
    }
    *ret = n;
    return digits.len > 0 && digits.len < 19;
}

/* --- heads --- */

/* Up to the end of the line, which is taken away; false: there is none, or something that no line has. Old servers end
 * lines by LF alone (RFC 9112 section 2.2). */
static bool next_line(struct blob *in, struct blob *ret)
{
    size_t i = 0;
    while (i < in->len && in->data[i] != '\r' && in->data[i] != '\n' && in->data[i] != '\0') {
        i++;
    }
    size_t end = i + (i < in->len && in->data[i] == '\r');
    if (end >= in->len || in->data[end] != '\n') {
        return false;
    }
    *ret = blob_of(in->data, i);
    *in = blob_of(in->data + end + 1, in->len - end - 1);
    return true;
}

bool http1_next_field(struct blob *fields, struct http1_field *ret)
{
    struct blob line;
    if (fields->len == 0 || !next_line(fields, &line)) {
        return false;
    }
    size_t name = token_len(line);
    bool good = name > 0 && name < line.len && line.data[name] == ':';
    *ret = (struct http1_field){.line = line, .name = blob_of(line.data, good ? name : 0)};
    if (good) {
        ret->value = http1_trim(blob_of(line.data + name + 1, line.len - name - 1));
    }
    return true;
}

struct blob http1_value(const struct http1_head *h, const char *name)
{
    struct blob rest = h->fields;
    struct http1_field f;
    while (http1_next_field(&rest, &f)) {
        if (http1_is(f.name, name)) {
            return f.value;
        }
    }
    return blob_of(NULL, 0);
}

/* Finds the next Connection field without parsing the other lines. */
static bool next_connection_field(struct blob *fields, struct http1_field *ret)
{
    static const char name[] = "Connection:";
    while (fields->len >= strlen(name)) {
        if (http1_is(blob_of(fields->data, strlen(name)), name)) {
            return http1_next_field(fields, ret);
        }
        const uint8_t *lf = memchr(fields->data, '\n', fields->len);
        const size_t skip = lf == NULL ? fields->len : (size_t)(lf - fields->data) + 1;
        *fields = blob_of(fields->data + skip, fields->len - skip);
    }
    return false;
}

bool http1_is_for_hop(const struct http1_head *h, const struct http1_field *f)
{
    /* The name "Close" is reserved, because "Connection: close" would refer to it (RFC 9112, section 9.6). */
    static const char *const always[] = {
        "Connection",          "Close",   "Keep-Alive", "Proxy-Connection",
        "Proxy-Authorization", "Upgrade", "TE"};
    /* What says how the message reads, or whose it is, stays, whoever wants to be rid of it. */
    static const char *const never[] = {"Host",          "Content-Length", "Transfer-Encoding",
                                        "Authorization", "Origin",         "Cookie"};
    struct blob rest = h->fields;
    struct http1_field other;
    for (size_t i = 0; i < ARRAY_SIZE(always); i++) {
        if (http1_is(f->name, always[i])) {
            return true;
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(never); i++) {
        if (http1_is(f->name, never[i])) {
            return false;
        }
    }
    while (next_connection_field(&rest, &other)) {
        struct blob list = other.value;
        struct blob word;
        while (next_word(&list, &word)) {
            if (word.len == f->name.len &&
                strncasecmp((const char *)word.data, (const char *)f->name.data, word.len) == 0) {
                return true;
            }
        }
    }
    return false;
}

struct said { /* by the fields, of the body and the connection */
    uint64_t length;
    unsigned lengths, encodings, encoding_fields, options;
    bool same_length, chunked_last, only_chunked;
    bool
        has_tab; /* after a framing field's value, where some parsers take it for a part of the value */
    bool close, keep, upgrade, websocket, spdy;
};

bool http1_is_framing_field(struct blob name)
{
    return http1_is(name, "Content-Length") || http1_is(name, "Transfer-Encoding");
}

static bool read_fields(struct blob rest, struct said *ret)
{
    struct http1_field f;
    *ret = (struct said){.same_length = true};
    while (http1_next_field(&rest, &f)) {
        if (f.name.len == 0 || has_control(f.value)) {
            return false;
        }
        if (http1_is_framing_field(f.name) && f.value.len > 0) {
            const size_t after = (size_t)(f.line.data + f.line.len - f.value.data);
            ret->has_tab = ret->has_tab || memchr(f.value.data, '\t', after) != NULL;
        }
        struct blob list = f.value;
        struct blob word;
        if (http1_is(f.name, "Content-Length")) {
            uint64_t n = 0;
            if (!read_number(f.value, &n)) {
                return false;
            }
            ret->same_length = ret->lengths == 0 || (ret->same_length && n == ret->length);
            ret->length = n;
            ret->lengths++;
        } else if (http1_is(f.name, "Transfer-Encoding")) {
            ret->only_chunked = ret->encoding_fields == 0 && http1_is(f.value, "chunked");
            ret->encoding_fields++;
            while (next_word(&list, &word)) {
                ret->chunked_last = http1_is(word, "chunked");
                ret->encodings++;
            }
        } else if (http1_is(f.name, "Connection") || http1_is(f.name, "Proxy-Connection")) {
            while (next_word(&list, &word)) {
                ret->options++;
            }
            ret->close = ret->close || http1_lists(f.value, "close");
            ret->keep = ret->keep || http1_lists(f.value, "keep-alive");
            ret->upgrade = ret->upgrade || http1_lists(f.value, "upgrade");
        } else if (http1_is(f.name, "Upgrade")) {
            ret->websocket = http1_lists(f.value, "websocket");
            ret->spdy = !ret->websocket && http1_lists(f.value, "SPDY/3.1");
        }
    }
    return rest.len == 0 && ret->options <= CONNECTION_OPTIONS_MAX;
}

/* "HTTP/1.0" or "HTTP/1.1" */
static bool read_version(struct blob b, unsigned *ret)
{
    static const char version[] = "HTTP/1.";
    if (b.len != sizeof version || memcmp(b.data, version, sizeof version - 1) != 0 ||
        b.data[b.len - 1] < '0' || b.data[b.len - 1] > '1') {
        return false;
    }
    *ret = (unsigned)(b.data[b.len - 1] - '0');
    return true;
}

/* Behind the first empty line; 0: there is none. *ret_last: where that begins; *ret_bare: a line ends by LF alone. */
static size_t find_end(struct blob in, size_t begin, size_t *ret_last, bool *ret_bare)
{
    *ret_bare = false;
    while (begin < in.len) {
        const uint8_t *lf = memchr(in.data + begin, '\n', in.len - begin);
        if (lf == NULL) {
            return 0;
        }
        size_t at = (size_t)(lf - in.data);
        bool crlf = at > begin && lf[-1] == '\r';
        *ret_bare = *ret_bare || !crlf;
        if (at - begin == (size_t)crlf) {
            *ret_last = begin;
            return at + 1;
        }
        begin = at + 1;
    }
    return 0;
}

static bool has_too_many_lines(struct blob fields)
{
    size_t lines = 0;
    for (size_t i = 0; i < fields.len; i++) {
        lines += fields.data[i] == '\n' ? 1 : 0;
    }
    return lines > HEADER_LINES_MAX;
}

/* 1: the first line, and all others in ret->fields; 0, -ERR_MALFORMED as those who call. */
static int split(struct blob in, bool strict, struct http1_head *ret, struct blob *ret_line)
{
    bool bare;
    size_t last = 0;
    size_t begin = 0;
    while (in.len - begin >= 2 && memcmp(in.data + begin, "\r\n", 2) == 0) {
        begin += 2; /* some programs send one behind a body */
    }
    size_t len = find_end(in, begin, &last, &bare);
    *ret = (struct http1_head){.len = len};
    if (len == 0 || len > HTTP1_HEAD_MAX) {
        return len > 0 || in.len >= HTTP1_HEAD_MAX ? -ERR_MALFORMED : 0;
    }
    ret->fields = blob_of(in.data + begin, last - begin);
    const bool valid = next_line(&ret->fields, ret_line) && (!bare || !strict);
    return valid && !has_too_many_lines(ret->fields) ? 1 : -ERR_MALFORMED;
}

bool http1_head_is_too_large(struct blob in)
{
    struct http1_head h;
    struct blob line;
    return split(in, false, &h, &line) < 0 &&
           (h.len == 0 || h.len > HTTP1_HEAD_MAX || has_too_many_lines(h.fields));
}

int http1_read_request(struct blob in, struct http1_head *ret)
{
    struct blob line;
    struct said said;
    int rc = split(in, true, ret, &line);
    if (rc != 1) {
        return rc;
    }
    size_t method = token_len(line);
    size_t target = 0;
    if (method == 0 || method == line.len || line.data[method] != ' ') {
        return -ERR_MALFORMED;
    }
    ret->method = blob_of(line.data, method);
    line = blob_of(line.data + method + 1, line.len - method - 1);
    while (target < line.len && line.data[target] > ' ' && line.data[target] != 0x7f &&
           line.data[target] != '#') {
        target++;
    }
    if (target == 0 || target == line.len || line.data[target] != ' ' ||
        !read_version(blob_of(line.data + target + 1, line.len - target - 1), &ret->minor) ||
        !read_fields(ret->fields, &said) || said.lengths + said.encodings > 1 || said.has_tab ||
        (said.encoding_fields > 0 && (!said.only_chunked || ret->minor == 0))) {
        return -ERR_MALFORMED;
    }
    ret->target = blob_of(line.data, target);
    ret->length = said.length;
    ret->framing = said.encodings == 1 ? HTTP1_CHUNKED
                   : said.length > 0   ? HTTP1_LENGTH
                                       : HTTP1_NO_BODY;
    ret->keeps = !said.close && (ret->minor > 0 || said.keep);
    ret->websocket = said.upgrade && said.websocket && ret->minor > 0;
    ret->spdy = said.upgrade && said.spdy && ret->minor > 0;
    return 1;
}

int http1_read_answer(struct blob in, struct blob method, struct http1_head *ret)
{
    struct blob line;
    struct said said;
    uint64_t status = 0;
    int rc = split(in, false, ret, &line);
    if (rc != 1) {
        return rc;
    }
    if (line.len < 12 || !read_version(blob_of(line.data, 8), &ret->minor) || line.data[8] != ' ' ||
        !read_number(blob_of(line.data + 9, 3), &status) || status < 100 ||
        (line.len > 12 && line.data[12] != ' ') || has_control(line) ||
        !read_fields(ret->fields, &said) || !said.same_length) {
        return -ERR_MALFORMED;
    }
    ret->status = (unsigned)status;
    ret->reason = blob_of(line.data + 12, line.len - 12);
    ret->length = said.length;
    ret->websocket = status == 101 && said.websocket;
    ret->spdy = status == 101 && said.spdy;
    bool none = status < 200 || status == 204 || status == 304 ||
                blob_equal(method, blob_str("HEAD")) ||
                (blob_equal(method, blob_str("CONNECT")) && status < 300);
    ret->framing = none                 ? HTTP1_NO_BODY
                   : said.chunked_last  ? HTTP1_CHUNKED
                   : said.encodings > 0 ? HTTP1_TO_END
                   : said.lengths == 0  ? HTTP1_TO_END
                   : said.length == 0   ? HTTP1_NO_BODY
                                        : HTTP1_LENGTH;
    /* The sender may have meant another framing if it sent a coding with a length, or with HTTP/1.0. */
    ret->keeps = !said.close && (ret->minor > 0 || said.keep) && ret->framing != HTTP1_TO_END &&
                 (said.encodings == 0 || (said.lengths == 0 && ret->minor > 0));
    return 1;
}

const char *http1_upgrade_fields(const struct http1_head *h)
{
    return h->websocket ? "Connection: Upgrade\r\nUpgrade: websocket\r\n"
           : h->spdy    ? "Connection: Upgrade\r\nUpgrade: SPDY/3.1\r\n"
                        : NULL;
}

void http1_put_target(struct blob target, struct buf *out)
{
    for (size_t i = 0; i < target.len; i++) {
        if (target.data[i] < 0x80) {
            buf_add(out, &target.data[i], 1);
        } else {
            buf_addf(out, "%%%02X", target.data[i]);
        }
    }
}

/* Joins the transfer codings of all fields into one list, in which a final "chunked" appears only once. */
static void put_codings(const struct http1_head *h, struct buf *out)
{
    const bool chunked = h->framing == HTTP1_CHUNKED;
    const char *separator = "Transfer-Encoding: ";
    struct http1_field f;
    for (struct blob rest = h->fields, word; http1_next_field(&rest, &f);) {
        while (http1_is(f.name, "Transfer-Encoding") && next_word(&f.value, &word)) {
            if (http1_is_token(word) && !http1_is(word, "chunked")) {
                buf_addf(out, "%s%.*s", separator, (int)word.len, (const char *)word.data);
                separator = ", ";
            }
        }
    }
    if (chunked) {
        buf_addf(out, "%schunked", separator);
    }
    buf_add_str(out, chunked || separator[0] == ',' ? "\r\n" : "");
}

/* Describes the framing that this parser has chosen, whatever combination of fields the sender used. */
static void put_framing(const struct http1_head *h, bool old, struct buf *out)
{
    if (h->framing == HTTP1_CHUNKED || h->framing == HTTP1_TO_END) {
        if (!old) {
            put_codings(h, out);
        }
    } else if (h->status >= 200 && h->status != 204 && http1_value(h, "Content-Length").len > 0) {
        buf_addf(out, "Content-Length: %llu\r\n", (unsigned long long)h->length);
    }
}

void http1_put_answer(const struct http1_head *h, bool old, bool keeps, struct buf *out)
{
    http1_put_answer_with(h, old, keeps, NULL, NULL, out);
}

void http1_put_answer_with(const struct http1_head *h, bool old, bool keeps,
                           http1_put_field put_field, void *data, struct buf *out)
{
    struct blob rest = h->fields;
    struct http1_field f;
    bool framed = false;
    const char *upgrade = http1_upgrade_fields(h);
    buf_addf(out, "HTTP/1.1 %u%.*s\r\n%s", h->status, (int)h->reason.len,
             h->reason.len == 0 ? "" : (const char *)h->reason.data,
             upgrade != NULL ? upgrade
             : keeps         ? ""
                             : "Connection: close\r\n");
    while (http1_next_field(&rest, &f)) {
        if (http1_is_framing_field(f.name)) {
            if (!framed) {
                put_framing(h, old, out);
            }
            framed = true;
        } else if (http1_is_for_hop(h, &f)) {
            continue;
        } else if (put_field != NULL) {
            put_field(data, &f, out);
        } else {
            buf_add(out, f.line.data, f.line.len);
            buf_add_str(out, "\r\n");
        }
    }
    /* RFC 4559 section 6: a sign-in of a connection works here, for each program has a connection of its own. */
    buf_add_str(out,
                h->status == 401 ? "Proxy-Support: Session-Based-Authentication\r\n\r\n" : "\r\n");
}
