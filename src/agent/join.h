/* `rap join`: the enrolling host's side. Runs its own loop until it ends. */
#ifndef RAP_AGENT_JOIN_H
#define RAP_AGENT_JOIN_H

#include "agent/member.h"
#include "wire/token.h"

enum join_event {
    JOIN_CONNECTING,
    JOIN_SUBMITTED,
    JOIN_STILL_PENDING,
    JOIN_APPROVED_EVENT,
    JOIN_WAITING,        /* an authority asked to come again later */
    JOIN_AUTO_APPROVING, /* replaces JOIN_SUBMITTED when no administrator has to act */
    JOIN_GETTING_ID_TOKEN,
    JOIN_DEFERRED, /* an authority has asked for a retry; the detail is its reason */
};

struct join_options {
    const char *data_dir;
    const char *token; /* text; wiped by the caller. NULL: resume with the one kept on disk */
    size_t token_len;
    const char *listen, *advertise, *name; /* advertise, name may be NULL (name: host name) */
    const char *const *roles;              /* requested; NULL-terminated or NULL */
    bool wait;                             /* false: return once the request is pending */
    bool again;                            /* a membership that is complete is left first */
    uint32_t timeout_ms;                   /* 0 = until decided */
    /* As agent_config.capabilities. */
    void (*capabilities)(const char *data_dir, struct buf *raw, uint32_t *count);
    void *data;
    bool always_carry; /* UDP is not used */
    /* For fabric_set_carry; NULL: only UDP. */
    struct record_pipe *(*carry)(void *data, struct member *m, const struct join_token *token);
    /* An authority was reached, and gets the request next. An error ends the join. May be NULL. */
    int (*reached)(void *data, struct member *m, bool over_https, struct errmsg *em);
    /* Obtains the platform's OIDC token for a public join token, as platform_token_get does. Runs on a worker thread. */
    int (*get_id_token)(const struct uuid *cluster_id, struct blob public_key, uint64_t timeout_ms,
                        struct buf *ret, struct errmsg *em);
    /* Progress for people: the fingerprint and the join id are known from JOIN_SUBMITTED on. */
    void (*progress)(void *data, enum join_event ev, const char *fingerprint_hex,
                     const char *join_id, const char *detail);
};

/* 0: approved, everything verified against the token's root and stored (or, without wait, pending:
 * *ret_pending true). A second call in the same data directory with the same token resumes the same
 * request with the same key. Errors:
 *   the authority's      TOKEN_*, REJECTED, NAME_TAKEN, KEY_*, EXPIRED ...: final, the pending key and
 *                        files are removed
 *   -ERR_EXISTS          already a member;  -ERR_CONFLICT  a join with another token is pending
 *   -ERR_MALFORMED       the token
 *   get_id_token's       unless an authority has acknowledged the request
 *   -ERR_UNREACHABLE     no address of the token answered for JOIN_GIVE_UP_MS
 *   -ERR_BAD_CERT ...    every address answered, none as an authority of the token's cluster
 *   -ERR_TIMEOUT         not decided in time
 * After the last three the request stays pending and can be resumed. */
#define JOIN_GIVE_UP_MS 30000
int join_run(const struct join_options *o, bool *ret_pending, struct uuid *ret_node_id,
             struct errmsg *em);

#endif
