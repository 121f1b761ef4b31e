/* The API methods that the escalation test does not have to generate. */
#ifndef RAP_TESTS_ESCALATION_EXEMPTIONS_H
#define RAP_TESTS_ESCALATION_EXEMPTIONS_H

#include "wire/method.h"

bool escalation_is_exempt(const struct method *m);

#endif
