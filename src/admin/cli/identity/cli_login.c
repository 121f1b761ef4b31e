/* Who this person is to the cluster: login, whoami. */
#include "admin/cli/access/cli_access_confirm.h"
#include "admin/cli/access/name_hints.h"
#include "admin/cli/vpn/cli_keep.h"
#include "admin/cli/identity/login_expiry.h"
#include "admin/cli/ssh/cli_ssh.h"
#include "admin/cli/identity/cli_login_approval.h"
#include "admin/cli/identity/cli_robot_rule.h"
#include "admin/cli/remote.h"

#include "client/login/whoami.h"
#include "client/daemon/user_service.h"
#include "client/login/computer.h"
#include "client/login/resource_list.h"
#include "client/tunnel/refusal.h"
#include "base/file.h"
#include "base/os/terminal.h"
#include "package/service.h"
#include "pki/code_key.h"
#include "pki/login_code.h"

#include <ctype.h>
#include <errno.h>
#include <unistd.h>

#define HELLO_ATTEMPTS 3

/* Whoever wants a service on a computer where no node runs: who they are here, and the way on. */
static int no_node(struct cli *c, int rc, const struct errmsg *em)
{
    static const char way[] =
        "run `rap login HOST`, and approve the login in the web console. With an invite code, run "
        "`rap login https://HOST:PORT --code CODE`. To enroll a server, run `sudo rap join TOKEN`";
    struct context x;
    char *member = path_join(c->data_dir, "member/node.crt");
    bool may_look = access(c->data_dir, X_OK) == 0 || errno == ENOENT;
    bool is_member = file_exists(member);
    free(member);
    if (rc != -ERR_UNREACHABLE && (rc != -ERR_DENIED || !c->own_dir || computer_is(c->data_dir))) {
        return cli_fail(c, rc, NULL, "%s", em->text);
    }
    if (OS_HAS_SYSTEMD && is_member) {
        char *start = service_start_command(c->data_dir);
        int exit_code = cli_fail(c, -ERR_UNREACHABLE, start,
                                 "the node on this host is not running");
        free(start);
        return exit_code;
    }
    if (c->cmd->run == cli_run_login) {
        return cli_fail(c, -ERR_UNREACHABLE,
                        "specify the cluster with `rap login https://HOST:PORT --code CODE`, or "
                        "enroll this host with `rap join`",
                        "this host has not joined a cluster%s",
                        may_look ? " yet" : ", or its node is not running");
    }
    char contexts[USE_HINT_MAX];
    if (c->own_dir && use_unselected_contexts(contexts)) {
        return cli_fail(c, -ERR_UNREACHABLE,
                        "select a context with `rap context use NAME`, or name a resource as "
                        "NAME.CONTEXT",
                        "no context is current, but you are logged in to: %s", contexts);
    }
    if (context_find(NULL, &x, NULL) == 0) {
        return cli_fail(c, -ERR_UNREACHABLE,
                        c->cmd->run == cli_run_logout
                            ? "remove the context with `rap logout --context NAME`"
                            : way,
                        "you are logged in as %s to %s for administration only: no node is running "
                        "on this host",
                        x.login, x.cluster_name);
    }
    return cli_fail_no_login(c, -ERR_UNREACHABLE, way,
                             may_look
                                 ? "cannot access resources: this host has not joined a cluster yet"
                                 : "cannot access resources: this host has not joined a cluster, "
                                   "or its node is not running");
}

/* A client node can exit after it was found running. While it exits, its listener can take one more connection. */
static int ask_hello(const char *data_dir, uint32_t timeout_ms, struct buf *raw,
                     struct access_answer *ret, struct errmsg *em)
{
    const struct access_request request = {.verb = ACCESS_HELLO};
    for (int attempt = 1;; attempt++) {
        const int rc = ask_node(data_dir, &request, timeout_ms, raw, ret, em);
        if (rc != -ERR_UNREACHABLE || attempt == HELLO_ATTEMPTS ||
            computer_wake(data_dir, NULL) != 0) {
            return rc;
        }
        buf_clear(raw);
    }
}

/* computer_begin has checked the login of a context. */
static int check_host_login(struct cli *c, struct use *u)
{
    struct login_state login;
    struct errmsg em = ERRMSG_INIT;
    bool renewed = false;
    if (computer_is(c->data_dir) || !login_state_of_node(c->data_dir, &u->device, &login)) {
        return CLI_OK;
    }
    const int exit_code = login_require(c, &login, &renewed);
    if (exit_code == CLI_OK && !renewed) {
        return CLI_OK;
    }
    device_fini(&u->device);
    const int rc = renewed ? device_load(&u->cluster_id, &u->device, &em) : 0;
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    return exit_code;
}

int use_hello(struct cli *c, struct use *u)
{
    struct buf raw;
    struct access_answer a;
    struct errmsg em = ERRMSG_INIT;
    *u = (struct use){.timeout_ms = c->timeout_given ? c->timeout_ms : USE_TIMEOUT_MS};
    int began = computer_begin(c);
    if (began != CLI_OK) {
        return began;
    }
    buf_init(&raw, RPC_FRAME_MAX);
    int rc = ask_hello(c->data_dir, u->timeout_ms, &raw, &a, &em);
    if (rc == 0 && a.error != 0) {
        const int exit_code = use_refused(c, &a);
        buf_fini(&raw);
        return exit_code;
    }
    if (rc == 0) {
        u->cluster_id = a.cluster_id;
        u->node_id = a.node_id;
        mp_find_str(a.doc, "cluster_name", u->cluster_name, sizeof u->cluster_name);
        mp_find_str(a.doc, "node_name", u->node_name, sizeof u->node_name);
        rc = computer_is(c->data_dir)
                 ? computer_device(c->data_dir, &u->cluster_id, &u->device, &em)
                 : device_load(&u->cluster_id, &u->device, &em);
        c->as_host = u->device.key == NULL && u->device.asks == NULL;
        if (OS_HAS_SYSTEMD && c->own_dir && u->device.key != NULL) {
            user_service_ensure();
        }
    }
    buf_fini(&raw);
    if (rc != 0) {
        return no_node(c, rc, &em);
    }
    return check_host_login(c, u);
}

void use_fini(struct use *u)
{
    device_fini(&u->device);
}

const char *use_name(const char *typed, char buf[RESOURCE_TEXT_MAX + 1])
{
    if (strlen(typed) > RESOURCE_TEXT_MAX) {
        return typed;
    }
    text_lower_copy(buf, blob_str(typed));
    size_t len = strlen(buf);
    if (len > 1 && buf[len - 1] == '.') { /* as DNS writes whole names */
        buf[--len] = '\0';
    }
    if (len > 4 && strcmp(buf + len - 4, ".rap") == 0) { /* as other programs call it */
        buf[len - 4] = '\0';
    }
    return buf;
}

int use_refused(struct cli *c, const struct access_answer *a)
{
    char detail[384];
    (void)snprintf(detail, sizeof detail, "%.*s", (int)a->detail.len, (const char *)a->detail.data);
    refusal_complete_command(c->data_dir, blob_str(""), detail, sizeof detail);
    return use_failed(c, err_from_wire(a->error), detail);
}

int use_failed(struct cli *c, int rc, const char *detail)
{
    char hint[NAME_HINT_MAX];
    int exit_code;
    if (refusal_is_unconfirmed(detail)) {
        return access_fail_unconfirmed(c, detail);
    }
    if (login_explain_refusal(c, rc, &exit_code)) {
        return exit_code;
    }
    if ((rc == -ERR_NO_GRANT || rc == -ERR_NOT_FOUND) && detail[0] != '\0') {
        const char *next = hint_for_resource(c, hint);
        if (next !=
            NULL) { /* It replaces the cluster's advice, which assumes that the name is right. */
            return cli_fail(c, rc, next, "%.*s", (int)strcspn(detail, ";"), detail);
        }
    }
    return cli_fail(c, rc,
                    rc == -ERR_TARGET_UNREACHABLE
                        ? "check that the service is running, or ask an administrator to correct "
                          "its address with `rap resource set --target`"
                        : NULL,
                    "%s", detail[0] == '\0' ? err_text(rc) : detail);
}

void use_connection_ended(struct cli *c, const char *resource, int rc, const char *detail)
{
    bool usual = rc == 0 || rc == -ERR_CLOSED || rc == -ERR_CANCELED || rc == -ERR_LEASE_ENDED;
    if (!usual && detail[0] != '\0' && !refusal_is_unconfirmed(detail)) {
        cli_note(c, "a connection to %s closed: %s", resource, detail);
    }
}

/* One question in the person's name; doc is a view into raw. */
static int ask_as_person(struct cli *c, struct use *u, uint64_t verb, struct buf *raw,
                         struct access_answer *ret)
{
    struct buf ask;
    struct errmsg em = ERRMSG_INIT;
    uint8_t signature[PKI_SIG_BYTES];
    struct access_request rq = {.verb = verb};
    buf_init(&ask, ACCESS_ASK_MAX);
    device_sign_whoami(&u->device, &u->node_id, &ask, signature, &rq);
    int rc = whoami_fetch(c->data_dir, &rq, u->timeout_ms, raw, ret, &em);
    buf_fini(&ask);
    return rc != 0           ? cli_fail(c, rc, NULL, "%s", em.text)
           : ret->error != 0 ? use_refused(c, ret)
                             : CLI_OK;
}

int use_complete_person(struct cli *c, struct buf *doc)
{
    char cursor[RESOURCES_CURSOR_MAX + 1] = "";
    int rc = 0;
    while (rc == 0 && whoami_next_cursor(buf_blob(doc), cursor)) {
        struct buf path, page;
        util_path(&path, "/v1/person", NULL, "");
        client_query(&path, "resources_cursor", cursor);
        buf_init(&page, CLIENT_DOC_MAX);
        rc = client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, c->timeout_ms, &page);
        rc = rc != 0 ? rc : whoami_append_page(doc, buf_blob(&page));
        buf_fini(&page);
        buf_fini(&path);
    }
    return rc;
}

int use_whoami(struct cli *c, struct use *u, struct buf *raw, struct blob *ret_doc)
{
    struct access_answer a;
    if (u->device.key == NULL) {
        return cli_fail(c, -ERR_NOT_LOGGED_IN,
                        "run `rap login --code CODE` with an invite code from an administrator",
                        "you are not logged in to %s on this host", u->cluster_name);
    }
    int rc = ask_as_person(c, u, ACCESS_WHOAMI, raw, &a);
    *ret_doc = a.doc;
    if (rc == CLI_OK) {
        ssh_list_keep(c, &u->device, a.doc);
    }
    return rc;
}

/* Where there is a node, people ask what they may use by it, unless they say otherwise. */
static bool as_administrator(const struct cli *c)
{
    return cli_get(c, "can") != NULL || cli_get(c, "context") != NULL ||
           (getenv("RAP_CONTEXT") != NULL && c->instance.name[0] == '\0') ||
           (c->own_dir && !use_prefers_host(c) &&
            context_find(NULL, &(struct context){.name = ""}, &ERRMSG_INIT) == 0);
}

int cli_run_whoami(struct cli *c)
{
    struct use u;
    struct buf raw;
    struct buf sorted;
    struct blob doc = blob_of(NULL, 0);
    if (as_administrator(c)) {
        int opened = remote_open(c);
        return opened != CLI_OK ? opened : context_whoami(c);
    }
    buf_init(&raw, RPC_FRAME_MAX);
    int rc = use_hello(c, &u);
    rc = rc != CLI_OK ? rc : use_whoami(c, &u, &raw, &doc);
    buf_init(&sorted, SIZE_MAX);
    if (rc == CLI_OK) {
        buf_add(&sorted, doc.data, doc.len);
        whoami_sort(&sorted);
        doc = buf_blob(&sorted);
    }
    if (rc == CLI_OK && !c->json) {
        char login[NAME_MAX_BYTES + 1];
        char device[NAME_MAX_BYTES + 1];
        mp_find_str(doc, "login", login, sizeof login);
        mp_find_str(doc, "device", device, sizeof device);
        bool other = strcmp(device, u.node_name) != 0; /* the host was renamed, or is another */
        fprintf(c->out, "%s on %s%s%s%s, cluster %s\n\n", login, u.node_name, other ? " (" : "",
                other ? device : "", other ? ")" : "", u.cluster_name);
    }
    if (rc == CLI_OK) {
        use_show_resources(c, doc);
    }
    use_fini(&u);
    buf_fini(&sorted);
    buf_fini(&raw);
    return rc;
}

/* --- login --- */

/* The link for browsers has both, and is what people copy: the address stays, the code is returned. NULL: there is none. */
static const char *take_code(char *url)
{
    static const char mark[] = "#code=";
    char *at = url == NULL ? NULL : strstr(url, mark);
    if (at == NULL) {
        return NULL;
    }
    *at = '\0';
    return at + sizeof mark - 1;
}

/* linked: the code of a link, or one that was typed earlier, or NULL. */
static int read_code(struct cli *c, const char *linked, struct shown_code *ret)
{
    char line[128] = "";
    const char *code = cli_get(c, "code") != NULL ? cli_get(c, "code") : linked;
    if (code == NULL || strcmp(code, "-") == 0) {
        if (code == NULL && (c->no_input || !os_is_terminal(c->in))) {
            return cli_usage(c, "rap login --code CODE",
                             "missing invite code: an administrator creates one with `rap user "
                             "create NAME` or `rap user code NAME`");
        }
        code = cli_read_line(c, code == NULL ? "Invite code: " : "", line, sizeof line) ? line : "";
    }
    int rc = login_code_hash(code, ret->hash);
    ret->key = code_key(code);
    explicit_bzero(line, sizeof line);
    if (ret->key != NULL) {
        pki_key_public(ret->key, ret->public_key);
        code_key_hash(ret->public_key, ret->key_hash);
    }
    return rc == 0
               ? CLI_OK
               : cli_usage(c, "check the code, or ask an administrator to run `rap user code NAME`",
                           "invalid invite code: expected 16 letters and digits, such as "
                           "7F3K-9M2Q-XT4B-C6WP");
}

static int bind_device(struct cli *c, struct use *u, const struct shown_code *code,
                       const struct device *d, struct buf *raw, struct access_answer *ret)
{
    int64_t life_ms = 0;
    uint8_t signature[PKI_SIG_BYTES], by_code[PKI_SIG_BYTES];
    struct errmsg em = ERRMSG_INIT;
    const struct access_bind bind = {.cluster_id = u->cluster_id,
                                     .code_hash = blob_of(code->hash, PKI_HASH_BYTES),
                                     .public_key = blob_of(d->public_key, PKI_KEY_BYTES)};
    if (cli_get_duration(c, "for", &life_ms) != CLI_OK) {
        return CLI_USAGE;
    }
    access_bind_sign(&bind, d->key, signature);
    access_code_sign(&bind, code->key, by_code);
    const struct access_request rq = {.verb = ACCESS_LOGIN,
                                      .signature = blob_of(signature, sizeof signature),
                                      .device_key = bind.public_key,
                                      .code_hash = bind.code_hash,
                                      .device_name = blob_str(u->node_name),
                                      .life_ms = (uint64_t)life_ms,
                                      .code_key = blob_of(code->public_key, PKI_KEY_BYTES),
                                      .code_signature = blob_of(by_code, sizeof by_code)};
    int rc = ask_node(c->data_dir, &rq, u->timeout_ms, raw, ret, &em);
    return rc != 0           ? cli_fail(c, rc, NULL, "%s", em.text)
           : ret->error != 0 ? use_refused(c, ret)
                             : CLI_OK;
}

/* To the cluster of this host's node. */
static int log_in_here(struct cli *c, const struct shown_code *code)
{
    struct use u;
    struct device d = {.key = NULL};
    struct buf raw;
    struct access_answer a;
    struct errmsg em = ERRMSG_INIT;
    if (computer_host_is_node(c)) {
        use_select_context(c, CONTEXT_LOCAL);
    }
    int rc = use_hello(c, &u);
    if (rc != CLI_OK) {
        return rc;
    }
    (void)ssh_migrate(c, NULL); /* `rap ssh` reports a failure */
    buf_init(&raw, RPC_FRAME_MAX);
    device_make(&u.cluster_id, &d);
    rc = bind_device(c, &u, code, &d, &raw, &a);
    if (rc == CLI_OK && device_keep(&d, &em) != 0) {
        rc = cli_fail(c, -ERR_IO, "fix the error, then log in with a new invite code", "%s",
                      em.text);
    }
    if (rc == CLI_OK) {
        char login[NAME_MAX_BYTES + 1];
        mp_find_str(a.doc, "login", login, sizeof login);
        if (c->json) {
            out_doc(c, a.doc);
        }
        cli_tell(c, "Logged in as %s to cluster %s on this host. Run `rap ls` to see your access.",
                 login, u.cluster_name);
        if (u.device.key != NULL && !computer_is(c->data_dir)) {
            logout_replaced_host_login(c, &u);
        }
        login_remember_at_host(c, &d, u.cluster_name, a.doc);
        resource_list_remove(CONTEXT_LOCAL);
        ssh_config_update(c);
        if (OS_HAS_SYSTEMD && c->own_dir) {
            user_service_refresh();
        }
        if (OS_HAS_TUN) {
            keep_logged_in(&u.cluster_id);
        }
    }
    device_fini(&d);
    use_fini(&u);
    buf_fini(&raw);
    return rc;
}

/* Runs before a code or an approval is used up. */
static int check_can_save(struct cli *c, bool has_code)
{
    struct errmsg em = ERRMSG_INIT;
    if (device_can_keep(&em) == 0) {
        return CLI_OK;
    }
    char *next = xasprintf("%s, then run the command again%s",
                           OS_IS_WINDOWS ? "check the permissions of %LOCALAPPDATA%\\rap"
                                         : "set XDG_CONFIG_HOME to a writable directory",
                           has_code ? " (the invite code is still valid)" : "");
    const int rc = cli_fail(c, -ERR_IO, next, "cannot save the login: %s", em.text);
    free(next);
    return rc;
}

static int log_in_with_code(struct cli *c, const char *url, const char *text)
{
    struct shown_code code = {.key = NULL};
    int rc;
    if ((rc = read_code(c, text, &code)) == CLI_OK && (rc = check_can_save(c, true)) == CLI_OK) {
        rc = url != NULL ? context_login(c, url, &code) : log_in_here(c, &code);
    }
    pki_key_free(code.key);
    if (rc == CLI_OK && !c->json && url != NULL && strcmp(c->remote->at.name, CONTEXT_ROBOT) != 0) {
        cli_note(c, "to also use the web console, sign in there with a password (`rap mfa add "
                    "password` sets one), or ask an administrator for another invite link");
    }
    return rc;
}

static int log_in_with_browser(struct cli *c, const char *url)
{
    struct invite_fallback invite = {.is_needed = false};
    int rc;
    if ((rc = check_can_save(c, false)) == CLI_OK &&
        (rc = login_by_approval(c, &invite)) == CLI_OK && invite.is_needed) {
        rc = log_in_with_code(c, url, invite.typed[0] == '\0' ? NULL : invite.typed);
    }
    pki_wipe(&invite, sizeof invite);
    return rc;
}

/* `url` may be NULL. */
static int log_in_without_user(struct cli *c, char *url)
{
    static const char *const with_user[] = {"recovery", "password-file", "totp"};
    for (size_t i = 0; i < ARRAY_SIZE(with_user); i++) {
        if (cli_get(c, with_user[i]) != NULL) {
            return cli_usage(c, "add --user NAME", "--%s requires --user", with_user[i]);
        }
    }
    if (url == NULL && cli_get(c, "code") == NULL && c->own_dir && !computer_host_is_node(c)) {
        return cli_usage(c,
                         "run `rap login HOST` with the address of the web console, or with your "
                         "whole invite link",
                         "missing cluster address");
    }
    const bool is_job = url != NULL && strstr(url, ROBOT_RULE_MARK) != NULL;
    const char *linked = is_job ? NULL : take_code(url);
    if (url != NULL && !is_job && linked == NULL && cli_get(c, "code") == NULL && !c->no_input) {
        return log_in_with_browser(c, url);
    }
    if (cli_get(c, "root") != NULL) {
        return cli_usage(c, "add --user NAME", "--root requires --user");
    }
    return is_job ? robot_rule_log_in(c, url) : log_in_with_code(c, url, linked);
}

int cli_run_login(struct cli *c)
{
    int repeated;
    if (login_repeat(c, &repeated)) {
        return repeated;
    }
    if (cli_get(c, "provider") != NULL) {
        return cli_get(c, "code") == NULL && cli_get(c, "user") == NULL
                   ? (cli_get(c, "join") != NULL ? join_provider : sign_in_by_provider)(c)
                   : cli_usage(c, NULL, "--provider cannot be combined with --code or --user");
    }
    if (cli_get(c, "user") != NULL) {
        return cli_get(c, "code") == NULL
                   ? sign_in(c)
                   : cli_usage(c, NULL, "--code cannot be combined with --user");
    }
    char *url = c->operands[0] == NULL ? NULL : xstrdup(c->operands[0]);
    const int rc = log_in_without_user(c, url);
    free(url);
    return rc;
}
