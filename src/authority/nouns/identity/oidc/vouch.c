/* Somebody signs in by their company's provider: the provider's token names the new device's key, the device signs the request, and
 * every authority sees both. No authority can sign anybody in. */
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/peering/peer.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/oidc/former_link.h"
#include "authority/nouns/identity/oidc/idp.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/team.h"
#include "authority/nouns/identity/user.h"
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "authority/nouns/identity/oidc/account.h"

/* The same person for ever, whatever they are called there. */
static int keep_person(struct fsm_ctx *x, const struct vouched *v, const char *user_id, bool joined)
{
    if (x->v->level >= LEVEL_30) {
        int rc = fsm_account_record(x, v->idp_id, v->subject, user_id, joined);
        rc = rc != 0 ? rc : fsm_account_identify(x, v->idp_id, v->subject, v->object_id);
        return rc != 0 ? rc
                       : fsm_account_label(x, v->idp_id, v->subject, v->display_name, v->email);
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO idp_people (idp_id, subject, user_id, cluster_id, joined)"
               " VALUES (?, ?, ?, ?, ?)");
    db_bind_text(st, v->idp_id);
    db_bind_text(st, v->subject);
    db_bind_text(st, user_id);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, joined);
    return db_run(st);
}

static int find_user(struct fsm_ctx *x, const char *id, struct user_row *ret)
{
    *ret = (struct user_row){.id = ""};
    struct db_stmt *st = db_prepare(x->db, "SELECT login, status FROM admin_users WHERE id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->id, sizeof ret->id, "%s", id);
        (void)snprintf(ret->login, sizeof ret->login, "%s", db_col_text(st, "login"));
        ret->disabled = strcmp(db_col_text(st, "status"), "disabled") == 0;
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return -ERR_CORRUPT;
    }
    return ret->disabled ? fsm_user_refuse_disabled(x, id, ret->login) : 0;
}

static int find_or_make(struct fsm_ctx *x, const struct vouched *v, struct user_row *ret)
{
    if (v->user[0] != '\0') {
        const int found = find_user(x, v->user, ret);
        /* The account may be known only from another provider with the same issuer. */
        return found != 0 || x->v->level < LEVEL_30 ? found : keep_person(x, v, ret->id, false);
    }
    int rc = fsm_user_vouched(x, v->login, ret);
    return rc != 0 ? rc : keep_person(x, v, ret->id, false);
}

/* The audit names them, from where, and by what. */
static int tell(struct fsm_ctx *x, const char *event, const struct user_row *u, const char *device,
                struct blob device_name, const struct person_proof *p, const char *idp)
{
    x->person.touch = "provider";
    (void)snprintf(x->person.id, sizeof x->person.id, "%s", u->id);
    (void)snprintf(x->person.login, sizeof x->person.login, "%s", u->login);
    (void)snprintf(x->person.device, sizeof x->person.device, "%.*s", (int)device_name.len,
                   (const char *)device_name.data);
    (void)snprintf(x->person.address, sizeof x->person.address, "%.*s", (int)p->address.len,
                   (const char *)p->address.data);
    int rc = fsm_device_audit(x, event, device, blob_str(idp));
    return rc != 0 ? rc : fsm_device_put(x, device);
}

/* Who is in a team by a group stays there by a group: a token that is silent about groups prolongs nothing, and takes nothing away. */
static int check_groups(struct fsm_ctx *x, const struct vouched *v)
{
    char teams[IDP_TEAM_NAMES_MAX];
    const int count = idp_teams_without_claim(x->db, v, teams);
    return count > 0 ? fsm_refuse(x, -ERR_DENIED, WHY(sso_groups_claim_missing, v->idp),
                                  "the ID token from %s has no %s claim; log in again", v->idp,
                                  v->groups_claim)
                     : count;
}

/* Many providers omit the claim when the user has left the last group, so a login must end the memberships. A wrong setting
 * looks the same, so the audit log records the cause. */
static int audit_missing_groups(struct fsm_ctx *x, const struct vouched *v)
{
    char teams[IDP_TEAM_NAMES_MAX];
    struct fsm_json j;
    const int count = x->v->level < LEVEL_30 ? 0 : idp_teams_without_claim(x->db, v, teams);
    if (count <= 0) {
        return count;
    }
    fsm_json_begin(&j);
    fsm_json_text(&j, "provider", v->idp);
    fsm_json_text(&j, "claim", v->groups_claim);
    fsm_json_text(&j, "teams", teams);
    const struct fsm_audit a = {
        .event = "idp_groups_missing", .subject_type = "user", .subject_id = v->user};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int renew(struct fsm_ctx *x, const struct person_proof *p, const struct vouched *v)
{
    struct user_row u;
    int rc = find_or_make(x, v, &u);
    rc = rc != 0 ? rc : check_groups(x, v);
    rc = rc != 0 ? rc : fsm_teams_follow(x, u.id, v->idp_id, buf_blob(&v->groups));
    rc = rc != 0 ? rc : fsm_device_vouched(x, v->device, v->idp_id, v->at_ms);
    rc = rc != 0 ? rc : fsm_computers_disable(x, u.id, false);
    return rc != 0 ? rc : tell(x, "device_renewed", &u, v->device, blob_of(NULL, 0), p, v->idp);
}

static int sign_in(struct fsm_ctx *x, const struct person_proof *p, const struct vouched *v)
{
    struct user_row u;
    struct blob name;
    char key[HEX32], id[UUID_TEXT_MAX];
    if (!said_plain_or_none(p->body, "name", &name) || name.len > NAME_MAX_BYTES ||
        !text_is_clean((const char *)name.data, name.len)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(device_name_invalid, NAME_MAX_BYTES),
                          "a device name must be at most %d bytes long, without escape sequences",
                          NAME_MAX_BYTES);
    }
    int rc = find_or_make(x, v, &u);
    rc = rc != 0 ? rc : audit_missing_groups(x, v);
    rc = rc != 0 ? rc : fsm_teams_follow(x, u.id, v->idp_id, buf_blob(&v->groups));
    rc = rc != 0 ? rc : fsm_device_new(x, u.id, u.login, fsm_hex(p->device_key, key));
    rc = rc != 0 ? rc : fsm_device_signed_in(x, u.id, p, name, x->now_ms + SIGN_IN_LIFE_MS, id);
    rc = rc != 0 ? rc : fsm_device_vouched(x, id, v->idp_id, v->at_ms);
    return rc != 0 ? rc : tell(x, "device_signed_in", &u, id, name, p, v->idp);
}

/* A linked account would log in as the service account after its key has ended. */
static int refuse_service_account(struct fsm_ctx *x, const struct user_row *u)
{
    const int rc = fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM admin_login_codes WHERE user_id = ? AND robot = 1", u->id));
    return rc == 1 ? fsm_refuse(x, -ERR_DENIED, WHY_NEW(service_account_cannot_link),
                                "%s is a service account and cannot be linked to an account at an "
                                "identity provider",
                                u->login)
                   : rc;
}

/* The same person as at the provider from now on. It lets them in on other devices, so it is confirmed as a new passkey is. */
static int join(struct fsm_ctx *x, const struct person_proof *p, const struct vouched *v,
                const uint8_t said[PKI_HASH_BYTES])
{
    char id[UUID_TEXT_MAX] = "", key[HEX32];
    struct user_row u;
    int rc = find_user(x, v->joins, &u);
    rc = rc != 0 ? rc : fsm_guest_refuse(x, u.id, "link an SSO account to");
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = refuse_service_account(x, &u);
    }
    if (rc != 0) {
        return rc;
    }
    (void)snprintf(x->person.id, sizeof x->person.id, "%s", u.id);
    (void)snprintf(x->person.login, sizeof x->person.login, "%s", u.login);
    rc = fsm_touch_take_link(x, p, said);
    if (rc == 0 && x->v->level >= LEVEL_SCIM_FORMER_LINKS) {
        rc = fsm_former_link_lift_bans(x, v);
    }
    rc = rc != 0 ? rc : keep_person(x, v, u.id, true);
    /* From LEVEL_30 on, the provider's groups count only during a login by that provider. */
    if (rc == 0 && x->v->level < LEVEL_30) {
        rc = fsm_teams_follow(x, u.id, v->idp_id, buf_blob(&v->groups));
    }
    rc = rc != 0 ? rc
                 : fsm_audit_simple(x, "idp_joined", "user", u.id, "provider", blob_str(v->idp));
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM admin_devices WHERE public_key = ?");
    db_bind_text(st, fsm_hex(p->device_key, key));
    if (db_step(st) == 1) {
        (void)snprintf(id, sizeof id, "%s", db_col_text(st, "id"));
    }
    db_done(st);
    return rc != 0 ? rc : fsm_device_put(x, id);
}

static int accept_token(struct fsm_ctx *x, const struct person_proof *p, const struct vouched *v,
                        const uint8_t said[PKI_HASH_BYTES])
{
    bool blocked = false;
    const int rc = x->v->level < LEVEL_31 ? 0 : fsm_scim_login(x, v, &blocked);
    if (rc != 0 || blocked) {
        return rc;
    }
    return v->device[0] != '\0'  ? renew(x, p, v)
           : v->joins[0] != '\0' ? join(x, p, v, said)
                                 : sign_in(x, p, v);
}

COMMAND_OF_NOBODY(device_vouch, .about_people = true, .way_out = true);

int fsm_device_vouch(struct fsm_ctx *x, const struct device_vouch *b)
{
    struct errmsg em = ERRMSG_INIT;
    struct person_proof p;
    struct vouched v;
    uint8_t said[PKI_HASH_BYTES];
    const bool read = person_proof_decode(b->said, x->v->level, &p) &&
                      blob_equal(p.http, blob_str("POST"));
    const bool renews = read && said_route(p.target, RENEW_TARGET, NULL);
    if (!renews &&
        (!read || p.body_hash.len > 0 || !said_route(p.target, "/v1/login/provider", NULL))) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY_VARIANT(signed_request_mismatch, 3),
                          "the device's signature is for a different request");
    }
    int rc = fsm_proof_check(x, &p, said);
    if (rc == 0) {
        rc = idp_vouches(x->db, x->v->level, x->cluster_id, x->now_ms, &p, b->id_token, &v, &em);
        rc = rc != 0 ? fsm_refuse(x, rc, WHY(sso_login_failed, em.old), "%s", em.text)
                     : accept_token(x, &p, &v, said);
        vouched_fini(&v);
    }
    return rc;
}
