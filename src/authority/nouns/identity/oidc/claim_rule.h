/* Rules that admit a CI job or a host by the OIDC token of its platform (decision 0190). A rule takes the place of the secret in a
 * service account key or a join token, whose row stores it. Everything here needs LEVEL_31. */
#ifndef RAP_AUTHORITY_NOUN_CLAIM_RULE_H
#define RAP_AUTHORITY_NOUN_CLAIM_RULE_H

#include "authority/state/fsm_impl.h"

#define CLAIM_RULE_TEXT_MAX (RULE_CLAIMS_MAX * (2 * RULE_CLAIM_BYTES_MAX + 3) + 2)

struct claim_rule {
    char id[UUID_TEXT_MAX]; /* of the row that stores the rule */
    char idp_id[UUID_TEXT_MAX];
    char claims
        [CLAIM_RULE_TEXT_MAX]; /* a JSON array of NAME=VALUE, in which * and ? are wildcards */
    bool unbound;              /* also accepts a token whose audience names only the cluster */
};

/* Validates a new rule, whose other members are set, and fills in its claims from a list of NAME=VALUE. */
int fsm_claim_rule_prepare(struct fsm_ctx *x, const struct mp_list *claims,
                           struct claim_rule *rule);
/* Reads the columns id, idp_id, claims and unbound of the current row. */
void claim_rule_read(struct db_stmt *st, struct claim_rule *ret);
/* Adds the provider and the claims of a rule to the details of an audit event. */
void claim_rule_audit(struct db *db, const struct claim_rule *rule, struct fsm_json *j);

/* A platform's token, with the public key of the device or node that it is to admit. */
struct platform_proof {
    struct blob token, public_key;
};

#define PLATFORM_LABEL_MAX 256
struct platform_identity {
    char label[PLATFORM_LABEL_MAX]; /* such as "acme/web run 4711" or "rap pod k1-0" */
    char subject[1024];             /* the issuer, a space and the claim sub */
};

/* Refuses a token that the rule does not admit, or that was used before. It changes nothing, so an authority can call it before it
 * proposes a command. -ERR_BUSY: too few authorities have seen the signing key yet. */
int fsm_claim_rule_check(struct fsm_ctx *x, const struct claim_rule *rule,
                         const struct platform_proof *proof);
/* Checks the token and uses it up. Adds the provider, the rule and the claims that identify the job or host to `audit`. */
int fsm_claim_rule_admit(struct fsm_ctx *x, const struct claim_rule *rule,
                         const struct platform_proof *proof, struct fsm_json *audit,
                         struct platform_identity *ret);

#endif
