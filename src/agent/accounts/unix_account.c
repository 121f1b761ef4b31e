#include "agent/accounts/unix_account.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/notify.h"
#include "base/os/files.h"
#include "base/process/subprocess.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <shadow.h>
#include <sys/stat.h>

#define LOCKED_DATE "1970-01-02" /* day 1 in /etc/shadow, where 0 is ambiguous */
#define SHADOW_DAY_MS 86400000
#define TOOL_TIMEOUT_MS 20000 /* usermod waits 15 s for its lock, and the watchdog allows 30 s. */
#define RUN_TOOL(em, ...) run_tool((const char *const[]){__VA_ARGS__, NULL}, em)

static int run_tool(const char *const *argv, struct errmsg *em)
{
    AUTO_BUF(output, 1U << 16);
    notify_send("WATCHDOG=1");
    const struct subprocess tool = {
        .argv = argv, .err = SUBPROCESS_CAPTURE, .output = &output, .timeout_ms = TOOL_TIMEOUT_MS};
    const int status = subprocess_run(&tool, em);
    return status <= 0 ? status
                       : errmsg_set(em, -ERR_IO, "%s failed: %s", argv[0], buf_cstr(&output));
}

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
        if (personal_name_is_valid(blob_str(pw->pw_name)) && pw->pw_uid >= PERSONAL_UID_MIN &&
            strncmp(pw->pw_gecos, PERSONAL_GECOS, strlen(PERSONAL_GECOS)) == 0) {
            host->all = xrealloc(host->all, (host->count + 1) * sizeof *host->all);
            struct unix_account *a = &host->all[host->count++];
            *a = (struct unix_account){.uid = pw->pw_uid};
            text_copy(a->name, sizeof a->name, blob_str(pw->pw_name));
            text_copy(a->gecos, sizeof a->gecos, blob_str(pw->pw_gecos));
            text_copy(a->home, sizeof a->home, blob_str(pw->pw_dir));
        }
    }
}

static void read_shadow(FILE *f, struct unix_accounts *host)
{
    for (const struct spwd *sp; (sp = fgetspent(f)) != NULL;) {
        struct unix_account *a = unix_accounts_find(host, blob_str(sp->sp_namp));
        if (a != NULL) {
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
            if (a != NULL &&
                (!account_list_add(a->groups, SSH_LOGINS_MAX_BYTES, name) || a->locked)) {
                a->open = a->locked = false;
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
    const char *line = strstr(buf_cstr(&text), start);
    if (line != NULL) {
        (void)sscanf(strchr(line, '/'), "%127s", ret);
    }
}

/* -ERR_NOT_FOUND: there is no home yet. */
static int check_home(const struct unix_account *a, struct errmsg *em)
{
    struct stat st;
    if (lstat(a->home, &st) != 0) {
        return file_errno("read", a->home, em);
    }
    return S_ISDIR(st.st_mode) && st.st_uid == a->uid ? 0 : ACCOUNT_REFUSAL_HOME_TAKEN;
}

/* After an interrupted `useradd -m`, nothing tells a partial home from a complete one. Here, only a complete one gets the name. */
static int make_home(const struct unix_account *a, struct errmsg *em)
{
    char skeleton[128] = "/etc/skel", draft[sizeof a->home + 8], owner[32];
    read_useradd_default("\nSKEL=/", skeleton);
    (void)snprintf(draft, sizeof draft, "%s.XXXXXX", a->home);
    (void)snprintf(owner, sizeof owner, "+%u:+%u", a->uid, a->uid);
    if (mkdtemp(draft) == NULL) {
        return file_errno("create", draft, em);
    }
    int rc;
    if ((file_exists(skeleton) && (rc = RUN_TOOL(em, "cp", "-RHT", skeleton, draft)) != 0) ||
        (file_exists("/sys/fs/selinux/enforce") &&
         (rc = RUN_TOOL(em, "restorecon", "-RF", draft)) != 0) ||
        (rc = RUN_TOOL(em, "chown", "-hR", owner, draft)) != 0 ||
        (rc = file_rename(draft, a->home, em)) != 0) {
        (void)os_remove_tree(draft);
    }
    return rc;
}

/* A name service that fails may know the name or the number. */
static int nss_result(const void *entry, enum account_refusal refusal, struct errmsg *em)
{
    const int error = errno;
    errno = 0;
    if (entry != NULL) {
        return (int)refusal;
    }
    return error == 0 || error == ENOENT
               ? 0
               : errmsg_set(em, -ERR_IO, "cannot query the name service: %s", strerror(error));
}

int unix_account_create(const struct config_account *wanted, struct unix_account *a,
                        struct errmsg *em)
{
    char parent[128] = "/home", id[16];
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
    int rc;
    if ((!has_group && (rc = nss_result(gr, ACCOUNT_REFUSAL_NAME_TAKEN, em)) != 0) ||
        (rc = nss_result(getpwnam(a->name), ACCOUNT_REFUSAL_NAME_TAKEN, em)) != 0 ||
        (rc = nss_result(getpwuid(a->uid), ACCOUNT_REFUSAL_UID_TAKEN, em)) != 0 ||
        (!has_group && (rc = nss_result(getgrgid(a->uid), ACCOUNT_REFUSAL_UID_TAKEN, em)) != 0) ||
        ((rc = check_home(a, em)) != 0 && rc != -ERR_NOT_FOUND) ||
        (!has_group && (rc = RUN_TOOL(em, "groupadd", "-g", id, a->name)) != 0)) {
        return rc;
    }
    return RUN_TOOL(em, "useradd", "-u", id, "-g", id, "-c", a->gecos, "-p", "*", "-e", LOCKED_DATE,
                    "-s", file_exists("/bin/bash") ? "/bin/bash" : "/bin/sh", "-d", a->home, "-M",
                    "-l", "-K", "PASS_MAX_DAYS=-1", a->name);
}

int unix_account_set(struct unix_account *a, bool open, const char *groups, struct errmsg *em)
{
    int rc = open && !a->open ? check_home(a, em) : 0;
    if (rc == -ERR_NOT_FOUND) {
        rc = make_home(a, em);
    }
    if (rc != 0 ||
        (rc = RUN_TOOL(em, "usermod", "-e", open ? "" : LOCKED_DATE, "-G", groups, a->name)) != 0) {
        return rc;
    }
    log_info(LOG_AGENT, open ? "account open" : "account locked", "name=%s uid=%u groups=%s",
             a->name, a->uid, groups);
    a->open = open;
    a->locked = !open;
    return 0;
}

int unix_account_log_out(const struct unix_account *a, struct errmsg *em)
{
    char linger[64], user[64];
    (void)snprintf(linger, sizeof linger, "/var/lib/systemd/linger/%s", a->name);
    (void)snprintf(user, sizeof user, "/run/systemd/users/%u", a->uid);
    int rc;
    if ((file_exists(linger) && file_exists("/run/systemd/seats") &&
         (rc = RUN_TOOL(em, "loginctl", "disable-linger", a->name)) != 0) ||
        /* This fails if logind has just released the user by itself. */
        (file_exists(user) && (rc = RUN_TOOL(em, "loginctl", "terminate-user", a->name)) != 0 &&
         file_exists(user))) {
        return rc;
    }
    return 0;
}
