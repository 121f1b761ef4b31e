/* The parts of the host that would need threads, processes or time: secrets, the handover at a restart and the disk. */
#include "fuzz/duct/scene.h"

#include "agent/access/keep.h"
#include "agent/recording/store.h"
#include "base/file.h"
#include "base/net/place.h"
#include "wire/messages/recording_gap.h"

#include <unistd.h>

#define WIREGUARD_KEY "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="

WRAPPED(secret_ask);
WRAPPED(secret_ca);
WRAPPED(secret_confirms_role);
WRAPPED(secret_cancel);
WRAPPED(keep_leave);
WRAPPED(keep_take);
WRAPPED(uv_queue_work);
WRAPPED(recordings_check_space);
WRAPPED(fsync);
WRAPPED(place_own_addresses);

/* --- secrets --- */

struct secret_ask {
    secret_cb cb;
    void *data;
};

static void deliver_secret(void *data, int rc, struct blob secret)
{
    struct secret_ask *a = data;
    a->cb(a->data, rc, secret, &ERRMSG_INIT);
    free(a);
}

struct secret_ask *__wrap_secret_ask(uv_loop_t *loop, const struct secret_source *from,
                                     const struct secret_question *q, secret_cb cb, void *data)
{
    static const char keys[] = "[Interface]\nPrivateKey = " WIREGUARD_KEY "\n" WIREGUARD_KEY;
    const bool is_peer = blob_equal(q->protocol, blob_str("wireguard"));
    struct secret_ask *a = xmalloc(sizeof *a);
    (void)loop;
    (void)from;
    *a = (struct secret_ask){.cb = cb, .data = data};
    scene_answer_later(deliver_secret, a, blob_str(is_peer ? keys : "app:pencil"));
    return a;
}

struct blob __wrap_secret_ca(const struct secret_ask *a)
{
    (void)a;
    return blob_str("");
}

bool __wrap_secret_confirms_role(const struct secret_ask *a)
{
    (void)a;
    return false;
}

void __wrap_secret_cancel(struct secret_ask *a)
{
    (void)a; /* The answer is already queued. */
}

/* --- the process that holds connections during a restart --- */

static struct {
    struct buf text;
    int fds[KEEP_FDS_MAX];
    size_t count;
} handover = {.text.max = SIZE_MAX};

int __wrap_keep_leave(const char *path, struct blob text, const int *fds, size_t count,
                      struct errmsg *em)
{
    (void)path;
    if ((scene.settings & SETTING_DISK_FULL) != 0) {
        return errmsg_set(em, -ERR_IO, "the disk is full");
    }
    buf_add(&handover.text, text.data, text.len);
    for (size_t i = 0; i < count; i++) {
        handover.fds[handover.count++] = dup(fds[i]);
    }
    return 0;
}

int __wrap_keep_take(const char *path, struct buf *ret_text, int *ret_fds, size_t *ret_count)
{
    (void)path;
    if (handover.text.len == 0) {
        return -ERR_NOT_FOUND;
    }
    buf_add(ret_text, handover.text.data, handover.text.len);
    memcpy(ret_fds, handover.fds, handover.count * sizeof *ret_fds);
    *ret_count = handover.count;
    handover.count = 0;
    mock_handover_reset();
    return 0;
}

void mock_handover_reset(void)
{
    while (handover.count > 0) {
        CHECK(close(handover.fds[--handover.count]) == 0);
    }
    buf_fini(&handover.text);
}

/* --- the system --- */

static void run_queued_work(void *data, int rc, struct blob answer)
{
    uv_work_t *rq = data;
    (void)answer;
    rq->work_cb(rq);
    rq->after_work_cb(rq, rc);
}

int __wrap_uv_queue_work(uv_loop_t *loop, uv_work_t *req, uv_work_cb work_cb,
                         uv_after_work_cb after_work_cb)
{
    req->loop = loop;
    req->work_cb = work_cb;
    req->after_work_cb = after_work_cb;
    scene_answer_later(run_queued_work, req, blob_str(""));
    return 0;
}

uint64_t __wrap_recordings_check_space(const char *dir, uint64_t used_bytes, uint64_t more_bytes,
                                       const struct recording_limits *limits)
{
    CHECK(file_mkdirs(dir, NULL) == 0);
    (void)used_bytes;
    (void)more_bytes;
    (void)limits;
    return (scene.settings & SETTING_DISK_FULL) != 0 ? RECORDING_GAP_DISK_FULL : 0;
}

int __wrap_fsync(int fd)
{
    (void)fd;
    return 0;
}

size_t __wrap_place_own_addresses(struct addr ret[OWN_ADDRESSES_MAX])
{
    (void)ret;
    return 0;
}
