/* Judges a suite by cmocka's output and its exit status, and prints the lines that tests/harness/results.py describes. */
#ifndef RAP_TESTS_CLIENT_REPORT_H
#define RAP_TESTS_CLIENT_REPORT_H

struct totals {
    unsigned passed, failed, skipped;
};

/* Prints the build and the system. It omits the names of the user and the computer. */
void report_system(void);
/* `bad_end` describes how the suite's process ended, and is NULL for exit status 0. */
void report_suite(const char *suite, const char *output, const char *bad_end,
                  struct totals *totals);

#endif
