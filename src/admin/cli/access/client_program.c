#include "admin/cli/access/client_program.h"

#include "admin/cli/access/kubeconfig.h"
#include "base/file.h"
#include "base/os/files.h"
#include "base/text.h"
#include "wire/protocol.h"

#include <strings.h>

#define HOST "127.0.0.1"
#define MYSQL_OPTION_COUNT 5

static enum protocol_family family_of(const struct tunnel *tunnel)
{
    return protocol_family(blob_str(tunnel_protocol(tunnel)));
}

static bool impersonates(const struct tunnel *tunnel)
{
    return family_of(tunnel) == FAMILY_KUBERNETES && tunnel_injects_credential(tunnel);
}

/* --- arguments --- */

/* Replaces each {host} and {port}. */
static char *fill_in(const char *arg, const char *port)
{
    AUTO_BUF(out, SIZE_MAX);
    while (*arg != '\0') {
        if (strncmp(arg, "{port}", 6) == 0) {
            buf_add_str(&out, port);
            arg += 6;
        } else if (strncmp(arg, "{host}", 6) == 0) {
            buf_add_str(&out, HOST);
            arg += 6;
        } else {
            buf_add(&out, arg++, 1);
        }
    }
    return xstrdup(buf_cstr(&out));
}

static bool is_mysql_client(const char *path)
{
    static const char *const programs[] = {"mysql",        "mysqladmin",     "mysqlcheck",
                                           "mysqldump",    "mysqlimport",    "mysqlshow",
                                           "mariadb",      "mariadb-admin",  "mariadb-check",
                                           "mariadb-dump", "mariadb-import", "mariadb-show"};
    const char *name = os_path_name(path);
    for (size_t i = 0; i < ARRAY_SIZE(programs); i++) {
        const size_t len = strlen(programs[i]);
        if (strncasecmp(name, programs[i], len) == 0 &&
            (name[len] == '\0' || strcasecmp(name + len, ".exe") == 0)) {
            return true;
        }
    }
    return false;
}

/* MySQL's clients accept these options only before all others. */
static bool selects_option_files(const char *arg)
{
    static const char *const prefixes[] = {"--defaults-", "--no-defaults", "--print-defaults",
                                           "--login-path", "--no-login-paths"};
    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (strncmp(arg, prefixes[i], strlen(prefixes[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* With a password, MariaDB's clients require TLS since 11.4. A node that injects a credential does not offer it. */
static bool needs_skip_ssl(const char *path)
{
    return strncasecmp(os_path_name(path), "mariadb", strlen("mariadb")) == 0;
}

/* An option file overrides MYSQL_HOST and MYSQL_TCP_PORT, and some of these programs ignore MYSQL_HOST. They would then reach a local
 * server. The user's own options follow the added ones, and override them. Without a credential, the arguments stay as they are,
 * because scripts for earlier releases may rely on their option files. */
static char **build_arguments(char *const *argv, const struct tunnel *tunnel, const char *port)
{
    size_t count = 0, added = 0;
    while (argv[count] != NULL) {
        count++;
    }
    char **all = xcalloc(count + MYSQL_OPTION_COUNT + 1, sizeof *all);
    bool needs_options = family_of(tunnel) == FAMILY_MYSQL && tunnel_injects_credential(tunnel) &&
                         is_mysql_client(argv[0]);
    for (size_t i = 0; i < count; i++) {
        all[added++] = fill_in(argv[i], port);
        if (needs_options && (i + 1 == count || !selects_option_files(argv[i + 1]))) {
            all[added++] = xstrdup("--protocol=tcp");
            all[added++] = xstrdup("--host=" HOST);
            all[added++] = xasprintf("--port=%s", port);
            if (needs_skip_ssl(argv[0])) {
                all[added++] = xstrdup("--skip-ssl");
                all[added++] = xstrdup("--skip-ssl-verify-server-cert");
            }
            needs_options = false;
        }
    }
    return all;
}

/* --- the environment --- */

static void set_addresses(const char *port)
{
    static const char *const hosts[] = {"RAP_HOST", "PGHOST", "MYSQL_HOST"};
    static const char *const ports[] = {"RAP_PORT", "PGPORT", "MYSQL_TCP_PORT"};
    for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
        CHECK(setenv(hosts[i], HOST, 1) == 0 && setenv(ports[i], port, 1) == 0);
    }
    (void)unsetenv("PGHOSTADDR"); /* it would override PGHOST */
}

/* Returns the value of `name` with the loopback address, or that of `fallback` if `name` is unset. The caller frees it. */
static char *with_loopback(const char *name, const char *fallback)
{
    const char *list = getenv(name);
    list = list == NULL || list[0] == '\0' ? getenv(fallback) : list;
    if (list == NULL || list[0] == '\0') {
        return xstrdup(HOST);
    }
    return xasprintf("%s%s", list, strcmp(list, "*") == 0 ? "" : "," HOST);
}

/* Programs in Go never use a proxy for loopback, but other Kubernetes clients do. Some read only one of the two spellings. */
static void bypass_proxies(void)
{
    char *upper = with_loopback("NO_PROXY", "no_proxy"),
         *lower = with_loopback("no_proxy", "NO_PROXY");
    CHECK(setenv("NO_PROXY", upper, 1) == 0 && setenv("no_proxy", lower, 1) == 0);
    free(upper);
    free(lower);
}

/* kubectl needs a directory, because it creates a lock file when it edits the configuration. */
static int create_temp_dir(struct client_program *p, struct errmsg *em)
{
    char base[4096];
    size_t len = sizeof base;
    uv_fs_t request;
    int rv = uv_os_tmpdir(base, &len);
    if (rv == 0) {
        char *pattern = path_join(base, "rap-kube-XXXXXX");
        rv = uv_fs_mkdtemp(NULL, &request, pattern, NULL);
        p->temp_dir = rv == 0 ? xstrdup(request.path) : NULL;
        uv_fs_req_cleanup(&request);
        free(pattern);
    }
    return rv == 0 ? 0
                   : errmsg_set(em, -ERR_IO,
                                "cannot create a temporary directory for the kubeconfig: %s",
                                uv_strerror(rv));
}

static int set_kubeconfig(struct client_program *p, const char *port, struct errmsg *em)
{
    int rc = create_temp_dir(p, em);
    if (rc != 0) {
        return rc;
    }
    char *path = path_join(p->temp_dir, "config"), *server = xasprintf("http://" HOST ":%s", port);
    AUTO_BUF(text, KUBECONFIG_MAX_BYTES);
    kubeconfig_put_new(&(struct kube_target){.name = "rap", .server = server}, 1, false, &text);
    rc = file_write_atomic(path, buf_blob(&text), 0600, em);
    CHECK(setenv("KUBECONFIG", path, 1) == 0);
    (void)unsetenv("HELM_KUBEAPISERVER"); /* these two would override the file */
    (void)unsetenv("HELM_KUBECONTEXT");
    bypass_proxies();
    free(server);
    free(path);
    return rc;
}

int client_program_prepare(char *const *argv, const struct tunnel *tunnel, const char *port,
                           struct client_program *ret, struct errmsg *em)
{
    *ret = (struct client_program){.argv = build_arguments(argv, tunnel, port)};
    set_addresses(port);
    return impersonates(tunnel) ? set_kubeconfig(ret, port, em) : 0;
}

void client_program_fini(struct client_program *p)
{
    if (p->temp_dir != NULL) {
        (void)os_remove_tree(p->temp_dir); /* it holds no secret */
    }
    for (size_t i = 0; p->argv != NULL && p->argv[i] != NULL; i++) {
        free(p->argv[i]);
    }
    free(p->argv);
    free(p->temp_dir);
}

/* --- examples --- */

void client_program_suggest(struct cli *c, const struct tunnel *tunnel, const char *port)
{
    const char *roles = tunnel_roles(tunnel);
    const bool is_postgres = family_of(tunnel) == FAMILY_POSTGRES;
    if (impersonates(tunnel)) {
        cli_note(c, "for example: kubectl --server http://" HOST ":%s get pods", port);
        cli_note(c, "`rap connect %s -- kubectl ...` and `rap kubeconfig %s` need no address",
                 c->operands[0], c->operands[0]);
    } else if (roles[0] != '\0' && text_is_clean(roles, strlen(roles))) {
        cli_note(c, "for example: %s -h " HOST " %s %s %s %.*s%s", is_postgres ? "psql" : "mysql",
                 is_postgres ? "-p" : "-P", port, is_postgres ? "-U" : "-u",
                 (int)strcspn(roles, ","), roles, is_postgres ? " DATABASE" : "");
        if (strchr(roles, ',') != NULL) {
            cli_note(c, "your roles are: %s", roles);
        }
    }
}
