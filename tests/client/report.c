#include "client/report.h"

#include "package/build.h"

#include <uv.h>

#define EXCERPT_LINES 6
#define EXCERPT_COLUMNS 200

/* What a suite has printed so far. The pointers refer to its output. */
struct progress {
    const char *suite;
    unsigned announced;
    struct totals totals;
    const char *test;     /* the name of the running test, up to the end of its line; NULL: none */
    const char *messages; /* the output since that test began, or since the last one ended */
};

void report_system(void)
{
    uv_utsname_t system = {0};
    (void)uv_os_uname(&system);
    printf("RAP %s for %s, commit %.12s\n", build_version(), build_own()->system, build_commit());
    printf("System: %s %s on %s\n", system.sysname, system.release, system.machine);
}

static int width_of(const char *line)
{
    const size_t len = strcspn(line, "\r\n");
    return len < EXCERPT_COLUMNS ? (int)len : EXCERPT_COLUMNS;
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\r\n");
    return line + strspn(line, "\r\n");
}

/* Returns the text after a tag in this line, or NULL. A test's own output may precede the tag. */
static const char *after(const char *line, const char *tag)
{
    const char *found = memmem(line, strcspn(line, "\r\n"), tag, strlen(tag));
    return found == NULL ? NULL : found + strlen(tag);
}

static void print_result(const struct progress *p, const char *result, const char *reason)
{
    printf("%s %s", result, p->suite);
    if (p->test != NULL) {
        printf("/%.*s", width_of(p->test), p->test);
    }
    printf(": %s\n", reason);
}

/* Prints the failure with the last messages before `end`. */
static void add_failure(struct progress *p, const char *reason, const char *end)
{
    size_t lines = 0;
    p->totals.failed++;
    print_result(p, "FAIL", reason);
    for (const char *line = p->messages; line < end; line = next_line(line)) {
        lines++;
    }
    for (const char *line = p->messages; line < end; line = next_line(line), lines--) {
        if (lines <= EXCERPT_LINES) {
            printf("    %.*s\n", width_of(line), line);
        }
    }
}

static void read_line_of_test(struct progress *p, const char *line)
{
    const char *error = after(
        line, "[  ERROR   ] "); /* a message, or the name of a test whose fixture failed */
    if (after(line, "[       OK ] ") != NULL) {
        p->totals.passed++;
    } else if (after(line, "[  SKIPPED ] ") != NULL) {
        p->totals.skipped++;
        print_result(p, "SKIP", "this system cannot run it");
    } else if (after(line, "[  FAILED  ] ") != NULL ||
               (error != NULL && strncmp(error, p->test, (size_t)width_of(p->test)) == 0)) {
        add_failure(p, "the test failed", line);
    } else {
        return;
    }
    p->test = NULL;
    p->messages = next_line(line);
}

static void read_line_between_tests(struct progress *p, const char *line)
{
    const char *count = after(line, " Running ");
    if (count != NULL && after(line, "[==========] ") != NULL) {
        p->announced += (unsigned)strtoul(count, NULL, 10);
    }
    p->test = after(line, "[ RUN      ] ");
    if (p->test != NULL) {
        p->messages = next_line(line);
    }
}

void report_suite(const char *suite, const char *output, const char *bad_end, struct totals *totals)
{
    struct progress p = {.suite = suite, .messages = output};
    const char *end = output + strlen(output);
    for (const char *line = output; line < end; line = next_line(line)) {
        if (p.test != NULL) {
            read_line_of_test(&p, line);
        } else {
            read_line_between_tests(&p, line);
        }
    }
    const unsigned finished = p.totals.passed + p.totals.failed + p.totals.skipped;
    if (finished == 0 || finished != p.announced || (bad_end != NULL && p.totals.failed == 0)) {
        char *reason = xasprintf("%s after %u of %u tests", bad_end != NULL ? bad_end : "ended",
                                 finished, p.announced);
        add_failure(&p, reason, end);
        free(reason);
    }
    totals->passed += p.totals.passed;
    totals->failed += p.totals.failed;
    totals->skipped += p.totals.skipped;
}
