/* How the command line ends: messages on stderr, exit codes, questions. */
#include "admin/cli/remote.h"
#include "admin/cli/access/cli_contexts.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/cli_forms.h"
#include "admin/cli/cli_priv.h"
#include "admin/cli/cli_suggest.h"
#include "admin/cli/cli_util.h"

#include "admin/cli/identity/login_expiry.h"
#include "json/json.h"
#include "client/login/device.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/os/terminal.h"
#include "client/login/computer.h"
#include "package/join_state.h"
#include "package/service.h"
#include "wire/limits.h"

#include <unistd.h>

/* What to do now, where the command itself has nothing better to say. */
static const struct {
    int error;
    const char *next;
} advice_of[] = {
    {ERR_APPROVAL, "run `rap access list` to see your requests; after a denial, request the access "
                   "with a different --reason"},
    {ERR_NOT_AUTHORITY, "run the command on an authority's host, with that authority's --data-dir"},
    {ERR_FAULTS_FORBIDDEN,
     "run `rap cluster update --faults allow` on the host that has the owner directory"},
    {ERR_NOT_LOGGED_IN, "run `rap login --user NAME` to log in with your password, or `rap login "
                        "--code CODE` with an invite code from an administrator"},
    {ERR_CODE_UNKNOWN, "check the invite code, or ask an administrator for a new code"},
    {ERR_TOUCH_NEEDED,
     "run the command in a terminal, or use --password-file F (- for standard input)"},
    {ERR_TOUCH_WRONG,
     "try again. A TOTP code works only once, so wait for the next code and check your phone's "
     "clock. If you lost your MFA factor, ask an administrator to run `rap user reset NAME`"},
    {ERR_SPLIT_NOT_READY,
     "fix each problem listed above, in the order given in docs/operate/multiple-clusters.md"},
    {ERR_NO_WAY_BACK, "remove that node from --nodes (see docs/operate/fault-injection.md)"},
    {ERR_ADDRESS_TAKEN,
     "choose another address with --listen, or stop the process that `ss -lunp` shows"},
    {ERR_MIRROR_NOT_READY,
     "fix the problems listed above and try again, or use --force to enable the mirror anyway. "
     "Nothing was changed. See docs/operate/postgresql.md for the setup steps"},
    {ERR_MIRROR_UNAVAILABLE, "run `rap mirror status` to see why PostgreSQL is behind, then try "
                             "again (the change was not queued)"},
    {ERR_NO_QUORUM,
     "run `rap doctor` to find the cause, and restore a quorum of the authorities that `rap config "
     "show` lists. If they are permanently lost, see `rap help authority recover`"},
    {ERR_LEASE_ENDED, "run the command again to request a new lease"},
    {ERR_SUSPENDED,
     "ask an administrator to run `rap user enable NAME`, or `rap node enable N` for a host"},
    {ERR_RATE_LIMITED, "wait until the rate limit resets, then try again"},
};

#define ADVICE_MAX 512

/* Replaces the generic advice that names a command which only an authority answers. NULL: the generic advice works.
 * A user who may not read the node's certificate gets the advice for an ordinary node. */
static const char *advice_without_authority(const struct cli *c, int rc, bool listed)
{
    struct pki_cert cert;
    const int code = err_exit(rc);
    if (c->remote != NULL || c->data_dir == NULL ||
        (OS_HAS_SYSTEMD && cli_read_identity(c->data_dir, &cert) && cert.authority)) {
        return NULL;
    }
    if (code == CLI_DENIED) {
        return "ask an administrator, who can find the reason with `rap audit list` on an "
               "authority";
    }
    if (code == CLI_NOT_FOUND && !listed) {
        return "check the name; `rap ls` lists your resources, and `rap node list` on an authority "
               "lists the nodes";
    }
    return code == CLI_CONFLICT && !listed ? "check the state of this node with `rap status`"
                                           : NULL;
}

/* Returns the command that lists the objects of this one, or NULL. */
static const struct cli_cmd *list_beside(const struct cli_cmd *cmd)
{
    if (cmd == NULL || cmd->verb == NULL) {
        return NULL;
    }
    if (strcmp(cmd->noun, "node") == 0 &&
        (strcmp(cmd->verb, "approve") == 0 || strcmp(cmd->verb, "reject") == 0 ||
         strcmp(cmd->verb, "pending") == 0)) {
        return cli_find("node", "pending");
    }
    const char *space = strchr(cmd->verb, ' ');
    char *verb = xasprintf("%.*slist", space == NULL ? 0 : (int)(space + 1 - cmd->verb), cmd->verb);
    const struct cli_cmd *list = cli_find(cmd->noun, verb);
    free(verb);
    return list;
}

/* For every other error: by its kind, and the command that was typed. */
static const char *advice(const struct cli *c, int rc, char buf[ADVICE_MAX])
{
    const struct cli_cmd *cmd = cli_typed_command(c->cmd), *list = list_beside(cmd);
    const char *noun = cmd == NULL ? "" : cmd->noun;
    const char *verb = cmd == NULL || cmd->verb == NULL ? "" : cmd->verb;
    const bool listed = list != NULL && list != c->cmd;
    for (size_t i = 0; i < ARRAY_SIZE(advice_of); i++) {
        if (rc == -advice_of[i].error) {
            return advice_of[i].next;
        }
    }
    const char *local = advice_without_authority(c, rc, listed);
    if (local != NULL) {
        return local;
    }
    switch (err_exit(rc)) {
        case CLI_USAGE:
            (void)snprintf(buf, ADVICE_MAX, "correct the value (see `rap help%s%s%s%s`)",
                           noun[0] == '\0' ? "" : " ", noun, verb[0] == '\0' ? "" : " ", verb);
            return buf;
        case CLI_NOT_FOUND:
            (void)snprintf(buf, ADVICE_MAX, "run `rap %s %s` to see the available names",
                           listed ? noun : "node", listed ? list->verb : "list");
            return buf;
        case CLI_DENIED:
            return c->remote != NULL ? "run `rap ls --can` to see your permissions"
                                     : "run `rap audit list` to see why the request was denied";
        case CLI_CONFLICT:
            (void)snprintf(buf, ADVICE_MAX, "check the current state with `rap %s %s`",
                           listed ? noun : "cluster", listed ? list->verb : "show");
            return buf;
        case CLI_TIMED_OUT:
            return "check whether the change took effect (with list or show), or try again with a "
                   "longer --timeout";
        case CLI_UNREACHABLE:
            return "try again, or run `rap status` to check this node's connectivity";
        default:
            return OS_HAS_SYSTEMD ? "check the daemon's log, then try again"
                                  : "run `rap doctor`, then try again";
    }
}

/* What is wrong often ends in the way on: "no user ana: `rap user list` shows them". It is cut off there, and
 * returned; NULL: there is none. */
static const char *cut_way_on(char *detail)
{
    char *command = strstr(detail, "`rap "), *end = NULL;
    for (char *p = detail; command != NULL && p < command; p++) {
        end = strncmp(p, ": ", 2) == 0 || strncmp(p, "; ", 2) == 0 ? p : end;
    }
    if (end == NULL || end == detail) {
        return NULL;
    }
    *end = '\0';
    return end + 2;
}

/* As ssh's ProxyCommand, the command shares a terminal in raw mode, where a line feed does not return the cursor. */
static const char *line_end(const struct cli *c)
{
    return cli_get(c, "stdio") != NULL && os_is_terminal(c->err) ? "\r\n" : "\n";
}

void cli_note(struct cli *c, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    fputs("rap: ", c->err);
    (void)vfprintf(c->err, fmt, ap);
    fputs(line_end(c), c->err);
    va_end(ap);
}

void cli_tell(struct cli *c, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    fputs(c->json ? "rap: " : "", c->json ? c->err : c->out);
    (void)vfprintf(c->json ? c->err : c->out, fmt, ap);
    fputc('\n', c->json ? c->err : c->out);
    va_end(ap);
}

/* "--listen x: ...", when --listen stands in the configuration file, is said of its line there. */
static const struct cli_given *in_config(const struct cli *c, const char *detail)
{
    size_t len = strcspn(detail, " :");
    for (size_t i = 0; strncmp(detail, "--", 2) == 0 && i < c->given_count; i++) {
        const char *name = c->given[i].opt->name;
        if (c->given[i].line != 0 && strlen(name) == len - 2 &&
            strncmp(detail + 2, name, len - 2) == 0) {
            return &c->given[i];
        }
    }
    return NULL;
}

/* Some of what is said comes from elsewhere, such as a provider or a service: it must not drive the terminal. Lines stay lines. */
static void make_clean(char *text)
{
    char *to = text;
    for (const char *at = text; *at != '\0'; at++) {
        const uint8_t b = (uint8_t)*at, after = (uint8_t)at[1];
        const bool c1 = b == 0xc2 && after >= 0x80 && after < 0xa0;
        *to++ = (char)(c1 || (b < 0x20 && b != '\n') || b == 0x7f ? '?' : b);
        at += c1;
    }
    *to = '\0';
}

static void say(struct cli *c, const char *code, char *detail, const char *next)
{
    char *pin = strstr(detail, "pin-value"); /* of a PKCS#11 URI in the wrong place */
    if (pin != NULL) {
        pin[strlen("pin-value")] = '\0';
    }
    if (c->failed != NULL) {
        c->failed(c->failed_data, code, detail, next);
    }
    if (!c->json) {
        fprintf(c->err, "rap: %s%s  next: %s%s", detail, line_end(c), next, line_end(c));
        return;
    }
    struct buf doc, text;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, 8192);
    buf_init(&text, 32768);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "code", code);
    if (c->reason != NULL) {
        mp_doc_str(&w, &d, "reason", c->reason);
    }
    mp_doc_str(&w, &d, "detail", detail);
    mp_doc_str(&w, &d, "next", next);
    mp_doc_end(&w, &d);
    (void)json_from_doc(buf_blob(&doc), JSON_NICE, &text);
    fprintf(c->err, "%s\n", buf_cstr(&text));
    buf_fini(&doc);
    buf_fini(&text);
}

int cli_usage(struct cli *c, const char *next, const char *fmt, ...)
{
    char detail[1024];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(detail, sizeof detail, fmt, ap);
    va_end(ap);
    char help[128];
    const struct cli_cmd *cmd = cli_typed_command(c->cmd);
    const char *verb = cmd == NULL || cmd->verb == NULL ? "" : cmd->verb;
    (void)snprintf(help, sizeof help, "rap help%s%s%s%s", cmd == NULL ? "" : " ",
                   cmd == NULL ? "" : cmd->noun, verb[0] == '\0' ? "" : " ", verb);
    const struct cli_given *line = in_config(c, detail);
    if (line != NULL) {
        char *text = xasprintf("%s:%u: %s", c->config, line->line, detail + 2);
        say(c, "usage", text, next == NULL ? help : next);
        free(text);
        return CLI_USAGE;
    }
    say(c, "usage", detail, next == NULL ? help : next);
    return CLI_USAGE;
}

/* A file in the person's own home that they may not read: `sudo rap login` left it to root. */
static bool is_of_home(const char *detail, char ret_next[ADVICE_MAX])
{
    char dir[DEVICE_PATH_MAX];
    if (OS_IS_WINDOWS || geteuid() == 0 || device_dir_name(dir, NULL) != 0 ||
        strstr(detail, dir) == NULL) {
        return false;
    }
    (void)snprintf(ret_next, ADVICE_MAX,
                   "root owns the file because `rap` ran with sudo. Restore your ownership with: "
                   "sudo chown -R $(id -u) %.400s",
                   dir);
    return true;
}

/* A certificate that is not valid yet: most often it is here that an empty battery or a sleep has left the clock behind. */
static bool is_of_clock(const char *detail, char ret_next[ADVICE_MAX])
{
    char now[CLOCK_TEXT_MAX];
    clock_format(clock_wall_ms(), now);
    (void)snprintf(ret_next, ADVICE_MAX,
                   "check this host's clock, which reads %s. If it is wrong, %s. "
                   "Otherwise, correct the authority's clock",
                   now,
                   OS_HAS_SYSTEMD ? "run `timedatectl set-ntp true`"
                                  : "turn on automatic time in the system settings");
    return strstr(detail, "check the clocks") != NULL;
}

/* The user who ran this command through sudo, or NULL. */
static const char *sudo_user(void)
{
    const char *user = getenv("SUDO_USER");
    return geteuid() == 0 && user != NULL && user[0] != '\0' && strcmp(user, "root") != 0 ? user
                                                                                          : NULL;
}

/* The advice for a command that found no login. The caller frees it. */
static char *login_advice(int rc, const char *next)
{
    const char *user = sudo_user();
    char *text;
    if (user != NULL) {
        text = xasprintf("the command ran as root, not as %.64s, and each Unix user has a separate "
                         "login. To use your login, run the command without sudo. Otherwise: %s",
                         user, next);
    } else if (rc == -ERR_NO_GRANT) {
        text = xasprintf("this Unix user is not logged in, so the request used the grants of the "
                         "host. Run the command without sudo or su, or run `rap login`. "
                         "Otherwise: %s",
                         next);
    } else {
        text = xstrdup(next);
    }
    make_clean(text);
    return text;
}

int cli_fail_no_login(struct cli *c, int rc, const char *next, const char *detail)
{
    char *detail_text = xstrdup(detail);
    char *next_text = login_advice(rc, next);
    make_clean(detail_text);
    say(c, err_slug(rc), detail_text, next_text);
    free(detail_text);
    free(next_text);
    return err_exit(rc);
}

int cli_fail(struct cli *c, int rc, const char *next, const char *fmt, ...)
{
    char detail[1024];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(detail, sizeof detail, fmt, ap);
    va_end(ap);
    make_clean(detail);
    /* The runbook that a lower layer named is what comes next. */
    char *runbook = strstr(detail, ERRMSG_RUNBOOK);
    if (runbook != NULL) {
        *runbook = '\0';
        next = next == NULL ? runbook + strlen(ERRMSG_RUNBOOK) : next;
    }
    char *denied = rc == -ERR_DENIED ? strstr(detail, FILE_DENIED) : NULL;
    if (denied != NULL && !OS_HAS_SYSTEMD) {
        *denied = '\0'; /* Only the files of a Linux service need sudo. */
    }
    if (denied != NULL) {
        next = OS_HAS_SYSTEMD
                   ? "run the same command as root (sudo), or as the user that runs the daemon"
                   : "check the owner and the permissions of the file";
    }
    char owner[ADVICE_MAX];
    if (rc == -ERR_DENIED && is_of_home(detail, owner)) {
        next = owner;
    }
    if (rc == -ERR_NOT_FOUND && strstr(detail, FILE_ABSENT) != NULL) {
        next = "check the file name (a relative path starts at the current directory)";
    }
    char clock[ADVICE_MAX];
    if (is_of_clock(detail, clock)) {
        next = clock;
    }
    char other[ADVICE_MAX];
    next = next == NULL ? cut_way_on(detail) : next;
    next = next == NULL ? advice(c, rc, other) : next;
    if ((rc == -ERR_NOT_LOGGED_IN && c->remote == NULL) || (rc == -ERR_NO_GRANT && c->as_host)) {
        return cli_fail_no_login(c, rc, next, detail);
    }
    say(c, err_slug(rc), detail, next);
    return err_exit(rc);
}

int cli_fail_in_one_line(struct cli *c, int rc, const char *next, const char *detail)
{
    char *text = xstrdup(detail);
    make_clean(text);
    if (c->json || c->failed != NULL) {
        next = next == NULL ? cut_way_on(text) : next;
        say(c, err_slug(rc), text, next == NULL ? "" : next);
    } else {
        cli_note(c, "%s%s%s", text, next == NULL ? "" : ": ", next == NULL ? "" : next);
    }
    free(text);
    return err_exit(rc);
}

int cli_fail_here(struct cli *c, int rc, const char *next, const char *what,
                  const struct errmsg *em)
{
    /* The lock of the data directory, not a busy server: waiting does not help. */
    if (rc == -ERR_BUSY) {
        (void)cli_fail(
            c, rc, "stop the daemon that uses this data directory, or specify another --data-dir",
            "%s: %s", what, em->text);
        return CLI_CONFLICT;
    }
    return cli_fail(c, rc, next, "%s: %s", what, em->text[0] == '\0' ? err_text(rc) : em->text);
}

static void print_members(struct cli *c, struct blob doc)
{
    static const char *const keys[] = {"seen", "needed", "epoch", "term", "outcome"};
    bool any = false;
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        char text[64];
        if (mp_find(doc, keys[i]).len == 0) {
            continue;
        }
        mp_find_str(doc, keys[i], text, sizeof text);
        if (text[0] == '\0') {
            (void)snprintf(text, sizeof text, "%lld", (long long)mp_find_int(doc, keys[i]));
        }
        fprintf(c->err, "%s%s %s", any ? ", " : "  ", keys[i], text);
        any = true;
    }
    fputs(any ? "\n" : "", c->err);
}

/* What is missing, one a line. */
static void print_gaps(struct cli *c, struct blob doc)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "gaps"));
    uint32_t n = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        struct blob item = mp_skip(&r);
        char gap[32], subject[64], detail[400];
        mp_find_str(item, "gap", gap, sizeof gap);
        mp_find_str(item, "subject", subject, sizeof subject);
        mp_find_str(item, "detail", detail, sizeof detail);
        fprintf(c->err, "  %s%s%s: %s\n", gap, subject[0] == '\0' ? "" : " ", subject, detail);
    }
}

/* Nobody listens: it is stopped, waits to be let in, or was never made. */
static int no_node_here(struct cli *c)
{
    char next[512];
    char *member = path_join(c->data_dir, "member/node.crt");
    char *asked = path_join(c->data_dir, "member/join.token");
    char *start = service_start_command(c->data_dir);
    bool is_member = file_exists(member), waits = !is_member && file_exists(asked);
    if (is_member) {
        (void)snprintf(next, sizeof next,
                       "start the daemon with `%s`, or specify the correct --data-dir", start);
    } else if (c->own_dir) {
        (void)snprintf(next, sizeof next,
                       "run `rap join TOKEN` to join a cluster (an administrator gets the token "
                       "from `rap token create`), `rap init` to create a cluster, or `rap login "
                       "https://HOST:PORT` to log in as a user");
    } else {
        (void)snprintf(next, sizeof next,
                       "specify the correct --data-dir (%s contains no node), or create a node "
                       "with `rap init` or `rap join`",
                       c->data_dir);
    }
    free(start);
    free(asked);
    free(member);
    if (waits) {
        const struct join_report *join = join_state_report(c->data_dir);
        return cli_fail(c, -ERR_UNREACHABLE, join->next, "%s", join->text);
    }
    return is_member || !c->own_dir
               ? cli_fail(c, -ERR_UNREACHABLE, next, "no daemon is listening on %s/rap.sock",
                          c->data_dir)
               : cli_fail_no_login(c, -ERR_UNREACHABLE, next, "this host has not joined a cluster");
}

/* Returns `next`, unless a user without a role may have meant another command. */
static const char *advice_without_role(const struct cli *c, int rc, const char *next)
{
    if (c->cmd == NULL || (rc != -ERR_DENIED && rc != -ERR_NOT_AUTHORITY)) {
        return next;
    }
    const char *instead = cli_suggest_without_role(c->cmd);
    return instead != NULL ? instead : next;
}

static int no_daemon(struct cli *c, int rc)
{
    if (c->remote != NULL && c->remote->unknown) {
        return cli_fail(
            c, rc, REMOTE_CHECK_ADDRESS ", and that no firewall or proxy blocks the connection",
            "https://%s: %s", c->remote->at.address, err_text(rc));
    }
    if (c->remote != NULL) {
        return cli_fail(c, rc,
                        "check the address with `rap context list`, that the authority serves the "
                        "API (`rap agent run --api`), and that no firewall blocks the connection",
                        "https://%s: %s", c->remote->at.address, err_text(rc));
    }
    if (rc == -ERR_UNSUPPORTED && computer_is(c->data_dir)) {
        return cli_fail(
            c, rc, "connect to a resource with `rap connect` or `rap ssh`, which replaces the node",
            "this computer's background node has an unsupported version");
    }
    const char *instead = advice_without_role(c, rc, NULL);
    if (instead != NULL) {
        return cli_fail(c, rc, instead,
                        "permission denied for %s/rap.sock: this command needs sudo", c->data_dir);
    }
    if (rc == -ERR_DENIED) {
        return cli_fail(c, rc,
                        OS_HAS_SYSTEMD && c->own_dir
                            ? "use sudo, or join the rap group, whose members do not need sudo"
                            : NULL,
                        "permission denied for %s/rap.sock" FILE_DENIED, c->data_dir);
    }
    if (rc == -ERR_TIMEOUT) {
        return cli_fail(c, rc,
                        "run `rap doctor` to check the daemon. The change may have taken effect, "
                        "so check before you repeat the command",
                        "the daemon did not respond within %us", c->timeout_ms / 1000);
    }
    if (rc == -ERR_UNREACHABLE && cli_lacks_node(c)) {
        return use_fail_without_node(c);
    }
    if (rc == -ERR_UNREACHABLE && (!OS_HAS_SYSTEMD || computer_is(c->data_dir))) {
        return cli_fail(c, rc, "run `rap doctor`", "the background node is not running");
    }
    if (rc == -ERR_UNREACHABLE && OS_HAS_SYSTEMD) {
        return no_node_here(c);
    }
    return cli_fail(c, rc, NULL, "the request to the daemon failed: %s", err_text(rc));
}

static int print_problem(struct cli *c, int rc, struct blob doc)
{
    char detail[512];
    const struct diagnosis *found = c->remote == NULL ? NULL : &c->remote->detour.diagnosis;
    if (found != NULL && found->rc != 0 && found->rc == rc) {
        return cli_fail(c, rc, found->next, "%s", found->text);
    }
    mp_find_str(doc, "detail", detail, sizeof detail);
    if (doc.len == 0 || detail[0] == '\0') {
        return no_daemon(c, rc);
    }
    if (c->json) {
        struct buf text;
        buf_init(&text, 1u << 20);
        (void)json_from_doc(doc, JSON_NICE, &text);
        fprintf(c->err, "%s\n", buf_cstr(&text));
        buf_fini(&text);
        return err_exit(rc);
    }
    char other[ADVICE_MAX];
    make_clean(detail);
    const bool needs_login = c->remote == NULL && strstr(detail, "`rap login") != NULL;
    const char *next = cut_way_on(detail);
    if (rc == -ERR_DENIED && c->remote != NULL && (c->cmd->flags & CLI_READS) != 0) {
        next = "ask an administrator to assign a role with `rap user role add`, or run `rap "
               "ls` to see your access";
    }
    if (rc == -ERR_NOT_FOUND && strcmp(detail, "unknown API path") == 0) {
        next = "upgrade the authorities, whose release does not have this command";
    }
    mp_find_str(doc, "reason", other, sizeof other);
    if (next == NULL && strncmp(other, "oidc_", strlen("oidc_")) == 0) {
        next = "compare the job with its rule, which `rap user show NAME` lists";
    }
    next = needs_login ? next : advice_without_role(c, rc, next);
    next = next == NULL ? advice(c, rc, other) : next;
    char *with_hint = needs_login ? login_advice(rc, next) : NULL;
    next = needs_login ? with_hint : next;
    if (c->failed != NULL) {
        c->failed(c->failed_data, err_slug(rc), detail, next);
    }
    fprintf(c->err, "rap: %s (%s)\n", detail, err_slug(rc));
    print_members(c, doc);
    print_gaps(c, doc);
    fprintf(c->err, "  next: %s\n", next);
    free(with_hint);
    return err_exit(rc);
}

bool cli_problem_is_at(struct blob doc, const char *pointer)
{
    char found[96];
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "errors"));
    if (mp_get_array(&r, UINT32_MAX) == 0) {
        return false;
    }
    mp_find_str(mp_skip(&r), "pointer", found, sizeof found);
    return strcmp(found, pointer) == 0;
}

int cli_problem(struct cli *c, int rc, struct blob doc)
{
    char detail[512];
    mp_find_str(doc, "reason", detail, sizeof detail);
    if ((c->expected_reason != NULL && strcmp(detail, c->expected_reason) == 0) ||
        (c->newer_field != NULL && cli_problem_is_at(doc, c->newer_field))) {
        return err_exit(rc);
    }
    int exit_code;
    if (login_explain_problem(c, rc, doc, &exit_code)) {
        return exit_code;
    }
    mp_find_str(doc, "detail", detail, sizeof detail);
    if (c->reword == NULL || detail[0] == '\0') {
        return print_problem(c, rc, doc);
    }
    struct buf reworded;
    struct mp_reader r;
    struct mp_writer w;
    char *text = c->reword(c->reword_data, detail);
    buf_init(&reworded, doc.len + strlen(text) + 16);
    mp_reader_init(&r, doc);
    mp_writer_init(&w, &reworded);
    const uint32_t count = mp_get_map(&r, UINT32_MAX);
    mp_put_map(&w, count);
    for (uint32_t i = 0; i < count && r.err == 0; i++) {
        const struct blob key = mp_get_str(&r, SIZE_MAX), value = mp_skip(&r);
        mp_put_strn(&w, (const char *)key.data, key.len);
        if (blob_equal(key, blob_str("detail"))) {
            mp_put_str(&w, text);
        } else {
            mp_put_raw(&w, value);
        }
    }
    const int code = print_problem(c, rc, buf_blob(&reworded));
    buf_fini(&reworded);
    free(text);
    return code;
}

int cli_confirm(struct cli *c, const char *question)
{
    char line[64];
    if (c->yes || c->dry_run) {
        return CLI_OK;
    }
    if (c->no_input || !os_is_terminal(c->in)) {
        return cli_usage(c, "review the effect above, then run the command again with --yes",
                         "this command requires confirmation");
    }
    char *prompt = xasprintf("%s [y/N] ", question);
    (void)cli_read_line(c, prompt, line, sizeof line);
    free(prompt);
    if (strcmp(line, "y") != 0 && strcmp(line, "yes") != 0) {
        cli_note(c, "nothing was changed");
        return CLI_FAILED;
    }
    return CLI_OK;
}
