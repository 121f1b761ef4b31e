#include "agent/workload/container.h"

#include "agent/workload/container_image.h"
#include "agent/workload/provided_files.h"

#include "base/clock.h"
#include "wire/workload_options.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define CLEAN_MS 10000
#define WATCHER_FILE "watcher" /* beside the directory that the container has */

/* Removes the container $1 with the engine $0. podman fails while it still waits for a conmon that has exited. After an interrupted
 * removal, podman lists the container and reserves its name, but cannot inspect it. */
#define REMOVE                                                            \
    "\"$0\" kill \"$1\" >/dev/null 2>&1; for i in 1 2 3 4 5 6 7 8 9; do " \
    "[ -n \"$(\"$0\" ps --all --quiet --filter \"name=$1\" 2>/dev/null)\" ] || break; " \
    "\"$0\" rm --force \"$1\" >/dev/null 2>&1 && break; sleep 0.3; done; "

struct args {
    char **list;
    size_t count;
};

static PRINTF_LIKE(2, 3) void add(struct args *a, const char *fmt, ...)
{
    char text[4 * WORKLOAD_MANIFEST_MAX];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    a->list = xrealloc((void *)a->list, (a->count + 2) * sizeof *a->list);
    a->list[a->count++] = xstrdup(text);
    a->list[a->count] = NULL;
}

void container_argv_free(char **argv)
{
    for (size_t i = 0; argv != NULL && argv[i] != NULL; i++) {
        free(argv[i]);
    }
    free((void *)argv);
}

static const char *engine(void)
{
    static const char *const known[] = {"/usr/bin/podman", "/usr/local/bin/podman",
                                        "/usr/bin/docker", "/usr/local/bin/docker"};
    const char *wanted = getenv("RAP_CONTAINERS"); /* where there are both */
    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        if (access(known[i], X_OK) == 0 &&
            (wanted == NULL || strcmp(strrchr(known[i], '/') + 1, wanted) == 0)) {
            return known[i];
        }
    }
    return NULL;
}

bool container_is_detached(void)
{
    const char *path = engine();
    return path != NULL && strstr(path, "podman") != NULL;
}

/* One name for a directory: several nodes may share a host. */
static void put_name(const struct child_start *c, char out[64])
{
    uint64_t hash = 14695981039346656037ull; /* FNV-1a */
    for (const char *p = c->own_dir; *p != '\0'; p++) {
        hash = (hash ^ (uint8_t)*p) * 1099511628211ull;
    }
    (void)snprintf(out, 64, "rap-%.32s-%08x", c->name, (unsigned)(hash >> 32));
}

bool container_is_watched_by(const struct child_start *c, pid_t pid)
{
    char text[16] = "";
    int fd = openat(c->own, "../" WATCHER_FILE, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd >= 0) {
        (void)!read(fd, text, sizeof text - 1);
        close(fd);
    }
    return strtol(text, NULL, 10) == pid;
}

/* Only what somebody approved is told to a node at all. */
static void add_privileges(struct args *a, char *const *list)
{
    bool may_create_devices = false;
    for (; list != NULL && *list != NULL; list++) {
        const char *capability = *list + (strncmp(*list, "CAP_", 4) == 0 ? 4 : 0);
        may_create_devices = may_create_devices || strcmp(capability, "MKNOD") == 0 ||
                             strcasecmp(capability, "all") == 0;
        if (strcmp(*list, "all") == 0) {
            add(a, "--privileged");
        } else {
            add(a, "%s=%s", (*list)[0] == '/' ? "--device" : "--cap-add", *list);
        }
    }
    /* Engines may grant it by default. A native program that inherits /data could open a device file there. */
    if (!may_create_devices) {
        add(a, "--cap-drop=MKNOD");
    }
}

static void add_expanded(struct args *a, const struct child_start *c, const char *option,
                         const char *text)
{
    char *expanded = provided_dirs_expand(c, text);
    add(a, "%s%s", option, expanded);
    free(expanded);
}

static void add_mounts(struct args *a, char *const *list)
{
    for (; list != NULL && *list != NULL; list++) {
        struct workload_mount m;
        CHECK(workload_mount_parse(*list, &m));
        add(a, "--mount=type=bind,source=%.*s,destination=%.*s%s", (int)m.source.len,
            (const char *)m.source.data, (int)m.target.len, (const char *)m.target.data,
            m.writable ? "" : ",readonly");
    }
}

/* kind and target are the directory of these files on the host and in the container (provided_files.h). */
static void add_provided_files(struct args *a, const struct child_start *c, char *const *list,
                               const char *kind, const char *target)
{
    if (list == NULL) {
        return;
    }
    add(a, "--volume=%s/" PROVIDED_FILES "/%s:%s:ro", c->dir_path, kind, target);
    for (size_t i = 0; list[i] != NULL; i++) {
        if (list[i][0] == '/') {
            add(a, "--volume=%s/" PROVIDED_FILES "/%s.%zu:%.*s:ro", c->dir_path, kind, i,
                (int)workload_entry_key(list[i]).len, list[i]);
        }
    }
}

static void add_variables(struct args *a, const struct child_start *c)
{
    const struct workload_spec *s = c->spec;
    add(a, "--env=RAP_WORKLOAD=%s", c->name);
    add(a, "--env=RAP_NODE=%s", c->node_name);
    for (size_t i = 0; provided_dir_variables[i] != NULL; i++) {
        char *path = provided_dir(c, i);
        add(a, "--env=%s=%s", provided_dir_variables[i], path);
        free(path);
    }
    for (size_t i = 0; s->env != NULL && s->env[i] != NULL; i++) {
        add_expanded(a, c, "--env=", s->env[i]);
    }
    if (s->secret_env != NULL) {
        add(a, "--env-file=%s/" PROVIDED_FILES "/env", c->dir_path);
    }
}

static void add_run(struct args *a, const struct child_start *c, const char *name)
{
    const struct workload_spec *s = c->spec;
    add(a, "run");
    add(a, "--rm");
    add(a, "--name=%s", name);
    if (container_is_detached()) {
        add(a, "--detach");
        add(a, "--log-driver=passthrough"); /* it writes into our log itself */
        add(a, "--conmon-pidfile=%s/../" WATCHER_FILE, c->own_dir);
    }
    add(a, "--network=host");
    add(a, "--security-opt=no-new-privileges");
    add_privileges(a, s->privileges);
    add(a, "--volume=%s:/data", c->own_dir);
    add_mounts(a, s->mounts);
    add_provided_files(a, c, s->config_files, "config", CONTAINER_CONFIG_DIR);
    add_provided_files(a, c, s->secrets, "secrets", CONTAINER_SECRETS_DIR);
    add(a, "--stop-timeout=%lld", (long long)(s->stop_ms + 999) / 1000);
    if (s->files != 0) {
        add(a, "--ulimit=nofile=%llu:%llu", (unsigned long long)s->files,
            (unsigned long long)s->files);
    }
    if (s->memory_bytes != 0) {
        add(a, "--memory=%llu", (unsigned long long)s->memory_bytes);
    }
    if (s->cpu_percent != 0) {
        add(a, "--cpus=%llu.%02llu", (unsigned long long)s->cpu_percent / 100,
            (unsigned long long)s->cpu_percent % 100);
    }
    if (s->processes != 0) {
        add(a, "--pids-limit=%llu", (unsigned long long)s->processes);
    }
    if (s->user != NULL) {
        add(a, "--user=%s", s->user);
    }
    if (s->dir != NULL) {
        add(a, "--workdir=%s", s->dir);
    }
    add_variables(a, c);
    if (s->entrypoint != NULL) {
        add_expanded(a, c, "--entrypoint=", s->entrypoint[0]);
    }
    add(a, "%s", s->image);
    for (size_t i = 1; s->entrypoint != NULL && s->entrypoint[i] != NULL; i++) {
        add_expanded(a, c, "", s->entrypoint[i]);
    }
}

int container_argv(const struct child_start *c, char ***ret, struct errmsg *em)
{
    const char *path = engine();
    struct args a = {.list = NULL};
    char name[64];
    if (path == NULL) {
        return errmsg_set(em, -ERR_UNSUPPORTED, "this host has neither podman nor docker");
    }
    if (geteuid() != 0) {
        return errmsg_set(
            em, -ERR_UNSUPPORTED,
            "containers require root, but workloads run as an unprivileged user on this host%s",
            child_to_be_root());
    }
    put_name(c, name);
    add(&a, "%s", path);
    if (c->probe) {
        add(&a, "exec");
        add(&a, "%s", name);
    } else {
        add_run(&a, c, name);
    }
    for (size_t i = 0; c->run != NULL && c->run[i] != NULL; i++) {
        add_expanded(&a, c, "", c->run[i]);
    }
    *ret = a.list;
    return 0;
}

bool container_prepare(const struct child_start *c)
{
    const char *path = c->run[0]; /* this process no longer has the variable that engine() reads */
    char name[64];
    put_name(c, name);
    /* A supervisor that was killed, or a client that had no time, may have left a container of this name. */
    const pid_t pid = fork();
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)execl("/bin/sh", "sh", "-c", REMOVE, path, name, (char *)NULL);
        _exit(127);
    }
    return pid > 0 && waitpid(pid, NULL, 0) == pid && container_image_prepare(c, path, name);
}

void container_put_env(char **env)
{
    static const char *const known[] = {"CONTAINERS_", "DOCKER_", "XDG_RUNTIME_DIR="};
    size_t n = 0;
    while (env[n] != NULL) {
        n++;
    }
    for (char **e = environ; *e != NULL; e++) {
        for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
            if (strncmp(*e, known[i], strlen(known[i])) == 0 && n < WORKLOAD_WORDS_MAX + 12) {
                env[n++] = xstrdup(*e);
            }
        }
    }
}

void container_clean(const struct child_start *c)
{
    const char *path = engine();
    char name[64];
    put_name(c, name);
    const pid_t pid = path == NULL ? -1 : fork();
    if (pid != 0) {
        const uint64_t until_ms = clock_mono_ms() + CLEAN_MS;
        while (pid > 0 && waitpid(pid, NULL, WNOHANG) == 0 && clock_mono_ms() < until_ms) {
            clock_pause_ms(20);
        }
        return;
    }
    int nowhere = open("/dev/null", O_RDWR);
    for (int i = 0; i < 3 && nowhere >= 0; i++) {
        (void)dup2(nowhere, i);
    }
    (void)setsid();
    (void)execl("/bin/sh", "sh", "-c", REMOVE, path, name, (char *)NULL);
    _exit(127);
}
