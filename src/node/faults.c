/*   BEGIN ─> waits in_ms ─> on ─┬ its time is over ──────────┐
 *                               ├ END, of an authority ──────┴> ended, and its timer closed
 *                               └ the owner forbids faults ──┘ */
#include "node/faults.h"

#include "node/node_impl.h"

#include "base/clock.h"
#include "base/disk_fault.h"
#include "base/log.h"

#include <signal.h>
#include <unistd.h>

#define KILL_LOG_MS 200

struct node_fault {
    struct link link; /* in faults.list, until it has ended */
    struct node *n;
    uv_timer_t timer;
    bool on; /* else the fault waits for its beginning */
    struct uuid id;
    enum fault_kind kind;
    uint64_t for_ms;
    int64_t received_ms, ends_at_ms; /* by the host's clock */
    size_t len;
    uint8_t bytes[]; /* the encoded fault */
};

static struct fault fault_of(const struct node_fault *nf)
{
    struct fault f;
    CHECK(msg_decode(&fault_desc, MSG_LENIENT, blob_of(nf->bytes, nf->len), &f) == 0);
    return f;
}

/* --- what is on, as this process feels it --- */

/* Lets this process feel the faults that are on: the sum of those of the clock, and the worst of those of the disks. */
static void feel(struct node *n)
{
    enum disk_fault disk = DISK_FINE;
    int64_t shift_ms = 0;
    int64_t slow_ms = 0;
    for (struct link *l = n->faults.list.next; l != &n->faults.list; l = l->next) {
        const struct node_fault *nf = container_of(l, struct node_fault, link);
        int64_t amount = fault_of(nf).amount;
        if (!nf->on) {
            continue;
        }
        shift_ms += nf->kind == FAULT_CLOCK ? amount : 0;
        slow_ms += nf->kind == FAULT_DISK_SLOW ? amount : 0;
        if (nf->kind == FAULT_DISK_ERROR || (nf->kind == FAULT_DISK_FULL && disk != DISK_ERROR)) {
            disk = nf->kind == FAULT_DISK_ERROR ? DISK_ERROR : DISK_FULL;
        }
    }
    clock_shift(shift_ms);
    disk_fault_set(disk, (uint32_t)slow_ms);
}

/* What another process with this data is to go on with. */
static void keep(struct node *n)
{
    struct buf raw;
    uint32_t count = 0;
    buf_init(&raw, (size_t)FAULTS_MAX * (FAULT_BYTES_MAX + 64));
    for (struct link *l = n->faults.list.next; l != &n->faults.list; l = l->next) {
        const struct node_fault *nf = container_of(l, struct node_fault, link);
        if (nf->on && nf->kind != FAULT_PAUSE && count < FAULTS_MAX) {
            const struct fault_kept k = {.fault = blob_of(nf->bytes, nf->len),
                                         .ends_at_ms = nf->ends_at_ms};
            msg_list_add(&fault_kept_desc, &k, &raw, &count);
        }
    }
    fault_keep(n->member->data_dir, buf_blob(&raw), count);
    buf_fini(&raw);
}

static void on_closed(uv_handle_t *h)
{
    free(h->data);
}

static bool has_ended(const struct node *n, const struct uuid *id)
{
    for (size_t i = 0; i < n->faults.ended_count && i < ARRAY_SIZE(n->faults.ended); i++) {
        if (uuid_equal(&n->faults.ended[i], id)) {
            return true;
        }
    }
    return false;
}

static void remember_ended(struct node *n, const struct uuid *id)
{
    if (!has_ended(n, id)) {
        n->faults.ended[n->faults.ended_count++ % ARRAY_SIZE(n->faults.ended)] = *id;
    }
}

static void end(struct node_fault *nf, const char *why)
{
    struct node *n = nf->n;
    remember_ended(n, &nf->id);
    if (nf->on) {
        fabric_fault_end(n->fabric, &nf->id);
    }
    log_warn(LOG_BASE, "fault ended", "kind=%s why=\"%s\"", fault_kind_names[nf->kind], why);
    list_del(&nf->link);
    uv_close((uv_handle_t *)&nf->timer, on_closed);
    feel(n);
}

static void on_timer(uv_timer_t *t)
{
    struct node_fault *nf = t->data;
    struct node *n = nf->n;
    if (nf->on) {
        end(nf, "the fault expired");
        keep(n);
        return;
    }
    struct fault f = fault_of(nf);
    nf->on = true;
    nf->ends_at_ms = clock_host_ms() + (int64_t)nf->for_ms;
    log_warn(LOG_BASE, "fault started",
             "kind=%s seconds=%llu next=\"the fault expires automatically\"",
             fault_kind_names[nf->kind], (unsigned long long)nf->for_ms / 1000);
    keep(n); /* before the disk may be one that takes no writes */
    if (fault_is_of_packets(nf->kind)) {
        fabric_fault_begin(n->fabric, &f);
    } else if (nf->kind == FAULT_PAUSE) {
        fault_pause(nf->for_ms);
        end(nf, "the pause ended");
        return;
    } else if (nf->kind == FAULT_KILL) {
        log_flush(KILL_LOG_MS);
        (void)kill(getpid(), SIGKILL);
    }
    feel(n);
    CHECK(uv_timer_start(t, on_timer, nf->for_ms, 0) == 0);
}

static struct node_fault *find_fault(const struct node *n, const struct uuid *id)
{
    for (struct link *l = n->faults.list.next; l != &n->faults.list; l = l->next) {
        struct node_fault *nf = container_of(l, struct node_fault, link);
        if (uuid_equal(&nf->id, id)) {
            return nf;
        }
    }
    return NULL;
}

/* An authority that cannot write ends itself, because it must not forget what it has promised. So faults of the disk,
 * too, are refused where nobody would start the node again. */
static int check_comes_back(const struct node *n, enum fault_kind kind, struct errmsg *em)
{
    bool ends = kind == FAULT_KILL ||
                (n->authority != NULL && (kind == FAULT_DISK_FULL || kind == FAULT_DISK_ERROR));
    const char *word = getenv(FAULTS_SUPERVISED);
    return !ends || (word != NULL && strcmp(word, "1") == 0)
               ? 0
               : errmsg_set(em, -ERR_NO_WAY_BACK,
                            "this fault stops the process, and no known supervisor would restart "
                            "it: run the node as the systemd service, or set " FAULTS_SUPERVISED
                            "=1 under another supervisor");
}

static int check(struct node *n, const struct fault_ask *ask, struct fault *ret,
                 enum fault_kind *ret_kind, struct errmsg *em)
{
    int rc = msg_decode(&fault_desc, MSG_LENIENT, ask->fault, ret);
    if (rc != 0) {
        return errmsg_set(em, rc, "the fault definition is malformed");
    }
    if (has_ended(n, &ret->fault_id)) {
        return errmsg_set(em, -ERR_DECIDED, "the fault was cleared before it started");
    }
    /* Either the owner allowed faults only a moment ago, or this node has heard nothing for long. */
    if (!n->faults.allowed) {
        return errmsg_set(
            em, -ERR_BUSY,
            "the node's configuration does not allow fault injection yet (see `rap config show`)");
    }
    rc = fault_check(ret, ret_kind, em);
    if (rc == 0 && !fault_names(&ret->nodes, &n->member->node_id)) {
        rc = errmsg_set(em, -ERR_WRONG_NODE, "the fault does not target this node");
    }
    return rc != 0 ? rc : check_comes_back(n, *ret_kind, em);
}

static struct node_fault *add(struct node *n, const struct fault *f, enum fault_kind kind,
                              struct blob bytes, uint64_t in_ms)
{
    struct node_fault *nf = xcalloc(1, sizeof *nf + bytes.len);
    nf->n = n;
    nf->id = f->fault_id;
    nf->kind = kind;
    nf->for_ms = f->for_ms;
    nf->received_ms = clock_host_ms();
    nf->len = bytes.len;
    memcpy(nf->bytes, bytes.data, nf->len);
    CHECK(uv_timer_init(&n->loop, &nf->timer) == 0);
    nf->timer.data = nf;
    CHECK(uv_timer_start(&nf->timer, on_timer,
                         in_ms < FAULT_LIFE_MAX_MS ? in_ms : FAULT_LIFE_MAX_MS, 0) == 0);
    list_add(&n->faults.list, &nf->link);
    return nf;
}

/* Begins the faults again that were on when the process before this one ended. */
static void restore(struct node *n)
{
    struct buf raw;
    struct mp_reader r;
    buf_init(&raw, (size_t)FAULTS_MAX * (FAULT_BYTES_MAX + 64));
    struct mp_list list = fault_kept_read(n->member->data_dir, &raw);
    mp_reader_init(&r, list.raw);
    for (uint32_t i = 0; i < list.count; i++) {
        struct fault_kept k;
        struct fault f;
        enum fault_kind kind;
        if (msg_decode(&fault_kept_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &k) != 0 ||
            msg_decode(&fault_desc, MSG_LENIENT, k.fault, &f) != 0 ||
            fault_check(&f, &kind, NULL) != 0 || kind == FAULT_KILL) {
            continue;
        }
        int64_t left_ms = k.ends_at_ms - clock_host_ms();
        if (left_ms > 0 && left_ms <= (int64_t)f.for_ms) {
            struct node_fault *nf = add(n, &f, kind, k.fault, 0);
            nf->for_ms = (uint64_t)left_ms;
            nf->received_ms = k.ends_at_ms - (int64_t)f.for_ms - FAULT_LEAD_MS;
        }
    }
    if (list.count > 0 && list_empty(&n->faults.list)) {
        keep(n);
    }
    buf_fini(&raw);
}

static void end_all(struct node *n, const char *why)
{
    while (!list_empty(&n->faults.list)) {
        end(container_of(n->faults.list.next, struct node_fault, link), why);
    }
}

static void clear_faults(struct node *n, const struct fault_ask *ask)
{
    const bool all = uuid_is_nil(&ask->fault_id);
    const int64_t until_ms = ask->received_until_ms == 0 ? INT64_MAX : ask->received_until_ms;
    for (struct link *l = n->faults.list.next; l != &n->faults.list;) {
        struct node_fault *nf = container_of(l, struct node_fault, link);
        l = l->next;
        if (all ? nf->received_ms <= until_ms : uuid_equal(&nf->id, &ask->fault_id)) {
            end(nf, "cleared");
        }
    }
    if (!all) {
        remember_ended(n, &ask->fault_id);
    }
    keep(n);
}

int faults_handle(struct node *n, const struct fault_ask *ask, struct errmsg *em)
{
    struct fault f;
    enum fault_kind kind;
    if (n->stopping) {
        return -ERR_CANCELED;
    }
    if (ask->step == FAULT_END) {
        clear_faults(n, ask);
        return 0;
    }
    int rc = check(n, ask, &f, &kind, em);
    if (rc == 0 && ask->step == FAULT_BEGIN && find_fault(n, &f.fault_id) == NULL) {
        (void)add(n, &f, kind, ask->fault, ask->in_ms);
    }
    return rc;
}

static void on_request(void *data, struct fabric_request *rq, struct blob body)
{
    struct node *n = data;
    struct fault_ask ask;
    struct errmsg em = ERRMSG_INIT;
    struct buf doc;
    int rc = msg_decode(&fault_ask_desc, MSG_LENIENT, body, &ask);
    rc = rc != 0 ? rc : faults_handle(n, &ask, &em);
    const struct blob why = mp_detail(em.text, &doc);
    fabric_answer(rq, rc, rc == 0 ? blob_of(NULL, 0) : why);
    buf_fini(&doc);
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    list_init(&n->faults.list);
    fabric_serve(n->fabric, &(struct fabric_service){.name = "fault",
                                                     .flags = FABRIC_SVC_AUTHORITY,
                                                     .data = n,
                                                     .request = on_request});
    restore(n);
    feel(n); /* this may be the same process, opened anew */
    return 0;
}

/* No fault ends here: the next process goes on with them, and nodes that are cut off stay so in between. */
static void part_close(struct node *n)
{
    while (!list_empty(&n->faults.list)) {
        struct node_fault *nf = container_of(n->faults.list.next, struct node_fault, link);
        list_del(&nf->link);
        uv_close((uv_handle_t *)&nf->timer, on_closed);
    }
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    (void)mesh;
    n->faults.allowed = cfg != NULL && cfg->body.faults;
    if (!n->faults.allowed && !list_empty(&n->faults.list)) {
        end_all(n, "the owner disabled fault injection");
        keep(n);
    }
}

static unsigned count_on(const struct node *n)
{
    unsigned count = 0;
    for (struct link *l = n->faults.list.next; l != &n->faults.list; l = l->next) {
        count += container_of(l, struct node_fault, link)->on;
    }
    return count;
}

/* Writes "faults_allowed", and "faults": those that are on here. */
static void document(struct node *n, struct mp_writer *w, struct mp_doc *d)
{
    struct authority_state st;
    mp_doc_bool(w, d, "faults_allowed", n->faults.allowed);
    mp_doc_key(w, d, "faults");
    mp_put_array(w, count_on(n));
    for (struct link *l = n->faults.list.next; l != &n->faults.list; l = l->next) {
        const struct node_fault *nf = container_of(l, struct node_fault, link);
        struct mp_doc item;
        if (nf->on) {
            mp_doc_begin(w, &item);
            mp_doc_uuid(w, &item, "id", &nf->id);
            mp_doc_str(w, &item, "kind", fault_kind_names[nf->kind]);
            mp_doc_time(w, &item, "ends_at", nf->ends_at_ms);
            mp_doc_end(w, &item);
        }
    }
    if (n->authority != NULL) {
        authority_state(n->authority, &st);
        if (st.known) {
            mp_doc_int(w, d, "faults_in_cluster", st.faults);
        }
    }
}

static void metrics(struct node *n, struct prom *p)
{
    prom_gauge(p, "rap_faults_allowed", "1 when fault injection is allowed in this cluster.",
               n->faults.allowed);
    prom_gauge(p, "rap_faults_on", "Number of injected faults that are active on this node.",
               count_on(n));
}

const struct part faults_part = {.open = part_open,
                                 .configure = configure,
                                 .document = document,
                                 .metrics = metrics,
                                 .close = part_close};
