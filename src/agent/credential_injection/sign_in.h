/* Signing in at a service in a person's place: what the node that dials it says to the service, who is told the secret,
 * and to the person's program, which is asked for none. No I/O: the caller moves bytes between four buffers.
 *
 *   service ── from_service ──> sign_in_step ──> to_client ── the person's program
 *           <── to_service ───               <── from_client ──
 *
 * A step takes what it understood out of the from_ buffers. Once it is over, what is left in them was meant for the other
 * end. */
#ifndef RAP_AGENT_SIGN_IN_SIGN_IN_H
#define RAP_AGENT_SIGN_IN_SIGN_IN_H

#include "agent/observer/observer.h"
#include "stream/duct.h"
#include "wire/http/http1.h"

#define SIGN_IN_SECRET_MAX 4096
/* What a program says before it lets the other side speak. */
#define SIGN_IN_TALK_MAX (256u << 10)

/* The kind of a failed login, which the user and the audit log may learn. Only the node's log has the details, which may quote the service. */
enum sign_in_fault {
    SIGN_IN_FAULT_SERVICE, /* it speaks another protocol, does not answer, or needs an unsupported method */
    SIGN_IN_FAULT_SECRET, /* the node cannot read or use it */
    SIGN_IN_FAULT_TLS,
    SIGN_IN_FAULT_CREDENTIAL, /* the service has rejected it */
    SIGN_IN_FAULT_DATABASE, /* the server has refused for another reason, and the client gets its error */
};
/* The reason in the audit log, and the message for the user. */
const char *sign_in_fault_name(enum sign_in_fault fault);
const char *sign_in_fault_text(enum sign_in_fault fault);

enum sign_in_state {
    SIGN_IN_SERVICE, /* the service has to let us in before the person hears anything */
    SIGN_IN_CLIENT,  /* the person's program is heard */
    SIGN_IN_OVER,    /* from here on the two talk with each other */
    SIGN_IN_REFUSED, /* to_client is the last that the person's program is told; the service is not needed */
};
/* What the caller has to provide before the next step. It then resets `need`, or calls sign_in_refuse. */
enum sign_in_need {
    SIGN_IN_NEEDS_NOTHING,
    /* The caller sends to_service, and starts TLS with the service. from_service must be empty. */
    SIGN_IN_NEEDS_TLS,
    /* The caller checks the lease and sets `transcript`. For Kubernetes, it sets `user` and `groups`. For a database, it sets
     * `user` and `session_id`, and narrows `secret` to the USER:PASSWORD of the role that `wanted_role` selects. */
    SIGN_IN_NEEDS_RIGHTS,
    /* Only with `fallback_database` or `tests_tls`: the caller replaces its connection to the service with a new one, without TLS. */
    SIGN_IN_NEEDS_RECONNECT,
};
#define SIGN_IN_HOSTS_MAX 3
struct sign_in;
typedef int (*sign_in_fn)(struct sign_in *s, struct errmsg *em);
struct sign_in {
    struct buf from_service, to_service, from_client, to_client;
    struct blob secret; /* the caller's */
    enum sign_in_state state;
    enum sign_in_need need;
    enum sign_in_fault fault; /* after an error, or with `refusal` */
    bool refuses_node; /* with SIGN_IN_FAULT_DATABASE: the reason may be this node's address */
    bool requires_tls; /* the resource has a CA file, so nothing secret may be sent without TLS */
    bool by_tls;
    /* MySQL: the first connection only tests the server's certificate. Nothing secret is sent on it, and the steps reset this. */
    bool tests_tls;
    /* Kubernetes: NULL, or the caller cannot log in. The steps continue, in order to refuse the client's request with this message. */
    const char *failure;
    char wanted_role[SSH_LOGIN_MAX_BYTES + 2]; /* a longer name is cut, and matches no role */
    bool has_wanted_role;      /* the lease lists it; otherwise the secret's first line is used */
    const char *user, *groups; /* the caller's; commas separate the groups */
    struct uuid session_id;    /* a database learns it with `user`, unless that is NULL */
    struct transcript
        *transcript; /* the caller's; NULL for a database connection that is not recorded */
    struct observer *observer; /* a step may set it; the caller takes it once the login is over */
    /* PostgreSQL: the caller's, or NULL. It is tried if the client names no database, and the role has none of its own. */
    const char *fallback_database;
    bool uses_fallback;
    bool has_sent_password; /* PostgreSQL, VNC: or a proof of it, and the verdict is due */
    /* The results of a database login. */
    char postgres_database[64]; /* "": the user's default */
    uint32_t mysql_id;
    uint64_t mysql_capabilities;
    /* Appends an error in the client's protocol to to_client. May be NULL. */
    void (*put_refusal)(struct sign_in *s, const char *why);
    const char *advice; /* for the user, if the client disconnects at this step; may be NULL */
    void *own; /* a protocol's further state of own_size bytes, which sign_in_end wipes and frees */
    size_t own_size;
    sign_in_fn step;   /* what is waited for; NULL: nothing */
    unsigned version;  /* of the protocol, as the other side speaks it */
    uint8_t nonce[18]; /* random */
    uint8_t proof[32]; /* that the service knows the secret, too; while `proving` */
    bool proving;
    void (*work)(struct sign_in *s); /* NULL: none to be done */
    struct sign_in_stretch {
        uint8_t salt[96], key[32];
        size_t salt_len;
        int rounds;
        bool done;
    } stretch; /* a password, the work */
    const char *
        refusal; /* the service has said no, and may still say why; HTTP and Kubernetes: for the caller's log */
    /* Of a web page: names by which people know it, beside those of this host itself (the caller's); and its request. */
    const char *hosts[SIGN_IN_HOSTS_MAX];
    const char
        *public_host; /* HOST[:PORT] if the connection comes through an ingress node; or NULL */
    /* Appends the identity headers of the request. NULL: the resource has no --identity. */
    int (*put_identity)(struct sign_in *s, struct buf *out);
    bool without_secret; /* the request keeps its own Authorization */
    bool switched;       /* the service has accepted the upgrade */
    char method[16];
    struct http1_body asks;
    /* The request asks for a WebSocket; the service has the whole request, and the program may have ended. */
    bool upgrades, passing;
};

/* False: nothing is known of signing in by this protocol; nothing to end then. */
bool sign_in_begin(struct sign_in *s, struct blob protocol, struct blob secret);
/* 0: all that can be done by now is done. Otherwise it is over, em says why - to the node's operator, for it quotes the
 * service: -ERR_SECRET (the service does not take the secret, or no such thing), -ERR_MALFORMED. */
int sign_in_step(struct sign_in *s, struct errmsg *em);
/* When a step leaves `work`: a millisecond or more of it, for any thread, before the next step. Buffers may be filled
 * meanwhile. */
void sign_in_work(struct sign_in *s);
/* Ends the login with a message for the user, unless a step has sent one. */
int sign_in_refuse(struct sign_in *s, const char *why);
/* Narrows a secret with USER:PASSWORD lines to the line of `role`, or to the first line if `role` is empty. -ERR_SECRET. */
int sign_in_select_role(struct sign_in *s, const char *role, struct errmsg *em);
/* The service closed, or says nothing more. */
int sign_in_broken(const struct sign_in *s, struct errmsg *em);
/* Wipes. */
void sign_in_end(struct sign_in *s);

/* --- for the protocols --- */
/* Goes to the next thing to wait for, and 0. */
int sign_in_next(struct sign_in *s, sign_in_fn step);
/* As sign_in_next, for a step that has to wait for the caller. */
int sign_in_await(struct sign_in *s, enum sign_in_need need, sign_in_fn step);
/* Sends the client an error in its own protocol, once. */
void sign_in_put_refusal(struct sign_in *s, const char *why);
/* Takes the first bytes away. */
void sign_in_drop(struct buf *b, size_t len);
/* Text of a service, to be shown: up to 100 characters of it. */
const char *sign_in_quote(struct blob text, char out[104]);

/* The parts of a database secret that has been narrowed to one line. */
struct blob sign_in_user(const struct sign_in *s);
struct blob sign_in_password(const struct sign_in *s);

int mysql_begin(struct sign_in *s, struct errmsg *em);
int postgres_begin(struct sign_in *s, struct errmsg *em);
int kubernetes_begin(struct sign_in *s, struct errmsg *em);
#define KUBERNETES_SECRET_INVALID "a Kubernetes secret must be a single line with a token"
bool kubernetes_secret_is_valid(struct blob secret);
int http_begin(struct sign_in *s, struct errmsg *em);
/* Returns NULL if the request may be sent with the node's credential. Otherwise returns the reason, and sets the status line. */
const char *http_request_refusal(const struct sign_in *s, const struct http1_head *h,
                                 const char **ret_status);
/* Moves the head from from_client to to_service, without the fields that `is_dropped` selects, and with those of put_identity and the
 * secret. `is_dropped` may be NULL. Returns the error of put_identity. */
int http_forward_head(struct sign_in *s, const struct http1_head *h,
                      bool (*is_dropped)(struct blob name));
/* Moves as much of the request's body as has arrived. -ERR_MALFORMED. */
int http_forward_body(struct sign_in *s, struct errmsg *em);
/* With identity headers, the service must get nothing after the request, because the client could name any user there. Returns how
 * many bytes at the front of `in` still belong to the request's body. A malformed body, or one with trailer fields, is cut off. */
size_t http_admit_body(struct http1_body *body, struct blob in);
int vnc_begin(struct sign_in *s, struct errmsg *em);

#endif
