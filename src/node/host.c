/* The node of a host, `rap agent run`: it has every part, may be an authority, and follows the cluster's releases. */
#include "node/api.h"

#include "agent/host.h"
#include "agent/update/launcher.h"
#include "agent/update/slots.h"
#include "base/db.h"
#include "base/file.h"
#include "base/log.h"
#include "node/front/front.h"
#include "node/health/resource_faults.h"
#include "node/web_identity.h"

#define HOST_PARTS(P)                                                                        \
    P(trial_conditions) /* fails a trial in an outdated cluster, or on an outdated package */ \
    P(rights)    /* reconfigures all parts when the node loses or regains its rights */      \
    P(synthetic) /* answers test traffic */                                                  \
    P(cut_off)   /* services end when no authority is heard for too long */                  \
    P(faults)    /* fault injection */                                                       \
    P(ground)    /* the metrics of the process, the agent and the fabric */                  \
    P(overlay)   /* routes through relays */                                                      \
    P(alerts)    /* sends notifications of alerts */                                         \
    P(disk)      /* the free space, for heartbeats */                                        \
    P(idps)      /* requests to SSO providers */                                             \
    P(peering)   /* polls home clusters, and answers the polls of hosts */                   \
    P(audit_feeds) /* the leader sends the audit log to syslog servers and webhooks */       \
    P(authority) /* the authority, or the repair of its damaged log */                          \
    P(fallback)  /* the HTTPS fallback, except on an authority */                            \
    P(web_identity) /* signs users' identities for web applications */                       \
    P(access)    /* users' connections to resources */                                                    \
    P(copies)    /* caches other nodes' configurations */                          \
    P(workspaces) /* desktops that browsers show */                                          \
    P(recordings) /* uploads, stores and deletes session recordings */                            \
    P(vpns)      /* the subnet router */                                                     \
    P(joins)     /* site-to-site links */                                                    \
    P(gateway)   /* the gateway for WireGuard devices */                                     \
    P(updates)   /* installs releases */                                                    \
    P(host_programs) /* the other programs of the host follow the release */                \
    P(workload_releases) /* the archives of the releases that workloads run */               \
    P(workloads) /* programs that the cluster wants to run here */                           \
    P(resource_checks) /* health checks of the resources that this node serves */            \
    P(resource_faults) /* the resources that this node cannot serve */                       \
    P(resource_probes) /* tries connections for `rap access explain` */                      \
    P(services)  /* the state of the built-in roles, for heartbeats */                       \
    P(keyless_ssh) /* the state of the SSH trust anchor, for heartbeats */                   \
    P(duties)    /* the settings and files of an authority, for heartbeats */                \
    P(load)      /* CPU, memory, connections and traffic, for heartbeats */                  \
    P(shares)    /* limits that are divided into shares, for heartbeats and metrics */        \
    P(calls)     /* the API, and its local socket */                                         \
    P(front)     /* the HTTPS process */                                                     \
    P(installer) /* the install script and the packages for new hosts */                     \
    P(client_downloads) /* the clients that users download from an authority */              \
    P(acme)      /* the HTTPS certificates of an ingress node */                             \
    P(ingress)   /* the web ingress, if this node has that role */                           \
    P(check_listener) /* health checks in plain HTTP, for load balancers */                  \
    P(supervise) /* last, because it reports readiness to systemd */

HOST_PARTS(PART_DECLARATION)

static bool on_lists(void *data, const struct pki_identity *who)
{
    struct node *n = data;
    return n->authority != NULL && authority_lists(n->authority, who);
}

static void on_forgery_seen(void *data, struct blob report)
{
    struct node *n = data;
    if (n->authority != NULL) {
        authority_forgery(n->authority, report);
    }
}

static void on_refused(void *data, const struct fabric_refusal *refusal)
{
    struct node *n = data;
    if (n->authority != NULL) {
        authority_refused(n->authority, refusal);
    }
}

static void on_web_settings(void *data, const struct uuid *lease_id, struct buf *out)
{
    const struct node *n = data;
    if (n->authority != NULL) {
        authority_web_settings(n->authority, lease_id, out);
    }
}

static void on_accounts_changed(void *data)
{
    node_report_soon(data);
}

static void add_serving(struct node *n, struct access_config *config)
{
    config->serving = &access_serving;
    config->secrets = (struct secret_source){
        .dir = n->options->secrets_dir,
        .program = n->options->secrets_program,
        .pod_dir = n->options->pod_service_account ? SECRET_POD_DIR : NULL};
    config->spool_ledger = &n->recordings.ledgers[RECORDING_POOL_SPOOL];
    config->admit_recording = recording_shares_admit_browser;
    config->web_settings = on_web_settings;
    config->identity_headers = web_identity_headers;
    config->note_outcome = resource_faults_note;
    config->accounts_changed = on_accounts_changed;
    config->desk = workspaces_open;
    config->network = vpns_let_in;
}

static void on_chain_renewed(struct node *n)
{
    front_chain_renewed(n);
    if (n->authority != NULL && !n->stopping) {
        authority_leaf_renewed(n->authority, buf_blob(&n->chain[0]), buf_blob(&n->chain[1]));
    }
}

static void release_host(struct node *n)
{
    node_telling_free(n);
    node_idps_free(n);
    free(n->peerings);
    free(n->feed_runners);
    authority_free(n->authority);
    heal_free(n->heal);
}

static const struct part *const host_parts[] = {HOST_PARTS(PART_POINTER) NULL};

static const struct node_authority_calls authority_calls = {.state = authority_state,
                                                            .report_soon = authority_report_soon,
                                                            .access = authority_access,
                                                            .find_node = authority_find_node};

static const struct node_kind host_kind = {.parts = host_parts,
                                           .answer = admin_answer,
                                           .authority = &authority_calls,
                                           .refused = on_refused,
                                           .lists = on_lists,
                                           .forgery_seen = on_forgery_seen,
                                           .drop_faults = resource_faults_drop,
                                           .capabilities = host_report_capabilities,
                                           .authority_installed = node_authority_installed,
                                           .class_to = vpns_class_to,
                                           .configure_access = add_serving,
                                           .chain_renewed = on_chain_renewed,
                                           .log_damage = heal_why,
                                           .release = release_host};

/* A release that may still go leaves what it keeps as the one before can read it. */
static void hold_schemas(const char *data_dir)
{
    struct slots s;
    char *dir = launcher_dir(data_dir);
    slots_read(dir, &s);
    db_hold_versions(launcher_waits() && slots_hold_forms(&s));
    free(dir);
}

int node_run(const struct cli_run *o, struct errmsg *em)
{
    bool again = false, other = false; /* the node opens once more; as another program */
    int rc = launcher_run(o->data_dir);
    if (rc >= 0) {
        exit(rc); /* as the node that we started */
    }
    heap_keep();
    file_allow_many();
    log_start_writer();
    do {
        hold_schemas(o->data_dir);
        fault_stay_away(o->data_dir);
        struct node n = {.options = o, .kind = &host_kind};
        rc = node_serve(&n, em);
        again = n.restart;
        other = n.updates.again;
    } while (rc == 0 && again && !other);
    log_flush(NODE_STOP_LOG_MS);
    if (rc == 0 && other && !launcher_waits()) { /* else it waits for us to end */
        launcher_again();
        return errmsg_set(em, -ERR_IO, "cannot restart this program");
    }
    return rc;
}
