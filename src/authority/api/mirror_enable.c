/* `mirror.enable`: any authority may lead next and write to PostgreSQL, so each tries a new connection string
 * before it is committed. Nothing is, when it works from one of them only.
 *
 *   enable ─> prepared, as every command ─> nothing new in it, or forced ──────────────────────> proposed
 *                └ each member in contact tries (here: the pool; there: service "mirror")
 *                     ├ one cannot ─> the answer names it, what is missing and the command that makes it
 *                     └ all can, or did not say ─> proposed; the answer names who did not say */
#include "authority/nouns/operations/mirror.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/api/call_impl.h"
#include "authority/mirror/pg_link.h"
#include "authority/mirror/pg_try.h"
#include "authority/node_api/serve.h"
#include "authority/api/calls.h"

#include <stdatomic.h>

#define TRY_MS 15000     /* several hosts may be silent, one after the other */
#define TRY_LESS_MS 500  /* than whoever asked waits: the answer has to get there */
#define MEMBERS_MAX 16
#define COLUMNS_MAX_BYTES (1u << 20)

/* --- one attempt, here --- */

struct mirror_attempt {
    uv_work_t req;
    struct authority *a;
    char dsn[MIRROR_DSN_MAX + 1];
    char cluster_id[UUID_TEXT_MAX];
    struct buf columns;
    uint64_t until_ms; /* monotonic */
    atomic_bool over;  /* the authority closes */
    int rc;
    struct errmsg em;
    void (*done)(void *data, int rc, const char *detail);
    void *data;
};

static bool goes_on(void *data)
{
    struct mirror_attempt *t = data;
    return !atomic_load(&t->over) && authority_mono_ms() < t->until_ms;
}

static void attempt(uv_work_t *req)
{
    struct mirror_attempt *t = container_of(req, struct mirror_attempt, req);
    const struct pg_try o = {.dsn = t->dsn,
                             .cluster_id = t->cluster_id,
                             .columns = buf_cstr(&t->columns),
                             .go_on = goes_on,
                             .data = t};
    t->rc = pg_try(&o, &t->em);
    if (t->rc == -ERR_CANCELED && !atomic_load(&t->over)) {
        t->rc = errmsg_set(
            &t->em, -ERR_MIRROR_NOT_READY,
            "PostgreSQL is not responding: the host is down, hung or blocked by a firewall");
    }
}

static void attempted(uv_work_t *req, int status)
{
    struct mirror_attempt *t = container_of(req, struct mirror_attempt, req);
    struct authority *a = t->a;
    a->calling->mirror_attempt = NULL;
    t->done(t->data, status != 0 ? -ERR_CANCELED : t->rc, t->em.text);
    buf_fini(&t->columns);
    free(t);
    authority_release(a);
}

/* 0: done on a later turn. -ERR_BUSY: one at a time, for each takes a thread of the pool. */
static int begin_attempt(struct authority *a, const char *dsn, uint64_t limit_ms,
                         void (*done)(void *data, int rc, const char *detail), void *data)
{
    if (a->calling->mirror_attempt != NULL) {
        return -ERR_BUSY;
    }
    struct mirror_attempt *t = xcalloc(1, sizeof *t);
    t->a = a;
    t->until_ms = authority_mono_ms() + limit_ms;
    t->done = done;
    t->data = data;
    (void)snprintf(t->dsn, sizeof t->dsn, "%s", dsn);
    uuid_format(&a->cfg.cluster_id, t->cluster_id);
    buf_init(&t->columns, COLUMNS_MAX_BYTES);
    pg_try_columns(state_db(a), &t->columns);
    a->calling->mirror_attempt = t;
    authority_hold(a);
    CHECK(uv_queue_work(a->cfg.loop, &t->req, attempt, attempted) == 0);
    return 0;
}

void mirror_attempt_stop(struct authority *a)
{
    if (a->calling->mirror_attempt != NULL) {
        atomic_store(&a->calling->mirror_attempt->over, true);
    }
}

/* --- asked by the leader --- */

static void answer_leader(void *data, int rc, const char *detail)
{
    struct buf doc;
    fabric_answer(data, rc, mp_detail(detail, &doc));
    buf_fini(&doc);
}

static void on_ask(void *data, struct fabric_request *rq, struct blob body)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_request_peer(rq);
    struct core_status s;
    struct errmsg em = ERRMSG_INIT;
    struct buf checked;
    char dsn[MIRROR_DSN_MAX + 1];
    if (a->closing) {
        fabric_answer(rq, -ERR_CLOSED, blob_of(NULL, 0));
        return;
    }
    core_status_brief(a->core, &s);
    int rc = authority_admits(a, peer);
    if (rc == -ERR_DENIED) {
        refused_peer(a, REFUSAL_SERVICE, peer, "mirror", rc);
    }
    /* Nobody but who may commit a string has a reason to have it tried. */
    if (rc == 0 && s.leader != core_raft_id(&peer->identity.node_id)) {
        rc = -ERR_NOT_LEADER;
    }
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
        return;
    }
    mp_find_str(body, "dsn", dsn, sizeof dsn);
    buf_init(&checked, 2 * MIRROR_DSN_MAX);
    /* Whether TLS may be missing was the leader's question. */
    if (pg_dsn_check(dsn, true, &checked, &em) != 0) {
        answer_leader(rq, -ERR_MIRROR_NOT_READY, em.text);
    } else {
        uint32_t left_ms = fabric_request_left_ms(rq);
        rc = begin_attempt(a, buf_cstr(&checked), left_ms > TRY_LESS_MS ? left_ms - TRY_LESS_MS : 1,
                           answer_leader, rq);
        if (rc != 0) {
            fabric_answer(rq, rc, blob_of(NULL, 0));
        }
    }
    buf_fini(&checked);
}

void mirror_enable_serve(struct authority *a)
{
    fabric_serve(a->cfg.fabric, &(struct fabric_service){.name = "mirror",
                                                         .flags = FABRIC_SVC_AUTHORITY,
                                                         .data = a,
                                                         .request = on_ask});
}

/* --- on the leader --- */

struct asking;
struct asked {
    struct fabric_call call;
    struct asking *of;
    struct uuid node_id;
    int rc;
    char detail[sizeof(struct errmsg)];
};
struct asking {
    struct pending_call *pc;
    struct asked members[MEMBERS_MAX]; /* this one first */
    size_t count, left;
    bool new_words; /* the string has parameters that older libraries do not know */
};

static void name_of(struct authority *a, const struct uuid *id, char out[NAME_MAX_BYTES + 1])
{
    char text[UUID_TEXT_MAX];
    uuid_format(id, text);
    (void)fsm_node_name(state_db(a), text, out);
}

/* Who could not say, by name. */
static void silent_ones(const struct asking *k, char *out, size_t size)
{
    size_t at = 0;
    out[0] = '\0';
    for (size_t i = 0; i < k->count && at < size; i++) {
        char name[NAME_MAX_BYTES + 1];
        if (k->members[i].rc != 0) {
            name_of(k->pc->a, &k->members[i].node_id, name);
            at += (size_t)snprintf(out + at, size - at, "%s%s", at == 0 ? "" : ", ", name);
        }
    }
}

/* Why nothing is to be committed, or 0. */
static int judge(const struct asking *k, const char *silent, struct errmsg *em)
{
    for (size_t i = 0; i < k->count; i++) {
        if (k->members[i].rc == -ERR_MIRROR_NOT_READY) {
            char name[NAME_MAX_BYTES + 1];
            name_of(k->pc->a, &k->members[i].node_id, name);
            return errmsg_set(em, -ERR_MIRROR_NOT_READY, "connection test from %s: %s", name,
                              k->members[i].detail);
        }
    }
    for (size_t i = 0; i < k->count; i++) {
        if (k->members[i].rc == -ERR_BUSY) {
            return errmsg_set(em, -ERR_BUSY,
                              "another connection string is being tested for the PostgreSQL "
                              "mirror; try again in a moment");
        }
    }
    if (k->new_words && silent[0] != '\0') {
        return errmsg_set(em, -ERR_MIRROR_NOT_READY,
                          PG_NEW_WORDS
                          " require libpq 16 or later, and authority %s did not report its "
                          "version; bring the authority online, or omit these options",
                          silent);
    }
    return 0;
}

static void one_back(struct asked *m, int rc, const char *detail)
{
    struct asking *k = m->of;
    struct pending_call *pc = k->pc;
    struct errmsg em = ERRMSG_INIT;
    struct core_status s;
    char silent[MEMBERS_MAX * 20];
    m->rc = rc;
    (void)snprintf(m->detail, sizeof m->detail, "%s", detail);
    if (--k->left > 0) {
        return;
    }
    if (!call_returned(pc)) {
        core_status_brief(pc->a->core, &s);
        silent_ones(k, silent, sizeof silent);
        rc = judge(k, silent, &em);
        if (rc != 0) {
            call_answer_text(pc, rc, &em);
        } else if (s.role != CORE_LEADER) {
            call_wait_leader(pc);
        } else {
            call_execute_with(pc, "not_tried", silent);
        }
    }
    free(k);
}

static void tried_here(void *data, int rc, const char *detail)
{
    one_back(data, rc, detail);
}

static void tried_there(struct fabric_call *call, int rc, struct blob body)
{
    char detail[sizeof(struct errmsg)];
    mp_find_str(body, "detail", detail, sizeof detail);
    one_back(call->data, rc, detail);
}

static struct asked *add(struct asking *k, const struct uuid *node_id)
{
    struct asked *m = &k->members[k->count++];
    *m = (struct asked){.call = {.data = m}, .of = k, .node_id = *node_id, .rc = -ERR_UNREACHABLE};
    return m;
}

static void ask_others(struct asking *k, const char *dsn, uint32_t limit_ms)
{
    struct authority *a = k->pc->a;
    struct core_status s;
    struct buf body;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&body, RPC_FRAME_MAX);
    mp_writer_init(&w, &body);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "dsn", dsn);
    mp_doc_end(&w, &d);
    core_status(a->core, &s);
    for (size_t i = 0; i < s.members_count && k->count < MEMBERS_MAX; i++) {
        if (uuid_equal(&s.members[i].node_id, &a->cfg.node_id)) {
            continue;
        }
        struct asked *m = add(k, &s.members[i].node_id);
        k->left += s.members[i].in_contact &&
                   fabric_call_start(a->cfg.fabric, &m->call, &m->node_id, "mirror",
                                     buf_blob(&body), limit_ms, tried_there) == 0;
    }
    buf_fini(&body);
}

static void ask_all(struct pending_call *pc, const char *dsn)
{
    uint64_t now = authority_mono_ms();
    uint64_t left_ms = pc->deadline_ms > now + 2 * TRY_LESS_MS ? pc->deadline_ms - now - TRY_LESS_MS
                                                               : TRY_LESS_MS;
    uint32_t limit_ms = (uint32_t)(left_ms < TRY_MS ? left_ms : TRY_MS);
    struct errmsg em = ERRMSG_INIT;
    struct asking *k = xcalloc(1, sizeof *k);
    k->pc = pc;
    k->new_words = pg_dsn_has_new_words(dsn);
    struct asked *here = add(k, &pc->a->cfg.node_id);
    int rc = begin_attempt(pc->a, dsn, limit_ms, tried_here, here);
    if (rc != 0) {
        free(k);
        (void)errmsg_set(&em, rc,
                         "another connection string is being tested for the PostgreSQL mirror; try "
                         "again in a moment");
        call_answer_text(pc, rc, &em);
        return;
    }
    k->left = 1;
    pc->state = CALL_ASK_NODE;
    pc->outstanding = true;
    ask_others(k, dsn, limit_ms);
}

void call_mirror_enable(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    struct mirror_set want;
    if (call_answer_again(pc)) {
        return;
    }
    int rc = call_prepare(pc, &em);
    if (rc != 0) {
        call_refuse(pc, rc, &em);
        return;
    }
    CHECK(msg_decode(&mirror_set_desc, MSG_STRICT, buf_blob(&pc->prep.body), &want) == 0);
    if (mp_find_int(buf_blob(&pc->args), "force") != 0 || !mirror_is_new(pc->a->fsm, &want)) {
        call_execute(pc, pc->method, NULL);
        return;
    }
    char dsn[MIRROR_DSN_MAX + 1];
    (void)snprintf(dsn, sizeof dsn, "%.*s", (int)want.dsn.len, (const char *)want.dsn.data);
    ask_all(pc, dsn);
}
