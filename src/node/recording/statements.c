/* An authority reads the statements of the recordings that it stores, on the thread pool.
 *
 * Each user has a queue of requests and a few pagers. The queues take turns, one request at a time, so a user who sends many requests
 * delays only that user's own. */
#include "node/node_impl.h"

#include "agent/recording/statement_pager.h"
#include "base/clock.h"
#include "base/text.h"

#define THREADS_MAX 2 /* the pool has four, and also resolves names */
#define QUEUED_MAX 8  /* of one user */
#define PAGERS_MAX 4  /* of one user */
#define PAGER_IDLE_MS 120000

struct statements_job {
    uv_work_t work;
    STAILQ_ENTRY(statements_job) link;
    struct node *n;
    struct viewer *viewer;
    char *dir;
    struct buf encoded, doc;
    struct statements_ask ask; /* points into `encoded` */
    struct statement_pager *pager;
    statements_cb cb;
    void *cb_data;
    struct errmsg em;
    int rc;
};

struct viewer {
    TAILQ_ENTRY(viewer) link;
    char *actor_id;
    STAILQ_HEAD(, statements_job) jobs; /* the first one may be running */
    size_t jobs_count;
    bool running;
    struct {
        struct statement_pager *pager; /* NULL: the slot is free */
        uint64_t used_ms;
    } idle[PAGERS_MAX];
};

static struct statement_pager *take_nearest_pager(struct viewer *v,
                                                  const struct statements_ask *ask)
{
    struct statement_pager **nearest = NULL;
    int64_t least = INT64_MAX;
    for (size_t i = 0; i < PAGERS_MAX; i++) {
        const int64_t distance = v->idle[i].pager == NULL
                                     ? -1
                                     : statement_pager_distance(v->idle[i].pager, ask);
        if (distance >= 0 && distance < least) {
            least = distance;
            nearest = &v->idle[i].pager;
        }
    }
    if (nearest == NULL) {
        return statement_pager_new();
    }
    struct statement_pager *pager = *nearest;
    *nearest = NULL;
    return pager;
}

static void keep_pager(struct viewer *v, struct statement_pager *pager)
{
    size_t slot = 0;
    for (size_t i = 1; i < PAGERS_MAX && v->idle[slot].pager != NULL; i++) {
        slot = v->idle[i].pager == NULL || v->idle[i].used_ms < v->idle[slot].used_ms ? i : slot;
    }
    statement_pager_free(v->idle[slot].pager);
    v->idle[slot].pager = pager;
    v->idle[slot].used_ms = clock_mono_ms();
}

static void statements_job_free(struct statements_job *job)
{
    buf_fini(&job->encoded);
    buf_fini(&job->doc);
    free(job->dir);
    free(job);
}

static void read_statements(uv_work_t *work)
{
    struct statements_job *job = container_of(work, struct statements_job, work);
    bool done = true;
    job->rc = job->ask.text ? statement_text_read(job->dir, &job->ask, &job->doc, &job->em)
                            : statement_pager_read(job->pager, job->dir, &job->ask, &job->doc,
                                                   &done, &job->em);
    if (job->rc != 0 || done) {
        statement_pager_free(job->pager);
        job->pager = NULL;
    }
}

static void start_jobs(struct node *n);

static void on_statements_read(uv_work_t *work, int status)
{
    struct statements_job *job = container_of(work, struct statements_job, work);
    struct node *n = job->n;
    struct viewer *v = job->viewer;
    (void)status; /* nothing cancels the work */
    if (v == NULL) {
        statement_pager_free(job->pager);
        statements_job_free(job);
        node_let_go(n);
        return;
    }
    if (job->pager != NULL) {
        keep_pager(v, job->pager);
    }
    STAILQ_REMOVE_HEAD(&v->jobs, link);
    v->jobs_count--;
    v->running = false;
    n->recordings.viewers_running--;
    TAILQ_REMOVE(&n->recordings.viewers, v, link);
    TAILQ_INSERT_TAIL(&n->recordings.viewers, v, link);
    start_jobs(n);
    if (job->rc != 0) {
        buf_fini(&job->doc);
        (void)mp_detail(job->em.text, &job->doc); /* it returns the bytes of the buffer */
    }
    job->cb(job->cb_data, job->rc, buf_blob(&job->doc));
    statements_job_free(job);
}

static void start_jobs(struct node *n)
{
    struct viewer *v;
    TAILQ_FOREACH(v, &n->recordings.viewers, link)
    {
        struct statements_job *job = STAILQ_FIRST(&v->jobs);
        if (job != NULL && !v->running && n->recordings.viewers_running < THREADS_MAX) {
            v->running = true;
            n->recordings.viewers_running++;
            job->pager = job->ask.text ? NULL : take_nearest_pager(v, &job->ask);
            CHECK(uv_queue_work(&n->loop, &job->work, read_statements, on_statements_read) == 0);
        }
    }
}

static struct viewer *find_viewer(struct node *n, struct blob actor_id)
{
    struct viewer *v;
    TAILQ_FOREACH(v, &n->recordings.viewers, link)
    {
        if (blob_equal(blob_str(v->actor_id), actor_id)) {
            return v;
        }
    }
    v = xcalloc(1, sizeof *v);
    v->actor_id = xmalloc(actor_id.len + 1);
    text_copy(v->actor_id, actor_id.len + 1, actor_id);
    STAILQ_INIT(&v->jobs);
    TAILQ_INSERT_TAIL(&n->recordings.viewers, v, link);
    return v;
}

int statements_request(void *data, struct blob ask, statements_cb cb, void *cb_data)
{
    struct node *n = data;
    if (n->recordings.closed || n->recordings.dir == NULL) {
        return -ERR_CLOSED;
    }
    struct statements_job *job = xmalloc(sizeof *job);
    *job = (struct statements_job){
        .n = n, .dir = xstrdup(n->recordings.dir), .cb = cb, .cb_data = cb_data, .em = ERRMSG_INIT};
    buf_init(&job->doc, RPC_FRAME_MAX);
    buf_init(&job->encoded, RPC_FRAME_MAX);
    buf_add(&job->encoded, ask.data, ask.len);
    int rc = msg_decode(&statements_ask_desc, MSG_LENIENT, buf_blob(&job->encoded), &job->ask);
    if (rc == 0) {
        job->viewer = find_viewer(n, job->ask.actor_id);
        rc = job->viewer->jobs_count == QUEUED_MAX ? -ERR_BUSY : 0;
    }
    if (rc != 0) {
        statements_job_free(job);
        return rc;
    }
    STAILQ_INSERT_TAIL(&job->viewer->jobs, job, link);
    job->viewer->jobs_count++;
    start_jobs(n);
    return 0;
}

static void free_idle_pagers(struct node *n, uint64_t idle_ms)
{
    struct viewer *next;
    for (struct viewer *v = TAILQ_FIRST(&n->recordings.viewers); v != NULL; v = next) {
        bool is_needed = !STAILQ_EMPTY(&v->jobs);
        next = TAILQ_NEXT(v, link);
        for (size_t i = 0; i < PAGERS_MAX; i++) {
            if (clock_mono_ms() - v->idle[i].used_ms >= idle_ms) {
                statement_pager_free(v->idle[i].pager);
                v->idle[i].pager = NULL;
            }
            is_needed = is_needed || v->idle[i].pager != NULL;
        }
        if (!is_needed) {
            TAILQ_REMOVE(&n->recordings.viewers, v, link);
            free(v->actor_id);
            free(v);
        }
    }
}

void statements_tick(struct node *n)
{
    free_idle_pagers(n, PAGER_IDLE_MS);
}

void statements_drop_pagers(struct node *n)
{
    free_idle_pagers(n, 0);
}

void statements_close(struct node *n)
{
    struct viewer *v;
    TAILQ_FOREACH(v, &n->recordings.viewers, link)
    {
        for (struct statements_job *job; (job = STAILQ_FIRST(&v->jobs)) != NULL;) {
            STAILQ_REMOVE_HEAD(&v->jobs, link);
            job->cb(job->cb_data, -ERR_CANCELED, blob_of(NULL, 0));
            if (v->running) {
                v->running = false;
                job->viewer = NULL; /* its callback frees it */
                node_hold(n);
            } else {
                statements_job_free(job);
            }
        }
    }
    free_idle_pagers(n, 0);
}
