/* What others ask of certificates of nodes. */
#ifndef RAP_AUTHORITY_NOUN_CERTIFICATE_H
#define RAP_AUTHORITY_NOUN_CERTIFICATE_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "authority/nouns/membership/membership.h"

/* 1 banned, 0 not. */
int fsm_is_banned(struct fsm_ctx *x, const char *fingerprint);
int fsm_ban(struct fsm_ctx *x, const char *fingerprint, struct blob reason, int64_t not_after_ms);
/* Refused: no such record, times, public key against its fingerprint, serial in use (S8). */
int fsm_cert_decode(struct fsm_ctx *x, struct blob in, struct cmd_cert *ret);
/* Refused with -ERR_NOT_AUTHORITY unless a present authority's CA is above it. */
int fsm_cert_issuer_known(struct fsm_ctx *x, const struct cmd_cert *c);
int fsm_identity_insert(struct fsm_ctx *x, const char *node_id, const struct cmd_cert *c);

/* The new certificate becomes the active one, the one before it overlaps until it expires (S8).
 * Refused: another key, a banned key. */
int fsm_cert_rotate(struct fsm_ctx *x, const struct fsm_node *n, const struct cmd_cert *cert);
/* Decodes a cmd_cert, checks its issuer, and calls fsm_cert_rotate. */
int fsm_cert_replace(struct fsm_ctx *x, const struct fsm_node *n, struct blob record);
/* Appends the active certificate of a node, and that of its issuer; nothing when there is none. */
void node_certificate(struct db *db, const char *node_id, struct buf *leaf, struct buf *issuer);
/* The key in the node's active certificate. False: the node has no such certificate. */
bool node_public_key(struct db *db, const struct uuid *node_id, uint8_t ret[PKI_KEY_BYTES]);

#endif
