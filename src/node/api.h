/* The API over HTTPS: what its port shows, and the people who come by it. */
#ifndef RAP_NODE_API_H
#define RAP_NODE_API_H

#include "admin/server/api.h"
#include "fabric/https/https.h"
#include "node/node_impl.h"

/* n->api_identity, NULL without --api and --api-cert. The certificate for browsers may come later. */
void node_api_identity(struct node *n);
/* Gives a node without these options a self-signed certificate, for the names that have no other. */
void node_api_self_sign(struct node *n);
/* How the certificate for browsers is; false: nobody named one. */
bool node_api_shown(const struct node *n, struct https_shown *ret);

/* calls.c. admin_config.call, with the node as data. A call without `person` has the rights of a local administrator. */
void node_call(void *data, struct admin_call *c);
void node_refuse_call(struct admin_call *c, int rc, const struct errmsg *em);

/* Decides a call of ADMIN_AUTHENTICATE. */
int node_authenticate(struct node *n, const struct admin_call *c, struct errmsg *em);
/* Whether a person may have what they ask for from another host; the call has their actor_id from then on. 0 for every other
 * call. */
int node_person(struct node *n, struct admin_call *c, struct errmsg *em);
/* End *ret with api_request_fini. */
int node_parse_request(const struct person_call *p, struct api_request *ret, struct errmsg *em);
/* authority_config.read_request */
int node_read_request(void *data, const struct person_call *p, char ret_method[48],
                      struct buf *args, bool *ret_dry_run, struct errmsg *em);

/* doors.c: of part calls */
void node_doors_document(struct node *n, struct mp_writer *w, struct mp_doc *doc);
void node_doors_report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes);
void node_doors_metrics(struct node *n, struct prom *p);
/* Adds a string to the heartbeat's facts, if it fits. The string must need no JSON escapes. */
void node_add_fact(struct node *n, struct heartbeat *hb, const char *key, const char *fmt, ...)
    PRINTF_LIKE(4, 5);

#endif
