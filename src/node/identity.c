/* Who this node is: its addresses, its key, and its certificates, which are renewed while it runs. */
#include "node/node_impl.h"

#include "agent/address.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/os/local.h"
#include "package/join_state.h"
#include "vpn/nat64.h"

#include <unistd.h>

#define DATA_DIR_WAIT_MS 10000
#define DATA_DIR_RETRY_MS 50

int node_load_chain(struct node *n, struct errmsg *em)
{
    for (int i = 0; i < 3; i++) {
        buf_fini(&n->chain[i]);
        buf_init(&n->chain[i], CERT_DER_MAX);
    }
    return member_load_chain(n->member, n->chain, em);
}

void node_identity_renewed(void *data)
{
    struct node *n = data;
    struct errmsg em = ERRMSG_INIT;
    int rc = node_load_chain(n, &em);
    if (rc != 0) {
        fatal("cannot load the renewed certificate: %s", em.text);
    }
    if (n->kind->chain_renewed != NULL) {
        n->kind->chain_renewed(n);
    }
}

/* A host that moved keeps its identity, and others learn its new address from its next report. */
static int set_addresses(struct node *n, struct errmsg *em)
{
    const struct cli_run *o = n->options;
    char listen[sizeof n->member->listen];
    char advertise[sizeof n->member->advertise];
    if (o->listen == NULL && o->advertise == NULL) {
        return 0;
    }
    /* The two addresses were given separately. */
    bool own = strcmp(n->member->listen, n->member->advertise) != 0;
    (void)snprintf(listen, sizeof listen, "%s", o->listen != NULL ? o->listen : n->member->listen);
    (void)snprintf(advertise, sizeof advertise, "%s",
                   o->advertise != NULL ? o->advertise : n->member->advertise);
    const char *told = o->advertise != NULL || own ? advertise : listen;
    char address[ADDRESS_MAX_BYTES + 1];
    int rc = address_of(told, NULL, address, em);
    /* -ERR_UNREACHABLE is no error here, because a host may start before its network does. */
    if (rc != 0 && rc != -ERR_UNREACHABLE) {
        return rc;
    }
    return member_set_addresses(n->member, listen, told == listen ? NULL : told, em);
}

static bool another_daemon_listens(const char *data_dir)
{
    char *path = path_join(data_dir, "rap.sock");
    const int fd = os_local_open(path, DATA_DIR_RETRY_MS);
    free(path);
    if (fd >= 0) {
        close(fd);
    }
    return fd >= 0;
}

/* A command can hold the directory for a moment without changing it: a repeated `rap init` or `rap join`, or the dry run of
 * a recovery. */
static int open_member_when_free(struct node *n, struct errmsg *em)
{
    const char *dir = n->options->data_dir;
    const uint64_t end_ms = clock_mono_ms() + DATA_DIR_WAIT_MS;
    for (bool first = true;; first = false) {
        const int rc = member_open(dir, &n->member, em);
        if (rc != -ERR_BUSY || clock_mono_ms() >= end_ms || another_daemon_listens(dir)) {
            return rc;
        }
        if (first) {
            log_info(LOG_BASE, "waiting for another process to release the data directory",
                     "seconds=%d", DATA_DIR_WAIT_MS / 1000);
        }
        clock_pause_ms(DATA_DIR_RETRY_MS);
    }
}

int node_open_identity(struct node *n, struct errmsg *em)
{
    nat64_await(); /* for the member's address and the first packets; the loop does not run yet */
    int rc = open_member_when_free(n, em);
    if (rc != 0) {
        return rc;
    }
    if (member_is_pending(n->member)) {
        return errmsg_set(
            em, -ERR_CONFLICT,
            "%s: run `rap join` with the same token to continue; after an interrupted `rap init`, "
            "move %s aside and run `rap init` again",
            join_state_report(n->options->data_dir)->text, n->options->data_dir);
    }
    log_set_node(n->member->node_name);
    rc = set_addresses(n, em);
    if (rc == 0 && n->options->authority != NULL) {
        rc = member_put(n->member, MEMBER_AUTHORITY_ADDRESSES, blob_str(n->options->authority), em);
    }
    if (rc != 0) {
        return rc;
    }
    rc = member_key(n->member, &n->key, em);
    if (rc == 0) {
        rc = node_load_chain(n, em);
    }
    if (rc == 0) {
        n->trust = pki_trust_new(&n->member->cluster_id);
        rc = pki_trust_set_root(n->trust, buf_blob(&n->chain[2]), em);
    }
    if (rc == 0) {
        agent_restore_trust(n->member, n->trust);
    }
    return rc;
}
