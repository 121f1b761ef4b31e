/* A desktop for a browser: once the service is dialled, its connection goes to a worker (agent/desktop/launch.h), and the person's page
 * speaks with that one. */
#include "agent/access/egress_impl.h"

#include "agent/access/desk_pin.h"
#include "agent/desktop/desk.h"
#include "agent/desktop/launch.h"
#include "base/clock.h"
#include "base/log.h"
#include "wire/messages/workspace_batch.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

static void on_closed(uv_handle_t *h)
{
    struct access *a = h->data;
    free(h);
    access_release(a);
}

/* Its descriptor goes on without it. */
static int take_fd(struct access *a, uv_tcp_t *tcp)
{
    uv_os_fd_t fd;
    CHECK(uv_fileno((uv_handle_t *)tcp, &fd) == 0);
    int own = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    access_hold(a);
    tcp->data = a;
    uv_close((uv_handle_t *)tcp, on_closed);
    return own;
}

/* The first thing that a worker hears. */
static void say_secret(int worker, struct blob secret)
{
    uint8_t out[BATCH_HEAD + 2 + SECRET_MAX_BYTES];
    if (secret.len > 0 && secret.len <= SECRET_MAX_BYTES) {
        batch_put(&(struct batch){.channel = CHANNEL_control,
                                  .frames = 1,
                                  .length = (uint32_t)secret.len + 2},
                  out);
        out[BATCH_HEAD] = CONTROL_SIGN_IN;
        out[BATCH_HEAD + 1] = '\0'; /* VNC asks for no name */
        memcpy(out + BATCH_HEAD + 2, secret.data, secret.len);
        /* A worker that is gone by now ends the desktop, as it would at any later moment. */
        (void)send(worker, out, BATCH_HEAD + 2 + secret.len, MSG_NOSIGNAL);
        explicit_bzero(out, sizeof out);
    }
}

struct shown {
    struct access *a;
    struct desk_pin pin;
    struct share_hold share;
};

/* The first thing that a worker hears, if its server was seen before. */
static void say_pin(int worker, const struct shown *v)
{
    uint8_t out[BATCH_HEAD + 1 + PKI_HASH_BYTES + 200];
    char *advice = (char *)out + BATCH_HEAD + 1 + PKI_HASH_BYTES;
    const struct member *m = v->a->cfg.member;
    if (desk_pin_find(m->db, &v->pin, out + BATCH_HEAD + 1)) {
        const int len = snprintf(advice, 200, "run `rap workspace forget %s` on node %s.",
                                 v->pin.name, m->node_name);
        const uint32_t all = 1 + PKI_HASH_BYTES + (uint32_t)(len < 200 ? len : 199);
        batch_put(&(struct batch){.channel = CHANNEL_control, .frames = 1, .length = all}, out);
        out[BATCH_HEAD] = CONTROL_PIN;
        (void)send(worker, out, BATCH_HEAD + all, MSG_NOSIGNAL);
    }
}

/* Always sent, because the worker obeys only the first one, and the page must not be the one to send it. */
static void send_policy(int worker, const struct config_lease *l)
{
    uint8_t out[BATCH_HEAD + 2];
    batch_put(&(struct batch){.channel = CHANNEL_control, .frames = 1, .length = 2}, out);
    out[BATCH_HEAD] = CONTROL_POLICY;
    out[BATCH_HEAD + 1] = l->legacy_rdp_allowed;
    /* The socket is new and has room, so this fails only if the worker has exited. */
    (void)send(worker, out, sizeof out, MSG_NOSIGNAL);
}

static void on_shown(void *data, const uint8_t sha256[PKI_HASH_BYTES])
{
    const struct shown *v = data;
    if (desk_pin_keep(v->a->cfg.member->db, &v->pin, sha256) != 0) {
        log_warn(LOG_AGENT, "cannot store the desktop's certificate fingerprint", "resource=%s",
                 v->pin.name);
    }
}

static void on_ended(void *data)
{
    struct shown *v = data;
    share_release(&v->share);
    access_release(v->a);
    free(v);
}

static int take_desktop_share(const struct stream *st, struct share_hold *share, struct errmsg *em)
{
    const struct session *s = st->session;
    struct adapters *all = s->a->desks;
    const struct share_party user = share_party_of_user(s->organization,
                                                        blob_str(s->person->login));
    if (share_take(strcmp(st->desk, "rdp") == 0 ? &all->rdp_shares : &all->vnc_shares, &user, share,
                   em) != 0) {
        return -ERR_TOO_LARGE; /* the code that scripts know for a full node */
    }
    return 0;
}

static int start_desktop(struct stream *st, struct blob secret, struct errmsg *em)
{
    struct access *a = st->session->a;
    uv_tcp_t *tcp = st->tcp;
    const struct session *s = st->session;
    struct config_lease l;
    char runtime[PROTOCOL_MAX_BYTES + 8];
    int worker = -1, page = -1;
    struct share_hold share = {.holder = NULL};
    st->tcp = NULL;
    int target = take_fd(a, tcp);
    int rc = target < 0 ? errmsg_set(em, -ERR_IO, "out of file descriptors")
                        : a->cfg.desk(a->cfg.data, st->desk, em);
    if (rc == 0 &&
        lease_find(a->cfg.config(a->cfg.data), &(struct lease_wanted){.id = &s->lease_id},
                   clock_wall_ms(), &l) != 0) {
        rc = errmsg_set(em, -ERR_LEASE_ENDED, "%s", err_text(-ERR_LEASE_ENDED));
    }
    (void)snprintf(runtime, sizeof runtime, "%s-worker", st->desk);
    if (rc == 0) {
        rc = take_desktop_share(st, &share, em);
    }
    if (rc != 0) {
        if (target >= 0) {
            close(target);
        }
        return rc;
    }
    rc = launch_worker(blob_str(st->desk), target, &worker, em);
    if (rc != 0) {
        share_release(&share);
        return rc;
    }
    struct shown *v = xcalloc(1, sizeof *v);
    v->a = a;
    v->share = share;
    desk_pin_init(&v->pin, &l);
    send_policy(worker, &l);
    say_pin(worker, v);
    say_secret(worker, secret);
    rc = desk_open(&(struct desk_config){.loop = a->cfg.loop,
                                         .adapters = a->desks,
                                         .binding = {.lease_id = s->lease_id,
                                                     .resource_id = s->resource_id,
                                                     .route_id = s->entry,
                                                     .session_id = s->id,
                                                     .runtime = runtime,
                                                     .resource = blob_str(s->resource_name),
                                                     .login = blob_str(s->person->login)},
                                         .worker = worker,
                                         .shuts = (unsigned)l.clipboard_shut,
                                         .data = v,
                                         .shown = on_shown,
                                         .ended = on_ended},
                   &page, em);
    if (rc != 0) {
        share_release(&v->share);
        free(v);
    } else {
        access_hold(a);
        st->tcp = xcalloc(1, sizeof *st->tcp);
        CHECK(uv_tcp_init(a->cfg.loop, st->tcp) == 0 && uv_tcp_open(st->tcp, page) == 0);
        st->by_tls = true;
    }
    return rc;
}

int egress_desk(struct stream *st, struct blob secret, struct errmsg *em)
{
    const int rc = start_desktop(st, secret, em);
    if (rc != 0 && rc != -ERR_LEASE_ENDED) {
        egress_set_fault(st, rc == -ERR_TOO_LARGE ? MEMBER_FAULT_BUSY : MEMBER_FAULT_UNABLE);
    }
    return rc;
}
