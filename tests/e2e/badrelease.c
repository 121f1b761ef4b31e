/* A release that does not do, for tests/e2e/release_tests.py, which puts another word into MODE. It starts well enough to be tried,
 * unless that is `never`. */
#include "package/build.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

static const volatile char mode[] = "badrelease: mode=crash";

static void fill_disk(const char *dir)
{
    static char bytes[1 << 16];
    char path[512];
    (void)snprintf(path, sizeof path, "%s/filled", dir);
    int fd = open(path, O_WRONLY | O_CREAT, 0600);
    while (write(fd, bytes, sizeof bytes) > 0) {
    }
}

int main(int argc, char **argv)
{
    char how[sizeof mode];
    for (size_t i = 0; i < sizeof mode; i++) {
        how[i] = mode[i];
    }
    if (build_own()->number == 0 || argc < 3 || strcmp(argv[2], "run") != 0) {
        return strstr(how, "=never") != NULL; /* --version */
    }
    for (int i = 0; i + 1 < argc; i++) {
        if (strstr(how, "=disk ") != NULL && strcmp(argv[i], "--data-dir") == 0) {
            fill_disk(argv[i + 1]);
        }
    }
    if (strstr(how, "=crash") != NULL) {
        (void)prctl(PR_SET_NAME, "badrelease"); /* Under the name rap, it would fail the test. */
        (void)signal(SIGSEGV, SIG_DFL);         /* So would a report of AddressSanitizer. */
        (void)raise(SIGSEGV);
    }
    for (;;) {
        (void)pause(); /* it hangs */
    }
}
