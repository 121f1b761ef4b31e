/* The reading of applied state for a call, with what only the running node knows laid over it. */
#include "authority/nouns/identity/factor.h"
#include "authority/api/call_impl.h"
#include "authority/state/fsm_local.h"
#include "authority/state/rows.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/membership/sole_provider.h"
#include "authority/nouns/operations/cluster_health.h"
#include "authority/nouns/membership/gate_settings.h"
#include "authority/nouns/network/acme.h"
#include "authority/nouns/operations/security_warnings.h"
#include "authority/nouns/policy/policy.h"
#include "authority/node_api/serve.h"
#include "base/clock.h"

/* Its rows are of one node each, in the order of their ids: they say when each was last seen. */
static bool is_of_nodes(const char *method)
{
    const char *kind = call_query(method);
    return kind != NULL && (strcmp(kind, "nodes") == 0 || strcmp(kind, "memberships") == 0);
}

/* The state hears of a node now and then, the leader always. */
static void copy_row(struct blob row, int64_t seen_ms, struct mp_writer *w, struct mp_doc *d)
{
    struct mp_reader r;
    mp_reader_init(&r, row);
    for (uint32_t n = mp_get_map(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        char key[64];
        struct blob name = mp_get_str(&r, sizeof key - 1);
        struct blob value = mp_skip(&r);
        (void)snprintf(key, sizeof key, "%.*s", (int)name.len, (const char *)name.data);
        if (seen_ms > 0 && strcmp(key, "last_seen_at") == 0) {
            mp_doc_time(w, d, key, seen_ms);
        } else {
            mp_doc_key(w, d, key);
            mp_put_raw(w, value);
        }
    }
}

static int64_t last_seen(const struct pending_call *pc, const struct uuid *id, const char *text)
{
    return pc->seen.len > 0 ? mp_find_int(buf_blob(&pc->seen), text) : health_last_seen(pc->a, id);
}

static void put_load(const struct pending_call *pc, const struct uuid *id, const char *text,
                     struct mp_writer *w)
{
    const struct blob from_leader = mp_find(buf_blob(&pc->observed), text);
    if (from_leader.len > 0) {
        mp_put_raw(w, from_leader);
    } else {
        load_put_node(pc->a, id, w);
    }
}

/* Null is what this authority does not know. */
static void put_contact(const struct core_status *s, const struct core_member *m,
                        struct mp_writer *w, struct mp_doc *d)
{
    if (m->contact == CORE_CONTACT_UNKNOWN) {
        mp_doc_str(w, d, "in_contact", NULL);
    } else {
        mp_doc_bool(w, d, "in_contact", m->in_contact);
    }
    if (s->role == CORE_LEADER) {
        mp_doc_int(w, d, "match_index", (int64_t)m->match_index);
    } else {
        mp_doc_str(w, d, "match_index", NULL);
    }
}

static void put_local_admin(struct authority *a, struct mp_writer *w, struct mp_doc *d)
{
    struct local_settings s;
    if (local_settings_get(state_db(a), fsm_level(a->fsm), &s) == 0) {
        mp_doc_str(w, d, "local_admin", s.read_only ? "read-only" : "full");
        mp_doc_int(w, d, "local_admin_seq", s.seq);
    }
}

static void put_quorum(struct authority *a, const struct core_status *s, struct mp_writer *w,
                       struct mp_doc *d)
{
    struct mp_doc q;
    mp_doc_key(w, d, "quorum");
    mp_doc_begin(w, &q);
    mp_doc_int(w, &q, "seen", s->seen);
    mp_doc_int(w, &q, "needed", s->needed);
    mp_doc_time(w, &q, "lost_at", a->alone_since_ms);
    mp_doc_end(w, &q);
}

/* Where people with a browser come in: NAME: open, or what is missing there. Only who leads hears of it. */
static void put_ingress(struct authority *a, struct mp_writer *w)
{
    uint32_t count = 0;
    size_t at = mp_list_begin(w);
    for (const struct live_node *n = a->serve->live; n != NULL; n = n->hh.next) {
        char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1], text[INGRESS_MAX_BYTES + sizeof name + 2];
        if (n->ingress[0] != '\0' && authority_has_role(a, &n->node_id, "web-ingress")) {
            uuid_format(&n->node_id, id);
            (void)snprintf(name, sizeof name, "%s", id);
            (void)fsm_node_name(state_db(a), id, name);
            (void)snprintf(text, sizeof text, "%s: %s", name,
                           strcmp(n->committed, "stale") == 0
                               ? "health: the node is offline; run `rap doctor` on its host"
                               : n->ingress);
            mp_put_str(w, text);
            count++;
        }
    }
    if (count == 0) {
        mp_put_str(w, "role: no online node has the web-ingress role; run `rap node role add NODE "
                      "web-ingress`");
        count++;
    }
    mp_list_end(w, at, count);
}

static void put_cluster(const struct pending_call *pc, struct mp_writer *w, struct mp_doc *d)
{
    struct authority *a = pc->a;
    struct core_status s;
    struct fsm_position at;
    struct core_wrong_clock wrong[RAFT_MSG_SERVERS_MAX];
    struct query_clock clocks[RAFT_MSG_SERVERS_MAX];
    struct query_live live = {.clocks = clocks};
    int64_t ahead_ms = 0;
    core_status(a->core, &s);
    fsm_position(a->fsm, &at);
    live.quorum = s.quorum;
    put_quorum(a, &s, w, d);
    gate_settings_put(a->fsm, authority_now_ms(a), w, d);
    acme_settings_put(a->fsm, w, d);
    mp_doc_key(w, d, "security_warnings");
    security_warnings_put(a->fsm, s.quorum ? s.voters : 0, authority_now_ms(a), w);
    if (pc->seen.len > 0 || s.role == CORE_LEADER) {
        mp_doc_key(w, d, "ingress");
        if (pc->seen.len > 0) {
            mp_put_raw(w, buf_blob(&pc->seen));
        } else {
            put_ingress(a, w);
        }
    }
    if (core_clock_ahead_ms(a->core, &ahead_ms)) {
        live.log_ahead_ms = at.time_ms - (clock_wall_ms() - ahead_ms);
    }
    size_t n = core_wrong_clocks(a->core, wrong);
    for (size_t i = 0; i < n; i++) {
        const struct uuid *id = raft_net_node(a, wrong[i].id);
        if (id != NULL) {
            clocks[live.clocks_count++] = (struct query_clock){.node_id = *id,
                                                               .ahead_ms = wrong[i].ahead_ms};
        }
    }
    live.observed = buf_blob(&pc->observed);
    const struct blob ingress_url = mp_find(live.observed, "ingress_url");
    if (ingress_url.len > 0) {
        mp_doc_key(w, d, "ingress_url");
        mp_put_raw(w, ingress_url);
    }
    query_cluster_more(a->fsm, &live, w, d);
}

static bool may_have_policy(const char *kind)
{
    static const char *const kinds[] = {"users", "teams", "pools", "resources", "grants"};
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (strcmp(kind, kinds[i]) == 0) {
            return true;
        }
    }
    return false;
}

static void put_policy_name(struct authority *a, const char *id, struct mp_writer *w,
                            struct mp_doc *d)
{
    char name[NAME_MAX_BYTES + 1];
    if (policy_owner_of(state_db(a), id, name) == 0) {
        mp_doc_str(w, d, "policy_name", name[0] == '\0' ? NULL : name);
    }
}

/* What only the running node knows, laid over a row of state. alone: not one of a list. */
static void put_live(struct pending_call *pc, const char *kind, struct blob row, bool alone,
                     struct mp_writer *w)
{
    struct authority *a = pc->a;
    struct uuid id;
    char text[UUID_TEXT_MAX];
    struct mp_doc d;
    bool authority_row = strcmp(kind, "authorities") == 0;
    bool membership_row = strcmp(kind, "memberships") == 0;
    mp_find_str(row, authority_row || membership_row ? "node_id" : "id", text, sizeof text);
    bool has_id = uuid_parse(text, &id) == 0;
    int64_t seen_ms = has_id && is_of_nodes(pc->method) ? last_seen(pc, &id, text) : 0;
    mp_doc_begin(w, &d);
    copy_row(row, seen_ms, w, &d);
    if (may_have_policy(kind)) {
        put_policy_name(a, text, w, &d);
    }
    if (has_id && authority_row) {
        struct core_status s;
        core_status(a->core, &s);
        raft_id rid = core_raft_id(&id);
        mp_doc_bool(w, &d, "leader", s.leader == rid);
        mp_doc_bool(w, &d, "signs", witness_set_find(fsm_authority_set(a->fsm), &id) != NULL);
        for (size_t i = 0; i < s.members_count; i++) {
            if (s.members[i].id == rid) {
                put_contact(&s, &s.members[i], w, &d);
            }
        }
    } else if (strcmp(kind, "nodes") == 0) {
        mp_doc_time(w, &d, "last_heartbeat_at", seen_ms);
        if (has_id) {
            mp_doc_key(w, &d, "load");
            put_load(pc, &id, text, w);
        }
        if (alone) {
            mesh_node_links(a, &id, w, &d);
        }
        query_node_more(a->fsm, text, w, &d);
        if (alone) {
            sole_provider_put(a->fsm, text, w, &d);
        }
    } else if (strcmp(kind, "splits") == 0) {
        split_put_progress(a, row, w, &d);
    } else if (strcmp(kind, "cluster") == 0) {
        put_cluster(pc, w, &d);
        fault_put_cluster(a, w, &d);
        put_local_admin(a, w, &d);
    } else if (strcmp(kind, "roles") == 0) {
        char role[ROLE_MAX_BYTES + 1];
        mp_find_str(row, "node_id", text, sizeof text);
        mp_find_str(row, "role", role, sizeof role);
        char reason[16];
        mp_find_str(row, "disabled_reason", reason, sizeof reason);
        mp_doc_str(w, &d, "state",
                   strcmp(reason, "administrator") == 0 ? "disabled"
                   : reason[0] != '\0'                  ? "awaiting_verification"
                                       : query_role_state(state_db(a), text, role));
        char organization[ORGANIZATION_MAX_BYTES + 1];
        mp_find_str(row, "organization_id", organization, sizeof organization);
        if (organization[0] == '\0' && role_is_part_of_desktop(state_db(a), text, role)) {
            mp_doc_str(w, &d, "part_of", DESKTOP_ROLE);
        }
    } else if (strcmp(kind, "role_kinds") == 0) {
        observed_put_role(pc, row, w, &d);
    } else if (strcmp(kind, "resources") == 0) {
        observed_put_resource(pc, row, w, &d);
    }
    mp_doc_end(w, &d);
}

static void put_live_page(struct pending_call *pc, const char *kind, struct blob page,
                          struct mp_writer *w)
{
    struct mp_doc d;
    struct blob items = mp_find(page, "items");
    if (items.len == 0) {
        put_live(pc, kind, page, true, w);
        return;
    }
    struct mp_reader r;
    mp_reader_init(&r, items);
    uint32_t n = mp_get_array(&r, PAGE_MAX);
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    mp_put_array(w, n);
    for (uint32_t i = 0; i < n; i++) {
        put_live(pc, kind, mp_skip(&r), false, w);
    }
    mp_doc_key(w, &d, "next_cursor");
    mp_put_raw(w, mp_find(page, "next_cursor"));
    if (mp_find(page, "total").len > 0) {
        mp_doc_int(w, &d, "total", mp_find_int(page, "total"));
    }
    mp_doc_end(w, &d);
}

static bool is_overlaid(const char *kind)
{
    static const char *const kinds[] = {"authorities", "nodes",       "cluster",    "roles",
                                        "splits",      "memberships", "role_kinds", "resources"};
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (strcmp(kind, kinds[i]) == 0) {
            return true;
        }
    }
    return may_have_policy(kind);
}

static const char *text_arg(struct blob args, const char *key, char *out, size_t size)
{
    mp_find_str(args, key, out, size);
    return out[0] == '\0' ? NULL : out;
}

static bool search_fits(struct blob args, size_t size)
{
    struct mp_reader r;
    size_t words = 0;
    mp_reader_init(&r, mp_find(args, "q"));
    const struct blob text = mp_peek(&r) == MP_STR ? mp_get_str(&r, SIZE_MAX) : blob_of(NULL, 0);
    for (size_t i = 0; i < text.len; i++) {
        words += text.data[i] != ' ' && (i == 0 || text.data[i - 1] == ' ');
    }
    return words <= QUERY_WORDS_MAX && text.len < size;
}

int call_read_args(struct authority *a, struct blob args, struct call_texts *t,
                   struct query_args *ret, struct errmsg *em)
{
    int64_t limit = mp_find_int(args, "limit");
    if (limit < 0 || limit > PAGE_MAX) {
        return errmsg_set(em, -ERR_TOO_LARGE, "limit must be between 1 and %d", PAGE_MAX);
    }
    if (!search_fits(args, sizeof t->q)) {
        return errmsg_set(em, -ERR_INVALID, "a search can have at most %d words and %zu bytes",
                          QUERY_WORDS_MAX, sizeof t->q - 1);
    }
    const char *order = text_arg(args, "order", t->order, sizeof t->order);
    if (order != NULL && strcmp(order, "newest") != 0 && strcmp(order, "oldest") != 0) {
        return errmsg_set(em, -ERR_INVALID, "order must be newest or oldest (the default)");
    }
    *ret = (struct query_args){
        .id = text_arg(args, "id", t->id, sizeof t->id),
        .node = text_arg(args, "node", t->node, sizeof t->node),
        .status = text_arg(args, "status", t->status, sizeof t->status),
        .event_type = text_arg(args, "event_type", t->event_type, sizeof t->event_type),
        .subject_id = text_arg(args, "subject_id", t->subject_id, sizeof t->subject_id),
        .category = text_arg(args, "category", t->category, sizeof t->category),
        .group = text_arg(args, "group", t->group, sizeof t->group),
        .health = text_arg(args, "health", t->health, sizeof t->health),
        .role = text_arg(args, "role", t->role, sizeof t->role),
        .actor = text_arg(args, "actor", t->actor, sizeof t->actor),
        .user = text_arg(args, "user", t->user, sizeof t->user),
        .resource = text_arg(args, "resource", t->resource, sizeof t->resource),
        .account = text_arg(args, "account", t->account, sizeof t->account),
        .since = text_arg(args, "since", t->since, sizeof t->since),
        .until = text_arg(args, "until", t->until, sizeof t->until),
        .q = text_arg(args, "q", t->q, sizeof t->q),
        .protocol = text_arg(args, "protocol", t->protocol, sizeof t->protocol),
        .label = text_arg(args, "label", t->label, sizeof t->label),
        .team = text_arg(args, "team", t->team, sizeof t->team),
        .sort = text_arg(args, "sort", t->sort, sizeof t->sort),
        .newest = order != NULL && strcmp(order, "newest") == 0,
        .names = text_arg(args, "names", t->names, sizeof t->names) != NULL,
        .cursor = text_arg(args, "cursor", t->cursor, sizeof t->cursor),
        .limit = (uint32_t)limit,
        .now_ms = authority_now_ms(a),
    };
    return 0;
}

/* Rows of state, nothing else. */
static int run_query(struct authority *a, const char *kind, struct blob args, struct blob observed,
                     struct buf *out, struct errmsg *em)
{
    struct call_texts t;
    struct query_args q;
    struct mp_writer w;
    mp_writer_init(&w, out);
    int rc = call_read_args(a, args, &t, &q, em);
    q.checks = observed;
    rc = rc != 0 ? rc : query_run(a->fsm, kind, &q, &w, em);
    return rc == 0 ? out->err : rc;
}

static int run_read(struct pending_call *pc, const char *kind, struct buf *out, struct errmsg *em)
{
    struct buf page;
    struct mp_writer w;
    if (!is_overlaid(kind)) {
        return run_query(pc->a, kind, buf_blob(&pc->args), blob_of(NULL, 0), out, em);
    }
    buf_init(&page, CALL_DOC_MAX);
    int rc = run_query(pc->a, kind, buf_blob(&pc->args), buf_blob(&pc->observed), &page, em);
    if (rc == 0) {
        mp_writer_init(&w, out);
        put_live_page(pc, kind, buf_blob(&page), &w);
        rc = out->err;
    }
    buf_fini(&page);
    return rc;
}

int call_read_cluster(struct pending_call *pc, struct buf *out, struct errmsg *em)
{
    (void)call_observe(pc, OBSERVED_CLUSTER); /* fills pc->observed */
    return run_read(pc, "cluster", out, em);
}

static const uint8_t of_cluster[] = {0xc3}; /* "true": in place of arguments, which are a map */
static const uint8_t of_checks[] = {0xc2};  /* "false" */
static const uint8_t of_summary[] = {0xc0}; /* "nil" */

static enum observed_topic topic_of(const char *method)
{
    const char *kind = call_query(method);
    if (kind != NULL && (strcmp(kind, "cluster") == 0 || strcmp(kind, "role_kinds") == 0)) {
        return OBSERVED_CLUSTER;
    }
    return (kind != NULL && strcmp(kind, "resources") == 0) || strcmp(method, "access.explain") == 0
               ? OBSERVED_CHECKS
               : OBSERVED_NOTHING;
}

struct blob call_seen_args(const struct pending_call *pc)
{
    if (strcmp(pc->method, "cluster.summary") == 0) {
        return blob_of(of_summary, sizeof of_summary);
    }
    switch (topic_of(pc->method)) {
        case OBSERVED_CLUSTER:
            return blob_of(of_cluster, sizeof of_cluster);
        case OBSERVED_CHECKS:
            return blob_of(of_checks, sizeof of_checks);
        case OBSERVED_NOTHING:
            break;
    }
    return is_of_nodes(pc->method) ? buf_blob(&pc->args) : blob_of(NULL, 0);
}

void call_store_seen(struct pending_call *pc, struct blob answer)
{
    const struct blob seen = mp_find(answer, "seen");
    const struct blob observed = mp_find(answer, "observed");
    buf_clear(&pc->seen);
    buf_add(&pc->seen, seen.data, seen.len);
    buf_clear(&pc->observed);
    buf_add(&pc->observed, observed.data, observed.len);
}

static void put_last_seen(struct authority *a, const struct uuid *id, struct mp_writer *w)
{
    mp_put_i64(w, health_last_seen(a, id));
}

/* Writes a map from the id of each node in a page, or of a single node, to the value that `put` writes. */
static void put_by_node(struct authority *a, struct blob page,
                        void (*put)(struct authority *a, const struct uuid *id,
                                    struct mp_writer *w),
                        struct mp_writer *w)
{
    const struct blob items = mp_find(page, "items");
    struct mp_reader r;
    struct mp_doc d;
    mp_reader_init(&r, items.len == 0 ? page : items);
    mp_doc_begin(w, &d);
    for (uint32_t n = items.len == 0 ? 1 : mp_get_array(&r, PAGE_MAX); n > 0; n--) {
        struct uuid id;
        char text[UUID_TEXT_MAX];
        mp_find_str(mp_skip(&r), "id", text, sizeof text);
        if (uuid_parse(text, &id) == 0) {
            mp_doc_key(w, &d, text);
            put(a, &id, w);
        }
    }
    mp_doc_end(w, &d);
}

void call_put_seen(struct authority *a, struct blob args, struct mp_writer *w, struct mp_doc *d)
{
    struct buf page;
    const bool summary = blob_equal(args, blob_of(of_summary, sizeof of_summary));
    if (summary) {
        mp_doc_key(w, d, "summary");
        summary_put_live(a, w);
    }
    if (summary || blob_equal(args, blob_of(of_cluster, sizeof of_cluster))) {
        mp_doc_key(w, d, "seen");
        put_ingress(a, w);
        mp_doc_key(w, d, "observed");
        observed_put(a, OBSERVED_CLUSTER, w);
        return;
    }
    if (blob_equal(args, blob_of(of_checks, sizeof of_checks))) {
        mp_doc_key(w, d, "observed");
        observed_put(a, OBSERVED_CHECKS, w);
        return;
    }
    buf_init(&page, CALL_DOC_MAX);
    if (args.len > 0 && run_query(a, "nodes", args, blob_of(NULL, 0), &page, NULL) == 0) {
        mp_doc_key(w, d, "seen");
        put_by_node(a, buf_blob(&page), put_last_seen, w);
        mp_doc_key(w, d, "observed");
        put_by_node(a, buf_blob(&page), load_put_node, w);
    }
    buf_fini(&page);
}

void call_answer_state(struct pending_call *pc, int rc, struct blob body, const struct errmsg *em)
{
    struct buf doc;
    struct mp_writer w;
    struct core_status s;
    struct mp_doc d;
    if (rc != 0) {
        call_answer_text(pc, rc, em);
        return;
    }
    core_status(pc->a->core, &s);
    buf_init(&doc, CALL_DOC_MAX + 256);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, body);
    mp_doc_int(&w, &d, "_index", (int64_t)s.applied_index);
    mp_doc_int(&w, &d, "_last_contact_ms", pc->stale ? (int64_t)s.leader_contact_ms : 0);
    mp_doc_end(&w, &d);
    call_answer(pc, doc.err, buf_blob(&doc));
    buf_fini(&doc);
}

static int run_read_in_view(struct pending_call *pc, const char *kind, struct buf *out,
                            struct errmsg *em)
{
    struct tenant_view view;
    const struct tenant tenant = person_tenant(&pc->who, method_find(pc->method));
    int rc = tenant_view_begin(&view, pc->a->fsm, &tenant);
    if (rc == 0) {
        rc = run_read(pc, kind, out, em);
    }
    tenant_view_end(&view);
    return rc;
}

void call_answer_read(struct pending_call *pc)
{
    const char *kind = call_query(pc->method);
    struct errmsg em = ERRMSG_INIT;
    struct buf body;
    pc->misuses = db_faults().misuses;
    if (kind == NULL) {
        call_run(pc);
        return;
    }
    if (strcmp(kind, "audit") == 0 && call_audit_list(pc)) {
        return;
    }
    buf_init(&body, CALL_DOC_MAX);
    (void)call_observe(pc, topic_of(pc->method)); /* before the tenant view hides the nodes */
    int rc = run_read_in_view(pc, kind, &body, &em);
    if (rc == -ERR_NOT_FOUND && pc->who.scoped) { /* whether or not others have it */
        const int noun = (int)strcspn(pc->method, ".");
        (void)errmsg_set(&em, rc, "the %.*s does not exist or is not yours; run `rap %.*s list`",
                         noun, pc->method, noun, pc->method);
    }
    call_answer_state(pc, rc, buf_blob(&body), &em);
    buf_fini(&body);
}

/* Each person sees their own. */
void call_factor_list(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    struct buf body;
    buf_init(&body, CALL_DOC_MAX);
    mp_writer_init(&w, &body);
    const struct query_args mine = {.subject_id = pc->who.user, .limit = PAGE_MAX};
    int rc = pc->who.user[0] == '\0'
                 ? errmsg_set(&em, -ERR_DENIED,
                              "MFA factors belong to a user and can be managed only from a "
                              "logged-in device; run `rap login` first")
                 : query_rows(pc->a->fsm, &rows_factors, &mine, &w, &em);
    call_answer_state(pc, rc, buf_blob(&body), &em);
    buf_fini(&body);
}
