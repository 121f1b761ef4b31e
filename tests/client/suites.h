/* A suite is one cmocka test file. cmake/client_tests.cmake renames its main function and generates this table. */
#ifndef RAP_TESTS_CLIENT_SUITES_H
#define RAP_TESTS_CLIENT_SUITES_H

struct suite {
    const char *name;
    int (*run)(void);
};

extern const struct suite suites[]; /* ends with a NULL name */

#endif
