/* Commands that go to an authority elsewhere: which one, and how each request is signed. client.c sends them. */
#ifndef RAP_ADMIN_CLI_REMOTE_H
#define RAP_ADMIN_CLI_REMOTE_H

#include "admin/cli/cli_priv.h"
#include "admin/cli/detour.h"
#include "client/login/context.h"
#include "pki/factor.h"
#include "wire/messages/person_msg.h"

#define REMOTE_HOST CONTEXT_HOST

/* What became of the last request. */
enum remote_delivery {
    DELIVERY_NOT_SENT,
    DELIVERY_UNVERIFIED, /* not sent, because the server did not prove that it is an authority */
    DELIVERY_UNKNOWN,    /* sent, but not answered */
    DELIVERY_ANSWERED,
};

#define REMOTE_CHECK_ADDRESS "check that the host and the port are those of the web console"

struct remote {
    struct context at;
    char via[HOSTPORT_MAX + 1]; /* failover.h: the address of the last request */
    enum remote_delivery delivery;
    uint32_t connect_timeout_ms; /* 0: the default */
    bool all_failed; /* no address worked once, so each gets the default time from now on */
    struct pki_key *key;
    uint8_t public_key[PKI_KEY_BYTES];
    bool learned;        /* the last one who was asked is an authority that was not known */
    bool unknown;        /* a login has not yet verified the cluster's identity */
    bool kept;           /* at is one of the person's contexts */
    bool is_established; /* the device is not new, so a refusal is not repeated */
    bool relayed;        /* relay.h: requests go through the local node, and `at` has no address */
    void *curl;          /* client.c: its connection lives from one request to the next */
    struct detour detour;
    /* touch.h: confirms every change that is asked for from then on; NULL: nobody was asked to confirm one */
    struct pki_key *factor;
    enum factor_kind factor_kind;
    char provider[NAME_MAX_BYTES +
                  1]; /* cli_sign_in.c: a sign-in there confirms each change; "": none does */
    /* cli_sign_in.c: with this key one sign-in confirms all changes (pki/step_up_key.h); NULL: each needs its own */
    struct pki_key *step_up_key;
    char step_up_token[ID_TOKEN_MAX + 1]; /* "": the user has not signed in yet */
    unsigned tries;                       /* of this request's confirmation */
    uint8_t wrap[FACTOR_WRAP_BYTES];      /* of the password */
    char totp[PERSON_TOTP_MAX];           /* header Rap-Totp of the current request; "": none */
};

/* --context or RAP_CONTEXT; NULL: neither. */
const char *remote_chosen(const struct cli *c);
/* By --context, RAP_CONTEXT, or the context in use unless a data directory was named; c->remote stays NULL when it is
 * the node of this host. Exit code. */
int remote_open(struct cli *c);
/* As remote_open, for this context, but prints nothing, and neither renews nor checks the login. Returns 0 or an error. */
int remote_attach(struct cli *c, const struct context *context, struct errmsg *em);
void remote_close(struct cli *c);

#define REMOTE_TOUCH_MAX (PERSON_TOUCH_MAX + 1)
struct remote_signature {
    char device[2 * PKI_KEY_BYTES + 1], time[24], signature[2 * PKI_SIG_BYTES + 1];
    char request_id[UUID_TEXT_MAX];
    char touch[REMOTE_TOUCH_MAX]; /* "": none */
    uint8_t hash[PKI_HASH_BYTES]; /* what a factor signs */
};
/* cli_sign_in.c: somebody signs in at r->provider to confirm that; "": they did not, and it was said why. */
void provider_touch(struct cli *c, const uint8_t hash[PKI_HASH_BYTES], char ret[REMOTE_TOUCH_MAX]);
/* request_id NULL: one is made. */
void remote_sign(const struct remote *r, const char *method, const char *target, struct blob body,
                 const char *request_id, struct remote_signature *ret);

/* cli_sign_in.c: a sign-in by a provider that is half over, or ended meanwhile, lasts longer if the provider still knows them; without a
 * question, and once in hours. login_require reports a login that stays expired. */
void context_renew(struct cli *c);

/* Who answered is an authority of the cluster by this chain (PEM, leaf first): its key is known from then on. */
int remote_believe(struct remote *r, struct blob pem, struct errmsg *em);

#endif
