#include "agent/observer/kubernetes_request.h"

#include "base/text.h"

#define SEGMENTS_MAX 10 /* /apis/GROUP/VERSION/watch/namespaces/NAMESPACE/RESOURCE/NAME/SUBRESOURCE needs 9 */

/* Takes the text up to the separator, and the separator, from the front of `rest`. */
static struct blob take_until(struct blob *rest, char separator)
{
    const struct blob all = *rest;
    const uint8_t *end = all.len == 0 ? NULL : memchr(all.data, separator, all.len);
    const size_t len = end == NULL ? all.len : (size_t)(end - all.data);
    *rest = end == NULL ? blob_str("") : blob_of(end + 1, all.len - len - 1);
    return blob_of(all.data, len);
}

static bool equals(struct blob text, const char *other)
{
    return blob_equal(text, blob_str(other));
}

static bool percent_decode(struct blob text, bool in_query, struct buf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = in_query && text.data[i] == '+' ? ' ' : text.data[i];
        if (c == '%') {
            char digits[3] = "";
            if (text.len - i < sizeof digits) {
                return false;
            }
            memcpy(digits, text.data + i + 1, 2);
            if (hex_decode(digits, &c, 1) != 0) {
                return false;
            }
            i += 2;
        }
        buf_add(out, &c, 1);
    }
    return true;
}

/* --- the query --- */

struct blob kubernetes_query_of(struct blob target)
{
    (void)take_until(&target, '?');
    return target;
}

bool kubernetes_query_next(struct blob *query, const char *name, struct buf *value)
{
    while (query->len > 0) {
        struct blob pair = take_until(query, '&');
        buf_clear(value);
        if (memchr(pair.data, ';', pair.len) == NULL &&
            percent_decode(take_until(&pair, '='), true, value) && equals(buf_blob(value), name)) {
            buf_clear(value);
            if (percent_decode(pair, true, value)) {
                return true;
            }
        }
    }
    return false;
}

/* The server uses the first value, and reads everything but "0" and "false" as true. */
static bool asks_for_tty(struct blob query)
{
    AUTO_BUF(value, HTTP1_HEAD_MAX);
    return kubernetes_query_next(&query, "tty", &value) && !equals(buf_blob(&value), "0") &&
           !http1_is(buf_blob(&value), "false");
}

/* --- the path --- */

struct route {
    struct blob group, resource, subresource; /* the core group is empty */
};

/* Follows RequestInfoFactory of k8s.io/apiserver. `segments` has SEGMENTS_MAX entries, of which the unused ones are empty. */
static struct route find_route(const struct blob *segments)
{
    const bool core = equals(segments[0], "api");
    if (!core && !equals(segments[0], "apis")) {
        return (struct route){.resource = blob_str("")};
    }
    const struct blob *at = segments + (core ? 2 : 3);
    const struct blob verb = *at;
    at += equals(verb, "watch") || equals(verb, "proxy");
    at += equals(at[0], "namespaces") && at[2].len > 0 ? 2 : 0;
    return (struct route){.group = core ? blob_str("") : segments[1],
                          .resource = at[0],
                          .subresource = equals(verb, "proxy") ? verb : at[2]};
}

static bool read_route(struct blob path, struct route *ret)
{
    struct blob segments[SEGMENTS_MAX] = {{0}};
    if (take_until(&path, '/').len > 0) {
        return false;
    }
    for (size_t i = 0; path.len > 0; i++) {
        const struct blob segment = take_until(&path, '/');
        if (equals(segment, ".") || equals(segment, "..") ||
            (segment.len == 0 && !equals(find_route(segments).subresource, "proxy"))) {
            return false;
        }
        if (i < SEGMENTS_MAX) {
            segments[i] = segment;
        }
    }
    *ret = find_route(segments);
    return true;
}

static bool is_core(const struct route *r, const char *resource, const char *subresource)
{
    return r->group.len == 0 && equals(r->resource, resource) &&
           equals(r->subresource, subresource);
}

static bool is_review(const struct route *r)
{
    return equals(r->group, "authorization.k8s.io")
               ? equals(r->resource, "selfsubjectaccessreviews") ||
                     equals(r->resource, "selfsubjectrulesreviews")
               : equals(r->group, "authentication.k8s.io") &&
                     equals(r->resource, "selfsubjectreviews");
}

/* --- upgrades --- */

/* All versions begin each binary message with the number of its channel. The server uses the first version if the client offers
 * none. */
bool kubernetes_protocol_is_readable(struct blob name)
{
    static const char *const names[] = {"",
                                        "channel.k8s.io",
                                        "v2.channel.k8s.io",
                                        "v3.channel.k8s.io",
                                        "v4.channel.k8s.io",
                                        "v5.channel.k8s.io"};
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (equals(name, names[i])) {
            return true;
        }
    }
    return false;
}

static bool offers_only_readable_protocols(const struct http1_head *h)
{
    struct blob rest = h->fields;
    for (struct http1_field f; http1_next_field(&rest, &f);) {
        while (http1_is(f.name, "Sec-WebSocket-Protocol") && f.value.len > 0) {
            if (!kubernetes_protocol_is_readable(http1_trim(take_until(&f.value, ',')))) {
                return false;
            }
        }
    }
    return true;
}

static const char *why_unrecordable(const struct http1_head *h, const struct route *r, bool exec)
{
    if (is_core(r, "nodes", "proxy")) {
        return "the kubelet's own API (nodes/proxy) cannot be recorded";
    }
    if (exec && h->spdy) {
        return "exec and attach over SPDY cannot be recorded. Use kubectl 1.31 or later without "
               "KUBECTL_REMOTE_COMMAND_WEBSOCKETS=false";
    }
    if (exec && h->websocket && !offers_only_readable_protocols(h)) {
        return "this WebSocket subprotocol cannot be recorded. Use v4.channel.k8s.io or "
               "v5.channel.k8s.io";
    }
    return (h->websocket || h->spdy) && !exec && !is_core(r, "pods", "portforward")
               ? "only exec, attach and port-forward may upgrade a connection"
               : NULL;
}

static enum ssh_command_type audit_type_of(const struct http1_head *h, const struct route *r,
                                           bool exec)
{
    const bool upgrades = h->websocket || h->spdy;
    const bool reads = !upgrades && (equals(h->method, "GET") || equals(h->method, "HEAD"));
    if (exec || (is_core(r, "nodes", "proxy") && !reads)) {
        return SSH_COMMAND_KUBERNETES_EXEC;
    }
    if (r->group.len == 0 && equals(r->resource, "secrets")) {
        return SSH_COMMAND_KUBERNETES_SECRET;
    }
    if (reads) {
        return 0;
    }
    return upgrades       ? SSH_COMMAND_KUBERNETES_UPGRADE
           : is_review(r) ? SSH_COMMAND_KUBERNETES_REVIEW
                          : SSH_COMMAND_KUBERNETES_CHANGE;
}

bool kubernetes_request_classify(const struct http1_head *h, struct buf *path,
                                 struct kubernetes_request *ret)
{
    struct blob query = h->target;
    struct route r = {.resource = blob_str("")};
    const bool valid = percent_decode(take_until(&query, '?'), false, path) && path->len > 0 &&
                       read_route(buf_blob(path), &r);
    const bool exec = is_core(&r, "pods", "exec") || is_core(&r, "pods", "attach");
    *ret = (struct kubernetes_request){.unrecordable = why_unrecordable(h, &r, exec),
                                       .audit_type = audit_type_of(h, &r, exec),
                                       .has_resource = r.resource.len > 0,
                                       .proxied = equals(r.subresource, "proxy"),
                                       .terminal = exec && h->websocket,
                                       .spdy_exec = exec && h->spdy,
                                       .tty = exec && asks_for_tty(query)};
    return valid;
}
