/* Step-up authentication: which commands need it, and for which users and devices it is required or waived. The authority that
 * receives a request (api/confirm.c) and every authority that applies the command (touch.c) decide with these functions. */
#ifndef RAP_AUTHORITY_STEP_UP_H
#define RAP_AUTHORITY_STEP_UP_H

#include "base/db.h"

/* --- step_up.c: commands --- */

/* Whether any command of this kind can need step-up authentication at this level. */
bool step_up_applies_to_kind(unsigned level, uint64_t kind);
/* Whether this command needs it. */
int step_up_applies(struct db *db, unsigned level, uint64_t kind, const void *body, bool *ret);
/* replay/state/step_up_29.c */
const struct when *step_up_rule_29(uint64_t kind);

/* --- mfa_policy.c: users. Below level 30 the policy is MFA_OPTIONAL. --- */

enum mfa_policy {
    MFA_OPTIONAL,   /* a user without a factor is not asked for one */
    MFA_PRIVILEGED, /* owners and platform administrators need a factor */
    MFA_REQUIRED,   /* all privileged users (privileges.h) need a factor */
};
bool mfa_policy_parse(struct blob name, enum mfa_policy *ret);

/* SQL: the kinds of factor of a user, such as "passkey,password", "provider" or "service-account"; NULL if there is none. */
#define MFA_FACTOR_OF(user)                                                                      \
    "coalesce((SELECT group_concat(kind) FROM (SELECT DISTINCT kind FROM admin_factors WHERE"    \
    " user_id = " user " AND kind IN ('passkey', 'password') ORDER BY kind)),"                   \
    " (SELECT 'provider' FROM idp_people p JOIN idps i ON i.id = p.idp_id WHERE p.user_id = " user \
    "), (SELECT 'service-account' FROM admin_login_codes WHERE user_id = " user " AND robot = 1))"

/* SQL, from LEVEL_PRESENCE on: whether the user or a team of the user holds a grant with --confirm. A guest has no factors here. */
#define HOLDS_CONFIRM_GRANT(user) \
    "EXISTS (SELECT 1 FROM admin_users hu WHERE hu.id = " user " AND hu.peer_id IS NULL AND (EXISTS (SELECT 1" \
    " FROM access_grants WHERE subject_kind = 'user' AND subject_id = hu.id AND confirm_ms IS NOT NULL) OR" \
    " EXISTS (SELECT 1 FROM team_members hm CROSS JOIN access_grants hg ON hg.subject_kind = 'team' AND" \
    " hg.subject_id = hm.team_id WHERE hm.user_id = hu.id AND hg.confirm_ms IS NOT NULL)))"

struct mfa_status {
    bool confirms;   /* the user or a team of the user holds a grant with --confirm */
    bool required;   /* the user confirms, or the policy covers one of the user's privileges */
    bool has_factor; /* a passkey, a password or a linked provider account */
    bool missing;    /* required, and the user has no factor and is not a service account */
};
int mfa_status_get(struct db *db, unsigned level, const char *user_id, struct mfa_status *ret);

/* The refusal of a user whose factor is missing. The arguments are mfa_required_by and twice the login. */
#define MFA_MISSING_TEXT                                                                          \
    "%s requires MFA, and user %s has no factor; run `rap mfa add password` within an hour of logging in with an invite code, which an administrator creates with `rap user code %s`"
const char *mfa_required_by(const struct mfa_status *mfa);

/* The refusals of a password that does not prove presence. The argument of the last is the login. */
#define TOTP_REQUIRED_TEXT \
    "you hold a grant with --confirm, so your password needs a TOTP code for this request; use --totp CODE or the web console, or upgrade rap if it has no such option"
#define TOTP_USED_TEXT "this TOTP code was already used; wait up to 30 s for your authenticator app to show the next code"
#define AUTHENTICATOR_REQUIRED_TEXT \
    "you hold a grant with --confirm, and your password has no authenticator app; use a passkey or recovery code, or run `rap mfa add password` within an hour of logging in with an invite code, which an administrator creates with `rap user code %s`"

/* --- device_trust.c: devices --- */

#define ACCREDITATION_LIFE_MS (90LL * 24 * 3600 * 1000)
#define KNOWN_NETWORK_LIFE_MS (30LL * 24 * 3600 * 1000)
#define ENROLLMENT_WINDOW_MS (3600LL * 1000)

/* The device that signed a request. */
struct step_up_device {
    struct blob key;
    struct blob address; /* as the receiving authority reports it */
    int64_t now_ms;
};
struct device_trust {
    /* The device is accredited. If MFA is required of its user, the accreditation is also recent and the network is known. */
    bool waives_step_up;
    /* A one-time code bound the device within ENROLLMENT_WINDOW_MS, so it may add its user's first factor. */
    bool may_enroll;
    bool newly_accredited; /* within ENROLLMENT_WINDOW_MS */
};
int device_trust_get(struct db *db, unsigned level, const struct step_up_device *device,
                     bool mfa_required, struct device_trust *ret);
/* Records the network of an accredited device whose sensitive request was accepted. Only for the state machine. */
int device_trust_note_network(struct db *db, unsigned level, const struct step_up_device *device);

/* --- step_up.c: what a user must present for a request that needs step-up authentication --- */

/* In the order of strictness. */
enum step_up_rule {
    STEP_UP_FIRST_FACTOR, /* nothing: the device may add the user's first factor */
    STEP_UP_WAIVED,       /* nothing: the device is trusted */
    STEP_UP_FACTOR,       /* any factor */
    STEP_UP_PRESENCE,     /* any factor, but a password only with a TOTP code */
};
struct step_up_request {
    const char *user_id;
    struct step_up_device device;
    bool enrolls_factor, needs_presence; /* as in struct command */
};
int step_up_rule_get(struct db *db, unsigned level, const struct step_up_request *request,
                     struct mfa_status *ret_mfa, enum step_up_rule *ret);
/* Whether this command of this user needs presence (command.h). */
int step_up_needs_presence(struct db *db, uint64_t kind, const void *body, const char *user_id,
                           bool *ret);

#endif
