#include "admin/cli/access/client_program.h"

#include "admin/cli/access/kubeconfig.h"
#include "base/file.h"
#include "base/os/files.h"
#include "base/os/process.h"
#include "base/process/subprocess.h"
#include "base/text.h"
#include "wire/protocol.h"

#include <strings.h>

#define HOST "127.0.0.1"
#define MYSQL_OPTION_COUNT 6
#define VERSION_MS 5000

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

static bool is_program(const char *path, const char *program)
{
    const char *name = os_path_name(path);
    const size_t len = strlen(program);
    return strncasecmp(name, program, len) == 0 &&
           (name[len] == '\0' || strcasecmp(name + len, ".exe") == 0);
}

static bool is_mysql_client(const char *path)
{
    static const char *const programs[] = {
        "mysql",         "mysqladmin",     "mysqlbinlog",   "mysqlcheck",   "mysqldump",
        "mysqlimport",   "mysqlpump",      "mysqlshow",     "mysqlslap",    "mariadb",
        "mariadb-admin", "mariadb-binlog", "mariadb-check", "mariadb-dump", "mariadb-import",
        "mariadb-show",  "mariadb-slap"};
    for (size_t i = 0; i < ARRAY_SIZE(programs); i++) {
        if (is_program(path, programs[i])) {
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

/* MariaDB also installs its programs under MySQL's names, so only their version shows the vendor. */
static bool is_mariadb_client(const char *path)
{
    if (strncasecmp(os_path_name(path), "mariadb", strlen("mariadb")) == 0) {
        return true;
    }
    const char *const argv[] = {path, "--no-defaults", "--version", NULL};
    AUTO_BUF(version, 4096);
    struct errmsg em = ERRMSG_INIT;
    (void)subprocess_run(
        &(struct subprocess){
            .argv = argv, .out = SUBPROCESS_CAPTURE, .output = &version, .timeout_ms = VERSION_MS},
        &em);
    return text_contains(buf_blob(&version), "MariaDB");
}

/* An option file may require the server's own certificate, and so do MariaDB's clients since 11.4 if they have a password. With a
 * credential, RAP encrypts the connection and the serving node verifies the server. Without one, the client's TLS settings stay.
 * Returns the number of options. */
static size_t add_mysql_options(const char *program, const struct tunnel *tunnel, const char *port,
                                char *ret[MYSQL_OPTION_COUNT])
{
    size_t count = 0;
    ret[count++] = xstrdup("--protocol=tcp");
    ret[count++] = xstrdup("--host=" HOST);
    ret[count++] = xasprintf("--port=%s", port);
    if (!tunnel_injects_credential(tunnel)) {
        return count;
    }
    if (tunnel_only_role(tunnel) != NULL) {
        ret[count++] = xasprintf("--user=%s", tunnel_only_role(tunnel));
    }
    if (is_mariadb_client(program)) {
        ret[count++] = xstrdup("--skip-ssl");
        ret[count++] = xstrdup("--skip-ssl-verify-server-cert");
    } else {
        ret[count++] = xstrdup("--loose-ssl-mode=DISABLED");
    }
    return count;
}

/* An option file overrides MYSQL_HOST and MYSQL_TCP_PORT, and some of these programs ignore MYSQL_HOST. They would then reach a local
 * server. The user's own options follow the added ones, and override them. */
static char **build_arguments(char *const *argv, const struct tunnel *tunnel, const char *port)
{
    size_t count = 0, added = 0;
    while (argv[count] != NULL) {
        count++;
    }
    char **all = xcalloc(count + MYSQL_OPTION_COUNT + 1, sizeof *all);
    bool needs_options = is_mysql_client(argv[0]);
    for (size_t i = 0; i < count; i++) {
        all[added++] = fill_in(argv[i], port);
        if (needs_options && (i + 1 == count || !selects_option_files(argv[i + 1]))) {
            added += add_mysql_options(argv[0], tunnel, port, all + added);
            needs_options = false;
        }
    }
    return all;
}

/* Without a credential, RAP cannot write a kubeconfig, and these programs would use the cluster of the user's current context. That
 * context can lead to the tunnel only if the port is fixed. */
static int check_kubernetes_address(const struct cli *c, char *const *argv,
                                    const struct tunnel *tunnel, struct errmsg *em)
{
    const bool is_helm = is_program(argv[0], "helm");
    if (family_of(tunnel) != FAMILY_KUBERNETES || tunnel_injects_credential(tunnel) ||
        (!is_helm && !is_program(argv[0], "kubectl")) || cli_get(c, "port") != NULL) {
        return 0;
    }
    for (char *const *arg = argv; *arg != NULL; arg++) {
        if (strstr(*arg, "{port}") != NULL) {
            return 0;
        }
    }
    return errmsg_set(em, -ERR_INVALID,
                      "the resource has no credential, so the program would connect to the cluster "
                      "of your kubeconfig: add `%s https://{host}:{port}` to its arguments",
                      is_helm ? "--kube-apiserver" : "--server");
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

/* The host of a service or a connection string overrides PGHOST. Such a setting may also require a verified certificate, which must
 * not be lost if the client itself logs in to the server. */
static int drop_other_server(struct cli *c, const struct tunnel *tunnel, const char *name,
                             struct errmsg *em)
{
    const char *value = getenv(name);
    const bool is_empty = value == NULL || value[0] == '\0';
    if (!is_empty && family_of(tunnel) == FAMILY_POSTGRES && !tunnel_injects_credential(tunnel)) {
        return errmsg_set(em, -ERR_INVALID,
                          "%s could send the program to another server: unset it, and use an "
                          "argument such as 'service=NAME host={host} port={port}'",
                          name);
    }
    if (!is_empty) {
        cli_note(c, "ignoring %s, which could send the program to another server", name);
    }
    (void)unsetenv(name);
    return 0;
}

static bool is_connection_string(const char *text)
{
    return text != NULL && (strchr(text, '=') != NULL || strstr(text, "://") != NULL);
}

/* The node logs in and verifies the server, so the client's demands for a certificate or a method cannot be met. */
static void drop_login_demands(void)
{
    static const char *const names[] = {"PGSSLMODE",        "PGREQUIRESSL",  "PGSSLNEGOTIATION",
                                        "PGSSLROOTCERT",    "PGSSLCERTMODE", "PGGSSENCMODE",
                                        "PGCHANNELBINDING", "PGREQUIREAUTH"};
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        const char *value = getenv(names[i]);
        if (value != NULL && strcmp(value, "disable") != 0) {
            (void)unsetenv(names[i]);
        }
    }
}

/* With another known protocol, these variables are meant for a database that the program reaches by itself. Programs such as pgbench
 * expand a connection string in PGDATABASE. */
static int prepare_libpq(struct cli *c, const struct tunnel *tunnel, struct errmsg *em)
{
    const char *protocol = tunnel_protocol(tunnel), *user = getenv("PGUSER");
    int rc;
    if (family_of(tunnel) != FAMILY_POSTGRES && protocol[0] != '\0' &&
        strcmp(protocol, "tcp") != 0) {
        return 0;
    }
    if (tunnel_only_role(tunnel) != NULL && (user == NULL || user[0] == '\0')) {
        CHECK(setenv("PGUSER", tunnel_only_role(tunnel), 1) == 0);
    }
    if (tunnel_injects_credential(tunnel)) {
        drop_login_demands();
    }
    if ((rc = drop_other_server(c, tunnel, "PGSERVICE", em)) != 0) {
        return rc;
    }
    return is_connection_string(getenv("PGDATABASE"))
               ? drop_other_server(c, tunnel, "PGDATABASE", em)
               : 0;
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

int client_program_prepare(struct cli *c, char *const *argv, const struct tunnel *tunnel,
                           const char *port, struct client_program *ret, struct errmsg *em)
{
    *ret = (struct client_program){.argv = build_arguments(argv, tunnel, port)};
    set_addresses(port);
    const int rc = check_kubernetes_address(c, argv, tunnel, em);
    if (rc != 0) {
        return rc;
    }
    return impersonates(tunnel) ? set_kubeconfig(ret, port, em) : prepare_libpq(c, tunnel, em);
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
