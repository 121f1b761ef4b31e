#include "agent/workload/container_image.h"

#include "agent/workload/data_dir.h"

#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_MAX_BYTES (1u << 20)

struct container_report *container_report_new(void)
{
    void *shared = mmap(NULL, sizeof(struct container_report), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    CHECK(shared != MAP_FAILED);
    return shared;
}

static bool parse_id(const char *text, unsigned *ret)
{
    char *end;
    const unsigned long long value = strtoull(text, &end, 10);
    if (text[0] < '0' || text[0] > '9' || *end != '\0' || value >= UINT32_MAX) {
        return false;
    }
    *ret = (unsigned)value;
    return true;
}

int container_signal_number(const char *text)
{
    const char *name = strncasecmp(text, "SIG", 3) == 0 ? text + 3 : text;
    unsigned number = 0;
    if (parse_id(name, &number)) {
        return number < NSIG ? (int)number : 0;
    }
    if (strncasecmp(name, "RTMIN", 5) == 0 &&
        (name[5] == '\0' || (name[5] == '+' && parse_id(name + 6, &number)))) {
        return number <= (unsigned)(SIGRTMAX - SIGRTMIN) ? SIGRTMIN + (int)number : 0;
    }
    for (int sig = 1; sig < NSIG; sig++) {
        const char *known = sigabbrev_np(sig);
        if (known != NULL && strcasecmp(known, name) == 0) {
            return sig;
        }
    }
    return 0;
}

enum engine_errors { ERRORS_TO_LOG, ERRORS_DISCARDED };

/* Runs an engine command and replaces the content of `output` with its standard output. True: it succeeded. */
static bool run_engine(const char *const *argv, enum engine_errors errors, struct buf *output)
{
    uint8_t block[4096];
    int ends[2], status = -1;
    buf_clear(output);
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    const pid_t pid = fork();
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* a stop of the workload cancels the command */
        const int log = errors == ERRORS_TO_LOG ? 2 : open("/dev/null", O_WRONLY | O_CLOEXEC);
        if (log >= 0 && dup2(log, 2) == 2 && dup2(ends[1], 1) == 1) {
            (void)execv(argv[0], (char *const *)(uintptr_t)argv);
        }
        _exit(127);
    }
    close(ends[1]);
    for (ssize_t n = read(ends[0], block, sizeof block); n > 0;
         n = read(ends[0], block, sizeof block)) {
        buf_add(output, block, (size_t)n);
    }
    close(ends[0]);
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

#define ENGINE(...) ((const char *const[]){engine, __VA_ARGS__, NULL})

/* The output is the image's stop signal and its user, each on one line. */
static bool inspect_image(const char *engine, const char *image, enum engine_errors errors,
                          struct buf *output)
{
    return run_engine(
        ENGINE("image", "inspect", "--format={{.Config.StopSignal}}\n{{.Config.User}}", image),
        errors, output);
}

static int fetch_image(const char *engine, const struct workload_spec *s, struct buf *output,
                       struct errmsg *em)
{
    if (s->pull != PULL_ALWAYS && inspect_image(engine, s->image, ERRORS_DISCARDED, output)) {
        return 0;
    }
    if (s->pull != PULL_NEVER &&
        !run_engine(ENGINE("pull", "--quiet", s->image), ERRORS_TO_LOG, output)) {
        return errmsg_set(em, -ERR_IO, "cannot pull image %s; the workload's log has the cause",
                          s->image);
    }
    if (!inspect_image(engine, s->image, ERRORS_TO_LOG, output)) {
        return errmsg_set(em, -ERR_NOT_FOUND, "image %s is not available on this host%s", s->image,
                          s->pull == PULL_NEVER ? ", and the manifest has `pull: never`" : "");
    }
    return 0;
}

/* The engine delivers /etc/passwd as a tar archive. With its padding turned into line breaks, the archive is a passwd
 * file with some invalid lines, which the C library skips. */
static bool find_in_archive(struct buf *archive, const char *user, unsigned *ret_uid,
                            unsigned *ret_gid)
{
    for (size_t i = 0; i < archive->len; i++) {
        archive->data[i] = archive->data[i] == '\0' ? '\n' : archive->data[i];
    }
    FILE *file = archive->len == 0 ? NULL : fmemopen(archive->data, archive->len, "r");
    if (file == NULL) {
        return false;
    }
    const struct passwd *entry = fgetpwent(file);
    while (entry != NULL && strcmp(entry->pw_name, user) != 0) {
        entry = fgetpwent(file);
    }
    if (entry != NULL) {
        *ret_uid = entry->pw_uid;
        *ret_gid = entry->pw_gid;
    }
    (void)fclose(file);
    return entry != NULL;
}

/* The temporary container never runs. It has the workload's container name, so the supervisor removes it if this process
 * is killed. */
static int find_image_user(const char *engine, const char *name, const char *image,
                           const char *user, unsigned *ret_uid, unsigned *ret_gid,
                           struct errmsg *em)
{
    char *passwd = xasprintf("%s:/etc/passwd", name);
    AUTO_BUF(output, OUTPUT_MAX_BYTES);
    const bool found = run_engine(ENGINE("create", "--name", name, "--network=host", image, "none"),
                                  ERRORS_TO_LOG, &output) &&
                       run_engine(ENGINE("cp", passwd, "-"), ERRORS_TO_LOG, &output) &&
                       find_in_archive(&output, user, ret_uid, ret_gid);
    /* If the removal fails, the engine refuses to start a container of the same name, and logs why. */
    (void)run_engine(ENGINE("rm", "--volumes", name), ERRORS_DISCARDED, &output);
    free(passwd);
    return found ? 0
                 : errmsg_set(em, -ERR_NOT_FOUND, "user %s is not in /etc/passwd of image %s", user,
                              image);
}

/* An image that starts as root sets the owners in /data itself. */
static int give_to_user(const struct child_start *c, const char *engine, const char *name,
                        const char *user_and_group, struct errmsg *em)
{
    char user[128];
    unsigned uid = 0, gid = 0;
    const size_t len = strcspn(user_and_group, ":");
    text_copy(user, sizeof user, blob_of(user_and_group, len));
    if (user[0] != '\0' && strcmp(user, "root") != 0 && !parse_id(user, &uid)) {
        const int rc = find_image_user(engine, name, c->spec->image, user, &uid, &gid, em);
        if (rc != 0) {
            return rc;
        }
    }
    if (uid == 0) {
        return 0;
    }
    if (user_and_group[len] == ':') {
        (void)parse_id(user_and_group + len + 1, &gid); /* the owner's rights suffice for a name */
    }
    if (fchown(STDOUT_FILENO, uid, gid) != 0) {
        return errmsg_set(em, -ERR_IO, "cannot give the log pipe to uid %u", uid);
    }
    return data_dir_set_owner(c->own, uid, gid, em);
}

bool container_image_prepare(const struct child_start *c, const char *engine, const char *name)
{
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(output, OUTPUT_MAX_BYTES);
    int rc = fetch_image(engine, c->spec, &output, &em);
    if (rc == 0) {
        char *lines = xstrdup(buf_cstr(&output)), *rest = lines;
        c->container->stop_signal = container_signal_number(strsep(&rest, "\n"));
        const char *image_user = rest == NULL ? "" : strsep(&rest, "\n");
        rc = give_to_user(c, engine, name, c->spec->user != NULL ? c->spec->user : image_user, &em);
        free(lines);
    }
    if (rc != 0) {
        text_copy(c->container->error, sizeof c->container->error, blob_str(em.text));
    }
    return rc == 0;
}
