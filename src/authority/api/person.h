/* People who ask over HTTPS: whose device signed it, what they may, and what of the answer is theirs to see. */
#ifndef RAP_AUTHORITY_PERSON_H
#define RAP_AUTHORITY_PERSON_H

#include "authority/authority_impl.h"
#include "authority/state/tenant_view.h"

/* What was signed, and guessed, lately. */
struct person_memory;
struct guesses *person_guesses(struct authority *a);
/* Only a correct password adds an entry to this table, so a flood of failed logins cannot evict a user's count. */
struct guesses *person_totp_guesses(struct authority *a);
void person_memory_free(struct person_memory *m); /* NULL-safe */

struct person_who {
    char user[UUID_TEXT_MAX]; /* "": the call is no person's */
    char login[NAME_MAX_BYTES + 1], device[NAME_MAX_BYTES + 1];
    char reach[ORGANIZATION_MAX_BYTES +
               1]; /* the device is good for this organization alone; "": for all */
    bool scoped;   /* sees and changes what is an organization's of theirs */
};

struct person_wants {
    const char *method;
    struct blob args;
    bool dry_run;
    bool arrived;            /* it came to this authority first, where it counts once */
    const char *totp;        /* if it has arrived: header Rap-Totp, or NULL */
    uint64_t *ret_totp_step; /* receives the step of that code */
};
/* Derives the method and the arguments of a request that another node has passed on. Authenticates it first if it has
 * a body. */
int person_read_request(struct authority *a, const struct person_call *c, char ret_method[48],
                        struct buf *args, bool *ret_dry_run, struct errmsg *em);
/* Whether the person who signed it may have this method. The errors tell people what to do; ret says who it was even
 * if they lack only the right, or a factor's confirmation. */
int person_admit(struct authority *a, const struct person_call *c, const struct person_wants *wants,
                 struct person_who *ret, struct errmsg *em);
/* For a call that was admitted: checks the device and the roles against the state as it is now, and updates `who`. */
int person_admit_again(struct authority *a, struct blob person, const char *method,
                       struct blob args, struct person_who *who, struct errmsg *em);
/* Refused unless one of the user's roles allows the method. Updates who->scoped. */
int person_may_call(struct authority *a, const char *method, struct person_who *who,
                    struct errmsg *em);
/* Whether the device signed this for this cluster (nil: for any), lately. */
int person_check(const struct uuid *cluster_id, int64_t now_ms, const struct person_call *c,
                 uint8_t ret_touch[PKI_HASH_BYTES], struct errmsg *em);

/* confirm.c: whether a factor of theirs signed it, too, or need not. */
int person_confirmed(struct authority *a, const struct person_call *c,
                     const struct person_wants *wants, const struct person_who *who,
                     const uint8_t touch[PKI_HASH_BYTES], struct errmsg *em);
/* confirm.c: the same for linking an SSO account, before its authorization code is used up. Sets call->totp_step. */
int person_link_confirmed(struct authority *a, struct authority_call *call,
                          const struct person_call *c, const uint8_t touch[PKI_HASH_BYTES],
                          struct errmsg *em);

/* Finds who signed a call that was admitted. */
void person_find(struct authority *a, struct blob person, struct person_who *ret);

/* The id of the request that was signed: the leader holds a call against it, also one that only reads. */
struct uuid person_request(struct blob person);
/* Writes what the log keeps of the call. */
void person_put_proof(const struct person_call *c, uint64_t totp_step, struct buf *out);
/* As person_put_proof, with a hash of the body. */
void person_put_proof_only(const struct person_call *c, struct buf *out);

/* --- tenant_fields.c --- */
/* Copies the method's answer, with null in every field that is not listed for tenants. */
int tenant_filter_answer(const struct method *m, struct blob doc, struct buf *out);
/* Whose view of the state this call gets. The result points into `who`. */
struct tenant person_tenant(const struct person_who *who, const struct method *m);

#endif
