/* What others ask of devices. */
#ifndef RAP_AUTHORITY_NOUN_DEVICE_H
#define RAP_AUTHORITY_NOUN_DEVICE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "wire/person_msg.h"

/* Refused when somebody has this key (in hex), or the user too many devices without an end. Of too many others the oldest
 * sign-in ends. */
int fsm_device_new(struct fsm_ctx *x, const char *user_id, const char *login, const char *key);
/* Of who signed in: theirs until then. */
int fsm_device_signed_in(struct fsm_ctx *x, const char *user_id, const struct person_proof *p,
                         struct blob name, int64_t until_ms, char ret_id[UUID_TEXT_MAX]);
/* This provider says who has it, and said so at that time: it is theirs for another SIGN_IN_LIFE_MS. */
int fsm_device_vouched(struct fsm_ctx *x, const char *id, const char *idp_id, int64_t at_ms);
/* Of a sign-in that ended SIGN_IN_KEPT_MS before; one by a provider may be prolonged after a long weekend, too. From LEVEL_27 on. */
#define DEVICE_FORGOTTEN(before) "expires_at <= " before " - iif(idp_id IS NULL, 0, 259200000)"
/* It is good for this organization alone, as the code or the factor was by which somebody signed in. */
int fsm_device_reaches(struct fsm_ctx *x, const char *id, const char *organization);
/* Those in the statement's column id end now, with all that is open by them. Takes over the statement. */
int fsm_devices_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
int fsm_device_audit(struct fsm_ctx *x, const char *event, const char *id, struct blob reason);
/* As the result's document. */
int fsm_device_put(struct fsm_ctx *x, const char *id);
/* Until when a device belongs to somebody who signed in with a factor; 0: without end, or it belongs to nobody. */
int fsm_device_end(struct fsm_ctx *x, const char *device_id, int64_t *ret_ms);
/* Forgets the devices whose sign-in ended by then. */
int fsm_devices_expire(struct fsm_ctx *x, int64_t before_ms);
/* Whose device has this key, and what that person may use. -ERR_NOT_LOGGED_IN. */
int query_of_device(struct fsm *f, struct blob key, int64_t now_ms, struct mp_writer *w,
                    struct errmsg *em);
/* Whether this very sign-in was decided, and the answer lost. The device is that person's since, and what was good once then is not
 * looked at again. */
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
/* Whose device has this key, whatever became of either. False, and all zeros: nobody's. */
bool device_owner(struct fsm *f, struct blob key, struct device_owner *ret);

#endif
