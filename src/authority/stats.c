/* What an authority says of itself: looks, changes nothing but what it remembers of the scans. */
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/trust/trust.h"
#include "authority/nouns/membership/authority.h"
#include "authority/authority_impl.h"

#include "authority/consensus/raft_log.h"
#include "authority/mirror/mirror.h"
#include "authority/nouns/operations/fault.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/request.h"
#include "authority/node_api/serve.h"
#include "authority/maintenance/upkeep.h"
#include "base/file.h"

#include <sys/stat.h>

#define COUNT_EVERY_MS 5000

static uint64_t file_bytes(const char *dir, const char *name)
{
    struct stat st;
    char *path = path_join(dir, name);
    uint64_t bytes = stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
    free(path);
    return bytes;
}

static void count_joins(struct authority *a)
{
    struct db_stmt *st = requests_by_status(state_db(a));
    while (db_step(st) == 1) {
        const char *status = db_col_text(st, "status");
        uint64_t n = (uint64_t)db_col_int(st, "n");
#define TAKE_(name) a->counts.joins.name = strcmp(status, #name) == 0 ? n : a->counts.joins.name;
        AUTHORITY_JOINS(TAKE_)
#undef TAKE_
    }
    db_done(st);
}

static void count_nodes(struct authority *a)
{
    struct db_stmt *st = nodes_by_health(state_db(a));
    while (db_step(st) == 1) {
        const char *health = db_col_text(st, "health_status");
        uint64_t n = (uint64_t)db_col_int(st, "n");
#define TAKE_(name) a->counts.nodes.name = strcmp(health, #name) == 0 ? n : a->counts.nodes.name;
        AUTHORITY_HEALTHS(TAKE_)
#undef TAKE_
    }
    db_done(st);
}

static void count_rollouts(struct authority *a)
{
    struct db_stmt *st = rollout_counts(state_db(a));
    if (db_step(st) == 1) {
        a->counts.rollouts.running = (uint64_t)db_col_int(st, "running");
        a->counts.rollouts.paused = (uint64_t)db_col_int(st, "paused");
        a->counts.rollouts.halted = (uint64_t)db_col_int(st, "halted");
        a->counts.rollouts.failed_nodes = (uint64_t)db_col_int(st, "failed_nodes");
        a->counts.rollouts.blocked_releases = (uint64_t)db_col_int(st, "blocked_releases");
    }
    db_done(st);
}

static void count(struct authority *a)
{
    uint64_t now = authority_mono_ms();
    if (!state_is_known(a)) {
        return;
    }
    if (a->counted_ms == 0 || now - a->counted_ms >= COUNT_EVERY_MS) {
        a->counted_ms = now;
        a->counts = (struct authority_counts){0};
        count_joins(a);
        count_nodes(a);
        count_rollouts(a);
    }
}

static void put_members(const struct authority *a, const struct core_status *s,
                        struct authority_stats *ret)
{
    for (size_t i = 0; i < s->members_count && i < ARRAY_SIZE(ret->members); i++) {
        ret->members[i].node_id = s->members[i].node_id;
        ret->members[i].self = uuid_equal(&s->members[i].node_id, &a->cfg.node_id);
        ret->members[i].voter = s->members[i].raft_role == RAFT_VOTER;
        ret->members[i].in_contact = s->members[i].in_contact;
        ret->members[i].contact_known = s->members[i].contact != CORE_CONTACT_UNKNOWN;
        ret->members[i].match_index = s->members[i].match_index;
        ret->members_count++;
    }
}

static void put_mirror(struct authority *a, struct authority_stats *ret)
{
    struct mirror_stats m;
    mirror_stats(a->mirror, &m);
    ret->mirror_enabled = m.enabled;
    ret->mirror_required = m.required;
    ret->mirror_following = m.state == MIRROR_FOLLOWING || m.state == MIRROR_VERIFYING;
    ret->mirror_alarm = m.alarmed;
    ret->mirror_available = m.available;
    ret->mirror_position_known = m.position_known;
    ret->mirror_state = mirror_state_name(m.state);
    ret->mirror_index = m.acked;
    ret->mirror_lag_entries = m.lag_entries;
    ret->mirror_lag_ms = m.lag_ms;
    ret->mirror_rows = m.rows;
}

void authority_stats(struct authority *a, struct authority_stats *ret)
{
    struct core_status s;
    struct fsm_position pos;
    core_status(a->core, &s);
    fsm_position(a->fsm, &pos);
    const struct core_stats *cs = core_stats(a->core);
    count(a);
    *ret = (struct authority_stats){
        .leads = s.role == CORE_LEADER,
        .state_known = state_is_known(a),
        .last_index = s.last_index,
        .snapshot_index = core_snapshot_index(a->core),
        .commands = cs->commands,
        .commit = &cs->commit,
        .lost_proposals = cs->lost_proposals,
        .state_bytes = fsm_bytes(a->fsm),
        .log_bytes = file_bytes(a->dir, "raft.db") + file_bytes(a->dir, "raft.db-wal"),
        .audit_seq = pos.audit_seq,
        .refused = a->serve->refused,
        .counts = a->counts,
    };
    struct subscriber *sub;
    LIST_FOREACH(sub, &a->serve->subscribers, link)
    {
        ret->subscribers++;
    }
    struct enrolling *e;
    LIST_FOREACH(e, &a->serve->enrolling, link)
    {
        ret->enrolling++;
    }
    put_members(a, &s, ret);
    put_mirror(a, ret);
}

/* Whether this node is an authority: by the state, or by the members in its log until the state is known. */
static bool is_member(const struct authority *a, const struct core_status *s)
{
    bool listed = false;
    for (size_t i = 0; !state_is_known(a) && i < s->members_count; i++) {
        listed = listed || uuid_equal(&s->members[i].node_id, &a->cfg.node_id);
    }
    if (listed) {
        return true;
    }
    return authority_is_present(a->fsm, &a->cfg.node_id);
}

/* The log does not tell one that was removed: it stopped with the removal. */
#define REFUSED_MS 60000

void authority_state(const struct authority *a, struct authority_state *ret)
{
    struct core_status s;
    struct fsm_position pos;
    int64_t faults;
    core_status(a->core, &s);
    fsm_position(a->fsm, &pos);
    *ret = (struct authority_state){
        .raft_role = s.role == CORE_LEADER     ? "leader"
                     : s.role == CORE_FOLLOWER ? "follower"
                                               : "candidate",
        .quorum = s.quorum,
        .known = state_is_known(a),
        .member = is_member(a, &s),
        .revoked = !s.quorum && a->serve->refused_ms != 0 &&
                   authority_mono_ms() - a->serve->refused_ms < REFUSED_MS,
        .epoch = authority_epoch(a),
        .term = s.term,
        .index = s.applied_index,
        .commit_index = s.commit_index,
        .voters = s.voters,
        .seen = s.seen,
        .seen_all = s.seen_all,
        .needed = s.needed,
        .leader_contact_ms = s.leader_contact_ms,
        .clock_ahead_ms = a->clock_ahead_ms,
    };
    (void)core_clock_ahead_ms(a->core, &ret->clock_ahead_ms);
    if (!authority_is_upgrading(a)) {
        ret->alarms = trust_alarms(a->fsm);
        (void)faults_on(state_db(a), fsm_level(a->fsm), authority_now_ms(a), &faults);
        ret->faults = (unsigned)faults;
        ret->forgeries = forgery_count(a);
    }
    ret->level = fsm_level(a->fsm);
    ret->level_known = fsm_level_known(a->fsm);
    ret->level_waits = a->leader_since_ms != 0 && ret->level < ret->level_known
                           ? a->upkeep->before_level.why
                           : "";
    ret->log_form = raft_log_form(a->store);
    memcpy(ret->digest, pos.digest, sizeof ret->digest);
    struct signed_recovery whole;
    struct recovery_statement statement;
    if (msg_decode(&signed_recovery_desc, MSG_LENIENT, raft_io_statement(&a->io), &whole) == 0 &&
        recovery_statement_decode(whole.body, &statement) == 0) {
        ret->recovery_kind = recovery_kind_name(statement.kind);
        ret->base_index = statement.base_index;
        ret->base_term = statement.base_term;
        ret->recovered_at_ms = statement.time_ms;
    }
    const struct uuid *leader = s.leader == 0 ? NULL : raft_net_node(a, s.leader);
    if (leader != NULL) {
        ret->leader = *leader;
    }
    ret->state = !ret->member  ? "recovering"
                 : !s.quorum   ? "no_quorum"
                 : !ret->known ? "recovering"
                               : "healthy";
    if (ret->member && upgrade_describe(a, ret->upgrade_waits)) {
        ret->state = "upgrading";
    }
    ret->epoch_rival = a->fence.rival;
    if (a->fence.fenced) {
        ret->state = "fenced";
        ret->fenced_by = a->fence.epoch;
        ret->divergence_rows = a->fence.divergence.rows_total;
    }
}
