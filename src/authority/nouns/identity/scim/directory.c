/* The users and groups that a provider stores. A row gives no access, and so it has no audit event. */
#include "authority/nouns/identity/scim/scim_impl.h"

#include "authority/state/command.h"

#define SCIM_PAGE_BYTES (2u << 20) /* a page ends after the item that exceeds this */

#define RESOURCES " FROM scim_resources WHERE idp_id = ?1 AND type = ?2"
#define BY_ID " AND id = ?3"
#define BY_EXTERNAL_ID " AND external_id = ?3"
#define BY_DISPLAY_NAME " AND display_name = ?3 COLLATE NOCASE"
#define BY_USER_NAME " AND user_name = ?3 COLLATE NOCASE"

static struct db_stmt *select_resources(struct db *db, const char *sql,
                                        const struct scim_directory *d, uint64_t type)
{
    struct db_stmt *st = fsm_select(db, sql, d->idp_id);
    db_bind_int(st, (int64_t)type);
    return st;
}

static const char *type_noun(uint64_t type)
{
    return type == SCIM_USER ? "user" : "group";
}

static int not_found(uint64_t type, const char *id, struct errmsg *em)
{
    return errmsg_set(em, -ERR_NOT_FOUND, "%s %s does not exist", type_noun(type), id);
}

/* --- reading --- */

static int put_members(struct db *db, int64_t group_seq, struct mp_writer *w)
{
    uint32_t count = 0;
    int rc;
    const size_t at = mp_list_begin(w);
    struct db_stmt *st = db_prepare(
        db, "SELECT u.id FROM scim_members m JOIN scim_resources u ON"
            " u.seq = m.user_seq WHERE m.group_seq = ? ORDER BY m.user_seq");
    db_bind_int(st, group_seq);
    for (; (rc = db_step(st)) == 1; count++) {
        mp_put_str(w, db_col_text(st, "id"));
    }
    db_done(st);
    mp_list_end(w, at, count);
    return rc;
}

static int put_resource(struct db *db, struct db_stmt *row, bool with_members, struct mp_writer *w)
{
    static const char *const texts[] = {"id",         "external_id", "display_name", "user_name",
                                        "given_name", "family_name", "email"};
    struct mp_doc d;
    int rc = 0;
    mp_doc_begin(w, &d);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (!db_col_is_null(row, texts[i])) {
            mp_doc_str(w, &d, texts[i], db_col_text(row, texts[i]));
        }
    }
    mp_doc_time(w, &d, "created_at", db_col_int(row, "created_at"));
    mp_doc_time(w, &d, "modified_at", db_col_int(row, "modified_at"));
    if (db_col_int(row, "type") == SCIM_USER) {
        mp_doc_bool(w, &d, "active", db_col_int(row, "active") != 0);
    } else if (with_members) {
        mp_doc_key(w, &d, "members");
        rc = put_members(db, db_col_int(row, "seq"), w);
    }
    mp_doc_end(w, &d);
    return rc;
}

struct scim_selection {
    const char *count_sql, *page_sql;
};
#define SELECTION(condition)                                  \
    (struct scim_selection){"SELECT count(*)" RESOURCES condition, \
                            "SELECT *" RESOURCES condition " ORDER BY seq LIMIT ?4 OFFSET ?5"}

static struct scim_selection selection_of(const struct scim_query *q)
{
    return !uuid_is_nil(&q->id)             ? SELECTION(BY_ID)
           : q->filter == SCIM_EXTERNAL_ID  ? SELECTION(BY_EXTERNAL_ID)
           : q->filter == SCIM_DISPLAY_NAME ? SELECTION(BY_DISPLAY_NAME)
           : q->filter == SCIM_USER_NAME    ? SELECTION(BY_USER_NAME)
           : q->filter == 0                 ? SELECTION(" AND ?3 IS NOT NULL")
                                            : (struct scim_selection){NULL, NULL};
}

/* Takes over the statement. */
static int put_items(struct db *db, struct db_stmt *st, bool with_members, struct mp_writer *w)
{
    uint32_t count = 0;
    int rc = 0;
    const size_t at = mp_list_begin(w);
    for (; rc == 0 && w->out->len - at < SCIM_PAGE_BYTES && (rc = db_step(st)) == 1; count++) {
        rc = put_resource(db, st, with_members, w);
    }
    db_done(st);
    mp_list_end(w, at, count);
    return rc;
}

int scim_directory_read(struct db *db, const struct scim_directory *d, struct blob query,
                        struct mp_writer *w, struct errmsg *em)
{
    char value[SCIM_TEXT_MAX + 1];
    struct scim_query q = {.type = SCIM_NOTHING};
    struct mp_doc doc;
    int64_t total = 0;
    int rc = query.len == 0 ? 0 : msg_decode(&scim_query_desc, MSG_STRICT, query, &q);
    const struct scim_selection selection = selection_of(&q);
    if (rc != 0 || q.type > SCIM_GROUP || selection.page_sql == NULL) {
        return errmsg_set(em, -ERR_INVALID, "the query is malformed");
    }
    if (q.type == SCIM_NOTHING) {
        mp_put_map(w, 0);
        return 0;
    }
    text_copy(value, sizeof value, q.value);
    const bool by_id = !uuid_is_nil(&q.id);
    if (by_id) {
        uuid_format(&q.id, value);
        q.count = 1;
        q.offset = 0;
    }
    struct db_stmt *st = select_resources(db, selection.count_sql, d, q.type);
    db_bind_text(st, value);
    rc = fsm_one_int(st, &total);
    if (rc < 0 || (by_id && total == 0)) {
        return rc < 0 ? rc : not_found(q.type, value, em);
    }
    st = select_resources(db, selection.page_sql, d, q.type);
    db_bind_text(st, value);
    db_bind_int(st, q.count < SCIM_PAGE_MAX ? (int64_t)q.count : SCIM_PAGE_MAX);
    db_bind_int(st, q.offset < (uint64_t)total ? (int64_t)q.offset : total);
    mp_doc_begin(w, &doc);
    mp_doc_int(w, &doc, "total", total);
    mp_doc_key(w, &doc, "items");
    rc = put_items(db, st, q.with_members, w);
    mp_doc_end(w, &doc);
    return rc;
}

/* --- checking a change --- */

/* A change that is decoded and checked, with its resource as it is and as it will be. */
struct scim_plan {
    struct scim_change change;
    struct scim_resource before, after;
};

static int decode_change(struct blob bytes, struct scim_change *c, struct errmsg *em)
{
    const uint64_t of_group = SCIM_EXTERNAL_ID | SCIM_DISPLAY_NAME | SCIM_MEMBERS;
    if (msg_decode(&scim_change_desc, MSG_STRICT, bytes, c) != 0 || c->type > SCIM_GROUP ||
        c->action > SCIM_DELETE || c->add.len % SCIM_ID_BYTES != 0 ||
        c->remove.len % SCIM_ID_BYTES != 0) {
        return errmsg_set(em, -ERR_INVALID, "the change is malformed");
    }
    const bool is_user = c->type == SCIM_USER;
    c->set &= is_user ? ~(uint64_t)SCIM_MEMBERS : of_group;
    const bool sets_name = (c->set & (is_user ? SCIM_USER_NAME : SCIM_DISPLAY_NAME)) != 0;
    const struct blob name = is_user ? c->user_name : c->display_name;
    if (sets_name ? name.len == 0 : c->action == SCIM_CREATE) {
        return errmsg_set(em, -ERR_INVALID, "a %s requires the attribute %s", type_noun(c->type),
                          is_user ? "userName" : "displayName");
    }
    return 0;
}

static int find_resource(struct db *db, const struct scim_directory *d, const struct scim_change *c,
                         struct scim_resource *ret, struct errmsg *em)
{
    struct db_stmt *st = select_resources(db, "SELECT *" RESOURCES BY_ID, d, c->type);
    db_bind_text(st, fsm_id(&c->id, ret->id));
    const int rc = db_step(st);
    if (rc == 1) {
        ret->seq = db_col_int(st, "seq");
        ret->active = db_col_int(st, "active") != 0;
        text_copy(ret->external_id, sizeof ret->external_id,
                  blob_str(db_col_text(st, "external_id")));
        text_copy(ret->display_name, sizeof ret->display_name,
                  blob_str(db_col_text(st, "display_name")));
    }
    db_done(st);
    return rc == 1 ? 0 : rc < 0 ? rc : not_found(c->type, ret->id, em);
}

static int check_unique(struct db *db, const struct scim_directory *d, const struct scim_plan *p,
                        enum scim_attribute attribute, struct errmsg *em)
{
    const bool is_name = attribute == SCIM_USER_NAME;
    const struct blob value = is_name ? p->change.user_name : p->change.external_id;
    if ((p->change.set & attribute) == 0) {
        return 0;
    }
    struct db_stmt *st = select_resources(
        db,
        is_name ? "SELECT 1" RESOURCES BY_USER_NAME " AND seq <> ?4"
                : "SELECT 1" RESOURCES BY_EXTERNAL_ID " AND seq <> ?4",
        d, p->change.type);
    db_bind_opt(st, value);
    db_bind_int(st, p->before.seq);
    const int rc = fsm_exists(st);
    return rc != 1 ? rc
                   : errmsg_set(em, -ERR_EXISTS, "another %s has the %s %.*s",
                                type_noun(p->change.type), is_name ? "userName" : "externalId",
                                (int)value.len, (const char *)value.data);
}

/* The limit of blocks applies to new accounts, so that it never prevents a deactivation. */
static int check_room(struct db *db, const struct scim_directory *d, const struct scim_plan *p,
                      struct errmsg *em)
{
    const uint64_t type = p->change.type;
    const int limit = type == SCIM_USER ? SCIM_USERS_MAX : SCIM_GROUPS_MAX;
    int64_t count = 0, blocks = 0;
    int rc = 0;
    if (p->change.action == SCIM_CREATE) {
        rc = fsm_one_int(select_resources(db, "SELECT count(*)" RESOURCES, d, type), &count);
    }
    if (rc >= 0 && type == SCIM_USER && strcmp(p->before.external_id, p->after.external_id) != 0) {
        rc = fsm_one_int(
            fsm_select(db, "SELECT count(*) FROM scim_blocks WHERE issuer = ? AND reactivated = 0",
                       d->issuer),
            &blocks);
    }
    if (rc < 0) {
        return rc;
    }
    if (blocks >= SCIM_BLOCKS_MAX) {
        return errmsg_set(em, -ERR_TOO_LARGE,
                          "the limit of %d deactivated and deleted users is reached",
                          SCIM_BLOCKS_MAX);
    }
    return count < limit ? 0
                         : errmsg_set(em, -ERR_TOO_LARGE, "the limit of %d %ss is reached", limit,
                                      type_noun(type));
}

/* Okta looks a returning user up by userName, and creates the user again if that name has changed. A refusal would leave
 * the account without a link for its next deactivation, so the request updates the inactive resource of that account. */
static int reuse_inactive_user(struct db *db, const struct scim_directory *d, struct scim_change *c)
{
    char id[UUID_TEXT_MAX];
    if (c->action != SCIM_CREATE || c->type != SCIM_USER || (c->set & SCIM_EXTERNAL_ID) == 0) {
        return 0;
    }
    struct db_stmt *st = select_resources(db,
                                          "SELECT id" RESOURCES BY_EXTERNAL_ID
                                          " AND NOT active AND user_name <> ?4 COLLATE NOCASE",
                                          d, c->type);
    db_bind_opt(st, c->external_id);
    db_bind_opt(st, c->user_name);
    const int rc = fsm_one_text(st, id, sizeof id);
    if (rc != 1) {
        return rc;
    }
    c->action = SCIM_UPDATE;
    return uuid_parse(id, &c->id);
}

static int plan_change(struct db *db, const struct scim_directory *d, struct blob bytes,
                       struct scim_plan *ret, struct errmsg *em)
{
    const struct scim_change *c = &ret->change;
    *ret = (struct scim_plan){.before.active = true};
    int rc = decode_change(bytes, &ret->change, em);
    rc = rc != 0 ? rc : reuse_inactive_user(db, d, &ret->change);
    if (rc == 0 && c->action != SCIM_CREATE) {
        rc = find_resource(db, d, c, &ret->before, em);
    }
    ret->after = ret->before;
    if (rc != 0 || c->action == SCIM_DELETE) {
        return rc;
    }
    if ((c->set & SCIM_EXTERNAL_ID) != 0) {
        text_copy(ret->after.external_id, sizeof ret->after.external_id, c->external_id);
    }
    if ((c->set & SCIM_DISPLAY_NAME) != 0) {
        text_copy(ret->after.display_name, sizeof ret->after.display_name, c->display_name);
    }
    if ((c->set & SCIM_ACTIVE) != 0) {
        ret->after.active = c->active;
    }
    rc = check_unique(db, d, ret, SCIM_USER_NAME, em);
    rc = rc != 0 ? rc : check_unique(db, d, ret, SCIM_EXTERNAL_ID, em);
    return rc != 0 ? rc : check_room(db, d, ret, em);
}

int scim_directory_check(struct db *db, const struct scim_directory *d, struct blob change,
                         struct errmsg *em)
{
    struct scim_plan plan;
    return plan_change(db, d, change, &plan, em);
}

/* --- applying a change --- */

static void name_resource(const struct fsm_ctx *x, char ret[UUID_TEXT_MAX])
{
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(blob_of(x->cmd->request_id.b, sizeof x->cmd->request_id.b), hash);
    const struct uuid id = uuid_make(x->now_ms, hash);
    uuid_format(&id, ret);
}

static int store_resource(struct fsm_ctx *x, const struct scim_directory *d, struct scim_plan *p)
{
    const struct scim_change *c = &p->change;
    /* In the order of enum scim_attribute. */
    const struct blob texts[] = {c->external_id, c->display_name, c->user_name,
                                 c->given_name,  c->family_name,  c->email};
    struct db_stmt *st = select_resources(
        x->db,
        "INSERT INTO scim_resources (idp_id, type, id, cluster_id, active, created_at, modified_at,"
        " external_id, display_name, user_name, given_name, family_name, email)"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?6, ?8, ?9, ?10, ?11, ?12, ?13)"
        " ON CONFLICT (id) DO UPDATE SET active = ?5, modified_at = ?6,"
        " external_id = iif(?7 & 1, ?8, external_id), display_name = iif(?7 & 2, ?9, display_name),"
        " user_name = iif(?7 & 4, ?10, user_name), given_name = iif(?7 & 8, ?11, given_name),"
        " family_name = iif(?7 & 16, ?12, family_name), email = iif(?7 & 32, ?13, email)",
        d, c->type);
    db_bind_text(st, p->after.id);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, p->after.active);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, (int64_t)(c->set & UINT8_MAX));
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        db_bind_opt(st, (c->set >> i & 1) != 0 ? texts[i] : blob_of(NULL, 0));
    }
    int rc = db_run(st);
    if (rc == 0) {
        rc = fsm_one_int(
            fsm_select(x->db, "SELECT seq FROM scim_resources WHERE id = ?", p->after.id),
            &p->after.seq);
    }
    return rc < 0 ? rc : 0;
}

int fsm_scim_former_id(struct fsm_ctx *x, int64_t seq, char ret[SCIM_TEXT_MAX + 1])
{
    if (x->v->level < LEVEL_SCIM_FORMER_LINKS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT former_external_id FROM scim_resources WHERE "
                                           "seq = ? AND former_external_id IS NOT NULL");
    db_bind_int(st, seq);
    return fsm_one_text(st, ret, SCIM_TEXT_MAX + 1);
}

/* A wrong mapping at the provider must not take users out of SCIM. An entry therefore keeps the last externalId that
 * matched a user, until an entry takes that id. So at most one entry has a given former id. An inactive entry with a
 * new id may stand for another person, so it keeps none. */
static int keep_former_id(struct fsm_ctx *x, const struct scim_directory *d,
                          const struct scim_plan *p)
{
    if (x->v->level < LEVEL_SCIM_FORMER_LINKS ||
        strcmp(p->before.external_id, p->after.external_id) == 0) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE scim_resources SET former_external_id = NULL WHERE "
                                    "idp_id = ? AND former_external_id = ?",
                                    d->idp_id);
    db_bind_text(st, p->after.external_id);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    if (!p->before.active || !p->after.active) {
        return db_run(fsm_select(x->db,
                                 "UPDATE scim_resources SET former_external_id = NULL WHERE id = ?"
                                 " AND former_external_id IS NOT NULL",
                                 p->before.id));
    }
    st = scim_select(x->db,
                     "UPDATE scim_resources SET former_external_id = ?2 WHERE seq = ?3 AND EXISTS "
                     "(" SCIM_USERS_OF_ACCOUNT ")",
                     d->issuer, p->before.external_id);
    db_bind_int(st, p->before.seq);
    return db_run(st);
}

static int follow_former_id(struct fsm_ctx *x, const struct scim_directory *d,
                            const struct scim_plan *p, bool deactivates,
                            char ret_spared[NAME_MAX_BYTES + 1])
{
    char former[SCIM_TEXT_MAX + 1];
    const int found = fsm_scim_former_id(x, p->before.seq, former);
    if (found != 1) {
        return found;
    }
    if (deactivates) {
        return fsm_scim_block(x, d, former, ret_spared);
    }
    const bool reactivates = p->after.active && !p->before.active &&
                             strcmp(p->before.external_id, p->after.external_id) == 0;
    return reactivates ? fsm_scim_reactivate(x, d, former) : 0;
}

/* A request that deactivates a user and changes the externalId blocks both accounts. A request that leaves `active` alone
 * blocks only a new externalId, so that it does not undo an administrator's `rap user enable`. A user who is created again
 * after a deletion is reactivated. */
static int follow_user_status(struct fsm_ctx *x, const struct scim_directory *d,
                              const struct scim_plan *p, char ret_spared[NAME_MAX_BYTES + 1])
{
    const char *before = p->before.external_id, *after = p->after.external_id;
    const bool moves = strcmp(before, after) != 0;
    const bool deactivates = p->change.action == SCIM_DELETE ||
                             ((p->change.set & SCIM_ACTIVE) != 0 && !p->after.active);
    int rc = deactivates ? fsm_scim_block(x, d, before, ret_spared) : 0;
    const bool is_refused = ret_spared[0] != '\0' && x->v->level < LEVEL_SCIM_EXEMPTIONS;
    if (rc == 0 && !is_refused && moves && !p->after.active) {
        rc = fsm_scim_block(x, d, after, ret_spared);
    }
    if (rc == 0 && p->after.active && (moves || !p->before.active)) {
        rc = fsm_scim_reactivate(x, d, after);
    }
    if (rc != 0) {
        return rc;
    }
    return follow_former_id(x, d, p, deactivates, ret_spared);
}

static void put_text_result(struct fsm_ctx *x, const char *key, const char *text)
{
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, key, text);
    mp_doc_end(&x->doc, &d);
}

static int put_resource_result(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = fsm_select(x->db, "SELECT * FROM scim_resources WHERE id = ?", id);
    int rc = db_step(st);
    if (rc == 1) {
        rc = put_resource(x->db, st, false, &x->doc);
    }
    db_done(st);
    return rc;
}

/* The rest of the change is dropped. The entry becomes inactive, or the provider would never send a reactivation. */
static int report_spared_owner(struct fsm_ctx *x, const struct scim_plan *p, const char *owner)
{
    put_text_result(x, SCIM_RESULT_LAST_OWNER, owner);
    if (x->v->level < LEVEL_SCIM_EXEMPTIONS) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE scim_resources SET active = 0, modified_at = ?2 WHERE id = ?1 AND active",
        p->before.id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

static int apply_plan(struct fsm_ctx *x, const struct scim_directory *d, struct scim_plan *p)
{
    char spared[NAME_MAX_BYTES + 1] = "";
    const bool is_user = p->change.type == SCIM_USER, deletes = p->change.action == SCIM_DELETE;
    if (p->change.action == SCIM_CREATE) {
        name_resource(x, p->after.id);
    }
    int rc = is_user ? follow_user_status(x, d, p, spared)
                     : fsm_scim_group_names_end(x, d, &p->before, deletes ? NULL : &p->after);
    if (rc != 0) {
        return rc;
    }
    if (spared[0] != '\0') {
        return report_spared_owner(x, p, spared);
    }
    if (deletes) {
        size_t rows = 0;
        put_text_result(x, "id", p->before.id);
        return fsm_scim_resource_delete(x, p->before.seq, &rows);
    }
    rc = store_resource(x, d, p);
    if (rc == 0) {
        rc = is_user ? keep_former_id(x, d, p)
                     : fsm_scim_members_change(x, d, &p->after, &p->change);
    }
    return rc != 0 ? rc : put_resource_result(x, p->after.id);
}

COMMAND_OF_NOBODY(scim_apply, TAKES_AWAY, .about_people = true, .has_attachment = true);

int fsm_scim_apply(struct fsm_ctx *x, const struct scim_apply *b)
{
    struct errmsg em = ERRMSG_INIT;
    struct scim_directory d;
    struct scim_plan plan;
    int rc = scim_directory_open(x->f, b->provider, b->token_hash, &d);
    if (rc != 0) {
        return rc;
    }
    if (d.denial != NULL) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(scim_token_invalid), "%s", SCIM_DENIED_TEXT);
    }
    x->actor_kind = blob_str(ACTOR_SCIM);
    x->actor_id = b->provider;
    rc = plan_change(x->db, &d, x->cmd->attachment, &plan, &em);
    if (rc != 0) {
        return em.text[0] == '\0' ? rc
                                  : fsm_refuse(x, rc, WHY_NEW(scim_change_refused), "%s", em.text);
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE scim_directories SET request_at = ?2 WHERE idp_id = ?1", d.idp_id);
    db_bind_int(st, x->now_ms);
    if ((rc = db_run(st)) != 0 || (rc = fsm_scim_refusals_end(x, d.idp_id, plan.before.id)) != 0 ||
        (rc = apply_plan(x, &d, &plan)) != 0) {
        return rc;
    }
    return plan.change.type == SCIM_GROUP ? fsm_scim_removals_apply(x) : 0;
}
