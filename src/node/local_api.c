#include "node/local_api.h"

#include "admin/server/api.h"
#include "json/json.h"
#include "node/node_impl.h"
#include "wire/messages/access_msg.h"

#define RESPONSE_MAX (RPC_FRAME_MAX / 2) /* of access_answer.doc */

struct local_call {
    struct admin_call call;
    struct api_request request;
    char path[256];
    access_answered cb;
    void *cb_data;
};

/* The methods with which a node reports on itself and its paths. */
static const struct {
    const char *name;
    int (*run)(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em);
} local_methods[] = {
    {"status.show", here_status_show},     {"config.show", here_config_show},
    {"config.verify", here_config_verify}, {"fabric.sessions", here_fabric_sessions},
    {"node.ping", here_node_ping},         {"route.list", here_route_list},
    {"route.explain", here_route_explain}, {"route.open", here_route_open},
    {"route.close", here_route_close},
};

/* Frees the call. */
static void send_response(struct local_call *c, int rc, struct blob json)
{
    AUTO_BUF(out, RPC_FRAME_MAX);
    msg_encode(&access_answer_desc, &(struct access_answer){.error = (uint64_t)-rc, .doc = json},
               &out);
    c->cb(c->cb_data, out.err, buf_blob(&out));
    api_request_fini(&c->request);
    free(c);
}

static void send_problem(struct local_call *c, int rc, struct api_problem problem)
{
    AUTO_BUF(json, RESPONSE_MAX);
    problem.path = c->path;
    problem.request_id = c->request.request_id;
    api_problem(&problem, &json);
    send_response(c, rc, buf_blob(&json));
}

static void send_error(struct local_call *c, int rc, const char *detail, struct blob doc)
{
    send_problem(c, rc,
                 (struct api_problem){
                     .status = err_http(rc), .code = err_slug(rc), .detail = detail, .doc = doc});
}

void local_api_answer(struct admin_call *call, int rc, struct blob doc)
{
    struct local_call *c = container_of(call, struct local_call, call);
    AUTO_BUF(json, RESPONSE_MAX);
    if (rc != 0) {
        send_error(c, rc, NULL, doc);
    } else if (json_from_doc(doc, JSON_HIDE, &json) != 0 || json.err != 0) {
        send_error(c, -ERR_TOO_LARGE, "the response is too large", blob_of(NULL, 0));
    } else {
        send_response(c, 0, buf_blob(&json));
    }
}

static int run_method(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    if (n->stopping) {
        return errmsg_set(em, -ERR_CANCELED, "the node is stopping");
    }
    for (size_t i = 0; i < ARRAY_SIZE(local_methods); i++) {
        if (strcmp(local_methods[i].name, c->method) == 0) {
            return local_methods[i].run(n, c, w, em);
        }
    }
    return errmsg_set(em, -ERR_NOT_AUTHORITY,
                      "this node is not an authority: run this command on an authority (`rap "
                      "config show` lists them)");
}

static void dispatch_call(struct node *n, struct local_call *c)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    c->call.args = buf_blob(&c->request.args);
    c->call.timeout_ms = c->request.timeout_ms;
    (void)snprintf(c->call.method, sizeof c->call.method, "%s", c->request.method->name);
    AUTO_BUF(doc, RESPONSE_MAX);
    mp_writer_init(&w, &doc);
    int rc = run_method(n, &c->call, &w, &em);
    rc = rc == 0 ? doc.err : rc;
    if (rc == 0) {
        local_api_answer(&c->call, 0, buf_blob(&doc));
    } else if (rc != HERE_LATER) {
        send_error(c, rc, em.text[0] == '\0' ? NULL : em.text, blob_of(NULL, 0));
    }
}

void local_api_request(void *data, struct blob call, access_answered cb, void *cb_data)
{
    char method[16], key[2 * UUID_TEXT_MAX], target[ACCESS_CALL_MAX], body[ACCESS_CALL_MAX];
    struct api_fault fault;
    struct local_call *c = xcalloc(1, sizeof *c);
    c->cb = cb;
    c->cb_data = cb_data;
    mp_find_str(call, "method", method, sizeof method);
    mp_find_str(call, "target", target, sizeof target);
    mp_find_str(call, "body", body, sizeof body);
    mp_find_str(call, "key", key, sizeof key);
    (void)snprintf(c->path, sizeof c->path, "%.*s", (int)strcspn(target, "?"), target);
    const int rc = api_parse(&(struct api_input){.method = method,
                                                 .target = target,
                                                 .content_type = "application/json",
                                                 .idempotency_key = key[0] == '\0' ? NULL : key,
                                                 .body = blob_str(body)},
                             &c->request, &fault);
    if (rc == 0) {
        dispatch_call(data, c);
    } else {
        send_problem(c, rc,
                     (struct api_problem){.status = fault.status,
                                          .code = fault.code,
                                          .detail = fault.em.text,
                                          .pointer = fault.pointer});
    }
}
