/* What others ask of users. */
#ifndef RAP_AUTHORITY_NOUN_USER_H
#define RAP_AUTHORITY_NOUN_USER_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* SQL: the document of a user or team lists at most 1,024 grant targets, because a command's result is stored in the state and
 * must fit into one frame. Below level 30 a cluster has at most 1,024 resources, so the limit changes no stored result. */
#define LIMIT_TARGETS " LIMIT 1024"
#define FSM_SQL_USER                                                                          \
    "SELECT u.id, u.cluster_id, u.login, u.status,"                                            \
    " (SELECT json_group_array(name) FROM (SELECT name FROM admin_devices WHERE user_id = u.id" \
    "  AND trust_state <> 'revoked' ORDER BY id)) AS devices,"                                 \
    " (SELECT json_group_array(name) FROM (SELECT r.name FROM access_grants g JOIN"            \
    "  organization_resources r ON r.id = g.resource_id WHERE g.subject_kind = 'user'"         \
    "  AND g.subject_id = u.id ORDER BY r.name" LIMIT_TARGETS ")) AS resources,"               \
    " u.created_by_user_id, u.created_at, u.updated_at FROM admin_users u"
/* For queries. Answers to commands are state, and keep FSM_SQL_USER. */
#define FSM_SQL_USER_NOW                                                                      \
    "SELECT q.*, (SELECT json_group_array(role) FROM (SELECT b.role || CASE b.organization_id" \
    " WHEN '' THEN '' ELSE '@' || b.organization_id END AS role FROM admin_role_bindings b"    \
    " WHERE b.user_id = q.id ORDER BY 1)) AS roles FROM (" FSM_SQL_USER ") q"
/* From LEVEL_FACTORS on a one-time code is found by an id that its holder derives from it. Gives the older codes that
 * id. */
int fsm_codes_begin(struct fsm_ctx *x);

struct user_row {
    char id[UUID_TEXT_MAX];
    char login[NAME_MAX_BYTES + 1];
    bool disabled;
};

/* Refused with -ERR_NOT_FOUND, or if the caller may not manage this user. */
int fsm_user_get(struct fsm_ctx *x, const struct uuid *user_id, struct user_row *ret);
/* Creates a user for whom a provider vouches. The login is `wanted`, with a number behind it when somebody has that
 * login. */
int fsm_user_vouched(struct fsm_ctx *x, const char *wanted, struct user_row *ret);
/* Creates a user without an invite code. The caller has checked the right to do so. */
int fsm_user_create_bare(struct fsm_ctx *x, const struct uuid *id, struct blob login);
/* Ends the leases and the computers of a device (`by` is "device") or of a user. */
int fsm_access_end(struct fsm_ctx *x, const char *by, const char *id, const char *reason);
/* The id of this login, or "nobody", which then fails as a wrong password does: it takes as long, and says as much. */
void user_by_login(struct fsm *f, const char *login, char ret[UUID_TEXT_MAX]);
/* sign_in.c. Refuses a login or a connection of a disabled user. */
int fsm_user_refuse_disabled(struct fsm_ctx *x, const char *id, const char *login);
bool user_is_disabled(struct db *db, const char *id, char ret_login[NAME_MAX_BYTES + 1]);
/* The hash of the one-time code with this id, if the code still counts. */
bool user_code_find(struct fsm *f, struct blob code_id, int64_t now_ms,
                    uint8_t ret_hash[PKI_HASH_BYTES]);
/* Whether there is a one-time code with this hash, even an expired one. */
bool user_code_exists(struct db *db, struct blob code_hash);

#endif
