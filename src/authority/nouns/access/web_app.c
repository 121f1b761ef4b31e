#include "authority/nouns/access/web_app.h"

#include "authority/nouns/access/lease.h"
#include "wire/messages/access_msg.h"
#include "wire/protocol.h"

static int check_settings(struct fsm_ctx *x, const struct web_app *app)
{
    uint8_t fingerprint[32];
    const bool https = blob_equal(app->protocol, blob_str("https"));
    const bool plain = protocol_is_page(app->protocol);
    if (app->identity && !plain) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(identity_requires_http),
                          "--identity must be off unless the protocol is http, grafana, prometheus "
                          "or elasticsearch%s",
                          https ? ": the serving node cannot add headers to an https connection"
                                : "");
    }
    if (app->tls_verify.len > 0 && !https) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(tls_verify_requires_https),
                          "--tls-verify must be none unless the protocol is https");
    }
    if (app->tls_verify.len > 0 && !blob_equal(app->tls_verify, blob_str(TLS_VERIFY_CA)) &&
        !app_fingerprint_parse(app->tls_verify, fingerprint)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(tls_verify_invalid),
                          "--tls-verify must be ca, none, or the SHA-256 fingerprint of a "
                          "certificate as 64 hex digits");
    }
    if (app->sso_callbacks.len > 0 && !https && !plain) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(sso_callback_requires_web_app),
                          "--sso-callback must be none unless the resource is a web application");
    }
    if (app->sso_callbacks.len > 0 && !app_callbacks_are_valid(app->sso_callbacks)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(sso_callback_invalid),
                          "--sso-callback must be comma-separated paths without a host, query or "
                          "wildcard, such as /saml/acs");
    }
    return 0;
}

static struct db_stmt *bind_settings(struct db_stmt *st, const struct web_app *app)
{
    db_bind_int(st, app->identity);
    db_bind_opt(st, app->tls_verify);
    db_bind_opt(st, app->sso_callbacks);
    return st;
}

#define DIFFERS "(identity IS NOT nullif(?2, 0) OR tls_verify IS NOT ?3 OR sso_callbacks IS NOT ?4)"

int web_app_set(struct fsm_ctx *x, const char *resource_id, const struct web_app *app)
{
    if (x->v->level < LEVEL_WEB_APPS) {
        return 0;
    }
    int rc = check_settings(x, app);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT l.id FROM organization_resources r JOIN service_channel_leases l ON l.resource_id ="
        " r.id WHERE r.id = ?1 AND " DIFFERS " ORDER BY l.id",
        resource_id);
    rc = fsm_leases_end(x, bind_settings(st, app), "resource_changed");
    if (rc != 0) {
        return rc;
    }
    st = fsm_select(x->db,
                    "UPDATE organization_resources SET identity = nullif(?2, 0), tls_verify = ?3,"
                    " sso_callbacks = ?4 WHERE id = ?1 AND " DIFFERS,
                    resource_id);
    return db_run(bind_settings(st, app));
}

void web_app_put_audit(struct db_stmt *row, struct fsm_json *j)
{
    static const char *const texts[] = {"tls_verify", "sso_callbacks"};
    if (protocol_is_page(blob_str(db_col_text(row, "protocol")))) {
        fsm_json_text(j, "identity", db_col_int(row, "identity") != 0 ? "on" : "off");
    }
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (!db_col_is_null(row, texts[i])) {
            fsm_json_text(j, texts[i], db_col_text(row, texts[i]));
        }
    }
}

#define SETTINGS_OF_LEASE                                                                                   \
    "SELECT r.protocol, r.target_ref, u.login, r.tls_verify, r.sso_callbacks FROM service_channel_leases l" \
    " JOIN organization_resources r ON r.id = l.resource_id"                                                \
    " LEFT JOIN admin_users u ON u.id = l.user_id WHERE l.id = ?"

void web_app_put_settings(struct fsm *f, const struct uuid *lease_id, struct buf *out)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(fsm_db(f), SETTINGS_OF_LEASE, fsm_id(lease_id, id));
    if (db_step(st) == 1) {
        const struct web_settings settings = {
            .target = blob_str(db_col_text(st, "target_ref")),
            .protocol = blob_str(db_col_text(st, "protocol")),
            .tls_verify = blob_str(db_col_text(st, "tls_verify")),
            .sso_callbacks = blob_str(db_col_text(st, "sso_callbacks")),
            .login = blob_str(db_col_text(st, "login"))};
        msg_encode(&web_settings_desc, &settings, out);
    }
    db_done(st);
}
