#include "agent/observer/kubernetes.h"

#include "wire/messages/recording_msg.h"

#define CAPTION_MAX 4096 /* EVENT_REQUEST has the whole command */

static enum ssh_result result_of(const struct kubernetes_observer *k,
                                 const struct http1_head *response)
{
    const bool from_server = response->len > 0;
    if (k->forwarded && (!from_server || response->status >= 500)) {
        return SSH_RESULT_UNKNOWN; /* the request may have had its effect */
    }
    if (response->status == 401 || response->status == 403) {
        return SSH_RESULT_REFUSED;
    }
    return from_server && response->status < 400 ? SSH_RESULT_OK : SSH_RESULT_FAILED;
}

static void audit(struct kubernetes_observer *k, const struct http1_head *response)
{
    if (k->request.audit_type != 0 && !k->answered) {
        const struct ssh_command entry = {.type = k->request.audit_type,
                                          .number = response->status,
                                          .result = result_of(k, response)};
        k->transcript->audit(k->transcript, entry, buf_blob(&k->summary));
    }
    k->answered = true;
}

/* The client chooses the text, so it must not control the viewer's terminal. */
static void put_printable(struct buf *out, const char *before, struct blob text)
{
    buf_add_str(out, out->len < CAPTION_MAX ? before : "");
    for (size_t i = 0; i < text.len && out->len < CAPTION_MAX; i++) {
        const uint8_t c = text.data[i];
        buf_addf(out, c >= ' ' && c < 0x7f ? "%c" : "\\x%02x", c);
    }
}

/* For example: [default/pods/web/exec, container app] $ ls -l */
static void put_caption(struct buf *out, struct blob path, struct blob query)
{
    static const char prefix[] = "/api/v1/namespaces/";
    const size_t skipped = path.len > strlen(prefix) ? strlen(prefix) : 0;
    struct blob rest = query;
    AUTO_BUF(value, HTTP1_HEAD_MAX);
    put_printable(out, "[", blob_of(path.data + skipped, path.len - skipped));
    if (kubernetes_query_next(&rest, "container", &value)) {
        put_printable(out, ", container ", buf_blob(&value));
    }
    buf_add_str(out, "]");
    for (const char *before = " $ "; kubernetes_query_next(&query, "command", &value);
         before = " ") {
        put_printable(out, before, buf_blob(&value));
    }
}

static void describe_request(struct kubernetes_observer *k, const struct http1_head *h)
{
    const struct blob query = kubernetes_query_of(h->target);
    AUTO_BUF(path, HTTP1_HEAD_MAX);
    k->valid_path = kubernetes_request_classify(h, &path, &k->request);
    buf_add(&k->summary, h->method.data, h->method.len);
    buf_add_str(&k->summary, " ");
    buf_add(&k->summary, path.data, path.len);
    buf_add_str(&k->summary, query.len > 0 ? "?" : "");
    buf_add(&k->summary, query.data, query.len);
    if (k->request.terminal) {
        put_caption(&k->caption, buf_blob(&path), query);
    }
}

void kubernetes_observer_respond(struct kubernetes_observer *k, const struct http1_head *response)
{
    struct transcript *t = k->transcript;
    struct blob audit_id = http1_value(response, "Audit-Id");
    char status[16];
    (void)snprintf(status, sizeof status, "%u", response->status);
    audit_id.len = audit_id.len <= EVENT_NAME_MAX ? audit_id.len : 0;
    transcript_add(t, EVENT_RESPONSE, blob_str(status), audit_id);
    audit(k, response);
    if (t->record == RECORD_OFF || response->status >= 400) {
        return;
    }
    const bool terminal = k->request.terminal && response->websocket;
    if (terminal &&
        kubernetes_protocol_is_readable(http1_value(response, "Sec-WebSocket-Protocol")) &&
        http1_value(response, "Sec-WebSocket-Extensions").len == 0) {
        k->terminal = kubernetes_terminal_new(t, buf_blob(&k->caption), k->request.tty);
    } else if (terminal || k->request.unrecordable != NULL) {
        t->gap(t, RECORDING_GAP_UNREADABLE);
    }
}

static size_t on_client_bytes(struct observer *o, struct blob bytes)
{
    kubernetes_terminal_from_client(container_of(o, struct kubernetes_observer, base)->terminal,
                                    bytes);
    return bytes.len;
}

static void on_server_bytes(struct observer *o, struct blob bytes)
{
    kubernetes_terminal_from_server(container_of(o, struct kubernetes_observer, base)->terminal,
                                    bytes);
}

static void on_free(struct observer *o)
{
    struct kubernetes_observer *k = container_of(o, struct kubernetes_observer, base);
    audit(k, &(struct http1_head){.status = 0});
    buf_fini(&k->summary);
    buf_fini(&k->caption);
    free(k->terminal);
    free(k);
}

struct kubernetes_observer *kubernetes_observer_new(struct transcript *t, const char *groups,
                                                    const struct http1_head *h)
{
    struct kubernetes_observer *k = xcalloc(1, sizeof *k);
    k->base = (struct observer){
        .from_client = on_client_bytes, .from_server = on_server_bytes, .free = on_free};
    k->transcript = t;
    buf_init(&k->summary, HTTP1_HEAD_MAX);
    buf_init(&k->caption, 2 * (size_t)CAPTION_MAX);
    transcript_add(t, EVENT_OPEN, blob_str(""), blob_str(groups));
    if (h == NULL) {
        transcript_add(t, EVENT_REQUEST, blob_str("(malformed)"), blob_str(""));
    } else {
        transcript_add(t, EVENT_REQUEST, h->method, h->target);
        describe_request(k, h);
    }
    return k;
}
