#include "admin/cli/relay.h"

#include "admin/cli/client.h"
#include "admin/cli/remote.h"
#include "base/text.h"
#include "client/daemon/ask.h"
#include "client/login/computer.h"
#include "json/json.h"
#include "wire/cmd.h"

#define RELAY_TIMEOUT_MAX_MS 20000

void relay_open(struct cli *c, struct device *device)
{
    remote_close(c);
    c->remote = xcalloc(1, sizeof *c->remote);
    c->remote->relayed = true;
    c->remote->kept = true; /* The user is logged in, and can be asked for a factor. */
    c->remote->at.cluster_id = device->cluster_id;
    c->remote->key = device->key;
    memcpy(c->remote->public_key, device->public_key, sizeof device->public_key);
    device->key = NULL;
}

void relay_close(struct cli *c, struct device *device)
{
    device->key = c->remote->key;
    c->remote->key = NULL;
    remote_close(c);
}

static void encode_call(const struct remote *r, const struct api_request *rq, struct blob json,
                        struct buf *out)
{
    struct remote_signature s;
    uint8_t signature[PKI_SIG_BYTES];
    remote_sign(r, rq->method, rq->path, json, rq->key, &s);
    struct person_call call = {.device_key = blob_of(r->public_key, sizeof r->public_key),
                               .signature = blob_of(signature, sizeof signature),
                               .time_ms = strtoll(s.time, NULL, 10),
                               .http = blob_str(rq->method),
                               .target = blob_str(rq->path),
                               .body = json,
                               .touch = blob_str(s.touch),
                               .totp = blob_str(r->totp)};
    CHECK(hex_decode(s.signature, signature, sizeof signature) == 0);
    CHECK(uuid_parse(s.request_id, &call.request_id) == 0);
    msg_encode(&person_call_desc, &call, out);
}

/* `more` is the authority's own document about the error, which may have a reason. */
static int put_problem(struct buf *doc, int rc, struct blob detail, struct blob more)
{
    char text[384], reason[ERR_REASON_MAX];
    struct mp_writer w;
    struct mp_doc d;
    text_copy(text, sizeof text, detail.len > 0 ? detail : blob_str(err_text(rc)));
    mp_find_str(more, "reason", reason, sizeof reason);
    mp_writer_init(&w, doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "code", err_slug(rc));
    mp_doc_str(&w, &d, "detail", text);
    if (reason[0] != '\0') {
        mp_doc_str(&w, &d, "reason", reason);
    }
    mp_doc_end(&w, &d);
    return rc;
}

/* Leaves out the fields that the API server would have turned into headers. */
static int put_answer(struct buf *doc, struct blob answer)
{
    AUTO_BUF(json, CLIENT_DOC_MAX);
    int rc = json_from_doc(answer, JSON_HIDE, &json);
    if (rc == 0) {
        rc = json_to_doc(buf_blob(&json), doc, NULL);
    }
    return rc;
}

int relay_request(struct cli *c, const struct api_request *rq, struct buf *doc)
{
    struct errmsg em = ERRMSG_INIT;
    struct access_answer answer;
    struct buf json, call, raw;
    buf_clear(doc);
    buf_init(&json, CMD_BODY_MAX);
    buf_init(&call, ACCESS_CALL_MAX);
    buf_init(&raw, RPC_FRAME_MAX);
    int rc = rq->body.len == 0 ? 0 : json_from_doc(rq->body, 0, &json);
    if (rc == 0 && strlen(rq->path) <= PERSON_TARGET_MAX) {
        encode_call(c->remote, rq, buf_blob(&json), &call);
    }
    if (call.len == 0 || call.err != 0) {
        rc = errmsg_set(&em, -ERR_TOO_LARGE, "the request is too large");
    } else {
        /* An idle client node may have stopped during a prompt. ask_node reports a failure to start it. */
        (void)computer_wake(c->data_dir, NULL);
        rc = ask_node(c->data_dir,
                      &(struct access_request){.verb = ACCESS_CALL, .call = buf_blob(&call)},
                      rq->timeout_ms < RELAY_TIMEOUT_MAX_MS ? rq->timeout_ms : RELAY_TIMEOUT_MAX_MS,
                      &raw, &answer, &em);
    }
    if (rc != 0) {
        rc = put_problem(doc, rc, blob_str(em.text), blob_of(NULL, 0));
    } else if (answer.error != 0) {
        rc = put_problem(doc, err_from_wire(answer.error), answer.detail, answer.doc);
    } else {
        rc = put_answer(doc, answer.doc);
    }
    buf_fini(&raw);
    buf_wipe(&call);
    buf_fini(&json);
    return rc;
}
