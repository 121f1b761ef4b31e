/* For a session that must be recorded, sshd consults neither the account's authorized_keys nor the host's AuthorizedKeysCommand. This
 * file consults them in its place. Each source is read and parsed by a child process that has given up root, and
 * root receives only a result of fixed size. */
#include "admin/cli/ssh/restricted_key.h"

#include "admin/cli/ssh/ssh_server.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define KEY_LINE_MAX 65536
#define WORDS_MAX 64
#define WORD_MAX (1U << 16)
#define CHAINED_AFTER " %k -- " /* in rap.conf, the host's own command follows this */

struct key_search {
    const struct sshd_settings *host;
    const struct passwd *account;
    struct offered_key key;
    struct restricted_key *found;
    struct errmsg *em;
};

/* --- the tokens of sshd_config --- */

void offered_key_hash(struct offered_key key, uint8_t ret[PKI_HASH_BYTES])
{
    char *url = xstrdup(key.base64);
    for (char *at = url; (at = strpbrk(at, "+/")) != NULL; at++) {
        *at = *at == '+' ? '-' : '_';
    }
    AUTO_BUF(raw, WORD_MAX);
    (void)b64url_decode(url, strcspn(url, "="), &raw); /* sshd has encoded it. */
    pki_sha256(buf_blob(&raw), ret);
    free(url);
}

static bool put_token(const struct key_search *s, char token, struct buf *out)
{
    const char *const names = "%uhtk", *name = token == '\0' ? NULL : strchr(names, token);
    const char *const values[] = {"%", s->account->pw_name, s->account->pw_dir, s->key.type,
                                  s->key.base64};
    if (name != NULL) {
        buf_add_str(out, values[name - names]);
    } else if (token == 'U') {
        buf_add_int(out, s->account->pw_uid);
    } else if (token == 'f') {
        uint8_t hash[PKI_HASH_BYTES];
        offered_key_hash(s->key, hash);
        ssh_put_fingerprint(blob_of(hash, sizeof hash), out);
    }
    return name != NULL || token == 'U' || token == 'f';
}

/* Splits a setting into words as sshd does, and expands their tokens. The caller frees the words, also after an error. */
static int expand_words(const struct key_search *s, const char *setting, char *out[WORDS_MAX + 1])
{
    const char *at = setting;
    bool valid = true;
    for (size_t count = 0; valid && *(at += strspn(at, " \t")) != '\0'; count++) {
        char quote = '\0';
        AUTO_BUF(word, WORD_MAX);
        for (; valid && *at != '\0' && (quote != '\0' || strchr(" \t", *at) == NULL); at++) {
            if (*at == '\\' && at[1] != '\0' && strchr(quote ? "\\'\"" : "\\'\" ", at[1]) != NULL) {
                buf_add(&word, ++at, 1);
            } else if (*at == quote) {
                quote = '\0';
            } else if (quote == '\0' && (*at == '"' || *at == '\'')) {
                quote = *at;
            } else if (*at == '%') {
                valid = put_token(s, *++at, &word);
            } else {
                buf_add(&word, at, 1);
            }
        }
        valid = valid && quote == '\0' && word.err == 0 && count < WORDS_MAX;
        out[count] = valid ? xstrdup(buf_cstr(&word)) : NULL;
    }
    return valid ? 0
                 : errmsg_set(s->em, -ERR_UNSUPPORTED, "cannot expand sshd's setting %s", setting);
}

static void free_words(char **words)
{
    for (; *words != NULL; words++) {
        free(*words);
    }
}

/* --- in the child process --- */

bool sshd_become_user(const struct passwd *user)
{
    return user != NULL && initgroups(user->pw_name, user->pw_gid) == 0 &&
           setgid(user->pw_gid) == 0 && setuid(user->pw_uid) == 0;
}

static bool is_protected(const struct stat *st, const struct passwd *account)
{
    return (st->st_uid == 0 || st->st_uid == account->pw_uid) && (st->st_mode & 022) == 0;
}

/* The rule of StrictModes: only the account and root can modify the file and its directories, up to the home directory. The open file
 * is checked too, because the path may have changed since. */
static bool has_strict_modes(const char *path, struct stat st, const struct passwd *account)
{
    char at[PATH_MAX], home[PATH_MAX];
    const bool has_home = realpath(account->pw_dir, home) != NULL;
    if (!is_protected(&st, account) || realpath(path, at) == NULL) {
        return false;
    }
    while (stat(at, &st) == 0 && is_protected(&st, account)) {
        char *slash = strrchr(at, '/');
        if (at[1] == '\0' || (has_home && strcmp(at, home) == 0)) {
            return true;
        }
        slash[slash == at] = '\0';
    }
    return false;
}

static int source_failed(const struct key_search *s, const char *source)
{
    return errmsg_set(s->em, -ERR_IO, "cannot get the keys from %s", source);
}

static bool child_succeeds(pid_t child)
{
    int status = -1;
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

/* Reads to the end, so that the source can exit normally, and closes fd.
 * A line that is too long ends the search, because it may be the key's. */
static int search_lines(const struct key_search *s, int fd, const char *source)
{
    FILE *lines = fdopen(fd, "r");
    CHECK(lines != NULL);
    char *line = xmalloc(KEY_LINE_MAX);
    size_t len = 0;
    int rc = -ERR_NOT_FOUND;
    for (int c = 0; c != EOF;) {
        c = getc_unlocked(lines);
        if (rc != -ERR_NOT_FOUND) {
            continue;
        }
        if (c == '\n' || c == EOF) {
            line[len] = '\0';
            len = 0;
            rc = restricted_key_parse(line, s->key, s->found, s->em);
        } else if (len + 1 < KEY_LINE_MAX) {
            line[len++] = (char)c;
        } else {
            rc = errmsg_set(s->em, -ERR_TOO_LARGE, "%s has a line of %d bytes or more", source,
                            KEY_LINE_MAX);
        }
    }
    if (ferror(lines)) {
        rc = source_failed(s, source);
    }
    (void)fclose(lines);
    free(line);
    return rc;
}

/* As in sshd, a file that is missing or unsafe counts as empty. */
static int search_key_file(const struct key_search *s, char *const *path)
{
    struct stat st;
    if (!sshd_become_user(s->account)) {
        return source_failed(s, *path);
    }
    const int fd = open(*path, O_RDONLY | O_NONBLOCK | O_NOCTTY);
    if (fd < 0) {
        return -ERR_NOT_FOUND;
    }
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode)) {
        if (!s->host->strict_modes || has_strict_modes(*path, st, s->account)) {
            return search_lines(s, fd, *path);
        }
        (void)dprintf(STDERR_FILENO, "rap: StrictModes ignores %s: other users can modify it\n",
                      *path);
    }
    close(fd);
    return -ERR_NOT_FOUND;
}

static _Noreturn void exec_key_command(const struct key_search *s, char *const *argv, int out)
{
    char *name[WORDS_MAX + 1] = {NULL};
    const bool named = expand_words(s, s->host->user, name) == 0 && name[0] != NULL;
    const struct passwd *user = named ? getpwnam(name[0]) : NULL;
    if (user != NULL && dup2(out, STDOUT_FILENO) >= 0 && sshd_become_user(user) &&
        setenv("USER", user->pw_name, 1) == 0 && setenv("LOGNAME", user->pw_name, 1) == 0 &&
        setenv("HOME", user->pw_dir, 1) == 0) {
        (void)execv(argv[0], argv);
    }
    _exit(1);
}

/* The host's command may run as root, so its user does not parse the output. */
static int search_command_output(const struct key_search *s, char *const *argv)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return source_failed(s, argv[0]);
    }
    const pid_t command = fork();
    if (command == 0) {
        exec_key_command(s, argv, ends[1]);
    }
    close(ends[1]);
    if (!sshd_become_user(getpwnam(SSHD_UNPRIVILEGED_USER))) {
        close(ends[0]);
        return source_failed(s, argv[0]);
    }
    const int rc = search_lines(s, ends[0], argv[0]);
    if (!child_succeeds(command)) {
        return source_failed(s, argv[0]);
    }
    return rc;
}

/* --- as root --- */

struct search_result {
    int rc;
    struct restricted_key key;
    struct errmsg em;
};

/* The child has parsed untrusted text, so its result must not be able to add a field or a line to the answer for sshd. */
static int accept_result(const struct key_search *s, struct search_result *r, const char *source)
{
    r->em.text[sizeof r->em.text - 1] = '\0';
    r->key.command[sizeof r->key.command - 1] = '\0';
    r->key.options[sizeof r->key.options - 1] = '\0';
    if (r->rc == -ERR_NOT_FOUND) {
        return r->rc;
    }
    if (r->rc != 0) {
        return errmsg_set(s->em, -ERR_DENIED, "%s", r->em.text);
    }
    if (r->key.command[0] == '\0' || strpbrk(r->key.options, " \t\r\n") != NULL) {
        return source_failed(s, source);
    }
    *s->found = r->key;
    return 0;
}

static int search_source(const struct key_search *s,
                         int (*search)(const struct key_search *s, char *const *words),
                         char *const *words)
{
    struct search_result r = {.rc = -ERR_IO};
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return file_errno("read", words[0], s->em);
    }
    const pid_t child = fork();
    if (child == 0) {
        close(ends[0]);
        /* The child must not keep the standard output, which sshd reads. */
        if (dup2(ends[1], STDOUT_FILENO) < 0) {
            _exit(1);
        }
        r.rc = search(&(struct key_search){s->host, s->account, s->key, &r.key, &r.em}, words);
        _exit(write(STDOUT_FILENO, &r, sizeof r) == sizeof r ? 0 : 1);
    }
    close(ends[1]);
    FILE *from_child = fdopen(ends[0], "r");
    CHECK(from_child != NULL);
    const bool complete = fread(&r, sizeof r, 1, from_child) == 1;
    (void)fclose(from_child);
    if (!child_succeeds(child) || !complete) {
        return source_failed(s, words[0]);
    }
    return accept_result(s, &r, words[0]);
}

static int search_files(const struct key_search *s)
{
    char *names[WORDS_MAX + 1] = {NULL};
    int rc = expand_words(s, s->host->key_files, names);
    rc = rc != 0 ? rc : -ERR_NOT_FOUND;
    for (char **name = names; rc == -ERR_NOT_FOUND && *name != NULL; name++) {
        char *path = **name == '/' ? xstrdup(*name) : path_join(s->account->pw_dir, *name);
        if (strcasecmp(*name, "none") != 0) {
            rc = search_source(s, search_key_file, &path);
        }
        free(path);
    }
    free_words(names);
    return rc;
}

static int search_command(const struct key_search *s)
{
    char *argv[WORDS_MAX + 1] = {NULL};
    const char *chained = strstr(s->host->command, CHAINED_AFTER);
    if (chained == NULL || strstr(s->host->command, SSHD_KEYS_COMMAND) == NULL) {
        return -ERR_NOT_FOUND;
    }
    int rc = expand_words(s, chained + strlen(CHAINED_AFTER), argv);
    if (rc == 0) {
        rc = argv[0] == NULL ? -ERR_NOT_FOUND : sshd_check_program(argv[0], s->em);
    }
    if (rc == 0) {
        rc = search_source(s, search_command_output, argv);
    }
    free_words(argv);
    return rc;
}

int restricted_key_find(const struct sshd_settings *host, const struct passwd *account,
                        struct offered_key key, struct restricted_key *ret, struct errmsg *em)
{
    const struct key_search s = {host, account, key, ret, em};
    int rc = search_files(&s);
    if (rc == -ERR_NOT_FOUND) {
        rc = search_command(&s);
    }
    return rc == -ERR_NOT_FOUND ? errmsg_set(em, rc, "the account does not have this key") : rc;
}
