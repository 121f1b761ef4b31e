/* An image of the leader's, made into a state off the loop (decision 0012): unpacking and checking hundreds of
 * megabytes takes a second, in which this member would answer nobody.
 *
 *   in_frame -> raft_net_image: a copy -> (pool) unpack, check, new database -> on_prepared:
 *     core_prepared, then the message goes to libraft, which stores it and then asks for the state: there it is
 *
 * One at a time; others that come meanwhile are dropped, as Raft sends again. Meanwhile its sender is not
 * heard at all: each refusal of its entries would have it read the image from its disk once more. What is no state is
 * refused here: once libraft has stored it, this member could not go on, nor start again. Whether it is the state of the
 * others, core_image.c asks them. */
#include "authority/authority_impl.h"
#include "authority/consensus/raft_image.h"
#include "authority/consensus/raft_msg.h"
#include "authority/state/fsm_impl.h"
#include "authority/node_api/serve.h"
#include "base/log.h"

#define SMALL_BYTES (256u << 10) /* packed: a few milliseconds */

struct raft_image_work {
    uv_work_t req;
    struct authority *a; /* NULL: it is gone */
    struct fabric_peer peer;
    struct buf frame, packed;
    const struct db_migration *schema;
    struct fsm_prepared *state;
    int rc;
    struct errmsg em;
};

static void prepare(uv_work_t *req)
{
    struct raft_image_work *w = container_of(req, struct raft_image_work, req);
    uint64_t index = 0;
    uint64_t term = 0;
    struct blob packed = raft_msg_image(buf_blob(&w->frame), &index, &term);
    struct buf image;
    buf_init(&image, IMAGE_MAX_BYTES);
    w->rc = raft_image_unpack(packed, &image);
    if (w->rc == 0) {
        w->rc = fsm_prepare(w->schema, buf_blob(&image), &w->state, &w->em);
    }
    if (w->rc == 0 && !fsm_prepared_fits(w->state, index, term)) {
        w->rc = errmsg_set(&w->em, -ERR_CORRUPT,
                           "the leader's Raft snapshot is rejected: the snapshot is newer than the "
                           "log position that the leader announced");
    }
    buf_fini(&image);
    struct fsm_sum sum; /* kept with the state: core asks for it on the loop */
    w->rc = w->rc == 0 ? fsm_prepared_sum(w->state, &sum) : w->rc;
    if (w->rc == 0) {
        buf_add(&w->packed, packed.data, packed.len);
    }
}

static void on_prepared(uv_work_t *req, int status)
{
    struct raft_image_work *w = container_of(req, struct raft_image_work, req);
    struct authority *a = w->a;
    (void)status;
    if (a != NULL) {
        a->net.preparing = NULL;
    }
    if (a != NULL && !a->closing && w->rc != 0) {
        log_error(LOG_AUTHORITY, "leader's snapshot rejected", "error=%s why=\"%s\"",
                  err_slug(w->rc), w->em.text);
        refused_peer(a, REFUSAL_SERVICE, &w->peer, "raft", w->rc);
    } else if (a != NULL && !a->closing) {
        int rc;
        core_prepared(a->core, &w->packed, w->state);
        w->state = NULL;
        raft_net_received(a, &w->peer, buf_blob(&w->frame), true, &rc);
    }
    fsm_prepared_free(w->state);
    buf_fini(&w->packed);
    buf_fini(&w->frame);
    free(w);
}

bool raft_net_image(struct authority *a, const struct fabric_peer *peer, struct blob frame)
{
    if (a->net.preparing != NULL &&
        uuid_equal(&a->net.preparing->peer.identity.node_id, &peer->identity.node_id)) {
        return true;
    }
    uint64_t index;
    uint64_t term;
    if (raft_msg_image(frame, &index, &term).len == 0) {
        return false;
    }
    if (a->net.preparing != NULL) {
        return true;
    }
    struct raft_image_work *w = xcalloc(1, sizeof *w);
    w->a = a;
    w->peer = *peer;
    w->schema = fsm_schema(a->fsm);
    buf_init(&w->frame, RAFT_FRAME_MAX);
    buf_init(&w->packed, RAFT_FRAME_MAX);
    buf_add(&w->frame, frame.data, frame.len);
    a->net.preparing = w;
    if (frame.len < SMALL_BYTES) {
        prepare(&w->req);
        on_prepared(&w->req, 0);
    } else {
        CHECK(uv_queue_work(a->cfg.loop, &w->req, prepare, on_prepared) == 0);
    }
    return true;
}

void raft_net_image_fini(struct raft_net_fabric *n)
{
    if (n->preparing != NULL) {
        n->preparing->a = NULL;
        n->preparing = NULL;
    }
}

size_t raft_net_voters(void *data, raft_id ret[RAFT_MSG_SERVERS_MAX])
{
    const struct authority *a = data;
    memcpy(ret, a->net.shown, a->net.shown_count * sizeof *ret);
    return a->net.shown_count;
}

struct off_loop {
    uv_work_t req;
    void (*run)(void *arg);
    void (*done)(void *arg);
    void *arg;
};

static void run_off_loop(uv_work_t *req)
{
    struct off_loop *w = container_of(req, struct off_loop, req);
    w->run(w->arg);
}

static void ran_off_loop(uv_work_t *req, int status)
{
    struct off_loop *w = container_of(req, struct off_loop, req);
    (void)status;
    w->done(w->arg);
    free(w);
}

void raft_net_work(void *data, void (*run)(void *arg), void (*done)(void *arg), void *arg)
{
    const struct authority *a = data;
    struct off_loop *w = xcalloc(1, sizeof *w);
    *w = (struct off_loop){.run = run, .done = done, .arg = arg};
    CHECK(uv_queue_work(a->cfg.loop, &w->req, run_off_loop, ran_off_loop) == 0);
}
