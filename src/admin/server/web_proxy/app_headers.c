#include "admin/server/web_proxy/app_headers.h"

#include "base/text.h"
#include "wire/http/proxied.h"
#include "wire/messages/access_msg.h"

#include <strings.h>

bool app_next_cookie(struct blob *fields, struct blob *line, struct blob *ret)
{
    struct http1_field f;
    while (line->len == 0) {
        if (!http1_next_field(fields, &f)) {
            return false;
        }
        *line = http1_is(f.name, "Cookie") ? f.value : blob_of(NULL, 0);
    }
    const uint8_t *end = memchr(line->data, ';', line->len);
    size_t len = end == NULL ? line->len : (size_t)(end - line->data);
    *ret = blob_of(line->data, len);
    *line = end == NULL ? blob_of(NULL, 0) : blob_of(end + 1, line->len - len - 1);
    while (ret->len > 0 && ret->data[0] == ' ') {
        *ret = blob_of(ret->data + 1, ret->len - 1);
    }
    return true;
}

bool app_cookie_is_named(struct blob cookie, const char *name)
{
    const size_t len = strlen(name);
    return cookie.len > len && memcmp(cookie.data, name, len) == 0 && cookie.data[len] == '=';
}

static bool is_rap_cookie(struct blob cookie)
{
    const size_t len = strlen(WEB_PAGE_COOKIE);
    return cookie.len >= len && memcmp(cookie.data, WEB_PAGE_COOKIE, len) == 0;
}

/* Applications share a site, so cookies do not show which of them caused a request. A form on a page that sends no referrer has the
 * Origin "null". Sec-Fetch-Site then decides, which a script cannot set either. */
bool app_request_is_cross_origin(const struct web_request *rq)
{
    static const char https[] = "https://";
    struct blob origin = http1_value(&rq->head, "Origin");
    struct blob host = http1_value(&rq->head, "Host");
    bool reads = blob_equal(rq->head.method, blob_str("GET")) ||
                 blob_equal(rq->head.method, blob_str("HEAD"));
    return origin.len > 0 && (!reads || rq->head.websocket) &&
           !http1_is(http1_value(&rq->head, "Sec-Fetch-Site"), "same-origin") &&
           (origin.len != host.len + sizeof https - 1 ||
            memcmp(origin.data, https, sizeof https - 1) != 0 ||
            strncasecmp((const char *)origin.data + sizeof https - 1, (const char *)host.data,
                        host.len) != 0);
}

bool app_request_is_form_post(const struct web_request *rq)
{
    const struct blob destination = http1_value(&rq->head, "Sec-Fetch-Dest");
    return blob_equal(rq->head.method, blob_str("POST")) && !rq->head.websocket &&
           (destination.len == 0 || http1_is(destination, "document"));
}

/* Applications trust forwarding headers, so the browser's own are removed. */
static bool is_replaced(struct blob name)
{
    static const char *const names[] = {"Cookie", "Forwarded", "X-Real-IP", WEB_PAGES_HEADER};
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (name.len == strlen(names[i]) && http1_name_starts_with(name, names[i])) {
            return true;
        }
    }
    return http1_name_starts_with(name, "X-Forwarded-");
}

static bool read_client(const struct web_request *rq, char ret[ADDR_TEXT_MAX])
{
    char text[ADDR_TEXT_MAX];
    struct addr client;
    text_copy(text, sizeof text, http1_value(&rq->head, "X-Forwarded-For"));
    if (!proxied_address(text, strlen(text), &client)) {
        return false;
    }
    addr_format_ip(&client, ret);
    return true;
}

static void put_forwarding_headers(const struct web_request *rq, struct buf *out)
{
    char client[ADDR_TEXT_MAX], host[WEB_PUBLIC_HOST_MAX + 1];
    text_copy(host, sizeof host, http1_value(&rq->head, "Host"));
    buf_addf(out, "X-Forwarded-Proto: https\r\nX-Forwarded-Host: %s\r\nX-Forwarded-Port: %u\r\n",
             host, strchr(host, ':') == NULL ? 443U : rq->port);
    if (!read_client(rq, client)) {
        buf_addf(out, "Forwarded: host=\"%s\";proto=https\r\n", host);
        return;
    }
    const bool ipv6 = strchr(client, ':') != NULL;
    buf_addf(out, "X-Forwarded-For: %s\r\nX-Real-IP: %s\r\n", client, client);
    buf_addf(out, "Forwarded: for=%s%s%s;host=\"%s\";proto=https\r\n", ipv6 ? "\"[" : "", client,
             ipv6 ? "]\"" : "", host);
}

void app_put_request(const struct web_request *rq, struct buf *out)
{
    struct blob fields = rq->head.fields, line = blob_of(NULL, 0), cookie;
    struct buf added;
    const char *separator = "Cookie: ";
    buf_init(&added, (size_t)2 * HTTP1_HEAD_MAX);
    put_forwarding_headers(rq, &added);
    while (app_next_cookie(&fields, &line, &cookie)) {
        if (!is_rap_cookie(cookie) && cookie.len > 0) {
            buf_add_str(&added, separator);
            buf_add(&added, cookie.data, cookie.len);
            separator = "; ";
        }
    }
    if (separator[0] == ';') {
        buf_add_str(&added, "\r\n");
    }
    web_put_head_with(rq, is_replaced, buf_cstr(&added), out);
    buf_wipe(&added);
}

void app_put_response_field(const struct http_rewrite *rewrite, const struct http1_field *f,
                            struct buf *out)
{
    if (!http1_is(f->name, "Set-Cookie") || !is_rap_cookie(f->value)) {
        http_rewrite_field(rewrite, f, out);
    }
}
