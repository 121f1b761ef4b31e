#include "authority/nouns/identity/logout.h"

#include "authority/state/fsm_impl.h"

bool logout_is_requested(struct fsm *f, struct blob device_key, const char *method,
                         struct blob args)
{
    char id[UUID_TEXT_MAX + 1], key[HEX32];
    if (strcmp(method, "device.revoke") != 0) {
        return false;
    }
    mp_find_str(args, "id", id, sizeof id);
    struct db_stmt *st = fsm_select(
        fsm_db(f), "SELECT 1 FROM admin_devices WHERE id = ? AND public_key = ?", id);
    db_bind_text(st, fsm_hex(device_key, key));
    return fsm_exists(st) == 1;
}

bool logout_needs_new_code(struct fsm *f, const char *user_id)
{
    return fsm_level(f) >= LEVEL_29 &&
           fsm_exists(fsm_select(fsm_db(f),
                                 "SELECT 1 FROM admin_factors WHERE user_id = ?1 UNION ALL"
                                 " SELECT 1 FROM idp_people WHERE user_id = ?1 UNION ALL"
                                 " SELECT 1 FROM admin_login_codes WHERE user_id = ?1 AND robot",
                                 user_id)) == 0;
}
