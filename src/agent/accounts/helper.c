/* Callbacks only take note. The main loop accepts one connection and one frame per connection between two passes, so that no peer
 * can delay a deadline. */
#include "agent/accounts/helper.h"

#include "agent/accounts/reconcile.h"
#include "agent/accounts/sudo.h"
#include "agent/update/ssh_anchor.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/net/frame_pipe.h"
#include "base/notify.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"
#include "wire/messages/ssh_server_mark.h"
#include "wire/own_sshd.h"

#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define HELPER_RUN_DIR "/run/rap-accounts"
#define STORED_PROOF HELPER_STATE_DIR "/proof"
#define CLIENTS_PER_USER 4
#define TICK_MS 1000 /* Timers notice neither a step of the wall clock nor a suspend. */
#define RETRY_MS 3000
#define RECHECK_MS 60000 /* for manual changes */

static struct {
    const char *anchor_path;
    struct buf limits, status;
    struct buf unstored;   /* the proof of `config`, until it is on disk */
    struct config *config; /* NULL: there is no valid one */
    struct errmsg rejection;
    struct buf other_targets; /* of the last pass: account_rights_other_targets */
    bool has_unstored_listeners;
    struct reconciliation pass;
    uv_pipe_t listener;
    struct frame_pipe *clients[2 * CLIENTS_PER_USER]; /* root's, then the daemon's */
    bool incoming, stopped;
    uint64_t due_ms; /* of the next pass, by the monotonic clock */
} helper = {.limits.max = ACCOUNT_LIMITS_MAX,
            .status.max = ACCOUNT_STATUS_MAX,
            .other_targets.max = CONFIG_MAX_BYTES,
            .unstored.max = SSH_PROOF_MAX + SSH_ANCHOR_MAX};

/* The stored proof's claim is the anchor as of its configuration, because the host's anchor may have moved past it since. */
static void load_config(void)
{
    AUTO_BUF(stored, SSH_PROOF_MAX + SSH_ANCHOR_MAX);
    AUTO_BUF(bytes, SSH_ANCHOR_MAX);
    struct ssh_proof proof;
    struct ssh_anchor anchor;
    if (helper.config == NULL && file_read(STORED_PROOF, &stored, NULL) == 0 &&
        msg_decode(&ssh_proof_desc, MSG_LENIENT, buf_blob(&stored), &proof) == 0) {
        helper.pass.may_unlock = false;
        (void)ssh_anchor_verify(proof.claim, buf_blob(&stored), clock_wall_ms(), &helper.config,
                                NULL, NULL);
    }
    /* An unreadable anchor revokes nothing, but that of another membership does. */
    if (helper.config != NULL && ssh_anchor_read(helper.anchor_path, &bytes, NULL) == 0 &&
        msg_decode(&ssh_anchor_desc, MSG_LENIENT, buf_blob(&bytes), &anchor) == 0 &&
        (!uuid_equal(&anchor.cluster_id, &helper.config->body.cluster_id) ||
         !uuid_equal(&anchor.node_id, &helper.config->body.node_id))) {
        config_free(helper.config);
        helper.config = NULL;
    }
}

/* A configuration applies even if it cannot be stored, because it may revoke access. Each pass tries again. */
static void store_proof(struct errmsg *em)
{
    static struct log_limit limit;
    if (helper.unstored.len == 0) {
        return;
    }
    (void)mkdir(HELPER_STATE_DIR, 0700);
    if (file_write_atomic(STORED_PROOF, buf_blob(&helper.unstored), 0600, em) == 0) {
        buf_clear(&helper.unstored);
    } else if (log_allow(&limit, 1)) {
        log_warn(LOG_AGENT, "configuration not stored", "cause=\"%s\"", em->text);
    }
}

static bool is_older_config(const struct config *c, const struct config *held)
{
    if (c->body.epoch != held->body.epoch) {
        return c->body.epoch < held->body.epoch;
    }
    return c->body.config_version < held->body.config_version || c->set.seq < held->set.seq;
}

static int take_proof(struct blob proof, struct errmsg *em)
{
    AUTO_BUF(anchor, SSH_ANCHOR_MAX);
    AUTO_BUF(next, SSH_ANCHOR_MAX);
    struct config *c;
    int rc;
    load_config();
    if ((rc = ssh_anchor_read(helper.anchor_path, &anchor, em)) != 0 ||
        (rc = ssh_anchor_verify(buf_blob(&anchor), proof, clock_wall_ms(), &c, &next, em)) != 0) {
        return rc;
    }
    if (helper.config != NULL && is_older_config(c, helper.config)) {
        config_free(c);
        return errmsg_set(em, -ERR_ROLLBACK, "the configuration is older than the stored one");
    }
    config_free(helper.config);
    helper.config = c;
    helper.pass.may_unlock = true;
    struct ssh_proof stored;
    CHECK(msg_decode(&ssh_proof_desc, MSG_LENIENT, proof, &stored) == 0);
    stored.claim = buf_blob(&next);
    buf_clear(&helper.unstored);
    msg_encode(&ssh_proof_desc, &stored, &helper.unstored);
    return 0;
}

static void on_client_frame(void *data, struct blob frame)
{
    static struct log_limit limit;
    struct frame_pipe **slot = data;
    frame_pipe_pause(*slot, true); /* until it has its answer */
    helper.due_ms = 0;
    if (frame.len > 0) {
        helper.rejection = ERRMSG_INIT;
        if (take_proof(frame, &helper.rejection) != 0 && log_allow(&limit, 10)) {
            log_warn(LOG_AGENT, "configuration not accepted", "cause=\"%s\"",
                     helper.rejection.text);
        }
    }
}

static void on_client_closed(void *data, int rc)
{
    struct frame_pipe **slot = data;
    (void)rc;
    free(*slot);
    *slot = NULL;
}

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

static bool may_connect(uid_t uid)
{
    return uid == 0 || uid == helper.pass.limits.daemon_uid;
}

static void accept_client(void)
{
    static const struct frame_pipe_vtab vtab = {.frame = on_client_frame,
                                                .closed = on_client_closed};
    struct frame_pipe *p = xcalloc(1, sizeof *p);
    CHECK(uv_pipe_init(helper.listener.loop, &p->pipe, 0) == 0);
    helper.incoming = false;
    if (uv_accept((uv_stream_t *)&helper.listener, (uv_stream_t *)&p->pipe) == 0 &&
        may_connect(frame_pipe_user(p))) {
        struct frame_pipe **slots = helper.clients +
                                    (frame_pipe_user(p) == 0 ? 0 : CLIENTS_PER_USER);
        for (size_t i = 0; i < CLIENTS_PER_USER; i++) {
            if (slots[i] == NULL) {
                slots[i] = p;
                frame_pipe_start(p, &vtab, &slots[i], SSH_PROOF_MAX);
                return;
            }
        }
    }
    uv_close((uv_handle_t *)&p->pipe, free_handle);
}

static void send_status(const struct config_body *body)
{
    AUTO_BUF(list, ACCOUNT_STATUS_MAX);
    AUTO_BUF(encoded, ACCOUNT_STATUS_MAX);
    char error[sizeof helper.pass.error];
    text_copy(
        error, sizeof error,
        blob_str(helper.rejection.text[0] != '\0' ? helper.rejection.text : helper.pass.error));
    struct account_status status = {.limits = buf_blob(&helper.limits),
                                    .epoch = body->epoch,
                                    .config_version = body->config_version,
                                    .error = blob_str(error),
                                    .sshd = blob_str(helper.pass.sshd.current)};
    for (size_t i = 0; i < body->accounts.count; i++) {
        msg_list_add(&host_account_desc, &helper.pass.accounts[i], &list, &status.accounts.count);
    }
    status.accounts.raw = buf_blob(&list);
    msg_encode(&account_status_desc, &status, &encoded);
    const bool changed = !blob_equal(buf_blob(&encoded), buf_blob(&helper.status));
    buf_clear(&helper.status);
    buf_add(&helper.status, encoded.data, encoded.len);
    for (size_t i = 0; i < ARRAY_SIZE(helper.clients); i++) {
        struct frame_pipe *p = helper.clients[i];
        if (p != NULL && (changed || p->paused) &&
            (!may_connect(frame_pipe_user(p)) || frame_pipe_send(p, buf_blob(&encoded)) != 0)) {
            frame_pipe_abort(p);
        }
    }
    /* This can take the next frame, and so replace `body`. */
    for (size_t i = 0; i < ARRAY_SIZE(helper.clients); i++) {
        if (helper.clients[i] != NULL) {
            frame_pipe_pause(helper.clients[i], false);
        }
    }
}

/* Limits that are absent or unusable turn accounts off. After an I/O error, the previous ones stay in force. */
static int read_limits(struct account_limits *limits, struct errmsg *em)
{
    AUTO_BUF(bytes, ACCOUNT_LIMITS_MAX);
    int rc = account_limits_read(helper.anchor_path, &bytes, em);
    if (rc == -ERR_IO && limits->accounts) {
        return 0;
    }
    buf_clear(&helper.limits);
    buf_add(&helper.limits, bytes.data, bytes.len);
    if (rc == 0 &&
        msg_decode(&account_limits_desc, MSG_LENIENT, buf_blob(&helper.limits), limits) != 0) {
        rc = errmsg_set(
            em, -ERR_MALFORMED,
            "the account limits are damaged: run `sudo rap ssh-server on --accounts on`");
    }
    if (rc != 0) {
        *limits = (struct account_limits){.uids = blob_str(PERSONAL_UIDS_DEFAULT)};
        buf_clear(&helper.limits);
        msg_encode(&account_limits_desc, limits, &helper.limits);
    }
    if (rc == -ERR_NOT_FOUND) {
        return 0;
    }
    return rc;
}

static void find_sshd_config(char ret[PATH_MAX])
{
    text_copy(ret, PATH_MAX, blob_str(helper.anchor_path));
    if (!text_cut_suffix(ret, SSH_ANCHOR_SUFFIX) &&
        sshd_marked_config(FILE_SERVICE_DIR, ret, NULL) != 0) {
        text_copy(ret, PATH_MAX, blob_str(SSHD_CONFIG));
    }
}

static_assert(SSHD_LISTENERS_SIZE == SSHD_LISTENERS_MAX_BYTES + 1, "the status has the list");

static int query_listeners(char ret[SSHD_LISTENERS_SIZE], struct errmsg *em)
{
    char config[PATH_MAX];
    find_sshd_config(config);
    notify_send("WATCHDOG=1");
    return sshd_listeners_query(config, ret, em);
}

static void adopt_listeners(struct sshd_listeners *sshd, const char *current)
{
    struct errmsg em = ERRMSG_INIT;
    (void)sshd_listeners_replace(sshd, current, clock_wall_ms()); /* The log has the new list. */
    log_info(LOG_AGENT, "listeners of sshd found", "addresses=%s", current);
    helper.has_unstored_listeners = sshd_listeners_write(sshd, &em) != 0;
    if (helper.has_unstored_listeners) {
        log_warn(LOG_AGENT, "listeners of sshd not stored", "cause=\"%s\"", em.text);
    }
}

/* Root may have moved sshd and its resource without `rap ssh-server on`, which must not lock the accounts. So sshd is asked when a new
 * target appears. Its answer replaces the record only if it includes such a target, because root may not have applied it yet. */
static void follow_moved_sshd(const struct config_body *body, struct sshd_listeners *sshd)
{
    char current[SSHD_LISTENERS_SIZE];
    AUTO_BUF(targets, CONFIG_MAX_BYTES);
    account_rights_other_targets(body, blob_str(sshd->current), &targets);
    const bool is_known = accounts_include(buf_cstr(&helper.other_targets), buf_cstr(&targets));
    buf_clear(&helper.other_targets);
    buf_add(&helper.other_targets, targets.data, targets.len);
    if (is_known || query_listeners(current, NULL) != 0) {
        return;
    }
    for (struct blob rest = buf_blob(&targets), target; account_list_next(&rest, &target);) {
        if (own_sshd_is_target(blob_str(current), target)) {
            adopt_listeners(sshd, current);
            return;
        }
    }
}

/* A host that an earlier release has set up has no record, so the helper makes the first one. While the record cannot be read or
 * written, the listeners in memory stay in force. */
static void update_listeners(const struct config_body *body, struct sshd_listeners *sshd,
                             struct errmsg *em)
{
    char current[SSHD_LISTENERS_SIZE];
    struct errmsg cause = ERRMSG_INIT;
    if (helper.has_unstored_listeners) {
        helper.has_unstored_listeners = sshd_listeners_write(sshd, NULL) != 0;
    } else {
        (void)sshd_listeners_read(sshd, NULL); /* A failure changes nothing. */
    }
    if (sshd->current[0] != '\0') {
        follow_moved_sshd(body, sshd);
    } else if (query_listeners(current, &cause) == 0) {
        adopt_listeners(sshd, current);
    } else {
        (void)errmsg_set(em, -ERR_IO, "cannot find where sshd listens: %s", cause.text);
    }
}

static int run_pass(struct errmsg *em)
{
    static const struct config_body none;
    struct reconciliation *r = &helper.pass;
    const uint64_t owner = r->limits.daemon_uid;
    int rc = read_limits(&r->limits, em);
    if (r->limits.daemon_uid != owner &&
        lchown(ACCOUNTS_SOCKET, (uid_t)r->limits.daemon_uid, 0) != 0) {
        rc = file_errno("change the owner of", ACCOUNTS_SOCKET, em);
    }
    load_config();
    const struct config_body *body = helper.config != NULL && r->limits.accounts
                                         ? &helper.config->body
                                         : &none;
    struct errmsg problem = ERRMSG_INIT;
    store_proof(&problem);
    if (r->limits.accounts) {
        update_listeners(body, &r->sshd, &problem);
    }
    accounts_reconcile(body, r);
    if (r->error[0] == '\0' && r->limits.accounts) {
        text_copy(r->error, sizeof r->error, blob_str(problem.text));
    }
    const uint64_t pause_ms = r->unfinished || r->error[0] != '\0' ? RETRY_MS : RECHECK_MS;
    helper.due_ms = r->unfinished && r->changed ? 0 : clock_mono_ms() + pause_ms;
    send_status(body);
    return rc;
}

static void on_incoming(uv_stream_t *listener, int status)
{
    (void)listener;
    helper.incoming = status == 0;
}

static void on_stop_signal(uv_signal_t *signal, int number)
{
    (void)signal;
    (void)number;
    helper.stopped = true;
}

static void on_tick(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

static int open_socket(uv_loop_t *loop, struct errmsg *em)
{
    int rc, lock;
    (void)umask(022);
    (void)mkdir(HELPER_RUN_DIR, 0755);
    /* `rap ssh-server off` runs the helper while the service's instance may still be locking accounts. */
    while ((rc = file_lock(HELPER_RUN_DIR "/lock", &lock, em)) == -ERR_BUSY) {
        clock_pause_ms(50);
    }
    if (rc != 0) {
        return rc;
    }
    (void)unlink(ACCOUNTS_SOCKET);
    CHECK(uv_pipe_init(loop, &helper.listener, 0) == 0);
    (void)umask(0177);
    rc = uv_pipe_bind(&helper.listener, ACCOUNTS_SOCKET);
    (void)umask(022);
    if (rc != 0 || (rc = uv_listen((uv_stream_t *)&helper.listener, 16, on_incoming)) != 0) {
        return errmsg_set(em, -ERR_IO, "cannot listen on " ACCOUNTS_SOCKET ": %s", uv_strerror(rc));
    }
    return 0;
}

static int serve_accounts(uv_loop_t *loop, struct errmsg *em)
{
    static uv_timer_t tick;
    static uv_signal_t stop;
    const struct reconciliation *r = &helper.pass;
    CHECK(uv_timer_init(loop, &tick) == 0 && uv_signal_init(loop, &stop) == 0 &&
          uv_signal_start(&stop, on_stop_signal, SIGTERM) == 0);
    for (int rc = 0; !helper.stopped;) {
        if (clock_mono_ms() >= helper.due_ms || clock_wall_ms() >= r->deadline_ms ||
            clock_wall_ms() < r->now_ms) {
            rc = run_pass(em);
        }
        const bool settled = !r->unfinished || !r->changed;
        notify_send(settled ? "READY=1\nWATCHDOG=1" : "WATCHDOG=1");
        if (settled && (rc != 0 || !r->limits.accounts)) {
            return r->error[0] != '\0' ? errmsg_set(em, -ERR_IO, "%s", r->error) : rc;
        }
        const int64_t wait_ms = helper.due_ms <= clock_mono_ms()
                                    ? 0
                                    : MIN(TICK_MS, r->deadline_ms - clock_wall_ms());
        uv_update_time(loop);
        CHECK(uv_timer_start(&tick, on_tick, (uint64_t)MAX(wait_ms, 0), 0) == 0);
        (void)uv_run(loop, UV_RUN_ONCE);
        if (helper.incoming) {
            accept_client();
        }
    }
    return sudo_suspend(em);
}

int accounts_helper_main(const char *anchor_path)
{
    struct errmsg em = ERRMSG_INIT;
    helper.anchor_path = anchor_path;
    log_detect_journal();
    (void)signal(SIGPIPE, SIG_IGN);
    CHECK(setenv("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", 1) == 0);
    if (open_socket(uv_default_loop(), &em) != 0 || serve_accounts(uv_default_loop(), &em) != 0) {
        log_error(LOG_AGENT, "account helper failed", "cause=\"%s\"", em.text);
        return 1;
    }
    return 0;
}
