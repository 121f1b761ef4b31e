#include "agent/workload/parent.h"

#include "agent/workload/artifact.h"
#include "agent/workload/container.h"
#include "agent/workload/container_image.h"
#include "agent/workload/data_dir.h"
#include "agent/workload/parent_msg.h"
#include "agent/workload/provided_files.h"
#include "agent/workload/secret_bundle.h"
#include "agent/workload/run.h"
#include "agent/workload/spawn.h"
#include "agent/workload/work_log.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define CLIENTS_MAX 4
#define FIRST_ORDER_MS 5000
#define LOG_READ 65536

struct parent {
    char *path; /* of the workload's own directory */
    int dir, lock, listener, signals;
    int notify; /* where the program says that it is ready; -1: it does not */
    char *notify_path;
    int log_pipe[2];
    int clients[CLIENTS_MAX];
    uid_t agent; /* who started us */
    struct work_log log;
    struct buf secrets; /* secret_bundle.h: from the last order that had any */
    struct buf order;   /* the one in force, encoded */
    struct parent_order wanted;
    struct config_workload workload;
    struct workload_spec spec;
    bool has_spec;
    bool was_container; /* some time: who deletes it says so without its manifest */
    struct run run;
    struct artifact *artifact;
    int archive; /* came with the order that is being read; -1: none */
    bool other;  /* what is wanted is not what ran */
    bool over;
};

/* --- telling --- */

static void put_told(struct parent *p, struct buf *out)
{
    struct buf sample;
    buf_init(&sample, 4096);
    p->run.now.workload_id = p->workload.workload_id;
    p->run.now.log_lost_bytes = p->log.lost_bytes;
    struct workload_sample now = p->run.now;
    artifact_report(p->artifact, &now);
    msg_encode(&workload_sample_desc, &now, &sample);
    msg_encode(&parent_told_desc,
               &(struct parent_told){.sample = buf_blob(&sample),
                                     .manifest = p->workload.manifest,
                                     .starts = p->workload.starts,
                                     .fallback = artifact_fallback(p->artifact),
                                     .checks_consent = true},
               out);
    buf_fini(&sample);
}

/* A full disk has no room for a new file, and that of the one before. */
static bool write_over(int dir, struct blob told)
{
    int fd = openat(dir, "state", O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    const bool written = fd >= 0 && pwrite(fd, told.data, told.len, 0) == (ssize_t)told.len &&
                         ftruncate(fd, (off_t)told.len) == 0 && fsync(fd) == 0;
    if (fd >= 0) {
        close(fd);
    }
    return written;
}

/* A node that is not running now reads the state from this file later. */
static bool save_state(struct run *r)
{
    struct parent *p = container_of(r, struct parent, run);
    struct buf told;
    buf_init(&told, PARENT_MESSAGE_MAX);
    put_told(p, &told);
    char *path = path_join(p->path, "state");
    const bool saved = file_write_atomic(path, buf_blob(&told), 0640, NULL) == 0 ||
                       write_over(p->dir, buf_blob(&told));
    free(path);
    buf_fini(&told);
    return saved;
}

static void tell(struct parent *p)
{
    struct buf told;
    buf_init(&told, PARENT_MESSAGE_MAX);
    put_told(p, &told);
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        if (p->clients[i] >= 0) {
            (void)send(p->clients[i], told.data, told.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        }
    }
    (void)save_state(&p->run); /* only the record before a start is essential (run.h) */
    buf_fini(&told);
    p->run.changed = false;
}

/* --- its directory --- */

/* Root's is above those of programs, which may pass through, or one of them could put there what leads root elsewhere. */
static bool keep(int dir)
{
    struct stat st;
    return geteuid() != 0 || (fstat(dir, &st) == 0 && fchown(dir, 0, (gid_t)-1) == 0 &&
                              fchmod(dir, (st.st_mode & 07755) | S_IXOTH) == 0);
}

/* Returns the directory, or closes it and returns -1 with errno. */
static int kept_or_closed(int dir)
{
    if (dir < 0 || keep(dir)) {
        return dir;
    }
    const int error = errno;
    close(dir);
    errno = error;
    return -1;
}

static int open_above(const char *path, struct errmsg *em)
{
    int rc = file_exists(path) ? 0 : file_mkdirs(path, em);
    return rc != 0 ? -1 : kept_or_closed(open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

static int take_dir(struct parent *p, struct errmsg *em)
{
    char id[UUID_TEXT_MAX], name[40];
    struct sockaddr_un ctl = {.sun_family = AF_UNIX};
    uuid_format(&p->workload.workload_id, id);
    p->path = xasprintf("%.*s/%s", (int)p->wanted.dir.len, (const char *)p->wanted.dir.data, id);
    char *path = xasprintf("%.*s", (int)p->wanted.dir.len, (const char *)p->wanted.dir.data);
    int above = open_above(path, em);
    free(path);
    /* Who owns the one above says who reads this one. */
    p->dir = above < 0 || (mkdirat(above, id, 0750) != 0 && errno != EEXIST)
                 ? -1
                 : openat(above, id, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    if (above >= 0) {
        int error = errno;
        close(above);
        errno = error;
    }
    p->dir = kept_or_closed(p->dir);
    p->lock = p->dir < 0 ? -1
                         : openat(p->dir, "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0640);
    if (p->lock < 0 || flock(p->lock, LOCK_EX | LOCK_NB) != 0) {
        return errmsg_set(em, -ERR_BUSY, "%s: %s", p->path, strerror(errno));
    }
    provided_files_remove(p->dir); /* a supervisor that was killed has left them */
    char workload[NAME_MAX_BYTES + 1];
    text_copy(workload, sizeof workload, p->wanted.gone ? blob_str("") : p->workload.name);
    p->run.start.own = data_dir_open(p->dir, workload);
    if (p->run.start.own < 0) {
        return errmsg_set(em, -ERR_IO, "%s/data: %s", p->path, strerror(errno));
    }
    /* By way of the descriptor: a path of a socket is short. */
    (void)snprintf(ctl.sun_path, sizeof ctl.sun_path, "/proc/self/fd/%d/ctl", p->dir);
    (void)unlinkat(p->dir, "ctl", 0);
    p->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (p->listener < 0 || bind(p->listener, (struct sockaddr *)&ctl, sizeof ctl) != 0 ||
        listen(p->listener, 4) != 0) {
        return errmsg_set(em, -ERR_IO, "%s/ctl: %s", p->path, strerror(errno));
    }
    (void)!fchmodat(p->dir, "ctl", 0660,
                    0); /* this only widens the mode, and each peer's uid is checked */
    /* The same for each parent of this directory, and for no other: several nodes may share a host. */
    struct stat st;
    (void)snprintf(name, sizeof name, "%llx",
                   fstat(p->dir, &st) == 0 ? (unsigned long long)st.st_ino : 0ull);
    work_log_open(&p->log, p->dir);
    work_group_open(&p->run.group, name);
    work_group_kill(&p->run.group); /* what a parent before us, which was killed, has left */
    p->run.start.dir = p->dir;
    p->run.start.dir_path = p->path;
    p->run.start.own_dir = path_join(p->path, "data");
    return artifact_open(&p->run, &p->artifact, em);
}

/* The program's data is retained, because it may be the only copy. */
static void remove_dir(const struct parent *p)
{
    data_dir_retain(p->dir);
    int fd = openat(p->dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
        if (strcmp(e->d_name, "lock") != 0) {
            (void)unlinkat(p->dir, e->d_name, 0);
        }
    }
    if (d != NULL) {
        (void)closedir(d);
    }
    (void)unlinkat(p->dir, "lock", 0); /* last: the agent looks for it */
    (void)rmdir(p->path);
}

/* --- orders --- */

/* It is to run once, and did, whatever ended it but people. */
static bool has_run_once(const struct parent *p)
{
    return p->has_spec && p->spec.restart == RESTART_NEVER && p->run.up_ms != 0 && !p->other;
}

static void go_on(struct parent *p)
{
    uint64_t now_ms = clock_mono_ms();
    bool ends = p->wanted.gone || p->wanted.paused || p->workload.stopped;
    if (p->run.phase != RUN_IDLE) {
        return;
    }
    if (ends && !p->wanted.gone && !p->workload.stopped && has_run_once(p)) {
        run_is(&p->run, WORKLOAD_FAILED,
               "the node was disconnected or disabled, and a run-once workload is not restarted");
        p->over = true;
    } else if (ends) {
        run_is(&p->run, WORKLOAD_STOPPED, "%s",
               p->wanted.paused ? "paused because this node is disconnected from the authorities"
               : p->run.forced  ? p->run.detail
                                : "");
        p->over = true;
    } else if (p->run.why == RUN_HOST) {
        run_is(&p->run, has_run_once(p) ? WORKLOAD_FAILED : WORKLOAD_WAITING,
               WORKLOAD_HOST_STOPPED);
        p->over = true;
    } else if (p->has_spec && (p->run.why == RUN_ANEW || p->run.now.state == 0)) {
        p->other = false;
        run_start(&p->run, now_ms);
    }
    p->over = p->over || (p->run.ended && !artifact_is_pending(p->artifact));
}

/* For a manifest with `ready: notify`. */
static int open_notify(struct parent *p, struct errmsg *em)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    if (p->notify_path == NULL) {
        p->notify_path = path_join(p->path, "notify");
    }
    p->run.start.notify = p->has_spec && p->spec.ready.kind == PROBE_NOTIFY ? p->notify_path : NULL;
    if (p->run.start.notify == NULL || p->notify >= 0) {
        return 0;
    }
    if (strlen(p->notify_path) >= sizeof at.sun_path) {
        return errmsg_set(em, -ERR_TOO_LARGE, "socket path %s is too long for `ready: notify`",
                          p->notify_path);
    }
    memcpy(at.sun_path, p->notify_path, strlen(p->notify_path) + 1);
    (void)unlinkat(p->dir, "notify", 0);
    p->notify = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    /* Its directory says who comes there. */
    return p->notify >= 0 && bind(p->notify, (struct sockaddr *)&at, sizeof at) == 0 &&
                   fchmodat(p->dir, "notify", 0666, 0) == 0
               ? 0
               : errmsg_set(em, -ERR_IO, "%s: %s", p->notify_path, strerror(errno));
}

static void read_spec(struct parent *p)
{
    struct errmsg em = ERRMSG_INIT;
    if (p->has_spec) {
        workload_spec_fini(&p->spec);
    }
    p->has_spec = artifact_active_spec(p->artifact, &p->spec, &em) == 0;
    p->was_container = p->was_container || (p->has_spec && p->spec.image != NULL);
    p->run.spec = &p->spec;
    if (!p->has_spec) {
        run_is(&p->run, WORKLOAD_DEGRADED, "this node cannot parse the workload's manifest: %s",
               em.text);
        p->over = true;
    } else if (open_notify(p, &em) != 0) {
        run_is(&p->run, WORKLOAD_DEGRADED, "%s", em.text);
        p->over = true;
    }
}

/* The program that runs ends by what it was started with: its manifest is replaced when it has. */
static void take_order(struct parent *p)
{
    struct parent_order o;
    struct config_workload w;
    CHECK(msg_decode(&parent_order_desc, MSG_LENIENT, buf_blob(&p->order), &o) == 0 &&
          msg_decode(&config_workload_desc, MSG_LENIENT, o.workload, &w) == 0);
    p->wanted = o;
    p->workload = w;
}

/* True: artifact_step decides when the program is replaced. */
static bool pass_order_on(struct parent *p)
{
    const int archive = p->archive;
    p->archive = -1;
    return artifact_order(p->artifact, &p->wanted, &p->workload, archive);
}

static bool same_program(const struct config_workload *a, const struct config_workload *b)
{
    return blob_equal(a->manifest, b->manifest) && a->starts == b->starts;
}

static void on_order(struct parent *p, struct blob bytes, int client)
{
    struct parent_order o;
    struct config_workload w;
    uint64_t now_ms = clock_mono_ms();
    if (msg_decode(&parent_order_desc, MSG_LENIENT, bytes, &o) != 0 ||
        msg_decode(&config_workload_desc, MSG_LENIENT, o.workload, &w) != 0 ||
        !uuid_equal(&w.workload_id, &p->workload.workload_id)) {
        return;
    }
    bool other = !same_program(&w, &p->workload);
    bool ends = o.gone || o.paused || w.stopped;
    buf_clear(&p->order);
    buf_add(&p->order, bytes.data, bytes.len);
    take_order(p);
    const bool managed = pass_order_on(p);
    p->other = p->other || (other && !managed);
    if (ends) {
        run_end(&p->run, RUN_PEOPLE, now_ms);
    } else if ((other && !managed) || p->run.why == RUN_PEOPLE) {
        run_end(&p->run, RUN_ANEW, now_ms);
    } else if (other) {
        p->run.changed = true;
    } else {
        struct buf told;
        buf_init(&told, PARENT_MESSAGE_MAX);
        put_told(p, &told);
        (void)send(client, told.data, told.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        buf_fini(&told);
    }
}

/* --- the loop --- */

static void pump(struct parent *p)
{
    static uint8_t bytes[LOG_READ];
    for (int turn = 0; turn < 16; turn++) {
        ssize_t n = read(p->log_pipe[0], bytes, sizeof bytes);
        if (n <= 0) {
            return;
        }
        work_log_add(&p->log, bytes, (size_t)n);
    }
}

static void reap(struct parent *p)
{
    uint64_t now_ms = clock_mono_ms();
    pid_t pid;
    int status;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (!artifact_reaped(p->artifact, pid)) {
            run_reaped(&p->run, pid, status, now_ms);
        }
    }
    run_counted(&p->run, pid == 0 && process_has_visible_child(), now_ms);
}

static void on_signals(struct parent *p)
{
    struct signalfd_siginfo s;
    while (read(p->signals, &s, sizeof s) == sizeof s) {
        if (s.ssi_signo != SIGCHLD) {
            run_end(&p->run, RUN_HOST, clock_mono_ms());
        }
    }
    reap(p);
}

/* Receives an order, and keeps the archive and the secrets that come with it. */
static ssize_t receive_order(struct parent *p, int fd, uint8_t bytes[PARENT_MESSAGE_MAX])
{
    union {
        struct cmsghdr header;
        uint8_t space[CMSG_SPACE(SPAWN_ATTACHED_MAX * sizeof(int))];
    } control;
    struct iovec part = {.iov_base = bytes, .iov_len = PARENT_MESSAGE_MAX};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = CMSG_LEN(SPAWN_ATTACHED_MAX * sizeof(int))};
    const ssize_t n = recvmsg(fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    const struct cmsghdr *header = n > 0 ? CMSG_FIRSTHDR(&message) : NULL;
    if (p->archive >= 0) { /* of an order that was ignored */
        close(p->archive);
        p->archive = -1;
    }
    if (header == NULL || header->cmsg_type != SCM_RIGHTS) {
        return n;
    }
    struct parent_order o;
    const bool has_archive = msg_decode(&parent_order_desc, MSG_LENIENT, blob_of(bytes, (size_t)n),
                                        &o) == 0 &&
                             o.has_archive;
    for (size_t i = 0; CMSG_LEN((i + 1) * sizeof(int)) <= header->cmsg_len; i++) {
        int attached;
        memcpy(&attached, CMSG_DATA(header) + i * sizeof(int), sizeof attached);
        if (i == 0 && has_archive) {
            p->archive = attached;
        } else {
            secret_bundle_load(attached, &p->secrets);
            close(attached);
        }
    }
    return n;
}

static void on_client(struct parent *p, int *fd)
{
    uint8_t bytes[PARENT_MESSAGE_MAX];
    ssize_t n = receive_order(p, *fd, bytes);
    if (n > 0) {
        on_order(p, blob_of(bytes, (size_t)n), *fd);
    } else if (n == 0 || errno != EAGAIN) {
        close(*fd);
        *fd = -1;
    }
}

/* The agent that started us, another one of the same user, and root. */
static void on_connection(struct parent *p)
{
    struct ucred who;
    socklen_t len = sizeof who;
    int fd = accept4(p->listener, NULL, NULL, SOCK_CLOEXEC);
    size_t i = 0;
    while (i < CLIENTS_MAX && p->clients[i] >= 0) {
        i++;
    }
    if (fd >= 0 && i < CLIENTS_MAX && getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) == 0 &&
        (who.uid == p->agent || who.uid == 0)) {
        p->clients[i] = fd;
    } else if (fd >= 0) {
        close(fd);
    }
}

static void on_notify(struct parent *p)
{
    char said[4096];
    ssize_t n;
    while ((n = recv(p->notify, said, sizeof said, MSG_DONTWAIT)) > 0) {
        run_notified(&p->run, blob_of(said, (size_t)n));
    }
}

static void turn(struct parent *p, const struct artifact_decision *update)
{
    struct pollfd f[6 + CLIENTS_MAX] = {{.fd = p->signals, .events = POLLIN},
                                        {.fd = p->log_pipe[0], .events = POLLIN},
                                        {.fd = p->listener, .events = POLLIN},
                                        {.fd = p->notify, .events = POLLIN}};
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        f[4 + i] = (struct pollfd){.fd = p->clients[i], .events = POLLIN};
    }
    uint64_t next = run_tick(&p->run, clock_mono_ms());
    uint64_t now = clock_mono_ms();
    if (update->next_ms != 0 && (next == 0 || update->next_ms < next)) {
        next = update->next_ms;
    }
    struct probe *const probes[] = {&p->run.ready, &p->run.alive};
    struct pollfd *const probe_fds = &f[4 + CLIENTS_MAX];
    for (size_t i = 0; i < ARRAY_SIZE(probes); i++) {
        probe_fds[i] = (struct pollfd){.fd = probes[i]->pipe == 0 ? -1 : probes[i]->pipe,
                                       .events = POLLIN};
    }
    if (p->run.changed) {
        pump(p); /* the log is complete when the exit is reported */
        tell(p);
    }
    if (p->run.ended && p->run.phase == RUN_IDLE && !update->hold &&
        !artifact_is_pending(p->artifact)) {
        p->over = true;
        return;
    }
    int wait = next == 0 ? -1 : next > now ? (int)(next - now) : 0;
    if (poll(f, ARRAY_SIZE(f), wait) <= 0) {
        return;
    }
    if (f[1].revents != 0) {
        pump(p);
    }
    for (size_t i = 0; i < ARRAY_SIZE(probes); i++) {
        if (probe_fds[i].revents != 0) {
            probe_read_output(probes[i]);
        }
    }
    if (f[0].revents != 0) {
        on_signals(p);
    }
    if (f[2].revents != 0) {
        on_connection(p);
    }
    if (f[3].revents != 0) {
        on_notify(p);
    }
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        if (f[4 + i].fd >= 0 && f[4 + i].revents != 0) {
            on_client(p, &p->clients[i]);
        }
    }
}

static int first_order(struct parent *p, struct errmsg *em)
{
    uint8_t bytes[PARENT_MESSAGE_MAX];
    struct ucred who;
    socklen_t len = sizeof who;
    struct pollfd f = {.fd = 0, .events = POLLIN};
    struct parent_order o;
    ssize_t n = poll(&f, 1, FIRST_ORDER_MS) == 1 ? receive_order(p, 0, bytes) : 0;
    if (n <= 0 || getsockopt(0, SOL_SOCKET, SO_PEERCRED, &who, &len) != 0 ||
        msg_decode(&parent_order_desc, MSG_LENIENT, blob_of(bytes, (size_t)n), &o) != 0 ||
        msg_decode(&config_workload_desc, MSG_LENIENT, o.workload, &p->workload) != 0) {
        return errmsg_set(
            em, -ERR_MALFORMED,
            "the supervisor did not receive a workload to run from the node's daemon");
    }
    p->agent = who.uid;
    buf_add(&p->order, bytes, (size_t)n);
    take_order(p);
    return 0;
}

static int begin(struct parent *p, struct errmsg *em)
{
    sigset_t handled;
    int rc = first_order(p, em);
    rc = rc != 0 ? rc : take_dir(p, em);
    if (rc != 0) {
        return rc;
    }
    (void)sigemptyset(&handled);
    (void)sigaddset(&handled, SIGCHLD);
    (void)sigaddset(&handled, SIGTERM);
    (void)sigaddset(&handled, SIGINT);
    (void)sigprocmask(SIG_BLOCK, &handled, NULL);
    p->signals = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK);
    if (p->signals < 0 || pipe2(p->log_pipe, O_CLOEXEC) != 0 ||
        fcntl(p->log_pipe[0], F_SETFL, O_NONBLOCK) != 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) {
        return errmsg_set(em, -ERR_IO, "%s", strerror(errno));
    }
    p->clients[0] = fcntl(0, F_DUPFD_CLOEXEC, 3);
    return 0;
}

int parent_main(void)
{
    struct errmsg em = ERRMSG_INIT;
    /* It lasts as long as the process, so LeakSanitizer must be able to reach its memory at the exit. */
    static struct parent p = {.dir = -1, .notify = -1, .archive = -1, .clients = {-1, -1, -1, -1}};
    char name[NAME_MAX_BYTES + 1], node[NAME_MAX_BYTES + 1];
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
    (void)umask(027);
    buf_init(&p.order, PARENT_MESSAGE_MAX);
    buf_init(&p.run.layers, WORKLOAD_DETAIL_MAX);
    if (begin(&p, &em) != 0) {
        /* Without a manifest, so that it is tried again. */
        p.workload.manifest = blob_of(NULL, 0);
        run_is(&p.run, WORKLOAD_DEGRADED, "%s", em.text);
        AUTO_BUF(told, PARENT_MESSAGE_MAX);
        put_told(&p, &told);
        (void)send(0, told.data, told.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        return 1;
    }
    text_copy(name, sizeof name, p.workload.name);
    text_copy(node, sizeof node, p.wanted.node_name);
    p.run.start.name = name;
    p.run.start.node_name = node;
    p.run.start.output = p.log_pipe[1];
    p.run.start.secrets = &p.secrets;
    p.run.start.container = container_report_new();
    p.run.log = &p.log;
    p.run.record_start = save_state;
    (void)pass_order_on(&p); /* Nothing runs yet. */
    while (!p.over) {
        const struct artifact_decision update = artifact_step(p.artifact, clock_mono_ms());
        p.other = p.other || update.replaced;
        if (!update.hold && p.run.phase == RUN_IDLE &&
            (p.run.now.state == 0 || p.run.why != RUN_BY_ITSELF)) {
            read_spec(&p);
            go_on(&p);
        }
        if (!p.over) {
            turn(&p, &update);
        }
    }
    if (p.was_container) {
        container_clean(&p.run.start);
    }
    pump(&p);
    tell(&p);
    buf_wipe(&p.secrets);
    artifact_close(p.artifact, p.wanted.gone);
    work_log_close(&p.log);
    work_group_close(&p.run.group);
    if (p.wanted.gone) {
        remove_dir(&p);
    }
    return 0;
}
