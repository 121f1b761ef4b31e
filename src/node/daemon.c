/* The running node. Opens and closes what it is made of - identity, fabric and agent - and its parts. */
#include "node/node_impl.h"

#include "package/build.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/os/process.h"
#include "base/thread.h"
#include "node/overlay/fallback.h"

#include <signal.h>

/* --- the fabric --- */

static int on_admit(void *data, const struct pki_identity *who, struct errmsg *em)
{
    struct node *n = data;
    return n->agent == NULL ? 0 : agent_admit(n->agent, who, em);
}

static int on_own_proof(void *data, struct buf *out)
{
    struct node *n = data;
    return n->agent == NULL ? -ERR_NOT_FOUND : agent_own_proof(n->agent, out);
}

static int on_prove(void *data, const struct pki_identity *who, int rc, struct blob proof,
                    struct errmsg *em)
{
    struct node *n = data;
    return n->agent == NULL ? -ERR_CLOSED : agent_prove(n->agent, who, rc, proof, em);
}

/* The next heartbeats report the new address, and the directory follows. An address that the owner has set is kept,
 * because the host may come back to it. */
static void on_moved(void *data, const struct addr *now)
{
    struct node *n = data;
    char text[ADDR_TEXT_MAX];
    addr_format(now, text);
    (void)snprintf(n->member->advertise, sizeof n->member->advertise, "%s", text);
}

static int open_fabric(struct node *n, struct errmsg *em)
{
    struct fabric_config config = {
        .loop = &n->loop,
        .cluster_id = n->member->cluster_id,
        .trust = n->trust,
        .limits = {.enroll_per_second = n->options->enroll_per_second},
        .data = n,
        .admit = on_admit,
        .own_proof = on_own_proof,
        .prove = on_prove,
        .refused = n->kind->refused,
        .roams = n->options->listen == NULL,
        .moved = on_moved,
    };
    memcpy(config.reset_secret, n->member->reset_secret, sizeof config.reset_secret);
    /* Client devices that release 0.1.0 enrolled have stored the IPv4 wildcard. */
    const bool old_client = n->kind->is_client && strcmp(n->member->listen, "0.0.0.0:0") == 0;
    int rc = addr_parse(old_client ? "[::]:0" : n->member->listen, &config.listen, em);
    (void)addr_parse(n->member->advertise, &config.advertise, NULL); /* else it is a name */
    if (rc == 0) {
        rc = fabric_open(&config, &n->fabric, em);
    }
    if (rc == 0) {
        struct blob chain[3] = {buf_blob(&n->chain[0]), buf_blob(&n->chain[1]),
                                buf_blob(&n->chain[2])};
        rc = fabric_set_identity(n->fabric, chain, 3, n->key, em);
    }
    return rc;
}

/* --- the agent --- */

static void configure(struct node *n, const struct part *part)
{
    const struct config *cfg = agent_in_force(n->agent);
    struct config_mesh mesh = {.overlay = false};
    if (part->configure == NULL) {
        return;
    }
    if (cfg != NULL && !config_is_disabled(cfg)) {
        config_mesh(cfg, &mesh);
    }
    part->configure(n, cfg, &mesh);
}

void node_configure(struct node *n)
{
    for (const struct part *const *part = n->kind->parts; *part != NULL; part++) {
        configure(n, *part);
    }
}

static void on_config_changed(void *data, const struct config *cfg)
{
    struct node *n = data;
    (void)cfg;
    if (!n->stopping) {
        node_configure(n);
    }
}

static void on_revocation_changed(void *data)
{
    node_rights_changed(data);
}

bool node_report(void *data, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    struct node *n = data;
    if (n->stopping) {
        return false;
    }
    const char *gate_key_id = agent_gate_key_id(n->agent);
    hb->gate_key_id = blob_str(gate_key_id[0] == '\0' ? "none" : gate_key_id);
    for (const struct part *const *part = n->kind->parts; *part != NULL; part++) {
        if ((*part)->report != NULL) {
            (*part)->report(n, hb, links, routes);
        }
    }
    return true;
}

void node_report_soon(struct node *n)
{
    if (n->agent != NULL) {
        agent_report_soon(n->agent);
    }
    if (n->authority != NULL) {
        n->kind->authority->report_soon(n->authority);
    }
}

void node_authority_state(const struct node *n, struct authority_state *ret)
{
    if (n->authority != NULL) {
        n->kind->authority->state(n->authority, ret);
    }
}

static int open_agent(struct node *n, struct errmsg *em)
{
    return agent_open(&(struct agent_config){.loop = &n->loop,
                                             .fabric = n->fabric,
                                             .member = n->member,
                                             .trust = n->trust,
                                             .heartbeat_ms = n->options->agent_heartbeat_ms,
                                             .data = n,
                                             .capabilities = n->kind->capabilities,
                                             .config_changed = on_config_changed,
                                             .revocation_changed = on_revocation_changed,
                                             .identity_renewed = node_identity_renewed,
                                             .authority_installed = n->kind->authority_installed,
                                             .mesh_report = node_report,
                                             .forgery_seen = n->kind->forgery_seen,
                                             .drop_faults = n->kind->drop_faults,
                                             .lists = n->kind->lists},
                      &n->agent, em);
}

/* --- start and stop --- */

static int open_all(struct node *n, struct errmsg *em)
{
    int rc = open_fabric(n, em);
    if (rc == 0) {
        rc = open_agent(n, em);
    }
    for (const struct part *const *part = n->kind->parts; rc == 0 && *part != NULL; part++) {
        rc = (*part)->open == NULL ? 0 : (*part)->open(n, em);
        if (rc == 0) {
            configure(n, *part);
        }
    }
    n->running = rc == 0;
    return rc;
}

static void close_parts(struct node *n, bool carrying)
{
    const struct part *const *parts = n->kind->parts;
    size_t count = 0;
    while (parts[count] != NULL) {
        count++;
    }
    for (size_t i = count; i-- > 0;) {
        if (parts[i]->close != NULL && parts[i]->carries == carrying) {
            parts[i]->close(n);
        }
    }
}

static void on_agent_closed(void *data)
{
    struct node *n = data;
    n->agent = NULL;
    close_parts(n, true);
    /* After that nothing is left on the loop, and uv_run returns. */
    fabric_close(n->fabric, NULL, NULL);
}

void node_hold(struct node *n)
{
    n->holds++;
}

void node_let_go(struct node *n)
{
    if (--n->holds == 0) {
        agent_close(n->agent, on_agent_closed, n);
    }
}

/* Closes the outermost first: the part opened last is the first to close, after which no new calls come. The
 * authority, one of the parts, answers the calls under way. When it has ended the agent ends, then what both speak
 * over, and the fabric, which tells every peer. */
void node_stop(struct node *n)
{
    if (n->stopping) {
        return;
    }
    n->stopping = true;
    fabric_withdraw(n->fabric, n);
    node_hold(n);
    close_parts(n, false);
    node_let_go(n);
}

int node_serve(struct node *n, struct errmsg *em)
{
    for (int i = 0; i < 3; i++) {
        buf_init(&n->chain[i], CERT_DER_MAX);
    }
    buf_init(&n->facts, FACTS_MAX_BYTES);
    buf_init(&n->capabilities, 4096);
    os_ignore_sigpipe();
    if (!OS_IS_WINDOWS) {
        (void)signal(SIGHUP, SIG_IGN); /* unless a part handles it */
    }
    thread_go_first();
    CHECK(uv_loop_init(&n->loop) == 0);
    n->started_ms = clock_wall_ms();
    int rc = node_open_identity(n, em);
    if (rc == 0) {
        rc = open_all(n, em);
        if (rc != 0 && n->fabric != NULL) {
            /* The node is half started: handles are live on the loop and threads may run. Nothing was promised to
             * anybody yet, so it is safe to end here, and the message says why. */
            fatal("cannot start: %s", em->text);
        }
    }
    if (rc == 0) {
        log_info(LOG_BASE, "running", "version=%s listen=%s advertise=%s authority=%s",
                 build_version(), n->member->listen, n->member->address,
                 n->authority != NULL ? "yes" : "no");
        (void)uv_run(&n->loop, UV_RUN_DEFAULT);
        log_info(LOG_BASE, "stopped", "node=%s", n->member->node_name);
    }
    CHECK(uv_loop_close(&n->loop) == 0 || rc != 0);
    fallback_free(n);
    if (n->kind->release != NULL) {
        n->kind->release(n);
    }
    pki_trust_free(n->trust);
    pki_key_free(n->key);
    for (int i = 0; i < 3; i++) {
        buf_fini(&n->chain[i]);
    }
    buf_fini(&n->facts);
    buf_fini(&n->capabilities);
    member_free(n->member);
    return rc;
}
