/*   observed                              the node authorized a key         it refused the account
 *   sshd accepted, or a recorder started  allowed                           keyless refused, with "other_credential"
 *   sshd closed without accepting         denied                            denied
 *   neither                               allowed, with "unconfirmed"       keyless refused, with "unconfirmed"
 *
 * A session that must be recorded can do nothing without a recorder, so it needs no unconfirmed success. */
#include "agent/access/ssh_audit.h"

#include "agent/access/session_recording.h"
#include "wire/ssh_auth.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define SSHD_CLOSES_MS 10000 /* PAM delays a refusal by a few seconds */

struct ssh_attempt {
    struct session *session;
    struct sockaddr_in from;
    struct ssh_auth *auth; /* NULL once the observation is over */
    /* A duplicate of the stream's socket. A client could otherwise send its login and close the stream before the node has read
     * sshd's answer. */
    int fd;
    uint64_t ended_ms;
    char account[SSH_LOGIN_MAX_BYTES + 1];     /* as sshd asked, or else as the client announced */
    char authorized[SSH_LOGINS_MAX_BYTES + 1]; /* for the device's key */
    char refused[SSH_LOGINS_MAX_BYTES + 1];    /* likewise */
    enum ssh_login_kind kind;                  /* for `account` */
    enum ssh_obstacle obstacle;                /* likewise */
    bool accepted;
    LIST_ENTRY(ssh_attempt) entry_;
};

/* --- events --- */

struct login_event {
    struct blob account, key_hash, reason;
    enum session_event event;
};

/* Reports each account and outcome once for each session. If the list is full, the authority discards a repeated success. */
static void report_login(struct session *s, const struct sockaddr_in *from, struct login_event e)
{
    struct session_report report;
    char id[UUID_TEXT_MAX], address[INET_ADDRSTRLEN] = "";
    const bool allowed = e.event == SESSION_SSH_ALLOWED, denied = e.event == SESSION_SSH_DENIED;
    char *reported = allowed  ? s->allowed_accounts
                     : denied ? s->denied_accounts
                              : s->refused_accounts;
    if (e.account.len == 0 || account_list_has(blob_str(reported), e.account) ||
        (!account_list_add(reported, SSH_LOGINS_MAX_BYTES, e.account) && !allowed)) {
        return;
    }
    egress_session_report(s, e.event, &report);
    report.account = e.account;
    report.restricted_key_hash = e.key_hash;
    report.reason = e.reason;
    report_session(s->a, &report);
    uuid_format(&s->id, id);
    (void)uv_ip4_name(from, address, sizeof address);
    /* sshd logs the same loopback address and port, which joins the two logs. */
    log_info(LOG_AGENT,
             allowed  ? "ssh login allowed"
             : denied ? "ssh login denied"
                      : "keyless ssh refused",
             "user=%s account=\"%.*s\" resource=%s session=%s sshd_client=%s:%u", s->person->login,
             (int)e.account.len, (const char *)e.account.data, s->resource_name, id, address,
             ntohs(from->sin_port));
}

static void report_unconfirmed(struct session *s, const struct sockaddr_in *from,
                               struct blob accounts)
{
    struct login_event e = {.event = SESSION_SSH_ALLOWED, .reason = blob_str("unconfirmed")};
    while (!session_recording_is_required(s) && account_list_next(&accounts, &e.account)) {
        report_login(s, from, e);
    }
}

/* sshd does not say which connection it asks about, so a stream that announced no account can have several. */
static void report_authorized(const struct ssh_attempt *t)
{
    const struct blob accounts = blob_str(t->authorized);
    if (t->accepted && strchr(t->authorized, ',') == NULL) {
        const char *reason = t->obstacle == SSH_OBSTACLE_SHELL_DISABLED
                                 ? ssh_obstacle_name(t->obstacle)
                                 : "";
        report_login(t->session, &t->from,
                     (struct login_event){.event = SESSION_SSH_ALLOWED,
                                          .account = accounts,
                                          .reason = blob_str(reason)});
    } else {
        report_unconfirmed(t->session, &t->from, accounts);
    }
}

static void report_refusal(struct session *s, const struct sockaddr_in *from, struct blob account,
                           const char *reason)
{
    report_login(s, from,
                 (struct login_event){.event = SESSION_SSH_KEYLESS_REFUSED,
                                      .account = account,
                                      .reason = blob_str(reason)});
}

/* The client chooses the cipher, so the evidence of a refusal must not depend on the observation. */
static void report_refused(const struct ssh_attempt *t, const char *denied)
{
    const bool other_credential = t->accepted && t->authorized[0] == '\0';
    struct blob accounts = blob_str(t->refused);
    for (struct blob account; account_list_next(&accounts, &account);) {
        if (!blob_equal(account, blob_str(denied)) &&
            !account_list_has(blob_str(t->authorized), account)) {
            report_refusal(t->session, &t->from, account,
                           other_credential ? "other_credential" : "unconfirmed");
        }
    }
}

static void report_answers(const struct ssh_attempt *t)
{
    report_refused(t, "");
    report_authorized(t);
}

/* A forge's user offers the device's key before the restricted key. That refusal counts only if no key is authorized in the end. */
static bool may_offer_restricted_key(const struct stream *st)
{
    return session_recording_is_required(st->session) &&
           ssh_recording_allows_restricted_keys(st->session->a, blob_str(st->ssh_login));
}

/* --- while the stream is open --- */

static void stop_observing(struct ssh_attempt *t)
{
    t->accepted = ssh_auth_state(t->auth) == SSH_AUTH_ACCEPTED;
    ssh_auth_free(t->auth);
    t->auth = NULL;
    close(t->fd);
}

static bool has_final_state(const struct ssh_attempt *t)
{
    const enum ssh_auth_state state = ssh_auth_state(t->auth);
    return state == SSH_AUTH_ACCEPTED || state == SSH_AUTH_UNKNOWN;
}

static size_t on_ssh_client_bytes(void *data, struct blob bytes)
{
    const struct stream *st = data;
    ssh_auth_from_client(st->ssh_attempt->auth, bytes);
    return bytes.len;
}

static bool on_sshd_bytes(void *data, struct blob bytes)
{
    struct stream *st = data;
    struct ssh_attempt *t = st->ssh_attempt;
    ssh_auth_from_server(t->auth, bytes);
    if (!has_final_state(t)) {
        return true;
    }
    st->duct.admit = NULL;
    st->duct.inspect = NULL;
    stop_observing(t);
    if (t->refused[0] != '\0' && !may_offer_restricted_key(st)) {
        report_refused(t, "");
    }
    if (st->restricted_login[0] == '\0') { /* Otherwise, only the recorder knows the key. */
        report_authorized(t);
    }
    return true;
}

void ssh_audit_begin(struct stream *st, enum ssh_login_kind kind)
{
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)st->tcp, &fd) != 0 || (fd = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0) {
        return; /* A keyless login is then reported as unconfirmed. */
    }
    struct ssh_attempt *t = xmalloc(sizeof *t);
    *t = (struct ssh_attempt){.session = st->session,
                              .from = st->from,
                              .auth = ssh_auth_new(),
                              .fd = fd,
                              .kind = kind,
                              .obstacle = st->ssh_obstacle};
    text_copy(t->account, sizeof t->account, blob_str(st->ssh_login));
    st->ssh_attempt = t;
    st->duct.admit = on_ssh_client_bytes;
    st->duct.inspect = on_sshd_bytes;
}

void ssh_audit_key_authorized(struct stream *st, struct blob account)
{
    struct ssh_attempt *t = st->ssh_attempt;
    /* A client must not be able to hide its login by ending the observation early. */
    if (t == NULL || t->auth == NULL) {
        report_unconfirmed(st->session, &st->from, account);
        return;
    }
    text_copy(t->authorized, sizeof t->authorized, blob_str(st->ssh_logins));
    text_copy(t->account, sizeof t->account, account);
    t->kind = SSH_LOGIN_GRANTED;
    if (t->obstacle < SSH_OBSTACLE_SHELL_DISABLED) { /* sshd does not ask about these accounts */
        t->obstacle = SSH_OBSTACLE_NONE;
    }
}

void ssh_audit_key_refused(struct stream *st, struct blob account)
{
    struct ssh_attempt *t = st->ssh_attempt;
    if (t != NULL && t->authorized[0] == '\0') {
        text_copy(t->account, sizeof t->account, account);
        t->kind = SSH_LOGIN_NOT_GRANTED;
        t->obstacle = t->obstacle >= SSH_OBSTACLE_ACCOUNTS_OFF ? t->obstacle : SSH_OBSTACLE_NONE;
    }
    const bool waits = t != NULL && (t->auth != NULL || may_offer_restricted_key(st));
    if (!waits || !account_list_add(t->refused, SSH_LOGINS_MAX_BYTES, account)) {
        report_refusal(st->session, &st->from, account, "unconfirmed");
    }
}

void ssh_audit_recorder_started(struct session *s, struct blob account, struct blob key_hash)
{
    const struct stream *st;
    LIST_FOREACH(st, &s->streams, entry_)
    {
        const bool restricted = blob_equal(account, blob_str(st->restricted_login));
        if (restricted || account_list_has(blob_str(st->ssh_logins), account)) {
            report_login(
                s, &st->from,
                (struct login_event){.event = SESSION_SSH_ALLOWED,
                                     .account = account,
                                     .key_hash = restricted ? key_hash : blob_of(NULL, 0)});
            return;
        }
    }
}

/* --- after the stream --- */

void ssh_audit_end(struct stream *st)
{
    struct ssh_attempt *t = st->ssh_attempt;
    if (t == NULL) {
        return;
    }
    if (st->restricted_login[0] != '\0') {
        text_copy(t->authorized, sizeof t->authorized, blob_str(st->restricted_login));
        t->kind = SSH_LOGIN_GRANTED;
    }
    if (t->auth != NULL && ssh_auth_state(t->auth) == SSH_AUTH_NOT_STARTED && !st->left) {
        t->session->abandoned += ssh_auth_is_ssh_or_empty(t->auth);
        stop_observing(t);
        report_refused(t, "");
        free(t);
        return;
    }
    /* The next process continues a stream that was left, and a reset may have discarded sshd's answer. */
    if (t->auth != NULL && (st->left || st->duct.broken || st->duct.deaf)) {
        stop_observing(t);
    }
    if (t->auth == NULL) {
        report_answers(t);
        free(t);
        return;
    }
    (void)shutdown(t->fd, SHUT_WR); /* The duct may have done so already. */
    t->ended_ms = clock_mono_ms();
    LIST_INSERT_HEAD(&st->session->ssh_attempts, t, entry_);
}

static void report_denial(const struct ssh_attempt *t)
{
    struct session *s = t->session;
    const bool has_cause = t->obstacle != SSH_OBSTACLE_NONE &&
                           t->obstacle != SSH_OBSTACLE_SHELL_DISABLED &&
                           t->obstacle != SSH_OBSTACLE_OTHER_SERVER;
    const char *reason = has_cause                      ? ssh_obstacle_name(t->obstacle)
                         : t->kind == SSH_LOGIN_GRANTED ? "sshd_refused"
                                                        : "";
    s->failure = has_cause ? reason : "login_denied";
    s->successes--; /* egress_opened has counted the stream */
    report_refused(t, t->account);
    if (has_cause || t->kind != SSH_LOGIN_NOT_KEYLESS) {
        report_login(s, &t->from,
                     (struct login_event){.event = SESSION_SSH_DENIED,
                                          .account = blob_str(t->account),
                                          .reason = blob_str(reason)});
    }
}

/* Returns false if sshd may send more. */
static bool conclude_attempt(struct ssh_attempt *t)
{
    uint8_t bytes[SSH_AUTH_WHOLE_READS_BYTES];
    ssize_t n = 0;
    while (!has_final_state(t) && (n = recv(t->fd, bytes, sizeof bytes, MSG_DONTWAIT)) > 0) {
        ssh_auth_from_server(t->auth, blob_of(bytes, (size_t)n));
    }
    if (n < 0 && errno == EAGAIN && !t->session->a->closing &&
        clock_mono_ms() - t->ended_ms < SSHD_CLOSES_MS) {
        return false;
    }
    const bool denied = n == 0 && ssh_auth_state(t->auth) == SSH_AUTH_PENDING;
    stop_observing(t);
    if (denied) {
        report_denial(t);
    } else {
        report_answers(t);
    }
    return true;
}

bool ssh_audit_lingers(struct session *s)
{
    for (struct ssh_attempt *t = LIST_FIRST(&s->ssh_attempts), *next; t != NULL; t = next) {
        next = LIST_NEXT(t, entry_);
        if (conclude_attempt(t)) {
            LIST_REMOVE(t, entry_);
            free(t);
        }
    }
    return !LIST_EMPTY(&s->ssh_attempts);
}
