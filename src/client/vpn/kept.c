#include "client/vpn/kept.h"

#include "json/json.h"
#include "client/daemon/background.h"
#include "base/file.h"
#include "base/text.h"

#include <dirent.h>
#include <errno.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MAX (64u << 10)
#define SUFFIX ".json"
#define PASSING_MIN_MS 1000u
#define PASSING_MAX_MS 15000u
#define REFUSED_MIN_MS 5000u
#define REFUSED_MAX_MS 300000u

/* Where a login is, and how the node of a person's computer goes out. */
static const char *const variables[] = {"HOME",        "XDG_CONFIG_HOME", "XDG_DATA_HOME",
                                        "https_proxy", "HTTPS_PROXY",     "all_proxy",
                                        "ALL_PROXY",   "no_proxy",        "NO_PROXY"};

/* --- names and places --- */

bool kept_is_name(const char *resource)
{
    const size_t len = strlen(resource);
    return len > 0 && len <= RESOURCE_TEXT_MAX && strchr("._-/", resource[0]) == NULL &&
           strspn(resource, "abcdefghijklmnopqrstuvwxyz0123456789._-/") == len;
}

static void replace(char *text, char from, char to)
{
    for (char *p = strchr(text, from); p != NULL; p = strchr(p, from)) {
        *p = to;
    }
}

void kept_instance(const char *resource, char out[RESOURCE_TEXT_MAX + 1])
{
    CHECK(kept_is_name(resource));
    text_copy(out, RESOURCE_TEXT_MAX + 1, blob_str(resource));
    replace(out, '/', ':');
}

bool kept_resource(struct blob instance, char out[RESOURCE_TEXT_MAX + 1])
{
    text_copy(out, RESOURCE_TEXT_MAX + 1, instance);
    replace(out, ':', '/');
    return instance.len <= RESOURCE_TEXT_MAX && kept_is_name(out);
}

/* The caller frees these three. */
static char *wanted_dir(uid_t uid)
{
    const struct passwd *who = uid == 0 ? NULL : getpwuid(uid);
    return uid == 0 ? xstrdup("/etc/rap/kept")
                    : xasprintf("%s/.config/rap/kept", who == NULL ? "/nonexistent" : who->pw_dir);
}

static char *state_dir(uid_t uid)
{
    return uid == 0 ? xstrdup("/run/rap-connect")
                    : xasprintf("/run/user/%lu/rap-connect", (unsigned long)uid);
}

static char *file_in(char *(*dir_of)(uid_t uid), uid_t uid, const char *resource)
{
    char instance[RESOURCE_TEXT_MAX + 1];
    char *dir = dir_of(uid);
    kept_instance(resource, instance);
    char *path = xasprintf("%s/%s" SUFFIX, dir, instance);
    free(dir);
    return path;
}

/* --- files --- */

/* doc: initialised here; the caller ends it, on errors too. */
static int load(const char *path, struct buf *doc, struct errmsg *em)
{
    struct buf text;
    buf_init(&text, FILE_MAX);
    buf_init(doc, FILE_MAX);
    int rc = file_read(path, &text, em);
    if (rc == 0 && json_to_doc(buf_blob(&text), doc, NULL) != 0) {
        rc = errmsg_set(em, -ERR_CORRUPT, "file %s is corrupt", path);
    }
    buf_fini(&text);
    return rc;
}

static int store(const char *path, struct blob doc, int mode, struct errmsg *em)
{
    struct buf text;
    buf_init(&text, FILE_MAX);
    int rc = json_from_doc(doc, JSON_NICE, &text);
    buf_add_str(&text, "\n");
    rc = rc != 0 ? errmsg_set(em, rc, "cannot write %s: the content is too large", path)
                 : file_write_atomic(path, buf_blob(&text), mode, em);
    buf_fini(&text);
    return rc;
}

/* Everybody on a host may see what root keeps: they all reach it. */
static int make_dir(char *(*dir_of)(uid_t uid), struct errmsg *em)
{
    char *dir = dir_of(geteuid());
    int rc = 0;
    if (geteuid() != 0) {
        rc = file_mkdirs(dir, em);
    } else {
        const mode_t old = umask(022);
        char *last = strrchr(dir, '/');
        *last = '\0';
        (void)mkdir(dir, 0755);
        *last = '/';
        rc = mkdir(dir, 0755) == 0 || errno == EEXIST ? 0 : file_errno("make", dir, em);
        (void)umask(old);
    }
    free(dir);
    return rc;
}

/* The last file takes its folder with it. */
static int remove_from(char *(*dir_of)(uid_t uid), const char *resource, struct errmsg *em)
{
    char *dir = dir_of(geteuid());
    char *path = file_in(dir_of, geteuid(), resource);
    int rc = unlink(path) == 0 || errno == ENOENT ? 0 : file_errno("remove", path, em);
    (void)rmdir(dir);
    free(path);
    free(dir);
    return rc;
}

/* --- what is wanted --- */

int kept_write(const struct kept *k, struct errmsg *em)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d, environment;
    char *path = file_in(wanted_dir, geteuid(), k->resource);
    buf_init(&doc, FILE_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_uuid(&w, &d, "cluster_id", &k->cluster_id);
    mp_doc_bool(&w, &d, "as_host", k->as_host);
    mp_doc_bool(&w, &d, "kill_switch", k->kill_switch);
    mp_doc_str(&w, &d, "context", k->context);
    mp_doc_str(&w, &d, "data_dir", k->data_dir);
    mp_doc_key(&w, &d, "environment");
    mp_doc_begin(&w, &environment);
    for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
        const char *value = getenv(variables[i]);
        if (value != NULL) {
            mp_doc_str(&w, &environment, variables[i], value);
        }
    }
    mp_doc_end(&w, &environment);
    mp_doc_end(&w, &d);
    int rc = make_dir(wanted_dir, em);
    rc = rc != 0 ? rc : store(path, buf_blob(&doc), 0600, em); /* a proxy may have a password */
    buf_fini(&doc);
    free(path);
    return rc;
}

static void take_variables(struct blob environment)
{
    char value[DEVICE_PATH_MAX];
    for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
        mp_find_str(environment, variables[i], value, sizeof value);
        (void)(value[0] == '\0' ? unsetenv(variables[i]) : setenv(variables[i], value, 1));
    }
}

static int read_wanted(const char *resource, bool enter, struct kept *ret, struct errmsg *em)
{
    struct buf doc;
    struct kept k = {.as_host = false};
    char id[UUID_TEXT_MAX];
    char *path = file_in(wanted_dir, geteuid(), resource);
    int rc = load(path, &doc, em);
    text_copy(k.resource, sizeof k.resource, blob_str(resource));
    mp_find_str(buf_blob(&doc), "cluster_id", id, sizeof id);
    k.as_host = mp_find_bool(buf_blob(&doc), "as_host");
    k.kill_switch = mp_find_bool(buf_blob(&doc), "kill_switch");
    mp_find_str(buf_blob(&doc), "context", k.context, sizeof k.context);
    mp_find_str(buf_blob(&doc), "data_dir", k.data_dir, sizeof k.data_dir);
    if (rc == 0 && (uuid_parse(id, &k.cluster_id) != 0 || k.context[0] == '\0')) {
        rc = errmsg_set(em, -ERR_CORRUPT, "file %s is corrupt", path);
    }
    if (rc == 0 && enter) {
        take_variables(mp_find(buf_blob(&doc), "environment"));
    }
    if (rc == 0) {
        *ret = k;
    }
    buf_fini(&doc);
    free(path);
    return rc;
}

int kept_read(const char *resource, struct kept *ret, struct errmsg *em)
{
    return read_wanted(resource, false, ret, em);
}

int kept_enter(const char *resource, struct kept *ret, struct errmsg *em)
{
    return read_wanted(resource, true, ret, em);
}

int kept_remove(const char *resource, struct errmsg *em)
{
    return remove_from(wanted_dir, resource, em);
}

/* Beside a folder that comes and goes. The caller frees it. */
static char *lock_path(void)
{
    char *dir = geteuid() == 0 ? state_dir(0) : wanted_dir(geteuid());
    char *path = xasprintf("%s.lock", dir);
    free(dir);
    return path;
}

int kept_lock(void)
{
    int lock = -1;
    char *dir = lock_path(), *last = strrchr(dir, '/');
    *last = '\0';
    (void)background_lock(&(struct background){.dir = dir, .lock = last + 1}, &lock, NULL);
    free(dir);
    return lock;
}

void kept_unlock(int lock)
{
    char *path = lock_path();
    if (lock >= 0) {
        (void)unlink(path);
        close(lock);
    }
    free(path);
}

bool kept_exists(uid_t uid, const char *resource)
{
    char *wanted = file_in(wanted_dir, uid, resource), *state = file_in(state_dir, uid, resource);
    const bool there = file_exists(wanted) || file_exists(state);
    free(state);
    free(wanted);
    return there;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void add_names(char *(*dir_of)(uid_t uid), uid_t uid, struct kept_names *names)
{
    char *path = dir_of(uid);
    DIR *dir = opendir(path);
    const struct dirent *e;
    const size_t before = names->count, size = sizeof names->of[0];
    while (dir != NULL && names->count < KEPT_MAX && (e = readdir(dir)) != NULL) {
        const char *dot = strrchr(e->d_name, '.');
        char *name = names->of[names->count];
        if (dot != NULL && strcmp(dot, SUFFIX) == 0 &&
            kept_resource(blob_of(e->d_name, (size_t)(dot - e->d_name)), name) &&
            bsearch(name, names->of, before, size, by_name) == NULL) {
            names->count++;
        }
    }
    qsort(names->of, names->count, size, by_name);
    if (dir != NULL) {
        (void)closedir(dir);
    }
    free(path);
}

void kept_list(uid_t uid, struct kept_names *ret)
{
    ret->count = 0;
    add_names(wanted_dir, uid, ret);
    add_names(state_dir, uid, ret);
}

/* --- how it is now --- */

void kept_state_read(uid_t uid, const char *resource, struct kept_state *ret)
{
    struct buf doc;
    char *path = file_in(state_dir, uid, resource);
    (void)load(path, &doc, NULL);
    const struct blob b = buf_blob(&doc);
    const int64_t pause_ms = mp_find_int(b, "pause_ms");
    *ret = (struct kept_state){
        .pid = (pid_t)mp_find_int(b, "pid"),
        .connected = mp_find_bool(b, "connected"),
        .since_ms = mp_find_int(b, "since_ms"),
        .next_try_ms = mp_find_int(b, "next_try_ms"),
        .pause_ms = pause_ms >= 0 && pause_ms <= REFUSED_MAX_MS ? (uint32_t)pause_ms : 0};
    mp_find_str(b, "network", ret->network, sizeof ret->network);
    mp_find_str(b, "network6", ret->network6, sizeof ret->network6);
    mp_find_str(b, "device", ret->device, sizeof ret->device);
    mp_find_str(b, "code", ret->code, sizeof ret->code);
    mp_find_str(b, "why", ret->why, sizeof ret->why);
    mp_find_str(b, "next", ret->next, sizeof ret->next);
    buf_fini(&doc);
    free(path);
}

int kept_state_write(const char *resource, const struct kept_state *s, struct errmsg *em)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    char *path = file_in(state_dir, geteuid(), resource);
    buf_init(&doc, FILE_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_int(&w, &d, "pid", s->pid);
    mp_doc_bool(&w, &d, "connected", s->connected);
    mp_doc_int(&w, &d, "since_ms", s->since_ms);
    mp_doc_int(&w, &d, "next_try_ms", s->next_try_ms);
    mp_doc_int(&w, &d, "pause_ms", s->pause_ms);
    mp_doc_str(&w, &d, "network", s->network);
    mp_doc_str(&w, &d, "network6", s->network6);
    mp_doc_str(&w, &d, "device", s->device);
    mp_doc_str(&w, &d, "code", s->code);
    mp_doc_str(&w, &d, "why", s->why);
    mp_doc_str(&w, &d, "next", s->next);
    mp_doc_end(&w, &d);
    int rc = make_dir(state_dir, em);
    rc = rc != 0 ? rc : store(path, buf_blob(&doc), 0644, em);
    buf_fini(&doc);
    free(path);
    return rc;
}

void kept_state_remove(const char *resource)
{
    (void)remove_from(state_dir, resource, NULL);
}

uint32_t kept_pause_ms(uint32_t before_ms, int rc)
{
    const bool passing = err_retryable(rc) || rc == -ERR_NO_SERVICE;
    const uint32_t min_ms = passing ? PASSING_MIN_MS : REFUSED_MIN_MS;
    const uint32_t max_ms = passing ? PASSING_MAX_MS : REFUSED_MAX_MS;
    return before_ms >= max_ms / 2 ? max_ms : before_ms * 2 < min_ms ? min_ms : before_ms * 2;
}
