#include "authority/nouns/identity/user_resources.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/grants/listing.h"
#include "authority/nouns/access/grants/summary.h"
#include "authority/nouns/access/resource_list.h"
#include "authority/state/fsm_impl.h"
#include "base/text.h"
#include "wire/protocol.h"

#define PAGE_ROWS 2000
#define PAGE_BYTES (RPC_FRAME_MAX / 2 - (28u << 10)) /* leaves room for the longest row */
#define RULES_LISTED_MAX_BYTES 4096

struct page {
    struct fsm *fsm;
    const struct check_source *checks;
    struct db *db;
    struct mp_writer *w;
    size_t at; /* where the list begins */
    uint32_t count;
    bool has_confirmations;
    char personal_name[PERSONAL_NAME_MAX_BYTES + 1];
    char cursor[RESOURCES_CURSOR_MAX + 1]; /* the last row */
};

static void put_decision(const struct access_entry *e, const char *personal_name,
                         struct mp_writer *w, struct mp_doc *d)
{
    const struct access_decision *decision = &e->decision;
    const struct access_grant *g = decision->decisive->grant;
    struct access_accounts accounts;
    access_sum_accounts(decision, &accounts);
    mp_doc_str(w, d, "verdict", access_verdict_name(decision->verdict));
    mp_doc_str(w, d, "state", grant_state_name(decision->decisive->state));
    mp_doc_time(w, d, "expires_at", zero_if_never(g->expires_at_ms));
    access_put_text(w, d, "hours", g->hours);
    mp_doc_bool(w, d, "approval", g->approval);
    mp_doc_int(w, d, "max_session_ms", zero_if_never(g->max_session_ms));
    /* Every release chooses its account from ssh_logins, so that list has no + name. */
    access_put_accounts(w, d, "ssh_logins",
                        decision->verdict == ACCESS_ALLOW     ? accounts.allowed
                        : decision->verdict == ACCESS_REQUEST ? accounts.requestable
                                                              : decision->decisive->accounts,
                        personal_name, LIST_ACCOUNTS);
    access_put_accounts(w, d, "personal_terms", accounts.allowed, personal_name,
                        LIST_PERSONAL_TERMS);
    access_put_accounts(w, d, "requestable_accounts", accounts.requestable, personal_name,
                        LIST_BOTH);
    AUTO_BUF(rules, RULES_LISTED_MAX_BYTES);
    if (e->facts.resource.kind == RESOURCE_SUBNET) {
        access_sum_rules(decision, &rules);
    }
    if (rules.len > 0) {
        mp_doc_str(w, d, "access_rules", buf_cstr(&rules));
    }
}

static void put_labels(const char *labels, struct mp_writer *w, struct mp_doc *d)
{
    uint32_t count = 0;
    mp_doc_key(w, d, "labels");
    const size_t at = mp_list_begin(w);
    for (; *labels != '\0'; count++) {
        const size_t len = strcspn(labels, ",");
        mp_put_strn(w, labels, len);
        labels += len + (labels[len] == ',');
    }
    mp_list_end(w, at, count);
}

/* The target's host is listed only as the alias under which browsers look for a web application. */
static void put_address(const struct access_entry *e, struct blob target, struct mp_writer *w,
                        struct mp_doc *d)
{
    char alias[ALIAS_MAX_BYTES + 1];
    const uint16_t port = protocol_service_port(blob_str(e->facts.resource.protocol), target);
    const uint16_t alias_port = protocol_alias(blob_str(e->facts.resource.protocol), target, alias);
    if (port != 0) {
        mp_doc_int(w, d, "port", port);
    }
    if (e->facts.resource.self_service) {
        mp_doc_bool(w, d, "self_service", true);
    } else if (alias_port != 0) {
        mp_doc_str(w, d, "alias", alias);
        mp_doc_int(w, d, "alias_port", alias_port);
    }
}

static int put_status(const struct page *page, const char *id, struct mp_doc *d)
{
    struct mp_writer w;
    struct mp_doc result;
    AUTO_BUF(check, 64);
    if (page->checks != NULL) {
        const char *health = page->checks->health(page->checks->data, id);
        mp_writer_init(&w, &check);
        mp_doc_begin(&w, &result);
        mp_doc_str(&w, &result, "health", health);
        mp_doc_end(&w, &result);
        if (strcmp(health, "unknown") != 0) {
            mp_doc_str(page->w, d, "health", health);
        }
    }
    return resource_put_status(page->fsm, id, buf_blob(&check), page->w, d);
}

/* Adds what the serving nodes have reported. A node of an earlier release does not report whether keyless SSH is on. */
static int put_observations(const struct page *page, const struct access_entry *e, struct mp_doc *d)
{
    const char *id = e->facts.resource.id;
    struct db_stmt *st = fsm_select(
        page->db,
        "SELECT (SELECT min(CASE coalesce(iif("
        "json_valid(n.facts), json_extract(n.facts, '$.keyless_ssh'), NULL), '') WHEN '' THEN ''"
        " WHEN 'off' THEN 'off' WHEN 'broken' THEN 'off' ELSE 'on' END) FROM main.nodes n WHERE"
        " n.id IN (SELECT r.node_id UNION ALL SELECT node_id FROM main.egress_pool_members WHERE"
        " pool_id = r.egress_pool_id)) AS keyless FROM main.organization_resources r WHERE r.id = "
        "?",
        id);
    int rc = db_step(st);
    if (rc == 1 && strcmp(e->facts.resource.protocol, "ssh") == 0) {
        access_put_text(page->w, d, "keyless_ssh",
                        e->facts.resource.is_remote ? "unavailable" : db_col_text(st, "keyless"));
    }
    if (rc == 1) {
        rc = put_status(page, id, d);
    }
    db_done(st);
    return rc;
}

static int put_resource(void *data, const struct access_entry *e)
{
    struct page *page = data;
    struct mp_writer *w = page->w;
    const struct access_resource *r = &e->facts.resource;
    struct mp_doc d;
    if (!access_is_offered(&e->decision)) {
        return 0;
    }
    if (page->count == PAGE_ROWS || w->out->len - page->at > PAGE_BYTES) {
        return 1;
    }
    struct db_stmt *st = fsm_select(
        page->db,
        "SELECT purpose, labels, target_ref, (SELECT count(*) FROM access_sessions s WHERE"
        " s.resource_id = ?1 AND s.user_id = ?2 AND s.closed_at IS NULL) AS open FROM"
        " organization_resources WHERE id = ?1",
        r->id);
    db_bind_text(st, e->user_id);
    int rc = db_step(st);
    if (rc == 1) {
        const struct blob target = blob_str(db_col_text(st, "target_ref"));
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "id", r->id);
        mp_doc_str(w, &d, "name", e->name);
        access_put_text(w, &d, "organization_id", r->organization);
        mp_doc_str(w, &d, "protocol", e->facts.resource.protocol);
        put_decision(e, page->personal_name, w, &d);
        page->has_confirmations |= access_put_confirmations(&e->decision, "", page->personal_name,
                                                            w, &d);
        access_put_text(w, &d, "purpose", db_col_text(st, "purpose"));
        put_labels(db_col_text(st, "labels"), w, &d);
        mp_doc_int(w, &d, "open", db_col_int(st, "open"));
        put_address(e, target, w, &d);
        rc = put_observations(page, e, &d);
        if (r->kind == RESOURCE_KUBERNETES) {
            mp_doc_bool(w, &d, "impersonates", true);
        }
        mp_doc_end(w, &d);
        page->count++;
        (void)snprintf(page->cursor, sizeof page->cursor, "%.*s/%s", NAME_MAX_BYTES, e->name,
                       r->id);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int user_resources_put(struct fsm *f, const struct user_resources_query *q, struct mp_writer *w,
                       struct mp_doc *d)
{
    char name[RESOURCES_CURSOR_MAX + 1];
    text_copy(name, sizeof name, q->cursor);
    char *id = name + strcspn(name, "/");
    if (*id == '/') {
        *id++ = '\0';
    }
    mp_doc_key(w, d, "resources");
    struct page page = {
        .fsm = f, .checks = q->checks, .db = fsm_db(f), .w = w, .at = mp_list_begin(w)};
    struct access_listing listing = {.question = {.now_ms = q->now_ms},
                                     .after_name = name,
                                     .after_id = id,
                                     .page_rows = PAGE_ROWS,
                                     .visit = put_resource,
                                     .data = &page};
    int rc = access_device_load_own(page.db, q->device_id, q->entry_node_id,
                                    &listing.question.device);
    if (rc == 0) {
        rc = unix_account_name(page.db, q->user_id, page.personal_name);
    }
    if (rc >= 0) {
        rc = access_each_resource(page.db, q->user_id, &listing);
    }
    mp_list_end(w, page.at, page.count);
    if (rc == 1) {
        mp_doc_str(w, d, "resources_cursor", page.cursor);
    }
    if (rc >= 0 && page.has_confirmations) {
        rc = access_put_confirming_device(page.db, &listing.question.device, w, d);
    }
    return rc < 0 ? rc : 0;
}
