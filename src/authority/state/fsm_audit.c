/* The audit chain (S16): seq without gaps, hash = SHA-256 over the hash before it and
 * every column of the row. The id is made of stamp and hash, so it cannot be changed either. */
#include "authority/state/fsm_impl.h"

#include "pki/audit_row.h"

#define DETAILS_MAX 16384

static struct blob opt(const char *s)
{
    return s == NULL ? blob_of(NULL, 0) : blob_str(s);
}

static int audit_insert(struct fsm_ctx *x, const struct fsm_audit *a, struct blob details)
{
    struct fsm_vars *v = x->v;
    struct audit_row row = {
        .seq = v->audit_seq + 1,
        .cluster_id = blob_str(x->cluster_id),
        .organization_id = opt(a->organization_id),
        .actor_kind = x->actor_kind,
        .actor_id = x->actor_id,
        .event_type = blob_str(a->event),
        .subject_type = blob_str(a->subject_type),
        .subject_id = opt(a->subject_id),
        .high_risk = cmd_kind_high_risk(x->cmd->kind),
        .details = details,
        .term = x->term,
        .index = x->index,
        .created_at = x->now_ms,
    };
    uint8_t hash[32];
    audit_row_hash(v->audit_head, &row, hash);

    char id[UUID_TEXT_MAX];
    char prev_hex[HEX32];
    char hash_hex[HEX32];
    struct uuid u = uuid_make(x->now_ms, hash);
    uuid_format(&u, id);
    hex_encode(v->audit_head, 32, prev_hex);
    hex_encode(hash, 32, hash_hex);
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO cluster_audit_events (seq, id, cluster_id, organization_id, actor_kind,"
               " actor_id, event_type, subject_type, subject_id, high_risk, details,"
               " authority_term, authority_index, created_at, prev_hash, hash)"
               " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
    db_bind_int(st, (int64_t)row.seq);
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, row.organization_id);
    db_bind_textn(st, (const char *)row.actor_kind.data, row.actor_kind.len);
    db_bind_opt(st, row.actor_id);
    db_bind_text(st, a->event);
    db_bind_text(st, a->subject_type);
    db_bind_opt(st, row.subject_id);
    db_bind_int(st, row.high_risk);
    db_bind_textn(st, (const char *)details.data, details.len);
    db_bind_int(st, (int64_t)row.term);
    db_bind_int(st, (int64_t)row.index);
    db_bind_int(st, row.created_at);
    db_bind_text(st, prev_hex);
    db_bind_text(st, hash_hex);
    int rc = db_run(st);
    if (rc == 0) {
        v->audit_seq = row.seq;
        memcpy(v->audit_head, hash, 32);
        fsm_witness_audit(x->f, row.seq, hash);
    }
    return rc;
}

/* Whose word it is that the actor asked: an authority that passed the call on (cmd.h, via); of a person, with what and
 * from where. */
static struct blob with_source(const struct fsm_ctx *x, struct blob details, struct buf *out)
{
    char id[UUID_TEXT_MAX];
    const char *comma = details.len == 2 ? "" : ",";
    bool via = !uuid_is_nil(&x->cmd->via);
    if ((!via && x->person.id[0] == '\0' && x->plan_sha256.len == 0) || details.len < 2) {
        return details;
    }
    buf_add(out, details.data, details.len - 1);
    if (x->plan_sha256.len > 0) {
        char plan[HEX32];
        buf_addf(out, "%s\"plan\":\"%s\"", comma, fsm_hex(x->plan_sha256, plan));
        comma = ",";
    }
    if (x->person.id[0] != '\0') {
        buf_addf(out, "%s\"by\":{\"login\":\"%s\",\"device\":", comma, x->person.login);
        fsm_json_string(out, blob_str(x->person.device));
        buf_add_str(out, ",\"address\":");
        fsm_json_string(out, blob_str(x->person.address));
        if (x->person.touch != NULL) {
            buf_addf(out, ",\"confirmed_by\":\"%s\"", x->person.touch);
        }
        buf_add_str(out, "}");
        comma = ",";
    }
    if (via) {
        buf_add_str(out, comma);
        buf_add_str(out, "\"via\":\"");
        buf_add_str(out, fsm_id(&x->cmd->via, id));
        buf_add_str(out, "\"");
    }
    buf_add_str(out, "}");
    return buf_blob(out);
}

/* A user or device has no organization of its own. The event therefore gets the organization of the administrator who caused it, if
 * that administrator has exactly one. */
static int find_actors_organization(struct fsm_ctx *x, const struct fsm_audit *a,
                                    char ret[ORGANIZATION_MAX_BYTES + 1])
{
    if (a->organization_id != NULL || !x->person.tenant_view ||
        (strcmp(a->subject_type, "user") != 0 && strcmp(a->subject_type, "device") != 0)) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT min(organization_id) AS id FROM admin_role_bindings WHERE user_id = ?1 AND role ="
        " 'organization_admin' AND ?2 IN ('', organization_id) HAVING count(*) = 1",
        x->person.id);
    db_bind_text(st, x->person.reach);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret, ORGANIZATION_MAX_BYTES + 1, blob_str(db_col_text(st, "id")));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int fsm_audit_add(struct fsm_ctx *x, const struct fsm_audit *a, struct blob details)
{
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct fsm_audit event = *a;
    struct buf more;
    if (details.len == 0) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(audit_event_too_large),
                          "the audit event %s of this change would exceed %d KiB; use fewer or "
                          "shorter values",
                          a->event, DETAILS_MAX >> 10);
    }
    int rc = find_actors_organization(x, a, organization);
    if (rc != 0) {
        return rc;
    }
    if (organization[0] != '\0') {
        event.organization_id = organization;
    }
    buf_init(&more, DETAILS_MAX + 768);
    rc = audit_insert(x, &event, with_source(x, details, &more));
    buf_fini(&more);
    return rc;
}

void fsm_json_begin(struct fsm_json *j)
{
    *j = (struct fsm_json){.any = false};
    buf_init(&j->out, DETAILS_MAX);
    buf_add_str(&j->out, "{");
}

void fsm_json_string(struct buf *out, struct blob v)
{
    buf_add_str(out, "\"");
    size_t start = 0;
    for (size_t i = 0; i <= v.len; i++) {
        /* Control characters cannot occur: commands hold clean text only (text_is_clean). */
        if (i == v.len || v.data[i] == '"' || v.data[i] == '\\') {
            if (i > start) {
                buf_add(out, v.data + start, i - start);
            }
            if (i < v.len) {
                buf_add_str(out, "\\");
            }
            start = i;
        }
    }
    buf_add_str(out, "\"");
}

static void json_key(struct fsm_json *j, const char *key)
{
    buf_add_str(&j->out, j->any ? ",\"" : "\"");
    buf_add_str(&j->out, key);
    buf_add_str(&j->out, "\":");
    j->any = true;
}

void fsm_json_str(struct fsm_json *j, const char *key, struct blob v)
{
    json_key(j, key);
    fsm_json_string(&j->out, v);
}

void fsm_json_text(struct fsm_json *j, const char *key, const char *v)
{
    fsm_json_str(j, key, blob_str(v));
}

void fsm_json_int(struct fsm_json *j, const char *key, int64_t v)
{
    json_key(j, key);
    buf_add_int(&j->out, v);
}

void fsm_json_raw(struct fsm_json *j, const char *key, const char *v)
{
    json_key(j, key);
    buf_add_str(&j->out, v);
}

struct blob fsm_json_end(struct fsm_json *j)
{
    buf_add_str(&j->out, "}");
    return j->out.err == 0 ? buf_blob(&j->out) : blob_of(NULL, 0);
}

void fsm_json_fini(struct fsm_json *j)
{
    buf_fini(&j->out);
}

int fsm_audit_simple(struct fsm_ctx *x, const char *event, const char *subject_type,
                     const char *subject_id, const char *key, struct blob value)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    if (key != NULL) {
        fsm_json_str(&j, key, value);
    }
    const struct fsm_audit a = {
        .event = event, .subject_type = subject_type, .subject_id = subject_id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_audit_cert(struct fsm_ctx *x, const char *event, const char *node_id,
                   const struct cmd_cert *c)
{
    char serial[HEX16];
    char fingerprint[HEX32];
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "certificate_serial", fsm_hex(c->serial, serial));
    fsm_json_text(&j, "fingerprint", fsm_hex(c->fingerprint, fingerprint));
    fsm_json_int(&j, "certificate_not_after", c->not_after_ms);
    const struct fsm_audit a = {.event = event, .subject_type = "node", .subject_id = node_id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

bool fsm_audit_differs(struct fsm *f, uint64_t seq, struct blob head)
{
    char hex[HEX32];
    if (head.len != sizeof f->vars.audit_head) {
        return false;
    }
    struct db_stmt *st = db_prepare(f->db, "SELECT hash FROM cluster_audit_events WHERE seq = ?");
    db_bind_int(st, (int64_t)seq);
    const bool differs = db_step(st) == 1 &&
                         strcmp(db_col_text(st, "hash"), fsm_hex(head, hex)) != 0;
    db_done(st);
    return differs;
}
