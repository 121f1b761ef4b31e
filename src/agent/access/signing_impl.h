/* The login of a serving node for one stream. signing.c moves its bytes, signing_rights.c chooses its role or groups, and
 * signing_secret.c obtains its secret. */
#ifndef RAP_AGENT_ACCESS_SIGNING_IMPL_H
#define RAP_AGENT_ACCESS_SIGNING_IMPL_H

#include "agent/access/egress_impl.h"
#include "agent/credential_injection/sign_in.h"
#include "fabric/https/tls_out.h"

struct writing;
struct signing {
    struct access *a;
    struct stream *stream;        /* NULL: the stream has ended */
    struct secret_ask *ask;       /* the running lookup, or NULL */
    uint64_t queued_ms;           /* since when it waits for its turn to ask; 0: it does not */
    LIST_ENTRY(signing) ask_link; /* in access.asks or access.queued_asks */
    struct uuid ask_resource_id;
    uv_work_t work; /* runs talk.work */
    bool working;
    void (*on_worked)(struct signing *g);
    struct signing *next_costly; /* in access.costly_logins */
    struct sign_in talk;
    struct buf secret, ca;
    char credential[RESOURCE_REF_MAX_BYTES + 1];
    char protocol[PROTOCOL_MAX_BYTES + 1];
    char target[RESOURCE_REF_MAX_BYTES + 1];
    char hosts[SIGN_IN_HOSTS_MAX][RESOURCE_REF_MAX_BYTES + 1]; /* the names of the resource */
    char web_host[WEB_PUBLIC_HOST_MAX + 1];                    /* access_request */
    char user[IDENTITY_USER_MAX_BYTES + 1];
    enum protocol_family family;
    bool has_secret, has_identity;
    bool has_outcome;      /* a refusal was audited */
    bool role_follows;     /* the lease names database roles, so the secret waits for the choice */
    bool role_confirmed;   /* by a program, whose secret may then have any user */
    bool paused;           /* the next step waits for TLS or for the secret */
    struct errmsg failure; /* Kubernetes: why the request is refused */
    struct tls_out_waiter tls;
    struct writing *writing; /* the last write; NULL: none is pending */
    uv_tcp_t *tcp;           /* passes to the stream after the login */
    uint64_t until_ms;       /* the deadline of the current step; 0: none */
    bool open;               /* the client has received the answer to its open request */
    bool asked;              /* something was sent to the service for the client */
    bool is_tls_test;        /* `tcp` carries the TLS connection of talk.tests_tls */
    uint64_t server_digest;  /* for access.verified_servers; 0: the server is not listed there */
    struct addr server_address;
    uint16_t local_port;
    char read[4096];
};

/* signing.c */
void signing_free(struct signing *g);
/* Audits the fault, and ends the login with a message for the user. */
void signing_refuse(struct signing *g, enum sign_in_fault fault, int rc, const char *why);
/* Logs the details, and refuses with the general message of the fault. */
void signing_fail(struct signing *g, enum sign_in_fault fault, int rc, const struct errmsg *em);
void signing_take_secret(struct signing *g, struct blob secret, struct blob ca);

/* signing_outcome.c */
enum member_fault signing_member_fault(const struct signing *g, enum sign_in_fault fault);
void signing_log_failure(const struct signing *g, enum sign_in_fault fault, int rc,
                         const struct errmsg *em);
/* Only the first refusal of a stream counts. `reason` is static. */
void signing_audit_refusal(struct signing *g, const char *reason);
/* Call after each step of the login. */
void signing_report_outcome(struct signing *g);
/* Call when the stream ends before the login does. */
void signing_note_unfinished_login(const struct signing *g);

/* signing_work.c: runs talk.work, and then calls `on_worked` unless the stream has ended. */
void signing_start_work(struct signing *g, void (*on_worked)(struct signing *g));

/* signing_rights.c */
int signing_find_lease(const struct signing *g, struct config_lease *ret);
/* Answers SIGN_IN_NEEDS_RIGHTS. Returns false if it has to be called again with the secret. */
bool signing_provide_rights(struct signing *g);

/* signing_secret.c. signing_take_secret follows, unless the stream ends. */
void signing_ask_secret(struct signing *g);
/* As secret_ask. It adds the session's user and resource to the question, and whether the secret is pinned to another target. */
struct secret_ask *session_ask_secret(const struct session *s, struct secret_question question,
                                      secret_cb cb, void *data);
/* Finds the faults of a secret that can refuse the stream before the client has sent anything. */
int signing_check_secret(struct signing *g, struct errmsg *em);
/* Call before the secret is sent. */
int signing_pin_target(const struct signing *g, struct errmsg *em);
/* Returns true if the question has yet to end, and `g` will be freed then. */
bool signing_cancel_ask(struct signing *g);
/* Refuses the stream if it has waited too long for its turn. */
void signing_check_queue(struct signing *g, uint64_t now_ms);

#endif
