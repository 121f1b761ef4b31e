#include "client/login/computer.h"

#include "client/daemon/background.h"
#include "client/login/context.h"
#include "client/login/renewal.h"
#include "base/clock.h"
#include "client/daemon/computer.h"
#include "base/file.h"
#include "base/net/addr.h"
#include "base/os/files.h"
#include "base/os/local_network.h"
#include "client/daemon/local_api.h"
#include "json/json.h"
#include "base/os/process.h"
#include "base/text.h"
#include "wire/nouns/computer.h"

#include <errno.h>
#include <unistd.h>

#define LOG_NAME "node.log"
#define CERTIFICATE_NAME "member/node.crt"
#define NODE_KEY_NAME "member/node.key"
#define FORMER_CERTIFICATE_NAME "member/former.crt" /* agent/trust.c reads and removes it */
#define ROOT_CHANGED_NAME "root_changed"
#define STATUS_MS 2000
#define STOP_MS 5000

int computer_dir(const char *context, char out[DEVICE_PATH_MAX], struct errmsg *em)
{
    const char *own = getenv(DEVICE_HOME);
    char *data = own != NULL && os_path_is_absolute(own) ? xstrdup(own) : os_data_dir();
    const int n = data == NULL ? 0 : snprintf(out, DEVICE_PATH_MAX, "%s/%s", data, context);
    free(data);
    return n > 0 && n < DEVICE_PATH_MAX
               ? 0
               : errmsg_set(
                     em, -ERR_IO,
                     "cannot find a home directory for the background node's data: set HOME");
}

static bool has(const char *data_dir, const char *name)
{
    char *path = path_join(data_dir, name);
    bool there = file_exists(path);
    free(path);
    return there;
}

bool computer_is(const char *data_dir)
{
    return has(data_dir, COMPUTER_LOCK);
}

bool computer_has_joined(const char *data_dir)
{
    return has(data_dir, CERTIFICATE_NAME);
}

/* socket: ACCESS_SOCKET_MAX bytes, for what is returned. */
static struct background node_of(const char *data_dir, char *socket)
{
    access_socket_path(data_dir, socket);
    return (struct background){.dir = data_dir,
                               .lock = COMPUTER_LOCK,
                               .log = LOG_NAME,
                               .socket = socket,
                               .command = COMPUTER_COMMAND};
}

int computer_lock(const char *data_dir, int *ret_fd, struct errmsg *em)
{
    char socket[ACCESS_SOCKET_MAX];
    const struct background node = node_of(data_dir, socket);
    return background_lock(&node, ret_fd, em);
}

/* Whether the node lacks the Local Network permission, which a new node would inherit from this command. */
static bool lacks_own_permission(const char *data_dir)
{
    static const struct local_request request = {
        .method = "GET", .target = "/v1/status?stale=true", .body = ""};
    char text[ADDR_TEXT_MAX];
    struct addr denied;
    AUTO_BUF(json, RPC_FRAME_MAX);
    AUTO_BUF(status, RPC_FRAME_MAX);
    if (!OS_HAS_LOCAL_NETWORK_PRIVACY ||
        local_api_call(data_dir, &request, STATUS_MS, &json) != 0 ||
        json_to_doc_lenient(buf_blob(&json), &status, &ERRMSG_INIT) != 0) {
        return false;
    }
    mp_find_str(buf_blob(&status), "local_network_denied", text, sizeof text);
    return addr_parse(text, &denied, NULL) == 0 &&
           os_local_network_is_allowed(&denied.ss, denied.len);
}

static int start(const char *data_dir, bool any_build, struct errmsg *em)
{
    char socket[ACCESS_SOCKET_MAX];
    struct background node = node_of(data_dir, socket);
    node.is_there = true;
    node.is_impaired = any_build ? NULL : lacks_own_permission;
    return background_start(&node, any_build, em);
}

int computer_start(const char *data_dir, struct errmsg *em)
{
    return start(data_dir, false, em);
}

int computer_wake(const char *data_dir, struct errmsg *em)
{
    return computer_is(data_dir) && computer_has_joined(data_dir) ? start(data_dir, true, em)
                                                                  : -ERR_NOT_FOUND;
}

bool computer_is_logged_out(const char *data_dir)
{
    char dir[DEVICE_PATH_MAX];
    struct context at;
    struct errmsg em = ERRMSG_INIT;
    const char *slash = strrchr(data_dir, '/'); /* computer_dir() */
    return slash != NULL && !computer_is(data_dir) && computer_dir(slash + 1, dir, &em) == 0 &&
           strcmp(dir, data_dir) == 0 && context_find(slash + 1, &at, &em) == -ERR_NOT_FOUND;
}

void computer_renew(const char *data_dir)
{
    const char *slash = strrchr(data_dir, '/'); /* computer_dir() */
    const char *context = slash == NULL ? data_dir : slash + 1;
    char *args[] = {"rap", "ls", "--context", (char *)(uintptr_t)context, NULL};
    struct renewal r;
    if (computer_is(data_dir) && renewal_read(context, &r) && r.due_ms <= clock_wall_ms()) {
        os_spawn_detached(args);
    }
}

/* --- the end --- */

/* The node holds the lock of its data directory as long as it runs. */
static void wait_stopped(const char *data_dir)
{
    char *path = path_join(data_dir, "lock");
    uint64_t start = clock_mono_ms();
    int fd = os_open(path, O_RDWR, 0);
    while (fd >= 0 && os_lock(fd, false) != 0 && clock_mono_ms() - start < STOP_MS) {
        clock_pause_ms(5);
    }
    if (fd >= 0) {
        close(fd);
    }
    free(path);
}

static bool decode_certificate(struct blob answer, const char *key, uint8_t der[CERT_DER_MAX],
                               struct blob *ret)
{
    char hex[2 * CERT_DER_MAX + 1];
    mp_find_str(answer, key, hex, sizeof hex);
    *ret = blob_of(der, strlen(hex) / 2);
    return ret->len > 0 && hex_decode(hex, der, ret->len) == 0;
}

struct held_chain {
    struct pki_cert leaf, root;
};

static bool read_held_chain(const char *data_dir, struct held_chain *ret)
{
    struct buf der[3];
    char *path = path_join(data_dir, CERTIFICATE_NAME);
    for (size_t i = 0; i < ARRAY_SIZE(der); i++) {
        buf_init(&der[i], CERT_DER_MAX);
    }
    const bool found = pki_pem_load(path, der, ARRAY_SIZE(der), NULL) == 0 &&
                       pki_cert_parse(buf_blob(&der[0]), &ret->leaf, NULL) == 0 &&
                       pki_cert_parse(buf_blob(&der[2]), &ret->root, NULL) == 0;
    for (size_t i = 0; i < ARRAY_SIZE(der); i++) {
        buf_fini(&der[i]);
    }
    free(path);
    return found;
}

static bool has_other_root(const struct held_chain *held, struct blob root_der)
{
    struct pki_cert root;
    return pki_cert_parse(root_der, &root, NULL) == 0 &&
           memcmp(root.fingerprint, held->root.fingerprint, sizeof root.fingerprint) != 0;
}

static int write_own(const char *data_dir, const char *name, struct blob content, struct errmsg *em)
{
    char *path = path_join(data_dir, name);
    const int rc = file_write_atomic(path, content, 0644, em);
    free(path);
    return rc;
}

int computer_note_root(const char *data_dir, struct blob root_der, struct errmsg *em)
{
    struct held_chain held;
    if (!read_held_chain(data_dir, &held) || !has_other_root(&held, root_der)) {
        return 0;
    }
    return write_own(data_dir, ROOT_CHANGED_NAME, blob_str(""), em);
}

bool computer_lacks_certificate(const char *data_dir)
{
    struct held_chain held;
    return read_held_chain(data_dir, &held) &&
           (held.leaf.not_after_ms <= clock_wall_ms() || has(data_dir, ROOT_CHANGED_NAME));
}

static bool renews(const struct blob chain[3], const struct pki_cert *old)
{
    struct pki_identity id;
    struct pki_trust *trust = pki_trust_new(&old->cluster_id);
    const bool is_valid = pki_trust_set_root(trust, chain[2], NULL) == 0 &&
                          pki_chain_verify(trust, chain, 3, clock_wall_ms(), &id, NULL) == 0;
    pki_trust_free(trust);
    return is_valid && uuid_equal(&id.node_id, &old->node_id) &&
           memcmp(id.public_key, old->public_key, PKI_KEY_BYTES) == 0;
}

/* The stored configuration is signed under the former root, and the node needs it to find the authorities. A copy that
 * is still there belongs to that configuration. */
static int keep_former_chain(const char *data_dir, struct errmsg *em)
{
    if (has(data_dir, FORMER_CERTIFICATE_NAME)) {
        return 0;
    }
    AUTO_BUF(pem, (size_t)6 * CERT_DER_MAX);
    char *path = path_join(data_dir, CERTIFICATE_NAME);
    const int rc = file_read(path, &pem, em);
    free(path);
    return rc != 0 ? rc : write_own(data_dir, FORMER_CERTIFICATE_NAME, buf_blob(&pem), em);
}

static int forget_root_change(const char *data_dir, struct errmsg *em)
{
    char *path = path_join(data_dir, ROOT_CHANGED_NAME);
    const int rc = unlink(path) == 0 || errno == ENOENT ? 0 : file_errno("remove", path, em);
    free(path);
    return rc;
}

bool computer_prove_transfer(const char *data_dir, const struct uuid *node_id,
                             const uint8_t device_key[PKI_KEY_BYTES], uint8_t ret[PKI_SIG_BYTES])
{
    struct computer_transfer transfer = {.node_id = *node_id};
    struct pki_key *key;
    char *path = path_join(data_dir, NODE_KEY_NAME);
    const int rc = pki_key_load(path, NULL, &key, NULL);
    free(path);
    if (rc != 0) {
        return false;
    }
    memcpy(transfer.device_key, device_key, sizeof transfer.device_key);
    pki_sign(key, COMPUTER_TRANSFER_DOMAIN, blob_of(&transfer, sizeof transfer), ret);
    pki_key_free(key);
    return true;
}

int computer_store_certificate(const char *data_dir, struct blob root_der, struct blob answer,
                               struct errmsg *em)
{
    char socket[ACCESS_SOCKET_MAX];
    uint8_t der[2][CERT_DER_MAX];
    struct blob chain[3] = {[2] = root_der};
    struct held_chain held;
    AUTO_BUF(pem, (size_t)6 * CERT_DER_MAX);
    bool found = read_held_chain(data_dir, &held) &&
                 decode_certificate(answer, "certificate", der[0], &chain[0]) &&
                 decode_certificate(answer, "issuer_certificate", der[1], &chain[1]) &&
                 renews(chain, &held.leaf);
    for (size_t i = 0; i < ARRAY_SIZE(chain); i++) {
        found = found && pki_pem_add(chain[i], &pem) == 0;
    }
    if (!found) {
        return -ERR_NOT_FOUND;
    }
    const struct background node = node_of(data_dir, socket);
    background_stop(&node);
    wait_stopped(data_dir);
    int rc;
    if ((has_other_root(&held, root_der) && (rc = keep_former_chain(data_dir, em)) != 0) ||
        (rc = write_own(data_dir, CERTIFICATE_NAME, buf_blob(&pem), em)) != 0) {
        return rc;
    }
    return forget_root_change(data_dir, em);
}

int computer_remove(const char *data_dir, bool (*only_if)(const char *data_dir, void *data),
                    void *data, struct errmsg *em)
{
    int lock = -1;
    char socket[ACCESS_SOCKET_MAX];
    const struct background node = node_of(data_dir, socket);
    if (!computer_is(data_dir)) {
        return 0;
    }
    int rc = computer_lock(data_dir, &lock, em);
    if (rc == 0 && (only_if == NULL || only_if(data_dir, data))) {
        background_stop(&node);
        wait_stopped(data_dir);
        rc = os_remove_tree(data_dir) == 0 ? 0 : file_errno("remove", data_dir, em);
    }
    if (lock >= 0) {
        close(lock);
    }
    /* On some Windows file systems, a removed file stays in its directory while it is open. */
    if (OS_IS_WINDOWS && rc != 0 && lock >= 0 && rmdir(data_dir) == 0) {
        rc = 0;
    }
    return rc;
}
