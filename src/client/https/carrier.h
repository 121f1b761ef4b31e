/* The HTTPS fallback: carries packets to an authority in a WebSocket (wire/http/carrier.h). A thread connects, through a proxy
 * if one is configured, and carries packets until either end closes.
 *
 * The server must present a certificate under the cluster's root, or one for its address that this system trusts, because a
 * reverse proxy may terminate TLS. */
#ifndef RAP_ADMIN_CARRIER_H
#define RAP_ADMIN_CARRIER_H

#include "base/net/record_pipe.h"
#include "client/https/https_proxy.h"
#include "client/login/context.h"
#include "pki/derived/trust_pins.h"
#include "wire/http/fallback_addresses.h"

#include <pthread.h>
#include <stdatomic.h>

enum carrier_trust {
    CARRIER_TRUST_CLUSTER, /* its certificate for CONTEXT_HOST, or else as CARRIER_TRUST_SYSTEM */
    CARRIER_TRUST_SYSTEM,  /* a certificate for the address that this system trusts */
    CARRIER_TRUST_ANY,     /* any certificate that the server presents for the address */
};

struct carrier_plan {
    enum carrier_trust trust;
    char addresses[FALLBACK_LIST_BYTES];
    size_t
        root_only_count; /* so many addresses at the end must present the cluster's certificate */
    size_t guess_count;  /* so many at the end are guesses, whose failures say less */
    uint8_t root[CERT_DER_MAX];
    size_t root_len; /* 0: `pins` identifies the cluster */
    struct trust_pins pins;
    bool (*is_pinned)(void *gnutls_session, const struct trust_pins *pins);
    struct https_proxy_saved proxy;
    bool avoid_last; /* the address of the previous connection is tried last, not first */
};

/* If several addresses fail, the highest value is reported. */
enum carrier_failure {
    CARRIER_NO_FAILURE,
    CARRIER_UNREACHABLE,
    CARRIER_PROXY_UNREACHABLE,
    CARRIER_REJECTED,    /* a server responded, but not as an authority */
    CARRIER_INTERCEPTED, /* a foreign certificate or a redirect, as from a captive portal */
    CARRIER_PROXY_REFUSED,
    CARRIER_PROXY_LOGIN,
};

#define CARRIER_INTERCEPTED_CODE "https_intercepted"

/* Contains no password. */
struct carrier_report {
    enum carrier_failure failure; /* of the last attempt */
    struct errmsg why;
    unsigned status;                /* of the response that refused the WebSocket; 0: none */
    char address[HOSTPORT_MAX + 1]; /* of the last connection; "": none */
    char proxy[HOSTPORT_MAX + 1];   /* of the last connection or failure; "": none */
};

/* An address that responded with Retry-After, or for which a proxy did. */
struct carrier_hold {
    char address[HOSTPORT_MAX + 1], proxy[HOSTPORT_MAX + 1];
    uint64_t until_ms;
};

struct carrier {
    pthread_t thread;
    bool started;
    atomic_bool ended;
    _Atomic uint32_t tcp_repairs; /* os_tcp_repairs of the current connection */
    bool stalled; /* the previous connection ended in silence, which a small MTU can cause */
    struct record_pipe *pipe;
    struct carrier_plan plan;
    struct carrier_report report; /* read it with carrier_get_report */
    struct carrier_hold holds[8]; /* only the thread uses them */
};

/* The plan of a client: the addresses of its login, then the learned ones. */
void carrier_plan_of_context(const struct context *at, struct carrier_plan *ret);
/* For fabric_set_carry; c is zeroed at first. Also returns NULL while the previous thread still runs. */
struct record_pipe *carrier_open(struct carrier *c, const struct carrier_plan *plan);
/* Waits for the thread, after the other end of its pipe was closed. */
void carrier_close(struct carrier *c);
void carrier_get_report(const struct carrier *c, struct carrier_report *ret);
/* Connects once and disconnects. Blocks for seconds. */
void carrier_check(const struct carrier_plan *plan, struct carrier_report *ret);
/* The stable code for `rap status` and `rap doctor`; NULL for CARRIER_NO_FAILURE. */
const char *carrier_failure_code(enum carrier_failure failure);

#endif
