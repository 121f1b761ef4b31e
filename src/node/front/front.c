#include "node/front/front.h"

#include "agent/sandbox/sandbox.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "node/api.h"
#include "node/front/admit.h"
#include "node/front/broker.h"
#include "node/front/channel.h"
#include "wire/messages/share_msg.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#define TICK_MS 1000
#define SILENT_TICKS_MAX 20
#define RESPONSIVE_TICKS_MAX 1
#define ACCEPTING_TICKS_MAX 2
#define STOP_MS 2000
#define PAUSE_MIN_MS 100
#define PAUSE_MAX_MS 5000
#define UNREAD_MAX_BYTES (256u << 20)
#define UNREAD_DESCRIPTORS_MAX 2048
#define OUTPUT_MAX_BYTES 16384
#define SO_BUF_LOCK_ 72 /* of Linux 5.14 */

struct front {
    struct node *n;
    uv_timer_t tick, pause;
    unsigned timers; /* that are open */
    int listeners[FRONT_LISTENERS];
    struct errmsg bind_error, start_error;
    struct front_calls calls;
    const struct front_ingress_hooks *ingress; /* NULL only until the loop runs */
    uint64_t pause_ms, restarts;
    char last_exit[128]; /* "": none */
    bool closing;

    /* Of one process: */
    uv_process_t process;
    struct frame_pipe channel;
    unsigned handles;      /* of those two, that are open */
    struct broker *broker; /* NULL: the channel is out of use */
    int errors;            /* the pipe of its standard error */
    const char *killed_for;
    uint64_t started_ms, certificate_version;
    unsigned silent_ticks;
    struct front_shares shares; /* as last reported */
    bool ready;                 /* it has obeyed its first orders */
};

static void start(struct front *f);

/* --- the end of a process --- */

static void disconnect(struct front *f)
{
    if (f->broker != NULL) {
        broker_stop(f->broker);
        f->broker = NULL;
        frame_pipe_close(&f->channel);
        front_calls_reset(&f->calls);
        memset(&f->shares, 0, sizeof f->shares);
        f->ingress->gone(f->n);
    }
}

/* A process that is exiting already keeps its own exit status. */
static void end_process(struct front *f, const char *reason)
{
    disconnect(f);
    if (!uv_is_closing((uv_handle_t *)&f->process)) {
        f->killed_for = f->killed_for != NULL ? f->killed_for : reason;
        (void)uv_process_kill(&f->process, SIGKILL);
    }
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct front *f = timer->data;
    if (--f->timers == 0) {
        struct node *n = f->n;
        free(f);
        node_let_go(n);
    }
}

static void close_timers(struct front *f)
{
    uv_close((uv_handle_t *)&f->tick, on_timer_closed);
    uv_close((uv_handle_t *)&f->pause, on_timer_closed);
}

static void on_pause_over(uv_timer_t *timer)
{
    struct front *f = timer->data;
    if (f->closing) {
        end_process(f, NULL);
    } else {
        start(f);
    }
}

static void start_later(struct front *f)
{
    if (f->ready) {
        f->pause_ms = clock_mono_ms() - f->started_ms < TICK_MS ? PAUSE_MIN_MS : 0;
    } else {
        f->pause_ms = f->pause_ms < PAUSE_MAX_MS / 2 ? 2 * f->pause_ms + PAUSE_MIN_MS
                                                     : PAUSE_MAX_MS;
    }
    CHECK(uv_timer_start(&f->pause, on_pause_over, f->pause_ms, 0) == 0);
}

static void release_handle(struct front *f)
{
    if (--f->handles == 0) {
        (f->closing ? close_timers : start_later)(f);
    }
}

static void on_channel_closed(void *data, int rc)
{
    struct front *f = data;
    if (!f->closing) {
        end_process(f, rc == -ERR_MALFORMED ? "sent an invalid message" : NULL);
    }
    release_handle(f);
}

static void on_process_closed(uv_handle_t *process)
{
    release_handle(process->data);
}

static void note_start_error(struct front *f, const char *cause)
{
    (void)errmsg_set(&f->start_error, 0, "the HTTPS process cannot start (%s): see the node's log",
                     cause);
    log_error(LOG_ADMIN, "cannot start the HTTPS process, will retry", "why=\"%s\"", cause);
    node_report_soon(f->n);
}

static void note_exit(struct front *f, const char *cause)
{
    char now[CLOCK_TEXT_MAX];
    clock_format(clock_wall_ms(), now);
    (void)snprintf(f->last_exit, sizeof f->last_exit, "%s at %s, restart %llu", cause, now,
                   (unsigned long long)++f->restarts);
    log_error(LOG_ADMIN, "the HTTPS process exited, restarting it", "pid=%d why=\"%s\"",
              f->process.pid, cause);
    node_report_soon(f->n);
}

/* Only a crash or a library writes there. The daemon's own standard error would let the process forge or close the log. */
static void log_output(int fd)
{
    char text[OUTPUT_MAX_BYTES];
    const ssize_t len = read(fd, text, sizeof text - 1);
    text[len > 0 ? len : 0] = '\0';
    for (char *quote = text; (quote = strchr(quote, '"')) != NULL;) {
        *quote = '\'';
    }
    char *rest = NULL;
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        log_error(LOG_ADMIN, "output of the HTTPS process", "text=\"%s\"", line);
    }
}

static void on_process_exit(uv_process_t *process, int64_t status, int signum)
{
    struct front *f = process->data;
    char cause[48];
    if (f->killed_for != NULL) {
        text_copy(cause, sizeof cause, blob_str(f->killed_for));
    } else {
        (void)snprintf(cause, sizeof cause, signum != 0 ? "signal %d" : "exit status %d",
                       signum != 0 ? signum : (int)status);
    }
    uv_close((uv_handle_t *)process, on_process_closed);
    disconnect(f);
    frame_pipe_abort(&f->channel); /* The process may have passed its own end on. */
    log_output(f->errors);
    (void)close(f->errors);
    if (!f->closing) {
        (f->ready ? note_exit : note_start_error)(f, cause);
    }
}

/* --- requests --- */

static bool write_log(const struct front_msg *m)
{
    char phrase[128], pairs[1400];
    text_copy(phrase, sizeof phrase, m->text);
    text_copy(pairs, sizeof pairs, m->body);
    phrase[strcspn(phrase, "\"")] = '\0';
    if (m->number > LOG_DEBUG || m->id >= LOG_MODULES || !text_is_clean(phrase, strlen(phrase))) {
        return false;
    }
    log_write((enum log_level)m->number, (enum log_module)m->id, phrase, "%s%sprocess=https", pairs,
              pairs[0] == '\0' ? "" : " ");
    return true;
}

static void note_ready(struct front *f)
{
    f->ready = true;
    if (f->start_error.text[0] != '\0') {
        f->start_error.text[0] = '\0';
        node_report_soon(f->n);
    }
}

static bool has_valid_name(const struct share_status *s)
{
    const size_t len = strnlen(s->name, sizeof s->name);
    return len < sizeof s->name && text_is_clean(s->name, len);
}

static bool note_shares(struct front *f, struct blob body)
{
    struct front_shares s;
    if (body.len != sizeof s) {
        return false;
    }
    memcpy(&s, body.data, sizeof s);
    if (!has_valid_name(&s.proxy) || !has_valid_name(&s.ingress) || !has_valid_name(&s.downloads) ||
        !has_valid_name(&s.fallback)) {
        return false;
    }
    f->shares = s;
    return true;
}

static bool take_request(void *data, const struct front_msg *m, int fd)
{
    struct front *f = data;
    if (fd >= 0 && m->verb != FRONT_TERMINAL) {
        (void)close(fd);
        return false;
    }
    switch ((enum front_request)m->verb) {
        case FRONT_PONG:
            note_ready(f);
            return m->body.len == 0 || note_shares(f, m->body);
        case FRONT_CALL:
            return front_calls_take(&f->calls, m);
        case FRONT_TERMINAL:
            terminals_start(&f->calls.terminals, m, fd);
            return true;
        case FRONT_WAY:
            f->ingress->open_way(f->n, m);
            return true;
        case FRONT_LOG:
            return write_log(m);
    }
    return false;
}

static void restore_listener(int fd);

static void on_frame(void *data, struct blob frame)
{
    struct front *f = data;
    if (f->silent_ticks > ACCEPTING_TICKS_MAX && f->listeners[FRONT_WEB] >= 0) {
        restore_listener(f->listeners[FRONT_WEB]);
    }
    f->silent_ticks = 0;
    if (!front_channel_receive(&f->channel, frame, take_request)) {
        end_process(f, "sent an invalid message");
    } else if (f->channel.queued > UNREAD_MAX_BYTES) {
        end_process(f, "did not read its answers");
    }
}

/* --- orders --- */

void front_send(struct node *n, struct front_msg m, int fd)
{
    struct front *f = n->front;
    const bool runs = f != NULL && f->broker != NULL;
    if (fd >= 0 &&
        (!runs || (f->channel.passing >= UNREAD_DESCRIPTORS_MAX && m.verb != FRONT_LISTENER))) {
        (void)close(fd); /* The connection fails. */
        fd = -1;
    }
    if (runs) {
        front_channel_send(&f->channel, m, fd);
    }
}

void front_chain_renewed(struct node *n)
{
    AUTO_BUF(pem, 1u << 16);
    for (size_t i = 0; i < ARRAY_SIZE(n->chain); i++) {
        (void)pki_pem_add(buf_blob(&n->chain[i]), &pem); /* The process reports a bad chain. */
    }
    front_send(n, (struct front_msg){.verb = FRONT_OWN_CHAIN, .body = buf_blob(&pem)}, -1);
}

static void send_certificate(struct front *f)
{
    uint64_t version = 0;
    struct https_identity *identity = f->n->api_identity;
    const struct blob pem = identity == NULL ? blob_str("")
                                             : https_identity_export(identity, &version);
    if (version != f->certificate_version) {
        f->certificate_version = version;
        front_send(f->n, (struct front_msg){.verb = FRONT_CERTIFICATE, .body = pem}, -1);
    }
}

/* Linux remembers a shutdown of a socket that does not listen. Accepted connections would inherit it, and read an end of file. */
static void forget_shutdown(int fd)
{
    const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
    int listens = 0;
    socklen_t len = sizeof listens;
    if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &len) == 0 && listens == 0 &&
        connect(fd, &nowhere, sizeof nowhere) != 0) {
        log_warn(LOG_ADMIN, "cannot reset a listener", "why=\"%s\"", strerror(errno));
    }
}

/* Undoes what the filter lets an earlier process do to the socket. Accepted connections would inherit the options. */
static void restore_listener(int fd)
{
    const int one = 1, zero = 0;
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &one, sizeof one);
    (void)setsockopt(fd, SOL_SOCKET, SO_BUF_LOCK_, &zero, sizeof zero);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_CORK, &zero, sizeof zero);
    forget_shutdown(fd);
    (void)listen(fd, HTTPS_LISTEN_QUEUE);
}

static void send_listener(struct front *f, enum front_listener which)
{
    int fd = f->listeners[which];
    if (fd >= 0) {
        restore_listener(fd);
        fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    }
    if (fd < 0 && f->listeners[which] >= 0) {
        f->killed_for = "too many open files";
        frame_pipe_close(&f->channel);
    }
    front_send(f->n, (struct front_msg){.verb = FRONT_LISTENER, .number = which}, fd);
}

/* --- the start of a process --- */

/* The daemon's environment may hold passwords, so the process gets only the settings of its libraries. */
static void select_environment(char **ret, size_t size)
{
    static const char *const prefixes[] = {"LD_LIBRARY_PATH=", "GNUTLS_",       "OPENSSL_",
                                           "GLIBC_TUNABLES=",  "ASAN_OPTIONS=", "UBSAN_OPTIONS="};
    size_t count = 0;
    for (char **variable = environ; *variable != NULL && count + 1 < size; variable++) {
        for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
            if (strncmp(*variable, prefixes[i], strlen(prefixes[i])) == 0) {
                ret[count++] = *variable;
            }
        }
    }
    ret[count] = NULL;
}

/* Returns a libuv error. The process handle needs closing in either case. */
static int spawn(struct front *f, int errors, int channel, int broker)
{
    char *args[] = {"rap", FRONT_COMMAND, NULL}, *environment[32];
    uv_stdio_container_t stdio[] = {
        [STDERR_FILENO] = {.flags = UV_INHERIT_FD, .data.fd = errors},
        [FRONT_CHANNEL_FD] = {.flags = UV_INHERIT_FD, .data.fd = channel},
        [FRONT_BROKER_FD] = {.flags = UV_INHERIT_FD, .data.fd = broker}};
    select_environment(environment, ARRAY_SIZE(environment));
    f->process.data = f;
    /* In a session of its own, the process does not get the Ctrl-C that stops the daemon. */
    return uv_spawn(&f->n->loop, &f->process,
                    &(uv_process_options_t){.exit_cb = on_process_exit,
                                            .file = "/proc/self/exe",
                                            .args = args,
                                            .env = environment,
                                            .flags = UV_PROCESS_DETACHED,
                                            .stdio_count = ARRAY_SIZE(stdio),
                                            .stdio = stdio});
}

static void on_tick(uv_timer_t *timer);

static void connect_process(struct front *f, int channel, struct broker *broker)
{
    static const struct frame_pipe_vtab vtab = {.frame = on_frame, .closed = on_channel_closed};
    front_channel_open(&f->channel, &f->n->loop, channel, &vtab, f, FRONT_REQUEST_MAX);
    f->handles++;
    f->broker = broker;
    front_chain_renewed(f->n);
    send_certificate(f);
    if (f->ingress != NULL) {
        f->ingress->started(f->n);
    }
    for (unsigned i = 0; i < FRONT_LISTENERS; i++) {
        send_listener(f, i);
    }
    front_send(f->n, (struct front_msg){.verb = FRONT_PING}, -1);
    CHECK(uv_timer_start(&f->tick, on_tick, TICK_MS, TICK_MS) == 0);
}

static void start(struct front *f)
{
    int errors[2] = {-1, -1}, channel[2] = {-1, -1}, to_broker = -1;
    struct broker *broker = NULL;
    f->ready = false;
    f->killed_for = NULL;
    f->silent_ticks = 0;
    f->certificate_version = 0;
    f->started_ms = clock_mono_ms();
    int rv = broker_start(f->n, &broker, &to_broker);
    if (rv == 0 && (rv = uv_pipe(errors, UV_NONBLOCK_PIPE, 0)) == 0 &&
        (rv = uv_socketpair(SOCK_STREAM, 0, channel, 0, 0)) == 0) {
        f->handles = 1;
        rv = spawn(f, errors[1], channel[1], to_broker);
        /* libuv has made the pipe blocking, so a library's debug output would stop the process. */
        (void)fcntl(errors[1], F_SETFL, O_NONBLOCK);
    }
    const int unused[] = {errors[1], channel[1], to_broker, rv != 0 ? errors[0] : -1,
                          rv != 0 ? channel[0] : -1};
    for (size_t i = 0; i < ARRAY_SIZE(unused); i++) {
        if (unused[i] >= 0) {
            (void)close(unused[i]);
        }
    }
    if (rv == 0) {
        f->errors = errors[0];
        connect_process(f, channel[0], broker);
        return;
    }
    broker_stop(broker);
    note_start_error(f, rv == UV_ENOENT ? "/proc is not mounted" : uv_strerror(rv));
    if (f->handles > 0) {
        uv_close((uv_handle_t *)&f->process, on_process_closed);
    } else {
        start_later(f);
    }
}

/* Returns whether a process was running already. */
static bool ensure_started(struct front *f)
{
    const bool runs = f->broker != NULL;
    if (f->handles == 0 && !uv_is_active((uv_handle_t *)&f->pause)) {
        start(f);
    }
    return runs;
}

void front_take(struct node *n, const struct admin_guest *guest)
{
    if (n->front != NULL) {
        (void)ensure_started(n->front);
    }
    front_send(n, (struct front_msg){.verb = FRONT_GUEST, .body = blob_of(guest, sizeof *guest)},
               guest->fd);
}

static void close_listener(struct front *f, enum front_listener which)
{
    if (f->listeners[which] >= 0) {
        (void)shutdown(f->listeners[which], SHUT_RDWR); /* also for the process's copy */
        (void)close(f->listeners[which]);
    }
    f->listeners[which] = -1;
}

void front_listen(struct node *n, enum front_listener which, int fd)
{
    struct front *f = n->front;
    close_listener(f, which);
    f->listeners[which] = fd;
    if (fd < 0 || ensure_started(f)) {
        send_certificate(f);
        send_listener(f, which);
    }
}

static void bind_api(struct front *f)
{
    const char *at = f->n->options->api;
    struct errmsg em = ERRMSG_INIT;
    const int fd = https_bind(at, &em);
    if (fd >= 0) {
        log_info(LOG_ADMIN, "listener started", "door=api at=%s", at);
        front_listen(f->n, FRONT_API, fd);
    } else if (strcmp(em.text, f->bind_error.text) != 0) {
        log_warn(LOG_ADMIN, "listener failed to start, will retry", "door=api why=\"%s\"", em.text);
    }
    f->bind_error = em;
}

/* The kernel would queue connections for a process that hangs, and could not reset them once a floating address has moved. The
 * socket stays bound, and listens again when the process responds or is replaced. */
static void refuse_browsers_while_silent(const struct front *f)
{
    if (f->ready && f->silent_ticks > ACCEPTING_TICKS_MAX && f->listeners[FRONT_WEB] >= 0) {
        (void)shutdown(f->listeners[FRONT_WEB], SHUT_RD); /* fails if it does not listen */
    }
}

/* Silence is counted in ticks, so that a stall of the daemon itself does not count. */
static void on_tick(uv_timer_t *timer)
{
    struct front *f = timer->data;
    if (f->bind_error.text[0] != '\0') {
        bind_api(f);
    }
    if (f->broker != NULL && ++f->silent_ticks > SILENT_TICKS_MAX) {
        end_process(f, "stopped responding");
    } else if (f->broker != NULL) {
        refuse_browsers_while_silent(f);
        log_output(f->errors);
        send_certificate(f);
        front_send(f->n, (struct front_msg){.verb = FRONT_PING}, -1);
    }
}

/* --- the part --- */

void front_attach_ingress(struct node *n, const struct front_ingress_hooks *hooks)
{
    n->front->ingress = hooks;
}

void front_read_shares(const struct node *n, struct share_status *ret)
{
    const struct front *f = n->front;
    if (f != NULL) {
        ret[SHARED_PROXY] = f->shares.proxy;
        ret[SHARED_INGRESS] = f->shares.ingress;
        ret[SHARED_DOWNLOADS] = f->shares.downloads;
        ret[SHARED_FALLBACK] = f->shares.fallback;
        share_table_status(&f->calls.terminals.shares, &ret[SHARED_TERMINALS]);
    }
}

const char *front_problem(const struct node *n)
{
    return n->front != NULL && n->front->start_error.text[0] != '\0' ? n->front->start_error.text
                                                                     : NULL;
}

bool front_is_responsive(const struct node *n)
{
    const struct front *f = n->front;
    return f != NULL && (f->started_ms == 0 || (f->broker != NULL && f->ready &&
                                                f->silent_ticks <= RESPONSIVE_TICKS_MAX));
}

const char *front_api_problem(const struct node *n)
{
    return n->front != NULL && n->front->bind_error.text[0] != '\0' ? n->front->bind_error.text
                                                                    : front_problem(n);
}

static int part_open(struct node *n, struct errmsg *em)
{
    struct front *f = xcalloc(1, sizeof *f);
    (void)em;
    *f = (struct front){.n = n, .timers = 2, .listeners = {-1, -1, -1}};
    CHECK(uv_timer_init(&n->loop, &f->tick) == 0 && uv_timer_init(&n->loop, &f->pause) == 0);
    f->tick.data = f->pause.data = f;
    front_calls_init(&f->calls, n);
    n->front = f;
    if (n->options->api != NULL) {
        CHECK(uv_timer_start(&f->tick, on_tick, TICK_MS, TICK_MS) == 0);
        bind_api(f);
    }
    return 0;
}

/* The state machine audits each new value of this fact. */
static void report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    (void)links, (void)routes;
    if (n->front != NULL && n->front->restarts > 0) {
        node_add_fact(n, hb, HTTPS_EXIT_FACT, "%s", n->front->last_exit);
    }
}

static void document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    const struct front *f = n->front;
    const unsigned layers = sandbox_available();
    struct mp_doc d;
    mp_doc_key(w, doc, "sandbox");
    mp_doc_begin(w, &d);
    mp_doc_bool(w, &d, "seccomp", (layers & SANDBOX_SECCOMP) != 0);
    mp_doc_bool(w, &d, "landlock", (layers & SANDBOX_LANDLOCK) != 0);
    mp_doc_end(w, &d);
    if (f != NULL && f->started_ms != 0) {
        mp_doc_key(w, doc, "https_process");
        mp_doc_begin(w, &d);
        mp_doc_int(w, &d, "pid", f->broker != NULL && f->ready ? f->process.pid : 0);
        mp_doc_int(w, &d, "restarts", (int64_t)f->restarts);
        mp_doc_str(w, &d, "last_exit", f->last_exit);
        mp_doc_end(w, &d);
    }
}

static void metrics(struct node *n, struct prom *p)
{
    prom_counter(p, "rap_https_process_restarts_total",
                 "Times that the HTTPS process exited and was started again.",
                 n->front != NULL ? n->front->restarts : 0);
}

/* At the end of its channel, the process answers the waiting clients and exits. */
static void part_close(struct node *n)
{
    struct front *f = n->front;
    f->closing = true;
    node_hold(n);
    disconnect(f);
    terminals_close(&f->calls.terminals);
    for (unsigned i = 0; i < FRONT_LISTENERS; i++) {
        close_listener(f, i);
    }
    n->front = NULL;
    CHECK(uv_timer_stop(&f->tick) == 0);
    if (f->handles > 0) {
        CHECK(uv_timer_start(&f->pause, on_pause_over, STOP_MS, 0) == 0);
    } else {
        close_timers(f);
    }
}

const struct part front_part = {.open = part_open,
                                .report = report,
                                .document = document,
                                .metrics = metrics,
                                .close = part_close};
