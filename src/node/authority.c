/* The authority as a part of the nodes that are one. While its log is damaged, this part runs what heals the log
 * (decision 0014). */
#include "node/api.h"
#include "node/front/front.h"
#include "node/health/resource_faults.h"
#include "node/health/resource_probes.h"

#include "package/build.h"
#include "base/file.h"
#include "base/log.h"
#include "base/thread.h"

static void on_state_config_changed(void *data)
{
    struct node *n = data;
    struct buf bytes;
    struct errmsg em = ERRMSG_INIT;
    if (n->authority == NULL || n->agent == NULL) {
        return;
    }
    struct authority_state st;
    authority_state(n->authority, &st);
    if (st.fenced_by != 0) {
        agent_set_local(n->agent, false); /* as a node it follows the epoch that fenced it */
        return;
    }
    buf_init(&bytes, CONFIG_MAX_BYTES);
    struct config_held held;
    agent_held(n->agent, &held.audit_seq, &held.set_epoch, &held.set_seq);
    int rc = authority_sign_config(n->authority, &n->member->node_id, &held, &bytes, &em);
    if (rc == 0) {
        agent_set_local(n->agent, true);
        rc = agent_offer_config(n->agent, buf_blob(&bytes), &em);
    }
    if (rc != 0 && rc != -ERR_ROLLBACK && rc != -ERR_NOT_FOUND && rc != -ERR_BUSY) {
        log_warn(LOG_AGENT, "refused this node's own signed configuration", "why=\"%s\"", em.text);
    }
    buf_fini(&bytes);
}

/* This authority has another log from now on, so everything that knows the old one is closed. */
static void on_restart(void *data)
{
    struct node *n = data;
    log_info(LOG_AUTHORITY, "restarting", "%s", "");
    n->restart = true;
    node_stop(n);
}

static void on_roots_changed(void *data, struct blob signed_trust)
{
    struct node *n = data;
    struct errmsg em = ERRMSG_INIT;
    if (n->agent != NULL && agent_adopt_roots(n->agent, signed_trust, &em) != 0) {
        log_warn(LOG_AGENT, "refused the signed list of trusted root CAs", "why=\"%s\"", em.text);
    }
}

/* Runs when the owner has renewed our issuing CA, or certified it under another root. */
static int on_issuer_changed(void *data, struct blob issuer_der, struct errmsg *em)
{
    struct node *n = data;
    if (n->authority == NULL || n->agent == NULL) {
        return errmsg_set(em, -ERR_CANCELED, "the node is starting or stopping");
    }
    int rc = agent_install_issuer(n->agent, issuer_der, em);
    if (rc == 0) {
        rc = node_load_chain(n, em);
    }
    if (rc == 0) {
        front_chain_renewed(n);
        rc = authority_issuer_installed(n->authority, buf_blob(&n->chain[0]),
                                        buf_blob(&n->chain[1]), em);
    }
    return rc;
}

static int on_fault(void *data, const struct fault_ask *ask, struct errmsg *em)
{
    return faults_handle(data, ask, em);
}

static void on_heal_fatal(void *data, const char *why)
{
    (void)data;
    fatal("%s" ERRMSG_RUNBOOK AUTHORITY_RUNBOOK, why);
}

/* The log of this authority does not verify. Asks the other authorities, which may let it begin anew. */
static int start_healing(struct node *n, const struct config *held, struct errmsg *em)
{
    struct heal_member members[AUTHORITIES_MAX];
    size_t count = 0;
    struct mp_reader r;
    mp_reader_init(&r, held->body.authorities.raw);
    for (uint32_t i = 0; i < held->body.authorities.count && count < ARRAY_SIZE(members); i++) {
        struct config_authority a;
        if (msg_decode(&config_authority_desc, MSG_LENIENT, mp_get_bin(&r, 4096), &a) == 0) {
            members[count++] = (struct heal_member){
                .node_id = a.node_id, .voter = blob_equal(a.status, blob_str("voter"))};
        }
    }
    return heal_open(&(struct heal_config){.loop = &n->loop,
                                           .fabric = n->fabric,
                                           .trust = n->trust,
                                           .cluster_id = n->member->cluster_id,
                                           .node_id = n->member->node_id,
                                           .dir = n->member->dir,
                                           .members = members,
                                           .members_count = count,
                                           .epoch = held->body.epoch,
                                           .statement = held->body.recovery,
                                           .data = n,
                                           .restart = on_restart,
                                           .fatal = on_heal_fatal},
                     &n->heal, em);
}

static int start_authority(struct node *n, struct errmsg *em)
{
    bool damaged = false;
    n->capabilities_count = 0;
    buf_clear(&n->facts);
    buf_clear(&n->capabilities);
    agent_facts(&n->facts);
    agent_capabilities(&n->capabilities, &n->capabilities_count);
    (void)snprintf(n->address, sizeof n->address, "%s", n->member->address);
    struct authority_config config = {
        .loop = &n->loop,
        .fabric = n->fabric,
        .trust = n->trust,
        .cluster_id = n->member->cluster_id,
        .node_id = n->member->node_id,
        .dir = n->member->dir,
        .node_key = n->key,
        .heartbeat_ms = n->options->heartbeat_ms,
        .election_ms = n->options->election_ms,
        .agent_heartbeat_ms = n->options->agent_heartbeat_ms,
        .mirror_check_ms = n->options->mirror_check_ms,
        .audit_kept = n->options->audit_kept,
        .self = {.agent_version = blob_str(build_version()),
                 .facts = buf_blob(&n->facts),
                 .capabilities = {.raw = buf_blob(&n->capabilities),
                                  .count = n->capabilities_count},
                 .address = blob_str(n->address)},
        .data = n,
        .config_changed = on_state_config_changed,
        .restart = on_restart,
        .roots_changed = on_roots_changed,
        .issuer_changed = on_issuer_changed,
        .mesh_report = node_report,
        .drop_faults = resource_faults_drop,
        .tell = node_tells(n) ? node_tell : NULL,
        .tell_team = node_tell_team,
        .fault = on_fault,
        .workload_log = workloads_log,
        .probe = resource_probes_ask,
        .workspace_check = workspaces_check,
        .recording = recordings_read,
        .statements = statements_request,
        .read_request = node_read_request,
        .log_damaged = &damaged,
    };
    const struct config *held = agent_in_force(n->agent);
    if (held != NULL) {
        config.statement = held->body.recovery;
        config.authorities = held->body.authorities;
    }
    int rc = authority_open(&config, &n->authority, em);
    if (rc == 0) {
        thread_go_before_others();
        authority_set_leaf(n->authority, buf_blob(&n->chain[0]), buf_blob(&n->chain[1]));
    } else if (damaged) {
        rc = held == NULL ? rc : start_healing(n, held, em);
        rc = rc == 0 ? 0 : errmsg_runbook(em, rc, AUTHORITY_RUNBOOK);
    }
    return rc;
}

void node_authority_installed(void *data)
{
    struct node *n = data;
    struct errmsg em = ERRMSG_INIT;
    node_identity_renewed(n);
    if (n->authority != NULL || n->heal != NULL || n->stopping) {
        return;
    }
    int rc = start_authority(n, &em);
    if (rc != 0) {
        fatal("cannot start as an authority: %s", em.text);
    }
    log_info(LOG_AUTHORITY, "started as an authority",
             "next=\"waiting for the leader to send the state\"");
}

static int part_open(struct node *n, struct errmsg *em)
{
    char *issuer = member_path(n->member, "issuer.crt");
    int rc = file_exists(issuer) ? start_authority(n, em) : 0;
    free(issuer);
    return rc;
}

static void on_closed(void *data)
{
    node_let_go(data);
}

static void part_close(struct node *n)
{
    if (n->heal != NULL) {
        heal_close(n->heal);
    }
    if (n->authority != NULL) {
        node_hold(n);
        authority_close(n->authority, on_closed, n);
    }
}

const struct part authority_part = {
    .open = part_open, .metrics = node_authority_metrics, .close = part_close};
