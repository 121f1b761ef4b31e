#include "agent/access/target_probe.h"

#include "agent/access/login_history.h"
#include "agent/access/probe_connection.h"
#include "agent/access/secret_pin.h"
#include "agent/access/ssh_account.h"
#include "base/clock.h"
#include "package/ssh_anchor_file.h"
#include "base/text.h"
#include "wire/credential.h"
#include "wire/messages/ssh_login.h"
#include "wire/personal_account.h"

#define CONFIG_POLL_MS 50
#define CONFIG_WAIT_MS 2000 /* for the configuration that has a new credential or target */

struct target_probe {
    struct access *a;
    struct buf encoded; /* the memory of `ask` */
    struct probe_ask ask;
    struct target target;
    enum probe_protocol protocol;
    enum credential_kind credential;
    enum probe_depth depth;
    bool periodic, stops_at_fault;
    struct login_rejection rejection; /* zero: none */
    target_probe_cb cb;               /* NULL: called or canceled */
    void *data;
    uv_timer_t timer;
    uint64_t began_ms;
    unsigned references; /* the timer, the lookup of the secret and the connection */

    struct blob accounts, account; /* those that remain, and the current one */
    struct secret_ask *secret_ask;
    struct probe_connection *connection;
    struct ssh_account_lookup *account_lookup;
    struct buf secret, ca;
    struct blob login; /* the part of `secret` with which to log in; empty: no login */
    struct login_key key;
    struct probe_talk talk;
    bool has_target_finding, is_challenged;
    bool defers_secret; /* until the target has shown that a login is possible */
    struct probe_report report;
    char *details[PROBE_FINDINGS_MAX]; /* the memory of the report */
};

/* --- the report --- */

void probe_detail_clean(char *text)
{
    for (char *c = text; *c != '\0'; c++) {
        *c = (char)(*c >= ' ' && *c < 0x7f ? *c : '?');
    }
}

static void add_probe_finding(struct target_probe *p, enum probe_code code, struct blob account,
                              const char *detail)
{
    struct probe_report *r = &p->report;
    for (size_t i = 0; i < r->count; i++) {
        if (r->findings[i].code == code && blob_equal(r->findings[i].account, account)) {
            return;
        }
    }
    if (r->count == PROBE_FINDINGS_MAX) {
        return;
    }
    char *copy = xasprintf("%.*s", PROBE_DETAIL_MAX, detail);
    probe_detail_clean(copy);
    p->details[r->count] = copy;
    r->findings[r->count++] = (struct probe_finding){
        .code = code, .account = account, .detail = blob_str(copy)};
}

static void add_general_finding(struct target_probe *p, enum probe_code code, const char *detail)
{
    add_probe_finding(p, code, blob_str(""), detail);
}

/* --- the end --- */

static void release_target_probe(struct target_probe *p)
{
    if (--p->references > 0) {
        return;
    }
    struct access *a = p->a;
    for (size_t i = 0; i < p->report.count; i++) {
        free(p->details[i]);
    }
    buf_fini(&p->encoded);
    buf_wipe(&p->secret);
    buf_fini(&p->ca);
    free(p);
    access_release(a);
}

static void on_probe_deadline_closed(uv_handle_t *h)
{
    release_target_probe(h->data);
}

void target_probe_cancel(struct target_probe *p)
{
    p->cb = NULL;
    if (p->secret_ask != NULL) {
        secret_cancel(p->secret_ask);
    }
    if (p->connection != NULL) {
        probe_connection_cancel(p->connection);
    }
    ssh_account_cancel(p->account_lookup);
    uv_close((uv_handle_t *)&p->timer, on_probe_deadline_closed);
}

static void finish_target_probe(struct target_probe *p)
{
    const target_probe_cb cb = p->cb;
    const char *directory = p->a->cfg.secrets.dir;
    struct blob name;
    char *path = NULL;
    target_probe_cancel(p);
    if (credential_kind(p->ask.credential, &name) == CREDENTIAL_FILE && directory != NULL) {
        path = xasprintf("%s/%.*s", directory, (int)name.len, (const char *)name.data);
        p->report.secret_path = strlen(path) <= PROBE_PATH_MAX ? path : NULL;
    }
    cb(p->data, &p->report);
    free(path);
}

static void on_probe_deadline(uv_timer_t *timer)
{
    struct target_probe *p = timer->data;
    if (p->account_lookup != NULL) {
        add_probe_finding(p, PROBE_ACCOUNT_UNCHECKED, p->account, "");
    } else if (p->secret_ask != NULL) {
        add_general_finding(p, PROBE_NOT_RUN, "the secret did not arrive in time");
    } else {
        add_general_finding(p, PROBE_NOT_RUN, "the check ran out of time");
    }
    finish_target_probe(p);
}

/* --- Unix accounts --- */

static enum probe_code code_of_account(enum ssh_account_state state)
{
    switch (state) {
        case SSH_ACCOUNT_USABLE:
            return PROBE_ACCOUNT_EXISTS;
        case SSH_ACCOUNT_MISSING:
            return PROBE_ACCOUNT_MISSING;
        case SSH_ACCOUNT_SHELL_MISSING:
            return PROBE_SHELL_MISSING;
        case SSH_ACCOUNT_SHELL_DISABLED:
            return PROBE_SHELL_DISABLED;
        case SSH_ACCOUNT_UNKNOWN:
            break;
    }
    return PROBE_ACCOUNT_UNCHECKED;
}

static void look_up_next_account(struct target_probe *p);

static void on_probed_account(void *data, enum ssh_account_state state)
{
    struct target_probe *p = data;
    p->account_lookup = NULL;
    add_probe_finding(p, code_of_account(state), p->account, "");
    look_up_next_account(p);
}

static void look_up_next_account(struct target_probe *p)
{
    while (account_list_next(&p->accounts, &p->account)) {
        if (personal_term_of(p->account) != PERSONAL_TERM_NONE) {
            continue; /* The authority knows the state of personal accounts from heartbeats. */
        }
        p->account_lookup = ssh_account_lookup(p->a, p->account, p->ask.caller, on_probed_account,
                                               p);
        if (p->account_lookup != NULL) {
            return;
        }
        add_probe_finding(p, PROBE_ACCOUNT_UNCHECKED, p->account, "");
    }
    finish_target_probe(p);
}

static void probe_keyless_ssh(struct target_probe *p, const struct addr *peer)
{
    switch (ssh_keyless_at(p->a, peer)) {
        case SSH_KEYLESS_ON:
            add_general_finding(p, PROBE_KEYLESS_ON, "");
            look_up_next_account(p);
            return;
        case SSH_KEYLESS_OFF:
            add_general_finding(p, PROBE_KEYLESS_OFF,
                                ssh_server_asks(p->a) ? SSH_ANCHOR_MISSING : "");
            break;
        case SSH_KEYLESS_OTHER_SERVER:
            add_general_finding(p, PROBE_OTHER_SSH_SERVER, "");
            break;
    }
    finish_target_probe(p);
}

/* --- connections --- */

static bool probes_database(const struct target_probe *p)
{
    return p->protocol == PROBE_SPEAKS_POSTGRES || p->protocol == PROBE_SPEAKS_MYSQL;
}

static bool logs_in_at_once(const struct target_probe *p)
{
    return probes_database(p) || p->protocol == PROBE_SPEAKS_KUBERNETES;
}

static void ask_probe_secret(struct target_probe *p);
static void connect_probe(struct target_probe *p);

static void probe_next_role(struct target_probe *p)
{
    if (probes_database(p) && p->credential != CREDENTIAL_NONE &&
        account_list_next(&p->accounts, &p->account)) {
        ask_probe_secret(p);
    } else {
        finish_target_probe(p);
    }
}

static void store_login_outcome(struct target_probe *p, enum probe_code code, const char *detail)
{
    struct login_outcome outcome = {.code = code};
    const bool has_worked = probe_meaning(code)->result == PROBE_PASSED;
    text_copy(outcome.detail, sizeof outcome.detail, blob_str(has_worked ? "" : detail));
    if (has_worked && !p->periodic) { /* the health check may use another role */
        login_history_compare(&p->a->login_history, &p->key.resource_id, true, clock_mono_ms());
    }
    login_history_store(&p->a->login_history, &p->key, &outcome, clock_mono_ms());
}

static void remember_login(struct target_probe *p, enum probe_code code, const char *detail)
{
    store_login_outcome(p, code, detail);
    add_probe_finding(p, code, p->account,
                      probe_meaning(code)->result == PROBE_PASSED ? "" : detail);
}

static void judge_probe_talk(struct target_probe *p, const struct addr *peer)
{
    const struct probe_talk *t = &p->talk;
    const bool answers = t->reached == PROBE_TARGET_ANSWERS;
    add_general_finding(p, t->reached, answers ? "" : t->detail.text);
    p->has_target_finding = true;
    if (!answers) {
        /* A service counts unfinished logins too. MySQL blocks a host after failed TLS handshakes. */
        if (t->login_has_begun ||
            (p->credential == CREDENTIAL_EXEC && p->periodic && !p->defers_secret)) {
            store_login_outcome(p, t->reached, t->detail.text);
        }
        finish_target_probe(p);
    } else if (p->protocol == PROBE_SPEAKS_SSH && p->accounts.len > 0) {
        probe_keyless_ssh(p, peer);
    } else if (t->login != 0) {
        remember_login(p, t->login, t->detail.text);
        probe_next_role(p);
    } else if (p->defers_secret && (logs_in_at_once(p) || t->is_challenged)) {
        p->defers_secret = false;
        p->is_challenged = t->is_challenged;
        ask_probe_secret(p);
    } else if (p->login.len > 0 && t->is_challenged) {
        p->is_challenged = true;
        connect_probe(p);
    } else if (p->login.len > 0 || p->defers_secret) {
        add_general_finding(p, PROBE_LOGIN_UNCHECKED,
                            p->protocol == PROBE_SPEAKS_HTTP
                                ? "the application does not ask for a credential at /"
                                : "RAP has no test for this protocol's login");
        finish_target_probe(p);
    } else {
        probe_next_role(p);
    }
}

static void on_probe_talked(void *data, const struct addr *peer)
{
    struct target_probe *p = data;
    p->connection = NULL;
    probe_talk_fini(&p->talk); /* its results stay */
    if (p->cb != NULL) {
        judge_probe_talk(p, peer);
    }
    release_target_probe(p);
}

/* TigerVNC blocks an address after five connections without a login, which would shut out the users. */
static bool avoids_target(const struct target_probe *p)
{
    return p->protocol == PROBE_SPEAKS_VNC && !p->periodic;
}

static bool has_reached_depth(const struct target_probe *p)
{
    for (size_t i = 0; p->stops_at_fault && i < p->report.count; i++) {
        if (probe_meaning(p->report.findings[i].code)->result == PROBE_FAILED) {
            return true;
        }
    }
    return p->depth == PROBE_TO_SECRET;
}

static void connect_probe(struct target_probe *p)
{
    if (avoids_target(p) || has_reached_depth(p)) {
        finish_target_probe(p);
        return;
    }
    const bool logs_in = logs_in_at_once(p) || p->is_challenged;
    probe_talk_init(&p->talk, &p->ask, &p->target, logs_in ? p->login : blob_str(""),
                    p->ca.len > 0);
    p->references++;
    p->connection = probe_connection_start(
        &(struct probe_connection_options){.access = p->a,
                                           .talk = &p->talk,
                                           .ca = buf_blob(&p->ca),
                                           .done = on_probe_talked,
                                           .data = p});
}

/* --- the secret --- */

/* A program may return a new secret each time, so its secret is no part of the key. It may also answer differently for each user. */
static void make_login_key(struct target_probe *p)
{
    const bool by_program = p->credential == CREDENTIAL_EXEC;
    const struct blob parts[] = {p->ask.protocol, p->ask.target, p->ask.credential,
                                 by_program ? blob_str("") : p->login,
                                 by_program ? blob_str("") : buf_blob(&p->ca)};
    uint8_t hashes[ARRAY_SIZE(parts)][PKI_HASH_BYTES];
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        pki_hmac_sha256(blob_of(p->a->node_id.b, sizeof p->a->node_id.b), parts[i], hashes[i]);
    }
    pki_sha256(blob_of(hashes, sizeof hashes), p->key.fingerprint);
    p->key.resource_id = p->ask.resource_id;
    if (by_program || p->protocol == PROBE_SPEAKS_KUBERNETES) {
        text_copy(p->key.login, sizeof p->key.login, p->ask.login);
    }
    struct blob user = p->account;
    if (probes_database(p) && !by_program) {
        user = sign_in_user(&(struct sign_in){.secret = p->login});
    }
    text_copy(p->key.user, sizeof p->key.user, user);
}

/* Returns true if an earlier login stands in for this one. */
static bool recall_login(struct target_probe *p)
{
    make_login_key(p);
    const struct login_outcome *known = login_history_recall(&p->a->login_history, &p->key,
                                                             p->periodic, clock_mono_ms());
    if (known != NULL) {
        add_probe_finding(p, known->code, p->account, known->detail);
        p->login = blob_str("");
    }
    return known != NULL;
}

/* Returns true if a user's rejected login stands in for this one. */
static bool adopt_rejection(struct target_probe *p)
{
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(p->login, hash);
    if (memcmp(hash, p->rejection.secret_hash, sizeof hash) != 0) {
        return false;
    }
    make_login_key(p);
    const struct login_outcome *known = login_history_recall(&p->a->login_history, &p->key,
                                                             p->periodic, clock_mono_ms());
    /* Each stored rejection lengthens the pause, so users' repeated attempts count once. */
    if (known == NULL || known->code != PROBE_LOGIN_REFUSED) {
        store_login_outcome(p, PROBE_LOGIN_REFUSED, p->rejection.detail);
    }
    add_probe_finding(p, PROBE_LOGIN_REFUSED, p->account, p->rejection.detail);
    return true;
}

/* Applies the rules of signing.c, and sets p->login. */
static enum probe_code select_login(struct target_probe *p, bool confirms_role, struct errmsg *em)
{
    struct sign_in s = {.secret = buf_blob(&p->secret)};
    char role[SSH_LOGIN_MAX_BYTES + 1];
    text_copy(role, sizeof role, p->account);
    if (p->protocol == PROBE_SPEAKS_KUBERNETES && p->ca.len == 0) {
        (void)errmsg_set(em, 0,
                         "the cluster's CA certificate is missing: put it into the secrets "
                         "directory, under the secret's name with .ca appended");
        return PROBE_SECRET_UNREADABLE;
    }
    if (protocol_family(p->ask.protocol) == FAMILY_OTHER && p->ca.len > 0) {
        buf_clear(&p->ca);
        (void)errmsg_set(em, 0, "a secret with a .ca file is only for Kubernetes and databases");
        return PROBE_SECRET_UNREADABLE;
    }
    if (probes_database(p) && sign_in_select_role(&s, role, em) != 0) {
        if (sign_in_select_role(&s, "", NULL) != 0) {
            return PROBE_SECRET_UNREADABLE;
        }
        if (!confirms_role) {
            return PROBE_SECRET_LACKS_ROLE;
        }
    }
    p->login = s.secret;
    return PROBE_SECRET_READ;
}

static enum probe_code code_of_secret_error(const struct target_probe *p, int rc)
{
    /* A program may serve only certain users, and a health check has no user. */
    if (rc == -ERR_NOT_FOUND && p->credential == CREDENTIAL_EXEC && p->periodic &&
        p->a->cfg.secrets.program != NULL) {
        return PROBE_LOGIN_UNCHECKED;
    }
    if (rc == -ERR_NOT_FOUND) {
        return PROBE_SECRET_MISSING;
    }
    return PROBE_SECRET_UNREADABLE;
}

static void use_probe_secret(struct target_probe *p, enum probe_code code, const char *detail)
{
    if (code == PROBE_SECRET_READ) {
        add_general_finding(p, code, "");
        if (p->depth != PROBE_TO_LOGIN || adopt_rejection(p)) {
            p->login = blob_str("");
        } else if (p->credential != CREDENTIAL_EXEC) {
            (void)recall_login(p);
        }
    } else if (p->credential == CREDENTIAL_EXEC) {
        remember_login(p, code, detail);
    } else {
        add_probe_finding(p, code, code == PROBE_SECRET_LACKS_ROLE ? p->account : blob_str(""),
                          detail);
    }
    if (p->login.len > 0 || !p->has_target_finding) {
        connect_probe(p);
    } else {
        probe_next_role(p);
    }
}

static void on_probe_secret(void *data, int rc, struct blob secret, const struct errmsg *why)
{
    struct target_probe *p = data;
    struct errmsg em = *why;
    const struct blob ca = secret_ca(p->secret_ask);
    const bool confirms_role = secret_confirms_role(p->secret_ask);
    p->secret_ask = NULL;
    if (p->cb != NULL) {
        buf_add(&p->secret, secret.data, secret.len);
        buf_add(&p->ca, ca.data, ca.len);
        const enum probe_code code = rc != 0 ? code_of_secret_error(p, rc)
                                             : select_login(p, confirms_role, &em);
        use_probe_secret(p, code, em.text);
    }
    release_target_probe(p);
}

static void ask_probe_secret(struct target_probe *p)
{
    char resource_id[UUID_TEXT_MAX];
    buf_wipe(&p->secret);
    buf_clear(&p->ca);
    p->login = blob_str("");
    /* A program may create a credential each time, so it runs only for a login that is due. */
    const bool is_known = p->credential == CREDENTIAL_EXEC && recall_login(p);
    if (is_known && !p->has_target_finding) {
        connect_probe(p);
        return;
    }
    if (is_known) {
        probe_next_role(p);
        return;
    }
    uuid_format(&p->ask.resource_id, resource_id);
    struct secret_question question = {.credential = p->ask.credential,
                                       .resource = p->ask.name,
                                       .organization = p->ask.organization,
                                       .protocol = p->ask.protocol,
                                       .login = p->ask.login,
                                       .resource_id = blob_str(resource_id),
                                       .target = p->ask.target.len == 0 ? blob_str("localhost")
                                                                        : p->ask.target,
                                       .role = p->account,
                                       .with_ca = true};
    const struct access_config *cfg = &p->a->cfg;
    question.elsewhere = secret_is_pinned_elsewhere(cfg->member->db, question.credential,
                                                    question.target);
    p->references++;
    p->secret_ask = secret_ask(cfg->loop, &cfg->secrets, &question, on_probe_secret, p);
}

/* --- the beginning --- */

bool target_probe_find_row(const struct config *c, const struct uuid *resource_id,
                           struct config_probe *ret)
{
    struct config_iter it;
    struct config_probe row;
    if (c == NULL) {
        return false;
    }
    config_iter_init(&it, c->body.probes);
    while (config_next(&it, &config_probe_desc, &row) == 1) {
        if (uuid_equal(&row.resource_id, resource_id)) {
            *ret = row;
            return true;
        }
    }
    return false;
}

/* A single authority must not be able to choose where a secret goes. */
static bool quorum_signed_target(const struct target_probe *p)
{
    const struct probe_ask *ask = &p->ask;
    struct config_probe row;
    return target_probe_find_row(p->a->cfg.config(p->a->cfg.data), &ask->resource_id, &row) &&
           blob_equal(row.name, ask->name) && blob_equal(row.protocol, ask->protocol) &&
           blob_equal(row.target, ask->target) && blob_equal(row.credential, ask->credential) &&
           blob_equal(row.organization, ask->organization) &&
           blob_equal(row.tls_verify, ask->tls_verify);
}

static int parse_probe_target(struct target_probe *p, struct errmsg *em)
{
    const struct probe_ask *ask = &p->ask;
    const struct config_lease as_lease = {.resource_name = ask->name,
                                          .protocol = ask->protocol,
                                          .target = ask->target.len == 0 ? blob_str("")
                                                                         : ask->target,
                                          .local_allowed = ask->local_allowed,
                                          .serves_restricted = ask->restricted,
                                          .allowed_targets = ask->allowed_targets};
    return target_parse(&as_lease, &p->target, em);
}

static void begin_target_probe(uv_timer_t *timer)
{
    struct target_probe *p = timer->data;
    struct errmsg em = ERRMSG_INIT;
    const uint64_t spent_ms = clock_mono_ms() - p->began_ms;
    const uint64_t left_ms = p->ask.timeout_ms > spent_ms ? p->ask.timeout_ms - spent_ms : 0;
    if (p->credential != CREDENTIAL_NONE && !quorum_signed_target(p)) {
        if (spent_ms < CONFIG_WAIT_MS && left_ms > 0) {
            CHECK(uv_timer_start(timer, begin_target_probe, CONFIG_POLL_MS, 0) == 0);
            return;
        }
        add_general_finding(p, PROBE_LOGIN_UNCHECKED,
                            "the node's configuration does not list this credential yet");
        p->credential = CREDENTIAL_NONE;
    }
    CHECK(uv_timer_start(timer, on_probe_deadline, left_ms, 0) == 0);
    if (p->depth != PROBE_TO_SECRET && parse_probe_target(p, &em) != 0) {
        add_general_finding(p, PROBE_TARGET_REFUSED, em.text);
        finish_target_probe(p);
        return;
    }
    if (avoids_target(p)) {
        add_general_finding(p, PROBE_NOT_RUN,
                            "a VNC server may block a client that does not log in");
    }
    if (probes_database(p) && p->credential != CREDENTIAL_NONE) {
        (void)account_list_next(&p->accounts, &p->account);
    }
    const bool runs_program = p->credential == CREDENTIAL_EXEC && p->a->cfg.secrets.program != NULL;
    if (p->credential == CREDENTIAL_NONE || (runs_program && p->depth != PROBE_TO_LOGIN)) {
        p->credential = CREDENTIAL_NONE;
        connect_probe(p);
    } else if (p->credential == CREDENTIAL_EXEC && p->periodic && p->depth == PROBE_TO_LOGIN) {
        p->defers_secret = !p->stops_at_fault || !recall_login(p);
        connect_probe(p);
    } else {
        ask_probe_secret(p);
    }
}

struct target_probe *target_probe_start(struct access *a, const struct probe_ask *ask,
                                        const struct probe_options *options, target_probe_cb cb,
                                        void *data)
{
    struct blob name;
    struct target_probe *p = xcalloc(1, sizeof *p);
    buf_init(&p->encoded, PROBE_ASK_MAX_BYTES);
    msg_encode(&probe_ask_desc, ask, &p->encoded);
    CHECK(msg_decode(&probe_ask_desc, MSG_LENIENT, buf_blob(&p->encoded), &p->ask) == 0);
    p->a = a;
    p->protocol = probe_protocol_of(ask->protocol);
    p->credential = credential_fits(ask->protocol) ? credential_kind(ask->credential, &name)
                                                   : CREDENTIAL_NONE;
    p->depth = options->depth;
    p->periodic = options->periodic;
    p->stops_at_fault = options->stops_at_fault;
    if (options->rejection != NULL) {
        p->rejection = *options->rejection;
    }
    p->cb = cb;
    p->data = data;
    p->began_ms = clock_mono_ms();
    p->references = 1;
    p->accounts = p->ask.accounts;
    p->account = p->login = blob_str("");
    buf_init(&p->secret, SECRET_MAX_BYTES);
    buf_init(&p->ca, SECRET_CA_MAX_BYTES);
    access_hold(a);
    CHECK(uv_timer_init(a->cfg.loop, &p->timer) == 0);
    p->timer.data = p;
    CHECK(uv_timer_start(&p->timer, begin_target_probe, 0, 0) == 0);
    return p;
}
