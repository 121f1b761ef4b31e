/* A CI job logs in. Its new device signs a request that has the platform's token, and every authority verifies both. */
#include "authority/nouns/identity/oidc/robot_rule.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/oidc/claim_rule.h"
#include "authority/nouns/identity/user.h"
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "base/clock.h"

struct job {
    struct platform_proof proof;
    struct claim_rule rule;
    struct user_row user;
    int64_t life_ms;
};

/* Also shortens job->life_ms to what the rule allows. */
static int find_rule(struct fsm_ctx *x, struct blob id, struct job *job)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT r.id, r.idp_id, r.claims, r.unbound, r.user_id, u.login, u.status,"
               " min(?3, r.max_login_ms, r.expires_at - ?2) AS life_ms FROM admin_login_codes r"
               " JOIN admin_users u ON u.id = r.user_id"
               " WHERE r.id = ?1 AND r.idp_id IS NOT NULL AND r.expires_at > ?2");
    db_bind_opt(st, id);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, job->life_ms);
    const int rc = db_step(st);
    if (rc == 1) {
        claim_rule_read(st, &job->rule);
        text_copy(job->user.id, sizeof job->user.id, blob_str(db_col_text(st, "user_id")));
        text_copy(job->user.login, sizeof job->user.login, blob_str(db_col_text(st, "login")));
        job->user.disabled = strcmp(db_col_text(st, "status"), "disabled") == 0;
        job->life_ms = db_col_int(st, "life_ms");
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(job_rule_unknown),
                          "the rule in RAP_KEY is unknown, deleted or expired, or its service "
                          "account was disabled; ask an administrator to run `rap user show NAME`");
    }
    return rc < 0 ? rc : 0;
}

static bool read_lifetime(struct blob body, int64_t *ret_ms)
{
    char text[32];
    struct blob member;
    if (!said_plain_or_none(body, "for", &member) || member.len >= sizeof text) {
        return false;
    }
    text_copy(text, sizeof text, member);
    *ret_ms = ROBOT_LIFE_MS;
    return member.len == 0 || (clock_parse_duration(text, ret_ms) == 0 && *ret_ms > 0);
}

/* job->proof has the device's key. */
static int read_job(struct fsm_ctx *x, struct blob body, struct job *job)
{
    struct blob rule_id;
    if (!said_plain(body, "rule", &rule_id) || !said_plain(body, "token", &job->proof.token) ||
        !read_lifetime(body, &job->life_ms)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(job_login_invalid),
                          "a job's login needs a rule and a token without escape sequences, and a "
                          "positive lifetime");
    }
    return find_rule(x, rule_id, job);
}

/* This comes after the token's check, so that only the job learns the account's name. */
static int check_enabled(struct fsm_ctx *x, const struct user_row *u)
{
    if (!u->disabled) {
        return 0;
    }
    return fsm_user_refuse_disabled(x, u->id, u->login);
}

int job_login_check(struct fsm *f, int64_t now_ms, const struct person_call *c,
                    char ret_rule_id[UUID_TEXT_MAX], struct errmsg *em)
{
    struct fsm_ctx x = {
        .f = f, .db = f->db, .v = &f->vars, .now_ms = now_ms, .cluster_id = f->vars.cluster_id};
    struct job job = {.proof.public_key = c->device_key};
    int rc = read_job(&x, c->body, &job);
    memcpy(ret_rule_id, job.rule.id, UUID_TEXT_MAX);
    rc = rc != 0 ? rc : fsm_claim_rule_check(&x, &job.rule, &job.proof);
    rc = rc != 0 ? rc : check_enabled(&x, &job.user);
    if (rc != 0 && x.refusal.reason != NULL) {
        (void)errmsg_set(em, rc, "%s", x.refusal.text);
        errmsg_set_reason(em, x.refusal.reason);
    }
    return rc;
}

/* A long label loses its beginning, because its end has the repository's own name and the run. */
static void name_device(const char *label, char ret[NAME_MAX_BYTES + 1])
{
    const size_t len = strlen(label);
    const char *rest = len > NAME_MAX_BYTES ? label + len - (NAME_MAX_BYTES - 2) : label;
    while ((*rest & 0xc0) == 0x80) {
        rest++;
    }
    (void)snprintf(ret, NAME_MAX_BYTES + 1, "%s%.*s", rest == label ? "" : "..",
                   rest == label ? NAME_MAX_BYTES : NAME_MAX_BYTES - 2, rest);
}

static int record_use(struct fsm_ctx *x, const char *rule_id, const char *label)
{
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE admin_login_codes SET last_job = ?2, last_used_at = ?3 WHERE id = ?1",
        rule_id);
    db_bind_text(st, label);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

/* Sets x->person, so that the audit event names the job and its address. */
static int add_device(struct fsm_ctx *x, const struct person_proof *p, const struct job *job,
                      const char *label)
{
    struct fsm_person who = {.id = ""};
    char key[HEX32];
    memcpy(who.id, job->user.id, sizeof who.id);
    memcpy(who.login, job->user.login, sizeof who.login);
    text_copy(who.address, sizeof who.address, p->address);
    name_device(label, who.device);
    int rc = fsm_device_new(x, who.id, who.login, fsm_hex(p->device_key, key));
    if (rc == 0) {
        rc = fsm_device_signed_in(x, who.id, p, blob_str(who.device), x->now_ms + job->life_ms,
                                  who.device_id);
    }
    if (rc != 0) {
        return rc;
    }
    x->person = who;
    struct db_stmt *st = fsm_select(x->db, "UPDATE admin_devices SET rule_id = ? WHERE id = ?",
                                    job->rule.id);
    db_bind_text(st, who.device_id);
    return db_run(st);
}

static int admit_job(struct fsm_ctx *x, const struct person_proof *p, const struct job *job)
{
    struct platform_identity identity;
    struct fsm_json details;
    fsm_json_begin(&details);
    int rc = fsm_claim_rule_admit(x, &job->rule, &job->proof, &details, &identity);
    rc = rc != 0 ? rc : check_enabled(x, &job->user);
    rc = rc != 0 ? rc : add_device(x, p, job, identity.label);
    rc = rc != 0 ? rc : record_use(x, job->rule.id, identity.label);
    if (rc == 0) {
        const struct fsm_audit a = {.event = "device_signed_in",
                                    .subject_type = "device",
                                    .subject_id = x->person.device_id};
        fsm_json_text(&details, "login", x->person.login);
        fsm_json_text(&details, "name", x->person.device);
        fsm_json_int(&details, "expires_at", x->now_ms + job->life_ms);
        rc = fsm_audit_add(x, &a, fsm_json_end(&details));
    }
    fsm_json_fini(&details);
    return rc != 0 ? rc : fsm_device_put(x, x->person.device_id);
}

COMMAND_OF_NOBODY(job_login, .about_people = true);

int fsm_job_login(struct fsm_ctx *x, const struct job_login *b)
{
    struct person_proof p;
    uint8_t hash[PKI_HASH_BYTES];
    if (!person_proof_decode(b->said, x->v->level, &p) || p.body_hash.len > 0 ||
        !blob_equal(p.http, blob_str("POST")) ||
        !said_route(p.target, METHOD(login, job)->path, NULL)) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY_VARIANT(signed_request_mismatch, 3),
                          "the device's signature is for a different request");
    }
    struct job job = {.proof.public_key = p.device_key};
    int rc = fsm_proof_check(x, &p, hash);
    rc = rc != 0 ? rc : read_job(x, p.body, &job);
    return rc != 0 ? rc : admit_job(x, &p, &job);
}
