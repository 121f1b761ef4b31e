/* `rap logout`: revokes this device, then deletes its key (decision 0115). The key is deleted
 * even if the revocation fails, and the command then succeeds with a warning. A login revokes the device that it
 * replaces in the same way. */
#include "admin/cli/remote.h"
#include "admin/cli/access/cli_guest.h"
#include "admin/cli/ssh/cli_ssh.h"
#include "admin/cli/vpn/cli_keep.h"

#include "base/clock.h"
#include "base/os/terminal.h"
#include "client/names/cache.h"
#include "client/login/computer.h"
#include "client/login/resource_list.h"
#include "pki/person.h"
#include "wire/messages/person_msg.h"

#define LOGOUT_TIMEOUT_MS 10000
#define RETRY_PAUSE_MS 200
#define REASON "logout"

struct logout {
    struct cli *c;
    const struct use *host; /* the login on this host's node; NULL: the context in c->remote */
    char login[NAME_MAX_BYTES + 1];
    char device[UUID_TEXT_MAX]; /* its id; empty: unknown */
    bool needs_code;
    int rc; /* of the last request */
    char detail[384];
};

static uint32_t timeout_ms(const struct cli *c)
{
    return c->timeout_given ? c->timeout_ms : LOGOUT_TIMEOUT_MS;
}

static void end_tunnels(struct cli *c, const char *context, const struct uuid *cluster_id)
{
    if (OS_HAS_TUN) {
        keep_logged_out(c, context, cluster_id);
    }
}

static void end_names(void)
{
    if (OS_HAS_TUN) {
        use_names_logged_out();
    }
}

/* --- requests: each sets l->rc, and leaves the answer or the problem in doc --- */

static void request_over_https(struct logout *l, const char *method, const char *path,
                               struct blob body, struct buf *doc)
{
    char request_id[UUID_TEXT_MAX];
    const struct uuid id = uuid_new();
    const uint64_t start_ms = clock_mono_ms();
    const uint32_t limit_ms = timeout_ms(l->c);
    uuid_format(&id, request_id);
    for (uint64_t spent_ms = 0;;) {
        buf_clear(doc);
        l->rc = client_once(l->c, method, path, body, body.len > 0 ? request_id : NULL,
                            client_attempt_ms(spent_ms, limit_ms), doc);
        const uint32_t pause_ms = RETRY_PAUSE_MS + l->c->retry_after_ms;
        spent_ms = clock_mono_ms() - start_ms + pause_ms;
        if (!client_again(l->rc, buf_blob(doc), false, (int64_t)spent_ms, limit_ms)) {
            break;
        }
        clock_pause_ms(pause_ms);
    }
    mp_find_str(buf_blob(doc), "detail", l->detail, sizeof l->detail);
}

static void request_through_node(struct logout *l, const struct access_request *rq, struct buf *doc)
{
    struct errmsg em = ERRMSG_INIT;
    struct access_answer a;
    AUTO_BUF(raw, RPC_FRAME_MAX);
    l->rc = ask_node(l->c->data_dir, rq, timeout_ms(l->c), &raw, &a, &em);
    text_copy(l->detail, sizeof l->detail, l->rc == 0 ? a.detail : blob_str(em.text));
    if (l->rc == 0) {
        l->rc = a.error == 0 ? 0 : err_from_wire(a.error);
        buf_add(doc, a.doc.data, a.doc.len);
    }
}

/* An expired SSO login can be renewed and a disabled user can be enabled, so such a device must still be revoked. */
static void identify_over_https(struct logout *l, struct buf *doc)
{
    request_over_https(l, "GET", "/v1/person", blob_of(NULL, 0), doc);
    if (l->rc == -ERR_NOT_LOGGED_IN || l->rc == -ERR_SUSPENDED) {
        request_over_https(l, "GET", "/v1/person?logout=true", blob_of(NULL, 0), doc);
    }
}

static void identify_device(struct logout *l)
{
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    if (l->host == NULL) {
        identify_over_https(l, &doc);
    } else {
        uint8_t signature[PKI_SIG_BYTES];
        struct access_request rq = {.verb = ACCESS_WHOAMI};
        AUTO_BUF(ask, ACCESS_ASK_MAX);
        device_sign_whoami(&l->host->device, &l->host->node_id, &ask, signature, &rq);
        request_through_node(l, &rq, &doc);
    }
    if (l->rc == 0) {
        mp_find_str(buf_blob(&doc), "login", l->login, sizeof l->login);
        mp_find_str(buf_blob(&doc), "device_id", l->device, sizeof l->device);
        l->needs_code = mp_find_bool(buf_blob(&doc), "needs_code");
    }
}

/* The node relays the same signed API request that a context sends over HTTPS. */
static void revoke_through_node(struct logout *l, const char *path, struct buf *doc)
{
    const struct device *d = &l->host->device;
    const struct blob body = blob_str("{\"reason\":\"" REASON "\"}");
    uint8_t signature[PKI_SIG_BYTES];
    struct person_said said = {.cluster_id = d->cluster_id,
                               .request_id = uuid_new(),
                               .time_ms = clock_wall_ms(),
                               .http = blob_str("POST"),
                               .target = blob_str(path)};
    pki_sha256(body, said.body_hash);
    person_sign(d->key, &said, signature);
    const struct person_call call = {.device_key = blob_of(d->public_key, PKI_KEY_BYTES),
                                     .signature = blob_of(signature, sizeof signature),
                                     .request_id = said.request_id,
                                     .time_ms = said.time_ms,
                                     .http = said.http,
                                     .target = said.target,
                                     .body = body};
    AUTO_BUF(ask, ACCESS_ASK_MAX);
    msg_encode(&person_call_desc, &call, &ask);
    request_through_node(l, &(struct access_request){.verb = ACCESS_LOGOUT, .ask = buf_blob(&ask)},
                         doc);
}

static void revoke_device(struct logout *l)
{
    struct buf path;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    util_path(&path, "/v1/devices/", l->device, "/revoke");
    if (l->host == NULL) {
        struct util_body body;
        util_body_begin(&body);
        mp_doc_str(&body.w, &body.d, "reason", REASON);
        request_over_https(l, "POST", buf_cstr(&path), util_body_end(&body), &doc);
        util_body_fini(&body);
    } else {
        revoke_through_node(l, buf_cstr(&path), &doc);
    }
    util_warnings(l->c, buf_blob(&doc));
    buf_fini(&path);
}

/* --- the dialogue --- */

/* Only a terminal is asked, so that scripts need no --yes. Returns an exit code. */
static int warn_of_lockout(const struct logout *l)
{
    struct cli *c = l->c;
    cli_note(c,
             "User %s has no password, passkey or SSO account. Logging in again needs a new invite "
             "code from an administrator (`rap user code %s`).",
             l->login, l->login);
    const bool interactive = !c->no_input && os_is_terminal(c->in) && os_is_terminal(c->err);
    return interactive ? cli_confirm(c, "Log out?") : CLI_OK;
}

static void explain_failure(const struct logout *l)
{
    cli_note(l->c, "Cause: %s", l->detail[0] != '\0' ? l->detail : err_text(l->rc));
    if (l->device[0] != '\0') {
        cli_note(l->c, "Ask an administrator to run `rap device revoke %s`.", l->device);
    } else {
        cli_note(l->c, "Ask an administrator to find the device with `rap device list` and to run "
                       "`rap device revoke`.");
    }
}

static void report_outcome(const struct logout *l)
{
    if (l->rc == 0) {
        cli_note(l->c, "Logged out. The cluster revoked this device and closed its sessions.");
        return;
    }
    if (l->rc == -ERR_REVOKED || l->rc == -ERR_NOT_LOGGED_IN) {
        cli_note(l->c, "Logged out. This device's login had already expired or been revoked.");
        return;
    }
    cli_note(l->c, "Warning: this device's key is deleted, but the cluster did not confirm the "
                   "logout. Open sessions may continue.");
    explain_failure(l);
}

/* Returns an exit code, which is CLI_OK unless the user declines. */
static int end_login(struct logout *l, const char *context, const struct uuid *cluster_id)
{
    if (l->rc == 0) {
        identify_device(l);
    }
    const int answer = l->needs_code ? warn_of_lockout(l) : CLI_OK;
    if (answer != CLI_OK) {
        return answer;
    }
    (void)ssh_migrate(l->c, NULL); /* `rap ssh` reports a failure */
    end_tunnels(l->c, context, cluster_id);
    if (l->rc == 0) {
        revoke_device(l);
    }
    return CLI_OK;
}

/* --- after a new login --- */

static void end_replaced_login(struct logout *l)
{
    identify_device(l);
    if (l->rc == 0) {
        revoke_device(l);
    }
    if (l->rc == 0) {
        cli_note(l->c, "The cluster revoked the device of the previous login.");
    } else if (l->rc != -ERR_REVOKED && l->rc != -ERR_NOT_LOGGED_IN) {
        cli_note(l->c, "Warning: the cluster did not revoke the device of the previous login, so a "
                       "copy of its key may still work.");
        explain_failure(l);
    }
}

void logout_replaced_context(struct cli *c, struct pki_key *old_key)
{
    struct remote *current = c->remote;
    c->remote = xcalloc(1, sizeof *c->remote);
    c->remote->at = current->at;
    c->remote->key = old_key;
    pki_key_public(old_key, c->remote->public_key);
    end_replaced_login(&(struct logout){.c = c});
    remote_close(c);
    c->remote = current;
}

void logout_replaced_host_login(struct cli *c, const struct use *old)
{
    struct use host = *old;
    host.device.file = NULL; /* It has the new key. */
    end_replaced_login(&(struct logout){.c = c, .host = &host});
}

/* --- the commands --- */

/* The device belongs to the home cluster. Revoking it on the host would lock it out of the host permanently. */
static int remove_guest_context(struct cli *c, const struct context *at)
{
    struct errmsg em = ERRMSG_INIT;
    end_tunnels(c, at->name, &at->cluster_id);
    const int rc = context_remove(at->name, &em);
    if (rc != 0) {
        return cli_fail(c, rc, "rap context list", "%s", em.text);
    }
    end_names();
    ssh_config_update(c);
    cli_tell(c, "Removed guest context %s. To revoke this device, log out of its home cluster.",
             at->name);
    return CLI_OK;
}

static int log_out_of_context(struct cli *c, const struct context *at)
{
    if (context_is_guest(at)) {
        return remove_guest_context(c, at);
    }
    struct errmsg em = ERRMSG_INIT;
    struct logout l = {.c = c};
    struct pki_key *key = NULL;
    /* remote_open() is not used, because it renews an SSO login and fails if that login has expired. */
    l.rc = context_key(at, &key, &em);
    (void)snprintf(l.detail, sizeof l.detail, "%s", em.text);
    if (l.rc == 0) {
        c->remote = xcalloc(1, sizeof *c->remote);
        c->remote->at = *at;
        c->remote->key = key;
        pki_key_public(key, c->remote->public_key);
    }
    const int answer = end_login(&l, at->name, &at->cluster_id);
    if (answer != CLI_OK) {
        return answer;
    }
    guest_contexts_remove(c, at);
    const int rc = context_remove(at->name, &em);
    if (rc != 0) {
        return cli_fail(c, rc, "rap context list", "%s", em.text);
    }
    end_names();
    ssh_config_update(c);
    report_outcome(&l);
    char contexts[USE_HINT_MAX];
    if (use_unselected_contexts(contexts)) {
        cli_note(c, "You are still logged in to: %s. Select a context with `rap context use NAME`.",
                 contexts);
    }
    return CLI_OK;
}

static int log_out_of_host(struct cli *c, const struct use *u)
{
    struct errmsg em = ERRMSG_INIT;
    struct logout l = {.c = c, .host = u};
    const int answer = end_login(&l, CONTEXT_LOCAL, &u->cluster_id);
    if (answer != CLI_OK) {
        return answer;
    }
    const int rc = device_forget(&u->cluster_id, &em);
    if (rc < 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    end_names();
    if (OS_HAS_TUN) {
        names_cache_remove();
    }
    resource_list_remove(CONTEXT_LOCAL);
    ssh_config_update(c);
    report_outcome(&l);
    return CLI_OK;
}

int cli_run_logout(struct cli *c)
{
    struct use u;
    struct context at;
    const char *chosen = remote_chosen(c);
    const bool has_context = c->own_dir && (chosen == NULL || strcmp(chosen, CONTEXT_LOCAL) != 0) &&
                             context_find(chosen, &at, NULL) == 0;
    if (has_context && (chosen != NULL || !use_prefers_host(c) || !device_has_host_login())) {
        return log_out_of_context(c, &at);
    }
    int rc = use_hello(c, &u);
    if (rc != CLI_OK) {
        return rc;
    }
    if (u.device.key != NULL) {
        rc = log_out_of_host(c, &u);
        if (rc == CLI_OK && has_context) {
            cli_note(c,
                     "You are still logged in to context %s. To log out of it, run "
                     "`rap logout --context %s`.",
                     at.name, at.name);
        }
    } else if (has_context) {
        rc = log_out_of_context(c, &at);
    } else {
        end_tunnels(c, CONTEXT_LOCAL, &u.cluster_id);
        cli_note(c, "You are not logged in.");
    }
    use_fini(&u);
    return rc;
}
