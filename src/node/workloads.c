#include "node/workloads.h"

#include "node/node_impl.h"

#include "base/file.h"

#define SAMPLES_MAX (192u << 10)

/* Workloads are paused while the node may not serve, and keep their data. */
static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    (void)mesh;
    if (cfg != NULL && n->workloads.work != NULL) {
        work_configure(n->workloads.work, cfg, !node_may_serve(n));
    }
}

static void on_changed(void *data)
{
    struct node *n = data;
    if (n->agent != NULL) {
        agent_report_soon(n->agent);
    }
    if (n->authority != NULL) {
        authority_report_soon(n->authority);
    }
}

/* --- logs --- */

int workloads_log(void *data, struct blob ask, work_log_cb cb, void *cb_data)
{
    struct node *n = data;
    return n->workloads.work == NULL ? -ERR_CLOSED
                                     : work_ask_log(n->workloads.work, ask, cb, cb_data);
}

static void log_answered(void *data, int rc, struct blob answer)
{
    fabric_answer(data, rc, answer);
}

static void on_log_ask(void *data, struct fabric_request *rq, struct blob ask)
{
    int rc = workloads_log(data, ask, log_answered, rq);
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
    }
}

/* --- the part --- */

/* People's computers run no workloads, and the cluster tells them of none. */
static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    const char *spawner = getenv("RAP_WORKLOAD_SPAWNER");
    const char *given = getenv("RAP_WORKLOAD_DIR");
    char *dir = given != NULL ? xstrdup(given) : path_join(n->member->data_dir, "workloads");
    n->workloads.work = work_open(
        &(struct work_config){.loop = &n->loop,
                              .dir = dir,
                              .spawner = spawner,
                              .node_name = n->member->node_name,
                              .secrets_dir = n->options->secrets_dir,
                              .has_pod_token = n->options->pod_service_account,
                              .data = n,
                              .changed = on_changed,
                              .offer_release = workload_releases_offer});
    free(dir);
    buf_init(&n->workloads.samples, SAMPLES_MAX);
    fabric_serve(n->fabric, &(struct fabric_service){.name = "workload.log",
                                                     .flags = FABRIC_SVC_AUTHORITY,
                                                     .data = n,
                                                     .request = on_log_ask});
    return 0;
}

static void report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    (void)links;
    (void)routes;
    uint32_t count = 0;
    if (n->workloads.work != NULL) {
        buf_clear(&n->workloads.samples);
        work_report(n->workloads.work, &n->workloads.samples, &count);
        hb->workloads = (struct mp_list){.raw = buf_blob(&n->workloads.samples), .count = count};
    }
}

static void document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    uint32_t all = 0, well = 0;
    if (n->workloads.work != NULL) {
        work_counts(n->workloads.work, &all, &well);
    }
    mp_doc_int(w, doc, "workloads", all);
    mp_doc_int(w, doc, "workloads_well", well);
    mp_doc_int(w, doc, "workloads_unconfined",
               n->workloads.work != NULL ? work_count_unconfined(n->workloads.work) : 0);
}

/* Workloads go on running, and the next process finds them. */
static void part_close(struct node *n)
{
    work_close(n->workloads.work);
    n->workloads.work = NULL;
    buf_fini(&n->workloads.samples);
}

const struct part workloads_part = {.open = part_open,
                                    .configure = configure,
                                    .report = report,
                                    .document = document,
                                    .close = part_close};
