/* A plan: the API requests that bring the cluster in line with a set of policy files (decision 0152).
 *
 * The user signs the hash of the encoded plan. The leader makes a command of each request, and every replica compares
 * those commands with the requests, as it does for a single signed request.
 *
 * A larger plan is a series of steps, each of which is a plan for the revision that the previous one leaves (decision 0197).
 * The last step has only the tests, and is never applied. */
#ifndef RAP_WIRE_POLICY_PLAN_H
#define RAP_WIRE_POLICY_PLAN_H

#include "wire/cmd.h"
#include "wire/messages/person_msg.h"
#include "wire/policy/schema.h"

#define POLICY_PLAN_MAX_BYTES (512u << 10)
#define POLICY_CHANGES_MAX 1000 /* also of requests and of audit events: a plan blocks the core loop */
#define POLICY_OBJECTS_MAX_BYTES (256u << 20) /* of all objects: as an export, in a file, or as the requests of a plan */
#define POLICY_TESTS_MAX 5000
#define POLICY_DIGEST_BYTES 16
#define POLICY_NONE UINT32_MAX /* as the index of a change */

#define POLICY_PLAN_FIELDS(X, T)                                        \
    X(T, 1, STR, policy, NAME_MAX_BYTES, MSG_REQUIRED)                  \
    X(T, 2, U64, revision, 0, 0) /* of the state that it was made for */ \
    X(T, 3, LIST, changes, POLICY_CHANGES_MAX, 0)                       \
    X(T, 4, LIST, requests, POLICY_CHANGES_MAX, 0)                      \
    X(T, 5, LIST, tests, POLICY_TESTS_MAX, 0)                           \
    X(T, 6, FIX, part_of, 32, MSG_SINCE(LEVEL_POLICY_STEPS)) /* of a step: the hash of the whole plan */
MSG_DECLARE(policy_plan, POLICY_PLAN_FIELDS)

/* After the requests, the policy owns this object. Without a digest, the policy no longer owns it. A digest of zeros means that
 * a later step completes the object. From LEVEL_STEP_DIGESTS, the state then records the digest that this step leaves. */
#define POLICY_CHANGE_FIELDS(X, T)                          \
    X(T, 1, STR, kind, 16, MSG_REQUIRED)                    \
    X(T, 2, STR, name, POLICY_NAME_MAX_BYTES, MSG_REQUIRED) \
    X(T, 3, FIX, digest, POLICY_DIGEST_BYTES, 0) /* the start of the SHA-256 of policy_object_format */
MSG_DECLARE(policy_change, POLICY_CHANGE_FIELDS)

/* user.create has no body. It creates the user that the change names, without an invite code. */
#define POLICY_REQUEST_FIELDS(X, T)                         \
    X(T, 1, U64, change, 0, 0) /* an index into changes */  \
    X(T, 2, STR, method, 47, MSG_REQUIRED)                  \
    X(T, 3, STR, target, PERSON_TARGET_MAX, 0)              \
    X(T, 4, BIN, body, CMD_BODY_MAX, 0) /* JSON */
MSG_DECLARE(policy_request, POLICY_REQUEST_FIELDS)

#define POLICY_TEST_FIELDS(X, T)                                          \
    X(T, 1, STR, subject_kind, 16, MSG_REQUIRED) /* user, team or node */ \
    X(T, 2, STR, subject, POLICY_NAME_MAX_BYTES, MSG_REQUIRED)            \
    X(T, 3, STR, expected, 16, MSG_REQUIRED) /* allow, request, deny, or see policy_test_term */ \
    X(T, 4, STR, resource, POLICY_NAME_MAX_BYTES, MSG_REQUIRED)           \
    X(T, 5, STR, login, SSH_LOGIN_MAX_BYTES, 0)                           \
    X(T, 6, I64, at_ms, 0, 0) /* 0: schedules are ignored */
MSG_DECLARE(policy_test, POLICY_TEST_FIELDS)

#define POLICY_ATTACHMENT_FIELDS(X, T)                      \
    X(T, 1, BIN, plan, POLICY_PLAN_MAX_BYTES, MSG_REQUIRED) \
    X(T, 2, LIST, commands, POLICY_CHANGES_MAX, 0) /* of bin: a command body per request; an id for user.create */
MSG_DECLARE(policy_attachment, POLICY_ATTACHMENT_FIELDS)

/* A plan whose lists are decoded and valid. Texts are views into the encoded plan. */
struct policy_decoded_plan {
    struct policy_plan head;
    struct policy_change *changes;
    struct policy_request *requests;
    struct policy_test *tests;
};
/* Returns 0 or an error of msg_decode. The caller calls policy_plan_fini in both cases. */
int policy_plan_decode(struct blob in, struct policy_decoded_plan *ret);
/* Replaces the changes of a plan without requests by a list that earlier plans had. The list may exceed a plan's limit. */
int policy_plan_set_changes(struct policy_decoded_plan *p, struct mp_list changes);
void policy_plan_fini(struct policy_decoded_plan *p);

/* The key that each grant for the tested access must have, or NULL if the test expects a verdict. */
const char *policy_test_term(const struct policy_test *t);

bool policy_digest_is_unfinished(const uint8_t digest[POLICY_DIGEST_BYTES]);

/* The method of that name if a plan may call it, or NULL. *ret_kind is the kind of object that the method changes. */
const struct method *policy_method_find(struct blob name, enum policy_kind *ret_kind);

#endif
