/* The node component for session recordings (node/recording/recordings.h). */
#include "node/node_impl.h"

#include "base/file.h"
#include "base/log.h"
#include "base/text.h"

#include <dirent.h>

#define SCAN_MS 1000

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

static void on_statements(void *data, int rc, struct blob answer)
{
    fabric_answer(data, rc, answer);
}

static void on_statements_ask(void *data, struct fabric_request *rq, struct blob ask)
{
    const int rc = statements_request(data, ask, on_statements, rq);
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
    }
}

static void on_upload(void *data, struct fabric_request *rq, struct blob body)
{
    struct node *n = data;
    const struct pki_identity *sender = &fabric_request_peer(rq)->identity;
    struct recording_upload upload;
    struct recording_receipt receipt;
    struct buf answer;
    buf_init(&answer, 256);
    int rc = msg_decode(&recording_upload_desc, MSG_LENIENT, body, &upload);
    if (rc == 0 &&
        (n->stopping || n->authority == NULL || !authority_lists(n->authority, sender))) {
        rc = -ERR_NO_SERVICE;
    }
    if (rc == 0) {
        rc = storage_receive(n, &sender->node_id, &upload, &receipt);
    }
    if (rc == 0) {
        msg_encode(&recording_receipt_desc, &receipt, &answer);
    }
    fabric_answer(rq, rc, buf_blob(&answer));
    buf_fini(&answer);
}

/* --- unfinished recordings --- */

static void scan_spool(struct node *n)
{
    const struct dirent *e;
    DIR *d = opendir(n->recordings.spool);
    while (d != NULL && (e = readdir(d)) != NULL) {
        char text[UUID_TEXT_MAX];
        struct uuid id;
        text_copy(text, sizeof text, blob_str(e->d_name));
        if (uuid_parse(text, &id) != 0) {
            continue;
        }
        const char *suffix = e->d_name + strlen(text);
        char *path = path_join(n->recordings.spool, e->d_name);
        if (strcmp(suffix, RECORDING_STATE_UPLOAD) == 0) {
            upload_continue(n, &id, path);
        } else if (strcmp(suffix, RECORDING_STATE_LOCAL) == 0) {
            storage_follow_local(n, &id, path);
        }
        free(path);
    }
    if (d != NULL) {
        closedir(d);
    }
}

static void on_timer(uv_timer_t *t)
{
    struct node *n = t->data;
    inventory_tick(n);
    erasures_tick(n);
    recording_shares_tick(n);
    storage_tick(n);
    statements_tick(n);
    scan_spool(n);
    uploads_forget_removed(n);
    uploads_note_refusals(n);
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    struct recordings *all = &n->recordings;
    struct errmsg em = ERRMSG_INIT;
    (void)mesh;
    if (cfg == NULL) {
        return;
    }
    const struct recording_limits limits = recording_limits_of(&cfg->body);
    if (memcmp(&limits, &all->limits, sizeof limits) != 0) {
        inventory_hurry(n);
    }
    all->limits = limits;
    recording_shares_set_limits(n);
    if (config_lists_authority(cfg, &n->member->node_id) &&
        recording_limits_save(n->member->data_dir, &limits, &em) != 0) {
        log_warn(LOG_AGENT, "cannot apply the recording limits to browser sessions", "why=\"%s\"",
                 em.text);
    }
}

static void put_metrics(struct node *n, struct prom *p)
{
    prom_gauge(
        p, "rap_recording_uploads_pending",
        "Session recordings on this node that are open or not yet confirmed by an authority.",
        uploads_count(n));
    recording_shares_put_metrics(n, p);
    if (n->authority != NULL) {
        prom_gauge(p, "rap_recording_storage_bytes",
                   "Size of the session recordings on this authority.", n->recordings.used_bytes);
        prom_gauge(p, "rap_recording_storage_limit_bytes",
                   "Size at which this authority stores no more session recordings.",
                   n->recordings.limits.storage_bytes);
    }
}

static void report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    const struct recordings *all = &n->recordings;
    (void)links;
    (void)routes;
    /* The limit applies to each directory. */
    const uint64_t stored = n->authority != NULL ? all->used_bytes : 0;
    const uint64_t used = stored > all->spool_bytes ? stored : all->spool_bytes;
    if (all->limits.storage_bytes > 0) {
        hb->recording_storage_percent = used * 100 / all->limits.storage_bytes;
    }
    const enum recording_pool fuller = used == stored ? RECORDING_POOL_STORAGE
                                                      : RECORDING_POOL_SPOOL;
    hb->recording_top_login = blob_str(recording_shares_top_login(&all->ledgers[fuller]));
    recording_shares_report(n, hb);
    hb->recordings_held = all->held_count;
}

static int part_open(struct node *n, struct errmsg *em)
{
    struct recordings *all = &n->recordings;
    (void)em;
    /* The ledger of the spool already has the sessions that the previous process handed over. */
    all->limits = recording_limits_of(NULL);
    all->dir = path_join(n->member->data_dir, RECORDINGS);
    all->spool = path_join(n->member->data_dir, RECORDING_SPOOL);
    buf_init(&all->reported_shares, RECORDING_SHARES_MAX_BYTES);
    TAILQ_INIT(&all->viewers);
    inventory_open(n);
    CHECK(uv_timer_init(&n->loop, &all->timer) == 0);
    all->timer.data = n;
    CHECK(uv_timer_start(&all->timer, on_timer, 0, SCAN_MS) == 0);
    fabric_serve(n->fabric, &(struct fabric_service){.name = "recording.read",
                                                     .flags = FABRIC_SVC_AUTHORITY,
                                                     .data = n,
                                                     .request = on_ask});
    fabric_serve(n->fabric, &(struct fabric_service){.name = "recording.statements",
                                                     .flags = FABRIC_SVC_AUTHORITY,
                                                     .data = n,
                                                     .request = on_statements_ask});
    fabric_serve(n->fabric, &(struct fabric_service){
                                .name = "recording.write", .data = n, .request = on_upload});
    return 0;
}

static void part_close(struct node *n)
{
    struct recordings *all = &n->recordings;
    all->closed = true;
    uv_close((uv_handle_t *)&all->timer, NULL);
    uploads_close(n);
    storage_close(n);
    erasures_close(n);
    statements_close(n);
    inventory_close(n);
    recording_shares_close(n);
    free(all->dir);
    free(all->spool);
    all->dir = all->spool = NULL;
}

const struct part recordings_part = {.open = part_open,
                                     .configure = configure,
                                     .report = report,
                                     .document = recording_shares_put_status,
                                     .metrics = put_metrics,
                                     .close = part_close};
