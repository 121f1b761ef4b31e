/* The login of a CI job, as the authority that receives it checks it before it proposes the command.
 *
 * The address and the rule's id are public. A refused request therefore uses no budget and holds no state that a real job needs:
 * while a new signing key is unconfirmed, the job repeats its request instead of waiting here. */
#include "authority/api/call_impl.h"
#include "authority/api/calls.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/identity/oidc/robot_rule.h"
#include "wire/said.h"

/* For each rule. A login is a device in the state and an event in the audit log. */
static const struct budget_rate job_logins = {.burst = 256, .per_minute = 60};

static void audit_refusal(struct authority *a, const struct person_call *c, const char *rule_id,
                          int rc, const char *detail)
{
    struct refusal r = {.what = REFUSAL_COMMAND, .rc = rc, .actor_kind = ACTOR_ADMIN};
    (void)snprintf(r.actor_id, sizeof r.actor_id, "rule:%s", rule_id);
    text_copy(r.subject, sizeof r.subject, blob_str(cmd_kind_name(CMD_JOB_LOGIN)));
    text_copy(r.source, sizeof r.source, c->address);
    text_copy(r.detail, sizeof r.detail, blob_str(detail));
    refused_note(a, &r);
}

static int check_job(struct authority *a, const struct person_call *c, struct errmsg *em)
{
    char rule_id[UUID_TEXT_MAX];
    struct blob token;
    const int rc = job_login_check(a->fsm, authority_now_ms(a), c, rule_id, em);
    if (rc == 0) {
        return authority_has_budget(a, CMD_JOB_LOGIN, blob_str(rule_id), &job_logins)
                   ? 0
                   : errmsg_set(em, -ERR_RATE_LIMITED,
                                "too many jobs have logged in by this rule; try again in a minute");
    }
    if (rule_id[0] == '\0') {
        return rc;
    }
    audit_refusal(a, c, rule_id, rc, em->text);
    const bool may_be_new_key = (rc == -ERR_BUSY || rc == -ERR_BAD_SIGNATURE) &&
                                said_plain(c->body, "token", &token) &&
                                authority_idp_key_is_new(a, token);
    return may_be_new_key ? -ERR_BUSY : rc;
}

static void propose_job_login(struct authority *a, const struct authority_call *call,
                              const struct person_call *c)
{
    char self[UUID_TEXT_MAX];
    AUTO_BUF(proof, PERSON_PROOF_MAX);
    AUTO_BUF(args, PERSON_PROOF_MAX);
    person_put_proof(c, 0, &proof);
    msg_encode(&job_login_desc, &(struct job_login){.said = buf_blob(&proof)}, &args);
    uuid_format(&a->cfg.node_id, self);
    call_internal(a, "job.login", buf_blob(&args), &c->request_id, ACTOR_NODE, self, call->cb,
                  call->data);
}

int authority_job_login(struct authority *a, const struct authority_call *call, struct errmsg *em)
{
    struct person_call c;
    uint8_t hash[PKI_HASH_BYTES];
    if (!state_is_known(a)) {
        return state_check_known(a, em);
    }
    int rc = msg_decode(&person_call_desc, MSG_LENIENT, call->person, &c);
    rc = rc != 0 ? rc : person_check(&a->cfg.cluster_id, authority_now_ms(a), &c, hash, em);
    rc = rc != 0 ? rc : check_job(a, &c, em);
    if (rc == 0) {
        c.touch = blob_of(NULL, 0);
        propose_job_login(a, call, &c);
    }
    return rc;
}
