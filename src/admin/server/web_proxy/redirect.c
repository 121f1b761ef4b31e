#include "admin/server/web_proxy/redirect.h"

#include "admin/server/web_proxy/query_string.h"
#include "admin/server/api.h"
#include "wire/messages/access_msg.h"

#define AT_ESCAPED_MAX (API_TARGET_MAX - 512) /* in an address of the console */

void redirect_put_to_console(const struct console_redirect *r, struct buf *out)
{
    char node[UUID_TEXT_MAX], session[UUID_TEXT_MAX];
    uuid_format(&r->node_id, node);
    uuid_format(&r->session_id, session);
    /* Without a # of its own, so that the browser keeps that of the page. */
    buf_addf(out, "HTTP/1.1 303 See Other\r\nLocation: %s?open=", r->console);
    query_put_escaped(out, blob_str(r->resource));
    buf_addf(out, "&node=%s&session=%s%s&at=", node, session, r->confirms ? "&confirm=1" : "");
    const size_t before = out->len;
    query_put_escaped(out, blob_str(r->path));
    if (out->len - before > AT_ESCAPED_MAX) {
        out->len = before;
        query_put_escaped(out, blob_str(LONG_LINK_TARGET));
    }
    buf_addf(out,
             "\r\nSet-Cookie: " WEB_PAGE_COOKIE "=%s.%s; Path=/; Secure; HttpOnly; SameSite=Lax\r\n"
             "Set-Cookie: " WEB_CALLBACK_COOKIE
             "=%s.%s; Path=/; Secure; HttpOnly; SameSite=None\r\n"
             "Cache-Control: no-store\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
             node, r->secret, node, r->secret);
}

const char *redirect_same_host_prefix(const char *path)
{
    return path[1] == '/' || path[1] == '\\' ? "/." : "";
}
