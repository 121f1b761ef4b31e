#include "authority/node_api/resource_health.h"

#include "authority/node_api/serve.h"
#include "authority/nouns/access/resource_check.h"
#include "authority/nouns/operations/alert.h"
#include "base/text.h"
#include "wire/messages/probe_msg.h"

/* A follower fetches the document of resource_healths_put in one frame. */
#define FAULTY_RESOURCES_MAX 8192
#define DETAILS_MAX_BYTES (384u << 10)

/* --- one resource --- */

static const char *health_by_alert(struct authority *a, const char *resource_id)
{
    const char *health = NULL;
    struct db_stmt *st = alerts_open_of_kind(state_db(a), RESOURCE_ALERT, resource_id);
    if (db_step(st) == 1) {
        health = strcmp(db_col_text(st, "severity"), "bad") == 0 ? "unhealthy" : "degraded";
    }
    db_done(st);
    return health;
}

static void add_failing_node(struct resource_health *h, struct db_stmt *node,
                             const struct service_status *s)
{
    const struct probe_meaning *m = probe_meaning(s->code);
    h->failing = xrealloc(h->failing, (h->failing_count + 1) * sizeof *h->failing);
    struct failing_node *f = &h->failing[h->failing_count++];
    f->reason = m->result == PROBE_FAILED ? m->reason : "check_failed";
    text_copy(f->id, sizeof f->id, blob_str(db_col_text(node, "id")));
    text_copy(f->name, sizeof f->name, blob_str(db_col_text(node, "name")));
    text_copy(f->detail, sizeof f->detail,
              blob_str(s->detail[0] != '\0' ? s->detail : "the node gives no cause"));
}

static void add_serving_node(struct resource_health *h, struct db_stmt *node,
                             const struct service_status *s)
{
    const char *name = db_col_text(node, "name");
    h->nodes++;
    h->awaited += s->awaited;
    h->working += s->state == SERVICE_RUNNING;
    if (s->state == SERVICE_DEGRADED) {
        add_failing_node(h, node, s);
    } else if (s->state == SERVICE_RUNNING && s->detail[0] != '\0') {
        (void)snprintf(h->note, sizeof h->note, "node %s: %s", name, s->detail);
    } else if (s->state != SERVICE_RUNNING && h->unknown[0] == '\0') {
        (void)snprintf(h->unknown, sizeof h->unknown, "node %s: %s", name, s->detail);
    }
}

void resource_health_observe(struct authority *a, const char *resource_id,
                             struct resource_health *ret)
{
    struct served_resource resource;
    *ret = (struct resource_health){.nodes = 0};
    text_copy(ret->id, sizeof ret->id, blob_str(resource_id));
    if (uuid_parse(resource_id, &resource.id) != 0 ||
        !resource_read_definition(state_db(a), resource_id, NULL, &resource.definition,
                                  &resource.is_checked)) {
        return;
    }
    ret->is_checked = resource.is_checked;
    struct db_stmt *st = resource_serving_nodes(state_db(a), resource_id);
    while (db_step(st) == 1) {
        struct service_status s;
        struct uuid node_id;
        if (uuid_parse(db_col_text(st, "id"), &node_id) == 0) {
            service_live_resource(a, &node_id, &resource, &s);
            add_serving_node(ret, st, &s);
        }
    }
    db_done(st);
    if (ret->nodes == 0) {
        (void)snprintf(ret->unknown, sizeof ret->unknown,
                       "the resource has no active serving node");
    }
    if (ret->awaited > 0) {
        ret->former_health = health_by_alert(a, resource_id);
    }
}

void resource_health_fini(struct resource_health *h)
{
    free(h->failing);
}

const char *resource_health_word(const struct resource_health *h)
{
    if (h->former_health != NULL && h->working == 0) {
        return h->former_health;
    }
    if (h->failing_count > 0 || h->former_health != NULL) {
        return h->working + h->awaited > 0 ? "degraded" : "unhealthy";
    }
    return h->is_checked && h->working > 0 ? "healthy" : "unknown";
}

bool resource_health_is_known(const struct resource_health *h)
{
    return h->failing_count > 0 || (h->is_checked && h->working > 0);
}

/* --- texts --- */

static void add_unnamed_count(const struct resource_health *h, struct buf *out)
{
    if (h->failing_count > RESOURCE_NODES_NAMED_MAX) {
        buf_addf(out, " and %u more", h->failing_count - RESOURCE_NODES_NAMED_MAX);
    }
}

void resource_health_name_nodes(const struct resource_health *h, struct buf *out)
{
    for (uint32_t i = 0; i < h->failing_count && i < RESOURCE_NODES_NAMED_MAX; i++) {
        buf_addf(out, "%s%s (", i == 0 ? "" : ", ", h->failing[i].name);
        for (const char *c = h->failing[i].reason; *c != '\0'; c++) {
            buf_add(out, *c == '_' ? " " : c, 1);
        }
        buf_add_str(out, ")");
    }
    add_unnamed_count(h, out);
}

void resource_health_describe(const struct resource_health *h, struct buf *out)
{
    for (uint32_t i = 0; i < h->failing_count && i < RESOURCE_NODES_NAMED_MAX; i++) {
        buf_addf(out, "%snode %s: %s", i == 0 ? "" : "; ", h->failing[i].name,
                 h->failing[i].detail);
    }
    add_unnamed_count(h, out);
}

/* --- all resources --- */

/* Takes the first fault of each node, then the second, and so on, so that no node can crowd out another. */
static void add_faulty_ids(const struct authority *a, struct buf *json)
{
    size_t count = 0;
    bool has_more = true;
    for (uint32_t i = 0; has_more; i++) {
        has_more = false;
        for (const struct live_node *n = a->serve->live; n != NULL && count < FAULTY_RESOURCES_MAX;
             n = n->hh.next) {
            const struct check_outcomes *faults = &n->services.faults;
            has_more = has_more || i + 1 < faults->count;
            if (i < faults->count && !faults->all[i].is_obsolete) {
                char id[UUID_TEXT_MAX];
                uuid_format(&faults->all[i].resource_id, id);
                buf_addf(json, ",\"%s\"", id);
                count++;
            }
        }
    }
}

static void add_alerted_ids(struct authority *a, struct buf *json)
{
    struct db_stmt *st = alerts_open_of_kind(state_db(a), RESOURCE_ALERT, NULL);
    while (db_step(st) == 1) {
        struct uuid id;
        if (uuid_parse(db_col_text(st, "subject_id"), &id) == 0) {
            buf_addf(json, ",\"%s\"", db_col_text(st, "subject_id"));
        }
    }
    db_done(st);
}

static bool lacks_node_reports(const struct authority *a)
{
    const struct live_node *n = a->serve->live;
    while (n != NULL && (n->heard || strcmp(n->committed, "stale") == 0)) {
        n = n->hh.next;
    }
    return n != NULL || !a->serve->members_known;
}

void resource_healths_observe(struct authority *a, struct resource_healths *ret)
{
    *ret = (struct resource_healths){.lacks_reports = lacks_node_reports(a)};
    AUTO_BUF(ids, SIZE_MAX);
    buf_add_str(&ids, "[\"\"");
    add_faulty_ids(a, &ids);
    add_alerted_ids(a, &ids);
    buf_add_str(&ids, "]");
    struct db_stmt *st = resources_checked(state_db(a), buf_cstr(&ids));
    while (db_step(st) == 1) {
        if (ret->count % 16 == 0) {
            ret->all = xrealloc(ret->all, (ret->count + 16) * sizeof *ret->all);
        }
        struct resource_health *h = &ret->all[ret->count++];
        resource_health_observe(a, db_col_text(st, "id"), h);
        text_copy(h->name, sizeof h->name, blob_str(db_col_text(st, "name")));
        text_copy(h->organization, sizeof h->organization,
                  blob_str(db_col_text(st, "organization_id")));
    }
    db_done(st);
}

void resource_healths_fini(struct resource_healths *list)
{
    for (size_t i = 0; i < list->count; i++) {
        resource_health_fini(&list->all[i]);
    }
    free(list->all);
}

static void put_failing_nodes(const struct resource_health *h, struct mp_writer *w)
{
    mp_put_array(w, h->failing_count);
    for (uint32_t i = 0; i < h->failing_count; i++) {
        struct mp_doc d;
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "node_id", h->failing[i].id);
        mp_doc_str(w, &d, "node_name", h->failing[i].name);
        mp_doc_str(w, &d, "reason", h->failing[i].reason);
        mp_doc_str(w, &d, "detail", h->failing[i].detail);
        mp_doc_end(w, &d);
    }
}

static void put_health_details(const struct resource_health *h, struct mp_writer *w,
                               struct mp_doc *d)
{
    AUTO_BUF(text, SIZE_MAX);
    resource_health_describe(h, &text);
    buf_add_str(&text, h->failing_count == 0 ? h->unknown : "");
    mp_doc_str(w, d, "health_detail", text.len == 0 ? NULL : buf_cstr(&text));
    mp_doc_str(w, d, "health_note", h->note[0] == '\0' ? NULL : h->note);
    if (h->failing_count == 0) {
        return;
    }
    buf_clear(&text);
    if (h->nodes > 1 && h->working + h->awaited == 0) {
        buf_add_str(&text, "no node works: ");
    } else if (h->nodes > 1) {
        buf_addf(&text, "works on %u of %u: ", h->working + h->awaited, h->nodes);
    }
    resource_health_name_nodes(h, &text);
    mp_doc_str(w, d, "problem", buf_cstr(&text));
    mp_doc_key(w, d, "failing_nodes");
    put_failing_nodes(h, w);
}

void resource_healths_put(const struct resource_healths *list, struct mp_writer *w)
{
    struct mp_doc all, d;
    size_t details_bytes = 0;
    mp_doc_begin(w, &all);
    for (size_t i = 0; i < list->count; i++) {
        const struct resource_health *h = &list->all[i];
        const char *health = resource_health_word(h);
        if (!h->is_checked && strcmp(health, "unknown") == 0) {
            continue; /* its alert is about to end */
        }
        mp_doc_key(w, &all, h->id);
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "health", health);
        const size_t before = w->out->len;
        if (details_bytes < DETAILS_MAX_BYTES) {
            put_health_details(h, w, &d);
        }
        details_bytes += w->out->len - before;
        mp_doc_end(w, &d);
    }
    mp_doc_end(w, &all);
}

static const char *health_for_user(void *data, const char *resource_id)
{
    struct authority *a = data;
    struct core_status status;
    struct resource_health h;
    core_status(a->core, &status);
    if (status.role != CORE_LEADER) {
        const char *health = health_by_alert(a, resource_id);
        return health == NULL ? "unknown" : health;
    }
    resource_health_observe(a, resource_id, &h);
    const char *health = resource_health_word(&h);
    resource_health_fini(&h);
    return health;
}

struct check_source resource_health_source(struct authority *a)
{
    return (struct check_source){.health = health_for_user, .data = a};
}

/* --- obsolete faults --- */

void resource_faults_review(struct authority *a, struct live_node *n)
{
    const struct check_outcomes *faults = &n->services.faults;
    char node_id[UUID_TEXT_MAX], resource_id[UUID_TEXT_MAX];
    if (faults->count == 0) {
        return;
    }
    uuid_format(&n->node_id, node_id);
    for (struct check_outcome *f = faults->all; f < faults->all + faults->count; f++) {
        uint64_t definition;
        bool is_checked;
        uuid_format(&f->resource_id, resource_id);
        f->is_obsolete = !resource_read_definition(state_db(a), resource_id, node_id, &definition,
                                                   &is_checked) ||
                         (f->definition != 0 && f->definition != definition);
    }
}

struct mp_list resource_faults_obsolete(const struct live_node *n, struct buf *raw)
{
    struct mp_list list = {.count = 0};
    for (uint32_t i = 0;
         n != NULL && i < n->services.faults.count && list.count < OBSOLETE_FAULTS_MAX; i++) {
        const struct check_outcome *f = &n->services.faults.all[i];
        if (f->is_obsolete && f->definition != 0) {
            msg_list_add(
                &check_sample_desc,
                &(struct check_sample){.resource_id = f->resource_id, .definition = f->definition},
                raw, &list.count);
        }
    }
    list.raw = buf_blob(raw);
    return list;
}
