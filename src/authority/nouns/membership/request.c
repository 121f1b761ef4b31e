/* Join requests. Every check is made here again, against the entry's own stamp: what the leader saw
 * when it proposed may be over by now.
 *
 *     (none) --join_submit--> pending --join_approve--> approved      + node, identity, membership
 *                                |-----join_reject----> rejected
 *                                '-----join_expire----> expired        never pending again
 *
 * request_submit.c has join_submit. */
#include "authority/state/command.h"
#include "authority/nouns/access/resource_publish.h"
#include "authority/nouns/membership/capability.h"
#include "authority/nouns/trust/certificate.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/request.h"
#include "authority/nouns/sweep.h"
#include "authority/nouns/membership/token.h"
#include "authority/nouns/network/intent.h"
#include "authority/nouns/membership/revoked_subject.h"

struct pending_join {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
    char fingerprint[HEX32];
    char address[ADDRESS_MAX_BYTES + 1];
    char *facts;             /* owned */
    struct buf capabilities; /* msgpack strings */
    uint32_t capabilities_count;
    uint8_t public_key[PKI_KEY_BYTES];
};

static void pending_join_fini(struct pending_join *q)
{
    free(q->facts);
    buf_fini(&q->capabilities);
}

static void words_to_list(const char *json, struct pending_join *q)
{
    struct mp_writer w;
    mp_writer_init(&w, &q->capabilities);
    const char *p = json;
    while ((p = strchr(p, '"')) != NULL) {
        const char *end = strchr(p + 1, '"');
        if (end == NULL) {
            break;
        }
        mp_put_strn(&w, p + 1, (size_t)(end - p - 1));
        q->capabilities_count++;
        p = end + 1;
    }
}

/* Refused: -ERR_NOT_FOUND, -ERR_DECIDED, -ERR_EXPIRED. */
static int pending_join_get(struct fsm_ctx *x, const struct uuid *id, struct pending_join *ret)
{
    char text[UUID_TEXT_MAX];
    char status[16] = "";
    bool over = false;
    struct db_stmt *st = db_prepare(
        x->db, "SELECT status, node_name, node_fingerprint, address, reported_facts,"
               " reported_capabilities, public_key, expires_at FROM node_join_requests"
               " WHERE id = ?");
    db_bind_text(st, fsm_id(id, text));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(status, sizeof status, "%s", db_col_text(st, "status"));
        over = db_col_int(st, "expires_at") <= x->now_ms;
        (void)snprintf(ret->id, sizeof ret->id, "%s", text);
        (void)snprintf(ret->name, sizeof ret->name, "%s", db_col_text(st, "node_name"));
        (void)snprintf(ret->fingerprint, sizeof ret->fingerprint, "%s",
                       db_col_text(st, "node_fingerprint"));
        (void)snprintf(ret->address, sizeof ret->address, "%s", db_col_text(st, "address"));
        ret->facts = xstrdup(db_col_text(st, "reported_facts"));
        words_to_list(db_col_text(st, "reported_capabilities"), ret);
        struct blob key = db_col_blob(st, "public_key");
        if (key.len == sizeof ret->public_key) {
            memcpy(ret->public_key, key.data, sizeof ret->public_key);
        }
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(join_request_not_found, text),
                          "there is no join request %s: see `rap node pending`", text);
    }
    if (rc < 0) {
        return rc;
    }
    if (strcmp(status, "pending") != 0 && !PLANTED("decided_twice")) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(join_request_already_decided, text, status),
                          "join request %s is already %s", text, status);
    }
    if (over) {
        return fsm_refuse(x, -ERR_EXPIRED, WHY_VARIANT(join_request_expired, 2, text),
                          "join request %s has expired, so the host must join again", text);
    }
    return 0;
}

static int decide(struct fsm_ctx *x, const char *id, const char *status, const char *node_id,
                  struct blob reason)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE node_join_requests SET status = ?, reviewed_at = ?,"
               " reviewed_by_user_id = ?, approved_node_id = ?, rejection_reason = ?"
               " WHERE id = ?");
    db_bind_text(st, status);
    db_bind_int(st, x->now_ms);
    db_bind_opt(st, x->actor_id);
    db_bind_text(st, node_id);
    db_bind_opt(st, reason);
    db_bind_text(st, id);
    int rc = db_run(st);
    if (rc == 0 && x->v->pending_requests > 0) {
        x->v->pending_requests--;
    }
    return rc;
}

/* The event of a client has its user, because the join token of a login is deleted later. */
static int audit_approval(struct fsm_ctx *x, const char *join_id, const char *node_id)
{
    const struct fsm_audit a = {
        .event = "join_approved", .subject_type = "join_request", .subject_id = join_id};
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "node_id", node_id);
    int rc = x->v->level < LEVEL_31 ? 0 : fsm_computer_describe(x, node_id, &j);
    rc = rc != 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int admit(struct fsm_ctx *x, const struct pending_join *q, const char *node_id,
                 const struct cmd_cert *cert)
{
    int rc = fsm_node_insert(x, &(struct fsm_new_node){
                                    .id = node_id,
                                    .name = blob_str(q->name),
                                    .fingerprint = cert->fingerprint,
                                    .address = blob_str(q->address),
                                    .facts = blob_str(q->facts),
                                    .kind_unknown = x->v->level >= LEVEL_30,
                                });
    if (rc == 0) {
        rc = fsm_identity_insert(x, node_id, cert);
    }
    bool changed;
    const struct mp_list capabilities = {.raw = buf_blob(&q->capabilities),
                                         .count = q->capabilities_count};
    if (rc == 0) {
        rc = fsm_capabilities_set(x, node_id, &capabilities, &changed);
    }
    rc = rc != 0 ? rc : fsm_computer_joined(x, q->id, node_id);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = fsm_intents_follow(x, node_id);
    }
    rc = rc != 0 ? rc : audit_approval(x, q->id, node_id);
    if (rc == 0) {
        rc = fsm_audit_cert(x, "certificate_issued", node_id, cert);
    }
    if (rc == 0) {
        rc = fsm_node_config(x, node_id);
    }
    return rc;
}

static int approve_checks(struct fsm_ctx *x, const struct pending_join *q,
                          const struct cmd_cert *cert)
{
    if (!blob_equal(cert->public_key, blob_of(q->public_key, sizeof q->public_key)) &&
        !PLANTED("key_not_compared")) {
        return fsm_refuse(x, -ERR_FINGERPRINT, WHY_VARIANT(certificate_key_mismatch, 2, q->id),
                          "the certificate does not match the key of join request %s", q->id);
    }
    int rc = fsm_key_not_banned(x, q->fingerprint);
    if (rc == 0) {
        rc = fsm_key_is_new(x, q->fingerprint);
    }
    if (rc == 0) {
        rc = fsm_name_free(x, blob_str(q->name), NULL, q->id);
    }
    return rc != 0 ? rc : fsm_cert_issuer_known(x, cert);
}

static int put_approved(struct fsm_ctx *x, const char *node_id, const char *join_id)
{
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "id", join_id);
    mp_doc_str(&x->doc, &d, "status", "approved");
    mp_doc_str(&x->doc, &d, "approved_node_id", node_id);
    mp_doc_key(&x->doc, &d, "node");
    int rc = fsm_doc_put(x, FSM_SQL_NODE " WHERE n.id = ?", node_id);
    mp_doc_end(&x->doc, &d);
    return rc;
}

/* Of the host's key, all of it. That the certificate is for the key of the request is its handler's to see. */
static bool said_by_fingerprint(struct said *s, const void *body)
{
    struct cmd_cert cert;
    bool any;
    return msg_decode(&cmd_cert_desc, MSG_STRICT, ((const struct join_approve *)body)->cert,
                      &cert) == 0 &&
           said_hex_of(s, "fingerprint", cert.fingerprint, &any) && any;
}

COMMAND(join_approve, IN_CLUSTER, WIDENS, .alone = ALONE_PERSON | ALONE_TOKEN,
        .asked = {ASKED(join_approve, request, approve, AT(join_id, requests), FRESH(node_id),
                        BY(cert, fingerprint))});

int fsm_join_approve(struct fsm_ctx *x, const struct join_approve *b)
{
    char node_id[UUID_TEXT_MAX];
    struct pending_join q = {0};
    struct cmd_cert cert;
    buf_init(&q.capabilities, JSON_LIST_MAX);
    (void)fsm_id(&b->node_id, node_id);
    int rc = pending_join_get(x, &b->join_id, &q);
    rc = rc != 0 ? rc : fsm_token_admits(x, q.id);
    if (rc == 0) {
        rc = fsm_subject_approve(x, q.id);
    }
    if (rc == 0) {
        rc = fsm_cert_decode(x, b->cert, &cert);
    }
    if (rc == 0) {
        rc = approve_checks(x, &q, &cert);
    }
    if (rc == 0) {
        rc = decide(x, q.id, "approved", node_id, blob_of(NULL, 0));
    }
    if (rc == 0) {
        rc = admit(x, &q, node_id, &cert);
    }
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = fsm_resource_publish(
            x, &(struct published_host){.join_id = q.id, .node_id = &b->node_id, .name = q.name});
    }
    if (rc == 0) {
        rc = put_approved(x, node_id, q.id);
    }
    pending_join_fini(&q);
    return rc;
}

static int judge_reject(struct prepare *p, const void *body)
{
    return prepare_reason_given(p, ((const struct join_reject *)body)->reason);
}

COMMAND(join_reject, IN_CLUSTER, NARROWS, .judge = judge_reject,
        .asked = {
            ASKED(join_reject, request, reject, AT(join_id, requests), TEXT(reason, "reason"))});

int fsm_join_reject(struct fsm_ctx *x, const struct join_reject *b)
{
    struct pending_join q = {0};
    buf_init(&q.capabilities, JSON_LIST_MAX);
    int rc = pending_join_get(x, &b->join_id, &q);
    if (rc == 0) {
        rc = decide(x, q.id, "rejected", NULL, b->reason);
    }
    if (rc == 0) {
        rc = fsm_audit_simple(x, "join_rejected", "join_request", q.id, "reason", b->reason);
    }
    if (rc == 0) {
        rc = fsm_doc_put(x, FSM_SQL_REQUEST " WHERE r.id = ?", q.id);
    }
    pending_join_fini(&q);
    return rc;
}

COMMAND_OF_NOBODY(join_expire, .alone = ALONE_SYSTEM);

/* One step: a flood of abandoned requests must not make one entry long. */
int fsm_join_expire(struct fsm_ctx *x, const struct join_expire *b)
{
    int64_t until = b->before_ms < x->now_ms ? b->before_ms : x->now_ms;
    uint32_t n = 0;
    int rc = 0;
    bool more = false;
    while (rc == 0) {
        char id[UUID_TEXT_MAX];
        struct db_stmt *st = db_prepare(
            x->db, "SELECT id FROM node_join_requests INDEXED BY node_join_requests_ending"
                   " WHERE status = 'pending'"
                   " AND expires_at <= ? ORDER BY expires_at, id LIMIT 1");
        db_bind_int(st, until);
        rc = db_step(st);
        (void)snprintf(id, sizeof id, "%s", rc == 1 ? db_col_text(st, "id") : "");
        db_done(st);
        if (rc <= 0) {
            break;
        }
        if (n == FSM_EXPIRE_STEP) {
            more = true;
            rc = 0;
            break;
        }
        rc = decide(x, id, "expired", NULL, blob_of(NULL, 0));
        if (rc == 0) {
            rc = fsm_audit_simple(x, "join_expired", "join_request", id, NULL, blob_of(NULL, 0));
        }
        n++;
    }
    rc = rc != 0 || x->v->level < LEVEL_29 ? rc : fsm_sweep(x);
    if (rc != 0) {
        return rc;
    }
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "expired", n);
    mp_doc_bool(&x->doc, &d, "more", more);
    mp_doc_end(&x->doc, &d);
    return 0;
}

/* --- what is told of them --- */

static int check_status(const char *status, struct errmsg *em)
{
    static const char *const known[] = {"pending", "approved", "rejected", "expired", NULL};
    for (size_t i = 0; known[i] != NULL; i++) {
        if (status == NULL || strcmp(status, known[i]) == 0) {
            return 0;
        }
    }
    return errmsg_set(em, -ERR_INVALID, "status must be pending, approved, rejected or expired");
}

struct request_queries {
    const char *one, *page, *page_by_status;
};
#define REQUEST_QUERIES(select)                                                  \
    (&(const struct request_queries){                                            \
        select " WHERE r.id = ?", select " WHERE r.id > ?1 ORDER BY r.id LIMIT ?2", \
        select " WHERE r.id > ?1 AND r.status = ?3 ORDER BY r.id LIMIT ?2"})

static int run_requests(const struct request_queries *sql, struct db *db,
                        const struct query_args *args, struct mp_writer *w, struct errmsg *em)
{
    if (args->id != NULL) {
        return query_one(db, &rows_requests.find, sql->one, args->id, w, em);
    }
    struct query_page p = {.cursor_column = "id"};
    int rc = query_page_limit(args, &p.limit, em);
    rc = rc != 0 ? rc : check_status(args->status, em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = query_begin_page(
        db, args->status == NULL ? sql->page : sql->page_by_status, args, p.limit);
    if (args->status != NULL) {
        db_bind_text(st, args->status);
    }
    return query_put_page(&p, st, w, em);
}

#define SQL_OIDC_IDENTITY \
    "(SELECT oidc_identity FROM node_join_requests WHERE id = r.id) AS oidc_identity, "

#define SQL_REVOKED_NODE \
    "(SELECT revoked_node_name FROM node_join_requests WHERE id = r.id) AS revoked_node_name, "

static int query_requests(struct db *db, const struct query_args *args, struct mp_writer *w,
                          struct errmsg *em)
{
    return run_requests(REQUEST_QUERIES(REQUEST_WITH_TOKEN(SQL_OIDC_IDENTITY SQL_REVOKED_NODE)), db,
                        args, w, em);
}

ROWS(requests,
     .find = {.noun = "join request",
              .reason = "join_request_not_found",
              .list = "rap node pending",
              QUERY_IDS("node_join_requests", "id"),
              .by_name =
                  "SELECT id FROM node_join_requests WHERE node_name = ? AND status = 'pending'",
              .by_name2 = "SELECT id FROM node_join_requests WHERE node_name = ? LIMIT 2",
              .names = "SELECT node_name AS name FROM node_join_requests WHERE status = 'pending'",
              .hosts = true},
     .said = {.by_name =
                  "SELECT id FROM node_join_requests WHERE node_name = ?1 AND status = 'pending'"
                  " LIMIT 2",
              .by_part = PART_OF("node_join_requests", "id"),
              .hosts = true},
     .query = {{.run = query_requests}});
