/* What the files of fuzz_login share. fuzz_front uses them too, with a channel of its own. */
#ifndef RAP_TESTS_FUZZ_LOGIN_LOGIN_H
#define RAP_TESTS_FUZZ_LOGIN_LOGIN_H

#include "fuzz/support/authority/device.h"
#include "fuzz/support/authority/offline.h"
#include "fuzz/support/script.h"
#include "node/front/front.h"

/* RSA and ECDSA keys differ between processes, so an input refers to keys only through placeholders. */

#define TEXT_MAX_BYTES (64u << 10)
#define SITE "rap.example"
#define PEER_OWN_ROOT "own" /* in a peer_claim, stands for the root certificate of the peer */
#define HOME_PEERING_ID test_uuid(3) /* of the peering in which the peer is the home cluster */

/* --- steps --- */

enum action {
    REQUEST, /* "METHOD TARGET BODY"; the argument is an enum device with request flags */
    SET,     /* replaces the text of the enum template_id in the argument */
    WAIT,
    ACTION_COUNT
};

enum device {
    NEWCOMER, /* is not registered; the user dan has an invite code for it */
    OWNER,    /* ana, without MFA factors */
    MFA_USER, /* ben, an owner with passkeys, a password and recovery codes */
    SSO_USER, /* cleo, without a role, in the team ops that is offered to a peer */
    DEVICE_COUNT
};

/* Request flags. */
#define FORGED 0x04      /* the signature is wrong */
#define REPLAYED 0x08    /* it has the id of the previous request */
#define CLOCK_AHEAD 0x10 /* by an hour */
#define VIA_INGRESS 0x20
#define ALTERED 0x40 /* it has the id and the signature of the previous request */

/* --- template.c: texts in which <name> stands for a value that a fuzzer cannot compute --- */

enum template_id {
    TOUCH_HEADER,
    TOTP_HEADER,
    CLIENT_DATA,        /* of a passkey assertion */
    AUTHENTICATOR_DATA, /* of the same */
    TOKEN_HEADER,       /* its "alg" selects the key that signs <token> */
    TOKEN_CLAIMS,
    JWKS,
    TOKEN_OUTPUT, /* of `rap sso ask` for a login */
    KEYS_OUTPUT,  /* of `rap sso ask` for the signing keys */
    PEER_POLL,
    PEER_CLAIM,
    PEER_RESPONSE,
    PEER_STEPS, /* of <signed-response>: a series of bin, each a peer_sync with unsigned data */
    TEMPLATE_COUNT
};

typedef void placeholder_fn(struct buf *out);
void define_function(const char *name, placeholder_fn *write);
void define_bytes(const char *name, struct blob value);
void define_hex(const char *name, struct blob value);

void template_set_default(enum template_id t, struct blob text);
/* The same for JSON with single quotes. */
void template_set_default_json(enum template_id t, const char *text);
void template_set(enum template_id t, struct blob text);
void templates_reset(void);
/* These two append to `out`. */
void expand_text(struct blob text, struct buf *out);
void expand_template(enum template_id t, struct buf *out);

/* --- server.c: the node, and the part of its HTTPS process that turns requests into calls --- */

struct login_server {
    const struct cluster *cluster;
    struct test_device devices[DEVICE_COUNT];
    const struct test_device *sender;  /* of the latest request */
    uint8_t challenge[PKI_HASH_BYTES]; /* what a factor signs to confirm that request */
    int last_rc;                       /* of the latest answer */
    char last_id[UUID_TEXT_MAX];       /* its member "id" */
};
extern struct login_server server;

void server_create(void);
void server_start(void);
void server_request(uint8_t argument, struct blob text);
void server_stop(void);
/* Runs a step with an enum action. */
void server_run_step(const struct script_step *step);
/* Appends the person_call of a request, without sending it. It appends nothing if HTTP could not carry the request. */
void server_sign(uint8_t argument, struct blob text, struct buf *out);
/* Whether this node has the parts that the method needs. */
bool server_serves(const struct method *m);
/* Sends a FRONT_CALL. Its answer is reported under `label`. */
void server_call(const char *label, const struct front_call *call, bool must_fail);
void server_take_answer(const struct front_msg *answer);
/* The open calls will get no answer. */
void server_forget_calls(void);

/* --- channel.c: the path to the daemon, which passes each FRONT_ANSWER to server_take_answer --- */

void channel_open(struct node *n);
/* Returns when the daemon is idle. */
void channel_call(const struct front_msg *call);
void channel_close(void);

/* --- the other parties; each defines its placeholders --- */

void factors_create(void);
void provider_create(void);
/* Also offers the team ops to the peer. */
void peer_create(void);
struct uuid peer_id(void);
void peer_write_authority_set(uint64_t epoch, struct buf *out);
/* Appends the output of `rap peer poll`. */
void peer_write_poll_output(struct buf *out);

/* --- scene.c --- */

/* Creates the cluster with its users on the first call. */
void scene_create(void);

#endif
