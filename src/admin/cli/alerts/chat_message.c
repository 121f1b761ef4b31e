/* The body of a webhook request for each chat service. The texts of an alert can come from any user, so they go where the service
 * renders no markup: into Slack's plain_text, into a TextRun of an Adaptive Card, or into a code span of Markdown. */
#include "admin/cli/alerts/notification.h"

#include "base/text.h"
#include "json/json.h"
#include "wire/mp.h"

#include <ctype.h>

#define CHAT_TEXT_MAX_BYTES ((size_t)16384)
#define SLACK_TEXT_MAX 3000   /* characters of a text object */
#define MARKDOWN_TEXT_MAX 2000 /* Discord's limit; that of Mattermost is higher */
#define DISCORD_SUPPRESS_EMBEDS 4
#define LINK_LABEL "Open in the web console"

enum chat_style { CHAT_PLAIN, CHAT_SLACK, CHAT_MARKDOWN, CHAT_CODE };

/* A resolved alert has no detail and no command. */
struct chat_message {
    char headline[700], link[700];
    const char *detail, *command;
};

/* --- text --- */

/* The @ of an email address stays, so that a command with a user's name can be pasted. */
static bool starts_mention(const char *text, size_t at)
{
    const char *name = text + at + 1;
    return at == 0 || !isalnum((unsigned char)text[at - 1]) || strncmp(name, "everyone", 8) == 0 ||
           strncmp(name, "here", 4) == 0 || strncmp(name, "channel", 7) == 0;
}

/* Services act on mentions, on <...> and on {{...}} even outside markup, so those characters become similar ones. Returns NULL for a
 * character that stays. */
static const char *replacement_at(const char *text, size_t at, enum chat_style style)
{
    switch (text[at]) {
        case '<':
            return "\u2039";
        case '>':
            return "\u203a";
        case '@':
            return starts_mention(text, at) ? "\uff20" : NULL;
        case '{':
            return text[at + 1] == '{' ? "\uff5b" : NULL;
        case '&':
            return style == CHAT_SLACK ? "&amp;" : NULL;
        case '`':
            return style == CHAT_CODE ? "'" : NULL;
        case '\\':
            return style == CHAT_CODE ? "\u2216" : NULL;
        default:
            return NULL;
    }
}

/* A dot or a colon within a word could become a link or an emoji. */
static bool is_markdown_syntax(const char *c)
{
    return strchr("\\`*_~|[]#$&", *c) != NULL || (*c == '.' && isalpha((unsigned char)c[1])) ||
           (*c == ':' && c[1] != ' ' && c[1] != '\0');
}

/* The services count UTF-16 units. */
static size_t count_units(struct blob text)
{
    size_t units = 0;
    for (size_t i = 0; i < text.len; i++) {
        units += text.data[i] >= 0xf0 ? 2 : (text.data[i] & 0xc0) != 0x80;
    }
    return units;
}

/* A text that exceeds `room` units is cut between two characters, and ends with an ellipsis. */
static void add_chat_text(struct buf *out, const char *text, enum chat_style style, size_t room)
{
    const size_t len = strlen(text);
    for (size_t at = 0, end = 0; at < len; at = end) {
        CHECK(text_next(text, len, &end) != UINT32_MAX);
        const char *similar = replacement_at(text, at, style);
        const struct blob piece = similar == NULL ? blob_of(text + at, end - at)
                                                  : blob_str(similar);
        const bool escaped = style == CHAT_MARKDOWN && is_markdown_syntax(text + at);
        const size_t units = count_units(piece) + escaped;
        if (units >= room) {
            buf_add_str(out, "\u2026");
            return;
        }
        room -= units;
        buf_add_str(out, escaped ? "\\" : "");
        buf_add(out, piece.data, piece.len);
    }
}

static void put_chat_text(struct mp_writer *w, struct mp_doc *d, const char *text,
                          enum chat_style style)
{
    AUTO_BUF(out, CHAT_TEXT_MAX_BYTES);
    add_chat_text(&out, text, style, SLACK_TEXT_MAX);
    mp_doc_str(w, d, "text", buf_cstr(&out));
}

static void begin_typed(struct mp_writer *w, struct mp_doc *d, const char *type)
{
    mp_doc_begin(w, d);
    mp_doc_str(w, d, "type", type);
}

/* --- Slack: Block Kit --- */

static void put_slack_section(struct mp_writer *w, const char *text, bool is_link)
{
    struct mp_doc section, object;
    begin_typed(w, &section, "section");
    mp_doc_key(w, &section, "text");
    begin_typed(w, &object, is_link ? "mrkdwn" : "plain_text");
    if (is_link) {
        char *link = xasprintf("<%s|" LINK_LABEL ">", text);
        mp_doc_str(w, &object, "text", link);
        free(link);
    } else {
        put_chat_text(w, &object, text, CHAT_SLACK);
        mp_doc_bool(w, &object, "emoji", false);
    }
    mp_doc_end(w, &object);
    mp_doc_end(w, &section);
}

/* Slack shows `text` only in notifications. */
static void put_slack(struct mp_writer *w, struct mp_doc *body, const struct chat_message *m)
{
    const char *const texts[] = {m->headline, m->detail, m->command, m->link};
    uint32_t count = 0;
    put_chat_text(w, body, m->headline, CHAT_SLACK);
    mp_doc_bool(w, body, "mrkdwn", false);
    mp_doc_bool(w, body, "unfurl_links", false);
    mp_doc_key(w, body, "blocks");
    const size_t blocks = mp_list_begin(w);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (texts[i][0] != '\0') {
            put_slack_section(w, texts[i], texts[i] == m->link);
            count++;
        }
    }
    mp_list_end(w, blocks, count);
}

/* --- Teams: an Adaptive Card --- */

/* Returns the number of blocks that it added. */
static uint32_t put_card_text(struct mp_writer *w, const char *text, const char *property,
                              const char *value)
{
    struct mp_doc block, run;
    if (text[0] == '\0') {
        return 0;
    }
    begin_typed(w, &block, "RichTextBlock");
    mp_doc_key(w, &block, "inlines");
    mp_put_array(w, 1);
    begin_typed(w, &run, "TextRun");
    put_chat_text(w, &run, text, CHAT_PLAIN);
    mp_doc_str(w, &run, property, value);
    mp_doc_end(w, &run);
    mp_doc_end(w, &block);
    return 1;
}

static void put_card(struct mp_writer *w, const struct chat_message *m)
{
    struct mp_doc card, action;
    begin_typed(w, &card, "AdaptiveCard");
    mp_doc_str(w, &card, "$schema", "http://adaptivecards.io/schemas/adaptive-card.json");
    mp_doc_str(w, &card, "version", "1.2");
    mp_doc_key(w, &card, "body");
    const size_t blocks = mp_list_begin(w);
    uint32_t count = put_card_text(w, m->headline, "weight", "bolder");
    count += put_card_text(w, m->detail, "weight", "default");
    count += put_card_text(w, m->command, "fontType", "monospace");
    mp_list_end(w, blocks, count);
    if (m->link[0] != '\0') {
        mp_doc_key(w, &card, "actions");
        mp_put_array(w, 1);
        begin_typed(w, &action, "Action.OpenUrl");
        mp_doc_str(w, &action, "title", LINK_LABEL);
        mp_doc_str(w, &action, "url", m->link);
        mp_doc_end(w, &action);
    }
    mp_doc_end(w, &card);
}

static void put_teams(struct mp_writer *w, struct mp_doc *body, const struct chat_message *m)
{
    struct mp_doc attachment;
    mp_doc_str(w, body, "type", "message");
    mp_doc_key(w, body, "attachments");
    mp_put_array(w, 1);
    mp_doc_begin(w, &attachment);
    mp_doc_str(w, &attachment, "contentType", "application/vnd.microsoft.card.adaptive");
    mp_doc_key(w, &attachment, "content");
    put_card(w, m);
    mp_doc_end(w, &attachment);
}

/* --- Mattermost and Discord: Markdown --- */

static void add_code_line(struct buf *out, const char *text)
{
    if (text[0] != '\0') {
        buf_add_str(out, "\n`");
        add_chat_text(out, text, CHAT_CODE, MARKDOWN_TEXT_MAX);
        buf_add_str(out, "`");
    }
}

/* Only the headline grows by escapes, so it gets the room that the other lines leave. */
static void put_markdown(struct mp_writer *w, struct mp_doc *body, const char *key,
                         const struct chat_message *m)
{
    AUTO_BUF(text, CHAT_TEXT_MAX_BYTES);
    AUTO_BUF(rest, CHAT_TEXT_MAX_BYTES);
    add_code_line(&rest, m->detail);
    add_code_line(&rest, m->command);
    buf_addf(&rest, "%s%s", m->link[0] == '\0' ? "" : "\n", m->link);
    const size_t used = count_units(buf_blob(&rest)) + strlen("****");
    CHECK(used < MARKDOWN_TEXT_MAX);
    buf_add_str(&text, "**");
    add_chat_text(&text, m->headline, CHAT_MARKDOWN, MARKDOWN_TEXT_MAX - used);
    buf_addf(&text, "**%s", buf_cstr(&rest));
    mp_doc_str(w, body, key, buf_cstr(&text));
}

static void put_discord(struct mp_writer *w, struct mp_doc *body, const struct chat_message *m)
{
    put_markdown(w, body, "content", m);
    mp_doc_int(w, body, "flags", DISCORD_SUPPRESS_EMBEDS);
    mp_doc_key(w, body, "allowed_mentions");
    mp_put_map(w, 1);
    mp_put_str(w, "parse");
    mp_put_array(w, 0);
}

/* --- the body --- */

/* A link that needs escaping is left out. */
static bool is_plain_link(const char *url)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                  "-._~:/#[]%";
    return (strncmp(url, "https://", 8) == 0 || strncmp(url, "http://", 7) == 0) &&
           url[strspn(url, allowed)] == '\0';
}

static void compose_message(const struct notification *n, struct chat_message *ret)
{
    const bool has_link = n->link[0] != '\0';
    const char *title = n->title + strspn(n->title, " ");
    const char *cluster = n->cluster + strspn(n->cluster, " ");
    *ret = (struct chat_message){.detail = n->resolved ? "" : n->detail,
                                 .command = n->resolved ? "" : n->next};
    (void)snprintf(ret->headline, sizeof ret->headline, "%s%s%s%s", cluster,
                   cluster[0] == '\0' ? "" : ": ", n->resolved ? "resolved: " : "",
                   title[0] == '\0' ? "Alert" : title);
    if (!n->resolved && is_plain_link(has_link ? n->link : n->page)) {
        (void)snprintf(ret->link, sizeof ret->link, "%s%s", has_link ? n->link : n->page,
                       has_link ? "" : "#/alerts");
    }
}

static void put_chat_fields(struct buf *out, const struct webhook_service *service,
                            const struct notification *n)
{
    struct chat_message m;
    struct mp_writer w;
    struct mp_doc body;
    compose_message(n, &m);
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &body);
    switch (service->format) {
        case WEBHOOK_JSON:
            break;
        case WEBHOOK_SLACK:
            put_slack(&w, &body, &m);
            break;
        case WEBHOOK_TEAMS:
            put_teams(&w, &body, &m);
            break;
        case WEBHOOK_MATTERMOST:
            put_markdown(&w, &body, "text", &m);
            break;
        case WEBHOOK_DISCORD:
            if (service->is_slack_variant) {
                put_markdown(&w, &body, "text", &m);
            } else {
                put_discord(&w, &body, &m);
            }
            break;
    }
    mp_doc_end(&w, &body);
}

/* The services ignore unknown fields, and a receiver that was mistaken for one of them still finds the fields that it reads. */
static void put_alert_fields(struct mp_writer *w, struct mp_doc *body, struct blob json,
                             struct blob chat_fields)
{
    struct mp_reader r;
    AUTO_BUF(alert, NOTIFICATION_MAX_BYTES);
    CHECK(json_to_doc(json, &alert, &ERRMSG_INIT) == 0); /* notification_read has accepted it. */
    mp_reader_init(&r, buf_blob(&alert));
    for (uint32_t left = mp_get_map(&r, UINT32_MAX); left > 0; left--) {
        const struct blob name = mp_get_str(&r, SIZE_MAX);
        const struct blob value = mp_skip(&r);
        char *key = xasprintf("%.*s", (int)name.len, (const char *)name.data);
        if (mp_find(chat_fields, key).len == 0) {
            mp_doc_key(w, body, key);
            mp_put_raw(w, value);
        }
        free(key);
    }
}

int chat_message_write(const struct webhook_service *service, const struct notification *n,
                       struct buf *out)
{
    struct mp_writer w;
    struct mp_doc body;
    if (service->format == WEBHOOK_JSON) {
        buf_add(out, n->json.data, n->json.len);
        return out->err;
    }
    AUTO_BUF(fields, out->max);
    AUTO_BUF(doc, out->max);
    put_chat_fields(&fields, service, n);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &body);
    mp_doc_copy(&w, &body, buf_blob(&fields));
    if (service->is_guess) {
        put_alert_fields(&w, &body, n->json, buf_blob(&fields));
    }
    mp_doc_end(&w, &body);
    return fields.err != 0 || doc.err != 0 ? -ERR_TOO_LARGE : json_from_doc(buf_blob(&doc), 0, out);
}
