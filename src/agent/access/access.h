/* People reach services through the fabric: this host is where they work (the entry node) and dials services for
 * those of other hosts (the egress node).
 *
 *   client ── access.sock ── entry.c ══ fabric stream "access" ══ egress.c ── target
 *                               └── or straight to egress.c, when the service is behind this very node
 *
 * Both check the lease by this node's own signed configuration, so that all goes on while no authority can be
 * asked, and ends when a newer one lists it no more. */
#ifndef RAP_AGENT_ACCESS_ACCESS_H
#define RAP_AGENT_ACCESS_ACCESS_H

#include "agent/config.h"
#include "agent/member.h"
#include "agent/secret/secret.h"
#include "stream/duct.h"
#include "fabric/fabric.h"
#include "fabric/mesh/mesh_intents.h"

struct access;
struct adapters;
struct ledger;
struct serving_outcome;

/* The code of a serving node. Only a host's program links it. */
struct access_serving;
extern const struct access_serving access_serving;

typedef void (*access_answered)(void *data, int rc, struct blob answer);

struct access_config {
    uv_loop_t *loop;
    struct fabric *fabric;
    struct member *member;
    const struct pki_key *key; /* of this node, for requests in its own name */
    const char *socket_path;   /* for every user of this host */
    bool background;           /* the socket is that of a background node (base/os/local.h) */
    const struct access_serving *serving; /* NULL: the node serves no resources */
    struct secret_source secrets;         /* that open services behind this node */
    struct ledger *spool_ledger;          /* with `serving`: agent/recording/ledger.h */
    void *data;
    /* The configuration in force; NULL: none. */
    const struct config *(*config)(void *data);
    /* An encoded access_request to an authority; cb exactly once, never inside this call, with an encoded
     * access_answer. Otherwise an error, and cb is not called. */
    int (*ask)(void *data, struct blob request, access_answered cb, void *cb_data);
    /* Answers the `call` of an ACCESS_LOCAL_API request as `ask` does, but cb may run inside this call. NULL: not supported. */
    void (*local_api)(void *data, struct blob call, access_answered cb, void *cb_data);
    /* Services are to end: no authority was heard for longer than the owner allows. */
    bool (*cut_off)(void *data);
    /* Returns the intent that denies that class of services, the node, or a path to it; or NULL. May be NULL. */
    const struct mesh_intent *(*restriction)(void *data, const struct uuid *node_id,
                                             const char *service_class);
    /* Looks up the host name of the node `node_id` again, if it advertises one. May be NULL. */
    void (*resolve)(void *data, const struct uuid *node_id);
    /* Whether desktops of this kind open in browsers behind this node: 0, or why not. */
    int (*desk)(void *data, const char *kind, struct errmsg *em);
    /* Whoever has this lease comes into a whole network: what their stream is to be plugged into, at once
     * (agent/vpn/vpn.h). NULL: nobody does. */
    int (*network)(void *data, const struct config_lease *l, struct duct_plug **ret,
                   struct errmsg *em);
    /* Appends the encoded web_settings of the lease's resource if this node is an authority. May be NULL. */
    void (*web_settings)(void *data, const struct uuid *lease_id, struct buf *out);
    /* Appends the identity headers for a request of this session. NULL: such requests are refused. */
    int (*identity_headers)(void *data, const struct config_lease *l, const struct uuid *session_id,
                            struct buf *out);
    /* Returns 0 if the holder of the lease has room for this browser recording. Otherwise stops the recording, and returns the enum
     * recording_gap. May be NULL. */
    uint64_t (*admit_recording)(void *data, const struct uuid *id, const struct config_lease *l);
    /* Receives what a connection to a resource of this node has shown (login_failures.h). May be NULL. */
    void (*note_outcome)(void *data, const struct uuid *resource_id, const struct uuid *lease_id,
                         const struct serving_outcome *outcome);
    void (*accounts_changed)(void *data); /* The account_link may have changed. May be NULL. */
};

struct access_counts {
    uint64_t sessions, streams; /* at services behind this node, now */
    uint64_t opened, refused;   /* since start */
    uint64_t clients;           /* on access.sock, now */
    uint64_t came;              /* clients on access.sock, since start */
    uint64_t reports;           /* that no authority has heard of yet */
};

/* What the node knows about the host's personal accounts and their helper (wire/messages/account_msg.h). */
struct account_link {
    bool has_limits;              /* Keyless SSH is on, and the host has a limits file. */
    struct account_limits limits; /* from that file; zeros if it is absent or invalid */
    struct account_status status; /* the last one, also after the helper has stopped; or zeros */
    struct buf limits_bytes, status_bytes;
    bool is_reachable; /* The helper has answered on the current connection. */
};

int access_open(const struct access_config *cfg, struct access **ret, struct errmsg *em);
/* A newer configuration is in force: what it does not list any more ends. */
void access_config_changed(struct access *a);
/* Desktops behind this node that browsers show (agent/desktop/adapter.h). */
struct adapters *access_desks(struct access *a);
const struct account_link *access_accounts(const struct access *a);
void access_counts(const struct access *a, struct access_counts *ret);
/* cb on a later turn; a is freed when it returns. */
void access_close(struct access *a, void (*cb)(void *data), void *data);

#endif
