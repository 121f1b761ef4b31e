#include "authority/nouns/network/acme.h"

#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/node_config/told.h"
#include "authority/state/command.h"
#include "wire/acme_msg.h"
#include "wire/protocol.h"

#define ACME_HOUR_MS 3600000LL
#define ACME_BACKOFF_MS 15000LL /* It grows fourfold, so the first hour has five attempts. */
#define ACME_BACKOFF_STEPS_MAX 5
#define CLAIM_MS "150000" /* longer than the client's deadline for a validation */
#define APPLICATIONS_MAX "1000"
static_assert(ACME_APPLICATIONS_MAX == 1000, "the SQL has this number");

/* The names that need a certificate: the console, and each web application whose label the reverse proxy reads back as that resource.
 * Self-service resources come last, and their organizations take turns, so that none can delay the others. The inner limit bounds the
 * cost. */
#define WANTED                                                                                     \
    "SELECT '' AS label, NULL AS tenant, 0 AS place UNION ALL SELECT label, tenant, row_number()"  \
    " OVER (ORDER BY tenant IS NOT NULL, turn, id) FROM (SELECT *, row_number() OVER (PARTITION"   \
    " BY tenant ORDER BY id) AS turn FROM (SELECT id, iif(self_service, organization_id, NULL) AS" \
    " tenant, iif(organization_id = '', '', organization_id || '--') || name AS label FROM"        \
    " organization_resources WHERE protocol IN ('http', 'https', 'prometheus', 'grafana',"         \
    " 'elasticsearch') AND length(label) <= 63 AND label NOT GLOB '*[^a-z0-9-]*' AND label NOT"    \
    " GLOB '-*' AND label NOT GLOB '*-' AND instr(label, '--') = iif(organization_id = '', 0,"     \
    " length(organization_id) + 1) ORDER BY self_service, id LIMIT 2 * " APPLICATIONS_MAX "))"
#define INGRESS_NODES                                                                              \
    "SELECT DISTINCT r.node_id FROM node_role_assignments r JOIN cluster_memberships m ON"         \
    " m.node_id = r.node_id WHERE r.role = 'web-ingress' AND r.status = 'active' AND"              \
    " m.membership_status = 'active'"
#define FULL_LABEL "w.label || '.' || c.acme_name"
#define IS_NEW_NAME                                                                                \
    "a.reserved IS NULL AND NOT EXISTS (SELECT 1 FROM acme_budgets WHERE directory ="              \
    " c.acme_directory AND subject = 'issued ' || " FULL_LABEL ")"
/* The buckets from which the node i needs a token for the name w, in the order of enum acme_budget. Only a name's first certificate
 * needs the last two. A node that has reserved its tokens needs none of the last three. */
#define BUDGET_SUBJECTS                                                                            \
    "'pause ' || i.node_id, 'pause ' || i.node_id || ' ' || " FULL_LABEL ", 'orders ' ||"          \
    " i.node_id, iif(a.reserved IS NULL, 'name ' || " FULL_LABEL ", ''), iif(w.label <> '' AND "   \
    IS_NEW_NAME ", 'domain', ''), iif(w.tenant IS NOT NULL AND " IS_NEW_NAME ", 'organization '"   \
    " || w.tenant, '')"
#define OPEN_CLAIMS                                                                                \
    " FROM acme_certificates WHERE label = w.label AND attempt_id IS NOT NULL AND node_id IN"      \
    " (SELECT node_id FROM ingress)"
/* One row for each ingress node and wanted name, and none while ACME is off. */
#define WITH_NAMES                                                                                 \
    "WITH ingress AS (" INGRESS_NODES "), names AS (SELECT i.node_id, w.label, w.place, a.name,"   \
    " a.valid_from, a.expires_at, a.attempt_id, a.attempted_at, a.attempts, a.retry_at, a.error,"  \
    " a.reserved, a.reserved_at," \
    " c.acme_name, json_array(" BUDGET_SUBJECTS ") AS budgets, coalesce((SELECT max(ready_at)"     \
    " FROM acme_budgets WHERE directory = c.acme_directory AND subject IN (" BUDGET_SUBJECTS       \
    ")), 0) AS budget_at, coalesce((SELECT max(attempted_at) + " CLAIM_MS OPEN_CLAIMS "), 0) AS"   \
    " claimed_until, (SELECT thumbprint" OPEN_CLAIMS " ORDER BY attempted_at DESC, node_id LIMIT"  \
    " 1) AS thumbprint FROM clusters c CROSS JOIN ingress i CROSS JOIN (" WANTED ") w LEFT JOIN"   \
    " acme_certificates a ON a.label = w.label AND a.node_id = i.node_id WHERE c.acme_name IS NOT" \
    " NULL) "
#define NAMES_OF_NODE                                                                              \
    WITH_NAMES "SELECT *, max(coalesce(retry_at, 0), budget_at, claimed_until) AS not_before FROM" \
               " names WHERE node_id = ?1 AND place <= " APPLICATIONS_MAX

/* --- rate limits --- */

enum acme_budget {
    BUDGET_NODE_PAUSE,
    BUDGET_NAME_PAUSE,
    BUDGET_ORDERS,
    BUDGET_NAME,
    BUDGET_DOMAIN,
    BUDGET_TENANT,
};

/* Let's Encrypt allows 300 orders per account, 5 certificates per name and 50 new names per domain, and refills them at these
 * intervals. The rest of the 50 is for the console, for orders that overlap, and for the domain's other users. */
static const struct {
    int64_t burst, interval_ms;
} lets_encrypt[] = {[BUDGET_ORDERS] = {250, 36000},
                    [BUDGET_NAME] = {5, 34 * ACME_HOUR_MS},
                    [BUDGET_DOMAIN] = {40, 202 * 60000LL},
                    [BUDGET_TENANT] = {10, 24 * ACME_HOUR_MS}};

/* What the state has on the name of a step. */
struct acme_name {
    char node_id[UUID_TEXT_MAX];
    char budgets[1024], reserved[1024]; /* JSON arrays of BUDGET_SUBJECTS */
    int64_t attempts, expires_at_ms, reserved_ms;
    bool ends_claim;
};

/* Makes a bucket full `debt_ms` later. It has a token while its debt is at most `slack_ms`. Pauses apply to every CA. */
static int add_debt(struct fsm_ctx *x, const char *budgets, enum acme_budget which, int64_t debt_ms,
                    int64_t slack_ms)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO acme_budgets (directory, subject, cluster_id, full_at, ready_at) SELECT"
        " acme_directory, json_extract(?1, '$[' || ?2 || ']') AS subject, id, ?3 + ?4, ?3 + ?4 - ?5"
        " FROM clusters WHERE subject <> '' AND (?6 OR acme_directory = '" ACME_LETS_ENCRYPT "')"
        " ON CONFLICT DO UPDATE SET full_at = max(full_at, ?3) + ?4,"
        " ready_at = max(full_at, ?3) + ?4 - ?5",
        budgets);
    db_bind_int(st, which);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, debt_ms);
    db_bind_int(st, slack_ms);
    db_bind_int(st, which < BUDGET_ORDERS);
    return db_run(st);
}

/* Takes a token from each bucket from `first` on, or returns one if `count` is -1. */
static int take_tokens(struct fsm_ctx *x, const char *budgets, enum acme_budget first, int count)
{
    int rc = 0;
    for (enum acme_budget which = first; rc == 0 && which < ARRAY_SIZE(lets_encrypt); which++) {
        const int64_t interval_ms = lets_encrypt[which].interval_ms;
        rc = add_debt(x, budgets, which, count * interval_ms,
                      (lets_encrypt[which].burst - 1) * interval_ms);
    }
    return rc;
}

/* A limit of the CA may concern one name or the whole account, so the node's other names wait too, but for an hour at most. */
static int honour_retry_after(struct fsm_ctx *x, const struct acme_name *n, uint64_t requested_ms)
{
    const int64_t ms = requested_ms < ACME_RETRY_AFTER_MAX_MS ? (int64_t)requested_ms
                                                              : ACME_RETRY_AFTER_MAX_MS;
    int rc = 0;
    if (ms > 0 && (rc = add_debt(x, n->budgets, BUDGET_NAME_PAUSE, ms, 0)) == 0) {
        rc = add_debt(x, n->budgets, BUDGET_NODE_PAUSE, ms < ACME_HOUR_MS ? ms : ACME_HOUR_MS, 0);
    }
    return rc;
}

/* --- steps --- */

static bool step_is_sound(const struct acme_step *b)
{
    const bool has_certificate = b->valid_from_ms > 0 && b->valid_from_ms < b->expires_at_ms &&
                                 b->expires_at_ms < INT64_MAX / 2;
    return text_is_host((const char *)b->name.data, b->name.len) &&
           (b->thumbprint.len > 0 ? acme_text_is_plain(b->thumbprint) && !uuid_is_nil(&b->attempt)
                                  : b->expires_at_ms == 0 || has_certificate);
}

/* Returns 1 if the step changes something. A node holds one claim at a time. */
static int judge_step(struct db *db, const struct acme_step *b, int64_t now_ms,
                      struct acme_name *ret)
{
    char attempt[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        db,
        "SELECT *, EXISTS (SELECT 1 FROM acme_certificates WHERE node_id = ?1 AND attempt_id IS NOT"
        " NULL AND attempted_at + " CLAIM_MS " > ?3 AND label IN (SELECT label FROM (" WANTED ")))"
        " AS is_busy FROM (" NAMES_OF_NODE ") WHERE label = coalesce(?2, '')",
        fsm_id(&b->node_id, ret->node_id));
    db_bind_opt(st, b->label);
    db_bind_int(st, now_ms);
    int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->budgets, sizeof ret->budgets, blob_str(db_col_text(st, "budgets")));
        text_copy(ret->reserved, sizeof ret->reserved, blob_str(db_col_text(st, "reserved")));
        ret->reserved_ms = db_col_int(st, "reserved_at");
        ret->attempts = db_col_int(st, "attempts");
        ret->expires_at_ms = db_col_int(st, "expires_at");
        ret->ends_claim = strcmp(db_col_text(st, "attempt_id"), fsm_id(&b->attempt, attempt)) == 0;
        rc = step_is_sound(b) &&
             (b->thumbprint.len > 0
                  ? db_col_int(st, "not_before") <= now_ms && db_col_int(st, "is_busy") == 0
                  : ret->ends_claim || ret->expires_at_ms != b->expires_at_ms);
    }
    db_done(st);
    return rc;
}

bool acme_step_is_due(struct fsm *f, const struct acme_step *step, int64_t now_ms)
{
    struct acme_name n;
    return judge_step(fsm_db(f), step, now_ms, &n) == 1;
}

/* The statement has the node as ?1, the label as ?2 and the time as ?3. */
#define OF_STEP " WHERE node_id = ?1 AND label = coalesce(?2, '')"
static struct db_stmt *select_step(struct fsm_ctx *x, const char *sql, const struct acme_step *b,
                                   const struct acme_name *n)
{
    struct db_stmt *st = fsm_select(x->db, sql, n->node_id);
    db_bind_opt(st, b->label);
    db_bind_int(st, x->now_ms);
    return st;
}

/* Until the node reports, the attempt counts both as a failure and as a certificate. */
static int grant_claim(struct fsm_ctx *x, const struct acme_step *b, const struct acme_name *n)
{
    char attempt[UUID_TEXT_MAX];
    const int64_t steps = n->attempts < ACME_BACKOFF_STEPS_MAX ? n->attempts
                                                               : ACME_BACKOFF_STEPS_MAX;
    struct db_stmt *st = select_step(
        x,
        "UPDATE acme_certificates SET attempted_at = ?3, retry_at = ?3 + ?4, attempt_id = ?5,"
        " thumbprint = ?6, attempts = attempts + 1, reserved = coalesce(reserved, ?7),"
        " reserved_at = coalesce(reserved_at, ?3)" OF_STEP,
        b, n);
    db_bind_int(st, ACME_BACKOFF_MS << 2 * steps);
    db_bind_text(st, fsm_id(&b->attempt, attempt));
    db_bind_opt(st, b->thumbprint);
    db_bind_text(st, n->budgets);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    return take_tokens(x, n->budgets, BUDGET_ORDERS, 1);
}

/* The short wait bounds the orders if the CA calls every new certificate due. The CA counts further certificates for the name as
 * renewals, also those of a rebuilt node, so a bucket that never blocks remembers the name until the certificate expires. */
static int count_certificate(struct fsm_ctx *x, const struct acme_step *b,
                             const struct acme_name *n)
{
    struct db_stmt *st = select_step(
        x,
        "UPDATE acme_certificates SET attempts = 0, error = NULL, retry_at = ?3 +"
        " max(?4, min(?5, (expires_at - valid_from) / 10))" OF_STEP,
        b, n);
    db_bind_int(st, ACME_BACKOFF_MS);
    db_bind_int(st, ACME_HOUR_MS);
    int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db, "INSERT INTO acme_budgets (directory, subject, cluster_id, full_at,"
                           " ready_at) SELECT acme_directory, 'issued ' || coalesce(?1, '') || '.'"
                           " || acme_name, id, ?2, 0 FROM clusters WHERE true ON CONFLICT DO UPDATE"
                           " SET full_at = ?2");
    db_bind_opt(st, b->label);
    db_bind_int(st, b->expires_at_ms);
    if ((rc = db_run(st)) != 0) {
        return rc;
    }
    return fsm_audit_simple(x, "certificate_obtained", "node", n->node_id, "name", b->name);
}

/* Stores the node's report. If the node has lost its certificate, the wait before its next order is shortened. */
static int record_outcome(struct fsm_ctx *x, const struct acme_step *b, const struct acme_name *n)
{
    struct db_stmt *st = select_step(
        x,
        "UPDATE acme_certificates SET valid_from = iif(?5, ?4, NULL), expires_at = nullif(?5, 0),"
        " attempt_id = iif(?6, NULL, attempt_id), thumbprint = iif(?6, NULL, thumbprint),"
        " error = iif(?6, ?7, error), reserved = iif(?8, reserved, NULL),"
        " reserved_at = iif(?8, reserved_at, NULL), retry_at = iif(?5 = 0 AND attempts = 0,"
        " min(retry_at, coalesce(attempted_at, 0) + ?9), retry_at)" OF_STEP,
        b, n);
    db_bind_int(st, b->valid_from_ms);
    db_bind_int(st, b->expires_at_ms);
    db_bind_int(st, n->ends_claim);
    db_bind_opt(st, b->error);
    db_bind_int(st, b->has_order);
    db_bind_int(st, ACME_BACKOFF_MS);
    int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    /* Without an attempt, the node has only found a certificate that the state had forgotten. */
    if (n->attempts > 0 && b->expires_at_ms != 0 && b->expires_at_ms != n->expires_at_ms) {
        return count_certificate(x, b, n);
    }
    /* After a long time, the buckets may have refilled, and the tokens would count twice. */
    if (!b->has_order && n->reserved_ms > x->now_ms - ACME_HOUR_MS &&
        (rc = take_tokens(x, n->reserved, BUDGET_NAME, -1)) != 0) {
        return rc;
    }
    return honour_retry_after(x, n, n->ends_claim ? b->retry_after_ms : 0);
}

/* A row outlives its resource for an hour after its backoff, so that publishing the name again does not reset the backoff. The CA's
 * limit on failed validations would otherwise pause the node's other names too. */
static int drop_obsolete_rows(struct fsm_ctx *x)
{
    static const char *const statements[] = {"DELETE FROM acme_budgets WHERE full_at < ?",
                                             "DELETE FROM acme_certificates WHERE retry_at < ? - "
                                             "3600000 AND label NOT IN (SELECT label FROM "
                                             "(" WANTED "))"};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(statements); i++) {
        struct db_stmt *st = db_prepare(x->db, statements[i]);
        db_bind_int(st, x->now_ms);
        rc = db_run(st);
    }
    return rc;
}

COMMAND_OF_NOBODY(acme_step);

/* A step that has become unnecessary since it was proposed changes nothing. */
int fsm_acme_step(struct fsm_ctx *x, const struct acme_step *b)
{
    struct acme_name n;
    mp_put_map(&x->doc, 0);
    int rc = judge_step(x->db, b, x->now_ms, &n);
    if (rc != 1) {
        return rc;
    }
    struct db_stmt *st = select_step(
        x,
        "INSERT INTO acme_certificates (node_id, label, retry_at, name, cluster_id, attempts)"
        " VALUES (?1, coalesce(?2, ''), ?3, ?4, ?5, 0) ON CONFLICT DO UPDATE SET name = ?4",
        b, &n);
    db_bind_opt(st, b->name);
    db_bind_text(st, x->cluster_id);
    if ((rc = db_run(st)) != 0 || (rc = drop_obsolete_rows(x)) != 0) {
        return rc;
    }
    return b->thumbprint.len > 0 ? grant_claim(x, b, &n) : record_outcome(x, b, &n);
}

/* --- the configuration of ingress nodes --- */

static int put_acme_name(struct db *state, struct db_stmt *row, struct buf *raw, uint32_t *count)
{
    struct config_acme_name name = {.label = blob_str(db_col_text(row, "label")),
                                    .not_before_ms = db_col_int(row, "not_before"),
                                    .expires_at_ms = db_col_int(row, "expires_at"),
                                    .thumbprint = blob_str(db_col_text(row, "thumbprint"))};
    (void)state;
    (void)uuid_parse(db_col_text(row, "attempt_id"), &name.attempt); /* nil without a claim */
    msg_list_add(&config_acme_name_desc, &name, raw, count);
    return 0;
}

static int cut_acme(struct db *state, unsigned level, const char *id, struct config_body *ret,
                    struct buf *raw)
{
    AUTO_BUF(names, CONFIG_MAX_BYTES);
    (void)level;
    struct db_stmt *st = fsm_select(
        state,
        "SELECT acme_name, acme_directory, acme_ca, acme_email FROM clusters WHERE acme_name IS NOT"
        " NULL AND EXISTS (SELECT 1 FROM node_role_assignments WHERE node_id = ? AND role ="
        " 'web-ingress' AND status = 'active')",
        id);
    int rc = db_step(st);
    if (rc == 1) {
        struct config_acme acme = {.domain = blob_str(db_col_text(st, "acme_name")),
                                   .directory = blob_str(db_col_text(st, "acme_directory")),
                                   .ca = blob_str(db_col_text(st, "acme_ca")),
                                   .email = blob_str(db_col_text(st, "acme_email"))};
        rc = told_rows(state, NAMES_OF_NODE " ORDER BY place", id, put_acme_name, &names,
                       &acme.names);
        msg_encode(&config_acme_desc, &acme, raw);
        ret->acme = buf_blob(raw);
    }
    db_done(st);
    return rc;
}

static int notify_ingress_nodes(struct fsm_ctx *x, const struct told_row *v)
{
    char text[TOLD_TEXT_MAX + 1];
    const bool is_resource = told_is_of(v, "organization_resources");
    const struct blob protocol = blob_str(is_resource ? told_text(v, "protocol", text) : "");
    if (is_resource && !protocol_is_page(protocol) && !blob_equal(protocol, blob_str("https"))) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT node_id FROM (SELECT 1 FROM clusters WHERE acme_name IS NOT NULL OR ?) CROSS"
               " JOIN (" INGRESS_NODES ") ORDER BY node_id");
    db_bind_int(st, told_is_of(v, "clusters"));
    const int rc = fsm_nodes_config(x, st);
    if (rc != 0) {
        return rc;
    }
    return TOLD_FOR_ALL_ROWS;
}

/* The others stop answering the challenges of a node that is no longer an ingress node. */
static int notify_of_claimant(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    const int rc = fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM acme_certificates WHERE node_id = ? AND attempt_id IS NOT NULL",
        told_text(v, "node_id", id)));
    if (rc != 1) {
        return rc;
    }
    return notify_ingress_nodes(x, v);
}

static const struct told_way acme_ways[] = {
    {"clusters", " acme_name acme_directory acme_ca acme_email ", notify_ingress_nodes},
    {"organization_resources", " id organization_id name protocol self_service ",
     notify_ingress_nodes},
    {"acme_certificates",
     " label node_id expires_at attempt_id thumbprint attempted_at retry_at reserved reserved_at ",
     notify_ingress_nodes},
    {"acme_budgets", " directory subject ready_at ", notify_ingress_nodes},
    {"node_role_assignments", " node_id role status ", notify_of_claimant},
    {"cluster_memberships", " node_id membership_status ", notify_of_claimant},
    {0},
};

const struct telling acme_telling = {.since = LEVEL_ACME, .cut = cut_acme, .ways = acme_ways};

/* --- status --- */

/* ?3 is the time. The first failure raises no alert, because the second attempt follows within seconds. */
#define STATUS                                                                                     \
    WITH_NAMES "SELECT *, CASE WHEN place > " APPLICATIONS_MAX " THEN 'only the first "            \
    APPLICATIONS_MAX " web applications get a certificate' WHEN error IS NOT NULL THEN error"      \
    " WHEN expires_at IS NULL AND budget_at > ?3 THEN 'the order waits for a rate limit of the"    \
    " CA' WHEN expires_at - (expires_at - valid_from) / 10 < ?3 THEN 'the renewal is overdue' END" \
    " AS problem, coalesce(names.name, iif(label = '', '', label || '.') || acme_name) AS"         \
    " full_name, n.name AS node_name FROM names JOIN nodes n ON n.id = node_id WHERE"              \
    " iif(json_valid(n.facts), json_extract(n.facts, '$." ACME_NODE_FACT "'), NULL) = 'on'"

struct db_stmt *acme_problems(struct db *db, int64_t now_ms)
{
    struct db_stmt *st = db_prepare(
        db,
        "SELECT node_id, node_name, full_name AS name, problem, expires_at, count(*) AS total,"
        " min(iif(label = '', -1, coalesce(expires_at, ?3))) FROM (" STATUS ") WHERE problem IS"
        " NOT NULL AND (error IS NULL OR attempts - (attempt_id IS NOT NULL) > 1 OR budget_at > ?3)"
        " GROUP BY node_id"
        " ORDER BY node_name");
    db_bind_null(st);
    db_bind_null(st);
    db_bind_int(st, now_ms);
    return st;
}

static int query_https_certificates(struct db *db, const struct query_args *args,
                                    struct mp_writer *w, struct errmsg *em)
{
    struct query_page page = {.cursor_column = "id"};
    const int rc = query_page_limit(args, &page.limit, em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = query_begin_page(
        db,
        "SELECT label || '/' || node_id AS id, node_id, node_name, nullif(label, '') AS label,"
        " full_name AS name, CASE WHEN expires_at > ?3 THEN iif(problem IS NULL, 'valid',"
        " 'expiring') WHEN expires_at IS NOT NULL THEN 'expired' WHEN error IS NOT NULL THEN"
        " 'failed' ELSE 'pending' END AS state, expires_at, iif(problem IS NOT NULL AND place "
        "<= " APPLICATIONS_MAX
        ", max(coalesce(retry_at, 0), budget_at, ?3), NULL) AS retry_at, problem"
        " FROM (" STATUS ") WHERE label || '/' || node_id > ?1 ORDER BY 1 LIMIT ?2",
        args, page.limit);
    db_bind_int(st, args->now_ms);
    return query_put_page(&page, st, w, em);
}

ROWS(https_certificates, .query = {{.run = query_https_certificates}});
