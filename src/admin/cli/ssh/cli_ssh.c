/* OpenSSH over the fabric: its own client, with `rap connect` as the way. */
#include "admin/cli/ssh/cli_ssh.h"

#include "admin/cli/access/cli_access_confirm.h"
#include "admin/cli/access/name_hints.h"
#include "admin/cli/ssh/ssh_ciphers.h"
#include "admin/cli/ssh/ssh_config_accounts.h"
#include "admin/cli/ssh/ssh_setting.h"
#include "client/login/ssh_file.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/os/files.h"
#include "base/os/process.h"
#include "base/process/subprocess.h"
#include "base/text.h"
#include "package/handover.h"
#include "package/install_hint.h"
#include "wire/messages/ssh_login.h"
#include "wire/personal_account.h"

#include <errno.h>
#include <strings.h>
#include <unistd.h>
#include <uv.h>

#define SSH_FAILED 255 /* what ssh ends with when it got no connection */
#define SETTINGS_MAX (1u << 20) /* that `ssh -G` prints */
#define HOST_NAME_OPTION_MAX (RESOURCE_TEXT_MAX + NAME_MAX_BYTES + 32)
#define RETRY_WITHIN_MS 1000
#define APPROVAL_ARRIVES_MS 3000 /* in the configuration of the serving node */

/* What ssh cannot read it takes for empty: every host would be new, and believed. */
static int check_known_hosts(struct cli *c, const struct uuid *cluster_id)
{
    char *path = host_key_file(cluster_id);
    if (path == NULL) {
        return CLI_OK;
    }
    char *next = OS_IS_WINDOWS ? xasprintf("icacls \"%s\" /reset", path)
                               : xasprintf("sudo chown %u %s", geteuid(), path);
    const int fd = os_open(path, O_RDONLY, 0);
    const bool hidden = fd < 0 && file_exists(path);
    if (fd >= 0) {
        (void)close(fd);
    }
    int rc = hidden ? cli_fail(c, -ERR_IO, next,
                               "cannot read the known hosts file %s: permission denied", path)
                    : CLI_OK;
    free(next);
    free(path);
    return rc;
}

/* Homebrew deletes PREFIX/Cellar/NAME/VERSION after an upgrade, and links the current version at PREFIX/opt/NAME. */
static void prefer_homebrew_link(char path[DEVICE_PATH_MAX])
{
    const char *cellar = strstr(path, "/Cellar/");
    const char *name = cellar == NULL ? NULL : cellar + strlen("/Cellar/");
    const char *version = name == NULL ? NULL : strchr(name, '/');
    const char *rest = version == NULL ? NULL : strchr(version + 1, '/');
    if (rest != NULL) {
        char *linked = xasprintf("%.*s/opt/%.*s%s", (int)(cellar - path), path,
                                 (int)(version - name), name, rest);
        if (file_exists(linked)) {
            text_copy(path, DEVICE_PATH_MAX, blob_str(linked));
        }
        free(linked);
    }
}

int ssh_find_program(char ret[DEVICE_PATH_MAX], struct errmsg *em)
{
    if (OS_HAS_SYSTEMD) {
        (void)handover_lasting_path(ret, DEVICE_PATH_MAX);
    } else {
        char *path = os_self_path();
        text_copy(ret, DEVICE_PATH_MAX, blob_str(path == NULL ? "" : path));
        free(path);
    }
    prefer_homebrew_link(ret);
    return ret[0] != '\0' ? 0
                          : errmsg_set(em, -ERR_IO, "cannot find the path of this program: %s",
                                       strerror(errno));
}

bool ssh_resolve_dir(const char *dir, char ret[DEVICE_PATH_MAX])
{
    char *resolved = os_realpath(dir);
    const bool exists = resolved != NULL;
    (void)snprintf(ret, DEVICE_PATH_MAX, "%s", exists ? resolved : dir);
    free(resolved);
    return exists;
}

void ssh_set_known_hosts(struct ssh_way *w, const struct uuid *cluster_id)
{
    struct buf escaped;
    char *path = host_key_file(cluster_id);
    buf_init(&escaped, sizeof w->known_hosts);
    ssh_put_path(&escaped, path == NULL ? "/dev/null" : path, true);
    /* The ssh of Windows 10 takes %% literally. It would find no file, and accept every key as new. */
    w->checking = OS_IS_WINDOWS && path != NULL && strchr(path, '%') != NULL ? "ask" : "accept-new";
    text_copy(w->known_hosts, sizeof w->known_hosts, buf_blob(&escaped));
    buf_fini(&escaped);
    free(path);
}

/* The browser terminals of an authority belong to one cluster, and have a directory of their own. */
static int find_way(struct cli *c, const struct use *u, struct ssh_way *ret)
{
    struct errmsg em = ERRMSG_INIT;
    char dir[DEVICE_PATH_MAX];
    const struct uuid *cluster_id = u->device.asks != NULL ? NULL : &u->cluster_id;
    ret->context = OS_HAS_SYSTEMD ? NULL : use_context_name(c); /* only Linux has --data-dir */
    (void)ssh_resolve_dir(c->data_dir, ret->data_dir);
    (void)device_dir(dir, NULL); /* ssh reports a key that it cannot save, and continues */
    ssh_set_known_hosts(ret, cluster_id);
    int rc = ssh_find_program(ret->program, &em);
    if (rc == 0) {
        rc = ssh_migrate(c, &em);
    }
    return rc == 0 ? check_known_hosts(c, cluster_id) : cli_fail(c, rc, NULL, "%s", em.text);
}

/* Old versions of ssh read no backslash escapes, and every version for Windows accepts `/`. */
void ssh_put_path(struct buf *out, const char *path, bool has_tokens)
{
    for (const char *p = path; *p != '\0'; p++) {
        if (OS_IS_WINDOWS && *p == '\\') {
            buf_add_str(out, "/");
            continue;
        }
        if (*p == '"' || *p == '\\') {
            buf_add_str(out, "\\");
        }
        buf_add(out, p, 1);
        if (*p == '%' && has_tokens) {
            buf_add(out, p, 1);
        }
    }
}

/* ssh expands % in a ProxyCommand, and passes it to a shell. The ssh of Windows passes it to CreateProcess, and the ssh of Git for
 * Windows to sh. Double quotes mean the same to those two. */
#define PROXY_QUOTE (OS_IS_WINDOWS ? "\"" : "'")

static void quote(struct buf *out, const char *text)
{
    buf_add_str(out, PROXY_QUOTE);
    for (; *text != '\0'; text++) {
        if (*text == '%') {
            buf_add_str(out, "%%");
        } else if (!OS_IS_WINDOWS && *text == '\'') {
            buf_add_str(out, "'\\''");
        } else if (OS_IS_WINDOWS && *text == '\\') {
            buf_add_str(out, "/");
        } else {
            buf_add(out, text, 1);
        }
    }
    buf_add_str(out, PROXY_QUOTE);
}

/* What is known before ssh starts. */
struct there {
    char key_name[RESOURCE_TEXT_MAX + 1]; /* under which the host key is stored */
    char node[UUID_TEXT_MAX];             /* "": there is one, or nobody knows */
    char logins[SSH_LOGINS_MAX_BYTES +
                1]; /* that its sshd lets this device in as, without a key of the person's */
    char needs_approval
        [384];           /* the refusal, if it is for want of an approval; it is not printed yet */
    bool is_unconfirmed; /* that refusal is not printed either */
};

/* Behind a pool of nodes are several hosts, each with a key of its own: one is chosen first, and its key is filed under the
 * resource and the node. What will not be otherwise a moment later is said here, for ssh would add riddles of its own to it: false
 * then. */
static bool look_there(struct cli *c, const struct use *u, const char *resource,
                       const char *account, struct there *ret)
{
    const struct access_need need = {.resource = resource, .account = account, .is_ssh = true};
    struct access_answer a;
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(raw, RPC_FRAME_MAX);
    const uint64_t began_ms = clock_mono_ms();
    int rc = access_look(c, u, &need, &raw, &a, &em);
    *ret = (struct there){.is_unconfirmed = rc == 0 && access_is_unconfirmed(&a)};
    if (ret->is_unconfirmed) {
        return false;
    }
    /* ssh tries again after a quick failure. After a slow one, that would only double the wait. */
    const bool offline = rc == 0 && err_from_wire(a.error) == -ERR_UNREACHABLE &&
                         clock_mono_ms() - began_ms >= RETRY_WITHIN_MS;
    bool refused = offline || (rc == 0 && a.error != 0 && !err_retryable(err_from_wire(a.error)));
    /* Browser terminals of all organizations share one known_hosts file, so they must use the resolved name. */
    const bool shared = u->device.asks != NULL;
    const bool unresolved = shared && (rc != 0 || a.resource.len == 0);
    text_copy(ret->key_name, sizeof ret->key_name,
              shared && !unresolved ? a.resource : blob_str(resource));
    if (unresolved && (rc != 0 || a.error == 0)) {
        (void)use_failed(c, rc != 0 ? rc : -ERR_UNSUPPORTED,
                         rc != 0 ? em.text : "the node did not identify the resource");
    } else if (rc == 0 && err_from_wire(a.error) == -ERR_APPROVAL) {
        text_copy(ret->needs_approval, sizeof ret->needs_approval, a.detail);
    } else if (refused || unresolved) {
        (void)use_refused(c, &a);
    } else if (rc == 0 && a.error == 0) {
        char protocol[PROTOCOL_MAX_BYTES + 1];
        text_copy(protocol, sizeof protocol, a.protocol);
        refused = hint_check_ssh_protocol(c, resource, protocol) != CLI_OK;
        text_copy(ret->logins, sizeof ret->logins, a.ssh_logins);
        if (a.egress_count > 1) {
            uuid_format(&a.node_id, ret->node);
        }
    }
    return !refused && !unresolved;
}

void ssh_put_proxy_command(const struct ssh_way *w, const char *resource, const char *node,
                           struct buf *out)
{
    quote(out, w->program);
    buf_addf(out, " connect --stdio --as %s%%r%s ", PROXY_QUOTE, PROXY_QUOTE);
    buf_add_str(out, w->context != NULL ? "--context " : "--data-dir ");
    quote(out, w->context != NULL ? w->context : w->data_dir);
    if (node[0] != '\0') {
        buf_addf(out, " --via %s", node);
    }
    buf_add_str(out, " -- ");
    if (resource == NULL) {
        buf_addf(out, "%s%%h%s", PROXY_QUOTE, PROXY_QUOTE);
    } else {
        quote(out, resource);
    }
}

/* --- as whom --- */

/* Returns an empty name if the list lacks the account. The serving node lists +me by the personal account's name. */
static struct blob find_login(const char *logins, const char *login)
{
    const bool is_me = strcmp(login, PERSONAL_ME) == 0;
    for (struct blob rest = blob_str(logins), one; account_list_next(&rest, &one);) {
        if (is_me ? personal_name_is_valid(one) : blob_equal(one, blob_str(login))) {
            return one;
        }
    }
    return blob_str("");
}

static bool has_login(const char *logins, const char *login)
{
    return find_login(logins, login).len > 0;
}

/* What ssh would use by its own configuration, and by what was typed. "": it does not say. */
struct ssh_choices {
    char user[SSH_LOGIN_MAX_BYTES + 1];
    char ciphers[SSH_CIPHERS_OPTION_MAX]; /* from ssh_ciphers_option */
    bool batch_mode;
};

static struct ssh_choices find_choices(const char *const *argv)
{
    struct ssh_choices choices = {.user = ""};
    struct blob user, batch_mode;
    AUTO_BUF(settings, SETTINGS_MAX);
    (void)subprocess_run(
        &(struct subprocess){.argv = argv, .out = SUBPROCESS_CAPTURE, .output = &settings}, NULL);
    if (ssh_setting_find(buf_blob(&settings), "User", &user) && user.len <= SSH_LOGIN_MAX_BYTES) {
        text_copy(choices.user, sizeof choices.user, user);
    }
    choices.batch_mode = ssh_setting_find(buf_blob(&settings), "BatchMode", &batch_mode) &&
                         blob_equal(batch_mode, blob_str("yes"));
    ssh_ciphers_option(buf_blob(&settings), choices.ciphers);
    return choices;
}

/* USER@R, or -l USER among the options, which end where the remote command begins. */
static bool names_user(const struct cli *c)
{
    static const char with_value[] = "BbcDEeFIiJLmOopQRSWw";
    for (size_t i = 0; c->rest[i] != NULL && c->rest[i][0] == '-'; i++) {
        const char *o = c->rest[i];
        if (o[1] == 'l' || strcasestr(o, "user=") != NULL) {
            return true;
        }
        if (o[1] != '\0' && o[2] == '\0' && strchr(with_value, o[1]) != NULL &&
            c->rest[i + 1] != NULL) {
            i++;
            if (o[1] == 'o' && strncasecmp(c->rest[i], "user", 4) == 0) {
                return true;
            }
        }
    }
    return strchr(c->operands[0], '@') != NULL;
}

/* A host name that includes the context keeps ControlMaster from sharing a connection between two clusters. */
static bool format_host_name(const struct cli *c, const char *resource, char *out, size_t size)
{
    const char *context = use_context_name(c);
    const char *slash = strchr(resource, '/');
    const char *name = slash == NULL ? resource : slash + 1;
    const size_t organization_len = slash == NULL ? 0 : (size_t)(slash - resource);
    (void)snprintf(out, size, "HostName=%s.%.*s%s%s.rap", name, (int)organization_len, resource,
                   slash == NULL ? "" : ".", context);
    return strcmp(context, CONTEXT_LOCAL) != 0 && text_is_name(name, strlen(name)) &&
           (slash == NULL || text_is_login(resource, organization_len));
}

/* The host name keeps out what the generated ssh_config says of the same name in another context. */
static struct ssh_choices configured_choices(struct cli *c, const char *resource, size_t rest)
{
    char host_name[HOST_NAME_OPTION_MAX];
    const char **argv = xcalloc(rest + 7, sizeof *argv);
    size_t n = 0;
    argv[n++] = "ssh";
    argv[n++] = "-G";
    if (format_host_name(c, resource, host_name, sizeof host_name)) {
        argv[n++] = "-o";
        argv[n++] = host_name;
    }
    argv[n++] = c->operands[0];
    for (size_t i = 0; i < rest; i++) {
        argv[n++] = c->rest[i];
    }
    const struct ssh_choices choices = find_choices(argv);
    free(argv);
    return choices;
}

/* As look_there, but first obtains an approval if the resource or the named account needs one. */
static bool look_or_request(struct cli *c, struct use *u, const char *resource, size_t rest,
                            struct there *ret)
{
    char account[SSH_LOGIN_MAX_BYTES + 1] = "";
    bool approved = false;
    bool may = look_there(c, u, resource, "", ret);
    const bool has_lease = may;
    const bool may_lack_account = may && (ret->logins[0] != '\0' || cli_get(c, "reason") != NULL);
    if ((may_lack_account || ret->needs_approval[0] != '\0') && names_user(c)) {
        const struct ssh_choices choices = configured_choices(c, resource, rest);
        memcpy(account, choices.user, sizeof account);
    }
    /* The account may need a confirmation. A full list may also omit it, unless the request specifies it. */
    if (has_lease && account[0] != '\0' && !has_login(ret->logins, account) &&
        !look_there(c, u, resource, account, ret)) {
        return false;
    }
    if ((ret->needs_approval[0] != '\0' ||
         (account[0] != '\0' && !has_login(ret->logins, account))) &&
        access_obtain(c, u, &(struct access_need){resource, account, has_lease, true}, &approved) !=
            CLI_OK) {
        return false;
    }
    for (const uint64_t end_ms = clock_mono_ms() + APPROVAL_ARRIVES_MS; approved;
         clock_pause_ms(50)) {
        may = look_there(c, u, resource, account, ret);
        if (!may || !has_lease || has_login(ret->logins, account) || clock_mono_ms() >= end_ms) {
            break;
        }
    }
    if (ret->needs_approval[0] != '\0') {
        (void)use_failed(c, -ERR_APPROVAL,
                         ret->needs_approval); /* ssh has one exit code for all failures */
    }
    return may;
}

/* As look_or_request, but also prompts for a confirmation. Returns an exit code. */
static int look_or_confirm(struct cli *c, struct use *u, const char *resource, size_t rest,
                           struct there *ret)
{
    bool may = look_or_request(c, u, resource, rest, ret);
    if (ret->is_unconfirmed) {
        const struct ssh_choices choices = configured_choices(c, resource, rest);
        const struct access_need need = {.resource = resource,
                                         .account = names_user(c) ? choices.user : ""};
        c->no_input = c->no_input || choices.batch_mode;
        const int rc = access_confirm_or_fail(c, u, &need);
        if (rc != CLI_OK) {
            return rc;
        }
        c->no_input = true; /* One prompt is enough. */
        may = look_there(c, u, resource, need.account, ret);
        if (ret->is_unconfirmed) {
            return access_confirm_or_fail(c, u, &need);
        }
    }
    return may ? CLI_OK : SSH_FAILED;
}

/* Where the host's sshd lets this device in, ssh shows the device's key first, and is somebody whom the grant names when nobody
 * else is meant. Where it does not, only the order of the ciphers changes. */
struct who_there {
    char user[SSH_LOGIN_MAX_BYTES + 16];  /* an option; "": none */
    struct buf key;                       /* likewise */
    char ciphers[SSH_CIPHERS_OPTION_MAX]; /* likewise */
};

static void choose_user(struct cli *c, const struct use *u, const char *resource,
                        const struct there *t, size_t rest, struct who_there *ret)
{
    char user[SSH_LOGIN_MAX_BYTES + 1];
    char file[DEVICE_PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    ret->user[0] = ret->ciphers[0] = '\0';
    buf_init(&ret->key, (size_t)2 * DEVICE_PATH_MAX + 32);
    const struct ssh_choices choices = configured_choices(c, resource, rest);
    memcpy(user, choices.user, sizeof user);
    memcpy(ret->ciphers, choices.ciphers, sizeof ret->ciphers);
    if (t->logins[0] == '\0' || ssh_file(&u->device, file, &em) != 0) {
        return;
    }
    /* The generated ssh_config may still select the account of an earlier grant. */
    if (!names_user(c) && !has_login(t->logins, user) &&
        (user[0] == '\0' || ssh_is_local_account(user) ||
         hint_account_was_granted(c, resource, user))) {
        (void)snprintf(user, sizeof user, "%.*s", (int)strcspn(t->logins, ","), t->logins);
        (void)snprintf(ret->user, sizeof ret->user, "User=%s", user);
    } else if (user[0] == '+' && has_login(t->logins, user)) {
        text_copy(user, sizeof user, find_login(t->logins, user));
        (void)snprintf(ret->user, sizeof ret->user, "User=%s", user);
    }
    if (has_login(t->logins, user)) {
        buf_add_str(&ret->key, "IdentityFile=\"");
        ssh_put_path(&ret->key, file, true);
        buf_add_str(&ret->key, "\"");
    }
}

/* What ssh looks for itself as long as nobody names a file: the nth that is there, as an option. False: there are no more. */
bool ssh_next_own_key(size_t *nth, char ret[64])
{
    static const char *const names[OWN_KEYS_MAX] = {"id_ed25519", "id_rsa", "id_ecdsa",
                                                    "id_ed25519_sk", "id_ecdsa_sk"};
    uv_passwd_t self;
    bool there = false;
    if (uv_os_get_passwd(&self) != 0) {
        return false;
    }
    while (!there && *nth < ARRAY_SIZE(names)) {
        char *path = xasprintf("%s/.ssh/%s", self.homedir, names[*nth]);
        there = file_exists(path);
        free(path);
        (void)snprintf(ret, 64, "IdentityFile ~/.ssh/%s", names[(*nth)++]);
    }
    uv_os_free_passwd(&self);
    return there;
}

int cli_run_ssh(struct cli *c)
{
    struct ssh_way w;
    struct buf proxy, known, alias;
    struct who_there who;
    const char *at = strrchr(c->operands[0], '@');
    struct qualified_name name;
    const char *resource = use_resource(c, at == NULL ? c->operands[0] : at + 1, &name);
    size_t rest = 0;
    struct there there = {.node = ""};
    int rc = computer_begin(c); /* it starts while ssh does */
    if (rc != CLI_OK) {
        return rc;
    }
    if (resource[0] == '-' || resource[0] == '\0') {
        return cli_usage(c, "rap ssh [USER@]RESOURCE [SSH OPTIONS] [COMMAND]",
                         "the first argument must be the resource");
    }
    if (OS_IS_WINDOWS && strpbrk(resource, "\"$`\\") != NULL) { /* see PROXY_QUOTE */
        return cli_usage(c, "run `rap ls` to list your resources", "invalid resource name");
    }
    struct use u;
    rc = use_hello(c, &u);
    if (rc == CLI_OK) {
        rc = find_way(c, &u, &w);
    }
    if (rc != CLI_OK) {
        use_fini(&u);
        return rc;
    }
    while (c->rest[rest] != NULL) {
        rest++;
    }
    rc = hint_check_ssh_resource(c, resource) == CLI_OK
             ? look_or_confirm(c, &u, resource, rest, &there)
             : SSH_FAILED;
    choose_user(c, &u, resource, &there, rest, &who);
    const bool lent = u.device.asks != NULL; /* what lies on this host is not theirs */
    use_fini(&u);
    if (rc != CLI_OK) {
        buf_fini(&who.key);
        return rc;
    }
    buf_init(&proxy, 16384);
    buf_init(&known, 16384);
    buf_init(&alias, 512);
    buf_add_str(&proxy, "ProxyCommand=");
    ssh_put_proxy_command(&w, resource, there.node, &proxy);
    buf_addf(&known, "UserKnownHostsFile=\"%s\"", w.known_hosts);
    buf_addf(&alias, "HostKeyAlias=%s%s%s", there.key_name, there.node[0] == '\0' ? "" : ".",
             there.node);
    char checking[64];
    (void)snprintf(checking, sizeof checking, "StrictHostKeyChecking=%s", w.checking);
    const char *options[10] = {buf_cstr(&proxy), buf_cstr(&alias), buf_cstr(&known), checking};
    size_t options_count = 4;
    char host_name[HOST_NAME_OPTION_MAX];
    if (format_host_name(c, resource, host_name, sizeof host_name)) {
        options[options_count++] = host_name;
    }
    if (who.user[0] != '\0') {
        options[options_count++] = who.user;
    }
    if (who.ciphers[0] != '\0') {
        options[options_count++] = who.ciphers;
    }
    if (who.key.len > 0) { /* before all that an agent has, of which hosts try a few only */
        options[options_count++] = buf_cstr(&who.key);
        options[options_count++] = "IdentitiesOnly=yes";
        options[options_count++] = "PubkeyAuthentication=yes";
    }
    char own_key[OWN_KEYS_MAX][64];
    const char **argv = xcalloc(rest + 4 + 2 * (ARRAY_SIZE(options) + OWN_KEYS_MAX), sizeof *argv);
    size_t n = 0;
    argv[n++] = "ssh";
    for (size_t i = 0; i < options_count; i++) {
        argv[n++] = "-o";
        argv[n++] = options[i];
    }
    size_t nth = 0;
    for (size_t i = 0; who.key.len > 0 && !lent && ssh_next_own_key(&nth, own_key[i]); i++) {
        argv[n++] = "-o";
        argv[n++] = own_key[i];
    }
    /* What is ssh's goes before the host, what is the remote command after it, as ssh wants it. */
    argv[n++] = c->operands[0];
    for (size_t i = 0; i < rest; i++) {
        argv[n++] = c->rest[i];
    }
    CHECK(setenv(HOST_KEY_NAMED, "1", 1) == 0);
    os_exec((char *const *)argv);
    rc = cli_fail(c, -ERR_IO, install_hint(HOST_SSH_CLIENT), "ssh: %s", strerror(errno));
    free(argv);
    buf_fini(&proxy);
    buf_fini(&known);
    buf_fini(&alias);
    buf_fini(&who.key);
    return rc;
}
