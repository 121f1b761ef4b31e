/* Providers of a company's own sign-in. What they sign with follows from what more than half of the authorities saw and signed, so
 * no authority alone can make a provider's key up. */
#include "authority/nouns/identity/oidc/idp.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/identity/team.h"
#include "authority/state/command.h"
#include "authority/nouns/identity/mfa.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/oidc/robot_rule.h"
#include "authority/nouns/identity/oidc/settings.h"
#include "authority/nouns/identity/scim/status.h"
#include "authority/state/query_list.h"
#include "pki/id_token.h"
#include "wire/messages/platform.h"

/* clang-format off */
#define IDP_SELECT(login_url, more)                                                                \
    "SELECT i.id, i.cluster_id, i.name, i.issuer, i.client_id, (" login_url ") AS"                 \
    " sign_in_url, (SELECT json_group_array(name) FROM (SELECT name FROM teams WHERE idp_id ="     \
    " i.id ORDER BY name)) AS group_names, (SELECT count(*) FROM idp_people WHERE idp_id = i.id"   \
    " AND user_id <> '') AS people_count, (SELECT json_group_array(login) FROM (SELECT login FROM" \
    " idp_people WHERE idp_id = i.id AND user_id = '' ORDER BY login)) AS removed_names,"          \
    " i.ca IS NOT NULL AS own_ca, i.local_allowed, i.created_by_user_id, i.created_at" more        \
    " FROM idps i"
#define FSM_SQL_IDP_29 IDP_SELECT(IDP_AGREED("i.id", "''"), "")
#define FSM_SQL_IDP                                                                                \
    IDP_SELECT(IDP_LOGIN_URL, ", " IDP_TYPE " AS type, i.scopes, " IDP_GROUPS_CLAIM                \
               " AS groups_claim, i.username_claim, i.auth_params")
/* clang-format on */

#define SETTINGS_ASKED                                                                    \
    TEXT(type, "type", .since = LEVEL_30), TEXT(scopes, "scopes", .since = LEVEL_30),     \
        TEXT(groups_claim, "groups_claim", .since = LEVEL_30),                            \
        TEXT(username_claim, "username_claim", .since = LEVEL_30),                        \
        TEXT(auth_params, "auth_params", .since = LEVEL_30)

static int put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x,
                       x->v->level >= LEVEL_30 ? FSM_SQL_IDP " WHERE i.id = ?"
                                               : FSM_SQL_IDP_29 " WHERE i.id = ?",
                       id);
}

bool idp_is_url(struct blob url)
{
    static const char tls[] = "https://";
    bool good = url.len >= sizeof tls && memcmp(url.data, tls, sizeof tls - 1) == 0;
    good = good || text_is_url_here((const char *)url.data, url.len);
    for (size_t i = 0; i < url.len; i++) {
        good = good && url.data[i] > ' ' && url.data[i] < 0x7f &&
               strchr("\"<>\\^`{|}#", (char)url.data[i]) == NULL;
    }
    return good;
}

static int audit_creation(struct fsm_ctx *x, const char *id, const struct idp_create *b)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "issuer", b->issuer);
    idp_settings_audit(&IDP_SETTINGS_OF(b), &j);
    const struct fsm_audit a = {.event = "idp_created", .subject_type = "idp", .subject_id = id};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_idp_refuse_platform(struct fsm_ctx *x, const char *idp_id)
{
    char name[NAME_MAX_BYTES + 1];
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT name FROM idps i WHERE id = ? AND " IDP_IS_PLATFORM, idp_id),
        name, sizeof name);
    return rc != 1 ? rc
                   : fsm_refuse(x, -ERR_INVALID, WHY_NEW(idp_is_platform),
                                "provider %s identifies CI jobs or hosts, so it has no users, "
                                "groups or login settings",
                                name);
}

static int judge_provider(struct prepare *p, const void *body)
{
    const struct idp_create *b = body;
    const bool is_platform = platform_of(b->type) != NULL;
    if (b->issuer.len == 0) {
        return errmsg_set(p->em, -ERR_INVALID, "issuer is required");
    }
    return is_platform || prepare_text(p, "client_id").len > 0
               ? 0
               : errmsg_set(p->em, -ERR_INVALID, "client_id is required");
}

/* The command must have a client id, so this word stands for none. */
#define NO_CLIENT "none"

/* Providers for users and for platforms have separate limits. */
static int check_room(struct fsm_ctx *x, bool is_platform)
{
    const int limit = is_platform ? IDP_PLATFORMS_MAX : IDPS_MAX;
    int64_t count = 0;
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT count(*) FROM idps i WHERE " IDP_IS_PLATFORM " = ?");
    db_bind_int(st, is_platform);
    const int rc = fsm_one_int(st, &count);
    if (rc >= 0 && count >= limit) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(idp_limit_reached, limit),
                          "the limit of %d providers is reached; delete one first", limit);
    }
    return rc < 0 ? rc : 0;
}

static int apply_platform_type(struct fsm_ctx *x, const char *id, const struct idp_create *b)
{
    struct idp_settings_change settings = IDP_SETTINGS_OF(b);
    settings.type = blob_of(NULL, 0);
    if (!blob_equal(b->client_id, blob_str(NO_CLIENT)) ||
        !idp_settings_change_is_empty(&settings)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(platform_settings_invalid),
                          "a provider for CI jobs or hosts takes no client id, scopes, claim names "
                          "or parameters");
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE idps SET client_id = '', type = ?2 WHERE id = ?1", id);
    db_bind_opt(st, b->type);
    return db_run(st);
}

COMMAND(idp_create, IN_CLUSTER, WIDENS, .about_people = true, .judge = judge_provider,
        .asked = {ASKED(idp_create, idp, create, FRESH(idp_id), TEXT(name, "name"),
                        TEXT(issuer, "issuer"), TEXT(client_id, "client_id", .word = NO_CLIENT),
                        TEXT(ca, "ca"), FLAG(local_allowed, "local_allowed"), SETTINGS_ASKED)});

int fsm_idp_create(struct fsm_ctx *x, const struct idp_create *b)
{
    const bool is_platform = x->v->level >= LEVEL_31 && platform_of(b->type) != NULL;
    char id[UUID_TEXT_MAX];
    if (!text_is_name((const char *)b->name.data, b->name.len)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(idp_name_invalid),
                          "an identity provider name must be 1 to 63 characters of a-z, 0-9 and -, "
                          "with no - at either end");
    }
    if (!idp_is_url(b->issuer) || memchr(b->issuer.data, '?', b->issuer.len) != NULL) {
        return fsm_refuse(x, -ERR_INVALID, WHY(idp_issuer_invalid),
                          "the issuer must be a URL such as https://login.corp.example");
    }
    if (!b->local_allowed && text_is_url_here((const char *)b->issuer.data, b->issuer.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(idp_issuer_is_local),
            "the issuer is on the authority's own host; use --allow-local on to allow this");
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM idps WHERE name = ?");
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(
            x, -ERR_NAME_TAKEN, WHY(idp_name_taken, (int)b->name.len, (const char *)b->name.data),
            "identity provider %.*s already exists", (int)b->name.len, (const char *)b->name.data);
    }
    rc = rc < 0 ? rc : check_room(x, is_platform);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db,
                    "INSERT INTO idps (id, cluster_id, name, issuer, client_id, ca, local_allowed,"
                    " created_by_user_id, created_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)");
    db_bind_text(st, fsm_id(&b->idp_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    db_bind_textn(st, (const char *)b->issuer.data, b->issuer.len);
    db_bind_textn(st, (const char *)b->client_id.data, b->client_id.len);
    db_bind_opt(st, b->ca);
    db_bind_int(st, b->local_allowed);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    struct idp_create typed = *b;
    if (rc == 0 && is_platform) {
        rc = apply_platform_type(x, id, b);
    } else if (rc == 0 && x->v->level >= LEVEL_30) {
        typed.type = fsm_idp_type_select(x, b);
        rc = fsm_idp_settings_apply(x, id, &IDP_SETTINGS_OF(&typed));
        rc = rc != 0 ? rc : fsm_accounts_adopt(x, id);
    }
    rc = rc != 0 ? rc : audit_creation(x, id, &typed);
    return rc != 0 ? rc : put(x, id);
}

static int audit_change(struct fsm_ctx *x, const char *id, const struct idp_set *b)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    if (b->client_id.len > 0) {
        fsm_json_str(&j, "client_id", b->client_id);
    }
    if (b->ca.len > 0) {
        fsm_json_text(&j, "ca", blob_equal(b->ca, blob_str("none")) ? "removed" : "replaced");
    }
    if (b->local_allowed != SWITCH_KEEP) {
        fsm_json_int(&j, "local_allowed", b->local_allowed == SWITCH_ON);
    }
    idp_settings_audit(&IDP_SETTINGS_OF(b), &j);
    const struct fsm_audit a = {.event = "idp_changed", .subject_type = "idp", .subject_id = id};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int check_new_type(struct fsm_ctx *x, const char *id, const char *issuer, struct blob type)
{
    char name[NAME_MAX_BYTES + 1];
    const int rc = fsm_one_text(fsm_select(x->db, "SELECT name FROM idps WHERE id = ?", id), name,
                                sizeof name);
    if (rc == 1) {
        fsm_idp_type_check(x, blob_str(name), blob_str(issuer), type);
    }
    return rc < 0 ? rc : 0;
}

COMMAND(idp_set, IN_CLUSTER, WIDENS, .about_people = true,
        .asked = {ASKED(idp_set, idp, set, AT(idp_id, idps), TEXT(client_id, "client_id"),
                        TEXT(ca, "ca"), SWITCH(local_allowed, "local_allowed"), SETTINGS_ASKED)});

int fsm_idp_set(struct fsm_ctx *x, const struct idp_set *b)
{
    char id[UUID_TEXT_MAX], issuer[IDP_URL_MAX + 1];
    int rc = fsm_one_text(
        fsm_select(x->db, "SELECT issuer FROM idps WHERE id = ?", fsm_id(&b->idp_id, id)), issuer,
        sizeof issuer);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(idp_not_found, id),
                                   "there is no identity provider %s: see `rap sso list`", id);
    }
    if (b->local_allowed > SWITCH_ON ||
        (b->client_id.len == 0 && b->ca.len == 0 && b->local_allowed == SWITCH_KEEP &&
         idp_settings_change_is_empty(&IDP_SETTINGS_OF(b)))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(idp_change_missing),
                          "no change was specified; run `rap sso set --help` for the options");
    }
    if (b->local_allowed == SWITCH_OFF && text_is_url_here(issuer, strlen(issuer))) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_NEW(idp_needs_local_access),
            "the issuer %s is on the authority's own host, so --allow-local must stay on", issuer);
    }
    const bool changes_login = b->client_id.len > 0 ||
                               !idp_settings_change_is_empty(&IDP_SETTINGS_OF(b));
    rc = changes_login ? fsm_idp_refuse_platform(x, id) : 0;
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE idps SET client_id = coalesce(?2, client_id), ca = "
                                    "nullif(coalesce(?3, ca), 'none'),"
                                    " local_allowed = iif(?4, ?5, local_allowed) WHERE id = ?1",
                                    id);
    db_bind_opt(st, b->client_id);
    db_bind_opt(st, b->ca);
    db_bind_int(st, b->local_allowed != SWITCH_KEEP);
    db_bind_int(st, b->local_allowed == SWITCH_ON);
    rc = db_run(st);
    rc = rc != 0 || !changes_login ? rc : fsm_idp_settings_apply(x, id, &IDP_SETTINGS_OF(b));
    rc = rc != 0 || b->type.len == 0 ? rc : check_new_type(x, id, issuer, b->type);
    rc = rc != 0 ? rc : audit_change(x, id, b);
    return rc != 0 ? rc : put(x, id);
}

/* Users whose only factor is the provider would no longer be asked for step-up authentication. */
COMMAND(idp_delete, IN_CLUSTER, WIDENS, TAKES_AWAY, .about_people = true,
        .asked = {ASKED(idp_delete, idp, delete, AT(idp_id, idps))});

int fsm_idp_delete(struct fsm_ctx *x, const struct idp_delete *b)
{
    /* Its people stay in idp_people: they may have chosen what they are called, and are nobody on hosts by that (OWN_SSH_LOGIN). */
    static const char *const sql[] = {"DELETE FROM idp_sightings WHERE idp_id = ?",
                                      "DELETE FROM idps WHERE id = ?"};
    char id[UUID_TEXT_MAX], issuer[IDP_URL_MAX + 1] = "";
    struct db_stmt *st = db_prepare(x->db, "SELECT issuer FROM idps WHERE id = ?");
    db_bind_text(st, fsm_id(&b->idp_id, id));
    int rc = db_step(st);
    (void)snprintf(issuer, sizeof issuer, "%s", rc == 1 ? db_col_text(st, "issuer") : "");
    db_done(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(idp_not_found, id),
                                   "there is no identity provider %s: see `rap sso list`", id);
    }
    rc = put(x, id);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = fsm_mfa_guarded_delete(x, OBJECT_IDP, id, "idp_deleted");
        return rc != 0 ? rc
                       : fsm_audit_simple(x, "idp_deleted", "idp", id, "issuer", blob_str(issuer));
    }
    st = db_prepare(x->db, "SELECT id FROM admin_devices WHERE idp_id = ? AND expires_at > ? ORDER"
                           " BY id");
    db_bind_text(st, id);
    db_bind_int(st, x->now_ms);
    int ended = fsm_devices_end(x, st, "idp_deleted");
    rc = rc != 0 ? rc : ended;
    rc = rc != 0 ? rc : fsm_teams_forget_idp(x, id);
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(sql); i++) {
        st = db_prepare(x->db, sql[i]);
        db_bind_text(st, id);
        rc = db_run(st);
    }
    return rc != 0 ? rc : fsm_audit_simple(x, "idp_deleted", "idp", id, "issuer", blob_str(issuer));
}

/* --- what authorities saw --- */

void idp_seen_said(const char *cluster_id, const struct idp_seen *b, struct buf *out)
{
    struct idp_seen unsigned_ = *b;
    unsigned_.signature = blob_of(NULL, 0);
    buf_addf(out, "%s\n", cluster_id);
    msg_encode(&idp_seen_desc, &unsigned_, out);
}

/* By the key that the state has of it. */
static int check_seen(struct fsm_ctx *x, const struct idp_seen *b, const char *node)
{
    uint8_t key[PKI_KEY_BYTES] = {0};
    struct buf said;
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT i.public_key FROM node_identities i JOIN cluster_authorities a ON a.node_id ="
        " i.node_id AND a.status <> 'removed' WHERE i.node_id = ? AND i.identity_status = "
        "'active'");
    db_bind_text(st, node);
    int rc = db_step(st);
    const struct blob own = rc == 1 ? db_col_blob(st, "public_key") : blob_of(NULL, 0);
    const bool known = own.len == sizeof key;
    if (known) {
        memcpy(key, own.data, sizeof key);
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    buf_init(&said, CMD_BODY_MAX);
    idp_seen_said(x->cluster_id, b, &said);
    bool good = known && said.err == 0 &&
                pki_verify(key, IDP_SEEN_DOMAIN, buf_blob(&said), b->signature) == 0;
    buf_fini(&said);
    return good ? 0
                : fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY(idp_observation_signature_invalid),
                             "the identity provider's metadata is not signed by an authority");
}

/* Of one authority, or of a person (""), instead of what it said before. */
struct sighting {
    char idp[UUID_TEXT_MAX], node[UUID_TEXT_MAX];
    int64_t at_ms;
};

static int insert_seen(struct fsm_ctx *x, const struct sighting *s, struct blob kid,
                       const char *value)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO idp_sightings (idp_id, node_id, kid, value, cluster_id, seen_at) VALUES"
               " (?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING");
    db_bind_text(st, s->idp);
    db_bind_text(st, s->node);
    db_bind_textn(st, kid.len == 0 ? "" : (const char *)kid.data, kid.len);
    db_bind_text(st, value);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, s->at_ms);
    return db_run(st);
}

static int forget_seen(struct fsm_ctx *x, const char *idp, const char *node)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "DELETE FROM idp_sightings WHERE idp_id = ? AND node_id = ?");
    db_bind_text(st, idp);
    db_bind_text(st, node);
    return db_run(st);
}

static int begin_seen(struct fsm_ctx *x, const struct sighting *s, struct blob address)
{
    char text[IDP_URL_MAX + 1];
    if (!idp_is_url(address)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(idp_login_url_invalid), "invalid SSO login URL");
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)address.len, (const char *)address.data);
    int rc = forget_seen(x, s->idp, s->node);
    return rc != 0 ? rc : insert_seen(x, s, blob_of(NULL, 0), text);
}

/* A person's word counts until a majority sees for itself. */
static int end_word(struct fsm_ctx *x, const char *idp)
{
    const int rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 WHERE " IDP_CONFIRMATION_IS_OBSOLETE("?1"), idp));
    return rc == 1 ? forget_seen(x, idp, "") : rc;
}

COMMAND_OF_NOBODY(idp_seen);

int fsm_idp_seen(struct fsm_ctx *x, const struct idp_seen *b)
{
    char idp[UUID_TEXT_MAX], node[UUID_TEXT_MAX], hex[2 * IDP_KEY_DER_MAX + 1];
    struct sighting s = {.at_ms = b->seen_at_ms};
    int64_t before = 0;
    struct mp_reader r;
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM idps WHERE id = ?");
    db_bind_text(st, fsm_id(&b->idp_id, idp));
    int rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY_VARIANT(idp_not_found, 2, idp),
                                   "there is no identity provider %s", idp);
    }
    rc = check_seen(x, b, fsm_id(&b->node_id, node));
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db,
                    "SELECT coalesce(max(seen_at), 0) FROM idp_sightings WHERE idp_id = ? AND"
                    " node_id = ?");
    db_bind_text(st, idp);
    db_bind_text(st, node);
    rc = fsm_one_int(st, &before);
    if (rc < 0) {
        return rc;
    }
    /* Nobody says again what was so once. */
    const int64_t off = b->seen_at_ms - x->now_ms;
    if (b->seen_at_ms <= before || off > ASK_AGE_MAX_MS || off < -ASK_AGE_MAX_MS) {
        return fsm_refuse(x, -ERR_EXPIRED, WHY(idp_observation_expired),
                          "the identity provider's keys were fetched too long ago to be recorded");
    }
    (void)fsm_id(&b->idp_id, s.idp);
    (void)fsm_id(&b->node_id, s.node);
    rc = begin_seen(x, &s, b->address);
    mp_reader_init(&r, b->keys.raw);
    for (uint32_t i = 0; rc == 0 && i < b->keys.count; i++) {
        struct idp_key k;
        if (msg_decode(&idp_key_desc, MSG_STRICT, mp_get_bin(&r, CMD_BODY_MAX), &k) != 0 ||
            !id_token_key_is_sound(k.public_key, x->v->level)) {
            return fsm_refuse(x, -ERR_INVALID, WHY(idp_key_invalid),
                              "invalid provider signing key");
        }
        rc = insert_seen(x, &s, k.kid, fsm_hex(k.public_key, hex));
    }
    rc = rc != 0 ? rc : end_word(x, idp);
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_end(&x->doc, &d);
    return rc;
}

COMMAND(idp_confirm, IN_CLUSTER, WIDENS,
        .asked = {ASKED(idp_confirm, idp, keys_confirm, AT(idp_id, idps),
                        TEXT(address, "sign_in_url"), LIST(keys, "keys"))});

/* "KID HEX" */
static int confirm_key(struct fsm_ctx *x, const struct sighting *s, struct blob text)
{
    char hex[2 * IDP_KEY_DER_MAX + 1] = "";
    uint8_t der[IDP_KEY_DER_MAX];
    const uint8_t *blank = text.len == 0 ? NULL : memchr(text.data, ' ', text.len);
    const size_t kid = blank == NULL ? 0 : (size_t)(blank - text.data);
    if (kid > 0 && text.len - kid <= sizeof hex) {
        (void)snprintf(hex, sizeof hex, "%.*s", (int)(text.len - kid - 1),
                       (const char *)text.data + kid + 1);
    }
    const size_t len = strlen(hex) / 2;
    if (kid > IDP_KID_MAX || len == 0 || hex_decode(hex, der, len) != 0 ||
        !id_token_key_is_sound(blob_of(der, len), x->v->level)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(idp_key_invalid), "invalid provider signing key");
    }
    return insert_seen(x, s, blob_of(text.data, kid), fsm_hex(blob_of(der, len), hex));
}

int fsm_idp_confirm(struct fsm_ctx *x, const struct idp_confirm *b)
{
    struct sighting s = {.at_ms = x->now_ms};
    struct mp_reader r;
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM idps WHERE id = ?");
    db_bind_text(st, fsm_id(&b->idp_id, s.idp));
    int rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY_VARIANT(idp_not_found, 2, s.idp),
                                   "there is no identity provider %s", s.idp);
    }
    rc = fsm_job_refuse_credential(x);
    /* Without its report, each authority fetches the keys again soon, and reports them even if they have not changed. */
    rc = rc != 0 || x->v->level < LEVEL_31
             ? rc
             : db_run(fsm_select(x->db, "DELETE FROM idp_sightings WHERE idp_id = ?", s.idp));
    rc = rc != 0 ? rc : begin_seen(x, &s, b->address);
    mp_reader_init(&r, b->keys.raw);
    for (uint32_t i = 0; rc == 0 && i < b->keys.count; i++) {
        rc = confirm_key(x, &s, mp_get_str(&r, CMD_BODY_MAX));
    }
    rc = rc != 0
             ? rc
             : fsm_audit_simple(x, "idp_keys_confirmed", "idp", s.idp, "sign_in_url", b->address);
    return rc != 0 ? rc : put(x, s.idp);
}

/* --- removed users --- */

int fsm_idps_forget_user(struct fsm_ctx *x, const char *user_id, const char *login)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE idp_people SET user_id = '', login = ?1 WHERE user_id = ?2");
    db_bind_text(st, login);
    db_bind_text(st, user_id);
    return db_run(st);
}

COMMAND(user_readmit, IN_CLUSTER, WIDENS, .about_people = true,
        .asked = {ASKED(user_readmit, user, readmit, TEXT(login, "login"))});

int fsm_user_readmit(struct fsm_ctx *x, const struct user_readmit *b)
{
    char login[NAME_MAX_BYTES + 1];
    struct mp_doc d;
    text_lower_copy(login, b->login);
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM idp_people WHERE user_id = '' AND login = ?");
    db_bind_text(st, login);
    int rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(removed_user_not_found, login),
                                   "no removed SSO user is named %s; run `rap sso list NAME` to "
                                   "list the removed users",
                                   login);
    }
    st = db_prepare(x->db, "DELETE FROM idp_people WHERE user_id = '' AND login = ?");
    db_bind_text(st, login);
    rc = db_run(st);
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "login", login);
    mp_doc_end(&x->doc, &d);
    return rc != 0 ? rc
                   : fsm_audit_simple(x, "user_readmitted", "user", "", "login", blob_str(login));
}

/* --- what is told of them --- */

#define IDP_WITH_SCIM(columns) "SELECT i.*, " columns " FROM (" FSM_SQL_IDP ") i" SCIM_JOIN

ROWS(idps,
     .find = {.noun = "identity provider",
              .reason = "idp_not_found",
              .list = "rap sso list",
              QUERY_IDS("idps", "id"),
              .by_name = "SELECT id FROM idps WHERE name = ?",
              .names = "SELECT name FROM idps"},
     .said = {.by_name = "SELECT id FROM idps WHERE name = ?1", .by_part = PART_OF("idps", "id")},
     .list = &query_named_list,
     .query = {
         {.one = IDP_WITH_SCIM(SCIM_STATUS ", " SCIM_UNMATCHED ", " SCIM_OUTSIDE) " WHERE i.id = ?",
          .all = IDP_WITH_SCIM(SCIM_STATUS)}});

#define KEYS_SEEN                                                                                \
    "SELECT s.kid, s.value AS public_key, json_group_array(coalesce(n.name,"  \
    " 'a user')) AS node_names, min(s.seen_at) AS" \
    " seen_at, CASE WHEN s.value = (" IDP_AGREED("?3", "s.kid") ") THEN 'active' ELSE 'pending' END" \
    " AS state FROM idp_sightings s LEFT JOIN nodes n ON n.id = s.node_id WHERE s.idp_id = ?3 AND s.kid"  \
    " <> '' AND s.kid >= ?1 GROUP BY s.kid, s.value ORDER BY s.kid, s.value LIMIT ?2"

static int query_keys(struct db *db, const struct query_args *args, struct mp_writer *w,
                      struct errmsg *em)
{
    char idp[QUERY_FOUND_MAX];
    struct query_page p = {.cursor_column = "kid", .limit = PAGE_MAX};
    int rc = query_find(db, &rows_idps.find, args->id == NULL ? "" : args->id, idp, em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = query_begin_page(db, KEYS_SEEN, args, p.limit);
    db_bind_text(st, idp);
    return query_put_page(&p, st, w, em);
}

ROWS(idp_keys, .query = {{.run = query_keys}});
