#include "lib/http_differential.h"

#include "admin/server/web_proxy/app_headers.h"
#include "agent/credential_injection/sign_in.h"
#include "base/os/process.h"
#include "client/proxy/visit.h"

#include <sys/socket.h>
#include <unistd.h>

#define INPUT_MAX (16u << 10) /* fits into a socket's buffer */
#define OUTPUT_MAX (1u << 20)

/* How one parser has framed the first request, or the final response. */
struct framed {
    bool invalid, complete;
    bool excess; /* bytes follow the message */
    unsigned status;
    struct buf body;
};

static struct framed framed_new(void)
{
    struct framed f = {.invalid = false};
    buf_init(&f.body, OUTPUT_MAX);
    return f;
}

/* --- llhttp --- */

#ifdef HAVE_LLHTTP
#include <llhttp.h>

struct reference {
    struct framed framed;
    bool to_head;
    bool value_ended; /* of a chunk extension */
};

/* llhttp leaves these two cases to its caller. */
static int on_llhttp_head(llhttp_t *p)
{
    const struct reference *r = p->data;
    return r->to_head || p->status_code == 304;
}

static int on_llhttp_body(llhttp_t *p, const char *data, size_t len)
{
    buf_add(&((struct reference *)p->data)->framed.body, data, len);
    return 0;
}

static int on_llhttp_complete(llhttp_t *p)
{
    struct reference *r = p->data;
    r->framed.status = p->status_code;
    r->framed.complete = p->type == HTTP_REQUEST || p->status_code >= 200 || p->status_code == 101;
    return r->framed.complete ? HPE_PAUSED : 0;
}

static int on_llhttp_extension_value(llhttp_t *p)
{
    ((struct reference *)p->data)->value_ended = true;
    return 0;
}

/* After the unquoted value of a chunk extension, llhttp 8 loses the semicolon, and so refuses a valid further extension. */
static llhttp_errno_t feed_llhttp(llhttp_t *p, struct blob bytes)
{
    struct reference *r = p->data;
    llhttp_errno_t rc = HPE_OK;
    for (size_t i = 0; i < bytes.len && rc == HPE_OK; i++) {
        const char *byte = (const char *)bytes.data + i;
        r->value_ended = false;
        rc = llhttp_execute(p, byte, 1);
        if (LLHTTP_VERSION_MAJOR < 9 && rc == HPE_OK && r->value_ended && *byte == ';') {
            rc = llhttp_execute(p, byte, 1);
        }
    }
    return rc;
}

static struct framed frame_by_llhttp(struct blob bytes, bool is_request, bool to_head)
{
    static const llhttp_settings_t settings = {
        .on_headers_complete = on_llhttp_head,
        .on_body = on_llhttp_body,
        .on_chunk_extension_value_complete = on_llhttp_extension_value,
        .on_message_complete = on_llhttp_complete};
    struct reference r = {.framed = framed_new(), .to_head = to_head};
    llhttp_t p;
    if (bytes.len == 0) {
        return r.framed;
    }
    llhttp_init(&p, is_request ? HTTP_REQUEST : HTTP_RESPONSE, &settings);
    p.data = &r;
    /* RAP forwards any method, and llhttp knows a fixed list. The method does not affect the framing of a request. */
    const uint8_t *space = is_request ? memchr(bytes.data, ' ', bytes.len) : NULL;
    if (space != NULL && http1_is_token(blob_of(bytes.data, (size_t)(space - bytes.data)))) {
        CHECK(llhttp_execute(&p, "PUT", strlen("PUT")) == HPE_OK);
        bytes = blob_of(space, bytes.len - (size_t)(space - bytes.data));
    }
    const llhttp_errno_t rc = feed_llhttp(&p, bytes);
    r.framed.invalid = rc != HPE_OK && rc != HPE_PAUSED;
    r.framed.excess = rc == HPE_PAUSED &&
                      llhttp_get_error_pos(&p) != (const char *)bytes.data + bytes.len;
    if (r.framed.invalid) {
        fprintf(stderr, "llhttp: %s\n", llhttp_get_error_reason(&p));
    } else if (rc == HPE_OK) {
        (void)llhttp_finish(&p); /* An unfinished message stays incomplete. */
    }
    return r.framed;
}

bool http_differential_is_available(void)
{
    return true;
}
#else
static struct framed frame_by_llhttp(struct blob bytes, bool is_request, bool to_head)
{
    (void)bytes;
    (void)is_request;
    (void)to_head;
    abort();
}

bool http_differential_is_available(void)
{
    return false;
}
#endif

/* --- RAP's parser --- */

static struct framed frame_body(const struct http1_head *h, struct blob in)
{
    struct framed f = framed_new();
    struct http1_body body;
    struct blob content;
    http1_body_begin(h, &body);
    for (size_t at = h->len, taken = 1; taken > 0 && !f.invalid; at += taken) {
        f.invalid = http1_body_take(&body, blob_of(in.data + at, in.len - at), &content, &taken) !=
                    0;
        buf_add(&f.body, content.data, content.len);
    }
    f.status = h->status;
    f.complete = !f.invalid && (body.over || h->framing == HTTP1_TO_END);
    return f;
}

static struct framed frame_request(struct blob in)
{
    struct http1_head h;
    return http1_read_request(in, &h) == 1 ? frame_body(&h, in) : framed_new();
}

/* The status is 0 if there is no valid head. The request asks for no upgrade, so a 101 is invalid. */
static struct framed frame_response(struct blob bytes, const char *method)
{
    struct http1_head h;
    struct buf in;
    int rc;
    buf_init(&in, OUTPUT_MAX);
    buf_add(&in, bytes.data, bytes.len);
    while ((rc = http1_read_answer_tolerant(&in, blob_str(method), &h)) == 1 && h.status < 200 &&
           h.status != 101) {
        sign_in_drop(&in, h.len);
    }
    const struct framed f = rc == 1 && h.status != 101 ? frame_body(&h, buf_blob(&in))
                                                       : framed_new();
    buf_fini(&in);
    return f;
}

/* --- the proxies --- */

/* The request arrives byte by byte, so that as much as possible is forwarded before a refusal. */
static void inject_credential(struct blob request, struct buf *out)
{
    struct sign_in s;
    struct errmsg em = ERRMSG_INIT;
    CHECK(sign_in_begin(&s, blob_str("http"), blob_str("user:secret")));
    int rc = sign_in_step(&s, &em);
    for (size_t i = 0; i < request.len && rc == 0; i++) {
        buf_add(&s.from_client, &request.data[i], 1);
        rc = sign_in_step(&s, &em);
    }
    buf_add(out, s.to_service.data, s.to_service.len);
    sign_in_end(&s);
}

struct proxy_run {
    struct blob response; /* empty: the application does not answer */
    struct tunnel_stream stream;
    bool ended;
};

static void connect_application(void *data, const struct tunnel_stream *s)
{
    ((struct proxy_run *)data)->stream = *s;
}

static void on_proxy_request(void *data, struct visit *v)
{
    if (visit_request(v)->connect) {
        visit_close(v);
    } else {
        visit_pass_by(v, connect_application, data, "application");
    }
}

static void on_proxy_ended(void *data)
{
    ((struct proxy_run *)data)->ended = true;
}

static void put_proxy_head(void *data, const struct web_request *rq, struct buf *out)
{
    (void)data;
    app_put_request(rq, out);
}

static void put_proxy_field(void *data, const struct http1_field *f, struct buf *out)
{
    static const struct http_rewrite rewrite = {
        .public_host = "a.apps.test", .target_host = "localhost", .target_port = 80};
    (void)data;
    app_put_response_field(&rewrite, f, out);
}

static void free_handle(uv_handle_t *h)
{
    free(h);
}

/* All peers are local sockets with room for the whole message, so a few turns of the loop finish all work. */
static void settle(uv_loop_t *loop)
{
    for (int i = 0; i < 4; i++) {
        (void)uv_run(loop, UV_RUN_NOWAIT);
    }
}

static void receive_all(int fd, struct buf *out)
{
    uint8_t part[4096];
    for (ssize_t n; (n = recv(fd, part, sizeof part, MSG_DONTWAIT)) > 0;) {
        buf_add(out, part, (size_t)n);
    }
}

/* Plays the tunnel and the application. Returns the bytes that the application has received. */
static void serve(struct proxy_run *run, uv_loop_t *loop, struct buf *out)
{
    struct blob first;
    int fd;
    run->stream.opened(run->stream.data, &run->stream, &first);
    CHECK(uv_fileno((uv_handle_t *)run->stream.in, &fd) == 0);
    settle(loop);
    receive_all(fd, out);
    CHECK(run->response.len == 0 ||
          write(fd, run->response.data, run->response.len) == (ssize_t)run->response.len);
    uv_close((uv_handle_t *)run->stream.in, free_handle);
    settle(loop);
    run->stream.ended(run->stream.data, 0, "");
    settle(loop);
}

static void reverse_proxy(struct blob request, struct blob response, struct buf *to_application,
                          struct buf *to_client)
{
    static uv_loop_t loop; /* creating one takes longer than a whole comparison */
    struct proxy_run run = {.response = response};
    uv_tcp_t *client = xcalloc(1, sizeof *client);
    int pair[2];
    if (loop.data == NULL) {
        os_ignore_sigpipe();
        CHECK(uv_loop_init(&loop) == 0);
        loop.data = &loop;
    }
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
    CHECK(uv_tcp_init(&loop, client) == 0 && uv_tcp_open(client, pair[0]) == 0);
    CHECK(request.len == 0 || write(pair[1], request.data, request.len) == (ssize_t)request.len);
    struct visit *v = visit_open(&(struct visit_config){.loop = &loop,
                                                        .data = &run,
                                                        .request = on_proxy_request,
                                                        .ended = on_proxy_ended,
                                                        .put_head = put_proxy_head,
                                                        .put_field = put_proxy_field},
                                 (uv_stream_t *)client);
    settle(&loop);
    if (run.stream.opened != NULL) {
        serve(&run, &loop, to_application);
    }
    receive_all(pair[1], to_client);
    if (!run.ended) {
        visit_close(v);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    close(pair[1]);
}

/* --- the comparison --- */

static void print_bytes(const char *title, struct blob bytes)
{
    fprintf(stderr, "%s: ", title);
    for (size_t i = 0; i < bytes.len; i++) {
        fprintf(stderr, bytes.data[i] < ' ' || bytes.data[i] > '~' ? "\\x%02x" : "%c",
                bytes.data[i]);
    }
    fputc('\n', stderr);
}

/* Frees both results. */
static enum http_comparison compare(struct framed own, struct framed reference, struct blob in,
                                    struct blob out)
{
    const bool same = !reference.invalid && !reference.excess &&
                      own.complete == reference.complete &&
                      (!own.complete ||
                       (own.status == reference.status &&
                        blob_equal(buf_blob(&own.body), buf_blob(&reference.body))));
    if (!same) {
        print_bytes("received", in);
        print_bytes("forwarded", out);
    }
    buf_fini(&own.body);
    buf_fini(&reference.body);
    return !same ? HTTP_DIFFERENT : own.complete ? HTTP_SAME : HTTP_NOT_FORWARDED;
}

enum http_comparison http_compare_request(struct blob request)
{
    enum http_comparison result = HTTP_NOT_FORWARDED;
    struct buf forwarded[2], to_client;
    if (request.len > INPUT_MAX) {
        return result;
    }
    buf_init(&forwarded[0], OUTPUT_MAX);
    buf_init(&forwarded[1], OUTPUT_MAX);
    buf_init(&to_client, OUTPUT_MAX);
    inject_credential(request, &forwarded[0]);
    reverse_proxy(request, blob_of(NULL, 0), &forwarded[1], &to_client);
    for (size_t i = 0; i < ARRAY_SIZE(forwarded); i++) {
        const struct blob out = buf_blob(&forwarded[i]);
        if (out.len > 0 && result != HTTP_DIFFERENT) {
            result = compare(frame_request(request), frame_by_llhttp(out, true, false), request,
                             out);
        }
        buf_fini(&forwarded[i]);
    }
    buf_fini(&to_client);
    return result;
}

enum http_comparison http_compare_response(struct blob response, bool to_head, bool to_http10)
{
    enum http_comparison result = HTTP_NOT_FORWARDED;
    const char *method = to_head ? "HEAD" : "GET";
    struct buf to_application, to_client;
    char request[64];
    if (response.len > INPUT_MAX) {
        return result;
    }
    (void)snprintf(request, sizeof request, "%s / HTTP/1.%d\r\nHost: a\r\n\r\n", method,
                   !to_http10);
    buf_init(&to_application, OUTPUT_MAX);
    buf_init(&to_client, OUTPUT_MAX);
    reverse_proxy(blob_str(request), response, &to_application, &to_client);
    struct framed own = frame_response(response, method);
    struct framed reference = frame_by_llhttp(buf_blob(&to_client), false, to_head);
    /* The proxy replaces an invalid head with its own page. An HTTP/1.0 client learns of a broken body from a TCP reset. */
    if (own.status == 0 ? reference.status == 502 : to_http10 && !own.complete) {
        reference.complete = reference.excess = false;
    }
    result = compare(own, reference, response, buf_blob(&to_client));
    buf_fini(&to_application);
    buf_fini(&to_client);
    return result;
}
