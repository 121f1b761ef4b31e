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

bool logout_needs_only_the_key(struct fsm *f, struct blob device_key, const char *method,
                               struct blob args)
{
    char flag[8];
    if (strcmp(method, "person.show") != 0) {
        return logout_is_requested(f, device_key, method, args);
    }
    mp_find_str(args, "logout", flag, sizeof flag);
    return strcmp(flag, "true") == 0;
}

void logout_device_id(struct fsm *f, struct blob device_key, char ret[UUID_TEXT_MAX])
{
    char key[HEX32];
    struct db_stmt *st = fsm_select(fsm_db(f), "SELECT id FROM admin_devices WHERE public_key = ?",
                                    fsm_hex(device_key, key));
    if (fsm_one_text(st, ret, UUID_TEXT_MAX) != 1) {
        ret[0] = '\0';
    }
}

bool logout_needs_new_code(struct fsm *f, const char *user_id)
{
    return fsm_exists(fsm_select(fsm_db(f),
                                 "SELECT 1 FROM admin_factors WHERE user_id = ?1 UNION ALL"
                                 " SELECT 1 FROM idp_people WHERE user_id = ?1 UNION ALL"
                                 " SELECT 1 FROM admin_login_codes WHERE user_id = ?1 AND robot",
                                 user_id)) == 0;
}
