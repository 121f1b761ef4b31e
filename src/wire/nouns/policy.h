/* Access policy as code: `rap export` and `rap apply`. wire/policy/ has the objects and the plan. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(policy, KEYS(NUMBER, "revision", "The number of commands that have changed the objects of a policy")
       KEYS(FLAG, "has_desktop_role", "True if the node role desktop can replace rdp-worker and vnc-worker; otherwise absent")
       KEYS(FLAG, "has_steps", "True if the cluster can apply a plan in several steps; otherwise absent")
       KEYS(TEXT, "next_cursor", "The cursor of the next page; absent on the last one")
       KEYS(DOCS, "objects",
            "Each has kind, name, id and settings. An object that a policy owns also has policy_name and applied, the "
            "digest of its settings at the last apply. A user whom a policy has released has former_policy_name and "
            "former_teams. A user whom an SSO login or an organization created has origin, a description, and an SSO "
            "user has sso_accounts. The flags deleted, implicit, external, name_reused, superuser_role and unreviewed "
            "appear when they are true"))
ANSWER(policy_upload, KEYS(NUMBER, "received", "The number of bytes of the plan that the leader has"))
ANSWER(policy_preview, KEYS(NUMBER, "audit_events closed_sessions")
       KEYS(DOC, "refusal", "The first change that would be refused: change (its index), kind, name, code, reason and detail")
       KEYS(DOCS, "access_changes",
            "Each has resource, users, teams, nodes, before, after, changed_settings and closed_sessions")
       KEYS(FLAG, "access_changes_complete", "false if the plan changes more access than a preview lists")
       KEYS(LIST, "not_restorable", "What the plan removes although applying the earlier files cannot restore it")
       KEYS(LIST, "warnings", "Grants that defeat another's confirm or devices, and nodes that cannot enforce confirm")
       KEYS(DOCS, "failed_tests", "Each has test (its index), actual (allow, request, deny or invalid) and detail"))
ANSWER(policy_result, KEYS(TEXT, "policy_name sha256") KEYS(NUMBER, "revision changes"))

CALL(policy, show, INDEX, READ, AUDITOR, "GET", "/v1/policy", 200,
    "Show all users, teams, node roles, pools, subnets, resources and grants at one revision",
    .fields = {FILTER("cursor", NULL, "The next_cursor of the previous page, or of the refusal of more than 12 MiB at once")},
    .bare = true)

CALL(policy, upload, LEADER, ACTION, AUDITOR, "POST", "/v1/policy/plans", 200,
    "Send a part of a plan to the leader, which keeps the plan for ten minutes",
    .fields = {
        NEED("sha256", NULL, "The SHA-256 hash of the whole plan, in hex"),
        NUMBER("offset", NULL, "The position of this part in the plan"),
        NEED("data", NULL, "Consecutive pieces of the plan, each in base64url", .type = METHOD_STRS)},
    .bare = true, .neutral = true, .answer = "policy_upload")

CALL(policy, preview, LEADER, ACTION, AUDITOR, "POST", "/v1/policy/preview", 200,
    "Apply an uploaded plan to a copy of the state, and report the access changes and failed tests",
    .fields = {
        NEED("sha256", NULL, "The SHA-256 hash of the plan, in hex"),
        FLAG("continues", "The plan is a further step, for the copy that the previous step changed"),
        FLAG("prepare", "Check the step with the caller's roles, and keep its commands for policy.apply")},
    .bare = true, .neutral = true, .answer = "policy_preview")

CALL(policy, apply, LEADER, CHANGE, CLUSTER_ADMIN, "POST", "/v1/policy/apply", 200,
    "Apply an uploaded plan completely or not at all",
    .fields = {NEED("sha256", NULL, "The SHA-256 hash of the plan, in hex"), REASON},
    .bare = true, .answer = "policy_result")

EVENTS("policy_applied")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_POLICY_H)
#define RAP_WIRE_NOUN_POLICY_H

#include "wire/limits.h"
#include "wire/msg.h"

/* The command's attachment is a policy_attachment (wire/policy/plan.h). */
#define POLICY_APPLY_FIELDS(X, T)               \
    X(T, 1, FIX, plan_sha256, 32, MSG_REQUIRED) \
    X(T, 2, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(policy_apply, POLICY_APPLY_FIELDS)

#endif
