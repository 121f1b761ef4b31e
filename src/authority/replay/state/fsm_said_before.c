/* What a person signed, held against what the leader made of it, at levels below LEVEL_29: for entries of that time alone, which
 * every authority reads as it did then. Commands that are not named here passed by any request that was to change something. */
#include "authority/state/said_impl.h"

#include "base/clock.h"

static const struct naming nodes_before = {
    .by_name = "SELECT id FROM nodes WHERE name = ?1 AND enrollment_status = 'enrolled' LIMIT 2",
    .by_part = PART_OF("nodes", "id"),
    .hosts = true};

static const struct naming factors = {.by_part = PART_OF("admin_factors", "id")};

static bool is_one_of(struct blob text, const char *id, const char *name)
{
    return text.len > 0 && (blob_equal(text, blob_str(id)) || blob_equal(text, blob_str(name)));
}

/* What the row of this id is called, by a statement with the column name. */
static void name_of(struct said *s, const char *sql, const char *id, char out[NAME_MAX_BYTES + 1])
{
    struct db_stmt *st = db_prepare(s->x->db, sql);
    db_bind_text(st, id);
    int rc = db_step(st);
    (void)snprintf(out, NAME_MAX_BYTES + 1, "%s", rc == 1 ? db_col_text(st, "name") : "");
    db_done(st);
    s->rc = rc < 0 ? rc : 0;
}

#define NODE_NAME "SELECT name FROM nodes WHERE id = ?"

/* A node is named by its id or its name; a host's name as people write it is that of its node. */
static bool is_node(struct said *s, struct blob text, const struct uuid *node_id)
{
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1], typed[256], host[256];
    (void)snprintf(typed, sizeof typed, "%.*s", (int)text.len, (const char *)text.data);
    text_host_name(typed, host);
    name_of(s, NODE_NAME, fsm_id(node_id, id), name);
    return text.len < sizeof typed && is_one_of(blob_str(host), id, name);
}

static bool is_user(struct said *s, struct blob text, const struct uuid *user_id)
{
    char id[UUID_TEXT_MAX], login[NAME_MAX_BYTES + 1];
    name_of(s, "SELECT login AS name FROM admin_users WHERE id = ?", fsm_id(user_id, id), login);
    return is_one_of(text, id, login);
}

/* What is compared begins with this. Of a long body the proof has the hash alone: what else it has was not signed. */
static bool path_of(const struct said *s, const char *http, const char *before, struct blob *ret,
                    const char *after)
{
    return s->p->body_hash.len == 0 && blob_equal(s->p->http, blob_str(http)) &&
           said_path(s->p->target, before, ret, after, s->x->dry);
}

static bool path(const struct said *s, const char *before, struct blob *ret, const char *after)
{
    return path_of(s, "POST", before, ret, after);
}

/* The node stands in the body there: by its name or its id. */
static bool body_node(struct said *s, const struct uuid *node_id)
{
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    name_of(s, NODE_NAME, fsm_id(node_id, id), name);
    return said_text(s->p->body, "node", blob_str(id)) ||
           (name[0] != '\0' && said_text(s->p->body, "node", blob_str(name)));
}

/* A duration, such as "8h"; 0: the request does not say, or without end. */
static bool said_duration(const struct said *s, const char *key, int64_t *ret_ms)
{
    char text[32];
    struct blob said;
    *ret_ms = 0;
    if (!said_plain_or_none(s->p->body, key, &said) || said.len >= sizeof text) {
        return false;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)said.len, (const char *)said.data);
    return said.len == 0 || clock_parse_duration(text, ret_ms) == 0;
}

/* Whether something ends when the request says; `otherwise` is meant when it does not (0: never). The leader read its clock a
 * little before. */
static bool lasts(const struct said *s, const char *key, int64_t otherwise, int64_t ends_at_ms)
{
    int64_t ms, off;
    if (!said_duration(s, key, &ms)) {
        return false;
    }
    ms = ms == 0 ? otherwise : ms;
    return ms == 0 ? ends_at_ms == 0
                   : !__builtin_sub_overflow(ends_at_ms, s->x->now_ms, &off) &&
                         !__builtin_sub_overflow(off, ms, &off) && off <= ASK_AGE_MAX_MS &&
                         off >= -ASK_AGE_MAX_MS;
}

static bool code_lasts(const struct said *s, int64_t expires_at_ms)
{
    return s->x->v->level < LEVEL_FACTORS || lasts(s, "ttl", CODE_LIFE_MS, expires_at_ms);
}

static bool said_approve(struct said *s, const void *body)
{
    const struct join_approve *b = body;
    struct cmd_cert cert;
    struct blob at;
    char id[UUID_TEXT_MAX], fingerprint[HEX32];
    return msg_decode(&cmd_cert_desc, MSG_STRICT, b->cert, &cert) == 0 &&
           path(s, "/v1/requests/", &at, "/approve") &&
           blob_equal(at, blob_str(fsm_id(&b->join_id, id))) &&
           said_text(s->p->body, "fingerprint", blob_str(fsm_hex(cert.fingerprint, fingerprint)));
}

static bool said_user_create(struct said *s, const void *body)
{
    const struct user_create *b = body;
    struct blob at;
    char hash[HEX32];
    return path(s, "/v1/users", &at, "") && at.len == 0 &&
           said_text(s->p->body, "name", b->login) &&
           said_text(s->p->body, "code_hash", blob_str(fsm_hex(b->code_hash, hash))) &&
           said_text(s->p->body, "role", b->role) &&
           said_text(s->p->body, "organization_id", b->organization_id) &&
           code_lasts(s, b->code_expires_at_ms);
}

static bool said_user_code(struct said *s, const void *body)
{
    const struct user_code *b = body;
    struct blob at;
    char hash[HEX32];
    return path(s, "/v1/users/", &at, "/code") && is_user(s, at, &b->user_id) &&
           said_text(s->p->body, "code_hash", blob_str(fsm_hex(b->code_hash, hash))) &&
           code_lasts(s, b->code_expires_at_ms);
}

/* --- from LEVEL_FACTORS on --- */

/* A segment of the path, percent-encoded. */
static bool is_at(struct said *s, struct blob segment, const struct naming *n,
                  const struct uuid *row)
{
    char text[256];
    size_t len = 0;
    for (size_t i = 0; i < segment.len; i++, len++) {
        char c = (char)segment.data[i], hex[3] = "";
        if (c == '%') {
            uint8_t byte;
            (void)snprintf(hex, sizeof hex, "%.*s", (int)(segment.len - i - 1),
                           (const char *)segment.data + i + 1);
            if (hex_decode(hex, &byte, 1) != 0 || byte == 0) {
                return false;
            }
            c = (char)byte;
            i += 2;
        }
        if (len + 1 >= sizeof text) {
            return false;
        }
        text[len] = c;
    }
    text[len] = '\0';
    return said_is_called(s, text, n, row);
}

static bool body_names(struct said *s, const char *key, const struct naming *n,
                       const struct uuid *row)
{
    char text[256];
    struct blob said;
    if (!said_plain(s->p->body, key, &said) || said.len >= sizeof text) {
        return false;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)said.len, (const char *)said.data);
    return said_is_called(s, text, n, row);
}

static bool said_grant(struct said *s, const void *body)
{
    const struct grant_create *b = body;
    static const struct {
        const char *key;
        const struct naming *rows;
    } kinds[] = {{"user", &rows_users.said}, {"node", &nodes_before}, {"group", &rows_groups.said}};
    struct blob at;
    int64_t session_ms;
    bool same = path(s, "/v1/grants", &at, "") && at.len == 0 &&
                body_names(s, "resource", &rows_resources.said, &b->resource_id) &&
                said_text(s->p->body, "hours", b->hours) &&
                said_flag(s->p->body, "approval", b->approval) &&
                lasts(s, "for", 0, b->expires_at_ms) &&
                said_duration(s, "max_session", &session_ms) && session_ms == b->max_session_ms;
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        same = same && (blob_equal(b->subject_kind, blob_str(kinds[i].key))
                            ? body_names(s, kinds[i].key, kinds[i].rows, &b->subject_id)
                            : said_text(s->p->body, kinds[i].key, blob_of(NULL, 0)));
    }
    return same;
}

/* By its own name, or that of the session that is open by it. */
static bool said_lease_revoke(struct said *s, const void *body)
{
    const struct lease_revoke *b = body;
    struct blob at;
    struct uuid session;
    char lease[UUID_TEXT_MAX];
    bool same = false;
    if (!said_text(s->p->body, "reason", b->reason)) {
        return false;
    }
    if (path(s, "/v1/leases/", &at, "/revoke")) {
        return is_at(s, at, &rows_leases.said, &b->lease_id);
    }
    if (!path(s, "/v1/sessions/", &at, "/end")) {
        return false;
    }
    struct db_stmt *st = db_prepare(
        s->x->db, "SELECT id FROM access_sessions WHERE lease_id = ? AND closed_at IS NULL");
    db_bind_text(st, fsm_id(&b->lease_id, lease));
    int rc;
    while (!same && (rc = db_step(st)) == 1) {
        same = uuid_parse(db_col_text(st, "id"), &session) == 0 &&
               is_at(s, at, &rows_sessions.said, &session);
    }
    db_done(st);
    s->rc = rc < 0 ? rc : s->rc;
    return same;
}

static bool said_reset(struct said *s, const void *body)
{
    const struct user_reset *b = body;
    struct blob at;
    char hash[HEX32];
    return path(s, "/v1/users/", &at, "/reset") && is_at(s, at, &rows_users.said, &b->user_id) &&
           said_text(s->p->body, "code_hash", blob_str(fsm_hex(b->code_hash, hash))) &&
           code_lasts(s, b->code_expires_at_ms);
}

/* One that approves hosts is an approval, given beforehand: it is not made of another request, or with another secret. */
static bool said_token(struct said *s, const void *body)
{
    const struct token_create *b = body;
    struct blob at;
    char hash[HEX32];
    return b->auto_approve == 0
               ? !blob_equal(s->p->http, blob_str("GET"))
               : path(s, "/v1/tokens", &at, "") && at.len == 0 &&
                     said_flag(s->p->body, "auto_approve", true) &&
                     (said_text(s->p->body, "secret_hash", blob_of(NULL, 0)) ||
                      said_text(s->p->body, "secret_hash", blob_str(fsm_hex(b->token_hash, hash))));
}

static bool said_membership(struct said *s, const void *body)
{
    const struct membership_set *b = body;
    struct blob at;
    return path(s, "/v1/nodes/", &at, b->disabled ? "/disable" : "/enable") &&
           is_at(s, at, &nodes_before, &b->node_id);
}

static bool said_device_revoke(struct said *s, const void *body)
{
    const struct device_revoke *b = body;
    struct blob at;
    return path(s, "/v1/devices/", &at, "/revoke") &&
           is_at(s, at, &rows_devices.said, &b->device_id) &&
           said_text(s->p->body, "reason", b->reason);
}

/* What else these two say is read from the request itself (nouns/identity/factor.c). */
static bool said_factor_add(struct said *s, const void *body)
{
    struct blob at;
    (void)body;
    return path(s, "/v1/factors", &at, "") && at.len == 0;
}

static bool said_factor_codes(struct said *s, const void *body)
{
    struct blob at;
    (void)body;
    return path(s, "/v1/factors/", &at, "") && blob_equal(at, blob_str("codes"));
}

/* --- from LEVEL_RIGHTS on --- */

static bool said_node_revoke(struct said *s, const void *body)
{
    const struct node_revoke *b = body;
    struct blob at;
    return path(s, "/v1/nodes/", &at, "/revoke") && is_node(s, at, &b->node_id) &&
           said_text(s->p->body, "reason", b->reason) && said_flag(s->p->body, "force", b->force);
}

static bool said_role_assign(struct said *s, const void *body)
{
    const struct role_assign *b = body;
    struct blob at;
    return path(s, "/v1/roles", &at, "") && at.len == 0 && body_node(s, &b->node_id) &&
           said_text(s->p->body, "role", b->role) &&
           said_text(s->p->body, "organization_id", b->organization_id);
}

static bool said_role_unassign(struct said *s, const void *body)
{
    const struct role_unassign *b = body;
    struct blob at;
    return path(s, "/v1/roles/", &at, "") && blob_equal(at, blob_str("unassign")) &&
           body_node(s, &b->node_id) && said_text(s->p->body, "role", b->role) &&
           said_text(s->p->body, "organization_id", b->organization_id);
}

static bool said_user_set(struct said *s, const void *body)
{
    const struct user_set *b = body;
    struct blob at;
    return path(s, "/v1/users/", &at, b->disabled ? "/disable" : "/enable") &&
           is_user(s, at, &b->user_id);
}

static bool said_user_remove(struct said *s, const void *body)
{
    struct blob at;
    return path(s, "/v1/users/", &at, "/remove") &&
           is_user(s, at, &((const struct user_remove *)body)->user_id);
}

static bool said_user_role(struct said *s, const void *body)
{
    const struct user_role *b = body;
    struct blob at;
    return path(s, "/v1/users/", &at, uuid_is_nil(&b->binding_id) ? "/roles/remove" : "/roles") &&
           is_user(s, at, &b->user_id) && said_text(s->p->body, "role", b->role) &&
           said_text(s->p->body, "organization_id", b->organization_id);
}

/* --- which is compared how, and who had to have which right --- */

enum right_before {
    ANY_ROLE,   /* in the cluster */
    RIGHT_NOW,  /* as from LEVEL_29 on */
    OF_ITS_OWN, /* its function asks for it */
};

/* The rest: a request that changes something, by any role in the cluster. */
static const struct before {
    uint64_t kind;
    unsigned level; /* from which on */
    enum right_before right;
    bool (*is_said)(struct said *s, const void *body);
    /* Without a function: the command's first field, an id, stands in the path between these. NULL: as the rest. */
    const char *http, *before, *after;
    const struct naming *rows;
} rows[] = {
    {CMD_JOIN_APPROVE, LEVEL_RIGHTS, RIGHT_NOW, .is_said = said_approve},
    {CMD_NODE_REVOKE, LEVEL_RIGHTS, RIGHT_NOW, .is_said = said_node_revoke},
    {CMD_ROLE_ASSIGN, LEVEL_RIGHTS, RIGHT_NOW, .is_said = said_role_assign},
    {CMD_ROLE_UNASSIGN, LEVEL_RIGHTS, RIGHT_NOW, .is_said = said_role_unassign},
    {CMD_USER_CREATE, LEVEL_RIGHTS, OF_ITS_OWN, .is_said = said_user_create},
    {CMD_USER_SET, LEVEL_RIGHTS, OF_ITS_OWN, .is_said = said_user_set},
    {CMD_USER_REMOVE, LEVEL_RIGHTS, OF_ITS_OWN, .is_said = said_user_remove},
    {CMD_USER_CODE, LEVEL_RIGHTS, OF_ITS_OWN, .is_said = said_user_code},
    {CMD_USER_ROLE, LEVEL_RIGHTS, OF_ITS_OWN, .is_said = said_user_role},
    {CMD_TOKEN_CREATE, LEVEL_FACTORS, RIGHT_NOW, .is_said = said_token},
    {CMD_MEMBERSHIP_SET, LEVEL_FACTORS, RIGHT_NOW, .is_said = said_membership},
    {CMD_CAPABILITY_POLICY, LEVEL_FACTORS, RIGHT_NOW, .http = NULL},
    {CMD_FAULTS_ALLOW, LEVEL_FACTORS, RIGHT_NOW, .http = NULL},
    {CMD_FAULT_INJECT, LEVEL_FACTORS, RIGHT_NOW, .http = NULL},
    {CMD_AUTHORITY_REMOVE, LEVEL_FACTORS, RIGHT_NOW, .http = NULL},
    {CMD_AUTHORITY_VOTE, LEVEL_FACTORS, RIGHT_NOW, .http = NULL},
    {CMD_CERT_POLICY, LEVEL_FACTORS, RIGHT_NOW, .http = NULL},
    {CMD_MIRROR_SET, LEVEL_FACTORS, RIGHT_NOW, .http = NULL},
    /* The function of a level, and before it what the rest has; the right is the same at both. */
    {CMD_DEVICE_REVOKE, LEVEL_FACTORS, OF_ITS_OWN, .is_said = said_device_revoke},
    {CMD_DEVICE_REVOKE, LEVEL_RIGHTS, OF_ITS_OWN, .http = NULL},
    {CMD_GRANT_CREATE, LEVEL_FACTORS, RIGHT_NOW, .is_said = said_grant},
    {CMD_GRANT_CREATE, LEVEL_RIGHTS, RIGHT_NOW, .http = NULL},
    {CMD_GRANT_DELETE, LEVEL_FACTORS, RIGHT_NOW, .http = "DELETE", .before = "/v1/grants/",
     .after = "", .rows = &rows_grants.said},
    {CMD_GRANT_DELETE, LEVEL_RIGHTS, RIGHT_NOW, .http = NULL},
    {CMD_LEASE_APPROVE, LEVEL_FACTORS, RIGHT_NOW, .http = "POST", .before = "/v1/leases/",
     .after = "/approve", .rows = &rows_leases.said},
    {CMD_LEASE_APPROVE, LEVEL_RIGHTS, RIGHT_NOW, .http = NULL},
    {CMD_LEASE_REVOKE, LEVEL_FACTORS, RIGHT_NOW, .is_said = said_lease_revoke},
    {CMD_LEASE_REVOKE, LEVEL_RIGHTS, RIGHT_NOW, .http = NULL},
    {CMD_USER_RESET, LEVEL_FACTORS, OF_ITS_OWN, .is_said = said_reset},
    {CMD_DEVICE_ACCREDIT, LEVEL_FACTORS, OF_ITS_OWN, .http = "POST", .before = "/v1/devices/",
     .after = "/accredit", .rows = &rows_devices.said},
    {CMD_FACTOR_ADD, LEVEL_FACTORS, OF_ITS_OWN, .is_said = said_factor_add},
    {CMD_FACTOR_CODES, LEVEL_FACTORS, OF_ITS_OWN, .is_said = said_factor_codes},
    {CMD_FACTOR_REMOVE, LEVEL_FACTORS, OF_ITS_OWN, .http = "POST", .before = "/v1/factors/",
     .after = "/remove", .rows = &factors},
};

/* NULL: it is one of the rest. */
static const struct before *find_before(const struct fsm_ctx *x)
{
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (rows[i].kind == x->cmd->kind && rows[i].level <= x->v->level) {
            return &rows[i];
        }
    }
    return NULL;
}

bool said_before(struct said *s, const void *body)
{
    const struct before *b = find_before(s->x);
    struct blob at;
    if (b != NULL && b->is_said != NULL) {
        return b->is_said(s, body);
    }
    return b != NULL && b->http != NULL
               ? path_of(s, b->http, b->before, &at, b->after) && is_at(s, at, b->rows, body)
               : !blob_equal(s->p->http, blob_str("GET"));
}

/* Who administers an organization acts within it: on its people, and on who uses what. Another role of theirs that only
 * reads the cluster gives them no more. */
int said_right_before(struct fsm_ctx *x, const void *body)
{
    const struct before *b = find_before(x);
    switch (b == NULL ? ANY_ROLE : b->right) {
        case RIGHT_NOW:
            return fsm_said_right(x, body);
        case OF_ITS_OWN:
            return 0;
        case ANY_ROLE:
            break;
    }
    int rc = fsm_person_has(x, RIGHT_AUDITOR, blob_of(NULL, 0));
    return rc < 0 ? rc : rc > 0 ? 0 : fsm_person_refuse(x, RIGHT_CLUSTER_ADMIN);
}
