/* What is laid over rows of the state from other rows: whose capability is verified, what became of a
 * role, what a cluster lacks. Derived each time, never stored. */
#include "authority/nouns/access/grants/summary.h"
#include "authority/nouns/membership/capability.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/operations/cluster_health.h"
#include "authority/nouns/network/mesh.h"
#include "base/clock.h"
#include "package/build.h"

static void put_words(struct mp_writer *w, struct db_stmt *st)
{
    size_t at = mp_list_begin(w);
    uint32_t n = 0;
    while (db_step(st) == 1) {
        mp_put_str(w, db_col_text(st, "word"));
        n++;
    }
    db_done(st);
    mp_list_end(w, at, n);
}

void query_node_more(struct fsm *f, const char *node_id, struct mp_writer *w, struct mp_doc *d)
{
    struct db *db = fsm_db(f);
    struct db_stmt *st = db_prepare(db, "SELECT capability AS word FROM node_capabilities"
                                        " WHERE node_id = ? AND verified = 0 ORDER BY capability");
    db_bind_text(st, node_id);
    mp_doc_key(w, d, "unverified_capabilities");
    put_words(w, st);
    st = db_prepare(db,
                    "SELECT iif(json_valid(facts), (facts ->> 'personal_accounts') || coalesce("
                    "', sudo ' || (facts ->> 'personal_sudo') || ', UIDs ' || (facts ->>"
                    " 'personal_uids') || coalesce(', groups ' || nullif(facts ->>"
                    " 'personal_groups', ''), ''), ''), NULL) AS accounts,"
                    " test_telemetry, s.column1 AS ssh FROM nodes LEFT JOIN (VALUES"
                    " ('off'), ('verified'), ('revertible'), ('unverified'), ('outdated'),"
                    " ('broken')) s ON"
                    " ssh = iif(json_valid(facts), facts ->> 'keyless_ssh', NULL) WHERE id = ?");
    db_bind_text(st, node_id);
    const bool found = db_step(st) == 1, has_ssh = found && !db_col_is_null(st, "ssh");
    mp_doc_bool(w, d, "test_telemetry", found && db_col_int(st, "test_telemetry") != 0);
    mp_doc_str(w, d, "keyless_ssh", has_ssh ? db_col_text(st, "ssh") : NULL);
    const char *limits = found ? db_col_text(st, "accounts") : ""; /* a node's own text */
    access_put_text(w, d, "personal_accounts", text_is_clean(limits, strlen(limits)) ? limits : "");
    db_done(st);
    query_node_mesh(f, node_id, w, d);
    st = db_prepare(db, "SELECT m.disabled_at, m.disabled_reason, m.group_id, g.name AS group_name"
                        " FROM cluster_memberships m LEFT JOIN node_groups g ON g.id = m.group_id"
                        " WHERE m.node_id = ?");
    db_bind_text(st, node_id);
    if (db_step(st) == 1) {
        bool grouped = !db_col_is_null(st, "group_id");
        mp_doc_str(w, d, "group_id", grouped ? db_col_text(st, "group_id") : NULL);
        mp_doc_str(w, d, "group_name", grouped ? db_col_text(st, "group_name") : NULL);
        if (!db_col_is_null(st, "disabled_at")) {
            mp_doc_time(w, d, "disabled_at", db_col_int(st, "disabled_at"));
            mp_doc_str(w, d, "disabled_reason", db_col_text(st, "disabled_reason"));
        }
    }
    db_done(st);
}

static const char *assignment_state(struct db *db, const char *node_id, const char *role)
{
    const char *capability = role_capability(blob_str(role));
    const char *state = "effective";
    struct db_stmt *st = db_prepare(db, "SELECT membership_status FROM cluster_memberships"
                                        " WHERE node_id = ?");
    db_bind_text(st, node_id);
    if (db_step(st) == 1 && strcmp(db_col_text(st, "membership_status"), "active") != 0) {
        state = "ineffective";
    }
    db_done(st);
    if (capability[0] == '\0' || strcmp(state, "effective") != 0) {
        return state;
    }
    st = db_prepare(db, "SELECT verified FROM node_capabilities WHERE node_id = ?"
                        " AND capability = ?");
    db_bind_text(st, node_id);
    db_bind_text(st, capability);
    int rc = db_step(st);
    state = rc != 1 ? "capability_gone" : db_col_int(st, "verified") == 0 ? "unverified" : state;
    db_done(st);
    return state;
}

const char *query_role_state(struct db *db, const char *node_id, const char *role)
{
    if (strcmp(role, DESKTOP_ROLE) != 0) {
        return assignment_state(db, node_id, role);
    }
    const char *state = "capability_gone";
    for (const char *const *adapter = desktop_adapters; *adapter != NULL; adapter++) {
        const char *one = assignment_state(db, node_id, *adapter);
        if (node_has_role(db, node_id, *adapter) && strcmp(one, "capability_gone") != 0 &&
            strcmp(state, "effective") != 0) {
            state = one;
        }
    }
    return state;
}

/* --- the cluster --- */

static void put_counts(struct mp_writer *w, struct db_stmt *st)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    while (db_step(st) == 1) {
        mp_doc_int(w, &d, db_col_text(st, "word"), db_col_int(st, "n"));
    }
    db_done(st);
    mp_doc_end(w, &d);
}

/* All nodes less those that are not active, which are few: a join of all costs twice as much, and every open page asks. */
#define HEALTH_                                                                                          \
    "SELECT word, sum(n) AS n, word IN ('stale', 'unhealthy', 'degraded') AS failing FROM ("             \
    "SELECT n.health_status AS word, count(*) AS n FROM nodes n WHERE n.device_id IS NULL GROUP BY word" \
    " UNION ALL SELECT n.health_status, -1 FROM cluster_memberships m CROSS JOIN"                        \
    " (SELECT * FROM nodes n WHERE n.device_id IS NULL) n ON n.id = m.node_id"                           \
    " WHERE m.membership_status <> 'active') GROUP BY word HAVING sum(n) > 0 ORDER BY word"

/* The active nodes by their health; people's computers have none. Returns how many are not well. */
static int64_t put_health(struct fsm *f, struct mp_writer *w)
{
    struct mp_doc d;
    int64_t unwell = 0;
    struct db_stmt *st = db_prepare(fsm_db(f), HEALTH_);
    mp_doc_begin(w, &d);
    while (db_step(st) == 1) {
        mp_doc_int(w, &d, db_col_text(st, "word"), db_col_int(st, "n"));
        unwell += db_col_int(st, "failing") != 0 ? db_col_int(st, "n") : 0;
    }
    db_done(st);
    mp_doc_end(w, &d);
    return unwell;
}

void query_role_holders(struct db *db, const char *role, int64_t *ret_assigned,
                        int64_t *ret_effective)
{
    struct db_stmt *st = role_holders(db, role);
    *ret_assigned = *ret_effective = 0;
    while (db_step(st) == 1) {
        (*ret_assigned)++;
        *ret_effective += db_col_int(st, "eligible");
    }
    db_done(st);
}

void query_role_coverage(struct fsm *f, struct blob observed, const char *role,
                         struct role_coverage *ret)
{
    const struct blob reports = mp_find(mp_find(observed, "roles"), role);
    *ret = (struct role_coverage){.required = role_is_required(fsm_db(f), role),
                                  .running = mp_find_int(reports, "running"),
                                  .degraded = mp_find_int(reports, "degraded")};
    ret->is_part = !ret->required && role_desktop_kind(blob_str(role)) != NULL;
    mp_find_str(reports, "detail", ret->detail, sizeof ret->detail);
    query_role_holders(fsm_db(f), role, &ret->assigned, &ret->eligible);
    const int64_t silent = ret->eligible - ret->running - ret->degraded -
                           mp_find_int(reports, "idle");
    ret->unknown = silent > 0 ? silent : 0;
    ret->gap = ret->required ? ret->eligible == 0 || ret->running + ret->unknown == 0
                             : ret->assigned > 0 && ret->eligible == 0;
    ret->state = ret->gap            ? "gap"
                 : ret->degraded > 0 ? "degraded"
                 : ret->running > 0  ? "covered"
                 : ret->unknown > 0  ? "unknown"
                                     : "unused";
}

void role_coverage_put(const struct role_coverage *c, struct mp_writer *w, struct mp_doc *d)
{
    mp_doc_bool(w, d, "required", c->required);
    mp_doc_int(w, d, "assigned", c->assigned);
    mp_doc_int(w, d, "effective", c->running + c->unknown);
    mp_doc_bool(w, d, "gap", c->gap);
    mp_doc_str(w, d, "state", c->state);
    mp_doc_int(w, d, "running", c->running);
    mp_doc_int(w, d, "degraded", c->degraded);
    mp_doc_int(w, d, "unknown", c->unknown);
    mp_doc_str(w, d, "detail", c->detail[0] == '\0' ? NULL : c->detail);
    if (c->is_part) {
        mp_doc_str(w, d, "part_of", DESKTOP_ROLE);
    }
}

/* Returns the number of gaps. */
static uint32_t put_coverage(const struct role_coverage *roles, struct mp_writer *w)
{
    uint32_t gaps = 0;
    uint32_t rows = 0;
    size_t at = mp_list_begin(w);
    for (size_t i = 0; i < ROLE_KINDS_COUNT; i++) {
        struct mp_doc d;
        if (roles[i].assigned == 0 && !roles[i].required) {
            continue;
        }
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "role", role_kinds[i].name);
        role_coverage_put(&roles[i], w, &d);
        mp_doc_end(w, &d);
        gaps += roles[i].gap && !roles[i].is_part;
        rows++;
    }
    mp_list_end(w, at, rows);
    return gaps;
}

static int64_t count(struct db *db, const char *sql)
{
    struct db_stmt *st = db_prepare(db, sql);
    int64_t n = db_step(st) == 1 ? db_col_int(st, "n") : 0;
    db_done(st);
    return n;
}

/* --- why a cluster is not well, in sentences --- */

#define REASONS_MAX 20

struct reasons {
    struct mp_writer *w;
    uint32_t count;
};

static void add_reason(struct reasons *r, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void add_reason(struct reasons *r, const char *fmt, ...)
{
    char text[512];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    mp_put_str(r->w, text);
    r->count++;
}

static void add_unwell_nodes(struct db *db, struct reasons *r, int64_t unwell)
{
    struct db_stmt *st = db_prepare(
        db,
        "SELECT n.name, n.health_status, n.agent_version, coalesce(m.last_seen_at, 0) AS seen FROM "
        "nodes n"
        " CROSS JOIN cluster_memberships m ON m.node_id = n.id WHERE m.membership_status = 'active'"
        " AND n.health_status IN ('stale', 'unhealthy', 'degraded') AND n.device_id IS NULL"
        " ORDER BY n.name LIMIT ?");
    int64_t named = 0;
    db_bind_int(st, REASONS_MAX);
    for (; db_step(st) == 1; named++) {
        const char *health = db_col_text(st, "health_status");
        const char *version = db_col_text(st, "agent_version");
        char seen[32];
        clock_format(db_col_int(st, "seen"), seen);
        if (build_is_outdated(blob_str(version))) {
            add_reason(
                r,
                "node %s is refused, because it runs RAP %s: upgrade it to " BUILD_OLDEST_SUPPORTED
                " or later",
                db_col_text(st, "name"), version);
        } else if (strcmp(health, "stale") != 0) {
            add_reason(r, "node %s is %s: run `rap doctor` on its host to find the cause",
                       db_col_text(st, "name"), health);
        } else if (db_col_int(st, "seen") == 0) {
            add_reason(r, "node %s is offline (never seen)", db_col_text(st, "name"));
        } else {
            /* The state hears of it every few minutes; who leads knows better. */
            add_reason(r, "node %s is offline (last seen at about %s): run `rap node show %s`",
                       db_col_text(st, "name"), seen, db_col_text(st, "name"));
        }
    }
    db_done(st);
    if (named < unwell) {
        add_reason(r, "%lld more nodes are not healthy: run `rap node list`",
                   (long long)(unwell - named));
    }
}

static void add_role_gaps(const struct role_coverage *roles, struct reasons *r)
{
    for (size_t i = 0; i < ROLE_KINDS_COUNT; i++) {
        const char *name = role_kinds[i].name;
        if (!roles[i].gap || roles[i].is_part) {
            continue;
        }
        if (roles[i].assigned == 0) {
            add_reason(r, "no node has the required role %s", name);
        } else if (roles[i].eligible == 0) {
            add_reason(r, "no healthy node has the role %s: run `rap node role list`", name);
        } else {
            add_reason(r, "no node performs the required role %s (%s)", name, roles[i].detail);
        }
    }
}

/* Adds the reasons that the leader derived from the reports of nodes. With r NULL, only counts them. */
static uint32_t add_observed(struct blob observed, struct reasons *r)
{
    struct mp_reader in;
    const struct blob list = mp_find(observed, "reasons");
    mp_reader_init(&in, list);
    const uint32_t n = list.len == 0 ? 0 : mp_get_array(&in, PAGE_MAX);
    for (uint32_t i = 0; r != NULL && i < n; i++) {
        const struct blob text = mp_get_str(&in, SIZE_MAX);
        if (in.err == 0) {
            add_reason(r, "%.*s", (int)text.len, (const char *)text.data);
        }
    }
    return n;
}

static void put_observed(struct blob observed, const char *key, struct mp_writer *w,
                         struct mp_doc *d)
{
    const struct blob value = mp_find(observed, key);
    mp_doc_key(w, d, key);
    if (value.len == 0) {
        mp_put_nil(w);
    } else {
        mp_put_raw(w, value);
    }
}

static void add_clocks(struct fsm *f, struct reasons *r, const struct query_live *live)
{
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    for (size_t i = 0; i < live->clocks_count; i++) {
        const struct query_clock *k = &live->clocks[i];
        uuid_format(&k->node_id, id);
        (void)snprintf(name, sizeof name, "%s", id);
        (void)fsm_node_name(fsm_db(f), id, name);
        add_reason(
            r, "the clock of authority %s is %lld s %s the clocks of the quorum: correct the clock",
            name, llabs(k->ahead_ms) / 1000, k->ahead_ms > 0 ? "ahead of" : "behind");
    }
    if (live->log_ahead_ms >= CLOCK_LEAP_MAX_MS) {
        add_reason(r,
                   "the log time is %lld s ahead, so user requests are refused until the leader "
                   "resets it, one minute after the clocks are corrected",
                   (long long)(live->log_ahead_ms / 1000));
    }
}

static void put_reasons(struct fsm *f, const struct query_live *live,
                        const struct role_coverage *roles, int64_t unwell, int64_t partitions,
                        int64_t alarms, struct mp_writer *w)
{
    struct reasons r = {.w = w};
    size_t at = mp_list_begin(w);
    if (!live->quorum) {
        add_reason(&r, "the cluster has no quorum: run `rap authority list --stale`");
    }
    add_unwell_nodes(fsm_db(f), &r, unwell);
    add_role_gaps(roles, &r);
    (void)add_observed(live->observed, &r);
    if (partitions > 0) {
        add_reason(&r, "some authorities are unreachable: run `rap partition list`");
    }
    if (alarms > 0) {
        add_reason(&r, "certificates are expiring: run `rap trust show`");
    }
    add_clocks(f, &r, live);
    mp_list_end(w, at, r.count);
}

void query_cluster_more(struct fsm *f, const struct query_live *live, struct mp_writer *w,
                        struct mp_doc *d)
{
    struct db *db = fsm_db(f);
    struct db_stmt *st = db_prepare(db, "SELECT metadata FROM clusters LIMIT 1");
    bool has = db_step(st) == 1 && !db_col_is_null(st, "metadata");
    mp_doc_str(w, d, "metadata", has ? db_col_text(st, "metadata") : NULL);
    db_done(st);
    mp_doc_key(w, d, "nodes_by_health");
    int64_t unwell = put_health(f, w);
    mp_doc_key(w, d, "memberships");
    put_counts(w, db_prepare(db, "SELECT membership_status AS word, count(*) AS n"
                                 " FROM cluster_memberships GROUP BY membership_status"
                                 " ORDER BY membership_status"));
    struct role_coverage roles[ROLE_KINDS_COUNT];
    for (size_t i = 0; i < ROLE_KINDS_COUNT; i++) {
        query_role_coverage(f, live->observed, role_kinds[i].name, &roles[i]);
    }
    mp_doc_key(w, d, "role_coverage");
    uint32_t gaps = put_coverage(roles, w);
    put_observed(live->observed, "workload_health", w, d);
    put_observed(live->observed, "config_copies", w, d);
    mp_doc_str(w, d, "capabilities", capabilities_are_enforced(db) ? "verified" : "reported");
    int64_t partitions = count(db, "SELECT count(*) AS n FROM cluster_partitions"
                                   " WHERE resolved_at IS NULL");
    int64_t alarms = count(db, "SELECT count(*) AS n FROM certificate_alarms");
    mp_doc_int(w, d, "role_gaps", gaps);
    mp_doc_int(w, d, "open_partitions", partitions);
    mp_doc_int(w, d, "certificate_alarms", alarms);
    mp_doc_str(w, d, "health",
               !live->quorum    ? "no_quorum"
               : partitions > 0 ? "partitioned"
               : gaps > 0 || alarms > 0 || unwell > 0 || live->clocks_count > 0 ||
                       add_observed(live->observed, NULL) > 0 ||
                       live->log_ahead_ms >= CLOCK_LEAP_MAX_MS
                   ? "degraded"
                   : "healthy");
    mp_doc_key(w, d, "reasons");
    put_reasons(f, live, roles, unwell, partitions, alarms, w);
}
