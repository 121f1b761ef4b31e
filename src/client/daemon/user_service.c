#include "client/daemon/user_service.h"

#include "base/file.h"
#include "wire/service_names.h"
#include "wire/http/fallback_addresses.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <pwd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define TIMEOUT_S 20
#define ENVIRONMENT_MAX (32u << 10)
#define RECORD_DIRECTORY ".config/rap"
#define RECORD_FILE RECORD_DIRECTORY "/names.env"

static const struct {
    const char *name, *below_home;
} directories[] = {{"XDG_CONFIG_HOME", ".config"}, {"XDG_DATA_HOME", ".local/share"}};
static const char *const proxies[] = {"https_proxy", "HTTPS_PROXY", "all_proxy",      "ALL_PROXY",
                                      "no_proxy",    "NO_PROXY",    FALLBACK_VARIABLE};

static bool inside;

struct sockaddr_un user_service_address(const char *name)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    (void)snprintf(at.sun_path, sizeof at.sun_path, NAMES_UNIT_DIRECTORY "/%s",
                   (unsigned long)geteuid(), name);
    return at;
}

static bool is_running(void)
{
    const struct sockaddr_un at = user_service_address(USER_SERVICE_SOCKET);
    return file_exists(at.sun_path);
}

/* Finds the account's home directory. Returns false if the caller cannot use the unit. */
static bool find_home(char ret[PATH_MAX])
{
    struct stat given, own;
    if (inside || getenv("RAP_HOME") != NULL ||
        !(is_running() || file_exists(NAMES_ENABLE_SOCKET))) {
        return false;
    }
    const struct passwd *account = getpwuid(geteuid());
    const char *home = getenv("HOME");
    if (account == NULL || stat(account->pw_dir, &own) != 0) {
        return false;
    }
    (void)snprintf(ret, PATH_MAX, "%s", account->pw_dir);
    return home == NULL || home[0] != '/' ||
           (stat(home, &given) == 0 && given.st_dev == own.st_dev && given.st_ino == own.st_ino);
}

/* --- the recorded environment: a line NAME=VALUE for each variable --- */

/* The caller frees the result. */
static char *directory_of_caller(const char *home, size_t which)
{
    const char *value = getenv(directories[which].name);
    return value != NULL && value[0] == '/' ? xstrdup(value)
                                            : path_join(home, directories[which].below_home);
}

static void add_variable(struct buf *out, const char *name, const char *value)
{
    if (value != NULL && strchr(value, '\n') == NULL) {
        buf_addf(out, "%s=%s\n", name, value);
    }
}

static void add_directories(const char *home, bool of_caller, struct buf *out)
{
    for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
        char *value = of_caller ? directory_of_caller(home, i)
                                : path_join(home, directories[i].below_home);
        add_variable(out, directories[i].name, value);
        free(value);
    }
}

/* Initializes `out`. Without a record, the default directories apply. */
static void read_record(const char *home, struct buf *out)
{
    char *path = path_join(home, RECORD_FILE);
    buf_init(out, ENVIRONMENT_MAX);
    if (file_read(path, out, NULL) != 0) {
        buf_clear(out);
        add_directories(home, false, out);
    }
    free(path);
}

static bool record_is_of_caller(const char *home)
{
    struct buf record;
    read_record(home, &record);
    AUTO_BUF(own, ENVIRONMENT_MAX);
    add_directories(home, true, &own);
    const bool same = own.err == 0 && strncmp(buf_cstr(&record), buf_cstr(&own), own.len) == 0;
    buf_fini(&record);
    return same;
}

static bool write_record(const char *home)
{
    struct buf record, own;
    char *directory = path_join(home, RECORD_DIRECTORY), *path = path_join(home, RECORD_FILE);
    read_record(home, &record);
    buf_init(&own, ENVIRONMENT_MAX);
    add_directories(home, true, &own);
    for (size_t i = 0; i < ARRAY_SIZE(proxies); i++) {
        add_variable(&own, proxies[i], getenv(proxies[i]));
    }
    const bool written = own.err == 0 &&
                         (blob_equal(buf_blob(&record), buf_blob(&own)) ||
                          (file_mkdirs(directory, NULL) == 0 &&
                           file_write_atomic(path, buf_blob(&own), 0600, NULL) == 0));
    buf_fini(&record);
    buf_fini(&own);
    free(directory);
    free(path);
    return written;
}

static bool is_recorded_variable(const char *name)
{
    bool known = false;
    for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
        known = known || strcmp(name, directories[i].name) == 0;
    }
    for (size_t i = 0; i < ARRAY_SIZE(proxies); i++) {
        known = known || strcmp(name, proxies[i]) == 0;
    }
    return known;
}

void user_service_enter(void)
{
    struct buf record;
    const struct passwd *account = getpwuid(geteuid());
    inside = true;
    if (account == NULL) {
        return;
    }
    for (size_t i = 0; i < ARRAY_SIZE(proxies); i++) {
        CHECK(unsetenv(proxies[i]) == 0);
    }
    read_record(account->pw_dir, &record);
    for (char *rest = (char *)(uintptr_t)buf_cstr(&record); rest != NULL;) {
        char *value = strsep(&rest, "\n");
        const char *name = strsep(&value, "=");
        if (value != NULL && is_recorded_variable(name)) {
            CHECK(setenv(name, value, 1) == 0);
        }
    }
    buf_fini(&record);
}

/* --- requests --- */

/* Returns the first byte of the reply, or 0. */
static char send_request(const struct sockaddr_un *at, int type, struct blob request)
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    char reply = 0;
    const int fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return 0;
    }
    const bool replied = setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
                         setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
                         connect(fd, (const struct sockaddr *)at, sizeof *at) == 0 &&
                         send(fd, request.data, request.len, MSG_NOSIGNAL) > 0 &&
                         TEMP_FAILURE_RETRY(recv(fd, &reply, 1, 0)) == 1;
    close(fd);
    return replied ? reply : (char)0;
}

static bool ask_unit(const char *request)
{
    const struct sockaddr_un at = user_service_address(USER_SERVICE_SOCKET);
    return send_request(&at, SOCK_SEQPACKET, blob_str(request)) == USER_SERVICE_DONE;
}

/* The handler does not reply. If it fails, the unit is not running afterwards, and `rap names` reports the mode. */
static void switch_unit(char request)
{
    const struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = NAMES_ENABLE_SOCKET};
    (void)send_request(&at, SOCK_STREAM, blob_of(&request, 1));
}

/* A login is the key of a context, or a key that is named after the id of this host's cluster. */
static bool has_login(const char *home)
{
    static const char *const patterns[] = {"*.context.key", "*-*-*-*-*.key"};
    char *config = directory_of_caller(home, 0);
    bool found = false;
    for (size_t i = 0; i < ARRAY_SIZE(patterns) && !found; i++) {
        glob_t keys = {.gl_pathc = 0};
        char *pattern = xasprintf("%s/rap/%s", config, patterns[i]);
        found = glob(pattern, GLOB_NOSORT, NULL, &keys) == 0;
        globfree(&keys);
        free(pattern);
    }
    free(config);
    return found;
}

bool user_service_is_ours(void)
{
    char home[PATH_MAX];
    return find_home(home) && is_running() && record_is_of_caller(home);
}

void user_service_ensure(void)
{
    if (!is_running()) {
        user_service_refresh();
    }
}

void user_service_refresh(void)
{
    char home[PATH_MAX];
    if (find_home(home) && has_login(home) && write_record(home) &&
        !ask_unit(USER_SERVICE_REFRESH)) {
        switch_unit(NAMES_ENABLE);
    }
}

void user_service_logged_out(void)
{
    char home[PATH_MAX];
    if (!find_home(home) || !record_is_of_caller(home)) {
        return;
    }
    if (has_login(home)) {
        (void)ask_unit(USER_SERVICE_REFRESH); /* a unit that is not running serves no names */
        return;
    }
    char *path = path_join(home, RECORD_FILE);
    switch_unit(NAMES_DISABLE);
    (void)unlink(path); /* it exists only if the environment is not the default one */
    free(path);
}

bool user_service_start_node(const char *data_dir, const char *build)
{
    char home[PATH_MAX];
    if (!find_home(home) || !is_running() || !record_is_of_caller(home) ||
        (build != NULL && !write_record(home))) {
        return false;
    }
    char *request = xasprintf(USER_SERVICE_NODE "%s %s", build == NULL ? "-" : build, data_dir);
    const bool started = ask_unit(request);
    free(request);
    return started;
}
