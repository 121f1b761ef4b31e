/* `rap connect R --keep`, `rap kept` and `rap disconnect`. */
#include "admin/cli/vpn/cli_keep.h"

#include "admin/cli/vpn/cli_kill_switch.h"
#include "client/login/computer.h"
#include "client/login/qualified_name.h"
#include "client/vpn/kept_unit.h"
#include "base/clock.h"
#include "vpn/net_helper.h"

#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#define RESTART_MS 3000 /* between two tries no process runs, for less than this */
#define TAKEOVER_MS 5000
#define FIRST_STATE_MS 1000
#define NEXT_MAX (KEPT_UNIT_MAX * 2 + 128)

/* --- how they are --- */

static bool runs(const struct kept_state *s)
{
    return s->pid > 0 && (kill(s->pid, 0) == 0 || errno == EPERM);
}

static bool has_tunnel(uid_t uid, const char *resource, struct kept_state *ret)
{
    kept_state_read(uid, resource, ret);
    return ret->device[0] != '\0' && runs(ret);
}

bool keep_has_tunnel(const char *resource)
{
    struct kept_state s;
    return kept_is_name(resource) &&
           (has_tunnel(geteuid(), resource, &s) || has_tunnel(0, resource, &s));
}

static const char *user_name(uid_t uid)
{
    const struct passwd *who = getpwuid(uid);
    return who == NULL ? "USER" : who->pw_name;
}

static bool is_sudo(void)
{
    return geteuid() == 0 && getenv("SUDO_USER") != NULL;
}

static void log_command(uid_t uid, const char *resource, char out[NEXT_MAX])
{
    char unit[KEPT_UNIT_MAX];
    kept_unit_name(resource, unit);
    (void)snprintf(out, NEXT_MAX, "check the log with `journalctl %s %s`",
                   uid == 0 ? "-u" : "--user-unit", unit);
}

static void put_text(struct mp_writer *w, struct mp_doc *d, const char *key, const char *text)
{
    if (text[0] == '\0') {
        mp_doc_key(w, d, key);
        mp_put_nil(w);
    } else {
        mp_doc_str(w, d, key, text);
    }
}

static void put_row(uid_t uid, const char *resource, struct buf *rows)
{
    struct kept_state s;
    struct mp_writer w;
    struct mp_doc d;
    char unit[KEPT_UNIT_MAX], log[NEXT_MAX];
    kept_state_read(uid, resource, &s);
    kept_unit_name(resource, unit);
    const bool stopped = !runs(&s) && clock_wall_ms() > s.next_try_ms - s.pause_ms + RESTART_MS;
    if (stopped) {
        s = (struct kept_state){.code = "stopped", .why = "its systemd unit is not running"};
        log_command(uid, resource, log);
        (void)snprintf(s.next, sizeof s.next,
                       "start the unit with `%srap connect %.128s --keep`, or %.256s",
                       uid == geteuid() ? "" : "sudo ", resource, log);
    }
    mp_writer_init(&w, rows);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "resource", resource);
    mp_doc_str(&w, &d, "state",
               stopped            ? "stopped"
               : s.connected      ? "connected"
               : s.why[0] != '\0' ? "waiting"
                                  : "connecting");
    mp_doc_time(&w, &d, "since_at", s.since_ms);
    put_text(&w, &d, "network", s.network);
    put_text(&w, &d, "network6", s.network6);
    put_text(&w, &d, "device", s.device);
    mp_doc_str(&w, &d, "user", user_name(uid));
    mp_doc_str(&w, &d, "unit", unit);
    put_text(&w, &d, "code", s.code);
    put_text(&w, &d, "why", s.why);
    put_text(&w, &d, "next", s.next);
    mp_doc_time(&w, &d, "next_try_at", s.next_try_ms);
    mp_doc_end(&w, &d);
}

static uint32_t put_rows(uid_t uid, struct buf *rows)
{
    struct kept_names names;
    kept_list(uid, &names);
    for (size_t i = 0; i < names.count; i++) {
        put_row(uid, names.of[i], rows);
    }
    return (uint32_t)names.count;
}

uint32_t keep_rows(struct buf *rows)
{
    const uint32_t own = put_rows(geteuid(), rows);
    return geteuid() == 0 ? own : own + put_rows(0, rows);
}

void keep_describe(struct blob row, char *out, size_t size)
{
    static const char *const keys[] = {"resource", "state", "network", "network6", "device", "why"};
    enum { RESOURCE, STATE, NETWORK, NETWORK6, DEVICE, WHY };
    char of[ARRAY_SIZE(keys)][512];
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        mp_find_str(row, keys[i], of[i], sizeof of[i]);
    }
    if (strcmp(of[STATE], "connected") == 0) {
        (void)snprintf(out, size, "%s is connected: %s%s%s via %s", of[RESOURCE], of[NETWORK],
                       of[NETWORK][0] != '\0' && of[NETWORK6][0] != '\0' ? " and " : "",
                       of[NETWORK6], of[DEVICE]);
    } else {
        (void)snprintf(out, size, "%s is not connected%s%s", of[RESOURCE],
                       of[WHY][0] == '\0' ? " yet" : ": ", of[WHY]);
    }
}

static void say_why(struct cli *c, struct blob row)
{
    char text[1024], next[512];
    mp_find_str(row, "next", next, sizeof next);
    keep_describe(row, text, sizeof text);
    if (next[0] != '\0') {
        fprintf(c->out, "\n%s\n  next: %s\n", text, next);
    }
}

int cli_run_kept(struct cli *c)
{
    static const struct out_col cols[] = {
        {"RESOURCE", "resource", OUT_TEXT},
        {"STATE", "state", OUT_STATE},
        {"SINCE", "since_at", OUT_AGE},
        {"NETWORK", "network", OUT_TEXT},
        {"DEVICE", "device", OUT_TEXT},
        {"USER", "user", OUT_TEXT},
        {"NEXT RETRY", "next_try_at", OUT_AGE},
        {"UNIT", "unit", OUT_TEXT | OUT_WIDE},
        {"IPV6", "network6", OUT_TEXT | OUT_WIDE},
    };
    struct buf rows;
    struct mp_reader r;
    buf_init(&rows, CLIENT_DOC_MAX);
    const uint32_t count = keep_rows(&rows);
    if (c->json) {
        struct util_body b;
        util_body_begin(&b);
        mp_doc_key(&b.w, &b.d, "items");
        mp_put_array(&b.w, count);
        mp_put_raw(&b.w, buf_blob(&rows));
        (void)cli_kill_switch_put(&b.w, &b.d);
        out_doc(c, util_body_end(&b));
        util_body_fini(&b);
    } else {
        out_table(c, cols, ARRAY_SIZE(cols), buf_blob(&rows), count,
                  is_sudo()
                      ? "No persistent connections for root. To list your own, run the command "
                        "without sudo."
                      : "No persistent connections. Create one with `rap connect NETWORK --keep`.");
        mp_reader_init(&r, buf_blob(&rows));
        for (uint32_t i = 0; i < count; i++) {
            say_why(c, mp_skip(&r));
        }
        char text[KILL_SWITCH_TEXT_MAX];
        if (cli_kill_switch_describe(text)) {
            fprintf(c->out, "\nThe kill switch is %s.\n", text);
        }
    }
    buf_fini(&rows);
    return CLI_OK;
}

/* --- the end --- */

/* Where its unit was taken away first, there is none to end. */
static int end(const char *resource, struct errmsg *em)
{
    int rc = kept_unit_disable(resource, em);
    if (rc != 0 && kept_unit_possible(NULL) == 0) {
        return rc;
    }
    kept_state_remove(resource);
    return kept_remove(resource, em);
}

static int disconnect(struct cli *c, const char *resource)
{
    struct errmsg em = ERRMSG_INIT;
    char next[NEXT_MAX];
    int rc = end(resource, &em);
    (void)snprintf(next, sizeof next,
                   "fix the error, then run `rap disconnect %s` again, or the connection returns "
                   "at the next boot",
                   resource);
    return rc == 0 ? CLI_OK
                   : cli_fail(c, rc, next, "cannot remove the persistent connection to %s: %s",
                              resource, em.text);
}

static int not_kept(struct cli *c, const char *resource)
{
    char next[NEXT_MAX];
    if (kept_is_name(resource) && kept_exists(0, resource)) {
        (void)snprintf(next, sizeof next, "sudo rap disconnect %s", resource);
        return cli_fail(c, -ERR_DENIED, next, "the persistent connection to %s belongs to root",
                        resource);
    }
    return cli_fail(c, -ERR_NOT_FOUND,
                    is_sudo() ? "run the command without sudo to manage your own connections"
                              : "run `rap kept` to list persistent connections, or press Ctrl-C to "
                                "stop a `rap connect` that runs without --keep",
                    "%.128s is not a persistent connection of user %s", resource,
                    user_name(geteuid()));
}

static bool is_kept_for_another_context(const struct qualified_name *name)
{
    struct kept kept;
    return name->context[0] != '\0' && kept_is_name(name->resource) &&
           kept_read(name->resource, &kept, NULL) == 0 && strcmp(kept.context, name->context) != 0;
}

int cli_run_disconnect(struct cli *c)
{
    char name[RESOURCE_TEXT_MAX + 1];
    struct kept_names names = {.count = 1};
    struct util_body b;
    uint32_t ended = 0;
    int rc = CLI_OK;
    if ((c->operands[0] == NULL) == (cli_get(c, "all") == NULL)) {
        return cli_usage(c, "run `rap kept` to list persistent connections",
                         "specify either a subnet or --all");
    }
    const char *resource = c->operands[0] == NULL ? NULL : use_name(c->operands[0], name);
    struct kill_switch engaged;
    struct qualified_name qualified;
    if (resource != NULL && qualified_name_parse(resource, &qualified) &&
        !is_kept_for_another_context(&qualified)) {
        resource = qualified.resource;
    }
    if (resource == NULL) {
        kept_list(geteuid(), &names);
    } else if (kept_is_name(resource) && kept_exists(geteuid(), resource)) {
        text_copy(names.of[0], sizeof names.of[0], blob_str(resource));
    } else if (cli_kill_switch_find(resource, &engaged)) {
        names.count = 0;
    } else {
        return not_kept(c, resource);
    }
    util_body_begin(&b);
    mp_doc_key(&b.w, &b.d, "disconnected");
    const size_t at = mp_list_begin(&b.w);
    for (size_t i = 0; i < names.count; i++) {
        const int one = disconnect(c, names.of[i]);
        if (one == CLI_OK) {
            cli_tell(c, "Disconnected from %s and removed the persistent connection.", names.of[i]);
            mp_put_str(&b.w, names.of[i]);
            ended++;
        }
        rc = rc != CLI_OK ? rc : one;
    }
    mp_list_end(&b.w, at, ended);
    /* Only now, because a unit that still runs would engage it again. */
    const bool has_kill_switch = cli_kill_switch_find(resource, &engaged);
    if (has_kill_switch) {
        const int released = cli_kill_switch_release(c, &engaged);
        mp_doc_bool(&b.w, &b.d, "kill_switch_released", released == CLI_OK);
        rc = rc != CLI_OK ? rc : released;
    }
    if (c->json) {
        out_doc(c, util_body_end(&b));
    } else if (names.count == 0 && !has_kill_switch) {
        cli_note(c, "user %s has no persistent connections", user_name(geteuid()));
    }
    util_body_fini(&b);
    return rc;
}

/* --- who they are for --- */

static bool is_of_login(const char *resource, const struct uuid *cluster_id, struct kept *ret)
{
    return kept_read(resource, ret, NULL) == 0 && !ret->as_host &&
           uuid_equal(&ret->cluster_id, cluster_id);
}

void keep_logged_out(struct cli *c, const char *context, const struct uuid *cluster_id)
{
    struct kept_names names;
    struct kept k;
    kept_list(geteuid(), &names);
    for (size_t i = 0; i < names.count; i++) {
        if (is_of_login(names.of[i], cluster_id, &k) && strcmp(k.context, context) == 0 &&
            disconnect(c, k.resource) == CLI_OK) {
            cli_note(c, "disconnected from %s and removed the persistent connection", k.resource);
        }
    }
    char text[KILL_SWITCH_TEXT_MAX];
    if (cli_kill_switch_describe(text)) {
        cli_note(c, "the kill switch remains %s", text);
    }
}

/* Without the pause that was due. */
static int start_anew(const char *resource, struct errmsg *em)
{
    int rc = kept_unit_stop(resource, em);
    kept_state_remove(resource);
    return rc != 0 ? rc : kept_unit_enable(resource, em);
}

void keep_logged_in(const struct uuid *cluster_id)
{
    struct kept_names names;
    struct kept k;
    struct kept_state s;
    kept_list(geteuid(), &names);
    for (size_t i = 0; i < names.count; i++) {
        if (is_of_login(names.of[i], cluster_id, &k) && !has_tunnel(geteuid(), k.resource, &s) &&
            s.why[0] != '\0') {
            (void)start_anew(k.resource, NULL); /* or its own next try finds the login */
        }
    }
}

void keep_start_missed(void)
{
    struct kept_names names = {.count = 0};
    struct kept_state s;
    if (geteuid() != 0) {
        kept_list(geteuid(), &names);
    }
    for (size_t i = 0; i < names.count; i++) {
        kept_state_read(geteuid(), names.of[i], &s);
        if (s.pid != 0 || !kept_unit_has_manager() || kept_unit_start(names.of[i], NULL) != 0) {
            continue;
        }
        /* The command that follows may show the state. */
        for (const uint64_t end_ms = clock_mono_ms() + FIRST_STATE_MS;
             s.pid == 0 && clock_mono_ms() < end_ms;) {
            clock_pause_ms(20);
            kept_state_read(geteuid(), names.of[i], &s);
        }
    }
}

/* --- the beginning --- */

/* c->data_dir is what computer_begin made of it. */
static int describe_wish(struct cli *c, const struct use *u, const char *resource, struct kept *ret)
{
    const char *slash = strrchr(c->data_dir, '/'); /* computer_dir() */
    const bool computer = c->own_dir && slash != NULL && computer_is(c->data_dir);
    char *dir = c->own_dir ? xstrdup("") : realpath(c->data_dir, NULL);
    if (dir == NULL) {
        return cli_fail(c, -ERR_IO, "specify the data directory as an absolute path", "%s: %s",
                        c->data_dir, strerror(errno));
    }
    *ret = (struct kept){.cluster_id = u->cluster_id, .as_host = u->device.key == NULL};
    text_copy(ret->resource, sizeof ret->resource, blob_str(resource));
    text_copy(ret->context, sizeof ret->context, blob_str(computer ? slash + 1 : CONTEXT_LOCAL));
    text_copy(ret->data_dir, sizeof ret->data_dir, blob_str(dir));
    free(dir);
    return CLI_OK;
}

static bool is_same(const struct kept *a, const struct kept *b)
{
    return uuid_equal(&a->cluster_id, &b->cluster_id) && a->as_host == b->as_host &&
           strcmp(a->context, b->context) == 0 && strcmp(a->data_dir, b->data_dir) == 0;
}

/* As after `sudo -E`. That person's logout would not end it, and root would run their node, by files of theirs, at each boot. */
static bool is_login_borrowed(const struct use *u, uid_t *ret_owner)
{
    char dir[DEVICE_PATH_MAX];
    struct stat st;
    if (u->device.key == NULL || device_dir_name(dir, NULL) != 0 || stat(dir, &st) != 0) {
        return false;
    }
    *ret_owner = st.st_uid;
    return geteuid() == 0 && st.st_uid != 0;
}

/* What can be known before anything is changed. */
static int check(struct cli *c, const struct use *u, const char *resource)
{
    struct errmsg em = ERRMSG_INIT;
    struct kept_names names;
    char next[NEXT_MAX];
    (void)snprintf(
        next, sizeof next,
        "configure your service manager to run `rap connect %s` and to restart it when it exits",
        resource);
    if (!kept_is_name(resource)) {
        return cli_fail(c, -ERR_BAD_NAME, next, "%s cannot be used in a systemd unit name",
                        resource);
    }
    if (getenv(DEVICE_HOME) != NULL || u->device.asks != NULL) {
        return cli_fail(c, -ERR_INVALID, "omit --keep, or run `rap login` on this host first",
                        "--keep requires a permanent login, but this login ends with its job or "
                        "browser session");
    }
    uid_t owner = 0;
    if (is_login_borrowed(u, &owner)) {
        (void)snprintf(next, sizeof next,
                       "add the user to rap-net with `sudo usermod -aG rap-net %s`, then run the "
                       "command without sudo",
                       user_name(owner));
        return cli_fail(c, -ERR_DENIED, next,
                        "root cannot create a persistent connection with the login of %s",
                        user_name(owner));
    }
    const int helper = keeper_lacks_group() ? -ERR_CANCELED : net_helper_open(&em);
    if (helper >= 0) {
        close(helper);
    } else if (helper != -ERR_CANCELED) {
        return cli_fail(c, helper, "fix the error, then run the command again", "%s", em.text);
    }
    if (kept_unit_possible(&em) != 0) {
        return cli_fail(c, -ERR_UNSUPPORTED, next, "%s", em.text);
    }
    if (geteuid() != 0 && kept_exists(0, resource)) {
        return cli_fail(
            c, -ERR_EXISTS, "run `rap kept` to see its status",
            "root already has a persistent connection to %s, which serves all users of this host",
            resource);
    }
    kept_list(geteuid(), &names);
    return names.count < KEPT_MAX || kept_exists(geteuid(), resource)
               ? CLI_OK
               : cli_fail(c, -ERR_TOO_LARGE, "remove a connection with `rap disconnect NETWORK`",
                          "too many persistent connections (the limit is %d)", KEPT_MAX);
}

/* anew false: it has its tunnel, and what is open there goes on. */
static int start(struct cli *c, const struct kept *k, bool anew)
{
    struct errmsg em = ERRMSG_INIT;
    char next[NEXT_MAX];
    if (!kept_unit_has_manager()) {
        (void)snprintf(
            next, sizeof next,
            "install libpam-systemd if it is missing, then run `sudo loginctl enable-linger %s`",
            user_name(geteuid()));
        return cli_fail(c, -ERR_UNSUPPORTED, next, "no systemd user manager is running for %s",
                        user_name(geteuid()));
    }
    log_command(geteuid(), k->resource, next);
    int rc = kept_write(k, &em);
    if (rc == 0) {
        rc = anew ? start_anew(k->resource, &em) : kept_unit_enable(k->resource, &em);
    }
    return rc == 0 ? CLI_OK
                   : cli_fail(c, rc, next, "cannot create a persistent connection to %s: %s",
                              k->resource, em.text);
}

/* A tunnel by which nothing goes may be between two nodes. */
static bool has_failed(const struct kept_state *s)
{
    return s->why[0] != '\0' &&
           (s->device[0] == '\0' || clock_wall_ms() - s->since_ms >= TAKEOVER_MS);
}

static volatile sig_atomic_t interrupted;

static void on_interrupt(int signum)
{
    (void)signum;
    interrupted = 1;
}

/* From here on there is something to take back. What the caller ignores, as by nohup, stays so. */
static void catch_interrupts(void)
{
    static const int which[] = {SIGINT, SIGTERM, SIGHUP};
    const struct sigaction caught = {.sa_handler = on_interrupt, .sa_flags = SA_RESTART};
    struct sigaction was;
    for (size_t i = 0; i < ARRAY_SIZE(which); i++) {
        if (sigaction(which[i], NULL, &was) == 0 && was.sa_handler != SIG_IGN) {
            (void)sigaction(which[i], &caught, NULL);
        }
    }
}

/* The unit makes the tunnel, so its try is what counts. */
static int wait_reached(struct cli *c, const char *resource)
{
    struct kept_state s;
    char log[NEXT_MAX];
    const uint64_t end_ms = clock_mono_ms() + c->timeout_ms;
    kept_state_read(geteuid(), resource, &s);
    while (!s.connected && !has_failed(&s) && !interrupted && clock_mono_ms() < end_ms) {
        clock_pause_ms(20);
        kept_state_read(geteuid(), resource, &s);
    }
    if (interrupted && !s.connected) {
        return cli_fail(c, -ERR_CANCELED, "run the command again",
                        "interrupted while connecting to %s", resource);
    }
    log_command(geteuid(), resource, log);
    return s.connected        ? CLI_OK
           : s.why[0] != '\0' ? cli_fail(c, err_from_slug(s.code), s.next, "%s", s.why)
                              : cli_fail(c, -ERR_TIMEOUT, log, "could not connect to %s within %us",
                                         resource, c->timeout_ms / 1000);
}

static void say_kept(struct cli *c, const char *resource, bool lingered)
{
    struct buf row;
    char text[1024];
    const bool lingers = kept_unit_lingers();
    buf_init(&row, CLIENT_DOC_MAX);
    put_row(geteuid(), resource, &row);
    keep_describe(buf_blob(&row), text, sizeof text);
    if (c->json) {
        out_doc(c, buf_blob(&row));
    }
    cli_tell(c, "%s", text);
    fflush(c->out);
    cli_note(c,
             "the connection is persistent and starts %s. Check it with `rap kept`, or remove it "
             "with `rap disconnect %s`",
             lingers ? "at every boot" : "whenever you log in to this host", resource);
    if (!lingers) {
        cli_note(c,
                 "to stay connected while you are logged out, run `sudo loginctl enable-linger %s`",
                 user_name(geteuid()));
    } else if (!lingered) {
        cli_note(c,
                 "enabled lingering, so systemd runs your services while you are logged out (undo "
                 "with `loginctl disable-linger %s`)",
                 user_name(geteuid()));
    }
    buf_fini(&row);
}

static int begin(struct cli *c, const struct use *u, const char *resource)
{
    struct kept wish, before;
    struct kept_state s;
    char next[NEXT_MAX];
    int rc = check(c, u, resource);
    rc = rc != CLI_OK ? rc : describe_wish(c, u, resource, &wish);
    if (rc != CLI_OK) {
        return rc;
    }
    const bool was_kept = kept_read(resource, &before, NULL) == 0;
    if (was_kept && !is_same(&before, &wish)) {
        (void)snprintf(next, sizeof next, "remove the existing connection with `rap disconnect %s`",
                       resource);
        return cli_fail(c, -ERR_EXISTS, next,
                        "%s already has a persistent connection for another cluster or login",
                        resource);
    }
    wish.kill_switch = cli_get(c, "kill-switch") != NULL || (was_kept && before.kill_switch);
    catch_interrupts();
    const bool lingered = kept_unit_lingers();
    if (!lingered) {
        (void)kept_unit_linger(true, NULL); /* the host may not let them: they are told */
    }
    rc = start(c, &wish, !has_tunnel(geteuid(), resource, &s));
    rc = rc != CLI_OK ? rc : wait_reached(c, resource);
    if (rc == CLI_OK) {
        say_kept(c, resource, lingered);
    } else if (!was_kept) {
        (void)end(resource, NULL);
        (void)(lingered ? 0 : kept_unit_linger(false, NULL));
    }
    return rc;
}

/* One after the other: a second one would stop what the first has started, or take it back. */
int keep_begin(struct cli *c, const struct use *u, const char *resource)
{
    const int lock = kept_lock();
    const int rc = begin(c, u, resource);
    kept_unlock(lock);
    return rc;
}

void keep_failed(struct cli *c, const char *resource)
{
    if (!c->json && kept_is_name(resource) && kept_exists(geteuid(), resource)) {
        cli_note(c,
                 "the existing persistent connection to %s is unchanged (remove it with `rap "
                 "disconnect %s`)",
                 resource, resource);
    }
}

void keep_check(void (*found)(void *data, const struct cli_check *check), void *data)
{
    struct buf rows;
    struct mp_reader in;
    buf_init(&rows, CLIENT_DOC_MAX);
    const uint32_t count = keep_rows(&rows);
    mp_reader_init(&in, buf_blob(&rows));
    for (uint32_t i = 0; i < count; i++) {
        struct cli_check check = {
            .check = "network",
            .code = "network_not_connected",
            .result = CLI_CHECK_WARN,
            .next = "run `rap kept` to see the next step and the time of the next retry"};
        char state[16];
        const struct blob row = mp_skip(&in);
        mp_find_str(row, "state", state, sizeof state);
        keep_describe(row, check.text, sizeof check.text);
        if (strcmp(state, "connected") != 0) {
            found(data, &check);
        }
    }
    buf_fini(&rows);
}
