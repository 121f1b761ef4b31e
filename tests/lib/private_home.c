/* Gives a test program an empty home directory before main runs, so that it neither sees nor changes the caller's logins and
 * settings. tests/CMakeLists.txt links this into every unit test and fuzz target. e2e/private_home.py is the same for scripts. */
#include "base/file.h"
#include "base/os/files.h"

#include <fnmatch.h>
#include <pwd.h>
#include <unistd.h>

/* A process that a test starts has this variable, and keeps the environment that the test has prepared. */
#define MARKER "PRIVATE_TEST_HOME"

struct passwd *__real_getpwuid(uid_t uid);
struct passwd *__wrap_getpwuid(uid_t uid);

static char home[] = "/tmp/rap-home-XXXXXX";
static pid_t owner;
static uid_t caller;

struct passwd *__wrap_getpwuid(uid_t uid)
{
    struct passwd *account = __real_getpwuid(uid);
    char *private_home = getenv(MARKER);
    if (account != nullptr && uid == caller && private_home != nullptr) {
        account->pw_dir = private_home;
    }
    return account;
}

static void unset_matching(const char *pattern)
{
    for (size_t i = 0; environ[i] != nullptr;) {
        char *name = xasprintf("%.*s", (int)strcspn(environ[i], "="), environ[i]);
        if (getenv(name) != nullptr && fnmatch(pattern, name, 0) == 0) {
            CHECK(unsetenv(name) == 0);
        } else {
            i++;
        }
        free(name);
    }
}

static void remove_home(void)
{
    if (getpid() == owner) {
        (void)os_remove_tree(home);
    }
}

[[gnu::constructor]] static void enter_private_home(void)
{
    char patterns[] = {
#embed "../e2e/user_variables.txt"
        , '\0'};
    caller = geteuid();
    if (getenv(MARKER) != nullptr) {
        return;
    }
    for (char *rest = patterns; rest != nullptr;) {
        unset_matching(strsep(&rest, "\n"));
    }
    owner = getpid();
    CHECK(mkdtemp(home) != nullptr && atexit(remove_home) == 0);
    CHECK(setenv("HOME", home, 1) == 0 && setenv(MARKER, home, 1) == 0);
}
