#include "fuzz/support/seed.h"

#include "fuzz/fuzz.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>

static struct fuzz_tally tally;
static const char *seed_directory;
static FILE *observations;

__attribute__((weak)) void fuzz_generate_seeds(void)
{
}

void fuzz_observe(const char *format, ...)
{
    if (observations == NULL) {
        return;
    }
    va_list ap;
    va_start(ap, format);
    (void)vfprintf(observations, format, ap);
    va_end(ap);
    (void)fputc('\n', observations);
}

void fuzz_observe_bytes(const char *label, struct blob bytes)
{
    char text[1024];
    size_t len = 0;
    for (; observations != NULL && len < bytes.len && len < sizeof text - 1; len++) {
        text[len] = (char)(bytes.data[len] >= ' ' && bytes.data[len] <= '~' ? bytes.data[len]
                                                                            : '.');
    }
    text[len] = '\0';
    fuzz_observe("%s %s", label, text);
}

static bool contains_in_order(const char *observed, const char *expected)
{
    while (*expected != '\0') {
        const size_t len = strcspn(expected, "|");
        const char *found = memmem(observed, strlen(observed), expected, len);
        if (found == NULL) {
            return false;
        }
        observed = found + len;
        expected += len + (expected[len] == '|');
    }
    return true;
}

static void write_seed(const char *name, struct blob input)
{
    char path[PATH_MAX];
    CHECK(snprintf(path, sizeof path, "%s/%s", seed_directory, name) < (int)sizeof path);
    FILE *f = fopen(path, "wxe");
    if (f == NULL || (input.len > 0 && fwrite(input.data, input.len, 1, f) != 1) ||
        fclose(f) != 0) {
        fatal("cannot create %s: %s", path, strerror(errno));
    }
}

void fuzz_seed(const char *name, struct blob input, const char *expected)
{
    char *observed = NULL;
    size_t len = 0;
    CHECK(expected[0] != '\0');
    if (seed_directory != NULL) {
        write_seed(name, input);
    }
    observations = open_memstream(&observed, &len);
    CHECK(observations != NULL);
    fuzz_run(input);
    CHECK(fclose(observations) == 0);
    observations = NULL;
    tally.count++;
    if (!contains_in_order(observed, expected)) {
        (void)fprintf(stderr, "seed %s: expected \"%s\", but observed:\n%s", name, expected,
                      observed);
        tally.failed++;
    }
    free(observed);
}

struct fuzz_tally fuzz_check_seeds(const char *directory)
{
    seed_directory = directory;
    fuzz_generate_seeds();
    return tally;
}

/* libFuzzer calls this function first. `TARGET --seeds DIRECTORY` only writes the seeds. */
int LLVMFuzzerInitialize(const int *argc, char ***argv)
{
    if (*argc == 3 && strcmp((*argv)[1], "--seeds") == 0) {
        exit(fuzz_check_seeds((*argv)[2]).failed == 0 ? 0 : 1);
    }
    return 0;
}
