/* What `rap init` and `rap join` leave behind: a node that runs, and does so again after each boot. */
#include "admin/cli/cli_util.h"

#include "admin/cli/ssh/ssh_server.h"
#include "admin/ready.h"
#include "base/clock.h"
#include "base/file.h"
#include "package/service.h"
#include "pki/pki.h"
#include "wire/token.h"

#include <sys/stat.h>
#include <unistd.h>

#define READY_MS 20000

/* A service that runs may still be looking for its authorities. */
static bool wait_ready(struct cli *c)
{
    uint64_t end = clock_mono_ms() + READY_MS;
    struct buf doc;
    bool ready = false;
    buf_init(&doc, CLIENT_DOC_MAX);
    while (!ready && clock_mono_ms() < end) {
        ready = client_once(c, "GET", "/v1/status", blob_of(NULL, 0), NULL, 1000, &doc) == 0 &&
                status_is_ready(buf_blob(&doc));
        clock_pause_ms(50);
    }
    buf_fini(&doc);
    return ready;
}

int cli_start_service(struct cli *c, bool *ret_runs)
{
    struct errmsg em = ERRMSG_INIT;
    *ret_runs = false;
    if ((!c->own_dir && c->instance.name[0] == '\0') || cli_get(c, "no-service") != NULL ||
        c->ops->start_service == NULL) {
        return CLI_OK;
    }
    int rc = c->ops->start_service(c->data_dir, &em);
    if (rc == -ERR_NOT_FOUND) {
        return CLI_OK;
    }
    if (rc != 0) {
        char unit[SERVICE_UNIT_MAX], next[160];
        service_unit(c->data_dir, unit);
        (void)snprintf(next, sizeof next,
                       "find the cause with `journalctl -u %s`, then run `systemctl restart %s`",
                       unit, unit);
        return cli_fail(c, rc, next, "%s", em.text);
    }
    *ret_runs = true;
    if (!wait_ready(c)) {
        cli_note(c,
                 "the service is running but is not ready yet; run `rap doctor` to find the cause");
    }
    return CLI_OK;
}

bool cli_may_pin_host(const struct cli *c)
{
    struct stat given;
    struct stat first;
    return c->ops->pin_host != NULL && geteuid() == 0 && c->instance.name[0] == '\0' &&
           stat(c->data_dir, &given) == 0 && stat(FILE_SERVICE_DIR, &first) == 0 &&
           given.st_dev == first.st_dev && given.st_ino == first.st_ino;
}

void cli_pin_host(struct cli *c, const struct cli_pin *pin, bool new_membership)
{
    struct errmsg em = ERRMSG_INIT;
    if (cli_may_pin_host(c) && c->ops->pin_host(pin, new_membership, &em) != 0) {
        cli_note(c, "cannot record the trust anchor for releases: %s", em.text);
    }
    if (new_membership) {
        sshd_anchor_renew(c);
    }
}

/* The daemon can change its certificate, so this only guards against a token from before a root rotation. */
static bool is_root_of_member(const struct cli *c, const struct join_token *token)
{
    struct buf chain[3];
    struct pki_cert root;
    char *path = path_join(c->data_dir, "member/node.crt");
    for (size_t i = 0; i < ARRAY_SIZE(chain); i++) {
        buf_init(&chain[i], CERT_DER_MAX);
    }
    const bool same = pki_pem_load(path, chain, ARRAY_SIZE(chain), NULL) == 0 &&
                      pki_cert_parse(buf_blob(&chain[2]), &root, NULL) == 0 &&
                      memcmp(root.fingerprint, token->root_fingerprint, PKI_HASH_BYTES) == 0;
    for (size_t i = 0; i < ARRAY_SIZE(chain); i++) {
        buf_fini(&chain[i]);
    }
    free(path);
    return same;
}

void cli_pin_host_to_token(struct cli *c, const struct join_token *token, bool new_membership)
{
    struct cli_pin pin = {.cluster_id = token->cluster_id};
    memcpy(pin.root_fingerprint, token->root_fingerprint, sizeof pin.root_fingerprint);
    if (new_membership || is_root_of_member(c, token)) {
        cli_pin_host(c, &pin, new_membership);
    } else if (cli_may_pin_host(c)) {
        cli_note(c, "the token has another root CA than this node's certificate, so the trust "
                    "anchor for releases is unchanged");
    }
}
