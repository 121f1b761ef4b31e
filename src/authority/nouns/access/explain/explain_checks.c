/* The steps of a connection, as the serving node has tried them: what the node may be asked, and what the caller learns of its answer. */
#include "authority/nouns/access/explain/explain_impl.h"

#include "authority/nouns/access/grants/summary.h"
#include "authority/nouns/access/resource_credential.h"
#include "authority/nouns/access/self_service.h"
#include "base/text.h"

/* --- the question --- */

static bool probe_option_is(const struct explanation *e, const char *value)
{
    char text[8];
    mp_find_str(e->query->args, "probe", text, sizeof text);
    return strcmp(text, value) == 0;
}

/* A probe discloses no more than a connection would. A cluster administrator could grant the access. */
static const char *reason_against_probe(const struct explanation *e)
{
    if (e->result.decision.verdict != ACCESS_ALLOW &&
        !(e->administers_cluster && probe_option_is(e, "true"))) {
        return "The connection is checked once the access is allowed.";
    }
    if (e->result.facts.resource.kind == RESOURCE_SUBNET) {
        return "A subnet has no single target to check.";
    }
    if (e->question.now_ms != e->query->now_ms) {
        return "The connection is checked only for the current time.";
    }
    /* The console's pages search for refused connections every few seconds. */
    const bool is_search = mp_find(e->query->args, "refused").len > 0;
    return e->query->probe == NULL || is_search || probe_option_is(e, "false")
               ? "The serving node was not asked to check the connection."
               : NULL;
}

/* Returns false if some accounts have no room. */
static bool choose_probed_accounts(const struct explanation *e,
                                   char ret[PROBE_ACCOUNTS_MAX_BYTES + 1])
{
    struct access_accounts all;
    size_t count = 0;
    access_sum_accounts(&e->result.decision, &all);
    ret[0] = '\0';
    for (struct blob rest = blob_str(e->account[0] != '\0' ? e->account : all.allowed), account;
         account_list_next(&rest, &account);) {
        if (++count > PROBE_ACCOUNTS_MAX) {
            return false;
        }
        (void)account_list_add(ret, PROBE_ACCOUNTS_MAX_BYTES, account);
    }
    return true;
}

static int encode_probe_ask(const struct explanation *e, struct connection_checks *c,
                            struct buf *out)
{
    char accounts[PROBE_ACCOUNTS_MAX_BYTES + 1], login[sizeof e->subject + sizeof "node:"];
    (void)snprintf(login, sizeof login, "%s%s", e->kind == SUBJECT_NODE ? "node:" : "", e->subject);
    if (!choose_probed_accounts(e, accounts)) {
        c->omission = "Not all accounts were checked. Name an account to check it.";
    }
    struct db_stmt *st = fsm_select(
        e->db,
        "SELECT name, protocol, target_ref, local_allowed, organization_id, tls_verify,"
        " iif(" SQL_CREDENTIAL_IGNORED ", NULL, credential_ref) AS credential,"
        " " SELF_SERVICE_TARGETS " AS allowed_targets FROM organization_resources r WHERE id = ?",
        e->resource_id);
    const int rc = db_step(st);
    struct probe_ask ask = {.accounts = blob_str(accounts),
                            .login = blob_str(login),
                            .caller = blob_str(e->caller.login),
                            .timeout_ms = e->query->probe->timeout_ms};
    if (rc == 1 && uuid_parse(e->resource_id, &ask.resource_id) == 0) {
        ask.name = blob_str(db_col_text(st, "name"));
        ask.protocol = blob_str(db_col_text(st, "protocol"));
        ask.target = blob_str(db_col_text(st, "target_ref"));
        ask.local_allowed = db_col_int(st, "local_allowed") != 0;
        ask.restricted = !db_col_is_null(st, "allowed_targets");
        ask.allowed_targets = blob_str(db_col_text(st, "allowed_targets"));
        ask.organization = blob_str(db_col_text(st, "organization_id"));
        ask.credential = blob_str(db_col_text(st, "credential"));
        ask.tls_verify = blob_str(db_col_text(st, "tls_verify"));
        msg_encode(&probe_ask_desc, &ask, out);
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    return out->err;
}

/* --- the node's answer --- */

static const char *describe_probe_error(int rc)
{
    if (rc == -ERR_NO_SERVICE) {
        return "The serving node must be upgraded to check the connection.";
    }
    if (rc == -ERR_BUSY) {
        return "You have asked for too many checks. Try again in a few seconds.";
    }
    return "The serving node did not answer, and may be offline.";
}

static bool is_printable(struct blob text)
{
    return text_is_clean((const char *)text.data, text.len);
}

static int read_probe_answer(struct blob body, struct connection_checks *c)
{
    struct probe_answer answer;
    struct mp_reader r;
    if (msg_decode(&probe_answer_desc, MSG_LENIENT, body, &answer) != 0 ||
        answer.findings.count == 0 || !is_printable(answer.secret_path)) {
        return -ERR_MALFORMED;
    }
    mp_reader_init(&r, answer.findings.raw);
    for (uint32_t i = 0; i < answer.findings.count; i++) {
        struct probe_finding *f = &c->findings[i];
        if (msg_decode(&probe_finding_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), f) != 0 ||
            !is_printable(f->detail) || (f->account.len > 0 && !role_name_is_valid(f->account))) {
            return -ERR_MALFORMED;
        }
    }
    c->count = answer.findings.count;
    text_copy(c->secret_path, sizeof c->secret_path, answer.secret_path);
    return 0;
}

int explain_run_checks(const struct explanation *e, struct connection_checks *c)
{
    struct explain_probe *probe = e->query->probe;
    const char *against = reason_against_probe(e);
    struct uuid node_id;
    if (against != NULL || uuid_parse(c->node_id, &node_id) != 0) {
        c->omission = against != NULL ? against
                                      : "The connection is checked once the problems are fixed.";
        return 0;
    }
    if (!probe->has_ended) {
        probe->node_id = node_id;
        return encode_probe_ask(e, c, &probe->ask);
    }
    AUTO_BUF(ask, PROBE_ASK_MAX_BYTES);
    int rc = encode_probe_ask(e, c, &ask);
    if (rc != 0) {
        return rc;
    }
    if (!blob_equal(buf_blob(&ask), buf_blob(&probe->ask)) ||
        !uuid_equal(&node_id, &probe->node_id)) {
        c->omission = "The resource or the grants changed during the check. Try again.";
    } else if ((rc = probe->rc) != 0 || (rc = read_probe_answer(probe->answer, c)) != 0) {
        c->omission = describe_probe_error(rc);
    } else if (c->has_other_nodes && c->omission == NULL) {
        c->omission = "The other serving nodes of the pool were not checked.";
    }
    return 0;
}

/* A grant without --login may be meant for the user's own keys, which work without keyless SSH and with any account. */
static bool account_is_implied(const struct explanation *e)
{
    const struct access_decision *d = &e->result.decision;
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (grant_applies(p) && p->grant->ssh_logins[0] != '\0') {
            return false;
        }
    }
    return e->account[0] == '\0';
}

enum probe_result explain_sum_checks(const struct explanation *e, const struct connection_checks *c)
{
    enum probe_result worst = c->omission == NULL ? PROBE_PASSED : PROBE_NOT_CHECKED;
    bool an_account_may_work = c->personal_account_works;
    for (const struct probe_finding *f = c->findings; f < c->findings + c->count; f++) {
        an_account_may_work = an_account_may_work ||
                              (f->account.len > 0 &&
                               probe_meaning(f->code)->result != PROBE_FAILED);
    }
    for (const struct probe_finding *f = c->findings; f < c->findings + c->count; f++) {
        const struct probe_meaning *m = probe_meaning(f->code);
        const bool is_keyless = m->step == STEP_KEYLESS_SSH || m->step == STEP_ACCOUNT;
        const bool has_alternative = (f->account.len > 0 && an_account_may_work) ||
                                     (is_keyless && account_is_implied(e));
        const enum probe_result result = m->result == PROBE_FAILED && has_alternative
                                             ? PROBE_WARNING
                                             : m->result;
        worst = result > worst ? result : worst;
    }
    return worst;
}

/* --- the document --- */

void explain_describe_check(const struct explanation *e, const struct connection_checks *c,
                            const struct probe_finding *f, struct buf *out)
{
    probe_describe(probe_meaning(f->code), f->account, out);
    const bool fix_says_it = f->code == PROBE_SECRET_MISSING && c->secret_path[0] != '\0';
    if (e->sees_cluster && f->detail.len > 0 && !fix_says_it) {
        buf_addf(out, " Node %s reports: %.*s.", c->node, (int)f->detail.len,
                 (const char *)f->detail.data);
    }
}

static void add_node_command(const struct connection_checks *c, const struct probe_finding *f,
                             struct buf *out)
{
    char account[SSH_LOGIN_MAX_BYTES + 1];
    text_copy(account, sizeof account, f->account);
    if (f->code == PROBE_KEYLESS_OFF) {
        buf_add_str(out, "sudo rap ssh-server on");
    } else if (f->code == PROBE_ACCOUNT_MISSING) {
        buf_add_str(out, "sudo useradd -m");
        explain_add_word(out, account);
    } else if (f->code == PROBE_SHELL_MISSING || f->code == PROBE_SHELL_DISABLED) {
        buf_add_str(out, "sudo usermod -s /bin/sh");
        explain_add_word(out, account);
    } else if (f->code == PROBE_SECRET_MISSING && c->secret_path[0] != '\0') {
        buf_add_str(out, "sudo install -D -o rap -m 600 FILE");
        explain_add_word(out, c->secret_path);
    }
}

static void add_check_fix(const struct explanation *e, const struct connection_checks *c,
                          const struct probe_finding *f, struct buf *out)
{
    const enum resource_kind kind = e->result.facts.resource.kind;
    const struct probe_meaning *m = probe_meaning(f->code);
    const bool knows_path = e->sees_cluster && c->secret_path[0] != '\0';
    if (f->code == PROBE_SECRET_MISSING && knows_path) {
        buf_addf(out, "On %s, write %s to a file, and install that FILE as %s.", c->node,
                 kind == RESOURCE_DATABASE     ? "a line USER:PASSWORD"
                 : kind == RESOURCE_KUBERNETES ? "the service account's token"
                                               : "the secret",
                 c->secret_path);
    } else if (m->fix != NULL) {
        buf_add_str(out, m->fix);
        if (m->step >= STEP_SECRET && knows_path) {
            buf_addf(out, " The secret is the file %s on %s.", c->secret_path, c->node);
        }
    }
}

static void put_one_check(const struct explanation *e, const struct connection_checks *c,
                          const struct probe_finding *f, const char *detail, struct mp_writer *w)
{
    static const char *const steps[] = {[STEP_TARGET] = "target",
                                        [STEP_KEYLESS_SSH] = "keyless_ssh",
                                        [STEP_ACCOUNT] = "account",
                                        [STEP_SECRET] = "secret",
                                        [STEP_LOGIN] = "login"};
    static const char *const results[] = {[PROBE_PASSED] = "passed",
                                          [PROBE_NOT_CHECKED] = "not_checked",
                                          [PROBE_WARNING] = "warning",
                                          [PROBE_FAILED] = "failed"};
    const struct probe_meaning *m = probe_meaning(f->code);
    char account[SSH_LOGIN_MAX_BYTES + 1];
    struct mp_doc d;
    AUTO_BUF(fix, EXPLAIN_COMMAND_MAX);
    AUTO_BUF(command, EXPLAIN_COMMAND_MAX);
    text_copy(account, sizeof account, f->account);
    add_check_fix(e, c, f, &fix);
    if (e->sees_cluster) {
        add_node_command(c, f, &command);
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "step", steps[m->step]);
    mp_doc_str(w, &d, "result", results[m->result]);
    mp_doc_str(w, &d, "reason", m->reason);
    access_put_text(w, &d, "account", account);
    mp_doc_str(w, &d, "detail", detail);
    access_put_text(w, &d, "fix", buf_cstr(&fix));
    access_put_text(w, &d, "node", e->sees_cluster ? c->node : "");
    access_put_text(w, &d, "node_command", buf_cstr(&command));
    access_put_text(w, &d, "credential_file",
                    e->sees_cluster && m->step >= STEP_SECRET ? c->secret_path : "");
    mp_doc_end(w, &d);
}

void explain_put_checks(const struct explanation *e, const struct connection_checks *c,
                        struct mp_writer *w)
{
    mp_put_array(w, (uint32_t)c->count + (c->omission != NULL));
    for (enum probe_step step = STEP_TARGET; step <= STEP_LOGIN; step++) {
        for (const struct probe_finding *f = c->findings; f < c->findings + c->count; f++) {
            if (probe_meaning(f->code)->step == step) {
                AUTO_BUF(detail, EXPLAIN_COMMAND_MAX);
                explain_describe_check(e, c, f, &detail);
                put_one_check(e, c, f, buf_cstr(&detail), w);
            }
        }
    }
    if (c->omission != NULL) {
        put_one_check(e, c, &(struct probe_finding){.code = PROBE_NOT_RUN}, c->omission, w);
    }
}
