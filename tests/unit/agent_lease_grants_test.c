/* A serving node under a lease that lists several grants. The target is a listening socket, and the test asks in place of sshd. */
#include "agent/access/egress_impl.h"
#include "agent/access/session_recording.h"
#include "agent/behind.h"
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

static const struct config *config_of(void *data)
{
    return &((struct world *)data)->config;
}

static bool is_cut_off(void *data)
{
    (void)data;
    return false;
}

static int no_authority(void *data, struct blob request, access_answered cb, void *cb_data)
{
    (void)data, (void)request, (void)cb, (void)cb_data;
    return -ERR_UNREACHABLE;
}

static int on_send(void *data, struct blob frame)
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
    text_copy(c->text, sizeof c->text, m.error != 0 ? m.detail : m.ssh_logins);
    return 0;
}

static void on_close(void *data)
{
    ((struct connection *)data)->closed = true;
}

static void recheck(struct world *w)
{
    egress_recheck(&w->a);
    session_recordings_tick(&w->a, clock_mono_ms());
    for (int i = 0; i < 4; i++) { /* a stream closes its handles in turn */
        (void)uv_run(&w->loop, UV_RUN_NOWAIT);
    }
}

static void set_time(struct world *w, int64_t after_ms)
{
    clock_shift(MONDAY_MS + after_ms - clock_host_ms());
    recheck(w);
}

static void publish(struct world *w)
{
    buf_clear(&w->leases);
    w->config.body.leases = (struct mp_list){.count = 0};
    msg_list_add(&config_lease_desc, &w->lease, &w->leases, &w->config.body.leases.count);
    w->config.body.leases.raw = buf_blob(&w->leases);
    w->config.body.config_version++;
    recheck(w);
}

static void set_grants(struct world *w, const struct lease_grant *grants, size_t count)
{
    buf_clear(&w->grants);
    w->lease.grants.count = 0;
    for (size_t i = 0; i < count; i++) {
        msg_list_add(&lease_grant_desc, &grants[i], &w->grants, &w->lease.grants.count);
    }
    w->lease.grants.raw = buf_blob(&w->grants);
    publish(w);
}

static void listen_as_sshd(struct world *w)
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

static int setup(void **state)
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

static int teardown(void **state)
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
static struct connection *request(struct world *w, const struct connection *joined,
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
    rq.stream = rq.look ? 0 : w->count;
    access_request_set_ssh_login(&rq, blob_str(announced));
    msg_encode(&access_request_desc, &rq, &out);
    way_begin(way_open(&w->a, &w->lease.entry_node_id, buf_blob(&out),
                       &(struct access_link){.data = c, .send = on_send, .close = on_close}));
    while (!c->answered) {
        assert_int_not_equal(uv_run(&w->loop, UV_RUN_ONCE) + c->answered, 0);
    }
    buf_fini(&ask);
    buf_fini(&out);
    return c;
}

static struct connection *connect_as(struct world *w, const char *announced)
{
    struct connection *c = request(w, NULL, announced, (struct access_request){.look = false});
    assert_int_equal(c->rc, 0);
    return c;
}

static const char *usable_accounts(struct world *w, const char *wanted)
{
    return request(w, NULL, wanted, (struct access_request){.look = true})->text;
}

static struct session *session_of(struct world *w, const struct connection *c)
{
    struct session *s = LIST_FIRST(&w->a.sessions);
    while (!uuid_equal(&s->asked, &c->session)) {
        s = LIST_NEXT(s, entry_);
    }
    return s;
}

/* What sshd learns about the newest stream of the session: "refused", "off", "try" or "must". */
static const char *log_in(struct world *w, const struct connection *c, const char *account)
{
    static char mode[16];
    char from[INET_ADDRSTRLEN], listed[INET_ADDRSTRLEN];
    struct access_request rq = {.ssh_key = blob_of(ssh_key, sizeof ssh_key),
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

static struct connection *shell(struct world *w, const char *account, const char *mode)
{
    struct connection *c = connect_as(w, account);
    assert_string_equal(log_in(w, c, account), mode);
    return c;
}

static void assert_closed(const struct connection *c, const char *cause)
{
    if (!c->closed || strstr(c->text, cause) == NULL) {
        fail_msg("expected \"%s\", got %s \"%s\"", cause, c->closed ? "closed" : "open", c->text);
    }
}

/* --- time --- */

static void test_each_account_ends_by_its_own_conditions(void **state)
{
    struct world *w = *state;
    w->lease.max_session_ms = HOUR_MS;
    GRANTS(w, {LOGINS("dev")}, {LOGINS("ops,dev"), .max_session_ms = HOUR_MS},
           {LOGINS("day"), .hours = blob_str("mon 00:00-02:00")},
           {LOGINS("temp"), .expires_at_ms = MONDAY_MS + 3 * HOUR_MS},
           {LOGINS("late"), .hours = blob_str("mon 03:00-04:00")});
    assert_string_equal(usable_accounts(w, ""), "dev,ops,day,temp");
    const struct connection *dev = shell(w, "dev", "off"), *ops = shell(w, "ops", "off");
    const struct connection *day = shell(w, "day", "off"), *temp = shell(w, "temp", "off");
    (void)shell(w, "late", "refused");
    set_time(w, HOUR_MS - MINUTE_MS);
    assert_false(ops->closed);
    set_time(w, HOUR_MS + MINUTE_MS);
    assert_closed(ops, "maximum duration");
    assert_false(day->closed);
    (void)shell(w, "ops", "off");
    set_time(w, 2 * HOUR_MS);
    assert_closed(day, "schedule");
    assert_false(temp->closed);
    set_time(w, 3 * HOUR_MS);
    assert_closed(temp, "expired");
    assert_string_equal(usable_accounts(w, ""), "dev,ops,late");
    (void)shell(w, "late", "off");
    (void)shell(w, "temp", "refused");
    assert_false(dev->closed);
}

static void test_a_session_of_any_protocol_lasts_while_one_grant_applies(void **state)
{
    struct world *w = *state;
    w->lease.protocol = blob_str("postgres");
    w->lease.max_session_ms = HOUR_MS;
    GRANTS(w, {.max_session_ms = HOUR_MS, .expires_at_ms = MONDAY_MS + 2 * HOUR_MS},
           {.hours = blob_str("mon 00:30-03:00")});
    const struct connection *c = connect_as(w, "");
    set_time(w, 3 * HOUR_MS - MINUTE_MS);
    assert_false(c->closed);
    set_time(w, 3 * HOUR_MS);
    assert_closed(c, "schedule");
    c = request(w, NULL, "", (struct access_request){.look = false});
    assert_int_equal(c->rc, -ERR_LEASE_ENDED);
}

static void test_a_grant_with_an_unknown_condition_allows_nothing(void **state)
{
    static const char later[] = "\xc4\x09\x82\x05\xa4root\x63\x01", known[] = "\xc4\x06\x81\x05\xa3"
                                                                              "dev";
    struct world *w = *state;
    w->lease.ssh_logins = blob_str("root");
    buf_add(&w->grants, later, sizeof later - 1);
    w->lease.grants = (struct mp_list){.raw = buf_blob(&w->grants), .count = 1};
    publish(w);
    assert_int_equal(request(w, NULL, "root", (struct access_request){0})->rc, -ERR_LEASE_ENDED);
    buf_add(&w->grants, known, sizeof known - 1);
    w->lease.grants = (struct mp_list){.raw = buf_blob(&w->grants), .count = 2};
    publish(w);
    (void)shell(w, "root", "refused");
    (void)shell(w, "dev", "off");
}

static void test_a_subnet_lease_of_level_30_keeps_its_session_limit(void **state)
{
    struct world *w = *state;
    w->lease.protocol = blob_str("network");
    w->lease.serves_restricted = true;
    w->lease.max_session_ms = HOUR_MS;
    GRANTS(w, {.access_rules = blob_str("10.20.3.7")});
    assert_int_equal(w->a.leases.line[0].max_session_ms, HOUR_MS);
    GRANTS(w, {.expires_at_ms = MONDAY_MS + 2 * HOUR_MS}, {.max_session_ms = HOUR_MS});
    assert_int_equal(w->a.leases.line[0].max_session_ms, 0);
}

static void test_an_account_beyond_the_room_of_the_answer_can_be_used(void **state)
{
    struct world *w = *state;
    char many[SSH_LOGINS_MAX_BYTES + 1] = "";
    for (char name[] = "aa"; account_list_add(many, SSH_LOGINS_MAX_BYTES, blob_str(name));
         name[1]++) {
        name[0] = (char)(name[0] + (name[1] == 'z'));
        name[1] = name[1] == 'z' ? 'a' : name[1];
    }
    GRANTS(w, {LOGINS(many)}, {LOGINS("root")});
    assert_string_equal(usable_accounts(w, ""), many);
    assert_true(account_list_has(blob_str(usable_accounts(w, "root")), blob_str("root")));
    (void)shell(w, "root", "off");
}

static void test_a_desktop_closes_when_its_lease_restricts_the_clipboard_further(void **state)
{
    struct world *w = *state;
    w->lease.protocol = blob_str("vnc");
    publish(w);
    const struct connection *c = connect_as(w, "");
    w->lease.clipboard_shut = 1;
    publish(w);
    assert_closed(c, "clipboard");
}

/* --- recording --- */

static void grant_three_modes(struct world *w)
{
    w->lease.ssh_record = RECORD_MUST;
    GRANTS(w, {LOGINS("dev")}, {LOGINS("ops"), .ssh_record = RECORD_TRY},
           {LOGINS("root,dev"), .ssh_record = RECORD_MUST});
}

static bool allows_forwarding(struct world *w, const struct connection *c)
{
    const uint32_t from = ntohl(LIST_FIRST(&session_of(w, c)->streams)->from.sin_addr.s_addr);
    return (from & ~SSHD_RECORDED_HOSTS) != SSHD_RECORDED_ADDRESS;
}

static void test_each_account_has_its_own_recording_mode(void **state)
{
    struct world *w = *state;
    grant_three_modes(w);
    const struct connection *dev = shell(w, "dev", "off"), *root = shell(w, "root", "must");
    (void)shell(w, "ops", "try");
    assert_true(allows_forwarding(w, dev));
    assert_false(allows_forwarding(w, root));
    recheck(w);
    assert_false(dev->closed || root->closed);

    GRANTS(w, {LOGINS("ops")}, {LOGINS("root,dev"), .ssh_record = RECORD_MUST});
    assert_closed(dev, "require session recording");
    assert_false(root->closed);
}

static void test_a_recorded_account_cannot_be_reached_through_another_session(void **state)
{
    static const char *const announced[] = {"dev", "ops", "", "unlisted"};
    struct world *w = *state;
    grant_three_modes(w);
    for (size_t i = 0; i < ARRAY_SIZE(announced); i++) {
        const struct connection *c = connect_as(w, announced[i]);
        assert_string_equal(log_in(w, c, "root"), "refused");
        assert_int_equal(request(w, c, "root", (struct access_request){0})->rc, -ERR_RECORDED);
        recheck(w);
        assert_false(c->closed);
    }
    const struct connection *silent = connect_as(w, "");
    assert_string_equal(log_in(w, silent, "dev"), "off");
    assert_string_equal(log_in(w, request(w, silent, "ops", (struct access_request){0}), "ops"),
                        "refused");

    const struct connection *root = connect_as(w, "root");
    assert_string_equal(log_in(w, root, "dev"), "refused");
    assert_string_equal(log_in(w, request(w, root, "dev", (struct access_request){0}), "dev"),
                        "must");
}

static void enter_at_an_authority(struct world *w)
{
    const struct config_authority authority = {.node_id = w->lease.entry_node_id,
                                               .address = blob_str("127.0.0.1:1"),
                                               .issuer_fingerprint = blob_of(ssh_key, 32),
                                               .status = blob_str("active")};
    msg_list_add(&config_authority_desc, &authority, &w->authorities,
                 &w->config.body.authorities.count);
    w->config.body.authorities.raw = buf_blob(&w->authorities);
}

static const char *browser_mode(struct world *w, const char *account, bool authority_records)
{
    const struct access_request rq = {.recorder = RECORDER_TRIED,
                                      .recording_id = authority_records ? uuid_new() : UUID_NIL};
    return log_in(w, request(w, NULL, account, rq), account);
}

static void test_the_serving_node_records_what_the_authority_does_not(void **state)
{
    struct world *w = *state;
    const struct lease_grant root = {LOGINS("root"), .ssh_record = RECORD_MUST};
    enter_at_an_authority(w);
    GRANTS(w, root, {LOGINS("dev")});
    assert_string_equal(browser_mode(w, "root", true), "off");
    GRANTS(w, {LOGINS("dev"), .ssh_record = RECORD_TRY}, root);
    assert_string_equal(browser_mode(w, "dev", true), "off");
    assert_string_equal(browser_mode(w, "root", true), "must");
    GRANTS(w, {LOGINS("dev")}, root);
    assert_string_equal(browser_mode(w, "root", false), "must");
    for (size_t i = 0; i < w->count; i++) {
        assert_false(w->connections[i].closed);
    }
}

static void test_an_unrecorded_session_closes_when_one_recorded_grant_remains(void **state)
{
    struct world *w = *state;
    enter_at_an_authority(w);
    grant_three_modes(w);
    const struct connection *dev = shell(w, "dev", "off");
    w->lease.ssh_logins = blob_str("root,dev");
    set_grants(w, NULL, 0);
    assert_closed(dev, "requires session recording");
}

/* --- the stored configuration --- */

static void test_a_stored_lease_with_more_grants_is_stale(void **state)
{
    struct world *w = *state;
    struct buf stored;
    GRANTS(w, {LOGINS("dev")}, {LOGINS("root"), .max_session_ms = HOUR_MS});
    buf_init(&stored, w->leases.max);
    buf_add(&stored, w->leases.data, w->leases.len);
    const struct config old = {.body.leases = {.raw = buf_blob(&stored), .count = 1}};
    w->lease.expires_at_ms += HOUR_MS;
    publish(w);
    assert_false(behind_takes_away(&old, &w->config, MONDAY_MS));
    w->lease.expires_at_ms -= 2 * HOUR_MS;
    publish(w);
    assert_true(behind_takes_away(&old, &w->config, MONDAY_MS));
    w->lease.expires_at_ms += HOUR_MS;
    GRANTS(w, {LOGINS("dev")}, {LOGINS("root"), .max_session_ms = MINUTE_MS});
    assert_true(behind_takes_away(&old, &w->config, MONDAY_MS));
    set_grants(w, NULL, 0);
    assert_true(behind_takes_away(&old, &w->config, MONDAY_MS));
    buf_fini(&stored);
}

/* --- database roles and Kubernetes groups --- */

/* The login is left out: the lease gets its protocol once the stream is open. Returns "ACCOUNTS MODE", or the refusal. */
static const char *choose(struct world *w, struct connection **ret, const char *protocol,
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

static void become(struct world *w, const char *protocol)
{
    w->lease.protocol = blob_str(protocol);
    w->lease.credential = blob_str("file:db1");
    publish(w);
}

static void test_a_database_connection_lasts_while_a_grant_has_its_role(void **state)
{
    struct world *w = *state;
    struct connection *reader, *writer, *other;
    GRANTS(w, {LOGINS("reader")},
           {LOGINS("reader,app"), .ssh_record = RECORD_MUST, .expires_at_ms = MONDAY_MS + HOUR_MS});
    assert_string_equal(choose(w, &reader, "postgres", "reader"), "reader off");
    assert_string_equal(choose(w, &writer, "postgres", "app"), "app must");
    for (const char *const *name = (const char *[]){"", "App", "reader,app", NULL}; *name != NULL;
         name++) {
        assert_non_null(strstr(choose(w, &other, "postgres", *name), "now are: reader,app "));
    }
    become(w, "postgres");
    assert_false(reader->closed || writer->closed);
    set_time(w, HOUR_MS);
    assert_true(writer->closed && !reader->closed);
    GRANTS(w, {LOGINS("reader"), .ssh_record = RECORD_TRY});
    assert_true(reader->closed);
}

static void test_only_a_grant_without_roles_allows_the_default_role(void **state)
{
    struct world *w = *state;
    struct connection *plain, *named;
    GRANTS(w, {LOGINS("app")}, {.ssh_record = RECORD_TRY});
    assert_string_equal(choose(w, &plain, "mysql", "root"), " try");
    assert_string_equal(choose(w, &named, "mysql", "app"), "app off");
    become(w, "mysql");
    GRANTS(w, {LOGINS("app")});
    assert_true(plain->closed && !named->closed);
    set_grants(w, NULL, 0);
    assert_true(named->closed);
}

static void test_a_kubernetes_connection_needs_all_of_its_groups(void **state)
{
    struct world *w = *state;
    struct connection *both, *one;
    GRANTS(w, {LOGINS("view")},
           {LOGINS("edit"), .ssh_record = RECORD_MUST, .expires_at_ms = MONDAY_MS + HOUR_MS});
    assert_string_equal(choose(w, &both, "kubernetes", ""), "view,edit must");
    become(w, "kubernetes");
    assert_false(both->closed);
    set_time(w, HOUR_MS);
    assert_true(both->closed);
    assert_string_equal(choose(w, &one, "kubernetes", ""), "view off");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_account_ends_by_its_own_conditions),
        TEST(test_a_session_of_any_protocol_lasts_while_one_grant_applies),
        TEST(test_a_grant_with_an_unknown_condition_allows_nothing),
        TEST(test_a_subnet_lease_of_level_30_keeps_its_session_limit),
        TEST(test_an_account_beyond_the_room_of_the_answer_can_be_used),
        TEST(test_a_desktop_closes_when_its_lease_restricts_the_clipboard_further),
        TEST(test_each_account_has_its_own_recording_mode),
        TEST(test_a_recorded_account_cannot_be_reached_through_another_session),
        TEST(test_the_serving_node_records_what_the_authority_does_not),
        TEST(test_an_unrecorded_session_closes_when_one_recorded_grant_remains),
        TEST(test_a_stored_lease_with_more_grants_is_stale),
        TEST(test_a_database_connection_lasts_while_a_grant_has_its_role),
        TEST(test_only_a_grant_without_roles_allows_the_default_role),
        TEST(test_a_kubernetes_connection_needs_all_of_its_groups),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
