/* What the files of this module share. */
#ifndef RAP_NODE_NODE_IMPL_H
#define RAP_NODE_NODE_IMPL_H

#include "admin/server/admin.h"
#include "agent/access/access.h"
#include "agent/agent.h"
#include "authority/authority.h"
#include "authority/recovery/heal.h"
#include "node/computer.h"
#include "node/cut_off.h"
#include "node/faults.h"
#include "node/kind.h"
#include "node/metrics/loop_watch.h"
#include "node/node.h"
#include "node/overlay/mesh_driver.h"
#include "node/part.h"
#include "node/recording/recordings.h"
#include "node/rights.h"
#include "node/supervise.h"
#include "node/update/updates.h"
#include "node/workload_releases.h"
#include "node/workloads.h"
#include "node/workspaces.h"
#include "wire/method.h"

struct synthetic_server {
    bool on;         /* off: as if the services did not exist */
    uint64_t second; /* requests are counted within it */
    uint32_t requests;
    uint32_t streams;
};

#define ROUTE_IDS_MAX 256
#define ROUTE_ID_LIFE_MS (10LL * 60 * 1000)
#define SELECTOR_MAX (16 + ORGANIZATION_MAX_BYTES + NAME_MAX_BYTES) /* resource:ORG/NAME and a NUL */
/* An open route (route_id.h). */
struct route_id {
    struct uuid id;
    int64_t expires_ms;          /* wall clock; 0: free */
    char selector[SELECTOR_MAX]; /* "": the node is fixed */
    struct uuid node;            /* where it leads now */
};

struct node {
    const struct cli_run *options;
    const struct node_kind *kind;
    uv_loop_t loop;
    struct loop_watch loop_watch;
    int64_t started_ms; /* wall clock */
    struct member *member;
    struct pki_key *key;
    struct pki_trust *trust;
    struct buf chain[3];
    struct buf facts, capabilities; /* of this host, for an authority's own report */
    uint32_t capabilities_count;
    char address[ADDRESS_MAX_BYTES + 1]; /* likewise: what others dial */
    struct fabric *fabric;
    struct agent *agent;
    struct authority *authority; /* NULL on ordinary nodes */
    struct heal *heal;           /* instead of it, while its log is damaged */
    struct admin *admin;
    struct front *front;                     /* front/front.c */
    struct https_identity *api_identity;     /* for browsers; NULL: none */
    char heartbeat_facts[FACTS_MAX_BYTES];   /* with those of node_add_fact */
    char door_closed[INGRESS_MAX_BYTES + 1]; /* as the last heartbeat said it */
    struct mesh_driver *mesh;                /* NULL: the overlay is off */
    struct fallback *fallback;               /* overlay/fallback.c */
    struct access *access;                   /* people at services */
    struct synthetic_server synthetic;
    struct cut_off cut_off;
    uv_timer_t rights_timer; /* node/rights.h */
    struct computer computer;
    struct faults faults;
    struct supervise supervise;
    struct workloads workloads;
    struct workload_releases workload_releases;
    struct recordings recordings;
    struct copies *copies; /* of configurations; NULL: it has no such role */
    struct workspaces workspaces;
    struct updates updates;
    struct host_programs *host_programs; /* update/host_programs.c */
    struct vpns *vpns;                   /* NULL: closed */
    uint32_t vpn_authority;              /* whose turn it is to be asked */
    uint64_t vpn_owed_ms;      /* monotonic: since when that one owes an answer; 0: it does not */
    struct telling *telling;   /* alerts.c */
    struct joins *joins;       /* joins.c */
    struct idps *idps;         /* idps.c */
    struct peerings *peerings; /* peering.c */
    struct feed_runners *feed_runners; /* audit_feed/runner.c */
    struct ingress *ingress;           /* ingress.c */
    struct acme *acme;                 /* acme/certificates.c */
    struct web_identity *web_identity;
    struct installer *installer; /* install/installer.c; NULL without --api */
    struct client_downloads
        *client_downloads;              /* install/client_downloads.c; NULL except on authorities */
    struct gateway_supervisor *gateway; /* gateway/part.c */
    struct resource_checks *resource_checks; /* health/resource_checks.c */
    struct resource_faults *resource_faults; /* health/resource_faults.c */
    struct resource_probes *resource_probes; /* health/resource_probes.c */
    struct check_listener *check_listener;   /* health/check_listener.c; NULL without --health */
    struct services *services;               /* health/services.c */
    struct duties *duties;                   /* health/duties.c */
    struct buf share_samples;                /* health/shares.c */
    struct node_load *load;                  /* health/load.c */
    bool overlay_on, synthetic_on; /* by options, whatever the configuration of the cluster says */
    struct route_id routes[ROUTE_IDS_MAX];
    unsigned pings; /* under way */
    unsigned holds; /* node_hold */
    bool running;   /* all parts are open */
    bool stopping;
    bool restart; /* open it all again after the stop */
};

/* What a node answers about itself, without asking the group: the rows HERE of wire/method.h. 0 and the document in w,
 * or an error; HERE_LATER: it answers by itself. */
#define HERE_LATER 1
#define HERE(noun, verb, ...)                                                         \
    int here_##noun##_##verb(struct node *n, struct admin_call *c, struct mp_writer *w, \
                             struct errmsg *em);
#include "wire/method_rows.h"

/* --- daemon.c --- */
#define NODE_STOP_LOG_MS 1000u /* how long the program that reads the log may take when we stop */
/* Runs a node, of which only `options` and `kind` are set, until it has stopped. */
int node_serve(struct node *n, struct errmsg *em);
/* Leaves *ret unchanged on a node that is not an authority. */
void node_authority_state(const struct node *n, struct authority_state *ret);
/* Tells all parts anew what configuration is in force: options that go before it have changed. */
void node_configure(struct node *n);
/* What the parts have for a heartbeat. data: the node. False: the node is stopping, and its parts are closed. */
bool node_report(void *data, struct heartbeat *hb, struct buf *links, struct buf *routes);
/* Sends the next heartbeat early. */
void node_report_soon(struct node *n);
/* Begins to stop the node; once. */
void node_stop(struct node *n);

/* --- access.c --- */
/* Sends an access_request to an authority, as access_config.ask. data: the node. */
int node_ask_authority(void *data, struct blob request, access_answered cb, void *cb_data);

/* --- gateway/part.c --- */
enum service_state gateway_service_state(const struct node *n, const char **ret_detail);

/* --- workspaces.c --- */
/* access_config.desk. data: the node. */
int workspaces_open(void *data, const char *kind, struct errmsg *em);
/* The state of the worker for "vnc" or "rdp". Also repeats a check that failed. */
enum service_state workspaces_service_state(struct node *n, const char *kind,
                                            const char **ret_detail);
/* authority_config.recording. data: the node. */
int recordings_read(void *data, struct blob ask, struct buf *answer);
/* authority_config.workspace_check. data: the node. */
int workspaces_check(void *data, struct blob kind,
                     void (*cb)(void *data, int rc, struct blob answer), void *cb_data);
/* --- document.c --- */
/* As `rap status --check` has it: it is in contact with what decides. */
bool node_is_ready(const struct node *n);
/* Whether the node has one of HEALTH_ROLES, and serves it now. */
bool node_role_is_ready(const struct node *n, const char *role);

/* --- vpns.c --- */
/* access_config.network. data: the node. */
int vpns_let_in(void *data, const struct config_lease *l, struct duct_plug **ret,
                struct errmsg *em);

/* mesh_driver_config.class_to. data: the node. */
enum overlay_class vpns_class_to(void *data, const struct uuid *to);

/* --- alerts.c --- */
/* Whether the options name somebody to tell of alerts; and telling them of one (authority_config). */
bool node_tells(const struct node *n);
void node_tell(void *data, struct blob alert);
void node_tell_team(void *data, struct blob alert, const char *destination);
void node_telling_free(struct node *n);

/* --- health/disk.c --- */
/* How much room is left where a node keeps its data. */
enum disk_room node_disk(const char *dir, uint64_t *ret_left_bytes, unsigned *ret_permille);

/* --- ingress.c --- */
/* Where people come in, and why they do not: *ret_why "" when they do. False: this node has not the role. */
bool node_ingress(const struct node *n, const char **ret_at, const char **ret_why);

/* --- idps.c --- */
/* Fetches the token for a code, and answers the call: `provider` is what authority_idp_asked wrote. */
int node_idp_ask(struct node *n, struct admin_call *c, struct blob provider, struct errmsg *em);
void node_idps_free(struct node *n);

/* --- identity.c --- */
int node_open_identity(struct node *n, struct errmsg *em);
/* Into n->chain, from the disk. */
int node_load_chain(struct node *n, struct errmsg *em);
/* agent_config.identity_renewed, authority_installed (authority.c). data: the node. */
void node_identity_renewed(void *data);
void node_authority_installed(void *data);

/* authority_metrics.c */
void node_authority_metrics(struct node *n, struct prom *p);

#endif
