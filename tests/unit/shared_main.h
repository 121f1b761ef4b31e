/* The main function of a program with several unit tests. cmake/unit_tests.cmake defines UNIT_TESTS, which lists them. */
#ifndef RAP_TESTS_UNIT_SHARED_MAIN_H
#define RAP_TESTS_UNIT_SHARED_MAIN_H

#include <stdio.h>
#include <string.h>

#define DECLARE_TEST(name) int name##_main(void);
#define LIST_TEST(name) {#name, name##_main},

UNIT_TESTS(DECLARE_TEST)

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        int (*run)(void);
    } tests[] = {UNIT_TESTS(LIST_TEST)};
    for (size_t i = 0; argc == 2 && i < sizeof tests / sizeof tests[0]; i++) {
        if (strcmp(argv[1], tests[i].name) == 0) {
            return tests[i].run();
        }
    }
    (void)fprintf(stderr, "Usage: %s TEST\n`ctest -N` prints the names of the tests.\n", argv[0]);
    return 2;
}

#endif
