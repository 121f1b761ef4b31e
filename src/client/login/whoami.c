#include "client/login/whoami.h"

#include "client/daemon/ask.h"
#include "client/login/computer.h"

#define ASK_MS 3000 /* who waits for it may as well have the old answer */

struct question {
    uv_work_t work;
    const char *data_dir;
    struct buf ask, raw;
    uint8_t signature[PKI_SIG_BYTES];
    struct access_request rq;
    struct access_answer answer;
    int rc;
    whoami_told cb;
    void *data;
};

static void put(uv_work_t *work)
{
    struct question *q = container_of(work, struct question, work);
    struct errmsg em = ERRMSG_INIT;
    q->rc = ask_node(q->data_dir, &q->rq, ASK_MS, &q->raw, &q->answer, &em);
}

static void on_answer(uv_work_t *work, int status)
{
    struct question *q = container_of(work, struct question, work);
    int rc = status != 0 ? -ERR_CANCELED : q->rc != 0 ? q->rc : err_from_wire(q->answer.error);
    q->cb(q->data, rc, rc == 0 ? q->answer.doc : blob_of(NULL, 0));
    buf_fini(&q->ask);
    buf_fini(&q->raw);
    free(q);
}

void whoami_ask(uv_loop_t *loop, const struct whoami *who, whoami_told cb, void *data)
{
    struct question *q = xcalloc(1, sizeof *q);
    (void)computer_wake(who->data_dir, NULL);
    *q = (struct question){
        .data_dir = who->data_dir, .rq = {.verb = ACCESS_WHOAMI}, .cb = cb, .data = data};
    buf_init(&q->ask, ACCESS_ASK_MAX);
    buf_init(&q->raw, RPC_FRAME_MAX);
    device_sign_whoami(who->device, &who->node_id, &q->ask, q->signature, &q->rq);
    CHECK(uv_queue_work(loop, &q->work, put, on_answer) == 0);
}
