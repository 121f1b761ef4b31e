#include "agent/accounts/unix_account.h"

#include "agent/accounts/processes.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/os/files.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <shadow.h>
#include <sys/stat.h>

#define LOCKED_DATE "1970-01-02" /* day 1 in /etc/shadow, where 0 is ambiguous */
#define GECOS_COPY HELPER_STATE_DIR "/%s.%u" /* identifies an account after chfn has replaced its comment */
#define SHADOW_DAY_MS 86400000
#define TOOL_TIMEOUT_MS 20000 /* usermod waits 15 s for its lock, and the watchdog allows 30 s. */
#define RUN_TOOL(em, ...) tool_run(TOOL_ARGV(__VA_ARGS__), TOOL_TIMEOUT_MS, NULL, em)

struct unix_account *unix_accounts_find(const struct unix_accounts *host, struct blob name)
{
    for (size_t i = 0; i < host->count; i++) {
        if (blob_equal(blob_str(host->all[i].name), name)) {
            return &host->all[i];
        }
    }
    return NULL;
}

static void read_passwd(FILE *f, struct unix_accounts *host)
{
    for (const struct passwd *pw; (pw = fgetpwent(f)) != NULL;) {
        char path[128];
        AUTO_BUF(copy, 128);
        (void)snprintf(path, sizeof path, GECOS_COPY, pw->pw_name, pw->pw_uid);
        const bool has_mark = strncmp(pw->pw_gecos, PERSONAL_GECOS, strlen(PERSONAL_GECOS)) == 0;
        if (personal_name_is_valid(blob_str(pw->pw_name)) && pw->pw_uid >= PERSONAL_UID_MIN &&
            (has_mark || file_read(path, &copy, NULL) == 0)) {
            host->all = xrealloc(host->all, (host->count + 1) * sizeof *host->all);
            struct unix_account *a = &host->all[host->count++];
            *a = (struct unix_account){.uid = pw->pw_uid, .lost_gecos = !has_mark};
            text_copy(a->name, sizeof a->name, blob_str(pw->pw_name));
            text_copy(a->gecos, sizeof a->gecos,
                      has_mark ? blob_str(pw->pw_gecos) : buf_blob(&copy));
            text_copy(a->home, sizeof a->home, blob_str(pw->pw_dir));
        }
    }
}

static void read_shadow(FILE *f, struct unix_accounts *host)
{
    for (const struct spwd *sp; (sp = fgetspent(f)) != NULL;) {
        struct unix_account *a = unix_accounts_find(host, blob_str(sp->sp_namp));
        if (a != NULL && !a->lost_gecos) {
            a->open = sp->sp_expire < 0 || sp->sp_expire > clock_wall_ms() / SHADOW_DAY_MS + 1;
            a->locked = sp->sp_expire == 1;
        }
    }
}

static void read_group(FILE *f, struct unix_accounts *host)
{
    for (const struct group *gr; (gr = fgetgrent(f)) != NULL;) {
        const struct blob name = blob_str(gr->gr_name);
        if (personal_group_is_valid(name) && account_list_has(host->allowed_groups, name)) {
            (void)account_list_add(host->groups, SSH_LOGINS_MAX_BYTES, name);
        }
        for (char **member = gr->gr_mem; *member != NULL; member++) {
            struct unix_account *a = unix_accounts_find(host, blob_str(*member));
            if (a != NULL) {
                a->open = account_list_add(a->groups, SSH_LOGINS_MAX_BYTES, name) && a->open;
                a->locked = false; /* Locking also removes all groups. */
            }
        }
    }
}

static int read_database(const char *path, void (*parse)(FILE *, struct unix_accounts *),
                         struct unix_accounts *host, struct errmsg *em)
{
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        return file_errno("read", path, em);
    }
    parse(f, host);
    const int rc = feof(f) ? 0 : file_errno("read", path, em);
    (void)fclose(f);
    return rc;
}

int unix_accounts_read(struct unix_accounts *host, struct errmsg *em)
{
    int rc;
    if ((rc = read_database("/etc/passwd", read_passwd, host, em)) != 0 ||
        (rc = read_database("/etc/shadow", read_shadow, host, em)) != 0) {
        return rc;
    }
    return read_database("/etc/group", read_group, host, em);
}

/* Reads a path such as "\nHOME=/" from useradd's defaults. ret is unchanged if they have none. */
static void read_useradd_default(const char *start, char ret[128])
{
    AUTO_BUF(text, 1U << 16);
    buf_add_str(&text, "\n");
    (void)file_read("/etc/default/useradd", &text, NULL);
    for (const char *line = buf_cstr(&text); (line = strstr(line, start)) != NULL; line++) {
        (void)sscanf(strchr(line, '/'), "%127s", ret);
    }
}

/* A home that does not exist yet is no collision. */
static enum account_refusal check_home(const struct unix_account *a, struct errmsg *em)
{
    struct stat st;
    if (lstat(a->home, &st) != 0) {
        const bool is_absent = file_errno("read", a->home, em) == -ERR_NOT_FOUND;
        return is_absent ? ACCOUNT_REFUSAL_NONE : ACCOUNT_REFUSAL_FAILED;
    }
    const bool is_own = S_ISDIR(st.st_mode) && st.st_uid == a->uid;
    return is_own ? ACCOUNT_REFUSAL_NONE : ACCOUNT_REFUSAL_HOME_TAKEN;
}

/* After an interrupted `useradd -m`, nothing tells a partial home from a complete one. Here, only a complete one gets the name. */
static int make_home(const struct unix_account *a, struct errmsg *em)
{
    char skeleton[128] = "/etc/skel", parent[sizeof a->home], draft[sizeof a->home + 8], owner[32];
    read_useradd_default("\nSKEL=/", skeleton);
    (void)snprintf(draft, sizeof draft, "%s.XXXXXX", a->home);
    (void)snprintf(owner, sizeof owner, "+%u:+%u", a->uid, a->uid);
    text_copy(parent, sizeof parent, blob_str(a->home));
    const char *folder = dirname(parent);
    int rc;
    if (!file_exists(folder) && (rc = RUN_TOOL(em, "mkdir", "-p", "--", folder)) != 0) {
        return rc;
    }
    if (mkdtemp(draft) == NULL) {
        return file_errno("create", draft, em);
    }
    if ((file_exists(skeleton) && (rc = RUN_TOOL(em, "cp", "-RHT", skeleton, draft)) != 0) ||
        (file_exists("/sys/fs/selinux/enforce") &&
         (rc = RUN_TOOL(em, "restorecon", "-RF", draft)) != 0) ||
        (rc = RUN_TOOL(em, "chown", "-hR", owner, draft)) != 0 ||
        (rc = file_rename(draft, a->home, em)) != 0) {
        (void)os_remove_tree(draft);
    }
    return rc;
}

/* Takes the result of a lookup, with its errno. A name service that fails may know the name or the number. */
static enum account_refusal check_unknown(const void *entry, enum account_refusal if_known,
                                          struct errmsg *em)
{
    const int error = errno;
    errno = 0; /* for the next lookup */
    if (entry != NULL) {
        return if_known;
    }
    if (error == 0 || error == ENOENT) {
        return ACCOUNT_REFUSAL_NONE;
    }
    (void)errmsg_set(em, -ERR_IO, "cannot query the name service: %s", strerror(error));
    return ACCOUNT_REFUSAL_FAILED;
}

enum account_refusal unix_account_create(const struct config_account *wanted,
                                         struct unix_account *a, struct errmsg *em)
{
    char parent[128] = "/home", id[16], copy[128];
    *a = (struct unix_account){
        .uid = (uint32_t)wanted->uid, .gecos = PERSONAL_GECOS, .locked = true};
    text_copy(a->name, sizeof a->name, wanted->name);
    uuid_format(&wanted->user_id, a->gecos + strlen(PERSONAL_GECOS));
    read_useradd_default("\nHOME=/", parent);
    (void)snprintf(a->home, sizeof a->home, "%s/%s", parent, a->name);
    (void)snprintf(id, sizeof id, "%u", a->uid);
    errno = 0;
    const struct group *gr = getgrnam(a->name);
    /* An interrupted run can leave the group behind. */
    const bool has_group = gr != NULL && gr->gr_gid == a->uid && gr->gr_mem[0] == NULL;
    enum account_refusal why;
    if ((!has_group && (why = check_unknown(gr, ACCOUNT_REFUSAL_NAME_TAKEN, em)) != 0) ||
        (why = check_unknown(getpwnam(a->name), ACCOUNT_REFUSAL_NAME_TAKEN, em)) != 0 ||
        (why = check_unknown(getpwuid(a->uid), ACCOUNT_REFUSAL_UID_TAKEN, em)) != 0 ||
        (!has_group &&
         (why = check_unknown(getgrgid(a->uid), ACCOUNT_REFUSAL_UID_TAKEN, em)) != 0) ||
        (why = check_home(a, em)) != 0) {
        return why;
    }
    (void)snprintf(copy, sizeof copy, GECOS_COPY, a->name, a->uid);
    (void)file_write_atomic(copy, blob_str(a->gecos), 0600,
                            NULL); /* A full /var must not prevent a login. */
    const char *shell = file_exists("/bin/bash") ? "/bin/bash" : "/bin/sh";
    if ((!has_group && RUN_TOOL(em, "groupadd", "-g", id, a->name) != 0) ||
        RUN_TOOL(em, "useradd", "-u", id, "-g", id, "-c", a->gecos, "-p", "*", "-e", LOCKED_DATE,
                 "-s", shell, "-d", a->home, "-M", "-l", "-K", "PASS_MAX_DAYS=-1", a->name) != 0) {
        return ACCOUNT_REFUSAL_FAILED;
    }
    return ACCOUNT_REFUSAL_NONE;
}

enum account_refusal unix_account_set(struct unix_account *a, bool open, const char *groups,
                                      struct errmsg *em)
{
    const bool unlocks = open && !a->open;
    const enum account_refusal refusal = unlocks ? check_home(a, em) : ACCOUNT_REFUSAL_NONE;
    if (refusal != ACCOUNT_REFUSAL_NONE) {
        return refusal;
    }
    if ((unlocks && !file_exists(a->home) && make_home(a, em) != 0) ||
        RUN_TOOL(em, "usermod", "-e", open ? "" : LOCKED_DATE, "-G", groups, a->name) != 0 ||
        (a->lost_gecos && RUN_TOOL(em, "usermod", "-c", a->gecos, a->name) != 0)) {
        return ACCOUNT_REFUSAL_FAILED;
    }
    log_info(LOG_AGENT, open ? "account open" : "account locked", "name=%s uid=%u groups=%s",
             a->name, a->uid, groups);
    text_copy(a->groups, sizeof a->groups, blob_str(groups));
    a->lost_gecos = false;
    a->open = open;
    a->locked = !open;
    return ACCOUNT_REFUSAL_NONE;
}

int unix_account_log_out(const struct unix_account *a, struct errmsg *em)
{
    char linger[64], user[64];
    (void)snprintf(linger, sizeof linger, "/var/lib/systemd/linger/%s", a->name);
    (void)snprintf(user, sizeof user, "/run/systemd/users/%u", a->uid);
    int rc = 0;
    if (file_exists(linger) && file_exists("/run/systemd/seats")) {
        rc = RUN_TOOL(em, "loginctl", "disable-linger", a->name);
    }
    if (rc != 0 || !file_exists(user)) {
        return rc;
    }
    rc = RUN_TOOL(em, "loginctl", "terminate-user", a->name);
    return file_exists(user) ? rc
                             : 0; /* It fails if logind has just released the user by itself. */
}
