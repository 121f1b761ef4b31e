/* What others ask of devices. */
#ifndef RAP_AUTHORITY_NOUN_DEVICE_H
#define RAP_AUTHORITY_NOUN_DEVICE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "wire/messages/person_msg.h"

/* Checks that the user may have a new device with this key (in hex). Refused when some device has the key, or when the
 * user has too many devices without an end. When the user has too many devices that signed in, the oldest sign-in
 * ends. */
int fsm_device_new(struct fsm_ctx *x, const char *user_id, const char *login, const char *key);
/* Records the device on which a user signed in. The device is the user's until until_ms. */
int fsm_device_signed_in(struct fsm_ctx *x, const char *user_id, const struct person_proof *p,
                         struct blob name, int64_t until_ms, char ret_id[UUID_TEXT_MAX]);
/* Records that the provider vouched at at_ms for the device's person. The device stays theirs for another
 * SIGN_IN_LIFE_MS. */
int fsm_device_vouched(struct fsm_ctx *x, const char *id, const char *idp_id, int64_t at_ms);
/* SQL: true for a device whose sign-in ended SIGN_IN_KEPT_MS ago. A sign-in by a provider is kept three days longer, so
 * that it can be prolonged after a long weekend.
 * A guest, whose login has a colon, keeps a device for as long as the home cluster lists it. From LEVEL_29 on. */
#define DEVICE_FORGOTTEN(before) DEVICE_FORGOTTEN_(before, "")
/* From level 30, a WireGuard device is kept for 90 days. */
#define DEVICE_FORGOTTEN_30(before) DEVICE_FORGOTTEN_(before, KEPT_90_DAYS_UNLESS_("gateway_node_id IS NULL"))
/* From LEVEL_PRESENCE, so is the device of an approved node. */
#define DEVICE_FORGOTTEN_32(before)                                                                           \
    DEVICE_FORGOTTEN_(before, KEPT_90_DAYS_UNLESS_("gateway_node_id IS NULL AND NOT EXISTS (SELECT 1 FROM"     \
                      " nodes n WHERE n.device_id = admin_devices.id AND n.approved_at IS NOT NULL)"))
#define KEPT_90_DAYS_UNLESS_(condition) " - iif(" condition ", 0, 7689600000 - iif(idp_id IS NULL, 0, 259200000))"
#define DEVICE_FORGOTTEN_(before, longer)                                               \
    "expires_at <= " before " - iif(idp_id IS NULL, 0, 259200000)" longer " AND NOT EXISTS (SELECT 1" \
    " FROM admin_users u WHERE u.id = user_id AND instr(u.login, ':') > 0)"
/* Limits the device to one organization, because the code or factor by which its person signed in had that limit. */
int fsm_device_reaches(struct fsm_ctx *x, const char *id, const char *organization);
/* Ends the devices in the statement's column id, and all that is open by them. Takes over the statement. */
int fsm_devices_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
/* As fsm_devices_end, but the devices are revoked, so their logins cannot be renewed. */
int fsm_devices_revoke(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
int fsm_device_audit(struct fsm_ctx *x, const char *event, const char *id, struct blob reason);
/* Makes the device's row the document of the command's result. */
int fsm_device_put(struct fsm_ctx *x, const char *id);
/* Until when a device belongs to somebody who signed in with a factor; 0: without end, or it belongs to nobody. */
int fsm_device_end(struct fsm_ctx *x, const char *device_id, int64_t *ret_ms);
/* Whether a device's login has expired while its client node is still an active member. From LEVEL_30 on. */
bool device_logins_overdue(struct db *db, int64_t now_ms);
/* Applies the rules for expiry to such devices. */
int fsm_device_logins_expire(struct fsm_ctx *x, int64_t before_ms);
/* Forgets the devices whose sign-in ended by then. */
int fsm_devices_expire(struct fsm_ctx *x, int64_t before_ms);
struct check_source;
/* Writes the user of the device with this key, and one page of the user's resources at this entry node (user_resources.h).
 * Returns -ERR_NOT_LOGGED_IN if there is no such device. */
int query_of_device(struct fsm *f, struct blob key, const char *entry_node_id, struct blob cursor,
                    int64_t now_ms, const struct check_source *checks, struct mp_writer *w,
                    struct errmsg *em);
/* Whether this very sign-in was decided before, and only its answer was lost. The device then belongs to the person
 * already, and the caller must not check again what can be shown only once. */
bool device_sign_in_is_decided(struct db *db, const struct person_call *c, const char *user);
struct device_owner {
    char user[UUID_TEXT_MAX];
    char login[NAME_MAX_BYTES + 1], device[NAME_MAX_BYTES + 1];
    /* The device is good for this organization alone; "": for all. */
    char reach[ORGANIZATION_MAX_BYTES + 1];
    bool revoked, accredited; /* the device */
    bool disabled;            /* the user */
    int64_t ends_at_ms;       /* of a sign-in; 0: no end */
};
/* Finds the device with this key and its user, even when revoked or disabled. False, and all zeros: no device has the
 * key. */
bool device_owner(struct fsm *f, struct blob key, struct device_owner *ret);
/* Whether the key belongs to a device that is not revoked. It costs less than device_owner. */
bool device_is_unrevoked(struct fsm *f, struct blob key);
/* From level 30: the user of a device's own key, or of the key that a gateway uses for a WireGuard device. */
bool device_find_login(struct fsm *f, struct blob key, char ret[NAME_MAX_BYTES + 1]);
/* local_admin.c: whether an owner, other than a service account, can administer the cluster from a device now. */
bool owner_is_logged_in(struct fsm *f, int64_t now_ms);

#endif
