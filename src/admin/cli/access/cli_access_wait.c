/* Creates an access request and waits for the decision. Waiting polls a read, so it adds nothing to the Raft log. */
#include "admin/cli/access/cli_access_request.h"

#include "admin/cli/access/cli_access_confirm.h"
#include "admin/cli/relay.h"
#include "admin/cli/remote.h"
#include "base/clock.h"
#include "base/os/terminal.h"
#include "base/quantity.h"
#include "client/login/ssh_file.h"
#include "wire/cmd.h"
#include "wire/messages/ssh_login.h"

#include <time.h>

#define REQUESTS_PATH "/v1/access-requests"
#define POLL_MS 500
#define READ_TIMEOUT_MS 5000
#define ID_SUFFIX_LEN 8

struct request_view {
    char id[UUID_TEXT_MAX];
    char status[16];
    char resource[NAME_MAX_BYTES + 1];
    char account[SSH_LOGINS_MAX_BYTES + 1];
    char reviewers[ACCESS_REQUEST_TEAMS_MAX * (2 * NAME_MAX_BYTES + 2)]; /* "dba,sre" */
    char duration[32];
    char decided_by[NAME_MAX_BYTES + 1]; /* "": no user ended the request */
    char end_reason[REASON_MAX_BYTES + 1];
    char expires_at[64];
};

static void read_request(struct blob doc, struct request_view *ret)
{
    mp_find_str(doc, "id", ret->id, sizeof ret->id);
    mp_find_str(doc, "status", ret->status, sizeof ret->status);
    mp_find_str(doc, "resource_name", ret->resource, sizeof ret->resource);
    mp_find_str(doc, "account", ret->account, sizeof ret->account);
    mp_find_str(doc, "reviewers", ret->reviewers, sizeof ret->reviewers);
    mp_find_str(doc, "duration", ret->duration, sizeof ret->duration);
    mp_find_str(doc, "end_reason", ret->end_reason, sizeof ret->end_reason);
    mp_find_str(doc, "expires_at", ret->expires_at, sizeof ret->expires_at);
    mp_find_str(doc, strcmp(ret->status, "approved") == 0 ? "approved_by" : "ended_by",
                ret->decided_by, sizeof ret->decided_by);
    if (strncmp(ret->decided_by, "uid:", 4) == 0) {
        text_copy(ret->decided_by, sizeof ret->decided_by, blob_str("an administrator"));
    }
}

static const char *id_suffix(const struct request_view *r)
{
    const size_t len = strlen(r->id);
    return r->id + (len > ID_SUFFIX_LEN ? len - ID_SUFFIX_LEN : 0);
}

bool access_is_interactive(const struct cli *c)
{
    return !c->no_input && os_is_foreground_terminal(c->in) && os_is_terminal(c->err);
}

static void note_other_accounts(struct cli *c, const char *resource, struct blob request);

int access_create(struct cli *c, const char *resource, const char *account, const char *reason,
                  struct buf *doc)
{
    const char *duration = cli_get(c, "for");
    struct util_body body;
    int64_t ms = 1;
    int rc = cli_get_duration(c, "for", &ms);
    if (rc != CLI_OK || ms == 0) {
        return rc != CLI_OK ? rc : cli_usage(c, NULL, "--for must be at least 1s");
    }
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "resource", resource);
    mp_doc_str(&body.w, &body.d, "reason", reason);
    if (account != NULL) {
        mp_doc_str(&body.w, &body.d, "login", account);
    }
    if (duration != NULL) {
        mp_doc_str(&body.w, &body.d, "for", QUANTITY_API_DURATION(duration));
    }
    AUTO_BUF(path, CLI_PATH_MAX);
    buf_add_str(&path, REQUESTS_PATH);
    rc = client_send(c, "POST", &path, util_body_end(&body), doc);
    util_body_fini(&body);
    if (rc == CLI_OK && account == NULL) {
        note_other_accounts(c, resource, buf_blob(doc));
    }
    return rc;
}

/* --- waiting --- */

void access_format_time(const char *rfc3339, char *out, size_t size)
{
    struct tm local;
    int64_t ms = 0;
    const bool known = clock_parse(rfc3339, &ms) == 0;
    const time_t at = (time_t)(ms / 1000);
    const bool soon = ms - clock_wall_ms() < 12LL * 3600 * 1000;
    if (!known || localtime_r(&at, &local) == NULL ||
        (soon ? strftime(out, size, "%H:%M", &local)
              : strftime(out, size, "%Y-%m-%d %H:%M", &local)) == 0) {
        text_copy(out, size, blob_str(rfc3339));
    }
}

static void announce_wait(struct cli *c, const struct request_view *r)
{
    char until[64];
    AUTO_BUF(reviewers, 2 * sizeof r->reviewers);
    for (const char *team = r->reviewers; *team != '\0';) {
        const size_t len = strcspn(team, ",");
        buf_addf(&reviewers, "%s%.*s", team == r->reviewers ? "team " : " or ", (int)len, team);
        team += len + (team[len] == ',');
    }
    access_format_time(r->expires_at, until, sizeof until);
    cli_note(c, "access request %s for %s%s%s (%s) is waiting for %s", id_suffix(r), r->account,
             r->account[0] == '\0' ? "" : " on ", r->resource, r->duration,
             reviewers.len == 0 ? "an administrator" : buf_cstr(&reviewers));
    cli_note(c, "Ctrl-C stops the wait, and leaves the request open until %s", until);
}

/* Returns a new string. The reason is quoted, so that it cannot pass for a part of the message. */
static char *describe_end(const struct request_view *r)
{
    const bool explained = r->end_reason[0] != '\0';
    char *reason = xasprintf("%s%s%s", explained ? " (reason: \"" : "", r->end_reason,
                             explained ? "\")" : "");
    char *text = r->decided_by[0] != '\0' ? xasprintf("%s %s your access request for %s%s",
                                                      r->decided_by, r->status, r->resource, reason)
                                          : xasprintf("your access request for %s is %s%s",
                                                      r->resource, r->status, reason);
    free(reason);
    return text;
}

static int report_decision(struct cli *c, const struct request_view *r)
{
    if (strcmp(r->status, "approved") == 0) {
        char until[64];
        access_format_time(r->expires_at, until, sizeof until);
        cli_note(c, "approved by %s until %s", r->decided_by, until);
        return CLI_OK;
    }
    char *text = describe_end(r);
    const int rc = cli_fail(c, -ERR_APPROVAL,
                            strcmp(r->status, "denied") == 0
                                ? "to request the access again, give a different --reason"
                                : "run `rap access eligible` to see what you can request",
                            "%s", text);
    free(text);
    return rc;
}

static int read_once(struct cli *c, struct buf *path, struct buf *doc)
{
    return client_once(c, "GET", buf_cstr(path), blob_of(NULL, 0), NULL, READ_TIMEOUT_MS, doc);
}

/* The wait outlasts an election or a restart of the local node, so only a final error ends it. */
static int poll_request(struct cli *c, struct request_view *r, struct buf *doc)
{
    const uint64_t began_ms = clock_mono_ms();
    struct buf path;
    int exit_code = CLI_OK;
    util_path(&path, REQUESTS_PATH "/", r->id, "");
    AUTO_BUF(latest, CLIENT_DOC_MAX);
    while (exit_code == CLI_OK && strcmp(r->status, "pending") == 0) {
        clock_pause_ms(POLL_MS);
        const int rc = read_once(c, &path, &latest);
        if (rc == 0) {
            buf_clear(doc);
            buf_add(doc, latest.data, latest.len);
            read_request(buf_blob(doc), r);
        } else if (!err_retryable(rc)) {
            exit_code = cli_problem(c, rc, buf_blob(&latest));
        }
        if (exit_code == CLI_OK && strcmp(r->status, "pending") == 0 && c->timeout_given &&
            clock_mono_ms() - began_ms >= c->timeout_ms) {
            exit_code = cli_fail(c, -ERR_TIMEOUT, "run the same command again to continue waiting",
                                 "access request %s is still pending", id_suffix(r));
        }
    }
    buf_fini(&path);
    return exit_code;
}

int access_wait(struct cli *c, struct buf *doc)
{
    struct request_view r;
    read_request(buf_blob(doc), &r);
    if (strcmp(r.status, "pending") == 0) {
        announce_wait(c, &r);
    }
    const int rc = poll_request(c, &r, doc);
    return rc != CLI_OK ? rc : report_decision(c, &r);
}

/* --- before a connection --- */

/* Reads the first page of a list, and starts a reader at its items. Returns their number, which is 0 after an error. */
static uint32_t read_items(struct cli *c, const char *list, const char *resource, struct buf *doc,
                           struct mp_reader *ret)
{
    AUTO_BUF(path, CLI_PATH_MAX);
    buf_add_str(&path, list);
    client_query(&path, "resource", resource);
    const int rc = read_once(c, &path, doc);
    mp_reader_init(ret, mp_find(buf_blob(doc), "items"));
    return rc != 0 ? 0 : mp_get_array(ret, PAGE_MAX);
}

/* A request without an account is for the accounts of one grant, which the cluster has chosen. */
static void note_other_accounts(struct cli *c, const char *resource, struct blob request)
{
    char requested[SSH_LOGINS_MAX_BYTES + 1], others[SSH_LOGINS_MAX_BYTES + 1] = "";
    struct mp_reader items;
    mp_find_str(request, "account", requested, sizeof requested);
    if (requested[0] == '\0') {
        return;
    }
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    for (uint32_t n = read_items(c, "/v1/requestable-access", resource, &doc, &items); n > 0; n--) {
        char accounts[SSH_LOGINS_MAX_BYTES + 1];
        mp_find_str(mp_skip(&items), "accounts", accounts, sizeof accounts);
        for (struct blob rest = blob_str(accounts), account; account_list_next(&rest, &account);) {
            if (!account_list_has(blob_str(requested), account)) {
                (void)account_list_add(others, sizeof others - 1, account);
            }
        }
    }
    if (others[0] != '\0' && !c->json) {
        cli_note(c,
                 "this request is only for %s; to request %s, run `rap access request %s --login "
                 "ACCOUNT`",
                 requested, others, resource);
    }
}

enum eligibility { ELIGIBLE_NOT, ELIGIBLE_RESOURCE, ELIGIBLE_ACCOUNT };

static enum eligibility find_eligibility(struct cli *c, const struct access_need *need)
{
    char verdict[16], of_resource[16];
    struct buf path;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    access_explanation_path(&path, need->resource, need->account[0] == '\0' ? NULL : need->account);
    const int rc = read_once(c, &path, &doc);
    mp_find_str(buf_blob(&doc), "verdict", verdict, sizeof verdict);
    mp_find_str(buf_blob(&doc), "resource_verdict", of_resource, sizeof of_resource);
    buf_fini(&path);
    if (rc != 0) {
        return ELIGIBLE_NOT;
    }
    if (need->account[0] != '\0' && strcmp(verdict, "request") == 0) {
        return ELIGIBLE_ACCOUNT;
    }
    return strcmp(of_resource, "deny") == 0 ? ELIGIBLE_NOT : ELIGIBLE_RESOURCE;
}

/* Copies the user's pending request for the account into ret, or else the latest one. ret stays empty if there is none. */
static void find_own_request(struct cli *c, const char *resource, const char *account,
                             struct buf *ret)
{
    struct mp_reader items;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    for (uint32_t n = read_items(c, REQUESTS_PATH "?relation=requester", resource, &doc, &items);
         n > 0; n--) {
        const struct blob item = mp_skip(&items);
        struct request_view r;
        read_request(item, &r);
        if ((account == NULL || accounts_include(r.account, account)) &&
            (ret->len == 0 || strcmp(r.status, "pending") == 0)) {
            buf_clear(ret);
            buf_add(ret, item.data, item.len);
        }
    }
}

static bool ask_for_reason(struct cli *c, const char *what, char *out, size_t size)
{
    char *prompt = xasprintf("Access to %s requires approval. Reason (empty: no request): ", what);
    const bool given = cli_read_line(c, prompt, out, size);
    free(prompt);
    return given;
}

/* Without --reason: leaves the request to wait for in doc, or leaves doc empty. */
static int find_or_prompt(struct cli *c, const struct access_need *need, const char *account,
                          struct buf *doc)
{
    const bool interactive = access_is_interactive(c);
    char reason[4096], what[RESOURCE_TEXT_MAX + SSH_LOGIN_MAX_BYTES + 2];
    struct request_view latest;
    find_own_request(c, need->resource, account, doc);
    read_request(buf_blob(doc), &latest);
    if (interactive && strcmp(latest.status, "pending") == 0) {
        return CLI_OK;
    }
    buf_clear(doc);
    if (strcmp(latest.status, "denied") == 0) {
        char *text = describe_end(&latest);
        cli_note(c, "%s", text);
        free(text);
    }
    (void)snprintf(what, sizeof what, "%s%s%s", account == NULL ? "" : account,
                   account == NULL ? "" : "@", need->resource);
    if (!interactive) {
        cli_note(c, "%s requires approval; add --reason TEXT before %s to request it", what, what);
        return CLI_OK;
    }
    return ask_for_reason(c, what, reason, sizeof reason)
               ? access_create(c, need->resource, account, reason, doc)
               : CLI_OK;
}

/* Without keyless SSH, a grant names no account, and the request is for the whole resource. */
static int find_or_create(struct cli *c, const struct access_need *need, struct buf *doc)
{
    const char *reason = cli_get(c, "reason");
    const enum eligibility eligibility = find_eligibility(c, need);
    const char *account = eligibility == ELIGIBLE_ACCOUNT ? need->account : NULL;
    if (need->has_lease && account == NULL) {
        return CLI_OK;
    }
    if (reason != NULL) {
        return access_create(c, need->resource, account, reason, doc);
    }
    return eligibility == ELIGIBLE_NOT ? CLI_OK : find_or_prompt(c, need, account, doc);
}

static bool may_wait(const struct cli *c, const struct use *u)
{
    return u->device.key != NULL && (cli_get(c, "reason") != NULL ||
                                     (access_is_interactive(c) && cli_get(c, "stdio") == NULL));
}

int access_obtain(struct cli *c, struct use *u, const struct access_need *need, bool *ret_approved)
{
    *ret_approved = false;
    /* If only the account is missing, sshd's refusal would not explain why, so a script gets a note. */
    if (u->device.key == NULL || (!need->has_lease && !may_wait(c, u))) {
        return CLI_OK;
    }
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    relay_open(c, &u->device);
    int rc = find_or_create(c, need, &doc);
    if (rc == CLI_OK && doc.len > 0) {
        rc = access_wait(c, &doc);
        *ret_approved = rc == CLI_OK;
    }
    relay_close(c, &u->device);
    return rc;
}

int access_look(const struct cli *c, const struct use *u, const struct access_need *need,
                struct buf *raw, struct access_answer *ret, struct errmsg *em)
{
    struct access_request rq = {.verb = ACCESS_OPEN, .look = true};
    uint8_t signature[PKI_SIG_BYTES], ssh_key[PKI_KEY_BYTES];
    struct pki_key *own = need->is_ssh ? ssh_key_shown(&u->device) : NULL;
    if (own != NULL) {
        pki_key_public(own, ssh_key);
    }
    const struct access_ask what = {.cluster_id = u->cluster_id,
                                    .entry_node_id = u->node_id,
                                    .session_id = uuid_new(),
                                    .resource = blob_str(need->resource),
                                    .asked_at_ms = clock_wall_ms(),
                                    .ssh_key = blob_of(ssh_key, own == NULL ? 0 : sizeof ssh_key)};
    pki_key_free(own);
    AUTO_BUF(ask, ACCESS_ASK_MAX);
    access_request_set_ssh_login(&rq, blob_str(need->account));
    device_sign_ask(&u->device, &what, &ask, signature, &rq);
    return ask_node(c->data_dir, &rq, USE_TIMEOUT_MS, raw, ret, em);
}

static int look_for_refusal(const struct cli *c, const struct use *u,
                            const struct access_need *need, struct buf *raw,
                            struct access_answer *ret)
{
    buf_clear(raw);
    return access_look(c, u, need, raw, ret, &ERRMSG_INIT) != 0 ? 0 : err_from_wire(ret->error);
}

int access_obtain_if_needed(struct cli *c, struct use *u, const char *resource)
{
    const struct access_need need = {.resource = resource, .account = ""};
    struct access_answer answer;
    bool approved = false;
    if (!may_wait(c, u) || strlen(resource) > RESOURCE_TEXT_MAX) {
        return CLI_OK;
    }
    AUTO_BUF(raw, RPC_FRAME_MAX);
    int refusal = look_for_refusal(c, u, &need, &raw, &answer);
    if (refusal == -ERR_APPROVAL) {
        const int rc = access_obtain(c, u, &need, &approved);
        if (!approved) {
            return rc;
        }
        refusal = look_for_refusal(c, u, &need, &raw, &answer);
    }
    if (refusal != 0 && access_is_unconfirmed(&answer)) {
        return access_confirm_or_fail(c, u, &need);
    }
    /* A second attempt would double the delay. The connection itself reports every other error. */
    return refusal == -ERR_UNREACHABLE ? use_refused(c, &answer) : CLI_OK;
}
