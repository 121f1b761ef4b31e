/* Factors: further keys of a person, which confirm what a device of theirs signed. The state has public halves only, so no
 * authority can confirm anything in a person's place. */
#include "authority/state/command.h"
#include "authority/nouns/peering/peer.h"
#include "authority/nouns/identity/factor.h"
#include "authority/state/step_up.h"
#include "authority/state/touch.h"
#include "pki/factor.h"

/* Nothing of a factor that a guess could be tried on. */
#define FSM_SQL_FACTOR                                                                        \
    "SELECT id, kind, name, site, credential_id, sealed IS NOT NULL AS has_totp, created_at"   \
    " FROM admin_factors"

/* --- a touch --- */

_Static_assert(PERSON_TOUCH_MAX_29 == FACTOR_TOUCH_MAX, "what a request may carry is what is read");

/* --- a person's own factors --- */

#define FACTOR FSM_SQL_FACTOR " WHERE id = ?"

static int need_person(struct fsm_ctx *x)
{
    return x->person.id[0] != '\0'
               ? 0
               : fsm_refuse(x, -ERR_DENIED, WHY(factor_requires_login),
                            "MFA factors belong to a user and can be managed only from a logged-in "
                            "device; run `rap login` first");
}

/* Who has a factor confirmed this with it. Of others nobody knows whether it is them or a job with their robot's key, and what a job
 * made would let it in when the key is over. */
static int need_no_robot(struct fsm_ctx *x)
{
    int rc = x->v->level < LEVEL_29 ? 1 : touch_is_possible(x->db, x->person.id);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM admin_login_codes WHERE user_id = ? AND robot = 1");
    db_bind_text(st, x->person.id);
    rc = fsm_exists(st);
    return rc <= 0 ? rc
                   : fsm_refuse(x, -ERR_DENIED,
                                WHY(service_account_cannot_have_factors, x->person.login),
                                "user %s is a service account and cannot have MFA factors; create "
                                "a separate user for the service account",
                                x->person.login);
}

struct new_factor {
    char id[UUID_TEXT_MAX];
    enum factor_kind kind;
    struct blob name, site;
    uint8_t key[FACTOR_KEY_MAX], credential[FACTOR_NAMES_MAX], sealed[TOTP_SEALED_BYTES];
    size_t key_len, credential_len, sealed_len;
};

/* An optional member in hex, as its bytes. */
static bool read_hex(struct blob body, const char *key, uint8_t *out, size_t max, size_t *ret_len)
{
    char text[2 * FACTOR_NAMES_MAX + 1];
    struct blob said;
    if (!said_plain_or_none(body, key, &said) || said.len > 2 * max || said.len % 2 != 0) {
        return false;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)said.len, (const char *)said.data);
    *ret_len = said.len / 2;
    return hex_decode(text, out, *ret_len) == 0;
}

static bool is_clean(struct blob text)
{
    return text.len <= NAME_MAX_BYTES && text_is_clean((const char *)text.data, text.len);
}

/* The request is what counts: the command only gives it an id. */
static int read_factor(struct fsm_ctx *x, struct new_factor *f)
{
    struct blob body = x->person.said, kind;
    if (!said_plain(body, "kind", &kind) || !factor_kind_read(kind, &f->kind) ||
        f->kind == FACTOR_RECOVERY) {
        return fsm_refuse(x, -ERR_INVALID, WHY(factor_kind_invalid),
                          "the MFA factor's kind must be passkey or password");
    }
    if (!said_plain_or_none(body, "name", &f->name) || !is_clean(f->name)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(factor_name_invalid, NAME_MAX_BYTES),
                          "a name must be at most %d bytes long, without escape sequences",
                          NAME_MAX_BYTES);
    }
    bool good = said_plain_or_none(body, "site", &f->site) &&
                read_hex(body, "public_key", f->key, sizeof f->key, &f->key_len) &&
                read_hex(body, "credential_id", f->credential, sizeof f->credential,
                         &f->credential_len) &&
                read_hex(body, "sealed", f->sealed, sizeof f->sealed, &f->sealed_len);
    const struct factor_key key = {
        .kind = f->kind, .public_key = blob_of(f->key, f->key_len), .site = f->site};
    bool passkey = f->kind == FACTOR_PASSKEY;
    good = good && factor_key_is_sound(&key) && passkey == (f->credential_len > 0) &&
           (f->sealed_len == 0 || (!passkey && f->sealed_len == sizeof f->sealed));
    return good ? 0
                : fsm_refuse(x, -ERR_INVALID, WHY(factor_key_invalid, factor_kind_name(f->kind)),
                             "invalid %s key: public_key is required, and a passkey also requires "
                             "credential_id and site (see docs/reference/openapi.yaml)",
                             factor_kind_name(f->kind));
}

static int check_room(struct fsm_ctx *x, const struct new_factor *f)
{
    char credential[2 * FACTOR_NAMES_MAX + 1];
    int64_t count = 0;
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM admin_factors WHERE credential_id = ?");
    hex_encode(f->credential, f->credential_len, credential);
    db_bind_text(st, credential);
    int rc = fsm_exists(st);
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_EXISTS, WHY(passkey_already_registered),
                                   "this passkey is already registered");
    }
    st = db_prepare(x->db, "SELECT count(*) FROM admin_factors WHERE user_id = ? AND"
                           " kind IN ('passkey', 'password')");
    db_bind_text(st, x->person.id);
    rc = fsm_one_int(st, &count);
    return rc < 0 ? rc
           : count >= FACTORS_MAX
               ? fsm_refuse(
                     x, -ERR_TOO_LARGE, WHY(factor_limit_reached, FACTORS_MAX),
                     "you have reached the limit of %d passkeys and passwords; remove one first",
                     FACTORS_MAX)
               : 0;
}

static int insert(struct fsm_ctx *x, const struct new_factor *f)
{
    char key[2 * FACTOR_KEY_MAX + 1], credential[2 * FACTOR_NAMES_MAX + 1],
        sealed[2 * TOTP_SEALED_BYTES + 1];
    hex_encode(f->key, f->key_len, key);
    hex_encode(f->credential, f->credential_len, credential);
    hex_encode(f->sealed, f->sealed_len, sealed);
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO admin_factors (id, cluster_id, user_id, kind, name, public_key,"
               " credential_id, site, sealed, last_step, created_at)"
               " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, 0, ?)");
    db_bind_text(st, f->id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, x->person.id);
    db_bind_text(st, factor_kind_name(f->kind));
    db_bind_textn(st, f->name.len == 0 ? "" : (const char *)f->name.data, f->name.len);
    db_bind_text(st, key);
    db_bind_opt(st, blob_str(credential));
    db_bind_opt(st, f->site);
    db_bind_opt(st, blob_str(sealed));
    db_bind_int(st, x->now_ms);
    int rc = db_run(st);
    if (rc != 0 || x->v->level < LEVEL_29) {
        return rc;
    }
    /* What it signs in reaches no further than the device that it was made on. */
    st = db_prepare(x->db, "UPDATE admin_factors SET organization_id = (SELECT organization_id FROM"
                           " admin_devices WHERE id = ?) WHERE id = ?");
    db_bind_text(st, x->person.device_id);
    db_bind_text(st, f->id);
    return db_run(st);
}

/* An organization's administrator can hold a limited device of a member, and must not displace the member's other factors.
 * `id_or_kind` selects the factors that the command removes. */
static int check_within_reach(struct fsm_ctx *x, const char *id_or_kind)
{
    if (x->v->level < LEVEL_30 || x->person.reach[0] == '\0') {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT 1 FROM admin_factors WHERE user_id = ? AND ? IN (id, kind)"
        " AND organization_id IS NOT ?",
        x->person.id);
    db_bind_text(st, id_or_kind);
    db_bind_text(st, x->person.reach);
    const int rc = fsm_exists(st);
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(
        x, -ERR_DENIED, WHY_NEW(factor_outside_organization),
        "this device is limited to organization %s and cannot remove or replace a factor "
        "without that limit: log in with the factor, and repeat the command there",
        x->person.reach);
}

static int drop_kind(struct fsm_ctx *x, enum factor_kind kind)
{
    const int rc = check_within_reach(x, factor_kind_name(kind));
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM admin_factors WHERE user_id = ? AND kind = ? ORDER BY id");
    db_bind_text(st, x->person.id);
    db_bind_text(st, factor_kind_name(kind));
    return fsm_each(x, st, "DELETE FROM admin_factors WHERE id = ?");
}

static int audit_factor(struct fsm_ctx *x, const char *event, const char *id)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "login", x->person.login);
    struct db_stmt *st = db_prepare(x->db, FACTOR);
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(&j, "kind", db_col_text(st, "kind"));
        fsm_json_text(&j, "name", db_col_text(st, "name"));
    }
    db_done(st);
    const struct fsm_audit a = {.event = event, .subject_type = "user", .subject_id = x->person.id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int warn_if_without_app(struct fsm_ctx *x, const struct new_factor *f)
{
    struct mfa_status mfa;
    const int rc = mfa_status_get(x->db, x->v->level, x->person.id, &mfa);
    if (rc == 0 && mfa.confirms && f->kind == FACTOR_PASSWORD && f->sealed_len == 0) {
        fsm_warn(x, "without an authenticator app, this password cannot confirm your grants with "
                    "--confirm; run `rap mfa add password` in a terminal");
    }
    return rc;
}

COMMAND(factor_add, FOR_THEMSELF, WIDENS, .about_people = true, .enrolls_factor = true,
        .needs_presence = true, .asked = {ASKED(factor_add, factor, add, FRESH(factor_id))});

int fsm_factor_add(struct fsm_ctx *x, const struct factor_add *b)
{
    struct new_factor f = {.kind = FACTOR_PASSKEY};
    int rc = need_person(x);
    rc = rc != 0 ? rc : fsm_guest_refuse(x, x->person.id, "add an MFA factor for");
    rc = rc != 0 ? rc : need_no_robot(x);
    rc = rc != 0 ? rc : read_factor(x, &f);
    /* A new password takes the place of the old one: what confirmed it was the old one, or another factor. */
    rc = rc != 0 || f.kind != FACTOR_PASSWORD ? rc : drop_kind(x, FACTOR_PASSWORD);
    rc = rc != 0 ? rc : check_room(x, &f);
    (void)fsm_id(&b->factor_id, f.id);
    rc = rc != 0 ? rc : insert(x, &f);
    rc = rc != 0 ? rc : audit_factor(x, "factor_added", f.id);
    if (rc == 0) {
        rc = warn_if_without_app(x, &f);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FACTOR, f.id);
}

/* The lock-out guard, checked after the removal. */
static int check_factor_remains(struct fsm_ctx *x)
{
    struct mfa_status mfa;
    int rc = mfa_status_get(x->db, x->v->level, x->person.id, &mfa);
    if (rc != 0 || !mfa.missing) {
        return rc;
    }
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(last_factor_required),
                      "%s requires MFA, and this is your last factor; add another factor first",
                      mfa_required_by(&mfa));
}

/* Without a factor, a user is no longer asked for step-up authentication. */
COMMAND(factor_remove, FOR_THEMSELF, WIDENS, TAKES_AWAY, .about_people = true,
        .needs_presence = true,
        .asked = {ASKED(factor_remove, factor, remove, AT(factor_id, factors))});

int fsm_factor_remove(struct fsm_ctx *x, const struct factor_remove *b)
{
    char id[UUID_TEXT_MAX];
    int rc = need_person(x);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM admin_factors WHERE id = ? AND user_id = ?");
    db_bind_text(st, fsm_id(&b->factor_id, id));
    db_bind_text(st, x->person.id);
    rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(factor_not_found, id),
                                   "you have no passkey or password %s", id);
    }
    rc = check_within_reach(x, id);
    rc = rc != 0 ? rc : fsm_doc_put(x, FACTOR, id);
    rc = rc != 0 ? rc : audit_factor(x, "factor_removed", id);
    if (rc == 0) {
        st = db_prepare(x->db, "DELETE FROM admin_factors WHERE id = ?");
        db_bind_text(st, id);
        rc = db_run(st);
    }
    return rc != 0 ? rc : check_factor_remains(x);
}

static int delete_factor(struct fsm_ctx *x, const char *id, const char *reason)
{
    char user_id[UUID_TEXT_MAX] = "";
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT f.user_id, u.login, f.kind, f.name FROM admin_factors f"
                                    " LEFT JOIN admin_users u ON u.id = f.user_id WHERE f.id = ?",
                                    id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(user_id, sizeof user_id, "%s", db_col_text(st, "user_id"));
        fsm_json_text(&j, "login", db_col_text(st, "login"));
        fsm_json_text(&j, "kind", db_col_text(st, "kind"));
        fsm_json_text(&j, "name", db_col_text(st, "name"));
        fsm_json_text(&j, "reason", reason);
    }
    db_done(st);
    if (rc == 1) {
        const struct fsm_audit a = {
            .event = "factor_removed", .subject_type = "user", .subject_id = user_id};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    }
    fsm_json_fini(&j);
    return rc != 0 ? rc : db_run(fsm_select(x->db, "DELETE FROM admin_factors WHERE id = ?", id));
}

int fsm_factors_delete(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = delete_factor(x, all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

static int insert_code(struct fsm_ctx *x, size_t at, struct blob hex)
{
    char text[2 * PKI_KEY_BYTES + 1], name[16];
    uint8_t hash[PKI_HASH_BYTES];
    struct new_factor f = {.kind = FACTOR_RECOVERY, .key_len = PKI_KEY_BYTES};
    const struct factor_key key = {.kind = f.kind, .public_key = blob_of(f.key, f.key_len)};
    (void)snprintf(text, sizeof text, "%.*s", (int)hex.len, (const char *)hex.data);
    if (hex.len != sizeof text - 1 || hex_decode(text, f.key, PKI_KEY_BYTES) != 0 ||
        !factor_key_is_sound(&key)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(recovery_code_key_invalid, at + 1),
                          "public_keys: item %zu is not a valid recovery code key", at + 1);
    }
    pki_sha256(key.public_key, hash);
    struct uuid id = uuid_make(x->now_ms, hash);
    uuid_format(&id, f.id);
    (void)snprintf(name, sizeof name, "code %zu", at + 1);
    f.name = blob_str(name);
    return insert(x, &f);
}

COMMAND(factor_codes, FOR_THEMSELF, WIDENS, .about_people = true, .needs_presence = true,
        .asked = {ASKED(factor_codes, factor, codes, IS(count, RECOVERY_CODES))});

int fsm_factor_codes(struct fsm_ctx *x, const struct factor_codes *b)
{
    struct blob hex = blob_of(NULL, 0);
    size_t count = 0;
    int more = 1;
    int rc = need_person(x);
    rc = rc != 0 ? rc : fsm_guest_refuse(x, x->person.id, "add an MFA factor for");
    rc = rc != 0 ? rc : need_no_robot(x);
    rc = rc != 0 ? rc : drop_kind(x, FACTOR_RECOVERY);
    while (rc == 0 && count <= RECOVERY_CODES &&
           (more = said_item(x->person.said, "public_keys", count, &hex)) == 1) {
        rc = insert_code(x, count, hex);
        count++;
    }
    if (rc == 0 && (more != 0 || count != RECOVERY_CODES || b->count != RECOVERY_CODES)) {
        rc = fsm_refuse(x, -ERR_INVALID, WHY(recovery_code_count_invalid, RECOVERY_CODES),
                        "public_keys must be a list of %d keys", RECOVERY_CODES);
    }
    rc = rc != 0 ? rc
                 : fsm_audit_simple(x, "recovery_codes_made", "user", x->person.id, "login",
                                    blob_str(x->person.login));
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "count", RECOVERY_CODES);
    mp_doc_end(&x->doc, &d);
    return rc;
}

/* --- what is told of them --- */

static int query_by(struct db *db, const char *sql, const struct query_args *args,
                    struct mp_writer *w, struct errmsg *em)
{
    struct query_page p = {.cursor_column = "id"};
    if (args->id != NULL) {
        return query_one(db, &rows_factors.find, FSM_SQL_FACTOR " WHERE id = ?", args->id, w, em);
    }
    int rc = query_page_limit(args, &p.limit, em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = query_begin_page(db, sql, args, p.limit);
    db_bind_text(st, args->subject_id == NULL ? "" : args->subject_id);
    return query_put_page(&p, st, w, em);
}

/* Whom a provider vouches for confirms by it, as long as they have nothing of their own. */
static int query_factors(struct db *db, const struct query_args *args, struct mp_writer *w,
                         struct errmsg *em)
{
    return query_by(db,
                    "SELECT * FROM (" FSM_SQL_FACTOR " WHERE user_id = ?3 UNION ALL SELECT i.id,"
                    " 'provider', i.name, NULL, NULL, 0, i.created_at FROM idp_people p JOIN idps i"
                    " ON i.id = p.idp_id WHERE p.user_id = ?3 AND NOT EXISTS (SELECT 1 FROM"
                    " admin_factors WHERE user_id = ?3 AND kind IN ('passkey', 'password')))"
                    " WHERE id > ?1 ORDER BY id LIMIT ?2",
                    args, w, em);
}

ROWS(factors,
     .find = {.noun = "passkey or password",
              .reason = "factor_not_found",
              .list = "rap mfa list",
              QUERY_IDS("admin_factors", "id")},
     .said = {.by_part = PART_OF("admin_factors", "id")}, .query = {{.run = query_factors}});
