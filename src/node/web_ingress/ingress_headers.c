#include "node/web_ingress/ingress_headers.h"

#include "admin/server/scim/protocol.h"
#include "base/text.h"
#include "wire/messages/access_msg.h"

/* Reads the id that follows `mark` in a header value. *ret is unchanged if there is none. */
static void read_id_after(struct blob value, const char *mark, struct uuid *ret)
{
    char text[UUID_TEXT_MAX];
    struct uuid id;
    const uint8_t *at = value.len == 0 ? NULL : memmem(value.data, value.len, mark, strlen(mark));
    if (at == NULL) {
        return;
    }
    const size_t skip = (size_t)(at - value.data) + strlen(mark);
    text_copy(text, sizeof text, blob_of(value.data + skip, value.len - skip));
    if (uuid_parse(text, &id) == 0) {
        *ret = id;
    }
}

void ingress_session_authority(const struct web_request *rq, struct uuid *ret)
{
    static const char *const marks[] = {WEB_PAGE_COOKIE "=", WEB_CALLBACK_COOKIE "="};
    *ret = UUID_NIL;
    for (size_t i = 0; i < ARRAY_SIZE(marks) && uuid_is_nil(ret); i++) {
        struct blob fields = rq->head.fields;
        struct http1_field f;
        while (http1_next_field(&fields, &f)) {
            if (http1_is(f.name, "Cookie")) {
                read_id_after(f.value, marks[i], ret);
            }
        }
    }
}

void ingress_terminal_authority(const struct web_request *rq, struct uuid *ret)
{
    read_id_after(http1_value(&rq->head, "Sec-WebSocket-Protocol"), "rap-at-", ret);
}

static bool is_trusted_by_authorities(struct blob name)
{
    return http1_is(name, "X-Forwarded-For") || http1_is(name, "Forwarded") ||
           http1_is(name, WEB_PAGES_HEADER) || http1_is(name, SCIM_REQUEST_ID_HEADER);
}

struct addr ingress_client_address(const struct web_request *rq, const struct addr *peer,
                                   const struct proxies *proxies)
{
    struct blob fields = rq->head.fields;
    struct http1_field f;
    struct addr client = *peer;
    AUTO_BUF(text, HTTP1_HEAD_MAX);
    while (http1_next_field(&fields, &f)) {
        if (http1_is(f.name, "X-Forwarded-For")) {
            buf_addf(&text, "%s%.*s", text.len == 0 ? "" : ", ", (int)f.value.len,
                     (const char *)f.value.data);
        }
    }
    if (text.len > 0) {
        proxied_for(proxies, buf_cstr(&text), &client);
    }
    return client;
}

void ingress_put_request(const struct web_request *rq, const struct addr *peer,
                         const struct proxies *proxies, const char *apps, struct buf *out)
{
    const struct addr client = ingress_client_address(rq, peer, proxies);
    char address[ADDR_TEXT_MAX];
    AUTO_BUF(text, HTTP1_HEAD_MAX);
    addr_format_ip(&client, address);
    buf_addf(&text, "X-Forwarded-For: %s\r\n", address);
    if (apps[0] != '\0') {
        buf_addf(&text, WEB_PAGES_HEADER ": %s\r\n", apps);
    }
    web_put_head_with(rq, is_trusted_by_authorities, buf_cstr(&text), out);
}

int ingress_scim_status(const struct web_request *rq)
{
    char start[64];
    struct scim_route route;
    text_copy(start, sizeof start, rq->path);
    return scim_route(start, &route) ? scim_outage_status(http1_value(&rq->head, "User-Agent")) : 0;
}

void ingress_add_scim_id(const struct uuid *id, struct buf *out)
{
    char text[UUID_TEXT_MAX];
    uuid_format(id, text);
    out->len -= strlen("\r\n");
    buf_addf(out, SCIM_REQUEST_ID_HEADER ": %s\r\n\r\n", text);
}

void ingress_put_scim_error(int status, const char *detail, struct buf *out)
{
    struct scim_fault fault;
    (void)scim_fail(&fault, status, NULL, detail);
    AUTO_BUF(body, HTTP1_HEAD_MAX);
    scim_error_json(&fault, &body);
    buf_addf(out,
             "HTTP/1.1 %d %s\r\nContent-Type: " SCIM_MEDIA_TYPE "\r\nRetry-After: %d\r\n"
             "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
             status, status == 429 ? "Too Many Requests" : "Service Unavailable",
             SCIM_OUTAGE_RETRY_AFTER_S, body.len, buf_cstr(&body));
}
