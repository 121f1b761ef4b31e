/* The gateway's two secrets (decision 0347). All members of a gateway have a copy of GATEWAY_KEY_FILE, from which the WireGuard key
 * is derived. The keys that ask for devices' leases are derived from NODE_KEY_FILE, which never leaves its node. */
#include "node/gateway/gateway_impl.h"

#include "base/file.h"
#include "pki/derived/gateway_key.h"

#include <sys/stat.h>
#include <unistd.h>

#define NODE_KEY_FILE "gateway-member.key"
#define KEY_REREAD_MS 2000

/* A file that an operator has copied often belongs to root. */
static int read_key_file(const char *path, struct pki_key **ret, struct errmsg *em)
{
    struct stat st;
    const int rc = pki_key_load(path, NULL, ret, em);
    if (rc == -ERR_DENIED && stat(path, &st) == 0 && st.st_uid != geteuid()) {
        return errmsg_set(em, rc,
                          "%s belongs to another user: run `chown %u` and `chmod 600` on it", path,
                          (unsigned)geteuid());
    }
    return rc;
}

static int read_or_create_key(const struct gateway *g, const char *name, struct pki_key **ret,
                              struct errmsg *em)
{
    char *path = path_join(g->data_dir, name);
    int rc = read_key_file(path, ret, em);
    if (rc == -ERR_NOT_FOUND) {
        *ret = pki_key_generate();
        rc = pki_key_save(*ret, path, NULL, em);
    }
    free(path);
    return rc;
}

int keys_load(struct gateway *g, struct errmsg *em)
{
    uint8_t private_key[PKI_KEY_BYTES];
    int rc;
    if ((rc = read_or_create_key(g, GATEWAY_KEY_FILE, &g->secret, em)) != 0 ||
        (rc = read_or_create_key(g, NODE_KEY_FILE, &g->member_secret, em)) != 0) {
        return rc;
    }
    gateway_key_wireguard(g->secret, private_key, g->public_key);
    pki_wipe(private_key, sizeof private_key);
    return 0;
}

static bool is_same_key(const struct pki_key *a, const struct pki_key *b)
{
    uint8_t public_a[PKI_KEY_BYTES], public_b[PKI_KEY_BYTES];
    pki_key_public(a, public_a);
    pki_key_public(b, public_b);
    return memcmp(public_a, public_b, sizeof public_a) == 0;
}

bool keys_were_replaced(struct gateway *g)
{
    struct pki_key *stored = NULL;
    if (uv_now(&g->loop) < g->reread_key_ms) {
        return false;
    }
    g->reread_key_ms = uv_now(&g->loop) + KEY_REREAD_MS;
    g->key_problem = ERRMSG_INIT;
    char *path = path_join(g->data_dir, GATEWAY_KEY_FILE);
    const int rc = read_key_file(path, &stored, &g->key_problem);
    if (rc == -ERR_NOT_FOUND) {
        (void)errmsg_set(&g->key_problem, rc,
                         "%s is missing: restore it, or a restart creates a new key", path);
    }
    const bool replaced = rc == 0 && !is_same_key(stored, g->secret);
    pki_key_free(stored);
    free(path);
    return replaced;
}

/* Earlier releases derived the key from the shared secret. A key that this node registered then stays in use, so that an upgrade
 * ends no lease. Other members can derive it, but the authorities accept it only from this node. */
struct pki_key *keys_delegated(const struct gateway *g, const struct config_wireguard_device *row)
{
    uint8_t public_key[PKI_KEY_BYTES];
    struct pki_key *former = gateway_key_delegated(g->secret, NULL, &row->device_id);
    pki_key_public(former, public_key);
    if (blob_equal(row->delegated_key, blob_of(public_key, sizeof public_key))) {
        return former;
    }
    pki_key_free(former);
    return gateway_key_delegated(g->member_secret, &g->settings.node_id, &row->device_id);
}
