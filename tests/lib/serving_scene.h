/* A serving node with one lease. The target is a listening socket, and the test asks in place of sshd. */
#ifndef TESTS_LIB_SERVING_SCENE_H
#define TESTS_LIB_SERVING_SCENE_H

#include "agent/access/egress_impl.h"
#include "agent/access/session_recording.h"
#include "agent/recording/ledger.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "lib/fabric_echo.h"
#include "lib/fake_cluster.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/ssh_login.h"
#include "wire/node_msg.h"

#include <setjmp.h>
#include <unistd.h>

#include <cmocka.h>

#define MINUTE_MS 60000LL
#define HOUR_MS (60 * MINUTE_MS)
#define MONDAY_MS (20458 * 24 * HOUR_MS) /* 2026-01-05 00:00 UTC */
#define GRANTS(w, ...)                                    \
    set_grants(w, (const struct lease_grant[]){__VA_ARGS__}, \
               sizeof((const struct lease_grant[]){__VA_ARGS__}) / sizeof(struct lease_grant))
#define LOGINS(text) .ssh_logins = blob_str(text)

static const uint8_t ssh_key[PKI_KEY_BYTES] = {7};

struct connection {
    struct uuid session;
    bool answered, closed;
    int rc;
    bool is_unconfirmed; /* by the reason of its refusal */
    uint64_t member_fault;
    int64_t connect_until_ms;
    struct way *way;               /* valid until it is closed */
    char text[DUCT_WHY_MAX + 384]; /* the accounts of a look, or the reason for the end */
};

struct world {
    void *echo;
    char *dir;
    uv_loop_t loop;
    struct access a;
    struct ledger spool_ledger;
    struct config config;
    struct config_lease lease;
    struct buf leases, grants, authorities;
    struct pki_key *device;
    uint8_t device_key[PKI_KEY_BYTES];
    char target[32];
    int listener;
    struct connection connections[16];
    size_t count;
};

static inline const struct config *config_of(void *data)
{
    return &((struct world *)data)->config;
}

static inline bool is_cut_off(void *data)
{
    (void)data;
    return false;
}

static inline int no_authority(void *data, struct blob request, access_answered cb, void *cb_data)
{
    (void)data, (void)request, (void)cb, (void)cb_data;
    return -ERR_UNREACHABLE;
}

static inline int on_send(void *data, struct blob frame)
{
    struct connection *c = data;
    struct access_answer m;
    if (c->answered) {
        (void)duct_is_bye(frame, &c->rc, c->text);
        return 0;
    }
    assert_int_equal(msg_decode(&access_answer_desc, MSG_STRICT, frame, &m), 0);
    c->answered = true;
    c->rc = -(int)m.error;
    c->is_unconfirmed = blob_equal(m.reason, blob_str(ACCESS_REASON_UNCONFIRMED));
    c->member_fault = m.member_fault;
    c->connect_until_ms = m.connect_until_ms;
    text_copy(c->text, sizeof c->text, m.error != 0 ? m.detail : m.ssh_logins);
    return 0;
}

static inline void on_close(void *data)
{
    ((struct connection *)data)->closed = true;
}

static inline void recheck(struct world *w)
{
    egress_recheck(&w->a);
    session_recordings_tick(&w->a, clock_mono_ms());
    for (int i = 0; i < 4; i++) { /* a stream closes its handles in turn */
        (void)uv_run(&w->loop, UV_RUN_NOWAIT);
    }
}

static inline void set_time(struct world *w, int64_t after_ms)
{
    clock_shift(MONDAY_MS + after_ms - clock_host_ms());
    recheck(w);
}

static inline void publish(struct world *w)
{
    buf_clear(&w->leases);
    w->config.body.leases = (struct mp_list){.count = 0};
    msg_list_add(&config_lease_desc, &w->lease, &w->leases, &w->config.body.leases.count);
    w->config.body.leases.raw = buf_blob(&w->leases);
    w->config.body.config_version++;
    recheck(w);
}

static inline void set_grants(struct world *w, const struct lease_grant *grants, size_t count)
{
    buf_clear(&w->grants);
    w->lease.grants.count = 0;
    for (size_t i = 0; i < count; i++) {
        msg_list_add(&lease_grant_desc, &grants[i], &w->grants, &w->lease.grants.count);
    }
    w->lease.grants.raw = buf_blob(&w->grants);
    publish(w);
}

static inline void listen_as_sshd(struct world *w)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    w->listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(w->listener, (struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(w->listener, 32), 0);
    assert_int_equal(getsockname(w->listener, (struct sockaddr *)&at, &len), 0);
    (void)snprintf(w->target, sizeof w->target, "127.0.0.1:%u", ntohs(at.sin_port));
    char *path = path_join(w->dir, SSH_SERVER_MARK);
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    fprintf(f, SSHD_RECORDED_PORTS "%u" SSHD_EXCLUDED_ACCOUNTS "\n", ntohs(at.sin_port));
    assert_int_equal(fclose(f), 0);
    free(path);
}

static inline int setup(void **state)
{
    struct world *w = *state = xcalloc(1, sizeof *w);
    struct member *member;
    const struct member_settings settings = {.cluster_name = "c",
                                             .node_name = "n",
                                             .listen = "127.0.0.1:1",
                                             .cluster_id = uuid_new(),
                                             .node_id = uuid_new()};
    assert_int_equal(echo_setup(&w->echo), 0);
    w->dir = fake_tmpdir();
    assert_int_equal(uv_loop_init(&w->loop), 0);
    assert_int_equal(member_create(w->dir, &settings, &member, NULL), 0);
    w->a = (struct access){.cfg = {.member = member,
                                   .spool_ledger = &w->spool_ledger,
                                   .loop = &w->loop,
                                   .fabric = ((struct echo_world *)w->echo)->a->f,
                                   .data = w,
                                   .config = config_of,
                                   .cut_off = is_cut_off,
                                   .ask = no_authority},
                           .node_id = settings.node_id,
                           .open = 1};
    reports_open(&w->a);
    listen_as_sshd(w);
    w->device = pki_key_generate();
    pki_key_public(w->device, w->device_key);
    buf_init(&w->leases, 2 * LEASE_RULES_MAX_BYTES);
    buf_init(&w->grants, LEASE_RULES_MAX_BYTES);
    buf_init(&w->authorities, 256);
    w->lease = (struct config_lease){.lease_id = uuid_new(),
                                     .device_key = blob_of(w->device_key, PKI_KEY_BYTES),
                                     .entry_node_id = uuid_new(),
                                     .resource_id = uuid_new(),
                                     .resource_name = blob_str("db1"),
                                     .protocol = blob_str("ssh"),
                                     .target = blob_str(w->target),
                                     .local_allowed = true,
                                     .login = blob_str("ana"),
                                     .expires_at_ms = MONDAY_MS + 24 * HOUR_MS,
                                     .serves = true};
    set_time(w, 0);
    return 0;
}

static inline int teardown(void **state)
{
    struct world *w = *state;
    w->lease.lease_id = uuid_new();
    publish(w);
    assert_int_equal(uv_run(&w->loop, UV_RUN_DEFAULT), 0);
    assert_true(LIST_EMPTY(&w->a.sessions));
    reports_close(&w->a);
    leases_free(&w->a.leases);
    member_free((struct member *)(uintptr_t)w->a.cfg.member);
    ledger_clear(&w->spool_ledger);
    assert_int_equal(uv_loop_close(&w->loop), 0);
    assert_int_equal(close(w->listener), 0);
    fake_rmdir(w->dir);
    pki_key_free(w->device);
    buf_fini(&w->leases);
    buf_fini(&w->grants);
    buf_fini(&w->authorities);
    clock_shift(0);
    const int rc = echo_teardown(&w->echo);
    free(w);
    return rc;
}

/* `joined` NULL: a new session. */
static inline struct connection *send_request(struct world *w, const struct connection *joined,
                                              const char *announced, struct access_request rq)
{
    uint8_t signature[PKI_SIG_BYTES];
    struct buf ask, out;
    assert_true(w->count < ARRAY_SIZE(w->connections));
    struct connection *c = &w->connections[w->count++];
    c->session = joined == NULL ? uuid_new() : joined->session;
    buf_init(&ask, ACCESS_ASK_MAX);
    buf_init(&out, ACCESS_FRAME_MAX);
    msg_encode(&access_ask_desc,
               &(struct access_ask){.cluster_id = w->a.cfg.member->cluster_id,
                                    .entry_node_id = w->lease.entry_node_id,
                                    .session_id = c->session,
                                    .resource = blob_str("db1"),
                                    .asked_at_ms = clock_wall_ms(),
                                    .ssh_key = blob_of(ssh_key, sizeof ssh_key)},
               &ask);
    pki_sign(w->device, ACCESS_ASK_DOMAIN, buf_blob(&ask), signature);
    rq.verb = ACCESS_OPEN;
    rq.ask = buf_blob(&ask);
    rq.signature = blob_of(signature, sizeof signature);
    rq.lease_id = w->lease.lease_id;
    access_request_set_ssh_login(&rq, blob_str(announced));
    msg_encode(&access_request_desc, &rq, &out);
    c->way = way_open(&w->a, &w->lease.entry_node_id, buf_blob(&out),
                      &(struct access_link){.data = c, .send = on_send, .close = on_close});
    way_begin(c->way);
    buf_fini(&ask);
    buf_fini(&out);
    return c;
}

static inline struct connection *await_answer(struct world *w, struct connection *c)
{
    while (!c->answered) {
        assert_int_not_equal(uv_run(&w->loop, UV_RUN_ONCE) + c->answered, 0);
    }
    return c;
}

/* A look, or a new stream. */
static inline struct connection *request(struct world *w, const struct connection *joined,
                                         const char *announced, struct access_request rq)
{
    rq.stream = rq.look ? 0 : w->count + 1;
    return await_answer(w, send_request(w, joined, announced, rq));
}

static inline struct connection *connect_as(struct world *w, const char *announced)
{
    struct connection *c = request(w, NULL, announced, (struct access_request){.look = false});
    assert_int_equal(c->rc, 0);
    return c;
}

static inline const char *usable_accounts(struct world *w, const char *wanted)
{
    return request(w, NULL, wanted, (struct access_request){.look = true})->text;
}

static inline struct session *session_of(struct world *w, const struct connection *c)
{
    struct session *s = LIST_FIRST(&w->a.sessions);
    while (!uuid_equal(&s->asked, &c->session)) {
        s = LIST_NEXT(s, entry_);
    }
    return s;
}

/* What sshd learns about the newest stream of the session: "refused", "off", "try" or "must". */
static inline const char *log_in(struct world *w, const struct connection *c, const char *account)
{
    static char mode[16];
    char from[INET_ADDRSTRLEN], listed[INET_ADDRSTRLEN];
    struct access_request rq = {.ssh_key = blob_of(ssh_key, sizeof ssh_key),
                                .wants_proof = true,
                                .recorder = RECORDER_THERE};
    struct buf doc;
    struct mp_reader r;
    assert_int_equal(uv_ip4_name(&LIST_FIRST(&session_of(w, c)->streams)->from, from, sizeof from),
                     0);
    access_request_set_ssh_login(&rq, blob_str(account));
    buf_init(&doc, 4096);
    ssh_server_answer(&w->a, &rq, 0, &doc);
    struct access_answer answer;
    assert_int_equal(msg_decode(&access_answer_desc, MSG_LENIENT, buf_blob(&doc), &answer), 0);
    mp_reader_init(&r, answer.doc);
    text_copy(mode, sizeof mode, blob_str("refused"));
    for (uint32_t rows = mp_get_array(&r, 16); rows > 0; rows--) {
        const struct blob row = mp_skip(&r);
        mp_find_str(row, "from", listed, sizeof listed);
        if (strcmp(listed, from) == 0) {
            mp_find_str(row, "record", mode, sizeof mode);
        }
    }
    buf_fini(&doc);
    return mode[0] == '\0' ? "off" : mode;
}

static inline struct connection *shell(struct world *w, const char *account, const char *mode)
{
    struct connection *c = connect_as(w, account);
    assert_string_equal(log_in(w, c, account), mode);
    return c;
}

static inline void assert_closed(const struct connection *c, const char *cause)
{
    if (!c->closed || strstr(c->text, cause) == NULL) {
        fail_msg("expected \"%s\", got %s \"%s\"", cause, c->closed ? "closed" : "open", c->text);
    }
}

/* The login is left out: the lease gets its protocol once the stream is open. Returns "ACCOUNTS MODE", or the refusal. */
static inline const char *choose(struct world *w, struct connection **ret, const char *protocol,
                                 const char *wanted)
{
    static char result[512];
    struct errmsg em = ERRMSG_INIT;
    w->lease.protocol = blob_str("tcp");
    w->lease.credential = blob_str("");
    w->lease.serves_if = LEASE_FEATURE_DATABASE;
    struct config_lease typed = w->lease;
    typed.protocol = blob_str(protocol);
    typed.credential = blob_str("file:db1");
    publish(w);
    *ret = connect_as(w, "");
    struct stream *st = LIST_FIRST(&session_of(w, *ret)->streams);
    const int rc = lease_family(&typed) == FAMILY_KUBERNETES
                       ? stream_choose_groups(st, &typed, &em)
                       : stream_choose_role(st, &typed, blob_str(wanted), &em);
    (void)snprintf(result, sizeof result, "%s %s", rc == 0 ? st->rights.accounts : em.text,
                   (const char *[]){"off", "try", "must"}[st->rights.record]);
    return result;
}

static inline void become(struct world *w, const char *protocol)
{
    w->lease.protocol = blob_str(protocol);
    w->lease.credential = blob_str("file:db1");
    publish(w);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

#endif
