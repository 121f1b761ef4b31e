/* The ACME section of an ingress node's configuration, and the messages between the node and its ACME client. */
#ifndef RAP_WIRE_ACME_MSG_H
#define RAP_WIRE_ACME_MSG_H

#include "base/err.h"
#include "wire/nouns/acme.h"
#include "wire/nouns/cluster.h"

#define ACME_CHAIN_MAX 32768
#define ACME_RENEWAL_ID_MAX 255
#define ACME_MESSAGE_MAX 65536
#define ACME_PROBE_ANSWER "this cluster" /* to the challenge whose token is the cluster's ID */
#define ACME_RETRY_AFTER_MAX_MS (7U * 24 * 3600 * 1000)

#define CONFIG_ACME_FIELDS(X, T)                                   \
    X(T, 1, STR, domain, ACME_DOMAIN_MAX, MSG_REQUIRED)            \
    X(T, 2, STR, directory, ACME_URL_MAX, MSG_REQUIRED)            \
    X(T, 3, STR, ca, ACME_CA_MAX, 0) /* as of provider_ca_read */  \
    X(T, 4, STR, email, ACME_EMAIL_MAX, 0)                         \
    X(T, 5, LIST, names, ACME_APPLICATIONS_MAX + 1, 0) /* of bin: config_acme_name, the most important first */
MSG_DECLARE(config_acme, CONFIG_ACME_FIELDS)

#define CONFIG_ACME_NAME_FIELDS(X, T)                                                        \
    X(T, 1, STR, label, ACME_LABEL_MAX, 0)                                                   \
    X(T, 2, I64, not_before_ms, 0, 0) /* of this node's next claim */                        \
    X(T, 3, I64, expires_at_ms, 0, 0) /* as this node has reported it */                     \
    X(T, 4, ID, attempt, 0, 0)        /* this node's open claim */                           \
    X(T, 5, STR, thumbprint, ACME_THUMBPRINT_BYTES, 0) /* of the latest open claim of any node */
MSG_DECLARE(config_acme_name, CONFIG_ACME_NAME_FIELDS)

enum acme_task {
    ACME_ORDER = 1, /* create an order, and have its name validated */
    ACME_COLLECT, /* finalize order_url with the CSR, unless that is done, and download the certificate */
    ACME_RENEWAL_INFO,
};
#define ACME_JOB_FIELDS(X, T)                                                   \
    X(T, 1, U64, task, 0, MSG_REQUIRED)                                         \
    X(T, 2, STR, directory, ACME_URL_MAX, MSG_REQUIRED)                         \
    X(T, 3, STR, ca, ACME_CA_MAX, 0)                                            \
    X(T, 4, STR, email, ACME_EMAIL_MAX, 0)                                      \
    X(T, 5, BIN, binding_file, 4096, 0) /* the option acme-eab */               \
    X(T, 6, FIX, account_seed, 32, MSG_REQUIRED)                                \
    X(T, 7, STR, name, ACME_NAME_MAX, MSG_REQUIRED)                             \
    X(T, 8, STR, renewal_id, ACME_RENEWAL_ID_MAX, 0) /* of the certificate in use */ \
    X(T, 9, STR, order_url, ACME_URL_MAX, 0)                                    \
    X(T, 10, BIN, csr, 4096, 0)
MSG_DECLARE(acme_job, ACME_JOB_FIELDS)

#define ACME_RESULT_FIELDS(X, T)                                                \
    X(T, 1, STR, error, ACME_ERROR_MAX, 0)                                      \
    X(T, 2, U64, retry_after_ms, 0, 0)                                          \
    X(T, 3, STR, order_url, ACME_URL_MAX, 0) /* of ACME_ORDER */                \
    X(T, 4, FLAG, order_is_void, 0, 0)       /* ACME_COLLECT can never succeed with it */ \
    X(T, 5, BIN, chain, ACME_CHAIN_MAX, 0)   /* PEM */                          \
    X(T, 6, STR, renewal_id, ACME_RENEWAL_ID_MAX, 0)                            \
    X(T, 7, I64, from_ms, 0, 0) /* the chain's validity, or the suggested window for the renewal */ \
    X(T, 8, I64, until_ms, 0, 0)
MSG_DECLARE(acme_result, ACME_RESULT_FIELDS)

/* The file DATA-DIR/https/NAME. */
#define ACME_FILE_FIELDS(X, T)                                                  \
    X(T, 1, STR, directory, ACME_URL_MAX, 0) /* of the CA that issued the chain */ \
    X(T, 2, BIN, chain, ACME_CHAIN_MAX, 0)                                      \
    X(T, 3, BIN, key, 4096, 0)                                                  \
    X(T, 4, I64, valid_from_ms, 0, 0)                                           \
    X(T, 5, I64, expires_at_ms, 0, 0)                                           \
    X(T, 6, STR, renewal_id, ACME_RENEWAL_ID_MAX, 0)                            \
    X(T, 7, I64, renew_at_ms, 0, 0)                                             \
    X(T, 8, I64, ask_at_ms, 0, 0) /* for renewal information */                 \
    /* An order whose certificate is not stored yet: */                         \
    X(T, 9, STR, order_directory, ACME_URL_MAX, 0)                              \
    X(T, 10, STR, order_url, ACME_URL_MAX, 0)                                   \
    X(T, 11, BIN, order_key, 4096, 0)                                           \
    X(T, 12, BIN, order_csr, 4096, 0) \
    X(T, 13, U64, checksum, 0, 0) /* of the chain and the keys */
MSG_DECLARE(acme_file, ACME_FILE_FIELDS)

/* Whether the text needs no escapes in JSON, a URL's place in a request, or a header. */
bool acme_text_is_plain(struct blob text);
/* Shortens a text for a field `error`, and replaces quotes and what is not printable ASCII. Returns the content of `ret`. */
struct blob acme_error_text(const char *text, char ret[ACME_ERROR_MAX + 1]);
/* Checks the ACME fields of an update. -ERR_INVALID. The log's replay depends on the result. */
int acme_settings_check(const struct cluster_update *b, struct errmsg *em);

#endif
