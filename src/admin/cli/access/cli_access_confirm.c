#include "admin/cli/access/cli_access_confirm.h"

#include "admin/cli/access/cli_contexts.h"
#include "admin/cli/identity/cli_login_approval.h"
#include "admin/cli/local_http.h"
#include "admin/cli/relay.h"
#include "admin/cli/remote.h"
#include "base/clock.h"
#include "client/login/computer.h"
#include "client/login/resource_list.h"
#include "client/tunnel/refusal.h"
#include "pki/approval_code.h"
#include "wire/messages/ssh_login.h"
#include "wire/nouns/access.h"

#define CONFIRMATIONS_PATH "/v1/access-confirmations"
#define POLL_INTERVAL_MS 1000
#define POLL_TIMEOUT_MS 5000

struct confirmation {
    struct cli *c;
    struct use *use;
    struct blob person; /* the whoami document */
    char device[UUID_TEXT_MAX], node[UUID_TEXT_MAX];
    char grants[ACCESS_CONFIRM_GRANTS_MAX * UUID_TEXT_MAX]; /* their IDs, separated by commas */
    bool has_too_many;
    char until[CLOCK_TEXT_MAX]; /* the earliest end of their windows, once they are confirmed */
};

/* --- the grants --- */

static bool matches_resource(const char *pattern, struct blob row, const struct listed_resource *r)
{
    char id[UUID_TEXT_MAX], qualified[RESOURCE_TEXT_MAX + 1];
    mp_find_str(row, "id", id, sizeof id);
    (void)snprintf(qualified, sizeof qualified, "%s/%s", r->organization, r->name);
    text_lower_copy(qualified, blob_str(qualified));
    return strcmp(pattern, id) == 0 ||
           text_matches_pattern(blob_str(pattern),
                                blob_str(strchr(pattern, '/') != NULL ? qualified : r->name));
}

/* Adds the row's grants that need a confirmation and have the account, or all of them for "". Returns whether there are any. */
static bool add_grants(struct confirmation *x, struct blob row, const char *account)
{
    struct mp_reader items;
    bool found = false;
    mp_reader_init(&items, mp_find(row, "confirmations"));
    for (uint32_t n = mp_get_array(&items, PAGE_MAX); n > 0; n--) {
        char id[UUID_TEXT_MAX], accounts[LISTED_ACCOUNTS_MAX_BYTES + 1];
        const struct blob item = mp_skip(&items);
        mp_find_str(item, "grant_id", id, sizeof id);
        mp_find_str(item, "accounts", accounts, sizeof accounts);
        if (account[0] == '\0' || accounts_include(accounts, account)) {
            found = true;
            x->has_too_many |= !account_list_add(x->grants, sizeof x->grants - 1, blob_str(id));
        }
    }
    return found;
}

/* The user may log in to an account that no grant lists, with a key or password of their own. Any grant opens that connection. A
 * wildcard assumes such a login only on hosts without keyless SSH. */
static bool may_be_own_login(const struct access_need *need, const struct listed_resource *r,
                             bool is_allowed)
{
    return !(is_allowed && accounts_include(r->accounts, need->account)) &&
           (strpbrk(need->resource, "*?") == NULL ||
            (strcmp(r->protocol, "ssh") == 0 && strcmp(r->keyless_ssh, "on") != 0));
}

/* No confirmation would open the resource, for example because the login is a service account's. */
static int fail_with_explanation(struct confirmation *x, const char *resource)
{
    char detail[512], reason[32];
    struct buf path;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    access_explanation_path(&path, resource, NULL);
    client_query(&path, "node", x->node);
    const int rc = client_get(x->c, &path, &doc);
    buf_fini(&path);
    if (rc != CLI_OK) {
        return rc;
    }
    mp_find_str(buf_blob(&doc), "detail", detail, sizeof detail);
    mp_find_str(buf_blob(&doc), "reason", reason, sizeof reason);
    const char
        *next = strcmp(reason, "device_unapproved") == 0
                    ? "ask an administrator to approve this computer with `rap device approve`"
                    : NULL;
    return cli_fail(x->c, -ERR_NO_GRANT, next, "%s", detail);
}

/* need->resource is a pattern. */
static int select_grants(struct confirmation *x, const struct access_need *need)
{
    char verdict[16], closed[UUID_TEXT_MAX] = "";
    bool has_match = false, is_usable = false;
    struct mp_reader rows;
    mp_reader_init(&rows, mp_find(x->person, "resources"));
    for (uint32_t n = mp_get_array(&rows, UINT32_MAX); n > 0 && rows.err == 0; n--) {
        const struct blob row = mp_skip(&rows);
        struct listed_resource r;
        listed_resource_read(row, &r);
        if (!matches_resource(need->resource, row, &r)) {
            continue;
        }
        mp_find_str(row, "verdict", verdict, sizeof verdict);
        const bool is_allowed = strcmp(verdict, "allow") == 0;
        const bool has_grants = add_grants(x, row, need->account) ||
                                (may_be_own_login(need, &r, is_allowed) && add_grants(x, row, ""));
        if (!is_allowed && mp_find(row, "confirmations").len == 0) {
            mp_find_str(row, "id", closed, sizeof closed);
        }
        has_match = true;
        is_usable = is_usable || is_allowed || has_grants;
    }
    if (x->has_too_many) {
        return cli_usage(x->c, "name fewer resources, and confirm the others afterwards",
                         "one confirmation covers at most %d grants", ACCESS_CONFIRM_GRANTS_MAX);
    }
    if (is_usable) {
        return CLI_OK;
    }
    if (closed[0] != '\0') {
        return fail_with_explanation(x, closed);
    }
    return cli_fail(x->c, -ERR_NOT_FOUND, "run `rap ls` to list your resources",
                    "none of your resources matches %s%s%s", has_match ? need->account : "",
                    has_match ? "@" : "", need->resource);
}

/* --- in a browser --- */

/* Returns the earliest end of the grants' windows, or 0 if one of them is closed. */
static int64_t read_windows(const struct confirmation *x, struct blob doc)
{
    char open[sizeof x->grants] = "";
    int64_t earliest_ms = INT64_MAX;
    struct mp_reader items;
    mp_reader_init(&items, mp_find(doc, "windows"));
    for (uint32_t n = mp_get_array(&items, UINT32_MAX); n > 0 && items.err == 0; n--) {
        char device[UUID_TEXT_MAX], node[UUID_TEXT_MAX], grant[UUID_TEXT_MAX],
            until[CLOCK_TEXT_MAX];
        const struct blob item = mp_skip(&items);
        int64_t until_ms;
        mp_find_str(item, "device_id", device, sizeof device);
        mp_find_str(item, "entry_node_id", node, sizeof node);
        mp_find_str(item, "grant_id", grant, sizeof grant);
        mp_find_str(item, "ends_at", until, sizeof until);
        if (strcmp(device, x->device) == 0 && strcmp(node, x->node) == 0 &&
            accounts_include(x->grants, grant) && clock_parse(until, &until_ms) == 0) {
            (void)account_list_add(open, sizeof open - 1, blob_str(grant)); /* It is a subset. */
            earliest_ms = until_ms < earliest_ms ? until_ms : earliest_ms;
        }
    }
    return strlen(open) == strlen(x->grants) ? earliest_ms : 0;
}

/* A passkey works only at the host name where it was registered. A login at a host's node has no address of its own. */
static void find_console(const struct confirmation *x, struct blob doc, const char *site,
                         char ret[HOSTPORT_MAX + 1])
{
    char known[HOSTPORT_MAX + 1];
    mp_find_str(doc, "console_address", known, sizeof known);
    if (!x->c->remote->relayed) {
        text_copy(known, sizeof known, blob_str(x->c->remote->via));
    }
    const char *port = strrchr(known, ':');
    (void)snprintf(ret, HOSTPORT_MAX + 1, "%s%s", site,
                   site[0] == '\0' || port == NULL ? known : port);
}

static void show_link(const struct confirmation *x, const char *subject, const char *address)
{
    char tag_text[2 * PKI_HASH_BYTES + 1];
    uint8_t tag[PKI_HASH_BYTES];
    struct approval_code code;
    approval_code_generate(&x->use->cluster_id, &code);
    approval_code_confirmation(&code, x->device, x->node, x->grants, tag);
    hex_encode(tag, sizeof tag, tag_text);
    char *page = xasprintf("confirm?device=%s&node=%s&grants=%s&tag=%s", x->device, x->node,
                           x->grants, tag_text);
    char *url = approval_page_url(address, page);
    fprintf(x->c->err,
            "%s requires a confirmation. Open this URL in a browser on any device:\n\n  %s\n\n"
            "Enter this code there:  %s\n",
            subject, url, code.text);
    fflush(x->c->err);
    local_http_open(x->c, url);
    pki_wipe(&code, sizeof code);
    free(url);
    free(page);
}

/* Nothing is pending at the cluster, so Ctrl-C needs no handler. */
static int confirm_in_browser(struct confirmation *x, const char *subject, const char *site)
{
    char address[HOSTPORT_MAX + 1];
    struct buf doc;
    int exit_code = util_fetch(x->c, CONFIRMATIONS_PATH, NULL, &doc);
    const int64_t previous_ms = read_windows(x, buf_blob(&doc));
    find_console(x, buf_blob(&doc), site, address);
    buf_fini(&doc);
    if (exit_code != CLI_OK) {
        return exit_code;
    }
    if (address[0] == '\0') {
        return cli_fail(x->c, -ERR_UNSUPPORTED, "confirm with a password",
                        "this cluster has no web console");
    }
    show_link(x, subject, address);
    AUTO_BUF(latest, CLIENT_DOC_MAX);
    int rc = 0;
    for (const uint64_t end_ms = approval_deadline_ms(x->c);
         clock_mono_ms() < end_ms && (rc == 0 || approval_poll_may_repeat(rc));) {
        clock_pause_ms(POLL_INTERVAL_MS);
        rc = client_once(x->c, "GET", CONFIRMATIONS_PATH, blob_of(NULL, 0), NULL, POLL_TIMEOUT_MS,
                         &latest);
        const int64_t until_ms = read_windows(x, buf_blob(&latest));
        if (until_ms > previous_ms) {
            clock_format(until_ms, x->until);
            return CLI_OK;
        }
    }
    if (rc != 0) {
        return cli_problem(x->c, rc, buf_blob(&latest));
    }
    return cli_fail(x->c, -ERR_TIMEOUT, "run the command again for a new code",
                    "the access was not confirmed in time");
}

/* --- in the terminal --- */

static void put_grants(const struct confirmation *x, struct util_body *body)
{
    uint32_t count = 0;
    mp_doc_key(&body->w, &body->d, "grants");
    const size_t at = mp_list_begin(&body->w);
    for (struct blob rest = blob_str(x->grants), id; account_list_next(&rest, &id); count++) {
        mp_put_strn(&body->w, (const char *)id.data, id.len);
    }
    mp_list_end(&body->w, at, count);
}

/* The request itself prompts for the factor, as for any step-up authentication. */
static int send_confirmation(struct confirmation *x)
{
    struct util_body body;
    AUTO_BUF(path, CLI_PATH_MAX);
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    buf_add_str(&path, CONFIRMATIONS_PATH);
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "entry_node_id", x->node);
    put_grants(x, &body);
    const int rc = client_send(x->c, "POST", &path, util_body_end(&body), &doc);
    util_body_fini(&body);
    mp_find_str(buf_blob(&doc), "until", x->until, sizeof x->until);
    return rc;
}

struct factors {
    bool has_totp, has_sso, has_passkey;
    char site[HOSTPORT_MAX + 1]; /* of a passkey, or "" */
};

static void read_factors(const struct remote *r, struct blob doc, struct factors *ret)
{
    struct mp_reader items;
    mp_reader_init(&items, mp_find(doc, "items"));
    *ret = (struct factors){.site = ""};
    for (uint32_t n = mp_get_array(&items, PAGE_MAX); n > 0; n--) {
        char kind[16];
        const struct blob item = mp_skip(&items);
        mp_find_str(item, "kind", kind, sizeof kind);
        ret->has_totp |= mp_find_bool(item, "has_totp");
        ret->has_sso |= strcmp(kind, "provider") == 0;
        if (strcmp(kind, "passkey") == 0 &&
            (!ret->has_passkey || strncmp(r->via, ret->site, strlen(ret->site)) != 0)) {
            ret->has_passkey = true;
            mp_find_str(item, "site", ret->site, sizeof ret->site);
        }
    }
}

static int confirm_grants(struct confirmation *x, const char *subject)
{
    struct cli *c = x->c;
    struct factors f;
    struct buf doc;
    const int rc = util_fetch(c, "/v1/factors", NULL, &doc);
    read_factors(c->remote, buf_blob(&doc), &f);
    buf_fini(&doc);
    if (rc != CLI_OK) {
        return rc;
    }
    /* Step-up authentication with SSO opens a browser by itself, but does not work through a host's node. */
    const bool uses_sso = f.has_sso && !c->remote->relayed;
    const bool uses_page = !uses_sso && (f.has_passkey || f.has_sso) && !f.has_totp &&
                           cli_get(c, "password-file") == NULL;
    if (cli_get(c, "browser") != NULL || (uses_page && access_is_interactive(c))) {
        return confirm_in_browser(x, subject, f.site);
    }
    if ((uses_page || uses_sso) && !access_is_interactive(c)) {
        return cli_fail(
            c, -ERR_TOUCH_NEEDED,
            "run the command in a terminal, or add --browser to wait for a confirmation there",
            "your factor works only in a browser");
    }
    if (c->cmd->run != cli_run_access_confirm) {
        cli_note(c, "%s requires a confirmation", subject);
    }
    return send_confirmation(x);
}

/* --- the commands --- */

/* Signs API requests with the login that connects. A context uses HTTPS, which SSO needs. */
static int open_api(struct cli *c, struct use *u)
{
    struct errmsg em = ERRMSG_INIT;
    struct context context;
    int rc;
    if (!computer_is(c->data_dir)) {
        relay_open(c, &u->device);
        return CLI_OK;
    }
    if ((rc = context_find(use_context_name(c), &context, &em)) != 0 ||
        (rc = remote_attach(c, &context, &em)) != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    return CLI_OK;
}

/* Leaves x->grants empty if nothing needs a confirmation. `subject` names the needs for the user. */
static int confirm_needs(struct confirmation *x, const struct access_need *needs, size_t count,
                         const char *subject)
{
    struct cli *c = x->c;
    AUTO_BUF(raw, RPC_FRAME_MAX);
    int rc;
    remote_close(c);
    if ((rc = use_whoami(c, x->use, &raw, &x->person)) != CLI_OK ||
        (rc = open_api(c, x->use)) != CLI_OK) {
        return rc;
    }
    mp_find_str(x->person, "login", c->remote->at.login, sizeof c->remote->at.login);
    mp_find_str(x->person, "device_id", x->device, sizeof x->device);
    uuid_format(&x->use->node_id, x->node);
    for (size_t i = 0; i < count && rc == CLI_OK; i++) {
        rc = select_grants(x, &needs[i]);
    }
    if (rc == CLI_OK && x->grants[0] != '\0') {
        rc = confirm_grants(x, subject);
    }
    if (c->remote->relayed) {
        relay_close(c, &x->use->device);
    }
    remote_close(c);
    return rc;
}

static void report(const struct confirmation *x, FILE *out)
{
    char until[64];
    access_format_time(x->until, until, sizeof until);
    if (x->grants[0] == '\0') {
        fputs("No confirmation is needed.\n", out);
    } else {
        fprintf(out, "Confirmed. New connections can start until %s.\n", until);
    }
}

static void report_json(const struct confirmation *x)
{
    struct util_body body;
    util_body_begin(&body);
    mp_doc_bool(&body.w, &body.d, "confirmed", x->grants[0] != '\0');
    mp_doc_str(&body.w, &body.d, "until", x->until[0] == '\0' ? NULL : x->until);
    put_grants(x, &body);
    out_doc(x->c, util_body_end(&body));
    util_body_fini(&body);
}

struct target {
    char account[SSH_LOGIN_MAX_BYTES + 1];
    struct qualified_name name;
};

static int parse_targets(struct cli *c, struct target *targets, struct access_need *needs)
{
    for (size_t i = 0; i <= c->more_count; i++) {
        const char *typed = i == 0 ? c->operands[0] : c->more[i - 1];
        const char *at = strrchr(typed, '@'); /* An account can contain @ too. */
        const size_t account_len = at == NULL ? 0 : (size_t)(at - typed);
        text_copy(targets[i].account, sizeof targets[i].account, blob_of(typed, account_len));
        needs[i] = (struct access_need){
            .resource = use_resource(c, at == NULL ? typed : at + 1, &targets[i].name),
            .account = targets[i].account};
        if (at == typed || account_len > SSH_LOGIN_MAX_BYTES || needs[i].resource[0] == '\0') {
            return cli_usage(c, NULL, "invalid argument \"%s\": expected [ACCOUNT@]RESOURCE",
                             typed);
        }
        if (strcmp(targets[i].name.context, targets[0].name.context) != 0) {
            return cli_usage(c, "run the command once for each context",
                             "the resources must be named with the same context");
        }
    }
    return CLI_OK;
}

int cli_run_access_confirm(struct cli *c)
{
    struct use u = {.timeout_ms = 0};
    struct confirmation x = {.c = c, .use = &u};
    if (cli_get(c, "browser") != NULL &&
        (cli_get(c, "password-file") != NULL || cli_get(c, "totp") != NULL)) {
        return cli_usage(c, NULL, "--browser cannot be combined with --password-file or --totp");
    }
    struct target *targets = xcalloc(1 + c->more_count, sizeof *targets);
    struct access_need *needs = xcalloc(1 + c->more_count, sizeof *needs);
    int rc;
    if ((rc = parse_targets(c, targets, needs)) == CLI_OK && (rc = use_hello(c, &u)) == CLI_OK) {
        rc = confirm_needs(&x, needs, 1 + c->more_count,
                           c->more_count == 0 ? c->operands[0] : "This access");
    }
    if (rc == CLI_OK && c->json) {
        report_json(&x);
    } else if (rc == CLI_OK) {
        report(&x, c->out);
    }
    use_fini(&u);
    free(needs);
    free(targets);
    return rc;
}

bool access_is_unconfirmed(const struct access_answer *answer)
{
    char detail[384];
    text_copy(detail, sizeof detail, answer->detail);
    return answer->error != 0 && refusal_is_unconfirmed(detail);
}

/* The message stays on one line, because Ansible and service logs may show only one. */
int access_fail_unconfirmed(struct cli *c, const char *detail)
{
    c->reason = ACCESS_REASON_UNCONFIRMED;
    const int rc = cli_fail_in_one_line(c, -ERR_NO_GRANT, NULL, detail);
    c->reason = NULL;
    return rc;
}

int access_confirm_or_fail(struct cli *c, struct use *u, const struct access_need *need)
{
    struct confirmation x = {.c = c, .use = u};
    char subject[SSH_LOGIN_MAX_BYTES + 1 + RESOURCE_TEXT_MAX + 1], detail[3 * sizeof subject];
    (void)snprintf(subject, sizeof subject, "%s%s%s", need->account,
                   need->account[0] == '\0' ? "" : "@", need->resource);
    if (u->device.key == NULL || c->json || !access_is_interactive(c)) {
        (void)snprintf(detail, sizeof detail, ACCESS_UNCONFIRMED_FORMAT, subject, subject);
        refusal_complete_command(c->data_dir, blob_str(""), detail, sizeof detail);
        return access_fail_unconfirmed(c, detail);
    }
    const int rc = confirm_needs(&x, need, 1, subject);
    if (rc == CLI_OK) {
        report(&x, c->err);
        /* An idle client node may have stopped during the prompt. The connection reports a failure to start it. */
        (void)computer_wake(c->data_dir, NULL);
    }
    return rc;
}
