#include "admin/cli/policy/policy_hours.h"

#include "admin/cli/policy/policy_value.h"
#include "base/text.h"
#include "wire/grant_hours.h"

#define DECIMAL_DIGITS "0123456789"

/* Word processors and web pages have their own dashes and spaces. */
static void put_with_ascii_punctuation(struct blob text, struct buf *out)
{
    for (size_t at = 0; at < text.len;) {
        const uint32_t c = text_next((const char *)text.data, text.len, &at);
        if ((c >= 0x2010 && c <= 0x2015) || c == 0x2212) {
            buf_add_str(out, "-");
        } else if (c == 0xa0 || (c >= 0x2000 && c <= 0x200a) || c == 0x202f) {
            buf_add_str(out, " ");
        } else {
            text_put(out, c);
        }
    }
}

/* Turns "mon - fri 9:00 - 17:00" into "mon-fri 09:00-17:00", and leaves the offset or zone alone. Returns false for a span such
 * as 9:00-5:00, which probably ends in the afternoon but would last all night. */
static bool put_tidy_span(const char *text, struct buf *out)
{
    long hours[2] = {0, 0};
    size_t count = 0;
    bool padded = false;
    while (*text != '\0' && count < ARRAY_SIZE(hours)) {
        const char *next = text + strspn(text, " ");
        const size_t digits = strspn(text, DECIMAL_DIGITS);
        if (*next == '-' || (*next == ',' && next > text)) {
            buf_add(out, next, 1);
            text = next + 1 + strspn(next + 1, " ");
            continue;
        }
        if (digits > 0 && text[digits] == ':') {
            hours[count++] = strtol(text, NULL, 10);
            padded = digits == 1;
            buf_add_str(out, padded ? "0" : "");
        }
        const size_t len = digits > 0 ? digits : 1;
        buf_add(out, text, len);
        text += len;
    }
    buf_add_str(out, text);
    return !(padded && hours[1] > 0 && hours[1] <= hours[0] && hours[0] <= 12);
}

/* Tries the days and the span on their own. */
static const char *find_schedule_fault(const char *text)
{
    char part[2 * GRANT_HOURS_MAX_BYTES];
    if (strlen(text) > GRANT_HOURS_MAX_BYTES) {
        return "the text is too long";
    }
    const size_t days_len = strcspn(text, DECIMAL_DIGITS);
    (void)snprintf(part, sizeof part, "%.*s 08:00-18:00", (int)days_len, text);
    if (!grant_hours_is_well_formed(blob_str(part))) {
        return "write each day with three letters, as in mon-fri or sat,sun";
    }
    text_copy(part, sizeof "08:00-18:00", blob_str(text + days_len));
    if (!grant_hours_is_well_formed(blob_str(part))) {
        return "write two different times of the 24-hour clock, as in 08:00-18:00";
    }
    return "only a time zone such as Europe/Berlin or an offset such as +01:00 can follow the "
           "times; write one grant for each span";
}

int policy_hours_read(const struct yaml_file *f, const struct yaml_entry *e, struct buf *out)
{
    AUTO_BUF(typed, YAML_EXPANDED_MAX_BYTES);
    AUTO_BUF(ascii, YAML_EXPANDED_MAX_BYTES);
    AUTO_BUF(tidy, YAML_EXPANDED_MAX_BYTES);
    const int rc = policy_value_read(f, e, POLICY_TEXT, &typed);
    if (rc != 0) {
        return rc;
    }
    put_with_ascii_punctuation(buf_blob(&typed), &ascii);
    if (!put_tidy_span(buf_cstr(&ascii), &tidy)) {
        return yaml_wrong(f, e->line,
                          "hours \"%.80s\" is ambiguous: use the 24-hour clock with two digits, as "
                          "in 09:00-17:00",
                          buf_cstr(&typed));
    }
    if (!grant_hours_is_well_formed(buf_blob(&tidy))) {
        return yaml_wrong(f, e->line, "hours \"%.80s\" is invalid: %s", buf_cstr(&typed),
                          find_schedule_fault(buf_cstr(&tidy)));
    }
    buf_add(out, tidy.data, tidy.len);
    return 0;
}
