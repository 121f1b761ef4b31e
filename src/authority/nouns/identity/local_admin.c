/* Whether root on an authority's host decides, or only people who sign (state/fsm_local.c). */
#include "authority/state/command.h"
#include "authority/state/fsm_local.h"
#include "authority/state/step_up.h"
#include "wire/right.h"
#include "pki/statement.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/trust/trust.h"

static int check_order(struct fsm_ctx *x, const struct local_admin *b, int64_t seq)
{
    uint8_t key[PKI_KEY_BYTES];
    struct local_order o = {.epoch = x->v->epoch, .seq = b->seq, .read_only = b->read_only};
    CHECK(uuid_parse(x->cluster_id, &o.cluster_id) == 0);
    int rc = fsm_root_key(x, key);
    if (rc != 0) {
        return rc;
    }
    if (local_order_verify(&o, b->signature, key) != 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY(local_admin_signature_invalid),
                          "only the owner can change local administration, and the request is not "
                          "signed with the cluster's root key");
    }
    if (b->seq != (uint64_t)seq + 1) {
        return fsm_refuse(
            x, -ERR_CONFLICT, WHY(local_admin_order_stale),
            "this signed change of --local-admin was already applied or has been superseded");
    }
    x->actor_kind = blob_str(ACTOR_OWNER); /* whoever typed it */
    return 0;
}

#define DEVICES_OF_PEOPLE                                                                     \
    "SELECT DISTINCT b.role, u.id FROM admin_role_bindings b JOIN admin_users u ON"           \
    " u.id = b.user_id JOIN admin_devices d ON d.user_id = u.id WHERE b.organization_id = ''"                   \
    " AND u.status = 'active' AND d.trust_state <> 'revoked'"

/* There is somebody who administers from elsewhere. */
static int check_somebody(struct fsm_ctx *x)
{
    bool found = false;
    enum method_right role;
    struct db_stmt *st = db_prepare(
        x->db,
        x->v->level >= LEVEL_30 ? DEVICES_OF_PEOPLE
            " AND d.gateway_node_id IS NULL AND coalesce(d.expires_at > ?, 1) ORDER BY b.role"
        : x->v->level >= LEVEL_FACTORS ? DEVICES_OF_PEOPLE
            " AND coalesce(d.expires_at > ?, 1) ORDER BY b.role"
                                       : DEVICES_OF_PEOPLE " AND ? > 0 ORDER BY b.role");
    db_bind_int(st, x->now_ms);
    int rc;
    while ((rc = db_step(st)) == 1) {
        struct mfa_status mfa;
        rc = mfa_status_get(x->db, x->v->level, db_col_text(st, "id"), &mfa);
        if (rc != 0) {
            break;
        }
        found = found || (right_parse(blob_str(db_col_text(st, "role")), &role) &&
                          right_covers(role, RIGHT_CLUSTER_ADMIN) && !mfa.missing);
    }
    db_done(st);
    return rc < 0  ? rc
           : found ? 0
                   : fsm_refuse(x, -ERR_CONFLICT, WHY(cluster_admin_would_be_missing),
                                "the cluster would have no administrator; run `rap user create "
                                "NAME --role cluster_admin`, then have that user run `rap login "
                                "https://AUTHORITY` and add a factor if the cluster requires MFA");
}

bool owner_is_logged_in(struct fsm *f, int64_t now_ms)
{
    bool found = false;
    struct db_stmt *st = db_prepare(
        fsm_db(f), DEVICES_OF_PEOPLE
        " AND b.role = 'owner' AND d.gateway_node_id IS NULL AND d.organization_id IS NULL"
        " AND coalesce(d.expires_at > ?, 1)"
        " AND u.id NOT IN (SELECT user_id FROM admin_login_codes WHERE robot = 1)");
    db_bind_int(st, now_ms);
    while (!found && db_step(st) == 1) {
        struct mfa_status mfa;
        found = mfa_status_get(fsm_db(f), fsm_level(f), db_col_text(st, "id"), &mfa) == 0 &&
                !mfa.missing;
    }
    db_done(st);
    return found;
}

/* What root made before, and others could use after, is nobody's decision: a code binds a device. */
static int end_codes(struct fsm_ctx *x, int64_t *ret_count)
{
    int rc = fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM admin_login_codes"), ret_count);
    return rc < 0 ? rc
                  : fsm_each(x, db_prepare(x->db, "SELECT id FROM admin_login_codes ORDER BY id"),
                             "DELETE FROM admin_login_codes WHERE id = ?");
}

/* end_codes also deletes the keys of service accounts. A job that outlived its key would pass for an ordinary user, and could
 * enrol a factor that logs in permanently. */
static int end_service_account_logins(struct fsm_ctx *x)
{
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM admin_devices WHERE trust_state <> 'revoked' AND expires_at > ? AND"
               " user_id IN (SELECT user_id FROM admin_login_codes WHERE robot = 1) ORDER BY id");
    db_bind_int(st, x->now_ms);
    return fsm_devices_end(x, st, "service_account_key_ended");
}

COMMAND(local_admin, IN_CLUSTER, WIDENS, .way_out = true, .alone = ALONE_ANYBODY,
        .asked = {ASKED(local_admin, cluster, local_admin, FLAG(read_only, "read_only"),
                        NUMBER(seq, "seq"), HEX(signature, "signature"))});

int fsm_local_admin(struct fsm_ctx *x, const struct local_admin *b)
{
    struct local_settings held;
    int64_t ended = 0;
    int rc = local_settings_get(x->db, x->v->level, &held);
    if (rc == 0 && held.read_only == b->read_only) {
        return fsm_refuse(
            x, -ERR_DECIDED, WHY(local_admin_unchanged, b->read_only ? "read-only" : "full"),
            "local administration is already %s", b->read_only ? "read-only" : "full");
    }
    rc = rc != 0 ? rc : check_order(x, b, held.seq);
    /* A job must not count as the remaining administrator. A refusal restores its login. */
    rc = rc != 0 || !b->read_only ? rc : end_service_account_logins(x);
    rc = rc != 0 || !b->read_only ? rc : check_somebody(x);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO local_admin_settings (cluster_id, read_only, seq, updated_at) VALUES"
               " (?, ?, ?, ?) ON CONFLICT DO UPDATE SET read_only = excluded.read_only,"
               " seq = excluded.seq, updated_at = excluded.updated_at");
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, b->read_only);
    db_bind_int(st, (int64_t)b->seq);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 || !b->read_only ? rc : end_codes(x, &ended);
    x->v->local_read_only = b->read_only;
    rc = rc != 0 ? rc
                 : fsm_audit_simple(
                       x, b->read_only ? "cluster_admin_restricted" : "cluster_admin_restored",
                       "cluster", x->cluster_id, NULL, blob_of(NULL, 0));
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "local_admin", b->read_only ? "read-only" : "full");
    if (b->read_only) {
        mp_doc_int(&x->doc, &d, "codes_ended", ended);
    }
    mp_doc_end(&x->doc, &d);
    return rc;
}
