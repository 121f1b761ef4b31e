/* An access decision in the form in which listings and plans show it. */
#ifndef RAP_AUTHORITY_NOUN_SUMMARY_H
#define RAP_AUTHORITY_NOUN_SUMMARY_H

#include "authority/nouns/access/grants/evaluate.h"
#include "base/buf.h"
#include "base/db.h"

/* These names are part of the API. */
const char *access_verdict_name(enum access_verdict verdict);
const char *grant_state_name(enum grant_state state);
const char *access_record_name(enum access_record record); /* NULL for RECORD_OFF */

/* Writes null for "". */
void access_put_text(struct mp_writer *w, struct mp_doc *d, const char *key, const char *text);

/* Whether the subject's own lists have the resource: a grant has not expired, and the device may use the organization. */
bool access_is_offered(const struct access_decision *d);

/* Whether the grant gives or offers something that the other grants do not, now or after the chosen grant has ended. */
bool grant_can_matter(const struct access_decision *d, const struct grant_part *p);

#define ACCOUNTS_LISTED_MAX_BYTES 4096

/* Lists of the form "dev,root". */
struct access_accounts {
    char allowed[ACCOUNTS_LISTED_MAX_BYTES + 1];
    char requestable[ACCOUNTS_LISTED_MAX_BYTES + 1]; /* only those that are not allowed */
};
void access_sum_accounts(const struct access_decision *d, struct access_accounts *ret);
enum listed_names { LIST_ACCOUNTS, LIST_PERSONAL_TERMS, LIST_BOTH };
/* Writes a list for a client. +me counts as an account, and appears as personal_name. The other + names are the personal terms. */
void access_put_accounts(struct mp_writer *w, struct mp_doc *d, const char *key,
                         const char *accounts, const char *personal_name, enum listed_names wanted);
/* Writes the member `confirmations`: the grants for the account that a confirmation opens, or has opened. Returns false and writes
 * nothing if there are none. The account "" stands for all. */
bool access_put_confirmations(const struct access_decision *decision, const char *account,
                              const char *personal_name, struct mp_writer *w, struct mp_doc *d);
/* Writes confirm_device_id and confirm_node_id, which access_confirm takes with those grants. */
int access_put_confirming_device(struct db *db, const struct access_device *device,
                                 struct mp_writer *w, struct mp_doc *d);

/* Appends the rules that a tunnel has now, or would have once it may open, as far as they fit. Appends nothing for a whole subnet. */
void access_sum_rules(const struct access_decision *d, struct buf *out);

#endif
