#include "node/notification/payload.h"

#include "json/json.h"
#include "node/node_impl.h"

#define PAYLOAD_MAX_BYTES 16384

/* Adds text that a user wrote as a code span. Chat programs act on mentions and on <...> even there, so those characters are
 * replaced by similar ones. */
static void add_inert_text(struct buf *out, const char *text)
{
    buf_add_str(out, "`");
    for (const char *c = text; *c != '\0'; c++) {
        const char *similar = *c == '`'    ? "'"
                              : *c == '\\' ? "\u2216"
                              : *c == '<'  ? "\u2039"
                              : *c == '>'  ? "\u203a"
                              : *c == '@'  ? "\uff20"
                                           : NULL;
        buf_add(out, similar == NULL ? c : similar, similar == NULL ? 1 : strlen(similar));
    }
    buf_add_str(out, "`");
}

/* Adds "text": the message in one line, under the name that the webhooks of chat programs take. For an access request, also
 * adds "link": its page in the web console. */
static void put_text(const struct node *n, struct blob alert, bool over, struct mp_writer *w,
                     struct mp_doc *d)
{
    char title[ALERT_TEXT_MAX_BYTES + 1], next[ALERT_TEXT_MAX_BYTES + 1];
    char detail[ALERT_TEXT_MAX_BYTES + 1], kind[ALERT_KIND_MAX_BYTES + 1], id[UUID_TEXT_MAX];
    mp_find_str(alert, "title", title, sizeof title);
    mp_find_str(alert, "next", next, sizeof next);
    mp_find_str(alert, "detail", detail, sizeof detail);
    mp_find_str(alert, "kind", kind, sizeof kind);
    mp_find_str(alert, "subject_id", id, sizeof id);
    const bool is_request = strcmp(kind, "access_request") == 0;
    char *link = is_request && n->options->api_url != NULL
                     ? xasprintf("%s#/access/%s", n->options->api_url, id)
                     : NULL;
    AUTO_BUF(text, 8192);
    buf_addf(&text, "%s: %s%s", n->member->cluster_name, over ? "resolved: " : "", title);
    if (!over && is_request) {
        buf_add_str(&text, ": ");
        add_inert_text(&text, detail);
    }
    if (!over) {
        buf_addf(&text, ": `%s`%s%s", next, link == NULL ? "" : " ", link == NULL ? "" : link);
    }
    mp_doc_str(w, d, "text", buf_cstr(&text));
    if (link != NULL) {
        mp_doc_str(w, d, "link", link);
    }
    free(link);
}

int notification_payload(const struct node *n, struct blob alert, bool resolved, struct buf *ret)
{
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(doc, PAYLOAD_MAX_BYTES);
    buf_init(ret, PAYLOAD_MAX_BYTES);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, alert);
    mp_doc_str(&w, &d, "cluster_name", n->member->cluster_name);
    mp_doc_str(&w, &d, "page", n->options->api_url);
    put_text(n, alert, resolved, &w, &d);
    mp_doc_end(&w, &d);
    return doc.err != 0 ? doc.err : json_from_doc(buf_blob(&doc), 0, ret);
}
