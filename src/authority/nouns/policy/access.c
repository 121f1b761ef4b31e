#include "authority/nouns/policy/access.h"

#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/summary.h"
#include "wire/personal_account.h"

#define FAILED_TESTS_MAX 200

/* --- the state --- */

static int compare_ids(const void *a, const void *b)
{
    const struct policy_object *x = *(const struct policy_object *const *)a;
    const struct policy_object *y = *(const struct policy_object *const *)b;
    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->id, y->id);
}

int access_state_init(struct access_state *s, struct fsm_ctx *x)
{
    *s = (struct access_state){.x = x};
    int rc = policy_export(x->db, &s->objects);
    if (rc == 0) { /* The grants of approved access requests are outside the policy. */
        rc = db_run(
            db_prepare(x->db, "DELETE FROM access_grants WHERE parent_grant_id IS NOT NULL"));
    }
    s->by_id = (const struct policy_object **)xcalloc(s->objects.count + 1, sizeof *s->by_id);
    for (size_t i = 0; i < s->objects.count; i++) {
        s->by_id[i] = &s->objects.items[i];
    }
    qsort((void *)s->by_id, s->objects.count, sizeof *s->by_id, compare_ids);
    return rc;
}

void access_state_fini(struct access_state *s)
{
    policy_objects_fini(&s->objects);
    free((void *)s->by_id);
    s->by_id = NULL;
}

const struct policy_object *access_state_find(const struct access_state *s, enum policy_kind kind,
                                              const char *id)
{
    struct policy_object wanted = {.kind = kind};
    const struct policy_object *key = &wanted;
    text_copy(wanted.id, sizeof wanted.id, blob_str(id));
    const struct policy_object *const *found = (const struct policy_object *const *)bsearch(
        (const void *)&key, (const void *)s->by_id, s->objects.count, sizeof *s->by_id,
        compare_ids);
    return found == NULL || id[0] == '\0' ? NULL : *found;
}

/* A user is asked about on a confirmed and approved device without limits. Returns -ERR_NOT_FOUND if the subject does not exist. The caller calls
 * access_result_fini in every case. */
static int evaluate_subject(const struct access_state *s, enum policy_kind kind,
                            const char *subject, const char *resource_id, struct access_question q,
                            struct access_result *ret)
{
    const struct policy_object *who = policy_objects_find(&s->objects, kind, subject);
    *ret = (struct access_result){.capacity = 0};
    if (who == NULL || who->deleted) {
        return -ERR_NOT_FOUND;
    }
    const struct access_pair pair = {.kind = kind == POLICY_NODE   ? SUBJECT_NODE
                                             : kind == POLICY_TEAM ? SUBJECT_TEAM
                                                                   : SUBJECT_USER,
                                     .subject_id = who->id,
                                     .resource_id = resource_id};
    q.assume_presence = true;
    int rc = kind == POLICY_NODE ? access_device_load(s->x->db, "", who->id, &q.device) : 0;
    rc = rc != 0 ? rc : access_evaluate(s->x->db, &pair, &q, ret);
    return rc;
}

/* --- descriptions --- */

/* Appends the accounts as a set. Users with the same terms share a line of the plan, so their own accounts get one name. */
static void put_accounts(const char *accounts, const char *own_account, struct buf *out)
{
    for (struct blob rest = blob_str(accounts), account; account_list_next(&rest, &account);) {
        const struct blob shown = blob_equal(account, blob_str(own_account))
                                      ? blob_str(ACCOUNT_OF_MEMBER)
                                      : account;
        buf_addf(out, "%.*s\n", (int)shown.len, (const char *)shown.data);
    }
}

static void describe_grant(const struct policy_object *grant, const struct access_case *facts,
                           const struct grant_part *part, struct buf *out)
{
    static const char *const not_terms[] = {"user",    "team",       "node",     "group",
                                            "network", "labels",     "resource", "login",
                                            "db-role", "kube-group", "approval", "protocol"};
    const size_t login_key = (size_t)policy_key_find(POLICY_GRANT,
                                                     grant_account_option(facts->resource.kind));
    struct policy_object terms = *grant; /* borrows the values */
    for (size_t i = 0; i < ARRAY_SIZE(not_terms); i++) {
        terms.values[policy_key_find(POLICY_GRANT, not_terms[i])] = NULL;
    }
    AUTO_BUF(text, CMD_BODY_MAX);
    if (facts->resource.kind == RESOURCE_SSH) {
        put_accounts(part->accounts, facts->subject.own_account, &text);
        if (strcmp(buf_cstr(&text), ACCOUNT_OF_MEMBER "\n") != 0) {
            policy_value_set(&terms, login_key, text.len == 0 ? "none" : buf_cstr(&text));
        }
        buf_clear(&text);
    } else if (part->accounts[0] != '\0') {
        put_accounts(part->accounts, "", &text);
        policy_value_set(&terms, login_key, buf_cstr(&text));
        buf_clear(&text);
    }
    policy_object_format(&terms, &text);
    buf_add_str(out, part->state == GRANT_REQUESTABLE ? "request" : "allow");
    if (text.len > 0) {
        buf_addf(out, " (%s)", buf_cstr(&text));
    }
    free(terms.values[login_key]);
}

int access_describe(const struct access_state *s, enum policy_kind subject_kind,
                    const char *subject, const char *resource_id, struct buf *out)
{
    const struct access_question q = {.now_ms = s->x->now_ms, .ignore_hours = true};
    const size_t start = out->len;
    struct access_result r;
    const int rc = evaluate_subject(s, subject_kind, subject, resource_id, q, &r);
    for (size_t i = 0; i < r.decision.count; i++) {
        const struct grant_part *part = &r.decision.parts[i];
        const struct policy_object *grant = access_state_find(s, POLICY_GRANT, part->grant->id);
        if (grant != NULL && grant_can_matter(&r.decision, part)) {
            const bool adds = grant_applies(part) || part->state == GRANT_REQUESTABLE ||
                              part->state == GRANT_SUPPLEMENT;
            buf_add_str(out, out->len == start ? "" : adds ? " and " : ", else ");
            describe_grant(grant, &r.facts, part, out);
        }
    }
    access_result_fini(&r);
    return rc == -ERR_NOT_FOUND ? 0 : rc;
}

/* --- tests --- */

struct verdict {
    const char *actual; /* allow, request, deny or invalid */
    struct errmsg detail;
    bool passed;
};

static void explain_verdict(const struct access_state *s, const struct access_decision *d,
                            struct verdict *ret)
{
    ret->actual = access_verdict_name(d->verdict);
    if (d->reason == ACCESS_USER_DISABLED) {
        (void)errmsg_set(&ret->detail, 0, "because the user is disabled");
    } else if (d->decisive != NULL) {
        const char *id = d->decisive->grant->id;
        const struct policy_object *grant = access_state_find(s, POLICY_GRANT, id);
        const char *name = grant != NULL && grant->name[0] != '\0' ? grant->name : id;
        if (d->verdict == ACCESS_DENY) {
            (void)errmsg_set(&ret->detail, 0, "because grant %s has the state %s", name,
                             grant_state_name(d->decisive->state));
        } else {
            (void)errmsg_set(&ret->detail, 0, "by grant %s", name);
        }
    }
}

/* Grants add up, so a term binds an account only if every grant that opens the account has it. */
static bool every_grant_has(const struct access_state *s, const struct access_decision *d,
                            const char *account, const char *term, struct verdict *ret)
{
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        const struct policy_object *grant = access_state_find(s, POLICY_GRANT, p->grant->id);
        if (grant != NULL && p->state < GRANT_OUTSIDE_HOURS && grant_is_for_account(p, account) &&
            policy_value(grant, term)[0] == '\0') {
            (void)errmsg_set(&ret->detail, 0, "without the key %s in grant %s", term,
                             grant->name[0] != '\0' ? grant->name : grant->id);
            return false;
        }
    }
    return true;
}

static bool can_be_granted(const struct access_case *c, const char *account)
{
    const struct blob name = blob_str(account);
    if (account[0] == '+') {
        return c->resource.kind == RESOURCE_SSH && personal_group_is_valid(blob_str(account + 1));
    }
    if (strchr(".@", account[0]) != NULL) {
        return false;
    }
    if (c->resource.kind == RESOURCE_SSH) {
        return ssh_login_is_valid(name) || strcmp(account, c->subject.own_account) == 0;
    }
    return role_name_is_valid(name) &&
           (c->resource.kind == RESOURCE_KUBERNETES || strchr(account, ':') == NULL);
}

/* `deny` would always pass for an account that no grant can open. */
static int check_tested_account(const struct access_case *c, const char *resource,
                                const char *account, struct errmsg *em)
{
    if (account[0] == '\0') {
        return 0;
    }
    if (c->resource.kind != RESOURCE_SSH && !resource_has_roles(c->resource.kind)) {
        return errmsg_set(em, -ERR_INVALID,
                          "%s is not an SSH resource, nor a database or Kubernetes cluster with a "
                          "credential, so it has no accounts",
                          resource);
    }
    if (c->resource.kind == RESOURCE_SSH && c->resource.self_service) {
        return errmsg_set(
            em, -ERR_INVALID,
            "%s is a self-service resource, whose accounts no grant controls; omit the account",
            resource);
    }
    if (!can_be_granted(c, account)) {
        return errmsg_set(em, -ERR_INVALID,
                          "\"%s\" is not a valid account name for %s; to test access with any "
                          "account, omit it, as in `deny: [%s]`",
                          account, resource, resource);
    }
    return 0;
}

static int run_test(const struct access_state *s, const struct policy_test *t, struct verdict *ret)
{
    char subject[POLICY_NAME_MAX_BYTES + 1], name[POLICY_NAME_MAX_BYTES + 1];
    char account[SSH_LOGINS_MAX_BYTES + 1];
    enum policy_kind kind;
    struct access_result r;
    CHECK(policy_kind_parse(t->subject_kind, &kind));
    text_copy(subject, sizeof subject, t->subject);
    text_copy(name, sizeof name, t->resource);
    text_copy(account, sizeof account, t->login);
    const struct policy_object *resource = policy_objects_find(&s->objects, POLICY_RESOURCE, name);
    *ret = (struct verdict){.actual = "invalid"};
    if (resource == NULL || resource->deleted) {
        return errmsg_set(&ret->detail, 0, "there is no resource %s", name);
    }
    const struct access_question q = {.now_ms = t->at_ms != 0 ? t->at_ms : s->x->now_ms,
                                      .ignore_hours = t->at_ms == 0,
                                      .account = account};
    int rc = evaluate_subject(s, kind, subject, resource->id, q, &r);
    if (rc == -ERR_NOT_FOUND) {
        rc = errmsg_set(&ret->detail, 0, "there is no %s %s", policy_schema_of(kind)->noun,
                        subject);
    } else if (rc == 0 && check_tested_account(&r.facts, name, account, &ret->detail) == 0) {
        const char *term = policy_test_term(t);
        explain_verdict(s, &r.decision, ret);
        ret->passed = term == NULL ? blob_equal(t->expected, blob_str(ret->actual))
                                   : r.decision.verdict != ACCESS_DENY &&
                                         every_grant_has(s, &r.decision, account, term, ret);
    }
    access_result_fini(&r);
    return rc;
}

int access_run_tests(const struct access_state *s, const struct policy_decoded_plan *plan,
                     struct mp_writer *w, uint32_t *ret_failed)
{
    const size_t at = mp_list_begin(w);
    int rc = 0;
    *ret_failed = 0;
    for (uint32_t i = 0; rc == 0 && i < plan->head.tests.count && *ret_failed < FAILED_TESTS_MAX;
         i++) {
        struct verdict verdict;
        struct mp_doc d;
        rc = run_test(s, &plan->tests[i], &verdict);
        if (rc == 0 && !verdict.passed) {
            mp_doc_begin(w, &d);
            mp_doc_int(w, &d, "test", i);
            mp_doc_str(w, &d, "actual", verdict.actual);
            mp_doc_str(w, &d, "detail", verdict.detail.text);
            mp_doc_end(w, &d);
            ++*ret_failed;
        }
    }
    mp_list_end(w, at, *ret_failed);
    return rc;
}
