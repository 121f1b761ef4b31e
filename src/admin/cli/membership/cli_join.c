#include "admin/cli/cli_util.h"

#include "admin/cli/membership/cli_first_start.h"
#include "admin/cli/membership/cli_instance.h"
#include "admin/cli/monitoring/host_firewall.h"
#include "admin/cli/monitoring/doctor_fallback.h"
#include "client/https/carrier.h"
#include "admin/cli/ssh/account_options.h"
#include "admin/cli/ssh/ssh_server.h"
#include "base/clock.h"
#include "package/service.h"
#include "pki/pki.h"
#include "wire/http/fallback_addresses.h"
#include "wire/token.h"

#include <sys/stat.h>
#include <unistd.h>

#define DEFAULT_LISTEN "[::]:7400"
#define UNATTENDED_PAUSE_MS 2000
#define JOIN_STATUS_TIMEOUT_MS 10000

struct join_say {
    struct cli *c;
    char fingerprint[65];
    char join_id[UUID_TEXT_MAX];
    bool told;
    bool dialled;
    bool getting_id_token; /* this is the last event */
    struct cli_fallback_failure fallback;
};

static void on_progress(void *data, int event, const char *fingerprint, const char *join_id,
                        const char *detail)
{
    struct join_say *s = data;
    struct cli *c = s->c;
    if (fingerprint != NULL && fingerprint[0] != '\0') {
        (void)snprintf(s->fingerprint, sizeof s->fingerprint, "%s", fingerprint);
    }
    if (join_id != NULL && join_id[0] != '\0') {
        (void)snprintf(s->join_id, sizeof s->join_id, "%s", join_id);
    }
    s->getting_id_token = event == CLI_JOIN_GETTING_ID_TOKEN;
    switch ((enum cli_join_event)event) {
        case CLI_JOIN_GETTING_ID_TOKEN:
            cli_note(c, "requesting an OIDC token from this host's platform");
            break;
        case CLI_JOIN_CONNECTING:
            s->dialled = true;
            cli_note(c, "connecting%s%s", detail == NULL || detail[0] == '\0' ? "" : " to ",
                     detail == NULL ? "" : detail);
            break;
        case CLI_JOIN_SUBMITTED:
            cli_note(c, "request %s submitted", s->join_id);
            cli_note(c, "fingerprint of this host: %s", s->fingerprint);
            cli_note(c, "to approve this host, an administrator runs:");
            cli_note(c, "  rap node approve %s --fingerprint %.16s", s->join_id, s->fingerprint);
            break;
        case CLI_JOIN_AUTO_APPROVING:
            cli_note(c, "request %s submitted; the token approves it automatically", s->join_id);
            cli_note(c, "fingerprint of this host: %s", s->fingerprint);
            break;
        case CLI_JOIN_PENDING:
            if (!s->told) {
                cli_note(c, "waiting for approval");
            }
            s->told = true;
            break;
        case CLI_JOIN_APPROVED:
            cli_note(c, "approved");
            break;
        case CLI_JOIN_OVER_HTTPS:
            cli_note(c, "%susing the HTTPS fallback at %s",
                     fallback_is_forced(cli_get(c, "https-fallback")) ? ""
                                                                      : "no response over UDP, ",
                     detail);
            break;
        case CLI_JOIN_DEFERRED:
            cli_note(c, "retrying after a refusal: %s", detail);
            break;
        case CLI_JOIN_WAITING:
            cli_note(c, "too many join attempts from this address; retrying in %s", detail);
            break;
    }
    fflush(c->err);
}

static const char *after_failure(int err)
{
    switch ((enum err)(-err)) {
        case ERR_TOKEN_UNKNOWN:
        case ERR_TOKEN_EXPIRED:
        case ERR_TOKEN_REVOKED:
        case ERR_TOKEN_USED:
        case ERR_TOKEN_SCOPE:
            return "ask an administrator to create a new token with `rap token create`";
        case ERR_NAME_TAKEN:
            return "choose another name with --name NAME. To reuse this host's previous name, ask "
                   "an administrator to run `rap node revoke NAME --reason again`, then `rap node "
                   "remove NAME`";
        case ERR_EXISTS:
            return "start the existing node with `rap agent run`; if its membership was revoked, "
                   "repeat this command with --again to join as a new node";
        case ERR_REJECTED:
            return "ask an administrator why the request was rejected; another attempt requires a "
                   "new join request";
        case ERR_TIMEOUT:
            return "run the same command again to keep waiting";
        case ERR_UNREACHABLE:
            return "check that UDP traffic to the addresses in the token is allowed, then run the "
                   "command again";
        default:
            return NULL;
    }
}

static void put_join_result(struct cli *c, const struct join_say *s, const struct join_token *t,
                            const char *state, const struct uuid *node_id)
{
    struct util_body b;
    util_body_begin(&b);
    mp_doc_uuid(&b.w, &b.d, "node_id", node_id);
    mp_doc_uuid(&b.w, &b.d, "cluster_id", &t->cluster_id);
    mp_doc_str(&b.w, &b.d, "state", state);
    mp_doc_str(&b.w, &b.d, "join_id", s->join_id[0] == '\0' ? NULL : s->join_id);
    mp_doc_str(&b.w, &b.d, "fingerprint", s->fingerprint[0] == '\0' ? NULL : s->fingerprint);
    struct blob doc = util_body_end(&b);
    if (c->json || c->wide) {
        out_doc(c, doc);
    }
    util_body_fini(&b);
}

static void show(struct cli *c, const struct join_say *s, const struct join_token *t, bool pending,
                 const struct uuid *node_id, bool runs)
{
    put_join_result(c, s, t, pending ? "pending" : "approved", node_id);
    if (runs && c->instance.name[0] != '\0') {
        cli_tell(c,
                 "This host joined the cluster as instance %s, which starts at boot. Check it with "
                 "`sudo rap status --instance %s`.",
                 c->instance.name, c->instance.name);
        return;
    }
    char *start = service_start_command(c->data_dir);
    cli_tell(
        c,
        pending
            ? "The join request awaits approval. Run the same command again to wait for the result."
        : runs ? "This host joined the cluster, and its node starts at boot. Check it with `sudo "
                 "rap status`."
               : "This host joined the cluster. Start the node with: %s",
        start);
    free(start);
}

int cli_check_https_fallback(struct cli *c)
{
    const char *value = cli_get(c, "https-fallback");
    struct errmsg em = ERRMSG_INIT;
    enum fallback_mode mode;
    char list[FALLBACK_LIST_BYTES];
    return value == NULL || fallback_parse(value, &mode, list, &em) == 0
               ? CLI_OK
               : cli_usage(c, "for example --https-fallback https://rap.example.com",
                           "--https-fallback: %s", em.text);
}

/* --- why it failed --- */

/* The worst that `rap doctor` finds on the ways to the token's authorities. */
struct why {
    struct cli_check cause;
    int weight; /* 0: nothing is wrong */
    bool way;   /* to some authority: then that others are out of reach explains nothing */
};

static void weigh(void *data, const struct cli_check *check)
{
    struct why *w = data;
    bool path = strcmp(check->check, "path") == 0;
    int weight = strcmp(check->check, "clock") == 0 ? 3 : path ? 1 : 2;
    w->way = w->way || (path && check->result == CLI_CHECK_PASS);
    if (check->result == CLI_CHECK_FAIL && weight > w->weight) {
        w->cause = *check;
        w->weight = weight;
    }
}

/* What an authority decided, or this host refuses, needs no more explanation. */
static bool is_of_the_way(const struct join_say *s, int err)
{
    switch ((enum err)(-err)) {
        case ERR_UNREACHABLE:
        case ERR_CLOSED:
        case ERR_MALFORMED:
        case ERR_CRYPTO:
        case ERR_BAD_SIGNATURE:
        case ERR_BAD_CERT:
        case ERR_CERT_EXPIRED:
        case ERR_WRONG_CLUSTER:
        case ERR_WRONG_NODE:
        case ERR_NOT_AUTHORITY:
        case ERR_EXPIRED:
            return true;
        case ERR_TIMEOUT:
            return s->join_id[0] == '\0'; /* else somebody is to decide */
        default:
            return false;
    }
}

/* The weight is 0 if the checks explain nothing. */
static struct why find_why(struct cli *c, const struct join_token *token)
{
    struct why why = {.weight = 0};
    cli_note(c, "no valid response from an authority; checking connectivity");
    (void)fflush(c->err);
    c->ops->doctor(&(struct cli_doctor){
        .data_dir = c->data_dir, .token = token, .ways_only = true, .data = &why, .found = weigh});
    return why.weight == 1 && why.way ? (struct why){.weight = 0} : why;
}

static int failed(struct cli *c, const struct join_say *s, const struct join_token *token, int err,
                  const struct errmsg *em)
{
    if (s->getting_id_token) {
        return cli_fail_here(
            c, err, "fix the source of OIDC tokens (see `rap help environment`), then join again",
            "join", em);
    }
    if (!is_of_the_way(s, err)) {
        return cli_fail_here(c, err, after_failure(err), "join", em);
    }
    const struct why why = find_why(c, token);
    if (why.weight == 0) {
        return cli_fail_here(c, err, after_failure(err), "join", em);
    }
    const bool is_path = why.weight == 1 || strcmp(why.cause.check, "mtu") == 0 ||
                         strcmp(why.cause.check, "handshake") == 0;
    if (!is_path || s->fallback.code == NULL) {
        return cli_fail(c, err, why.cause.next, "join: %s", why.cause.text);
    }
    if (why.weight == 1 && strcmp(s->fallback.code, CARRIER_INTERCEPTED_CODE) == 0) {
        return cli_fail(c, err, doctor_fallback_advice(s->fallback.code, FALLBACK_OF_JOIN),
                        "join: no authority responds to UDP, and %s", s->fallback.why.text);
    }
    char *next = xasprintf("%s. For the HTTPS fallback, %s", why.cause.next,
                           doctor_fallback_advice(s->fallback.code, FALLBACK_OF_JOIN));
    const int rc = cli_fail(c, err, next, "join: %s; the HTTPS fallback also failed: %s",
                            why.cause.text, s->fallback.why.text);
    free(next);
    return rc;
}

/* Returns 0 or the error of the last attempt. */
static int join_until_answered(struct join_say *say, const struct join_token *token,
                               struct cli_join *o, struct errmsg *em)
{
    struct cli *c = say->c;
    bool is_explained = c->timeout_given; /* With a timeout, the final error names the cause. */
    const uint64_t deadline_ms = clock_mono_ms() + c->timeout_ms;
    for (;;) {
        struct uuid node_id;
        bool pending;
        const uint64_t now_ms = clock_mono_ms();
        if (c->timeout_given) {
            o->timeout_ms = deadline_ms > now_ms ? (uint32_t)(deadline_ms - now_ms) : 1;
        }
        const int err = c->ops->join(o, &pending, &node_id, em);
        const bool late = c->timeout_given && clock_mono_ms() >= deadline_ms;
        if (err == -ERR_CONFLICT && !say->dialled && o->token != NULL) {
            /* A secret store may replace the token while the request awaits approval. */
            cli_note(c, "resuming the pending join request, which used another token");
            o->token = NULL;
        } else if (err == -ERR_UNREACHABLE && !late) {
            if (say->fallback.code != NULL) {
                cli_note(c, "the HTTPS fallback failed: %s", say->fallback.why.text);
            }
            const struct why why = is_explained ? (struct why){.weight = 0} : find_why(c, token);
            if (why.weight > 0) {
                cli_note(c, "%s; %s", why.cause.text, why.cause.next);
            }
            is_explained = true;
            cli_note(c, "%s; retrying", em->text);
            clock_pause_ms(UNATTENDED_PAUSE_MS);
        } else {
            return err;
        }
    }
}

int cli_join_unattended(struct cli *c, const struct join_token *token)
{
    struct join_say say = {.c = c};
    struct errmsg em = ERRMSG_INIT;
    char name[TEXT_NAME_MAX + 1];
    struct buf text;
    buf_init(&text, TOKEN_TEXT_MAX);
    token_format(token, &text);
    struct cli_join o = {
        .data_dir = c->data_dir,
        .token = (const char *)text.data,
        .token_len = text.len,
        .listen = cli_get(c, "listen") == NULL ? DEFAULT_LISTEN : cli_get(c, "listen"),
        .advertise = cli_get(c, "advertise"),
        .name = util_node_name(c, name),
        .wait = true,
        .https_fallback = cli_get(c, "https-fallback"),
        .fallback_failure = &say.fallback,
        .progress = on_progress,
        .data = &say,
    };
    const int err = join_until_answered(&say, token, &o, &em);
    buf_wipe(&text);
    const bool was_member = err == -ERR_EXISTS && !say.dialled;
    return err == 0 || was_member ? CLI_OK : failed(c, &say, token, err, &em);
}

/* --- a host that is a member already --- */

enum own_node { OWN_NODE_STOPPED, OWN_NODE_REVOKED, OWN_NODE_RUNNING };

static enum own_node ask_own_node(struct cli *c)
{
    char health[32];
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    const int rc = client_once(c, "GET", "/v1/status?stale=true", blob_of(NULL, 0), NULL,
                               JOIN_STATUS_TIMEOUT_MS, &doc);
    mp_find_str(buf_blob(&doc), "health", health, sizeof health);
    buf_fini(&doc);
    if (rc != 0) {
        return OWN_NODE_STOPPED;
    }
    return strcmp(health, "revoked") == 0 ? OWN_NODE_REVOKED : OWN_NODE_RUNNING;
}

/* With --if-needed, --again replaces only a membership of another cluster, or a revoked one. Otherwise a repeated command
 * would discard the membership that it has just created, and its token may have no use left. */
static bool wants_new_membership(struct cli *c, const struct join_token *token)
{
    struct pki_cert own;
    bool runs = false;
    if (cli_get(c, "again") == NULL) {
        return false;
    }
    if (cli_get(c, "if-needed") == NULL || !cli_read_identity(c->data_dir, &own) ||
        !uuid_equal(&own.cluster_id, &token->cluster_id)) {
        return true;
    }
    if (ask_own_node(c) == OWN_NODE_STOPPED) {
        (void)cli_start_service(c, &runs); /* Only a running node learns of its revocation. */
    }
    return ask_own_node(c) == OWN_NODE_REVOKED;
}

/* Succeeds only if the state that a join leaves is observed: a running node of the token's cluster. */
static int join_as_member(struct cli *c, const struct join_token *token, const struct pki_cert *own,
                          const struct errmsg *refusal)
{
    char own_cluster[UUID_TEXT_MAX], token_cluster[UUID_TEXT_MAX];
    bool runs = false;
    if (!uuid_equal(&own->cluster_id, &token->cluster_id)) {
        uuid_format(&own->cluster_id, own_cluster);
        uuid_format(&token->cluster_id, token_cluster);
        return cli_fail(
            c, -ERR_EXISTS,
            "to join both clusters, run `rap join TOKEN --instance NAME`; to leave the present "
            "cluster, repeat this command with --again",
            "join: this host is already a member of another cluster, %s; the token is for cluster "
            "%s",
            own_cluster, token_cluster);
    }
    cli_pin_host_to_token(c, token, false);
    const int rc = ask_own_node(c) == OWN_NODE_REVOKED ? CLI_OK : cli_start_service(c, &runs);
    if (rc != CLI_OK) {
        return rc;
    }
    switch (ask_own_node(c)) {
        case OWN_NODE_STOPPED:
            return cli_fail_here(c, -ERR_EXISTS, after_failure(-ERR_EXISTS), "join", refusal);
        case OWN_NODE_REVOKED:
            return cli_fail(c, -ERR_EXISTS,
                            "repeat this command with --again to join as a new node",
                            "join: this host's membership of the cluster is revoked");
        case OWN_NODE_RUNNING:
            break;
    }
    put_join_result(c, &(struct join_say){.c = c}, token, "member", &own->node_id);
    cli_tell(c, "This host is already a member of the cluster, so the token was not used.");
    return CLI_OK;
}

/* --- --ssh --- */

/* Runs before the join, so that a host without sshd does not use up the token. */
static int check_ssh_option(struct cli *c)
{
    AUTO_BUF(options, ACCOUNT_OPTIONS_MAX);
    if (cli_get(c, "ssh") == NULL) {
        return account_options_format(c, &options)
                   ? cli_usage(c, NULL, "--accounts, --sudo, --groups and --uids need --ssh")
                   : CLI_OK;
    }
    if (cli_get(c, "no-wait") != NULL) {
        return cli_usage(c, "omit --no-wait, or run `sudo rap ssh-server on` after the approval",
                         "--ssh cannot be combined with --no-wait");
    }
    return sshd_check_options(c);
}

static int apply_ssh_option(struct cli *c)
{
    const int rc = cli_get(c, "ssh") == NULL ? CLI_OK : cli_run_ssh_server_on(c);
    if (rc != CLI_OK) {
        cli_note(c, "this host is a member of the cluster, but keyless SSH was not turned on; fix "
                    "the cause, then run `sudo rap ssh-server on`");
    }
    return rc;
}

/* Root has allowed personal accounts for the membership that --again ends, and not for the next one. An image has an empty anchor,
 * and no membership to end. */
static int end_personal_accounts(struct cli *c, bool stops_service)
{
    char anchor[PATH_MAX];
    struct stat st;
    if (geteuid() != 0 || !sshd_find_anchor(c, anchor) ||
        (stat(anchor, &st) == 0 && st.st_size == 0)) {
        return CLI_OK;
    }
    if (!stops_service && ask_own_node(c) != OWN_NODE_STOPPED) { /* The join would fail too. */
        struct errmsg em = ERRMSG_INIT;
        (void)errmsg_set(&em, 0, "data directory %s is in use by another rap process", c->data_dir);
        return cli_fail_here(c, -ERR_BUSY, NULL, "join", &em);
    }
    return host_accounts_turn_off(c, anchor);
}

int cli_run_join(struct cli *c)
{
    struct join_say say = {.c = c};
    struct errmsg em = ERRMSG_INIT;
    struct uuid node_id = UUID_NIL;
    struct join_token parsed;
    struct buf token;
    const char *roles[CLI_GIVEN_MAX + 1];
    char name[TEXT_NAME_MAX + 1];
    size_t n = 0;
    bool pending = false;
    const bool further = c->instance.name[0] != '\0';
    char listen[CLI_LISTEN_MAX] = DEFAULT_LISTEN;

    int rc = cli_check_https_fallback(c);
    rc = rc != CLI_OK ? rc : cli_read_token(c, &parsed);
    rc = rc != CLI_OK ? rc : check_ssh_option(c);
    rc = rc != CLI_OK ? rc : cli_instance_prepare(c);
    if (rc == CLI_OK && further && cli_get(c, "listen") == NULL) {
        rc = cli_instance_listen(c, listen);
    }
    if (rc != CLI_OK) {
        return rc;
    }
    buf_init(&token, TOKEN_TEXT_MAX);
    token_format(&parsed, &token);
    while (cli_get_nth(c, "role", n) != NULL) {
        roles[n] = cli_get_nth(c, "role", n);
        n++;
    }
    roles[n] = NULL;
    struct cli_join o = {
        .data_dir = c->data_dir,
        .token = (const char *)token.data,
        .token_len = token.len,
        .listen = cli_get(c, "listen") == NULL ? listen : cli_get(c, "listen"),
        .advertise = cli_get(c, "advertise"),
        .name = util_node_name(c, name),
        .roles = n == 0 ? NULL : roles,
        .wait = cli_get(c, "no-wait") == NULL,
        .again = wants_new_membership(c, &parsed),
        .timeout_ms = c->timeout_given ? c->timeout_ms : 0,
        .https_fallback = cli_get(c, "https-fallback"),
        .fallback_failure = &say.fallback,
        .progress = on_progress,
        .data = &say,
    };
    const bool stops_service = (c->own_dir || further) && c->ops->stop_service != NULL;
    if (o.again && (rc = end_personal_accounts(c, stops_service)) != CLI_OK) {
        goto out;
    }
    if (o.again && stops_service) {
        (void)c->ops->stop_service(c->data_dir, NULL); /* one that runs on is named by the join */
    }
    int err = c->ops->join(&o, &pending, &node_id, &em);
    struct pki_cert own;
    if (err == -ERR_EXISTS && !say.dialled && cli_get(c, "if-needed") != NULL &&
        cli_read_identity(c->data_dir, &own)) {
        rc = join_as_member(c, &parsed, &own, &em);
        rc = rc != CLI_OK ? rc : apply_ssh_option(c);
        goto out;
    }
    if (err != 0) {
        rc = failed(c, &say, &parsed, err, &em);
        goto out;
    }
    bool runs = false;
    if (!pending) {
        cli_pin_host_to_token(c, &parsed, true);
    }
    rc = pending ? CLI_OK : cli_start_service(c, &runs);
    show(c, &say, &parsed, pending, &node_id, runs);
    host_firewall_note(c, o.listen, NULL);
    const int rc_ssh = apply_ssh_option(c);
    rc = rc != CLI_OK ? rc : rc_ssh;
out:
    buf_wipe(&token);
    explicit_bzero(&parsed, sizeof parsed);
    return rc;
}
