/* Finds who gains and who loses access between two states. The objects that differ give the pairs of subject and resource
 * that may be affected, and access_describe decides each pair in both states. */
#include "authority/nouns/policy/access.h"

#include "authority/nouns/access/grants/coverage.h"

#define PAIRS_MAX 200000 /* a pair counts once for each state and cause */
#define SEARCH_MAX_MS 10000 /* for finding the pairs */
#define TIME_MAX_MS 15000   /* for deciding them */
#define REPORT_MAX_BYTES (RPC_FRAME_MAX - (256u << 10)) /* a follower relays the answer */
#define GROUP_KEYS_BYTES 80 /* of an item of the report */

struct pair {
    char *subject, *resource;
    char *before, *after, *settings; /* NULL until the pair turns out to differ */
    enum policy_kind kind;
    uint32_t closed_sessions;
};

struct comparison {
    const struct access_state *before, *after;
    struct pair *pairs;
    size_t count, capacity;
    int64_t closed_sessions;
    uint64_t began_ms; /* monotonic */
    bool complete;
};

/* --- the pairs --- */

#define PAIR_COLUMNS(team)                                                                        \
    "SELECT CASE WHEN " team " IS NOT NULL THEN 'team' WHEN u.id IS NOT NULL THEN 'user' ELSE"     \
    " 'node' END AS kind, coalesce(" team ", u.login, n.name) AS subject, coalesce(nullif("        \
    "r.organization_id, '') || '/', '') || r.name AS resource"
/* The grant of a team gives a pair for each member, and one for the team itself. */
#define PAIRS_WHERE(condition)                                                                    \
    PAIR_COLUMNS("t.name") " FROM " COVERAGE_PAIRS " CROSS JOIN (SELECT 0 AS itself UNION ALL"     \
    " SELECT 1) k ON NOT k.itself OR g.subject_kind = 'team' LEFT JOIN teams t ON k.itself AND"    \
    " t.id = g.subject_id LEFT JOIN team_members m ON NOT k.itself AND g.subject_kind = 'team'"    \
    " AND m.team_id = g.subject_id LEFT JOIN admin_users u ON u.id = CASE g.subject_kind WHEN"     \
    " 'user' THEN g.subject_id ELSE m.user_id END LEFT JOIN nodes n ON n.id IN (SELECT"            \
    " g.subject_id UNION ALL SELECT node_id FROM cluster_memberships WHERE group_id ="             \
    " g.subject_id UNION ALL SELECT p.node_id FROM organization_resources v JOIN"                  \
    " egress_pool_members p ON p.pool_id = v.egress_pool_id WHERE v.id = g.subject_id) WHERE "     \
    condition

static struct pair *add_pair(struct comparison *c, struct db_stmt *row)
{
    if (c->count == PAIRS_MAX) {
        c->complete = false;
        return NULL;
    }
    if (c->count == c->capacity) {
        c->capacity = c->capacity == 0 ? 256 : 2 * c->capacity;
        c->pairs = xrealloc(c->pairs, c->capacity * sizeof *c->pairs);
    }
    struct pair *p = &c->pairs[c->count++];
    *p = (struct pair){.subject = xstrdup(db_col_text(row, "subject")),
                       .resource = xstrdup(db_col_text(row, "resource"))};
    CHECK(policy_kind_parse(blob_str(db_col_text(row, "kind")), &p->kind));
    return p;
}

/* Takes over the statement. */
static int add_pairs(struct comparison *c, struct db_stmt *st)
{
    int rc = 0;
    while (c->complete && (rc = db_step(st)) == 1) {
        if (!db_col_is_null(st, "subject")) {
            (void)add_pair(c, st); /* c->complete tells of a failure */
        }
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int add_pairs_of_members(struct comparison *c, struct db *db,
                                const struct policy_object *team, const struct policy_object *other)
{
    const char *members = policy_value(team, "members"), *kept = policy_value(other, "members");
    struct blob login;
    int rc = 0;
    while (rc == 0 && policy_set_next_missing(&members, &kept, &login)) {
        struct db_stmt *st = fsm_select(
            db,
            "SELECT 'user' AS kind, ?2 AS subject, coalesce(nullif(r.organization_id, '') || '/',"
            " '') || r.name AS resource FROM " COVERAGE_PAIRS
            " WHERE g.subject_kind = 'team' AND g.subject_id = ?1",
            team->id);
        db_bind_opt(st, login);
        rc = add_pairs(c, st);
    }
    return rc;
}

static int add_pairs_of_pool(struct comparison *c, struct db *db, const char *id)
{
    const int rc = add_pairs(c, fsm_select(db, PAIRS_WHERE("r.egress_pool_id = ?1"), id));
    if (rc != 0) {
        return rc;
    }
    return add_pairs(c, fsm_select(db,
                                   PAIRS_WHERE("g.subject_kind = 'network' AND g.subject_id IN"
                                               " (SELECT id FROM organization_resources WHERE"
                                               " egress_pool_id = ?1)"),
                                   id));
}

/* `other` is the object in the other state, or NULL. */
static int add_pairs_of_object(struct comparison *c, struct db *db, const struct policy_object *o,
                               const struct policy_object *other)
{
    switch (o->kind) {
        case POLICY_USER:
        case POLICY_NODE:
            return 0; /* A role gives no access to a resource. */
        case POLICY_TEAM:
            return other == NULL ? 0 : add_pairs_of_members(c, db, o, other);
        case POLICY_POOL:
            return add_pairs_of_pool(c, db, o->id);
        case POLICY_NETWORK:
        case POLICY_RESOURCE:
            return add_pairs(c, fsm_select(db, PAIRS_WHERE("r.id = ?1"), o->id));
        case POLICY_GRANT:
            return add_pairs(c, fsm_select(db, PAIRS_WHERE("g.id = ?1"), o->id));
    }
    return -ERR_CORRUPT;
}

static int add_pairs_of_state(struct comparison *c, const struct access_state *s,
                              const struct access_state *other_state)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && c->complete && i < s->objects.count; i++) {
        const struct policy_object *o = &s->objects.items[i];
        const struct policy_object *other = access_state_find(other_state, o->kind, o->id);
        if (o->deleted || (other != NULL && policy_object_equal(o, other))) {
            continue;
        }
        if (clock_mono_ms() > c->began_ms + SEARCH_MAX_MS) {
            c->complete = false;
        } else {
            rc = add_pairs_of_object(c, s->x->db, o, other);
        }
    }
    return rc;
}

static int add_closed_sessions(struct comparison *c)
{
    struct db_stmt *st = db_prepare(
        c->before->x->db,
        PAIR_COLUMNS(
            "NULL") ", l.id, count(*) AS sessions FROM access_sessions s JOIN"
                    " service_channel_leases l ON l.id = s.lease_id JOIN organization_resources r"
                    " ON r.id = l.resource_id JOIN nodes n ON n.id = l.entry_node_id LEFT JOIN"
                    " admin_users u ON u.id = l.user_id WHERE"
                    " s.closed_at IS NULL GROUP BY l.id");
    int rc;
    while ((rc = db_step(st)) == 1) {
        rc = fsm_exists(fsm_select(c->after->x->db,
                                   "SELECT 1 FROM service_channel_leases WHERE id = ?",
                                   db_col_text(st, "id")));
        if (rc < 0) {
            break;
        }
        struct pair *p = rc == 0 ? add_pair(c, st) : NULL;
        if (p != NULL) {
            p->closed_sessions = (uint32_t)db_col_int(st, "sessions");
            c->closed_sessions += p->closed_sessions;
        }
    }
    db_done(st);
    return rc;
}

/* --- the decision --- */

static int compare_subjects(const struct pair *x, const struct pair *y)
{
    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->subject, y->subject);
}

static int compare_pairs(const void *a, const void *b)
{
    const struct pair *x = a, *y = b;
    const int order = strcmp(x->resource, y->resource);
    return order != 0 ? order : compare_subjects(x, y);
}

static const struct policy_object *find_resource(const struct access_state *s, const char *name)
{
    const struct policy_object *o = policy_objects_find(&s->objects, POLICY_RESOURCE, name);
    const struct policy_object *network = o == NULL ? NULL
                                                    : access_state_find(s, POLICY_NETWORK, o->id);
    return network != NULL ? network : o;
}

static const char *pool_nodes(const struct access_state *s, const struct policy_object *resource)
{
    const struct policy_object *pool = policy_objects_find(&s->objects, POLICY_POOL,
                                                           policy_value(resource, "pool"));
    return pool == NULL ? "" : policy_value(pool, "nodes");
}

/* Lists the settings of the resource that changed and that affect where, or how, its users connect. */
static void put_changed_settings(const struct comparison *c, const struct policy_object *before,
                                 const struct policy_object *after, struct buf *out)
{
    if (before == NULL || after == NULL || before->deleted || after->deleted) {
        return;
    }
    if (before->kind != after->kind) {
        buf_add_str(out, "protocol");
        return;
    }
    const struct policy_schema *s = policy_schema_of(before->kind);
    for (size_t i = 0; i < s->key_count; i++) {
        const enum policy_update by = s->keys[i].update;
        const bool pool_changed = strcmp(s->keys[i].name, "pool") == 0 &&
                                  strcmp(pool_nodes(c->before, before),
                                         pool_nodes(c->after, after)) != 0;
        if (by != POLICY_BY_LABEL && by != POLICY_BY_DESCRIBE && by != POLICY_BY_CHECK &&
            (pool_changed || !policy_value_equal(before, after, i))) {
            buf_addf(out, "%s%s", out->len == 0 ? "" : ", ", s->keys[i].name);
        }
    }
}

static int decide_pair(const struct comparison *c, struct pair *p)
{
    const struct policy_object *old = find_resource(c->before, p->resource);
    const struct policy_object *new = find_resource(c->after, p->resource);
    AUTO_BUF(before, CMD_BODY_MAX);
    AUTO_BUF(after, CMD_BODY_MAX);
    AUTO_BUF(settings, CMD_BODY_MAX);
    int rc = access_describe(c->before, p->kind, p->subject, old == NULL ? "" : old->id, &before);
    if (rc == 0) {
        rc = access_describe(c->after, p->kind, p->subject, new == NULL ? "" : new->id, &after);
    }
    put_changed_settings(c, old, new, &settings);
    if (!blob_equal(buf_blob(&before), buf_blob(&after)) || p->closed_sessions > 0 ||
        (settings.len > 0 && after.len > 0)) {
        p->before = xstrdup(buf_cstr(&before));
        p->after = xstrdup(buf_cstr(&after));
        p->settings = xstrdup(buf_cstr(&settings));
    }
    return rc;
}

static int decide_pairs(struct comparison *c)
{
    const uint64_t deadline_ms = clock_mono_ms() + TIME_MAX_MS;
    size_t listed_bytes = 0; /* less than the report needs for the pairs so far */
    const char *listed_resource = "";
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < c->count; i++) {
        struct pair *p = &c->pairs[i];
        if (i + 1 < c->count && compare_pairs(p, p + 1) == 0) {
            p[1].closed_sessions += p->closed_sessions;
        } else if (clock_mono_ms() > deadline_ms || listed_bytes > REPORT_MAX_BYTES) {
            c->complete = false;
            break;
        } else {
            rc = decide_pair(c, p);
        }
        if (p->before != NULL && strcmp(p->resource, listed_resource) != 0) {
            listed_resource = p->resource;
            listed_bytes += GROUP_KEYS_BYTES + strlen(p->before) + strlen(p->after);
        }
        listed_bytes += p->before != NULL ? strlen(p->subject) : 0;
    }
    return rc;
}

/* --- the report --- */

/* Pairs that do not differ come last. */
static int compare_groups(const struct pair *x, const struct pair *y)
{
    if (x->before == NULL || y->before == NULL) {
        return (x->before == NULL) - (y->before == NULL);
    }
    int order = strcmp(x->resource, y->resource);
    order = order != 0 ? order : strcmp(x->before, y->before);
    return order != 0 ? order : strcmp(x->after, y->after);
}

static int compare_for_report(const void *a, const void *b)
{
    const int order = compare_groups(a, b);
    return order != 0 ? order : compare_subjects(a, b);
}

static void put_subjects(const struct pair *group, size_t count, enum policy_kind kind,
                         struct mp_writer *w, struct mp_doc *d)
{
    uint32_t listed = 0;
    mp_doc_key(w, d, policy_schema_of(kind)->section);
    const size_t at = mp_list_begin(w);
    for (size_t i = 0; i < count; i++) {
        if (group[i].kind == kind) {
            mp_put_str(w, group[i].subject);
            listed++;
        }
    }
    mp_list_end(w, at, listed);
}

static void put_group(const struct pair *group, size_t count, struct mp_writer *w)
{
    struct mp_doc d;
    int64_t closed_sessions = 0;
    for (size_t i = 0; i < count; i++) {
        closed_sessions += group[i].closed_sessions;
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "resource", group->resource);
    put_subjects(group, count, POLICY_USER, w, &d);
    put_subjects(group, count, POLICY_TEAM, w, &d);
    put_subjects(group, count, POLICY_NODE, w, &d);
    mp_doc_str(w, &d, "before", group->before[0] == '\0' ? "deny" : group->before);
    mp_doc_str(w, &d, "after", group->after[0] == '\0' ? "deny" : group->after);
    mp_doc_str(w, &d, "changed_settings", group->settings);
    mp_doc_int(w, &d, "closed_sessions", closed_sessions);
    mp_doc_end(w, &d);
}

static void put_groups(struct comparison *c, struct mp_writer *w)
{
    const size_t at = mp_list_begin(w);
    uint32_t groups = 0;
    for (size_t i = 0; i < c->count && c->pairs[i].before != NULL; groups++) {
        const size_t len = w->out->len;
        size_t count = 1;
        while (i + count < c->count && compare_groups(&c->pairs[i], &c->pairs[i + count]) == 0) {
            count++;
        }
        put_group(&c->pairs[i], count, w);
        if (w->out->len - at > REPORT_MAX_BYTES) {
            w->out->len = len;
            c->complete = false;
            break;
        }
        i += count;
    }
    mp_list_end(w, at, groups);
}

int access_put_changes(const struct access_state *before, const struct access_state *after,
                       struct mp_writer *w, struct mp_doc *d)
{
    struct comparison c = {
        .before = before, .after = after, .began_ms = clock_mono_ms(), .complete = true};
    int rc = add_closed_sessions(&c);
    if (rc == 0) {
        rc = add_pairs_of_state(&c, after, before);
    }
    if (rc == 0) {
        rc = add_pairs_of_state(&c, before, after);
    }
    if (rc == 0 && c.count > 0) {
        qsort(c.pairs, c.count, sizeof *c.pairs, compare_pairs);
        rc = decide_pairs(&c);
        qsort(c.pairs, c.count, sizeof *c.pairs, compare_for_report);
    }
    mp_doc_key(w, d, "access_changes");
    put_groups(&c, w);
    mp_doc_bool(w, d, "access_changes_complete", c.complete);
    mp_doc_int(w, d, "closed_sessions", c.closed_sessions);
    for (size_t i = 0; i < c.count; i++) {
        free(c.pairs[i].subject);
        free(c.pairs[i].resource);
        free(c.pairs[i].before);
        free(c.pairs[i].after);
        free(c.pairs[i].settings);
    }
    free(c.pairs);
    return rc;
}
