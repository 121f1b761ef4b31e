/* `rap init`. */
#include "admin/cli/cli_util.h"
#include "admin/cli/ca_option.h"
#include "admin/cli/cli_yaml.h"
#include "admin/cli/membership/cli_instance.h"
#include "admin/cli/membership/cli_packages.h"

#include "admin/cli/monitoring/host_firewall.h"
#include "base/net/addr.h"
#include "base/text.h"
#include "base/file.h"
#include "package/service.h"
#include "wire/acme_msg.h"

#include <fcntl.h>
#include <unistd.h>

/* What other hosts are going to dial, when that is not what was typed, or leads nowhere. */
static void say_address(struct cli *c, const char *address)
{
    enum addr_use use;
    if (addr_judge(address, &use, NULL) == 0 && use == ADDR_USE_SELF) {
        cli_tell(c,
                 "%s is reachable only from this host. For a cluster of several hosts, run: rap "
                 "agent run --listen IP:PORT",
                 address);
    } else if (cli_get(c, "advertise") == NULL && strcmp(address, cli_get(c, "listen")) != 0) {
        cli_tell(c,
                 "Other hosts will connect to %s. To advertise a different address, run: rap agent "
                 "run --advertise HOST:PORT",
                 address);
    }
}

/* --- --api: the service reads it from its configuration file, another node gets it on its command line --- */

/* NULL: the data directory belongs to no service. */
static const char *service_config(const struct cli *c)
{
    return c->instance.name[0] != '\0' ? c->instance.config
           : c->own_dir                ? CLI_SERVICE_CONFIG
                                       : NULL;
}

/* Exit code. ret_write: the file does not say it yet. One that says something else is somebody's decision. */
static int look_at_api(struct cli *c, const char *api, bool *ret_write)
{
    struct errmsg em = ERRMSG_INIT;
    struct cli_yaml file = {.count = 0};
    struct addr at;
    int rc = CLI_OK;
    const char *config = service_config(c);
    *ret_write = api != NULL && config != NULL;
    if (api == NULL) {
        return CLI_OK;
    }
    if (addr_parse(api, &at, &em) != 0) {
        return cli_usage(c, "for example --api 192.0.2.11:7443",
                         "--api %.64s: not a numeric IP:PORT", api);
    }
    if (config == NULL || !file_exists(config)) {
        return CLI_OK;
    }
    if (cli_yaml_read(config, cli_find("agent", "run"), &file, &em) != 0) {
        rc = cli_usage(c, "fix that line of the configuration file, then run `rap init` again",
                       "%s", em.text);
    }
    for (size_t i = 0; i < file.count && rc == CLI_OK; i++) {
        if (file.given[i].opt != NULL && strcmp(file.given[i].opt->name, "api") == 0) {
            *ret_write = false;
            if (strcmp(file.given[i].value, api) != 0) {
                rc = cli_usage(c, "omit --api, or change that line of the configuration file",
                               "%s:%u already sets api: %s", config, file.given[i].line,
                               file.given[i].value);
            }
        }
    }
    cli_yaml_fini(&file);
    return rc;
}

static int write_api(struct cli *c, const char *api)
{
    int fd = open(service_config(c), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
    /* An empty line does no harm, and the file's last one may have no end. */
    bool written = fd >= 0 && dprintf(fd, "\napi: %s\n", api) > 0;
    if (fd >= 0) {
        written = close(fd) == 0 && written;
    }
    return written
               ? CLI_OK
               : cli_fail(c, -ERR_IO,
                          "add the line `api: IP:PORT` to that file, then restart the service",
                          "the cluster was created, but %s cannot be written", service_config(c));
}

static char *start_command(struct cli *c)
{
    const char *api = cli_get(c, "api");
    char *start = service_start_command(c->data_dir);
    if (api == NULL || service_config(c) != NULL) {
        return start;
    }
    char *whole = xasprintf("%s --api %s", start, api);
    free(start);
    return whole;
}

/* The web console's address without the final slash, or NULL without --api and --acme. The caller frees it. */
static char *console_url(struct cli *c, const char *advertised)
{
    char api[ADDRESS_MAX_BYTES + 1], node[ADDRESS_MAX_BYTES + 1];
    char *host = NULL, *port = NULL, *node_host = NULL, *node_port = NULL;
    if (cli_get(c, "acme") != NULL) {
        text_lower_copy(api, blob_str(cli_get(c, "acme")));
        (void)text_cut_suffix(api, ".");
        return xasprintf("https://%s", api);
    }
    (void)snprintf(api, sizeof api, "%s", cli_get(c, "api") == NULL ? "" : cli_get(c, "api"));
    (void)snprintf(node, sizeof node, "%s", advertised);
    if (!addr_split(api, &host, &port) || !addr_split(node, &node_host, &node_port)) {
        return NULL;
    }
    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0) {
        host = node_host;
    }
    return strchr(host, ':') != NULL ? xasprintf("https://[%s]:%s", host, port)
                                     : xasprintf("https://%s:%s", host, port);
}

static void show_invite(struct cli *c, const char *url, const char *code)
{
    cli_tell(c, "Administrator %s can log in once with this invite code, which expires in 1d:",
             cli_get(c, "admin"));
    if (url == NULL) {
        cli_tell(c, "  On this host:          rap login --code %s", code);
        return;
    }
    cli_tell(c, "  In a browser:          %s/#code=%s", url, code);
    cli_tell(c, "  On any other machine:  rap login %s --code %s", url, code);
}

static void show_init(struct cli *c, const struct cli_init_result *r, bool runs)
{
    const bool further = c->instance.name[0] != '\0';
    const char *option = further ? " --instance " : c->own_dir ? "" : " --data-dir ";
    const char *dir = further ? c->instance.name : c->own_dir ? "" : c->data_dir;
    const char *sudo = service_config(c) != NULL && getenv("SUDO_USER") != NULL ? "sudo " : "";
    char *next[] = {start_command(c), xasprintf("%srap status --check%s%s", sudo, option, dir),
                    xasprintf("%srap token create%s%s%s", sudo,
                              cli_get(c, "packages") == NULL ? "" : " --publish-ssh", option, dir)};
    const size_t first = runs ? 1 : 0;
    struct util_body b;
    util_body_begin(&b);
    mp_doc_uuid(&b.w, &b.d, "cluster_id", &r->cluster_id);
    mp_doc_uuid(&b.w, &b.d, "node_id", &r->node_id);
    mp_doc_str(&b.w, &b.d, "node_name", r->node_name);
    mp_doc_str(&b.w, &b.d, "address", r->address);
    mp_doc_str(&b.w, &b.d, "root_fingerprint", r->root_fingerprint);
    mp_doc_str(&b.w, &b.d, "owner_dir", r->owner_dir);
    char *url = console_url(c, r->address);
    if (r->invite_code[0] != '\0') {
        mp_doc_str(&b.w, &b.d, "invite_code", r->invite_code);
    }
    if (r->invite_code[0] != '\0' && url != NULL) {
        char *link = xasprintf("%s/#code=%s", url, r->invite_code);
        mp_doc_str(&b.w, &b.d, "invite_link", link);
        free(link);
    }
    if (c->json) {
        mp_doc_key(&b.w, &b.d, "next");
        mp_put_array(&b.w, (uint32_t)(ARRAY_SIZE(next) - first));
        for (size_t i = first; i < ARRAY_SIZE(next); i++) {
            mp_put_str(&b.w, next[i]);
        }
    }
    struct blob doc = util_body_end(&b);
    if (c->json || c->wide) {
        out_doc(c, doc);
    }
    util_body_fini(&b);
    cli_tell(c, "%s is the first authority of cluster %s.", r->node_name, cli_get(c, "cluster"));
    say_address(c, r->address);
    cli_tell(c,
             cli_get(c, "root-key") != NULL
                 ? "The root key stays in the token. Keep a copy of the owner directory: %s"
                 : "Move the root key offline, because it gives full control of the cluster: %s",
             r->owner_dir);
    if (cli_get(c, "acme") != NULL) {
        cli_tell(
            c,
            "The node now orders a certificate for %s, whose TCP ports 80 and 443 must lead to "
            "this host. `%srap cluster certificates%s%s` shows the progress.",
            cli_get(c, "acme"), sudo, option, dir);
    }
    if (r->invite_code[0] != '\0' && !c->json) { /* standard error often goes to a log */
        show_invite(c, url, r->invite_code);
    }
    free(url);
    for (size_t i = 0; i < ARRAY_SIZE(next); i++) {
        if (!c->json && i >= first) {
            fprintf(c->out, "%s%s\n", i == first ? "\nNext:\n  " : "  ", next[i]);
        }
        free(next[i]);
    }
}

/* A failed init removes the node that it created. If no node is left, the conflict was with a root key. */
static const char *init_advise_on_conflict(struct cli *c)
{
    char *node_key = path_join(c->data_dir, "member/node.key");
    const bool has_node = file_exists(node_key);
    free(node_key);
    if (!has_node && cli_get(c, "owner-dir") != NULL) {
        return "specify another directory with --owner-dir";
    }
    return "use another --data-dir, or start the existing node with `rap agent run`";
}

static struct blob init_option(struct cli *c, const char *name)
{
    return blob_str(cli_get(c, name) != NULL ? cli_get(c, name) : "");
}

/* Exit code. `ret` points into `ca`. */
static int read_acme_options(struct cli *c, struct buf *ca, struct cluster_update *ret)
{
    struct errmsg em = ERRMSG_INIT;
    const char *api = cli_get(c, "api");
    const int rc = cli_read_ca_option(c, "acme-ca", ca);
    if (rc != CLI_OK) {
        return rc;
    }
    *ret = (struct cluster_update){.acme = init_option(c, "acme"),
                                   .acme_directory = init_option(c, "acme-directory"),
                                   .acme_ca = buf_blob(ca),
                                   .acme_email = init_option(c, "acme-email"),
                                   .ingress_role_id = uuid_new()};
    if (cli_get(c, "acme") != NULL &&
        (ret->acme.len == 0 || blob_equal(ret->acme, blob_str("off")))) {
        return cli_usage(c, "for example --acme rap.example.com", "--acme takes a DNS name");
    }
    if (ret->acme.len > 0 && api != NULL && strcmp(strrchr(api, ':'), ":443") == 0) {
        return cli_usage(c, "omit --api, or give it port 7443",
                         "with --acme, the web ingress listens on port 443");
    }
    return acme_settings_check(ret, &em) == 0 ? CLI_OK : cli_usage(c, NULL, "%s", em.text);
}

int cli_run_init(struct cli *c)
{
    AUTO_BUF(acme_ca, ACME_CA_MAX);
    struct cluster_update acme;
    struct cli_init_result r = {0};
    struct errmsg em = ERRMSG_INIT;
    struct buf passphrase;
    char name[TEXT_NAME_MAX + 1];
    bool writes;
    if (pkcs11_is_uri(cli_get(c, "owner-dir"))) {
        return cli_usage(c, "pass the URI to --root-key", "--owner-dir takes a directory");
    }
    int rc = look_at_api(c, cli_get(c, "api"), &writes);
    if (rc != CLI_OK || (rc = read_acme_options(c, &acme_ca, &acme)) != CLI_OK) {
        return rc;
    }
    rc = cli_packages_check(c);
    rc = rc != CLI_OK ? rc : cli_instance_prepare(c);
    rc = rc != CLI_OK ? rc : cli_new_passphrase(c, &passphrase);
    if (rc != CLI_OK) {
        return rc;
    }
    struct cli_init o = {
        .data_dir = c->data_dir,
        .cluster = cli_get(c, "cluster"),
        .name = util_node_name(c, name),
        .listen = cli_get(c, "listen"),
        .advertise = cli_get(c, "advertise"),
        .owner_dir = cli_get(c, "owner-dir"),
        .factors = cli_get(c, "factors"),
        .admin = cli_get(c, "admin"),
        .acme = acme.acme.len > 0 ? &acme : NULL,
        .passphrase = passphrase.len == 0 ? NULL : buf_cstr(&passphrase),
    };
    const char *uri = cli_get(c, "root-key");
    if (uri != NULL && (rc = pkcs11_key_open(c, uri, &o.root_key)) != CLI_OK) {
        buf_wipe(&passphrase);
        return rc;
    }
    int err = c->ops->init(&o, &r, &em);
    buf_wipe(&passphrase);
    if (err != 0) {
        return cli_fail_here(c, err, err == -ERR_EXISTS ? init_advise_on_conflict(c) : NULL, "init",
                             &em);
    }
    struct cli_pin pin = {.cluster_id = r.cluster_id};
    if (hex_decode(r.root_fingerprint, pin.root_fingerprint, sizeof pin.root_fingerprint) == 0) {
        cli_pin_host(c, &pin, true);
    }
    bool runs;
    rc = writes ? write_api(c, cli_get(c, "api")) : CLI_OK;
    const int rc_packages = cli_packages_copy(c);
    rc = rc != CLI_OK ? rc : rc_packages;
    int rc_service = cli_start_service(c, &runs);
    show_init(c, &r, runs);
    host_firewall_note(c, o.listen, cli_get(c, "api"));
    pki_wipe(r.invite_code, sizeof r.invite_code);
    return rc != CLI_OK ? rc : rc_service;
}
