/* HTTPS certificates that ingress nodes get from an ACME server (decision 0360). The settings are fields of cluster_update. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(https_certificate, COL("NODE", "node_name", TEXT) COL("NAME", "name", TEXT) COL("STATE", "state", STATE)
       COL("EXPIRES", "expires_at", TIME) COL("NEXT TRY", "retry_at", TIME) COL("PROBLEM", "problem", TEXT)
       KEYS(TEXT, "id node_id")
       KEYS(TEXT, "label", "The first label of a web application's name; null for the web console"))

QUERY(cluster, certificates, https_certificates, AUDITOR, "/v1/cluster/certificates",
    "List the HTTPS certificates that ingress nodes get by ACME", .fields = {PAGE},
    .many = true, .answer = "https_certificate",
    .empty = "No ingress node uses ACME. `rap cluster show` has the settings and the ingress nodes.")

EVENTS("cluster_acme_changed", "certificate_obtained")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_ACME_H)
#define RAP_WIRE_NOUN_ACME_H

#include "wire/msg.h"

#define ACME_LETS_ENCRYPT "https://acme-v02.api.letsencrypt.org/directory"
#define ACME_NODE_FACT "acme" /* "on": the node orders its certificates */
#define ACME_APPLICATIONS_MAX 1000
#define ACME_DOMAIN_MAX 160 /* leaves room for a label, also in a file name */
#define ACME_LABEL_MAX 63
#define ACME_NAME_MAX 253
#define ACME_URL_MAX 1024
#define ACME_CA_MAX 4000
#define ACME_EMAIL_MAX 254
#define ACME_ERROR_MAX 300
#define ACME_THUMBPRINT_BYTES 43

/* A node reports this in its heartbeats until its configuration shows the effect. With a thumbprint, it asks for the claim on a name.
 * Without one, it states which certificate it has, and ends the claim of `attempt`. An empty label is the web console. */
#define ACME_STEP_FIELDS(X, T)                                                       \
    X(T, 1, ID, node_id, 0, 0) /* set by the leader */                               \
    X(T, 2, STR, label, ACME_LABEL_MAX, 0)                                           \
    X(T, 3, STR, name, ACME_NAME_MAX, MSG_REQUIRED)                                  \
    X(T, 4, ID, attempt, 0, 0)                                                       \
    X(T, 5, STR, thumbprint, ACME_THUMBPRINT_BYTES, 0) /* of the node's account key */ \
    X(T, 6, I64, valid_from_ms, 0, 0)                                                \
    X(T, 7, I64, expires_at_ms, 0, 0) /* 0: it has none from the current CA */       \
    X(T, 8, STR, error, ACME_ERROR_MAX, 0)                                           \
    X(T, 9, U64, retry_after_ms, 0, 0) /* as the CA requested */                    \
    X(T, 10, FLAG, has_order, 0, 0)    /* it has stored an order, which may have a certificate */
MSG_DECLARE(acme_step, ACME_STEP_FIELDS)
#define ACME_STEP_MAX_BYTES 1024

#endif
