#include "agent/access/ssh_account.h"

#include "agent/access/session_recording.h"
#include "agent/update/ssh_anchor.h"
#include "base/clock.h"
#include "base/os/local.h"
#include "base/share.h"
#include "base/text.h"
#include "base/thread.h"
#include "base/wake.h"
#include "wire/own_sshd.h"

#include <errno.h>
#include <pwd.h>
#include <sys/stat.h>

#define ACCOUNT_LOOKUPS_MAX 64
#define PASSWD_ENTRY_MAX 16384
#define PROOF_RETRY_MS 5000 /* The helper may accept a rejected proof after root has replaced the anchor. */

enum ssh_keyless ssh_keyless_at(const struct access *a, const struct addr *peer)
{
    if (peer->ss.ss_family != AF_INET || !addr_is_loopback(peer)) {
        return SSH_KEYLESS_OTHER_SERVER;
    }
    if (!ssh_anchor_is_present(a->cfg.member->data_dir)) {
        return SSH_KEYLESS_OFF;
    }
    return ssh_server_lacks_port(a, addr_port(peer)) ? SSH_KEYLESS_OTHER_SERVER : SSH_KEYLESS_ON;
}

struct ssh_account_lookup {
    struct access *a;
    char account[SSH_LOGIN_MAX_BYTES + 1];
    char user[NAME_MAX_BYTES + 9];
    pthread_t thread;
    struct wake wake;
    enum ssh_account_state state; /* written by the thread */
    ssh_account_cb cb;            /* NULL: canceled */
    void *data;
    LIST_ENTRY(ssh_account_lookup) link;
};

/* The daemon's unit hides some directories, so only a shell that is certainly absent counts as missing. */
static enum ssh_account_state state_of_shell(const char *shell)
{
    struct stat st;
    const char *slash = strrchr(shell, '/');
    const char *name = slash == NULL ? shell : slash + 1;
    if (shell[0] == '\0') { /* passwd(5): this means /bin/sh */
        return SSH_ACCOUNT_USABLE;
    }
    if (stat(shell, &st) != 0) {
        return errno == ENOENT || errno == ENOTDIR ? SSH_ACCOUNT_SHELL_MISSING : SSH_ACCOUNT_USABLE;
    }
    if (!S_ISREG(st.st_mode) || (st.st_mode & (S_IXUSR | S_IXGRP | S_IXOTH)) == 0) {
        return SSH_ACCOUNT_SHELL_MISSING;
    }
    return strcmp(name, "nologin") == 0 || strcmp(name, "false") == 0 ? SSH_ACCOUNT_SHELL_DISABLED
                                                                      : SSH_ACCOUNT_USABLE;
}

static void *find_unix_account(void *arg)
{
    struct ssh_account_lookup *l = arg;
    char memory[PASSWD_ENTRY_MAX];
    struct passwd entry, *found = NULL;
    const int error = getpwnam_r(l->account, &entry, memory, sizeof memory, &found);
    if (found != NULL) {
        l->state = state_of_shell(found->pw_shell == NULL ? "" : found->pw_shell);
    } else if (error == 0 || error == ENOENT) { /* ENOENT: the last source is not running */
        l->state = SSH_ACCOUNT_MISSING;
    }
    wake_send(&l->wake);
    return NULL;
}

static void on_account_lookup_closed(struct wake *w)
{
    struct ssh_account_lookup *l = container_of(w, struct ssh_account_lookup, wake);
    struct access *a = l->a;
    free(l);
    access_release(a);
}

static void on_account_found(struct wake *w)
{
    struct ssh_account_lookup *l = container_of(w, struct ssh_account_lookup, wake);
    CHECK(pthread_join(l->thread, NULL) == 0);
    LIST_REMOVE(l, link);
    if (l->cb != NULL) {
        l->cb(l->data, l->state);
    }
    wake_close(&l->wake, on_account_lookup_closed);
}

static bool may_look_up_account(const struct access *a, struct blob user)
{
    size_t all = 0, of_user = 0;
    const struct ssh_account_lookup *l;
    LIST_FOREACH(l, &a->account_lookups, link)
    {
        all++;
        of_user += blob_equal(blob_str(l->user), user);
    }
    return has_share(of_user, all, ACCOUNT_LOOKUPS_MAX);
}

struct ssh_account_lookup *ssh_account_lookup(struct access *a, struct blob account,
                                              struct blob user, ssh_account_cb cb, void *data)
{
    if (!may_look_up_account(a, user)) {
        return NULL;
    }
    struct ssh_account_lookup *l = xmalloc(sizeof *l);
    *l = (struct ssh_account_lookup){.a = a, .cb = cb, .data = data};
    text_copy(l->account, sizeof l->account, account);
    text_copy(l->user, sizeof l->user, user);
    LIST_INSERT_HEAD(&a->account_lookups, l, link);
    access_hold(a);
    wake_init(&l->wake, a->cfg.loop, on_account_found);
    l->thread = thread_start(find_unix_account, l);
    return l;
}

void ssh_account_cancel(struct ssh_account_lookup *l)
{
    if (l != NULL) {
        l->cb = NULL;
    }
}

/* --- the helper for personal accounts --- */

static void announce_accounts(const struct access *a)
{
    if (a->cfg.accounts_changed != NULL && !a->closing) {
        a->cfg.accounts_changed(a->cfg.data);
    }
}

/* Returns whether the bytes differ from the kept ones. `msg` points into the copy, and is zero if that is invalid. */
static bool keep_message(const struct msg_desc *desc, struct blob bytes, struct buf *kept,
                         void *msg)
{
    if (blob_equal(bytes, buf_blob(kept))) {
        return false;
    }
    buf_fini(kept);
    buf_init(kept, ACCOUNT_STATUS_MAX);
    buf_add(kept, bytes.data, bytes.len);
    if (msg_decode(desc, MSG_LENIENT, buf_blob(kept), msg) != 0) {
        memset(msg, 0, desc->size);
    }
    return true;
}

static void on_account_status(void *data, struct blob frame)
{
    struct access *a = data;
    (void)keep_message(&account_status_desc, frame, &a->accounts.status_bytes, &a->accounts.status);
    a->accounts.is_reachable = true;
    a->awaits_status = false;
    announce_accounts(a);
    account_link_update(a);
    egress_tick(a, clock_mono_ms()); /* Logins may wait for this status. */
}

static void on_helper_closed(void *data, int rc)
{
    struct access *a = data;
    (void)rc;
    free(a->helper);
    a->helper = NULL;
    a->accounts.is_reachable = a->awaits_status = false;
    a->proof_version = 0;
    announce_accounts(a);
    access_release(a);
}

static bool helper_is_behind(const struct access *a, const struct config *c)
{
    const struct account_status *status = &a->accounts.status;
    return status->epoch != c->body.epoch || status->config_version < c->body.config_version;
}

static void connect_to_helper(struct access *a)
{
    static const struct frame_pipe_vtab vtab = {on_account_status, on_helper_closed, NULL};
    const int fd = os_local_open(ACCOUNTS_SOCKET, 0);
    if (fd < 0) {
        return;
    }
    a->helper = xcalloc(1, sizeof *a->helper);
    CHECK(uv_pipe_init(a->cfg.loop, &a->helper->pipe, 0) == 0);
    CHECK(uv_pipe_open(&a->helper->pipe, fd) == 0);
    frame_pipe_start(a->helper, &vtab, a, ACCOUNT_STATUS_MAX);
    access_hold(a);
}

static void send_proof_if_due(struct access *a, const struct config *c)
{
    AUTO_BUF(proof, SSH_PROOF_MAX);
    const bool is_new = a->proof_version != c->body.config_version;
    const bool is_retry = helper_is_behind(a, c) && clock_mono_ms() - a->proof_ms >= PROOF_RETRY_MS;
    if ((is_new || is_retry) &&
        ssh_proof_build(a->cfg.member, buf_blob(&c->bytes), &proof, NULL) == 0) {
        a->awaits_status = frame_pipe_send(a->helper, buf_blob(&proof)) == 0;
        a->proof_version = c->body.config_version;
        a->proof_ms = clock_mono_ms();
    }
}

void account_link_update(struct access *a)
{
    struct account_link *l = &a->accounts;
    const struct config *c = a->cfg.config(a->cfg.data);
    char anchor[PATH_MAX];
    AUTO_BUF(limits, ACCOUNT_LIMITS_MAX);
    l->has_limits = ssh_anchor_in_use(a->cfg.member->data_dir, anchor) &&
                    account_limits_read(anchor, &limits, NULL) != -ERR_NOT_FOUND;
    if (keep_message(&account_limits_desc, buf_blob(&limits), &l->limits_bytes, &l->limits)) {
        announce_accounts(a);
    }
    if (l->has_limits && a->helper == NULL) {
        connect_to_helper(a);
    }
    if (a->helper != NULL && !a->awaits_status && c != NULL) {
        send_proof_if_due(a, c);
    }
}

/* Returns zeros if the status omits the account. */
static struct host_account find_reported_account(const struct account_status *status, uint64_t uid)
{
    struct config_iter it;
    struct host_account account;
    config_iter_init(&it, status->accounts);
    while (config_next(&it, &host_account_desc, &account) == 1) {
        if (account.uid == uid) {
            return account;
        }
    }
    return (struct host_account){.uid = 0};
}

enum ssh_obstacle personal_account_obstacle(const struct session *s, struct blob target)
{
    const struct access *a = s->a;
    const struct account_link *l = &a->accounts;
    if (!l->limits.accounts) {
        return SSH_OBSTACLE_ACCOUNTS_OFF;
    }
    if (l->status.sshd.len > 0 && !own_sshd_is_target(l->status.sshd, target)) {
        return SSH_OBSTACLE_OTHER_SERVER;
    }
    if (!uid_range_has(l->limits.uids, s->unix_uid)) {
        return s->unix_uid == 0 ? SSH_OBSTACLE_UID_UNASSIGNED : SSH_OBSTACLE_UID_OUTSIDE_LIMITS;
    }
    const struct host_account account = find_reported_account(&l->status, s->unix_uid);
    if (!l->is_reachable) { /* The last status counts until a new connection can replace it. */
        return account.open && a->helper == NULL ? SSH_OBSTACLE_NONE : SSH_OBSTACLE_HELPER_DOWN;
    }
    if (account.open) {
        return SSH_OBSTACLE_NONE;
    }
    if (helper_is_behind(a, a->cfg.config(a->cfg.data))) {
        const bool has_rejected = l->status.error.len > 0 && !a->awaits_status;
        return has_rejected ? SSH_OBSTACLE_ACCOUNT_FAILED : SSH_OBSTACLE_HELPER_DOWN;
    }
    switch (account.refusal) {
        case ACCOUNT_REFUSAL_NONE: /* The helper has yet to reach the account. */
            return SSH_OBSTACLE_HELPER_DOWN;
        case ACCOUNT_REFUSAL_NAME_TAKEN:
        case ACCOUNT_REFUSAL_UID_TAKEN:
        case ACCOUNT_REFUSAL_HOME_TAKEN:
            return SSH_OBSTACLE_ACCOUNT_COLLISION;
        default:
            return SSH_OBSTACLE_ACCOUNT_FAILED;
    }
}
