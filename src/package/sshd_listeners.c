#include "package/sshd_listeners.h"

#include "base/file.h"
#include "base/process/subprocess.h"
#include "base/text.h"

#include <limits.h>
#include <strings.h>
#include <sys/stat.h>

#define LISTENERS_RECORD HELPER_STATE_DIR "/sshd-listeners"
#define QUERY_OUTPUT_MAX (1U << 20)
#define QUERY_TIMEOUT_MS 5000
#define LISTEN_OPTIONS_MAX 32
#define IPV6_WILDCARD "[::]"

/* --- lists --- */

static bool has_listener(const char *list, const char *listener, size_t len)
{
    for (const char *at = list; *at != '\0'; at += strcspn(at, ","), at += *at == ',') {
        if (strcspn(at, ",") == len && memcmp(at, listener, len) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the value of the next line that begins with `key`, or NULL. Versions of OpenSSH differ in the case of keywords. */
static const char *find_line_value(const char *text, const char *key)
{
    for (const char *at = text; *at != '\0'; at += strcspn(at, "\n"), at += *at == '\n') {
        if (strncasecmp(at, key, strlen(key)) == 0) {
            return at + strlen(key);
        }
    }
    return NULL;
}

static int collect_listeners(const char *output, const char *key, bool is_dual_stack,
                             char ret[SSHD_LISTENERS_SIZE], struct errmsg *em)
{
    AUTO_BUF(list, SSHD_LISTENERS_SIZE - 1);
    const char *value = find_line_value(output, key);
    if (value == NULL) {
        return errmsg_set(em, -ERR_MALFORMED, "sshd has no listening address");
    }
    for (; value != NULL; value = find_line_value(value, key)) {
        char listener[64];
        const bool covers_ipv4 = is_dual_stack &&
                                 strncmp(value, IPV6_WILDCARD, strlen(IPV6_WILDCARD)) == 0;
        const char *rest = covers_ipv4 ? value + strlen(IPV6_WILDCARD) : value;
        (void)snprintf(listener, sizeof listener, "%s%.*s", covers_ipv4 ? "0.0.0.0" : "",
                       (int)strcspn(rest, " \n"), rest);
        const bool is_local = strncmp(listener, "0.0.0.0:", strlen("0.0.0.0:")) == 0 ||
                              strncmp(listener, "127.", strlen("127.")) == 0;
        if (is_local && !has_listener(buf_cstr(&list), listener, strlen(listener))) {
            buf_addf(&list, "%s%s", list.len > 0 ? "," : "", listener);
        }
    }
    if (list.err != 0) {
        return errmsg_set(em, -ERR_TOO_LARGE, "sshd has too many listening addresses");
    }
    text_copy(ret, SSHD_LISTENERS_SIZE,
              list.len > 0 ? buf_blob(&list) : blob_str(SSHD_NO_LISTENER));
    return 0;
}

/* sshd restricts its IPv6 sockets to IPv6. */
int sshd_listeners_of_settings(const char *output, char ret[SSHD_LISTENERS_SIZE], struct errmsg *em)
{
    return collect_listeners(output, "listenaddress ", false, ret, em);
}

int sshd_listeners_of_socket_unit(const char *output, char ret[SSHD_LISTENERS_SIZE],
                                  struct errmsg *em)
{
    const bool is_dual_stack = find_line_value(output, "BindIPv6Only=ipv6-only") == NULL;
    return collect_listeners(output, "Listen=", is_dual_stack, ret, em);
}

bool sshd_listeners_replace(struct sshd_listeners *l, const char *current, int64_t now_ms)
{
    bool has_lost = false;
    for (const char *at = l->current; *at != '\0'; at += strcspn(at, ","), at += *at == ',') {
        has_lost = has_lost || !has_listener(current, at, strcspn(at, ","));
    }
    has_lost = has_lost && strcmp(l->current, SSHD_NO_LISTENER) != 0;
    if (has_lost) {
        memcpy(l->former, l->current, sizeof l->former);
        l->former_until_ms = now_ms + SSHD_MOVE_MS;
    }
    text_copy(l->current, sizeof l->current, blob_str(current));
    return has_lost;
}

/* --- asking the host --- */

static int run_listener_query(const char *const *argv, struct buf *output, struct errmsg *em)
{
    const struct subprocess query = {
        .argv = argv, .out = SUBPROCESS_CAPTURE, .output = output, .timeout_ms = QUERY_TIMEOUT_MS};
    buf_clear(output);
    const int status = subprocess_run(&query, em);
    if (status > 0) {
        return errmsg_set(em, -ERR_IO, "`%s %s` failed with status %d", argv[0], argv[1], status);
    }
    return status;
}

/* With socket activation, systemd chooses the addresses, and sshd ignores its own. `output` stays empty without it. */
static int show_socket_unit(const char *config, struct buf *output, struct errmsg *em)
{
    static const char *const units[] = {"ssh.socket", "sshd.socket"};
    if (strcmp(config, SSHD_CONFIG) != 0 || !file_exists("/run/systemd/system")) {
        return 0;
    }
    for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
        const char *const argv[] = {"systemctl", "show",
                                    "--property=ActiveState,Listen,BindIPv6Only", units[i], NULL};
        const int rc = run_listener_query(argv, output, em);
        if (rc != 0 || find_line_value(buf_cstr(output), "ActiveState=active") != NULL) {
            return rc;
        }
    }
    buf_clear(output);
    return 0;
}

/* Reads the command line of the running sshd, with spaces between the words. `out` stays empty if sshd is stopped. */
static void read_sshd_command_line(const char *settings, struct buf *out)
{
    char path[PATH_MAX];
    struct stat st;
    AUTO_BUF(text, 64);
    const char *pid_file = find_line_value(settings, "pidfile ");
    if (pid_file == NULL) {
        return;
    }
    text_copy(path, sizeof path, blob_of(pid_file, strcspn(pid_file, "\n")));
    const long pid = path[0] == '/' && file_read(path, &text, NULL) == 0
                         ? strtol(buf_cstr(&text), NULL, 10)
                         : 0;
    (void)snprintf(path, sizeof path, "/proc/%ld/comm", pid);
    buf_clear(&text);
    /* Another process may have the pid by now. */
    if (stat(path, &st) != 0 || st.st_uid != 0 || file_read(path, &text, NULL) != 0 ||
        strcmp(buf_cstr(&text), "sshd\n") != 0) {
        return;
    }
    (void)snprintf(path, sizeof path, "/proc/%ld/cmdline", pid);
    if (file_read(path, out, NULL) != 0) {
        buf_clear(out);
    }
    for (size_t i = 0; i < out->len; i++) {
        out->data[i] = out->data[i] == '\0' ? ' ' : out->data[i];
    }
}

/* Finds the options that change where sshd listens, and returns the number of words in `ret`. These point into `command_line`. */
static size_t find_listen_options(char *command_line, const char *ret[LISTEN_OPTIONS_MAX])
{
    size_t count = 0;
    char *rest = NULL;
    for (const char *word = strtok_r(command_line, " ", &rest);
         word != NULL && count < LISTEN_OPTIONS_MAX; word = strtok_r(NULL, " ", &rest)) {
        const bool is_port = strncmp(word, "-p", 2) == 0;
        if (!is_port && strncmp(word, "-o", 2) != 0) {
            continue;
        }
        const char *value = word[2] != '\0' ? word + 2 : strtok_r(NULL, " ", &rest);
        if (value != NULL && (is_port || find_line_value(value, "Port=") != NULL ||
                              find_line_value(value, "ListenAddress=") != NULL)) {
            ret[count++] = is_port ? "-p" : "-o";
            ret[count++] = value;
        }
    }
    return count;
}

static int show_sshd_settings(const char *config, struct buf *output, struct errmsg *em)
{
    /* Before version 8.1, sshd needs a connection if its configuration has Match blocks. */
    enum { FIXED_WORDS = 6 };
    const char *argv[FIXED_WORDS + LISTEN_OPTIONS_MAX + 1] = {
        SSHD_PROGRAM, "-T", "-f",
        config,       "-C", "addr=127.0.0.1,host=localhost,user=root,laddr=127.0.0.1,lport=22"};
    AUTO_BUF(command_line, QUERY_OUTPUT_MAX);
    (void)mkdir(SSHD_RUN_DIR, 0755); /* sshd fails if the directory is still missing. */
    int rc = run_listener_query(argv, output, em);
    if (rc != 0) {
        return rc;
    }
    read_sshd_command_line(buf_cstr(output), &command_line);
    char *words = xstrdup(buf_cstr(&command_line));
    if (find_listen_options(words, argv + FIXED_WORDS) > 0) {
        rc = run_listener_query(argv, output, em);
    }
    free(words);
    return rc;
}

int sshd_listeners_query(const char *config, char ret[SSHD_LISTENERS_SIZE], struct errmsg *em)
{
    AUTO_BUF(output, QUERY_OUTPUT_MAX);
    int rc = show_socket_unit(config, &output, em);
    if (rc != 0) {
        return rc;
    }
    if (output.len > 0) {
        return sshd_listeners_of_socket_unit(buf_cstr(&output), ret, em);
    }
    if ((rc = show_sshd_settings(config, &output, em)) != 0) {
        return rc;
    }
    return sshd_listeners_of_settings(buf_cstr(&output), ret, em);
}

/* --- the record --- */

int sshd_listeners_read(struct sshd_listeners *ret, struct errmsg *em)
{
    AUTO_BUF(text, 4 * SSHD_LISTENERS_SIZE);
    const int rc = file_read(LISTENERS_RECORD, &text, em);
    if (rc != 0) {
        return rc;
    }
    const char *current = find_line_value(buf_cstr(&text), "current ");
    const char *former = find_line_value(buf_cstr(&text), "former ");
    const char *until = find_line_value(buf_cstr(&text), "until ");
    if (current == NULL || former == NULL || until == NULL) {
        return errmsg_set(em, -ERR_MALFORMED, LISTENERS_RECORD " is damaged");
    }
    text_copy(ret->current, sizeof ret->current, blob_of(current, strcspn(current, "\n")));
    text_copy(ret->former, sizeof ret->former, blob_of(former, strcspn(former, "\n")));
    ret->former_until_ms = strtoll(until, NULL, 10);
    return 0;
}

int sshd_listeners_write(const struct sshd_listeners *l, struct errmsg *em)
{
    AUTO_BUF(text, 4 * SSHD_LISTENERS_SIZE);
    buf_addf(&text, "current %s\nformer %s\nuntil %lld\n", l->current, l->former,
             (long long)l->former_until_ms);
    (void)mkdir(HELPER_STATE_DIR, 0700); /* The write reports a missing directory. */
    return file_write_atomic(LISTENERS_RECORD, buf_blob(&text), 0600, em);
}
