/* The access rule: may this subject, on this device, use this resource and account at this time, and on which terms?
 *
 * access_decide is pure. It reads no clock, database or schema level, so replicas, queries and plans get the same answer.
 * candidates.h loads its input. docs/reference/grants.md states the rule for users. */
#ifndef RAP_AUTHORITY_NOUN_EVALUATE_H
#define RAP_AUTHORITY_NOUN_EVALUATE_H

#include "base/id.h"
#include "wire/messages/ssh_login.h"

#define ACCESS_NEVER INT64_MAX
#define ACCESS_LONG_AGO_MS 1 /* the end of a window that has never been open */
/* Columns, messages and answers have 0 for ACCESS_NEVER. */
static inline int64_t zero_if_never(int64_t ms)
{
    return ms == ACCESS_NEVER ? 0 : ms;
}

/* --- the facts --- */

struct access_subject {
    /* The account that a grant without --login opens; "" if the subject has none. */
    char own_account[NAME_MAX_BYTES + 1];
    bool disabled;
    bool is_local_user; /* or a service account, but neither a guest nor a node */
};

enum resource_kind {
    RESOURCE_SSH,
    RESOURCE_DESKTOP,
    RESOURCE_SUBNET,
    RESOURCE_KUBERNETES, /* with credential injection; without it, RESOURCE_OTHER */
    RESOURCE_DATABASE,   /* the same */
    RESOURCE_OTHER,
};
/* Whether the accounts of such a resource are Kubernetes groups or database roles, and its serving node records requests. */
bool resource_has_roles(enum resource_kind kind);

struct access_resource {
    char id[UUID_TEXT_MAX];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char protocol[PROTOCOL_MAX_BYTES + 1];
    enum resource_kind kind;
    enum access_record record;
    bool self_service;
    bool is_postgres; /* nodes of release 0.2.0 can log in to it, with the default role */
    bool is_remote;   /* its target is not on the serving node's loopback interface */
};
/* Whether +me, +sudo and +GROUP mean anything there. */
bool resource_has_personal_accounts(const struct access_resource *r);
bool logins_have_personal_term(struct blob logins);

/* The options of a grant that apply to resources with roles. Below level 31 they had no such meaning, so a grant of that time has
 * neither bit until the option is set again. */
enum role_term {
    ROLE_TERM_LOGIN = 1,
    ROLE_TERM_RECORD = 2,
    ROLE_TERMS_ALL = 3,
    /* From level 32, these bits restrict ROLE_TERM_LOGIN. */
    ROLE_TERM_NO_SUPERUSER = 4, /* root and postgres in --login are only Unix accounts */
    ROLE_TERM_SEPARATE =
        8, /* the grant has --db-role or --kube-group, so --login is only for SSH */
};
/* The roles or groups of a grant with these bits and this --login. `option` is its --db-role or its --kube-group. */
void access_find_roles(unsigned role_terms, struct blob logins, struct blob option,
                       char ret[SSH_LOGINS_MAX_BYTES + 1]);

/* What the device and entry node of the question have shown, for a grant with --confirm or --devices. Zeroed, it opens neither. */
struct grant_presence {
    int64_t window_ends_ms; /* of their last confirmation of the grant; 0: there is none */
    bool can_confirm;       /* the subject is a user, and neither a guest nor a service account */
    bool node_is_approved;  /* never at an authority, or at another user's client node */
};

/* A row of access_grants. No string is NULL, and "" stands for an option that is not set. */
struct access_grant {
    const char *id, *subject_id, *reviewers_team_id;
    const char *hours, *ssh_logins, *db_roles, *kube_groups, *protocols, *access_rules;
    struct blob zone_rule;  /* of the time zone in `hours`, or empty */
    char *memory;           /* of those strings, if the grant owns them */
    int64_t expires_at_ms;  /* or ACCESS_NEVER */
    int64_t max_session_ms; /* or ACCESS_NEVER */
    int64_t confirm_ms;     /* 0: it needs no confirmation */
    struct grant_presence presence;
    enum access_record record;
    unsigned clipboard_shut; /* enum batch_way */
    unsigned role_terms;     /* enum role_term */
    bool of_team;
    bool temporary;                      /* an approved access request created it */
    bool selects_many, only_supplements; /* scope.h */
    bool approval, excludes_wireguard, needs_approved_device;
};

/* The grants of one subject that cover one resource, in any order. */
struct access_case {
    struct access_subject subject;
    struct access_resource resource;
    const struct access_grant *grants;
    size_t count;
};

/* --- the question --- */

enum device_kind {
    DEVICE_BROWSER, /* enters at an authority, which can record desktops and restrict their clipboard */
    DEVICE_CLIENT,
    DEVICE_WIREGUARD,
};

/* A zeroed device has no limits, but it is neither confirmed nor approved. */
struct access_device {
    enum device_kind kind;
    char organization[ORGANIZATION_MAX_BYTES + 1]; /* the only one that it can use; "": all */
    int64_t ends_ms;                               /* of its login; 0: never */
    char id[UUID_TEXT_MAX], entry_node_id[UUID_TEXT_MAX]; /* select each grant's `presence` */
};

struct access_question {
    struct access_device device;
    int64_t now_ms;
    bool ignore_hours; /* as if every schedule were open */
    /* As if no grant had --confirm or --devices. This is for questions that concern no particular device, and never for a lease. */
    bool assume_presence;
    /* NULL or "": the resource itself. Of a list "dev,root", one grant must open all. */
    const char *account;
    /* The grant of an existing lease or request, or NULL. It is preferred for as long as it applies. */
    const char *held_grant_id;
    int64_t approved_until_ms; /* the held grant needs no further approval before this time */
};

/* --- the answer --- */

enum access_verdict { ACCESS_DENY, ACCESS_REQUEST, ACCESS_ALLOW };

enum access_reason {
    ACCESS_BY_GRANT,   /* the state of the decisive grant explains the verdict, also a denial */
    ACCESS_NO_GRANT,   /* no grant covers the resource, or only supplements do */
    ACCESS_NO_ACCOUNT, /* grants cover the resource, but none has the account */
    ACCESS_USER_DISABLED,
    ACCESS_LOGIN_EXPIRED,
    ACCESS_OTHER_ORGANIZATION, /* the device is limited to another one */
};

/* In the order in which a grant is likely to interest a user. */
enum grant_state {
    GRANT_CHOSEN,    /* the lease is issued under it */
    GRANT_ADDS,      /* it adds accounts, access rules or time to the lease */
    GRANT_REDUNDANT, /* it applies, but another grant allows all that it does */
    GRANT_UNCONFIRMED, /* it opens no new connection, but the lease keeps it for those that are open */
    GRANT_REQUESTABLE,
    GRANT_SHADOWED, /* a desktop has one recording mode and one clipboard setting, and the chosen grant's differ */
    GRANT_NO_ROOM,    /* the lease has reached its limit of grants */
    GRANT_SUPPLEMENT, /* it would add sudo or groups to a lease, but no other grant gives one */
    GRANT_OUTSIDE_HOURS,
    GRANT_REQUIRES_BROWSER,
    GRANT_CANNOT_RECORD,
    GRANT_DEVICE_UNAPPROVED,
    GRANT_CANNOT_CONFIRM,
    GRANT_EXCLUDES_DEVICE, /* a WireGuard device, or one that is limited to an organization and so gets no roles */
    GRANT_NO_ROLE, /* it gives no role of this database, not even the default one */
    GRANT_EXPIRED,
};

/* What one grant means for this subject, device and resource. */
struct grant_part {
    const struct access_grant *grant;
    enum grant_state state;
    /* Unix accounts, Kubernetes groups or database roles: "dev,root". For a database, "" means the default role of its secret. */
    char accounts[SSH_LOGINS_MAX_BYTES + 1];
    enum access_record record; /* includes what the resource requires */
    unsigned clipboard_shut;
    int64_t expires_at_ms; /* of the grant, its approval or its confirmed connections */
    int64_t ends_ms;       /* the same, or the end of the current span of its schedule */
    /* New connections can begin before this time. It is ACCESS_NEVER without --confirm, and 0 if no lease can have the grant. */
    int64_t connect_until_ms;
    /* The serving node gets the grant with its conditions. That includes a grant whose schedule begins later. */
    bool in_lease;
    bool is_supplement; /* it has only +sudo and groups, and so allows no session */
};

struct access_decision {
    enum access_verdict verdict;
    enum access_reason reason;
    /* The grant that allows the account, that a request would be for, or that comes closest. NULL if there is none. */
    const struct grant_part *decisive;
    /* The grant of the lease, whatever the account. NULL if there can be no active lease. If it is GRANT_UNCONFIRMED, an existing
     * lease continues, but no new one is issued. */
    const struct grant_part *chosen;
    /* With `chosen`: the end of a lease that is issued now, which other grants can extend. */
    int64_t until_ms;
    bool has_window;          /* a grant of that lease has a confirmation window */
    struct grant_part *parts; /* one for each grant, the most permissive first */
    size_t count;
};

/* The decision points to the case's grants, but not into the case, so both can be moved. */
void access_decide(const struct access_case *c, const struct access_question *q,
                   struct access_decision *ret);
/* The verdict and the reason stay valid. */
void access_decision_fini(struct access_decision *d);

/* Whether `a` includes all accounts of `b`. The default role of a database counts as an account of its own. */
bool access_accounts_include(enum resource_kind kind, const char *a, const char *b);
/* Whether the grant concerns the account, or with "", a connection to the resource. Its state says whether it allows that now. */
bool grant_is_for_account(const struct grant_part *p, const char *account);
/* Whether the grant gives access now, without a request. */
bool grant_applies(const struct grant_part *p);
/* Whether a lease must end, because its open sessions may be unrecorded and its next grant requires a recording. */
bool access_requires_new_lease(const struct access_device *device, enum access_record from,
                               enum access_record to);
/* The longest that a lease or an approval lasts under this grant. */
int64_t grant_lease_life_ms(const struct access_grant *g);

#endif
