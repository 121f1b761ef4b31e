/* A look, twice a second while there is something to do:
 *
 *     on trial ── well for a while ──> promoted ── everybody has it ──> settled        (agent/update/slots.h)
 *     wanted ── signed? ── here? ── no ──> fetch, a piece at a time, from whoever keeps it
 *                            └──── yes ──> does it start? ──> ask whether to begin ──> `trial` is written, and the node stops
 *     kept for others ── missing, or found damaged after it was passed on ──> fetch
 *
 * Whoever asks for a piece gets it if the configuration of this node says that it keeps the file: a majority decided that. */
#include "node/updates.h"

#include "node/node_impl.h"

#include "admin/api/api.h"
#include "agent/update/files.h"
#include "agent/update/launcher.h"
#include "agent/update/wanted.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "pki/release.h"

#define LOOK_MS 500
#define WELL_MS 3000     /* for so long, and it is no trial any more */
#define PROVED_MS 600000 /* for so long, and earlier crashes are forgotten */
#define RETRY_MS 5000    /* where nobody has the file, or there is no room */
#define VERIFY_MS 5000 /* between two looks at a file that was passed on */
#define WARN_MS 600000 /* between two lines of the log that say the same */
#define PIECE_TIMEOUT_MS 20000

/* --- what is told --- */

static void report_soon(struct node *n)
{
    if (n->agent != NULL) {
        agent_report_soon(n->agent);
    }
    if (n->authority != NULL) {
        authority_report_soon(n->authority);
    }
}

static void say(struct node *n, enum release_state state, const char *detail)
{
    struct updates *u = &n->updates;
    if (u->state != state || strcmp(u->detail, detail) != 0) {
        u->state = state;
        (void)snprintf(u->detail, sizeof u->detail, "%s", detail);
        log_info(LOG_BASE, "release", "state=%s%s%s%s", release_state_word(state),
                 detail[0] == '\0' ? "" : " why=\"", detail, detail[0] == '\0' ? "" : "\"");
        report_soon(n);
    }
}

static void report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    struct updates *u = &n->updates;
    const struct release_report r = {.number = build_own()->number,
                                     .state = u->state,
                                     .rollout_id = u->rollout_id,
                                     .detail = blob_str(u->detail),
                                     .packaged = launcher_release() == NULL,
                                     .ask = u->state == RELEASE_READY ? u->ask : UUID_NIL};
    (void)links;
    (void)routes;
    buf_clear(&u->report);
    msg_encode(&release_report_desc, &r, &u->report);
    hb->release = buf_blob(&u->report);
}

/* --- becoming another one --- */

static bool save(struct node *n, const struct slots *s)
{
    struct errmsg em = ERRMSG_INIT;
    if (slots_write(n->updates.dir, s, &em) != 0) {
        say(n, RELEASE_WAITING, em.text);
        n->updates.not_before_ms = clock_mono_ms() + RETRY_MS;
        return false;
    }
    n->updates.slots = *s;
    return true;
}

static void begin_anew(struct node *n)
{
    n->updates.again = true;
    node_stop(n);
}

static void try_release(struct node *n, const struct slot *what, const struct config_release *c)
{
    struct updates *u = &n->updates;
    struct slots next = u->slots;
    char boot[40];
    launcher_boot(boot);
    slots_try(&next, what, boot);
    next.window_ms = (uint32_t)c->window_ms;
    next.reached = node_is_ready(n);
    if (save(n, &next)) {
        say(n, RELEASE_STARTING, "");
        begin_anew(n);
    }
}

static bool read_config(struct node *n, struct config_release *ret)
{
    const struct config *cfg = n->agent == NULL ? NULL : agent_in_force(n->agent);
    *ret = (struct config_release){.wanted = false};
    /* Whoever is to run nothing, and keeps nothing, is told nothing of releases. */
    return cfg != NULL &&
           (cfg->body.release.len == 0 ||
            msg_decode(&config_release_desc, MSG_LENIENT, cfg->body.release, ret) == 0);
}

static void put_forms(struct node *n, unsigned ret[BUILD_STORES])
{
    int64_t have = 0;
    struct authority_state st = {.level = 0};
    if (db_version(n->member->db, &have) == 0) {
        ret[STORE_NODE] = (unsigned)have;
    }
    if (n->authority != NULL) {
        authority_state(n->authority, &st);
        ret[STORE_STATE] = st.known ? st.level : 0;
        ret[STORE_RAFT] = st.log_form;
    }
}

/* The next release counts on the forms of this one, and a node that was not started since its trial has those of the one before. */
static bool forms_are_due(struct node *n, const struct slot *next)
{
    const struct build *own = build_own();
    unsigned have[BUILD_STORES] = {0};
    put_forms(n, have);
    return n->updates.forms_held && !slots_hold_forms(&n->updates.slots) &&
           next->number > own->number &&
           (have[STORE_NODE] < own->forms[STORE_NODE] ||
            (have[STORE_RAFT] != 0 && have[STORE_RAFT] < own->forms[STORE_RAFT]));
}

/* It has all it needs, and begins when an authority says so: what this node was told earlier may have been called off. */
static void ask_to_begin(struct node *n, const struct slot *what, const struct config_release *c)
{
    struct errmsg em = ERRMSG_INIT;
    /* Before it asks, for others wait for who may begin. */
    if (slots_reserve(n->updates.dir, &em) != 0) {
        say(n, RELEASE_WAITING, em.text);
        n->updates.not_before_ms = clock_mono_ms() + RETRY_MS;
    } else if (!uuid_equal(&c->go, &n->updates.ask)) {
        say(n, RELEASE_READY, "");
    } else if (forms_are_due(n, what)) { /* in its turn, for an authority is away meanwhile */
        log_info(LOG_BASE, "starting anew", "why=\"%s\"",
                 "what this node keeps takes its new form");
        n->restart = true;
        node_stop(n);
    } else {
        try_release(n, what, c);
    }
}

/* --- on trial, and new --- */

static void look_at_trial(struct node *n)
{
    struct updates *u = &n->updates;
    const uint64_t now = clock_mono_ms();
    /* Where no authority was in reach before, that is no fault of this one. */
    bool well = node_is_ready(n) ||
                (!u->slots.reached && now - u->opened_ms > u->slots.window_ms / 2);
    struct config_release c;
    if (read_config(n, &c) && !c.wanted) { /* it was called off */
        struct slots next = u->slots;
        slots_lose(&next);
        if (save(n, &next)) {
            begin_anew(n);
        }
        return;
    }
    say(n, RELEASE_HEALTH_CHECKING, "");
    u->well_since_ms = !well ? 0 : u->well_since_ms == 0 ? now : u->well_since_ms;
    if (well && now - u->well_since_ms >= WELL_MS) {
        struct slots next = u->slots;
        slots_promote(&next);
        if (save(n, &next)) {
            u->good_ms = now;
            log_info(LOG_BASE, "this release is well", "number=%llu",
                     (unsigned long long)u->slots.good.number);
        }
    }
}

/* What is new goes back by itself (agent/update/launcher.h) until everybody has it, and this node has had it for a while. */
static void look_after(struct node *n, const struct config_release *c)
{
    struct updates *u = &n->updates;
    struct slots next = u->slots;
    const uint64_t had_ms = clock_mono_ms() - u->good_ms;
    if (!u->slots.proving) {
        return;
    }
    if (c->settled && had_ms >= c->watch_ms) {
        slots_settle(&next);
        if (save(n, &next)) {
            slots_release(u->dir);
            log_info(LOG_BASE, "this release stays", "number=%llu",
                     (unsigned long long)build_own()->number);
        }
    } else if (had_ms >= PROVED_MS && slots_forgive(&next)) {
        (void)save(n, &next);
    }
}

/* --- fetching --- */

static void ask(struct node *n);
static void on_timer(uv_timer_t *t);

static void wake(struct node *n)
{
    if (n->updates.open && !uv_is_active((uv_handle_t *)&n->updates.timer)) {
        CHECK(uv_timer_start(&n->updates.timer, on_timer, 0, LOOK_MS) == 0);
    }
}

static void end_fetch(struct node *n, int rc, const char *why)
{
    struct updates *u = &n->updates;
    const uint64_t now = clock_mono_ms();
    u->fetch.busy = false;
    if (rc == 0) {
        return;
    }
    if (strcmp(u->warned.text, why) != 0 || now - u->warned_ms >= WARN_MS) {
        (void)errmsg_set(&u->warned, rc, "%s", why);
        u->warned_ms = now;
        log_warn(LOG_BASE, "a release was not fetched", "why=\"%s\" next=\"again every %d s\"", why,
                 RETRY_MS / 1000);
    }
    if (u->fetch.own) {
        u->not_before_ms = now + RETRY_MS;
        say(n, RELEASE_WAITING, why);
    } else {
        u->kept_not_before_ms = now + RETRY_MS;
    }
    wake(n);
}

static void work(uv_work_t *w)
{
    struct fetching *f = container_of(w, struct fetching, work);
    const struct updates *u = container_of(f, struct updates, fetch);
    switch (f->job) {
        case JOB_FINISH:
            f->rc = files_finish(u->dir, f->what.sha256, &f->em);
            break;
        case JOB_VERIFY:
            f->rc = files_verify(u->dir, f->what.sha256, &f->em);
            break;
        case JOB_PREPARE:
            f->rc = files_prepare(u->dir, f->what.sha256, &f->em);
            break;
    }
}

static void worked(uv_work_t *w, int status)
{
    struct node *n = w->data;
    struct updates *u = &n->updates;
    struct fetching *f = &u->fetch;
    (void)status;
    f->worked = false;
    if (n->stopping) {
        free(u->dir);
        u->dir = NULL;
    } else if (f->job == JOB_PREPARE && (f->rc == 0 || f->rc == -ERR_UNSUPPORTED)) {
        /* What does not start on this host will not do so in five seconds: it is asked once in a rollout. */
        u->prepared_for = u->rollout_id;
        u->useless = f->rc == 0 ? ERRMSG_INIT : f->em;
        end_fetch(n, 0, "");
    } else {
        f->turn += f->rc == -ERR_CORRUPT; /* whoever sent this is not asked first again */
        end_fetch(n, f->rc, f->em.text);
    }
}

static void begin_job(struct node *n, enum file_job job, const uint8_t sha256[PKI_HASH_BYTES],
                      bool own)
{
    struct fetching *f = &n->updates.fetch;
    memmove(f->what.sha256, sha256, PKI_HASH_BYTES);
    f->busy = f->worked = true;
    f->own = own;
    f->job = job;
    f->em = ERRMSG_INIT;
    f->work.data = n;
    if (own) {
        say(n, RELEASE_VERIFYING, "");
    }
    CHECK(uv_queue_work(&n->loop, &f->work, work, worked) == 0);
}

/* Nodes that keep files for others, and then the authorities: how many, without us. Those of the first kind are made known to the
 * fabric. */
static size_t find_sources(struct node *n, struct uuid ret[RELEASE_SOURCES_MAX + AUTHORITIES_MAX])
{
    struct config_release c;
    struct config_iter it;
    struct config_peer p;
    struct config_authority a;
    struct addr addr;
    char text[ADDRESS_MAX_BYTES + 1];
    size_t count = 0;
    if (!read_config(n, &c)) {
        return 0;
    }
    config_iter_init(&it, c.sources);
    while (count < RELEASE_SOURCES_MAX && config_next(&it, &config_peer_desc, &p) == 1) {
        text_copy(text, sizeof text, p.address);
        if (!fabric_peer_connected(n->fabric, &p.node_id) && addr_parse(text, &addr, NULL) == 0) {
            fabric_peer_set(n->fabric, &p.node_id, &addr, 1);
        }
        ret[count++] = p.node_id;
    }
    config_iter_init(&it, agent_in_force(n->agent)->body.authorities);
    while (count < RELEASE_SOURCES_MAX + AUTHORITIES_MAX &&
           config_next(&it, &config_authority_desc, &a) == 1) {
        if (!uuid_equal(&a.node_id, &n->member->node_id)) {
            ret[count++] = a.node_id;
        }
    }
    return count;
}

static void on_piece(struct fabric_call *call, int rc, struct blob body)
{
    struct node *n = call->data;
    struct fetching *f = &n->updates.fetch;
    struct release_piece p;
    struct errmsg em = ERRMSG_INIT;
    struct uuid sources[RELEASE_SOURCES_MAX + AUTHORITIES_MAX];
    const char *why = rc == -ERR_NOT_FOUND ? "nobody has this file yet" : err_text(rc);
    if (n->stopping) {
        return;
    }
    rc = rc != 0 ? rc : msg_decode(&release_piece_desc, MSG_LENIENT, body, &p);
    if (rc == 0 && p.bytes.len > 0) {
        rc = files_add(n->updates.dir, f->what.sha256, files_part(n->updates.dir, f->what.sha256),
                       p.bytes, &em);
        if (rc != 0) {
            end_fetch(n, rc, em.text);
            return;
        }
        f->asked = 0;
        ask(n);
        return;
    }
    /* The next one goes on where this one ended. */
    f->turn++;
    if (++f->asked >= find_sources(n, sources)) {
        end_fetch(n, rc == 0 ? -ERR_NOT_FOUND : rc, why);
    } else {
        ask(n);
    }
}

static void ask(struct node *n)
{
    struct updates *u = &n->updates;
    struct fetching *f = &u->fetch;
    struct uuid sources[RELEASE_SOURCES_MAX + AUTHORITIES_MAX];
    struct buf body;
    const struct release_piece_ask a = {.sha256 = blob_of(f->what.sha256, PKI_HASH_BYTES),
                                        .offset = files_part(u->dir, f->what.sha256)};
    if (a.offset >= f->size) {
        begin_job(n, JOB_FINISH, f->what.sha256, f->own);
        return;
    }
    const size_t count = find_sources(n, sources);
    if (count == 0) {
        end_fetch(n, -ERR_NOT_FOUND, "there is nobody to ask for it");
        return;
    }
    buf_init(&body, 256);
    msg_encode(&release_piece_ask_desc, &a, &body);
    f->call.data = n;
    int rc = fabric_call_start(n->fabric, &f->call, &sources[f->turn % count], "release.piece",
                               buf_blob(&body), PIECE_TIMEOUT_MS, on_piece);
    buf_fini(&body);
    if (rc != 0) {
        f->turn++; /* somebody else, next time */
        end_fetch(n, rc, err_text(rc));
    }
}

static void fetch(struct node *n, const struct slot *what, uint64_t size, bool own)
{
    struct updates *u = &n->updates;
    struct errmsg em = ERRMSG_INIT;
    const uint64_t have = files_part(u->dir, what->sha256);
    u->fetch.busy = true;
    u->fetch.own = own;
    u->fetch.what = *what;
    u->fetch.size = size;
    u->fetch.asked = 0;
    int rc = files_room(u->dir, (size > have ? size - have : 0) + (own ? size : 0), &em);
    if (rc != 0) {
        end_fetch(n, rc, em.text);
        return;
    }
    if (own) {
        say(n, RELEASE_DOWNLOADING, "");
    }
    ask(n);
}

/* --- what is wanted --- */

/* The program of the package, whose file is always here. */
static void want_packaged(struct node *n, const struct wanted_by *by,
                          const struct config_release *c)
{
    struct updates *u = &n->updates;
    struct errmsg em = ERRMSG_INIT;
    const struct slot package = slots_packaged(launcher_package());
    const struct slot_bad *bad = slots_find_bad(&u->slots, package.sha256);
    if (launcher_release() == NULL) {
        say(n, RELEASE_RUNNING, "");
    } else if (bad != NULL) {
        say(n, RELEASE_ROLLED_BACK, bad->why);
    } else if (wanted_package(launcher_package(), by, &u->slots, &em) != 0) {
        say(n, RELEASE_REFUSED, em.text);
    } else {
        ask_to_begin(n, &package, c);
    }
}

static void want(struct node *n, const struct config_release *c)
{
    struct updates *u = &n->updates;
    struct errmsg em = ERRMSG_INIT;
    struct slots next = u->slots;
    struct slot what = {.is = false};
    uint64_t size = 0;
    uint8_t root[PKI_KEY_BYTES];
    struct wanted_by by = {.root = pki_trust_root_key(n->trust, root) ? root : NULL,
                           .cluster_id = n->member->cluster_id,
                           .own = build_own()};
    u->rollout_id = c->rollout_id;
    put_forms(n, by.forms);
    const bool another = slots_follow(&next, &c->rollout_id);
    int rc = c->release.len == 0 ? 0 : wanted_release(c, &by, &next, &what, &size, &em);
    if ((another || next.keys_seq != u->slots.keys_seq) && !save(n, &next)) {
        return;
    }
    if (rc != 0) {
        say(n, RELEASE_REFUSED, em.text);
        return;
    }
    if (c->release.len == 0) {
        want_packaged(n, &by, c);
        return;
    }
    const uint8_t *runs = launcher_release();
    const struct slot_bad *bad = slots_find_bad(&u->slots, what.sha256);
    if (runs != NULL && memcmp(runs, what.sha256, PKI_HASH_BYTES) == 0) {
        say(n, RELEASE_RUNNING, "");
    } else if (runs == NULL && build_own()->number >= what.number) {
        say(n, RELEASE_RUNNING, build_own()->number == what.number ? "" : "its package is newer");
    } else if (launcher_package()->number >= what.number) {
        want_packaged(n, &by, c); /* the higher release wins */
    } else if (bad != NULL) {
        say(n, RELEASE_ROLLED_BACK, bad->why);
    } else if (!files_have(u->dir, what.sha256)) {
        fetch(n, &what, size, true);
    } else if (!uuid_equal(&u->prepared_for, &c->rollout_id)) {
        begin_job(n, JOB_PREPARE, what.sha256, true);
    } else if (u->useless.text[0] != '\0') {
        say(n, RELEASE_REFUSED, u->useless.text);
    } else {
        ask_to_begin(n, &what, c);
    }
}

/* --- what is kept for others --- */

/* Its size; 0: this node does not keep it. */
static uint64_t kept_size(const struct config_release *c, const uint8_t sha256[PKI_HASH_BYTES])
{
    struct config_iter it;
    struct release_file f;
    config_iter_init(&it, c->kept);
    while (config_next(&it, &release_file_desc, &f) == 1) {
        if (memcmp(f.sha256.data, sha256, PKI_HASH_BYTES) == 0) {
            return f.size;
        }
    }
    return 0;
}

/* Fetches those that are missing in turn, so that one which nobody has keeps no other away. False: none is missing. */
static bool fetch_kept(struct node *n, const struct config_release *c)
{
    struct updates *u = &n->updates;
    struct config_iter it;
    struct release_file f, next = {.size = 0};
    struct slot what = {.is = true};
    uint32_t turn = 0; /* from 1 */
    config_iter_init(&it, c->kept);
    for (uint32_t i = 1; turn <= u->kept_turn && config_next(&it, &release_file_desc, &f) == 1;
         i++) {
        if ((turn == 0 || i > u->kept_turn) && !files_have(u->dir, f.sha256.data)) {
            next = f;
            turn = i;
        }
    }
    if (turn != 0 && clock_mono_ms() >= u->kept_not_before_ms) {
        u->kept_turn = turn;
        memcpy(what.sha256, next.sha256.data, sizeof what.sha256);
        fetch(n, &what, next.size, false);
    }
    return turn != 0;
}

/* Whoever has fetched a file finds out whether it is whole, and this node would not: so it looks, too. */
static void verify_kept(struct node *n, const uint8_t sha256[PKI_HASH_BYTES])
{
    struct updates *u = &n->updates;
    if (!n->stopping && !u->fetch.busy && clock_mono_ms() >= u->verify_not_before_ms) {
        u->verify_not_before_ms = clock_mono_ms() + VERIFY_MS;
        begin_job(n, JOB_VERIFY, sha256, false);
    }
}

static void on_piece_ask(void *data, struct fabric_request *rq, struct blob ask_)
{
    struct node *n = data;
    struct release_piece_ask a;
    struct config_release c;
    struct buf bytes, body;
    buf_init(&bytes, RELEASE_PIECE_BYTES);
    buf_init(&body, RELEASE_PIECE_BYTES + 64);
    int rc = msg_decode(&release_piece_ask_desc, MSG_LENIENT, ask_, &a);
    const uint64_t size = rc == 0 && read_config(n, &c) ? kept_size(&c, a.sha256.data) : 0;
    if (rc == 0 && size == 0) {
        rc = -ERR_NOT_FOUND;
    }
    rc = rc != 0 ? rc : files_read(n->updates.dir, a.sha256.data, a.offset, &bytes);
    if (rc == -ERR_IO || (rc == 0 && (bytes.len == 0 || a.offset + bytes.len >= size))) {
        verify_kept(n, a.sha256.data);
    }
    if (rc == 0) {
        msg_encode(&release_piece_desc, &(struct release_piece){.bytes = buf_blob(&bytes)}, &body);
    }
    fabric_answer(rq, rc, buf_blob(&body));
    buf_fini(&bytes);
    buf_fini(&body);
}

/* From whoever releases: `rap release add` sends it to the node it talks to. */
int here_release_put(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    char hex[2 * PKI_HASH_BYTES + 1];
    uint8_t sha256[PKI_HASH_BYTES];
    struct mp_reader r;
    struct mp_doc d;
    struct buf bytes;
    struct updates *u = &n->updates;
    const struct blob pieces = mp_find(c->args, "bytes");
    const uint64_t size = (uint64_t)mp_find_int(c->args, "size");
    mp_find_str(c->args, "sha256", hex, sizeof hex);
    if (u->dir == NULL || hex_decode(hex, sha256, sizeof sha256) != 0 ||
        size > RELEASE_FILE_BYTES_MAX) {
        return errmsg_set(em, -ERR_INVALID, "sha256 is 64 hex digits, and size at most %u MiB",
                          RELEASE_FILE_BYTES_MAX >> 20);
    }
    int rc = 0;
    buf_init(&bytes, API_ARGS_MAX);
    mp_reader_init(&r, pieces);
    for (uint32_t left = pieces.len == 0 ? 0 : mp_get_array(&r, UINT32_MAX); rc == 0 && left > 0;
         left--) {
        char text[API_VALUE_MAX];
        text_copy(text, sizeof text, mp_get_str(&r, sizeof text - 1));
        const size_t len = strlen(text) / 2;
        uint8_t *room = buf_grow(&bytes, len);
        rc = room == NULL || hex_decode(text, room, len) != 0
                 ? errmsg_set(em, -ERR_INVALID, "bytes are texts of hex digits")
                 : 0;
    }
    bool have = files_have(u->dir, sha256);
    if (rc == 0 && !have && bytes.len > 0) {
        rc = files_room(u->dir, size, em);
        rc = rc != 0 ? rc
                     : files_add(u->dir, sha256, (uint64_t)mp_find_int(c->args, "offset"),
                                 buf_blob(&bytes), em);
    }
    if (rc == 0 && !have && size > 0 && files_part(u->dir, sha256) >= size) {
        rc = files_finish(u->dir, sha256, em);
        have = rc == 0;
    }
    buf_fini(&bytes);
    if (rc == 0) {
        mp_doc_begin(w, &d);
        mp_doc_int(w, &d, "have", (int64_t)(have ? size : files_part(u->dir, sha256)));
        mp_doc_end(w, &d);
    }
    return rc;
}

/* --- the part --- */

static bool is_wanted(void *data, const uint8_t sha256[PKI_HASH_BYTES])
{
    struct node *n = data;
    const struct slots *s = &n->updates.slots;
    struct config_release c;
    return (s->good.is && memcmp(s->good.sha256, sha256, PKI_HASH_BYTES) == 0) ||
           (s->trial.is && memcmp(s->trial.sha256, sha256, PKI_HASH_BYTES) == 0) ||
           (s->before.is && memcmp(s->before.sha256, sha256, PKI_HASH_BYTES) == 0) ||
           (read_config(n, &c) && kept_size(&c, sha256) > 0);
}

static void look(struct node *n)
{
    struct updates *u = &n->updates;
    struct config_release c;
    if (n->stopping || u->dir == NULL) {
        return;
    }
    if (slots_watched(&u->slots) && clock_mono_ms() - u->beat_ms >= SLOTS_BEAT_MS) {
        u->beat_ms = clock_mono_ms();
        slots_beat(u->dir);
    }
    if (launcher_on_trial() && u->slots.trial.is) {
        look_at_trial(n);
        return;
    }
    bool any = read_config(n, &c);
    if (!any || !c.wanted) {
        u->rollout_id = UUID_NIL;
        say(n, RELEASE_IDLE, "");
    }
    if (!any && !slots_watched(&u->slots)) {
        (void)uv_timer_stop(&u->timer);
    } else if (!u->fetch.busy && clock_mono_ms() >= u->not_before_ms) {
        if (c.wanted) {
            want(n, &c);
        }
        if (!n->stopping) {
            look_after(n, &c);
        }
        if (!n->stopping && !u->fetch.busy && !fetch_kept(n, &c) && !slots_watched(&u->slots) &&
            (!c.wanted || u->state == RELEASE_RUNNING || u->state == RELEASE_ROLLED_BACK ||
             u->state == RELEASE_REFUSED)) {
            (void)uv_timer_stop(&u->timer); /* until there is another configuration */
        }
    }
}

static void on_timer(uv_timer_t *t)
{
    look(t->data);
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    (void)cfg;
    (void)mesh;
    wake(n);
}

static int part_open(struct node *n, struct errmsg *em)
{
    struct updates *u = &n->updates;
    (void)em;
    u->dir = launcher_dir(n->member->data_dir);
    u->opened_ms = u->good_ms = clock_mono_ms();
    u->ask = uuid_new();
    slots_read(u->dir, &u->slots);
    u->forms_held = launcher_waits() && slots_hold_forms(&u->slots);
    buf_init(&u->report, RELEASE_REPORT_MAX);
    CHECK(uv_timer_init(&n->loop, &u->timer) == 0);
    u->timer.data = n;
    u->open = true;
    if (agent_in_force(n->agent) != NULL) { /* else what it keeps for others is not known */
        files_sweep(u->dir, is_wanted, n);
    }
    fabric_serve(n->fabric, &(struct fabric_service){
                                .name = "release.piece", .data = n, .request = on_piece_ask});
    return 0;
}

static void part_close(struct node *n)
{
    struct updates *u = &n->updates;
    u->open = false;
    uv_close((uv_handle_t *)&u->timer, NULL);
    buf_fini(&u->report);
    if (!u->fetch.worked) { /* else `worked` does */
        free(u->dir);
        u->dir = NULL;
    }
}

static void document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    char number[24];
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)build_own()->number);
    mp_doc_str(w, doc, "release", number);
    mp_doc_str(w, doc, "release_state", release_state_word(n->updates.state));
}

const struct part updates_part = {.open = part_open,
                                  .configure = configure,
                                  .report = report,
                                  .document = document,
                                  .close = part_close};
