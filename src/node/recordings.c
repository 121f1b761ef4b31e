/* Recordings of terminals that this node served (admin/server/terminal/recorder.h): for the leader, which has noted who watches; old ones go. */
#include "node/node_impl.h"

#include "admin/server/terminal/recorder.h"
#include "base/clock.h"
#include "base/file.h"
#include "wire/messages/recording_msg.h"

#define LOOK_MS 3600000

int recordings_read(void *data, struct blob ask, struct buf *answer)
{
    const struct node *n = data;
    struct recording_ask q;
    struct buf lines;
    struct recording_part part = {.more = false};
    char *dir = path_join(n->member->data_dir, RECORDINGS);
    buf_init(&lines, RECORDING_PART_MAX);
    int rc = msg_decode(&recording_ask_desc, MSG_LENIENT, ask, &q);
    rc = rc != 0 ? rc : recording_read(dir, &q.recording_id, q.from, &lines, &part.more);
    if (rc == 0) {
        part.lines = buf_blob(&lines);
        msg_encode(&recording_part_desc, &part, answer);
    }
    buf_fini(&lines);
    free(dir);
    return rc;
}

static void on_ask(void *data, struct fabric_request *rq, struct blob ask)
{
    struct buf answer;
    buf_init(&answer, RPC_FRAME_MAX);
    int rc = recordings_read(data, ask, &answer);
    fabric_answer(rq, rc, buf_blob(&answer));
    buf_fini(&answer);
}

static void on_timer(uv_timer_t *t)
{
    const struct node *n = t->data;
    char *dir = path_join(n->member->data_dir, RECORDINGS);
    (void)recordings_prune(dir, clock_wall_ms());
    free(dir);
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    CHECK(uv_timer_init(&n->loop, &n->recordings_timer) == 0);
    n->recordings_timer.data = n;
    CHECK(uv_timer_start(&n->recordings_timer, on_timer, 0, LOOK_MS) == 0);
    fabric_serve(n->fabric, &(struct fabric_service){.name = "recording.read",
                                                     .flags = FABRIC_SVC_AUTHORITY,
                                                     .data = n,
                                                     .request = on_ask});
    return 0;
}

static void part_close(struct node *n)
{
    uv_close((uv_handle_t *)&n->recordings_timer, NULL);
}

const struct part recordings_part = {.open = part_open, .close = part_close};
