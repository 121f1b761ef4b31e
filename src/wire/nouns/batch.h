/* Several changes in one request, which are applied completely or not at all (decision 0178). */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(batch, KEYS(DOCS, "results", "The answer of each request, in order") KEYS(LIST, "warnings"))

CALL(batch, apply, UNCONFIRMED, CHANGE, ORGANIZATION_ADMIN, "POST", "/v1/batch", 200,
    "Apply several requests in order, completely or not at all",
    .fields = {NEED("requests", NULL, "Changes of users, teams, resources, grants, subnets, tokens and settings",
                    .type = METHOD_REQUESTS)},
    .bare = true)
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_BATCH_H)
#define RAP_WIRE_NOUN_BATCH_H

#include "wire/limits.h"
#include "wire/msg.h"

/* The requests are in the signed request. The attachment has two values for each: a command's kind, and its body. */
#define REQUEST_BATCH_FIELDS(X, T) X(T, 1, U64, count, 0, MSG_REQUIRED)
MSG_DECLARE(request_batch, REQUEST_BATCH_FIELDS)

#endif
