#include "node/front_process/process.h"

#include "admin/server/server.h"
#include "agent/sandbox/sandbox.h"
#include "base/log.h"
#include "base/os/process.h"
#include "base/text.h"
#include "node/front/channel.h"
#include "node/front_process/brokered.h"
#include "node/front_process/challenges.h"
#include "node/web_ingress/proxy.h"
#include "wire/method.h"

#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

static struct frame_pipe channel;
static struct https_identity *identity;
static struct http *server;
static struct ingress_proxy *proxy;
static struct front_settings settings;
static struct buf claims;

/* --- requests to the daemon --- */

static void send_request(struct front_msg m)
{
    front_channel_send(&channel, m, -1);
}

static void send_log(enum log_level level, enum log_module module, const char *phrase,
                     const char *pairs)
{
    send_request((struct front_msg){.verb = FRONT_LOG,
                                    .number = level,
                                    .id = module,
                                    .text = blob_str(phrase),
                                    .body = blob_str(pairs)});
}

static void send_terminal(uint64_t ticket, int fd, const struct addr *client)
{
    char text[ADDR_TEXT_MAX];
    addr_format(client, text);
    front_channel_send(
        &channel, (struct front_msg){.verb = FRONT_TERMINAL, .id = ticket, .text = blob_str(text)},
        fd);
}

static void send_pong(void)
{
    struct front_shares shares;
    http_read_shares(server, &shares.proxy, &shares.downloads, &shares.fallback);
    ingress_proxy_read_shares(proxy, &shares.ingress);
    send_request((struct front_msg){.verb = FRONT_PONG, .body = blob_of(&shares, sizeof shares)});
}

static void send_call(void *data, struct call *call)
{
    const struct admin_call *c = &call->pub;
    struct front_call out = {.person = c->person,
                             .totp = blob_str(c->totp),
                             .pages = blob_str(c->pages),
                             .console_url = blob_str(c->console_url)};
    struct buf body;
    (void)data;
    if (c->person.len == 0 || strncmp(c->method, "login.", strlen("login.")) == 0 ||
        strcmp(c->method, ADMIN_AUTHENTICATE) == 0) {
        out.method = blob_str(c->ready ? METHOD(ready, show)->name : c->method);
        out.args = c->args;
        out.request_id = c->request_id;
        out.stale = c->stale;
        out.timeout_ms = c->timeout_ms;
    }
    buf_init(&body, FRONT_REQUEST_MAX);
    msg_encode(&front_call_desc, &out, &body);
    send_request(
        (struct front_msg){.verb = FRONT_CALL, .id = (uintptr_t)call, .body = buf_blob(&body)});
    buf_wipe(&body);
}

/* An external ACME client's file names its token, so it takes precedence over a claim. */
static int answer_any_challenge(void *data, struct blob host, struct blob token, struct buf *out)
{
    (void)data;
    return brokered_challenge(token, out) == 0
               ? 0
               : challenge_answer(buf_cstr(&claims), &settings.cluster_id, host, token, out);
}

/* --- orders from the daemon --- */

/* One bad certificate must not stop the process that serves the others. */
static void take_named_certificate(const struct front_msg *m)
{
    char name[256];
    struct errmsg em = ERRMSG_INIT;
    text_copy(name, sizeof name, m->text);
    if (https_identity_import_named(identity, name, m->body, &em) != 0) {
        log_error(LOG_ADMIN, "cannot load an HTTPS certificate", "why=\"%s\"", em.text);
    }
}

static void take_answer(const struct front_msg *m)
{
    struct call *c = (struct call *)(uintptr_t)m->id;
    c->rc = err_from_wire(m->error);
    buf_init(&c->doc, m->body.len);
    buf_add(&c->doc, m->body.data, m->body.len);
    http_answer(server, c);
    http_pump(server);
}

static void take_guest(const struct front_msg *m, int fd)
{
    struct admin_guest guest;
    memcpy(&guest, m->body.data, sizeof guest);
    guest.fd = fd;
    if (fd >= 0) {
        http_take(server, &guest);
    }
}

static int obey(const struct front_msg *m, int fd, struct errmsg *em)
{
    switch ((enum front_order)m->verb) {
        case FRONT_PING:
            send_pong();
            return 0;
        case FRONT_OWN_CHAIN:
            return https_identity_set(identity, m->body, brokered_sign, NULL, em);
        case FRONT_CERTIFICATE:
            return https_identity_import(identity, m->body, em);
        case FRONT_NAMED_CERTIFICATE:
            take_named_certificate(m);
            return 0;
        case FRONT_CLAIMS:
            buf_clear(&claims);
            buf_add(&claims, m->body.data, m->body.len);
            return 0;
        case FRONT_GUEST:
            take_guest(m, fd);
            return 0;
        case FRONT_ANSWER:
            take_answer(m);
            return 0;
        case FRONT_LISTENER:
            if (m->has_descriptor && fd < 0) {
                return errmsg_set(em, -ERR_IO, "too many open files");
            }
            if (m->number == FRONT_API) {
                return fd < 0 ? 0 : http_listen(server, fd, em);
            }
            break;
        case FRONT_INGRESS:
        case FRONT_WAY_OPENED:
        case FRONT_WAY_ENDED:
            break;
    }
    ingress_proxy_obey(proxy, m, fd);
    return 0;
}

/* The daemon reports a process that exits, and starts another one. */
static bool take_order(void *data, const struct front_msg *m, int fd)
{
    struct errmsg em = ERRMSG_INIT;
    (void)data;
    if (obey(m, fd, &em) != 0) {
        fatal("%s", em.text);
    }
    return true;
}

static void on_frame(void *data, struct blob frame)
{
    (void)data;
    CHECK(front_channel_receive(&channel, frame, take_order));
}

static void on_channel_closed(void *data, int rc)
{
    (void)data, (void)rc;
    http_stop(server);
    http_pump(server);
}

static void on_wake(void *data)
{
    (void)data;
}

/* Exit handlers may need calls that the sandbox forbids. */
static _Noreturn void on_server_ended(void *data)
{
    (void)data;
    _exit(0);
}

/* --- the start --- */

static void enter_sandbox(void)
{
    struct errmsg em = ERRMSG_INIT;
    uint8_t hash[PKI_HASH_BYTES];
    closefrom(FRONT_BROKER_FD + 1);
    os_ignore_sigpipe();
    (void)signal(SIGHUP, SIG_IGN);
    /* The listening sockets must not outlive a daemon that is killed. */
    CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0);
    (void)prctl(PR_SET_NAME, "rap-https", 0, 0, 0);
    heap_keep();
    pki_sha256(blob_str(""), hash); /* OpenSSL reads its configuration at its first use. */
    if (sandbox_enter(&(struct sandbox){.filters = sandbox_front_filters}, &em) != 0) {
        fatal("the HTTPS process cannot enter its sandbox: %s", em.text);
    }
}

void front_main(void)
{
    static const struct frame_pipe_vtab vtab = {.frame = on_frame, .closed = on_channel_closed};
    static const struct http_daemon daemon = {.open_relay = brokered_relay,
                                              .connect_node = brokered_node,
                                              .start_terminal = send_terminal};
    struct errmsg em = ERRMSG_INIT;
    enter_sandbox();
    CHECK(brokered_settings(&settings) == 0);
    identity = https_identity_new();
    buf_init(&claims, FRONT_ORDER_MAX);
    tls_verify_import_cas(brokered_cas);
    const struct http_config config = {.offers = &brokered_offers,
                                       .daemon = &daemon,
                                       .page = settings.api_url[0] != '\0' ? settings.api_url
                                                                           : NULL,
                                       .identity = identity,
                                       .proxies = &settings.proxies,
                                       .node_id = settings.node_id,
                                       .cluster_id = settings.cluster_id,
                                       .dispatch = send_call,
                                       .wake = on_wake,
                                       .ending = on_server_ended};
    CHECK(http_open(&config, &server, &em) == 0);
    proxy = ingress_proxy_new(&(struct ingress_proxy_config){.loop = http_loop(server),
                                                             .identity = identity,
                                                             .proxies = &settings.proxies,
                                                             .challenge = answer_any_challenge,
                                                             .send = send_request});
    front_channel_open(&channel, http_loop(server), FRONT_CHANNEL_FD, &vtab, NULL, FRONT_ORDER_MAX);
    log_set_level(settings.log_level);
    log_set_sink(send_log);
    http_run(server);
    _exit(0);
}
