/* Providers of a company's own sign-in. What they sign with follows from what more than half of the authorities saw and signed, so
 * no authority alone can make a provider's key up. */
#include "authority/nouns/identity/oidc/idp.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/identity/team.h"
#include "authority/state/command.h"
#include "authority/nouns/identity/mfa.h"
#include "authority/nouns/identity/oidc/account.h"
#include "pki/id_token.h"
#include "pki/passkey.h"

#define FSM_SQL_IDP                                                                                \
    "SELECT i.id, i.cluster_id, i.name, i.issuer, i.client_id, (" IDP_AGREED("i.id", "''") ") AS"  \
    " sign_in_url, (SELECT json_group_array(name) FROM (SELECT name FROM teams WHERE idp_id ="     \
    " i.id ORDER BY name)) AS group_names, (SELECT count(*) FROM idp_people WHERE idp_id = i.id"   \
    " AND user_id <> '') AS people_count, (SELECT json_group_array(login) FROM (SELECT login FROM" \
    " idp_people WHERE idp_id = i.id AND user_id = '' ORDER BY login)) AS removed_names,"          \
    " i.ca IS NOT NULL AS own_ca, i.local_allowed, i.created_by_user_id, i.created_at FROM idps i"

static int put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x, FSM_SQL_IDP " WHERE i.id = ?", id);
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

COMMAND(idp_create, IN_CLUSTER, WIDENS, .about_people = true,
        .asked = {ASKED(idp_create, idp, create, FRESH(idp_id), TEXT(name, "name"),
                        TEXT(issuer, "issuer"), TEXT(client_id, "client_id"), TEXT(ca, "ca"),
                        FLAG(local_allowed, "local_allowed"))});

int fsm_idp_create(struct fsm_ctx *x, const struct idp_create *b)
{
    char id[UUID_TEXT_MAX];
    int64_t count = 0;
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
    rc = rc < 0 ? rc : fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM idps"), &count);
    if (rc < 0) {
        return rc;
    }
    if (count >= IDPS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(idp_limit_reached, IDPS_MAX),
                          "the limit of %d providers is reached; delete one first", IDPS_MAX);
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
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = fsm_accounts_adopt(x, id);
    }
    rc = rc != 0 ? rc : fsm_audit_simple(x, "idp_created", "idp", id, "issuer", b->issuer);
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
    const struct fsm_audit a = {.event = "idp_changed", .subject_type = "idp", .subject_id = id};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

COMMAND(idp_set, IN_CLUSTER, WIDENS, .about_people = true,
        .asked = {ASKED(idp_set, idp, set, AT(idp_id, idps), TEXT(client_id, "client_id"),
                        TEXT(ca, "ca"), SWITCH(local_allowed, "local_allowed"))});

int fsm_idp_set(struct fsm_ctx *x, const struct idp_set *b)
{
    char id[UUID_TEXT_MAX], issuer[IDP_URL_MAX + 1];
    int rc = fsm_one_text(
        fsm_select(x->db, "SELECT issuer FROM idps WHERE id = ?", fsm_id(&b->idp_id, id)), issuer,
        sizeof issuer);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(idp_not_found, id),
                                   "there is no identity provider %s: see `rap idp list`", id);
    }
    if (b->local_allowed > SWITCH_ON ||
        (b->client_id.len == 0 && b->ca.len == 0 && b->local_allowed == SWITCH_KEEP)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(idp_change_missing),
                          "no change was specified; use --client-id, --ca or --allow-local on|off");
    }
    if (b->local_allowed == SWITCH_OFF && text_is_url_here(issuer, strlen(issuer))) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_NEW(idp_needs_local_access),
            "the issuer %s is on the authority's own host, so --allow-local must stay on", issuer);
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
                                   "there is no identity provider %s: see `rap idp list`", id);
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
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM (SELECT count(*) AS seen FROM idp_sightings z JOIN"
               " cluster_authorities a ON a.node_id = z.node_id AND a.status = 'voter' WHERE"
               " z.idp_id = ? AND z.kid = '') WHERE seen * 2 > (SELECT count(*) FROM"
               " cluster_authorities WHERE status = 'voter')");
    db_bind_text(st, idp);
    int rc = fsm_exists(st);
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
            !passkey_key_is_sound(k.public_key)) {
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
        !passkey_key_is_sound(blob_of(der, len))) {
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
    rc = begin_seen(x, &s, b->address);
    mp_reader_init(&r, b->keys.raw);
    for (uint32_t i = 0; rc == 0 && i < b->keys.count; i++) {
        rc = confirm_key(x, &s, mp_get_str(&r, CMD_BODY_MAX));
    }
    rc = rc != 0
             ? rc
             : fsm_audit_simple(x, "idp_keys_confirmed", "idp", s.idp, "sign_in_url", b->address);
    return rc != 0 ? rc : put(x, s.idp);
}

/* --- whom it vouches for --- */

struct idp_row {
    char issuer[IDP_URL_MAX + 1], client_id[IDP_CLIENT_MAX + 1];
};

#define IDP_ROW "i.id AS idp_id, i.name, i.issuer, i.client_id"

static int read_idp(struct db_stmt *st, struct idp_row *ret, struct vouched *v)
{
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(v->idp_id, sizeof v->idp_id, "%s", db_col_text(st, "idp_id"));
        (void)snprintf(v->idp, sizeof v->idp, "%s", db_col_text(st, "name"));
        (void)snprintf(ret->issuer, sizeof ret->issuer, "%s", db_col_text(st, "issuer"));
        (void)snprintf(ret->client_id, sizeof ret->client_id, "%s", db_col_text(st, "client_id"));
    }
    return rc;
}

static int find_idp(struct db *db, const struct person_proof *p, struct idp_row *ret,
                    struct vouched *v, struct errmsg *em)
{
    struct blob name;
    if (!said_plain(p->body, "idp", &name) || name.len > NAME_MAX_BYTES) {
        return errmsg_set_old(em, -ERR_INVALID, OLD_TEXT(idp_find_idp_1), "no provider specified");
    }
    struct db_stmt *st = db_prepare(db, "SELECT " IDP_ROW " FROM idps i WHERE i.name = ?");
    db_bind_textn(st, name.len == 0 ? "" : (const char *)name.data, name.len);
    int rc = read_idp(st, ret, v);
    db_done(st);
    return rc == 1  ? 0
           : rc < 0 ? errmsg_set_old(em, rc, OLD_TEXT(idp_find_idp_2, old_err_text(rc)), "%s",
                                     err_text(rc))
                    : errmsg_set_old(em, -ERR_NOT_FOUND,
                                     OLD_TEXT(idp_find_idp_3, (int)name.len,
                                              name.len == 0 ? "" : (const char *)name.data),
                                     "identity provider %.*s does not exist", (int)name.len,
                                     name.len == 0 ? "" : (const char *)name.data);
}

/* The one that vouched for this device before. */
static int find_device(struct db *db, const struct person_proof *p, struct idp_row *ret,
                       struct vouched *v, struct errmsg *em)
{
    char key[HEX32];
    struct db_stmt *st = db_prepare(
        db, "SELECT " IDP_ROW ", d.id, d.user_id, coalesce(d.vouched_at, 0) AS vouched_at FROM"
            " admin_devices d JOIN idps i ON i.id = d.idp_id WHERE d.public_key = ? AND"
            " d.trust_state <> 'revoked'");
    db_bind_text(st, fsm_hex(p->device_key, key));
    int rc = read_idp(st, ret, v);
    if (rc == 1) {
        (void)snprintf(v->device, sizeof v->device, "%s", db_col_text(st, "id"));
        (void)snprintf(v->user, sizeof v->user, "%s", db_col_text(st, "user_id"));
        v->last_ms = db_col_int(st, "vouched_at");
    }
    db_done(st);
    return rc == 1  ? 0
           : rc < 0 ? errmsg_set_old(em, rc, OLD_TEXT(idp_find_device_1, old_err_text(rc)), "%s",
                                     err_text(rc))
                    : errmsg_set_old(em, -ERR_NOT_LOGGED_IN, OLD_TEXT(idp_find_device_2),
                                     "this device has no recent SSO login; log in again");
}

/* In our letters, without what is behind the @ of a mail address. */
static void name_them(const struct id_token *t, char ret[NAME_MAX_BYTES + 1])
{
    static const char *const claims[] = {"preferred_username", "email", "name"};
    char text[256] = "";
    size_t n = 0;
    for (size_t i = 0; i < ARRAY_SIZE(claims) && text[0] == '\0'; i++) {
        (void)id_token_text(t, claims[i], text, sizeof text);
    }
    text[strcspn(text, "@")] = '\0';
    for (const char *c = text; *c != '\0' && n < NAME_MAX_BYTES - 4; c++) {
        const char low = text_lower(*c);
        const bool word = (low >= 'a' && low <= 'z') || (low >= '0' && low <= '9');
        if (word || (n > 0 && strchr("._-+ ", low) != NULL)) {
            ret[n++] = (char)(low == ' ' ? '.' : low);
        }
    }
    while (n > 0 && strchr("._-+", ret[n - 1]) != NULL) {
        n--;
    }
    ret[n] = '\0';
    if (n == 0) {
        (void)snprintf(ret, NAME_MAX_BYTES + 1, "person");
    }
}

/* Who that is here; whom an administrator removed stays out. */
static int find_person(struct db *db, struct vouched *v, struct errmsg *em)
{
    char removed[NAME_MAX_BYTES + 1] = "";
    int64_t level = 0;
    int rc = db_version(db, &level);
    struct db_stmt *st;
    if (level >= LEVEL_30) {
        st = account_find(db, v->idp_id, v->subject);
    } else {
        st = db_prepare(db, "SELECT user_id, coalesce(login, '') AS login FROM"
                            " idp_people WHERE idp_id = ? AND subject = ?");
        db_bind_text(st, v->idp_id);
        db_bind_text(st, v->subject);
    }
    rc = rc != 0 ? rc : db_step(st);
    (void)snprintf(v->user, sizeof v->user, "%s", rc == 1 ? db_col_text(st, "user_id") : "");
    (void)snprintf(removed, sizeof removed, "%s",
                   rc == 1 && v->user[0] == '\0' ? db_col_text(st, "login") : "");
    db_done(st);
    return rc < 0 ? errmsg_set_old(em, rc, OLD_TEXT(idp_find_person_1, old_err_text(rc)), "%s",
                                   err_text(rc))
           : removed[0] != '\0'
               ? errmsg_set_old(em, -ERR_DENIED,
                                OLD_TEXT(idp_find_person_2, removed, v->idp, removed),
                                "user %s was removed from this cluster and cannot log in through "
                                "%s; ask an administrator to run `rap user readmit %s`",
                                removed, v->idp, removed)
               : 0;
}

/* Somebody who is here already asks from a device of theirs: the provider's word is to be about them from now on. */
static int find_joining(struct db *db, const struct person_proof *p, int64_t now_ms,
                        struct vouched *v)
{
    char key[HEX32];
    struct db_stmt *st = db_prepare(
        db, "SELECT user_id FROM admin_devices WHERE public_key = ? AND trust_state <> 'revoked'"
            " AND coalesce(expires_at > ?, 1) AND organization_id IS NULL");
    db_bind_text(st, fsm_hex(p->device_key, key));
    db_bind_int(st, now_ms);
    int rc = db_step(st);
    (void)snprintf(v->joins, sizeof v->joins, "%s", rc == 1 ? db_col_text(st, "user_id") : "");
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* It is about the one whose device this is, and news. */
static int check_renewal(const struct vouched *v, const char *user, struct errmsg *em)
{
    return strcmp(v->user, user) != 0
               ? errmsg_set_old(em, -ERR_DENIED, OLD_TEXT(idp_check_renewal_1),
                                "the ID token is for a different user than the user of this device")
           : v->at_ms <= v->last_ms
               ? errmsg_set_old(em, -ERR_EXPIRED, OLD_TEXT(idp_check_renewal_2),
                                "the ID token was already used")
               : 0;
}

static int read_claims(struct db *db, const struct id_token *t, struct vouched *ret,
                       struct errmsg *em)
{
    char user[UUID_TEXT_MAX];
    (void)snprintf(user, sizeof user, "%s", ret->user);
    if (!id_token_text(t, "sub", ret->subject, sizeof ret->subject)) {
        return errmsg_set_old(em, -ERR_DENIED, OLD_TEXT(idp_read_claims_1), "missing sub claim");
    }
    name_them(t, ret->login);
    id_token_texts(t, "groups", &ret->groups);
    ret->has_groups = id_token_has(t, "groups");
    ret->at_ms = id_token_time(t, "iat");
    int rc = find_person(db, ret, em);
    if (rc == 0 && ret->device[0] != '\0') {
        return check_renewal(ret, user, em);
    }
    if (rc == 0 && ret->joins[0] != '\0') {
        return ret->user[0] == '\0'
                   ? 0
                   : errmsg_set_old(em, -ERR_EXISTS,
                                    OLD_TEXT(idp_read_claims_2, ret->idp, ret->login),
                                    "an account at %s is already linked to user %s, so another "
                                    "account cannot be linked",
                                    ret->idp, ret->login);
    }
    if (rc == 0 && ret->user[0] == '\0' && !teams_take(db, ret->idp_id, buf_blob(&ret->groups))) {
        return errmsg_set_old(
            em, -ERR_DENIED, OLD_TEXT(idp_read_claims_3, ret->idp, ret->login, ret->idp),
            "no team accepts %s from %s, because %s; ask an administrator to compare the claims in "
            "`rap idp test %s` with the groups in `rap team list`",
            ret->login, ret->idp,
            ret->has_groups ? "no team is mapped to any of their groups"
                            : "the ID token has no groups claim",
            ret->idp);
    }
    return rc;
}

int idp_vouches(struct db *db, const char *cluster_id, int64_t now_ms, const struct person_proof *p,
                struct blob token, struct vouched *ret, struct errmsg *em)
{
    char nonce[ID_TOKEN_NONCE_MAX];
    const bool renews = said_route(p->target, RENEW_TARGET, NULL);
    struct uuid cluster;
    struct idp_row idp;
    struct id_token t;
    struct buf key;
    *ret = (struct vouched){.idp = ""};
    buf_init(&ret->groups, ID_TOKEN_MAX);
    int rc = (renews ? find_device : find_idp)(db, p, &idp, ret, em);
    if (rc == 0 && !renews && find_joining(db, p, now_ms, ret) != 0) {
        rc = errmsg_set_old(em, -ERR_CORRUPT, OLD_TEXT(idp_vouches_1), "cannot read the state");
    }
    if (rc != 0) {
        return rc;
    }
    CHECK(uuid_parse(cluster_id, &cluster) == 0);
    id_token_nonce(&cluster, p->device_key, nonce);
    buf_init(&key, IDP_KEY_DER_MAX);
    rc = id_token_read(token, &t, em);
    rc = rc != 0 ? rc : provider_key(db, ret->idp_id, t.kid, &key, em);
    rc = rc != 0 ? rc
                 : id_token_check(&t, buf_blob(&key),
                                  &(struct id_token_wants){.issuer = idp.issuer,
                                                           .client_id = idp.client_id,
                                                           .nonce = nonce,
                                                           .now_ms = now_ms,
                                                           .renews = renews},
                                  em);
    rc = rc != 0 ? rc : read_claims(db, &t, ret, em);
    id_token_fini(&t);
    buf_fini(&key);
    return rc;
}

void vouched_fini(struct vouched *v)
{
    buf_fini(&v->groups);
}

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
                                   "no removed SSO user is named %s; run `rap idp show NAME` to "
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

ROWS(idps,
     .find = {.noun = "identity provider",
              .reason = "idp_not_found",
              .list = "rap idp list",
              QUERY_IDS("idps", "id"),
              .by_name = "SELECT id FROM idps WHERE name = ?",
              .names = "SELECT name FROM idps"},
     .said = {.by_name = "SELECT id FROM idps WHERE name = ?1", .by_part = PART_OF("idps", "id")},
     .query = {{.level = LEVEL_29,
                .one = FSM_SQL_IDP " WHERE i.id = ?",
                .page = FSM_SQL_IDP " WHERE i.id > ?1 ORDER BY i.id LIMIT ?2"}});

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

ROWS(idp_keys, .query = {{.level = LEVEL_29, .run = query_keys}});
