/* Whose device signed a call, as an authority looks it up before anything is proposed. Nothing here changes the state. */
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"

bool device_sign_in_is_decided(struct db *db, const struct person_call *c, const char *user)
{
    char id[UUID_TEXT_MAX], key[HEX32];
    struct db_stmt *st = db_prepare(
        db, "SELECT 1 FROM request_results r JOIN admin_devices d ON d.public_key = ?"
            " WHERE r.request_id = ? AND r.kind = ? AND r.rc = 0 AND d.user_id = ?");
    db_bind_text(st, fsm_hex(c->device_key, key));
    db_bind_text(st, fsm_id(&c->request_id, id));
    db_bind_int(st, CMD_DEVICE_SIGN_IN);
    db_bind_text(st, user);
    return fsm_exists(st) == 1;
}

bool device_owner(struct fsm *f, struct blob key, struct device_owner *ret)
{
    char hex[HEX32];
    struct db_stmt *st = fsm_select(
        f->db,
        "SELECT d.name, d.trust_state, u.id, u.login, u.status, d.accredited_at IS NOT NULL AS"
        " accredited, d.expires_at AS ends_at, d.organization_id AS reach FROM admin_devices d"
        " JOIN admin_users u ON u.id = d.user_id WHERE d.public_key = ?",
        fsm_hex(key, hex));
    const bool found = db_step(st) == 1;
    *ret = (struct device_owner){.user = ""};
    if (found) {
        (void)snprintf(ret->user, sizeof ret->user, "%s", db_col_text(st, "id"));
        (void)snprintf(ret->login, sizeof ret->login, "%s", db_col_text(st, "login"));
        (void)snprintf(ret->device, sizeof ret->device, "%s", db_col_text(st, "name"));
        (void)snprintf(ret->reach, sizeof ret->reach, "%s", db_col_text(st, "reach"));
        ret->revoked = strcmp(db_col_text(st, "trust_state"), "revoked") == 0;
        ret->accredited = db_col_int(st, "accredited") != 0;
        ret->disabled = strcmp(db_col_text(st, "status"), "disabled") == 0;
        ret->ends_at_ms = db_col_int(st, "ends_at");
    }
    db_done(st);
    return found;
}

bool device_is_unrevoked(struct fsm *f, struct blob key)
{
    char hex[HEX32];
    return fsm_exists(fsm_select(f->db,
                                 "SELECT 1 FROM admin_devices d JOIN admin_users u ON u.id ="
                                 " d.user_id WHERE d.public_key = ? AND d.trust_state <> 'revoked'",
                                 fsm_hex(key, hex))) == 1;
}

bool device_find_login(struct fsm *f, struct blob key, char ret[NAME_MAX_BYTES + 1])
{
    char hex[HEX32];
    return fsm_one_text(fsm_select(f->db, SQL_LOGIN_OF_KEY, fsm_hex(key, hex)), ret,
                        NAME_MAX_BYTES + 1) == 1;
}
