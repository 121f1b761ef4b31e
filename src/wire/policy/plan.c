#include "wire/policy/plan.h"

#include "base/text.h"

MSG_DEFINE(policy_plan, POLICY_PLAN_FIELDS)
MSG_DEFINE(policy_change, POLICY_CHANGE_FIELDS)
MSG_DEFINE(policy_request, POLICY_REQUEST_FIELDS)
MSG_DEFINE(policy_test, POLICY_TEST_FIELDS)
MSG_DEFINE(policy_attachment, POLICY_ATTACHMENT_FIELDS)

/* Replicas decide by this list, so after a release a new entry needs a schema level. */
static const struct {
    const struct method *method;
    enum policy_kind kind;
} plan_methods[] = {
    {METHOD(user, create), POLICY_USER},
    {METHOD(user, role_add), POLICY_USER},
    {METHOD(user, role_remove), POLICY_USER},
    {METHOD(team, create), POLICY_TEAM},
    {METHOD(team, set), POLICY_TEAM},
    {METHOD(team, add), POLICY_TEAM},
    {METHOD(team, remove), POLICY_TEAM},
    {METHOD(team, delete), POLICY_TEAM},
    {METHOD(role, assign), POLICY_NODE},
    {METHOD(role, unassign), POLICY_NODE},
    {METHOD(pool, create), POLICY_POOL},
    {METHOD(pool, set), POLICY_POOL},
    {METHOD(pool, add), POLICY_POOL},
    {METHOD(pool, remove), POLICY_POOL},
    {METHOD(pool, delete), POLICY_POOL},
    {METHOD(vpn, create), POLICY_NETWORK},
    {METHOD(vpn, set), POLICY_NETWORK},
    {METHOD(vpn, route), POLICY_NETWORK},
    {METHOD(vpn, unroute), POLICY_NETWORK},
    {METHOD(vpn, delete), POLICY_NETWORK},
    {METHOD(resource, create), POLICY_RESOURCE},
    {METHOD(resource, set), POLICY_RESOURCE},
    {METHOD(resource, describe), POLICY_RESOURCE},
    {METHOD(resource, check), POLICY_RESOURCE},
    {METHOD(resource, label), POLICY_RESOURCE},
    {METHOD(resource, delete), POLICY_RESOURCE},
    {METHOD(grant, create), POLICY_GRANT},
    {METHOD(grant, set), POLICY_GRANT},
    {METHOD(grant, delete), POLICY_GRANT},
};

const struct method *policy_method_find(struct blob name, enum policy_kind *ret_kind)
{
    for (size_t i = 0; i < ARRAY_SIZE(plan_methods); i++) {
        if (blob_equal(name, blob_str(plan_methods[i].method->name))) {
            *ret_kind = plan_methods[i].kind;
            return plan_methods[i].method;
        }
    }
    return NULL;
}

bool policy_digest_is_unfinished(const uint8_t digest[POLICY_DIGEST_BYTES])
{
    static const uint8_t zeros[POLICY_DIGEST_BYTES];
    return memcmp(digest, zeros, sizeof zeros) == 0;
}

static int decode_list(const struct msg_desc *d, struct mp_list list, void *items)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
    for (uint32_t i = 0; i < list.count; i++) {
        const struct blob item = mp_get_bin(&r, POLICY_PLAN_MAX_BYTES);
        const int rc = r.err != 0 ? r.err
                                  : msg_decode(d, MSG_STRICT, item, (char *)items + (i * d->size));
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

static bool is_one_of(struct blob word, const char *a, const char *b, const char *c)
{
    return blob_equal(word, blob_str(a)) || blob_equal(word, blob_str(b)) ||
           blob_equal(word, blob_str(c));
}

const char *policy_test_term(const struct policy_test *t)
{
    if (blob_equal(t->expected, blob_str("confirm"))) {
        return "confirm";
    }
    return blob_equal(t->expected, blob_str("approved-device")) ? "devices" : NULL;
}

static bool is_valid(const struct policy_decoded_plan *p)
{
    enum policy_kind kind;
    bool valid = text_is_name((const char *)p->head.policy.data, p->head.policy.len);
    for (uint32_t i = 0; valid && i < p->head.changes.count; i++) {
        valid = policy_kind_parse(p->changes[i].kind, &kind);
    }
    for (uint32_t i = 0; valid && i < p->head.requests.count; i++) {
        valid = p->requests[i].change < p->head.changes.count &&
                policy_method_find(p->requests[i].method, &kind) != NULL;
    }
    for (uint32_t i = 0; valid && i < p->head.tests.count; i++) {
        valid = is_one_of(p->tests[i].subject_kind, "user", "team", "node") &&
                (is_one_of(p->tests[i].expected, "allow", "request", "deny") ||
                 policy_test_term(&p->tests[i]) != NULL) &&
                p->tests[i].at_ms >= 0 && p->tests[i].at_ms < INT64_MAX / 2;
    }
    return valid;
}

int policy_plan_set_changes(struct policy_decoded_plan *p, struct mp_list changes)
{
    free(p->changes);
    p->head.changes = changes;
    p->changes = xcalloc(changes.count + 1, sizeof *p->changes);
    return decode_list(&policy_change_desc, changes, p->changes);
}

int policy_plan_decode(struct blob in, struct policy_decoded_plan *ret)
{
    *ret = (struct policy_decoded_plan){.changes = NULL};
    int rc = msg_decode(&policy_plan_desc, MSG_STRICT, in, &ret->head);
    if (rc != 0) {
        return rc;
    }
    ret->requests = xcalloc(ret->head.requests.count + 1, sizeof *ret->requests);
    ret->tests = xcalloc(ret->head.tests.count + 1, sizeof *ret->tests);
    rc = policy_plan_set_changes(ret, ret->head.changes);
    if (rc == 0) {
        rc = decode_list(&policy_request_desc, ret->head.requests, ret->requests);
    }
    if (rc == 0) {
        rc = decode_list(&policy_test_desc, ret->head.tests, ret->tests);
    }
    return rc != 0 || is_valid(ret) ? rc : -ERR_MALFORMED;
}

void policy_plan_fini(struct policy_decoded_plan *p)
{
    free(p->changes);
    free(p->requests);
    free(p->tests);
    *p = (struct policy_decoded_plan){.changes = NULL};
}
