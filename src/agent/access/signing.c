/* The node signs in at a service in the person's place (agent/credential_injection/sign_in.h), who never sees the secret:
 *
 *   egress_sign_in ── asks for the secret ── TLS, if the service has it ── speaks with the service ── egress_opened ── speaks with the client ── duct
 *
 * The node's log has the full cause of a failed login. The user and the audit log get only the kind of fault. */
#include "agent/access/signing_impl.h"

#include "agent/access/database_connection.h"
#include "agent/access/mysql_abandon.h"
#include "agent/access/signing_reconnect.h"
#include "base/clock.h"
#include "base/text.h"
#include "wire/credential.h"
#include "wire/protocol.h"

#include <fcntl.h>

#define SERVICE_MS 5000 /* for it to let us in */
#define MYSQL_CLIENT_MS 8000 /* the server's connect_timeout is 10 s by default */
#define UNWRITTEN_MAX ((size_t)1 << 20) /* that the service did not take yet: the program waits then */

struct writing {
    uv_write_t rq;
    struct signing *g; /* NULL: there are later ones, or it is over */
    size_t len;
    uint8_t data[];
};

static void forget_writing(struct signing *g)
{
    if (g->writing != NULL) {
        g->writing->g = NULL;
        g->writing = NULL;
    }
}

void signing_free(struct signing *g)
{
    struct access *a = g->a;
    forget_writing(g);
    sign_in_end(&g->talk);
    buf_wipe(&g->secret);
    buf_fini(&g->ca);
    explicit_bzero(g->read, sizeof g->read);
    free(g);
    access_release(a);
}

static void on_closed(uv_handle_t *h)
{
    struct access *a = h->data;
    free(h);
    access_release(a);
}

static bool has_unused_mysql_connection(const struct signing *g)
{
    return g->family == FAMILY_MYSQL && !g->asked;
}

static void abandon_service(struct signing *g)
{
    (void)uv_read_stop((uv_stream_t *)g->tcp);
    if (has_unused_mysql_connection(g)) {
        g->asked = true;
        (g->is_tls_test ? mysql_abandon_in_tls : mysql_abandon)(g->tcp);
    }
}

void egress_sign_in_cancel(struct stream *st)
{
    struct signing *g = st->signing;
    if (g == NULL) {
        return;
    }
    signing_note_unfinished_login(g);
    st->signing = NULL;
    g->stream = NULL;
    if (g->tcp != NULL) {
        abandon_service(g);
        access_hold(g->a);
        g->tcp->data = g->a;
        uv_close((uv_handle_t *)g->tcp, on_closed);
    }
    tls_out_stop_waiting(&g->tls);
    if (!signing_cancel_ask(g) && !g->working) { /* otherwise the callback frees it */
        signing_free(g);
    }
}

void egress_signing_new(struct stream *st, const struct config_lease *l, struct blob web_host)
{
    struct blob name;
    const bool injects = protocol_family(l->protocol) == FAMILY_OTHER
                             ? credential_fits(l->protocol)
                             : lease_family(l) != FAMILY_OTHER;
    const bool has_secret = (st->desk[0] != '\0' || injects) &&
                            credential_kind(l->credential, &name) != CREDENTIAL_NONE;
    const bool has_identity = l->identity.len > 0 && protocol_is_page(l->protocol);
    if (!has_secret && !has_identity) {
        return;
    }
    struct signing *g = xcalloc(1, sizeof *g);
    *g = (struct signing){.a = st->session->a,
                          .stream = st,
                          .family = lease_family(l),
                          .role_follows = lease_names_roles(l),
                          .has_secret = has_secret,
                          .has_identity = has_identity};
    text_copy(g->web_host, sizeof g->web_host, web_host);
    buf_init(&g->secret, SECRET_MAX_BYTES);
    buf_init(&g->ca, SECRET_CA_MAX_BYTES);
    (void)snprintf(g->credential, sizeof g->credential, "%.*s", (int)l->credential.len,
                   (const char *)l->credential.data);
    (void)snprintf(g->protocol, sizeof g->protocol, "%.*s", (int)l->protocol.len,
                   (const char *)l->protocol.data);
    text_copy(g->target, sizeof g->target, l->target.len == 0 ? blob_str("localhost") : l->target);
    text_copy(g->hosts[0], sizeof g->hosts[0], l->resource_name);
    text_copy(g->hosts[1], sizeof g->hosts[1], l->alias);
    protocol_target_host(l->target, g->hosts[2]);
    st->signing = g;
    st->outcome_follows = has_secret && st->desk[0] == '\0' &&
                          (g->family != FAMILY_OTHER || protocol_is_page(l->protocol));
    access_hold(g->a);
}

bool egress_is_opening(const struct stream *st)
{
    return st->dial != NULL || (st->signing != NULL && !st->signing->open);
}

bool egress_awaits_request(const struct stream *st)
{
    return st->signing != NULL && !st->signing->asked;
}

static void go_on(struct signing *g);
static void prepare_talk(struct signing *g);

/* The entry node then tries another member, so the client needs no error in its own protocol. */
static bool may_refuse_early(const struct signing *g)
{
    return !g->open && g->stream->has_alternative && g->stream->fault != MEMBER_FAULT_NONE;
}

/* A Kubernetes client gets the failure as the response to its request, which is recorded like any other. */
static void refuse_request(struct signing *g, int rc, const char *why)
{
    (void)errmsg_set(&g->failure, rc, "%s", why);
    if (g->talk.step == NULL) {
        prepare_talk(g);
    }
    g->talk.failure = g->failure.text;
    g->talk.need = SIGN_IN_NEEDS_NOTHING;
    g->paused = false;
    go_on(g);
}

void signing_refuse(struct signing *g, enum sign_in_fault fault, int rc, const char *why)
{
    struct stream *st = g->stream;
    signing_audit_refusal(g, sign_in_fault_name(fault));
    if (g->family == FAMILY_KUBERNETES && g->talk.failure == NULL &&
        g->talk.state != SIGN_IN_OVER && !may_refuse_early(g)) {
        refuse_request(g, -ERR_SECRET, why);
    } else if (!g->open) {
        egress_opened(st, -ERR_SECRET, why);
    } else if (g->paused ||
               (rc == -ERR_SECRET && g->family != FAMILY_OTHER && g->family != FAMILY_KUBERNETES)) {
        g->paused = false; /* the client waits for an answer in its own protocol */
        (void)sign_in_refuse(&g->talk, why);
        go_on(g);
    } else {
        duct_end(&st->duct, rc, why);
    }
}

void signing_fail(struct signing *g, enum sign_in_fault fault, int rc, const struct errmsg *em)
{
    signing_log_failure(g, fault, rc, em);
    if (fault == SIGN_IN_FAULT_TLS) {
        verified_servers_remove(&g->a->verified_servers, g->server_digest);
    }
    if (g->open && !g->paused && rc == -ERR_MALFORMED && g->family != FAMILY_KUBERNETES) {
        duct_end(&g->stream->duct, rc, em->text); /* the client's fault */
    } else {
        signing_refuse(g, fault, rc, sign_in_fault_text(fault));
    }
}

/* --- bytes --- */

/* What the service was told the program need not keep. */
static void confirm(struct signing *g)
{
    if (g->open && uv_stream_get_write_queue_size((uv_stream_t *)g->tcp) < UNWRITTEN_MAX) {
        duct_heard(&g->stream->duct, g->stream->duct.hearing - g->talk.from_client.len);
    }
}

static void on_written(uv_write_t *rq, int status)
{
    struct writing *w = container_of(rq, struct writing, rq);
    struct signing *g = w->g;
    explicit_bzero(w->data, w->len);
    free(w);
    if (g != NULL) {
        g->writing = NULL;
        if (status == 0 && g->stream != NULL) { /* else whoever reads there notices as well */
            confirm(g);
        }
    }
}

/* The duct writes behind it. */
static void send_service(struct signing *g, struct buf *b)
{
    if (b->len == 0) {
        return;
    }
    g->asked = g->open;
    struct writing *w = xmalloc(sizeof *w + b->len);
    w->len = b->len;
    w->g = g;
    memcpy(w->data, b->data, b->len);
    forget_writing(g);
    g->writing = w;
    uv_buf_t all = uv_buf_init((char *)w->data, (unsigned)w->len);
    if (uv_write(&w->rq, (uv_stream_t *)g->tcp, &all, 1, on_written) != 0) {
        on_written(&w->rq, 0);
    }
    sign_in_drop(b, b->len);
}

static void send_client(struct signing *g, struct buf *b)
{
    if (b->len > 0) {
        duct_put(&g->stream->duct, buf_blob(b));
        sign_in_drop(b, b->len);
    }
}

static size_t admit_request_body(void *data, struct blob bytes)
{
    struct stream *st = data;
    return http_admit_body(&st->request_body, bytes);
}

/* From here on the two talk with each other. */
static void hand_over(struct signing *g)
{
    struct stream *st = g->stream;
    (void)uv_read_stop((uv_stream_t *)g->tcp);
    if (g->family != FAMILY_KUBERNETES && st->rights.accounts != NULL) {
        database_connection_open(g);
    } else if (g->talk.observer != NULL) {
        stream_observe(st, g->talk.observer, &g->talk.from_client, buf_blob(&g->talk.from_service));
        g->talk.observer = NULL;
    }
    if (st->duct.over) {
        return;
    }
    send_service(g, &g->talk.from_client);
    send_client(g, &g->talk.from_service);
    if (g->talk.put_identity != NULL && !g->talk.switched) {
        st->request_body = g->talk.asks;
        st->duct.admit = admit_request_body;
        st->by_tls = true;
    }
    st->tcp = g->tcp;
    st->signing = NULL;
    signing_free(g); /* the duct has what was heard */
    duct_attach(&st->duct, (uv_stream_t *)st->tcp, (uv_stream_t *)st->tcp);
    duct_writable(&st->duct);
    database_connection_resume(st);
}

/* The person's program is told why, and hears no more. */
static void turn_away(struct signing *g)
{
    if (!g->stream->duct.in_ended) {
        abandon_service(g);
        duct_say_no_more(&g->stream->duct);
    }
}

/* --- steps --- */

static void start_tls(struct signing *g);
static void listen_to(struct signing *g);

static void resume_on_new_socket(struct signing *g)
{
    g->paused = false;
    g->talk.need = SIGN_IN_NEEDS_NOTHING;
    listen_to(g);
    go_on(g);
}

static void reconnect_service(struct signing *g)
{
    if (g->is_tls_test) {
        abandon_service(g);
        g->asked = g->is_tls_test = false;
        g->until_ms = clock_mono_ms() + SERVICE_MS;
    }
    signing_reconnect(g, resume_on_new_socket);
}

static void go_on(struct signing *g)
{
    struct errmsg em = ERRMSG_INIT;
    struct stream *st = g->stream;
    if (g->working || g->paused) {
        return;
    }
    int rc = sign_in_step(&g->talk, &em);
    while (rc == 0 && g->talk.need == SIGN_IN_NEEDS_RIGHTS && signing_provide_rights(g)) {
        rc = sign_in_step(&g->talk, &em);
    }
    if (rc == 0 && g->talk.state != SIGN_IN_REFUSED && stream_transcript_flush(st, &em) != 0) {
        if (g->family != FAMILY_KUBERNETES || g->asked) {
            duct_end(&st->duct, -ERR_RECORDED, em.text);
            return;
        }
        (void)sign_in_refuse(&g->talk, em.text);
    }
    /* What the client did not confirm yet is in the duct, which has to hold all that follows too. */
    if (rc == 0 && st->duct.kept.len + g->talk.to_client.len > SIGN_IN_TALK_MAX) {
        rc = errmsg_set(&em, -ERR_TOO_LARGE,
                        "credential injection failed: the service sent more data than the client "
                        "is reading during the login, which filled the buffer; connect again");
    }
    /* The entry node must know of a fault before the client can connect again. */
    if (rc == -ERR_SECRET || g->talk.fault != SIGN_IN_FAULT_SERVICE) {
        egress_set_fault(st, signing_member_fault(g, g->talk.fault));
    }
    if (rc == 0 && g->talk.refuses_node && may_refuse_early(g)) {
        rc = errmsg_set(&em, -ERR_SECRET,
                        "the server has blocked this host, or has no account for it");
    }
    send_service(g, &g->talk.to_service);
    send_client(g, &g->talk.to_client);
    const bool verifies_first = st->has_alternative && g->talk.need == SIGN_IN_NEEDS_TLS;
    if (rc == 0 && !g->open && g->talk.state != SIGN_IN_SERVICE && !verifies_first) {
        g->open = true;
        g->until_ms = g->family == FAMILY_MYSQL ? clock_mono_ms() + MYSQL_CLIENT_MS : 0;
        duct_hear(&st->duct, &g->talk.from_client);
        egress_opened(st, 0, "");
    } else if (g->open) {
        duct_writable(&st->duct);
    }
    confirm(g);
    if (rc == 0) {
        signing_report_outcome(g);
    }
    if (rc != 0) {
        g->paused = false;
        signing_fail(g, g->talk.fault, rc, &em);
    } else if (g->talk.need == SIGN_IN_NEEDS_TLS) {
        start_tls(g);
    } else if (g->talk.need == SIGN_IN_NEEDS_RECONNECT) {
        reconnect_service(g);
    } else if (g->talk.state == SIGN_IN_OVER) {
        hand_over(g);
    } else if (g->talk.state == SIGN_IN_REFUSED) {
        turn_away(g);
    } else if (g->talk.work != NULL) {
        signing_start_work(g, go_on);
    }
}

/* --- TLS --- */

/* The client has closed its side without a request. During the handshake, a whole request may still be waiting. */
static void end_if_client_left(struct stream *st)
{
    const struct signing *g = st->signing;
    if (g != NULL && st->duct.peer_ended && !st->duct.over && !g->talk.passing &&
        g->talk.state != SIGN_IN_REFUSED && g->tls.pending == NULL) {
        const char *advice = g->talk.advice;
        duct_end(&st->duct, advice == NULL ? 0 : -ERR_UNSUPPORTED, advice == NULL ? "" : advice);
    }
}

static void on_tls_done(struct tls_out_waiter *w, int rc, const struct errmsg *why)
{
    struct signing *g = container_of(w, struct signing, tls);
    struct stream *st = g->stream;
    struct errmsg em = ERRMSG_INIT;
    if (st->duct.over) {
        return;
    }
    if (rc != 0) {
        signing_fail(g, SIGN_IN_FAULT_TLS,
                     errmsg_set(&em, -ERR_SECRET, "TLS with the service failed: %s%s", why->text,
                                g->ca.len == 0
                                    ? ""
                                    : "; check the resource's target, and that the secret's .ca "
                                      "file has the service's CA certificate"),
                     &em);
    } else if (g->talk.requires_tls && g->secret.len > 0 && signing_pin_target(g, &em) != 0) {
        signing_fail(g, SIGN_IN_FAULT_SECRET, -ERR_SECRET, &em);
    } else {
        if (g->server_digest != 0) {
            verified_servers_add(&g->a->verified_servers, g->server_digest);
        }
        g->talk.by_tls = true;
        resume_on_new_socket(g);
    }
    end_if_client_left(st);
}

/* Its socket goes to who speaks TLS there, and another one takes its place here. */
static void start_tls(struct signing *g)
{
    struct errmsg em = ERRMSG_INIT;
    const struct tls_out_options options = {.host = g->hosts[2],
                                            .waiter = &g->tls,
                                            .verify = g->talk.requires_tls ? TLS_VERIFY_CHAIN
                                                                           : TLS_VERIFY_NOTHING,
                                            .continues_unverified = g->talk.tests_tls,
                                            .cas = buf_blob(&g->ca)};
    uv_os_fd_t fd;
    int plain;
    g->paused = true;
    g->tls.done = on_tls_done;
    (void)uv_read_stop((uv_stream_t *)g->tcp);
    if (g->talk.from_service.len > 0 || uv_stream_get_write_queue_size((uv_stream_t *)g->tcp) > 0) {
        signing_fail(g, SIGN_IN_FAULT_TLS,
                     errmsg_set(&em, -ERR_SECRET, "the service sent data before TLS began"), &em);
        return;
    }
    CHECK(uv_fileno((uv_handle_t *)g->tcp, &fd) == 0);
    int service = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    int rc = service < 0 ? errmsg_set(&em, -ERR_IO, "out of file descriptors")
                         : tls_out_open(g->a->cfg.loop, service, &options, &plain, &em);
    if (rc != 0) {
        signing_fail(g, SIGN_IN_FAULT_TLS, rc, &em);
        return;
    }
    access_hold(g->a);
    g->tcp->data = g->a;
    uv_close((uv_handle_t *)g->tcp, on_closed);
    g->tcp = xcalloc(1, sizeof *g->tcp);
    CHECK(uv_tcp_init(g->a->cfg.loop, g->tcp) == 0 && uv_tcp_open(g->tcp, plain) == 0);
    g->stream->by_tls = true;
    g->is_tls_test = g->talk.tests_tls;
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct signing *g = h->data;
    (void)suggested;
    *buf = uv_buf_init(g->read, sizeof g->read);
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct signing *g = s->data;
    struct errmsg em = ERRMSG_INIT;
    if (g->stream->duct.over) { /* it ends, and this with it */
        (void)uv_read_stop(s);
        return;
    }
    if (n > 0) {
        buf_add(&g->talk.from_service, buf->base, (size_t)n);
    }
    bool idle = !g->asked && g->open; /* nobody wanted anything for too long */
    if (n < 0 && (idle || (g->talk.passing && g->family != FAMILY_KUBERNETES))) {
        duct_end(&g->stream->duct, -ERR_CLOSED,
                 idle ? "" : "the service closed the connection without responding");
    } else if (n < 0 || g->talk.from_service.err != 0) {
        (void)uv_read_stop(s);
        signing_fail(g, g->talk.fault, sign_in_broken(&g->talk, &em), &em);
    } else if (n > 0) {
        go_on(g);
    }
}

static void listen_to(struct signing *g)
{
    g->tcp->data = g;
    CHECK(uv_read_start((uv_stream_t *)g->tcp, on_alloc, on_read) == 0);
}

void egress_sign_in_heard(struct stream *st)
{
    if (st->signing != NULL && st->signing->open && !st->duct.over) {
        go_on(st->signing);
    }
    end_if_client_left(st);
}

/* The lease is read for each request, because a browser may open a connection long before it uses it. */
static int put_identity(struct sign_in *talk, struct buf *out)
{
    const struct signing *g = container_of(talk, struct signing, talk);
    const struct access_config *cfg = &g->a->cfg;
    const struct session *s = g->stream->session;
    struct config_lease lease;
    const int rc = signing_find_lease(g, &lease);
    if (rc != 0) {
        return rc;
    }
    return cfg->identity_headers == NULL ? -ERR_UNSUPPORTED
                                         : cfg->identity_headers(cfg->data, &lease, &s->id, out);
}

static void prepare_talk(struct signing *g)
{
    CHECK(sign_in_begin(&g->talk, blob_str(g->protocol), buf_blob(&g->secret)));
    for (size_t i = 0; i < SIGN_IN_HOSTS_MAX; i++) {
        g->talk.hosts[i] = g->hosts[i];
    }
    g->talk.fallback_database = g->hosts[0];
    g->talk.public_host = g->web_host[0] == '\0' ? NULL : g->web_host;
    g->talk.put_identity = g->has_identity ? put_identity : NULL;
    g->talk.without_secret = !g->has_secret;
    g->until_ms = clock_mono_ms() + SERVICE_MS;
    g->talk.requires_tls = g->ca.len > 0 || g->family == FAMILY_KUBERNETES;
    if (g->family == FAMILY_MYSQL && g->talk.requires_tls) {
        g->server_digest = verified_servers_digest(g->target, &g->server_address, buf_blob(&g->ca));
        g->talk.tests_tls = g->stream->has_alternative &&
                            !verified_servers_has(&g->a->verified_servers, g->server_digest);
    }
}

static void begin_talk(struct signing *g)
{
    struct errmsg em = ERRMSG_INIT;
    prepare_talk(g);
    const int rc = signing_check_secret(g, &em);
    if (rc != 0) {
        signing_fail(g, SIGN_IN_FAULT_SECRET, rc, &em);
        return;
    }
    listen_to(g);
    go_on(g);
}

/* --- the secret --- */

/* Who shows a desktop speaks its protocol, and signs in there. */
static void show_desk(struct signing *g, struct blob secret)
{
    struct errmsg em = ERRMSG_INIT;
    struct stream *st = g->stream;
    egress_note_outcome(st, MEMBER_FAULT_NONE, NULL);
    st->tcp = g->tcp;
    st->signing = NULL;
    signing_free(g);
    int rc = egress_desk(st, secret, &em);
    egress_opened(st, rc, em.text);
}

void signing_take_secret(struct signing *g, struct blob secret, struct blob ca)
{
    if (g->stream->desk[0] != '\0') {
        show_desk(g, secret);
        return;
    }
    buf_wipe(&g->secret);
    (void)buf_grow(&g->secret, secret.len); /* once: growing leaves copies behind */
    buf_clear(&g->secret);
    buf_add(&g->secret, secret.data, secret.len);
    if (g->paused) {
        g->paused = false;
        g->talk.secret = buf_blob(&g->secret);
        go_on(g);
    } else {
        buf_add(&g->ca, ca.data, ca.len);
        begin_talk(g);
    }
}

static void refuse_without_service(struct signing *g, int rc, const char *detail)
{
    signing_audit_refusal(g, err_slug(rc));
    if (g->family != FAMILY_KUBERNETES || may_refuse_early(g)) {
        egress_opened(g->stream, rc, detail);
        return;
    }
    g->tcp = xcalloc(1, sizeof *g->tcp); /* never connected; the other steps expect a handle */
    CHECK(uv_tcp_init(g->a->cfg.loop, g->tcp) == 0);
    refuse_request(g, rc, detail);
}

void egress_sign_in(struct stream *st, int rc, const char *detail)
{
    struct signing *g = st->signing;
    if (rc != 0) {
        refuse_without_service(g, rc, detail);
        return;
    }
    g->tcp = st->tcp;
    st->tcp = NULL;
    g->server_address = egress_peer_address(g->tcp);
    g->local_port = egress_local_port(g->tcp);
    duct_reset_on_close((uv_stream_t *)g->tcp, false); /* a refusal may be on its way there */
    if (g->has_secret) {
        signing_ask_secret(g);
    } else {
        begin_talk(g);
    }
}

void egress_sign_in_tick(struct stream *st, uint64_t now_ms)
{
    struct signing *g = st->signing;
    struct errmsg em = ERRMSG_INIT;
    if (g != NULL && g->until_ms != 0 && now_ms > g->until_ms) {
        g->until_ms = 0;
        if (!g->open) {
            signing_fail(g, g->talk.fault, sign_in_broken(&g->talk, &em), &em);
        } else if (has_unused_mysql_connection(g) && !g->paused) {
            duct_end(&st->duct, -ERR_TIMEOUT, "the client did not log in within 8 seconds");
        }
    } else if (g != NULL) {
        signing_check_queue(g, now_ms);
    }
}
