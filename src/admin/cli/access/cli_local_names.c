/* `rap names`: services under names of their own, for every program of this person; and the program that holds them, which the C
 * library starts, too (nss/nss_rap.c). */
#include "admin/cli/access/cli_use.h"

#include "client/daemon/background.h"
#include "client/tunnel/ending.h"
#include "client/names/names.h"
#include "client/daemon/computer.h"
#include "base/file.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define LIST_MAX (1u << 20)
#define START_S 15

/* --- who holds them --- */

static int start(const char *dir, struct errmsg *em)
{
    char *socket_path = path_join(dir, NAMES_SOCKET);
    int rc = background_start(
        &(struct background){
            .dir = dir, .lock = NAMES_LOCK, .socket = socket_path, .command = NAMES_COMMAND},
        true, em);
    free(socket_path);
    return rc;
}

struct holder {
    const char *dir;
    struct names *names;
    struct ending ending;
    struct stat contexts; /* as they were when it began */
};

/* Which contexts there are, and which is in use: all zeros where there are none. */
static struct stat look_at_contexts(const char *dir)
{
    struct stat st;
    char *path = path_join(dir, "contexts.json");
    if (stat(path, &st) != 0) {
        st = (struct stat){.st_ino = 0};
    }
    free(path);
    return st;
}

/* Another context may be in use, and an upgrade removes the file of the program that runs. */
static bool is_current(void *data)
{
    const struct holder *h = data;
    struct stat now = look_at_contexts(h->dir), program;
    return now.st_ino == h->contexts.st_ino && now.st_mtim.tv_sec == h->contexts.st_mtim.tv_sec &&
           now.st_mtim.tv_nsec == h->contexts.st_mtim.tv_nsec &&
           (stat("/proc/self/exe", &program) != 0 || program.st_nlink > 0);
}

static bool may_end(void *data)
{
    const struct holder *h = data;
    bool mine = background_may_end(h->dir, NAMES_LOCK);
    if (mine) {
        char *path = path_join(h->dir, NAMES_SOCKET);
        (void)unlink(path);
        free(path);
    }
    return mine;
}

static void on_signal(void *data)
{
    struct holder *h = data;
    if (h->ending.signum == SIGTERM) { /* also from whoever starts another one */
        names_give_up(h->names);
    } else {
        names_close(h->names);
    }
}

static int hold(struct cli *c, const char *dir)
{
    struct holder h = {.dir = dir, .contexts = look_at_contexts(dir)};
    struct use u;
    uv_loop_t loop;
    int rc = use_hello(c, &u);
    if (rc != CLI_OK || u.device.key == NULL) {
        return CLI_FAILED;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    CHECK(uv_loop_init(&loop) == 0);
    h.names = names_open(&(struct names_config){
        .loop = &loop,
        .who = {.data_dir = c->data_dir, .device = &u.device, .node_id = u.node_id},
        .listener = COMPUTER_LISTENER,
        .idle_ms = background_idle_ms(),
        .data = &h,
        .is_current = is_current,
        .may_end = may_end});
    ending_open(&h.ending, &loop, on_signal, &h);
    for (size_t i = 0; i < ARRAY_SIZE(h.ending.signals); i++) { /* they keep no loop alive */
        uv_unref((uv_handle_t *)&h.ending.signals[i]);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    ending_close(&h.ending);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    CHECK(uv_loop_close(&loop) == 0);
    names_free(h.names);
    use_fini(&u);
    return CLI_OK;
}

/* Started from within any program, which waits for the end of our standard input, and not for ever. Nothing else of it is kept. */
static int start_quietly(void)
{
    char dir[DEVICE_PATH_MAX];
    sigset_t none;
    (void)signal(SIGCHLD, SIG_DFL);
    (void)signal(SIGALRM, SIG_DFL);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)alarm(START_S);
    int nobody = open("/dev/null", O_RDWR);
    if (nobody < 0 || dup2(nobody, STDOUT_FILENO) < 0 || dup2(nobody, STDERR_FILENO) < 0) {
        return CLI_FAILED;
    }
    closefrom(STDERR_FILENO + 1);
    return device_dir(dir, NULL) == 0 && start(dir, NULL) == 0 ? CLI_OK : CLI_FAILED;
}

int cli_names_main(int argc, char **argv, const struct cli_ops *ops)
{
    char program[] = "rap", command[] = "names";
    char *words[] = {program, command, NULL};
    return argc == 2 ? start_quietly() : cli_as(2, words, ops, hold, argv[2]);
}

/* --- the list --- */

static int ask(const char *dir, struct buf *out, struct errmsg *em)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    const struct timeval patience = {.tv_sec = START_S};
    char part[4096];
    ssize_t n = -1;
    char *path = path_join(dir, NAMES_SOCKET);
    text_copy(at.sun_path, sizeof at.sun_path, blob_str(path)); /* it fits: start() listens there */
    free(path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&at, sizeof at) == 0 &&
        send(fd, NAMES_ALL "\n", sizeof NAMES_ALL, MSG_NOSIGNAL) == sizeof NAMES_ALL) {
        while ((n = recv(fd, part, sizeof part, 0)) > 0) {
            buf_add(out, part, (size_t)n);
        }
    }
    if (fd >= 0) {
        close(fd);
    }
    return n == 0 ? 0 : errmsg_set(em, -ERR_TIMEOUT, "the local name service did not respond");
}

/* Whether programs hear it from the C library. */
static bool is_heard(const char *name, const char *address)
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char text[INET_ADDRSTRLEN] = "";
    if (getaddrinfo(name, NULL, &hints, &found) == 0) {
        const struct sockaddr_in *at = (const struct sockaddr_in *)(const void *)found->ai_addr;
        (void)inet_ntop(AF_INET, &at->sin_addr, text, sizeof text);
        freeaddrinfo(found);
    }
    return strcmp(text, address) == 0;
}

/* NAME ADDRESS PORT PROTOCOL WHY */
static void put_line(char *line, struct mp_writer *w, bool *hears, bool *all_open)
{
    struct mp_doc d;
    char at[64];
    const char *name = strsep(&line, " "), *address = strsep(&line, " "),
               *port = strsep(&line, " ");
    const char *protocol = strsep(&line, " ");
    bool open = address != NULL && strcmp(address, "-") != 0;
    (void)snprintf(at, sizeof at, "%s:%s", open ? address : "", port == NULL ? "" : port);
    *all_open = *all_open && open;
    *hears = *hears && (!open || is_heard(name, address));
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "name", name);
    mp_doc_str(w, &d, "address", open ? at : "");
    mp_doc_str(w, &d, "protocol", protocol == NULL ? "" : protocol);
    mp_doc_str(w, &d, "why", line == NULL ? "" : line);
    mp_doc_end(w, &d);
}

static void show(struct cli *c, char *lines)
{
    static const struct out_col cols[] = {{"NAME", "name", OUT_TEXT},
                                          {"ADDRESS", "address", OUT_TEXT},
                                          {"PROTOCOL", "protocol", OUT_TEXT},
                                          {"ERROR", "why", OUT_TEXT}};
    struct util_body b;
    struct mp_reader r;
    uint32_t count = 0;
    bool hears = true, all_open = true;
    util_body_begin(&b);
    mp_doc_key(&b.w, &b.d, "names");
    size_t at = mp_list_begin(&b.w);
    for (char *line = strsep(&lines, "\n"); line != NULL && line[0] != '\0'; count++) {
        put_line(line, &b.w, &hears, &all_open);
        line = strsep(&lines, "\n");
    }
    mp_list_end(&b.w, at, count);
    mp_doc_bool(&b.w, &b.d, "heard", hears);
    struct blob doc = util_body_end(&b);
    if (c->json) {
        out_doc(c, doc);
    } else {
        mp_reader_init(&r, mp_find(doc, "names"));
        uint32_t n = mp_get_array(&r, UINT32_MAX);
        out_table(c, cols, ARRAY_SIZE(cols) - all_open, blob_of(r.p, (size_t)(r.end - r.p)), n,
                  "You have no grants. Ask an administrator to run `rap grant create`.");
        if (!hears) {
            cli_note(c, "programs on this host cannot resolve these names because the \"hosts:\" "
                        "line of /etc/nsswitch.conf lacks `rap`; use the addresses, or run `rap "
                        "connect NAME -- PROGRAM`");
        }
    }
    util_body_fini(&b);
}

int cli_run_names(struct cli *c)
{
    char dir[DEVICE_PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct buf list;
    struct use u;
    int rc = use_hello(c, &u);
    if (rc != CLI_OK) {
        return rc;
    }
    bool known = u.device.key != NULL;
    use_fini(&u);
    if (!known) {
        return cli_fail(c, -ERR_NOT_LOGGED_IN, NULL, "you are not logged in on this host");
    }
    buf_init(&list, LIST_MAX);
    rc = device_dir(dir, &em);
    for (int i = 0; i < 2 && rc == 0; i++) { /* one that is not current gives way to another */
        buf_clear(&list);
        rc = start(dir, &em);
        rc = rc != 0 ? rc : ask(dir, &list, &em);
        if (rc == 0 && list.len > 0) {
            break;
        }
    }
    if (rc == 0) {
        show(c, (char *)(uintptr_t)buf_cstr(&list));
    } else {
        (void)cli_fail(c, rc, NULL, "%s", em.text);
    }
    buf_fini(&list);
    return rc == 0 ? CLI_OK : CLI_FAILED;
}
