/* The cluster's ACME settings, and the ledger of the ingress nodes' orders (decision 0360).
 *
 * A node orders a certificate only while it holds the claim on the name. The claim tells the other ingress nodes whose challenges to
 * answer. It is committed before the CA is contacted, so the backoff and the rate limits also hold for a node that keeps crashing. */
#ifndef RAP_AUTHORITY_NOUN_ACME_H
#define RAP_AUTHORITY_NOUN_ACME_H

#include "authority/state/prepare.h"
#include "authority/state/rows.h"

/* acme_settings.c */
int acme_make_role_id(struct prepare *p, void *update);
int fsm_acme_update(struct fsm_ctx *x, const struct cluster_update *b);
/* Adds the member `acme` to the cluster's document. */
void acme_settings_put(struct fsm *f, struct mp_writer *w, struct mp_doc *d);

/* acme_orders.c */
#define ACME_FAILED_ATTEMPTS_FREE 4
#define ACME_FAILED_ATTEMPT_MS (12 * 60000) /* Let's Encrypt forgives one failed validation in this time */
/* Whether the step would change the state. */
bool acme_step_is_due(struct fsm *f, const struct acme_step *step, int64_t now_ms);
/* For each node with a problem: node_id, node_name, and the name, problem and expires_at of the most urgent of its `total`. */
struct db_stmt *acme_problems(struct db *db, int64_t now_ms);

#endif
