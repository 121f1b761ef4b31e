/* What the files of this folder share. */
#ifndef RAP_AUTHORITY_NOUN_SCIM_IMPL_H
#define RAP_AUTHORITY_NOUN_SCIM_IMPL_H

#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/scim/status.h"

#define SCIM_EXPIRE_STEP 2000 /* rows that one command deletes */

/* SQL: the users who have an account at the issuer ?1 that matches the externalId ?2. */
#define SCIM_MATCHED_USERS                                                                     \
    "SELECT user_id FROM idp_people WHERE subject = ?2 AND issuer = ?1 UNION SELECT user_id FROM" \
    " idp_people WHERE object_id = ?2 AND issuer = ?1"
/* The same with its former users, from LEVEL_SCIM_FORMER_LINKS on. */
#define SCIM_USERS_OF_ACCOUNT                                                                     \
    "SELECT id FROM admin_users WHERE id IN (" SCIM_MATCHED_USERS " UNION SELECT user_id FROM"    \
    " idp_former_links WHERE (subject = ?2 OR object_id = ?2) AND issuer = ?1) ORDER BY id"

/* SQL: a time of the log that can be compared with a token. A time after `now` is from before the clock was set back. */
#define SCIM_TIME(at, now) "iif(" at " > " now ", (SELECT coalesce(max(set_at), " at ") FROM cluster_clock), " at ")"

/* SQL: the owners who can log in: on a device without an end, with a factor, or with an account at a provider. An invite
 * code and a service account key do not count. */
#define SCIM_OWNERS_WITH_LOGIN                                                                     \
    "SELECT u.id, u.login FROM admin_role_bindings r JOIN admin_users u ON u.id = r.user_id WHERE" \
    " r.role = 'owner' AND u.status = 'active' AND (EXISTS (SELECT 1 FROM admin_devices WHERE"     \
    " user_id = u.id AND trust_state <> 'revoked' AND expires_at IS NULL AND organization_id IS"   \
    " NULL) OR EXISTS (SELECT 1 FROM admin_factors WHERE user_id = u.id AND organization_id IS"    \
    " NULL) OR EXISTS (SELECT 1 FROM idp_people p JOIN idps i ON i.id = p.idp_id WHERE p.user_id"  \
    " = u.id))"

struct scim_resource {
    int64_t seq; /* 0: there is none */
    char id[UUID_TEXT_MAX];
    char external_id[SCIM_TEXT_MAX + 1], display_name[SCIM_TEXT_MAX + 1];
    bool active;
};

/* The statement with the issuer as ?1 and the externalId as ?2. */
static inline struct db_stmt *scim_select(struct db *db, const char *sql, const char *issuer,
                                          const char *external_id)
{
    struct db_stmt *st = fsm_select(db, sql, issuer);
    db_bind_text(st, external_id);
    return st;
}

/* --- directory.c --- */
/* Reads the earlier externalId that the user's deactivations and removals still reach. Returns 1, 0 or an error. */
int fsm_scim_former_id(struct fsm_ctx *x, int64_t seq, char ret[SCIM_TEXT_MAX + 1]);

/* --- blocks.c --- */
/* Blocks the account and disables its users. It spares the last owner, and only then writes a name to `ret_spared`. */
int fsm_scim_block(struct fsm_ctx *x, const struct scim_directory *d, const char *external_id,
                   char ret_spared[NAME_MAX_BYTES + 1]);
/* Does nothing while the account is inactive in the directory of another provider with the same issuer. */
int fsm_scim_reactivate(struct fsm_ctx *x, const struct scim_directory *d, const char *external_id);
/* Sets `ret_disabled` if SCIM had not disabled the user yet. */
int fsm_scim_disable_user(struct fsm_ctx *x, const char *user_id, const char *issuer,
                          bool *ret_disabled);
int fsm_scim_audit_spared(struct fsm_ctx *x, const char *user_id);

/* --- exemptions.c --- */
struct scim_block_result {
    bool has_disabled;
    char spared[NAME_MAX_BYTES + 1]; /* the name of the last owner, or "" */
};
/* Disables the current and former users of an account, and defers that for the last owner. */
int fsm_scim_disable_users(struct fsm_ctx *x, const char *issuer, const char *external_id,
                           struct scim_block_result *result);
/* Overrides the blocks that are in force against the user. */
int fsm_scim_exempt_user(struct fsm_ctx *x, const char *user_id);

/* --- refusals.c; these do nothing below LEVEL_SCIM_REFUSALS --- */
int fsm_scim_refusals_note(struct fsm_ctx *x, const struct scim_note *note);
/* Call for an accepted request. `resource_id` is the user or group that it changes, or "". */
int fsm_scim_refusals_end(struct fsm_ctx *x, const char *idp_id, const char *resource_id);

/* --- members.c --- */
int fsm_scim_members_change(struct fsm_ctx *x, const struct scim_directory *d,
                            const struct scim_resource *group, const struct scim_change *c);
/* Records the removal of all members under each name or id that the group loses. `after` is NULL for a deletion. */
int fsm_scim_group_names_end(struct fsm_ctx *x, const struct scim_directory *d,
                             const struct scim_resource *before, const struct scim_resource *after);
/* Ends the team memberships of the removals that the two functions above have recorded, up to a limit. */
int fsm_scim_removals_apply(struct fsm_ctx *x);
/* Deletes a user or a group with its rows in scim_members, and adds the number of rows to `ret_rows`. */
int fsm_scim_resource_delete(struct fsm_ctx *x, int64_t seq, size_t *ret_rows);
/* Drops the groups of the token that predate a removal. */
int scim_drop_removed_groups(struct db *db, const char *issuer, int64_t now_ms, struct vouched *v);

#endif
