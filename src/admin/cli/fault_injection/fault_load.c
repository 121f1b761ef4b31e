#include "admin/cli/fault_injection/fault_load.h"

#include "admin/cli/client.h"
#include "base/clock.h"
#include "base/id.h"
#include "base/thread.h"

#include <stdatomic.h>

#define READERS 2
#define ASK_MS 5000
#define PAUSE_MS 20
#define PACE_MS 100
#define PACE_BYTES 60000
#define OUTAGE_MS 30000 /* that a stream may take longer for */
#define KEY_MAX 32

struct client {
    struct fault_load *l;
    struct cli c; /* the caller's, but silent */
    pthread_t thread;
    /* Another one after each operation of which nobody knows whether it happened. */
    unsigned number;
    bool writes;
};

/* A stream that is open while things fail. */
struct carrier {
    struct cli c;
    pthread_t thread;
    bool begun;
    atomic_bool ended;
    char node[NAME_MAX_BYTES + 1];
    int64_t bytes;
    uint32_t timeout_ms;
    int rc;
    char why[200];
};

struct fault_load {
    FILE *out, *silence;
    char key[KEY_MAX];
    atomic_bool stop;
    atomic_uint next_number;
    pthread_mutex_t lock; /* the history, and: */
    struct fault_seen seen;
    uint64_t written;
    struct client clients[1 + READERS];
    struct carrier carrier;
};

/* --- the history --- */

/* value 0: null. Times are taken under the lock, so that lines are in their order. */
static uint64_t put(struct client *x, const char *type, uint64_t value, const char *error)
{
    struct fault_load *l = x->l;
    (void)pthread_mutex_lock(&l->lock);
    uint64_t now_ns = clock_mono_ns();
    fprintf(l->out, "{\"t_ns\":%llu,\"process\":%u,\"type\":\"%s\",\"f\":\"%s\",\"key\":\"%s\"",
            (unsigned long long)now_ns, x->number, type, x->writes ? "write" : "read", l->key);
    if (value != 0) {
        fprintf(l->out, ",\"value\":\"v%llu\"", (unsigned long long)value);
    }
    if (error != NULL) {
        fprintf(l->out, ",\"error\":\"%s\"", error);
    }
    fputs("}\n", l->out);
    (void)pthread_mutex_unlock(&l->lock);
    return now_ns / 1000000;
}

void fault_load_note(struct fault_load *l, const char *what, const char *whom)
{
    (void)pthread_mutex_lock(&l->lock);
    fprintf(
        l->out,
        "{\"t_ns\":%llu,\"process\":\"faults\",\"type\":\"info\",\"f\":\"%s\",\"value\":\"%s\"}\n",
        (unsigned long long)clock_mono_ns(), what, whom);
    (void)pthread_mutex_unlock(&l->lock);
}

/* --- clients --- */

static int ask(struct client *x, const char *method, uint64_t value, uint32_t timeout_ms,
               struct buf *doc)
{
    char path[128], key[UUID_TEXT_MAX], name[32];
    struct buf body;
    struct mp_writer w;
    struct mp_doc d;
    struct uuid id = uuid_new();
    uuid_format(&id, key);
    (void)snprintf(path, sizeof path, "/v1/organizations/%s", x->l->key);
    (void)snprintf(name, sizeof name, "v%llu", (unsigned long long)value);
    buf_init(&body, 256);
    mp_writer_init(&w, &body);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "name", name);
    mp_doc_end(&w, &d);
    int rc = client_once(&x->c, method, path, value == 0 ? blob_of(NULL, 0) : buf_blob(&body),
                         strcmp(method, "GET") == 0 ? NULL : key, timeout_ms, doc);
    buf_fini(&body);
    return rc;
}

static uint64_t value_of(struct blob doc)
{
    char name[32];
    mp_find_str(doc, "name", name, sizeof name);
    return name[0] == 'v' ? strtoull(name + 1, NULL, 10) : 0;
}

/* A refusal in words says so, and a daemon that nobody could connect to has heard nothing. One whose disk failed may have
 * told others before. */
static bool had_no_effect(int rc, struct blob problem)
{
    char outcome[16];
    mp_find_str(problem, "outcome", outcome, sizeof outcome);
    return (rc == -ERR_UNREACHABLE && problem.len == 0) ||
           (problem.len > 0 &&
            (strcmp(outcome, "none") == 0 || (!err_retryable(rc) && rc != -ERR_IO)));
}

static void note_write(struct fault_load *l, int rc, bool certain, uint64_t value,
                       uint64_t asked_ms, uint64_t now_ms)
{
    struct fault_seen *s = &l->seen;
    (void)pthread_mutex_lock(&l->lock);
    s->ok += rc == 0;
    s->failed += rc != 0 && certain;
    s->unknown += rc != 0 && !certain;
    if (rc == 0) {
        s->gap_ms = s->acked != 0 && now_ms - s->acked_ms > s->gap_ms ? now_ms - s->acked_ms
                                                                      : s->gap_ms;
        s->acked = value;
        s->acked_ms = now_ms;
        s->acked_asked_ms = asked_ms;
    } else if (rc == -ERR_NO_QUORUM) {
        s->refused_asked_ms = asked_ms;
    }
    (void)pthread_mutex_unlock(&l->lock);
}

static void write_once(struct client *x, struct buf *doc)
{
    struct fault_load *l = x->l;
    uint64_t value = ++l->written; /* by this thread alone */
    uint64_t asked_ms = put(x, "invoke", value, NULL);
    int rc = ask(x, "PATCH", value, ASK_MS, doc);
    bool certain = rc == 0 || had_no_effect(rc, buf_blob(doc));
    uint64_t now_ms = put(x,
                          rc == 0   ? "ok"
                          : certain ? "fail"
                                    : "info",
                          rc == 0 ? 0 : value, rc == 0 ? NULL : err_slug(rc));
    note_write(l, rc, certain, value, asked_ms, now_ms);
    if (!certain) {
        x->number = atomic_fetch_add(&l->next_number, 1);
    }
}

static void read_once(struct client *x, struct buf *doc)
{
    (void)put(x, "invoke", 0, NULL);
    int rc = ask(x, "GET", 0, ASK_MS, doc);
    /* Before the first write there is no such thing. */
    bool ok = rc == 0 || rc == -ERR_NOT_FOUND;
    (void)put(x, ok ? "ok" : "fail", rc == 0 ? value_of(buf_blob(doc)) : 0,
              ok ? NULL : err_slug(rc));
    (void)pthread_mutex_lock(&x->l->lock);
    x->l->seen.ok += ok;
    x->l->seen.failed += !ok;
    (void)pthread_mutex_unlock(&x->l->lock);
}

static void *work(void *arg)
{
    struct client *x = arg;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    while (!atomic_load(&x->l->stop)) {
        (x->writes ? write_once : read_once)(x, &doc);
        clock_pause_ms(PAUSE_MS);
    }
    buf_fini(&doc);
    return NULL;
}

struct fault_load *fault_load_start(struct cli *c, FILE *out)
{
    struct fault_load *l = xcalloc(1, sizeof *l);
    struct uuid id = uuid_new();
    char text[UUID_TEXT_MAX];
    uuid_format(&id, text);
    l->out = out;
    l->silence = fopen("/dev/null", "we");
    CHECK(l->silence != NULL && pthread_mutex_init(&l->lock, NULL) == 0);
    (void)snprintf(l->key, sizeof l->key, "fault-run-%s", text + UUID_TEXT_MAX - 13);
    for (size_t i = 0; i < ARRAY_SIZE(l->clients); i++) {
        struct client *x = &l->clients[i];
        *x = (struct client){.l = l, .c = *c, .number = (unsigned)i, .writes = i == 0};
        x->c.err = x->c.out = l->silence;
        x->c.hurry = true;
    }
    l->carrier.c = l->clients[0].c; /* before that client's thread changes it */
    l->carrier.c.gone = &l->stop;
    atomic_store(&l->next_number, ARRAY_SIZE(l->clients));
    for (size_t i = 0; i < ARRAY_SIZE(l->clients); i++) {
        l->clients[i].thread = thread_start(work, &l->clients[i]);
    }
    return l;
}

void fault_load_seen(struct fault_load *l, struct fault_seen *ret)
{
    (void)pthread_mutex_lock(&l->lock);
    *ret = l->seen;
    (void)pthread_mutex_unlock(&l->lock);
}

int fault_load_read(struct fault_load *l, uint32_t timeout_ms, uint64_t *ret)
{
    struct client x = {.l = l, .c = l->clients[0].c};
    struct buf doc;
    uint64_t end_ms = clock_mono_ms() + timeout_ms;
    int rc;
    buf_init(&doc, CLIENT_DOC_MAX);
    while ((rc = ask(&x, "GET", 0, ASK_MS, &doc)) != 0 && clock_mono_ms() < end_ms) {
        clock_pause_ms(5 * PAUSE_MS);
    }
    *ret = rc == 0 ? value_of(buf_blob(&doc)) : 0;
    buf_fini(&doc);
    return rc == 0 ? 0 : -ERR_TIMEOUT;
}

static void *carry(void *arg)
{
    struct carrier *k = arg;
    char path[128];
    struct buf doc, body;
    struct mp_writer w;
    struct mp_doc d;
    (void)snprintf(path, sizeof path, "/v1/nodes/%s/ping", k->node);
    buf_init(&doc, CLIENT_DOC_MAX);
    buf_init(&body, 256);
    mp_writer_init(&w, &body);
    mp_doc_begin(&w, &d);
    mp_doc_int(&w, &d, "bytes", k->bytes);
    mp_doc_int(&w, &d, "count", 1);
    (void)snprintf(k->why, sizeof k->why, "%dms", PACE_MS);
    mp_doc_str(&w, &d, "pace", k->why);
    mp_doc_end(&w, &d);
    k->rc = client_once(&k->c, "POST", path, buf_blob(&body), NULL, k->timeout_ms, &doc);
    mp_find_str(buf_blob(&doc), "detail", k->why, sizeof k->why);
    buf_fini(&doc);
    buf_fini(&body);
    atomic_store(&k->ended, true);
    return NULL;
}

void fault_load_stream(struct fault_load *l, const char *node, int64_t for_ms)
{
    struct carrier *k = &l->carrier;
    if (!k->begun) {
        k->begun = true;
        k->bytes = for_ms / PACE_MS * PACE_BYTES;
        k->timeout_ms = (uint32_t)for_ms + OUTAGE_MS;
        (void)snprintf(k->node, sizeof k->node, "%s", node);
        k->thread = thread_start(carry, k);
    }
}

bool fault_load_stream_ended(struct fault_load *l, int *ret_rc, char *why, size_t size)
{
    struct carrier *k = &l->carrier;
    if (!k->begun || !atomic_load(&k->ended)) {
        return false;
    }
    *ret_rc = k->rc;
    (void)snprintf(why, size, "%s", k->why[0] != '\0' ? k->why : err_text(k->rc));
    return true;
}

void fault_load_stop(struct fault_load *l)
{
    struct buf doc;
    atomic_store(&l->stop, true);
    for (size_t i = 0; i < ARRAY_SIZE(l->clients); i++) {
        CHECK(pthread_join(l->clients[i].thread, NULL) == 0);
    }
    if (l->carrier.begun) {
        CHECK(pthread_join(l->carrier.thread, NULL) == 0);
    }
    buf_init(&doc, CLIENT_DOC_MAX);
    (void)ask(&l->clients[0], "DELETE", 0, 2 * ASK_MS, &doc);
    buf_fini(&doc);
    (void)pthread_mutex_destroy(&l->lock);
    (void)fclose(l->silence);
    free(l);
}
