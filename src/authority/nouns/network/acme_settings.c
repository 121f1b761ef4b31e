#include "authority/nouns/network/acme.h"

#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/role.h"
#include "wire/acme_msg.h"

int acme_make_role_id(struct prepare *p, void *update)
{
    struct cluster_update *b = update;
    (void)p;
    b->ingress_role_id = b->acme.len > 0 ? uuid_new() : UUID_NIL;
    return 0;
}

/* A single authority is the only node that the DNS name can lead to. */
static int ensure_ingress(struct fsm_ctx *x, const struct uuid *role_id)
{
    struct role_assign role = {.assignment_id = *role_id, .role = blob_str("web-ingress")};
    char node_id[UUID_TEXT_MAX];
    struct fsm_node node;
    int rc = fsm_exists(db_prepare(
        x->db,
        "SELECT 1 FROM node_role_assignments r JOIN nodes n ON n.id = r.node_id WHERE"
        " r.role = 'web-ingress' AND r.status <> 'removed' AND n.identity_state = 'active'"));
    if (rc == 1) {
        return 0;
    }
    if (rc < 0) {
        return rc;
    }
    rc = fsm_one_text(db_prepare(x->db, "SELECT min(node_id) FROM cluster_authorities WHERE"
                                        " status <> 'removed' HAVING count(*) = 1"),
                      node_id, sizeof node_id);
    if (rc == 0) {
        fsm_warn(x, "no node has the role web-ingress yet, so no certificate is ordered: run `rap "
                    "node role add NODE web-ingress`");
    }
    if (rc != 1 || (rc = uuid_parse(node_id, &role.node_id)) != 0 ||
        (rc = fsm_node_get_host(x, &role.node_id, &node)) != 0) {
        return rc;
    }
    fsm_warn(x, "%s gets the role web-ingress, and listens on TCP ports 80 and 443", node.name);
    return fsm_role_give(x, &role, &node);
}

#define NEW_DIRECTORY \
    "coalesce(nullif(coalesce(?1, acme_directory), 'letsencrypt'), '" ACME_LETS_ENCRYPT "')"

/* The certificates and failures of one name or CA say nothing about another, and neither does a private root. */
static int store_acme_settings(struct fsm_ctx *x, const struct cluster_update *b)
{
    struct db_stmt *st = db_prepare(
        x->db, "DELETE FROM acme_certificates WHERE (SELECT acme_directory IS NOT " NEW_DIRECTORY
               " FROM clusters) OR EXISTS (SELECT 1 FROM acme_certificates WHERE label = '' AND"
               " name <> lower(rtrim(?2, '.')))");
    db_bind_opt(st, b->acme_directory);
    db_bind_opt(st, b->acme);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db,
                    "UPDATE clusters SET acme_directory = " NEW_DIRECTORY ","
                    " acme_name = lower(rtrim(?2, '.')), acme_ca = nullif(coalesce(?3,"
                    " iif(acme_directory IS " NEW_DIRECTORY ", acme_ca, NULL)), 'none'),"
                    " acme_email = nullif(coalesce(?4, acme_email), 'none'), acme_accepted_by = ?5,"
                    " acme_accepted_at = ?6");
    db_bind_opt(st, b->acme_directory);
    db_bind_opt(st, b->acme);
    db_bind_opt(st, b->acme_ca);
    db_bind_opt(st, b->acme_email);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

/* An administrator who has fixed the cause need not wait for the backoff. The CA's limits still apply. */
static int shorten_backoff(struct fsm_ctx *x)
{
    struct db_stmt *st = db_prepare(x->db, "UPDATE acme_certificates SET retry_at = min(retry_at,"
                                           " iif(attempts < ?, 0, attempted_at + ?))");
    db_bind_int(st, ACME_FAILED_ATTEMPTS_FREE);
    db_bind_int(st, ACME_FAILED_ATTEMPT_MS);
    return db_run(st);
}

static int audit_acme_settings(struct fsm_ctx *x)
{
    AUTO_BUF(details, 4096);
    struct db_stmt *st = db_prepare(
        x->db, "SELECT iif(acme_name IS NULL, '{\"acme\":\"off\"}', json_object('acme', acme_name,"
               " 'directory', acme_directory, 'email', acme_email, 'terms', 'accepted')) AS details"
               " FROM clusters");
    const int rc = db_step(st);
    buf_add_str(&details, rc == 1 ? db_col_text(st, "details") : "");
    db_done(st);
    const struct fsm_audit a = {
        .event = "cluster_acme_changed", .subject_type = "cluster", .subject_id = x->cluster_id};
    if (rc < 0) {
        return rc;
    }
    return fsm_audit_add(x, &a, buf_blob(&details));
}

int fsm_acme_update(struct fsm_ctx *x, const struct cluster_update *b)
{
    struct errmsg em = ERRMSG_INIT;
    int rc = acme_settings_check(b, &em);
    if (rc != 0) {
        return fsm_refuse(x, rc, WHY_NEW(acme_setting_invalid), "%s", em.text);
    }
    if (b->acme.len == 0) {
        return 0;
    }
    if (blob_equal(b->acme, blob_str("off"))) {
        rc = db_run(db_prepare(x->db, "UPDATE clusters SET acme_name = NULL"));
    } else if ((rc = store_acme_settings(x, b)) == 0 && (rc = shorten_backoff(x)) == 0) {
        rc = ensure_ingress(x, &b->ingress_role_id);
    }
    if (rc != 0) {
        return rc;
    }
    return audit_acme_settings(x);
}

void acme_settings_put(struct fsm *f, struct mp_writer *w, struct mp_doc *d)
{
    struct mp_doc acme;
    mp_doc_key(w, d, "acme");
    struct db_stmt *st = db_prepare(
        fsm_db(f), "SELECT acme_name, acme_directory, acme_ca, acme_email, acme_accepted_by,"
                   " acme_accepted_at FROM clusters WHERE acme_name IS NOT NULL");
    if (db_step(st) == 1) {
        mp_doc_begin(w, &acme);
        mp_doc_str(w, &acme, "name", db_col_text(st, "acme_name"));
        mp_doc_str(w, &acme, "directory", db_col_text(st, "acme_directory"));
        mp_doc_bool(w, &acme, "private_ca", !db_col_is_null(st, "acme_ca"));
        mp_doc_str(w, &acme, "email",
                   db_col_is_null(st, "acme_email") ? NULL : db_col_text(st, "acme_email"));
        mp_doc_str(w, &acme, "accepted_by", db_col_text(st, "acme_accepted_by"));
        mp_doc_time(w, &acme, "accepted_at", db_col_int(st, "acme_accepted_at"));
        mp_doc_end(w, &acme);
    } else {
        mp_put_nil(w);
    }
    db_done(st);
}
