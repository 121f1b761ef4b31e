/* A look, twice a second while there is something to do:
 *
 *     on trial ── well for a while ──> promoted ── everybody has it ──> settled        (agent/update/slots.h)
 *     wanted ── signed? ── here? ── no ──> fetch, a piece at a time, from whoever keeps it
 *                            └──── yes ──> does it start? ──> ask whether to begin ──> `trial` is written, and the node stops
 *     kept for others ── missing, or found damaged after it was passed on ──> fetch
 *
 * The files themselves are the business of updates_files.c. */
#include "node/update/updates.h"

#include "node/node_impl.h"

#include "admin/server/api.h"
#include "agent/update/files.h"
#include "agent/update/launcher.h"
#include "agent/update/wanted.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "node/update/host_programs.h"
#include "pki/release.h"

#define LOOK_MS 500
#define WELL_MS 3000     /* for so long, and it is no trial any more */
#define PROVED_MS 600000 /* for so long, and earlier crashes are forgotten */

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

void updates_say(struct node *n, enum release_state state, const char *detail)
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
    char short_programs[RELEASE_PROGRAMS_TEXT_MAX + 1];
    char short_detail[RELEASE_REPORT_MAX / 2];
    text_copy(short_programs, sizeof short_programs, blob_str(host_programs_problem(n)));
    text_copy(short_detail, sizeof short_detail, blob_str(u->detail)); /* so that both fit */
    const struct release_report r = {.number = build_own()->number,
                                     .state = u->state,
                                     .rollout_id = u->rollout_id,
                                     .detail = blob_str(short_detail),
                                     .programs = blob_str(short_programs),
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
        updates_say(n, RELEASE_WAITING, em.text);
        n->updates.not_before_ms = clock_mono_ms() + UPDATES_RETRY_MS;
        return false;
    }
    n->updates.slots = *s;
    host_programs_wake(n);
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
        updates_say(n, RELEASE_STARTING, "");
        begin_anew(n);
    }
}

bool updates_read_config(struct node *n, struct config_release *ret)
{
    const struct config *cfg = n->agent == NULL ? NULL : agent_in_force(n->agent);
    *ret = (struct config_release){.wanted = false};
    /* The section is absent if the cluster has no release keys. */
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
        updates_say(n, RELEASE_WAITING, em.text);
        n->updates.not_before_ms = clock_mono_ms() + UPDATES_RETRY_MS;
    } else if (!uuid_equal(&c->go, &n->updates.ask)) {
        updates_say(n, RELEASE_READY, "");
    } else if (forms_are_due(n, what)) { /* in its turn, for an authority is away meanwhile */
        log_info(LOG_BASE, "restarting", "why=\"%s\"",
                 "migrating this node's data to the new storage format");
        updates_say(n, RELEASE_MIGRATING, "");
        n->restart = true;
        node_stop(n);
    } else {
        try_release(n, what, c);
    }
}

/* --- on trial, and new --- */

/* Whether this process is the release's program. The signatures are not checked. */
static bool is_running(struct blob release, struct release_manifest *ret)
{
    struct release_file f;
    const uint8_t *runs = launcher_release();
    return runs != NULL && release_read(release, NULL, ret, NULL) == 0 &&
           release_file_for(ret, build_own()->system, &f) == 0 &&
           memcmp(runs, f.sha256.data, PKI_HASH_BYTES) == 0;
}

static void look_at_trial(struct node *n)
{
    struct updates *u = &n->updates;
    const uint64_t now = clock_mono_ms();
    /* Where no authority was in reach before, that is no fault of this one. */
    bool well = node_is_ready(n) ||
                (!u->slots.reached && now - u->opened_ms > u->slots.window_ms / 2);
    struct config_release c;
    if (updates_read_config(n, &c) && !c.wanted) { /* it was called off */
        struct slots next = u->slots;
        slots_lose(&next);
        if (save(n, &next)) {
            updates_say(n, RELEASE_ROLLING_BACK, "");
            begin_anew(n);
        }
        return;
    }
    struct release_manifest m;
    if (is_running(c.release, &m)) { /* The daemon that fetched the release may not store them. */
        host_programs_remember(n, &c, launcher_release());
    }
    updates_say(n, RELEASE_HEALTH_CHECKING, "");
    u->well_since_ms = !well ? 0 : u->well_since_ms == 0 ? now : u->well_since_ms;
    if (well && now - u->well_since_ms >= WELL_MS) {
        struct slots next = u->slots;
        slots_promote(&next);
        if (save(n, &next)) {
            u->good_ms = now;
            log_info(LOG_BASE, "release is healthy", "number=%llu",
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
            log_info(LOG_BASE, "release is now permanent", "number=%llu",
                     (unsigned long long)build_own()->number);
        }
    } else if (had_ms >= PROVED_MS && slots_forgive(&next)) {
        (void)save(n, &next);
    }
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
        updates_say(n, RELEASE_RUNNING, "");
    } else if (bad != NULL) {
        updates_say(n, RELEASE_ROLLED_BACK, bad->why);
    } else if (wanted_package(launcher_package(), by, &u->slots, &em) != 0) {
        updates_say(n, RELEASE_REFUSED, em.text);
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
        /* A change of keys is no failure of a node that verified the release when it installed it. */
        struct release_manifest m;
        updates_say(n, is_running(c->release, &m) ? RELEASE_RUNNING : RELEASE_REFUSED, em.text);
        return;
    }
    if (c->release.len == 0) {
        want_packaged(n, &by, c);
        return;
    }
    const uint8_t *runs = launcher_release();
    const struct slot_bad *bad = slots_find_bad(&u->slots, what.sha256);
    if (files_have(u->dir, what.sha256)) {
        host_programs_remember(n, c, what.sha256);
    }
    if (runs != NULL && memcmp(runs, what.sha256, PKI_HASH_BYTES) == 0) {
        updates_say(n, RELEASE_RUNNING, "");
    } else if (runs == NULL && build_own()->number >= what.number) {
        updates_say(n, RELEASE_RUNNING,
                    build_own()->number == what.number ? "" : "the installed package is newer");
    } else if (launcher_package()->number >= what.number) {
        want_packaged(n, &by, c); /* the higher release wins */
    } else if (bad != NULL) {
        updates_say(n, RELEASE_ROLLED_BACK, bad->why);
    } else if (!files_have(u->dir, what.sha256)) {
        updates_fetch(n, &what, size, true);
    } else if (!uuid_equal(&u->prepared_for, &c->rollout_id)) {
        updates_begin_job(n, JOB_PREPARE, what.sha256, true);
    } else if (u->useless.text[0] != '\0') {
        updates_say(n, RELEASE_REFUSED, u->useless.text);
    } else {
        ask_to_begin(n, &what, c);
    }
}

/* --- the part --- */

static void on_timer(uv_timer_t *t);

void updates_wake(struct node *n)
{
    if (n->updates.open && !uv_is_active((uv_handle_t *)&n->updates.timer)) {
        CHECK(uv_timer_start(&n->updates.timer, on_timer, 0, LOOK_MS) == 0);
    }
}

static bool is_in_slot(void *data, const uint8_t sha256[PKI_HASH_BYTES])
{
    const struct slots *s = data;
    return (s->good.is && memcmp(s->good.sha256, sha256, PKI_HASH_BYTES) == 0) ||
           (s->trial.is && memcmp(s->trial.sha256, sha256, PKI_HASH_BYTES) == 0) ||
           (s->before.is && memcmp(s->before.sha256, sha256, PKI_HASH_BYTES) == 0);
}

static bool is_wanted(void *data, const uint8_t sha256[PKI_HASH_BYTES])
{
    struct node *n = data;
    struct config_release c;
    return is_in_slot(&n->updates.slots, sha256) ||
           (updates_read_config(n, &c) && updates_kept_size(&c, sha256) > 0) ||
           workload_releases_use(n, sha256);
}

void updates_sweep(struct node *n)
{
    files_sweep_trees(n->updates.dir, is_in_slot, &n->updates.slots);
    if (agent_in_force(n->agent) != NULL) { /* else what it keeps for others is not known */
        files_sweep(n->updates.dir, is_wanted, n);
    }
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
    bool any = updates_read_config(n, &c);
    if (!any || !c.wanted) {
        u->rollout_id = UUID_NIL;
        updates_say(n, RELEASE_IDLE, "");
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
        if (!n->stopping && !u->fetch.busy && !updates_fetch_kept(n, &c) &&
            !slots_watched(&u->slots) &&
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
    updates_wake(n);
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
    updates_sweep(n);
    fabric_serve(n->fabric, &(struct fabric_service){.name = "release.piece",
                                                     .data = n,
                                                     .request = updates_on_piece_ask});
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

/* The version name of the release that runs; "" for the package's program. */
static void running_name(struct node *n, char ret[NAME_MAX_BYTES + 1])
{
    const struct slots *s = &n->updates.slots;
    const struct slot *const slots[] = {&s->good, &s->trial, &s->before};
    const uint8_t *runs = launcher_release();
    struct release_manifest m;
    struct config_release c;
    ret[0] = '\0';
    if (updates_read_config(n, &c) && is_running(c.release, &m)) {
        text_copy(ret, NAME_MAX_BYTES + 1, m.version);
        return;
    }
    for (size_t i = 0; runs != NULL && i < ARRAY_SIZE(slots); i++) {
        if (slots[i]->is && memcmp(slots[i]->sha256, runs, PKI_HASH_BYTES) == 0) {
            (void)snprintf(ret, NAME_MAX_BYTES + 1, "%s", slots[i]->name);
        }
    }
}

void updates_name_of_number(struct node *n, uint64_t number, char ret[NAME_MAX_BYTES + 1])
{
    const struct slots *s = &n->updates.slots;
    ret[0] = '\0';
    if (number == build_own()->number) {
        running_name(n, ret);
    } else if (number == s->good.number || number == s->before.number) {
        text_copy(ret, NAME_MAX_BYTES + 1,
                  blob_str(number == s->good.number ? s->good.name : s->before.name));
    }
}

static void metrics(struct node *n, struct prom *p)
{
    char name[NAME_MAX_BYTES + 1];
    running_name(n, name);
    prom_family(
        p, PROM_GAUGE, "rap_release_info",
        "Always 1. The label has the running release, and is empty for the package's program.");
    prom_labelled(p, "release", name, 1);
    prom_family(p, PROM_GAUGE, "rap_release_state", "1 for the current update state of this node.");
    for (uint64_t state = 0; release_state_word(state) != NULL; state++) {
        prom_labelled(p, "state", release_state_word(state), state == n->updates.state);
    }
}

static void document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    char number[24], name[NAME_MAX_BYTES + 1];
    running_name(n, name);
    if (launcher_release() != NULL) {
        mp_doc_str(w, doc, "release_name", name[0] == '\0' ? build_version() : name);
    }
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)build_own()->number);
    mp_doc_str(w, doc, "package_version", launcher_package()->version);
    mp_doc_str(w, doc, "release", number);
    mp_doc_str(w, doc, "release_state", release_state_word(n->updates.state));
}

const struct part updates_part = {.open = part_open,
                                  .configure = configure,
                                  .report = report,
                                  .document = document,
                                  .metrics = metrics,
                                  .close = part_close};
