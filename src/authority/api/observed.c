/* The parts of API answers that come from the leader's observation (node_api/observation.h). */
#include "authority/api/call_impl.h"
#include "authority/node_api/observation.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/access/resource_check.h"
#include "authority/nouns/access/resource_list.h"
#include "authority/nouns/operations/cluster_health.h"
#include "authority/nouns/operations/config.h"

/* The least URL is chosen, so that the answer does not depend on the order of heartbeats. NULL: no web ingress is open. */
static const char *find_ingress_url(struct authority *a)
{
    const char *url = NULL;
    for (const struct live_node *n = a->serve->live; n != NULL; n = n->hh.next) {
        if (strncmp(n->ingress_url, "https://", strlen("https://")) == 0 &&
            strcmp(n->committed, "stale") != 0 &&
            authority_has_role(a, &n->node_id, "web-ingress") &&
            (url == NULL || strcmp(n->ingress_url, url) < 0)) {
            url = n->ingress_url;
        }
    }
    return url;
}

static void put_cluster_observation(struct authority *a, const struct observation *o,
                                    struct mp_writer *w)
{
    const char *ingress_url = find_ingress_url(a);
    struct mp_writer inner;
    struct mp_doc d;
    AUTO_BUF(doc, RPC_FRAME_MAX);
    mp_writer_init(&inner, &doc);
    observation_put_cluster(o, &inner);
    mp_doc_begin(w, &d);
    mp_doc_copy(w, &d, buf_blob(&doc));
    if (ingress_url != NULL) {
        mp_doc_str(w, &d, "ingress_url", ingress_url);
    }
    mp_doc_end(w, &d);
}

/* The ingress counts as one more check, which every web application needs. */
static void put_checks_observation(struct authority *a, const struct observation *o,
                                   struct mp_writer *w)
{
    struct mp_writer inner;
    struct mp_doc d, ingress;
    AUTO_BUF(doc, RPC_FRAME_MAX);
    mp_writer_init(&inner, &doc);
    resource_healths_put(&o->resources, &inner);
    mp_doc_begin(w, &d);
    mp_doc_copy(w, &d, buf_blob(&doc));
    mp_doc_key(w, &d, "ingress");
    mp_doc_begin(w, &ingress);
    mp_doc_str(w, &ingress, "health", find_ingress_url(a) != NULL ? "healthy" : "unhealthy");
    mp_doc_end(w, &ingress);
    mp_doc_end(w, &d);
}

void observed_put(struct authority *a, enum observed_topic topic, struct mp_writer *w)
{
    struct observation *o = observation_acquire(a);
    if (topic == OBSERVED_CHECKS) {
        put_checks_observation(a, o, w);
    } else {
        put_cluster_observation(a, o, w);
    }
    observation_release(a, o);
}

struct blob call_observe(struct pending_call *pc, enum observed_topic topic)
{
    struct core_status s;
    struct mp_writer w;
    if (topic == OBSERVED_NOTHING) {
        return blob_of(NULL, 0);
    }
    core_status(pc->a->core, &s);
    if (s.role == CORE_LEADER) {
        buf_clear(&pc->observed);
        mp_writer_init(&w, &pc->observed);
        observed_put(pc->a, topic, &w);
    }
    return buf_blob(&pc->observed);
}

void observed_put_role(struct pending_call *pc, struct blob row, struct mp_writer *w,
                       struct mp_doc *d)
{
    char role[ROLE_MAX_BYTES + 1];
    struct role_coverage coverage;
    mp_find_str(row, "role", role, sizeof role);
    query_role_coverage(pc->a->fsm, buf_blob(&pc->observed), role, &coverage);
    role_coverage_put(&coverage, w, d);
}

static bool lists_failing_node(struct blob result, const char *name)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(result, "failing_nodes"));
    for (uint32_t left = mp_get_array(&r, POOL_MEMBERS_MAX); left > 0; left--) {
        char failing[NAME_MAX_BYTES + 1];
        mp_find_str(mp_skip(&r), "node_name", failing, sizeof failing);
        if (strcmp(failing, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Also appends them to the summary of the problem. The leader's `result` is of another moment than the state, and takes precedence. */
static void put_offline_members(struct pending_call *pc, struct blob row, struct blob result,
                                struct buf *problem, struct mp_writer *w, struct mp_doc *d)
{
    char pool_id[UUID_TEXT_MAX];
    uint32_t count = 0;
    mp_find_str(row, "egress_pool_id", pool_id, sizeof pool_id);
    mp_doc_key(w, d, "offline_nodes");
    const size_t at = mp_list_begin(w);
    if (pool_id[0] != '\0') {
        struct db_stmt *st = pool_offline_members(state_db(pc->a), pool_id);
        while (db_step(st) == 1) {
            const char *name = db_col_text(st, "name");
            if (lists_failing_node(result, name)) {
                continue;
            }
            mp_put_str(w, name);
            if (count++ < RESOURCE_NODES_NAMED_MAX) {
                buf_addf(problem, "%s%s (offline)", problem->len > 0 ? ", " : "", name);
            }
        }
        db_done(st);
    }
    mp_list_end(w, at, count);
    if (count > RESOURCE_NODES_NAMED_MAX) {
        buf_addf(problem, " and %u more offline", count - RESOURCE_NODES_NAMED_MAX);
    }
}

/* The leader omits the details when very many resources fail. */
static void put_resource_health(struct blob result, bool checked, struct mp_writer *w,
                                struct mp_doc *d)
{
    static const char *const keys[] = {"health", "health_detail", "health_note", "failing_nodes"};
    const char *const missing_detail = result.len > 0 ? "too many resources fail to list each cause"
                                       : checked      ? "this authority has no result of the check"
                                                      : "the resource has no health check";
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const struct blob value = mp_find(result, keys[i]);
        mp_doc_key(w, d, keys[i]);
        if (value.len > 0) {
            mp_put_raw(w, value);
        } else if (strcmp(keys[i], "failing_nodes") == 0) {
            mp_put_array(w, 0);
        } else if (strcmp(keys[i], "health_note") == 0) {
            mp_put_nil(w);
        } else {
            mp_put_str(w, strcmp(keys[i], "health") == 0 ? "unknown" : missing_detail);
        }
    }
}

void observed_put_resource(struct pending_call *pc, struct blob row, struct mp_writer *w,
                           struct mp_doc *d)
{
    char id[UUID_TEXT_MAX];
    const bool checked = mp_find_int(row, "check_interval_ms") != 0;
    mp_find_str(row, "id", id, sizeof id);
    const struct blob result = mp_find(buf_blob(&pc->observed), id);
    const int rc = resource_put_status(pc->a->fsm, id, result, w, d);
    w->out->err = w->out->err != 0 ? w->out->err : rc;
    char failing[RESOURCE_PROBLEM_MAX + 1];
    AUTO_BUF(problem, 3 * RESOURCE_PROBLEM_MAX);
    mp_find_str(result, "problem", failing, sizeof failing);
    buf_add_str(&problem, failing);
    put_resource_health(result, checked, w, d);
    put_offline_members(pc, row, result, &problem, w, d);
    char protocol[PROTOCOL_MAX_BYTES + 1];
    mp_find_str(row, "protocol", protocol, sizeof protocol);
    if (strcmp(protocol, "ssh") == 0) {
        resource_add_keyless_problem(state_db(pc->a), id, &problem);
    }
    mp_doc_str(w, d, "problem", problem.len == 0 ? NULL : buf_cstr(&problem));
}

/* --- rap config placement --- */

static void put_placement(struct authority *a, struct db_stmt *node, struct mp_writer *w)
{
    struct copy_status s;
    struct mp_doc d;
    copy_status_read(a, db_col_text(node, "id"), (uint64_t)db_col_int(node, "config_index"), &s);
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "node_id", db_col_text(node, "id"));
    mp_doc_str(w, &d, "node_name", db_col_text(node, "name"));
    mp_doc_str(w, &d, "state",
               s.keepers_count == 0        ? "none"
               : s.available < s.requested ? "short"
               : s.unknown > 0             ? "unknown"
                                           : "complete");
    mp_doc_int(w, &d, "available", s.available);
    mp_doc_int(w, &d, "requested", s.requested);
    mp_doc_key(w, &d, "keepers");
    mp_put_array(w, (uint32_t)s.keepers_count);
    for (size_t i = 0; i < s.keepers_count; i++) {
        char text[NAME_MAX_BYTES + 16];
        (void)snprintf(text, sizeof text, "%s (%s)", s.keepers[i].name, s.keepers[i].state);
        mp_put_str(w, strcmp(s.keepers[i].state, "current") == 0 ? s.keepers[i].name : text);
    }
    mp_doc_end(w, &d);
}

static int put_placements(struct pending_call *pc, struct buf *out, struct errmsg *em)
{
    struct call_texts texts;
    struct query_args args;
    struct mp_writer w;
    struct mp_doc d;
    char last[UUID_TEXT_MAX] = "";
    uint32_t limit = 0, count = 0;
    int rc = call_read_args(pc->a, buf_blob(&pc->args), &texts, &args, em);
    if (rc == 0) {
        rc = query_page_limit(&args, &limit, em);
    }
    if (rc != 0) {
        return rc;
    }
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    mp_doc_key(&w, &d, "items");
    const size_t at = mp_list_begin(&w);
    struct db_stmt *st = copies_owners(state_db(pc->a), args.cursor == NULL ? "" : args.cursor,
                                       (size_t)limit + 1);
    for (; (rc = db_step(st)) == 1 && count < limit; count++) {
        put_placement(pc->a, st, &w);
        (void)snprintf(last, sizeof last, "%s", db_col_text(st, "id"));
    }
    db_done(st);
    mp_list_end(&w, at, count);
    mp_doc_str(&w, &d, "next_cursor", rc == 1 ? last : NULL);
    mp_doc_end(&w, &d);
    return rc < 0 ? rc : out->err;
}

void call_config_placement(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(doc, CALL_DOC_MAX);
    const int rc = put_placements(pc, &doc, &em);
    call_answer_state(pc, rc, buf_blob(&doc), &em);
}
