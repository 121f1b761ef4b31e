/* Life of a Raft member, and the turn of its loop.
 *
 * libraft calls us from inside its steps (apply, snapshot, step_cb); nothing there calls upward:
 * it takes notes and asks for core_flush, which on the same turn
 *     fires finished requests -> sees what role we have -> completes reads -> submits a batch. */
#include "authority/consensus/core_impl.h"

#include "base/log.h"
#include "pki/pki.h"

/* Of entries sent and not yet acknowledged. libraft's 32 would make a catching-up member wait for
 * an answer every 32 entries; a message is bounded by bytes anyway. */
#define MAX_INFLIGHT_ENTRIES 4096
/* After which a snapshot is sent again to a member that answers but did not install it, because it
 * was busy with its own. One still on its way is not sent twice. */
#define INSTALL_SNAPSHOT_TIMEOUT_MS 10000

raft_id core_raft_id(const struct uuid *node_id)
{
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(blob_of(node_id->b, sizeof node_id->b), hash);
    raft_id id = 0;
    for (int i = 0; i < 8; i++) {
        id = id << 8 | hash[i];
    }
    id &= ~(1ull << 63);
    return id == 0 ? 1 : id;
}

void core_want_flush(struct core *c)
{
    if (!c->flush_wanted && !c->closing) {
        c->flush_wanted = true;
        c->env->want_flush(c->env->data);
    }
}

void core_fail(struct core *c, const char *fmt, ...)
{
    if (c->failed) {
        return;
    }
    char why[320];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(why, sizeof why, fmt, ap);
    va_end(ap);
    c->failed = true;
    c->env->fatal(c->env->data, why);
}

/* --- called by libraft --- */

struct applying {
    struct core *core;
    uint64_t index;
    size_t unread; /* commands that say nothing */
};

/* An honest leader proposes nothing of that kind (core_propose). */
static void tell_unread(const struct applying *a, uint64_t term, const char *why)
{
    static struct log_limit limit;
    if (log_allow(&limit, 10)) {
        log_error(LOG_AUTHORITY, "a leader proposed an unreadable entry",
                  "index=%llu term=%llu commands=%zu error=\"%s\" next=\"every authority rejected "
                  "the entry; investigate the leader of that term\"",
                  (unsigned long long)a->index, (unsigned long long)term, a->unread, why);
    }
}

static void on_results(void *data, size_t n, const struct fsm_result *results)
{
    struct applying *a = data;
    for (size_t i = 0; i < n; i++) {
        enum core_outcome outcome = results[i].replayed  ? CORE_REPLAYED
                                    : results[i].rc != 0 ? CORE_REFUSED
                                                         : CORE_OK;
        CHECK(results[i].kind <= CMD_KIND_MAX);
        a->core->stats.commands[results[i].kind][outcome]++;
        a->unread += results[i].unread;
    }
    core_keep_results(a->core, a->index, n, results);
}

static int apply(struct raft_fsm *rf, const struct raft_buffer *buf, void **result)
{
    struct core *c = rf->data;
    struct applying a = {.core = c, .index = raft_last_applied(&c->raft) + 1};
    struct errmsg em = ERRMSG_INIT;
    struct blob entry;
    *result = NULL;
    if (c->failed) {
        return RAFT_SHUTDOWN;
    }
    uint64_t term = raft_peek_term(&c->raft, a.index);
    if (raft_msg_unpad(blob_of(buf->base, buf->len), &entry) != 0) {
        entry = blob_of(NULL, 0); /* whoever leads may send any bytes */
    }
    core_announce_commit(c, a.index);
    fsm_set_level_told(c->fsm, raft_io_level_told(c->config.io));
    int rc = fsm_apply(c->fsm, a.index, term, entry, on_results, &a, &em);
    if (rc != 0) {
        core_fail(c,
                  "entry %llu does not apply here: %s: %.160s (if every authority stops there: "
                  "docs/operate/troubleshooting.md#entry-n-does-not-apply-here)",
                  (unsigned long long)a.index, err_text(rc), em.text);
        return RAFT_SHUTDOWN;
    }
    if (a.unread > 0 || em.text[0] != '\0') {
        tell_unread(&a, term, em.text);
    }
    if (c->env->applied != NULL) {
        c->env->applied(c->env->data, a.index);
    }
    core_snapshot_grow(c, a.index, buf->len);
    core_image_applied(c);
    core_want_flush(c);
    return 0;
}

static void on_step(struct raft *r)
{
    core_want_flush(r->data);
}

/* --- start and end --- */

int core_new(const struct core_config *config, struct core **ret, struct errmsg *em)
{
    uint32_t trailing = config->snapshot_trailing == 0 ? 4096 : config->snapshot_trailing;
    if (config->heartbeat_ms == 0 || config->election_ms <= config->heartbeat_ms ||
        config->election_ms > 60000) {
        return errmsg_set(em, -ERR_INVALID, "the Raft timeouts are out of range");
    }
    if (trailing < 2048 && !config->short_trailing) {
        return errmsg_set(em, -ERR_INVALID,
                          "invalid Raft setting: the log would keep fewer than 2048 trailing "
                          "entries after a snapshot");
    }
    struct core *c = xcalloc(1, sizeof *c);
    c->config = *config;
    c->env = config->env;
    c->fsm = config->fsm;
    c->role = RAFT_FOLLOWER;
    c->raft_fsm = (struct raft_fsm){
        .version = 2,
        .data = c,
        .apply = apply,
        .snapshot = core_take_snapshot,
        .restore = core_restore,
        .snapshot_finalize = core_finish_snapshot,
    };
    char address[UUID_TEXT_MAX];
    uuid_format(&config->node_id, address);
    int rv = raft_init(&c->raft, config->io, &c->raft_fsm, config->id, address);
    if (rv != 0) {
        int rc = errmsg_set(em, -ERR_IO, "raft: %s", raft_errmsg(&c->raft));
        free(c);
        return rc;
    }
    c->raft.data = c;
    c->raft.tracer = NULL; /* it formats each line before it drops it */
    c->raft.legacy.step_cb = on_step;
    raft_set_heartbeat_timeout(&c->raft, config->heartbeat_ms);
    raft_set_election_timeout(&c->raft, config->election_ms);
    raft_set_pre_vote(&c->raft, true);
    raft_set_max_inflight_entries(&c->raft, MAX_INFLIGHT_ENTRIES);
    raft_set_install_snapshot_timeout(&c->raft, INSTALL_SNAPSHOT_TIMEOUT_MS);
    raft_set_capacity_threshold(&c->raft, 0);
    raft_set_snapshot_trailing(&c->raft, trailing);
    core_snapshot_init(c);
    raft_io_on_digest(config->io, &core_digest_ops, c);
    *ret = c;
    return 0;
}

int core_start(struct core *c, struct errmsg *em)
{
    CHECK(!c->started);
    int rv = raft_start(&c->raft);
    if (rv == 0) {
        raft_io_replay(c->config.io);
    }
    if (c->restore_rc != 0) {
        return errmsg_set(em, c->restore_rc, "%s", c->restore_error.text);
    }
    if (rv != 0 || c->failed) {
        return errmsg_set(em, rv == RAFT_CORRUPT ? -ERR_CORRUPT : -ERR_IO, "raft: %s",
                          rv == 0 ? "this authority's copy of the cluster state is unusable"
                                  : raft_errmsg(&c->raft));
    }
    c->started = true;
    c->led_ms = c->env->mono_ms(c->env->data);
    core_want_flush(c);
    return 0;
}

static void raft_closed(struct raft *r)
{
    struct core *c = r->data;
    c->closed = true;
    c->close_cb(c->close_data);
}

void core_close(struct core *c, void (*cb)(void *data), void *data)
{
    CHECK(!c->closing);
    c->closing = true;
    c->close_cb = cb;
    c->close_data = data;
    raft_io_on_digest(c->config.io, NULL, NULL);
    core_fail_pending(c, -ERR_CANCELED);
    core_reads_fail(c, -ERR_CANCELED);
    core_waiters_fail(c, -ERR_CANCELED);
    /* Fires what libraft holds, as lost leadership; the callbacks see `closing`. */
    raft_close(&c->raft, raft_closed);
}

void core_free(struct core *c)
{
    if (c != NULL) {
        CHECK(c->closed);
        core_propose_fini(c);
        core_prepared(c, NULL, NULL);
        core_image_fini(c);
        free(c);
    }
}

/* --- the turn --- */

static uint64_t now_ms(const struct core *c)
{
    return c->env->mono_ms(c->env->data);
}

static void lost_leadership(struct core *c)
{
    c->leader_term = 0;
    c->term_started = false;
    c->level_refused = false;
    core_fail_pending(c, -ERR_NOT_LEADER);
    core_reads_fail(c, -ERR_NOT_LEADER);
}

/* A role lost and won again between two turns is two changes: the term tells. */
static void update_role(struct core *c)
{
    unsigned role = (unsigned)raft_state(&c->raft);
    uint64_t term = raft_current_term(&c->raft);
    raft_id leader = 0;
    const char *address = NULL;
    raft_leader(&c->raft, &leader, &address);
    bool leads = role == RAFT_LEADER;
    bool changed = role != c->role || leader != c->leader;
    if (c->leader_term != 0 && (!leads || c->leader_term != term)) {
        lost_leadership(c);
        changed = true;
    }
    if (leads && c->leader_term == 0) {
        c->leader_term = term;
        c->leads_since_ms = now_ms(c);
        core_digest_reset(c);
        core_propose_term_start(c);
        changed = true;
    }
    c->role = role;
    c->leader = leader;
    if (changed && c->env->role_changed != NULL) {
        c->env->role_changed(c->env->data);
    }
}

void core_flush(struct core *c)
{
    c->flush_wanted = false;
    if (!c->started || c->flushing) {
        return;
    }
    c->flushing = true;
    if (!c->closing && !c->failed) {
        core_snapshot_flush(c);
    }
    if (!c->closing && !c->failed) {
        raft_peek_fire(&c->raft);
    }
    if (!c->closing && !c->failed) {
        update_role(c);
    }
    if (!c->closing && !c->failed) {
        core_reads_finish(c);
    }
    if (!c->closing && !c->failed) {
        core_propose_level(c);
        core_submit(c);
        core_reads_start(c);
    }
    c->flushing = false;
}

void core_tick(struct core *c)
{
    if (c->started && !c->closing && !c->failed) {
        c->led_ms = c->leader != 0 ? now_ms(c) : c->led_ms;
        core_reads_tick(c);
        core_level_tick(c);
        core_clock_tick(c);
        core_image_tick(c);
        raft_io_tick(c->config.io);
    }
}

/* --- who can be reached --- */

static uint64_t contact_window_ms(const struct core *c)
{
    uint64_t half = c->config.election_ms / 2;
    uint64_t least = 3ull * c->config.heartbeat_ms;
    return half > least ? half : least;
}

static bool is_recent(const struct core *c, uint64_t at_ms, uint64_t window_ms)
{
    return at_ms != 0 && now_ms(c) - at_ms <= window_ms;
}

bool core_is_silent(const struct core *c, raft_id id, uint64_t window_ms)
{
    return id != c->config.id && !is_recent(c, raft_io_answered_ms(c->config.io, id), window_ms);
}

/* By what the leader said last. */
static bool is_told_silent(const struct core *c, raft_id id)
{
    for (unsigned i = 0; i < c->told.silent_count; i++) {
        if (c->told.silent[i] == id) {
            return true;
        }
    }
    return false;
}

static raft_id leader_of(const struct core *c)
{
    return c->raft.state == RAFT_FOLLOWER ? c->raft.follower_state.current_leader.id : 0;
}

static bool is_heard_by_leader(const struct core *c)
{
    return c->told.leader != leader_of(c) || !is_told_silent(c, c->config.id);
}

static enum core_contact contact_as_follower(const struct core *c, raft_id id)
{
    raft_id leader = leader_of(c);
    uint64_t window_ms = 2ull * c->config.election_ms;
    bool heard = is_recent(c, raft_io_heard_ms(c->config.io, id), window_ms);
    if (leader == 0) {
        return heard                                ? CORE_CONTACT_YES
               : is_recent(c, c->led_ms, window_ms) ? CORE_CONTACT_UNKNOWN
                                                    : CORE_CONTACT_NO;
    }
    if (!is_heard_by_leader(c)) {
        return id == leader ? CORE_CONTACT_NO : CORE_CONTACT_UNKNOWN;
    }
    if (id == leader) {
        return heard ? CORE_CONTACT_YES : CORE_CONTACT_NO;
    }
    if (c->told.leader != leader) {
        return CORE_CONTACT_UNKNOWN;
    }
    return is_told_silent(c, id) ? CORE_CONTACT_NO : CORE_CONTACT_YES;
}

static enum core_contact contact_of(const struct core *c, const struct raft_server *s)
{
    if (s->id == c->config.id) {
        return CORE_CONTACT_YES;
    }
    if (s->role == RAFT_SPARE) {
        return CORE_CONTACT_UNKNOWN; /* libraft sends it nothing */
    }
    if (c->raft.state != RAFT_LEADER) {
        return contact_as_follower(c, s->id);
    }
    return core_is_silent(c, s->id, contact_window_ms(c)) ? CORE_CONTACT_NO : CORE_CONTACT_YES;
}

static void count_voters(const struct core *c, struct core_status *ret)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    ret->seen_all = true;
    for (unsigned i = 0; i < conf->n; i++) {
        if (conf->servers[i].role == RAFT_VOTER) {
            enum core_contact contact = contact_of(c, &conf->servers[i]);
            ret->voters++;
            ret->seen += contact == CORE_CONTACT_YES;
            ret->seen_all = ret->seen_all && contact != CORE_CONTACT_UNKNOWN;
        }
    }
    ret->needed = ret->voters / 2 + 1;
}

int core_check_leader(const struct core *c)
{
    if (!c->started || c->closing || c->failed) {
        return -ERR_CLOSED;
    }
    if (c->fenced) {
        return -ERR_FENCED;
    }
    if (c->raft.state != RAFT_LEADER || raft_transferee(&c->raft) != 0) {
        return -ERR_NOT_LEADER;
    }
    struct core_status s = {.role = CORE_LEADER};
    count_voters(c, &s);
    return s.seen >= s.needed ? 0 : -ERR_NO_QUORUM;
}

void core_fence(struct core *c)
{
    if (PLANTED("fenced_goes_on")) {
        return;
    }
    c->fenced = true;
    raft_io_fence(c->config.io);
    core_fail_pending(c, -ERR_FENCED);
    core_reads_fail(c, -ERR_FENCED);
    core_want_flush(c);
}

void core_leave(struct core *c, raft_id leader)
{
    raft_io_leave(c->config.io, leader, "the leader does not commit forwarded requests");
}

const struct core_stats *core_stats(const struct core *c)
{
    return &c->stats;
}

uint64_t core_snapshot_index(const struct core *c)
{
    return c->raft.trail.snapshot.index;
}

void core_status_brief(const struct core *c, struct core_status *ret)
{
    struct core_status s = {.role = CORE_FOLLOWER};
    /* The getters take a non-const struct but change nothing. */
    struct raft *r = (struct raft *)(uintptr_t)&c->raft;
    const char *address = NULL;
    raft_leader(r, &s.leader, &address);
    s.term = raft_current_term(r);
    s.commit_index = raft_commit_index(r);
    s.applied_index = raft_last_applied(r);
    s.last_index = raft_last_index(r);
    s.last_term = raft_peek_term(r, s.last_index);
    bool leads = r->state == RAFT_LEADER;
    if (leads) {
        s.role = CORE_LEADER;
    } else if (r->state == RAFT_CANDIDATE) {
        s.role = CORE_CANDIDATE;
    }
    count_voters(c, &s);
    s.configuration_committed = r->configuration_uncommitted_index == 0;
    if (leads) {
        s.quorum = s.seen >= s.needed;
    } else if (s.leader != 0) {
        uint64_t heard_ms = raft_io_heard_ms(c->config.io, s.leader);
        s.leader_contact_ms = now_ms(c) - heard_ms;
        s.quorum = is_recent(c, heard_ms, c->config.election_ms) && is_heard_by_leader(c);
    }
    if (c->fenced) {
        s.quorum = false;
        s.leader = 0;
    }
    *ret = s;
}

void core_status(const struct core *c, struct core_status *ret)
{
    struct core_status s;
    core_status_brief(c, &s);
    struct raft *r = (struct raft *)(uintptr_t)&c->raft;
    bool leads = s.role == CORE_LEADER;
    for (unsigned i = 0; i < r->configuration.n && s.members_count < ARRAY_SIZE(s.members); i++) {
        const struct raft_server *server = &r->configuration.servers[i];
        struct core_member *m = &s.members[s.members_count++];
        raft_index match = 0;
        if (leads) {
            (void)raft_match_index(r, server->id, &match);
        }
        *m = (struct core_member){
            .id = server->id,
            .raft_role = server->role,
            .contact = contact_of(c, server),
            .in_contact = contact_of(c, server) == CORE_CONTACT_YES,
            .match_index = match,
        };
        (void)uuid_parse(server->address, &m->node_id); /* nil when a peer wrote something else */
    }
    *ret = s;
}
