#include "client/daemon/local_api.h"

#include "client/daemon/ask.h"
#include "wire/mp.h"

int local_api_call(const char *data_dir, const struct local_request *rq, uint32_t timeout_ms,
                   struct buf *response)
{
    struct errmsg em = ERRMSG_INIT;
    struct access_answer answer;
    struct buf call;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&call, ACCESS_CALL_MAX);
    AUTO_BUF(raw, RPC_FRAME_MAX);
    mp_writer_init(&w, &call);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "method", rq->method);
    mp_doc_str(&w, &d, "target", rq->target);
    mp_doc_str(&w, &d, "body", rq->body);
    mp_doc_str(&w, &d, "key", rq->key);
    mp_doc_end(&w, &d);
    int rc = call.err;
    if (rc == 0) {
        rc = ask_node(data_dir,
                      &(struct access_request){.verb = ACCESS_LOCAL_API, .call = buf_blob(&call)},
                      timeout_ms, &raw, &answer, &em);
    }
    if (rc == 0) {
        buf_add(response, answer.doc.data, answer.doc.len);
        rc = err_from_wire(answer.error);
    }
    buf_wipe(&call);
    return rc;
}
