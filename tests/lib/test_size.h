/* Slow unit tests have two sizes. The short form is the default and keeps every assertion. RAP_TEST_FULL=1 selects the full size.
 * Search for test_full_size to find these tests. */
#ifndef RAP_TESTS_TEST_SIZE_H
#define RAP_TESTS_TEST_SIZE_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

static inline bool test_full_size(void)
{
    const char *value = getenv("RAP_TEST_FULL");
    return value != NULL && strcmp(value, "1") == 0;
}

#endif
