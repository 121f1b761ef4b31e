/* agent run: the daemon, by its command line and its configuration file. */
#include "admin/cli/cli_util.h"
#include "admin/cli/cli_yaml.h"
#include "admin/cli/membership/cli_first_start.h"
#include "admin/cli/membership/default_secrets.h"
#include "admin/listen.h"

#include "base/file.h"
#include "base/process/init_process.h"
#include "base/log.h"
#include "wire/limits.h"
#include "vpn/dns/resolv_conf.h"
#include "wire/messages/gateway_host.h"
#include "wire/messages/wireguard_msg.h"

#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PACKAGES_URL_MAX 512
#define AUTHORITY_LIST_MAX (AUTHORITIES_MAX * (ADDRESS_MAX_BYTES + 1))

static int log_options(struct cli *c)
{
    static const char *const levels[] = {"error", "warn", "info", "debug"};
    const char *format = cli_get(c, "log-format");
    const char *level = cli_get(c, "log-level");
    if (format != NULL && strcmp(format, "json") != 0 && strcmp(format, "logfmt") != 0) {
        return cli_usage(c, NULL, "--log-format %.32s: expected logfmt or json", format);
    }
    size_t i = LOG_INFO;
    for (i = level == NULL ? LOG_INFO : 0; level != NULL && i < ARRAY_SIZE(levels); i++) {
        if (strcmp(level, levels[i]) == 0) {
            break;
        }
    }
    if (i == ARRAY_SIZE(levels)) {
        return cli_usage(c, NULL, "--log-level %.32s: expected error, warn, info or debug", level);
    }
    log_set_format(format != NULL && strcmp(format, "json") == 0 ? LOG_JSON : LOG_LOGFMT);
    log_set_level((enum log_level)i);
    return CLI_OK;
}

/* A duration option as milliseconds of 32 bits; 0 when absent. */
static int interval(struct cli *c, const char *name, uint32_t *ret)
{
    int64_t ms = 0;
    int rc = cli_get_duration(c, name, &ms);
    if (rc == CLI_OK && cli_get(c, name) != NULL && (ms < 1 || ms > 3600000)) {
        return cli_usage(c, NULL, "--%s: must be between 1ms and 1h", name);
    }
    *ret = (uint32_t)ms;
    return rc;
}

/* Where the authorities are now, as a list. */
static int authority_option(struct cli *c, struct buf *list)
{
    const char *one;
    struct errmsg em = ERRMSG_INIT;
    buf_clear(list);
    for (size_t i = 0; (one = cli_get_nth(c, "authority", i)) != NULL; i++) {
        enum addr_use use;
        if (i == AUTHORITIES_MAX) {
            return cli_usage(c, NULL, "--authority: at most %d addresses are allowed",
                             AUTHORITIES_MAX);
        }
        if (addr_judge(one, &use, &em) != 0 || use == ADDR_USE_LISTEN) {
            return cli_usage(c, "for example --authority 192.0.2.11:7400", "--authority: %s",
                             em.text[0] != '\0' ? em.text
                                                : "expected the address of a single host");
        }
        buf_addf(list, "%s%s", i == 0 ? "" : ",", one);
    }
    return CLI_OK;
}

/* The service has a working directory that nobody thinks of. */
static int whole_path(struct cli *c, const char *name)
{
    const char *path = cli_get(c, name);
    return path == NULL || path[0] == '/'
               ? CLI_OK
               : cli_usage(c, NULL, "--%s %.64s: must be an absolute path", name, path);
}

/* https://NAME[:PORT]/[PATH/] */
static bool is_page_url(const char *url)
{
    static const char https[] = "https://";
    if (strncmp(url, https, sizeof https - 1) != 0) {
        return false;
    }
    const char *host = url + sizeof https - 1;
    size_t len = strcspn(host, ":/");
    size_t port = host[len] == ':' ? strspn(host + len + 1, "0123456789") + 1 : 0;
    return text_is_host(host, len) && port != 1 && port <= 6 &&
           (host[len + port] == '/' || host[len + port] == '\0') &&
           text_is_clean(host + len, strlen(host + len)) &&
           strcspn(host + len, "?# ") == strlen(host + len);
}

/* The URL is published in the install script, so it must not carry credentials. */
static bool is_mirror_url(const char *url)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~%+:/[]";
    const size_t scheme = strncmp(url, "https://", 8) == 0  ? 8
                          : strncmp(url, "http://", 7) == 0 ? 7
                                                            : 0;
    return scheme != 0 && strcspn(url + scheme, ":/") > 0 && strlen(url) <= PACKAGES_URL_MAX &&
           url[strspn(url, allowed)] == '\0';
}

static int api_options(struct cli *c, struct cli_run *o)
{
    struct errmsg em = ERRMSG_INIT;
    struct addr at;
    const char *proxies = cli_get(c, "api-proxies");
    o->api = cli_get(c, "api");
    o->api_url = cli_get(c, "api-url");
    o->api_cert = cli_get(c, "api-cert");
    o->api_key = cli_get(c, "api-key");
    o->web = cli_get(c, "web");
    o->apps_domain = cli_get(c, "apps-domain");
    if (o->apps_domain != NULL && (!text_is_host(o->apps_domain, strlen(o->apps_domain)) ||
                                   o->apps_domain[strlen(o->apps_domain) - 1] == '.')) {
        return cli_usage(
            c, "for example --apps-domain apps.example.com",
            "--apps-domain %.200s: expected a domain without a wildcard, port or final dot",
            o->apps_domain);
    }
    if (o->web != NULL && addr_parse(o->web, &at, &em) != 0) {
        return cli_usage(c, "for example --web 192.0.2.15:443",
                         "--web %.64s: not a numeric IP:PORT", o->web);
    }
    if (o->api != NULL && addr_parse(o->api, &at, &em) != 0) {
        return cli_usage(c, "for example --api 192.0.2.11:7443",
                         "--api %.64s: not a numeric IP:PORT", o->api);
    }
    if ((o->api_cert == NULL) != (o->api_key == NULL)) {
        return cli_usage(c, "give both --api-cert FILE and --api-key FILE",
                         "--api-cert and --api-key must be given together");
    }
    if (o->api_url != NULL && !is_page_url(o->api_url)) {
        return cli_usage(c, "for example --api-url https://rap.example.com/",
                         "--api-url %.200s: expected https://NAME[:PORT]/[PATH/]", o->api_url);
    }
    o->packages_url = cli_get(c, "packages-url");
    if (o->packages_url != NULL && !is_mirror_url(o->packages_url)) {
        return cli_usage(
            c, "for example --packages-url https://mirror.example.com/rap/",
            "--packages-url: expected an http or https URL without a user, password or query");
    }
    if (proxies != NULL && proxies_parse(proxies, &o->api_proxies, &em) != 0) {
        return cli_usage(c, "for example --api-proxies 10.0.0.7,10.0.1.0/24", "--api-proxies: %s",
                         em.text);
    }
    o->acme_eab = cli_get(c, "acme-eab");
    return whole_path(c, "acme-eab");
}

#define AUDIT_KEPT_MAX 1000000

static int alert_options(struct cli *c, struct cli_run *o)
{
    o->alert_mail = cli_get(c, "alert-mail");
    o->alert_smtp = cli_get(c, "alert-smtp");
    o->alert_smtp_login = cli_get(c, "alert-smtp-login");
    o->alert_from = cli_get(c, "alert-from");
    o->alert_webhook = cli_get(c, "alert-webhook");
    o->alert_webhook_format = cli_get(c, "alert-webhook-format");
    o->alert_webhook_key = cli_get(c, "alert-webhook-key");
    o->alert_program = cli_get(c, "alert-program");
    int rc = whole_path(c, "alert-smtp-login");
    rc = rc != CLI_OK ? rc : whole_path(c, "alert-webhook-key");
    return rc != CLI_OK ? rc : whole_path(c, "alert-program");
}

static int wireguard_options(struct cli *c, struct cli_run *o)
{
    struct errmsg em = ERRMSG_INIT;
    struct dns_servers servers;
    const char *devices = cli_get(c, "wireguard-devices");
    const char *services = cli_get(c, "wireguard-services");
    o->wireguard = cli_get(c, "wireguard");
    o->wireguard_dns = cli_get(c, "wireguard-dns");
    o->wireguard_devices = devices != NULL ? devices : "100.96.0.0/16";
    o->wireguard_services = services != NULL ? services : "100.97.0.0/16";
    if (o->wireguard_dns != NULL && !dns_servers_parse(blob_str(o->wireguard_dns), &servers)) {
        return cli_usage(c, "for example --wireguard-dns 192.0.2.53,192.0.2.54",
                         "--wireguard-dns: must be 1 to %d IP addresses", DNS_SERVERS_MAX);
    }
    if (o->wireguard == NULL) {
        return CLI_OK;
    }
    const struct wireguard_report settings = {.endpoint = blob_str(o->wireguard),
                                              .device_network = blob_str(o->wireguard_devices),
                                              .service_network = blob_str(o->wireguard_services)};
    if (wireguard_settings_check(&settings, &em) != 0) {
        return cli_usage(c, "for example --wireguard gw.example.com:51820", "--wireguard: %s",
                         em.text);
    }
    if (strtoul(strrchr(o->wireguard, ':') + 1, NULL, 10) < GATEWAY_FIRST_PORT) {
        return cli_usage(c, NULL, "--wireguard: the port must be %d or above", GATEWAY_FIRST_PORT);
    }
    return CLI_OK;
}

/* Exit code. Nothing is in force when one option is wrong. authority: what o->authority is a view of. */
static int read_options(struct cli *c, struct cli_run *o, struct buf *authority)
{
    struct errmsg em = ERRMSG_INIT;
    struct addr at;
    int64_t rate = 0;
    int64_t kept = 0;
    int rc = interval(c, "heartbeat", &o->heartbeat_ms);
    rc = rc != CLI_OK ? rc : interval(c, "election", &o->election_ms);
    rc = rc != CLI_OK ? rc : interval(c, "agent-heartbeat", &o->agent_heartbeat_ms);
    rc = rc != CLI_OK ? rc : interval(c, "mirror-check", &o->mirror_check_ms);
    rc = rc != CLI_OK ? rc : cli_get_count(c, "enroll-rate", &rate);
    if (rc == CLI_OK && rate > ENROLL_RATE_MAX) {
        return cli_usage(c, NULL, "--enroll-rate: must be between 1 and %d", ENROLL_RATE_MAX);
    }
    o->enroll_per_second = (uint32_t)rate;
    rc = rc != CLI_OK ? rc : cli_get_count(c, "audit-kept", &kept);
    if (rc == CLI_OK && kept > AUDIT_KEPT_MAX) {
        return cli_usage(c, NULL, "--audit-kept: must be between 1 and %d", AUDIT_KEPT_MAX);
    }
    o->audit_kept = (uint32_t)kept;
    o->metrics = cli_get(c, "metrics");
    if (rc == CLI_OK && o->metrics != NULL && listen_parse_loopback(o->metrics, &at, &em) != 0) {
        return cli_usage(c, "for example --metrics 127.0.0.1:9464", "--metrics: %s", em.text);
    }
    o->health = cli_get(c, "health");
    if (rc == CLI_OK && o->health != NULL && addr_parse(o->health, &at, &em) != 0) {
        return cli_usage(c, "for example --health 0.0.0.0:9465", "--health: %s", em.text);
    }
    rc = rc != CLI_OK ? rc : api_options(c, o);
    rc = rc != CLI_OK ? rc : cli_check_https_fallback(c);
    o->https_fallback = cli_get(c, "https-fallback");
    o->listen = cli_get(c, "listen");
    o->advertise = cli_get(c, "advertise");
    if (rc == CLI_OK && o->listen != NULL && addr_parse(o->listen, &at, &em) != 0) {
        return cli_usage(c, "for example --listen 192.0.2.11:7400",
                         "--listen %.64s: not a numeric IP:PORT", o->listen);
    }
    o->socket_group = cli_get(c, "socket-group");
    o->secrets_dir = cli_get(c, "secrets-dir");
    o->secrets_program = cli_get(c, "secrets-program");
    o->pod_service_account = cli_get(c, "pod-service-account") != NULL;
    rc = rc != CLI_OK ? rc : whole_path(c, "secrets-dir");
    rc = rc != CLI_OK ? rc : whole_path(c, "secrets-program");
    rc = rc != CLI_OK ? rc : alert_options(c, o);
    rc = rc != CLI_OK ? rc : wireguard_options(c, o);
    o->overlay = cli_get(c, "overlay") != NULL;
    o->synthetic = cli_get(c, "synthetic") != NULL;
    rc = rc != CLI_OK ? rc : authority_option(c, authority);
    o->authority = authority->len == 0 ? NULL : buf_cstr(authority);
    return rc != CLI_OK ? rc : log_options(c);
}

/* --- the configuration file --- */

/* The one that was named; else that of the service, for the service, wherever its data is. NULL: none. */
static const char *config_path(struct cli *c)
{
    const char *named = cli_get(c, "config");
    bool service = c->own_dir || (cli_get(c, "data-dir") == NULL && getenv("RAP_SERVICE") != NULL);
    if (named == NULL && c->instance.name[0] != '\0') {
        return c->instance.config;
    }
    if (named != NULL || !file_exists(CLI_SERVICE_CONFIG)) {
        return named;
    }
    if (!service) {
        cli_note(c,
                 CLI_SERVICE_CONFIG " belongs to the system service and is ignored for %s; pass "
                                    "--config " CLI_SERVICE_CONFIG " to use the file",
                 c->data_dir);
    }
    return service ? CLI_SERVICE_CONFIG : NULL;
}

static bool is_typed(const struct cli *c, const struct cli_opt *o)
{
    for (size_t i = 0; i < c->given_count; i++) {
        if (c->given[i].opt == o && c->given[i].line == 0) {
            return true;
        }
    }
    return false;
}

/* What the command line says wins. */
static void add_config(struct cli *c, const struct cli_yaml *y)
{
    for (size_t i = 0; i < y->count && c->given_count < CLI_GIVEN_MAX; i++) {
        if (y->given[i].value != NULL && !is_typed(c, y->given[i].opt)) {
            c->given[c->given_count++] = y->given[i];
        }
    }
}

struct agent_run {
    struct cli typed; /* the command line and the environment */
    struct cli_yaml file;
};

static bool says_the_same(const struct cli *a, const struct cli *b, const char *name)
{
    for (size_t i = 0;; i++) {
        const char *x = cli_get_nth(a, name, i), *y = cli_get_nth(b, name, i);
        if (x == NULL || y == NULL || strcmp(x, y) != 0) {
            return x == NULL && y == NULL;
        }
    }
}

/* Of the options that changed, those that the running node does not take up. */
static void name_later(const struct cli *before, const struct cli *now, struct cli_reloaded *ret)
{
    static const char *const at_once[] = {"log-level", "log-format", "overlay", "synthetic"};
    size_t len = 0;
    for (size_t i = 0; now->cmd->opts[i].name != NULL; i++) {
        const char *name = now->cmd->opts[i].name;
        bool later = !says_the_same(before, now, name);
        for (size_t k = 0; k < ARRAY_SIZE(at_once); k++) {
            later = later && strcmp(name, at_once[k]) != 0;
        }
        if (later && len < sizeof ret->later) {
            len += (size_t)snprintf(ret->later + len, sizeof ret->later - len, "%s%s",
                                    len == 0 ? "" : " ", name);
        }
    }
}

/* SIGHUP. What is wrong is said as on the command line, but into em. */
static int reload(void *data, struct cli_reloaded *ret, struct errmsg *em)
{
    struct agent_run *a = data;
    struct cli before = a->typed, now = a->typed;
    struct cli_yaml file = {.count = 0};
    struct cli_run o = {.data_dir = now.data_dir};
    char *said = NULL;
    size_t size = 0;
    int rc = now.config == NULL ? 0 : cli_yaml_read(now.config, now.cmd, &file, em);
    if (rc != 0) {
        cli_yaml_fini(&file);
        return rc;
    }
    add_config(&before, &a->file);
    add_config(&now, &file);
    now.json = false;
    now.err = open_memstream(&said, &size);
    CHECK(now.err != NULL);
    struct buf authority;
    buf_init(&authority, AUTHORITY_LIST_MAX);
    bool good = read_options(&now, &o, &authority) == CLI_OK;
    buf_fini(&authority);
    (void)fclose(now.err);
    if (good) {
        *ret = (struct cli_reloaded){.overlay = o.overlay, .synthetic = o.synthetic};
        name_later(&before, &now, ret);
    } else {
        said[strcspn(said, "\n")] = '\0';
        rc = errmsg_set(em, -ERR_INVALID, "%s", said);
    }
    free(said);
    cli_yaml_fini(&file);
    return rc;
}

/* --- --check --- */

struct checking {
    struct cli *c;
    const char *user;  /* whose rights this has now; NULL: the caller's own */
    struct buf status; /* of the node that runs; empty: none */
    unsigned closed;
};

/* The service's files and ports are judged with its rights, not with root's. */
const char *cli_become_owner(const char *data_dir)
{
    struct stat st;
    if (geteuid() != 0 || stat(data_dir, &st) != 0 || st.st_uid == 0) {
        return NULL;
    }
    const struct passwd *p = getpwuid(st.st_uid);
    return p != NULL && initgroups(p->pw_name, p->pw_gid) == 0 && setgid(p->pw_gid) == 0 &&
                   setuid(p->pw_uid) == 0
               ? p->pw_name
               : NULL;
}

static bool is_open_by_node(const struct checking *k, const struct cli_door *d)
{
    struct mp_reader r;
    char text[400], listen[ADDR_TEXT_MAX];
    struct blob doc = buf_blob(&k->status);
    (void)snprintf(text, sizeof text, "%s: %s", d->name, d->at);
    mp_reader_init(&r, mp_find(doc, "doors_open"));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        if (blob_equal(mp_get_str(&r, 4096), blob_str(text))) {
            return true;
        }
    }
    mp_find_str(doc, "listen", listen, sizeof listen);
    return strcmp(d->name, "listen") == 0 && strcmp(listen, d->at) == 0;
}

static void on_closed(void *data, const struct cli_door *d)
{
    struct checking *k = data;
    const char *colon = strrchr(d->at, ':');
    long port = colon == NULL ? 0 : strtol(colon + 1, NULL, 10);
    /* The unit gives the service the right to low ports. */
    bool low = k->user != NULL && d->rc == -ERR_DENIED && port > 0 && port < 1024;
    if (!low && (d->rc != -ERR_BUSY || !is_open_by_node(k, d))) {
        k->closed++;
        cli_note(k->c, "%s: %s%s%s", d->name, strstr(d->why, d->at) == NULL ? d->at : "",
                 strstr(d->why, d->at) == NULL ? ": " : "", d->why);
    }
}

static int check(struct cli *c, const struct cli_run *o)
{
    struct checking k = {.c = c, .user = cli_become_owner(c->data_dir)};
    buf_init(&k.status, CLIENT_DOC_MAX);
    if (client_once(c, "GET", "/v1/status?stale=true", blob_of(NULL, 0), NULL, 3000, &k.status) !=
        0) {
        buf_clear(&k.status);
    }
    if (c->ops->check != NULL) {
        c->ops->check(o, on_closed, &k);
    }
    buf_fini(&k.status);
    if (k.closed == 0) {
        cli_note(c, "%s%sthe configuration is valid", c->config == NULL ? "" : c->config,
                 c->config == NULL ? "" : ": ");
        return CLI_OK;
    }
    cli_note(c,
             "the configuration is valid, but the items above are unavailable to %s%s; the node "
             "starts without them and keeps retrying",
             k.user == NULL ? "this user" : "the service user ", k.user == NULL ? "" : k.user);
    return CLI_DEGRADED;
}

static bool keep_only_low_ports(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    const uint32_t mask = CAP_TO_MASK(CAP_NET_BIND_SERVICE);
    struct __user_cap_data_struct caps[_LINUX_CAPABILITY_U32S_3] = {
        {.effective = mask, .permitted = mask, .inheritable = mask}};
    if (syscall(SYS_capset, &header, caps) != 0) { /* Root may lack it in a container. */
        memset(caps, 0, sizeof caps);
        return syscall(SYS_capset, &header, caps) == 0;
    }
    /* After a failure, only the package's program can open low ports. */
    (void)prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_NET_BIND_SERVICE, 0, 0);
    return true;
}

/* The service's files select the release and the workloads that a node runs, so root must not run the node on them. A
 * supervisor keeps the user that its administrator has configured. Returns an exit code. */
static int become_service_user(struct cli *c)
{
    struct stat st;
    if (geteuid() != 0 || getenv("RAP_SUPERVISED") != NULL ||
        !file_is_in_service_dir(c->data_dir) || stat(c->data_dir, &st) != 0 || st.st_uid == 0) {
        return CLI_OK;
    }
    if (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) != 0 || cli_become_owner(c->data_dir) == NULL ||
        !keep_only_low_ports() || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
        return cli_fail(c, -ERR_DENIED, "run the node as the owner of the directory",
                        "cannot switch to the user who owns %s", c->data_dir);
    }
    return CLI_OK;
}

/* A release may know options and values that the package's program rejects, so the release judges such a configuration.
 * It does so before it starts, because a typing error must not count as a crash of the release. Returns the exit code,
 * or -1 if this program continues. */
static int defer_to_release(struct cli *c, struct agent_run *a)
{
    struct cli_reloaded unused;
    struct errmsg em = ERRMSG_INIT;
    struct stat st;
    /* A pipe cannot be read twice. */
    if (c->config == NULL || stat(c->config, &st) != 0 || !S_ISREG(st.st_mode) ||
        c->ops->check_with_release == NULL || reload(a, &unused, &em) == 0) {
        return -1;
    }
    const int code = c->ops->check_with_release(c->data_dir, cli_become_owner);
    if (cli_get(c, "check") != NULL || (code != CLI_OK && code != CLI_DEGRADED)) {
        return code;
    }
    const int rc = become_service_user(c);
    return rc != CLI_OK ? rc : c->ops->launch_release(c->data_dir);
}

static int run_node(const struct cli *c, struct cli_run o, struct errmsg *em)
{
    const bool is_service = c->config != NULL && strcmp(c->config, CLI_SERVICE_CONFIG) == 0;
    char *secrets_dir = o.secrets_dir != NULL ? xstrdup(o.secrets_dir)
                                              : default_secrets_dir(o.data_dir, is_service);
    o.secrets_dir = secrets_dir;
    const int rc = c->ops->run(&o, em);
    free(secrets_dir);
    return rc;
}

static int run_agent(struct cli *c, struct first_start *first)
{
    struct agent_run a = {.file = {.count = 0}};
    struct errmsg em = ERRMSG_INIT;
    struct cli_run o = {.data_dir = c->data_dir, .reload = reload, .data = &a};
    log_detect_journal();
    c->config = config_path(c);
    a.typed = *c;
    const int deferred = defer_to_release(c, &a);
    if (deferred >= 0) {
        return deferred;
    }
    int err = c->config == NULL ? 0 : cli_yaml_read(c->config, c->cmd, &a.file, &em);
    if (err != 0) {
        cli_yaml_fini(&a.file);
        return cli_usage(c, "fix the file, then validate it with `rap agent run --check`", "%s",
                         em.text);
    }
    add_config(c, &a.file);
    struct buf authority;
    buf_init(&authority, AUTHORITY_LIST_MAX);
    int rc = read_options(c, &o, &authority);
    if (rc == CLI_OK && a.file.warning.text[0] != '\0') {
        cli_note(c, "warning: %s", a.file.warning.text);
    }
    if (rc == CLI_OK && cli_get(c, "check") != NULL) {
        rc = cli_alert_check_options(c, &o);
        rc = rc != CLI_OK ? rc : check(c, &o);
    } else if (rc == CLI_OK) {
        rc = first_start_join(c, first);
        first_start_fini(first);
        rc = rc != CLI_OK ? rc : become_service_user(c);
        err = rc == CLI_OK ? run_node(c, o, &em) : 0;
    }
    if (err != 0) {
        rc = cli_fail_here(
            c, err,
            err == -ERR_NOT_FOUND ? "create a cluster with `rap init`, or join a cluster with `rap "
                                    "join` or with a token in RAP_TOKEN"
            : err == -ERR_INVALID
                ? "run `rap agent run --listen IP:PORT` once with an address of this host"
                : NULL,
            "agent", &em);
    }
    buf_fini(&authority);
    cli_yaml_fini(&a.file);
    return rc;
}

int cli_run_agent(struct cli *c)
{
    struct first_start first;
    int rc = first_start_read_environment(c, &first);
    if (rc == CLI_OK) {
        init_process_fork();
        rc = run_agent(c, &first);
    }
    first_start_fini(&first);
    return rc;
}
