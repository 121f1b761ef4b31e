/* What others ask of providers. */
#ifndef RAP_AUTHORITY_NOUN_IDP_H
#define RAP_AUTHORITY_NOUN_IDP_H

#include "authority/state/fsm_impl.h"
#include "authority/state/provider.h"
#include "authority/state/rows.h"
#include "wire/messages/person_msg.h"

/* The bytes that an authority signs of what it saw at a provider, with the domain. */
#define IDP_SEEN_DOMAIN "rap-idp-seen"
void idp_seen_said(const char *cluster_id, const struct idp_seen *b, struct buf *out);

/* SQL: whether a manual confirmation of the provider's keys is obsolete, because a quorum of the voters has fetched the keys. From
 * LEVEL_31, a confirmation discards the earlier reports, so only later ones count. */
#define IDP_CONFIRMATION_IS_OBSOLETE(idp)                                                           \
    "(EXISTS (SELECT 1 FROM idp_sightings WHERE idp_id = " idp " AND node_id = '') AND (SELECT"     \
    " count(*) FROM idp_sightings z JOIN cluster_authorities a ON a.node_id = z.node_id AND"        \
    " a.status = 'voter' WHERE z.idp_id = " idp " AND z.kid = '') * 2 > (SELECT count(*) FROM"      \
    " cluster_authorities WHERE status = 'voter'))"
/* SQL, for the row i of idps: the provider identifies CI jobs or hosts (wire/messages/platform.h), and never logs in a user. */
#define IDP_IS_PLATFORM "(i.client_id = '')"
/* SQL, from LEVEL_30 on: an administrator supplied the keys of a Kubernetes cluster, and no authority fetches them. Many clusters
 * share one issuer URL, which resolves only inside each of them. */
#define IDP_HAS_FIXED_KEYS \
    "(i.type IS 'kubernetes' AND EXISTS (SELECT 1 FROM idp_sightings WHERE idp_id = i.id AND node_id = ''))"

/* Refuses a provider for CI jobs or hosts, where a command needs one that logs in users. */
int fsm_idp_refuse_platform(struct fsm_ctx *x, const char *idp_id);

/* A provider needs HTTPS unless it runs on the authority's own host, because only HTTPS says who answers. */
bool idp_is_url(struct blob url);

/* Whom a provider vouches for. */
struct vouched {
    char idp_id[UUID_TEXT_MAX], idp[NAME_MAX_BYTES + 1];
    char subject[256];
    char object_id[256];                /* Entra ID's claim oid, from LEVEL_31 on; "": unknown */
    char login[NAME_MAX_BYTES + 1];     /* what the provider calls them now: a label */
    char user[UUID_TEXT_MAX];           /* "": nobody yet */
    char display_name[256], email[256]; /* labels; "": the token has none */
    char groups_claim[IDP_CLAIM_MAX + 1];
    struct buf groups; /* each with a NUL behind it */
    bool has_groups;   /* it says of them, even if they are in none */
    int64_t at_ms;     /* it said so then */
    /* The device that signed in by this provider before, and has its time prolonged; "": a device signs in. */
    char device[UUID_TEXT_MAX];
    int64_t last_ms;
    char joins
        [UUID_TEXT_MAX]; /* who asks from a device of theirs, and is to be the same person; "": it is a new device */
};
/* What a device asks for to have its time prolonged. */
#define RENEW_TARGET "/v1/login/renew"
/* Checks that the token is this provider's and was made for this very device, and reads what it says. -ERR_BUSY: too
 * few authorities have seen the key that signed the token. The caller calls vouched_fini on ret, after errors too. */
int idp_vouches(struct db *db, unsigned level, const char *cluster_id, int64_t now_ms,
                const struct person_proof *p, struct blob token, struct vouched *ret,
                struct errmsg *em);
void vouched_fini(struct vouched *v);
/* If the token has no groups claim, returns the number of teams that the user is in through a group, and names the first. */
#define IDP_TEAMS_NAMED 3
#define IDP_TEAM_NAMES_MAX ((size_t)(IDP_TEAMS_NAMED + 1) * (NAME_MAX_BYTES + 3))
int idp_teams_without_claim(struct db *db, const struct vouched *v, char ret[IDP_TEAM_NAMES_MAX]);
/* Keeps a user whom an administrator removed from coming back just because a provider still knows that user. */
int fsm_idps_forget_user(struct fsm_ctx *x, const char *user_id, const char *login);
/* The providers whose sign-in address the authorities agree on (or, without `agreed`, the others), by name: id, name,
 * type, client_id, sign_in_url. */
struct db_stmt *idps_listed(struct fsm *f, bool agreed);
/* The next three statements say where a provider is asked: id, name, issuer, client_id, ca, local_allowed.
 * idp_named finds the provider by that name. */
struct db_stmt *idp_named(struct fsm *f, const char *name);
/* The provider of the login on the device with this key (in hex). The row also has type and sign_in_url. */
struct db_stmt *idp_of_device(struct fsm *f, const char *key);
/* The providers whose keys are fetched; unseen: this authority has recorded nothing of the provider, or its report would end a manual confirmation;
 * others_at: when another authority last saw something new there. */
struct db_stmt *idps_to_look_at(struct fsm *f, const char *self);
/* The same columns for the provider with this id, and groups_claim. */
struct db_stmt *idp_with_id(struct fsm *f, const char *id);
/* The providers with this issuer, of which there may be several: id, and whether authorities fetch its keys (fetched). */
struct db_stmt *idps_of_issuer(struct fsm *f, const char *issuer);
/* Whether the state already has exactly this sighting from this authority, and a report would end no manual confirmation. */
bool idp_seen_is_known(struct fsm *f, const struct idp_seen *b);

#endif
