#include "wire/messages/recording_event.h"

#include "base/err.h"
#include "base/text.h"

#define NUMBER_DIGITS_MAX 19

/* Stored recordings contain these names. */
static const char *const verbs[EVENT_VERBS_COUNT] = {
    [EVENT_OPEN] = "open",         [EVENT_CLOSE] = "close",
    [EVENT_PART] = "part",         [EVENT_QUERY] = "query",
    [EVENT_PREPARE] = "prepare",   [EVENT_PARAMETER] = "parameter",
    [EVENT_BIND] = "bind",         [EVENT_EXECUTE] = "execute",
    [EVENT_SYNC] = "sync",         [EVENT_RUN] = "run",
    [EVENT_REQUEST] = "request",   [EVENT_PREPARED] = "prepared",
    [EVENT_BOUND] = "bound",       [EVENT_RESULT] = "result",
    [EVENT_ERROR] = "error",       [EVENT_READY] = "ready",
    [EVENT_DATABASE] = "database", [EVENT_RESPONSE] = "response",
    [EVENT_DIGEST] = "digest",     [EVENT_TYPES] = "types",
    [EVENT_DESCRIBE] = "describe", [EVENT_DESCRIBED] = "described",
};

static void put_field(struct blob field, bool allows_spaces, struct buf *out)
{
    size_t plain = 0;
    buf_add(out, " ", 1);
    for (size_t i = 0; i < field.len;) {
        const uint8_t c = field.data[i];
        size_t next = c < 0x80 ? i + 1 : i;
        if (c < 0x80 ? c == '\\' || c == '\0' || (c == ' ' && !allows_spaces)
                     : text_next((const char *)field.data, field.len, &next) == UINT32_MAX) {
            buf_add(out, field.data + plain, i - plain);
            buf_addf(out, "\\x%02x", c);
            plain = next = i + 1;
        }
        i = next;
    }
    if (plain < field.len) {
        buf_add(out, field.data + plain, field.len - plain);
    }
}

void recording_event_put(const struct recording_event *e, struct buf *out)
{
    CHECK(e->name.len <= EVENT_NAME_MAX && e->text.len <= EVENT_TEXT_MAX);
    buf_add_int(out, (int64_t)e->connection);
    put_field(blob_str(verbs[e->verb]), false, out);
    if (e->name.len > 0 || e->text.len > 0) {
        put_field(e->name, false, out);
    }
    if (e->text.len > 0) {
        put_field(e->text, true, out);
    }
}

static struct blob take_field(struct blob *rest)
{
    const uint8_t *space = rest->len == 0 ? NULL : memchr(rest->data, ' ', rest->len);
    const struct blob field = space == NULL ? *rest
                                            : blob_of(rest->data, (size_t)(space - rest->data));
    *rest = space == NULL ? blob_str("") : blob_of(space + 1, rest->len - field.len - 1);
    return field;
}

static bool unescape(struct blob field, struct buf *out)
{
    for (size_t i = 0; i < field.len; i++) {
        uint8_t c = field.data[i];
        if (c == '\\') {
            if (field.len - i < 4 || field.data[i + 1] != 'x') {
                return false;
            }
            const char digits[] = {(char)field.data[i + 2], (char)field.data[i + 3], '\0'};
            if (hex_decode(digits, &c, 1) != 0) {
                return false;
            }
            i += 3;
        }
        buf_add(out, &c, 1);
    }
    return out->err == 0;
}

int recording_event_parse(struct blob line, struct buf *memory, struct recording_event *ret)
{
    const struct blob number = take_field(&line);
    const struct blob verb = take_field(&line);
    const struct blob name = take_field(&line);
    *ret = (struct recording_event){.verb = EVENT_OPEN};
    if (number.len == 0 || number.len > NUMBER_DIGITS_MAX) {
        return -ERR_MALFORMED;
    }
    for (size_t i = 0; i < number.len; i++) {
        if (number.data[i] < '0' || number.data[i] > '9') {
            return -ERR_MALFORMED;
        }
        ret->connection = 10 * ret->connection + (uint64_t)(number.data[i] - '0');
    }
    while (!blob_equal(verb, blob_str(verbs[ret->verb]))) {
        if (ret->verb + 1 == EVENT_VERBS_COUNT) {
            return -ERR_UNSUPPORTED;
        }
        ret->verb++;
    }
    buf_clear(memory);
    const bool has_name = unescape(name, memory);
    const size_t name_len = memory->len;
    if (!has_name || !unescape(line, memory) || name_len > EVENT_NAME_MAX ||
        memory->len - name_len > EVENT_TEXT_MAX) {
        return -ERR_MALFORMED;
    }
    const char *fields = buf_cstr(memory);
    ret->name = blob_of(fields, name_len);
    ret->text = blob_of(fields + name_len, memory->len - name_len);
    return 0;
}
