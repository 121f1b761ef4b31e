/* Faults that people inject to see their cluster bear them:
 *
 *     faults_allow (the owner's signature)
 *     fault_inject --> on --fault_clear--> cleared, failed
 *                       \--fault_over----> over: its time was up, and the nodes had ended it by themselves
 *
 * What a kind means is known to the leader and to the nodes; here a kind is a word. So a newer authority may know more
 * of them without a new level. */
#include "authority/state/command.h"
#include "authority/nouns/operations/fault.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/trust/trust.h"
#include "authority/nouns/references.h"
#include "base/clock.h"
#include "pki/statement.h"

#define FSM_SQL_FAULT                                                                         \
    "SELECT f.id, f.cluster_id, f.kind, f.amount, f.one_way,"                                  \
    " coalesce(f.outcome, 'on') AS status, (SELECT json_group_array(name) FROM (SELECT"        \
    "  coalesce(n.name, p.node_id) AS name FROM cluster_fault_nodes p LEFT JOIN nodes n ON"     \
    "  n.id = p.node_id WHERE p.fault_id = f.id AND p.befallen = 1 ORDER BY 1)) AS node_names,"  \
    " (SELECT json_group_array(name) FROM (SELECT coalesce(n.name, p.node_id) AS name"         \
    "  FROM cluster_fault_nodes p LEFT JOIN nodes n ON n.id = p.node_id"                       \
    "  WHERE p.fault_id = f.id AND p.befallen = 0 ORDER BY 1)) AS from_names,"                  \
    " f.reason, f.injected_by, f.begins_at, f.ends_at, f.ended_at FROM cluster_faults f"

#define FAULT_INJECTED_AT "(begins_at - 1000)"
_Static_assert(FAULT_LEAD_MS == 1000, "FAULT_INJECTED_AT subtracts it");

int fault_settings_get(struct db *state, unsigned level, struct fault_settings *ret)
{
    *ret = (struct fault_settings){.allowed = false};
    if (level < LEVEL_FAULTS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(state, "SELECT allowed, seq FROM fault_settings");
    int rc = db_step(st);
    if (rc == 1) {
        ret->allowed = db_col_int(st, "allowed") != 0;
        ret->seq = db_col_int(st, "seq");
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int faults_on(struct db *state, unsigned level, int64_t now_ms, int64_t *ret)
{
    *ret = 0;
    if (level < LEVEL_FAULTS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(state, "SELECT count(*) FROM cluster_faults"
                                           " WHERE ended_at IS NULL AND ends_at > ?");
    db_bind_int(st, now_ms);
    int rc = fsm_one_int(st, ret);
    return rc < 0 ? rc : 0;
}

/* --- how faults end --- */

/* ids: of those that do. */
static int end_faults(struct fsm_ctx *x, struct db_stmt *ids, const char *outcome,
                      struct blob reason, uint32_t *ret_count)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct db_stmt *st = db_prepare(
            x->db, "UPDATE cluster_faults SET ended_at = ?, outcome = ? WHERE id = ?");
        db_bind_int(st, x->now_ms);
        db_bind_text(st, outcome);
        db_bind_text(st, all.id[i]);
        rc = db_run(st);
        if (rc == 0) {
            struct fsm_json j;
            fsm_json_begin(&j);
            fsm_json_text(&j, "outcome", outcome);
            fsm_json_str(&j, "reason", reason);
            const struct fsm_audit a = {
                .event = "fault_ended", .subject_type = "fault", .subject_id = all.id[i]};
            rc = fsm_audit_add(x, &a, fsm_json_end(&j));
            fsm_json_fini(&j);
        }
    }
    *ret_count = (uint32_t)all.count;
    node_ids_fini(&all);
    return rc;
}

static void count_doc(struct fsm_ctx *x, const char *key, uint32_t count)
{
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, key, count);
    mp_doc_end(&x->doc, &d);
}

COMMAND(fault_clear, IN_CLUSTER, NEUTRAL, .alone = ALONE_ANYBODY,
        .asked = {ASKED(fault_clear, fault, clear, NAMED(fault_id, "id", faults),
                        IS_TEXT(outcome, "cleared"), TEXT(reason, "reason"),
                        MADE_BY(until_ms, .since = LEVEL_BOUNDED_FAULT_CLEAR))});

int fsm_fault_clear(struct fsm_ctx *x, const struct fault_clear *b)
{
    char id[UUID_TEXT_MAX];
    char outcome[17];
    uint32_t count = 0;
    (void)snprintf(outcome, sizeof outcome, "%.*s", (int)b->outcome.len,
                   (const char *)b->outcome.data);
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM cluster_faults WHERE ended_at IS NULL"
               " AND (?1 = '' OR id = ?1) AND (?2 = 0 OR " FAULT_INJECTED_AT " <= ?2) ORDER BY id");
    db_bind_text(st, uuid_is_nil(&b->fault_id) ? "" : fsm_id(&b->fault_id, id));
    db_bind_int(st, b->until_ms);
    int rc = end_faults(x, st, outcome, b->reason, &count);
    if (rc == 0 && count == 0 && !uuid_is_nil(&b->fault_id)) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(fault_already_ended), "the fault has already ended");
    }
    count_doc(x, "cleared", count);
    return rc;
}

/* Only the newest that ended are kept. */
static int forget_old(struct fsm_ctx *x)
{
    static const char *const tables[] = {
        "DELETE FROM cluster_fault_nodes WHERE fault_id = ?",
        "DELETE FROM cluster_faults WHERE id = ?",
    };
    struct node_ids old = {0};
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT id FROM cluster_faults WHERE ended_at IS NOT NULL"
                                    " ORDER BY ended_at DESC, id LIMIT 100 OFFSET ?");
    db_bind_int(st, FAULTS_KEPT);
    if (x->v->level >= LEVEL_30) {
        return fsm_objects_delete(x, OBJECT_FAULT, st, "pruned");
    }
    int rc = node_ids_read(st, "id", &old);
    for (size_t i = 0; rc == 0 && i < old.count * ARRAY_SIZE(tables); i++) {
        st = db_prepare(x->db, tables[i % ARRAY_SIZE(tables)]);
        db_bind_text(st, old.id[i / ARRAY_SIZE(tables)]);
        rc = db_run(st);
    }
    node_ids_fini(&old);
    return rc;
}

COMMAND_OF_NOBODY(fault_over);

int fsm_fault_over(struct fsm_ctx *x, const struct fault_over *b)
{
    uint32_t count = 0;
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM cluster_faults WHERE ended_at IS NULL"
                                           " AND ends_at <= ? ORDER BY id");
    db_bind_int(st, b->before_ms < x->now_ms ? b->before_ms : x->now_ms);
    int rc = end_faults(x, st, "over", blob_of(NULL, 0), &count);
    rc = rc != 0 ? rc : forget_old(x);
    count_doc(x, "over", count);
    return rc;
}

/* --- whether there may be any --- */

static int check_permit(struct fsm_ctx *x, const struct faults_allow *b, int64_t seq)
{
    uint8_t key[PKI_KEY_BYTES];
    struct fault_permit p = {.seq = b->seq};
    CHECK(uuid_parse(x->cluster_id, &p.cluster_id) == 0);
    int rc = fsm_root_key(x, key);
    if (rc != 0) {
        return rc;
    }
    if (fault_permit_verify(&p, b->signature, key) != 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY(fault_permit_signature_invalid),
                          "only the owner can allow fault injection, and the request is not signed "
                          "with the cluster's root key");
    }
    if (b->seq != (uint64_t)seq + 1) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(fault_permit_stale),
                          "this signed request to allow fault injection was already applied or has "
                          "been superseded");
    }
    x->actor_kind = blob_str(ACTOR_OWNER); /* whoever typed it */
    return 0;
}

static int judge_allow(struct prepare *p, const void *body)
{
    const struct faults_allow *b = body;
    return !b->allowed || b->signature.len > 0
               ? 0
               : errmsg_set(p->em, -ERR_INVALID, "signature must be %d hex-encoded bytes",
                            PKI_SIG_BYTES);
}

COMMAND(faults_allow, IN_CLUSTER, WIDENS, .alone = ALONE_ANYBODY, .judge = judge_allow,
        .asked = {ASKED(faults_allow, fault, allow, FLAG(allowed, "allowed"), NUMBER(seq, "seq"),
                        HEX(signature, "signature"))});

int fsm_faults_allow(struct fsm_ctx *x, const struct faults_allow *b)
{
    struct fault_settings held;
    uint32_t ended = 0;
    int rc = fault_settings_get(x->db, x->v->level, &held);
    if (rc == 0 && held.allowed == b->allowed) {
        return fsm_refuse(x, -ERR_DECIDED,
                          WHY(fault_policy_unchanged, b->allowed ? "allowed" : "forbidden"),
                          "fault injection is already %s", b->allowed ? "allowed" : "forbidden");
    }
    rc = rc != 0 || !b->allowed ? rc : check_permit(x, b, held.seq);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO fault_settings (cluster_id, allowed, seq, updated_at) VALUES (?, ?, ?,"
               " ?) ON CONFLICT DO UPDATE SET allowed = excluded.allowed, seq = excluded.seq,"
               " updated_at = excluded.updated_at");
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, b->allowed);
    db_bind_int(st, b->allowed ? (int64_t)b->seq : held.seq);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    x->config_changed = true; /* nodes that hear it forbidden end what they have */
    if (rc == 0 && !b->allowed) {
        st = db_prepare(x->db, "SELECT id FROM cluster_faults WHERE ended_at IS NULL ORDER BY id");
        rc = end_faults(x, st, "cleared", blob_str("faults are forbidden"), &ended);
    }
    rc = rc != 0 ? rc
                 : fsm_audit_simple(x, b->allowed ? "faults_allowed" : "faults_forbidden",
                                    "cluster", x->cluster_id, "by", x->actor_kind);
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_bool(&x->doc, &d, "faults_allowed", b->allowed);
    if (!b->allowed) {
        mp_doc_int(&x->doc, &d, "cleared", ended);
    }
    mp_doc_end(&x->doc, &d);
    return rc;
}

/* --- injecting --- */

/* Somebody has to be left who can be asked to clear it: an authority that neither this fault nor another stops. */
static int check_way_back(struct fsm_ctx *x, const struct fault *f)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT a.node_id FROM cluster_authorities a WHERE a.status <> 'removed' AND NOT"
               " EXISTS (SELECT 1 FROM cluster_fault_nodes p JOIN cluster_faults f ON f.id ="
               " p.fault_id WHERE p.node_id = a.node_id AND p.befallen = 1 AND f.ended_at IS NULL"
               " AND f.ends_at > ? AND f.kind IN ('pause', 'kill')) ORDER BY a.node_id");
    bool left = !blob_equal(f->kind, blob_str("pause")) && !blob_equal(f->kind, blob_str("kill"));
    int rc = 0;
    db_bind_int(st, x->now_ms);
    while (!left && (rc = db_step(st)) == 1) {
        struct uuid id;
        left = uuid_parse(db_col_text(st, "node_id"), &id) == 0 && !fault_names(&f->nodes, &id);
    }
    db_done(st);
    if (rc < 0 || left) {
        return rc < 0 ? rc : 0;
    }
    return fsm_refuse(x, -ERR_NO_WAY_BACK, WHY(fault_not_clearable),
                      "the fault would leave no reachable authority to clear it; exclude an "
                      "authority, or use --force and wait for the fault to expire");
}

static int check_inject(struct fsm_ctx *x, const struct fault_inject *b, const struct fault *f)
{
    struct fault_settings held;
    int64_t on;
    int rc = fault_settings_get(x->db, x->v->level, &held);
    rc = rc != 0 ? rc : faults_on(x->db, x->v->level, x->now_ms, &on);
    if (rc != 0) {
        return rc;
    }
    if (!held.allowed) {
        return fsm_refuse(x, -ERR_FAULTS_FORBIDDEN, WHY(fault_injection_disabled),
                          "fault injection is disabled in this cluster; ask the owner to run `rap "
                          "cluster update --faults allow`");
    }
    if (f->for_ms < FAULT_LIFE_MIN_MS || f->for_ms > FAULT_LIFE_MAX_MS || f->nodes.count == 0 ||
        b->in_ms > FAULT_LIFE_MAX_MS) {
        return fsm_refuse(x, -ERR_INVALID, WHY(fault_scope_invalid),
                          "a fault requires at least one node and a duration between 1s and 1h");
    }
    if (on >= FAULTS_MAX) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(fault_limit_reached, FAULTS_MAX),
                          "the limit of %d active faults is reached; run `rap fault clear` first",
                          FAULTS_MAX);
    }
    return b->force ? 0 : check_way_back(x, f);
}

static int insert_nodes(struct fsm_ctx *x, const char *id, const struct mp_list *nodes,
                        bool befallen)
{
    struct mp_reader r;
    int rc = 0;
    mp_reader_init(&r, nodes->raw);
    for (uint32_t i = 0; rc == 0 && i < nodes->count; i++) {
        struct fsm_node n;
        struct uuid node_id = mp_get_uuid(&r);
        if (r.err != 0) {
            return fsm_refuse(x, -ERR_MALFORMED, WHY(fault_node_id_malformed),
                              "cannot decode a node ID among the targets of the injected fault");
        }
        rc = fsm_node_get_active(x, &node_id, &n);
        if (rc != 0) {
            return rc;
        }
        struct db_stmt *st = db_prepare(x->db, "INSERT INTO cluster_fault_nodes (fault_id, node_id,"
                                               " cluster_id, befallen) VALUES (?, ?, ?, ?)"
                                               " ON CONFLICT DO NOTHING");
        db_bind_text(st, id);
        db_bind_text(st, n.id);
        db_bind_text(st, x->cluster_id);
        db_bind_int(st, befallen);
        rc = db_run(st);
    }
    return rc;
}

static int insert_fault(struct fsm_ctx *x, const struct fault_inject *b, const struct fault *f,
                        const char *id)
{
    int64_t begins_at = x->now_ms + (int64_t)b->in_ms;
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO cluster_faults (id, cluster_id, kind, amount, one_way, reason,"
               " injected_by, begins_at, ends_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)");
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)f->kind.data, f->kind.len);
    db_bind_int(st, f->amount);
    db_bind_int(st, f->one_way);
    db_bind_opt(st, b->reason);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, begins_at);
    db_bind_int(st, begins_at + (int64_t)f->for_ms);
    int rc = db_run(st);
    rc = rc != 0 ? rc : insert_nodes(x, id, &f->nodes, true);
    return rc != 0 ? rc : insert_nodes(x, id, &f->from, false);
}

static int audit_inject(struct fsm_ctx *x, const struct fault_inject *b, const struct fault *f,
                        const char *id)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "kind", f->kind);
    fsm_json_int(&j, "for_ms", (int64_t)f->for_ms);
    if (f->amount != 0) {
        fsm_json_int(&j, "amount", f->amount);
    }
    if (f->one_way) {
        fsm_json_text(&j, "one_way", "yes");
    }
    struct db_stmt *st = db_prepare(x->db, FSM_SQL_FAULT " WHERE f.id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_raw(&j, "nodes", db_col_text(st, "node_names"));
        fsm_json_raw(&j, "from", db_col_text(st, "from_names"));
    }
    db_done(st);
    fsm_json_str(&j, "reason", b->reason);
    const struct fsm_audit a = {
        .event = "fault_injected", .subject_type = "fault", .subject_id = id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}
/* Nodes by name, each element of the list one or several with commas between them. */
static bool are_nodes(struct said *s, const char *key, const struct mp_list *ids)
{
    struct blob list, item;
    struct mp_reader r;
    uint32_t n = 0;
    enum said_type type = said_member(s->p->body, key, &list);
    bool same = type == SAID_LIST || type == SAID_ABSENT;
    mp_reader_init(&r, ids->raw);
    for (size_t i = 0; same && type == SAID_LIST && said_string_at(list, i, &item) == 1; i++) {
        struct buf text;
        buf_init(&text, 4096);
        same = said_string(item, &text);
        char *copy = xstrdup(buf_cstr(&text)), *rest = copy;
        for (char *word; same && (word = strsep(&rest, ",")) != NULL; n++) {
            struct uuid id = n < ids->count ? mp_get_uuid(&r) : UUID_NIL;
            same = strlen(word) < 256 && !uuid_is_nil(&id) &&
                   said_is_called(s, word, &rows_nodes.said, &id);
        }
        free(copy);
        buf_fini(&text);
    }
    return same && n == ids->count;
}

/* "50ms" and "-30s" in ms, "2.5%" in permille, rounded by whoever read it first. */
static bool is_amount(const char *text, int64_t amount)
{
    int64_t ms = 0, thousandths = 0, unit = 1000000;
    const char *c = text;
    if (text[0] == '\0' || text[strlen(text) - 1] != '%') {
        bool back = text[0] == '-';
        return text[0] == '\0' ? amount == 0
                               : clock_parse_duration(text + (back || text[0] == '+'), &ms) == 0 &&
                                     amount == (back ? -ms : ms);
    }
    for (; *c >= '0' && *c <= '9' && thousandths <= 1000000000; c++) {
        thousandths = 10 * thousandths + (*c - '0') * unit;
    }
    for (c += *c == '.'; *c >= '0' && *c <= '9'; c++) {
        unit /= 10;
        thousandths += (*c - '0') * unit;
    }
    int64_t off = amount * 100000 - thousandths; /* of a percent: a permille is 100,000 of them */
    return strcmp(c, "%") == 0 && off >= -50000 && off <= 50000;
}

static bool said_by_fault(struct said *s, const void *body)
{
    struct fault f;
    struct blob raw;
    char kind[17], amount[32], lasts[32];
    int64_t for_ms = 0;
    if (msg_decode(&fault_desc, MSG_STRICT, ((const struct fault_inject *)body)->fault, &f) != 0 ||
        !said_member_text(s, "kind", kind, sizeof kind) ||
        !said_member_text(s, "amount", amount, sizeof amount) ||
        !said_member_text(s, "for", lasts, sizeof lasts)) {
        return false;
    }
    enum said_type one_way = said_member(s->p->body, "one_way", &raw);
    return blob_equal(f.kind, blob_str(kind)) && is_amount(amount, f.amount) &&
           f.one_way == (one_way == SAID_TRUE) && clock_parse_duration(lasts, &for_ms) == 0 &&
           f.for_ms == (uint64_t)for_ms && are_nodes(s, "nodes", &f.nodes) &&
           are_nodes(s, "from", &f.from);
}

COMMAND(fault_inject, IN_CLUSTER, IRREVERSIBLE,
        .asked = {ASKED(fault_inject, fault, inject, BY(fault, fault), IS(in_ms, FAULT_LEAD_MS),
                        TEXT(reason, "reason"), FLAG(force, "force"))});

int fsm_fault_inject(struct fsm_ctx *x, const struct fault_inject *b)
{
    struct fault f;
    char id[UUID_TEXT_MAX];
    if (msg_decode(&fault_desc, MSG_STRICT, b->fault, &f) != 0) {
        return fsm_refuse(x, -ERR_MALFORMED, WHY(fault_malformed),
                          "cannot decode the fault to inject");
    }
    int rc = check_inject(x, b, &f);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM cluster_faults WHERE id = ?");
    db_bind_text(st, fsm_id(&f.fault_id, id));
    rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_EXISTS, WHY(fault_id_in_use),
                          "a fault with this ID already exists");
    }
    rc = rc < 0 ? rc : insert_fault(x, b, &f, id);
    rc = rc != 0 ? rc : audit_inject(x, b, &f, id);
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_FAULT " WHERE f.id = ?", id);
}

/* --- reads --- */

/* --- what is told of them --- */

ROWS(faults,
     .find = {.noun = "fault",
              .reason = "fault_not_found",
              .list = "rap fault list --all",
              QUERY_IDS("cluster_faults", "id")},
     .said = {.by_part = PART_OF("cluster_faults", "id")},
     .query = {
         {.one = FSM_SQL_FAULT " WHERE f.id = ?",
          .page = FSM_SQL_FAULT " WHERE f.id > ?1 ORDER BY f.id LIMIT ?2",
          .status = "on",
          .some = FSM_SQL_FAULT " WHERE f.id > ?1 AND f.ended_at IS NULL ORDER BY f.id LIMIT ?2"}});

struct db_stmt *faults_befall(struct db *db, const char *fault_id, int64_t until_ms)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT p.node_id, p.fault_id, " FAULT_INJECTED_AT " AS injected_at"
        " FROM cluster_fault_nodes p JOIN cluster_faults f ON f.id = p.fault_id"
        " WHERE f.ended_at IS NULL AND p.befallen = 1 AND"
        " (f.id = ?1 OR (?1 = '' AND " FAULT_INJECTED_AT " <= ?2)) ORDER BY 3, 2, 1",
        fault_id);
    db_bind_int(st, until_ms);
    return st;
}

int64_t faults_newest_ms(struct db *db)
{
    int64_t newest_ms = 0;
    (void)fsm_one_int(db_prepare(db, "SELECT max(" FAULT_INJECTED_AT ") FROM cluster_faults"
                                     " WHERE ended_at IS NULL"),
                      &newest_ms);
    return newest_ms;
}

struct db_stmt *faults_open(struct db *db)
{
    return db_prepare(
        db, "SELECT id, kind FROM cluster_faults WHERE ended_at IS NULL ORDER BY id LIMIT 20");
}

bool fault_is_open(struct db *db, const char *id)
{
    return fsm_exists(fsm_select(
               db, "SELECT 1 FROM cluster_faults WHERE id = ? AND ended_at IS NULL", id)) == 1;
}

bool faults_overdue(struct db *db, int64_t now_ms)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT 1 FROM cluster_faults WHERE ended_at IS NULL AND ends_at <= ?");
    db_bind_int(st, now_ms);
    return fsm_exists(st) == 1;
}
