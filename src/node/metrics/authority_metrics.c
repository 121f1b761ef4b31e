/* What an authority measures of itself, with names and units. */
#include "node/node_impl.h"

static void one_of(struct prom *p, const char *label, const char *const *names, size_t count,
                   const char *now)
{
    for (size_t i = 0; i < count; i++) {
        prom_labelled(p, label, names[i], strcmp(names[i], now) == 0);
    }
}

static void put_raft_state(struct node *n, struct prom *p, const struct authority_state *st)
{
    static const char *const roles[] = {"leader", "follower", "candidate"};
    static const char *const states[] = {"healthy", "no_quorum", "recovering", "upgrading",
                                         "fenced"};
    char leader[UUID_TEXT_MAX];
    (void)n;
    prom_family(p, PROM_GAUGE, "rap_raft_role", "1 for the current Raft role of this authority.");
    one_of(p, "role", roles, ARRAY_SIZE(roles), st->raft_role);
    prom_family(p, PROM_GAUGE, "rap_authority_state", "1 for the current state of this authority.");
    one_of(p, "state", states, ARRAY_SIZE(states), st->state);
    prom_gauge(p, "rap_raft_quorum", "1 while this authority is in contact with a quorum.",
               st->quorum);
    prom_gauge(p, "rap_raft_term", "Term.", st->term);
    prom_gauge(p, "rap_raft_epoch", "Recovery epoch. Starts at 1 and increases with each recovery.",
               st->epoch);
    prom_gauge(p, "rap_raft_commit_index",
               "Index of the last Raft log entry known to be committed.", st->commit_index);
    prom_gauge(p, "rap_raft_applied_index",
               "Index of the last Raft log entry applied on this authority.", st->index);
    prom_gauge(p, "rap_raft_voters", "Number of voters in the current Raft configuration.",
               st->voters);
    if (st->seen_all) {
        prom_gauge(
            p, "rap_raft_voters_in_contact",
            "Number of voters in contact with the leader, including the leader. Absent if unknown.",
            st->seen);
    }
    prom_family(p, PROM_GAUGE, "rap_raft_leader_contact_seconds",
                "Time since the last contact with the leader. 0 on the leader.");
    prom_ms(p, (int64_t)st->leader_contact_ms);
    prom_family(p, PROM_GAUGE, "rap_raft_clock_ahead_seconds",
                "Offset of this authority's clock ahead of the clocks of a quorum.");
    prom_ms(p, st->clock_ahead_ms);
    uuid_format(&st->leader, leader);
    prom_family(p, PROM_GAUGE, "rap_raft_leader_info",
                "1 if the leader is known, with its node ID in the label. Otherwise 0.");
    prom_labelled(p, "node_id", uuid_is_nil(&st->leader) ? "" : leader, !uuid_is_nil(&st->leader));
    prom_gauge(p, "rap_state_known",
               "1 when the replicated state is loaded. 0 after a start without a quorum, when "
               "metrics derived from the state are omitted.",
               st->known);
    if (!st->known) {
        return;
    }
    prom_gauge(p, "rap_state_level", "Schema level of the replicated state.", st->level);
    prom_gauge(p, "rap_state_level_known", "Highest schema level that this version supports.",
               st->level_known);
    prom_gauge(p, "rap_certificate_alarms",
               "Number of cluster certificates that have expired or expire soon.", st->alarms);
    prom_gauge(p, "rap_forgeries_reported", "Forgeries reported in the last 24 hours.",
               st->forgeries);
}

static void put_members(struct prom *p, const struct authority_stats *s)
{
    char id[UUID_TEXT_MAX];
    prom_family(
        p, PROM_GAUGE, "rap_raft_peer_in_contact",
        "1 if the authority is in contact with the leader, otherwise 0. Absent if unknown.");
    for (size_t i = 0; i < s->members_count; i++) {
        if (!s->members[i].self && s->members[i].contact_known) {
            uuid_format(&s->members[i].node_id, id);
            prom_labelled(p, "peer", id, s->members[i].in_contact);
        }
    }
    if (!s->leads) {
        return;
    }
    prom_family(p, PROM_GAUGE, "rap_raft_peer_lag_entries",
                "Number of log entries by which the authority lags. Reported by the leader.");
    for (size_t i = 0; i < s->members_count; i++) {
        uint64_t match = s->members[i].match_index;
        if (!s->members[i].self) {
            uuid_format(&s->members[i].node_id, id);
            prom_labelled(p, "peer", id, s->last_index > match ? s->last_index - match : 0);
        }
    }
}

static void put_commands(struct prom *p, const struct authority_stats *s)
{
    static const char *const outcomes[] = {"ok", "refused", "replayed"};
    prom_family(p, PROM_COUNTER, "rap_commands_total",
                "Log commands applied on this authority since it started, by kind and outcome.");
    for (uint64_t kind = 0; kind <= CMD_KIND_MAX; kind++) {
        for (size_t i = 0; i < ARRAY_SIZE(outcomes) && cmd_kind_name(kind) != NULL; i++) {
            if (s->commands[kind][i] != 0) {
                prom_label(p, "kind", cmd_kind_name(kind));
                prom_labelled(p, "outcome", outcomes[i], s->commands[kind][i]);
            }
        }
    }
    prom_family(p, PROM_HISTOGRAM, "rap_command_commit_seconds",
                "Time from the proposal of a command on this leader until it is applied.");
    prom_histogram(p, s->commit);
    prom_counter(p, "rap_commands_lost_total",
                 "Commands whose outcome was unknown when this authority lost leadership.",
                 s->lost_proposals);
}

static void put_state(struct prom *p, const struct authority_stats *s)
{
    static const char *const refusals[] = {"join", "handshake", "service", "command"};
    prom_gauge(p, "rap_raft_last_index", "Index of the last entry in this authority's Raft log.",
               s->last_index);
    prom_gauge(p, "rap_raft_snapshot_index",
               "Log index of the last Raft snapshot, or 0 if there is none.", s->snapshot_index);
    prom_gauge(p, "rap_raft_log_bytes", "Size of raft.db and its write-ahead log.", s->log_bytes);
    prom_gauge(p, "rap_state_bytes", "Size of the replicated state in memory.", s->state_bytes);
    prom_gauge(p, "rap_config_subscribers",
               "Number of nodes that receive their configuration from this authority.",
               s->subscribers);
    prom_gauge(p, "rap_enrolling",
               "Number of hosts that are connected to this authority and await join approval.",
               s->enrolling);
    prom_family(p, PROM_COUNTER, "rap_refusals_total",
                "Requests that this authority refused, by kind.");
    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
        prom_labelled(p, "what", refusals[i], s->refused[i]);
    }
}

/* Read from the replicated state. */
static void put_counts(struct prom *p, const struct authority_stats *s)
{
    prom_gauge(p, "rap_audit_head", "Sequence number of the last audit event.", s->audit_seq);
    prom_family(p, PROM_GAUGE, "rap_join_requests",
                "Number of join requests, by status. Updated at most every 5 s.");
#define PUT_(name) prom_labelled(p, "status", #name, s->counts.joins.name);
    AUTHORITY_JOINS(PUT_)
#undef PUT_
    prom_family(p, PROM_GAUGE, "rap_nodes",
                "Number of nodes, by health (stale means offline). Updated at most every 5 s.");
#define PUT_(name) prom_labelled(p, "health", #name, s->counts.nodes.name);
    AUTHORITY_HEALTHS(PUT_)
#undef PUT_
}

static void put_rollouts(struct prom *p, const struct authority_stats *s)
{
    prom_family(p, PROM_GAUGE, "rap_rollouts",
                "Number of unfinished rollouts of releases and manifests, by status. Updated at "
                "most every 5 s.");
    prom_labelled(p, "status", "running", s->counts.rollouts.running);
    prom_labelled(p, "status", "paused", s->counts.rollouts.paused);
    prom_labelled(p, "status", "halted", s->counts.rollouts.halted);
    prom_gauge(p, "rap_release_failed_nodes",
               "Number of nodes that failed in a release rollout that has not ended.",
               s->counts.rollouts.failed_nodes);
    prom_gauge(p, "rap_releases_blocked", "Number of blocked releases.",
               s->counts.rollouts.blocked_releases);
}

static void put_mirror(struct prom *p, const struct authority_stats *s)
{
    prom_gauge(p, "rap_mirror_enabled", "1 when the PostgreSQL mirror is enabled.",
               s->mirror_enabled);
    if (!s->mirror_enabled) {
        return;
    }
    prom_gauge(p, "rap_mirror_required",
               "1 when security-sensitive changes are refused while the mirror is unavailable.",
               s->mirror_required);
    prom_gauge(p, "rap_mirror_alarm",
               "1 when the PostgreSQL mirror has an alarm and cannot be trusted.", s->mirror_alarm);
    if (!s->leads) {
        return; /* only the leader writes, and knows these */
    }
    prom_gauge(p, "rap_mirror_following",
               "1 while the PostgreSQL mirror is replicating. Reported by the leader.",
               s->mirror_following);
    prom_gauge(
        p, "rap_mirror_available",
        "1 while the mirror is current enough for changes that require it. Reported by the leader.",
        s->mirror_available);
    prom_family(
        p, PROM_GAUGE, "rap_mirror_lag_seconds",
        "Age of the oldest log entry not yet written to PostgreSQL. Reported by the leader.");
    prom_ms(p, (int64_t)s->mirror_lag_ms);
    if (s->mirror_position_known) {
        prom_gauge(p, "rap_mirror_lag_entries",
                   "Number of log entries not yet written to PostgreSQL. Reported by the leader.",
                   s->mirror_lag_entries);
        prom_gauge(p, "rap_mirror_index",
                   "Index of the last log entry written to PostgreSQL. Reported by the leader.",
                   s->mirror_index);
    }
    prom_counter(p, "rap_mirror_rows_total", "Rows that this authority has written to PostgreSQL.",
                 s->mirror_rows);
}

void node_authority_metrics(struct node *n, struct prom *p)
{
    prom_gauge(p, "rap_authority", "1 when this node is an authority.", n->authority != NULL);
    if (n->authority == NULL) {
        return;
    }
    struct authority_state st;
    struct authority_stats s;
    authority_state(n->authority, &st);
    authority_stats(n->authority, &s);
    put_raft_state(n, p, &st);
    put_members(p, &s);
    put_commands(p, &s);
    put_state(p, &s);
    if (s.state_known) {
        put_counts(p, &s);
        put_rollouts(p, &s);
        put_mirror(p, &s);
    }
    if (s.state_known && s.leads) {
        authority_health_metrics(n->authority, p);
    }
}
