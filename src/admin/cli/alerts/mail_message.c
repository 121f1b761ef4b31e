/* The text of an alert mail (RFC 5322). */
#include "admin/cli/alerts/notification.h"

#include "base/clock.h"
#include "base/text.h"

#include <time.h>

static bool is_ascii(struct blob text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] > 0x7f) {
            return false;
        }
    }
    return true;
}

/* A mail program would decode text that looks like an encoded word. */
static bool needs_encoding(const char *text)
{
    return !is_ascii(blob_str(text)) || strstr(text, "=?") != NULL;
}

/* RFC 2047: each word has whole characters, and fits a line of 76 columns together with the header's name. */
static void put_encoded_words(const char *text, struct buf *out)
{
    enum { WORD_BYTES = 39 };
    for (const char *rest = text; *rest != '\0';) {
        char word[WORD_BYTES + 1];
        text_copy(word, sizeof word, blob_str(rest));
        buf_add_str(out, rest == text ? "=?UTF-8?B?" : "\r\n =?UTF-8?B?");
        b64_encode(blob_str(word), out);
        buf_add_str(out, "?=");
        rest += strlen(word);
    }
}

static void put_address(const struct mail_address *a, struct buf *out)
{
    if (a->name[0] == '\0') {
        buf_add_str(out, a->address);
        return;
    }
    if (needs_encoding(a->name)) {
        put_encoded_words(a->name, out);
    } else {
        buf_add_str(out, "\"");
        for (const char *c = a->name; *c != '\0'; c++) {
            buf_addf(out, "%s%c", *c == '"' || *c == '\\' ? "\\" : "", *c);
        }
        buf_add_str(out, "\"");
    }
    buf_addf(out, " <%s>", a->address);
}

static void put_subject(const struct notification *n, struct buf *out)
{
    char *subject = xasprintf("%s%s%s%s", n->cluster, n->cluster[0] == '\0' ? "" : ": ",
                              n->resolved ? "resolved: " : "", n->title);
    buf_add_str(out, "Subject: ");
    if (needs_encoding(subject)) {
        put_encoded_words(subject, out);
    } else {
        buf_add_str(out, subject);
    }
    buf_add_str(out, "\r\n");
    free(subject);
}

/* No line of the body reaches the limit of 998 bytes, because its fields are shorter. */
static void put_body(const struct notification *n, struct buf *out)
{
    enum { BASE64_LINE_BYTES = 57 };
    AUTO_BUF(body, NOTIFICATION_MAX_BYTES);
    buf_addf(&body, "%s%s\r\n", n->title, n->resolved ? ": this alert is resolved." : "");
    if (!n->resolved) {
        buf_addf(&body, "%s\r\n\r\n    %s\r\n", n->detail, n->next);
    }
    if (n->link[0] != '\0') {
        buf_addf(&body, "\r\n%s\r\n", n->link);
    } else if (n->page[0] != '\0') {
        buf_addf(&body, "\r\n%s#/alerts\r\n", n->page);
    }
    const bool plain = is_ascii(buf_blob(&body));
    buf_addf(out, "Content-Transfer-Encoding: %s\r\n\r\n", plain ? "7bit" : "base64");
    if (plain) {
        buf_add(out, body.data, body.len);
    }
    for (size_t at = 0; !plain && at < body.len; at += BASE64_LINE_BYTES) {
        const size_t left = body.len - at;
        b64_encode(blob_of(body.data + at, left < BASE64_LINE_BYTES ? left : BASE64_LINE_BYTES),
                   out);
        buf_add_str(out, "\r\n");
    }
}

void mail_message_write(const struct notification *n, const struct mail_address *from,
                        const struct mail_addresses *to, struct buf *out)
{
    char date[64];
    struct tm now;
    const time_t seconds = (time_t)(clock_wall_ms() / 1000);
    (void)gmtime_r(&seconds, &now);
    (void)strftime(date, sizeof date, "%a, %d %b %Y %H:%M:%S +0000", &now);
    buf_addf(out, "Date: %s\r\nFrom: ", date);
    put_address(from, out);
    for (size_t i = 0; i < to->count; i++) {
        buf_add_str(out, i == 0 ? "\r\nTo: " : ",\r\n ");
        put_address(&to->items[i], out);
    }
    /* The id is the same on every authority, so a mailbox that gets a message twice shows it once. */
    buf_addf(out, "\r\nMessage-ID: <%s.%s@rap>\r\n", n->id, n->resolved ? "over" : "begun");
    if (n->resolved) {
        buf_addf(out, "In-Reply-To: <%s.begun@rap>\r\n", n->id);
    }
    put_subject(n, out);
    buf_add_str(out, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
                     "Content-Type: text/plain; charset=utf-8\r\n");
    put_body(n, out);
}
