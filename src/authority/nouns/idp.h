/* What others ask of providers. */
#ifndef RAP_AUTHORITY_NOUN_IDP_H
#define RAP_AUTHORITY_NOUN_IDP_H

#include "authority/state/fsm_impl.h"
#include "authority/state/provider.h"
#include "authority/state/rows.h"
#include "wire/person_msg.h"

/* The bytes that an authority signs of what it saw, with the domain. */
#define IDP_SEEN_DOMAIN "rap-idp-seen"
void idp_seen_said(const char *cluster_id, const struct idp_seen *b, struct buf *out);

/* Elsewhere than on the authority's own host only HTTPS says whom one talks to. */
bool idp_is_url(struct blob url);

/* Whom a provider vouches for. */
struct vouched {
    char idp_id[UUID_TEXT_MAX], idp[NAME_MAX_BYTES + 1];
    char subject[256];
    char login[NAME_MAX_BYTES + 1]; /* what the provider calls them now: a label */
    char user[UUID_TEXT_MAX];       /* "": nobody yet */
    struct buf groups;              /* each with a NUL behind it */
    bool has_groups;                /* it says of them, even if they are in none */
    int64_t at_ms;                  /* it said so then */
    /* Of a device that signed in by it before, and has its time prolonged; "": it signs in. */
    char device[UUID_TEXT_MAX];
    int64_t last_ms;
    char joins
        [UUID_TEXT_MAX]; /* who asks from a device of theirs, and is to be the same person; "": it is a new device */
};
/* What a device asks for to have its time prolonged. */
#define RENEW_TARGET "/v1/login/renew" /* from LEVEL_27 on */
/* What the token says, if it is this provider's, for this very device. -ERR_BUSY: signed with a key that too few authorities have
 * seen yet. ret is to be ended either way. */
int idp_vouches(struct db *db, unsigned level, const char *cluster_id, int64_t now_ms,
                const struct person_proof *p, struct blob token, struct vouched *ret,
                struct errmsg *em);
void vouched_fini(struct vouched *v);
/* Whom an administrator removed does not come back because their provider still knows them. */
int fsm_idps_forget_user(struct fsm_ctx *x, const char *user_id, const char *login);
/* By name, those of which it is agreed where people sign in, or the others: id, name, client_id, sign_in_url. */
struct db_stmt *idps_listed(struct db *db, bool agreed);
/* The next three say where a provider is asked: issuer, client_id, ca, local_allowed. The first two have its name, too. */
struct db_stmt *idp_named(struct fsm *f, const char *name);
/* The one by which somebody signed in on the device of this key (in hex). From LEVEL_27 on. */
struct db_stmt *idp_of_device(struct fsm *f, const char *key);
/* All, with id; unseen: this authority has recorded nothing of it; others_at: when another one last saw something new. */
struct db_stmt *idps_to_look_at(struct fsm *f, const char *self);
/* Several may have one issuer: id. */
struct db_stmt *idps_of_issuer(struct db *db, const char *issuer);
/* Whether the state has the same of this authority already. */
bool idp_seen_is_known(struct db *db, const struct idp_seen *b);

#endif
