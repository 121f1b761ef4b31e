#include "admin/cli/cli_yaml_syntax.h"

#include "base/text.h"
#include "base/text_file.h"

#define TAG_DIRECTIVES_MAX 16
#define ESCAPE_LEN ((size_t)6) /* \uXXXX */

/* Returns the offset of the first byte from `at` on that is not in `set`. */
static size_t skip(struct blob text, size_t at, const char *set)
{
    while (at < text.len && strchr(set, text.data[at]) != NULL) {
        at++;
    }
    return at;
}

static size_t next_line(struct blob text, size_t at)
{
    const uint8_t *end = at < text.len ? memchr(text.data + at, '\n', text.len - at) : NULL;
    return end == NULL ? text.len : (size_t)(end - text.data) + 1;
}

static bool has_at(struct blob text, size_t at, const char *part)
{
    return at + strlen(part) <= text.len && memcmp(text.data + at, part, strlen(part)) == 0;
}

/* --- errors --- */

static struct blob line_text(struct blob text, size_t line)
{
    size_t at = 0;
    while (--line > 0) {
        at = next_line(text, at);
    }
    return blob_of(text.data + at, next_line(text, at) - at);
}

static size_t line_at(struct blob text, size_t offset)
{
    size_t line = 1;
    for (size_t i = 0; i < offset && i < text.len; i++) {
        line += text.data[i] == '\n';
    }
    return line;
}

int yaml_refuse_depth(const struct yaml_file *f, size_t line)
{
    return yaml_wrong(f, line, "lists and mappings are nested more than %d levels deep",
                      YAML_DEPTH_MAX);
}

int yaml_refuse_no_break_space(const struct yaml_file *f, size_t line)
{
    return yaml_wrong(f, line,
                      "the line contains a non-breaking space, probably copied from a web page: "
                      "replace it with a normal space");
}

static bool mentions(const char *message, const char *part)
{
    return message != NULL && strstr(message, part) != NULL;
}

/* libyaml reports the token that it expected. The user needs to know what to type. */
static int explain_error(const struct yaml_events *s)
{
    const yaml_parser_t *p = &s->parser;
    const struct yaml_file *f = s->file;
    const char *problem = p->problem == NULL ? "invalid YAML" : p->problem;
    if (p->error == YAML_READER_ERROR) {
        return yaml_wrong(f, line_at(s->text, p->problem_offset), "invalid character: %s", problem);
    }
    if (mentions(problem, "escape") || mentions(problem, "hexdecimal")) {
        return yaml_wrong(f, p->problem_mark.line + 1,
                          "invalid escape sequence in double quotes: write a backslash as \\\\, or "
                          "use single quotes");
    }
    if (mentions(p->context, "quoted scalar")) {
        return yaml_wrong(f, p->context_mark.line + 1, "unterminated quote");
    }
    const bool in_key = mentions(p->context, "simple key");
    const size_t line = (in_key ? p->context_mark.line : p->problem_mark.line) + 1;
    const struct blob text = line_text(s->text, line);
    if (has_at(text, skip(text, 0, " -"), "\t") || mentions(problem, "tab character")) {
        return yaml_wrong(f, line, "YAML does not allow tabs for indentation: use spaces");
    }
    if (has_at(text, 0, "```")) {
        return yaml_wrong(f, line, "remove the ``` line, which is a Markdown code fence");
    }
    if (text_contains(text, YAML_NO_BREAK_SPACE)) {
        return yaml_refuse_no_break_space(f, line);
    }
    if (mentions(p->context, "scanning an alias")) {
        return yaml_wrong(f, line, "a value that begins with * must be quoted as a whole");
    }
    if (mentions(p->context, "flow sequence") || mentions(p->context, "flow mapping")) {
        const bool list = mentions(p->context, "flow sequence");
        return yaml_wrong(f, line,
                          "expected a comma or the %c that closes the %s on line %zu: quote values "
                          "that contain brackets, braces or a colon",
                          list ? ']' : '}', list ? "list" : "mapping", p->context_mark.line + 1);
    }
    if (has_at(s->text, skip(s->text, 0, " \n"), "//")) {
        return yaml_wrong(f, line_at(s->text, skip(s->text, 0, " \n")),
                          "a comment must start with #, not //");
    }
    /* A first line without ": " is read as text, and the error is reported on a later line. */
    const bool stray_colon = mentions(problem, "mapping values are not allowed");
    const uint8_t *colon = text.len == 0 ? NULL : memchr(text.data, ':', text.len);
    if (in_key || (stray_colon && s->depth == 0)) {
        return yaml_wrong(f, in_key ? line : s->scalar_line,
                          "expected `key: value`, with a space after the colon");
    }
    if (stray_colon) {
        return yaml_wrong(f, line,
                          "unexpected colon: check the indentation, and quote a value that "
                          "contains \": \"");
    }
    const size_t value = colon == NULL ? text.len
                                       : skip(text, (size_t)(colon - text.data) + 1, " \t");
    if (value < text.len && p->problem_mark.column >= value &&
        strchr("[]{}&*!|>%@`\"'", text.data[value]) != NULL) {
        return yaml_wrong(f, line, "a value that begins with %c must be quoted as a whole",
                          text.data[value]);
    }
    return yaml_wrong(f, line, "%s%s", problem,
                      mentions(p->context, "parsing a block") ? ": check the indentation" : "");
}

/* --- events --- */

void yaml_events_init(struct yaml_events *s, const struct yaml_file *f, struct blob text)
{
    *s = (struct yaml_events){.file = f, .text = text.len == 0 ? blob_str("") : text};
    CHECK(yaml_parser_initialize(&s->parser));
    yaml_parser_set_input_string(&s->parser, s->text.data, s->text.len);
}

void yaml_events_fini(struct yaml_events *s)
{
    yaml_parser_delete(&s->parser);
}

int yaml_events_next(struct yaml_events *s, yaml_event_t *ret)
{
    if (!yaml_parser_parse(&s->parser, ret)) {
        return explain_error(s);
    }
    const size_t line = ret->start_mark.line + 1;
    if (ret->type == YAML_SCALAR_EVENT || ret->type == YAML_DOCUMENT_START_EVENT) {
        s->scalar_line = line;
    }
    s->depth += ret->type == YAML_SEQUENCE_START_EVENT || ret->type == YAML_MAPPING_START_EVENT;
    s->depth -= ret->type == YAML_SEQUENCE_END_EVENT || ret->type == YAML_MAPPING_END_EVENT;
    /* libyaml's time per token grows with the depth, so the limit must apply while it parses. */
    if (s->depth > YAML_DEPTH_MAX) {
        yaml_event_delete(ret);
        return yaml_refuse_depth(s->file, line);
    }
    return 0;
}

size_t yaml_events_offset(struct yaml_events *s, yaml_mark_t mark)
{
    if (mark.index < s->cursor_chars) {
        s->cursor_chars = s->cursor_bytes = 0;
    }
    for (; s->cursor_chars < mark.index && s->cursor_bytes < s->text.len; s->cursor_chars++) {
        (void)text_next((const char *)s->text.data, s->text.len, &s->cursor_bytes);
    }
    return s->cursor_bytes;
}

/* --- input that libyaml rejects ---
 *
 * libyaml rejects tabs on blank lines and before comments, and the surrogate pairs of JSON. The same bytes are content
 * inside some scalars. A first pass therefore parses a masked copy of equal length, only to locate the scalars. */

/* Returns the surrogate of a \uXXXX escape at this offset, or 0. */
static uint32_t surrogate_at(struct blob text, size_t at)
{
    char digits[5] = "";
    uint8_t bytes[2];
    if (at + ESCAPE_LEN > text.len || !has_at(text, at, "\\u")) {
        return 0;
    }
    memcpy(digits, text.data + at + 2, 4);
    if (hex_decode(digits, bytes, sizeof bytes) != 0 || (bytes[0] & 0xf8) != 0xd8) {
        return 0;
    }
    return (uint32_t)bytes[0] << 8 | bytes[1];
}

static void mask(struct blob text, uint8_t *masked)
{
    const size_t first = skip(text, 0, " \t\n");
    for (size_t at = 0; at < text.len; at = next_line(text, at)) {
        const size_t end = skip(text, at, " \t");
        if (end == text.len || text.data[end] == '\n' || text.data[end] == '#' ||
            (end == first && text.data[end] == '{')) {
            memset(masked + at, ' ', end - at);
        }
    }
    for (size_t at = 0; at < text.len; at++) {
        if (surrogate_at(text, at) != 0) {
            masked[at + 2] = '0';
        }
    }
}

/* A surrogate without its partner is kept, and the second pass refuses it. */
static void put_joining_surrogates(struct blob text, struct buf *out)
{
    for (size_t at = 0; at < text.len;) {
        const uint32_t high = surrogate_at(text, at);
        const uint32_t low = high == 0 ? 0 : surrogate_at(text, at + ESCAPE_LEN);
        if (high < 0xdc00 && low >= 0xdc00) {
            buf_addf(out, "\\U%08x", 0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff));
            at += 2 * ESCAPE_LEN;
        } else {
            const size_t len = text.data[at] == '\\' && at + 1 < text.len ? 2 : 1;
            buf_add(out, text.data + at, len);
            at += len;
        }
    }
}

/* In a block scalar, a tab is content if it follows the indentation that the first line has set. */
static void put_unquoted(struct blob text, struct blob masked, bool is_block, struct buf *out)
{
    size_t indent = SIZE_MAX;
    for (size_t at = 0; at < text.len; at = next_line(text, at)) {
        const size_t content = skip(masked, at, " ");
        const size_t kept = skip(text, at, " ") - at >= indent ? at : content;
        buf_add(out, masked.data + at, kept - at);
        buf_add(out, text.data + kept, next_line(text, at) - kept);
        if (is_block && at > 0 && indent == SIZE_MAX && !has_at(masked, content, "\n")) {
            indent = content - at;
        }
    }
}

static int unmask_scalars(const struct yaml_file *f, struct blob text, struct blob masked,
                          struct buf *out)
{
    struct yaml_events s;
    yaml_event_t e;
    size_t copied = 0;
    int rc = 0;
    yaml_events_init(&s, f, masked);
    for (bool more = true; more && (rc = yaml_events_next(&s, &e)) == 0; yaml_event_delete(&e)) {
        more = e.type != YAML_STREAM_END_EVENT;
        if (e.type != YAML_SCALAR_EVENT || e.data.scalar.length == 0) {
            continue;
        }
        const size_t start = yaml_events_offset(&s, e.start_mark);
        const size_t len = yaml_events_offset(&s, e.end_mark) - start;
        const yaml_scalar_style_t style = e.data.scalar.style;
        buf_add(out, masked.data + copied, start - copied);
        if (style == YAML_DOUBLE_QUOTED_SCALAR_STYLE) {
            put_joining_surrogates(blob_of(text.data + start, len), out);
        } else {
            put_unquoted(blob_of(text.data + start, len), blob_of(masked.data + start, len),
                         style == YAML_LITERAL_SCALAR_STYLE || style == YAML_FOLDED_SCALAR_STYLE,
                         out);
        }
        copied = start + len;
    }
    buf_add(out, masked.data + copied, masked.len - copied);
    yaml_events_fini(&s);
    return rc;
}

/* --- input that libyaml must not see --- */

/* libyaml ends a line at these characters, as YAML 1.1 does. Editors and YAML 1.2 do not, so a comment could hide a key. */
static int check_line_breaks(const struct yaml_file *f, struct blob text)
{
    for (size_t at = 0; at < text.len; at++) {
        size_t end = at;
        const uint32_t c = text.data[at] < 0xc2
                               ? 0
                               : text_next((const char *)text.data, text.len, &end);
        if (c == 0x85 || c == 0x2028 || c == 0x2029) {
            return yaml_wrong(
                f, line_at(text, at),
                "the line contains the invisible character U+%04X, which some programs read as a "
                "line break: delete it, or write \\u%04X in double quotes",
                c, c);
        }
    }
    return 0;
}

/* Between brackets or quotes, a marker would become a part of the value. */
static int check_conflict_markers(const struct yaml_file *f, struct blob text)
{
    static const char markers[][8] = {"<<<<<<<", "|||||||", "=======", ">>>>>>>"};
    for (size_t at = 0; at < text.len; at = next_line(text, at)) {
        const size_t end = at + sizeof markers[0] - 1;
        const bool ends_word = end >= text.len || text.data[end] == ' ' || text.data[end] == '\n';
        for (size_t i = 0; ends_word && i < ARRAY_SIZE(markers); i++) {
            if (has_at(text, at, markers[i])) {
                return yaml_wrong(f, line_at(text, at),
                                  "%s is a Git conflict marker: resolve the merge conflict",
                                  markers[i]);
            }
        }
    }
    return 0;
}

/* libyaml compares each %TAG directive with all earlier ones before it returns an event. */
static int limit_directives(const struct yaml_file *f, struct blob text)
{
    size_t count = 0;
    for (size_t at = 0; at < text.len; at++) {
        const bool starts_word = at == 0 || text.data[at - 1] == '\n' || text.data[at - 1] >= 0x80;
        if (starts_word && has_at(text, at, "%TAG") && ++count > TAG_DIRECTIVES_MAX) {
            return yaml_wrong(f, line_at(text, at), "the file has more than %d %%TAG directives",
                              TAG_DIRECTIVES_MAX);
        }
    }
    return 0;
}

static int check_source_text(const struct yaml_file *f, struct blob text)
{
    int rc;
    if ((rc = check_line_breaks(f, text)) != 0 || (rc = check_conflict_markers(f, text)) != 0) {
        return rc;
    }
    return limit_directives(f, text);
}

int yaml_prepare_text(const struct yaml_file *f, struct blob bytes, struct buf *ret)
{
    struct buf text;
    buf_init(ret, 2 * bytes.len + 1);
    if (text_decode(bytes, ret->max, &text, f->em) != 0) {
        return errmsg_wrap(f->em, -ERR_INVALID, "%s", f->name);
    }
    AUTO_BUF(masked, ret->max);
    buf_add(&masked, text.data, text.len);
    mask(buf_blob(&text), masked.data);
    int rc = check_source_text(f, buf_blob(&text));
    if (rc == 0 && blob_equal(buf_blob(&text), buf_blob(&masked))) {
        buf_add(ret, text.data, text.len);
    } else if (rc == 0) {
        rc = unmask_scalars(f, buf_blob(&text), buf_blob(&masked), ret);
    }
    buf_fini(&text);
    return rc;
}
